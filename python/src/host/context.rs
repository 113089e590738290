//! Runs each callback in an empty `contextvars.Context`, which also resets the `decimal` context.
//!
//! In the thread's own context, a variable that one callback sets would leak into the next callback
//! on that thread. Members schedule callbacks differently, so their states would diverge.

use std::cell::Cell;
use std::io;

use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use pyo3::types::PyCFunction;

use super::thread::attach;
use crate::common::lazy::Lazy;

type Call<'a> = *mut (dyn FnMut() + 'a);

thread_local! {
    /// The closure that [`run_pending`] calls. The stable ABI can enter a context only through
    /// `Context.run`.
    static PENDING: Cell<Option<Call<'static>>> = const { Cell::new(None) };
}

/// Runs a Python callback on a host thread, with the GIL and an empty context.
///
/// # Errors
/// The interpreter has shut down, or is out of memory.
pub(super) fn call_back<T>(act: impl FnOnce(Python<'_>) -> T) -> io::Result<T> {
    attach(|py| in_new_context(py, |_| act(py)))?
}

/// Runs `act` in a new, empty context, and passes that context to it.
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
        let pending = Pending(PENDING.replace(Some(call)));
        context.call_method1(pyo3::intern!(py, "run"), (function,))?;
        drop(pending);
        result.ok_or_else(|| PyRuntimeError::new_err("Context.run did not call its function"))
    };
    run().map_err(|error: PyErr| io::Error::other(error.to_string()))
}

/// Restores the previous value of `PENDING` when dropped.
struct Pending(Option<Call<'static>>);

impl Drop for Pending {
    fn drop(&mut self) {
        PENDING.set(self.0);
    }
}

#[pyfunction]
#[allow(unsafe_code, reason = "a Python function cannot capture a borrowed closure")]
fn run_pending() {
    if let Some(call) = PENDING.take() {
        // SAFETY: `in_new_context` waits on this thread, and does not use the closure meanwhile.
        unsafe { (*call)() };
    }
}
