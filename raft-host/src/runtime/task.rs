//! A piece of the program's code that the pool runs: a job with a state machine, or a callback.

use std::panic::{AssertUnwindSafe, catch_unwind};

use super::Link;
use crate::calls::{Reply, lock};
use crate::engine::{Done, Job};

/// Tasks that run one at a time, in order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Lane {
    pub(super) group: u64,
    pub(super) purpose: Purpose,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    Machine,
    /// Writes a frozen copy of the state.
    Snapshot,
    Callback,
    /// Completes a [`Pending`](crate::Pending). It need not wait for the program's callbacks.
    Wake,
}

impl Lane {
    pub(super) const fn is_for_machine(self) -> bool {
        matches!(self.purpose, Purpose::Machine | Purpose::Snapshot)
    }
}

pub(super) struct Task {
    pub(super) lane: Lane,
    work: Work,
}

enum Work {
    /// A job is large, and every answer is a task that is moved several times.
    Job(Box<Job>),
    Reply(Reply),
}

impl From<Job> for Task {
    fn from(job: Job) -> Self {
        let purpose = if job.method().is_some() { Purpose::Machine } else { Purpose::Snapshot };
        Self { lane: Lane { group: job.group(), purpose }, work: Work::Job(Box::new(job)) }
    }
}

impl From<Reply> for Task {
    fn from(reply: Reply) -> Self {
        let purpose = if reply.is_for_pending() { Purpose::Wake } else { Purpose::Callback };
        Self { lane: Lane { group: reply.group(), purpose }, work: Work::Reply(reply) }
    }
}

impl Task {
    /// The method of the state machine that it calls, if any.
    pub(super) fn name(&self) -> &'static str {
        match &self.work {
            Work::Job(job) => job.method().unwrap_or_default(),
            Work::Reply(_) => "",
        }
    }

    pub(super) fn run(self, link: &Link) -> Option<Done> {
        match self.work {
            Work::Reply(reply) => reply.deliver(),
            Work::Job(job) if !link.is_closing() || job.is_last_persist() => {
                let began = job.is_apply().then(|| link.now());
                let done = job.run();
                if let Some(time) = began.map(|began| link.now().saturating_sub(began)) {
                    lock(&link.apply_times).observe(time);
                }
                return Some(done);
            }
            // A closing host drops the jobs that have not begun. The next start repeats them.
            Work::Job(job) => drop(catch_unwind(AssertUnwindSafe(|| drop(job)))),
        }
        None
    }
}
