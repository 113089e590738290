//! A FIFO semaphore that limits how many groups do something at once.

use std::collections::BTreeSet;

use super::Queue;
use crate::engine::ids::GroupId;

#[derive(Debug, Default)]
pub(crate) struct Permits {
    running: BTreeSet<GroupId>,
    waiting: Queue,
    /// The groups that `call_next` has taken from the queue. A group must call `begin` before the
    /// next `call_next`, or it loses its place.
    called: Vec<GroupId>,
}

impl Permits {
    /// How many groups of a host may save a snapshot at once, and how many may restore one.
    const LIMIT: usize = 8;

    /// Tries to acquire a permit for `group`. On failure, queues the group and returns false.
    pub(crate) fn begin(&mut self, group: GroupId) -> bool {
        let is_next = self.waiting.is_empty() || self.called.contains(&group);
        if is_next && self.running.len() < Self::LIMIT {
            self.running.insert(group);
            return true;
        }
        self.waiting.push(group);
        false
    }

    pub(crate) fn end(&mut self, group: GroupId) {
        self.running.remove(&group);
    }

    pub(crate) fn is_running(&self, group: GroupId) -> bool {
        self.running.contains(&group)
    }

    pub(crate) fn has_next(&self) -> bool {
        self.running.len() < Self::LIMIT && !self.waiting.is_empty()
    }

    /// Removes one group from the queue for each free permit, and returns the removed groups. They
    /// may then call `begin` to acquire a permit.
    pub(crate) fn call_next(&mut self) -> &[GroupId] {
        self.called.clear();
        while self.running.len() + self.called.len() < Self::LIMIT
            && let Some(next) = self.waiting.pop()
        {
            self.called.push(next);
        }
        &self.called
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiting_groups_start_in_fifo_order() {
        let mut permits = Permits::default();
        let begun: Vec<bool> = (1..=10).map(|id| permits.begin(GroupId(id))).collect();
        assert_eq!(begun.iter().filter(|has_begun| **has_begun).count(), Permits::LIMIT);
        permits.end(GroupId(1));
        assert!(!permits.begin(GroupId(1)));
        assert_eq!(permits.call_next(), [GroupId(9)]);
        assert!(permits.begin(GroupId(9)) && !permits.has_next());
    }
}
