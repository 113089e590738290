//! Attaches host threads to the interpreter. They must all go through [`attach`].
//!
//! Creating and destroying a Python thread state can cost more than applying a batch of commands.
//! So a pool thread keeps its thread state until it exits. The thread of the option `single_thread`
//! does so on every platform, because the values of `threading.local` belong to the thread state.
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

/// Whether pool threads can keep their thread state. Only glibc promises to run Rust's thread-local
/// destructors before it clears the pthread key by which the interpreter finds the thread state. On
/// Windows those destructors run under the loader lock.
const CAN_KEEP: bool = cfg!(all(target_os = "linux", target_env = "gnu"));
const PYTHON_3_12: std::ffi::c_ulong = 0x030c_0000;
/// The id of the main interpreter, to which host threads attach.
const MAIN: i64 = 0;

/// Whether the interpreter is about to shut down.
static IS_ENDING: AtomicBool = AtomicBool::new(false);
/// The main interpreter if forks must wait while a thread state is created, else null. Python 3.11
/// takes a lock for that, which the child also needs. Later versions reset the lock, or hold it
/// across the fork.
static DELAYS_FORKS: AtomicPtr<ffi::PyInterpreterState> = AtomicPtr::new(std::ptr::null_mut());

thread_local! {
    static KEPT: RefCell<Option<Kept>> = const { RefCell::new(None) };
    static IS_SINGLE: Cell<bool> = const { Cell::new(false) };
}

/// Wraps the main function of the `single_thread` thread, and frees its thread state at the end.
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
    // Calling `stack_size()` without an argument also resets the size, so set it again.
    let bytes: usize = stack_size.call0()?.extract()?;
    stack_size.call1((bytes,))?;
    binding::raise_stack_size(bytes);
    Ok(())
}

/// Allows host threads to attach. An exit handler may open a host after [`_before_exit`].
pub(super) fn admit_threads(py: Python<'_>) {
    // SAFETY: this thread is attached, and the version is a constant.
    let (state, version) = unsafe { (ffi::PyInterpreterState_Get(), ffi::Py_Version) };
    if version < PYTHON_3_12 && interpreter(py) == MAIN {
        DELAYS_FORKS.store(state, Ordering::SeqCst);
    }
    IS_ENDING.store(false, Ordering::SeqCst);
}

/// Stops host threads from attaching, because the interpreter is about to shut down.
#[pyfunction]
pub(crate) fn _before_exit(py: Python<'_>) -> PyResult<()> {
    if interpreter(py) != MAIN {
        return Ok(());
    }
    IS_ENDING.store(true, Ordering::SeqCst);
    wait_for_sections();
    let_python_clear_globals(py)
}

/// Runs `act` with the GIL on this thread. Calls that would wait for a host fail meanwhile.
///
/// # Errors
/// The interpreter has shut down.
pub(super) fn attach<T>(act: impl FnOnce(Python<'_>) -> T) -> io::Result<T> {
    let ended = || io::Error::other("the Python interpreter has shut down");
    let (_inside, _parking) = (enter(), ParkAtExit::new());
    // SAFETY: any thread may call this function, even without the GIL.
    let has_state = unsafe { !ffi::PyGILState_GetThisThreadState().is_null() };
    let is_kept = KEPT.try_with(|kept| kept.borrow().is_some()) == Ok(true);
    if has_state && !is_kept {
        // This thread belongs to the program, or is already attached.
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
    // SAFETY: any thread may call this function, even without the GIL.
    IS_ENDING.load(Ordering::SeqCst) || unsafe { ffi::Py_IsInitialized() } == 0
}

/// Exits a child process that was forked in a callback and has returned from it. Its only thread
/// would otherwise continue as a host thread, and wait forever for the other threads.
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
    /// Returns `None` if the interpreter has shut down.
    fn attach() -> Option<Self> {
        let interpreter = DELAYS_FORKS.load(Ordering::SeqCst);
        if interpreter.is_null() {
            // SAFETY: the caller has checked that the interpreter is running.
            unsafe { ffi::PyGILState_Ensure() };
            return Some(Self);
        }
        // `PyGILState_Ensure` would wait inside the critical section for the GIL, which the forking
        // thread holds. SAFETY: the interpreter is running, and this call needs no attached thread.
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
            let _parking = ParkAtExit::new();
            // SAFETY: this thread owns the thread state, and is not attached because it is exiting.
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
    // SAFETY: the caller guarantees that this thread is attached with its own thread state.
    unsafe { ffi::PyGILState_Release(ffi::PyGILState_STATE::PyGILState_UNLOCKED) };
}
