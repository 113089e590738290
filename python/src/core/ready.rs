//! `Ready`, and the work items for asynchronous storage writes. Each of these objects owns its
//! data, so it stays valid after later calls on the node.
//!
//! `advance` consumes the core's `Ready`, but the Python `Ready` must remain usable. The fields are
//! therefore moved out of the core's `Ready` beforehand, and converted to Python objects on access.

use std::sync::Arc;

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::PyTuple;
use raftcore::{Entries, HardState, LocalResponse, ReadState, Reply, SoftState};

use super::entry;
use super::message::{Message, encode};
use super::snapshot::Snapshot;
use super::values;
use super::write_order::ReadyId;
use crate::common::lazy::Lazy;

/// The fields of the core's Ready.
pub(crate) struct Contents {
    pub(crate) number: u64,
    soft_state: Option<SoftState>,
    pub(crate) hard_state: Option<HardState>,
    read_states: Vec<ReadState>,
    pub(crate) entries: Entries,
    pub(crate) snapshot: Option<Arc<raftcore::Snapshot>>,
    committed: Entries,
    messages: Vec<raftcore::Message>,
    messages_after_sync: Vec<raftcore::Message>,
    pub(crate) must_sync: bool,
    append: Option<raftcore::StorageAppend>,
    apply: Option<raftcore::StorageApply>,
}

impl Contents {
    /// Moves the fields out of the core's Ready, leaving only what `advance` checks. The result is
    /// boxed, because it is moved several times.
    pub(crate) fn take(ready: &mut raftcore::Ready) -> Box<Self> {
        Box::new(Self {
            number: ready.number(),
            soft_state: ready.soft_state.take(),
            hard_state: ready.hard_state,
            read_states: std::mem::take(&mut ready.read_states),
            entries: std::mem::take(&mut ready.entries),
            snapshot: ready.snapshot.take(),
            committed: std::mem::take(&mut ready.committed),
            messages: std::mem::take(&mut ready.messages),
            messages_after_sync: std::mem::take(&mut ready.messages_after_sync),
            must_sync: ready.must_sync,
            append: ready.append.take(),
            apply: ready.apply.take(),
        })
    }
}

type Tuple = Lazy<PyTuple>;

/// A batch of work from a node. Process it in this order: send `messages`; persist `snapshot`,
/// `entries` and `hard_state`, and sync if `must_sync`; send `messages_after_sync`; restore from
/// `snapshot` and apply `committed`; serve `read_states`; call `advance`.
///
/// A Ready is immutable, and stays valid after `advance` and after its node is closed.
#[pyclass(frozen, module = "raftcore", weakref)]
pub(crate) struct Ready {
    pub(crate) contents: Box<Contents>,
    /// Identifies, within this process, the node object that returned this Ready.
    pub(crate) node: u64,
    entries: Lazy<entry::Entries>,
    committed: Lazy<entry::Entries>,
    messages: Tuple,
    messages_after_sync: Tuple,
    outgoing: Tuple,
    outgoing_after_sync: Tuple,
    read_states: Tuple,
}

impl Ready {
    pub(crate) const fn new(contents: Box<Contents>, node: u64) -> Self {
        Self {
            contents,
            node,
            entries: Lazy::new(),
            committed: Lazy::new(),
            messages: Lazy::new(),
            messages_after_sync: Lazy::new(),
            outgoing: Lazy::new(),
            outgoing_after_sync: Lazy::new(),
            read_states: Lazy::new(),
        }
    }

    pub(crate) const fn id(&self) -> ReadyId {
        ReadyId { node: self.node, number: self.contents.number }
    }
}

#[pymethods]
impl Ready {
    /// The leader and the role, if either changed. It need not be persisted.
    #[getter]
    fn soft_state(&self) -> Option<values::SoftState> {
        self.contents.soft_state.map(Into::into)
    }

    /// The hard state to persist, or None if it is unchanged and no membership change is committed.
    #[getter]
    fn hard_state(&self) -> Option<values::HardState> {
        self.contents.hard_state.map(Into::into)
    }

    /// Entries to persist. They replace any stored entries from their first index on.
    #[getter]
    fn entries<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, entry::Entries>> {
        list(py, &self.entries, &self.contents.entries)
    }

    /// A snapshot to persist and to restore the application from. It replaces the whole log.
    #[getter]
    fn snapshot(&self) -> Option<Snapshot> {
        self.contents.snapshot.clone().map(Into::into)
    }

    /// Committed entries to apply, in order. No entry is returned twice.
    #[getter]
    fn committed<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, entry::Entries>> {
        list(py, &self.committed, &self.contents.committed)
    }

    /// Messages that can be sent immediately.
    #[getter]
    fn messages<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyTuple>> {
        objects(py, &self.messages, &self.contents.messages)
    }

    /// Messages to send only after this Ready's snapshot, entries and hard state are durable.
    #[getter]
    fn messages_after_sync<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyTuple>> {
        objects(py, &self.messages_after_sync, &self.contents.messages_after_sync)
    }

    /// `messages` in encoded form: pairs of the receiver's id and the bytes to send.
    #[getter]
    fn outgoing<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyTuple>> {
        encoded(py, &self.outgoing, &self.contents.messages)
    }

    /// `messages_after_sync` in encoded form: pairs of the receiver's id and the bytes to send.
    #[getter]
    fn outgoing_after_sync<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyTuple>> {
        encoded(py, &self.outgoing_after_sync, &self.contents.messages_after_sync)
    }

    /// Reads that can be served once their index is applied.
    #[getter]
    fn read_states<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyTuple>> {
        let states = self.contents.read_states.iter();
        tuple(py, &self.read_states, states.map(values::ReadState::from))
    }

    /// Whether the write must be synced before `messages_after_sync` are sent, and before a
    /// membership change is applied.
    #[getter]
    const fn must_sync(&self) -> bool {
        self.contents.must_sync
    }

    /// Only with asynchronous storage writes: work for the append thread.
    #[getter]
    fn append(&self) -> Option<StorageAppend> {
        self.contents.append.clone().map(|inner| StorageAppend { inner, ready: self.id() })
    }

    /// Only with asynchronous storage writes: work for the apply thread.
    #[getter]
    fn apply(&self) -> Option<StorageApply> {
        self.contents.apply.clone().map(|inner| StorageApply { inner, node: self.node })
    }

    fn __repr__(&self) -> String {
        let contents = &self.contents;
        format!(
            "<Ready {}: {} entries, {} committed, {} messages{}{}{}>",
            contents.number,
            contents.entries.len(),
            contents.committed.len(),
            contents.messages.len() + contents.messages_after_sync.len(),
            if contents.hard_state.is_some() { ", hard state" } else { "" },
            if contents.snapshot.is_some() { ", snapshot" } else { "" },
            if contents.must_sync { ", must sync" } else { "" },
        )
    }
}

/// The id of a `Ready`, or of the Ready that a `StorageAppend` comes from.
pub(crate) fn id_of(what: &Bound<'_, PyAny>) -> PyResult<ReadyId> {
    match what.cast::<Ready>() {
        Ok(ready) => Ok(ready.get().id()),
        Err(_) => Ok(what.cast::<StorageAppend>()?.get().ready),
    }
}

fn list<'py>(
    py: Python<'py>,
    cell: &Lazy<entry::Entries>,
    entries: &Entries,
) -> PyResult<Bound<'py, entry::Entries>> {
    static EMPTY: Lazy<entry::Entries> = Lazy::new();
    // All empty entry lists share one Python object: in most Readies, either `entries` or
    // `committed` is empty.
    let cell = if entries.is_empty() { &EMPTY } else { cell };
    cell.get(py, || Bound::new(py, entry::Entries::from(entries.clone())))
}

fn tuple<'py, T>(
    py: Python<'py>,
    cell: &Tuple,
    items: impl ExactSizeIterator<Item = T>,
) -> PyResult<Bound<'py, PyTuple>>
where
    T: IntoPyObject<'py>,
{
    if items.len() == 0 {
        return Ok(PyTuple::empty(py));
    }
    cell.get(py, || PyTuple::new(py, items))
}

fn objects<'py>(
    py: Python<'py>,
    cell: &Tuple,
    messages: &[raftcore::Message],
) -> PyResult<Bound<'py, PyTuple>> {
    tuple(py, cell, messages.iter().map(|message| Message::from(message.clone())))
}

fn encoded<'py>(
    py: Python<'py>,
    cell: &Tuple,
    messages: &[raftcore::Message],
) -> PyResult<Bound<'py, PyTuple>> {
    tuple(py, cell, messages.iter().map(|message| (message.to.get(), encode(py, message))))
}

/// With asynchronous storage writes: work for the thread that writes the log. Persist each
/// StorageAppend in the order received, then deliver its `replies` in order.
#[pyclass(frozen, module = "raftcore")]
pub(crate) struct StorageAppend {
    pub(crate) inner: raftcore::StorageAppend,
    pub(crate) ready: ReadyId,
}

#[pymethods]
impl StorageAppend {
    /// The hard state to persist, or None if it is unchanged and no membership change is committed.
    #[getter]
    fn hard_state(&self) -> Option<values::HardState> {
        self.inner.hard_state.map(Into::into)
    }

    /// A snapshot that replaces the whole log, or None.
    #[getter]
    fn snapshot(&self) -> Option<Snapshot> {
        self.inner.snapshot.clone().map(Into::into)
    }

    /// Entries to append. They replace any stored entries from their first index on.
    #[getter]
    fn entries(&self) -> entry::Entries {
        self.inner.entries.clone().into()
    }

    /// Whether the write must be synced before the replies are delivered.
    #[getter]
    const fn must_sync(&self) -> bool {
        self.inner.must_sync
    }

    /// The replies to deliver once the write is durable: send each Message, and pass each
    /// StorageResponse to `RawNode.storage_response`.
    #[getter]
    fn replies<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyTuple>> {
        let replies = self.inner.replies.iter().map(|reply| match reply {
            Reply::Peer(message) => Message::from(message.clone()).into_bound_py_any(py),
            Reply::Local(response) => {
                StorageResponse { inner: response.clone(), node: self.ready.node }
                    .into_bound_py_any(py)
            }
        });
        PyTuple::new(py, replies.collect::<PyResult<Vec<_>>>()?)
    }
}

/// With asynchronous storage writes: work for the apply thread. Apply these entries in order, then
/// deliver `reply`.
#[pyclass(frozen, module = "raftcore")]
pub(crate) struct StorageApply {
    inner: raftcore::StorageApply,
    node: u64,
}

#[pymethods]
impl StorageApply {
    /// Entries to apply.
    #[getter]
    fn entries(&self) -> entry::Entries {
        self.inner.entries.clone().into()
    }

    /// The response to pass to `RawNode.storage_response` once the entries are applied.
    #[getter]
    fn reply(&self) -> StorageResponse {
        StorageResponse { inner: self.inner.reply.clone(), node: self.node }
    }
}

/// Tells a node that a storage thread has finished a work item. Pass it to
/// `RawNode.storage_response` exactly once.
#[pyclass(frozen, module = "raftcore")]
pub(crate) struct StorageResponse {
    pub(crate) inner: LocalResponse,
    /// The serial number of the node object. A restarted node has the same id as the old one.
    pub(crate) node: u64,
}

#[pymethods]
impl StorageResponse {
    fn __repr__(&self) -> String {
        format!("<StorageResponse {}>", raftcore::describe::message(&self.inner.to_flat()))
    }
}
