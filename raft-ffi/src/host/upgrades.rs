//! Upgrades.
//!
//! A state machine declares the latest version that it supports in machine_version. A group stays
//! at version 1 until it is upgraded, and the on_version callback notifies each member of the
//! upgrade. Before the upgrade, a member can be rolled back to the previous build of the
//! application. After the upgrade, a member whose build is too old stops.

use std::ffi::c_void;

use crate::abi::error::raftcore_error;
use crate::abi::slice::Out;
use crate::abi::status::raftcore_status;
use crate::host::answer::{callback_with_value, raftcore_number_fn};
use crate::host::group::{self, raftcore_group};

/// Raises the group's state machine version to the machine_version that this application declares,
/// at the same log index on all members. Writes the resulting version to out, which may be NULL.
/// Waits for timeout_ms at most; 0 selects the host's default timeout. Fails with
/// RAFTCORE_ERR_NOT_ACCEPTED if a member supports only an older version or does not respond; the
/// error names that member. The call is always safe to repeat.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_upgrade(
    group: *mut raftcore_group,
    timeout_ms: u32,
    out: *mut u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::optional(out)) };
        out.write(group.to_wait(timeout_ms)?.upgrade()?);
        Ok(())
    })
}

/// As raftcore_group_upgrade, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_upgrade_async(
    group: *mut raftcore_group,
    timeout_ms: u32,
    callback: raftcore_number_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        let widen = |version: Option<u32>| version.map_or(0, u64::from);
        group.upgrade_with(callback_with_value(callback, user_data, widen)?);
        Ok(())
    })
}
