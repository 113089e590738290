//! A restored group serves nothing until a majority of its hosts has accepted their invitations.

use std::collections::BTreeMap;
use std::sync::Arc;

use raftcore_host::engine::{Ask, CommandKind, add_member};
use raftcore_host::{ErrorKind, FirstStart, Options, restore_backup_on};
use raftcore_log::{Folder, PowerLoss, SimDisk};

use crate::backups::backup_of;
use crate::engines::{CALL_TIMEOUT, Engines};
use crate::operator::write;
use crate::pair::ELECTION_TIMEOUT;
use crate::support::{Cluster, free_address};

const CAUSE: &str = "the restored group waits for a majority of its hosts";

/// Restores the command "a" for hosts 1 to `hosts`, and starts host 1. `deadline` is the first line
/// of the snapshot, from which a `Probe` reads the time of its timer.
fn restored_with(hosts: u64, deadline: &str, is_on_demand: bool) -> Engines {
    let old = Cluster::started(&[1]);
    write(old.group(1), [deadline, "a"]);
    let members: Vec<_> = (1..=hosts).map(|id| (id, format!("host-{id}:1"))).collect();
    let mut options = Options::new(1, members.clone());
    (options.election_timeout, options.first_start) = (ELECTION_TIMEOUT, FirstStart::Join);
    (options.log.segment_bytes, options.log.reserve_bytes) = (256 << 10, 256 << 10);
    options.snapshots_on_demand = is_on_demand;
    let disk = SimDisk::new(1);
    let folder = Folder::open_on(Arc::new(disk.clone()), &options.log).unwrap();
    restore_backup_on(&mut &backup_of(old.group(1))[..], &folder, (1, &members), (1, 1)).unwrap();
    drop(folder);
    let disks = BTreeMap::from([(1, disk.restart(PowerLoss::WholeSectors))]);
    let mut engines = Engines::on_disks(options, 1, disks);
    engines.start(1);
    engines.run(5 * ELECTION_TIMEOUT);
    engines
}

fn restored(hosts: u64) -> Engines {
    restored_with(hosts, "none", false)
}

impl Engines {
    fn remove(&mut self, host: u64) {
        let call = self.ask(1, Ask::Propose(CommandKind::RemoveMember, host.to_le_bytes().into()));
        self.wait(call).unwrap();
    }

    /// Checks that a command and a read on `host` wait until their timeout, and then say `why`.
    fn assert_holds_calls(&mut self, host: u64, why: &str) {
        let calls = [self.propose(host, "held"), self.ask(host, Ask::read(Vec::new()))];
        let waited = self.run_until(|it| calls.iter().any(|call| it.answer(*call).is_some()));
        assert!(waited >= CALL_TIMEOUT, "{waited:?}: {:?}", calls.map(|it| self.answer(it)));
        for call in calls {
            let error = self.wait(call).unwrap_err();
            assert!(error.kind == ErrorKind::NotAccepted && error.reason.contains(why), "{error}");
        }
        assert!(!self.status(host).is_ready);
    }
}

#[test]
fn a_restored_host_without_a_majority_serves_nothing_and_says_why() {
    let mut engines = restored(3);
    assert!(engines.warnings(1).contains("start hosts [2, 3] on empty folders"));
    engines.assert_holds_calls(1, CAUSE);
    let wait = engines.ask(1, Ask::WaitUntilVoter(2));
    assert!(engines.wait(wait).unwrap_err().reason.contains(CAUSE));
    assert_eq!(engines.status(1).waits_for, [2, 3]);
}

#[test]
fn a_group_that_is_restored_for_one_host_serves_at_once() {
    let mut engines = restored(1);
    assert_eq!((engines.commands(1), engines.warnings(1)), ("a".to_owned(), String::new()));
}

/// Waits until hosts 1 and 2 show exactly these hosts, all as voters.
fn await_voters(engines: &mut Engines, hosts: &[u64]) {
    let shows = |engines: &Engines, host| {
        let members = &engines.status(host).members;
        members.iter().map(|it| (it.host, it.is_voter)).eq(hosts.iter().map(|it| (*it, true)))
    };
    engines.run_until(|engines| shows(engines, 1) && shows(engines, 2));
}

#[test]
fn the_other_hosts_get_the_restored_snapshot_and_nobody_saves_the_state() {
    for is_on_demand in [false, true] {
        let mut engines = restored_with(3, "none", is_on_demand);
        engines.start(2);
        engines.write(1, "b");
        engines.run_until(|engines| engines.status(2).is_ready);
        engines.start(3);
        await_voters(&mut engines, &[1, 2, 3]);
        assert_eq!([1, 2, 3].map(|host| engines.saves(host)), [0; 3], "{is_on_demand}");

        engines.stop_all();
        [2, 3].into_iter().for_each(|host| engines.start(host));
        assert_eq!([2, 3].map(|host| engines.commands(host)), ["a b", "a b"]);
    }
}

#[test]
fn the_restored_snapshot_leaves_no_trace_of_a_host_that_was_removed_before_it_joined() {
    let mut engines = restored(3);
    engines.remove(3);
    engines.start(2);
    await_voters(&mut engines, &[1, 2]);
    // A host that the restore did not list gets the same snapshot.
    engines.start(4);
    engines.add_member(1, 4);
    await_voters(&mut engines, &[1, 2, 4]);
    let transfer = engines.ask(1, Ask::Transfer(4));
    engines.wait(transfer).unwrap();
    engines.write(4, "b");
    await_voters(&mut engines, &[1, 2, 4]);
    assert_eq!((engines.commands(2), engines.saves(1)), ("a b".to_owned(), 0));
}

#[test]
fn held_calls_are_served_when_a_majority_has_accepted_and_before_it_has_the_state() {
    let mut engines = restored(3);
    let calls = [engines.ask(1, Ask::read(Vec::new())), engines.propose(1, "b")];
    engines.start(2);
    engines.run_until(|it| it.status(1).waits_for.is_empty());
    engines.stop(2);
    calls.into_iter().for_each(|call| drop(engines.wait(call).unwrap()));
    assert_eq!(engines.commands(1), "a b");
    assert!(engines.status(1).is_ready && !engines.status(1).members[1].is_voter);
}

#[test]
fn two_of_five_hosts_serve_nothing_even_after_a_restart_of_the_restored_host() {
    let mut engines = restored(5);
    engines.start(2);
    engines.run(5 * ELECTION_TIMEOUT);
    let close = engines.ask(1, Ask::CloseHost);
    engines.wait(close).unwrap();
    engines.stop(1);
    engines.start(1);
    engines.assert_holds_calls(1, CAUSE);
    assert_eq!(engines.status(1).waits_for, [3, 4, 5]);

    engines.start(3);
    engines.run_until(|it| it.status(2).is_ready);
    engines.write(2, "b");
    assert_eq!(engines.commands(3), "a b");
}

#[test]
fn a_host_that_has_accepted_before_the_majority_serves_nothing_and_says_why() {
    for first_start in [FirstStart::Join, FirstStart::Auto] {
        let mut engines = restored(5);
        engines.options.first_start = first_start;
        for _ in 0..2 {
            engines.start(2);
            engines.run(5 * ELECTION_TIMEOUT);
            engines.assert_holds_calls(2, "After a restore, a majority of the hosts must join");
            engines.stop(2);
        }
    }
}

#[test]
fn removals_pass_a_held_command_and_end_the_wait() {
    let mut engines = restored(3);
    let held = engines.propose(1, "b");
    engines.remove(3);
    engines.run(ELECTION_TIMEOUT);
    assert_eq!((engines.answer(held), &engines.status(1).waits_for), (None, &vec![2]));
    engines.remove(2);
    engines.wait(held).unwrap();
}

#[test]
fn learners_neither_end_the_wait_nor_prolong_it() {
    let mut engines = restored(3);
    for host in 4..=8 {
        let command = add_member(host, &format!("host-{host}:1"));
        let call = engines.ask(1, Ask::Propose(CommandKind::AddLearner, command));
        engines.wait(call).unwrap();
    }
    (4..=8).for_each(|host| engines.start(host));
    engines.assert_holds_calls(1, "start hosts [2, 3]");

    let mut engines = restored(3);
    let call = engines.ask(1, Ask::Propose(CommandKind::AddLearner, add_member(4, "host-4:1")));
    engines.wait(call).unwrap();
    engines.start(2);
    engines.write(1, "b");
}

#[test]
fn the_wait_does_not_return_with_added_hosts_or_after_a_restart() {
    let mut engines = restored(2);
    engines.remove(2);
    [3, 4].into_iter().for_each(|host| engines.add_member(1, host));
    engines.write(1, "b");
    let snapshot = engines.ask(1, Ask::Snapshot);
    engines.wait(snapshot).unwrap();
    engines.stop(1);
    engines.start(1);
    assert_eq!(engines.commands(1), "a b");
}

#[test]
fn timers_and_leader_tasks_wait_for_the_majority() {
    let mut engines = restored_with(3, "1", false);
    let leads = engines.ask(1, Ask::WatchLeadership(0));
    engines.run(5 * ELECTION_TIMEOUT);
    assert_eq!((engines.answer(leads), engines.controls[&1].deadlines.passed()), (None, 0));
    engines.start(2);
    engines.wait(leads).unwrap();
    engines.run_until(|it| it.controls[&1].deadlines.passed() == 1);
}

#[test]
fn a_waiting_host_serves_local_reads_and_local_backups() {
    let mut new = Cluster::new(&[1, 2, 3]);
    new.restore(&backup_of(Cluster::founded(&[1]).group(1))[..]).unwrap();
    new.start(1);
    let local = new.group(1).local(0);
    assert_eq!(local.read(""), Ok(b"a".to_vec()));
    assert_eq!(local.backup(&mut Vec::new()), Ok(1));
}

#[test]
fn hosts_that_were_listed_wrongly_can_be_replaced_during_the_wait() {
    let mut new = Cluster::new(&[1, 2, 3, 4, 5]);
    new.restore(&backup_of(Cluster::founded(&[1]).group(1))[..]).unwrap();
    new.members = vec![1];
    new.start(1);
    for (old, host) in [(2, 2), (3, 6)] {
        new.addresses.insert(host, free_address());
        new.start(host);
        new.group(1).replace_member(old, host, &new.addresses[&host]).unwrap();
    }
    new.wait_for_voters(1, &[1, 2, 6]);
    assert_eq!(new.list(6), "a");
}
