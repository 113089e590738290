//! Checks that costs grow linearly: ten times as many entries must take about ten times as long,
//! not a hundred times. To measure another operation, write a test that calls [`assert_linear`].

#![expect(clippy::disallowed_types, reason = "it measures CPU time")]

use std::hint::black_box;
use std::time::Instant;

use raftcore::{
    Body, ConfState, Config, Entries, Entry, HardState, Index, MemoryStorage, Message, Node,
    ReadOnly, RoleKind, Storage, Term,
};

use crate::support::{accepted, at, heartbeat_response, id, vote_response, with_learners};

/// The highest allowed ratio of run times for ten times the work. A quadratic cost has a ratio of a
/// hundred.
const MOST: f64 = 30.0;

/// The CPU time of this thread in nanoseconds, or the wall-clock time where the system does not
/// report it.
fn now(start: Instant) -> f64 {
    // Yield first, so that Linux brings this thread's CPU time up to date.
    std::thread::yield_now();
    let stat = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    let nanoseconds = stat.split(' ').next().and_then(|first| first.parse().ok());
    nanoseconds.unwrap_or_else(|| start.elapsed().as_nanos() as f64)
}

/// Asserts that the cost of `run` grows linearly. It times `run` on the inputs that `prepare`
/// creates for `count` and for ten times `count`.
#[track_caller]
fn assert_linear<T>(count: u64, prepare: impl Fn(u64) -> T, run: impl Fn(T)) {
    let cost = |count| {
        let taken = (0..3).map(|_| {
            let input = prepare(count);
            let start = Instant::now();
            let before = now(start);
            run(input);
            now(start) - before
        });
        taken.fold(f64::MAX, f64::min)
    };
    let (small, large) = (cost(count), cost(10 * count));
    let ratio = large / small;
    assert!(
        ratio < MOST,
        "cost is not linear: size {count} takes {:.2} ms, and ten times that size takes {:.2} \
         ms, {ratio:.0} times as long",
        small / 1e6,
        large / 1e6
    );
}

fn entry(index: u64) -> Entry {
    Entry { term: Term(1), index: Index(index), data: "x".into(), ..Entry::default() }
}

/// A storage for a group of two with `count` committed entries, which were appended one at a time.
fn stored(count: u64) -> MemoryStorage {
    let mut storage = MemoryStorage::with_conf_state(ConfState::with_voters([1, 2]));
    for index in 1..=count {
        storage.append(&entry(index).into()).unwrap();
    }
    storage.set_hard_state(HardState { term: Term(1), vote: None, commit: Index(count) });
    storage
}

/// Returns a config with small size limits, so that there are many messages and apply batches.
fn config(id: u64) -> Config {
    let mut config = Config::new(id, id);
    config.max_message_bytes = 300;
    config.max_committed_bytes_per_ready = 300;
    config
}

/// Handles all Readies, and returns the messages.
fn drain(node: &mut Node<MemoryStorage>) -> Vec<Message> {
    let mut sent = Vec::new();
    while let Some(mut ready) = node.ready().unwrap() {
        sent.append(&mut ready.messages);
        node.storage_mut().persist(&ready).unwrap();
        sent.append(&mut ready.messages_after_sync);
        node.advance(ready).unwrap();
    }
    sent
}

#[test]
fn appending_entries_one_by_one_takes_linear_time() {
    assert_linear(2_000, |count| count, |count| drop(black_box(stored(count))));
}

#[test]
fn applying_a_stored_log_after_a_restart_is_linear() {
    assert_linear(
        2_000,
        |count| (Node::new(&config(1), stored(count)).unwrap(), count),
        |(mut node, count)| {
            drain(&mut node);
            assert_eq!(node.status().applied, Index(count));
        },
    );
}

#[test]
fn proposing_entries_one_by_one_takes_linear_time() {
    let leader = |count| {
        let storage = MemoryStorage::with_conf_state(ConfState::with_voters([1]));
        let mut node = Node::new(&config(1), storage).unwrap();
        node.campaign().unwrap();
        drain(&mut node);
        (node, count)
    };
    assert_linear(1_000, leader, |(mut node, count)| {
        for _ in 0..count {
            node.propose("x").unwrap();
            drain(&mut node);
        }
    });
}

#[test]
fn catching_up_a_follower_takes_linear_time() {
    let group = |count| {
        let empty = MemoryStorage::with_conf_state(ConfState::with_voters([1, 2]));
        let follower = Node::new(&config(2), empty).unwrap();
        (Node::new(&config(1), stored(count)).unwrap(), follower)
    };
    assert_linear(1_000, group, |(mut leader, mut follower)| {
        leader.campaign().unwrap();
        loop {
            let mut sent = drain(&mut leader);
            sent.extend(drain(&mut follower));
            if sent.is_empty() {
                break;
            }
            for message in sent {
                let to = if message.to == id(1) { &mut leader } else { &mut follower };
                to.step(message).unwrap();
            }
        }
        assert_eq!(follower.last_position(), leader.last_position());
        assert_eq!(follower.last_position().term, at(2, 1).term);
    });
}

#[test]
fn compacting_one_entry_at_a_time_takes_linear_time() {
    // Append all entries in one batch, so that each compaction has to shorten that batch.
    let log = |count| {
        let mut storage = MemoryStorage::new();
        storage.append(&(1..=count).map(entry).collect::<Entries>()).unwrap();
        storage
    };
    for prepare in [log, stored] {
        assert_linear(2_000, prepare, |mut storage| {
            let last = storage.last_index().unwrap();
            (1..last.0).for_each(|index| storage.compact(Index(index)).unwrap());
        });
    }
}

/// A candidate in a group with `count` voters and one learner.
fn candidate(count: u64, read_only: ReadOnly) -> Node<MemoryStorage> {
    let members = with_learners(&(1..=count).collect::<Vec<_>>(), &[count + 1]);
    let mut config = config(1);
    (config.pre_vote, config.read_only) = (false, read_only);
    let mut node = Node::new(&config, MemoryStorage::with_conf_state(members)).unwrap();
    node.campaign().unwrap();
    drain(&mut node);
    node
}

fn give_vote(node: &mut Node<MemoryStorage>, from: u64) {
    node.step(vote_response(from, 1, 1, true)).unwrap();
}

#[test]
fn counting_votes_is_linear_in_the_number_of_members() {
    let half_elected = |count| {
        let mut node = candidate(count, ReadOnly::Safe);
        (2..=count / 2).for_each(|from| give_vote(&mut node, from));
        node
    };
    assert_linear(50, half_elected, |mut node| {
        for _ in 0..100 {
            give_vote(&mut node, 2);
        }
        assert_eq!(node.soft_state().role, RoleKind::Candidate);
    });
}

#[test]
fn confirming_a_read_is_linear_in_the_number_of_members() {
    // Prepare a leader whose pending read needs one more confirmation for a quorum. Lease reads are
    // on, so that each heartbeat response also updates the lease.
    let half_confirmed = |count| {
        let mut node = candidate(count, ReadOnly::LeaseBased);
        (2..=count / 2 + 1).for_each(|from| give_vote(&mut node, from));
        drain(&mut node);
        (2..=count / 2 + 1).for_each(|from| node.step(accepted(from, 1, 1, 1)).unwrap());
        drain(&mut node);
        node.read_index("read").unwrap();
        let context = drain(&mut node).into_iter().find_map(|message| match message.body {
            Body::Heartbeat(heartbeat) => Some(heartbeat.context),
            _ => None,
        });
        let context = context.expect("a heartbeat");
        let confirm = |from| heartbeat_response(from, 1, 1, &context);
        (2..=count / 2).for_each(|from| node.step(confirm(from)).unwrap());
        (node, confirm(2))
    };
    assert_linear(80, half_confirmed, |(mut node, again)| {
        for _ in 0..100 {
            node.step(again.clone()).unwrap();
        }
        assert_eq!(node.basic_status().pending_reads, 1);
    });
}

#[test]
fn appending_takes_linear_time_while_a_reader_holds_earlier_entries() {
    assert_linear(2000, std::convert::identity, |count| {
        let mut log = Entries::new();
        for index in 1..=count {
            let read = log.part(log.len().saturating_sub(1), usize::MAX);
            log.append(entry(index).into());
            black_box(read);
        }
        assert!(log.iter().map(|entry| entry.index.0).eq(1..=count));
    });
}
