//! Executes read requests. The engine hands a batch of reads to a `Job`, which runs them on the
//! state machine one by one.

mod invariants;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::engine::ids::{CallId, Caller};
use crate::types::lock;
use crate::types::state_machine::StateMachine;

/// How a read is executed.
#[doc(hidden)]
#[non_exhaustive]
pub enum Reader {
    /// Calls the state machine's `read` method with this query.
    Query(Vec<u8>),
    /// Calls this closure, which wraps the application's read function. The closure passes its
    /// value to the caller by itself, so the read returns no bytes.
    Function(Box<dyn FnOnce() + Send>),
    /// The result is the index of the last applied command.
    Index,
    /// Like `Function`, but no command is applied between a call of `persist` and the closure.
    AfterPersist(Box<dyn FnOnce() + Send>),
}

impl std::fmt::Debug for Reader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Reader").finish_non_exhaustive()
    }
}

/// A pending read and its caller.
#[derive(Debug)]
pub(crate) struct Query {
    pub(crate) caller: Caller,
    pub(crate) reader: Reader,
    pub(crate) deadline: Duration,
}

impl Query {
    pub(crate) const fn needs_persist(&self) -> bool {
        matches!(self.reader, Reader::AfterPersist(_))
    }
}

/// A batch of reads. A `Job` runs the reads one by one, while the engine keeps access to the batch.
/// During a slow read, the engine can therefore deliver the results of finished reads, and time out
/// the reads that still wait.
#[derive(Clone, Debug)]
pub(crate) struct ReadBatch(Arc<Mutex<Progress>>);

#[derive(Debug)]
struct Progress {
    waiting: VecDeque<Query>,
    running: Option<(Caller, Duration)>,
    answers: Vec<(CallId, Vec<u8>)>,
}

impl ReadBatch {
    pub(crate) fn new(queries: Vec<Query>) -> Self {
        let answers = Vec::with_capacity(queries.len());
        Self(Arc::new(Mutex::new(Progress { waiting: queries.into(), running: None, answers })))
    }

    pub(crate) fn needs_persist(&self) -> bool {
        lock(&self.0).waiting.iter().any(Query::needs_persist)
    }

    pub(super) fn run(&self, machine: &dyn StateMachine) {
        let mut answer = Vec::new();
        loop {
            let mut progress = lock(&self.0);
            if let Some((Some(call), _)) = progress.running.take() {
                progress.answers.push((call, answer));
            }
            let Some(next) = progress.waiting.pop_front() else { return };
            progress.running = Some((next.caller, next.deadline));
            drop(progress);
            answer = match next.reader {
                Reader::Query(query) => machine.read(&query),
                Reader::Function(read) | Reader::AfterPersist(read) => {
                    machine.run_read_function(read);
                    Vec::new()
                }
                Reader::Index => Vec::new(),
            };
        }
    }

    pub(crate) fn take_answers(&self) -> Vec<(CallId, Vec<u8>)> {
        std::mem::take(&mut lock(&self.0).answers)
    }

    /// Removes the reads whose deadline has passed, and returns their callers.
    pub(crate) fn take_late(&self, now: Duration) -> Vec<Caller> {
        let mut progress = lock(&self.0);
        let running = progress.running.take_if(|(_, deadline)| *deadline <= now);
        let (late, waiting): (VecDeque<_>, _) =
            progress.waiting.drain(..).partition(|query| query.deadline <= now);
        progress.waiting = waiting;
        drop(progress);
        let running = running.map(|(caller, _)| caller);
        running.into_iter().chain(late.into_iter().map(|query| query.caller)).collect()
    }
}
