//! Converts the Python arguments of host methods to Rust values. A conversion error names the
//! argument and the expected type.

use std::fmt::{self, Display};
use std::path::PathBuf;
use std::time::Duration;

use pyo3::exceptions::{PyOverflowError, PyTypeError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyString};

/// Identifies an argument, or a part of an argument, in an error message. A `str` converts to a
/// `Subject` for the whole argument of that name.
#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    /// Which part of the argument the error is about, such as "each key". `None` means the whole
    /// argument.
    part: Option<&'a str>,
    argument: &'a str,
}

impl<'a> Subject<'a> {
    pub(super) const fn part(part: &'a str, argument: &'a str) -> Self {
        Self { part: Some(part), argument }
    }
}

impl<'a> From<&'a str> for Subject<'a> {
    fn from(argument: &'a str) -> Self {
        Self { part: None, argument }
    }
}

impl Display for Subject<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(part) = self.part {
            write!(f, "{part} of ")?;
        }
        write!(f, "argument '{}'", self.argument)
    }
}

/// Converts a Python argument to `T`. `expected` describes the valid values for the error message,
/// where it follows the words "must be".
pub(super) fn argument<'a, 'py, T: FromPyObjectOwned<'py>>(
    name: impl Into<Subject<'a>>,
    expected: &str,
    value: &Bound<'py, PyAny>,
) -> PyResult<T> {
    let name = name.into();
    value.extract::<T>().map_err(Into::into).map_err(|error: PyErr| {
        if error.is_instance_of::<PyOverflowError>(value.py()) {
            PyOverflowError::new_err(format!("{name} must be {expected}, not {value}"))
        } else if error.is_instance_of::<PyTypeError>(value.py()) {
            wrong_type(name, expected, value)
        } else {
            error
        }
    })
}

pub(super) fn wrong_type<'a>(
    name: impl Into<Subject<'a>>,
    expected: &str,
    value: &Bound<'_, PyAny>,
) -> PyErr {
    let name = name.into();
    value.get_type().name().map_or_else(
        |error| error,
        |kind| PyTypeError::new_err(format!("{name} must be {expected}, not {kind}")),
    )
}

pub(super) fn number<'a, 'py, T: FromPyObjectOwned<'py>>(
    name: impl Into<Subject<'a>>,
    value: &Bound<'py, PyAny>,
) -> PyResult<T> {
    argument(name, &format!("an int from 0 to 2**{} - 1", 8 * size_of::<T>()), value)
}

pub(super) fn address<'a>(
    name: impl Into<Subject<'a>>,
    value: &Bound<'_, PyAny>,
) -> PyResult<String> {
    argument(name, "a str such as \"127.0.0.1:7001\"", value)
}

pub(super) fn path(name: &str, value: &Bound<'_, PyAny>) -> PyResult<PathBuf> {
    argument(name, "a str or an os.PathLike", value)
}

pub(super) fn seconds(name: &str, value: &Bound<'_, PyAny>) -> PyResult<Duration> {
    let name = Subject::from(name);
    let seconds = argument(name, "a number of seconds", value)?;
    Duration::try_from_secs_f64(seconds).map_err(|_| {
        let text = format!("{name} must be finite and not negative, got {value} seconds");
        PyValueError::new_err(text)
    })
}

/// Accepts `bytes`, or a `str`, which is encoded as UTF-8.
pub(super) fn bytes_or_text(name: &str, value: &Bound<'_, PyAny>) -> PyResult<Vec<u8>> {
    if let Ok(text) = value.cast::<PyString>() {
        return Ok(text.to_str()?.into());
    }
    let bytes = value.cast::<PyBytes>().map_err(|_| wrong_type(name, "bytes or a str", value))?;
    Ok(bytes.as_bytes().into())
}

/// Converts a request id to bytes. A UUID is converted to its string form, so that it matches the
/// same id received as text, for example in an HTTP header.
pub(super) fn request_id(value: &Bound<'_, PyAny>) -> PyResult<Vec<u8>> {
    let name = "request_id";
    if value.is_instance_of::<PyString>() || value.is_instance_of::<PyBytes>() {
        return bytes_or_text(name, value);
    }
    if !value.is_instance(&value.py().import("uuid")?.getattr("UUID")?)? {
        return Err(wrong_type(name, "bytes, a str or a UUID", value));
    }
    Ok(value.str()?.to_str()?.into())
}

pub(super) fn callable(name: &str, value: &Bound<'_, PyAny>) -> PyResult<Py<PyAny>> {
    if !value.is_callable() {
        return Err(wrong_type(name, "callable", value));
    }
    Ok(value.clone().unbind())
}
