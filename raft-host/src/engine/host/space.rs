//! Frees disk space: measures the disk usage, and compacts or snapshots the groups that the
//! policy selects.

use raftcore::{Index, Storage};

use super::Engine;
use crate::engine::context::Context;
use crate::engine::environment::Environment;
use crate::engine::ids::GroupId;
use crate::engine::space::policy::{self, KeptFor, Plan};
use crate::types::event::Event;

/// The log keeps old log files for reuse. It deletes these spare files if it has hardly grown for
/// this many election timeouts.
const IDLE_ELECTION_TIMEOUTS: u32 = 10;

impl Engine {
    /// Updates whether the disk is full, and reports a change to the application. The disk counts
    /// as full until it has had space for an election timeout, so that leadership does not flap.
    pub(super) fn check_space(&mut self) {
        let now = self.context.now();
        let timeout = self.context.election_timeout();
        let disk = &mut self.context.disk;
        if disk.space.is_short || disk.space.limits.is_full {
            self.deadlines.space_is_back = now + timeout;
        }
        let is_short = now < self.deadlines.space_is_back;
        if is_short != std::mem::replace(&mut disk.is_space_short, is_short) {
            let reason = if is_short { "the disk is full" } else { "the disk has space again" };
            self.context.out.event(Event::Warning { group: 0, reason: reason.to_owned() });
            self.groups.tick_all();
        }
    }

    /// Frees disk space. The event loop calls this after it has synced the log, so that compacted
    /// log files are deleted before the next snapshot starts.
    pub(super) fn free_space(&mut self, env: &mut dyn Environment) {
        let now = self.context.now();
        let is_idle = self.deadlines.free_spare_files.take_if(|at| now >= *at).is_some();
        if self.stopped.is_none() {
            let has_freed = is_idle && self.context.disk.limit_spare_files(0);
            if has_freed || self.context.disk.space.is_survey_due() {
                self.finish_background_sync(env);
                self.survey(env);
                self.sync(env);
            }
        }
        if !self.context.disk.needs_sync() {
            self.context.disk.space.admitted = 0;
        }
        self.check_space();
    }

    fn survey(&mut self, env: &mut dyn Environment) {
        let space = &self.context.disk.space;
        let is_exhausted = space.is_short || space.has_snapshot_failed;
        if is_exhausted {
            self.end_useless_transfers(env);
        }
        let mut plan = self.measure(is_exhausted);
        // Deleting spare files may free so much that nothing else is needed.
        if self.context.disk.limit_spare_files(plan.spare_files) {
            plan = self.measure(is_exhausted);
        }
        self.deadlines.free_spare_files = Some(self.context.after_timeouts(IDLE_ELECTION_TIMEOUTS));
        for (id, last) in self.context.disk.folder.old_entries(plan.kept_bytes, plan.small_bytes) {
            let id = GroupId(id);
            if self.drop_old_entries(id, last, plan.kept_for) && is_exhausted {
                self.with_running(id, |group, _| {
                    group.snapshots.on_room();
                    Ok(())
                });
            }
        }
        if self.context.settings.options.snapshots_on_demand && self.context.disk.space.is_tight() {
            // A resting group may have a whole snapshot that a stub should replace.
            for id in self.groups.ids() {
                if self.groups.running(id).is_some_and(|group| group.snapshots.has_copy()) {
                    self.groups.touch(id);
                }
            }
        }
        for id in plan.to_save {
            self.with_running(id, |group, _| {
                group.snapshots.request();
                Ok(())
            });
        }
    }

    fn measure(&mut self, is_exhausted: bool) -> Plan {
        let Context { disk, saves, settings, .. } = &mut self.context;
        let usage = disk.folder.usage();
        let applied_log = |id| self.groups.running(id).map_or(0, |it| it.snapshots.bytes_to_free());
        let plan = policy::plan(&usage, applied_log, is_exhausted, &settings.options);
        let saving = usage.groups.iter().filter(|it| saves.is_running(GroupId(it.id)));
        let saved: u64 = saving.map(|it| it.snapshot + it.uncovered).sum();
        disk.space.on_survey(plan.limits, saved.saturating_add(self.incoming.bytes()));
        plan
    }

    /// Compacts a group's log up to `last`, even if the group is not running. Returns whether that
    /// has dropped entries.
    fn drop_old_entries(&mut self, id: GroupId, last: Index, kept_for: KeptFor) -> bool {
        let disk = &mut self.context.disk;
        let Ok(storage) = disk.folder.group(id.0) else { return false };
        let needed = self.groups.running(id).and_then(|group| group.needed_after(kept_for));
        let has_dropped = storage.compact(needed.unwrap_or(last).min(last)).is_ok();
        if has_dropped {
            disk.request_sync();
            disk.space.on_freed();
        }
        has_dropped
    }

    /// Cancels two kinds of snapshot transfer, to free their files. The first is an incoming
    /// transfer whose sender has disconnected. The second is an outgoing transfer of a snapshot
    /// that is not the group's newest. Its receiver would need the newest snapshot anyway, because
    /// the log entries between the two snapshots are compacted.
    fn end_useless_transfers(&mut self, env: &mut dyn Environment) {
        self.incoming.drop_abandoned();
        let folder = &self.context.disk.folder;
        let stored = |id: GroupId| Some(folder.group(id.0).ok()?.snapshot().ok()?.index());
        for connection in self.context.snapshots.outdated(stored) {
            self.close(connection, "the disk of this host is full", env);
        }
    }
}
