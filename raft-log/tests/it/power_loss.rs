//! Tests that inject a power loss, a failed sync or a hung sync at every disk operation. A random
//! subset of the unsynced data survives each power loss.

use std::io;
use std::sync::mpsc;
use std::time::Duration;

use raftcore::{ConfState, Ready, Storage};
use raftcore_log::{Disk, ErrorKind, PowerLoss, SimDisk};

use crate::support::{Groups, Program, entry, open, read_all, small_options};
use crate::watched;

const STEPS: usize = 40;

/// The states that the log may validly have after a crash.
fn possible(program: Program) -> Vec<Groups> {
    let mut history = program.history;
    history.split_off(program.confirmed)
}

fn check(found: &Groups, possible: &[Groups], context: &str) {
    assert!(
        possible.contains(found),
        "{context}\nfound {found:#?}\nconfirmed {:#?}\nlast {:#?}",
        possible.first(),
        possible.last()
    );
}

/// Runs the random workload for `STEPS` steps, or until a step fails.
fn run(program: &mut Program) {
    for _ in 0..STEPS {
        if program.step().is_err() {
            return;
        }
    }
}

/// The number of disk operations that the workload of `seed` performs without failures.
fn operations(seed: u64) -> u64 {
    let disk = SimDisk::new(seed);
    run(&mut Program::new(open(&disk).unwrap(), seed));
    disk.operations()
}

#[test]
fn a_power_loss_after_every_operation_loses_nothing_confirmed() {
    for seed in 0..3 {
        for fails_at in 1..=operations(seed) {
            let context = format!("seed {seed}, power fails in operation {fails_at}");
            let disk = SimDisk::new(seed);
            disk.fail_power_at(fails_at);
            let possible = match open(&disk) {
                Ok(folder) if disk.list().is_ok() => {
                    let mut program = Program::new(folder, seed);
                    run(&mut program);
                    possible(program)
                }
                _ => vec![Groups::new()],
            };
            let disk = disk.restart(PowerLoss::WholeSectors);
            let folder = open(&disk).unwrap_or_else(|error| panic!("{context}: {error}"));
            check(&read_all(&folder), &possible, &context);
        }
    }
}

#[test]
fn repeated_power_losses_lose_nothing_confirmed() {
    for seed in 0..150 {
        let mut disk = SimDisk::new(seed);
        let mut possible_now = vec![Groups::new()];
        for life in 0..8 {
            let context = format!("seed {seed}, life {life}");
            // Schedule a power loss, often so early that the log is still being opened.
            disk.fail_power_at(1 + (seed * 31 + life * 17) % 60 / (1 + life % 3));
            match open(&disk) {
                // The power failed during `open`, but only after the log was read, so `open` still
                // succeeded.
                Ok(_) if disk.list().is_err() => {}
                Ok(folder) => {
                    let mut program = Program::new(folder, seed * 100 + life);
                    check(program.now(), &possible_now, &context);
                    run(&mut program);
                    possible_now = possible(program);
                }
                Err(error) => assert_eq!(error.kind, ErrorKind::Io, "{context}: {error}"),
            }
            disk = disk.restart(PowerLoss::WholeSectors);
        }
        let folder = open(&disk).unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        check(&read_all(&folder), &possible_now, &format!("seed {seed}, at the end"));
    }
}

/// After a crash, the next batch reuses the number of the incomplete batch that it overwrites.
/// Sectors of the two batches must not be mistaken for one batch.
#[test]
fn two_unfinished_batches_never_combine_into_a_valid_batch() {
    for seed in 0..200 {
        let mut disk = SimDisk::new(seed);
        let folder = open(&disk).unwrap();
        folder.create_group(1, ConfState::default()).unwrap();
        folder.sync().unwrap();
        for life in 1..=4 {
            let context = format!("seed {seed}, life {life}");
            let storage = open(&disk).unwrap().group(1).unwrap();
            let last = storage.last_index().unwrap();
            let mut ready = Ready::default();
            ready.entries = vec![entry(1, last.next().0, vec![life; 6000])].into();
            storage.write(&ready).unwrap();
            disk.fail_power_at(disk.operations() + 1);
            storage.folder().sync().unwrap_err();
            disk = disk.restart(PowerLoss::WholeSectors);
            let groups = read_all(&open(&disk).unwrap());
            let found = groups[&1].entries.get(last.0 as usize);
            let is_whole = found.is_none_or(|entry| entry.data == vec![life; 6000]);
            assert!(is_whole, "{context}: {found:?}");
        }
    }
}

#[test]
fn torn_sectors_may_fail_opening_but_never_lose_data_silently() {
    let (mut opened, mut refused) = (0, 0);
    for seed in 0..200 {
        let disk = SimDisk::new(seed);
        let mut program = Program::new(open(&disk).unwrap(), seed);
        disk.fail_power_at(disk.operations() + 1 + seed % 50);
        run(&mut program);
        let disk = disk.restart(PowerLoss::TornSectors);
        match open(&disk) {
            Ok(folder) => {
                opened += 1;
                check(&read_all(&folder), &possible(program), &format!("seed {seed}"));
            }
            Err(error) => {
                refused += 1;
                assert_eq!(error.kind, ErrorKind::Damaged, "seed {seed}: {error}");
            }
        }
    }
    assert!(opened > 100 && refused > 0, "{opened} opened, {refused} refused");
}

/// After a failed sync, reads from the page cache can return data that never reached the disk.
#[test]
fn after_a_failed_sync_the_log_stops_and_reopens_with_only_durable_data() {
    let mut stopped = 0;
    for seed in 0..3 {
        for fails_at in 1..=operations(seed) {
            let context = format!("seed {seed}, operation {fails_at} fails");
            let disk = SimDisk::new(seed);
            // Also inject `StorageFull`: on a file system that never overwrites in place, a sync
            // can run out of space even in a preallocated file.
            let cause = [io::ErrorKind::Other, io::ErrorKind::StorageFull][fails_at as usize % 2];
            disk.fail_sync_at(fails_at, cause);
            let Ok(folder) = open(&disk) else { continue };
            let mut program = Program::new(folder, seed);
            run(&mut program);
            if let Err(error) = program.sync() {
                assert_eq!(error.kind, ErrorKind::Stopped, "{context}");
                stopped += 1;
                let again = program.step().and_then(|()| program.sync()).unwrap_err();
                assert_eq!(again.kind, ErrorKind::Stopped, "{context}: it stays stopped");
            }
            let possible = possible(program);
            let shown = read_all(&open(&disk).unwrap());
            check(&shown, &possible, &context);
            let disk = disk.restart(PowerLoss::WholeSectors);
            assert_eq!(read_all(&open(&disk).unwrap()), shown, "{context}: shown, then lost");
        }
    }
    assert!(stopped > 10, "{stopped}");
}

#[test]
fn a_hung_sync_stops_neither_the_node_nor_other_writes() {
    let disk = SimDisk::new(1);
    let (folder, watch) = watched::open(&disk, &small_options());
    let mut program = Program::new(folder, 5);
    program.step().unwrap();
    program.sync().unwrap();
    let id = program.folder.groups()[0];
    let storage = program.folder.group(id).unwrap();
    storage.write_records(&[(7, b"value")]).unwrap();
    disk.hang(true);
    let (sender, writes) = mpsc::channel();
    *watch.before_write.lock().unwrap() = Some(Box::new(move || sender.send(()).unwrap()));
    let folder = program.folder.clone();
    let sync = std::thread::spawn(move || folder.sync());
    writes.recv_timeout(Duration::from_secs(120)).unwrap();
    storage.last_index().unwrap();
    storage.write_records(&[(8, b"value")]).unwrap();
    assert!(!sync.is_finished());
    disk.hang(false);
    sync.join().unwrap().unwrap();
}
