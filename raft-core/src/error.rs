//! Errors, sorted by whose fault they are, because that decides what the caller does next:
//!
//! | error | whose fault | what to do |
//! |---|---|---|
//! | [`Error::Refused`] | a peer's, or the network's | drop the message, go on; look at the peer if it recurs |
//! | [`Error::Dropped`] | nobody's | try again later, or at the leader |
//! | [`Error::Misuse`] | the caller's | a bug in the calling program |
//! | [`Error::Storage`] | the storage's | fix it and call again |
//! | [`Error::Faulted`] | the storage's or ours | discard the node, restart it from what is stored |
//!
//! Except for the last, a call that failed left the node as it was. What was expected and what
//! was found are fields, so that a program can act on them.

use std::error::Error as StdError;
use std::mem;
use std::sync::Arc;

use crate::ids::{Index, NodeId, Position, Term};
use crate::membership::{ChangeError, ConfStateError};
use crate::message::MessageKind;

/// Why a call did not do what was asked.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A message was not taken.
    #[error("message refused: {0}")]
    Refused(Refusal),
    /// A proposal was not taken.
    #[error("dropped: {0}")]
    Dropped(DropReason),
    /// The call itself was wrong.
    #[error("misuse: {0}")]
    Misuse(Misuse),
    /// The storage failed; nothing was changed.
    #[error("storage: {0}")]
    Storage(#[from] StorageError),
    /// The node has stopped.
    #[error("the node is faulted: {0}")]
    Faulted(Fault),
}

/// What is wrong with a message from a peer.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// The bytes are no message.
    #[error("{0}")]
    Malformed(DecodeError),
    /// This kind never travels between members.
    #[error("{} never travels between members", .0.wire_name())]
    LocalKind(MessageKind),
    /// A response from a node that is no member.
    #[error("a response from {0}, which is no member")]
    NotAMember(NodeId),
    /// A message that claims to come from the receiver itself.
    #[error("{} claims to come from this node itself", .0.wire_name())]
    FromSelf(MessageKind),
    /// A message addressed to another node.
    #[error("it is addressed to {to}")]
    Misaddressed {
        /// To whom.
        to: NodeId,
    },
    /// Only proposals and read requests travel without a term, and the rejection of a pre-vote by
    /// a node that never saw one.
    #[error("{} without a term", .0.wire_name())]
    MissingTerm(MessageKind),
    /// A proposal or read request that carries a term.
    #[error("{} with term {term}, but its kind has none", .kind.wire_name())]
    UnexpectedTerm {
        /// Which of the two.
        kind: MessageKind,
        /// The term it carries.
        term: Term,
    },
    /// A proposal without entries.
    #[error("a proposal without entries")]
    NoEntries,
    /// A proposed membership change that cannot be decoded, or that no node could apply.
    #[error("membership change: {0}")]
    BadConfChange(BadConfChange),
    /// The entries are not consecutive, or do not start right after the previous one.
    #[error("entry {got} where {expected} should be")]
    EntryGap {
        /// The index that should have come.
        expected: Index,
        /// The index that came.
        got: Index,
    },
    /// The terms of the entries fall.
    #[error("entry {at} follows an entry of term {previous}")]
    TermRegression {
        /// The entry.
        at: Position,
        /// The term before it.
        previous: Term,
    },
    /// An entry is newer than the message that carries it.
    #[error("entry {at} in a message of term {message}")]
    TermAboveMessage {
        /// The entry.
        at: Position,
        /// The message's term.
        message: Term,
    },
    /// An entry contradicts one that is committed here.
    #[error("entry {at} contradicts the log, which is committed up to {commit}")]
    ConflictWithCommitted {
        /// Where.
        at: Index,
        /// This node's commit index.
        commit: Index,
    },
    /// A heartbeat commits beyond this node's log. The honest cause is that this member lost its
    /// disk: it must come back under a new id. The leader's contact was counted all the same.
    #[error(
        "heartbeat with commit {commit} beyond the last index {last}: \
         has this member lost its disk? It must then rejoin under a new id"
    )]
    CommitBeyondLog {
        /// The heartbeat's commit index.
        commit: Index,
        /// This node's last index.
        last: Index,
    },
    /// An index so near the 64-bit limit that no log can have reached it.
    #[error("index {0} is beyond any log")]
    IndexLimit(Index),
    /// A term so near the 64-bit limit that no group can have reached it.
    #[error("term {0} is beyond any group")]
    TermLimit(Term),
    /// A snapshot without content.
    #[error("a snapshot without content")]
    EmptySnapshot,
    /// A snapshot of a later term than the message that carries it.
    #[error("a snapshot at {at} in a message of term {message}")]
    SnapshotAboveMessage {
        /// The snapshot's position.
        at: Position,
        /// The message's term.
        message: Term,
    },
    /// A snapshot whose membership is impossible. It has none if the leader made it while it was
    /// joining.
    #[error("a snapshot with {0}: make a new snapshot on the leader, with its membership")]
    BadMembership(ConfStateError),
    /// A member acknowledges what this leader never had.
    #[error("acknowledges {index}, but the last index is {last}")]
    AcknowledgedBeyondLog {
        /// What it acknowledges.
        index: Index,
        /// The leader's last index.
        last: Index,
    },
    /// The context of a heartbeat response is not one that this leader sent.
    #[error("heartbeat response with a context that was never sent")]
    BadReadPosition,
    /// A read request that does not carry exactly one context, or names no sender.
    #[error("read request without exactly one context")]
    BadReadRequest,
    /// Too many reads wait for confirmation already (see `Config::max_pending_reads`).
    #[error("{limit} reads wait for confirmation already")]
    TooManyReads {
        /// The limit.
        limit: usize,
    },
    /// This node was bootstrapped, and the leader's group was not, or with another list. The node
    /// refuses the appends and heartbeats of all leaders from now on, and does not campaign. It is
    /// counted as [`RefusalKind::ConflictWithCommitted`].
    #[error(
        "this node's bootstrap does not match the leader's log: delete this node's storage. Start \
         all founders in the same way with the same list, and do not bootstrap a member that joins"
    )]
    MixedFounding,
}

/// Makes [`RefusalKind`] from the names of all refusals and their numbers.
macro_rules! refusal_kinds {
    ($($kind:ident = $number:literal,)*) => {
        /// The reasons of [`Refusal`] without their fields: what refused messages are counted by.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        #[repr(i32)]
        #[allow(missing_docs, reason = "each is the variant of `Refusal` with the same name")]
        pub enum RefusalKind { $($kind = $number,)* }

        impl RefusalKind {
            /// How many there are.
            pub const COUNT: usize = [$($number),*].len();

            /// All of them, in the order of their numbers.
            pub const ALL: [Self; Self::COUNT] = [$(Self::$kind),*];
        }

        impl Refusal {
            /// The reason without its fields.
            #[must_use]
            pub const fn kind(&self) -> RefusalKind {
                match self {
                    $(Self::$kind { .. } => RefusalKind::$kind,)*
                    // Programs match on all kinds, so there can be no new one.
                    Self::MixedFounding => RefusalKind::ConflictWithCommitted,
                }
            }
        }
    };
}

refusal_kinds! {
    Malformed = 0,
    LocalKind = 1,
    NotAMember = 2,
    FromSelf = 3,
    Misaddressed = 4,
    MissingTerm = 5,
    UnexpectedTerm = 6,
    NoEntries = 7,
    BadConfChange = 8,
    EntryGap = 9,
    TermRegression = 10,
    TermAboveMessage = 11,
    ConflictWithCommitted = 12,
    CommitBeyondLog = 13,
    IndexLimit = 14,
    TermLimit = 15,
    EmptySnapshot = 16,
    SnapshotAboveMessage = 17,
    BadMembership = 18,
    AcknowledgedBeyondLog = 19,
    BadReadPosition = 20,
    BadReadRequest = 21,
    TooManyReads = 22,
}

/// What is wrong with the bytes of a message.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DecodeError {
    /// Not an encoded message: truncated, or no protobuf.
    #[error("undecodable bytes: {0}")]
    Invalid(String),
    /// A kind of message that does not exist.
    #[error("unknown message kind {0}")]
    UnknownMessageKind(i32),
    /// A kind of entry that does not exist.
    #[error("unknown entry kind {0}")]
    UnknownEntryKind(i32),
    /// A kind of membership change that does not exist.
    #[error("unknown membership change kind {0}")]
    UnknownChangeKind(i32),
    /// A way to carry out a membership change that does not exist.
    #[error("unknown membership transition {0}")]
    UnknownTransition(i32),
    /// No sender or no receiver, or one that no member can be.
    #[error("no member can have the address {0}")]
    BadAddress(u64),
    /// A field is missing without which this kind means nothing.
    #[error("the field {0} is missing")]
    MissingField(&'static str),
}

/// What is wrong with a membership change.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BadConfChange {
    /// It cannot be decoded.
    #[error("{0}")]
    Undecodable(DecodeError),
    /// It cannot be applied to the present configuration.
    #[error("{0}")]
    Inapplicable(ChangeError),
}

/// Why a proposal or a read was not taken. Nothing was appended or sent.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DropReason {
    /// This node knows no leader.
    #[error("no leader is known")]
    NoLeader,
    /// The leader is handing over.
    #[error("leadership is being transferred to {to}")]
    Transferring {
        /// To whom.
        to: NodeId,
    },
    /// Too many bytes are proposed and not yet applied (`Config::max_uncommitted_bytes`).
    #[error("{waiting} bytes wait to be applied, the limit is {limit}")]
    TooMuchUncommitted {
        /// How many bytes wait.
        waiting: u64,
        /// The limit.
        limit: u64,
    },
    /// This node leads but was removed from the configuration.
    #[error("this node is no longer a member")]
    NotAMember,
    /// This node does not lead and `Config::forward_proposals` is off.
    #[error("forwarding is disabled; the leader is {leader}")]
    ForwardingDisabled {
        /// Who leads.
        leader: NodeId,
    },
    /// Too many reads wait for confirmation already (`Config::max_pending_reads`).
    #[error("{limit} reads wait for confirmation already")]
    TooManyReads {
        /// The limit.
        limit: usize,
    },
}

/// Why a membership change was replaced by an empty entry.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReplaceReason {
    /// A change may be in the log that is not applied yet.
    #[error("a change may be pending at index {at}, applied is {applied}")]
    Pending {
        /// Where it may be.
        at: Index,
        /// What is applied.
        applied: Index,
    },
    /// The configuration is joint and must be left first.
    #[error("the joint configuration must be left first")]
    AlreadyJoint,
    /// The configuration is not joint, so that it cannot be left.
    #[error("the configuration is not joint")]
    NotJoint,
}

/// What the caller did wrong.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Misuse {
    /// The configuration is not usable.
    #[error("configuration: {0}")]
    Config(ConfigError),
    /// `ready` was called again before `advance`.
    #[error("the last Ready was not advanced yet")]
    ReadyOutstanding,
    /// `advance` was called with a Ready that is not the one outstanding.
    #[error("this is not the Ready that is outstanding")]
    StaleReady,
    /// `advance` was called before the Ready's entries were in the storage.
    #[error("entry {expected} is not in the storage, which ends at {last}")]
    NotPersisted {
        /// The last entry of the Ready.
        expected: Position,
        /// The storage's last index.
        last: Index,
    },
    /// `advance` was called before the Ready's snapshot was in the storage.
    #[error("the snapshot at {expected} is not in the storage, whose first index is {first}")]
    SnapshotNotPersisted {
        /// The snapshot's position.
        expected: Position,
        /// The storage's first index.
        first: Index,
    },
    /// `ready`/`advance` and storage threads do not mix: with asynchronous storage writes the
    /// responses take the place of `advance`.
    #[error("this call does not belong to the way this node persists")]
    AsyncStorageWrites,
    /// A storage response that this node did not attach to a write, or that came already.
    #[error("this storage response is not one that the node waits for")]
    UnknownStorageResponse,
    /// `bootstrap` on a storage that is not empty.
    #[error("the storage is not empty")]
    AlreadyBootstrapped,
    /// `recover_lost_quorum` on a node that was used already.
    #[error("this must be the first call on a new node")]
    NotNew,
    /// `recover_lost_quorum` on a storage that names no members.
    #[error("the storage names no members of a group")]
    NoGroup,
    /// `bootstrap` without members.
    #[error("a group needs at least one member")]
    NoPeers,
    /// `bootstrap` with a member named twice.
    #[error("member {0} named twice")]
    DuplicatePeer(u64),
    /// The node id is not one of a voter that this leader could hand over to.
    #[error("{0} is no voter")]
    UnknownPeer(u64),
    /// A membership change that cannot be applied.
    #[error("membership change: {0}")]
    BadConfChange(BadConfChange),
    /// A proposal or a read that the wire could not carry.
    #[error("{bytes} bytes do not fit into a message")]
    TooLarge {
        /// Its length in bytes.
        bytes: usize,
    },
}

/// What is wrong with a configuration, or with the stored state it comes with.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConfigError {
    /// The id is zero or reserved.
    #[error("no member can have the id {0}")]
    BadId(u64),
    /// The heartbeat interval is zero.
    #[error("heartbeat_interval_ticks must be above zero")]
    ZeroHeartbeat,
    /// The election timeout must be longer than the heartbeat interval.
    #[error(
        "election_timeout_ticks ({election}) must be above heartbeat_interval_ticks ({heartbeat})"
    )]
    ElectionTooShort {
        /// The election timeout in ticks.
        election: u32,
        /// The heartbeat interval in ticks.
        heartbeat: u32,
    },
    /// No message could ever be in flight.
    #[error("max_inflight_messages must be above zero")]
    ZeroInflight,
    /// A message of the greatest size would not fit into the in-flight limit.
    #[error("max_inflight_bytes ({inflight}) must be at least max_message_bytes ({message})")]
    InflightBelowMessage {
        /// `max_inflight_bytes`.
        inflight: u64,
        /// `max_message_bytes`.
        message: u64,
    },
    /// No read could ever wait.
    #[error("max_pending_reads must be above zero")]
    ZeroPendingReads,
    /// Lease-based reads are only safe while a leader steps down without its quorum.
    #[error("lease-based reads need check_quorum")]
    LeaseWithoutCheckQuorum,
    /// The stored membership is impossible.
    #[error("stored membership: {0}")]
    StoredMembership(ConfStateError),
    /// The stored commit index is outside the stored log.
    #[error("stored commit index {commit} is outside {first}..={last}")]
    StoredCommit {
        /// The commit index.
        commit: Index,
        /// The least it can be.
        first: Index,
        /// The most it can be.
        last: Index,
    },
    /// The applied index of the configuration is outside the stored log.
    #[error("applied index {applied} is outside {first}..={commit}")]
    Applied {
        /// The applied index.
        applied: Index,
        /// The least it can be.
        first: Index,
        /// The most it can be.
        commit: Index,
    },
    /// `membership_index` is outside the stored log: changes after it may be compacted.
    #[error(
        "membership_index {index} is outside {first}..={last}: if the stored membership is the one \
         after the applied entry, pass the applied index"
    )]
    MembershipIndex {
        /// The index.
        index: Index,
        /// The least it can be.
        first: Index,
        /// The most it can be.
        last: Index,
    },
    /// The stored membership lacks a change up to the applied index, and it is not known whether it
    /// is older or the application rejected the change.
    #[error(
        "the stored membership lacks a change up to the applied index {applied}, because it is \
         outdated or the application vetoed the change: store the membership after that entry, and \
         its index as membership_index"
    )]
    MembershipOutdated {
        /// The applied index.
        applied: Index,
    },
    /// The stored log is not one: its bounds cross or lie beyond all that a log reaches (2^63), or
    /// its terms fall, or exceed the stored term.
    #[error("the stored log is inconsistent at index {at}")]
    StoredLog {
        /// Where it is wrong.
        at: Index,
    },
}

/// What a storage answers when it cannot give what was asked.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StorageError {
    /// The entries asked for are gone: a snapshot has taken their place.
    #[error("the entries were compacted")]
    Compacted,
    /// The entries asked for are not there yet.
    #[error("the entries are not available")]
    Unavailable,
    /// A snapshot is being made: ask again later.
    #[error("the snapshot is temporarily unavailable")]
    SnapshotTemporarilyUnavailable,
    /// The entries asked for are being read from a disk: ask again later.
    #[error("the entries are temporarily unavailable")]
    TemporarilyUnavailable,
    /// The snapshot offered is older than what is stored.
    #[error("the snapshot is not newer than the stored one")]
    SnapshotOutOfDate,
    /// Entries would leave a gap in the log.
    #[error("entry {got} where {expected} should be")]
    Gap {
        /// The index that should have come.
        expected: Index,
        /// The index that came.
        got: Index,
    },
    /// The storage itself failed.
    #[error("{0}")]
    Failed(#[source] Arc<dyn StdError + Send + Sync>),
    /// The storage answered with something that contradicts what it said before.
    #[error("its answers contradict each other at index {at}")]
    Inconsistent {
        /// Where it contradicts itself.
        at: Index,
    },
}

impl StorageError {
    /// Wraps an error of the storage's own.
    pub fn failed(error: impl Into<Box<dyn StdError + Send + Sync>>) -> Self {
        Self::Failed(Arc::from(error.into()))
    }
}

/// Two errors of the same kind are equal when they read the same.
impl PartialEq for StorageError {
    fn eq(&self, other: &Self) -> bool {
        mem::discriminant(self) == mem::discriminant(other) && self.to_string() == other.to_string()
    }
}

/// Why a node has stopped for good. Its stored state is intact: restart a node from it.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Fault {
    /// The storage lied, or failed in the middle of a step that could not be undone.
    #[error("storage: {0}")]
    Storage(StorageError),
    /// A property that the core itself must keep does not hold.
    #[error("broken invariant: {0}")]
    Invariant(&'static str),
    /// A panic was caught at a language boundary.
    #[error("panic: {0}")]
    Panic(String),
}

impl Fault {
    /// What every call on a node with this fault returns.
    #[cold]
    pub(crate) fn to_error(&self) -> Error {
        Error::Faulted(self.clone())
    }
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl From<DropReason> for Error {
    fn from(reason: DropReason) -> Self {
        Self::Dropped(reason)
    }
}

impl From<Misuse> for Error {
    fn from(misuse: Misuse) -> Self {
        Self::Misuse(misuse)
    }
}

impl From<ConfigError> for Error {
    fn from(error: ConfigError) -> Self {
        Self::Misuse(Misuse::Config(error))
    }
}

impl From<DecodeError> for Refusal {
    fn from(error: DecodeError) -> Self {
        Self::Malformed(error)
    }
}

impl From<DecodeError> for Error {
    fn from(error: DecodeError) -> Self {
        Self::Refused(Refusal::Malformed(error))
    }
}
