//! The folder of a host that does not run: whose it is, and its failed and skipped commands. The
//! tool `raftcore` uses it; programs use the calls of [`Group`](crate::Group).

use raftcore_log::Folder;

use crate::engine::{GroupRecords, HOST_GROUP, HostRecords, Repairs};
use crate::error::{Error, ErrorKind};

/// Returns the host that the folder belongs to, and why it was refused as an old copy, if it was.
///
/// # Errors
/// Those of the log.
pub fn owner(folder: &Folder) -> Result<(Option<u64>, Option<String>), Error> {
    let Ok(storage) = folder.group(HOST_GROUP.0) else { return Ok((None, None)) };
    let HostRecords { owner, refusal, .. } = HostRecords::read(&storage)?;
    Ok((owner.map(|owner| owner.0), refusal))
}

/// Returns the folder's member number in a group, if it is a member.
///
/// # Errors
/// Those of the log.
pub fn member(folder: &Folder, group: u64) -> Result<Option<u64>, Error> {
    Ok(GroupRecords::read(&folder.group(group)?)?.seat.map(|seat| seat.member.0))
}

/// The command at which a member has stopped.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FailedCommand {
    /// Its [`At::index`](crate::At::index).
    pub index: u64,
    /// What the state machine has reported.
    pub reason: String,
    /// What the state machine was given.
    pub command: Vec<u8>,
}

/// Returns the command at which the member has stopped, unless it has got past it since.
///
/// # Errors
/// Those of the log.
pub fn failed_command(folder: &Folder, group: u64) -> Result<Option<FailedCommand>, Error> {
    let storage = folder.group(group)?;
    let Some(failed) = Repairs::read(&storage)?.failed else { return Ok(None) };
    let command = failed.read_command(&storage)?;
    Ok(Some(FailedCommand { index: failed.command, reason: failed.reason, command }))
}

/// Returns the indexes of the commands that the member skips.
///
/// # Errors
/// Those of the log.
pub fn skipped_commands(folder: &Folder, group: u64) -> Result<Vec<u64>, Error> {
    Ok(Repairs::read(&folder.group(group)?)?.skipped)
}

/// Skips the command at which the member has stopped. It cannot ask the other members: if one has
/// applied the command, the two will not run together.
///
/// # Errors
/// Those of the log; [`ErrorKind::NotAccepted`] when the member has not stopped at this command.
pub fn skip_command(folder: &Folder, group: u64, index: u64) -> Result<(), Error> {
    let storage = folder.group(group)?;
    let Repairs { skipped, failed } = Repairs::read(&storage)?;
    let reason = match failed.map(|failed| failed.command) {
        _ if skipped.contains(&index) => return Ok(()),
        Some(failed) if failed == index => {
            return Repairs::add_skipped(&storage, &skipped, &[index]).map(drop);
        }
        Some(failed) => format!("this member has stopped at command {failed}, not at {index}"),
        None => "this member has not stopped at a command: skip it on one that has".to_owned(),
    };
    Err(Error::new(ErrorKind::NotAccepted, reason))
}
