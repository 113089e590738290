//! Messages between members: [`Message`] is the envelope, and [`Body`] has a variant for each kind.
//!
//! Each message kind has only the fields that it uses. etcd's single message struct with all fields
//! exists only in the `wire` module. Names like `MsgApp` are etcd's names for the kinds.

use std::fmt;
use std::sync::Arc;

use crate::context::Context;
use crate::entry::Entries;
use crate::ids::{Index, LIMIT, NodeId, Position, Term};
use crate::state::Snapshot;

/// A message from one member to another.
#[derive(Clone, PartialEq, Debug)]
pub struct Message {
    /// The receiver.
    pub to: NodeId,
    /// The sender. In a [`Body::TransferLeader`] this is the target of the transfer, and in a
    /// forwarded [`Body::Propose`] or [`Body::ReadIndex`] the original sender.
    pub from: NodeId,
    /// The sender's term. In a pre-vote this is the term that the election would use. Zero in
    /// proposals and read requests, which have no term.
    pub term: Term,
    /// The message's kind and content.
    pub body: Body,
}

/// The kind and content of a message.
// The enum's discriminant takes a whole word, for speed. Messages are copied between queues word by
// word, and writing part of a word and then reading the whole word would stall store forwarding in
// the CPU.
#[derive(Clone, PartialEq, Debug)]
#[repr(u64)]
pub enum Body {
    /// A proposal that is forwarded to the leader (`MsgProp`).
    Propose(Entries),
    /// Entries from the leader (`MsgApp`) (paper, figure 2, AppendEntries).
    Append(Append),
    /// The response to an append or a snapshot (`MsgAppResp`).
    AppendResponse(AppendResponse),
    /// A request for a vote (`MsgVote`) (paper, figure 2, RequestVote).
    Vote(VoteRequest),
    /// The response to a vote request (`MsgVoteResp`).
    VoteResponse(VoteResponse),
    /// A pre-vote request, which asks whether the receiver would grant a vote (`MsgPreVote`)
    /// (thesis, section 9.6).
    PreVote(VoteRequest),
    /// The response to a pre-vote request (`MsgPreVoteResp`).
    PreVoteResponse(VoteResponse),
    /// A snapshot for a member that needs compacted entries (`MsgSnap`) (paper, figure 13).
    Snapshot(Arc<Snapshot>),
    /// A heartbeat from the leader (`MsgHeartbeat`).
    Heartbeat(Heartbeat),
    /// The response to a heartbeat (`MsgHeartbeatResp`).
    HeartbeatResponse {
        /// The context of the heartbeat, unchanged.
        context: Context,
    },
    /// A request to transfer leadership to the sender (`MsgTransferLeader`) (thesis, section 3.10).
    TransferLeader,
    /// Tells the receiver to start an election immediately (`MsgTimeoutNow`).
    TimeoutNow,
    /// A read index request that is forwarded to the leader (`MsgReadIndex`).
    ReadIndex {
        /// Chosen by the application to match the response to the request.
        context: Context,
    },
    /// The leader's response to a read index request (`MsgReadIndexResp`).
    ReadIndexResponse {
        /// The index that must be applied before the read is served.
        index: Index,
        /// The context of the request.
        context: Context,
    },
}

/// An append request: entries that follow a given position in the leader's log.
#[derive(Clone, PartialEq, Debug)]
pub struct Append {
    /// The term and index of the entry before `entries`. The receiver's log must contain that
    /// entry.
    pub prev: Position,
    /// Consecutive entries from `prev.index + 1` on. Empty in a probe or a commit index update.
    pub entries: Entries,
    /// The leader's commit index.
    pub commit: Index,
}

/// A member's response to an append or a snapshot.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct AppendResponse {
    /// If the append was accepted, the index up to which the follower's log matches the leader's.
    /// If it was rejected, the append's `prev.index`, which did not match.
    pub index: Index,
    /// Present when the append was rejected.
    pub rejection: Option<Rejection>,
}

/// A hint that tells the leader where to retry after a rejected append.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Rejection {
    /// The highest index at which the follower's log could match the leader's, according to the
    /// follower.
    pub hint: Index,
    /// The term of the follower's entry at index `hint`; zero if the follower has no term for that
    /// index.
    pub hint_term: Term,
}

/// A vote or pre-vote request. It shows how up to date the candidate's log is (paper, section
/// 5.4.1).
#[derive(Clone, Copy, PartialEq, Default, Debug)]
pub struct VoteRequest {
    /// The term and index of the candidate's last entry.
    pub last: Position,
    /// Whether the election is part of a leadership transfer, which overrides the receiver's lease.
    pub transfer: bool,
    /// The position of the candidate's last committed entry. It is sent in the message's context
    /// field. When `transfer` is set, that field holds the transfer marker instead, and this
    /// position is not sent.
    pub committed: CommitPoint,
}

impl VoteRequest {
    /// The context that marks a vote request as part of a leadership transfer.
    const TRANSFER: &[u8] = b"CampaignTransfer";

    /// The bytes for the vote request's context field: the leadership transfer marker, or the
    /// candidate's last committed position.
    #[must_use]
    pub fn context(&self) -> &[u8] {
        if self.transfer { Self::TRANSFER } else { self.committed.as_bytes() }
    }

    /// Builds a vote request from the position of the candidate's last entry and the message's
    /// context field.
    pub(crate) fn from_context(last: Position, context: &[u8]) -> Self {
        let committed = CommitPoint::from_bytes(context);
        Self { last, transfer: context == Self::TRANSFER, committed }
    }
}

/// The response to a vote or pre-vote request.
#[derive(Clone, Copy, PartialEq, Default, Debug)]
pub struct VoteResponse {
    /// Whether the vote was rejected.
    pub rejected: bool,
    /// The last committed entry of the node that sends this response.
    pub committed: CommitPoint,
}

/// The term and index of the sender's last committed entry, as carried in a vote message. May be
/// empty.
///
/// Vote messages carry a commit point so that elections do not stall after a membership change.
/// Members may disagree on whether the change is committed, and so count votes with different
/// configurations, with no candidate reaching a quorum. A receiver whose log has the entry at the
/// commit point marks it as committed, and the group can elect a leader again.
///
/// The commit point is sent in the message's context field, which etcd's raft ignores in vote
/// messages. The encoding has 16 bytes: the index with its highest bit set, then the term, both
/// little-endian. The high bit distinguishes a commit point from the context "CampaignTransfer",
/// which also has 16 bytes.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub struct CommitPoint {
    /// The index and term of the sender's last committed entry, encoded. All zeros means that no
    /// entry is named.
    bytes: [u8; 16],
}

impl CommitPoint {
    const MARK: u64 = 1 << 63;

    /// Creates a value that tells a receiver that the entry at `at` is committed. With index zero,
    /// the value is empty: it names no entry.
    #[must_use]
    pub const fn new(at: Position) -> Self {
        if at.index.0 == 0 || at.index.0 > LIMIT {
            return Self { bytes: [0; 16] };
        }
        let index = (at.index.0 | Self::MARK) as u128;
        Self { bytes: (((at.term.0 as u128) << 64) | index).to_le_bytes() }
    }

    /// The position of the committed entry, or `None` if the commit point is empty.
    #[must_use]
    pub const fn position(self) -> Option<Position> {
        let both = u128::from_le_bytes(self.bytes);
        let (index, term) = (both as u64, (both >> 64) as u64);
        if index <= Self::MARK {
            return None;
        }
        Some(Position { term: Term(term), index: Index(index & !Self::MARK) })
    }

    /// Returns this commit point encoded for a vote message's context field. An empty commit point
    /// gives an empty slice.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        if self.position().is_some() { &self.bytes } else { &[] }
    }

    /// Reads the position of the sender's last committed entry from a vote message's context field.
    /// If the field holds anything else, the result is empty: it names no entry.
    #[must_use]
    pub fn from_bytes(context: &[u8]) -> Self {
        match context.try_into() {
            Ok(bytes) if Self { bytes }.position().is_some() => Self { bytes },
            _ => Self::default(),
        }
    }
}

impl fmt::Debug for CommitPoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.position() {
            Some(at) => write!(f, "{at}"),
            None => f.write_str("unknown"),
        }
    }
}

/// A heartbeat.
#[derive(Clone, PartialEq, Debug)]
pub struct Heartbeat {
    /// The index up to which the receiver may commit: the leader's commit index, capped at the
    /// receiver's match index.
    pub commit: Index,
    /// Opaque bytes that the receiver echoes. The leader uses them to send the sequence number of
    /// its latest queued read request.
    pub context: Context,
}

/// Defines [`MessageKind`] from the kinds, their wire numbers and their wire names.
macro_rules! message_kinds {
    ($($kind:ident = $number:literal $name:literal,)*) => {
        /// All message kinds with their wire numbers, including local and storage thread messages.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        #[repr(i32)]
        #[allow(missing_docs, reason = "`Body` documents the message kinds")]
        pub enum MessageKind { $($kind = $number,)* }

        impl MessageKind {
            /// The number of message kinds, which is the highest wire number plus one.
            pub const COUNT: usize = [$($number),*].len();

            /// The name of this kind on the wire, for example `MsgApp`.
            #[must_use]
            pub const fn wire_name(self) -> &'static str {
                match self { $(Self::$kind => $name,)* }
            }

            /// The kind with this number on the wire.
            #[must_use]
            pub fn from_number(number: i32) -> Option<Self> {
                match number { $($number => Some(Self::$kind),)* _ => None }
            }
        }
    };
}

message_kinds! {
    Hup = 0 "MsgHup",
    Beat = 1 "MsgBeat",
    Propose = 2 "MsgProp",
    Append = 3 "MsgApp",
    AppendResponse = 4 "MsgAppResp",
    Vote = 5 "MsgVote",
    VoteResponse = 6 "MsgVoteResp",
    Snapshot = 7 "MsgSnap",
    Heartbeat = 8 "MsgHeartbeat",
    HeartbeatResponse = 9 "MsgHeartbeatResp",
    Unreachable = 10 "MsgUnreachable",
    SnapshotStatus = 11 "MsgSnapStatus",
    CheckQuorum = 12 "MsgCheckQuorum",
    TransferLeader = 13 "MsgTransferLeader",
    TimeoutNow = 14 "MsgTimeoutNow",
    ReadIndex = 15 "MsgReadIndex",
    ReadIndexResponse = 16 "MsgReadIndexResp",
    PreVote = 17 "MsgPreVote",
    PreVoteResponse = 18 "MsgPreVoteResp",
    StorageAppend = 19 "MsgStorageAppend",
    StorageAppendResponse = 20 "MsgStorageAppendResp",
    StorageApply = 21 "MsgStorageApply",
    StorageApplyResponse = 22 "MsgStorageApplyResp",
    ForgetLeader = 23 "MsgForgetLeader",
}

impl MessageKind {
    /// Whether this kind is local to one node and is never sent between members.
    #[must_use]
    pub const fn is_local(self) -> bool {
        matches!(
            self,
            Self::Hup
                | Self::Beat
                | Self::Unreachable
                | Self::SnapshotStatus
                | Self::CheckQuorum
                | Self::StorageAppend
                | Self::StorageAppendResponse
                | Self::StorageApply
                | Self::StorageApplyResponse
                | Self::ForgetLeader
        )
    }
}

impl Body {
    /// The kind of this message.
    #[must_use]
    pub const fn kind(&self) -> MessageKind {
        match self {
            Self::Propose(_) => MessageKind::Propose,
            Self::Append(_) => MessageKind::Append,
            Self::AppendResponse(_) => MessageKind::AppendResponse,
            Self::Vote(_) => MessageKind::Vote,
            Self::VoteResponse(_) => MessageKind::VoteResponse,
            Self::PreVote(_) => MessageKind::PreVote,
            Self::PreVoteResponse(_) => MessageKind::PreVoteResponse,
            Self::Snapshot(_) => MessageKind::Snapshot,
            Self::Heartbeat(_) => MessageKind::Heartbeat,
            Self::HeartbeatResponse { .. } => MessageKind::HeartbeatResponse,
            Self::TransferLeader => MessageKind::TransferLeader,
            Self::TimeoutNow => MessageKind::TimeoutNow,
            Self::ReadIndex { .. } => MessageKind::ReadIndex,
            Self::ReadIndexResponse { .. } => MessageKind::ReadIndexResponse,
        }
    }

    /// Whether this is a response, which is accepted only from a member of the receiver's
    /// configuration.
    #[must_use]
    pub const fn is_response(&self) -> bool {
        matches!(
            self,
            Self::AppendResponse(_)
                | Self::VoteResponse(_)
                | Self::PreVoteResponse(_)
                | Self::HeartbeatResponse { .. }
                | Self::ReadIndexResponse { .. }
        )
    }

    /// Whether only a leader sends this kind. Its sender is then the leader of the message's term.
    #[must_use]
    pub const fn is_from_leader(&self) -> bool {
        matches!(self, Self::Append(_) | Self::Heartbeat(_) | Self::Snapshot(_))
    }
}
