//! Messages between members.

use std::cell::RefCell;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use bytes::BytesMut;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyType};
use raftcore::wire::schema;
use raftcore::{Body, describe, wire};

use super::entry::Entries;
use super::snapshot::Snapshot;
use crate::common::buffer::{Blob, payload};
use crate::common::enums::MessageKind;
use crate::common::errors::{guarded, raise};

/// A message from one member to another. Send the bytes from `encode()`; the receiver passes them
/// to `step`.
#[pyclass(frozen, eq, hash, module = "raftcore")]
#[derive(PartialEq)]
pub(crate) struct Message {
    pub(crate) inner: raftcore::Message,
}

impl Eq for Message {}

impl Hash for Message {
    fn hash<H: Hasher>(&self, state: &mut H) {
        wire::encode(&self.inner).hash(state);
    }
}

impl From<raftcore::Message> for Message {
    fn from(inner: raftcore::Message) -> Self {
        Self { inner }
    }
}

impl Message {
    fn flat(&self) -> schema::Message {
        (&self.inner).into()
    }
}

#[pymethods]
impl Message {
    #[classattr]
    fn __match_args__() -> (&'static str, &'static str, &'static str, &'static str) {
        ("kind", "to", "from_", "term")
    }

    /// The kind of message.
    #[getter]
    fn kind(&self) -> MessageKind {
        MessageKind(self.inner.body.kind() as i32)
    }

    /// The id of the receiver.
    #[getter]
    const fn to(&self) -> u64 {
        self.inner.to.get()
    }

    /// The id of the sender.
    #[getter]
    const fn from_(&self) -> u64 {
        self.inner.from.get()
    }

    /// The sender's term; zero in proposals and read requests, which belong to no term.
    #[getter]
    const fn term(&self) -> u64 {
        self.inner.term.0
    }

    /// The entries in the message.
    #[getter]
    fn entries(&self) -> Entries {
        match &self.inner.body {
            Body::Propose(entries) => entries.clone(),
            Body::Append(append) => append.entries.clone(),
            _ => raftcore::Entries::new(),
        }
        .into()
    }

    /// The snapshot in the message, or None.
    #[getter]
    fn snapshot(&self) -> Option<Snapshot> {
        match &self.inner.body {
            Body::Snapshot(snapshot) => Some(snapshot.clone().into()),
            _ => None,
        }
    }

    /// Returns a copy of the message that carries `snapshot` in place of its own. This is for a
    /// transport that streams snapshot contents separately. Raises ValueError if the message has no
    /// snapshot.
    fn with_snapshot(&self, snapshot: &Bound<'_, Snapshot>) -> PyResult<Self> {
        if !matches!(self.inner.body, Body::Snapshot(_)) {
            return Err(PyValueError::new_err("this message carries no snapshot"));
        }
        let body = Body::Snapshot(Arc::clone(&snapshot.get().inner));
        Ok(raftcore::Message { body, ..self.inner.clone() }.into())
    }

    /// The field `index` of etcd's message format. Its meaning depends on `kind`.
    #[getter]
    fn index(&self) -> u64 {
        self.flat().index
    }

    /// The field `logTerm` of etcd's message format.
    #[getter]
    fn log_term(&self) -> u64 {
        self.flat().log_term
    }

    /// The field `commit` of etcd's message format.
    #[getter]
    fn commit(&self) -> u64 {
        self.flat().commit
    }

    /// The field `reject` of etcd's message format.
    #[getter]
    fn reject(&self) -> bool {
        self.flat().reject
    }

    /// The field `rejectHint` of etcd's message format.
    #[getter]
    fn reject_hint(&self) -> u64 {
        self.flat().reject_hint
    }

    /// The field `context` of etcd's message format.
    #[getter]
    fn context(&self) -> Blob {
        Blob(self.flat().context)
    }

    /// Encodes the message in the wire format.
    fn encode<'py>(&self, py: Python<'py>) -> Bound<'py, PyBytes> {
        encode(py, &self.inner)
    }

    fn __bytes__<'py>(&self, py: Python<'py>) -> Bound<'py, PyBytes> {
        encode(py, &self.inner)
    }

    /// Decodes a message from the wire format. Raises DecodeError.
    #[staticmethod]
    fn decode(data: Blob) -> PyResult<Self> {
        guarded(|| Ok(wire::decode(data.0).map_err(|error| raise(error.into()))?.into()))
    }

    fn __repr__(&self) -> String {
        format!("<Message {}>", describe::message(&self.flat()))
    }

    fn __reduce__<'py>(
        this: &Bound<'py, Self>,
    ) -> PyResult<(Bound<'py, PyAny>, (Bound<'py, PyBytes>,))> {
        let class: Bound<'py, PyType> = this.get_type();
        Ok((class.getattr("decode")?, (this.get().encode(this.py()),)))
    }
}

thread_local! {
    static BUFFER: RefCell<BytesMut> = RefCell::new(BytesMut::new());
}

/// A message above this size is encoded without the reusable buffer, so that the buffer stays
/// small.
const BUFFER_BYTES: usize = 1 << 20;

/// Encodes a message to `bytes`, using a reusable thread-local buffer.
pub(crate) fn encode<'py>(py: Python<'py>, message: &raftcore::Message) -> Bound<'py, PyBytes> {
    let may_be_large =
        matches!(message.body, Body::Snapshot(_) | Body::Append(_) | Body::Propose(_));
    if may_be_large && wire::encoded_len(message) > BUFFER_BYTES {
        return PyBytes::new(py, &wire::encode(message));
    }
    BUFFER.with_borrow_mut(|buffer| {
        buffer.clear();
        wire::encode_into(message, buffer);
        PyBytes::new(py, buffer)
    })
}

/// Converts a `Message`, or a buffer with an encoded message, to the core's type.
pub(crate) fn message(object: &Bound<'_, PyAny>) -> PyResult<raftcore::Message> {
    if let Ok(message) = object.cast::<Message>() {
        return Ok(message.get().inner.clone());
    }
    wire::decode(payload(object)?).map_err(|error| raise(error.into()))
}
