//! What a node reports of itself while it runs: typed, so that an application can act on it, and
//! with a text, so that it can be logged. Nothing here decides anything.

use std::fmt;

use crate::error::{BadConfChange, DropReason, Refusal, ReplaceReason, StorageError};
use crate::ids::{Index, NodeId, Position, Term};
use crate::membership::Membership;
use crate::message::MessageKind;
use crate::state::ConfState;

/// How much an event matters.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[repr(i32)]
pub enum Level {
    /// Part of normal work.
    Debug = 0,
    /// A change that an operator wants to find in the log afterwards.
    Info = 1,
    /// Something that should not recur.
    Warn = 2,
    /// Something that needs somebody to look at it.
    Error = 3,
}

/// Something that happened inside a node.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum Event {
    /// The node follows.
    BecameFollower {
        /// In this term.
        term: Term,
        /// This leader, if it is known.
        leader: Option<NodeId>,
    },
    /// The node asks whether it could win an election.
    BecamePreCandidate {
        /// Its term, which does not change.
        term: Term,
    },
    /// The node campaigns.
    BecameCandidate {
        /// In this term.
        term: Term,
    },
    /// The node leads.
    BecameLeader {
        /// In this term.
        term: Term,
    },
    /// A vote or pre-vote was given or refused.
    Voted {
        /// To whom.
        candidate: NodeId,
        /// In which term.
        term: Term,
        /// Whether the candidate got it.
        granted: bool,
        /// Whether it was only asked.
        pre_vote: bool,
    },
    /// The node did not campaign although its time had come.
    CannotCampaign {
        /// Why.
        why: &'static str,
    },
    /// A leader lost its quorum and stepped down.
    QuorumLost {
        /// In this term.
        term: Term,
    },
    /// A leader's storage thread has written nothing for an election timeout, although it has work:
    /// the leader hands over, or steps down.
    StorageHangs {
        /// In this term.
        term: Term,
    },
    /// A message from a peer was refused.
    MessageRefused {
        /// From whom.
        from: NodeId,
        /// What it was.
        kind: MessageKind,
        /// Why.
        refusal: Refusal,
    },
    /// A proposal was dropped.
    ProposalDropped(DropReason),
    /// A membership change was replaced by an empty entry.
    ConfChangeReplaced(ReplaceReason),
    /// The membership is now this.
    MembershipChanged {
        /// As text.
        membership: String,
    },
    /// A committed membership change cannot be applied and was skipped, as on every node.
    ConfChangeSkipped(BadConfChange),
    /// The log was replaced by a snapshot.
    SnapshotRestored(Position),
    /// A snapshot was ignored because its membership does not name this node. The leader needs a
    /// newer one: make one after the change that adds this node.
    SnapshotWithoutThisNode(Position),
    /// A snapshot was sent to a member that is behind the log.
    SnapshotSent {
        /// To whom.
        to: NodeId,
        /// What it contains.
        at: Position,
    },
    /// A member needs a snapshot, and the storage has none that names the member and is newer than
    /// the member's log. Make a new one: the member waits until then.
    SnapshotMissing {
        /// Who.
        to: NodeId,
    },
    /// Reading for a message failed; the message is skipped and tried again later.
    SendSkipped {
        /// To whom it would have gone.
        to: NodeId,
        /// What failed.
        error: StorageError,
    },
    /// Leadership is being handed over.
    TransferStarted {
        /// To whom.
        to: NodeId,
    },
    /// Handing over leadership was given up.
    TransferAborted {
        /// To whom it would have gone.
        to: NodeId,
    },
    /// The commit index of a heartbeat is beyond the log: has this member lost its disk?
    CommitBeyondLog {
        /// The heartbeat's commit index.
        commit: Index,
        /// The last index here.
        last: Index,
    },
    /// At its start the node took applied membership changes from the log, because the stored
    /// membership is older. That is wrong if the application vetoed one of them.
    #[non_exhaustive]
    MembershipFromLog {
        /// The entries of these changes.
        indexes: Vec<Index>,
        /// The result, as text.
        membership: String,
    },
    /// The index of the stored membership is not known, and the log does not prove it. The node
    /// started with it, because a change was inapplicable or a later committed one undid it.
    #[non_exhaustive]
    MembershipAssumed {
        /// The entry after which it is taken to be the membership.
        index: Index,
    },
    /// A snapshot was made without a membership, and took changes from the log. That is wrong if
    /// the application vetoed one of them.
    #[non_exhaustive]
    SnapshotMembershipFromLog {
        /// The index of the snapshot.
        index: Index,
        /// Its membership, as text.
        membership: String,
    },
    /// A snapshot that was given no membership took the stored one, which may contain a later
    /// change. A member that restores it would apply that change twice.
    #[non_exhaustive]
    SnapshotMembershipTooNew {
        /// The index of the snapshot.
        index: Index,
        /// The entry of the later change.
        change: Index,
    },
    /// This node has joined a group whose log does not name the founders, so it does not know the
    /// members. It votes and replicates, but does not campaign. The text names the cures.
    MembershipUnknown,
    /// This leader sends a member the whole log, which does not name the founders. The member knows
    /// the membership only if it was started with their list.
    #[non_exhaustive]
    LogLacksFounders {
        /// The member.
        to: NodeId,
    },
    /// After a change, this node has other members than the leader that wrote the change.
    #[non_exhaustive]
    MembershipDiffers {
        /// The entry of the change.
        index: Index,
        /// This node's membership, as text.
        own: String,
        /// The leader's membership, as text.
        leaders: String,
    },
}

impl Event {
    /// For bindings: the warning, if the membership that a storage `made` for a snapshot is not the
    /// one that it had `stored`, or if that one may contain a change after the snapshot.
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
        is_changed.then(|| Self::SnapshotMembershipFromLog { index, membership: made.to_string() })
    }

    /// How much it matters.
    #[must_use]
    pub const fn level(&self) -> Level {
        match self {
            Self::SendSkipped { .. } | Self::CommitBeyondLog { .. } => Level::Error,
            Self::ConfChangeSkipped(_) => Level::Error,
            Self::MembershipUnknown | Self::MembershipDiffers { .. } => Level::Error,
            Self::QuorumLost { .. }
            | Self::StorageHangs { .. }
            | Self::MessageRefused { .. }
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

const MEMBERSHIP_UNKNOWN: &str = "does not know the members and cannot lead, because its log does \
    not name the founders: propose an update of any member (not from Go, and not in encoded form), \
    or restart it with the founders' list in its storage (membership_index 0), or, if it has \
    compacted its log, replace it by a member that starts with that list";

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::BecameFollower { term, leader: Some(leader) } => {
                write!(f, "follows {leader} in term {term}")
            }
            Self::BecameFollower { term, leader: None } => write!(f, "follows in term {term}"),
            Self::BecamePreCandidate { term } => write!(f, "asks for pre-votes in term {term}"),
            Self::BecameCandidate { term } => write!(f, "campaigns in term {term}"),
            Self::BecameLeader { term } => write!(f, "leads in term {term}"),
            Self::Voted { candidate, term, granted, pre_vote } => write!(
                f,
                "{} {candidate} a {} in term {term}",
                if *granted { "gives" } else { "refuses" },
                if *pre_vote { "pre-vote" } else { "vote" },
            ),
            Self::CannotCampaign { why } => write!(f, "cannot campaign: {why}"),
            Self::QuorumLost { term } => {
                write!(f, "heard from no quorum and steps down in term {term}")
            }
            Self::StorageHangs { term } => {
                write!(f, "its storage hangs, so it gives up leadership in term {term}")
            }
            Self::MessageRefused { from, kind, refusal } => {
                write!(f, "refused {} from {from}: {refusal}", kind.wire_name())
            }
            Self::ProposalDropped(reason) => write!(f, "dropped a proposal: {reason}"),
            Self::ConfChangeReplaced(reason) => {
                write!(f, "replaced a membership change: {reason}")
            }
            Self::MembershipChanged { membership } => write!(f, "membership: {membership}"),
            Self::ConfChangeSkipped(error) => {
                write!(f, "skipped a committed membership change: {error}")
            }
            Self::SnapshotRestored(at) => write!(f, "restored the snapshot at {at}"),
            Self::SnapshotWithoutThisNode(at) => {
                write!(f, "ignored the snapshot at {at}: this node is no member in it")
            }
            Self::SnapshotSent { to, at } => write!(f, "sent the snapshot at {at} to {to}"),
            Self::SnapshotMissing { to } => write_snapshot_missing(f, *to),
            Self::SendSkipped { to, error } => write!(f, "skipped a message to {to}: {error}"),
            Self::TransferStarted { to } => write!(f, "hands leadership over to {to}"),
            Self::TransferAborted { to } => write!(f, "gave up handing leadership over to {to}"),
            Self::CommitBeyondLog { commit, last } => write!(
                f,
                "the leader has committed {commit}, but this log ends at {last}: lost its disk?"
            ),
            Self::MembershipFromLog { indexes, membership } => {
                write_from_log(f, indexes, membership)
            }
            Self::SnapshotMembershipFromLog { index, membership } => write!(
                f,
                "the snapshot at index {index} took membership changes from the log and has \
                 {membership}: if the application vetoed one, pass the membership with the snapshot"
            ),
            Self::SnapshotMembershipTooNew { index, change } => write!(
                f,
                "the snapshot at index {index} took the stored membership, which may contain the \
                 later change at index {change}: pass the membership with the snapshot"
            ),
            Self::MembershipAssumed { index } => write!(
                f,
                "takes the stored membership for the one after index {index}: store its index as \
                 membership_index to be sure"
            ),
            Self::LogLacksFounders { to } => write_lacks_founders(f, *to),
            Self::MembershipUnknown => f.write_str(MEMBERSHIP_UNKNOWN),
            Self::MembershipDiffers { index, own, leaders } => {
                write_difference(f, *index, own, leaders)
            }
        }
    }
}

/// Keeps a log free of repeated lines. Public for the bindings, which turn events into lines.
#[doc(hidden)]
#[derive(Default, Debug)]
pub struct RepeatFilter {
    /// The members for which a snapshot was missing since the last event of another kind.
    waiting: Vec<NodeId>,
}

impl RepeatFilter {
    /// Whether the event says nothing new. A leader repeats [`Event::SnapshotMissing`] with each
    /// heartbeat, so that a program can act on any of them.
    pub fn is_repeat(&mut self, event: &Event) -> bool {
        match event {
            Event::SnapshotMissing { to } if self.waiting.contains(to) => return true,
            Event::SnapshotMissing { to } => self.waiting.push(*to),
            _ => self.waiting.clear(),
        }
        false
    }
}

fn write_from_log(f: &mut fmt::Formatter<'_>, indexes: &[Index], membership: &str) -> fmt::Result {
    let indexes: Vec<String> = indexes.iter().map(Index::to_string).collect();
    write!(
        f,
        "took the membership changes at index {} from the log and starts with {membership}: if the \
         application vetoed one, store the membership after the applied entry, and its index as \
         membership_index",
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
        "has {own} after the change at index {index}, but the leader had {leaders}: the group can \
         split. Compare the membership of all members, and replace those that are wrong"
    )
}

fn write_snapshot_missing(f: &mut fmt::Formatter<'_>, to: NodeId) -> fmt::Result {
    write!(f, "{to} needs a snapshot, but the storage has none that it can use: make one")
}

fn write_lacks_founders(f: &mut fmt::Formatter<'_>, to: NodeId) -> fmt::Result {
    write!(
        f,
        "the log for {to} does not name the founders: make sure that this member was started with \
         the founders' list in its storage"
    )
}
