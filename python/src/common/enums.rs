//! Converts numbers to and from the `enum.IntEnum` classes of `raftcore/_enums.py`.

use pyo3::exceptions::PyValueError;
use pyo3::ffi;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;

/// The cached members of one enum, indexed by value, and the id of the interpreter that owns them.
pub(crate) type Members = PyOnceLock<(i64, Vec<Py<PyAny>>)>;

/// The id of the interpreter that runs this call. A process may have several, and each of them has
/// its own enumeration classes.
#[allow(unsafe_code, reason = "PyO3 has no safe way to get the interpreter id")]
pub(crate) fn interpreter(_py: Python<'_>) -> i64 {
    // SAFETY: both FFI calls require only that this thread is attached to an interpreter, which
    // `_py` proves.
    unsafe { ffi::PyInterpreterState_GetID(ffi::PyInterpreterState_Get()) }
}

fn class<'py>(py: Python<'py>, name: &str) -> PyResult<Bound<'py, PyAny>> {
    py.import("raftcore._enums")?.getattr(name)
}

/// Returns the cached members of the enum class `name`, with the id of the Python interpreter that
/// they belong to. That is the first interpreter that called this function, which may not be the
/// current one.
pub(crate) fn cached<'a>(
    py: Python<'_>,
    cache: &'a Members,
    name: &str,
) -> PyResult<&'a (i64, Vec<Py<PyAny>>)> {
    cache.get_or_try_init(py, || {
        let members = class(py, name)?.try_iter()?.map(|member| Ok(member?.unbind()));
        Ok((interpreter(py), members.collect::<PyResult<_>>()?))
    })
}

/// Returns the enum member with this value, from the enum class of the current interpreter.
pub(crate) fn member<'py>(
    py: Python<'py>,
    cache: &Members,
    name: &str,
    number: i32,
) -> PyResult<Bound<'py, PyAny>> {
    let (owner, members) = cached(py, cache, name)?;
    if *owner != interpreter(py) {
        return class(py, name)?.call1((number,));
    }
    let member = members.get(usize::try_from(number)?);
    Ok(member.ok_or_else(|| unknown(name, number))?.bind(py).clone())
}

pub(crate) fn unknown(name: &str, number: i32) -> PyErr {
    PyValueError::new_err(format!("{number} is not a valid {name}"))
}

/// Defines an `i32` wrapper that converts to and from a Python enum whose values count from zero.
macro_rules! int_enum {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
        pub(crate) struct $name(pub(crate) i32);

        impl $name {
            fn cache() -> &'static Members {
                static CACHE: Members = Members::new();
                &CACHE
            }
        }

        impl<'py> IntoPyObject<'py> for $name {
            type Target = PyAny;
            type Output = Bound<'py, PyAny>;
            type Error = PyErr;

            fn into_pyobject(self, py: Python<'py>) -> PyResult<Self::Output> {
                member(py, Self::cache(), stringify!($name), self.0)
            }
        }

        impl<'py> IntoPyObject<'py> for &$name {
            type Target = PyAny;
            type Output = Bound<'py, PyAny>;
            type Error = PyErr;

            fn into_pyobject(self, py: Python<'py>) -> PyResult<Self::Output> {
                (*self).into_pyobject(py)
            }
        }

        impl<'py> FromPyObject<'_, 'py> for $name {
            type Error = PyErr;

            fn extract(object: Borrowed<'_, 'py, PyAny>) -> PyResult<Self> {
                let number: i32 = object.extract()?;
                let count = cached(object.py(), Self::cache(), stringify!($name))?.1.len();
                match usize::try_from(number) {
                    Ok(place) if place < count => Ok(Self(number)),
                    _ => Err(unknown(stringify!($name), number)),
                }
            }
        }
    };
}

int_enum!(Role);
int_enum!(EntryKind);
int_enum!(MessageKind);
int_enum!(ConfChangeKind);
int_enum!(ConfChangeTransition);
int_enum!(ReadOnly);
int_enum!(ProgressState);
int_enum!(DropReason);
int_enum!(ConfChangeRefusal);
int_enum!(RefusalReason);
int_enum!(SnapshotStatus);
