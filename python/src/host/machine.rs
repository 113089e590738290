//! Adapts a state machine written in Python to the host's `StateMachine` trait.
//!
//! The GIL is taken once for each batch of committed commands.

use std::cell::Cell;
use std::io::{self, Read, Write};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::PyBytes;
use raftcore_host::{ApplyError, At as Place, Frozen, StateMachine, binding};

use super::context::{call_back, in_new_context};
use super::guards::lock;
use super::shared::Shared;
use super::streams::{_SnapshotInput, _SnapshotOutput};
use super::{digest_advice, thread};
use crate::common::fork::ForkSafe;

/// After a batch that took this long, a state machine waits for its [`Turn`].
const LONG_BATCH: Duration = Duration::from_millis(1);

/// Lets the busy state machines of one host ask for the GIL one after the other. Python passes the
/// GIL to any waiting thread every few milliseconds. If all of them waited at once, a group that
/// has fallen behind would get no more time than the others, and would never catch up.
pub(super) type Turn = Arc<Mutex<()>>;

/// The index, time and term of a command. They are the same on all members.
#[pyclass(frozen, get_all, module = "raftcore")]
pub(crate) struct At {
    /// The sequence number of the command, counted from one.
    index: u64,
    /// When the leader accepted the command, in seconds since 1970. It never decreases.
    time: f64,
    /// The Raft term of the command's log entry. A restore or a recovery from a lost quorum reuses
    /// indexes, but `(term, index)` always rises: use that pair as a fencing token.
    term: u64,
}

#[pymethods]
impl At {
    #[new]
    #[pyo3(signature = (index, time, term = 0))]
    const fn new(index: u64, time: f64, term: u64) -> Self {
        Self { index, time, term }
    }

    fn __repr__(&self) -> String {
        format!("At(index={}, time={:?}, term={})", self.index, self.time, self.term)
    }
}

pub(super) struct Machine {
    object: ForkSafe<Py<PyAny>>,
    apply: ForkSafe<Py<PyAny>>,
    shared: Arc<Shared>,
    /// The id of the group, for log messages. `None` in a simulation.
    pub(super) group: Option<u64>,
    pub(super) turn: Turn,
    /// Whether the last batch took [`LONG_BATCH`] or longer.
    is_busy: bool,
    has_timers: bool,
    has_freeze_digest: bool,
    /// Whether the program overrides both `persist` and `persisted`.
    may_be_durable: bool,
    is_sqlite: bool,
    /// For an SQLite database: whether it asks for checks on a host without `verify_interval`.
    pub(super) verifies_by_default: Option<Arc<binding::Wish>>,
    /// Whether an SQLite database has rejected a command, and should persist because of that.
    requests_persist: Cell<bool>,
    /// Whether it has done so in the replay, and has not persisted since. An earlier program may
    /// have accepted that command, and without a commit a restart of that program brings it back.
    /// So the database commits neither early nor for a digest.
    is_replay_in_doubt: bool,
    /// Whether an SQLite database has run a migration since its last `persist` or batch. A
    /// migration commits without a mark, so until the next `persist` a kill discards the file.
    has_migrated: bool,
    /// The indexes of the commands in the next batch after which `next_deadline` runs, in order.
    proposal_ends: Vec<u64>,
    /// Whether `next_deadline` must not run at the end of the next batch.
    is_batch_split: bool,
    /// The latest state machine version that the application supports. The field `version` holds
    /// the version that the group currently uses.
    supported: u32,
    pub(super) version: u32,
    /// The cached result of the Python method `next_deadline`. It is refreshed right after each
    /// state change, for two reasons. The GIL is already held at that point, and an exception from
    /// the method can still be reported, which stops the member.
    deadline: Option<Duration>,
}

impl From<Place> for At {
    fn from(at: Place) -> Self {
        Self { index: at.index, time: at.time.as_secs_f64(), term: at.term }
    }
}

impl Machine {
    pub(super) fn new(object: &Bound<'_, PyAny>, shared: Arc<Shared>) -> PyResult<Self> {
        // Other state machines need no wrapper, which would cost a call for each command.
        let is_sqlite = object.getattr("_raftcore_is_sqlite")?.is_truthy()?;
        let apply = object.getattr(if is_sqlite { "_raftcore_apply" } else { "apply" })?;
        let apply = ForkSafe::new(apply.unbind());
        let has_timers = in_python(object.py(), "has_timers", object)?.is_truthy()?;
        let has_freeze_digest = in_python(object.py(), "has_freeze_digest", object)?.is_truthy()?;
        let may_be_durable = in_python(object.py(), "may_be_durable", object)?.is_truthy()?;
        let supported = in_python(object.py(), "supported_version", object)?.extract()?;
        shared.values.use_codec_of(object)?;
        shared.set_object(Some(object.clone().unbind()));
        shared.set_format_version(1);
        shared.is_sqlite.store(is_sqlite, Ordering::Relaxed);
        let object = ForkSafe::new(object.clone().unbind());
        Ok(Self {
            object,
            apply,
            shared,
            group: None,
            turn: Turn::default(),
            is_busy: false,
            has_timers,
            has_freeze_digest,
            may_be_durable,
            is_sqlite,
            verifies_by_default: is_sqlite.then(Arc::default),
            requests_persist: Cell::new(false),
            is_replay_in_doubt: false,
            has_migrated: false,
            proposal_ends: Vec::new(),
            is_batch_split: false,
            supported,
            version: 1,
            deadline: None,
        })
    }

    fn ask_deadline(&self, py: Python<'_>) -> PyResult<Option<Duration>> {
        if !self.has_timers {
            return Ok(None);
        }
        let deadline = in_new_context(py, |_| self.object.bind(py).call_method0("next_deadline"))??;
        let seconds =
            deadline.extract::<Option<f64>>().ok().filter(|it| !it.is_some_and(f64::is_nan));
        let seconds = seconds.ok_or_else(|| {
            PyTypeError::new_err(format!(
                "next_deadline must return seconds since 1970 or None, not {deadline:?}"
            ))
        })?;
        // A deadline that overflows `Duration` counts as no deadline.
        Ok(seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds.max(0.0)).ok()))
    }

    /// Updates `verifies_by_default`, after a commit. An exception leaves it as it is, because the
    /// checks must not stop a member.
    fn ask_verification(&self, py: Python<'_>) {
        let Some(wish) = &self.verifies_by_default else { return };
        let answer = self.object.call_method0(py, "_raftcore_verifies_by_default");
        if let Ok(answer) = answer.and_then(|answer| answer.is_truthy(py)) {
            wish.is_set.store(answer, Ordering::Relaxed);
        }
    }

    /// Records that the state may have changed, so that no other group can get this object.
    fn mark_used(&self) {
        self.shared.is_used.store(true, Ordering::Release);
    }

    fn set_replay_in_doubt(&mut self, is_in_doubt: bool) {
        self.is_replay_in_doubt = is_in_doubt;
        // Commands wait for a digest without a commit, so ask for no periodic checks.
        if let Some(wish) = &self.verifies_by_default {
            wish.is_once.store(is_in_doubt, Ordering::Relaxed);
        }
    }

    /// Sets the advice for the warning of a long digest, if this is an SQLite database.
    fn advise(&self, advice: &'static str) {
        if let Some(wish) = &self.verifies_by_default {
            *lock(&wish.advice) = Some(advice);
        }
    }

    /// Logs an exception, stores it as the reason why the group stopped, and returns its message.
    fn failed(&self, py: Python<'_>, error: PyErr) -> String {
        let text = report(py, self.group, &error);
        // Only the first exception is kept.
        let _ = self.shared.failure.set(error.into_value(py));
        text
    }

    fn apply_one(&self, py: Python<'_>, command: &[u8], at: Place) -> Result<Vec<u8>, ApplyError> {
        let values = &self.shared.values;
        let command = match values.decode_command(py, command, self.shared.format_version()) {
            Ok(command) => command,
            Err(error) if is_a(py, &error, "DecodeError") => {
                return Err(ApplyError::rejected("the command is malformed"));
            }
            // Stop this member instead of rejecting the command. Other members may be able to
            // decode and apply it, so a rejection would make the states diverge.
            Err(error) => {
                let why = self.failed(py, error);
                // raft-host/src/engine/failure.rs matches "command N cannot be decoded".
                let text = format!("command {} cannot be decoded: {why}", at.index);
                return Err(ApplyError::Failed(text));
            }
        };
        let error = match self.apply.bind(py).call1((command, At::from(at))) {
            Ok(result) => return Ok(values.encode_or_explain(&result)),
            Err(error) => error,
        };
        if is_a(py, &error, "Rejected") {
            if self.is_sqlite && error.value(py).hasattr("_raftcore_needs_persist").unwrap_or(false)
            {
                self.requests_persist.set(true);
            }
            let reason = error.value(py).getattr("reason");
            let reason = reason.map(|reason| values.encode_rejection(&reason));
            return Err(ApplyError::Rejected(reason.unwrap_or_default()));
        }
        Err(ApplyError::Failed(self.failed(py, error)))
    }

    /// Applies commands until one fails, and returns whether all succeeded. Each command starts
    /// with an empty `contextvars.Context`. If a batch shared one context, a command could see
    /// variables set by earlier ones, and members would diverge because they batch commands
    /// differently. A context that is still empty after a command is reused.
    fn apply_all(
        &self,
        py: Python<'_>,
        mut commands: &[(&[u8], Place)],
        results: &mut Vec<Result<Vec<u8>, ApplyError>>,
    ) -> io::Result<bool> {
        let mut has_failed = false;
        while !commands.is_empty() && !has_failed {
            in_new_context(py, |context| {
                while let Some((command, at)) = commands.split_off_first() {
                    let result = self.apply_one(py, command, *at);
                    has_failed = matches!(result, Err(ApplyError::Failed(_)));
                    results.push(result);
                    if has_failed || context.len().ok() != Some(0) {
                        break;
                    }
                }
            })?;
        }
        Ok(!has_failed)
    }

    /// Runs `freeze` on the state machine, which copies the state. See [`write_from`] for `writer`.
    fn frozen(
        &self,
        writer: &'static str,
        freeze: impl for<'py> FnOnce(&Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>>,
    ) -> Option<Frozen> {
        let frozen = call_back(|py| match freeze(self.object.bind(py)) {
            Ok(frozen) => (!frozen.is_none()).then(|| ForkSafe::new(frozen.unbind())),
            // An exception is only logged. The member keeps running, and does without a copy.
            Err(error) => {
                report(py, self.group, &error);
                None
            }
        });
        let (write, group) = (frozen.ok()??, self.group);
        Some(Box::new(move |out| write_from(out, writer, group, |py| write.bind(py).clone())))
    }

    /// Runs `act` on the Python state machine. If `act` raises an exception, this member stops.
    fn call<T>(
        &self,
        act: impl FnOnce(Python<'_>, &Bound<'_, PyAny>) -> PyResult<T>,
    ) -> io::Result<T> {
        call_back(|py| {
            let result = act(py, self.object.bind(py));
            result.map_err(|error| io::Error::other(self.failed(py, error)))
        })?
    }
}

/// Whether `error` is an instance of the class named `class` in `raftcore/_errors.py`.
fn is_a(py: Python<'_>, error: &PyErr, class: &str) -> bool {
    let class = py.import("raftcore._errors").and_then(|errors| errors.getattr(class));
    class.is_ok_and(|class| error.is_instance(py, &class))
}

impl Drop for Machine {
    fn drop(&mut self) {
        // Release the Python state machine here, with the GIL held. Without the GIL, its `__del__`
        // would run later, on whichever thread takes the GIL next.
        if thread::is_single() {
            let _ = call_back(|py| {
                self.shared.set_object(None);
                (self.object, self.apply) = (ForkSafe::new(py.None()), ForkSafe::new(py.None()));
            });
        }
        self.shared.set_object(None);
    }
}

impl StateMachine for Machine {
    fn apply(&mut self, command: &[u8], at: Place) -> Result<Vec<u8>, ApplyError> {
        let mut results = Vec::new();
        self.apply_many(&[(command, at)], &mut results);
        let ended = || Err(ApplyError::Failed("the Python interpreter has shut down".to_owned()));
        results.pop().unwrap_or_else(ended)
    }

    fn apply_many(
        &mut self,
        commands: &[(&[u8], Place)],
        results: &mut Vec<Result<Vec<u8>, ApplyError>>,
    ) {
        self.mark_used();
        let ends = std::mem::take(&mut self.proposal_ends);
        let proposals = commands.split_inclusive(|(_, at)| ends.binary_search(&at.index).is_ok());
        let is_split = std::mem::take(&mut self.is_batch_split);
        let turn = self.is_busy.then(|| lock(&self.turn));
        let mut took = Duration::ZERO;
        let apply = |py: Python<'_>| {
            drop(turn);
            let began = Instant::now();
            let mut deadline = self.deadline;
            for proposal in proposals {
                if !self.apply_all(py, proposal, results)? {
                    return Ok(None);
                }
                took = began.elapsed();
                let asked = if is_split { Ok(deadline) } else { self.ask_deadline(py) };
                deadline = asked.map_err(|error| io::Error::other(self.failed(py, error)))?;
            }
            Ok::<_, io::Error>(deadline)
        };
        let deadline = thread::attach(apply).flatten();
        self.is_busy = took >= LONG_BATCH;
        match deadline {
            Ok(deadline) => self.deadline = deadline,
            // `next_deadline` failed, and any command of the batch may be the cause. Append the
            // error as an extra result, which the host treats as a failure of the whole batch. If
            // the error were attributed to one command, an operator could be told to skip the wrong
            // command.
            Err(error) if results.len() > 1 => {
                results.resize_with(commands.len(), || Ok(Vec::new()));
                results.push(Err(error.into()));
            }
            Err(error) => *results = vec![Err(error.into())],
        }
    }

    /// Unused: Python reads pass a function instead of a query. See [`Shared::read`].
    fn read(&self, _query: &[u8]) -> Vec<u8> {
        Vec::new()
    }

    fn next_deadline(&self) -> Option<Duration> {
        self.deadline
    }

    /// A program may prune its timers in `next_deadline`, so all members must call it after the
    /// same commands. An SQLite database refuses writes there, and is spared those calls.
    fn note_end_of_proposal(&mut self, index: u64) {
        if self.has_timers && !self.is_sqlite {
            self.proposal_ends.push(index);
        }
    }

    fn note_split_batch(&mut self) {
        self.is_batch_split = !self.is_sqlite;
    }

    fn take_persist_request(&mut self, is_replay: bool) -> bool {
        let is_requested = self.requests_persist.take();
        if is_requested && is_replay {
            self.set_replay_in_doubt(true);
        }
        // A replay may be faulty without any sign, and only a file without a mark lets a restart
        // undo it. The migration itself is no reason for doubt.
        let needs_mark = std::mem::take(&mut self.has_migrated) && !is_replay;
        (is_requested || needs_mark) && !self.is_replay_in_doubt
    }

    fn may_prune_timers(&self) -> bool {
        self.has_timers
    }

    fn on_deadline(&mut self, at: Place) -> io::Result<()> {
        self.mark_used();
        self.deadline = self.call(|py, object| {
            object.call_method1("_raftcore_on_deadline", (At::from(at),))?;
            self.ask_deadline(py)
        })?;
        Ok(())
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        write_from(out, "write_saved", self.group, |py| self.object.bind(py).clone())
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.mark_used();
        self.deadline = _SnapshotInput::lend(from, |file| {
            self.call(|py, object| {
                py.import("raftcore._host.saving")?
                    .call_method1("read_snapshot", (object, file))?;
                self.ask_deadline(py)
            })
        })?;
        Ok(())
    }

    fn freeze(&self) -> Option<Frozen> {
        self.frozen("write_snapshot", |object| object.call_method0("freeze"))
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        self.set_replay_in_doubt(false);
        self.has_migrated = false;
        self.call(|py, object| {
            let is_durable = object.call_method1("persist", (PyBytes::new(py, mark),))?;
            self.ask_verification(py);
            is_durable.extract()
        })
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        // The program's own `persisted` may begin a transaction, or empty its database.
        if self.may_be_durable {
            self.mark_used();
        }
        // The host calls this method first, so it also initializes `self.deadline`, the cached
        // value that `next_deadline` returns.
        let (mark, deadline) = self.call(|py, object| {
            let mark = object.call_method0("persisted")?.extract()?;
            self.ask_verification(py);
            Ok((mark, self.ask_deadline(py)?))
        })?;
        self.deadline = deadline;
        Ok(mark)
    }

    fn may_be_durable(&self) -> bool {
        self.may_be_durable
    }

    fn machine_version(&self) -> u32 {
        self.supported
    }

    fn on_version(&mut self, version: u32) -> io::Result<()> {
        self.mark_used();
        self.version = version;
        let (migrates, deadline) = self.call(|py, object| {
            // A start passes the version again, for which the file needs no migration.
            let migrates = self.is_sqlite && object.getattr("_raftcore_version")?.lt(version)?;
            object.call_method1("_raftcore_on_version", (version,))?;
            self.ask_verification(py);
            Ok((migrates, self.ask_deadline(py)?))
        })?;
        self.has_migrated |= migrates;
        self.deadline = deadline;
        Ok(())
    }

    fn on_version_before_restore(&mut self, version: u32) -> io::Result<()> {
        self.mark_used();
        self.version = version;
        self.call(|_, object| object.call_method1("_raftcore_before_restore", (version,)).map(drop))
    }

    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        call_back(|py| {
            let module = py.import("raftcore._host.digest");
            let digest = module.and_then(|it| it.call_method1("digest_of", (&*self.object,)));
            // A failure to compute the state's digest does not stop the member, so the exception is
            // only logged, and not stored in `Shared::failure`.
            digest
                .and_then(|digest| digest.extract())
                .map_err(|error| io::Error::other(report(py, self.group, &error)))
        })?
    }

    fn freeze_digest(&self) -> Option<Frozen> {
        if !self.is_sqlite {
            return self.has_freeze_digest.then(|| self.frozen("write_digest", frozen_digest))?;
        }
        // After an exception, the host calls `state_digest`, which reports a lasting cause.
        let frozen = call_back(|py| {
            let frozen = self.object.call_method0(py, "_raftcore_freeze_digest").ok()?;
            (!frozen.is_none(py)).then(|| ForkSafe::new(frozen))
        });
        let Ok(Some(compute)) = frozen else {
            self.advise(digest_advice::NO_READER);
            return None;
        };
        let group = self.group;
        Some(Box::new(move |out| {
            let digest = call_back(move |py| {
                let digest = compute.call0(py).and_then(|it| it.extract::<Vec<u8>>(py));
                digest.map_err(|error| io::Error::other(report(py, group, &error)))
            });
            out.write_all(&digest??)
        }))
    }

    fn flush_for_digest(&mut self) -> io::Result<bool> {
        if !self.is_replay_in_doubt {
            self.advise(digest_advice::COMMIT);
            return Ok(false);
        }
        self.advise(digest_advice::REPLAY);
        self.call(|_, object| object.call_method0("_raftcore_flush_for_digest")?.is_truthy())
    }

    fn set_format_version(&mut self, version: u32) {
        self.shared.set_format_version(version);
    }

    fn wanted_format_version(&self) -> u32 {
        if self.is_sqlite { 3 } else { 2 }
    }

    fn set_random_seed(&mut self, seed: [u8; 16]) -> io::Result<()> {
        if !self.is_sqlite {
            return Ok(());
        }
        self.call(|py, object| {
            object.call_method1("_raftcore_use_seed", (PyBytes::new(py, &seed),)).map(drop)
        })
    }

    fn check_after_reads(&mut self) -> io::Result<()> {
        // Taking the GIL again would slow every read down.
        if !self.shared.has_lost_transaction.load(Ordering::Relaxed) {
            return Ok(());
        }
        self.call(|_, object| object.call_method0("_raftcore_check_transaction").map(drop))
    }
}

/// Writes a state to `out`. The closure `source` returns the state machine, or the Python function
/// that saves its copy. `writer`, a function of `raftcore/_host/saving.py`, gets that and a file.
fn write_from(
    out: &mut dyn Write,
    writer: &str,
    group: Option<u64>,
    source: impl FnOnce(Python<'_>) -> Bound<'_, PyAny>,
) -> io::Result<()> {
    _SnapshotOutput::lend(out, |file| {
        call_back(|py| {
            let module = py.import("raftcore._host.saving");
            let written = module.and_then(|it| it.call_method1(writer, (source(py), file)));
            written.map(drop).map_err(|error| io::Error::other(report(py, group, &error)))
        })?
    })
}

fn frozen_digest<'py>(object: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>> {
    object.py().import("raftcore._host.digest")?.call_method1("frozen_digest", (object,))
}

/// Calls a function of `raftcore/_host/state_machine.py`.
fn in_python<'py>(
    py: Python<'py>,
    function: &str,
    argument: impl IntoPyObject<'py>,
) -> PyResult<Bound<'py, PyAny>> {
    py.import("raftcore._host.state_machine")?.getattr(function)?.call1((argument,))
}

/// Logs an exception from the state machine, and returns its message.
fn report(py: Python<'_>, group: Option<u64>, error: &PyErr) -> String {
    let text = error.to_string();
    // The host itself has caused this exception.
    if binding::is_digest_abandoned() {
        return text;
    }
    let prefix = group.map(|group| format!("group {group}: ")).unwrap_or_default();
    let arguments = (error.clone_ref(py).into_value(py), prefix + "the state machine failed");
    let module = py.import("raftcore._host.state_machine");
    if let Err(error) = module.and_then(|module| module.call_method1("log_failure", arguments)) {
        error.write_unraisable(py, None);
    }
    text
}
