//! How a node without a stored membership derives one from the membership changes in its log.
//!
//! Two kinds of entry tell the node its membership for certain. One is a bootstrap entry. The other
//! is a change that also carries the membership from before it. Without these, the log may omit the
//! founders. Some applications add each founder through an explicit membership change, so their
//! logs are complete. The node must support those applications, but cannot recognise their logs. So
//! it assumes that the log lists all members, unless:
//!
//! * the log is compacted, so that membership changes may be missing from it;
//! * the node has followed a leader, but no log entry up to that leader's term adds that leader to
//!   the group;
//! * the first voter added by the log seems not to be an initial member, and no log entry adds any
//!   leader known to the node.
//!
//! That assumption is not enough to campaign, because an incomplete membership gives the wrong
//! quorum. The node first waits for a sign that the log is complete. One sign is an entry that adds
//! a leader or candidate known to the node. Without such an entry, that leader or candidate could
//! be a missing founder. The node also stops waiting when the log's first voter is no longer a
//! voter. The founders have then probably left, and no other sign may ever come.

use std::collections::{BTreeSet, VecDeque};
use std::slice;

use super::{ChangeError, ConfChangeKind, ConfChangeV2, Membership, added_by, change_in};
use crate::entry::Entry;
use crate::ids::{Index, NodeId, Term};
use crate::wire::prior_membership;

/// Whether `entry` is the first of the entries that `bootstrap` writes. Checking for index 1 is not
/// enough, because a group that was not bootstrapped has an entry 1 too. That is either the first
/// leader's empty entry, or an entry from a lost-quorum recovery.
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
    /// The ids of all nodes that the changes passed to `apply` tried to add. Changes that failed as
    /// invalid count too.
    added: BTreeSet<NodeId>,
    /// Whether the first voter that the log adds seems to have joined an existing group, which
    /// suggests that the log omits the initial members. True if that voter is this node, which
    /// started without a membership. Also true if an earlier change tried to add that voter, for
    /// example as a learner. The earlier change can have failed, because the replay starts with no
    /// voters.
    begins_with_joiner: bool,
    /// The first node that the log's changes made a voter. If the log lists the initial members,
    /// this is one of them. Otherwise it is a node that joined later.
    first_voter: Option<NodeId>,
    /// The membership changes that were returned in a Ready and are not applied yet.
    pending: VecDeque<Entry>,
    /// `listed` holds the nodes added by the log entries read so far. `read_term` is the term of
    /// the last entry read.
    listed: BTreeSet<NodeId>,
    read_term: Term,
    /// A node that no log entry read so far adds, with the term in which it was seen. It may be an
    /// initial member that the log omits. Normally it is the first such node that this node
    /// followed or voted for. `on_missing_founder` overwrites it when a leader reports an omitted
    /// initial member.
    unlisted_leader: Option<(NodeId, Term)>,
    /// Whether a log entry adds some leader or candidate that this node has heard from. That is
    /// taken as a sign that the log lists all members. Also set once this node has been the leader
    /// or has voted for itself.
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

    /// The membership that results from the changes applied so far. It may be incomplete: an
    /// initial member is missing if no log entry adds it.
    pub(crate) const fn replayed(&self) -> &Membership {
        &self.replayed
    }

    /// Whether this joining node considers the membership that it derived from its log,
    /// [`replayed`](Self::replayed), to be complete. Only then does the node use that membership.
    pub(crate) fn has_members(&self) -> bool {
        !self.replayed.is_empty()
            && !self.is_compacted
            && self.missing_founder().is_none()
            && (!self.begins_with_joiner || self.has_listed_leader)
    }

    /// The membership that the node uses. It is empty until the node knows the members, so that an
    /// application never stores an incomplete membership.
    pub(crate) fn membership(&self) -> Membership {
        if self.has_members() { self.replayed.clone() } else { Membership::default() }
    }

    /// Whether the node has been added to the group but still does not know the other members. A
    /// node that has not been added yet is not stuck, because it is not expected to know them.
    pub(crate) fn is_stuck(&self) -> bool {
        !self.has_members() && (self.is_compacted || self.added.contains(&self.own))
    }

    /// Whether the node has derived a membership from its log, but cannot yet be sure that this
    /// membership is complete. Such a node does not campaign.
    pub(crate) fn is_unsure(&self) -> bool {
        // Before it campaigns, the node normally waits to hear from a leader or candidate that was
        // added by a log entry. But after the initial members have left, all remaining nodes could
        // wait for each other forever. So stop waiting once the first voter added by the log is no
        // longer a voter, which suggests that the initial members have left.
        let has_first_voter = self.first_voter.is_some_and(|id| self.replayed.is_voter(id));
        self.has_members()
            && (self.unlisted_leader.is_some() || (has_first_voter && !self.has_listed_leader))
    }

    /// Returns a node id to store as the vote, so that the node still knows after a restart whether
    /// the log omits an initial member. The id is that of an omitted member, if one is known.
    /// Otherwise it is `leader`, provided that a log entry adds `leader` and the membership seems
    /// complete. After a restart, the node checks whether any entry adds the stored id.
    pub(crate) fn vote_to_store(&self, leader: NodeId) -> Option<NodeId> {
        let is_listed = self.has_members() && self.listed.contains(&leader);
        self.missing_founder().or(is_listed.then_some(leader))
    }

    /// Returns a founder that no log entry adds, if one is known. Only the node in
    /// `unlisted_leader` is considered. A leader of term 5, say, is either an initial member or was
    /// added by an entry before term 5. So it counts as an initial member once this node has read
    /// its log up to term 5 without finding such an entry.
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

    /// Records the leader's report that no log entry adds the initial member `founder`. A
    /// membership built from the log alone would therefore be incomplete. `founder` replaces any
    /// node already in `unlisted_leader`, because an unread entry might still add that other node.
    pub(crate) fn on_missing_founder(&mut self, founder: NodeId, term: Term) {
        if founder != self.own && !self.listed.contains(&founder) {
            self.unlisted_leader = Some((founder, term));
        }
    }

    /// Records a vote request from `candidate`. If a log entry adds the candidate, that is taken as
    /// a sign that the log lists all members. In a log that omits the initial members, candidates
    /// would often have no such entry. A missing entry proves nothing, though: the candidate may
    /// have joined after this node's last entry.
    pub(crate) fn on_candidate(&mut self, candidate: NodeId) {
        self.has_listed_leader |= self.listed.contains(&candidate);
    }

    /// Records the membership changes that the node found by reading its log. `term` is the term of
    /// the last entry that the node read.
    pub(crate) fn on_read(&mut self, changes: &[ConfChangeV2], term: Term) {
        self.listed.extend(changes.iter().flat_map(added_by).map(|(id, _)| id));
        self.read_term = self.read_term.max(term);
        let listed = self.unlisted_leader.take_if(|(leader, _)| self.listed.contains(leader));
        self.has_listed_leader |= listed.is_some();
    }

    /// Records a membership change entry that a Ready has handed to the application to apply.
    pub(crate) fn on_handed_out(&mut self, entry: &Entry) {
        self.pending.push_back(entry.clone());
    }

    /// Finds the log entry for the `change` that the application is applying, and takes it out of
    /// `pending`. The search uses `index` if the application passed one. Otherwise it looks for an
    /// entry with the same operations on the same nodes. Earlier entries are dropped too: the
    /// application has passed over them, and so vetoed them.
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

    /// Whether the application is using `change` to declare an initial member. Called for a change
    /// that matches no log entry waiting to be applied. An application may apply such changes at
    /// startup, to tell the node about the initial members. But it may also be repeating a change
    /// from the log. A repeat adds nobody new, so look for a voter that no earlier change tried to
    /// add.
    pub(crate) fn is_founder_in(&self, change: &ConfChangeV2) -> bool {
        added_by(change)
            .any(|(id, kind)| kind == ConfChangeKind::AddVoter && !self.added.contains(&id))
    }

    /// Applies a change to the membership built from the log so far (`replayed`). This is the
    /// fallback for entries that do not carry the membership from before their change.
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

/// Whether the change `applied` has the same steps as the change `logged`. A step that the
/// application vetoed, by setting its node id to zero, matches any step.
fn has_same_steps(applied: &ConfChangeV2, logged: &ConfChangeV2) -> bool {
    let mut pairs = applied.changes.iter().zip(&logged.changes);
    applied.changes.len() == logged.changes.len()
        && pairs.all(|(applied, logged)| applied == logged || applied.node == 0)
}
