//! Delivers the results of host calls to an event loop.

use std::sync::{Mutex, OnceLock};
#[cfg(unix)]
use std::{
    io::{Read, Write},
    os::{fd::AsRawFd, unix::net::UnixStream},
};

use pyo3::exceptions::{PyRuntimeError, PyStopIteration};
use pyo3::prelude::*;

use super::context::call_back;
use super::guards::lock;
use crate::common::fork::{ForkSafe, this_process};

/// The return value or exception of a call.
pub(super) type Returned = PyResult<Py<PyAny>>;

/// A closure that holds a response of the host. The caller's thread runs the closure to convert the
/// response to a Python result.
pub(super) type Outcome = Box<dyn FnOnce(Python<'_>) -> Returned + Send>;

/// The queue of pending results for one event loop.
///
/// A host thread wakes the loop without taking the GIL, by writing a byte to a socket pair that the
/// loop watches. A loop that cannot watch sockets is woken through a callback instead.
#[pyclass(frozen, module = "raftcore._raftcore")]
pub(crate) struct _Mailbox {
    process: u32,
    answers: Mutex<Vec<(ForkSafe<Py<PyAny>>, Outcome)>>,
    /// The socket pair that wakes the event loop. `None` if the mailbox was created with a wake
    /// callback.
    #[cfg(unix)]
    sockets: Option<(UnixStream, UnixStream)>,
    wake: OnceLock<Py<PyAny>>,
}

impl _Mailbox {
    /// Queues the result for this future, and wakes the loop.
    pub(super) fn put(mailbox: &Py<Self>, future: ForkSafe<Py<PyAny>>, outcome: Outcome) {
        let this = mailbox.get();
        let mut answers = lock(&this.answers);
        answers.push((future, outcome));
        let is_first = answers.len() == 1;
        drop(answers);
        if !is_first {
            return;
        }
        if let Some(wake) = this.wake.get() {
            // Ignore errors: if the event loop is closed, nothing is waiting for the results.
            let _ = call_back(|py| {
                mailbox.getattr(py, "deliver").and_then(|it| wake.call1(py, (it,))).is_ok()
            });
            return;
        }
        // Ignore write errors: if the socket buffer is full, a wake-up is already pending.
        #[cfg(unix)]
        let _ = this.sockets.as_ref().map(|sockets| (&sockets.0).write(&[0]));
    }
}

#[pymethods]
impl _Mailbox {
    /// Creates an empty mailbox. Passing `wake` has the same effect as calling `wake_by(wake)`.
    #[new]
    #[pyo3(signature = (wake=None))]
    fn new(wake: Option<Py<PyAny>>) -> PyResult<Self> {
        raftcore_log::open_standard_streams()?;
        #[cfg(unix)]
        let sockets = wake.is_none().then(UnixStream::pair).transpose()?;
        #[cfg(unix)]
        for socket in sockets.iter().flat_map(|(writer, reader)| [writer, reader]) {
            socket.set_nonblocking(true)?;
        }
        Ok(Self {
            process: this_process(),
            answers: Mutex::default(),
            #[cfg(unix)]
            sockets,
            wake: wake.map(OnceLock::from).unwrap_or_default(),
        })
    }

    /// Returns the file descriptor that the loop must watch.
    fn fileno(&self) -> PyResult<i32> {
        #[cfg(unix)]
        if let Some((_, reader)) = &self.sockets {
            return Ok(reader.as_raw_fd());
        }
        Err(pyo3::exceptions::PyNotImplementedError::new_err("this mailbox has no socket to watch"))
    }

    /// Makes the mailbox wake the event loop by calling `function(deliver)`, instead of writing to
    /// the socket. `function` must not refer to the mailbox. That would create a reference cycle
    /// which the garbage collector cannot see.
    fn wake_by(&self, function: Py<PyAny>) {
        // Only the first callback is kept.
        let _ = self.wake.set(function);
    }

    /// Completes the futures with their results. A failure of one future does not affect the
    /// others.
    fn deliver(&self, py: Python<'_>) -> PyResult<()> {
        // A forked child must not consume the byte that wakes its parent.
        if self.process != this_process() {
            return Ok(());
        }
        #[cfg(unix)]
        let _ = self.sockets.as_ref().map(|sockets| (&sockets.1).read(&mut [0; 64]));
        // Take the queue and unlock it, so that host threads can keep adding results.
        let answers = std::mem::take(&mut *lock(&self.answers));
        let mut delivered = Ok(());
        for (future, outcome) in answers {
            delivered = delivered.and(complete(future.into_inner(py).bind(py), outcome));
        }
        delivered
    }
}

fn complete(future: &Bound<'_, PyAny>, outcome: Outcome) -> PyResult<()> {
    let py = future.py();
    let set = match outcome(py) {
        Ok(result) => future.call_method1("set_result", (result,)),
        Err(error) => future.call_method1("set_exception", (awaitable(py, error),)),
    };
    match set {
        // Setting the result of a cancelled future raises an exception. Ignore that case, and
        // report only errors from a future that is not done.
        Err(error) if !future.call_method0("done")?.is_truthy()? => Err(error),
        _ => Ok(()),
    }
}

/// Converts an exception so that `await` can raise it. A StopIteration would end the coroutine, so
/// it is wrapped in a RuntimeError. Python does the same with a StopIteration that escapes a
/// coroutine.
fn awaitable(py: Python<'_>, error: PyErr) -> PyErr {
    if !error.is_instance_of::<PyStopIteration>(py) {
        return error;
    }
    let wrapped = PyRuntimeError::new_err("the read function raised StopIteration");
    wrapped.set_cause(py, Some(error));
    wrapped
}
