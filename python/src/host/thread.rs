//! The threads of the host that apply commands, as the interpreter sees them.
//!
//! The interpreter makes and destroys a thread state each time that a foreign thread attaches,
//! which can cost more than to apply a batch of commands. So a thread of the pool keeps its state
//! until the thread ends.

use std::cell::OnceCell;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use pyo3::ffi;
use pyo3::prelude::*;

/// Only glibc promises to run Rust's thread-local destructors before it clears the pthread key by
/// which the interpreter finds the thread state. On Windows they hold the loader's lock.
const CAN_KEEP: bool = cfg!(all(target_os = "linux", target_env = "gnu"));

/// Whether the interpreter is about to end. It then frees all thread states itself.
static IS_ENDING: AtomicBool = AtomicBool::new(false);
/// How many threads are releasing their state.
static RELEASING: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    /// `None` on a thread that does not belong to the pool.
    static KEPT: OnceCell<Option<Kept>> = const { OnceCell::new() };
}

struct Kept(*mut ffi::PyThreadState);

/// Keeps the thread state of a pool thread. It must not be attached, and the interpreter must run.
#[allow(unsafe_code, reason = "PyO3 has no safe function for it")]
pub(super) fn keep() {
    let state = || {
        let is_of_pool = std::thread::current().name() == Some("raftcore-host");
        // SAFETY: the first call attaches this thread, so that the second one can detach it. The
        // interpreter deletes its state when as many calls of `PyGILState_Release` have followed.
        (CAN_KEEP && is_of_pool && !IS_ENDING.load(Ordering::SeqCst)).then(|| unsafe {
            ffi::PyGILState_Ensure();
            Kept(ffi::PyEval_SaveThread())
        })
    };
    KEPT.with(|kept| _ = kept.get_or_init(state));
}

impl Drop for Kept {
    #[allow(unsafe_code, reason = "PyO3 has no safe function for it")]
    fn drop(&mut self) {
        RELEASING.fetch_add(1, Ordering::SeqCst);
        if !IS_ENDING.load(Ordering::SeqCst) {
            // SAFETY: this is the thread of this state, and it is not attached because it ends.
            // `_before_exit` waits for these calls, which undo those in `keep`.
            unsafe {
                ffi::PyEval_RestoreThread(self.0);
                ffi::PyGILState_Release(ffi::PyGILState_STATE::PyGILState_UNLOCKED);
            }
        }
        RELEASING.fetch_sub(1, Ordering::SeqCst);
    }
}

/// Keeps threads that end from now on away from the interpreter.
#[pyfunction]
pub(crate) fn _before_exit(py: Python<'_>) {
    IS_ENDING.store(true, Ordering::SeqCst);
    // After a fork, the count can include a thread that does not exist here.
    let end = Instant::now() + Duration::from_secs(5);
    while RELEASING.load(Ordering::SeqCst) > 0 && Instant::now() < end {
        py.detach(|| std::thread::sleep(Duration::from_millis(1)));
    }
}
