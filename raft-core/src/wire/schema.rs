//! Plain structs for everything that is sent or stored, one for each message in `proto/raft.proto`.
//!
//! The structs in this module are not validated: kinds are plain `i32` and ids are plain `u64`. An
//! absent field reads as zero and zero is not written, so encodings with and without explicit zero
//! fields decode to the same value. Applications that pass messages field by field also use these
//! structs.

use bytes::Bytes;

use super::protobuf::{Decode, Encode, Field, Output, ParseError, Reader, fields};

// The protobuf field numbers.
fields!(Entry { 1 kind, 2 term, 3 index, 4 data });
fields!(SnapshotMetadata { 1 conf_state, 2 index, 3 term });
fields!(Snapshot { 1 data, 2 metadata });
fields!(Message {
    1 kind, 2 to, 3 from, 4 term, 5 log_term, 6 index, 7 entries, 8 commit, 9 snapshot, 10 reject,
    11 reject_hint, 12 context, 13 vote
});
fields!(HardState { 1 term, 2 vote, 3 commit });
fields!(ConfState { 1 voters, 2 learners, 3 voters_outgoing, 4 learners_next, 5 auto_leave });
fields!(ConfChange { 1 id, 2 kind, 3 node_id, 4 context });
fields!(ConfChangeSingle { 1 kind, 2 node_id });
fields!(ConfChangeV2 { 1 transition, 2 changes, 3 context });

/// A log entry; see [`crate::Entry`].
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Entry {
    /// The numeric value of a [`crate::EntryKind`].
    pub kind: i32,
    /// The term of the leader that created the entry.
    pub term: u64,
    /// The entry's index in the log.
    pub index: u64,
    /// The payload.
    pub data: Bytes,
}

/// A snapshot's log position and the membership at that position.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct SnapshotMetadata {
    /// The membership; `None` means that it is empty.
    pub conf_state: Option<ConfState>,
    /// The index of the last entry that the snapshot contains.
    pub index: u64,
    /// The term of the last entry that the snapshot contains.
    pub term: u64,
}

/// A snapshot; see [`crate::Snapshot`].
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Snapshot {
    /// The application's state.
    pub data: Bytes,
    /// The snapshot's position and membership.
    pub metadata: Option<SnapshotMetadata>,
}

impl Snapshot {
    /// Whether the snapshot is empty. Older versions of etcd's raft put an empty snapshot into
    /// every message; it means "no snapshot".
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.metadata.as_ref().is_none_or(|metadata| metadata.index == 0)
    }
}

/// A message of any kind, including those to and from a node's storage threads. The kind determines
/// which fields are used: see `proto/raft.proto`.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Message {
    /// The numeric value of a [`crate::MessageKind`].
    pub kind: i32,
    /// The receiver: a member or a storage thread.
    pub to: u64,
    /// The sender: a member or a storage thread.
    pub from: u64,
    /// The sender's term; zero if the message has none.
    pub term: u64,
    /// The term of the entry at `index`.
    pub log_term: u64,
    /// A log index, whose meaning depends on the kind.
    pub index: u64,
    /// Log entries. A read request or response has one entry, whose data is the read's context.
    pub entries: Vec<Entry>,
    /// The index up to which the receiver may commit.
    pub commit: u64,
    /// A snapshot; an empty one counts as none ([`Snapshot::is_empty`]).
    pub snapshot: Option<Snapshot>,
    /// Whether the request was rejected.
    pub reject: bool,
    /// After a rejected append, the highest index at which the logs may match.
    pub reject_hint: u64,
    /// In a heartbeat: a context that the receiver echoes in its response. In a vote message:
    /// either the marker of a leadership transfer, or the position of the sender's last committed
    /// entry.
    pub context: Bytes,
    /// In a message to the append thread: the vote to persist. Zero means no vote.
    pub vote: u64,
    /// The responses that a storage thread delivers once its work is done.
    pub responses: Vec<Self>,
}

/// A node's persistent state; see [`crate::HardState`].
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct HardState {
    /// The latest term seen.
    pub term: u64,
    /// The id that the node voted for in `term`; zero means no vote.
    pub vote: u64,
    /// The highest index known to be committed.
    pub commit: u64,
}

/// A membership; see [`crate::ConfState`].
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ConfState {
    /// The voters. In a joint configuration, the incoming voters.
    pub voters: Vec<u64>,
    /// The learners.
    pub learners: Vec<u64>,
    /// The outgoing voters of a joint configuration.
    pub voters_outgoing: Vec<u64>,
    /// Outgoing voters that become learners.
    pub learners_next: Vec<u64>,
    /// Whether the joint configuration is left automatically.
    pub auto_leave: bool,
}

/// A membership change that affects one member; see [`crate::ConfChange`].
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ConfChange {
    /// An id for the application's own use. The node does not interpret it.
    pub id: u64,
    /// The numeric value of a [`crate::ConfChangeKind`].
    pub kind: i32,
    /// The id of the member that the change affects.
    pub node_id: u64,
    /// Data for the application's own use, such as a member's address.
    pub context: Bytes,
}

/// One single-member change within a [`ConfChangeV2`]; see [`crate::ConfChangeSingle`].
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ConfChangeSingle {
    /// The numeric value of a [`crate::ConfChangeKind`].
    pub kind: i32,
    /// The id of the member that this change affects.
    pub node_id: u64,
}

/// A membership change that affects any number of members; see [`crate::ConfChangeV2`].
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ConfChangeV2 {
    /// The numeric value of a [`crate::Transition`].
    pub transition: i32,
    /// The single-member changes, in the order in which they are applied.
    pub changes: Vec<ConfChangeSingle>,
    /// Data for the application's own use, such as a member's address.
    pub context: Bytes,
}
