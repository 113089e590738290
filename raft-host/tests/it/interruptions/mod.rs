//! Tests that interrupt each operation on a data folder at every write, sync, rename and deletion.
//!
//! The function `sweep` checks what must hold for every operation: no host starts on a half-changed
//! data folder, and a retry completes the operation durably. The tests in this file check the
//! resulting state of the groups.

mod hosts;
mod sweep;

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftcore_host::engine::{Ask, CommandKind};
use raftcore_host::{
    Error, backup_stored_snapshot, inspect_survivor_on, recover_lost_quorum_on,
    recover_survivor_on, repair, restore_backups_on,
};
use raftcore_log::{Disk, Folder, SimDisk, inspect_disk, subfolder};

use self::hosts::{Disks, GROUPS, Hosts, Lone, open, options};
use self::sweep::sweep;
use crate::pair::ELECTION_TIMEOUT;

const RANDOM_AND_TIME: (u64, u64) = (77, 0);

/// Starts a cluster in which each group has the command "a" in a snapshot, and the command "b" in
/// the log after the snapshot. The group id is appended to each command.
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

/// Restores the backups onto the disk of host 1, for a new cluster of hosts 1 to `founders`.
fn restore(backups: &[Vec<u8>], disks: &Disks, founders: u64) -> Result<(), Error> {
    let mut bytes: Vec<&[u8]> = backups.iter().map(Vec::as_slice).collect();
    let mut readers: Vec<&mut dyn Read> = bytes.iter_mut().map(|it| it as &mut dyn Read).collect();
    let members: Vec<_> = options(founders).members.into_iter().collect();
    restore_backups_on(&mut readers, &open(&disks[&1])?, (1, &members), RANDOM_AND_TIME).map(drop)
}

#[test]
fn an_interrupted_restore_of_several_groups_from_backups_can_be_retried() {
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
fn an_interrupted_restore_of_one_group_can_be_retried_and_keeps_the_other_groups() {
    let (backups, disks) = (backups(), written(1).stop());
    delete(&disks, 1, 2).unwrap();
    let operation = |disks: &Disks| restore(&backups[1..2], disks, 1);
    sweep(1, &disks, operation, |mut hosts| {
        hosts.assert_serves(1, &["a", "b"]);
        hosts.assert_serves(2, &["a"]);
        hosts.assert_serves(3, &["a", "b"]);
    });
}

/// Returns the disks of hosts 1 to 3, the survivors of five hosts. Host 3 has an old copy of its
/// data folder, which the other hosts have refused. There are three groups. Group 1 keeps its
/// quorum, because all its members are survivors. In group 2, only host 1 has the command "c". In
/// group 3, only host 2 has that command.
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
    // Restart host 2 with only group 3 open, so that it does not receive the command "c" that it
    // missed in group 2.
    hosts.engines.start_without_groups(2);
    hosts.open_group(2, 3);
    hosts.write(2, 3, "c");
    hosts.stop().into_iter().take(3).collect()
}

/// Asserts that the recovery has saved each survivor's old data in the subfolder `set-aside-1`.
/// Also asserts that the survivors can rejoin every group, and then have all commands.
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
fn an_interrupted_quorum_recovery_of_several_data_folders_can_be_retried() {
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
fn an_interrupted_recover_survivor_call_can_be_retried() {
    let disks = survivors();
    let inspect = |disk: &SimDisk| inspect_survivor_on(&open(&disk.copy()).unwrap()).unwrap();
    let reports: Vec<String> = disks.values().map(inspect).collect();
    let reports: Vec<&str> = reports.iter().map(String::as_str).collect();
    let operation = |disks: &Disks| {
        disks.values().try_for_each(|disk| {
            recover_survivor_on(&open(disk)?, &reports, &[], Some(&mut || RANDOM_AND_TIME))
                .map(drop)
        })
    };
    sweep(5, &disks, operation, |hosts| assert_recovered(&disks, hosts));
}

#[test]
fn skipping_a_command_on_a_stopped_host_can_be_retried_after_an_interruption() {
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
        lone.ask(2, Ask::Snapshot).map(drop)
    };
    let mut hosts = written(2);
    // Write one more command, so that the commit index that covers "b" is stored on disk.
    hosts.write(1, 2, "c");
    sweep(2, &hosts.stop(), operation, |mut hosts| {
        hosts.assert_serves(2, &["a", "b", "c"]);
        [1, 3].into_iter().for_each(|group| hosts.assert_serves(group, &["a", "b"]));
    });
}

/// Deletes `group` from each disk, by starting that disk's host without a connection to the other
/// hosts.
fn delete(disks: &Disks, founders: u64, group: u64) -> Result<(), Error> {
    disks.iter().try_for_each(|(&host, disk)| {
        let mut lone = Lone::start(host, founders, disk)?;
        GROUPS.into_iter().try_for_each(|group| lone.open(group))?;
        lone.ask(group, Ask::CloseGroup { deletes: true }).map(drop)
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
            assert_eq!(
                (status.member, status.last),
                (0, 0),
                "the deleted group should not be created again when its hosts restart"
            );
            let names = disk.list().unwrap();
            assert_eq!(names.iter().filter(|it| it.ends_with(".snapshot")).count(), 2, "{names:?}");
        }
    });
}
