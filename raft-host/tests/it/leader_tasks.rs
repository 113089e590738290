//! Watching the leadership, and work that only the leader does.

use std::sync::mpsc;
use std::thread;

use raftcore_host::engine::{Ask, OperationKind};
use raftcore_host::{ErrorKind, Leadership};

use crate::engines::Engines;
use crate::pair::ELECTION_TIMEOUT;
use crate::support::{Cluster, TIMEOUT, steady};

#[test]
fn a_member_leads_only_once_its_state_is_current() {
    let mut engines = Engines::founded(2);
    engines.hang(2, true);
    engines.write(1, "x");
    let watch = engines.operate(2, OperationKind::WatchLeadership(0));
    engines.ask(2, Ask::Transfer(2));
    engines.run(ELECTION_TIMEOUT);
    assert_eq!((engines.status(2).leader, engines.answer(watch)), (Some(2), None));
    engines.hang(2, false);
    assert_eq!(engines.answer(watch), Some(&Ok(engines.status(2).term.to_le_bytes().to_vec())));
    assert_eq!(engines.controls[&2].apply.passed(), 1);
}

#[test]
fn a_task_runs_in_each_term_of_its_leader_until_the_group_closes() {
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
fn a_panic_of_the_task_reaches_the_caller_during_the_term() {
    let cluster = Cluster::founded(&[1]);
    let group = cluster.group(1).clone();
    let panic = thread::spawn(move || group.lead(|_| panic!("on purpose"))).join().unwrap_err();
    assert_eq!(panic.downcast_ref(), Some(&"on purpose"));
}
