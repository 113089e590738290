//! `restore`.

use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, BufReader, IsTerminal, Read, Seek};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use raftcore_host::check_restored_members;
use raftcore_host::{BackupInfo, Restored, check_backup, restore_backup, restore_backup_on};
use raftcore_log::{Folder, Options};
use serde_json::{Value, json};

use super::backup::{EXTENSION, to_json, to_table};
use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::{Output, named};
use crate::system;
use crate::target::check_unused;
use crate::terminal::{Progress, confirm};

/// A backup. It is opened while the process is still the user who may read it.
struct Input {
    path: PathBuf,
    /// `None` for standard input.
    file: Option<File>,
}

pub(crate) fn restore(arguments: &Arguments<'_>) -> Result<Output> {
    let inputs = open(&arguments.value::<PathBuf>("from"))?;
    if arguments.flag("check") {
        let infos = check(&inputs)?;
        return Ok(Output::new(to_json(&infos)).lines(to_table(&infos)).line("All is intact."));
    }
    let (host, members) = (arguments.value("id"), arguments.values("member"));
    check_restored_members(host, &members).map_err(|error| Failure::usage(error.reason))?;
    let folder = arguments.folder();
    check_unused(&folder)?;
    // A stream can be read only once. The library checks it before it changes anything, too.
    let infos = if inputs.iter().all(Input::is_plain_file) { check(&inputs)? } else { Vec::new() };
    let mut lines = if infos.is_empty() { Vec::new() } else { to_table(&infos) };
    lines.push("The new cluster has each group up to the index of its backup.".to_owned());
    lines.push("Later commands are lost, also acknowledged ones.".to_owned());
    lines.push("Stop all old hosts first: those that run go on acknowledging writes.".to_owned());
    if let Err(failure) = confirm(arguments, &lines) {
        return Ok(Output::new(to_json(&infos)).failing(Some(failure)));
    }
    system::become_owner(&folder)?;
    let restored = write(&inputs, &folder, (host, &members))?;
    let groups = restored.iter().map(|it| json!({ "group": it.group, "index": it.index }));
    let ids: Vec<u64> = restored.iter().map(|it| it.group).collect();
    Ok(Output::new(json!({ "groups": groups.collect::<Value>() }))
        .line(format!("Restored {}.", named("group", &ids)))
        .line(format!("Start host {host} on this folder, and the other hosts on empty ones.")))
}

fn open(from: &Path) -> Result<Vec<Input>> {
    if from == Path::new("-") {
        if io::stdin().is_terminal() {
            return Err(Failure::usage("--from - needs a pipe or a file as standard input"));
        }
        return Ok(vec![Input { path: "standard input".into(), file: None }]);
    }
    let mut paths = vec![from.to_owned()];
    if from.is_dir() {
        let entries = fs::read_dir(from).and_then(|all| all.map(|it| Ok(it?.path())).collect());
        paths = entries.map_err(|error| Failure::at(from, error))?;
        paths.retain(|path| path.extension().is_some_and(|it| it == EXTENSION));
        paths.sort();
        system::allow_many_files();
    }
    if paths.is_empty() {
        return Err(Failure::at(from, format!("the folder has no file *.{EXTENSION}")));
    }
    let open = |path: PathBuf| match File::open(&path) {
        Ok(file) => Ok(Input { path, file: Some(file) }),
        Err(error) => Err(Failure::at(&path, error)),
    };
    paths.into_iter().map(open).collect()
}

impl Input {
    fn is_plain_file(&self) -> bool {
        self.file.as_ref().is_some_and(|file| file.metadata().is_ok_and(|it| it.is_file()))
    }

    /// Reads it from its start.
    fn read<T>(
        &self,
        progress: &Progress,
        reader: impl FnOnce(&mut dyn Read) -> std::result::Result<T, raftcore_host::Error>,
    ) -> Result<T> {
        let result = match self.file.as_ref() {
            Some(mut file) => {
                if self.is_plain_file() {
                    file.rewind().map_err(|error| Failure::at(&self.path, error))?;
                }
                reader(&mut BufReader::new(progress.counting(file)))
            }
            None => reader(&mut progress.counting(io::stdin().lock())),
        };
        progress.add_group();
        result.map_err(|error| Failure::at(&self.path, error.reason))
    }
}

/// Returns what the backups have, sorted by group.
fn check(inputs: &[Input]) -> Result<Vec<BackupInfo>> {
    let progress = Progress::start("checking", inputs.len());
    let infos = inputs.iter().map(|input| input.read(&progress, check_backup));
    let mut infos = infos.collect::<Result<Vec<_>>>()?;
    infos.sort_by_key(|info| info.group);
    if let Some(pair) = infos.windows(2).find(|pair| pair[0].group == pair[1].group) {
        let group = pair[0].group;
        return Err(Failure::failed(format!("two backups are of group {group}: keep only one")));
    }
    Ok(infos)
}

fn write(inputs: &[Input], path: &Path, cluster: (u64, &[(u64, String)])) -> Result<Vec<Restored>> {
    let progress = Progress::start("restoring", inputs.len());
    let Some((first, others)) = inputs.split_first() else { return Ok(Vec::new()) };
    let create = |from: &mut dyn Read| restore_backup(from, path, cluster.0, cluster.1.to_vec());
    let mut restored = vec![first.read(&progress, create)?];
    if others.is_empty() {
        return Ok(restored);
    }
    let incomplete = |failure: Failure| {
        let cure = "Only some groups are restored: do not start the host, but restore all of them \
                    into an empty folder";
        Failure::failed(format!("{}. {cure}", failure.message))
    };
    // Opening the folder for each of thousands of groups would take minutes.
    let folder = Folder::open(path, &Options::default()).map_err(|it| incomplete(it.into()))?;
    for input in others {
        let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
        let random = RandomState::new().hash_one(now);
        let add = |from: &mut dyn Read| restore_backup_on(from, &folder, cluster, (random, now));
        restored.push(input.read(&progress, add).map_err(incomplete)?);
    }
    restored.sort_by_key(|restored| restored.group);
    Ok(restored)
}
