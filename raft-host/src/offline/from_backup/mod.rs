//! Restores a backup into a data folder. This module validates the arguments and manages the
//! folder's files, and `target` creates the group.

mod target;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};

use raftcore_log::{ErrorKind, Folder, Options};

use crate::engine::{GroupIdentity, HostId, Unread};
use crate::offline::lost_quorum::{needs_stopped_host, unix_micros};
use crate::runtime::{check_members, random};
use crate::types::error::Error;
use crate::types::paths;
use target::Target;

/// A group that was restored from a backup.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Restored {
    /// The id of the group.
    pub group: u64,
    /// The [`At::index`](crate::At::index) of the last restored command.
    pub index: u64,
}

/// Creates the first member of a new cluster from the output of
/// [`Group::backup`](crate::Group::backup). It reads `from` to its end.
///
/// 1. Call this function on the host with the lowest id in `members`, while that host is stopped.
///    To restore more groups, call it again with the same data folder.
/// 2. Start the restored host on its data folder, and the other `members` on empty data folders, in
///    any order. The other members join automatically. A durable state machine starts with an empty
///    database on every host.
///
/// The group serves no commands and no linearizable reads until a majority of `members` has
/// accepted its invitation. It does not wait until they have the state. Give up a host that will
/// not start with [`Group::remove_member`](crate::Group::remove_member).
///
/// The restored group has a much higher term than the original group, and a new identity, so the
/// two groups never mix. Sessions and request ids are restored from the backup.
///
/// If the process crashes during this call, repeat the call. This works even if the first call had
/// completed, provided that no host has run the restored group yet. When restoring several groups,
/// start the host only after the last call.
///
/// ```no_run
/// let members = [(1, "db1:7100"), (2, "db2:7100"), (3, "db3:7100")];
/// let mut file = std::fs::File::open("monday.backup")?;
/// raftcore_host::restore_backup(&mut file, "data".as_ref(), 1, members)?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Errors
/// [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) if the backup is corrupt, truncated, followed by
/// other bytes or in a newer format. The same error is returned if `id` or `members` is invalid, or
/// if the data folder already contains the group or belongs to another host.
/// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) if reading from `from` fails.
/// [`ErrorKind::CannotContinue`](crate::ErrorKind::CannotContinue) if the data folder is in use or
/// its disk fails. A rejected restore changes nothing: if the call created the data folder, it
/// removes the folder again.
pub fn restore_backup<A: Into<String>>(
    from: &mut dyn Read,
    folder: &Path,
    id: u64,
    members: impl IntoIterator<Item = (u64, A)>,
) -> Result<Restored, Error> {
    let members: Vec<_> = members.into_iter().map(|(id, address)| (id, address.into())).collect();
    restore_backups(&mut [from], folder, (id, &members), &[]).map(only)
}

/// For the CLI: runs [`restore_backup`] for several groups atomically. A host that later starts on
/// the data folder finds either all of these groups or none. After an interrupted restore, that
/// host does not create the missing groups as new, empty groups. The results are in the order of
/// `backups`. Unless `chosen` is empty, the backups must be those of these groups, which are
/// sorted.
///
/// # Errors
/// Fails with the same errors as [`restore_backup`].
#[doc(hidden)]
pub fn restore_backups(
    backups: &mut [&mut dyn Read],
    folder: &Path,
    (id, members): (u64, &[(u64, String)]),
    chosen: &[u64],
) -> Result<Vec<Restored>, Error> {
    let members = checked_members(id, members)?;
    let path = paths::folder(folder)?;
    let backups = read_headers(backups)?;
    let mut found: Vec<u64> = backups.iter().map(|it| it.header.group.0).collect();
    found.sort_unstable();
    if !chosen.is_empty() && found != chosen {
        return Err(Error::misuse(format!(
            "the backups are of the groups {found:?}, not {chosen:?}"
        )));
    }
    let before = Contents::of(&path);
    let folder = Folder::open(&path, &Options::default()).map_err(|error| {
        if error.kind != ErrorKind::Locked && !paths::has_log(&path) {
            before.remove_new_files(&path);
            before.remove_new_folders();
        }
        needs_stopped_host(error)
    })?;
    // `before.has_log` was determined before the data folder was locked, so another process may
    // have created a log in the meantime. Count the folder as new only if it also has no groups
    // now.
    let is_new = !before.has_log && folder.groups().is_empty();
    let identity = GroupIdentity(random().max(1));
    let target = Target { host: HostId(id), members: &members, identity, time: unix_micros() };
    let restored = target.restore(backups, &folder);
    if restored.is_err() && is_new {
        // Remove the new files while the data folder is still locked. Remove the folder itself only
        // after closing it, because some systems cannot remove a folder with open files.
        before.remove_new_files(&path);
        drop(folder);
        // On Windows the lock file is left, because it cannot be removed while it is locked. So the
        // removal also fails if another process has locked it meanwhile.
        if cfg!(windows)
            && let [lock] = &before.new_files(&path)[..]
        {
            let _ = fs::remove_file(lock);
        }
        before.remove_new_folders();
    }
    restored
}

/// For the simulator: [`restore_backups`] into an open folder, with a given random number and time.
///
/// # Errors
/// Fails with the same errors as [`restore_backup`].
#[doc(hidden)]
pub fn restore_backups_on(
    backups: &mut [&mut dyn Read],
    folder: &Folder,
    (id, members): (u64, &[(u64, String)]),
    (random, unix_micros): (u64, u64),
) -> Result<Vec<Restored>, Error> {
    let members = &checked_members(id, members)?;
    let identity = GroupIdentity(random.max(1));
    let target = Target { host: HostId(id), members, identity, time: unix_micros };
    target.restore(read_headers(backups)?, folder)
}

/// Like [`restore_backups_on`], but for a single backup.
///
/// # Errors
/// Fails with the same errors as [`restore_backup`].
#[doc(hidden)]
pub fn restore_backup_on(
    from: &mut dyn Read,
    folder: &Folder,
    cluster: (u64, &[(u64, String)]),
    random_and_time: (u64, u64),
) -> Result<Restored, Error> {
    restore_backups_on(&mut [from], folder, cluster, random_and_time).map(only)
}

fn only(mut restored: Vec<Restored>) -> Restored {
    restored.swap_remove(0)
}

fn read_headers<'a>(backups: &'a mut [&mut dyn Read]) -> Result<Vec<Unread<'a>>, Error> {
    backups.iter_mut().map(|from| Unread::new(from)).collect()
}

/// For the CLI: checks `id` and `members` as [`restore_backup`] does.
///
/// # Errors
/// [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) when `id` or `members` is invalid.
#[doc(hidden)]
pub fn check_restored_members(id: u64, members: &[(u64, String)]) -> Result<(), Error> {
    checked_members(id, members).map(drop)
}

fn checked_members(id: u64, given: &[(u64, String)]) -> Result<BTreeMap<u64, String>, Error> {
    let wrong =
        |cause: String| Error::misuse(format!("invalid members for the new cluster: {cause}"));
    let mut members = BTreeMap::new();
    for (host, address) in given {
        if members.insert(*host, address.trim().to_owned()).is_some() {
            return Err(wrong(format!("host {host} is named twice")));
        }
    }
    // Allow non-local addresses in this check. Each host's own options decide later whether it may
    // use them.
    check_members(&members, id, true).map_err(wrong)?;
    match members.keys().next() {
        _ if !members.contains_key(&id) => {
            Err(wrong(format!("this host, {id}, is missing from the list: add it")))
        }
        Some(&lowest) if lowest != id => Err(Error::misuse(format!(
            "restore the backup only on host {lowest}, which has the lowest id. Start host {id} \
             with an empty folder: it joins by itself"
        ))),
        _ => Ok(members),
    }
}

/// What existed at the target folder's path before the restore.
struct Contents {
    has_log: bool,
    /// The file names in the folder; `None` if the folder exists and cannot be listed.
    names: Option<BTreeSet<OsString>>,
    /// The directories on the path to the data folder, including the folder itself, that did not
    /// exist before the restore.
    missing: Vec<PathBuf>,
}

impl Contents {
    fn of(path: &Path) -> Self {
        let is_missing =
            |path: &&Path| !path.as_os_str().is_empty() && fs::symlink_metadata(path).is_err();
        let missing: Vec<_> = path.ancestors().take_while(is_missing).map(Path::to_owned).collect();
        let names = if missing.is_empty() { names_in(path) } else { Some(BTreeSet::new()) };
        Self { has_log: paths::has_log(path), names, missing }
    }

    /// The files that the restore has created.
    fn new_files(&self, path: &Path) -> Vec<PathBuf> {
        let Some((now, before)) = names_in(path).zip(self.names.as_ref()) else {
            return Vec::new();
        };
        now.difference(before).map(|name| path.join(name)).collect()
    }

    /// Best effort: the caller already has an error to report.
    fn remove_new_files(&self, path: &Path) {
        self.new_files(path).iter().for_each(|file| _ = fs::remove_file(file));
    }

    fn remove_new_folders(&self) {
        self.missing.iter().for_each(|folder| _ = fs::remove_dir(folder));
    }
}

fn names_in(path: &Path) -> Option<BTreeSet<OsString>> {
    fs::read_dir(path).ok()?.map(|entry| Some(entry.ok()?.file_name())).collect()
}
