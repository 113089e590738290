//! Wraps an application's state machine. After each command, the wrapper reports the state to the
//! `Referee`, which checks that all members agree.

use std::cell::Cell;
use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::frozen_digest::{FrozenDigest, saved};
use super::referee::{Observation, Referee, Value};
use crate::engine::{guarded, is_digest_abandoned};
use crate::types::lock;
use crate::types::state_machine::{ApplyError, At, Frozen, StateMachine};

/// A state machine under test, with extra methods to compare its state and to format values for a
/// failure report. The typed API and the language bindings implement this trait.
#[doc(hidden)]
pub trait Subject: Send {
    /// The state machine.
    fn machine(&self) -> &dyn StateMachine;

    /// The state machine, mutably.
    fn machine_mut(&mut self) -> &mut dyn StateMachine;

    /// Returns a digest of the state. Equal states must have equal digests. If this returns `None`,
    /// the simulation compares `state_digest` or the output of `save`.
    fn digest(&self) -> Option<io::Result<Vec<u8>>>;

    /// Whether `digest` works at any time. Otherwise a durable state machine's state is compared
    /// only after `persist`, because the host calls `save` and `state_digest` only then.
    fn has_own_digest(&self) -> bool;

    /// Called before each command, and with `None` before each call of `on_deadline`.
    fn prepare(&mut self, command: Option<&[u8]>, at: At) {
        let _ = (command, at);
    }

    /// Formats a command for a failure report.
    fn show_command(&self, command: &[u8]) -> Vec<u8> {
        command.to_vec()
    }

    /// Describes the closure that the most recent read ran on the state machine. Failure reports
    /// show this text.
    fn show_read_function(&self) -> Vec<u8> {
        b"a function".to_vec()
    }

    /// Converts a command's result or rejection into the bytes that are compared between members.
    /// Equal results, and equal rejections, must give equal bytes.
    fn show_result(&self, result: &[u8], is_rejection: bool) -> Vec<u8> {
        let _ = is_rejection;
        result.to_vec()
    }
}

/// A changed digest must repeat this often before `next_deadline` is blamed. One that depends on
/// the random order of a small map often repeats by chance.
const STABLE_DIGESTS: usize = 100;
/// A copy from `freeze_digest` is run after this many later commands, unless `persist` comes first.
const COMMANDS_AFTER_FREEZE: u64 = 3;

type Outcome = Result<Vec<u8>, ApplyError>;

/// Wraps a state machine and reports its behaviour to the `Referee`, which compares the members.
/// The wrapper prefixes snapshots and persisted metadata with the index of the last applied
/// command. With that index, the referee can check a restored state immediately.
#[doc(hidden)]
pub struct Observed {
    /// A copy that waits for later commands. It is dropped before the state machine.
    frozen: Option<FrozenDigest>,
    subject: Box<dyn Subject>,
    member: u64,
    referee: Arc<Mutex<Referee>>,
    compare_results: bool,
    /// The index of the last command that the state machine's state includes.
    index: u64,
    restored: Option<u64>,
    has_read: Cell<bool>,
    has_had_deadline: Cell<bool>,
    /// The active state machine version.
    version: u32,
    has_own_digest: bool,
    /// Whether the state machine is durable; `None` until `persist` or `persisted` has shown it.
    is_durable: Option<bool>,
    /// Whether the state has not changed since the last `persist`.
    is_persisted: bool,
    /// Whether the host is told that the database is empty, so that it restores the snapshot.
    pub(super) hides_mark: bool,
}

#[doc(hidden)]
impl Observed {
    pub fn new(
        subject: Box<dyn Subject>,
        member: u64,
        referee: Arc<Mutex<Referee>>,
        compare_results: bool,
    ) -> Self {
        Self {
            frozen: None,
            has_own_digest: subject.has_own_digest(),
            is_durable: None,
            subject,
            member,
            referee,
            compare_results,
            index: 0,
            restored: None,
            has_read: Cell::new(false),
            has_had_deadline: Cell::new(false),
            version: 1,
            is_persisted: false,
            hides_mark: false,
        }
    }

    /// Whether the state machine is known not to be durable. Until it has shown whether it is, the
    /// other members' count.
    fn is_volatile(&self) -> bool {
        self.is_durable.map_or_else(|| lock(&self.referee).has_volatile, |is_durable| !is_durable)
    }

    /// Whether the state can be read only after `persist`.
    fn waits_for_persist(&self) -> bool {
        !self.has_own_digest && !self.is_volatile()
    }

    /// Returns the digest of the state, and the state machine's next timer deadline. If the digest
    /// cannot be computed, fails the simulation and returns `None`. The digest is `None` if the
    /// state cannot be read now.
    fn look(&self) -> Option<(Option<Value>, Value)> {
        let is_readable = self.is_persisted || !self.waits_for_persist();
        let state = if is_readable { Some(self.digest()?) } else { None };
        let machine = self.subject.machine();
        let deadline = machine.next_deadline();
        self.has_had_deadline.set(self.has_had_deadline.get() || deadline.is_some());
        // A second digest takes time, so spare it without timers, and for Python, whose
        // `next_deadline` has already run as part of the batch.
        if let Some(before) = &state
            && self.has_had_deadline.get()
            && !machine.may_prune_timers()
        {
            self.check_unchanged_by_next_deadline(before);
        }
        Some((state, Value::new(format!("{deadline:?}").as_bytes())))
    }

    fn check_unchanged_by_next_deadline(&self, before: &Value) {
        let Some(after) = self.digest().filter(|after| after != before) else { return };
        let has_failed = lock(&self.referee).verdict().is_err();
        if !has_failed && (0..STABLE_DIGESTS).all(|_| self.digest().as_ref() == Some(&after)) {
            let place = (self.member, self.index);
            lock(&self.referee).on_changed_by_next_deadline(place, before, &after);
        }
    }

    /// Returns the digest of the state, or fails the simulation.
    fn digest(&self) -> Option<Value> {
        let machine = self.subject.machine();
        let own = || machine.state_digest().transpose();
        let digest =
            guarded(|| self.subject.digest().or_else(own).unwrap_or_else(|| saved(machine)));
        match digest.unwrap_or_else(|panic| Err(io::Error::other(panic.to_string()))) {
            Ok(digest) => Some(Value::new(&digest)),
            Err(error) => {
                let member = self.member;
                let index = self.index;
                let reason = format!(
                    "`save` or the digest of member {member} failed after command {index}: {error}"
                );
                lock(&self.referee).fail(None, reason);
                None
            }
        }
    }

    /// Checks the copy from `freeze_digest` if it is `age` commands old, and takes the next one.
    fn continue_frozen_digests(&mut self, age: u64) {
        if let Some(old) = self.frozen.take_if(|it| it.index + age <= self.index) {
            old.check(self.member, &self.referee);
        }
        if self.frozen.is_none() {
            self.frozen = FrozenDigest::take(self.subject.machine(), self.index);
        }
    }

    /// Returns an `Observation` of this member's current state. Its `command` and `result` fields
    /// are empty.
    fn observation(&self) -> Option<Observation> {
        let (state, deadline) = self.look()?;
        Some(Observation {
            member: self.member,
            restored: self.restored,
            has_read: self.has_read.get(),
            command: Default::default(),
            result: Default::default(),
            state,
            deadline,
        })
    }

    /// Runs a read, and reports a failure if it has changed the state. `query` is `None` for a read
    /// that calls a function.
    fn observe_read(&self, query: Option<&[u8]>, read: &mut dyn FnMut()) {
        let before = self.look();
        read();
        self.has_read.set(true);
        let after = self.look();
        // Different digests mean that the read changed the state, or that the digest function is
        // not deterministic. To tell which, compute a third digest. Blame the read only if the
        // third digest equals `after`.
        if before != after
            && self.look() == after
            && let Some((before, after)) = before.zip(after)
        {
            let shown = query.map_or_else(|| self.subject.show_read_function(), <[u8]>::to_vec);
            let place = (self.member, self.index);
            lock(&self.referee).on_changed_by_read(place, &Value::new(&shown), &before, &after);
        }
    }

    /// Runs the closure `apply` on the state machine, and reports the result and the new state to
    /// the `Referee`. The closure must apply `command`. If `command` is `None`, the closure must
    /// call `StateMachine::on_deadline` instead.
    fn observe(
        &mut self,
        command: Option<&[u8]>,
        at: At,
        apply: &mut dyn FnMut(&mut dyn StateMachine) -> Outcome,
    ) -> Outcome {
        self.is_persisted = false;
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
        // A durable machine is copied only after `persist`, and its copy may see only commits.
        if self.is_volatile() {
            self.continue_frozen_digests(COMMANDS_AFTER_FREEZE);
        }
        outcome
    }
}

#[deny(
    clippy::missing_trait_methods,
    reason = "each method must be forwarded, or say why the simulation does without it"
)]
impl StateMachine for Observed {
    fn apply(&mut self, command: &[u8], at: At) -> Outcome {
        self.observe(Some(command), at, &mut |machine| machine.apply(command, at))
    }

    /// Passes the commands to the state machine in batches of one, so that the members can be
    /// compared after each command.
    fn apply_many(&mut self, commands: &[(&[u8], At)], results: &mut Vec<Outcome>) {
        for &(command, at) in commands {
            let outcome = self.observe(Some(command), at, &mut |machine| {
                let mut one = Vec::new();
                machine.apply_many(&[(command, at)], &mut one);
                // A state machine reports a failure of the whole batch by appending an extra
                // `Failed` after the commands' results.
                if let [_, Err(ApplyError::Failed(reason))] = &one[..] {
                    return Err(ApplyError::Failed(reason.clone()));
                }
                let wrong = ApplyError::Failed(format!(
                    "`apply_many` returned {} results for one command",
                    one.len()
                ));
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
        self.frozen = None;
        self.is_persisted = false;
        self.subject.machine_mut().restore(from)?;
        self.index = u64::from_le_bytes(index);
        self.restored = Some(self.index);
        // The host calls `on_version` after a restore, and the state machine may convert its state
        // in that call. So above version 1, the restored state may not be final yet. In that case
        // `on_version` compares it with the other members' states. At version 1, compare it now.
        if self.version == 1
            && let Some((state, deadline)) = self.look()
        {
            lock(&self.referee).on_restored(self.index, self.member, state, deadline);
        }
        Ok(())
    }

    fn freeze(&self) -> Option<Frozen> {
        let index = self.index;
        let write = self.subject.machine().freeze()?;
        Some(Box::new(move |out| {
            out.write_all(&index.to_le_bytes())?;
            write(out)
        }))
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let mark = [&self.index.to_le_bytes(), mark].concat();
        self.is_persisted = self.subject.machine_mut().persist(&mark)?;
        self.is_durable = Some(self.is_persisted);
        lock(&self.referee).has_volatile = !self.is_persisted;
        if self.waits_for_persist()
            && let Some(seen) = self.observation()
        {
            lock(&self.referee).on_persisted(self.index, self.version, seen);
        }
        self.continue_frozen_digests(1);
        Ok(self.is_persisted)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        let hides_mark = std::mem::take(&mut self.hides_mark);
        let stored = self.subject.machine_mut().persisted()?.filter(|_| !hides_mark);
        let Some((index, mark)) = stored.as_deref().and_then(<[u8]>::split_first_chunk) else {
            return Ok(stored);
        };
        self.index = u64::from_le_bytes(*index);
        self.is_durable = Some(true);
        Ok(Some(mark.to_vec()))
    }

    fn machine_version(&self) -> u32 {
        self.subject.machine().machine_version()
    }

    fn on_version(&mut self, version: u32) -> io::Result<()> {
        self.is_persisted = false;
        self.subject.machine_mut().on_version(version)?;
        // The host calls `on_version` after a version change, and right after a `restore`. So if
        // the version is unchanged, the state was just restored.
        let restored = self.restored.filter(|_| version == self.version);
        self.version = version;
        if let Some(seen) = self.observation() {
            lock(&self.referee).on_version(self.index, version, Observation { restored, ..seen });
        }
        Ok(())
    }

    fn on_version_before_restore(&mut self, version: u32) -> io::Result<()> {
        self.version = version;
        self.is_persisted = false;
        self.subject.machine_mut().on_version_before_restore(version)
    }

    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        let machine = self.subject.machine();
        let own = machine.state_digest().transpose().or_else(|| self.subject.digest());
        own.unwrap_or_else(|| saved(machine)).map(Some)
    }

    /// Checks the application's copy, but writes the digest that members without one have.
    fn freeze_digest(&self) -> Option<Frozen> {
        let frozen = FrozenDigest::take(self.subject.machine(), self.index)?;
        let digest = self.state_digest().transpose()?;
        let member = self.member;
        let referee = Arc::clone(&self.referee);
        Some(Box::new(move |out| {
            if !is_digest_abandoned() {
                frozen.check(member, &referee);
            }
            out.write_all(&digest?)
        }))
    }

    fn set_format_version(&mut self, version: u32) {
        self.subject.machine_mut().set_format_version(version);
    }

    fn wanted_format_version(&self) -> u32 {
        self.subject.machine().wanted_format_version()
    }

    fn set_random_seed(&mut self, seed: [u8; 16]) -> io::Result<()> {
        self.subject.machine_mut().set_random_seed(seed)
    }

    fn check_after_reads(&mut self) -> io::Result<()> {
        self.subject.machine_mut().check_after_reads()
    }

    fn may_prune_timers(&self) -> bool {
        self.subject.machine().may_prune_timers()
    }

    fn may_be_durable(&self) -> bool {
        self.subject.machine().may_be_durable()
    }

    fn may_be_half_durable(&self) -> bool {
        self.subject.machine().may_be_half_durable()
    }

    /// Not forwarded: `apply_many` passes on one command at a time, so each ends a proposal.
    fn note_end_of_proposal(&mut self, _index: u64) {}

    /// Not forwarded: batches of one command end alike on all members, also after a crash.
    fn note_split_batch(&mut self) {}

    /// Not forwarded: an early `persist` makes it rare that a replay judges a command differently,
    /// and the simulation is there to find such a command.
    fn take_persist_request(&mut self, _is_replay: bool) -> bool {
        false
    }

    /// Not forwarded: a state machine flushes only after `take_persist_request`. So the host calls
    /// `persist`, after which this wrapper compares the states.
    fn flush_for_digest(&mut self) -> io::Result<bool> {
        Ok(false)
    }
}
