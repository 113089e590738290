//! Comparing states, and skipping a command.
//!
//! Members whose state machine is not deterministic diverge, which raftcore_group_verify detects. A
//! command that fails on every member stops them all, also after a restart. failed_command in
//! raftcore_group_state gives its index, and the calls below fetch and skip it.

#![allow(non_camel_case_types, reason = "the names are those of the C header")]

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

/// The result of raftcore_group_verify. All states are equal if both lists are empty.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_verification {
    /// sizeof(raftcore_verification) in the library.
    pub struct_size: usize,
    /// The index of the last command in the states that were compared.
    pub index: u64,
    /// The hosts whose digest is not the most common one. In a tie, all hosts that reported a
    /// digest.
    pub differing: raftcore_ids,
    /// The hosts that reported no digest: they are down, stopped or behind, or state_digest has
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

/// As raftcore_answer_fn, with the verification result, which is valid only during the call; NULL
/// after an error.
pub type raftcore_verification_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        answer: *const raftcore_answer,
        found: *const raftcore_verification,
    ),
>;

/// Compares the members' states at the same log index, by their state_digest, and writes the
/// address of the result to out. The caller owns it and frees it with
/// raftcore_verification_destroy. Commands wait while a member computes its digest.
///
/// It waits for timeout_ms at most; 0 selects the host's default timeout. Members without a digest
/// by then count as silent. RAFTCORE_ERR_NOT_ACCEPTED when there is no leader, or this member's
/// digest is late.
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

/// Writes to out the command at which this member has stopped; out is empty if it stopped in
/// on_deadline. It waits for timeout_ms at most; 0 selects the host's default timeout. The caller
/// owns the buffer and frees it with raftcore_buffer_free. RAFTCORE_ERR_NOT_ACCEPTED when there is
/// no such command.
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

/// Skips the command at which this member has stopped, permanently and on all members. The command
/// keeps its index, and counts as rejected with a message about the skip. Afterwards restart the
/// members that have stopped, or close and open their groups. Members that cannot be reached learn
/// of the skip when they reconnect. It waits for timeout_ms at most; 0 selects the host's default
/// timeout.
///
/// RAFTCORE_ERR_REJECTED when another member has applied the command. RAFTCORE_ERR_NOT_ACCEPTED
/// when this member has not stopped at index, or a connected member has not answered.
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
