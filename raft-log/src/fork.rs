//! Descriptors that a forked child does not keep.
//!
//! A lock or a port stays taken while any process has its descriptor. `O_CLOEXEC` does not help
//! with a worker that never calls `exec`, and no portable flag closes a descriptor at `fork`. So
//! handlers of `pthread_atfork` do it.
#![cfg_attr(unix, allow(unsafe_code, reason = "libc's fork handlers, and `dup2` on raw numbers"))]

use std::ops::{Deref, DerefMut};

/// A file or socket that belongs to this process alone. In a forked child its descriptor refers to
/// an empty pipe, so the child can still close it.
#[derive(Debug)]
pub struct CloseOnFork<T> {
    /// It is dropped first: once `inner` is closed, another file can get the same number.
    #[cfg(unix)]
    _registration: unix::Registration,
    inner: T,
}

#[cfg(unix)]
impl<T: std::os::fd::AsRawFd> CloseOnFork<T> {
    /// Takes a file or socket that owns its descriptor.
    pub fn new(inner: T) -> Self {
        Self { _registration: unix::Registration::new(inner.as_raw_fd()), inner }
    }
}

#[cfg(not(unix))]
impl<T> CloseOnFork<T> {
    /// Takes a file or socket. This system does not fork.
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

    /// How long `fork` waits in the parent for a child that does not run, as under a debugger.
    const CHILD_TIMEOUT_MS: i32 = 1000;

    static DESCRIPTORS: Mutex<Vec<RawFd>> = Mutex::new(Vec::new());

    /// What the forking thread holds from before the fork until after it, on both sides.
    struct Fork {
        descriptors: MutexGuard<'static, Vec<RawFd>>,
        /// The child closes its writing end when it has released the descriptors.
        pipe: Option<(PipeReader, PipeWriter)>,
    }

    thread_local! {
        /// Without a destructor it also works in a thread that is ending.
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
            // SAFETY: the handlers do not unwind, and the child's neither allocates nor waits.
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
            // A child begins with an empty list, and may have used the number for its own file.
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

    /// Waits for the child, so that the parent may close or crash as soon as `fork` has returned.
    extern "C" fn in_parent() {
        let Some(fork) = FORK.take() else { return };
        let Fork { descriptors, pipe } = ManuallyDrop::into_inner(fork);
        let Some((reader, writer)) = pipe else { return };
        // The writing end is closed under the lock, so that no other fork inherits it.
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
                // SAFETY: the number is open while it is in the list, and stays open for its owner.
                unsafe {
                    libc::dup2(reader.as_raw_fd(), descriptor);
                    libc::fcntl(descriptor, libc::F_SETFD, libc::FD_CLOEXEC);
                }
            }
        }
        descriptors.clear();
    }
}
