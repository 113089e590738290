//! How a joining node learns the group's founders (its initial members).
//!
//! A bootstrap writes the founders into the log. If the founders instead take their membership from
//! the storage, the log does not list them, and a joining member cannot tell who they are. Two
//! rules close that gap:
//!
//! * A leader stores the prior membership (the one before a change) in each change entry
//!   (`wire::prior_membership`), unless it knows that the log begins with a bootstrap.
//! * A node that has no membership yet (`membership::Joiner`) votes and replicates, but does not
//!   campaign.
//!
//! The leader does not add the prior membership to a change that is proposed as an encoded entry.
//! In that case the joining node learns from its leader that the log lacks a founder: either the
//! leader is such a founder, or it sends a founder's id in a heartbeat.
//!
//! A group must not mix bootstrapped founders with founders that were not bootstrapped: both use
//! term 1, for different entries.

use std::collections::BTreeSet;

use crate::core::Core;
use crate::entry::{Entries, Entry};
use crate::error::Refusal;
use crate::event::Event;
use crate::ids::{Index, NodeId, Term};
use crate::log::{Log, Storage};
use crate::membership::{
    ChangeError, ConfChangeV2, Joiner, Membership, added_by, begins_bootstrap, changes_in,
};
use crate::message::{Append, Body, Heartbeat};
use crate::role::Raft;
use crate::state::HardState;
use crate::wire::prior_membership;

/// The term of the bootstrap entries. A bootstrapped group never has a leader in this term.
pub(crate) const BOOTSTRAP_TERM: Term = Term(1);

/// The prefix of a heartbeat context that carries the id of a founder (an initial member). Other
/// Raft implementations echo it like any other context.
const FOUNDER_CONTEXT: &[u8] = b"founder:";

/// Parses the id of a founder (an initial member) from a heartbeat context, if the context carries
/// one.
pub(crate) fn founder_in(context: &[u8]) -> Option<NodeId> {
    NodeId::new(u64::from_le_bytes(context.strip_prefix(FOUNDER_CONTEXT)?.try_into().ok()?))
}

/// The node's knowledge of how its group was initialised.
#[derive(Debug, Default)]
pub(crate) struct Founding {
    /// The state of a joining node; `None` once the membership is known.
    joiner: Option<Box<Joiner>>,
    /// Whether the node derived its whole membership from bootstrap entries and later changes. If
    /// so, a joining member can do the same.
    is_in_log: bool,
    /// Whether the node has, since it started, applied a membership change whose entry also carries
    /// the membership before that change.
    has_seen_prior: bool,
    bootstrap: Bootstrap,
}

/// Whether and how this node was bootstrapped. The node checks this against the log of its first
/// leader.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
enum Bootstrap {
    #[default]
    None,
    /// At startup the log had only bootstrap entries. The last of them may be missing.
    Stored,
    /// `bootstrap` was called on this node since it started.
    Complete,
    /// A leader's log shows that the group was initialised differently.
    Contradicted,
}

impl Founding {
    /// Derives from the storage, at startup, how the group was initialised.
    pub(crate) fn at_start<S: Storage>(
        own: NodeId,
        stored: &Membership,
        hard_state: &HardState,
        log: &mut Log<S>,
    ) -> Self {
        let is_compacted = log.base() > Index::ZERO;
        // Only a log that ends in the bootstrap term must be checked for a bootstrap mismatch.
        let is_first_term = log.last().term == BOOTSTRAP_TERM;
        let is_bootstrapped = (is_first_term || stored.is_empty()) && is_bootstrap(log);
        let joiner = stored.is_empty().then(|| {
            let mut joiner = Joiner::new(own, is_compacted);
            if !is_compacted && !is_bootstrapped {
                read_evidence(&mut joiner, hard_state, log);
            }
            Box::new(joiner)
        });
        let bootstrap = if is_bootstrapped { Bootstrap::Stored } else { Bootstrap::None };
        Self { joiner, bootstrap, ..Self::default() }
    }

    /// Records that the node was bootstrapped.
    pub(crate) fn on_bootstrap(&mut self) {
        *self = Self { is_in_log: true, bootstrap: Bootstrap::Complete, ..Self::default() };
    }

    /// Records that a snapshot has replaced the log and the membership.
    pub(crate) fn on_snapshot(&mut self) {
        *self = Self { is_in_log: self.is_in_log, ..Self::default() };
    }

    /// The state of a joining node; `None` once the membership is known.
    pub(crate) fn joiner(&self) -> Option<&Joiner> {
        self.joiner.as_deref()
    }

    /// Whether the log lists the initial members, so that membership change entries need not carry
    /// the membership before the change.
    pub(crate) const fn is_in_log(&self) -> bool {
        self.is_in_log
    }

    /// Whether this node's bootstrap contradicts the log of a leader.
    pub(crate) fn is_mixed(&self) -> bool {
        self.bootstrap == Bootstrap::Contradicted
    }

    /// Records the id of a founder (an initial member) if the leader's heartbeat context carries
    /// one.
    #[inline]
    pub(crate) fn on_heartbeat(&mut self, context: &[u8], term: Term) {
        if let Some(joiner) = &mut self.joiner
            && let Some(founder) = founder_in(context)
        {
            joiner.on_missing_founder(founder, term);
        }
    }

    /// Records that a candidate has requested this node's vote.
    pub(crate) fn on_candidate(&mut self, candidate: NodeId) {
        if let Some(joiner) = &mut self.joiner {
            joiner.on_candidate(candidate);
        }
    }

    /// Inspects a membership change entry before it is applied.
    pub(crate) fn on_change_entry(&mut self, entry: &Entry) {
        let Some(joiner) = &mut self.joiner else { return };
        if begins_bootstrap(entry) {
            (self.joiner, self.is_in_log) = (None, true);
        } else {
            joiner.on_handed_out(entry);
        }
    }

    /// Returns the membership after a change, and the error if the change is skipped. `entry` is
    /// the change's log entry, if the program passed it.
    pub(crate) fn apply(
        &mut self,
        own: NodeId,
        now: &Membership,
        change: &ConfChangeV2,
        entry: Option<&Entry>,
    ) -> (Membership, Option<ChangeError>) {
        let Some(joiner) = &mut self.joiner else {
            // For changes from before this node joined, trust the previous membership that the
            // leader stored in the entry: the member list that this node was started with may be
            // from a later time.
            let prior = entry.and_then(prior_membership::read);
            self.has_seen_prior |= prior.is_some();
            let prior = prior.filter(|prior| !prior.contains(own));
            return prior.as_ref().unwrap_or(now).apply_or_skip(change);
        };
        // Prefer the node's own copy of the entry: a program that re-encodes an entry loses the
        // previous membership that the leader stored in it.
        let handed_out = joiner.take_entry(change, entry.map(|entry| entry.index));
        let prior = match handed_out.as_ref().or(entry) {
            Some(entry) if begins_bootstrap(entry) => Some(Membership::default()),
            Some(entry) => prior_membership::read(entry),
            None => joiner.is_founder_in(change).then(|| joiner.replayed().clone()),
        };
        let applied = prior.map(|prior| prior.apply_or_skip(change));
        if let Some(applied) = applied.filter(|(membership, _)| !membership.is_empty()) {
            self.joiner = None;
            return applied;
        }
        // A node that does not know the membership cannot tell whether its peers skip this
        // membership change as invalid.
        let is_logged = handed_out.is_some();
        let skipped = joiner.apply(change).err().filter(|_| joiner.has_members() || !is_logged);
        (joiner.membership(), skipped)
    }
}

/// Whether entry 1 is readable and is the first entry of a bootstrap.
fn is_bootstrap<S: Storage>(log: &mut Log<S>) -> bool {
    log.base() == Index::ZERO
        && log.term(Index(1)) == Some(BOOTSTRAP_TERM)
        && log.slice(Index(1), Index(2), 0).is_ok_and(|first| first.iter().any(begins_bootstrap))
}

/// At startup, checks whether any log entry adds the node that this node voted for; if not, the log
/// does not list all initial members. This must be known before the first membership change is
/// applied. If the log cannot be read, the check happens while entries are applied.
fn read_evidence<S: Storage>(joiner: &mut Joiner, hard_state: &HardState, log: &mut Log<S>) {
    if let Some(candidate) = hard_state.vote {
        joiner.on_leader(candidate, hard_state.term);
    }
    if let Ok(entries) = log.conf_changes(Index::ZERO, log.last_index()) {
        joiner.on_read(&changes_in(&entries), log.last().term);
    }
}

impl<S: Storage> Core<S> {
    /// Called before the leader sends a member its log from entry 1 on. If the log adds the leader
    /// but not all founders (initial members), the member would assume that the log lists every
    /// member. So the leader first sends a missing founder's id in a heartbeat.
    #[cold]
    pub(crate) fn name_missing_founder(&mut self, to: NodeId) {
        let Some(founder) = self.founder_missing_in_log(to) else { return };
        let context = [FOUNDER_CONTEXT, &founder.get().to_le_bytes()].concat().into();
        self.send(to, Body::Heartbeat(Heartbeat { commit: Index::ZERO, context }));
        // Also emit a warning, because the heartbeat can be lost and earlier releases ignore the
        // founder id in its context.
        self.emit(|| Event::LogLacksFounders { to });
    }

    /// Returns a member that no log entry adds, provided that log entries add both this node and
    /// the joining node `joiner`.
    fn founder_missing_in_log(&mut self, joiner: NodeId) -> Option<NodeId> {
        // Do not scan the log if it is known to tell a joining node the membership, or if it is
        // compacted.
        let Founding { is_in_log, has_seen_prior, .. } = self.founding;
        if is_in_log
            || has_seen_prior
            || self.log.base() > Index::ZERO
            || is_bootstrap(&mut self.log)
        {
            return None;
        }
        let entries = self.log.conf_changes(Index::ZERO, self.log.last_index()).ok()?;
        let changes = changes_in(&entries);
        let added: BTreeSet<NodeId> = changes.iter().flat_map(added_by).map(|(id, _)| id).collect();
        let has_prior = entries.iter().any(|entry| prior_membership::read(entry).is_some());
        if has_prior || !added.contains(&self.id()) || !added.contains(&joiner) {
            return None;
        }
        self.membership.members().find(|id| !added.contains(id))
    }

    /// Emits `MembershipUnknown` and returns true if this node is a member but does not know the
    /// other members.
    pub(crate) fn report_unknown_membership(&mut self) -> bool {
        let is_stuck = self.founding.joiner().is_some_and(Joiner::is_stuck);
        if is_stuck {
            self.emit(|| Event::MembershipUnknown);
        }
        is_stuck
    }

    /// Refuses a message from a leader whose log contradicts this node's bootstrap. Otherwise Raft
    /// would treat the first entries of both logs as equal, because their indexes and terms match.
    #[inline]
    pub(crate) fn check_founding(&mut self, append: Option<&Append>) -> Result<(), Refusal> {
        if self.founding.bootstrap == Bootstrap::None || self.log.last().term != BOOTSTRAP_TERM {
            return Ok(());
        }
        let mut entries = append.into_iter().flat_map(|append| &append.entries);
        if self.term() == BOOTSTRAP_TERM || entries.any(|it| self.contradicts_bootstrap(it)) {
            // Remember that this node's bootstrap contradicts the leader's log, because not every
            // message from that leader reveals the mismatch.
            self.founding.bootstrap = Bootstrap::Contradicted;
        }
        if self.founding.is_mixed() { Err(Refusal::MixedFounding) } else { Ok(()) }
    }

    /// Whether this entry is impossible in a group that was bootstrapped like this node.
    #[cold]
    fn contradicts_bootstrap(&self, entry: &Entry) -> bool {
        if entry.term != BOOTSTRAP_TERM {
            return entry.index <= self.log.committed();
        }
        let is_complete = self.founding.bootstrap == Bootstrap::Complete;
        !entry.is_conf_change()
            || (is_complete && entry.index > self.log.last_index())
            || (entry.index > Index(1) && prior_membership::read(entry).is_some())
    }
}

impl<S: Storage> Raft<S> {
    /// Inspects committed entries that go to the application while the membership is still unknown.
    #[cold]
    pub(crate) fn on_handed_out_to_joiner(&mut self, committed: &Entries) {
        let founding = &mut self.core.founding;
        for entry in committed.iter().filter(|entry| entry.is_conf_change()) {
            founding.on_change_entry(entry);
        }
        if let Some((joiner, last)) = founding.joiner.as_mut().zip(committed.last()) {
            joiner.on_read(&changes_in(committed), last.term);
        }
        self.reconsider_membership();
    }

    /// While the membership is unknown, checks the membership derived from the log against the
    /// current leader, and then drops or reinstates that membership.
    #[cold]
    pub(crate) fn reconsider_membership(&mut self) {
        let core = &mut self.core;
        let (leader, term) = (core.leader(), core.term());
        let Some(joiner) = &mut core.founding.joiner else { return };
        if let Some(leader) = leader {
            joiner.on_leader(leader, term);
        }
        let is_changed = joiner.has_members() == core.membership.is_empty();
        let membership = is_changed.then(|| joiner.membership());
        // Persist what the node has learned about the initial members as its vote, the only field
        // that every storage keeps over a restart. That is safe because the term already has a
        // leader.
        if let Some(vote) = leader.and_then(|leader| joiner.vote_to_store(leader))
            && core.vote().is_none()
        {
            core.vote_for(vote);
        }
        if let Some(membership) = membership {
            let applied = core.log.applied();
            core.log.storage.on_membership(&membership, applied..=applied);
            self.switch_to(membership);
            self.core.report_unknown_membership();
        }
    }
}
