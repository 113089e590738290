//! `DurableStorage`, `StorageFolder`, and the reader through which a node accesses its durable log.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict, PyMapping};
use raftcore::{ConfState, Entries, HardState, Index, Position, Storage, StorageError, Term};
use raftcore_log::GroupStorage;

use super::folder::{OpenFolder, first_members, options};
use super::log::warn_of_storage;
use super::memberships::Memberships;
use super::ready::{Ready, StorageAppend, id_of};
use super::snapshot::Snapshot;
use super::values;
use super::write_order::WriteOrder;
use super::{entry, snapshot_file};
use crate::common::buffer::Blob;
use crate::common::errors::exception;
use crate::common::value::Many;

/// The group id that `DurableStorage(path)` uses.
const ONLY_GROUP: u64 = 1;

/// The application's key-value records, which are written together with a Ready.
#[derive(Default)]
struct Records(Vec<(u64, Blob)>);

impl<'py> FromPyObject<'_, 'py> for Records {
    type Error = PyErr;

    fn extract(object: Borrowed<'_, 'py, PyAny>) -> PyResult<Self> {
        let items = object.cast::<PyMapping>()?.items()?;
        items.iter().map(|item| item.extract()).collect::<PyResult<_>>().map(Self)
    }
}

/// A storage on disk, with the interface of a MemoryStorage. Data from `persist` survives a power
/// loss.
///
/// The constructor opens the data folder `path` for one group, and creates the folder if necessary.
/// `voters` or `conf_state` set the initial members of a new group, and are ignored for an existing
/// one. For many groups, and for the other arguments, see StorageFolder. Raises FolderError.
///
/// A DurableStorage is thread-safe. Calls that wait for the disk hold neither the GIL nor the
/// node's lock.
#[pyclass(frozen, module = "raftcore", weakref)]
pub(crate) struct DurableStorage {
    folder: Arc<OpenFolder>,
    id: u64,
    owns_folder: bool,
    memberships: Arc<Memberships>,
}

impl DurableStorage {
    /// The storage of a group in a folder that is open already.
    pub(crate) fn new(folder: Arc<OpenFolder>, id: u64) -> Self {
        Self { folder, id, owns_folder: false, memberships: Arc::default() }
    }

    /// Reserves the group's storage for one node, and returns the `Storage` that the node will read
    /// from. Returns `None` if another node uses that storage.
    pub(crate) fn take(&self, node: u64) -> PyResult<Option<Arc<GroupReader>>> {
        self.folder.check_process()?;
        let folder = Arc::clone(&self.folder);
        Ok(folder.with_order(self.id, |order| order.take(node)).then(|| {
            let (waits, lacks) = (AtomicBool::new(false), AtomicBool::new(false));
            let memberships = Arc::clone(&self.memberships);
            Arc::new(GroupReader { folder, id: self.id, waits, lacks, memberships })
        }))
    }

    fn run<T: Send>(
        &self,
        py: Python<'_>,
        act: impl Send + FnOnce(&GroupStorage) -> Result<T, StorageError>,
    ) -> PyResult<T> {
        self.folder.run(py, |folder| act(&folder.group(self.id)?.with_blocking_reads(true)))
    }

    /// Returns the position and membership for a new snapshot. If the caller gave no `term` or
    /// `conf_state`, they are looked up in the storage.
    fn place_of(
        &self,
        py: Python<'_>,
        index: Index,
        term: Option<u64>,
        conf_state: Option<&Bound<'_, values::ConfState>>,
    ) -> PyResult<(Position, ConfState)> {
        let given = conf_state.map(|state| state.get().to_core());
        let (position, (members, warning)) = self.run(py, |storage| {
            let is_own = term.is_none();
            let term = term.map_or_else(|| storage.term(index), |term| Ok(Term(term)))?;
            let members = match given {
                Some(given) => (given, None),
                None if is_own => self.memberships.for_snapshot(storage, index)?,
                // The snapshot comes from another member, so its index may be beyond the end of the
                // local log. Use the stored membership, because the local log may not show the
                // membership at that index.
                None => (storage.initial_state()?.1, None),
            };
            Ok((Position { term, index }, members))
        })?;
        warn_of_storage(py, warning);
        Ok((position, members))
    }

    /// Writes a `Ready` or a `StorageAppend`, unless it is out of order.
    fn write_in_order(
        &self,
        what: &Bound<'_, PyAny>,
        records: Option<Records>,
        syncs: bool,
    ) -> PyResult<()> {
        self.folder.check_process()?;
        let id = id_of(what)?;
        self.folder.with_order(self.id, |order| *order).check(id)?;
        self.write_ready(what.py(), &to_persist(what)?, records, syncs)?;
        self.folder.with_order(self.id, |order| order.on_written(id));
        Ok(())
    }

    fn write_ready(
        &self,
        py: Python<'_>,
        ready: &raftcore::Ready,
        records: Option<Records>,
        syncs: bool,
    ) -> PyResult<()> {
        let records = records.unwrap_or_default().0;
        let records: Vec<_> = records.iter().map(|(key, value)| (*key, &value.0[..])).collect();
        self.run(py, |storage| {
            let write = if syncs { GroupStorage::persist_with } else { GroupStorage::write_with };
            Ok(write(storage, ready, &records)?)
        })
    }

    /// Writes a partial `Ready` that holds just one of these: entries, a hard state or a snapshot.
    /// Returns once the write is durable.
    fn write_part(&self, py: Python<'_>, mut ready: raftcore::Ready) -> PyResult<()> {
        ready.must_sync = true;
        self.write_ready(py, &ready, None, true)
    }
}

/// Copies the data to persist from a `Ready` or `StorageAppend` into the core's `Ready` type.
fn to_persist(what: &Bound<'_, PyAny>) -> PyResult<raftcore::Ready> {
    let mut ready = raftcore::Ready::default();
    if let Ok(one) = what.cast::<Ready>() {
        let contents = &one.get().contents;
        ready.snapshot.clone_from(&contents.snapshot);
        ready.entries = contents.entries.clone();
        ready.hard_state = contents.hard_state;
        ready.must_sync = contents.must_sync;
    } else {
        let work = &what.cast::<StorageAppend>()?.get().inner;
        ready.snapshot.clone_from(&work.snapshot);
        ready.entries = work.entries.clone();
        ready.hard_state = work.hard_state;
        ready.must_sync = work.must_sync;
    }
    Ok(ready)
}

#[pymethods]
impl DurableStorage {
    #[new]
    #[pyo3(signature = (
        path, *, voters=None, conf_state=None,
        segment_bytes=16 << 20, reserve_bytes=16 << 20, memory_bytes=64 << 20
    ))]
    fn open(
        py: Python<'_>,
        path: PathBuf,
        voters: Option<Many<u64>>,
        conf_state: Option<&Bound<'_, values::ConfState>>,
        segment_bytes: u64,
        reserve_bytes: u64,
        memory_bytes: u64,
    ) -> PyResult<Self> {
        let members = first_members(voters, conf_state)?;
        let options = options(segment_bytes, reserve_bytes, memory_bytes);
        let folder = OpenFolder::open(py, path, options)?;
        folder.run(py, |folder| match folder.groups().contains(&ONLY_GROUP) {
            true => Ok(()),
            false => Ok(folder.create_group(ONLY_GROUP, members).map(drop)?),
        })?;
        Ok(Self { folder, id: ONLY_GROUP, owns_folder: true, memberships: Arc::default() })
    }

    /// The id of the group.
    #[getter]
    const fn id(&self) -> u64 {
        self.id
    }

    /// The folder that the group is in.
    #[getter]
    fn folder(&self) -> StorageFolder {
        StorageFolder(Arc::clone(&self.folder))
    }

    /// Writes the snapshot, entries and hard state of a Ready or StorageAppend, and syncs if
    /// `must_sync` is set or there are `records`. `records` are small key-value records of the
    /// application, written atomically with that data. Each replaces the record with the same key,
    /// and an empty value deletes it. Raises FolderError. If the error's reason is FULL, nothing is
    /// lost: free some disk space and repeat the call with the same Ready. Raises ReadyOrderError
    /// if a later Ready is already stored, or if this one is from another node.
    #[pyo3(signature = (what, *, records=None))]
    fn persist(&self, what: &Bound<'_, PyAny>, records: Option<Records>) -> PyResult<()> {
        self.write_in_order(what, records, true)
    }

    /// Like `persist`, but the data is durable only after the next `StorageFolder.sync`, which
    /// covers all groups. Do not send `messages_after_sync` or a StorageAppend's `replies` before
    /// that.
    #[pyo3(signature = (what, *, records=None))]
    fn write(&self, what: &Bound<'_, PyAny>, records: Option<Records>) -> PyResult<()> {
        self.write_in_order(what, records, false)
    }

    /// Returns the key-value records that the application stored with `persist` or `write`.
    fn records(&self, py: Python<'_>) -> PyResult<BTreeMap<u64, Blob>> {
        let records = self.run(py, |storage| Ok(storage.records()?))?;
        Ok(records.into_iter().map(|(key, value)| (key, Blob(value))).collect())
    }

    /// Appends consecutive entries, replacing any stored entries from their first index on.
    fn append(&self, py: Python<'_>, entries: &Bound<'_, PyAny>) -> PyResult<()> {
        let mut ready = raftcore::Ready::default();
        ready.entries = entry::list(entries)?;
        self.write_part(py, ready)
    }

    /// Stores the hard state.
    fn set_hard_state(
        &self,
        py: Python<'_>,
        hard_state: &Bound<'_, values::HardState>,
    ) -> PyResult<()> {
        let mut ready = raftcore::Ready::default();
        ready.hard_state = Some(hard_state.get().to_core()?);
        self.write_part(py, ready)
    }

    /// Replaces the whole log with a snapshot. Raises SnapshotOutOfDate.
    fn apply_snapshot(&self, py: Python<'_>, snapshot: &Bound<'_, Snapshot>) -> PyResult<()> {
        let mut ready = raftcore::Ready::default();
        ready.snapshot = Some(Arc::clone(&snapshot.get().inner));
        self.write_part(py, ready)
    }

    /// Stores the membership that a restarted node begins with, for applications that keep their
    /// own state on disk. `index` is the last entry that the membership reflects. The membership is
    /// durable after the next sync.
    fn set_conf_state(
        &self,
        py: Python<'_>,
        conf_state: &Bound<'_, values::ConfState>,
        index: u64,
    ) -> PyResult<()> {
        let conf_state = conf_state.get().to_core();
        self.run(py, |storage| Ok(storage.set_conf_state(Index(index), conf_state)?))
    }

    /// Returns the index of the last entry that the stored membership reflects. The index comes
    /// from `set_conf_state` or from the snapshot.
    fn membership_index(&self, py: Python<'_>) -> PyResult<u64> {
        Ok(self.run(py, |storage| Ok(storage.membership_index()?))?.0)
    }

    /// Stores `data` as the snapshot that is sent to lagging members. `data` is the application's
    /// state after the entry at `index`, and `conf_state` is the membership after that entry. By
    /// default, `conf_state` is the membership that this storage's node had at `index`; if that is
    /// unknown, the stored membership is used. A warning is logged if the log suggests a different
    /// membership. The snapshot is durable after the next sync. No log entries are dropped: see
    /// `compact`. For a state that does not fit into memory, see `write_snapshot`. Raises
    /// UsageError if `index` cannot have been applied, SnapshotOutOfDate, Unavailable,
    /// FolderError.
    #[pyo3(signature = (index, data, conf_state=None))]
    fn create_snapshot(
        &self,
        py: Python<'_>,
        index: u64,
        data: Blob,
        conf_state: Option<&Bound<'_, values::ConfState>>,
    ) -> PyResult<Snapshot> {
        let (position, conf_state) = self.place_of(py, Index(index), None, conf_state)?;
        let snapshot = self.run(py, |storage| {
            storage.create_snapshot(position.index, Some(conf_state.clone()), &data.0)?;
            Ok(raftcore::Snapshot { position, conf_state, data: data.0 })
        })?;
        Ok(snapshot.into())
    }

    /// Returns a file object for writing a snapshot that need not fit into memory. Omit `term` to
    /// save the application's own state after the entry at `index`. Pass `term` to receive a
    /// snapshot from another member. Writing the file does not yet store the snapshot. To store
    /// your own snapshot, pass the file's `snapshot` attribute to `store_snapshot`. For a received
    /// one, put that attribute into the snapshot message that you pass to the node. Raises
    /// Unavailable, Compacted, FolderError.
    #[pyo3(signature = (index, conf_state=None, *, term=None))]
    fn write_snapshot<'py>(
        &self,
        py: Python<'py>,
        index: u64,
        conf_state: Option<&Bound<'py, values::ConfState>>,
        term: Option<u64>,
    ) -> PyResult<Bound<'py, PyAny>> {
        let (position, conf_state) = self.place_of(py, Index(index), term, conf_state)?;
        let writer = self.run(py, |storage| Ok(storage.write_snapshot(position, conf_state)?))?;
        snapshot_file::writer(py, &self.folder, writer)
    }

    /// Stores `snapshot` as the current snapshot, which is sent to lagging members. It is durable
    /// after the next sync. The log keeps its entries: see `compact`. Raises SnapshotOutOfDate,
    /// FolderError.
    fn store_snapshot(&self, py: Python<'_>, snapshot: &Bound<'_, Snapshot>) -> PyResult<()> {
        let snapshot = &*snapshot.get().inner;
        self.run(py, |storage| Ok(storage.store_snapshot(snapshot)?))
    }

    /// Returns an `io.BufferedReader` with the contents of a snapshot from `snapshot()`, a Ready or
    /// an outgoing message. A reader that is already open can be read to its end, even if the
    /// snapshot is replaced. Raises FolderError if a newer snapshot has replaced this one: then
    /// report the delivery as failed with `report_snapshot`.
    fn open_snapshot<'py>(
        &self,
        py: Python<'py>,
        snapshot: &Bound<'py, Snapshot>,
    ) -> PyResult<Bound<'py, PyAny>> {
        let snapshot = &*snapshot.get().inner;
        if !raftcore_log::is_reference(&snapshot.data) {
            let data = PyBytes::new(py, &snapshot.data);
            let io = py.import("io")?;
            return io.call_method1("BufferedReader", (io.call_method1("BytesIO", (data,))?,));
        }
        let reader = self.run(py, |storage| Ok(storage.open_snapshot(snapshot)?))?;
        snapshot_file::reader(py, &self.folder, reader)
    }

    /// Drops the entries up to and including `index`. The change is durable after the next sync.
    /// Pass only an applied index. Raises Compacted or Unavailable if `index` is outside the log.
    /// Raises UsageError if `index` is beyond both the snapshot and the stored membership's index,
    /// because a restart would then need the dropped entries.
    fn compact(&self, py: Python<'_>, index: u64) -> PyResult<()> {
        self.run(py, |storage| Ok(storage.compact(Index(index))?))
    }

    /// The stored hard state and membership.
    fn initial_state(&self, py: Python<'_>) -> PyResult<(values::HardState, values::ConfState)> {
        let (hard_state, conf_state) = self.run(py, Storage::initial_state)?;
        Ok((hard_state.into(), conf_state.into()))
    }

    /// Returns the entries in [low, high). Their total size is limited to `max_bytes`, but at least
    /// one entry is returned.
    #[pyo3(signature = (low, high, max_bytes=u64::MAX))]
    fn entries(
        &self,
        py: Python<'_>,
        low: u64,
        high: u64,
        max_bytes: u64,
    ) -> PyResult<entry::Entries> {
        let read = |storage: &GroupStorage| storage.entries(Index(low), Index(high), max_bytes);
        self.run(py, read).map(Into::into)
    }

    /// The term of the entry at this index.
    fn term(&self, py: Python<'_>, index: u64) -> PyResult<u64> {
        self.run(py, |storage| storage.term(Index(index))).map(|term| term.0)
    }

    /// The index of the first entry.
    fn first_index(&self, py: Python<'_>) -> PyResult<u64> {
        self.run(py, Storage::first_index).map(|index| index.0)
    }

    /// The index of the last entry.
    fn last_index(&self, py: Python<'_>) -> PyResult<u64> {
        self.run(py, Storage::last_index).map(|index| index.0)
    }

    /// Returns the latest snapshot. If it came from `write_snapshot`, its `data` is only a
    /// reference: read the contents with `open_snapshot`.
    fn snapshot(&self, py: Python<'_>) -> PyResult<Snapshot> {
        self.run(py, Storage::snapshot).map(Into::into)
    }

    /// Closes the folder if this storage opened it: see `StorageFolder.close`. It does nothing for
    /// a storage that came from a StorageFolder.
    fn close(&self, py: Python<'_>) -> PyResult<()> {
        if self.owns_folder { self.folder.close(py) } else { Ok(()) }
    }

    fn __enter__(this: Bound<'_, Self>) -> Bound<'_, Self> {
        this
    }

    #[pyo3(signature = (_kind=None, _error=None, _traceback=None, /))]
    fn __exit__(
        &self,
        py: Python<'_>,
        _kind: Option<&Bound<'_, PyAny>>,
        _error: Option<&Bound<'_, PyAny>>,
        _traceback: Option<&Bound<'_, PyAny>>,
    ) -> PyResult<()> {
        self.close(py)
    }

    fn __repr__(&self) -> String {
        format!("<DurableStorage {}, group {}>", self.folder.name(), self.id)
    }
}

/// A data folder that holds the logs of any number of groups, each as a DurableStorage. One sync
/// covers all groups.
///
/// The folder is created if it does not exist, and only one process can have it open.
/// `segment_bytes` is the size of a log file, `reserve_bytes` the space reserved to finish accepted
/// writes when the disk is full, and `memory_bytes` the size of the cache of recent entries. Raises
/// FolderError.
///
/// A StorageFolder is thread-safe. Calls that wait for the disk release the GIL.
#[pyclass(frozen, module = "raftcore", weakref)]
pub(crate) struct StorageFolder(pub(crate) Arc<OpenFolder>);

#[pymethods]
impl StorageFolder {
    #[new]
    #[pyo3(signature = (
        path, *, segment_bytes=16 << 20, reserve_bytes=16 << 20, memory_bytes=64 << 20
    ))]
    fn new(
        py: Python<'_>,
        path: PathBuf,
        segment_bytes: u64,
        reserve_bytes: u64,
        memory_bytes: u64,
    ) -> PyResult<Self> {
        let options = options(segment_bytes, reserve_bytes, memory_bytes);
        OpenFolder::open(py, path, options).map(Self)
    }

    /// Creates a group with these initial members. Pass no members for a node that will be
    /// bootstrapped or will join a group. The group is durable after the next sync. Raises
    /// FolderError.
    #[pyo3(signature = (id, *, voters=None, conf_state=None))]
    fn create_group(
        &self,
        py: Python<'_>,
        id: u64,
        voters: Option<Many<u64>>,
        conf_state: Option<&Bound<'_, values::ConfState>>,
    ) -> PyResult<DurableStorage> {
        let members = first_members(voters, conf_state)?;
        self.0.run(py, |folder| Ok(folder.create_group(id, members).map(drop)?))?;
        Ok(DurableStorage::new(Arc::clone(&self.0), id))
    }

    /// The storage of a group. Raises FolderError when there is no such group.
    fn group(&self, py: Python<'_>, id: u64) -> PyResult<DurableStorage> {
        self.0.run(py, |folder| Ok(folder.group(id).map(drop)?))?;
        Ok(DurableStorage::new(Arc::clone(&self.0), id))
    }

    /// The ids of all groups, sorted.
    fn groups(&self, py: Python<'_>) -> PyResult<Vec<u64>> {
        self.0.run(py, |folder| Ok(folder.groups()))
    }

    /// Deletes a group and all its data. The deletion is durable after the next sync. Raises
    /// UsageError if a node is using the group, and FolderError for other failures.
    fn delete_group(&self, py: Python<'_>, id: u64) -> PyResult<()> {
        if !self.0.with_order(id, |order| order.take(0)) {
            let text = "a node uses this group: close the node first";
            return Err(exception(py, "UsageError", (text,)));
        }
        let deleted = self.0.run(py, |folder| Ok(folder.delete_group(id)?));
        self.0.remove_order(id);
        deleted
    }

    /// Makes all earlier writes of all groups durable, in one disk write. Concurrent calls share
    /// that write. Raises FolderError. If its reason is FULL, nothing is lost and the call can be
    /// repeated. If its reason is STOPPED, reopen the folder.
    fn sync(&self, py: Python<'_>) -> PyResult<()> {
        self.0.run(py, |folder| Ok(folder.sync()?))
    }

    /// Whether the disk is full except for the reserved space. If so, stop accepting proposals and
    /// free some space, either by storing snapshots and compacting or by deleting other files.
    /// Every sync updates this flag.
    #[getter]
    fn is_space_short(&self, py: Python<'_>) -> PyResult<bool> {
        self.0.run(py, |folder| Ok(folder.is_space_short()))
    }

    /// Returns the folder's metrics: counters since it was opened, and its current size.
    fn metrics<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        self.0.metrics(py)
    }

    /// Syncs, and closes the folder and the storages of all its groups. The folder can then be
    /// opened again. Closing twice is harmless.
    fn close(&self, py: Python<'_>) -> PyResult<()> {
        self.0.close(py)
    }

    fn __enter__(this: Bound<'_, Self>) -> Bound<'_, Self> {
        this
    }

    #[pyo3(signature = (_kind=None, _error=None, _traceback=None, /))]
    fn __exit__(
        &self,
        py: Python<'_>,
        _kind: Option<&Bound<'_, PyAny>>,
        _error: Option<&Bound<'_, PyAny>>,
        _traceback: Option<&Bound<'_, PyAny>>,
    ) -> PyResult<()> {
        self.close(py)
    }

    fn __repr__(&self) -> String {
        format!("<StorageFolder {}>", self.0.name())
    }
}

/// The `Storage` through which a node reads its group's durable log. A read of uncached data waits
/// for the disk only inside `wait_during`. Otherwise the read returns at once without the data, and
/// `RawNode::fetch` loads the data later.
pub(crate) struct GroupReader {
    folder: Arc<OpenFolder>,
    id: u64,
    /// Whether storage reads may block on the disk during the current call on the node.
    waits: AtomicBool,
    /// Whether the node requested data that `fetch` must first read from the disk.
    lacks: AtomicBool,
    pub(crate) memberships: Arc<Memberships>,
}

impl GroupReader {
    /// Runs `act`, a call on the node, with the GIL released. During that call, the node's storage
    /// reads may block on the disk.
    pub(crate) fn wait_during<T: Send>(&self, py: Python<'_>, act: impl Send + FnOnce() -> T) -> T {
        self.waits.store(true, Ordering::Relaxed);
        let result = py.detach(act);
        self.waits.store(false, Ordering::Relaxed);
        result
    }

    pub(crate) fn needs_fetch(&self) -> bool {
        self.lacks.load(Ordering::Relaxed)
    }

    /// Loads from disk the entries or snapshot that the node is waiting for. The node's earlier
    /// non-blocking reads failed because this data was not in memory.
    pub(crate) fn fetch(&self, py: Python<'_>) -> PyResult<()> {
        self.lacks.store(false, Ordering::Relaxed);
        self.folder.run(py, |folder| Ok(folder.group(self.id)?.fetch()?))
    }

    /// Releases the group's storage, so that another node can use it.
    pub(crate) fn release(&self) {
        self.folder.with_order(self.id, WriteOrder::release);
    }

    pub(crate) fn read<T>(
        &self,
        act: impl FnOnce(&GroupStorage) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let folder =
            self.folder.get().ok_or_else(|| StorageError::failed("the storage is closed"))?;
        let waits = self.waits.load(Ordering::Relaxed);
        let result = act(&folder.group(self.id)?.with_blocking_reads(waits));
        if let Err(
            StorageError::TemporarilyUnavailable | StorageError::SnapshotTemporarilyUnavailable,
        ) = &result
        {
            self.lacks.store(true, Ordering::Relaxed);
        }
        result
    }
}

impl Storage for GroupReader {
    fn initial_state(&self) -> Result<(HardState, ConfState), StorageError> {
        self.read(Storage::initial_state)
    }

    fn membership_index(&self) -> Result<Option<Index>, StorageError> {
        self.read(Storage::membership_index)
    }

    fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Entries, StorageError> {
        self.read(|storage| storage.entries(low, high, max_bytes))
    }

    fn term(&self, index: Index) -> Result<Term, StorageError> {
        self.read(|storage| storage.term(index))
    }

    fn first_index(&self) -> Result<Index, StorageError> {
        self.read(Storage::first_index)
    }

    fn last_index(&self) -> Result<Index, StorageError> {
        self.read(Storage::last_index)
    }

    fn snapshot(&self) -> Result<raftcore::Snapshot, StorageError> {
        self.read(Storage::snapshot)
    }
}
