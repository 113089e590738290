//! How the group was founded, and what follows from that for a node.
//!
//! A bootstrap writes the founders into the log. Founders that take their members from the storage
//! leave no trace there, so a member that joins cannot tell who they are. Two rules close that gap:
//!
//! * A leader adds the membership before a change to the change's entry
//!   (`wire::prior_membership`), unless it knows that the log begins with a bootstrap.
//! * A node that has no membership yet (`membership::Joiner`) votes and replicates, but does not
//!   campaign.
//!
//! A change in encoded form keeps its bytes. Then the joiner can tell from its leader that the log
//! lacks a founder: either the leader is one, or it names one in a heartbeat.
//!
//! A group must not mix bootstrapped founders with others: both use term 1, for different entries.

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

/// The term of a bootstrap's entries. A bootstrapped group has no leader in it.
pub(crate) const BOOTSTRAP_TERM: Term = Term(1);

/// The context of a heartbeat that names a founder begins with this, and ends with the id. Members
/// of other implementations echo it like any context.
const FOUNDER_CONTEXT: &[u8] = b"founder:";

/// The founder that a heartbeat with this context names.
pub(crate) fn founder_in(context: &[u8]) -> Option<NodeId> {
    NodeId::new(u64::from_le_bytes(context.strip_prefix(FOUNDER_CONTEXT)?.try_into().ok()?))
}

/// What a node knows about the founding of its group.
#[derive(Debug, Default)]
pub(crate) struct Founding {
    /// Present until the membership is established.
    joiner: Option<Box<Joiner>>,
    /// Whether the node got its whole membership from a bootstrap and the later entries. Then a
    /// member that joins can do the same.
    is_in_log: bool,
    /// Whether the node has applied an entry with a prior membership since its start.
    has_seen_prior: bool,
    bootstrap: Bootstrap,
}

/// What the node has of a bootstrap, to compare it with the log of its first leader.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
enum Bootstrap {
    #[default]
    None,
    /// At the start the log had entries of a bootstrap and no others. It may lack the last ones.
    Stored,
    /// The node was bootstrapped since its start.
    Complete,
    /// A leader has shown that its group was founded differently.
    Contradicted,
}

impl Founding {
    /// The state of a node that starts with this stored state.
    pub(crate) fn at_start<S: Storage>(
        own: NodeId,
        stored: &Membership,
        hard_state: &HardState,
        log: &mut Log<S>,
    ) -> Self {
        let is_compacted = log.base() > Index::ZERO;
        // Only a log without later terms needs the check for mixed foundings.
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

    /// The node is bootstrapped now.
    pub(crate) fn on_bootstrap(&mut self) {
        *self = Self { is_in_log: true, bootstrap: Bootstrap::Complete, ..Self::default() };
    }

    /// A snapshot has replaced the log and the membership.
    pub(crate) fn on_snapshot(&mut self) {
        *self = Self { is_in_log: self.is_in_log, ..Self::default() };
    }

    /// Present until the membership is established.
    pub(crate) fn joiner(&self) -> Option<&Joiner> {
        self.joiner.as_deref()
    }

    /// Whether changes need no prior membership in their entries.
    pub(crate) const fn is_in_log(&self) -> bool {
        self.is_in_log
    }

    /// Whether this node's bootstrap contradicts the log of a leader.
    pub(crate) fn is_mixed(&self) -> bool {
        self.bootstrap == Bootstrap::Contradicted
    }

    /// The leader of this term has sent a heartbeat with this context.
    #[inline]
    pub(crate) fn on_heartbeat(&mut self, context: &[u8], term: Term) {
        if let Some(joiner) = &mut self.joiner
            && let Some(founder) = founder_in(context)
        {
            joiner.on_missing_founder(founder, term);
        }
    }

    /// A candidate asks for the node's vote.
    pub(crate) fn on_candidate(&mut self, candidate: NodeId) {
        if let Some(joiner) = &mut self.joiner {
            joiner.on_candidate(candidate);
        }
    }

    /// The node sees this entry with a change, before it is applied.
    pub(crate) fn on_change_entry(&mut self, entry: &Entry) {
        let Some(joiner) = &mut self.joiner else { return };
        if begins_bootstrap(entry) {
            (self.joiner, self.is_in_log) = (None, true);
        } else {
            joiner.on_handed_out(entry);
        }
    }

    /// The membership after a change, and the reason if the change is skipped. `entry` is the
    /// change's entry, if the program has passed it.
    pub(crate) fn apply(
        &mut self,
        own: NodeId,
        now: &Membership,
        change: &ConfChangeV2,
        entry: Option<&Entry>,
    ) -> (Membership, Option<ChangeError>) {
        let Some(joiner) = &mut self.joiner else {
            // For the time before it joined, a member takes the leader's word: the list that it was
            // started with may be that of a later time.
            let prior = entry.and_then(prior_membership::read);
            self.has_seen_prior |= prior.is_some();
            let prior = prior.filter(|prior| !prior.contains(own));
            return prior.as_ref().unwrap_or(now).apply_or_skip(change);
        };
        // The node's own copy comes first: a program that encodes an entry again loses the field.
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
        // A node that does not know the members cannot tell whether the others skip the change.
        let is_logged = handed_out.is_some();
        let skipped = joiner.apply(change).err().filter(|_| joiner.has_members() || !is_logged);
        (joiner.membership(), skipped)
    }
}

/// Whether entry 1 can be read, and begins a bootstrap.
fn is_bootstrap<S: Storage>(log: &mut Log<S>) -> bool {
    log.base() == Index::ZERO
        && log.term(Index(1)) == Some(BOOTSTRAP_TERM)
        && log.slice(Index(1), Index(2), 0).is_ok_and(|first| first.iter().any(begins_bootstrap))
}

/// Lets a node that starts look for its vote in the whole log, so that the first change that it
/// applies has the right result. If the log cannot be read, the node looks while it applies.
fn read_evidence<S: Storage>(joiner: &mut Joiner, hard_state: &HardState, log: &mut Log<S>) {
    if let Some(candidate) = hard_state.vote {
        joiner.on_leader(candidate, hard_state.term);
    }
    if let Ok(entries) = log.conf_changes(Index::ZERO, log.last_index()) {
        joiner.on_read(&changes_in(&entries), log.last().term);
    }
}

impl<S: Storage> Core<S> {
    /// This leader is about to send its log from entry 1 on. If the log adds the leader but not all
    /// founders, the member would take it for complete. So the leader names a founder first.
    #[cold]
    pub(crate) fn name_missing_founder(&mut self, to: NodeId) {
        let Some(founder) = self.founder_missing_in_log(to) else { return };
        let context = [FOUNDER_CONTEXT, &founder.get().to_le_bytes()].concat().into();
        self.send(to, Body::Heartbeat(Heartbeat { commit: Index::ZERO, context }));
        // That message can be lost, and earlier releases ignore it.
        self.emit(|| Event::LogLacksFounders { to });
    }

    /// A member that the log does not name, if the log adds this node and the joiner.
    fn founder_missing_in_log(&mut self, joiner: NodeId) -> Option<NodeId> {
        // These cases need no search of the whole log.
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

    /// Reports it if this node is a member and does not know the others. Returns whether it is so.
    pub(crate) fn report_unknown_membership(&mut self) -> bool {
        let is_stuck = self.founding.joiner().is_some_and(Joiner::is_stuck);
        if is_stuck {
            self.emit(|| Event::MembershipUnknown);
        }
        is_stuck
    }

    /// Refuses the message of a leader whose log contradicts this node's bootstrap. Raft would take
    /// the leader's first entries and this node's for the same, by their index and term.
    #[inline]
    pub(crate) fn check_founding(&mut self, append: Option<&Append>) -> Result<(), Refusal> {
        if self.founding.bootstrap == Bootstrap::None || self.log.last().term != BOOTSTRAP_TERM {
            return Ok(());
        }
        let mut entries = append.into_iter().flat_map(|append| &append.entries);
        if self.term() == BOOTSTRAP_TERM || entries.any(|it| self.contradicts_bootstrap(it)) {
            // The node remembers it, because not every message of that group shows it.
            self.founding.bootstrap = Bootstrap::Contradicted;
        }
        if self.founding.is_mixed() { Err(Refusal::MixedFounding) } else { Ok(()) }
    }

    /// Whether no group with this node's bootstrap can have this entry.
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
    /// These committed entries are handed out while the membership is not established.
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

    /// Takes the present leader as evidence about a membership that is not established, and gives
    /// up or resumes the membership that the node assumes.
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
        // The vote is the only place in which every storage can keep this evidence over a restart.
        // The term has a leader, so the vote decides nothing any more.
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
