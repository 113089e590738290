//! A replay must accept and reject the same commands as the member's last run.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use raftcore_host::engine::{Ask, BackupSlot};
use raftcore_host::{ErrorKind, Event, Options, repair};
use raftcore_log::Folder;

use crate::engines::{Engines, TICK};
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::Controls;

/// A strict `Probe` rejects this command.
const LONG: &str = "long-name";

/// Returns hosts that have applied "a", `LONG` and "b", and have stored their records.
fn with_long_command(hosts: u64, change: fn(&mut Options)) -> Engines {
    let mut engines = Engines::founded_with(hosts, 1, change);
    ["a", LONG, "b"].into_iter().for_each(|command| engines.write(1, command));
    engines.run(2 * ELECTION_TIMEOUT);
    engines
}

/// Cuts a host's power, and starts it with a program that is strict or not.
fn restart(engines: &mut Engines, host: u64, is_strict: bool) {
    engines.stop(host);
    start(engines, host, is_strict);
}

fn start(engines: &mut Engines, host: u64, is_strict: bool) {
    engines.controls[&host].is_strict.store(is_strict, Ordering::Relaxed);
    engines.start(host);
    engines.run(TICK);
}

fn stop_reason(engines: &Engines, host: u64) -> &str {
    engines.status(host).stopped.as_deref().unwrap_or_default()
}

fn accept(engines: &Engines, host: u64) {
    let disk = Arc::new(engines.disks[&host].clone());
    let folder = Folder::open_on(disk, &engines.options.log).unwrap();
    repair::accept_replay(&folder, 1).unwrap();
    folder.sync().unwrap();
}

/// Writes commands until a replay needs several batches.
fn write_pages(engines: &mut Engines) {
    let command = format!("forget:{}", "x".repeat(200 << 10));
    (0..16).for_each(|_| engines.write(1, &command));
    engines.run(2 * ELECTION_TIMEOUT);
}

#[test]
fn a_stricter_program_stops_without_a_quorum_and_the_previous_one_has_all_commands() {
    let mut engines = with_long_command(3, |_| {});
    engines.stop_all();
    for host in 1..=3 {
        start(&mut engines, host, true);
        let reason = stop_reason(&engines, host);
        assert!(reason.starts_with("of the commands 1 to 3, this program rejects 1 more"));
        // That much is left in C.
        assert!(reason[..255].contains("start the program that ran last"));
        engines.stop(host);
    }
    (1..=3).for_each(|host| start(&mut engines, host, false));
    (1..=3).for_each(|host| assert_eq!(engines.commands(host), format!("a {LONG} b")));
}

#[test]
fn a_program_that_accepts_a_rejected_command_stops_until_the_operator_accepts_that() {
    let mut engines = Engines::founded(1);
    restart(&mut engines, 1, true);
    engines.write(1, "a");
    let snapshot = engines.ask(1, Ask::Snapshot);
    engines.wait(snapshot).unwrap();
    let rejected = engines.propose(1, LONG);
    assert_eq!(engines.wait(rejected).unwrap_err().kind, ErrorKind::Rejected);
    engines.run(2 * ELECTION_TIMEOUT);
    restart(&mut engines, 1, false);
    assert!(stop_reason(&engines, 1).starts_with("of the commands 2 to 2, this program accepts 1"));

    engines.stop(1);
    accept(&engines, 1);
    start(&mut engines, 1, false);
    assert_eq!(engines.commands(1), format!("a {LONG}"));
    // The accepted replay is protected in turn.
    engines.run(2 * ELECTION_TIMEOUT);
    restart(&mut engines, 1, true);
    assert!(stop_reason(&engines, 1).contains("rejects 1 more"));
}

#[test]
fn equally_many_rejections_of_other_commands_stop_the_member() {
    let mut engines = Engines::founded(1);
    engines.write(1, LONG);
    let rejected = engines.propose(1, "if strict");
    engines.wait(rejected).unwrap_err();
    engines.run(2 * ELECTION_TIMEOUT);
    restart(&mut engines, 1, true);
    assert!(stop_reason(&engines, 1).contains("rejects other ones"));
}

#[test]
fn nothing_of_a_faulty_replay_is_persisted_or_saved() {
    let mut engines = with_long_command(1, |_| {});
    write_pages(&mut engines);
    engines.options.persist_interval = Some(Duration::ZERO);
    engines.options.snapshot_entries = 1;
    let controls = Arc::clone(&engines.controls[&1]);
    let before = (controls.persist.passed(), controls.save.passed());
    restart(&mut engines, 1, true);
    assert!(stop_reason(&engines, 1).contains("log accept"));
    assert_eq!((controls.persist.passed(), controls.save.passed()), before);
    restart(&mut engines, 1, false);
    assert_eq!(engines.commands(1), format!("a {LONG} b"));
    assert!(controls.stored().is_some());
}

#[test]
fn a_close_neither_waits_for_a_replay_nor_persists_it() {
    for close in [|| Ask::CloseHost, || Ask::CloseGroup { deletes: false }] {
        let mut engines = with_long_command(1, |_| {});
        write_pages(&mut engines);
        engines.stop(1);
        engines.controls[&1].is_strict.store(true, Ordering::Relaxed);
        engines.start_without_groups(1);
        engines.set_batch_time(1, 3 * ELECTION_TIMEOUT);
        engines.open_groups(1);
        engines.run(4 * ELECTION_TIMEOUT);
        let call = engines.ask(1, close());
        engines.wait(call).unwrap();
        assert_eq!(engines.controls[&1].stored(), None);
        restart(&mut engines, 1, false);
        assert_eq!(engines.commands(1), format!("a {LONG} b"));
    }
}

#[test]
fn a_change_after_a_snapshot_stops_nothing() {
    for controls in [Arc::default(), Controls::durable()] {
        let mut engines = Engines::founded(1);
        engines.controls.insert(1, controls);
        restart(&mut engines, 1, false);
        engines.write(1, LONG);
        let rejected = engines.propose(1, "reject");
        engines.wait(rejected).unwrap_err();
        let snapshot = engines.ask(1, Ask::Snapshot);
        engines.wait(snapshot).unwrap();
        engines.write(1, "a");
        engines.run(2 * ELECTION_TIMEOUT);
        restart(&mut engines, 1, true);
        assert_eq!(engines.commands(1), format!("{LONG} a"));
    }
}

#[test]
fn a_mark_without_verdicts_raises_no_alarm_and_later_commands_are_compared() {
    let mut engines = Engines::founded(1);
    let rejected = engines.propose(1, "reject");
    engines.wait(rejected).unwrap_err();
    engines.write(1, "persist");
    engines.write(1, "a");
    engines.run(2 * ELECTION_TIMEOUT);
    engines.controls[&1].drop_verdicts();
    restart(&mut engines, 1, false);
    engines.write(1, LONG);
    engines.run(2 * ELECTION_TIMEOUT);
    restart(&mut engines, 1, true);
    assert!(stop_reason(&engines, 1).starts_with("of the commands 3 to 4, this program rejects 1"));

    // Without its database, the member counts from the start of the log.
    engines.controls.insert(1, Controls::durable());
    restart(&mut engines, 1, false);
    assert_eq!(engines.commands(1), format!("persist a {LONG}"));
}

#[test]
fn a_backup_needs_no_quorum_after_a_restart() {
    let mut engines = with_long_command(3, |_| {});
    engines.write(1, "the last batch");
    engines.stop_all();
    start(&mut engines, 2, false);
    let slot = BackupSlot::default();
    for ask in [Ask::SnapshotFor(slot.clone()), Ask::OpenSnapshot(slot.clone())] {
        let call = engines.ask(2, ask);
        engines.wait(call).unwrap();
    }
    assert!(slot.write(&mut Vec::new()).unwrap() >= 3);
}

#[test]
fn a_record_shares_the_next_sync_or_gets_one_within_an_election_timeout() {
    let syncs = |engines: &Engines| engines.sides[&1].outside.metrics.log.syncs;
    let mut engines = Engines::founded(1);
    engines.run(2 * ELECTION_TIMEOUT);
    let before = syncs(&engines);
    for _ in 0..20 {
        engines.write(1, "a");
        engines.run(ELECTION_TIMEOUT / 2);
    }
    assert_eq!(syncs(&engines), before + 20);
    engines.run(10 * ELECTION_TIMEOUT);
    assert_eq!(syncs(&engines), before + 21);

    // A replay that adds no command writes no record.
    restart(&mut engines, 1, false);
    engines.run_until(Engines::rests);
    let before = syncs(&engines);
    engines.run(10 * ELECTION_TIMEOUT);
    assert_eq!(syncs(&engines), before);
}

#[test]
fn after_a_faulty_replay_of_the_last_batch_the_previous_program_needs_an_accept() {
    let mut engines = Engines::founded(1);
    engines.write(1, LONG);
    restart(&mut engines, 1, true);
    assert_eq!(engines.commands(1), "");
    engines.run(2 * ELECTION_TIMEOUT);
    restart(&mut engines, 1, false);
    assert!(stop_reason(&engines, 1).contains("`log accept` is then right"));
    engines.stop(1);
    accept(&engines, 1);
    start(&mut engines, 1, false);
    assert_eq!(engines.commands(1), LONG);
}

#[test]
fn going_back_from_a_rollout_under_writes_needs_an_accept() {
    let mut engines = Engines::founded(3);
    engines.write(1, "a");
    restart(&mut engines, 3, true);
    engines.write(1, LONG);
    assert_eq!(engines.commands(3), "a");
    engines.run(2 * ELECTION_TIMEOUT);
    restart(&mut engines, 3, false);
    assert!(stop_reason(&engines, 3).contains("`log accept` is then right"));
    engines.stop(3);
    accept(&engines, 3);
    start(&mut engines, 3, false);
    assert_eq!(engines.commands(3), format!("a {LONG}"));
}

#[test]
fn a_command_that_longer_results_crowd_out_of_the_request_ids_counts_as_rejected() {
    let mut engines = Engines::founded_with(1, 1, |options| options.max_request_bytes = 4096);
    // Each request takes 200 bytes, its id and its result.
    for id in 0..20u8 {
        let call = engines.ask(1, Ask::ProposeOnce { id: [id].into(), command: (*b"x").into() });
        engines.wait(call).unwrap();
    }
    engines.run(2 * ELECTION_TIMEOUT);
    engines.controls[&1].pads_results.store(true, Ordering::Relaxed);
    restart(&mut engines, 1, false);
    assert!(stop_reason(&engines, 1).contains("this program rejects"));
}

#[test]
fn results_that_differ_stop_nothing() {
    let mut engines = with_long_command(1, |_| {});
    engines.controls[&1].pads_results.store(true, Ordering::Relaxed);
    restart(&mut engines, 1, false);
    assert_eq!(engines.commands(1), format!("a {LONG} b"));
}

#[test]
fn a_skip_does_not_hide_the_loss_of_another_command() {
    let mut engines = with_long_command(1, |_| {});
    engines.write(1, "fail if strict");
    engines.run(2 * ELECTION_TIMEOUT);
    restart(&mut engines, 1, true);
    assert_eq!(engines.status(1).failed_command, Some(4));
    let skip = engines.ask(1, Ask::SkipCommand(4));
    engines.wait(skip).unwrap();
    restart(&mut engines, 1, true);
    assert!(stop_reason(&engines, 1).contains("rejects 1 more"));
    restart(&mut engines, 1, false);
    assert_eq!(engines.commands(1), format!("a {LONG} b"));
}

#[test]
fn the_leaders_snapshot_ends_a_replay() {
    let mut engines = with_long_command(3, |_| {});
    write_pages(&mut engines);
    engines.stop(3);
    for command in ["c", "d"] {
        engines.write(1, command);
        let snapshot = engines.ask(1, Ask::Snapshot);
        engines.wait(snapshot).unwrap();
    }
    engines.start_without_groups(3);
    engines.set_batch_time(3, 5 * ELECTION_TIMEOUT);
    engines.open_groups(3);
    engines.run(15 * ELECTION_TIMEOUT);
    let is_received = |it: &Event| it.to_string().contains("received");
    assert!(engines.sides[&3].outside.events.iter().any(is_received));
    engines.write(1, "e");
    assert_eq!(engines.commands(3), format!("a {LONG} b c d e"));
    let snapshot = engines.ask(3, Ask::Snapshot);
    engines.wait(snapshot).unwrap();
}
