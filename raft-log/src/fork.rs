//! Keeps a forked child from holding on to the parent's files, sockets and locks.
//!
//! A file lock or a port stays in use while any process has its descriptor open, including a forked
//! child. `O_CLOEXEC` does not help if the child never calls `exec`, and no portable flag closes a
//! descriptor at `fork`. So this module releases the descriptors in `pthread_atfork` handlers.
#![cfg_attr(
    unix,
    allow(unsafe_code, reason = "libc's fork handlers, and `dup2` on raw descriptors")
)]

use std::ops::{Deref, DerefMut};

/// A file or socket that forked children do not inherit. In a forked child, the descriptor is
/// redirected to an empty pipe, so that closing it there is still valid.
#[derive(Debug)]
pub struct CloseOnFork<T> {
    /// This field must be dropped before `inner`, because another file can reuse the descriptor
    /// number as soon as `inner` is closed.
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
    /// Wraps a file or socket. This system has no `fork`, so the wrapper does nothing.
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

/// Runs `work` while no thread forks, because a child would inherit the locks that `work` holds.
/// This takes effect once the process has made a [`CloseOnFork`]. Calls must not be nested.
pub fn without_fork<T>(work: impl FnOnce() -> T) -> T {
    #[cfg(unix)]
    let _guard = unix::delay_forks();
    work()
}

#[cfg(unix)]
mod unix {
    use std::cell::Cell;
    use std::io::{self, PipeReader, PipeWriter};
    use std::mem::ManuallyDrop;
    use std::os::fd::{AsRawFd, RawFd};
    use std::sync::{Mutex, MutexGuard, Once, PoisonError};

    use crate::process::this_process;

    /// The longest time that the parent waits in `fork` for the child to release the inherited
    /// descriptors. The limit matters if the child is suspended, for example by a debugger.
    const CHILD_TIMEOUT_MS: i32 = 1000;

    static DESCRIPTORS: Mutex<Vec<RawFd>> = Mutex::new(Vec::new());
    static FORKING: Mutex<()> = Mutex::new(());

    /// The state that the forking thread holds across the fork, in both parent and child.
    struct Fork {
        forking: MutexGuard<'static, ()>,
        descriptors: MutexGuard<'static, Vec<RawFd>>,
        /// The pipe on which the parent waits. The child closes the write end once it has released
        /// the inherited descriptors.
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

    pub(super) fn delay_forks() -> MutexGuard<'static, ()> {
        FORKING.lock().unwrap_or_else(PoisonError::into_inner)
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
            // A forked child inherits this `Registration`, but starts with an empty `DESCRIPTORS`
            // list. The child may since have registered another file under the same descriptor
            // number. So only the process that registered the descriptor unregisters it.
            if self.process == this_process() {
                descriptors().retain(|other| *other != self.descriptor);
            }
        }
    }

    extern "C" fn before_fork() {
        let forking = delay_forks();
        let descriptors = descriptors();
        let pipe = if descriptors.is_empty() { None } else { io::pipe().ok() };
        FORK.set(Some(ManuallyDrop::new(Fork { forking, descriptors, pipe })));
    }

    /// Runs in the parent after a `fork`, and waits until the child has released the inherited
    /// descriptors. Otherwise the child could still hold a file lock or a port after the parent has
    /// closed it or crashed.
    extern "C" fn in_parent() {
        let Some(fork) = FORK.take() else { return };
        let Fork { forking, descriptors, pipe } = ManuallyDrop::into_inner(fork);
        drop(forking);
        let Some((reader, writer)) = pipe else { return };
        // Close the pipe's write end while `DESCRIPTORS` is still locked, so that a concurrent fork
        // cannot inherit the write end.
        drop(writer);
        drop(descriptors);
        let mut end = libc::pollfd { fd: reader.as_raw_fd(), events: libc::POLLIN, revents: 0 };
        // SAFETY: `poll` gets a pointer to exactly one valid `pollfd`. A signal or an error only
        // makes `poll` return early.
        unsafe { libc::poll(&raw mut end, 1, CHILD_TIMEOUT_MS) };
    }

    extern "C" fn in_child() {
        let Some(fork) = FORK.take() else { return };
        let Fork { forking, mut descriptors, pipe } = ManuallyDrop::into_inner(fork);
        drop(forking);
        if let Some((reader, _writer)) = pipe {
            for &descriptor in descriptors.iter() {
                // SAFETY: every descriptor in `DESCRIPTORS` is open. `dup2` replaces it without
                // freeing its number, so its owner still holds a valid descriptor.
                unsafe {
                    libc::dup2(reader.as_raw_fd(), descriptor);
                    libc::fcntl(descriptor, libc::F_SETFD, libc::FD_CLOEXEC);
                }
            }
        }
        descriptors.clear();
    }
}
