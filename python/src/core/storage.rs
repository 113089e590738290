//! The storage backends of a node: `MemoryStorage`, the durable log, or a Python object.

use std::ops::RangeInclusive;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::{PyTuple, PyType};
use pyo3::{PyTraverseError, PyVisit, intern};
use raftcore::{
    ConfState, Entries, HardState, Index, Membership, Snapshot, Storage, StorageError, Term,
};

use super::durable::{DurableStorage, GroupReader};
use super::entry;
use super::log::warn_of_storage;
use super::ready::{Ready, StorageAppend, id_of};
use super::write_order::WriteOrder;
use super::{snapshot, values};
use crate::common::buffer::Blob;
use crate::common::errors::{Raised, exception, guarded, raise_storage};
use crate::common::value::Many;

/// A Raft log in memory. An application that keeps its own log on disk copies that log into a
/// MemoryStorage at startup.
///
/// The contents are lost when the process exits: for durability use a DurableStorage, or also write
/// to your own log. Only one node at a time can use a MemoryStorage.
#[pyclass(frozen, module = "raftcore")]
pub(crate) struct MemoryStorage {
    shared: Arc<Shared>,
}

/// The in-memory log, shared by the application and the node.
pub(crate) struct Shared {
    log: Mutex<raftcore::MemoryStorage>,
    order: Mutex<WriteOrder>,
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, raftcore::MemoryStorage> {
        self.log.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn order(&self) -> MutexGuard<'_, WriteOrder> {
        self.order.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl MemoryStorage {
    /// Returns a copy of the log. It is cheap, because the entries are shared.
    pub(crate) fn copy(&self) -> raftcore::MemoryStorage {
        self.shared.lock().clone()
    }

    fn change<T>(
        &self,
        act: impl FnOnce(&mut raftcore::MemoryStorage) -> Result<T, StorageError>,
    ) -> PyResult<T> {
        guarded(|| act(&mut self.shared.lock()).map_err(raise_storage))
    }
}

#[pymethods]
impl MemoryStorage {
    #[new]
    #[pyo3(signature = (
        *, voters=None, conf_state=None, hard_state=None, snapshot=None, entries=None
    ))]
    fn new(
        voters: Option<Many<u64>>,
        conf_state: Option<&Bound<'_, values::ConfState>>,
        hard_state: Option<&Bound<'_, values::HardState>>,
        snapshot: Option<&Bound<'_, snapshot::Snapshot>>,
        entries: Option<&Bound<'_, PyAny>>,
    ) -> PyResult<Self> {
        let mut log = match voters {
            None => raftcore::MemoryStorage::new(),
            Some(_) if conf_state.is_some() => {
                return Err(PyTypeError::new_err("pass either voters or conf_state, not both"));
            }
            Some(voters) => {
                raftcore::MemoryStorage::with_conf_state(ConfState::with_voters(voters.0))
            }
        };
        if let Some(snapshot) = snapshot {
            let snapshot = Snapshot::clone(&snapshot.get().inner);
            log.apply_snapshot(snapshot).map_err(raise_storage)?;
        }
        if let Some(conf_state) = conf_state {
            log.set_conf_state(conf_state.get().to_core());
        }
        if let Some(hard_state) = hard_state {
            log.set_hard_state(hard_state.get().to_core()?);
        }
        if let Some(entries) = entries {
            log.append(&entry::list(entries)?).map_err(raise_storage)?;
        }
        let shared = Shared { log: Mutex::new(log), order: Mutex::default() };
        Ok(Self { shared: Arc::new(shared) })
    }

    /// Writes the snapshot, entries and hard state of a Ready or StorageAppend. Raises
    /// ReadyOrderError if a later one is already stored, or if it is from another node.
    fn persist(&self, what: &Bound<'_, PyAny>) -> PyResult<()> {
        let (id, order) = (id_of(what)?, *self.shared.order());
        order.check(id)?;
        let (snapshot, entries, hard_state) = if let Ok(ready) = what.cast::<Ready>() {
            let ready = &ready.get().contents;
            (ready.snapshot.as_deref(), &ready.entries, ready.hard_state)
        } else {
            let work = &what.cast::<StorageAppend>()?.get().inner;
            (work.snapshot.as_deref(), &work.entries, work.hard_state)
        };
        self.change(|log| persist(log, snapshot, entries, hard_state))?;
        self.shared.order().on_written(id);
        Ok(())
    }

    /// Appends consecutive entries. Stored entries at or after the index of the first new entry are
    /// replaced.
    fn append(&self, entries: &Bound<'_, PyAny>) -> PyResult<()> {
        let entries = entry::list(entries)?;
        self.change(|log| log.append(&entries))
    }

    /// Stores the hard state.
    fn set_hard_state(&self, hard_state: &Bound<'_, values::HardState>) -> PyResult<()> {
        let hard_state = hard_state.get().to_core()?;
        self.change(|log| {
            log.set_hard_state(hard_state);
            Ok(())
        })
    }

    /// Stores the membership that a restarted node begins with. An application that has vetoed
    /// (chosen not to apply) a membership change should call this with the node's current
    /// membership. Otherwise `create_snapshot` would include the vetoed change in the snapshot's
    /// membership.
    fn set_conf_state(&self, conf_state: &Bound<'_, values::ConfState>) -> PyResult<()> {
        let conf_state = conf_state.get().to_core();
        self.change(|log| {
            log.set_conf_state(conf_state);
            Ok(())
        })
    }

    /// Replaces the whole log with a snapshot. Raises SnapshotOutOfDate.
    fn apply_snapshot(&self, snapshot: &Bound<'_, snapshot::Snapshot>) -> PyResult<()> {
        let snapshot = Snapshot::clone(&snapshot.get().inner);
        self.change(|log| log.apply_snapshot(snapshot))
    }

    /// Stores a snapshot for lagging members. `data` is the application's state after the entry at
    /// `index`, and `conf_state` is the membership after that entry. The log keeps its entries: see
    /// `compact`. Raises SnapshotOutOfDate or Unavailable.
    ///
    /// Without `conf_state`, this method works out the membership itself. It starts from the stored
    /// membership, and applies the log's later membership changes up to `index`. But the log does
    /// not show whether you vetoed (did not apply) a change. So the method warns whenever its
    /// result differs from the stored membership. After a veto, call `set_conf_state` first. The
    /// vetoed change then counts as already handled, and is not applied.
    #[pyo3(signature = (index, data, conf_state=None))]
    fn create_snapshot(
        &self,
        py: Python<'_>,
        index: u64,
        data: Blob,
        conf_state: Option<&Bound<'_, values::ConfState>>,
    ) -> PyResult<snapshot::Snapshot> {
        let conf_state = conf_state.map(|state| state.get().to_core());
        let (snapshot, warning) = self.change(|log| {
            Ok((log.create_snapshot(Index(index), conf_state, data.0)?, log.take_warning()))
        })?;
        warn_of_storage(py, warning);
        Ok(snapshot.into())
    }

    /// Drops the entries up to and including `index`, which must already be applied. Raises
    /// Compacted or Unavailable.
    fn compact(&self, index: u64) -> PyResult<()> {
        self.change(|log| log.compact(Index(index)))
    }

    /// The stored hard state and membership.
    fn initial_state(&self) -> PyResult<(values::HardState, values::ConfState)> {
        let (hard_state, conf_state) = self.change(|log| log.initial_state())?;
        Ok((hard_state.into(), conf_state.into()))
    }

    /// Returns the entries in [low, high), up to a total size of `max_bytes`. At least one entry is
    /// returned, even if it is larger.
    #[pyo3(signature = (low, high, max_bytes=u64::MAX))]
    fn entries(&self, low: u64, high: u64, max_bytes: u64) -> PyResult<entry::Entries> {
        self.change(|log| log.entries(Index(low), Index(high), max_bytes)).map(Into::into)
    }

    /// The term of the entry at this index.
    fn term(&self, index: u64) -> PyResult<u64> {
        self.change(|log| log.term(Index(index))).map(|term| term.0)
    }

    /// The index of the first entry.
    fn first_index(&self) -> PyResult<u64> {
        self.change(|log| log.first_index()).map(|index| index.0)
    }

    /// The index of the last entry.
    fn last_index(&self) -> PyResult<u64> {
        self.change(|log| log.last_index()).map(|index| index.0)
    }

    /// The latest snapshot.
    fn snapshot(&self) -> PyResult<snapshot::Snapshot> {
        self.change(|log| log.snapshot()).map(Into::into)
    }

    fn __repr__(&self) -> String {
        let log = self.shared.lock();
        let (first, last) = (log.first_index(), log.last_index());
        format!("<MemoryStorage {} to {}>", first.unwrap_or_default(), last.unwrap_or_default())
    }
}

/// Writes a snapshot, entries and hard state to `log`. Like the core's `MemoryStorage::persist`,
/// but takes them as separate arguments instead of a Ready.
fn persist(
    log: &mut raftcore::MemoryStorage,
    snapshot: Option<&Snapshot>,
    entries: &Entries,
    hard_state: Option<HardState>,
) -> Result<(), StorageError> {
    if let Some(snapshot) = snapshot {
        log.apply_snapshot(snapshot.clone())?;
    }
    log.append(entries)?;
    if let Some(hard_state) = hard_state {
        log.set_hard_state(hard_state);
    }
    Ok(())
}

/// The storage that a node reads from.
pub(crate) enum Backend {
    Memory(Arc<Shared>),
    Durable(Arc<GroupReader>),
    Python(Arc<Callbacks>),
}

/// A storage object written in Python. Both the Raft node and its Python wrapper object need the
/// storage. They share this single Python reference through an `Arc`, so that the garbage collector
/// counts the reference only once.
pub(crate) struct Callbacks(Py<PyAny>);

impl Callbacks {
    pub(crate) fn traverse(&self, visit: &PyVisit<'_>) -> Result<(), PyTraverseError> {
        visit.call(&self.0)
    }
}

impl Backend {
    /// Selects the backend for the `storage` argument. A `MemoryStorage` or `DurableStorage` is
    /// reserved for the node with this serial number, so that no other node can take it.
    pub(crate) fn take(object: &Bound<'_, PyAny>, node: u64) -> PyResult<Self> {
        if let Ok(memory) = object.cast::<MemoryStorage>() {
            let shared = Arc::clone(&memory.get().shared);
            if !shared.order().take(node) {
                let text = "this MemoryStorage belongs to another node, which is not closed";
                return Err(exception(object.py(), "UsageError", (text,)));
            }
            return Ok(Self::Memory(shared));
        }
        if let Ok(durable) = object.cast::<DurableStorage>() {
            return durable.get().take(node)?.map(Self::Durable).ok_or_else(|| {
                let text = "this DurableStorage belongs to another node, which is not closed";
                exception(object.py(), "UsageError", (text,))
            });
        }
        if object.is_instance_of::<PyType>() {
            return Err(PyTypeError::new_err("storage must be an instance, not a class"));
        }
        let methods = ["initial_state", "entries", "term", "first_index", "last_index", "snapshot"];
        for method in methods {
            if !object.getattr_opt(method)?.is_some_and(|method| method.is_callable()) {
                let class = object.get_type();
                let text = format!("{class} is not a Storage: it has no method {method}");
                return Err(PyTypeError::new_err(text));
            }
        }
        Ok(Self::Python(Arc::new(Callbacks(object.clone().unbind()))))
    }

    pub(crate) fn callbacks(&self) -> Option<Arc<Callbacks>> {
        match self {
            Self::Memory(_) | Self::Durable(_) => None,
            Self::Python(callbacks) => Some(Arc::clone(callbacks)),
        }
    }

    /// Returns the reader if the backend is a `DurableStorage`.
    pub(crate) fn durable(&self) -> Option<&Arc<GroupReader>> {
        match self {
            Self::Durable(reader) => Some(reader),
            Self::Memory(_) | Self::Python(_) => None,
        }
    }
}

impl Drop for Backend {
    fn drop(&mut self) {
        match self {
            Self::Memory(shared) => shared.order().release(),
            Self::Durable(reader) => reader.release(),
            Self::Python(_) => {}
        }
    }
}

impl Callbacks {
    /// Calls a method of the Python storage; `read` converts its result.
    fn call<T>(
        &self,
        method: &str,
        arguments: &[u64],
        read: impl FnOnce(&Bound<'_, PyAny>) -> PyResult<T>,
    ) -> Result<T, StorageError> {
        Python::attach(|py| {
            let call = || {
                let arguments = PyTuple::new(py, arguments)?;
                read(&self.0.bind(py).call_method1(method, arguments)?)
            };
            call().map_err(|error| failure(py, error))
        })
    }
}

/// Converts an exception from a Python storage to the core's `StorageError`.
fn failure(py: Python<'_>, error: PyErr) -> StorageError {
    let is = |name| {
        let class = py.import("raftcore._errors").and_then(|errors| errors.getattr(name));
        class.is_ok_and(|class| error.matches(py, class).unwrap_or(false))
    };
    if is(intern!(py, "Compacted")) {
        StorageError::Compacted
    } else if is(intern!(py, "Unavailable")) {
        StorageError::Unavailable
    } else if is(intern!(py, "SnapshotTemporarilyUnavailable")) {
        StorageError::SnapshotTemporarilyUnavailable
    } else {
        StorageError::failed(Raised(error))
    }
}

impl Storage for Backend {
    fn initial_state(&self) -> Result<(HardState, ConfState), StorageError> {
        match self {
            Self::Memory(memory) => memory.lock().initial_state(),
            Self::Durable(reader) => reader.initial_state(),
            Self::Python(python) => python.call("initial_state", &[], |result| {
                let (hard_state, conf_state): (values::HardState, values::ConfState) =
                    result.extract()?;
                Ok((hard_state.to_core()?, conf_state.to_core()))
            }),
        }
    }

    fn membership_index(&self) -> Result<Option<Index>, StorageError> {
        match self {
            Self::Memory(memory) => memory.lock().membership_index(),
            Self::Durable(reader) => reader.membership_index(),
            Self::Python(_) => Ok(None),
        }
    }

    fn before_start(&mut self, membership_index: Index) {
        if let Self::Memory(memory) = self {
            memory.lock().before_start(membership_index);
        }
    }

    fn on_start(&mut self, membership_index: Index) {
        match self {
            Self::Memory(memory) => memory.lock().on_start(membership_index),
            Self::Durable(reader) => reader.memberships.clear(),
            Self::Python(_) => {}
        }
    }

    fn on_membership(&mut self, membership: &Membership, cause: RangeInclusive<Index>) {
        match self {
            Self::Memory(memory) => memory.lock().on_membership(membership, cause),
            Self::Durable(reader) => reader.memberships.push(membership, cause),
            Self::Python(_) => {}
        }
    }

    fn is_synced(&self, hard_state: Option<HardState>) -> Result<bool, StorageError> {
        self.durable().map_or(Ok(true), |reader| reader.read(|log| log.is_synced(hard_state)))
    }

    fn watch_applying(&self) -> Option<Arc<AtomicU64>> {
        self.durable()?.read(|log| Ok(log.watch_applying())).ok()?
    }

    fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Entries, StorageError> {
        match self {
            Self::Memory(memory) => memory.lock().entries(low, high, max_bytes),
            Self::Durable(reader) => reader.entries(low, high, max_bytes),
            Self::Python(python) => {
                python.call("entries", &[low.0, high.0, max_bytes], entry::list)
            }
        }
    }

    fn term(&self, index: Index) -> Result<Term, StorageError> {
        match self {
            Self::Memory(memory) => memory.lock().term(index),
            Self::Durable(reader) => reader.term(index),
            Self::Python(python) => {
                python.call("term", &[index.0], |term| term.extract().map(Term))
            }
        }
    }

    fn first_index(&self) -> Result<Index, StorageError> {
        match self {
            Self::Memory(memory) => memory.lock().first_index(),
            Self::Durable(reader) => reader.first_index(),
            Self::Python(python) => {
                python.call("first_index", &[], |index| index.extract().map(Index))
            }
        }
    }

    fn last_index(&self) -> Result<Index, StorageError> {
        match self {
            Self::Memory(memory) => memory.lock().last_index(),
            Self::Durable(reader) => reader.last_index(),
            Self::Python(python) => {
                python.call("last_index", &[], |index| index.extract().map(Index))
            }
        }
    }

    fn snapshot(&self) -> Result<Snapshot, StorageError> {
        match self {
            Self::Memory(memory) => memory.lock().snapshot(),
            Self::Durable(reader) => reader.snapshot(),
            Self::Python(python) => python.call("snapshot", &[], |result| {
                Ok(Snapshot::clone(&result.cast::<snapshot::Snapshot>()?.get().inner))
            }),
        }
    }
}
