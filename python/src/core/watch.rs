//! A hook that runs the simulator's invariant checks after each call on a node.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use pyo3::prelude::*;
use raft_sim::{Input, Violation};
use raftcore::{Error, Node, Storage};

use crate::common::errors::{guarded, plain};

pub(super) type Checks = Arc<Mutex<raft_sim::Referee>>;

pub(super) fn violation_error(violation: Violation) -> PyErr {
    Python::attach(|py| {
        let make = || py.import("raftcore.testing")?.getattr("Violation");
        match make().and_then(|class| class.call1((violation.check, violation.detail))) {
            Ok(violation) => PyErr::from_value(violation),
            Err(error) => error,
        }
    })
}

/// A node's optional invariant checks. Only `raftcore.testing` enables them.
#[derive(Default)]
pub(crate) struct Watch(OnceLock<Checks>);

impl Watch {
    /// Whether the invariant checks are enabled.
    #[inline]
    pub(crate) fn is_on(&self) -> bool {
        self.0.get().is_some()
    }

    pub(super) fn begin(&self, checks: &Checks) -> PyResult<()> {
        let begun = self.0.set(Arc::clone(checks));
        begun.map_err(|_| plain("UsageError", "this node already has invariant checks"))
    }

    /// Checks the invariants after a call on the node.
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

    /// Checks the invariants for a Ready that the node returned.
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

pub(super) fn with(
    checks: &Checks,
    act: impl FnOnce(&mut raft_sim::Referee) -> Result<(), Violation>,
) -> PyResult<()> {
    guarded(|| {
        act(&mut checks.lock().unwrap_or_else(PoisonError::into_inner)).map_err(violation_error)
    })
}
