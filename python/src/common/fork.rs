//! Prevents deadlocks in a forked child process.
//!
//! A child has only the thread that forked, so a lock that another thread held stays locked. The
//! locks of our own objects are harmless, because the child refuses to use those objects. But PyO3
//! and the interpreter each have a global lock that a thread takes without the GIL: PyO3's to drop
//! a reference, the interpreter's to create a thread state. Such code runs in a critical section
//! ([`without_fork`]), and a fork waits until no thread is in one.

use std::cell::Cell;
use std::mem::ManuallyDrop;
use std::ops::Deref;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::{Duration, Instant};

use pyo3::prelude::*;
pub(crate) use raftcore_log::this_process;

use super::errors::plain;

/// How long a fork waits for critical sections. A section takes longer only if it runs a Python
/// destructor, or waits for the GIL under tracemalloc. It holds neither global lock then.
const SECTION_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_micros(50);

/// The numbers of threads inside `fork` and inside [`without_fork`]. Counters are used instead of a
/// lock, so that a child can reset them.
static FORKS: AtomicUsize = AtomicUsize::new(0);
static SECTIONS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static IS_IN_SECTION: Cell<bool> = const { Cell::new(false) };
}

/// Fails if this process was forked after `process` opened the object: another thread of the parent
/// may have held any of its locks.
pub(crate) fn check_process(process: u32, object: &str) -> PyResult<()> {
    if process != this_process() {
        let text =
            format!("this {object} was opened before a fork and belongs to the parent process");
        return Err(plain("ForkedError", text));
    }
    Ok(())
}

/// Runs a short critical section, during which no other thread can fork.
pub(crate) fn without_fork<T>(act: impl FnOnce() -> T) -> T {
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

/// Registers handlers that make every fork wait for the critical sections. `os.register_at_fork` is
/// not enough: other hooks, and the destructors of the parent's thread states, run between its
/// hooks and the fork.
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

    // The first call of `this_process` starts counting forks, which is how a child process is
    // recognized.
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
    #[allow(unsafe_code, reason = "it moves out of a type with a destructor")]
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
    #[allow(unsafe_code, reason = "the field must be dropped inside the section")]
    fn drop(&mut self) {
        // SAFETY: the value is not used afterwards.
        without_fork(|| unsafe { ManuallyDrop::drop(&mut self.0) });
    }
}
