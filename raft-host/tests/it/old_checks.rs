//! A member that catches up skips the digests of old `verify` calls. A call that still waits for
//! such a digest proposes once more.

use std::sync::atomic::Ordering;

use raftcore_host::engine::Ask;

use crate::engines::{CALL_TIMEOUT, Call, Engines, TICK};
use crate::pair::ELECTION_TIMEOUT;
use crate::verifying::{begin_verify, result};

/// Makes ten checks, each after a command, while host 3 is out of reach.
fn check_without_host_3(engines: &mut Engines) {
    for _ in 0..10 {
        engines.write(1, "x");
        let call = begin_verify(engines, 1);
        assert!(matches!(&result(engines, call).2[..], [] | [3]));
    }
}

/// Lets `host` catch up, and returns how many digests it has ever computed.
fn digests_after_catching_up(engines: &mut Engines, host: u64) -> u32 {
    let commands = engines.status(2).commands;
    engines.run_until(|it| {
        it.sides[&host].outside.metrics.groups.iter().any(|it| it.commands == commands)
    });
    engines.run(ELECTION_TIMEOUT);
    engines.controls[&host].digest.passed()
}

#[test]
fn a_restarted_member_computes_no_digest_for_the_checks_that_it_missed() {
    let mut engines = Engines::founded(3);
    engines.stop(3);
    check_without_host_3(&mut engines);
    engines.start(3);
    assert_eq!(digests_after_catching_up(&mut engines, 3), 0);
}

#[test]
fn a_reconnected_member_computes_no_digest_for_the_checks_that_it_missed() {
    let mut engines = Engines::founded(3);
    [1, 2].into_iter().for_each(|host| engines.part([host, 3]));
    check_without_host_3(&mut engines);
    engines.parted.clear();
    assert_eq!(digests_after_catching_up(&mut engines, 3), 0);
}

#[test]
fn a_member_that_reaches_only_the_next_leader_computes_no_digest_for_old_checks() {
    let mut engines = Engines::founded(3);
    engines.part([1, 3]);
    check_without_host_3(&mut engines);
    engines.stop(1);
    assert_eq!(digests_after_catching_up(&mut engines, 3), 0);
}

#[test]
fn a_member_whose_disk_was_full_computes_no_digest_for_the_checks_that_it_missed() {
    let mut engines = Engines::founded(3);
    engines.fill_disk(3, true);
    (0..40).for_each(|_| engines.write(1, &format!("forget:{}", "x".repeat(20_000))));
    check_without_host_3(&mut engines);
    engines.fill_disk(3, false);
    assert_eq!(digests_after_catching_up(&mut engines, 3), 0);
}

#[test]
fn a_new_member_computes_no_digest_for_earlier_checks() {
    let mut engines = Engines::founded(3);
    check_without_host_3(&mut engines);
    engines.start(4);
    engines.add_member(1, 4);
    assert_eq!(digests_after_catching_up(&mut engines, 4), 0);
}

#[test]
fn a_call_that_begins_around_the_start_of_a_member_finds_nobody_silent() {
    for (caller, ticks) in [1, 2, 3].into_iter().flat_map(|it| (0..4).map(move |n| (it, n))) {
        for is_call_first in [false, caller != 3] {
            let mut engines = Engines::founded(3);
            engines.stop(3);
            engines.write(1, "x");
            let early = is_call_first.then(|| engines.ask(caller, Ask::Verify));
            engines.run(TICK * ticks * u32::from(is_call_first));
            engines.start(3);
            engines.run(TICK * ticks * u32::from(!is_call_first));
            let call = early.unwrap_or_else(|| engines.ask(caller, Ask::Verify));
            let case = (caller, ticks, is_call_first);
            assert_eq!(result(&mut engines, call), (1, vec![], vec![]), "{case:?}");
        }
    }
}

#[test]
fn a_call_across_an_election_finds_nobody_silent() {
    for caller in [1, 2, 3] {
        let mut engines = Engines::founded(3);
        engines.write(1, "x");
        engines.hold(1, 3, true);
        let call = engines.ask(caller, Ask::Verify);
        engines.run(TICK);
        let transfer = engines.ask(1, Ask::Transfer(2));
        engines.wait(transfer).unwrap();
        engines.run(TICK);
        engines.hold(1, 3, false);
        assert_eq!(result(&mut engines, call), (1, vec![], vec![]), "called on {caller}");
    }
}

/// Restarts host 3, so that it misses the entry that the call on host 1 has just proposed.
fn miss_entry(engines: &mut Engines) {
    engines.stop(3);
    engines.start(3);
}

#[test]
fn a_member_that_misses_the_second_entry_too_is_silent() {
    let mut engines = Engines::founded(3);
    engines.hold_digests(1, true);
    let call = begin_verify(&mut engines, 1);
    let first = engines.status(1).last;
    miss_entry(&mut engines);
    engines.run(ELECTION_TIMEOUT);
    engines.hold_digests(2, true);
    engines.hold_digests(3, true);
    engines.hold_digests(1, false);
    engines.run(ELECTION_TIMEOUT);
    miss_entry(&mut engines);
    engines.hold_digests(2, false);
    assert_eq!(result(&mut engines, call), (0, vec![], vec![3]));
    assert_eq!(engines.status(1).last, first + 1);
}

#[test]
fn a_call_whose_second_entry_comes_too_late_returns_the_first_result() {
    let mut engines = Engines::founded(3);
    engines.hold_digests(2, true);
    let call = begin_verify(&mut engines, 1);
    miss_entry(&mut engines);
    engines.run(ELECTION_TIMEOUT);
    engines.hold_digests(1, true);
    engines.hold_digests(2, false);
    engines.run(CALL_TIMEOUT / 2);
    assert_eq!(engines.answer(call), None);
    assert_eq!(result(&mut engines, call), (0, vec![], vec![3]));
}

/// Starts a call on five hosts, of which `differing` differs. Host 3 misses its first entry, and
/// the call still waits for host 4.
fn before_second_entry(differing: u64) -> (Engines, Call) {
    let mut engines = Engines::founded(5);
    engines.controls[&differing].differs.store(true, Ordering::Relaxed);
    engines.hold_digests(4, true);
    let call = begin_verify(&mut engines, 1);
    miss_entry(&mut engines);
    engines.run(ELECTION_TIMEOUT);
    (engines, call)
}

#[test]
fn a_difference_is_reported_although_its_member_stops_before_the_second_entry() {
    let (mut engines, call) = before_second_entry(2);
    engines.stop(2);
    engines.hold_digests(4, false);
    assert_eq!(result(&mut engines, call), (0, vec![2], vec![3]));
}

#[test]
fn a_difference_at_the_second_entry_is_reported_although_another_member_is_late() {
    let (mut engines, call) = before_second_entry(3);
    engines.hold_digests(5, true);
    engines.hold_digests(4, false);
    assert_eq!(result(&mut engines, call), (0, vec![3], vec![5]));
}

#[test]
fn a_member_that_is_behind_and_goes_down_causes_no_second_entry() {
    let mut engines = Engines::founded(3);
    engines.hang(3, true);
    let last = engines.status(1).last;
    let call = begin_verify(&mut engines, 1);
    engines.stop(3);
    assert_eq!(result(&mut engines, call), (0, vec![], vec![3]));
    assert_eq!(engines.status(1).last, last + 1);
}

#[test]
fn a_failed_digest_causes_no_second_entry_and_stops_nobody() {
    let mut engines = Engines::founded(3);
    engines.write(1, "panic in freeze_digest");
    let last = engines.status(1).last;
    let call = begin_verify(&mut engines, 1);
    assert_eq!(result(&mut engines, call), (1, vec![], vec![1, 2, 3]));
    assert_eq!(engines.status(1).last, last + 1);
    assert!(engines.warnings(2).contains("could not be computed"), "{}", engines.warnings(2));
    engines.write(2, "x");
}
