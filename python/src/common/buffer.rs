//! Converts between Rust bytes and Python: any buffer object is accepted, and `bytes` are returned.

use bytes::Bytes;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyMemoryView};

/// Copies the bytes of a buffer object, so that the caller may change the buffer afterwards.
///
/// # Errors
/// Fails with `TypeError` for an object without the buffer protocol, such as a list of ints or a
/// `str`.
pub(crate) fn payload(object: &Bound<'_, PyAny>) -> PyResult<Bytes> {
    if let Ok(bytes) = object.cast::<PyBytes>() {
        return Ok(Bytes::copy_from_slice(bytes.as_bytes()));
    }
    // `memoryview.tobytes` flattens a buffer of any format and stride.
    let flat = PyMemoryView::from(object)?.call_method0("tobytes")?;
    Ok(Bytes::copy_from_slice(flat.cast::<PyBytes>()?.as_bytes()))
}

/// A byte string that converts to and from Python's `bytes`. The classes defined with `value!` use
/// it for their fields.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Blob(pub(crate) Bytes);

impl<'py> FromPyObject<'_, 'py> for Blob {
    type Error = PyErr;

    fn extract(object: Borrowed<'_, 'py, PyAny>) -> PyResult<Self> {
        payload(&object).map(Self)
    }
}

impl<'py> IntoPyObject<'py> for &Blob {
    type Target = PyBytes;
    type Output = Bound<'py, PyBytes>;
    type Error = PyErr;

    fn into_pyobject(self, py: Python<'py>) -> PyResult<Self::Output> {
        Ok(PyBytes::new(py, &self.0))
    }
}

impl<'py> IntoPyObject<'py> for Blob {
    type Target = PyBytes;
    type Output = Bound<'py, PyBytes>;
    type Error = PyErr;

    fn into_pyobject(self, py: Python<'py>) -> PyResult<Self::Output> {
        (&self).into_pyobject(py)
    }
}
