//! Tests of what a node concludes about the founding of its group. They begin with misconfigured
//! groups, in which some founders are bootstrapped while others have a stored membership.

use raftcore::{
    Append, Body, ConfChangeV2, Entry, Error, HardState, Index, MemoryStorage, Peer, Refusal,
    RoleKind, Term, wire,
};

use crate::support::{
    Group, Member, at, conf_entry, entry, id, message, one, pre_vote, rejected, vote, voters,
};

fn bootstrapped(member: u64, storage: MemoryStorage, founders: &[u64]) -> Member {
    let peers: Vec<Peer> =
        founders.iter().map(|n| Peer { id: id(*n), context: "".into() }).collect();
    let mut member = Member::on(member, storage, |_| ());
    member.bootstrap(&peers).unwrap();
    member.drain();
    member
}

/// Creates a misconfigured group. Members 1 and 2 start from a stored membership and commit
/// `writes` entries in term 1. Member 3 is bootstrapped instead.
fn mixed(writes: usize) -> Group {
    let mut group = Group::of([1, 2].map(|member| Member::new(member, &[1, 2, 3])));
    group.elect(1);
    (0..writes).for_each(|_| group.propose(1, "write"));
    group.join(bootstrapped(3, MemoryStorage::new(), &[1, 2, 3]));
    group
}

#[track_caller]
fn assert_refuses(group: &Group) {
    assert_eq!(group.refused.last(), Some(&(3, Error::Refused(Refusal::MixedFounding))));
    assert_eq!((group[3].payloads().len(), group[3].last_index()), (0, 3));
}

#[test]
fn bootstrapped_node_refuses_every_leader_of_a_group_that_was_not_bootstrapped() {
    for writes in 0..5 {
        let mut group = mixed(writes);
        group.run(2);
        assert_refuses(&group);
        group.elect(2);
        group.propose(2, "later");
        assert_refuses(&group);
    }
}

#[test]
fn bootstrapped_node_refuses_entries_that_contradict_its_bootstrap_entries() {
    // Node 3 should notice that its bootstrap entries differ from the leader's first entries. With
    // two writes it cannot, so that case is left out. The leader would have an empty entry and two
    // writes, and node 3 has three bootstrap entries. Both logs would end at index 3 in term 1, so
    // they would seem to match.
    for (writes, restarts) in [(0, false), (1, true), (3, false), (4, true)] {
        let mut group = mixed(writes);
        if restarts {
            group[3].restart();
        }
        group.elect(2);
        group.run(2);
        assert_refuses(&group);
    }
}

#[test]
fn bootstrapped_node_with_a_stored_membership_refuses_after_a_restart() {
    let mut group = mixed(1);
    group[3].storage_mut().inner.set_conf_state(voters(&[1, 2, 3]));
    group[3].restart();
    group.run(2);
    assert_refuses(&group);
}

#[test]
fn bootstrapped_node_refuses_exactly_the_entries_that_its_bootstrap_rules_out() {
    // The entries of these two nodes record the membership before their change.
    let with_list = bootstrapped(1, MemoryStorage::with_conf_state(voters(&[1, 9])), &[1]);
    let mut unbootstrapped = Group::new(1);
    unbootstrapped.elect(1);
    unbootstrapped[1].propose_conf_change(&one("l2")).unwrap();
    unbootstrapped.settle();
    // A restarted node cannot tell whether all of its three bootstrap entries were stored.
    let cases = [
        (with_list.applied[0].clone(), [false, false]),
        (unbootstrapped[1].applied[1].clone(), [true, true]),
        (conf_entry(1, 2, &one("v2")), [false, false]),
        (conf_entry(1, 3, &one("v3")), [false, false]),
        (conf_entry(1, 4, &one("v4")), [true, false]),
        (entry(1, 3), [true, true]),
        (entry(2, 3), [true, true]),
        (entry(2, 4), [false, false]),
    ];
    for (entry, expected) in cases {
        let is_refused = [false, true].map(|restarts| {
            let mut member = bootstrapped(3, MemoryStorage::new(), &[1, 2, 3]);
            if restarts {
                member.restart();
            }
            let before = entry.index.0 - 1;
            let (prev, entries) = (at(before.min(1), before), entry.clone().into());
            let append = Body::Append(Append { prev, entries, commit: Index(0) });
            member.step(message(1, 3, 2, append)) == Err(Refusal::MixedFounding.into())
        });
        assert_eq!(is_refused, expected, "{entry:?}");
    }
}

#[test]
fn bootstrapped_node_does_not_campaign_after_meeting_an_unbootstrapped_leader() {
    let mut group = mixed(1);
    group.run(2);
    group.isolate(3);
    group.run(50);
    assert_eq!(group[3].role(), RoleKind::Follower);
}

#[test]
fn wrongly_bootstrapped_new_member_refuses_the_leader() {
    for list in [&[3][..], &[1, 2, 3]] {
        let mut group = Group::of([1, 2].map(|n| bootstrapped(n, MemoryStorage::new(), &[1, 2])));
        group.elect(1);
        group.join(bootstrapped(3, MemoryStorage::new(), list));
        group[1].propose_conf_change(&one("v3")).unwrap();
        group.run(2);
        assert_eq!(group.refused.last(), Some(&(3, Error::Refused(Refusal::MixedFounding))));
    }
}

#[test]
fn bootstrapped_node_takes_an_append_without_a_term_only_before_an_election() {
    let mut member = bootstrapped(3, MemoryStorage::new(), &[1, 2, 3]);
    let empty = Append { prev: at(1, 3), entries: raftcore::Entries::new(), commit: Index(3) };
    let append = |term| message(1, 3, term, Body::Append(empty.clone()));
    assert_eq!((member.step(append(0)), member.term()), (Ok(()), 1));
    member.step(append(2)).unwrap();
    let refusal = Refusal::MissingTerm(append(0).body.kind());
    assert_eq!(member.step(append(0)), Err(refusal.into()));
}

#[test]
fn bootstrap_mismatch_error_names_the_remedy() {
    let expected = "this node's bootstrap does not match the leader's log: delete this node's \
        storage. Start all founders in the same way with the same list, and do not bootstrap a \
        member that joins";
    assert_eq!(Refusal::MixedFounding.to_string(), expected);
}

#[test]
fn a_bootstrap_after_a_vote_keeps_the_term_and_the_vote() {
    let mut member = Member::on(1, MemoryStorage::new(), |_| ());
    member.step(vote(2, 1, 2, (1, 2))).unwrap();
    member.bootstrap(&[Peer { id: id(1), context: "".into() }]).unwrap();
    assert_eq!((member.term(), member.vote()), (2, Some(2)));
}

#[test]
fn bootstrapped_group_logs_conf_changes_exactly_as_proposed() {
    let mut group = Group::of([1, 2].map(|n| bootstrapped(n, MemoryStorage::new(), &[1, 2])));
    group.elect(1);
    group[2].restart();
    group.run(1);
    for (member, change) in [(1, one("l3")), (2, one("l4"))] {
        group[member].propose_conf_change(&change).unwrap();
        group.settle();
        assert_eq!(group[1].applied.last().unwrap().data, wire::encode_conf_change(&change).1);
    }
}

#[test]
fn new_member_learns_of_founders_listed_only_in_their_storage() {
    let storage = MemoryStorage::with_conf_state(voters(&[1, 2]));
    let mut group = Group::of([1, 2].map(|n| bootstrapped(n, storage.clone(), &[1])));
    group.join(Member::on(3, MemoryStorage::new(), |_| ()));
    group[3].decodes = true;
    group.elect(1);
    group[1].propose_conf_change(&one("v3")).unwrap();
    group.run(2);
    assert_eq!(group[3].members(), "voters=(1 2 3)");
}

#[test]
fn bootstrapped_leader_logs_changes_as_proposed_after_restoring_a_snapshot() {
    let founder = |n| bootstrapped(n, MemoryStorage::new(), &[1, 2, 3]);
    let mut group = Group::of([1, 2, 3].map(founder));
    group.isolate(3);
    group.elect(1);
    group[1].compact();
    group.heal();
    group.run(3);
    group.elect(3);
    group[3].propose_conf_change(&one("l4")).unwrap();
    group.settle();
    assert_eq!(group[3].restored.len(), 1);
    assert_eq!(group[3].applied.last().unwrap().data, wire::encode_conf_change(&one("l4")).1);
}

#[test]
fn restart_of_a_bootstrapped_node_reads_only_its_first_entry() {
    let mut member = bootstrapped(1, MemoryStorage::new(), &[1, 2, 3]);
    member.restart();
    assert_eq!(member.storage().reads.get(), 1);
}

#[test]
fn bootstrap_entry_gives_the_membership_even_if_no_ready_has_returned_it() {
    let mut member = Member::on(1, MemoryStorage::new(), |_| ());
    member.apply_conf_change_entry(&conf_entry(1, 1, &one("v1"))).unwrap();
    assert_eq!(member.members(), "voters=(1)");
}

/// Creates a storage with the voters `members`, and a committed log of this term. Each word of
/// `log` is an entry: `-` is a normal one, and a change does not record the membership before it.
fn stored(members: &[u64], term: u64, log: &str) -> MemoryStorage {
    let to_entry = |(index, word)| match word {
        "-" => entry(term, index),
        "leave" => conf_entry(term, index, &ConfChangeV2::leave_joint().into()),
        step => conf_entry(term, index, &one(step)),
    };
    let log: Vec<Entry> = (1..).zip(log.split(' ')).map(to_entry).collect();
    let mut storage = MemoryStorage::with_conf_state(voters(members));
    let commit = Index(log.len() as u64);
    storage.set_hard_state(HardState { term: Term(term), vote: None, commit });
    storage.append(&log.into()).unwrap();
    storage
}

#[test]
fn joiner_campaigns_once_its_log_adds_a_candidate_that_it_has_heard_from() {
    for (candidate, role) in [(9, RoleKind::Follower), (2, RoleKind::Candidate)] {
        let mut joiner = Member::on(3, stored(&[], 1, "- v1 v2 v3"), |_| ());
        joiner.drain();
        joiner.step(pre_vote(candidate, 3, 2, (1, 1))).unwrap();
        joiner.campaign().unwrap();
        assert_eq!(joiner.role(), role, "{candidate}");
    }
}

#[test]
fn joiner_reports_an_invalid_change_unless_its_incomplete_membership_is_the_cause() {
    for (log, reports) in [("- leave", 0), ("- v1 leave", 1)] {
        let mut joiner = Member::on(3, stored(&[], 1, log), |_| ());
        joiner.drain();
        assert_eq!(joiner.skipped.len(), reports, "{log}");
        let unlogged = joiner.apply_conf_change(&ConfChangeV2::leave_joint()).unwrap();
        assert!(unlogged.skipped.is_some(), "{log}");
    }
}

/// Makes node 1 the leader of the voters 1 to 3, which have applied this log.
fn leader_with(term: u64, log: &str) -> Member {
    let applied = Index(log.split(' ').count() as u64);
    let mut leader = Member::on(1, stored(&[1, 2, 3], term, log), |c| c.applied = applied);
    leader.become_leader();
    leader
}

/// Lets member 3 ask for the log from entry 1. Returns whether the leader names a missing founder
/// in a heartbeat, and how often it reads its storage.
fn send_whole_log(leader: &mut Member) -> (bool, usize) {
    let (term, probe) = (leader.term(), leader.next_of(3) - 1);
    leader.storage().reads.set(0);
    leader.step(rejected(3, 1, term, probe, (0, 0))).unwrap();
    let is_named = leader.drain().iter().any(|sent| matches!(sent.body, Body::Heartbeat(_)));
    (is_named, leader.storage().reads.get())
}

#[test]
fn leader_names_a_founder_only_if_the_joiner_could_not_notice_that_it_is_missing() {
    let cases = [
        (1, "- v1 v3", true),
        (1, "- v3", false),
        (1, "- v1", false),
        (1, "- v1 v2 v3", false),
        // Only a change in term 1 begins a bootstrap.
        (1, "v1 v3", false),
        (2, "v1 v3", true),
    ];
    for (term, log, expected) in cases {
        assert_eq!(send_whole_log(&mut leader_with(term, log)).0, expected, "{term}: {log}");
    }
}

#[test]
fn leader_names_no_founder_if_an_entry_records_the_membership() {
    let reads = [false, true].map(|is_applied| {
        let mut leader = leader_with(1, "- v1 v3");
        leader.propose_conf_change(&one("u1")).unwrap();
        leader.drain();
        if is_applied {
            leader.acknowledge(2);
            leader.drain();
        }
        let (is_named, reads) = send_whole_log(&mut leader);
        assert!(!is_named, "{is_applied}");
        reads
    });
    assert!(reads[1] < reads[0], "an applied entry must spare the search of the log: {reads:?}");
}
