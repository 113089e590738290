//! The invariants of a group's pending commands.

use super::{Proposal, Proposals};
use crate::engine::ids::Caller;

impl Proposals {
    fn commands_in_flight(&self) -> impl Iterator<Item = &Proposal> {
        self.in_flight.iter().flat_map(|flight| &flight.calls)
    }

    pub(crate) fn callers(&self) -> impl Iterator<Item = Caller> {
        self.queue.iter().chain(self.commands_in_flight()).map(|proposal| proposal.caller)
    }

    pub(crate) fn check(&self) {
        let queued: usize = self.queue.iter().map(Proposal::bytes).sum();
        assert_eq!(self.queued_bytes, queued, "the bytes of the queued commands");
        let in_flight: usize = self.commands_in_flight().map(Proposal::bytes).sum();
        assert_eq!(self.in_flight_bytes, in_flight, "the bytes of the commands in flight");
        self.window.check(self.commands_in_flight().count());
        let mut next = 1;
        for flight in &self.in_flight {
            assert!(flight.first >= next, "two commands in flight are out of order");
            next = flight.first + flight.calls.len() as u64;
        }
        assert!(next <= self.next, "the next command would get the number of one in flight");
    }
}
