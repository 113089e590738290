//! Answers.
//!
//! For a proposed command, RAFTCORE_OK means that the command is durable on a quorum and applied on
//! this member. Any other status gives one of these outcomes:
//!
//!   RAFTCORE_ERR_NOT_ACCEPTED     the command was not and will not be applied: repeat it
//!   RAFTCORE_ERR_OUTCOME_UNKNOWN  the command may or may not be applied: repeat it only with its
//!                                 request id, or in a session
//!   RAFTCORE_ERR_REJECTED         the state machine rejected the command
//!   RAFTCORE_ERR_CANNOT_CONTINUE  remove the cause, then restart this process
//!
//! When a call fails, its error message gives the reason, and names the hosts that did not respond.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::{CString, c_char, c_void};

use ::raftcore_host::{Answer, Callback, Error, ErrorDetail, ErrorKind};

use crate::abi::failure::Failure;
use crate::abi::slice::{Out, raftcore_buffer, raftcore_ids, raftcore_slice};
use crate::abi::status::{
    RAFTCORE_ERR_CANNOT_CONTINUE, RAFTCORE_ERR_MISUSE, RAFTCORE_ERR_NOT_ACCEPTED,
    RAFTCORE_ERR_OUTCOME_UNKNOWN, RAFTCORE_ERR_REJECTED, RAFTCORE_MISUSE_OTHER,
    RAFTCORE_MISUSE_REQUEST_ID_REUSED, RAFTCORE_OK, raftcore_status,
};
use crate::abi::text::without_nul;
use crate::host::failures::unpack_read;
use crate::host::threads::call_back;

/// The result of an _async call. It is valid only during the callback.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_answer {
    /// sizeof(raftcore_answer) in the library.
    pub struct_size: usize,
    /// RAFTCORE_OK, or an error code.
    pub status: raftcore_status,
    /// Reserved; always zero.
    pub reserved: u32,
    /// The state machine's result, or its reason for rejecting the command.
    pub data: raftcore_slice,
    /// The error message in UTF-8; "" after success. Never NULL.
    pub message: *const c_char,
    /// The hosts that did not respond, if the call failed for that reason.
    pub silent: raftcore_ids,
    /// A more specific code for the error, with the same meaning as raftcore_error.detail.
    pub detail: i32,
    /// Reserved; always zero.
    pub reserved2: u32,
}

sized!(raftcore_answer since detail);

/// Receives the result of an _async call, exactly once. The callback runs on a thread of the host,
/// or inside the _async call if the host rejects that call immediately. The callback cannot make
/// blocking calls, and a slow callback delays the later callbacks of its group.
pub type raftcore_answer_fn =
    Option<unsafe extern "C-unwind" fn(user_data: *mut c_void, answer: *const raftcore_answer)>;

/// Like raftcore_answer_fn, for _async calls whose result is a number: an index, a term or a
/// version. The argument number holds that result, or 0 after an error.
pub type raftcore_number_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        answer: *const raftcore_answer,
        number: u64,
    ),
>;

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::new(status_of(&error), error.to_string()).with_detail(detail_of(&error))
    }
}

const fn status_of(error: &Error) -> raftcore_status {
    match error.kind {
        ErrorKind::NotAccepted => RAFTCORE_ERR_NOT_ACCEPTED,
        ErrorKind::OutcomeUnknown => RAFTCORE_ERR_OUTCOME_UNKNOWN,
        ErrorKind::Rejected => RAFTCORE_ERR_REJECTED,
        ErrorKind::Misuse => RAFTCORE_ERR_MISUSE,
        _ => RAFTCORE_ERR_CANNOT_CONTINUE,
    }
}

const fn detail_of(error: &Error) -> i32 {
    match error.detail {
        Some(ErrorDetail::RequestIdReused) => RAFTCORE_MISUSE_REQUEST_ID_REUSED,
        _ => RAFTCORE_MISUSE_OTHER,
    }
}

/// The error of a host call, converted for C.
pub(super) struct Unanswered {
    status: raftcore_status,
    detail: i32,
    message: String,
    rejection: Vec<u8>,
    silent: Vec<u64>,
}

impl From<Error> for Unanswered {
    fn from(error: Error) -> Self {
        let (status, detail, message) = (status_of(&error), detail_of(&error), error.to_string());
        Self { status, detail, message, rejection: error.rejection, silent: error.silent }
    }
}

/// Decodes the outcome of a read: the result bytes, or the error from the host or from the state
/// machine's read callback.
pub(super) fn of_read(answer: Answer) -> Result<Vec<u8>, Unanswered> {
    unpack_read(answer?).map_err(|rejection| {
        let message = String::from_utf8_lossy(&rejection).into_owned();
        let status = RAFTCORE_ERR_REJECTED;
        Unanswered { status, detail: 0, message, rejection, silent: Vec::new() }
    })
}

/// Writes the result of a blocking call to `out`, or returns the call's error. For a rejected call,
/// `out` receives the state machine's reason.
pub(super) fn give(
    answer: Result<Vec<u8>, impl Into<Unanswered>>,
    out: Out<raftcore_buffer>,
) -> Result<(), Failure> {
    match answer.map_err(Into::into) {
        Ok(data) => give_bytes(data, out),
        Err(error) => {
            if error.status == RAFTCORE_ERR_REJECTED {
                give_bytes(error.rejection, out);
            }
            return Err(Failure::new(error.status, error.message).with_detail(error.detail));
        }
    }
    Ok(())
}

fn give_bytes(data: Vec<u8>, out: Out<raftcore_buffer>) {
    if out.is_wanted() {
        out.write(raftcore_buffer::owning(data));
    }
}

/// Converts `text` to a C string without truncating it.
pub(super) fn to_c(text: &str) -> CString {
    CString::new(&*without_nul(text)).unwrap_or_default()
}

/// The `user_data` argument of a C callback.
struct UserData(*mut c_void);

// SAFETY: the C header documents that the callback is called with this pointer on a thread of the
// host.
unsafe impl Send for UserData {}

impl UserData {
    /// Hands the result of an asynchronous operation to the closure `call`. The closure receives
    /// the application's pointer from `self`, and the result as a `raftcore_answer`.
    fn pass(
        &self,
        answer: Result<&[u8], &Unanswered>,
        call: impl FnOnce(*mut c_void, *const raftcore_answer),
    ) {
        let mut view = raftcore_answer {
            struct_size: size_of::<raftcore_answer>(),
            status: RAFTCORE_OK,
            reserved: 0,
            data: raftcore_slice::EMPTY,
            message: c"".as_ptr(),
            silent: raftcore_ids::of(&[]),
            detail: 0,
            reserved2: 0,
        };
        let message;
        match answer {
            Ok(data) => view.data = raftcore_slice::of(data),
            Err(error) => {
                message = to_c(&error.message);
                (view.status, view.detail) = (error.status, error.detail);
                view.data = raftcore_slice::of(&error.rejection);
                view.message = message.as_ptr();
                view.silent = raftcore_ids::of(&error.silent);
            }
        }
        call_back(|| call(self.0, &raw const view));
    }
}

/// Wraps the C callback of an _async call in a closure, which the host calls with the result.
pub(super) fn callback(
    function: raftcore_answer_fn,
    user_data: *mut c_void,
) -> Result<Callback, Failure> {
    converting_callback(function, user_data, |answer| Ok(answer?))
}

/// Wraps the C callback of a read.
pub(super) fn read_callback(
    function: raftcore_answer_fn,
    user_data: *mut c_void,
) -> Result<Callback, Failure> {
    converting_callback(function, user_data, of_read)
}

fn converting_callback(
    function: raftcore_answer_fn,
    user_data: *mut c_void,
    convert: impl FnOnce(Answer) -> Result<Vec<u8>, Unanswered> + Send + 'static,
) -> Result<Callback, Failure> {
    let function = function.ok_or_else(|| Failure::null("callback"))?;
    let user_data = UserData(user_data);
    Ok(Box::new(move |answer| {
        // SAFETY: the application supplied the callback and its user_data, and the
        // `raftcore_answer` stays valid during the call.
        user_data.pass(convert(answer).as_deref(), |it, view| unsafe { function(it, view) });
    }))
}

/// Wraps the C callback of a call that returns no data.
pub(super) fn callback_without_data(
    function: raftcore_answer_fn,
    user_data: *mut c_void,
) -> Result<Callback<()>, Failure> {
    let callback = callback(function, user_data)?;
    Ok(Box::new(move |answer| callback(answer.map(|()| Vec::new()))))
}

/// Wraps the C callback of a call that returns a number.
pub(super) fn number_callback(
    function: raftcore_number_fn,
    user_data: *mut c_void,
) -> Result<Callback<u64>, Failure> {
    callback_with_value(function, user_data, Option::unwrap_or_default)
}

/// Wraps a C callback that takes a value in addition to the `raftcore_answer`. `convert` produces
/// that value from the call's result, and gets `None` after an error.
pub(super) fn callback_with_value<T: 'static, V: 'static>(
    function: Option<unsafe extern "C-unwind" fn(*mut c_void, *const raftcore_answer, V)>,
    user_data: *mut c_void,
    convert: fn(Option<T>) -> V,
) -> Result<Callback<T>, Failure> {
    let function = function.ok_or_else(|| Failure::null("callback"))?;
    let user_data = UserData(user_data);
    Ok(Box::new(move |answer| {
        let error = answer.as_ref().err().cloned().map(Unanswered::from);
        let (outcome, value) = (error.as_ref().map_or(Ok(&[][..]), Err), convert(answer.ok()));
        // SAFETY: the application supplied the callback and its user_data, and the
        // `raftcore_answer` stays valid during the call.
        user_data.pass(outcome, |it, view| unsafe { function(it, view, value) });
    }))
}

/// Wraps a C callback that takes a pointer to a result struct, which is valid only while the
/// callback runs. The pointer is NULL after an error.
pub(super) fn callback_with_view<T: 'static, V: 'static>(
    function: Option<unsafe extern "C-unwind" fn(*mut c_void, *const raftcore_answer, *const V)>,
    user_data: *mut c_void,
    view_of: fn(&T) -> V,
) -> Result<Callback<T>, Failure> {
    let function = function.ok_or_else(|| Failure::null("callback"))?;
    let user_data = UserData(user_data);
    Ok(Box::new(move |answer| {
        let answer = answer.map_err(Unanswered::from);
        let value = answer.as_ref().ok().map(view_of);
        let value = value.as_ref().map_or(std::ptr::null(), std::ptr::from_ref);
        let outcome = answer.as_ref().map(|_| &[][..]);
        // SAFETY: the program supplied the callback and its user_data, and we own the arguments.
        user_data.pass(outcome, |it, view| unsafe { function(it, view, value) });
    }))
}
