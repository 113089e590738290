//! The roles of a node and the only transitions between them (paper, figure 4).
//!
//! Each role has its own state type. The message handlers are in the topic modules, for example
//! `replication`. Only this module changes the role.

mod candidate;
mod leader;

pub(crate) use candidate::Candidate;
pub(crate) use leader::Leader;

use bytes::Bytes;

use crate::core::Core;
use crate::entry::EntryKind;
use crate::event::Event;
use crate::ids::{NodeId, Term};
use crate::log::Storage;
use crate::pending::Pending;
use crate::state::RoleKind;

/// The node's role, with the state that is specific to it.
#[derive(Debug)]
pub(crate) enum Role {
    Follower,
    /// A pre-candidate has not raised its term: `Core::term` is unchanged.
    PreCandidate(Box<Candidate>),
    Candidate(Box<Candidate>),
    Leader(Box<Leader>),
}

impl Role {
    pub(crate) const fn kind(&self) -> RoleKind {
        match self {
            Self::Follower => RoleKind::Follower,
            Self::PreCandidate(_) => RoleKind::PreCandidate,
            Self::Candidate(_) => RoleKind::Candidate,
            Self::Leader(_) => RoleKind::Leader,
        }
    }

    pub(crate) const fn is_follower(&self) -> bool {
        matches!(self, Self::Follower)
    }

    pub(crate) const fn is_leader(&self) -> bool {
        matches!(self, Self::Leader(_))
    }

    pub(crate) fn as_leader(&self) -> Option<&Leader> {
        match self {
            Self::Leader(leader) => Some(leader),
            _ => None,
        }
    }
}

/// The Raft state machine: the role-independent `Core` plus the current role.
pub(crate) struct Raft<S> {
    pub(crate) core: Core<S>,
    pub(crate) role: Role,
}

impl<S: Storage> Raft<S> {
    fn set_role(&mut self, role: Role) {
        self.role = role;
        self.core.pending.add(Pending::SOFT_STATE);
    }

    /// Becomes a follower in this term. `leader` is `None` if the leader is unknown.
    #[cold]
    pub(crate) fn become_follower(&mut self, term: Term, leader: Option<NodeId>) {
        self.core.reset(term);
        self.core.set_leader(leader);
        self.set_role(Role::Follower);
        self.core.emit(|| Event::BecameFollower { term, leader });
    }

    /// Becomes a pre-candidate. The term, the vote and the election timer are unchanged (thesis,
    /// section 9.6).
    pub(crate) fn become_pre_candidate(&mut self) {
        debug_assert!(!self.role.is_leader(), "a leader must not campaign");
        self.core.set_leader(None);
        self.set_role(Role::PreCandidate(Box::default()));
        let term = self.core.term();
        self.core.emit(|| Event::BecamePreCandidate { term });
    }

    /// Becomes a candidate in the next term and votes for itself (paper, section 5.2).
    pub(crate) fn become_candidate(&mut self) {
        debug_assert!(!self.role.is_leader(), "a leader must not campaign");
        let term = self.core.next_term();
        self.core.reset(term);
        self.core.vote_for(self.core.id());
        self.set_role(Role::Candidate(Box::default()));
        self.core.metrics.campaigns = self.core.metrics.campaigns.saturating_add(1);
        self.core.emit(|| Event::BecameCandidate { term });
    }

    /// Becomes the leader and appends an empty entry. Entries of earlier terms are committed
    /// together with that empty entry, never by counting their replicas (paper, section 5.4.2).
    pub(crate) fn become_leader(&mut self) {
        debug_assert!(
            matches!(self.role, Role::Candidate(_)),
            "only a candidate may become leader"
        );
        let core = &mut self.core;
        let (term, id) = (core.term(), core.id());
        core.reset(term);
        core.set_leader(Some(id));
        core.metrics.leaderships = core.metrics.leaderships.saturating_add(1);
        core.emit(|| Event::BecameLeader { term });
        let mut leader = Leader::new(core);
        leader.count_inherited(core);
        self.set_role(Role::Leader(Box::new(leader)));
        let core = &mut self.core;
        let index = core.log.append_own(term, [(EntryKind::Normal, Bytes::new())]);
        core.acknowledge_own(index);
    }
}
