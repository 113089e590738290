//! The simulator's invariant checks for nodes that Python drives, which `raftcore.testing` uses.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use pyo3::prelude::*;
use raft_sim::{Input, Violation};
use raftcore::{Error, Index, Node, Storage};

use super::config::Config;
use super::entry::Entry;
use super::message::Message;
use super::node::RawNode;
use super::snapshot::Snapshot;
use super::storage::MemoryStorage;
use super::values::{ConfState, node_id};
use crate::common::buffer::Blob;
use crate::common::errors::{guarded, plain};

type Checks = Arc<Mutex<raft_sim::Referee>>;

fn objection(violation: Violation) -> PyErr {
    Python::attach(|py| {
        let make = || py.import("raftcore.testing")?.getattr("Violation");
        match make().and_then(|class| class.call1((violation.check, violation.detail))) {
            Ok(violation) => PyErr::from_value(violation),
            Err(error) => error,
        }
    })
}

/// The invariant checks of a node's calls. Only tests have them.
#[derive(Default)]
pub(crate) struct Watch(OnceLock<Checks>);

impl Watch {
    /// Whether there are checks.
    #[inline]
    pub(crate) fn is_on(&self) -> bool {
        self.0.get().is_some()
    }

    fn begin(&self, checks: &Checks) -> PyResult<()> {
        let begun = self.0.set(Arc::clone(checks));
        begun.map_err(|_| plain("UsageError", "this node has invariant checks already"))
    }

    /// Checks a call that was just made.
    #[inline]
    pub(crate) fn check<S: Storage>(
        &self,
        node: &Node<S>,
        input: &Input<'_>,
        error: Option<&Error>,
    ) -> PyResult<()> {
        match self.0.get() {
            None => Ok(()),
            Some(all) => with(all, |checks| checks.on_call(node, input, error)),
        }
    }

    /// Checks a Ready.
    pub(crate) fn check_ready<S: Storage>(
        &self,
        node: &Node<S>,
        ready: Option<&raftcore::Ready>,
    ) -> PyResult<()> {
        let Some(all) = self.0.get() else { return Ok(()) };
        with(all, |checks| {
            checks.on_call(node, &Input::Ready, None)?;
            ready.map_or(Ok(()), |ready| checks.on_ready(node.id(), ready))
        })
    }
}

fn with(
    checks: &Checks,
    act: impl FnOnce(&mut raft_sim::Referee) -> Result<(), Violation>,
) -> PyResult<()> {
    guarded(|| act(&mut checks.lock().unwrap_or_else(PoisonError::into_inner)).map_err(objection))
}

/// The simulator's invariant checks of one group. Raises raftcore.testing.Violation.
#[pyclass(frozen, module = "raftcore._raftcore")]
pub(crate) struct _Referee(Checks);

#[pymethods]
impl _Referee {
    /// The highest id that a member can have.
    #[classattr]
    const MEMBERS: u64 = raft_sim::Referee::MEMBERS;

    #[new]
    fn new(members: &Bound<'_, ConfState>, state: Blob) -> PyResult<Self> {
        let referee = raft_sim::Referee::new(&members.get().to_core(), &state.0);
        Ok(Self(Arc::new(Mutex::new(referee.map_err(objection)?))))
    }

    /// A node was made from this storage: from now on its calls are checked.
    fn watch(
        &self,
        py: Python<'_>,
        node: &Bound<'_, RawNode>,
        config: &Bound<'_, Config>,
        storage: &Bound<'_, MemoryStorage>,
        applied: u64,
    ) -> PyResult<()> {
        let node = node.get();
        node.watch.begin(&self.0)?;
        let disk = storage.get().copy();
        let config = &config.get().inner;
        node.inspect(py, |node| {
            with(&self.0, |checks| checks.on_start(config, node, &disk, applied))
        })
    }

    /// Checks what a node's storage has now.
    fn stored(&self, id: u64, storage: &Bound<'_, MemoryStorage>) -> PyResult<()> {
        let (id, disk) = (node_id(id)?, storage.get().copy());
        with(&self.0, |checks| checks.on_stored(id, &disk))
    }

    /// Checks a message that this node sends.
    fn released(&self, id: u64, message: &Bound<'_, Message>) -> PyResult<()> {
        let id = node_id(id)?;
        with(&self.0, |checks| checks.on_release(id, &message.get().inner))
    }

    /// A node applied an entry; its state machine now has this state.
    fn applied(&self, id: u64, entry: &Bound<'_, Entry>, state: Blob) -> PyResult<()> {
        let id = node_id(id)?;
        with(&self.0, |checks| checks.on_applied(id, &entry.get().inner, &state.0))
    }

    /// A node has these members after the entry at this index.
    fn changed(&self, id: u64, index: u64, members: &Bound<'_, ConfState>) -> PyResult<()> {
        let (id, members) = (node_id(id)?, members.get().to_core());
        with(&self.0, |checks| checks.on_members(id, Index(index), &members))
    }

    /// A node's state machine restored a snapshot and now has this state.
    fn restored(&self, id: u64, snapshot: &Bound<'_, Snapshot>, state: Blob) -> PyResult<()> {
        let id = node_id(id)?;
        with(&self.0, |checks| checks.on_restored(id, &snapshot.get().inner, &state.0))
    }

    /// A node stopped.
    fn crashed(&self, id: u64) -> PyResult<()> {
        let id = node_id(id)?;
        with(&self.0, |checks| {
            checks.on_crash(id);
            Ok(())
        })
    }
}
