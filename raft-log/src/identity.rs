//! The identity file: it marks the folder as a log, and names the last log file in use.
//!
//! Without the note on the last file, a truncated copy of the folder would look like a valid,
//! shorter log. The note is a lower bound: it names a file only after the file's name and length
//! are durable, and a file in use never shrinks. So a crash, or a release that does not update the
//! note, only weakens the check.

use std::io;
use std::sync::Arc;

use crate::disk::{Disk, DiskFile};
use crate::error::{Error, ErrorKind};
use crate::sector::{self, SECTOR};
use crate::writer::segment_name;

/// The name of the file. It is written last when a folder is created.
pub(crate) const IDENTITY: &str = "raftcore-log";
pub(crate) const NEW_IDENTITY: &str = "new.raftcore-log";
/// The version of the format.
const FORMAT: u32 = 1;
const CUT_SHORT: &str = "the log is truncated, so confirmed writes may be lost. Copy the folder \
                         again while no program has it open, or replace this member by a new one";

/// The last log file that contains a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct LastFile {
    pub(crate) number: u64,
    pub(crate) bytes: u64,
    /// The number of the file's first batch. It exposes a reused file, whose stale batches would
    /// otherwise look like a valid log.
    pub(crate) first_batch: u64,
}

/// The open identity file and its parsed contents.
pub(crate) struct Identity {
    pub(crate) random: u128,
    /// `None` if only 0.1.1, which does not record the last file, has opened the folder.
    pub(crate) last: Option<LastFile>,
    file: Arc<dyn DiskFile>,
    bytes: usize,
}

/// Formats the identity file. Its length is constant, so a write of one sector replaces it.
fn line(random: u128, LastFile { number, bytes, first_batch }: LastFile) -> String {
    let last = format!("last {number:020} {bytes:020} {first_batch:020}");
    let text = format!("raftcore-log {FORMAT} {random:032x} {last} ");
    format!("{text}{:08x}\n", crc32c::crc32c(text.as_bytes()))
}

/// Writes a temporary file and renames it, so that a crash leaves the old or the new contents.
fn replace(disk: &dyn Disk, line: &str) -> io::Result<Arc<dyn DiskFile>> {
    let file = disk.create(NEW_IDENTITY)?;
    file.write(0, line.as_bytes())?;
    file.sync()?;
    disk.rename(NEW_IDENTITY, IDENTITY)?;
    Ok(file)
}

impl Identity {
    /// Writes the identity file of a new folder.
    pub(crate) fn create(disk: &dyn Disk, last: LastFile) -> Result<(), Error> {
        let random = u128::from(disk.random()) << 64 | u128::from(disk.random());
        let created = replace(disk, &line(random, last)).and_then(|_| disk.sync());
        created.map_err(|error| Error::io(IDENTITY, error))
    }

    /// Reads the identity file. Rejects folders of other programs and of newer formats.
    pub(crate) fn read(disk: &dyn Disk) -> Result<Self, Error> {
        let failed = |error| Error::io(IDENTITY, error);
        let refused = |kind| Error { file: IDENTITY.to_owned(), ..Error::new(kind) };
        let file = disk.open(IDENTITY).map_err(failed)?;
        let bytes = file.bytes().map_err(failed)?.min(4096) as usize;
        let mut text = vec![0; bytes];
        file.read(0, &mut text).map_err(failed)?;
        let text = String::from_utf8_lossy(&text);
        let Some(rest) = text.strip_prefix("raftcore-log ") else {
            return Err(refused(ErrorKind::ForeignFolder));
        };
        let damaged = || Error::damaged(IDENTITY, 0, None);
        // In every format version, the line ends with a checksum of the text before it.
        let line = text.strip_suffix('\n').ok_or_else(damaged)?;
        let (checked, checksum) = line.rsplit_once(' ').ok_or_else(damaged)?;
        if checksum != format!("{:08x}", crc32c::crc32c(format!("{checked} ").as_bytes())) {
            return Err(damaged());
        }
        let mut words = rest.split(' ');
        let version: Option<u32> = words.next().and_then(|word| word.parse().ok());
        if version.ok_or_else(damaged)? > FORMAT {
            return Err(refused(ErrorKind::NewerFormat));
        }
        let random = words.next().and_then(|word| u128::from_str_radix(word, 16).ok());
        let last = if words.next() == Some("last") {
            let mut number = || words.next().and_then(|word| word.parse().ok()).ok_or_else(damaged);
            Some(LastFile { number: number()?, bytes: number()?, first_batch: number()? })
        } else {
            None
        };
        Ok(Self { random: random.ok_or_else(damaged)?, last, file, bytes })
    }

    /// Records the last log file, whose name and length must be durable. Returns whether the folder
    /// needs a sync, which is only the case when the note is first added.
    pub(crate) fn note(&mut self, disk: &dyn Disk, last: LastFile) -> Result<bool, Error> {
        let failed = |error| Error::io(IDENTITY, error);
        let line = line(self.random, last);
        let is_replaced = line.len() != self.bytes;
        if is_replaced {
            (self.file, self.bytes) = (replace(disk, &line).map_err(failed)?, line.len());
        } else {
            // An update in place needs neither free space nor a new file descriptor.
            self.file.write(0, line.as_bytes()).and_then(|()| self.file.sync()).map_err(failed)?;
        }
        self.last = Some(last);
        Ok(is_replaced)
    }

    /// Fails if the last log file is missing or truncated. `numbers` are the numbers of the log
    /// files, sorted and without a gap.
    pub(crate) fn check_last_file(&self, disk: &dyn Disk, numbers: &[u64]) -> Result<(), Error> {
        let (Some(last), Some(&oldest), Some(&newest)) =
            (self.last, numbers.first(), numbers.last())
        else {
            return Ok(());
        };
        if last.number < oldest {
            // The note may be out of date. `check_last_batch` decides that later.
            return Ok(());
        }
        if last.number > newest {
            return Err(Error::missing(&segment_name(newest + 1)).because(CUT_SHORT));
        }
        let name = segment_name(last.number);
        let bytes = disk.open(&name).and_then(|file| file.bytes());
        let bytes = bytes.map_err(|error| Error::io(&name, error))?;
        if bytes < last.bytes { Err(cut_short(last.number, bytes)) } else { Ok(()) }
    }

    /// Fails if the log that was read ends before the last file's first batch.
    pub(crate) fn check_last_batch(&self, disk: &dyn Disk, next_batch: u64) -> Result<(), Error> {
        let Some(last) = self.last.filter(|last| next_batch <= last.first_batch) else {
            return Ok(());
        };
        let name = segment_name(last.number);
        let mut first = [0; SECTOR];
        match disk.open(&name).and_then(|file| file.read(0, &mut first)) {
            // Zeros are treated as an incomplete write, as anywhere else in the last file.
            Ok(()) if [0, last.first_batch].contains(&sector::number(&first)) => Ok(()),
            Ok(()) => Err(cut_short(last.number, 0)),
            // No earlier file is left either, so no part of the log can be used.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                Err(Error::missing(&name).because(CUT_SHORT))
            }
            Err(error) => Err(Error::io(&name, error)),
        }
    }
}

/// The error for a log file that is truncated to this length.
pub(crate) fn cut_short(number: u64, bytes: u64) -> Error {
    Error::damaged(&segment_name(number), bytes, None).because(CUT_SHORT)
}
