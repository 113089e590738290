//! Detects a stalled engine. A stalled engine cannot report its own stall, so the watchdog thread
//! does. It updates the group statuses, issues a warning, and completes pending `watch_leadership`
//! calls. That stops the application's leader-only tasks.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::Link;
use super::task::Task;
use super::workers::WATCH_INTERVAL;
use crate::types::event::Event;

/// The engine counts as stalled after this many election timeouts without an iteration of its event
/// loop. By then the other members consider this host dead.
const STALL_ELECTION_TIMEOUTS: u32 = 2;
/// The minimum time without progress that counts as a stall. A shorter pause is normal on a busy
/// machine.
const MIN_STALL: Duration = Duration::from_secs(2);

/// The watchdog thread's view of the engine's progress.
pub(super) struct Stall {
    limit: Duration,
    turns: u64,
    /// How long the engine's event loop counter has been unchanged. The time is measured by
    /// counting watchdog checks, not by the clock, so that a pause of the whole process is not
    /// blamed on the disk.
    quiet: Duration,
    is_stalled: bool,
}

impl Stall {
    pub(super) fn new(election_timeout: Duration) -> Self {
        let limit = election_timeout.saturating_mul(STALL_ELECTION_TIMEOUTS).max(MIN_STALL);
        Self { limit, turns: 0, quiet: Duration::ZERO, is_stalled: false }
    }

    /// Checks for a stall. The watchdog thread calls this once per [`WATCH_INTERVAL`].
    pub(super) fn check(&mut self, link: &Arc<Link>) {
        let was_stalled = self.is_stalled;
        self.observe(link.turns.load(Ordering::Relaxed));
        if self.is_stalled != was_stalled {
            link.shared_status.set_stalled(self.is_stalled);
            // Do not warn while the host is closing. The engine is expected to stop then, and
            // `close` itself reports a hang.
            if !link.is_closing() {
                link.report(Event::Warning { group: 0, reason: self.news(link) });
            }
        }
        if self.quiet >= self.limit {
            link.pool.run_aside(link.calls.end_terms().into_iter().map(Task::from), link);
            link.wake();
        }
    }

    /// Updates the stall state from `turns`, the iteration count of the engine's event loop. The
    /// watchdog calls this at regular intervals. One advance of the count does not end a stall. The
    /// group statuses are still stale then, and the next disk sync may hang again. The stall ends
    /// when a later call sees another advance, before the count has stood still for `limit`.
    fn observe(&mut self, turns: u64) {
        if std::mem::replace(&mut self.turns, turns) == turns {
            self.quiet = self.quiet.saturating_add(WATCH_INTERVAL);
            self.is_stalled |= self.quiet >= self.limit;
        } else {
            self.is_stalled = std::mem::take(&mut self.quiet) >= self.limit;
        }
    }

    fn news(&self, link: &Link) -> String {
        if !self.is_stalled {
            return "this host works again".to_owned();
        }
        let cause = if link.pool.is_engine_parked() {
            "no thread is free to run its event loop, or none can be started"
        } else {
            "its disk hangs, or the machine is overloaded"
        };
        let seconds = self.quiet.as_secs_f64();
        format!(
            "this host has stalled for {seconds:.1} s, so it is not ready and does not lead: \
             {cause}"
        )
    }
}

#[cfg(test)]
mod tests;
