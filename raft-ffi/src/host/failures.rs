//! Failures of a state machine.
//!
//! A state machine callback that fails can supply an error message. For a failed read, the read's
//! caller gets the message. For a failed snapshot or a stopped member, the message appears in the
//! event and in the errors that report the failure.

use std::cell::RefCell;
use std::ffi::{CStr, c_char};
use std::io;

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::status::{self, RAFTCORE_ERR_MISUSE, RAFTCORE_OK, raftcore_status};
use crate::host::streams::{raftcore_output, with_output};
use crate::host::threads::call_back;

/// Whether this thread is inside a callback that may call `raftcore_state_machine_fail`.
enum Call {
    /// The thread is not inside a callback that may call `raftcore_state_machine_fail`.
    Outside,
    Running,
    Failed(String),
}

thread_local! {
    static CALL: RefCell<Call> = const { RefCell::new(Call::Outside) };
}

/// Marks the running state machine function as failed, regardless of its return value. reason is
/// the error message, and is copied. Call this from inside the failing function, on the same
/// thread. It is allowed in apply_many, read, save, restore, freeze, save_frozen, persist,
/// persisted, on_deadline, on_version, state_digest and freeze_digest, and in a raftcore_reader_fn,
/// a raftcore_sink_fn or a raftcore_source_fn. Anywhere else the call fails with
/// RAFTCORE_ERR_MISUSE. In particular, apply cannot use it: apply must write its error message to
/// its `answer` argument.
///
/// If the read callback fails, the caller of the read gets RAFTCORE_ERR_REJECTED and the reason,
/// and the member keeps running. If freeze fails, the host reports a warning and uses save for the
/// next snapshot. If apply_many fails, this member stops, and all results of the batch are
/// discarded. The other state machine functions fail as if they had returned an error.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_state_machine_fail(
    reason: *const c_char,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        if reason.is_null() {
            return Err(Failure::null("reason"));
        }
        // SAFETY: the caller guarantees that `reason` is valid or NULL.
        let reason = unsafe { CStr::from_ptr(reason) }.to_string_lossy().into_owned();
        if CALL.with_borrow(|call| matches!(call, Call::Outside)) {
            let text = "this thread is not in a state machine or backup callback that supports \
                        this call; in apply, write the reason for the failure to the command's \
                        answer instead";
            return Err(Failure::new(RAFTCORE_ERR_MISUSE, text));
        }
        CALL.set(Call::Failed(reason));
        Ok(())
    })
}

/// Runs the C callback `name`. Fails if the callback returns an error or calls
/// `raftcore_state_machine_fail`.
pub(super) fn call_fallible(name: &str, act: impl FnOnce() -> raftcore_status) -> io::Result<()> {
    let before = CALL.replace(Call::Running);
    let status = call_back(act);
    match CALL.replace(before) {
        Call::Failed(reason) => Err(io::Error::other(format!("{name} failed: {reason}"))),
        _ if status == RAFTCORE_OK => Ok(()),
        _ => {
            let meaning = status::text(status).map(CStr::to_string_lossy);
            let meaning = meaning.map(|text| format!(" ({text})")).unwrap_or_default();
            Err(io::Error::other(format!("{name} returned {status}{meaning}")))
        }
    }
}

/// The host passes the output of a read to the caller as plain bytes. One of these tags is appended
/// to the output, to mark it as a result or as an error message. The tags are never sent to another
/// member.
const READ_ANSWERED: u8 = 0;
const READ_FAILED: u8 = 1;

/// Runs a C read callback, and returns its result or error message, followed by a tag byte
/// (`READ_ANSWERED` or `READ_FAILED`).
pub(super) fn run_read(read: impl FnOnce(*mut raftcore_output)) -> Vec<u8> {
    let mut answer = Vec::new();
    let outcome = with_output(&mut answer, |output| {
        call_fallible("read", || {
            read(output);
            RAFTCORE_OK
        })
    });
    let (mut bytes, last) = match outcome {
        Ok(()) => (answer, READ_ANSWERED),
        Err(error) => (error.to_string().into_bytes(), READ_FAILED),
    };
    bytes.push(last);
    bytes
}

/// Decodes the output of [`run_read`]. Its last byte tells whether the preceding bytes are the
/// read's result or an error message.
pub(super) fn unpack_read(mut bytes: Vec<u8>) -> Result<Vec<u8>, Vec<u8>> {
    if bytes.pop() == Some(READ_FAILED) { Err(bytes) } else { Ok(bytes) }
}
