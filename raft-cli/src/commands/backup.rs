//! `backup`.

use std::fs::File;
use std::io::{self, BufReader, IsTerminal, Seek, Write};
use std::path::Path;

use raftcore_host::{BackupInfo, backup_stored_snapshot, check_backup};
use raftcore_log::Folder;
use serde_json::{Value, json};

use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::files::{self, PRIVATE, Partial};
use crate::output::{Output, cell, date, named, table};
use crate::running::Running;
use crate::target::{Target, unreachable};
use crate::terminal::{Progress, confirm, tell};

/// How the names in a folder of backups end.
pub(super) const EXTENSION: &str = "backup";

enum Source {
    Host { running: Running, is_local: bool },
    LastSnapshot(Folder),
}

pub(crate) fn backup(arguments: &Arguments<'_>) -> Result<Output> {
    let (source, groups) = Source::find(arguments)?;
    let infos = match (arguments.path("to"), arguments.path("to-folder"), &groups[..]) {
        (_, Some(folder), _) => source.write_folder(&groups, folder)?,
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
    Ok(Output::new(to_json(&infos)).lines(to_table(&infos)))
}

impl Source {
    fn find(arguments: &Arguments<'_>) -> Result<(Self, Vec<u64>)> {
        match (Target::find(arguments)?, arguments.flag("last-snapshot")) {
            (Target::Running(running), false) => {
                let groups = running.ids()?;
                Ok((Self::Host { running, is_local: arguments.flag("local") }, groups))
            }
            (Target::Stopped(stopped), true) => {
                tell("The commands after the last snapshot are not in this backup.");
                let folder = stopped.read()?;
                let groups = stopped.groups(&folder);
                if groups.is_empty() {
                    return Err(Failure::at(&stopped.path, "the folder has no group"));
                }
                Ok((Self::LastSnapshot(folder), groups))
            }
            (Target::Running(_), true) => {
                Err(unreachable(&arguments.folder(), "the host runs: leave out --last-snapshot"))
            }
            (Target::Stopped(stopped), false) => Err(unreachable(
                &stopped.path,
                "the host does not run: start it, or take only its last snapshot with \
                 --last-snapshot",
            )),
        }
    }

    fn write(&self, group: u64, out: &mut dyn Write) -> Result<u64> {
        let written = match self {
            Self::Host { running, is_local } => running.backup(group, *is_local, out),
            Self::LastSnapshot(folder) => Ok(backup_stored_snapshot(folder, group, out)?),
        };
        // A backup changes nothing, so it has no unknown outcome.
        written.map_err(|it| Failure::failed(format!("no backup of group {group}: {}", it.message)))
    }

    fn write_stream(&self, group: u64, arguments: &Arguments<'_>) -> Result<Output> {
        if arguments.flag("json") || io::stdout().is_terminal() {
            let message = "a backup on standard output needs a pipe or a file, and excludes --json";
            return Err(Failure::usage(message));
        }
        let progress = Progress::start("writing the backup", 1);
        let mut out = progress.counting(io::stdout().lock());
        let index = self.write(group, &mut out)?;
        out.flush().map_err(|error| Failure::at(Path::new("standard output"), error))?;
        drop(out);
        drop(progress);
        tell(&format!("The backup has group {group} up to command {index}."));
        Ok(Output::raw(Vec::new()))
    }

    fn write_file(&self, group: u64, path: &Path, arguments: &Arguments<'_>) -> Result<BackupInfo> {
        match path.symlink_metadata() {
            Ok(found) if found.is_file() => {
                confirm(arguments, &[format!("{} exists, and will be replaced.", path.display())])?;
            }
            Ok(_) => {
                return Err(Failure::at(path, "this is no plain file: name one, or use --to -"));
            }
            Err(_) => {}
        }
        let (partial, file) = Partial::file(path, PRIVATE)?;
        let info = self.fill(group, (file, path), &Progress::start("writing the backup", 1))?;
        partial.publish()?;
        Ok(info)
    }

    fn write_folder(&self, groups: &[u64], path: &Path) -> Result<Vec<BackupInfo>> {
        if path.symlink_metadata().is_ok() {
            return Err(Failure::at(path, "this exists: name a new folder, for example by date"));
        }
        let (partial, mut infos) = (Partial::folder(path)?, Vec::new());
        let progress = Progress::start("writing backups", groups.len());
        for &group in groups {
            let file = partial.path.join(format!("group-{group}.{EXTENSION}"));
            let file = files::create(&file, PRIVATE).map_err(|error| Failure::at(path, error))?;
            infos.push(self.fill(group, (file, path), &progress)?);
            progress.add_group();
        }
        partial.publish()?;
        Ok(infos)
    }

    /// Writes a backup, syncs it, and reads it back.
    fn fill(
        &self,
        group: u64,
        (mut file, path): (File, &Path),
        progress: &Progress,
    ) -> Result<BackupInfo> {
        self.write(group, &mut progress.counting(&file))?;
        file.sync_all().and_then(|()| file.rewind()).map_err(|error| Failure::at(path, error))?;
        check_backup(&mut BufReader::new(file)).map_err(|error| Failure::at(path, error.reason))
    }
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
