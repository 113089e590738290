//! Objects that the library returns and the C caller then owns. Each object is one allocation: a
//! plain C struct, followed by the Rust data that the struct points into.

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
    // SAFETY: `owned` was just allocated, and its fields `view` and `backing` do not overlap.
    // `view` comes first, so its address is also the address of `owned`.
    unsafe {
        let made = view(&(*owned).backing);
        (&raw mut (*owned).view).write(MaybeUninit::new(made));
    }
    owned.cast()
}

/// Frees an object that [`give`] returned. NULL is allowed.
///
/// # Safety
/// `ptr` must be NULL, or come from a call of `give` with the same types `V` and `B`. It must not
/// be used after this call.
pub(crate) unsafe fn take_back<V, B>(ptr: *mut V) {
    if !ptr.is_null() {
        // SAFETY: the caller upholds this function's safety contract.
        drop(unsafe { Box::from_raw(ptr.cast::<Owned<V, B>>()) });
    }
}
