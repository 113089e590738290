//! Sessions.
//!
//! Each command of a client session is applied once, however often it is sent. The host resends a
//! command until it has the result or the timeout expires. After RAFTCORE_ERR_OUTCOME_UNKNOWN,
//! raftcore_session_repeat safely sends the command again. The group expires a session that was not
//! used for about a million log entries. The commands of an expired session fail with a misuse
//! status and are not applied: stop repeating them. Most programs use request ids instead of
//! sessions (raftcore_group_propose_once), because any member accepts a request id.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::c_void;

use ::raftcore_host::Session;

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::live_objects;
use crate::abi::slice::{self, Out, raftcore_buffer};
use crate::abi::status::raftcore_status;
use crate::host::answer::{
    callback, callback_with_value, give, raftcore_answer, raftcore_answer_fn,
};
use crate::host::group::{self, raftcore_group};
use crate::host::threads::check_not_in_callback;

/// A client session. A command sent in a session is applied only once, even if it is repeated.
pub struct raftcore_session {
    session: Session,
}

/// Opens a client session and writes a pointer to it to out. Each call on the session waits for
/// timeout_ms at most; 0 selects the host's default timeout. The caller owns the session and frees
/// it with raftcore_session_destroy. Fails as raftcore_group_propose does.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_open_session(
    group: *mut raftcore_group,
    timeout_ms: u32,
    out: *mut *mut raftcore_session,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::required(out, "out")?) };
        let session = group.to_wait(timeout_ms)?.session()?;
        out.write(handle(session));
        Ok(())
    })
}

/// A callback like raftcore_answer_fn that also receives the new session, or NULL after an error.
/// The application owns the session and frees it with raftcore_session_destroy.
pub type raftcore_session_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        answer: *const raftcore_answer,
        session: *mut raftcore_session,
    ),
>;

/// As raftcore_group_open_session, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_open_session_async(
    group: *mut raftcore_group,
    timeout_ms: u32,
    callback: raftcore_session_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        let convert = |session: Option<Session>| session.map_or(std::ptr::null_mut(), handle);
        group.session_with(callback_with_value(callback, user_data, convert)?);
        Ok(())
    })
}

/// Frees a session. NULL is allowed; the pointer must not be used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_session_destroy(session: *mut raftcore_session) {
    guard!(else (), {
        if !session.is_null() {
            live_objects::dies(session);
            // SAFETY: the pointer came from `raftcore_group_open_session`, and the caller does not
            // use it again.
            drop(unsafe { Box::from_raw(session) });
        }
    });
}

/// As raftcore_group_propose, but within a session. Writes the command's sequence number to
/// `number`, which may be NULL; raftcore_session_repeat needs that number. The number is written
/// even if the call fails after the command was sent. The caller owns the buffer and frees it with
/// raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_session_propose(
    session: *mut raftcore_session,
    command: *const c_void,
    len: usize,
    number: *mut u64,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        check_not_in_callback()?;
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (session, command, number, out) = unsafe {
            let command = slice::array(command.cast::<u8>(), len, "command")?;
            (of(session)?, command, Out::optional(number), Out::optional(out))
        };
        let (sent, answer) = session.propose(command);
        number.write(sent);
        give(answer, out)
    })
}

/// As raftcore_session_propose, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_session_propose_async(
    session: *mut raftcore_session,
    command: *const c_void,
    len: usize,
    number: *mut u64,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (session, command, number) = unsafe {
            let command = slice::array(command.cast::<u8>(), len, "command")?;
            (of(session)?, command, Out::optional(number))
        };
        number.write(session.propose_with(command, self::callback(callback, user_data)?));
        Ok(())
    })
}

/// Resends a command whose outcome was unknown. The command must be identical to the original one.
/// Once the session has sent 100,000 newer commands, the original can no longer be repeated, and
/// its outcome stays unknown. The caller owns the buffer and frees it with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_session_repeat(
    session: *mut raftcore_session,
    number: u64,
    command: *const c_void,
    len: usize,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (session, command, out) = unsafe {
            let command = slice::array(command.cast::<u8>(), len, "command")?;
            (of(session)?, command, Out::optional(out))
        };
        check_not_in_callback()?;
        give(session.repeat(number, command), out)
    })
}

/// As raftcore_session_repeat, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_session_repeat_async(
    session: *mut raftcore_session,
    number: u64,
    command: *const c_void,
    len: usize,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (session, command) =
            unsafe { (of(session)?, slice::array(command.cast::<u8>(), len, "command")?) };
        session.repeat_with(number, command, self::callback(callback, user_data)?);
        Ok(())
    })
}

fn handle(session: Session) -> *mut raftcore_session {
    live_objects::born(Box::into_raw(Box::new(raftcore_session { session })))
}

/// # Safety
/// `session` is NULL, or a session that is not destroyed while the returned reference is in use.
unsafe fn of<'a>(session: *const raftcore_session) -> Result<&'a Session, Failure> {
    live_objects::check(session, "session")?;
    // SAFETY: the caller upholds this function's safety contract.
    unsafe { session.as_ref() }
        .map(|session| &session.session)
        .ok_or_else(|| Failure::null("session"))
}
