//! At interpreter shutdown, parks (permanently blocks) threads that are running Python code called
//! from Rust. These are the host's threads and the application's daemon threads.
//!
//! During shutdown, Python before 3.14 terminates a thread with `pthread_exit` when that thread
//! next takes the GIL. With glibc, `pthread_exit` unwinds the stack, and the process aborts when
//! the unwinding reaches a Rust frame. This module prevents the abort by blocking the thread before
//! the unwinding starts. Python 3.14 and later block the thread themselves. Other C libraries do
//! not unwind the stack, so they need no such measure.

#[cfg(all(target_os = "linux", target_env = "gnu"))]
pub(crate) use glibc::ParkAtExit;

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
pub(crate) struct ParkAtExit;

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
impl ParkAtExit {
    pub(crate) const fn new() -> Self {
        Self
    }
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[allow(
    unsafe_code,
    reason = "calls the glibc functions behind the C macro `pthread_cleanup_push`"
)]
mod glibc {
    use std::cell::Cell;
    use std::ffi::{c_int, c_void};
    use std::marker::PhantomData;
    use std::time::Duration;

    /// Room for glibc's `struct _pthread_cleanup_buffer`: three pointers and an `int`.
    type Buffer = [usize; 4];

    unsafe extern "C" {
        fn _pthread_cleanup_push(
            buffer: *mut Buffer,
            handler: extern "C" fn(*mut c_void),
            argument: *mut c_void,
        );
        fn _pthread_cleanup_pop(buffer: *mut Buffer, runs_handler: c_int);
    }

    thread_local! {
        /// How many `ParkAtExit` guards exist on this thread. All of them share the pthread cleanup
        /// buffer in `BUFFER`. Separate buffers would have to be removed in reverse order, but
        /// greenlets can drop the guards in any order.
        static GUARDS: Cell<usize> = const { Cell::new(0) };
        static BUFFER: Cell<*mut Buffer> = const { Cell::new(std::ptr::null_mut()) };
    }

    extern "C" fn park(_: *mut c_void) {
        loop {
            std::thread::sleep(Duration::from_secs(3600));
        }
    }

    /// While this guard exists, `pthread_exit` on its thread blocks forever instead of unwinding.
    ///
    /// The guard registers a glibc cleanup handler that sleeps forever. Each handler is registered
    /// with a buffer, which normally lives in a stack frame. `pthread_exit` unwinds frame by frame,
    /// and runs a handler as soon as no remaining frame contains its buffer. This guard puts its
    /// buffer on the heap, so no frame ever contains it. The handler therefore runs before the
    /// first frame is unwound.
    pub(crate) struct ParkAtExit(PhantomData<*mut Buffer>);

    impl ParkAtExit {
        pub(crate) fn new() -> Self {
            if GUARDS.replace(GUARDS.get() + 1) == 0 {
                BUFFER.set(Box::into_raw(Box::default()));
                // SAFETY: the buffer lives until `drop` has removed it from this thread's list of
                // cleanup handlers.
                unsafe { _pthread_cleanup_push(BUFFER.get(), park, std::ptr::null_mut()) };
            }
            Self(PhantomData)
        }
    }

    impl Drop for ParkAtExit {
        fn drop(&mut self) {
            if GUARDS.replace(GUARDS.get() - 1) == 1 {
                // SAFETY: `new` has put the buffer on this thread's list of cleanup handlers.
                unsafe {
                    _pthread_cleanup_pop(BUFFER.get(), 0);
                    drop(Box::from_raw(BUFFER.get()));
                }
            }
        }
    }
}
