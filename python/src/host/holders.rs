//! Counts the references from native code to the application's Python objects, so that leftover
//! references can be detected when the interpreter exits.
//!
//! Python never frees an object while native code refers to it. The garbage collector cannot see
//! such a reference, so it cannot break a cycle through it. The object can in turn keep a module's
//! globals alive, through its class or its traceback. If one of those globals is an open file, the
//! file is not flushed at exit.

use std::sync::atomic::{AtomicUsize, Ordering};

use pyo3::prelude::*;
use pyo3::types::PyDict;

static HOLDERS: AtomicUsize = AtomicUsize::new(0);

/// A guard that is counted in `HOLDERS` while it lives. Native code keeps one for each reference
/// that it holds to a state machine, a codec, an exception or an event callback.
pub(super) struct Holder(());

impl Holder {
    pub(super) fn new() -> Self {
        HOLDERS.fetch_add(1, Ordering::Relaxed);
        Self(())
    }
}

impl Drop for Holder {
    fn drop(&mut self) {
        HOLDERS.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Makes Python clear every module's global variables at exit, so that open files stored in those
/// variables are flushed. This is needed only if native code still refers to an object of the
/// application. That object may keep a module's globals alive even after the module object is
/// freed.
///
/// Python clears a module's globals only if the module object is still alive. So this function
/// leaks a reference to every module. Python starts clearing at the end of `sys.modules`, so
/// `__main__` is moved there to go first.
pub(super) fn let_python_clear_globals(py: Python<'_>) -> PyResult<()> {
    if HOLDERS.load(Ordering::Relaxed) == 0 {
        return Ok(());
    }
    let modules = py.import("sys")?.getattr("modules")?.cast_into::<PyDict>()?;
    if let Some(main) = modules.get_item("__main__")? {
        modules.del_item("__main__")?;
        modules.set_item("__main__", main)?;
    }
    std::mem::forget(modules.values());
    Ok(())
}
