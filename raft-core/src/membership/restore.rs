//! Builds a configuration from a stored or received [`ConfState`]. An invalid state is rejected,
//! never repaired: members that disagree about the membership cannot rely on majorities.

use super::Membership;
use super::configuration::{Lists, has};
use crate::ids::NodeId;
use crate::state::ConfState;

/// The reason why a [`ConfState`] is invalid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConfStateError {
    /// The `ConfState` is not empty but has no incoming voter.
    #[error("no voters")]
    NoVoters,
    /// A member id is zero or reserved.
    #[error("member id {0} is zero or reserved")]
    BadId(u64),
    /// A list contains a member twice.
    #[error("member {} is listed twice", .0.get())]
    NamedTwice(NodeId),
    /// `auto_leave` is set, but the configuration is not joint.
    #[error("auto_leave is set, but the configuration is not joint")]
    AutoLeaveNotJoint,
    /// `learners_next` is not empty, but the configuration is not joint.
    #[error("member {} is in learners_next, but the configuration is not joint", .0.get())]
    NextLearnerNotJoint(NodeId),
    /// A member of `learners_next` is not an outgoing voter.
    #[error("member {} is in learners_next, but is not an outgoing voter", .0.get())]
    NextLearnerNotOutgoing(NodeId),
    /// A member of `learners_next` is also an incoming voter.
    #[error("member {} is in both learners_next and voters", .0.get())]
    NextLearnerIsVoter(NodeId),
    /// A member of `learners_next` is already a learner.
    #[error("member {} is in both learners_next and learners", .0.get())]
    NextLearnerIsLearner(NodeId),
    /// A learner is also an incoming or outgoing voter.
    #[error("member {} is both a learner and a voter", .0.get())]
    LearnerIsVoter(NodeId),
}

impl Membership {
    /// Validates a `ConfState`, whose lists may be in any order. An empty state gives the empty
    /// configuration.
    ///
    /// # Errors
    /// Fails with a [`ConfStateError`] for the first invariant that the `ConfState` violates.
    pub fn from_conf_state(state: &ConfState) -> Result<Self, ConfStateError> {
        if *state == ConfState::default() {
            return Ok(Self::default());
        }
        if state.voters.is_empty() {
            return Err(ConfStateError::NoVoters);
        }
        let lists = Lists {
            voters: sorted(&state.voters)?,
            outgoing: sorted(&state.voters_outgoing)?,
            learners: sorted(&state.learners)?,
            learners_next: sorted(&state.learners_next)?,
            auto_leave: state.auto_leave,
        };
        let membership = Self { lists: Box::new(lists) };
        if state.auto_leave && !membership.is_joint() {
            return Err(ConfStateError::AutoLeaveNotJoint);
        }
        for id in membership.learners_next() {
            membership.check_next_learner(*id)?;
        }
        match membership.learners().iter().find(|id| membership.is_voter(**id)) {
            Some(id) => Err(ConfStateError::LearnerIsVoter(*id)),
            None => Ok(membership),
        }
    }

    fn check_next_learner(&self, id: NodeId) -> Result<(), ConfStateError> {
        if !self.is_joint() {
            Err(ConfStateError::NextLearnerNotJoint(id))
        } else if has(self.voters(), id) {
            Err(ConfStateError::NextLearnerIsVoter(id))
        } else if has(self.learners(), id) {
            Err(ConfStateError::NextLearnerIsLearner(id))
        } else if !has(self.voters_outgoing(), id) {
            Err(ConfStateError::NextLearnerNotOutgoing(id))
        } else {
            Ok(())
        }
    }
}

fn sorted(numbers: &[u64]) -> Result<Vec<NodeId>, ConfStateError> {
    let known = |&number: &u64| NodeId::new(number).ok_or(ConfStateError::BadId(number));
    let mut ids = numbers.iter().map(known).collect::<Result<Vec<_>, _>>()?;
    ids.sort_unstable();
    for (id, following) in ids.iter().zip(ids.iter().skip(1)) {
        if id == following {
            return Err(ConfStateError::NamedTwice(*id));
        }
    }
    Ok(ids)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joint() -> ConfState {
        ConfState {
            voters: vec![3, 1],
            learners: vec![9, 5],
            voters_outgoing: vec![2, 1, 4],
            learners_next: vec![4, 2],
            auto_leave: true,
        }
    }

    fn check_refused(change: impl FnOnce(&mut ConfState), expect: &str) {
        let mut state = joint();
        change(&mut state);
        let error = Membership::from_conf_state(&state).unwrap_err();
        assert_eq!(error.to_string(), expect, "{state:?}");
    }

    #[test]
    fn unsorted_conf_state_is_accepted_and_sorted() {
        let membership = Membership::from_conf_state(&joint()).unwrap();
        let expect = "voters=(1 3)&&(1 2 4) learners=(5 9) learners_next=(2 4) autoleave";
        assert_eq!(membership.to_string(), expect);
        let state = membership.to_conf_state();
        assert_eq!(state.voters_outgoing, [1, 2, 4]);
        assert!(state.is_equivalent(&joint()));
        assert_eq!(Membership::from_conf_state(&state), Ok(membership));
    }

    #[test]
    fn empty_conf_state_is_the_empty_configuration() {
        let empty = Membership::from_conf_state(&ConfState::default());
        assert_eq!(empty, Ok(Membership::default()));
        assert_eq!(Membership::default().to_conf_state(), ConfState::default());
    }

    #[test]
    fn each_invalid_conf_state_has_a_distinct_error() {
        check_refused(|s| s.voters.clear(), "no voters");
        check_refused(|s| *s = ConfState { auto_leave: true, ..ConfState::default() }, "no voters");
        check_refused(|s| s.voters.push(0), "member id 0 is zero or reserved");
        check_refused(
            |s| s.learners.push(NodeId::APPLY_THREAD),
            "member id 18446744073709551614 is zero or reserved",
        );
        check_refused(|s| s.voters_outgoing.push(2), "member 2 is listed twice");
        check_refused(|s| s.learners_next.push(4), "member 4 is listed twice");
        check_refused(
            |s| *s = ConfState { auto_leave: true, ..ConfState::with_voters([1]) },
            "auto_leave is set, but the configuration is not joint",
        );
        check_refused(
            |s| *s = ConfState { learners_next: vec![2], ..ConfState::with_voters([1]) },
            "member 2 is in learners_next, but the configuration is not joint",
        );
        check_refused(
            |s| s.learners_next.push(7),
            "member 7 is in learners_next, but is not an outgoing voter",
        );
        check_refused(|s| s.learners_next.push(1), "member 1 is in both learners_next and voters");
        check_refused(
            |s| s.learners_next.push(9),
            "member 9 is in both learners_next and learners",
        );
        check_refused(|s| s.learners.push(3), "member 3 is both a learner and a voter");
        check_refused(
            |s| *s = ConfState { learners: vec![4], learners_next: vec![], ..joint() },
            "member 4 is both a learner and a voter",
        );
    }
}
