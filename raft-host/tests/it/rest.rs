//! Groups rest while they have nothing to do, and wake when they have.

use std::io::{self, Read, Write};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::sleep;

use raftcore_host::{ApplyError, At, Group, NewGroup, StateMachine};

use crate::groups::patient;
use crate::network::Relays;
use crate::operator::{IN_VAIN, for_each_case};
use crate::probe::{Probe, commands, in_some_attempt, index_of};
use crate::proxy::Proxy;
use crate::support::{Cluster, free_address, wait_for};

fn wait_for_rest(cluster: &Cluster) {
    let hosts: Vec<_> = cluster.hosts.values().map(|(host, _)| host).collect();
    wait_for("all groups to rest", || {
        hosts.iter().all(|host| host.metrics().groups.iter().all(|status| status.is_resting))
    });
}

/// A resting group with the command "a", which host 1 leads.
fn rest_under_host_1(cluster: &Cluster) {
    in_some_attempt("host 1 to lead at rest", || {
        cluster.group(1).transfer_leadership(1).unwrap();
        wait_for_rest(cluster);
        cluster.leader() == 1
    });
}

fn wait_for_another_leader(group: &Group) {
    wait_for("another leader", || matches!(group.status().leader, Some(2 | 3)));
}

#[test]
fn resting_groups_send_and_write_nothing() {
    const GROUPS: u64 = 50;
    let mut cluster = Cluster::new(&[1, 2, 3]);
    cluster.change = patient;
    let proxies = [1, 2, 3].map(|host| {
        let hidden = cluster.hidden.entry(host).or_insert_with(free_address);
        let proxy = Proxy::to(hidden, u64::MAX);
        cluster.addresses.insert(host, proxy.address.clone());
        proxy
    });
    cluster.found();
    for host in [1, 2, 3] {
        let groups = (2..=GROUPS).map(|id| NewGroup::new(id, Probe::boxed(&Arc::default())));
        cluster.host(host).groups(groups).unwrap();
    }
    let sent = || proxies.iter().map(|proxy| proxy.bytes.load(Ordering::Relaxed)).sum::<u64>();
    let syncs = || [1, 2, 3].map(|host| cluster.host(host).metrics().log.syncs);
    in_some_attempt("six quiet ticks", || {
        wait_for_rest(&cluster);
        let before = (sent(), syncs());
        sleep(IN_VAIN);
        // A heartbeat of one group takes more than 20 bytes.
        sent() - before.0 < GROUPS * 20 && syncs() == before.1
    });
}

#[test]
fn a_call_on_any_member_wakes_the_group_and_it_rests_again() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    for (host, list) in [(1, "a x"), (2, "a x x"), (3, "a x x x")] {
        wait_for_rest(&cluster);
        cluster.group(host).propose("x").unwrap();
        wait_for_rest(&cluster);
        assert_eq!(cluster.list(host % 3 + 1), list);
        assert!(cluster.group(host).status().is_ready);
    }
}

#[test]
fn a_group_rests_while_a_host_is_down_and_wakes_when_it_returns() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    cluster.stop(3);
    cluster.write(1, "b");
    wait_for_rest(&cluster);
    cluster.start(3);
    // A local read sends no message that could wake the others.
    assert_eq!(commands(&cluster.group(3).local(2)), "a b");
    wait_for_rest(&cluster);
}

#[test]
fn a_timer_wakes_a_resting_group() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    let probes = cluster.probes();
    in_some_attempt("rest before the deadline", || {
        let index = index_of(&probes[&1].group, "timer:1500");
        let mut has_rested = false;
        wait_for("the timer", || {
            let statuses: Vec<_> = probes.values().map(|probe| probe.group.status()).collect();
            has_rested |= statuses.iter().all(|it| it.is_resting && it.commands == index);
            statuses.iter().all(|status| status.commands > index)
        });
        has_rested
    });
}

#[derive(Debug)]
enum Fault {
    Ends,
    FallsSilent,
    ClosesTheGroup,
}

#[test]
fn resting_followers_elect_a_new_leader_without_a_call() {
    for_each_case([Fault::Ends, Fault::FallsSilent, Fault::ClosesTheGroup], |fault| {
        let mut cluster = Cluster::new(&[1, 2, 3]);
        let Relays { network, .. } = &Relays::new(&mut cluster, &[1, 2, 3]);
        cluster.found();
        rest_under_host_1(&cluster);
        match fault {
            Fault::Ends => cluster.stop(1),
            Fault::FallsSilent => network.isolate(1, &[2, 3]),
            Fault::ClosesTheGroup => cluster.group(1).close().unwrap(),
        }
        wait_for_another_leader(cluster.group(2));
    });
}

#[test]
fn a_leader_that_restarts_at_once_is_not_taken_for_the_leader() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    rest_under_host_1(&cluster);
    let term = cluster.group(2).status().term;
    cluster.restart(1);
    wait_for("a new term", || cluster.group(2).status().term > term);
    cluster.leader();
}

#[test]
fn a_resting_leader_steps_down_when_it_loses_its_majority() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    rest_under_host_1(&cluster);
    let term = cluster.group(1).watch_leadership(0).unwrap();
    let watch = cluster.group(1).watch_leadership_async(term);
    [2, 3].into_iter().for_each(|host| cluster.stop(host));
    assert_eq!(watch.wait(), Ok(0));
    wait_for("not ready", || !cluster.group(1).status().is_ready);
}

#[test]
fn a_host_that_has_closed_the_group_does_not_count_for_a_resting_leader() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    cluster.group(3).close().unwrap();
    in_some_attempt("host 1 to lead at rest", || {
        cluster.group(1).transfer_leadership(1).unwrap();
        wait_for_rest(&cluster);
        cluster.group(1).status().leader == Some(1)
    });
    let term = cluster.group(1).watch_leadership(0).unwrap();
    let watch = cluster.group(1).watch_leadership_async(term);
    cluster.stop(2);
    assert_eq!(watch.wait(), Ok(0));
}

/// Its `read` panics, which stops the member.
struct Unreadable;

impl StateMachine for Unreadable {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        Ok(Vec::new())
    }

    fn read(&self, _: &[u8]) -> Vec<u8> {
        panic!("on purpose")
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn followers_wake_when_only_the_group_of_their_leader_stops() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    let groups = [1, 2, 3].map(|host| cluster.host(host).group(2, Box::new(Unreadable)).unwrap());
    let mut leader = None;
    wait_for("all to rest", || {
        leader = groups[0].status().leader;
        groups.iter().all(|group| group.status().is_resting)
    });
    let stopped = leader.unwrap() as usize - 1;
    groups[stopped].local(0).read("").unwrap_err();
    let follower = &groups[(stopped + 1) % 3];
    wait_for("another leader", || follower.status().leader.is_some_and(|new| Some(new) != leader));
}
