//! Tests on the real disk, including locking and the rejection of folders that belong to other
//! programs.

use std::fs;
use std::path::Path;

use raftcore::{ConfState, Ready, Storage};
use raftcore_log::{Error, ErrorKind, Folder, Options, inspect};

use crate::support::{Group, Temporary, entry};

fn open(path: &Path) -> Result<Folder, Error> {
    let mut options = Options::default();
    (options.segment_bytes, options.reserve_bytes) = (65536, 65536);
    Folder::open(path, &options)
}

#[test]
fn log_can_be_reopened_and_inspected() {
    let folder = Temporary::new("real");
    let path = folder.0.join("new/folder");
    let storage = open(&path).unwrap().create_group(1, ConfState::with_voters([1])).unwrap();
    let mut ready = Ready::default();
    ready.must_sync = true;
    for first in (1..2000).step_by(10) {
        ready.entries = (first..first + 10).map(|index| entry(1, index, vec![1; 90])).collect();
        storage.persist(&ready).unwrap();
    }
    storage.create_snapshot(raftcore::Index(5), None, b"state").unwrap();
    storage.folder().sync().unwrap();
    let expected = Group::read(&storage);
    assert_eq!(open(&path).unwrap_err().kind, ErrorKind::Locked);
    assert_eq!(inspect(&path, true).unwrap_err().kind, ErrorKind::Locked);
    drop(storage);
    let report = inspect(&path, true).unwrap();
    assert_eq!((report.groups[0].last.index.0, report.unfinished.as_ref()), (2000, None));
    assert!(report.to_string().contains("2000"), "{report}");
    assert_eq!(Group::read(&open(&path).unwrap().group(1).unwrap()), expected);
}

#[test]
fn the_error_kind_says_why_a_folder_cannot_be_opened() {
    let folder = Temporary::new("kinds");
    let path = &folder.0;
    fs::create_dir_all(path).unwrap();
    fs::write(path.join("data.db"), "x").unwrap();
    assert_eq!(open(path).unwrap_err().kind, ErrorKind::ForeignFolder);
    fs::remove_file(path.join("data.db")).unwrap();

    fs::write(path.join("raftcore-log"), "something else").unwrap();
    assert_eq!(open(path).unwrap_err().kind, ErrorKind::ForeignFolder);
    fs::remove_file(path.join("raftcore-log")).unwrap();

    // If the creation of a log was interrupted, opening the folder creates the log again.
    fs::write(path.join("new.log"), "half").unwrap();
    drop(open(path).unwrap());
    let storage = open(path).unwrap().create_group(1, ConfState::default()).unwrap();
    storage.folder().sync().unwrap();
    drop(storage);
    let identity = fs::read_to_string(path.join("raftcore-log")).unwrap();
    fs::remove_file(path.join("0000000002.log")).unwrap();
    fs::remove_file(path.join("raftcore-log")).unwrap();
    let error = open(path).unwrap_err();
    assert_eq!((error.kind, error.file.as_str()), (ErrorKind::MissingFile, "raftcore-log"));

    let newer = "raftcore-log 2 and whatever it says ";
    let checksum = crc32c::crc32c(newer.as_bytes());
    fs::write(path.join("raftcore-log"), format!("{newer}{checksum:08x}\n")).unwrap();
    assert_eq!(open(path).unwrap_err().kind, ErrorKind::NewerFormat);
    fs::write(path.join("raftcore-log"), identity).unwrap();
    drop(open(path).unwrap());

    fs::write(folder.0.join("file"), "").unwrap();
    assert_eq!(open(&folder.0.join("file")).unwrap_err().kind, ErrorKind::Io);
}

#[test]
fn open_creates_a_single_group_and_keeps_its_stored_membership_when_reopened() {
    let folder = Temporary::new("one");
    let members = ConfState::with_voters([1]);
    let storage = raftcore_log::open(&folder.0, members.clone()).unwrap();
    storage.folder().sync().unwrap();
    drop(storage);
    let storage = raftcore_log::open(&folder.0, ConfState::with_voters([1, 2])).unwrap();
    assert_eq!(
        storage.initial_state().unwrap().1,
        members,
        "the stored membership was overwritten"
    );
}
