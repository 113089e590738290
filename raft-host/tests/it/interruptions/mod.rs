//! Each operation that changes a folder is interrupted at every write, sync, rename and deletion.
//!
//! `sweep` checks the common invariants: no host starts on a half-finished operation, and a retry
//! completes the operation durably. The tests here check the resulting state of the groups.

mod hosts;
mod sweep;

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftcore_host::engine::{Ask, CommandKind, OperationKind};
use raftcore_host::{
    Error, backup_stored_snapshot, inspect_survivor_on, recover_lost_quorum_on,
    recover_survivor_on, repair, restore_backups_on,
};
use raftcore_log::{Disk, Folder, SimDisk, inspect_disk, subfolder};

use self::hosts::{Disks, GROUPS, Hosts, Lone, open, options};
use self::sweep::sweep;
use crate::pair::ELECTION_TIMEOUT;

const RANDOM_AND_TIME: (u64, u64) = (77, 0);

/// Each group has "a" in a snapshot, and "b" in the log after it. Each command ends with its
/// group's id.
fn written(founders: u64) -> Hosts {
    let mut hosts = Hosts::founded(founders);
    for group in GROUPS {
        hosts.write(1, group, "a");
        (1..=founders).for_each(|host| hosts.snapshot(host, group));
        hosts.write(1, group, "b");
    }
    hosts
}

fn backups() -> [Vec<u8>; 3] {
    let folder = open(&written(1).stop()[&1]).unwrap();
    GROUPS.map(|group| {
        let mut backup = Vec::new();
        backup_stored_snapshot(&folder, group, &mut backup).unwrap();
        backup
    })
}

/// Restores on host 1, for a cluster of these hosts.
fn restore(backups: &[Vec<u8>], disks: &Disks, founders: u64) -> Result<(), Error> {
    let mut bytes: Vec<&[u8]> = backups.iter().map(Vec::as_slice).collect();
    let mut readers: Vec<&mut dyn Read> = bytes.iter_mut().map(|it| it as &mut dyn Read).collect();
    let members: Vec<_> = options(founders).members.into_iter().collect();
    restore_backups_on(&mut readers, &open(&disks[&1])?, (1, &members), RANDOM_AND_TIME).map(drop)
}

#[test]
fn an_interrupted_restore_of_several_groups_can_be_retried() {
    let backups = backups();
    for founders in [1, 2] {
        let disks = (1..=founders).map(|host| (host, SimDisk::new(host))).collect();
        let operation = |disks: &Disks| restore(&backups, disks, founders);
        sweep(founders, &disks, operation, |mut hosts| {
            GROUPS.into_iter().for_each(|group| hosts.assert_serves(group, &["a"]));
        });
    }
}

#[test]
fn an_interrupted_restore_of_a_deleted_group_beside_others_can_be_retried() {
    let (backups, disks) = (backups(), written(1).stop());
    delete(&disks, 1, 2).unwrap();
    let operation = |disks: &Disks| restore(&backups[1..2], disks, 1);
    sweep(1, &disks, operation, |mut hosts| {
        hosts.assert_serves(1, &["a", "b"]);
        hosts.assert_serves(2, &["a"]);
        hosts.assert_serves(3, &["a", "b"]);
    });
}

/// Hosts 1 to 3 are left of five, and host 3 runs on an old copy of its folder that was refused.
/// Group 1 has no other members and keeps its quorum. Only host 1 has the command "c" of group 2,
/// and only host 2 that of group 3.
fn survivors() -> Disks {
    let mut hosts = written(5);
    for lost in [4u64, 5] {
        let remove = Ask::Propose(CommandKind::RemoveMember, lost.to_le_bytes().to_vec());
        hosts.ask(1, 1, remove).unwrap();
    }
    let copy = hosts.engines.disks[&3].copy();
    hosts.write(1, 1, "c");
    hosts.engines.run(2 * ELECTION_TIMEOUT);
    hosts.engines.stop(3);
    hosts.engines.disks.insert(3, copy);
    hosts.start(3);
    hosts.engines.run_until(|engines| engines.sides[&3].engine.stopped().is_some());
    hosts.engines.stop(3);
    hosts.engines.stop(2);
    hosts.write(1, 2, "c");
    hosts.engines.stop(1);
    // Host 2 must not catch up in group 2.
    hosts.engines.start_without_groups(2);
    hosts.open_group(2, 3);
    hosts.write(2, 3, "c");
    hosts.stop().into_iter().take(3).collect()
}

/// Asserts that the survivors' data is set aside, and that they join each other's groups and have
/// all commands.
fn assert_recovered(before: &Disks, mut hosts: Hosts) {
    let groups = |disk: &dyn Disk| inspect_disk(disk, true).unwrap().groups.split_off(1);
    for (host, disk) in &hosts.engines.disks {
        let set_aside = subfolder(Arc::new(disk.clone()), "set-aside-1").unwrap();
        assert_eq!(groups(&*set_aside), groups(&before[host]), "on host {host}");
    }
    for (group, newest) in [(1, 1), (2, 1), (3, 2)] {
        hosts.add_all(newest, group);
        hosts.assert_serves(group, &["a", "b", "c"]);
    }
}

#[test]
fn an_interrupted_recovery_of_several_folders_can_be_retried() {
    let operation = |disks: &Disks| {
        let folders = disks.values().map(open).collect::<Result<Vec<Folder>, _>>()?;
        let paths: Vec<PathBuf> = disks.keys().map(|host| host.to_string().into()).collect();
        let paths: Vec<&Path> = paths.iter().map(PathBuf::as_path).collect();
        recover_lost_quorum_on(&folders, &paths, &mut || RANDOM_AND_TIME).map(drop)
    };
    let disks = survivors();
    sweep(5, &disks, operation, |hosts| assert_recovered(&disks, hosts));
}

#[test]
fn an_interrupted_recovery_on_each_machine_can_be_retried() {
    let disks = survivors();
    let inspect = |disk: &SimDisk| inspect_survivor_on(&open(&disk.copy()).unwrap()).unwrap();
    let reports: Vec<String> = disks.values().map(inspect).collect();
    let reports: Vec<&str> = reports.iter().map(String::as_str).collect();
    let operation = |disks: &Disks| {
        disks.values().try_for_each(|disk| {
            recover_survivor_on(&open(disk)?, &reports, Some(&mut || RANDOM_AND_TIME)).map(drop)
        })
    };
    sweep(5, &disks, operation, |hosts| assert_recovered(&disks, hosts));
}

#[test]
fn an_interrupted_skip_on_a_stopped_host_can_be_retried() {
    let mut hosts = written(2);
    let stopped = hosts.fail(2);
    let operation = |disks: &Disks| repair::skip_command(&open(&disks[&stopped])?, 2, 3);
    sweep(2, &hosts.stop(), operation, |mut hosts| {
        GROUPS.into_iter().for_each(|group| hosts.assert_serves(group, &["a", "b"]));
    });
}

#[test]
fn an_interrupted_snapshot_replacement_can_be_retried() {
    let operation = |disks: &Disks| {
        let mut lone = Lone::start(1, 2, &disks[&1])?;
        GROUPS.into_iter().try_for_each(|group| lone.open(group))?;
        lone.operate(2, OperationKind::Snapshot).map(drop)
    };
    let mut hosts = written(2);
    // Write once more, so that the commit of "b" is stored.
    hosts.write(1, 2, "c");
    sweep(2, &hosts.stop(), operation, |mut hosts| {
        hosts.assert_serves(2, &["a", "b", "c"]);
        [1, 3].into_iter().for_each(|group| hosts.assert_serves(group, &["a", "b"]));
    });
}

/// Starts each host in isolation, and deletes a group.
fn delete(disks: &Disks, founders: u64, group: u64) -> Result<(), Error> {
    disks.iter().try_for_each(|(&host, disk)| {
        let mut lone = Lone::start(host, founders, disk)?;
        GROUPS.into_iter().try_for_each(|group| lone.open(group))?;
        lone.operate(group, OperationKind::Close { deletes: true }).map(drop)
    })
}

#[test]
fn an_interrupted_group_deletion_can_be_retried() {
    let operation = |disks: &Disks| delete(disks, 2, 2);
    sweep(2, &written(2).stop(), operation, |mut hosts| {
        hosts.assert_serves(1, &["a", "b"]);
        hosts.assert_serves(3, &["a", "b"]);
        for (host, disk) in &hosts.engines.disks {
            let status = hosts.status(*host, 2);
            assert_eq!((status.member, status.last), (0, 0), "it is founded again");
            let names = disk.list().unwrap();
            assert_eq!(names.iter().filter(|it| it.ends_with(".snapshot")).count(), 2, "{names:?}");
        }
    });
}
