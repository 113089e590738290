//! The format of a log entry that holds commands. The leader batches the commands from one
//! iteration of the engine's loop into one entry.
//!
//! An entry consists of a kind, a timestamp, and parts. A part is a batch of commands from one
//! host. It holds that host's `Origin` id, the sequence number of the first call, and the commands.
//! When the proposing host applies its own part, it completes the calls that proposed those
//! commands.

use super::{put_text, take_text};
use crate::engine::ids::{FolderId, HostId, MemberId};
use crate::types::codec::{Put, Take};

/// The first byte of an entry with commands.
const ENTRY_KIND: u8 = 1;
/// The error for a call whose command needs format version 2, in a group that stays in version 1.
pub(crate) const NEEDS_VERSION_TWO: &str = "the group supports this call only once its leader has \
    reached every member: start, upgrade or remove the members that are down";

/// The maximum command size. It is the same on all members, so that they all accept the same
/// commands.
pub const MAX_COMMAND_BYTES: usize = 4 << 20;
/// The maximum length of a request id, in bytes.
pub(crate) const MAX_REQUEST_ID_BYTES: usize = 128;
/// The maximum length of a member's metadata, in bytes.
pub(crate) const MAX_METADATA_BYTES: usize = 1024;
/// The size in bytes of the header that precedes one host's batch of commands (a "part" of an
/// entry). The header holds the host's `Origin` id, the sequence number of the first command, the
/// number of commands, and their total size.
const PART_HEADER: usize = 8 + 8 + 4 + 4;
/// The size of a command's header: its length and its kind.
pub(crate) const COMMAND_HEADER: usize = 4;

/// The kind of a command. The numeric values are stored in the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum CommandKind {
    /// A command for the state machine.
    Plain = 0,
    /// Opens a session.
    OpenSession = 1,
    /// A command for the state machine in a session, applied at most once.
    InSession = 2,
    /// Adds a host to the group.
    AddMember = 3,
    /// Removes a host.
    RemoveMember = 4,
    /// Records a member's address and the id of its data folder in the group's member table.
    Register = 5,
    /// A command for the state machine, applied once per request id.
    Once = 6,
    /// A timer event: the leader's clock has reached the deadline that the state machine has set.
    Timer = 7,
    /// Adds a host that never votes.
    AddLearner = 8,
    /// Raises the version of the state machine.
    Upgrade = 9,
    /// Makes all members compute a digest of their state.
    Verify = 10,
}

impl CommandKind {
    /// Returns the length of `command` to check against [`MAX_COMMAND_BYTES`]. Session and request
    /// id headers do not count.
    pub(crate) fn counted_len(self, command: &[u8]) -> usize {
        let mut from = Take(command);
        match self {
            Self::InSession => drop(SessionHeader::take(&mut from)),
            Self::Once => drop(RequestHeader::take(&mut from)),
            _ => {}
        }
        from.0.len()
    }

    pub(crate) const fn needs_version_two(self) -> bool {
        matches!(self, Self::Once | Self::Timer | Self::AddLearner | Self::Upgrade | Self::Verify)
    }

    const fn from_number(number: u32) -> Option<Self> {
        Some(match number {
            0 => Self::Plain,
            1 => Self::OpenSession,
            2 => Self::InSession,
            3 => Self::AddMember,
            4 => Self::RemoveMember,
            5 => Self::Register,
            6 => Self::Once,
            7 => Self::Timer,
            8 => Self::AddLearner,
            9 => Self::Upgrade,
            10 => Self::Verify,
            _ => return None,
        })
    }
}

/// The header of a command in a session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SessionHeader {
    pub(crate) session: u64,
    pub(crate) command: u64,
    /// The client has received the results of all its commands whose sequence number is lower than
    /// this value.
    pub(crate) acknowledged: u64,
}

impl SessionHeader {
    const BYTES: usize = 24;

    fn put(&self, out: &mut Vec<u8>) {
        out.put_u64(self.session);
        out.put_u64(self.command);
        out.put_u64(self.acknowledged);
    }

    fn take(from: &mut Take<'_>) -> Option<Self> {
        Some(Self { session: from.u64()?, command: from.u64()?, acknowledged: from.u64()? })
    }
}

/// The header of a command with a request id.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct RequestHeader<'a> {
    pub(crate) id: &'a [u8],
    /// How long the group remembers the request id, in microseconds.
    pub(crate) window: u64,
    /// The size limit, in bytes, of the table of remembered request ids. Once the table reaches
    /// this size, a new id is refused.
    pub(crate) max_bytes: u64,
}

impl<'a> RequestHeader<'a> {
    /// Returns this header followed by `command`.
    pub(crate) fn before(self, command: &[u8]) -> Vec<u8> {
        let mut body = Vec::with_capacity(20 + self.id.len() + command.len());
        body.put_bytes(self.id);
        body.put_u64(self.window);
        body.put_u64(self.max_bytes);
        body.put_raw(command);
        body
    }

    fn take(from: &mut Take<'a>) -> Option<Self> {
        let id = from.bytes().filter(|id| id.len() <= MAX_REQUEST_ID_BYTES)?;
        Some(Self { id, window: from.u64()?, max_bytes: from.u64()? })
    }
}

/// A decoded command, with only the fields that the host itself needs.
#[derive(Debug)]
pub(crate) enum Command<'a> {
    Plain,
    OpenSession,
    InSession(SessionHeader, &'a [u8]),
    Once(RequestHeader<'a>, &'a [u8]),
    Timer,
    Upgrade(u32),
    /// Makes all members compute a digest of their state. The number is the nonce that identifies
    /// the `verify` call.
    Verify(u64),
    Members(MemberRequest<'a>),
}

/// A command that changes the table of members.
#[derive(Debug)]
pub(crate) enum MemberRequest<'a> {
    Add {
        host: HostId,
        address: Option<String>,
    },
    AddLearner {
        host: HostId,
        address: Option<String>,
    },
    Remove {
        host: HostId,
    },
    /// In format version 1 this command has no metadata field.
    Register {
        member: MemberId,
        folder: FolderId,
        address: Option<String>,
        metadata: Option<&'a [u8]>,
    },
}

impl<'a> Command<'a> {
    /// Decodes the body of a command. Returns `None` if the body is malformed.
    pub(crate) fn read(kind: CommandKind, body: &'a [u8]) -> Option<Self> {
        use MemberRequest::{Add, AddLearner, Register, Remove};
        let mut from = Take(body);
        Some(match kind {
            CommandKind::Plain => Self::Plain,
            CommandKind::OpenSession => Self::OpenSession,
            CommandKind::InSession => Self::InSession(SessionHeader::take(&mut from)?, from.0),
            CommandKind::Once => Self::Once(RequestHeader::take(&mut from)?, from.0),
            CommandKind::Timer => Self::Timer,
            CommandKind::Upgrade => Self::Upgrade(from.u32()?),
            CommandKind::Verify => Self::Verify(from.u64()?),
            CommandKind::AddMember => {
                Self::Members(Add { host: HostId(from.u64()?), address: take_text(&mut from)? })
            }
            CommandKind::AddLearner => {
                let host = HostId(from.u64()?);
                Self::Members(AddLearner { host, address: take_text(&mut from)? })
            }
            CommandKind::RemoveMember => Self::Members(Remove { host: HostId(from.u64()?) }),
            CommandKind::Register => {
                let member = MemberId(from.u64()?);
                let folder = FolderId(from.u128()?);
                let address = take_text(&mut from)?;
                let metadata = from.bytes().filter(|bytes| bytes.len() <= MAX_METADATA_BYTES);
                Self::Members(Register { member, folder, address, metadata })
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

/// Encodes the body of a command that records a member's data folder id, and optionally the
/// member's address and metadata.
pub(crate) fn register(
    member: MemberId,
    folder: FolderId,
    address: Option<&str>,
    metadata: Option<&[u8]>,
) -> Vec<u8> {
    let mut command = Vec::new();
    command.put_u64(member.0);
    command.put_u128(folder.0);
    put_text(&mut command, address);
    metadata.iter().for_each(|metadata| command.put_bytes(metadata));
    command
}

/// Encodes the body of a command that belongs to a client session: a `SessionHeader`, followed by
/// the application's command.
#[must_use]
pub fn session_command(session: u64, number: u64, acknowledged: u64, command: &[u8]) -> Vec<u8> {
    let mut body = Vec::with_capacity(command.len() + SessionHeader::BYTES);
    SessionHeader { session, command: number, acknowledged }.put(&mut body);
    body.put_raw(command);
    body
}

/// Identifies the host that proposed a command to a group. The id is random, and changes when the
/// host restarts or reopens the group. Call numbers then restart at 1, so only the pair of origin
/// and call number identifies a call.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) struct Origin(pub(crate) u64);

/// Encodes a part: a batch of commands from one host.
#[derive(Debug)]
pub(crate) struct PartWriter {
    bytes: Vec<u8>,
    /// The offset in the buffer at which this batch of commands starts.
    start: usize,
    count: u32,
}

impl PartWriter {
    /// Creates a writer that appends a batch of commands to `bytes`. `first` is the call number of
    /// the batch's first command.
    pub(crate) fn after(mut bytes: Vec<u8>, origin: Origin, first: u64) -> Self {
        let start = bytes.len();
        bytes.put_u64(origin.0);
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

    /// Writes the command count and the length into the batch's header, and returns the whole
    /// buffer, which ends with the batch.
    pub(crate) fn finish(mut self) -> Vec<u8> {
        let part = &mut self.bytes[self.start..];
        let len = (part.len() - PART_HEADER) as u32;
        part[16..20].copy_from_slice(&self.count.to_le_bytes());
        part[20..24].copy_from_slice(&len.to_le_bytes());
        self.bytes
    }
}

/// Starts an entry with this timestamp, which is Unix time in microseconds.
pub(crate) fn begin_entry(time: u64, capacity: usize) -> Vec<u8> {
    let mut entry = Vec::with_capacity(capacity);
    entry.put_u8(ENTRY_KIND);
    entry.put_u64(time);
    entry
}

/// A decoded batch of commands from one host.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Part<'a> {
    pub(crate) origin: Origin,
    /// The sequence number that the proposing host gave to the first call of this batch.
    pub(crate) first: u64,
    pub(crate) count: u32,
    commands: Take<'a>,
}

impl<'a> Part<'a> {
    /// Decodes one host's batch of commands from the front of the input.
    pub(crate) fn take(from: &mut Take<'a>) -> Option<Self> {
        let origin = Origin(from.u64()?);
        let first = from.u64()?;
        let count = from.u32()?;
        let commands = Take(from.bytes()?);
        // Check the command count against the input size, because the count later determines the
        // size of an allocation.
        let is_possible = count as usize <= commands.0.len() / COMMAND_HEADER;
        is_possible.then_some(Self { origin, first, count, commands })
    }

    /// Checks that the bytes are exactly one well-formed batch of commands. The check is needed
    /// because every member must be able to decode an entry once it is in the log.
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

/// Returns the timestamp and the encoded command batches of an entry; `None` if the entry has
/// another format.
pub(crate) fn read_entry(entry: &[u8]) -> Option<(u64, Take<'_>)> {
    let mut from = Take(entry);
    if from.u8()? != ENTRY_KIND {
        return None;
    }
    Some((from.u64()?, from))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(commands: &[&[u8]]) -> Vec<u8> {
        let mut part = PartWriter::after(Vec::new(), Origin(7), 100);
        commands.iter().for_each(|command| part.push(CommandKind::Plain, command));
        part.finish()
    }

    #[test]
    fn an_entry_holds_the_command_batches_of_several_hosts() {
        let mut entry = begin_entry(5, 0);
        entry.put_raw(&part(&[b"a", b""]));
        entry.put_raw(&part(&[b"bcd"]));
        let (time, mut parts) = read_entry(&entry).unwrap();
        let mut read = || {
            let part = Part::take(&mut parts).unwrap();
            ((part.origin.0, part.first, part.count), part.map(|(_, c)| c).collect::<Vec<_>>())
        };
        assert_eq!(time, 5);
        assert_eq!(read(), ((7, 100, 2), vec![&b"a"[..], b""]));
        assert_eq!(read(), ((7, 100, 1), vec![&b"bcd"[..]]));
        assert!(parts.is_empty());
    }

    #[test]
    fn a_batch_that_is_truncated_or_has_an_unknown_kind_is_rejected() {
        let whole = part(&[b"abc", b"de"]);
        assert!(Part::check(&whole).is_some());
        assert!((0..whole.len()).all(|len| Part::check(&whole[..len]).is_none()));
        let mut unknown = whole;
        unknown[PART_HEADER] |= 15;
        assert!(Part::check(&unknown).is_none());
    }

    #[test]
    fn a_batch_whose_command_count_exceeds_its_size_is_rejected() {
        let mut bytes = part(&[b""]);
        assert!(Part::take(&mut Take(&bytes)).is_some());
        bytes[16] = 2;
        assert!(Part::take(&mut Take(&bytes)).is_none());
    }

    #[test]
    fn a_batch_with_a_command_that_no_member_could_apply_is_rejected() {
        use CommandKind::{AddMember, InSession, Register, RemoveMember};
        for kind in [InSession, AddMember, RemoveMember, Register] {
            let mut part = PartWriter::after(Vec::new(), Origin(7), 100);
            part.push(kind, b"short");
            assert!(Part::check(&part.finish()).is_none(), "{kind:?}");
        }
    }
}
