//! Inspects and repairs the data folder of a stopped host: which host owns the folder, which
//! groups it keeps, and which commands have failed or are skipped. The `raftcore` CLI uses this
//! module; applications use the methods of [`Host`](crate::Host) and [`Group`](crate::Group).

use std::path::Path;

use raftcore::Storage;
use raftcore_log::Folder;

use crate::engine::failure::Failure;
pub use crate::engine::failure::{CURE_FOR_UNDECODABLE, cure_for_command};
use crate::engine::replay_file::{CRASHES_TO_BLAME, Span, Suspect, read_suspects};
use crate::engine::{
    Failed, GroupId, GroupRecords, HOST_GROUP, HostRecords, Repairs, Unfinished, VerdictRecord,
};
use crate::types::error::Error;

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

/// If a quorum recovery of this data folder is unfinished, returns why its host cannot start.
///
/// # Errors
/// Fails if the log cannot be read.
pub fn unfinished_recovery(folder: &Folder) -> Result<Option<String>, Error> {
    let Ok(storage) = folder.group(HOST_GROUP.0) else { return Ok(None) };
    Ok(Unfinished::read(&storage)?.map(|_| Failure::RecoveryInterrupted.to_string()))
}

/// Returns the member number (Raft node id) that this data folder has stored for `group`, or `None`
/// if the folder holds no member of the group.
///
/// # Errors
/// Fails if the log cannot be read.
pub fn member(folder: &Folder, group: u64) -> Result<Option<u64>, Error> {
    Ok(GroupRecords::read(&folder.group(group)?)?
        .member_identity
        .map(|member_identity| member_identity.member.0))
}

/// Does what [`Host::delete_group`](crate::Host::delete_group) does, to a group that `folder`
/// stores. The next sync of `folder` makes that durable.
///
/// # Errors
/// Fails if the log cannot be read or written.
pub fn delete_group(folder: &Folder, group: u64) -> Result<(), Error> {
    Ok(GroupRecords::leave(folder, GroupId(group))?)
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

/// Returns the failed command that stopped the member, or `None` if there is none or the member has
/// since advanced past that command.
///
/// # Errors
/// Fails if the log cannot be read.
pub fn failed_command(folder: &Folder, group: u64) -> Result<Option<FailedCommand>, Error> {
    let storage = folder.group(group)?;
    let Some(failed) = Repairs::read(&storage)?.failed else { return Ok(None) };
    let command = failed.read_command(&storage)?;
    Ok(Some(FailedCommand { index: failed.command, reason: failed.reason, command }))
}

/// Returns the indexes of the commands that this member is set to skip instead of applying them.
///
/// # Errors
/// Fails if the log cannot be read.
pub fn skipped_commands(folder: &Folder, group: u64) -> Result<Vec<u64>, Error> {
    Ok(Repairs::read(&folder.group(group)?)?.skipped)
}

/// Skips the failed command that stopped the member. Skip a command only if no member has applied
/// it. This function sees only one data folder, so it cannot check that. If one member applies a
/// command and another skips it, their states may differ. The two then ignore each other's Raft
/// messages.
///
/// # Errors
/// Fails if the log cannot be read or written. Fails with
/// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) if the member has not stopped at the
/// command with this index.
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
    Err(Error::not_accepted(reason))
}

/// Lets the member's next replay accept and reject other commands than its last run did. The next
/// sync of `folder` makes that durable.
///
/// # Errors
/// Fails if the log cannot be written.
pub fn accept_replay(folder: &Folder, group: u64) -> Result<(), Error> {
    Ok(VerdictRecord::delete(&folder.group(group)?)?)
}

/// A command that the host was applying when its process last ended. The command may have crashed
/// the process, or may have hung. The same command may have been running at several such process
/// exits.
#[derive(Clone, Debug)]
pub struct Crash {
    /// The id of the group.
    pub group: u64,
    /// Whether the command is considered the cause of the crash. True if the process has died
    /// repeatedly while applying this command, often enough to rule out a coincidence.
    pub is_blamed: bool,
    failed: Failed,
}

impl Crash {
    /// Returns the commands that were being applied when the host's process last ended, at most one
    /// per group. `path` is the path of the data folder `folder`.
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
            // Report the crashing command only if it will be applied again. It will not be if a
            // recovery has replaced its entry, a snapshot covers the entry, or an operator has
            // skipped the command.
            let is_pending = storage.term(entry.index) == Ok(entry.term)
                && storage.snapshot().is_ok_and(|snapshot| snapshot.index() < entry.index)
                && !Repairs::read(&storage)?.skipped.contains(&command);
            let reason = format!(
                "the process has ended {crashes} times while applying this command: either the \
                 command crashes the process, or the process was killed before the command \
                 returned"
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

    /// Stores this crash in the log as a failed command, as if the state machine had reported a
    /// failure. [`skip_command`] can then skip the command.
    ///
    /// # Errors
    /// Fails if the log cannot be read or written.
    pub fn record(&self, folder: &Folder) -> Result<(), Error> {
        Ok(self.failed.write(&folder.group(self.group)?)?)
    }
}
