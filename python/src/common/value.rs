//! The macro `value!`, which defines an immutable class that supports `==`, `hash`, `match`,
//! `repr` and pickling.

use pyo3::prelude::*;
use pyo3::types::PyTuple;

/// A list that converts to a Python tuple. The classes defined with `value!` use it for their
/// fields.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Many<T>(pub(crate) Vec<T>);

impl<T> Default for Many<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<'py, T: FromPyObjectOwned<'py>> FromPyObject<'_, 'py> for Many<T> {
    type Error = PyErr;

    fn extract(object: Borrowed<'_, 'py, PyAny>) -> PyResult<Self> {
        let items = object.try_iter()?;
        items.map(|item| item?.extract().map_err(Into::into)).collect::<PyResult<_>>().map(Self)
    }
}

impl<'py, T> IntoPyObject<'py> for &Many<T>
where
    T: Clone + IntoPyObject<'py>,
{
    type Target = PyTuple;
    type Output = Bound<'py, PyTuple>;
    type Error = PyErr;

    fn into_pyobject(self, py: Python<'py>) -> PyResult<Self::Output> {
        PyTuple::new(py, self.0.iter().cloned())
    }
}

impl<'py, T> IntoPyObject<'py> for Many<T>
where
    T: Clone + IntoPyObject<'py>,
{
    type Target = PyTuple;
    type Output = Bound<'py, PyTuple>;
    type Error = PyErr;

    fn into_pyobject(self, py: Python<'py>) -> PyResult<Self::Output> {
        (&self).into_pyobject(py)
    }
}

/// Formats the `repr` of a value class: `Class(field=value, ...)`.
pub(crate) fn represent(class: &str, fields: &[(&str, Bound<'_, PyAny>)]) -> PyResult<String> {
    let mut out = format!("{class}(");
    for (place, (name, value)) in fields.iter().enumerate() {
        if place > 0 {
            out.push_str(", ");
        }
        out.push_str(name);
        out.push('=');
        out.push_str(value.repr()?.to_str()?);
    }
    out.push(')');
    Ok(out)
}

/// Defines an immutable value class from its name, constructor signature, fields and extra methods.
macro_rules! value {
    ($(#[$doc:meta])* $name:ident $signature:tt {
        $($(#[$field_doc:meta])* $field:ident: $kind:ty,)*
    } $($method:tt)*) => {
        $(#[$doc])*
        #[pyclass(frozen, get_all, from_py_object, module = "raftcore")]
        #[derive(Clone, PartialEq, Eq, Hash, Debug)]
        pub(crate) struct $name {
            $($(#[$field_doc])* pub(crate) $field: $kind,)*
        }

        #[pymethods]
        #[allow(clippy::clone_on_copy, clippy::too_many_arguments, reason = "generated")]
        impl $name {
            #[new]
            #[pyo3(signature = $signature)]
            const fn new($($field: $kind),*) -> Self {
                Self { $($field),* }
            }

            #[classattr]
            fn __match_args__(py: Python<'_>) -> PyResult<Bound<'_, PyTuple>> {
                PyTuple::new(py, [$(stringify!($field)),*])
            }

            fn __eq__(&self, other: &Self) -> bool {
                self == other
            }

            fn __hash__(&self) -> u64 {
                let mut hasher = std::hash::DefaultHasher::new();
                std::hash::Hash::hash(self, &mut hasher);
                std::hash::Hasher::finish(&hasher)
            }

            fn __repr__(&self, py: Python<'_>) -> PyResult<String> {
                let fields =
                    [$((stringify!($field), self.$field.clone().into_bound_py_any(py)?)),*];
                $crate::common::value::represent(stringify!($name), &fields)
            }

            fn __reduce__<'py>(
                this: &Bound<'py, Self>,
            ) -> PyResult<(Bound<'py, PyType>, Bound<'py, PyTuple>)> {
                let py = this.py();
                let fields = [$(this.get().$field.clone().into_bound_py_any(py)?),*];
                Ok((this.get_type(), PyTuple::new(py, fields)?))
            }

            $($method)*
        }
    };
}
