//! A full disk: nothing is lost, the shortage is reported in time, and the log continues
//! afterwards.

use std::sync::Arc;

use raftcore::{HardState, Index, Position, Ready, Snapshot, Storage, Term};
use raftcore_log::{ErrorKind, Folder, GroupStorage, SimDisk};

use crate::support::{Program, entry, open, read_all, small_options};

#[test]
fn a_disk_that_is_full_from_any_operation_on_loses_nothing() {
    let failed: Vec<String> = (1..=5).flat_map(fill_up_at_each_operation).collect();
    let count = |suffix| failed.iter().filter(|file| file.ends_with(suffix)).count();
    assert!(count(".snapshot") > 10 && count(".log") > 10, "{failed:?}");
}

/// Reruns this seed's workload with the disk full from each operation on. Returns the file that
/// each failure names.
fn fill_up_at_each_operation(seed: u64) -> Vec<String> {
    let disk = SimDisk::new(1);
    let mut program = Program::new(open(&disk).unwrap(), seed);
    while program.history.len() < 60 {
        program.step().unwrap();
    }
    let (start, mut failed) = (10, Vec::new());
    for full_at in start..disk.operations() {
        let context = format!("seed {seed}, full from operation {full_at} on");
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
            // A snapshot does not use the reserve.
            let is_snapshot = error.file.ends_with(".snapshot");
            let is_said = program.folder.is_space_short();
            assert!(is_said || is_snapshot, "{context}: the shortage was not reported");
            // A restart needs no space.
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
fn the_reserve_holds_votes_and_a_compaction_that_frees_the_disk() {
    let disk = SimDisk::new(1);
    disk.set_capacity(Some(80_000));
    let mut options = small_options();
    options.reserve_bytes = 32_768;
    let folder = Folder::open_on(Arc::new(disk.clone()), &options).unwrap();
    let storage = folder.create_group(1, Default::default()).unwrap();
    while !folder.is_space_short() {
        append(&storage, 300);
    }
    // The reserve must hold earlier proposals and the votes of some elections.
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
fn the_log_of_a_host_leaves_room_for_a_snapshot_of_all_its_entries() {
    let disk = SimDisk::new(1);
    disk.set_capacity(Some(200_000));
    let mut options = small_options();
    options.keeps_snapshot_room = true;
    let folder = Folder::open_on(Arc::new(disk.clone()), &options).unwrap();
    let storage = folder.create_group(1, Default::default()).unwrap();
    while !folder.is_space_short() {
        append(&storage, 2000);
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
    // The program has stopped proposing, so this sync may have nothing to write.
    folder.sync().unwrap();
    assert!(!folder.is_space_short());
}

#[test]
fn a_ready_that_found_the_disk_full_is_persisted_again_but_written_once() {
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
        // Expect one sync for the batch that had no space, and one for the snapshot's batch.
        assert_eq!(folder.metrics().syncs, syncs + 1 + u64::from(has_snapshot));
        assert_eq!(storage.last_index(), Ok(Index(if has_snapshot { 9999 } else { index })));
    }
}
