//! The errors of a node. They are grouped by cause (peer, node or group state, caller, storage),
//! because the cause decides what the caller should do next:
//!
//! | error | cause | what to do |
//! |---|---|---|
//! | [`Error::Refused`] | a peer or the network | drop the message; check the peer if it recurs |
//! | [`Error::Dropped`] | the state of the node or group | retry later, or at the leader |
//! | [`Error::Misuse`] | the caller | fix the calling program |
//! | [`Error::Storage`] | the storage | fix the storage and call again |
//! | [`Error::Faulted`] | the storage or a bug in raftcore | create a new node from the stored state |
//!
//! A failed call leaves the node unchanged, unless the error is `Faulted`; `Node` lists the
//! exceptions. Errors carry the expected and actual values as fields, so that an application can
//! act on them.

use std::error::Error as StdError;
use std::mem;
use std::sync::Arc;

use crate::ids::{Index, NodeId, Position, Term};
use crate::membership::{ChangeError, ConfStateError};
use crate::message::MessageKind;

/// The error type of the node's calls.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A message from a peer was rejected.
    #[error("message refused: {0}")]
    Refused(Refusal),
    /// A proposal or a read was dropped.
    #[error("dropped: {0}")]
    Dropped(DropReason),
    /// The caller used the API incorrectly.
    #[error("misuse: {0}")]
    Misuse(Misuse),
    /// The storage failed; nothing was changed.
    #[error("storage: {0}")]
    Storage(#[from] StorageError),
    /// The node has stopped after an unrecoverable error.
    #[error("the node is faulted: {0}")]
    Faulted(Fault),
}

/// The reason why a message from a peer was rejected.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// The bytes cannot be decoded as a message.
    #[error("{0}")]
    Malformed(DecodeError),
    /// This message kind is local to a node and must not come from the network.
    #[error("{} is local to a node and must not be sent to a peer", .0.wire_name())]
    LocalKind(MessageKind),
    /// A response from a node that is not a member.
    #[error("response from node {}, which is not a member", .0.get())]
    NotAMember(NodeId),
    /// A message that claims to come from the receiver itself.
    #[error("{} has this node's own id as its sender", .0.wire_name())]
    FromSelf(MessageKind),
    /// A message addressed to another node.
    #[error("the message is addressed to another node ({})", .to.get())]
    Misaddressed {
        /// The id that the message is addressed to.
        to: NodeId,
    },
    /// The message has no term. Only proposals, read requests, and a pre-vote rejection from a node
    /// that is still in term 0 may omit the term. As in etcd's raft, a node in term 0 also takes a
    /// `MsgTimeoutNow` without one, and a bootstrapped node in term 1 an append or a heartbeat.
    #[error("{} must have a term", .0.wire_name())]
    MissingTerm(MessageKind),
    /// A proposal or read request that carries a term.
    #[error("{} must not have a term, but has term {term}", .kind.wire_name())]
    UnexpectedTerm {
        /// The kind of the message.
        kind: MessageKind,
        /// The term of the message.
        term: Term,
    },
    /// A proposal without entries.
    #[error("the proposal has no entries")]
    NoEntries,
    /// A proposed membership change that cannot be decoded, or that no node could apply.
    #[error("membership change: {0}")]
    BadConfChange(BadConfChange),
    /// The entries are not consecutive, or do not directly follow the append's previous index.
    #[error("gap in the entries: expected index {expected}, got {got}")]
    EntryGap {
        /// The index that the out-of-sequence entry should have.
        expected: Index,
        /// The actual index of the out-of-sequence entry.
        got: Index,
    },
    /// An entry has a lower term than the entry before it, or term zero.
    #[error(
        "entry {} has invalid term {}: the previous entry has term {previous}",
        .at.index,
        .at.term
    )]
    TermRegression {
        /// The term and index of the invalid entry.
        at: Position,
        /// The term of the preceding entry.
        previous: Term,
    },
    /// An entry has a higher term than the message that carries it.
    #[error(
        "entry {} has term {}, which is above the message's term {message}",
        .at.index,
        .at.term
    )]
    TermAboveMessage {
        /// The term and index of the invalid entry.
        at: Position,
        /// The message's term.
        message: Term,
    },
    /// An entry conflicts with a committed entry of this node.
    #[error("entry {at} conflicts with a committed entry (commit index {commit})")]
    ConflictWithCommitted {
        /// The index of the conflict.
        at: Index,
        /// This node's commit index.
        commit: Index,
    },
    /// A heartbeat's commit index is beyond this node's last index. Unless the message is forged,
    /// this member has lost its disk and must rejoin under a new id. The heartbeat still resets the
    /// election timer, and the node neither votes nor campaigns until it has committed that index.
    /// A restart forgets that.
    #[error(
        "the heartbeat's commit index {commit} is beyond the last index {last}: if this member \
         has lost its disk, it must rejoin under a new id. It does not vote until it has committed \
         that index, or restarts"
    )]
    CommitBeyondLog {
        /// The heartbeat's commit index.
        commit: Index,
        /// This node's last index.
        last: Index,
    },
    /// An index is 2^63 or higher, which no real log reaches.
    #[error("index {0} is too large (the limit is 2^63 - 1)")]
    IndexLimit(Index),
    /// A term is 2^63 or higher, which no real group reaches.
    #[error("term {0} is too large (the limit is 2^63 - 1)")]
    TermLimit(Term),
    /// A snapshot message whose snapshot is empty.
    #[error("the snapshot is empty")]
    EmptySnapshot,
    /// A snapshot has a higher term than the message that carries it, or term zero.
    #[error("{}", describe_snapshot_term(.at.term, *.message))]
    SnapshotAboveMessage {
        /// The term and index of the snapshot.
        at: Position,
        /// The message's term.
        message: Term,
    },
    /// A snapshot has an invalid membership. For example, a node that is still joining the group
    /// may create a snapshot with an empty membership, and send it after becoming the leader.
    #[error(
        "the snapshot's membership is invalid ({0}): create a new snapshot on the leader and pass \
         the membership"
    )]
    BadMembership(ConfStateError),
    /// A member acknowledged an index beyond the leader's last index.
    #[error("acknowledged index {index} is beyond the leader's last index {last}")]
    AcknowledgedBeyondLog {
        /// The acknowledged index.
        index: Index,
        /// The leader's last index.
        last: Index,
    },
    /// A heartbeat response has a context that this leader did not send.
    #[error("the heartbeat response has a context that this leader never sent")]
    BadReadPosition,
    /// A read request that does not carry exactly one context, or names no sender.
    #[error("a read request must have exactly one context")]
    BadReadRequest,
    /// The limit of unconfirmed reads is reached (see `Config::max_pending_reads`).
    #[error("too many unconfirmed reads (max_pending_reads is {limit})")]
    TooManyReads {
        /// The value of `Config::max_pending_reads`.
        limit: usize,
    },
    /// This node was bootstrapped, but the leader's group was either not bootstrapped or
    /// bootstrapped with different members. After this error the node refuses appends and
    /// heartbeats from all leaders and does not campaign. Metrics count this error as
    /// [`RefusalKind::ConflictWithCommitted`].
    #[error(
        "this node's bootstrap does not match the leader's log: delete this node's storage. Start \
         all founders in the same way with the same list, and do not bootstrap a member that joins"
    )]
    MixedFounding,
}

/// Returns the error text of [`Refusal::SnapshotAboveMessage`]. That refusal is also used for a
/// snapshot without a term, which needs a different text.
fn describe_snapshot_term(snapshot: Term, message: Term) -> String {
    if snapshot == Term::ZERO {
        return "the snapshot has no term".into();
    }
    format!("snapshot term {snapshot} is above the message's term {message}")
}

/// Defines [`RefusalKind`] from the variant names of [`Refusal`] and their numbers.
macro_rules! refusal_kinds {
    ($($kind:ident = $number:literal,)*) => {
        /// The variants of [`Refusal`] without their fields. Metrics count refused messages by this
        /// kind.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        #[repr(i32)]
        #[allow(missing_docs, reason = "each variant is documented at its namesake in `Refusal`")]
        pub enum RefusalKind { $($kind = $number,)* }

        impl RefusalKind {
            /// The number of refusal kinds.
            pub const COUNT: usize = [$($number),*].len();

            /// All refusal kinds, in numeric order.
            pub const ALL: [Self; Self::COUNT] = [$(Self::$kind),*];
        }

        impl Refusal {
            /// Returns the kind of this refusal.
            #[must_use]
            pub const fn kind(&self) -> RefusalKind {
                match self {
                    $(Self::$kind { .. } => RefusalKind::$kind,)*
                    // `MixedFounding` has no `RefusalKind` of its own, because a new variant would
                    // break applications that match exhaustively on `RefusalKind`.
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

/// The reason why a message could not be decoded.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DecodeError {
    /// The bytes are truncated or are not valid protobuf.
    #[error("undecodable bytes: {0}")]
    Invalid(String),
    /// The message kind is unknown.
    #[error("unknown message kind {0}")]
    UnknownMessageKind(i32),
    /// The entry kind is unknown.
    #[error("unknown entry kind {0}")]
    UnknownEntryKind(i32),
    /// The kind of a membership change is unknown.
    #[error("unknown membership change kind {0}")]
    UnknownChangeKind(i32),
    /// The `transition` field of a membership change has an unknown value.
    #[error("unknown membership transition {0}")]
    UnknownTransition(i32),
    /// The sender or receiver id is zero or reserved.
    #[error("invalid node id {0}: it is zero or reserved")]
    BadAddress(u64),
    /// A field that this message kind requires is missing.
    #[error("the field {0} is missing")]
    MissingField(&'static str),
}

/// The reason why a membership change is invalid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BadConfChange {
    /// The change cannot be decoded.
    #[error("{0}")]
    Undecodable(DecodeError),
    /// The change cannot be applied to the current configuration.
    #[error("{0}")]
    Inapplicable(ChangeError),
}

/// The reason why a proposal or a read was dropped. Nothing was appended or sent.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DropReason {
    /// This node knows no leader.
    #[error("no leader is known")]
    NoLeader,
    /// A leadership transfer is in progress.
    #[error("leadership is being transferred to {}", .to.get())]
    Transferring {
        /// The target of the transfer.
        to: NodeId,
    },
    /// The proposal would take the leader over `Config::max_uncommitted_bytes`. Despite that name,
    /// a proposal counts towards the limit until it is applied.
    #[error("{waiting} proposed bytes are not applied yet, and max_uncommitted_bytes is {limit}")]
    TooMuchUncommitted {
        /// The payload bytes that are proposed and not yet applied.
        waiting: u64,
        /// The value of `Config::max_uncommitted_bytes`.
        limit: u64,
    },
    /// This node is the leader but was removed from the configuration.
    #[error("this node is no longer a member")]
    NotAMember,
    /// This node is not the leader, and `Config::forward_proposals` is off.
    #[error("forwarding is disabled; the leader is {}", .leader.get())]
    ForwardingDisabled {
        /// The current leader.
        leader: NodeId,
    },
    /// The limit of unconfirmed reads is reached (`Config::max_pending_reads`).
    #[error("too many unconfirmed reads (max_pending_reads is {limit})")]
    TooManyReads {
        /// The value of `Config::max_pending_reads`.
        limit: usize,
    },
}

/// Why a membership change was replaced by an empty entry.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReplaceReason {
    /// The log may contain an earlier membership change that is not applied yet.
    #[error("an earlier change may be pending at index {at} (applied index {applied})")]
    Pending {
        /// An upper bound on the log index of the pending change. The change, if there is one, is
        /// at this index or earlier.
        at: Index,
        /// The applied index.
        applied: Index,
    },
    /// The current configuration is joint, and the group must leave it before any other membership
    /// change.
    #[error("the joint configuration must be left first")]
    AlreadyJoint,
    /// The change asks to leave a joint configuration, but the current configuration is not joint.
    #[error("the configuration is not joint")]
    NotJoint,
}

/// An incorrect use of the API by the caller.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Misuse {
    /// The configuration is invalid.
    #[error("configuration: {0}")]
    Config(ConfigError),
    /// `ready` was called again before `advance`.
    #[error("the previous Ready is still outstanding: call advance first")]
    ReadyOutstanding,
    /// `advance` was called with a Ready other than the outstanding one.
    #[error("advance was called with a Ready that is not the outstanding one")]
    StaleReady,
    /// `advance` was called before the Ready's entries were in the storage.
    #[error(
        "entry {} of term {} is not in the storage (last index {last}): persist the Ready \
         before advance",
        .expected.index,
        .expected.term
    )]
    NotPersisted {
        /// The term and index of the Ready's last entry.
        expected: Position,
        /// The storage's last index.
        last: Index,
    },
    /// `advance` was called before the Ready's snapshot was in the storage.
    #[error(
        "the snapshot at index {} of term {} is not in the storage (first index {first}): \
         persist the Ready before advance",
        .expected.index,
        .expected.term
    )]
    SnapshotNotPersisted {
        /// The term and index of the snapshot.
        expected: Position,
        /// The storage's first index.
        first: Index,
    },
    /// `advance` was called with a Ready that has `must_sync`, but the durable log has not synced
    /// it, or lacks its hard state.
    #[error(
        "the Ready has must_sync, but is not durable: persist all of it, or write it and sync the \
         folder, before advance"
    )]
    NotSynced,
    /// The call does not match this node's `async_storage_writes` setting. With asynchronous
    /// storage writes, storage responses replace `advance`.
    #[error("the call does not match this node's async_storage_writes setting")]
    AsyncStorageWrites,
    /// A storage response does not belong to a write of this node, or was already delivered.
    #[error("the storage response is not from this node, or was already delivered")]
    UnknownStorageResponse,
    /// `bootstrap` was called with a storage that is not empty.
    #[error("cannot bootstrap: the storage is not empty")]
    AlreadyBootstrapped,
    /// `recover_lost_quorum` was not the first call on the node.
    #[error("recover_lost_quorum must be the first call on a new node")]
    NotNew,
    /// `recover_lost_quorum` was called with a storage that has no membership.
    #[error("cannot recover: the storage has no members")]
    NoGroup,
    /// `bootstrap` was called with an empty member list.
    #[error("a group needs at least one member")]
    NoPeers,
    /// `bootstrap` was called with a duplicate member id.
    #[error("member {0} is listed twice")]
    DuplicatePeer(u64),
    /// The target of a leadership transfer is not a voter.
    #[error("node {0} is not a voter")]
    UnknownPeer(u64),
    /// A membership change that cannot be applied.
    #[error("membership change: {0}")]
    BadConfChange(BadConfChange),
    /// A proposal or a read context is too large for a message.
    #[error("{bytes} bytes do not fit into a message")]
    TooLarge {
        /// The size of the proposal or read context in bytes.
        bytes: usize,
    },
}

/// The reason why a configuration, or the stored state that a node starts from, is invalid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConfigError {
    /// The id is zero or reserved.
    #[error("invalid node id {0}: it is zero or reserved")]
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
    /// `max_inflight_messages` is zero.
    #[error("max_inflight_messages must be above zero")]
    ZeroInflight,
    /// `max_inflight_bytes` is below `max_message_bytes`.
    #[error("max_inflight_bytes ({inflight}) must be at least max_message_bytes ({message})")]
    InflightBelowMessage {
        /// The configured value of `max_inflight_bytes`.
        inflight: u64,
        /// The configured value of `max_message_bytes`.
        message: u64,
    },
    /// `max_pending_reads` is zero.
    #[error("max_pending_reads must be above zero")]
    ZeroPendingReads,
    /// Lease-based reads are enabled without `check_quorum`. They are safe only if a leader steps
    /// down when it loses its quorum.
    #[error("lease-based reads need check_quorum")]
    LeaseWithoutCheckQuorum,
    /// The stored membership is invalid.
    #[error("stored membership: {0}")]
    StoredMembership(ConfStateError),
    /// The stored commit index is outside the stored log.
    #[error("stored commit index {commit} is outside {first}..={last}")]
    StoredCommit {
        /// The commit index.
        commit: Index,
        /// The lowest commit index that the stored log allows.
        first: Index,
        /// The highest commit index that the stored log allows.
        last: Index,
    },
    /// `Config::applied` is outside the stored log.
    #[error("applied index {applied} is outside {first}..={commit}")]
    Applied {
        /// The applied index.
        applied: Index,
        /// The lowest applied index that the stored log allows.
        first: Index,
        /// The highest applied index that the stored log allows.
        commit: Index,
    },
    /// `Config::applied` is zero, but the log does not begin at index 1. The node cannot tell
    /// whether the application has restored its state, or up to which index.
    #[error(
        "applied is 0, but the log is compacted up to index {compacted}: {}",
        describe_missing_applied(*.snapshot)
    )]
    #[non_exhaustive]
    AppliedMissing {
        /// The index of the last compacted entry.
        compacted: Index,
        /// The index of the stored snapshot, if it could be read and covers the compacted entries.
        snapshot: Option<Index>,
    },
    /// `membership_index` is outside the stored log, so the membership changes after that index may
    /// have been compacted away.
    #[error(
        "membership_index {index} is outside {first}..={last}: if the stored membership is \
         current as of the applied entry, pass the applied index"
    )]
    MembershipIndex {
        /// The configured `membership_index`.
        index: Index,
        /// The lowest valid value of `membership_index`.
        first: Index,
        /// The highest valid value of `membership_index`.
        last: Index,
    },
    /// The log has a membership change at or below the applied index, but the stored membership
    /// does not reflect that change. The node cannot tell whether the stored membership is outdated
    /// or the application rejected the change.
    #[error(
        "the stored membership lacks a change up to the applied index {applied}, because it is \
         outdated or the application vetoed the change: store the membership after that entry, and \
         its index as membership_index"
    )]
    MembershipOutdated {
        /// The applied index.
        applied: Index,
    },
    /// The stored log is invalid. Its first and last index contradict each other or reach 2^63, or
    /// its entries' terms decrease or exceed the hard state's term.
    #[error("the stored log is inconsistent at index {at}")]
    StoredLog {
        /// The log index at which the stored log was found to be invalid.
        at: Index,
    },
}

/// Returns the advice of [`ConfigError::AppliedMissing`].
fn describe_missing_applied(snapshot: Option<Index>) -> String {
    match snapshot {
        Some(index) => format!(
            "restore the stored snapshot and pass its index, {index}, as applied, or pass the \
             applied index of a newer state of your own"
        ),
        None => "pass the index of the last entry that the application's state contains. If that \
                 state is lost, replace this member"
            .into(),
    }
}

/// The error type of [`Storage`](crate::Storage).
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StorageError {
    /// The requested entries were compacted.
    #[error("the entries were compacted")]
    Compacted,
    /// The requested entries are beyond the end of the log.
    #[error("the entries are not available")]
    Unavailable,
    /// The snapshot is still being created. Try again later.
    #[error("the snapshot is temporarily unavailable")]
    SnapshotTemporarilyUnavailable,
    /// The requested entries are still being read from disk. Try again later.
    #[error("the entries are temporarily unavailable")]
    TemporarilyUnavailable,
    /// The given snapshot is not newer than the stored one.
    #[error("the snapshot is not newer than the stored one")]
    SnapshotOutOfDate,
    /// Entries would leave a gap in the log.
    #[error("gap in the entries: expected index {expected}, got {got}")]
    Gap {
        /// The index that the out-of-sequence entry should have.
        expected: Index,
        /// The actual index of the out-of-sequence entry.
        got: Index,
    },
    /// The storage itself failed.
    #[error("{0}")]
    Failed(#[source] Arc<dyn StdError + Send + Sync>),
    /// The storage returned a result that contradicts an earlier result.
    #[error("inconsistent results at index {at}")]
    Inconsistent {
        /// The log index at which the storage's results contradict each other.
        at: Index,
    },
}

impl StorageError {
    /// Wraps an implementation-specific storage error.
    pub fn failed(error: impl Into<Box<dyn StdError + Send + Sync>>) -> Self {
        Self::Failed(Arc::from(error.into()))
    }
}

/// Two errors are equal if they have the same variant and the same message.
impl PartialEq for StorageError {
    fn eq(&self, other: &Self) -> bool {
        mem::discriminant(self) == mem::discriminant(other) && self.to_string() == other.to_string()
    }
}

/// The reason why a node has stopped permanently. The stored state is intact: create a new node
/// from it.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Fault {
    /// The storage returned inconsistent data, or failed during an operation that the node could
    /// not undo.
    #[error("storage: {0}")]
    Storage(StorageError),
    /// An internal invariant of the core is violated.
    #[error("broken invariant: {0}")]
    Invariant(&'static str),
    /// A panic was caught at a language boundary.
    #[error("panic: {0}")]
    Panic(String),
}

impl Fault {
    /// The error that every call on the faulted node returns.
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
