//! Flow control: limits how many of this host's commands may be in the log but not applied.
//!
//! A command in the log cannot be withdrawn: it delays all later calls, even after its caller has
//! timed out. So commands beyond a limit, called the window, wait in a queue, where they can still
//! be refused. One measurement steers the window: how long committed entries wait to be applied,
//! here or on a majority of the voters, whichever is longer. As in TCP, the window grows while that
//! wait is short, and shrinks while it is long.
//!
//! The host sends one window in each period, which is the time that applying a window takes. So a
//! round trip does not limit the rate: if it spans several periods, as many windows are in flight.

use std::time::Duration;

use crate::engine::context::Context;

/// The size of the window at the start, in commands. An unused window does not stay larger.
const FIRST_SIZE: f64 = 64.0;
/// The window grows by at most this factor at a time, and to at most this multiple of its use.
const GROWTH: f64 = 4.0;

/// Amounts are in commands. They are fractions, because a tick may be shorter than one command.
#[derive(Debug, Default)]
pub(crate) struct Window {
    size: f64,
    /// The size up to which the wait stays far below the target. Beyond it, the window grows more
    /// slowly: other hosts and groups may be filling theirs too, and reports take time to arrive.
    safe_size: f64,
    pub(super) in_flight: f64,
    /// The commands that were sent, less one window for each period since then.
    recent: f64,
    /// The most commands in flight since the last tick.
    peak: f64,
    /// This host's commands that were applied since the last measurement.
    applied: f64,
    /// How many were applied in the last measurement that had any.
    measured: f64,
    /// How long the last of this host's commands took to be committed.
    pub(super) round_trip: Duration,
    /// For how many periods a command is in flight: those of the round trip, and one to apply it.
    periods: f64,
    /// When the first of the entries that are being applied arrived as committed.
    pub(crate) committed: Duration,
    /// Whether the state machine was idle at a tick, after the last tick at which entries waited.
    pub(crate) has_idled: bool,
    /// Whether the majority waits longer than this member. A command that is applied here then
    /// still waits there, so it makes no room for another. Instead, the whole window is free again
    /// after each wait of the majority.
    is_throttled: bool,
    /// When that last happened.
    renewed: Duration,
    /// When the throttled window last grew. The majority reports the effect only after a round trip
    /// plus its wait, so the window does not grow again before that.
    grown: Duration,
}

impl Window {
    pub(super) fn new() -> Self {
        Self {
            size: FIRST_SIZE,
            safe_size: FIRST_SIZE,
            periods: 1.0,
            measured: FIRST_SIZE,
            ..Self::default()
        }
    }

    /// How many more commands may be sent now.
    pub(super) fn room(&self) -> usize {
        // Commands must not pile up while nothing is committed. Round up if the state machine idles
        // between slow commands, unless it idles for at most a tenth of a command's time.
        let most = self.size * self.periods;
        let most = if self.has_idled { (most - 0.1).ceil() } else { most.round() };
        // Two commands are sent together, or each batch would hold only one of them.
        if self.size == 2.0 && most == 2.0 && self.in_flight > 0.0 {
            return 0;
        }
        (most - self.in_flight).min(self.left_in_period()) as usize
    }

    /// How many more commands the rate of one window in each period allows now.
    ///
    /// Rounding up would let a window of one send two slow commands almost at once. They would
    /// share a batch, and the state machine would then idle for a round trip.
    fn left_in_period(&self) -> f64 {
        (self.size - self.recent).round()
    }

    pub(super) fn on_sent(&mut self, commands: usize) {
        self.in_flight += commands as f64;
        self.recent += commands as f64;
        self.peak = self.peak.max(self.in_flight);
    }

    pub(super) fn on_removed(&mut self, commands: usize) {
        self.in_flight -= commands as f64;
        if !self.is_throttled {
            self.recent = self.recent.min(self.in_flight);
        }
    }

    pub(super) fn on_applied(&mut self, commands: usize, sent: Duration) {
        self.applied += commands as f64;
        self.round_trip = self.committed.saturating_sub(sent);
    }

    /// Called with each new measurement of this member's wait.
    pub(crate) fn on_own_wait(&mut self, wait: Duration, context: &Context) {
        if !self.is_throttled {
            self.resize(self.applied, wait, context);
        }
        if self.applied > 0.0 {
            self.measured = std::mem::take(&mut self.applied);
        }
    }

    /// `round` is how long this member takes to apply what has been committed.
    pub(crate) fn tick(&mut self, round: Duration, majority_wait: Duration, context: &Context) {
        let tick = context.tick();
        // Reports are a tick old, so a smaller difference than that means nothing. But while
        // throttling holds commands back, it may be the only reason for a short wait.
        let holds_back = self.is_throttled && self.left_in_period() <= 0.0;
        self.is_throttled = majority_wait > if holds_back { round } else { round + tick };
        let used = std::mem::replace(&mut self.peak, self.in_flight).max(self.recent);
        let period = context.target_wait().max(round.mul_f64(self.size / self.measured));
        if used == 0.0 {
            // The next commands may meet another leader, or a state machine that has slowed down.
            self.round_trip = Duration::ZERO;
        }
        self.periods = 1.0 + self.round_trip.div_duration_f64(period);
        self.safe_size = self.safe_size.min(FIRST_SIZE.max(used * GROWTH));
        if !self.is_throttled {
            self.size = self.size.min(self.safe_size.max(used.max(1.0) * 2.0));
            self.recent -= self.size * tick.div_duration_f64(period);
            // A window that has shrunk owes nothing for its former size.
            self.recent = self.recent.clamp(0.0, self.size);
        } else {
            self.throttle(used, majority_wait, context);
        }
    }

    /// Resizes and frees the window after each wait of the majority. On a distant member, the
    /// reports of that wait are a round trip old, so acting on each short one would overshoot.
    fn throttle(&mut self, used: f64, majority_wait: Duration, context: &Context) {
        let now = context.now();
        let target = context.target_wait();
        let period = majority_wait.max(self.round_trip.min(target)).min(context.election_timeout());
        // The period ends at the nearest tick. Real ticks are always a little late.
        if now + context.tick() / 2 <= self.renewed + period {
            return;
        }
        let before = self.size;
        // The wait is that of an earlier period. A full correction would overshoot.
        self.resize(used.min(self.size), (majority_wait + target) / 2, context);
        if now < self.grown + self.round_trip + majority_wait {
            self.size = self.size.min(before);
        } else if self.size > before {
            self.grown = now;
        }
        self.recent = 0.0;
        self.renewed = now;
    }

    /// Scales the window by how far the wait of these commands was below or above the target.
    /// Rounding up lets a small window gain on the large windows of other hosts and groups.
    fn resize(&mut self, commands: f64, wait: Duration, context: &Context) {
        if commands == 0.0 {
            return;
        }
        let scaled = (commands * context.target_wait().div_duration_f64(wait)).ceil();
        let most = FIRST_SIZE.max(self.peak * GROWTH).min(self.size + commands * (GROWTH - 1.0));
        self.safe_size = (scaled / GROWTH).clamp(1.0, most);
        // The wait of a single command may be all fixed cost. Only a larger batch can tell.
        let may_try = self.size > 1.0 || wait * 2 < context.election_timeout();
        let least = if commands == 1.0 && may_try { 2.0 } else { 1.0 };
        // The window at most doubles in a round trip, and a few commands say little about many.
        let grown = (commands * GROWTH).clamp(self.size, self.size + commands / self.periods);
        self.size = scaled.min(self.safe_size.max(grown)).max(least);
    }
}
