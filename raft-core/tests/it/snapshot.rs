//! Snapshots (Raft paper, section 7): when a leader sends a snapshot, how the leader waits for the
//! outcome, and how a member handles a received snapshot.

use std::sync::mpsc;

use raftcore::{
    Append, Body, ConfState, Event, Index, MemoryStorage, MessageKind, RoleKind, Snapshot,
    SnapshotStatus, StorageError, Transition,
};

use crate::support::{
    Call, Group, Lie, Member, accepted, append, change_v2, fingerprint, heartbeat_response, id,
    install, joint, many, message, rejected, snapshot, stored_terms, texts, vote, voters,
    with_learners,
};

const ALL: [u64; 3] = [1, 2, 3];

/// Returns a leader of term 1 whose log has five entries. Member 3 has never responded to it.
fn leader_ahead_of_3() -> Member {
    let mut leader = Member::new(1, &ALL);
    leader.become_leader();
    for _ in 0..4 {
        leader.propose("x").unwrap();
    }
    leader.drain();
    leader.acknowledge(2);
    leader.drain();
    leader
}

/// Like `leader_ahead_of_3`, with the log compacted to a snapshot at index 5.
fn leader_with_lagging_3() -> Member {
    let mut leader = leader_ahead_of_3();
    leader.compact();
    assert_eq!(leader.status().first_index, Index(6));
    leader
}

/// Returns a leader that has sent its snapshot at index 5 to the lagging member 3.
fn leader_with_snapshot_sent() -> Member {
    let mut leader = leader_with_lagging_3();
    leader.step(rejected(3, 1, 1, 0, (0, 0))).unwrap();
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    leader.drain();
    assert_eq!(leader.progress_of(3), "StateSnapshot match=0 next=6 paused pendingSnap=5");
    leader
}

// Tests of a leader that sends a snapshot.

#[test]
fn member_that_needs_compacted_entries_gets_the_snapshot() {
    let mut leader = leader_with_lagging_3();
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    let expected = "1->3 MsgSnap Term:1 Log:0/0\n  Snapshot: Index:5 Term:1 ConfState:Voters:\
                    [1 2 3] VotersOutgoing:[] Learners:[] LearnersNext:[] AutoLeave:false";
    assert_eq!(texts(&leader.drain()), [expected]);
    assert_eq!(leader.progress_of(3), "StateSnapshot match=0 next=6 paused pendingSnap=5");
    assert_eq!(leader.metrics().snapshots_sent, 1);
}

#[test]
fn inactive_member_gets_no_snapshot() {
    let mut leader = leader_with_lagging_3();
    let before = leader.progress_of(3);
    leader.propose("x").unwrap();
    assert!(leader.drain().iter().all(|m| m.body.kind() != MessageKind::Snapshot));
    assert_eq!(leader.progress_of(3), before);
    assert!(before.contains("inactive"), "{before}");
}

#[test]
fn no_appends_are_sent_while_a_snapshot_is_pending() {
    let mut leader = leader_with_snapshot_sent();
    let before = leader.progress_of(3);
    leader.propose("x").unwrap();
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    leader.report_unreachable(id(3)).unwrap();
    let sent = leader.drain();
    assert!(sent.iter().all(|m| m.to != id(3)), "{:?}", texts(&sent));
    assert_eq!(leader.progress_of(3), before);
}

#[test]
fn leader_probes_after_the_snapshot_index_once_the_snapshot_is_delivered() {
    let mut leader = leader_with_snapshot_sent();
    leader.report_snapshot(id(3), SnapshotStatus::Finished).unwrap();
    assert_eq!(leader.progress_of(3), "StateProbe match=0 next=6 paused");
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    assert_eq!(texts(&leader.drain()), ["1->3 MsgApp Term:1 Log:1/5 Commit:5"]);
}

#[test]
fn a_snapshot_that_was_lost_is_sent_again_after_a_heartbeat() {
    let mut leader = leader_with_snapshot_sent();
    leader.report_snapshot(id(3), SnapshotStatus::Failed).unwrap();
    assert_eq!(leader.progress_of(3), "StateProbe match=0 next=1 paused");
    leader.propose("x").unwrap();
    assert!(leader.drain().iter().all(|m| m.to != id(3)));
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    assert!(leader.drain().iter().any(|m| m.body.kind() == MessageKind::Snapshot));
}

#[test]
fn snapshot_report_without_a_pending_snapshot_is_ignored() {
    let mut leader = leader_with_lagging_3();
    let before = fingerprint(&leader);
    for status in [SnapshotStatus::Finished, SnapshotStatus::Failed] {
        leader.report_snapshot(id(2), status).unwrap();
        leader.report_snapshot(id(9), status).unwrap();
    }
    assert_eq!(fingerprint(&leader), before);
}

#[test]
fn leader_resumes_replication_once_its_log_can_serve_the_follower() {
    // The application may send a different snapshot from the one that the leader chose, so the
    // leader does not wait for one exact index. In this test the leader's log begins at index 6, so
    // it can resume replication after any acknowledgement of index 5 or later.
    let mut leader = leader_with_snapshot_sent();
    leader.step(accepted(3, 1, 1, 4)).unwrap();
    assert_eq!(leader.progress_of(3), "StateSnapshot match=4 next=6 paused pendingSnap=5");
    leader.step(accepted(3, 1, 1, 5)).unwrap();
    assert_eq!(leader.progress_of(3), "StateReplicate match=5 next=6");

    let mut leader = leader_with_snapshot_sent();
    leader.propose("x").unwrap();
    leader.drain();
    leader.step(accepted(3, 1, 1, 6)).unwrap();
    assert_eq!(leader.progress_of(3), "StateReplicate match=6 next=7");
}

#[test]
fn acknowledgement_of_an_already_compacted_index_does_not_resume_replication() {
    let mut leader = leader_with_snapshot_sent();
    leader.propose("x").unwrap();
    leader.drain();
    leader.acknowledge(2);
    leader.drain();
    leader.storage_mut().inner.compact(Index(6)).unwrap();
    // The member restored the snapshot at index 5, but the leader's log now begins at 7.
    leader.step(accepted(3, 1, 1, 5)).unwrap();
    assert_eq!(leader.progress_of(3), "StateSnapshot match=5 next=6 paused pendingSnap=5");
}

#[test]
fn compaction_while_the_inflight_window_is_full_leads_to_a_snapshot() {
    let mut leader = Member::with(1, &ALL, |c| c.max_inflight_messages = 1);
    leader.lead_all();
    for _ in 0..3 {
        leader.propose("x").unwrap();
        leader.drain();
        leader.acknowledge(2);
        leader.drain();
    }
    assert_eq!(leader.progress_of(3), "StateReplicate match=1 next=3 paused inflight=1[full]");
    leader.compact();
    assert_eq!(leader.status().first_index, Index(5));
    let term = leader.term();
    leader.step(heartbeat_response(3, 1, term, b"")).unwrap();
    leader.drain();
    assert_eq!(leader.progress_of(3), "StateSnapshot match=1 next=5 paused pendingSnap=4");
    assert_eq!(leader.term_at(Index(3)), None, "the terms of compacted entries are dropped");
}

#[test]
fn temporarily_unavailable_snapshot_is_retried() {
    let mut leader = leader_with_lagging_3();
    let later = Lie::Fail(StorageError::SnapshotTemporarilyUnavailable);
    leader.storage().lie(Call::Snapshot, 0, 1, later);
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    assert!(leader.drain().is_empty());
    assert_eq!(
        leader.metrics().sends_skipped,
        0,
        "a temporarily unavailable snapshot must not count as a skipped send"
    );
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    assert_eq!(leader.drain().len(), 1);
}

#[test]
fn retry_appends_resends_without_a_heartbeat_once_the_storage_is_available() {
    for (mut leader, call, later) in [
        (leader_ahead_of_3(), Call::Entries, StorageError::TemporarilyUnavailable),
        (leader_with_lagging_3(), Call::Snapshot, StorageError::SnapshotTemporarilyUnavailable),
    ] {
        leader.storage().lie(call, 0, 1, Lie::Fail(later));
        leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
        assert!(leader.drain().is_empty());
        assert_eq!(
            leader.metrics().sends_skipped,
            0,
            "sends_skipped must not count a send that only waits for the storage"
        );
        leader.retry_appends().unwrap();
        assert_eq!(leader.drain().len(), 1);
    }
}

/// Returns a leader and a receiver of its events. The leader has sent member 3 a snapshot whose
/// membership does not include member 3.
fn leader_with_snapshot_without_3() -> (Member, mpsc::Receiver<Event>) {
    let mut leader = leader_ahead_of_3();
    let storage = &mut leader.storage_mut().inner;
    storage.create_snapshot(Index(4), Some(voters(&[1, 2])), "").unwrap();
    storage.compact(Index(4)).unwrap();
    let (send, events) = mpsc::channel();
    leader.set_observer(Some(Box::new(move |event| drop(send.send(event.clone())))));
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    let sent: Vec<_> = leader.drain().iter().map(|message| message.body.kind()).collect();
    assert_eq!(sent, [MessageKind::Snapshot]);
    (leader, events)
}

/// Member 3, whose log is empty, answers a heartbeat and the probe that follows.
fn probe_empty_3(leader: &mut Member) {
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    for message in leader.drain() {
        if let Body::Append(append) = message.body {
            leader.step(rejected(3, 1, 1, append.prev.index.0, (0, 0))).unwrap();
        }
    }
    leader.drain();
}

#[test]
fn leader_warns_when_a_snapshots_membership_lacks_the_receiver() {
    // Member 3 needs a snapshot, but the membership in the leader's snapshot does not include it.
    // The leader still sends the snapshot once, because the application may replace the contents
    // before sending.
    let (leader, events) = leader_with_snapshot_without_3();
    assert_eq!(leader.metrics().snapshots_sent, 1);
    assert!(events.try_iter().any(|event| event == Event::SnapshotMissing { to: id(3) }));
}

#[test]
fn snapshot_whose_membership_omits_the_receiver_is_not_sent_to_it_again() {
    let (finished, failed) = (Some(SnapshotStatus::Finished), Some(SnapshotStatus::Failed));
    for (before, after) in [(finished, None), (None, finished), (failed, None), (None, None)] {
        let (mut leader, events) = leader_with_snapshot_without_3();
        before.inspect(|status| leader.report_snapshot(id(3), *status).unwrap());
        leader.step(accepted(3, 1, 1, 0)).unwrap();
        after.inspect(|status| leader.report_snapshot(id(3), *status).unwrap());
        leader.drain();
        events.try_iter().for_each(drop);
        probe_empty_3(&mut leader);
        assert_eq!(leader.metrics().snapshots_sent, 1);
        assert!(leader.metrics().sends_skipped > 0);
        assert!(events.try_iter().any(|event| event == Event::SnapshotMissing { to: id(3) }));

        leader.compact();
        probe_empty_3(&mut leader);
        assert_eq!(
            leader.metrics().snapshots_sent,
            2,
            "the leader must send a newer snapshot immediately"
        );
    }
}

#[test]
fn lost_snapshot_is_resent_even_if_its_membership_excludes_the_receiver() {
    for status in [SnapshotStatus::Failed, SnapshotStatus::Finished] {
        let (mut leader, _events) = leader_with_snapshot_without_3();
        leader.report_snapshot(id(3), status).unwrap();
        probe_empty_3(&mut leader);
        assert_eq!(leader.metrics().snapshots_sent, 2, "{status:?}");
    }
}

#[test]
fn leader_does_not_retry_an_ignored_snapshot_between_heartbeats() {
    let (mut leader, _events) = leader_with_snapshot_without_3();
    leader.step(accepted(3, 1, 1, 0)).unwrap();
    leader.drain();
    let skipped = leader.metrics().sends_skipped;
    leader.retry_appends().unwrap();
    leader.propose("x").unwrap();
    leader.drain();
    assert_eq!(leader.metrics().sends_skipped, skipped);
}

#[test]
fn failed_snapshot_is_resent_even_if_the_member_responded_meanwhile() {
    let (mut leader, _events) = leader_with_snapshot_without_3();
    leader.step(accepted(3, 1, 1, 0)).unwrap();
    leader.report_snapshot(id(3), SnapshotStatus::Failed).unwrap();
    probe_empty_3(&mut leader);
    assert_eq!(leader.metrics().snapshots_sent, 2);
}

#[test]
fn snapshot_with_an_empty_membership_is_sent_without_a_warning() {
    let mut leader = leader_with_lagging_3();
    let (send, events) = mpsc::channel();
    leader.set_observer(Some(Box::new(move |event| drop(send.send(event.clone())))));
    let nobody = |snapshot| Snapshot { conf_state: voters(&[]), ..snapshot };
    leader.storage().lie(Call::Snapshot, 0, 1, Lie::Snapshot(nobody));
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    assert_eq!((leader.drain().len(), leader.metrics().snapshots_sent), (1, 1));
    assert!(!events.try_iter().any(|event| event == Event::SnapshotMissing { to: id(3) }));
}

#[test]
fn snapshot_older_than_the_first_index_is_not_resent_forever() {
    let mut leader = leader_ahead_of_3();
    let storage = &mut leader.storage_mut().inner;
    storage.create_snapshot(Index(2), None, "").unwrap();
    storage.compact(Index(4)).unwrap();
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    for _ in 0..10 {
        leader.drain();
        leader.report_snapshot(id(3), SnapshotStatus::Finished).unwrap();
        leader.step(accepted(3, 1, 1, 2)).unwrap();
    }
    assert_eq!(leader.metrics().snapshots_sent, 2);
}

#[test]
fn missing_snapshot_is_reported_and_the_member_waits() {
    let mut leader = leader_with_lagging_3();
    let (send, receive) = mpsc::channel();
    leader.set_observer(Some(Box::new(move |event| send.send(event.clone()).unwrap())));
    leader.storage().lie(Call::Snapshot, 0, 1, Lie::Snapshot(|_| Snapshot::default()));
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    assert!(leader.drain().is_empty());
    let missing = Event::SnapshotMissing { to: id(3) };
    assert!(receive.try_iter().any(|event| event == missing));
    assert_eq!(leader.metrics().sends_skipped, 1);
    // The leader keeps working despite the missing snapshot, and the lagging member gets a snapshot
    // later.
    leader.propose("x").unwrap();
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    assert!(leader.drain().iter().any(|m| m.body.kind() == MessageKind::Snapshot));
}

#[test]
fn event_filter_detects_repeated_warnings_about_a_missing_snapshot() {
    let missing = |to| Event::SnapshotMissing { to: id(to) };
    let other = Event::TransferAborted { to: id(2) };
    let mut filter = raftcore::RepeatFilter::default();
    let events = [missing(2), missing(3), missing(2), missing(3), other, missing(2)];
    let repeats = events.map(|event| filter.is_repeat(&event));
    assert_eq!(repeats, [false, false, true, true, false, false]);
}

// Tests of a member that receives a snapshot.

#[test]
fn newer_snapshot_replaces_the_log() {
    let mut node = Member::with_log(1, &ALL, &[1, 1, 1], 2);
    let members = ConfState { learners: vec![4], ..voters(&[1, 2]) };
    node.step(install(2, 1, 2, snapshot((2, 11), members.clone()))).unwrap();
    let ready = node.take_ready();
    assert_eq!(ready.snapshot.as_deref(), Some(&snapshot((2, 11), members)));
    assert!(ready.committed.is_empty(), "entries of the replaced log must not be applied");
    assert_eq!(texts(&ready.messages_after_sync), ["1->2 MsgAppResp Term:2 Log:0/11"]);
    node.handle(ready);
    let status = node.status();
    assert_eq!((status.first_index, status.last_index), (Index(12), Index(11)));
    assert_eq!((node.commit(), status.applied), (11, Index(11)));
    assert_eq!(node.members(), "voters=(1 2) learners=(4)");
    assert_eq!(node.metrics().snapshots_restored, 1);
}

#[test]
fn snapshot_at_or_below_the_commit_index_is_ignored() {
    // A snapshot at or below the commit index is ignored even if it conflicts with committed
    // entries. Detects mutant 37 in `tests/mutants`.
    for position in [(1, 1), (1, 2), (2, 1), (2, 2)] {
        let mut node = Member::with_log(1, &ALL, &[1, 1, 1], 2);
        node.step(install(2, 1, 2, snapshot(position, voters(&[1, 2])))).unwrap();
        assert_eq!(texts(&node.drain()), ["1->2 MsgAppResp Term:2 Log:0/2"]);
        assert_eq!((node.last_index(), node.commit()), (3, 2));
        assert_eq!(node.members(), "voters=(1 2 3)");
    }
}

#[test]
fn a_snapshot_that_matches_the_log_only_moves_the_commit_index() {
    let mut node = Member::with_log(1, &ALL, &[1, 1, 1, 1], 1);
    node.step(install(2, 1, 1, snapshot((1, 3), voters(&[1, 2])))).unwrap();
    let ready = node.take_ready();
    assert_eq!(ready.snapshot, None);
    assert_eq!(texts(&ready.messages_after_sync), ["1->2 MsgAppResp Term:1 Log:0/3"]);
    node.handle(ready);
    node.drain();
    assert_eq!((node.commit(), node.last_index()), (3, 4));
    assert_eq!(
        node.payloads(),
        ["1/1", "1/2", "1/3"],
        "the entries must be applied from the log, not restored from the snapshot"
    );
    assert_eq!(
        node.members(),
        "voters=(1 2 3)",
        "the membership must come from the log, not from the snapshot"
    );
}

#[test]
fn entries_that_conflict_with_a_snapshot_are_dropped() {
    let mut node = Member::with_log(1, &ALL, &[1, 1, 1, 1, 1], 1);
    // The log's entry at index 3 does not have the snapshot's term 2, so the entries after index 3
    // must be dropped. Detects mutant 38 in `tests/mutants`.
    node.step(install(2, 1, 2, snapshot((2, 3), voters(&ALL)))).unwrap();
    node.drain();
    assert_eq!((node.last_index(), stored_terms(&node)), (3, vec![]));
    node.step(append(2, 1, 2, (2, 3), &[(2, 4)], 4)).unwrap();
    node.drain();
    assert_eq!(node.payloads(), ["2/4"]);
}

#[test]
fn snapshot_whose_membership_omits_the_receiver_is_ignored() {
    let mut node = Member::with_log(1, &ALL, &[1], 1);
    node.step(install(2, 1, 1, snapshot((1, 9), voters(&[2, 3])))).unwrap();
    assert_eq!(texts(&node.drain()), ["1->2 MsgAppResp Term:1 Log:0/1"]);
    assert_eq!(node.last_index(), 1);
}

#[test]
fn a_snapshot_restores_every_part_of_a_membership() {
    let next = ConfState {
        learners_next: vec![3],
        learners: vec![5],
        auto_leave: true,
        ..joint(&[1, 2], &[1, 2, 3])
    };
    let check = |id: u64, members: ConfState, expect: &str| {
        let mut node = Member::on(id, MemoryStorage::new(), |_| ());
        node.step(install(2, id, 1, snapshot((1, 9), members))).unwrap();
        node.drain();
        assert_eq!(node.members(), expect);
    };
    check(1, voters(&ALL), "voters=(1 2 3)");
    check(3, with_learners(&[1, 2], &[3]), "voters=(1 2) learners=(3)");
    // A node that is only an outgoing voter in the snapshot's joint configuration still counts as a
    // member, and restores the snapshot.
    check(3, joint(&[1, 2], &[1, 3]), "voters=(1 2)&&(1 3)");
    check(5, next, "voters=(1 2)&&(1 2 3) learners=(5) learners_next=(3) autoleave");
}

#[test]
fn snapshot_can_demote_or_promote_the_receiver() {
    let mut node = Member::new(1, &ALL);
    node.step(install(2, 1, 1, snapshot((1, 5), with_learners(&[2, 3], &[1])))).unwrap();
    node.drain();
    node.tick_times(50);
    assert_eq!(node.role(), RoleKind::Follower);
    node.step(install(2, 1, 1, snapshot((1, 6), voters(&ALL)))).unwrap();
    node.drain();
    node.tick_times(50);
    assert_eq!(node.role(), RoleKind::Candidate);
}

#[test]
fn entries_after_a_snapshot_come_in_the_same_ready() {
    let mut node = Member::new(1, &ALL);
    node.step(install(2, 1, 1, snapshot((1, 9), voters(&ALL)))).unwrap();
    node.step(append(2, 1, 1, (1, 9), &[(1, 10), (1, 11)], 10)).unwrap();
    let ready = node.take_ready();
    assert!(ready.snapshot.is_some() && ready.entries.len() == 2);
    assert!(
        ready.committed.is_empty(),
        "no entries may be applied before the snapshot is restored"
    );
    node.handle(ready);
    node.drain();
    assert_eq!(node.payloads(), ["1/10"]);
}

#[test]
fn append_older_than_a_pending_snapshot_is_answered_with_the_snapshot_index() {
    let mut node = Member::with_log(1, &ALL, &[1, 1], 1);
    node.step(install(2, 1, 2, snapshot((2, 9), voters(&ALL)))).unwrap();
    node.step(append(2, 1, 2, (1, 2), &[(2, 3)], 3)).unwrap();
    let expected = ["1->2 MsgAppResp Term:2 Log:0/9", "1->2 MsgAppResp Term:2 Log:0/9"];
    assert_eq!(texts(&node.drain()), expected);
}

#[test]
fn pending_snapshot_takes_precedence_over_an_older_membership_change() {
    let mut node = Member::new(1, &ALL);
    node.step(install(2, 1, 1, snapshot((1, 9), voters(&[1, 2])))).unwrap();
    let change = change_v2(Transition::Auto, "v7");
    let applied = node.apply_conf_change(&change).unwrap();
    assert!(applied.overtaken && applied.skipped.is_none());
    assert_eq!(applied.conf_state, voters(&[1, 2]));
    assert_eq!(node.members(), "voters=(1 2)");
}

#[test]
fn follower_that_ignores_a_snapshot_acknowledges_only_its_commit_index() {
    let mut node = Member::new(1, &ALL);
    node.step(install(2, 1, 1, snapshot((1, 9), voters(&ALL)))).unwrap();
    node.step(append(2, 1, 1, (1, 9), &[(1, 10)], 9)).unwrap();
    // Node 3, the leader of term 2, sends the same snapshot. The follower's entry 10 is uncommitted
    // and may differ from node 3's. So the response must acknowledge only index 9.
    node.step(install(3, 1, 2, snapshot((1, 9), voters(&ALL)))).unwrap();
    let sent = texts(&node.drain());
    assert_eq!(sent.last().map(String::as_str), Some("1->3 MsgAppResp Term:2 Log:0/9"));
}

#[test]
fn node_with_only_a_snapshot_compares_vote_requests_with_the_snapshot_position() {
    let mut node = Member::new(1, &ALL);
    node.step(install(2, 1, 2, snapshot((2, 9), voters(&ALL)))).unwrap();
    node.step(vote(3, 1, 3, (2, 8))).unwrap();
    assert_eq!(node.vote(), None);
    node.step(vote(3, 1, 3, (2, 9))).unwrap();
    assert_eq!(node.vote(), Some(3));
}

// Tests of snapshots in a whole group.

/// Returns a group of three members. Node 3 was partitioned away while all entries in the leader's
/// snapshot were committed.
fn group_with_lagging_3(entries: u32) -> Group {
    let mut group = Group::new(3);
    lag(&mut group, entries);
    group
}

fn lag(group: &mut Group, entries: u32) {
    group.elect(1);
    group.isolate(3);
    for i in 0..entries {
        group.propose(1, &format!("{i}"));
    }
    group[1].compact();
    group.heal();
}

#[test]
fn member_behind_the_compacted_log_catches_up_from_a_snapshot() {
    let mut group = group_with_lagging_3(20);
    group.run(3);
    group.assert_agreement();
    assert_eq!(group[3].restored.len(), 1);
    group.propose(1, "after");
    assert_eq!(group[3].payloads(), ["after"]);
}

#[test]
fn snapshot_reported_as_failed_is_sent_again() {
    let mut group = group_with_lagging_3(20);
    group.mute(MessageKind::Snapshot);
    group.run(5);
    assert_eq!(group[3].last_index(), 1);
    group.heal();
    group.run(5);
    assert_eq!(
        group[3].last_index(),
        1,
        "the leader must wait for `report_snapshot` before it resends the snapshot"
    );
    group[1].report_snapshot(id(3), SnapshotStatus::Failed).unwrap();
    group.run(3);
    group.assert_agreement();
}

#[test]
fn unreported_lost_snapshot_is_resent_after_the_timeout() {
    let mut group = group_with_lagging_3(20);
    group.mute(MessageKind::Snapshot);
    group.run(5);
    group.heal();
    group.run(450);
    assert_eq!(
        group[3].last_index(),
        1,
        "the leader must not resend an unreported snapshot before the timeout"
    );
    group.run(60);
    group.assert_agreement();
}

#[test]
fn snapshot_reported_as_still_sending_is_not_resent() {
    let mut group = group_with_lagging_3(20);
    group.mute(MessageKind::Snapshot);
    for _ in 0..30 {
        group.run(100);
        group[1].report_snapshot_sending(id(3)).unwrap();
    }
    assert_eq!(group[1].metrics().snapshots_sent, 1);
}

#[test]
fn snapshot_timeout_doubles_with_each_attempt() {
    let mut group = group_with_lagging_3(20);
    group.mute(MessageKind::Snapshot);
    let sent = [400, 200, 800, 200, 1800].map(|ticks| {
        group.run(ticks);
        group[1].metrics().snapshots_sent
    });
    assert_eq!(sent, [1, 2, 2, 3, 3]);
}

#[test]
fn member_that_ignored_an_old_snapshot_gets_a_new_one_without_delay() {
    let mut group = Group::new(3);
    group.elect(1);
    group.propose(1, "x");
    group[1].compact();
    group[1].propose_conf_change(&many(Transition::Auto, "v4")).unwrap();
    group.settle();
    // The stored snapshot does not include the new member.
    group.join(Member::on(4, MemoryStorage::new(), |_| ()));
    group.run(3000);
    assert_eq!((group[4].last_index(), group[1].metrics().snapshots_sent), (0, 7));
    group[1].compact();
    group.run(2);
    group.assert_agreement();
}

#[test]
fn zero_snapshot_timeout_waits_forever_for_report_snapshot() {
    let mut group = Group::with(3, |config| config.snapshot_timeout_ticks = 0);
    lag(&mut group, 20);
    group.mute(MessageKind::Snapshot);
    group.run(3000);
    assert_eq!(group[1].metrics().snapshots_sent, 1);
}

#[test]
fn snapshot_report_resumes_replication_after_a_lost_acknowledgement() {
    let mut group = group_with_lagging_3(20);
    group[1].tick_times(1);
    group.settle_until(|group| group[3].restored.len() == 1);
    group.wire.clear();
    group[1].report_snapshot(id(3), SnapshotStatus::Finished).unwrap();
    group.run(3);
    group.assert_agreement();
    assert_eq!(group[3].restored.len(), 1, "member 3 must catch up without a second snapshot");
}

#[test]
fn crash_before_the_snapshot_is_stored_leaves_the_old_log_intact() {
    let mut node = Member::with_log(1, &ALL, &[1, 1, 1], 2);
    node.step(install(2, 1, 2, snapshot((2, 11), voters(&ALL)))).unwrap();
    node.take_ready();
    node.restart();
    assert_eq!((node.last_index(), node.commit(), node.term()), (3, 2, 1));
    node.step(install(2, 1, 2, snapshot((2, 11), voters(&ALL)))).unwrap();
    let ready = node.take_ready();
    node.storage_mut().inner.persist(&ready).unwrap();
    node.restart();
    assert_eq!((node.last_index(), node.commit(), node.term()), (11, 11, 2));
}

#[test]
fn a_snapshot_carries_the_membership_at_its_index() {
    let mut group = Group::new(3);
    group.elect(1);
    group[1].propose_conf_change(&many(Transition::Auto, "l4")).unwrap();
    group.settle();
    group[1].compact();
    // The new member has an empty storage, so it can learn the membership only from the snapshot.
    // Detects mutant 39 in `tests/mutants`.
    group.join(Member::on(4, MemoryStorage::new(), |_| ()));
    group.run(3);
    assert_eq!(group[4].members(), "voters=(1 2 3) learners=(4)");
    group.propose(1, "x");
    assert_eq!(group[4].payloads(), ["x"]);
}

#[test]
fn a_candidate_is_turned_into_a_follower_by_a_snapshot_of_its_term() {
    let mut node = Member::new(1, &ALL);
    node.campaign().unwrap();
    node.drain();
    node.step(install(2, 1, 1, snapshot((1, 5), voters(&ALL)))).unwrap();
    assert_eq!((node.role(), node.leader()), (RoleKind::Follower, Some(2)));
    assert_eq!(texts(&node.drain()), ["1->2 MsgAppResp Term:1 Log:0/5"]);
}

#[test]
fn leader_ignores_snapshots_and_appends_of_its_own_term() {
    let mut leader = leader_with_lagging_3();
    let before = fingerprint(&leader);
    leader.step(install(2, 1, 1, snapshot((1, 50), voters(&ALL)))).unwrap();
    let nothing =
        Append { prev: Default::default(), entries: Default::default(), commit: Index(9) };
    leader.step(message(2, 1, 1, Body::Append(nothing))).unwrap();
    assert_eq!(fingerprint(&leader), before);
}
