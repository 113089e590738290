//! The timer that a state machine sets with `next_deadline`. When the clock that timestamps the
//! group's commands reaches the deadline, the leader appends a log entry that fires the timer.

use std::time::Duration;

use super::Running;
use crate::engine::commands::proposals::Proposal;
use crate::engine::context::Context;
use crate::engine::formats::command::CommandKind;

/// The longest time that the leader waits before it checks the state machine's deadline again. The
/// deadline is a wall clock time, and the wall clocks may be adjusted during the wait.
const MAX_ALARM: Duration = Duration::from_secs(60);

/// The host issues a warning if the state machine's deadline is still unchanged after this many log
/// entries that fire its timer were applied.
const STUCK_ATTEMPTS: u32 = 10;

#[derive(Default)]
pub(super) struct DeadlineTimer {
    /// The state machine's next deadline, as Unix time in microseconds.
    deadline: Option<u64>,
    /// The earliest time at which the leader may propose another timer entry for the same deadline.
    repeat_after: Duration,
    /// How many times the state machine was told that this deadline has passed. The leader tells it
    /// by appending a timer entry to the log. The leader keeps appending such entries until the
    /// state machine changes its deadline.
    attempts: u32,
    /// When the leader must check the deadline again.
    pub(super) alarm: Option<Duration>,
}

impl Running {
    pub(super) fn set_deadline(&mut self, deadline: Option<Duration>) {
        let micros = |time: Duration| time.as_nanos().div_ceil(1000).try_into().unwrap_or(u64::MAX);
        let deadline = deadline.map(micros);
        if deadline != self.deadline_timer.deadline {
            let alarm = deadline.and(Some(Duration::ZERO));
            self.deadline_timer = DeadlineTimer { deadline, alarm, ..DeadlineTimer::default() };
        }
    }

    pub(super) fn on_timer_applied(&mut self, context: &mut Context) {
        self.deadline_timer.attempts = self.deadline_timer.attempts.saturating_add(1);
        if self.deadline_timer.attempts == STUCK_ATTEMPTS {
            let reason = "the state machine's deadline does not move, so each tick writes a \
                          log entry: make on_deadline handle everything that is due";
            self.warn(context, reason);
        }
    }

    /// Proposes a log entry that fires the state machine's timer if its deadline has passed, and
    /// otherwise schedules the next check.
    pub(super) fn check_deadline(&mut self, context: &mut Context) {
        self.deadline_timer.alarm = None;
        let is_due_here =
            self.leading_term() > 0 && self.calls.proposals.has_version_two && !self.awaits_hosts;
        let Some(deadline) = self.deadline_timer.deadline.filter(|_| is_due_here) else { return };
        let now = context.now();
        let time = self.next_time(context);
        if time < deadline {
            self.deadline_timer.alarm =
                Some(now + Duration::from_micros(deadline - time).min(MAX_ALARM));
            return;
        }
        if now >= self.deadline_timer.repeat_after {
            self.deadline_timer.repeat_after = now + context.tick();
            if !self.calls.proposals.has(CommandKind::Timer) {
                let timeout = now.saturating_add(context.settings.options.timeout);
                let entry = Proposal::new(None, CommandKind::Timer, Vec::new(), now, timeout);
                self.calls.proposals.push(entry);
            }
        }
        self.deadline_timer.alarm = Some(self.deadline_timer.repeat_after);
    }
}
