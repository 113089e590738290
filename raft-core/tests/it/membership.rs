//! Tests of membership changes (paper, section 6; thesis, chapter 4). Changes happen one at a time,
//! directly or through a joint configuration, and take effect when they are applied. `poison.rs`
//! covers changes that cannot be applied.

use raftcore::{
    AnyConfChange, Body, ConfChangeOutcome, ConfChangeV2, ConfState, DropReason, EntryKind, Error,
    MemoryStorage, MessageKind, Refusal, ReplaceReason, RoleKind, Transition,
};

use crate::support::{
    Group, Member, accepted, append, append_one, at, change_v2, conf_entry, conf_proposal,
    fingerprint, heartbeat_response, id, install, joint, many, one, proposal, snapshot, texts,
    transfer_request, vote_response, voters, with_learners,
};

use Transition::{Auto, JointExplicit, JointImplicit};

/// A leader that has committed the first entry of its term, with all members in the replicate
/// state.
fn leader_of(members: &[u64]) -> Member {
    let mut leader = Member::new(1, members);
    leader.lead_all();
    leader
}

fn propose(member: &mut Member, change: &AnyConfChange) -> ConfChangeOutcome {
    member.propose_conf_change(change).unwrap()
}

/// Proposes a change, lets all members acknowledge it, and applies it.
fn change(leader: &mut Member, change: &AnyConfChange) {
    let outcome = propose(leader, change);
    assert!(matches!(outcome, ConfChangeOutcome::Appended(_)), "{outcome:?}");
    acknowledge_all(leader);
}

/// Feeds the leader acknowledgements from all members until its whole log is committed.
fn acknowledge_all(leader: &mut Member) {
    for _ in 0..3 {
        leader.drain();
        let members: Vec<u64> =
            leader.status().membership.members().map(|member| member.get()).collect();
        for member in members.into_iter().filter(|member| *member != 1) {
            if leader.role() == RoleKind::Leader {
                leader.acknowledge(member);
            }
        }
    }
    leader.drain();
}

fn replaced(outcome: ConfChangeOutcome) -> ReplaceReason {
    match outcome {
        ConfChangeOutcome::Replaced { reason, .. } => reason,
        other => {
            panic!("the membership change should have been replaced with an empty entry: {other:?}")
        }
    }
}

// Tests of single membership changes.

#[test]
fn conf_change_takes_effect_only_when_it_is_applied() {
    let mut leader = leader_of(&[1, 2, 3]);
    assert_eq!(propose(&mut leader, &one("v4")), ConfChangeOutcome::Appended(at(1, 2)));
    leader.drain();
    assert_eq!(leader.members(), "voters=(1 2 3)", "appended");
    leader.acknowledge(2);
    assert_eq!((leader.members().as_str(), leader.commit()), ("voters=(1 2 3)", 2), "committed");
    leader.drain();
    assert_eq!(leader.members(), "voters=(1 2 3 4)", "applied");
}

#[test]
fn members_can_be_added_removed_promoted_and_demoted() {
    let check = |text: &AnyConfChange, expect: &str| {
        let mut leader = leader_of(&[1, 2, 3]);
        change(&mut leader, text);
        assert_eq!(leader.members(), expect);
    };
    for form in [one, |text: &str| many(Auto, text)] {
        check(&form("v4"), "voters=(1 2 3 4)");
        check(&form("l4"), "voters=(1 2 3) learners=(4)");
        check(&form("l3"), "voters=(1 2) learners=(3)");
        check(&form("r3"), "voters=(1 2)");
        check(&form("u3"), "voters=(1 2 3)");
        check(&form("v3"), "voters=(1 2 3)");
        check(&form("r7"), "voters=(1 2 3)");
    }
}

#[test]
fn conf_change_v1_and_v2_are_appended_with_their_own_entry_kinds() {
    for (change, kind) in
        [(one("v4"), EntryKind::ConfChange), (many(Auto, "v4"), EntryKind::ConfChangeV2)]
    {
        let mut leader = leader_of(&[1, 2, 3]);
        propose(&mut leader, &change);
        let ready = leader.take_ready();
        let (entry, plain) = (ready.entries.last().unwrap(), conf_entry(1, 2, &change));
        assert_eq!((entry.position(), entry.kind), (plain.position(), kind));
        // The entry's data has two parts: the encoded change, then the group's previous membership.
        // See `src/founding.rs`.
        assert!(entry.data.starts_with(&plain.data));
        assert_eq!(raftcore::wire::decode_conf_change(entry), Ok(Some(change)));
        leader.handle(ready);
    }
}

#[test]
fn a_conf_change_becomes_an_empty_entry_while_an_earlier_one_is_unapplied() {
    let mut leader = leader_of(&[1, 2, 3]);
    propose(&mut leader, &one("v4"));
    let outcome = propose(&mut leader, &one("v5"));
    // The second membership change is replaced with an empty entry. Detects mutant 21 in
    // `tests/mutants`.
    let pending = ReplaceReason::Pending { at: at(1, 2).index, applied: at(1, 1).index };
    assert_eq!(replaced(outcome), pending);
    let ready = leader.take_ready();
    let last = ready.entries.last().unwrap();
    assert_eq!((last.kind, last.data.len(), last.index.0), (EntryKind::Normal, 0, 3));
    leader.handle(ready);
    assert_eq!(leader.metrics().conf_changes_replaced, 1);
    acknowledge_all(&mut leader);
    assert_eq!(leader.members(), "voters=(1 2 3 4)");
    change(&mut leader, &one("v5"));
    assert_eq!(leader.members(), "voters=(1 2 3 4 5)");
}

#[test]
fn only_the_first_conf_change_in_a_proposal_is_accepted() {
    let mut leader = leader_of(&[1, 2, 3]);
    let all: raftcore::Entries =
        [one("v4"), one("v5")].iter().map(|change| conf_entry(0, 0, change)).collect();
    leader.step(crate::support::message(2, 1, 0, Body::Propose(all))).unwrap();
    let ready = leader.take_ready();
    let kinds: Vec<EntryKind> = ready.entries.iter().map(|entry| entry.kind).collect();
    assert_eq!(kinds, [EntryKind::ConfChange, EntryKind::Normal]);
    leader.handle(ready);
}

#[test]
fn new_leader_accepts_no_conf_change_until_its_inherited_log_is_applied() {
    let mut leader = Member::with_log(1, &[1, 2, 3], &[1, 1], 0);
    leader.become_leader();
    // The new leader has not applied the entries that it inherited, and must assume that one of
    // them is a membership change. This check detects mutant 23 in `tests/mutants`.
    let pending = ReplaceReason::Pending { at: at(1, 2).index, applied: at(0, 0).index };
    assert_eq!(replaced(propose(&mut leader, &one("v4"))), pending);
    acknowledge_all(&mut leader);
    change(&mut leader, &one("v4"));
    assert_eq!(leader.members(), "voters=(1 2 3 4)");
}

#[test]
fn uncommitted_conf_change_of_an_earlier_leader_blocks_a_new_conf_change() {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.step(append_one(2, 1, (0, 0), conf_entry(1, 1, &one("v4")), 0)).unwrap();
    leader.drain();
    leader.become_leader();
    assert!(matches!(replaced(propose(&mut leader, &one("r3"))), ReplaceReason::Pending { .. }));
    acknowledge_all(&mut leader);
    assert_eq!(leader.members(), "voters=(1 2 3 4)");
}

#[test]
fn new_member_gets_an_append_without_waiting_for_a_heartbeat() {
    let mut leader = leader_of(&[1, 2, 3]);
    propose(&mut leader, &one("v4"));
    leader.drain();
    leader.acknowledge(2);
    let sent = leader.drain();
    let to_4 = sent.iter().filter(|m| m.to == id(4)).map(crate::support::text);
    let expected =
        vec!["1->4 MsgApp Term:1 Log:1/1 Commit:2 Entries:[1/2 EntryConfChange v4]".to_string()];
    assert_eq!(to_4.collect::<Vec<_>>(), expected);
    assert_eq!(leader.progress_of(4), "StateProbe match=0 next=2 paused");
}

#[test]
fn new_member_counts_as_active_until_the_next_quorum_check() {
    let mut leader = Member::with(1, &[1], |c| c.check_quorum = true);
    leader.become_leader();
    leader.propose_conf_change(&one("v2")).unwrap();
    leader.drain();
    assert_eq!(leader.members(), "voters=(1 2)");
    leader.tick_times(10);
    assert_eq!(leader.role(), RoleKind::Leader);
    leader.tick_times(10);
    assert_eq!(leader.role(), RoleKind::Follower);
}

#[test]
fn removing_a_member_can_commit_pending_entries() {
    let mut leader = leader_of(&[1, 2]);
    propose(&mut leader, &one("r2"));
    leader.drain();
    leader.propose("waits").unwrap();
    leader.drain();
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    // The entry at index 2 removes member 2. Once it is applied, the leader is the only voter and
    // commits index 3 alone.
    leader.drain();
    assert_eq!((leader.members().as_str(), leader.commit()), ("voters=(1)", 3));
    assert_eq!(leader.payloads(), ["waits"]);
}

#[test]
fn responses_from_a_removed_member_are_refused() {
    let mut leader = leader_of(&[1, 2, 3]);
    change(&mut leader, &one("r3"));
    let before = fingerprint(&leader);
    for message in [accepted(3, 1, 1, 2), heartbeat_response(3, 1, 1, b"")] {
        assert_eq!(leader.step(message), Err(Error::Refused(Refusal::NotAMember(id(3)))));
    }
    assert_eq!(fingerprint(&leader), before);
    leader.propose("x").unwrap();
    assert!(leader.drain().iter().all(|m| m.to != id(3)));
}

#[test]
fn removed_and_readded_member_gets_fresh_progress() {
    for readd in ["r3 v3", "r3 l3"] {
        let mut leader = leader_of(&[1, 2, 3]);
        change(&mut leader, &one("r3"));
        leader.apply_conf_change(&change_v2(Auto, &readd[3..])).unwrap();
        // The leader must not keep the member's progress from before the removal. Detects mutant 55
        // in `tests/mutants`.
        let progress = leader.progress_of(3);
        assert!(progress.starts_with("StateProbe match=0 next=2"), "{progress}");
    }
    // Remove a member and add it again in one joint change. If the member is a learner, the leader
    // resets its `Progress`. If it is a voter, the leader keeps its `Progress`, because the member
    // stays among the outgoing voters.
    let mut leader = leader_of(&[1, 2, 3]);
    change(&mut leader, &one("l4"));
    leader.acknowledge(4);
    assert_eq!(leader.match_of(4), 2);
    leader.apply_conf_change(&change_v2(JointExplicit, "r4 l4")).unwrap();
    assert_eq!(leader.match_of(4), 0);
    let mut leader = leader_of(&[1, 2, 3]);
    leader.apply_conf_change(&change_v2(JointExplicit, "r3 v3")).unwrap();
    assert_eq!(leader.match_of(3), 1);
}

#[test]
fn applying_a_change_twice_is_harmless() {
    for (first, members) in [("v4", "voters=(1 2 3 4)"), ("r3", "voters=(1 2)")] {
        let mut leader = leader_of(&[1, 2, 3]);
        change(&mut leader, &one(first));
        let before = fingerprint(&leader);
        let again = leader.apply_conf_change(&change_v2(Auto, first)).unwrap();
        assert_eq!((again.skipped, leader.members().as_str()), (None, members));
        leader.drain();
        assert_eq!(fingerprint(&leader), before);
    }
}

#[test]
fn application_vetoes_a_conf_change_by_not_applying_it() {
    let mut leader = leader_of(&[1, 2, 3]);
    leader.veto = true;
    change(&mut leader, &one("r3"));
    assert_eq!(leader.members(), "voters=(1 2 3)");
    // The vetoed change is no longer pending, so the next change is accepted.
    leader.veto = false;
    change(&mut leader, &one("v4"));
    assert_eq!(leader.members(), "voters=(1 2 3 4)");
}

#[test]
fn conf_change_for_node_id_zero_leaves_the_membership_unchanged() {
    let mut leader = leader_of(&[1, 2, 3]);
    change(&mut leader, &many(Auto, "v0"));
    assert_eq!(leader.members(), "voters=(1 2 3)");
    change(&mut leader, &one("r0"));
    assert_eq!(leader.members(), "voters=(1 2 3)");
    assert!(leader.skipped.is_empty());
}

// Tests of changes that affect the leader.

#[test]
fn a_leader_that_removes_or_demotes_itself_steps_down() {
    for text in ["r1", "l1"] {
        let mut leader = Member::with(1, &[1, 2, 3], |c| c.step_down_on_removal = true);
        leader.lead_all();
        propose(&mut leader, &one(text));
        leader.drain();
        leader.acknowledge(2);
        leader.drain();
        assert_eq!((leader.role(), leader.leader()), (RoleKind::Follower, None), "{text}");
        leader.tick_times(100);
        assert_eq!(
            leader.role(),
            RoleKind::Follower,
            "a removed or demoted leader must not campaign"
        );
    }
}

#[test]
fn removed_leader_that_stays_leader_does_not_count_itself_in_the_quorum() {
    let mut leader = Member::with(1, &[1, 2, 3], |c| c.step_down_on_removal = false);
    leader.lead_all();
    leader.propose_conf_change(&one("r1")).unwrap();
    leader.propose("before").unwrap();
    leader.drain();
    leader.acknowledge(2);
    leader.drain();
    assert_eq!((leader.role(), leader.members().as_str()), (RoleKind::Leader, "voters=(2 3)"));
    let dropped = Err(Error::Dropped(DropReason::NotAMember));
    assert_eq!(leader.propose("x").map(|_| ()), dropped);
    assert_eq!(leader.step(proposal(2, 1, &["x"])), dropped);
    leader.tick_times(1);
    let expected =
        ["1->2 MsgHeartbeat Term:1 Log:0/0 Commit:3", "1->3 MsgHeartbeat Term:1 Log:0/0 Commit:1"];
    let heartbeats: Vec<_> =
        leader.drain().into_iter().filter(|m| m.body.kind() == MessageKind::Heartbeat).collect();
    assert_eq!(texts(&heartbeats), expected);
}

#[test]
fn group_continues_after_its_leader_is_removed() {
    let mut group = Group::with(3, |c| c.step_down_on_removal = true);
    group.elect(1);
    propose(&mut group[1], &one("r1"));
    group.settle();
    group.run(60);
    let leader = group.leader().unwrap();
    assert_ne!(leader, 1);
    group.propose(leader, "without");
    assert_eq!(group[5 - leader].payloads(), ["without"]);
    assert_eq!(group[5 - leader].members(), "voters=(2 3)");
}

// Tests of joint configurations.

#[test]
fn multi_step_change_uses_an_auto_leave_joint_configuration() {
    let mut leader = leader_of(&[1, 2, 3]);
    propose(&mut leader, &many(Auto, "v4 r3 l5"));
    leader.drain();
    leader.acknowledge(2);
    leader.drain();
    assert_eq!(leader.members(), "voters=(1 2 4)&&(1 2 3) learners=(5) autoleave");
    // The entry that leaves the joint configuration has no data, and is proposed once. Detects
    // mutant 24 in `tests/mutants`.
    assert_eq!(leader.last_index(), 3);
    let order = conf_entry(1, 3, &AnyConfChange::Many(ConfChangeV2::leave_joint()));
    assert_eq!((order.kind, order.data.len()), (EntryKind::ConfChangeV2, 0));
    let log = &leader.storage().inner;
    let stored = raftcore::Storage::entries(log, order.index, order.index.next(), u64::MAX);
    assert_eq!(stored.unwrap().first(), Some(&order));
    acknowledge_all(&mut leader);
    assert_eq!(leader.members(), "voters=(1 2 4) learners=(5)");
    assert_eq!(leader.last_index(), 3);
}

#[test]
fn transition_mode_selects_simple_auto_leave_or_explicit_joint_change() {
    let check = |transition, text: &str, expect: &str| {
        let mut leader = leader_of(&[1, 2, 3]);
        leader.apply_conf_change(&change_v2(transition, text)).unwrap();
        assert_eq!(leader.members(), expect, "{transition:?} {text}");
    };
    check(Auto, "v4", "voters=(1 2 3 4)");
    check(Auto, "l4 l5", "voters=(1 2 3)&&(1 2 3) learners=(4 5) autoleave");
    check(JointImplicit, "v4", "voters=(1 2 3 4)&&(1 2 3) autoleave");
    check(JointExplicit, "v4", "voters=(1 2 3 4)&&(1 2 3)");
    check(JointExplicit, "l3", "voters=(1 2)&&(1 2 3) learners_next=(3)");
}

#[test]
fn explicit_joint_configuration_waits_for_a_leave_joint_change() {
    let mut leader = leader_of(&[1, 2, 3]);
    change(&mut leader, &many(JointExplicit, "v4 l3"));
    let members = "voters=(1 2 4)&&(1 2 3) learners_next=(3)";
    assert_eq!((leader.members().as_str(), leader.last_index()), (members, 2));
    // A new membership change is not accepted until the joint configuration has been left.
    let outcome = propose(&mut leader, &one("v5"));
    assert_eq!(replaced(outcome), ReplaceReason::AlreadyJoint);
    acknowledge_all(&mut leader);
    change(&mut leader, &ConfChangeV2::leave_joint().into());
    assert_eq!(leader.members(), "voters=(1 2 4) learners=(3)");
    let outcome = propose(&mut leader, &ConfChangeV2::leave_joint().into());
    assert_eq!(replaced(outcome), ReplaceReason::NotJoint);
}

#[test]
fn any_conf_change_is_appended_with_validation_off() {
    let mut leader = Member::with(1, &[1, 2, 3], |c| c.validate_conf_changes = false);
    leader.lead_all();
    for change in [one("v4"), one("v5"), ConfChangeV2::leave_joint().into()] {
        let outcome = propose(&mut leader, &change);
        assert!(matches!(outcome, ConfChangeOutcome::Appended(_)), "{outcome:?}");
    }
}

#[test]
fn joint_election_needs_both_majorities() {
    // Node 1 campaigns. The voters in `granted` vote for it, and those in `refused` reject it. Node
    // 1 must then have the role `expect`.
    let check = |granted: &[u64], refused: &[u64], expect: RoleKind| {
        let mut node = Member::of(1, joint(&[1, 2, 3], &[1, 4, 5]), |_| ());
        node.campaign().unwrap();
        assert_eq!(
            node.drain().len(),
            4,
            "all incoming and outgoing voters should get a vote request"
        );
        granted.iter().for_each(|from| node.step(vote_response(*from, 1, 1, true)).unwrap());
        refused.iter().for_each(|from| node.step(vote_response(*from, 1, 1, false)).unwrap());
        assert_eq!(node.role(), expect, "{granted:?} against {refused:?}");
    };
    // A majority of only one voter set must not win the election. Detects mutants 18 and 19 in
    // `tests/mutants`.
    check(&[2, 3], &[], RoleKind::Candidate);
    check(&[4, 5], &[], RoleKind::Candidate);
    check(&[2, 4], &[], RoleKind::Leader);
    check(&[2, 3], &[4], RoleKind::Candidate);
    check(&[2, 3], &[4, 5], RoleKind::Follower);
}

#[test]
fn joint_commit_needs_both_majorities() {
    let check = |acknowledge: &[u64], committed: bool| {
        let mut leader = Member::of(1, joint(&[1, 2, 3], &[1, 4, 5]), |_| ());
        leader.become_leader();
        acknowledge.iter().for_each(|from| leader.acknowledge(*from));
        assert_eq!(leader.commit(), u64::from(committed), "{acknowledge:?}");
    };
    check(&[2, 3], false);
    check(&[4, 5], false);
    check(&[3, 4], true);
}

#[test]
fn new_leader_exits_the_joint_configuration_that_its_predecessor_entered() {
    let mut group = Group::new(3);
    group.elect(1);
    propose(&mut group[1], &many(JointImplicit, "l4"));
    // Run until the joint configuration is committed. Then drop all messages in flight, so that
    // only node 1 has the entry that leaves the joint configuration.
    group.settle_until(|group| group[2].members().contains("&&"));
    group.wire.clear();
    group.isolate(1);
    group.run(60);
    let leader = group.leader().unwrap();
    assert_ne!(leader, 1);
    assert_eq!(group[leader].members(), "voters=(1 2 3) learners=(4)");
}

#[test]
fn auto_leave_is_retried_after_an_aborted_transfer() {
    let mut leader = leader_of(&[1, 2, 3]);
    propose(&mut leader, &many(JointImplicit, "l3"));
    leader.drain();
    leader.step(transfer_request(2, 1, 1)).unwrap();
    leader.acknowledge(2);
    leader.drain();
    // A leader proposes nothing during a transfer, not even to leave a joint configuration.
    assert!(leader.members().contains("autoleave"));
    assert_eq!((leader.last_index(), leader.commit()), (2, 2));
    leader.tick_times(10);
    leader.propose("x").unwrap();
    acknowledge_all(&mut leader);
    assert_eq!(leader.members(), "voters=(1 2) learners=(3)");
}

#[test]
fn auto_leave_is_proposed_only_once() {
    // The leader applies one entry per Ready, and normal entries follow the membership change. None
    // of them may trigger a second leave-joint proposal.
    let mut leader = Member::with(1, &[1, 2, 3], |c| c.max_committed_bytes_per_ready = 1);
    leader.lead_all();
    propose(&mut leader, &many(JointImplicit, "l3"));
    for _ in 0..4 {
        leader.propose("x").unwrap();
    }
    leader.drain();
    leader.acknowledge(2);
    leader.drain();
    // The log has the membership change at index 2, four normal entries, and exactly one
    // leave-joint entry. Detects mutant 24 in `tests/mutants`.
    assert_eq!((leader.commit(), leader.last_index()), (6, 7));
    acknowledge_all(&mut leader);
    assert_eq!((leader.members().as_str(), leader.last_index()), ("voters=(1 2) learners=(3)", 7));
}

#[test]
fn status_reports_the_auto_leave_flag() {
    for (transition, expect) in [(JointImplicit, true), (JointExplicit, false)] {
        let mut node = leader_of(&[1, 2, 3]);
        let applied = node.apply_conf_change(&change_v2(transition, "v4")).unwrap();
        assert_eq!(node.status().membership.auto_leave(), expect);
        assert_eq!(applied.conf_state.auto_leave, expect);
        node.apply_conf_change(&ConfChangeV2::leave_joint()).unwrap();
        assert!(!node.status().membership.auto_leave());
    }
}

#[test]
fn voter_being_demoted_can_still_campaign_in_the_joint_configuration() {
    let members = ConfState { learners_next: vec![3], ..joint(&[1, 2], &[1, 2, 3]) };
    let mut node = Member::of(3, members, |_| ());
    node.campaign().unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
}

// Tests with followers and new members.

#[test]
fn a_change_proposed_by_a_follower_is_forwarded_and_checked_by_the_leader() {
    let mut group = Group::new(3);
    group.elect(1);
    let outcome = propose(&mut group[2], &one("v4"));
    assert_eq!(outcome, ConfChangeOutcome::Forwarded { leader: id(1) });
    propose(&mut group[3], &one("v5"));
    group.settle();
    assert_eq!(
        group[3].members(),
        "voters=(1 2 3 4)",
        "the leader should have replaced the second change with an empty entry"
    );
    // Compact the leader's log, so that the new member learns the group's initial members from a
    // snapshot.
    group[1].compact();
    group.join(Member::on(4, MemoryStorage::new(), |_| ()));
    group.run(3);
    group.assert_agreement();
    assert_eq!(
        group[4].members(),
        "voters=(1 2 3 4)",
        "the new member should learn the membership from the snapshot"
    );
}

#[test]
fn a_learner_is_promoted_and_then_elected() {
    let mut group =
        Group::of((1..=3).map(|id| Member::of(id, with_learners(&[1, 2], &[3]), |_| ())));
    group.elect(1);
    propose(&mut group[1], &one("v3"));
    group.settle();
    assert_eq!(group[3].members(), "voters=(1 2 3)");
    group.elect(3);
    group.isolate(1);
    group.propose(3, "x");
    assert_eq!(group[2].payloads(), ["x"]);
}

#[test]
fn group_adds_new_members_one_by_one_then_removes_all_old_members_at_once() {
    let mut group = Group::with(3, |c| c.step_down_on_removal = true);
    group.elect(1);
    for newcomer in 4..=6 {
        propose(&mut group[1], &one(&format!("v{newcomer}")));
        group.settle();
        group[1].compact();
        group.join(Member::on(newcomer, MemoryStorage::new(), |_| ()));
        group.run(3);
    }
    propose(&mut group[1], &many(Auto, "r1 r2 r3"));
    group.run(2);
    group.run(60);
    let leader = group.leader().unwrap();
    assert!(leader > 3);
    group.propose(leader, "all new");
    for member in 4..=6 {
        assert_eq!(group[member].members(), "voters=(4 5 6)");
        assert_eq!(group[member].payloads(), ["all new"]);
    }
    assert!(
        group
            .refused
            .iter()
            .all(|(_, error)| { matches!(error, Error::Refused(Refusal::NotAMember(_))) })
    );
}

#[test]
fn conf_change_older_than_a_restored_snapshot_is_ignored() {
    // The node receives a newer snapshot while the application still holds a Ready with an older
    // membership change to apply.
    let mut node = Member::new(1, &[1, 2, 3]);
    node.step(append_one(2, 1, (0, 0), conf_entry(1, 1, &one("r3")), 1)).unwrap();
    let ready = node.take_ready();
    assert_eq!(ready.committed.len(), 1);
    node.step(install(2, 1, 1, snapshot((1, 9), voters(&[1, 2, 3])))).unwrap();
    node.handle(ready);
    assert_eq!(node.members(), "voters=(1 2 3)");
    node.drain();
    assert_eq!(node.members(), "voters=(1 2 3)");
}

#[test]
fn conf_change_received_from_a_peer_is_applied_like_a_local_one() {
    let mut leader = leader_of(&[1, 2, 3]);
    leader.step(conf_proposal(2, 1, &one("v4"))).unwrap();
    acknowledge_all(&mut leader);
    assert_eq!(leader.members(), "voters=(1 2 3 4)");
    // Now check a follower. It receives the change in an append, and applies it once it is
    // committed.
    let mut follower = Member::new(2, &[1, 2, 3]);
    follower.step(append_one(1, 2, (0, 0), conf_entry(1, 1, &one("v4")), 1)).unwrap();
    follower.step(append(1, 2, 1, (1, 1), &[(1, 2)], 2)).unwrap();
    follower.drain();
    assert_eq!(follower.members(), "voters=(1 2 3 4)");
}

#[test]
fn conf_states_with_the_same_members_in_any_order_are_equivalent() {
    let one = ConfState { learners: vec![4, 5], ..joint(&[1, 2], &[2, 3]) };
    let other = ConfState { learners: vec![5, 4], ..joint(&[2, 1], &[3, 2]) };
    assert!(one.is_equivalent(&other));
    for different in [
        ConfState { auto_leave: true, ..one.clone() },
        ConfState { learners: vec![4], ..one.clone() },
        ConfState { learners_next: vec![3], ..one.clone() },
        joint(&[1, 2], &[2, 3]),
        voters(&[1, 2]),
    ] {
        assert!(!one.is_equivalent(&different), "{different:?}");
    }
}

#[test]
fn with_default_config_writes_succeed_after_the_leader_removes_itself() {
    let mut group =
        Group::with(3, |config| *config = raftcore::Config::new(config.id, config.seed));
    group.elect(1);
    propose(&mut group[1], &one("r1"));
    group.settle();
    group.run_to_leader();
    group.propose(group.leader().unwrap(), "after");
    assert_eq!([2, 3].map(|member| group[member].payloads()), [["after"]; 2]);
}
