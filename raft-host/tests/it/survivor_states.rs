//! Tests of recovery from a lost quorum, in virtual time. They cover surviving hosts in every
//! state, damaged files, and interrupted recoveries.

use std::path::Path;
use std::sync::Arc;

use raftcore::Storage;
use raftcore_host::engine::{Ask, CommandKind, Engine, add_member, stored_groups};
use raftcore_host::{
    Error, RecoveryAction, RecoveryPlan, inspect_survivor_on, recover_lost_quorum_on,
    recover_survivor_on,
};
use raftcore_log::{Disk, Folder, PowerLoss, SimDisk, subfolder};

use crate::engines::Engines;
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::{Controls, Probe};
use RecoveryAction::{Continue, Keep, Leave, LeaveOut};

fn random_and_time() -> (u64, u64) {
    (77, 1 << 40)
}

fn actions(plan: &RecoveryPlan) -> Vec<RecoveryAction> {
    plan.steps.iter().map(|step| step.action).collect()
}

impl Engines {
    fn open_on(&self, disk: Arc<dyn Disk>) -> Result<Folder, Error> {
        let mut options = self.options.log.clone();
        options.allows_lost_snapshots = true;
        Ok(Folder::open_on(disk, &options)?)
    }

    fn survivor(&self, host: u64) -> Result<Folder, Error> {
        self.open_on(Arc::new(self.disks[&host].clone()))
    }

    fn report(&self, host: u64) -> String {
        inspect_survivor_on(&self.survivor(host).unwrap()).unwrap()
    }

    fn recover(&self, host: u64, reports: &str) -> Result<RecoveryPlan, Error> {
        recover_survivor_on(&self.survivor(host)?, &[reports], &[], Some(&mut random_and_time))
    }

    fn recover_group(&self, host: u64, reports: &str, group: u64) -> Result<RecoveryPlan, Error> {
        recover_survivor_on(&self.survivor(host)?, &[reports], &[group], Some(&mut random_and_time))
    }

    /// Replaces a host's folder with its subfolder `copy`.
    fn put_back(&mut self, host: u64, copy: &str) {
        let from = subfolder(Arc::new(self.disks[&host].clone()), copy).unwrap();
        let to = SimDisk::new(5);
        for name in from.list().unwrap() {
            let file = from.open(&name).unwrap();
            let mut bytes = vec![0; file.bytes().unwrap() as usize];
            file.read(0, &mut bytes).unwrap();
            let file = to.create(&name).unwrap();
            file.write(0, &bytes).and_then(|()| file.sync()).unwrap();
        }
        self.disks.insert(host, to);
    }

    /// Stops all hosts at once. The hosts that are not in `survivors` lose their disks, and all
    /// hosts lose their state machine databases.
    fn lose_all_but(&mut self, survivors: &[u64]) {
        self.sides.retain(|host, _| survivors.contains(host));
        self.stop_all();
        self.controls.clear();
        for (host, disk) in self.disks.iter_mut().filter(|(host, _)| !survivors.contains(host)) {
            *disk = SimDisk::new(100 + host);
        }
    }

    /// Stores a snapshot of group 1, and returns the name of its file.
    fn save(&mut self, host: u64) -> String {
        self.commands(host);
        let call = self.ask(host, Ask::Snapshot);
        self.wait(call).unwrap();
        let names = self.disks[&host].list().unwrap().into_iter();
        names.filter(|name| name.ends_with(".snapshot")).max().unwrap()
    }

    fn voters_at(&self, host: u64) -> Vec<u64> {
        let voters = self.status(host).members.iter().filter(|member| member.is_voter);
        voters.map(|member| member.host).collect()
    }

    /// Checks that `host` is the group's only member and has `commands`, before and after a
    /// restart. Then checks that it can add a second member.
    #[track_caller]
    fn assert_works_alone(&mut self, host: u64, commands: &str) {
        for _ in 0..2 {
            self.start(host);
            self.run(5 * ELECTION_TIMEOUT);
            assert_eq!(self.commands(host), commands);
            assert_eq!((self.voters_at(host), self.status(host).members.len()), (vec![host], 1));
            self.stop(host);
        }
        [host, 9].into_iter().for_each(|host| self.start(host));
        self.add_member(host, 9);
        self.run_until(|engines| engines.voters_at(9) == [host, 9]);
        assert_eq!(self.commands(9), commands);
    }
}

/// Returns a cluster with two groups, in which only hosts 1 and 2 of four survive. Host 2 has the
/// newer log of group 1. Also returns the name of host 2's snapshot file.
fn two_of_four() -> (Engines, String) {
    let mut engines = Engines::founded_with(4, 2, |_| {});
    engines.write(1, "a");
    engines.stop(1);
    engines.run(5 * ELECTION_TIMEOUT);
    engines.write(2, "b");
    let snapshot = engines.save(2);
    engines.lose_all_but(&[1, 2]);
    (engines, snapshot)
}

#[test]
fn an_intact_survivor_is_preferred_to_a_newer_one_whose_snapshot_is_damaged_or_lost() {
    let damages: [fn(&SimDisk, &str); 2] =
        [|disk, name| disk.flip_bit(name, 9, 1), |disk, name| disk.remove(name).unwrap()];
    for damage in damages {
        let (mut engines, snapshot) = two_of_four();
        damage(&engines.disks[&2], &snapshot);
        let reports = engines.report(1) + &engines.report(2);
        let [one, two] = [1, 2].map(|host| engines.recover(host, &reports).unwrap());
        assert_eq!((actions(&one), actions(&two)), (vec![Continue, Leave], vec![Leave, Continue]));
        assert!(one.remarks[0].contains("entries that only that log has are lost"), "{one:?}");
        engines.start(2);
        engines.assert_works_alone(1, "a");
    }
}

#[test]
fn a_damaged_member_does_not_count_towards_a_quorum() {
    let mut engines = Engines::founded(3);
    engines.write(1, "a");
    let snapshot = engines.save(2);
    engines.lose_all_but(&[1, 2, 3]);
    engines.disks[&2].flip_bit(&snapshot, 9, 1);
    let [one, two, three] = [1, 2, 3].map(|host| engines.report(host));
    let plan = |host, reports: &[&str]| {
        actions(&RecoveryPlan::of(&engines.survivor(host).unwrap(), reports, &[]).unwrap())
    };
    assert_eq!(plan(1, &[&two]), [Continue]);
    assert_eq!(
        (plan(1, &[&two, &three]), plan(2, &[&one, &two, &three])),
        (vec![Keep], vec![Leave])
    );
}

#[test]
fn recovery_leaves_out_a_group_without_an_intact_copy_and_recovers_the_others() {
    let (engines, snapshot) = two_of_four();
    engines.disks[&2].flip_bit(&snapshot, 9, 1);
    let plan = engines.recover(2, &engines.report(2)).unwrap();
    assert!(plan.remarks[0].contains("recover again, with new reports"), "{plan:?}");
    assert_eq!((actions(&plan), plan.damaged), (vec![LeaveOut, Continue], vec![1]));

    let mut engines = engines;
    engines.disks[&2].flip_bit(&snapshot, 9, 1);
    assert_eq!(actions(&engines.recover(2, &engines.report(2)).unwrap()), [Continue, Keep]);
    engines.assert_works_alone(2, "a b");
}

#[test]
fn a_survivor_with_a_damaged_snapshot_is_recovered_if_its_database_is_newer() {
    let mut engines =
        Engines::founded_with(2, 1, |it| it.persist_interval = Some(ELECTION_TIMEOUT));
    engines.write(1, "a");
    let snapshot = engines.save(1);
    engines.write(1, "b");
    engines.run(2 * ELECTION_TIMEOUT);
    engines.write(1, "c");
    let database = Arc::clone(&engines.controls[&1]);
    engines.lose_all_but(&[1]);
    engines.controls.insert(1, database);
    engines.disks[&1].flip_bit(&snapshot, 9, 1);
    assert_eq!(actions(&engines.recover(1, &engines.report(1)).unwrap()), [Continue]);
    engines.assert_works_alone(1, "a b c");
}

#[test]
fn survivor_counts_for_quorum_if_its_database_is_newer_than_its_damaged_snapshot() {
    let mut engines =
        Engines::founded_with(3, 1, |it| it.persist_interval = Some(ELECTION_TIMEOUT));
    engines.write(1, "a");
    let snapshot = engines.save(1);
    engines.stop(2);
    engines.write(1, "b");
    engines.run(2 * ELECTION_TIMEOUT);
    engines.write(1, "c");
    let database = Arc::clone(&engines.controls[&1]);
    engines.lose_all_but(&[1, 2]);
    engines.controls.insert(1, database);
    engines.disks[&1].flip_bit(&snapshot, 9, 1);
    let reports = engines.report(1) + &engines.report(2);
    let [one, two] = [1, 2].map(|host| engines.recover(host, &reports).unwrap());
    assert_eq!((actions(&one), actions(&two)), (vec![Keep], vec![Keep]));
    assert!(one.remarks[0].contains("newer than the snapshot: keep that"), "{one:?}");
    [1, 2].into_iter().for_each(|host| engines.start(host));
    engines.run(5 * ELECTION_TIMEOUT);
    assert_eq!(engines.commands(2), "a b c");
}

#[test]
fn recovery_plan_also_re_adds_a_lost_host_to_groups_that_kept_their_quorum() {
    let mut engines = Engines::founded_with(3, 2, |_| {});
    let snapshot = engines.save(2);
    engines.lose_all_but(&[1, 2]);
    let rejoining = |engines: &Engines| {
        let plan =
            RecoveryPlan::of(&engines.survivor(1).unwrap(), &[&engines.report(2)], &[]).unwrap();
        plan.rejoining.iter().map(|it| (it.group, it.host)).collect::<Vec<_>>()
    };
    assert_eq!(
        rejoining(&engines),
        [],
        "both groups still have a quorum, so the plan should not treat host 3 as lost and add it \
         again"
    );
    engines.disks[&2].flip_bit(&snapshot, 9, 1);
    assert_eq!(rejoining(&engines), [(1, 2), (1, 3), (2, 3)]);
}

#[test]
fn stored_groups_lists_a_group_abandoned_by_recovery_until_the_group_is_deleted() {
    let (mut engines, _) = two_of_four();
    let reports = engines.report(1) + &engines.report(2);
    assert_eq!(actions(&engines.recover(1, &reports).unwrap()), [Leave, Leave]);
    assert_eq!(stored_groups(&engines.survivor(1).unwrap()), [1, 2]);
    engines.start(1);
    let call = engines.ask(1, Ask::CloseGroup { deletes: true });
    engines.wait(call).unwrap();
    engines.stop(1);
    assert_eq!(stored_groups(&engines.survivor(1).unwrap()), [2]);
}

#[test]
fn recovery_leaves_out_a_half_bootstrapped_group_and_recovers_the_other_group() {
    let mut engines = Engines::founded(2);
    engines.write(1, "a");
    engines.ask_in(2, 1, Ask::open(Probe::boxed(&Controls::durable())));
    engines.write(1, "b");
    engines.lose_all_but(&[1]);
    let plan = engines.recover(1, &engines.report(1)).unwrap();
    assert_eq!(actions(&plan), [Continue, LeaveOut]);
    assert!(plan.remarks[0].starts_with("Group 2 is left out"), "{plan:?}");
    engines.assert_works_alone(1, "a b");
}

#[test]
fn recovery_from_an_outdated_folder_drops_a_partly_created_group() {
    const FOUNDERS: u64 = 2;
    let mut engines = Engines::founded(2);
    let open = engines.ask_in(2, 2, Ask::open(Probe::boxed(&Controls::durable())));
    engines.wait(open).unwrap();
    engines.write(2, "a");
    engines.stop(2);
    let old = engines.disks[&2].copy();
    engines.start(2);
    engines.run(5 * ELECTION_TIMEOUT);
    engines.write(2, "b");
    engines.stop(2);
    engines.disks.insert(2, old);
    engines.controls.remove(&2);
    engines.start(2);
    engines.run(5 * ELECTION_TIMEOUT);
    engines.lose_all_but(&[2]);
    let has_founding = |engines: &Engines| {
        let storage = engines.survivor(2).unwrap().group(2);
        storage.is_ok_and(|it| it.records().unwrap().iter().any(|(key, _)| *key == FOUNDERS))
    };
    assert!(!starts(&engines, 2) && has_founding(&engines));
    assert_eq!(actions(&engines.recover(2, &engines.report(2)).unwrap()), [Continue, LeaveOut]);
    assert!(!has_founding(&engines));
    engines.assert_works_alone(2, "a");
}

#[test]
fn a_recovery_can_be_redone_from_the_safety_copy_that_it_made() {
    let (mut engines, snapshot) = two_of_four();
    let (one, two) = (engines.report(1), engines.report(2));
    engines.disks[&2].flip_bit(&snapshot, 9, 1);
    let copy = engines.recover(1, &(one.clone() + &two)).unwrap().set_aside.unwrap();
    for reports in [one.clone() + &two, one.clone()] {
        let error = engines.recover(2, &reports).unwrap_err();
        assert!(error.reason.contains("group 1 is damaged here"), "{error}");
    }

    let reports = one + &engines.report(2);
    assert!(
        engines.recover(1, &reports).unwrap_err().reason.contains("with its subfolder set-aside-1")
    );
    engines.put_back(1, &copy);
    assert!(!starts(&engines, 1));
    assert_eq!(actions(&engines.recover(1, &reports).unwrap()), [Continue, Leave]);
    engines.assert_works_alone(1, "a");
}

#[test]
fn a_complete_recovery_can_be_redone_if_the_chosen_survivor_is_damaged_before_it_starts() {
    let (mut engines, snapshot) = two_of_four();
    let one = engines.report(1);
    let reports = one.clone() + &engines.report(2);
    let [first, second] = [1, 2].map(|host| engines.recover(host, &reports).unwrap());
    assert_eq!(actions(&second), [Continue, Continue]);
    engines.disks[&2].flip_bit(&snapshot, 9, 1);

    let reports = one + &engines.report(2);
    engines.put_back(1, &first.set_aside.unwrap());
    assert_eq!(actions(&engines.recover(1, &reports).unwrap()), [Continue, Leave]);
    assert_eq!(actions(&engines.recover(2, &reports).unwrap()), [Leave]);
    assert!(engines.recover(2, &reports).unwrap().is_repetition);
    engines.start(2);
    let write = engines.ask_in(2, 2, Ask::Propose(CommandKind::Plain, "c".into()));
    engines.wait(write).unwrap();
    engines.assert_works_alone(1, "a");
}

#[test]
fn groups_are_recovered_one_by_one_from_the_same_reports() {
    let (mut engines, _) = two_of_four();
    let reports = engines.report(1) + &engines.report(2);
    let error = engines.recover_group(1, &reports, 3).unwrap_err();
    assert!(error.reason.contains("no survivor is a member of group 3"), "{error}");
    for group in [2, 1] {
        for (host, action) in [(1, Leave), (2, Continue)] {
            let other = format!("group {} ", 3 - group);
            let line = |it: String| it.lines().find(|it| it.starts_with(&other)).map(str::to_owned);
            let before = line(engines.report(host));
            let plan = engines.recover_group(host, &reports, group).unwrap();
            assert_eq!((actions(&plan), plan.is_repetition), (vec![action], false));
            assert_eq!(line(engines.report(host)), before);
            assert!(engines.recover_group(host, &reports, group).unwrap().is_repetition);
        }
    }
    engines.assert_works_alone(2, "a b");
}

#[test]
fn a_recovery_of_one_group_can_be_repeated_widened_and_redone() {
    let (mut engines, snapshot) = two_of_four();
    let reports = engines.report(1) + &engines.report(2);
    engines.recover_group(2, &reports, 1).unwrap();
    assert_eq!(engines.recover(2, &reports).unwrap().steps[0].group, 2);
    assert!(engines.recover_group(2, &reports, 1).unwrap().is_repetition);

    engines.disks[&2].flip_bit(&snapshot, 9, 1);
    let reports = engines.report(1) + &engines.report(2);
    assert!(engines.recover_group(2, &reports, 2).unwrap().is_repetition);
    assert_eq!(actions(&engines.recover_group(2, &reports, 1).unwrap()), [Leave]);
    assert_eq!(actions(&engines.recover(1, &reports).unwrap()), [Continue, Leave]);
    engines.start(2);
    engines.assert_works_alone(1, "a");
}

#[test]
fn two_histories_of_one_group_do_not_block_the_recovery_of_another() {
    let (mut engines, _) = two_of_four();
    engines.recover_group(1, &engines.report(1), 2).unwrap();
    let reports = engines.report(1) + &engines.report(2);
    let error = engines.recover(2, &reports).unwrap_err();
    assert!(error.reason.contains("different histories of group 2"), "{error}");
    assert_eq!(actions(&engines.recover_group(2, &reports, 1).unwrap()), [Continue]);
    engines.assert_works_alone(2, "a b");
}

#[test]
fn recovery_changes_no_group_if_the_disk_has_no_room_for_a_copy_of_the_folder() {
    let (mut engines, _) = two_of_four();
    let (one, two) = (engines.report(1), engines.report(2));
    engines.fill_disk(1, true);
    assert!(engines.recover(1, &two).unwrap_err().reason.contains("Make room"));
    assert!(engines.report(1) == one && starts(&engines, 1));
}

/// Interrupts the membership change that `begin` starts, recovers `host` as the only survivor, and
/// checks the result. Repeats this for each possible number of message rounds before the
/// interruption.
fn recover_after_each_step(host: u64, begin: fn() -> Engines) -> Vec<RecoveryAction> {
    let (mut seen, mut reports) = (Vec::new(), Vec::new());
    for steps in 0..24 {
        let mut engines = begin();
        for _ in 0..steps {
            engines.pass_one_round();
        }
        engines.lose_all_but(&[host]);
        let report = engines.report(host);
        if reports.contains(&report) {
            continue;
        }
        println!("after {steps} steps: {report}");
        let plan = engines.recover(host, &report).unwrap();
        match actions(&plan)[..] {
            [Continue] => engines.assert_works_alone(host, "a"),
            [Keep] => {
                engines.start(host);
                engines.run(5 * ELECTION_TIMEOUT);
                engines.write(host, "b");
            }
            // The recovery plan is empty, because the member had already been completely removed.
            [] => break,
            _ => assert!(plan.remarks[0].starts_with("Group 1 is left out"), "{plan:?}"),
        }
        seen.extend(actions(&plan));
        reports.push(report);
    }
    seen
}

#[test]
fn a_joining_host_can_be_recovered_after_any_step_of_its_join() {
    let seen = recover_after_each_step(7, || {
        let mut engines = Engines::founded(1);
        engines.write(1, "a");
        // Make the log too long for one message. The joining host then receives the start of the
        // log in an earlier message than the entries that add the host to the group.
        (0..3).for_each(|_| engines.write(1, &format!("forget:{}", "x".repeat(600_000))));
        engines.start(7);
        engines.hold_all();
        engines.ask(1, Ask::Propose(CommandKind::AddMember, add_member(7, "host-7:1")));
        engines
    });
    assert!(seen[0] == LeaveOut && seen.last() == Some(&Continue), "{seen:?}");
}

#[test]
fn quorum_recovery_works_on_a_leader_at_every_step_of_adding_a_member() {
    let seen = recover_after_each_step(1, || {
        let mut engines = Engines::founded(1);
        engines.write(1, "a");
        engines.start(7);
        engines.hold_all();
        engines.ask(1, Ask::Propose(CommandKind::AddMember, add_member(7, "host-7:1")));
        engines
    });
    assert!(seen[0] == Keep && seen.last() == Some(&Continue), "{seen:?}");
}

#[test]
fn quorum_recovery_works_on_a_member_at_every_step_of_its_own_removal() {
    let seen = recover_after_each_step(7, || {
        let mut engines = Engines::founded(2);
        engines.write(1, "a");
        engines.start(7);
        engines.add_member(1, 7);
        engines.run_until(|engines| engines.voters_at(7).len() == 3);
        engines.hold_all();
        engines.ask(1, Ask::Propose(CommandKind::RemoveMember, 7u64.to_le_bytes().into()));
        engines
    });
    assert!(seen.len() > 2, "{seen:?}");
}

#[test]
fn a_recovered_learner_becomes_a_voter() {
    let mut engines = Engines::founded(1);
    engines.write(1, "a");
    engines.start(7);
    let call = engines.ask(1, Ask::Propose(CommandKind::AddLearner, add_member(7, "host-7:1")));
    engines.wait(call).unwrap();
    assert_eq!(engines.commands(7), "a");
    engines.lose_all_but(&[7]);
    assert_eq!(actions(&engines.recover(7, &engines.report(7)).unwrap()), [Continue]);
    engines.assert_works_alone(7, "a");
}

/// Whether `host` would start successfully. The check runs on a copy of its disk.
fn starts(engines: &Engines, host: u64) -> bool {
    let mut options = engines.options.clone();
    options.id = host;
    let folder = engines.open_on(Arc::new(engines.disks[&host].copy())).unwrap();
    Engine::new(&options, folder, "", 1).is_ok()
}

#[test]
fn no_host_starts_on_a_half_finished_recovery_and_a_retry_completes_it() {
    let (mut engines, snapshot) = two_of_four();
    engines.disks[&2].flip_bit(&snapshot, 9, 1);
    let (disks, before) = (engines.disks.clone(), [1, 2].map(|host| engines.report(host)));
    let on_one_machine = |engines: &Engines| {
        let (folders, paths) = ([engines.survivor(1)?, engines.survivor(2)?], [Path::new(""); 2]);
        recover_lost_quorum_on(&folders, &paths, &mut random_and_time).map(drop)
    };
    let on_two = |engines: &Engines| {
        [1, 2].iter().try_for_each(|it| engines.recover(*it, &before.concat()).map(drop))
    };
    for recover in [&on_one_machine as &dyn Fn(&Engines) -> Result<(), Error>, &on_two] {
        let reset = |engines: &mut Engines| {
            engines.disks = disks.iter().map(|(host, disk)| (*host, disk.copy())).collect();
        };
        reset(&mut engines);
        recover(&engines).unwrap();
        let operations = engines.disks[&2].operations();
        let after = [1, 2].map(|host| engines.report(host));
        for operation in 0..=operations {
            reset(&mut engines);
            engines.disks[&2].fail_power_at(operation);
            let _ = recover(&engines);
            engines.disks.values_mut().for_each(|it| *it = it.restart(PowerLoss::WholeSectors));
            for (place, host) in [1, 2].into_iter().enumerate() {
                let is_whole = [&before[place], &after[place]].contains(&&engines.report(host));
                assert!(is_whole || !starts(&engines, host), "host {host} at {operation}");
            }
            recover(&engines).unwrap();
            for (place, host) in [1, 2].into_iter().enumerate() {
                assert!(
                    engines.report(host) == after[place] && starts(&engines, host),
                    "{operation}"
                );
                let copy =
                    subfolder(Arc::new(engines.disks[&host].clone()), "set-aside-1").unwrap();
                assert_eq!(
                    inspect_survivor_on(&engines.open_on(copy).unwrap()).unwrap(),
                    before[place]
                );
            }
        }
    }
}

#[test]
fn recovery_accepts_the_old_database_of_a_host_that_was_removed_and_added_again() {
    let mut engines = Engines::founded(3);
    engines.write(1, "a");
    engines.save(3);
    engines.stop(3);
    let call = engines.ask(1, Ask::Propose(CommandKind::RemoveMember, 3u64.to_le_bytes().into()));
    engines.wait(call).unwrap();
    engines.add_member(1, 3);
    engines.start(3);
    engines.run_until(|engines| engines.status(3).member == 4 && engines.voters_at(3).len() == 3);
    engines.write(3, "b");
    let database = Arc::clone(&engines.controls[&3]);
    engines.lose_all_but(&[3]);
    engines.controls.insert(3, database);
    assert_eq!(actions(&engines.recover(3, &engines.report(3)).unwrap()), [Continue]);
    engines.assert_works_alone(3, "a b");
}

#[test]
fn recovery_cancels_the_adding_of_a_member_with_a_decision() {
    const RECOVER: [u8; 2] = [2, 6];
    let mut engines = Engines::founded(3);
    engines.write(1, "a");
    engines.add_member(1, 7);
    engines.lose_all_but(&[1]);
    assert_eq!(actions(&engines.recover(1, &engines.report(1)).unwrap()), [Continue]);
    let storage = engines.survivor(1).unwrap().group(1).unwrap();
    let last = storage.last_index().unwrap();
    let entries = storage.entries(last, last.next(), u64::MAX).unwrap();
    assert_eq!(entries.last().unwrap().data[..2], RECOVER);
    drop(storage);
    engines.assert_works_alone(1, "a");
}

#[test]
fn recovery_refuses_a_data_folder_report_made_before_the_host_last_ran() {
    let mut engines = Engines::founded(3);
    engines.write(1, "a");
    engines.lose_all_but(&[1]);
    let report = engines.report(1);
    engines.recover(1, &report).unwrap();
    engines.start(1);
    engines.write(1, "b");
    engines.stop(1);
    let error = engines.recover(1, &report).unwrap_err();
    assert!(error.reason.contains("outdated"), "{error}");
}

#[test]
fn recovery_can_run_again_after_the_operator_deletes_a_damaged_snapshot() {
    for has_report in [false, true] {
        let (mut engines, snapshot) = two_of_four();
        engines.disks[&2].flip_bit(&snapshot, 9, 1);
        let recover = |engines: &Engines| {
            let report = engines.report(2);
            let reports = if has_report { &[&report[..]][..] } else { &[] };
            recover_survivor_on(
                &engines.survivor(2).unwrap(),
                reports,
                &[],
                Some(&mut random_and_time),
            )
        };
        assert_eq!(actions(&recover(&engines).unwrap()), [LeaveOut, Continue]);
        engines.disks[&2].remove(&snapshot).unwrap();
        let plan = recover(&engines).unwrap();
        assert!(!plan.is_repetition && plan.set_aside.is_some(), "{plan:?}");
        assert!(recover(&engines).unwrap().is_repetition);
        engines.start(2);
        let write = engines.ask_in(2, 2, Ask::Propose(CommandKind::Plain, "c".into()));
        engines.wait(write).unwrap();
        assert_eq!(engines.status(2).member, 0);
    }
}

#[test]
fn recovery_demands_new_reports_after_a_damaged_snapshot_is_replaced_or_moved() {
    let cures: [fn(&SimDisk, &str); 2] =
        [|disk, name| disk.flip_bit(name, 9, 1), |disk, name| disk.remove(name).unwrap()];
    for cure in cures {
        let (engines, snapshot) = two_of_four();
        engines.disks[&2].flip_bit(&snapshot, 9, 1);
        let report = engines.report(2);
        engines.recover(2, &report).unwrap();
        cure(&engines.disks[&2], &snapshot);
        let error = engines.recover(2, &report).unwrap_err();
        assert!(error.reason.contains("inspect each of them again"), "{error}");
    }
}

#[test]
fn recovery_skips_a_group_that_the_survivor_has_not_finished_rejoining() {
    let mut engines = Engines::founded(3);
    let call = engines.ask(1, Ask::Propose(CommandKind::RemoveMember, 3u64.to_le_bytes().into()));
    engines.wait(call).unwrap();
    engines.run_until(|engines| engines.status(3).stopped.is_some());
    engines.stop(3);
    let plan =
        |engines: &Engines| RecoveryPlan::of(&engines.survivor(3).unwrap(), &[], &[]).unwrap();
    assert_eq!(actions(&plan(&engines)), []);

    engines.controls.remove(&3);
    engines.start(3);
    // Host 3 accepts the leader's invitation to join. The leader appends an entry that records the
    // id of host 3's data folder. The leader has no majority, so the entry stays uncommitted.
    engines.add_member(1, 3);
    engines.hold(2, 1, true);
    let last = engines.status(1).last;
    engines.run_until(|engines| engines.status(1).last > last);
    engines.lose_all_but(&[3]);
    assert_eq!(actions(&plan(&engines)), [LeaveOut]);
}
