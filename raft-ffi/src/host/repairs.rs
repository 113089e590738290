//! Comparing the members' states, and skipping a command that fails on every member.
//!
//! If a state machine is not deterministic, the members' states diverge, which
//! raftcore_group_verify detects. A command that fails on every member stops them all, and stops
//! them again after a restart. raftcore_group_state.failed_command gives the command's index,
//! raftcore_group_failed_command fetches it, and raftcore_group_skip_command skips it.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::c_void;

use ::raftcore_host::Verification;

use crate::abi::error::raftcore_error;
use crate::abi::owned;
use crate::abi::slice::{Out, raftcore_buffer, raftcore_ids};
use crate::abi::status::raftcore_status;
use crate::host::answer::{
    callback, callback_with_view, callback_without_data, give, raftcore_answer, raftcore_answer_fn,
};
use crate::host::group::{self, raftcore_group};

/// The result of raftcore_group_verify. All members have the same state if the lists `differing`
/// and `silent` are both empty.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_verification {
    /// sizeof(raftcore_verification) in the library.
    pub struct_size: usize,
    /// The index of the last command in the states that were compared.
    pub index: u64,
    /// The hosts whose state digest differs from the most common digest. If several digests are
    /// equally common, all hosts that reported a digest.
    pub differing: raftcore_ids,
    /// The hosts that reported no digest: they are down, stopped or behind, or their digest has
    /// failed.
    pub silent: raftcore_ids,
}

sized!(raftcore_verification);

impl raftcore_verification {
    fn of(found: &Verification) -> Self {
        Self {
            struct_size: size_of::<Self>(),
            index: found.index,
            differing: raftcore_ids::of(&found.differing),
            silent: raftcore_ids::of(&found.silent),
        }
    }
}

/// A callback like raftcore_answer_fn that also receives the verification result, which is valid
/// only during the callback. The result is NULL after an error.
pub type raftcore_verification_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        answer: *const raftcore_answer,
        found: *const raftcore_verification,
    ),
>;

/// Compares the members' states at the same log index, using their state_digest callbacks, and
/// writes a pointer to the result to out. The caller owns the result and frees it with
/// raftcore_verification_destroy. A member applies no commands while it computes its digest, unless
/// its state machine has freeze_digest.
///
/// The call waits for timeout_ms at most; 0 selects the host's default timeout. Members that have
/// reported no digest by then are listed in raftcore_verification.silent. Fails with
/// RAFTCORE_ERR_NOT_ACCEPTED if there is no leader, or if this member's own digest is not ready in
/// time.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_verify(
    group: *mut raftcore_group,
    timeout_ms: u32,
    out: *mut *mut raftcore_verification,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::required(out, "out")?) };
        out.write(owned::give(group.to_wait(timeout_ms)?.verify()?, raftcore_verification::of));
        Ok(())
    })
}

/// As raftcore_group_verify, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_verify_async(
    group: *mut raftcore_group,
    timeout_ms: u32,
    callback: raftcore_verification_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        group.verify_with(callback_with_view(callback, user_data, raftcore_verification::of)?);
        Ok(())
    })
}

/// Frees the result of raftcore_group_verify. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_verification_destroy(found: *mut raftcore_verification) {
    // SAFETY: the pointer is NULL or came from `raftcore_group_verify`.
    guard!(else (), { unsafe { owned::take_back::<_, Verification>(found) } });
}

/// Writes to out the command whose failure stopped this member; out is empty if the failure was in
/// the state machine's timer callback, on_deadline. The call waits for timeout_ms at most; 0
/// selects the host's default timeout. The caller owns the buffer and frees it with
/// raftcore_buffer_free. Fails with RAFTCORE_ERR_NOT_ACCEPTED if no command has stopped this
/// member.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_failed_command(
    group: *mut raftcore_group,
    timeout_ms: u32,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::required(out, "out")?) };
        give(group.to_wait(timeout_ms)?.failed_command(), out)
    })
}

/// As raftcore_group_failed_command, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_failed_command_async(
    group: *mut raftcore_group,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        group.failed_command_with(self::callback(callback, user_data)?);
        Ok(())
    })
}

/// Skips the command whose failure stopped this member, permanently and on all members. The command
/// keeps its index, and counts as rejected, with a message that says it was skipped. Afterwards
/// restart the members that have stopped, or close and reopen their groups. Unreachable members
/// learn that the command was skipped when they reconnect. The call waits for timeout_ms at most; 0
/// selects the host's default timeout.
///
/// Fails with RAFTCORE_ERR_REJECTED if another member has already applied the command. Fails with
/// RAFTCORE_ERR_NOT_ACCEPTED if this member has not stopped at the given index, or if a connected
/// member has not responded.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_skip_command(
    group: *mut raftcore_group,
    index: u64,
    timeout_ms: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        Ok(unsafe { group::of(group) }?.to_wait(timeout_ms)?.skip_command(index)?)
    })
}

/// As raftcore_group_skip_command, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_skip_command_async(
    group: *mut raftcore_group,
    index: u64,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        group.skip_command_with(index, callback_without_data(callback, user_data)?);
        Ok(())
    })
}
