//! An empty host joins only a cluster that its options point to. The addresses of `Engines` are
//! names, so those hosts count as being on a network.

use std::collections::BTreeMap;
use std::sync::Arc;

use raftcore_host::engine::{Ask, Awaited, CommandKind, add_member};
use raftcore_host::{Answer, ErrorKind, Host, NewGroup, Options};
use raftcore_log::SimDisk;

use crate::engines::Engines;
use crate::operator::write;
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::Probe;
use crate::support::{Cluster, List};

const REFUSAL: &str = "do not point to that cluster. List a running member";

fn addresses(hosts: &[u64]) -> BTreeMap<u64, String> {
    hosts.iter().map(|host| (*host, format!("host-{host}:1"))).collect()
}

/// Starts `host` with these hosts in its `members`.
fn start(engines: &mut Engines, host: u64, listed: &[u64]) {
    engines.options.members = addresses(listed);
    engines.start(host);
}

/// Adds `host` to `group` through a call on the host `at`, and waits until it votes or refuses.
fn add(engines: &mut Engines, group: u64, at: u64, host: u64) -> Answer {
    let command = add_member(host, &format!("host-{host}:1"));
    let call = engines.ask_in(group, at, Ask::Propose(CommandKind::AddMember, command));
    engines.wait(call).unwrap();
    wait_until_voter(engines, group, at, host)
}

/// The call of `raftcore members add --wait`, which a refusal ends.
fn until_voter(host: u64) -> Ask {
    Ask::WaitUntilAt { host, address: format!("host-{host}:1").into(), awaited: Awaited::Role }
}

fn wait_until_voter(engines: &mut Engines, group: u64, at: u64, host: u64) -> Answer {
    let call = engines.ask_in(group, at, until_voter(host));
    engines.wait(call)
}

/// Removes `host` from group 1 through a call on the host `at`, and stops it.
fn remove(engines: &mut Engines, at: u64, host: u64) {
    let call = engines.ask(at, Ask::Propose(CommandKind::RemoveMember, host.to_le_bytes().into()));
    engines.wait(call).unwrap();
    engines.run_until(|engines| engines.status(host).stopped.is_some());
    engines.stop(host);
    engines.run(5 * ELECTION_TIMEOUT);
}

#[track_caller]
fn assert_refused(answer: Answer) {
    let error = answer.unwrap_err();
    assert!(error.kind == ErrorKind::NotAccepted && error.reason.contains(REFUSAL), "{error}");
    assert!(error.reason.len() < 256, "C programs do not see the end of: {error}");
}

#[test]
fn an_empty_host_refuses_a_cluster_that_its_options_do_not_point_to() {
    for (listed, name) in [(&[][..], None), (&[], Some("own")), (&[7], None), (&[4, 7], None)] {
        let mut engines = Engines::founded(1);
        engines.options.cluster = name.map(str::to_owned);
        start(&mut engines, 4, listed);
        assert_refused(add(&mut engines, 1, 1, 4));
        assert!(engines.warnings(4).contains(REFUSAL), "{listed:?}: {}", engines.warnings(4));
        assert_eq!(engines.status(4).member, 0, "{listed:?}");
    }
}

#[test]
fn a_host_that_has_refused_joins_after_either_cure_of_its_warning() {
    for (listed, name) in [(&[1][..], None), (&[7], Some("one"))] {
        let mut engines = Engines::founded(1);
        start(&mut engines, 4, &[7]);
        assert_refused(add(&mut engines, 1, 1, 4));
        engines.stop_all();
        engines.options.cluster = name.map(str::to_owned);
        start(&mut engines, 1, &[1]);
        start(&mut engines, 4, listed);
        wait_until_voter(&mut engines, 1, 1, 4).unwrap();
    }
}

#[test]
fn a_host_that_has_refused_joins_without_a_restart_when_its_listed_member_returns() {
    let mut engines = Engines::founded(2);
    start(&mut engines, 3, &[1]);
    add(&mut engines, 1, 1, 3).unwrap();
    engines.stop(3);
    start(&mut engines, 4, &[3]);
    assert_refused(add(&mut engines, 1, 2, 4));
    engines.run(30 * ELECTION_TIMEOUT);
    start(&mut engines, 3, &[1]);
    engines.run_until(|engines| engines.status(4).member != 0);
    wait_until_voter(&mut engines, 1, 2, 4).unwrap();
}

#[test]
fn a_cluster_whose_founders_have_all_been_replaced_adds_hosts_and_replaces_disks() {
    let mut engines = Engines::founded(3);
    engines.write(1, "a");
    for (old, new) in [(1, 4), (2, 5), (3, 6)] {
        start(&mut engines, new, &[1, 2, 3]);
        add(&mut engines, 1, old, new).unwrap();
        remove(&mut engines, new, old);
    }
    engines.stop(6);
    engines.disks.insert(6, SimDisk::new(66));
    engines.controls.remove(&6);
    for (host, listed) in [(6, &[1, 2, 3][..]), (7, &[3]), (8, &[5])] {
        start(&mut engines, host, listed);
        add(&mut engines, 1, 4, host).unwrap();
        assert_eq!(engines.commands(host), "a");
    }
}

#[test]
fn a_leader_without_members_adds_any_empty_host() {
    let mut engines = Engines::founded(1);
    engines.stop(1);
    start(&mut engines, 1, &[]);
    start(&mut engines, 4, &[7]);
    add(&mut engines, 1, 1, 4).unwrap();
}

#[test]
fn a_removed_host_returns_whatever_its_members_are() {
    let mut engines = Engines::founded(3);
    remove(&mut engines, 1, 3);
    engines.controls.remove(&3);
    start(&mut engines, 3, &[]);
    add(&mut engines, 1, 1, 3).unwrap();
}

#[test]
fn a_host_joins_all_groups_at_once_although_its_listed_member_has_only_one_of_them() {
    let mut engines = Engines::founded_with(1, 3, |_| {});
    start(&mut engines, 2, &[1]);
    add(&mut engines, 3, 1, 2).unwrap();
    start(&mut engines, 4, &[2]);
    let waits = [1, 2, 3].map(|group| {
        let command = add_member(4, "host-4:1");
        let call = engines.ask_in(group, 1, Ask::Propose(CommandKind::AddMember, command));
        engines.wait(call).unwrap();
        engines.ask_in(group, 1, until_voter(4))
    });
    assert_eq!(waits.map(|call| engines.wait(call).err()), [None, None, None]);
    assert_eq!(engines.warnings(4), "");
}

#[test]
fn a_host_that_has_just_joined_its_cluster_still_refuses_the_other_for_its_further_groups() {
    let mut engines = Engines::founded_with(1, 2, |_| {});
    // Host 2 founds a cluster of its own, which has only group 1.
    engines.options.members = addresses(&[2]);
    engines.start_without_groups(2);
    engines.ask(2, Ask::open(Probe::boxed(&Arc::default())));
    engines.write(2, "own");
    start(&mut engines, 4, &[2]);
    assert_refused(add(&mut engines, 2, 1, 4));
    add(&mut engines, 1, 2, 4).unwrap();
    assert_refused(wait_until_voter(&mut engines, 2, 1, 4));
}

/// The options of a new host 2 that listens on loopback, but is known by a name on a network.
fn on_a_network(cluster: &mut Cluster) -> Options {
    cluster.add_address(2);
    let mut options = cluster.options(2);
    options.members.clear();
    options.address = Some("db2.example:7100".to_owned());
    options
}

#[test]
fn a_new_folder_on_a_network_needs_members_or_a_name() {
    let mut cluster = Cluster::new(&[1]);
    let mut options = on_a_network(&mut cluster);
    let error = Host::open(cluster.path(2), &options).unwrap_err();
    assert_eq!(error.kind, ErrorKind::Misuse);
    assert!(error.reason.contains("list a running member in `members`"), "{error}");
    assert!(!cluster.path(2).exists());

    options.members = cluster.options(1).members;
    Host::open(cluster.path(2), &options).unwrap();
    options.members.clear();
    options.cluster = Some("one".to_owned());
    Host::open(cluster.path(3), &options).unwrap();
}

#[test]
fn a_used_folder_on_a_network_opens_without_members_or_a_name_but_refuses_to_join() {
    let mut cluster = Cluster::founded(&[1]);
    let options = on_a_network(&mut cluster);
    cluster.start(2);
    cluster.stop(2);
    cluster.start_with(2, &options);
    cluster.group(1).add_member(2, &cluster.addresses[&2]).unwrap();
    cluster.wait_until_told(2, REFUSAL);
}

#[test]
fn a_host_on_loopback_joins_without_members_or_a_name() {
    let mut cluster = Cluster::founded(&[1]);
    cluster.add_address(2);
    let mut options = cluster.options(2);
    options.members.clear();
    cluster.start_with(2, &options);
    cluster.add(1, 2);
    assert_eq!(cluster.list(2), "a");
}

/// Follows the steps to move a replica in docs/src/host-groups.md.
#[test]
fn a_group_moves_to_the_founder_of_the_cluster_without_being_founded_again() {
    let mut cluster = Cluster::founded(&[1]);
    cluster.start_new(2);
    let [old, new] = [2, 1].map(|host| {
        let present = [(2, cluster.addresses[&2].clone())];
        let group = NewGroup::new(2, Box::new(List::default())).with_members(present);
        cluster.host(host).groups([group]).unwrap().remove(0)
    });
    write(&old, ["b"]);
    old.replace_member(2, 1, &cluster.addresses[&1]).unwrap();
    old.delete().unwrap();
    assert_eq!(new.read("").unwrap(), b"b");
}

#[test]
fn a_running_member_in_the_groups_own_list_confirms_the_cluster() {
    let mut engines = Engines::founded(1);
    engines.options.members = addresses(&[4]);
    engines.start_without_groups(4);
    let (machine, members) = (Probe::boxed(&Arc::default()), Some(Box::new(addresses(&[1]))));
    engines.ask(4, Ask::Open { machine, members });
    add(&mut engines, 1, 1, 4).unwrap();
}

#[test]
fn a_member_of_another_cluster_in_the_groups_own_list_outweighs_equal_options() {
    let mut engines = Engines::founded_with(1, 1, |it| it.cluster = Some("same".to_owned()));
    start(&mut engines, 2, &[2]);
    engines.write(2, "other");
    engines.options.members = addresses(&[4]);
    engines.start_without_groups(4);
    let (machine, members) = (Probe::boxed(&Arc::default()), Some(Box::new(addresses(&[2]))));
    engines.ask(4, Ask::Open { machine, members });
    let error = add(&mut engines, 1, 1, 4).unwrap_err();
    assert!(error.reason.contains("host 2, which belongs to another cluster"), "{error}");
}
