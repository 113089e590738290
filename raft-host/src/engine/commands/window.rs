//! How many of this host's commands may be in the log before they are applied.
//!
//! A command in the log cannot be taken back: it delays all later calls, also after its caller has
//! given up. So the others wait in a queue, where they can still be refused. The window follows the
//! speed of the state machine, as TCP's follows that of a network.

use std::time::Duration;

/// The window before anything is known, and after a pause.
const FIRST_SIZE: usize = 64;
/// The window grows by this factor in a round trip, and stays within this factor of what is used.
const GROWTH: usize = 4;
/// A forecast reaches at most this many times as far as the overload has been observed. The next
/// commands may be much quicker.
const FORECAST_FACTOR: u32 = 4;

#[derive(Debug)]
pub(crate) struct Window {
    size: usize,
    /// The most commands that were in flight since the last tick.
    peak: usize,
    /// Since the window has kept commands waiting: the time spent in `apply`, and the time for each
    /// of this host's commands in the last two batches.
    busy: Duration,
    paces: [Duration; 2],
    /// The size and the time of an earlier batch, and the time that a batch of any size takes.
    compared: (usize, Duration),
    overhead: Duration,
}

/// A batch that the state machine has applied.
pub(crate) struct Sample {
    pub(crate) commands: usize,
    pub(crate) own_commands: usize,
    pub(crate) took: Duration,
}

impl Window {
    pub(super) const fn new() -> Self {
        let zero = Duration::ZERO;
        Self {
            size: FIRST_SIZE,
            peak: 0,
            busy: zero,
            paces: [zero; 2],
            compared: (0, zero),
            overhead: zero,
        }
    }

    pub(super) const fn size(&self) -> usize {
        self.size
    }

    pub(super) fn on_sent(&mut self, in_flight: usize) {
        self.peak = self.peak.max(in_flight);
    }

    /// The window is to hold as many commands as are applied within `budget`.
    pub(crate) fn on_applied(&mut self, sample: &Sample, budget: Duration) {
        let Sample { commands, own_commands, took } = *sample;
        if commands == 0 {
            return;
        }
        self.measure_overhead((commands, took));
        // Smaller batches would be no quicker, for example if each is a transaction.
        let budget = budget.max(self.overhead * 2);
        let grown = self.size.max(FIRST_SIZE) + own_commands * (GROWTH - 1);
        let fitting = commands as f64 * budget.as_secs_f64() / took.as_secs_f64().max(1e-9);
        self.size = (fitting as usize).clamp(1, grown.min(FIRST_SIZE.max(self.peak * GROWTH)));
        self.busy += took;
        if own_commands > 0 {
            // In a full window the overhead is at most half of the time.
            let took = took.min(took.saturating_sub(self.overhead) * 2);
            self.paces = [self.paces[1], took.div_f64(own_commands as f64)];
        }
    }

    /// Draws a line through two batches of clearly different sizes.
    fn measure_overhead(&mut self, batch: (usize, Duration)) {
        let ((few, short), (many, long)) = (batch.min(self.compared), batch.max(self.compared));
        if many * 2 >= few * 3 {
            let of_commands = long.saturating_sub(short).mul_f64(few as f64 / (many - few) as f64);
            (self.compared, self.overhead) = (batch, short.min(long).saturating_sub(of_commands));
        }
    }

    pub(super) fn tick(&mut self, in_flight: usize, is_queue_empty: bool) {
        self.size = self.size.min(FIRST_SIZE.max(self.peak * GROWTH));
        self.peak = in_flight;
        if is_queue_empty {
            (self.busy, self.paces) = Default::default();
        }
    }

    /// Whether a command behind so many others will not be applied in the time that it has left.
    pub(super) fn is_too_late(&self, ahead: usize, left: Duration) -> bool {
        // One slow command says nothing about the others. The result comes with its whole batch.
        let pace = self.paces[0].min(self.paces[1]);
        left <= self.busy * FORECAST_FACTOR
            && pace.as_secs_f64() * (ahead + self.size) as f64 > left.as_secs_f64()
    }
}
