//! Lets the typed codec refuse a snapshot that it cannot read back. A digest, and the application
//! itself, call the same `save`, so only the thread's context tells that the bytes will be stored.

use std::cell::RefCell;
use std::io;

thread_local! {
    /// `Some` while this thread makes a snapshot that the host will store.
    static VERDICT: RefCell<Option<io::Result<()>>> = const { RefCell::new(None) };
}

/// Runs `make`, which makes a snapshot, and fails if a [`check`] within it has failed. The error
/// bypasses the application, whose `freeze` may unwrap the result of saving into memory.
pub(crate) fn checked<T>(make: impl FnOnce() -> T) -> io::Result<T> {
    /// Ends the context even if `make` panics.
    struct Context;

    impl Drop for Context {
        fn drop(&mut self) {
            VERDICT.set(None);
        }
    }

    let _context = Context;
    VERDICT.set(Some(Ok(())));
    let made = make();
    VERDICT.take().unwrap_or(Ok(())).map(|()| made)
}

/// Whether this thread is within [`checked`].
#[cfg(feature = "serde")]
pub(crate) fn is_wanted() -> bool {
    VERDICT.with_borrow(Option::is_some)
}

/// Runs `read` if this thread is within [`checked`], and keeps the first error.
#[cfg(feature = "serde")]
pub(crate) fn check(read: impl FnOnce() -> io::Result<()>) {
    let verdict = VERDICT.take().map(|earlier| earlier.and_then(|()| read()));
    VERDICT.set(verdict);
}
