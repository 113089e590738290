//! Encodes values as MessagePack with field and variant names, so that types can evolve. An error
//! names the path to the value.

use std::io::{self, BufReader, BufWriter, Read, Write};

use rmp_serde::{Deserializer, Serializer};
use serde::Serialize;
use serde::de::{Deserialize, DeserializeOwned, IgnoredAny};

use super::nulls;
use crate::error::Error;

/// The deepest nesting of a command. Decoding is recursive: a command that fits the caller's stack
/// must not overflow that of a host's thread, on every member and at every restart.
const MAX_COMMAND_DEPTH: usize = 128;

/// MessagePack never uses this byte. It marks a result that could not be encoded.
const NOT_ENCODED: u8 = 0xc1;

/// Encodes a command, and checks that the members can decode it.
pub(super) fn encode_command<T: Serialize + DeserializeOwned>(
    command: &T,
) -> Result<Vec<u8>, Error> {
    let refusal = |what, why| Error::misuse(format!("the command cannot be {what}: {why}"));
    let bytes = encode(command).map_err(|why| refusal("encoded", why))?;
    let decoded = check_depth(&bytes).and_then(|()| decode::<T>(&bytes));
    let decoded = decoded.map_err(|why| refusal("decoded again", why))?;
    let count = nulls::count(command);
    if count > 0 && nulls::count(&decoded) < count {
        return Err(refusal("decoded again", nulls::describe(command)));
    }
    Ok(bytes)
}

/// Decodes a committed command, which another program may have written.
pub(super) fn decode_command<T: Serialize + DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    let command = decode(bytes)?;
    let mut len = Length(0);
    if rmp_serde::encode::write_named(&mut len, &command).is_err() || len.0 == bytes.len() {
        return Ok(command);
    }
    // This program has different fields, so defaults may have been filled in. Decode twice and
    // compare, with sorted bytes to ignore the order of a `HashMap`.
    let [first, second] = [&command, &decode(bytes)?].map(|command| {
        let mut bytes = encode(command).unwrap_or_default();
        bytes.sort_unstable();
        bytes
    });
    if first != second {
        return Err("it lacks a field whose default varies: make that default constant".to_owned());
    }
    Ok(command)
}

/// Counts the bytes that are written.
struct Length(usize);

impl Write for Length {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Encodes a result or a rejection. A failure goes to the caller, and does not stop the member:
/// all members would stop at this command.
pub(super) fn encode_answer(answer: &impl Serialize) -> Vec<u8> {
    encode(answer).unwrap_or_else(|why| [&[NOT_ENCODED], why.as_bytes()].concat())
}

pub(super) fn decode_answer<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    match bytes {
        [NOT_ENCODED, why @ ..] => {
            Err(format!("cannot be encoded: {}", String::from_utf8_lossy(why)))
        }
        _ => decode(bytes).map_err(|why| format!("cannot be decoded: {why}")),
    }
}

fn encode(value: &impl Serialize) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let Err(error) = rmp_serde::encode::write_named(&mut bytes, value) else { return Ok(bytes) };
    // The output ends before the value that failed, so reading it gives the path. Tracking the
    // encoder would lose the path inside a variant such as `Put(Item)`.
    let mut written = Deserializer::from_read_ref(&bytes);
    written.set_max_depth(MAX_COMMAND_DEPTH);
    Err(match serde_path_to_error::deserialize::<_, IgnoredAny>(&mut written) {
        Err(end) if end.path().iter().len() > 0 => format!("{}: {error}", end.path()),
        _ => error.to_string(),
    })
}

pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    let mut rest = bytes;
    // Tracking the path to the failing field costs time, so only a second decoding attempt does it.
    let value = T::deserialize(&mut Deserializer::new(&mut rest)).map_err(|first| {
        let second = serde_path_to_error::deserialize::<_, T>(&mut Deserializer::new(bytes));
        second.map_or_else(|error| error.to_string(), |_| first.to_string())
    })?;
    match rest.len() {
        0 => Ok(value),
        len => Err(format!("{len} bytes follow the value")),
    }
}

/// Checks the nesting depth. The decoder's own limit skips enums, unless it reads the value
/// untyped.
fn check_depth(bytes: &[u8]) -> Result<(), String> {
    // Each nesting level takes at least one byte.
    if bytes.len() <= MAX_COMMAND_DEPTH {
        return Ok(());
    }
    let mut deserializer = Deserializer::from_read_ref(bytes);
    deserializer.set_max_depth(MAX_COMMAND_DEPTH + 1);
    match IgnoredAny::deserialize(&mut deserializer) {
        Err(rmp_serde::decode::Error::DepthLimitExceeded) => {
            Err(format!("it is nested more than {MAX_COMMAND_DEPTH} levels deep"))
        }
        // Ignore other errors here: the typed decoding reports them, with the path to the failing
        // field.
        _ => Ok(()),
    }
}

/// Writes a state. Fails if restoring it would give a different state.
pub(super) fn write_state<T: Serialize + DeserializeOwned>(
    state: &T,
    out: &mut dyn Write,
) -> io::Result<()> {
    let count = nulls::count(state);
    if count == 0 {
        return write_unchecked(state, out);
    }
    let mut bytes = Vec::new();
    write_unchecked(state, &mut bytes)?;
    if nulls::count(&read_state::<T>(&mut &bytes[..])?) < count {
        let text = format!("the state cannot be written: {}", nulls::describe(state));
        return Err(io::Error::new(io::ErrorKind::InvalidData, text));
    }
    out.write_all(&bytes)
}

fn write_unchecked(state: &impl Serialize, out: &mut dyn Write) -> io::Result<()> {
    let mut out = BufWriter::new(out);
    let mut serializer = Serializer::new(&mut out).with_struct_map();
    serde_path_to_error::serialize(state, &mut serializer)
        .map_err(|error| invalid("the state cannot be written", &error))?;
    out.flush()
}

pub(super) fn read_state<T: DeserializeOwned>(from: &mut dyn Read) -> io::Result<T> {
    let mut deserializer = Deserializer::new(BufReader::new(from));
    // The encoder has no depth limit, and its output must be readable.
    deserializer.set_max_depth(usize::MAX);
    serde_path_to_error::deserialize(&mut deserializer)
        .map_err(|error| invalid("the state cannot be read", &error))
}

/// Builds an error with the innermost cause, such as a full disk, which the encoder's own message
/// omits.
fn invalid(what: &str, error: &dyn std::error::Error) -> io::Error {
    let cause = std::iter::successors(error.source(), |error| error.source()).last();
    let cause = cause.map(|cause| format!(": {cause}")).unwrap_or_default();
    io::Error::new(io::ErrorKind::InvalidData, format!("{what}: {error}{cause}"))
}
