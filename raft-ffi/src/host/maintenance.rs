//! Snapshots on request, and stopping a member.

use std::ffi::c_void;

use crate::abi::error::raftcore_error;
use crate::abi::slice::Out;
use crate::abi::status::raftcore_status;
use crate::host::answer::{
    callback_without_data, number_callback, raftcore_answer_fn, raftcore_number_fn,
};
use crate::host::group::{self, raftcore_group};
use crate::host::last_call::cancellable;

/// Stores a snapshot of this member's state, and writes the index of the snapshot's last command to
/// out, which may be NULL. The call waits for timeout_ms at most; 0 selects the host's default
/// timeout. Fails with RAFTCORE_ERR_NOT_ACCEPTED if the state machine's save function or the disk
/// fails, and with RAFTCORE_ERR_OUTCOME_UNKNOWN at the timeout.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_snapshot(
    group: *mut raftcore_group,
    timeout_ms: u32,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::optional(out)) };
        out.write(group.to_wait(timeout_ms)?.snapshot()?);
        Ok(())
    })
}

/// As raftcore_group_snapshot, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_snapshot_async(
    group: *mut raftcore_group,
    timeout_ms: u32,
    callback: raftcore_number_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        group.snapshot_with(number_callback(callback, user_data)?);
        Ok(())
    })
}

/// Waits until this member can stop without the group losing its quorum, that is, until the other
/// live and up-to-date voters form a majority. The call waits for timeout_ms at most; 0 selects the
/// host's default timeout. Fails with RAFTCORE_ERR_NOT_ACCEPTED at the timeout.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_wait_until_safe_to_stop(
    group: *mut raftcore_group,
    timeout_ms: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        Ok(unsafe { group::of(group) }?.to_wait(timeout_ms)?.wait_until_safe_to_stop()?)
    })
}

/// As raftcore_group_wait_until_safe_to_stop, but returns immediately and passes the result to
/// callback. If this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_wait_until_safe_to_stop_async(
    group: *mut raftcore_group,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        let callback = callback_without_data(callback, user_data)?;
        cancellable(|| group.wait_until_safe_to_stop_with(callback));
        Ok(())
    })
}
