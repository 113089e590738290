//! The format of the replay file, which helps to identify a command that crashes the process. The
//! file has one fixed-size record (slot) for the host, then one for each group.

use std::io::Read;
use std::path::Path;

use raftcore::{Index, Position, Term};
use raftcore_log::REPLAY_FILE;

use crate::types::codec::{Put, Take};

/// The size of one record. It divides the disk's sector size, so a record is written atomically.
pub(super) const SLOT_BYTES: usize = 128;
/// At most this many bytes of the replay file are read.
const MAX_FILE_BYTES: u64 = 1 << 26;

/// The commands that a state machine is given in one call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Span {
    /// The commands of all entries in this inclusive range.
    Entries(Index, Index),
    /// A single command. `command` is its command index, and `entry` identifies the log entry that
    /// contains it. An entry can contain several commands, and `place` is this command's position
    /// among them.
    Command { command: u64, entry: Position, place: u32 },
}

impl Span {
    pub(super) const fn entries(self) -> (Index, Index) {
        match self {
            Self::Entries(first, last) => (first, last),
            Self::Command { entry, .. } => (entry.index, entry.index),
        }
    }

    fn put(span: Option<Self>, out: &mut Vec<u8>) {
        let numbers = match span {
            None => [0; 5],
            Some(Self::Entries(first, last)) => [1, first.0, last.0, 0, 0],
            Some(Self::Command { command, entry, place }) => {
                [2, entry.index.0, entry.term.0, command, place.into()]
            }
        };
        numbers.into_iter().for_each(|number| out.put_u64(number));
    }

    fn take(from: &mut Take<'_>) -> Option<Self> {
        let kind = from.u64()?;
        let index = Index(from.u64()?);
        let second = from.u64()?;
        let command = from.u64()?;
        let place = from.u64()? as u32;
        let entry = Position { term: Term(second), index };
        match kind {
            1 => Some(Self::Entries(index, Index(second))),
            2 => Some(Self::Command { command, entry, place }),
            _ => None,
        }
    }
}

/// The commands that were being applied when the host's process last crashed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Suspect {
    pub(crate) span: Span,
    /// How many times in a row the process has crashed while applying the commands in `span`.
    pub(crate) crashes: u32,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Slot {
    /// The commands that the state machine is currently applying.
    pub(super) running: Option<Span>,
    pub(super) suspect: Option<Suspect>,
}

impl Slot {
    pub(super) fn encode(self, group: u64) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(SLOT_BYTES);
        bytes.put_u64(group);
        Span::put(self.running, &mut bytes);
        Span::put(self.suspect.map(|it| it.span), &mut bytes);
        bytes.put_u32(self.suspect.map_or(0, |it| it.crashes));
        seal(bytes)
    }

    /// Decodes a group's record from the replay file of a crashed host. Returns the group id, and
    /// the commands that are suspected of causing the crash.
    fn decode_suspect(mut from: Take<'_>) -> Option<(u64, Suspect)> {
        let group = from.u64()?;
        let running = Span::take(&mut from);
        let suspect = Span::take(&mut from);
        let crashes = from.u32()?;
        let crashes = match running {
            None => crashes,
            Some(_) if running == suspect => crashes.saturating_add(1),
            Some(_) => 1,
        };
        Some((group, Suspect { span: running.or(suspect)?, crashes }))
    }
}

/// Encodes the first record of the replay file, which holds the number of times that the host has
/// been started.
pub(super) fn encode_start(start: u64) -> Vec<u8> {
    seal(start.to_le_bytes().to_vec())
}

fn seal(mut bytes: Vec<u8>) -> Vec<u8> {
    bytes.resize(SLOT_BYTES - size_of::<u32>(), 0);
    bytes.put_u32(crc32c::crc32c(&bytes));
    bytes
}

fn unseal(slot: &[u8; SLOT_BYTES]) -> Option<Take<'_>> {
    let (bytes, checksum) = slot.split_last_chunk()?;
    (crc32c::crc32c(bytes) == u32::from_le_bytes(*checksum)).then_some(Take(bytes))
}

/// Reads the replay file, and returns the commands of each group that are suspected of crashing the
/// host. Returns `None` if there is no replay file. `start` is the number of times that the host
/// had been started when it crashed. If the file records another number, returns an empty list.
/// Such a file is stale: the host has run since it was written, and may have applied the commands.
pub(crate) fn read_suspects(folder: &Path, start: u64) -> Option<Vec<(u64, Suspect)>> {
    let file = std::fs::File::open(folder.join(REPLAY_FILE)).ok()?;
    let mut bytes = Vec::new();
    // Ignore a read error. At worst some records are missed, and then no command is blamed for the
    // crash.
    let _ = file.take(MAX_FILE_BYTES).read_to_end(&mut bytes);
    let mut slots = bytes.as_chunks().0.iter().map(unseal);
    if slots.next().flatten().and_then(|mut host| host.u64()) != Some(start) {
        return Some(Vec::new());
    }
    Some(slots.flatten().filter_map(Slot::decode_suspect).collect())
}
