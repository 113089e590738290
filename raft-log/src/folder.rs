//! The folder: all groups of a process in one log, so that one sync makes all of them durable.
//!
//! Records gather in memory. A sync takes them as one batch and writes them in one call. Nothing
//! else is written to the log, so at most one batch can be unfinished after a crash. Two locks
//! separate the work: `state` is held for moments, `writer` while the disk works.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use raftcore::{ConfState, Entries, Entry, Index};

use crate::disk::{Disk, DiskFile};
use crate::error::{Error, ErrorKind};
use crate::group::{Group, Groups, Run, Wanted};
use crate::platform::RealDisk;
use crate::record::{self, BATCH_HEADER, Record, StoredSnapshot};
use crate::storage::{GroupStorage, Unsynced};
use crate::writer::Writer;

/// Receives a line of text about something that an operator should know.
pub type LogLine = Arc<dyn Fn(&str) + Send + Sync>;

/// How a folder is used. Start from the default and change what you need.
#[derive(Clone)]
#[non_exhaustive]
pub struct Options {
    /// The size of a log file. Old entries leave the disk file by file. Default 16 MiB.
    pub segment_bytes: u64,
    /// How much space is kept ready for what was accepted before the disk was full: at least as
    /// much as all groups can have proposed and not yet written. Default 16 MiB.
    pub reserve_bytes: u64,
    /// How much of the recent entries stays in memory. Older ones are read from the disk when a
    /// node needs them. Default 64 MiB.
    pub memory_bytes: u64,
    /// Whether a node that needs older entries waits for the disk. When off, it is told to ask
    /// again, and [`Folder::fetch`] reads them. Default on.
    pub blocking_reads: bool,
    /// Told of every unfinished write that was cut off, and of a disk that fills up.
    pub log: Option<LogLine>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            segment_bytes: 16 << 20,
            reserve_bytes: 16 << 20,
            memory_bytes: 64 << 20,
            blocking_reads: true,
            log: None,
        }
    }
}

impl Options {
    /// How many files the reserve has.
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

/// Counters since the folder was opened, and its present size.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Metrics {
    /// Batches that were written and synced.
    pub syncs: u64,
    /// What they had to say, in bytes.
    pub bytes_written: u64,
    /// Unfinished writes that were cut off when the folder was opened.
    pub unfinished_writes: u64,
    /// Files of the log that are in use.
    pub segments: u64,
    /// What recent entries take in memory, in bytes.
    pub bytes_in_memory: u64,
}

/// A folder with the log of many groups. A clone is another handle of the same folder, which is
/// closed with the last handle of it and of its groups.
#[derive(Clone)]
pub struct Folder {
    pub(crate) shared: Arc<Shared>,
}

pub(crate) struct Shared {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) options: Options,
    pub(crate) identity: u128,
    pub(crate) state: Mutex<State>,
    pub(crate) writer: Mutex<Writer>,
}

/// A file of the log.
///
/// Everything in the log has an address: how much payload lies before it, in whole sectors, from
/// the file on that was the oldest one when the folder was opened.
pub(crate) struct Segment {
    pub(crate) number: u64,
    pub(crate) file: Arc<dyn DiskFile>,
    pub(crate) first_batch: u64,
    pub(crate) address: u64,
}

/// Entries of a group in memory, from the batch at this address.
pub(crate) struct InMemory {
    group: u64,
    batch: u64,
    bytes: u64,
}

/// What a node asked for while it was on disk only.
#[derive(Default)]
pub(crate) struct Request {
    pub(crate) entries: Option<Wanted>,
    pub(crate) snapshot: bool,
}

/// Everything that is held for moments only.
pub(crate) struct State {
    pub(crate) groups: Groups,
    /// The payload of the next batch.
    pub(crate) pending: Vec<u8>,
    /// The number of the next batch, and its address.
    pub(crate) next_batch: u64,
    pub(crate) next_address: u64,
    /// Everything before this address is durable.
    pub(crate) synced_address: u64,
    pub(crate) segments: VecDeque<Segment>,
    /// The entries in memory, the oldest first. Some may be gone already.
    pub(crate) in_memory: VecDeque<InMemory>,
    /// Snapshots that were replaced and can go after the next sync.
    pub(crate) replaced: Vec<u64>,
    pub(crate) next_snapshot: u64,
    /// Snapshots that no record refers to yet, with their groups and their last entries.
    pub(crate) staged: BTreeMap<u64, (u64, Index)>,
    /// What nodes asked for and could not have at once, by group.
    pub(crate) requests: BTreeMap<u64, Request>,
    /// What [`GroupStorage::persist`] could not sync because the disk was full, by group.
    pub(crate) unsynced: BTreeMap<u64, Unsynced>,
    pub(crate) is_space_short: bool,
    /// Why the log has stopped, if it has.
    pub(crate) stopped: Option<Error>,
    pub(crate) metrics: Metrics,
}

/// A panic of the thread before leaves the state usable: it is consistent after each statement.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock()
}

impl State {
    /// Writes a record and changes the state as it says.
    pub(crate) fn write(&mut self, id: u64, record: Record) {
        record::put(&mut self.pending, id, &record);
        if record == Record::Deleted {
            self.unsynced.remove(&id);
            let group = self.groups.remove(&id);
            self.replaced.extend(group.and_then(|group| group.snapshot).map(|old| old.file));
            return;
        }
        let group = self.groups.entry(id).or_default();
        self.replaced.extend(group.apply(record, self.next_address));
    }

    /// Adopts a staged snapshot. Others of this group are of no use then, unless they are newer.
    pub(crate) fn write_snapshot(&mut self, id: u64, snapshot: StoredSnapshot, replaces_log: bool) {
        self.staged.remove(&snapshot.file);
        self.staged.retain(|&file, &mut (group, index)| {
            let is_outdated = group == id && index <= snapshot.position.index;
            if is_outdated {
                self.replaced.push(file);
            }
            !is_outdated
        });
        self.write(id, Record::Snapshot { snapshot, replaces_log });
    }

    pub(crate) fn has_pending(&self) -> bool {
        self.pending.len() > BATCH_HEADER
    }

    pub(crate) fn group(&mut self, id: u64) -> Result<&mut Group, Error> {
        let group = self.groups.get_mut(&id).map(|group| &mut **group);
        group.ok_or_else(|| Error::of_group(ErrorKind::UnknownGroup, id))
    }

    /// Fails if the log accepts no more records.
    pub(crate) fn check_open(&self) -> Result<(), Error> {
        self.stopped.clone().map_or(Ok(()), Err)
    }

    /// The file with this address, the batches in it, and the address at which they end.
    pub(crate) fn segment_of(&self, address: u64) -> Option<(&Segment, Range<u64>, u64)> {
        let after = self.segments.partition_point(|segment| segment.address <= address);
        let segment = self.segments.get(after.checked_sub(1)?)?;
        let (next_batch, end) = match self.segments.get(after) {
            Some(next) => (next.first_batch, next.address),
            None => (self.next_batch, self.synced_address),
        };
        Some((segment, segment.first_batch..next_batch, end))
    }

    /// Writes entries. They stay in memory until newer ones need the space.
    pub(crate) fn write_entries(&mut self, id: u64, entries: Entries) {
        if entries.is_empty() {
            return;
        }
        let (batch, mut bytes) = (self.next_address, 0);
        let group = self.groups.entry(id).or_default();
        record::put_entries(&mut self.pending, id, &entries, false, |record| {
            group.append(Run::new(record, batch));
            bytes += record.bytes;
        });
        self.keep(id, entries, bytes);
    }

    /// Copies a run into the next batch, unless it has changed since it was read.
    pub(crate) fn move_run(&mut self, id: u64, old: &Run, entries: Entries) {
        let Some(group) = self.groups.get_mut(&id) else { return };
        if group.run_of(Index(old.first)) == Some(old) && entries.len() == old.count as usize {
            let (batch, mut bytes) = (self.next_address, 0);
            record::put_entries(&mut self.pending, id, &entries, true, |record| {
                group.put_moved(Run::new(record, batch));
                bytes += record.bytes;
            });
            self.keep(id, entries, bytes);
        }
    }

    /// Keeps entries of the next batch in memory, whose records have this length.
    fn keep(&mut self, id: u64, entries: Entries, bytes: u32) {
        let bytes = u64::from(bytes) + (entries.len() * size_of::<Entry>()) as u64;
        self.metrics.bytes_in_memory += bytes;
        self.in_memory.push_back(InMemory { group: id, batch: self.next_address, bytes });
        if let Some(group) = self.groups.get_mut(&id) {
            group.keep(entries, self.next_address);
        }
    }

    /// Lets go of a group's durable entries up to this index. They count as in memory until older
    /// ones of other groups are gone, too.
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

    /// Lets go of the oldest entries in memory until they take no more than this. What is not yet
    /// durable stays.
    pub(crate) fn shrink_memory(&mut self, max_bytes: u64) {
        while self.metrics.bytes_in_memory > max_bytes {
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
    /// Opens a folder, and creates it if it does not exist.
    ///
    /// # Errors
    /// Each reason why a folder cannot be used has its own [`ErrorKind`].
    pub fn open(path: impl AsRef<Path>, options: &Options) -> Result<Self, Error> {
        let disk = RealDisk::open(path.as_ref()).map_err(|error| Error::io("", error))?;
        Self::open_on(Arc::new(disk), options)
    }

    /// Opens the log on a disk of the program's own, for tests and simulations.
    ///
    /// # Errors
    /// As [`open`](Self::open).
    pub fn open_on(disk: Arc<dyn Disk>, options: &Options) -> Result<Self, Error> {
        let shared = crate::open::open(disk, options.clone())?;
        Ok(Self { shared: Arc::new(shared) })
    }

    /// A random number that was drawn when the folder was created.
    #[must_use]
    pub fn identity(&self) -> u128 {
        self.shared.identity
    }

    /// Creates a group with these members from the start; with none for a node that is to be
    /// bootstrapped or joins a group. It is durable after the next sync.
    ///
    /// # Errors
    /// [`ErrorKind::GroupExists`], [`ErrorKind::Stopped`].
    pub fn create_group(&self, id: u64, members: ConfState) -> Result<GroupStorage, Error> {
        let mut state = lock(&self.shared.state);
        state.check_open()?;
        if state.groups.contains_key(&id) {
            return Err(Error::of_group(ErrorKind::GroupExists, id));
        }
        state.write(id, Record::Created(members));
        Ok(GroupStorage::new(self.clone(), id))
    }

    /// The storage of a group.
    ///
    /// # Errors
    /// [`ErrorKind::UnknownGroup`].
    pub fn group(&self, id: u64) -> Result<GroupStorage, Error> {
        lock(&self.shared.state).group(id)?;
        Ok(GroupStorage::new(self.clone(), id))
    }

    /// The ids of all groups, sorted.
    #[must_use]
    pub fn groups(&self) -> Vec<u64> {
        lock(&self.shared.state).groups.keys().copied().collect()
    }

    /// Deletes a group and everything about it. It is gone for good after the next sync.
    ///
    /// # Errors
    /// [`ErrorKind::UnknownGroup`], [`ErrorKind::Stopped`].
    pub fn delete_group(&self, id: u64) -> Result<(), Error> {
        let mut state = lock(&self.shared.state);
        state.check_open()?;
        state.group(id)?;
        state.write(id, Record::Deleted);
        Ok(())
    }

    /// Makes everything that was written before durable, in one write for all groups. Several
    /// threads may call it: who waits for another one's sync shares the next.
    ///
    /// # Errors
    /// [`ErrorKind::Full`]: nothing is lost; free some space and call it again.
    /// [`ErrorKind::Stopped`]: the folder must be opened again.
    pub fn sync(&self) -> Result<(), Error> {
        self.shared.sync()
    }

    /// Whether the reserve is all that is left of the disk. Accept no new proposals then; take a
    /// snapshot and compact the log, or free space elsewhere. Every sync looks again.
    #[must_use]
    pub fn is_space_short(&self) -> bool {
        lock(&self.shared.state).is_space_short
    }

    /// Reads the entries that nodes asked for while [`Options::blocking_reads`] is off. Returns the
    /// groups whose nodes can go on. It may take as long as the disk does and holds no lock.
    ///
    /// # Errors
    /// [`ErrorKind::Damaged`], [`ErrorKind::Io`].
    pub fn fetch(&self) -> Result<Vec<u64>, Error> {
        self.shared.fetch()
    }

    /// Counters and sizes.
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
