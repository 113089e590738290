//! The number of the last call that a thread has begun, for bindings that cancel calls.

use std::cell::Cell;

use ::raftcore_host::binding;

thread_local! {
    static LAST_CALL: Cell<u64> = const { Cell::new(0) };
}

/// Begins a call that only reads or waits, and notes its number.
pub(super) fn cancellable(start: impl FnOnce()) {
    LAST_CALL.set(binding::number_of(start));
}

/// Returns that number once, and then zero.
pub(super) fn take() -> u64 {
    LAST_CALL.take()
}
