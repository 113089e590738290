//! Encodes Python values as MessagePack.

use std::collections::HashMap;
use std::io::{self, Write};

use pyo3::exceptions::{PyMemoryError, PyTypeError, PyValueError};
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{
    IntoPyDict, PyBool, PyBytes, PyDict, PyFloat, PyFrozenSet, PyInt, PyList, PySet, PyString,
    PyTuple,
};
use rmp::Marker;
use rmp::encode::{self, ValueWriteError};

use super::format::{BIG_INT, Codec, FROZEN_SET, MARK, MAX_DEPTH, REFERENCE, SET, TUPLE, TYPED};

/// How to write a container (a list, dict, set or codec-encoded object) that occurs more than once
/// within one value. This does not apply to tuples and frozensets: they are immutable, so they can
/// always be written as copies.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sharing {
    /// Write a repeated container again in full.
    Ignore,
    /// Like `Ignore`, but also sort the items of each set by their encoded bytes.
    IgnoreAndSortSets,
    /// Write a repeated container as a back-reference to its first occurrence. This also supports a
    /// container that contains itself.
    Keep,
}

/// How the codec should encode the values of a command.
#[derive(Clone, Copy, Default)]
pub(super) struct CodecOptions {
    /// The only form in which the codec should write values, if it has several.
    pub(super) form: Option<&'static str>,
    pub(super) sorts_sets: bool,
}

/// Why the writer has given up.
enum Stop {
    Error(PyErr),
    OverLimit,
}

impl<E: Into<PyErr>> From<E> for Stop {
    fn from(error: E) -> Self {
        Self::Error(error.into())
    }
}

type Written = Result<(), Stop>;

pub(super) struct Writer<'py> {
    sharing: Sharing,
    codec: Codec<'py>,
    pub(super) codec_options: CodecOptions,
    pub(super) has_used_codec: bool,
    /// The length at which writing stops. A value that names a part many times is small in memory,
    /// but its bytes can exhaust it.
    limit: usize,
    /// After an error: the indexes and keys that lead to the failing value, innermost first.
    path: Vec<String>,
    /// Maps the address of each container written so far to its number, which back-references use.
    numbers: HashMap<usize, u64>,
}

impl<'py> Writer<'py> {
    pub(super) fn new(sharing: Sharing, codec: Codec<'py>) -> Self {
        let (path, numbers) = (Vec::new(), HashMap::new());
        let codec_options = CodecOptions::default();
        Self {
            sharing,
            codec,
            codec_options,
            has_used_codec: false,
            limit: usize::MAX,
            path,
            numbers,
        }
    }

    /// Encodes the prefix `MARK`, followed by the value.
    pub(super) fn marked(&mut self, value: &Bound<'py, PyAny>) -> PyResult<Vec<u8>> {
        self.marked_within(usize::MAX, value)?.ok_or_else(|| PyMemoryError::new_err(()))
    }

    /// Like [`marked`](Self::marked), but returns `None` as soon as the bytes exceed `limit`.
    pub(super) fn marked_within(
        &mut self,
        limit: usize,
        value: &Bound<'py, PyAny>,
    ) -> PyResult<Option<Vec<u8>>> {
        self.limit = limit;
        let mut out = MARK.to_vec();
        match self.value(value, &mut out, 0) {
            Ok(()) => Ok(Some(out)),
            Err(Stop::OverLimit) => Ok(None),
            Err(Stop::Error(error)) => Err(self.with_path(value.py(), error)),
        }
    }

    const fn check_room(&self, out: &[u8], more: usize) -> Written {
        if out.len().saturating_add(more) > self.limit { Err(Stop::OverLimit) } else { Ok(()) }
    }

    fn with_path(&self, py: Python<'_>, error: PyErr) -> PyErr {
        if self.path.is_empty() || self.path.len() > MAX_DEPTH as usize {
            return error;
        }
        let path: String = self.path.iter().rev().map(String::as_str).collect();
        if !error.is_instance_of::<PyTypeError>(py) {
            // Add the path as a note instead of building a new exception: some classes, such as
            // UnicodeEncodeError, cannot be constructed from just a message.
            let _ = error.add_note(py, format!("in value{path}"));
            return error;
        }
        let located = PyTypeError::new_err(format!("value{path}: {}", error.value(py)));
        located.set_cause(py, error.cause(py));
        located
    }

    /// Writes an item of a container. If that fails, `step` supplies the item's index or key for
    /// the path in the error message.
    fn item(
        &mut self,
        item: &Bound<'py, PyAny>,
        out: &mut Vec<u8>,
        depth: u32,
        step: impl FnOnce() -> String,
    ) -> Written {
        self.value(item, out, depth).inspect_err(|stop| {
            // The text of a key that is over the limit would be as large.
            if matches!(stop, Stop::Error(_)) {
                self.path.push(step());
            }
        })
    }

    fn value(&mut self, value: &Bound<'py, PyAny>, out: &mut Vec<u8>, depth: u32) -> Written {
        if depth > MAX_DEPTH {
            let text = format!("a value is nested more than {MAX_DEPTH} deep, or contains itself");
            return Err(PyValueError::new_err(text).into());
        }
        if let Ok(text) = value.cast_exact::<PyString>() {
            let text = text.to_str()?;
            self.check_room(out, text.len())?;
            written(encode::write_str_len(out, length(text.len())?))?;
            out.extend(text.as_bytes());
        } else if let Ok(number) = value.cast_exact::<PyInt>() {
            integer(number, out)?;
        } else if value.is_none() {
            encode::write_nil(out)?;
        } else if let Ok(value) = value.cast_exact::<PyBool>() {
            encode::write_bool(out, value.is_true())?;
        } else if let Ok(number) = value.cast_exact::<PyFloat>() {
            written(encode::write_f64(out, number.value()))?;
        } else if let Ok(bytes) = value.cast_exact::<PyBytes>() {
            self.check_room(out, bytes.as_bytes().len())?;
            written(encode::write_bin_len(out, length(bytes.as_bytes().len())?))?;
            out.extend(bytes.as_bytes());
        } else if let Some(number) = self.earlier(value) {
            extension(REFERENCE, out, |out| written(encode::write_uint(out, number)))?;
        } else {
            self.container(value, out, depth + 1)?;
        }
        self.check_room(out, 0)
    }

    /// Returns the number to write as a back-reference, if `value` was written before and the
    /// `sharing` mode keeps shared references. Each list, dict, set or codec-encoded object gets
    /// its number when it is first written.
    fn earlier(&mut self, value: &Bound<'py, PyAny>) -> Option<u64> {
        let can_change = || {
            !value.is_exact_instance_of::<PyTuple>() && !value.is_exact_instance_of::<PyFrozenSet>()
        };
        if self.sharing != Sharing::Keep || !can_change() {
            return None;
        }
        let next = self.numbers.len() as u64;
        let number = *self.numbers.entry(value.as_ptr().addr()).or_insert(next);
        (number != next).then_some(number)
    }

    /// Writes a container, such as a list or dict. `depth` is the nesting depth of its items.
    fn container(&mut self, value: &Bound<'py, PyAny>, out: &mut Vec<u8>, depth: u32) -> Written {
        if let Ok(list) = value.cast_exact::<PyList>() {
            written(encode::write_array_len(out, length(list.len())?))?;
            return self.sequence(value, out, depth);
        }
        if let Ok(dict) = value.cast_exact::<PyDict>() {
            written(encode::write_map_len(out, length(dict.len())?))?;
            return dict.iter().try_for_each(|(key, item)| {
                self.item(&key, out, depth, || ".keys()".to_owned())?;
                self.item(&item, out, depth, || format!("[{key:?}]"))
            });
        }
        let kind = if value.is_exact_instance_of::<PyTuple>() {
            TUPLE
        } else if value.is_exact_instance_of::<PySet>() {
            SET
        } else if value.is_exact_instance_of::<PyFrozenSet>() {
            FROZEN_SET
        } else {
            return self.typed(value, out, depth);
        };
        extension(kind, out, |out| {
            if kind != TUPLE && self.sharing == Sharing::IgnoreAndSortSets {
                self.sorted(value, out, depth)
            } else {
                self.sequence(value, out, depth)
            }
        })
    }

    fn sequence(&mut self, of: &Bound<'py, PyAny>, out: &mut Vec<u8>, depth: u32) -> Written {
        let mut write = |(at, item)| self.item(&item, out, depth, || format!("[{at}]"));
        match of.cast_exact::<PyList>() {
            Ok(list) => list.iter().enumerate().try_for_each(write),
            Err(_) => of.try_iter()?.enumerate().try_for_each(|(at, item)| write((at, item?))),
        }
    }

    fn sorted(&mut self, set: &Bound<'py, PyAny>, out: &mut Vec<u8>, depth: u32) -> Written {
        // The items are written to `out` first, so that they count towards the limit.
        let mut starts = Vec::new();
        for item in set.try_iter()? {
            let item = item?;
            starts.push(out.len());
            self.item(&item, out, depth, || format!("{{{item:?}}}"))?;
        }
        let mut items: Vec<_> = starts.into_iter().rev().map(|at| out.split_off(at)).collect();
        items.sort_unstable();
        out.extend(items.concat());
        Ok(())
    }

    fn typed(&mut self, value: &Bound<'py, PyAny>, out: &mut Vec<u8>, depth: u32) -> Written {
        let Some(codec) = &self.codec else {
            let kind = value.get_type().fully_qualified_name()?;
            let cure = match value.get_type().module()?.to_str()? {
                "builtins" | "collections" => "Convert it to one of these",
                _ => "For other types, give the state machine a codec",
            };
            return Err(PyTypeError::new_err(format!(
                "{kind} is not a plain type: None, bool, int, float, str, bytes, list, tuple, \
                 dict, set or frozenset. {cure}"
            ))
            .into());
        };
        self.has_used_codec = true;
        let is_command = self.sharing == Sharing::IgnoreAndSortSets;
        let CodecOptions { form, sorts_sets } = self.codec_options;
        if self.limit != usize::MAX {
            // The codec copies shared parts before it returns anything that could be measured.
            let name = intern!(value.py(), "_raftcore_min_bytes");
            self.check_room(out, codec.call_method1(name, (value, form))?.extract()?)?;
        }
        let name = intern!(value.py(), "_encode_checked");
        let plain = codec.call_method1(name, (value, is_command, form, sorts_sets))?;
        let mut writer = Self { limit: self.limit, ..Self::new(Sharing::IgnoreAndSortSets, None) };
        extension(TYPED, out, |out| writer.value(&plain, out, depth))
    }
}

fn written<T>(result: Result<T, ValueWriteError>) -> Written {
    Ok(result.map(drop).map_err(io::Error::from)?)
}

/// Converts a length to MessagePack's 32 bits.
fn length(len: usize) -> PyResult<u32> {
    len.try_into().map_err(|_| {
        PyValueError::new_err(format!(
            "a part of the value has {len} bytes or items, but the limit is 2**32 - 1: split \
             that part, or write the state with save_to"
        ))
    })
}

fn integer(value: &Bound<'_, PyInt>, out: &mut Vec<u8>) -> Written {
    if let Ok(number) = value.extract() {
        return written(encode::write_sint(out, number));
    }
    if let Ok(number) = value.extract() {
        return written(encode::write_uint(out, number));
    }
    let bits: usize = value.call_method0("bit_length")?.extract()?;
    let signed = [("signed", true)].into_py_dict(value.py())?;
    let bytes = value.call_method("to_bytes", (bits / 8 + 1, "little"), Some(&signed))?;
    extension(BIG_INT, out, |out| {
        Ok(out.write_all(bytes.cast::<PyBytes>().map_err(PyErr::from)?.as_bytes())?)
    })
}

/// Writes a MessagePack extension value. The header is written by hand, because `rmp` would choose
/// the `fixext` encodings. That would change the bytes of commands, which `propose_once` compares.
///
/// The contents get no buffer of their own, because one tuple can hold the whole state.
fn extension(
    kind: i8,
    out: &mut Vec<u8>,
    write_contents: impl FnOnce(&mut Vec<u8>) -> Written,
) -> Written {
    let start = out.len();
    write_contents(out)?;
    let len = out.len() - start;
    match u8::try_from(len) {
        Ok(len) => out.extend([Marker::Ext8.to_u8(), len, kind.cast_unsigned()]),
        Err(_) => written(encode::write_ext_meta(out, length(len)?, kind))?,
    }
    let header_len = out.len() - start - len;
    let (_, value) = out.split_at_mut(start);
    value.rotate_right(header_len);
    Ok(())
}
