//! Measures how long a member's committed entries wait to be applied.
//!
//! When the member gives the state machine a batch, it notes the last entry that may be applied,
//! and times how long it takes to apply that far. This is called a round. It includes any wait for
//! a thread or a lock, and no round trip.

use std::time::Duration;

use raftcore::Index;

use crate::engine::context::Context;

#[derive(Default)]
pub(crate) struct ApplyWait {
    round: Option<Round>,
    last: Duration,
    /// The number of commands and the duration of an earlier round.
    earlier: (u64, Duration),
    /// The part of a round that fewer commands would not shorten, such as a database's commit.
    fixed_cost: Duration,
    /// The time spent waiting for other groups looks like a fixed cost too. So no more counts than
    /// the quickest round took, since the last one in which no other group had work.
    quickest: Option<Duration>,
}

pub(crate) struct Round {
    pub(crate) to: Index,
    pub(crate) began: Duration,
    /// The number of commands that the group had applied before.
    pub(crate) commands: u64,
    /// Whether no other group of this host had entries to apply.
    pub(crate) is_alone: bool,
}

impl ApplyWait {
    /// Begins a round, unless one is running.
    pub(crate) fn begin(&mut self, round: Round) {
        self.round.get_or_insert(round);
    }

    /// Ends the round if its entries are applied. Returns whether that gave a new measurement.
    pub(crate) fn end(&mut self, applied: Index, commands: u64, now: Duration) -> bool {
        let round = self.round.take_if(|round| applied >= round.to);
        let Some(round) = round.filter(|round| commands > round.commands) else { return false };
        self.last = now.saturating_sub(round.began);
        let quickest = self.quickest.filter(|_| !round.is_alone).unwrap_or(self.last);
        let quickest = *self.quickest.insert(quickest.min(self.last));
        let latest = (commands - round.commands, self.last);
        let (few, short) = latest.min(self.earlier);
        let (many, long) = latest.max(self.earlier);
        if many >= few * 2 {
            let of_few = long.saturating_sub(short).mul_f64(few as f64 / (many - few) as f64);
            self.fixed_cost = short.min(long).saturating_sub(of_few);
            self.earlier = latest;
        }
        self.fixed_cost = self.fixed_cost.min(quickest);
        true
    }

    /// The duration of the last round, or of the running one if that is longer.
    pub(crate) fn round(&self, context: &Context) -> Duration {
        let now = context.out.stopwatch;
        self.last.max(now.saturating_sub(self.round.as_ref().map_or(now, |round| round.began)))
    }

    /// How long committed entries wait to be applied.
    ///
    /// A smaller window would not shorten the fixed cost, so only the rest of the round counts. It
    /// counts as the target if it fills the round up to the target, or to twice the fixed cost if
    /// that is more.
    pub(crate) fn wait(&self, context: &Context) -> Duration {
        let wait = self.round(context);
        let target = context.target_wait();
        // Commands of unequal cost can look like a fixed cost, so some of the round always counts.
        let fixed_cost = self.fixed_cost.min(wait * 4 / 5);
        let allowed = target.saturating_sub(fixed_cost).max(fixed_cost);
        (wait - fixed_cost).mul_f64(target.div_duration_f64(allowed))
    }
}
