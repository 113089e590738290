//! Tests that an idle group rests (stops ticking and sending heartbeats), and wakes when there is
//! work.

use std::io::{self, Read, Write};
use std::time::Duration;

use raftcore_host::engine::Ask;
use raftcore_host::{ApplyError, At, Health, StateMachine};

use crate::engines::{Engines, TICK};
use crate::network::Relays;
use crate::operator::for_each_case;
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::commands;
use crate::support::{Cluster, wait_for};

fn wait_for_rest(cluster: &Cluster) {
    let hosts: Vec<_> = cluster.hosts.values().map(|(host, _)| host).collect();
    wait_for("all groups to be resting (idle, not ticked)", || {
        hosts.iter().all(|host| host.metrics().groups.iter().all(|status| status.is_resting))
    });
}

#[test]
fn idle_resting_groups_send_no_messages_and_write_nothing_to_disk() {
    let [one, fifty] = [1, 50].map(|groups| {
        let mut engines = Engines::founded_with(3, groups, |_| {});
        // After startup, each host records on its disk how many disk syncs each peer has reported.
        // Let these writes finish first, because the test asserts that idle hosts write nothing.
        engines.run(ELECTION_TIMEOUT);
        let (sent, written) = (engines.bytes_sent, engines.disk_operations());
        engines.run(10 * ELECTION_TIMEOUT);
        assert_eq!(engines.disk_operations(), written);
        engines.bytes_sent - sent
    });
    assert_eq!(
        one, fifty,
        "idle traffic should be only pings between hosts, whatever the number of groups"
    );
}

#[test]
fn a_call_on_any_member_wakes_an_idle_group_which_then_becomes_idle_again() {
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
fn an_idle_group_stops_ticking_while_a_host_is_down_and_wakes_when_it_returns() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    cluster.stop(3);
    cluster.write(1, "b");
    wait_for_rest(&cluster);
    cluster.start(3);
    // Use a local read, because it sends no message that could wake the other members.
    assert_eq!(commands(&cluster.group(3).local(2)), "a b");
    wait_for_rest(&cluster);
}

#[test]
fn a_returning_member_catches_up_from_an_idle_leader_added_in_its_absence() {
    let mut engines = Engines::founded(3);
    engines.stop(3);
    engines.start(4);
    engines.add_member(1, 4);
    engines.run_until(|engines| {
        engines.status(1).members.iter().filter(|it| it.is_voter).count() == 4
    });
    let transfer = engines.ask(1, Ask::Transfer(4));
    engines.wait(transfer).unwrap();
    engines.start_without_groups(3);
    engines.run(7 * ELECTION_TIMEOUT);
    assert!(engines.status(4).is_resting);

    engines.open_groups(3);
    let took = engines.run_until(|engines| engines.status(3).is_ready);
    assert!(took <= 6 * ELECTION_TIMEOUT, "{took:?}");
    engines.run_until(Engines::rests);
}

#[test]
fn a_member_that_never_opens_its_group_does_not_wake_the_idle_members() {
    let mut engines = Engines::founded(3);
    engines.stop(3);
    engines.start_without_groups(3);
    engines.run(3 * ELECTION_TIMEOUT);
    for _ in 0..200 {
        assert!(engines.rests());
        engines.run(TICK);
    }
}

#[test]
fn requests_for_heartbeats_do_not_restart_the_idle_period_of_an_awake_leader() {
    let mut engines = Engines::founded(3);
    engines.write(1, "a");
    engines.hold(1, 3, true);
    engines.hold(3, 1, true);
    // Host 3 misses its heartbeats and sends `Wake`, which arrives after it has them again.
    engines.run(5 * TICK);
    engines.hold(1, 3, false);
    engines.run(2 * TICK);
    engines.hold(3, 1, false);
    // The leader rests at its next tick, and a follower's status shows that a tick later.
    let took = engines.run_until(Engines::rests);
    assert!(took <= 2 * TICK, "{took:?}");
}

#[test]
fn a_follower_that_closes_and_reopens_around_the_leaders_rest_is_noticed_both_times() {
    for (before, closed) in (0..6).flat_map(|before| (0..8).map(move |closed| (before, closed))) {
        let case = format!("closed after {before} ticks, for {closed} ticks");
        let mut engines = Engines::founded(3);
        let health = |engines: &Engines| engines.status(1).members[2].health;
        engines.write(1, "a");
        engines.run(before * TICK);
        let close = engines.ask(3, Ask::CloseGroup { deletes: false });
        engines.wait(close).unwrap();
        engines.run(closed * TICK);
        assert!(closed == 0 || health(&engines) == Some(Health::NotRunning), "{case}");

        engines.open_groups(3);
        engines.run(TICK);
        let took = engines.run_until(|it| it.status(3).is_ready && it.rests());
        assert!(took <= 2 * ELECTION_TIMEOUT, "{case}: {took:?}");
        assert_eq!(health(&engines), Some(Health::Healthy), "{case}");
    }
}

#[test]
fn a_state_machine_timer_wakes_an_idle_group_at_its_deadline() {
    let mut engines = Engines::founded(3);
    // The deadline lies between two ticks.
    engines.write(1, "timer:1550");
    engines.run(Duration::from_millis(1549));
    assert!(engines.rests());
    let fired = |engines: &Engines| engines.controls[&1].deadlines.passed();
    assert_eq!(engines.run_until(|engines| fired(engines) == 1), Duration::from_millis(1));
    (1..=3).for_each(|host| assert_eq!(engines.commands(host), "timer:1550 fired@2"));
}

#[derive(Debug)]
enum Fault {
    Ends,
    FallsSilent,
    ClosesTheGroup,
}

#[test]
fn an_idle_group_replaces_a_failed_leader_without_any_client_call() {
    for_each_case([Fault::Ends, Fault::FallsSilent, Fault::ClosesTheGroup], |fault| {
        let mut cluster = Cluster::new(&[1, 2, 3]);
        let Relays { network, .. } = &Relays::new(&mut cluster, &[1, 2, 3]);
        cluster.found();
        wait_for_rest(&cluster);
        let leader = cluster.leader();
        let others = [1 + leader % 3, 1 + (leader + 1) % 3];
        match fault {
            Fault::Ends => cluster.stop(leader),
            Fault::FallsSilent => network.isolate(leader, &others),
            Fault::ClosesTheGroup => cluster.group(leader).close().unwrap(),
        }
        let follower = cluster.group(others[0]);
        wait_for("another leader", || follower.status().leader.is_some_and(|new| new != leader));
    });
}

#[test]
fn a_call_on_a_follower_does_not_delay_the_election_after_the_leader_went_silent() {
    let [without, with] = [false, true].map(|calls| {
        let mut engines = Engines::founded(3);
        for follower in [2, 3] {
            engines.hold(1, follower, true);
            engines.parted.push([1, follower]);
        }
        engines.run(ELECTION_TIMEOUT * 6 / 10);
        if calls {
            engines.propose(2, "a");
            engines.ask(3, Ask::read(Vec::new()));
        }
        engines.run_until(|engines| matches!(engines.status(2).leader, Some(2 | 3)))
    });
    assert!(with <= without, "{with:?} instead of {without:?}");
}

#[test]
fn a_quick_restart_of_the_leader_causes_a_new_election() {
    let mut engines = Engines::founded(3);
    let term = engines.status(2).term;
    engines.stop(1);
    engines.start(1);
    engines.run(2 * ELECTION_TIMEOUT);
    let seen = [1, 2, 3].map(|host| (engines.status(host).term, engines.status(host).leader));
    assert_eq!(seen, [(term + 1, Some(seen[0].1.unwrap())); 3]);
}

/// Stops these hosts, and asserts that the leader, host 1, steps down. The leader notices the
/// stopped hosts at its next tick, and checks its quorum once per election timeout.
fn assert_steps_down_without(engines: &mut Engines, hosts: &[u64]) {
    let watch = engines.ask(1, Ask::WatchLeadership(engines.status(1).term));
    engines.run(ELECTION_TIMEOUT);
    assert!(engines.rests() && engines.answer(watch).is_none());
    hosts.iter().for_each(|&host| engines.stop(host));
    engines.run(TICK + 2 * ELECTION_TIMEOUT);
    assert_eq!(engines.answer(watch), Some(&Ok(0u64.to_le_bytes().to_vec())));
    assert!(!engines.status(1).is_ready);
}

#[test]
fn an_idle_leader_steps_down_when_it_loses_its_majority() {
    assert_steps_down_without(&mut Engines::founded(3), &[2, 3]);
}

/// The guide's steps for a lost disk wait this long before they ask a member for its leader.
#[test]
fn ten_election_timeouts_after_a_majority_went_silent_no_member_shows_a_leader() {
    for (survivors, silent) in [([1, 2], [3, 4, 5]), ([4, 5], [1, 2, 3])] {
        let mut engines = Engines::founded(5);
        engines.run_until(Engines::rests);
        let leaders = |engines: &Engines| survivors.map(|host| engines.status(host).leader);
        assert_eq!(leaders(&engines), [Some(1); 2]);
        for from in silent {
            for to in survivors {
                engines.hold(from, to, true);
                engines.parted.push([from, to]);
            }
        }
        engines.run(10 * ELECTION_TIMEOUT);
        assert_eq!(leaders(&engines), [None; 2], "{survivors:?}");
    }
}

#[test]
fn a_host_that_closed_the_group_does_not_count_towards_an_idle_leaders_quorum() {
    let mut engines = Engines::founded(3);
    let close = engines.ask(3, Ask::CloseGroup { deletes: false });
    engines.wait(close).unwrap();
    engines.run(3 * ELECTION_TIMEOUT);
    assert_steps_down_without(&mut engines, &[2]);
}

/// A state machine whose `read` panics, which stops the member.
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
fn idle_followers_wake_when_the_leader_stops_but_its_host_keeps_running() {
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
