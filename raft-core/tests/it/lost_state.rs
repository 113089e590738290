//! A node that starts without a part of its state: its applied index, its hard state or its log.

use std::sync::mpsc::channel;

use raftcore::{
    ConfigError, Error, Event, HardState, Index, Level, MemoryStorage, Misuse, Node, RoleKind,
};

use crate::support::{
    Group, Member, append, heartbeat, id, plain_config, pre_vote, texts, timeout_now, vote,
};

const ALL: [u64; 3] = [1, 2, 3];

/// The error of a node that starts with the default `applied`.
fn refusal(storage: MemoryStorage) -> ConfigError {
    match Node::new(&plain_config(1), storage).err() {
        Some(Error::Misuse(Misuse::Config(error))) => error,
        other => panic!("expected an error of the configuration, got {other:?}"),
    }
}

#[test]
fn compacted_log_without_applied_is_refused_with_the_index_of_the_snapshot() {
    let mut storage = Member::storage_with(&ALL, &[1, 1, 1, 1, 1], 5);
    storage.create_snapshot(Index(4), None, "").unwrap();
    storage.compact(Index(2)).unwrap();
    assert_eq!(
        refusal(storage.clone()).to_string(),
        "applied is 0, but the log is compacted up to index 2: restore the stored snapshot and \
         pass its index, 4, as applied, or pass the applied index of a newer state of your own"
    );
    let mut node = Member::on(1, storage, |config| config.applied = Index(4));
    node.drain();
    assert_eq!(node.payloads(), ["1/5"]);
}

#[test]
fn refusal_of_a_missing_applied_names_no_snapshot_that_is_older_than_the_log() {
    let mut storage = Member::storage_with(&ALL, &[1, 1, 1], 3);
    storage.create_snapshot(Index(1), None, "").unwrap();
    storage.compact(Index(2)).unwrap();
    assert_eq!(
        refusal(storage).to_string(),
        "applied is 0, but the log is compacted up to index 2: pass the index of the last entry \
         that the application's state contains. If that state is lost, replace this member"
    );
}

#[test]
fn whole_log_is_replayed_without_applied_even_beside_a_snapshot() {
    let mut storage = Member::storage_with(&ALL, &[1, 1], 2);
    storage.create_snapshot(Index(2), None, "").unwrap();
    let mut node = Member::on(1, storage, |_| ());
    node.drain();
    assert_eq!(node.payloads(), ["1/1", "1/2"]);
}

/// A member with one entry, whose leader has shown that it once had three.
fn member_that_lost_entries() -> Member {
    let mut node = Member::with_log(1, &ALL, &[1], 1);
    node.step(heartbeat(2, 1, 1, 3)).unwrap_err();
    node.drain();
    node
}

#[test]
fn member_that_has_lost_entries_neither_votes_nor_campaigns() {
    let mut node = member_that_lost_entries();
    node.step(timeout_now(2, 1, 1)).unwrap();
    node.campaign().unwrap();
    (0..100).for_each(|_| node.tick().unwrap());
    assert_eq!((node.drain(), node.role()), (vec![], RoleKind::Follower));
    node.step(pre_vote(3, 1, 2, (1, 2))).unwrap();
    node.step(vote(3, 1, 2, (1, 2))).unwrap();
    let answers = texts(&node.drain());
    assert!(answers.len() == 2 && answers.iter().all(|it| it.contains("Rejected")), "{answers:?}");
    assert_eq!(node.hard_state().vote, None);
}

#[test]
fn member_that_has_lost_entries_votes_again_once_it_has_committed_them() {
    let mut node = member_that_lost_entries();
    node.step(append(3, 1, 2, (1, 1), &[(1, 2), (1, 3)], 2)).unwrap();
    node.step(vote(2, 1, 3, (2, 4))).unwrap();
    assert_eq!(node.hard_state().vote, None);
    node.step(heartbeat(3, 1, 4, 3)).unwrap();
    node.step(vote(2, 1, 5, (2, 4))).unwrap();
    assert_eq!(node.hard_state().vote, Some(id(2)));
}

#[test]
fn acknowledged_entry_survives_a_lost_disk_and_a_lost_leader() {
    let mut group = Group::new(3);
    group.elect(1);
    group.isolate(3);
    group.propose(1, "acknowledged");
    group.join(Member::new(2, &ALL));
    group.tick(1, 1);
    group.heal();
    group.isolate(1);
    group.run(100);
    assert!([2, 3].iter().all(|id| group[*id].role() != RoleKind::Leader));

    group.heal();
    group.run(300);
    for id in ALL {
        assert_eq!(group[id].payloads(), ["acknowledged"], "member {id}");
    }
}

#[test]
fn survivor_of_two_voters_recovers_the_lost_quorum() {
    let mut group = Group::new(2);
    group.elect(1);
    group.propose(1, "acknowledged");
    group.join(Member::new(2, &[1, 2]));
    group.tick(1, 1);
    group[1].restart();
    group.run(100);
    assert_eq!(group.leader(), None);

    group.isolate(2);
    group[1].restart();
    group[1].recover_lost_quorum().unwrap();
    group.run_to_leader();
    group.propose(1, "later");
    assert_eq!(group[1].payloads(), ["acknowledged", "later"]);
}

/// The warnings that a node has kept since its start.
fn warnings_of(member: &mut Member) -> Vec<String> {
    let (send, events) = channel();
    member.set_observer(Some(Box::new(move |event: &Event| drop(send.send(event.clone())))));
    events.try_iter().filter(|it| it.level() == Level::Warn).map(|it| it.to_string()).collect()
}

#[test]
fn forgotten_hard_state_is_reported_and_loading_it_elects_a_leader() {
    let peers = ALL.map(|number| raftcore::Peer { id: id(number), context: <_>::default() });
    let mut group = Group::of(ALL.map(|number| Member::on(number, MemoryStorage::new(), |_| ())));
    for number in ALL {
        assert_eq!(warnings_of(&mut group[number]), [""; 0]);
        group[number].bootstrap(&peers).unwrap();
    }
    group.run_to_leader();
    let stored = ALL.map(|number| group[number].storage().inner.hard_state());

    for number in ALL {
        group[number].storage_mut().inner.set_hard_state(HardState::default());
        group[number].restart();
        let warnings = warnings_of(&mut group[number]);
        let expected = "the storage has entries up to index 4, but no hard state.";
        assert!(warnings.len() == 1 && warnings[0].starts_with(expected), "{warnings:?}");
    }
    group.run(100);
    assert_eq!(group.leader(), None);

    for (number, hard_state) in ALL.into_iter().zip(stored) {
        group[number].storage_mut().inner.set_hard_state(hard_state);
        group[number].restart();
        assert_eq!(warnings_of(&mut group[number]), [""; 0]);
    }
    group.run_to_leader();
}
