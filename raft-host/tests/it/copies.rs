//! Tests of hosts that start on the wrong data folder: an outdated copy, a clone of a running
//! host's folder, or another host's folder.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use raftcore_host::{ErrorKind, Host, inspect_survivor, recover_lost_quorum, recover_survivor};

use crate::operator::{copy, remove};
use crate::support::{Cluster, List, free_address, wait_for};

/// Makes an outdated copy of host 2's data folder in a group of three, and returns its path. After
/// the copy is made, host 2 restarts and the command "b" is applied. Hosts 1 and 3 have both seen
/// that restart.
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
fn a_host_on_an_old_folder_copy_stays_refused_until_it_is_wiped_and_added_again() {
    let (mut cluster, backup) = with_old_backup(Cluster::founded(&[1, 2, 3]));
    cluster.stop(1);
    cluster.wipe(2);
    cluster.start(2);
    wait_for("the status to show that host 2 has lost its data", || {
        cluster.member(3, 2).is_some_and(|member| member.is_lost)
    });
    cluster.restart(3);
    cluster.wipe(2);
    copy(&backup, &cluster.path(2));
    let reason = cluster.start_refused(2);
    assert!(reason.contains("older copy") && reason.contains("add_member"), "{reason}");

    // Restart the refused host repeatedly, as a process supervisor would. It must stay refused,
    // even though no other host is running.
    cluster.hosts.clear();
    (0..5).for_each(|_| assert_does_not_open(&cluster, 2));
    cluster.wipe(2);
    (1..=3).for_each(|host| cluster.start(host));
    cluster.add(1, 2);
    assert_eq!(cluster.list(2), "a b");
}

#[test]
fn a_host_on_outdated_data_is_refused_even_after_restarting_many_times_alone() {
    let (mut cluster, backup) = with_old_backup(Cluster::founded(&[1, 2, 3]));
    // Host 3 must later detect that host 2 runs on an old copy of its data folder. To do so, it
    // needs host 2's latest epoch (sync count). Close host 3 properly, because a host that is
    // merely dropped may not have stored that epoch.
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
fn replaying_a_membership_change_at_many_restarts_does_not_hide_an_old_copy() {
    let mut cluster = Cluster::founded(&[1, 2]);
    // Without a snapshot, the replay begins with no members, and so counts as that of a sole voter.
    cluster.group(2).snapshot().unwrap();
    cluster.start_new(3);
    cluster.add(2, 3);
    let changed = cluster.group(2).status().applied;
    // The host may have applied the change just before its sync. A later entry ensures that sync.
    cluster.group(2).propose("reject").unwrap_err();
    let (mut cluster, backup) = with_old_backup(cluster);
    cluster.hosts.remove(&3).unwrap().0.close();
    cluster.hosts.clear();
    cluster.wipe(2);
    copy(&backup, &cluster.path(2));
    for _ in 0..100 {
        cluster.restart(2);
        wait_for("the replay of the change", || cluster.group(2).status().applied >= changed);
    }
    cluster.start(3);
    let reason = cluster.wait_for_stop(2);
    assert!(reason.contains("older copy"), "{reason}");
}

#[test]
fn an_old_folder_copy_is_refused_even_after_many_elections_in_a_one_member_group() {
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
fn after_quorum_recovery_a_host_with_outdated_data_is_reported_as_lost_and_can_rejoin() {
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
    wait_for("the leader to show that host 2 has lost its data", || shows_loss(1) || shows_loss(3));
    cluster.add(1, 2);
    assert_eq!(cluster.list(2), "a b");
    cluster.wait_for_voters(2, &[1, 2, 3]);
}

#[test]
fn a_host_refused_for_outdated_data_does_not_count_towards_a_quorum_and_can_rejoin() {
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
    // Wait for host 2's address, because a member registers its address with the group only some
    // time after it starts.
    wait_for("an address", || !cluster.member(1, 2).unwrap().address.is_empty());
    assert_eq!(cluster.member(1, 2).unwrap().address, cluster.addresses[&2]);
}

fn contents(folder: &Path) -> BTreeMap<PathBuf, u32> {
    let files = fs::read_dir(folder).unwrap().map(|file| file.unwrap().path());
    files.map(|file| (file.clone(), crc32c::crc32c(&fs::read(file).unwrap()))).collect()
}

#[test]
fn swapped_data_folders_are_refused_and_work_again_once_swapped_back() {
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
