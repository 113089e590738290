//! When a member takes a snapshot, in virtual time.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use raftcore_host::engine::Ask;
use raftcore_host::{Event, FirstStart, Options};

use crate::engines::{CALL_TIMEOUT, Engines, TICK};
use crate::pair::ELECTION_TIMEOUT;

const SMALL_LIMIT: u64 = 400 << 10;
const LARGE_LIMIT: u64 = 4 << 20;
/// This many commands of `write` reach the limit.
const COMMANDS: u64 = 100;

/// Starts hosts with these ids and this `snapshot_bytes`.
fn founded(hosts: &[u64], limit: u64) -> Engines {
    let mut options = Options::new(1, hosts.iter().map(|id| (*id, format!("host-{id}:1"))));
    (options.election_timeout, options.first_start) = (ELECTION_TIMEOUT, FirstStart::Found);
    (options.log.segment_bytes, options.log.reserve_bytes) = (256 << 10, 256 << 10);
    options.snapshot_bytes = limit;
    let mut engines = Engines::on_disks(options, 1, BTreeMap::new());
    hosts.iter().for_each(|host| engines.start(*host));
    engines.run(5 * ELECTION_TIMEOUT);
    engines
}

fn freeze_all(engines: &Engines) {
    engines.controls.values().for_each(|it| it.freezes.store(true, Ordering::Relaxed));
}

/// Writes commands that leave the state empty.
fn write(engines: &mut Engines, commands: u64) {
    let host = *engines.sides.keys().next().unwrap();
    let command =
        "forget:".to_owned() + &"x".repeat((engines.options.snapshot_bytes / COMMANDS) as usize);
    (0..commands).for_each(|_| engines.write(host, &command));
}

/// Writes until each host has begun another snapshot. Returns after how many commands each did, in
/// ascending order.
fn commands_until_saves(engines: &mut Engines) -> Vec<u64> {
    let mut waiting: Vec<_> = engines.sides.keys().map(|&it| (it, engines.saves(it))).collect();
    let mut counts = Vec::new();
    for count in 1..=COMMANDS + 1 {
        write(engines, 1);
        let begun = waiting.extract_if(.., |(host, before)| engines.saves(*host) > *before);
        counts.extend(begun.map(|_| count));
        if waiting.is_empty() {
            return counts;
        }
    }
    panic!("these hosts, with their counts of snapshots, have begun no other: {waiting:?}");
}

/// Kills host 1, `unpersisted` commands after a `persist`, and starts it again with a slow `save`.
fn persist_and_restart(engines: &mut Engines, unpersisted: u64) {
    engines.write(1, "persist");
    engines.run(2 * ELECTION_TIMEOUT);
    write(engines, unpersisted);
    engines.stop(1);
    engines.start_without_groups(1);
    engines.set_save_time(1, CALL_TIMEOUT);
    engines.open_groups(1);
    engines.run(5 * ELECTION_TIMEOUT);
}

#[test]
fn a_snapshot_that_restarts_interrupt_begins_again_after_each() {
    for earlier_snapshots in [0, 2] {
        let mut engines = founded(&[1], SMALL_LIMIT);
        freeze_all(&engines);
        (0..earlier_snapshots).for_each(|_| drop(commands_until_saves(&mut engines)));
        engines.set_save_time(1, CALL_TIMEOUT);
        commands_until_saves(&mut engines);
        for restarts in 1..=3 {
            persist_and_restart(&mut engines, 0);
            assert_eq!(engines.saves(1), earlier_snapshots + 1 + restarts);
        }
    }
}

#[test]
fn a_restart_counts_each_entry_since_the_snapshot_once() {
    let mut engines = founded(&[1], SMALL_LIMIT);
    let interval = commands_until_saves(&mut engines)[0];
    write(&mut engines, 30);
    persist_and_restart(&mut engines, 30);
    assert_eq!(engines.saves(1), 1);
    let commands = 60 + commands_until_saves(&mut engines)[0];
    assert!(commands.abs_diff(interval) <= 1, "after {commands} commands, not {interval}");
}

#[test]
fn a_restart_does_not_bring_the_snapshot_of_small_commands_forward() {
    let mut engines = founded(&[1], 100 * COMMANDS);
    commands_until_saves(&mut engines);
    let interval = commands_until_saves(&mut engines)[0];
    write(&mut engines, interval / 2);
    persist_and_restart(&mut engines, 0);
    let commands = interval / 2 + commands_until_saves(&mut engines)[0];
    assert!(commands.abs_diff(interval) <= 1, "after {commands} commands, not {interval}");
}

#[track_caller]
fn assert_staggered(counts: &[u64]) {
    let least_gap = COMMANDS / 4 / counts.len() as u64 - 1;
    assert!(counts.windows(2).all(|pair| pair[1] - pair[0] >= least_gap), "{counts:?}");
    assert!(counts[0] >= COMMANDS * 3 / 4, "{counts:?}");
}

#[test]
fn members_begin_their_first_snapshot_at_different_commands_whatever_their_ids() {
    for hosts in [&[1, 2, 3][..], &[1000, 2000, 3000], &[1, 988, 1598], &[8, 16, 24, 32, 40]] {
        assert_staggered(&commands_until_saves(&mut founded(hosts, LARGE_LIMIT)));
    }
}

#[test]
fn an_only_voter_keeps_its_limit() {
    let mut engines = founded(&[1], LARGE_LIMIT);
    for _ in 0..4 {
        assert_eq!(commands_until_saves(&mut engines), [COMMANDS]);
    }
}

#[test]
fn members_that_restart_from_the_same_snapshot_begin_the_next_at_different_commands() {
    let mut engines = founded(&[1, 2, 3], LARGE_LIMIT);
    write(&mut engines, 1);
    for host in 1..=3 {
        let snapshot = engines.ask(host, Ask::Snapshot);
        engines.wait(snapshot).unwrap();
    }
    engines.stop_all();
    (1..=3).for_each(|host| engines.start(host));
    assert_staggered(&commands_until_saves(&mut engines));
}

#[test]
fn members_rarely_begin_later_snapshots_at_the_same_command() {
    let mut engines = founded(&[1, 2, 3], LARGE_LIMIT);
    write(&mut engines, 8 * COMMANDS);
    let mut members = BTreeMap::<u64, u32>::new();
    for event in engines.sides.values().flat_map(|side| &side.outside.events) {
        if let Event::Snapshot { index, .. } = event {
            *members.entry(*index).or_default() += 1;
        }
    }
    assert!(members.values().filter(|count| **count > 1).count() <= 1, "{members:?}");
}

#[test]
fn a_small_limit_is_not_lowered() {
    let counts = commands_until_saves(&mut founded(&[1, 2, 3], LARGE_LIMIT - 1));
    assert_eq!(counts, [COMMANDS; 3]);
}

#[test]
fn a_machine_whose_last_snapshot_used_freeze_keeps_its_limit() {
    let mut engines = founded(&[1], LARGE_LIMIT);
    freeze_all(&engines);
    commands_until_saves(&mut engines);
    for _ in 0..3 {
        assert_eq!(commands_until_saves(&mut engines), [COMMANDS]);
    }
}

/// A host whose log is compacted, and that takes three election timeouts for a snapshot.
fn slow_to_save() -> Engines {
    let mut engines = founded(&[1], SMALL_LIMIT);
    freeze_all(&engines);
    (0..2).for_each(|_| drop(commands_until_saves(&mut engines)));
    engines.set_save_time(1, 3 * ELECTION_TIMEOUT);
    engines
}

fn write_for(engines: &mut Engines, election_timeouts: u32) {
    for _ in 0..10 * election_timeouts {
        engines.write(1, "forget:");
        engines.run(TICK);
    }
}

#[test]
fn a_join_under_writes_costs_one_snapshot() {
    let mut engines = slow_to_save();
    let before = engines.saves(1);
    engines.start(2);
    engines.add_member(1, 2);
    write_for(&mut engines, 10);
    assert_eq!(engines.saves(1) - before, 1);
    assert_eq!(engines.status(2).commands, engines.status(1).commands);
}

#[test]
fn members_that_join_during_a_snapshot_share_the_next() {
    let mut engines = slow_to_save();
    let before = engines.saves(1);
    (2..=4).for_each(|host| engines.start(host));
    engines.add_member(1, 2);
    engines.run_until(|engines| engines.saves(1) > before);
    (3..=4).for_each(|host| engines.add_member(1, host));
    write_for(&mut engines, 15);
    assert_eq!(engines.saves(1) - before, 2);
    assert!((2..=4).all(|host| engines.status(host).commands == engines.status(1).commands));
}

#[test]
fn a_member_that_joins_an_idle_group_during_a_snapshot_gets_the_next() {
    let mut engines = slow_to_save();
    engines.write(1, "a");
    engines.ask(1, Ask::Snapshot);
    engines.start(2);
    engines.add_member(1, 2);
    engines.run(10 * ELECTION_TIMEOUT);
    assert_eq!(engines.status(2).commands, engines.status(1).commands);
}
