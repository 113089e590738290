//! Linearizable reads: all that came together share one read request to the leader.

use std::collections::VecDeque;
use std::time::Duration;

use raftcore::{Context, ReadState};

use super::proposals::CALL_BYTES;
use crate::calls::Answer;
use crate::error::{Error, ErrorKind};
use crate::state_machine::StateMachine;

/// A query whose caller waits.
#[derive(Debug)]
pub(crate) struct Query {
    pub(crate) call: u64,
    pub(crate) query: Vec<u8>,
    pub(crate) deadline: Duration,
}

impl Query {
    const fn bytes(&self) -> usize {
        self.query.len() + CALL_BYTES
    }
}

/// Queries that were asked for together.
#[derive(Debug)]
struct Round {
    number: u64,
    asked: Duration,
    /// They can be answered when this entry is applied.
    index: Option<u64>,
    queries: Vec<Query>,
}

/// The reads of one group on this host.
#[derive(Debug)]
pub(crate) struct Reads {
    /// A random number, so that no answer to an earlier start of this host is taken for ours.
    origin: u64,
    next: u64,
    queue: Vec<Query>,
    rounds: VecDeque<Round>,
    bytes: usize,
}

impl Reads {
    pub(crate) const fn new(origin: u64) -> Self {
        Self { origin, next: 1, queue: Vec::new(), rounds: VecDeque::new(), bytes: 0 }
    }

    pub(crate) fn push(&mut self, query: Query) {
        self.bytes += query.bytes();
        self.queue.push(query);
    }

    /// The memory of all queries that wait.
    pub(crate) const fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) const fn is_waiting(&self) -> bool {
        !self.queue.is_empty()
    }

    fn context(&self, number: u64) -> Context {
        let both = u128::from(self.origin) << 64 | u128::from(number);
        both.to_le_bytes().into()
    }

    /// The context of the read request for all waiting queries.
    pub(crate) fn next_request(&self) -> Context {
        self.context(self.next)
    }

    /// The read request was sent.
    pub(crate) fn on_asked(&mut self, now: Duration) {
        let (number, queries) = (self.next, std::mem::take(&mut self.queue));
        self.next += 1;
        self.rounds.push_back(Round { number, asked: now, index: None, queries });
    }

    /// The leader's answer.
    pub(crate) fn on_confirmed(&mut self, state: &ReadState) {
        let place = self.rounds.iter().position(|r| self.context(r.number) == *state.context);
        if let Some(round) = place.and_then(|place| self.rounds.get_mut(place)) {
            round.index = Some(state.index.0);
        }
    }

    /// Answers what can be answered with everything up to this entry applied.
    pub(crate) fn serve(
        &mut self,
        applied: u64,
        machine: &dyn StateMachine,
        answers: &mut Vec<(u64, Answer)>,
    ) {
        self.rounds.retain_mut(|round| {
            let is_due = round.index.is_some_and(|index| index <= applied);
            if is_due {
                // If a read panics, the queries are still here to get the error.
                let answer = |query: &Query| (query.call, Ok(machine.read(&query.query)));
                answers.extend(round.queries.iter().map(answer));
                self.bytes -= round.queries.iter().map(Query::bytes).sum::<usize>();
            }
            !is_due
        });
    }

    /// Asks again where an answer is overdue, and answers the calls whose time is over.
    pub(crate) fn tick(
        &mut self,
        now: Duration,
        retry: Duration,
        answers: &mut Vec<(u64, Answer)>,
        explain: impl Fn(ErrorKind) -> Error,
    ) {
        self.rounds.retain_mut(|round| {
            let is_lost = round.index.is_none() && now >= round.asked + retry;
            if is_lost {
                self.queue.append(&mut round.queries);
            }
            !is_lost
        });
        let rounds = self.rounds.iter_mut().map(|round| &mut round.queries);
        for queries in rounds.chain([&mut self.queue]) {
            for query in queries.extract_if(.., |query| query.deadline <= now) {
                self.bytes -= query.bytes();
                answers.push((query.call, Err(explain(ErrorKind::NotAccepted))));
            }
        }
    }

    /// Answers everything: this host cannot continue, or is closed.
    pub(crate) fn fail(&mut self, error: &Error, answers: &mut Vec<(u64, Answer)>) {
        let rounds = self.rounds.drain(..).flat_map(|round| round.queries);
        let all = self.queue.drain(..).chain(rounds);
        answers.extend(all.map(|query| (query.call, Err(error.clone()))));
        self.bytes = 0;
    }
}
