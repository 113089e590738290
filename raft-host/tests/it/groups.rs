//! Many groups on a host: opening, per-group initial members, closing, deleting, and leader
//! balancing.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use raftcore_host::engine::Ask;
use raftcore_host::{ErrorKind, FirstStart, Group, Host, NewGroup, Options, Status};

use crate::engines::Engines;
use crate::operator::IN_VAIN;
use crate::probe::{Controls, PROBES, Probe, assert_times_out, commands, index_of, kind};
use crate::support::{Cluster, wait_for};

fn new_group(id: u64) -> NewGroup {
    NewGroup::new(id, Probe::boxed(&Arc::default()))
}

fn open(host: &Host, ids: RangeInclusive<u64>) -> Vec<Group> {
    host.groups(ids.map(new_group)).unwrap()
}

/// Sets a longer election timeout, because a debug build on a busy machine cannot serve many groups
/// within a short timeout.
const fn patient(options: &mut Options) {
    options.election_timeout = Duration::from_secs(1);
}

/// How many groups each host leads, according to its own status.
fn leaders(cluster: &Cluster) -> Vec<usize> {
    let count = |host: &Host| {
        host.metrics().groups.iter().filter(|status| status.leader == Some(status.host)).count()
    };
    cluster.hosts.values().map(|(host, _)| count(host)).collect()
}

#[test]
fn opening_many_groups_needs_few_syncs_and_their_commands_stay_separate() {
    const IDS: RangeInclusive<u64> = 2..=101;
    let mut cluster = Cluster::founded_with(&[1, 2, 3], patient);
    let syncs = cluster.host(1).metrics().log.syncs;
    let first = open(cluster.host(1), IDS);
    let syncs = cluster.host(1).metrics().log.syncs - syncs;
    assert!(syncs < 50, "{syncs} syncs");
    assert!(first.iter().map(Group::id).eq(IDS));

    let _others = [2, 3].map(|host| open(cluster.host(host), IDS));
    let writes: Vec<_> = first.iter().map(|it| it.propose_async(it.id().to_string())).collect();
    writes.into_iter().for_each(|write| assert_eq!(write.wait(), Ok(b"1".to_vec())));
    cluster.restart(2);
    let reads: Vec<_> = open(cluster.host(2), IDS).iter().map(|it| it.read_async("")).collect();
    for (id, read) in IDS.zip(reads) {
        assert_eq!(read.wait(), Ok(id.to_string().into()));
    }
}

#[test]
fn opening_several_groups_opens_none_if_one_is_invalid() {
    let cluster = Cluster::founded(&[1]);
    let malformed = new_group(3).with_members([(1, "no port")]);
    // Each of these groups is invalid: id 0 is reserved, group 1 is already open, group 2 would be
    // listed twice, and `malformed` has a bad address.
    for wrong in [new_group(0), new_group(1), new_group(2), malformed] {
        assert_eq!(kind(cluster.host(1).groups(vec![new_group(2), wrong])), ErrorKind::Misuse);
    }
    assert_eq!(cluster.host(1).metrics().groups.len(), 1);
    assert_eq!(index_of(&open(cluster.host(1), 2..=3)[0], "x"), 1);
    assert!(cluster.host(1).groups(Vec::new()).unwrap().is_empty());
}

#[test]
fn the_error_of_opening_several_groups_names_the_failed_group_once() {
    let cluster = Cluster::founded(&[1]);
    let error = cluster.host(1).groups([new_group(2), new_group(1)]).unwrap_err();
    assert_eq!(error.reason, "group 1 is open already");
}

#[test]
fn groups_with_their_own_initial_members_run_only_on_those_hosts() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    // Host 4 is not listed in `Options::members`.
    cluster.start_new(4);
    for (id, hosts) in [(2, [1, 2]), (3, [3, 4])] {
        let members = hosts.map(|host| (host, cluster.addresses[&host].clone()));
        let groups = hosts.map(|host| {
            let group = new_group(id).with_members(members.clone());
            cluster.host(host).groups(vec![group]).unwrap().remove(0)
        });
        index_of(&groups[0], "x");
        assert_eq!(commands(&groups[1]), "x");
        assert!(groups[1].status().members.iter().map(|member| member.host).eq(hosts));
    }
}

#[test]
fn hosts_restarted_before_the_first_election_use_the_groups_own_address_list() {
    let cluster = Cluster::new(&[1, 2]);
    let start = |election_timeout| {
        [1, 2].map(|id| {
            let mut options = cluster.options(id);
            options.members.retain(|host, _| *host == id);
            (options.first_start, options.election_timeout) = (FirstStart::Found, election_timeout);
            let host = Host::open(cluster.path(id), &options).unwrap();
            let group = new_group(1).with_members(cluster.addresses.clone());
            (host.groups([group]).unwrap().remove(0), host)
        })
    };
    // A long election timeout makes the ticks slow. This lets the test stop the hosts before they
    // replicate their addresses through the group's log.
    let first = start(Duration::from_secs(3));
    wait_for("member ids", || first.iter().all(|(group, _)| group.status().member != 0));
    drop(first);
    let second = start(Duration::from_millis(300));
    assert_eq!(index_of(&second[0].0, "x"), 1);
}

#[test]
fn a_closed_group_hands_over_leadership_persists_its_state_and_can_be_reopened() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    let closed = cluster.probe_with(1, Controls::durable());
    let others = [2, 3].map(|host| cluster.probe(host).group);
    index_of(&closed.group, "x");
    closed.group.transfer_leadership(1).unwrap();
    closed.group.close().unwrap();
    assert_eq!(closed.controls.stored().as_deref(), Some("x"));
    assert_eq!(
        Arc::strong_count(&closed.controls),
        1,
        "closing the group should drop its state machine"
    );
    assert!(matches!(kind(closed.group.read("")), ErrorKind::Misuse | ErrorKind::CannotContinue));
    assert!(cluster.host(1).metrics().groups.iter().all(|status| status.group != PROBES));

    index_of(&others[0], "y");
    cluster.write(1, "b");
    let reopened = cluster.probe_with(1, closed.controls);
    assert_eq!(commands(&reopened.group), "x y");
    assert_eq!(reopened.controls.apply.passed(), 2, "each command should be applied exactly once");
    assert_eq!(
        kind(closed.group.delete()),
        ErrorKind::Misuse,
        "a handle from before the close should not reach the reopened group"
    );
}

#[test]
fn calls_on_a_closed_groups_old_handle_fail_while_the_group_is_reopening() {
    let (cluster, controls) = (Cluster::founded(&[1]), Arc::<Controls>::default());
    let old = cluster.probe(1).group;
    index_of(&old, "x");
    old.snapshot().unwrap();
    old.close().unwrap();
    let held = controls.restore.hold();
    let opening = cluster.host(1).group_async(PROBES, Probe::boxed(&controls));
    held.wait_for_a_call();
    let (read, command) = (old.read_fn_async(|| 7), old.propose_async("y"));
    drop(held);
    assert_eq!([kind(read.wait()), kind(command.wait())], [ErrorKind::Misuse; 2]);
    assert_eq!(commands(&opening.wait().unwrap()), "x");
}

#[test]
fn closing_a_group_fails_its_pending_calls() {
    let cluster = Cluster::founded(&[1]);
    let group = cluster.group(1).with_timeout(Duration::from_secs(3600));
    let term = group.watch_leadership(0).unwrap();
    let (newer, local) = (group.wait_for_newer_async(9), group.local(9).read_async(""));
    let watch = group.watch_leadership_async(term);
    group.close().unwrap();
    assert!(newer.wait().is_err() && local.wait().is_err());
    assert_ne!(watch.wait(), Ok(term));
}

#[test]
fn a_deleted_group_stays_deleted_after_a_restart_and_others_keep_their_data() {
    let mut cluster = Cluster::founded(&[1]);
    let deleted = cluster.probe(1);
    index_of(&deleted.group, "gone");
    deleted.group.snapshot().unwrap();
    index_of(&deleted.group, "gone");
    deleted.group.delete().unwrap();
    assert_eq!(Arc::strong_count(&deleted.controls), 1, "deleting should drop the state machine");
    cluster.restart(1);
    assert_eq!(cluster.list(1), "a");
    let controls = Arc::<Controls>::default();
    let reopened = cluster.host(1).group(PROBES, Probe::boxed(&controls)).unwrap();
    assert_times_out(reopened.with_timeout(IN_VAIN).propose("new"));
    assert_eq!([controls.restore.passed(), controls.apply.passed()], [0, 0]);
}

#[test]
fn opening_a_group_succeeds_if_the_member_learns_of_its_removal_while_restoring() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    let groups = [1, 2, 3].map(|host| open(cluster.host(host), 2..=3));
    for group in &groups[2] {
        index_of(group, "x");
        group.snapshot().unwrap();
    }
    cluster.stop(3);
    groups[0][1].remove_member(3).unwrap();
    cluster.start(3);
    let controls = Arc::<Controls>::default();
    let held = controls.restore.hold();
    let opening =
        cluster.host(3).groups_async([new_group(2), NewGroup::new(3, Probe::boxed(&controls))]);
    let is_stopped = |status: &Status| status.stopped.is_some();
    wait_for("the news", || cluster.host(3).metrics().groups.iter().any(is_stopped));
    drop(held);
    let opened = opening.wait().unwrap();
    assert_eq!(commands(&opened[0]), "x");
    // The example store-axum exits if the reason begins with these words.
    let reason = opened[1].status().stopped.unwrap();
    assert!(reason.starts_with("this host was removed"), "{reason}");
    cluster.wait_for_event("was removed");
}

#[test]
fn leaders_spread_evenly_over_the_hosts_that_are_up() {
    const IDS: RangeInclusive<u64> = 2..=12;
    let mut cluster = Cluster::founded_with(&[1, 2, 3], |options| options.balance_leaders = true);
    let groups: BTreeMap<_, _> = [1, 2, 3].map(|host| (host, open(cluster.host(host), IDS))).into();
    let wait_for_balance = |cluster: &Cluster| {
        wait_for("even shares", || {
            let leaders = leaders(cluster);
            let share = 12 / leaders.len();
            leaders.iter().sum::<usize>() == 12 && leaders.iter().all(|n| n.abs_diff(share) <= 1)
        });
    };
    groups[&1].iter().for_each(|group| assert_eq!(index_of(group, "x"), 1));
    wait_for_balance(&cluster);
    cluster.stop(3);
    wait_for_balance(&cluster);
    cluster.start(3);
    open(cluster.host(3), IDS);
    wait_for_balance(&cluster);
}

#[test]
fn closing_a_host_first_hands_over_the_leadership_of_all_its_groups() {
    let mut engines = Engines::founded_with(3, 8, |_| {});
    let close = engines.ask_in(0, 1, Ask::CloseHost);
    engines.wait(close).unwrap();
    let groups = &engines.sides[&1].outside.metrics.groups;
    let moved = groups.iter().filter(|status| matches!(status.leader, Some(2 | 3)));
    assert_eq!(moved.count(), 8);
}

#[test]
fn concurrent_snapshots_of_many_groups_are_limited() {
    let (cluster, controls) = (Cluster::founded(&[1]), Arc::<Controls>::default());
    let groups = (2..=101).map(|id| NewGroup::new(id, Probe::boxed(&controls)));
    let groups = cluster.host(1).groups(groups).unwrap();
    let writes: Vec<_> = groups.iter().map(|group| group.propose_async("x")).collect();
    writes.into_iter().for_each(|write| drop(write.wait().unwrap()));
    let held = controls.save.hold();
    let snapshots: Vec<_> = groups.iter().map(Group::snapshot_async).collect();
    held.wait_for_a_call();
    cluster.write(1, "b");
    assert!(controls.save.blocked() <= 16, "{} saves at once", controls.save.blocked());
    drop(held);
    snapshots.into_iter().for_each(|snapshot| assert!(snapshot.wait().is_ok()));
    assert_eq!(controls.save.passed(), 100);
}
