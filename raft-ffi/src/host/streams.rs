//! Outputs and inputs.
//!
//! What a state machine writes, answers and snapshots, goes into a raftcore_output. A snapshot that
//! is restored comes from a raftcore_input. Both are valid during the call that received them, and
//! belong to the host. When one of them fails, the function that received it fails with that
//! error, whatever it returns.

#![allow(non_camel_case_types, reason = "the names are those of the C header")]

use std::ffi::c_void;
use std::io::{self, Read, Write};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::{self, Out};
use crate::abi::status::{RAFTCORE_ERR_STORAGE, raftcore_status};

/// Takes bytes.
pub struct raftcore_output {
    /// Points to a `&mut dyn Write`.
    to: *mut c_void,
    /// The first error of a write.
    failure: Option<io::Error>,
}

/// Gives bytes.
pub struct raftcore_input {
    /// Points to a `&mut dyn Read`.
    from: *mut c_void,
    /// The first error of a read.
    failure: Option<io::Error>,
}

/// Adds bytes to an output. It fails when a snapshot cannot be written: return what it returns.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_output_write(
    output: *mut raftcore_output,
    data: *const c_void,
    len: usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (output, data) =
            unsafe { (output.as_mut(), slice::array(data.cast::<u8>(), len, "data")?) };
        let output = output.ok_or_else(|| Failure::null("output"))?;
        // SAFETY: `with_output` made it, and its call has not returned.
        let to = unsafe { &mut *output.to.cast::<&mut dyn Write>() };
        to.write_all(data).map_err(|error| failed(error, &mut output.failure))
    })
}

/// Writes the next size bytes of an input to buffer, and how many they are to len: they are fewer
/// only at the end.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_input_read(
    input: *mut raftcore_input,
    buffer: *mut c_void,
    size: usize,
    len: *mut usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (input, buffer, len) = unsafe {
            let buffer = slice::array_mut(buffer.cast::<u8>(), size, "buffer")?;
            (input.as_mut(), buffer, Out::required(len, "len")?)
        };
        let input = input.ok_or_else(|| Failure::null("input"))?;
        // SAFETY: `with_input` made it, and its call has not returned.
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

/// Keeps the first error of a stream, and describes this one.
fn failed(error: io::Error, first: &mut Option<io::Error>) -> Failure {
    let failure = Failure::new(RAFTCORE_ERR_STORAGE, error.to_string());
    first.get_or_insert(error);
    failure
}

/// Lends an output to a callback. An error of the output takes the place of the callback's result.
pub(super) fn with_output<T>(
    mut to: &mut dyn Write,
    act: impl FnOnce(*mut raftcore_output) -> io::Result<T>,
) -> io::Result<T> {
    let mut output = raftcore_output { to: (&raw mut to).cast(), failure: None };
    let result = act(&raw mut output);
    output.failure.map_or(result, Err)
}

/// Lends an input to a callback. An error of the input takes the place of the callback's result.
pub(super) fn with_input(
    mut from: &mut dyn Read,
    act: impl FnOnce(*mut raftcore_input) -> io::Result<()>,
) -> io::Result<()> {
    let mut input = raftcore_input { from: (&raw mut from).cast(), failure: None };
    let result = act(&raw mut input);
    input.failure.map_or(result, Err)
}
