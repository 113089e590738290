//! Chooses the stack size of the host's threads that run application code. A command that works on
//! the application's own threads must not overflow the stack on a host thread. An overflow would
//! crash every member, and crash it again at each restart.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::Builder;

const MIB: usize = 1 << 20;
/// The minimum stack size of a thread that runs application code. 8 MiB is the usual size for a
/// main thread. With musl, and on macOS and Windows, other threads get a smaller stack by default.
const MIN_BYTES: usize = 8 * MIB;
/// The maximum stack size, chosen so that all threads of the pool fit into the address space.
const MAX_BYTES: usize = if usize::BITS > 32 { 1024 * MIB } else { 32 * MIB };
/// Extra stack for the host's own frames, and for the thread-local storage that libc puts on the
/// stack.
const OWN_BYTES: usize = MIB / 4;

static RAISED_BYTES: AtomicUsize = AtomicUsize::new(0);
/// The value of `RUST_MIN_STACK`. It is read only once, as in the standard library, because a C
/// thread may be changing the environment concurrently.
static OF_RUST: LazyLock<usize> = LazyLock::new(|| {
    std::env::var("RUST_MIN_STACK").ok().and_then(|text| text.parse().ok()).unwrap_or(0)
});

/// Raises the stack size of the threads that run application code to at least `bytes`. A language
/// binding uses this to match its language's own threads. Only threads that start later are
/// affected.
pub fn raise_stack_size(bytes: usize) {
    RAISED_BYTES.fetch_max(bytes, Ordering::Relaxed);
}

/// Returns a builder for a thread that runs application code. The stack size is the largest of the
/// main thread's stack limit, `RUST_MIN_STACK` and the size set by [`raise_stack_size`], within
/// fixed bounds.
pub fn thread_for_program(name: &str) -> Builder {
    let bytes = of_main_thread().max(*OF_RUST).max(RAISED_BYTES.load(Ordering::Relaxed));
    Builder::new().name(name.to_owned()).stack_size(bytes.clamp(MIN_BYTES, MAX_BYTES) + OWN_BYTES)
}

#[cfg(unix)]
fn of_main_thread() -> usize {
    /// The stack size to use if `RLIMIT_STACK` is unlimited. Threads other than the main thread
    /// need a fixed stack size.
    const WITHOUT_LIMIT: usize = 64 * MIB;
    let limit = rustix::process::getrlimit(rustix::process::Resource::Stack).current;
    limit.map_or(WITHOUT_LIMIT, |bytes| bytes.try_into().unwrap_or(usize::MAX))
}

#[cfg(not(unix))]
const fn of_main_thread() -> usize {
    MIN_BYTES
}
