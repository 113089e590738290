//! File descriptors that are released in a forked child.
//!
//! A lock or a port stays in use while any process has its descriptor. `O_CLOEXEC` does not help
//! with a worker that never calls `exec`, and no portable flag closes a descriptor at `fork`. So
//! `pthread_atfork` handlers release the descriptors.
#![cfg_attr(
    unix,
    allow(unsafe_code, reason = "libc's fork handlers, and `dup2` on raw descriptors")
)]

use std::ops::{Deref, DerefMut};

/// A file or socket that belongs to this process alone. In a forked child its descriptor refers to
/// an empty pipe, so the child can still close it.
#[derive(Debug)]
pub struct CloseOnFork<T> {
    /// Must be dropped before `inner`: once that is closed, another file can reuse its descriptor.
    #[cfg(unix)]
    _registration: unix::Registration,
    inner: T,
}

#[cfg(unix)]
impl<T: std::os::fd::AsRawFd> CloseOnFork<T> {
    /// Wraps a file or socket that owns its descriptor.
    pub fn new(inner: T) -> Self {
        Self { _registration: unix::Registration::new(inner.as_raw_fd()), inner }
    }
}

#[cfg(not(unix))]
impl<T> CloseOnFork<T> {
    /// Wraps a file or socket. There is nothing to register, because this system has no `fork`.
    pub const fn new(inner: T) -> Self {
        Self { inner }
    }
}

impl<T> Deref for CloseOnFork<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.inner
    }
}

impl<T> DerefMut for CloseOnFork<T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.inner
    }
}

#[cfg(unix)]
mod unix {
    use std::cell::Cell;
    use std::io::{self, PipeReader, PipeWriter};
    use std::mem::ManuallyDrop;
    use std::os::fd::{AsRawFd, RawFd};
    use std::sync::{Mutex, MutexGuard, Once, PoisonError};

    use crate::process::this_process;

    /// How long the parent waits in `fork` for a child that is suspended, for example by a
    /// debugger.
    const CHILD_TIMEOUT_MS: i32 = 1000;

    static DESCRIPTORS: Mutex<Vec<RawFd>> = Mutex::new(Vec::new());

    /// The state that the forking thread holds across the fork, in both parent and child.
    struct Fork {
        descriptors: MutexGuard<'static, Vec<RawFd>>,
        /// The child closes the pipe's write end when it has released the descriptors.
        pipe: Option<(PipeReader, PipeWriter)>,
    }

    thread_local! {
        /// `ManuallyDrop` avoids a destructor, so this thread-local also works in an exiting
        /// thread.
        static FORK: Cell<Option<ManuallyDrop<Fork>>> = const { Cell::new(None) };
    }

    fn descriptors() -> MutexGuard<'static, Vec<RawFd>> {
        DESCRIPTORS.lock().unwrap_or_else(PoisonError::into_inner)
    }

    #[derive(Debug)]
    pub(super) struct Registration {
        descriptor: RawFd,
        process: u32,
    }

    impl Registration {
        pub(super) fn new(descriptor: RawFd) -> Self {
            static HANDLERS: Once = Once::new();
            // SAFETY: the handlers do not unwind, and the child's handler neither allocates nor
            // blocks.
            HANDLERS.call_once(|| unsafe {
                libc::pthread_atfork(Some(before_fork), Some(in_parent), Some(in_child));
            });
            let process = this_process();
            descriptors().push(descriptor);
            Self { descriptor, process }
        }
    }

    impl Drop for Registration {
        fn drop(&mut self) {
            // A forked child starts with an empty list, and may have reused the descriptor number.
            if self.process == this_process() {
                descriptors().retain(|other| *other != self.descriptor);
            }
        }
    }

    extern "C" fn before_fork() {
        let descriptors = descriptors();
        let pipe = if descriptors.is_empty() { None } else { io::pipe().ok() };
        FORK.set(Some(ManuallyDrop::new(Fork { descriptors, pipe })));
    }

    /// Waits until the child has released the descriptors, so that the parent may close them or
    /// crash as soon as `fork` returns.
    extern "C" fn in_parent() {
        let Some(fork) = FORK.take() else { return };
        let Fork { descriptors, pipe } = ManuallyDrop::into_inner(fork);
        let Some((reader, writer)) = pipe else { return };
        // Close the write end under the lock, so that no other fork inherits it.
        drop(writer);
        drop(descriptors);
        let mut end = libc::pollfd { fd: reader.as_raw_fd(), events: libc::POLLIN, revents: 0 };
        // SAFETY: one valid `pollfd`. A signal or an error only ends the wait early.
        unsafe { libc::poll(&raw mut end, 1, CHILD_TIMEOUT_MS) };
    }

    extern "C" fn in_child() {
        let Some(fork) = FORK.take() else { return };
        let Fork { mut descriptors, pipe } = ManuallyDrop::into_inner(fork);
        if let Some((reader, _writer)) = pipe {
            for &descriptor in descriptors.iter() {
                // SAFETY: a descriptor is open while it is in the list, and stays open for its
                // owner.
                unsafe {
                    libc::dup2(reader.as_raw_fd(), descriptor);
                    libc::fcntl(descriptor, libc::F_SETFD, libc::FD_CLOEXEC);
                }
            }
        }
        descriptors.clear();
    }
}
