//! Whole snapshots on disks that have little room for them.

use std::sync::Arc;
use std::time::Duration;

use raftcore_host::engine::{Ask, BackupSlot};
use raftcore_log::{Disk, SimDisk};

use super::{Forgetful, KIB, ROW_BYTES, SNAPSHOT_BYTES, STATE, STUB};
use super::{await_state, count, fill, on_demand, open, overwrite, row, snapshot};
use super::{with_state, write_in};
use crate::engines::{Engines, TICK};
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::Probe;

fn leave_free(engines: &Engines, host: u64, bytes: u64) {
    let disk = &engines.disks[&host];
    disk.set_capacity(Some(disk.used() + bytes));
}

#[track_caller]
fn assert_never_full(engines: &Engines, host: u64) {
    let warnings = engines.warnings(host);
    assert!(!warnings.lines().any(|line| line.ends_with("the disk is full")), "{warnings:.2000}");
    assert!(engines.status(host).is_ready);
}

#[test]
fn a_whole_snapshot_that_does_not_fit_fails_its_caller_and_stubs_go_on() {
    let mut engines = with_state(3);
    let term = engines.status(1).term;
    leave_free(&engines, 1, STATE / 2);
    let error = snapshot(&mut engines, 1).unwrap_err();
    assert!(error.reason.contains("`reserve_bytes`"), "{error}");
    let stubs = count(&engines, 1, STUB);
    overwrite(&mut engines, STATE);
    engines.run(20 * ELECTION_TIMEOUT);
    assert!(count(&engines, 1, STUB) >= stubs + 30);
    assert_eq!((engines.saves(1), engines.status(1).term), (1, term));
    assert_never_full(&engines, 1);
}

#[test]
fn only_a_member_that_still_needs_a_snapshot_causes_retries_with_growing_pauses() {
    let mut engines = with_state(3);
    engines.stop(3);
    overwrite(&mut engines, 3 * SNAPSHOT_BYTES);
    assert_eq!(engines.saves(1), 0, "the member is not connected");
    leave_free(&engines, 1, STATE / 2);
    engines.start(3);
    let mut pauses: Vec<Duration> = Vec::new();
    for attempt in 1..=4 {
        pauses.push(engines.run_until(|engines| engines.saves(1) == attempt));
        overwrite(&mut engines, STATE / 2);
    }
    assert!(pauses[1..].iter().map(Duration::as_secs).eq([5, 10, 20]), "{pauses:?}");
    assert_never_full(&engines, 1);

    engines.stop(3);
    engines.run(200 * ELECTION_TIMEOUT);
    assert_eq!(engines.saves(1), 4);
    engines.disks[&1].set_capacity(None);
    engines.start(3);
    await_state(&mut engines, 3);
}

#[test]
fn a_member_that_cannot_take_the_snapshot_neither_ends_stubs_nor_causes_endless_saves() {
    let mut engines = with_state(3);
    engines.stop(3);
    overwrite(&mut engines, 3 * SNAPSHOT_BYTES);
    leave_free(&engines, 1, STATE * 3 / 2);
    leave_free(&engines, 3, STATE / 2);
    engines.start(3);
    for _ in 0..300 {
        overwrite(&mut engines, 4 * ROW_BYTES);
        engines.run(TICK);
    }
    assert_eq!(engines.saves(1), 3, "after pauses of 5 and 10 s");
    assert_never_full(&engines, 1);
}

#[test]
fn room_for_one_whole_snapshot_is_enough_for_any_number_of_them() {
    for free in (10..24).map(|eighths| STATE * eighths / 8) {
        let mut engines = with_state(1);
        leave_free(&engines, 1, free);
        for bytes in [ROW_BYTES, ROW_BYTES, 4 * SNAPSHOT_BYTES] {
            snapshot(&mut engines, 1).unwrap();
            overwrite(&mut engines, bytes);
        }
        assert_eq!(engines.saves(1), 3, "with {free} bytes");
        assert_never_full(&engines, 1);
    }
}

#[test]
fn a_disk_of_the_size_in_the_guide_has_room_for_a_whole_snapshot_at_any_time() {
    let mut engines = with_state(1);
    let log = &engines.options.log;
    let maximum = log.reserve_bytes + 6 * (log.segment_bytes + SNAPSHOT_BYTES);
    engines.disks[&1].set_capacity(Some(maximum + STATE + ROW_BYTES));
    for quarters in [1, 3, 6, 11, 30, 160] {
        overwrite(&mut engines, quarters * SNAPSHOT_BYTES / 4);
        snapshot(&mut engines, 1).unwrap();
    }
    assert_never_full(&engines, 1);
}

#[test]
fn the_log_grows_beside_a_whole_snapshot_for_which_no_second_one_would_fit() {
    for free in (28..36).map(|sixteenths| STATE * sixteenths / 16) {
        let mut engines = with_state(1);
        leave_free(&engines, 1, free);
        let slot = BackupSlot::default();
        let call = engines.ask(1, Ask::SnapshotFor(slot.clone()));
        engines.wait(call).unwrap();
        overwrite(&mut engines, STATE / 4);
        assert_never_full(&engines, 1);
    }
}

#[test]
fn the_log_beside_an_awaited_whole_snapshot_may_use_most_of_the_free_space() {
    let mut engines = with_state(1);
    leave_free(&engines, 1, 2 * STATE);
    let slot = BackupSlot::default();
    let call = engines.ask(1, Ask::SnapshotFor(slot.clone()));
    engines.wait(call).unwrap();
    overwrite(&mut engines, STATE * 3 / 4);
    assert_never_full(&engines, 1);
}

#[test]
fn a_member_drops_its_own_whole_snapshot_to_receive_one() {
    let mut engines = with_state(3);
    leave_free(&engines, 3, STATE * 7 / 4);
    snapshot(&mut engines, 3).unwrap();
    engines.stop(3);
    overwrite(&mut engines, 3 * SNAPSHOT_BYTES);
    engines.start(3);
    await_state(&mut engines, 3);
}

#[test]
fn a_member_drops_its_own_whole_snapshot_to_receive_a_larger_one() {
    let mut engines = with_state(3);
    leave_free(&engines, 3, STATE * 11 / 4);
    snapshot(&mut engines, 3).unwrap();
    engines.stop(3);
    (0..8).for_each(|_| engines.write(1, &"x".repeat(STATE as usize / 8)));
    engines.start(3);
    await_state(&mut engines, 3);
}

/// A transfer that resumed could mix two files for one index. And no later entry commits here.
#[test]
fn a_quiet_leader_keeps_a_whole_snapshot_until_its_member_has_it() {
    let mut engines = with_state(3);
    engines.stop(3);
    overwrite(&mut engines, 3 * SNAPSHOT_BYTES);
    engines.run(3 * ELECTION_TIMEOUT);
    leave_free(&engines, 2, STATE * 3 / 2);
    snapshot(&mut engines, 2).unwrap();
    engines.stop(1);
    leave_free(&engines, 3, STATE / 2);
    engines.start(3);
    engines.run(30 * ELECTION_TIMEOUT);
    snapshot(&mut engines, 2).unwrap();
    assert_eq!(engines.saves(2), 2, "one as a follower, and one as the leader");
    engines.disks[&3].set_capacity(None);
    engines.run(3 * ELECTION_TIMEOUT);
    engines.write(2, "after");
    assert_eq!((engines.saves(2), count(&engines, 2, "sent")), (2, 1));
}

#[test]
fn a_full_leader_with_a_sent_snapshot_goes_on_when_some_space_is_freed() {
    let mut engines = with_state(1);
    engines.start(2);
    leave_free(&engines, 2, STATE / 2);
    engines.add_member(1, 2);
    engines.run(3 * ELECTION_TIMEOUT);
    engines.stop(2);
    engines.run(20 * ELECTION_TIMEOUT);
    leave_free(&engines, 1, 0);
    let command = "x".repeat(2 * SNAPSHOT_BYTES as usize);
    (0..2).for_each(|_| drop(write_in(&mut engines, 1, &command)));
    assert!(engines.warnings(1).contains("the disk is full"));
    leave_free(&engines, 1, STATE / 4);
    engines.run(3 * ELECTION_TIMEOUT);
    overwrite(&mut engines, STATE);
}

#[test]
fn the_whole_snapshot_of_a_quiet_group_gives_its_room_to_a_volatile_group() {
    let mut engines = with_state(1);
    let opening = engines.ask_in(2, 1, Ask::open(Probe::boxed(&Arc::default())));
    engines.wait(opening).unwrap();
    fill(&mut engines, 2, STATE / 2);
    // Two snapshots free the log, which else counts as used.
    for _ in 0..2 {
        write_in(&mut engines, 2, "a").unwrap();
        let call = engines.ask_in(2, 1, Ask::Snapshot);
        engines.wait(call).unwrap();
        engines.run(20 * ELECTION_TIMEOUT);
    }
    leave_free(&engines, 1, STATE * 9 / 8);
    snapshot(&mut engines, 1).unwrap();
    (0..STATE / ROW_BYTES).for_each(|_| drop(write_in(&mut engines, 2, &row()).unwrap()));
}

#[test]
fn a_member_joins_with_one_transfer_after_a_backup_of_a_quiet_group() {
    let mut engines = Engines::founded_with(1, 2, |options| {
        on_demand(options);
        options.snapshot_bytes_per_second = STATE / 4;
    });
    fill(&mut engines, 1, STATE);
    fill(&mut engines, 2, 2 * STATE);
    engines.run(20 * ELECTION_TIMEOUT);
    leave_free(&engines, 1, 4 * STATE);
    let call = engines.ask_in(2, 1, Ask::Snapshot);
    engines.wait(call).unwrap();
    engines.start(2);
    engines.add_member(1, 2);
    for _ in 0..150 {
        overwrite(&mut engines, 2 * ROW_BYTES);
        engines.run(TICK);
    }
    await_state(&mut engines, 2);
    assert_eq!(count(&engines, 1, "sent"), 1);
}

#[test]
fn a_received_snapshot_leaves_reserve_bytes_free() {
    for beyond_state in [100 * KIB, 400 * KIB] {
        let mut engines = with_state(1);
        engines.start(2);
        engines.run(ELECTION_TIMEOUT);
        leave_free(&engines, 2, STATE + beyond_state);
        engines.add_member(1, 2);
        for _ in 0..20 {
            engines.run(TICK);
            assert!(engines.disks[&2].free_bytes() >= Some(engines.options.log.reserve_bytes));
        }
        assert!(engines.saves(1) == 1 && engines.status(2).commands == 0);
    }
}

#[test]
fn a_volatile_member_receives_a_snapshot_without_regard_to_reserve_bytes() {
    let mut engines = with_state(1);
    engines.options.log.reserve_bytes = STATE / 2;
    // The host measures the disk at its start. The reserve's own files take a half state.
    engines.disks.insert(2, SimDisk::new(2));
    leave_free(&engines, 2, STATE * 15 / 8);
    open(&mut engines, 2, Box::new(Forgetful(Probe::boxed(&Arc::default())))).unwrap();
    engines.add_member(1, 2);
    engines.run_until(|engines| count(engines, 2, "received") == 1);
}

#[test]
fn a_new_member_does_not_inherit_the_pause_of_a_member_that_has_gone() {
    let mut engines = with_state(3);
    engines.stop(3);
    overwrite(&mut engines, 3 * SNAPSHOT_BYTES);
    leave_free(&engines, 1, STATE / 2);
    engines.start(3);
    engines.run(80 * ELECTION_TIMEOUT);
    engines.stop(3);
    engines.disks[&1].set_capacity(None);
    engines.start(4);
    engines.add_member(1, 4);
    await_state(&mut engines, 4);
}

#[test]
fn a_resting_group_retries_a_failed_stub() {
    let mut engines = Engines::founded_with(1, 1, on_demand);
    fill(&mut engines, 1, STATE);
    snapshot(&mut engines, 1).unwrap();
    engines.run(30 * ELECTION_TIMEOUT);
    let stubs = count(&engines, 1, STUB);
    // Another program takes every byte that becomes free.
    engines.disks[&1].set_capacity(Some(0));
    engines.run(2 * ELECTION_TIMEOUT);
    assert!(engines.warnings(1).contains("no snapshot was made"));
    leave_free(&engines, 1, 300 * KIB);
    engines.run(200 * ELECTION_TIMEOUT);
    assert_eq!(count(&engines, 1, STUB), stubs + 1);
    assert!(engines.disks[&1].used() < STATE / 2);
}
