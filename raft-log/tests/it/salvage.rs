//! The snapshots of a damaged log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use raftcore::{ConfState, Index, Position, Ready, Snapshot, Storage, Term};
use raftcore_log::{Disk, Folder, GroupStorage, Options, SimDisk};

use crate::support::{compact_all, entry, log_files, open, small_options, write_entries};

const SECTOR: u64 = 512;
const FIRST_FILE: &str = "0000000001.log";

/// Returns the data of each group's snapshot, or `None` if that is missing or unreadable.
fn salvage(disk: SimDisk) -> BTreeMap<u64, Option<String>> {
    let mut options = small_options();
    options.salvages = true;
    let folder = Folder::open_on(Arc::new(disk), &options).unwrap();
    let data = |id| {
        let snapshot = folder.group(id).unwrap().snapshot().ok().filter(|it| !it.is_empty())?;
        Some(String::from_utf8(snapshot.data.to_vec()).unwrap())
    };
    folder.groups().into_iter().map(|id| (id, data(id))).collect()
}

fn only(group: u64, data: &str) -> BTreeMap<u64, Option<String>> {
    [(group, Some(data.to_owned()))].into()
}

/// Returns a copy in which these sectors of the first log file are damaged.
fn damaged(disk: &SimDisk, sectors: impl IntoIterator<Item = u64>) -> SimDisk {
    let copy = disk.copy();
    sectors.into_iter().for_each(|sector| copy.flip_bit(FIRST_FILE, sector * SECTOR + 20, 1));
    copy
}

/// Syncs, and returns the last sector of the first log file that has been written.
fn sync(disk: &SimDisk, folder: &Folder) -> u64 {
    folder.sync().unwrap();
    let file = disk.open(FIRST_FILE).unwrap();
    let mut bytes = vec![0; file.bytes().unwrap() as usize];
    file.read(0, &mut bytes).unwrap();
    bytes.iter().rposition(|byte| *byte != 0).unwrap() as u64 / SECTOR
}

fn open_with_one_file(disk: &SimDisk) -> Folder {
    let mut options = Options::default();
    (options.segment_bytes, options.reserve_bytes) = (1 << 16, 1 << 16);
    Folder::open_on(Arc::new(disk.clone()), &options).unwrap()
}

/// Stores a snapshot, whose record gets a batch of its own. Returns the sector of that record.
fn store(disk: &SimDisk, storage: &GroupStorage, data: &str) -> u64 {
    write_entries(storage, 1, 10);
    storage.folder().sync().unwrap();
    storage.create_snapshot(storage.last_index().unwrap(), None, data.as_bytes()).unwrap();
    sync(disk, storage.folder())
}

#[test]
fn a_snapshot_is_salvaged_whichever_log_file_is_damaged() {
    let disk = SimDisk::new(1);
    let folder = open(&disk).unwrap();
    let storage = folder.create_group(1, Default::default()).unwrap();
    let fill_files = || {
        for _ in 0..20 {
            write_entries(&storage, 1, 1000);
            folder.sync().unwrap();
        }
    };
    for _ in 0..3 {
        fill_files();
        compact_all(&storage);
        storage.create_snapshot(storage.last_index().unwrap(), None, b"state").unwrap();
    }
    fill_files();
    let expected = storage.snapshot().unwrap().position;
    let mut options = small_options();
    options.salvages = true;
    for (name, offset) in log_files(&disk).iter().flat_map(|name| [(name, 20), (name, 2000)]) {
        let damaged = disk.copy();
        damaged.flip_bit(name, offset, 1);
        let salvaged = Folder::open_on(Arc::new(damaged), &options).unwrap();
        assert_eq!(salvaged.group(1).unwrap().snapshot().unwrap().position, expected, "{name}");
    }
}

#[test]
fn a_snapshot_is_found_behind_any_damaged_sector() {
    for last_bytes in [10, 1200] {
        let disk = SimDisk::new(1);
        let folder = open_with_one_file(&disk);
        let storage = folder.create_group(1, ConfState::default()).unwrap();
        store(&disk, &storage, "old");
        for bytes in [10, 1200, 1200, 10, 10, last_bytes] {
            write_entries(&storage, 1, bytes);
            folder.sync().unwrap();
        }
        storage.create_snapshot(storage.last_index().unwrap(), None, b"new").unwrap();
        let record = sync(&disk, &folder);
        for sector in 0..record {
            assert_eq!(salvage(damaged(&disk, [sector])), only(1, "new"), "sector {sector}");
        }
        assert_eq!(salvage(damaged(&disk, [record])), [(1, None)].into());
    }
}

#[test]
fn a_snapshot_is_found_behind_a_damaged_summary() {
    let disk = SimDisk::new(1);
    let folder = open(&disk).unwrap();
    let [idle, busy] = [1, 2].map(|id| folder.create_group(id, ConfState::default()).unwrap());
    store(&disk, &idle, "idle");
    while folder.metrics().segments < 2 {
        write_entries(&busy, 1, 1000);
        folder.sync().unwrap();
    }
    store(&disk, &busy, "busy");
    disk.flip_bit("0000000002.log", 20, 1);
    assert_eq!(salvage(disk.copy()), only(1, "idle").into_iter().chain(only(2, "busy")).collect());
}

/// Deletes group 1, and after a restart stores a snapshot of the new group `successor`.
/// Returns the sectors of the deletion and of the successor's snapshot.
fn replace_group(disk: &SimDisk, successor: u64) -> (u64, u64) {
    let folder = open_with_one_file(disk);
    store(disk, &folder.create_group(1, ConfState::default()).unwrap(), "deleted");
    write_entries(&folder.group(1).unwrap(), 1, 10);
    folder.sync().unwrap();
    folder.delete_group(1).unwrap();
    let deletion = sync(disk, &folder);
    drop(folder);
    let folder = open_with_one_file(disk);
    let record = store(disk, &folder.create_group(successor, ConfState::default()).unwrap(), "own");
    (deletion, record)
}

#[test]
fn a_deletion_behind_the_damage_is_followed() {
    let disk = SimDisk::new(1);
    let (deletion, _) = replace_group(&disk, 2);
    assert_eq!(salvage(damaged(&disk, [deletion - 1])), only(2, "own"));
}

#[test]
fn a_group_whose_deletion_is_hidden_does_not_get_a_later_snapshot() {
    let disk = SimDisk::new(1);
    let (deletion, _) = replace_group(&disk, 2);
    let expected = [(1, None), (2, Some("own".to_owned()))];
    assert_eq!(salvage(damaged(&disk, [deletion])), expected.into());
}

/// Only the file's number tells that the later snapshot is not that of the deleted group.
#[test]
fn a_deleted_group_gets_no_other_data_if_both_records_are_hidden() {
    let disk = SimDisk::new(1);
    let (deletion, record) = replace_group(&disk, 2);
    assert_eq!(salvage(damaged(&disk, [deletion, record])), [(1, None), (2, None)].into());
}

#[test]
fn no_number_of_a_snapshot_file_returns_although_many_share_a_batch() {
    let disk = SimDisk::new(1);
    let mut seen = BTreeSet::new();
    for _ in 0..3 {
        let folder = open_with_one_file(&disk);
        for id in 1..=50 {
            let storage = folder.create_group(id, ConfState::default()).unwrap();
            let mut ready = Ready::default();
            let position = Position { term: Term(1), index: Index(1) };
            let snapshot = Snapshot { position, data: "state".into(), ..Snapshot::default() };
            ready.snapshot = Some(Arc::new(snapshot));
            storage.write(&ready).unwrap();
        }
        folder.sync().unwrap();
        seen.extend(disk.list().unwrap().into_iter().filter(|name| name.ends_with(".snapshot")));
        (1..=50).for_each(|id| folder.delete_group(id).unwrap());
        folder.sync().unwrap();
    }
    assert_eq!(seen.len(), 150);
}

#[test]
fn a_group_that_was_created_again_does_not_inherit_a_snapshot() {
    let disk = SimDisk::new(1);
    let (deletion, record) = replace_group(&disk, 1);
    assert_eq!(salvage(damaged(&disk, [deletion])), only(1, "own"));
    assert_eq!(salvage(damaged(&disk, [deletion, record])), [(1, None)].into());
}

#[test]
fn an_entry_that_looks_like_a_batch_is_not_followed() {
    // A batch with the deletion of group 1: its length, and the record's kind, group and length.
    let forged = [&17u32.to_le_bytes()[..], &[2], &1u64.to_le_bytes(), &[0; 4]].concat();
    // One of these paddings puts it at the start of the second sector of the entry's batch.
    for padding in 400..500 {
        let disk = SimDisk::new(1);
        let folder = open_with_one_file(&disk);
        let storage = folder.create_group(1, ConfState::default()).unwrap();
        let record = store(&disk, &storage, "state");
        let mut ready = Ready::default();
        let data = [vec![7; padding], forged.clone()].concat();
        ready.entries = [entry(1, 2, data)].into_iter().collect();
        storage.write(&ready).unwrap();
        folder.sync().unwrap();
        assert_eq!(salvage(damaged(&disk, [record + 1])), only(1, "state"), "{padding}");
    }
}
