//! Snapshots: each in a file of its own, written and read as a stream.
//!
//! A new snapshot file is first *staged*: it exists, but no log record refers to it. The file is
//! *adopted* when a log record that refers to it is written. Adoption is atomic with the other
//! records in the same batch. The `data` field of a [`Snapshot`] can hold a reference to
//! the file instead of the file's contents. The transport then streams the file.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use raftcore::{ConfState, Index, Position, Snapshot};

use crate::disk::{Disk, DiskFile};
use crate::error::{Error, ErrorKind};
use crate::folder::{Folder, Shared, lock};
use crate::group::Groups;
use crate::record::StoredSnapshot;
use crate::removal::{Obsolete, Removal};
use crate::sector::{self, Content, PAYLOAD, SECTOR};

/// The prefix that marks snapshot data as a reference to a snapshot file, rather than the contents.
const REFERENCE: &[u8; 16] = b"raftcore-snap-1\0";
/// The number of snapshot payload bytes that are read or written at a time.
const PART: usize = 2048 * PAYLOAD;
/// A snapshot is synced each time that its file has grown by this much. One sync of gigabytes would
/// hold up the syncs of the log, and of any database on the same disk.
const SYNC_BYTES: u64 = 32 << 20;
/// How many numbers for snapshot files each batch of the log makes available. A process would have
/// to create more files than this for each batch that it writes, on average, to use them up.
const NUMBERS_PER_BATCH: u64 = 1_000_000;

/// Whether a snapshot's `data` is only a reference to a snapshot file. If so, the transport has to
/// stream the contents, which it can read with
/// [`GroupStorage::open_snapshot`](crate::GroupStorage::open_snapshot).
#[must_use]
pub fn is_reference(data: &[u8]) -> bool {
    data.starts_with(REFERENCE)
}

pub(crate) fn file_name(number: u64) -> String {
    format!("{number:010}.snapshot")
}

pub(crate) fn number(name: &str) -> Option<u64> {
    let number = name.strip_suffix(".snapshot")?.parse().ok()?;
    (file_name(number) == name).then_some(number)
}

/// The file length for a snapshot with this many bytes of data.
const fn file_bytes(bytes: u64) -> u64 {
    bytes.div_ceil(PAYLOAD as u64) * SECTOR as u64
}

/// Fails if a snapshot's file is missing or truncated.
pub(crate) fn check_file(disk: &dyn Disk, stored: &StoredSnapshot) -> Result<(), Error> {
    let name = file_name(stored.file);
    match disk.open(&name).and_then(|file| file.bytes()) {
        Ok(bytes) if bytes < file_bytes(stored.bytes) => Err(Error::damaged(&name, bytes, None)),
        Ok(_) => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(Error::missing(&name)),
        Err(error) => Err(Error::io(&name, error)),
    }
}

/// Tracks which group owns each snapshot file. A file is removed when its group stores a newer
/// snapshot.
pub(crate) struct SnapshotFiles {
    next_number: u64,
    /// The snapshot files that no log record refers to yet. Maps (group, file number) to the
    /// snapshot's last index and its length.
    staged: BTreeMap<(u64, u64), (Index, u64)>,
    /// Reference counts of the snapshot files that several groups share. Release 0.1.1 allowed such
    /// sharing.
    shared: BTreeMap<u64, usize>,
    /// The total size of the snapshot files that are still being written.
    unfinished_bytes: u64,
}

impl SnapshotFiles {
    /// Initialises the tracking of snapshot files from the data folder's file names, each group's
    /// stored snapshot, and the number of the log's next batch.
    pub(crate) fn new(names: &[String], groups: &Groups, next_batch: u64) -> Self {
        let mut shared = BTreeMap::new();
        for stored in groups.values().filter_map(|group| group.snapshot.as_ref()) {
            *shared.entry(stored.file).or_default() += 1;
        }
        // A new file must not get a number that any record has named, because a salvage can find
        // the record of a deleted group. The log has forgotten such numbers, so skip all that its
        // batches could have used. The first batch is empty.
        let skipped = next_batch.saturating_sub(2).saturating_mul(NUMBERS_PER_BATCH);
        let known = names.iter().filter_map(|name| number(name)).chain(shared.keys().copied());
        let next_number = known.fold(skipped.min(u64::MAX / 2), u64::max) + 1;
        shared.retain(|_, groups| *groups > 1);
        Self { next_number, staged: BTreeMap::new(), shared, unfinished_bytes: 0 }
    }

    /// The total size of the snapshot files that no log record refers to yet, including files that
    /// are still being written.
    pub(crate) fn unadopted_bytes(&self) -> u64 {
        self.unfinished_bytes + self.staged.values().map(|(_, bytes)| bytes).sum::<u64>()
    }

    /// Whether the file of `snapshot` is staged for `group`, and has the expected length. A staged
    /// file is completely written, but no log record refers to it yet. The file stops being staged
    /// when a newer snapshot supersedes it.
    pub(crate) fn is_staged(&self, group: u64, snapshot: &StoredSnapshot) -> bool {
        self.staged.get(&(group, snapshot.file)).is_some_and(|(_, bytes)| *bytes == snapshot.bytes)
    }

    /// Stops tracking a staged snapshot file (one that no log record refers to yet). Returns the
    /// file if it was still staged.
    fn unstage(&mut self, group: u64, number: u64) -> Option<Obsolete> {
        self.staged.remove(&(group, number)).map(|(_, bytes)| Obsolete { number, bytes })
    }

    /// Called when a log record starts to refer to the file of `snapshot`. Removes that file from
    /// the staged (written but unreferenced) files. The group's other staged files become obsolete
    /// unless they are newer than `snapshot`. Returns the obsolete files, which the caller must
    /// delete.
    pub(crate) fn adopt(&mut self, group: u64, snapshot: &StoredSnapshot) -> Vec<Obsolete> {
        self.unstage(group, snapshot.file);
        let staged = self.staged.range((group, 0)..=(group, u64::MAX));
        let outdated = staged.filter(|(_, (index, _))| *index <= snapshot.position.index);
        let outdated: Vec<u64> = outdated.map(|((_, file), _)| *file).collect();
        outdated.into_iter().filter_map(|file| self.unstage(group, file)).collect()
    }

    /// Drops one group's reference to a snapshot file. Returns whether the file can be deleted.
    pub(crate) fn release(&mut self, file: u64) -> bool {
        self.shared.get_mut(&file).is_none_or(|groups| {
            *groups -= 1;
            *groups == 0
        })
    }
}

impl Shared {
    /// Encodes a reference to a snapshot file, which a message carries instead of the snapshot's
    /// contents. It holds the data folder's id, the file number and the length.
    pub(crate) fn reference(&self, file: u64, bytes: u64) -> Bytes {
        let mut out = REFERENCE.to_vec();
        out.extend(self.identity.to_le_bytes());
        out.extend(file.to_le_bytes());
        out.extend(bytes.to_le_bytes());
        out.into()
    }

    /// Decodes a snapshot's `data` as a reference to a file in this data folder, and returns the
    /// file's number and length. Returns `None` if `data` holds the snapshot's contents instead.
    pub(crate) fn resolve(&self, data: &[u8]) -> Result<Option<(u64, u64)>, Error> {
        let Some(rest) = data.strip_prefix(REFERENCE) else { return Ok(None) };
        let (identity, rest) = rest.split_at_checked(16).unwrap_or_default();
        if identity != self.identity.to_le_bytes() || rest.len() != 16 {
            // The reference is to a file in another data folder. That happens if another member
            // sent its snapshot's file reference instead of streaming the snapshot's contents.
            return Err(self.locate(Error::new(ErrorKind::UnknownSnapshot)));
        }
        let number = |bytes: &[u8]| bytes.iter().rev().fold(0, |n, byte| n << 8 | u64::from(*byte));
        Ok(Some((number(&rest[..8]), number(&rest[8..]))))
    }

    /// Reads a whole snapshot into memory.
    pub(crate) fn read_snapshot(&self, stored: &StoredSnapshot) -> Result<Bytes, Error> {
        let mut data = Vec::with_capacity(stored.bytes as usize);
        let mut reader = self.open_snapshot(stored.file, stored.bytes)?;
        reader.read_to_end(&mut data).map_err(|error| Error::io(&file_name(stored.file), error))?;
        Ok(data.into())
    }

    pub(crate) fn open_snapshot(&self, number: u64, bytes: u64) -> Result<SnapshotReader, Error> {
        let name = file_name(number);
        let file =
            self.open_or_evict(|| self.disk.open(&name)).map_err(|error| match error.kind() {
                io::ErrorKind::NotFound => {
                    Error { file: name.clone(), ..Error::new(ErrorKind::UnknownSnapshot) }
                }
                _ => Error::io(&name, error),
            });
        let file = file.map_err(|error| self.locate(error))?;
        let file = SnapshotFile::new(file, number, Some(&self.removal));
        Ok(SnapshotReader::new(file, bytes, self.disk.path()))
    }

    /// Removes a snapshot file if it is still staged.
    pub(crate) fn discard_staged(&self, group: u64, number: u64) {
        let file = lock(&self.state).snapshot_files.unstage(group, number);
        self.remove_snapshots(file.as_slice());
    }
}

/// An open snapshot file. Dropping it does not wait for the file's blocks to be freed.
pub(crate) struct SnapshotFile {
    /// `None` only while this value is dropped.
    file: Option<Arc<dyn DiskFile>>,
    number: u64,
    removal: Option<Arc<Removal>>,
}

impl SnapshotFile {
    pub(crate) fn new(
        file: Arc<dyn DiskFile>,
        number: u64,
        removal: Option<&Arc<Removal>>,
    ) -> Self {
        Self { file: Some(file), number, removal: removal.cloned() }
    }
}

impl Deref for SnapshotFile {
    type Target = dyn DiskFile;

    fn deref(&self) -> &Self::Target {
        self.file.as_deref().expect("the file is open until it is dropped")
    }
}

impl Drop for SnapshotFile {
    fn drop(&mut self) {
        if let Some((removal, file)) = self.removal.as_ref().zip(self.file.take()) {
            removal.close_snapshot(self.number, file);
        }
    }
}

/// A snapshot that is being written. Dropping it before [`finish`](Self::finish) removes the file.
/// After a failed write every call fails, because the contents have a gap: start a new snapshot.
/// A write waits for a sync after each 32 MiB.
pub struct SnapshotWriter {
    file: SnapshotFile,
    folder: Folder,
    group: u64,
    position: Position,
    conf_state: ConfState,
    /// Buffered data that is not written to the file yet.
    part: Vec<u8>,
    bytes: u64,
    /// The number of bytes that this file contributes to [`SnapshotFiles::unfinished_bytes`].
    file_bytes: u64,
    leaves_reserve: bool,
    failure: Option<Box<Error>>,
    is_finished: bool,
}

impl SnapshotWriter {
    pub(crate) fn new(
        folder: Folder,
        group: u64,
        position: Position,
        conf_state: ConfState,
    ) -> Result<Self, Error> {
        let shared = &folder.shared;
        let mut state = lock(&shared.state);
        state.check_open()?;
        let number = state.snapshot_files.next_number;
        state.snapshot_files.next_number += 1;
        let leaves_reserve = state.groups.get(&group).is_some_and(|it| it.stores_stubs);
        drop(state);
        let name = file_name(number);
        let file = shared.disk.create(&name);
        let file = file.map_err(|error| shared.locate(Error::io(&name, error)))?;
        Ok(Self {
            file: SnapshotFile::new(file, number, Some(&shared.removal)),
            folder,
            group,
            position,
            conf_state,
            part: Vec::new(),
            bytes: 0,
            file_bytes: 0,
            leaves_reserve,
            failure: None,
            is_finished: false,
        })
    }

    /// How many bytes were written.
    #[must_use]
    pub const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Sets whether a write fails with [`ErrorKind::Full`] before the disk has less than
    /// [`reserve_bytes`](crate::Options::reserve_bytes) free. By default it does in a group that
    /// [stores stubs](crate::GroupStorage::set_stores_stubs).
    #[doc(hidden)]
    pub const fn set_leaves_reserve(&mut self, leaves_reserve: bool) {
        self.leaves_reserve = leaves_reserve;
    }

    fn check_failure(&self) -> Result<(), Error> {
        self.failure.as_deref().cloned().map_or(Ok(()), Err)
    }

    fn fail(&mut self, error: io::Error) -> Error {
        let error = self.folder.shared.locate(Error::io(&file_name(self.file.number), error));
        self.failure = Some(Box::new(error.clone()));
        error
    }

    fn write_part(&mut self) -> io::Result<()> {
        let start = self.bytes - self.part.len() as u64;
        let place = start / PAYLOAD as u64;
        let mut sectors = vec![0; sector::sectors_for(self.part.len()) as usize * SECTOR];
        sector::encode(&self.part, self.file.number, place, &mut sectors);
        self.part.clear();
        let shared = &self.folder.shared;
        shared.remove_queued_before_write(sectors.len() as u64);
        let turn = self.leaves_reserve.then(|| lock(&shared.free_space));
        if self.leaves_reserve {
            shared.check_reserve(sectors.len() as u64).map_err(Error::into_io)?;
        }
        self.file.write(place * SECTOR as u64, &sectors)?;
        drop(turn);
        self.file_bytes += sectors.len() as u64;
        lock(&self.folder.shared.state).snapshot_files.unfinished_bytes += sectors.len() as u64;
        if self.file_bytes % SYNC_BYTES < sectors.len() as u64 {
            self.file.sync()?;
        }
        Ok(())
    }

    /// Makes the file durable and returns a snapshot whose data refers to it. Put that snapshot
    /// into the received snapshot message, or pass it to
    /// [`store_snapshot`](crate::GroupStorage::store_snapshot). Until it is stored, a restart
    /// removes the file.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Full`] or another disk error. The snapshot file is then removed.
    pub fn finish(mut self) -> Result<Snapshot, Error> {
        self.check_failure()?;
        let written = self.write_part().and_then(|()| self.file.sync());
        written.map_err(|error| self.fail(error))?;
        let shared = &self.folder.shared;
        shared.sync_folder()?;
        self.is_finished = true;
        let staged = (self.position.index, self.bytes);
        lock(&shared.state).snapshot_files.staged.insert((self.group, self.file.number), staged);
        let data = shared.reference(self.file.number, self.bytes);
        Ok(Snapshot { position: self.position, conf_state: self.conf_state.clone(), data })
    }
}

impl Write for SnapshotWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.check_failure().map_err(Error::into_io)?;
        let taken = bytes.len().min(PART - self.part.len());
        self.part.extend_from_slice(&bytes[..taken]);
        self.bytes += taken as u64;
        if self.part.len() == PART {
            self.write_part().map_err(|error| self.fail(error).into_io())?;
        }
        Ok(taken)
    }

    /// Nothing is durable before [`finish`](Self::finish).
    fn flush(&mut self) -> io::Result<()> {
        self.check_failure().map_err(Error::into_io)
    }
}

impl Drop for SnapshotWriter {
    fn drop(&mut self) {
        if !self.is_finished {
            // This is quick, because the file is still open. Ignore a failure to remove it: it is
            // removed when the log is next opened.
            let _ = self.folder.shared.disk.remove(&file_name(self.file.number));
        }
        lock(&self.folder.shared.state).snapshot_files.unfinished_bytes -= self.file_bytes;
    }
}

/// A reader for a stored snapshot. It keeps working even if a newer snapshot replaces this one.
pub struct SnapshotReader {
    file: SnapshotFile,
    bytes: u64,
    offset: u64,
    /// The last chunk that was read, and its offset.
    part: Vec<u8>,
    part_start: u64,
    /// The data folder's path, only used in error messages.
    folder: Option<PathBuf>,
}

impl SnapshotReader {
    pub(crate) fn new(file: SnapshotFile, bytes: u64, folder: Option<&Path>) -> Self {
        let folder = folder.map(Path::to_owned);
        Self { file, bytes, offset: 0, part: Vec::new(), part_start: 0, folder }
    }

    /// The length of the snapshot.
    #[must_use]
    pub const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Continues reading at this offset, for example after a broken connection.
    pub fn seek_to(&mut self, offset: u64) {
        self.offset = offset.min(self.bytes);
    }

    fn load(&mut self) -> Result<(), Error> {
        let name = || file_name(self.file.number);
        let place = self.offset / PAYLOAD as u64;
        let start = place * PAYLOAD as u64;
        let payload_bytes = PART.min((self.bytes - start) as usize);
        let mut sectors = vec![0; sector::sectors_for(payload_bytes) as usize * SECTOR];
        let read = self.file.read(place * SECTOR as u64, &mut sectors);
        read.map_err(|error| Error::io(&name(), error))?;
        for (place, sector) in (place..).zip(sectors.as_chunks().0) {
            if sector::content(sector, place, self.file.number) != Content::Expected {
                return Err(Error::damaged(&name(), place * SECTOR as u64, None));
            }
        }
        self.part.clear();
        sector::payload(&sectors, &mut self.part);
        self.part.truncate(payload_bytes);
        self.part_start = start;
        Ok(())
    }
}

impl Read for SnapshotReader {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        if self.offset == self.bytes || out.is_empty() {
            return Ok(0);
        }
        let loaded = self.part_start..self.part_start + self.part.len() as u64;
        if !loaded.contains(&self.offset) {
            self.load().map_err(|error| error.in_folder(self.folder.as_deref()).into_io())?;
        }
        let part = &self.part[(self.offset - self.part_start) as usize..];
        let len = part.len().min(out.len());
        out[..len].copy_from_slice(&part[..len]);
        self.offset += len as u64;
        Ok(len)
    }
}

impl std::fmt::Debug for SnapshotWriter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SnapshotWriter")
            .field("position", &self.position)
            .field("bytes", &self.bytes)
            .finish_non_exhaustive()
    }
}

impl std::fmt::Debug for SnapshotReader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SnapshotReader")
            .field("bytes", &self.bytes)
            .field("offset", &self.offset)
            .finish_non_exhaustive()
    }
}
