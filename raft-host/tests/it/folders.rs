//! Tests of hosts that restart on an empty data folder, or on an older copy of their data folder.

use std::fs;
use std::time::Duration;

use raftcore_host::{ErrorKind, FirstStart, Host};

use crate::operator::copy;
use crate::support::{Cluster, List, wait_for};

#[test]
fn the_first_start_waits_for_all_initial_members_and_reports_the_missing_ones() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    cluster.start(1);
    cluster.start(2);
    wait_for("host 2 to answer", || cluster.group(1).status().waits_for == [3]);
    let group = cluster.group(1).with_timeout(Duration::from_millis(700));
    let error = group.propose("a").unwrap_err();
    assert_eq!(error.kind, ErrorKind::NotAccepted, "{error}");
    cluster.start(3);
    assert_eq!(cluster.group(1).propose("a"), Ok(b"0".to_vec()));
}

#[test]
fn an_initial_member_that_lost_its_disk_does_not_vote_and_can_be_replaced() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    cluster.group(1).propose("a").unwrap();
    cluster.stop(1);
    fs::remove_dir_all(cluster.path(1)).unwrap();
    cluster.start(1);
    wait_for("host 1 to be refused", || cluster.group(1).status().stopped.is_some());
    let reason = cluster.group(1).status().stopped.unwrap();
    assert!(reason.contains("add it again"), "{reason}");

    cluster.remove(2, 1);
    wait_for("host 1 to be removed from the members", || {
        cluster.group(2).status().members.len() == 2
    });
    cluster.group(2).add_member(1, &cluster.addresses[&1]).unwrap();
    // Host 1 rejoins as a new member, and does not have to be restarted for that.
    assert_eq!(cluster.group(1).read(""), Ok(b"a".to_vec()));
}

/// Rolls host 1 back to an older copy of its data folder. The host has started once since the copy
/// was made, or twice if `is_restarted` is set.
fn put_an_older_copy_back(is_restarted: bool) {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    cluster.group(1).propose("a").unwrap();
    cluster.stop(1);
    let backup = cluster.folder.join("backup");
    copy(&cluster.path(1), &backup);
    cluster.start(1);
    cluster.group(1).propose("b").unwrap();
    if is_restarted {
        cluster.stop(1);
        cluster.start(1);
        cluster.group(1).read("").unwrap();
    }
    cluster.stop(1);
    fs::remove_dir_all(cluster.path(1)).unwrap();
    copy(&backup, &cluster.path(1));
    let reason = cluster.start_refused(1);
    assert!(reason.contains("older copy"), "{reason}");
    assert_eq!(cluster.group(2).read(""), Ok(b"a b".to_vec()));
    assert_eq!(cluster.group(2).propose("c"), Ok(b"2".to_vec()));
    let error = Host::open(cluster.path(1), &cluster.options(1)).unwrap_err();
    assert!(error.reason.contains("older copy"), "{error}");
}

#[test]
fn an_older_copy_of_a_data_folder_is_refused() {
    put_an_older_copy_back(true);
}

#[test]
fn a_data_folder_copy_from_just_one_restart_ago_is_refused() {
    put_an_older_copy_back(false);
}

#[test]
fn a_data_folder_cannot_be_opened_twice() {
    let cluster = Cluster::started(&[1]);
    let error = Host::open(cluster.path(1), &cluster.options(1)).unwrap_err();
    assert_eq!(error.kind, ErrorKind::CannotContinue);
    assert!(error.reason.contains("open elsewhere"), "{error}");
    let error = cluster.hosts[&1].0.group(1, Box::new(List::default())).unwrap_err();
    assert_eq!(error.kind, ErrorKind::Misuse, "{error}");
}

#[test]
fn a_data_folder_is_refused_under_another_host_id() {
    let mut cluster = Cluster::started(&[1, 2]);
    cluster.group(1).propose("a").unwrap();
    cluster.hosts.clear();
    let error = Host::open(cluster.path(1), &cluster.options(2)).unwrap_err();
    assert!(error.reason.contains("belongs to host 1"), "{error}");
    (1..=2).for_each(|host| cluster.start(host));
    assert_eq!(cluster.group(1).read(""), Ok(b"a".to_vec()));
}

#[test]
fn a_host_configured_only_to_join_does_not_bootstrap_a_group() {
    let mut cluster = Cluster::new(&[1]);
    cluster.change = |options| options.first_start = FirstStart::Join;
    cluster.start(1);
    let error = cluster.group(1).with_timeout(Duration::from_secs(2)).propose("a").unwrap_err();
    assert!(error.reason.contains("not a member yet"), "{error}");
    cluster.stop(1);
    cluster.change = |options| options.first_start = FirstStart::Found;
    cluster.start(1);
    assert_eq!(cluster.group(1).propose("a"), Ok(b"0".to_vec()));
}

#[test]
fn hosts_with_different_cluster_names_refuse_each_other() {
    let mut cluster = Cluster::new(&[1, 2]);
    cluster.change = |options| options.cluster = Some(format!("cluster {}", options.id));
    (1..=2).for_each(|host| cluster.start(host));
    cluster.wait_for_event("to another cluster");
    assert_eq!(cluster.group(1).status().waits_for, [2]);
}

#[test]
fn a_data_folder_with_unrelated_files_is_rejected_with_advice() {
    let cluster = Cluster::new(&[1]);
    fs::create_dir_all(cluster.path(1)).unwrap();
    fs::write(cluster.path(1).join("x.txt"), "").unwrap();
    let error = Host::open(cluster.path(1), &cluster.options(1)).unwrap_err();
    assert!(error.reason.contains("x.txt: give the host a folder of its own"), "{error}");
}
