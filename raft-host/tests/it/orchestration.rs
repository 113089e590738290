//! The calls that orchestrators and operators use: readiness, safe stops, learners, metadata,
//! hand-overs, snapshots and persisting.

use std::sync::Arc;
use std::time::Duration;

use raftcore_host::engine::Ask;
use raftcore_host::{ErrorKind, Host};

use crate::engines::{Engines, TICK};
use crate::operator::IN_VAIN;
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::{Controls, assert_times_out, commands, index_of, kind};
use crate::support::{Cluster, wait_for};

#[test]
fn a_member_is_ready_when_it_has_a_leader_and_has_caught_up() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    let probes = cluster.probes();
    index_of(&probes[&1].group, "x");
    wait_for("readiness", || probes.values().all(|probe| probe.group.status().is_ready));

    cluster.restart(3);
    let controls = Arc::<Controls>::default();
    index_of(&probes[&1].group, "y");
    let applied = probes[&1].group.status().applied;
    let held = controls.apply.hold();
    let late = cluster.probe_with(3, controls);
    // The restarted member `late` has missed the command "y". A heartbeat reports a commit index
    // only up to the entries that its receiver holds. So `late` learns the real commit index only
    // from an append message, and an idle leader sends none. `late` cannot wake the leader, because
    // it has not yet applied the entries that list the members. So the test wakes the leader with
    // `barrier`.
    wait_for("the commit index", || {
        probes[&1].group.barrier().unwrap();
        late.group.status().commit >= applied
    });
    wait_for("the lagging member to report that it is not ready", || !late.group.status().is_ready);
    drop(held);
    wait_for("readiness", || late.group.status().is_ready);
    assert_eq!(commands(&late.group.local(0)), "x y");

    [1, 2].into_iter().for_each(|host| cluster.stop(host));
    wait_for("the member without a leader to report that it is not ready", || {
        !late.group.status().is_ready
    });
}

#[test]
fn a_member_is_not_ready_while_it_lags_by_more_than_an_election_timeout() {
    let mut engines = Engines::founded(3);
    engines.hang(3, true);
    engines.write(1, "x");
    engines.run(ELECTION_TIMEOUT);
    assert!(engines.status(3).is_ready);
    engines.run(3 * TICK);
    for _ in 0..50 {
        assert!(!engines.status(3).is_ready);
        engines.run(TICK);
    }
    engines.hang(3, false);
    engines.run(2 * TICK);
    assert!(engines.status(3).is_ready);
}

#[test]
fn stopping_is_safe_only_while_the_other_voters_are_an_up_to_date_majority() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    [1, 2, 3].into_iter().for_each(|host| cluster.group(host).wait_until_safe_to_stop().unwrap());
    cluster.stop(3);
    cluster.write(1, "b");
    let calls = [1, 2].map(|at| cluster.group(at).with_timeout(IN_VAIN));
    for call in calls.map(|group| group.wait_until_safe_to_stop_async()) {
        assert_times_out(call.wait());
    }
    let calls = [1, 2].map(|host| cluster.group(host).wait_until_safe_to_stop_async());
    cluster.start(3);
    assert_eq!(calls.map(|call| call.wait()), [Ok(()), Ok(())]);
}

#[test]
fn the_only_voter_can_neither_stop_safely_nor_hand_over() {
    let cluster = Cluster::founded(&[1]);
    assert_eq!(kind(cluster.group(1).wait_until_safe_to_stop()), ErrorKind::NotAccepted);
    assert_eq!(kind(cluster.group(1).hand_over()), ErrorKind::NotAccepted);
}

#[test]
fn a_learner_can_serve_calls_but_needs_add_member_to_become_a_voter() {
    let mut cluster = Cluster::founded(&[1]);
    cluster.start_new(2);
    let number = cluster.group(1).add_learner(2, &cluster.addresses[&2]).unwrap();
    cluster.write(2, "b");
    assert_eq!(cluster.list(2), "a b");
    assert!(cluster.group(1).with_timeout(IN_VAIN).wait_until_voter(2).is_err());
    let learner = cluster.member(1, 2).unwrap();
    assert_eq!((learner.member, learner.never_votes, learner.is_voter), (number, true, false));
    cluster.group(2).wait_until_safe_to_stop().unwrap();

    cluster.add(1, 2);
    assert_eq!(kind(cluster.group(1).add_learner(2, &cluster.addresses[&2])), ErrorKind::Rejected);
    let voter = cluster.member(1, 2).unwrap();
    assert_eq!((voter.member, voter.never_votes, voter.is_voter), (number, false, true));
}

#[test]
fn a_learner_without_a_leader_is_not_ready() {
    let mut cluster = Cluster::founded(&[1]);
    cluster.start_new(2);
    cluster.group(1).add_learner(2, &cluster.addresses[&2]).unwrap();
    wait_for("the learner to be ready", || cluster.group(2).status().is_ready);
    cluster.stop(1);
    wait_for("the learner to report that it is not ready", || !cluster.group(2).status().is_ready);
}

#[test]
fn every_member_shows_the_newest_metadata_of_every_member() {
    let mut cluster = Cluster::founded_with(&[1, 2, 3], |options| {
        options.metadata = format!("http {}", options.id).into();
    });
    let wait_for_metadata = |cluster: &Cluster, of, metadata: &[u8]| {
        let is_shown = |at| cluster.member(at, of).is_some_and(|it| it.metadata == metadata);
        wait_for("the metadata", || [1, 2, 3].into_iter().all(is_shown));
    };
    wait_for_metadata(&cluster, 1, b"http 1");
    wait_for_metadata(&cluster, 3, b"http 3");

    cluster.stop(3);
    let mut options = cluster.options(3);
    options.metadata = vec![0xff; 1025];
    assert_eq!(kind(Host::open(cluster.path(3), &options)), ErrorKind::Misuse);
    options.metadata.pop();
    cluster.start_with(3, &options);
    wait_for_metadata(&cluster, 3, &[0xff; 1024]);
}

#[test]
fn the_status_can_be_formatted_as_json() {
    let cluster = Cluster::founded_with(&[1], |options| options.metadata = b"a \"b\"\n".into());
    wait_for("the metadata", || !cluster.member(1, 1).unwrap().metadata.is_empty());
    wait_for("readiness", || cluster.group(1).status().is_ready);
    let json = cluster.group(1).status().to_json().replace(": ", ":");
    for field in [r#""leader":1"#, r#""is_ready":true"#, r#""stopped":null"#, r#""members":[{"#] {
        assert!(json.contains(field), "{field} in {json}");
    }
    assert!(!json.contains('\n'), "{json}");
}

#[test]
fn leadership_is_handed_over_to_a_live_member() {
    for (dead, live) in [(2, 3), (3, 2)] {
        let mut engines = Engines::founded(3);
        engines.stop(dead);
        let call = engines.ask(1, Ask::HandOver);
        engines.run(2 * TICK);
        assert_eq!(engines.answer(call), Some(&Ok(Vec::new())));
        assert_eq!(engines.status(1).leader, Some(live));
    }
}

#[test]
fn a_requested_snapshot_is_stored_when_the_call_returns() {
    let mut cluster = Cluster::founded(&[1]);
    let group = cluster.probe(1).group;
    let index = index_of(&group, "x");
    assert_eq!(group.snapshot(), Ok(index));
    assert_eq!(group.snapshot(), Ok(index));
    cluster.restart(1);
    let probe = cluster.probe(1);
    assert_eq!(commands(&probe.group), "x");
    assert_eq!([probe.controls.restore.passed(), probe.controls.apply.passed()], [1, 0]);
}

#[test]
fn a_durable_state_machine_is_persisted_without_saving_a_snapshot() {
    let cluster = Cluster::founded_with(&[1], |options| {
        options.persist_interval = Some(Duration::from_millis(20));
    });
    let probe = cluster.probe_with(1, Controls::durable());
    for (command, all) in [("x", "x"), ("y", "x y")] {
        index_of(&probe.group, command);
        wait_for("persist", || probe.controls.stored().as_deref() == Some(all));
    }
    assert_eq!(probe.controls.save.passed(), 0);
}

#[test]
fn a_state_machine_is_persisted_at_the_configured_interval_and_only_after_changes() {
    let mut engines =
        Engines::founded_with(1, 1, |options| options.persist_interval = Some(ELECTION_TIMEOUT));
    engines.run(2 * ELECTION_TIMEOUT);
    let controls = Arc::clone(&engines.controls[&1]);
    let before = controls.persist.passed();
    engines.write(1, "x");
    let took = engines.run_until(|_| controls.stored().as_deref() == Some("x"));
    assert_eq!(took, ELECTION_TIMEOUT);
    engines.run(10 * ELECTION_TIMEOUT);
    assert_eq!(controls.persist.passed(), before + 1);
}

#[test]
fn a_requested_persist_comes_at_once_but_at_most_once_a_second() {
    let mut engines = Engines::founded(1);
    let controls = Arc::clone(&engines.controls[&1]);
    let mut delay = |requests| {
        let before = controls.persist.passed();
        (0..requests).for_each(|_| engines.write(1, "persist"));
        let took = engines.run_until(|_| controls.persist.passed() > before);
        assert_eq!(controls.stored(), Some(engines.commands(1)));
        (took, controls.persist.passed() - before)
    };
    assert_eq!(delay(1), (Duration::ZERO, 1));
    assert_eq!(delay(5), (Duration::from_secs(1), 1));
}
