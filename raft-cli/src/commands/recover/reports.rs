//! Reads report files, tolerating the encodings that shells, editors and chat programs produce.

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

/// Reports are ASCII, so UTF-16 and UTF-32 only add zeros and byte order marks, even if files with
/// different encodings were concatenated. The reports' checksums detect any other corruption.
fn decoded(bytes: &[u8]) -> String {
    let is_text = |byte: &u8| !matches!(byte, 0 | 0xfe | 0xff);
    let bytes: Vec<u8> = bytes.iter().copied().filter(is_text).collect();
    // Treat invalid UTF-8 as a non-breaking space from a single-byte encoding.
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
