//! Tracks the program's objects that native code still references at exit.
//!
//! The garbage collector cannot see those references. Through its class or its traceback, such an
//! object keeps the globals of a module alive, and a file among them would never be flushed.

use std::sync::atomic::{AtomicUsize, Ordering};

use pyo3::prelude::*;
use pyo3::types::PyDict;

static HOLDERS: AtomicUsize = AtomicUsize::new(0);

/// Counts one native reference to a state machine, a codec, an exception or an event callback.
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

/// Makes Python clear the globals of all modules at exit, if native references may keep them from
/// being collected. Python does that only for module objects that are still alive, starting with
/// the last in `sys.modules`.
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
