//! Tests with a full disk: no data is lost, the lack of space is reported early enough, and the log
//! continues once space is freed.

use std::sync::Arc;

use raftcore::{HardState, Index, Position, Ready, Snapshot, Storage, Term};
use raftcore_log::{ErrorKind, Folder, GroupStorage, SimDisk};

use crate::support::{Program, entry, open, read_all, small_options};

#[test]
fn disk_filling_up_at_any_operation_loses_no_data() {
    let failed: Vec<String> = (1..=5).flat_map(fill_up_at_each_operation).collect();
    let count = |suffix| failed.iter().filter(|file| file.ends_with(suffix)).count();
    assert!(count(".snapshot") > 10 && count(".log") > 10, "{failed:?}");
}

/// Reruns the workload of `seed` once for each disk operation, with the disk becoming full at that
/// operation. Returns the file name from each resulting error.
fn fill_up_at_each_operation(seed: u64) -> Vec<String> {
    let disk = SimDisk::new(1);
    let mut program = Program::new(open(&disk).unwrap(), seed);
    while program.history.len() < 60 {
        program.step().unwrap();
    }
    let (start, mut failed) = (10, Vec::new());
    for full_at in start..disk.operations() {
        let context = format!("seed {seed}, disk becomes full at operation {full_at}");
        let disk = SimDisk::new(1);
        let mut program = Program::new(open(&disk).unwrap(), seed);
        disk.fill_up_at(full_at);
        let error = loop {
            match program.step() {
                Ok(()) if program.history.len() < 60 => {}
                Ok(()) => break None,
                Err(error) => break Some(error),
            }
        };
        if let Some(error) = error {
            failed.push(error.file.clone());
            assert_eq!(error.kind, ErrorKind::Full, "{context}: {error}");
            // A snapshot write can fail without `is_space_short` being set, because snapshots do
            // not use the log's preallocated reserve.
            let is_snapshot = error.file.ends_with(".snapshot");
            let is_said = program.folder.is_space_short();
            assert!(is_said || is_snapshot, "{context}: is_space_short is false on a full disk");
            // Reopening the log must not need any free disk space.
            let found = read_all(&open(&disk.copy()).unwrap());
            assert!(program.history[program.confirmed..].contains(&found), "{context}");
        }
        disk.set_capacity(None);
        program.sync().unwrap();
        program.sync().unwrap();
        assert_eq!(&read_all(&program.folder), program.now(), "{context}");
        assert_eq!(&read_all(&open(&disk.copy()).unwrap()), program.now(), "{context}");
    }
    failed
}

fn append(storage: &GroupStorage, bytes: usize) {
    let next = storage.last_index().unwrap().next().0;
    let mut ready = Ready::default();
    ready.entries = vec![entry(1, next, vec![1; bytes])].into();
    ready.must_sync = true;
    storage.persist(&ready).unwrap();
}

#[test]
fn preallocated_reserve_lets_votes_and_compaction_succeed_on_a_full_disk() {
    let disk = SimDisk::new(1);
    disk.set_capacity(Some(80_000));
    let mut options = small_options();
    options.reserve_bytes = 32_768;
    let folder = Folder::open_on(Arc::new(disk.clone()), &options).unwrap();
    let storage = folder.create_group(1, Default::default()).unwrap();
    while !folder.is_space_short() {
        append(&storage, 300);
    }
    // The preallocated reserve must have room for the proposals that were already accepted, and for
    // the votes of several elections.
    for term in 2..10 {
        append(&storage, 300);
        let mut ready = Ready::default();
        ready.hard_state = Some(HardState { term: Term(term), ..HardState::default() });
        ready.must_sync = true;
        storage.persist(&ready).unwrap();
    }
    let last = storage.last_index().unwrap();
    storage.create_snapshot(Index(last.0 - 1), None, b"state").unwrap();
    storage.compact(Index(last.0 - 1)).unwrap();
    folder.sync().unwrap();
    storage.write_records(&[(1, b"x")]).unwrap();
    folder.sync().unwrap();
    assert!(!folder.is_space_short(), "{:?}", folder.metrics());
    for _ in 0..50 {
        append(&storage, 300);
    }
    assert_eq!(folder.group(1).unwrap().last_index().unwrap().0, last.0 + 50);
}

#[test]
fn a_repeated_hard_state_needs_no_disk_operation_after_a_restart() {
    let disk = SimDisk::new(1);
    let mut ready = Ready::default();
    ready.hard_state = Some(HardState { term: Term(1), ..HardState::default() });
    ready.must_sync = true;
    open(&disk).unwrap().create_group(1, Default::default()).unwrap().persist(&ready).unwrap();
    let storage = open(&disk).unwrap().group(1).unwrap();
    storage.folder().sync().unwrap();
    let before = disk.operations();
    storage.persist(&ready).unwrap();
    assert_eq!(disk.operations(), before);
}

#[test]
fn the_log_can_leave_room_for_a_snapshot_as_large_as_itself() {
    let disk = SimDisk::new(1);
    disk.set_capacity(Some(200_000));
    let mut options = small_options();
    options.keeps_snapshot_room = true;
    let folder = Folder::open_on(Arc::new(disk.clone()), &options).unwrap();
    let storage = folder.create_group(1, Default::default()).unwrap();
    while !folder.is_space_short() {
        append(&storage, 2000);
        // A snapshot covers only committed entries, so room is kept only for those.
        let commit = storage.last_index().unwrap();
        let mut ready = Ready::default();
        ready.hard_state = Some(HardState { term: Term(1), commit, ..HardState::default() });
        storage.persist(&ready).unwrap();
    }
    let last = storage.last_index().unwrap();
    storage.create_snapshot(last, None, vec![1; 2000 * last.0 as usize]).unwrap();
}

#[test]
fn empty_sync_detects_that_space_is_available_again() {
    let disk = SimDisk::new(1);
    disk.set_capacity(Some(80_000));
    let folder = open(&disk).unwrap();
    let storage = folder.create_group(1, Default::default()).unwrap();
    while !folder.is_space_short() {
        append(&storage, 300);
    }
    disk.set_capacity(None);
    // An application stops proposing while space is short, so there may be nothing to write. The
    // sync must still notice that the disk has space again.
    folder.sync().unwrap();
    assert!(!folder.is_space_short());
}

#[test]
fn ready_persisted_again_after_a_full_disk_error_is_written_only_once() {
    for has_snapshot in [false, true] {
        let disk = SimDisk::new(1);
        disk.set_capacity(Some(80_000));
        let folder = open(&disk).unwrap();
        let storage = folder.create_group(1, Default::default()).unwrap();
        let mut ready = Ready::default();
        ready.must_sync = true;
        let refusal = |ready: &Ready| storage.persist(ready).err().map(|error| error.kind);
        let mut index = 0;
        while refusal(&ready).is_none() {
            index += 1;
            ready.entries = vec![entry(1, index, vec![1; 300])].into();
        }
        if has_snapshot {
            // The disk has space for this snapshot, but not for another log file.
            let position = Position { term: Term(2), index: Index(9999) };
            ready.entries = Default::default();
            ready.snapshot = Some(Arc::new(Snapshot { position, ..Snapshot::default() }));
        }
        assert_eq!(refusal(&ready), Some(ErrorKind::Full));
        let syncs = folder.metrics().syncs;
        disk.set_capacity(None);
        assert_eq!(refusal(&ready), None);
        // Expect one sync for the write batch that failed on the full disk. With `has_snapshot`,
        // expect a second sync for the batch that stores the snapshot.
        assert_eq!(folder.metrics().syncs, syncs + 1 + u64::from(has_snapshot));
        assert_eq!(storage.last_index(), Ok(Index(if has_snapshot { 9999 } else { index })));
    }
}
