//! Tests of the example programs, which users copy.

use cluster::{Cluster, id};

#[path = "../../examples/cluster.rs"]
#[allow(dead_code, unreachable_pub, reason = "a program of its own, with its own main")]
mod cluster;

/// Otherwise a delayed response to the first read would answer the second with an old index.
#[test]
fn restarted_member_does_not_reuse_read_contexts() {
    let mut cluster = Cluster::found(&[1, 2, 3]).unwrap();
    cluster.elect().unwrap();
    let before = cluster.member(id(1)).ask().unwrap();
    cluster.stop(id(1));
    cluster.restart(id(1)).unwrap();
    cluster.elect().unwrap();
    cluster.tick().unwrap();
    assert_ne!(cluster.member(id(1)).ask().unwrap(), before);
}
