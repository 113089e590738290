//! Objects that the caller owns. Each is one allocation: a plain C struct, followed by the Rust
//! data that the struct points into.

use std::mem::MaybeUninit;

/// A C struct, followed by the data that it points into.
#[repr(C)]
struct Owned<V, B> {
    view: MaybeUninit<V>,
    backing: B,
}

/// Moves `backing` to the heap, then builds the C struct that points into it.
pub(crate) fn give<V, B>(backing: B, view: impl FnOnce(&B) -> V) -> *mut V {
    let owned = Box::into_raw(Box::new(Owned { view: MaybeUninit::uninit(), backing }));
    // SAFETY: just allocated, and the two fields do not overlap. The struct comes first, so its
    // address is that of the whole.
    unsafe {
        let made = view(&(*owned).backing);
        (&raw mut (*owned).view).write(MaybeUninit::new(made));
    }
    owned.cast()
}

/// Frees an object that [`give`] returned. NULL is allowed.
///
/// # Safety
/// `ptr` is NULL or came from `give` with the same two types, and is not used again.
pub(crate) unsafe fn take_back<V, B>(ptr: *mut V) {
    if !ptr.is_null() {
        // SAFETY: the caller upholds this function's safety contract.
        drop(unsafe { Box::from_raw(ptr.cast::<Owned<V, B>>()) });
    }
}
