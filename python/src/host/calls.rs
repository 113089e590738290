//! The code that all calls from Python to the host share. The caller either blocks with the GIL
//! released, or gets a future.

use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

use pyo3::prelude::*;
use raftcore_host::{Callback, Error, ErrorDetail, ErrorKind, Group, binding};

use super::guards::{check_may_wait, check_process, lock};
use super::mailbox::{_Mailbox, Outcome, Returned};
use super::plain::Values;
use super::shared::Shared;
use crate::common::errors::exception;
use crate::common::fork::{ForkSafe, this_process};

/// How often a blocking call checks for Ctrl-C.
pub(super) const SIGNAL_INTERVAL: Duration = Duration::from_millis(50);

/// A one-shot slot for a value from another thread.
struct Waiter<T>(Arc<(Mutex<Option<T>>, Condvar)>);

impl<T> Clone for Waiter<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T: Send> Waiter<T> {
    fn new() -> Self {
        Self(Arc::new((Mutex::new(None), Condvar::new())))
    }

    fn give(&self, value: T) {
        *lock(&self.0.0) = Some(value);
        self.0.1.notify_all();
    }

    /// Waits for the value, for at most `time`.
    fn wait_at_most(&self, time: Duration) -> Option<T> {
        let (value, given) = &*self.0;
        let waited = given.wait_timeout_while(lock(value), time, |value| value.is_none());
        waited.unwrap_or_else(PoisonError::into_inner).0.take()
    }

    /// Waits for the value, and calls `check` at intervals. An exception from `check` or from a
    /// signal handler, such as `KeyboardInterrupt`, ends the wait; the value is then dropped when
    /// it arrives.
    fn wait(&self, py: Python<'_>, check: Option<&Py<PyAny>>) -> PyResult<T> {
        let process = this_process();
        loop {
            // A signal handler may have forked the process during the wait.
            check_process(process)?;
            match py.detach(|| self.wait_at_most(SIGNAL_INTERVAL)) {
                Some(value) => return Ok(value),
                None => py.check_signals()?,
            }
            check.map(|check| check.call0(py)).transpose()?;
        }
    }
}

/// Runs a slow operation in a helper thread, so that the caller can still handle Ctrl-C.
pub(super) fn wait_for<T: Send + 'static>(
    py: Python<'_>,
    act: impl FnOnce() -> T + Send + 'static,
) -> PyResult<T> {
    check_may_wait()?;
    let waiter = Waiter::new();
    let giver = waiter.clone();
    // `act` may call application code. For example, a simulated cluster calls the application to
    // create its state machines. That code may need more stack than a Rust thread has by default.
    // `thread_for_program` provides the larger stack.
    binding::thread_for_program("raftcore-call").spawn(move || giver.give(act()))?;
    waiter.wait(py, None)
}

/// Converts an error of the host to an exception.
pub(super) fn raise(py: Python<'_>, error: &Error, shared: Option<&Shared>) -> PyErr {
    let text = error.to_string();
    let raised = match error.kind {
        ErrorKind::Rejected => {
            let plain = Values::default();
            let values = shared.map_or(&plain, |shared| &shared.values);
            let reason = values.decode_rejection(py, &error.rejection);
            return reason
                .map_or_else(|error| error, |reason| exception(py, "Rejected", (reason,)));
        }
        ErrorKind::Misuse => exception(py, "UsageError", (text,)),
        ErrorKind::NotAccepted => exception(py, "NotAccepted", (text, error.silent.clone())),
        ErrorKind::OutcomeUnknown => exception(py, "OutcomeUnknown", (text, error.silent.clone())),
        _ => exception(py, "StoppedError", (text,)),
    };
    if error.kind != ErrorKind::Misuse {
        raised.set_cause(py, shared.and_then(|shared| shared.cause(py)));
    }
    // raftcore/_host/sharing/wire.py describes the private attributes.
    let value = raised.value(py);
    let marked = match (error.kind, error.detail) {
        (ErrorKind::NotAccepted | ErrorKind::OutcomeUnknown, _) => {
            value.setattr("_explanation", error.explanation())
        }
        (_, Some(ErrorDetail::RequestIdReused)) => value.setattr("is_request_id_reused", true),
        (_, Some(ErrorDetail::HostClosed)) => value.setattr("_is_host_closed", true),
        _ => Ok(()),
    };
    marked.err().unwrap_or(raised)
}

/// Makes calls to the host on behalf of a `Group` or `Session` object.
pub(super) struct Caller {
    process: u32,
    pub(super) shared: Arc<Shared>,
    /// Keeps the Python `Host` object alive, because the host closes when that object is
    /// garbage-collected.
    owner: Py<PyAny>,
    /// An event loop's result queue and its `create_future` method, for calls that return futures.
    /// If `None`, calls block.
    futures: Option<(Py<_Mailbox>, Py<PyAny>)>,
    /// A function that a blocking call runs while it waits, and whose exception ends the wait.
    pub(super) check: Option<Py<PyAny>>,
}

impl Caller {
    pub(super) fn new(shared: Arc<Shared>, owner: Py<PyAny>) -> Self {
        Self { process: this_process(), shared, owner, futures: None, check: None }
    }

    pub(super) fn clone_ref(&self, py: Python<'_>) -> Self {
        let futures = self.futures.as_ref();
        Self {
            process: self.process,
            shared: Arc::clone(&self.shared),
            owner: self.owner.clone_ref(py),
            futures: futures.map(|(mailbox, create)| (mailbox.clone_ref(py), create.clone_ref(py))),
            check: None,
        }
    }

    pub(super) fn with_futures(&self, mailbox: &Bound<'_, _Mailbox>, create: Py<PyAny>) -> Self {
        Self { futures: Some((mailbox.clone().unbind(), create)), ..self.clone_ref(mailbox.py()) }
    }

    pub(super) fn check_process(&self) -> PyResult<()> {
        check_process(self.process)
    }

    /// Like [`call`](Self::call), for an operation that only reads or waits, so that Ctrl-C can
    /// cancel it. If a future is returned, its attribute `_call` holds the operation's id, which
    /// `Group._cancel` uses.
    pub(super) fn call_cancellable<T: Send + 'static>(
        &self,
        (py, group): (Python<'_>, &Group),
        start: impl FnOnce(Callback<T>),
        finish: impl FnOnce(Python<'_>, PyResult<T>) -> Returned + Send + 'static,
    ) -> Returned {
        let mut call = 0;
        let start = |callback| call = binding::number_of(|| start(callback));
        let returned =
            self.call(py, start, finish).inspect_err(|_| binding::cancel(group, call))?;
        if self.futures.is_some() {
            returned.setattr(py, pyo3::intern!(py, "_call"), call)?;
        }
        Ok(returned)
    }

    /// Makes a call to the host. `start` begins the operation with the completion callback that it
    /// is given, and `finish` converts the host's response to a Python result. Returns that result,
    /// or a future of it.
    pub(super) fn call<T: Send + 'static>(
        &self,
        py: Python<'_>,
        start: impl FnOnce(Callback<T>),
        finish: impl FnOnce(Python<'_>, PyResult<T>) -> Returned + Send + 'static,
    ) -> Returned {
        self.check_process()?;
        let shared = Arc::clone(&self.shared);
        let finish = ForkSafe::new(finish);
        let outcome = move |answer: Result<T, Error>| -> Outcome {
            Box::new(move |py| {
                finish.into_inner(py)(py, answer.map_err(|error| raise(py, &error, Some(&shared))))
            })
        };
        if let Some((mailbox, create_future)) = &self.futures {
            let future = create_future.call0(py)?;
            let mailbox = ForkSafe::new(mailbox.clone_ref(py));
            let waiting = ForkSafe::new(future.clone_ref(py));
            start(Box::new(move |answer| _Mailbox::put(&mailbox, waiting, outcome(answer))));
            return Ok(future);
        }
        check_may_wait()?;
        let waiter = Waiter::new();
        let giver = waiter.clone();
        start(Box::new(move |answer| giver.give(outcome(answer))));
        waiter.wait(py, self.check.as_ref())?(py)
    }
}
