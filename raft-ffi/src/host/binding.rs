//! For bindings only.
//!
//! The C++ headers and the Go module are built on these. A program in C does not need them.

use ::raftcore_host::binding;

use crate::host::group::{self, raftcore_group};
use crate::host::last_call;

/// Returns the number of the call that this thread has just begun with the _async form of read,
/// read_fn, barrier, wait_for_newer, watch_leadership, wait_until_voter or wait_until_safe_to_stop.
/// It is returned once; 0 stands for none.
#[unsafe(no_mangle)]
pub extern "C" fn raftcore_binding_take_call() -> u64 {
    guard!(else 0, { last_call::take() })
}

/// Ends the call with this number early, so that it gives its place back. Its callback is still
/// called once. Does nothing if the call has its answer, or if group is NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_binding_cancel(group: *mut raftcore_group, call: u64) {
    guard!(else (), {
        // SAFETY: the caller's promise for `group`.
        if let Ok(group) = unsafe { group::of(group) } {
            binding::cancel(&group.within(0), call);
        }
    });
}

/// Reports that the leader task of this term has failed. The member warns, and hands over or begins
/// a new term. It never waits. Does nothing if group is NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_binding_report_failed_task(
    group: *mut raftcore_group,
    term: u64,
) {
    guard!(else (), {
        // SAFETY: the caller's promise for `group`.
        if let Ok(group) = unsafe { group::of(group) } {
            binding::report_failed_task(&group.within(0), term);
        }
    });
}
