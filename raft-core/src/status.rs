//! Read-only views of a node's state, for monitoring.

use crate::ids::{Index, NodeId};
use crate::log::Storage;
use crate::membership::Membership;
use crate::progress::{Limits, Progress};
use crate::role::Raft;
use crate::state::{HardState, SoftState};

/// The state of a node at one moment.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Status {
    /// The node's id.
    pub id: NodeId,
    /// The node's term, vote and commit index, which may not be persisted yet.
    pub hard_state: HardState,
    /// The node's role and its known leader.
    pub soft_state: SoftState,
    /// The highest index that the application has acknowledged as applied.
    pub applied: Index,
    /// The first index of the log; zero if the storage cannot be read.
    pub first_index: Index,
    /// The last index of the log.
    pub last_index: Index,
    /// The members of the group, as of the last membership change that this node applied.
    pub membership: Membership,
    /// On a leader: the target of the leadership transfer in progress, if any.
    pub transferring_to: Option<NodeId>,
    /// On a leader: the progress of each member, including itself, sorted by id.
    pub progress: Vec<PeerStatus>,
    /// On a leader: the number of reads that wait for confirmation by a quorum.
    pub pending_reads: usize,
    /// On a leader: the total payload size of the entries that are proposed but not yet applied, in
    /// bytes.
    pub uncommitted_bytes: u64,
}

/// [`Status`] without the members, so that it needs no allocation.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct BasicStatus {
    /// The node's id.
    pub id: NodeId,
    /// The node's term, vote and commit index, which may not be persisted yet.
    pub hard_state: HardState,
    /// The node's role and its known leader.
    pub soft_state: SoftState,
    /// The highest index that the application has acknowledged as applied.
    pub applied: Index,
    /// The first index of the log; zero if the storage cannot be read.
    pub first_index: Index,
    /// The last index of the log.
    pub last_index: Index,
    /// On a leader: the target of the leadership transfer in progress, if any.
    pub transferring_to: Option<NodeId>,
    /// On a leader: the number of reads that wait for confirmation by a quorum.
    pub pending_reads: usize,
    /// On a leader: the total payload size of the entries that are proposed but not yet applied, in
    /// bytes.
    pub uncommitted_bytes: u64,
}

/// A leader's view of one member.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct PeerStatus {
    /// The member's id.
    pub id: NodeId,
    /// Whether the member is a learner.
    pub is_learner: bool,
    /// The member's match index and replication state.
    pub progress: Progress,
    limits: Limits,
}

impl PeerStatus {
    /// Formats the member's progress as text for scenario tests.
    #[must_use]
    pub fn describe(&self) -> String {
        self.progress.describe(self.is_learner, &self.limits).to_string()
    }

    /// Whether the member's in-flight window is full, so that no more entries are sent until it
    /// responds.
    #[must_use]
    pub fn is_window_full(&self) -> bool {
        self.progress.is_window_full(&self.limits)
    }
}

impl<S: Storage> Raft<S> {
    pub(crate) const fn soft_state(&self) -> SoftState {
        SoftState { leader: self.core.leader(), role: self.role.kind() }
    }

    pub(crate) fn basic_status(&self) -> BasicStatus {
        let core = &self.core;
        let leader = self.role.as_leader();
        BasicStatus {
            id: core.id(),
            hard_state: core.hard_state(),
            soft_state: self.soft_state(),
            applied: core.log.applied(),
            first_index: core.log.first_index().unwrap_or_default(),
            last_index: core.log.last_index(),
            transferring_to: leader.and_then(|leader| leader.transferee),
            pending_reads: leader.map_or(0, |leader| leader.reads.len()),
            uncommitted_bytes: leader.map_or(0, |leader| leader.uncommitted_bytes),
        }
    }

    pub(crate) fn status(&self) -> Status {
        let core = &self.core;
        let basic = self.basic_status();
        let limits = core.settings.inflight;
        let leader = self.role.as_leader();
        let peer = |(id, progress): &(NodeId, Progress)| PeerStatus {
            id: *id,
            is_learner: core.membership.is_learner(*id),
            progress: progress.clone(),
            limits,
        };
        Status {
            id: basic.id,
            hard_state: basic.hard_state,
            soft_state: basic.soft_state,
            applied: basic.applied,
            first_index: basic.first_index,
            last_index: basic.last_index,
            membership: core.membership.clone(),
            transferring_to: basic.transferring_to,
            progress: leader.map_or_else(Vec::new, |l| l.members.iter().map(peer).collect()),
            pending_reads: basic.pending_reads,
            uncommitted_bytes: basic.uncommitted_bytes,
        }
    }
}
