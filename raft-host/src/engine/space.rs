//! Estimates how many entries and snapshots still fit on the disk between two surveys. A survey
//! measures the usage of all groups, so it runs only after enough was written, or when space is
//! short.

use std::time::Duration;

use raftcore::Entries;
use raftcore_log::{Folder, Usage};

use crate::options::Options;

/// The minimum log space that a sync uses.
const SECTOR_BYTES: u64 = 512;

#[derive(Debug, Default)]
pub(crate) struct Space {
    /// Whether only the log's emergency reserve of disk space was left at the last sync.
    pub(crate) is_short: bool,
    /// The space left in the log's allocated files at the last sync.
    allocated: u64,
    /// The part of the log's emergency reserve that is kept for votes, and for the log records that
    /// free space.
    for_records: u64,
    segment_bytes: u64,
    /// The free disk space at the last measurement (survey), and the part of it that the next
    /// snapshot does not need.
    free: u64,
    spare: u64,
    free_without_log: u64,
    /// The size of the entries that were allowed into the log since the last sync.
    admitted: u64,
    /// The expected size of the snapshots that were being written at the last disk usage survey, or
    /// have started since.
    claimed: u64,
    /// The log's growth since the last disk usage survey, and the growth at which the next survey
    /// is due.
    growth: u64,
    growth_per_survey: u64,
    is_survey_due: bool,
    last_survey: Duration,
    /// Whether the last disk usage survey found little free space.
    is_tight: bool,
    /// Whether a snapshot has failed for lack of space since the last disk usage survey.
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
        (self.is_short, self.allocated) = (is_short, folder.allocated_bytes());
        self.growth += SECTOR_BYTES;
    }

    /// Called when no write is waiting for a sync.
    pub(crate) const fn on_all_synced(&mut self) {
        self.admitted = 0;
    }

    /// Whether the next sync has room for entries of this size. A new leader's empty entry is
    /// always admitted, and so is one entry of any size unless space is short.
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

    /// Truncates a leader's entries to those that fit. Returns `false` if none fits.
    pub(crate) fn admit_first_of(&mut self, entries: &mut Entries) -> bool {
        let count = entries.iter().take_while(|entry| self.admit(entry.data.len() as u64)).count();
        let is_any_refused = count < entries.len();
        if is_any_refused {
            entries.truncate(count);
        }
        count > 0 || !is_any_refused
    }

    /// Counts applied entries as log growth too, because they may have been written before startup.
    pub(crate) const fn on_applied(&mut self, bytes: u64) {
        self.growth += bytes;
    }

    /// Whether a snapshot of this size may start. Snapshots that do not fit together would all fail
    /// repeatedly, so they run one after the other. The log may need new files meanwhile.
    pub(crate) const fn may_claim(&self, bytes: u64) -> bool {
        let all = self.claimed.saturating_add(bytes).saturating_add(2 * self.segment_bytes);
        self.claimed == 0 || all <= self.free
    }

    pub(crate) const fn claim(&mut self, bytes: u64) {
        self.claimed = self.claimed.saturating_add(bytes);
    }

    /// The limit for unapplied entries. They use disk space several times: in the room for the next
    /// snapshot, and while old files are copied. They must not fill the disk for other groups.
    pub(crate) const fn max_backlog_bytes(&self) -> u64 {
        self.free_without_log / 8
    }

    pub(crate) const fn has_room_for(&self, bytes: u64) -> bool {
        bytes <= self.free
    }

    /// Reserves space for an announced incoming snapshot, if it may start. The sender retries on
    /// each heartbeat, so the groups compact their logs only if that can free enough.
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

    /// Called when a snapshot or a compaction lets the log free space. If space is needed, it is
    /// freed immediately.
    pub(crate) const fn on_freed(&mut self) {
        self.is_survey_due |= self.is_tight;
    }

    pub(crate) fn is_survey_due(&self, now: Duration, tick: Duration) -> bool {
        self.is_survey_due
            || self.has_snapshot_failed
            || self.growth >= self.growth_per_survey
            || (self.claimed > 0 || self.is_short) && now >= self.last_survey + tick
    }

    /// Records the result of a disk usage survey: the usage, and the size of the snapshots in
    /// progress.
    pub(crate) fn on_survey(&mut self, usage: &Usage, claimed: u64, is_tight: bool, now: Duration) {
        self.free = usage.free_bytes.unwrap_or(u64::MAX);
        self.free_without_log = usage.free_without_log();
        self.spare = self.free.saturating_sub(usage.snapshot_room().max(claimed));
        (self.claimed, self.growth, self.last_survey) = (claimed, 0, now);
        (self.is_tight, self.is_survey_due, self.has_snapshot_failed) = (is_tight, false, false);
    }
}
