//! Applies committed entries to the state machine, including its timer events, and deduplicates
//! commands by session or request id. This code runs outside the engine, as a `Job`. When the job
//! has finished, the module `group::running::apply` updates the member with the job's results.

use std::time::{Duration, Instant};

use raftcore::{Entry, Index, Position, StorageApply};

use super::Machine;
use super::notes::Notes;
use crate::engine::failure::{Failure, guarded};
use crate::engine::formats::command::{Command, CommandKind, Part, RequestHeader, SessionHeader};
use crate::engine::formats::decision::Decision;
use crate::engine::formats::entry::Contents;
use crate::engine::formats::verdicts::Rejection;
use crate::engine::state::State;
use crate::engine::state::requests::{self, Requests, Seen};
use crate::engine::state::sessions::{Known, Outcome, Sessions};
use crate::types::error::{Answer, Error, number_answer};
use crate::types::state_machine::{ApplyError, At, StateMachine};

/// Consecutive commands without a session or request id. They share one call of `apply_many`, even
/// across entries, because each call may have a high fixed cost.
type Plain<'a> = Vec<(&'a [u8], At)>;

/// The beginning of an entry within a job.
struct Start {
    entry: Position,
    /// How many results of this job, and how many commands of the group, precede the entry.
    results: usize,
    commands: u64,
}

/// The committed entries that one job applies to the state machine, and the results of their
/// commands. This struct also holds the host's replicated state that commands can change, such as
/// sessions and request ids.
pub(crate) struct Application {
    pub(crate) batches: Vec<StorageApply>,
    /// Entries up to this index are skipped, because a restored snapshot already contains them.
    after: Index,
    /// Entries up to this index were committed before this member started or found its leader.
    /// Their requests for a state digest are ignored.
    pub(crate) last_old: Index,
    /// Whether the first entry was in the log before the host started.
    pub(crate) is_replay: bool,
    /// The numbers of the commands that an operator has skipped. These commands are not passed to
    /// the state machine.
    pub(crate) skipped: Vec<u64>,
    /// Records which commands are being applied, so that another crash can be traced to a command.
    /// `Some` while the member replays its log after a crash.
    pub(crate) notes: Option<Notes>,
    machine_version: u32,
    commands: u64,
    time: u64,
    /// The term of the entry that is being applied.
    term: u64,
    sessions: Sessions,
    requests: Requests,
    /// One result per command, up to the first failure. A membership request has an empty result.
    pub(crate) results: Vec<Answer>,
    /// The places in `results` of the commands that count as rejected. A repeated command and a
    /// skipped one do not count, because the state machine does not judge them.
    rejected: Vec<usize>,
    /// The last entry of which all commands were applied, and the group's commands up to its end.
    pub(crate) last_whole_entry: Option<(Position, u64)>,
    /// The rejections up to that entry, in the order of the log.
    pub(crate) rejections: Vec<Rejection>,
    pub(crate) has_member_requests: bool,
    /// Whether the state machine has asked for an early `persist`.
    pub(crate) requests_persist: bool,
    /// Set if applying stopped at an entry that requests a state digest. Holds the entry's
    /// index, and the nonces of the `verify` calls that asked for the digest.
    pub(crate) to_digest: Option<(Index, Vec<u64>)>,
    /// The index of the entry that could not be applied, and the cause.
    pub(crate) failure: Option<(Index, Failure)>,
}

impl Application {
    /// Creates the input of a job that applies `batches`. The job takes the sessions and request
    /// ids out of `state`, and [`give_back`](Self::give_back) puts them back afterwards.
    pub(crate) fn new(batches: Vec<StorageApply>, after: Index, state: &mut State) -> Self {
        Self {
            batches,
            after,
            last_old: Index::ZERO,
            is_replay: false,
            skipped: Vec::new(),
            notes: None,
            machine_version: state.machine_version,
            commands: state.commands,
            time: state.time,
            term: 0,
            sessions: std::mem::take(&mut state.sessions),
            requests: state.requests.lend(),
            results: Vec::new(),
            rejected: Vec::new(),
            last_whole_entry: None,
            rejections: Vec::new(),
            has_member_requests: false,
            requests_persist: false,
            to_digest: None,
            failure: None,
        }
    }

    pub(crate) fn give_back(&mut self, state: &mut State) {
        state.commands = self.commands;
        state.time = self.time;
        state.machine_version = self.machine_version;
        state.sessions = std::mem::take(&mut self.sessions);
        state.requests = std::mem::take(&mut self.requests);
    }

    pub(super) const fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    pub(super) fn run(&mut self, machine: &mut Machine) {
        let batches = std::mem::take(&mut self.batches);
        let after = self.after;
        let entries = batches.iter().flat_map(|batch| batch.entries.iter());
        let mut starts = Vec::new();
        let mut plain = Plain::new();
        let mut applied = Ok(());
        for entry in entries.filter(|entry| entry.index > after) {
            let first = self.results.len() + plain.len();
            starts.push(Start { entry: entry.position(), results: first, commands: self.commands });
            self.notes.iter_mut().for_each(|notes| notes.on_entry(entry.position(), first));
            applied = guarded(|| self.apply_entry(entry, &mut plain, machine)).and_then(|it| it);
            if applied.is_err() || self.to_digest.is_some() {
                break;
            }
        }
        // A failure belongs to the first command that has no result.
        if let Err(mut failure) = self.apply_plain(machine, &mut plain).and(applied)
            && let Some(failed) = starts.iter().rposition(|it| it.results <= self.results.len())
        {
            let Start { entry, results, commands } = starts[failed];
            self.commands = commands;
            self.list_rejections(&starts[..failed], results);
            if let Failure::InCommand { command, place, .. } = &mut failure {
                self.commands = *command - 1;
                *place = (self.results.len() - results) as u32;
            }
            self.failure = Some((entry.index, failure));
        } else {
            self.list_rejections(&starts, self.results.len());
        }
        self.requests_persist = machine.program.take_persist_request(self.is_replay);
        self.batches = batches;
        self.notes.take().into_iter().for_each(|notes| notes.end(self.has_failed()));
    }

    /// Sets `last_whole_entry` and `rejections`, for whole entries that have this many results.
    fn list_rejections(&mut self, entries: &[Start], results: usize) {
        self.last_whole_entry = entries.last().map(|last| (last.entry, self.commands));
        for &result in self.rejected.iter().take_while(|result| **result < results) {
            let start = &entries[entries.partition_point(|it| it.results <= result) - 1];
            let place = (result - start.results) as u64;
            self.rejections.push(Rejection { entry: start.entry.index, place });
        }
    }

    /// Counts the command whose result comes next as rejected.
    fn note_rejection(&mut self) {
        self.rejected.push(self.results.len());
    }

    /// Runs `apply` for the current command. If commands are being applied one by one after a
    /// crash, the command is first recorded in the replay file, so that another crash can be traced
    /// to it.
    fn noted<T>(&mut self, apply: impl FnOnce(&mut Self) -> T) -> T {
        let Some(notes) = &mut self.notes else { return apply(self) };
        let began = Instant::now();
        notes.enter(self.commands, self.results.len());
        let result = apply(self);
        self.notes.iter_mut().for_each(|notes| notes.leave(began.elapsed()));
        result
    }

    /// Applies an entry, except for its last plain commands, which stay in `plain`.
    fn apply_entry<'a>(
        &mut self,
        entry: &'a Entry,
        plain: &mut Plain<'a>,
        machine: &mut Machine,
    ) -> Result<(), Failure> {
        let (time, mut parts) = match Contents::of(entry)? {
            Contents::Commands(time, parts) => (time, parts),
            Contents::Decision(Decision::RaiseVersion(version, seed)) => {
                self.apply_plain(machine, plain)?;
                return machine.raise_version(version, seed);
            }
            _ => return Ok(()),
        };
        // The group's replicated time must not decrease, even if a new leader's clock is behind the
        // old leader's.
        self.time = self.time.max(time);
        self.term = entry.term.0;
        self.requests.expire(self.time);
        while !parts.is_empty() {
            let mut part = Part::take(&mut parts).ok_or(Failure::UnknownFormat)?;
            plain.reserve(part.count as usize);
            let end = self.results.len() + plain.len() + part.count as usize;
            while let Some((kind, body)) = part.next() {
                if kind == CommandKind::Plain && !self.is_next_skipped() {
                    plain.push((body, self.next_at()));
                    if self.notes.as_ref().is_some_and(Notes::is_stepping) {
                        if self.continues_plain(part) {
                            machine.program.note_split_batch();
                        }
                        self.noted(|this| this.apply_plain(machine, plain))?;
                    }
                    continue;
                }
                self.apply_plain(machine, plain)?;
                let command = Command::read(kind, body).ok_or(Failure::UnknownFormat)?;
                let result = self.apply_special(command, entry.index, machine)?;
                self.results.push(result);
            }
            if self.results.len() + plain.len() != end {
                return Err(Failure::UnknownFormat);
            }
            if let Some((_, at)) = plain.last() {
                machine.program.note_end_of_proposal(at.index);
            }
        }
        // The notes would blame a later entry for a crash in these commands.
        if self.notes.is_some() {
            self.apply_plain(machine, plain)?;
        }
        Ok(())
    }

    const fn next_at(&mut self) -> At {
        self.commands += 1;
        At { index: self.commands, term: self.term, time: Duration::from_micros(self.time) }
    }

    /// Whether the next command in `rest` would share a call of `apply_many` with the last one.
    fn continues_plain(&self, mut rest: Part<'_>) -> bool {
        rest.next().is_some_and(|(kind, _)| kind == CommandKind::Plain) && !self.is_next_skipped()
    }

    fn is_next_skipped(&self) -> bool {
        self.skipped.binary_search(&(self.commands + 1)).is_ok()
    }

    /// Assigns the next index to a command, and calls the state machine unless the command is
    /// skipped.
    fn apply_one(
        &mut self,
        apply: impl FnOnce(At) -> Result<Vec<u8>, ApplyError>,
    ) -> Result<Outcome, Failure> {
        if self.is_next_skipped() {
            return Ok(self.skip());
        }
        let at = self.next_at();
        let outcome = self.noted(|_| guarded(|| apply(at)));
        let outcome = outcome.and_then(checked).map_err(|cause| in_command(at, cause))?;
        Ok(outcome.inspect_err(|_| self.note_rejection()))
    }

    fn skip(&mut self) -> Outcome {
        Err(format!("command {} has failed, and was skipped", self.next_at().index).into_bytes())
    }

    fn apply_special(
        &mut self,
        command: Command<'_>,
        index: Index,
        whole: &mut Machine,
    ) -> Result<Answer, Failure> {
        let machine = &mut **whole.program;
        Ok(match command {
            // Plain commands (those without a session or request id) are normally applied in
            // batches, not by this function. Only a plain command that must be skipped reaches this
            // arm.
            Command::Plain => self.skip().map_err(Error::rejected),
            Command::Upgrade(version) => {
                whole.raise_machine_version(version, false)?;
                self.machine_version = self.machine_version.max(version);
                number_answer(u64::from(self.machine_version))
            }
            Command::Verify(nonce) => {
                if index > self.last_old {
                    self.to_digest.get_or_insert((index, Vec::new())).1.push(nonce);
                }
                Ok(Vec::new())
            }
            Command::OpenSession => number_answer(self.sessions.open(index.0)),
            Command::InSession(header, command) => {
                self.apply_in_session(header, command, index, machine)?
            }
            Command::Once(header, command) => self.apply_once(header, command, machine)?,
            Command::Timer => {
                self.apply_timer(machine)?;
                Ok(Vec::new())
            }
            Command::Members(_) => {
                self.has_member_requests = true;
                Ok(Vec::new())
            }
        })
    }

    /// Calls `on_deadline` if the state machine's deadline is still due. The deadline may have
    /// moved since the timer entry was appended.
    fn apply_timer(&mut self, machine: &mut dyn StateMachine) -> Result<(), Failure> {
        let time = Duration::from_micros(self.time);
        if machine.next_deadline().is_some_and(|deadline| deadline <= time) {
            let _ = self.apply_one(|at| Ok(machine.on_deadline(at).map(|()| Vec::new())?))?;
        }
        Ok(())
    }

    /// Applies a command unless the client's session already holds the command's result.
    fn apply_in_session(
        &mut self,
        header: SessionHeader,
        command: &[u8],
        index: Index,
        machine: &mut dyn StateMachine,
    ) -> Result<Answer, Failure> {
        let outcome = match self.sessions.look_up(header, index.0) {
            Known::Applied(outcome) => outcome,
            Known::Forgotten => {
                let reason =
                    "the session no longer has the result of this command: stop repeating it";
                return Ok(Err(Error::unknown(reason)));
            }
            Known::Expired => {
                return Ok(Err(Error::misuse(
                    "the session has expired: stop repeating its commands, and open a new \
                     session. Earlier attempts may have been applied",
                )));
            }
            Known::New => {
                let outcome = self.apply_one(|at| machine.apply(command, at))?;
                self.sessions.note(header, index.0, &outcome);
                outcome
            }
        };
        Ok(outcome.map_err(Error::rejected))
    }

    /// Applies a command unless a command with the same request id was already applied.
    fn apply_once(
        &mut self,
        header: RequestHeader<'_>,
        command: &[u8],
        machine: &mut dyn StateMachine,
    ) -> Result<Answer, Failure> {
        let digest = requests::digest(command);
        let outcome = match self.requests.look_up(header, digest) {
            Seen::Applied(outcome) => outcome,
            Seen::OtherCommand => return Ok(Err(Error::request_id_reused())),
            Seen::NoRoom => {
                // The room depends on the sizes of results, which another program can change.
                self.note_rejection();
                let reason = "the table of request ids is full: repeat the call when some ids have \
                              expired, or change `max_request_bytes` or `request_window`";
                return Ok(Err(Error::not_accepted(reason)));
            }
            Seen::New => {
                let outcome = self.apply_one(|at| machine.apply(command, at))?;
                self.requests.note(header, digest, self.time, &outcome);
                outcome
            }
        };
        Ok(outcome.map_err(Error::rejected))
    }

    /// Takes the plain commands, applies them in one call, and appends their results.
    fn apply_plain(&mut self, machine: &mut Machine, plain: &mut Plain<'_>) -> Result<(), Failure> {
        if plain.is_empty() {
            return Ok(());
        }
        let commands = &std::mem::take(plain);
        self.results.reserve(commands.len());
        let mut outcomes = Vec::with_capacity(commands.len());
        let panic = guarded(|| machine.program.apply_many(commands, &mut outcomes)).err();
        let count = outcomes.len();
        if let Some(Err(ApplyError::Failed(reason))) = outcomes.get(commands.len()) {
            return Err(Failure::MachineFailed(reason.clone()));
        }
        let has_failed =
            outcomes.iter().any(|outcome| matches!(outcome, Err(ApplyError::Failed(_))));
        // Check that the state machine returned one result per command. With a missing or extra
        // result, callers would get the results of other commands.
        if count > commands.len() || count < commands.len() && !has_failed && panic.is_none() {
            return Err(Failure::WrongResultCount { results: count, commands: commands.len() });
        }
        for (outcome, (_, at)) in outcomes.into_iter().zip(commands) {
            let outcome = checked(outcome).map_err(|cause| in_command(*at, cause))?;
            if outcome.is_err() {
                self.note_rejection();
            }
            self.results.push(outcome.map_err(Error::rejected));
        }
        match (panic, commands.get(count)) {
            (Some(cause), Some((_, at))) => Err(in_command(*at, cause)),
            (Some(cause), None) => Err(cause),
            (None, _) => Ok(()),
        }
    }
}

/// Wraps `cause` in a failure that names the index of the failed command. The field `place`, the
/// command's position within its log entry, stays zero until [`Application::run`] fills it in.
fn in_command(at: At, cause: Failure) -> Failure {
    Failure::InCommand { command: at.index, place: 0, cause: Box::new(cause) }
}

/// Returns the command's result or rejection, or an error if the state machine failed.
fn checked(outcome: Result<Vec<u8>, ApplyError>) -> Result<Outcome, Failure> {
    match outcome {
        Ok(result) => Ok(Ok(result)),
        Err(ApplyError::Rejected(rejection)) => Ok(Err(rejection)),
        Err(ApplyError::Failed(reason)) => Err(Failure::MachineFailed(reason)),
    }
}
