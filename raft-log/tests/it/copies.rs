//! Tests that opening a data folder can tell an incomplete copy from a crash. Both can leave a log
//! that ends early. An incomplete copy may lack durable entries, so it must be rejected. A folder
//! after a crash must open.

use std::fs;
use std::io;

use raftcore::{ConfState, Index, Storage};
use raftcore_log::{Disk, ErrorKind, Folder, PowerLoss, SimDisk, inspect};

use crate::support::{Temporary, compact_all, open, read_all, small_options, write_entries};

const CURE: &str = "has it open. Replace this member only if others lead all its groups";

fn contents(disk: &SimDisk, name: &str, bytes: u64) -> Vec<u8> {
    let mut contents = vec![0; bytes as usize];
    disk.open(name).unwrap().read(0, &mut contents).unwrap();
    contents
}

fn cut(disk: &SimDisk, name: &str, bytes: u64) {
    let kept = contents(disk, name, bytes);
    disk.create(name).unwrap().write(0, &kept).unwrap();
}

/// A disk with this many synced entries, each in a one-sector batch, and the names of its log
/// files.
fn written(entries: u64) -> (SimDisk, Vec<String>) {
    let disk = SimDisk::new(entries);
    let storage = open(&disk).unwrap().create_group(1, ConfState::default()).unwrap();
    for _ in 0..entries {
        write_entries(&storage, 1, 100);
        storage.folder().sync().unwrap();
    }
    let disk = disk.restart(PowerLoss::WholeSectors);
    let mut names = disk.list().unwrap();
    names.retain(|name| name.starts_with('0'));
    (disk, names)
}

#[test]
fn an_incomplete_folder_copy_opens_only_if_no_entry_is_missing() {
    for entries in [1, 15, 16, 17, 40] {
        let (disk, names) = written(entries);
        for (place, name) in names.iter().enumerate() {
            let lengths = (0..8192).step_by(256).map(Some);
            for (length, has_later) in
                lengths.chain([None]).flat_map(|it| [(it, true), (it, false)])
            {
                let copy = disk.copy();
                match length {
                    Some(bytes) => cut(&copy, name, bytes),
                    None => copy.remove(name).unwrap(),
                }
                names[place + 1..]
                    .iter()
                    .filter(|_| !has_later)
                    .for_each(|it| copy.remove(it).unwrap());
                let context = format!("{entries} entries, {name} has {length:?}");
                match open(&copy) {
                    Ok(folder) => {
                        let last = folder.group(1).map(|group| group.last_index().unwrap());
                        assert_eq!(last.ok(), Some(Index(entries)), "{context}");
                    }
                    Err(error) => {
                        assert_ne!(
                            Some(name),
                            names.last(),
                            "{context}: only the reserve: {error}"
                        );
                        let kinds = [ErrorKind::Damaged, ErrorKind::MissingFile];
                        assert!(kinds.contains(&error.kind), "{context}: {error}");
                    }
                }
            }
        }
    }
}

#[test]
fn truncation_error_names_the_file_and_a_working_remedy() {
    let (disk, names) = written(20);
    assert_eq!(names.len(), 3);
    disk.remove(&names[2]).unwrap();
    cut(&disk, &names[1], 1024);
    let error = open(&disk).unwrap_err();
    assert_eq!(
        (error.kind, &error.file, error.offset),
        (ErrorKind::Damaged, &names[1], Some(1024))
    );
    assert!(error.to_string().ends_with(CURE), "{error}");

    disk.remove(&names[1]).unwrap();
    let error = open(&disk).unwrap_err();
    assert_eq!((error.kind, &error.file), (ErrorKind::MissingFile, &names[1]));
    assert!(error.to_string().ends_with(CURE), "{error}");
}

/// The number of the last log file, as recorded in the data folder's file `raftcore-log`.
fn noted_number(disk: &SimDisk) -> u64 {
    let bytes = disk.open("raftcore-log").unwrap().bytes().unwrap();
    let note = String::from_utf8(contents(disk, "raftcore-log", bytes)).unwrap();
    note.split(' ').nth(4).unwrap().parse().unwrap()
}

#[test]
fn opening_a_copy_fails_if_its_last_log_file_is_missing_or_outdated() {
    let disk = SimDisk::new(1);
    let storage = open(&disk).unwrap().create_group(1, ConfState::default()).unwrap();
    let (mut before, mut outdated) = (disk.copy(), 0);
    for round in 0..40 {
        write_entries(&storage, 1, 1000);
        compact_all(&storage);
        storage.folder().sync().unwrap();
        let name = format!("{:010}.log", noted_number(&disk));
        let copy = disk.copy();
        copy.remove(&name).unwrap();
        let error = open(&copy).err().unwrap_or_else(|| panic!("round {round}: it opens"));
        let kinds = [ErrorKind::Damaged, ErrorKind::MissingFile];
        assert!(kinds.contains(&error.kind), "round {round}: {error}");

        // Simulate a copy of the data folder whose files were copied at different times. The
        // identity file (`raftcore-log`) is current, but a log file that has since been reused
        // still has its old contents. Opening the copy must fail.
        if noted_number(&before) != noted_number(&disk) && noted_number(&before) > 1 {
            let bytes = disk.open("raftcore-log").unwrap().bytes().unwrap();
            let note = contents(&disk, "raftcore-log", bytes);
            before.open("raftcore-log").unwrap().write(0, &note).unwrap();
            let error = open(&before).unwrap_err();
            assert!(error.to_string().ends_with(CURE), "{error}");
            outdated += 1;
        }
        before = disk.copy();
    }
    assert!(outdated > 3, "only {outdated} folder copies with a stale log file were tested");
}

/// Simulates this sequence in an earlier release: the process is killed while it extends a log file
/// for a long batch. After the restart, the power fails during the write of that batch, and the
/// file reverts to its old length.
#[test]
fn a_log_file_that_reverts_to_its_old_length_counts_as_an_incomplete_write() {
    let (disk, names) = written(1);
    let bytes = disk.open("raftcore-log").unwrap().bytes().unwrap();
    let note = contents(&disk, "raftcore-log", bytes);
    let storage = open(&disk).unwrap().group(1).unwrap();
    write_entries(&storage, 1, 30_000);
    storage.folder().sync().unwrap();
    let disk = disk.copy();
    disk.open("raftcore-log").unwrap().write(0, &note).unwrap();
    cut(&disk, &names[1], 8192);

    let folder = open(&disk).unwrap();
    assert_eq!(folder.metrics().unfinished_writes, 1);
    let storage = folder.group(1).unwrap();
    assert_eq!(storage.last_index(), Ok(Index(1)));
    write_entries(&storage, 1, 30_000);
    folder.sync().unwrap();
    assert_eq!(read_all(&open(&disk.copy()).unwrap()), read_all(&folder));
}

/// Simulates an earlier raftcore release, which writes to the log without updating the last log
/// file number stored in the identity file.
#[test]
fn the_log_opens_when_the_identity_file_is_out_of_date() {
    let disk = SimDisk::new(1);
    let storage = open(&disk).unwrap().create_group(1, ConfState::default()).unwrap();
    let bytes = disk.open("raftcore-log").unwrap().bytes().unwrap();
    let first = contents(&disk, "raftcore-log", bytes);
    for round in 0..30 {
        write_entries(&storage, 1, 3000);
        if round > 10 {
            compact_all(&storage);
        }
        storage.folder().sync().unwrap();
        let copy = disk.copy();
        copy.open("raftcore-log").unwrap().write(0, &first).unwrap();
        assert_eq!(read_all(&open(&copy).unwrap()), read_all(storage.folder()));
    }
}

#[test]
fn opening_a_folder_from_release_0_1_1_records_which_log_file_is_the_last() {
    let folder = Temporary::with_fixture("note", "format-1");
    let last = folder.0.join("0000000002.log");
    let whole = fs::read(&last).unwrap();
    // An earlier release wrote this data folder, so its identity file (`raftcore-log`) does not
    // name the last log file. Even so, a truncation of the last log file is detected if it cuts
    // through a batch.
    fs::write(&last, &whole[..2048]).unwrap();
    assert_eq!(inspect(&folder.0, false).unwrap_err().kind, ErrorKind::Damaged);
    fs::write(&last, whole).unwrap();

    let identity = inspect(&folder.0, false).unwrap().identity;
    drop(Folder::open(&folder.0, &small_options()).unwrap());
    assert_eq!(inspect(&folder.0, false).unwrap().identity, identity);
    fs::write(&last, "").unwrap();
    assert_eq!(inspect(&folder.0, false).unwrap_err().kind, ErrorKind::Damaged);
}

/// After a failed sync, the page cache can show a file name or a file length that is not durable on
/// the disk.
#[test]
fn a_failed_sync_then_a_restart_then_a_power_loss_loses_no_confirmed_entry() {
    for seed in 0..600 {
        let disk = SimDisk::new(seed);
        let storage = open(&disk).unwrap().create_group(1, ConfState::default()).unwrap();
        write_entries(&storage, 1, 100);
        storage.folder().sync().unwrap();
        // Make the next sync both enlarge a file and create one, so that either step can fail. It
        // enlarges the preallocated next file, which is too small for this write. It then creates a
        // new preallocated file, because the first file is still in use and cannot be recycled.
        write_entries(&storage, 1, 30_000);
        disk.fail_sync_at(disk.operations() + 1 + seed % 10, io::ErrorKind::Other);
        let _ = storage.folder().sync();
        // Disable the injected sync failure: operations are numbered from one, so operation 0 never
        // occurs.
        disk.fail_sync_at(0, io::ErrorKind::Other);

        let folder = open(&disk).unwrap();
        let storage = folder.group(1).unwrap();
        let mut confirmed = storage.last_index().unwrap();
        disk.fail_power_at(disk.operations() + 1 + seed / 10 % 12);
        loop {
            write_entries(&storage, 1, 3000);
            if folder.sync().is_err() {
                break;
            }
            confirmed = confirmed.next();
        }
        let reopened = open(&disk.restart(PowerLoss::WholeSectors));
        let storage = reopened.unwrap_or_else(|it| panic!("seed {seed}: {it}")).group(1).unwrap();
        assert!(storage.last_index().unwrap() >= confirmed, "seed {seed}");
    }
}
