//! A host may act as a member of a group only if it runs on the right data folder. These tests
//! check that rule in virtual time. They cover initial members, outdated copies of a data folder,
//! and hosts that are removed and added again.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, add_member};
use raftcore_host::{FirstStart, Options, Status, recover_lost_quorum_on};
use raftcore_log::{Folder, SimDisk};

use crate::engines::{Call, Engines};
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::{Controls, Probe};

/// The id of a second group, which the tests open after the cluster's first group.
const SECOND: u64 = 2;

fn open_second(engines: &mut Engines, host: u64, founders: &[u64]) {
    let members: BTreeMap<_, _> = founders.iter().map(|id| (*id, format!("host-{id}:1"))).collect();
    let (machine, members) = (Probe::boxed(&Arc::<Controls>::default()), Some(Box::new(members)));
    let call = engines.ask_in(SECOND, host, Ask::Open { machine, members });
    engines.wait(call).unwrap();
}

fn close_second(engines: &mut Engines, host: u64, deletes: bool) {
    let call = engines.ask_in(SECOND, host, Ask::CloseGroup { deletes });
    engines.wait(call).unwrap();
}

fn propose_in_second(engines: &mut Engines, host: u64, command: &str) -> Call {
    engines.ask_in(SECOND, host, Ask::Propose(CommandKind::Plain, command.into()))
}

fn write_in_second(engines: &mut Engines, host: u64, command: &str) {
    let call = propose_in_second(engines, host, command);
    engines.wait(call).unwrap();
}

fn second(engines: &Engines, host: u64) -> &Status {
    let groups = &engines.sides[&host].outside.metrics.groups;
    groups.iter().find(|status| status.group == SECOND).unwrap()
}

fn votes(status: &Status) -> bool {
    status.members.iter().any(|member| member.member == status.member && member.is_voter)
}

fn remove(engines: &mut Engines, host: u64) {
    let call = engines.ask(1, Ask::Propose(CommandKind::RemoveMember, host.to_le_bytes().into()));
    engines.wait(call).unwrap();
}

/// Builds a stopped cluster of three hosts with two groups. In the second group, host 1 has the
/// command "paid" and host 2 does not. Host 3 is rolled back to a copy of its data folder from
/// before the second group existed. The other hosts refuse that outdated copy. A quorum recovery
/// then lifts that refusal.
fn with_recovered_copy(founders: &[u64]) -> Engines {
    let mut engines = Engines::founded(3);
    let copy = engines.disks[&3].copy();
    (1..=3).for_each(|host| open_second(&mut engines, host, founders));
    for host in 1..=3 {
        let add = Ask::Propose(CommandKind::AddMember, add_member(host, &format!("host-{host}:1")));
        engines.ask_in(SECOND, founders[0], add);
    }
    engines.run_until(|engines| (1..=3).all(|host| votes(second(engines, host))));
    engines.run(2 * ELECTION_TIMEOUT);
    engines.stop(2);
    write_in_second(&mut engines, 1, "paid");

    recover_copy(&mut engines, copy, &[1, 2, 3]);
    engines
}

/// Runs host 3 on `copy`, an outdated copy of its data folder, until its peers refuse it. Then
/// stops all hosts, and runs a quorum recovery on the hosts in `survivors`.
fn recover_copy(engines: &mut Engines, copy: SimDisk, survivors: &[u64]) {
    engines.stop(3);
    engines.disks.insert(3, copy);
    engines.controls.remove(&3);
    engines.start(3);
    engines.run_until(|engines| engines.sides[&3].engine.stopped().is_some());
    let running: Vec<u64> = engines.sides.keys().copied().collect();
    running.into_iter().for_each(|host| engines.stop(host));
    let open = |host: &u64| {
        Folder::open_on(Arc::new(engines.disks[host].clone()), &engines.options.log).unwrap()
    };
    let folders: Vec<Folder> = survivors.iter().map(open).collect();
    let paths = vec![Path::new("folder"); folders.len()];
    assert_eq!(recover_lost_quorum_on(&folders, &paths, &mut || (7, 7)).unwrap(), []);
}

#[test]
fn a_host_with_rolled_back_data_stops_a_group_that_the_recovery_left_out() {
    let mut engines = Engines::founded(5);
    let copy = engines.disks[&3].copy();
    [1, 3].into_iter().for_each(|host| open_second(&mut engines, host, &[1, 3]));
    write_in_second(&mut engines, 1, "paid");
    recover_copy(&mut engines, copy, &[2, 3, 4, 5]);
    for host in [1, 3] {
        engines.start(host);
        open_second(&mut engines, host, &[1, 3]);
    }
    engines.run(5 * ELECTION_TIMEOUT);
    let status = second(&engines, 3);
    assert_eq!(status.member, 0);
    assert!(status.stopped.as_ref().is_some_and(|it| it.contains("no longer has")), "{status:?}");
}

#[test]
fn a_host_with_rolled_back_data_does_not_vote_in_a_group_it_forgot() {
    for founders in [&[1, 2, 3][..], &[1, 2]] {
        let mut engines = with_recovered_copy(founders);
        for host in [2, 3] {
            engines.start(host);
            open_second(&mut engines, host, founders);
        }
        let call = propose_in_second(&mut engines, 2, "other");
        assert!(engines.wait(call).is_err());

        engines.start(1);
        open_second(&mut engines, 1, founders);
        let is_lost = |status: &Status| status.members.iter().any(|it| it.host == 3 && it.is_lost);
        engines.run_until(|engines| is_lost(second(engines, 1)));
        assert_eq!(second(&engines, 3).member, 0);
        engines.ask_in(SECOND, 1, Ask::Propose(CommandKind::AddMember, add_member(3, "host-3:1")));
        engines.run_until(|engines| votes(second(engines, 3)));
        let read = engines.ask_in(SECOND, 3, Ask::read(Vec::new()));
        assert_eq!(engines.wait(read).unwrap(), b"paid");
    }
}

#[test]
fn a_host_with_rolled_back_data_does_not_recreate_a_group_it_forgot() {
    let mut engines = with_recovered_copy(&[3]);
    engines.start(3);
    open_second(&mut engines, 3, &[3]);
    let call = propose_in_second(&mut engines, 3, "other");
    let reason = engines.wait(call).unwrap_err().reason;
    assert!(reason.contains("add_member"), "{reason}");
}

#[test]
fn an_accepted_invitation_to_join_a_group_survives_a_restart() {
    let mut engines = Engines::founded(3);
    engines.start(4);
    // Host 4 accepts the leader's invitation to join. The leader then appends an entry with the id
    // of host 4's data folder, but cannot commit it, because the replies of hosts 2 and 3 are held
    // back.
    engines.add_member(1, 4);
    [2, 3].into_iter().for_each(|host| engines.hold(host, 1, true));
    let last = engines.status(1).last;
    engines.run_until(|engines| engines.status(1).last > last);
    engines.stop(4);
    [2, 3].into_iter().for_each(|host| engines.hold(host, 1, false));
    engines.run(ELECTION_TIMEOUT);
    engines.start(4);
    engines.run_until(|engines| votes(engines.status(4)));
}

#[test]
fn a_host_that_lists_too_few_initial_members_waits_until_its_list_is_corrected() {
    for shorter in [&[1][..], &[1, 2]] {
        let mut engines = Engines::founded(3);
        engines.options.first_start = FirstStart::Auto;
        for host in [3, 2, 1] {
            engines.stop(host);
            engines.start(host);
            let founders = if shorter.contains(&host) { shorter } else { &[1, 2, 3] };
            open_second(&mut engines, host, founders);
        }
        let call = propose_in_second(&mut engines, 1, "alone");
        let reason = engines.wait(call).unwrap_err().reason;
        assert!(reason.contains("founds the group with hosts [1, 2, 3]"), "{reason}");
        for &host in shorter {
            close_second(&mut engines, host, false);
        }
        for &host in shorter {
            open_second(&mut engines, host, &[1, 2, 3]);
        }
        write_in_second(&mut engines, 3, "together");
    }
}

#[test]
fn a_founder_on_a_network_waits_long_enough_for_a_repeated_dial() {
    for (address, first_start, timeout_millis, wait_millis) in [
        ("host-1:1", FirstStart::Found, 300, 2500),
        ("host-1:1", FirstStart::Found, 2000, 5000),
        ("127.0.0.1:1", FirstStart::Auto, 300, 750),
        ("127.0.0.1:1", FirstStart::Found, 300, 0),
    ] {
        let [timeout, wait] = [timeout_millis, wait_millis].map(Duration::from_millis);
        let mut options = Options::new(1, [(1, address)]);
        (options.election_timeout, options.first_start) = (timeout, first_start);
        (options.log.segment_bytes, options.log.reserve_bytes) = (256 << 10, 256 << 10);
        let mut engines = Engines::on_disks(options, 1, BTreeMap::new());
        engines.start(1);
        let took = engines.run_until(|engines| engines.status(1).member != 0);
        assert!((wait..wait + timeout / 2).contains(&took), "{address}: {took:?}");
    }
}

#[test]
fn a_group_starts_only_once_the_hosts_list_the_same_initial_members() {
    let mut engines = Engines::founded(2);
    engines.options.first_start = FirstStart::Auto;
    engines.stop(1);
    engines.start(1);
    open_second(&mut engines, 1, &[1]);
    engines.run(ELECTION_TIMEOUT);
    open_second(&mut engines, 2, &[1, 2]);
    engines.run(5 * ELECTION_TIMEOUT);
    assert_eq!(second(&engines, 1).member, 0);
    close_second(&mut engines, 2, false);
    open_second(&mut engines, 2, &[1]);
    write_in_second(&mut engines, 1, "alone");
}

#[test]
fn a_group_that_was_deleted_before_its_first_start_can_be_created_again() {
    let mut engines = Engines::founded(3);
    open_second(&mut engines, 1, &[1, 9]);
    close_second(&mut engines, 1, true);
    (1..=3).for_each(|host| open_second(&mut engines, host, &[1, 2, 3]));
    write_in_second(&mut engines, 1, "first");
}

#[test]
fn a_host_that_was_removed_and_added_while_down_rejoins_when_it_starts() {
    for (is_durable, is_compacted) in [(true, false), (true, true), (false, false), (false, true)] {
        let mut engines = Engines::founded(3);
        engines.write(1, "a");
        let snapshot = engines.ask(3, Ask::Snapshot);
        engines.wait(snapshot).unwrap();
        engines.write(3, "b");
        engines.stop(3);
        remove(&mut engines, 3);
        for command in ["c", "d"] {
            engines.write(1, command);
            if is_compacted {
                let snapshot = engines.ask(1, Ask::Snapshot);
                engines.wait(snapshot).unwrap();
            }
        }
        engines.add_member(1, 3);
        if !is_durable {
            engines.controls.insert(3, Arc::default());
        }
        engines.start(3);
        let early = engines.ask(3, Ask::read(Vec::new()));
        engines.run_until(|engines| engines.status(3).member == 4 && votes(engines.status(3)));
        assert_eq!(engines.wait(early).unwrap(), b"a b c d");
        engines.write(3, "e");

        // Check that host 3 also works after a restart. Its state machine's database may still hold
        // the member number (Raft node id) that host 3 had before it was removed.
        engines.stop(3);
        engines.start(3);
        assert_eq!(engines.commands(3), "a b c d e");
    }
}

#[test]
fn a_late_notice_of_removal_does_not_keep_a_host_from_being_added_again() {
    let mut removals = 0;
    for rounds in 0..12 {
        let mut engines = Engines::founded(4);
        engines.write(1, "a");
        engines.stop(3);
        remove(&mut engines, 3);
        engines.run(ELECTION_TIMEOUT);
        // Host 2 has seen the removal of host 3. Cut host 2 off from hosts 1 and 3, so that it does
        // not learn that host 3 is added again.
        [[1, 2], [2, 3]].into_iter().for_each(|hosts| engines.part(hosts));
        engines.add_member(1, 3);
        engines.start_without_groups(3);
        engines.run(2 * ELECTION_TIMEOUT);
        engines.hold_all();
        engines.open_groups(3);
        (0..rounds).for_each(|_| engines.pass_one_round());
        engines.parted = vec![[1, 2]];
        engines.part([1, 3]);
        (0..100).for_each(|_| engines.pass_one_round());
        removals += u32::from(engines.status(3).stopped.is_some());

        engines.stop_all();
        engines.parted.clear();
        engines.controls.remove(&3);
        (1..=4).for_each(|host| engines.start(host));
        engines.run_until(|engines| engines.status(3).member == 5 && votes(engines.status(3)));
    }
    assert!(
        (1..12).contains(&removals),
        "host 3 should stop as removed in some of the 12 timings but not all, got {removals}"
    );
}

#[test]
fn a_host_that_was_removed_while_it_was_down_learns_of_its_removal() {
    let mut engines = Engines::founded(3);
    engines.stop(3);
    remove(&mut engines, 3);
    engines.start(3);
    engines.run_until(|engines| engines.status(3).stopped.is_some());
}

#[test]
fn a_host_keeps_its_database_when_its_raft_node_id_changes_twice() {
    let mut engines = Engines::founded(3);
    engines.write(3, "a");
    let snapshot = engines.ask(3, Ask::Snapshot);
    engines.wait(snapshot).unwrap();
    for member in [4, 5] {
        engines.stop(3);
        remove(&mut engines, 3);
        engines.add_member(1, 3);
        engines.start(3);
        engines.run_until(|engines| engines.status(3).member == member && votes(engines.status(3)));
    }
    engines.stop(3);
    engines.start(3);
    assert_eq!(engines.commands(3), "a");
}

#[test]
fn a_rolled_back_host_can_rejoin_a_group_that_skipped_a_failing_command() {
    let founders = &[1, 2, 3];
    let mut engines = with_recovered_copy(founders);
    let start = |engines: &mut Engines, host| {
        engines.start(host);
        open_second(engines, host, founders);
    };
    [1, 2].into_iter().for_each(|host| start(&mut engines, host));
    write_in_second(&mut engines, 1, "a");
    propose_in_second(&mut engines, 1, "fail");
    engines.run(3 * ELECTION_TIMEOUT);
    let failed = |host| Some((host, second(&engines, host).failed_command?));
    let (host, command) = [1, 2].into_iter().find_map(failed).unwrap();
    let skip = engines.ask_in(SECOND, host, Ask::SkipCommand(command));
    engines.wait(skip).unwrap();
    [1, 2].into_iter().for_each(|host| engines.stop(host));
    (1..=3).for_each(|host| start(&mut engines, host));
    write_in_second(&mut engines, 1, "b");
    engines.ask_in(SECOND, 1, Ask::Propose(CommandKind::AddMember, add_member(3, "host-3:1")));
    engines.run_until(|engines| votes(second(engines, 3)));
}
