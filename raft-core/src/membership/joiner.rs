//! What a node without a stored membership concludes from the membership changes in its log.
//!
//! A bootstrap, or the prior membership in an entry, settles the matter. Without them the log names
//! all members only if the program has added its founders again. The log does not show that, so the
//! node assumes it unless it has evidence against it:
//!
//! * the log is compacted, so that changes may be missing;
//! * the first change that adds a member adds this node, a learner, or several members;
//! * the node has followed a leader that the log has not added.

use std::collections::{BTreeSet, VecDeque};

use super::{ChangeError, ConfChangeKind, ConfChangeV2, Membership, change_in};
use crate::entry::Entry;
use crate::ids::{Index, NodeId};
use crate::wire::prior_membership;

/// Whether this is the first entry of a bootstrap. In other groups, entry 1 is the empty entry of
/// the first leader, or belongs to a recovery.
pub(crate) fn begins_bootstrap(entry: &Entry) -> bool {
    entry.index == Index(1)
        && prior_membership::read(entry).is_none()
        && change_in(entry).is_some_and(|change| Membership::default().apply(&change).is_ok())
}

/// The state of a node whose membership is not established yet.
#[derive(Debug)]
pub(crate) struct Joiner {
    own: NodeId,
    /// The result of the applied changes, beginning with no members.
    replayed: Membership,
    /// All nodes that the applied changes have added.
    added: BTreeSet<NodeId>,
    /// Whether the beginning of the log is missing.
    is_compacted: bool,
    /// Whether the first added member cannot be a founder.
    lacks_founders: bool,
    /// A leader that the log has not added so far.
    unlisted_leader: Option<NodeId>,
    /// The changes that were handed out and are not applied yet.
    pending: VecDeque<Entry>,
    last_applied: Option<ConfChangeV2>,
}

impl Joiner {
    pub(crate) fn new(own: NodeId, is_compacted: bool) -> Self {
        Self {
            own,
            replayed: Membership::default(),
            added: BTreeSet::new(),
            is_compacted,
            lacks_founders: false,
            unlisted_leader: None,
            pending: VecDeque::new(),
            last_applied: None,
        }
    }

    /// The result of the applied changes, whether it is complete or not.
    pub(crate) const fn replayed(&self) -> &Membership {
        &self.replayed
    }

    /// Whether nothing speaks against [`replayed`](Self::replayed) being the membership.
    pub(crate) const fn is_plausible(&self) -> bool {
        !self.is_compacted && !self.lacks_founders && self.unlisted_leader.is_none()
    }

    /// The membership that the node works with. It is empty while it is unknown, so that a program
    /// never stores a part of the members as if it were all.
    pub(crate) fn membership(&self) -> Membership {
        if self.is_plausible() { self.replayed.clone() } else { Membership::default() }
    }

    /// Whether the node is a member and does not know the others. Before the change that adds it,
    /// that is normal.
    pub(crate) fn is_stuck(&self) -> bool {
        !self.is_plausible() && (self.is_compacted || self.added.contains(&self.own))
    }

    /// The leader that is the only evidence against the changes that the node has seen.
    pub(crate) fn unlisted_leader(&self) -> Option<NodeId> {
        let changes = self.pending.iter().filter(|entry| prior_membership::read(entry).is_none());
        let has_changes = self.last_applied.is_some() || changes.take(1).count() > 0;
        self.unlisted_leader.filter(|_| has_changes && !self.is_compacted && !self.lacks_founders)
    }

    /// The node follows this leader, or has voted for it.
    pub(crate) fn on_leader(&mut self, leader: NodeId) {
        if leader != self.own && !self.added.contains(&leader) {
            self.unlisted_leader.get_or_insert(leader);
        }
    }

    /// This entry with a change was handed out to be applied.
    pub(crate) fn on_handed_out(&mut self, entry: &Entry) {
        self.pending.push_back(entry.clone());
    }

    /// The program applies this change, from the entry at `index` if it has said so. Returns the
    /// entry, if it was handed out. The program has vetoed the pending ones before it.
    pub(crate) fn take_entry(
        &mut self,
        change: &ConfChangeV2,
        index: Option<Index>,
    ) -> Option<Entry> {
        let place = self.pending.iter().position(|entry| match index {
            Some(index) => entry.index == index,
            None => change_in(entry).is_some_and(|logged| has_same_steps(change, &logged)),
        })?;
        self.pending.drain(..=place).next_back()
    }

    /// Whether the program names a first member with this change, which is in no pending entry.
    pub(crate) fn is_first_member(&self, change: &ConfChangeV2) -> bool {
        // A program may apply the change of an entry twice.
        self.last_applied.as_ref() != Some(change)
            && added_by(change).any(|(_, kind)| kind == ConfChangeKind::AddVoter)
    }

    /// Applies a change that does not establish the membership.
    pub(crate) fn apply(&mut self, change: &ConfChangeV2) -> Result<(), ChangeError> {
        let next = self.replayed.apply(change);
        if self.added.is_empty()
            && let Some((first, _)) = added_by(change).next()
        {
            self.lacks_founders = first == self.own || next.is_err();
        }
        self.added.extend(added_by(change).map(|(id, _)| id));
        self.unlisted_leader.take_if(|leader| self.added.contains(leader));
        self.last_applied = Some(change.clone());
        self.replayed = next?;
        Ok(())
    }
}

/// The steps of a change that add a voter or a learner.
fn added_by(change: &ConfChangeV2) -> impl Iterator<Item = (NodeId, ConfChangeKind)> {
    let adds = |kind| matches!(kind, ConfChangeKind::AddVoter | ConfChangeKind::AddLearner);
    let steps = change.changes.iter().filter(move |step| adds(step.kind));
    steps.filter_map(|step| Some((NodeId::new(step.node)?, step.kind)))
}

/// Whether a program that decoded `logged` can apply it as `applied`: it may veto single steps.
fn has_same_steps(applied: &ConfChangeV2, logged: &ConfChangeV2) -> bool {
    let mut pairs = applied.changes.iter().zip(&logged.changes);
    applied.changes.len() == logged.changes.len()
        && pairs.all(|(applied, logged)| applied == logged || applied.node == 0)
}
