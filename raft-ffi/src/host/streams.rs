//! The byte streams that state machine callbacks write to and read from.
//!
//! A state machine writes results and snapshots to a raftcore_output, and reads a snapshot from a
//! raftcore_input. Both belong to the host, and are valid only during the callback that received
//! them. If a write or read fails, that callback fails with the same error, whatever it returns.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::c_void;
use std::io::{self, Read, Write};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::{self, Out};
use crate::abi::status::{RAFTCORE_ERR_STORAGE, raftcore_status};

/// A byte stream that a callback writes to with raftcore_output_write.
pub struct raftcore_output {
    /// Points to a `&mut dyn Write`.
    to: *mut c_void,
    /// The first error of a write.
    failure: Option<io::Error>,
}

/// A byte stream that a callback reads with raftcore_input_read.
pub struct raftcore_input {
    /// Points to a `&mut dyn Read`.
    from: *mut c_void,
    /// The first error of a read.
    failure: Option<io::Error>,
}

/// Appends bytes to an output stream. The call fails if the stream is a snapshot and writing it
/// fails. Your callback should then return the status that this call returned.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_output_write(
    output: *mut raftcore_output,
    data: *const c_void,
    len: usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (output, data) =
            unsafe { (output.as_mut(), slice::array(data.cast::<u8>(), len, "data")?) };
        let output = output.ok_or_else(|| Failure::null("output"))?;
        // SAFETY: `with_output` created this output, and has not returned yet.
        let to = unsafe { &mut *output.to.cast::<&mut dyn Write>() };
        to.write_all(data).map_err(|error| failed(error, &mut output.failure))
    })
}

/// Reads the next size bytes of an input into buffer, and writes the count of bytes read to len.
/// The count is below size only at the end of the input.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_input_read(
    input: *mut raftcore_input,
    buffer: *mut c_void,
    size: usize,
    len: *mut usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (input, buffer, len) = unsafe {
            let buffer = slice::array_mut(buffer.cast::<u8>(), size, "buffer")?;
            (input.as_mut(), buffer, Out::required(len, "len")?)
        };
        let input = input.ok_or_else(|| Failure::null("input"))?;
        // SAFETY: `with_input` created this input, and has not returned yet.
        let from = unsafe { &mut *input.from.cast::<&mut dyn Read>() };
        let mut count = 0;
        while count < size {
            match from.read(&mut buffer[count..]) {
                Ok(0) => break,
                Ok(read) => count += read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(failed(error, &mut input.failure)),
            }
        }
        len.write(count);
        Ok(())
    })
}

/// Converts an I/O error of an input or output stream to a `Failure`, and stores the error in
/// `first` unless that already holds one.
fn failed(error: io::Error, first: &mut Option<io::Error>) -> Failure {
    let failure = Failure::new(RAFTCORE_ERR_STORAGE, error.to_string());
    first.get_or_insert(error);
    failure
}

/// Runs a callback with a `raftcore_output` that writes to `to`. A write error overrides the
/// callback's result.
pub(super) fn with_output<T>(
    mut to: &mut dyn Write,
    act: impl FnOnce(*mut raftcore_output) -> io::Result<T>,
) -> io::Result<T> {
    let mut output = raftcore_output { to: (&raw mut to).cast(), failure: None };
    let result = act(&raw mut output);
    output.failure.map_or(result, Err)
}

/// Runs a callback with a `raftcore_input` that reads from `from`. A read error overrides the
/// callback's result.
pub(super) fn with_input(
    mut from: &mut dyn Read,
    act: impl FnOnce(*mut raftcore_input) -> io::Result<()>,
) -> io::Result<()> {
    let mut input = raftcore_input { from: (&raw mut from).cast(), failure: None };
    let result = act(&raw mut input);
    input.failure.map_or(result, Err)
}
