//! Accounts for disk space between two measurements. A measurement (a survey) visits all groups, so
//! it runs only after the log has grown by a set amount, or while space is tight. `policy` decides
//! what follows from it.

pub(crate) mod policy;

use raftcore::Entries;
use raftcore_log::{Folder, Usage};

use crate::types::options::Options;
use policy::Limits;

/// Each disk sync uses at least this many bytes of the log file.
const SECTOR_BYTES: u64 = 512;

#[derive(Debug, Default)]
pub(crate) struct Space {
    pub(crate) limits: Limits,
    /// Whether, at the last sync, the log had no disk space left except its emergency reserve.
    pub(crate) is_short: bool,
    /// The unused space in the log's allocated files, in bytes, as of the last sync.
    allocated: u64,
    /// The part of the log's emergency reserve that Raft entries may not use, in bytes. It is kept
    /// for votes, and for the records that the log must write before it can free disk space.
    for_records: u64,
    segment_bytes: u64,
    /// The size of the entries that were admitted since the last sync began.
    pub(crate) admitted: u64,
    /// The expected size of the snapshots that are being saved or received.
    claimed: u64,
    /// Whether a snapshot has had to wait for those since the last tick.
    pub(crate) has_refused_claim: bool,
    /// How much the log has grown since the last survey. Applied entries count again, because after
    /// a restart `admit` has not seen them.
    pub(crate) growth: u64,
    growth_per_survey: u64,
    pub(crate) is_survey_due: bool,
    /// Whether a snapshot has failed for lack of space since the last survey.
    pub(crate) has_snapshot_failed: bool,
}

impl Space {
    pub(crate) fn new(options: &Options) -> Self {
        let log = &options.log;
        Self {
            limits: policy::plan(&Usage::default(), |_| 0, false, options).limits,
            for_records: log.reserve_bytes.max(log.segment_bytes) / 2,
            segment_bytes: log.segment_bytes,
            growth_per_survey: (log.segment_bytes / 2).min(options.snapshot_bytes / 4).max(1),
            is_survey_due: true,
            ..Self::default()
        }
    }

    /// Called after a sync has completed or failed.
    pub(crate) fn on_sync(&mut self, folder: &Folder) {
        let is_short = folder.is_space_short();
        self.is_survey_due |= is_short != self.is_short || is_short && self.admitted > 0;
        self.is_short = is_short;
        self.allocated = folder.allocated_bytes();
        self.growth += SECTOR_BYTES;
    }

    /// Looks at the free space, which other programs change too.
    pub(crate) fn tick(&mut self, folder: &Folder) {
        let Limits { free, ample, .. } = self.limits;
        let has_changed = folder.free_bytes().unwrap_or(ample).min(ample) != free.min(ample);
        self.is_survey_due |= has_changed || self.is_short || self.claimed > 0;
    }

    /// Returns whether the disk has room for `bytes` more bytes of log entries. If so, counts that
    /// space as used. A new leader's empty entry is always allowed. So is the first entry since the
    /// last sync began, unless the log is down to its emergency reserve.
    ///
    /// Entries that a commit needs (`is_needed`) may also take the room for the next snapshot.
    pub(crate) fn admit(&mut self, bytes: u64, is_needed: bool) -> bool {
        let Limits { free, spare, .. } = self.limits;
        let beyond_log = match self.is_short {
            false => spare.min(free.saturating_sub(self.claimed)) / 2,
            true if is_needed && self.claimed == 0 => {
                free / self.segment_bytes * self.segment_bytes
            }
            true => 0,
        };
        let room = self.allocated.saturating_sub(self.for_records).saturating_add(beyond_log);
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
    pub(crate) fn admit_first_of(&mut self, entries: &mut Entries, is_needed: bool) -> bool {
        let sizes = entries.iter().map(|entry| entry.data.len() as u64);
        let count = sizes.take_while(|bytes| self.admit(*bytes, is_needed)).count();
        let is_any_refused = count < entries.len();
        if is_any_refused {
            entries.truncate(count);
        }
        count > 0 || !is_any_refused
    }

    /// Whether a snapshot of `bytes` bytes may start now. It may always start if no other snapshot
    /// is in progress. Otherwise the disk must have room for this snapshot, those in progress, and
    /// two new log files. Without this limit, concurrent snapshots could fill the disk, and all
    /// fail repeatedly.
    pub(crate) const fn may_claim(&mut self, bytes: u64) -> bool {
        let all = self.claimed.saturating_add(bytes).saturating_add(2 * self.segment_bytes);
        let may = self.claimed == 0 || all <= self.limits.free;
        self.has_refused_claim |= !may;
        may
    }

    pub(crate) const fn claim(&mut self, bytes: u64) {
        self.claimed = self.claimed.saturating_add(bytes);
    }

    pub(crate) const fn has_room_for(&self, bytes: u64) -> bool {
        bytes <= self.limits.free
    }

    /// Reserves disk space for an incoming snapshot, and returns whether its transfer may start. If
    /// the snapshot does not fit, the groups are made to compact their logs, but only if that can
    /// free enough space. Without that condition, a useless compaction would run each time the
    /// sender retries, which is at every heartbeat.
    pub(crate) const fn claim_for_received(&mut self, bytes: u64) -> bool {
        let may_begin = self.has_room_for(bytes) && self.may_claim(bytes);
        if may_begin {
            self.claim(bytes);
        }
        // Measure again, so that a snapshot that can never fit is seen to fit on a larger disk.
        self.is_survey_due |= !may_begin;
        self.has_snapshot_failed |=
            self.limits.free < bytes && bytes <= self.limits.free_without_log;
        may_begin
    }

    /// Called after a snapshot or a compaction has made part of the log unnecessary. If space is
    /// tight, the host then frees as much as it can without delay.
    pub(crate) const fn on_freed(&mut self) {
        self.is_survey_due |= self.is_tight();
    }

    pub(crate) const fn is_tight(&self) -> bool {
        self.is_short || self.limits.free < self.limits.ample
    }

    pub(crate) const fn is_survey_due(&self) -> bool {
        self.is_survey_due || self.has_snapshot_failed || self.growth >= self.growth_per_survey
    }

    pub(crate) const fn on_survey(&mut self, limits: Limits, claimed: u64) {
        self.limits = limits;
        self.claimed = claimed;
        self.growth = 0;
        self.is_survey_due = false;
        self.has_snapshot_failed = false;
    }
}
