//! Tests on a real file system of 400 KB that fills up or becomes read-only. It is a tmpfs, mounted
//! in a private mount namespace.

use std::env;
use std::fs;
use std::path::Path;
use std::process::Command;

use raftcore::{ConfState, Index, Ready, Storage};
use raftcore_log::{Error, ErrorKind, Folder, GroupStorage, Options, inspect};

use crate::support::{Group, command_line, entry};
use crate::tools::skips_without;

const FOLDER: &str = "RAFTCORE_LOG_SMALL_FILE_SYSTEM";

fn open(path: &Path) -> Folder {
    let mut options = Options::default();
    (options.segment_bytes, options.reserve_bytes) = (32_768, 65_536);
    Folder::open(path, &options).unwrap()
}

fn append(storage: &GroupStorage) -> Result<(), Error> {
    let next = storage.last_index().unwrap().next().0;
    let mut ready = Ready::default();
    ready.entries = vec![entry(1, next, vec![next as u8; 900])].into();
    ready.must_sync = true;
    storage.persist(&ready)
}

fn fill(path: &Path) {
    // An unrelated file that takes space and can be deleted later.
    let ballast = path.join("ballast");
    fs::write(&ballast, vec![1; 100_000]).unwrap();
    let path = path.join("log");
    let folder = open(&path);
    let storage = folder.create_group(1, ConfState::with_voters([1])).unwrap();

    // A well-behaved program compacts when space is short, and continues.
    for _ in 0..3 {
        while !folder.is_space_short() {
            append(&storage).unwrap();
        }
        let last = storage.last_index().unwrap();
        storage.create_snapshot(last, None, b"state").unwrap();
        storage.compact(Index(last.0 - 2)).unwrap();
        folder.sync().unwrap();
        assert!(!folder.is_space_short(), "{:?}", folder.metrics());
    }

    // An application that ignores `is_space_short` keeps writing until the preallocated reserve is
    // also used up.
    let error = loop {
        if let Err(error) = append(&storage) {
            break error;
        }
    };
    assert_eq!(error.kind, ErrorKind::Full, "{error}");
    let expected = Group::read(&storage);
    fs::remove_file(ballast).unwrap();
    folder.sync().unwrap();
    drop((storage, folder));
    assert_eq!(Group::read(&open(&path).group(1).unwrap()), expected);
}

fn become_read_only(path: &Path) {
    let folder = open(&path.join("log"));
    let storage = folder.create_group(1, ConfState::with_voters([1])).unwrap();
    append(&storage).unwrap();
    drop((storage, folder));
    let remount = Command::new("mount").args(["-o", "remount,ro"]).arg(path).status();
    assert!(remount.unwrap().success());
    let error = Folder::open(path.join("log"), &Options::default()).unwrap_err();
    assert_eq!(error.kind, ErrorKind::ReadOnly, "{error}");
    assert_eq!(inspect(path.join("log"), true).unwrap().groups[0].last.index, Index(1));
}

/// Reruns this test in a child process with a private file system, and calls `act` there.
fn in_small_file_system(test: &str, act: fn(&Path)) {
    if let Some(folder) = env::var_os(FOLDER) {
        return act(Path::new(&folder));
    }
    // First test whether mounting works. This trial mount has no lasting effect: it exists only in
    // a new mount namespace, which disappears when `unshare` exits.
    let temporary = env::temp_dir();
    let mount = ["mount", "-t", "tmpfs", "none", temporary.to_str().unwrap()];
    if skips_without(test, &[&["unshare", "--map-root-user", "--mount"], &mount[..]].concat()) {
        return;
    }
    let folder = temporary.join(format!("raftcore-log-{test}-{}", std::process::id()));
    fs::create_dir_all(&folder).unwrap();
    let script = format!("mount -t tmpfs -o size=400k none \"${FOLDER}\" && exec \"$0\" \"$@\"");
    let output = Command::new("unshare")
        .args(["--map-root-user", "--mount", "sh", "-c", &script])
        .args(command_line(env::args_os().next().unwrap()))
        .args(["--exact", "--nocapture", &format!("small_file_system::{test}")])
        .env(FOLDER, &folder)
        .output()
        .unwrap();
    fs::remove_dir(&folder).unwrap();
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&text);
    assert!(output.status.success() && text.contains("1 passed"), "{text}");
}

#[test]
fn full_file_system_loses_nothing_and_recovers_when_space_is_freed() {
    in_small_file_system("full_file_system_loses_nothing_and_recovers_when_space_is_freed", fill);
}

#[test]
fn read_only_file_system_is_reported_and_can_be_inspected() {
    in_small_file_system(
        "read_only_file_system_is_reported_and_can_be_inspected",
        become_read_only,
    );
}
