//! Disk usage, and how much space must stay free.
//!
//! An application can compact the log only after taking a snapshot. If the log used up the space
//! needed for that snapshot, the disk would stay full forever. So `raftcore-host` configures the
//! log to leave that space free. The public items of this module are intended for that crate.

use std::collections::BTreeMap;
use std::ops::Range;

use raftcore::{Index, Snapshot};

use crate::error::{Error, ErrorKind};
use crate::folder::{Folder, Shared, lock};
use crate::group::{Group, Run};
use crate::sector::{self, SECTOR};
use crate::storage::GroupStorage;
use crate::writer::Writer;

/// The disk usage at one moment.
#[derive(Debug, Default)]
pub struct Usage {
    /// The free disk space in bytes, if known. It deliberately includes the space taken by new
    /// snapshot files that no log record refers to yet, and by files that wait for their removal.
    pub free_bytes: Option<u64>,
    /// The bytes written to the existing log files, plus the size of the spare files (old log files
    /// kept for reuse).
    pub log_bytes: u64,
    /// The groups that have entries or a snapshot, sorted by id.
    pub groups: Vec<GroupUsage>,
}

/// The disk usage of one group, in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub struct GroupUsage {
    /// The id of the group.
    pub id: u64,
    /// The size of the stored snapshot.
    pub snapshot: u64,
    /// The size of the log entries that the snapshot covers but that are not compacted yet, in
    /// bytes.
    pub covered: u64,
    /// The size of the committed entries that the snapshot does not cover, in bytes. Uncommitted
    /// entries are left out: room that was kept for them could prevent their own commit.
    pub uncovered: u64,
    /// Whether the group's periodic snapshots are stubs.
    pub stores_stubs: bool,
}

impl Usage {
    /// The disk space that would be free if the log took up no space, in bytes. A new snapshot that
    /// is larger than this can never fit on the disk.
    #[must_use]
    pub fn free_without_log(&self) -> u64 {
        self.free_bytes.map_or(u64::MAX, |free| free + self.log_bytes)
    }

    /// The disk space to keep free for the next snapshot of the largest group. A group's next
    /// snapshot is estimated as its current snapshot plus the entries after it. Groups whose
    /// snapshot can never fit on the disk are ignored, because keeping space for them would only
    /// take it from other groups.
    #[must_use]
    pub fn snapshot_room(&self) -> u64 {
        let possible = self.groups.iter().filter(|group| group.snapshot <= self.free_without_log());
        let largest = possible.map(|group| group.snapshot + group.uncovered).max();
        sector::sectors_for(largest.unwrap_or(0) as usize) * SECTOR as u64
    }
}

impl GroupUsage {
    fn new(id: u64, group: &Group) -> Self {
        let snapshot = group.snapshot.as_ref().map_or(0, |stored| stored.bytes);
        let mut usage = Self { id, snapshot, stores_stubs: group.stores_stubs, ..Self::default() };
        let end = group.snapshot_index().0 + 1;
        for run in group.runs.iter().take_while(|run| run.first <= group.hard_state.commit.0) {
            let sum = if run.end() <= end { &mut usage.covered } else { &mut usage.uncovered };
            *sum += u64::from(run.bytes);
        }
        usage
    }
}

impl Shared {
    fn free_bytes(&self) -> Option<u64> {
        // Read the queue first, so that a file that is removed in between is not missed.
        let queued = self.removal.queued_bytes();
        Some(self.disk.free_bytes()? + queued)
    }

    fn usage(&self) -> Usage {
        let free_bytes = self.free_bytes();
        let state = lock(&self.state);
        let groups = state.groups.iter().map(|(id, group)| GroupUsage::new(*id, group));
        let log_start = state.segments.front().map_or(0, |first| first.address);
        Usage {
            log_bytes: state.synced_address.saturating_sub(log_start) + state.spare_bytes,
            free_bytes: free_bytes.map(|free| free + state.snapshot_files.unadopted_bytes()),
            groups: groups.filter(|it| it.snapshot + it.covered + it.uncovered > 0).collect(),
        }
    }

    /// Fails if creating one more log file would leave too little free disk space for the next
    /// snapshot.
    pub(crate) fn check_snapshot_room(&self) -> Result<(), Error> {
        if !self.options.keeps_snapshot_room {
            return Ok(());
        }
        let mut usage = self.usage();
        for group in usage.groups.iter_mut().filter(|it| it.stores_stubs) {
            group.uncovered = (group.snapshot + group.uncovered).min(self.options.segment_bytes);
            group.snapshot = 0;
        }
        let room = usage.snapshot_room();
        if usage.free_bytes.is_none_or(|free| free >= room + self.options.segment_bytes) {
            return Ok(());
        }
        let reason = format!(
            "the log cannot grow, because {room} bytes are kept free for the next snapshot"
        );
        Err(Error::new(ErrorKind::Full).because(reason))
    }

    /// Fails if a write of `bytes` would leave less than `reserve_bytes` really free. Files that
    /// wait for their removal are removed first.
    pub(crate) fn check_reserve(&self, bytes: u64) -> Result<(), Error> {
        let reserve = self.options.reserve_bytes;
        let fits = || self.disk.free_bytes().is_none_or(|it| it >= reserve.saturating_add(bytes));
        if !fits() {
            self.remove_queued();
        }
        if fits() {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Full).because(format!(
            "a whole snapshot would leave less than {reserve} bytes (`reserve_bytes`) free: make \
             room for the whole state on this disk"
        )))
    }

    /// Records how much disk space is preallocated for the next batch, and how much is taken by old
    /// log files kept for reuse.
    pub(crate) fn note_allocated(&self, writer: &Writer) {
        let spare_files = writer.reserve.files.len().saturating_sub(self.options.reserve_files());
        let mut state = lock(&self.state);
        state.allocated_bytes = writer.allocated_bytes(&self.options);
        state.spare_bytes = spare_files as u64 * self.options.segment_bytes;
    }
}

impl Folder {
    /// Measures the disk usage. This walks the in-memory entry locations of all groups.
    #[doc(hidden)]
    #[must_use]
    pub fn usage(&self) -> Usage {
        self.shared.usage()
    }

    /// The groups with old entries that their snapshot covers, each with the last of these. An
    /// entry is old unless it is among the newest `kept_bytes` of all groups. Entries grow old a
    /// log file's size at a time. A group with at most `small_bytes` of covered entries has none.
    #[doc(hidden)]
    #[must_use]
    pub fn old_entries(&self, kept_bytes: u64, small_bytes: u64) -> Vec<(u64, Index)> {
        let state = lock(&self.shared.state);
        let period = |run: &Run| run.origin / self.shared.options.segment_bytes;
        let mut periods = BTreeMap::<u64, u64>::new();
        for run in state.groups.values().flat_map(|group| &group.runs) {
            *periods.entry(period(run)).or_default() += u64::from(run.bytes);
        }
        let mut kept = 0;
        while kept < kept_bytes
            && let Some((_, bytes)) = periods.pop_last()
        {
            kept += bytes;
        }
        let Some(&last_old_period) = periods.keys().next_back() else { return Vec::new() };
        let last_old = |id: u64, group: &Group| {
            let end = group.snapshot_index().0 + 1;
            let covered = group.runs.iter().take_while(|run| run.end() <= end);
            if covered.clone().map(|run| u64::from(run.bytes)).sum::<u64>() <= small_bytes {
                return None;
            }
            // After a restart, copied runs seem newer than their successors. So count the old ones.
            let count = covered.filter(|run| period(run) <= last_old_period).count();
            Some((id, Index(group.runs[count.checked_sub(1)?].end() - 1)))
        };
        state.groups.iter().filter_map(|(id, group)| last_old(*id, group)).collect()
    }

    /// The free disk space in bytes, if known. It includes the files that wait for their removal.
    #[doc(hidden)]
    #[must_use]
    pub fn free_bytes(&self) -> Option<u64> {
        self.shared.free_bytes()
    }

    /// How many bytes the next sync can write without needing free disk space.
    #[doc(hidden)]
    #[must_use]
    pub fn allocated_bytes(&self) -> u64 {
        let state = lock(&self.shared.state);
        if state.is_batch_stuck { 0 } else { state.allocated_bytes }
    }

    /// Reports how many bytes of log entries the application holds in its own memory. The log
    /// counts these bytes towards its cache limit `memory_bytes`, and shrinks its cache if
    /// necessary.
    #[doc(hidden)]
    pub fn set_lent_bytes(&self, bytes: u64) {
        let mut state = lock(&self.shared.state);
        state.lent_bytes = bytes;
        state.shrink_memory(self.shared.options.memory_bytes);
    }
}

impl GroupStorage {
    /// Sets whether the group can replace its snapshot with a small one at any time. If so, the log
    /// keeps at most the room of one log file for the group's next snapshot.
    #[doc(hidden)]
    pub fn set_stores_stubs(&self, stores_stubs: bool) {
        if let Ok(group) = lock(&self.folder().shared.state).group(self.id()) {
            group.stores_stubs = stores_stubs;
        }
    }

    /// Removes the file of a completely written snapshot, unless the snapshot has been stored in
    /// the log.
    #[doc(hidden)]
    pub fn discard_snapshot(&self, snapshot: &Snapshot) {
        let shared = &self.folder().shared;
        let Ok(Some((file, _))) = shared.resolve(&snapshot.data) else { return };
        shared.discard_staged(self.id(), file);
    }

    /// Whether reading these entries takes at most `max_bytes`.
    #[doc(hidden)]
    #[must_use]
    pub fn fits(&self, entries: Range<Index>, max_bytes: u64) -> bool {
        let state = lock(&self.folder().shared.state);
        let Some(group) = state.groups.get(&self.id()) else { return true };
        let first = group.runs.partition_point(|run| run.end() <= entries.start.0);
        let mut bytes = 0;
        group.runs.range(first..).take_while(|run| run.first < entries.end.0).all(|run| {
            bytes += u64::from(run.bytes);
            bytes <= max_bytes
        })
    }

    /// Frees the entries that the last [`fetch`](Self::fetch) has read.
    #[doc(hidden)]
    pub fn release_fetched(&self) {
        if let Ok(group) = lock(&self.folder().shared.state).group(self.id()) {
            group.release_fetched();
        }
    }
}
