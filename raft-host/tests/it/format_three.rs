//! Format 3, which gives a state machine that asks for it a random seed.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use raftcore_host::engine::{Ask, CommandKind, add_member};
use raftcore_host::{FirstStart, Options};

use crate::engines::Engines;
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::Controls;

fn asking() -> Arc<Controls> {
    let controls = Controls::durable();
    controls.wants_seed.store(true, Ordering::Relaxed);
    controls
}

/// Starts three founders that ask for format 3, and one more host that they can add.
fn started(old: &[u64]) -> Engines {
    let mut options = Options::new(1, (1..=3).map(|id| (id, format!("host-{id}:1"))));
    (options.election_timeout, options.first_start) = (ELECTION_TIMEOUT, FirstStart::Found);
    (options.log.segment_bytes, options.log.reserve_bytes) = (256 << 10, 256 << 10);
    options.balance_leaders = false;
    let mut engines = Engines::on_disks(options, 1, [].into());
    engines.old = old.to_vec();
    for host in 1..=4 {
        // An old host must not raise the format as a leader either.
        let controls = if old.contains(&host) { Controls::durable() } else { asking() };
        engines.controls.insert(host, controls);
    }
    (1..=3).for_each(|host| engines.start(host));
    engines
}

fn start_fourth(engines: &mut Engines) {
    engines.options.first_start = FirstStart::Auto;
    engines.start(4);
}

fn seed(engines: &Engines, host: u64) -> Option<[u8; 16]> {
    *engines.controls[&host].seed.lock().unwrap()
}

fn lead(engines: &mut Engines, host: u64) {
    engines.run(5 * ELECTION_TIMEOUT);
    let transfer = engines.ask(host, Ask::Transfer(host));
    engines.wait(transfer).unwrap();
}

fn upgrade(engines: &mut Engines, host: u64) {
    engines.stop(host);
    engines.old.retain(|old| *old != host);
    engines.controls[&host].wants_seed.store(true, Ordering::Relaxed);
    engines.start(host);
}

fn ask_to_add_fourth(engines: &mut Engines) {
    engines.ask(1, Ask::Propose(CommandKind::AddMember, add_member(4, "host-4:1")));
}

fn is_voter(engines: &Engines, host: u64) -> bool {
    engines.status(1).members.iter().any(|it| it.host == host && it.is_voter)
}

#[test]
fn a_group_that_does_not_ask_stays_in_format_2() {
    let mut engines = Engines::founded(3);
    engines.write(1, "a");
    engines.run(5 * ELECTION_TIMEOUT);
    assert_eq!([1, 2, 3].map(|host| seed(&engines, host)), [None; 3]);
}

#[test]
fn a_new_group_has_one_seed_before_its_first_command() {
    let mut engines = started(&[]);
    let calls = [1, 2, 3].map(|host| engines.propose(host, "a"));
    for call in calls {
        engines.run_until(|engines| engines.controls[&call.0].apply.passed() > 0);
        assert!(seed(&engines, call.0).is_some());
    }
    assert_eq!([2, 3].map(|host| seed(&engines, host)), [seed(&engines, 1); 2]);
}

#[test]
fn the_seed_survives_a_restart_and_reaches_a_new_member_in_a_snapshot() {
    let mut engines = started(&[]);
    engines.write(1, "a");
    let first = seed(&engines, 1);
    for command in ["b", "c", "d"] {
        for host in 1..=3 {
            engines.write(host, command);
            let snapshot = engines.ask(host, Ask::Snapshot);
            engines.wait(snapshot).unwrap();
        }
    }
    engines.stop_all();
    (1..=3).for_each(|host| engines.start(host));
    start_fourth(&mut engines);
    engines.add_member(1, 4);
    engines.run_until(|engines| is_voter(engines, 4));
    (1..=4).for_each(|host| engines.write(host, "e"));
    assert_eq!(engines.controls[&4].restore.passed(), 1);
    assert!(first.is_some());
    assert_eq!([1, 2, 3, 4].map(|host| seed(&engines, host)), [first; 4]);
}

#[test]
fn an_old_member_keeps_the_group_in_format_2_and_its_upgrade_requests_no_snapshot() {
    let mut engines = started(&[3]);
    lead(&mut engines, 1);
    for host in 1..=3 {
        engines.write(host, "a");
        let snapshot = engines.ask(host, Ask::Snapshot);
        engines.wait(snapshot).unwrap();
    }
    // Only format 2 and later have rest.
    engines.run_until(Engines::rests);
    assert_eq!(seed(&engines, 1), None);
    upgrade(&mut engines, 3);
    engines.run_until(|engines| (1..=3).all(|host| seed(engines, host).is_some()));
    engines.write(1, "b");
    engines.run(10 * ELECTION_TIMEOUT);
    assert_eq!([1, 2, 3].map(|host| engines.saves(host)), [1; 3]);
}

#[test]
fn no_command_waits_for_a_member_whose_release_is_unknown() {
    let mut engines = started(&[3]);
    engines.write(1, "a");
    engines.stop_all();
    engines.old.clear();
    (1..=2).for_each(|host| engines.start(host));
    engines.write(1, "b");
    engines.run(5 * ELECTION_TIMEOUT);
    assert_eq!(seed(&engines, 1), None);
}

#[test]
fn a_group_of_format_3_invites_an_old_host_only_after_its_upgrade() {
    let mut engines = started(&[4]);
    lead(&mut engines, 1);
    start_fourth(&mut engines);
    ask_to_add_fourth(&mut engines);
    let advice = "host 4 cannot join: its release of raftcore does not know the group's format 3. \
                  Upgrade that host";
    engines.run_until(|engines| engines.warnings(1).contains(advice));
    engines.run(5 * ELECTION_TIMEOUT);
    assert!(!is_voter(&engines, 4));
    upgrade(&mut engines, 4);
    engines.run_until(|engines| is_voter(engines, 4));
    engines.write(4, "a");
    assert_eq!(seed(&engines, 4), seed(&engines, 1));
}

#[test]
fn an_old_host_that_accepts_after_the_raise_does_not_join() {
    let mut engines = started(&[3, 4]);
    lead(&mut engines, 1);
    start_fourth(&mut engines);
    engines.run(2 * ELECTION_TIMEOUT);
    engines.during_one_turn(4, |engines| {
        ask_to_add_fourth(engines);
        engines.run(ELECTION_TIMEOUT / 4);
        upgrade(engines, 3);
        engines.run_until(|engines| seed(engines, 1).is_some());
    });
    engines.run(10 * ELECTION_TIMEOUT);
    assert!(!is_voter(&engines, 4));
    assert!(engines.warnings(1).contains("host 4 cannot join"));
}
