//! The errors that stop a group, or one of its background jobs, on this host.

use std::any::Any;
use std::cmp::Ordering;
use std::ops::RangeInclusive;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::{fmt, io};

use raftcore::{Index, StorageError};

use super::ids::{GroupId, HostId};
use crate::types::error::Error;

/// The advice when a member has stopped at a command. The command may have failed because of an
/// earlier difference, and a restart can then erase the only correct state.
pub(crate) const CURE_FOR_STOP: &str = "the members' states may differ, so restart nothing before \
    you read \"A member stops at a command\" in the guide (docs/src/host-repairs.md)";

/// Why a group or one of its background jobs has stopped. The `Display` message names the cause
/// and, where there is one, the remedy.
#[derive(Debug)]
pub(crate) enum Failure {
    Log(raftcore_log::Error),
    Core(raftcore::Error),
    /// Reading or writing a snapshot failed, in the state machine or on the disk.
    Io(io::Error),
    MachineFailed(String),
    MachinePanicked(String),
    NotRestored(io::Error),
    WrongResultCount {
        results: usize,
        commands: usize,
    },
    /// An entry or a snapshot has a format that this release cannot read.
    UnknownFormat,
    /// A durable state machine's `persisted` method returned bytes that are not a mark. A mark is
    /// the metadata that the host passes to `persist`, and `persisted` must return it unchanged.
    UnknownMark,
    /// The database of a durable state machine belongs to another member.
    ForeignState,
    /// A durable state machine holds the state of a different group, whose id is given.
    StateOfGroup(GroupId),
    /// A durable state machine has applied entries that the log does not have.
    StateAhead {
        state: Index,
        log: Index,
    },
    /// The stored snapshot is a stub, and the database lacks the state that it stands for.
    StateLost,
    /// The data folder belongs to another host.
    WrongHost {
        owner: HostId,
        opener: HostId,
    },
    /// The data folder is an outdated copy: another host has seen a later state of the folder. The
    /// string is the message from that other host.
    OldCopy(String),
    /// The cluster gets its first name and new addresses in the same start, as a test copy does.
    NamedCopy,
    /// The restore of a backup into this folder did not finish.
    RestoreInterrupted,
    /// The recovery of a lost quorum started in this folder and did not finish.
    RecoveryInterrupted,
    /// This member was removed, and the removal is final.
    Removed,
    /// The application has closed the group.
    Closed,
    /// The group has been upgraded to a later state machine version than the application supports.
    TooOld {
        group: u32,
        supported: u32,
    },
    /// The state machine failed on the command with index `command`. A log entry can hold several
    /// commands; `place` is this command's position within its entry.
    InCommand {
        command: u64,
        place: u32,
        cause: Box<Self>,
    },
    InEntry(Index, Box<Self>),
    /// The replay of `commands` has not rejected the same ones as the member's last run. Only the
    /// difference of the two counts has a meaning.
    VerdictsChanged {
        commands: RangeInclusive<u64>,
        rejected_before: u64,
        rejected_now: u64,
    },
}

impl Failure {
    /// Whether the cause is a lack of space in the host's folder.
    pub(crate) fn is_disk_full(&self) -> bool {
        let error = match self {
            Self::Log(error) => Some(error),
            Self::Io(error) => error.get_ref().and_then(|source| source.downcast_ref()),
            _ => None,
        };
        error.is_some_and(|error| error.kind == raftcore_log::ErrorKind::Full)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Log(error) => error.fmt(f),
            Self::Core(error) => error.fmt(f),
            Self::Io(error) => error.fmt(f),
            Self::MachineFailed(reason) => write!(f, "the state machine failed: {reason}"),
            Self::MachinePanicked(text) => write!(f, "the state machine panicked: {text}"),
            Self::NotRestored(error) => write!(f, "the state was not restored: {error}"),
            Self::WrongResultCount { results, commands } => {
                write!(f, "the state machine returned {results} results for {commands} commands")
            }
            Self::UnknownFormat => f.write_str(
                "the group has data in a format that this release does not know: upgrade this host",
            ),
            Self::UnknownMark => f.write_str(
                "the state machine returned an unknown mark: `persisted` must return the bytes \
                 that `persist` was given",
            ),
            Self::ForeignState => f.write_str(
                "the state machine has the state of another member: check the folder's path and \
                 volume first. Only if the other members or a restored folder have your data, \
                 move its database aside",
            ),
            Self::StateOfGroup(group) => write!(
                f,
                "the state machine's database belongs to group {group}: give each group its own \
                 database"
            ),
            Self::StateAhead { state, log } => write!(
                f,
                "the state machine's database has applied entry {state}, which the log in this \
                 folder does not have (it ends at entry {log}). Use the folder that belongs to \
                 this database. If that folder is lost, the database may be the only copy of your \
                 data: follow \"Replace a lost disk\" in the guide (docs/src/host-members.md)"
            ),
            Self::StateLost => f.write_str(
                "the state machine's database is empty or too old, and with `snapshots_on_demand` \
                 the folder has no copy. Check the database's path and volume. If it is lost, \
                 follow \"A lost database\" in the guide (docs/src/host-on-demand.md)",
            ),
            Self::WrongHost { owner, opener } => write!(
                f,
                "this folder belongs to host {owner}, not to host {opener}: correct the id or the \
                 folder"
            ),
            Self::OldCopy(reason) => f.write_str(reason),
            Self::NamedCopy => f.write_str(
                "this folder last ran without a `cluster` name, at other addresses. A copy would \
                 stop the original hosts: restore a backup instead. If this is no copy, start \
                 the host once without the name, and then with it",
            ),
            Self::RestoreInterrupted => f.write_str(
                "the restore of a backup into this folder was interrupted: stop the host, and \
                 restore the backup again",
            ),
            Self::RecoveryInterrupted => f.write_str(
                "a quorum recovery was interrupted in this data folder, or has set this folder \
                 aside as a backup: run the recovery again, with the same reports or folders",
            ),
            // examples/host/store-axum/src/main.rs matches the prefix "this host was removed".
            Self::Removed => f.write_str(
                "this host was removed from the group. To rejoin, add it again, move any database \
                 aside, then restart it or close and reopen the group",
            ),
            Self::Closed => f.write_str("the group is closed"),
            Self::TooOld { group, supported } => write!(
                f,
                "this program is too old: the group's state machine has version {group}, and it \
                 supports only {supported}. Start the newer program"
            ),
            Self::InCommand { command, cause, .. } => {
                let reason = cause.to_string();
                write!(f, "command {command} cannot be applied")?;
                if let Some(cure) = cure_for_command(*command, &reason) {
                    write!(f, " ({cure})")?;
                }
                write!(f, ": {reason}")
            }
            Self::InEntry(index, cause) => write!(f, "entry {index}: {cause}"),
            Self::VerdictsChanged { commands, rejected_before, rejected_now } => {
                write_changed_verdicts(f, commands, *rejected_before, *rejected_now)
            }
        }
    }
}

/// The first step comes early, because C's messages are cut off after 255 bytes.
fn write_changed_verdicts(
    f: &mut fmt::Formatter<'_>,
    commands: &RangeInclusive<u64>,
    before: u64,
    now: u64,
) -> fmt::Result {
    let change = match now.cmp(&before) {
        Ordering::Greater => format!("rejects {} more", now - before),
        Ordering::Less => format!("accepts {} more", before - now),
        Ordering::Equal => "rejects other ones".to_owned(),
    };
    write!(
        f,
        "of the commands {} to {}, this program {change} than the member's last run did. If this \
         is a new release, start the program that ran last. Then give the change a version. Or \
         take snapshots before it: pause the writes until all members have the change, and first \
         run `raftcore verify`, `raftcore snapshot` on every member, `verify` again and \
         `snapshot` again. Or run `raftcore log accept FOLDER`, which keeps this program's \
         verdicts and can lose acknowledged commands. If this is the previous program, the record \
         came from the faulty release, as from its replay of the last batch. `log accept` is then \
         right. But it can undo what clients have written through that release, and a database \
         keeps the verdicts that it has stored: in both cases, read the guide first. Finally run \
         `raftcore verify`. If `apply` has not changed, restart no other member: it may not be \
         deterministic. See \"A changed `apply`\" in the guide (docs/src/host-repairs.md)",
        commands.start(),
        commands.end()
    )
}

/// The advice when the state machine cannot decode a command.
pub const CURE_FOR_UNDECODABLE: &str = "it may have been acknowledged, so start a program that \
    knows it, such as the one that proposed it";

/// Returns advice for a command at which the state machine has failed, or `None` if `reason` has
/// its own.
///
/// This function searches the text, because state machines report only a string through the C ABI,
/// and a data folder stores only that string.
#[must_use]
pub fn cure_for_command(command: u64, reason: &str) -> Option<&'static str> {
    // These words come from python/raftcore/_host/sqlite.
    if reason.contains(". Do not skip a command: ") {
        return None;
    }
    // These words come from raft-host/src/typed/machine.rs, python/src/host/machine.rs,
    // bindings/go/host/typed.go and include/raftcore/typed.hpp.
    if reason.contains(&format!("command {command} cannot be decoded")) {
        return Some(CURE_FOR_UNDECODABLE);
    }
    // A lack of file descriptors can stop every member at a healthy command. These are the system's
    // words for it, and the second text is musl's.
    let reason = reason.to_lowercase();
    if reason.contains("too many open files") || reason.contains("no file descriptors available") {
        return Some("raise the limit of open files, and restart the program");
    }
    Some(CURE_FOR_STOP)
}

impl From<raftcore_log::Error> for Failure {
    fn from(error: raftcore_log::Error) -> Self {
        Self::Log(error)
    }
}

impl From<raftcore::Error> for Failure {
    fn from(error: raftcore::Error) -> Self {
        Self::Core(error)
    }
}

impl From<StorageError> for Failure {
    fn from(error: StorageError) -> Self {
        Self::Core(error.into())
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl From<&Failure> for Error {
    fn from(failure: &Failure) -> Self {
        Self::stopped(failure.to_string())
    }
}

/// Runs `act`, which calls the state machine. A panic in `act` is returned as a failure, and does
/// not end the thread.
pub(crate) fn guarded<T>(act: impl FnOnce() -> T) -> Result<T, Failure> {
    let result = catch_unwind(AssertUnwindSafe(act));
    result.map_err(|panic| Failure::MachinePanicked(panic_text(&*panic)))
}

pub(crate) fn panic_text(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or_default().to_owned()
}
