//! Tracks whether a thread of the host is inside a C callback, and sets the threads' stack size.

use std::cell::Cell;

use crate::abi::failure::Failure;
use crate::abi::status::RAFTCORE_ERR_REENTRY;

thread_local! {
    static IS_IN_CALLBACK: Cell<bool> = const { Cell::new(false) };
}

/// Runs a C callback, and marks this thread as inside a callback meanwhile.
pub(super) fn call_back<T>(act: impl FnOnce() -> T) -> T {
    let before = IS_IN_CALLBACK.replace(true);
    let result = act();
    IS_IN_CALLBACK.set(before);
    result
}

/// Fails if this thread is inside a callback of the host.
pub(super) fn check_not_in_callback() -> Result<(), Failure> {
    if !IS_IN_CALLBACK.get() {
        return Ok(());
    }
    let text = "a callback of the host cannot make a blocking call: use the _async form";
    Err(Failure::new(RAFTCORE_ERR_REENTRY, text))
}

/// Sets the stack size of the host's threads to the default size of `pthread_create`. An
/// application can raise that default with `pthread_setattr_default_np` or, on musl, with a linker
/// flag.
#[cfg(unix)]
pub(super) fn adopt_stack_size() {
    let (mut attributes, mut bytes) = (std::mem::MaybeUninit::uninit(), 0);
    // SAFETY: the attributes are used only between a successful init and their destruction.
    unsafe {
        if libc::pthread_attr_init(attributes.as_mut_ptr()) == 0 {
            libc::pthread_attr_getstacksize(attributes.as_ptr(), &raw mut bytes);
            libc::pthread_attr_destroy(attributes.as_mut_ptr());
        }
    }
    ::raftcore_host::binding::raise_stack_size(bytes);
}

#[cfg(not(unix))]
pub(super) const fn adopt_stack_size() {}
