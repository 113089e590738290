//! Injects storage failures and wrong data into every call of a node. A failed call must change
//! nothing. If the entries for an outgoing message cannot be read, the node skips the message and
//! counts it in its metrics. The node continues once the storage recovers.

use raftcore::{
    ConfigError, Error, Event, Index, MemoryStorage, Misuse, Node, RoleKind, StorageError,
};

use crate::support::{
    Call, FaultyStorage, Group, Lie, Member, accepted, append, failure, fingerprint, heartbeat,
    heartbeat_response, id, plain_config, rejected, texts, timeout_now,
};

const ALL: [u64; 3] = [1, 2, 3];

/// A node with three stored entries, all committed and none applied.
fn with_backlog() -> Member {
    Member::with_log(1, &ALL, &[1, 1, 1], 3)
}

/// Returns a leader of term 2 whose storage holds three entries of term 1. Member 3 has none of
/// these entries.
fn leader() -> Member {
    let mut leader = Member::with_log(1, &ALL, &[1, 1, 1], 3);
    leader.become_leader();
    leader.acknowledge(2);
    leader.drain();
    leader
}

// Tests of creating a node.

#[test]
fn new_node_fails_on_an_unreadable_storage() {
    for call in [Call::InitialState, Call::FirstIndex, Call::LastIndex, Call::Term] {
        for after in 0..20 {
            let inner = Member::storage_with(&ALL, &[1, 2, 2, 3, 5, 8], 4);
            let storage = FaultyStorage::new(inner);
            storage.lie(call, after, 1, Lie::Fail(failure()));
            match Node::new(&plain_config(1), storage) {
                Err(error) => assert_eq!(error, Error::Storage(failure()), "{call:?} {after}"),
                Ok(_) => assert!(after > 0, "Node::new ignored a failed {call:?} call"),
            }
        }
    }
}

#[test]
fn new_node_fails_on_an_inconsistent_storage() {
    let lies = [
        (Call::FirstIndex, Lie::Number(0)),
        (Call::FirstIndex, Lie::Number(9)),
        (Call::LastIndex, Lie::Number(0)),
        (Call::Term, Lie::Number(77)),
    ];
    for (call, lie) in lies {
        let mut inner = Member::storage_with(&ALL, &[1, 2, 3, 3], 4);
        inner.compact(Index(2)).unwrap();
        let storage = FaultyStorage::new(inner);
        storage.lie(call, 0, 1, lie);
        let error = Node::new(&plain_config(1), storage).err();
        assert!(
            matches!(
                error,
                Some(
                    Error::Misuse(Misuse::Config(
                        ConfigError::StoredLog { .. } | ConfigError::StoredCommit { .. }
                    )) | Error::Storage(_)
                )
            ),
            "{call:?}: {error:?}"
        );
    }
}

#[test]
fn storage_with_first_index_zero_is_inconsistent() {
    let storage = FaultyStorage::new(Member::storage_with(&ALL, &[1, 2], 2));
    storage.lie(Call::FirstIndex, 0, 1, Lie::Number(0));
    let expected = Misuse::Config(ConfigError::StoredLog { at: Index(2) });
    assert_eq!(Node::new(&plain_config(1), storage).err(), Some(expected.into()));
}

// Tests of storage failures during a campaign.

#[test]
fn tick_that_fails_on_a_storage_read_has_no_effect() {
    let mut node = with_backlog();
    let timeout = node.randomized_election_timeout();
    node.tick_times(timeout - 1);
    node.storage().break_down(Call::Entries);
    let before = fingerprint(&node);
    for _ in 0..3 {
        assert_eq!(node.tick(), Err(Error::Storage(failure())));
        assert_eq!(fingerprint(&node), before);
    }
    node.storage().repair();
    node.tick().unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
}

#[test]
fn campaign_that_fails_on_a_storage_read_has_no_effect() {
    let mut node = with_backlog();
    node.step(heartbeat(2, 1, 1, 3)).unwrap();
    node.storage().break_down(Call::Entries);
    let before = fingerprint(&node);
    assert_eq!(node.campaign(), Err(Error::Storage(failure())));
    assert_eq!(node.step(timeout_now(2, 1, 1)), Err(Error::Storage(failure())));
    assert_eq!(fingerprint(&node), before);
    node.storage().repair();
    node.step(timeout_now(2, 1, 1)).unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
}

// Tests of `ready` and `advance`.

#[test]
fn ready_can_be_retried_after_a_storage_error() {
    let mut node = with_backlog();
    node.step(append(2, 1, 1, (1, 3), &[(1, 4)], 4)).unwrap();
    node.storage().lie(Call::Entries, 0, 2, Lie::Fail(failure()));
    let before = fingerprint(&node);
    for _ in 0..2 {
        assert_eq!(node.ready(), Err(Error::Storage(failure())));
        assert_eq!(fingerprint(&node), before);
    }
    node.drain();
    assert_eq!(node.payloads(), ["1/1", "1/2", "1/3", "1/4"]);
}

#[test]
fn recently_written_entries_are_applied_without_a_storage_read() {
    let mut leader = leader();
    leader.storage().break_down(Call::Entries);
    for payload in ["a", "b", "c"] {
        leader.propose(payload).unwrap();
        leader.drain();
    }
    leader.acknowledge(2);
    leader.drain();
    assert_eq!(
        leader.payloads().len(),
        6,
        "the three older entries and the three new proposals must be applied"
    );
}

#[test]
fn large_apply_backlog_is_read_from_the_storage() {
    let mut leader = leader();
    // The payloads are so large that the leader keeps each in a separate in-memory batch.
    let large = "x".repeat(20_000);
    for _ in 0..100 {
        leader.propose(large.clone()).unwrap();
        leader.drain();
    }
    leader.storage().break_down(Call::Entries);
    leader.step(accepted(2, 1, 2, 104)).unwrap();
    assert_eq!(leader.node.ready(), Err(Error::Storage(failure())));
    leader.storage().repair();
    leader.drain();
    assert_eq!(leader.payloads().len(), 103);
}

#[test]
fn wrong_entries_from_the_storage_are_detected() {
    type Change = fn(Vec<raftcore::Entry>) -> Vec<raftcore::Entry>;
    let lies: [(Change, u64); 6] = [
        (|_| Vec::new(), 1),
        (|mut entries| entries.split_off(1), 1),
        (|entries| vec![entries[0].clone(); 2], 2),
        (
            |mut entries| {
                entries[1].term = raftcore::Term(7);
                entries
            },
            2,
        ),
        (
            |mut entries| {
                entries.remove(1);
                entries
            },
            2,
        ),
        (
            |mut entries| {
                entries.push(crate::support::entry(1, 4));
                entries
            },
            4,
        ),
    ];
    for (lie, wrong_at) in lies {
        let mut node = with_backlog();
        node.storage().lie(Call::Entries, 0, 1, Lie::Entries(lie));
        let before = fingerprint(&node);
        let expected = StorageError::Inconsistent { at: Index(wrong_at) };
        assert_eq!(node.ready(), Err(Error::Storage(expected)));
        assert_eq!(fingerprint(&node), before);
        node.drain();
        assert_eq!(
            node.payloads(),
            ["1/1", "1/2", "1/3"],
            "all entries must be applied once the storage returns correct data"
        );
    }
}

#[test]
fn unapplied_entries_in_memory_are_bounded() {
    let mut node = Member::new(1, &ALL);
    for index in 1..=100 {
        let prev = (u64::from(index > 1), index - 1);
        node.step(append(2, 1, 1, prev, &[(1, index)], 0)).unwrap();
        node.drain();
    }
    node.step(heartbeat(2, 1, 1, 100)).unwrap();
    node.storage().break_down(Call::Entries);
    assert_eq!(
        node.ready().err(),
        Some(failure().into()),
        "the oldest unapplied entries must be read from the storage, not from memory"
    );
    node.storage().repair();
    node.drain();
    assert_eq!(node.status().applied, Index(100));
}

#[test]
fn storage_may_return_fewer_entries_than_requested() {
    let mut node = with_backlog();
    node.storage().lie(Call::Entries, 0, 2, Lie::Entries(|entries| entries[..1].to_vec()));
    node.drain();
    assert_eq!(node.payloads(), ["1/1", "1/2", "1/3"]);
}

#[test]
fn advance_can_be_retried_after_a_storage_error() {
    // Make each storage call in `advance` fail once. `advance` calls `last_index` only if the
    // Ready's entry was not stored, so the `LastIndex` case does not persist the Ready first.
    for (call, stored) in [(Call::LastIndex, false), (Call::Term, true)] {
        let mut node = Member::new(1, &ALL);
        node.step(append(2, 1, 1, (0, 0), &[(1, 1)], 1)).unwrap();
        let ready = node.take_ready();
        if stored {
            node.storage_mut().inner.persist(&ready).unwrap();
        }
        node.apply(&ready.committed);
        node.storage().lie(call, 0, 1, Lie::Fail(failure()));
        let before = fingerprint(&node);
        assert_eq!(node.advance(ready), Err(Error::Storage(failure())), "{call:?}");
        let again = node.take_ready();
        assert_eq!(fingerprint(&node), before);
        if !stored {
            node.storage_mut().inner.persist(&again).unwrap();
        }
        node.advance(again).unwrap();
        assert_eq!((node.status().applied, node.has_ready()), (Index(1), false));
    }
}

#[test]
fn advance_accepts_entries_that_were_already_compacted() {
    let mut node = Member::new(1, &ALL);
    node.step(append(2, 1, 1, (0, 0), &[(1, 1)], 1)).unwrap();
    let ready = node.take_ready();
    node.storage_mut().inner.persist(&ready).unwrap();
    node.apply(&ready.committed);
    node.storage().lie(Call::Term, 0, 1, Lie::Fail(StorageError::Compacted));
    node.advance(ready).unwrap();
    assert_eq!((node.status().applied, node.has_ready()), (Index(1), false));
}

#[test]
fn advance_with_a_snapshot_can_be_retried_after_a_storage_error() {
    let mut node = Member::new(1, &ALL);
    let members = crate::support::voters(&ALL);
    let sent = crate::support::snapshot((1, 9), members);
    node.step(crate::support::install(2, 1, 1, sent)).unwrap();
    let ready = node.take_ready();
    node.storage_mut().inner.persist(&ready).unwrap();
    node.storage().lie(Call::FirstIndex, 0, 1, Lie::Fail(failure()));
    assert_eq!(node.advance(ready), Err(Error::Storage(failure())));
    let again = node.take_ready();
    node.advance(again).unwrap();
    assert_eq!(node.status().applied, Index(9));
}

// Tests of storage failures while the leader builds a message.

#[test]
fn append_with_unreadable_entries_is_skipped_and_counted() {
    for call in [Call::Entries, Call::FirstIndex] {
        let mut leader = leader();
        let (send, receive) = std::sync::mpsc::channel();
        leader.set_observer(Some(Box::new(move |event| send.send(event.clone()).unwrap())));
        // Make the leader probe member 3 from the beginning of the log.
        leader.step(rejected(3, 1, 2, 3, (0, 0))).unwrap();
        leader.drain();
        let before = (leader.progress_of(3), leader.metrics().sends_skipped);
        leader.storage().break_down(call);
        leader.step(heartbeat_response(3, 1, 2, b"")).unwrap();
        let sent = leader.drain();
        assert!(sent.iter().all(|m| m.to != id(3)), "{:?}", texts(&sent));
        assert_eq!(leader.metrics().sends_skipped, before.1 + 1, "{call:?}");
        let skipped = Event::SendSkipped { to: id(3), error: failure() };
        assert!(receive.try_iter().any(|event| event == skipped));
        // The storage failure affects only member 3, because the entries that the other members
        // need are in memory.
        leader.propose("x").unwrap();
        assert!(leader.drain().iter().any(|m| m.to == id(2)));
        leader.storage().repair();
        leader.step(heartbeat_response(3, 1, 2, b"")).unwrap();
        assert!(leader.drain().iter().any(|m| m.to == id(3)), "{call:?}: {}", before.0);
    }
}

#[test]
fn leader_detects_wrong_storage_results_while_building_an_append() {
    let lies: [Lie; 3] = [
        Lie::Entries(|_| Vec::new()),
        Lie::Entries(|mut entries| entries.split_off(1)),
        Lie::Entries(|mut entries| {
            entries[0].term = raftcore::Term(9);
            entries
        }),
    ];
    for lie in lies {
        let mut leader = leader();
        leader.step(rejected(3, 1, 2, 3, (0, 0))).unwrap();
        leader.drain();
        leader.storage().lie(Call::Entries, 0, 1, lie);
        leader.step(heartbeat_response(3, 1, 2, b"")).unwrap();
        assert!(leader.drain().iter().all(|m| m.to != id(3)));
        assert_eq!(leader.metrics().sends_skipped, 1);
    }
    // The storage reports a first index beyond the end of the log, which is invalid.
    let mut leader = leader();
    leader.step(rejected(3, 1, 2, 3, (0, 0))).unwrap();
    leader.drain();
    leader.storage().lie(Call::FirstIndex, 0, 1, Lie::Number(1000));
    leader.step(heartbeat_response(3, 1, 2, b"")).unwrap();
    leader.drain();
    assert_eq!(leader.metrics().sends_skipped, 1);
}

#[test]
fn storage_error_while_handling_a_rejection_is_returned() {
    let mut leader = leader();
    let before = fingerprint(&leader);
    leader.storage().break_down(Call::FirstIndex);
    let answer = rejected(3, 1, 2, 3, (0, 0));
    assert_eq!(leader.step(answer.clone()), Err(Error::Storage(failure())));
    leader.storage().repair();
    assert_eq!(fingerprint(&leader), before);
    leader.step(answer).unwrap();
    assert_eq!(leader.next_of(3), 1);
}

#[test]
fn storage_error_while_handling_a_snapshot_response_is_returned() {
    let mut leader = leader();
    leader.compact();
    leader.step(heartbeat_response(3, 1, 2, b"")).unwrap();
    leader.step(rejected(3, 1, 2, 3, (0, 0))).unwrap();
    leader.drain();
    let waiting = leader.progress_of(3);
    assert!(waiting.starts_with("StateSnapshot"), "{waiting}");
    leader.storage().break_down(Call::FirstIndex);
    assert_eq!(leader.step(accepted(3, 1, 2, 4)), Err(Error::Storage(failure())));
    assert_eq!(leader.progress_of(3), waiting);
    leader.storage().repair();
    leader.step(accepted(3, 1, 2, 4)).unwrap();
    assert_eq!(leader.progress_of(3), "StateReplicate match=4 next=5");
}

#[test]
fn a_snapshot_that_cannot_be_read_is_skipped_and_counted() {
    let mut leader = leader();
    leader.compact();
    leader.storage().break_down(Call::Snapshot);
    leader.step(heartbeat_response(3, 1, 2, b"")).unwrap();
    assert!(leader.drain().is_empty());
    assert_eq!(leader.metrics().sends_skipped, 1);
    leader.storage().repair();
    leader.step(heartbeat_response(3, 1, 2, b"")).unwrap();
    leader.drain();
    assert_eq!(leader.metrics().snapshots_sent, 1);
}

// Tests of storage failures that last for many calls.

#[test]
fn node_survives_a_storage_outage_and_recovers() {
    for call in Call::ALL {
        let mut node = leader();
        node.storage().break_down(call);
        for round in 0..30 {
            let _ = node.tick();
            let _ = node.propose("x");
            let _ = node.read_index("r");
            let _ = node.step(heartbeat_response(2, 1, 2, b""));
            let _ = node.step(rejected(3, 1, 2, 3, (0, 0)));
            let _ = node.step(accepted(2, 1, 2, 4));
            assert_eq!(node.fault(), None, "{call:?} in round {round}");
            // Do not take a Ready here: an application whose disk has failed would not take one.
        }
        let _ = node.status();
        node.storage().repair();
        node.drain();
        for member in [2, 3] {
            node.acknowledge(member);
        }
        node.drain();
        assert_eq!((node.role(), node.commit()), (RoleKind::Leader, node.last_index()), "{call:?}");
    }
}

#[test]
fn group_with_flaky_storage_eventually_converges() {
    for seed in 1..6 {
        let mut group = Group::new(3);
        group.elect(1);
        for member in group.members.values() {
            member.storage().make_flaky(20, seed + member.node.id().get());
        }
        for round in 0..100 {
            for member in group.members.values_mut() {
                let _ = member.node.tick();
                let _ = member.node.propose(format!("{round}"));
                if round % 30 == 29 && member.status().applied > member.status().first_index {
                    member.compact();
                }
                let sent = drain_with_retries(member);
                group.wire.extend(sent);
            }
            for _ in 0..group.wire.len() {
                let message = group.wire.pop_front().unwrap();
                let to = message.to.get();
                let _ = group[to].node.step(message);
            }
        }
        group.members.values().for_each(|member| {
            member.storage().repair();
            assert_eq!(member.fault(), None);
        });
        group.run_to_leader();
        let leader = group.leader().unwrap();
        for member in 1..=3 {
            // The leader may still be waiting for the result of a snapshot that it sent while the
            // storage was flaky. Report a failure, so that the leader stops waiting.
            group[leader].report_snapshot(id(member), raftcore::SnapshotStatus::Failed).unwrap();
        }
        group.propose(leader, "end");
        group.run(3);
        group.assert_agreement();
        for member in group.members.values() {
            assert_eq!(member.payloads().last().map(String::as_str), Some("end"), "seed={seed}");
        }
    }
}

/// Handles Readies on a storage that sometimes fails. Retries `advance` until it succeeds. A failed
/// `ready` call is retried in a later iteration.
fn drain_with_retries(member: &mut Member) -> Vec<raftcore::Message> {
    let mut sent = Vec::new();
    for _ in 0..10 {
        let Ok(Some(mut ready)) = member.node.ready() else { continue };
        sent.append(&mut ready.messages);
        member.node.storage_mut().inner.persist(&ready).unwrap();
        sent.append(&mut ready.messages_after_sync);
        member.apply(&ready.committed);
        while let Err(error) = member.node.advance(ready) {
            assert_eq!(error, Error::Storage(failure()));
            ready = member
                .node
                .ready()
                .unwrap()
                .expect("`ready` must return the same Ready again after a failed `advance`");
        }
    }
    sent
}

#[test]
fn status_has_first_index_zero_when_the_storage_fails() {
    let mut node = leader();
    node.compact();
    let before = node.status().first_index;
    node.storage().break_down(Call::FirstIndex);
    assert_eq!((before, node.status().first_index), (Index(5), Index(0)));
}

#[test]
fn node_starts_on_an_empty_storage() {
    let mut node = Member::on(1, MemoryStorage::new(), |_| ());
    node.tick_times(50);
    node.campaign().unwrap();
    assert!(node.propose("x").is_err());
    assert!(node.drain().is_empty());
    assert_eq!((node.role(), node.members().as_str()), (RoleKind::Follower, "voters=()"));
}
