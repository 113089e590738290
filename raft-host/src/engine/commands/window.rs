//! How many of this host's commands may be in the log before they are applied.
//!
//! A command in the log cannot be taken back: it delays all later calls, also after its caller has
//! given up. So the others wait in a queue, where they can still be refused. The window follows the
//! speed of the state machine, as TCP's follows that of a network.

use std::time::Duration;

use crate::engine::formats::command::Origin;

/// The window before anything is known, and after a pause.
const FIRST_SIZE: usize = 64;
/// The window grows by this factor in a round trip, and stays within this factor of what is used.
const GROWTH: usize = 4;
/// A forecast reaches at most this many times as far as the overload has been observed. The next
/// commands may be much quicker.
const FORECAST_FACTOR: u32 = 4;
/// A host shares the state machine if it had commands in one of the last so many batches.
const RECENT_BATCHES: u64 = 4;
/// Limit for the hosts that are counted. In a replay, each start of a host counts as another one.
const MAX_OTHERS: usize = 16;

#[derive(Debug)]
pub(crate) struct Window {
    size: usize,
    /// The most commands that were in flight since the last tick.
    peak: usize,
    /// Since the window has kept commands waiting: the time spent in `apply`, the time for each
    /// command in the last two batches, and how many commands there were: in all, and of this host.
    busy: Duration,
    paces: [Duration; 2],
    commands: (usize, usize),
    /// The size and the time of an earlier batch, and the time that a batch of any size takes.
    compared: (usize, Duration),
    overhead: Duration,
    /// The number of batches so far, and the other hosts with the last batch that they were in.
    batches: u64,
    others: Vec<(Origin, u64)>,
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

    /// The current batch has commands of another host.
    pub(super) fn on_other(&mut self, origin: Origin) {
        self.others.retain(|(other, _)| *other != origin);
        if self.others.len() < MAX_OTHERS {
            self.others.push((origin, self.batches));
        }
    }

    /// The windows of all hosts together are to hold as many commands as are applied within
    /// `budget`.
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
        self.batches += 1;
        self.others.retain(|(_, batch)| batch + RECENT_BATCHES >= self.batches);
        let share = fitting as usize / (self.others.len() + 1);
        self.size = share.clamp(1, grown.min(FIRST_SIZE.max(self.peak * GROWTH)));
        self.busy += took;
        self.commands = (self.commands.0 + commands, self.commands.1 + own_commands);
        // In a full window the overhead is at most half of the time.
        let took = took.min(took.saturating_sub(self.overhead) * 2);
        self.paces = [self.paces[1], took.div_f64(commands as f64)];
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
            (self.busy, self.paces, self.commands) = Default::default();
        }
    }

    /// Whether a command behind so many others will not be applied in the time that it has left.
    pub(super) fn is_too_late(&self, ahead: usize, left: Duration) -> bool {
        // One slow command says nothing about the others. The result comes with its whole batch.
        let pace = self.paces[0].min(self.paces[1]).as_secs_f64();
        // Other hosts' commands come in between, at most a window of each.
        let (all, own) = self.commands;
        let dilution = (all as f64 / own.max(1) as f64).min((self.others.len() + 1) as f64);
        left <= self.busy * FORECAST_FACTOR
            && pace * dilution * (ahead + self.size) as f64 > left.as_secs_f64()
    }
}
