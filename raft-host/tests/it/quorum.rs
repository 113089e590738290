//! Tests that a membership change never costs a group its quorum, and that a removed member never
//! counts towards a quorum again.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use raftcore_host::{Event, Options};

use crate::network::Relays;
use crate::operator::for_each_case;
use crate::support::{Cluster, wait_for};

/// Sets a long election timeout. A leader refuses to remove a member when voters have been silent
/// for two election timeouts. On a busy machine, a short timeout could cause such a refusal by
/// accident, and some tests cannot retry the removal.
const fn patient(options: &mut Options) {
    options.election_timeout = Duration::from_secs(2);
}

#[test]
fn concurrent_removals_take_effect_in_the_order_of_the_calls() {
    let mut cluster = Cluster::founded_with(&[1, 2, 3, 4], patient);
    cluster.group(1).transfer_leadership(1).unwrap();
    cluster.stop(4);
    // Host 1 requests three removals without waiting, and must carry them out in that order. Host 4
    // is down, so the order matters. Removing hosts 2 and 3 first would leave the voters 1 and 4,
    // which have no live quorum.
    let removals = [4, 2, 3].map(|host| cluster.group(1).remove_member_async(host));
    removals.into_iter().for_each(|removal| removal.wait().unwrap());
    [2, 3].into_iter().for_each(|host| cluster.stop(host));
    cluster.write(1, "b");
    cluster.wait_for_voters(1, &[1]);
}

#[test]
fn a_group_grows_to_five_and_shrinks_to_its_newest_member() {
    let mut cluster = Cluster::founded(&[1]);
    (2..=5).for_each(|host| cluster.start_new(host));
    let add = |host| cluster.group(1).add_member_async(host, &cluster.addresses[&host]);
    assert_eq!([2, 3, 4, 5].map(add).map(|added| added.wait().unwrap()), [2, 3, 4, 5]);
    cluster.wait_for_voters(5, &[1, 2, 3, 4, 5]);
    for host in 1..=4 {
        cluster.remove(5, host);
        cluster.stop(host);
    }
    cluster.write(5, "b");
    assert_eq!((cluster.list(5), cluster.voters(5)), ("a b".to_owned(), vec![5]));
}

#[test]
fn a_member_that_never_starts_blocks_no_later_change() {
    let mut cluster = Cluster::founded(&[1, 2]);
    cluster.add_address(3);
    cluster.group(1).add_member(3, &cluster.addresses[&3]).unwrap();
    cluster.start_new(4);
    cluster.add(1, 4);
    cluster.remove(1, 2);
    cluster.wait_for_voters(1, &[1, 4]);
    assert!(cluster.member(1, 3).is_some_and(|member| !member.is_voter));
}

#[test]
fn member_of_a_group_of_two_can_be_added_again_right_after_its_removal() {
    for_each_case([1, 2], |leader| {
        let mut cluster = Cluster::founded_with(&[1, 2], patient);
        let group = cluster.group(2).clone();
        group.transfer_leadership(leader).unwrap();
        let removed = group.remove_member_async(1);
        let added = group.add_member_async(1, &cluster.addresses[&1]);
        assert_eq!((removed.wait(), added.wait()), (Ok(()), Ok(3)));
        let reason = cluster.wait_for_stop(1);
        assert!(reason.contains("restart"), "{reason}");
        cluster.restart(1);
        cluster.write(2, "b");
        group.wait_until_voter(1).unwrap();
        assert_eq!(cluster.list(1), "a b");
    });
}

#[test]
fn remaining_member_keeps_working_if_the_removed_member_stops_immediately() {
    for_each_case([(1, 1), (2, 1), (1, 2), (2, 2)], |(leader, caller)| {
        let mut cluster = Cluster::new(&[1, 2]);
        let Relays { network, .. } = &Relays::new(&mut cluster, &[1, 2]);
        cluster.found();
        cluster.group(2).transfer_leadership(leader).unwrap();
        // Delay all traffic, so that the last bytes from host 1 are still in transit when the host
        // is isolated below. Those bytes then never arrive.
        network.delay(Duration::from_millis(10));
        cluster.remove(caller, 1);
        network.isolate(1, &[2]);
        cluster.stop(1);
        cluster.write(2, "b");
        assert_eq!(cluster.list(2), "a b");
    });
}

/// Calls `change`, which makes the leader (host 1) change the voters to hosts 1, 2 and 3. As soon
/// as the leader reports these voters, hosts 1 and 4 are partitioned from hosts 2 and 3.
fn lose_the_leader_when_it_shows_three_voters(founders: &[u64], change: fn(&mut Cluster)) {
    let mut cluster = Cluster::new(founders);
    let Relays { network, .. } = &Relays::new(&mut cluster, &[1, 2, 3, 4]);
    let [is_armed, is_cut] = [(); 2].map(|()| Arc::new(AtomicBool::new(false)));
    let mut options = cluster.founder_options(1);
    let (relays, armed, cut) = (network.clone(), Arc::clone(&is_armed), Arc::clone(&is_cut));
    options.on_event = Some(Arc::new(move |event| {
        if matches!(event, Event::Members { voters, .. } if voters[..] == [1, 2, 3])
            && armed.load(Ordering::SeqCst)
        {
            [1, 4].into_iter().for_each(|host| relays.isolate(host, &[2, 3]));
            cut.store(true, Ordering::SeqCst);
        }
    }));
    cluster.start_with(1, &options);
    for &host in &founders[1..] {
        cluster.start_with(host, &cluster.founder_options(host));
    }
    cluster.write(1, "a");
    cluster.group(1).transfer_leadership(1).unwrap();
    network.delay(Duration::from_millis(20));
    is_armed.store(true, Ordering::SeqCst);
    change(&mut cluster);
    wait_for("three voters", || is_cut.load(Ordering::SeqCst));
    cluster.write(2, "b");
    assert_eq!(cluster.list(3), "a b");
}

#[test]
fn the_leader_may_fail_as_soon_as_it_reports_a_voter_as_added() {
    lose_the_leader_when_it_shows_three_voters(&[1, 2], |cluster| {
        cluster.start(3);
        cluster.group(1).add_member(3, &cluster.addresses[&3]).unwrap();
    });
}

#[test]
fn the_leader_may_fail_as_soon_as_it_reports_a_voter_as_removed() {
    lose_the_leader_when_it_shows_three_voters(&[1, 2, 3, 4], |cluster| cluster.remove(1, 4));
}

#[test]
fn stale_leader_cannot_form_a_majority_with_a_removed_member() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    let Relays { network, .. } = &Relays::new(&mut cluster, &[1, 2, 3, 4]);
    // Give host 2 a long election timeout, because it must still be the leader when host 3
    // reconnects.
    cluster.change = |options| options.election_timeout *= if options.id == 2 { 10 } else { 1 };
    cluster.found();
    cluster.group(2).transfer_leadership(2).unwrap();
    network.isolate(2, &[1, 3, 4]);
    cluster.start(4);
    cluster.add(1, 4);
    cluster.remove(1, 3);
    cluster.wait_for_stop(3);
    cluster.write(1, "paid");
    [1, 3, 4].into_iter().for_each(|host| cluster.stop(host));

    // Host 2 has missed the removal of host 3, and still counts host 3 as one of three voters.
    // Block the existing connections between the two hosts, so that bytes sent on them never
    // arrive.
    network.hold_existing(3, 2);
    network.hold_existing(2, 3);
    cluster.start(3);
    wait_for("hosts 2 and 3 to connect", || cluster.hosts[&3].0.metrics().connections > 0);
    cluster.assert_serves_nothing(2);
    assert_ne!(cluster.group(3).status().member, 3);
    [2, 3].into_iter().for_each(|host| cluster.stop(host));
    [1, 4].into_iter().for_each(|host| cluster.start(host));
    assert_eq!(cluster.list(4), "a paid");
}
