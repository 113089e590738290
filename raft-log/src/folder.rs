//! The data folder. It stores all groups of a process in one log, so that one sync makes the writes
//! of all groups durable.
//!
//! Records are buffered in memory. A sync writes them as one batch, in one call. Nothing else is
//! written to the log, so at most one batch can be unfinished after a crash. There are two main
//! locks: `state` is held briefly, `writer` during disk I/O.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use raftcore::{ConfState, Entries, Entry, Index};

use crate::batch::{Batch, WriteSize};
use crate::disk::Disk;
use crate::error::{Error, ErrorKind};
use crate::group::{Group, Groups, Run, Wanted};
use crate::open_files::OpenFiles;
use crate::platform::RealDisk;
use crate::reclaim::Reclaim;
use crate::record::{self, Record, StoredSnapshot};
use crate::removal::{Obsolete, Removal, RemovalGuard};
use crate::snapshot::SnapshotFiles;
use crate::storage::{GroupStorage, Unsynced};
use crate::writer::Writer;

/// A callback that receives warnings for the operator, one line at a time.
pub type LogLine = Arc<dyn Fn(&str) + Send + Sync>;

/// Options for opening a folder. Start from the default and change what you need.
#[derive(Clone)]
#[non_exhaustive]
pub struct Options {
    /// The size of a log file, in bytes. Old entries are deleted one file at a time. A file is made
    /// larger if it must hold a very large batch of writes, or the metadata of very many groups.
    /// Default 16 MiB.
    pub segment_bytes: u64,
    /// The size of the reserve: disk space that is preallocated so that accepted writes still
    /// succeed when the disk becomes full. It should be at least the size of all groups' proposed
    /// but unwritten entries. Default 16 MiB.
    pub reserve_bytes: u64,
    /// The memory limit for caching recent entries. Older entries are read from the disk when a
    /// node needs them. Default 64 MiB.
    pub memory_bytes: u64,
    /// Whether a node that needs uncached entries blocks on the disk. If false, the storage tells
    /// the node to retry later, and [`Folder::fetch`] reads the entries. Default true.
    pub blocking_reads: bool,
    /// Receives warnings: an incomplete write was discarded, the disk is almost full, or a file
    /// cannot be created or removed.
    pub log: Option<LogLine>,
    /// If true, the log preallocates new files for `reserve_bytes` only if that leaves enough free
    /// disk space for the next snapshot.
    #[doc(hidden)]
    pub keeps_snapshot_room: bool,
    /// Whether the folder may be opened although a snapshot file is missing or truncated.
    #[doc(hidden)]
    pub allows_lost_snapshots: bool,
    /// Opens a damaged log to read its snapshots, on a disk that discards writes. The groups have
    /// no entries, and records at the damage may be missing.
    #[doc(hidden)]
    pub salvages: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            segment_bytes: 16 << 20,
            reserve_bytes: 16 << 20,
            memory_bytes: 64 << 20,
            blocking_reads: true,
            log: None,
            keeps_snapshot_room: false,
            allows_lost_snapshots: false,
            salvages: false,
        }
    }
}

impl Options {
    /// The number of preallocated log files needed to cover `reserve_bytes`.
    pub(crate) fn reserve_files(&self) -> usize {
        self.reserve_bytes.div_ceil(self.segment_bytes).max(1) as usize
    }
}

impl std::fmt::Debug for Options {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Options")
            .field("segment_bytes", &self.segment_bytes)
            .field("reserve_bytes", &self.reserve_bytes)
            .field("memory_bytes", &self.memory_bytes)
            .field("blocking_reads", &self.blocking_reads)
            .finish_non_exhaustive()
    }
}

/// Metrics of a data folder: counters since it was opened, and its current disk and memory usage.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Metrics {
    /// The number of batches written and synced.
    pub syncs: u64,
    /// The total payload of the synced batches, in bytes.
    pub bytes_written: u64,
    /// The number of incomplete writes that were discarded when the folder was opened.
    pub unfinished_writes: u64,
    /// The number of log files in use.
    pub segments: u64,
    /// The memory used by cached entries, in bytes.
    pub bytes_in_memory: u64,
}

/// A folder with the log of many groups. A clone is another handle to the same folder. The folder
/// is closed when its last handle and the last [`GroupStorage`] are dropped.
#[derive(Clone)]
pub struct Folder {
    /// This field is dropped first, so that the thread ends before the folder is unlocked.
    _removal: Arc<RemovalGuard>,
    pub(crate) shared: Arc<Shared>,
}

pub(crate) struct Shared {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) options: Options,
    pub(crate) identity: u128,
    pub(crate) state: Mutex<State>,
    pub(crate) writer: Mutex<Writer>,
    /// Held during a sync of the folder. The system may report an error to only one of two
    /// concurrent syncs.
    pub(crate) folder_sync: Mutex<()>,
    /// Held while a snapshot checks the free space and takes some, so that no two take the same.
    pub(crate) free_space: Mutex<()>,
    pub(crate) removal: Arc<Removal>,
}

/// A file of the log.
///
/// An address is a position in the whole log, across all its files. Address zero is the start of
/// the file that was the oldest when the data folder was opened. Addresses count payload bytes,
/// with each batch rounded up to whole sectors.
pub(crate) struct Segment {
    pub(crate) number: u64,
    /// The length of the file.
    pub(crate) bytes: u64,
    pub(crate) first_batch: u64,
    pub(crate) address: u64,
}

/// An element of the log cache's eviction queue. It stands for the cached log entries that one
/// group wrote in one batch.
pub(crate) struct InMemory {
    group: u64,
    batch: u64,
    bytes: u64,
}

/// A node's request for data that is not cached and must be read from disk.
#[derive(Default)]
pub(crate) struct Request {
    pub(crate) entries: Option<Wanted>,
    pub(crate) snapshot: bool,
}

/// The in-memory state of an open data folder. Its lock is held only briefly.
pub(crate) struct State {
    pub(crate) groups: Groups,
    /// The payload of the next batch.
    pub(crate) pending: Vec<u8>,
    /// Batches that reached the size limit, or that [`Folder::seal`] closed, before a sync wrote
    /// them. They precede the pending batch.
    pub(crate) sealed: VecDeque<Batch>,
    pub(crate) max_batch_bytes: u64,
    /// An upper bound on the encoded size of all groups' metadata records, in bytes. Invariant: it
    /// equals the sum of [`Group::summary_bytes`] over all groups.
    pub(crate) summary_bytes: u64,
    pub(crate) reclaim: Reclaim,
    /// The sequence number of the next batch, and the address (byte position in the log) at which
    /// it starts.
    pub(crate) next_batch: u64,
    pub(crate) next_address: u64,
    /// Everything before this byte position in the log is durable.
    pub(crate) synced_address: u64,
    /// The files of the log, oldest first. A file leaves this list before it is removed or renamed.
    pub(crate) segments: VecDeque<Segment>,
    pub(crate) open_files: OpenFiles,
    /// The eviction queue of cached entries, oldest first. Some may already be evicted.
    pub(crate) in_memory: VecDeque<InMemory>,
    /// The files of replaced snapshots. They can be deleted after the next sync.
    pub(crate) replaced: Vec<Obsolete>,
    pub(crate) snapshot_files: SnapshotFiles,
    /// The pending read requests of nodes, by group.
    pub(crate) requests: BTreeMap<u64, Request>,
    /// The writes that [`GroupStorage::persist`] could not sync yet, by group.
    pub(crate) unsynced: BTreeMap<u64, Unsynced>,
    /// Two flags for a full disk. `is_space_short`: the reserve of preallocated files could not be
    /// refilled. `is_batch_stuck`: a batch cannot be written until space is freed.
    pub(crate) is_space_short: bool,
    pub(crate) is_batch_stuck: bool,
    /// The preallocated bytes that the next batch can use without needing free disk space.
    pub(crate) allocated_bytes: u64,
    /// The total size of the spare log files: preallocated files that are kept in addition to the
    /// configured reserve of disk space.
    pub(crate) spare_bytes: u64,
    /// The memory used by entries that the application still holds, in bytes. It counts towards the
    /// cache limit.
    pub(crate) lent_bytes: u64,
    /// The error that stopped the log, if any.
    pub(crate) stopped: Option<Error>,
    pub(crate) metrics: Metrics,
}

/// Ignores lock poisoning: the state is consistent after each statement.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock()
}

impl Shared {
    /// Adds the folder's path to an error.
    pub(crate) fn locate(&self, error: Error) -> Error {
        error.in_folder(self.disk.path())
    }

    pub(crate) fn report(&self, line: &str) {
        if let Some(log) = &self.options.log {
            log(line);
        }
    }

    /// Reports an error through the warning callback. Used for errors that cannot be returned to a
    /// caller.
    pub(crate) fn report_error(&self, what: &str, error: Error) {
        self.report(&format!("{what}: {}", self.locate(error)));
    }
}

impl State {
    /// Appends a record to the pending batch, and applies it to the group's in-memory state. The
    /// caller must call `make_room` first.
    pub(crate) fn write(&mut self, id: u64, record: Record) {
        record::put(&mut self.pending, id, &record);
        let group = self.groups.entry(id).or_default();
        if let Record::HardState(_) = record {
            // Fast path for hard state records, which most writes include. Skip the space
            // accounting below, because a hard state does not affect it.
            group.apply(record, self.next_address);
            return;
        }
        if !matches!(record, Record::Created(_)) {
            self.summary_bytes -= group.summary_bytes();
        }
        group.runs_dropped_by(&record).for_each(|run| self.reclaim.on_dropped(run));
        let bytes = group.snapshot.as_ref().map_or(0, |stored| stored.bytes);
        let unused = if record == Record::Deleted {
            self.unsynced.remove(&id);
            self.groups.remove(&id).and_then(|group| group.snapshot).map(|old| old.file)
        } else {
            let unused = group.apply(record, self.next_address);
            self.summary_bytes += group.summary_bytes();
            unused
        };
        let unused = unused.filter(|file| self.snapshot_files.release(*file));
        self.replaced.extend(unused.map(|number| Obsolete { number, bytes }));
    }

    /// Makes a staged snapshot the group's current snapshot. A staged snapshot has been written to
    /// a file, but is not recorded in the log yet. The group's other staged snapshots are discarded
    /// unless they are newer.
    pub(crate) fn write_snapshot(&mut self, id: u64, snapshot: StoredSnapshot, replaces_log: bool) {
        self.replaced.extend(self.snapshot_files.adopt(id, &snapshot));
        self.write(id, Record::Snapshot { snapshot, replaces_log });
    }

    /// The byte position in the log that a sync must reach to cover all writes so far. The writes
    /// are durable once `synced_address` reaches it.
    pub(crate) fn end_address(&self) -> u64 {
        self.next_address + u64::from(self.has_pending())
    }

    pub(crate) fn group(&mut self, id: u64) -> Result<&mut Group, Error> {
        let group = self.groups.get_mut(&id).map(|group| &mut **group);
        group.ok_or_else(|| Error::of_group(ErrorKind::UnknownGroup, id))
    }

    /// Fails if the log accepts no more records.
    pub(crate) fn check_open(&self) -> Result<(), Error> {
        self.stopped.clone().map_or(Ok(()), Err)
    }

    /// Returns the log file that contains `address`, the range of batch numbers in that file, and
    /// the address at which its synced batches end.
    pub(crate) fn segment_of(&self, address: u64) -> Option<(&Segment, Range<u64>, u64)> {
        let after = self.segments.partition_point(|segment| segment.address <= address);
        let segment = self.segments.get(after.checked_sub(1)?)?;
        let (next_batch, end) = match self.segments.get(after) {
            Some(next) => (next.first_batch, next.address),
            None => (self.next_batch, self.synced_address),
        };
        Some((segment, segment.first_batch..next_batch, end))
    }

    /// Appends entries to the pending batch, and caches them until newer entries evict them.
    pub(crate) fn write_entries(&mut self, id: u64, entries: Entries) {
        if entries.is_empty() {
            return;
        }
        let batch = self.next_address;
        let mut bytes = 0;
        let group = self.groups.entry(id).or_default();
        record::put_entries(&mut self.pending, id, &entries, false, |record| {
            group.append(Run::new(record, batch));
            bytes += record.bytes;
        });
        self.keep(id, entries, bytes);
    }

    /// Copies `entries` into the next batch. They were read from `old`, a `Run` of consecutive
    /// entries on disk. Does nothing if that `Run` has changed since they were read.
    pub(crate) fn move_run(&mut self, id: u64, old: &Run, entries: Entries) {
        let Some(group) = self.groups.get_mut(&id) else { return };
        if group.run_of(Index(old.first)) == Some(old) && entries.len() == old.count as usize {
            let batch = self.next_address;
            let mut bytes = 0;
            record::put_entries(&mut self.pending, id, &entries, true, |record| {
                group.put_moved(Run { origin: old.origin, ..Run::new(record, batch) });
                bytes += record.bytes;
            });
            self.keep(id, entries, bytes);
        }
    }

    /// Adds entries to the in-memory cache. They belong to the batch that is written next. `bytes`
    /// is the length of their log records.
    fn keep(&mut self, id: u64, entries: Entries, bytes: u32) {
        let bytes = u64::from(bytes) + (entries.len() * size_of::<Entry>()) as u64;
        self.metrics.bytes_in_memory += bytes;
        self.in_memory.push_back(InMemory { group: id, batch: self.next_address, bytes });
        if let Some(group) = self.groups.get_mut(&id) {
            group.keep(entries, self.next_address);
        }
    }

    /// Evicts a group's durable entries up to `index` from the cache. They still count towards the
    /// memory limit until the older entries of all groups are evicted too, because memory is
    /// tracked in one queue for all groups, in write order.
    pub(crate) fn release(&mut self, id: u64, index: Index) {
        if let Some(group) = self.groups.get_mut(&id) {
            group.release(index, self.synced_address);
        }
        while let Some(oldest) = self.in_memory.front()
            && !self.groups.get(&oldest.group).is_some_and(|it| it.has_in_memory(oldest.batch))
        {
            self.metrics.bytes_in_memory -= oldest.bytes;
            self.in_memory.pop_front();
        }
    }

    /// Evicts the oldest entries until the cache is within `max_bytes`. Entries that are not
    /// durable yet are never evicted.
    pub(crate) fn shrink_memory(&mut self, max_bytes: u64) {
        while self.metrics.bytes_in_memory > max_bytes.saturating_sub(self.lent_bytes) {
            let oldest = self.in_memory.front().filter(|it| it.batch < self.synced_address);
            let Some(&InMemory { group, batch, bytes }) = oldest else { return };
            if let Some(group) = self.groups.get_mut(&group) {
                group.forget(batch);
            }
            self.metrics.bytes_in_memory -= bytes;
            self.in_memory.pop_front();
        }
    }
}

impl Folder {
    /// Opens a folder, and creates it if it does not exist. The path is resolved once: a later
    /// change of the working directory or of a symbolic link has no effect.
    ///
    /// # Errors
    /// If the data folder cannot be used, the error's [`ErrorKind`] gives the reason.
    pub fn open(path: impl AsRef<Path>, options: &Options) -> Result<Self, Error> {
        let path = path.as_ref();
        let opened = RealDisk::open(path).and_then(|disk| Self::open_on(Arc::new(disk), options));
        opened.map_err(|error| error.in_folder(Some(path)))
    }

    /// Opens the log on a custom [`Disk`], for tests and simulations.
    ///
    /// # Errors
    /// Returns the same errors as [`open`](Self::open).
    pub fn open_on(disk: Arc<dyn Disk>, options: &Options) -> Result<Self, Error> {
        let shared = crate::open::open(disk, options.clone())?;
        Ok(Self { _removal: Arc::new(RemovalGuard(Arc::clone(&shared.removal))), shared })
    }

    /// The folder's id: a random number generated when the folder was created.
    #[must_use]
    pub fn identity(&self) -> u128 {
        self.shared.identity
    }

    /// Creates a group with these initial members. Pass no members for a node that will be
    /// bootstrapped or will join a group. The group is durable after the next sync.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::GroupExists`], [`ErrorKind::Stopped`] or [`ErrorKind::TooLarge`].
    pub fn create_group(&self, id: u64, members: ConfState) -> Result<GroupStorage, Error> {
        let mut state = lock(&self.shared.state);
        state.check_open()?;
        if state.groups.contains_key(&id) {
            return Err(Error::of_group(ErrorKind::GroupExists, id));
        }
        let lasting = record::membership_bytes(&members) + 2 * record::FIXED_BYTES;
        state.make_room(id, WriteSize { lasting, ..WriteSize::default() })?;
        state.write(id, Record::Created(members));
        Ok(GroupStorage::new(self.clone(), id))
    }

    /// The storage of a group.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::UnknownGroup`] if the data folder has no group with this id.
    pub fn group(&self, id: u64) -> Result<GroupStorage, Error> {
        lock(&self.shared.state).group(id)?;
        Ok(GroupStorage::new(self.clone(), id))
    }

    /// The ids of all groups, sorted.
    #[must_use]
    pub fn groups(&self) -> Vec<u64> {
        lock(&self.shared.state).groups.keys().copied().collect()
    }

    /// Deletes a group with all its data. The deletion is durable after the next sync.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::UnknownGroup`] or [`ErrorKind::Stopped`].
    pub fn delete_group(&self, id: u64) -> Result<(), Error> {
        let mut state = lock(&self.shared.state);
        state.check_open()?;
        state.group(id)?;
        state.make_room(id, WriteSize::FIXED)?;
        state.write(id, Record::Deleted);
        Ok(())
    }

    /// Makes all writes from before this call durable, in one disk write for all groups. It does
    /// not wait for writes that are made after the call begins. Several threads may call `sync` at
    /// once. If a sync is already running, the waiting callers share the next one.
    ///
    /// Some syncs also free old log files, by copying their live entries to the end of the log. One
    /// sync copies at most about the size of one log file, plus twice the bytes that it was asked
    /// to write. On a real disk that is not nearly full, large deletions continue on a thread after
    /// the sync has returned.
    ///
    /// # Errors
    /// If [`Error::is_retryable`] is true, as for [`ErrorKind::Full`], nothing is lost: call `sync`
    /// again later. After [`ErrorKind::Stopped`], reopen the data folder.
    pub fn sync(&self) -> Result<(), Error> {
        self.shared.sync().map_err(|error| self.shared.locate(error))
    }

    /// Closes the pending batch, so that another thread can write exactly these records with
    /// [`sync_sealed`](Self::sync_sealed). Returns the address at which the batch ends. Returns
    /// `None` unless that one write is all that is due: call [`sync`](Self::sync) then, which also
    /// begins and frees files, and retries on a full disk. Waits for a sync that is running.
    #[doc(hidden)]
    #[must_use]
    pub fn seal(&self) -> Option<u64> {
        let mut writer = lock(&self.shared.writer);
        let mut state = lock(&self.shared.state);
        let has_other_work = state.reclaim.is_due
            || writer.reserve.failure.is_some()
            || state.synced_address < state.next_address;
        if has_other_work || !state.has_pending() {
            return None;
        }
        let batch = state.take_batch(std::mem::take(&mut writer.payload), writer.room());
        let may_free_files = batch.oldest_needed.is_some();
        state.sealed.push_back(batch);
        (!may_free_files).then_some(state.next_address)
    }

    /// Makes the batch durable for which [`seal`](Self::seal) has returned `end`, and no later one.
    ///
    /// # Errors
    /// Returns the same errors as [`sync`](Self::sync).
    #[doc(hidden)]
    pub fn sync_sealed(&self, end: u64) -> Result<(), Error> {
        let written = self.shared.write_up_to(&mut lock(&self.shared.writer), end);
        written.map(drop).map_err(|error| self.shared.locate(error))
    }

    /// Whether the disk is full: either only the log's preallocated reserve is left, or a sync has
    /// failed for lack of space. If so, stop accepting proposals, then take a snapshot and compact
    /// the log, or free space elsewhere. Every sync updates this flag.
    #[must_use]
    pub fn is_space_short(&self) -> bool {
        let state = lock(&self.shared.state);
        state.is_space_short || state.is_batch_stuck
    }

    /// Reads from disk the entries that Raft nodes did not find in the cache. This is needed when
    /// [`Options::blocking_reads`] is off. Returns the ids of the groups whose nodes can continue.
    /// The call blocks on the disk, but holds no lock while it waits.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Damaged`] or [`ErrorKind::Io`].
    pub fn fetch(&self) -> Result<Vec<u64>, Error> {
        self.shared.fetch()
    }

    /// Returns the data folder's current counters and sizes.
    #[must_use]
    pub fn metrics(&self) -> Metrics {
        let state = lock(&self.shared.state);
        Metrics { segments: state.segments.len() as u64, ..state.metrics }
    }
}

impl std::fmt::Debug for Folder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Folder").field("metrics", &self.metrics()).finish_non_exhaustive()
    }
}
