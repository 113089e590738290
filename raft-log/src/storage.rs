//! The storage of one group: the read interface for its Raft node, and the write interface for the
//! application.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use bytes::Bytes;
use raftcore::{
    ConfState, Entries, Entry, Event, HardState, Index, Membership, Position, Ready, Snapshot,
    Storage, StorageAppend, StorageError, Term, wire,
};

use crate::batch::{WriteSize, check_index};
use crate::error::{Error, ErrorKind};
use crate::folder::{Folder, State, lock};
use crate::group::{Found, Wanted};
use crate::record::{self, Record, StoredSnapshot};
use crate::snapshot::{self, SnapshotReader, SnapshotWriter};

/// The storage of one group in a [`Folder`]. A clone is another handle of the same group.
///
/// A node owns a handle as its [`Storage`]. The program writes each [`Ready`] in one of two ways:
///
/// * [`persist`](Self::persist) writes a Ready and returns when it is durable;
/// * [`write`](Self::write) only buffers a Ready. A single [`Folder::sync`] then makes the buffered
///   Readies of all groups durable. Send each Ready's `messages_after_sync` after that sync.
///
/// Neither `persist` nor `write` needs access to the Raft node, so another thread may write while
/// the node keeps running.
#[derive(Clone, Debug)]
pub struct GroupStorage {
    folder: Folder,
    id: u64,
    has_blocking_reads: bool,
}

/// The maximum number of bytes of entries to read at a time when scanning the log for membership
/// changes.
const PAGE_BYTES: u64 = 1 << 20;

/// The parts of one atomic write.
#[derive(Clone, Copy, Default)]
struct Work<'a> {
    snapshot: Option<&'a Snapshot>,
    entries: Option<&'a Entries>,
    hard_state: Option<HardState>,
    program: &'a [(u64, &'a [u8])],
}

/// A Ready that is in the write buffer, but whose sync failed with a retryable error. The
/// application retries by persisting the same Ready again. This copy lets the storage recognise the
/// retry, and avoid writing the Ready twice.
#[derive(PartialEq, Debug)]
pub(crate) struct Unsynced {
    snapshot: Option<Position>,
    entries: Entries,
    hard_state: Option<HardState>,
    program: Vec<(u64, Bytes)>,
}

impl Unsynced {
    fn new(ready: &Ready, program: &[(u64, &[u8])]) -> Self {
        let copy = |&(key, value): &(u64, &[u8])| (key, Bytes::copy_from_slice(value));
        Self {
            snapshot: ready.snapshot.as_ref().map(|snapshot| snapshot.position),
            entries: ready.entries.clone(),
            hard_state: ready.hard_state,
            program: program.iter().map(copy).collect(),
        }
    }
}

impl GroupStorage {
    pub(crate) fn new(folder: Folder, id: u64) -> Self {
        let has_blocking_reads = folder.shared.options.blocking_reads;
        Self { folder, id, has_blocking_reads }
    }

    /// Overrides [`Options::blocking_reads`] for this handle. For example, the application's handle
    /// can block on disk reads while the Raft node's handle does not.
    ///
    /// [`Options::blocking_reads`]: crate::Options::blocking_reads
    #[must_use]
    pub const fn with_blocking_reads(mut self, blocking: bool) -> Self {
        self.has_blocking_reads = blocking;
        self
    }

    /// Reads from disk the data that this group's node is waiting for. [`Folder::fetch`] does the
    /// same for all groups.
    ///
    /// # Errors
    /// Returns the same errors as [`Folder::fetch`].
    pub fn fetch(&self) -> Result<(), Error> {
        self.folder.shared.fetch_group(self.id)
    }

    /// The id of the group.
    #[must_use]
    pub const fn id(&self) -> u64 {
        self.id
    }

    /// The folder that the group is in.
    #[must_use]
    pub const fn folder(&self) -> &Folder {
        &self.folder
    }

    /// Writes the entries, hard state and snapshot of a Ready, and syncs them if the Ready requires
    /// it.
    ///
    /// # Errors
    /// Returns the errors of [`write`](Self::write) and [`Folder::sync`]. If
    /// [`Error::is_retryable`] is true, call `persist` again later with the same Ready. The Ready
    /// is not written twice.
    pub fn persist(&self, ready: &Ready) -> Result<(), Error> {
        self.persist_with(ready, &[])
    }

    /// Like [`persist`](Self::persist), but also writes the application's small key-value records
    /// in `program`, atomically with the Ready. If there are any records, the call syncs even if
    /// the Ready does not require it. See [`write_with`](Self::write_with).
    ///
    /// # Errors
    /// Returns the same errors as [`persist`](Self::persist).
    pub fn persist_with(&self, ready: &Ready, program: &[(u64, &[u8])]) -> Result<(), Error> {
        let waiting = lock(&self.folder.shared.state).unsynced.remove(&self.id);
        if !waiting.is_some_and(|waiting| waiting == Unsynced::new(ready, program)) {
            self.write_with(ready, program)?;
        }
        if !ready.must_sync && program.is_empty() {
            return Ok(());
        }
        let result = self.folder.sync();
        if matches!(&result, Err(error) if error.is_retryable()) {
            let waiting = Unsynced::new(ready, program);
            lock(&self.folder.shared.state).unsynced.insert(self.id, waiting);
        }
        result
    }

    /// Buffers the entries, hard state and snapshot of a Ready. They are durable after the next
    /// [`Folder::sync`]. They become durable atomically, and only if all earlier writes are
    /// durable.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Refused`] if the Ready conflicts with the log, with
    /// [`ErrorKind::Rollback`] if it is visibly old, with [`ErrorKind::TooLarge`] if it exceeds a
    /// limit of the format, or with an error of [`store_snapshot`](Self::store_snapshot). In these
    /// cases nothing is changed. It can also fail with [`ErrorKind::Stopped`] or
    /// [`ErrorKind::UnknownGroup`].
    pub fn write(&self, ready: &Ready) -> Result<(), Error> {
        self.write_with(ready, &[])
    }

    /// Like [`write`](Self::write), but also writes small key-value records of the application,
    /// atomically with the Ready. Each record replaces the stored record with the same key, and an
    /// empty value removes the key.
    ///
    /// # Errors
    /// Returns the same errors as [`write`](Self::write).
    pub fn write_with(&self, ready: &Ready, program: &[(u64, &[u8])]) -> Result<(), Error> {
        self.write_work(Work {
            snapshot: ready.snapshot.as_deref(),
            entries: Some(&ready.entries),
            hard_state: ready.hard_state,
            program,
        })
    }

    /// Buffers a `StorageAppend` of a node with asynchronous storage writes. Deliver its `replies`
    /// after the next [`Folder::sync`].
    ///
    /// # Errors
    /// Returns the same errors as [`write`](Self::write).
    pub fn write_append(&self, append: &StorageAppend) -> Result<(), Error> {
        self.write_work(Work {
            snapshot: append.snapshot.as_deref(),
            entries: Some(&append.entries),
            hard_state: append.hard_state,
            program: &[],
        })
    }

    /// Writes small key-value records of the application, without a Ready. See
    /// [`write_with`](Self::write_with).
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Stopped`], [`ErrorKind::UnknownGroup`] or [`ErrorKind::TooLarge`].
    pub fn write_records(&self, program: &[(u64, &[u8])]) -> Result<(), Error> {
        self.write_work(Work { program, ..Work::default() })
    }

    fn write_work(&self, work: Work<'_>) -> Result<(), Error> {
        match work.snapshot {
            Some(snapshot) => {
                let write = |state: &mut State, it| self.write_checked(state, work, Some(it));
                self.adopt(snapshot, false, write)
            }
            None => self.with_state(|state| self.write_checked(state, work, None)),
        }
    }

    /// Validates the write and adds all of it to one batch, or changes nothing.
    fn write_checked(
        &self,
        state: &mut State,
        work: Work<'_>,
        snapshot: Option<StoredSnapshot>,
    ) -> Result<(), Error> {
        let group = state.group(self.id)?;
        let mut base = group.base.index;
        let mut last = group.last;
        // An unchanged hard state is not written. A restarted node repeats it for each old
        // membership change, and must be able to apply its log on a full disk.
        let hard_state = work.hard_state.filter(|new| *new != group.hard_state);
        let mut size = WriteSize::FIXED;
        if let Some(stored) = &snapshot {
            base = stored.position.index;
            last = stored.position.index;
            size.replacing = record::membership_bytes(&stored.conf_state);
        }
        let (entries, entry_bytes) = self.new_entries(work.entries, base, last)?;
        group.check_no_rollback(self.id, hard_state, entries.last().map(|entry| entry.index))?;
        size.once += entry_bytes;
        for (_, value) in work.program {
            // `size.lasting` counts towards the limit on stored key-value data, and `size.once`
            // does not. An empty value removes a key, which must work even when that limit is
            // reached.
            let total = if value.is_empty() { &mut size.once } else { &mut size.lasting };
            *total += record::program_bytes(value);
        }
        check_index(self.id, work.hard_state.unwrap_or_default().commit)?;
        state.make_room(self.id, size)?;

        let has_raft_state = snapshot.is_some() || !entries.is_empty() || hard_state.is_some();
        if let Some(stored) = snapshot {
            state.write_snapshot(self.id, stored, true);
        }
        state.write_entries(self.id, entries);
        if let Some(hard_state) = hard_state {
            state.write(self.id, Record::HardState(hard_state));
        }
        for &(key, value) in work.program {
            let value = Bytes::copy_from_slice(value);
            state.write(self.id, Record::Program { key, value });
        }
        if has_raft_state {
            state.group(self.id)?.written_address = state.end_address();
        }
        Ok(())
    }

    /// Drops from `entries` those at or below the compacted index `base`. Returns the remaining
    /// entries and an upper bound on their encoded length. Fails if the entries would leave a gap
    /// in the log.
    fn new_entries(
        &self,
        entries: Option<&Entries>,
        base: Index,
        last: Index,
    ) -> Result<(Entries, u64), Error> {
        let Some((entries, first)) = entries.and_then(|all| Some((all, all.first()?.index))) else {
            return Ok((Entries::new(), 0));
        };
        let gap = |expected, got| Err(Error::refused(self.id, StorageError::Gap { expected, got }));
        if first > last.next() {
            return gap(last.next(), first);
        }
        let mut expected = first;
        let mut bytes = 0;
        for entry in entries.slices().flatten() {
            if entry.index != expected {
                return gap(expected, entry.index);
            }
            expected = expected.next();
            bytes += entry.data.len() as u64 + record::MAX_ENTRY_OVERHEAD;
        }
        check_index(self.id, expected.prev())?;
        Ok((entries.part(base.next().since(first) as usize, usize::MAX), bytes))
    }

    fn with_state<T>(&self, act: impl FnOnce(&mut State) -> Result<T, Error>) -> Result<T, Error> {
        let mut state = lock(&self.folder.shared.state);
        state.check_open()?;
        state.group(self.id)?;
        act(&mut state)
    }

    /// Stores the membership that a restarted node starts with, for applications whose state
    /// machine is durable. `conf_state` includes the membership changes of all entries up to
    /// `index`.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Stopped`], [`ErrorKind::UnknownGroup`] or [`ErrorKind::TooLarge`].
    pub fn set_conf_state(&self, index: Index, conf_state: ConfState) -> Result<(), Error> {
        self.with_state(|state| {
            check_index(self.id, index)?;
            let replacing = record::membership_bytes(&conf_state);
            state.make_room(self.id, WriteSize { replacing, ..WriteSize::default() })?;
            state.write(self.id, Record::Members { index, conf_state });
            Ok(())
        })
    }

    /// The log index up to which the stored membership includes all changes. The stored membership
    /// comes from [`set_conf_state`](Self::set_conf_state) or from a snapshot.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::UnknownGroup`] if the group does not exist in the data folder.
    pub fn membership_index(&self) -> Result<Index, Error> {
        let mut state = lock(&self.folder.shared.state);
        Ok(state.group(self.id)?.membership_index())
    }

    /// Returns the small key-value records that the application has stored for this group, sorted
    /// by key.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::UnknownGroup`] if the group does not exist in the data folder.
    pub fn records(&self) -> Result<Vec<(u64, Bytes)>, Error> {
        let mut state = lock(&self.folder.shared.state);
        let records = state.group(self.id)?.program.iter();
        Ok(records.map(|(&key, value)| (key, value.clone())).collect())
    }

    /// About how many bytes of data the entries in `(after, last]` have. Reads no file.
    #[doc(hidden)]
    pub fn payload_bytes(&self, after: Index, last: Index) -> Result<u64, Error> {
        let mut state = lock(&self.folder.shared.state);
        let parts = state.group(self.id)?.runs.iter().map(|run| {
            let count = run.end().min(last.next().0).saturating_sub(run.first.max(after.next().0));
            u64::from(run.payload_bytes) * count / u64::from(run.count.max(1))
        });
        Ok(parts.sum())
    }

    /// Evicts the durable entries up to and including `index` from memory. Call it when they are
    /// applied and every member has them. They stay in the log, and later reads use the disk.
    pub fn release_memory(&self, index: Index) {
        lock(&self.folder.shared.state).release(self.id, index);
    }

    /// Drops the entries up to and including `index` with the next sync. Never drop an entry that
    /// is not applied, and keep some entries for members that lag slightly.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Refused`] if `index` is already compacted or beyond the log. Fails
    /// with [`ErrorKind::NeedsSnapshot`] if neither the stored snapshot nor the membership from
    /// [`set_conf_state`](Self::set_conf_state) covers `index`, because a restart would then need
    /// the entries, and with [`ErrorKind::NotApplied`] if `index` cannot have been applied.
    pub fn compact(&self, index: Index) -> Result<(), Error> {
        self.with_state(|state| {
            let group = state.group(self.id)?;
            if index <= group.base.index {
                return Err(Error::refused(self.id, StorageError::Compacted));
            }
            let term = group.term(index).map_err(|error| Error::refused(self.id, error))?;
            let known = group.membership_index().max(group.snapshot_index());
            if index > known {
                return Err(Error::needs_snapshot(self.id, index, known));
            }
            group.check_applied(self.id, index)?;
            let base = Position { term, index };
            let last = group.last;
            state.make_room(self.id, WriteSize::FIXED)?;
            state.write(self.id, Record::Extent { base, last });
            Ok(())
        })
    }

    /// Stores `data`, the application's state after the entry at `index`, as the snapshot for
    /// lagging members. For a state that does not fit into memory, use
    /// [`write_snapshot`](Self::write_snapshot). `conf_state` is the membership after the entry at
    /// `index`. If `conf_state` is `None`, this method derives it: it starts from the stored
    /// membership, and applies the membership changes that follow in the log. The result is correct
    /// only if the application rejected none of those changes. A warning is logged if the result
    /// differs from the stored membership, or if the stored membership is newer than the snapshot.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Refused`] if the stored snapshot is at `index` or later, or if the
    /// log has no entry at `index`. Fails with [`ErrorKind::NotApplied`] if the group's node has
    /// not returned that entry for applying, and with [`ErrorKind::Full`] on a full disk.
    pub fn create_snapshot(
        &self,
        index: Index,
        conf_state: Option<ConfState>,
        data: impl AsRef<[u8]>,
    ) -> Result<(), Error> {
        let (members, warning) = match conf_state {
            Some(members) => (members, None),
            None => {
                let (_, stored) = self.initial_state().map_err(|it| Error::refused(self.id, it))?;
                self.snapshot_members(&stored, self.membership_index()?, index)?
            }
        };
        let mut snapshot = self.new_snapshot(index, members)?;
        snapshot.data = Bytes::copy_from_slice(data.as_ref());
        self.store_snapshot(&snapshot)?;
        if let Some(warning) = warning {
            self.folder.shared.report(&format!("group {}: {warning}", self.id));
        }
        Ok(())
    }

    /// Returns the membership after the entry at `index`. Starts from the stored membership, and
    /// applies the membership changes that follow it in the log, up to `index`. The result is
    /// correct only if the application rejected none of those changes.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Refused`] if the log has no entry at `index`, or with a disk error.
    pub fn conf_state_at(&self, index: Index) -> Result<ConfState, Error> {
        let (_, stored) = self.initial_state().map_err(|error| Error::refused(self.id, error))?;
        self.conf_state_from(&stored, self.membership_index()?, index)
    }

    /// Derives the membership for a snapshot at `index`. Starts from `known`, the membership as of
    /// log index `counted`, and applies the later membership changes up to `index`. Also returns a
    /// warning if the result may be wrong, for example because `known` already includes a change
    /// after `index`. Intended for the language bindings, which may know a membership that is not
    /// in the storage.
    #[doc(hidden)]
    pub fn snapshot_members(
        &self,
        known: &ConfState,
        counted: Index,
        index: Index,
    ) -> Result<(ConfState, Option<Event>), Error> {
        // `known` has no voters if the Raft node had not yet learned its membership at `index`. The
        // log does not have enough information to derive that membership, so return `known`
        // unchanged.
        if known.voters.is_empty()
            && index < self.with_state(|state| Ok(state.group(self.id)?.members_known_from))?
        {
            return Ok((known.clone(), None));
        }
        let members = self.conf_state_from(known, counted, index)?;
        let last = self.last_index().map_err(|error| Error::refused(self.id, error))?;
        let mut later = None;
        self.visit_changes(index, counted.min(last), |entry| later = Some(entry.index))?;
        let warning = Event::of_snapshot_members(index, known, &members, later);
        Ok((members, warning))
    }

    fn conf_state_from(
        &self,
        known: &ConfState,
        counted: Index,
        index: Index,
    ) -> Result<ConfState, Error> {
        let Ok(mut members) = Membership::from_conf_state(known) else { return Ok(known.clone()) };
        self.visit_changes(counted, index, |entry| members = members.clone().after_entry(entry))?;
        Ok(members.to_conf_state())
    }

    /// Visits the membership changes in `(after, last]` that can be decoded and are not compacted.
    fn visit_changes(
        &self,
        after: Index,
        last: Index,
        mut visit: impl FnMut(&Entry),
    ) -> Result<(), Error> {
        let refused = |error| Error::refused(self.id, error);
        let log = self.clone().with_blocking_reads(true);
        let base = self.first_index().map_err(refused)?.prev();
        let mut next = after.max(base).next();
        while next <= last {
            let entries = log.entries(next, last.next(), PAGE_BYTES).map_err(refused)?;
            for entry in entries.iter() {
                if let Ok(Some(_)) = wire::decode_conf_change(entry) {
                    visit(entry);
                }
            }
            next = next.plus(entries.len() as u64);
        }
        Ok(())
    }

    fn new_snapshot(&self, index: Index, conf_state: ConfState) -> Result<Snapshot, Error> {
        self.with_state(|state| {
            let group = state.group(self.id)?;
            let refused = |error| Error::refused(self.id, error);
            if group.snapshot_index() >= index {
                return Err(refused(StorageError::SnapshotOutOfDate));
            }
            let position = Position { term: group.term(index).map_err(refused)?, index };
            Ok(Snapshot { position, conf_state, data: Bytes::new() })
        })
    }

    /// Starts writing a snapshot as a stream, so that it need not fit into memory. The data is
    /// either the application's own state or a snapshot that another member sends. The writer holds
    /// no lock, and the group is unchanged until the snapshot is stored.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Stopped`], [`ErrorKind::Full`] or another disk error.
    pub fn write_snapshot(
        &self,
        position: Position,
        conf_state: ConfState,
    ) -> Result<SnapshotWriter, Error> {
        SnapshotWriter::new(self.folder.clone(), self.id, position, conf_state)
    }

    /// Stores a snapshot of the program's own state, for lagging members. It is durable after the
    /// next sync. The log keeps its entries: see [`compact`](Self::compact).
    ///
    /// # Errors
    /// Returns the same errors as [`create_snapshot`](Self::create_snapshot). Also fails with
    /// [`ErrorKind::UnknownSnapshot`] if the snapshot's data refers to a file that was deleted, or
    /// that was written for another group.
    pub fn store_snapshot(&self, snapshot: &Snapshot) -> Result<(), Error> {
        self.store_own_snapshot(snapshot, false)
    }

    /// Like [`store_snapshot`](Self::store_snapshot), but also accepts a snapshot with the same
    /// index as the stored one. The `raftcore-host` crate uses this to replace a damaged snapshot
    /// file.
    #[doc(hidden)]
    pub fn replace_snapshot(&self, snapshot: &Snapshot) -> Result<(), Error> {
        self.store_own_snapshot(snapshot, true)
    }

    fn store_own_snapshot(&self, snapshot: &Snapshot, may_be_as_old: bool) -> Result<(), Error> {
        self.adopt(snapshot, may_be_as_old, |state, stored| {
            state.group(self.id)?.check_applied(self.id, stored.position.index)?;
            let replacing = record::membership_bytes(&stored.conf_state);
            state.make_room(self.id, WriteSize { replacing, ..WriteSize::default() })?;
            state.write_snapshot(self.id, stored, false);
            Ok(())
        })
    }

    /// Opens the file that a snapshot's data refers to, so that its contents can be streamed to
    /// another member.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::UnknownSnapshot`] if a newer snapshot has replaced `snapshot`, or if
    /// its data does not refer to a file in this data folder. The caller should then report to the
    /// Raft node that sending the snapshot failed.
    pub fn open_snapshot(&self, snapshot: &Snapshot) -> Result<SnapshotReader, Error> {
        match self.folder.shared.resolve(&snapshot.data)? {
            Some((file, bytes)) => self.folder.shared.open_snapshot(file, bytes),
            None => Err(Error::of_group(ErrorKind::UnknownSnapshot, self.id)),
        }
    }

    /// Whether the stored snapshot's file is missing or truncated. A data folder in that state can
    /// be opened only with [`allows_lost_snapshots`](crate::Options::allows_lost_snapshots).
    #[doc(hidden)]
    pub fn is_snapshot_lost(&self) -> Result<bool, Error> {
        let shared = &self.folder.shared;
        let stored = lock(&shared.state).group(self.id)?.snapshot.clone();
        match stored.map(|stored| snapshot::check_file(&*shared.disk, &stored)) {
            Some(Err(error)) if error.os_error().is_some() => Err(shared.locate(error)),
            checked => Ok(matches!(checked, Some(Err(_)))),
        }
    }

    /// Checks that this group may store `snapshot`, and then calls `write`. The snapshot must be
    /// newer than the stored one (or equally new, with `may_be_as_old`), and its file must be
    /// complete and belong to this group.
    fn adopt(
        &self,
        snapshot: &Snapshot,
        may_be_as_old: bool,
        write: impl FnOnce(&mut State, StoredSnapshot) -> Result<(), Error>,
    ) -> Result<(), Error> {
        check_index(self.id, snapshot.position.index)?;
        let shared = &self.folder.shared;
        let stored = self.stage(snapshot)?;
        let file = stored.file;
        let is_stream = stored.is_stream;
        // Check whether the snapshot file is missing or truncated. Ignore operating system errors,
        // such as running out of file descriptors, because the file may still be intact.
        let is_gone = is_stream
            && snapshot::check_file(&*shared.disk, &stored)
                .is_err_and(|it| it.os_error().is_none());
        let result = self.with_state(|state| {
            let group = state.group(self.id)?;
            let old = group.snapshot_index();
            let new = stored.position.index;
            if old > new || old == new && !may_be_as_old {
                return Err(Error::refused(self.id, StorageError::SnapshotOutOfDate));
            }
            let is_same = |old: &StoredSnapshot| (old.file, old.bytes) == (file, stored.bytes);
            let is_own = group.snapshot.as_ref().is_some_and(is_same)
                || state.snapshot_files.is_staged(self.id, &stored);
            if is_gone || !is_own {
                let error = Error::of_group(ErrorKind::UnknownSnapshot, self.id).because(
                    "the snapshot's file is missing or belongs to another group; write its \
                     contents again, through this group's storage",
                );
                return Err(shared.locate(Error { file: snapshot::file_name(file), ..error }));
            }
            write(state, stored)
        });
        if result.is_err() && !is_stream {
            // Storing the snapshot failed. This call created the snapshot file and the caller has
            // no reference to it, so remove the file.
            shared.discard_staged(self.id, file);
        }
        result
    }

    /// Writes a snapshot's contents to a file, unless its data already refers to a file.
    fn stage(&self, snapshot: &Snapshot) -> Result<StoredSnapshot, Error> {
        let Snapshot { position, conf_state, data } = snapshot;
        let shared = &self.folder.shared;
        let (reference, is_stream) = match shared.resolve(data)? {
            Some(reference) => (reference, true),
            None => {
                let mut writer = self.write_snapshot(*position, conf_state.clone())?;
                std::io::Write::write_all(&mut writer, data)?;
                let staged = writer.finish()?;
                (shared.resolve(&staged.data)?.unwrap_or_default(), false)
            }
        };
        let (file, bytes) = reference;
        Ok(StoredSnapshot {
            position: *position,
            conf_state: conf_state.clone(),
            file,
            bytes,
            is_stream,
        })
    }
}

impl Storage for GroupStorage {
    fn initial_state(&self) -> Result<(HardState, ConfState), StorageError> {
        let mut state = lock(&self.folder.shared.state);
        let group = state.group(self.id)?;
        Ok((group.hard_state, group.conf_state().clone()))
    }

    fn membership_index(&self) -> Result<Option<Index>, StorageError> {
        Ok(Some(Self::membership_index(self)?))
    }

    fn on_membership(&mut self, membership: &Membership, cause: RangeInclusive<Index>) {
        if let Ok(group) = lock(&self.folder.shared.state).group(self.id) {
            group.members_known_from =
                raftcore::members_known_from(group.members_known_from, membership, &cause);
        }
    }

    fn is_synced(&self, hard_state: Option<HardState>) -> Result<bool, StorageError> {
        let mut state = lock(&self.folder.shared.state);
        let synced = state.synced_address;
        let group = state.group(self.id)?;
        Ok(group.written_address <= synced && hard_state.is_none_or(|it| it == group.hard_state))
    }

    fn watch_applying(&self) -> Option<Arc<AtomicU64>> {
        let mut state = lock(&self.folder.shared.state);
        let group = state.group(self.id).ok()?;
        // The application may have applied any stored entry, whatever the stored commit index is.
        let watch = Arc::new(AtomicU64::new(group.last.0));
        group.max_applied = Arc::downgrade(&watch);
        Some(watch)
    }

    fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Entries, StorageError> {
        let shared = &self.folder.shared;
        let wanted = Wanted { low, high, max_bytes };
        let mut found = Found::default();
        loop {
            let mut state = lock(&shared.state);
            let group = state.group(self.id)?;
            if low <= group.base.index {
                return Err(StorageError::Compacted);
            }
            if high > group.last.next() {
                return Err(StorageError::Unavailable);
            }
            let Some((run, part)) = group.gather(wanted, &mut found) else {
                let mut entries = found.into_entries();
                entries.limit_encoded_bytes(max_bytes);
                return Ok(entries);
            };
            if !self.has_blocking_reads {
                state.requests.entry(self.id).or_default().entries = Some(wanted);
                return Err(StorageError::TemporarilyUnavailable);
            }
            let run = run.clone();
            drop(state);
            shared.read_part(self.id, &run, part, &mut found)?;
        }
    }

    fn term(&self, index: Index) -> Result<Term, StorageError> {
        lock(&self.folder.shared.state).group(self.id)?.term(index)
    }

    fn first_index(&self) -> Result<Index, StorageError> {
        Ok(lock(&self.folder.shared.state).group(self.id)?.base.index.next())
    }

    fn last_index(&self) -> Result<Index, StorageError> {
        Ok(lock(&self.folder.shared.state).group(self.id)?.last)
    }

    fn snapshot(&self) -> Result<Snapshot, StorageError> {
        let shared = &self.folder.shared;
        let mut state = lock(&shared.state);
        let group = state.group(self.id)?;
        let Some(stored) = group.snapshot.clone() else {
            let conf_state = group.snapshot_members.clone();
            return Ok(Snapshot { conf_state, ..Snapshot::default() });
        };
        let data = if stored.is_stream {
            shared.reference(stored.file, stored.bytes)
        } else if self.has_blocking_reads {
            drop(state);
            let is_replaced = || {
                let mut state = lock(&shared.state);
                state.group(self.id).is_ok_and(|group| group.snapshot.as_ref() != Some(&stored))
            };
            match shared.read_snapshot(&stored) {
                Err(error) if error.kind == ErrorKind::UnknownSnapshot && is_replaced() => {
                    return self.snapshot();
                }
                data => data?,
            }
        } else if let Some((_, data)) = group.fetched_snapshot.take_if(|(f, _)| *f == stored.file) {
            data
        } else {
            state.requests.entry(self.id).or_default().snapshot = true;
            return Err(StorageError::SnapshotTemporarilyUnavailable);
        };
        let StoredSnapshot { position, conf_state, .. } = stored;
        Ok(Snapshot { position, conf_state, data })
    }
}
