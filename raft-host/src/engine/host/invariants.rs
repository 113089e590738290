//! The invariants of a whole engine. Debug builds check them at the end of every turn, so that a
//! test stops at the turn that violates one. The simulators also check them in release builds.
//!
//! Files of this name have the checks of the parts: in `host/groups`, the schedule; in `group`, the
//! permits; in `group/running`, the indexes, the state machine and rest; and in `commands`, the
//! counters of pending calls. No check depends on what a peer sends.

use super::Engine;
use crate::engine::group::{Group, Running};
use crate::engine::ids::{CallId, mix};

/// A check visits every group and pending call. A host with N times this many is checked in one of
/// N + 1 turns, so that a test of a large host does not take quadratic time.
const VISITS_PER_TURN: u64 = 256;

impl Engine {
    /// For tests: how many groups get ticks.
    #[doc(hidden)]
    #[must_use]
    pub fn ticked_groups(&self) -> usize {
        self.groups.ticked_ids().len()
    }

    /// For tests: checks the engine's state between two turns.
    ///
    /// # Panics
    /// If an invariant is violated, which is a bug in this crate.
    #[doc(hidden)]
    pub fn check_invariants(&self) {
        let visits = self.groups.len() as u64 + self.pending_calls();
        let draw = mix(self.context.now().as_nanos() as u64);
        if !draw.is_multiple_of(visits / VISITS_PER_TURN + 1) {
            return;
        }
        let groups = self.groups.ids().into_iter().filter_map(|id| self.groups.get(id));
        let groups: Vec<&Group> = groups.collect();
        groups.iter().for_each(|group| group.check(&self.context));
        self.groups.check(&self.context);
        self.check_calls(&groups);
        self.check_bytes(&groups);
    }

    /// How many calls the engine has taken, and not yet passed a result to its environment for.
    fn pending_calls(&self) -> u64 {
        let metrics = &self.context.out.metrics;
        let ended = metrics.answered + metrics.unknown + metrics.rejected + metrics.not_accepted;
        self.inputs.calls.checked_sub(ended).expect("a call should get only one result")
    }

    /// Every pending call waits in exactly one place.
    fn check_calls(&self, groups: &[&Group]) {
        let waiting = groups.iter().flat_map(|group| group.callers());
        let closers = self.closing.iter().flat_map(|closing| closing.callers.iter().copied());
        let answered = self.context.out.answers().iter().map(|(call, _)| CallId(*call));
        let waiting = waiting.chain(self.context.orders.callers());
        let mut calls: Vec<CallId> = waiting.chain(closers).flatten().chain(answered).collect();
        calls.sort_unstable();
        let twice = calls.windows(2).find(|pair| pair[0] == pair[1]);
        assert_eq!(twice, None, "a call waits in two places");
        assert_eq!(calls.len() as u64, self.pending_calls(), "the number of pending calls");
    }

    /// The host's counters of bytes are the sums of the groups' counters.
    fn check_bytes(&self, groups: &[&Group]) {
        let running = groups.iter().filter_map(|group| group.running());
        let backlog: u64 = running.clone().map(Running::backlog_bytes).sum();
        let pages: u64 = running.map(Running::page_bytes).sum();
        assert_eq!(self.context.backlog_bytes, backlog, "the bytes that are stored, not applied");
        assert_eq!(self.context.pages.bytes(), pages, "the bytes that are loaded to be applied");
    }
}
