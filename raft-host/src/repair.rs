//! Inspects and repairs the folder of a stopped host: its owner, and its failed and skipped
//! commands. The `raftcore` CLI uses this module; programs use the methods of
//! [`Group`](crate::Group).

use std::path::Path;

use raftcore::Storage;
use raftcore_log::Folder;

pub use crate::engine::cure_if_undecodable;
use crate::engine::{Failed, GroupRecords, HOST_GROUP, HostRecords, Repairs};
use crate::error::{Error, ErrorKind};
use crate::replay::{CRASHES_TO_BLAME, Span, Suspect, read_suspects};

/// Returns the id of the host that the folder belongs to. If the folder was refused as an outdated
/// copy of that host's data, also returns the reason.
///
/// # Errors
/// Fails if the log cannot be read.
pub fn owner(folder: &Folder) -> Result<(Option<u64>, Option<String>), Error> {
    let Ok(storage) = folder.group(HOST_GROUP.0) else { return Ok((None, None)) };
    let HostRecords { owner, refusal, .. } = HostRecords::read(&storage)?;
    Ok((owner.map(|owner| owner.0), refusal))
}

/// Returns the folder's member number in a group, if it is a member.
///
/// # Errors
/// Fails if the log cannot be read.
pub fn member(folder: &Folder, group: u64) -> Result<Option<u64>, Error> {
    Ok(GroupRecords::read(&folder.group(group)?)?
        .member_identity
        .map(|member_identity| member_identity.member.0))
}

/// A command that the state machine failed to apply, which stopped the member.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FailedCommand {
    /// The command's [`At::index`](crate::At::index).
    pub index: u64,
    /// The error message from the state machine.
    pub reason: String,
    /// The bytes of the command.
    pub command: Vec<u8>,
}

/// Returns the command at which the member has stopped, unless it has advanced past it since.
///
/// # Errors
/// Fails if the log cannot be read.
pub fn failed_command(folder: &Folder, group: u64) -> Result<Option<FailedCommand>, Error> {
    let storage = folder.group(group)?;
    let Some(failed) = Repairs::read(&storage)?.failed else { return Ok(None) };
    let command = failed.read_command(&storage)?;
    Ok(Some(FailedCommand { index: failed.command, reason: failed.reason, command }))
}

/// Returns the indexes of the commands that the member skips.
///
/// # Errors
/// Fails if the log cannot be read.
pub fn skipped_commands(folder: &Folder, group: u64) -> Result<Vec<u64>, Error> {
    Ok(Repairs::read(&folder.group(group)?)?.skipped)
}

/// Skips the command at which the member has stopped. This cannot query the other members: if one
/// has applied the command, the two will ignore each other.
///
/// # Errors
/// Errors of the log; [`ErrorKind::NotAccepted`] when the member has not stopped at this command.
pub fn skip_command(folder: &Folder, group: u64, index: u64) -> Result<(), Error> {
    let storage = folder.group(group)?;
    let Repairs { skipped, failed } = Repairs::read(&storage)?;
    let reason = match failed.map(|failed| failed.command) {
        _ if skipped.contains(&index) => return Ok(()),
        Some(failed) if failed == index => {
            return Repairs::add_skipped(&storage, &skipped, &[index]).map(drop);
        }
        Some(failed) => format!("this member has stopped at command {failed}, not at {index}"),
        None => "this member has not stopped at a command: skip the command on a member that has \
             stopped at it"
            .to_owned(),
    };
    Err(Error::new(ErrorKind::NotAccepted, reason))
}

/// A command that the host was applying when its process last ended, one or more times: the command
/// crashed the process, or never returned.
#[derive(Clone, Debug)]
pub struct Crash {
    /// The id of the group.
    pub group: u64,
    /// Whether the process has ended during this command often enough to rule out an unrelated
    /// crash.
    pub is_blamed: bool,
    failed: Failed,
}

impl Crash {
    /// Returns at most one crash for each group of the folder at this path.
    ///
    /// # Errors
    /// Fails if the log cannot be read.
    pub fn find_all(folder: &Folder, path: &Path) -> Result<Vec<Self>, Error> {
        let Ok(host) = folder.group(HOST_GROUP.0) else { return Ok(Vec::new()) };
        let suspects = HostRecords::read(&host)?.own.and_then(|own| read_suspects(path, own.start));
        let mut all = Vec::new();
        for (group, Suspect { span, crashes }) in suspects.unwrap_or_default() {
            let Span::Command { command, entry, place } = span else { continue };
            let Ok(storage) = folder.group(group) else { continue };
            // A snapshot, a recovery or a skipped command may have made the crash record obsolete.
            let is_pending = storage.term(entry.index) == Ok(entry.term)
                && storage.snapshot().is_ok_and(|snapshot| snapshot.index() < entry.index)
                && !Repairs::read(&storage)?.skipped.contains(&command);
            let reason = format!(
                "the process has ended {crashes} times in this command: it crashes, or it was \
                 killed before the command returned"
            );
            let failed = Failed { command, entry: entry.index, place, reason };
            all.extend(is_pending.then_some(Self {
                group,
                is_blamed: crashes >= CRASHES_TO_BLAME,
                failed,
            }));
        }
        Ok(all)
    }

    /// The [`At::index`](crate::At::index) of the command.
    #[must_use]
    pub const fn index(&self) -> u64 {
        self.failed.command
    }

    /// Reads the command from the log.
    ///
    /// # Errors
    /// Fails if the log cannot be read.
    pub fn read(&self, folder: &Folder) -> Result<FailedCommand, Error> {
        let command = self.failed.read_command(&folder.group(self.group)?)?;
        Ok(FailedCommand { index: self.index(), reason: self.failed.reason.clone(), command })
    }

    /// Records this as the command at which the member has stopped, for [`skip_command`].
    ///
    /// # Errors
    /// Fails if the log cannot be read or written.
    pub fn record(&self, folder: &Folder) -> Result<(), Error> {
        Ok(self.failed.write(&folder.group(self.group)?)?)
    }
}
