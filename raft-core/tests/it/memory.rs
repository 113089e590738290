//! Tests that an idle node does not keep compacted entries that it has created itself.

use bytes::Bytes;
use raftcore::{MemoryStorage, Peer};

use crate::support::{Member, heartbeat, id};

/// Compacts the applied entries, and returns the payload of the last one, which the node still has.
fn compact(member: &mut Member) -> Bytes {
    let last = std::mem::take(&mut member.applied).pop().unwrap();
    let storage = &mut member.storage_mut().inner;
    storage.create_snapshot(last.index, None, Bytes::new()).unwrap();
    storage.compact(last.index).unwrap();
    assert!(!last.data.is_unique());
    last.data
}

fn leader_with_applied_proposal() -> Member {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.lead_all();
    leader.propose(Bytes::from(vec![7; 100])).unwrap();
    leader.drain();
    leader.acknowledge(2);
    leader.drain();
    leader
}

#[test]
fn a_leader_frees_its_proposals_on_request() {
    let mut leader = leader_with_applied_proposal();
    let payload = compact(&mut leader);
    leader.release_proposals();
    assert!(payload.is_unique());
}

#[test]
fn a_leader_frees_its_proposals_when_it_steps_down() {
    let mut leader = leader_with_applied_proposal();
    let payload = compact(&mut leader);
    leader.step(heartbeat(2, 1, 2, 0)).unwrap();
    assert!(payload.is_unique());
}

#[test]
fn a_founder_frees_its_bootstrap_entries_in_the_next_term() {
    let mut founder = Member::on(1, MemoryStorage::new(), |_| ());
    founder.bootstrap(&[1, 2, 3].map(|n| Peer { id: id(n), context: Bytes::new() })).unwrap();
    founder.drain();
    let payload = compact(&mut founder);
    founder.step(heartbeat(2, 1, 2, 0)).unwrap();
    assert!(payload.is_unique());
}
