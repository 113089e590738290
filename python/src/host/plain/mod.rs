//! The encoding of the host's commands, results and snapshots ("plain values"). Decoding never runs
//! code that the sender chooses.
//!
//! `bytes` are stored unchanged, so that state machines in other languages can read them. Every
//! other value is [`MARK`] followed by MessagePack, with extension types for Python-only types.
//!
//! A state machine's codec converts instances of application-defined classes to built-in values,
//! which are written as the extension type `TYPED`.

mod format;
mod read;
mod write;

use std::sync::OnceLock;

use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyString};
use raftcore_host::engine::MAX_COMMAND_BYTES;

use self::format::{Codec, MARK, UNPLAIN};
use self::read::{Forms, Reader, Value};
use self::write::{CodecOptions, Sharing, Writer};
use crate::common::buffer::into_bytes;
use crate::common::errors::exception;

/// The first host format version in which every member can decode all the encodings listed in
/// [`Forms`].
const ALL_FORMS_SINCE: u32 = 2;

/// Returns the contents of `value` if it is a `bytes` object that needs no encoding, because it
/// does not start with the prefix `MARK`.
fn raw<'a>(value: &'a Bound<'_, PyAny>) -> Option<&'a [u8]> {
    let bytes = value.cast_exact::<PyBytes>().ok()?.as_bytes();
    (!bytes.starts_with(MARK)).then_some(bytes)
}

/// Encodes and decodes the commands and results of one state machine.
#[derive(Default)]
pub(crate) struct Values {
    codec: OnceLock<Py<PyAny>>,
    /// The codec's variant for values whose bytes no member compares.
    codec_for_copies: OnceLock<Py<PyAny>>,
}

impl Values {
    /// Uses the codec of this state machine from now on.
    pub(crate) fn use_codec_of(&self, machine: &Bound<'_, PyAny>) -> PyResult<()> {
        let codec = machine.getattr("_raftcore_codec")?;
        if !codec.is_none() {
            let for_copies = codec.call_method0("_raftcore_for_copies")?;
            self.codec.get_or_init(|| codec.unbind());
            self.codec_for_copies.get_or_init(|| for_copies.unbind());
        }
        Ok(())
    }

    pub(crate) fn has_codec(&self) -> bool {
        self.codec.get().is_some()
    }

    fn codec<'py>(&self, py: Python<'py>) -> Codec<'py> {
        self.codec.get().map(|codec| codec.bind(py).clone())
    }

    /// Encodes the result of a command. A list, dict or set that the result refers to twice is
    /// written twice.
    ///
    /// # Errors
    /// Raises `TypeError`, with the path to the offending item, for a type that is neither a
    /// supported built-in type ("plain") nor known to the codec. Raises `ValueError` for a value
    /// that is nested too deeply or is too long.
    pub(crate) fn encode(&self, value: &Bound<'_, PyAny>) -> PyResult<Vec<u8>> {
        encode_with(self.codec(value.py()), value)
    }

    /// Like [`encode`](Self::encode), for the result of a read. That is only decoded again, so the
    /// codec may choose a shorter form.
    pub(crate) fn encode_copy(&self, value: &Bound<'_, PyAny>) -> PyResult<Vec<u8>> {
        encode_with(self.codec_for_copies.get().map(|it| it.bind(value.py()).clone()), value)
    }

    /// Like [`encode`](Self::encode), but sorts the items of plain sets. If the command is too
    /// large, asks the codec for its smaller forms: see `codecs.py`. Raises `UsageError` if none
    /// of them fits.
    pub(crate) fn encode_command(&self, value: &Bound<'_, PyAny>) -> PyResult<Vec<u8>> {
        self.encode_to_fit(false, value)
    }

    /// Like [`encode_command`](Self::encode_command), but the codec sorts its sets too. That is
    /// slower, but gives the same bytes when another process retries the command.
    pub(crate) fn encode_request(&self, value: &Bound<'_, PyAny>) -> PyResult<Vec<u8>> {
        self.encode_to_fit(true, value)
    }

    fn encode_to_fit(&self, sorts_sets: bool, value: &Bound<'_, PyAny>) -> PyResult<Vec<u8>> {
        let py = value.py();
        let refusal = || over_limit(py, "command", MAX_COMMAND_BYTES);
        if let Some(raw) = raw(value) {
            return (raw.len() <= MAX_COMMAND_BYTES).then(|| raw.to_vec()).ok_or_else(refusal);
        }
        for form in [None, Some("exact"), Some("annotated")] {
            let mut writer = Writer::new(Sharing::IgnoreAndSortSets, self.codec(py));
            writer.codec_options = CodecOptions { form, sorts_sets };
            if let Some(bytes) = writer.marked_within(MAX_COMMAND_BYTES, value)? {
                return Ok(bytes);
            }
            if !writer.has_used_codec {
                break;
            }
        }
        Err(refusal())
    }

    /// Encodes the result of an applied command. A result that cannot be encoded becomes an
    /// exception for the caller, and does not stop the state machine.
    pub(crate) fn encode_or_explain(&self, value: &Bound<'_, PyAny>) -> Vec<u8> {
        self.encode(value).unwrap_or_else(explain)
    }

    /// Encodes the reason why a command was rejected. A `str` is stored as plain UTF-8, as in the
    /// bindings for other languages. A `bytes` value that is valid UTF-8 is encoded with the prefix
    /// `MARK`, so that the decoder does not mistake it for a `str`.
    pub(crate) fn encode_rejection(&self, reason: &Bound<'_, PyAny>) -> Vec<u8> {
        let text = reason.cast_exact::<PyString>().ok().and_then(|text| text.to_str().ok());
        match (text, raw(reason)) {
            (Some(text), _) => text.as_bytes().to_vec(),
            (_, Some(bytes)) if std::str::from_utf8(bytes).is_err() => bytes.to_vec(),
            _ => Writer::new(Sharing::Ignore, self.codec(reason.py()))
                .marked(reason)
                .unwrap_or_else(explain),
        }
    }

    /// Reverses [`encode`](Self::encode). Bytes without the prefix `MARK`, such as those from a
    /// state machine in another language, are returned unchanged.
    pub(crate) fn decode<'py>(&self, py: Python<'py>, data: &[u8]) -> Value<'py> {
        Reader::new(py, Forms::MessagePack, self.codec(py)).whole(data)
    }

    /// Reverses [`encode_or_explain`](Self::encode_or_explain).
    ///
    /// # Errors
    /// Raises `TypeError` if `data` records that the command's result could not be encoded.
    pub(crate) fn decode_result<'py>(&self, py: Python<'py>, data: &[u8]) -> Value<'py> {
        self.decode_answer(py, data, "applied")
    }

    /// Reverses [`encode_rejection`](Self::encode_rejection), or decodes the rejection of a state
    /// machine in another language.
    pub(crate) fn decode_rejection<'py>(&self, py: Python<'py>, data: &[u8]) -> Value<'py> {
        match std::str::from_utf8(data) {
            Ok(text) => Ok(PyString::new(py, text).into_any()),
            Err(_) => self.decode_answer(py, data, "rejected"),
        }
    }

    /// Decodes a command's result or rejection reason. `outcome` is "applied" or "rejected", and is
    /// used only in the error message.
    fn decode_answer<'py>(&self, py: Python<'py>, data: &[u8], outcome: &str) -> Value<'py> {
        if let Some(reason) = data.strip_prefix(UNPLAIN) {
            let reason = String::from_utf8_lossy(reason);
            return Err(PyTypeError::new_err(format!("the command was {outcome}, but {reason}")));
        }
        self.decode(py, data)
    }

    /// Decodes a command.
    ///
    /// # Errors
    /// Raises `DecodeError` for malformed bytes. That error is deterministic, so every member
    /// rejects the command. Any other error may be specific to this member.
    pub(crate) fn decode_command<'py>(
        &self,
        py: Python<'py>,
        data: &[u8],
        format_version: u32,
    ) -> Value<'py> {
        Reader::new(py, command_forms(format_version), self.codec(py)).whole(data)
    }
}

fn encode_with<'py>(codec: Codec<'py>, value: &Bound<'py, PyAny>) -> PyResult<Vec<u8>> {
    match raw(value) {
        Some(raw) => Ok(raw.to_vec()),
        None => Writer::new(Sharing::Ignore, codec).marked(value),
    }
}

fn over_limit(py: Python<'_>, what: &str, limit: usize) -> PyErr {
    let text = format!(
        "the {what} has too many bytes; {limit} is the limit: split it. A part that occurs \
         several times counts each time"
    );
    exception(py, "UsageError", (text,))
}

fn explain(error: PyErr) -> Vec<u8> {
    [UNPLAIN, error.to_string().as_bytes()].concat()
}

/// Returns the encodings that commands may use in a group with this format version. The choice
/// depends on the group's version, not on the member's release, so that all members reject the same
/// commands. That holds even for a member that replays the log after an upgrade.
const fn command_forms(format_version: u32) -> Forms {
    if format_version >= ALL_FORMS_SINCE { Forms::MessagePack } else { Forms::Version1 }
}

/// Encodes a value: `bytes` unchanged, other plain values as MessagePack.
#[pyfunction]
#[pyo3(signature = (value, codec=None))]
pub(crate) fn _encode<'py>(value: &Bound<'py, PyAny>, codec: Codec<'py>) -> Value<'py> {
    Ok(PyBytes::new(value.py(), &encode_with(codec, value)?).into_any())
}

/// Encodes a state machine's state. The state may contain the same container twice, for example one
/// list under two keys. The second occurrence is written as a reference to the first.
#[pyfunction]
#[pyo3(signature = (state, codec=None))]
pub(crate) fn _encode_state<'py>(state: &Bound<'py, PyAny>, codec: Codec<'py>) -> Value<'py> {
    if raw(state).is_some() {
        return Ok(state.clone());
    }
    into_bytes(state.py(), Writer::new(Sharing::Keep, codec).marked(state)?)
}

/// Like `_encode_state`, for the value of a worker's call. Raises `UsageError` beyond `limit`.
#[pyfunction]
pub(crate) fn _encode_call<'py>(
    value: &Bound<'py, PyAny>,
    codec: Codec<'py>,
    limit: usize,
) -> Value<'py> {
    let bytes = match raw(value) {
        Some(raw) if raw.len() <= limit => return Ok(value.clone()),
        Some(_) => None,
        None => Writer::new(Sharing::Keep, codec).marked_within(limit, value)?,
    };
    into_bytes(value.py(), bytes.ok_or_else(|| over_limit(value.py(), "call", limit))?)
}

/// Decodes the output of `_encode` or `_encode_state`. With `format_version`, `data` is decoded as
/// a command in that version of the value encoding. Without it, `data` is decoded as a snapshot's
/// state.
#[pyfunction]
#[pyo3(signature = (data, format_version=None, codec=None))]
pub(crate) fn _decode<'py>(
    data: &Bound<'py, PyBytes>,
    format_version: Option<u32>,
    codec: Option<Bound<'py, PyAny>>,
) -> Value<'py> {
    if raw(data).is_some() {
        return Ok(data.clone().into_any());
    }
    let forms = format_version.map_or(Forms::Snapshot, command_forms);
    Reader::new(data.py(), forms, codec).whole(data.as_bytes())
}
