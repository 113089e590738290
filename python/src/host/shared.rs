//! The data that a group's handles share with its state machine: the codec, the Python state
//! machine object (for reads), and the exception that stopped the state machine.
//!
//! This module never creates or drops a Python object while it holds a lock, because doing so can
//! run arbitrary Python code and release the GIL.

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Mutex, OnceLock};

use pyo3::exceptions::PyBaseException;
use pyo3::intern;
use pyo3::prelude::*;

use super::context::call_back;
use super::guards::lock;
use super::holders::Holder;
use super::plain::Values;
use crate::common::errors::plain as plain_error;
use crate::common::fork::ForkSafe;

#[derive(Default)]
pub(super) struct Shared {
    pub(super) values: ForkSafe<Values>,
    /// The Python state machine. This reference is dropped when the group closes. The state machine
    /// may refer to a group handle, which forms a reference cycle that the garbage collector cannot
    /// see.
    object: Mutex<Option<ForkSafe<Py<PyAny>>>>,
    /// Set while this struct refers to a Python state machine, its codec or its exception. Such a
    /// reference can keep the application's open files from being flushed at exit. If any `Holder`
    /// still exists at exit, `let_python_clear_globals` makes Python release those files.
    holder: Mutex<Option<Holder>>,
    /// The group's format version, which determines the encodings allowed in commands.
    format_version: AtomicU32,
    /// Whether the host has called a method that may change the state machine.
    pub(super) is_used: AtomicBool,
    /// Whether the state machine is an SQLite database.
    pub(super) is_sqlite: AtomicBool,
    /// Whether SQLite has rolled back the uncommitted commands during a read.
    pub(super) has_lost_transaction: AtomicBool,
    /// The exception that stopped the state machine.
    pub(super) failure: ForkSafe<OnceLock<Py<PyBaseException>>>,
    /// The name of the function that was last passed to `read`. Recorded only in a simulation.
    last_read: Option<Mutex<String>>,
}

impl Shared {
    pub(super) fn simulated() -> Self {
        Self { last_read: Some(Mutex::default()), ..Self::default() }
    }

    pub(super) fn last_read(&self) -> String {
        self.last_read.as_ref().map(|name| lock(name).clone()).unwrap_or_default()
    }

    pub(super) fn set_object(&self, object: Option<Py<PyAny>>) {
        let holds = object.is_some() || self.values.has_codec() || self.failure.get().is_some();
        *lock(&self.holder) = holds.then(Holder::new);
        let earlier = std::mem::replace(&mut *lock(&self.object), object.map(ForkSafe::new));
        drop(earlier);
    }

    /// Returns the state machine, unless its group was closed.
    pub(super) fn object(&self, py: Python<'_>) -> Option<Py<PyAny>> {
        lock(&self.object).as_ref().map(|object| object.clone_ref(py))
    }

    pub(super) fn format_version(&self) -> u32 {
        self.format_version.load(Ordering::Relaxed)
    }

    pub(super) fn set_format_version(&self, version: u32) {
        self.format_version.store(version, Ordering::Relaxed);
    }

    /// Returns the exception that stopped the state machine, for use as a `__cause__`.
    pub(super) fn cause(&self, py: Python<'_>) -> Option<PyErr> {
        self.failure.get().map(|failure| PyErr::from_value(failure.bind(py).clone().into_any()))
    }

    /// Runs a read function. Its result is encoded before the next command can change the state.
    pub(super) fn read(&self, function: &Py<PyAny>) -> ForkSafe<PyResult<Vec<u8>>> {
        let read = |py: Python<'_>| {
            let object = self.object(py);
            let closed = || plain_error("StoppedError", "the group of this handle was closed");
            if let Some(last_read) = &self.last_read {
                let states = py.import("raftcore.testing._states")?;
                let name = states.call_method1("describe_function", (function,))?.extract()?;
                *lock(last_read) = name;
            }
            let object = object.ok_or_else(closed)?;
            let result = function.bind(py).call1((&object,));
            let encoded = result.and_then(|result| self.values.encode_copy(&result));
            if self.is_sqlite.load(Ordering::Relaxed) {
                let checked = object.call_method0(py, intern!(py, "_raftcore_check_transaction"));
                self.has_lost_transaction.store(checked.is_err(), Ordering::Relaxed);
            }
            encoded
        };
        ForkSafe::new(call_back(read).unwrap_or_else(|ended| Err(ended.into())))
    }
}
