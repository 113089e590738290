//! Membership changes: a learner joins through a snapshot, is promoted, and replaces a voter.
//!
//! Run this example with `cargo run -p raftcore --example membership`. It reuses the `Cluster` type
//! from `cluster.rs`.

use cluster::{Cluster, id};
use raftcore::{
    ConfChange, ConfChangeKind, ConfChangeOutcome, ConfChangeSingle, ConfChangeV2, Error, NodeId,
    RoleKind,
};

#[path = "cluster.rs"]
#[allow(dead_code, unreachable_pub, reason = "cluster.rs is also an example with its own main")]
mod cluster;

fn main() -> Result<(), Error> {
    let mut cluster = Cluster::found(&[1, 2, 3])?;
    let leader = cluster.elect()?;
    cluster.member(leader).node.propose("colour=green")?;
    cluster.run()?;

    // A learner receives the log but does not count in any quorum, so the group never waits for it.
    let newcomer = id(4);
    add(&mut cluster, leader, newcomer, ConfChangeKind::AddLearner)?;
    // A new member ignores a snapshot that does not list it. Once the log is compacted, each new
    // member therefore needs a new snapshot. Take that snapshot after the membership change is
    // applied, so that it lists the new member.
    cluster.member(leader).compact()?;
    cluster.join(newcomer)?;
    while !cluster.member(newcomer).store.contains_key("colour") {
        cluster.tick()?;
    }
    println!("{newcomer} caught up from a snapshot that includes colour=green");

    let retired = cluster.others(leader)[0];
    replace(&mut cluster, leader, retired, newcomer)?;
    let members = cluster.member(leader).conf_state.clone();
    println!("{newcomer} took the place of {retired}: the voters are {:?}", members.voters);
    assert!(members.voters.contains(&4) && !members.voters.contains(&retired.get()));
    assert!(members.voters_outgoing.is_empty() && members.learners.is_empty());

    cluster.stop(retired);
    assert_eq!(cluster.read(newcomer, "colour")?, "green");
    assert_eq!(cluster.member(leader).node.soft_state().role, RoleKind::Leader);
    Ok(())
}

/// Proposes a membership change for one member and waits until the change is applied.
fn add(
    cluster: &mut Cluster,
    leader: NodeId,
    newcomer: NodeId,
    kind: ConfChangeKind,
) -> Result<(), Error> {
    // The `context` field is replicated with the membership change. A real service puts the new
    // member's address in it.
    let context = "http://localhost:2384".into();
    let change = ConfChange { kind, node: newcomer.get(), context, ..ConfChange::default() };
    let outcome = cluster.member(leader).node.propose_conf_change(&change.into())?;
    // The outcome can also be `Replaced`, if an earlier membership change has not been applied yet.
    // That is not an error: an application should propose again once the earlier change is applied.
    assert!(matches!(outcome, ConfChangeOutcome::Appended(_)), "{outcome:?}");
    cluster.run()
}

/// Replaces one voter with another through a joint configuration. Until the change is complete, a
/// majority of the old voters and a majority of the new voters must agree.
fn replace(
    cluster: &mut Cluster,
    leader: NodeId,
    retired: NodeId,
    newcomer: NodeId,
) -> Result<(), Error> {
    let step = |kind, member: NodeId| ConfChangeSingle { kind, node: member.get() };
    let change = ConfChangeV2 {
        changes: vec![
            step(ConfChangeKind::AddVoter, newcomer),
            step(ConfChangeKind::Remove, retired),
        ],
        ..ConfChangeV2::default()
    };
    cluster.member(leader).node.propose_conf_change(&change.into())?;
    cluster.run()
}
