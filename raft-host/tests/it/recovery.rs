//! Recovery of groups that have permanently lost their quorum.

use raftcore_host::recover_lost_quorum;
use raftcore_log::{Folder, Options, inspect};

use crate::support::{Cluster, votes, wait_for};

#[test]
fn a_group_that_lost_its_quorum_continues_from_the_newest_survivor() {
    let mut cluster = Cluster::started(&[1, 2, 3, 4, 5]);
    cluster.group(1).propose("a").unwrap();
    cluster.stop(2);
    cluster.group(1).propose("b").unwrap();
    assert_eq!(cluster.group(3).read(""), Ok(b"a b".to_vec()));
    [1, 3, 4, 5].into_iter().for_each(|host| cluster.stop(host));
    // Hosts 1, 4 and 5 are lost. Of the survivors, host 2 is missing the last command.
    let folders = [cluster.path(2), cluster.path(3)];
    let folders = [&*folders[0], &*folders[1]];
    let recovered = recover_lost_quorum(&folders).unwrap();
    assert_eq!((recovered.len(), &recovered[0].folder), (1, &cluster.path(3)));
    assert_eq!(
        recover_lost_quorum(&folders),
        Ok(Vec::new()),
        "a second recovery should have nothing to do"
    );

    cluster.start(3);
    cluster.start(2);
    assert_eq!(cluster.group(3).propose("c"), Ok(b"2".to_vec()));
    cluster.group(3).add_member(2, &cluster.addresses[&2]).unwrap();
    wait_for("host 2 to vote", || votes(&cluster, 3, 2));
    assert_eq!(cluster.group(2).read(""), Ok(b"a b c".to_vec()));
    let hosts: Vec<u64> =
        cluster.group(3).status().members.iter().map(|member| member.host).collect();
    assert_eq!(hosts, [3, 2]);
}

/// Returns a cluster of three stopped hosts, in which hosts 1 and 2 have identical logs.
fn stopped_with_equal_logs() -> Cluster {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    wait_for("equal logs", || {
        (1..=3).for_each(|host| cluster.start(host));
        cluster.group(1).propose("a").unwrap();
        cluster.group(2).propose("b").unwrap();
        cluster.group(1).read("").unwrap();
        cluster.hosts.clear();
        let last = |host| inspect(cluster.path(host), false).unwrap().groups[1].last;
        last(1) == last(2)
    });
    cluster
}

#[test]
fn repeating_a_recovery_with_an_additional_survivor_is_refused() {
    let cluster = stopped_with_equal_logs();
    let (first, forgotten) = (cluster.path(1), cluster.path(2));
    assert_eq!(recover_lost_quorum(&[&first]).unwrap().len(), 1);
    let last = || inspect(&forgotten, false).unwrap().groups[1].last;
    let before = last();
    let error = recover_lost_quorum(&[&first, &forgotten]).unwrap_err();
    assert!(error.reason.contains("different histories of group 1"), "{error}");
    assert_eq!(last(), before);
}

#[test]
fn survivors_that_are_recovered_separately_get_different_group_identities() {
    let cluster = stopped_with_equal_logs();
    let [one, other] = [1, 2].map(|host| {
        assert_eq!(recover_lost_quorum(&[&cluster.path(host)]).unwrap().len(), 1);
        let folder = Folder::open(cluster.path(host), &Options::default()).unwrap();
        // The group's first stored record holds the member id (8 bytes), followed by the group's
        // identity.
        folder.group(1).unwrap().records().unwrap()[0].1.slice(8..)
    });
    assert_ne!(one, other);
}

#[test]
fn recovery_refuses_a_path_without_a_log_and_changes_nothing() {
    let cluster = stopped_with_equal_logs();
    let report = || inspect(cluster.path(1), false).unwrap().to_string();
    let before = report();
    std::fs::create_dir(cluster.folder.join("empty")).unwrap();
    for name in ["mistyped", "empty"] {
        let folders = [&*cluster.path(1), &cluster.folder.join(name)];
        let error = recover_lost_quorum(&folders).unwrap_err();
        assert!(error.reason.contains(name), "{error}");
        assert_eq!(report(), before);
    }
    assert!(!cluster.folder.join("mistyped").exists());
}
