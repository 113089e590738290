//! Commands on their way into the log, and the callers that wait for them.
//!
//! What was proposed is tied to one term: the leader of that term appends it, or nobody does. As
//! the terms in a log never fall, a command that has not been applied before the first entry of a
//! later term never will be. It is proposed again then; nothing else is.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;

use super::command::{self, CommandKind, Part, PartWriter};
use crate::calls::Answer;
use crate::codec::Put;
use crate::error::{Error, ErrorKind};

/// An entry takes no more commands when it has so many bytes.
const MAX_BATCH_BYTES: usize = 1 << 20;
/// What a waiting call takes besides its command.
pub(super) const CALL_BYTES: usize = 64;

/// A command whose caller waits; the call has number zero if nobody does.
#[derive(Debug)]
pub(crate) struct Waiting {
    pub(crate) call: u64,
    pub(crate) kind: CommandKind,
    pub(crate) command: Vec<u8>,
    pub(crate) deadline: Duration,
    /// Whether it is being repeated because a snapshot hides the outcome of an earlier attempt.
    may_be_applied: bool,
}

impl Waiting {
    pub(crate) const fn new(
        call: u64,
        kind: CommandKind,
        command: Vec<u8>,
        deadline: Duration,
    ) -> Self {
        Self { call, kind, command, deadline, may_be_applied: false }
    }

    const fn bytes(&self) -> usize {
        self.command.len() + CALL_BYTES
    }

    /// The answer when this attempt has certainly failed. An earlier one may have succeeded.
    fn refusal(&self, error: Error) -> (u64, Answer) {
        let kind = if self.may_be_applied { ErrorKind::OutcomeUnknown } else { error.kind };
        (self.call, Err(Error { kind, ..error }))
    }
}

/// Commands that were proposed together.
#[derive(Debug)]
struct InFlight {
    term: u64,
    /// The host that leads in this term.
    leader: u64,
    calls: Vec<Waiting>,
    /// What was sent to the leader; empty if that is this host.
    part: Bytes,
}

/// A part that another host wants proposed.
#[derive(Debug)]
pub(crate) struct Forwarded {
    pub(crate) host: u64,
    pub(crate) first: u64,
    pub(crate) part: Bytes,
}

/// The commands of one group on this host.
#[derive(Debug)]
pub(crate) struct Proposals {
    /// A random number: this start of this host in this group.
    origin: u64,
    next: u64,
    queue: VecDeque<Waiting>,
    queued_bytes: usize,
    /// By the number of the first call.
    in_flight: BTreeMap<u64, InFlight>,
    in_flight_bytes: usize,
    /// On the leader: what came from other hosts in this turn and is not proposed yet.
    forwarded: Vec<Forwarded>,
    /// On the leader: the last part that each origin forwarded in this term. A part that is sent
    /// again over a new connection is recognised by it.
    seen: BTreeMap<u64, u64>,
    seen_term: u64,
}

/// What is to be appended as one entry.
pub(crate) struct Batch {
    pub(crate) entry: Bytes,
    first: Option<u64>,
    calls: Vec<Waiting>,
    forwarded: Vec<Forwarded>,
}

impl Proposals {
    pub(crate) const fn new(origin: u64) -> Self {
        Self {
            origin,
            next: 1,
            queue: VecDeque::new(),
            queued_bytes: 0,
            in_flight: BTreeMap::new(),
            in_flight_bytes: 0,
            forwarded: Vec::new(),
            seen: BTreeMap::new(),
            seen_term: 0,
        }
    }

    pub(crate) fn push(&mut self, waiting: Waiting) {
        self.queued_bytes += waiting.bytes();
        self.queue.push_back(waiting);
    }

    /// The memory of all commands that wait, here or in flight.
    pub(crate) const fn bytes(&self) -> usize {
        self.queued_bytes + self.in_flight_bytes
    }

    fn add_flight(&mut self, first: u64, flight: InFlight) {
        self.in_flight_bytes += flight.calls.iter().map(Waiting::bytes).sum::<usize>();
        self.in_flight.insert(first, flight);
    }

    fn remove_flight(&mut self, first: u64) -> Option<InFlight> {
        let flight = self.in_flight.remove(&first)?;
        self.in_flight_bytes -= flight.calls.iter().map(Waiting::bytes).sum::<usize>();
        Some(flight)
    }

    pub(crate) fn is_waiting(&self) -> bool {
        !self.queue.is_empty() || !self.forwarded.is_empty()
    }

    /// Whether a command of this kind is on its way.
    pub(crate) fn has(&self, kind: CommandKind) -> bool {
        let in_flight = self.in_flight.values().flat_map(|flight| &flight.calls);
        self.queue.iter().chain(in_flight).any(|waiting| waiting.kind == kind)
    }

    /// At least the size of the next part, unless it has a very long command, and not much more:
    /// the log keeps this memory.
    fn next_bytes(&self) -> usize {
        let not_written = self.queue.len() * (CALL_BYTES - command::COMMAND_HEADER);
        (self.queued_bytes - not_written).min(MAX_BATCH_BYTES) + CALL_BYTES
    }

    /// Takes commands off the queue as one part, and appends it to these bytes.
    fn next_part(&mut self, before: Vec<u8>) -> (u64, Vec<u8>, Vec<Waiting>) {
        let mut part = PartWriter::after(before, self.origin, self.next);
        let mut calls = Vec::with_capacity(self.queue.len().min(1024));
        while part.len() < MAX_BATCH_BYTES
            && let Some(waiting) = self.queue.pop_front()
        {
            self.queued_bytes -= waiting.bytes();
            part.push(waiting.kind, &waiting.command);
            calls.push(waiting);
        }
        let first = self.next;
        self.next += calls.len() as u64;
        (first, part.finish(), calls)
    }

    /// This host does not lead in this term: what was forwarded to it in another one must not be
    /// proposed in the next. Its hosts notice.
    pub(crate) fn forget_forwarded(&mut self, term: Option<u64>) {
        if term != Some(self.seen_term) {
            self.forwarded.clear();
        }
    }

    /// On the leader: the next entry, with what waits here and what others have forwarded.
    pub(crate) fn next_batch(&mut self, time: u64) -> Option<Batch> {
        if !self.is_waiting() {
            return None;
        }
        let entry = command::begin_entry(time, self.next_bytes());
        let (first, mut entry, calls) = if self.queue.is_empty() {
            (None, entry, Vec::new())
        } else {
            let (first, entry, calls) = self.next_part(entry);
            (Some(first), entry, calls)
        };
        let mut forwarded = Vec::new();
        while entry.len() < MAX_BATCH_BYTES && !self.forwarded.is_empty() {
            let next = self.forwarded.remove(0);
            entry.put_raw(&next.part);
            forwarded.push(next);
        }
        Some(Batch { entry: entry.into(), first, calls, forwarded })
    }

    /// A batch was appended to the log of the leader, which is this host.
    pub(crate) fn on_appended(&mut self, batch: Batch, term: u64, own: u64) {
        if let Some(first) = batch.first {
            let in_flight = InFlight { term, leader: own, calls: batch.calls, part: Bytes::new() };
            self.add_flight(first, in_flight);
        }
    }

    /// A batch was not appended. What is from here waits again; the rest goes back to its hosts.
    pub(crate) fn on_not_appended(&mut self, batch: Batch) -> Vec<Forwarded> {
        self.put_back(batch.calls);
        batch.forwarded.into_iter().chain(std::mem::take(&mut self.forwarded)).collect()
    }

    /// Commands that can be proposed again wait, before the others.
    fn put_back(&mut self, calls: Vec<Waiting>) {
        for waiting in calls.into_iter().rev().filter(|waiting| waiting.call != 0) {
            self.queued_bytes += waiting.bytes();
            self.queue.push_front(waiting);
        }
    }

    /// On a follower: the next part for the leader of this term.
    pub(crate) fn next_to_forward(&mut self, term: u64, leader: u64) -> Option<Bytes> {
        if self.queue.is_empty() {
            return None;
        }
        let (first, part, calls) = self.next_part(Vec::with_capacity(self.next_bytes()));
        let part = Bytes::from(part);
        let in_flight = InFlight { term, leader, calls, part: part.clone() };
        self.add_flight(first, in_flight);
        Some(part)
    }

    /// What was forwarded to the leader of this term and is not decided: to be sent again, in this
    /// order, when there is a new connection to it.
    pub(crate) fn to_send_again(&self, term: u64, leader: u64) -> impl Iterator<Item = Bytes> + '_ {
        let undecided = self.in_flight.values();
        let is_for = move |flight: &&InFlight| flight.term == term && flight.leader == leader;
        undecided.filter(is_for).map(|flight| flight.part.clone())
    }

    /// Another host wants a part proposed by the leader of this term, which is this host.
    pub(crate) fn on_forward(&mut self, host: u64, term: u64, part: Bytes) {
        if term != self.seen_term {
            self.seen_term = term;
            self.seen.clear();
        }
        let Some(Part { origin, first, .. }) = Part::check(&part) else { return };
        let seen = self.seen.entry(origin).or_default();
        if first > *seen {
            *seen = first;
            self.forwarded.push(Forwarded { host, first, part });
        }
    }

    /// The leader has certainly not proposed a part. With a reason, the callers get it.
    pub(crate) fn on_not_proposed(
        &mut self,
        first: u64,
        reason: &str,
        answers: &mut Vec<(u64, Answer)>,
    ) {
        let Some(flight) = self.remove_flight(first) else { return };
        if reason.is_empty() {
            self.put_back(flight.calls);
            return;
        }
        let error = Error::new(ErrorKind::NotAccepted, reason);
        answers.extend(flight.calls.iter().map(|waiting| waiting.refusal(error.clone())));
    }

    /// The callers of a part that is being applied, if they are here.
    pub(crate) fn take_callers(&mut self, part: &Part<'_>) -> Option<Vec<Waiting>> {
        if part.origin != self.origin {
            return None;
        }
        self.remove_flight(part.first).map(|flight| flight.calls)
    }

    fn take_in_flight(&mut self, is_taken: impl Fn(&InFlight) -> bool) -> Vec<InFlight> {
        let taken = self.in_flight.iter().filter(|(_, flight)| is_taken(flight));
        let taken: Vec<u64> = taken.map(|(&first, _)| first).collect();
        taken.into_iter().filter_map(|first| self.remove_flight(first)).collect()
    }

    /// An entry of this term is applied. What was proposed in an earlier one and is still here was
    /// overwritten, and is proposed again.
    pub(crate) fn on_term_applied(&mut self, term: u64) {
        for flight in self.take_in_flight(|flight| flight.term < term).into_iter().rev() {
            self.put_back(flight.calls);
        }
    }

    /// A snapshot whose last entry is of this term has taken the place of the state. It may contain
    /// commands whose result nobody here has seen.
    pub(crate) fn on_snapshot(&mut self, term: u64, answers: &mut Vec<(u64, Answer)>) {
        let overtaken = self.take_in_flight(|flight| flight.term <= term);
        let reason = "a snapshot has overtaken the command";
        let error = Error::new(ErrorKind::OutcomeUnknown, reason);
        for flight in overtaken.into_iter().rev() {
            let (mut again, unknown): (Vec<_>, Vec<_>) =
                flight.calls.into_iter().partition(|waiting| can_be_repeated(waiting.kind));
            answers.extend(unknown.into_iter().map(|w| (w.call, Err(error.clone()))));
            again.iter_mut().for_each(|waiting| waiting.may_be_applied = true);
            self.put_back(again);
        }
    }

    /// Answers the calls whose time is over. `explain` says why they had to wait.
    pub(crate) fn expire(
        &mut self,
        now: Duration,
        answers: &mut Vec<(u64, Answer)>,
        explain: impl Fn(ErrorKind) -> Error,
    ) {
        self.queue.retain(|waiting| {
            let is_late = waiting.deadline <= now;
            if is_late {
                self.queued_bytes -= waiting.bytes();
                answers.push(waiting.refusal(explain(ErrorKind::NotAccepted)));
            }
            !is_late
        });
        for waiting in self.in_flight.values_mut().flat_map(|flight| &mut flight.calls) {
            if waiting.call != 0 && waiting.deadline <= now {
                answers.push((waiting.call, Err(explain(ErrorKind::OutcomeUnknown))));
                waiting.call = 0;
            }
        }
        self.take_in_flight(|flight| flight.calls.iter().all(|waiting| waiting.deadline <= now));
    }

    /// Frees the buffers if no command waits.
    pub(crate) fn shrink(&mut self) {
        if self.bytes() == 0 && self.forwarded.is_empty() {
            (self.queue, self.in_flight, self.forwarded) = Default::default();
        }
    }

    /// Answers what waits here: no command is accepted at the moment.
    pub(crate) fn refuse_queue(&mut self, error: &Error, answers: &mut Vec<(u64, Answer)>) {
        answers.extend(self.queue.drain(..).map(|waiting| waiting.refusal(error.clone())));
        self.queued_bytes = 0;
    }

    /// Answers everything: this host cannot continue, or is closed.
    pub(crate) fn fail(&mut self, error: &Error, answers: &mut Vec<(u64, Answer)>) {
        let unknown = Error { kind: ErrorKind::OutcomeUnknown, ..error.clone() };
        self.refuse_queue(error, answers);
        for flight in self.take_in_flight(|_| true) {
            answers.extend(flight.calls.into_iter().map(|w| (w.call, Err(unknown.clone()))));
        }
    }
}

/// Whether it does no harm to propose a command again that may have been applied.
const fn can_be_repeated(kind: CommandKind) -> bool {
    matches!(kind, CommandKind::InSession | CommandKind::OpenSession | CommandKind::Register)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waiting(call: u64) -> Waiting {
        let (kind, command) = (CommandKind::Plain, vec![call as u8]);
        Waiting::new(call, kind, command, Duration::from_secs(call))
    }

    fn with_calls(calls: std::ops::Range<u64>) -> Proposals {
        let mut proposals = Proposals::new(7);
        calls.for_each(|call| proposals.push(waiting(call)));
        proposals
    }

    #[test]
    fn what_no_later_term_has_seen_is_proposed_again() {
        let mut proposals = with_calls(1..4);
        let batch = proposals.next_batch(0).unwrap();
        proposals.on_appended(batch, 5, 1);
        proposals.on_term_applied(5);
        assert!(!proposals.is_waiting());
        proposals.on_term_applied(6);
        let calls: Vec<u64> = proposals.queue.iter().map(|waiting| waiting.call).collect();
        assert_eq!(calls, [1, 2, 3]);
    }

    #[test]
    fn a_part_that_is_forwarded_twice_is_proposed_once() {
        let (mut follower, mut leader) = (with_calls(1..4), Proposals::new(8));
        let part = follower.next_to_forward(5, 1).unwrap();
        leader.on_forward(2, 5, part);
        let again: Vec<Bytes> = follower.to_send_again(5, 1).collect();
        again.into_iter().for_each(|part| leader.on_forward(2, 5, part));
        assert_eq!(leader.forwarded.len(), 1);
        assert_eq!(follower.to_send_again(6, 1).count(), 0);
    }

    #[test]
    fn a_session_command_that_a_snapshot_overtook_is_never_called_not_accepted() {
        type End = fn(&mut Proposals, &mut Vec<(u64, Answer)>);
        let ends: [End; 4] = [
            |all, out| all.expire(Duration::MAX, out, |kind| Error::new(kind, "")),
            |all, out| all.refuse_queue(&Error::new(ErrorKind::NotAccepted, ""), out),
            |all, out| all.fail(&Error::stopped(""), out),
            |all, out| {
                all.next_to_forward(6, 1);
                all.on_not_proposed(2, "the disk is full", out);
            },
        ];
        for end in ends {
            let (mut proposals, mut answers) = (Proposals::new(7), Vec::new());
            proposals.push(Waiting { kind: CommandKind::InSession, ..waiting(1) });
            proposals.next_to_forward(5, 1);
            proposals.on_snapshot(5, &mut answers);
            end(&mut proposals, &mut answers);
            assert!(
                matches!(answers[..], [(1, Err(Error { kind: ErrorKind::OutcomeUnknown, .. }))]),
                "{answers:?}"
            );
        }
    }

    #[test]
    fn a_change_of_members_that_a_snapshot_overtook_is_not_repeated() {
        for kind in [CommandKind::AddMember, CommandKind::RemoveMember] {
            let (mut proposals, mut answers) = (Proposals::new(7), Vec::new());
            proposals.push(Waiting { kind, ..waiting(1) });
            proposals.next_to_forward(5, 1);
            proposals.on_snapshot(5, &mut answers);
            assert_eq!((answers.len(), proposals.bytes()), (1, 0), "{kind:?}");
        }
    }

    #[test]
    fn a_call_in_flight_ends_with_an_unknown_outcome_and_is_not_repeated() {
        let mut proposals = with_calls(1..3);
        let batch = proposals.next_batch(0).unwrap();
        proposals.on_appended(batch, 5, 1);
        let mut answers = Vec::new();
        proposals.expire(Duration::from_secs(1), &mut answers, |kind| Error::new(kind, ""));
        assert_eq!(answers, [(1, Err(Error::new(ErrorKind::OutcomeUnknown, "")))]);
        proposals.on_term_applied(6);
        assert_eq!(proposals.queue.len(), 1);
    }
}
