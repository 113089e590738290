//! Tests of operations that race with a sync or a read. Hooks in the simulated disk play the role
//! of the concurrent threads.

use raftcore::{ConfState, Index, Storage, StorageError};
use raftcore_log::{Disk, GroupStorage, SimDisk};

use crate::support::{compact_all, open, small_options, write_entries};
use crate::watched;

#[test]
fn sync_does_not_wait_for_writes_made_after_it_started() {
    let (folder, watch) = watched::open(&SimDisk::new(1), &small_options());
    let storage = folder.create_group(1, ConfState::default()).unwrap();
    let mut writes = 0..100u8;
    *watch.before_write.lock().unwrap() = Some(Box::new(move || {
        writes.next().into_iter().for_each(|n| storage.write_records(&[(1, &[n])]).unwrap());
    }));
    folder.sync().unwrap();
    watch.before_write.lock().unwrap().take();
    assert_eq!(folder.metrics().syncs, 1);
}

#[test]
fn a_sealed_batch_is_synced_without_later_writes() {
    let disk = SimDisk::new(1);
    let folder = open(&disk).unwrap();
    let storage = folder.create_group(1, ConfState::default()).unwrap();
    folder.sync().unwrap();
    let synced = || open(&disk.copy_of_synced()).unwrap().group(1).unwrap().last_index();
    write_entries(&storage, 2, 1);
    let end = folder.seal().unwrap();
    write_entries(&storage, 1, 1);
    assert_eq!((folder.seal(), synced()), (None, Ok(Index(0))));
    folder.sync_sealed(end).unwrap();
    assert_eq!(synced(), Ok(Index(2)));
    folder.sync().unwrap();
    assert_eq!(synced(), Ok(Index(3)));
}

#[test]
fn sealing_adds_and_postpones_no_disk_operation() {
    let operations = |seals: bool| -> Vec<u64> {
        let disk = SimDisk::new(1);
        let folder = open(&disk).unwrap();
        let [idle, busy] = [1, 2].map(|id| folder.create_group(id, ConfState::default()).unwrap());
        write_entries(&idle, 5, 100);
        let write = |_| {
            write_entries(&busy, 1, 700);
            compact_all(&busy);
            let end = seals.then(|| folder.seal()).flatten();
            end.map_or_else(|| folder.sync(), |end| folder.sync_sealed(end)).unwrap();
            disk.operations()
        };
        (0..200).map(write).collect()
    };
    assert_eq!(operations(true), operations(false));
}

/// Returns a group with five entries on disk, and installs a hook that runs just before the next
/// disk read. The hook calls `act`, and then writes to another group until the log file with the
/// five entries is reused.
fn group_whose_file_is_reused(blocks: bool, act: fn(&GroupStorage)) -> GroupStorage {
    let (disk, mut options) = (SimDisk::new(1), small_options());
    (options.memory_bytes, options.blocking_reads) = (0, blocks);
    let (folder, watch) = watched::open(&disk, &options);
    let [idle, busy] = [1, 2].map(|id| folder.create_group(id, ConfState::default()).unwrap());
    write_entries(&idle, 5, 100);
    folder.sync().unwrap();
    let same = idle.clone();
    *watch.before_read.lock().unwrap() = Some(Box::new(move || {
        act(&same);
        let first = disk.open("0000000001.log").unwrap();
        while disk.open("0000000001.log").is_ok() {
            assert!(
                folder.metrics().syncs < 100,
                "the first log file was not freed within 100 syncs"
            );
            write_entries(&busy, 1, 3000);
            compact_all(&busy);
            folder.sync().unwrap();
        }
        // The log has freed its first file. Overwrite that file, as the log would when reusing it.
        // Deleting a file is not enough for this test, because the pending read could still get the
        // old data through its open handle.
        first.write(0, &[0; 1024]).unwrap();
    }));
    idle
}

#[test]
fn read_succeeds_while_its_entries_are_moved_to_another_log_file() {
    let idle = group_whose_file_is_reused(true, |_| {});
    assert_eq!(idle.entries(Index(1), Index(6), u64::MAX).map(|all| all.len()), Ok(5));
}

#[test]
fn fetch_succeeds_while_its_entries_are_moved_to_another_log_file() {
    let idle = group_whose_file_is_reused(false, |_| {});
    let read = || idle.entries(Index(1), Index(6), u64::MAX).map(|all| all.len());
    assert_eq!(read(), Err(StorageError::TemporarilyUnavailable));
    idle.fetch().unwrap();
    assert_eq!(read(), Ok(5));
}

#[test]
fn entries_compacted_during_a_read_return_the_compacted_error() {
    let idle = group_whose_file_is_reused(true, compact_all);
    assert_eq!(idle.entries(Index(1), Index(6), u64::MAX), Err(StorageError::Compacted));
}

#[test]
fn reading_a_snapshot_while_it_is_replaced_returns_the_new_snapshot() {
    let (folder, watch) = watched::open(&SimDisk::new(1), &small_options());
    let storage = folder.create_group(1, ConfState::default()).unwrap();
    write_entries(&storage, 2, 1);
    storage.create_snapshot(Index(1), None, b"old").unwrap();
    let same = storage.clone();
    *watch.before_read.lock().unwrap() = Some(Box::new(move || {
        same.create_snapshot(Index(2), None, b"new").unwrap();
        folder.sync().unwrap();
    }));
    assert_eq!(storage.snapshot().unwrap().data, "new");
}
