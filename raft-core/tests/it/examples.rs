//! Tests of the example programs, which users copy.

use cluster::{Cluster, id};

#[path = "../../examples/cluster.rs"]
#[allow(
    dead_code,
    unreachable_pub,
    reason = "the example is a standalone program with its own main function"
)]
mod cluster;

/// A restarted member must use new read contexts. If it reused one, a delayed response to a read
/// from before the restart could answer a new read with an old index.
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
