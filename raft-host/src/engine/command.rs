//! The form of a log entry: the commands that one turn of the leader has gathered.
//!
//! An entry is a format byte, a time, and parts. A part is what one host proposed at once: who it
//! was, the number of its first call, and the commands. The host that proposed a part recognises
//! it when it applies it, and answers its callers.

use super::sessions::SessionHeader;
use crate::codec::{Put, Take};

/// The first byte of an entry.
const FORMAT: u8 = 1;
/// The longest command: the same on all members, so that none refuses what another accepts.
pub const MAX_COMMAND_BYTES: usize = 4 << 20;
/// Origin, first call, number of commands, bytes of the commands.
const PART_HEADER: usize = 8 + 8 + 4 + 4;
/// The length and the kind of a command.
pub(crate) const COMMAND_HEADER: usize = 4;

/// What a command is for. The numbers are stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum CommandKind {
    /// For the state machine.
    Plain = 0,
    /// Opens a session.
    OpenSession = 1,
    /// For the state machine, at most once.
    InSession = 2,
    /// Adds a host to the group.
    AddMember = 3,
    /// Removes a host.
    RemoveMember = 4,
    /// A member's address and folder.
    Register = 5,
}

impl CommandKind {
    /// The length that [`MAX_COMMAND_BYTES`] limits. The header of a session does not count.
    pub(crate) const fn counted_len(self, command: &[u8]) -> usize {
        match self {
            Self::InSession => command.len().saturating_sub(SessionHeader::BYTES),
            _ => command.len(),
        }
    }

    const fn from_number(number: u32) -> Option<Self> {
        Some(match number {
            0 => Self::Plain,
            1 => Self::OpenSession,
            2 => Self::InSession,
            3 => Self::AddMember,
            4 => Self::RemoveMember,
            5 => Self::Register,
            _ => return None,
        })
    }
}

/// What the host itself reads in a command.
#[derive(Debug)]
pub(crate) enum Command<'a> {
    Plain,
    OpenSession,
    InSession(SessionHeader, &'a [u8]),
    AddMember { host: u64, address: String },
    RemoveMember { host: u64 },
    Register { member: u64, folder: u128, address: String },
}

impl<'a> Command<'a> {
    /// `None` if the body is malformed.
    pub(crate) fn read(kind: CommandKind, body: &'a [u8]) -> Option<Self> {
        let mut from = Take(body);
        Some(match kind {
            CommandKind::Plain => Self::Plain,
            CommandKind::OpenSession => Self::OpenSession,
            CommandKind::InSession => Self::InSession(SessionHeader::take(&mut from)?, from.0),
            CommandKind::AddMember => Self::AddMember { host: from.u64()?, address: from.text()? },
            CommandKind::RemoveMember => Self::RemoveMember { host: from.u64()? },
            CommandKind::Register => {
                Self::Register { member: from.u64()?, folder: from.u128()?, address: from.text()? }
            }
        })
    }
}

/// The body of a command that adds a host.
#[must_use]
pub fn add_member(host: u64, address: &str) -> Vec<u8> {
    let mut command = Vec::new();
    command.put_u64(host);
    command.put_bytes(address.as_bytes());
    command
}

/// The body of a command that registers a member's address and folder.
pub(super) fn register(member: u64, folder: u128, address: &str) -> Vec<u8> {
    let mut command = Vec::new();
    command.put_u64(member);
    command.put_u128(folder);
    command.put_bytes(address.as_bytes());
    command
}

/// The body of a command in a session.
#[must_use]
pub fn session_command(session: u64, number: u64, acknowledged: u64, command: &[u8]) -> Vec<u8> {
    let mut body = Vec::with_capacity(command.len() + SessionHeader::BYTES);
    SessionHeader { session, command: number, acknowledged }.put(&mut body);
    body.put_raw(command);
    body
}

/// What one host proposes at once.
#[derive(Debug)]
pub(crate) struct PartWriter {
    bytes: Vec<u8>,
    /// Where the part begins.
    start: usize,
    count: u32,
}

impl PartWriter {
    /// Begins a part after these bytes.
    pub(crate) fn after(mut bytes: Vec<u8>, origin: u64, first: u64) -> Self {
        let start = bytes.len();
        bytes.put_u64(origin);
        bytes.put_u64(first);
        bytes.put_u64(0);
        Self { bytes, start, count: 0 }
    }

    pub(crate) fn push(&mut self, kind: CommandKind, command: &[u8]) {
        self.bytes.put_u32((command.len() as u32) << 4 | kind as u32);
        self.bytes.put_raw(command);
        self.count += 1;
    }

    pub(crate) const fn len(&self) -> usize {
        self.bytes.len()
    }

    /// The part, and what was before it.
    pub(crate) fn finish(mut self) -> Vec<u8> {
        let part = &mut self.bytes[self.start..];
        let len = (part.len() - PART_HEADER) as u32;
        part[16..20].copy_from_slice(&self.count.to_le_bytes());
        part[20..24].copy_from_slice(&len.to_le_bytes());
        self.bytes
    }
}

/// An entry that begins with this time, in microseconds since 1970.
pub(crate) fn begin_entry(time: u64, capacity: usize) -> Vec<u8> {
    let mut entry = Vec::with_capacity(capacity);
    entry.put_u8(FORMAT);
    entry.put_u64(time);
    entry
}

/// Some commands of one host, as they are read back.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Part<'a> {
    pub(crate) origin: u64,
    /// The number of the first call, as the host counts them.
    pub(crate) first: u64,
    pub(crate) count: u32,
    commands: Take<'a>,
}

impl<'a> Part<'a> {
    /// Takes a part off the front.
    pub(crate) fn take(from: &mut Take<'a>) -> Option<Self> {
        let (origin, first, count) = (from.u64()?, from.u64()?, from.u32()?);
        let commands = Take(from.bytes()?);
        // Memory is reserved for so many results.
        let is_possible = count as usize <= commands.0.len() / COMMAND_HEADER;
        is_possible.then_some(Self { origin, first, count, commands })
    }

    /// Whether these bytes are one well-formed part: what is appended must be readable on every
    /// member.
    pub(crate) fn check(bytes: &'a [u8]) -> Option<Self> {
        let mut from = Take(bytes);
        let part = Self::take(&mut from)?;
        let mut commands = part;
        let mut count = 0;
        for (kind, command) in commands.by_ref() {
            Command::read(kind, command)?;
            count += u32::from(kind.counted_len(command) <= MAX_COMMAND_BYTES);
        }
        let is_whole = from.is_empty() && commands.commands.is_empty() && count == part.count;
        is_whole.then_some(part)
    }
}

impl<'a> Iterator for Part<'a> {
    type Item = (CommandKind, &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        let header = self.commands.u32()?;
        let command = self.commands.raw((header >> 4) as usize)?;
        Some((CommandKind::from_number(header & 15)?, command))
    }
}

/// The time and the parts of an entry; `None` if it is not of this form.
pub(crate) fn read_entry(entry: &[u8]) -> Option<(u64, Take<'_>)> {
    let mut from = Take(entry);
    if from.u8()? != FORMAT {
        return None;
    }
    Some((from.u64()?, from))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(commands: &[&[u8]]) -> Vec<u8> {
        let mut part = PartWriter::after(Vec::new(), 7, 100);
        commands.iter().for_each(|command| part.push(CommandKind::Plain, command));
        part.finish()
    }

    #[test]
    fn an_entry_has_the_parts_of_several_hosts() {
        let mut entry = begin_entry(5, 0);
        entry.put_raw(&part(&[b"a", b""]));
        entry.put_raw(&part(&[b"bcd"]));
        let (time, mut parts) = read_entry(&entry).unwrap();
        let mut read = || {
            let part = Part::take(&mut parts).unwrap();
            ((part.origin, part.first, part.count), part.map(|(_, c)| c).collect::<Vec<_>>())
        };
        assert_eq!(time, 5);
        assert_eq!(read(), ((7, 100, 2), vec![&b"a"[..], b""]));
        assert_eq!(read(), ((7, 100, 1), vec![&b"bcd"[..]]));
        assert!(parts.is_empty());
    }

    #[test]
    fn a_part_that_was_cut_or_has_an_unknown_kind_is_refused() {
        let whole = part(&[b"abc", b"de"]);
        assert!(Part::check(&whole).is_some());
        assert!((0..whole.len()).all(|len| Part::check(&whole[..len]).is_none()));
        let mut unknown = whole;
        unknown[PART_HEADER] |= 15;
        assert!(Part::check(&unknown).is_none());
    }

    #[test]
    fn a_part_that_counts_more_commands_than_fit_is_not_read() {
        let mut bytes = part(&[b""]);
        assert!(Part::take(&mut Take(&bytes)).is_some());
        bytes[16] = 2;
        assert!(Part::take(&mut Take(&bytes)).is_none());
    }

    #[test]
    fn a_part_with_a_command_that_no_member_could_apply_is_refused() {
        use CommandKind::{AddMember, InSession, Register, RemoveMember};
        for kind in [InSession, AddMember, RemoveMember, Register] {
            let mut part = PartWriter::after(Vec::new(), 7, 100);
            part.push(kind, b"short");
            assert!(Part::check(&part.finish()).is_none(), "{kind:?}");
        }
    }
}
