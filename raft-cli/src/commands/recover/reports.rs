//! Reads the report files that `recover inspect` produced.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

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
    // This honours a byte order mark, because Windows PowerShell's `>` writes UTF-16.
    Ok(encoding_rs::UTF_8.decode(&bytes).0.into_owned())
}
