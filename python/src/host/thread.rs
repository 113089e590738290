//! Attaches the host's threads to the Python interpreter. A host thread must always enter Python
//! through [`attach`].
//!
//! Creating and destroying a Python thread state can cost more than applying a batch of commands.
//! So a thread of the host's pool keeps its thread state until it exits, where the platform allows
//! that. With the option `single_thread`, the one callback thread keeps its state on every
//! platform, because `threading.local` values live in the thread state.
#![allow(unsafe_code, reason = "PyO3 has no safe functions for thread states")]

use std::cell::{Cell, RefCell};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use pyo3::ffi;
use pyo3::prelude::*;
use raftcore_host::binding;

use super::guards::enter;
use super::holders::let_python_clear_globals;
use crate::common::enums::interpreter;
use crate::common::fork::{this_process, wait_for_sections};

/// Whether a pool thread can keep its Python thread state until the thread exits. A Rust
/// thread-local destructor then frees the state, which Python must look up under a pthread key.
/// Only glibc guarantees that the destructor runs before the exiting thread's pthread keys are
/// cleared. Windows is also unsuitable because it holds the process-wide loader lock during such
/// destructors.
const CAN_KEEP: bool = cfg!(all(target_os = "linux", target_env = "gnu"));
/// The id of the main interpreter, to which host threads attach.
const MAIN: i64 = 0;

/// Whether the interpreter is about to shut down.
static IS_ENDING: AtomicBool = AtomicBool::new(false);

thread_local! {
    static KEPT: RefCell<Option<Kept>> = const { RefCell::new(None) };
    static IS_SINGLE: Cell<bool> = const { Cell::new(false) };
}

/// The body of the thread that runs all callbacks of a host with the option `single_thread`. Calls
/// the thread's main function `run`, and then frees the thread's Python thread state.
pub(super) fn run_single(run: &mut dyn FnMut()) {
    IS_SINGLE.set(true);
    run();
    drop(KEPT.take());
}

pub(super) fn is_single() -> bool {
    IS_SINGLE.get()
}

/// Gives host threads the stack size that a new Python thread would get.
pub(super) fn adopt_stack_size(py: Python<'_>) -> PyResult<()> {
    if cfg!(target_vendor = "apple") {
        // Python's default stack size on macOS.
        binding::raise_stack_size(16 << 20);
    }
    let stack_size = py.import("_thread")?.getattr("stack_size")?;
    // `stack_size()` without an argument returns the size, but also resets it to the default. So
    // restore the size after reading it.
    let bytes: usize = stack_size.call0()?.extract()?;
    stack_size.call1((bytes,))?;
    binding::raise_stack_size(bytes);
    Ok(())
}

/// Allows host threads to attach to the interpreter (take the GIL). [`_before_exit`] forbids that
/// at exit, but a later exit handler may still open a host, so this function lifts the ban.
pub(super) fn admit_threads() {
    IS_ENDING.store(false, Ordering::SeqCst);
}

/// Stops host threads from attaching to the Python interpreter (taking the GIL), because the
/// interpreter is about to shut down.
#[pyfunction]
pub(crate) fn _before_exit(py: Python<'_>) -> PyResult<()> {
    if interpreter(py) != MAIN {
        return Ok(());
    }
    IS_ENDING.store(true, Ordering::SeqCst);
    wait_for_sections();
    let_python_clear_globals(py)
}

/// Runs `act` on this thread with the GIL held. While `act` runs, any call on this thread that
/// would wait for a host fails instead of blocking.
///
/// # Errors
/// Fails if the Python interpreter has shut down.
pub(super) fn attach<T>(act: impl FnOnce(Python<'_>) -> T) -> io::Result<T> {
    let ended = || io::Error::other("the Python interpreter has shut down");
    let _inside = enter();
    // SAFETY: any thread may call this function, even without the GIL.
    let has_state = unsafe { !ffi::PyGILState_GetThisThreadState().is_null() };
    let is_kept = KEPT.try_with(|kept| kept.borrow().is_some()) == Ok(true);
    if has_state && !is_kept {
        // No new thread state is needed: this is one of the application's own Python threads, or it
        // is already attached to the interpreter.
        return Python::try_attach(act).ok_or_else(ended);
    }
    if has_ended() {
        return Err(ended());
    }
    let _attached = (!has_state).then(NewState::attach);
    let process = this_process();
    let result = Python::try_attach(act);
    if process != this_process() {
        end_child();
    }
    result.ok_or_else(ended)
}

fn has_ended() -> bool {
    // SAFETY: any thread may call this function, even without the GIL.
    IS_ENDING.load(Ordering::SeqCst) || unsafe { ffi::Py_IsInitialized() } == 0
}

/// Exits a child process that was forked inside a callback, once the callback has returned. The
/// child's only thread would otherwise continue as a host thread, and wait forever for host threads
/// that exist only in the parent.
fn end_child() {
    // SAFETY: `_exit` terminates the process without running any more of its code.
    #[cfg(unix)]
    unsafe {
        libc::_exit(1)
    }
}

/// A Python thread state that this thread has created and attached.
struct NewState;

impl NewState {
    /// Creates a Python thread state for this thread, and attaches it.
    fn attach() -> Self {
        // SAFETY: the caller has checked that the interpreter is running.
        unsafe { ffi::PyGILState_Ensure() };
        Self
    }
}

impl Drop for NewState {
    fn drop(&mut self) {
        let is_of_pool = || std::thread::current().name() == Some("raftcore-host");
        // SAFETY: this thread is attached to the interpreter.
        let keep = |kept: &RefCell<_>| {
            *kept.borrow_mut() = Some(Kept(unsafe { ffi::PyEval_SaveThread() }));
        };
        if !((is_single() || CAN_KEEP && is_of_pool()) && KEPT.try_with(keep).is_ok()) {
            // SAFETY: this thread is attached with the thread state that it created.
            unsafe { delete_state() };
        }
    }
}

/// The Python thread state of a host thread, kept between callbacks.
struct Kept(*mut ffi::PyThreadState);

impl Drop for Kept {
    fn drop(&mut self) {
        // At shutdown the interpreter frees all thread states itself.
        if !has_ended() {
            // SAFETY: this thread owns the thread state, and is not attached because it is exiting.
            unsafe {
                ffi::PyEval_RestoreThread(self.0);
                delete_state();
            }
        }
    }
}

/// Deletes this thread's Python thread state, and detaches from the interpreter. A new thread state
/// has a `PyGILState_Ensure` count of one. So a single `PyGILState_Release` brings the count to
/// zero, which both deletes the state and detaches.
///
/// # Safety
/// The thread must be attached with a thread state from [`NewState::attach`], and no Python call
/// may be in progress on it.
unsafe fn delete_state() {
    // SAFETY: the caller guarantees that this thread is attached with its own thread state.
    unsafe { ffi::PyGILState_Release(ffi::PyGILState_STATE::PyGILState_UNLOCKED) };
}
