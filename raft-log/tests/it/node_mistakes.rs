//! Mistakes of a program that drives a node on the log, and similar programs that are correct.

use raftcore::{ConfState, Config, HardState, Index, Misuse, Node, Position, Ready, Storage, Term};
use raftcore_log::{ErrorKind, Folder, GroupStorage, SimDisk};

use crate::support::{Group, open, write_entries};

type LogNode = Node<GroupStorage>;

fn start(storage: GroupStorage) -> LogNode {
    Node::new(&Config::new(1, 1), storage).unwrap()
}

/// The leader of a new group with one member.
fn leader(folder: &Folder, group: u64) -> LogNode {
    let mut node = start(folder.create_group(group, ConfState::with_voters([1])).unwrap());
    node.campaign().unwrap();
    while let Some(ready) = node.ready().unwrap() {
        node.storage().persist(&ready).unwrap();
        node.advance(ready).unwrap();
    }
    node
}

/// Proposes an entry, and writes its Ready without a sync.
fn write_proposal(node: &mut LogNode) -> Ready {
    node.propose("proposal").unwrap();
    let ready = node.ready().unwrap().unwrap();
    node.storage().write(&ready).unwrap();
    ready
}

#[test]
fn ready_that_is_written_but_not_synced_is_refused_until_the_sync() {
    let folder = open(&SimDisk::new(1)).unwrap();
    let mut node = leader(&folder, 1);
    let ready = write_proposal(&mut node);
    let before = node.status();
    assert_eq!(node.advance(ready), Err(Misuse::NotSynced.into()));
    assert_eq!(node.status(), before);
    folder.sync().unwrap();
    let ready = node.ready().unwrap().unwrap();
    node.advance(ready).unwrap();
    assert_eq!(node.hard_state().commit, Index(2));
}

#[test]
fn vote_that_is_not_written_or_not_synced_is_refused() {
    let folder = open(&SimDisk::new(1)).unwrap();
    let mut node = start(folder.create_group(1, ConfState::with_voters([1])).unwrap());
    node.campaign().unwrap();
    let pre_vote = node.ready().unwrap().unwrap();
    node.advance(pre_vote).unwrap();
    let vote = node.ready().unwrap().unwrap();
    assert!(vote.must_sync && vote.entries.is_empty());
    folder.sync().unwrap();
    assert_eq!(node.advance(vote.clone()), Err(Misuse::NotSynced.into()));
    node.storage().write(&vote).unwrap();
    assert_eq!(node.advance(vote.clone()), Err(Misuse::NotSynced.into()));
    folder.sync().unwrap();
    node.advance(vote).unwrap();
}

#[test]
fn later_writes_of_other_groups_records_and_compactions_need_no_sync() {
    let folder = open(&SimDisk::new(1)).unwrap();
    let (mut node, mut other) = (leader(&folder, 1), leader(&folder, 2));
    let ready = write_proposal(&mut node);
    folder.sync().unwrap();
    write_proposal(&mut other);
    let storage = node.storage().clone();
    storage.write_records(&[(1, b"record")]).unwrap();
    storage.create_snapshot(Index(1), None, "state").unwrap();
    storage.compact(Index(1)).unwrap();
    node.advance(ready).unwrap();

    let commit = node.ready().unwrap().unwrap();
    assert!(!commit.must_sync);
    storage.write(&commit).unwrap();
    node.advance(commit).unwrap();
}

#[test]
fn snapshot_and_compaction_of_an_uncommitted_entry_are_refused() {
    let folder = open(&SimDisk::new(1)).unwrap();
    let mut node = leader(&folder, 1);
    write_proposal(&mut node);
    let (storage, last, members) = (node.storage(), Index(2), ConfState::with_voters([1]));

    let error = storage.create_snapshot(last, None, "state").unwrap_err();
    assert_eq!(
        error.to_string(),
        "the entry is not applied, group 1: pass the index of the last applied entry instead of 2"
    );
    let position = Position { term: storage.term(last).unwrap(), index: last };
    let streamed = storage.write_snapshot(position, members.clone()).unwrap().finish().unwrap();
    assert_eq!(storage.store_snapshot(&streamed).unwrap_err().kind, ErrorKind::NotApplied);
    storage.set_conf_state(last, members).unwrap();
    assert_eq!(storage.compact(last).unwrap_err().kind, ErrorKind::NotApplied);
    assert!(storage.snapshot().unwrap().is_empty());
    assert_eq!(storage.first_index(), Ok(Index(1)));

    storage.create_snapshot(node.status().applied, None, "state").unwrap();
}

#[test]
fn snapshot_of_a_committed_entry_is_refused_until_a_ready_has_returned_it() {
    let folder = open(&SimDisk::new(1)).unwrap();
    let mut node = leader(&folder, 1);
    let ready = write_proposal(&mut node);
    folder.sync().unwrap();
    node.advance(ready).unwrap();
    let (storage, commit) = (node.storage().clone(), node.hard_state().commit);
    let error = storage.create_snapshot(commit, None, "state").unwrap_err();
    assert_eq!(error.kind, ErrorKind::NotApplied);
    node.ready().unwrap();
    storage.create_snapshot(commit, None, "state").unwrap();
}

#[test]
fn snapshot_is_accepted_although_the_stored_commit_index_lags() {
    let folder = open(&SimDisk::new(1)).unwrap();
    let mut node = leader(&folder, 1);
    let storage = node.storage().clone();
    for _ in 0..2 {
        let ready = write_proposal(&mut node);
        folder.sync().unwrap();
        node.advance(ready).unwrap();
        // The program does not write a Ready that has only a new commit index.
        let commit = node.ready().unwrap().unwrap();
        node.advance(commit).unwrap();
    }
    assert_eq!(storage.initial_state().unwrap().0.commit, Index(1));
    storage.create_snapshot(Index(2), None, "state").unwrap();

    // After a restart, the program's own state can be ahead of the node's commit index too.
    drop(node);
    let node = start(storage.clone());
    assert_eq!(node.hard_state().commit, Index(1));
    storage.create_snapshot(Index(3), None, "state").unwrap();
}

#[test]
fn write_that_takes_back_a_term_a_vote_or_committed_entries_is_refused_while_a_node_runs() {
    let folder = open(&SimDisk::new(1)).unwrap();
    let mut node = leader(&folder, 1);
    let storage = node.storage().clone();
    let mut old_entries = Ready::default();
    old_entries.entries = storage.entries(Index(1), Index(2), u64::MAX).unwrap();
    node.propose("proposal").unwrap();
    while let Some(ready) = node.ready().unwrap() {
        storage.persist(&ready).unwrap();
        storage.persist(&ready).unwrap();
        node.advance(ready).unwrap();
    }
    let before = Group::read(&storage);
    let (mut old_term, mut old_vote) = (Ready::default(), Ready::default());
    old_term.hard_state = Some(HardState { term: Term::ZERO, ..before.hard_state });
    old_vote.hard_state = Some(HardState { vote: None, ..before.hard_state });
    let old = [old_entries, old_vote, old_term];
    for ready in &old {
        assert_eq!(storage.write(ready).unwrap_err().kind, ErrorKind::Rollback);
        assert_eq!(Group::read(&storage), before);
    }
    drop(node);
    old.iter().for_each(|ready| storage.write(ready).unwrap());
}

#[test]
fn log_without_a_node_accepts_a_snapshot_of_any_entry() {
    let folder = open(&SimDisk::new(1)).unwrap();
    let storage = leader(&folder, 1).storage().clone();
    write_entries(&storage, 2, 10);
    storage.create_snapshot(Index(3), None, "imported").unwrap();
}
