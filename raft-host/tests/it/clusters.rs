//! Hosts of different clusters that connect to each other must refuse each other, and report it.

use std::time::Duration;

use raftcore_host::{ErrorKind, Host};

use crate::support::Cluster;

#[test]
fn hosts_that_dial_a_reused_address_do_not_disturb_its_new_cluster() {
    let mut old = Cluster::founded(&[1, 2, 3]);
    old.write(1, "old");
    old.hosts.clear();
    let mut new = Cluster::new(&[1, 2, 3]);
    new.addresses.insert(3, old.addresses[&3].clone());
    new.found();
    [1, 2].into_iter().for_each(|host| old.start(host));
    new.wait_until_told(3, "another cluster");
    [1, 2].into_iter().for_each(|host| old.wait_until_told(host, "another cluster"));
    // Stop host 2, so that host 3 needs its connection to the host 1 of its own cluster for a
    // quorum.
    new.stop(2);
    new.write(3, "new");
    assert_eq!((old.list(1), new.list(3)), ("a old".to_owned(), "a new".to_owned()));
}

/// Two clusters: one has lost host 3 and still dials its address, and the other uses that address
/// for its own host 3.
fn with_reused_address() -> (Cluster, Cluster) {
    let mut old = Cluster::founded(&[1, 2, 3]);
    old.stop(3);
    let mut new = Cluster::founded(&[11]);
    new.write(11, "new");
    new.addresses.insert(3, old.addresses[&3].clone());
    (old, new)
}

#[test]
fn a_new_host_joins_the_cluster_in_its_members_and_not_one_that_had_its_address() {
    let (old, mut new) = with_reused_address();
    // Host 3 waits two election timeouts for the hosts in its `members`.
    let mut options = new.options(3);
    options.election_timeout = Duration::from_secs(5);
    new.start_with(3, &options);
    old.wait_for_event("host 3 runs on another folder");
    assert_eq!(new.group(3).status().member, 0);
    old.group(1).add_member(3, &old.addresses[&3]).unwrap();
    old.wait_for_event("host 3 cannot join");
    new.wait_until_told(3, "another cluster");
    new.add(11, 3);
    assert_eq!((old.list(1), new.list(3)), ("a".to_owned(), "a new".to_owned()));
}

#[test]
fn a_host_with_a_cluster_name_joins_only_that_cluster() {
    let other = Cluster::founded_with(&[1], |options| options.cluster = Some("red".to_owned()));
    let mut own = Cluster::founded_with(&[1], |options| options.cluster = Some("blue".to_owned()));
    own.write(1, "blue");
    // No host in its `members` is running to contradict the invitation.
    own.stop(1);
    own.start_new(2);
    other.group(1).add_member(2, &own.addresses[&2]).unwrap();
    other.wait_until_told(1, "\"blue\"");
    own.wait_until_told(2, "\"red\"");
    own.start(1);
    own.add(1, 2);
    assert_eq!(own.list(2), "a blue");
    assert_eq!(other.voters(1), [1]);
}

#[test]
fn a_cluster_name_can_be_set_in_a_rolling_restart() {
    let mut cluster = Cluster::founded(&[1, 2]);
    cluster.change = |options| options.cluster = Some("blue".to_owned());
    for host in [1, 2] {
        cluster.restart(host);
        cluster.write(host, "named");
    }
    assert_eq!(cluster.list(1), "a named named");
}

#[test]
fn the_name_of_a_cluster_has_1_to_255_bytes() {
    let cluster = Cluster::new(&[1]);
    for (len, expected) in
        [(0, Err(ErrorKind::Misuse)), (256, Err(ErrorKind::Misuse)), (255, Ok(()))]
    {
        let mut options = cluster.options(1);
        options.cluster = Some("n".repeat(len));
        let opened = Host::open(cluster.path(1), &options);
        assert_eq!(opened.map(drop).map_err(|error| error.kind), expected, "{len}");
    }
}

#[test]
fn a_group_that_was_founded_again_by_mistake_does_not_mix_with_the_first() {
    let mut cluster = Cluster::founded(&[1]);
    for host in [2, 3] {
        cluster.start_new(host);
        cluster.add(1, host);
    }
    cluster.hosts.clear();
    cluster.wipe(1);
    cluster.start_with(1, &cluster.founder_options(1));
    cluster.write(1, "second");
    [2, 3].into_iter().for_each(|host| cluster.start(host));
    (1..=3).for_each(|host| cluster.wait_until_told(host, "another cluster"));
    cluster.write(2, "b");
    assert_eq!((cluster.list(1), cluster.list(3)), ("second".to_owned(), "a b".to_owned()));
}
