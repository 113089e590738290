//! The option `preferred_leaders`: when a leader returns its group, to whom, and how often.

use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, add_member};
use raftcore_host::{Options, Status};

use crate::engines::{Engines, TICK};
use crate::health::fill_disks;
use crate::pair::ELECTION_TIMEOUT;

const TEN_MINUTES: Duration = Duration::from_secs(600);
/// A leader is back this long after a preferred voter has become healthy.
const RETURN_TIME: Duration = ELECTION_TIMEOUT.saturating_mul(10);

fn prefer_1(options: &mut Options) {
    options.preferred_leaders = vec![1];
}

fn prefer_1_and_2(options: &mut Options) {
    options.preferred_leaders = vec![1, 2];
}

fn groups(engines: &Engines, host: u64) -> &[Status] {
    &engines.sides[&host].outside.metrics.groups
}

/// How many groups a running host leads.
fn led(engines: &Engines, host: u64) -> usize {
    groups(engines, host).iter().filter(|status| status.leader == Some(host)).count()
}

/// The sum of all groups' terms, which each election raises by one.
fn terms(engines: &Engines, host: u64) -> u64 {
    groups(engines, host).iter().map(|status| status.term).sum()
}

fn transfer(engines: &mut Engines, host: u64) {
    let call = engines.ask(host, Ask::Transfer(host));
    engines.wait(call).unwrap();
    engines.run(TICK);
}

fn restart_with(engines: &mut Engines, host: u64, list: &[u64]) {
    engines.options.preferred_leaders = list.to_vec();
    engines.stop(host);
    engines.start(host);
    engines.run(ELECTION_TIMEOUT);
}

/// Checks that no election begins, and that no group is woken.
#[track_caller]
fn check_left_alone(engines: &mut Engines, host: u64) {
    let before = terms(engines, host);
    for _ in 0..200 {
        engines.run(TICK);
        assert!(groups(engines, host).iter().all(|status| status.is_resting));
    }
    assert_eq!(terms(engines, host), before);
}

#[test]
fn a_manual_transfer_is_undone_after_three_election_timeouts() {
    let mut engines = Engines::founded_with(3, 1, prefer_1);
    for pause in 0..4 {
        // The transfers meet the host's rounds at different times.
        engines.run(5 * pause * TICK);
        transfer(&mut engines, 3);
        let took = TICK + engines.run_until(|engines| led(engines, 1) == 1);
        assert!((3 * ELECTION_TIMEOUT..=6 * ELECTION_TIMEOUT).contains(&took), "{took:?}");
    }
}

#[test]
fn resting_groups_go_back_to_a_restarted_host() {
    let mut engines = Engines::founded_with(3, 40, prefer_1);
    engines.stop(1);
    engines.run(5 * ELECTION_TIMEOUT);
    assert!(led(&engines, 2) > 0 && led(&engines, 3) > 0);
    check_left_alone(&mut engines, 3);

    engines.start(1);
    let took = engines.run_until(|engines| led(engines, 1) == 40);
    assert!(took <= RETURN_TIME, "{took:?}");
    engines.run(ELECTION_TIMEOUT);
    check_left_alone(&mut engines, 1);
}

#[test]
fn a_group_goes_back_to_a_host_that_opens_it_late() {
    let mut engines = Engines::founded_with(3, 1, prefer_1);
    engines.stop(1);
    engines.start_without_groups(1);
    engines.run(20 * ELECTION_TIMEOUT);
    engines.open_groups(1);
    let took = engines.run_until(|engines| led(engines, 1) == 1);
    assert!(took <= RETURN_TIME, "{took:?}");
}

#[test]
fn ids_of_no_voter_are_ignored() {
    let mut engines = Engines::founded_with(3, 1, |options| options.preferred_leaders = vec![9, 4]);
    engines.start(4);
    let call = engines.ask(1, Ask::Propose(CommandKind::AddLearner, add_member(4, "host-4:1")));
    engines.wait(call).unwrap();
    engines.run(5 * ELECTION_TIMEOUT);
    assert_eq!(engines.status(4).leader, Some(1));
    check_left_alone(&mut engines, 1);

    engines.add_member(1, 4);
    engines.run_until(|engines| led(engines, 4) == 1);
}

#[test]
fn an_unwell_preferred_leader_hands_over_and_leads_again_once_it_is_healthy() {
    let mut engines = Engines::founded_with(3, 1, prefer_1);
    fill_disks(&mut engines, &[1]);
    engines.run_until(|engines| matches!(engines.status(2).leader, Some(2 | 3)));
    let before = terms(&engines, 2);
    engines.run(30 * ELECTION_TIMEOUT);
    assert_eq!(terms(&engines, 2), before);

    engines.fill_disk(1, false);
    let took = engines.run_until(|engines| led(engines, 1) == 1);
    assert!(took <= RETURN_TIME, "{took:?}");
}

#[test]
fn a_preferred_voter_that_reaches_no_majority_is_not_offered_the_group() {
    let mut engines = Engines::founded_with(5, 1, prefer_1);
    transfer(&mut engines, 5);
    [2, 3, 4].into_iter().for_each(|host| engines.part([1, host]));
    engines.run(2 * ELECTION_TIMEOUT);
    check_left_alone(&mut engines, 5);

    engines.parted.clear();
    engines.run_until(|engines| led(engines, 1) == 1);
}

#[test]
fn a_preferred_voter_that_reaches_fewer_voters_than_the_leader_is_not_offered_the_group() {
    let mut engines = Engines::founded_with(5, 1, prefer_1_and_2);
    // The link between two sites fails. Only host 5 still reaches both.
    [[1, 3], [1, 4], [2, 3], [2, 4]].into_iter().for_each(|hosts| engines.part(hosts));
    transfer(&mut engines, 5);
    engines.run(2 * ELECTION_TIMEOUT);
    check_left_alone(&mut engines, 5);
    engines.write(3, "x");
    engines.run_until(Engines::rests);

    engines.parted.clear();
    let took = engines.run_until(|engines| matches!(engines.status(5).leader, Some(1 | 2)));
    assert!(took <= RETURN_TIME, "{took:?}");
}

#[test]
fn a_group_is_returned_once_the_leader_too_has_lost_a_voter() {
    let mut engines = Engines::founded_with(5, 1, prefer_1);
    engines.part([1, 4]);
    transfer(&mut engines, 5);
    engines.run(2 * ELECTION_TIMEOUT);
    check_left_alone(&mut engines, 5);

    engines.stop(4);
    let took = engines.run_until(|engines| led(engines, 1) == 1);
    assert!(took <= RETURN_TIME, "{took:?}");
}

#[test]
fn a_resting_group_is_not_returned_after_the_preferred_voter_has_lost_a_link() {
    let mut engines = Engines::founded_with(5, 1, prefer_1);
    transfer(&mut engines, 5);
    engines.run_until(Engines::rests);
    engines.part([1, 4]);
    engines.run(ELECTION_TIMEOUT);
    check_left_alone(&mut engines, 5);
}

#[test]
fn a_leader_keeps_its_group_while_too_few_voters_could_store_a_vote() {
    let mut engines = Engines::founded_with(5, 1, prefer_1);
    transfer(&mut engines, 5);
    engines.hang(1, true);
    engines.write(5, "x");
    engines.run(2 * ELECTION_TIMEOUT);
    [2, 3, 4].into_iter().for_each(|host| engines.fill_disk(host, true));
    engines.propose(5, &"x".repeat(1 << 20));
    engines.run(10 * ELECTION_TIMEOUT);

    engines.hang(1, false);
    engines.run(2 * RETURN_TIME);
    assert_eq!(engines.status(5).leader, Some(5));
    assert!(engines.commands(5).contains('x'));

    [2, 3, 4].into_iter().for_each(|host| engines.fill_disk(host, false));
    engines.run_until(|engines| led(engines, 1) == 1);
}

#[test]
fn a_member_returns_four_times_and_then_waits_for_ten_minutes() {
    let mut engines = Engines::founded_with(3, 1, prefer_1);
    let undo_transfer = |engines: &mut Engines| {
        transfer(engines, 3);
        engines.run_until(|engines| led(engines, 1) == 1);
    };
    // Ten minutes without a return reset the count.
    (0..3).for_each(|_| undo_transfer(&mut engines));
    engines.run(TEN_MINUTES);
    // Shorter pauses do not.
    for _ in 0..4 {
        assert!(!engines.warnings(3).contains("four times"));
        engines.run(TEN_MINUTES / 2);
        undo_transfer(&mut engines);
    }
    let last = engines.now;
    assert!(engines.warnings(3).contains("four times"), "{}", engines.warnings(3));

    // Each member has its own count.
    transfer(&mut engines, 2);
    engines.run_until(|engines| led(engines, 1) == 1);

    transfer(&mut engines, 3);
    engines.run(last + TEN_MINUTES - ELECTION_TIMEOUT - engines.now);
    assert_eq!(led(&engines, 3), 1);
    // A manual transfer is not limited.
    transfer(&mut engines, 1);
    transfer(&mut engines, 3);
    engines.run_until(|engines| led(engines, 1) == 1);
}

#[test]
fn hosts_that_name_each_other_stop_after_eight_returns_until_their_lists_agree() {
    let mut engines = Engines::founded(3);
    restart_with(&mut engines, 2, &[1]);
    restart_with(&mut engines, 1, &[2]);
    transfer(&mut engines, 1);
    let before = terms(&engines, 3);
    engines.run(TEN_MINUTES);
    assert_eq!(terms(&engines, 3), before + 8);

    // The warning's advice: give all hosts the same list.
    assert!(engines.warnings(1).contains("the same `preferred_leaders`"));
    [2, 3].into_iter().for_each(|host| restart_with(&mut engines, host, &[2]));
    engines.run(TEN_MINUTES / 10);
    assert_eq!(led(&engines, 2), 1);
    check_left_alone(&mut engines, 2);
}

#[test]
fn a_list_that_is_changed_in_two_passes_does_not_flap() {
    let mut engines = Engines::founded_with(3, 1, prefer_1);
    for list in [&[1, 2][..], &[2]] {
        for host in 1..=3 {
            restart_with(&mut engines, host, list);
            engines.run(RETURN_TIME);
            // Whichever listed host leads keeps the group.
            check_left_alone(&mut engines, host);
            assert!(matches!(engines.status(host).leader, Some(1 | 2)));
        }
    }
    assert_eq!(led(&engines, 2), 1);
}

#[test]
fn a_preferred_voter_gets_all_groups_of_a_closing_host() {
    let mut engines = Engines::founded_with(3, 20, prefer_1_and_2);
    // The groups have rested for long, and the other voter is the first to respond again.
    engines.run(2 * ELECTION_TIMEOUT);
    engines.hold(2, 1, true);
    let close = engines.ask(1, Ask::CloseHost);
    engines.run(2 * TICK);
    engines.hold(2, 1, false);
    engines.wait(close).unwrap();
    engines.run(TICK);
    assert_eq!(led(&engines, 2), 20);
}

#[test]
fn a_healthy_voter_wins_a_hand_over_against_a_preferred_one_that_is_behind() {
    let mut engines = Engines::founded_with(3, 1, prefer_1_and_2);
    engines.hang(2, true);
    engines.write(1, "x");
    engines.run(2 * ELECTION_TIMEOUT);
    let call = engines.ask(1, Ask::HandOver);
    engines.wait(call).unwrap();
    assert_eq!(engines.status(1).leader, Some(3));
}

#[test]
fn a_hand_over_does_not_wait_for_a_preferred_voter_that_receives_a_snapshot() {
    let mut engines = Engines::founded_with(3, 1, |options| {
        prefer_1_and_2(options);
        (options.snapshot_entries, options.snapshot_bytes_per_second) = (5, 10_000);
    });
    engines.stop(2);
    for _ in 0..60 {
        engines.write(1, &"x".repeat(20_000));
        engines.run(TICK);
    }
    engines.start(2);
    // Host 3 is behind too, but it has the whole log.
    engines.hang(3, true);
    engines.write(1, "x");
    engines.run(3 * ELECTION_TIMEOUT);
    let call = engines.ask(1, Ask::HandOver);
    engines.wait(call).unwrap();
    assert_eq!(engines.status(1).leader, Some(3));
}

#[test]
fn a_hand_over_does_not_wait_for_a_preferred_voter_that_reaches_no_majority() {
    let mut engines = Engines::founded_with(5, 1, prefer_1_and_2);
    [3, 4, 5].into_iter().for_each(|host| engines.part([2, host]));
    engines.run(3 * ELECTION_TIMEOUT);
    engines.hold(2, 1, true);
    engines.ask(1, Ask::HandOver);
    engines.run(3 * TICK);
    assert!(matches!(engines.status(1).leader, Some(3..=5)));
}

#[test]
fn balancing_keeps_to_the_preferred_hosts_while_one_of_them_is_connected() {
    let mut engines = Engines::founded_with(5, 24, |options| {
        prefer_1_and_2(options);
        options.balance_leaders = true;
    });
    engines.run(30 * ELECTION_TIMEOUT);
    assert_eq!([1, 2].map(|host| led(&engines, host)), [12, 12]);
    check_left_alone(&mut engines, 1);

    [1, 2].into_iter().for_each(|host| engines.stop(host));
    engines.run(5 * ELECTION_TIMEOUT);
    for group in 1..=24 {
        let call = engines.ask_in(group, 3, Ask::Transfer(3));
        engines.wait(call).unwrap();
    }
    engines.run(30 * ELECTION_TIMEOUT);
    assert_eq!([3, 4, 5].map(|host| led(&engines, host)), [8, 8, 8]);

    let before = terms(&engines, 3);
    engines.start(1);
    engines.run(RETURN_TIME);
    assert_eq!(led(&engines, 1), 24);
    assert_eq!(terms(&engines, 3), before + 24);
    check_left_alone(&mut engines, 1);
}
