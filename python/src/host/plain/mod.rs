//! The encoding of the host's commands, results and snapshots ("plain values"). Decoding never runs
//! code that the sender chooses.
//!
//! `bytes` are stored unchanged, so that state machines in other languages can read them. Every
//! other value is [`MARK`] followed by MessagePack, with extension types for Python-only types.
//!
//! The codec of a state machine turns other values into plain ones, which are written as `TYPED`.
//!
//! Hosts of format version 1 read everything that is written here, except `REFERENCE` and
//! `TYPED`.

mod format;
mod read;
mod write;

use std::cell::Cell;
use std::sync::OnceLock;

use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyString};

use self::format::{Codec, MARK, UNPLAIN};
use self::read::{Forms, Reader, Value};
use self::write::{Sharing, Writer};
use crate::common::parking::ParkAtExit;

/// The first format version of the host in which every member reads all [`Forms`].
const ALL_FORMS_SINCE: u32 = 2;

thread_local! {
    /// The format version of the group whose state machine this thread is running. It is
    /// thread-local, because a program may save a copy of its state machine, or wrap the file.
    /// Outside a host, the newest format is written.
    static FORMAT_VERSION: Cell<u32> = const { Cell::new(u32::MAX) };
}

/// Runs a method of a state machine whose group has this format version.
pub(super) fn with_format_version<T>(version: u32, act: impl FnOnce() -> T) -> T {
    let before = FORMAT_VERSION.replace(version);
    let result = act();
    FORMAT_VERSION.set(before);
    result
}

/// Returns the contents of a `bytes` object that can be stored unchanged.
fn raw<'a>(value: &'a Bound<'_, PyAny>) -> Option<&'a [u8]> {
    let bytes = value.cast_exact::<PyBytes>().ok()?.as_bytes();
    (!bytes.starts_with(MARK)).then_some(bytes)
}

/// Encodes and decodes the commands and results of one state machine.
#[derive(Default)]
pub(crate) struct Values {
    codec: OnceLock<Py<PyAny>>,
}

impl Values {
    /// Uses the codec of this state machine from now on.
    pub(crate) fn use_codec_of(&self, machine: &Bound<'_, PyAny>) -> PyResult<()> {
        if let Some(codec) = machine.getattr("_raftcore_codec")?.extract()? {
            self.codec.get_or_init(|| codec);
        }
        Ok(())
    }

    pub(crate) fn has_codec(&self) -> bool {
        self.codec.get().is_some()
    }

    fn codec<'py>(&self, py: Python<'py>) -> Codec<'py> {
        self.codec.get().map(|codec| codec.bind(py).clone())
    }

    /// Encodes a result. A container that occurs twice is written twice.
    ///
    /// # Errors
    /// `TypeError` with the path to a value that is neither plain nor known to the codec,
    /// `ValueError` for a value that is too deep or too long.
    pub(crate) fn encode(&self, value: &Bound<'_, PyAny>) -> PyResult<Vec<u8>> {
        self.encode_as(Sharing::Ignore, value)
    }

    /// Like [`encode`](Self::encode), but sorts sets, so that a retry from another process has the
    /// same bytes.
    pub(crate) fn encode_command(&self, value: &Bound<'_, PyAny>) -> PyResult<Vec<u8>> {
        self.encode_as(Sharing::IgnoreAndSortSets, value)
    }

    fn encode_as(&self, sharing: Sharing, value: &Bound<'_, PyAny>) -> PyResult<Vec<u8>> {
        let _parking = self.has_codec().then(ParkAtExit::new);
        match raw(value) {
            Some(raw) => Ok(raw.to_vec()),
            None => Writer::new(sharing, self.codec(value.py())).marked(value),
        }
    }

    /// Encodes the result of an applied command. A result that cannot be encoded becomes an
    /// exception for the caller, and does not stop the state machine.
    pub(crate) fn encode_or_explain(&self, value: &Bound<'_, PyAny>) -> Vec<u8> {
        self.encode(value).unwrap_or_else(explain)
    }

    /// Encodes the reason of a rejection. A `str` is stored as bare UTF-8, as in other languages,
    /// so `bytes` that are valid UTF-8 get the prefix `MARK`.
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
    /// `TypeError` if the result could not be encoded.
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

    /// `outcome` is "applied" or "rejected", for the error message.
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
    /// `DecodeError` for malformed bytes, which every member rejects. Any other error may occur
    /// only on this member.
    pub(crate) fn decode_command<'py>(
        &self,
        py: Python<'py>,
        data: &[u8],
        format_version: u32,
    ) -> Value<'py> {
        Reader::new(py, command_forms(format_version), self.codec(py)).whole(data)
    }
}

fn explain(error: PyErr) -> Vec<u8> {
    [UNPLAIN, error.to_string().as_bytes()].concat()
}

/// Returns the encodings allowed in commands. They depend on the group's format version, because
/// all members must reject the same commands, also when they replay the log after an upgrade.
const fn command_forms(format_version: u32) -> Forms {
    if format_version >= ALL_FORMS_SINCE { Forms::MessagePack } else { Forms::Version1 }
}

/// Encodes a value: `bytes` unchanged, other plain values as MessagePack.
#[pyfunction]
pub(crate) fn _encode<'py>(value: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyBytes>> {
    Ok(PyBytes::new(value.py(), &Values::default().encode(value)?))
}

/// Encodes a state. Shared containers stay shared if the format version allows it or there is a
/// codec. Also returns the first container that had to be duplicated, or None.
#[pyfunction]
#[pyo3(signature = (state, format_version=None, codec=None))]
pub(crate) fn _encode_state<'py>(
    state: &Bound<'py, PyAny>,
    format_version: Option<u32>,
    codec: Option<Bound<'py, PyAny>>,
) -> PyResult<(Bound<'py, PyAny>, Option<Bound<'py, PyAny>>)> {
    if raw(state).is_some() {
        return Ok((state.clone(), None));
    }
    let version = format_version.unwrap_or_else(|| FORMAT_VERSION.get());
    let has_references = version >= ALL_FORMS_SINCE || codec.is_some();
    let sharing = if has_references { Sharing::Keep } else { Sharing::Notice };
    let mut writer = Writer::new(sharing, codec);
    let bytes = writer.marked(state)?;
    Ok((PyBytes::new(state.py(), &bytes).into_any(), writer.first_copied))
}

/// Reverses `_encode` or `_encode_state`. With a format version, `data` is decoded as a command of
/// a group with that version.
#[pyfunction]
#[pyo3(signature = (data, format_version=None, codec=None))]
pub(crate) fn _decode<'py>(
    py: Python<'py>,
    data: &[u8],
    format_version: Option<u32>,
    codec: Option<Bound<'py, PyAny>>,
) -> Value<'py> {
    Reader::new(py, format_version.map_or(Forms::Snapshot, command_forms), codec).whole(data)
}
