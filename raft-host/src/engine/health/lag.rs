//! Decides whether a member keeps up with a growing log. The method is to note the commit index,
//! and time how long the member takes to apply that far. This is called a round (Raft thesis,
//! section 4.2.1). The member keeps up if its rounds stay within a time limit.

use std::time::Duration;

use raftcore::Index;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Lag {
    /// The range of committed entries that the member is catching up on. `None` while all committed
    /// entries are applied.
    round: Option<Round>,
    delay: Duration,
    keeps_up: bool,
}

#[derive(Clone, Copy, Debug)]
struct Round {
    from: Index,
    to: Index,
    began: Duration,
}

impl Lag {
    /// Updates the lag from the member's applied index and the commit index (`latest`). Lag is
    /// measured in rounds. A round ends when the member has applied all entries that were committed
    /// at the round's start. The member keeps up if a round takes at most `limit`.
    pub(crate) fn update(&mut self, applied: Index, latest: Index, now: Duration, limit: Duration) {
        if applied >= latest {
            *self = Self { round: None, delay: Duration::ZERO, keeps_up: true };
            return;
        }
        if let Some(Round { from, to, began }) = self.round {
            let took = now.saturating_sub(began);
            if applied < to {
                self.delay = self.delay.max(took);
                self.keeps_up = self.keeps_up && took < limit;
                return;
            }
            self.delay = took;
            self.keeps_up = self.keeps_up && took <= limit;
            // The member has finished this round of measurement, but many more entries may have
            // been committed meanwhile. So a fast round does not prove that the member has caught
            // up. Set `keeps_up` only if, at this round's pace, the member would also apply the
            // remaining entries within `limit`.
            let done = applied.since(from) as f64;
            let left = latest.since(applied) as f64;
            self.keeps_up |= took.as_secs_f64() * left.max(done) <= limit.as_secs_f64() * done;
        }
        self.round = Some(Round { from: applied, to: latest, began: now });
    }

    /// Like `update`, for when the commit index is uncertain and `known` is only a lower bound of
    /// it. A member that has applied up to `known` may still be behind. So this call can mark the
    /// member as behind, but never as caught up.
    pub(crate) fn update_in_doubt(
        &mut self,
        applied: Index,
        known: Index,
        now: Duration,
        limit: Duration,
    ) {
        let has_kept_up = self.keeps_up;
        self.update(applied, known.max(applied.next()), now, limit);
        self.keeps_up &= has_kept_up;
    }

    pub(crate) const fn keeps_up(&self) -> bool {
        self.keeps_up
    }

    /// Approximately how long a committed entry waits to be applied.
    pub(crate) const fn delay(&self) -> Duration {
        self.delay
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates one tick for each pair of applied index and commit index. Returns, for each tick,
    /// whether the member counts as keeping up. The time limit for catching up is three ticks.
    fn verdicts<const N: usize>(applied_and_latest: [(u64, u64); N]) -> [bool; N] {
        let mut lag = Lag::default();
        let mut now = Duration::ZERO;
        let tick = Duration::from_secs(1);
        applied_and_latest.map(|(applied, latest)| {
            now += tick;
            lag.update(Index(applied), Index(latest), now, 3 * tick);
            lag.keeps_up()
        })
    }

    #[test]
    fn a_member_with_a_small_constant_lag_counts_as_keeping_up() {
        assert_eq!(verdicts([(90, 100), (190, 200), (290, 300)]), [false, true, true]);
    }

    #[test]
    fn a_member_counts_as_behind_only_after_lagging_longer_than_the_time_limit() {
        let ticks = [(1, 1), (1, 9), (2, 9), (3, 9), (4, 9), (5, 9), (9, 9)];
        assert_eq!(verdicts(ticks), [true, true, true, true, false, false, true]);
    }

    #[test]
    fn a_member_does_not_count_as_caught_up_while_the_commit_index_is_uncertain() {
        let mut lag = Lag::default();
        let tick = Duration::from_secs(1);
        lag.update_in_doubt(Index(1), Index(2), tick, 3 * tick);
        lag.update_in_doubt(Index(2), Index(2), 2 * tick, 3 * tick);
        assert!(!lag.keeps_up());
        lag.update(Index(3), Index(3), 3 * tick, 3 * tick);
        lag.update_in_doubt(Index(3), Index(3), 4 * tick, 3 * tick);
        assert!(lag.keeps_up(), "an election alone must not make a member count as behind");
    }

    #[test]
    fn a_member_counts_as_behind_when_the_commit_index_jumps_far_ahead_of_it() {
        assert_eq!(verdicts([(1, 3), (3, 150), (6, 150)]), [false; 3]);
    }
}
