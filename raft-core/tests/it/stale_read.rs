//! Tests a sequence of events in which other Raft libraries return a stale read. A read is retried
//! with the same context after another leader was elected, and then a delayed response to an old
//! heartbeat arrives.

use raftcore::{Message, MessageKind, ReadState, RoleKind};

use crate::support::{Group, id};

/// Makes leader 1 send the heartbeats that confirm the read with context `x`. Returns the group and
/// the two heartbeat responses, which are not delivered yet.
fn asked() -> (Group, Vec<Message>) {
    let mut group = Group::with(3, |c| (c.check_quorum, c.pre_vote) = (false, false));
    group.elect(1);
    group.propose(1, "old");
    group[1].node.read_index("x").unwrap();
    group.collect();
    for heartbeat in std::mem::take(&mut group.wire) {
        group.deliver(heartbeat);
    }
    group.collect();
    let answers: Vec<Message> = group.wire.drain(..).collect();
    assert!(answers.iter().all(|m| m.body.kind() == MessageKind::HeartbeatResponse));
    assert_eq!(answers.len(), 2);
    (group, answers)
}

/// Nodes 2 and 3 elect a new leader without node 1 noticing.
fn depose(group: &mut Group) {
    group.isolate(1);
    group.elect(2);
    group.propose(2, "new");
    assert!(group[2].commit() > group[1].commit());
    assert_eq!((group[1].role(), group.refused.len()), (RoleKind::Leader, 0));
}

fn deliver_late(group: &mut Group, late: Message) {
    group[1].node.step(late).unwrap();
    group.settle();
}

fn indexes(reads: &[ReadState]) -> Vec<u64> {
    reads.iter().map(|read| read.index.0).collect()
}

#[test]
fn late_heartbeat_response_does_not_confirm_a_retried_read() {
    let (mut group, mut answers) = asked();
    let late = answers.pop().unwrap();
    // One response and the leader itself are a majority: the read is confirmed.
    deliver_late(&mut group, answers.pop().unwrap());
    let old = group[1].commit();
    assert_eq!(indexes(&group[1].reads), [old]);
    depose(&mut group);
    // Retry the read with the same context. Then deliver the delayed response to the first read's
    // heartbeat. That response must not confirm the retry.
    group[1].node.read_index("x").unwrap();
    group.settle();
    deliver_late(&mut group, late);
    assert_eq!(
        indexes(&group[1].reads),
        [old],
        "the delayed heartbeat response must not confirm the retried read"
    );
    // Once node 1 learns of the new leader, its next read returns the new leader's commit index.
    group.heal();
    group.run(3);
    assert_eq!(group[1].leader(), Some(2));
    group[1].node.read_index("x").unwrap();
    group.settle();
    assert_eq!(indexes(&group[1].reads), [old, group[2].commit()]);
}

#[test]
fn retry_of_a_pending_read_is_a_separate_read() {
    let (mut group, answers) = asked();
    let old = group[1].commit();
    depose(&mut group);
    group[1].node.read_index("x").unwrap();
    group.settle();
    assert_eq!(group[1].status().pending_reads, 2);
    // Both delayed heartbeat responses were sent for the first read, before node 2 was elected.
    // They must confirm only that read, and not the retry.
    for late in answers {
        deliver_late(&mut group, late);
        assert_eq!(indexes(&group[1].reads), [old]);
    }
    assert_eq!(group[1].status().pending_reads, 1, "the retried read must still be pending");
}

#[test]
fn retried_read_is_confirmed_by_its_own_heartbeat_round() {
    let (mut group, answers) = asked();
    let old = group[1].commit();
    group[1].node.read_index("x").unwrap();
    group.settle();
    for late in answers {
        assert_eq!(late.to, id(1));
        deliver_late(&mut group, late);
    }
    assert_eq!(indexes(&group[1].reads), [old, old]);
}
