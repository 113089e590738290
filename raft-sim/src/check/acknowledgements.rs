//! Checks the heartbeat round that confirms a ReadIndex request (Raft thesis, section 6.4, steps 2
//! and 3). A leader may answer a read only after a quorum has acknowledged a heartbeat that it sent
//! in its current term, after the read was requested. In a joint configuration, that takes a
//! majority of both voter sets.
//!
//! The checker treats a heartbeat's context as an opaque token, which the heartbeat responses echo.
//! It maps each token to the time at which the leader first sent it.

use std::collections::BTreeMap;

use raftcore::{Context, Membership, NodeId};

use super::election::has_majorities;
use super::{Verdict, ensure};
use crate::network::SLOTS;

/// A read that was requested from a leader.
#[derive(Clone, Debug)]
struct Asked {
    from: NodeId,
    context: Context,
    at: u64,
    is_confirmed: bool,
}

/// The read state of one node, for the last term in which it was leader.
#[derive(Clone, Debug, Default)]
struct Leadership {
    term: u64,
    /// The pending reads, in request order.
    asked: Vec<Asked>,
    /// For each heartbeat context (token), the time at which the leader first sent it.
    sent: BTreeMap<Context, u64>,
    last_sent: Context,
    /// For each member, the time at which the leader first sent the newest heartbeat context that
    /// this member has acknowledged.
    answered: [Option<u64>; SLOTS],
    /// This node's own reads that are confirmed but have not appeared in a Ready yet. They were
    /// confirmed by another leader, or by this node in an earlier term.
    told: Vec<Context>,
}

/// Tracks each leader's pending reads, and the heartbeat acknowledgements that confirm them.
#[derive(Debug, Default)]
pub(crate) struct Acknowledgements {
    leaderships: [Leadership; SLOTS],
    /// The number of reads that a heartbeat round has confirmed.
    pub(crate) confirmed: u64,
}

impl Acknowledgements {
    pub(crate) fn on_restart(&mut self, slot: usize) {
        self.leaderships[slot] = Leadership::default();
    }

    /// Returns the node's read state for this term, and drops the state of an earlier term.
    fn of(&mut self, slot: usize, term: u64) -> &mut Leadership {
        let leadership = &mut self.leaderships[slot];
        if leadership.term != term {
            let own = slot as u64 + 1;
            let mut told = std::mem::take(&mut leadership.told);
            // The term has changed, so forget this leader's pending reads. Keep only the confirmed
            // reads that were requested on this node rather than on a follower. Move those to
            // `told`, because the node may still return them in a later Ready.
            let released = leadership.asked.drain(..);
            let released = released.filter(|read| read.is_confirmed && read.from.get() == own);
            told.extend(released.map(|read| read.context));
            *leadership = Leadership { term, told, ..Leadership::default() };
        }
        leadership
    }

    /// Whether this node has reads to confirm.
    pub(crate) fn is_waiting(&self, slot: usize) -> bool {
        !self.leaderships[slot].asked.is_empty()
    }

    /// Records that a leader received a read request.
    pub(crate) fn on_asked(
        &mut self,
        slot: usize,
        term: u64,
        (from, context): (NodeId, Context),
        now: u64,
    ) {
        let asked = Asked { from, context, at: now, is_confirmed: false };
        self.of(slot, term).asked.push(asked);
    }

    /// Records that this node received a read index response: another node, as leader, has
    /// confirmed the read with this `context`.
    pub(crate) fn on_told(&mut self, slot: usize, context: Context) {
        self.leaderships[slot].told.push(context);
    }

    /// Records that a leader sent a heartbeat whose context is `token`.
    pub(crate) fn on_sent(&mut self, slot: usize, term: u64, token: &[u8], now: u64) {
        let leadership = self.of(slot, term);
        if *leadership.last_sent != *token {
            leadership.last_sent = token.into();
            leadership.sent.entry(token.into()).or_insert(now);
        }
    }

    /// Records a heartbeat response in `term`. Ignores the response if its context `token` is one
    /// that this leader never sent.
    pub(crate) fn on_answered(&mut self, slot: usize, term: u64, from: NodeId, token: &[u8]) {
        let leadership = self.of(slot, term);
        let sent = leadership.sent.get(token).copied();
        if let Some(place) = leadership.answered.get_mut(from.get() as usize - 1) {
            *place = sent.max(*place);
        }
    }

    /// Marks a read as confirmed once a quorum has acknowledged a heartbeat sent at or after the
    /// time of the read. Called after a heartbeat response or a membership change.
    pub(crate) fn look(&mut self, slot: usize, membership: &Membership) {
        let Leadership { asked, answered, .. } = &mut self.leaderships[slot];
        for read in asked.iter_mut().filter(|read| !read.is_confirmed) {
            let has_answered = |id: &NodeId| {
                id.get() == slot as u64 + 1
                    || answered[id.get() as usize - 1].is_some_and(|sent| sent >= read.at)
            };
            read.is_confirmed = has_majorities(membership, has_answered);
            self.confirmed += u64::from(read.is_confirmed);
        }
    }

    /// The last term in which this node was leader.
    pub(crate) const fn term(&self, slot: usize) -> u64 {
        self.leaderships[slot].term
    }

    /// Checks that the leader had confirmed a read before it answered node `from`, which requested
    /// the read.
    pub(crate) fn on_released(&mut self, slot: usize, from: NodeId, context: &[u8]) -> Verdict {
        let Leadership { asked, told, term, answered, .. } = &mut self.leaderships[slot];
        if from.get() == slot as u64 + 1
            && let Some(at) = told.iter().position(|other| **other == *context)
        {
            told.remove(at);
            return Ok(());
        }
        // A read that was requested twice appears twice in `asked`. The leader answers the earlier
        // request first, so take the first match.
        let at = asked.iter().position(|read| read.from == from && *read.context == *context);
        let read = at.map(|at| asked.remove(at));
        let is_confirmed = read.as_ref().is_some_and(|read| read.is_confirmed);
        ensure(is_confirmed, "read_confirmed_by_a_round_that_began_after_it", || {
            format!(
                "leader {} (term {term}) answered unconfirmed {read:?} of node {from}; acks: \
                 {answered:?}",
                slot + 1
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::assert_objects;
    use super::*;
    use raftcore::ConfState;

    const RULE: &str = "read_confirmed_by_a_round_that_began_after_it";
    const TERM: u64 = 4;
    const TOKEN: &[u8] = b"token";
    const CONTEXT: &[u8] = b"read";

    fn id(n: u64) -> NodeId {
        NodeId::new(n).unwrap()
    }

    fn members(voters: &[u64], outgoing: &[u64]) -> Membership {
        let (voters, voters_outgoing) = (voters.to_vec(), outgoing.to_vec());
        let state = ConfState { voters, voters_outgoing, learners: vec![7], ..Default::default() };
        Membership::from_conf_state(&state).unwrap()
    }

    /// A fixture: node 1 is leader, and a read is requested at time 10.
    fn asked() -> Acknowledgements {
        let mut acknowledgements = Acknowledgements::default();
        acknowledgements.on_asked(0, TERM, (id(1), CONTEXT.into()), 10);
        acknowledgements
    }

    fn release(acknowledgements: &mut Acknowledgements, members: &Membership) -> Verdict {
        acknowledgements.look(0, members);
        acknowledgements.on_released(0, id(1), CONTEXT)
    }

    #[test]
    fn response_to_a_later_heartbeat_confirms_the_read() {
        let three = members(&[1, 2, 3], &[]);
        let mut acknowledgements = asked();
        acknowledgements.on_sent(0, TERM, TOKEN, 11);
        acknowledgements.on_answered(0, TERM, id(2), TOKEN);
        release(&mut acknowledgements, &three).unwrap();
        assert_objects(acknowledgements.on_released(0, id(1), CONTEXT), RULE);
        release(&mut asked(), &members(&[1], &[])).unwrap();
    }

    #[test]
    fn heartbeat_sent_before_the_request_does_not_confirm_the_read() {
        let mut acknowledgements = Acknowledgements::default();
        acknowledgements.on_sent(0, TERM, TOKEN, 9);
        acknowledgements.on_asked(0, TERM, (id(1), CONTEXT.into()), 10);
        acknowledgements.on_sent(0, TERM, TOKEN, 11);
        acknowledgements.on_answered(0, TERM, id(2), TOKEN);
        assert_objects(release(&mut acknowledgements, &members(&[1, 2, 3], &[])), RULE);
    }

    #[test]
    fn heartbeat_context_of_another_term_or_leader_does_not_confirm_the_read() {
        let three = members(&[1, 2, 3], &[]);
        let mut acknowledgements = Acknowledgements::default();
        acknowledgements.on_sent(0, TERM - 1, TOKEN, 9);
        acknowledgements.on_asked(0, TERM, (id(1), CONTEXT.into()), 10);
        acknowledgements.on_answered(0, TERM, id(2), TOKEN);
        assert_objects(release(&mut acknowledgements, &three), RULE);
        let mut acknowledgements = asked();
        acknowledgements.on_sent(0, TERM, TOKEN, 11);
        acknowledgements.on_answered(0, TERM, id(2), b"other");
        assert_objects(release(&mut acknowledgements, &three), RULE);
    }

    #[test]
    fn read_confirmation_ignores_non_voters_and_needs_both_joint_majorities() {
        let check = |voters: &[u64], outgoing: &[u64]| {
            let mut acknowledgements = asked();
            acknowledgements.on_sent(0, TERM, TOKEN, 11);
            acknowledgements.on_answered(0, TERM, id(2), TOKEN);
            acknowledgements.on_answered(0, TERM, id(7), TOKEN);
            release(&mut acknowledgements, &members(voters, outgoing))
        };
        check(&[1, 2, 3], &[]).unwrap();
        assert_objects(check(&[1, 3, 4], &[]), RULE);
        assert_objects(check(&[1, 2, 3], &[3, 4, 5]), RULE);
    }

    #[test]
    fn a_follower_may_return_a_confirmed_read_only_once() {
        let mut acknowledgements = Acknowledgements::default();
        acknowledgements.on_told(0, CONTEXT.into());
        acknowledgements.on_released(0, id(1), CONTEXT).unwrap();
        assert_objects(acknowledgements.on_released(0, id(1), CONTEXT), RULE);
    }
}
