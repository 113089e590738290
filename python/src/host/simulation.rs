//! The native part of `raftcore.testing.Simulation`.

use std::io;
use std::sync::{Arc, Mutex};

use pyo3::prelude::*;
use pyo3::types::PyBytes;
use raftcore_host::testing::{Failure, Setup, Simulation, Start, Subject};
use raftcore_host::{At, Error, StateMachine};

use super::calls::{Caller, raise, wait_for};
use super::context::call_back;
use super::group::Group;
use super::guards::{check_process, lock};
use super::machine::Machine;
use super::shared::Shared;
use super::{arguments, thread};
use crate::common::errors::plain as plain_error;
use crate::common::fork::{ForkSafe, this_process};

type Native = Simulation<(raftcore_host::Group, Arc<Shared>)>;

/// A state machine under test, and the Python object that inspects its state for the simulation.
/// `raftcore/testing/_simulation.py` defines that object's class.
struct Tested {
    machine: Machine,
    observer: ForkSafe<Py<PyAny>>,
    shared: Arc<Shared>,
}

impl Tested {
    fn start(
        make: &Py<PyAny>,
        member: u64,
    ) -> Result<Start<(raftcore_host::Group, Arc<Shared>)>, String> {
        let start = |py: Python<'_>| -> PyResult<Start<_>> {
            let (observer, shared) = (make.call1(py, (member,))?, Arc::new(Shared::simulated()));
            let machine = Machine::new(&observer.bind(py).getattr("machine")?, shared.clone())?;
            let tested =
                Self { machine, observer: ForkSafe::new(observer), shared: shared.clone() };
            Ok((Box::new(tested) as _, Box::new(|group| (group, shared)) as _))
        };
        let started = call_back(|py| start(py).map_err(|error| error.to_string()));
        started.map_err(|error| error.to_string())?
    }

    /// Runs `ask` on the Python object `observer`, and returns the resulting string as bytes.
    fn text(
        &self,
        ask: impl for<'py> FnOnce(&Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>>,
    ) -> io::Result<Vec<u8>> {
        call_back(|py| {
            let text = ask(self.observer.bind(py)).and_then(|text| text.extract::<String>());
            text.map(String::into_bytes).map_err(|error| io::Error::other(error.to_string()))
        })?
    }
}

impl Subject for Tested {
    fn machine(&self) -> &dyn StateMachine {
        &self.machine
    }

    fn machine_mut(&mut self) -> &mut dyn StateMachine {
        &mut self.machine
    }

    fn digest(&self) -> Option<io::Result<Vec<u8>>> {
        Some(self.text(|observer| observer.call_method0("digest")))
    }

    fn has_own_digest(&self) -> bool {
        let asked = call_back(|py| self.observer.getattr(py, "has_own_digest")?.is_truthy(py));
        matches!(asked, Ok(Ok(true)))
    }

    fn prepare(&mut self, command: Option<&[u8]>, at: At) {
        let _ = call_back(|py| {
            let command = command.map(|command| PyBytes::new(py, command));
            let arguments =
                (command, (at.index, at.time.as_secs_f64(), at.term), self.machine.version);
            if let Err(error) = self.observer.call_method1(py, "prepare", arguments) {
                error.write_unraisable(py, None);
            }
        });
    }

    fn show_command(&self, command: &[u8]) -> Vec<u8> {
        let (values, version) = (&self.shared.values, self.shared.format_version());
        self.text(|it| {
            it.call_method1("show", (values.decode_command(it.py(), command, version)?,))
        })
        .unwrap_or_else(|_| command.to_vec())
    }

    fn show_read_function(&self) -> Vec<u8> {
        self.shared.last_read().into_bytes()
    }

    fn show_result(&self, result: &[u8], is_rejection: bool) -> Vec<u8> {
        let values = &self.shared.values;
        let shown = self.text(|observer| {
            let value = if is_rejection {
                values.decode_rejection(observer.py(), result)
            } else {
                values.decode_result(observer.py(), result)
            };
            observer.call_method1("show", (value?,))
        });
        shown.unwrap_or_else(|_| result.to_vec())
    }
}

/// The native part of `raftcore.testing.Simulation`.
#[pyclass(frozen, module = "raftcore._raftcore")]
pub(crate) struct _Simulation {
    process: u32,
    /// The Rust simulation, or `None` after `close`. The mutex is locked only by threads that do
    /// not hold the GIL.
    native: Arc<Mutex<Option<Native>>>,
}

impl _Simulation {
    fn call<T: Send + 'static>(
        &self,
        py: Python<'_>,
        act: impl FnOnce(&mut Native) -> Result<T, Error> + Send + 'static,
    ) -> PyResult<T> {
        check_process(self.process)?;
        let native = Arc::clone(&self.native);
        let done = wait_for(py, move || lock(&native).as_mut().map(act))?;
        let done = done.ok_or_else(|| plain_error("ClosedError", "this simulation is closed"))?;
        done.map_err(|error| raise(py, &error, None))
    }

    fn on_member(
        &self,
        member: &Bound<'_, PyAny>,
        act: fn(&mut Native, u64) -> Result<(), Error>,
    ) -> PyResult<()> {
        let id = arguments::number("member", member)?;
        self.call(member.py(), move |native| act(native, id))
    }
}

/// Converts a failure of the simulation to a `SimulationFailure`.
fn found(py: Python<'_>, failure: Failure) -> PyErr {
    let module = py.import("raftcore.testing");
    let arguments = (failure.seed, failure.index, failure.reason);
    let made = module.and_then(|module| module.call_method1("SimulationFailure", arguments));
    made.map_or_else(|error| error, PyErr::from_value)
}

#[pymethods]
impl _Simulation {
    #[new]
    fn new(make: Py<PyAny>, seed: &Bound<'_, PyAny>, members: &Bound<'_, PyAny>) -> PyResult<Self> {
        let mut setup = Setup::<()>::new(arguments::number("seed", seed)?);
        setup.members = arguments::number("members", members)?;
        thread::adopt_stack_size(seed.py())?;
        thread::admit_threads();
        let make = ForkSafe::new(make);
        let start = move |member| Tested::start(&make, member);
        let made = wait_for(seed.py(), move || Simulation::of_subjects(&setup, start))?;
        let native = made.map_err(|error| raise(seed.py(), &error, None))?;
        Ok(Self { process: this_process(), native: Arc::new(Mutex::new(Some(native))) })
    }

    /// Returns the `Group` handle of a simulated member. The handle keeps `owner` alive, so that
    /// the simulation is not garbage-collected while in use.
    fn group(&self, member: &Bound<'_, PyAny>, owner: Py<PyAny>) -> PyResult<Group> {
        let id = arguments::number("member", member)?;
        let (group, shared) = self.call(member.py(), move |native| native.group(id).cloned())?;
        Ok(Group::new(group, Caller::new(shared, owner)))
    }

    fn leader(&self, py: Python<'_>) -> PyResult<Option<u64>> {
        self.call(py, |native| Ok(native.leader()))
    }

    fn advance(&self, seconds: &Bound<'_, PyAny>) -> PyResult<()> {
        let time = arguments::seconds("seconds", seconds)?;
        self.call(seconds.py(), move |native| native.advance(time))
    }

    fn cut(&self, member: &Bound<'_, PyAny>) -> PyResult<()> {
        self.on_member(member, Native::cut)
    }

    fn heal(&self, py: Python<'_>) -> PyResult<()> {
        self.call(py, Native::heal)
    }

    fn crash(&self, member: &Bound<'_, PyAny>) -> PyResult<()> {
        self.on_member(member, Native::crash)
    }

    fn restart(&self, member: &Bound<'_, PyAny>) -> PyResult<()> {
        self.on_member(member, Native::restart)
    }

    fn step(&self, py: Python<'_>) -> PyResult<(u64, u64)> {
        self.call(py, |native| Ok(native.step()))?.map_err(|failure| found(py, failure))
    }

    fn check(&self, py: Python<'_>) -> PyResult<()> {
        self.call(py, |native| Ok(native.check()))?.map_err(|failure| found(py, failure))
    }

    fn close(&self, py: Python<'_>) -> PyResult<()> {
        if self.process != this_process() {
            return Ok(());
        }
        let native = Arc::clone(&self.native);
        wait_for(py, move || drop(lock(&native).take()))
    }
}

impl Drop for _Simulation {
    fn drop(&mut self) {
        let native = std::mem::take(&mut self.native);
        if self.process != this_process() {
            std::mem::forget(native);
        } else if !native.try_lock().is_ok_and(|native| native.is_none()) {
            // Drop the simulation in another thread, because dropping it waits for a thread that
            // may need the GIL.
            let _ = std::thread::Builder::new().spawn(move || drop(native));
        }
    }
}
