//! Fork detection. A forked child has its parent's open files, but none of its threads.
//!
//! The process id would do, but on Linux it is a system call, and each write asks for it.
#![cfg_attr(unix, allow(unsafe_code, reason = "the one function of libc that is told of forks"))]

/// A number that differs between a forked child and its parent.
#[must_use]
pub fn this_process() -> u32 {
    #[cfg(unix)]
    if forks::are_counted() {
        return forks::count();
    }
    std::process::id()
}

#[cfg(unix)]
mod forks {
    use std::sync::OnceLock;
    use std::sync::atomic::{AtomicU32, Ordering};

    /// How many forks lie between this process and the first one that asked.
    static FORKS: AtomicU32 = AtomicU32::new(0);

    extern "C" fn on_child() {
        FORKS.fetch_add(1, Ordering::Relaxed);
    }

    /// Whether the fork handler is registered.
    pub(super) fn are_counted() -> bool {
        static ARE_COUNTED: OnceLock<bool> = OnceLock::new();
        // SAFETY: the function may run between a fork and whatever follows: it changes one number.
        *ARE_COUNTED
            .get_or_init(|| unsafe { libc::pthread_atfork(None, None, Some(on_child)) } == 0)
    }

    pub(super) fn count() -> u32 {
        FORKS.load(Ordering::Relaxed)
    }
}
