//! The command `backup`.

use std::fs::File;
use std::io::{self, BufReader, IsTerminal, Seek, Write};
use std::path::Path;
use std::time::Duration;

use raftcore_host::engine::stored_groups;
use raftcore_host::{BackupInfo, ErrorDetail, backup_stored_snapshot, check_backup, has_snapshot};
use raftcore_log::Folder;
use serde_json::{Value, json};

use crate::arguments::Arguments;
use crate::contents::{self, Contents, Fingerprint};
use crate::failure::{Failure, Result};
use crate::files::{self, PRIVATE, Partial};
use crate::folder::unreachable;
use crate::output::{Output, all_named, cell, date, named, table};
use crate::running::Running;
use crate::target::Target;
use crate::terminal::{Progress, confirm, tell};

/// The file extension of the backups in a folder of backups.
pub(super) const EXTENSION: &str = "backup";

pub(super) fn file_name(group: u64) -> String {
    format!("group-{group}.{EXTENSION}")
}

enum Source {
    Host { running: Running, is_local: bool },
    LastSnapshot(Folder),
}

pub(crate) fn backup(arguments: &Arguments<'_>) -> Result<Output> {
    let (source, groups, unreadable) = Source::find(arguments)?;
    let unopened = source.unopened(arguments);
    if arguments.path("to").is_some() && !unopened.is_empty() {
        tell(&format!("Warning: the folder also stores unopened {}.", named("group", unopened)));
    }
    let infos = match (arguments.path("to"), arguments.path("to-folder"), &groups[..]) {
        (_, Some(folder), _) => {
            source.check_complete(&groups, unopened)?;
            source.write_folder(&groups, folder)?
        }
        (_, _, []) => return Err(Failure::failed("the host has not opened any group yet")),
        (Some(path), _, &[group]) if path == Path::new("-") => {
            return source.write_stream(group, arguments);
        }
        (Some(path), _, &[group]) => vec![source.write_file(group, path, arguments)?],
        _ => {
            let groups = named("group", &groups);
            return Err(Failure::usage(format!(
                "a file holds one group, and the host has {groups}: choose one with --group, or \
                 use --to-folder"
            )));
        }
    };
    Ok(Output::new(to_json(&infos)).lines(to_table(&infos)).failing(unreadable))
}

/// Whether a damaged folder has an intact snapshot of the group. Says so if it is only a stub.
fn can_back_up(folder: &Folder, group: u64) -> bool {
    let Err(error) = backup_stored_snapshot(folder, group, &mut io::sink()) else { return true };
    if error.detail == Some(ErrorDetail::SnapshotIsStub) {
        tell(&format!("Warning: {}.", error.reason));
    }
    false
}

impl Source {
    /// Also returns the groups to back up, and a failure for those that damage has made unreadable.
    fn find(arguments: &Arguments<'_>) -> Result<(Self, Vec<u64>, Option<Failure>)> {
        match (Target::find(arguments)?, arguments.flag("last-snapshot")) {
            (Target::Running(running), false) => {
                let mut groups = running.ids_where(|_| true);
                if arguments.groups().is_empty() && arguments.path("to-folder").is_some() {
                    skip_left(&mut groups, &running)?;
                }
                Ok((Self::Host { running, is_local: arguments.flag("local") }, groups, None))
            }
            (Target::Stopped(stopped), true) => {
                tell("The commands after the last snapshot are not in this backup.");
                tell("The backup's time is that of the last command in the snapshot.");
                let (folder, damage) = stopped.read_snapshots()?;
                let is_all = arguments.groups().is_empty();
                let mut groups =
                    if is_all { stored_groups(&folder) } else { stopped.groups(&folder) };
                if groups.is_empty() {
                    return Err(Failure::at(&stopped.path, "the folder has no group"));
                }
                let Some(damage) = damage else {
                    return Ok((Self::LastSnapshot(folder), groups, None));
                };
                tell(&format!("Warning: {damage}. Later snapshots and groups may be missing."));
                let is_one_file = arguments.path("to").is_some() && groups.len() > 1;
                let is_lost = |group: &mut u64| !is_one_file && !can_back_up(&folder, *group);
                let lost: Vec<u64> = groups.extract_if(.., is_lost).collect();
                let failure = match &lost[..] {
                    [] if is_all && stopped.snapshot_files() > groups.len() => {
                        Some("some groups".into())
                    }
                    [] => None,
                    _ => Some(all_named("group", &lost)),
                };
                match failure.map(|it| Failure::failed(format!("found no intact snapshot of {it}")))
                {
                    Some(failure) if groups.is_empty() => Err(failure),
                    failure => Ok((Self::LastSnapshot(folder), groups, failure)),
                }
            }
            (Target::Running(_), true) => {
                Err(unreachable(&arguments.folder(), "the host is running: omit --last-snapshot"))
            }
            (Target::Stopped(stopped), false) => Err(unreachable(
                &stopped.path,
                "the host is not running: start it, or take only its last snapshot with \
                 --last-snapshot",
            )),
        }
    }

    /// Returns the groups that the data folder stores, but that the running host has not opened.
    /// Returns none if the user chose groups with `--group`.
    fn unopened(&self, arguments: &Arguments<'_>) -> &[u64] {
        match self {
            Self::Host { running, .. } if arguments.groups().is_empty() => {
                &running.status.unopened_groups
            }
            _ => &[],
        }
    }

    /// Fails if the backup would be incomplete, because some groups are not open, have stopped, or
    /// have no snapshot. The error lists those groups.
    fn check_complete(&self, groups: &[u64], unopened: &[u64]) -> Result<()> {
        let obstacles = match self {
            Self::Host { running, .. } => vec![
                ("the program has not opened", unopened.to_vec()),
                ("an error has stopped", stopped(running, groups)),
            ],
            Self::LastSnapshot(folder) => {
                let lacking = groups.iter().copied().filter(|it| !has_snapshot(folder, *it));
                vec![("there is no snapshot of", lacking.collect())]
            }
        };
        let found = obstacles.iter().filter(|(_, groups)| !groups.is_empty());
        let causes: Vec<_> = found
            .map(|(cause, groups)| format!("{cause} {}", all_named("group", groups)))
            .collect();
        if !causes.is_empty() {
            return Err(incomplete(&causes.join(", and ")));
        }
        if groups.is_empty() {
            return Err(Failure::failed("the host has not opened any group yet"));
        }
        Ok(())
    }

    /// Writes one group's backup to `out`, and returns the index of its last command. If the backup
    /// is made from a stopped host's last snapshot, also returns the time of that snapshot.
    fn write(
        &self,
        group: u64,
        out: impl Write,
        progress: &Progress,
    ) -> Result<(u64, Option<Duration>)> {
        let out = &mut progress.counting(out);
        let written = match self {
            Self::Host { running, is_local } => {
                progress.await_snapshot();
                running.backup(group, *is_local, out).map(|index| (index, None))
            }
            Self::LastSnapshot(folder) => backup_stored_snapshot(folder, group, out)
                .map(|(index, time)| (index, Some(time)))
                .map_err(Failure::from),
        };
        // A backup changes nothing, so report a plain failure instead of an unknown outcome.
        written.map_err(|it| Failure::failed(format!("no backup of group {group}: {}", it.message)))
    }

    fn write_stream(&self, group: u64, arguments: &Arguments<'_>) -> Result<Output> {
        if arguments.flag("json") || io::stdout().is_terminal() {
            let message = "a backup on standard output needs a pipe or a file, and cannot be used \
                           with --json";
            return Err(Failure::usage(message));
        }
        let progress = Progress::start("writing the backup", 1);
        let mut out = io::stdout().lock();
        let (index, time) = self.write(group, &mut out, &progress)?;
        out.flush().map_err(|error| Failure::at(Path::new("standard output"), error))?;
        drop(out);
        drop(progress);
        let time = time.map(|it| format!(", of {}", date(it.as_secs() as i64))).unwrap_or_default();
        tell(&format!("The backup contains group {group} up to command {index}{time}."));
        Ok(Output::raw(Vec::new()))
    }

    fn write_file(&self, group: u64, path: &Path, arguments: &Arguments<'_>) -> Result<BackupInfo> {
        match path.symlink_metadata() {
            Ok(found) if found.is_file() => {
                confirm(arguments, &[format!("{} exists, and will be replaced.", path.display())])?;
            }
            Ok(_) => {
                return Err(Failure::at(
                    path,
                    "not a regular file: pass a regular file to --to, or use `--to -` for \
                     standard output",
                ));
            }
            Err(_) => {}
        }
        let (partial, file) = Partial::file(path, PRIVATE)?;
        files::settle(files::parent(path))?;
        let info = self.fill(group, (&file, path), &Progress::start("writing the backup", 1))?;
        partial.publish()?;
        Ok(info)
    }

    /// Writes the backups into a temporary folder, and renames that folder to `path` when it is
    /// complete. Never replaces an existing folder.
    fn write_folder(&self, groups: &[u64], path: &Path) -> Result<Vec<BackupInfo>> {
        // An earlier `backup` command may have been killed after it renamed its folder, but before
        // it synced the parent folder. Sync the parent folder now, to make that rename durable.
        files::settle(files::parent(path))?;
        if path.symlink_metadata().is_ok() {
            let is_set = matches!(Contents::read(path), Ok(Some(_)));
            let what = if is_set { " and holds a complete backup" } else { "" };
            let cause =
                format!("the path already exists{what}: name a new folder, for example by date");
            return Err(Failure::at(path, cause));
        }
        let partial = Partial::folder(path)?;
        let failed = |error| Failure::at(path, error);
        // Start by creating an empty `contents.txt`, the list of backup files. Otherwise a crash
        // could leave an incomplete backup folder without a list. `restore` would accept that
        // folder, because it reads stored backups without a list too.
        let mut list =
            files::create(&partial.path.join(contents::FILE), PRIVATE).map_err(failed)?;
        files::sync_folder(&partial.path).map_err(failed)?;
        let mut contents = Contents::default();
        let mut infos = Vec::new();
        let progress = Progress::start("writing backups", groups.len());
        for (place, &group) in groups.iter().enumerate() {
            let name = file_name(group);
            let file = files::create(&partial.path.join(&name), PRIVATE).map_err(failed)?;
            let info = self.fill(group, (&file, path), &progress);
            infos.push(info.map_err(|failure| with_untried(failure, &groups[place + 1..]))?);
            contents.0.insert(name, Fingerprint::of(&file).map_err(failed)?);
            progress.add_group();
        }
        list.write_all(contents.encode().as_bytes())
            .and_then(|()| list.sync_all())
            .map_err(failed)?;
        // Windows does not rename a folder with open files.
        drop(list);
        partial.publish()?;
        Ok(infos)
    }

    /// Writes a backup, syncs it, and reads it back.
    fn fill(
        &self,
        group: u64,
        (mut file, path): (&File, &Path),
        progress: &Progress,
    ) -> Result<BackupInfo> {
        self.write(group, file, progress)?;
        file.sync_all().and_then(|()| file.rewind()).map_err(|error| Failure::at(path, error))?;
        check_backup(&mut BufReader::new(file)).map_err(|error| Failure::at(path, error.reason))
    }
}

/// Removes from `groups` every group that this host has left. Such a group can be in the list
/// because the application still has it open.
fn skip_left(groups: &mut Vec<u64>, running: &Running) -> Result<()> {
    let left = &running.status.left_groups;
    if left.is_empty() {
        return Ok(());
    }
    groups.retain(|group| left.binary_search(group).is_err());
    let cause = format!("this host is no longer a member of {}", all_named("group", left));
    if groups.is_empty() {
        return Err(incomplete(&cause));
    }
    tell(&format!("Warning: the backup omits some open groups, because {cause}."));
    Ok(())
}

/// Returns those of `groups` that have stopped on this host. `groups` must be sorted.
fn stopped(running: &Running, groups: &[u64]) -> Vec<u64> {
    let mut stopped = running.ids_where(|it| it.stopped.is_some());
    stopped.retain(|group| groups.binary_search(group).is_ok());
    stopped
}

fn incomplete(cause: &str) -> Failure {
    Failure::failed(format!(
        "no backup was made, because {cause}. Run the backup on a member where all groups are \
         running, or choose groups with --group"
    ))
}

/// Extends the error message with the groups whose backup was not attempted. The backup stops at
/// the first failure, because every further group might also wait for a full timeout.
fn with_untried(mut failure: Failure, untried: &[u64]) -> Failure {
    failure.message += ". The backup folder was not created";
    if !untried.is_empty() {
        failure.message += &format!("; not tried: {}", all_named("group", untried));
    }
    failure
}

fn entry(info: &BackupInfo) -> Value {
    json!({
        "group": info.group, "index": info.index, "version": info.machine_version,
        "state_bytes": info.state_bytes, "time": date(info.time.as_secs() as i64),
    })
}

pub(super) fn to_json(infos: &[BackupInfo]) -> Value {
    json!({ "groups": infos.iter().map(entry).collect::<Value>() })
}

pub(super) fn to_table(infos: &[BackupInfo]) -> Vec<String> {
    let header = ["group", "index", "version", "state_bytes", "time"];
    table(header, infos.iter().map(entry).map(|entry| header.map(|field| cell(&entry[field]))))
}
