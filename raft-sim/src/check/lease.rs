//! Checks the rules that depend on clocks: a leader without a quorum steps down, a member in
//! contact with its leader votes for no other candidate, and a transfer that takes too long is
//! aborted.

use raftcore::{HardState, Membership, NodeId};

use super::election::has_majorities;
use super::{Verdict, ensure};
use crate::network::SLOTS;

/// When one node last heard from its leader or its followers, measured in that node's own ticks.
#[derive(Clone, Copy, Debug, Default)]
struct Clock {
    /// When the node last received a message from its leader.
    leader_heard: Option<u64>,
    /// The term in which the node is leader.
    term: u64,
    /// When this node, as leader of `term`, last received a message from each member.
    heard: [u64; SLOTS],
    /// The start of a grace period of two election timeouts, in which this leader need not hear
    /// from a quorum. An election, a membership change or a leadership transfer restarts it.
    respite: u64,
    transfer_began: Option<u64>,
}

/// The state of the lease checker: the last contact times of every node.
#[derive(Debug, Default)]
pub(crate) struct Lease {
    clocks: [Clock; SLOTS],
}

impl Lease {
    pub(crate) fn on_restart(&mut self, slot: usize) {
        self.clocks[slot] = Clock::default();
    }

    /// Sets the tick at which a follower last accepted a message from its leader. Pass `None` to
    /// clear that tick when the follower has no leader.
    pub(crate) const fn on_leader_heard(&mut self, slot: usize, at: Option<u64>) {
        self.clocks[slot].leader_heard = at;
    }

    /// Whether this node must not vote, because it heard from its leader less than an election
    /// timeout ago.
    pub(crate) fn is_bound(&self, slot: usize, now: u64, election: u64) -> bool {
        self.clocks[slot].leader_heard.is_some_and(|heard| now - heard < election)
    }

    /// Checks that a node that has heard from its leader within an election timeout ignores a vote
    /// request. Vote requests caused by a leadership transfer are exempt.
    pub(crate) fn on_request_while_bound(
        &self,
        id: NodeId,
        before: &HardState,
        after: &HardState,
    ) -> Verdict {
        let kept = (before.term, before.vote) == (after.term, after.vote);
        ensure(kept, "no_vote_within_the_lease", || {
            format!("node {id} went from {before:?} to {after:?} during its leader's lease")
        })
    }

    /// Records that a leader received a message of its own term from a member.
    pub(crate) fn on_member_heard(&mut self, slot: usize, from: NodeId, now: u64) {
        if let Some(heard) = self.clocks[slot].heard.get_mut(from.get() as usize - 1) {
            *heard = now;
        }
    }

    /// Records a membership change. New members count as recently active.
    pub(crate) const fn on_members_changed(&mut self, slot: usize, now: u64) {
        self.clocks[slot].respite = now;
    }

    /// Checks a leader after a simulation step. `now` is the leader's own tick count.
    pub(crate) fn on_leading(
        &mut self,
        slot: usize,
        look: LeaderLook<'_>,
        now: u64,
        election: u64,
    ) -> Verdict {
        let clock = &mut self.clocks[slot];
        if clock.term != look.term {
            *clock = Clock { term: look.term, respite: now, ..Clock::default() };
        }
        match (look.transferring, clock.transfer_began) {
            // A leadership transfer has begun. The leader restarts its election timer then, which
            // also postpones its next quorum check. So restart `respite`, the grace period in which
            // it need not hear from a quorum.
            (true, None) => (clock.transfer_began, clock.respite) = (Some(now), now),
            (false, _) => clock.transfer_began = None,
            _ => {}
        }
        if look.transfer_asked && look.transferring {
            (clock.transfer_began, clock.respite) = (Some(now), now);
        }
        let waited = clock.transfer_began.map_or(0, |began| now - began);
        ensure(waited <= election, "transfer_is_given_up", || {
            format!("node {} has not aborted its leader transfer after {waited} ticks", slot + 1)
        })?;
        // A leader checks its quorum once per election timeout. A message that arrives just after
        // one check satisfies the next check, so only the check after that fails. A leader without
        // a quorum may therefore stay in office for two election timeouts.
        let since = now.saturating_sub(2 * election);
        if !look.checks_quorum || clock.respite >= since {
            return Ok(());
        }
        let own = slot as u64 + 1;
        let is_heard = |id: &NodeId| id.get() == own || clock.heard[id.get() as usize - 1] >= since;
        ensure(has_majorities(look.membership, is_heard), "leader_without_a_quorum_stops", || {
            let heard = clock.heard;
            format!(
                "node {own} leads term {} at tick {now} without a quorum; last heard {heard:?}",
                look.term
            )
        })
    }
}

/// The part of a leader's state that is checked.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LeaderLook<'a> {
    pub(crate) term: u64,
    pub(crate) membership: &'a Membership,
    pub(crate) checks_quorum: bool,
    pub(crate) transferring: bool,
    /// Whether the latest call on the node may have started a leadership transfer.
    pub(crate) transfer_asked: bool,
}

#[cfg(test)]
mod tests {
    use super::super::assert_objects;
    use super::*;
    use raftcore::{ConfState, Term};

    fn three() -> Membership {
        Membership::from_conf_state(&ConfState::with_voters([1, 2, 3])).unwrap()
    }

    fn look(membership: &Membership, transferring: bool) -> LeaderLook<'_> {
        LeaderLook { term: 4, membership, checks_quorum: true, transferring, transfer_asked: false }
    }

    #[test]
    fn leader_that_does_not_step_down_without_a_quorum_is_detected() {
        let (mut lease, members) = (Lease::default(), three());
        lease.on_leading(0, look(&members, false), 100, 10).unwrap();
        lease.on_member_heard(0, NodeId::new(3).unwrap(), 115);
        lease.on_leading(0, look(&members, false), 135, 10).unwrap();
        let alone = lease.on_leading(0, look(&members, false), 136, 10);
        assert_objects(alone, "leader_without_a_quorum_stops");
    }

    #[test]
    fn transfer_that_is_never_aborted_is_detected() {
        let (mut lease, members) = (Lease::default(), three());
        lease.on_leading(0, look(&members, true), 100, 10).unwrap();
        lease.on_leading(0, look(&members, true), 110, 10).unwrap();
        assert_objects(lease.on_leading(0, look(&members, true), 111, 10), "transfer_is_given_up");
    }

    #[test]
    fn vote_granted_during_the_leaders_lease_is_detected() {
        let mut lease = Lease::default();
        lease.on_leader_heard(1, Some(50));
        assert!(lease.is_bound(1, 59, 10) && !lease.is_bound(1, 60, 10));
        let before = HardState { term: Term(1), ..HardState::default() };
        let after = HardState { term: Term(2), ..HardState::default() };
        let id = NodeId::new(2).unwrap();
        let verdict = lease.on_request_while_bound(id, &before, &after);
        assert_objects(verdict, "no_vote_within_the_lease");
    }
}
