//! Tests of `watch_leadership`, and of leader tasks: application code that `Group::lead` runs only
//! while its member is the leader.

use std::pin::pin;
use std::sync::mpsc;
use std::task::{Context, Waker};
use std::thread;

use raftcore_host::engine::Ask;
use raftcore_host::{ErrorKind, Group, Leadership};

use crate::engines::{Engines, TICK};
use crate::health::with_host_2_cut_off;
use crate::pair::ELECTION_TIMEOUT;
use crate::support::{Cluster, TIMEOUT, steady, wait_for};

#[test]
fn a_new_leader_reports_its_leadership_only_after_applying_its_log() {
    let mut engines = Engines::founded(2);
    engines.hang(2, true);
    engines.write(1, "x");
    let watch = engines.ask(2, Ask::WatchLeadership(0));
    engines.ask(2, Ask::Transfer(2));
    engines.run(ELECTION_TIMEOUT);
    assert_eq!((engines.status(2).leader, engines.answer(watch)), (Some(2), None));
    engines.hang(2, false);
    assert_eq!(engines.answer(watch), Some(&Ok(engines.status(2).term.to_le_bytes().to_vec())));
    assert_eq!(engines.controls[&2].apply.passed(), 1);
}

#[test]
fn a_leader_only_task_runs_each_time_its_member_becomes_leader_until_the_group_closes() {
    let cluster = Cluster::founded_with(&[1, 2], steady);
    let group = cluster.group(1).clone();
    let (sender, started) = mpsc::channel();
    let leader = thread::spawn(move || {
        group.lead(|leadership| {
            sender.send(leadership.clone()).unwrap();
            assert!(leadership.wait_until_over(2 * TIMEOUT));
        })
    });
    let lead = || {
        cluster.group(1).transfer_leadership(1).unwrap();
        let leadership: Leadership = started.recv_timeout(TIMEOUT).unwrap();
        assert!(!leadership.is_over());
        leadership
    };
    let first = lead();
    cluster.group(1).hand_over().unwrap();
    assert!(first.wait_until_over(TIMEOUT));
    let second = lead();
    assert!(second.term() > first.term());
    cluster.group(1).close().unwrap();
    assert!(matches!(leader.join().unwrap().kind, ErrorKind::Misuse | ErrorKind::CannotContinue));
    assert!(second.is_over());
}

#[test]
fn a_panic_in_a_leader_only_task_reaches_the_caller_without_waiting_for_a_new_term() {
    let cluster = Cluster::founded(&[1]);
    let group = cluster.group(1).clone();
    let panic = thread::spawn(move || group.lead(|_| panic!("on purpose"))).join().unwrap_err();
    assert_eq!(panic.downcast_ref(), Some(&"on purpose"));
}

#[test]
fn a_panic_in_a_leader_only_task_causes_a_warning_and_a_leadership_transfer() {
    let on_thread = |group: Group| drop(group.lead(|_| panic!("on purpose")));
    let as_future = |group: Group| {
        let mut lead = pin!(group.lead_async(async |_| panic!("on purpose")));
        let mut context = Context::from_waker(Waker::noop());
        wait_for("the panic", || lead.as_mut().poll(&mut context).is_ready());
    };
    for lead in [on_thread, as_future] {
        let cluster = Cluster::founded_with(&[1, 2], steady);
        let group = cluster.group(1).clone();
        group.transfer_leadership(1).unwrap();
        let panic = thread::spawn(move || lead(group)).join().unwrap_err();
        assert_eq!(panic.downcast_ref(), Some(&"on purpose"));
        cluster.wait_for_event("the leader's task has failed");
        assert!(cluster.group(2).watch_leadership(0).unwrap() > 0);
    }
}

/// Simulates a failure of the application's leader-only task, and waits for the next term. Returns
/// the leader of that term.
fn fail_task(engines: &mut Engines, leader: u64) -> u64 {
    let term = engines.status(leader).term;
    let watch = engines.ask(leader, Ask::WatchLeadership(term));
    engines.ask(leader, Ask::Resign { term, has_failed: true });
    assert_eq!(engines.answer(watch), Some(&Ok(vec![0; 8])));
    engines.run_until(|it| it.status(leader).term > term && it.status(leader).leader.is_some());
    engines.run(2 * TICK);
    engines.status(leader).leader.unwrap()
}

#[test]
fn failing_leader_task_rotates_leadership_through_all_voters_with_backoff() {
    let (mut engines, mut leader, mut rounds) = (Engines::founded(3), 1, Vec::new());
    for _ in 0..6 {
        let began = engines.now;
        for expected in [2, 3, 1] {
            leader = fail_task(&mut engines, leader);
            assert_eq!(leader, expected);
        }
        rounds.push(engines.now - began);
    }
    assert!(rounds[0] < 2 * ELECTION_TIMEOUT && rounds[5] > 48 * ELECTION_TIMEOUT, "{rounds:?}");
}

#[test]
fn a_failing_leader_task_also_goes_round_the_voters_that_are_not_preferred() {
    let mut engines = Engines::founded_with(4, 1, |options| options.preferred_leaders = vec![1, 3]);
    let mut leader = 1;
    // The later waits are longer than the time after which a leader returns its group.
    for expected in [2, 3, 4, 1].repeat(6) {
        leader = fail_task(&mut engines, leader);
        assert_eq!(leader, expected);
    }
}

#[test]
fn a_failing_leader_task_skips_a_voter_that_reaches_no_majority() {
    let mut engines = with_host_2_cut_off();
    let term = engines.status(1).term;
    engines.ask(1, Ask::Resign { term, has_failed: true });
    engines.run(5 * TICK);
    assert_eq!((engines.status(1).leader, engines.status(1).term), (Some(3), term + 1));
}

#[test]
fn the_only_voter_begins_a_new_term_after_its_leader_task_fails() {
    let mut engines = Engines::founded(1);
    assert_eq!(fail_task(&mut engines, 1), 1);
    let term = engines.status(1).term;
    engines.ask(1, Ask::Resign { term, has_failed: true });
    let watch = engines.ask(1, Ask::WatchLeadership(0));
    engines.write(1, "the group works during the pause");
    assert_eq!(engines.answer(watch), None);
    assert_eq!(engines.wait(watch), Ok((term + 1).to_le_bytes().to_vec()));
}

#[test]
fn a_sole_voter_can_start_a_new_term_while_its_unapplied_entries_are_only_on_disk() {
    let mut engines = Engines::founded_with(1, 1, |options| options.log.memory_bytes = 16 << 10);
    let term = engines.status(1).term;
    engines.hang(1, true);
    for _ in 0..3 {
        engines.propose(1, &"x".repeat(20_000));
        engines.run(TICK);
    }
    engines.ask(1, Ask::Resign { term, has_failed: true });
    engines.run(3 * TICK);
    engines.hang(1, false);
    engines.write(1, "the group goes on");
    assert_eq!(engines.status(1).term, term + 1);
}

#[test]
fn leadership_is_not_transferred_to_an_unhealthy_voter_when_a_leader_only_task_fails() {
    for (hanging, successor) in [(&[2][..], 3), (&[2, 3], 1)] {
        let mut engines = Engines::founded(3);
        hanging.iter().for_each(|host| engines.hang(*host, true));
        engines.write(1, "x");
        assert_eq!(fail_task(&mut engines, 1), successor);
    }
}

#[test]
fn the_failure_of_an_earlier_terms_leader_only_task_does_not_end_the_current_term() {
    let mut engines = Engines::founded(3);
    let term = engines.status(1).term;
    engines.ask(1, Ask::Resign { term: term - 1, has_failed: true });
    engines.run(5 * ELECTION_TIMEOUT);
    assert_eq!((engines.status(1).leader, engines.status(1).term), (Some(1), term));
}
