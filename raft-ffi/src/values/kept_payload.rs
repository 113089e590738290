//! Placeholders for kept payloads. An application may keep a payload's bytes, and give the library
//! only the length. The log entry then holds a placeholder of that length in place of the real
//! bytes.

use std::cell::UnsafeCell;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;

/// The maximum length of a kept payload: an entry's payload whose bytes stay in the application's
/// memory and are not copied into the library.
pub(crate) const KEPT_MAX: u64 = 4 << 20;

/// A static placeholder buffer. If an entry's payload stays in the application's memory, the entry
/// points into this buffer, and the library recognises such entries by that address. The buffer
/// holds only zeros and is never accessed, so it uses no physical memory. Without the `UnsafeCell`,
/// the compiler would store the zeros in the library file.
struct Standin(UnsafeCell<[u8; KEPT_MAX as usize]>);

// SAFETY: the placeholder's bytes are never written.
unsafe impl Sync for Standin {}

static STANDIN: Standin = Standin(UnsafeCell::new([0; KEPT_MAX as usize]));

/// Whether this process has ever used a kept payload (one whose bytes stay in the application's
/// memory). Most processes never do, so they need not check their entries for such payloads.
static SOME: AtomicBool = AtomicBool::new(false);

/// Whether this process has ever created a kept payload (one whose bytes stay in the application's
/// memory). If not, no entry can contain one.
#[inline]
pub(crate) fn may_be() -> bool {
    // Relaxed ordering is enough. The thread that creates a kept payload sets this flag first. Any
    // other thread must synchronise with that thread to get the entry, and so also sees the flag.
    SOME.load(Ordering::Relaxed)
}

/// Whether `data` is the placeholder for a payload that stays in the application's memory.
#[inline]
pub(crate) fn is_kept(data: &[u8]) -> bool {
    // All placeholders start at the address of `STANDIN`. The core never slices a payload, so
    // comparing the start address is enough.
    data.as_ptr() == STANDIN.0.get().cast() && !data.is_empty()
}

/// Returns a placeholder of `len` bytes for a payload that stays in the application's memory. `len`
/// must not exceed `KEPT_MAX`.
pub(crate) fn payload(len: u64) -> Bytes {
    SOME.store(true, Ordering::Relaxed);
    // SAFETY: nothing ever writes to `STANDIN`, so a shared reference to its bytes is always valid.
    let all: &'static [u8] = unsafe { &*STANDIN.0.get() };
    Bytes::from_static(all.get(..len as usize).unwrap_or_default())
}
