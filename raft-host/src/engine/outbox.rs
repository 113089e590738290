//! The outputs that one iteration of the event loop collects: call results, events, jobs and status
//! updates.

use std::collections::VecDeque;
use std::time::Duration;

use super::buffers::KEPT_ITEMS;
use super::environment::Environment;
use super::id_map::IdMap;
use super::ids::{CallId, Caller, GroupId};
use super::jobs::{Done, Job, Work};
use super::shared_status::{Contacts, SharedStatus};
use crate::types::error::{Answer, ErrorKind};
use crate::types::event::Event;
use crate::types::metrics::Metrics;
use crate::types::status::{MemberStatus, Status};

/// A warning about a persistent fault is repeated after this time.
const REPEAT_WARNING_AFTER: Duration = Duration::from_secs(60);
/// How many warnings are remembered to suppress duplicates. Host warnings and group warnings each
/// have a list of this size. While the list of group warnings is full, further group warnings are
/// suppressed.
const REMEMBERED_WARNINGS: usize = 256;

#[derive(Debug, Default)]
pub(crate) struct Outbox {
    answers: Vec<(u64, Answer)>,
    events: Vec<Event>,
    jobs: Vec<Job>,
    /// The number of unfinished background jobs of each group.
    pending_jobs: IdMap<GroupId, u32>,
    /// The latest warnings, oldest first, with the time when each was reported.
    host_warnings: VecDeque<(Event, Duration)>,
    group_warnings: VecDeque<(Event, Duration)>,
    /// The host's own counters, without those of its groups.
    pub(crate) metrics: Metrics,
    /// A precise clock reading for measuring how long something took. The engine's usual clock,
    /// `Context::now`, stands still during an iteration of the event loop. This reading is also
    /// refreshed within an iteration, for example after a disk sync.
    pub(crate) stopwatch: Duration,
    pub(crate) shared_status: SharedStatus,
    has_shared_status_changed: bool,
    /// The member list of an outdated group status, kept so that the next status can reuse its
    /// allocation.
    spare_members: Vec<MemberStatus>,
}

impl Outbox {
    #[inline(always)] // Inlining saves one copy of the `answer` argument.
    pub(crate) fn answer(&mut self, caller: Caller, answer: Answer) {
        if let Some(call) = caller {
            self.answers.push((call.0, answer));
        }
    }

    /// Adds the results of calls that have succeeded.
    pub(crate) fn answer_all(&mut self, results: Vec<(CallId, Vec<u8>)>) {
        self.answers.extend(results.into_iter().map(|(call, result)| (call.0, Ok(result))));
    }

    pub(crate) fn answers(&self) -> &[(u64, Answer)] {
        &self.answers
    }

    pub(crate) fn event(&mut self, event: Event) {
        self.events.push(event);
    }

    pub(crate) fn run(&mut self, work: Work) {
        if let Some(group) = work.group() {
            *self.pending_jobs.entry(group).or_default() += 1;
        }
        self.jobs.push(Job(work));
    }

    pub(crate) fn on_job_done(&mut self, group: GroupId) {
        match self.pending_jobs.get_mut(&group) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(self.pending_jobs.remove(&group)),
        }
    }

    pub(crate) fn has_jobs(&self, group: GroupId) -> bool {
        self.pending_jobs.contains_key(&group)
    }

    /// Reports a warning about a group or the whole host, unless it was reported lately.
    pub(crate) fn warn(&mut self, now: Duration, group: Option<GroupId>, reason: String) {
        let warning = Event::Warning { group: group.map_or(0, |group| group.0), reason };
        let recent =
            if group.is_some() { &mut self.group_warnings } else { &mut self.host_warnings };
        recent.drain(..recent.partition_point(|(_, at)| now >= *at + REPEAT_WARNING_AFTER));
        if recent.iter().any(|(earlier, _)| *earlier == warning) {
            return;
        }
        if recent.len() == REMEMBERED_WARNINGS {
            // The list of recent warnings is full. If the new warning is about a group, drop it
            // instead of evicting an old warning. One fault often affects all groups. Their
            // warnings would keep evicting each other from the list, and each would then be
            // reported again.
            if group.is_some() {
                let reason = "too many warnings about groups: some are suppressed".to_owned();
                return self.warn(now, None, reason);
            }
            recent.pop_front();
        }
        recent.push_back((warning.clone(), now));
        self.events.push(warning);
    }

    pub(crate) fn publish(&mut self, status: Status, now: Duration) {
        self.has_shared_status_changed = true;
        if let Some(old) = self.shared_status.set_status(status, now) {
            self.spare_members = old.members;
        }
    }

    pub(crate) fn take_spare_members(&mut self) -> Vec<MemberStatus> {
        std::mem::take(&mut self.spare_members)
    }

    /// Releases the buffer capacity that a burst has left behind.
    pub(crate) fn shrink(&mut self) {
        self.answers.shrink_to(KEPT_ITEMS);
        self.events.shrink_to(KEPT_ITEMS);
        self.jobs.shrink_to(KEPT_ITEMS);
        self.pending_jobs.shrink_to(KEPT_ITEMS);
    }

    /// Updates the group's shared status with the indexes of the last applied entry and command.
    /// This happens before the callers of those commands get their results.
    pub(crate) fn publish_applied(&mut self, group: GroupId, applied: u64, commands: u64) {
        self.has_shared_status_changed = true;
        self.shared_status.set_applied(group.0, applied, commands);
    }

    pub(crate) fn publish_closed(&mut self, group: GroupId) {
        self.has_shared_status_changed = true;
        self.shared_status.remove(group.0);
    }

    pub(crate) fn publish_host(&mut self, contacts: Contacts) {
        self.has_shared_status_changed = true;
        self.shared_status.set_host(self.metrics.clone(), contacts);
    }

    /// Passes a copy of the group statuses to `env` if they have changed. Only an `Environment`
    /// that does not read `shared_status` directly needs the copy.
    pub(crate) fn copy_shared_status(&mut self, env: &mut dyn Environment) {
        if std::mem::take(&mut self.has_shared_status_changed) {
            env.publish(&self.shared_status.metrics());
        }
    }

    /// Passes the jobs to the environment. The results of jobs that run synchronously are added to
    /// `done`.
    pub(crate) fn deliver_jobs(&mut self, env: &mut dyn Environment, done: &mut Vec<Done>) {
        for job in self.jobs.drain(..) {
            if job.0.is_quick() {
                done.extend(env.run_now(job));
            } else {
                env.run(job);
            }
        }
    }

    pub(crate) fn deliver_events(&mut self, env: &mut dyn Environment) {
        self.events.drain(..).for_each(|event| env.event(event));
    }

    pub(crate) fn deliver_answers(&mut self, env: &mut dyn Environment) {
        if self.answers.is_empty() {
            return;
        }
        for (_, answer) in &self.answers {
            let counter = match answer.as_ref().map_err(|error| error.kind) {
                Ok(_) => &mut self.metrics.answered,
                Err(ErrorKind::OutcomeUnknown) => &mut self.metrics.unknown,
                Err(ErrorKind::Rejected) => &mut self.metrics.rejected,
                Err(_) => &mut self.metrics.not_accepted,
            };
            *counter += 1;
        }
        env.answer(&mut self.answers);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lasting_fault_of_many_groups_causes_a_bounded_number_of_warnings() {
        let mut out = Outbox::default();
        let mut count_at = |seconds| {
            let now = Duration::from_secs(seconds);
            (1..=1000).for_each(|id| out.warn(now, Some(GroupId(id)), "a fault".to_owned()));
            out.events.drain(..).count()
        };
        let limit = REMEMBERED_WARNINGS + 1;
        assert_eq!([0, 1, 60].map(&mut count_at), [limit, 0, limit]);
    }
}
