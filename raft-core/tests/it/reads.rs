//! Tests of reads that bypass the log (thesis, section 6.4). The leader confirms such a read with a
//! round of heartbeats, or relies on its lease.

use raftcore::{
    Body, ConfChangeV2, Context, DropReason, Error, Index, Message, MessageKind, ReadOnly,
    ReadState, Refusal, RefusalKind, RoleKind, Transition,
};

use crate::support::{
    Group, Member, accepted, append, change_v2, echo, fingerprint, heartbeat, heartbeat_response,
    id, joint, message, read_request, texts, with_learners,
};

fn leader_of(members: &[u64]) -> Member {
    let mut leader = Member::new(1, members);
    leader.lead_all();
    leader
}

fn read_state(index: u64, context: &'static str) -> ReadState {
    ReadState { index: Index(index), context: context.into() }
}

/// Returns the context of each heartbeat sent to member `to`, decoded as a position in the leader's
/// read queue. An empty context gives `None`.
fn positions(sent: &[Message], to: u64) -> Vec<Option<u64>> {
    let to = sent.iter().filter(|m| m.to == id(to));
    to.filter_map(|m| match &m.body {
        Body::Heartbeat(heartbeat) => {
            Some(heartbeat.context[..].try_into().ok().map(u64::from_le_bytes))
        }
        _ => None,
    })
    .collect()
}

// Tests of reads confirmed by heartbeats.

#[test]
fn read_is_confirmed_when_a_quorum_responds_to_its_heartbeat() {
    let mut leader = leader_of(&[1, 2, 3]);
    leader.read_index("a").unwrap();
    let sent = leader.drain();
    assert_eq!((positions(&sent, 2), positions(&sent, 3)), (vec![Some(1)], vec![Some(1)]));
    assert!(leader.reads.is_empty());
    leader.step(echo(2, 1, 1, 1)).unwrap();
    leader.drain();
    assert_eq!(leader.reads, [read_state(1, "a")]);
    assert_eq!(leader.metrics().reads_confirmed, 1);
    leader.step(echo(3, 1, 1, 1)).unwrap();
    leader.drain();
    assert_eq!(leader.reads.len(), 1, "once");
}

#[test]
fn read_index_is_the_commit_index_at_request_time() {
    let mut leader = leader_of(&[1, 2, 3]);
    leader.read_index("a").unwrap();
    leader.propose("x").unwrap();
    leader.drain();
    leader.acknowledge(2);
    leader.step(echo(2, 1, 1, 1)).unwrap();
    leader.drain();
    assert_eq!((leader.commit(), &leader.reads[..]), (2, &[read_state(1, "a")][..]));
}

#[test]
fn heartbeat_response_confirms_only_reads_queued_before_the_heartbeat() {
    let mut leader = leader_of(&[1, 2, 3]);
    for (context, position) in [("a", 1), ("b", 2), ("c", 3)] {
        leader.read_index(context).unwrap();
        assert_eq!(positions(&leader.drain(), 2), [Some(position)]);
    }
    leader.step(echo(2, 1, 1, 2)).unwrap();
    leader.drain();
    assert_eq!(leader.reads, [read_state(1, "a"), read_state(1, "b")]);
    assert_eq!(leader.status().pending_reads, 1);
    // A late response to an earlier heartbeat confirms no further read.
    leader.step(echo(3, 1, 1, 1)).unwrap();
    leader.step(echo(3, 1, 1, 2)).unwrap();
    leader.drain();
    assert_eq!(leader.reads.len(), 2);
    leader.step(echo(3, 1, 1, 3)).unwrap();
    leader.drain();
    assert_eq!(leader.reads.len(), 3);
}

#[test]
fn reads_between_two_readies_share_one_heartbeat_round() {
    let mut leader = leader_of(&[1, 2, 3]);
    for context in ["a", "b", "c"] {
        leader.read_index(context).unwrap();
    }
    assert_eq!(positions(&leader.drain(), 2), [Some(3)]);
    // A tick follows this read before the next Ready. The tick's regular heartbeat also confirms
    // the read, so the leader sends no extra heartbeat.
    leader.read_index("d").unwrap();
    leader.tick_times(1);
    assert_eq!(positions(&leader.drain(), 2), [Some(4)]);
    leader.step(echo(2, 1, 1, 4)).unwrap();
    leader.drain();
    assert_eq!(leader.reads, ["a", "b", "c", "d"].map(|context| read_state(1, context)));
}

#[test]
fn without_coalescing_each_read_sends_its_own_heartbeats() {
    let mut leader = Member::with(1, &[1, 2, 3], |config| config.coalesce_appends = false);
    leader.lead_all();
    leader.read_index("a").unwrap();
    leader.read_index("b").unwrap();
    assert_eq!(positions(&leader.drain(), 2), [Some(1), Some(2)]);
}

#[test]
fn heartbeat_carries_the_queue_position_of_a_pending_read() {
    let mut leader = leader_of(&[1, 2, 3]);
    leader.tick_times(1);
    assert_eq!(positions(&leader.drain(), 2), [None]);
    leader.read_index("a").unwrap();
    leader.drain();
    // The heartbeats that `read_index` triggered were never delivered. So the next regular
    // heartbeat must carry the same context: the read's position in the read queue.
    leader.tick_times(1);
    assert_eq!(positions(&leader.drain(), 2), [Some(1)]);
    leader.step(echo(2, 1, 1, 1)).unwrap();
    leader.tick_times(1);
    assert_eq!(positions(&leader.drain(), 2), [None]);
}

#[test]
fn reads_with_the_same_context_are_different_reads() {
    let mut leader = leader_of(&[1, 2, 3]);
    leader.read_index("same").unwrap();
    leader.propose("x").unwrap();
    leader.drain();
    leader.acknowledge(2);
    leader.drain();
    leader.read_index("same").unwrap();
    leader.drain();
    // A response to the first read's heartbeat does not confirm the second read. Detects mutant 33
    // in `tests/mutants`.
    leader.step(echo(2, 1, 1, 1)).unwrap();
    leader.drain();
    assert_eq!(leader.reads, [read_state(1, "same")]);
    leader.step(echo(2, 1, 1, 2)).unwrap();
    leader.drain();
    assert_eq!(leader.reads, [read_state(1, "same"), read_state(2, "same")]);
}

#[test]
fn read_in_a_group_of_five_needs_two_heartbeat_responses() {
    let mut leader = leader_of(&[1, 2, 3, 4, 5]);
    leader.read_index("a").unwrap();
    leader.step(echo(2, 1, 1, 1)).unwrap();
    leader.step(echo(2, 1, 1, 1)).unwrap();
    leader.step(heartbeat_response(3, 1, 1, b"")).unwrap();
    leader.drain();
    assert!(leader.reads.is_empty());
    leader.step(echo(5, 1, 1, 1)).unwrap();
    leader.drain();
    assert_eq!(leader.reads.len(), 1);
}

#[test]
fn response_from_a_learner_does_not_help_confirm_a_read() {
    let mut leader = Member::of(1, with_learners(&[1, 2], &[3, 4]), |_| ());
    leader.lead_all();
    leader.read_index("a").unwrap();
    assert_eq!(
        positions(&leader.drain(), 3),
        [Some(1)],
        "the learner gets heartbeats like every member"
    );
    leader.step(echo(3, 1, 1, 1)).unwrap();
    leader.step(echo(4, 1, 1, 1)).unwrap();
    leader.drain();
    assert!(leader.reads.is_empty());
    leader.step(echo(2, 1, 1, 1)).unwrap();
    leader.drain();
    assert_eq!(leader.reads.len(), 1);
}

#[test]
fn read_in_a_joint_configuration_needs_both_majorities() {
    let check = |echoes: &[u64], confirmed: usize| {
        let mut leader = Member::of(1, joint(&[1, 2, 3], &[1, 4, 5]), |_| ());
        leader.lead_all();
        leader.read_index("a").unwrap();
        echoes.iter().for_each(|from| leader.step(echo(*from, 1, 1, 1)).unwrap());
        leader.drain();
        assert_eq!(leader.reads.len(), confirmed, "{echoes:?}");
    };
    check(&[2, 3], 0);
    check(&[4, 5], 0);
    check(&[2, 4], 1);
}

#[test]
fn a_read_waits_for_the_leaders_first_commit() {
    let mut leader = Member::with_log(1, &[1, 2, 3], &[1, 1], 1);
    leader.become_leader();
    leader.read_index("a").unwrap();
    leader.step(read_request(3, 1, "b")).unwrap();
    // The new leader must not start confirming reads before it commits an entry in its term. An
    // earlier leader may have served reads beyond the new leader's commit index. Detects mutant 32
    // in `tests/mutants`.
    assert!(positions(&leader.drain(), 2).is_empty());
    assert_eq!(leader.status().pending_reads, 2);
    leader.step(heartbeat_response(2, 1, 2, b"")).unwrap();
    leader.acknowledge(2);
    let sent = leader.drain();
    assert_eq!(positions(&sent, 2), [Some(2)]);
    leader.step(echo(2, 1, 2, 2)).unwrap();
    let sent = leader.drain();
    assert_eq!(leader.reads, [read_state(3, "a")]);
    assert!(
        texts(&sent).iter().any(|text| text.starts_with("1->3 MsgReadIndexResp Term:2 Log:0/3"))
    );
}

#[test]
fn heartbeat_responses_from_an_earlier_term_confirm_no_read() {
    let mut leader = leader_of(&[1, 2, 3]);
    leader.read_index("a").unwrap();
    leader.step(heartbeat(2, 1, 2, 0)).unwrap();
    leader.drain();
    leader.become_leader();
    leader.acknowledge(2);
    leader.drain();
    assert_eq!(
        (leader.term(), leader.status().pending_reads),
        (3, 0),
        "the read from the earlier term should have been dropped"
    );
    leader.read_index("b").unwrap();
    // These heartbeat responses are from term 1. They belong to an earlier read that had the same
    // queue position, and must not confirm the new read. Detects mutant 34 in `tests/mutants`.
    leader.step(echo(2, 1, 1, 1)).unwrap();
    leader.step(echo(3, 1, 1, 1)).unwrap();
    leader.drain();
    assert!(leader.reads.is_empty());
    leader.step(echo(3, 1, 3, 1)).unwrap();
    leader.drain();
    assert_eq!(leader.reads, [read_state(leader.commit(), "b")]);
}

#[test]
fn single_voter_serves_reads_without_heartbeats() {
    let mut node = Member::new(1, &[1]);
    node.become_leader();
    node.read_index("a").unwrap();
    node.drain();
    assert_eq!(node.reads, [read_state(1, "a")]);
}

#[test]
fn shrinking_to_one_voter_serves_pending_reads() {
    let mut leader = leader_of(&[1, 2]);
    leader.read_index("a").unwrap();
    leader.step(read_request(2, 1, "b")).unwrap();
    leader.drain();
    leader.apply_conf_change(&change_v2(Transition::Auto, "r2")).unwrap();
    leader.drain();
    assert_eq!(leader.reads, [read_state(1, "a")]);
    assert_eq!(leader.status().pending_reads, 0);
}

#[test]
fn reads_are_confirmed_by_the_quorum_of_the_new_membership() {
    let mut leader = leader_of(&[1, 2, 3]);
    leader.read_index("a").unwrap();
    leader.apply_conf_change(&change_v2(Transition::JointExplicit, "v4 v5 r2 r3")).unwrap();
    leader.step(echo(2, 1, 1, 1)).unwrap();
    leader.drain();
    assert!(
        leader.reads.is_empty(),
        "the read should also need a majority of the incoming voters 1, 4 and 5"
    );
    leader.apply_conf_change(&ConfChangeV2::leave_joint()).unwrap();
    leader.step(echo(4, 1, 1, 1)).unwrap();
    leader.drain();
    assert_eq!(leader.reads.len(), 1);
}

// Tests of reads on a follower.

#[test]
fn follower_forwards_a_read_and_gets_the_read_index() {
    let mut group = Group::new(3);
    group.elect(1);
    group[3].read_index("a").unwrap();
    group.settle();
    assert_eq!(group[3].reads, [read_state(1, "a")]);
    let asked = group.sent.iter().find(|m| m.body.kind() == MessageKind::ReadIndex);
    let answer = group.sent.iter().find(|m| m.body.kind() == MessageKind::ReadIndexResponse);
    let entry = r#" Entries:[0/0 EntryNormal "a"]"#;
    assert_eq!(
        texts(&[asked.unwrap().clone()]),
        [format!("3->1 MsgReadIndex Term:0 Log:0/0{entry}")]
    );
    let answer = texts(&[answer.unwrap().clone()]);
    assert_eq!(answer, [format!("1->3 MsgReadIndexResp Term:1 Log:0/1{entry}")]);
}

#[test]
fn read_sent_to_a_follower_is_forwarded_with_its_original_sender() {
    let mut follower = Member::new(1, &[1, 2, 3]);
    follower.step(heartbeat(2, 1, 1, 0)).unwrap();
    follower.drain();
    follower.step(read_request(3, 1, "a")).unwrap();
    let expected = r#"3->2 MsgReadIndex Term:0 Log:0/0 Entries:[0/0 EntryNormal "a"]"#;
    assert_eq!(texts(&follower.drain()), [expected]);
}

#[test]
fn read_forwarded_back_to_its_sender_is_served_locally() {
    let mut leader = leader_of(&[1, 2, 3]);
    leader.step(read_request(1, 1, "a")).unwrap();
    leader.step(echo(2, 1, 1, 1)).unwrap();
    leader.drain();
    assert_eq!(leader.reads, [read_state(1, "a")]);
}

#[test]
fn without_a_leader_a_read_is_dropped() {
    let no_leader = Err(Error::Dropped(DropReason::NoLeader));
    let mut node = Member::new(1, &[1, 2, 3]);
    assert_eq!(node.read_index("a"), no_leader);
    node.step(read_request(2, 1, "a")).unwrap();
    node.campaign().unwrap();
    node.drain();
    assert_eq!(node.read_index("a"), no_leader);
    node.step(read_request(2, 1, "a")).unwrap();
    assert!(node.drain().is_empty());
}

#[test]
fn a_read_of_a_cut_off_leader_is_never_confirmed() {
    let mut group = Group::new(3);
    group.elect(1);
    group.isolate(1);
    group.elect(2);
    group.propose(2, "newer");
    group[1].read_index("stale").unwrap();
    group.run(20);
    group.heal();
    group.run(20);
    assert!(group[1].reads.is_empty());
}

// Tests of `LeaseUnverified`, the lease reads of etcd's raft. `lease.rs` tests `LeaseBased`.

#[test]
fn lease_unverified_mode_serves_reads_without_sending_heartbeats() {
    let mut leader = Member::with(1, &[1, 2, 3], |c| {
        c.check_quorum = true;
        c.read_only = ReadOnly::LeaseUnverified;
    });
    leader.become_leader();
    leader.read_index("early").unwrap();
    leader.drain();
    assert!(leader.reads.is_empty());
    leader.acknowledge(2);
    leader.drain();
    leader.read_index("a").unwrap();
    leader.step(read_request(3, 1, "b")).unwrap();
    let sent = leader.drain();
    assert_eq!(leader.reads, [read_state(1, "early"), read_state(1, "a")]);
    let expected = r#"1->3 MsgReadIndexResp Term:1 Log:0/1 Entries:[0/0 EntryNormal "b"]"#;
    assert_eq!(texts(&sent), [expected]);
}

#[test]
fn a_leader_that_stepped_down_answers_no_read() {
    for read_only in [ReadOnly::LeaseBased, ReadOnly::LeaseUnverified] {
        let mut leader = Member::with(1, &[1, 2, 3], |c| {
            c.check_quorum = true;
            c.read_only = read_only;
        });
        leader.lead_all();
        leader.tick_times(20);
        assert_eq!(leader.role(), RoleKind::Follower);
        assert_eq!(leader.read_index("a"), Err(Error::Dropped(DropReason::NoLeader)));
    }
}

// Tests of the limit for pending reads.

#[test]
fn pending_reads_are_bounded() {
    let mut leader = Member::with(1, &[1, 2, 3], |c| c.max_pending_reads = 2);
    leader.lead_all();
    leader.read_index("a").unwrap();
    leader.step(read_request(2, 1, "b")).unwrap();
    leader.drain();
    let before = fingerprint(&leader);
    let limit = 2;
    let dropped = Error::Dropped(DropReason::TooManyReads { limit });
    assert_eq!(leader.read_index("c"), Err(dropped));
    let refused = Refusal::TooManyReads { limit };
    assert_eq!(leader.step(read_request(3, 1, "c")), Err(refused.into()));
    assert_eq!(leader.metrics().refused(RefusalKind::TooManyReads), 1);
    assert_eq!(fingerprint(&leader), before);
    leader.step(echo(3, 1, 1, 2)).unwrap();
    leader.drain();
    leader.read_index("c").unwrap();
    leader.step(echo(3, 1, 1, 3)).unwrap();
    leader.drain();
    assert_eq!(leader.reads, [read_state(1, "a"), read_state(1, "c")]);
}

#[test]
fn reads_waiting_for_the_first_commit_are_limited_by_max_pending_reads() {
    let mut leader = Member::with(1, &[1, 2, 3], |c| c.max_pending_reads = 1);
    leader.become_leader();
    leader.step(read_request(2, 1, "a")).unwrap();
    let refused = Refusal::TooManyReads { limit: 1 };
    assert_eq!(leader.step(read_request(2, 1, "b")), Err(refused.into()));
}

// Tests of the follower's side of a read.

#[test]
fn follower_echoes_any_heartbeat_context_unchanged() {
    // Leaders on older versions of etcd's raft put the application's context into heartbeats.
    for context in [&b""[..], b"x", b"12345678", &[0; 100]] {
        let mut follower = Member::new(1, &[1, 2, 3]);
        let context = Context::from(context);
        let body = raftcore::Heartbeat { commit: Index(0), context: context.clone() };
        follower.step(message(2, 1, 1, Body::Heartbeat(body))).unwrap();
        let expected = message(1, 2, 1, Body::HeartbeatResponse { context });
        assert_eq!(follower.drain(), [expected]);
    }
}

#[test]
fn read_index_response_reaches_the_application_unchanged() {
    let mut follower = Member::new(1, &[1, 2, 3]);
    follower.step(append(2, 1, 1, (0, 0), &[(1, 1)], 1)).unwrap();
    let body = Body::ReadIndexResponse { index: Index(7), context: b"a".into() };
    follower.step(message(2, 1, 1, body)).unwrap();
    follower.drain();
    assert_eq!(follower.reads, [read_state(7, "a")]);
    assert_eq!(follower.step(accepted(2, 1, 1, 1)), Ok(()));
}
