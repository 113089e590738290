//! Reads that run a callback, reads of this member's local state, and calls that wait for commands
//! to be applied.
//!
//! In these functions, an index is the sequence number of a command, as in raftcore_command. A
//! command has the same index on all members, so a client can take an index from one member and
//! pass it to another.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::c_void;

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::{Out, raftcore_buffer};
use crate::abi::status::raftcore_status;
use crate::host::answer::{
    give, number_callback, of_read, raftcore_answer_fn, raftcore_number_fn, read_callback,
};
use crate::host::failures::run_read;
use crate::host::group::{self, raftcore_group};
use crate::host::last_call::cancellable;
use crate::host::streams::raftcore_output;
use crate::host::threads::call_back;
use crate::storage::callbacks::raftcore_finalizer_fn;

/// A callback that reads the application's state, which it reaches through user_data. It must not
/// change the state. The bytes that it writes to answer are returned to the caller of the read. It
/// may call raftcore_state_machine_fail.
pub type raftcore_reader_fn =
    Option<unsafe extern "C-unwind" fn(user_data: *mut c_void, answer: *mut raftcore_output)>;

/// As raftcore_group_read, but runs the callback given as `reader` instead of passing a query to
/// the state machine. The host calls reader at most once, on one of the host's threads, while no
/// function of the group's state machine runs. out may be NULL. The caller owns the buffer and
/// frees it with raftcore_buffer_free.
///
/// The call takes ownership of reader_data, because reader may still run after the call has timed
/// out. So reader_data must not point to the caller's stack. finalizer, which may be NULL, is
/// called with reader_data exactly once, on any thread: after reader has returned, or when it is
/// certain that reader will never run. The finalizer is called even if this call fails. After
/// RAFTCORE_OK, reader and finalizer have both returned.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_read_fn(
    group: *mut raftcore_group,
    reader: raftcore_reader_fn,
    reader_data: *mut c_void,
    finalizer: raftcore_finalizer_fn,
    timeout_ms: u32,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        let read = owning_read(reader, reader_data, finalizer)?;
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::optional(out)) };
        give(of_read(group.to_wait(timeout_ms)?.read_fn(read)), out)
    })
}

/// As raftcore_group_read_fn, but returns immediately and passes the result to callback. If this
/// function returns an error, it still calls finalizer, but never calls callback. If the read times
/// out, callback may be called before finalizer.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_read_fn_async(
    group: *mut raftcore_group,
    reader: raftcore_reader_fn,
    reader_data: *mut c_void,
    finalizer: raftcore_finalizer_fn,
    timeout_ms: u32,
    callback: raftcore_answer_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        let read = owning_read(reader, reader_data, finalizer)?;
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        let callback = read_callback(callback, user_data)?;
        cancellable(|| group.read_fn_with(read, callback));
        Ok(())
    })
}

/// Writes to out a new handle of the group for local reads, which need no quorum and send no
/// messages. Local reads see this member's state, which may be stale. They wait until this member
/// has applied the command with index min_index; if min_index is 0 they do not wait. All other
/// calls behave as on the original handle. The caller owns the handle and frees it with
/// raftcore_group_destroy, which may be called even while an _async read is pending.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_local(
    group: *const raftcore_group,
    min_index: u64,
    out: *mut *mut raftcore_group,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::required(out, "out")?) };
        out.write(raftcore_group::handle(group.within(0).local(min_index)));
        Ok(())
    })
}

/// Writes to out the index of the last command that this member has applied. If this member has
/// returned a command's result, the index is at least that command's index. The call never blocks.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_index(
    group: *const raftcore_group,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::required(out, "out")?) };
        out.write(group.within(0).index());
        Ok(())
    })
}

/// Waits until this member has applied every command that any member acknowledged before this call.
/// Writes the index of the last applied command to out, which may be NULL. A second connection to
/// the state machine's database does not see those commands until they are persisted. The call
/// waits for timeout_ms at most; 0 selects the host's default timeout. Fails as raftcore_group_read
/// does.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_barrier(
    group: *mut raftcore_group,
    timeout_ms: u32,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::optional(out)) };
        out.write(group.to_wait(timeout_ms)?.barrier()?);
        Ok(())
    })
}

/// As raftcore_group_barrier, but returns immediately and passes the result to callback. If this
/// call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_barrier_async(
    group: *mut raftcore_group,
    timeout_ms: u32,
    callback: raftcore_number_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        let callback = number_callback(callback, user_data)?;
        cancellable(|| group.barrier_with(callback));
        Ok(())
    })
}

/// Waits until this member has applied a command after the given index. Writes the index of
/// the last applied command to out, which may be NULL. The call waits for timeout_ms at most; 0
/// selects the host's default timeout. Fails with RAFTCORE_ERR_NOT_ACCEPTED at the timeout, or if
/// 65,536 such calls are already pending in the group.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_wait_for_newer(
    group: *mut raftcore_group,
    index: u64,
    timeout_ms: u32,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::optional(out)) };
        out.write(group.to_wait(timeout_ms)?.wait_for_newer(index)?);
        Ok(())
    })
}

/// As raftcore_group_wait_for_newer, but returns immediately and passes the result to callback. If
/// this call fails, callback is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_wait_for_newer_async(
    group: *mut raftcore_group,
    index: u64,
    timeout_ms: u32,
    callback: raftcore_number_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        let callback = number_callback(callback, user_data)?;
        cancellable(|| group.wait_for_newer_with(index, callback));
        Ok(())
    })
}

/// The `reader_data` of a read. Dropping it calls the finalizer.
struct ReaderData {
    pointer: *mut c_void,
    finalizer: raftcore_finalizer_fn,
}

// SAFETY: the C header documents that the reader callback and its finalizer may run on any thread.
unsafe impl Send for ReaderData {}

impl Drop for ReaderData {
    fn drop(&mut self) {
        if let Some(finalizer) = self.finalizer {
            // SAFETY: the reader has returned or will never run, and this is the finalizer's only
            // call.
            call_back(|| unsafe { finalizer(self.pointer) });
        }
    }
}

/// Returns a closure that calls `reader` with `pointer`, the reader's user data. The closure owns
/// that data. If `reader` is NULL, this function calls `finalizer` on the data and returns an
/// error.
fn owning_read(
    reader: raftcore_reader_fn,
    pointer: *mut c_void,
    finalizer: raftcore_finalizer_fn,
) -> Result<impl FnOnce() -> Vec<u8> + Send + 'static, Failure> {
    let data = ReaderData { pointer, finalizer };
    let reader = reader.ok_or_else(|| Failure::null("reader"))?;
    Ok(move || {
        // This moves all of `data` into the closure, not only its pointer.
        let data = data;
        // SAFETY: the program supplied the callback and its data, and we own the output.
        run_read(|output| unsafe { reader(data.pointer, output) })
    })
}
