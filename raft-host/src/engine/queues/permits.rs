//! FIFO semaphores that limit how many groups do something at once.

use std::collections::BTreeMap;

use super::Queue;
use crate::engine::ids::{GroupId, HostId};

/// A permit has this many parts.
const PARTS: u64 = 1024;

/// Lets `LIMIT` groups run at once. The default applies to saving, and to restoring, a snapshot.
#[derive(Debug, Default)]
pub(crate) struct Permits<const LIMIT: u64 = 8> {
    /// The parts that each running group has, and their sum.
    running: BTreeMap<GroupId, u64>,
    parts: u64,
    waiting: Queue,
    /// The groups that `call_next` has taken from the queue. A group must call `begin` before the
    /// next `call_next`, or it loses its place.
    called: Vec<GroupId>,
}

impl<const LIMIT: u64> Permits<LIMIT> {
    /// Tries to acquire a permit for `group`. On failure, queues the group and returns false.
    pub(crate) fn begin(&mut self, group: GroupId) -> bool {
        let is_next = self.waiting.is_empty() || self.called.contains(&group);
        if is_next && self.free() > 0 {
            self.end(group);
            self.running.insert(group, PARTS);
            self.parts += PARTS;
            return true;
        }
        self.waiting.push(group);
        false
    }

    pub(crate) fn end(&mut self, group: GroupId) {
        self.parts -= self.running.remove(&group).unwrap_or(0);
    }

    const fn free(&self) -> u64 {
        LIMIT.saturating_sub(self.parts / PARTS)
    }

    pub(crate) fn is_running(&self, group: GroupId) -> bool {
        self.running.contains_key(&group)
    }

    pub(crate) fn has_next(&self) -> bool {
        self.free() > 0 && !self.waiting.is_empty()
    }

    /// Removes one group from the queue for each free permit, and returns the removed groups. They
    /// may then call `begin` to acquire a permit.
    pub(crate) fn call_next(&mut self) -> &[GroupId] {
        self.called.clear();
        while (self.called.len() as u64) < self.free()
            && let Some(next) = self.waiting.pop()
        {
            self.called.push(next);
        }
        &self.called
    }
}

/// The groups with stubs that bring a snapshot to a host: they save it, send it, and wait for its
/// restore. Each receiving host has permits of its own, so that a slow one holds up no other.
#[derive(Debug, Default)]
pub(crate) struct Deliveries(BTreeMap<HostId, Permits<2>>);

impl Deliveries {
    pub(crate) fn begin(&mut self, group: GroupId, host: HostId) -> bool {
        self.0.entry(host).or_default().begin(group)
    }

    /// The hosts for which the group has a permit.
    pub(crate) fn hosts(&self, group: GroupId) -> impl Iterator<Item = HostId> {
        self.0.iter().filter(move |(_, permits)| permits.is_running(group)).map(|(host, _)| *host)
    }

    pub(crate) fn is_running(&self, group: GroupId, host: HostId) -> bool {
        self.0.get(&host).is_some_and(|permits| permits.is_running(group))
    }

    /// Lets a snapshot that is smaller than `unit` count as that fraction of a permit.
    pub(crate) fn set_size(&mut self, group: GroupId, host: HostId, bytes: u64, unit: u64) {
        let Some(permits) = self.0.get_mut(&host) else { return };
        let Some(parts) = permits.running.get_mut(&group) else { return };
        let new = (bytes.min(unit) * PARTS).div_ceil(unit);
        permits.parts = permits.parts + new - std::mem::replace(parts, new);
    }

    /// Returns the group's permits for the hosts that `ends` selects.
    pub(crate) fn end(&mut self, group: GroupId, ends: impl Fn(HostId) -> bool) {
        let ended = self.0.iter_mut().filter(|(host, _)| ends(**host));
        ended.for_each(|(_, permits)| permits.end(group));
    }

    pub(crate) fn has_next(&self) -> bool {
        self.0.values().any(Permits::has_next)
    }

    /// As [`Permits::call_next`], for all hosts.
    pub(crate) fn call_next(&mut self) -> impl Iterator<Item = &GroupId> {
        self.0.retain(|_, permits| !permits.running.is_empty() || !permits.waiting.is_empty());
        self.0.values_mut().flat_map(Permits::call_next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiting_groups_start_in_fifo_order() {
        let mut permits = Permits::<8>::default();
        let begun: Vec<bool> = (1..=10).map(|id| permits.begin(GroupId(id))).collect();
        assert_eq!(begun.iter().filter(|has_begun| **has_begun).count(), 8);
        permits.end(GroupId(1));
        assert!(!permits.begin(GroupId(1)));
        assert_eq!(permits.call_next(), [GroupId(9)]);
        assert!(permits.begin(GroupId(9)) && !permits.has_next());
    }
}
