//! Tests for running many groups in one process: the memory that one node uses, and Ready buffers
//! that all nodes share.

use std::sync::Arc;

use bytes::Bytes;
use raftcore::{Config, Entry, MemoryStorage, Message, Node, Ready, Storage};

use crate::support::{append, at, heartbeat, texts, voters};

fn alone(id: u64) -> Node<MemoryStorage> {
    let storage = MemoryStorage::with_conf_state(voters(&[id]));
    Node::new(&Config::new(id, id), storage).unwrap()
}

fn drain(node: &mut Node<MemoryStorage>) {
    while let Some(ready) = node.ready().unwrap() {
        node.storage_mut().persist(&ready).unwrap();
        node.advance(ready).unwrap();
    }
}

/// Checks the size of the `Node` struct, without its heap allocations. Raise these limits only for
/// a good reason, because a process can have millions of nodes.
#[test]
fn node_struct_stays_small() {
    let check = |what: &str, bytes: usize, most: usize| {
        assert!(bytes <= most, "{what} takes {bytes} bytes, more than {most}");
    };
    let storage = size_of::<MemoryStorage>();
    check("a node without its storage", size_of::<Node<MemoryStorage>>() - storage, 856);
    check("a storage", storage, 112);
    check("a message", size_of::<Message>(), 72);
}

#[test]
fn persist_taking_moves_the_entries_from_the_ready_into_the_storage() {
    let mut node = alone(1);
    node.campaign().unwrap();
    let mut written = 0;
    while let Some(mut ready) = node.ready().unwrap() {
        let had = ready.entries.len();
        node.storage_mut().persist_taking(&mut ready).unwrap();
        assert!(ready.entries.is_empty());
        written += had as u64;
        assert_eq!(node.storage().last_index().unwrap().0, written);
        if let Some(hard_state) = ready.hard_state {
            assert_eq!(node.storage().initial_state().unwrap().0, hard_state);
        }
        node.advance(ready).unwrap();
    }
    assert_eq!(written, 1);
}

/// A leader stores consecutive proposals in a shared block of memory. After a compaction, only the
/// block that the leader still appends to stays allocated. An idle leader frees that block as well.
#[test]
fn idle_leader_frees_the_memory_of_old_proposals() {
    struct Payload(Arc<Vec<u8>>);
    impl AsRef<[u8]> for Payload {
        fn as_ref(&self) -> &[u8] {
            &self.0
        }
    }
    let payloads = Arc::new(b"kept".to_vec());
    let alive = || Arc::strong_count(&payloads) - 1;
    let mut node = alone(1);
    node.campaign().unwrap();
    let drain_and_compact = |node: &mut Node<MemoryStorage>| {
        drain(node);
        let applied = node.storage().last_index().unwrap();
        node.storage_mut().compact(applied).unwrap();
    };
    drain_and_compact(&mut node);
    for left in [1, 2, 1, 2, 3, 4] {
        node.propose(Bytes::from_owner(Payload(Arc::clone(&payloads)))).unwrap();
        drain_and_compact(&mut node);
        assert_eq!(alive(), left);
    }
    let timeout = Config::new(1, 1).election_timeout_ticks;
    (0..timeout).for_each(|_| node.tick().unwrap());
    assert_eq!(alive(), 0);
    node.propose(Bytes::from_owner(Payload(Arc::clone(&payloads)))).unwrap();
    drain_and_compact(&mut node);
    assert_eq!(
        alive(),
        1,
        "after an idle period, the leader should store proposals in a small memory block again"
    );
}

/// Compacting most entries of a large batch frees their memory, although the rest of the batch
/// stays in the log.
#[test]
fn compaction_frees_the_memory_of_dropped_entries() {
    let payload: Arc<[u8]> = Arc::from(*b"kept");
    let alive = || Arc::strong_count(&payload) - 1;
    let mut node = alone(1);
    node.campaign().unwrap();
    drain(&mut node);
    let payloads = (0..1000).map(|_| Bytes::from_owner(Arc::clone(&payload)));
    node.propose_many(payloads.collect()).unwrap();
    drain(&mut node);
    let last = node.storage().last_index().unwrap();
    assert_eq!(alive(), 1000);
    node.storage_mut().compact(last.prev()).unwrap();
    assert_eq!(alive(), 1);
}

#[test]
fn one_ready_buffer_can_be_shared_by_many_nodes() {
    let mut members = [alone(1), alone(2), alone(3)];
    let mut buffers = Ready::default();
    for node in &mut members {
        node.campaign().unwrap();
        let mut written = Vec::new();
        while node.has_ready() {
            node.lend(buffers);
            let ready = node.ready().unwrap().unwrap();
            assert!(node.give_back().is_none(), "it is outstanding");
            written.extend(ready.entries.iter().cloned());
            node.storage_mut().persist(&ready).unwrap();
            node.advance(ready).unwrap();
            buffers = node.give_back().unwrap();
            assert_eq!((&buffers.hard_state, &buffers.soft_state), (&None, &None));
            assert!(buffers.entries.is_empty() && buffers.committed.is_empty());
            assert_eq!(
                buffers.number(),
                0,
                "the returned Ready should be empty, so that the next node can use it"
            );
        }
        assert_eq!(written.iter().map(Entry::position).collect::<Vec<_>>(), [at(1, 1)]);
    }
}

#[test]
fn node_does_not_reuse_a_non_empty_ready_as_its_buffer() {
    let mut node = alone(1);
    node.campaign().unwrap();
    let unfinished = node.ready().unwrap().unwrap();
    let mut other = alone(2);
    other.lend(unfinished);
    assert!(other.give_back().is_none());
    assert_eq!(other.ready(), Ok(None));
}

#[test]
fn pending_messages_keep_their_order_when_ready_buffers_are_lent_and_returned() {
    let storage = MemoryStorage::with_conf_state(voters(&[1, 2, 3]));
    let mut node = Node::new(&Config::new(1, 1), storage).unwrap();
    node.step(heartbeat(2, 1, 1, 0)).unwrap();
    node.lend(Ready::default());
    node.step(append(2, 1, 1, (0, 0), &[(1, 1)], 0)).unwrap();
    let mut buffers = node.give_back().unwrap();
    node.step(append(2, 1, 1, (1, 1), &[(1, 2)], 0)).unwrap();
    node.lend(buffers);
    let mut ready = node.ready().unwrap().unwrap();
    let mut sent = std::mem::take(&mut ready.messages);
    sent.append(&mut ready.messages_after_sync);
    assert_eq!(
        texts(&sent),
        [
            "1->2 MsgHeartbeatResp Term:1 Log:0/0",
            "1->2 MsgAppResp Term:1 Log:0/1",
            "1->2 MsgAppResp Term:1 Log:0/2",
        ]
    );
    node.storage_mut().persist(&ready).unwrap();
    node.advance(ready).unwrap();
    buffers = node.give_back().unwrap();
    assert!(!node.has_ready() && buffers.messages.is_empty());
}
