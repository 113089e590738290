//! The identity file: it marks the folder as a log, and names the last log file in use.
//!
//! A truncated copy of the data folder would look like a valid, shorter log. To detect such a copy,
//! the identity file records the name and length of the last log file. Both are recorded only once
//! they are durable, and a file in use never shrinks. An intact log therefore never ends before the
//! recorded position. That position can be outdated after a crash. The only effect is that fewer
//! truncations are detected.

use std::io;
use std::sync::Arc;

use crate::disk::{Disk, DiskFile};
use crate::error::{Error, ErrorKind};
use crate::sector::{self, SECTOR};
use crate::writer::segment_name;

/// The name of the identity file, which is written last when a data folder is created.
pub(crate) const IDENTITY: &str = "raftcore-log";
pub(crate) const NEW_IDENTITY: &str = "new.raftcore-log";
/// The version of the log's on-disk format.
const FORMAT: u32 = 1;
const CUT_SHORT: &str = "the log is truncated, so confirmed writes may be lost. Copy the folder \
                         again while no program has it open. Replace this member only if others \
                         lead all its groups";

/// Identifies the newest log file to which a batch has been written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct LastFile {
    pub(crate) number: u64,
    pub(crate) bytes: u64,
    /// The number of the file's first batch. Log files are recycled, and this number reveals a file
    /// that still holds only its old batches, which would otherwise look valid.
    pub(crate) first_batch: u64,
}

/// The open identity file and its parsed contents.
pub(crate) struct Identity {
    pub(crate) random: u128,
    /// The last log file in use. `None` if the data folder has only been opened by release 0.1.1,
    /// which does not record it.
    pub(crate) last: Option<LastFile>,
    file: Arc<dyn DiskFile>,
    bytes: usize,
}

/// Formats the single line of the identity file. The line has a constant length, so it can be
/// overwritten by writing one sector.
fn line(random: u128, LastFile { number, bytes, first_batch }: LastFile) -> String {
    let last = format!("last {number:020} {bytes:020} {first_batch:020}");
    let text = format!("raftcore-log {FORMAT} {random:032x} {last} ");
    format!("{text}{:08x}\n", crc32c::crc32c(text.as_bytes()))
}

/// Writes a temporary file for the caller to rename, so that a crash leaves the old or the new
/// contents.
fn write_new(disk: &dyn Disk, line: &str) -> io::Result<Arc<dyn DiskFile>> {
    let file = disk.create(NEW_IDENTITY)?;
    file.write(0, line.as_bytes())?;
    file.sync()?;
    Ok(file)
}

impl Identity {
    /// Writes the identity file of a new folder.
    pub(crate) fn create(disk: &dyn Disk, last: LastFile) -> Result<(), Error> {
        let random = u128::from(disk.random()) << 64 | u128::from(disk.random());
        let created = write_new(disk, &line(random, last))
            .and_then(|_| disk.rename(NEW_IDENTITY, IDENTITY))
            .and_then(|()| disk.sync());
        created.map_err(|error| Error::io(IDENTITY, error))
    }

    /// A stand-in for a salvage, which must not depend on the identity file, and writes nothing.
    pub(crate) const fn unread(file: Arc<dyn DiskFile>) -> Self {
        Self { random: 0, last: None, file, bytes: 0 }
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

    /// Records `last` in the identity file as the last log file. The name and length of that log
    /// file must already be durable. Returns true if the caller must now sync the data folder,
    /// because the identity file was replaced instead of updated in place. That happens if it named
    /// no log file before.
    pub(crate) fn note(&mut self, disk: &dyn Disk, last: LastFile) -> Result<bool, Error> {
        let failed = |error| Error::io(IDENTITY, error);
        let line = line(self.random, last);
        let is_replaced = line.len() != self.bytes;
        if is_replaced {
            // This closes the old file first, because Windows may not replace a file that is open.
            self.file = write_new(disk, &line).map_err(failed)?;
            disk.rename(NEW_IDENTITY, IDENTITY).map_err(failed)?;
            self.bytes = line.len();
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
            // The identity file names a log file that has since been deleted: only newer files
            // exist. That can be harmless, because the identity file may be out of date.
            // `check_last_batch` checks later whether data is missing.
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

    /// Checks that the log is not truncated. The identity file records the first batch of the last
    /// log file. This function fails if the log that was read from disk ends before that batch.
    pub(crate) fn check_last_batch(&self, disk: &dyn Disk, next_batch: u64) -> Result<(), Error> {
        let Some(last) = self.last.filter(|last| next_batch <= last.first_batch) else {
            return Ok(());
        };
        let name = segment_name(last.number);
        let mut first = [0; SECTOR];
        match disk.open(&name).and_then(|file| file.read(0, &mut first)) {
            // The log ends before the batch that the identity file names. A crash while writing
            // that batch is harmless, but a truncated copy of the folder is not. After a crash, the
            // file's first sector holds part of that batch, or zeros (batch number 0). Accept only
            // those two cases.
            Ok(()) if [0, last.first_batch].contains(&sector::number(&first)) => Ok(()),
            Ok(()) => Err(cut_short(last.number, 0)),
            // The log file named in the identity file is missing, and so are all earlier files. No
            // part of the log can be used.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                Err(Error::missing(&name).because(CUT_SHORT))
            }
            Err(error) => Err(Error::io(&name, error)),
        }
    }
}

/// Returns the error for the log file `number`, which has been truncated to `bytes` bytes.
pub(crate) fn cut_short(number: u64, bytes: u64) -> Error {
    Error::damaged(&segment_name(number), bytes, None).because(CUT_SHORT)
}
