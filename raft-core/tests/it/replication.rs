//! Tests of replication between a leader and one member: finding the last entry that both logs
//! share, handling responses, and handling late or repeated messages.

use raftcore::{MessageKind, RoleKind};

use crate::support::{
    Group, Member, accepted, append, fingerprint, heartbeat, heartbeat_response, id, rejected,
    stored_terms, texts, with_learners,
};

#[test]
fn large_group_agrees_on_the_log() {
    let mut group = Group::new(21);
    group.elect(7);
    group.propose(7, "a");
    group.settle();
    group.run(2);
    group.assert_agreement();
    assert_eq!((group.leader(), group[1].commit()), (Some(7), 2));
}

#[test]
fn sent_and_received_messages_are_counted_by_kind() {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.become_leader();
    let count =
        |leader: &Member, kind| (leader.metrics().sent(kind), leader.metrics().received(kind));
    assert_eq!(
        count(&leader, MessageKind::Append),
        (2, 0),
        "the new leader should send its first entry to both followers"
    );
    assert_eq!(
        count(&leader, MessageKind::AppendResponse),
        (0, 0),
        "the leader's acknowledgement of its own entry must not be counted as a message"
    );
    leader.acknowledge(2);
    assert_eq!(count(&leader, MessageKind::AppendResponse), (0, 1));
}

// Finding where the logs agree (paper, end of section 5.3).

/// Makes a follower reject an append at the leader's last index, and returns the index that the
/// leader probes next. `leader` lists the terms in the leader's log. `hint` is the index and term
/// that the rejection carries.
fn next_probe(leader: &[u64], hint: (u64, u64)) -> u64 {
    let mut node = Member::with_log(1, &[1, 2, 3], leader, 0);
    node.become_leader();
    let own = node.term();
    node.step(rejected(2, 1, own, leader.len() as u64, hint)).unwrap();
    node.next_of(2) - 1
}

#[test]
fn the_leader_skips_whole_terms_that_cannot_match() {
    // The leader skips its entries whose term is above the term in the rejection's hint, because
    // they cannot match the follower's.
    assert_eq!(next_probe(&[1, 3, 3, 3, 5, 5, 5, 5, 5], (6, 2)), 1);
    assert_eq!(next_probe(&[1, 1, 1, 1, 1, 1, 1], (4, 1)), 4);
    assert_eq!(next_probe(&[2, 2, 2, 5], (2, 1)), 0);
    assert_eq!(next_probe(&[1, 1, 1, 4, 4], (3, 7)), 3);
    // A hint without a term, as etcd's raft sent it before 3.5, is used unchanged.
    assert_eq!(next_probe(&[1, 3, 3, 3, 5, 5, 5, 5, 5], (6, 0)), 6);
    assert_eq!(next_probe(&[1, 1, 1, 1], (0, 0)), 0);
}

#[test]
fn the_follower_hints_at_the_last_entry_that_could_match() {
    let check = |follower: &[u64], prev: (u64, u64), hint: &str| {
        let mut node = Member::with_log(1, &[1, 2, 3], follower, 0);
        node.step(append(2, 1, 9, prev, &[], 0)).unwrap();
        let hint_at = hint.split_once('/').unwrap();
        let expected = format!(
            "1->2 MsgAppResp Term:9 Log:{}/{} Rejected (Hint: {})",
            hint_at.0, prev.1, hint_at.1
        );
        assert_eq!(texts(&node.drain()), [expected], "log {follower:?}, append after {prev:?}");
    };
    // If the append's previous index is beyond the follower's log, the rejection hint is the
    // follower's last entry.
    check(&[1, 1, 2], (6, 9), "2/3");
    // Terms never decrease along a log. So up to the append's previous entry, no entry of the
    // leader has a higher term than that entry. The follower's entries with a higher term therefore
    // cannot match, and the hint skips them.
    check(&[1, 3, 3, 4, 4, 5, 5, 5, 6], (3, 8), "3/3");
    check(&[1, 3, 3, 4, 4, 5, 5, 5, 6], (2, 8), "1/1");
    check(&[4, 4, 4], (2, 3), "0/0");
    check(&[], (2, 3), "0/0");
}

#[test]
fn long_divergent_logs_are_matched_in_a_few_probes() {
    let check = |leader: &[u64], follower: &[u64], most: usize| {
        let all = [1, 2, 3];
        let mut group = Group::of([
            Member::with_log(1, &all, leader, 0),
            Member::with_log(2, &all, follower, 0),
            Member::new(3, &all),
        ]);
        // Elect node 1 without letting it replicate. It can always win, because node 3 has an empty
        // log and so grants every vote.
        group.mute(MessageKind::Append);
        while group[1].role() != RoleKind::Leader {
            group[1].campaign().unwrap();
            group.settle();
        }
        group.heal();
        group.sent.clear();
        group.run(2);
        let refused = |m: &&raftcore::Message| {
            m.from.get() == 2 && texts(std::slice::from_ref(*m))[0].contains("Rejected")
        };
        let rejections = group.sent.iter().filter(refused).count();
        assert!(rejections <= most, "{rejections} rejections for {leader:?} and {follower:?}");
        group.assert_agreement();
    };
    check(&[1, 3, 3, 3, 5, 5, 5, 5, 5], &[1, 1, 1, 1, 2, 2], 2);
    check(&[1, 3, 3, 3, 3, 3, 3, 3, 7], &[1, 3, 3, 4, 4, 5, 5, 5, 6], 2);
    check(&[1, 1, 1, 1, 1, 1, 1, 1], &[1], 1);
    let long: Vec<u64> = [1].into_iter().chain([4; 60]).collect();
    let other: Vec<u64> = [1].into_iter().chain([3; 60]).collect();
    check(&long, &other, 2);
}

// Tests of append responses.

#[test]
fn rejection_does_not_change_the_match_index() {
    let mut leader = Member::with_log(1, &[1, 2, 3], &[1, 1, 1], 0);
    leader.become_leader();
    leader.step(rejected(2, 1, 2, 3, (2, 1))).unwrap();
    leader.drain();
    assert_eq!((leader.match_of(2), leader.next_of(2)), (0, 3));
    // A rejection shows that the follower is alive, but acknowledges no entry. Detects mutant 16 in
    // `tests/mutants`.
    assert_eq!(leader.progress_of(2), "StateProbe match=0 next=3 paused");
    assert_eq!(leader.commit(), 0);
}

#[test]
fn late_rejection_does_not_move_next_below_the_match_index() {
    let mut leader = Member::with_log(1, &[1, 2, 3], &[1, 1, 1], 0);
    leader.lead_all();
    leader.propose("x").unwrap();
    leader.drain();
    let before = leader.progress_of(2);
    for index in 0..=4 {
        // This rejection is stale, because the follower has since acknowledged the rejected index.
        // Detects mutant 10 in `tests/mutants`.
        leader.step(rejected(2, 1, 2, index, (0, 0))).unwrap();
        assert_eq!(leader.progress_of(2), before, "rejected {index}");
    }
    assert_eq!(before, "StateReplicate match=4 next=6 inflight=1");
}

#[test]
fn rejected_pipelined_append_makes_the_leader_probe_from_the_match_index() {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.lead_all();
    for _ in 0..3 {
        leader.propose("x").unwrap();
    }
    leader.drain();
    leader.step(rejected(2, 1, 1, 3, (1, 1))).unwrap();
    let expected = "1->2 MsgApp Term:1 Log:1/1 Commit:1 Entries:[\n  1/2 EntryNormal \"x\"\n  \
                    1/3 EntryNormal \"x\"\n  1/4 EntryNormal \"x\"\n]";
    assert_eq!(texts(&leader.drain()), [expected]);
    assert_eq!(leader.progress_of(2), "StateProbe match=1 next=2 paused");
}

#[test]
fn rejection_that_does_not_match_the_probe_is_ignored() {
    let mut leader = Member::with_log(1, &[1, 2, 3], &[1, 1, 1], 0);
    leader.become_leader();
    let before = leader.progress_of(2);
    leader.step(rejected(2, 1, 2, 1, (0, 0))).unwrap();
    assert_eq!(before, "StateProbe match=0 next=4 paused inactive");
    assert_eq!(leader.progress_of(2), "StateProbe match=0 next=4 paused");
    assert!(leader.drain().is_empty());
}

#[test]
fn append_response_from_an_earlier_term_is_ignored() {
    let mut leader = Member::with_log(1, &[1, 2, 3], &[1, 2], 0);
    leader.become_leader();
    let before = fingerprint(&leader);
    leader.step(accepted(2, 1, 2, 3)).unwrap();
    leader.step(rejected(2, 1, 2, 2, (1, 1))).unwrap();
    leader.step(heartbeat_response(2, 1, 2, b"")).unwrap();
    assert_eq!(fingerprint(&leader), before);
}

#[test]
fn acknowledgement_at_the_match_index_ends_a_probe() {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.lead_all();
    leader.report_unreachable(id(2)).unwrap();
    assert_eq!(leader.progress_of(2), "StateProbe match=1 next=2");
    leader.step(accepted(2, 1, 1, 1)).unwrap();
    assert_eq!(leader.progress_of(2), "StateReplicate match=1 next=2");
}

#[test]
fn a_leader_counts_towards_the_commit_quorum_only_once_its_own_write_is_durable() {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.lead_all();
    leader.propose("x").unwrap();
    let ready = leader.take_ready();
    // The entry is not committed yet: one follower has it, but the leader's own write is not
    // durable. Detects mutant 7 in `tests/mutants`.
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    assert_eq!(leader.commit(), 1);
    leader.handle(ready);
    assert_eq!(leader.commit(), 2);
}

#[test]
fn follower_majority_commits_an_entry_that_the_leader_has_not_stored() {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.lead_all();
    leader.propose("x").unwrap();
    let ready = leader.take_ready();
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    leader.step(accepted(3, 1, 1, 2)).unwrap();
    assert_eq!(leader.commit(), 2);
    leader.handle(ready);
}

#[test]
fn a_deposed_leader_does_not_commit_when_its_write_from_the_old_term_completes() {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.lead_all();
    leader.propose("x").unwrap();
    let ready = leader.take_ready();
    leader.step(append(2, 1, 2, (1, 1), &[(2, 2)], 0)).unwrap();
    leader.storage_mut().inner.persist(&ready).unwrap();
    leader.advance(ready).unwrap();
    leader.drain();
    assert_eq!((leader.role(), leader.commit()), (RoleKind::Follower, 1));
    assert_eq!(stored_terms(&leader), [1, 2]);
}

#[test]
fn learner_receives_entries_but_does_not_count_for_commit() {
    let mut leader = Member::of(1, with_learners(&[1, 2], &[3, 4]), |_| ());
    leader.become_leader();
    leader.acknowledge(3);
    leader.acknowledge(4);
    assert_eq!(leader.commit(), 0);
    assert_eq!(leader.progress_of(3), "StateReplicate match=1 next=2 learner");
    leader.acknowledge(2);
    assert_eq!(leader.commit(), 1);
}

#[test]
fn heartbeat_commit_index_is_capped_at_the_match_index() {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.lead_all();
    leader.propose("a").unwrap();
    leader.propose("b").unwrap();
    leader.drain();
    leader.step(accepted(2, 1, 1, 3)).unwrap();
    leader.drain();
    leader.tick_times(1);
    // The heartbeat to node 3 carries only commit index 1, because node 3 may have different
    // entries at indexes 2 and 3. Detects mutant 15 in `tests/mutants`.
    let expected =
        ["1->2 MsgHeartbeat Term:1 Log:0/0 Commit:3", "1->3 MsgHeartbeat Term:1 Log:0/0 Commit:1"];
    assert_eq!(texts(&leader.drain()), expected);
}

// Tests of delayed and duplicated messages.

#[test]
fn stale_append_acknowledges_the_commit_index_and_truncates_nothing() {
    let mut follower = Member::with_log(1, &[1, 2, 3], &[1, 1, 1, 1], 3);
    for new in [&[][..], &[(1, 2)], &[(1, 2), (1, 3), (1, 4), (1, 5)]] {
        follower.step(append(2, 1, 1, (1, 1), new, 1)).unwrap();
        assert_eq!(texts(&follower.drain()), ["1->2 MsgAppResp Term:1 Log:0/3"]);
    }
    assert_eq!((follower.last_index(), follower.commit()), (4, 3));
}

#[test]
fn reordered_and_repeated_appends_produce_the_same_log() {
    let all = [
        append(2, 1, 1, (0, 0), &[(1, 1), (1, 2)], 0),
        append(2, 1, 1, (1, 2), &[(1, 3)], 1),
        append(2, 1, 1, (1, 3), &[(1, 4), (1, 5)], 2),
    ];
    for order in [[0, 1, 2], [2, 1, 0], [1, 0, 2], [0, 2, 1], [2, 0, 1], [1, 2, 0]] {
        let mut follower = Member::new(1, &[1, 2, 3]);
        // Deliver the messages repeatedly, so that those rejected at first are retried.
        for at in order.into_iter().chain(order).chain(order) {
            follower.step(all[at].clone()).unwrap();
            follower.drain();
        }
        assert_eq!(stored_terms(&follower), [1; 5], "{order:?}");
        assert_eq!(follower.commit(), 2, "{order:?}");
    }
}

#[test]
fn reordered_append_does_not_truncate_the_log() {
    let mut follower = Member::new(1, &[1, 2, 3]);
    follower.step(append(2, 1, 1, (0, 0), &[(1, 1), (1, 2), (1, 3)], 0)).unwrap();
    follower.drain();
    follower.step(append(2, 1, 1, (0, 0), &[(1, 1)], 0)).unwrap();
    assert_eq!(texts(&follower.drain()), ["1->2 MsgAppResp Term:1 Log:0/1"]);
    assert_eq!(follower.last_index(), 3);
}

#[test]
fn truncated_log_accepts_new_entries() {
    let mut follower = Member::with_log(1, &[1, 2, 3], &[1, 1, 1, 1], 1);
    follower.step(append(2, 1, 2, (1, 1), &[(2, 2)], 1)).unwrap();
    follower.drain();
    // The log was just truncated to index 2. Append an entry at index 3, then let a newer leader
    // overwrite that entry and add index 4. Detects mutant 51 in `tests/mutants`.
    follower.step(append(2, 1, 2, (2, 2), &[(2, 3)], 2)).unwrap();
    follower.step(append(3, 1, 3, (2, 2), &[(3, 3), (3, 4)], 3)).unwrap();
    follower.drain();
    assert_eq!(stored_terms(&follower), [1, 2, 3, 3]);
    assert_eq!(follower.commit(), 3);
}

#[test]
fn entries_replaced_during_a_write_are_written_again() {
    let mut follower = Member::new(1, &[1, 2, 3]);
    follower.step(append(2, 1, 1, (0, 0), &[(1, 1), (1, 2)], 0)).unwrap();
    let ready = follower.take_ready();
    follower.step(append(3, 1, 2, (1, 1), &[(2, 2)], 2)).unwrap();
    follower.handle(ready);
    assert_eq!(stored_terms(&follower), [1, 1]);
    follower.drain();
    assert_eq!(stored_terms(&follower), [1, 2]);
    assert_eq!(follower.payloads(), ["1/1", "2/2"]);
}

#[test]
fn follower_responds_to_a_heartbeat_and_adopts_its_commit_index() {
    let mut follower = Member::with_log(1, &[1, 2, 3], &[1, 1, 1], 2);
    follower.step(heartbeat(2, 1, 1, 3)).unwrap();
    assert_eq!(texts(&follower.drain()), ["1->2 MsgHeartbeatResp Term:1 Log:0/0"]);
    assert_eq!(follower.commit(), 3);
    follower.step(heartbeat(2, 1, 1, 1)).unwrap();
    assert_eq!(follower.commit(), 3, "it never falls");
}

// Tests of replication in a whole group.

#[test]
fn group_agrees_on_the_log_across_leader_changes() {
    let mut group = Group::new(5);
    for leader in [1, 3, 5, 2, 4, 1] {
        group.elect(leader);
        group.propose(leader, &format!("by {leader}"));
        group.run(1);
    }
    group.run(2);
    group.assert_agreement();
    let expected = ["by 1", "by 3", "by 5", "by 2", "by 4", "by 1"];
    assert!(group.members.values().all(|member| member.payloads() == expected));
}

#[test]
fn entries_of_a_partitioned_minority_are_overwritten_when_it_reconnects() {
    let mut group = Group::new(3);
    group.elect(1);
    group.isolate(1);
    group.propose(1, "lost");
    group.elect(2);
    group.propose(2, "kept");
    group.heal();
    group.run(3);
    group.assert_agreement();
    assert_eq!(group[1].payloads(), ["kept"]);
}

#[test]
fn old_term_entries_are_committed_together_with_the_new_leaders_first_entry() {
    let mut group = Group::new(3);
    group.elect(1);
    group.mute(MessageKind::AppendResponse);
    group.propose(1, "old");
    assert_eq!(group[1].commit(), 1);
    group.heal();
    group.isolate(1);
    group.elect(2);
    assert_eq!(group[2].payloads(), ["old"]);
    assert_eq!(group[3].commit(), 3);
}

#[test]
fn long_partitioned_member_catches_up() {
    let mut group = Group::new(3);
    group.elect(1);
    group.isolate(3);
    for i in 0..200 {
        group.propose(1, &format!("{i}"));
    }
    assert_eq!(group[3].last_index(), 1);
    group.heal();
    group.run(2);
    group.assert_agreement();
    assert_eq!(group[3].payloads().len(), 200);
}

#[test]
fn entry_right_after_the_commit_index_can_be_overwritten() {
    let mut follower = Member::with_log(2, &[1, 2, 3], &[1, 1, 1], 1);
    follower.step(append(1, 2, 2, (1, 1), &[(2, 2)], 1)).unwrap();
    assert_eq!(texts(&follower.drain()), ["2->1 MsgAppResp Term:2 Log:0/2"]);
    assert_eq!(stored_terms(&follower), [1, 2]);
}

#[test]
fn stale_acknowledgement_does_not_end_a_probe() {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.lead_all();
    leader.propose("a").unwrap();
    leader.propose("b").unwrap();
    leader.drain();
    let last = leader.last_index();
    leader.acknowledge(2);
    leader.report_unreachable(id(2)).unwrap();
    leader.step(accepted(2, 1, 1, last - 1)).unwrap();
    assert!(leader.progress_of(2).starts_with("StateProbe"), "{}", leader.progress_of(2));
    leader.acknowledge(2);
    assert!(leader.progress_of(2).starts_with("StateReplicate"), "{}", leader.progress_of(2));
}

#[test]
fn a_member_that_has_lost_acknowledged_entries_gets_no_endless_probes() {
    for kept in [&[][..], &[1]] {
        let mut group = Group::new(3);
        group.elect(1);
        group.propose(1, "first");
        group.join(Member::with_log(3, &[1, 2, 3], kept, 0));
        group.sent.clear();
        group.propose(1, "second");
        group.tick(1, 10);
        let to_member = group.sent.iter().filter(|message| message.to.get() == 3);
        let appends = to_member.filter(|message| message.body.kind() == MessageKind::Append);
        assert!(appends.count() <= 10, "{:?}", texts(&group.sent));
    }
}
