//! The protocol between a running host and the `raftcore` CLI on the same machine. It is not a
//! public API. The host's side is in `runtime::control`.
//!
//! 1. The CLI reads the [`Contact`] file in the host's data folder, and connects to the socket that
//!    the file names.
//! 2. The CLI sends the `tool_secret` from the contact file, and the host responds with the
//!    `host_secret`.
//! 3. The CLI sends one [`Request`]. The host sends [`Reply`]s, and closes the connection.
//!
//! Requests and replies are frames: a length of four bytes, a tag, and the fields.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::types::address::{Address, check_length};
use crate::types::codec::{Put, Take};
use crate::types::error::{Error, ErrorKind};
use crate::types::status::Status;

/// The name of the file with the [`Contact`].
pub const FILE: &str = raftcore_log::CONTROL_FILE;
/// The length of a secret, in hexadecimal digits.
pub const SECRET_BYTES: usize = 32;
/// The maximum number of groups in one request.
pub const MAX_GROUPS: usize = 256;
const MAX_REQUEST_BYTES: u32 = 8 << 10;
const MAX_REPLY_BYTES: u32 = 1 << 30;
#[cfg(unix)]
const FORMAT: &str = "raftcore-control 1";

/// Checks an address for a call that adds a host. No name is resolved.
///
/// # Errors
/// Returns what is wrong with the address, and how to write it.
pub fn check_address(address: &str) -> Result<(), String> {
    check_address_length(address)?;
    Address::parse_reachable(address).map(drop)
}

/// Checks only the length of an address, so that a request with it is not too long for the host.
///
/// # Errors
/// Returns the length and its limit.
pub fn check_address_length(address: &str) -> Result<(), String> {
    check_length("the address", address.trim())
}

/// Whether two texts are spellings of the same address. No name is resolved.
#[must_use]
pub fn is_same_address(one: &str, other: &str) -> bool {
    Address::are_same(one, other)
}

/// The contents of the contact file: the socket and the secrets for reaching the host that runs on
/// a data folder. Only users with write access to the folder can read the file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Contact {
    /// The device and inode numbers of the data folder. A copy of the folder has different numbers,
    /// so a contact file that was copied with the folder can be recognised.
    pub folder: String,
    /// The host's control socket: either a file path, or `@` followed by a name in Linux's abstract
    /// namespace.
    pub socket: String,
    /// The CLI sends this secret to the host, to prove that the CLI has read access to the contact
    /// file.
    pub tool_secret: String,
    /// Proves that the process behind the socket is the host that wrote the contact file. The proof
    /// is needed because any process can reuse a dead host's socket name.
    pub host_secret: String,
}

impl Contact {
    #[cfg(unix)]
    pub(crate) fn encode(&self) -> String {
        let Self { folder, socket, tool_secret, host_secret } = self;
        format!("{FORMAT}\n{folder}\n{socket}\n{tool_secret}\n{host_secret}\n")
    }

    /// Reads the contact file in a folder. `None` if the file is missing, incomplete, in another
    /// format, or was written for another folder.
    #[cfg(unix)]
    pub fn read(folder: &std::path::Path) -> io::Result<Option<Self>> {
        let mut bytes = Vec::new();
        match std::fs::File::open(folder.join(FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file?.take(1024).read_to_end(&mut bytes)?,
        };
        let name = Self::name_of(&folder.metadata()?);
        Ok(Self::decode(&bytes).filter(|contact| contact.folder == name))
    }

    #[cfg(unix)]
    fn decode(bytes: &[u8]) -> Option<Self> {
        let text = str::from_utf8(bytes).ok()?.strip_prefix(FORMAT)?.strip_prefix('\n')?;
        let mut lines = text.strip_suffix('\n')?.split('\n').map(str::to_owned);
        let folder = lines.next()?;
        let socket = lines.next()?;
        Some(Self { folder, socket, tool_secret: lines.next()?, host_secret: lines.next()? })
    }

    #[cfg(unix)]
    pub(crate) fn name_of(folder: &std::fs::Metadata) -> String {
        use std::os::unix::fs::MetadataExt;
        format!("{}:{}", folder.dev(), folder.ino())
    }

    /// The address of the socket.
    #[cfg(unix)]
    pub fn address(&self) -> io::Result<std::os::unix::net::SocketAddr> {
        use std::os::unix::net::SocketAddr;
        #[cfg(target_os = "linux")]
        if let Some(name) = self.socket.strip_prefix('@') {
            use std::os::linux::net::SocketAddrExt;
            return SocketAddr::from_abstract_name(name);
        }
        SocketAddr::from_pathname(&self.socket)
    }
}

/// A request from the CLI to a running host. Each variant without a comment calls the `Group`
/// method of the same name.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the methods of `Group` document these variants")]
pub enum Call {
    /// Requests the [`HostStatus`]. Unlike the other calls, it has a single result, not one per
    /// group. The status covers those requested groups that are open. If the request names no
    /// group, it covers all groups.
    Status,
    /// Orders the founding of all groups that wait on the host. Its only group is 0.
    Found,
    /// Does what `Host::delete_group` does.
    DeleteGroup,
    AddMember(u64, String),
    AddLearner(u64, String),
    WaitUntilAt(u64, String),
    RemoveMember(u64),
    ReplaceMember(u64, u64, String),
    TransferLeadership(u64),
    HandOver,
    Snapshot,
    WaitUntilSafeToStop,
    Upgrade,
    Verify,
    /// Returns the bytes of the command on which the state machine failed.
    FailedCommand,
    SkipCommand(u64),
    /// Takes a backup, which the host sends in [`Reply::Data`] chunks.
    Backup {
        is_local: bool,
    },
}

/// A call for several groups at once. Each group gets one result or error, in the order of
/// `groups`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Request {
    /// The call to make on each group.
    pub call: Call,
    /// The group ids: at most [`MAX_GROUPS`], and exactly one for a backup.
    pub groups: Vec<u64>,
    /// The timeout of the call.
    pub timeout: Duration,
}

impl Request {
    /// Sends the request.
    pub fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let (tag, first, second, text) = match &self.call {
            Call::Status => (0, 0, 0, ""),
            Call::AddMember(host, address) => (1, *host, 0, &**address),
            Call::AddLearner(host, address) => (2, *host, 0, &**address),
            Call::WaitUntilAt(host, address) => (3, *host, 0, &**address),
            Call::RemoveMember(host) => (4, *host, 0, ""),
            Call::ReplaceMember(old, new, address) => (5, *old, *new, &**address),
            Call::TransferLeadership(host) => (6, *host, 0, ""),
            Call::HandOver => (7, 0, 0, ""),
            Call::Snapshot => (8, 0, 0, ""),
            Call::WaitUntilSafeToStop => (9, 0, 0, ""),
            Call::Upgrade => (10, 0, 0, ""),
            Call::Verify => (11, 0, 0, ""),
            Call::FailedCommand => (12, 0, 0, ""),
            Call::SkipCommand(index) => (13, *index, 0, ""),
            Call::Backup { is_local } => (14, u64::from(*is_local), 0, ""),
            Call::Found => (15, 0, 0, ""),
            Call::DeleteGroup => (16, 0, 0, ""),
        };
        let mut body = Vec::new();
        let timeout = u64::try_from(self.timeout.as_millis()).unwrap_or(u64::MAX);
        [first, second, timeout].into_iter().for_each(|number| body.put_u64(number));
        body.put_bytes(text.as_bytes());
        self.groups.iter().for_each(|group| body.put_u64(*group));
        write_frame(out, tag, &body)
    }

    /// Receives a request. `None` if the request is unknown or malformed.
    pub fn read(from: &mut dyn Read) -> io::Result<Option<Self>> {
        let (tag, body) = read_frame(from, MAX_REQUEST_BYTES)?;
        Ok(Self::decode(tag, Take(&body)))
    }

    fn decode(tag: u8, mut from: Take<'_>) -> Option<Self> {
        let first = from.u64()?;
        let second = from.u64()?;
        let timeout = from.u64()?;
        let text = from.text()?;
        let call = match tag {
            0 => Call::Status,
            1 => Call::AddMember(first, text),
            2 => Call::AddLearner(first, text),
            3 => Call::WaitUntilAt(first, text),
            4 => Call::RemoveMember(first),
            5 => Call::ReplaceMember(first, second, text),
            6 => Call::TransferLeadership(first),
            7 => Call::HandOver,
            8 => Call::Snapshot,
            9 => Call::WaitUntilSafeToStop,
            10 => Call::Upgrade,
            11 => Call::Verify,
            12 => Call::FailedCommand,
            13 => Call::SkipCommand(first),
            14 => Call::Backup { is_local: first != 0 },
            15 => Call::Found,
            16 => Call::DeleteGroup,
            _ => return None,
        };
        let limit = if matches!(call, Call::Backup { .. }) { 1 } else { MAX_GROUPS };
        let groups: Vec<u64> = std::iter::from_fn(|| from.u64()).take(limit).collect();
        from.is_empty().then(|| Self { call, groups, timeout: Duration::from_millis(timeout) })
    }
}

/// The result of [`Call::Status`]. `raftcore status --json` prints it, so the names are stable.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct HostStatus {
    /// The id of the host.
    pub host: u64,
    /// The address at which the host listens.
    pub address: String,
    /// Why the whole host has stopped.
    pub stopped: Option<String>,
    /// Whether the disk is full for some group.
    pub is_space_short: bool,
    /// Whether the engine hangs, for example on the disk.
    pub is_stalled: bool,
    /// The whole days until the host's certificate expires.
    pub certificate_days: Option<i64>,
    /// The whole days until the authority's certificate expires.
    pub authority_days: Option<i64>,
    /// The latest warnings, oldest first.
    pub warnings: Vec<Warning>,
    /// The connections to other members that are down.
    pub connection_errors: Vec<ConnectionError>,
    /// The open groups, sorted by id.
    pub groups: Vec<Status>,
    /// The groups that the folder stores, but that are not open.
    pub unopened_groups: Vec<u64>,
    /// The open groups of which this host is no longer a member, sorted.
    pub left_groups: Vec<u64>,
    /// The groups that wait for `raftcore found`, sorted. Hosts of 0.1.9 do not send this, and the
    /// tool does not print it.
    #[serde(default)]
    pub unfounded_groups: Vec<u64>,
    /// The groups whose last opening has failed, each with the reason. Hosts of 0.1.9 do not send
    /// this, and the tool prints it only as text.
    #[serde(default)]
    pub failed_openings: BTreeMap<u64, String>,
    /// The option `preferred_leaders`.
    pub preferred_leaders: Vec<u64>,
}

/// A recent warning.
#[derive(Debug, Serialize, Deserialize)]
pub struct Warning {
    /// The id of the group, or zero for the whole host.
    pub group: u64,
    /// The age of the warning.
    pub seconds_ago: u64,
    /// The message.
    pub text: String,
}

/// Why the connection to another host is down.
#[derive(Debug, Serialize, Deserialize)]
pub struct ConnectionError {
    /// The id of the other host.
    pub host: u64,
    /// The age of the error.
    pub seconds_ago: u64,
    /// The message.
    pub text: String,
}

/// A message from the host to the CLI.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reply {
    /// A chunk of a backup, or a sentence about a completed step of a replacement.
    Data(Vec<u8>),
    /// The result of a call, as JSON.
    Done(Vec<u8>),
    /// The error of a call.
    Failed(Error),
}

impl Reply {
    /// Sends the reply.
    pub fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        match self {
            Self::Data(bytes) => write_frame(out, 0, bytes),
            Self::Done(bytes) => write_frame(out, 1, bytes),
            Self::Failed(error) => {
                let mut body = vec![error.kind as u8];
                body.put_bytes(error.reason.as_bytes());
                error.silent.iter().for_each(|host| body.put_u64(*host));
                write_frame(out, 2, &body)
            }
        }
    }

    /// Receives a reply.
    pub fn read(from: &mut dyn Read) -> io::Result<Self> {
        let reply = match read_frame(from, MAX_REPLY_BYTES)? {
            (0, body) => Some(Self::Data(body)),
            (1, body) => Some(Self::Done(body)),
            (2, body) => decode_error(Take(&body)).map(Self::Failed),
            _ => None,
        };
        reply.ok_or_else(|| io::ErrorKind::InvalidData.into())
    }
}

fn decode_error(mut from: Take<'_>) -> Option<Error> {
    use ErrorKind::{CannotContinue, Misuse, NotAccepted, OutcomeUnknown, Rejected};
    let number = from.u8()?;
    let mut kinds = [NotAccepted, CannotContinue, Rejected, Misuse].into_iter();
    let kind = kinds.find(|kind| *kind as u8 == number).unwrap_or(OutcomeUnknown);
    let error = Error::new(kind, from.text()?);
    Some(Error { silent: std::iter::from_fn(|| from.u64()).collect(), ..error })
}

fn write_frame(out: &mut dyn Write, tag: u8, body: &[u8]) -> io::Result<()> {
    let len = u32::try_from(body.len()).map_err(|_| io::ErrorKind::InvalidInput)?;
    let [a, b, c, d] = len.to_le_bytes();
    out.write_all(&[a, b, c, d, tag])?;
    out.write_all(body)
}

fn read_frame(from: &mut dyn Read, max_bytes: u32) -> io::Result<(u8, Vec<u8>)> {
    let mut header = [0; 5];
    from.read_exact(&mut header)?;
    let [len @ .., tag] = header;
    let len = u32::from_le_bytes(len);
    if len > max_bytes {
        return Err(io::ErrorKind::InvalidData.into());
    }
    let mut body = vec![0; len as usize];
    from.read_exact(&mut body)?;
    Ok((tag, body))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(call: Call, groups: usize) -> (Request, Vec<u8>) {
        let request = Request { call, groups: vec![7; groups], timeout: Duration::from_secs(3) };
        let mut bytes = Vec::new();
        request.write(&mut bytes).unwrap();
        (request, bytes)
    }

    #[test]
    fn a_request_round_trips_and_a_truncated_one_is_an_error() {
        let (request, bytes) = sent(Call::ReplaceMember(1, 2, "there:1".into()), MAX_GROUPS);
        assert_eq!(Request::read(&mut &bytes[..]).unwrap(), Some(request));
        assert!((0..bytes.len()).all(|len| Request::read(&mut &bytes[..len]).is_err()));
    }

    #[test]
    fn a_request_beyond_the_limits_is_refused() {
        let (_, many) = sent(Call::Snapshot, MAX_GROUPS + 1);
        assert_eq!(Request::read(&mut &many[..]).unwrap(), None);
        let (_, long) = sent(Call::AddMember(1, "a".repeat(MAX_REQUEST_BYTES as usize)), 1);
        assert!(Request::read(&mut &long[..]).is_err());
    }
}
