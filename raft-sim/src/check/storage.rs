//! A leader whose append thread makes no progress gives up its leadership: it can neither apply nor
//! answer anything.

use raftcore::{NodeId, Term};

use super::{Verdict, ensure};
use crate::network::SLOTS;

/// After so many election timeouts: two to notice, one for a transfer that fails, and as many again
/// for transfers that the operator has asked for earlier, and that are still on their way.
const PATIENCE: u64 = 6;

/// The leaders whose storage has work and does nothing.
#[derive(Debug, Default)]
pub(crate) struct HungStorage {
    /// The term that each node leads, and its ticks when its storage last made progress.
    since: [Option<(Term, u64)>; SLOTS],
    /// How many transfers the operator has asked for since then.
    transfers: [u64; SLOTS],
}

impl HungStorage {
    /// The append thread finished something, or has no entries to write, or nobody else could lead.
    pub(crate) fn on_progress(&mut self, slot: usize) {
        self.since[slot] = None;
    }

    /// The operator asks a node for a transfer. As upstream, a leader then restarts its timer, so
    /// each request can cost an election timeout.
    pub(crate) fn on_transfer(&mut self) {
        self.transfers.iter_mut().for_each(|count| *count += 1);
    }

    /// A tick of a leader that waits for its append thread.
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
    fn a_leader_that_waits_too_long_for_its_disk_is_seen() {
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
