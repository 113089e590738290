//! How a thread of the host enters the interpreter: [`attach`] is the only way.
//!
//! To make and destroy a thread state can cost more than to apply a batch of commands. So a thread
//! of the pool keeps its state until the thread ends. The thread of the option `single_thread` does
//! so on every system, because the values of `threading.local` belong to the state.
#![allow(unsafe_code, reason = "PyO3 has no safe functions for thread states")]

use std::cell::{Cell, RefCell};
use std::io;
use std::sync::atomic::{AtomicBool, AtomicPtr, Ordering};

use pyo3::ffi;
use pyo3::prelude::*;
use raftcore_host::binding;

use super::guards::enter;
use super::holders::let_python_clear_globals;
use crate::common::enums::interpreter;
use crate::common::fork::{this_process, wait_for_sections, without_fork};
use crate::common::parking::ParkAtExit;

/// Only glibc promises to run Rust's thread-local destructors before it clears the pthread key by
/// which the interpreter finds the thread state. On Windows they hold the loader's lock.
const CAN_KEEP: bool = cfg!(all(target_os = "linux", target_env = "gnu"));
const PYTHON_3_12: std::ffi::c_ulong = 0x030c_0000;
/// The id of the main interpreter, which the threads enter.
const MAIN: i64 = 0;

/// Whether the interpreter is about to end.
static IS_ENDING: AtomicBool = AtomicBool::new(false);
/// The main interpreter, if a fork has to wait while a thread state is made; else null. Python 3.11
/// takes a lock for that which the child needs. Later versions reset it, or hold it in the fork.
static DELAYS_FORKS: AtomicPtr<ffi::PyInterpreterState> = AtomicPtr::new(std::ptr::null_mut());

thread_local! {
    static KEPT: RefCell<Option<Kept>> = const { RefCell::new(None) };
    static IS_SINGLE: Cell<bool> = const { Cell::new(false) };
}

/// The life of the thread of the option `single_thread`.
pub(super) fn run_single(run: &mut dyn FnMut()) {
    IS_SINGLE.set(true);
    run();
    drop(KEPT.take());
}

pub(super) fn is_single() -> bool {
    IS_SINGLE.get()
}

/// Gives the threads of hosts the stack that a new thread of Python would get.
pub(super) fn adopt_stack_size(py: Python<'_>) -> PyResult<()> {
    if cfg!(target_vendor = "apple") {
        // The interpreter's own default there.
        binding::raise_stack_size(16 << 20);
    }
    let stack_size = py.import("_thread")?.getattr("stack_size")?;
    // Asking also resets it.
    let bytes: usize = stack_size.call0()?.extract()?;
    stack_size.call1((bytes,))?;
    binding::raise_stack_size(bytes);
    Ok(())
}

/// Lets threads attach. An exit handler may open a host after [`_before_exit`].
pub(super) fn admit_threads(py: Python<'_>) {
    // SAFETY: this thread is attached, and the version is a constant.
    let (state, version) = unsafe { (ffi::PyInterpreterState_Get(), ffi::Py_Version) };
    if version < PYTHON_3_12 && interpreter(py) == MAIN {
        DELAYS_FORKS.store(state, Ordering::SeqCst);
    }
    IS_ENDING.store(false, Ordering::SeqCst);
}

/// Keeps the threads of hosts away from the interpreter, which is about to end.
#[pyfunction]
pub(crate) fn _before_exit(py: Python<'_>) -> PyResult<()> {
    if interpreter(py) != MAIN {
        return Ok(());
    }
    IS_ENDING.store(true, Ordering::SeqCst);
    wait_for_sections();
    let_python_clear_globals(py)
}

/// Runs Python on this thread, where calls that wait for a host fail meanwhile.
///
/// # Errors
/// The interpreter has ended.
pub(super) fn attach<T>(act: impl FnOnce(Python<'_>) -> T) -> io::Result<T> {
    let ended = || io::Error::other("the Python interpreter has ended");
    let (_inside, _parking) = (enter(), ParkAtExit::new());
    // SAFETY: any thread may ask.
    let has_state = unsafe { !ffi::PyGILState_GetThisThreadState().is_null() };
    let is_kept = KEPT.try_with(|kept| kept.borrow().is_some()) == Ok(true);
    if has_state && !is_kept {
        // The thread is one of the program's, or is attached already.
        return Python::try_attach(act).ok_or_else(ended);
    }
    if has_ended() {
        return Err(ended());
    }
    let _attached = if has_state { None } else { Some(NewState::attach().ok_or_else(ended)?) };
    let process = this_process();
    let result = Python::try_attach(act);
    if process != this_process() {
        end_child();
    }
    result.ok_or_else(ended)
}

fn has_ended() -> bool {
    // SAFETY: any thread may ask.
    IS_ENDING.load(Ordering::SeqCst) || unsafe { ffi::Py_IsInitialized() } == 0
}

/// Ends a child that a callback has forked and that returns from it. Its only thread would go on as
/// a thread of the host, and wait for the others.
fn end_child() {
    // SAFETY: it ends the process without running any of its code.
    #[cfg(unix)]
    unsafe {
        libc::_exit(1)
    }
}

/// A thread state that this thread has made and is attached with.
struct NewState;

impl NewState {
    /// `None` if the interpreter has ended.
    fn attach() -> Option<Self> {
        let interpreter = DELAYS_FORKS.load(Ordering::SeqCst);
        if interpreter.is_null() {
            // SAFETY: the caller has seen that the interpreter runs.
            unsafe { ffi::PyGILState_Ensure() };
            return Some(Self);
        }
        // `PyGILState_Ensure` would wait inside the section for the lock of the thread that forks.
        // SAFETY: the interpreter runs, and this call needs no attached thread.
        let make = || (!has_ended()).then(|| unsafe { ffi::PyThreadState_New(interpreter) });
        let state = without_fork(make);
        let state = state.filter(|state| !state.is_null())?;
        // SAFETY: the state belongs to this thread, which is not attached.
        unsafe { ffi::PyEval_RestoreThread(state) };
        Some(Self)
    }
}

impl Drop for NewState {
    fn drop(&mut self) {
        let is_of_pool = || std::thread::current().name() == Some("raftcore-host");
        // SAFETY: this thread is attached.
        let keep = |kept: &RefCell<_>| {
            *kept.borrow_mut() = Some(Kept(unsafe { ffi::PyEval_SaveThread() }));
        };
        if !((is_single() || CAN_KEEP && is_of_pool()) && KEPT.try_with(keep).is_ok()) {
            // SAFETY: this thread is attached with the state that it has made.
            unsafe { delete_state() };
        }
    }
}

/// The thread state of a thread of the host, between its calls.
struct Kept(*mut ffi::PyThreadState);

impl Drop for Kept {
    fn drop(&mut self) {
        // An interpreter that ends frees all thread states itself.
        if !has_ended() {
            let _parking = ParkAtExit::new();
            // SAFETY: this is the thread of this state, and it is not attached because it ends.
            unsafe {
                ffi::PyEval_RestoreThread(self.0);
                delete_state();
            }
        }
    }
}

/// Deletes this thread's state, and detaches. A new state counts as one `PyGILState_Ensure`.
///
/// # Safety
/// The thread must be attached with a state from [`NewState::attach`], outside of all calls.
unsafe fn delete_state() {
    // SAFETY: the caller's promise.
    unsafe { ffi::PyGILState_Release(ffi::PyGILState_STATE::PyGILState_UNLOCKED) };
}
