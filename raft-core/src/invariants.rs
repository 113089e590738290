//! The invariants of a whole node. Debug builds check them at the end of every public call, so that
//! the simulator and the tests stop at the call that violates an invariant.

use crate::ids::NodeId;
use crate::log::Storage;
use crate::role::{Raft, Role};

impl<S: Storage> Raft<S> {
    /// Returns an error that describes the first violated invariant.
    pub(crate) fn check(&self) -> Result<(), &'static str> {
        let core = &self.core;
        core.log.check()?;
        if core.log.last().term > core.term() && core.log.has_unstable() {
            return Err("an entry's term is above the node's term");
        }
        match &self.role {
            Role::Follower if core.leader() == Some(core.id()) => {
                return Err("a follower has itself as its leader");
            }
            Role::PreCandidate(_) | Role::Candidate(_) if core.leader().is_some() => {
                return Err("a candidate has a known leader");
            }
            Role::Candidate(_) if core.vote() != Some(core.id()) => {
                return Err("a candidate has not voted for itself");
            }
            Role::Leader(_) if core.leader() != Some(core.id()) => {
                return Err("a leader does not have itself as its known leader");
            }
            _ => {}
        }
        self.check_progress()
    }

    fn check_progress(&self) -> Result<(), &'static str> {
        let Some(leader) = self.role.as_leader() else { return Ok(()) };
        let last = self.core.log.last_index();
        for (_, progress) in &leader.members {
            if progress.match_index() >= progress.next_index() {
                return Err("a member's match index is not below its next index");
            }
            if progress.match_index() > last {
                return Err("a member's match index is beyond the leader's log");
            }
        }
        let tracked = leader.members.iter().map(|(id, _)| *id);
        if !tracked.eq(self.core.membership.members()) {
            return Err("the leader's progress list differs from the membership");
        }
        let is_not_voter = |id: &NodeId| !self.core.membership.is_voter(*id);
        if leader.transferee.as_ref().is_some_and(is_not_voter) {
            return Err("the target of the leadership transfer is not a voter");
        }
        Ok(())
    }
}
