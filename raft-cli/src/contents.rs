//! `contents.txt`: the list of the files that belong to a folder of backups.
//!
//! `contents.txt` has a title line, then one line per backup file with its length and checksum, and
//! a last line with the number of files. Each checksum is copied from the end of the backup file,
//! and covers everything before it in that file.
//!
//! ```text
//! raftcore backups 1
//! group-1.backup 300857 5d0c1e7a
//! group-2.backup 412 09b3f6c2
//! end 2
//! ```

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use crate::failure::{Failure, Result};
use crate::output::all_named;

/// The name of the file that lists the backups in a folder. This name sorts before the backups'
/// names, so a tool that copies the folder usually copies the list first. Even an interrupted copy
/// is then likely to include the list.
pub(crate) const FILE: &str = "contents.txt";
const TITLE: &str = "raftcore backups 1";

/// The length and checksum that identify an intact backup.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Fingerprint {
    bytes: u64,
    checksum: u32,
}

impl Fingerprint {
    pub(crate) fn of(mut backup: &File) -> io::Result<Self> {
        let mut last = [0; 4];
        let bytes = backup.seek(SeekFrom::End(-4))? + 4;
        backup.read_exact(&mut last)?;
        Ok(Self { bytes, checksum: u32::from_le_bytes(last) })
    }
}

/// The length and checksum of each backup in a backup folder, by file name.
#[derive(Default, PartialEq, Eq, Debug)]
pub(crate) struct Contents(pub(crate) BTreeMap<String, Fingerprint>);

impl Contents {
    pub(crate) fn encode(&self) -> String {
        let mut text = format!("{TITLE}\n");
        for (name, Fingerprint { bytes, checksum }) in &self.0 {
            let _ = writeln!(text, "{name} {bytes} {checksum:08x}");
        }
        text + &format!("end {}\n", self.0.len())
    }

    /// Accepts CRLF, because a copy in text mode may have changed the line endings.
    fn decode(text: &str) -> Option<Self> {
        let text = text.trim_start_matches('\u{feff}').trim_start().strip_prefix(TITLE)?;
        let words: Vec<&str> = text.strip_prefix(char::is_whitespace)?.split_whitespace().collect();
        let (lines, ["end", count]) = words.as_chunks() else { return None };
        let entry = |[name, bytes, checksum]: &[&str; 3]| {
            let bytes = bytes.parse().ok()?;
            let checksum = u32::from_str_radix(checksum, 16).ok()?;
            Some(((*name).to_owned(), Fingerprint { bytes, checksum }))
        };
        let files: BTreeMap<_, _> = lines.iter().map(entry).collect::<Option<_>>()?;
        (count.parse() == Ok(files.len())).then_some(Self(files))
    }

    /// Reads the folder's `contents.txt`. Returns `None` if there is no such file, as in backups
    /// made by release 0.1.2, which must still restore.
    pub(crate) fn read(folder: &Path) -> Result<Option<Self>> {
        let path = folder.join(FILE);
        if path.symlink_metadata().is_err_and(|it| it.kind() == io::ErrorKind::NotFound) {
            return Ok(None);
        }
        let bytes = fs::read(&path).map_err(|error| Failure::at(&path, error))?;
        let cause = "this list is incomplete, damaged or from a newer release";
        let contents = str::from_utf8(&bytes).ok().and_then(Self::decode);
        contents.map(Some).ok_or_else(|| refusal(&path, cause))
    }

    /// Fails unless the backup files in `folder` are exactly those that `contents.txt` lists.
    pub(crate) fn check_names(&self, folder: &Path, sorted: &[String]) -> Result<()> {
        let missing: Vec<_> =
            self.0.keys().filter(|it| sorted.binary_search(it).is_err()).collect();
        let foreign: Vec<_> = sorted.iter().filter(|it| !self.0.contains_key(*it)).collect();
        let mut causes = Vec::new();
        if !missing.is_empty() {
            causes.push(format!("the folder lacks {}", all_named("file", &missing)));
        }
        if !foreign.is_empty() {
            causes.push(format!("{FILE} does not list {}", all_named("file", &foreign)));
        }
        if causes.is_empty() { Ok(()) } else { Err(refusal(folder, &causes.join(", and "))) }
    }
}

/// Returns the error for a backup folder whose files do not match its `contents.txt`.
pub(crate) fn refusal(path: &Path, cause: &str) -> Failure {
    let cure = format!(
        "copy the backups again, or use another backup folder. To use the files \
         without this check, remove {FILE}"
    );
    Failure::at(path, format!("{cause}: {cure}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parsing_the_list_of_backups_tolerates_crlf_but_not_truncation() {
        let file = |id| (format!("group-{id}.backup"), Fingerprint { bytes: id, checksum: 0xabc });
        let contents = Contents((1..=12).map(file).collect());
        let text = contents.encode();
        assert!((0..text.len() - 1).all(|end| Contents::decode(&text[..end]).is_none()));
        assert_eq!(Contents::decode(&text.replace("backups 1", "backups 12")), None);
        let from_windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        assert_eq!(Contents::decode(&from_windows), Some(contents));
    }
}
