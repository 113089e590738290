//! Misuse of the API: each wrong call returns an error and leaves the node unchanged.

use raftcore::membership::ConfStateError;
use raftcore::{
    ConfState, Config, ConfigError, Entries, Error, HardState, Index, MemoryStorage, Misuse, Node,
    NodeId, Position, ReadOnly, RoleKind, Snapshot, StorageError, Term,
};

use crate::support::{
    FaultyStorage, Member, append, at, entries, entry, fingerprint, heartbeat, install, joint,
    plain_config, snapshot, stored_terms, voters,
};

const ALL: [u64; 3] = [1, 2, 3];

fn refused(config: &Config, storage: MemoryStorage) -> Error {
    match Node::new(config, FaultyStorage::new(storage)) {
        Ok(_) => panic!("{config:?} should have been refused"),
        Err(error) => error,
    }
}

// Tests of invalid `Config` values.

#[test]
fn each_invalid_setting_has_a_specific_error() {
    let check = |change: &dyn Fn(&mut Config), expected: ConfigError| {
        let mut config = plain_config(1);
        change(&mut config);
        let storage = MemoryStorage::with_conf_state(voters(&ALL));
        assert_eq!(refused(&config, storage), Misuse::Config(expected).into());
    };
    for id in [0, NodeId::APPEND_THREAD, NodeId::APPLY_THREAD] {
        check(&|c| c.id = id, ConfigError::BadId(id));
    }
    check(&|c| c.heartbeat_interval_ticks = 0, ConfigError::ZeroHeartbeat);
    for (election, heartbeat) in [(1, 1), (5, 5), (0, 1), (4, 7)] {
        check(
            &|c| {
                c.election_timeout_ticks = election;
                c.heartbeat_interval_ticks = heartbeat;
            },
            ConfigError::ElectionTooShort { election, heartbeat },
        );
    }
    check(&|c| c.max_inflight_messages = 0, ConfigError::ZeroInflight);
    check(
        &|c| {
            c.max_message_bytes = 100;
            c.max_inflight_bytes = 99;
        },
        ConfigError::InflightBelowMessage { inflight: 99, message: 100 },
    );
    check(&|c| c.max_pending_reads = 0, ConfigError::ZeroPendingReads);
    for read_only in [ReadOnly::LeaseBased, ReadOnly::LeaseUnverified] {
        check(&|c| c.read_only = read_only, ConfigError::LeaseWithoutCheckQuorum);
    }
}

#[test]
fn every_combination_of_settings_is_refused_or_works() {
    let sizes = [0, 1, 100, u64::MAX];
    let mut works = 0;
    for election in [0, 1, 2, 10, u32::MAX] {
        for heartbeat in [0, 1, 10] {
            for message in sizes {
                for (committed, uncommitted) in [(0, 0), (1, 100), (u64::MAX, 1), (0, u64::MAX)] {
                    for (window, bytes) in [(0, 0), (1, 0), (1, 1), (usize::MAX, u64::MAX)] {
                        for (reads, asynchronous) in [(0, false), (1, true), (usize::MAX, false)] {
                            let mut config = plain_config(1);
                            config.election_timeout_ticks = election;
                            config.heartbeat_interval_ticks = heartbeat;
                            config.max_message_bytes = message;
                            config.max_committed_bytes_per_ready = committed;
                            config.max_uncommitted_bytes = uncommitted;
                            config.max_inflight_messages = window;
                            config.max_inflight_bytes = bytes;
                            config.max_pending_reads = reads;
                            config.async_storage_writes = asynchronous;
                            works += u32::from(refused_or_works(config));
                        }
                    }
                }
            }
        }
    }
    assert!(works > 100, "{works}");
}

/// Returns whether a node can be created with this configuration. If it can, asserts that the node
/// becomes the leader, and replicates and applies proposals.
fn refused_or_works(config: Config) -> bool {
    let storage = FaultyStorage::new(MemoryStorage::with_conf_state(voters(&[1, 2])));
    if let Err(error) = Node::new(&config, storage) {
        assert!(matches!(error, Error::Misuse(Misuse::Config(_))), "{error}");
        return false;
    }
    let mut node = Member::of(1, voters(&[1, 2]), |c| *c = config.clone());
    node.lead_all();
    let payloads = [
        "a",
        "longer than one hundred bytes, which is what some of these limits allow: \
                     it still has to travel, alone",
    ];
    for payload in payloads {
        node.propose(payload).unwrap();
        node.drain();
        for _ in 0..3 {
            node.acknowledge(2);
            node.drain();
        }
    }
    assert_eq!(node.payloads(), payloads, "{config:?}");
    true
}

// Tests of invalid stored state.

#[test]
fn each_inconsistent_stored_state_is_refused_with_its_own_error() {
    let check = |change: &dyn Fn(&mut MemoryStorage, &mut Config), expected: ConfigError| {
        // The log is compacted up to index 3. It holds entries 4 to 6, whose terms are 1, 2 and 2.
        let mut storage = Member::storage_with(&ALL, &[1, 1, 1, 1, 2, 2], 5);
        storage.create_snapshot(Index(3), None, "state").unwrap();
        storage.compact(Index(3)).unwrap();
        let mut config = plain_config(1);
        config.applied = Index(3);
        change(&mut storage, &mut config);
        assert_eq!(refused(&config, storage), Misuse::Config(expected).into());
    };
    let state =
        |term: u64, commit: u64| HardState { term: Term(term), vote: None, commit: Index(commit) };
    let commit = |commit: u64| ConfigError::StoredCommit {
        commit: Index(commit),
        first: Index(3),
        last: Index(6),
    };
    check(&|s, _| s.set_hard_state(state(2, 7)), commit(7));
    check(&|s, _| s.set_hard_state(state(2, u64::MAX)), commit(u64::MAX));
    let applied = |applied: u64| ConfigError::Applied {
        applied: Index(applied),
        first: Index(3),
        commit: Index(6),
    };
    check(&|_, c| c.applied = Index(7), applied(7));
    check(&|_, c| c.applied = Index(2), applied(2));
    check(&|_, c| c.applied = Index(u64::MAX), applied(u64::MAX));
    let counts_to = |index: u64| ConfigError::MembershipIndex {
        index: Index(index),
        first: Index(3),
        last: Index(6),
    };
    check(&|_, c| c.membership_index = Some(Index(7)), counts_to(7));
    let before_snapshot = |storage: &mut MemoryStorage, config: &mut Config| {
        storage.set_conf_state(voters(&[1]));
        config.membership_index = Some(Index(2));
    };
    check(&before_snapshot, counts_to(2));
    let members: [(ConfState, ConfStateError); 4] = [
        (voters(&[1, 1]), ConfStateError::NamedTwice(crate::support::id(1))),
        (voters(&[0]), ConfStateError::BadId(0)),
        (joint(&[], &[1]), ConfStateError::NoVoters),
        (ConfState { auto_leave: true, ..voters(&[1]) }, ConfStateError::AutoLeaveNotJoint),
    ];
    for (conf_state, error) in members {
        check(&|s, _| s.set_conf_state(conf_state.clone()), ConfigError::StoredMembership(error));
    }
}

#[test]
fn stored_commit_index_below_the_compacted_index_is_accepted() {
    // With storage threads, entries may be applied and compacted before the commit index is stored.
    // The node accepts such a storage, because compacted entries must have been committed.
    let mut storage = Member::storage_with(&ALL, &[1, 1, 1, 1], 2);
    storage.create_snapshot(Index(3), None, "state").unwrap();
    storage.compact(Index(3)).unwrap();
    let node = Member::on(1, storage, |_| ());
    assert_eq!((node.commit(), node.status().applied), (3, Index(3)));
}

#[test]
fn stored_log_beyond_the_index_limit_is_refused() {
    for (index, is_taken) in
        [(u64::MAX - 1, false), ((u64::MAX >> 1) + 1, false), (u64::MAX >> 1, true)]
    {
        let mut storage = MemoryStorage::new();
        let position = Position { term: Term(1), index: Index(index) };
        let conf_state = voters(&[1]);
        storage.apply_snapshot(Snapshot { position, conf_state, ..Snapshot::default() }).unwrap();
        if is_taken {
            // A node starts only if its stored log ends below index 2^63. This snapshot is at the
            // last such index. The running node may go further, so it commits an entry after the
            // snapshot.
            let mut node = Member::on(1, storage, |_| ());
            node.campaign().unwrap();
            node.drain();
            assert_eq!(node.commit(), index + 1);
        } else {
            let expected = ConfigError::StoredLog { at: Index(index) };
            assert_eq!(refused(&plain_config(1), storage), Misuse::Config(expected).into());
        }
    }
}

#[test]
fn stored_log_with_decreasing_terms_is_refused() {
    for terms in [&[1, 3, 2][..], &[2, 1], &[1, 5, 5, 4], &[3, 3, 1, 3]] {
        let mut storage = Member::storage_with(&ALL, terms, 0);
        storage.set_hard_state(HardState { term: Term(9), ..HardState::default() });
        let mut config = plain_config(1);
        config.applied = Index::ZERO;
        match Node::new(&config, FaultyStorage::new(storage)) {
            Err(Error::Misuse(Misuse::Config(ConfigError::StoredLog { .. }))) => {}
            // `Node::new` finds the log's term boundaries by binary search, so it can miss a drop
            // in term between two entries of equal term. Such a log causes an error only later,
            // when its entries are read.
            Ok(_) => assert_eq!(terms, [3, 3, 1, 3]),
            Err(error) => panic!("{error}"),
        }
    }
}

// Tests of `ready` and `advance`.

/// Returns a follower and its outstanding Ready. The Ready has two new entries, of which the first
/// is committed.
fn with_ready() -> (Member, raftcore::Ready) {
    let mut node = Member::new(1, &ALL);
    node.step(append(2, 1, 1, (0, 0), &[(1, 1), (1, 2)], 1)).unwrap();
    let ready = node.take_ready();
    (node, ready)
}

#[test]
fn second_ready_before_advance_is_refused() {
    let (mut node, ready) = with_ready();
    let before = fingerprint(&node);
    for _ in 0..3 {
        assert_eq!(node.ready(), Err(Misuse::ReadyOutstanding.into()));
        assert!(!node.has_ready());
    }
    assert_eq!(fingerprint(&node), before);
    node.handle(ready);
    assert_eq!(node.ready(), Ok(None));
}

#[test]
fn step_works_while_a_ready_is_outstanding() {
    let (mut node, ready) = with_ready();
    node.step(append(2, 1, 1, (1, 2), &[(1, 3)], 2)).unwrap();
    assert_eq!(node.ready(), Err(Misuse::ReadyOutstanding.into()));
    node.handle(ready);
    node.drain();
    assert_eq!(node.payloads(), ["1/1", "1/2"]);
    assert_eq!(stored_terms(&node), [1, 1, 1]);
}

#[test]
fn advance_with_a_stale_ready_is_refused() {
    let (mut node, ready) = with_ready();
    let copy = ready.clone();
    node.handle(ready);
    let before = fingerprint(&node);
    assert_eq!(node.advance(copy.clone()), Err(Misuse::StaleReady.into()), "advanced already");
    assert_eq!(node.advance(raftcore::Ready::default()), Err(Misuse::StaleReady.into()));
    assert_eq!(fingerprint(&node), before);
    node.step(append(2, 1, 1, (1, 2), &[(1, 3)], 2)).unwrap();
    let next = node.take_ready();
    assert_eq!(
        node.advance(copy),
        Err(Misuse::StaleReady.into()),
        "an old Ready should be refused while a newer one is outstanding"
    );
    node.handle(next);
    node.drain();
    assert_eq!(node.commit(), 2);
}

#[test]
fn advance_without_an_outstanding_ready_is_refused() {
    let mut node = Member::new(1, &ALL);
    let before = fingerprint(&node);
    assert_eq!(node.advance(raftcore::Ready::default()), Err(Misuse::StaleReady.into()));
    assert_eq!(fingerprint(&node), before);
}

#[test]
fn advance_before_entries_are_persisted_is_refused() {
    let half: Entries = entries(&[(1, 1)]);
    let other: Entries = vec![entry(1, 1), entry(2, 2)].into_iter().collect();
    for (stored, last) in [(Entries::new(), 0), (half, 1), (other, 2)] {
        let (mut node, ready) = with_ready();
        node.storage_mut().inner.append(&stored).unwrap();
        let before = fingerprint(&node);
        let expected = Misuse::NotPersisted { expected: at(1, 2), last: Index(last) };
        assert_eq!(node.advance(ready), Err(expected.into()));
        // The refused `advance` does not lose the Ready: the node returns it again.
        assert!(node.has_ready());
        let again = node.take_ready();
        assert_eq!(again.entries.len(), 2);
        assert_eq!(fingerprint(&node), before);
        node.handle(again);
        node.drain();
        assert_eq!((node.payloads(), node.last_index()), (vec!["1/1".to_string()], 2));
    }
}

#[test]
fn advance_before_the_snapshot_is_persisted_is_refused() {
    let mut node = Member::with_log(1, &ALL, &[1, 1], 1);
    node.drain();
    node.step(install(2, 1, 1, snapshot((1, 9), voters(&ALL)))).unwrap();
    let ready = node.take_ready();
    let before = fingerprint(&node);
    let expected = Misuse::SnapshotNotPersisted { expected: at(1, 9), first: Index(1) };
    assert_eq!(node.advance(ready), Err(expected.into()));
    let again = node.take_ready();
    assert_eq!(fingerprint(&node), before);
    node.handle(again);
    assert_eq!(node.status().applied, Index(9));
}

#[test]
fn appending_entries_before_their_snapshot_fails() {
    let mut node = Member::with_log(1, &ALL, &[1, 1], 1);
    node.drain();
    node.step(install(2, 1, 1, snapshot((1, 9), voters(&ALL)))).unwrap();
    node.step(append(2, 1, 1, (1, 9), &[(1, 10)], 10)).unwrap();
    let ready = node.take_ready();
    let log = &mut node.storage_mut().inner;
    // The storage refuses the entries, because without the snapshot they would leave a gap in the
    // log.
    let gap = StorageError::Gap { expected: Index(3), got: Index(10) };
    assert_eq!(log.append(&ready.entries), Err(gap));
    log.apply_snapshot(snapshot((1, 9), voters(&ALL))).unwrap();
    // The snapshot is stored but the entries are not, so `advance` must fail.
    let expected = Misuse::NotPersisted { expected: at(1, 10), last: Index(9) };
    assert_eq!(node.advance(ready), Err(expected.into()));
    let again = node.take_ready();
    node.storage_mut().inner.append(&again.entries).unwrap();
    node.apply(&again.committed);
    node.advance(again).unwrap();
    node.drain();
    assert_eq!(node.payloads(), ["1/1", "1/10"]);
}

#[test]
fn compacting_before_advance_is_allowed() {
    let mut node = Member::new(1, &ALL);
    node.step(append(2, 1, 1, (0, 0), &[(1, 1), (1, 2), (1, 3)], 3)).unwrap();
    let ready = node.take_ready();
    node.storage_mut().inner.persist(&ready).unwrap();
    node.apply(&ready.committed);
    node.storage_mut().inner.compact(Index(3)).unwrap();
    node.advance(ready).unwrap();
    assert_eq!(node.status().applied, Index(3));
}

// Tests of `MemoryStorage`.

#[test]
fn compaction_out_of_range_fails() {
    let mut node = Member::with_log(1, &ALL, &[1, 1, 1, 1], 4);
    node.drain();
    let log = &mut node.storage_mut().inner;
    log.compact(Index(2)).unwrap();
    assert_eq!(log.compact(Index(2)), Err(StorageError::Compacted));
    assert_eq!(log.compact(Index(0)), Err(StorageError::Compacted));
    assert_eq!(log.compact(Index(5)), Err(StorageError::Unavailable));
    assert_eq!(log.compact(Index(u64::MAX)), Err(StorageError::Unavailable));
    assert_eq!(stored_terms(&node), [1, 1]);
    node.step(append(2, 1, 1, (1, 4), &[(1, 5)], 5)).unwrap();
    node.drain();
    assert_eq!(node.commit(), 5);
}

#[test]
fn appending_entries_with_a_gap_fails() {
    let mut node = Member::with_log(1, &ALL, &[1, 1, 1], 3);
    let log = &mut node.storage_mut().inner;
    let gap = |expected, got| Err(StorageError::Gap { expected: Index(expected), got: Index(got) });
    assert_eq!(log.append(&entries(&[(1, 5)])), gap(4, 5), "after the end");
    assert_eq!(log.append(&entries(&[(1, 4), (1, 6)])), gap(5, 6), "between them");
    assert_eq!(log.append(&entries(&[(1, 4), (1, 4)])), gap(5, 4), "twice the same");
    log.compact(Index(3)).unwrap();
    log.append(&entries(&[(2, 2), (2, 3)])).unwrap();
    assert_eq!(
        stored_terms(&node),
        [0; 0],
        "appending at compacted indexes must not restore those entries"
    );
}

#[test]
fn creating_a_snapshot_out_of_range_fails() {
    let mut node = Member::with_log(1, &ALL, &[1, 1, 1], 3);
    node.drain();
    let log = &mut node.storage_mut().inner;
    assert_eq!(log.create_snapshot(Index(4), None, ""), Err(StorageError::Unavailable));
    assert_eq!(log.create_snapshot(Index(0), None, ""), Err(StorageError::SnapshotOutOfDate));
    log.create_snapshot(Index(2), None, "").unwrap();
    assert_eq!(log.create_snapshot(Index(2), None, ""), Err(StorageError::SnapshotOutOfDate));
    let old = snapshot((1, 1), voters(&ALL));
    assert_eq!(log.apply_snapshot(old), Err(StorageError::SnapshotOutOfDate));
}

#[test]
fn compacting_unapplied_entries_makes_ready_fail_until_a_snapshot_is_installed() {
    let mut node = Member::with_log(1, &ALL, &[1, 1, 1], 3);
    // Compact entries that were never applied. Detects mutant 40 in `tests/mutants`.
    node.storage_mut().inner.compact(Index(2)).unwrap();
    let before = fingerprint(&node);
    assert_eq!(node.ready(), Err(Error::Storage(StorageError::Compacted)));
    assert_eq!(fingerprint(&node), before);
    node.step(install(2, 1, 1, snapshot((1, 9), voters(&ALL)))).unwrap();
    node.drain();
    assert_eq!(node.status().applied, Index(9));
}

// Tests of a faulted node (one that has stopped after a fatal error).

#[test]
fn faulted_node_returns_its_fault_from_every_call() {
    let mut node = Member::new(1, &ALL);
    let fault = raftcore::Fault::Panic("caught elsewhere".into());
    node.fault_with(fault.clone());
    node.fault_with(raftcore::Fault::Invariant("a second fault, which must not replace the first"));
    let faulted = Error::Faulted(fault.clone());
    assert_eq!(node.fault(), Some(&fault));
    assert_eq!(node.tick(), Err(faulted.clone()));
    assert_eq!(node.campaign(), Err(faulted.clone()));
    assert_eq!(node.propose("x"), Err(faulted.clone()));
    assert_eq!(node.read_index("x"), Err(faulted.clone()));
    assert_eq!(node.step(heartbeat(2, 1, 1, 0)), Err(faulted.clone()));
    assert_eq!(node.step_encoded(&b""[..]), Err(faulted.clone()));
    assert_eq!(node.ready(), Err(faulted.clone()));
    assert_eq!(node.bootstrap(&[]), Err(faulted.clone()));
    assert_eq!(node.forget_leader(), Err(faulted));
    assert!(!node.has_ready());
    assert_eq!(node.role(), RoleKind::Follower, "a faulted node should still report its role");
}

#[test]
fn fields_that_the_application_sets_do_not_leak_into_the_next_ready() {
    let mut other = Member::with(2, &[2], |config| config.async_storage_writes = true);
    other.become_leader();
    other.manual = true;
    other.propose("x").unwrap();
    other.drain();
    let append = other.appends.front().cloned();
    other.run_append();
    other.drain();
    let apply = other.applies.pop_front();
    let mut node = Member::new(1, &[1, 2, 3]);
    node.campaign().unwrap();
    let first = node.take_ready();
    assert_eq!(first.number(), 1);
    assert!(first.describe().contains("1->2 MsgVote Term:1 Log:0/0"), "{}", first.describe());
    node.handle(first);
    // This node does not use asynchronous storage writes, so it never sets `append` or `apply` in a
    // Ready. Set them here, as a faulty application might. The node reuses the Ready's memory, and
    // must clear both fields for the next Ready.
    for (append, apply) in [(append, None), (None, apply)] {
        assert!(append.is_some() || apply.is_some());
        let term = node.term() + 1;
        node.step(heartbeat(2, 1, term, 0)).unwrap();
        let mut ready = node.take_ready();
        (ready.append, ready.apply) = (append, apply);
        node.handle(ready);
        node.campaign().unwrap();
        let next = node.take_ready();
        assert!(next.append.is_none() && next.apply.is_none());
        node.handle(next);
    }
}
