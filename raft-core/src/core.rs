//! The state that a node has in every role, and [`Core::send_as`], which every message goes
//! through.
//!
//! State that only a leader or a candidate needs lives in the `role` module, so that a follower
//! cannot change it by accident.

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

/// A callback that receives each event as it happens, from inside the node method that caused the
/// event.
pub type Observer = Box<dyn FnMut(&Event) + Send>;

/// The part of a node that does not depend on its role.
pub(crate) struct Core<S> {
    pub(crate) settings: Settings,
    term: Term,
    vote: Option<NodeId>,
    leader: Option<NodeId>,
    pub(crate) log: Log<S>,
    /// The current voters and learners. Empty while a joining node does not know them yet.
    pub(crate) membership: Membership,
    pub(crate) founding: Founding,
    /// The highest index that this node has acknowledged to the leader of the current term.
    pub(crate) acknowledged: Index,
    /// The highest index that this node has acknowledged and then lost, as a leader's heartbeat has
    /// shown. It is not stored, so a restart forgets it.
    pub(crate) lost: Index,
    /// `membership` already contains all membership changes up to this index, because the
    /// membership was loaded from a restored snapshot or from the storage.
    pub(crate) restored: Index,
    /// Ticks since the last message from the leader. On a leader: ticks since the last quorum
    /// check.
    pub(crate) election_elapsed: u32,
    /// Ticks since the last message from any leader. With `ReadOnly::LeaseBased`, a node that
    /// receives such a message promises not to vote until an election timeout has passed. The
    /// promise still holds after a term change, so a term change does not reset this counter.
    pub(crate) since_leader: u32,
    /// This node's randomized election timeout in ticks (paper, section 5.2). A new value is drawn
    /// when the role or the term changes.
    pub(crate) randomized_timeout: u32,
    random: Random,
    pub(crate) pending: Pending,
    /// Messages for the next Ready that may be sent before its writes are durable.
    pub(crate) messages: Vec<Message>,
    /// Messages for the next Ready that must wait until its writes are durable: see
    /// [`send_as`](Self::send_as).
    pub(crate) messages_after_sync: Vec<Message>,
    /// Messages from this node to itself, which are handled when the next Ready is advanced. With
    /// asynchronous storage writes they go into `messages_after_sync` instead.
    pub(crate) own_messages: Vec<Message>,
    /// Confirmed reads for the next Ready.
    pub(crate) read_states: Vec<ReadState>,
    pub(crate) metrics: Metrics,
    /// The event observer. Boxed, so that a node without an observer spends only one word on it.
    observer: Option<Box<ObserverSlot>>,
}

/// Holds the event observer. Events may occur while the node starts, before any observer is set.
/// The slot then holds those events until the first observer is set.
enum ObserverSlot {
    Set(Observer),
    Awaited(Vec<Event>),
}

impl<S: Storage> Core<S> {
    pub(crate) fn new(settings: Settings, seed: u64, log: Log<S>, membership: Membership) -> Self {
        // Mix the node id into the seed. Otherwise members that start together with the same seed
        // would draw the same election timeouts, and every election would end in a split vote.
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
            lost: Index::ZERO,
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

    /// The candidate that this node voted for in the current term.
    pub(crate) const fn vote(&self) -> Option<NodeId> {
        self.vote
    }

    /// The leader of the current term, if known.
    pub(crate) const fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    pub(crate) const fn hard_state(&self) -> HardState {
        HardState { term: self.term, vote: self.vote, commit: self.log.committed() }
    }

    /// Whether this node may become leader: it is a voter and has no pending snapshot.
    pub(crate) fn is_promotable(&self) -> bool {
        self.membership.contains(self.id())
            && !self.membership.is_learner(self.id())
            && self.log.unstable_snapshot().is_none()
    }

    /// The term for the next election: the current term plus one, but at least the term of the last
    /// log entry. The log's term can be higher if the node was initialised from a snapshot alone,
    /// without a stored term.
    pub(crate) fn next_term(&self) -> Term {
        self.term.next().max(self.log.last().term)
    }

    /// Restores the term and the vote from the stored hard state.
    ///
    /// A Ready's entries are written before its hard state, so a crash in between can leave entries
    /// with a higher term than the stored hard state. The node then adopts the term of the last
    /// entry and clears its vote. This is safe because a vote is sent only after the whole Ready is
    /// durable.
    pub(crate) fn recover(&mut self, hard_state: &HardState) {
        let last = self.log.last().term;
        let is_newer = last > hard_state.term && self.log.last_index() > self.log.base();
        self.term = if is_newer { last } else { hard_state.term };
        self.vote = if is_newer { None } else { hard_state.vote };
    }

    /// Resets the per-term state for a new term or a new role. The vote is cleared only if the term
    /// changes.
    pub(crate) fn reset(&mut self, term: Term) {
        if self.term != term {
            self.term = term;
            self.vote = None;
            self.pending.add(Pending::VOTE);
        }
        self.set_leader(None);
        self.pending.take(Pending::COALESCED);
        self.log.close_block();
        self.acknowledged = Index::ZERO;
        self.election_elapsed = 0;
        self.draw_election_timeout();
    }

    /// Records this node's vote for the current term.
    pub(crate) fn vote_for(&mut self, candidate: NodeId) {
        if self.vote != Some(candidate) {
            self.vote = Some(candidate);
            self.pending.add(Pending::VOTE);
        }
    }

    /// Sets the leader of the current term; `None` if it is unknown.
    pub(crate) fn set_leader(&mut self, leader: Option<NodeId>) {
        if self.leader != leader {
            self.leader = leader;
            self.pending.add(Pending::SOFT_STATE);
        }
    }

    /// Picks a random election timeout in `[n, 2n)`, which makes split votes rare (paper, section
    /// 5.2).
    fn draw_election_timeout(&mut self) {
        let base = self.settings.election_timeout_ticks;
        self.randomized_timeout = base.saturating_add(self.random.below(base));
    }

    /// Sends a message with this node's id and current term.
    pub(crate) fn send(&mut self, to: NodeId, body: Body) {
        debug_assert!(
            !matches!(body, Body::Propose(_) | Body::ReadIndex { .. }),
            "proposals and read requests must be sent without a term"
        );
        self.send_as(Message { to, from: self.id(), term: self.term, body });
    }

    /// Puts a message into the next Ready.
    ///
    /// Votes and acknowledgements are held back until everything in their Ready is durable. If they
    /// were sent earlier, a crash could make this node vote twice in a term, or count towards the
    /// quorum for entries that it has lost (thesis, section 3.8).
    #[inline(always)] // Once inlined, the `match` on the message kind is optimised away.
    pub(crate) fn send_as(&mut self, message: Message) {
        debug_assert!(message.to != self.id(), "messages to this node must use `send_own`");
        self.metrics.count_sent(message.body.kind());
        let waits_for_sync = match message.body {
            Body::AppendResponse(_) | Body::VoteResponse(_) | Body::PreVoteResponse(_) => true,
            // With lease reads, a heartbeat response promises that this node will not vote during
            // the next election timeout. Like a vote, that promise is held back until the log is
            // synced.
            Body::HeartbeatResponse { .. } => self.settings.keeps_leases(),
            // A candidate votes for itself before it requests votes. With `votes_wait_for_sync`,
            // its requests are held back until that vote is durable.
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

    /// Forwards a request to the leader, keeping the original sender.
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

    /// Queues a message from this node to itself, which is handled once the next Ready is durable.
    /// This keeps the node from counting its own vote or its own acknowledgement of entries before
    /// they are stored.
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

    /// With asynchronous storage writes, queues a message in which the leader acknowledges its own
    /// entries to itself. The acknowledgement counts towards the commit index once the entries are
    /// durable (thesis, section 10.2.1). With synchronous writes this function does nothing,
    /// because `advance` records the acknowledgement directly: see `Raft::on_written`.
    pub(crate) fn acknowledge_own(&mut self, index: Index) {
        if self.settings.async_storage_writes {
            let response = AppendResponse { index, rejection: None };
            self.send_own(self.term, Body::AppendResponse(response));
        }
    }

    /// Raises the commit index and updates the `committed` metric.
    pub(crate) fn commit_to(&mut self, index: Index) {
        let before = self.log.committed();
        if index > before {
            self.log.commit_to(index);
            self.pending.add(Pending::COMMIT);
            self.metrics.committed = self.metrics.committed.wrapping_add(index.since(before));
        }
    }

    /// Updates the metrics and emits an event for a refused message or a dropped forwarded
    /// proposal.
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

    /// Emits an event. The closure runs only if an observer is set.
    pub(crate) fn emit(&mut self, event: impl FnOnce() -> Event) {
        if let Some(ObserverSlot::Set(observer)) = self.observer.as_deref_mut() {
            observer(&event());
        }
    }

    /// Passes the storage's pending warning to the observer, if one is set.
    #[inline]
    pub(crate) fn report_storage_warning(&mut self) {
        if let Some(ObserverSlot::Set(observer)) = self.observer.as_deref_mut()
            && let Some(warning) = self.log.storage.take_warning()
        {
            observer(&warning);
        }
    }

    /// Stores the events that occurred while the node started, so that the first observer receives
    /// them later.
    pub(crate) fn keep_for_observer(&mut self, events: Vec<Event>) {
        self.observer = (!events.is_empty()).then(|| Box::new(ObserverSlot::Awaited(events)));
    }

    pub(crate) fn set_observer(&mut self, observer: Option<Observer>) {
        let Some(mut observer) = observer else {
            self.observer.take_if(|slot| matches!(**slot, ObserverSlot::Set(_)));
            return;
        };
        if let Some(ObserverSlot::Awaited(events)) = self.observer.as_deref() {
            events.iter().for_each(&mut observer);
        }
        self.observer = Some(Box::new(ObserverSlot::Set(observer)));
    }
}

/// A small random number generator (SplitMix64): a seed gives the same timeouts on every machine.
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

    /// Returns a number in `[0, bound)`, or zero if `bound` is zero.
    pub(crate) fn below(&mut self, bound: u32) -> u32 {
        // Multiplying a 32-bit random number by `bound` and dividing by 2^32 gives a result below
        // `bound`, so the cast to `u32` loses nothing.
        (((self.next() >> 32).wrapping_mul(u64::from(bound))) >> 32) as u32
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn random_matches_the_splitmix64_reference_values() {
        // The published first outputs of SplitMix64 for this seed.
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
    fn random_below_is_uniform_within_the_bound() {
        let mut random = Random(7);
        let mut seen = [0u32; 10];
        for _ in 0..10_000 {
            seen[random.below(10) as usize] += 1;
        }
        assert!(seen.iter().all(|count| (800..1200).contains(count)), "{seen:?}");
        assert_eq!(random.below(0), 0);
    }
}
