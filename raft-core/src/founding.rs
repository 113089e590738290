//! How a joining node learns the group's founders.
//!
//! A bootstrap writes the founders into the log. If the founders instead take their membership from
//! the storage, the log does not list them, and a joining member cannot tell who they are. Two
//! rules handle this case:
//!
//! * In each membership change entry, a leader also stores the membership from before that change
//!   (`wire::prior_membership`). The leader omits it if the log is known to begin with a bootstrap.
//! * A node that has no membership yet (`membership::Joiner`) votes and replicates, but does not
//!   campaign.
//!
//! The first rule has a gap: the leader does not add the prior membership to a change that was
//! proposed as an already encoded entry. A joining node must then build its membership from the
//! changes alone, and may miss founders. The node has two ways to notice that. It may see that no
//! log entry adds its leader, so the leader is a missing founder. Or the leader may name a missing
//! founder in a heartbeat.
//!
//! A group must start in one way only: bootstrap all founders, or none of them. A bootstrap writes
//! membership changes into term 1. Without a bootstrap, an elected leader can write its own entries
//! in term 1. Mixing the two could give different entries the same index and term.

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

/// Marks a heartbeat context that carries the id of a founder: the id follows this prefix. Other
/// Raft implementations simply echo such a context.
const FOUNDER_CONTEXT: &[u8] = b"founder:";

/// Parses the id of a founder from a heartbeat context, if the context carries one.
pub(crate) fn founder_in(context: &[u8]) -> Option<NodeId> {
    NodeId::new(u64::from_le_bytes(context.strip_prefix(FOUNDER_CONTEXT)?.try_into().ok()?))
}

/// The node's knowledge of how its group was initialised.
#[derive(Debug, Default)]
pub(crate) struct Founding {
    /// The state of a joining node; `None` once the membership is known.
    joiner: Option<Box<Joiner>>,
    /// Whether this node's whole membership came from log entries, namely the bootstrap entries and
    /// later membership changes. If so, a joining member can learn the membership by replaying the
    /// log.
    is_in_log: bool,
    /// Whether the node has applied a membership change entry that carries the prior membership
    /// (the membership from before the change). Only entries applied since the node started count.
    has_seen_prior: bool,
    bootstrap: Bootstrap,
}

/// Whether and how this node was bootstrapped. When the node first has a leader, it checks that the
/// leader's log agrees with the node's own bootstrap entries.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
enum Bootstrap {
    #[default]
    None,
    /// The node was bootstrapped before its last restart, and found the entries in its log. The
    /// node cannot tell whether all bootstrap entries reached the storage.
    Stored,
    /// `bootstrap` was called during the current run, so the node has all of its bootstrap entries.
    Complete,
    /// This node was bootstrapped, but a leader's log begins with different entries.
    Contradicted,
}

impl Founding {
    /// At startup, determines from the stored state how the group was initialised.
    pub(crate) fn at_start<S: Storage>(
        own: NodeId,
        stored: &Membership,
        hard_state: &HardState,
        log: &mut Log<S>,
    ) -> Self {
        // `check_founding` compares this node's bootstrap entries with a leader's log only while
        // this node's last entry has their term, `BOOTSTRAP_TERM`. A later term means that this
        // node has already accepted or written newer entries.
        let is_first_term = log.last().term == BOOTSTRAP_TERM;
        let is_bootstrapped = (is_first_term || stored.is_empty()) && is_bootstrap(log);
        let joiner = stored.is_empty().then(|| {
            let mut joiner = Joiner::new(own, log.base() > Index::ZERO);
            if !is_bootstrapped {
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

    /// Whether the log lists the initial members. If so, membership change entries need not record
    /// the previous membership.
    pub(crate) const fn is_in_log(&self) -> bool {
        self.is_in_log
    }

    /// Whether the group's members were started in conflicting ways. That is so if this node was
    /// bootstrapped, but a leader's log begins with different entries.
    pub(crate) fn is_mixed(&self) -> bool {
        self.bootstrap == Bootstrap::Contradicted
    }

    /// On a joining node, checks whether the heartbeat's context holds the id of an initial member
    /// that no log entry adds. The leader sends such an id to warn that a membership built from the
    /// log alone would be incomplete.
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

    /// Applies a membership change, and returns the resulting membership. If the change is invalid,
    /// it is skipped and its error is returned as well. `entry` is the change's log entry, if the
    /// application passed it.
    pub(crate) fn apply(
        &mut self,
        own: NodeId,
        now: &Membership,
        change: &ConfChangeV2,
        entry: Option<&Entry>,
    ) -> (Membership, Option<ChangeError>) {
        let Some(joiner) = &mut self.joiner else {
            // The entry may carry the membership from before the change (`prior`). If `prior` does
            // not list this node, the node had not joined yet. Its current membership (`now`) may
            // then come from a startup list that is newer than the change. So such a node applies
            // the change to `prior`.
            let prior = entry.and_then(prior_membership::read);
            self.has_seen_prior |= prior.is_some();
            let prior = prior.filter(|prior| !prior.contains(own));
            return prior.as_ref().unwrap_or(now).apply_or_skip(change);
        };
        // Prefer this node's own copy of the entry to the application's. An extra field of the
        // entry may hold the membership that preceded the change. That field is lost if the
        // application decodes the change and encodes it again.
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
        // Decide whether to tell the caller that the change failed. With an incomplete membership,
        // a change from the log can fail here but succeed on other nodes. Such a failure means
        // nothing, so it is not reported.
        let is_logged = handed_out.is_some();
        let skipped = joiner.apply(change).err().filter(|_| joiner.has_members() || !is_logged);
        (joiner.membership(), skipped)
    }
}

/// Whether the log begins with a bootstrap entry. Returns false if entry 1 is compacted or cannot
/// be read.
fn is_bootstrap<S: Storage>(log: &mut Log<S>) -> bool {
    log.term(Index(1)) == Some(BOOTSTRAP_TERM)
        && log.slice(Index(1), Index(2), 0).is_ok_and(|first| first.iter().any(begins_bootstrap))
}

/// At startup, checks whether the group has an initial member that no log entry adds. This must be
/// known before any change is applied, or the node could adopt an incomplete membership. The check
/// uses the stored vote. Suppose that this node voted for node 2 in term 5, and its log reaches
/// term 5. If no entry adds node 2, then node 2 did not join later, so it counts as such an initial
/// member. If the log cannot be read now, the check happens later, while entries are applied.
fn read_evidence<S: Storage>(joiner: &mut Joiner, hard_state: &HardState, log: &mut Log<S>) {
    if let Some(candidate) = hard_state.vote {
        joiner.on_leader(candidate, hard_state.term);
    }
    if let Ok(entries) = log.conf_changes(Index::ZERO, log.last_index()) {
        joiner.on_read(&changes_in(&entries), log.last().term);
    }
}

impl<S: Storage> Core<S> {
    /// Sends `to` a heartbeat that names an initial member that no log entry adds. Called before
    /// the leader sends its log from entry 1. Without this heartbeat, a joining node that finds an
    /// entry adding its leader would assume that the log lists every member. That can be wrong if
    /// the leader itself joined later.
    #[cold]
    pub(crate) fn name_missing_founder(&mut self, to: NodeId) {
        let Some(founder) = self.founder_missing_in_log(to) else { return };
        let context = [FOUNDER_CONTEXT, &founder.get().to_le_bytes()].concat().into();
        self.send(to, Body::Heartbeat(Heartbeat { commit: Index::ZERO, context }));
        // Also emit a warning, because the heartbeat may have no effect. The heartbeat can be lost,
        // and etcd's raft ignores the initial member's id that it carries.
        self.emit(|| Event::LogLacksFounders { to });
    }

    /// Returns a current member that no log entry adds, and that must therefore be an initial
    /// member. The leader reports it to the joining node `joiner`. Returns `None` if no entry adds
    /// this leader, because `joiner` can then see for itself that the log omits members. Also
    /// returns `None` if no entry adds `joiner`, which may itself be an initial member.
    fn founder_missing_in_log(&mut self, joiner: NodeId) -> Option<NodeId> {
        // Skip the search if the joining node can learn all members anyway: from bootstrap entries,
        // or from a change entry that records the whole preceding membership. In a compacted log
        // the search fails, and rightly so: the entry that adds a member may simply be gone.
        let Founding { is_in_log, has_seen_prior, .. } = self.founding;
        if is_in_log || has_seen_prior || is_bootstrap(&mut self.log) {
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

    /// Whether this node was bootstrapped, and has seen neither an election nor a contradiction.
    pub(crate) fn is_in_bootstrap_term(&self) -> bool {
        matches!(self.founding.bootstrap, Bootstrap::Stored | Bootstrap::Complete)
            && self.term() == BOOTSTRAP_TERM
    }

    /// Refuses a leader's message if the leader's log contradicts this node's bootstrap entries. In
    /// that case, the first entries of the two logs have equal indexes and terms, but different
    /// contents. Raft compares only indexes and terms, so without this check it would consider the
    /// logs to match. A message whose `term` is zero proves nothing, because no leader has sent it.
    #[inline]
    pub(crate) fn check_founding(
        &mut self,
        term: Term,
        append: Option<&Append>,
    ) -> Result<(), Refusal> {
        if self.founding.bootstrap == Bootstrap::None
            || self.log.last().term != BOOTSTRAP_TERM
            || term == Term::ZERO
        {
            return Ok(());
        }
        let mut entries = append.into_iter().flat_map(|append| &append.entries);
        if self.term() == BOOTSTRAP_TERM || entries.any(|it| self.contradicts_bootstrap(it)) {
            // The leader's log contradicts this node's bootstrap entries. Not every message from
            // the leader reveals the contradiction. So record it, in order to refuse the leader's
            // later messages as well.
            self.founding.bootstrap = Bootstrap::Contradicted;
        }
        if self.founding.is_mixed() { Err(Refusal::MixedFounding) } else { Ok(()) }
    }

    /// Whether `entry`, which came from the leader, proves that the leader's group was bootstrapped
    /// differently from this node.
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
    /// Called when a joining node hands committed entries to the application. The node keeps a copy
    /// of each membership change, to use when the application applies it. The node also notes which
    /// members the entries add, and rechecks whether the membership built from its log is complete.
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

    /// Decides again whether a joining node can trust the membership that it built from its log.
    /// For example, the node may find that no entry adds its leader. The membership is then
    /// incomplete, and the node switches to an empty one. This keeps the node from campaigning, and
    /// the application from storing an incomplete membership. Does nothing once the node knows its
    /// membership for certain.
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
        // Remember across a restart whether the log lists the initial members. To do so, store a
        // node id as this term's vote, the only field that can hold an id in every storage. The id
        // is that of an initial member that no log entry adds, if one is known. Otherwise it is the
        // leader's, provided that an entry adds the leader. After a restart, a stored id that no
        // entry adds shows that the log omits a member. Setting the vote cannot affect an election,
        // because the term already has a leader.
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
