//! Random workloads on failing disks, for a configurable time:
//!
//! ```sh
//! SECONDS=300 SEED=1 cargo test --release -p raftcore-log --test it -- --ignored soak --nocapture
//! ```

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use raftcore_log::{Disk, ErrorKind, Folder, Options, PowerLoss, SimDisk};

use crate::support::{Groups, Program, read_all, small_options};

fn number(variable: &str, default: u64) -> u64 {
    std::env::var(variable).map_or(default, |text| text.parse().unwrap())
}

/// Options that vary with the seed. Log files have 4 to 16 KiB. One to three of them are
/// preallocated for use on a full disk. The entry cache is off, small or large.
fn options(seed: u64) -> Options {
    let mut options = small_options();
    options.segment_bytes = 4096 << (seed % 3);
    options.reserve_bytes = options.segment_bytes * (1 + seed / 3 % 3);
    options.memory_bytes = [0, 2000, 1 << 20][seed as usize / 9 % 3];
    options
}

/// Reports only the first group that differs, because printing all groups would be too long.
fn check(found: &Groups, expected: &Groups, context: &str) {
    assert!(found.keys().eq(expected.keys()), "{context}: the group ids differ");
    for (id, group) in found {
        assert_eq!(group, &expected[id], "{context}, group {id}");
    }
}

/// Runs a workload several times on one disk. Each run ends with a failure or a clean exit.
fn run(seed: u64) {
    let options = options(seed);
    let mut disk = SimDisk::new(seed);
    let mut possible = vec![Groups::new()];
    for life in 0..6 {
        let context = format!("SEED={seed}, life {life}");
        let at = disk.operations() + 1 + seed.wrapping_mul(31 + life) % 400;
        match (seed + life) % 4 {
            0 => disk.fail_sync_at(at, io::ErrorKind::Other),
            1 => {}
            _ => disk.fail_power_at(at),
        }
        match Folder::open_on(Arc::new(disk.clone()), &options) {
            // The simulated power failed after `open_on` had read the log, so `open_on` still
            // succeeded. The disk is unusable, so go straight to the next restart.
            Ok(_) if disk.list().is_err() => {}
            Ok(folder) => {
                let mut program = Program::with_idle_groups(folder, seed * 100 + life);
                assert!(possible.contains(program.now()), "{context}: lost or invented");
                for step in 0..600 {
                    // The disk can fail while the log removes old files, and no log call returns
                    // that error. So call `list` to check whether the disk has failed.
                    if program.step().is_err() || disk.list().is_err() {
                        break;
                    }
                    if step % 50 == 0 {
                        check(&read_all(&program.folder), program.now(), &context);
                    }
                }
                possible = program.history.split_off(program.confirmed);
            }
            Err(error) => assert_eq!(error.kind, ErrorKind::Io, "{context}: {error}"),
        }
        disk = disk.restart(PowerLoss::WholeSectors);
    }
    let folder = Folder::open_on(Arc::new(disk), &options);
    let folder = folder.unwrap_or_else(|error| panic!("SEED={seed}, at the end: {error}"));
    assert!(possible.contains(&read_all(&folder)), "SEED={seed}, at the end");
}

#[test]
fn log_with_entries_copied_from_old_files_reopens_correctly_after_failures() {
    (0..60).for_each(run);
}

#[test]
#[ignore = "long-running: the SECONDS environment variable sets the duration"]
fn soak() {
    let (first, time) = (number("SEED", 0), Duration::from_secs(number("SECONDS", 60)));
    let (start, mut seed) = (Instant::now(), first);
    while start.elapsed() < time {
        run(seed);
        seed += 1;
    }
    println!("{} programs passed", seed - first);
}
