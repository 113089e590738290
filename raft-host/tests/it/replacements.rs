//! `replace_member` and `wait_until_voter`.

use std::sync::atomic::Ordering;
use std::time::Duration;

use raftcore_host::ErrorKind;

use crate::network::Relays;
use crate::operator::{IN_VAIN, for_each_case};
use crate::support::{Cluster, wait_for};

#[test]
fn the_only_member_replaces_itself() {
    let mut cluster = Cluster::founded(&[1]);
    cluster.start_new(2);
    cluster.replace(1, 1, 2);
    cluster.stop(1);
    cluster.write(2, "b");
    assert_eq!(cluster.list(2), "a b");
}

#[test]
fn a_new_host_replaces_a_dead_one_at_its_address() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    cluster.stop(3);
    let address = cluster.addresses[&3].clone();
    cluster.addresses.insert(4, address);
    cluster.members = vec![1, 2];
    cluster.start(4);
    cluster.replace(1, 3, 4);
    cluster.stop(2);
    assert_eq!(cluster.list(4), "a");
    cluster.wait_for_voters(4, &[1, 2, 4]);
}

#[test]
fn replace_member_lets_the_same_host_rejoin_after_it_lost_its_disk() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    cluster.wipe(3);
    cluster.start(3);
    cluster.replace(1, 3, 3);
    cluster.stop(2);
    assert_eq!(cluster.list(3), "a");
    assert_eq!(cluster.group(3).status().member, 4);
}

#[test]
fn replace_member_keeps_the_old_voter_until_the_new_one_votes_and_is_repeatable() {
    let mut cluster = Cluster::founded(&[1, 2]);
    cluster.add_address(3);
    let hasty = cluster.group(1).with_timeout(IN_VAIN);
    wait_for("the replacement to begin", || {
        let error = hasty.replace_member(2, 3, &cluster.addresses[&3]).unwrap_err();
        error.kind == ErrorKind::OutcomeUnknown && error.reason.contains("has begun")
    });
    assert_eq!(cluster.voters(1), [1, 2]);
    cluster.start(3);
    cluster.replace(1, 2, 3);
    cluster.wait_for_voters(1, &[1, 3]);
    cluster.replace(1, 2, 3);
    assert_eq!(cluster.member(1, 3).unwrap().member, 3);
}

#[test]
fn calling_replace_member_with_invalid_arguments_changes_nothing() {
    let mut cluster = Cluster::founded(&[1]);
    cluster.add_address(2);
    cluster.wait_for_voters(1, &[1]);
    let address = cluster.addresses[&2].as_str();
    for (old, new, address, kind) in [
        (7, 2, address, ErrorKind::Rejected),
        (1, 0, address, ErrorKind::Misuse),
        (1, 2, "no port", ErrorKind::Misuse),
    ] {
        let error = cluster.group(1).replace_member(old, new, address).unwrap_err();
        assert_eq!(error.kind, kind, "{error}");
    }
    cluster.write(1, "b");
    assert_eq!(cluster.group(1).status().members.len(), 1);
}

#[test]
fn a_host_refuses_to_be_replaced_under_its_own_id_and_proposes_nothing() {
    let cluster = Cluster::founded(&[1]);
    let name = cluster.addresses[&1].replace("127.0.0.1", "localhost");
    let error = cluster.group(1).replace_member(1, 1, &name).unwrap_err();
    assert!(error.kind == ErrorKind::Misuse && error.reason.contains("another member"), "{error}");
    cluster.write(1, "b");
    assert_ne!(cluster.member(1, 1).unwrap().address, name);
}

#[test]
fn waiting_for_a_new_voter_succeeds_only_once_the_local_status_lists_it() {
    let mut cluster = Cluster::founded(&[1, 2]);
    cluster.add_address(3);
    cluster.group(1).add_member(3, &cluster.addresses[&3]).unwrap();
    let hasty = cluster.group(1).with_timeout(Duration::from_millis(100));
    assert_eq!(hasty.wait_until_voter(3).unwrap_err().kind, ErrorKind::OutcomeUnknown);
    cluster.start(3);
    for (host, wait) in [1, 2, 3].map(|at| (at, cluster.group(at).wait_until_voter_async(3))) {
        wait.wait().unwrap();
        assert_eq!(cluster.voters(host), [1, 2, 3], "on host {host}");
    }
}

#[test]
fn replace_member_called_on_a_lagging_host_still_removes_the_old_member() {
    for_each_case([true, false], |is_new_known| {
        let mut cluster = Cluster::new(&[1, 2, 3]);
        let Relays { network, .. } = &Relays::new(&mut cluster, &[1, 2, 3, 4, 5]);
        cluster.found();
        cluster.group(1).transfer_leadership(1).unwrap();
        [4, 5].into_iter().for_each(|host| cluster.start(host));
        if is_new_known {
            cluster.add(2, 5);
        }
        [1, 3, 4, 5].into_iter().for_each(|host| network.hold(host, 2));
        cluster.add(1, 4);
        let replacement = cluster.group(2).replace_member_async(4, 5, &cluster.addresses[&5]);
        [1, 3, 4, 5].into_iter().for_each(|host| network.release(host, 2));
        match replacement.wait() {
            Err(error) if error.reason.contains("no majority") => cluster.replace(2, 4, 5),
            answer => answer.unwrap(),
        }
        cluster.write(2, "b");
        assert_eq!(cluster.voters(2), [1, 2, 3, 5]);
    });
}

#[test]
fn a_replaced_learner_stays_until_the_new_one_has_the_state() {
    for_each_case([1, 2], |caller| {
        let mut cluster = Cluster::founded(&[1]);
        [2, 3].into_iter().for_each(|host| cluster.start_new(host));
        cluster.group(1).add_learner(2, &cluster.addresses[&2]).unwrap();
        cluster.write(2, "hang 3");
        let replaced = cluster.group(caller).replace_member_async(2, 3, &cluster.addresses[&3]);
        wait_for("the new learner to join", || cluster.group(3).status().member > 0);
        std::thread::sleep(Duration::from_secs(2));
        assert!(cluster.member(1, 2).is_some());
        cluster.is_released.store(true, Ordering::Relaxed);
        replaced.wait().unwrap();
        assert_eq!(cluster.list(3), "a hang 3");
    });
}
