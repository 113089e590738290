//! Wraps a program's state machine, and after each command reports its state to the referee, which
//! compares the members.

use std::cell::Cell;
use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::referee::{Observation, Referee, Value};
use crate::calls::lock;
use crate::engine::guarded;
use crate::state_machine::{ApplyError, At, Frozen, StateMachine};

/// A state machine under test, with the methods that compare its state and format its values for a
/// failure report. Typed layers and language bindings implement this trait.
#[doc(hidden)]
pub trait Subject: Send {
    /// The state machine.
    fn machine(&self) -> &dyn StateMachine;

    /// The state machine, mutably.
    fn machine_mut(&mut self) -> &mut dyn StateMachine;

    /// Bytes that are equal for equal states. With `None`, `state_digest` or the output of `save`
    /// is used.
    fn digest(&self) -> Option<io::Result<Vec<u8>>>;

    /// Called before each command, and with `None` before each call of `on_deadline`.
    fn prepare(&mut self, command: Option<&[u8]>, at: At) {
        let _ = (command, at);
    }

    /// Formats a command for a failure report.
    fn show_command(&self, command: &[u8]) -> Vec<u8> {
        command.to_vec()
    }

    /// Describes the function that the last read ran on the state machine, for a failure report.
    fn show_read_function(&self) -> Vec<u8> {
        b"a function".to_vec()
    }

    /// Bytes that are equal for equal results, or for equal rejections.
    fn show_result(&self, result: &[u8], is_rejection: bool) -> Vec<u8> {
        let _ = is_rejection;
        result.to_vec()
    }
}

type Outcome = Result<Vec<u8>, ApplyError>;

/// A state machine wrapper that reports to the referee, which compares the members. Its snapshots
/// and persisted metadata start with the index of the last command, so that a restored state can be
/// compared immediately.
#[doc(hidden)]
pub struct Observed {
    subject: Box<dyn Subject>,
    member: u64,
    referee: Arc<Mutex<Referee>>,
    compare_results: bool,
    /// The index of the last command in the state.
    index: u64,
    restored: Option<u64>,
    has_read: Cell<bool>,
    /// The active state machine version.
    version: u32,
}

#[doc(hidden)]
impl Observed {
    pub fn new(
        subject: Box<dyn Subject>,
        member: u64,
        referee: Arc<Mutex<Referee>>,
        compare_results: bool,
    ) -> Self {
        let (restored, has_read) = (None, Cell::new(false));
        Self { subject, member, referee, compare_results, index: 0, restored, has_read, version: 1 }
    }

    /// The digest of the state, and the state machine's next deadline. A failure to compute them is
    /// reported as a failure of the simulation.
    fn look(&self) -> Option<(Value, Value)> {
        let machine = self.subject.machine();
        let saved = || {
            let mut bytes = Vec::new();
            machine.save(&mut bytes).map(|()| bytes)
        };
        let own = || machine.state_digest().transpose();
        let digest = guarded(|| self.subject.digest().or_else(own).unwrap_or_else(saved));
        match digest.unwrap_or_else(|panic| Err(io::Error::other(panic.to_string()))) {
            Ok(digest) => {
                let deadline = format!("{:?}", machine.next_deadline());
                Some((Value::new(&digest), Value::new(deadline.as_bytes())))
            }
            Err(error) => {
                let (member, index) = (self.member, self.index);
                let reason = format!(
                    "`save` or the digest of member {member} failed after command {index}: {error}"
                );
                lock(&self.referee).fail(None, reason);
                None
            }
        }
    }

    /// An observation of this member's current state, without a command or a result.
    fn observation(&self) -> Option<Observation> {
        let (state, deadline) = self.look()?;
        let (member, restored, has_read) = (self.member, self.restored, self.has_read.get());
        let (command, result) = Default::default();
        Some(Observation { member, restored, has_read, command, result, state, deadline })
    }

    /// Runs a read, and reports a failure if it has changed the state. `query` is `None` for a read
    /// that calls a function.
    fn observe_read(&self, query: Option<&[u8]>, read: &mut dyn FnMut()) {
        let before = self.look();
        read();
        self.has_read.set(true);
        let after = self.look();
        // A digest that differs between two calls on the same state is no evidence that the read
        // changed the state.
        if before != after
            && self.look() == after
            && let Some((before, after)) = before.zip(after)
        {
            let shown = query.map_or_else(|| self.subject.show_read_function(), <[u8]>::to_vec);
            let place = (self.member, self.index);
            lock(&self.referee).on_changed_by_read(place, &Value::new(&shown), &before, &after);
        }
    }

    /// Runs a command, or `on_deadline` if the command is `None`, and reports the result and the
    /// new state.
    fn observe(
        &mut self,
        command: Option<&[u8]>,
        at: At,
        apply: &mut dyn FnMut(&mut dyn StateMachine) -> Outcome,
    ) -> Outcome {
        self.subject.prepare(command, at);
        let shown = command.map(|command| self.subject.show_command(command));
        let shown = Value::new(shown.as_deref().unwrap_or(b"on_deadline"));
        lock(&self.referee).on_applying(self.member, at.index, shown.clone());
        let outcome = apply(self.subject.machine_mut());
        let is_compared = self.compare_results && command.is_some();
        let result = match &outcome {
            Err(ApplyError::Failed(_)) => return outcome,
            Ok(result) if is_compared => self.subject.show_result(result, false),
            Ok(_) => b"accepted".to_vec(),
            Err(ApplyError::Rejected(why)) if is_compared => {
                [&b"rejected: "[..], &self.subject.show_result(why, true)].concat()
            }
            Err(_) => b"rejected".to_vec(),
        };
        self.index = at.index;
        if let Some(seen) = self.observation() {
            let seen = Observation { command: shown, result: Value::new(&result), ..seen };
            lock(&self.referee).on_applied(at.index, self.version, seen);
        }
        outcome
    }
}

impl StateMachine for Observed {
    fn apply(&mut self, command: &[u8], at: At) -> Outcome {
        self.observe(Some(command), at, &mut |machine| machine.apply(command, at))
    }

    /// Passes the commands to the state machine one per batch, so that each command is compared.
    fn apply_many(&mut self, commands: &[(&[u8], At)], results: &mut Vec<Outcome>) {
        for &(command, at) in commands {
            let outcome = self.observe(Some(command), at, &mut |machine| {
                let mut one = Vec::new();
                machine.apply_many(&[(command, at)], &mut one);
                // If the whole batch fails, the state machine appends that failure after the
                // command's result.
                if let [_, Err(ApplyError::Failed(reason))] = &one[..] {
                    return Err(ApplyError::Failed(reason.clone()));
                }
                let wrong = ApplyError::Failed(format!("{} results for one command", one.len()));
                one.pop().filter(|_| one.is_empty()).unwrap_or(Err(wrong))
            });
            results.push(outcome);
            if matches!(results.last(), Some(Err(ApplyError::Failed(_)))) {
                return;
            }
        }
    }

    fn read(&self, query: &[u8]) -> Vec<u8> {
        let mut answer = Vec::new();
        self.observe_read(Some(query), &mut || answer = self.subject.machine().read(query));
        answer
    }

    fn run_read_function(&self, read: Box<dyn FnOnce() + Send>) {
        let mut read = Some(read);
        self.observe_read(None, &mut || read.take().into_iter().for_each(|read| read()));
    }

    fn next_deadline(&self) -> Option<Duration> {
        self.subject.machine().next_deadline()
    }

    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        let outcome = self.observe(None, at, &mut |machine| {
            machine.on_deadline(at)?;
            Ok(Vec::new())
        });
        match outcome {
            Err(ApplyError::Failed(reason)) => Err(io::Error::other(reason)),
            _ => Ok(()),
        }
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&self.index.to_le_bytes())?;
        self.subject.machine().save(out)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let mut index = [0; 8];
        from.read_exact(&mut index)?;
        self.subject.machine_mut().restore(from)?;
        self.index = u64::from_le_bytes(index);
        self.restored = Some(self.index);
        // With a state machine version above 1, a restored state is complete only after the next
        // `on_version`.
        if self.version == 1
            && let Some((state, deadline)) = self.look()
        {
            lock(&self.referee).on_restored(self.index, self.member, state, deadline);
        }
        Ok(())
    }

    fn freeze(&self) -> Option<Frozen> {
        let (index, write) = (self.index, self.subject.machine().freeze()?);
        Some(Box::new(move |out| {
            out.write_all(&index.to_le_bytes())?;
            write(out)
        }))
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let mark = [&self.index.to_le_bytes(), mark].concat();
        self.subject.machine_mut().persist(&mark)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        let stored = self.subject.machine_mut().persisted()?;
        let Some((index, mark)) = stored.as_deref().and_then(<[u8]>::split_first_chunk) else {
            return Ok(stored);
        };
        self.index = u64::from_le_bytes(*index);
        Ok(Some(mark.to_vec()))
    }

    fn machine_version(&self) -> u32 {
        self.subject.machine().machine_version()
    }

    fn on_version(&mut self, version: u32) -> io::Result<()> {
        self.subject.machine_mut().on_version(version)?;
        // `on_version` repeats the current version only after `restore`.
        let restored = self.restored.filter(|_| version == self.version);
        self.version = version;
        if let Some(seen) = self.observation() {
            lock(&self.referee).on_version(self.index, version, Observation { restored, ..seen });
        }
        Ok(())
    }

    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        let machine = self.subject.machine();
        machine.state_digest().transpose().or_else(|| self.subject.digest()).transpose()
    }

    fn set_format_version(&mut self, version: u32) {
        self.subject.machine_mut().set_format_version(version);
    }
}
