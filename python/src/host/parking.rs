//! Threads that are still in a callback when the interpreter ends.
//!
//! Before 3.14, Python ends such a thread with `pthread_exit` when it next wants the interpreter's
//! lock. glibc then unwinds the stack, and aborts the process at Rust's frames. So the thread is
//! parked before that, as later versions of Python do it. Other C libraries do not unwind.

#[cfg(all(target_os = "linux", target_env = "gnu"))]
pub(super) use glibc::ParkAtExit;

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
pub(super) struct ParkAtExit;

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
impl ParkAtExit {
    pub(super) const fn new() -> Self {
        Self
    }
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[allow(unsafe_code, reason = "the functions behind the C macro `pthread_cleanup_push`")]
mod glibc {
    use std::ffi::{c_int, c_void};
    use std::time::Duration;

    /// Room for a `struct _pthread_cleanup_buffer`: three pointers and an `int`.
    type Buffer = [usize; 4];

    unsafe extern "C" {
        fn _pthread_cleanup_push(
            buffer: *mut Buffer,
            handler: extern "C" fn(*mut c_void),
            argument: *mut c_void,
        );
        fn _pthread_cleanup_pop(buffer: *mut Buffer, runs_handler: c_int);
    }

    extern "C" fn park(_: *mut c_void) {
        loop {
            std::thread::sleep(Duration::from_secs(3600));
        }
    }

    /// While this lives, `pthread_exit` on its thread never returns and unwinds nothing.
    ///
    /// glibc runs a handler as soon as the buffer is outside of the stack that remains. This buffer
    /// is on the heap, so the handler runs before the first frame is unwound.
    pub(in crate::host) struct ParkAtExit(*mut Buffer);

    impl ParkAtExit {
        pub(in crate::host) fn new() -> Self {
            let buffer = Box::into_raw(Box::default());
            // SAFETY: the buffer lives until `drop` has taken it off the list of this thread.
            unsafe { _pthread_cleanup_push(buffer, park, std::ptr::null_mut()) };
            Self(buffer)
        }
    }

    impl Drop for ParkAtExit {
        fn drop(&mut self) {
            // SAFETY: this is a local variable of its thread, so its buffer is the last one there.
            unsafe {
                _pthread_cleanup_pop(self.0, 0);
                drop(Box::from_raw(self.0));
            }
        }
    }
}
