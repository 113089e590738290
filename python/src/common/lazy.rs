//! Python objects that are created on first access.

use std::sync::OnceLock;

use pyo3::prelude::*;
use pyo3::types::PyBytes;

/// A Python object that is created on first access and then cached.
///
/// PyO3's `PyOnceLock` releases the GIL during initialization, and has to wait to get it back.
/// `Lazy` never releases the GIL itself. Two threads may therefore both create the object, and both
/// then use the one that was stored first.
pub(crate) struct Lazy<T>(OnceLock<Py<T>>);

impl<T> Lazy<T> {
    pub(crate) const fn new() -> Self {
        Self(OnceLock::new())
    }

    pub(crate) fn get<'py>(
        &self,
        py: Python<'py>,
        make: impl FnOnce() -> PyResult<Bound<'py, T>>,
    ) -> PyResult<Bound<'py, T>> {
        match self.0.get() {
            Some(object) => Ok(object.bind(py).clone()),
            None => Ok(self.keep(make()?)),
        }
    }

    fn keep<'py>(&self, object: Bound<'py, T>) -> Bound<'py, T> {
        let py = object.py();
        let object = object.unbind();
        self.0.get_or_init(|| object).bind(py).clone()
    }
}

impl Lazy<PyBytes> {
    /// Returns `data` as a `bytes` object, and copies it only on the first call.
    pub(crate) fn bytes<'py>(&self, py: Python<'py>, data: &[u8]) -> Bound<'py, PyBytes> {
        match self.0.get() {
            Some(object) => object.bind(py).clone(),
            None => self.keep(PyBytes::new(py, data)),
        }
    }
}
