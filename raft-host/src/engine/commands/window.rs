//! Flow control: limits how many of this host's commands may be in the log but not applied.
//!
//! A command in the log cannot be withdrawn: it delays all later calls, even after its caller has
//! timed out. So commands beyond a limit, called the window, wait in a queue, where they can still
//! be refused. The window adapts to the speed of the state machine, like TCP's congestion window.

use std::time::Duration;

use crate::engine::formats::command::Origin;

/// The initial flow control window, in commands. The window returns to this size after an idle
/// period.
const FIRST_SIZE: usize = 64;
/// Limits the flow control window in two ways. The window grows by at most this factor per round
/// trip. Its size is also capped at `GROWTH` times the peak number of in-flight commands, or at
/// `FIRST_SIZE` if that is larger.
const GROWTH: usize = 4;
/// Caps the predicted queueing delay of a command. If the state machine has been overloaded for a
/// time T, the prediction is at most `FORECAST_FACTOR` times T. A short overload is a poor basis
/// for a long prediction, because later commands may be applied much faster.
const FORECAST_FACTOR: u32 = 4;
/// Another host counts as proposing commands if at least one of the last `RECENT_BATCHES` applied
/// batches had a command from that host.
const RECENT_BATCHES: u64 = 4;
/// The maximum length of `Window::others`, the list of other hosts that propose commands. Each
/// restart of a host adds a new element. Without this limit, replaying a log that spans many
/// restarts would make the list long.
const MAX_OTHERS: usize = 16;

#[derive(Debug, Default)]
pub(crate) struct Window {
    size: usize,
    /// The peak number of in-flight commands since the last tick.
    peak: usize,
    /// Measurements for predicting timeouts. A tick resets all three when no commands are queued.
    /// `busy` is the total time spent in `apply`. `paces` holds the time per command in each of the
    /// last two batches. `commands` is a pair of counts: all applied commands, and those that this
    /// host proposed.
    busy: Duration,
    paces: [Duration; 2],
    commands: (usize, usize),
    /// The command count and duration of an earlier batch. Comparing it with a batch of a different
    /// size gives `overhead`, the estimated fixed time cost of a batch.
    compared: (usize, Duration),
    overhead: Duration,
    /// `batches` counts the batches applied so far. `others` holds, for each other host, the value
    /// that this counter had when a batch last contained a command from that host.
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
    pub(super) fn new() -> Self {
        Self { size: FIRST_SIZE, ..Self::default() }
    }

    pub(super) const fn size(&self) -> usize {
        self.size
    }

    pub(super) fn on_sent(&mut self, in_flight: usize) {
        self.peak = self.peak.max(in_flight);
    }

    /// Records that the batch being applied has commands proposed by another host, which `origin`
    /// identifies.
    pub(super) fn on_other(&mut self, origin: Origin) {
        self.others.retain(|(other, _)| *other != origin);
        if self.others.len() < MAX_OTHERS {
            self.others.push((origin, self.batches));
        }
    }

    /// Resizes the flow control window (the limit on this host's commands in flight) after a batch
    /// was applied. The target is that the commands in flight from all hosts together can be
    /// applied within the time `budget`.
    pub(crate) fn on_applied(&mut self, sample: &Sample, budget: Duration) {
        let Sample { commands, own_commands, took } = *sample;
        if commands == 0 {
            return;
        }
        self.measure_overhead((commands, took));
        // Each batch has a fixed overhead, such as one database transaction. If that overhead took
        // most of the time budget, batches would shrink without becoming faster. So make the budget
        // at least twice the overhead.
        let budget = budget.max(self.overhead * 2);
        let grown = self.size.max(FIRST_SIZE) + own_commands * (GROWTH - 1);
        let fitting = commands as f64 * budget.as_secs_f64() / took.as_secs_f64().max(1e-9);
        self.batches += 1;
        self.others.retain(|(_, batch)| batch + RECENT_BATCHES >= self.batches);
        let share = fitting as usize / (self.others.len() + 1);
        self.size = share.clamp(1, grown.min(FIRST_SIZE.max(self.peak * GROWTH)));
        self.busy += took;
        self.commands = (self.commands.0 + commands, self.commands.1 + own_commands);
        // Estimate the time per command in a full batch. The budget above is at least twice the
        // overhead, so overhead takes at most half of a full batch. In a small batch, overhead
        // takes a larger share and would inflate the estimate. So cap the overhead at half of the
        // time counted.
        let took = took.min(took.saturating_sub(self.overhead) * 2);
        self.paces = [self.paces[1], took.div_f64(commands as f64)];
    }

    /// Estimates the fixed time cost per batch, by a linear fit through two batches of clearly
    /// different sizes.
    fn measure_overhead(&mut self, batch: (usize, Duration)) {
        let (few, short) = batch.min(self.compared);
        let (many, long) = batch.max(self.compared);
        if many * 2 >= few * 3 {
            let of_commands = long.saturating_sub(short).mul_f64(few as f64 / (many - few) as f64);
            self.compared = batch;
            self.overhead = short.min(long).saturating_sub(of_commands);
        }
    }

    pub(super) fn tick(&mut self, in_flight: usize, is_queue_empty: bool) {
        self.size = self.size.min(FIRST_SIZE.max(self.peak * GROWTH));
        self.peak = in_flight;
        if is_queue_empty {
            self.busy = Duration::ZERO;
            self.paces = Default::default();
            self.commands = (0, 0);
        }
    }

    /// Predicts whether a command will miss its deadline. `ahead` commands must be applied before
    /// it, and `left` is the time until the deadline.
    pub(super) fn is_too_late(&self, ahead: usize, left: Duration) -> bool {
        // Estimate how long the command will wait for its result. `pace` is the time per command.
        // It comes from the faster of the last two batches, so that one slow command does not
        // distort it. A result arrives only when its whole batch is applied. So the wait includes
        // up to `self.size` further commands.
        let pace = self.paces[0].min(self.paces[1]).as_secs_f64();
        // The command also waits for other hosts' commands. For example, if a third of all commands
        // come from this host, the wait triples. `dilution` is that factor. Each other host sends
        // at most one window of commands for each window from this host. So the factor is capped at
        // the number of proposing hosts.
        let (all, own) = self.commands;
        let dilution = (all as f64 / own.max(1) as f64).min((self.others.len() + 1) as f64);
        left <= self.busy * FORECAST_FACTOR
            && pace * dilution * (ahead + self.size) as f64 > left.as_secs_f64()
    }
}
