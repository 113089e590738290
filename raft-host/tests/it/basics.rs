//! Proposing, reading and restarting, and the errors that calls return.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::mpsc::channel;
use std::time::Duration;

use raftcore_host::{ErrorKind, Event, Host};

use crate::engines::Engines;
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::{commands, kind};
use crate::support::{Cluster, List, TIMEOUT, wait_for, watched, without_timeout};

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
fn an_initial_member_with_host_id_zero_is_rejected() {
    let cluster = Cluster::new(&[0, 1]);
    let error = Host::open(cluster.path(1), &cluster.options(1)).unwrap_err();
    assert_eq!(error.kind, ErrorKind::Misuse, "{error}");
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
fn an_election_timeout_of_duration_max_is_refused() {
    let cluster = Cluster::new(&[1]);
    let mut options = cluster.options(1);
    options.election_timeout = Duration::MAX;
    assert_eq!(Host::open(&cluster.folder, &options).unwrap_err().kind, ErrorKind::Misuse);
}

#[test]
fn a_group_keeps_its_state_after_all_members_restart() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    for round in 0..3 {
        let answer = cluster.group(1 + round).propose("x");
        assert_eq!(answer, Ok(round.to_string().into_bytes()));
        [1, 2, 3].into_iter().for_each(|host| cluster.stop(host));
        [1, 2, 3].into_iter().for_each(|host| cluster.start(host));
    }
    assert_eq!(cluster.group(1).read(""), Ok(b"x x x".to_vec()));
}

#[test]
fn a_group_keeps_working_after_its_leader_stops() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    cluster.group(1).propose("a").unwrap();
    let leader = cluster.leader();
    cluster.stop(leader);
    let other = 1 + leader % 3;
    assert_eq!(cluster.group(other).propose("b"), Ok(b"1".to_vec()));
    cluster.start(leader);
    assert_eq!(cluster.group(leader).read(""), Ok(b"a b".to_vec()));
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
fn a_state_machine_can_reject_a_command_but_its_panic_stops_the_member() {
    let cluster = Cluster::started(&[1]);
    let group = cluster.group(1);
    let error = group.propose("reject").unwrap_err();
    assert_eq!((error.kind, &error.rejection[..]), (ErrorKind::Rejected, &b"not this one"[..]));
    assert_eq!(group.propose("a"), Ok(b"0".to_vec()));
    let patient = group.with_timeout(Duration::MAX);
    assert_eq!(kind(watched(move || patient.propose("panic"))), ErrorKind::OutcomeUnknown);
    let error = group.propose("a").unwrap_err();
    assert_eq!(error.kind, ErrorKind::CannotContinue);
    assert!(error.reason.contains("on purpose"), "{error}");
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
fn closing_a_host_leaves_no_call_pending() {
    let mut cluster = watched(|| Cluster::founded_with(&[1, 2, 3], without_timeout));
    let pending: Vec<_> = (0..100).map(|_| cluster.group(1).propose_async("b")).collect();
    let (host, group) = cluster.hosts.remove(&1).unwrap();
    watched(move || host.close());
    watched(move || pending.into_iter().for_each(|pending| drop(pending.wait())));
    assert_eq!(kind(watched(move || group.propose("c"))), ErrorKind::CannotContinue);
}

#[test]
fn without_tls_a_host_uses_only_loopback_addresses() {
    let cluster = Cluster::new(&[1]);
    let mut options = cluster.options(1);
    options.listen = Some("0.0.0.0:0".to_owned());
    let error = Host::open(cluster.path(1), &options).unwrap_err();
    assert_eq!(error.kind, ErrorKind::Misuse);
    assert!(error.reason.contains("allow_unencrypted_network"), "{error}");
}

#[test]
fn a_host_serves_several_groups_and_reports_metrics() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    let open = |host| {
        let opened: &Host = &cluster.hosts[&host].0;
        opened.group(2, Box::new(List::default())).unwrap()
    };
    let second = [open(1), open(2), open(3)];
    cluster.group(1).propose("a").unwrap();
    assert_eq!(second[1].propose("b"), Ok(b"0".to_vec()));
    assert_eq!((cluster.group(3).read(""), second[2].read("")), (Ok("a".into()), Ok("b".into())));
    wait_for("the metrics", || {
        cluster.hosts[&1].0.metrics().groups.iter().all(|g| g.commands == 1)
    });
    let text = cluster.hosts[&1].0.metrics().to_string();
    for line in [
        "# TYPE raftcore_host_commit_index gauge",
        "raftcore_host_commands{group=\"2\"} 1",
        "raftcore_host_answered_total ",
        "raftcore_host_connections 2",
    ] {
        assert!(text.contains(line), "{line} is not in\n{text}");
    }
    cluster.stop(1);
}

#[test]
fn when_a_state_machine_hangs_callers_are_answered_and_another_host_leads() {
    let cluster = Cluster::started(&[1, 2, 3]);
    cluster.group(1).propose("a").unwrap();
    let leader = cluster.leader();
    let other = cluster.group(1 + leader % 3);
    // This command blocks the state machine on the leader's host until the test ends. The other
    // hosts are not affected.
    cluster.write(1 + leader % 3, &format!("hang {leader}"));
    let hasty = cluster.group(leader).with_timeout(Duration::from_millis(500));
    // The error is normally `OutcomeUnknown`. On a busy machine, the call may time out before the
    // command is even proposed. The error is then `NotAccepted`.
    let answer = watched(move || hasty.propose("x"));
    assert!(matches!(kind(answer), ErrorKind::OutcomeUnknown | ErrorKind::NotAccepted));
    wait_for("another leader", || other.status().leader.is_some_and(|new| new != leader));
    other.propose("b").unwrap();
    assert!(commands(other).split(' ').any(|command| command == "b"));
}

#[test]
fn each_connection_error_of_a_member_is_reported_once() {
    let mut engines = Engines::founded(3);
    engines.sides.values_mut().for_each(|side| side.outside.events.clear());
    let before = engines.refused_dials;
    engines.stop(3);
    engines.run(10 * ELECTION_TIMEOUT);
    assert!(engines.refused_dials - before >= 10);
    for side in engines.sides.values() {
        let told: Vec<_> = side.outside.events.iter().map(Event::to_string).collect();
        assert_eq!(told, ["host 3: not connected: closed", "host 3: not connected: refused"]);
    }
}

#[test]
fn repeatedly_refused_dials_are_reported_as_one_event() {
    let mut cluster = Cluster::new(&[1, 2]);
    cluster.start(1);
    let refusals = || cluster.told().iter().filter(|line| line.contains("start that host")).count();
    wait_for("a refused dial", || refusals() > 0);
    // Allow time for several more connection attempts. If the error message varied between
    // attempts, each attempt would be reported as a new event.
    std::thread::sleep(Duration::from_secs(2));
    assert_eq!(refusals(), 1, "{:#?}", cluster.told());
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

#[test]
fn garbage_on_a_connection_does_not_affect_the_group() {
    let cluster = Cluster::started(&[1, 2, 3]);
    cluster.group(1).propose("a").unwrap();
    let mut random = fastrand::Rng::with_seed(1);
    for round in 0..40 {
        let mut stream = TcpStream::connect(&cluster.addresses[&(1 + round % 3)]).unwrap();
        let mut bytes = b"GET / HTTP/1.1\r\n\r\n".to_vec();
        if round > 3 {
            // A frame length, followed by arbitrary bytes.
            bytes = (round * round).to_le_bytes().to_vec();
            bytes.extend((0..2000).map(|_| random.u8(..)));
        }
        // Ignore write errors, because the host may close the connection before it has read all of
        // the garbage.
        let _ = stream.write_all(&bytes);
    }
    assert_eq!(cluster.group(2).propose("b"), Ok(b"1".to_vec()));
    assert_eq!(cluster.group(3).read(""), Ok(b"a b".to_vec()));
}

#[test]
fn eof_is_noticed_when_it_arrives_with_the_last_bytes() {
    let mut cluster = Cluster::new(&[1]);
    // Use a long election timeout, so that the host closes the connection because of the EOF, and
    // not because the connection is silent.
    cluster.change = |options| options.election_timeout = TIMEOUT;
    cluster.start(1);
    for _ in 0..50 {
        let mut stream = TcpStream::connect(&cluster.addresses[&1]).unwrap();
        stream.write_all(b"x").unwrap();
        stream.shutdown(Shutdown::Write).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        assert_eq!(stream.read(&mut [0]).unwrap(), 0);
    }
}
