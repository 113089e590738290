//! The groups of a host, and which of them have work. Idle groups cost no CPU time.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::engine::backups::is_stored;
use crate::engine::context::Context;
use crate::engine::group::Group;
use crate::engine::id_map::IdMap;
use crate::engine::ids::GroupId;

/// How many groups are ticked, or opened, in one turn of the event loop. Calls are served between
/// turns.
pub(super) const GROUPS_PER_TURN: usize = 256;

struct Slot {
    group: Group,
    /// Whether the group is in `active`, and whether it is in `ticked`.
    is_active: bool,
    is_ticked: bool,
    /// Whether the group has had input since its last tick. If so, it gets at least one more tick.
    is_touched: bool,
    alarm: Option<Duration>,
}

#[derive(Default)]
pub(super) struct Groups {
    /// The slots are boxed, because a hash map has much unused capacity. Its iteration order is
    /// arbitrary, so no decision may depend on it.
    all: IdMap<GroupId, Box<Slot>>,
    /// The groups that the engine processes in the current turn of its event loop.
    active: Vec<GroupId>,
    /// The groups that get ticks, and those among them that still await the current tick.
    ticked: BTreeSet<GroupId>,
    to_tick: Vec<GroupId>,
    alarms: BTreeSet<(Duration, GroupId)>,
    /// Whether an active group has work that can run immediately.
    has_work: bool,
}

impl Groups {
    pub(super) fn get(&self, id: GroupId) -> Option<&Group> {
        self.all.get(&id).map(|slot| &slot.group)
    }

    pub(super) fn ids(&self) -> Vec<GroupId> {
        let mut ids: Vec<GroupId> = self.all.keys().copied().collect();
        ids.sort_unstable();
        ids
    }

    /// The groups that get ticks. All other groups have nothing in flight.
    pub(super) fn ticked_ids(&self) -> Vec<GroupId> {
        self.ticked.iter().copied().collect()
    }

    pub(super) fn insert(&mut self, id: GroupId, group: Group) {
        let (is_active, is_ticked, is_touched) = (false, false, false);
        self.all
            .insert(id, Box::new(Slot { group, is_active, is_ticked, is_touched, alarm: None }));
        self.touch(id);
    }

    /// Returns a group for modification, and schedules it for this turn and the next tick.
    pub(super) fn touch(&mut self, id: GroupId) -> Option<&mut Group> {
        let slot = self.all.get_mut(&id)?;
        if !std::mem::replace(&mut slot.is_active, true) {
            self.active.push(id);
        }
        if !std::mem::replace(&mut slot.is_ticked, true) {
            self.ticked.insert(id);
        }
        slot.is_touched = true;
        Some(&mut slot.group)
    }

    /// Schedules all groups for the next tick, after a change that affects the whole host.
    pub(super) fn tick_all(&mut self) {
        for (id, slot) in &mut self.all {
            slot.is_touched = true;
            if !std::mem::replace(&mut slot.is_ticked, true) {
                self.ticked.insert(*id);
            }
        }
    }

    pub(super) fn each_active(&mut self, mut act: impl FnMut(&mut Group)) {
        for id in &self.active {
            self.all.get_mut(id).into_iter().for_each(|slot| act(&mut slot.group));
        }
    }

    /// Starts a tick, unless the previous tick is still in progress.
    pub(super) fn begin_tick(&mut self) {
        if self.to_tick.is_empty() {
            self.to_tick.extend(self.ticked.iter().rev());
        }
    }

    /// Ticks a limited number of groups, and wakes a limited number of groups whose timer has
    /// expired.
    pub(super) fn continue_tick(&mut self, context: &mut Context) {
        for _ in 0..GROUPS_PER_TURN {
            let Some(&(_, id)) = self.alarms.first().filter(|(at, _)| *at <= context.now()) else {
                break;
            };
            self.alarms.pop_first();
            self.all.get_mut(&id).into_iter().for_each(|slot| slot.alarm = None);
            self.touch(id);
        }
        for id in self.to_tick.drain(self.to_tick.len().saturating_sub(GROUPS_PER_TURN)..).rev() {
            let Some(slot) = self.all.get_mut(&id) else { continue };
            if !std::mem::replace(&mut slot.is_active, true) {
                self.active.push(id);
            }
            slot.is_touched = false;
            slot.group.tick(context);
        }
    }

    /// Records what each active group waits for, and removes the closed groups.
    pub(super) fn end_turn(&mut self, context: &mut Context) {
        self.has_work = false;
        self.active.retain(|&id| {
            let Some(slot) = self.all.get_mut(&id) else { return false };
            let is_closed = slot.group.finish_closing(false, context);
            let needs_tick = slot.is_touched || slot.group.needs_ticks();
            let alarm = slot.group.alarm(needs_tick).filter(|_| !is_closed);
            if alarm != slot.alarm {
                slot.alarm.iter().for_each(|old| _ = self.alarms.remove(&(*old, id)));
                self.alarms.extend(alarm.map(|at| (at, id)));
                slot.alarm = alarm;
            }
            if is_closed {
                context.out.shared_status.set_stored(id.0, is_stored(&context.disk.folder, id.0));
                context.out.publish_closed(id);
                self.ticked.remove(&id);
                self.all.remove(&id);
                return false;
            }
            match (std::mem::replace(&mut slot.is_ticked, needs_tick), needs_tick) {
                (false, true) => _ = self.ticked.insert(id),
                (true, false) => _ = self.ticked.remove(&id),
                _ => {}
            }
            let has_work = slot.group.has_work(context);
            self.has_work |= has_work;
            // After a failed sync, the groups stay active until the next sync.
            slot.is_active = has_work || context.disk.needs_sync();
            slot.is_active
        });
    }

    /// Whether a group has work that needs another turn immediately.
    pub(super) const fn has_work(&self) -> bool {
        self.has_work
    }

    /// When the engine must next run, to continue ticking its groups or for a group's timer.
    pub(super) fn next_alarm(&self) -> Option<Duration> {
        if self.to_tick.is_empty() {
            self.alarms.first().map(|(at, _)| *at)
        } else {
            Some(Duration::ZERO)
        }
    }
}
