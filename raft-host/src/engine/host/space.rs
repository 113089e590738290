//! Frees disk space: measures the disk usage, and compacts or snapshots the groups that the
//! `budget` module selects.

use raftcore::Storage;
use raftcore_log::Usage;

use super::Engine;
use crate::engine::environment::Environment;
use crate::engine::ids::GroupId;
use crate::engine::snapshots::budget::{self, Pressure};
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
        if disk.space.is_short {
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
        let tick = self.context.tick();
        let is_idle = self.deadlines.free_spare_files.take_if(|at| now >= *at).is_some();
        if self.stopped.is_none() {
            let has_freed = is_idle && self.context.disk.limit_spare_files(0);
            if has_freed || self.context.disk.space.is_survey_due(now, tick) {
                self.survey(env);
                self.sync(env);
            }
        }
        if !self.context.disk.needs_sync() {
            self.context.disk.space.on_all_synced();
        }
        self.check_space();
    }

    fn survey(&mut self, env: &mut dyn Environment) {
        let disk = &mut self.context.disk;
        let options = &self.context.settings.options;
        let is_exhausted = disk.space.is_short || disk.space.has_snapshot_failed;
        let mut usage = disk.folder.usage();
        // The log keeps some old files for reuse. Delete the excess ones before taking snapshots or
        // compacting, and delete all of them if the disk is full.
        let spare_files = if is_exhausted { 0 } else { budget::spare_files(&usage, options) };
        if disk.limit_spare_files(spare_files) {
            usage = disk.folder.usage();
        }
        self.deadlines.free_spare_files = Some(self.context.after_timeouts(IDLE_ELECTION_TIMEOUTS));
        let pressure_after = |freed| match is_exhausted {
            true => Pressure::Exhausted,
            false => budget::pressure(&usage, freed, options),
        };
        let pressure = pressure_after(0);
        let running = |id| self.groups.running(GroupId(id));
        let candidates = usage.groups.iter().filter_map(|it| running(it.id)?.as_candidate());
        // Entries that an existing snapshot covers can be compacted without a new snapshot. So
        // count their bytes as already freed, and take new snapshots only if disk space would still
        // be low.
        let covered = usage.groups.iter().map(|group| group.covered).sum();
        let to_save =
            budget::to_save(&candidates.collect::<Vec<_>>(), pressure_after(covered), options);
        let to_compact = budget::to_compact(&usage, pressure, options);

        if is_exhausted {
            self.end_useless_transfers(env);
        }
        let claimed = self.claimed_bytes(&usage);
        let now = self.context.now();
        self.context.disk.space.on_survey(&usage, claimed, pressure > Pressure::None, now);
        to_compact.into_iter().for_each(|id| self.drop_covered_log(id, pressure));
        for id in to_save {
            self.with_running(id, |group, _| {
                group.request_snapshot();
                Ok(())
            });
        }
    }

    /// The expected size of the snapshots that are being saved or received.
    fn claimed_bytes(&self, usage: &Usage) -> u64 {
        let saving = usage.groups.iter().filter(|it| self.context.saves.is_running(GroupId(it.id)));
        saving.map(|it| it.snapshot + it.uncovered).fold(self.incoming.bytes(), u64::saturating_add)
    }

    /// Compacts a group's log up to its snapshot, even if the group is not running.
    fn drop_covered_log(&mut self, id: GroupId, pressure: Pressure) {
        let Ok(storage) = self.context.disk.folder.group(id.0) else { return };
        let Ok(snapshot) = storage.snapshot() else { return };
        let running = self.groups.running(id);
        let needed = running.filter(|_| pressure < Pressure::Full).and_then(|it| it.needed_after());
        let last = needed.map_or(snapshot.index(), |needed| needed.min(snapshot.index()));
        // Ignore an error: there may be nothing to compact.
        if storage.compact(last).is_err() {
            return;
        }
        self.context.disk.request_sync();
        self.context.disk.space.on_freed();
        if pressure == Pressure::Exhausted {
            self.with_running(id, |group, _| {
                group.on_room_for_snapshot();
                Ok(())
            });
        }
    }

    /// Cancels two kinds of snapshot transfer, to free their files. The first is an incoming
    /// transfer whose sender has disconnected. The second is an outgoing transfer of a snapshot
    /// that is not the group's newest. Its receiver would need the newest snapshot anyway, because
    /// the log entries between the two snapshots are compacted.
    fn end_useless_transfers(&mut self, env: &mut dyn Environment) {
        self.incoming.drop_abandoned(self.context.now(), std::time::Duration::ZERO);
        let folder = &self.context.disk.folder;
        let stored = |id: GroupId| Some(folder.group(id.0).ok()?.snapshot().ok()?.index());
        for connection in self.context.snapshots.outdated(stored) {
            self.close(connection, "the disk of this host is full", env);
        }
    }
}
