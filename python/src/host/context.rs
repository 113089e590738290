//! Runs each Python callback, such as a state machine's `apply`, in an empty `contextvars.Context`,
//! which also resets the `decimal` context.
//!
//! If callbacks used the thread's own context, a context variable that one callback sets would leak
//! into the next callback on that thread. Each member assigns callbacks to threads differently, so
//! the members' states would diverge.

use std::cell::Cell;
use std::io;

use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use pyo3::types::PyCFunction;

use super::thread::attach;
use crate::common::lazy::Lazy;

type Call<'a> = *mut (dyn FnMut() + 'a);

thread_local! {
    /// The closure that [`run_pending`] calls. It is passed through this variable because Python's
    /// stable ABI can enter a context only through `Context.run`, which takes a Python function.
    static PENDING: Cell<Option<Call<'static>>> = const { Cell::new(None) };
    static IS_IN_CALLBACK: Cell<bool> = const { Cell::new(false) };
}

/// Runs a Python callback on a host thread, with the GIL held and in a new, empty
/// `contextvars.Context`.
///
/// # Errors
/// Fails if the Python interpreter has shut down, or is out of memory.
pub(super) fn call_back<T>(act: impl FnOnce(Python<'_>) -> T) -> io::Result<T> {
    attach(|py| in_new_context(py, |_| act(py)))?
}

/// Runs `act` in a new, empty `contextvars.Context`, which `act` also receives as its argument.
#[allow(unsafe_code, reason = "a Python function cannot capture a borrowed closure")]
pub(super) fn in_new_context<'py, T>(
    py: Python<'py>,
    act: impl FnOnce(&Bound<'py, PyAny>) -> T,
) -> io::Result<T> {
    static CLASS: Lazy<PyAny> = Lazy::new();
    static FUNCTION: Lazy<PyCFunction> = Lazy::new();
    let run = || {
        let context = CLASS.get(py, || py.import("contextvars")?.getattr("Context"))?.call0()?;
        let function = FUNCTION.get(py, || wrap_pyfunction!(run_pending, py))?;
        let (mut act, mut result) = (Some(act), None);
        let mut call = || result = act.take().map(|act| act(&context));
        // SAFETY: only the lifetime changes, and `Pending` removes the pointer before `call` ends.
        let call = unsafe { std::mem::transmute::<Call<'_>, Call<'static>>(&raw mut call) };
        let pending = Pending(PENDING.replace(Some(call)), IS_IN_CALLBACK.replace(true));
        context.call_method1(pyo3::intern!(py, "run"), (function,))?;
        drop(pending);
        result.ok_or_else(|| PyRuntimeError::new_err("Context.run did not call its function"))
    };
    run().map_err(|error: PyErr| io::Error::other(error.to_string()))
}

/// Whether this thread is running a callback of a host.
#[pyfunction]
pub(crate) fn _is_in_callback() -> bool {
    IS_IN_CALLBACK.get()
}

/// Restores the previous values of `PENDING` and `IS_IN_CALLBACK` when dropped.
struct Pending(Option<Call<'static>>, bool);

impl Drop for Pending {
    fn drop(&mut self) {
        PENDING.set(self.0);
        IS_IN_CALLBACK.set(self.1);
    }
}

#[pyfunction]
#[allow(unsafe_code, reason = "a Python function cannot capture a borrowed closure")]
fn run_pending() {
    if let Some(call) = PENDING.take() {
        // SAFETY: the closure is alive, because `in_new_context`, which owns it, is further up this
        // thread's stack. That function does not use the closure during this call.
        unsafe { (*call)() };
    }
}
