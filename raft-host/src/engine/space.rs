//! Estimates how many entries and snapshots still fit on the disk. An exact measurement of disk
//! usage (a survey) is costly, because it visits all groups. So a survey runs only when needed: for
//! example when the log has grown by a set amount, while a snapshot is in progress, or when space
//! is short. Between surveys, the host relies on the estimate.

use std::time::Duration;

use raftcore::Entries;
use raftcore_log::{Folder, Usage};

use crate::types::options::Options;

/// Each disk sync uses at least this many bytes of the log file.
const SECTOR_BYTES: u64 = 512;

#[derive(Debug, Default)]
pub(crate) struct Space {
    /// Whether, at the last sync, the log had no disk space left except its emergency reserve.
    pub(crate) is_short: bool,
    /// The unused space in the log's allocated files, in bytes, as of the last sync.
    allocated: u64,
    /// The part of the log's emergency reserve that Raft entries may not use, in bytes. It is kept
    /// for votes, and for the records that the log must write before it can free disk space.
    for_records: u64,
    segment_bytes: u64,
    /// `free` is the free disk space at the last measurement. `spare` is the part of `free` that is
    /// not needed for the next snapshot.
    free: u64,
    spare: u64,
    free_without_log: u64,
    /// The total size, in bytes, of the entries that have passed the disk space check since the
    /// last sync.
    admitted: u64,
    /// The disk space set aside for snapshots, in bytes. Each measurement of disk usage resets it
    /// to the expected size of the snapshots in progress. Each snapshot that starts later adds its
    /// expected size.
    claimed: u64,
    /// `growth` is how much the log has grown since disk usage was last measured. Once `growth`
    /// reaches `growth_per_survey`, disk usage is measured again.
    growth: u64,
    growth_per_survey: u64,
    is_survey_due: bool,
    last_survey: Duration,
    /// Whether the last measurement of disk usage found little free space.
    is_tight: bool,
    /// Whether a snapshot has failed for lack of space since disk usage was last measured.
    pub(crate) has_snapshot_failed: bool,
}

impl Space {
    pub(crate) fn new(options: &Options) -> Self {
        let log = &options.log;
        Self {
            for_records: log.reserve_bytes.max(log.segment_bytes) / 2,
            segment_bytes: log.segment_bytes,
            growth_per_survey: (log.segment_bytes / 2).min(options.snapshot_bytes / 4).max(1),
            free: u64::MAX,
            free_without_log: u64::MAX,
            is_survey_due: true,
            ..Self::default()
        }
    }

    /// Called after a sync has completed or failed.
    pub(crate) fn on_sync(&mut self, folder: &Folder) {
        let is_short = folder.is_space_short();
        self.is_survey_due |= is_short != self.is_short;
        self.is_short = is_short;
        self.allocated = folder.allocated_bytes();
        self.growth += SECTOR_BYTES;
    }

    /// Called when no write is waiting for a sync.
    pub(crate) const fn on_all_synced(&mut self) {
        self.admitted = 0;
    }

    /// Returns whether the disk has room for `bytes` more bytes of log entries. If so, counts that
    /// space as used. A new leader's empty entry is always allowed. So is the first entry since the
    /// last sync, unless the log is down to its emergency reserve (`is_short`).
    pub(crate) fn admit(&mut self, bytes: u64) -> bool {
        let spare = if self.is_short { 0 } else { self.spare / 2 };
        let room = self.allocated.saturating_sub(self.for_records) + spare;
        let fits =
            bytes == 0 || self.admitted + bytes <= room || self.admitted == 0 && !self.is_short;
        if fits {
            self.admitted += bytes;
            self.growth += bytes;
        }
        fits
    }

    /// Truncates the entries received from a leader to those that fit on the disk. Returns `false`
    /// if none fits.
    pub(crate) fn admit_first_of(&mut self, entries: &mut Entries) -> bool {
        let count = entries.iter().take_while(|entry| self.admit(entry.data.len() as u64)).count();
        let is_any_refused = count < entries.len();
        if is_any_refused {
            entries.truncate(count);
        }
        count > 0 || !is_any_refused
    }

    /// Adds the size of applied entries to `growth`. Enough growth triggers a new measurement of
    /// disk usage. After a restart, the host applies entries that an earlier process wrote. `admit`
    /// has never counted those, so they are counted here. New entries are counted in both places.
    pub(crate) const fn on_applied(&mut self, bytes: u64) {
        self.growth += bytes;
    }

    /// Whether a snapshot of `bytes` bytes may start now. It may always start if no other snapshot
    /// is in progress. Otherwise the disk must have room for this snapshot, those in progress, and
    /// two new log files. Without this limit, concurrent snapshots could fill the disk, and all
    /// fail repeatedly.
    pub(crate) const fn may_claim(&self, bytes: u64) -> bool {
        let all = self.claimed.saturating_add(bytes).saturating_add(2 * self.segment_bytes);
        self.claimed == 0 || all <= self.free
    }

    pub(crate) const fn claim(&mut self, bytes: u64) {
        self.claimed = self.claimed.saturating_add(bytes);
    }

    /// The size limit for a group's unapplied entries, so that one group cannot fill the disk that
    /// all groups share. The limit is only an eighth of the available space, because unapplied
    /// entries cost several times their own size: they enlarge the space reserved for the next
    /// snapshot, and they are copied when old log files are freed.
    pub(crate) const fn max_backlog_bytes(&self) -> u64 {
        self.free_without_log / 8
    }

    pub(crate) const fn has_room_for(&self, bytes: u64) -> bool {
        bytes <= self.free
    }

    /// Reserves disk space for an incoming snapshot, and returns whether its transfer may start. If
    /// the snapshot does not fit, the groups are made to compact their logs, but only if that can
    /// free enough space. Without that condition, a useless compaction would run each time the
    /// sender retries, which is at every heartbeat.
    pub(crate) const fn claim_for_received(&mut self, bytes: u64) -> bool {
        if !self.has_room_for(bytes) {
            self.has_snapshot_failed |= bytes <= self.free_without_log;
            self.is_survey_due = true;
            return false;
        }
        let may_begin = self.may_claim(bytes);
        if may_begin {
            self.claim(bytes);
        }
        may_begin
    }

    /// Called after a snapshot or a compaction has made part of the log unnecessary. If disk space
    /// is tight, this schedules an immediate measurement of disk usage, so that the host compacts
    /// as much as it can without delay.
    pub(crate) const fn on_freed(&mut self) {
        self.is_survey_due |= self.is_tight;
    }

    pub(crate) fn is_survey_due(&self, now: Duration, tick: Duration) -> bool {
        self.is_survey_due
            || self.has_snapshot_failed
            || self.growth >= self.growth_per_survey
            || (self.claimed > 0 || self.is_short) && now >= self.last_survey + tick
    }

    /// Records a new measurement of disk usage. `claimed` is the expected total size of the
    /// snapshots in progress. `is_tight` is whether little free space is left.
    pub(crate) fn on_survey(&mut self, usage: &Usage, claimed: u64, is_tight: bool, now: Duration) {
        self.free = usage.free_bytes.unwrap_or(u64::MAX);
        self.free_without_log = usage.free_without_log();
        self.spare = self.free.saturating_sub(usage.snapshot_room().max(claimed));
        self.claimed = claimed;
        self.growth = 0;
        self.last_survey = now;
        self.is_tight = is_tight;
        self.is_survey_due = false;
        self.has_snapshot_failed = false;
    }
}
