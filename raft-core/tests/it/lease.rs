//! Tests of check-quorum and of the leader lease, during which members ignore vote requests
//! (thesis, sections 4.2.3 and 6.2). Also covers the exceptions to the lease: responses to a stale
//! leader, `forget_leader`, and leadership transfers.

use raftcore::{
    Body, ConfChangeV2, Config, Event, Message, MessageKind, ReadOnly, Refusal, RoleKind,
    Transition,
};

use crate::support::{
    Group, Member, accepted, append, change_v2, fingerprint, heartbeat, heartbeat_response,
    install, joint, pre_vote, pre_vote_response, rejected, snapshot, texts, transfer_vote, vote,
    voters, with_learners,
};

fn with_check_quorum(config: &mut Config) {
    config.check_quorum = true;
}

/// The election timeout, in ticks.
const TIMEOUT: u32 = 10;

// Tests of check-quorum.

#[test]
fn leader_with_an_active_quorum_stays_leader() {
    let mut leader = Member::with(1, &[1, 2, 3, 4, 5], with_check_quorum);
    leader.lead_all();
    let signs = [
        accepted(2, 1, 1, 1),
        rejected(3, 1, 1, 0, (0, 0)),
        heartbeat_response(2, 1, 1, b""),
        heartbeat_response(3, 1, 1, b""),
    ];
    for round in 0..10 {
        // Responses from two of the four followers are enough for a quorum.
        let pair = if round % 2 == 0 { &signs[..2] } else { &signs[2..] };
        pair.iter().for_each(|sign| leader.step(sign.clone()).unwrap());
        leader.tick_times(TIMEOUT);
        assert_eq!(leader.role(), RoleKind::Leader, "round {round}");
    }
}

#[test]
fn leader_without_an_active_quorum_steps_down_in_the_same_term() {
    let mut leader = Member::with(1, &[1, 2, 3, 4, 5], with_check_quorum);
    leader.lead_all();
    leader.tick_times(TIMEOUT);
    assert_eq!(
        leader.role(),
        RoleKind::Leader,
        "the leader should stay, because the members responded in this interval"
    );
    leader.step(heartbeat_response(2, 1, 1, b"")).unwrap();
    leader.tick_times(TIMEOUT - 1);
    assert_eq!(
        leader.role(),
        RoleKind::Leader,
        "the leader must not step down before the election timeout"
    );
    leader.tick_times(1);
    assert_eq!((leader.role(), leader.term()), (RoleKind::Follower, 1));
    assert_eq!((leader.leader(), leader.vote()), (None, Some(1)));
}

#[test]
fn a_leader_without_check_quorum_leads_forever_without_a_quorum() {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.lead_all();
    leader.tick_times(100);
    assert_eq!(leader.role(), RoleKind::Leader);
}

#[test]
fn learners_do_not_count_for_check_quorum() {
    let mut leader = Member::of(1, with_learners(&[1, 2, 3], &[4, 5]), with_check_quorum);
    leader.lead_all();
    leader.tick_times(TIMEOUT);
    leader.step(heartbeat_response(4, 1, 1, b"")).unwrap();
    leader.step(heartbeat_response(5, 1, 1, b"")).unwrap();
    leader.tick_times(TIMEOUT);
    assert_eq!(leader.role(), RoleKind::Follower);
}

#[test]
fn check_quorum_needs_both_majorities_of_a_joint_configuration() {
    let check = |heard: &[u64], expect: RoleKind| {
        let mut leader = Member::of(1, joint(&[1, 2, 3], &[1, 4, 5]), with_check_quorum);
        leader.lead_all();
        leader.tick_times(TIMEOUT);
        for member in heard {
            leader.step(heartbeat_response(*member, 1, 1, b"")).unwrap();
        }
        leader.tick_times(TIMEOUT);
        assert_eq!(leader.role(), expect, "heard from {heard:?}");
    };
    check(&[2, 3], RoleKind::Follower);
    check(&[4, 5], RoleKind::Follower);
    check(&[2, 4], RoleKind::Leader);
}

#[test]
fn leader_that_loses_its_quorum_emits_quorum_lost() {
    let mut leader = Member::with(1, &[1, 2, 3], with_check_quorum);
    leader.lead_all();
    let (send, receive) = std::sync::mpsc::channel();
    leader.set_observer(Some(Box::new(move |event| send.send(event.clone()).unwrap())));
    leader.tick_times(2 * TIMEOUT);
    let events: Vec<Event> = receive.try_iter().collect();
    assert!(events.contains(&Event::QuorumLost { term: raftcore::Term(1) }), "{events:?}");
}

// Tests of the leader lease: a member that has recently heard from a leader ignores candidates.

#[test]
fn a_follower_in_lease_ignores_candidates_and_their_term() {
    for request in [vote(3, 1, 7, (9, 9)), pre_vote(3, 1, 7, (9, 9))] {
        let mut node = Member::with(1, &[1, 2, 3], with_check_quorum);
        node.step(heartbeat(2, 1, 1, 0)).unwrap();
        node.drain();
        let before = fingerprint(&node);
        node.tick_times(TIMEOUT - 1);
        node.step(request).unwrap();
        assert_eq!(fingerprint(&node), before);
    }
}

#[test]
fn leader_in_lease_ignores_vote_and_pre_vote_requests() {
    let mut leader = Member::with(1, &[1, 2, 3], with_check_quorum);
    leader.lead_all();
    let before = fingerprint(&leader);
    leader.step(vote(3, 1, 7, (9, 9))).unwrap();
    leader.step(pre_vote(3, 1, 7, (9, 9))).unwrap();
    assert_eq!(fingerprint(&leader), before);
}

#[test]
fn the_lease_ends_an_election_timeout_after_the_last_message_of_the_leader() {
    let mut node = Member::with(1, &[1, 2, 3], with_check_quorum);
    node.step(heartbeat(2, 1, 1, 0)).unwrap();
    node.drain();
    node.set_randomized_election_timeout(2 * TIMEOUT);
    node.tick_times(TIMEOUT);
    node.step(vote(3, 1, 7, (9, 9))).unwrap();
    assert_eq!(texts(&node.drain()), ["1->3 MsgVoteResp Term:7 Log:0/0"]);
}

#[test]
fn without_a_leader_or_without_check_quorum_there_is_no_lease() {
    let mut leaderless = Member::with(1, &[1, 2, 3], with_check_quorum);
    let mut plain = Member::new(1, &[1, 2, 3]);
    plain.step(heartbeat(2, 1, 1, 0)).unwrap();
    plain.drain();
    for node in [&mut leaderless, &mut plain] {
        node.step(vote(3, 1, 7, (9, 9))).unwrap();
        assert_eq!(texts(&node.drain()), ["1->3 MsgVoteResp Term:7 Log:0/0"]);
    }
}

#[test]
fn transfer_vote_request_overrides_the_lease() {
    let mut node = Member::with(1, &[1, 2, 3], with_check_quorum);
    node.step(heartbeat(2, 1, 1, 0)).unwrap();
    node.drain();
    node.step(transfer_vote(3, 1, 2, (0, 0))).unwrap();
    assert_eq!(texts(&node.drain()), ["1->3 MsgVoteResp Term:2 Log:0/0"]);
}

#[test]
fn a_group_with_check_quorum_replaces_a_dead_leader() {
    let mut group = Group::with(3, with_check_quorum);
    group.elect(1);
    group.isolate(1);
    group.run(60);
    let leader = group.leader().unwrap();
    assert_ne!(leader, 1);
    assert_ne!(group[1].role(), RoleKind::Leader, "it noticed");
}

#[test]
fn candidate_wins_once_the_voters_leases_have_expired() {
    let mut group = Group::with(3, with_check_quorum);
    group[2].set_randomized_election_timeout(TIMEOUT + 1);
    group.elect(1);
    group.mute(MessageKind::Heartbeat);
    group[3].campaign().unwrap();
    group.settle();
    assert_eq!(
        group[3].role(),
        RoleKind::Candidate,
        "node 3 should get no votes during node 1's lease"
    );
    group[2].set_randomized_election_timeout(2 * TIMEOUT);
    group[2].tick_times(TIMEOUT);
    group[3].campaign().unwrap();
    group.settle();
    assert_eq!(group[3].role(), RoleKind::Leader);
}

// A node with a higher term answers a stale leader, so that the leader learns the term.

#[test]
fn stale_leader_gets_a_response_with_check_quorum_or_pre_vote() {
    let stale = [append(2, 1, 1, (0, 0), &[], 0), heartbeat(2, 1, 1, 0)];
    for (check_quorum, pre_vote) in [(true, false), (false, true), (true, true)] {
        for message in &stale {
            let mut node = Member::with_log_and(1, &[1, 2, 3], &[5], 0, |c| {
                c.check_quorum = check_quorum;
                c.pre_vote = pre_vote;
            });
            node.step(message.clone()).unwrap();
            assert_eq!(texts(&node.drain()), ["1->2 MsgAppResp Term:5 Log:0/0"]);
            assert_eq!(node.leader(), None);
        }
    }
}

#[test]
fn requests_from_an_older_term_can_go_unanswered() {
    let mut plain = Member::with_log(1, &[1, 2, 3], &[5], 0);
    plain.step(append(2, 1, 1, (0, 0), &[], 0)).unwrap();
    assert!(plain.drain().is_empty());

    let mut node = Member::with_log_and(1, &[1, 2, 3], &[5], 0, with_check_quorum);
    node.step(install(2, 1, 1, snapshot((1, 9), voters(&[1, 2, 3])))).unwrap();
    node.step(vote(2, 1, 1, (9, 9))).unwrap();
    assert!(node.drain().is_empty());
}

#[test]
fn leader_steps_down_when_a_candidate_answers_with_a_higher_term() {
    let mut group = Group::with(3, with_check_quorum);
    group.elect(1);
    group.isolate(3);
    for _ in 0..3 {
        group[3].campaign().unwrap();
        group.settle();
    }
    let stuck = group[3].term();
    group.heal();
    // Node 3's vote requests cannot spread its higher term, because they are ignored during node
    // 1's lease. But node 3's response to a heartbeat carries that term, so node 1 steps down.
    group.tick(1, 1);
    assert_eq!((group[1].role(), group[1].term()), (RoleKind::Follower, stuck));
    group.run(60);
    assert!(group.leader().is_some());
    assert!(group.members.values().all(|m| m.term() > stuck));
    group.assert_agreement();
}

// Tests of `forget_leader`.

#[test]
fn a_follower_that_forgets_its_leader_votes_at_once() {
    let mut node = Member::with(1, &[1, 2, 3], with_check_quorum);
    node.step(heartbeat(2, 1, 1, 0)).unwrap();
    node.drain();
    node.forget_leader().unwrap();
    assert_eq!((node.leader(), node.term()), (None, 1));
    node.step(pre_vote(3, 1, 2, (0, 0))).unwrap();
    assert_eq!(texts(&node.drain()), ["1->3 MsgPreVoteResp Term:2 Log:0/0"]);
    node.step(heartbeat(2, 1, 1, 0)).unwrap();
    assert_eq!(
        node.leader(),
        Some(2),
        "a heartbeat should make the node recognise its leader again"
    );
}

#[test]
fn ready_shows_no_leader_after_the_application_calls_forget_leader() {
    let mut node = Member::new(1, &[1, 2, 3]);
    node.step(heartbeat(2, 1, 1, 0)).unwrap();
    node.drain();
    node.forget_leader().unwrap();
    assert!(node.has_ready());
    let ready = node.take_ready();
    let leader = ready.soft_state.map(|state| state.leader);
    assert_eq!((leader, ready.must_sync), (Some(None), false));
    node.handle(ready);
    node.step(heartbeat(2, 1, 1, 0)).unwrap();
    node.drain();
    node.forget_leader().unwrap();
    node.step(heartbeat(2, 1, 1, 0)).unwrap();
    let ready = node.take_ready();
    assert_eq!((ready.soft_state, ready.messages.len()), (None, 1), "the soft state is unchanged");
    node.handle(ready);
    assert!(!node.has_ready());
}

#[test]
fn forget_leader_does_nothing_on_leaders_and_candidates() {
    let mut leader = Member::with(1, &[1, 2, 3], with_check_quorum);
    leader.lead_all();
    let mut candidate = Member::new(1, &[1, 2, 3]);
    candidate.campaign().unwrap();
    candidate.drain();
    for node in [&mut leader, &mut candidate] {
        let before = fingerprint(node);
        node.forget_leader().unwrap();
        assert_eq!(fingerprint(node), before);
    }
}

#[test]
fn forget_leader_does_nothing_with_lease_reads() {
    for read_only in [ReadOnly::LeaseBased, ReadOnly::LeaseUnverified] {
        let mut node = Member::with(1, &[1, 2, 3], |c| {
            c.check_quorum = true;
            c.read_only = read_only;
        });
        node.step(heartbeat(2, 1, 1, 0)).unwrap();
        node.forget_leader().unwrap();
        assert_eq!(node.leader(), Some(2));
    }
}

// Tests of lease-based reads.

fn with_lease(config: &mut Config) {
    config.check_quorum = true;
    config.read_only = ReadOnly::LeaseBased;
}

/// Returns the leader of a group of three and the last heartbeat that it sent. The leader has
/// committed an entry in its term.
fn leader_with_lease() -> (Member, Message) {
    leader_with(with_lease)
}

fn leader_with(change: impl FnOnce(&mut Config)) -> (Member, Message) {
    let mut leader = Member::with(1, &[1, 2, 3], change);
    leader.lead_all();
    leader.tick_times(1);
    let sent = leader.drain();
    let heartbeat = sent.into_iter().find(|m| m.body.kind() == MessageKind::Heartbeat);
    (leader, heartbeat.unwrap())
}

/// The response of member `from` to a heartbeat.
fn answer(from: u64, heartbeat: &Message) -> Message {
    let Body::Heartbeat(heartbeat) = &heartbeat.body else { panic!("{heartbeat:?}") };
    heartbeat_response(from, 1, 1, &heartbeat.context)
}

fn answers_at_once(leader: &mut Member) -> bool {
    let before = leader.reads.len();
    leader.read_index("a").unwrap();
    leader.drain();
    leader.reads.len() > before
}

#[test]
fn lease_needs_a_quorum_response_and_starts_when_the_heartbeat_was_sent() {
    let (mut leader, asked) = leader_with_lease();
    assert!(
        !answers_at_once(&mut leader),
        "the leader should have no lease before a heartbeat is acknowledged"
    );
    leader.step(answer(2, &asked)).unwrap();
    assert!(answers_at_once(&mut leader));
    // The lease lasts ten ticks, minus one for clock drift and two for rounding to ticks.
    leader.tick_times(7);
    assert!(answers_at_once(&mut leader));
    leader.tick_times(1);
    assert!(!answers_at_once(&mut leader));
    // Member 3 responds late to the same old heartbeat, which does not extend the lease.
    leader.step(answer(3, &asked)).unwrap();
    assert!(!answers_at_once(&mut leader));
}

#[test]
fn read_without_a_lease_needs_a_heartbeat_round() {
    let (mut leader, _) = leader_with_lease();
    leader.read_index("a").unwrap();
    let sent = leader.drain();
    assert!(leader.reads.is_empty());
    let asked = sent.iter().find(|m| m.body.kind() == MessageKind::Heartbeat).unwrap();
    leader.step(answer(3, asked)).unwrap();
    leader.drain();
    assert_eq!(leader.reads.len(), 1);
}

#[test]
fn lease_in_a_joint_configuration_needs_both_majorities() {
    let members = raftcore::ConfState { learners: vec![6], ..joint(&[1, 2, 3], &[1, 4, 5]) };
    let mut leader = Member::of(1, members, with_lease);
    leader.lead_all();
    leader.tick_times(1);
    let asked = leader.drain().remove(0);
    for from in [2, 3, 6] {
        leader.step(answer(from, &asked)).unwrap();
        assert!(!answers_at_once(&mut leader), "{from}");
    }
    leader.step(answer(5, &asked)).unwrap();
    assert!(answers_at_once(&mut leader));
}

#[test]
fn lease_counts_only_current_voters() {
    let (mut leader, asked) = leader_with_lease();
    leader.step(answer(2, &asked)).unwrap();
    assert!(answers_at_once(&mut leader));
    leader.apply_conf_change(&change_v2(Transition::JointExplicit, "v4 v5")).unwrap();
    assert!(!answers_at_once(&mut leader), "two of five");
    leader.step(answer(3, &asked)).unwrap();
    assert!(answers_at_once(&mut leader));
    leader.apply_conf_change(&ConfChangeV2::leave_joint()).unwrap();
    leader.apply_conf_change(&change_v2(Transition::Auto, "r2")).unwrap();
    assert!(!answers_at_once(&mut leader), "two of four");
    leader.apply_conf_change(&change_v2(Transition::Auto, "r5")).unwrap();
    assert!(answers_at_once(&mut leader), "two of three");
}

#[test]
fn removed_and_readded_member_does_not_count_for_the_lease() {
    let (mut leader, asked) = leader_with_lease();
    leader.step(answer(2, &asked)).unwrap();
    leader.apply_conf_change(&change_v2(Transition::Auto, "r2")).unwrap();
    leader.apply_conf_change(&change_v2(Transition::Auto, "v2")).unwrap();
    assert!(!answers_at_once(&mut leader));
    leader.step(answer(3, &asked)).unwrap();
    assert!(answers_at_once(&mut leader));
}

#[test]
fn learner_removed_and_readded_as_voter_does_not_count_for_the_lease() {
    let mut leader = Member::of(1, with_learners(&[1, 2, 3], &[4]), with_lease);
    leader.lead_all();
    leader.tick_times(1);
    let asked = leader.drain().remove(0);
    leader.step(answer(2, &asked)).unwrap();
    leader.step(answer(4, &asked)).unwrap();
    leader.apply_conf_change(&change_v2(Transition::JointExplicit, "r4 v4")).unwrap();
    assert!(
        !answers_at_once(&mut leader),
        "member 4's response from before its removal must not count, which leaves the lease with \
         only two of four voters"
    );
    leader.step(answer(4, &asked)).unwrap();
    assert!(answers_at_once(&mut leader));
}

#[test]
fn heartbeat_response_with_a_partial_context_is_refused_and_grants_no_lease() {
    let (mut leader, _) = leader_with_lease();
    leader.read_index("waits").unwrap();
    let sent = leader.drain();
    let asked = sent.iter().find(|m| m.body.kind() == MessageKind::Heartbeat).unwrap();
    let Body::Heartbeat(heartbeat) = &asked.body else { panic!("{asked:?}") };
    let (position, tick) = heartbeat.context.split_at(8);
    for context in [position, tick, b"1234567", b""] {
        let before = fingerprint(&leader);
        let refused = leader.step(heartbeat_response(2, 1, 1, context));
        if context.is_empty() {
            assert_eq!(refused, Ok(()), "a heartbeat response without a context is not an error");
        } else {
            assert_eq!(refused, Err(Refusal::BadReadPosition.into()), "{context:?}");
            assert_eq!(fingerprint(&leader), before);
        }
        assert!(!answers_at_once(&mut leader));
    }
}

#[test]
fn leader_that_is_removed_and_added_again_counts_towards_its_lease_quorum() {
    let (mut leader, asked) = leader_with(|config| {
        with_lease(config);
        config.step_down_on_removal = false;
    });
    leader.step(answer(2, &asked)).unwrap();
    leader.apply_conf_change(&change_v2(Transition::Auto, "r1")).unwrap();
    assert!(
        !answers_at_once(&mut leader),
        "a removed leader needs responses from both remaining voters for its lease"
    );
    leader.apply_conf_change(&change_v2(Transition::Auto, "v1")).unwrap();
    assert!(answers_at_once(&mut leader));
}

#[test]
fn sole_voter_keeps_its_lease_in_a_joint_configuration() {
    let mut leader = Member::of(1, joint(&[1], &[1]), with_lease);
    leader.lead_all();
    assert!(answers_at_once(&mut leader));
    leader.tick_times(100);
    assert!(answers_at_once(&mut leader));
}

#[test]
fn leadership_transfer_disables_the_lease_for_the_term() {
    let (mut leader, asked) = leader_with_lease();
    leader.step(answer(2, &asked)).unwrap();
    leader.transfer_leader(crate::support::id(2)).unwrap();
    // Even after the transfer times out, its target may still win an election at any time. So the
    // leader must not regain its lease in this term.
    leader.tick_times(10);
    let sent = leader.drain();
    let asked = sent.iter().rev().find(|m| m.body.kind() == MessageKind::Heartbeat).unwrap();
    leader.step(answer(2, asked)).unwrap();
    leader.step(answer(3, asked)).unwrap();
    assert!(!answers_at_once(&mut leader));
}

#[test]
fn restarted_member_does_not_vote_until_the_lease_has_expired() {
    let mut node = Member::with(1, &[1, 2, 3], with_lease);
    node.step(heartbeat(2, 1, 1, 0)).unwrap();
    node.drain();
    node.restart();
    let before = fingerprint(&node);
    node.tick_times(TIMEOUT - 1);
    node.step(vote(3, 1, 7, (9, 9))).unwrap();
    node.step(pre_vote(3, 1, 7, (9, 9))).unwrap();
    node.campaign().unwrap();
    assert_eq!(
        fingerprint(&node),
        before,
        "a restarted member must neither vote nor campaign during the lease"
    );
    node.set_randomized_election_timeout(2 * TIMEOUT);
    node.tick_times(1);
    node.step(vote(3, 1, 7, (9, 9))).unwrap();
    node.drain();
    assert_eq!(node.vote(), Some(3));
}

#[test]
fn lease_blocks_votes_even_after_another_message_raised_the_term() {
    let mut node = Member::with(1, &[1, 2, 3], with_lease);
    node.step(heartbeat(2, 1, 1, 0)).unwrap();
    // A late pre-vote rejection raises the node's term. The lease does not prevent this: vote
    // requests are the only messages that a lease makes the node ignore.
    node.step(pre_vote_response(3, 1, 6, false)).unwrap();
    node.drain();
    assert_eq!((node.term(), node.leader()), (6, None));
    node.step(vote(3, 1, 6, (9, 9))).unwrap();
    node.drain();
    assert_eq!(
        node.vote(),
        None,
        "the node must not vote, because leader 2 may still serve lease reads"
    );
    node.step(transfer_vote(3, 1, 6, (9, 9))).unwrap();
    node.drain();
    assert_eq!(
        node.vote(),
        Some(3),
        "a transfer vote should be granted, because leader 2 gave up its lease"
    );
}

#[test]
fn lease_heartbeat_response_waits_until_its_term_is_durable() {
    // With lease reads, a heartbeat response is a promise not to vote for a while. The member must
    // therefore store its term before it responds. Otherwise it could crash and restart with an
    // empty storage, unaware that it may have made such a promise.
    let mut node = Member::with(1, &[1, 2, 3], with_lease);
    node.step(heartbeat(2, 1, 1, 0)).unwrap();
    let ready = node.take_ready();
    assert!(ready.messages.is_empty() && ready.must_sync);
    assert_eq!(texts(&ready.messages_after_sync), ["1->2 MsgHeartbeatResp Term:1 Log:0/0"]);
}

#[test]
fn with_leases_heartbeat_responses_wait_for_the_sync_but_forwarded_proposals_do_not() {
    let mut node = Member::with(1, &[1, 2, 3], with_lease);
    node.step(heartbeat(2, 1, 1, 0)).unwrap();
    node.propose("passed on at once").unwrap();
    let ready = node.take_ready();
    assert_eq!(texts(&ready.messages_after_sync), ["1->2 MsgHeartbeatResp Term:1 Log:0/0"]);
    assert_eq!(ready.messages.len(), 1);
}

#[test]
fn leader_serves_reads_locally_only_while_its_lease_lasts() {
    let mut group = Group::with(3, with_lease);
    group.run_to_leader();
    let leader = group.leader().unwrap();
    group.run(1);
    group.sent.clear();
    group[leader].read_index("a").unwrap();
    group.settle();
    assert_eq!((group[leader].reads.len(), group.sent.len()), (1, 0));
    group.isolate(leader);
    group.run(60);
    assert!(group.leader().is_some_and(|other| other != leader));
    group[leader].read_index("b").unwrap_or_default();
    assert_eq!(group[leader].reads.len(), 1);
}

// Tests of `tick_quiesced`.

#[test]
fn lease_expires_during_quiesced_ticks() {
    let (mut leader, asked) = leader_with_lease();
    leader.step(answer(2, &asked)).unwrap();
    (0..7).for_each(|_| leader.tick_quiesced());
    assert!(answers_at_once(&mut leader));
    // Quiesced (idle) ticks must count towards the lease's expiry. The lease relies on the
    // followers' promises not to vote, and those promises expire by the followers' clocks even
    // while the leader is idle.
    leader.tick_quiesced();
    assert!(!answers_at_once(&mut leader));
}

#[test]
fn quiesced_ticks_count_towards_the_election_timeout() {
    let mut node = Member::new(1, &[1, 2, 3]);
    for _ in 0..100 {
        node.tick_quiesced();
    }
    assert_eq!((node.role(), node.has_ready()), (RoleKind::Follower, false));
    node.tick_times(1);
    assert_eq!(node.role(), RoleKind::Candidate);
}
