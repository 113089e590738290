//! What keeps a forked child from hanging.
//!
//! A child has only the thread that forked, so a lock that another thread held stays locked. Locks
//! of our own objects do no harm, because the child refuses to use those objects. But PyO3 and the
//! interpreter each have a global lock that a thread takes without being attached: to drop a
//! reference, and to make its thread state. A fork waits until no thread does either.

use std::cell::Cell;
use std::mem::ManuallyDrop;
use std::ops::Deref;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::{Duration, Instant};

use pyo3::prelude::*;
pub(crate) use raftcore_log::this_process;

use super::errors::plain;

/// A section takes longer only if it runs a destructor in Python, or waits for the interpreter's
/// lock under tracemalloc. It holds neither global lock then.
const SECTION_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_micros(50);

/// How many threads are inside `fork`, and how many inside [`without_fork`]. These are counters and
/// no lock, so that a child can reset them.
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

/// Runs a short section during which no other thread forks.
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

/// Makes every later fork wait for the sections. Python's own hooks would not do: other hooks, and
/// the destructors of the parent's thread states, run between them and the fork.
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

    // The first call begins to count forks.
    let _ = this_process();
    // SAFETY: the handlers do not unwind, and the child's only changes numbers.
    unsafe { libc::pthread_atfork(Some(before_fork), Some(in_parent), Some(in_child)) };
}

#[cfg(not(unix))]
pub(crate) const fn register_handlers() {}

/// A value with Python objects that a thread of the host may drop. Every such value must be in one.
#[derive(Default)]
pub(crate) struct ForkSafe<T>(ManuallyDrop<T>);

impl<T> ForkSafe<T> {
    pub(crate) const fn new(value: T) -> Self {
        Self(ManuallyDrop::new(value))
    }

    /// The value, for a thread that is attached.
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
