//! The invariants of the schedule of groups: no group with work is left out of a turn or a tick.

use std::collections::BTreeSet;

use super::Groups;
use crate::engine::context::Context;

impl Groups {
    pub(in crate::engine::host) fn len(&self) -> usize {
        self.all.len()
    }

    pub(in crate::engine::host) fn check(&self, context: &Context) {
        let active: BTreeSet<_> = self.active.iter().collect();
        assert_eq!(active.len(), self.active.len(), "a group is listed twice as active");
        for (id, slot) in &self.all {
            assert_eq!(slot.is_active, active.contains(id), "whether group {id} is active");
            assert_eq!(slot.is_ticked, self.ticked.contains(id), "whether group {id} gets ticks");
            assert!(slot.is_active || !slot.group.has_work(context), "group {id} misses a turn");
            assert!(slot.is_ticked || !slot.group.needs_ticks(), "group {id} misses its ticks");
        }
        let alarms = self.all.iter().filter_map(|(id, slot)| Some((slot.alarm?, *id)));
        assert_eq!(self.alarms, alarms.collect(), "the alarms of the groups");
    }
}
