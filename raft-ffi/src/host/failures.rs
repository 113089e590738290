//! Failures of a state machine.
//!
//! A function of a state machine can say in words why it fails. The text reaches the caller of a
//! read, or the event and the errors that report a failed snapshot or a stopped member.

use std::cell::RefCell;
use std::ffi::{CStr, c_char};
use std::io;

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::status::{self, RAFTCORE_ERR_MISUSE, RAFTCORE_OK, raftcore_status};
use crate::host::streams::{raftcore_output, with_output};
use crate::host::threads::call_back;

/// What this thread is doing for a state machine.
enum Call {
    /// It is in no function that can give a reason.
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
/// A failed read ends with RAFTCORE_ERR_REJECTED and the reason, and the member goes on. A failed
/// freeze is reported as a warning, and save writes the next snapshot. A failed apply_many stops
/// this member, and none of its results counts. The other functions fail as if they had returned an
/// error.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_state_machine_fail(
    reason: *const c_char,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        if reason.is_null() {
            return Err(Failure::null("reason"));
        }
        // SAFETY: the caller's promise for `reason`.
        let reason = unsafe { CStr::from_ptr(reason) }.to_string_lossy().into_owned();
        if CALL.with_borrow(|call| matches!(call, Call::Outside)) {
            let text = "this thread is in no function of a state machine or a backup that can give \
                        a reason; apply writes its reason to its answer";
            return Err(Failure::new(RAFTCORE_ERR_MISUSE, text));
        }
        CALL.set(Call::Failed(reason));
        Ok(())
    })
}

/// Runs the function `name` of the program. It fails if it gives a reason or returns an error.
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

/// The host passes only bytes from a read to its caller, and never to another member. A last byte
/// tells the answer from the reason of a failure.
const READ_ANSWERED: u8 = 0;
const READ_FAILED: u8 = 1;

/// Runs a read of the program, and returns the bytes that stand for its outcome.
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

/// Decodes what [`run_read`] returned: the answer, or the reason.
pub(super) fn unpack_read(mut bytes: Vec<u8>) -> Result<Vec<u8>, Vec<u8>> {
    if bytes.pop() == Some(READ_FAILED) { Err(bytes) } else { Ok(bytes) }
}
