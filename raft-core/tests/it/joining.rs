//! Tests of joining a group that was not bootstrapped: its founders read their membership from
//! their storage. No log entry lists the founders. A new member must therefore not campaign unless
//! it learns the founders in another way.

use std::sync::mpsc::{Receiver, channel};

use raftcore::{
    AnyConfChange, ConfChangeV2, Entry, Event, Index, Level, MemoryStorage, RoleKind, Storage,
    Transition, wire,
};

use crate::support::{Group, Member, id, many, one, voters};

const UNKNOWN: &str = "voters=()";

/// Creates a group of the initial members 1, 2 and 3. Member 1 leads and has committed a write.
fn founders() -> Group {
    let mut group = Group::new(3);
    group.elect(1);
    group.propose(1, "first");
    group
}

/// Starts a node with an empty storage.
fn start(group: &mut Group, joiner: u64) {
    group.join(Member::on(joiner, MemoryStorage::new(), |_| ()));
}

fn change_at(group: &mut Group, member: u64, change: &AnyConfChange) {
    group[member].propose_conf_change(change).unwrap();
    group.run(2);
}

/// Proposes a series of single-member changes at the leader, one for each word in `steps`.
fn change(group: &mut Group, steps: &str) {
    for step in steps.split(' ') {
        group.run_to_leader();
        change_at(group, group.leader().unwrap(), &one(step));
    }
}

/// Like `change`, but encodes each change before proposing it. The leader appends an encoded change
/// unmodified, without the prior membership, so the entries match the entries that earlier releases
/// and etcd's raft write.
fn change_encoded(group: &mut Group, steps: &str) {
    for step in steps.split(' ') {
        group.run_to_leader();
        let (leader, (kind, data)) =
            (group.leader().unwrap(), wire::encode_conf_change(&one(step)));
        group[leader].propose_encoded_conf_change(kind, data).unwrap();
        group.run(2);
    }
}

fn last_change(member: &Member) -> &Entry {
    member.applied.iter().rfind(|entry| entry.is_conf_change()).unwrap()
}

/// Returns a channel that receives the member's future events of level `Error`.
fn errors(member: &mut Member) -> Receiver<Event> {
    let (send, errors) = channel();
    member.set_observer(Some(Box::new(move |event| {
        if event.level() == Level::Error {
            drop(send.send(event.clone()));
        }
    })));
    errors
}

/// Whether any of these members campaigns while they are partitioned from the rest.
fn campaigns_apart(group: &mut Group, apart: &[u64]) -> bool {
    group.members.retain(|member, _| apart.contains(member));
    group.run(50);
    group.members.values().any(|member| member.role() != RoleKind::Follower)
}

// The following tests cover the prior-membership field. The leader adds this field to a membership
// change entry, to record the membership before the change.

#[test]
fn new_member_has_the_leaders_membership_after_each_kind_of_conf_change() {
    let explicit = many(Transition::JointExplicit, "v4 r3");
    for change in [one("v4"), one("l4"), many(Transition::Auto, "v4 v5"), explicit] {
        for (decodes, is_async) in [(false, false), (true, false), (false, true), (true, true)] {
            let mut group = founders();
            group.join(Member::on(4, MemoryStorage::new(), |c| c.async_storage_writes = is_async));
            group[4].decodes = decodes;
            let errors = errors(&mut group[4]);
            change_at(&mut group, 1, &change);
            assert_eq!(group[4].members(), group[1].members(), "{change:?}");
            assert_eq!(errors.try_iter().collect::<Vec<_>>(), []);
        }
    }
}

#[test]
fn partitioned_new_member_does_not_elect_itself() {
    let mut group = founders();
    start(&mut group, 4);
    change(&mut group, "v4");
    group.isolate(4);
    group.run(50);
    assert_ne!(group[4].role(), RoleKind::Leader);
}

#[test]
fn members_added_in_a_joint_change_elect_a_leader_after_the_initial_members_leave() {
    let mut group = founders();
    for joiner in [4, 5] {
        start(&mut group, joiner);
    }
    change_at(&mut group, 1, &many(Transition::Auto, "v4 v5"));
    change(&mut group, "r3 r2 r1");
    group.members.retain(|member, _| *member > 3);
    group.run_to_leader();
    assert_eq!(group[5].members(), "voters=(4 5)");
}

#[test]
fn new_member_learns_the_membership_from_a_change_proposed_by_a_follower() {
    let mut group = founders();
    start(&mut group, 4);
    change_at(&mut group, 2, &one("v4"));
    assert_eq!(group[4].members(), "voters=(1 2 3 4)");
}

#[test]
fn new_member_recovers_the_membership_after_each_kind_of_restart() {
    for (applied, membership_index) in [(0, None), (2, None), (3, None), (3, Some(0)), (2, Some(2))]
    {
        let mut group = founders();
        start(&mut group, 4);
        change(&mut group, "v4");
        group[4].config.applied = Index(applied);
        group[4].config.membership_index = membership_index.map(Index);
        group[4].restart();
        group[4].drain();
        assert_eq!(group[4].members(), "voters=(1 2 3 4)", "{applied} {membership_index:?}");
    }
}

#[test]
fn joiner_learns_the_membership_even_if_an_earlier_change_was_vetoed() {
    let mut group = founders();
    group.members.values_mut().for_each(|member| member.veto = true);
    change(&mut group, "v9");
    group.members.values_mut().for_each(|member| member.veto = false);
    change(&mut group, "v4");
    let mut joiner = Member::on(4, MemoryStorage::new(), |_| ());
    (joiner.veto, joiner.decodes) = (true, true);
    group.join(joiner);
    group.run(2);
    group[4].apply_conf_change(&one("v4").into()).unwrap();
    assert_eq!(group[4].members(), "voters=(1 2 3 4)");
}

#[test]
fn snapshot_created_without_a_conf_state_gets_the_initial_members_from_the_log() {
    let mut group = founders();
    start(&mut group, 4);
    change(&mut group, "v4");
    let snapshot = group[4].storage_mut().inner.create_snapshot(Index(3), None, "").unwrap();
    assert_eq!(snapshot.conf_state, voters(&[1, 2, 3, 4]));
}

#[test]
fn new_member_learns_the_membership_from_the_log_after_a_leader_change() {
    let mut group = founders();
    group[1].compact();
    change(&mut group, "v4");
    group.members.remove(&1);
    start(&mut group, 4);
    group.elect(2);
    assert_eq!((group[4].restored.len(), group[4].members()), (0, "voters=(1 2 3 4)".into()));
}

#[test]
fn new_member_with_a_wrong_member_list_adopts_the_leaders_membership() {
    for list in [&[1, 2, 3][..], &[1, 2, 3, 4], &[1, 4], &[1, 2, 3, 4, 5]] {
        let mut group = founders();
        group.join(Member::new(4, list));
        change(&mut group, "v4");
        assert_eq!(group[4].members(), "voters=(1 2 3 4)", "{list:?}");
    }
}

#[test]
fn node_with_wrong_initial_members_reports_an_error_at_the_next_conf_change() {
    let mut group = founders();
    group.join(Member::new(3, &[1, 3]));
    let errors = errors(&mut group[3]);
    group.elect(2);
    change(&mut group, "u1");
    let errors: Vec<String> = errors.try_iter().map(|error| error.to_string()).collect();
    let expected = "this node has voters=(1 3) after the membership change at index 4, but the \
        leader had voters=(1 2 3): the group can split. Compare the membership on all members, and \
        replace each member whose membership is wrong";
    assert_eq!(errors, [expected]);
}

#[test]
fn replaying_the_log_over_a_newer_stored_membership_emits_no_error() {
    let mut group = founders();
    change(&mut group, "l4 l5");
    let later = group[2].status().membership.to_conf_state();
    group[2].storage_mut().inner.set_conf_state(later);
    group[2].restart();
    let errors = errors(&mut group[2]);
    group.run(2);
    assert_eq!((errors.try_iter().count(), group[2].members()), (0, group[1].members()));
}

#[test]
fn leave_joint_entry_does_not_record_the_previous_membership() {
    let mut group = founders();
    change_at(&mut group, 1, &many(Transition::JointExplicit, "l4"));
    change_at(&mut group, 2, &ConfChangeV2::leave_joint().into());
    assert_eq!(last_change(&group[1]).data, "");
}

#[test]
fn joiner_ignores_a_membership_that_another_group_recorded() {
    let mut other = Group::of([Member::new(7, &[7])]);
    other.elect(7);
    change_at(&mut other, 7, &one("l4"));
    let Entry { kind, data, .. } = last_change(&other[7]).clone();
    let mut group = founders();
    start(&mut group, 4);
    group[1].propose_encoded_conf_change(kind, data).unwrap();
    group.run(2);
    assert_eq!(group[4].members(), UNKNOWN);
}

// A membership change entry normally records the membership that preceded the change. The following
// tests use entries without that record. Such entries come from changes that were proposed in
// encoded form, and from the logs of earlier releases.

/// Returns a group in which members 4 and 5 do not know the initial members. Members 4 and 5 are
/// added by changes that are proposed in encoded form, so their entries do not record the
/// membership before the change.
fn with_joiners_lacking_founders() -> Group {
    let mut group = founders();
    for joiner in [4, 5] {
        start(&mut group, joiner);
    }
    change_encoded(&mut group, "v4 v5");
    group
}

#[test]
fn encoded_conf_change_proposed_on_a_leader_or_follower_is_appended_unmodified() {
    // A proposer can append an empty field (the bytes 0x7a 0x00) to an encoded change. That field
    // asks the leader to record the membership from before the change. In this test the change's
    // context ends with the same two bytes, and the leader must not mistake them for the field.
    let change = ConfChangeV2 { context: b"\x7a\x00"[..].into(), ..one("l4").into() };
    let (kind, data) = wire::encode_conf_change(&change.into());
    for member in [1, 2] {
        let mut group = founders();
        group[member].propose_encoded_conf_change(kind, data.clone()).unwrap();
        group.run(2);
        assert_eq!(last_change(&group[3]).data, data);
    }
}

#[test]
fn joiner_does_not_campaign_while_it_does_not_know_the_members() {
    for steps in ["v4 v5", "l4 v4 l5 v5", "v9 r9 v4 v5", "v4 v5 r3"] {
        for decodes in [false, true] {
            let mut group = founders();
            for joiner in [4, 5] {
                start(&mut group, joiner);
                group[joiner].decodes = decodes;
            }
            let errors = [4, 5].map(|joiner| errors(&mut group[joiner]));
            change_encoded(&mut group, steps);
            group.propose(1, "second");
            for (joiner, errors) in [4, 5].into_iter().zip(errors) {
                assert_eq!(group[joiner].members(), UNKNOWN, "{steps}");
                assert_eq!(group[joiner].payloads(), ["first", "second"]);
                assert_eq!(errors.try_recv(), Ok(Event::MembershipUnknown));
                group[joiner].restart();
            }
            assert!(!campaigns_apart(&mut group, &[4, 5]), "{steps}");
        }
    }
}

#[test]
fn new_member_with_unknown_membership_votes_but_refuses_a_leadership_transfer() {
    let mut group = founders();
    start(&mut group, 4);
    change_encoded(&mut group, "v4");
    group[1].transfer_leader(id(4)).unwrap();
    group.settle();
    assert_eq!(group.leader(), Some(1));
    group.members.remove(&1);
    group.elect(2);
}

#[test]
fn joiner_creates_snapshots_without_members_until_it_knows_them_all() {
    let mut group = founders();
    start(&mut group, 4);
    change_encoded(&mut group, "v4");
    let storage = &mut group[4].storage_mut().inner;
    assert_eq!(storage.create_snapshot(Index(3), None, "").unwrap().conf_state, voters(&[]));
    storage.compact(Index(3)).unwrap();
    group[4].restart();
    let errors = errors(&mut group[4]);
    assert!(!campaigns_apart(&mut group, &[4]));
    assert_eq!(errors.try_recv(), Ok(Event::MembershipUnknown));
}

#[test]
fn joiner_learns_the_initial_members_from_its_storage_or_an_update_node_entry() {
    let mut group = with_joiners_lacking_founders();
    group[4].storage_mut().inner.set_conf_state(voters(&[1, 2, 3]));
    group[4].restart();
    group.settle();
    assert_eq!(group[4].members(), "voters=(1 2 3 4 5)");
    change(&mut group, "u1");
    assert_eq!(group[5].members(), "voters=(1 2 3 4 5)");
}

#[test]
fn joiner_detects_missing_founders_when_the_leader_is_no_founder() {
    let mut group = founders();
    group.join(Member::new(4, &[1, 2, 3]));
    change_encoded(&mut group, "v4");
    group.elect(4);
    let (send, events) = channel();
    group[4].set_observer(Some(Box::new(move |event| drop(send.send(event.to_string())))));
    start(&mut group, 5);
    start(&mut group, 6);
    let errors = errors(&mut group[5]);
    change_encoded(&mut group, "v5 v6");
    assert_eq!((errors.try_recv(), &group.refused[..]), (Ok(Event::MembershipUnknown), &[][..]));
    assert!(
        events
            .try_iter()
            .any(|it| it.starts_with("the log sent to node 5 does not list the founders"))
    );
    group.members.values_mut().for_each(Member::restart);
    assert!(!campaigns_apart(&mut group, &[5, 6]));
}

/// Restarts a member without a vote in its hard state, as if an earlier release had written its
/// storage.
fn restart_without_vote(member: &mut Member) {
    let storage = &mut member.storage_mut().inner;
    storage.set_hard_state(raftcore::HardState { vote: None, ..storage.hard_state() });
    member.restart();
    member.drain();
}

#[test]
fn upgraded_joiner_discards_its_incomplete_membership_when_it_hears_from_a_leader() {
    let mut group = with_joiners_lacking_founders();
    for joiner in [4, 5] {
        restart_without_vote(&mut group[joiner]);
    }
    assert_eq!([4, 5].map(|joiner| group[joiner].members()), [UNKNOWN, "voters=(4 5)"]);
    let errors = errors(&mut group[5]);
    group.run(1);
    assert_eq!(errors.try_recv(), Ok(Event::MembershipUnknown));
    group[5].restart();
    assert!(!campaigns_apart(&mut group, &[4, 5]));
}

#[test]
fn upgraded_joiners_do_not_campaign_without_knowing_the_founders() {
    let mut group = with_joiners_lacking_founders();
    group.members.values_mut().for_each(restart_without_vote);
    let errors = errors(&mut group[5]);
    assert!(!campaigns_apart(&mut group, &[4, 5]));
    assert_eq!(errors.try_recv(), Ok(Event::MembershipUnknown));
}

#[test]
fn log_replay_in_small_batches_never_yields_a_partial_membership() {
    let mut group = with_joiners_lacking_founders();
    group.elect(2);
    group[5].config.max_committed_bytes_per_ready = 1;
    group[5].restart();
    while let Some(ready) = group[5].ready().unwrap() {
        group[5].handle(ready);
        assert_eq!(group[5].members(), UNKNOWN);
    }
}

#[test]
fn reapplied_conf_changes_are_not_mistaken_for_the_initial_membership() {
    let mut group = with_joiners_lacking_founders();
    for step in ["v4", "v5"] {
        group[5].apply_conf_change(&one(step).into()).unwrap();
    }
    assert_eq!(group[5].members(), UNKNOWN);
}

#[test]
fn snapshot_lists_no_members_if_the_membership_at_its_index_is_unknown() {
    let mut group = with_joiners_lacking_founders();
    change(&mut group, "u1");
    let storage = &mut group[4].storage_mut().inner;
    assert_eq!(storage.create_snapshot(Index(4), None, "").unwrap().conf_state, voters(&[]));
    let cured = storage.create_snapshot(Index(5), None, "").unwrap();
    assert_eq!(cured.conf_state, voters(&[1, 2, 3, 4, 5]));
}

/// Returns a group with the initial members 1 to 3, led by member 4, which joined later. Before
/// member 4 was added, redundant membership changes added members 1 to 3 again. So the log has an
/// entry that adds each of the four members.
fn added_again_and_led_by_a_joiner() -> Group {
    let mut group = founders();
    start(&mut group, 4);
    change_encoded(&mut group, "v1 v2 v3 v4");
    group.elect(4);
    group
}

#[test]
fn joiner_learns_members_one_by_one_if_the_log_adds_them_all() {
    let mut group = added_again_and_led_by_a_joiner();
    group.join(Member::on(5, MemoryStorage::new(), |c| c.max_committed_bytes_per_ready = 1));
    let (send, memberships) = channel();
    group[5].set_observer(Some(Box::new(move |event| {
        if let Event::MembershipChanged { membership } = event {
            drop(send.send(membership.clone()));
        }
    })));
    change_encoded(&mut group, "v5");
    let expected = ["1", "1 2", "1 2 3", "1 2 3 4", "1 2 3 4 5"].map(|it| format!("voters=({it})"));
    assert_eq!(memberships.try_iter().collect::<Vec<_>>(), expected);
}

#[test]
fn lagging_joiner_accepts_a_leader_that_joined_in_its_absence() {
    let mut group = added_again_and_led_by_a_joiner();
    group.elect(1);
    start(&mut group, 5);
    let errors = errors(&mut group[4]);
    group.isolate(4);
    change_encoded(&mut group, "v5");
    group.elect(5);
    group.heal();
    group.run(3);
    assert_eq!((errors.try_iter().count(), group[4].members()), (0, group[5].members()));
}

#[test]
fn new_members_elect_a_leader_while_the_readded_initial_member_is_down() {
    let mut group = Group::new(1);
    group.elect(1);
    start(&mut group, 2);
    start(&mut group, 3);
    change_encoded(&mut group, "v1 v2 v3");
    group.members.remove(&1);
    group.members.values_mut().for_each(Member::restart);
    group.run_to_leader();
}

#[test]
fn founder_that_the_log_adds_can_lead_after_a_restart() {
    for applied in [0, 2] {
        let mut group = Group::of([Member::on(1, MemoryStorage::new(), |_| ())]);
        group[1].apply_conf_change(&one("v1").into()).unwrap();
        change_encoded(&mut group, "v1");
        group[1].config.applied = Index(applied);
        group[1].restart();
        group.run_to_leader();
    }
}

#[test]
fn joiner_can_lead_even_if_the_log_adds_it_before_the_founders() {
    let mut group = founders();
    start(&mut group, 4);
    change_encoded(&mut group, "l4 v1 v2 v3 v4 r3 r2 r1");
    group.members.retain(|member, _| *member == 4);
    restart_without_vote(&mut group[4]);
    group.run_to_leader();
}

#[test]
fn joiners_elect_a_leader_after_founders_listed_in_the_log_leave() {
    for (decodes, is_old) in [(false, false), (true, false), (false, true), (true, true)] {
        let mut group = founders();
        for joiner in [4, 5] {
            start(&mut group, joiner);
            group[joiner].decodes = decodes;
        }
        let errors = errors(&mut group[4]);
        change_encoded(&mut group, "v3 v2 v1 v4 l5 v5");
        assert_eq!(group[4].members(), "voters=(1 2 3 4 5)");
        change_encoded(&mut group, "r3 r2 r1");
        assert_eq!(errors.try_iter().collect::<Vec<_>>(), []);
        group.members.retain(|member, _| *member > 3);
        let restart = if is_old { restart_without_vote } else { Member::restart };
        group.members.values_mut().for_each(restart);
        group.run_to_leader();
        assert_eq!(group[4].members(), "voters=(4 5)");
    }
}

#[test]
fn joiners_given_the_initial_members_elect_a_leader_after_those_members_leave() {
    let mut group = founders();
    for joiner in [4, 5] {
        group.join(Member::new(joiner, &[1, 2, 3]));
    }
    change_encoded(&mut group, "v4 v5 r3 r2 r1");
    group.members.retain(|member, _| *member > 3);
    group.members.values_mut().for_each(Member::restart);
    group.run_to_leader();
    assert_eq!(group[4].members(), "voters=(4 5)");
}

/// The Go binding's `Node` may take a Ready before the application's first call. To imitate that,
/// this test takes a Ready before it applies the changes that add the initial members.
#[test]
fn joiners_elect_a_leader_if_the_application_declares_founders_at_startup() {
    let apply_founders = |member: &mut Member| {
        let ready = member.ready().unwrap();
        for founder in ["v1", "v2", "v3"] {
            member.apply_conf_change(&one(founder).into()).unwrap();
        }
        member.decodes = true;
        ready.map(|ready| member.handle(ready));
    };
    for steps in ["v4 v5 r3 r2 r1", "v1 v2 v3 v4 v5 r3 r2 r1"] {
        let mut group = Group::of((1..=5).map(|n| Member::on(n, MemoryStorage::new(), |_| ())));
        group.members.values_mut().for_each(apply_founders);
        change_encoded(&mut group, steps);
        for member in group.members.values_mut() {
            member.restart();
            apply_founders(member);
            assert!(member.members().ends_with("4 5)"), "{steps}: {}", member.members());
        }
        group.members.retain(|member, _| *member > 3);
        group.run_to_leader();
    }
}

// Recovery of a lost quorum.

fn recover(group: &mut Group, survivor: u64) {
    group.members.retain(|member, _| *member == survivor);
    group[survivor].restart();
    group[survivor].recover_lost_quorum().unwrap();
    group.run_to_leader();
    assert_eq!(group[survivor].members(), format!("voters=({survivor})"));
}

#[test]
fn lost_quorum_recovery_works_on_any_survivor_and_new_members_learn_the_result() {
    for change in [change, change_encoded] {
        for (steps, survivor) in [("u1", 2), ("v4", 2), ("v4", 4), ("l4", 4), ("v5 v4", 4)] {
            let mut group = founders();
            for joiner in [4, 5] {
                start(&mut group, joiner);
            }
            change(&mut group, steps);
            recover(&mut group, survivor);
            start(&mut group, 6);
            change_encoded(&mut group, "v6");
            group[survivor].restart();
            group.run_to_leader();
            let expected = format!("voters=({survivor} 6)");
            assert_eq!([survivor, 6].map(|n| group[n].members()), [&*expected; 2], "{steps}");
        }
    }
}

#[test]
fn second_lost_quorum_recovery_does_nothing_once_the_new_membership_is_stored() {
    let mut group = founders();
    recover(&mut group, 1);
    group[1].storage_mut().inner.set_conf_state(voters(&[1]));
    group[1].restart();
    let last = group[1].last_index();
    group[1].recover_lost_quorum().unwrap();
    assert_eq!(group[1].last_index(), last);
}

#[test]
fn quorum_recovery_entry_at_index_one_is_not_mistaken_for_a_bootstrap_entry() {
    let mut group = Group::new(3);
    recover(&mut group, 1);
    start(&mut group, 4);
    change_encoded(&mut group, "v4");
    assert_eq!(group[4].storage().first_index(), Ok(Index(1)));
    assert_eq!(group[4].members(), "voters=(1 4)");
}

#[test]
fn lost_quorum_recovery_works_with_a_compacted_log_and_unknown_membership() {
    let mut group = with_joiners_lacking_founders();
    group[4].compact();
    recover(&mut group, 4);
}
