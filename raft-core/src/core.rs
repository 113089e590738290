//! The state that a node has in every role, and [`Core::send_as`], which every message goes
//! through.
//!
//! What only a leader or a candidate has lives in that role (`role`), so that a follower cannot
//! change it by mistake.

use crate::config::Settings;
use crate::error::{DropReason, Error};
use crate::event::Event;
use crate::founding::Founding;
use crate::ids::{Index, NodeId, Term};
use crate::log::{Log, Storage};
use crate::membership::Membership;
use crate::message::{AppendResponse, Body, Message, MessageKind};
use crate::metrics::Metrics;
use crate::pending::Pending;
use crate::state::{HardState, ReadState};

/// Called with each event as it happens, from inside the call that caused it.
pub type Observer = Box<dyn FnMut(&Event) + Send>;

/// The part of a node that does not depend on its role.
pub(crate) struct Core<S> {
    pub(crate) settings: Settings,
    term: Term,
    vote: Option<NodeId>,
    leader: Option<NodeId>,
    pub(crate) log: Log<S>,
    /// Empty while it is unknown.
    pub(crate) membership: Membership,
    pub(crate) founding: Founding,
    /// How far this node has told the leader of this term that their logs match.
    pub(crate) acknowledged: Index,
    /// The membership contains all changes up to this index: from a snapshot that was restored, or
    /// from the stored state.
    pub(crate) restored: Index,
    /// Ticks since the leader was last heard; on a leader, since it last checked its quorum.
    pub(crate) election_elapsed: u32,
    /// Ticks since any leader was last heard, whatever became of the term since: what this node
    /// promised by its answer does not end with the term (see `ReadOnly::LeaseBased`).
    pub(crate) since_leader: u32,
    /// This node's election timeout until its role or term changes (paper, section 5.2).
    pub(crate) randomized_timeout: u32,
    random: Random,
    pub(crate) pending: Pending,
    /// Messages for the next Ready that are sent at once.
    pub(crate) messages: Vec<Message>,
    /// Messages for the next Ready that are sent when all of it is durable: see
    /// [`send_as`](Self::send_as).
    pub(crate) messages_after_sync: Vec<Message>,
    /// This node's messages to itself, which it takes when the next Ready is advanced. With
    /// asynchronous storage writes they are in `messages_after_sync`.
    pub(crate) own_messages: Vec<Message>,
    /// Reads for the next Ready: they can be answered.
    pub(crate) read_states: Vec<ReadState>,
    pub(crate) metrics: Metrics,
    /// Boxed, so that a node without an observer spends only one word on it.
    observer: Option<Box<ObserverSlot>>,
}

/// The observer, or an event that happened before there could be one.
enum ObserverSlot {
    Set(Observer),
    Awaited(Box<Event>),
}

impl<S: Storage> Core<S> {
    pub(crate) fn new(settings: Settings, seed: u64, log: Log<S>, membership: Membership) -> Self {
        // Members that were given one seed, and began together, would split every vote.
        let random = Random(seed ^ Random(settings.id.get()).next());
        let mut core = Self {
            settings,
            term: Term::ZERO,
            vote: None,
            leader: None,
            log,
            membership,
            founding: Founding::default(),
            acknowledged: Index::ZERO,
            restored: Index::ZERO,
            election_elapsed: 0,
            since_leader: u32::MAX,
            randomized_timeout: 0,
            random,
            pending: Pending::NOTHING,
            messages: Vec::new(),
            messages_after_sync: Vec::new(),
            own_messages: Vec::new(),
            read_states: Vec::new(),
            metrics: Metrics::default(),
            observer: None,
        };
        core.draw_election_timeout();
        core
    }

    pub(crate) const fn id(&self) -> NodeId {
        self.settings.id
    }

    pub(crate) const fn term(&self) -> Term {
        self.term
    }

    /// Whom this node voted for in this term.
    pub(crate) const fn vote(&self) -> Option<NodeId> {
        self.vote
    }

    /// Who leads this term, as far as this node knows.
    pub(crate) const fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    pub(crate) const fn hard_state(&self) -> HardState {
        HardState { term: self.term, vote: self.vote, commit: self.log.committed() }
    }

    /// Whether this node may become leader: a voter whose log is not about to be replaced.
    pub(crate) fn is_promotable(&self) -> bool {
        self.membership.contains(self.id())
            && !self.membership.is_learner(self.id())
            && self.log.unstable_snapshot().is_none()
    }

    /// The term of the next election. A node that was founded from a snapshot may have no term of
    /// its own yet: what it appends as a leader must not fall behind what it has.
    pub(crate) fn next_term(&self) -> Term {
        self.term.next().max(self.log.last().term)
    }

    /// Continues from the stored state.
    ///
    /// A Ready's entries are written before its hard state. A crash in between leaves entries of a
    /// term in which this node has not voted yet: what depends on a write is sent after all of it.
    pub(crate) fn recover(&mut self, hard_state: &HardState) {
        let last = self.log.last().term;
        let is_newer = last > hard_state.term && self.log.last_index() > self.log.base();
        self.term = if is_newer { last } else { hard_state.term };
        self.vote = if is_newer { None } else { hard_state.vote };
    }

    /// Enters a term, or starts over in the present one. A vote belongs to one term.
    pub(crate) fn reset(&mut self, term: Term) {
        if self.term != term {
            self.term = term;
            self.vote = None;
            self.pending.add(Pending::VOTE);
        }
        self.set_leader(None);
        self.pending.take(Pending::COALESCED);
        self.acknowledged = Index::ZERO;
        self.election_elapsed = 0;
        self.draw_election_timeout();
    }

    /// Votes in this term.
    pub(crate) fn vote_for(&mut self, candidate: NodeId) {
        if self.vote != Some(candidate) {
            self.vote = Some(candidate);
            self.pending.add(Pending::VOTE);
        }
    }

    /// Learns who leads this term, or that nobody is known to.
    pub(crate) fn set_leader(&mut self, leader: Option<NodeId>) {
        if self.leader != leader {
            self.leader = leader;
            self.pending.add(Pending::SOFT_STATE);
        }
    }

    /// Draws from `[n, 2n)`: split votes are rare because timeouts differ (paper, section 5.2).
    fn draw_election_timeout(&mut self) {
        let base = self.settings.election_timeout_ticks;
        self.randomized_timeout = base.saturating_add(self.random.below(base));
    }

    /// Sends a message in this node's name and term.
    pub(crate) fn send(&mut self, to: NodeId, body: Body) {
        debug_assert!(
            !matches!(body, Body::Propose(_) | Body::ReadIndex { .. }),
            "neither belongs to a term: whoever leads may answer"
        );
        self.send_as(Message { to, from: self.id(), term: self.term, body });
    }

    /// Puts a message into the next Ready.
    ///
    /// A message that promises something waits until everything in that Ready is durable. If it
    /// left earlier, a crash could make this node forget the promise: it would vote twice in a
    /// term, or be counted for entries that it has lost (thesis, section 3.8).
    #[inline(always)] // Callers know the kind of their message, so that only one arm is left.
    pub(crate) fn send_as(&mut self, message: Message) {
        debug_assert!(message.to != self.id(), "`send_own` is for that");
        self.metrics.count_sent(message.body.kind());
        let waits_for_sync = match message.body {
            Body::AppendResponse(_) | Body::VoteResponse(_) | Body::PreVoteResponse(_) => true,
            // With leases it promises to vote for nobody else for a while.
            Body::HeartbeatResponse { .. } => self.settings.keeps_leases(),
            // It says that this node votes for itself in this term.
            Body::Vote(_) => self.settings.votes_wait_for_sync,
            _ => false,
        };
        self.pending.add(Pending::MESSAGES);
        if waits_for_sync {
            self.messages_after_sync.push(message);
        } else {
            self.messages.push(message);
        }
    }

    /// Passes a request on to the leader, in the name of the member that made it.
    pub(crate) fn forward(
        &mut self,
        from: NodeId,
        term: Term,
        body: Body,
    ) -> Result<NodeId, DropReason> {
        let leader = self.leader().ok_or(DropReason::NoLeader)?;
        if matches!(body, Body::Propose(_)) && !self.settings.forward_proposals {
            return Err(DropReason::ForwardingDisabled { leader });
        }
        self.send_as(Message { to: leader, from, term, body });
        Ok(leader)
    }

    /// Sends a message to this node itself, which handles it when all of the next Ready is durable:
    /// its own vote and acknowledgement count no earlier than those of others.
    pub(crate) fn send_own(&mut self, term: Term, body: Body) {
        let own = self.id();
        let message = Message { to: own, from: own, term, body };
        self.pending.add(Pending::MESSAGES);
        if self.settings.async_storage_writes {
            self.messages_after_sync.push(message);
        } else {
            self.own_messages.push(message);
        }
    }

    /// A leader acknowledges its own entries. That counts when they are durable (thesis, section
    /// 10.2.1). Where `advance` persists, it does so without a message: see `Raft::on_written`.
    pub(crate) fn acknowledge_own(&mut self, index: Index) {
        if self.settings.async_storage_writes {
            let response = AppendResponse { index, rejection: None };
            self.send_own(self.term, Body::AppendResponse(response));
        }
    }

    /// Raises the commit index and counts what became committed.
    pub(crate) fn commit_to(&mut self, index: Index) {
        let before = self.log.committed();
        if index > before {
            self.log.commit_to(index);
            self.pending.add(Pending::COMMIT);
            self.metrics.committed = self.metrics.committed.wrapping_add(index.since(before));
        }
    }

    /// Counts and reports a message that was refused, or a proposal in it that was dropped.
    #[cold]
    pub(crate) fn count_failed(&mut self, from: NodeId, kind: MessageKind, error: Error) -> Error {
        match &error {
            Error::Refused(refusal) => {
                self.metrics.count_refused(refusal.kind());
                self.emit(|| Event::MessageRefused { from, kind, refusal: refusal.clone() });
            }
            Error::Dropped(reason) => {
                self.metrics.count_rare(|rare| Some(&mut rare.proposals_dropped));
                self.emit(|| Event::ProposalDropped(*reason));
            }
            _ => {}
        }
        error
    }

    /// Reports an event, which is built only if somebody listens.
    pub(crate) fn emit(&mut self, event: impl FnOnce() -> Event) {
        if let Some(ObserverSlot::Set(observer)) = self.observer.as_deref_mut() {
            observer(&event());
        }
    }

    /// Passes a warning of the storage on, if somebody listens.
    #[inline]
    pub(crate) fn report_storage_warning(&mut self) {
        if let Some(ObserverSlot::Set(observer)) = self.observer.as_deref_mut()
            && let Some(warning) = self.log.storage.take_warning()
        {
            observer(&warning);
        }
    }

    /// Keeps an event of the node's start for the first observer.
    pub(crate) fn keep_for_observer(&mut self, event: Event) {
        self.observer = Some(Box::new(ObserverSlot::Awaited(Box::new(event))));
    }

    pub(crate) fn set_observer(&mut self, observer: Option<Observer>) {
        let Some(mut observer) = observer else {
            self.observer.take_if(|slot| matches!(**slot, ObserverSlot::Set(_)));
            return;
        };
        if let Some(ObserverSlot::Awaited(event)) = self.observer.as_deref() {
            observer(event);
        }
        self.observer = Some(Box::new(ObserverSlot::Set(observer)));
    }
}

/// A small generator (SplitMix64): the same seed gives the same timeouts on every machine.
#[derive(Debug)]
pub(crate) struct Random(pub(crate) u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A number in `[0, bound)`; zero when the bound is.
    pub(crate) fn below(&mut self, bound: u32) -> u32 {
        // The high half of a 32 by 32 bit product: below `bound`, so it fits.
        (((self.next() >> 32).wrapping_mul(u64::from(bound))) >> 32) as u32
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_those_of_the_generator_that_is_named() {
        // The first ones of SplitMix64 from this seed, as others publish them.
        let mut random = Random(1_234_567);
        let expected = [
            6_457_827_717_110_365_317,
            3_203_168_211_198_807_973,
            9_817_491_932_198_370_423,
            4_593_380_528_125_082_431,
            16_408_922_859_458_223_821,
        ];
        assert_eq!(expected.map(|_| random.next()), expected);
    }

    #[test]
    fn drawn_numbers_stay_below_their_bound_and_reach_all_of_it() {
        let mut random = Random(7);
        let mut seen = [0u32; 10];
        for _ in 0..10_000 {
            seen[random.below(10) as usize] += 1;
        }
        assert!(seen.iter().all(|count| (800..1200).contains(count)), "{seen:?}");
        assert_eq!(random.below(0), 0);
    }
}
