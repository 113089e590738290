//! Fork detection. A forked child has its parent's open files, but none of its threads.
//!
//! On Unix, a `pthread_atfork` handler counts the forks. Comparing process ids would be simpler but
//! too slow: every write checks for a fork, and on Linux getting the process id is a system call.
#![cfg_attr(unix, allow(unsafe_code, reason = "libc's `pthread_atfork`"))]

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

    /// How many forks separate this process from the ancestor that registered the fork handler.
    static FORKS: AtomicU32 = AtomicU32::new(0);

    extern "C" fn on_child() {
        FORKS.fetch_add(1, Ordering::Relaxed);
    }

    /// Whether the fork handler is registered.
    pub(super) fn are_counted() -> bool {
        static ARE_COUNTED: OnceLock<bool> = OnceLock::new();
        // SAFETY: the handler is safe to run in a forked child: it only changes an atomic counter.
        *ARE_COUNTED
            .get_or_init(|| unsafe { libc::pthread_atfork(None, None, Some(on_child)) } == 0)
    }

    pub(super) fn count() -> u32 {
        FORKS.load(Ordering::Relaxed)
    }
}
