//! Misplaced folders: old copies, clones, and folders of other hosts.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use raftcore_host::{ErrorKind, Host, inspect_survivor, recover_lost_quorum, recover_survivor};

use crate::operator::{copy, remove};
use crate::support::{Cluster, List, free_address, wait_for};

/// Adds the command "b" to a group of three, and returns a copy of host 2's folder that lacks it.
/// Both other hosts have seen a later start of host 2.
fn with_old_backup(mut cluster: Cluster) -> (Cluster, PathBuf) {
    let backup = cluster.folder.join("backup");
    cluster.stop(2);
    copy(&cluster.path(2), &backup);
    cluster.start(2);
    cluster.write(2, "b");
    for host in [1, 3] {
        cluster.group(host).transfer_leadership(2).unwrap();
        assert_eq!(cluster.list(host), "a b");
    }
    (cluster, backup)
}

fn assert_does_not_open(cluster: &Cluster, host: u64) {
    let error = Host::open(cluster.path(host), &cluster.options(host)).unwrap_err();
    assert!(error.reason.contains("older copy"), "{error}");
}

#[test]
fn an_old_copy_is_refused_after_an_empty_start_and_the_host_rejoins_on_an_empty_folder() {
    let (mut cluster, backup) = with_old_backup(Cluster::founded(&[1, 2, 3]));
    cluster.stop(1);
    cluster.wipe(2);
    cluster.start(2);
    wait_for("the loss to show", || cluster.member(3, 2).is_some_and(|member| member.is_lost));
    cluster.restart(3);
    cluster.wipe(2);
    copy(&backup, &cluster.path(2));
    let reason = cluster.start_refused(2);
    assert!(reason.contains("older copy") && reason.contains("add_member"), "{reason}");

    // A supervisor restarts the refused host, even while no other host is running to refuse it.
    cluster.hosts.clear();
    (0..5).for_each(|_| assert_does_not_open(&cluster, 2));
    cluster.wipe(2);
    (1..=3).for_each(|host| cluster.start(host));
    cluster.add(1, 2);
    assert_eq!(cluster.list(2), "a b");
}

#[test]
fn an_old_copy_is_refused_after_many_starts_that_no_host_has_seen() {
    let (mut cluster, backup) = with_old_backup(Cluster::founded(&[1, 2, 3]));
    // Close the host properly. A dropped host may not have stored its peers' latest sync counts
    // (epochs), by which it detects an old copy of a folder.
    cluster.hosts.remove(&3).unwrap().0.close();
    cluster.hosts.clear();
    cluster.wipe(2);
    copy(&backup, &cluster.path(2));
    (0..8).for_each(|_| cluster.restart(2));
    cluster.start(3);
    let reason = cluster.wait_for_stop(2);
    assert!(reason.contains("older copy"), "{reason}");
    cluster.start(1);
    assert_eq!(cluster.list(3), "a b");
}

#[test]
fn an_old_copy_is_refused_after_many_elections_in_a_group_of_its_own() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    let second = |cluster: &Cluster, host| {
        cluster.hosts[&host].0.group(2, Box::new(List::default())).unwrap()
    };
    let [_, own, _] = [1, 2, 3].map(|host| second(&cluster, host));
    [1, 3].into_iter().for_each(|host| remove(&own, host));
    let (mut cluster, backup) = with_old_backup(cluster);
    cluster.hosts.remove(&3).unwrap().0.close();
    cluster.hosts.clear();
    cluster.wipe(2);
    copy(&backup, &cluster.path(2));
    let mut options = cluster.options(2);
    options.election_timeout = Duration::from_millis(50);
    for _ in 0..12 {
        cluster.start_with(2, &options);
        second(&cluster, 2).read("").unwrap();
        cluster.stop(2);
    }
    cluster.start(3);
    let reason = cluster.start_refused(2);
    assert!(reason.contains("older copy"), "{reason}");
    cluster.start(1);
    assert_eq!(cluster.list(3), "a b");
}

#[test]
fn a_refused_copy_whose_group_a_recovery_has_deleted_is_shown_as_lost_and_added_again() {
    let (mut cluster, backup) = with_old_backup(Cluster::founded(&[1, 2, 3]));
    cluster.wipe(2);
    copy(&backup, &cluster.path(2));
    cluster.start_refused(2);
    cluster.hosts.clear();
    let folders = [1, 2, 3].map(|host| cluster.path(host));
    assert_eq!(recover_lost_quorum(&folders.each_ref().map(PathBuf::as_path)), Ok(Vec::new()));
    (1..=3).for_each(|host| cluster.start(host));
    cluster.wait_for_event("no longer has the group's data");
    let shows_loss = |at| cluster.member(at, 2).is_some_and(|member| member.is_lost);
    wait_for("the leader to show the loss", || shows_loss(1) || shows_loss(3));
    cluster.add(1, 2);
    assert_eq!(cluster.list(2), "a b");
    cluster.wait_for_voters(2, &[1, 2, 3]);
}

#[test]
fn a_refused_copy_does_not_count_towards_a_quorum_and_its_host_can_be_added_again() {
    let (mut cluster, backup) = with_old_backup(Cluster::founded(&[1, 2, 3]));
    cluster.wipe(2);
    copy(&backup, &cluster.path(2));
    cluster.start_refused(2);
    [1, 3].into_iter().for_each(|host| cluster.close(host));
    let reports = [1, 2].map(|host| inspect_survivor(&cluster.path(host)).unwrap()).concat();
    let recovered = [1, 2].map(|host| recover_survivor(&cluster.path(host), &[&reports]).unwrap());
    assert_eq!(recovered.map(|groups| groups.len()), [1, 0]);
    [1, 2].into_iter().for_each(|host| cluster.start(host));
    cluster.add(1, 2);
    assert_eq!(cluster.list(2), "a b");
}

#[test]
fn a_clone_of_a_running_host_stops_and_the_group_keeps_working() {
    let (mut cluster, backup) = with_old_backup(Cluster::founded(&[1, 2, 3]));
    let mut options = cluster.options(2);
    options.listen = Some(free_address());
    let clone = Host::open(&backup, &options).unwrap();
    let group = clone.group(1, Box::new(List::default()));
    let error = group.and_then(|group| group.read("")).unwrap_err();
    assert!(error.reason.contains("a clone"), "{error}");
    cluster.stop(3);
    cluster.write(2, "c");
    assert_eq!(cluster.list(1), "a b c");
    // A member registers its address some time after its start.
    wait_for("an address", || !cluster.member(1, 2).unwrap().address.is_empty());
    assert_eq!(cluster.member(1, 2).unwrap().address, cluster.addresses[&2]);
}

fn contents(folder: &Path) -> BTreeMap<PathBuf, u32> {
    let files = fs::read_dir(folder).unwrap().map(|file| file.unwrap().path());
    files.map(|file| (file.clone(), crc32c::crc32c(&fs::read(file).unwrap()))).collect()
}

#[test]
fn swapped_folders_are_refused_and_both_members_still_count() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    cluster.add_address(9);
    [2, 3].into_iter().for_each(|host| cluster.stop(host));
    for (owner, id) in [(2, 3), (3, 2), (2, 9)] {
        let before = contents(&cluster.path(owner));
        let error = Host::open(cluster.path(owner), &cluster.options(id)).unwrap_err();
        assert_eq!(error.kind, ErrorKind::CannotContinue, "{error}");
        assert!(error.reason.contains(&format!("host {owner}, not to host {id}")), "{error}");
        assert_eq!(contents(&cluster.path(owner)), before);
    }
    cluster.stop(1);
    [2, 3].into_iter().for_each(|host| cluster.start(host));
    cluster.write(2, "b");
    assert_eq!(cluster.list(3), "a b");
}
