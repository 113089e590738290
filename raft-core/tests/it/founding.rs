//! Tests of misconfigured groups in which some founders are bootstrapped, while others take their
//! membership from the storage.

use raftcore::{Error, MemoryStorage, Peer, Refusal, RoleKind, wire};

use crate::support::{Group, Member, id, one, vote, voters};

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
