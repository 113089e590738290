//! The placeholder for a payload that the program keeps in its own memory.

use std::cell::UnsafeCell;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;

/// The longest payload that a program can keep.
pub(crate) const KEPT_MAX: u64 = 4 << 20;

/// The placeholder for kept payloads, recognised by its address. Its zero bytes are never accessed,
/// so it uses no physical memory. The `UnsafeCell` keeps it out of the library file.
struct Standin(UnsafeCell<[u8; KEPT_MAX as usize]>);

// SAFETY: the placeholder's bytes are never written.
unsafe impl Sync for Standin {}

static STANDIN: Standin = Standin(UnsafeCell::new([0; KEPT_MAX as usize]));

/// Whether this process has ever used a kept payload. Most never do, and so skip the checks.
static SOME: AtomicBool = AtomicBool::new(false);

/// Whether an entry may have a payload that the program keeps.
#[inline]
pub(crate) fn may_be() -> bool {
    // Relaxed is enough: a thread that sees an entry with a kept payload has synchronised with the
    // thread that created it.
    SOME.load(Ordering::Relaxed)
}

/// Whether these bytes are the placeholder of a kept payload.
#[inline]
pub(crate) fn is_kept(data: &[u8]) -> bool {
    // Comparing the start address is enough, because the core never slices a payload.
    data.as_ptr() == STANDIN.0.get().cast() && !data.is_empty()
}

/// Returns the placeholder for a kept payload of `len` bytes, which must not exceed `KEPT_MAX`.
pub(crate) fn payload(len: u64) -> Bytes {
    SOME.store(true, Ordering::Relaxed);
    // SAFETY: the placeholder's bytes are never written.
    let all: &'static [u8] = unsafe { &*STANDIN.0.get() };
    Bytes::from_static(all.get(..len as usize).unwrap_or_default())
}
