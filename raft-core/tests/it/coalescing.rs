//! Tests of `coalesce_appends`. The leader defers its appends until the application takes a Ready,
//! and then sends each member one append with all new entries.

use raftcore::{Body, Message, RoleKind};

use crate::support::{Call, Member, accepted, append, heartbeat, heartbeat_response, id, texts};

fn leader() -> Member {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.lead_all();
    leader
}

fn appends(sent: &[Message]) -> Vec<String> {
    let sent: Vec<Message> =
        sent.iter().filter(|m| matches!(m.body, Body::Append(_))).cloned().collect();
    texts(&sent)
}

#[test]
fn proposals_between_two_readies_make_one_append_for_each_member() {
    let mut leader = leader();
    for payload in ["a", "b", "c"] {
        leader.propose(payload).unwrap();
    }
    assert_eq!(
        appends(&leader.drain()),
        [2, 3].map(|to| format!(
            "1->{to} MsgApp Term:1 Log:1/1 Commit:1 Entries:[\n  1/2 EntryNormal \"a\"\n  \
             1/3 EntryNormal \"b\"\n  1/4 EntryNormal \"c\"\n]"
        ))
    );
    assert_eq!(leader.progress_of(2), "StateReplicate match=1 next=5 inflight=1");
}

#[test]
fn commit_index_is_piggybacked_on_the_next_append() {
    let mut leader = leader();
    leader.propose("a").unwrap();
    leader.drain();
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    leader.step(accepted(3, 1, 1, 2)).unwrap();
    leader.propose("b").unwrap();
    let expected = [2, 3].map(|to| {
        format!("1->{to} MsgApp Term:1 Log:1/2 Commit:2 Entries:[1/3 EntryNormal \"b\"]")
    });
    assert_eq!(appends(&leader.drain()), expected);
    // With no entries to send, the commit index goes in an empty append.
    leader.step(accepted(2, 1, 1, 3)).unwrap();
    leader.step(accepted(3, 1, 1, 3)).unwrap();
    let expected = [2, 3].map(|to| format!("1->{to} MsgApp Term:1 Log:1/3 Commit:3"));
    assert_eq!(appends(&leader.drain()), expected);
}

#[test]
fn entries_above_the_size_limit_are_split_into_several_appends() {
    // Each entry is 16 bytes on the wire.
    let mut leader = Member::with(1, &[1, 2, 3], |config| config.max_message_bytes = 32);
    leader.lead_all();
    for _ in 0..5 {
        leader.propose("x".repeat(10)).unwrap();
    }
    let to_two: Vec<Message> =
        leader.drain().into_iter().filter(|message| message.to == id(2)).collect();
    assert_eq!(appends(&to_two).len(), 3);
    assert_eq!(leader.progress_of(2), "StateReplicate match=1 next=7 inflight=3");
}

#[test]
fn deposed_leader_drops_its_pending_appends() {
    let mut leader = leader();
    leader.propose("a").unwrap();
    leader.step(heartbeat(2, 1, 2, 0)).unwrap();
    assert_eq!(leader.role(), RoleKind::Follower);
    assert_eq!(appends(&leader.drain()), [""; 0]);
}

#[test]
fn no_ready_is_produced_when_the_needed_snapshot_is_unreadable() {
    let mut leader = leader();
    leader.propose("a").unwrap();
    leader.drain();
    leader.acknowledge(2);
    leader.drain();
    leader.compact();
    // Member 3 needs compacted entries, and the snapshot cannot be read.
    leader.report_unreachable(id(3)).unwrap();
    leader.storage().break_down(Call::Snapshot);
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    assert!(
        leader.has_ready(),
        "has_ready does not read the storage, so it should still report work"
    );
    assert_eq!(leader.node.ready(), Ok(None));
    assert!(!leader.has_ready());
    leader.storage().repair();
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    assert!(matches!(leader.drain().as_slice(), [Message { body: Body::Snapshot(_), .. }]));
}

#[test]
fn one_self_acknowledgement_covers_all_proposals() {
    let mut alone = Member::new(1, &[1]);
    alone.become_leader();
    alone.drain();
    for payload in ["a", "b", "c"] {
        alone.propose(payload).unwrap();
    }
    let ready = alone.take_ready();
    alone.handle(ready);
    assert_eq!(alone.commit(), alone.last_index());
}

#[test]
fn completed_write_does_not_acknowledge_entries_proposed_after_it() {
    let mut alone = Member::new(1, &[1]);
    alone.become_leader();
    alone.drain();
    alone.propose("written").unwrap();
    let ready = alone.take_ready();
    alone.propose("not written").unwrap();
    alone.handle(ready);
    assert_eq!(alone.commit(), alone.last_index() - 1);
}

#[test]
fn follower_acknowledges_every_non_empty_append() {
    let mut follower = Member::new(2, &[1, 2, 3]);
    follower.step(append(1, 2, 1, (0, 0), &[(1, 1)], 0)).unwrap();
    follower.step(append(1, 2, 1, (1, 1), &[(1, 2)], 1)).unwrap();
    assert_eq!(
        texts(&follower.drain()),
        ["2->1 MsgAppResp Term:1 Log:0/1", "2->1 MsgAppResp Term:1 Log:0/2"]
    );
}

#[test]
fn commit_only_append_gets_no_response() {
    let check = |coalesces, answers: &[&str]| {
        let mut follower = Member::with(2, &[1, 2, 3], |c| c.coalesce_appends = coalesces);
        follower.step(append(1, 2, 1, (0, 0), &[(1, 1)], 0)).unwrap();
        follower.drain();
        follower.step(append(1, 2, 1, (1, 1), &[], 1)).unwrap();
        assert_eq!(follower.commit(), 1);
        assert_eq!(texts(&follower.drain()), answers);
    };
    check(true, &[]);
    check(false, &["2->1 MsgAppResp Term:1 Log:0/1"]);
}

#[test]
fn repeated_commit_only_append_gets_a_response() {
    let mut follower = Member::new(2, &[1, 2, 3]);
    let mut answer = |message: Message| {
        follower.step(message).unwrap();
        texts(&follower.drain()).join(" ")
    };
    assert_eq!(answer(append(1, 2, 1, (0, 0), &[(1, 1), (1, 2)], 0)), acknowledged(1, 2));
    assert_eq!(answer(append(1, 2, 1, (1, 2), &[], 1)), "");
    assert_eq!(answer(append(1, 2, 1, (1, 2), &[], 1)), acknowledged(1, 2), "nothing is news");
    assert_eq!(answer(append(1, 2, 1, (1, 2), &[], 3)), acknowledged(1, 2), "more is committed");
}

#[test]
fn follower_answers_an_empty_append_after_a_leader_change_or_restart() {
    // The follower has acknowledged these entries to leader 1, but not to the new leader 3. So it
    // must respond to leader 3's append, even though that append has no entries.
    let mut follower = Member::new(2, &[1, 2, 3]);
    follower.step(append(1, 2, 1, (0, 0), &[(1, 1), (1, 2)], 1)).unwrap();
    follower.drain();
    follower.step(append(3, 2, 2, (1, 2), &[], 2)).unwrap();
    assert_eq!(texts(&follower.drain()), ["2->3 MsgAppResp Term:2 Log:0/2"]);
    // A restarted follower does not remember which entries it has acknowledged. So it must respond
    // even to an append that only raises the commit index.
    let mut follower = Member::with_log(2, &[1, 2, 3], &[1, 1], 1);
    follower.step(append(1, 2, 1, (1, 2), &[], 2)).unwrap();
    assert_eq!(texts(&follower.drain()), [acknowledged(1, 2)]);
}

fn acknowledged(term: u64, index: u64) -> String {
    format!("2->1 MsgAppResp Term:{term} Log:0/{index}")
}

#[test]
fn heartbeats_between_two_readies_are_sent_once() {
    let check = |coalesces: bool, rounds: usize| {
        let with = |number| Member::with(number, &[1, 2, 3], |c| c.coalesce_appends = coalesces);
        let mut leader = with(1);
        leader.lead_all();
        leader.tick_times(2);
        let round = [
            "1->2 MsgHeartbeat Term:1 Log:0/0 Commit:1",
            "1->3 MsgHeartbeat Term:1 Log:0/0 Commit:1",
        ];
        assert_eq!(texts(&leader.drain()), round.repeat(rounds), "{coalesces}");
        assert!(leader.drain().is_empty());
    };
    check(true, 1);
    check(false, 2);
}
