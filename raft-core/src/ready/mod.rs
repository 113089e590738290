//! A Ready: what the application must persist, send and apply.
//!
//! `node/ready.rs` builds the Ready. The `async_writes` module has the types for applications with
//! storage threads. The `completion` module updates the node when the application has finished a
//! Ready's work.

mod async_writes;
mod completion;

use std::ops::{Deref, DerefMut};
use std::sync::Arc;

pub(crate) use async_writes::LocalKind;
pub use async_writes::{LocalResponse, Reply, StorageAppend, StorageApply};

use crate::describe;
use crate::entry::Entries;
use crate::message::Message;
use crate::state::{HardState, ReadState, Snapshot, SoftState};
use crate::wire::schema;

/// A batch of work for the application. It owns its data, so it stays valid while the application
/// works. Pass it back with [`advance`](crate::Node::advance), which reuses its buffers.
///
/// Handle a Ready in this order, skipping the steps that have no work:
///
/// 1. send `messages`, which need not wait for the disk (for example a leader's appends);
/// 2. write `snapshot`, `entries` and `hard_state` to stable storage atomically, and sync if
///    `must_sync`. A partial write is useless after a crash, so a log on disk must detect and drop
///    torn writes;
/// 3. send `messages_after_sync`, but only once the writes of step 2 are durable;
/// 4. restore the application from `snapshot`, apply `committed` in order, and call
///    [`apply_conf_change_entry`](crate::Node::apply_conf_change_entry) for each membership change
///    in `committed`;
/// 5. serve the reads in `read_states` whose index is applied;
/// 6. [`advance`](crate::Node::advance).
///
/// A `Ready` is a pointer and is cheap to move. It dereferences to [`ReadyContents`], for example
/// `ready.messages`.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Ready(Box<ReadyContents>);

/// The contents of a [`Ready`]. Take the messages out with `drain(..)`, so that the buffers are
/// reused.
#[derive(Clone, PartialEq, Default, Debug)]
#[non_exhaustive]
pub struct ReadyContents {
    /// The Ready's sequence number on its node, starting at one. Zero while the Ready is empty.
    pub(crate) number: u64,
    /// Set if the leader or the role changed. Informational; it is not persisted.
    pub soft_state: Option<SoftState>,
    /// The hard state to persist, if it changed or `committed` has a membership change.
    pub hard_state: Option<HardState>,
    /// Reads that can be served once their index is applied.
    pub read_states: Vec<ReadState>,
    /// Entries to persist. They overwrite any stored entries from their first index on.
    pub entries: Entries,
    /// A snapshot to persist and to restore the application from. It replaces the whole log.
    pub snapshot: Option<Arc<Snapshot>>,
    /// Committed entries to apply, in order. No entry is returned twice.
    pub committed: Entries,
    /// Messages that may be sent immediately.
    pub messages: Vec<Message>,
    /// Messages that may be sent only when the hard state, snapshot and entries of this Ready are
    /// durable. With asynchronous storage writes this list is empty, and such messages are attached
    /// to `append`.
    pub messages_after_sync: Vec<Message>,
    /// Whether the snapshot, entries and hard state must be synced to disk before
    /// `messages_after_sync` are sent, and before a membership change is applied. If false, an
    /// unsynced write is enough, because the node can relearn anything that a crash loses.
    pub must_sync: bool,
    /// Whether a snapshot or a committed membership change is the only reason for `must_sync`.
    /// etcd's raft syncs for neither, so `describe` does not print that flag.
    pub(crate) is_sync_added: bool,
    /// Whether `hard_state` is unchanged since an earlier Ready. etcd's raft repeats none, so
    /// `describe` does not print it.
    pub(crate) repeats_hard_state: bool,
    /// Only with asynchronous storage writes: work for the append thread.
    pub append: Option<StorageAppend>,
    /// Only with asynchronous storage writes: work for the apply thread.
    pub apply: Option<StorageApply>,
}

impl Deref for Ready {
    type Target = ReadyContents;

    fn deref(&self) -> &ReadyContents {
        &self.0
    }
}

impl DerefMut for Ready {
    fn deref_mut(&mut self) -> &mut ReadyContents {
        &mut self.0
    }
}

impl Ready {
    /// Allocates a node's first Ready, with room for one message. Later Readies reuse the
    /// allocation.
    #[cold]
    pub(crate) fn fresh() -> Self {
        Self(Box::new(ReadyContents {
            messages: Vec::with_capacity(1),
            messages_after_sync: Vec::with_capacity(1),
            ..ReadyContents::default()
        }))
    }

    /// Empties the Ready for reuse and keeps its buffers.
    #[inline]
    pub(crate) fn clear(&mut self) {
        let contents = &mut *self.0;
        contents.number = 0;
        contents.soft_state = None;
        contents.hard_state = None;
        (contents.is_sync_added, contents.repeats_hard_state) = (false, false);
        contents.entries.clear();
        contents.committed.clear();
        // The remaining fields are usually empty already, because the application has drained them.
        // Skip clearing them in that case.
        if !contents.messages.is_empty()
            || !contents.messages_after_sync.is_empty()
            || !contents.read_states.is_empty()
            || contents.snapshot.is_some()
            || contents.append.is_some()
            || contents.apply.is_some()
        {
            contents.clear_rest();
        }
    }
}

impl ReadyContents {
    /// Whether the Ready has no work.
    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
            && self.committed.is_empty()
            && self.messages.is_empty()
            && self.messages_after_sync.is_empty()
            && self.read_states.is_empty()
            && self.hard_state.is_none()
            && self.soft_state.is_none()
            && self.snapshot.is_none()
    }

    /// Sets `must_sync` for a reason that etcd's raft does not have.
    pub(crate) const fn add_sync(&mut self) {
        self.is_sync_added |= !self.must_sync;
        self.must_sync = true;
    }

    #[cold]
    fn clear_rest(&mut self) {
        self.read_states.clear();
        self.snapshot = None;
        self.messages.clear();
        self.messages_after_sync.clear();
        (self.append, self.apply) = (None, None);
    }

    /// The Ready's sequence number on its node, starting at one.
    #[must_use]
    pub const fn number(&self) -> u64 {
        self.number
    }

    /// Formats the Ready as text for scenario tests, with all messages in the order in which they
    /// are sent. The text is that of etcd's raft, so it omits the sync for a snapshot or a
    /// membership change, and a repeated hard state.
    #[must_use]
    pub fn describe(&self) -> String {
        let mut messages: Vec<schema::Message> =
            self.messages.iter().chain(&self.messages_after_sync).map(Into::into).collect();
        let mut append = self.append.clone();
        if self.repeats_hard_state {
            append = append.filter(|work| !work.entries.is_empty() || !work.replies.is_empty());
            append.iter_mut().for_each(|work| work.hard_state = None);
        }
        messages.extend(append.as_ref().map(StorageAppend::to_flat));
        messages.extend(self.apply.as_ref().map(StorageApply::to_flat));
        describe::ReadyParts {
            soft_state: self.soft_state.as_ref(),
            hard_state: self.hard_state.as_ref().filter(|_| !self.repeats_hard_state),
            read_states: &self.read_states,
            entries: &self.entries,
            snapshot: self.snapshot.as_deref(),
            committed: &self.committed,
            messages: &messages,
            must_sync: self.must_sync && !self.is_sync_added,
        }
        .to_string()
    }
}
