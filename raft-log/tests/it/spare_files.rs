//! Tests of spare files: old log files that are kept for reuse instead of being deleted.

use raftcore::{ConfState, Storage};
use raftcore_log::{Disk, GroupStorage, PowerLoss, SimDisk};

use crate::support::{Groups, Program, compact_all, open, read_all, write_entries};

fn log_files(disk: &SimDisk) -> usize {
    disk.list().unwrap().iter().filter(|name| name.ends_with(".log")).count()
}

/// Writes entries that fill about four log files, then compacts the whole log. Syncs after each
/// step, and returns the number of log files after each sync.
fn cycle(disk: &SimDisk, storage: &GroupStorage) -> Vec<usize> {
    let sync = |step| {
        if step < 16 {
            write_entries(storage, 1, 1900);
        } else {
            compact_all(storage);
        }
        storage.folder().sync().unwrap();
        log_files(disk)
    };
    (0..=16).map(sync).collect()
}

fn busy_log(spare_files: usize) -> (SimDisk, GroupStorage) {
    let disk = SimDisk::new(1);
    let folder = open(&disk).unwrap();
    folder.set_max_spare_files(spare_files);
    let storage = folder.create_group(1, ConfState::default()).unwrap();
    (0..3).for_each(|_| drop(cycle(&disk, &storage)));
    (disk, storage)
}

#[test]
fn a_busy_log_with_spare_files_neither_creates_nor_deletes_a_file() {
    let (disk, storage) = busy_log(0);
    let without = cycle(&disk, &storage);
    assert_eq!(without.last(), Some(&2), "expected the current file and one reserve file");
    let peak = without.into_iter().max().unwrap();

    let (disk, storage) = busy_log(8);
    assert_eq!(cycle(&disk, &storage), [peak; 17]);
}

#[test]
fn reducing_the_maximum_number_of_spare_files_deletes_the_excess_at_once() {
    let (disk, storage) = busy_log(8);
    let folder = storage.folder();
    assert!(folder.set_max_spare_files(1));
    assert_eq!(log_files(&disk), 3);
    assert!(!folder.set_max_spare_files(1));
    assert!(folder.set_max_spare_files(0));
    assert_eq!(log_files(&disk), 2);
    let reopened = open(&disk.restart(PowerLoss::WholeSectors)).unwrap();
    assert_eq!(reopened.group(1).unwrap().last_index(), storage.last_index());
}

#[test]
fn damaged_spare_file_is_harmless_and_removable() {
    let (disk, storage) = busy_log(8);
    let (folder, files) = (storage.folder(), log_files(&disk));
    assert_eq!(folder.metrics().segments, 1);
    assert!(folder.usage().log_bytes >= (files as u64 - 2) * 8192);
    let mut names = disk.list().unwrap();
    names.retain(|name| name.ends_with(".log"));
    names.sort();
    names[1..].iter().for_each(|name| disk.flip_bit(name, 600, 1));

    let disk = disk.restart(PowerLoss::WholeSectors);
    let reopened = open(&disk).unwrap();
    assert_eq!(reopened.group(1).unwrap().last_index(), storage.last_index());
    assert!(reopened.set_max_spare_files(0));
    assert_eq!(log_files(&disk), 2);
}

#[test]
fn power_losses_with_a_changing_number_of_spare_files_lose_nothing_confirmed() {
    for seed in 0..100 {
        let mut random = fastrand::Rng::with_seed(seed);
        let (mut disk, mut possible) = (SimDisk::new(seed), vec![Groups::new()]);
        for life in 0..4 {
            let folder = open(&disk).unwrap_or_else(|error| panic!("seed {seed}: {error}"));
            assert!(possible.contains(&read_all(&folder)), "seed {seed}, life {life}");
            disk.fail_power_at(disk.operations() + random.u64(1..200));
            let mut program = Program::with_idle_groups(folder, random.u64(..));
            while program.step().is_ok() {
                if random.u8(..10) == 0 {
                    program.folder.set_max_spare_files(random.usize(..5));
                }
            }
            possible = program.history.split_off(program.confirmed);
            disk = disk.restart(PowerLoss::WholeSectors);
        }
    }
}

#[test]
fn spare_log_files_do_not_prevent_copying_the_data_folder_after_a_restart() {
    // Size the disk so that a log with 8 spare files fills it completely. The test then copies the
    // data folder to a subfolder on the same disk. The copy fits only if the spare files give up
    // their space.
    let capacity = busy_log(8).0.used();
    assert!(capacity > 4 * 8192);
    for spare_files in [0, 8] {
        let disk = busy_log(spare_files).0.restart(PowerLoss::WholeSectors);
        disk.set_capacity(Some(capacity));
        let copied = open(&disk).unwrap().copy_to_subfolder("set-aside-1");
        assert!(copied.is_ok(), "{spare_files} spare files: {copied:?}");
    }
}
