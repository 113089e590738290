//! Calls for bindings.
//!
//! The C++ headers and the Go module use the raftcore_binding_ functions. A C program does not need
//! them.

use ::raftcore_host::binding;

use crate::host::group::{self, raftcore_group};
use crate::host::last_call;

/// For bindings only. Returns the id of the call that this thread has just started with the _async
/// form of read, read_fn, barrier, wait_for_newer, watch_leadership, wait_until_voter or
/// wait_until_safe_to_stop. Each id is returned only once; 0 means that there is no such call.
#[unsafe(no_mangle)]
pub extern "C" fn raftcore_binding_take_call() -> u64 {
    guard!(else 0, { last_call::take() })
}

/// For bindings only. Cancels the call with this id, so that it no longer counts as pending. Its
/// callback is still called once. Does nothing if the call has completed, or if group is NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_binding_cancel(group: *mut raftcore_group, call: u64) {
    guard!(else (), {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        if let Ok(group) = unsafe { group::of(group) } {
            binding::cancel(&group.within(0), call);
        }
    });
}

/// For bindings only. Reports a failure, in the given term, of a task that the application runs
/// only while this member is the leader. The member emits a warning, and transfers leadership or
/// starts a new term. The call never blocks. Does nothing if group is NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_binding_report_failed_task(
    group: *mut raftcore_group,
    term: u64,
) {
    guard!(else (), {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        if let Ok(group) = unsafe { group::of(group) } {
            binding::report_failed_task(&group.within(0), term);
        }
    });
}
