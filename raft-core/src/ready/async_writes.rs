//! Asynchronous storage writes, for an application with one thread that appends to the log and one
//! that applies entries.
//!
//! The node does not wait for the append thread or the apply thread. Each work item for these
//! threads includes the replies to deliver when the item is done. Each thread handles its items in
//! order, and delivers the replies to the network or back to the node. A newer leader may overwrite
//! entries while they are being written (the ABA problem). A reply therefore includes the term and
//! log position of its write, so that it cannot acknowledge the replacement entries.

use std::sync::Arc;

use crate::entry::Entries;
use crate::ids::{Index, NodeId, Position, Term};
use crate::message::{Message, MessageKind};
use crate::state::{HardState, Snapshot};
use crate::wire::schema;

/// Work for the append thread: persist the snapshot, entries and hard state, then deliver `replies`
/// in order. The thread must handle such work in the order in which the node issued it.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct StorageAppend {
    /// The node that the log belongs to.
    pub node: NodeId,
    /// The hard state to persist, if any.
    pub hard_state: Option<HardState>,
    /// A snapshot that replaces the whole log, if any.
    pub snapshot: Option<Arc<Snapshot>>,
    /// Entries to append. They overwrite any stored entries from their first index on.
    pub entries: Entries,
    /// Whether the writes must be synced before the replies are delivered, even if there are none.
    pub must_sync: bool,
    /// The replies to deliver once the writes are durable.
    pub replies: Vec<Reply>,
}

/// Work for the apply thread: apply these entries in order, then deliver `reply`. Skip entries that
/// are covered by a snapshot that has been restored in the meantime.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct StorageApply {
    /// The node that the entries belong to.
    pub node: NodeId,
    /// Entries to apply.
    pub entries: Entries,
    /// The response to deliver once the entries are applied.
    pub reply: LocalResponse,
}

/// A message that a storage thread delivers when its work is done.
#[derive(Clone, PartialEq, Debug)]
pub enum Reply {
    /// A message to send to a peer.
    Peer(Message),
    /// A response to pass to [`Node::storage_response`](crate::Node::storage_response) of the same
    /// node.
    Local(LocalResponse),
}

/// A reply that a storage thread passes back to the node when its work is done. Only a node can
/// create a `LocalResponse`.
#[derive(Clone, PartialEq, Debug)]
pub struct LocalResponse {
    pub(crate) node: NodeId,
    /// The sequence number that `node` gave this `LocalResponse` when creating it. That node
    /// accepts each number only once.
    pub(crate) number: u64,
    pub(crate) kind: LocalKind,
}

/// The content of a local response.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum LocalKind {
    /// The node's vote for itself, or a leader's acknowledgement of its own entries.
    Own(Message),
    /// The append thread has made its writes durable.
    Appended {
        /// The node's term when it issued the write.
        term: Term,
        /// The last entry that is durable after this write; `None` if all entries were already
        /// durable.
        last: Option<Position>,
        /// The snapshot that is now durable, if the write included one.
        snapshot: Option<Arc<Snapshot>>,
    },
    /// The apply thread has applied these entries.
    Applied {
        /// The applied entries. They stop counting against the limits on unapplied bytes and on
        /// uncommitted proposal bytes.
        entries: Entries,
    },
}

impl LocalResponse {
    /// Converts to `schema::Message`, the flat struct that etcd uses for all message kinds. In that
    /// struct, the append and apply threads have reserved node ids.
    #[must_use]
    pub fn to_flat(&self) -> schema::Message {
        let node = self.node.get();
        match &self.kind {
            LocalKind::Own(message) => message.into(),
            LocalKind::Appended { term, last, snapshot } => schema::Message {
                kind: MessageKind::StorageAppendResponse as i32,
                to: node,
                from: NodeId::APPEND_THREAD,
                term: term.0,
                index: last.map_or(0, |last| last.index.0),
                log_term: last.map_or(0, |last| last.term.0),
                snapshot: snapshot.as_deref().map(Into::into),
                ..Default::default()
            },
            LocalKind::Applied { entries } => schema::Message {
                kind: MessageKind::StorageApplyResponse as i32,
                to: node,
                from: NodeId::APPLY_THREAD,
                entries: entries.iter().map(Into::into).collect(),
                ..Default::default()
            },
        }
    }

    /// The applied index that this response acknowledges, if it is from the apply thread.
    #[must_use]
    pub fn applied(&self) -> Option<Index> {
        match &self.kind {
            LocalKind::Applied { entries } => entries.last().map(|entry| entry.index),
            _ => None,
        }
    }
}

impl Reply {
    /// Converts to `schema::Message`, the flat struct that etcd uses for all message kinds.
    #[must_use]
    pub fn to_flat(&self) -> schema::Message {
        match self {
            Self::Peer(message) => message.into(),
            Self::Local(response) => response.to_flat(),
        }
    }
}

impl StorageAppend {
    /// Converts this storage write and its replies to a `schema::Message`, the flat struct that
    /// etcd uses for all message kinds.
    #[must_use]
    pub fn to_flat(&self) -> schema::Message {
        let hard_state = self.hard_state.unwrap_or_default();
        schema::Message {
            kind: MessageKind::StorageAppend as i32,
            to: NodeId::APPEND_THREAD,
            from: self.node.get(),
            term: hard_state.term.0,
            vote: NodeId::or_zero(hard_state.vote),
            commit: hard_state.commit.0,
            entries: self.entries.iter().map(Into::into).collect(),
            snapshot: self.snapshot.as_deref().map(Into::into),
            responses: self.replies.iter().map(Reply::to_flat).collect(),
            ..Default::default()
        }
    }
}

impl StorageApply {
    /// Converts the entries to apply and the reply to a `schema::Message`, the flat struct that
    /// etcd uses for all message kinds.
    #[must_use]
    pub fn to_flat(&self) -> schema::Message {
        schema::Message {
            kind: MessageKind::StorageApply as i32,
            to: NodeId::APPLY_THREAD,
            from: self.node.get(),
            entries: self.entries.iter().map(Into::into).collect(),
            responses: vec![self.reply.to_flat()],
            ..Default::default()
        }
    }
}
