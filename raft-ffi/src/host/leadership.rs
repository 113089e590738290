//! Work that only the leader does.
//!
//! To do leader-only work, run a thread that calls raftcore_group_watch_leadership in a loop, and
//! does one step of work per iteration while this member is the leader. The call's timeout is the
//! pause between two steps:
//!
//!     uint64_t term = 0;
//!     for (;;) {
//!         raftcore_status status = raftcore_group_watch_leadership(group, term, 100, &term, NULL);
//!         if (status == RAFTCORE_ERR_OUTCOME_UNKNOWN) term = 0;
//!         else if (status != RAFTCORE_OK && status != RAFTCORE_ERR_NOT_ACCEPTED) break;
//!         if (term != 0) do_one_step(term);
//!     }
//!
//! The loop in the example above ends when the group or its host is closed. A member notices only
//! after a delay that it has lost leadership, so two members can briefly do leader-only work at the
//! same time. Pass the term to other systems as a fencing token: a later leader has a higher term.

use std::ffi::c_void;

use crate::abi::error::raftcore_error;
use crate::abi::slice::Out;
use crate::abi::status::raftcore_status;
use crate::host::answer::{
    callback_without_data, number_callback, raftcore_answer_fn, raftcore_number_fn,
};
use crate::host::group::{self, raftcore_group};
use crate::host::last_call::cancellable;

/// Waits for this member to gain or lose leadership. The call watches a value that is the current
/// term while this member is the leader and its state is up to date, and 0 otherwise. Once that
/// value differs from known_term, the call writes it to out. The call waits for timeout_ms at most;
/// 0 selects the host's default timeout. Fails with RAFTCORE_ERR_NOT_ACCEPTED if nothing changed
/// before the timeout: out is then unchanged, and the call can be repeated.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_watch_leadership(
    group: *mut raftcore_group,
    known_term: u64,
    timeout_ms: u32,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::required(out, "out")?) };
        out.write(group.to_wait(timeout_ms)?.watch_leadership(known_term)?);
        Ok(())
    })
}

/// As raftcore_group_watch_leadership, but returns immediately and passes the result to callback.
/// If this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_watch_leadership_async(
    group: *mut raftcore_group,
    known_term: u64,
    timeout_ms: u32,
    callback: raftcore_number_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        let callback = number_callback(callback, user_data)?;
        cancellable(|| group.watch_leadership_with(known_term, callback));
        Ok(())
    })
}

/// Transfers this member's leadership to another member, which the host chooses, and returns when
/// another member is the leader. The call waits for timeout_ms at most; 0 selects the host's
/// default timeout. Fails with RAFTCORE_ERR_NOT_ACCEPTED if no member has taken over before the
/// timeout.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_hand_over(
    group: *mut raftcore_group,
    timeout_ms: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        Ok(unsafe { group::of(group) }?.to_wait(timeout_ms)?.hand_over()?)
    })
}

/// As raftcore_group_hand_over, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_hand_over_async(
    group: *mut raftcore_group,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        group.hand_over_with(callback_without_data(callback, user_data)?);
        Ok(())
    })
}
