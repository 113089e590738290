//! Races with a sync or a read. Hooks of the disk act as the other threads.

use raftcore::{ConfState, Index, Storage, StorageError};
use raftcore_log::{Disk, GroupStorage, SimDisk};

use crate::support::{compact_all, small_options, write_entries};
use crate::watched;

#[test]
fn a_sync_does_not_wait_for_what_is_written_after_it_began() {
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

/// A group with five entries on disk. During its next read, `act` runs, and then another group
/// writes until the entries' file is recycled.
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
            assert!(folder.metrics().syncs < 100, "the first file stays");
            write_entries(&busy, 1, 3000);
            compact_all(&busy);
            folder.sync().unwrap();
        }
        // A removed file stays readable, but a recycled file does not. Overwrite it to cover both.
        first.write(0, &[0; 1024]).unwrap();
    }));
    idle
}

#[test]
fn entries_that_are_copied_during_a_read_are_found() {
    let idle = group_whose_file_is_reused(true, |_| {});
    assert_eq!(idle.entries(Index(1), Index(6), u64::MAX).map(|all| all.len()), Ok(5));
}

#[test]
fn entries_that_are_copied_during_a_fetch_are_found() {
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
fn snapshot_replaced_during_a_read_returns_the_new_snapshot() {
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
