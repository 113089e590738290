//! Elections beyond the paper's rules: pre-vote, who may campaign, and which votes count.

use raftcore::{Config, Event, HardState, Index, MessageKind, RoleKind, Term, Transition};

use crate::support::{
    Call, Group, Member, append, append_one, change_v2, conf_entry, failure, fingerprint,
    heartbeat, id, install, many, one, pre_vote, pre_vote_response, snapshot, texts, timeout_now,
    vote, vote_response, voters, with_learners,
};

const UNAPPLIED_CHANGE: &str = "a committed membership change is not applied yet, or compacted \
                                entries are not reported as applied yet";

fn with_pre_vote(config: &mut Config) {
    config.pre_vote = true;
}

/// The reason that the node reported for not campaigning, if any.
fn reason_not_to_campaign(
    member: &mut Member,
    act: impl FnOnce(&mut Member),
) -> Option<&'static str> {
    let (send, receive) = std::sync::mpsc::channel();
    member.set_observer(Some(Box::new(move |event| {
        if let Event::CannotCampaign { why } = event {
            send.send(*why).unwrap();
        }
    })));
    act(member);
    member.set_observer(None);
    receive.try_recv().ok()
}

#[test]
fn members_that_share_a_seed_and_start_together_elect_a_leader() {
    for pre_vote in [false, true] {
        let mut group = Group::with(3, |config| (config.seed, config.pre_vote) = (7, pre_vote));
        // Tick all members in lockstep, so that all campaign before the first vote request arrives.
        for _ in 0..200 {
            group.members.values_mut().for_each(|member| member.tick().unwrap());
            for _ in 0..4 {
                group.collect();
                for message in std::mem::take(&mut group.wire) {
                    group.deliver(message);
                }
            }
        }
        assert!(group.leader().is_some());
    }
}

#[test]
fn outdated_member_that_campaigns_often_cannot_prevent_an_election() {
    // Member 3 has a shorter log, and its clock runs three times as fast as the other members'
    // clocks.
    let member = |id, terms: &[u64]| Member::with_log(id, &[1, 2, 3], terms, 0);
    let mut group = Group::of([member(1, &[1, 1]), member(2, &[1, 1]), member(3, &[1])]);
    for _ in 0..200 {
        group.tick(3, 2);
        group.run(1);
    }
    assert!(group.leader().is_some());
}

// Tests of pre-vote (thesis, section 9.6).

#[test]
fn pre_vote_request_carries_the_next_term_without_changing_the_hard_state() {
    let mut node = Member::with(1, &[1, 2, 3], with_pre_vote);
    let before = node.hard_state();
    node.campaign().unwrap();
    assert_eq!((node.role(), node.hard_state()), (RoleKind::PreCandidate, before));
    let expected = ["1->2 MsgPreVote Term:1 Log:0/0", "1->3 MsgPreVote Term:1 Log:0/0"];
    assert_eq!(texts(&node.drain()), expected);
    assert_eq!(node.storage().inner.hard_state(), before, "nothing to persist");
}

#[test]
fn granting_a_pre_vote_does_not_change_the_voters_state() {
    let mut node = Member::with_log(1, &[1, 2, 3], &[1], 0);
    node.tick_times(5);
    let before = fingerprint(&node);
    node.step(pre_vote(2, 1, 2, (1, 1))).unwrap();
    assert_eq!(texts(&node.drain()), ["1->2 MsgPreVoteResp Term:2 Log:0/0"]);
    assert_eq!(fingerprint(&node), before);
    // Granting a pre-vote must not reset the voter's election timer.
    let left = node.randomized_election_timeout() - 5;
    node.tick_times(left);
    assert_eq!(node.role(), RoleKind::Candidate);
}

#[test]
fn pre_votes_of_one_term_are_granted_to_every_candidate() {
    let mut node = Member::with_log(1, &[1, 2, 3], &[1], 0);
    node.step(vote(2, 1, 2, (1, 1))).unwrap();
    node.drain();
    node.step(pre_vote(3, 1, 3, (1, 1))).unwrap();
    assert_eq!(texts(&node.drain()), ["1->3 MsgPreVoteResp Term:3 Log:0/0"]);
    assert_eq!((node.term(), node.vote()), (2, Some(2)));
}

#[test]
fn pre_vote_is_rejected_if_the_candidates_log_is_behind() {
    let mut node = Member::with_log(1, &[1, 2, 3], &[1, 2], 0);
    node.step(pre_vote(2, 1, 3, (1, 5))).unwrap();
    // The pre-vote rejection carries the term of the member that rejects it.
    assert_eq!(texts(&node.drain()), ["1->2 MsgPreVoteResp Term:2 Log:0/0 Rejected (Hint: 0)"]);
}

#[test]
fn a_majority_of_pre_votes_begins_the_election() {
    let mut node = Member::with(1, &[1, 2, 3], with_pre_vote);
    node.campaign().unwrap();
    node.drain();
    node.step(pre_vote_response(2, 1, 1, true)).unwrap();
    assert_eq!((node.role(), node.term(), node.vote()), (RoleKind::Candidate, 1, Some(1)));
    let expected = ["1->2 MsgVote Term:1 Log:0/0", "1->3 MsgVote Term:1 Log:0/0"];
    assert_eq!(texts(&node.drain()), expected);
}

#[test]
fn lost_pre_vote_returns_to_follower_in_the_same_term() {
    let mut node = Member::with_log_and(1, &[1, 2, 3], &[1], 0, with_pre_vote);
    node.campaign().unwrap();
    node.drain();
    node.step(pre_vote_response(2, 1, 1, false)).unwrap();
    node.step(pre_vote_response(3, 1, 1, false)).unwrap();
    assert_eq!((node.role(), node.term()), (RoleKind::Follower, 1));
}

#[test]
fn pre_vote_rejection_with_a_higher_term_raises_the_term() {
    let mut node = Member::with_log_and(1, &[1, 2, 3], &[1], 0, with_pre_vote);
    node.campaign().unwrap();
    node.drain();
    node.step(pre_vote_response(2, 1, 5, false)).unwrap();
    assert_eq!((node.role(), node.term(), node.leader()), (RoleKind::Follower, 5, None));
}

#[test]
fn pre_vote_responses_do_not_count_as_votes() {
    let mut node = Member::with(1, &[1, 2, 3], with_pre_vote);
    node.campaign().unwrap();
    node.drain();
    node.step(pre_vote_response(2, 1, 1, true)).unwrap();
    node.drain();
    // Late responses to the earlier pre-vote request must not count as votes. Detects mutant 28 in
    // `tests/mutants`.
    node.step(pre_vote_response(3, 1, 1, true)).unwrap();
    node.step(pre_vote_response(2, 1, 1, true)).unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
    node.step(vote_response(3, 1, 1, true)).unwrap();
    assert_eq!(node.role(), RoleKind::Leader);
}

#[test]
fn vote_responses_do_not_count_as_pre_votes() {
    let mut node = Member::with_log_and(1, &[1, 2, 3], &[1], 0, with_pre_vote);
    node.campaign().unwrap();
    node.drain();
    node.step(vote_response(2, 1, 1, true)).unwrap();
    assert_eq!(node.role(), RoleKind::PreCandidate);
}

#[test]
fn a_pre_vote_of_an_earlier_term_is_answered_with_a_rejection() {
    let mut node = Member::with_log(1, &[1, 2, 3], &[1, 5], 0);
    node.step(pre_vote(2, 1, 3, (1, 9))).unwrap();
    // The node must respond to a stale pre-vote, or the sender would stay in its old term forever.
    // Detects mutant 29 in `tests/mutants`.
    assert_eq!(texts(&node.drain()), ["1->2 MsgPreVoteResp Term:5 Log:0/0 Rejected (Hint: 0)"]);
}

#[test]
fn member_with_the_longer_log_wins_despite_a_lower_current_term() {
    // Node 2 campaigned without pre-vote, so it has a higher term than node 1, although its log is
    // shorter.
    let all = [1, 2];
    let longer = Member::with_log_and(1, &all, &[1, 1, 1], 0, with_pre_vote);
    let mut storage = Member::storage_with(&all, &[1, 1], 0);
    storage.set_hard_state(HardState { term: Term(5), ..HardState::default() });
    let higher = Member::on(2, storage, with_pre_vote);
    let mut group = Group::of([longer, higher]);
    group.run(60);
    assert_eq!(group.leader(), Some(1));
    group.assert_agreement();
}

#[test]
fn a_member_that_was_cut_off_does_not_disturb_the_group_with_pre_vote() {
    let mut group = Group::with(3, |c| {
        c.pre_vote = true;
        c.check_quorum = true;
    });
    group.elect(1);
    group.isolate(3);
    group.run(100);
    let term = group[1].term();
    group.heal();
    group.run(100);
    assert_eq!((group.leader(), group[1].term(), group[3].term()), (Some(1), term, term));
}

#[test]
fn pre_vote_rejection_with_term_zero_is_counted() {
    // All nodes start from a snapshot without a hard state, so their term is 0.
    let found = |id: u64, index: u64| {
        let mut storage = raftcore::MemoryStorage::new();
        storage.apply_snapshot(snapshot((1, index), voters(&[1, 2, 3]))).unwrap();
        Member::on(id, storage, with_pre_vote)
    };
    let mut group = Group::of([found(1, 10), found(2, 11), found(3, 11)]);
    group[1].campaign().unwrap();
    group.collect();
    group.settle();
    let refusals = group
        .sent
        .iter()
        .filter(|m| m.term == Term::ZERO && m.body.kind() == MessageKind::PreVoteResponse);
    assert_eq!(refusals.count(), 2);
    assert!(group.refused.is_empty(), "{:?}", group.refused);
    assert_eq!(
        group[1].role(),
        RoleKind::Follower,
        "two of the three voters rejected the pre-vote, so node 1 should be a follower"
    );
    group.elect(2);
}

#[test]
fn a_pre_candidate_that_is_refused_does_not_raise_the_term() {
    let mut group = Group::with(3, with_pre_vote);
    group.cut(1, 3);
    group.elect(1);
    // Node 3 requests a pre-vote for the term in which node 2 already follows a leader, so node 2
    // rejects it.
    group[3].campaign().unwrap();
    group.settle();
    assert_eq!(group[3].role(), RoleKind::Follower);
    let term = group[1].term();
    group.heal();
    group[3].campaign().unwrap();
    group.settle();
    assert_eq!((group[1].role(), group[1].term()), (RoleKind::Leader, term));
}

// Tests of which nodes may campaign.

#[test]
fn a_learner_does_not_campaign() {
    let mut node = Member::of(2, with_learners(&[1], &[2]), |_| ());
    let why = reason_not_to_campaign(&mut node, |node| node.campaign().unwrap());
    assert_eq!(why, Some("this node is not a voter, or a snapshot is pending"));
    node.tick_times(100);
    node.step(timeout_now(1, 2, 1)).unwrap();
    assert_eq!((node.role(), node.term()), (RoleKind::Follower, 1));
    assert!(node.drain().is_empty());
}

#[test]
fn non_member_does_not_campaign() {
    let mut node = Member::new(4, &[1, 2, 3]);
    node.tick_times(100);
    node.campaign().unwrap();
    node.step(timeout_now(1, 4, 1)).unwrap();
    assert_eq!((node.role(), node.term()), (RoleKind::Follower, 1));
}

#[test]
fn a_node_does_not_campaign_until_its_received_snapshot_is_stored() {
    let mut node = Member::new(1, &[1, 2, 3]);
    node.step(install(2, 1, 1, snapshot((1, 9), voters(&[1, 2, 3])))).unwrap();
    node.campaign().unwrap();
    assert_eq!(node.role(), RoleKind::Follower);
    node.drain();
    node.campaign().unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
}

#[test]
fn unapplied_committed_conf_change_blocks_a_campaign() {
    let forms = [one("v4"), many(Transition::Auto, "v4"), many(Transition::Auto, "")];
    for change in &forms {
        let mut node = Member::new(1, &[1, 2, 3]);
        node.step(append_one(2, 1, (0, 0), conf_entry(1, 1, change), 1)).unwrap();
        let why = reason_not_to_campaign(&mut node, |node| node.campaign().unwrap());
        assert_eq!(why, Some(UNAPPLIED_CHANGE), "{change:?}");
        // An unapplied membership change also blocks the campaign that a leadership transfer
        // requests. Detects mutant 22 in `tests/mutants`.
        node.step(timeout_now(2, 1, 1)).unwrap();
        node.tick_times(50);
        assert_eq!((node.role(), node.term()), (RoleKind::Follower, 1), "{change:?}");
        node.drain();
        node.campaign().unwrap();
        assert_eq!(node.role(), RoleKind::Candidate, "applied: {change:?}");
    }
}

#[test]
fn entries_that_are_compacted_before_they_are_reported_as_applied_delay_a_campaign() {
    let mut node = Member::with_log(1, &[1, 2, 3], &[1, 1, 1], 3);
    let ready = node.take_ready();
    node.apply(&ready.committed);
    node.storage_mut().inner.compact(Index(3)).unwrap();
    let why = reason_not_to_campaign(&mut node, |node| node.campaign().unwrap());
    assert_eq!(why, Some(UNAPPLIED_CHANGE));
    node.step(timeout_now(2, 1, 1)).unwrap();
    node.tick_times(50);
    assert_eq!((node.role(), node.term()), (RoleKind::Follower, 1));
    node.advance(ready).unwrap();
    node.campaign().unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
}

#[test]
fn uncommitted_conf_change_does_not_block_a_campaign() {
    let mut node = Member::new(1, &[1, 2, 3]);
    node.step(append_one(2, 1, (0, 0), conf_entry(1, 1, &one("v4")), 0)).unwrap();
    node.drain();
    node.campaign().unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
}

#[test]
fn scan_for_unapplied_conf_changes_reads_the_log_in_pages() {
    // The log has 49 normal entries, and then a membership change at index 50. The size limit makes
    // each storage read return one entry.
    let mut storage = Member::storage_with(&[1, 2, 3], &[1; 49], 49);
    storage.append(&vec![conf_entry(1, 50, &one("v4"))].into_iter().collect()).unwrap();
    let committed = |commit| HardState { term: Term(1), vote: None, commit: Index(commit) };
    for (commit, role) in [(49, RoleKind::Candidate), (50, RoleKind::Follower)] {
        let mut storage = storage.clone();
        storage.set_hard_state(committed(commit));
        let mut node = Member::on(1, storage, |c| c.max_committed_bytes_per_ready = 1);
        node.storage().lie(Call::Entries, 60, usize::MAX, crate::support::Lie::Fail(failure()));
        node.campaign().unwrap();
        assert_eq!(node.role(), role, "committed {commit}");
    }
}

#[test]
fn a_removed_member_does_not_campaign() {
    let mut node = Member::new(1, &[1, 2, 3]);
    node.apply_conf_change(&change_v2(Transition::Auto, "r1")).unwrap();
    node.campaign().unwrap();
    node.tick_times(100);
    assert_eq!(node.role(), RoleKind::Follower);
}

#[test]
fn campaign_on_a_leader_does_nothing() {
    for pre_vote in [false, true] {
        let mut leader = Member::with(1, &[1, 2, 3], |c| c.pre_vote = pre_vote);
        leader.lead_all();
        let before = fingerprint(&leader);
        leader.campaign().unwrap();
        assert_eq!(fingerprint(&leader), before);
    }
}

#[test]
fn a_single_voter_leads_at_once_and_again_after_a_restart() {
    for pre_vote in [false, true] {
        let mut node = Member::with(1, &[1], |c| c.pre_vote = pre_vote);
        for term in 1..=3 {
            let timeout = node.randomized_election_timeout();
            node.tick_times(timeout);
            node.drain();
            assert_eq!((node.role(), node.term()), (RoleKind::Leader, term));
            assert_eq!(node.commit(), term, "its first entry");
            node.restart();
        }
    }
}

// Tests of when a vote is persisted, and of which votes a candidate counts.

#[test]
fn a_vote_is_stored_before_it_is_sent() {
    let mut node = Member::with_log(1, &[1, 2, 3], &[1], 0);
    node.step(vote(2, 1, 1, (1, 1))).unwrap();
    let ready = node.take_ready();
    // The hard state must be synced even though only the vote has changed. Detects mutants 2 and 45
    // in `tests/mutants`.
    assert!(ready.must_sync);
    let stored = HardState { term: Term(1), vote: Some(id(2)), commit: Index(0) };
    assert_eq!(ready.hard_state, Some(stored));
    assert!(ready.messages.is_empty());
    assert_eq!(texts(&ready.messages_after_sync), ["1->2 MsgVoteResp Term:1 Log:0/0"]);
}

#[test]
fn candidate_can_be_set_to_request_votes_before_or_after_syncing() {
    let requests = |messages: &[raftcore::Message]| {
        messages.iter().filter(|m| m.body.kind() == MessageKind::Vote).count()
    };
    for (waits, before, after) in [(true, 0, 2), (false, 2, 0)] {
        let mut node = Member::with(1, &[1, 2, 3], |c| c.votes_wait_for_sync = waits);
        node.campaign().unwrap();
        let ready = node.take_ready();
        assert!(ready.must_sync);
        assert_eq!(requests(&ready.messages), before);
        assert_eq!(requests(&ready.messages_after_sync), after);
        node.handle(ready);
        // Pre-vote requests never wait for a sync, because a pre-vote changes no persistent state.
        let mut node = Member::with(1, &[1, 2, 3], |c| {
            c.votes_wait_for_sync = waits;
            c.pre_vote = true;
        });
        node.campaign().unwrap();
        let ready = node.take_ready();
        assert_eq!((ready.messages.len(), ready.must_sync), (2, false));
        node.handle(ready);
    }
}

#[test]
fn a_vote_is_remembered_over_a_restart() {
    let mut node = Member::new(1, &[1, 2, 3]);
    node.step(vote(2, 1, 1, (0, 0))).unwrap();
    node.drain();
    node.restart();
    node.step(vote(3, 1, 1, (9, 9))).unwrap();
    assert_eq!(texts(&node.drain()), ["1->3 MsgVoteResp Term:1 Log:0/0 Rejected (Hint: 0)"]);
    assert_eq!(node.vote(), Some(2));
}

#[test]
fn a_candidate_counts_itself_when_its_vote_is_stored() {
    let mut node = Member::new(1, &[1]);
    node.campaign().unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
    let ready = node.take_ready();
    assert_eq!(node.role(), RoleKind::Candidate);
    node.handle(ready);
    assert_eq!(node.role(), RoleKind::Leader);
}

#[test]
fn self_vote_is_ignored_after_the_election_is_lost() {
    for pre_vote in [false, true] {
        let mut node = Member::with(1, &[1, 2, 3], |c| c.pre_vote = pre_vote);
        node.campaign().unwrap();
        let ready = node.take_ready();
        node.step(heartbeat(2, 1, 1, 0)).unwrap();
        node.handle(ready);
        assert_eq!((node.role(), node.leader()), (RoleKind::Follower, Some(2)));
    }
}

#[test]
fn self_pre_vote_does_not_count_in_the_real_election() {
    let mut node = Member::with(1, &[1, 2, 3], with_pre_vote);
    node.campaign().unwrap();
    let ready = node.take_ready();
    // The peers' responses arrive before this node's own write has completed.
    node.step(pre_vote_response(2, 1, 1, true)).unwrap();
    node.step(pre_vote_response(3, 1, 1, true)).unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
    node.handle(ready);
    assert_eq!(node.role(), RoleKind::Candidate);
    node.step(vote_response(2, 1, 1, true)).unwrap();
    node.drain();
    assert_eq!(node.role(), RoleKind::Leader);
}

#[test]
fn only_the_first_vote_response_of_a_member_counts() {
    let mut node = Member::new(1, &[1, 2, 3, 4, 5]);
    node.campaign().unwrap();
    node.drain();
    for _ in 0..3 {
        node.step(vote_response(2, 1, 1, true)).unwrap();
    }
    node.step(vote_response(3, 1, 1, false)).unwrap();
    node.step(vote_response(3, 1, 1, true)).unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
}

/// The role of a candidate among five voters after these responses, each with its sender and
/// whether it grants the vote.
fn role_after(is_pre_vote: bool, responses: &[(u64, bool)]) -> RoleKind {
    let mut node = Member::with(1, &[1, 2, 3, 4, 5], |config| {
        config.answer_stale_requests = true;
        config.pre_vote = is_pre_vote;
    });
    node.campaign().unwrap();
    node.drain();
    for &(from, granted) in responses {
        let response = match is_pre_vote {
            // A refused pre-vote carries the voter's own term.
            true => pre_vote_response(from, 1, u64::from(granted), granted),
            false => vote_response(from, 1, 1, granted),
        };
        node.step(response).unwrap();
    }
    node.role()
}

#[test]
fn refusal_of_an_older_request_does_not_hide_a_granted_vote() {
    let mut candidate = Member::with(1, &[1, 2, 3], |c| c.answer_stale_requests = true);
    let mut voter = Member::with(2, &[1, 2, 3], |c| c.answer_stale_requests = true);
    let [older, newer] = [(); 2].map(|()| {
        candidate.campaign().unwrap();
        candidate.drain().remove(0)
    });
    let [grant, refusal] = [newer, older].map(|request| {
        voter.step(request).unwrap();
        voter.drain().remove(0)
    });
    assert_eq!(refusal.term, grant.term);
    candidate.step(refusal).unwrap();
    assert_eq!(candidate.role(), RoleKind::Candidate);
    candidate.step(grant).unwrap();
    assert_eq!(candidate.role(), RoleKind::Leader);
}

#[test]
fn refusal_does_not_overwrite_a_granted_vote() {
    assert_eq!(role_after(false, &[(2, true), (2, false), (3, true)]), RoleKind::Leader);
}

#[test]
fn lost_election_stays_lost_when_the_votes_are_granted_later() {
    let responses = [(2, false), (3, false), (4, false), (2, true), (3, true), (4, true)];
    assert_eq!(role_after(false, &responses), RoleKind::Follower);
}

#[test]
fn granted_pre_vote_does_not_overwrite_a_refusal() {
    let responses = [(2, true), (3, false), (3, true), (4, true)];
    assert_eq!(role_after(true, &responses[..3]), RoleKind::PreCandidate);
    assert_eq!(role_after(true, &responses), RoleKind::Candidate);
}

#[test]
fn learner_grants_a_requested_vote_but_the_candidate_does_not_count_it() {
    let mut learner = Member::of(3, with_learners(&[1, 2], &[3]), |_| ());
    learner.step(vote(1, 3, 1, (0, 0))).unwrap();
    assert_eq!(texts(&learner.drain()), ["3->1 MsgVoteResp Term:1 Log:0/0"]);

    let mut node = Member::of(1, with_learners(&[1, 2], &[3]), |_| ());
    node.campaign().unwrap();
    assert_eq!(
        texts(&node.drain()),
        ["1->2 MsgVote Term:1 Log:0/0"],
        "the learner should get no vote request"
    );
    node.step(vote_response(3, 1, 1, true)).unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
}

#[test]
fn learner_unaware_of_its_promotion_still_grants_the_deciding_vote() {
    // Nodes 1 and 2 know that node 3 was promoted to voter. Node 1 is down, so node 2 needs node
    // 3's vote.
    let knows = |id| Member::with_log(id, &[1, 2, 3], &[1, 1], 2);
    let unaware = Member::on(3, Member::storage_with(&[], &[1], 1), |_| ());
    let mut storage = unaware.storage().inner.clone();
    storage.set_conf_state(with_learners(&[1, 2], &[3]));
    let mut group = Group::of([knows(1), knows(2), Member::on(3, storage, |_| ())]);
    group.isolate(1);
    group.elect(2);
    assert_eq!(stored(&group[3]), stored(&group[2]));
}

fn stored(member: &Member) -> Vec<u64> {
    crate::support::stored_terms(member)
}

#[test]
fn the_vote_of_a_removed_member_does_not_count() {
    let mut node = Member::new(1, &[1, 2, 3, 4, 5]);
    node.campaign().unwrap();
    node.drain();
    node.step(vote_response(2, 1, 1, true)).unwrap();
    node.apply_conf_change(&change_v2(Transition::Auto, "r2")).unwrap();
    // The voters 1, 3, 4 and 5 need three votes. The vote of the removed node 2 does not count.
    // Detects mutant 20 in `tests/mutants`.
    node.step(vote_response(3, 1, 1, true)).unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
    node.step(vote_response(4, 1, 1, true)).unwrap();
    assert_eq!(node.role(), RoleKind::Leader);
}

#[test]
fn leader_overwrites_an_uncommitted_entry_that_only_an_isolated_member_had() {
    // Node 3 has the most up-to-date log but is partitioned, so the other four elect node 1.
    let all: Vec<u64> = (1..=5).collect();
    let logs: [&[u64]; 5] = [&[1], &[1], &[2], &[], &[]];
    let mut group = Group::of((1..).zip(logs).map(|(id, log)| Member::with_log(id, &all, log, 0)));
    group.isolate(3);
    group[1].campaign().unwrap();
    group.settle();
    assert_eq!(group[1].role(), RoleKind::Leader);
    group.heal();
    group.run(2);
    group.assert_agreement();
}

#[test]
fn voter_follows_an_append_from_a_newer_term() {
    let mut node = Member::with_log(1, &[1, 2, 3], &[1], 0);
    node.step(vote(2, 1, 2, (1, 1))).unwrap();
    node.step(append(3, 1, 3, (1, 1), &[(3, 2)], 0)).unwrap();
    node.drain();
    assert_eq!((node.leader(), node.term(), node.vote()), (Some(3), 3, None));
}

#[test]
fn fixed_election_timeout_fires_at_the_exact_tick() {
    let mut node = Member::new(1, &[1, 2, 3]);
    node.set_randomized_election_timeout(25);
    assert_eq!(node.randomized_election_timeout(), 25);
    node.tick_times(24);
    assert_eq!(node.role(), RoleKind::Follower);
    node.tick_times(1);
    assert_eq!(node.role(), RoleKind::Candidate);
}

#[test]
fn pre_vote_for_the_current_term_follows_the_rules_for_a_vote() {
    let check = |what: &str, node: &mut Member, granted: bool| {
        node.drain();
        let (send, receive) = std::sync::mpsc::channel();
        node.set_observer(Some(Box::new(move |event| send.send(event.clone()).unwrap())));
        node.step(pre_vote(3, 1, 2, (9, 9))).unwrap();
        let told: Vec<Event> = receive.try_iter().collect();
        let (candidate, term) = (id(3), Term(2));
        assert_eq!(told, [Event::Voted { candidate, term, granted, pre_vote: true }], "{what}");
    };
    let in_term_2 = || Member::with_log(1, &[1, 2, 3], &[2], 1);
    check("the node has no leader and no vote", &mut in_term_2(), true);
    for (candidate, granted) in [(3, true), (2, false)] {
        let mut node = in_term_2();
        node.step(vote(candidate, 1, 2, (9, 9))).unwrap();
        check("it voted", &mut node, granted);
    }
    let mut follower = in_term_2();
    follower.step(heartbeat(2, 1, 2, 1)).unwrap();
    check("somebody leads", &mut follower, false);
}
