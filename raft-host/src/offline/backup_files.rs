//! Checks a backup, and writes one from the last snapshot of a stopped host.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::time::Duration;

use raftcore::Storage;
use raftcore_log::Folder;

use crate::engine::{Opened, Source, Unread};
use crate::types::error::Error;

/// The metadata of a backup.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct BackupInfo {
    /// The id of the group.
    pub group: u64,
    /// The [`At::index`](crate::At::index) of the last command in the backup.
    pub index: u64,
    /// The state machine version that was active when the backup was taken. The application that
    /// restores the backup must support this version.
    pub machine_version: u32,
    /// The term of the member that took the backup.
    pub term: u64,
    /// The Unix time of the backup, by the clock of the member that took it. For a backup made from
    /// a stopped host's last snapshot, this is the time of the snapshot's last command.
    pub time: Duration,
    /// The size of the state, as the state machine's `save` wrote it.
    pub state_bytes: u64,
}

/// Reads a backup to the end of the stream, and checks it as
/// [`restore_backup`](crate::restore_backup) does. It does not call a state machine.
///
/// # Errors
/// Returns [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) when the backup is corrupt, truncated,
/// followed by other bytes or in a newer format. Returns
/// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when reading `from` fails.
pub fn check_backup(from: &mut dyn Read) -> Result<BackupInfo, Error> {
    let mut backup = Unread::new(from)?.open()?;
    let mut state_bytes = 0;
    backup.copy(|block| {
        state_bytes += block.len() as u64;
        Ok(())
    })?;
    let Opened { header, state, .. } = backup;
    Ok(BackupInfo {
        group: header.group.0,
        index: state.commands,
        machine_version: state.machine_version,
        term: header.term.0,
        time: Duration::from_micros(header.time),
        state_bytes,
    })
}

/// For the CLI: the group of a backup, and the hosts that it had, each with whether it was a
/// permanent learner. Reads only the start of the backup.
#[doc(hidden)]
pub fn backup_members(from: &mut dyn Read) -> Option<(u64, BTreeMap<u64, bool>)> {
    let Opened { header, state, .. } = Unread::new(from).ok()?.open().ok()?;
    let staying = state.members.iter().filter(|it| it.leaving.is_none());
    Some((header.group.0, staying.map(|it| (it.host.0, it.never_votes)).collect()))
}

/// For the CLI: whether the group has a snapshot that [`backup_stored_snapshot`] can write.
#[doc(hidden)]
#[must_use]
pub fn has_snapshot(folder: &Folder, group: u64) -> bool {
    folder.group(group).is_ok_and(|it| it.snapshot().is_ok_and(|stored| !stored.is_empty()))
}

/// For the CLI: writes a backup of the last snapshot in a stopped host's data folder, and returns
/// the backup's index and time. Commands after that snapshot are not in the backup.
///
/// # Errors
/// Returns `CannotContinue` when the data folder does not contain the group. Returns
/// `NotAccepted` when the group has no snapshot, or when the disk or `out` fails.
#[doc(hidden)]
pub fn backup_stored_snapshot(
    folder: &Folder,
    group: u64,
    out: &mut dyn Write,
) -> Result<(u64, Duration), Error> {
    let mut source = Source::open(&folder.group(group)?, 0)?;
    let time = Duration::from_micros(source.backdate()?);
    Ok((source.write(out)?, time))
}
