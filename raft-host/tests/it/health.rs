//! Members that run but are unhealthy: the effects on leadership, promotion and readiness.

use std::time::Duration;

use raftcore_host::Health::{Behind, DiskFull, Down, Healthy, NotRunning};
use raftcore_host::engine::{Ask, CommandKind};
use raftcore_host::{ErrorKind, Health};

use crate::engines::{Engines, TICK};
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::kind;

/// The health of the members, as a leader sees it.
fn health(engines: &Engines, leader: u64) -> Vec<Health> {
    engines.status(leader).members.iter().map(|member| member.health.unwrap()).collect()
}

/// Fills the disks of these hosts, and writes commands until the hosts have noticed that their
/// disks are full.
pub(crate) fn fill_disks(engines: &mut Engines, hosts: &[u64]) {
    hosts.iter().for_each(|host| engines.fill_disk(*host, true));
    while !hosts.iter().all(|host| engines.sides[host].outside.metrics.is_space_short) {
        engines.propose(1, &"x".repeat(20_000));
        engines.run(TICK);
    }
}

#[test]
fn the_leader_reports_the_health_of_each_member() {
    let mut engines = Engines::founded(7);
    assert_eq!(health(&engines, 1), [Healthy; 7]);
    assert_eq!(engines.status(2).members[0].health, None);
    fill_disks(&mut engines, &[3]);
    engines.hang(2, true);
    engines.write(1, "x");
    [4, 5].into_iter().for_each(|host| engines.stop(host));
    engines.start_without_groups(4);
    engines.run(3 * ELECTION_TIMEOUT);
    assert_eq!(
        health(&engines, 1),
        [Healthy, Behind, DiskFull, NotRunning, Down, Healthy, Healthy]
    );
    assert_eq!([2, 3, 6].map(|host| engines.status(host).is_ready), [false, false, true]);
    let metrics = engines.sides[&1].outside.metrics.to_string();
    assert!(metrics.contains("member_health{group=\"1\",host=\"4\",state=\"not_running\"} 1"));
    assert!(engines.status(1).to_json().contains("\"disk_full\""));

    // The leader learns of a change in a member's health even though the group is resting (idle,
    // not ticked).
    assert!(engines.status(1).is_resting);
    engines.hang(2, false);
    engines.run(3 * TICK);
    assert_eq!(health(&engines, 1)[1], Healthy);
}

#[test]
fn a_command_succeeds_under_a_new_leader_when_the_leaders_disk_is_full() {
    let mut engines = Engines::founded(3);
    engines.write(1, "timer:1000");
    fill_disks(&mut engines, &[1]);
    let command = engines.propose(2, "x");
    let took = engines.run_until(|engines| engines.answer(command).is_some());
    assert!(engines.wait(command).is_ok() && took <= 3 * ELECTION_TIMEOUT, "{took:?}");
    // The status shows the new leader from the next tick on.
    engines.run(TICK);
    assert_ne!(engines.status(2).leader, Some(1));
    let warnings = engines.warnings(1);
    assert!(warnings.contains("hands over leadership, because its disk is full"), "{warnings}");
}

#[test]
fn a_leader_with_a_full_disk_and_a_stopped_peer_hands_over_to_the_third_voter() {
    let mut engines = Engines::founded(3);
    fill_disks(&mut engines, &[1]);
    engines.stop(2);
    engines.run(4 * ELECTION_TIMEOUT);
    assert_eq!(engines.status(1).leader, Some(3));
    // Host 3, the new leader, cannot commit writes, because host 1's disk is full and host 2 is
    // stopped. Check that a read on host 3 still succeeds.
    engines.commands(3);
}

#[test]
fn a_leader_hands_over_if_it_reaches_too_few_voters_with_disk_space() {
    let mut engines = Engines::founded(5);
    fill_disks(&mut engines, &[2]);
    [4, 5].into_iter().for_each(|host| engines.part([1, host]));
    engines.run(4 * ELECTION_TIMEOUT);
    assert_eq!(engines.status(5).leader, Some(3));
    engines.write(5, "a");
    assert!(engines.warnings(1).contains("reaches too few voters"), "{}", engines.warnings(1));
}

/// Five hosts, of which host 2 reaches only the leader, host 1.
pub(crate) fn with_host_2_cut_off() -> Engines {
    let mut engines = Engines::founded(5);
    [3, 4, 5].into_iter().for_each(|host| engines.part([2, host]));
    engines.run(3 * ELECTION_TIMEOUT);
    engines
}

#[test]
fn a_hand_over_waits_for_a_voter_that_reaches_a_majority() {
    let mut engines = with_host_2_cut_off();
    // The group has rested, and host 2 is the first to respond again.
    [3, 4, 5].into_iter().for_each(|host| engines.hold(host, 1, true));
    engines.ask(1, Ask::HandOver);
    engines.run(2 * TICK);
    [3, 4, 5].into_iter().for_each(|host| engines.hold(host, 1, false));
    engines.run(2 * TICK);
    assert!(matches!(engines.status(1).leader, Some(3..=5)), "{:?}", engines.status(1));
}

#[test]
fn a_voter_that_is_behind_wins_a_hand_over_against_one_that_reaches_no_majority() {
    let mut engines = with_host_2_cut_off();
    [3, 4, 5].into_iter().for_each(|host| engines.hang(host, true));
    engines.write(1, "x");
    engines.run(2 * ELECTION_TIMEOUT);
    assert_eq!(health(&engines, 1), [Healthy, Healthy, Behind, Behind, Behind]);
    engines.ask(1, Ask::HandOver);
    engines.run(3 * TICK);
    assert!(matches!(engines.status(1).leader, Some(3..=5)), "{:?}", engines.status(1));
}

#[test]
fn a_leader_keeps_leading_if_no_voter_reaches_a_majority_with_disk_space() {
    let mut engines = Engines::founded(5);
    fill_disks(&mut engines, &[2]);
    let term = engines.status(1).term;
    [4, 5].into_iter().for_each(|host| engines.stop(host));
    engines.propose(1, "a");
    engines.run(20 * ELECTION_TIMEOUT);
    assert_eq!(engines.status(1).term, term);
}

#[test]
fn when_most_disks_are_full_the_leader_refuses_commands_but_keeps_leading() {
    for full in [&[1, 2, 3][..], &[1, 2], &[2, 3]] {
        let mut engines = Engines::founded(3);
        engines.write(1, "timer:5000");
        let term = engines.status(1).term;
        fill_disks(&mut engines, full);
        engines.run(30 * ELECTION_TIMEOUT);
        let command = engines.propose(3, "x");
        let error = engines.answer(command).unwrap().clone().unwrap_err();
        assert!(error.kind == ErrorKind::NotAccepted && error.reason.contains("full"), "{error}");
        assert_eq!(engines.status(1).term, term, "{full:?}");
        assert!(
            !engines.warnings(1).contains("deadline"),
            "no warning should blame the timer's deadline"
        );

        full.iter().for_each(|host| engines.fill_disk(*host, false));
        engines.run(3 * ELECTION_TIMEOUT);
        engines.write(3, "y");
    }
}

#[test]
fn a_slow_leader_hands_over_to_an_up_to_date_member() {
    let mut engines = Engines::founded(3);
    engines.set_apply_time(1, Duration::from_millis(50));
    engines.propose_many(2, "x", 1000);
    let took = engines.run_until(|engines| matches!(engines.status(2).leader, Some(2 | 3)));
    assert!(took <= 4 * ELECTION_TIMEOUT, "{took:?}");
}

#[test]
fn leadership_is_never_handed_over_to_a_member_with_an_apply_backlog() {
    for slow in [2, 3] {
        let mut engines = Engines::founded(3);
        engines.set_apply_time(slow, Duration::from_secs(1));
        engines.propose_many(1, "x", 100);
        engines.run(3 * TICK);
        let mut leader = 1;
        // Make each new leader hand over immediately, before it has received health reports from
        // the other members. It still must not choose the slow member.
        for _ in 0..4 {
            let call = engines.ask(leader, Ask::HandOver);
            engines.wait(call).unwrap();
            leader = engines.status(leader).leader.unwrap();
            assert_ne!(leader, slow);
        }
    }
}

#[test]
fn leader_balancing_skips_a_host_with_a_full_disk() {
    let mut engines = Engines::founded_with(3, 6, |options| options.balance_leaders = true);
    let led = |engines: &Engines| {
        let groups = engines.sides[&3].outside.metrics.groups.iter();
        groups.filter(|status| status.leader == Some(3)).count()
    };
    engines.run_until(|engines| led(engines) == 2);
    fill_disks(&mut engines, &[3]);
    engines.run_until(|engines| led(engines) == 0);
    for _ in 0..200 {
        engines.run(TICK);
        assert_eq!(led(&engines), 0);
    }
}

#[test]
fn leader_balancing_skips_a_voter_that_reaches_no_majority() {
    let mut engines = Engines::founded_with(5, 10, |options| options.balance_leaders = true);
    [3, 4, 5].into_iter().for_each(|host| engines.part([2, host]));
    engines.run(30 * ELECTION_TIMEOUT);
    let terms = |engines: &Engines| -> u64 {
        engines.sides[&1].outside.metrics.groups.iter().map(|status| status.term).sum()
    };
    let before = terms(&engines);
    engines.run(20 * ELECTION_TIMEOUT);
    assert_eq!(terms(&engines), before);
}

#[test]
fn a_joining_member_is_not_promoted_while_its_state_machine_hangs() {
    let mut engines = Engines::founded(1);
    engines.write(1, "a");
    engines.start(2);
    engines.hang(2, true);
    engines.add_member(1, 2);
    engines.run(10 * ELECTION_TIMEOUT);
    let joiner = &engines.status(1).members[1];
    assert_eq!((joiner.lag, joiner.is_voter), (Some(0), false));
    engines.hang(2, false);
    engines.run_until(|engines| engines.status(1).members[1].is_voter);
}

#[test]
fn removing_a_healthy_voter_is_rejected_if_too_few_healthy_voters_would_remain() {
    let remove = |host: u64| Ask::Propose(CommandKind::RemoveMember, host.to_le_bytes().into());
    let mut engines = Engines::founded(3);
    engines.hang(3, true);
    engines.write(1, "a");
    engines.run(2 * ELECTION_TIMEOUT);
    let call = engines.ask(1, remove(2));
    assert_eq!(kind(engines.wait(call)), ErrorKind::Rejected);

    // Removing a dead member is allowed, because it does not reduce the number of live voters.
    engines.stop(2);
    let call = engines.ask(1, remove(2));
    engines.wait(call).unwrap();
}

#[test]
fn stopping_is_not_safe_while_another_voter_has_a_full_disk() {
    let mut engines = Engines::founded(3);
    fill_disks(&mut engines, &[3]);
    let call = engines.ask(2, Ask::WaitUntilSafeToStop);
    assert_eq!(kind(engines.wait(call)), ErrorKind::NotAccepted);
}

#[test]
fn a_host_that_is_cut_off_cannot_confirm_a_safe_stop_and_names_the_silent_hosts() {
    let mut engines = Engines::founded(3);
    [1, 2].into_iter().for_each(|host| engines.part([host, 3]));
    let call = engines.ask(3, Ask::WaitUntilSafeToStop);
    let error = engines.wait(call).unwrap_err();
    assert_eq!((error.kind, &error.silent[..]), (ErrorKind::NotAccepted, &[1, 2][..]));
    let text = error.to_string();
    assert!(text.contains("cannot confirm") && text.ends_with("from host 1, 2"), "{text}");
}

#[test]
fn a_partitioned_member_is_not_ready_even_with_its_whole_log_applied() {
    let mut engines = Engines::founded(3);
    engines.hang(3, true);
    // Add host 4 while the state machine of host 3 hangs. Host 3 then has an unapplied membership
    // change, which prevents it from campaigning. So it keeps reporting its old leader after that
    // leader has stopped.
    engines.start(4);
    engines.add_member(1, 4);
    engines.run(2 * ELECTION_TIMEOUT);
    [1, 2].into_iter().for_each(|host| engines.stop(host));
    engines.run(5 * ELECTION_TIMEOUT);
    engines.hang(3, false);
    for _ in 0..20 {
        assert!(!engines.status(3).is_ready);
        engines.run(TICK);
    }
}

#[test]
fn a_member_that_waits_for_a_snapshot_is_never_ready() {
    let mut engines = Engines::founded_with(3, 1, |options| {
        (options.snapshot_entries, options.snapshot_bytes_per_second) = (5, 1 << 20);
    });
    engines.stop(3);
    (0..20).for_each(|_| engines.write(1, &"x".repeat(200_000)));
    let commands = engines.status(1).commands;
    engines.start(3);
    let took = engines.run_until(|engines| engines.status(3).is_ready);
    assert!(
        took > 2 * ELECTION_TIMEOUT,
        "the snapshot transfer should take over two election timeouts, but took {took:?}"
    );
    assert_eq!(engines.status(3).commands, commands);
}

#[test]
fn a_member_that_restores_a_snapshot_without_reaching_a_leader_is_not_ready() {
    let mut engines = Engines::founded_with(3, 1, |options| options.snapshot_entries = 5);
    engines.stop(3);
    (0..20).for_each(|_| engines.write(1, "x"));
    engines.start(3);
    // Host 3's background jobs hang, so it receives the leader's snapshot but cannot store it yet.
    engines.hang(3, true);
    engines.run(ELECTION_TIMEOUT);
    (0..20).for_each(|_| engines.write(1, "y"));
    for host in [1, 2] {
        engines.hold(3, host, true);
        engines.sides.remove(&host);
    }
    engines.run_until(|engines| engines.status(3).leader.is_none());
    engines.run(2 * TICK);
    engines.hang(3, false);
    engines.run_until(|engines| engines.status(3).commands > 0);
    for _ in 0..20 {
        assert!(!engines.status(3).is_ready);
        engines.run(TICK);
    }
}

#[test]
fn new_leader_rejects_a_removal_that_would_leave_no_quorum_of_ready_voters() {
    let mut engines = Engines::founded(3);
    engines.hang(3, true);
    engines.write(1, "a");
    engines.run(2 * ELECTION_TIMEOUT);
    let call = engines.ask(1, Ask::HandOver);
    engines.wait(call).unwrap();
    let call = engines.ask(2, Ask::Propose(CommandKind::RemoveMember, 1u64.to_le_bytes().into()));
    assert_eq!(kind(engines.wait(call)), ErrorKind::Rejected);
}

#[test]
fn after_an_outage_no_member_is_ready_until_the_new_leader_commits_an_entry() {
    let mut engines = Engines::founded(5);
    engines.stop(2);
    engines.hang(3, true);
    engines.write(1, &"x".repeat(1 << 20));
    engines.run(3 * ELECTION_TIMEOUT);
    [1, 4, 5].into_iter().for_each(|host| engines.stop(host));
    // Host 2 can vote, but its disk has no room for the 1 MiB entry. So the new leader cannot
    // commit anything.
    let term = engines.status(3).term;
    engines.start(2);
    engines.fill_disk(2, true);
    engines.start(1);
    engines
        .run_until(|engines| engines.status(3).term > term && engines.status(3).leader.is_some());
    engines.run(3 * TICK);
    engines.hang(3, false);
    for _ in 0..20 {
        engines.run(TICK);
        assert!(!engines.status(3).is_ready);
    }
    let status = engines.status(3);
    assert!(status.applied == status.commit && status.commit < status.last, "{status:?}");
}

#[test]
fn a_stuck_leader_hands_over_to_a_voter_being_removed_if_no_other_is_reachable() {
    let mut engines = Engines::founded(3);
    engines.part([1, 2]);
    engines.ask(3, Ask::Propose(CommandKind::RemoveMember, 3u64.to_le_bytes().into()));
    engines.run(TICK);
    engines.hang(1, true);
    engines.propose(1, "a");
    engines.write(2, "b");
}

#[test]
fn a_member_catches_up_after_a_crash_although_new_commits_keep_arriving() {
    let folder = std::env::temp_dir().join(format!("raftcore-busy-{}", std::process::id()));
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(folder.join(raftcore_log::REPLAY_FILE), []).unwrap();
    let mut engines = Engines::founded(3);
    engines.write(3, "a");
    engines.stop(3);
    engines.start_without_groups(3);
    engines.sides.get_mut(&3).unwrap().engine.keep_replay_file(&folder);
    engines.open_groups(3);
    for _ in 0..500 {
        engines.during_one_turn(3, |engines| {
            engines.write(1, "forget:b");
            engines.run(TICK / 5);
        });
    }
    let status = engines.status(3).clone();
    drop(engines);
    std::fs::remove_dir_all(&folder).unwrap();
    assert!(status.commands > 490 && status.is_ready, "{status:?}");
}

#[test]
fn a_member_behind_a_slow_link_is_not_ready_and_blames_no_clock() {
    let mut engines = Engines::founded(3);
    engines.hold(1, 3, true);
    for tick in 0..200 {
        engines.write(1, &"x".repeat(1000));
        engines.run(TICK);
        engines.pass_bytes(1, 3, 600);
        assert!(tick < 100 || !engines.status(3).is_ready, "tick {tick}");
    }
    let warnings = engines.warnings(3);
    assert!(warnings.contains("delays everything") && !warnings.contains("clock"), "{warnings}");
    engines.hold(1, 3, false);
    assert!(engines.run_until(|engines| engines.status(3).is_ready) <= ELECTION_TIMEOUT);
}

#[test]
fn each_hand_over_for_slowness_doubles_the_wait_of_the_next_leader() {
    let mut engines = Engines::founded(3);
    // Returns after how many election timeouts the leader with a hanging `apply` is replaced.
    let hang_leader = |engines: &mut Engines| {
        let leader = engines.status(1).leader.unwrap();
        engines.hang(leader, true);
        engines.propose(leader, "x");
        let is_replaced = |it: &Engines| it.status(leader).leader.is_some_and(|new| new != leader);
        let took = engines.run_until(is_replaced);
        engines.hang(leader, false);
        engines.run(ELECTION_TIMEOUT);
        took.as_secs()
    };
    assert_eq!([(); 4].map(|()| hang_leader(&mut engines)), [1 + 2, 1 + 4, 1 + 8, 1 + 16]);
    engines.run(60 * ELECTION_TIMEOUT);
    assert_eq!(hang_leader(&mut engines), 1 + 2);
}

#[test]
fn an_idle_leader_notices_that_another_program_has_filled_its_disk() {
    let mut engines = Engines::founded(3);
    engines.fill_disk(1, true);
    let took = engines.run_until(|engines| matches!(engines.status(1).leader, Some(2 | 3)));
    assert!(took <= 3 * ELECTION_TIMEOUT && !engines.status(1).is_ready, "{took:?}");
    engines.fill_disk(1, false);
    engines.run_until(|engines| engines.status(1).is_ready);
}
