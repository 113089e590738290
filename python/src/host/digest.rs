//! Serializes plain values for the state digest.
//!
//! `raftcore/_host/digest.py` defines the format, which must not change, and serializes all other
//! values. The walk keeps its own stack, so that a deep value cannot overflow the thread's stack.

use std::fmt::Write;

use pyo3::exceptions::PyOSError;
use pyo3::prelude::*;
use pyo3::types::{
    PyBool, PyBytes, PyDict, PyFloat, PyFrozenSet, PyInt, PyList, PySet, PyString, PyTuple,
};
use raftcore_host::binding;
use ring::digest::{SHA256, digest};

/// A container's text with more code points than this is replaced by its hash.
const LONGEST_TEXT: usize = 100;
/// The walk returns to the interpreter whenever it has written this many bytes.
const PAUSE_BYTES: usize = 1 << 16;
const HEX: &[u8; 16] = b"0123456789abcdef";

type Value<'py> = Bound<'py, PyAny>;

/// Raises OSError if this thread computes a digest that the host has abandoned.
#[pyfunction]
pub(crate) fn _check_digest_is_wanted() -> PyResult<()> {
    if binding::is_digest_abandoned() {
        return Err(PyOSError::new_err("`verify` does not need this digest any more"));
    }
    Ok(())
}

/// Returns the text of an exact list, tuple, dict, set or frozenset. `other` is `_Tree.text`, and
/// `known` is `_Tree._known`.
#[pyfunction]
pub(crate) fn _plain_text<'py>(
    value: &Value<'py>,
    other: &Value<'py>,
    known: &Bound<'py, PyDict>,
) -> PyResult<String> {
    let (mut out, mut written) = (String::new(), 0);
    let mut stack = Vec::from_iter(Container::open(value, false)?);
    while let Some(top) = stack.last_mut() {
        let before = out.len();
        let Some(item) = top.next_item(&mut out) else {
            let text = top.close(&mut out);
            if let Some(value) = &top.shared {
                known.set_item(value.as_ptr().addr(), (value, text))?;
            }
            written += text.len();
            stack.pop();
            continue;
        };
        if !write_scalar(&item, &mut out)? {
            let (is_shared, id) = (may_be_shared(&item), item.as_ptr().addr());
            let is_known = is_shared && known.contains(id)?;
            match if is_known { None } else { Container::open(&item, is_shared)? } {
                Some(container) if is_shared => {
                    known.set_item(id, (&item, None::<&str>))?;
                    stack.push(container);
                }
                Some(container) => stack.push(container),
                None => out.push_str(other.call1((item,))?.cast::<PyString>()?.to_str()?),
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

/// Whether the walk can meet `item` again. If only its parent and the walk refer to it, it needs no
/// entry in `known`, which would cost more than its text.
#[allow(unsafe_code, reason = "PyO3 has no safe function for the reference count")]
fn may_be_shared(item: &Value<'_>) -> bool {
    // SAFETY: `item` keeps the object alive, and this thread is attached to the interpreter.
    unsafe { pyo3::ffi::Py_REFCNT(item.as_ptr()) > 2 }
}

/// A container whose items are being written to the end of the output.
struct Container<'py> {
    label: &'static str,
    /// The remaining items; for a dict, keys and values in turn. They are collected first, because
    /// Python code runs during the walk, and PyO3 panics if a dict changes under its iterator.
    items: std::vec::IntoIter<Value<'py>>,
    /// Where each written item, or pair of a dict, starts in the output.
    starts: Vec<usize>,
    /// The container itself, if its text belongs in `known`.
    shared: Option<Value<'py>>,
}

impl<'py> Container<'py> {
    /// Returns `None` if `value` is not exactly one of the plain containers.
    fn open(value: &Value<'py>, is_shared: bool) -> PyResult<Option<Self>> {
        let (label, items) = if let Ok(dict) = value.cast_exact::<PyDict>() {
            let mut items = Vec::with_capacity(2 * dict.len());
            dict.iter().for_each(|(key, item)| items.extend([key, item]));
            ("dict", items)
        } else if let Ok(list) = value.cast_exact::<PyList>() {
            ("list", list.iter().collect())
        } else if let Ok(tuple) = value.cast_exact::<PyTuple>() {
            ("tuple", tuple.iter().collect())
        } else if value.is_exact_instance_of::<PySet>()
            || value.is_exact_instance_of::<PyFrozenSet>()
        {
            ("set", value.try_iter()?.collect::<PyResult<_>>()?)
        } else {
            return Ok(None);
        };
        let (starts, shared) = (Vec::with_capacity(items.len()), is_shared.then(|| value.clone()));
        Ok(Some(Self { label, items: items.into_iter(), starts, shared }))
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
    fn close<'a>(&mut self, out: &'a mut String) -> &'a str {
        self.starts.push(out.len());
        let mut items: Vec<_> = self.starts.windows(2).map(|it| &out[it[0]..it[1]]).collect();
        if matches!(self.label, "dict" | "set") {
            // UTF-8 sorts by code point, as Python does.
            items.sort_unstable();
        }
        let text = [self.label, "(", &items.join(","), ")"].concat();
        out.truncate(self.starts[0]);
        if text.len() <= LONGEST_TEXT || text.chars().count() <= LONGEST_TEXT {
            out.push_str(&text);
        } else {
            out.push('#');
            for byte in digest(&SHA256, text.as_bytes()).as_ref() {
                out.extend([byte >> 4, byte & 15].map(|it| char::from(HEX[usize::from(it)])));
            }
        }
        &out[self.starts[0]..]
    }
}

/// Writes a scalar, and returns whether it did. Big numbers and surrogates are left to Python.
fn write_scalar(value: &Value<'_>, out: &mut String) -> PyResult<bool> {
    if let Ok(text) = value.cast_exact::<PyString>() {
        let Ok(text) = text.to_str() else { return Ok(false) };
        write_quoted(text.as_bytes(), text.chars(), out);
    } else if let Ok(number) = value.cast_exact::<PyInt>() {
        let Ok(number) = number.extract() else { return Ok(false) };
        write_hex(number, out);
    } else if let Ok(number) = value.cast_exact::<PyFloat>() {
        match number.value() {
            // Rust's formatting rounds some last digits in another direction than `repr`.
            it if it.fract() != 0.0 => out.push_str(number.repr()?.to_str()?),
            it if it.abs() < i64::MAX as f64 => write_hex(it as i64, out),
            _ => return Ok(false),
        }
    } else if let Ok(bytes) = value.cast_exact::<PyBytes>() {
        out.push('b');
        write_quoted(bytes.as_bytes(), bytes.as_bytes().iter().map(|&it| char::from(it)), out);
    } else if let Ok(flag) = value.cast_exact::<PyBool>() {
        out.push_str(if flag.is_true() { "True" } else { "False" });
    } else if value.is_none() {
        out.push_str("None");
    } else {
        return Ok(false);
    }
    Ok(true)
}

fn write_hex(number: i64, out: &mut String) {
    let _ = write!(out, "{}0x{:x}", if number < 0 { "-" } else { "" }, number.unsigned_abs());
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
