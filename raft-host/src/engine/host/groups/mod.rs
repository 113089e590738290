//! The groups of a host, and which of them have work. Idle groups cost no CPU time.

mod invariants;

use std::collections::BTreeSet;
use std::time::Duration;

use crate::engine::backups::is_stored;
use crate::engine::context::Context;
use crate::engine::group::{Group, Running};
use crate::engine::id_map::IdMap;
use crate::engine::ids::GroupId;
use crate::types::error::Error;

/// The maximum number of groups that are ticked, or opened, in one turn (iteration) of the event
/// loop. The limit lets the application's calls be served in between.
pub(super) const GROUPS_PER_TURN: usize = 256;

struct Slot {
    group: Group,
    /// `is_active` is whether the group is in `Groups::active`. `is_ticked` is whether the group is
    /// in `Groups::ticked`.
    is_active: bool,
    is_ticked: bool,
    /// Whether the group has had input since its last tick. If so, it gets at least one more tick.
    is_touched: bool,
    alarm: Option<Duration>,
}

#[derive(Default)]
pub(super) struct Groups {
    /// Each group with its scheduling state. The values are boxed, because a hash map has much
    /// unused capacity. The map's iteration order is arbitrary, so no decision may depend on that
    /// order.
    all: IdMap<GroupId, Box<Slot>>,
    /// The groups that the engine processes in the current turn of its event loop.
    active: Vec<GroupId>,
    /// `ticked` holds the groups that receive ticks. `to_tick` is the subset that has not received
    /// the current tick yet.
    ticked: BTreeSet<GroupId>,
    to_tick: Vec<GroupId>,
    alarms: BTreeSet<(Duration, GroupId)>,
    /// Whether a group in `active` has work that can run immediately.
    has_work: bool,
}

impl Groups {
    pub(super) fn get(&self, id: GroupId) -> Option<&Group> {
        self.all.get(&id).map(|slot| &slot.group)
    }

    pub(super) fn running(&self, id: GroupId) -> Option<&Running> {
        self.get(id)?.running()
    }

    pub(super) fn ids(&self) -> Vec<GroupId> {
        let mut ids: Vec<GroupId> = self.all.keys().copied().collect();
        ids.sort_unstable();
        ids
    }

    /// The ids of the groups that get ticks. A group that gets no ticks has no work in progress.
    pub(super) fn ticked_ids(&self) -> Vec<GroupId> {
        self.ticked.iter().copied().collect()
    }

    pub(super) fn insert(&mut self, id: GroupId, group: Group) {
        let slot =
            Slot { group, is_active: false, is_ticked: false, is_touched: false, alarm: None };
        self.all.insert(id, Box::new(slot));
        self.touch(id);
    }

    /// Returns a group for modification. Also schedules the group for the current iteration of the
    /// event loop and for the next tick.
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

    /// As [`touch`](Self::touch), for a call of the application.
    #[inline(always)]
    pub(super) fn for_call(&mut self, id: GroupId) -> Result<&mut Group, Error> {
        self.touch(id).ok_or_else(|| Error::misuse(format!("group {id} is not open")))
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

    /// Starts a new round of ticks, by queueing every group that needs ticks (`ticked`). Does
    /// nothing while groups from the previous round are still queued.
    pub(super) fn begin_tick(&mut self) {
        if self.to_tick.is_empty() {
            self.to_tick.extend(self.ticked.iter().rev());
        }
    }

    /// Wakes the groups whose timer has expired, and ticks the groups that are due for a tick. Each
    /// of the two steps handles at most `GROUPS_PER_TURN` groups; the rest wait for the next call.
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

    /// For each group that ran in this iteration of the event loop, records whether it needs ticks
    /// and when it must next be woken. Removes the groups that have finished closing.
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
            // Only active groups learn that a sync has ended. One is still due at this point if it
            // has failed, or was requested late in the turn.
            slot.is_active = has_work
                || context.disk.is_sync_due()
                || slot.group.running().is_some_and(Running::awaits_sync);
            slot.is_active
        });
    }

    /// Whether any group has work that needs another iteration of the event loop immediately.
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
