//! Detects a stalled engine. The engine cannot report that itself, so the watchdog thread does: in
//! the statuses, in a warning, and to the leadership watches, which stops the leader tasks.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::Link;
use super::task::Task;
use super::workers::WATCH_INTERVAL;
use crate::event::Event;

/// An engine counts as stalled after this many election timeouts without a turn. By then the other
/// members consider it dead.
const STALL_ELECTION_TIMEOUTS: u32 = 2;
/// The minimum time without progress that counts as a stall. A shorter pause is normal on a busy
/// machine.
const MIN_STALL: Duration = Duration::from_secs(2);

/// The watchdog thread's view of the engine's progress.
pub(super) struct Stall {
    limit: Duration,
    turns: u64,
    /// For how long the engine's turn counter has not changed. It is counted in watchdog checks and
    /// not by the clock, so that a pause of the whole process is not blamed on the disk.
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
            // The engine of a closing host no longer runs, and `close` reports a hang itself.
            if !link.is_closing() {
                link.report(Event::Warning { group: 0, reason: self.news(link) });
            }
        }
        if self.quiet >= self.limit {
            link.pool.run_aside(link.calls.end_terms().into_iter().map(Task::from), link);
            link.wake();
        }
    }

    /// A stall ends only when the engine is seen to make progress a second time. After the first
    /// time, the statuses are still stale, and the next sync may hang again.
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
            "no thread is free for it, or none can be started"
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
