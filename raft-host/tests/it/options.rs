//! Options that a host refuses. Those with addresses are tested in `addresses.rs`.

use std::time::Duration;

use raftcore_host::{ErrorKind, Host};

use crate::support::Cluster;

#[test]
fn an_initial_member_with_host_id_zero_is_rejected() {
    let cluster = Cluster::new(&[0, 1]);
    let error = Host::open(cluster.path(1), &cluster.options(1)).unwrap_err();
    assert_eq!(error.kind, ErrorKind::Misuse, "{error}");
}

#[test]
fn a_preferred_leader_that_no_host_can_be_is_refused() {
    let cluster = Cluster::new(&[1]);
    for id in [0, 1 << 63] {
        let mut options = cluster.options(1);
        options.preferred_leaders = vec![1, id];
        let error = Host::open(&cluster.folder, &options).unwrap_err();
        assert_eq!(error.kind, ErrorKind::Misuse);
        assert!(error.reason.contains(&format!("`preferred_leaders` lists {id}")), "{error}");
    }
}

#[test]
fn an_election_timeout_of_duration_max_is_refused() {
    let cluster = Cluster::new(&[1]);
    let mut options = cluster.options(1);
    options.election_timeout = Duration::MAX;
    assert_eq!(Host::open(&cluster.folder, &options).unwrap_err().kind, ErrorKind::Misuse);
}
