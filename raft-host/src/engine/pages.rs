//! The host-wide memory budget for committed entries that wait to be applied.
//!
//! A node returns committed entries in pages of about 1 MiB. While the pages of all groups exceed
//! the budget, the groups take turns. Two exceptions keep slow state machines from blocking other
//! groups: a group may always hold its share, and one group at a time may exceed the budget.

use std::collections::VecDeque;
use std::time::Duration;

use super::ids::GroupId;
use crate::options::Options;

#[derive(Debug)]
pub(crate) struct Pages {
    /// The memory limit for `bytes`. The per-group shares also add up to this limit.
    budget: u64,
    bytes: u64,
    waiting: VecDeque<GroupId>,
    /// The one group that may exceed the memory budget, and the time after which it counts as hung
    /// and the next group takes its place.
    extra: Option<(GroupId, Duration)>,
    patience: Duration,
}

impl Pages {
    pub(crate) const fn new(options: &Options) -> Self {
        let (budget, patience) = (options.log.memory_bytes / 4, options.election_timeout);
        Self { budget, bytes: 0, waiting: VecDeque::new(), extra: None, patience }
    }

    /// The total size of the committed entries that all groups hold in memory.
    pub(crate) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Whether any group may load more committed entries without queueing.
    pub(crate) fn is_free(&self) -> bool {
        self.bytes <= self.budget && self.waiting.is_empty()
    }

    /// The bytes that each group may hold without waiting, given the number of groups.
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
        self.waiting.push_back(group);
    }

    pub(crate) fn has_next(&self, now: Duration) -> bool {
        !self.waiting.is_empty()
            && (self.bytes <= self.budget || self.extra.is_none_or(|(_, until)| now >= until))
    }

    /// Returns the next queued group that may load a page of committed entries.
    pub(crate) fn call_next(&mut self, now: Duration) -> Option<GroupId> {
        self.has_next(now).then(|| self.waiting.pop_front())?
    }

    /// Records that a queued group has loaded its page of committed entries.
    pub(crate) fn on_turn(&mut self, group: GroupId, now: Duration) {
        if self.bytes > self.budget {
            self.extra = Some((group, now + self.patience));
        }
    }
}
