//! What a node without a stored membership concludes from the membership changes in its log.
//!
//! A bootstrap, or the prior membership in an entry, settles the matter. Without them the log names
//! all members only if the program has added its founders again. The log does not show that, and
//! such programs must keep working. So the node assumes it, unless it has evidence against it:
//!
//! * the log is compacted, so that changes may be missing;
//! * the node has followed a leader that the log has not added, up to that leader's term;
//! * the first voter that the log adds seems to have joined, and no leader is known to be in the
//!   log.
//!
//! To campaign, it also needs evidence for it: the log has added a leader that it has followed, or
//! the first voter has left.

use std::collections::{BTreeSet, VecDeque};
use std::slice;

use super::{ChangeError, ConfChangeKind, ConfChangeV2, Membership, added_by, change_in};
use crate::entry::Entry;
use crate::ids::{Index, NodeId, Term};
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
    /// Whether the beginning of the log is missing.
    is_compacted: bool,
    /// The result of the applied changes, beginning with no members.
    replayed: Membership,
    /// The nodes that the applied changes add, also in changes that were skipped.
    added: BTreeSet<NodeId>,
    /// Whether the first voter is this node, or was added as a learner or with others before.
    begins_with_joiner: bool,
    /// The first voter in `replayed`. It is a founder if the founders were added again.
    first_voter: Option<NodeId>,
    /// The changes that were handed out and are not applied yet.
    pending: VecDeque<Entry>,
    /// The nodes that the log adds as far as it was read, and the term of the last entry read.
    listed: BTreeSet<NodeId>,
    read_term: Term,
    /// The first leader or candidate that is not listed, and its term.
    unlisted_leader: Option<(NodeId, Term)>,
    /// Whether a leader or candidate was listed, or was this node.
    has_listed_leader: bool,
}

impl Joiner {
    pub(crate) fn new(own: NodeId, is_compacted: bool) -> Self {
        Self {
            own,
            is_compacted,
            replayed: Membership::default(),
            added: BTreeSet::new(),
            begins_with_joiner: false,
            first_voter: None,
            pending: VecDeque::new(),
            listed: BTreeSet::new(),
            read_term: Term::ZERO,
            unlisted_leader: None,
            has_listed_leader: false,
        }
    }

    /// The result of the applied changes, whether it is complete or not.
    pub(crate) const fn replayed(&self) -> &Membership {
        &self.replayed
    }

    /// Whether the node takes [`replayed`](Self::replayed) for its membership.
    pub(crate) fn has_members(&self) -> bool {
        !self.replayed.is_empty()
            && !self.is_compacted
            && self.missing_founder().is_none()
            && (!self.begins_with_joiner || self.has_listed_leader)
    }

    /// The membership that the node works with. It is empty while it is unknown, so that a program
    /// never stores a part of the members as if it were all.
    pub(crate) fn membership(&self) -> Membership {
        if self.has_members() { self.replayed.clone() } else { Membership::default() }
    }

    /// Whether the node is a member and does not know the others. Before the change that adds it,
    /// that is normal.
    pub(crate) fn is_stuck(&self) -> bool {
        !self.has_members() && (self.is_compacted || self.added.contains(&self.own))
    }

    /// Whether the node has members, but too little evidence to lead them.
    pub(crate) fn is_unsure(&self) -> bool {
        // When the founders have left, no other member can confirm the membership any more.
        let has_first_voter = self.first_voter.is_some_and(|id| self.replayed.is_voter(id));
        self.has_members()
            && (self.unlisted_leader.is_some() || (has_first_voter && !self.has_listed_leader))
    }

    /// The vote that gives the node its present evidence back after a restart.
    pub(crate) fn vote_to_store(&self, leader: NodeId) -> Option<NodeId> {
        let is_listed = self.has_members() && self.listed.contains(&leader);
        self.missing_founder().or(is_listed.then_some(leader))
    }

    /// A founder that the log does not name. A leader that has joined was added before its term.
    fn missing_founder(&self) -> Option<NodeId> {
        let (leader, term) = self.unlisted_leader?;
        (term <= self.read_term && !self.is_compacted).then_some(leader)
    }

    /// The node follows this leader in this term, or has voted for it.
    pub(crate) fn on_leader(&mut self, leader: NodeId, term: Term) {
        if leader == self.own || self.listed.contains(&leader) {
            self.has_listed_leader = true;
        } else {
            self.unlisted_leader.get_or_insert((leader, term));
        }
    }

    /// The leader of this term says that the log does not name this founder. The node remembers it
    /// as it would a leader, and in the place of one that may still be listed.
    pub(crate) fn on_missing_founder(&mut self, founder: NodeId, term: Term) {
        if founder != self.own && !self.listed.contains(&founder) {
            self.unlisted_leader = Some((founder, term));
        }
    }

    /// A candidate asks for the node's vote. It may have joined after the end of this log, so an
    /// unlisted one is no evidence against the log.
    pub(crate) fn on_candidate(&mut self, candidate: NodeId) {
        self.has_listed_leader |= self.listed.contains(&candidate);
    }

    /// The node has read its log up to an entry of this term, and has found these changes.
    pub(crate) fn on_read(&mut self, changes: &[ConfChangeV2], term: Term) {
        self.listed.extend(changes.iter().flat_map(added_by).map(|(id, _)| id));
        self.read_term = self.read_term.max(term);
        let listed = self.unlisted_leader.take_if(|(leader, _)| self.listed.contains(leader));
        self.has_listed_leader |= listed.is_some();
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

    /// Whether the program names a founder with this change, which is in no pending entry.
    /// Otherwise it applies the change of an entry again.
    pub(crate) fn is_founder_in(&self, change: &ConfChangeV2) -> bool {
        added_by(change)
            .any(|(id, kind)| kind == ConfChangeKind::AddVoter && !self.added.contains(&id))
    }

    /// Applies a change that does not establish the membership.
    pub(crate) fn apply(&mut self, change: &ConfChangeV2) -> Result<(), ChangeError> {
        let next = self.replayed.apply(change);
        if self.replayed.is_empty()
            && let Some(first) = next.as_ref().ok().and_then(|next| next.voters().first())
        {
            self.begins_with_joiner = *first == self.own || self.added.contains(first);
            self.first_voter = Some(*first);
        }
        self.added.extend(added_by(change).map(|(id, _)| id));
        self.on_read(slice::from_ref(change), Term::ZERO);
        self.replayed = next?;
        Ok(())
    }
}

/// Whether a program that decoded `logged` can apply it as `applied`: it may veto single steps.
fn has_same_steps(applied: &ConfChangeV2, logged: &ConfChangeV2) -> bool {
    let mut pairs = applied.changes.iter().zip(&logged.changes);
    applied.changes.len() == logged.changes.len()
        && pairs.all(|(applied, logged)| applied == logged || applied.node == 0)
}
