//! The host-wide memory budget for committed entries that wait to be applied.
//!
//! A Raft node returns committed entries in pages of about 1 MiB. When the pages of all groups
//! together exceed the memory budget, a group must wait in a queue before it loads another page.
//! Slow state machines could then block all other groups, so there are two exceptions. A group may
//! always hold its equal share of the budget, and one group at a time may exceed the budget.

use std::time::Duration;

use super::Queue;
use crate::engine::ids::GroupId;
use crate::types::options::Options;

#[derive(Debug)]
pub(crate) struct Pages {
    /// The memory budget for the unapplied committed entries of all groups, in bytes. Each group's
    /// share is this budget divided by the number of groups.
    budget: u64,
    bytes: u64,
    waiting: Queue,
    /// The one group that may currently exceed the memory budget, and the time at which its
    /// permission expires. A group that has not released its entries by that time is assumed to
    /// hang, and the permission passes to the next queued group.
    extra: Option<(GroupId, Duration)>,
    patience: Duration,
}

impl Pages {
    pub(crate) fn new(options: &Options) -> Self {
        let budget = options.log.memory_bytes / 4;
        Self {
            budget,
            bytes: 0,
            waiting: Queue::default(),
            extra: None,
            patience: options.election_timeout,
        }
    }

    /// The total size of the committed entries that all groups hold in memory.
    pub(crate) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Whether all groups may load more committed entries without waiting. That is the case if the
    /// memory budget is not exceeded, and no group is already waiting for memory.
    pub(crate) fn is_free(&self) -> bool {
        self.bytes <= self.budget && self.waiting.is_empty()
    }

    /// Each group's equal share of the budget, in bytes. A group may hold this much without
    /// waiting.
    pub(crate) fn share(&self, groups: usize) -> u64 {
        self.budget / groups.max(1) as u64
    }

    pub(crate) const fn take(&mut self, bytes: u64) {
        self.bytes += bytes;
    }

    pub(crate) fn give_back(&mut self, group: GroupId, bytes: u64) {
        self.bytes -= bytes;
        self.extra.take_if(|(holder, _)| *holder == group);
    }

    pub(crate) fn wait(&mut self, group: GroupId) {
        self.waiting.push(group);
    }

    pub(crate) fn has_next(&self, now: Duration) -> bool {
        !self.waiting.is_empty()
            && (self.bytes <= self.budget || self.extra.is_none_or(|(_, until)| now >= until))
    }

    /// Returns the next queued group that may load a page of committed entries.
    pub(crate) fn call_next(&mut self, now: Duration) -> Option<GroupId> {
        self.has_next(now).then(|| self.waiting.pop())?
    }

    /// Called when `group` leaves the queue and may load its next page of committed entries. If the
    /// memory budget is already exceeded, `group` becomes the one group that is allowed to exceed
    /// it.
    pub(crate) fn on_turn(&mut self, group: GroupId, now: Duration) {
        if self.bytes > self.budget {
            self.extra = Some((group, now + self.patience));
        }
    }
}
