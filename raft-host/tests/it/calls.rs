//! What a call returns: its answer, a timeout, or a refusal where it cannot wait.

use std::sync::mpsc::channel;
use std::time::Duration;

use raftcore_host::ErrorKind;

use crate::probe::kind;
use crate::support::{Cluster, TIMEOUT, wait_for, watched, without_timeout};

#[test]
fn every_member_answers_commands_and_reads() {
    let cluster = Cluster::started(&[1, 2, 3]);
    for (place, host) in [1, 2, 3, 1, 2, 3].into_iter().enumerate() {
        let answer = cluster.group(host).propose(format!("c{place}"));
        assert_eq!(answer, Ok(place.to_string().into_bytes()), "host {host}");
    }
    for host in [1, 2, 3] {
        assert_eq!(cluster.group(host).read(""), Ok(b"c0 c1 c2 c3 c4 c5".to_vec()));
    }
}

#[test]
fn a_call_with_the_maximum_timeout_is_answered() {
    let cluster = Cluster::started(&[1]);
    assert_eq!(cluster.group(1).with_timeout(Duration::MAX).propose("a"), Ok(b"0".to_vec()));
}

#[test]
fn a_timeout_error_points_out_that_the_election_timeout_is_very_long() {
    let mut cluster = Cluster::new(&[1, 2]);
    cluster.change = |options| options.election_timeout = Duration::from_secs(1000);
    cluster.start(1);
    let group = cluster.group(1).with_timeout(Duration::from_millis(1));
    // Wait until the engine's first tick has passed. If that tick came after the proposal, it would
    // fail the proposal with a different message than the one under test.
    cluster.wait_for_event("host 2: not connected");
    let error = group.propose("a").unwrap_err();
    assert!(error.reason.contains("is 1000 seconds"), "{error}");
}

#[test]
fn without_a_quorum_a_call_times_out_and_lists_the_silent_hosts() {
    let mut cluster = watched(|| Cluster::founded_with(&[1, 2, 3], without_timeout));
    // Wait until the status shows a leader, because the status may lag behind the results of
    // earlier calls.
    cluster.leader();
    cluster.stop(2);
    cluster.stop(3);
    wait_for("host 1 to report no leader", || cluster.group(1).status().leader.is_none());
    let group = cluster.group(1).with_timeout(Duration::from_millis(500));
    let (error, read) = watched(move || (group.propose("b").unwrap_err(), group.read("")));
    assert_eq!((error.kind, &error.silent[..]), (ErrorKind::NotAccepted, &[2, 3][..]), "{error}");
    assert_eq!(kind(read), ErrorKind::NotAccepted);
}

#[test]
fn a_blocking_call_inside_a_callback_fails_at_once() {
    let cluster = Cluster::started(&[1]);
    let (sender, answers) = channel();
    let group = cluster.group(1).clone();
    let inner = group.clone();
    let callback = move |_| sender.send(inner.propose("b")).unwrap();
    group.propose_with("a", Box::new(callback));
    let error = answers.recv_timeout(TIMEOUT).unwrap().unwrap_err();
    assert_eq!(error.kind, ErrorKind::Misuse, "{error}");
    // The refused proposal of "b" must not have been applied.
    assert_eq!(cluster.group(1).read(""), Ok(b"a".to_vec()));
}

#[test]
#[cfg(unix)]
fn calls_in_a_forked_child_fail_with_an_error_that_mentions_the_fork() {
    let cluster = Cluster::started(&[1]);
    let group = cluster.group(1);
    group.propose("a").unwrap();
    // SAFETY: the child only makes calls on the host and then exits. In a forked child, those calls
    // must not use the host's threads.
    let child = unsafe { libc::fork() };
    if child == 0 {
        let error = group.propose("b").unwrap_err();
        let is_right = error.kind == ErrorKind::Misuse
            && error.reason.contains("forked")
            && group.read("").is_err()
            && group.status().stopped.is_some_and(|reason| reason.contains("forked"));
        // SAFETY: `_exit` runs none of the parent's destructors or handlers.
        unsafe { libc::_exit(i32::from(!is_right)) };
    }
    let mut status = -1;
    // SAFETY: `child` is this test's child, and `status` is a valid pointer.
    assert_eq!(unsafe { libc::waitpid(child, &raw mut status, 0) }, child);
    assert_eq!(status, 0, "the calls in the forked child did not fail with the expected errors");
    assert_eq!(group.read(""), Ok(b"a".to_vec()));
}
