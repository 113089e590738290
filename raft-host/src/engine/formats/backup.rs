//! The backup file format: a header, a snapshot in blocks, and a trailer.
//!
//! A CRC-32C follows the header, each block and the trailer. Each checksum covers all parts up to
//! that point. A reader can therefore verify data before returning it, and detects missing or
//! swapped blocks. The checksums themselves are not covered. Numbers are little-endian.
//!
//! | part | bytes | contents |
//! |---|---|---|
//! | start | 16 | `raftcore backup` and a line feed |
//! | | 4 | the format: 1 |
//! | header | 8 | the group |
//! | | 8, 8 | the term and index of the snapshot's last entry |
//! | | 8 | the member's term |
//! | | 8 | the backup's time, in microseconds since 1970; with `--last-snapshot`, the time of its last command |
//! | | 8 | the length of the snapshot |
//! | each block | 65,536 | the next bytes of the snapshot; the last block may be shorter |
//! | trailer | 16 | `raftcore ends`, a line feed and two zero bytes |
//!
//! The start part has this layout in every format, so a reader can tell a newer format from damage.
//! The snapshot consists of a 4-byte length, the host's state of that length
//! (`docs/src/host-protocol.md`), and the output of `save`.

use std::io::{self, Read, Write};
use std::{error, fmt};

use raftcore::{Index, Position, Term};

use crate::engine::ids::GroupId;
use crate::types::codec::{Put, Take};

const MAGIC: &[u8; 16] = b"raftcore backup\n";
const TRAILER: &[u8; 16] = b"raftcore ends\n\0\0";
const FORMAT: u32 = 1;
const HEADER_BYTES: usize = 6 * size_of::<u64>();
const BLOCK_BYTES: usize = 64 << 10;
/// A backup's term and index must be below this limit, so that they cannot overflow in the restored
/// group.
const NUMBER_LIMIT: u64 = 1 << 62;

/// The backup's header, which describes its snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Header {
    pub(crate) group: GroupId,
    /// The term and index of the last log entry that the snapshot covers.
    pub(crate) position: Position,
    /// The member's term when the backup was taken.
    pub(crate) term: Term,
    /// When the backup was taken, as Unix time in microseconds.
    pub(crate) time: u64,
    /// The length of the snapshot, in bytes.
    pub(crate) bytes: u64,
}

impl Header {
    fn encode(&self) -> Vec<u8> {
        let Self { group, position, term, time, bytes } = *self;
        let mut out = Vec::new();
        for number in [group.0, position.term.0, position.index.0, term.0, time, bytes] {
            out.put_u64(number);
        }
        out
    }

    fn decode(from: &mut Take<'_>) -> Option<Self> {
        let group = GroupId(from.u64()?);
        let position = Position { term: Term(from.u64()?), index: Index(from.u64()?) };
        let term = Term(from.u64()?);
        let time = from.u64()?;
        let bytes = from.u64()?;
        let is_possible = group.0 > 0
            && (1..NUMBER_LIMIT).contains(&position.index.0)
            && (position.term.0..NUMBER_LIMIT).contains(&term.0);
        is_possible.then_some(Self { group, position, term, time, bytes })
    }
}

/// Why the input is not a valid backup. Offsets count from the start of the backup.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Defect {
    NoBackup,
    LaterFormat(u32),
    Cut {
        bytes: u64,
    },
    Damaged {
        from: u64,
        to: u64,
    },
    /// Extra bytes follow the trailer, which ends at this offset.
    TooLong {
        end: u64,
    },
    /// The checksums are valid, but this release does not understand the backup's contents.
    UnknownContents,
}

impl Defect {
    /// Extracts the backup defect from an error that a [`Reader`] returned. Returns `None` if the
    /// error came from the underlying input stream.
    pub(crate) fn of(error: &io::Error) -> Option<Self> {
        error.get_ref()?.downcast_ref().copied()
    }
}

impl fmt::Display for Defect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const ANOTHER: &str = "copy it again, or use another backup";
        match self {
            Self::NoBackup => f.write_str(
                "this is not a raftcore backup: check the file, and unpack it if it is compressed",
            ),
            Self::LaterFormat(format) => write!(
                f,
                "the backup has format {format}, and this release reads format {FORMAT}: use the \
                 release that made it, or a later one"
            ),
            Self::Cut { bytes } => {
                write!(f, "the backup is cut short after {bytes} bytes: {ANOTHER}")
            }
            Self::Damaged { from, to } => {
                write!(f, "the backup is damaged between bytes {from} and {to}: {ANOTHER}")
            }
            Self::TooLong { end } => write!(
                f,
                "the backup ends after {end} bytes, but more follow: give one backup at a time, \
                 and nothing after it"
            ),
            Self::UnknownContents => f.write_str(
                "the backup has contents that this release does not know: use the release that \
                 made it, or a later one",
            ),
        }
    }
}

impl error::Error for Defect {}

impl From<Defect> for io::Error {
    fn from(defect: Defect) -> Self {
        Self::new(io::ErrorKind::InvalidData, defect)
    }
}

/// An error while a backup was copied. The variant shows whether reading or writing failed.
#[derive(Debug)]
pub(crate) enum CopyError {
    Read(io::Error),
    Write(io::Error),
}

/// Writes a backup of a snapshot that has `header.bytes` bytes, and flushes it.
pub(crate) fn write(
    header: &Header,
    snapshot: &mut dyn Read,
    out: &mut dyn Write,
) -> Result<(), CopyError> {
    let mut checksum = 0;
    let mut put = |part: &mut Vec<u8>| {
        checksum = crc32c::crc32c_append(checksum, part);
        part.put_u32(checksum);
        out.write_all(part).map_err(CopyError::Write)
    };
    put(&mut [&MAGIC[..], &FORMAT.to_le_bytes()].concat())?;
    put(&mut header.encode())?;
    let mut block = Vec::new();
    let mut left = header.bytes;
    while left > 0 {
        block.resize(block_bytes(left), 0);
        snapshot.read_exact(&mut block).map_err(CopyError::Read)?;
        left -= block.len() as u64;
        put(&mut block)?;
    }
    put(&mut TRAILER.to_vec())?;
    out.flush().map_err(CopyError::Write)
}

fn block_bytes(left: u64) -> usize {
    left.min(BLOCK_BYTES as u64) as usize
}

/// Reads the snapshot data from a backup. The reader reports EOF only after it has verified the
/// trailer and the input stream has ended. It must not be used after an error.
pub(crate) struct Reader<'a> {
    from: &'a mut dyn Read,
    /// The number of bytes read from the input stream so far, and their running checksum.
    offset: u64,
    checksum: u32,
    /// `part` is the header, block or trailer that was read last. `passed` is how many of its bytes
    /// were already returned to the caller.
    part: Vec<u8>,
    passed: usize,
    /// The number of snapshot bytes that remain in the input stream. `None` after the trailer was
    /// read.
    left: Option<u64>,
}

impl<'a> Reader<'a> {
    /// Reads the header.
    pub(crate) fn new(from: &'a mut dyn Read) -> io::Result<(Header, Self)> {
        let mut reader =
            Self { from, offset: 0, checksum: 0, part: Vec::new(), passed: 0, left: None };
        let start = reader.take_part(MAGIC.len() + size_of::<u32>());
        let is_backup = reader.part.iter().zip(MAGIC).all(|(found, expected)| found == expected);
        if !is_backup {
            return Err(Defect::NoBackup.into());
        }
        start?;
        match Take(&reader.part[MAGIC.len()..]).u32() {
            Some(FORMAT) => {}
            Some(format) if format > FORMAT => return Err(Defect::LaterFormat(format).into()),
            _ => return Err(Defect::NoBackup.into()),
        }
        reader.take_part(HEADER_BYTES)?;
        let header = Header::decode(&mut Take(&reader.part)).ok_or(Defect::UnknownContents)?;
        reader.passed = HEADER_BYTES;
        reader.left = Some(header.bytes);
        Ok((header, reader))
    }

    /// Replaces `part` with up to `bytes` bytes from the source.
    fn fill(&mut self, bytes: usize) -> io::Result<usize> {
        self.part.clear();
        self.part.reserve_exact(bytes);
        self.passed = 0;
        let taken = self.from.take(bytes as u64).read_to_end(&mut self.part)?;
        self.offset += taken as u64;
        Ok(taken)
    }

    fn take_part(&mut self, bytes: usize) -> io::Result<()> {
        let from = self.offset;
        let with_checksum = bytes + size_of::<u32>();
        if self.fill(with_checksum)? < with_checksum {
            return Err(Defect::Cut { bytes: self.offset }.into());
        }
        let stored = Take(&self.part[bytes..]).u32();
        self.part.truncate(bytes);
        self.checksum = crc32c::crc32c_append(self.checksum, &self.part);
        if stored != Some(self.checksum) {
            return Err(Defect::Damaged { from, to: self.offset }.into());
        }
        Ok(())
    }

    fn take_trailer(&mut self) -> io::Result<()> {
        self.take_part(TRAILER.len())?;
        if self.part != TRAILER {
            return Err(Defect::UnknownContents.into());
        }
        let end = self.offset;
        if self.fill(1)? > 0 { Err(Defect::TooLong { end }.into()) } else { Ok(()) }
    }

    /// Returns the rest of the current block, or the next block. The slice is empty at EOF.
    pub(crate) fn next_block(&mut self) -> io::Result<&[u8]> {
        self.load()?;
        let passed = std::mem::replace(&mut self.passed, self.part.len());
        Ok(&self.part[passed..])
    }

    fn load(&mut self) -> io::Result<()> {
        match self.left.filter(|_| self.passed == self.part.len()) {
            None => {}
            Some(0) => {
                self.take_trailer()?;
                self.left = None;
            }
            Some(left) => {
                self.take_part(block_bytes(left))?;
                self.left = Some(left - self.part.len() as u64);
            }
        }
        Ok(())
    }
}

impl Read for Reader<'_> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        self.load()?;
        let bytes = (&self.part[self.passed..]).read(out)?;
        self.passed += bytes;
        Ok(bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(bytes: usize) -> Header {
        let position = Position { term: Term(2), index: Index(3) };
        Header { group: GroupId(1), position, term: Term(4), time: 5, bytes: bytes as u64 }
    }

    fn backup(snapshot: &[u8]) -> Vec<u8> {
        let mut out = Vec::new();
        write(&header(snapshot.len()), &mut &*snapshot, &mut out).unwrap();
        out
    }

    fn noise(bytes: usize) -> Vec<u8> {
        let mut random = fastrand::Rng::with_seed(1);
        (0..bytes).map(|_| random.u8(..)).collect()
    }

    fn read(mut backup: &[u8]) -> Result<(Header, Vec<u8>), Defect> {
        let mut snapshot = Vec::new();
        let header = Reader::new(&mut backup)
            .and_then(|(header, mut reader)| reader.read_to_end(&mut snapshot).map(|_| header));
        header.map(|header| (header, snapshot)).map_err(|error| Defect::of(&error).unwrap())
    }

    #[test]
    fn snapshots_around_the_block_size_round_trip() {
        for bytes in [0, 1, BLOCK_BYTES - 1, BLOCK_BYTES, BLOCK_BYTES + 1, 2 * BLOCK_BYTES] {
            assert_eq!(read(&backup(&noise(bytes))), Ok((header(bytes), noise(bytes))));
        }
    }

    #[test]
    fn truncated_or_corrupted_or_extended_backup_is_rejected() {
        let whole = backup(&noise(40));
        for bytes in 0..whole.len() {
            assert_eq!(read(&whole[..bytes]), Err(Defect::Cut { bytes: bytes as u64 }));
        }
        for bit in 0..8 * whole.len() {
            let mut flipped = whole.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            match read(&flipped) {
                Err(Defect::Damaged { from, to }) => {
                    assert!((from..to).contains(&(bit as u64 / 8)));
                }
                other => assert!(other == Err(Defect::NoBackup) && bit / 8 < MAGIC.len(), "{bit}"),
            }
        }
        let end = whole.len() as u64;
        assert_eq!(read(&[&whole[..], &[0]].concat()), Err(Defect::TooLong { end }));
    }

    #[test]
    fn swapped_blocks_are_rejected() {
        let mut whole = backup(&noise(2 * BLOCK_BYTES));
        let start = MAGIC.len() + HEADER_BYTES + 12;
        let block = BLOCK_BYTES + 4;
        whole[start..start + 2 * block].rotate_left(block);
        assert!(matches!(read(&whole), Err(Defect::Damaged { .. })));
    }

    #[test]
    fn a_newer_format_is_distinguished_from_corruption() {
        let mut start = [&MAGIC[..], &2u32.to_le_bytes()].concat();
        start.put_u32(crc32c::crc32c(&start));
        assert_eq!(read(&start), Err(Defect::LaterFormat(2)));
    }

    #[test]
    fn invalid_backup_headers_are_rejected() {
        let at = |index| Position { term: Term(2), index: Index(index) };
        for wrong in [
            Header { group: GroupId(0), ..header(0) },
            Header { position: at(0), ..header(0) },
            Header { position: at(u64::MAX), ..header(0) },
            Header { term: Term(1), ..header(0) },
            Header { term: Term(u64::MAX), ..header(0) },
        ] {
            let mut out = Vec::new();
            write(&wrong, &mut io::empty(), &mut out).unwrap();
            assert_eq!(read(&out), Err(Defect::UnknownContents), "{wrong:?}");
        }
    }
}
