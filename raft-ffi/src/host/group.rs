//! Groups.
//!
//! A group is one replicated state machine. Several threads may use it at the same time. A call
//! blocks until it has a result; its _async form returns immediately and passes the result to a
//! callback.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::c_void;
use std::time::Duration;

use ::raftcore_host::Group;

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::live_objects;
use crate::abi::slice::{self, Out, raftcore_buffer};
use crate::abi::status::raftcore_status;
use crate::host::answer::{callback, give, of_read, raftcore_answer_fn, read_callback};
use crate::host::last_call::cancellable;
use crate::host::lifecycle::{self, raftcore_host};
use crate::host::machine::{Machine, raftcore_state_machine};
use crate::host::threads::check_not_in_callback;

/// A replicated state machine.
pub struct raftcore_group {
    group: Group,
}

impl raftcore_group {
    /// Moves `group` to the heap, and returns it as a handle that the C caller owns.
    pub(super) fn handle(group: Group) -> *mut Self {
        live_objects::born(Box::into_raw(Box::new(Self { group })))
    }

    /// Returns the group handle to use for a blocking call, with the timeout `timeout_ms`. Fails if
    /// called from one of the host's callbacks.
    pub(super) fn to_wait(&self, timeout_ms: u32) -> Result<Group, Failure> {
        check_not_in_callback()?;
        Ok(self.within(timeout_ms))
    }

    /// Returns a copy of the group handle whose calls time out after `timeout_ms`; 0 keeps the
    /// default timeout.
    pub(super) fn within(&self, timeout_ms: u32) -> Group {
        if timeout_ms == 0 {
            return self.group.clone();
        }
        self.group.with_timeout(Duration::from_millis(timeout_ms.into()))
    }
}

/// Opens a group with its state machine, and writes a handle for the group to out. id must be above
/// zero. The call blocks until the state is restored, but does not wait for a leader. The caller
/// owns the handle and frees it with raftcore_group_destroy.
///
/// The state machine's finalizer is called even if opening the group fails, unless host or machine
/// is NULL or the error is RAFTCORE_ERR_STRUCT_SIZE. Fails with RAFTCORE_ERR_CANNOT_CONTINUE if the
/// stored data cannot be used, and with RAFTCORE_ERR_MISUSE if the group is already open.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_open(
    host: *mut raftcore_host,
    id: u64,
    machine: *const raftcore_state_machine,
    out: *mut *mut raftcore_group,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (machine, host, out) = unsafe {
            let host = lifecycle::of(host)?;
            (Machine::new(machine)?, host, Out::required(out, "out")?)
        };
        check_not_in_callback()?;
        let group = host.host.group(id, Box::new(machine))?;
        out.write(raftcore_group::handle(group));
        Ok(())
    })
}

/// Frees a handle. The group keeps running until it or its host is closed. NULL is allowed; the
/// pointer must not be used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_destroy(group: *mut raftcore_group) {
    guard!(else (), {
        if !group.is_null() {
            live_objects::dies(group);
            // SAFETY: the pointer came from `raftcore_group_open`, and the caller does not use it
            // again.
            drop(unsafe { Box::from_raw(group) });
        }
    });
}

/// Replicates a command, and writes the result from this member's state machine to out, which may
/// be NULL. On success the command is durable on a quorum. The call waits for timeout_ms at most; 0
/// selects the host's default timeout. The caller owns the buffer and frees it with
/// raftcore_buffer_free.
///
/// The returned status gives the command's outcome (see the chapter "Answers"). With
/// RAFTCORE_ERR_REJECTED, out receives the state machine's reason for rejecting the command.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_propose(
    group: *mut raftcore_group,
    command: *const c_void,
    len: usize,
    timeout_ms: u32,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, command, out) = unsafe {
            (of(group)?, slice::array(command.cast::<u8>(), len, "command")?, Out::optional(out))
        };
        give(group.to_wait(timeout_ms)?.propose(command), out)
    })
}

/// As raftcore_group_propose, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_propose_async(
    group: *mut raftcore_group,
    command: *const c_void,
    len: usize,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, command) =
            unsafe { (of(group)?, slice::array(command.cast::<u8>(), len, "command")?) };
        let callback = self::callback(callback, user_data)?;
        group.within(timeout_ms).propose_with(command, callback);
        Ok(())
    })
}

/// As raftcore_group_propose, but the command is applied exactly once per request id. The client
/// chooses the id, of 1 to 128 bytes. For request_window_ms after the command was applied,
/// repeating the call on any member returns the first result. So you can repeat the call after
/// RAFTCORE_ERR_OUTCOME_UNKNOWN. A paused process can propose an attempt after that time, so give
/// the command a deadline: see "Request ids" in the guide. The caller owns the buffer and frees it
/// with raftcore_buffer_free.
///
/// Fails with RAFTCORE_ERR_MISUSE and the detail RAFTCORE_MISUSE_REQUEST_ID_REUSED if the request
/// id was used with another command. Fails with RAFTCORE_ERR_NOT_ACCEPTED for a new request id
/// while the group's table of request ids is full (max_request_bytes).
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_propose_once(
    group: *mut raftcore_group,
    request_id: *const c_void,
    request_id_len: usize,
    command: *const c_void,
    len: usize,
    timeout_ms: u32,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, request_id, command, out) = unsafe {
            (
                of(group)?,
                slice::array(request_id.cast::<u8>(), request_id_len, "request_id")?,
                slice::array(command.cast::<u8>(), len, "command")?,
                Out::optional(out),
            )
        };
        give(group.to_wait(timeout_ms)?.propose_once(request_id, command), out)
    })
}

/// As raftcore_group_propose_once, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_propose_once_async(
    group: *mut raftcore_group,
    request_id: *const c_void,
    request_id_len: usize,
    command: *const c_void,
    len: usize,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, request_id, command) = unsafe {
            (
                of(group)?,
                slice::array(request_id.cast::<u8>(), request_id_len, "request_id")?,
                slice::array(command.cast::<u8>(), len, "command")?,
            )
        };
        let callback = self::callback(callback, user_data)?;
        group.within(timeout_ms).propose_once_with(request_id, command, callback);
        Ok(())
    })
}

/// Runs a linearizable query on this host's state machine, and writes the result to out. The query
/// sees every command that any member acknowledged before this call. It waits for timeout_ms at
/// most; 0 selects the host's default timeout. The caller owns the buffer and frees it with
/// raftcore_buffer_free. A read can always be repeated.
///
/// Fails with RAFTCORE_ERR_REJECTED if the state machine called raftcore_state_machine_fail during
/// the read. In that case out receives the state machine's reason.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_read(
    group: *mut raftcore_group,
    query: *const c_void,
    len: usize,
    timeout_ms: u32,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, query, out) = unsafe {
            (
                of(group)?,
                slice::array(query.cast::<u8>(), len, "query")?,
                Out::required(out, "out")?,
            )
        };
        give(of_read(group.to_wait(timeout_ms)?.read(query)), out)
    })
}

/// As raftcore_group_read, but returns immediately and passes the result to callback. If this call
/// fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_read_async(
    group: *mut raftcore_group,
    query: *const c_void,
    len: usize,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, query) =
            unsafe { (of(group)?, slice::array(query.cast::<u8>(), len, "query")?) };
        let callback = read_callback(callback, user_data)?;
        cancellable(|| group.within(timeout_ms).read_with(query, callback));
        Ok(())
    })
}

/// # Safety
/// `group` is NULL, or a handle that is not destroyed while the returned reference is in use.
pub(super) unsafe fn of<'a>(group: *const raftcore_group) -> Result<&'a raftcore_group, Failure> {
    live_objects::check(group, "group")?;
    // SAFETY: the caller upholds this function's safety contract.
    unsafe { group.as_ref() }.ok_or_else(|| Failure::null("group"))
}
