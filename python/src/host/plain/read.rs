//! Decodes MessagePack to built-in Python values. The input is untrusted, including all length
//! fields.

use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::{IntoPyDict, PyBytes, PyDict, PyFrozenSet, PyInt, PyList, PySet, PyTuple};
use pyo3::{IntoPyObjectExt, intern};
use rmp::Marker;
use rmp::decode;

use super::format::{
    BIG_INT, Codec, FROZEN_SET, MARK, MAX_DEPTH, REFERENCE, SET, TIMESTAMP, TUPLE, TYPED,
};
use crate::common::errors::malformed;

pub(super) type Value<'py> = PyResult<Bound<'py, PyAny>>;

/// The position of a value within its enclosing containers.
#[derive(Clone, Copy)]
struct Place {
    depth: u32,
    /// Whether the value is part of a dict key or a set item, and so must be hashable.
    is_key: bool,
}

impl Place {
    const fn item(self) -> Self {
        Self { depth: self.depth + 1, is_key: self.is_key }
    }

    const fn key(self) -> Self {
        Self { depth: self.depth + 1, is_key: true }
    }
}

/// The encodings that a reader accepts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Forms {
    /// Accepts only what format version 1 allows in a command, so that logs replay alike.
    /// Three MessagePack features are refused: arrays used as map keys, timestamps, and
    /// fixed-length extension types (fixext).
    Version1,
    /// Accepts any MessagePack encoding, provided that it decodes to a supported Python value.
    MessagePack,
    /// Accepts the same as `MessagePack`, and also references to a container that was read earlier.
    /// A snapshot uses them if the state holds the same container in two places.
    Snapshot,
}

pub(super) struct Reader<'py> {
    py: Python<'py>,
    forms: Forms,
    codec: Codec<'py>,
    /// The lists, dicts, sets and codec-decoded objects read so far, which back-references can
    /// point to. Used only when reading a snapshot.
    containers: Vec<Bound<'py, PyAny>>,
}

impl<'py> Reader<'py> {
    pub(super) const fn new(py: Python<'py>, forms: Forms, codec: Codec<'py>) -> Self {
        Self { py, forms, codec, containers: Vec::new() }
    }

    /// Decodes the single value after the prefix `MARK`. Bytes without the prefix are returned
    /// unchanged.
    pub(super) fn whole(mut self, data: &[u8]) -> Value<'py> {
        let Some(mut from) = data.strip_prefix(MARK) else {
            return Ok(PyBytes::new(self.py, data).into_any());
        };
        let value = self.value(&mut from, Place { depth: 0, is_key: false })?;
        if from.is_empty() { Ok(value) } else { Err(malformed("trailing bytes after a value")) }
    }

    fn value(&mut self, from: &mut &[u8], place: Place) -> Value<'py> {
        if place.depth > MAX_DEPTH {
            return Err(malformed(format!("a value is nested more than {MAX_DEPTH} deep")));
        }
        let py = self.py;
        // The functions of `rmp` re-read the marker byte, so they fail only on truncated input.
        match Marker::from_u8(*from.first().ok_or_else(|| cut_off(()))?) {
            Marker::Null => {
                decode::read_nil(from).map(|()| py.None().into_bound(py)).map_err(cut_off)
            }
            Marker::False | Marker::True => {
                decode::read_bool(from).map_err(cut_off)?.into_bound_py_any(py)
            }
            Marker::FixPos(_) | Marker::U8 | Marker::U16 | Marker::U32 | Marker::U64 => {
                decode::read_int::<u64, _>(from).map_err(cut_off)?.into_bound_py_any(py)
            }
            Marker::FixNeg(_) | Marker::I8 | Marker::I16 | Marker::I32 | Marker::I64 => {
                decode::read_int::<i64, _>(from).map_err(cut_off)?.into_bound_py_any(py)
            }
            Marker::F32 => decode::read_f32(from).map_err(cut_off)?.into_bound_py_any(py),
            Marker::F64 => decode::read_f64(from).map_err(cut_off)?.into_bound_py_any(py),
            Marker::FixStr(_) | Marker::Str8 | Marker::Str16 | Marker::Str32 => {
                let len = decode::read_str_len(from).map_err(cut_off)?;
                std::str::from_utf8(take(from, len)?).map_err(malformed)?.into_bound_py_any(py)
            }
            Marker::Bin8 | Marker::Bin16 | Marker::Bin32 => {
                let len = decode::read_bin_len(from).map_err(cut_off)?;
                Ok(PyBytes::new(py, take(from, len)?).into_any())
            }
            Marker::FixArray(_) | Marker::Array16 | Marker::Array32 => self.array(from, place),
            Marker::FixMap(_) | Marker::Map16 | Marker::Map32 => self.map(from, place),
            Marker::Ext8 | Marker::Ext16 | Marker::Ext32 => self.extension(from, place),
            Marker::FixExt1
            | Marker::FixExt2
            | Marker::FixExt4
            | Marker::FixExt8
            | Marker::FixExt16 => {
                self.check_newer_forms()?;
                self.extension(from, place)
            }
            Marker::Reserved => Err(malformed("a value of unknown type 0xc1")),
        }
    }

    fn check_newer_forms(&self) -> PyResult<()> {
        if self.forms == Forms::Version1 {
            return Err(malformed("an encoding that hosts of format version 1 do not read"));
        }
        Ok(())
    }

    /// Registers a container as a target for back-references. This happens before its items are
    /// read, because an item may refer to the container itself.
    fn begin(&mut self, container: &Bound<'py, PyAny>) {
        if self.forms == Forms::Snapshot {
            self.containers.push(container.clone());
        }
    }

    /// Reads a MessagePack array as a list. Other MessagePack libraries may write an array as a map
    /// key; such an array is read as a tuple.
    fn array(&mut self, from: &mut &[u8], place: Place) -> Value<'py> {
        let list = PyList::empty(self.py);
        self.begin(&list);
        for _ in 0..decode::read_array_len(from).map_err(cut_off)? {
            list.append(self.value(from, place.item())?)?;
        }
        if place.is_key {
            self.check_newer_forms()?;
            return Ok(list.to_tuple().into_any());
        }
        Ok(list.into_any())
    }

    fn map(&mut self, from: &mut &[u8], place: Place) -> Value<'py> {
        let dict = PyDict::new(self.py);
        self.begin(&dict);
        for _ in 0..decode::read_map_len(from).map_err(cut_off)? {
            let key = self.value(from, place.key())?;
            dict.set_item(key, self.value(from, place.item())?).map_err(malformed)?;
        }
        Ok(dict.into_any())
    }

    fn extension(&mut self, from: &mut &[u8], place: Place) -> Value<'py> {
        let py = self.py;
        let head = decode::read_ext_meta(from).map_err(cut_off)?;
        let contents = take(from, head.size)?;
        match head.typeid {
            TUPLE => Ok(PyTuple::new(py, self.items(contents, place.item())?)?.into_any()),
            SET => {
                let set = PySet::empty(py)?;
                self.begin(&set);
                for item in self.items(contents, place.key())? {
                    set.add(item).map_err(malformed)?;
                }
                Ok(set.into_any())
            }
            FROZEN_SET => {
                let items = self.items(contents, place.key())?;
                Ok(PyFrozenSet::new(py, items).map_err(malformed)?.into_any())
            }
            BIG_INT => {
                let signed = [("signed", true)].into_py_dict(py)?;
                let arguments = (PyBytes::new(py, contents), "little");
                py.get_type::<PyInt>().call_method("from_bytes", arguments, Some(&signed))
            }
            TYPED => self.typed(contents, place).map_err(|cause| {
                let error = PyTypeError::new_err(format!(
                    "this program cannot decode a typed value; it needs the same classes and \
                     codec as the program that wrote the value: {cause}"
                ));
                error.set_cause(py, Some(cause));
                error
            }),
            REFERENCE => self.referred(contents),
            TIMESTAMP => {
                self.check_newer_forms()?;
                seconds_since_1970(contents)?.into_bound_py_any(py)
            }
            kind => Err(malformed(format!("a value of unknown extension type {kind}"))),
        }
    }

    /// Decodes an instance of an application-defined class with the codec. If this fails, another
    /// build of the application may still be able to decode the value. So the caller must not
    /// report the error as malformed input.
    fn typed(&mut self, mut contents: &[u8], place: Place) -> Value<'py> {
        let no_codec = || PyTypeError::new_err("the state machine has no codec");
        let codec = self.codec.as_ref().ok_or_else(no_codec)?;
        let inner = Place { is_key: false, ..place.item() };
        let plain = Self::new(self.py, Forms::MessagePack, None).value(&mut contents, inner)?;
        if !contents.is_empty() {
            return Err(malformed("trailing bytes after a value"));
        }
        let value = codec.call_method1(intern!(self.py, "decode"), (plain,))?;
        if place.is_key {
            value.hash()?;
        }
        self.begin(&value);
        Ok(value)
    }

    fn items(&mut self, mut from: &[u8], place: Place) -> PyResult<Vec<Bound<'py, PyAny>>> {
        let mut items = Vec::new();
        while !from.is_empty() {
            items.push(self.value(&mut from, place)?);
        }
        Ok(items)
    }

    fn referred(&self, mut contents: &[u8]) -> Value<'py> {
        let number = decode::read_int::<usize, _>(&mut contents).ok();
        let container =
            number.filter(|_| contents.is_empty()).and_then(|at| self.containers.get(at));
        container
            .cloned()
            .ok_or_else(|| malformed("a back-reference that is invalid or outside a snapshot"))
    }
}

fn cut_off<E>(_: E) -> PyErr {
    malformed("a value is truncated")
}

fn take<'a>(from: &mut &'a [u8], len: u32) -> PyResult<&'a [u8]> {
    from.split_off(..len as usize).ok_or_else(|| cut_off(()))
}

/// Converts any of MessagePack's three timestamp formats to seconds, the unit of `At.time`.
fn seconds_since_1970(contents: &[u8]) -> PyResult<f64> {
    let bits = contents.iter().fold(0_u128, |bits, byte| bits << 8 | u128::from(*byte));
    let (seconds, nanoseconds) = match contents.len() {
        4 => (bits as i64, 0),
        8 => (bits as i64 & ((1 << 34) - 1), bits >> 34),
        12 => (bits as i64, bits >> 64),
        len => return Err(malformed(format!("a timestamp of {len} bytes"))),
    };
    Ok(seconds as f64 + nanoseconds as f64 / 1e9)
}
