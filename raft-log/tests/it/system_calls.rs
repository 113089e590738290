//! Records the log's system calls on the real disk with strace. Then simulates a power loss after
//! each call, and checks the resulting data folder. Killing the process would not test this,
//! because the page cache survives a kill.

use std::collections::HashMap;
use std::env;
use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use raftcore::{ConfState, Index, Ready, Storage};
use raftcore_log::{Disk, DiskFile, Folder, Options, PowerLoss, SimDisk};

use crate::support::{command_line, entry};
use crate::tools::skips_without;

const FOLDER: &str = "RAFTCORE_LOG_TEST_FOLDER";

fn options() -> Options {
    let mut options = Options::default();
    (options.segment_bytes, options.reserve_bytes) = (8192, 8192);
    options
}

/// The workload that strace records. Each time `persist` returns, it prints the index of the
/// persisted entry to standard error.
fn use_a_log(folder: &Path) {
    let folder = Folder::open(folder, &options()).unwrap();
    let storage = folder.create_group(1, ConfState::with_voters([1])).unwrap();
    let mut ready = Ready::default();
    ready.must_sync = true;
    for index in 1..=40 {
        ready.entries = vec![entry(1, index, vec![index as u8; 500])].into();
        storage.persist(&ready).unwrap();
        // Print with a single `write` call, so that strace shows the whole line.
        std::io::stderr().write_all(format!("confirmed {index}").as_bytes()).unwrap();
        if index % 8 == 0 {
            storage.create_snapshot(Index(index - 2), None, [index as u8; 700]).unwrap();
            storage.compact(Index(index - 4)).unwrap();
        }
    }
}

enum Call {
    Create(String),
    Write { name: String, offset: u64, bytes: Vec<u8>, is_synced: bool },
    Rename(String, String),
    Remove(String),
    Sync(String),
    SyncFolder,
    Confirm(u64),
}

/// Decodes a string in strace's output, where every byte is in hexadecimal.
fn bytes(text: &str) -> Vec<u8> {
    let digits = text.split("\\x").skip(1);
    digits.map(|digits| u8::from_str_radix(digits, 16).unwrap()).collect()
}

/// Parses a line of strace's output. Returns the call if it changes the log's folder.
fn parse(line: &str, folder: &str) -> Option<Call> {
    let (call, result) = line.rsplit_once(" = ")?;
    if result.starts_with('-') {
        return None;
    }
    let (name, arguments) = call.trim_end().split_once('(')?;
    let name = name.split(' ').next_back()?;
    let strings: Vec<_> = arguments.split('"').skip(1).step_by(2).map(bytes).collect();
    let text = |at: usize| String::from_utf8(strings.get(at)?.clone()).ok();
    let in_folder = |path: String| Some(path.strip_prefix(folder)?.strip_prefix('/')?.to_owned());
    // `-y` prints a file's path after its descriptor number.
    let path = || String::from_utf8(bytes(arguments.split_once('<')?.1.split_once('>')?.0)).ok();
    let file = || in_folder(path()?);
    let last_number = |text: &str| text.trim_end_matches(')').rsplit(", ").next()?.parse().ok();
    match name {
        "open" | "openat" if arguments.contains("O_TRUNC") => {
            Some(Call::Create(in_folder(text(0)?)?))
        }
        // Where the kernel lacks pwritev2, glibc calls pwritev for a write without flags.
        "pwrite64" | "pwritev" => {
            let (name, bytes) = (file()?, strings.into_iter().next()?);
            Some(Call::Write { name, offset: last_number(arguments)?, bytes, is_synced: false })
        }
        "pwritev2" => {
            let (rest, flags) = arguments.rsplit_once(", ")?;
            let is_synced = flags == "RWF_DSYNC)";
            let (name, bytes) = (file()?, strings.into_iter().next()?);
            Some(Call::Write { name, offset: last_number(rest)?, bytes, is_synced })
        }
        "rename" | "renameat" | "renameat2" => {
            Some(Call::Rename(in_folder(text(0)?)?, in_folder(text(1)?)?))
        }
        "unlink" | "unlinkat" => Some(Call::Remove(in_folder(text(0)?)?)),
        "fsync" | "fdatasync" if path()? == folder => Some(Call::SyncFolder),
        "fsync" | "fdatasync" => Some(Call::Sync(file()?)),
        "write" => text(0)?.trim().strip_prefix("confirmed ")?.parse().ok().map(Call::Confirm),
        _ => None,
    }
}

/// Returns one line for each call in a trace, ordered by return time. strace splits concurrent
/// calls into two lines each, which start with the thread id.
fn whole_lines(text: &str) -> Vec<String> {
    let mut unfinished = HashMap::new();
    let mut lines = Vec::new();
    for line in text.lines() {
        let (thread, rest) = line.split_once(' ').unwrap();
        if let Some(begin) = line.strip_suffix(" <unfinished ...>") {
            unfinished.insert(thread, begin);
        } else if let Some((_, end)) = rest.split_once(" resumed>") {
            lines.push(format!("{}{end}", unfinished.remove(thread).unwrap_or_default()));
        } else {
            lines.push(line.to_owned());
        }
    }
    lines
}

fn record(folder: &Path) -> Vec<Call> {
    let trace = folder.with_extension("trace");
    let output = Command::new("strace")
        .args(["-f", "-y", "-xx", "-s", "100000000", "-o"])
        .arg(&trace)
        .arg("-e")
        .arg("trace=/^open,write,/^pwrite,/^rename,/^unlink,fsync,fdatasync,ftruncate")
        .args(command_line(env::args_os().next().unwrap()))
        .args([
            "--exact",
            "--nocapture",
            "system_calls::power_loss_after_any_system_call_loses_nothing_confirmed",
        ])
        .env(FOLDER, folder)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = std::fs::read_to_string(&trace).unwrap();
    std::fs::remove_file(trace).unwrap();
    let lines = whole_lines(&text);
    for above in folder.ancestors().skip(1) {
        // When the program opens the root directory, qemu opens the root of the emulated system.
        let emulated = env::var("QEMU_LD_PREFIX").ok().filter(|_| above.parent().is_none());
        let path = emulated.as_deref().or(above.to_str()).unwrap().bytes();
        let path: String = path.map(|byte| format!("\\x{byte:02x}")).collect();
        let syncs = |line: &String| line.contains(" fsync(") && line.contains(&format!("<{path}>"));
        assert!(lines.iter().any(syncs), "the directory {} was not synced", above.display());
    }
    lines.iter().filter_map(|line| parse(line, folder.to_str().unwrap())).collect()
}

/// Replays the recorded calls on a simulated disk.
fn replay(calls: &[Call], disk: &SimDisk) {
    let mut files: HashMap<&str, Arc<dyn DiskFile>> = HashMap::new();
    for call in calls {
        match call {
            Call::Create(name) => {
                files.insert(name, disk.create(name).unwrap());
            }
            Call::Write { name, offset, bytes, is_synced: false } => {
                files[name.as_str()].write(*offset, bytes).unwrap();
            }
            Call::Write { name, offset, bytes, .. } => {
                files[name.as_str()].write_synced(*offset, bytes).unwrap();
            }
            Call::Rename(from, to) => {
                disk.rename(from, to).unwrap();
                let file = files.remove(from.as_str()).unwrap();
                files.insert(to, file);
            }
            Call::Remove(name) => {
                disk.remove(name).unwrap();
                files.remove(name.as_str());
            }
            Call::Sync(name) => files[name.as_str()].sync().unwrap(),
            Call::SyncFolder => disk.sync().unwrap(),
            Call::Confirm(_) => {}
        }
    }
}

#[test]
fn power_loss_after_any_system_call_loses_nothing_confirmed() {
    if let Some(folder) = env::var_os(FOLDER) {
        return use_a_log(Path::new(&folder));
    }
    if skips_without(
        "power_loss_after_any_system_call_loses_nothing_confirmed",
        &["strace", "-f", "true"],
    ) {
        return;
    }
    check_power_losses(&record_in(&env::temp_dir(), "calls"));
}

/// Checks the folder that a power loss leaves after each of the calls.
fn check_power_losses(calls: &[Call]) {
    let count = |is: fn(&Call) -> bool| calls.iter().filter(|call| is(call)).count();
    assert_eq!(count(|call| matches!(call, Call::Confirm(_))), 40);
    assert!(count(|call| matches!(call, Call::Rename(..) | Call::Remove(_))) > 5);
    let mut confirmed = 0;
    for (end, call) in calls.iter().enumerate() {
        if let Call::Confirm(index) = call {
            confirmed = *index;
        }
        for seed in 0..3 {
            let disk = SimDisk::new(seed * 1000 + end as u64);
            replay(&calls[..=end], &disk);
            let disk = disk.restart(PowerLoss::WholeSectors);
            let folder = Folder::open_on(Arc::new(disk), &options())
                .unwrap_or_else(|error| panic!("after call {end}: {error}"));
            let last = folder.group(1).map_or(0, |group| group.last_index().unwrap().0);
            assert!(
                (confirmed..=confirmed + 1).contains(&last),
                "power loss after call {end}, seed {seed}: synced up to {confirmed}, log ends at \
                 {last}"
            );
        }
    }
}

#[test]
fn ancestors_of_an_existing_folder_are_synced() {
    if skips_without("ancestors_of_an_existing_folder_are_synced", &["strace", "-f", "true"]) {
        return;
    }
    let top = env::temp_dir().join(format!("raftcore-log-existing-{}", std::process::id()));
    let _ = std::fs::remove_dir_all(&top);
    std::fs::create_dir_all(top.join("parent/data")).unwrap();
    record(&top.join("parent/data"));
    std::fs::remove_dir_all(&top).unwrap();
}

/// Records the workload in a new folder below `parent`.
fn record_in(parent: &Path, name: &str) -> Vec<Call> {
    let folder = parent.join(format!("raftcore-log-{name}-{}", std::process::id()));
    let _ = std::fs::remove_dir_all(&folder);
    let calls = record(&folder);
    std::fs::remove_dir_all(&folder).unwrap();
    calls
}

/// tmpfs stands for any file system that the log does not know. The replay ignores `RWF_DSYNC`, as
/// FUSE with `direct_io` does.
#[test]
fn an_unknown_file_system_that_ignores_the_flag_for_synced_writes_loses_nothing() {
    let test = "an_unknown_file_system_that_ignores_the_flag_for_synced_writes_loses_nothing";
    if skips_without(test, &["strace", "-f", "test", "-w", "/dev/shm"]) {
        return;
    }
    let mut calls = record_in(&Path::new("/dev/shm").canonicalize().unwrap(), "unknown");
    for call in &mut calls {
        if let Call::Write { is_synced, .. } = call {
            *is_synced = false;
        }
    }
    check_power_losses(&calls);
}

#[test]
fn only_ext4_and_xfs_sync_a_batch_with_its_write() {
    let test = "only_ext4_and_xfs_sync_a_batch_with_its_write";
    let parent = env::temp_dir();
    if skips_without(test, &["strace", "-f", "findmnt", "--version"]) {
        return;
    }
    let mounts = Command::new("findmnt").args(["-no", "FSTYPE", "-T"]).arg(&parent).output();
    let kinds = String::from_utf8(mounts.unwrap().stdout).unwrap();
    let kind = kinds.lines().last().unwrap();
    let is_expected = ["ext2", "ext3", "ext4", "xfs"].contains(&kind);
    let calls = record_in(&parent, "known");
    let has_flag = calls.iter().any(|call| matches!(call, Call::Write { is_synced: true, .. }));
    // qemu may lack `pwritev2`.
    assert!(has_flag == is_expected || env::var_os("QEMU_LD_PREFIX").is_some(), "{kind}");
}
