//! Flow control: limits how many of this host's commands may be in the log but not applied.
//!
//! A command in the log cannot be withdrawn: it delays all later calls, even after its caller has
//! timed out. So commands beyond a limit, called the window, wait in a queue, where they can still
//! be refused. One measurement steers the window: how long committed entries wait to be applied,
//! here or on a majority of the voters, whichever is longer. As in TCP, the window grows while that
//! wait is short, and shrinks while it is long.

use std::time::Duration;

use crate::engine::context::Context;

/// The size of the window at the start, in commands. An unused window does not stay larger.
const FIRST_SIZE: usize = 64;
/// The window grows by at most this factor at a time, and to at most this multiple of its use.
const GROWTH: usize = 4;

#[derive(Debug, Default)]
pub(crate) struct Window {
    size: usize,
    /// The most commands in flight since the last tick.
    peak: usize,
    /// The size up to which the wait stays far below the target. Beyond it, the window grows more
    /// slowly: other hosts and groups may be filling theirs too, and reports take time to arrive.
    safe_size: usize,
    pub(crate) is_applying: bool,
    /// Whether the state machine has run dry during a round trip. The next window is then
    /// replicated while it applies one.
    pub(crate) overlaps: bool,
    /// This host's commands that were applied since the last measurement.
    applied: usize,
    /// `Some` while the majority waits longer than this member. A command that is applied here then
    /// still waits there. So the host sends only one window in each period of the majority's wait.
    period: Option<Period>,
}

#[derive(Clone, Copy, Debug)]
struct Period {
    began: Duration,
    sent: usize,
}

impl Window {
    pub(super) fn new() -> Self {
        Self { size: FIRST_SIZE, safe_size: FIRST_SIZE, ..Self::default() }
    }

    /// How many more commands may be sent now.
    pub(super) fn room(&self, in_flight: usize) -> usize {
        let windows = if self.is_applying && self.overlaps { 2 } else { 1 };
        let size = self.size * windows;
        // Two commands are sent together, or each batch would hold only one of them.
        let room = if windows == 1 && size == 2 && in_flight > 0 {
            0
        } else {
            size.saturating_sub(in_flight)
        };
        room.min(self.period.map_or(room, |period| self.size.saturating_sub(period.sent)))
    }

    pub(super) fn on_sent(&mut self, commands: usize, in_flight: usize) {
        self.peak = self.peak.max(in_flight);
        if let Some(period) = &mut self.period {
            period.sent += commands;
        }
    }

    pub(super) const fn on_applied(&mut self, commands: usize) {
        self.applied += commands;
    }

    /// Called with each new measurement of this member's wait.
    pub(crate) fn on_own_wait(&mut self, wait: Duration, context: &Context) {
        let commands = std::mem::take(&mut self.applied);
        if self.period.is_none() {
            self.resize(commands, wait, context);
        }
    }

    pub(crate) fn tick(
        &mut self,
        in_flight: usize,
        own_wait: Duration,
        majority_wait: Duration,
        context: &Context,
    ) {
        let used = self.period.map_or(0, |period| period.sent).max(self.peak);
        self.safe_size = self.safe_size.min(FIRST_SIZE.max(used * GROWTH));
        self.peak = in_flight;
        let now = context.now();
        let tick = context.tick();
        // Reports are a tick old, so a smaller difference than that does not begin the periods.
        let limit = if self.period.is_some() { own_wait.min(tick) } else { own_wait + tick };
        let period =
            self.period.unwrap_or(Period { began: Duration::ZERO, sent: used.min(self.size) });
        if majority_wait <= limit {
            self.period = None;
            self.size = self.size.min(self.safe_size.max(used.max(1) * 2));
        } else if now + tick > period.began + majority_wait.min(context.election_timeout()) {
            // The wait is that of an earlier period. A full correction would overshoot.
            let wait = (majority_wait.max(own_wait) + context.target_wait()) / 2;
            self.resize(period.sent, wait, context);
            self.period = Some(Period { began: now, sent: 0 });
        }
    }

    /// Scales the window by how far the wait of these commands was below or above the target.
    /// Rounding up lets a small window gain on the large windows of other hosts and groups.
    fn resize(&mut self, commands: usize, wait: Duration, context: &Context) {
        if commands == 0 {
            return;
        }
        let scaled = commands as f64 * context.target_wait().div_duration_f64(wait);
        let scaled = scaled.ceil() as usize;
        let most = FIRST_SIZE.max(self.peak * GROWTH).min(self.size + commands * (GROWTH - 1));
        self.safe_size = (scaled / GROWTH).clamp(1, most);
        // The wait of a single command may be all fixed cost. Only a larger batch can tell.
        let may_try = self.size > 1 || wait * 2 < context.election_timeout();
        let least = if commands == 1 && may_try { 2 } else { 1 };
        self.size = scaled.min(self.safe_size.max(self.size + commands)).max(least);
    }
}
