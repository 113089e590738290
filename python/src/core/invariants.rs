//! Exposes the simulator's invariant checks to Python. `raftcore.testing` applies them to the nodes
//! that it drives.

use std::sync::{Arc, Mutex};

use pyo3::prelude::*;
use raftcore::Index;

use super::config::Config;
use super::entry::Entry;
use super::message::Message;
use super::node::RawNode;
use super::snapshot::Snapshot;
use super::storage::MemoryStorage;
use super::values::{ConfState, node_id};
use super::watch::{Checks, violation_error, with};
use crate::common::buffer::Blob;

/// Checks the simulator's invariants for one group. A failed check raises
/// raftcore.testing.Violation.
#[pyclass(frozen, module = "raftcore._raftcore")]
pub(crate) struct _InvariantChecks(Checks);

#[pymethods]
impl _InvariantChecks {
    /// The highest id that a member can have.
    #[classattr]
    const MEMBERS: u64 = raft_sim::Referee::MEMBERS;

    #[new]
    fn new(members: &Bound<'_, ConfState>, state: Blob) -> PyResult<Self> {
        let checks = raft_sim::Referee::new(&members.get().to_core(), &state.0);
        Ok(Self(Arc::new(Mutex::new(checks.map_err(violation_error)?))))
    }

    /// Starts checking the invariants on every call to `node`. `config` and `storage` are the ones
    /// that the node was created from.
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

    /// Checks the current contents of a node's storage.
    fn stored(&self, id: u64, storage: &Bound<'_, MemoryStorage>) -> PyResult<()> {
        let (id, disk) = (node_id(id)?, storage.get().copy());
        with(&self.0, |checks| checks.on_stored(id, &disk))
    }

    /// Checks the invariants for a message that this node sends.
    fn released(&self, id: u64, message: &Bound<'_, Message>) -> PyResult<()> {
        let id = node_id(id)?;
        with(&self.0, |checks| checks.on_release(id, &message.get().inner))
    }

    /// Checks an applied entry and the resulting state of the node's state machine.
    fn applied(&self, id: u64, entry: &Bound<'_, Entry>, state: Blob) -> PyResult<()> {
        let id = node_id(id)?;
        with(&self.0, |checks| checks.on_applied(id, &entry.get().inner, &state.0))
    }

    /// Checks that a node has the right membership after applying the entry at `index`. `members`
    /// must equal the result of all membership changes up to that entry.
    fn changed(&self, id: u64, index: u64, members: &Bound<'_, ConfState>) -> PyResult<()> {
        let (id, members) = (node_id(id)?, members.get().to_core());
        with(&self.0, |checks| checks.on_members(id, Index(index), &members))
    }

    /// Checks the state of a node's state machine after it restored a snapshot.
    fn restored(&self, id: u64, snapshot: &Bound<'_, Snapshot>, state: Blob) -> PyResult<()> {
        let id = node_id(id)?;
        with(&self.0, |checks| checks.on_restored(id, &snapshot.get().inner, &state.0))
    }

    /// Records that a node crashed.
    fn crashed(&self, id: u64) -> PyResult<()> {
        let id = node_id(id)?;
        with(&self.0, |checks| {
            checks.on_crash(id);
            Ok(())
        })
    }
}
