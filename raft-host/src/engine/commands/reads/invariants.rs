//! The invariants of a group's pending reads.

use super::{Query, ReadBatch, Reader, Reads, bytes_of};
use crate::engine::ids::Caller;

impl Reads {
    /// The reads that are linearizable or due, and are not being executed.
    fn queued(&self) -> impl Iterator<Item = &Query> {
        let rounds = self.rounds.iter().flat_map(|round| &round.queries);
        self.queue.iter().chain(rounds).chain(&self.due)
    }

    pub(crate) fn callers(&self) -> impl Iterator<Item = Caller> {
        let waiting = self.queued().chain(self.local.values()).map(|query| query.caller);
        waiting.chain(self.batch.iter().flat_map(ReadBatch::callers))
    }

    pub(crate) fn check(&self) {
        let is_watch = |query: &&Query| matches!(query.reader, Reader::Index);
        let watches = self.local.values().filter(is_watch).count();
        assert_eq!(self.watches, watches, "the number of watches");
        let local = self.local.values().filter(|query| !is_watch(query));
        let bytes: usize = self.queued().chain(local).map(bytes_of).sum();
        assert_eq!(self.bytes, bytes, "the bytes of the pending reads");
        let requests = self.rounds.iter().map(|round| round.request).chain([self.next_request]);
        assert!(requests.is_sorted_by(|a, b| a < b), "two read index requests are out of order");
    }
}
