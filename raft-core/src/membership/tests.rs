//! Applies sequences of random membership changes. After each change all invariants must hold, and
//! the result must match a simple reference model. A failure prints the seed that replays it.

use std::collections::BTreeMap;

use fastrand::Rng;

use super::{ChangeError, ConfChangeKind, ConfChangeSingle, ConfChangeV2, Membership, Transition};
use crate::ids::NodeId;
use crate::quorum::VoteResult;

const WALKS: u64 = 400;
const CHANGES: usize = 60;
/// The number of node ids; small enough to enumerate all subsets.
const IDS: u64 = 5;

fn random_change(random: &mut Rng) -> ConfChangeV2 {
    let transitions = [Transition::Auto, Transition::JointImplicit, Transition::JointExplicit];
    let kinds = [
        ConfChangeKind::AddVoter,
        ConfChangeKind::AddVoter,
        ConfChangeKind::AddLearner,
        ConfChangeKind::Remove,
        ConfChangeKind::Update,
    ];
    let transition = transitions[random.u64(..3) as usize];
    let changes = (0..random.u64(..5))
        .map(|_| ConfChangeSingle {
            kind: kinds[random.u64(..kinds.len() as u64) as usize],
            node: random.u64(..=IDS),
        })
        .collect();
    ConfChangeV2 { transition, changes, ..ConfChangeV2::default() }
}

/// Applies random membership changes, and calls `check` after each successful one. `check` receives
/// the kind of operation, the change, the configurations before and after, and a description for
/// failure messages.
fn walk(mut check: impl FnMut(&str, &ConfChangeV2, &Membership, &Membership, &str)) {
    for seed in 1..=WALKS {
        let mut random = Rng::with_seed(seed);
        let mut here = Membership::default();
        for _ in 0..CHANGES {
            let change = random_change(&mut random);
            let (way, next) = match random.u64(..4) {
                0 => ("simple", here.simple(&change.changes)),
                1 => ("enter", here.enter_joint(random.bool(), &change.changes)),
                2 => ("leave", here.leave_joint()),
                _ => ("apply", here.apply(&change)),
            };
            if let Ok(next) = next {
                let replay = format!("seed {seed}: {here}, {way} {change:?}, then {next}");
                check(way, &change, &here, &next, &replay);
                here = next;
            }
        }
    }
}

/// Whether the members in the bit set `set` are a majority of the voters. In a joint configuration
/// they must be a majority of both the incoming and the outgoing voters.
fn is_quorum(membership: &Membership, set: u32) -> bool {
    let vote = |id: NodeId| Some(set >> id.get() & 1 == 1);
    membership.vote_result(vote) == VoteResult::Won
}

fn is_strictly_sorted(ids: &[NodeId]) -> bool {
    ids.windows(2).all(|pair| pair[0] < pair[1])
}

#[test]
fn invariants_hold_after_every_change() {
    let (mut count, mut joint, mut staged) = (0, 0, 0);
    walk(|_, _, _, next, replay| {
        let (voters, outgoing) = (next.voters(), next.voters_outgoing());
        let (learners, learners_next) = (next.learners(), next.learners_next());
        for list in [voters, outgoing, learners, learners_next] {
            assert!(is_strictly_sorted(list), "{replay}");
        }
        assert!(!voters.is_empty(), "{replay}");
        assert!(
            learners.iter().all(|id| !voters.contains(id) && !outgoing.contains(id)),
            "{replay}"
        );
        assert!(learners_next.iter().all(|id| outgoing.contains(id)), "{replay}");
        assert!(learners_next.iter().all(|id| !voters.contains(id)), "{replay}");
        assert!(next.is_joint() || !next.auto_leave(), "{replay}");
        assert_eq!(
            Membership::from_conf_state(&next.to_conf_state()).as_ref(),
            Ok(next),
            "{replay}"
        );
        let members: Vec<_> = next.members().collect();
        assert!(is_strictly_sorted(&members), "{replay}");
        for id in (1..=IDS).filter_map(NodeId::new) {
            assert_eq!(members.contains(&id), next.contains(id), "{replay}");
        }
        count += 1;
        joint += usize::from(next.is_joint());
        staged += usize::from(!learners_next.is_empty());
    });
    assert!(count > 5_000 && joint > 1_000 && staged > 200, "{count} {joint} {staged}");
}

#[test]
fn old_and_new_majorities_always_overlap() {
    let everybody = (1u32 << (IDS + 1)) - 1;
    walk(|_, _, here, next, replay| {
        // The empty configuration has no majority to overlap with.
        if here.is_empty() {
            return;
        }
        for set in 0..=everybody {
            // Majorities before and after the change must overlap. So if `set` is a majority before
            // the change, the nodes outside `set` must not be a majority after it.
            let disjoint = is_quorum(here, set) && is_quorum(next, everybody & !set);
            assert!(
                !disjoint,
                "disjoint majorities: the set {set:b} before the change, and its complement \
                 after it: {replay}"
            );
        }
    });
}

#[test]
fn simple_change_affects_at_most_one_voter() {
    walk(|way, _, here, next, replay| {
        if way == "simple" {
            let moved = (1..=IDS)
                .filter_map(NodeId::new)
                .filter(|id| here.voters().contains(id) != next.voters().contains(id));
            assert!(moved.count() <= 1, "{replay}");
            assert!(!here.is_joint() && !next.is_joint(), "{replay}");
        }
    });
}

#[test]
fn outgoing_voters_equal_the_voters_before_the_joint_change() {
    walk(|way, _, here, next, replay| {
        if way == "enter" {
            assert_eq!(next.voters_outgoing(), here.voters(), "{replay}");
        }
        if way == "leave" {
            assert_eq!(next.voters(), here.voters(), "{replay}");
            assert!(here.learners_next().iter().all(|id| next.is_learner(*id)), "{replay}");
            assert!(here.learners().iter().all(|id| next.is_learner(*id)), "{replay}");
        }
    });
}

/// A member's role in the incoming configuration, according to the reference model.
#[derive(Clone, Copy, PartialEq)]
enum Part {
    Voter,
    Learner,
}

/// The reference model of a membership change. A member's role is decided by the last step in
/// `change` that names the member. Members that no step names keep their roles.
fn model(here: &Membership, change: &ConfChangeV2) -> BTreeMap<u64, Part> {
    let voters = here.voters().iter().map(|id| (id.get(), Part::Voter));
    let learners = here.learners().iter().chain(here.learners_next());
    let mut parts: BTreeMap<_, _> =
        voters.chain(learners.map(|id| (id.get(), Part::Learner))).collect();
    for step in change.changes.iter().filter(|step| step.node != 0) {
        match step.kind {
            ConfChangeKind::AddVoter => parts.insert(step.node, Part::Voter),
            ConfChangeKind::AddLearner => parts.insert(step.node, Part::Learner),
            ConfChangeKind::Remove => parts.remove(&step.node),
            ConfChangeKind::Update => None,
        };
    }
    parts
}

fn with(parts: &BTreeMap<u64, Part>, part: Part) -> Vec<u64> {
    parts.iter().filter(|(_, is)| **is == part).map(|(id, _)| *id).collect()
}

#[test]
fn member_roles_match_the_reference_model() {
    walk(|way, change, here, next, replay| {
        let parts = match way {
            "simple" | "enter" => model(here, change),
            _ => return,
        };
        let state = next.to_conf_state();
        assert_eq!(state.voters, with(&parts, Part::Voter), "{replay}");
        let mut learners = [state.learners, state.learners_next].concat();
        learners.sort_unstable();
        assert_eq!(learners, with(&parts, Part::Learner), "{replay}");
    });
}

#[test]
fn invalid_change_fails_with_the_expected_error() {
    walk(|_, change, _, here, replay| {
        let parts = model(here, change);
        let after = with(&parts, Part::Voter);
        let before: Vec<_> = here.voters().iter().map(|id| id.get()).collect();
        let moved = (1..=IDS).filter(|id| before.contains(id) != after.contains(id)).count();

        let simple = if here.is_joint() {
            Some(ChangeError::SimpleWhileJoint)
        } else if after.is_empty() {
            Some(ChangeError::RemovedAllVoters)
        } else {
            (moved > 1).then_some(ChangeError::SeveralVotersChanged)
        };
        assert_eq!(here.simple(&change.changes).err(), simple, "{replay}");

        let enter = if here.is_joint() {
            Some(ChangeError::AlreadyJoint)
        } else {
            after.is_empty().then_some(ChangeError::RemovedAllVoters)
        };
        assert_eq!(here.enter_joint(true, &change.changes).err(), enter, "{replay}");

        let leave = (!here.is_joint()).then_some(ChangeError::NotJoint);
        assert_eq!(here.leave_joint().err(), leave, "{replay}");
    });
}
