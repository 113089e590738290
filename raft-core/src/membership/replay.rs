//! Replays membership changes from the log, and builds the changes for a lost-quorum recovery.

use std::collections::{BTreeMap, BTreeSet};
use std::slice;

use super::configuration::has;
use super::{AnyConfChange, ChangeError, ConfChange, ConfChangeKind, ConfChangeV2, Membership};
use crate::entry::Entry;
use crate::ids::NodeId;
use crate::state::ConfState;
use crate::wire::{self, prior_membership};

/// Decodes the membership change in this entry. Returns `None` for an undecodable change, which
/// every node skips.
pub(crate) fn change_in(entry: &Entry) -> Option<ConfChangeV2> {
    wire::decode_conf_change(entry).ok().flatten().map(ConfChangeV2::from)
}

/// The membership changes in these entries.
pub(crate) fn changes_in<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> Vec<ConfChangeV2> {
    entries.into_iter().filter_map(change_in).collect()
}

/// Maps each node that these membership changes affect to the last operation on that node.
fn last_steps(changes: &[ConfChangeV2]) -> BTreeMap<NodeId, ConfChangeKind> {
    steps(changes).collect()
}

/// The add and remove steps of these changes, in order.
fn steps(changes: &[ConfChangeV2]) -> impl DoubleEndedIterator<Item = (NodeId, ConfChangeKind)> {
    let steps = changes.iter().flat_map(|change| &change.changes);
    let steps = steps.filter(|step| step.kind != ConfChangeKind::Update);
    steps.filter_map(|step| Some((NodeId::new(step.node)?, step.kind)))
}

/// The steps of a change that add a voter or a learner.
pub(crate) fn added_by(change: &ConfChangeV2) -> impl Iterator<Item = (NodeId, ConfChangeKind)> {
    steps(slice::from_ref(change)).filter(|(_, kind)| *kind != ConfChangeKind::Remove)
}

impl Membership {
    /// Whether this configuration can be the result of these changes, if none of them was rejected.
    pub(crate) fn reflects(&self, changes: &[ConfChangeV2]) -> bool {
        let Some((last, before)) = changes.split_last() else { return true };
        // A joint configuration must be left before any other change, so only the last change can
        // have entered it.
        let entered = last.enters_joint();
        if self.is_joint() != entered.is_some() || self.auto_leave() != entered.unwrap_or(false) {
            return false;
        }
        let steps = last_steps(changes);
        let incoming = steps.iter().all(|(id, kind)| {
            let learns = self.is_learner(*id) || has(self.learners_next(), *id);
            (has(self.voters(), *id), learns)
                == (*kind == ConfChangeKind::AddVoter, *kind == ConfChangeKind::AddLearner)
        });
        let before = last_steps(before);
        let outgoing = |id| match before.get(&id) {
            Some(kind) => has(self.voters_outgoing(), id) == (*kind == ConfChangeKind::AddVoter),
            // No earlier change affects this node. Unless the last change does, the node must be
            // both an incoming and an outgoing voter, or neither.
            None => {
                steps.contains_key(&id) || has(self.voters(), id) == has(self.voters_outgoing(), id)
            }
        };
        incoming
            && (entered.is_none()
                || self.voters_of_both().chain(before.keys().copied()).all(outgoing))
    }

    /// Whether this configuration can be the result of these changes if every node skipped some of
    /// them as invalid. [`reflects`](Self::reflects) does not allow for skipped changes.
    ///
    /// Which changes were skipped depends on the starting configuration, which is not stored. So
    /// this function tries the likely starting configurations: `self`, and `self` with the first
    /// operation on each node undone.
    pub(crate) fn reflects_with_skips(&self, changes: &[ConfChangeV2]) -> bool {
        let first_steps: BTreeMap<_, _> = steps(changes).rev().collect();
        let is_added = |id: &NodeId| first_steps.get(id) == Some(&ConfChangeKind::AddVoter);
        let voters = if self.is_joint() { self.voters_outgoing() } else { self.voters() };
        let stayed: BTreeSet<NodeId> = voters.iter().copied().filter(|id| !is_added(id)).collect();
        let with_gone = first_steps.keys().copied().filter(|id| !is_added(id));
        let with_gone = with_gone.chain(stayed.iter().copied()).collect();
        let before = |voters: BTreeSet<NodeId>| {
            let mut state = ConfState::with_voters(voters.iter().map(|id| id.get()));
            let learners = self.learners().iter().filter(|id| !voters.contains(id));
            state.learners = learners.map(|id| id.get()).collect();
            Self::from_conf_state(&state).ok()
        };
        let starts = [Some(self.clone()), before(stayed), before(with_gone)];
        starts.iter().flatten().any(|start| start.replay(changes) == *self)
    }

    /// Whether this configuration could equally be an outdated one, from before some of these
    /// changes.
    pub(crate) fn may_be_older_than(&self, changes: &[ConfChangeV2]) -> bool {
        let mut pairs = changes.iter().zip(changes.iter().skip(1));
        let is_regular = pairs.all(|(a, b)| a.enters_joint().is_some() == b.is_leave_joint());
        let mut splits = (0..changes.len()).filter_map(|at| changes.split_at_checked(at));
        if is_regular && self.reflects(changes) {
            // Changes that enter and leave a joint configuration are properly paired, so none was
            // skipped for its order. Only a removal of the last voter can have been skipped.
            return splits
                .any(|(head, tail)| self.reflects(head) && self.keeps_last_voter_in(tail));
        }
        splits.any(|(head, tail)| self.may_be_between(head.last(), tail))
    }

    /// Whether these changes produce a different configuration, and one of them is skipped because
    /// it would remove the last voter.
    pub(crate) fn keeps_last_voter_in(&self, changes: &[ConfChangeV2]) -> bool {
        let (mut now, mut has_skipped) = (self.clone(), false);
        for change in changes {
            match now.apply(change) {
                Ok(next) => now = next,
                Err(error) => has_skipped |= error == ChangeError::RemovedAllVoters,
            }
        }
        has_skipped && now != *self
    }

    /// Whether this configuration is plausibly the one between the change `previous` and the later
    /// changes `tail`, which alter it further. It is implausible if the program must have vetoed
    /// `previous` and a change in `tail` must also be invalid.
    fn may_be_between(&self, previous: Option<&ConfChangeV2>, tail: &[ConfChangeV2]) -> bool {
        let needs_veto = previous
            .is_some_and(|it| !self.reflects(slice::from_ref(it)) && self.apply(it).is_ok());
        let mut now = self.clone();
        for change in tail {
            match now.apply(change) {
                Ok(next) => now = next,
                Err(_) if needs_veto => return false,
                Err(_) => {}
            }
        }
        now != *self
    }

    /// Returns the configuration after a committed change, and the error if the change is invalid
    /// and skipped.
    pub(crate) fn apply_or_skip(&self, change: &ConfChangeV2) -> (Self, Option<ChangeError>) {
        self.apply(change).map_or_else(|error| (self.clone(), Some(error)), |next| (next, None))
    }

    /// Returns the configuration after a committed entry that the program has not vetoed. If the
    /// entry carries the membership from before its change, the change is applied to that
    /// membership instead of `self`. For storages that derive a snapshot's membership from the log.
    #[doc(hidden)]
    #[must_use]
    pub fn after_entry(self, entry: &Entry) -> Self {
        let Some(change) = change_in(entry) else { return self };
        prior_membership::read(entry).unwrap_or(self).apply_or_skip(&change).0
    }

    /// The configuration after these committed changes. Like a running node, it skips a change that
    /// cannot be applied.
    pub(crate) fn replay<'a>(&self, changes: impl IntoIterator<Item = &'a ConfChangeV2>) -> Self {
        changes.into_iter().fold(self.clone(), |now, change| now.apply(change).unwrap_or(now))
    }

    /// Returns the changes that make this node the only member. `tail` holds the unapplied changes
    /// at the end of the log, and `priors` the prior memberships that their entries carry.
    ///
    /// The program may still reject any change in `tail`. So the returned changes remove every
    /// other node that could be a member after `tail`, and leave the joint configuration if there
    /// could be one. Both steps are harmless if they turn out to be unnecessary.
    pub(crate) fn to_only_member(
        &self,
        own: NodeId,
        tail: &[ConfChangeV2],
        priors: &[Self],
    ) -> Vec<AnyConfChange> {
        let mut changes = Vec::new();
        if self.is_joint() || tail.iter().any(|change| change.enters_joint().is_some()) {
            changes.push(ConfChangeV2::leave_joint().into());
        }
        let one = |kind, id: NodeId| ConfChange { kind, node: id.get(), ..ConfChange::default() };
        if !self.surely_votes(own, tail) || priors.iter().any(|prior| !prior.contains(own)) {
            changes.push(one(ConfChangeKind::AddVoter, own).into());
        }
        let added = tail.iter().flat_map(added_by).map(|(id, _)| id);
        let mut others: Vec<NodeId> = self.members().chain(added).collect();
        others.extend(priors.iter().flat_map(Self::members));
        others.sort_unstable();
        others.dedup();
        others.retain(|id| *id != own);
        changes.extend(others.into_iter().map(|id| one(ConfChangeKind::Remove, id).into()));
        changes
    }

    /// Whether this node is a voter after the changes in `tail` and after leaving any joint
    /// configuration, no matter which of these changes the program rejects.
    fn surely_votes(&self, own: NodeId, tail: &[ConfChangeV2]) -> bool {
        if self.is_empty() {
            // With an empty configuration, the changes in `tail` add the group's initial members,
            // and a program never rejects those.
            return self.replay(tail).voters().contains(&own);
        }
        let mut steps = tail.iter().flat_map(|change| &change.changes);
        let may_end = |kind| matches!(kind, ConfChangeKind::Remove | ConfChangeKind::AddLearner);
        self.voters().contains(&own)
            && !steps.any(|step| step.node == own.get() && may_end(step.kind))
    }
}
