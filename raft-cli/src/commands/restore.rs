//! The command `restore`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, BufReader, IsTerminal, Read, Seek};
use std::path::{Path, PathBuf};

use raftcore_host::{
    BackupInfo, Restored, backup_members, check_backup, check_restored_members, restore_backups,
};
use serde_json::{Value, json};

use super::backup::{EXTENSION, file_name, to_json, to_table};
use crate::arguments::Arguments;
use crate::contents::{self, Contents, Fingerprint};
use crate::failure::{Failure, Result};
use crate::folder::check_unused;
use crate::output::{Output, all_named, named};
use crate::terminal::{Progress, confirm, tell};
use crate::{files, system};

/// The hosts of a group, each with whether it is a permanent learner.
type Hosts = BTreeMap<u64, bool>;

/// A backup to read. The file is opened early, before the process switches to the user who owns the
/// data folder.
struct Input {
    path: PathBuf,
    /// The open backup file, or `None` for standard input.
    file: Option<File>,
    /// The length and checksum that `contents.txt` in the backup folder lists for this backup.
    listed: Option<Fingerprint>,
}

pub(crate) fn restore(arguments: &Arguments<'_>) -> Result<Output> {
    let from: PathBuf = arguments.value("from");
    let chosen = arguments.groups();
    let inputs = open(&from, &chosen)?;
    if arguments.flag("check") {
        let infos = check(inputs.iter())?;
        return Ok(Output::new(to_json(&infos))
            .lines(to_table(&infos))
            .line("All backups are intact."));
    }
    let host = arguments.value("id");
    let members = arguments.values("member");
    let old_members: Vec<(u64, Hosts)> = inputs.iter().filter_map(Input::members).collect();
    if chosen.is_empty() {
        check_old_members(&old_members)?;
    }
    check_restored_members(host, &members).map_err(|error| Failure::usage(error.reason))?;
    warn_of_other_hosts_groups(&old_members, host, &members);
    let folder = arguments.folder();
    check_unused(&folder)?;
    // Check only regular files in advance, because a pipe can be read only once. That is safe,
    // because the library also checks all backups before it stores any group.
    let files = || inputs.iter().filter(|input| input.is_plain_file());
    files().try_for_each(Input::check_listed)?;
    // With `--yes`, skip this slow check: the restore reads the backups in full anyway. The restore
    // then starts at once, and first marks the data folder as "being restored". An early mark
    // matters if the tool is killed, because it stops a host from creating the groups with empty
    // state.
    let infos = if arguments.flag("yes") { Vec::new() } else { check(files())? };
    let mut lines = if infos.is_empty() { Vec::new() } else { to_table(&infos) };
    lines.push(
        "The new cluster will have each group's state up to the index of its backup.".to_owned(),
    );
    lines.push("Later commands are lost, even acknowledged ones.".to_owned());
    lines.push("Stop all old hosts first: running hosts keep acknowledging writes.".to_owned());
    if let Err(failure) = confirm(arguments, &lines) {
        return Ok(Output::new(to_json(&infos)).failing(Some(failure)));
    }
    system::become_owner(&folder)?;
    // The library's error does not say which backup file is faulty. So after a failure, check the
    // files to find the faulty one.
    let restored = write(&inputs, &folder, (host, &members), &chosen)
        .map_err(|failure| check(files()).err().unwrap_or(failure))?;
    let groups = restored.iter().map(|it| json!({ "group": it.group, "index": it.index }));
    let ids: Vec<u64> = restored.iter().map(|it| it.group).collect();
    Ok(Output::new(json!({ "groups": groups.collect::<Value>() }))
        .line(format!("Restored {}.", named("group", &ids)))
        .line(format!(
            "Start host {host} on this folder. Its program must open these groups, or the other \
             hosts take them for new, empty groups."
        ))
        .line(
            "Restore these groups on no other host. The other hosts join by themselves, on \
             folders that do not have these groups.",
        )
        .lines((members.len() > 1).then(|| {
            "The groups serve nothing until a majority of the hosts has joined.".to_owned()
        })))
}

/// Fails if the groups had different members, and lists those. A group that its restored host does
/// not open is founded again on the other hosts, empty, so the operator must choose.
fn check_old_members(old: &[(u64, Hosts)]) -> Result<()> {
    let mut kinds: BTreeMap<&Hosts, Vec<u64>> = BTreeMap::new();
    for (group, hosts) in old {
        kinds.entry(hosts).or_default().push(*group);
    }
    if kinds.len() <= 1 {
        return Ok(());
    }
    let describe = |(host, is_learner): (&u64, &bool)| {
        format!("{host}{}", if *is_learner { " (learner)" } else { "" })
    };
    for (hosts, groups) in &kinds {
        let hosts: Vec<String> = hosts.iter().map(describe).collect();
        tell(&format!("{}: {}.", all_named("Group", groups), all_named("host", &hosts)));
    }
    tell("An old snapshot may name hosts that were replaced long ago.");
    Err(Failure::usage(
        "the groups had different members: choose with --group those that this host opens. Naming \
         all groups restores them all here. Restore each group on only one host",
    ))
}

/// Warns of the groups that ran on other hosts of the new cluster, but not on the restored `host`.
fn warn_of_other_hosts_groups(old: &[(u64, Hosts)], host: u64, new: &[(u64, String)]) {
    let is_elsewhere = |hosts: &Hosts| {
        !hosts.contains_key(&host) && new.iter().any(|(other, _)| hosts.contains_key(other))
    };
    let groups: Vec<u64> = old.iter().filter(|it| is_elsewhere(&it.1)).map(|it| it.0).collect();
    if !groups.is_empty() {
        tell(&format!(
            "Warning: host {host} was no member of {}. A restored group that this host's program \
             does not open is founded again, empty.",
            named("group", &groups)
        ));
    }
}

fn open(from: &Path, chosen: &[u64]) -> Result<Vec<Input>> {
    if from == Path::new("-") {
        if io::stdin().is_terminal() {
            return Err(Failure::usage("--from - needs a pipe or a file as standard input"));
        }
        return Ok(vec![Input { path: "standard input".into(), file: None, listed: None }]);
    }
    if from.is_dir() {
        return open_folder(from, chosen);
    }
    let name = from.file_name().unwrap_or_default().to_string_lossy();
    if let Ok(Some(Contents(set))) = Contents::read(files::parent(from))
        && set.len() > 1
        && chosen.is_empty()
        && set.contains_key(&*name)
    {
        let count = set.len();
        tell(&format!(
            "Warning: this is one of {count} backups. To restore all groups, pass the whole \
             backup folder."
        ));
    }
    Ok(vec![Input::open(from.to_owned(), None)?])
}

fn open_folder(folder: &Path, chosen: &[u64]) -> Result<Vec<Input>> {
    let entries = fs::read_dir(folder).and_then(|all| all.map(|it| Ok(it?.path())).collect());
    let mut paths: Vec<PathBuf> = entries.map_err(|error| Failure::at(folder, error))?;
    paths.retain(|path| path.extension().is_some_and(|it| it == EXTENSION));
    // Skip the `._` files in which macOS stores the attributes of copied files.
    paths.retain(|path| {
        !path.file_name().is_some_and(|it| it.as_encoded_bytes().starts_with(b"._"))
    });
    paths.sort();
    let name = |path: &PathBuf| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let mut contents = Contents::read(folder)?;
    if !chosen.is_empty() {
        // The other groups' files may be missing or damaged.
        let wanted: BTreeSet<String> = chosen.iter().copied().map(file_name).collect();
        paths = wanted.iter().map(|name| folder.join(name)).collect();
        contents.iter_mut().for_each(|it| it.0.retain(|name, _| wanted.contains(name)));
    }
    let names: Vec<String> = paths.iter().map(name).collect();
    contents.iter().try_for_each(|contents| contents.check_names(folder, &names))?;
    if paths.is_empty() {
        return Err(Failure::at(folder, format!("the folder has no file *.{EXTENSION}")));
    }
    if contents.is_none() {
        tell(&format!(
            "Warning: the folder has no list of its backups ({}), so a missing or unrelated \
             backup cannot be detected. Check that the folder has a backup of every group.",
            contents::FILE
        ));
    }
    system::allow_many_files();
    let listed = |name| contents.as_ref()?.0.get(name).copied();
    paths.into_iter().zip(&names).map(|(path, name)| Input::open(path, listed(name))).collect()
}

impl Input {
    fn open(path: PathBuf, listed: Option<Fingerprint>) -> Result<Self> {
        if listed.is_some() && path.metadata().is_ok_and(|it| !it.is_file()) {
            return Err(contents::refusal(&path, "not a regular file"));
        }
        let file = File::open(&path).map_err(|error| Failure::at(&path, error))?;
        Ok(Self { path, file: Some(file), listed })
    }

    fn is_plain_file(&self) -> bool {
        self.file.as_ref().is_some_and(|file| file.metadata().is_ok_and(|it| it.is_file()))
    }

    /// The group and its hosts. `None` for a pipe, and for a damaged file.
    fn members(&self) -> Option<(u64, Hosts)> {
        let file = self.file.as_ref().filter(|_| self.is_plain_file())?;
        backup_members(&mut BufReader::new(file))
    }

    /// Returns a reader for the backup. A regular file is first rewound to its start.
    fn reader<'a>(&'a self, progress: &'a Progress) -> Result<Box<dyn Read + 'a>> {
        let Some(mut file) = self.file.as_ref() else {
            return Ok(Box::new(progress.counting(io::stdin().lock())));
        };
        if self.is_plain_file() {
            file.rewind().map_err(|error| Failure::at(&self.path, error))?;
        }
        Ok(Box::new(BufReader::new(progress.counting(file))))
    }

    /// Fails if the file does not match its entry in `contents.txt`. Reads only the file's end.
    fn check_listed(&self) -> Result<()> {
        let Some((listed, file)) = self.listed.zip(self.file.as_ref()) else { return Ok(()) };
        if Fingerprint::of(file).is_ok_and(|found| found == listed) {
            return Ok(());
        }
        let cause =
            format!("the file is truncated, or is not the backup listed in {}", contents::FILE);
        Err(contents::refusal(&self.path, &cause))
    }

    fn check(&self, progress: &Progress) -> Result<BackupInfo> {
        let info = check_backup(&mut self.reader(progress)?);
        let info = info.map_err(|error| Failure::at(&self.path, error.reason))?;
        self.check_listed()?;
        progress.add_group();
        Ok(info)
    }
}

/// Verifies the backups, and returns their metadata sorted by group.
fn check<'a>(inputs: impl Iterator<Item = &'a Input> + Clone) -> Result<Vec<BackupInfo>> {
    let progress = Progress::start("checking", inputs.clone().count());
    let mut infos = inputs.map(|input| input.check(&progress)).collect::<Result<Vec<_>>>()?;
    infos.sort_by_key(|info| info.group);
    if let Some(pair) = infos.windows(2).find(|pair| pair[0].group == pair[1].group) {
        let group = pair[0].group;
        return Err(Failure::failed(format!(
            "there are two backups of group {group}: keep only one"
        )));
    }
    Ok(infos)
}

fn write(
    inputs: &[Input],
    path: &Path,
    cluster: (u64, &[(u64, String)]),
    chosen: &[u64],
) -> Result<Vec<Restored>> {
    let progress = Progress::start("restoring", 0);
    let mut readers = inputs.iter().map(|it| it.reader(&progress)).collect::<Result<Vec<_>>>()?;
    let mut readers: Vec<_> = readers.iter_mut().map(|it| it as &mut dyn Read).collect();
    let mut restored =
        restore_backups(&mut readers, path, cluster, chosen).map_err(|error| match inputs {
            [input] => Failure::at(&input.path, error.reason),
            _ => error.into(),
        })?;
    restored.sort_by_key(|restored| restored.group);
    Ok(restored)
}
