//! Errors.
//!
//! Every call that can fail takes a raftcore_error last, which may be NULL. The call writes the
//! text into memory of the caller: it needs no free, and it is still right when a goroutine or a
//! coroutine continues on another thread. A program that stays on one thread can pass NULL and call
//! raftcore_last_error afterwards. That also has the whole of a text that is too long for the
//! struct.

#![allow(non_camel_case_types, reason = "the names are those of the C header")]

use std::cell::{Cell, RefCell};
use std::ffi::{CStr, CString, c_char};

use crate::abi::failure::Failure;
use crate::abi::status::{self, raftcore_status};
use crate::abi::text::{self, TEXT_SIZE};
use crate::abi::{guard, sized};

/// Runs the body of an export.
///
/// `guard!(error, { .. })` is for the calls that return a status: the body returns
/// `Result<(), Failure>`. `guard!(else value, { .. })` is for the few others; they return `value`
/// if the body panics.
macro_rules! guard {
    (else $fallback:expr, $body:block) => {
        $crate::abi::guard::run(|| $body).unwrap_or($fallback)
    };
    ($error:expr, $body:block) => {{
        let body = || $body;
        // SAFETY: the caller of the export says that `error` is NULL or points to a
        // raftcore_error whose struct_size is set.
        unsafe { $crate::abi::error::report($error, body) }
    }};
}

/// The length of the text in a raftcore_error in bytes, the NUL at its end included.
pub const RAFTCORE_ERROR_MESSAGE_SIZE: usize = 256;

const _: () = assert!(RAFTCORE_ERROR_MESSAGE_SIZE == TEXT_SIZE);

/// Why a call failed. The caller provides it: set struct_size, pass its address, read it when the
/// call returned something other than RAFTCORE_OK. It is written only then.
///
///     raftcore_error error = {.struct_size = sizeof error};
///     if (raftcore_node_tick(node, &error) != RAFTCORE_OK) fputs(error.message, stderr);
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_error {
    /// sizeof(raftcore_error), set by the caller.
    pub struct_size: usize,
    /// What the call returned.
    pub status: raftcore_status,
    /// More about it: a RAFTCORE_REFUSAL_, RAFTCORE_DROP_, RAFTCORE_MISUSE_ or RAFTCORE_CONFIG_
    /// number or an errno, as the status says; otherwise zero.
    pub detail: i32,
    /// A sentence for a log, in UTF-8 and ended by NUL. Its wording may change. One that does not
    /// fit is cut between two characters and ends with "[...]": raftcore_last_error has all of it.
    pub message: [c_char; RAFTCORE_ERROR_MESSAGE_SIZE],
}

sized!(raftcore_error);

/// What a status means, in a few words: a constant text, never NULL, not to be freed. An unknown
/// number gives "unknown status".
#[unsafe(no_mangle)]
pub extern "C" fn raftcore_status_text(status: raftcore_status) -> *const c_char {
    guard!(else UNKNOWN.as_ptr(), { status::text(status).unwrap_or(UNKNOWN).as_ptr() })
}

/// The whole text of the last call that failed on this thread, or "" if none did. It can have any
/// length. It is valid until another call fails on this thread, raftcore_error_set_message is
/// called on it, or the thread ends; it is not to be freed.
#[unsafe(no_mangle)]
pub extern "C" fn raftcore_last_error() -> *const c_char {
    guard!(else UNKNOWN.as_ptr(), {
        let long = LONG.try_with(|long| long.borrow().as_deref().map(CStr::as_ptr));
        long.ok().flatten().unwrap_or_else(|| LAST.with(|last| last.as_ptr().cast_const().cast()))
    })
}

/// Gives the error of a storage callback a text of any length, which is copied. The call that
/// needed the callback then fails with all of it. The text also becomes that of
/// raftcore_last_error. Does nothing if an argument is NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_error_set_message(
    error: *mut raftcore_error,
    text: *const c_char,
) {
    guard!(else (), {
        // SAFETY: the caller's promise for `error`.
        if !error.is_null() && !text.is_null() && unsafe { check_argument(error) }.is_ok() {
            // SAFETY: the caller's promise for `text`. It is copied, as it may be the last error.
            let text = unsafe { CStr::from_ptr(text) }.to_string_lossy().into_owned();
            // SAFETY: its size was checked.
            unsafe { (*error).message = remember(&text) };
        }
    });
}

const UNKNOWN: &CStr = c"unknown status";

type Message = [c_char; RAFTCORE_ERROR_MESSAGE_SIZE];

thread_local! {
    /// The text of the last failure on this thread, cut to fit. It has no destructor, so that it
    /// can be read whatever else the thread is just tearing down.
    static LAST: Cell<Message> = const { Cell::new([0; RAFTCORE_ERROR_MESSAGE_SIZE]) };
    /// The whole of that text, if it was cut.
    static LONG: RefCell<Option<CString>> = const { RefCell::new(None) };
}

/// Makes a text this thread's last error, and returns what fits into a `raftcore_error`.
fn remember(text: &str) -> Message {
    let text = text::without_nul(text);
    let long = (text.len() >= TEXT_SIZE).then(|| CString::new(&*text).unwrap_or_default());
    // A thread that is ending keeps only what fits.
    let _ = LONG.try_with(|kept| kept.replace(long));
    let message = text::fitted(&text);
    LAST.set(message);
    message
}

/// Runs `body` and reports its failure.
///
/// # Safety
/// `error` is NULL or points to a `raftcore_error` whose `struct_size` is set.
#[inline]
pub(crate) unsafe fn report(
    error: *mut raftcore_error,
    body: impl FnOnce() -> Result<(), Failure>,
) -> raftcore_status {
    // SAFETY: as promised by the caller.
    let result = guard::run(|| unsafe { check_argument(error) }.and_then(|()| body()));
    let failure = match result {
        Some(Ok(())) => return status::RAFTCORE_OK,
        Some(Err(failure)) => failure,
        None => Failure::new(status::RAFTCORE_ERR_PANIC, guard::panic_text()),
    };
    // SAFETY: as promised by the caller; a struct_size that is wrong is seen and left alone.
    unsafe { deliver(error, &failure) };
    failure.status()
}

/// Whether an error argument can be written to.
///
/// # Safety
/// `error` is NULL or points to a `raftcore_error` whose `struct_size` is set.
pub(crate) unsafe fn check_argument(error: *const raftcore_error) -> Result<(), Failure> {
    if error.is_null() {
        return Ok(());
    }
    // SAFETY: as promised by the caller.
    unsafe { sized::check(error, "error") }.map(drop)
}

/// Tells a failure to the caller: in its error argument, and as this thread's last error.
///
/// # Safety
/// As for [`check_argument`].
pub(crate) unsafe fn deliver(error: *mut raftcore_error, failure: &Failure) {
    let message = remember(failure.text());
    // SAFETY: as promised by the caller.
    let error = unsafe { sized::optional_out(error, "error") };
    // One whose size is wrong is not written.
    if let Ok(Some(error)) = error {
        let (status, detail) = (failure.status(), failure.detail());
        let struct_size = size_of::<raftcore_error>();
        error.write(raftcore_error { struct_size, status, detail, message });
    }
}

impl raftcore_error {
    /// One that can be filled.
    pub(crate) const fn empty() -> Self {
        let struct_size = size_of::<Self>();
        Self { struct_size, status: 0, detail: 0, message: [0; RAFTCORE_ERROR_MESSAGE_SIZE] }
    }

    /// The text, up to its NUL; all of it if this thread has just cut it.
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
    fn a_panic_becomes_a_status_with_its_text_and_place() {
        let mut error = raftcore_error::empty();
        let status = guard!(&raw mut error, { panic!("seven") });
        assert_eq!(status, status::RAFTCORE_ERR_PANIC);
        let text = error.text();
        assert!(text.contains("seven") && text.contains("error.rs:"), "{text}");
        assert_eq!(guard!(else 7, { if true { panic!("again") } else { 8 } }), 7);
    }
}
