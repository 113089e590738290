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
    /// Whether applying all of `changes`, with none rejected, could have produced this
    /// configuration.
    pub(crate) fn reflects(&self, changes: &[ConfChangeV2]) -> bool {
        let Some((last, before)) = changes.split_last() else { return true };
        // The result of `changes` is joint exactly if the last one enters a joint configuration.
        // A joint configuration entered earlier must have ended, because no other change is allowed
        // until the group exits it.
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
            // The last change entered the joint configuration, and no earlier change touched this
            // node. Unless the last change touched the node, its role never changed, so the node
            // must vote in both halves of the configuration, or in neither.
            None => {
                steps.contains_key(&id) || has(self.voters(), id) == has(self.voters_outgoing(), id)
            }
        };
        incoming
            && (entered.is_none()
                || self.voters_of_both().chain(before.keys().copied()).all(outgoing))
    }

    /// Whether this configuration could be the result of applying `changes`, given that nodes skip
    /// invalid changes. In contrast, [`reflects`](Self::reflects) assumes that every change was
    /// applied.
    ///
    /// The only way to tell which changes were skipped is to replay them. But the configuration
    /// that they started from is not stored, so this function tries three guesses. One guess is
    /// `self`. The other two work backwards from `self`. For example, if the first operation on a
    /// node adds it as a voter, it was presumably not a voter before. The result is true if the
    /// replay turns any guess into `self`.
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

    /// Whether this configuration may be outdated: it could date from before some or all of
    /// `changes`, and applying those changes would alter it.
    pub(crate) fn may_be_older_than(&self, changes: &[ConfChangeV2]) -> bool {
        let mut pairs = changes.iter().zip(changes.iter().skip(1));
        let is_regular = pairs.all(|(a, b)| a.enters_joint().is_some() == b.is_leave_joint());
        let mut splits = (0..changes.len()).filter_map(|at| changes.split_at_checked(at));
        if is_regular && self.reflects(changes) {
            // Nodes skip invalid changes, so this configuration can look like the result of
            // `changes` and still predate some of them. In this branch, no change enters or exits a
            // joint configuration at the wrong time. That leaves one kind of invalid change to
            // check for: a removal of the last voter.
            return splits
                .any(|(head, tail)| self.reflects(head) && self.keeps_last_voter_in(tail));
        }
        splits.any(|(head, tail)| self.may_be_between(head.last(), tail))
    }

    /// Whether this configuration could be outdated because nodes refuse to remove the last voter.
    /// For example, take the voters {1} and the changes: add 2, remove 1, remove 2, add 1. These
    /// seem to end in {1} again. But the removal of 2 is skipped, so they really end in {1, 2}.
    /// Returns true if replaying `changes` skips such a removal and ends in a different
    /// configuration.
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

    /// Whether this configuration could have been stored after the change `previous`, and be
    /// missing the changes in `tail`. Returns false if applying `tail` would not alter it. The
    /// check may assume that the application vetoed `previous`, or that `tail` contains invalid
    /// changes, but not both.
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

    /// Returns the configuration after applying `entry`, which must be committed and not vetoed by
    /// the application. If `entry` records the membership that preceded its change, the change is
    /// applied to that membership instead of `self`. Storages use this method to derive a
    /// snapshot's membership from the log.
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

    /// Returns the membership changes that make node `own` the only member. They will be applied
    /// after `tail`, the unapplied changes at the end of the log. The entries of `tail` may record
    /// whole memberships, which are passed as `priors`. Both `tail` and `priors` can name further
    /// members that must be removed.
    ///
    /// The application may still reject any change in `tail`, so the result must work for every
    /// outcome. If the configuration could be joint, the first returned change exits it. Every
    /// possible member except `own` is then removed. A change that turns out to be unnecessary is
    /// harmless.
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

    /// Whether node `own` is certain to be a voter after the changes in `tail`, once any joint
    /// configuration has been left. Certain means that it is a voter no matter which of these
    /// changes the application rejects.
    fn surely_votes(&self, own: NodeId, tail: &[ConfChangeV2]) -> bool {
        if self.is_empty() {
            // With an empty configuration, the changes in `tail` add the group's initial members.
            // An application never rejects these changes, so replaying them gives the actual
            // voters.
            return self.replay(tail).voters().contains(&own);
        }
        let mut steps = tail.iter().flat_map(|change| &change.changes);
        let may_end = |kind| matches!(kind, ConfChangeKind::Remove | ConfChangeKind::AddLearner);
        self.voters().contains(&own)
            && !steps.any(|step| step.node == own.get() && may_end(step.kind))
    }
}
