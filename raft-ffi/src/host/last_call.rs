//! Lets a language binding cancel a call that only reads or waits. Cancelling needs the call's id.
//! Each thread therefore remembers the id of its latest such call, for the binding to fetch.

use std::cell::Cell;

use ::raftcore_host::binding;

thread_local! {
    static LAST_CALL: Cell<u64> = const { Cell::new(0) };
}

/// Runs `start`, which starts a call that only reads or waits, and records the call's id so that a
/// binding can cancel it.
pub(super) fn cancellable(start: impl FnOnce()) {
    LAST_CALL.set(binding::number_of(start));
}

/// Returns the recorded call id, and resets it to zero.
pub(super) fn take() -> u64 {
    LAST_CALL.take()
}
