//! Tests of bootstrapping a group. Each node creates one committed membership change entry per
//! initial member, so that all members begin with the same log.

use bytes::Bytes;
use raftcore::{
    ConfChange, ConfChangeKind, ConfState, Config, EntryKind, Error, HardState, MemoryStorage,
    Misuse, Peer, RoleKind, wire,
};

use crate::support::{Group, Member, at, fingerprint, id, plain_config};

fn peers(ids: &[u64]) -> Vec<Peer> {
    ids.iter().map(|n| Peer { id: id(*n), context: Bytes::from(format!("at {n}")) }).collect()
}

fn founder(own: u64, members: &[u64], change: impl FnOnce(&mut Config)) -> Member {
    let mut member = Member::on(own, MemoryStorage::new(), change);
    member.bootstrap(&peers(members)).unwrap();
    member
}

#[test]
fn first_ready_after_bootstrap_has_the_committed_member_entries() {
    let mut node = founder(1, &[1, 2], |_| ());
    assert_eq!(node.members(), "voters=(1 2)");
    let ready = node.take_ready();
    let stored = HardState { term: at(1, 0).term, vote: None, commit: at(0, 2).index };
    assert_eq!((ready.hard_state, ready.must_sync), (Some(stored), true));
    assert_eq!(ready.entries, ready.committed);
    for (entry, member) in ready.entries.iter().zip(1..) {
        assert_eq!((entry.position(), entry.kind), (at(1, member), EntryKind::ConfChange));
        let change = ConfChange {
            id: 0,
            kind: ConfChangeKind::AddVoter,
            node: member,
            context: Bytes::from(format!("at {member}")),
        };
        assert_eq!(wire::decode_conf_change(entry), Ok(Some(change.into())));
    }
    node.handle(ready);
    assert!(!node.has_ready());
    assert_eq!((node.role(), node.status().applied.0), (RoleKind::Follower, 2));
}

#[test]
fn bootstrapped_group_elects_a_leader_immediately() {
    let mut group = Group::of((1..=3).map(|own| founder(own, &[1, 2, 3], |_| ())));
    // A node campaigns only after the application has applied the bootstrap entries.
    group[1].campaign().unwrap();
    assert_eq!(group[1].role(), RoleKind::Follower);
    group.settle();
    group.elect(1);
    group.propose(1, "x");
    group.run(1);
    group.assert_agreement();
    assert_eq!((group[3].payloads(), group[3].term()), (vec!["x".to_string()], 2));
}

#[test]
fn bootstrapped_node_recovers_the_membership_from_its_log() {
    let mut node = founder(1, &[1, 2, 3], |_| ());
    node.drain();
    node.restart();
    assert_eq!(
        node.members(),
        "voters=()",
        "the membership should be empty until the bootstrap entries are applied"
    );
    node.drain();
    assert_eq!((node.members().as_str(), node.term()), ("voters=(1 2 3)", 1));
}

#[test]
fn bootstrapped_single_node_becomes_leader() {
    for asynchronous in [false, true] {
        let mut node = founder(1, &[1], |c| c.async_storage_writes = asynchronous);
        node.drain();
        node.campaign().unwrap();
        node.drain();
        assert_eq!((node.role(), node.term(), node.commit()), (RoleKind::Leader, 2, 2));
    }
}

#[test]
fn invalid_bootstrap_returns_a_specific_error() {
    let check = |node: &mut Member, ids: &[u64], misuse: Misuse| {
        let before = fingerprint(node);
        assert_eq!(node.bootstrap(&peers(ids)), Err(Error::Misuse(misuse)));
        assert_eq!(fingerprint(node), before);
    };
    let mut empty = Member::on(1, MemoryStorage::new(), |_| ());
    check(&mut empty, &[], Misuse::NoPeers);
    check(&mut empty, &[1, 2, 1], Misuse::DuplicatePeer(1));
    check(&mut empty, &[1, 2, 3, 2], Misuse::DuplicatePeer(2));

    let mut twice = founder(1, &[1, 2, 3], |_| ());
    check(&mut twice, &[1, 2, 3], Misuse::AlreadyBootstrapped);
    twice.drain();
    check(&mut twice, &[1, 2, 3], Misuse::AlreadyBootstrapped);
    check(&mut twice, &[], Misuse::AlreadyBootstrapped);

    let mut old = Member::with_log(1, &[1, 2, 3], &[1], 1);
    old.drain();
    check(&mut old, &[1, 2, 3], Misuse::AlreadyBootstrapped);
}

#[test]
fn bootstrap_list_need_not_include_the_node_itself() {
    // Node 9 is not in its own bootstrap list. It accepts the leader's log, but does not campaign.
    let mut node = founder(9, &[1, 2, 3], |_| ());
    node.drain();
    node.tick_times(50);
    assert_eq!((node.role(), node.members().as_str()), (RoleKind::Follower, "voters=(1 2 3)"));
    assert_eq!(plain_config(9).id, 9);
}

#[test]
fn leader_started_from_a_snapshot_has_at_least_the_snapshot_term() {
    let mut storage = MemoryStorage::new();
    storage.apply_snapshot(crate::support::snapshot((5, 9), ConfState::with_voters([1]))).unwrap();
    let mut node = Member::on(1, storage, |_| ());
    assert_eq!(node.term(), 0);
    node.campaign().unwrap();
    node.drain();
    // The leader's term must be at least the snapshot's. Otherwise its first entry would have a
    // lower term than the snapshot.
    assert_eq!((node.role(), node.term(), node.last_index()), (RoleKind::Leader, 5, 10));
}
