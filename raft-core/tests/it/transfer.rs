//! Leadership transfer (thesis, section 3.10).

use raftcore::{Body, Config, DropReason, Error, MessageKind, Misuse, RoleKind, Transition};

use crate::support::{
    Group, Member, accepted, append, change_v2, fingerprint, heartbeat, id, message, texts,
    timeout_now, transfer_request, vote, with_learners,
};

fn leader_of_three() -> Member {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.lead_all();
    leader
}

fn with_leases(config: &mut Config) {
    config.check_quorum = true;
    config.pre_vote = true;
}

#[test]
fn up_to_date_transfer_target_gets_timeout_now_immediately() {
    let mut leader = leader_of_three();
    leader.transfer_leader(id(2)).unwrap();
    assert_eq!(texts(&leader.drain()), ["1->2 MsgTimeoutNow Term:1 Log:0/0"]);
    assert_eq!(leader.status().transferring_to, Some(id(2)));
    assert_eq!(
        leader.role(),
        RoleKind::Leader,
        "the old leader must stay leader until another member is elected"
    );
}

#[test]
fn lagging_transfer_target_is_caught_up_first() {
    let mut leader = Member::new(1, &[1, 2, 3]);
    leader.lead_all();
    leader.propose("x").unwrap();
    leader.drain();
    leader.report_unreachable(id(2)).unwrap();
    leader.transfer_leader(id(2)).unwrap();
    // The leader must send the missing entry first. An immediate transfer would elect a member with
    // an incomplete log, or no leader at all. Detects mutant 47 in `tests/mutants`.
    let expected = r#"1->2 MsgApp Term:1 Log:1/1 Commit:1 Entries:[1/2 EntryNormal "x"]"#;
    assert_eq!(texts(&leader.drain()), [expected]);
    leader.step(accepted(2, 1, 1, 1)).unwrap();
    let sent = leader.drain();
    assert!(sent.iter().all(|m| m.body.kind() != MessageKind::TimeoutNow), "{:?}", texts(&sent));
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    assert!(texts(&leader.drain()).contains(&"1->2 MsgTimeoutNow Term:1 Log:0/0".to_string()));
}

#[test]
fn timeout_now_starts_an_election_without_a_pre_vote() {
    let mut target = Member::with(2, &[1, 2, 3], with_leases);
    target.step(heartbeat(1, 2, 1, 0)).unwrap();
    target.drain();
    target.step(timeout_now(1, 2, 1)).unwrap();
    assert_eq!((target.role(), target.term()), (RoleKind::Candidate, 2));
    let sent = target.drain();
    let transfers = |m: &&raftcore::Message| matches!(&m.body, Body::Vote(v) if v.transfer);
    assert_eq!(sent.iter().filter(transfers).count(), 2, "{:?}", texts(&sent));
}

#[test]
fn leadership_transfer_works_with_leases() {
    let mut group = Group::with(3, with_leases);
    group.elect(1);
    group[1].transfer_leader(id(2)).unwrap();
    group.settle();
    assert_eq!((group.leader(), group[1].role()), (Some(2), RoleKind::Follower));
    group.propose(2, "x");
    group[2].transfer_leader(id(1)).unwrap();
    group.settle();
    assert_eq!(group.leader(), Some(1), "and back");
    group.assert_agreement();
}

#[test]
fn follower_forwards_a_transfer_request_with_the_target_as_sender() {
    let mut follower = Member::new(3, &[1, 2, 3]);
    follower.step(heartbeat(1, 3, 1, 0)).unwrap();
    follower.drain();
    follower.transfer_leader(id(2)).unwrap();
    assert_eq!(texts(&follower.drain()), ["2->1 MsgTransferLeader Term:1 Log:0/0"]);
    follower.step(transfer_request(3, 3, 1)).unwrap();
    assert_eq!(texts(&follower.drain()), ["3->1 MsgTransferLeader Term:1 Log:0/0"]);

    let mut group = Group::new(3);
    group.elect(1);
    group[3].transfer_leader(id(2)).unwrap();
    group.settle();
    assert_eq!(group.leader(), Some(2));
}

#[test]
fn transfer_request_without_a_leader_is_dropped() {
    let mut node = Member::new(1, &[1, 2, 3]);
    assert_eq!(node.transfer_leader(id(2)), Err(Error::Dropped(DropReason::NoLeader)));
    node.campaign().unwrap();
    node.drain();
    assert_eq!(node.transfer_leader(id(2)), Err(Error::Dropped(DropReason::NoLeader)));
    // A node without a leader ignores a transfer request that arrives from a peer.
    let mut node = Member::new(1, &[1, 2, 3]);
    node.step(transfer_request(2, 1, 1)).unwrap();
    assert!(node.drain().is_empty());
    assert_eq!(node.term(), 1, "the ignored transfer request must still update the node's term");
}

#[test]
fn proposals_are_dropped_during_a_leadership_transfer() {
    let mut leader = leader_of_three();
    leader.transfer_leader(id(2)).unwrap();
    leader.drain();
    let before = fingerprint(&leader);
    let dropped = Error::Dropped(DropReason::Transferring { to: id(2) });
    // The leader must drop proposals during the transfer, or the target might never catch up.
    // Detects mutant 46 in `tests/mutants`.
    assert_eq!(leader.propose("x"), Err(dropped.clone()));
    let change = crate::support::one("v4");
    assert_eq!(leader.propose_conf_change(&change), Err(dropped.clone()));
    assert_eq!(leader.step(crate::support::proposal(3, 1, &["x"])), Err(dropped));
    assert_eq!(fingerprint(&leader), before);
    assert_eq!(leader.metrics().proposals_dropped, 3);
}

#[test]
fn transfer_is_aborted_after_an_election_timeout() {
    for check_quorum in [false, true] {
        let mut leader = Member::with(1, &[1, 2, 3], |c| c.check_quorum = check_quorum);
        leader.lead_all();
        // The timeout of a leadership transfer counts from the transfer request, so these earlier
        // ticks do not shorten it.
        leader.tick_times(7);
        leader.transfer_leader(id(2)).unwrap();
        leader.tick_times(9);
        assert_eq!(leader.status().transferring_to, Some(id(2)));
        leader.acknowledge(3);
        leader.tick_times(1);
        assert_eq!(leader.status().transferring_to, None);
        assert_eq!(leader.role(), RoleKind::Leader);
        leader.propose("x").unwrap();
    }
}

#[test]
fn transfer_to_a_dead_target_times_out_and_keeps_the_leader() {
    let mut group = Group::with(3, with_leases);
    group.elect(1);
    group.isolate(2);
    let term = group[1].term();
    group[1].transfer_leader(id(2)).unwrap();
    group.run(11);
    group.propose(1, "x");
    assert_eq!((group.leader(), group[1].term()), (Some(1), term));
}

#[test]
fn aborted_transfer_does_not_tell_the_target_to_campaign() {
    let mut leader = leader_of_three();
    leader.transfer_leader(id(2)).unwrap();
    // Take no Ready until the transfer times out, so that MsgTimeoutNow stays unsent.
    leader.tick_times(10);
    assert_eq!(leader.status().transferring_to, None);
    leader.propose("x").unwrap();
    let kinds: Vec<_> = leader.drain().iter().map(|message| message.body.kind()).collect();
    assert!(kinds.contains(&MessageKind::Append) && !kinds.contains(&MessageKind::TimeoutNow));
}

/// A leader that has applied a joint configuration during a leadership transfer to node 2.
fn transferring_in_a_joint_configuration() -> Member {
    let mut leader = leader_of_three();
    let joint = crate::support::many(Transition::JointImplicit, "v4");
    leader.propose_conf_change(&joint).unwrap();
    leader.drain();
    leader.transfer_leader(id(2)).unwrap();
    leader.acknowledge(3);
    leader.drain();
    assert!(leader.members().ends_with("autoleave"), "{}", leader.members());
    leader
}

#[test]
fn joint_configuration_is_left_after_a_transfer_times_out() {
    let mut leader = transferring_in_a_joint_configuration();
    let last = leader.last_index();
    leader.tick_times(10);
    leader.drain();
    assert_eq!(leader.status().transferring_to, None);
    assert_eq!(leader.last_index(), last + 1, "the leave-joint entry");
}

#[test]
fn joint_configuration_is_left_after_a_transfer_is_cancelled() {
    let mut leader = transferring_in_a_joint_configuration();
    let last = leader.last_index();
    leader.transfer_leader(id(1)).unwrap();
    leader.drain();
    assert_eq!(leader.status().transferring_to, None);
    assert_eq!(leader.last_index(), last + 1, "the leave-joint entry");
}

#[test]
fn second_transfer_request_replaces_the_first_only_if_the_target_differs() {
    let mut leader = leader_of_three();
    leader.transfer_leader(id(2)).unwrap();
    leader.drain();
    leader.tick_times(5);
    leader.drain();
    let before = fingerprint(&leader);
    leader.transfer_leader(id(2)).unwrap();
    assert_eq!(fingerprint(&leader), before);
    leader.tick_times(5);
    assert_eq!(leader.status().transferring_to, None, "the first transfer has timed out");

    leader.transfer_leader(id(2)).unwrap();
    leader.drain();
    leader.transfer_leader(id(3)).unwrap();
    assert_eq!(texts(&leader.drain()), ["1->3 MsgTimeoutNow Term:1 Log:0/0"]);
    assert_eq!(leader.status().transferring_to, Some(id(3)));
}

#[test]
fn transfer_to_the_leader_itself_cancels_the_current_transfer() {
    let mut leader = leader_of_three();
    leader.transfer_leader(id(1)).unwrap();
    assert!(leader.drain().is_empty());
    leader.transfer_leader(id(2)).unwrap();
    leader.drain();
    leader.transfer_leader(id(1)).unwrap();
    assert_eq!(leader.status().transferring_to, None);
    leader.propose("x").unwrap();
}

#[test]
fn transfer_to_a_learner_or_non_member_is_refused() {
    let mut leader = Member::of(1, with_learners(&[1, 2], &[3]), |_| ());
    leader.lead_all();
    let before = fingerprint(&leader);
    for nobody in [3, 9] {
        let misuse = Misuse::UnknownPeer(nobody);
        assert_eq!(leader.transfer_leader(id(nobody)), Err(misuse.into()));
        leader.step(transfer_request(nobody, 1, 1)).unwrap();
    }
    assert_eq!(fingerprint(&leader), before);
}

#[test]
fn higher_term_ends_both_the_leadership_and_the_transfer() {
    let mut leader = leader_of_three();
    leader.transfer_leader(id(2)).unwrap();
    leader.step(vote(3, 1, 2, (1, 1))).unwrap();
    assert_eq!((leader.role(), leader.status().transferring_to), (RoleKind::Follower, None));
}

#[test]
fn removing_or_demoting_the_target_cancels_the_transfer() {
    for text in ["r2", "l2"] {
        let mut leader = leader_of_three();
        leader.transfer_leader(id(2)).unwrap();
        leader.apply_conf_change(&change_v2(Transition::Auto, text)).unwrap();
        assert_eq!(leader.status().transferring_to, None, "{text}");
        leader.propose("x").unwrap();
    }
    // An outgoing voter of a joint configuration still votes, so the transfer continues.
    let mut leader = leader_of_three();
    leader.transfer_leader(id(2)).unwrap();
    leader.apply_conf_change(&change_v2(Transition::JointExplicit, "r2")).unwrap();
    assert_eq!(leader.status().transferring_to, Some(id(2)));
}

#[test]
fn timeout_now_is_ignored_by_candidates_and_leaders() {
    let mut candidate = Member::new(1, &[1, 2, 3]);
    candidate.campaign().unwrap();
    candidate.drain();
    for node in [&mut candidate, &mut leader_of_three()] {
        let before = fingerprint(node);
        node.step(timeout_now(2, 1, 1)).unwrap();
        assert_eq!(fingerprint(node), before);
    }
}

#[test]
fn transfer_target_behind_the_compacted_log_gets_a_snapshot() {
    let mut group = Group::new(3);
    group.elect(1);
    group.isolate(3);
    for _ in 0..10 {
        group.propose(1, "x");
    }
    group[1].compact();
    group.heal();
    group[1].transfer_leader(id(3)).unwrap();
    group.run(2);
    assert_eq!((group.leader(), group[3].restored.len()), (Some(3), 1));
    group.assert_agreement();
}

#[test]
fn transfer_vote_request_deposes_the_old_leader_immediately() {
    let mut leader = Member::with(1, &[1, 2, 3], with_leases);
    leader.lead_all();
    leader.transfer_leader(id(2)).unwrap();
    leader.drain();
    leader.step(crate::support::transfer_vote(2, 1, 2, (1, 1))).unwrap();
    assert_eq!(texts(&leader.drain()), ["1->2 MsgVoteResp Term:2 Log:0/0"]);
    leader.step(append(2, 1, 2, (1, 1), &[(2, 2)], 1)).unwrap();
    assert_eq!(leader.leader(), Some(2));
}

#[test]
fn transfer_request_with_a_higher_term_only_deposes_the_leader() {
    let mut leader = leader_of_three();
    leader.step(message(2, 1, 5, Body::TransferLeader)).unwrap();
    assert_eq!((leader.role(), leader.term(), leader.leader()), (RoleKind::Follower, 5, None));
    assert!(leader.drain().iter().all(|m| m.body.kind() != MessageKind::TransferLeader));
}
