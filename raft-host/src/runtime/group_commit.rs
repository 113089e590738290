//! Group commit. After completing a batch of writes, the engine waits briefly so that the callers
//! can submit their next writes. Those writes then share one sync.
//!
//! Completing a batch wakes its callers. A callback submits its next write at once, before the
//! engine continues. A caller on another thread, such as a goroutine, needs a little longer. If the
//! engine did not wait, it would sync as soon as the first such write arrived. The remaining writes
//! would miss that sync, so one batch would become two. This would repeat, and the batches would
//! keep getting smaller.

use std::time::Duration;

use crate::runtime::calls::Calls;

/// A batch of at least this many writes is large.
const MANY_WRITES: usize = 16;
/// The engine waits for further writes for at most this many times the duration of the last sync. A
/// longer wait would save nothing over replicating the late writes as a batch of their own.
const SYNCS: u32 = 3;
/// The longest wait after a large batch.
const LONG_WAIT: Duration = Duration::from_millis(1);
/// After a small batch, the wait is a quarter of the last sync, between this and `LONG_WAIT`. It
/// needs Linux's precise timers: Windows, for example, would round it up to a millisecond or more.
const SHORT_WAIT: Duration = Duration::from_micros(100);
/// The maximum number of waits that a `Backoff` skips.
const MAX_PAUSE: u32 = 255;

/// Small and large batches back off separately, so that occasional callers who do not write again
/// cannot take the wait away from many who do.
#[derive(Default)]
pub(super) struct GroupCommit {
    small: Backoff,
    large: Backoff,
}

impl GroupCommit {
    pub(super) fn wait(&mut self, calls: &Calls, last_sync: Duration) {
        let mut is_large = false;
        let have_come = calls.wait_for_writes(|completed| {
            is_large = completed >= MANY_WRITES;
            self.limit(is_large, last_sync).min(last_sync * SYNCS)
        });
        have_come.into_iter().for_each(|have_come| self.on_waited(is_large, have_come));
    }

    fn limit(&self, is_large: bool, last_sync: Duration) -> Duration {
        match is_large {
            true if self.large.pause == 0 => LONG_WAIT,
            false if self.small.pause == 0 && cfg!(target_os = "linux") => {
                (last_sync / 4).clamp(SHORT_WAIT, LONG_WAIT)
            }
            _ => Duration::ZERO,
        }
    }

    fn on_waited(&mut self, is_large: bool, have_come: bool) {
        let backoff = if is_large { &mut self.large } else { &mut self.small };
        if backoff.pause > 0 {
            backoff.pause -= 1;
        } else if have_come {
            // A few writes may have come by chance, so they undo only one timeout.
            backoff.next_pause = if is_large { 0 } else { backoff.next_pause / 2 };
        } else {
            backoff.pause = backoff.next_pause;
            backoff.next_pause = MAX_PAUSE.min(2 * backoff.next_pause + 1);
        }
    }
}

/// After a wait has timed out, the engine skips the next few waits. The number of skipped waits
/// doubles with each timeout. This limits the time wasted when callers send no further writes.
#[derive(Default)]
struct Backoff {
    /// `pause` counts the skips that remain. The next timeout sets `pause` to `next_pause`.
    pause: u32,
    next_pause: u32,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::{Ask, CommandKind};

    const fn on_linux(wait: Duration) -> Duration {
        if cfg!(target_os = "linux") { wait } else { Duration::ZERO }
    }

    fn write(calls: &Calls, count: usize) {
        for _ in 0..count {
            let what = Ask::Propose(CommandKind::Plain, Vec::new());
            calls.start(1, Duration::MAX, what, Box::new(drop));
        }
    }

    fn answer_writes(calls: &Calls, count: usize) {
        write(calls, count);
        let mut requests = Vec::new();
        calls.take_requests(&mut requests);
        calls.answer(&mut requests.iter().map(|it| (it.call, Ok(Vec::new()))).collect(), drop);
    }

    #[test]
    fn group_commit_waits_for_as_many_writes_as_just_completed() {
        for count in [2, 4, MANY_WRITES] {
            let calls = Calls::default();
            answer_writes(&calls, count);
            std::thread::scope(|scope| {
                let have_come = calls.wait_for_writes(|completed| {
                    assert_eq!(completed, count);
                    scope.spawn(|| write(&calls, count));
                    Duration::from_secs(600)
                });
                assert_eq!(have_come, Some(true));
                let mut requests = Vec::new();
                calls.take_requests(&mut requests);
                assert_eq!(requests.len(), count);
            });
        }
    }

    #[test]
    fn group_commit_waits_for_one_writer_only_beside_another() {
        let calls = Calls::default();
        answer_writes(&calls, 1);
        assert_eq!(calls.wait_for_writes(|_| SHORT_WAIT), None);
        write(&calls, 1);
        calls.take_requests(&mut Vec::new());
        answer_writes(&calls, 1);
        assert_eq!(calls.wait_for_writes(|_| SHORT_WAIT), Some(false));
    }

    #[test]
    fn group_commit_backs_off_when_its_waits_for_further_writes_time_out() {
        let calls = Calls::default();
        let mut group_commit = GroupCommit::default();
        let mut waits = 0;
        for _ in 0..1000 {
            answer_writes(&calls, MANY_WRITES);
            waits += u32::from(group_commit.large.pause == 0);
            group_commit.wait(&calls, Duration::from_micros(1));
        }
        assert_eq!(waits, 11);
        assert_eq!(group_commit.limit(false, Duration::ZERO), on_linux(SHORT_WAIT));
    }

    #[test]
    fn a_few_writers_get_a_quarter_of_the_last_sync_within_limits() {
        for (sync, wait) in [(200, 100), (2000, 500), (10_000, 1000)] {
            let limit = GroupCommit::default().limit(false, Duration::from_micros(sync));
            assert_eq!(limit, on_linux(Duration::from_micros(wait)));
        }
    }

    #[test]
    fn callers_that_arrive_at_random_rarely_wait_and_leave_large_batches_their_wait() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut group_commit = GroupCommit::default();
        let mut waits = 0;
        for _ in 0..100_000 {
            waits += u32::from(group_commit.small.pause == 0);
            group_commit.on_waited(false, random.u8(..3) == 0);
        }
        assert!(waits < 2000, "{waits} waits");
        assert_eq!(group_commit.limit(true, Duration::ZERO), LONG_WAIT);
    }
}
