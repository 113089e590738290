//! Reads the report files that `recover inspect` produced. A shell, editor or chat program may have
//! changed a file's text encoding, so several encodings are accepted.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use serde_json::{Deserializer, Value};

use crate::failure::{Failure, Result};

/// The maximum size of a report file. One group takes about 100 bytes.
const MAX_REPORT_BYTES: u64 = 256 << 20;

pub(super) fn read(path: &Path) -> Result<String> {
    let from: Box<dyn Read> = if path == Path::new("-") {
        Box::new(io::stdin())
    } else {
        Box::new(File::open(path).map_err(|error| Failure::at(path, error))?)
    };
    let mut bytes = Vec::new();
    from.take(MAX_REPORT_BYTES).read_to_end(&mut bytes).map_err(|it| Failure::at(path, it))?;
    let text = decoded(&bytes);
    Ok(unwrapped(&text).unwrap_or(text))
}

/// Converts the bytes of a report file to text. Reports are ASCII, but the file may be in UTF-16 or
/// UTF-32. Those encodings add only zero bytes and byte order marks to ASCII, so this function
/// drops both. That works even if files with different encodings were concatenated. The reports'
/// checksums detect any other corruption.
fn decoded(bytes: &[u8]) -> String {
    let is_text = |byte: &u8| !matches!(byte, 0 | 0xfe | 0xff);
    let bytes: Vec<u8> = bytes.iter().copied().filter(is_text).collect();
    // Replace invalid UTF-8 with a space. Such a byte is assumed to be a non-breaking space from a
    // single-byte encoding such as Latin-1.
    String::from_utf8_lossy(&bytes).replace(['\u{feff}', '\u{fffd}'], " ")
}

/// Extracts the reports from the output of `recover inspect --json`.
fn unwrapped(text: &str) -> Option<String> {
    let is_fence = |line: &str| ["```", "~~~"].iter().any(|it| line.trim_start().starts_with(it));
    let json: String = text.lines().filter(|line| !is_fence(line)).collect();
    let report =
        |value: serde_json::Result<Value>| Some(value.ok()?["report"].as_str()?.to_owned());
    let reports: Option<String> = Deserializer::from_str(&json).into_iter().map(report).collect();
    reports.filter(|reports| !reports.is_empty())
}
