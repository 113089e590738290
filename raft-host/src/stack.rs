//! The stack size of the threads that run application code. A command that works on the
//! application's own threads must not overflow the stack here: it would crash every member, and
//! again at each restart.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::Builder;

const MIB: usize = 1 << 20;
/// The usual stack size of the main thread. Other threads get less with musl, and on macOS and
/// Windows.
const MIN_BYTES: usize = 8 * MIB;
/// Limit for a stack, so that the threads of a pool fit into the address space.
const MAX_BYTES: usize = if usize::BITS > 32 { 1024 * MIB } else { 32 * MIB };
/// Extra stack for the host's own frames, and for the thread-local storage that libc puts on the
/// stack.
const OWN_BYTES: usize = MIB / 4;

static RAISED_BYTES: AtomicUsize = AtomicUsize::new(0);
/// `RUST_MIN_STACK`, read only once as the standard library does: a C thread may be changing the
/// environment.
static OF_RUST: LazyLock<usize> = LazyLock::new(|| {
    std::env::var("RUST_MIN_STACK").ok().and_then(|text| text.parse().ok()).unwrap_or(0)
});

/// Raises the stack size to that of the binding language's threads. It applies to threads that
/// start later.
pub fn raise_stack_size(bytes: usize) {
    RAISED_BYTES.fetch_max(bytes, Ordering::Relaxed);
}

/// Returns a thread builder with the largest stack that an application thread gets by default.
pub fn thread_for_program(name: &str) -> Builder {
    let bytes = of_main_thread().max(*OF_RUST).max(RAISED_BYTES.load(Ordering::Relaxed));
    Builder::new().name(name.to_owned()).stack_size(bytes.clamp(MIN_BYTES, MAX_BYTES) + OWN_BYTES)
}

#[cfg(unix)]
fn of_main_thread() -> usize {
    /// The size to use if the stack limit is unlimited. Only the main thread's stack can really
    /// grow without bound.
    const WITHOUT_LIMIT: usize = 64 * MIB;
    let limit = rustix::process::getrlimit(rustix::process::Resource::Stack).current;
    limit.map_or(WITHOUT_LIMIT, |bytes| bytes.try_into().unwrap_or(usize::MAX))
}

#[cfg(not(unix))]
const fn of_main_thread() -> usize {
    MIN_BYTES
}
