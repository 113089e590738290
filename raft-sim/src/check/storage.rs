//! Checks that a leader steps down if its append thread makes no progress, because it can then
//! neither apply entries nor answer clients.

use raftcore::{NodeId, Term};

use super::{Verdict, ensure};
use crate::network::SLOTS;

/// How long a leader with stalled storage may stay leader, in election timeouts. The leader needs
/// two timeouts to notice the stall, and one for a leadership transfer that fails. The other three
/// allow for transfer requests that the operator sent before the stall and that are still in
/// flight.
const PATIENCE: u64 = 6;

/// Tracks the leaders whose storage has pending work but makes no progress.
#[derive(Debug, Default)]
pub(crate) struct HungStorage {
    /// For each leader, its term and the tick at which its storage last made progress.
    since: [Option<(Term, u64)>; SLOTS],
    /// For each leader, the number of leadership transfers requested while its disk writes have
    /// been stuck. Each request gives the leader one more election timeout before it must step
    /// down.
    transfers: [u64; SLOTS],
}

impl HungStorage {
    /// Resets the timer that measures how long a leader has waited for its disk. Called when the
    /// append thread makes progress or has nothing to write. Also called for a node that need not
    /// step down: a non-leader or the only voter.
    pub(crate) fn on_progress(&mut self, slot: usize) {
        self.since[slot] = None;
    }

    /// Records that the operator requested a leadership transfer. A leader restarts its election
    /// timer on such a request, as in etcd's raft. So each request gives a leader with a hung disk
    /// one more election timeout before it must step down.
    pub(crate) fn on_transfer(&mut self) {
        self.transfers.iter_mut().for_each(|count| *count += 1);
    }

    /// Checks that a leader has not waited too long for its append thread. Called on each tick
    /// while the leader waits.
    pub(crate) fn on_waiting(
        &mut self,
        slot: usize,
        (id, term): (NodeId, Term),
        ticks: u64,
        election: u64,
    ) -> Verdict {
        let known = self.since[slot].filter(|(led, _)| *led == term);
        if known.is_none() {
            self.transfers[slot] = 0;
        }
        let (_, since) = *self.since[slot].insert(known.unwrap_or((term, ticks)));
        let limit = (PATIENCE + self.transfers[slot]) * election;
        ensure(ticks - since <= limit, "leader_with_a_hung_disk_gives_up", || {
            format!(
                "node {id} leads term {term} and has written nothing for {} ticks",
                ticks - since
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::assert_objects;
    use super::*;

    #[test]
    fn a_leader_that_waits_too_long_for_its_disk_is_detected() {
        let mut hung = HungStorage::default();
        let leader = |term| (NodeId::new(1).unwrap(), Term(term));
        hung.on_waiting(0, leader(1), 5, 10).unwrap();
        hung.on_waiting(0, leader(1), 65, 10).unwrap();
        assert_objects(hung.on_waiting(0, leader(1), 66, 10), "leader_with_a_hung_disk_gives_up");
        hung.on_waiting(0, leader(2), 66, 10).unwrap();
        hung.on_progress(0);
        hung.on_transfer();
        hung.on_waiting(0, leader(2), 200, 10).unwrap();
        hung.on_transfer();
        hung.on_waiting(0, leader(2), 270, 10).unwrap();
        assert_objects(hung.on_waiting(0, leader(2), 271, 10), "leader_with_a_hung_disk_gives_up");
    }
}
