//! Calls that would leave an unreadable folder are rejected and change nothing.

use std::io::Write;
use std::sync::Arc;

use bytes::Bytes;
use raftcore::{ConfState, HardState, Index, Position, Ready, Snapshot, Storage, Term};
use raftcore_log::{Disk, Error, ErrorKind, Folder, GroupStorage, SimDisk};

use crate::support::{Temporary, entry, open, read_all, small_options, write_entries};

const HIGHEST: u64 = u64::MAX >> 1;

fn two_groups(disk: &SimDisk) -> [GroupStorage; 2] {
    let folder = open(disk).unwrap();
    let groups = [1, 2].map(|id| folder.create_group(id, ConfState::default()).unwrap());
    groups.iter().for_each(|storage| write_entries(storage, 9, 10));
    folder.sync().unwrap();
    groups
}

fn at(index: u64) -> Position {
    Position { term: Term(1), index: Index(index) }
}

fn finished(storage: &GroupStorage, index: u64) -> Snapshot {
    let mut writer = storage.write_snapshot(at(index), ConfState::default()).unwrap();
    writer.write_all(b"state").unwrap();
    writer.finish().unwrap()
}

fn receive(storage: &GroupStorage, snapshot: &Snapshot) -> Result<(), Error> {
    let mut ready = Ready::default();
    ready.snapshot = Some(Arc::new(snapshot.clone()));
    storage.write(&ready)
}

/// Checks that the call fails and leaves the folder unchanged, also after a restart.
#[track_caller]
fn refused(
    disk: &SimDisk,
    folder: &Folder,
    kind: ErrorKind,
    call: impl FnOnce() -> Result<(), Error>,
) {
    folder.sync().unwrap();
    let (groups, files) = (read_all(folder), disk.list().unwrap());
    assert_eq!(call().map_err(|error| error.kind), Err(kind));
    folder.sync().unwrap();
    assert_eq!((&read_all(folder), disk.list().unwrap()), (&groups, files));
    assert_eq!(read_all(&open(&disk.copy()).unwrap()), groups);
}

#[track_caller]
fn is_unknown(disk: &SimDisk, storage: &GroupStorage, snapshot: &Snapshot) {
    let (folder, kind) = (storage.folder(), ErrorKind::UnknownSnapshot);
    refused(disk, folder, kind, || storage.store_snapshot(snapshot));
    refused(disk, folder, kind, || receive(storage, snapshot));
}

#[test]
fn snapshot_whose_file_was_deleted_is_rejected() {
    let disk = SimDisk::new(1);
    let before_restart = finished(&two_groups(&disk)[0], 5);
    let storage = open(&disk).unwrap().group(1).unwrap();
    is_unknown(&disk, &storage, &before_restart);

    let removed = finished(&storage, 5);
    let name = disk.list().unwrap().into_iter().find(|name| name.ends_with(".snapshot"));
    disk.remove(&name.unwrap()).unwrap();
    is_unknown(&disk, &storage, &removed);

    // `store_snapshot` must also refuse a snapshot that a newer one has replaced. Its file still
    // exists, but the next sync deletes it. The log would then refer to a missing file.
    let replaced = finished(&storage, 6);
    storage.store_snapshot(&replaced).unwrap();
    storage.store_snapshot(&finished(&storage, 7)).unwrap();
    let error = storage.store_snapshot(&Snapshot { position: at(8), ..replaced }).unwrap_err();
    assert_eq!(error.kind, ErrorKind::UnknownSnapshot);
}

#[test]
fn a_snapshot_reference_with_the_wrong_group_or_file_length_is_refused() {
    let disk = SimDisk::new(1);
    let [one, two] = two_groups(&disk);
    let snapshot = finished(&one, 5);
    is_unknown(&disk, &two, &snapshot);
    let mut longer = snapshot.data.to_vec();
    *longer.last_mut().unwrap() = 1;
    is_unknown(&disk, &one, &Snapshot { data: longer.into(), ..snapshot.clone() });
    one.store_snapshot(&snapshot).unwrap();
    is_unknown(&disk, &two, &snapshot);
    // A group may store its own snapshot file a second time, as the snapshot for a later index.
    one.store_snapshot(&Snapshot { position: at(6), ..snapshot }).unwrap();
}

/// In the fixture folder, which an earlier release wrote, two groups share one snapshot file.
#[test]
fn snapshot_file_shared_by_two_groups_stays_until_neither_needs_it() {
    let path = Temporary::with_fixture("shared", "shared-snapshot");
    let folder = Folder::open(&path.0, &small_options()).unwrap();
    for (id, stays) in [(1, true), (2, false)] {
        folder.group(id).unwrap().create_snapshot(Index(7), None, b"newer").unwrap();
        folder.sync().unwrap();
        assert_eq!(path.0.join("0000000001.snapshot").exists(), stays);
    }
}

#[test]
fn a_snapshot_with_a_failed_write_cannot_be_finished() {
    let disk = SimDisk::new(1);
    let [storage, _] = two_groups(&disk);
    let mut writer = storage.write_snapshot(at(5), ConfState::default()).unwrap();
    disk.set_capacity(Some(disk.used()));
    writer.write_all(&vec![1; 2_000_000]).unwrap_err();
    disk.set_capacity(None);
    writer.write_all(b"more").unwrap_err();
    assert_eq!(writer.finish().unwrap_err().kind, ErrorKind::Full);
}

#[test]
fn an_index_above_the_maximum_is_rejected() {
    let disk = SimDisk::new(1);
    let [storage, _] = two_groups(&disk);
    let too_large = |call: &dyn Fn() -> Result<(), Error>| {
        refused(&disk, storage.folder(), ErrorKind::TooLarge, call);
    };
    let snapshot = |index| Snapshot { position: at(index), ..Snapshot::default() };
    too_large(&|| storage.set_conf_state(Index(HIGHEST + 1), ConfState::default()));
    too_large(&|| storage.store_snapshot(&snapshot(HIGHEST + 1)));
    too_large(&|| receive(&storage, &snapshot(u64::MAX)));
    let mut ready = Ready::default();
    ready.hard_state = Some(HardState { commit: Index(HIGHEST + 1), ..HardState::default() });
    too_large(&|| storage.write(&ready));

    ready.hard_state = None;
    ready.snapshot = Some(Arc::new(snapshot(HIGHEST - 1)));
    ready.entries = vec![entry(1, HIGHEST, ""), entry(1, HIGHEST + 1, "")].into();
    too_large(&|| storage.write(&ready));
    ready.entries.truncate(1);
    storage.write(&ready).unwrap();
    storage.folder().sync().unwrap();
    assert_eq!(open(&disk).unwrap().group(1).unwrap().last_index(), Ok(Index(HIGHEST)));
}

/// All entries and records share one buffer of 1 MiB, so the test needs little memory.
#[test]
fn one_write_of_more_than_4_gib_is_refused() {
    let disk = SimDisk::new(1);
    let [storage, _] = two_groups(&disk);
    let data = Bytes::from(vec![0; 1 << 20]);
    let mut ready = Ready::default();
    ready.entries = (10..10 + 4096).map(|index| entry(1, index, data.clone())).collect();
    refused(&disk, storage.folder(), ErrorKind::TooLarge, || storage.write(&ready));
    let records: Vec<_> = (0..2048).map(|key| (key, &data[..])).collect();
    refused(&disk, storage.folder(), ErrorKind::TooLarge, || storage.write_records(&records));
}
