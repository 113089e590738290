//! Resources that the groups of a host share, and wait for in a queue.

pub(crate) mod pages;
pub(crate) mod permits;

use std::collections::{BTreeSet, VecDeque};

use super::ids::GroupId;

/// The groups that wait, in the order of their arrival. A group waits only once.
#[derive(Debug, Default)]
struct Queue {
    order: VecDeque<GroupId>,
    groups: BTreeSet<GroupId>,
}

impl Queue {
    fn push(&mut self, group: GroupId) {
        if self.groups.insert(group) {
            self.order.push_back(group);
        }
    }

    fn pop(&mut self) -> Option<GroupId> {
        let group = self.order.pop_front()?;
        self.groups.remove(&group);
        Some(group)
    }

    fn is_empty(&self) -> bool {
        self.order.is_empty()
    }
}
