//! Recovery from a permanently lost quorum: the surviving member becomes the only member, whatever
//! its state was.

use raftcore::{
    ConfState, Entries, Entry, Error, HardState, Index, MemoryStorage, Misuse, Peer, RoleKind,
    Storage, Term, Transition,
};

use crate::support::{
    Call, Group, Member, append, conf_entry, entry, fingerprint, id, install, joint, many, one,
    snapshot, voters,
};

const ALL: [u64; 3] = [1, 2, 3];

/// Creates a storage with the membership `members`, two entries of term 1, and then the `tail`
/// entries of term 2. The hard state has term 2, a vote for node 3, and commit index 1.
fn stored(members: ConfState, tail: &[Entry]) -> MemoryStorage {
    let mut storage = MemoryStorage::with_conf_state(members);
    storage.append(&[entry(1, 1), entry(1, 2)].into_iter().collect()).unwrap();
    storage.append(&tail.iter().cloned().collect()).unwrap();
    storage.set_hard_state(HardState { term: Term(2), vote: Some(id(3)), commit: Index(1) });
    storage
}

/// Runs lost-quorum recovery on node 1. Checks that it then leads a single-member group and can
/// commit entries.
fn check(what: &str, mut node: Member) {
    let before: Vec<Entry> = log(&node.node.storage().inner).iter().cloned().collect();
    node.recover_lost_quorum().unwrap_or_else(|error| panic!("{what}: {error}"));
    check_leads(what, node, &before);
}

fn check_leads(what: &str, mut node: Member, before: &[Entry]) {
    node.drain();
    node.tick_times(20);
    node.drain();
    assert_eq!((node.role(), node.members().as_str()), (RoleKind::Leader, "voters=(1)"), "{what}");
    node.propose("after").unwrap();
    node.drain();
    assert_eq!(node.payloads().last().map(String::as_str), Some("after"), "{what}");
    let log = log(&node.node.storage().inner);
    assert!(
        log.iter().take(before.len()).eq(before),
        "{what}: the recovery should keep the existing log entries"
    );
    assert!(log.iter().skip(before.len()).all(|entry| entry.term > Term(2)), "{what}: a new term");
}

fn log(storage: &MemoryStorage) -> Entries {
    let (first, last) = (storage.first_index().unwrap(), storage.last_index().unwrap());
    if first > last {
        Entries::new()
    } else {
        storage.entries(first, last.next(), u64::MAX).unwrap()
    }
}

/// The possible states of the surviving member.
fn situations() -> Vec<(&'static str, ConfState, Vec<Entry>)> {
    let learner = || ConfState { learners: vec![1], ..voters(&[2, 3, 4]) };
    let outgoing = ConfState { learners_next: vec![1], auto_leave: true, ..joint(&[2, 3], &ALL) };
    let tail = |changes: &[&str]| -> Vec<Entry> {
        (3..).zip(changes).map(|(index, steps)| conf_entry(2, index, &one(steps))).collect()
    };
    let enters = |steps| conf_entry(2, 3, &many(Transition::JointExplicit, steps));
    vec![
        ("a voter", voters(&ALL), vec![]),
        ("a learner", learner(), vec![]),
        ("incoming voter", joint(&[1, 4], &[2, 3]), vec![]),
        ("outgoing voter", joint(&[4, 5], &ALL), vec![]),
        ("a next learner", outgoing, vec![]),
        ("a joint learner", ConfState { learners: vec![1], ..joint(&[4, 5], &[2, 3]) }, vec![]),
        ("already removed from the group", voters(&[2, 3]), vec![]),
        ("uncommitted changes add other members", voters(&ALL), tail(&["v4", "l5"])),
        ("uncommitted changes remove nodes 1 and 2", voters(&ALL), tail(&["r1", "r2"])),
        ("demoted by an uncommitted change", voters(&ALL), tail(&["l1"])),
        ("promoted by an uncommitted change", learner(), tail(&["v1"])),
        (
            "an uncommitted change enters a joint configuration",
            voters(&ALL),
            vec![enters("r1 v4 l2")],
        ),
        (
            "already joint, with an uncommitted change that enters a joint configuration",
            joint(&[4, 5], &ALL),
            vec![enters("r1 v4 l2")],
        ),
    ]
}

#[test]
fn survivor_in_any_state_becomes_the_only_member_after_recovery() {
    for (what, members, tail) in situations() {
        for asynchronous in [false, true] {
            let storage = stored(members.clone(), &tail);
            check(what, Member::on(1, storage.clone(), |c| c.async_storage_writes = asynchronous));
            // Repeat the recovery on a node whose application has already applied the committed
            // entry.
            check(what, Member::on(1, storage, |c| c.applied = Index(1)));
            let mut compacted = stored(members.clone(), &tail);
            compacted.create_snapshot(Index(1), Some(members.clone()), "state").unwrap();
            compacted.compact(Index(1)).unwrap();
            check(what, Member::on(1, compacted, |c| c.max_committed_bytes_per_ready = 1));
        }
    }
}

#[test]
fn recovery_succeeds_when_the_application_rejects_pending_changes() {
    for (what, members, tail) in situations() {
        let mut node = Member::on(1, stored(members, &tail), |_| ());
        let before: Vec<Entry> = log(&node.node.storage().inner).iter().cloned().collect();
        node.recover_lost_quorum().unwrap();
        while let Some(ready) = node.ready().unwrap() {
            node.node.storage_mut().inner.persist(&ready).unwrap();
            // Apply only the membership changes that `recover_lost_quorum` appended. Not applying
            // the older, uncommitted changes amounts to vetoing them.
            for entry in ready.committed.iter().filter(|entry| entry.term > Term(2)) {
                node.apply_conf_change_entry(entry).unwrap();
            }
            node.advance(ready).unwrap();
        }
        check_leads(what, node, &before);
    }
}

#[test]
fn recovery_can_be_repeated_after_a_crash_at_any_write() {
    for (what, members, tail) in situations() {
        let mut node = Member::on(1, stored(members, &tail), |_| ());
        node.recover_lost_quorum().unwrap();
        let ready = node.take_ready();
        // Simulate a crash after `written` entries were stored. In the last case the hard state is
        // stored as well.
        for written in 0..=ready.entries.len() + 1 {
            let mut storage = node.node.storage().inner.clone();
            storage.append(&ready.entries.iter().take(written).cloned().collect()).unwrap();
            if written > ready.entries.len() {
                storage.set_hard_state(ready.hard_state.unwrap());
            }
            check(&format!("{what}, {written} written"), Member::on(1, storage, |_| ()));
        }
    }
}

#[test]
fn quorum_recovery_changes_nothing_in_a_group_of_one() {
    let mut node = Member::on(1, stored(voters(&[1]), &[]), |_| ());
    let before = fingerprint(&node);
    node.recover_lost_quorum().unwrap();
    assert_eq!(fingerprint(&node), before);
}

#[test]
fn recovery_after_bootstrap_and_restart_does_not_add_the_survivor_again() {
    let peer = |n| Peer { id: id(n), context: format!("at {n}").into() };
    let mut node = Member::on(1, MemoryStorage::new(), |_| ());
    node.bootstrap(&[peer(1), peer(2), peer(3)]).unwrap();
    node.drain();
    node.restart();
    node.recover_lost_quorum().unwrap();
    let ready = node.take_ready();
    assert_eq!(
        ready.entries.len(),
        2,
        "expected only two entries, which remove members 2 and 3, and none that adds member 1 \
         again"
    );
}

#[test]
fn removed_member_cannot_take_over_the_recovered_node() {
    let mut group = Group::new(3);
    group.elect(2);
    group.propose(2, "old");
    group[1].restart();
    group[1].recover_lost_quorum().unwrap();
    group[1].drain();
    group[1].tick_times(20);
    group[1].drain();
    // The old leader is still sending appends.
    group[1].step(append(2, 1, 1, (1, 2), &[(1, 3)], 3)).unwrap();
    assert_eq!((group[1].role(), group[1].members().as_str()), (RoleKind::Leader, "voters=(1)"));
}

#[test]
fn invalid_recovery_call_is_refused_and_changes_nothing() {
    let refused = |node: &mut Member, misuse: Misuse| {
        let before = fingerprint(node);
        assert_eq!(node.recover_lost_quorum(), Err(Error::Misuse(misuse)));
        assert_eq!(fingerprint(node), before);
    };
    refused(&mut Member::on(1, MemoryStorage::new(), |_| ()), Misuse::NoGroup);

    let new = || Member::on(1, stored(voters(&ALL), &[]), |_| ());
    let mut twice = new();
    twice.recover_lost_quorum().unwrap();
    refused(&mut twice, Misuse::NotNew);
    let mut running = new();
    running.drain();
    refused(&mut running, Misuse::NotNew);
    let mut campaigned = new();
    campaigned.drain();
    let mut campaigned = Member::on(1, campaigned.node.storage().inner.clone(), |c| {
        c.applied = Index(1);
    });
    campaigned.campaign().unwrap();
    refused(&mut campaigned, Misuse::NotNew);
    let mut follower = new();
    follower.step(append(2, 1, 3, (1, 2), &[(3, 3)], 1)).unwrap();
    refused(&mut follower, Misuse::NotNew);
    let mut restoring = Member::new(1, &ALL);
    restoring.step(install(2, 1, 1, snapshot((1, 9), voters(&ALL)))).unwrap();
    refused(&mut restoring, Misuse::NotNew);
}

#[test]
fn recovery_with_an_unreadable_log_changes_nothing() {
    let mut node = Member::on(1, stored(voters(&ALL), &[]), |_| ());
    let before = fingerprint(&node);
    node.node.storage().break_down(Call::Entries);
    assert!(matches!(node.recover_lost_quorum(), Err(Error::Storage(_))));
    node.node.storage().repair();
    assert_eq!(fingerprint(&node), before);
    check("after the storage works again", node);
}
