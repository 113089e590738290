//! Events that a node reports to its observer. An application can match on an event, or log its
//! `Display` form. Events never affect the protocol. Their texts have node ids in decimal, so they
//! do not use the hexadecimal `Display` forms of `NodeId` and `Membership`.

use std::fmt;

use crate::error::{BadConfChange, DropReason, Refusal, ReplaceReason, StorageError};
use crate::ids::{Index, NodeId, Position, Term};
use crate::membership::Membership;
use crate::message::MessageKind;
use crate::state::ConfState;

/// The severity of an event.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[repr(i32)]
pub enum Level {
    /// Routine activity.
    Debug = 0,
    /// A state change that is worth logging.
    Info = 1,
    /// A problem that needs attention if it recurs.
    Warn = 2,
    /// A problem that needs an operator's attention.
    Error = 3,
}

/// Something that happened inside a node.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum Event {
    /// The node became a follower.
    BecameFollower {
        /// The node's term.
        term: Term,
        /// The leader, if known.
        leader: Option<NodeId>,
    },
    /// The node started a pre-vote.
    BecamePreCandidate {
        /// The node's term, which a pre-vote does not change.
        term: Term,
    },
    /// The node became a candidate.
    BecameCandidate {
        /// The term of the election.
        term: Term,
    },
    /// The node became the leader.
    BecameLeader {
        /// The leader's term.
        term: Term,
    },
    /// The node granted or rejected a vote or pre-vote.
    Voted {
        /// The candidate that requested the vote.
        candidate: NodeId,
        /// The term of the response.
        term: Term,
        /// Whether the vote was granted.
        granted: bool,
        /// Whether the request was a pre-vote.
        pre_vote: bool,
    },
    /// The node should have started a campaign but could not.
    CannotCampaign {
        /// Why the node could not campaign.
        why: &'static str,
    },
    /// A leader lost its quorum and stepped down.
    QuorumLost {
        /// The leader's term.
        term: Term,
    },
    /// With asynchronous storage writes, a leader's append thread has pending writes but has
    /// completed none for an election timeout. The leader transfers leadership or steps down.
    StorageHangs {
        /// The leader's term.
        term: Term,
    },
    /// A message from a peer was refused.
    MessageRefused {
        /// The sender.
        from: NodeId,
        /// The kind of the message.
        kind: MessageKind,
        /// Why the message was refused.
        refusal: Refusal,
    },
    /// A proposal was dropped.
    ProposalDropped(DropReason),
    /// A membership change was replaced by an empty entry.
    ConfChangeReplaced(ReplaceReason),
    /// The membership has changed.
    MembershipChanged {
        /// The new membership, as text.
        membership: String,
    },
    /// A committed membership change is invalid and was skipped. Every node skips it.
    ConfChangeSkipped(BadConfChange),
    /// The log was replaced by a snapshot.
    SnapshotRestored(Position),
    /// A snapshot was ignored because its membership does not include this node. Create a new
    /// snapshot on the leader, after the change that adds this node.
    SnapshotWithoutThisNode(Position),
    /// A snapshot was sent to a member that needs entries that are compacted.
    SnapshotSent {
        /// The receiver.
        to: NodeId,
        /// The position of the last entry that the snapshot covers.
        at: Position,
    },
    /// A member needs a snapshot, but the storage has no usable one. A usable snapshot lists the
    /// member and is newer than the member's log. Create a new snapshot: the member cannot catch up
    /// until then.
    SnapshotMissing {
        /// The member that needs the snapshot.
        to: NodeId,
    },
    /// A storage read for an outgoing message failed. The message is skipped and retried later.
    SendSkipped {
        /// The intended receiver.
        to: NodeId,
        /// The storage's error.
        error: StorageError,
    },
    /// A leadership transfer has started.
    TransferStarted {
        /// The target of the transfer.
        to: NodeId,
    },
    /// A leadership transfer was aborted.
    TransferAborted {
        /// The target of the transfer.
        to: NodeId,
    },
    /// A heartbeat's commit index is beyond this node's log. This member has probably lost its
    /// disk.
    CommitBeyondLog {
        /// The heartbeat's commit index.
        commit: Index,
        /// This node's last index.
        last: Index,
    },
    /// At startup the stored membership was older than the applied index, so the node replayed
    /// membership changes from the log. The result is wrong if the application vetoed one of them.
    #[non_exhaustive]
    MembershipFromLog {
        /// The indexes of the replayed changes.
        indexes: Vec<Index>,
        /// The resulting membership, as text.
        membership: String,
    },
    /// The node had to guess which of the log's membership changes its stored membership already
    /// includes. This can happen at startup if `Config::membership_index` is not set. Comparing the
    /// membership with the log may not settle the question, because an invalid change leaves no
    /// trace, nor does one that a later committed change undid. The node has started with the
    /// stored membership anyway.
    #[non_exhaustive]
    MembershipAssumed {
        /// The log index up to which the node assumes that the stored membership is current.
        index: Index,
    },
    /// A snapshot was created without an explicit membership, so the storage derived one by
    /// replaying the membership changes in the log. The derived membership is wrong if the
    /// application vetoed one of those changes.
    #[non_exhaustive]
    SnapshotMembershipFromLog {
        /// The index of the snapshot.
        index: Index,
        /// The snapshot's membership, as text.
        membership: String,
    },
    /// A snapshot was created without an explicit membership, so it took the storage's current
    /// membership. That membership may already include a change that comes after the snapshot's
    /// index. A member that restores the snapshot would then apply the change twice: once through
    /// the snapshot, and again from the log.
    #[non_exhaustive]
    SnapshotMembershipTooNew {
        /// The index of the snapshot.
        index: Index,
        /// The log index of the last change that the stored membership may already include. This
        /// change comes after the snapshot, so it does not belong in the snapshot's membership.
        change: Index,
    },
    /// This node has joined a group but does not know its membership, because the log does not list
    /// the founders (the initial members). The node votes and replicates, but does not campaign.
    /// The text of the event lists the remedies.
    MembershipUnknown,
    /// Warns that a member may be unable to learn the membership from this leader's log. A new
    /// member learns who is in the group by replaying the log from index 1. But this log has no
    /// entry that adds one of the founders. So the receiver knows the membership only if it was
    /// started with the list of founders.
    #[non_exhaustive]
    LogLacksFounders {
        /// The member to which this node sends its log.
        to: NodeId,
    },
    /// After a membership change, this node's membership differs from that of the leader that
    /// appended the change.
    #[non_exhaustive]
    MembershipDiffers {
        /// The index of the change.
        index: Index,
        /// This node's membership, as text.
        own: String,
        /// The leader's membership, as text.
        leaders: String,
    },
    /// The node has started on a storage that has entries, but no hard state. The application
    /// probably does not store or load it. This is no error, because a crash during a member's
    /// first write can leave the same storage.
    #[non_exhaustive]
    HardStateMissing {
        /// The index of the last stored entry.
        last: Index,
    },
}

impl Event {
    /// For bindings: returns a warning event if the membership of a new snapshot at `index` may be
    /// wrong. Use it when the application passed no membership, so that the storage derived one
    /// (`made`) by replaying the log's changes on its stored membership (`stored`). Warns if `made`
    /// differs from `stored`, because the application may have vetoed a replayed change. Also warns
    /// if `later_change` is set: it is the index of a change that follows the snapshot, but that
    /// `stored` may already include.
    #[doc(hidden)]
    #[must_use]
    pub fn of_snapshot_members(
        index: Index,
        stored: &ConfState,
        made: &ConfState,
        later_change: Option<Index>,
    ) -> Option<Self> {
        if let Some(change) = later_change {
            return Some(Self::SnapshotMembershipTooNew { index, change });
        }
        let made = Membership::from_conf_state(made).ok()?;
        let is_changed = Membership::from_conf_state(stored).is_ok_and(|stored| stored != made);
        is_changed.then(|| Self::SnapshotMembershipFromLog { index, membership: made.to_decimal() })
    }

    /// The severity of the event.
    #[must_use]
    pub const fn level(&self) -> Level {
        match self {
            Self::SendSkipped { .. } | Self::CommitBeyondLog { .. } => Level::Error,
            Self::ConfChangeSkipped(_) => Level::Error,
            Self::MembershipUnknown | Self::MembershipDiffers { .. } => Level::Error,
            Self::QuorumLost { .. }
            | Self::StorageHangs { .. }
            | Self::MessageRefused { .. }
            | Self::HardStateMissing { .. }
            | Self::MembershipFromLog { .. }
            | Self::MembershipAssumed { .. }
            | Self::SnapshotMembershipFromLog { .. }
            | Self::SnapshotMembershipTooNew { .. }
            | Self::SnapshotMissing { .. }
            | Self::LogLacksFounders { .. }
            | Self::SnapshotWithoutThisNode(_)
            | Self::CannotCampaign { .. } => Level::Warn,
            Self::Voted { .. } | Self::ProposalDropped(_) | Self::SnapshotSent { .. } => {
                Level::Debug
            }
            _ => Level::Info,
        }
    }
}

const MEMBERSHIP_UNKNOWN: &str = "this node does not know the members and cannot lead, because \
    its log does not list the founders (the initial members). Either propose an update of any \
    member (not from Go, and not in encoded form), or restart this node with the founders' list in \
    its storage (membership_index 0). If this node has compacted its log, replace it with a member \
    that starts with that list";

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::BecameFollower { term, leader: Some(leader) } => {
                write!(f, "became follower of node {} in term {term}", leader.get())
            }
            Self::BecameFollower { term, leader: None } => {
                write!(f, "became follower in term {term}")
            }
            Self::BecamePreCandidate { term } => write!(f, "became pre-candidate in term {term}"),
            Self::BecameCandidate { term } => write!(f, "became candidate in term {term}"),
            Self::BecameLeader { term } => write!(f, "became leader in term {term}"),
            Self::Voted { candidate, term, granted, pre_vote } => write!(
                f,
                "{} the {} request of node {} in term {term}",
                if *granted { "granted" } else { "rejected" },
                if *pre_vote { "pre-vote" } else { "vote" },
                candidate.get(),
            ),
            Self::CannotCampaign { why } => write!(f, "cannot campaign: {why}"),
            Self::QuorumLost { term } => {
                write!(f, "lost contact with the quorum and stepped down in term {term}")
            }
            Self::StorageHangs { term } => {
                write!(f, "storage writes are stalled: giving up leadership in term {term}")
            }
            Self::MessageRefused { from, kind, refusal } => {
                write!(f, "refused {} from {}: {refusal}", kind.wire_name(), from.get())
            }
            Self::ProposalDropped(reason) => write!(f, "dropped a proposal: {reason}"),
            Self::ConfChangeReplaced(reason) => {
                write!(f, "replaced a membership change with an empty entry: {reason}")
            }
            Self::MembershipChanged { membership } => write!(f, "membership: {membership}"),
            Self::ConfChangeSkipped(error) => {
                write!(f, "skipped a committed membership change: {error}")
            }
            Self::SnapshotRestored(at) => {
                write!(f, "restored the snapshot at {}", describe_position(*at))
            }
            Self::SnapshotWithoutThisNode(at) => write_snapshot_ignored(f, *at),
            Self::SnapshotSent { to, at } => {
                write!(f, "sent the snapshot at {} to node {}", describe_position(*at), to.get())
            }
            Self::SnapshotMissing { to } => write_snapshot_missing(f, to.get()),
            Self::SendSkipped { to, error } => {
                write!(f, "skipped a message to node {}: {error}", to.get())
            }
            Self::TransferStarted { to } => {
                write!(f, "transferring leadership to node {}", to.get())
            }
            Self::TransferAborted { to } => {
                write!(f, "aborted the leadership transfer to node {}", to.get())
            }
            Self::CommitBeyondLog { commit, last } => write_beyond_log(f, *commit, *last),
            Self::MembershipFromLog { indexes, membership } => {
                write_from_log(f, indexes, membership)
            }
            Self::SnapshotMembershipFromLog { index, membership } => {
                write_snapshot_from_log(f, *index, membership)
            }
            Self::SnapshotMembershipTooNew { index, change } => write_too_new(f, *index, *change),
            Self::MembershipAssumed { index } => write_assumed(f, *index),
            Self::LogLacksFounders { to } => write_lacks_founders(f, to.get()),
            Self::HardStateMissing { last } => write_hard_state_missing(f, *last),
            Self::MembershipUnknown => f.write_str(MEMBERSHIP_UNKNOWN),
            Self::MembershipDiffers { index, own, leaders } => {
                write_difference(f, *index, own, leaders)
            }
        }
    }
}

/// Suppresses repeated log lines. This type is public only because the language bindings use it
/// when they log events.
#[doc(hidden)]
#[derive(Default, Debug)]
pub struct RepeatFilter {
    /// The members for which `SnapshotMissing` was reported since the last event of another kind.
    waiting: Vec<NodeId>,
}

impl RepeatFilter {
    /// Whether the event repeats an [`Event::SnapshotMissing`] for the same member. A leader
    /// repeats that event with each heartbeat, in case the application overlooked it and has not
    /// created a snapshot.
    pub fn is_repeat(&mut self, event: &Event) -> bool {
        match event {
            Event::SnapshotMissing { to } if self.waiting.contains(to) => return true,
            Event::SnapshotMissing { to } => self.waiting.push(*to),
            _ => self.waiting.clear(),
        }
        false
    }
}

fn describe_position(at: Position) -> String {
    format!("index {} (term {})", at.index, at.term)
}

fn write_snapshot_ignored(f: &mut fmt::Formatter<'_>, at: Position) -> fmt::Result {
    write!(
        f,
        "ignored the snapshot at {}: its membership does not include this node",
        describe_position(at)
    )
}

fn write_beyond_log(f: &mut fmt::Formatter<'_>, commit: Index, last: Index) -> fmt::Result {
    write!(
        f,
        "the leader's commit index {commit} is beyond this node's last index {last}: this \
         member may have lost its disk"
    )
}

fn write_hard_state_missing(f: &mut fmt::Formatter<'_>, last: Index) -> fmt::Result {
    write!(
        f,
        "the storage has entries up to index {last}, but no hard state. Without its vote, this \
         node can vote twice in a term. Without its commit index, it does not apply the entries \
         that name the members, and may never campaign. Store the hard state of each Ready, and \
         load it at each start. Ignore this if a crash has interrupted this member's first write"
    )
}

fn write_snapshot_from_log(f: &mut fmt::Formatter<'_>, index: Index, members: &str) -> fmt::Result {
    write!(
        f,
        "the snapshot at index {index} took membership changes from the log, so its membership is \
         {members}: if the application vetoed one of those changes, pass the correct membership \
         when creating the snapshot"
    )
}

fn write_too_new(f: &mut fmt::Formatter<'_>, index: Index, change: Index) -> fmt::Result {
    write!(
        f,
        "the snapshot at index {index} uses the stored membership, which may contain the later \
         change at index {change}: pass the membership when creating the snapshot"
    )
}

fn write_assumed(f: &mut fmt::Formatter<'_>, index: Index) -> fmt::Result {
    write!(
        f,
        "assuming that the stored membership is current as of index {index}: to avoid this \
         guess, store the membership's log index with it and pass that index as membership_index"
    )
}

fn write_from_log(f: &mut fmt::Formatter<'_>, indexes: &[Index], membership: &str) -> fmt::Result {
    let indexes: Vec<String> = indexes.iter().map(Index::to_string).collect();
    write!(
        f,
        "took the membership changes at index {} from the log and starts with {membership}: if \
         the application vetoed one of those changes, store the membership as of the last \
         applied entry, and pass that entry's index as membership_index",
        indexes.join(", ")
    )
}

fn write_difference(
    f: &mut fmt::Formatter<'_>,
    index: Index,
    own: &str,
    leaders: &str,
) -> fmt::Result {
    write!(
        f,
        "this node has {own} after the membership change at index {index}, but the leader had \
         {leaders}: the group can split. Compare the membership on all members, and replace each \
         member whose membership is wrong"
    )
}

fn write_snapshot_missing(f: &mut fmt::Formatter<'_>, to: u64) -> fmt::Result {
    write!(
        f,
        "node {to} needs a snapshot, but the storage has none that this member can use: create a \
         new snapshot"
    )
}

fn write_lacks_founders(f: &mut fmt::Formatter<'_>, to: u64) -> fmt::Result {
    write!(
        f,
        "the log sent to node {to} does not list the founders (the initial members): make sure \
         that node {to} was started with the founders' list in its storage"
    )
}
