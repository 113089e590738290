//! Failures of a state machine.
//!
//! A state machine function can give a message for its failure. The message goes to the caller of a
//! read, or into the event and the errors that report a failed snapshot or a stopped member.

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
    /// The thread is not inside such a callback.
    Outside,
    Running,
    Failed(String),
}

thread_local! {
    static CALL: RefCell<Call> = const { RefCell::new(Call::Outside) };
}

/// Marks the running function of a state machine as failed, whatever it returns, and gives the
/// reason, which is copied. Call it on the thread of that function, in apply_many, read, save,
/// restore, freeze, save_frozen, persist, persisted, on_deadline, on_version or state_digest, or in
/// a raftcore_reader_fn, a raftcore_sink_fn or a raftcore_source_fn. Anywhere else it fails with
/// RAFTCORE_ERR_MISUSE: apply writes its reason to its answer.
///
/// A failed read ends with RAFTCORE_ERR_REJECTED and the reason, and the member keeps running. A
/// failed freeze is reported as a warning, and save writes the next snapshot. A failed apply_many
/// stops this member, and all its results are discarded. The other functions fail as if they had
/// returned an error.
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
                        this call; apply must write its reason to its answer";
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

/// The host passes only bytes from a read to its caller, and never to another member. A trailing
/// tag byte distinguishes a result from an error message.
const READ_ANSWERED: u8 = 0;
const READ_FAILED: u8 = 1;

/// Runs a C read callback, and returns its result or error message, followed by the tag byte.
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

/// Decodes the bytes from [`run_read`] into the result or the error message.
pub(super) fn unpack_read(mut bytes: Vec<u8>) -> Result<Vec<u8>, Vec<u8>> {
    if bytes.pop() == Some(READ_FAILED) { Err(bytes) } else { Ok(bytes) }
}
