//! Disk usage, and how much space must stay free.
//!
//! A program can drop entries only after a snapshot. If the log used up the space for that
//! snapshot, the disk would stay full forever, so the host's log leaves it free. The public items
//! are for the host.

use std::ops::Range;

use raftcore::{Index, Snapshot};

use crate::error::{Error, ErrorKind};
use crate::folder::{Folder, Shared, lock};
use crate::group::Group;
use crate::sector::{self, SECTOR};
use crate::snapshot;
use crate::storage::GroupStorage;
use crate::writer::Writer;

/// The disk usage at one moment.
#[derive(Debug, Default)]
pub struct Usage {
    /// The free space, if known. Snapshots that are not adopted yet count as free.
    pub free_bytes: Option<u64>,
    /// The bytes written to the existing log files, plus the size of the spare files.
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
    /// The size of the entries that the snapshot covers.
    pub covered: u64,
    /// The size of the entries after the snapshot.
    pub uncovered: u64,
}

impl Usage {
    /// The space that would be free without the log: an upper bound on the size of a new snapshot.
    #[must_use]
    pub fn free_without_log(&self) -> u64 {
        self.free_bytes.map_or(u64::MAX, |free| free + self.log_bytes)
    }

    /// The space to keep free for the largest next snapshot, estimated as a group's snapshot plus
    /// its later entries. Groups whose snapshot can never fit are ignored, because keeping space
    /// for them would only take it from other groups.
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
        let mut usage = Self { id, snapshot, ..Self::default() };
        let end = group.snapshot_index().0 + 1;
        for run in &group.runs {
            let sum = if run.end() <= end { &mut usage.covered } else { &mut usage.uncovered };
            *sum += u64::from(run.bytes);
        }
        usage
    }
}

impl Shared {
    fn usage(&self) -> Usage {
        let free_bytes = self.disk.free_bytes();
        let state = lock(&self.state);
        let groups = state.groups.iter().map(|(id, group)| GroupUsage::new(*id, group));
        let log_start = state.segments.front().map_or(0, |first| first.address);
        Usage {
            log_bytes: state.synced_address.saturating_sub(log_start) + state.spare_bytes,
            free_bytes: free_bytes.map(|free| free + state.snapshot_files.unadopted_bytes()),
            groups: groups.filter(|it| it.snapshot + it.covered + it.uncovered > 0).collect(),
        }
    }

    /// Fails if another log file would use the space that the next snapshot needs.
    pub(crate) fn check_snapshot_room(&self) -> Result<(), Error> {
        if !self.options.keeps_snapshot_room {
            return Ok(());
        }
        let usage = self.usage();
        let room = usage.snapshot_room();
        if usage.free_bytes.is_none_or(|free| free >= room + self.options.segment_bytes) {
            return Ok(());
        }
        let reason = format!("{room} bytes are kept free for the next snapshot");
        Err(Error::new(ErrorKind::Full).because(reason))
    }

    /// Updates the counts of preallocated and spare bytes.
    pub(crate) fn note_allocated(&self, writer: &Writer) {
        let spare_files = writer.reserve.files.len().saturating_sub(self.options.reserve_files());
        let mut state = lock(&self.state);
        state.allocated_bytes = writer.allocated_bytes(&self.options);
        state.spare_bytes = spare_files as u64 * self.options.segment_bytes;
    }
}

impl Folder {
    /// Measures the disk usage. It scans the whole index of the log.
    #[doc(hidden)]
    #[must_use]
    pub fn usage(&self) -> Usage {
        self.shared.usage()
    }

    /// How many bytes the next sync can write without needing free disk space.
    #[doc(hidden)]
    #[must_use]
    pub fn allocated_bytes(&self) -> u64 {
        let state = lock(&self.shared.state);
        if state.is_batch_stuck { 0 } else { state.allocated_bytes }
    }

    /// Counts `bytes` of entries that the program holds towards `memory_bytes`.
    #[doc(hidden)]
    pub fn set_lent_bytes(&self, bytes: u64) {
        let mut state = lock(&self.shared.state);
        state.lent_bytes = bytes;
        state.shrink_memory(self.shared.options.memory_bytes);
    }
}

impl GroupStorage {
    /// Removes the file of a finished snapshot, unless it was adopted.
    #[doc(hidden)]
    pub fn discard_snapshot(&self, snapshot: &Snapshot) {
        let shared = &self.folder().shared;
        let Ok(Some((file, _))) = shared.resolve(&snapshot.data) else { return };
        if lock(&shared.state).snapshot_files.unstage(self.id(), file) {
            // If this fails, the next start removes the file.
            let _ = shared.disk.remove(&snapshot::file_name(file));
        }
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
