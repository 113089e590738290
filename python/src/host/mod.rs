//! The Rust classes behind the public Python class `Host`, which is defined in
//! `raftcore/_host/blocking.py`.

mod arguments;
mod backups;
mod calls;
mod context;
mod digest;
mod digest_advice;
mod group;
mod guards;
mod holders;
mod machine;
mod mailbox;
mod opening;
mod options;
mod plain;
mod recover;
mod shared;
mod simulation;
mod sockets;
mod status;
mod streams;
mod thread;
mod upgrade;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use pyo3::prelude::*;
use pyo3::types::PyDict;
use raftcore_host::{ErrorDetail, Event, Host, Options, binding};

pub(crate) use self::backups::{_restore_backup, Restored};
use self::calls::{raise, wait_for};
pub(crate) use self::context::_is_in_callback;
use self::context::call_back;
pub(crate) use self::digest::{_check_digest_is_wanted, _plain_text};
pub(crate) use self::group::{Group, Session};
use self::guards::{check_may_wait, check_process};
use self::holders::Holder;
pub(crate) use self::machine::At;
pub(crate) use self::mailbox::_Mailbox;
pub(crate) use self::opening::_Opening;
use self::opening::Wanted;
pub(crate) use self::options::Tls;
use self::options::{members as first_members, set_options};
pub(crate) use self::plain::{_decode, _encode, _encode_call, _encode_state};
pub(crate) use self::recover::{
    Recovered, inspect_survivor, recover_lost_quorum, recover_survivor,
};
pub(crate) use self::simulation::_Simulation;
pub(crate) use self::sockets::{_receive_into, _send};
pub(crate) use self::status::{GroupStatus, HostEvent, MemberStatus, MetricValues, Verification};
pub(crate) use self::streams::{_SnapshotInput, _SnapshotOutput};
pub(crate) use self::thread::_before_exit;
use crate::common::errors::plain as plain_error;
use crate::common::fork::{ForkSafe, this_process};

/// Passes an event to the Python callback, unless the interpreter has shut down.
fn tell(function: &Py<PyAny>, event: &Event) {
    let _ = call_back(|py| {
        if let Err(error) = function.call1(py, (HostEvent::from(event),)) {
            error.write_unraisable(py, None);
        }
    });
}

/// The native part of the Python class `Host`. It is not guarded by a lock, because other threads
/// and signal handlers must be able to use it while the host is closing.
#[pyclass(frozen, module = "raftcore._raftcore")]
pub(crate) struct _Host {
    process: u32,
    /// The Rust host. It is `None` only during `drop`.
    host: Option<Arc<Host>>,
    address: String,
    /// Whether `close` was called.
    is_closed: AtomicBool,
    turn: machine::Turn,
}

impl _Host {
    fn get(&self) -> PyResult<&Arc<Host>> {
        check_process(self.process)?;
        let open = self.host.as_ref().filter(|_| !self.is_closed());
        open.ok_or_else(|| plain_error("ClosedError", "this host is closed"))
    }
}

#[pymethods]
impl _Host {
    #[new]
    fn new(
        path: &Bound<'_, PyAny>,
        id: &Bound<'_, PyAny>,
        members: &Bound<'_, PyAny>,
        on_event: Py<PyAny>,
        options: &Bound<'_, PyDict>,
    ) -> PyResult<Self> {
        let py = path.py();
        let path = arguments::path("path", path)?;
        let mut all = Options::new(arguments::number("id", id)?, first_members(members)?);
        set_options(&mut all, options)?;
        binding::use_own_callbacks(&mut all);
        binding::wrap_single_thread(&mut all, thread::run_single);
        thread::adopt_stack_size(py)?;
        thread::admit_threads();
        let on_event = ForkSafe::new((on_event, Holder::new()));
        all.on_event = Some(Arc::new(move |event: &Event| tell(&on_event.0, event)));
        let opened = wait_for(py, move || Host::open(path, &all))?;
        let host = opened.map_err(|mut error| {
            if error.detail == Some(ErrorDetail::FolderLocked) {
                error.reason += ". Only one process can open a host. To use it from others, see \
                    \"Several workers in Python\" in the guide (docs/src/host-workers.md)";
            }
            raise(py, &error, None)
        })?;
        let address = host.address().to_owned();
        Ok(Self {
            process: this_process(),
            host: Some(Arc::new(host)),
            address,
            is_closed: false.into(),
            turn: Arc::default(),
        })
    }

    #[getter]
    fn address(&self) -> &str {
        &self.address
    }

    #[getter]
    fn is_closed(&self) -> bool {
        self.process != this_process() || self.is_closed.load(Ordering::Relaxed)
    }

    /// Returns an `_Opening`, the object that opens the groups in `wanted`.
    #[allow(clippy::needless_pass_by_value, reason = "PyO3 makes the list")]
    fn opening(&self, wanted: Vec<Wanted<'_>>) -> PyResult<_Opening> {
        _Opening::new(Arc::clone(self.get()?), &self.turn, &wanted)
    }

    fn stored_groups(&self, py: Python<'_>) -> PyResult<Vec<u64>> {
        let host = self.get()?;
        Ok(py.detach(|| host.stored_groups()))
    }

    fn delete_group(
        &self,
        id: &Bound<'_, PyAny>,
        timeout: Option<&Bound<'_, PyAny>>,
    ) -> PyResult<()> {
        let (py, host) = (id.py(), Arc::clone(self.get()?));
        let id = arguments::number("id", id)?;
        let timeout = timeout.map(|it| arguments::seconds("timeout", it)).transpose()?;
        let deleted = wait_for(py, move || binding::delete_group(&host, id, timeout))?;
        deleted.map_err(|error| raise(py, &error, None))
    }

    fn metrics(&self, py: Python<'_>) -> PyResult<String> {
        let host = self.get()?;
        Ok(py.detach(|| host.metrics().to_string()))
    }

    fn metric_values(&self, py: Python<'_>) -> PyResult<MetricValues> {
        let host = self.get()?;
        Ok(py.detach(|| host.metrics()).into())
    }

    /// Closes the host. Every caller of this method waits until the host is closed. If a callback
    /// or the disk hangs, the wait ends after a timeout.
    fn close(&self, py: Python<'_>) -> PyResult<()> {
        let Some(host) = self.host.as_ref().filter(|_| self.process == this_process()) else {
            return Ok(());
        };
        check_may_wait()?;
        self.is_closed.store(true, Ordering::Relaxed);
        let host = Arc::clone(host);
        let closed = wait_for(py, move || host.try_close())?;
        closed.map_err(|error| plain_error("StoppedError", error.reason))
    }
}

impl Drop for _Host {
    fn drop(&mut self) {
        let host = self.host.take();
        if self.process != this_process() {
            std::mem::forget(host);
            return;
        }
        // Drop the host in another thread: closing waits for threads that may need the GIL.
        let _ = std::thread::Builder::new().spawn(move || drop(host));
    }
}
