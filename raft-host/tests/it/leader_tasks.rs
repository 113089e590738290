//! Watching the leadership, and work that only the leader does.

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use raftcore_host::{ErrorKind, Leadership};

use crate::groups::patient;
use crate::probe::{assert_times_out, commands, in_some_attempt, index_of};
use crate::support::{Cluster, TIMEOUT};

#[test]
fn a_member_leads_only_once_its_state_is_current() {
    let cluster = Cluster::founded_with(&[1, 2], patient);
    let probes = cluster.probes();
    probes[&1].group.transfer_leadership(1).unwrap();
    let (heir, held) = (&probes[&2].group, probes[&2].controls.apply.hold());
    index_of(&probes[&1].group, "x");
    let _transfer = heir.transfer_leadership_async(2);
    let hasty = heir.with_timeout(Duration::from_millis(300));
    assert_times_out(hasty.watch_leadership(0));
    drop(held);
    in_some_attempt("host 2 to lead", || {
        heir.transfer_leadership(2).unwrap();
        hasty.watch_leadership(0) == Ok(heir.status().term)
    });
    assert_eq!(commands(&heir.local(0)), "x");
}

#[test]
fn a_task_runs_in_each_term_of_its_leader_until_the_group_closes() {
    let cluster = Cluster::founded(&[1, 2]);
    let group = cluster.group(1).clone();
    let (sender, started) = mpsc::channel();
    let leader = thread::spawn(move || {
        group.lead(|leadership| {
            sender.send(leadership.clone()).unwrap();
            assert!(leadership.wait_until_over(2 * TIMEOUT));
        })
    });
    let lead = || -> Leadership {
        loop {
            cluster.group(1).transfer_leadership(1).unwrap();
            match started.recv_timeout(Duration::from_secs(1)) {
                Ok(leadership) if !leadership.is_over() => return leadership,
                Err(mpsc::RecvTimeoutError::Disconnected) => panic!("`lead` has returned"),
                _ => {}
            }
        }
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
