//! The id of the last call that a thread has started, for bindings that cancel calls.

use std::cell::Cell;

use ::raftcore_host::binding;

thread_local! {
    static LAST_CALL: Cell<u64> = const { Cell::new(0) };
}

/// Starts a call that only reads or waits, and records its id.
pub(super) fn cancellable(start: impl FnOnce()) {
    LAST_CALL.set(binding::number_of(start));
}

/// Returns the recorded call id, and resets it to zero.
pub(super) fn take() -> u64 {
    LAST_CALL.take()
}
