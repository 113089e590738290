//! How a node without a stored membership derives one from the membership changes in its log.
//!
//! Bootstrap entries, or an entry that carries the membership before its change, determine the
//! membership. Without either, the log lists all members only if the program has explicitly added
//! the founders (the initial members) again. The log does not show whether the program has done so,
//! and such programs must keep working. So the node assumes that the log lists all members, unless:
//!
//! * the log is compacted, so that changes may be missing;
//! * the node has followed a leader that is not added by any log entry up to that leader's term;
//! * the first voter that the log adds seems to have joined after the group was created, and the
//!   log adds none of the leaders that the node knows.
//!
//! To campaign, the node also needs positive evidence that the log lists all members: the log adds
//! a leader that the node has followed, or the first voter that the log adds has left the group.

use std::collections::{BTreeSet, VecDeque};
use std::slice;

use super::{ChangeError, ConfChangeKind, ConfChangeV2, Membership, added_by, change_in};
use crate::entry::Entry;
use crate::ids::{Index, NodeId, Term};
use crate::wire::prior_membership;

/// Whether this is the first entry of a bootstrap. In a group without a bootstrap, entry 1 is the
/// first leader's empty entry or part of a lost-quorum recovery.
pub(crate) fn begins_bootstrap(entry: &Entry) -> bool {
    entry.index == Index(1)
        && prior_membership::read(entry).is_none()
        && change_in(entry).is_some_and(|change| Membership::default().apply(&change).is_ok())
}

/// The state of a node that does not yet know its membership for certain.
#[derive(Debug)]
pub(crate) struct Joiner {
    own: NodeId,
    /// Whether the beginning of the log is compacted.
    is_compacted: bool,
    /// The result of applying the log's membership changes to an empty configuration.
    replayed: Membership,
    /// Every node that a membership change passed to `apply` tried to add, even if that change
    /// failed as invalid.
    added: BTreeSet<NodeId>,
    /// Whether the first voter in `replayed` seems not to be an initial member: it is this node, or
    /// an earlier change already tried to add it, as a learner or together with other nodes.
    begins_with_joiner: bool,
    /// The node that first became a voter in `replayed`. It is an initial member if the program has
    /// added the initial members again through the log.
    first_voter: Option<NodeId>,
    /// The membership changes that were returned in a Ready and are not applied yet.
    pending: VecDeque<Entry>,
    /// The nodes that are added by the log entries read so far. `read_term` is the term of the last
    /// entry read.
    listed: BTreeSet<NodeId>,
    read_term: Term,
    /// The first known leader or candidate that is not in `listed`, and its term.
    unlisted_leader: Option<(NodeId, Term)>,
    /// Whether a known leader or candidate is in `listed`, or is this node.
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

    /// The membership that results from the changes applied so far. It may lack members that no log
    /// entry adds.
    pub(crate) const fn replayed(&self) -> &Membership {
        &self.replayed
    }

    /// Whether the node uses [`replayed`](Self::replayed) as its membership.
    pub(crate) fn has_members(&self) -> bool {
        !self.replayed.is_empty()
            && !self.is_compacted
            && self.missing_founder().is_none()
            && (!self.begins_with_joiner || self.has_listed_leader)
    }

    /// The membership that the node uses. It is empty while unknown, so that a program never stores
    /// an incomplete membership.
    pub(crate) fn membership(&self) -> Membership {
        if self.has_members() { self.replayed.clone() } else { Membership::default() }
    }

    /// Whether the node has been added to the group but does not know the other members. Not
    /// knowing them is normal before the node is added.
    pub(crate) fn is_stuck(&self) -> bool {
        !self.has_members() && (self.is_compacted || self.added.contains(&self.own))
    }

    /// Whether the node has derived a membership but has too little evidence to campaign with it.
    pub(crate) fn is_unsure(&self) -> bool {
        // Once the initial members have left, no member can confirm that the derived membership is
        // complete, so stop waiting for a confirmation.
        let has_first_voter = self.first_voter.is_some_and(|id| self.replayed.is_voter(id));
        self.has_members()
            && (self.unlisted_leader.is_some() || (has_first_voter && !self.has_listed_leader))
    }

    /// The node id to persist as this node's vote. After a restart, the vote tells the node again
    /// whether its log lists the initial members.
    pub(crate) fn vote_to_store(&self, leader: NodeId) -> Option<NodeId> {
        let is_listed = self.has_members() && self.listed.contains(&leader);
        self.missing_founder().or(is_listed.then_some(leader))
    }

    /// Returns a founder (an initial member) that no log entry adds. A leader that joined later was
    /// added before its own term, so a leader that the log does not add must be a founder.
    fn missing_founder(&self) -> Option<NodeId> {
        let (leader, term) = self.unlisted_leader?;
        (term <= self.read_term && !self.is_compacted).then_some(leader)
    }

    /// Records that the node follows, or has voted for, this leader in this term.
    pub(crate) fn on_leader(&mut self, leader: NodeId, term: Term) {
        if leader == self.own || self.listed.contains(&leader) {
            self.has_listed_leader = true;
        } else {
            self.unlisted_leader.get_or_insert((leader, term));
        }
    }

    /// Records a founder (an initial member) that, according to the leader, no log entry adds. It
    /// replaces the current `unlisted_leader`, which a later entry might still add.
    pub(crate) fn on_missing_founder(&mut self, founder: NodeId, term: Term) {
        if founder != self.own && !self.listed.contains(&founder) {
            self.unlisted_leader = Some((founder, term));
        }
    }

    /// Records a vote request. A candidate that no log entry adds does not prove that the log lacks
    /// members, because it may have joined after this log's last entry.
    pub(crate) fn on_candidate(&mut self, candidate: NodeId) {
        self.has_listed_leader |= self.listed.contains(&candidate);
    }

    /// Records the changes that the node found while reading its log up to an entry of this term.
    pub(crate) fn on_read(&mut self, changes: &[ConfChangeV2], term: Term) {
        self.listed.extend(changes.iter().flat_map(added_by).map(|(id, _)| id));
        self.read_term = self.read_term.max(term);
        let listed = self.unlisted_leader.take_if(|(leader, _)| self.listed.contains(leader));
        self.has_listed_leader |= listed.is_some();
    }

    /// Records a membership change entry that was returned for applying.
    pub(crate) fn on_handed_out(&mut self, entry: &Entry) {
        self.pending.push_back(entry.clone());
    }

    /// Removes and returns the pending entry of the change that the program is applying, found by
    /// `index` if the program passed one. Earlier pending entries are dropped: the program has
    /// vetoed them.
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

    /// For a membership change that matches no entry in `pending`: whether the program is declaring
    /// an initial member, rather than applying a change from the log a second time.
    pub(crate) fn is_founder_in(&self, change: &ConfChangeV2) -> bool {
        added_by(change)
            .any(|(id, kind)| kind == ConfChangeKind::AddVoter && !self.added.contains(&id))
    }

    /// Applies a membership change to `replayed`. Used for a change that does not by itself reveal
    /// the whole membership.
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

/// Whether `applied` has the steps of `logged`, except for steps that the program vetoed.
fn has_same_steps(applied: &ConfChangeV2, logged: &ConfChangeV2) -> bool {
    let mut pairs = applied.changes.iter().zip(&logged.changes);
    applied.changes.len() == logged.changes.len()
        && pairs.all(|(applied, logged)| applied == logged || applied.node == 0)
}
