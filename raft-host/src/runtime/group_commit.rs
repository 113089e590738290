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

/// Callers whose writes have just completed are likely to submit new ones. Group commit delays the
/// next sync for those new writes only if at least this many writes have completed.
const MIN_WRITES: usize = 16;
/// The engine waits for further writes for at most this many times the duration of the last sync. A
/// longer wait would save nothing over replicating the late writes as a batch of their own.
const SYNCS: u32 = 3;
const MAX_WAIT: Duration = Duration::from_millis(1);
/// After waiting in vain for further writes, group commit skips its next few waits. This is the
/// maximum number of waits to skip. See `GroupCommit`.
const MAX_PAUSE: u32 = 255;

/// The backoff state of group commit, in which the engine waits for further writes before it syncs.
/// After a wait has timed out, the engine skips the next few waits. The number of skipped waits
/// doubles with each consecutive timeout. This limits the time wasted when callers send no further
/// writes.
#[derive(Default)]
pub(super) struct GroupCommit {
    /// A wait that times out is wasted, so the engine then skips some waits. `pause` counts the
    /// skips that remain. The next timeout sets `pause` to `next_pause`.
    pause: u32,
    next_pause: u32,
}

impl GroupCommit {
    pub(super) fn wait(&mut self, calls: &Calls, last_sync: Duration) {
        let limit = if self.pause > 0 { Duration::ZERO } else { MAX_WAIT.min(last_sync * SYNCS) };
        if let Some(have_come) = calls.wait_for_writes(MIN_WRITES, limit) {
            self.on_waited(have_come);
        }
    }

    fn on_waited(&mut self, have_come: bool) {
        if self.pause > 0 {
            self.pause -= 1;
        } else if have_come {
            self.next_pause = 0;
        } else {
            self.pause = self.next_pause;
            self.next_pause = MAX_PAUSE.min(2 * self.next_pause + 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::{Ask, CommandKind, Request};
    use crate::runtime::calls::Call;

    fn write(calls: &Calls, count: usize) {
        let deadline = Duration::MAX;
        let what = || Ask::Propose(CommandKind::Plain, Vec::new());
        for _ in 0..count {
            let request = |call| Call::Request(Request { group: 1, call, deadline, what: what() });
            calls.start(1, deadline, Box::new(drop), request);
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
        let calls = Calls::default();
        answer_writes(&calls, MIN_WRITES);
        std::thread::scope(|scope| {
            scope.spawn(|| write(&calls, MIN_WRITES));
            assert_ne!(calls.wait_for_writes(MIN_WRITES, Duration::from_secs(600)), Some(false));
            let mut requests = Vec::new();
            calls.take_requests(&mut requests);
            assert_eq!(requests.len(), MIN_WRITES);
        });
    }

    #[test]
    fn group_commit_does_not_wait_after_a_small_batch() {
        let calls = Calls::default();
        answer_writes(&calls, MIN_WRITES - 1);
        assert_eq!(calls.wait_for_writes(MIN_WRITES, MAX_WAIT), None);
    }

    #[test]
    fn group_commit_backs_off_when_its_waits_for_further_writes_time_out() {
        let calls = Calls::default();
        let mut group_commit = GroupCommit::default();
        let mut waits = 0;
        for _ in 0..1000 {
            answer_writes(&calls, MIN_WRITES);
            waits += u32::from(group_commit.pause == 0);
            group_commit.wait(&calls, Duration::from_micros(1));
        }
        assert_eq!(waits, 11);
    }
}
