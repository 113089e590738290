//! Group commit: briefly waits for the next writes of the callers that have just received results.
//!
//! A callback makes its next call before the turn continues. A caller on another thread, such as a
//! goroutine or an asynchronous task, arrives a little later. Without a wait, the first such caller
//! would get its own entry and sync, and batches would keep fragmenting.

use std::time::Duration;

use crate::calls::Calls;

/// Group commit does not wait for further writes if fewer writes than this have just completed.
const MIN_WRITES: usize = 16;
/// The wait for further writes lasts at most as long as this many syncs, which is about the cost of
/// a second batch.
const SYNCS: u32 = 3;
const MAX_WAIT: Duration = Duration::from_millis(1);
/// The maximum number of group commit waits that are skipped after such a wait has timed out.
const MAX_PAUSE: u32 = 255;

/// The backoff state. Each wait that times out doubles the number of skipped waits, so callers that
/// do not write again cost little.
#[derive(Default)]
pub(super) struct GroupCommit {
    /// How many group commit waits are still to be skipped, and how many will be skipped after the
    /// next timeout.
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
            (self.pause, self.next_pause) =
                (self.next_pause, MAX_PAUSE.min(2 * self.next_pause + 1));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::calls::Call;
    use crate::engine::{Ask, CommandKind, Request};

    fn write(calls: &Calls, count: usize) {
        let (deadline, what) = (Duration::MAX, || Ask::Propose(CommandKind::Plain, Vec::new()));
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
    fn the_group_commit_wait_ends_when_all_callers_have_written_again() {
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
    fn a_few_completed_writes_cause_no_group_commit_wait() {
        let calls = Calls::default();
        answer_writes(&calls, MIN_WRITES - 1);
        assert_eq!(calls.wait_for_writes(MIN_WRITES, MAX_WAIT), None);
    }

    #[test]
    fn group_commit_waits_back_off_when_callers_do_not_write_again() {
        let (calls, mut group_commit, mut waits) = (Calls::default(), GroupCommit::default(), 0);
        for _ in 0..1000 {
            answer_writes(&calls, MIN_WRITES);
            waits += u32::from(group_commit.pause == 0);
            group_commit.wait(&calls, Duration::from_micros(1));
        }
        assert_eq!(waits, 11);
    }
}
