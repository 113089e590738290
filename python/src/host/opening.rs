//! A pending call that opens groups. Its result is kept, so that an interrupted or cancelled caller
//! can wait for it again.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use raftcore_host::{Callback, Error, Host, NewGroup, binding};

use super::calls::Caller;
use super::group::Group;
use super::guards::{check_process, lock};
use super::machine::{Machine, Turn};
use super::mailbox::{_Mailbox, Returned};
use super::shared::Shared;
use super::{arguments, options};
use crate::common::fork::this_process;

type Opened = Vec<raftcore_host::Group>;

/// A group to open: its id, its state machine, and optionally initial members that override those
/// given to the host.
pub(super) type Wanted<'py> = (Bound<'py, PyAny>, Bound<'py, PyAny>, Option<Bound<'py, PyAny>>);

#[derive(Default)]
struct State {
    /// The host and the groups to open. `None` after the first call of `wait`, which takes them to
    /// start the operation.
    unstarted: Option<(Arc<Host>, Vec<NewGroup>)>,
    answer: Option<Result<Opened, Error>>,
    waiting: Vec<Callback<Opened>>,
}

/// An operation that opens one or more groups. It starts on the first call of `wait`.
#[pyclass(frozen, module = "raftcore._raftcore")]
pub(crate) struct _Opening {
    process: u32,
    state: Arc<Mutex<State>>,
    /// The `Shared` state of each group, in the order in which `wait` returns the groups.
    shared: Arc<[Arc<Shared>]>,
}

impl _Opening {
    pub(super) fn new(host: Arc<Host>, turn: &Turn, wanted: &[Wanted<'_>]) -> PyResult<Self> {
        let shared: Arc<[Arc<Shared>]> = wanted.iter().map(|_| Arc::default()).collect();
        let mut groups = Vec::with_capacity(wanted.len());
        for ((id, machine, members), shared) in wanted.iter().zip(shared.iter()) {
            let id = arguments::number("id", id)?;
            let mut machine = Box::new(Machine::new(machine, Arc::clone(shared))?);
            machine.group = Some(id);
            machine.turn = Arc::clone(turn);
            let wish = machine.verifies_by_default.clone();
            let mut group = NewGroup::new(id, machine);
            if let Some(wish) = wish {
                binding::verify_by_default(&mut group, wish);
            }
            groups.push(match members {
                Some(members) => group.with_members(options::members(members)?),
                None => group,
            });
        }
        let state = State { unstarted: Some((host, groups)), ..State::default() };
        Ok(Self { process: this_process(), state: Arc::new(Mutex::new(state)), shared })
    }

    fn subscribe(&self, callback: Callback<Opened>) {
        let mut state = lock(&self.state);
        if let Some(answer) = state.answer.clone() {
            drop(state);
            return callback(answer);
        }
        state.waiting.push(callback);
        let Some((host, groups)) = state.unstarted.take() else { return };
        drop(state);
        let state = Arc::clone(&self.state);
        let publish = move |answer: Result<Opened, Error>| {
            let mut state = lock(&state);
            state.answer = Some(answer.clone());
            let waiting = std::mem::take(&mut state.waiting);
            drop(state);
            for callback in waiting {
                callback(answer.clone());
            }
        };
        host.groups_with(groups, Box::new(publish));
    }
}

#[pymethods]
impl _Opening {
    /// Waits until the groups are open, and returns them. If `futures` is given, returns a future
    /// instead of waiting. Each group holds a reference to `owner`, so that the host is not
    /// garbage-collected while the group is in use. A blocking wait calls `check` at intervals, and
    /// ends if that raises.
    #[pyo3(signature = (owner, futures=None, check=None))]
    fn wait(
        &self,
        owner: &Bound<'_, PyAny>,
        futures: Option<(Bound<'_, _Mailbox>, Py<PyAny>)>,
        check: Option<Py<PyAny>>,
    ) -> Returned {
        check_process(self.process)?;
        let (py, owner) = (owner.py(), owner.clone().unbind());
        let mut caller = Caller::new(Arc::default(), owner.clone_ref(py));
        caller.check = check;
        if let Some((mailbox, create_future)) = futures {
            caller = caller.with_futures(&mailbox, create_future);
        }
        let shared = Arc::clone(&self.shared);
        let finish = move |py: Python<'_>, opened: PyResult<Opened>| {
            let cause = || shared.iter().find_map(|shared| shared.cause(py));
            let opened = opened.inspect_err(|error| error.set_cause(py, cause()))?;
            let handle = |(group, shared): (_, &Arc<Shared>)| {
                Group::new(group, Caller::new(Arc::clone(shared), owner.clone_ref(py)))
            };
            opened.into_iter().zip(shared.iter()).map(handle).collect::<Vec<_>>().into_py_any(py)
        };
        caller.call(py, |callback| self.subscribe(callback), finish)
    }

    /// For each group, whether the application may reuse its state machine after a failed attempt
    /// to open the groups. The host must not have changed its state, and must be unable to do so
    /// later: the attempt never started, or the host has dropped the state machine.
    #[getter]
    fn unused(&self, py: Python<'_>) -> PyResult<Vec<bool>> {
        check_process(self.process)?;
        let is_unstarted = lock(&self.state).unstarted.is_some();
        let is_unused = |shared: &Arc<Shared>| {
            (is_unstarted || shared.object(py).is_none()) && !shared.is_used.load(Ordering::Acquire)
        };
        Ok(self.shared.iter().map(is_unused).collect())
    }

    /// Whether the groups have opened.
    #[getter]
    fn has_succeeded(&self) -> PyResult<bool> {
        check_process(self.process)?;
        Ok(matches!(lock(&self.state).answer, Some(Ok(_))))
    }
}
