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

/// The example separates the pairs of a snapshot with line feeds, which a write may contain too.
#[test]
fn write_with_line_ends_is_the_same_after_a_snapshot() {
    let mut cluster = Cluster::found(&[1]).unwrap();
    let leader = cluster.elect().unwrap();
    cluster.member(leader).node.propose("colour=green\r\nshape=round").unwrap();
    cluster.run().unwrap();
    let before = cluster.member(leader).store.clone();
    cluster.member(leader).compact().unwrap();
    cluster.stop(leader);
    cluster.restart(leader).unwrap();
    assert_eq!(cluster.member(leader).store, before);
}
