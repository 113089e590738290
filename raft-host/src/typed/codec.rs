//! Encodes values as MessagePack with field and variant names, so that types can evolve. Error
//! messages include the field path of the value that failed.

use std::io::{self, BufReader, BufWriter, Read, Write};

use rmp_serde::{Deserializer, Serializer};
use serde::Serialize;
use serde::de::{Deserialize, DeserializeOwned, IgnoredAny};

use super::nulls;
use crate::types::error::Error;

/// The maximum nesting depth of a command. Decoding is recursive, so without a limit a command
/// could fit the caller's stack but overflow the stack of a host thread. That would crash every
/// member, and crash it again at every restart.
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
    let decoded = decoded.map_err(|why| refusal("decoded after encoding", why))?;
    let count = nulls::count(command);
    if count > 0 && nulls::count(&decoded) < count {
        return Err(refusal("decoded after encoding", nulls::describe(command)));
    }
    Ok(bytes)
}

/// Decodes a committed command, which another version of the application may have encoded.
pub(super) fn decode_command<T: Serialize + DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    let command = decode(bytes)?;
    let mut len = Length(0);
    if rmp_serde::encode::write_named(&mut len, &command).is_err() || len.0 == bytes.len() {
        return Ok(command);
    }
    // The re-encoded command differs in length from `bytes`, so the proposer's version of the
    // command type had different fields. Decoding may have filled in missing fields with defaults,
    // which must be constant. To detect a default that varies, decode `bytes` again and compare the
    // encodings of both decoded commands. Sort each encoding's bytes, so that the iteration order
    // of a `HashMap` does not matter. The comparison says nothing if one command's own encodings
    // differ, as with a nonce.
    let [first, again, second] = [&command, &command, &decode(bytes)?].map(|command| {
        let mut bytes = encode(command).unwrap_or_default();
        bytes.sort_unstable();
        bytes
    });
    if first == again && first != second {
        return Err(
            "the encoded value is missing a field whose default varies: make that default \
             constant"
                .to_owned(),
        );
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

/// Encodes a command's result or rejection. If encoding fails, the error is returned to the
/// proposer in place of the result. The failure must not stop the member: it would occur on every
/// member, and so stop the whole group.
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
    // Encoding failed, and the error should name the field that caused it. The partial output ends
    // just before that field's value. So decode the output with path tracking, and take the path at
    // which decoding stops. Tracking the path during encoding would not work, because the path is
    // lost inside an enum variant such as `Put(Item)`.
    let mut written = Deserializer::from_read_ref(&bytes);
    written.set_max_depth(MAX_COMMAND_DEPTH);
    Err(match serde_path_to_error::deserialize::<_, IgnoredAny>(&mut written) {
        Err(end) if end.path().iter().len() > 0 => format!("{}: {error}", end.path()),
        _ => error.to_string(),
    })
}

pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    let mut rest = bytes;
    // Decode first without tracking the path to the current field, because tracking is slow. If
    // decoding fails, repeat it with tracking, so that the error names the failing field.
    let value = T::deserialize(&mut Deserializer::new(&mut rest)).map_err(|first| {
        let second = serde_path_to_error::deserialize::<_, T>(&mut Deserializer::new(bytes));
        second.map_or_else(|error| error.to_string(), |_| first.to_string())
    })?;
    match rest.len() {
        0 => Ok(value),
        len => Err(format!("{len} bytes follow the value")),
    }
}

/// Checks the nesting depth by decoding the bytes as an untyped value. This separate pass is needed
/// because the decoder does not count enums towards its depth limit when it decodes into a concrete
/// type.
fn check_depth(bytes: &[u8]) -> Result<(), String> {
    // Each nesting level takes at least one byte, so a short input cannot exceed the depth limit.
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

/// Serialises a state machine's state. Fails if restoring the output would turn a `Some(None)` or
/// `Some(())` in the state into `None`.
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
    const FAILURE: &str = "the state cannot be written";
    let mut out = BufWriter::new(out);
    match rmp_serde::encode::write_named(&mut out, state) {
        Ok(()) => out.flush(),
        Err(error @ rmp_serde::encode::Error::InvalidValueWrite(_)) => {
            Err(invalid(FAILURE, &error))
        }
        // Tracking the path is slow, so only a state that has failed is encoded with it.
        Err(first) => {
            let mut serializer = Serializer::new(io::sink()).with_struct_map();
            let second = serde_path_to_error::serialize(state, &mut serializer).err();
            Err(second.map_or_else(|| invalid(FAILURE, &first), |error| invalid(FAILURE, &error)))
        }
    }
}

pub(super) fn read_state<T: DeserializeOwned>(from: &mut dyn Read) -> io::Result<T> {
    let mut deserializer = Deserializer::new(BufReader::new(from));
    // Lift the decoder's depth limit. The encoder has no such limit, and every state that it writes
    // must be readable.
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
