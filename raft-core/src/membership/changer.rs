//! Pure functions that compute the configuration after a membership change, or return an error.
//! They never modify the current configuration.
//!
//! Two related tasks are outside this module. The `proposal` module decides when a change may be
//! proposed (one at a time, paper section 6). The leader's code updates the state that it keeps for
//! each member when members are added or removed.

use std::mem;

use super::configuration::{Lists, has};
use super::{ConfChangeKind, ConfChangeSingle, ConfChangeV2, Membership};
use crate::ids::NodeId;

/// The reason why a change cannot be applied to the current configuration. Nothing was changed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ChangeError {
    /// The change would remove all voters.
    #[error("removed all voters")]
    RemovedAllVoters,
    /// The change tried to add or remove several voters without a joint configuration. That is not
    /// allowed, because the old and new majorities might not overlap.
    #[error("more than one voter changed without entering joint config")]
    SeveralVotersChanged,
    /// A joint configuration must be left before another one is entered.
    #[error("config is already joint")]
    AlreadyJoint,
    /// A configuration without voters cannot become half of a joint configuration.
    #[error("can't make a zero-voter config joint")]
    JointWithoutVoters,
    /// A joint configuration must be left before a simple change.
    #[error("can't apply simple config change in joint config")]
    SimpleWhileJoint,
    /// There is no joint configuration to leave.
    #[error("can't leave a non-joint config")]
    NotJoint,
    /// A step of the membership change has a reserved node id.
    #[error("invalid node id {0}: it is zero or reserved")]
    BadId(u64),
}

impl Membership {
    /// Returns the configuration after this change. Depending on its content, the change leaves a
    /// joint configuration, enters one, or changes at most one voter directly.
    ///
    /// # Errors
    /// Fails with the same errors as [`leave_joint`](Self::leave_joint),
    /// [`enter_joint`](Self::enter_joint) or [`simple`](Self::simple).
    pub fn apply(&self, change: &ConfChangeV2) -> Result<Self, ChangeError> {
        if change.is_leave_joint() {
            return self.leave_joint();
        }
        match change.enters_joint() {
            Some(auto_leave) => self.enter_joint(auto_leave, &change.changes),
            None => self.simple(&change.changes),
        }
    }

    /// Returns the configuration after the single-member steps in `changes`, without joint
    /// consensus. The steps may change any number of learners but at most one voter, so that every
    /// old majority overlaps every new one (thesis, section 4.1).
    ///
    /// A group's first configuration is also built with this function, by adding one voter at a
    /// time to an empty configuration.
    ///
    /// # Errors
    /// Fails if the configuration is joint, no voter would be left, more than one voter is added or
    /// removed, or a step has a reserved id.
    pub fn simple(&self, changes: &[ConfChangeSingle]) -> Result<Self, ChangeError> {
        if self.is_joint() {
            return Err(ChangeError::SimpleWhileJoint);
        }
        let next = self.clone().with_steps(changes)?;
        let gone = self.voters().iter().filter(|id| !has(next.voters(), **id));
        let come = next.voters().iter().filter(|id| !has(self.voters(), **id));
        if gone.chain(come).nth(1).is_some() {
            return Err(ChangeError::SeveralVotersChanged);
        }
        Ok(next)
    }

    /// Returns the joint configuration of the current voters and the voters that result from
    /// `changes`. Until the group leaves the joint configuration, decisions need a majority of both
    /// sets (paper, section 6; thesis, section 4.3).
    ///
    /// A voter that is demoted to learner keeps its vote until the joint configuration is left.
    /// Until then it is listed in [`learners_next`](Self::learners_next).
    ///
    /// # Errors
    /// Fails if the configuration is already joint, there are no voters before or after the steps,
    /// or a step has a reserved id.
    pub fn enter_joint(
        &self,
        auto_leave: bool,
        changes: &[ConfChangeSingle],
    ) -> Result<Self, ChangeError> {
        if self.is_joint() {
            return Err(ChangeError::AlreadyJoint);
        }
        if self.voters().is_empty() {
            return Err(ChangeError::JointWithoutVoters);
        }
        let mut next = self.clone();
        next.lists.outgoing = self.voters().to_vec();
        next.lists.auto_leave = auto_leave;
        next.with_steps(changes)
    }

    /// Leaves the joint configuration: returns a configuration with only the incoming voters, in
    /// which the members of `learners_next` have become learners.
    ///
    /// # Errors
    /// Fails if the configuration is not joint.
    pub fn leave_joint(&self) -> Result<Self, ChangeError> {
        if !self.is_joint() {
            return Err(ChangeError::NotJoint);
        }
        let mut next = self.clone();
        next.lists.outgoing.clear();
        next.lists.auto_leave = false;
        for id in mem::take(&mut next.lists.learners_next) {
            insert(&mut next.lists.learners, id);
        }
        Ok(next)
    }

    /// Applies the single-member steps of a change, in order, to the incoming configuration.
    fn with_steps(mut self, changes: &[ConfChangeSingle]) -> Result<Self, ChangeError> {
        // Node id zero marks a step that the application vetoed (see `ConfChangeSingle::node`).
        for change in changes.iter().filter(|change| change.node != 0) {
            let id = NodeId::new(change.node).ok_or(ChangeError::BadId(change.node))?;
            match change.kind {
                ConfChangeKind::AddVoter => self.lists.add_voter(id),
                ConfChangeKind::AddLearner => self.lists.add_learner(id),
                ConfChangeKind::Remove => self.lists.remove(id),
                ConfChangeKind::Update => {}
            }
        }
        if self.voters().is_empty() {
            return Err(ChangeError::RemovedAllVoters);
        }
        debug_assert_eq!(Self::from_conf_state(&self.to_conf_state()).as_ref(), Ok(&self));
        Ok(self)
    }
}

impl Lists {
    fn add_voter(&mut self, id: NodeId) {
        self.remove(id);
        insert(&mut self.voters, id);
    }

    /// Makes node `id` a learner. A node cannot be both voter and learner, so an outgoing voter
    /// waits in `learners_next` until the joint configuration is left. Any other node becomes a
    /// learner at once, so that it catches up sooner.
    fn add_learner(&mut self, id: NodeId) {
        self.remove(id);
        if has(&self.outgoing, id) {
            insert(&mut self.learners_next, id);
        } else {
            insert(&mut self.learners, id);
        }
    }

    /// Removes the node from the incoming configuration only. It stays an outgoing voter, because a
    /// joint configuration still needs the outgoing majority.
    fn remove(&mut self, id: NodeId) {
        for list in [&mut self.voters, &mut self.learners, &mut self.learners_next] {
            if let Ok(at) = list.binary_search(&id) {
                list.remove(at);
            }
        }
    }
}

/// Inserts an id into a sorted list.
fn insert(list: &mut Vec<NodeId>, id: NodeId) {
    if let Err(at) = list.binary_search(&id) {
        list.insert(at, id);
    }
}

#[cfg(test)]
mod tests {
    use super::super::{ConfChange, Transition};
    use super::*;
    use crate::state::ConfState;

    /// Parses steps like `v1 l2 r3 u4`: add voter, add learner, remove, update.
    fn steps(text: &str) -> Vec<ConfChangeSingle> {
        let step = |token: &str| {
            let (kind, node) = token.split_at(1);
            let kind = match kind {
                "v" => ConfChangeKind::AddVoter,
                "l" => ConfChangeKind::AddLearner,
                "r" => ConfChangeKind::Remove,
                "u" => ConfChangeKind::Update,
                other => panic!("what is {other}?"),
            };
            ConfChangeSingle { kind, node: node.parse().unwrap() }
        };
        text.split_whitespace().map(step).collect()
    }

    fn voters(numbers: &[u64]) -> Membership {
        let state = ConfState::with_voters(numbers.iter().copied());
        Membership::from_conf_state(&state).unwrap()
    }

    fn text(outcome: Result<Membership, ChangeError>) -> String {
        outcome.map_or_else(|error| error.to_string(), |next| next.to_string())
    }

    fn check_simple(start: &Membership, changes: &str, expect: &str) {
        assert_eq!(text(start.simple(&steps(changes))), expect, "{start}, simple {changes}");
    }

    fn check_joint(start: &Membership, changes: &str, expect: &str) {
        assert_eq!(text(start.enter_joint(false, &steps(changes))), expect, "{start} {changes}");
    }

    #[test]
    fn simple_change_adds_removes_or_demotes_one_voter() {
        let start = voters(&[1, 2, 3]);
        check_simple(&start, "v8", "voters=(1 2 3 8)");
        check_simple(&start, "r2", "voters=(1 3)");
        check_simple(&start, "l2", "voters=(1 3) learners=(2)");
        check_simple(&start, "v3", "voters=(1 2 3)");
        check_simple(&start, "r77", "voters=(1 2 3)");
        check_simple(&start, "u2 u77", "voters=(1 2 3)");
        check_simple(&start, "", "voters=(1 2 3)");
        check_simple(&start, "v4 r4 l5 r5", "voters=(1 2 3)");
        let learner = start.simple(&steps("l4")).unwrap();
        check_simple(&learner, "l4", "voters=(1 2 3) learners=(4)");
        check_simple(&learner, "v4", "voters=(1 2 3 4)");
    }

    #[test]
    fn first_voters_are_added_one_at_a_time() {
        let empty = Membership::default();
        check_simple(&empty, "v5", "voters=(5)");
        check_simple(&empty, "v5 l6", "voters=(5) learners=(6)");
        check_simple(&empty, "v5 v6", "more than one voter changed without entering joint config");
        check_simple(&empty, "", "removed all voters");
        check_simple(&empty, "l5", "removed all voters");
        check_joint(&empty, "v5", "can't make a zero-voter config joint");
    }

    #[test]
    fn simple_change_cannot_replace_a_voter_or_remove_all_voters() {
        let several = "more than one voter changed without entering joint config";
        let start = voters(&[1, 2, 3]);
        check_simple(&start, "r3 v4", several);
        check_simple(&start, "l1 l2", several);
        check_simple(&start, "r1 r2 r3", "removed all voters");
    }

    #[test]
    fn change_ignores_node_id_zero_and_rejects_reserved_ids() {
        let start = voters(&[1]);
        check_simple(&start, "v0 l0 r0 u0", "voters=(1)");
        for reserved in [NodeId::APPEND_THREAD, NodeId::APPLY_THREAD] {
            for kind in ["v", "l", "r", "u"] {
                let outcome = start.simple(&steps(&format!("v2 {kind}{reserved}")));
                assert_eq!(outcome, Err(ChangeError::BadId(reserved)));
            }
        }
        let text = ChangeError::BadId(u64::MAX).to_string();
        assert_eq!(text, "invalid node id 18446744073709551615: it is zero or reserved");
    }

    #[test]
    fn demoted_voter_stays_in_learners_next_until_the_joint_configuration_is_left() {
        let joint = voters(&[1, 2, 3]).enter_joint(true, &steps("l3 v4 l5 r2")).unwrap();
        let expect = "voters=(1 4)&&(1 2 3) learners=(5) learners_next=(3) autoleave";
        assert_eq!(joint.to_string(), expect);
        assert_eq!(text(joint.leave_joint()), "voters=(1 4) learners=(3 5)");
    }

    #[test]
    fn last_step_decides_the_role_when_a_change_has_several_steps_for_one_member() {
        let start = voters(&[1, 2]);
        check_joint(&start, "l2 v2", "voters=(1 2)&&(1 2)");
        check_joint(&start, "l2 r2", "voters=(1)&&(1 2)");
        check_joint(&start, "r2 l2 l2", "voters=(1)&&(1 2) learners_next=(2)");
        check_joint(&start, "v3 l3 v3", "voters=(1 2 3)&&(1 2)");
        check_joint(&start, "r1 r2", "removed all voters");
    }

    #[test]
    fn joint_configuration_rejects_all_changes_but_leave_joint() {
        let joint = voters(&[1]).enter_joint(false, &[]).unwrap();
        assert_eq!(joint.to_string(), "voters=(1)&&(1)");
        check_joint(&joint, "v2", "config is already joint");
        check_simple(&joint, "v2", "can't apply simple config change in joint config");
        let left = joint.leave_joint().unwrap();
        assert_eq!(left, voters(&[1]));
        assert_eq!(text(left.leave_joint()), "can't leave a non-joint config");
    }

    #[test]
    fn transition_field_selects_a_simple_or_a_joint_change() {
        let change = |transition, text: &str| ConfChangeV2 {
            transition,
            changes: steps(text),
            ..ConfChangeV2::default()
        };
        let start = voters(&[1]);
        let check = |transition, changes, expect: &str| {
            assert_eq!(text(start.apply(&change(transition, changes))), expect);
        };
        check(Transition::Auto, "v2", "voters=(1 2)");
        check(Transition::Auto, "v2 l3", "voters=(1 2)&&(1) learners=(3) autoleave");
        check(Transition::JointImplicit, "v2", "voters=(1 2)&&(1) autoleave");
        check(Transition::JointImplicit, "", "voters=(1)&&(1) autoleave");
        check(Transition::JointExplicit, "v2", "voters=(1 2)&&(1)");
        check(Transition::Auto, "", "can't leave a non-joint config");
        let joint = start.apply(&change(Transition::JointExplicit, "v2")).unwrap();
        assert_eq!(text(joint.apply(&ConfChangeV2::leave_joint())), "voters=(1 2)");
        let one = ConfChange { node: 2, ..ConfChange::default() };
        assert_eq!(text(start.apply(&one.into())), "voters=(1 2)");
    }
}
