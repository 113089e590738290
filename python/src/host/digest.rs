//! Serializes plain values for the state digest.
//!
//! `raftcore/_host/digest.py` defines the format, which must not change, and serializes all other
//! values. The walk keeps its own stack, so that a deep value cannot overflow the thread's stack.
#![allow(unsafe_code, reason = "PyO3 has no safe function for the reference count")]

use std::fmt::Write;

use aws_lc_rs::digest::{Context, SHA256};
use pyo3::exceptions::PyOSError;
use pyo3::prelude::*;
use pyo3::types::{
    PyBool, PyBytes, PyDict, PyFloat, PyFrozenSet, PyInt, PyList, PySet, PyString, PyTuple,
};
use pyo3::{PyTypeInfo, ffi};
use raftcore_host::binding;

/// A container's text with more code points than this is replaced by its hash.
const LONGEST_TEXT: usize = 100;
/// The walk returns to the interpreter whenever it has written this many bytes.
const PAUSE_BYTES: usize = 1 << 16;
/// A container's text is hashed in pieces of this size, because it can be as large as the state.
const PIECE_BYTES: usize = 1 << 16;

type Value<'py> = Bound<'py, PyAny>;

/// Raises OSError if this thread computes a digest that the host has abandoned.
#[pyfunction]
pub(crate) fn _check_digest_is_wanted() -> PyResult<()> {
    if binding::is_digest_abandoned() {
        return Err(PyOSError::new_err("`verify` does not need this digest any more"));
    }
    Ok(())
}

/// Returns the text of an exact list, tuple, dict, set or frozenset. The other arguments are the
/// attributes `text`, `_known` and `_kept` of a `_Tree`.
#[pyfunction]
pub(crate) fn _plain_text<'py>(
    value: &Value<'py>,
    other: &Value<'py>,
    known: &Bound<'py, PyDict>,
    kept: &Bound<'py, PyList>,
) -> PyResult<String> {
    let (mut out, mut written) = (String::new(), 0);
    let mut stack = Vec::from_iter(Container::open(value, None)?);
    while let Some(top) = stack.last_mut() {
        let before = out.len();
        let Some(item) = top.next_item(&mut out) else {
            let text = top.close(&mut out);
            top.id.map_or(Ok(()), |id| known.set_item(id, text))?;
            stack.pop();
            continue;
        };
        if !write_scalar(&item, &mut out) {
            // `known` is costly, and omits an item that only its parent and the walk refer to.
            // SAFETY: `item` keeps the object alive.
            let id = (unsafe { ffi::Py_REFCNT(item.as_ptr()) } > 2).then(|| item.as_ptr().addr());
            if let Some(text) = id.map_or(Ok(None), |id| known.get_item(id))? {
                // An item without a text contains itself, for which `other` raises.
                let text = if text.is_none() { other.call1((item,))? } else { text };
                out.push_str(text.extract()?);
            } else if let Some(container) = Container::open(&item, id)? {
                if let Some(id) = id {
                    known.set_item(id, None::<&str>)?;
                    kept.append(item)?;
                }
                stack.push(container);
            } else {
                out.push_str(other.call1((item,))?.extract()?);
            }
        }
        written += 1 + out.len() - before;
        if written > PAUSE_BYTES {
            // A Python call hands the GIL to a waiting thread, and raises if the digest is
            // abandoned. Merely releasing the GIL would often take it back first.
            other.call1((None::<&str>,))?;
            written = 0;
        }
    }
    Ok(out)
}

/// A container whose items are being written to the end of the output.
struct Container<'py> {
    label: &'static str,
    /// The remaining items; for a dict, keys and values in turn. They are collected first, because
    /// Python code runs during the walk, and PyO3 panics if a dict changes under its iterator.
    items: std::vec::IntoIter<Value<'py>>,
    /// Where each written item, or pair of a dict, starts in the output.
    starts: Vec<usize>,
    /// The container's key in `known`, if it is shared.
    id: Option<usize>,
}

impl<'py> Container<'py> {
    /// Returns `None` if `value` is not exactly one of the plain containers.
    fn open(value: &Value<'py>, id: Option<usize>) -> PyResult<Option<Self>> {
        let (label, items) = if let Ok(dict) = value.cast_exact::<PyDict>() {
            ("dict", dict.iter().flat_map(<[_; 2]>::from).collect::<Vec<_>>())
        } else if let Ok(list) = value.cast_exact::<PyList>() {
            ("list", list.iter().collect())
        } else if let Ok(tuple) = value.cast_exact::<PyTuple>() {
            ("tuple", tuple.iter().collect())
        } else if PySet::is_exact_type_of(value) || PyFrozenSet::is_exact_type_of(value) {
            ("set", value.try_iter()?.collect::<PyResult<_>>()?)
        } else {
            return Ok(None);
        };
        Ok(Some(Self { label, items: items.into_iter(), starts: Vec::new(), id }))
    }

    fn next_item(&mut self, out: &mut String) -> Option<Value<'py>> {
        let item = self.items.next()?;
        if self.label == "dict" && self.items.len().is_multiple_of(2) {
            out.push(':');
        } else {
            self.starts.push(out.len());
        }
        Some(item)
    }

    /// Replaces the items in `out` by the container's text, and returns that text.
    fn close<'a>(&self, out: &'a mut String) -> &'a str {
        let start = self.starts.first().copied().unwrap_or(out.len());
        let ranges = self.starts.iter().zip(self.starts.iter().copied().chain([out.len()]).skip(1));
        let mut items: Vec<_> = ranges.map(|(&from, to)| &out[from..to]).collect();
        if matches!(self.label, "dict" | "set") {
            items.sort_unstable(); // UTF-8 sorts by code point, as Python does.
        }
        let mut text = String::with_capacity(PIECE_BYTES.min(out.len() - start + items.len()) + 8);
        text.extend([self.label, "("]);
        let mut hasher = None;
        for (number, item) in items.into_iter().enumerate() {
            if number > 0 {
                text.push(',');
            }
            if text.len() + item.len() <= PIECE_BYTES {
                text.push_str(item);
                continue;
            }
            let hasher = hasher.get_or_insert_with(|| Context::new(&SHA256));
            hasher.update(text.as_bytes());
            hasher.update(item.as_bytes());
            text.clear();
        }
        text.push(')');
        out.truncate(start);
        if hasher.is_none() && text.chars().count() <= LONGEST_TEXT {
            out.push_str(&text);
        } else {
            let mut hasher = hasher.unwrap_or_else(|| Context::new(&SHA256));
            hasher.update(text.as_bytes());
            out.push('#');
            for half in hasher.finish().as_ref().as_chunks().0 {
                let _ = write!(out, "{:032x}", u128::from_be_bytes(*half));
            }
        }
        &out[start..]
    }
}

/// Writes a scalar, and returns whether it did. Rare numbers and surrogates are left to Python.
fn write_scalar(value: &Value<'_>, out: &mut String) -> bool {
    if let Ok(text) = value.cast_exact::<PyString>() {
        let Ok(text) = text.to_str() else { return false };
        write_quoted(text.as_bytes(), text.chars(), out);
    } else if let Ok(number) = value.cast_exact::<PyInt>() {
        return number.extract().is_ok_and(|number| write_hex(number, out));
    } else if let Ok(number) = value.cast_exact::<PyFloat>() {
        return write_float(number.value(), out);
    } else if let Ok(bytes) = value.cast_exact::<PyBytes>() {
        out.push('b');
        write_quoted(bytes.as_bytes(), bytes.as_bytes().iter().map(|&it| char::from(it)), out);
    } else if let Ok(flag) = value.cast_exact::<PyBool>() {
        out.push_str(if flag.is_true() { "True" } else { "False" });
    } else if value.is_none() {
        out.push_str("None");
    } else {
        return false;
    }
    true
}

/// Writes a whole float as an int, and another one if Rust formats it as `repr` does. They differ
/// in exponents, and in rounding a value that lies exactly between two shortest decimals.
fn write_float(number: f64, out: &mut String) -> bool {
    if number.fract() == 0.0 && number.abs() < i64::MAX as f64 {
        return write_hex(number as i64, out);
    }
    let text = (1e-4..1e16).contains(&number.abs()).then(|| number.to_string());
    let is_tie = |digits: &str| (number.abs() * (1u64 << digits.len()) as f64).fract() == 0.5;
    let text = text.filter(|it| it.split_once('.').is_some_and(|(_, digits)| !is_tie(digits)));
    text.inspect(|text| out.push_str(text)).is_some()
}

fn write_hex(number: i64, out: &mut String) -> bool {
    write!(out, "{}0x{:x}", if number < 0 { "-" } else { "" }, number.unsigned_abs()).is_ok()
}

/// Writes what Python's `ascii` returns for a string, which is given as `bytes` and as `chars`.
fn write_quoted(bytes: &[u8], chars: impl Iterator<Item = char>, out: &mut String) {
    let quote = if bytes.contains(&b'\'') && !bytes.contains(&b'"') { '"' } else { '\'' };
    out.push(quote);
    for it in chars {
        match it {
            _ if it == quote || it == '\\' => out.extend(['\\', it]),
            ' '..='~' => out.push(it),
            '\t' | '\n' | '\r' => out.extend(it.escape_default()),
            ..='\u{ff}' => _ = write!(out, "\\x{:02x}", u32::from(it)),
            '\u{100}'..='\u{ffff}' => _ = write!(out, "\\u{:04x}", u32::from(it)),
            _ => _ = write!(out, "\\U{:08x}", u32::from(it)),
        }
    }
    out.push(quote);
}
