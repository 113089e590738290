//! Prevents deadlocks in a forked child process.
//!
//! A forked child has only the thread that called `fork`, so a lock that another thread held stays
//! locked. This is harmless for the locks of raftcore's objects, because the child refuses to use
//! those objects. But a thread that drops a reference without holding the GIL takes a global lock
//! of PyO3. Such code runs inside [`without_fork`], and a fork waits until no thread is inside that
//! function.

use std::cell::Cell;
use std::mem::ManuallyDrop;
use std::ops::Deref;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::{Duration, Instant};

use pyo3::prelude::*;
pub(crate) use raftcore_log::this_process;

use super::errors::plain;

/// The longest time that a fork waits for other threads to leave [`without_fork`]. The wait keeps
/// the child from inheriting PyO3's lock while it is held. Only a Python destructor keeps a thread
/// in that function for this long, and the thread does not hold the lock then. So the fork can
/// safely go ahead after the timeout.
const SECTION_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_micros(50);

/// `FORKS` counts the threads that are forking. `SECTIONS` counts the threads inside
/// [`without_fork`]. Each kind of thread waits for the other kind's count to reach zero. A lock
/// could also keep them apart, but a forked child could not reset it.
static FORKS: AtomicUsize = AtomicUsize::new(0);
static SECTIONS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static IS_IN_SECTION: Cell<bool> = const { Cell::new(false) };
}

/// Fails if the caller is a forked child of `process`, the process that opened `object`. At the
/// time of the fork, another thread may have held any of the object's locks.
pub(crate) fn check_process(process: u32, object: &str) -> PyResult<()> {
    if process != this_process() {
        let text =
            format!("this {object} was opened before a fork and belongs to the parent process");
        return Err(plain("ForkedError", text));
    }
    Ok(())
}

/// Runs a short critical section, during which no other thread can fork.
fn without_fork<T>(act: impl FnOnce() -> T) -> T {
    struct Section;

    impl Drop for Section {
        fn drop(&mut self) {
            IS_IN_SECTION.set(false);
            SECTIONS.fetch_sub(1, SeqCst);
        }
    }

    if IS_IN_SECTION.replace(true) {
        return act();
    }
    SECTIONS.fetch_add(1, SeqCst);
    while FORKS.load(SeqCst) > 0 {
        SECTIONS.fetch_sub(1, SeqCst);
        std::thread::sleep(POLL_INTERVAL);
        SECTIONS.fetch_add(1, SeqCst);
    }
    let _section = Section;
    act()
}

/// Waits until no other thread is inside [`without_fork`].
pub(crate) fn wait_for_sections() {
    let (own, began) = (usize::from(IS_IN_SECTION.get()), Instant::now());
    while SECTIONS.load(SeqCst) > own && began.elapsed() < SECTION_TIMEOUT {
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Installs handlers that make every fork wait until no other thread is inside [`without_fork`].
/// The handlers also block entry to that function until the fork is over. So they use
/// `pthread_atfork`, which runs them directly before and after the fork. Python's
/// `os.register_at_fork` would block entry for too long. During that time Python runs other fork
/// hooks, and destroys the child's inherited thread states. Either could call [`without_fork`] and
/// wait forever.
#[cfg(unix)]
#[allow(unsafe_code, reason = "libc's fork handlers")]
pub(crate) fn register_handlers() {
    extern "C" fn before_fork() {
        FORKS.fetch_add(1, SeqCst);
        wait_for_sections();
    }

    extern "C" fn in_parent() {
        FORKS.fetch_sub(1, SeqCst);
    }

    extern "C" fn in_child() {
        FORKS.store(0, SeqCst);
        SECTIONS.store(usize::from(IS_IN_SECTION.get()), SeqCst);
    }

    // `this_process` detects a forked child with a fork counter, which it installs on its first
    // call. Call it now, so that all later forks are counted.
    let _ = this_process();
    // SAFETY: the fork handlers do not unwind, and the handler that runs in the child only stores
    // to atomics.
    unsafe { libc::pthread_atfork(Some(before_fork), Some(in_parent), Some(in_child)) };
}

#[cfg(not(unix))]
pub(crate) const fn register_handlers() {}

/// Drops its value inside [`without_fork`]. Every Python object that a host thread may drop must be
/// wrapped in this type.
#[derive(Default)]
pub(crate) struct ForkSafe<T>(ManuallyDrop<T>);

impl<T> ForkSafe<T> {
    pub(crate) const fn new(value: T) -> Self {
        Self(ManuallyDrop::new(value))
    }

    /// Unwraps the value. The `Python` token proves that the thread holds the GIL.
    #[allow(unsafe_code, reason = "`into_inner` moves the value out of a type with a destructor")]
    pub(crate) fn into_inner(self, _: Python<'_>) -> T {
        // SAFETY: `self` is neither used nor dropped afterwards.
        unsafe { ManuallyDrop::take(&mut ManuallyDrop::new(self).0) }
    }
}

impl<T> Deref for ForkSafe<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T> Drop for ForkSafe<T> {
    #[allow(unsafe_code, reason = "the value must be dropped inside `without_fork`")]
    fn drop(&mut self) {
        // SAFETY: the value is not used afterwards.
        without_fork(|| unsafe { ManuallyDrop::drop(&mut self.0) });
    }
}
