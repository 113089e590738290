//! Members of a group.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::{c_char, c_void};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::Out;
use crate::abi::status::raftcore_status;
use crate::host::answer::{
    callback_without_data, number_callback, raftcore_answer, raftcore_answer_fn,
};
use crate::host::group::{self, raftcore_group};
use crate::host::last_call::cancellable;
use crate::host::options;

/// Adds a host to a group. The new member receives the state, and becomes a voter as soon as it has
/// caught up; until then it does not count towards the quorum. The new host must be running, or be
/// started later, and must not list itself in raftcore_host_options.members. Writes the number that
/// the group assigns to the new member to out, which may be NULL. The call waits for timeout_ms at
/// most; 0 selects the host's default timeout. Fails as raftcore_group_propose does.
///
/// If the host is already a member, the call updates its address. If that host runs on an empty
/// data folder because its disk was lost, the group replaces the old member with a new one, which
/// gets a new member number.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_add_member(
    group: *mut raftcore_group,
    host: u64,
    address: *const c_char,
    timeout_ms: u32,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, address, out) =
            unsafe { (group::of(group)?, options::text(address, "address")?, Out::optional(out)) };
        let address = address.ok_or_else(|| Failure::null("address"))?;
        out.write(group.to_wait(timeout_ms)?.add_member(host, &address)?);
        Ok(())
    })
}

/// A callback like raftcore_answer_fn that also receives the number that the group assigned to the
/// new member. The number is 0 after an error.
pub type raftcore_member_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        answer: *const raftcore_answer,
        number: u64,
    ),
>;

/// As raftcore_group_add_member, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_add_member_async(
    group: *mut raftcore_group,
    host: u64,
    address: *const c_char,
    timeout_ms: u32,
    callback: raftcore_member_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, address) = unsafe { (group::of(group)?, options::text(address, "address")?) };
        let address = address.ok_or_else(|| Failure::null("address"))?;
        let callback = number_callback(callback, user_data)?;
        group.within(timeout_ms).add_member_with(host, &address, callback);
        Ok(())
    })
}

/// As raftcore_group_add_member, but adds a learner: a member that has the whole state and serves
/// all calls, but never votes. A later raftcore_group_add_member promotes the learner to a voter.
/// Fails with RAFTCORE_ERR_REJECTED for a host that was added as a voter.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_add_learner(
    group: *mut raftcore_group,
    host: u64,
    address: *const c_char,
    timeout_ms: u32,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, address, out) =
            unsafe { (group::of(group)?, options::text(address, "address")?, Out::optional(out)) };
        let address = address.ok_or_else(|| Failure::null("address"))?;
        out.write(group.to_wait(timeout_ms)?.add_learner(host, &address)?);
        Ok(())
    })
}

/// As raftcore_group_add_learner, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_add_learner_async(
    group: *mut raftcore_group,
    host: u64,
    address: *const c_char,
    timeout_ms: u32,
    callback: raftcore_member_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, address) = unsafe { (group::of(group)?, options::text(address, "address")?) };
        let address = address.ok_or_else(|| Failure::null("address"))?;
        let callback = number_callback(callback, user_data)?;
        group.within(timeout_ms).add_learner_with(host, &address, callback);
        Ok(())
    })
}

/// Removes a host from a group, even if that host is permanently lost. After RAFTCORE_OK the host
/// may be switched off. The call waits for timeout_ms at most; 0 selects the host's default
/// timeout. Fails with RAFTCORE_ERR_REJECTED if the host is not a member, or if the live voters
/// would not be a majority without it. Its other errors are those of raftcore_group_propose.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_remove_member(
    group: *mut raftcore_group,
    host: u64,
    timeout_ms: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        Ok(unsafe { group::of(group) }?.to_wait(timeout_ms)?.remove_member(host)?)
    })
}

/// As raftcore_group_remove_member, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_remove_member_async(
    group: *mut raftcore_group,
    host: u64,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        group.remove_member_with(host, callback_without_data(callback, user_data)?);
        Ok(())
    })
}

/// Waits until an added host is a voter, for timeout_ms at most; 0 selects the host's default
/// timeout. Fails with RAFTCORE_ERR_OUTCOME_UNKNOWN if the host is not a voter by the timeout. The
/// call can be repeated.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_wait_until_voter(
    group: *mut raftcore_group,
    host: u64,
    timeout_ms: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        Ok(unsafe { group::of(group) }?.to_wait(timeout_ms)?.wait_until_voter(host)?)
    })
}

/// As raftcore_group_wait_until_voter, but returns immediately and passes the result to callback.
/// If this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_wait_until_voter_async(
    group: *mut raftcore_group,
    host: u64,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        let callback = callback_without_data(callback, user_data)?;
        cancellable(|| group.wait_until_voter_with(host, callback));
        Ok(())
    })
}

/// Replaces the member old_host with new_host: adds new_host, waits until it is a voter, and
/// removes old_host. If new_host takes over the address of old_host, the removal comes first.
/// old_host and new_host may be the same id, to replace another host that has lost its disk.
/// timeout_ms covers all steps, so allow time to transfer a large state; 0 selects the host's
/// default timeout.
///
/// Fails as raftcore_group_add_member and raftcore_group_remove_member do. After
/// RAFTCORE_ERR_OUTCOME_UNKNOWN the call can be repeated; it resumes at the step that it had
/// reached.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_replace_member(
    group: *mut raftcore_group,
    old_host: u64,
    new_host: u64,
    address: *const c_char,
    timeout_ms: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, address) = unsafe { (group::of(group)?, options::text(address, "address")?) };
        let address = address.ok_or_else(|| Failure::null("address"))?;
        Ok(group.to_wait(timeout_ms)?.replace_member(old_host, new_host, &address)?)
    })
}

/// As raftcore_group_replace_member, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_replace_member_async(
    group: *mut raftcore_group,
    old_host: u64,
    new_host: u64,
    address: *const c_char,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, address) = unsafe { (group::of(group)?, options::text(address, "address")?) };
        let address = address.ok_or_else(|| Failure::null("address"))?;
        let callback = callback_without_data(callback, user_data)?;
        group.within(timeout_ms).replace_member_with(old_host, new_host, &address, callback);
        Ok(())
    })
}

/// Transfers leadership to a host, and returns when that host is the leader. The call waits for
/// timeout_ms at most; 0 selects the host's default timeout. Fails with RAFTCORE_ERR_NOT_ACCEPTED
/// if the host is not a voter, or has not taken over before the timeout.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_transfer_leadership(
    group: *mut raftcore_group,
    host: u64,
    timeout_ms: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        Ok(unsafe { group::of(group) }?.to_wait(timeout_ms)?.transfer_leadership(host)?)
    })
}

/// As raftcore_group_transfer_leadership, but returns immediately and passes the result to
/// callback. If this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_transfer_leadership_async(
    group: *mut raftcore_group,
    host: u64,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        group.transfer_leadership_with(host, callback_without_data(callback, user_data)?);
        Ok(())
    })
}
