//! Functions for a host that runs several Raft groups.
//!
//! A host can open many groups with one call, and can close or delete one group while its other
//! groups keep running.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::c_void;
use std::ptr;
use std::time::Duration;

use ::raftcore_host::{NewGroup, binding};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::{self, Element, Out};
use crate::abi::status::raftcore_status;
use crate::host::answer::{callback_without_data, raftcore_answer_fn};
use crate::host::group::{self, raftcore_group};
use crate::host::lifecycle::{self, raftcore_host};
use crate::host::machine::{Machine, raftcore_state_machine};
use crate::host::options::{self, raftcore_address};
use crate::host::threads::check_not_in_callback;

/// A group to open.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_new_group {
    /// The group's id, which must be above zero.
    pub id: u64,
    /// The group's state machine.
    pub machine: *const raftcore_state_machine,
    /// The group's initial members, which must be the same on all its hosts.
    pub members: *const raftcore_address,
    /// The number of members. If it is 0, the group uses the members from the host's options.
    pub member_count: usize,
    /// Explicit trailing padding on 32-bit ARM. Without it, a field added later could fit into the
    /// implicit padding and leave the struct's size unchanged.
    #[cfg(target_arch = "arm")]
    pub unused: u32,
}

// SAFETY: `raftcore_new_group` is `repr(C)` and holds only integers and pointers.
unsafe impl Element for raftcore_new_group {
    const NAME: &'static str = "raftcore_new_group";
    const EMPTY: Self = Self {
        id: 0,
        machine: ptr::null(),
        members: ptr::null(),
        member_count: 0,
        #[cfg(target_arch = "arm")]
        unused: 0,
    };
}

/// Groups to open.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_new_groups {
    /// The first element.
    pub items: *const raftcore_new_group,
    /// The number of elements.
    pub count: usize,
    /// The distance between consecutive elements in bytes: sizeof(raftcore_new_group).
    pub stride: usize,
}

/// Opens several groups as raftcore_group_open does; either all of them are opened or none. The
/// groups share their disk syncs, so this is much faster than opening them one by one. out must
/// have room for groups->count handles, and receives them in the order of groups. The caller owns
/// each handle and frees it with raftcore_group_destroy.
///
/// Even if opening the groups fails, the call runs the finalizer of every state machine. There are
/// two exceptions. First, no finalizer runs if host, groups or groups->items is NULL, or if
/// groups->stride is wrong. Second, a state machine that is NULL or has a wrong struct_size is not
/// finalized.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_open_many(
    host: *mut raftcore_host,
    groups: *const raftcore_new_groups,
    out: *mut *mut raftcore_group,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (host, given) = unsafe {
            let host = lifecycle::of(host)?;
            let groups = groups.as_ref().ok_or_else(|| Failure::null("groups"))?;
            (host, slice::strided(groups.items, groups.count, groups.stride, "groups")?)
        };
        // Take ownership of all state machines before returning any error, so that each one's
        // finalizer is called.
        // SAFETY: the caller guarantees that the elements of `given` are valid.
        let taken: Vec<_> = given.iter().map(|group| unsafe { take(group) }).collect();
        let groups = taken.into_iter().collect::<Result<Vec<_>, _>>()?;
        if out.is_null() && !groups.is_empty() {
            return Err(Failure::null("out"));
        }
        check_not_in_callback()?;
        for (place, group) in host.host.groups(groups)?.into_iter().enumerate() {
            // SAFETY: the caller promises room for one handle for each group.
            unsafe { Out::optional(out.add(place)) }.write(raftcore_group::handle(group));
        }
        Ok(())
    })
}

/// Closes a group on this host. This affects all handles of the group, which must still be freed.
/// The member transfers leadership, persists its state, and calls the state machine's finalizer.
/// Pending and later calls fail. The host stays a member, and can open the group again.
///
/// The call waits for timeout_ms at most; 0 selects the host's default timeout. If it fails with
/// RAFTCORE_ERR_OUTCOME_UNKNOWN, a state machine function may still be running, and the group
/// closes as soon as that function returns. You can repeat the call after this error.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_close(
    group: *mut raftcore_group,
    timeout_ms: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        Ok(unsafe { group::of(group) }?.to_wait(timeout_ms)?.close()?)
    })
}

/// As raftcore_group_close, but returns immediately and passes the result to callback. If this call
/// fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_close_async(
    group: *mut raftcore_group,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        group.close_with(callback_without_data(callback, user_data)?);
        Ok(())
    })
}

/// Closes a group as raftcore_group_close does, and permanently deletes this host's log and
/// snapshot of the group. If the other members should keep running the group, remove this host from
/// it first. This host never bootstraps a group with this id again: if it opens such a group, it
/// waits to be added.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_delete(
    group: *mut raftcore_group,
    timeout_ms: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        Ok(unsafe { group::of(group) }?.to_wait(timeout_ms)?.delete()?)
    })
}

/// As raftcore_group_delete, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_delete_async(
    group: *mut raftcore_group,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        group.delete_with(callback_without_data(callback, user_data)?);
        Ok(())
    })
}

/// Lists the groups that the data folder stores, whether or not they are open. A group that this
/// host has deleted or left is missing until the host is added again. The call never blocks.
///
/// It writes the number of groups to count, and the lowest ids, at most capacity of them, to ids in
/// ascending order. If count exceeds capacity, repeat the call with a larger array. ids may be NULL
/// if capacity is 0.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_stored_groups(
    host: *const raftcore_host,
    ids: *mut u64,
    capacity: usize,
    count: *mut usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (host, count) = unsafe { (lifecycle::of(host)?, Out::required(count, "count")?) };
        if ids.is_null() && capacity > 0 {
            return Err(Failure::null("ids"));
        }
        let stored = host.host.stored_groups();
        for (place, id) in stored.iter().take(capacity).enumerate() {
            // SAFETY: the caller promises room for `capacity` ids.
            unsafe { Out::optional(ids.add(place)) }.write(*id);
        }
        count.write(stored.len());
        Ok(())
    })
}

/// Permanently deletes this host's log and snapshot of a group that is not open, or has stopped.
/// The call needs no handle, so it also deletes a group that fails to open. It succeeds if there is
/// nothing to delete. If the host was a member and opens the group again, it waits to be added.
///
/// Delete a member only if the group is ready on other members, and never just because its opening
/// has failed. An unmounted volume gives the same error on every host, and deleting on a majority
/// loses commands.
///
/// Fails with RAFTCORE_ERR_MISUSE if the group runs, is being opened, or waits to be founded or
/// added. timeout_ms and the other errors are as for raftcore_group_close.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_delete_group(
    host: *mut raftcore_host,
    id: u64,
    timeout_ms: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `host` is valid or NULL.
        let host = unsafe { lifecycle::of(host) }?;
        check_not_in_callback()?;
        Ok(binding::delete_group(&host.host, id, timeout(timeout_ms))?)
    })
}

/// As raftcore_host_delete_group, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_delete_group_async(
    host: *mut raftcore_host,
    id: u64,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `host` is valid or NULL.
        let host = unsafe { lifecycle::of(host) }?;
        let callback = callback_without_data(callback, user_data)?;
        binding::delete_group_with(&host.host, id, timeout(timeout_ms), callback);
        Ok(())
    })
}

/// Zero selects the host's default timeout.
fn timeout(milliseconds: u32) -> Option<Duration> {
    (milliseconds > 0).then(|| Duration::from_millis(milliseconds.into()))
}

/// Takes ownership of a new group's state machine, and reads its members.
///
/// # Safety
/// The pointers of `given` are NULL or valid.
unsafe fn take(given: &raftcore_new_group) -> Result<NewGroup, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let (machine, members) = unsafe {
        let machine = Machine::new(given.machine)?;
        (machine, options::addresses(given.members, given.member_count, "groups->members")?)
    };
    let group = NewGroup::new(given.id, Box::new(machine));
    Ok(if members.is_empty() { group } else { group.with_members(members) })
}
