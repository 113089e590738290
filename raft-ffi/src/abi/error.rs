//! Errors.
//!
//! Every call that can fail takes a raftcore_error as its last argument, which may be NULL. The
//! call writes the message into that struct, so nothing needs to be freed, and the message stays
//! correct when a goroutine or a coroutine moves to another thread. A program that stays on one
//! thread can pass NULL and call raftcore_last_error afterwards. raftcore_last_error also returns
//! the full message if it is too long for the struct.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::cell::{Cell, RefCell};
use std::ffi::{CStr, CString, c_char};

use crate::abi::failure::Failure;
use crate::abi::status::{self, raftcore_status};
use crate::abi::text::{self, TEXT_SIZE};
use crate::abi::{guard, sized};

/// Runs the body of an exported function and catches panics.
///
/// Use `guard!(error, { .. })` in exported functions that return a status: the body returns
/// `Result<(), Failure>`. Use `guard!(else value, { .. })` in the few that return no status: they
/// return `value` if the body panics.
macro_rules! guard {
    (else $fallback:expr, $body:block) => {
        $crate::abi::guard::run(|| $body).unwrap_or($fallback)
    };
    ($error:expr, $body:block) => {{
        let body = || $body;
        // SAFETY: the caller of the exported function guarantees that `error` is NULL or points to
        // a raftcore_error whose struct_size is set.
        unsafe { $crate::abi::error::report($error, body) }
    }};
}

/// The size of raftcore_error.message in bytes, including the terminating NUL.
pub const RAFTCORE_ERROR_MESSAGE_SIZE: usize = 256;

const _: () = assert!(RAFTCORE_ERROR_MESSAGE_SIZE == TEXT_SIZE);

/// Describes why a call failed. The caller sets struct_size and passes the struct's address. A call
/// writes to it only if it returns something other than RAFTCORE_OK.
///
///     raftcore_error error = {.struct_size = sizeof error};
///     if (raftcore_node_tick(node, &error) != RAFTCORE_OK) fputs(error.message, stderr);
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_error {
    /// sizeof(raftcore_error), set by the caller.
    pub struct_size: usize,
    /// The status that the call returned.
    pub status: raftcore_status,
    /// A more specific code, which depends on the status: a RAFTCORE_REFUSAL_, RAFTCORE_DROP_,
    /// RAFTCORE_MISUSE_ or RAFTCORE_CONFIG_ constant, or an errno. Zero for a status that has no
    /// such code.
    pub detail: i32,
    /// The error message, in UTF-8 and NUL-terminated. Its wording may change. A message that does
    /// not fit is truncated at a character boundary and ends with "[...]"; raftcore_last_error
    /// returns the full message.
    pub message: [c_char; RAFTCORE_ERROR_MESSAGE_SIZE],
}

sized!(raftcore_error);

/// Returns a short description of a status: a static string that is never NULL and must not be
/// freed. Returns "unknown status" for an unknown code.
#[unsafe(no_mangle)]
pub extern "C" fn raftcore_status_text(status: raftcore_status) -> *const c_char {
    guard!(else UNKNOWN.as_ptr(), { status::text(status).unwrap_or(UNKNOWN).as_ptr() })
}

/// Returns the full error message of the last call that failed on this thread, or "" if none has
/// failed. The string can have any length and must not be freed. It is valid until this thread
/// fails another call, calls raftcore_error_set_message, or exits.
#[unsafe(no_mangle)]
pub extern "C" fn raftcore_last_error() -> *const c_char {
    guard!(else UNKNOWN.as_ptr(), {
        let long = LONG.try_with(|long| long.borrow().as_deref().map(CStr::as_ptr));
        long.ok().flatten().unwrap_or_else(|| LAST.with(|last| last.as_ptr().cast_const().cast()))
    })
}

/// Lets a failing storage callback set its error message. text is copied and can have any length.
/// The call that invoked the callback then fails with the full message, which raftcore_last_error
/// also returns. Does nothing if an argument is NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_error_set_message(
    error: *mut raftcore_error,
    text: *const c_char,
) {
    guard!(else (), {
        // SAFETY: the caller guarantees that `error` is valid or NULL.
        if !error.is_null() && !text.is_null() && unsafe { check_argument(error) }.is_ok() {
            // SAFETY: the caller guarantees that `text` is a C string. The string is copied because
            // it may point into this thread's last error message, which is about to be replaced.
            let text = unsafe { CStr::from_ptr(text) }.to_string_lossy().into_owned();
            // SAFETY: the size of `error` was checked above.
            unsafe { (*error).message = remember(&text) };
        }
    });
}

const UNKNOWN: &CStr = c"unknown status";

type Message = [c_char; RAFTCORE_ERROR_MESSAGE_SIZE];

thread_local! {
    /// This thread's last error message, truncated to fit. It has no destructor, so it can still be
    /// read while the thread's other thread-locals are being destroyed.
    static LAST: Cell<Message> = const { Cell::new([0; RAFTCORE_ERROR_MESSAGE_SIZE]) };
    /// The full last error message, if `LAST` holds a truncated one.
    static LONG: RefCell<Option<CString>> = const { RefCell::new(None) };
}

/// Stores `text` as this thread's last error, and returns it truncated for a `raftcore_error`.
fn remember(text: &str) -> Message {
    let text = text::without_nul(text);
    let long = (text.len() >= TEXT_SIZE).then(|| CString::new(&*text).unwrap_or_default());
    // `try_with` fails while the thread is exiting. In that case only the truncated message is
    // kept.
    let _ = LONG.try_with(|kept| kept.replace(long));
    let message = text::fitted(&text);
    LAST.set(message);
    message
}

/// Runs `body` and returns its status. If `body` fails or panics, writes the failure to `error` and
/// to this thread's last error.
///
/// # Safety
/// `error` is NULL or points to a `raftcore_error` whose `struct_size` is set.
#[inline]
pub(crate) unsafe fn report(
    error: *mut raftcore_error,
    body: impl FnOnce() -> Result<(), Failure>,
) -> raftcore_status {
    // SAFETY: the caller upholds this function's safety contract.
    let result = guard::run(|| unsafe { check_argument(error) }.and_then(|()| body()));
    let failure = match result {
        Some(Ok(())) => return status::RAFTCORE_OK,
        Some(Err(failure)) => failure,
        None => Failure::new(status::RAFTCORE_ERR_PANIC, guard::panic_text()),
    };
    // SAFETY: guaranteed by the caller. A struct with a wrong struct_size is not written.
    unsafe { deliver(error, &failure) };
    failure.status()
}

/// Checks that the `error` argument is NULL or has a valid struct_size.
///
/// # Safety
/// `error` is NULL or points to a `raftcore_error` whose `struct_size` is set.
pub(crate) unsafe fn check_argument(error: *const raftcore_error) -> Result<(), Failure> {
    if error.is_null() {
        return Ok(());
    }
    // SAFETY: the caller upholds this function's safety contract.
    unsafe { sized::check(error, "error") }.map(drop)
}

/// Writes a failure to the caller's `error` argument and to this thread's last error.
///
/// # Safety
/// The caller must pass either NULL or a pointer to a `raftcore_error` with `struct_size` set.
pub(crate) unsafe fn deliver(error: *mut raftcore_error, failure: &Failure) {
    let message = remember(failure.text());
    // SAFETY: the caller upholds this function's safety contract.
    let error = unsafe { sized::optional_out(error, "error") };
    // Do not write to an error struct with a wrong struct_size.
    if let Ok(Some(error)) = error {
        let (status, detail) = (failure.status(), failure.detail());
        let struct_size = size_of::<raftcore_error>();
        error.write(raftcore_error { struct_size, status, detail, message });
    }
}

impl raftcore_error {
    /// Returns an empty error with struct_size set.
    pub(crate) const fn empty() -> Self {
        let struct_size = size_of::<Self>();
        Self { struct_size, status: 0, detail: 0, message: [0; RAFTCORE_ERROR_MESSAGE_SIZE] }
    }

    /// Returns the error's message. The `message` field has a fixed size, so a long text is
    /// truncated in it. If this error is the last error on this thread, returns the untruncated
    /// text.
    pub(crate) fn text(&self) -> String {
        if self.message == LAST.get()
            && let Ok(Some(long)) = LONG.try_with(|long| long.borrow().clone())
        {
            return long.to_string_lossy().into_owned();
        }
        let bytes: Vec<u8> =
            self.message.iter().map(|c| *c as u8).take_while(|byte| *byte != 0).collect();
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panic_becomes_a_status_with_message_and_location() {
        let mut error = raftcore_error::empty();
        let status = guard!(&raw mut error, { panic!("seven") });
        assert_eq!(status, status::RAFTCORE_ERR_PANIC);
        let text = error.text();
        assert!(text.contains("seven") && text.contains("error.rs:"), "{text}");
        assert_eq!(guard!(else 7, { panic!("again") }), 7);
    }
}
