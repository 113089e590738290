//! Tests of hosts that join a group, leave it, change their address, or hand over leadership.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, add_member};
use raftcore_host::{ErrorKind, Event};

use crate::engines::Engines;
use crate::pair::ELECTION_TIMEOUT;
use crate::support::{Cluster, steady, votes, wait_for};

#[test]
fn a_new_member_catches_up_and_votes() {
    let mut cluster = Cluster::started(&[1]);
    cluster.group(1).propose("a").unwrap();
    cluster.add_address(2);
    cluster.start(2);
    assert_eq!(cluster.group(1).add_member(2, &cluster.addresses[&2]), Ok(2));
    wait_for("host 2 to vote", || votes(&cluster, 1, 2));
    assert_eq!(cluster.group(2).propose("b"), Ok(b"1".to_vec()));
    // The new member's vote counts: without it there is no quorum.
    cluster.stop(2);
    let group = cluster.group(1).with_timeout(Duration::from_millis(500));
    assert!(group.propose("c").is_err());
}

#[test]
fn adding_a_member_with_a_wrong_address_does_not_stop_the_group() {
    let cluster = Cluster::started(&[1]);
    cluster.group(1).add_member(2, "127.0.0.1:1").unwrap();
    cluster.wait_for_event("host 2: not connected");
    assert_eq!(cluster.group(1).propose("a"), Ok(b"0".to_vec()));
    assert!(!votes(&cluster, 1, 2));
    cluster.group(1).remove_member(2).unwrap();
    wait_for("host 2 to be removed from the members", || {
        cluster.group(1).status().members.len() == 1
    });
}

#[test]
fn an_unreachable_new_member_is_never_promoted_to_voter() {
    let mut engines = Engines::founded(1);
    let add = engines.ask(1, Ask::Propose(CommandKind::AddMember, add_member(2, "nowhere:1")));
    engines.wait(add).unwrap();
    engines.run(10 * ELECTION_TIMEOUT);
    engines.write(1, "a");
    assert!(engines.status(1).members.iter().map(|member| member.is_voter).eq([true, false]));
}

#[test]
fn a_leader_can_be_removed_and_rejoins_with_a_new_member_id() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    cluster.group(1).propose("a").unwrap();
    let leader = cluster.leader();
    let other = 1 + leader % 3;
    cluster.remove(other, leader);
    wait_for("the old leader to be removed from the members", || {
        let status = cluster.group(other).status();
        status.members.len() == 2 && status.leader.is_some_and(|now| now != leader)
    });
    wait_for("the removed host to notice its removal", || {
        cluster.group(leader).status().stopped.is_some()
    });
    assert_eq!(cluster.group(leader).propose("x").unwrap_err().kind, ErrorKind::CannotContinue);

    let number = cluster.group(other).add_member(leader, &cluster.addresses[&leader]).unwrap();
    assert_eq!(number, 4);
    cluster.stop(leader);
    cluster.start(leader);
    wait_for("it to vote", || votes(&cluster, other, leader));
    assert_eq!(cluster.group(leader).read(""), Ok(b"a".to_vec()));
}

#[test]
fn leadership_is_transferred_to_the_requested_host() {
    let cluster = Cluster::founded_with(&[1, 2, 3], steady);
    for host in [3, 1, 2] {
        cluster.group(1).transfer_leadership(host).unwrap();
        assert_eq!(cluster.leader(), host);
    }
    let error = cluster.group(1).transfer_leadership(9).unwrap_err();
    assert_eq!(error.kind, ErrorKind::NotAccepted);
}

#[test]
fn a_slow_event_receiver_gets_the_latest_events() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    let (released, seen) = (Arc::clone(&cluster.is_released), Arc::new(Mutex::new(Vec::new())));
    let mut options = cluster.options(1);
    let events = Arc::clone(&seen);
    options.on_event = Some(Arc::new(move |event| {
        wait_for("the release", || released.load(Ordering::Relaxed));
        if let Event::Leader { host, .. } = event {
            events.lock().unwrap().push(*host);
        }
    }));
    cluster.start_with(1, &options);
    [2, 3].into_iter().for_each(|host| cluster.start(host));
    cluster.group(3).propose("a").unwrap();
    for host in [1, 2, 3, 1, 2, 3, 1, 2] {
        cluster.group(3).transfer_leadership(host).unwrap();
    }
    let leader = cluster.leader();
    cluster.is_released.store(true, Ordering::Relaxed);
    let last = || seen.lock().unwrap().last().copied().flatten();
    wait_for("the latest leader", || last() == Some(leader) || last() == Some(cluster.leader()));
    // While `on_event` was blocked, the host kept only two leader events: the one being delivered
    // and one in the queue. So `on_event` must have missed most of the leader changes. The
    // assertion allows more than two events, because a busy machine may cause extra elections.
    let seen = seen.lock().unwrap();
    assert!(seen.len() < 8, "the slow receiver should have missed some leader events: {seen:?}");
}

#[test]
fn a_leader_reports_the_lag_of_its_members() {
    let mut engines = Engines::founded(3);
    engines.stop(3);
    engines.write(1, "a");
    engines.run(ELECTION_TIMEOUT);
    let lags: Vec<_> = engines.status(1).members.iter().map(|member| member.lag).collect();
    assert_eq!(lags, [Some(0), Some(0), Some(1)]);
    let text = engines.sides[&1].outside.metrics.to_string();
    assert!(
        text.contains("raftcore_host_member_lag_entries{group=\"1\",host=\"3\"} 1\n"),
        "{text}"
    );
}

#[test]
fn entries_stay_in_memory_only_until_every_member_has_them() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    let in_memory = |cluster: &Cluster, host| cluster.hosts[&host].0.metrics().log.bytes_in_memory;
    cluster.group(1).propose("a").unwrap();
    cluster.stop(3);
    cluster.group(1).session().unwrap().propose(vec![b'b'; 100_000]).1.unwrap();
    wait_for("the leader to hold in memory the entries that host 3 is missing", || {
        in_memory(&cluster, cluster.leader()) > 100_000
    });
    cluster.start(3);
    wait_for("free memory", || (1..=3).all(|host| in_memory(&cluster, host) == 0));
}

#[test]
fn a_leader_hands_over_leadership_before_its_host_closes() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    // A closing host waits up to two election timeouts for its leadership transfer. Use a long
    // election timeout, so that the transfer finishes in time.
    cluster.change = |options| options.election_timeout = Duration::from_secs(3);
    [1, 2, 3].into_iter().for_each(|host| cluster.start(host));
    cluster.group(1).propose("a").unwrap();
    let leader = cluster.leader();
    let (host, group) = cluster.hosts.remove(&leader).unwrap();
    host.close();
    // The leader transfers leadership while it closes, so its last status names the new leader.
    let status = group.status();
    assert!(status.leader.is_some_and(|host| host != leader), "{status:?}");
    assert_eq!(cluster.group(1 + leader % 3).propose("b"), Ok(b"1".to_vec()));
}

#[test]
fn a_group_reconnects_after_all_members_have_changed_address() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    cluster.group(1).propose("a").unwrap();
    for host in [1, 2, 3] {
        cluster.stop(host);
        cluster.add_address(host);
    }
    [1, 2, 3].into_iter().for_each(|host| cluster.start(host));
    assert_eq!(cluster.group(2).propose("b"), Ok(b"1".to_vec()));
    wait_for("the new addresses", || {
        let members = cluster.group(1).status().members;
        members.iter().all(|member| member.address == cluster.addresses[&member.host])
    });
}

#[test]
fn the_only_voter_can_be_removed_once_a_new_member_can_become_a_voter() {
    let mut cluster = Cluster::started(&[1]);
    cluster.add_address(2);
    cluster.group(1).add_member(2, &cluster.addresses[&2]).unwrap();
    let refusal = cluster.group(1).remove_member(1).unwrap_err();
    assert!(
        refusal.kind == ErrorKind::Rejected && refusal.reason.contains("only voter"),
        "{refusal}"
    );
    cluster.start(2);
    wait_for("host 2 to connect", || cluster.hosts[&1].0.metrics().connections == 1);
    cluster.group(1).remove_member(1).unwrap();
    cluster.stop(1);
    wait_for("host 2 to be the only voter", || votes(&cluster, 2, 2) && !votes(&cluster, 2, 1));
    assert_eq!(cluster.group(2).propose("a"), Ok(b"0".to_vec()));
}

#[test]
fn a_callback_can_change_members_and_open_a_session() {
    let mut cluster = Cluster::started(&[1]);
    cluster.add_address(5);
    let (group, address) = (cluster.group(1).clone(), cluster.addresses[&5].clone());
    let (sender, calls) = std::sync::mpsc::channel();
    let start = move |_| {
        let (added, removed) = (group.add_member_async(5, &address), group.remove_member_async(5));
        let (led, session) = (group.transfer_leadership_async(1), group.session_async());
        sender.send((added, removed, led, session)).unwrap();
    };
    cluster.group(1).propose_with("a", Box::new(start));
    let (added, removed, led, session) = calls.recv().unwrap();
    assert_eq!((added.wait(), removed.wait(), led.wait()), (Ok(2), Ok(()), Ok(())));
    assert_eq!(session.wait().unwrap().propose_async("b").1.wait(), Ok(b"1".to_vec()));
}

#[test]
fn one_call_replaces_a_dead_member() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    cluster.group(1).propose("a").unwrap();
    cluster.stop(3);
    cluster.add_address(4);
    cluster.start(4);
    cluster.replace(1, 3, 4);
    cluster.stop(2);
    assert_eq!(cluster.group(4).read(""), Ok(b"a".to_vec()));
}

#[test]
fn a_member_with_a_lost_disk_is_shown_as_lost_and_rejoins_with_one_call() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    cluster.group(3).propose("a").unwrap();
    cluster.stop(3);
    std::fs::remove_dir_all(cluster.path(3)).unwrap();
    cluster.start(3);
    wait_for("the status to show a member as lost", || {
        cluster.group(1).status().members.iter().any(|m| m.is_lost)
    });
    cluster.group(1).add_member(3, &cluster.addresses[&3]).unwrap();
    cluster.group(1).wait_until_voter(3).unwrap();
    cluster.stop(2);
    assert_eq!(cluster.group(3).read(""), Ok(b"a".to_vec()));
}

#[test]
fn a_removal_that_would_leave_no_live_majority_is_refused() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    (1..=3).for_each(|host| drop(cluster.group(host).read("").unwrap()));
    cluster.stop(3);
    let refusal = cluster.group(1).remove_member(2).unwrap_err();
    assert!(refusal.kind == ErrorKind::Rejected && refusal.reason.contains("[3]"), "{refusal}");
    [3, 2].into_iter().for_each(|host| cluster.remove(1, host));
    cluster.stop(2);
    assert_eq!(cluster.group(1).propose("a"), Ok(b"0".to_vec()));
}
