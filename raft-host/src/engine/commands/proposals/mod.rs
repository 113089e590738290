//! Proposed commands that are not applied yet, and their callers.
//!
//! A command is proposed again when its earlier proposal is certainly lost. Each proposal is tied
//! to one term: only the leader of that term may append it. Terms in a log never decrease. So if an
//! entry of a later term is applied while the proposal is still unapplied, the proposal is lost. If
//! this member installs a snapshot, it cannot tell whether the snapshot contains a proposal. Then
//! only commands that are safe to repeat are proposed again.
//!
//! The commands that succeed are applied in the order of their calls. So no command is sent while
//! an earlier one may be lost or a later one may be applied. See `is_in_order`.

mod invariants;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;

use super::CALL_BYTES;
use super::window::Window;
use crate::engine::formats::command::{
    self, CommandKind, NEEDS_VERSION_TWO, Origin, Part, PartWriter,
};
use crate::engine::ids::{Caller, Endpoint};
use crate::engine::outbox::Outbox;
use crate::types::codec::Put;
use crate::types::error::{Answer, Error, ErrorKind};

/// No more commands are added to an entry once it has this size.
const MAX_BATCH_BYTES: usize = 1 << 20;

/// A leader can refuse a batch of commands that a follower forwards. It remembers at most this many
/// refusals, so that it can resend one that gets lost. Only the most recent refusals can still be
/// in flight.
const MAX_REFUSALS: usize = 1024;

const OVERTAKEN: &str = "the leader was not ready for this command, and took a later one first";

/// A command that is not applied yet.
#[derive(Debug)]
pub(crate) struct Proposal {
    pub(crate) caller: Caller,
    pub(crate) kind: CommandKind,
    pub(crate) command: Vec<u8>,
    began: Duration,
    pub(crate) deadline: Duration,
    /// Whether the command may already have been applied in an earlier attempt. Set if this member
    /// restored a snapshot while the attempt was in flight: the snapshot may contain the command,
    /// but does not show its outcome.
    may_be_applied: bool,
    /// The command's position in the order in which the calls were made. It keeps requeued commands
    /// in order. It is zero for an urgent command.
    number: u64,
}

impl Proposal {
    pub(crate) const fn new(
        caller: Caller,
        kind: CommandKind,
        command: Vec<u8>,
        began: Duration,
        deadline: Duration,
    ) -> Self {
        Self { caller, kind, command, began, deadline, may_be_applied: false, number: 0 }
    }

    /// Whether the command bypasses the queue and the window. An operator or a new client must get
    /// through an overload, and the host's own commands are few.
    pub(crate) const fn is_urgent(&self) -> bool {
        use CommandKind::{InSession, Once, Plain, Upgrade, Verify};
        !matches!(self.kind, Plain | InSession | Once | Upgrade | Verify)
    }

    const fn bytes(&self) -> usize {
        self.command.len() + CALL_BYTES
    }

    /// Completes the call with the result of the latest attempt to propose its command. If the
    /// attempt had no effect but an earlier attempt may have succeeded, the outcome is reported as
    /// unknown.
    pub(crate) fn answer(&self, mut answer: Answer, out: &mut Outbox) {
        if let Err(error) = &mut answer
            && self.may_be_applied
            && error.kind != ErrorKind::Rejected
        {
            error.kind = ErrorKind::OutcomeUnknown;
        }
        out.answer(self.caller, answer);
    }
}

/// Commands that were proposed together.
#[derive(Debug)]
struct InFlight {
    /// The sequence number of the first call in this batch.
    first: u64,
    term: u64,
    calls: Vec<Proposal>,
    /// The encoded commands that were forwarded to the leader; empty if this host is the leader.
    part: Bytes,
    /// When the commands were proposed.
    since: Duration,
}

/// A batch of commands that another host has forwarded to the leader, to become one part of a log
/// entry.
#[derive(Debug)]
pub(crate) struct Forwarded {
    pub(crate) sender: Endpoint,
    pub(crate) origin: Origin,
    pub(crate) first: u64,
    part: Bytes,
}

/// The pending commands of one group on this host.
#[derive(Debug, Default)]
pub(crate) struct Proposals {
    origin: Origin,
    next: u64,
    /// How many commands were queued so far.
    pushed: u64,
    /// The `number` of the latest command that was applied.
    last_applied: u64,
    /// The highest `number` with which a batch began that the leader has turned back.
    turned_back: u64,
    queue: VecDeque<Proposal>,
    queued_bytes: usize,
    /// The batches that were proposed and are not applied yet, sorted by the sequence number of
    /// their first call.
    in_flight: VecDeque<InFlight>,
    in_flight_bytes: usize,
    /// How many commands were applied since the last call of `are_callers_split`.
    just_applied: usize,
    pub(crate) window: Window,
    /// The limit for `in_flight_bytes`. One command may exceed it.
    pub(crate) max_bytes: usize,
    pub(crate) term: u64,
    /// Set after a reconnection to the leader. The in-flight commands from this call number onwards
    /// must be forwarded to the leader again.
    forward_again_from: Option<u64>,
    /// On the leader: commands that other hosts have forwarded, and that are not proposed yet.
    forwarded: Vec<Forwarded>,
    /// On the leader: identifies the last batch of commands that each `Origin` (proposing process)
    /// has forwarded in this term. The value is the number of the batch's first command. It lets
    /// the leader detect batches that are resent over a new connection.
    seen: BTreeMap<Origin, u64>,
    seen_term: u64,
    /// On the leader: the forwarded command batches that it has refused most recently.
    refused: VecDeque<(Origin, u64)>,
    /// Whether the group uses version 2 of the replicated data format. Commands that need version 2
    /// stay queued until then.
    pub(crate) has_version_two: bool,
}

/// The commands to append as one entry.
pub(crate) struct Batch {
    pub(crate) entry: Bytes,
    first: Option<u64>,
    calls: Vec<Proposal>,
    forwarded: Vec<Forwarded>,
}

impl Proposals {
    pub(crate) fn new(origin: Origin) -> Self {
        Self {
            origin,
            next: 1,
            window: Window::new(),
            max_bytes: MAX_BATCH_BYTES,
            ..Self::default()
        }
    }

    pub(crate) fn push(&mut self, proposal: Proposal) {
        self.queued_bytes += proposal.bytes();
        if proposal.is_urgent() {
            return self.queue.insert(self.queue.partition_point(Proposal::is_urgent), proposal);
        }
        self.pushed += 1;
        self.queue.push_back(Proposal { number: self.pushed, ..proposal });
    }

    /// When the oldest commands in flight were proposed.
    pub(crate) fn in_flight_since(&self) -> Option<Duration> {
        self.in_flight.front().map(|flight| flight.since)
    }

    /// Whether the callers that were just answered seem to have all written again, while others
    /// still wait for their results.
    pub(crate) fn are_callers_split(&mut self) -> bool {
        std::mem::take(&mut self.just_applied) == self.queue.len() && !self.in_flight.is_empty()
    }

    /// How many more commands may be proposed now, and how many bytes.
    fn room(&self) -> (usize, usize) {
        match self.queue.front() {
            Some(next) if next.is_urgent() => {
                (self.queue.partition_point(Proposal::is_urgent), MAX_BATCH_BYTES)
            }
            Some(next) if self.in_flight_bytes < self.max_bytes && self.is_in_order(next) => {
                (self.window.room(), MAX_BATCH_BYTES.min(self.max_bytes - self.in_flight_bytes))
            }
            _ => (0, 0),
        }
    }

    /// Whether sending this command keeps the order of the calls. Commands of an earlier term may
    /// have to be proposed again first. And a leader that has turned commands back may accept the
    /// next ones at any moment, so only one batch is in flight until they are applied.
    fn is_in_order(&self, next: &Proposal) -> bool {
        let last = self.in_flight.iter().rfind(|flight| !flight.calls[0].is_urgent());
        next.number > self.last_applied
            && last.is_none_or(|it| it.term == self.term && self.last_applied >= self.turned_back)
    }

    /// The memory used by all queued and in-flight commands.
    pub(crate) const fn bytes(&self) -> usize {
        self.queued_bytes + self.in_flight_bytes
    }

    fn add_flight(&mut self, flight: InFlight) {
        self.in_flight_bytes += flight.calls.iter().map(Proposal::bytes).sum::<usize>();
        self.window.on_sent(flight.calls.len());
        self.in_flight.push_back(flight);
    }

    fn remove_flight(&mut self, first: u64) -> Option<InFlight> {
        let place = self.in_flight.binary_search_by_key(&first, |flight| flight.first).ok()?;
        let flight = self.in_flight.remove(place)?;
        self.in_flight_bytes -= flight.calls.iter().map(Proposal::bytes).sum::<usize>();
        self.window.on_removed(flight.calls.len());
        Some(flight)
    }

    pub(crate) fn is_waiting(&self) -> bool {
        self.may_send() || self.has_forwarded() || self.forward_again_from.is_some()
    }

    const fn has_forwarded(&self) -> bool {
        !self.forwarded.is_empty()
    }

    fn may_send(&self) -> bool {
        self.room().0 > 0 && self.may_send_next()
    }

    /// Whether the first queued command may be proposed. A membership request waits while an
    /// earlier one is in flight. The earlier request may be lost and retried, and the later request
    /// must not overtake it.
    fn may_send_next(&self) -> bool {
        let is_about_members = |proposal: &Proposal| {
            matches!(
                proposal.kind,
                CommandKind::AddMember | CommandKind::AddLearner | CommandKind::RemoveMember
            )
        };
        let mut in_flight = self.in_flight.iter().flat_map(|flight| &flight.calls);
        self.queue.front().is_some_and(|next| {
            let is_overtaking = is_about_members(next)
                && in_flight.any(|earlier| is_about_members(earlier) && earlier.caller.is_some());
            !is_overtaking && (self.has_version_two || !next.kind.needs_version_two())
        })
    }

    /// Whether a command of this kind is queued or in flight.
    pub(crate) fn has(&self, kind: CommandKind) -> bool {
        let in_flight = self.in_flight.iter().flat_map(|flight| &flight.calls);
        self.queue.iter().chain(in_flight).any(|proposal| proposal.kind == kind)
    }

    /// Estimates the buffer capacity for the next encoded batch of commands. The log retains the
    /// whole buffer, so unused capacity wastes memory. The estimate is therefore deliberately
    /// tight. It is enough unless a command is very long.
    fn next_bytes(&self) -> usize {
        let not_written = self.queue.len() * (CALL_BYTES - command::COMMAND_HEADER);
        let (commands, bytes) = self.room();
        let share = commands.min(self.queue.len()) as f64 / self.queue.len().max(1) as f64;
        (((self.queued_bytes - not_written) as f64 * share) as usize).min(bytes) + CALL_BYTES
    }

    /// Dequeues a batch of commands, and encodes it as one part of a log entry. An entry can hold
    /// several parts, so the encoding is appended to the buffer `before`. Returns the sequence
    /// number of the first command, the buffer, and the dequeued proposals.
    fn next_part(&mut self, before: Vec<u8>) -> (u64, Vec<u8>, Vec<Proposal>) {
        let mut part = PartWriter::after(before, self.origin, self.next);
        let (room, bytes) = self.room();
        let mut calls = Vec::with_capacity(self.queue.len().min(room).min(1024));
        while (calls.is_empty() || part.len() < bytes)
            && calls.len() < room
            && self.may_send_next()
            && let Some(proposal) = self.queue.pop_front()
        {
            self.queued_bytes -= proposal.bytes();
            part.push(proposal.kind, &proposal.command);
            calls.push(proposal);
        }
        let first = self.next;
        self.next += calls.len() as u64;
        (first, part.finish(), calls)
    }

    /// Drops the commands that other hosts forwarded in an earlier term, because they must not be
    /// proposed in a later term. Those hosts notice the new term, and forward the commands again.
    pub(crate) fn forget_forwarded(&mut self, term: Option<u64>) {
        if term != Some(self.seen_term) {
            self.forwarded.clear();
        }
    }

    /// On the leader: the next entry, built from local and forwarded commands.
    pub(crate) fn next_batch(&mut self, time: u64) -> Option<Batch> {
        self.forward_again_from = None;
        if !self.is_waiting() {
            return None;
        }
        let entry = command::begin_entry(time, self.next_bytes());
        let (first, mut entry, calls) = if self.may_send() {
            let (first, entry, calls) = self.next_part(entry);
            (Some(first), entry, calls)
        } else {
            (None, entry, Vec::new())
        };
        let mut forwarded = Vec::new();
        while entry.len() < MAX_BATCH_BYTES && self.has_forwarded() {
            let next = self.forwarded.remove(0);
            entry.put_raw(&next.part);
            forwarded.push(next);
        }
        Some(Batch { entry: entry.into(), first, calls, forwarded })
    }

    /// Records that this host, as the leader, has appended a batch to its log.
    pub(crate) fn on_appended(&mut self, batch: Batch, term: u64, since: Duration) {
        if let Some(first) = batch.first {
            let in_flight = InFlight { first, term, calls: batch.calls, part: Bytes::new(), since };
            self.add_flight(in_flight);
        }
    }

    /// Requeues the local and the forwarded commands of a batch that was not appended to the log.
    pub(crate) fn on_not_appended(&mut self, batch: Batch) {
        self.put_back(batch.calls);
        self.forwarded.splice(..0, batch.forwarded);
    }

    /// Takes the commands that other members have forwarded. The caller must send those members a
    /// refusal.
    pub(crate) fn refuse_forwarded(&mut self) -> Vec<Forwarded> {
        let refused = std::mem::take(&mut self.forwarded);
        self.refused.extend(refused.iter().map(|part| (part.origin, part.first)));
        self.refused.drain(..self.refused.len().saturating_sub(MAX_REFUSALS));
        refused
    }

    /// Requeues commands, behind any earlier commands that were already requeued.
    fn put_back(&mut self, calls: Vec<Proposal>) {
        let first = calls.first().map_or(0, |proposal| proposal.number);
        let earlier = self.queue.iter().take_while(|proposal| proposal.number < first).count();
        self.queue.rotate_left(earlier);
        for proposal in calls.into_iter().rev().filter(|proposal| proposal.caller.is_some()) {
            self.queued_bytes += proposal.bytes();
            self.queue.push_front(proposal);
        }
        self.queue.rotate_right(earlier);
    }

    /// On a follower: the next batch of commands to forward to the leader of this term.
    pub(crate) fn next_to_forward(&mut self, term: u64, since: Duration) -> Option<Bytes> {
        if let Some(from) = self.forward_again_from.take() {
            let later =
                self.in_flight.range(self.in_flight.partition_point(|it| it.first < from)..);
            if let Some(flight) = later.into_iter().find(|flight| flight.term == term) {
                self.forward_again_from = Some(flight.first + 1);
                return Some(flight.part.clone());
            }
        }
        if !self.may_send() {
            return None;
        }
        let (first, part, calls) = self.next_part(Vec::with_capacity(self.next_bytes()));
        let part = Bytes::from(part);
        let in_flight = InFlight { first, term, calls, part: part.clone(), since };
        self.add_flight(in_flight);
        Some(part)
    }

    /// Called on a new connection to the leader. Commands that were forwarded and have no outcome
    /// yet will be resent before any new commands.
    pub(crate) fn forward_again(&mut self) {
        self.forward_again_from = self.in_flight.front().map(|flight| flight.first);
    }

    /// On the leader: accepts a batch of commands that another host has forwarded. If the leader
    /// has already refused this batch, returns it so that the refusal can be resent. The first
    /// refusal may have been lost when a connection closed.
    pub(crate) fn on_forward(
        &mut self,
        sender: Endpoint,
        term: u64,
        part: Bytes,
    ) -> Option<Forwarded> {
        if term != self.seen_term {
            self.seen_term = term;
            self.seen = BTreeMap::new();
            self.refused = VecDeque::new();
        }
        let Part { origin, first, .. } = Part::check(&part)?;
        let forwarded = Forwarded { sender, origin, first, part };
        let seen = self.seen.entry(origin).or_default();
        if first > *seen {
            *seen = first;
            self.forwarded.push(forwarded);
            return None;
        }
        self.refused.contains(&(origin, first)).then_some(forwarded)
    }

    /// Handles the leader's refusal of a forwarded batch of commands. If the leader gave a reason,
    /// the commands fail with that reason. If it gave none, they are queued again.
    pub(crate) fn on_not_proposed(
        &mut self,
        origin: Origin,
        first: u64,
        reason: Option<String>,
        out: &mut Outbox,
    ) {
        // Ignore the refusal if an earlier process of this host sent the commands. Call numbers are
        // reused after a restart, so the refusal could match an unrelated call.
        if origin != self.origin {
            return;
        }
        let Some(flight) = self.remove_flight(first) else { return };
        let Some(reason) = reason else {
            self.turned_back = self.turned_back.max(flight.calls[0].number);
            return self.put_back(flight.calls);
        };
        let error = Error::not_accepted(reason);
        flight.calls.iter().for_each(|proposal| proposal.answer(Err(error.clone()), out));
    }

    /// Returns `answer` to every in-flight call that proposed `command`. This is for commands whose
    /// outcome is known before they are applied. For example, this member may learn that its own
    /// removal has succeeded.
    pub(crate) fn answer_in_flight(
        &mut self,
        kind: CommandKind,
        command: &[u8],
        answer: &Answer,
        out: &mut Outbox,
    ) {
        for proposal in self.in_flight.iter_mut().flat_map(|flight| &mut flight.calls) {
            if proposal.kind == kind && proposal.command == command {
                out.answer(proposal.caller.take(), answer.clone());
            }
        }
    }

    /// Called when a batch of commands is being applied. If this host proposed the batch, removes
    /// it from the batches in flight, and returns the calls that wait for its results.
    pub(crate) fn take_callers(
        &mut self,
        part: &Part<'_>,
        out: &mut Outbox,
    ) -> Option<Vec<Proposal>> {
        if part.origin != self.origin {
            return None;
        }
        let flight = self.remove_flight(part.first)?;
        self.just_applied += flight.calls.len();
        out.metrics.commit_times.observe(out.stopwatch.saturating_sub(flight.since));
        if let Some(last) = flight.calls.last().filter(|last| !last.is_urgent()) {
            self.window.on_applied(flight.calls.len(), flight.since);
            self.last_applied = last.number;
        }
        Some(flight.calls)
    }

    fn take_in_flight(&mut self, is_taken: impl Fn(&InFlight) -> bool) -> Vec<InFlight> {
        let taken = self.in_flight.iter().filter(|flight| is_taken(flight));
        let taken: Vec<u64> = taken.map(|flight| flight.first).collect();
        taken.into_iter().filter_map(|first| self.remove_flight(first)).collect()
    }

    /// Called when an entry of `term` is applied. Any command that was proposed in an earlier term
    /// and is still in flight must have been overwritten in the log, so it is proposed again.
    pub(crate) fn on_term_applied(&mut self, term: u64) {
        for flight in self.take_in_flight(|flight| flight.term < term).into_iter().rev() {
            self.put_back(flight.calls);
        }
    }

    /// Called after restoring a snapshot whose last entry has this term. The snapshot may contain
    /// in-flight commands whose results this host never saw.
    pub(crate) fn on_snapshot(&mut self, term: u64, out: &mut Outbox) {
        let overtaken = self.take_in_flight(|flight| flight.term <= term);
        let reason = "this member restored a snapshot that may contain the command";
        let error = Error::unknown(reason);
        // A requeued command must not be applied after later ones that the snapshot contains.
        let latest = overtaken.iter().map(|flight| flight.calls[0].number).max().unwrap_or(0);
        self.refuse_queued(out, |it| {
            (1..latest).contains(&it.number).then(|| Error::not_accepted(OVERTAKEN))
        });
        for flight in overtaken.into_iter().rev() {
            let (mut again, unknown): (Vec<_>, Vec<_>) =
                flight.calls.into_iter().partition(|proposal| can_be_repeated(proposal.kind));
            unknown.iter().for_each(|proposal| proposal.answer(Err(error.clone()), out));
            again.iter_mut().for_each(|proposal| proposal.may_be_applied = true);
            self.put_back(again);
        }
    }

    /// Fails the calls whose deadline has passed. `explain` builds the error.
    pub(super) fn expire(
        &mut self,
        now: Duration,
        out: &mut Outbox,
        explain: impl Fn(ErrorKind) -> Error,
    ) {
        self.refuse_queued(out, |it| (it.deadline <= now).then(|| explain(ErrorKind::NotAccepted)));
        for proposal in self.in_flight.iter_mut().flat_map(|flight| &mut flight.calls) {
            if proposal.caller.is_some() && proposal.deadline <= now {
                out.answer(proposal.caller.take(), Err(explain(ErrorKind::OutcomeUnknown)));
            }
        }
    }

    /// Drops each in-flight batch if all its calls had timed out by `now`. A timed-out command in
    /// the log must count against the in-flight limit until it is applied. The caller must choose
    /// `now` so that no such command is dropped early. If the whole log is applied, the current
    /// time is safe. Otherwise the caller must pass an earlier time, to allow for the delay in
    /// applying.
    pub(crate) fn forget_late(&mut self, now: Duration) {
        let is_late = |it: &Proposal| it.deadline <= now && it.caller.is_none();
        self.take_in_flight(|flight| flight.calls.iter().all(is_late));
    }

    /// Refuses the commands that have waited behind others for three quarters of their timeout,
    /// less the round trip. Sent any later, they would risk an unknown outcome. Also refuses the
    /// commands that later ones have overtaken.
    pub(crate) fn refuse_late(
        &mut self,
        now: Duration,
        longest_round_trip: Duration,
        late: impl Fn() -> Error,
        out: &mut Outbox,
    ) {
        if self.queue.len() <= self.room().0 {
            return;
        }
        let last_applied = self.last_applied;
        let committed = now + self.window.round_trip().min(longest_round_trip);
        self.refuse_queued(out, |it| {
            let is_late = it.deadline <= committed + now.saturating_sub(it.began) / 3;
            let is_overtaken = it.number < last_applied;
            (!it.is_urgent() && (is_late || is_overtaken))
                .then(|| if is_overtaken { Error::not_accepted(OVERTAKEN) } else { late() })
        });
    }

    /// Frees the buffers if no command waits.
    pub(crate) fn shrink(&mut self) {
        if self.bytes() == 0 && self.forwarded.is_empty() {
            self.queue = VecDeque::new();
            self.in_flight = VecDeque::new();
            self.forwarded = Vec::new();
        }
    }

    /// Fails all queued commands, because no command can be accepted at the moment.
    pub(crate) fn refuse_queue(&mut self, error: &Error, out: &mut Outbox) {
        self.refuse_queued(out, |_| Some(error.clone()));
    }

    /// Fails each queued command for which `refusal` returns an error.
    pub(crate) fn refuse_queued(
        &mut self,
        out: &mut Outbox,
        refusal: impl Fn(&Proposal) -> Option<Error>,
    ) {
        self.queue.retain(|proposal| {
            let Some(error) = refusal(proposal) else { return true };
            self.queued_bytes -= proposal.bytes();
            proposal.answer(Err(error), out);
            false
        });
    }

    /// Fails the queued commands that can be encoded only in version 2 of the host's formats, so
    /// that they do not block the queue.
    pub(crate) fn refuse_version_two(&mut self, out: &mut Outbox) {
        let error = || Error::not_accepted(NEEDS_VERSION_TWO);
        self.refuse_queued(out, |it| it.kind.needs_version_two().then(error));
    }

    /// Fails all commands, because this host cannot continue or is closed.
    pub(super) fn fail(&mut self, error: &Error, out: &mut Outbox) {
        let unknown = Error { kind: ErrorKind::OutcomeUnknown, ..error.clone() };
        self.refuse_queue(error, out);
        for flight in self.take_in_flight(|_| true) {
            flight.calls.iter().for_each(|proposal| proposal.answer(Err(unknown.clone()), out));
        }
    }
}

/// Whether a command is idempotent, so that it can be proposed again after an unknown outcome.
const fn can_be_repeated(kind: CommandKind) -> bool {
    matches!(
        kind,
        CommandKind::InSession
            | CommandKind::Once
            | CommandKind::OpenSession
            | CommandKind::Register
            | CommandKind::Upgrade
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::ids::{CallId, FolderId, HostId};

    const SENDER: Endpoint = Endpoint { host: HostId(2), folder: FolderId(2) };

    fn proposal(call: u64) -> Proposal {
        let kind = CommandKind::Plain;
        let command = vec![call as u8];
        Proposal::new(Some(CallId(call)), kind, command, Duration::ZERO, Duration::from_secs(call))
    }

    fn with_calls(calls: std::ops::Range<u64>) -> Proposals {
        let mut proposals = Proposals { term: 5, ..Proposals::new(Origin(7)) };
        calls.for_each(|call| proposals.push(proposal(call)));
        proposals
    }

    #[test]
    fn commands_lost_in_a_term_change_are_proposed_again() {
        let mut proposals = with_calls(1..4);
        let batch = proposals.next_batch(0).unwrap();
        proposals.on_appended(batch, 5, Duration::ZERO);
        proposals.on_term_applied(5);
        assert!(!proposals.is_waiting());
        proposals.on_term_applied(6);
        let calls: Vec<u64> =
            proposals.queue.iter().map(|proposal| proposal.caller.unwrap().0).collect();
        assert_eq!(calls, [1, 2, 3]);
    }

    #[test]
    fn a_membership_request_does_not_overtake_a_lost_earlier_request() {
        let mut proposals = Proposals::new(Origin(7));
        proposals.push(Proposal { kind: CommandKind::RemoveMember, ..proposal(1) });
        proposals.next_to_forward(5, Duration::ZERO).unwrap();
        proposals.push(Proposal { kind: CommandKind::AddMember, ..proposal(2) });
        assert_eq!(proposals.next_to_forward(6, Duration::ZERO), None);
        proposals.on_term_applied(6);
        let (_, _, calls) = proposals.next_part(Vec::new());
        let kinds: Vec<_> = calls.iter().map(|proposal| proposal.kind).collect();
        assert_eq!(kinds, [CommandKind::RemoveMember, CommandKind::AddMember]);
    }

    #[test]
    fn commands_refused_by_the_leader_keep_their_order() {
        let mut proposals = with_calls(0..0);
        for call in 1..=3 {
            proposals.push(proposal(call));
            proposals.next_to_forward(5, Duration::ZERO).unwrap();
        }
        proposals.push(proposal(4));
        (1..=3).for_each(|first| {
            proposals.on_not_proposed(Origin(7), first, None, &mut Outbox::default());
        });
        let calls: Vec<u8> = proposals.queue.iter().map(|proposal| proposal.command[0]).collect();
        assert_eq!(calls, [1, 2, 3, 4]);
    }

    #[test]
    fn after_a_refusal_only_one_batch_is_in_flight_until_it_is_applied() {
        let mut proposals = with_calls(1..2);
        let mut out = Outbox::default();
        proposals.next_to_forward(5, Duration::ZERO).unwrap();
        proposals.on_not_proposed(Origin(7), 1, None, &mut out);
        let again = proposals.next_to_forward(5, Duration::ZERO).unwrap();
        proposals.push(proposal(2));
        assert_eq!(proposals.next_to_forward(5, Duration::ZERO), None);
        proposals.take_callers(&Part::check(&again).unwrap(), &mut out).unwrap();
        proposals.next_to_forward(5, Duration::ZERO).unwrap();
        proposals.push(proposal(3));
        proposals.next_to_forward(5, Duration::ZERO).unwrap();
    }

    #[test]
    fn a_refused_command_fails_if_the_leader_has_accepted_a_later_one() {
        let mut proposals = with_calls(8..9);
        let mut out = Outbox::default();
        proposals.next_to_forward(5, Duration::ZERO).unwrap();
        proposals.push(proposal(9));
        let later = proposals.next_to_forward(5, Duration::ZERO).unwrap();
        proposals.on_not_proposed(Origin(7), 1, None, &mut out);
        assert!(!proposals.is_waiting());
        proposals.take_callers(&Part::check(&later).unwrap(), &mut out).unwrap();
        assert!(!proposals.is_waiting());
        proposals.refuse_late(
            Duration::ZERO,
            Duration::ZERO,
            || Error::not_accepted("late"),
            &mut out,
        );
        assert!(matches!(out.answers(), [(8, Err(Error { kind: ErrorKind::NotAccepted, .. }))]));
    }

    #[test]
    fn a_restarted_follower_ignores_a_refusal_of_commands_that_it_forwarded_earlier() {
        let mut proposals = with_calls(1..2);
        proposals.next_to_forward(5, Duration::ZERO).unwrap();
        proposals.on_not_proposed(Origin(6), 1, None, &mut Outbox::default());
        assert!(!proposals.is_waiting());
        proposals.on_not_proposed(Origin(7), 1, None, &mut Outbox::default());
        assert!(proposals.is_waiting());
    }

    #[test]
    fn a_batch_that_is_forwarded_twice_is_proposed_once() {
        let mut follower = with_calls(1..4);
        let mut leader = Proposals::new(Origin(8));
        let part = follower.next_to_forward(5, Duration::ZERO).unwrap();
        leader.on_forward(SENDER, 5, part);
        follower.forward_again();
        leader.on_forward(SENDER, 5, follower.next_to_forward(5, Duration::ZERO).unwrap());
        assert_eq!(follower.next_to_forward(5, Duration::ZERO), None);
        assert_eq!(leader.forwarded.len(), 1);
        follower.forward_again();
        assert_eq!(follower.next_to_forward(6, Duration::ZERO), None);
    }

    #[test]
    fn session_command_possibly_applied_via_a_snapshot_fails_with_outcome_unknown() {
        type End = fn(&mut Proposals, &mut Outbox);
        let ends: [End; 4] = [
            |all, out| all.expire(Duration::MAX, out, |kind| Error::new(kind, "")),
            |all, out| all.refuse_queue(&Error::not_accepted(""), out),
            |all, out| all.fail(&Error::stopped(""), out),
            |all, out| {
                all.next_to_forward(6, Duration::ZERO);
                all.on_not_proposed(Origin(7), 2, Some("the disk is full".to_owned()), out);
            },
        ];
        for end in ends {
            let mut proposals = Proposals::new(Origin(7));
            let mut out = Outbox::default();
            proposals.push(Proposal { kind: CommandKind::InSession, ..proposal(1) });
            proposals.next_to_forward(5, Duration::ZERO);
            proposals.on_snapshot(5, &mut out);
            end(&mut proposals, &mut out);
            assert!(
                matches!(out.answers(), [(1, Err(Error { kind: ErrorKind::OutcomeUnknown, .. }))]),
                "{out:?}"
            );
        }
    }

    #[test]
    fn in_flight_membership_change_is_not_retried_after_a_snapshot_is_restored() {
        for kind in [CommandKind::AddMember, CommandKind::RemoveMember] {
            let mut proposals = Proposals::new(Origin(7));
            let mut out = Outbox::default();
            proposals.push(Proposal { kind, ..proposal(1) });
            proposals.next_to_forward(5, Duration::ZERO);
            proposals.on_snapshot(5, &mut out);
            assert_eq!((out.answers().len(), proposals.bytes()), (1, 0), "{kind:?}");
        }
    }

    #[test]
    fn expired_in_flight_command_has_an_unknown_outcome_and_is_not_proposed_again() {
        let mut proposals = with_calls(1..3);
        let batch = proposals.next_batch(0).unwrap();
        proposals.on_appended(batch, 5, Duration::ZERO);
        let mut out = Outbox::default();
        proposals.expire(Duration::from_secs(1), &mut out, |kind| Error::new(kind, ""));
        assert_eq!(out.answers(), [(1, Err(Error::unknown("")))]);
        proposals.on_term_applied(6);
        assert_eq!(proposals.queue.len(), 1);
    }
}
