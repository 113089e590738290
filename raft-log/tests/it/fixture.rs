//! Tests with a data folder in the format of 0.1.1, the first release with an on-disk log. Every
//! later release must be able to read that folder.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftcore::{
    ConfState, Entry, EntryKind, HardState, Index, NodeId, Position, Ready, Snapshot, Term,
};
use raftcore_log::Folder;

use crate::support::{entry, read_all, small_options};

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/format-1")
}

/// Writes records of every kind.
fn fill(folder: &Folder) {
    let first = folder.create_group(1, ConfState::with_voters([1, 2])).unwrap();
    let mut ready = Ready::default();
    let change = Entry { kind: EntryKind::ConfChangeV2, ..entry(1, 1, "") };
    ready.entries = vec![change, entry(1, 2, "two"), entry(1, 3, "three")].into();
    ready.hard_state = Some(HardState { term: Term(1), vote: NodeId::new(2), commit: Index(1) });
    first.write_with(&ready, &[(1, b"record"), (2, b"removed")]).unwrap();
    folder.sync().unwrap();
    ready.entries = vec![entry(2, 3, "another three"), entry(2, 4, vec![4; 1000])].into();
    first.write_with(&ready, &[(2, b"")]).unwrap();
    first.set_conf_state(Index(3), ConfState::with_voters([1, 2, 3])).unwrap();
    first.create_snapshot(Index(2), Some(ConfState::with_voters([1])), b"state").unwrap();
    first.compact(Index(1)).unwrap();
    folder.sync().unwrap();

    let second = folder.create_group(u64::MAX, ConfState::default()).unwrap();
    let position = Position { term: Term(9), index: Index(99) };
    let conf_state = ConfState {
        learners: vec![4],
        voters_outgoing: vec![1],
        auto_leave: true,
        ..ConfState::with_voters([2, 3])
    };
    let mut ready = Ready::default();
    let data = vec![5; 2000].into();
    ready.snapshot = Some(Arc::new(Snapshot { position, conf_state, data }));
    ready.entries = (100..120).map(|index| entry(9, index, vec![6; 400])).collect();
    second.write(&ready).unwrap();
    folder.create_group(3, ConfState::default()).unwrap();
    folder.delete_group(3).unwrap();
    folder.sync().unwrap();
}

#[test]
fn data_folder_written_by_release_0_1_1_is_readable() {
    let copy = std::env::temp_dir().join(format!("raftcore-log-fixture-{}", std::process::id()));
    let _ = fs::remove_dir_all(&copy);
    let written = Folder::open(&copy, &small_options()).unwrap();
    fill(&written);
    let expected = read_all(&written);
    drop(written);
    // To create the fixture of a new format, set this variable and copy the resulting folder.
    if let Some(kept) = std::env::var_os("RAFTCORE_LOG_KEEP") {
        fs::rename(&copy, kept).unwrap();
    }
    let _ = fs::remove_dir_all(&copy);
    fs::create_dir(&copy).unwrap();
    for file in fs::read_dir(folder()).unwrap().map(Result::unwrap) {
        fs::copy(file.path(), copy.join(file.file_name())).unwrap();
    }
    let found = Folder::open(&copy, &small_options()).unwrap();
    assert_eq!(read_all(&found), expected);
    drop(found);
    fs::remove_dir_all(&copy).unwrap();
}
