//! A unit of application code that the pool runs: a state machine job, or a batch of callbacks.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};

use super::Link;
use crate::calls::{Reply, lock};
use crate::engine::{Done, Job};

/// The maximum number of callbacks in one task.
const MAX_REPLIES: usize = 256;

/// Identifies a queue of tasks that run one at a time, in order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Lane {
    pub(super) group: u64,
    pub(super) purpose: Purpose,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    Machine,
    /// Writes a snapshot from a point-in-time copy of the state.
    Snapshot,
    Callback,
    /// Completes a [`Pending`](crate::Pending). It need not wait for the program's callbacks.
    Wake,
}

impl Lane {
    pub(super) const fn is_for_machine(self) -> bool {
        matches!(self.purpose, Purpose::Machine | Purpose::Snapshot)
    }

    /// Describes this queue's task with the given name, for a warning.
    pub(super) fn describe(self, name: &str) -> String {
        if self.is_for_machine() {
            format!("the state machine's {name}")
        } else {
            "a callback".into()
        }
    }
}

pub(super) struct Task {
    pub(super) lane: Lane,
    work: Work,
}

enum Work {
    /// Boxed, because a job is large and a task is moved several times.
    Job(Box<Job>),
    /// Results that completed together. One task per result would cost as much as a fast read.
    Replies(Vec<Reply>),
}

fn lane_of(reply: &Reply) -> Lane {
    let purpose = if reply.is_for_pending() { Purpose::Wake } else { Purpose::Callback };
    Lane { group: reply.group(), purpose }
}

impl From<Job> for Task {
    fn from(job: Job) -> Self {
        let purpose = if job.method().is_some() { Purpose::Machine } else { Purpose::Snapshot };
        Self { lane: Lane { group: job.group(), purpose }, work: Work::Job(Box::new(job)) }
    }
}

impl From<Reply> for Task {
    fn from(reply: Reply) -> Self {
        Self { lane: lane_of(&reply), work: Work::Replies(vec![reply]) }
    }
}

impl Task {
    /// Adds one of `count` replies to a list of tasks. The reply joins the last task if both belong
    /// to the same task queue.
    #[inline(always)]
    pub(super) fn add_reply(tasks: &mut Vec<Self>, reply: Reply, count: usize) {
        match tasks.last_mut() {
            Some(Self { lane, work: Work::Replies(replies) })
                if *lane == lane_of(&reply) && replies.len() < MAX_REPLIES =>
            {
                // After a few replies for one task queue, the rest are probably for that queue too,
                // so reserve space.
                if replies.len() == 4 {
                    replies.reserve_exact(count.min(MAX_REPLIES).saturating_sub(4));
                }
                replies.push(reply);
            }
            _ => tasks.push(reply.into()),
        }
    }

    /// Splits the task into one task per callback, so that each is timed separately.
    pub(super) fn split_into(self, tasks: &mut VecDeque<Self>) {
        match self.work {
            Work::Replies(replies) if replies.len() > 1 => {
                tasks.extend(replies.into_iter().map(Self::from));
            }
            _ => tasks.push_back(self),
        }
    }

    /// The name of the state machine method that the task calls, if any.
    pub(super) fn name(&self) -> &'static str {
        match &self.work {
            Work::Job(job) => job.method().unwrap_or_default(),
            Work::Replies(_) => "",
        }
    }

    pub(super) fn run(self, link: &Link) -> Option<Done> {
        match self.work {
            Work::Replies(replies) => replies.into_iter().for_each(Reply::deliver),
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
