//! Flow control: limits how many of this host's commands may be in the log but not applied.
//!
//! A command in the log cannot be withdrawn: it delays all later calls, even after its caller has
//! timed out. So excess commands wait in a queue, where they can still be refused. The window
//! adapts to the speed of the state machine, like TCP's congestion window.

use std::time::Duration;

use crate::engine::formats::command::Origin;

/// The initial window size, which also applies after an idle period.
const FIRST_SIZE: usize = 64;
/// The window grows by this factor per round trip, and stays within this factor of the peak usage.
const GROWTH: usize = 4;
/// A forecast of the queueing delay is capped at this multiple of the observed overload time,
/// because the next commands may be much faster.
const FORECAST_FACTOR: u32 = 4;
/// Another host counts as active if it had commands in one of this many recent batches.
const RECENT_BATCHES: u64 = 4;
/// The maximum number of other hosts to track. In a log replay, each incarnation counts as a host.
const MAX_OTHERS: usize = 16;

#[derive(Debug)]
pub(crate) struct Window {
    size: usize,
    /// The peak number of in-flight commands since the last tick.
    peak: usize,
    /// Statistics since the window became full: the time spent in `apply`, the time per command in
    /// the last two batches, and the number of commands (in total, and from this host).
    busy: Duration,
    paces: [Duration; 2],
    commands: (usize, usize),
    /// The command count and duration of an earlier batch, and the fixed overhead per batch that is
    /// estimated by comparing with it.
    compared: (usize, Duration),
    overhead: Duration,
    /// The number of batches applied so far, and for each other host the last batch that had
    /// commands from that host.
    batches: u64,
    others: Vec<(Origin, u64)>,
}

/// The measurements of one batch that the state machine has applied.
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
            commands: (0, 0),
            compared: (0, zero),
            overhead: zero,
            batches: 0,
            others: Vec::new(),
        }
    }

    pub(super) const fn size(&self) -> usize {
        self.size
    }

    pub(super) fn on_sent(&mut self, in_flight: usize) {
        self.peak = self.peak.max(in_flight);
    }

    /// Records that the current batch has commands from another host.
    pub(super) fn on_other(&mut self, origin: Origin) {
        self.others.retain(|(other, _)| *other != origin);
        if self.others.len() < MAX_OTHERS {
            self.others.push((origin, self.batches));
        }
    }

    /// Resizes the window. The windows of all hosts together should hold as many commands as can be
    /// applied within `budget`.
    pub(crate) fn on_applied(&mut self, sample: &Sample, budget: Duration) {
        let Sample { commands, own_commands, took } = *sample;
        if commands == 0 {
            return;
        }
        self.measure_overhead((commands, took));
        // Smaller batches would not be faster if the fixed overhead dominates, as with one
        // transaction per batch.
        let budget = budget.max(self.overhead * 2);
        let grown = self.size.max(FIRST_SIZE) + own_commands * (GROWTH - 1);
        let fitting = commands as f64 * budget.as_secs_f64() / took.as_secs_f64().max(1e-9);
        self.batches += 1;
        self.others.retain(|(_, batch)| batch + RECENT_BATCHES >= self.batches);
        let share = fitting as usize / (self.others.len() + 1);
        self.size = share.clamp(1, grown.min(FIRST_SIZE.max(self.peak * GROWTH)));
        self.busy += took;
        self.commands = (self.commands.0 + commands, self.commands.1 + own_commands);
        // Cap the fixed overhead at half of the batch's time, because it is never more when the
        // window is full.
        let took = took.min(took.saturating_sub(self.overhead) * 2);
        self.paces = [self.paces[1], took.div_f64(commands as f64)];
    }

    /// Estimates the fixed overhead by a linear fit through two batches of clearly different sizes.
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
            (self.busy, self.paces, self.commands) = Default::default();
        }
    }

    /// Whether a command queued behind `ahead` others will not be applied within `left`.
    pub(super) fn is_too_late(&self, ahead: usize, left: Duration) -> bool {
        // Use the faster of the last two batches, so that one slow command does not skew the
        // estimate. A result arrives only with its whole batch.
        let pace = self.paces[0].min(self.paces[1]).as_secs_f64();
        // Other hosts' commands are interleaved with ours, at most one window from each host.
        let (all, own) = self.commands;
        let dilution = (all as f64 / own.max(1) as f64).min((self.others.len() + 1) as f64);
        left <= self.busy * FORECAST_FACTOR
            && pace * dilution * (ahead + self.size) as f64 > left.as_secs_f64()
    }
}
