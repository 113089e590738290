//! Guards against deadlocks: in a call made after a fork, in a call made from a callback, and when
//! locking a mutex.

use std::cell::Cell;
use std::sync::{Mutex, MutexGuard, PoisonError};

use pyo3::prelude::*;

use crate::common::errors::plain as plain_error;
use crate::common::fork;

thread_local! {
    /// Whether this thread is inside a state machine method or an event callback.
    static IS_INSIDE: Cell<bool> = const { Cell::new(false) };
}

/// A guard that marks this thread as inside a callback, where it must not wait for the host.
pub(super) struct Inside(bool);

pub(super) fn enter() -> Inside {
    Inside(IS_INSIDE.replace(true))
}

impl Drop for Inside {
    fn drop(&mut self) {
        IS_INSIDE.set(self.0);
    }
}

/// Raises `ReentryError` inside a callback, where waiting for the host would deadlock.
pub(super) fn check_may_wait() -> PyResult<()> {
    if IS_INSIDE.get() {
        let text = "a state machine or event callback cannot wait for the host that calls it: that \
                    would deadlock";
        return Err(plain_error("ReentryError", text));
    }
    Ok(())
}

/// Fails in a process that was forked after the host was opened.
pub(super) fn check_process(process: u32) -> PyResult<()> {
    fork::check_process(process, "host")
}

/// Locks a mutex. Never take or release the GIL while the guard exists: a thread that holds the GIL
/// may be waiting for this mutex.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
