//! Membership changes never lose the quorum, and a removed member never counts towards one again.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use raftcore_host::{Event, Options};

use crate::network::Relays;
use crate::operator::for_each_case;
use crate::support::{Cluster, wait_for};

/// Sets long election timeouts. A leader refuses a removal when voters are silent for two of them,
/// which on a busy machine would fail tests that cannot retry.
const fn patient(options: &mut Options) {
    options.election_timeout = Duration::from_secs(2);
}

#[test]
fn removals_that_do_not_wait_for_each_other_take_effect_in_order() {
    let mut cluster = Cluster::founded_with(&[1, 2, 3, 4], patient);
    cluster.group(1).transfer_leadership(1).unwrap();
    cluster.stop(4);
    // If the removals ran in order of member numbers, the dead host would become one of two voters.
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
fn one_of_two_members_is_removed_and_added_again_at_once() {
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
fn one_of_two_members_is_switched_off_as_soon_as_its_removal_returns() {
    for_each_case([(1, 1), (2, 1), (1, 2), (2, 2)], |(leader, caller)| {
        let mut cluster = Cluster::new(&[1, 2]);
        let Relays { network, .. } = &Relays::new(&mut cluster, &[1, 2]);
        cluster.found();
        cluster.group(2).transfer_leadership(leader).unwrap();
        // The last bytes that host 1 sends never arrive.
        network.delay(Duration::from_millis(10));
        cluster.remove(caller, 1);
        network.isolate(1, &[2]);
        cluster.stop(1);
        cluster.write(2, "b");
        assert_eq!(cluster.list(2), "a b");
    });
}

/// Leader 1 changes the voters to 1, 2 and 3. As soon as its status shows that, it and host 4 are
/// partitioned away.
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
fn any_majority_of_the_shown_voters_elects_a_leader_after_a_promotion() {
    lose_the_leader_when_it_shows_three_voters(&[1, 2], |cluster| {
        cluster.start(3);
        cluster.group(1).add_member(3, &cluster.addresses[&3]).unwrap();
    });
}

#[test]
fn any_majority_of_the_shown_voters_elects_a_leader_after_a_removal() {
    lose_the_leader_when_it_shows_three_voters(&[1, 2, 3, 4], |cluster| cluster.remove(1, 4));
}

#[test]
fn a_removed_member_forms_no_majority_with_a_leader_that_has_missed_the_removal() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    let Relays { network, .. } = &Relays::new(&mut cluster, &[1, 2, 3, 4]);
    // Host 2 must still lead when host 3 has connected again.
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

    // Host 2 still counts host 3 as one of three voters. What was sent meanwhile is lost.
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
