//! The classes `Group` and `Session`.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use pyo3::IntoPyObjectExt;
use pyo3::exceptions::PyException;
use pyo3::prelude::*;
use pyo3::types::PyBytes;
use raftcore_host::binding;

use super::calls::Caller;
use super::mailbox::{_Mailbox, Returned};
use super::status::{GroupStatus, Verification};
use super::{arguments, backups, upgrade};
use crate::common::fork::ForkSafe;

/// The `timeout` argument of a call, still as a Python object.
type Timeout<'a, 'py> = Option<&'a Bound<'py, PyAny>>;

/// A handle to a replicated state machine, returned by `Host.group`. It is thread-safe.
///
/// Commands, their results and the values that `read` returns must be plain values: None, bool,
/// int, float, str, bytes, and lists, tuples, dicts and sets of them. A state machine can support
/// other types through a codec. The caller always receives a copy of a value.
///
/// When a command fails, the exception class shows its outcome. NotAccepted: the command was not
/// and will not be applied. OutcomeUnknown: it may or may not be applied. Rejected: the state
/// machine rejected it. StoppedError: this process cannot continue in the group. Every call returns
/// or raises within its `timeout` in seconds, which defaults to the host's `timeout`.
#[pyclass(frozen, generic, module = "raftcore", weakref)]
pub(crate) struct Group {
    group: raftcore_host::Group,
    caller: Caller,
}

impl Group {
    pub(super) const fn new(group: raftcore_host::Group, caller: Caller) -> Self {
        Self { group, caller }
    }

    fn handle(&self, timeout: Timeout<'_, '_>) -> PyResult<raftcore_host::Group> {
        Ok(match timeout {
            Some(timeout) => self.group.with_timeout(arguments::seconds("timeout", timeout)?),
            None => self.group.clone(),
        })
    }
}

/// Returns the function that decodes a command's result.
fn result(caller: &Caller) -> impl FnOnce(Python<'_>, PyResult<Vec<u8>>) -> Returned + use<> {
    let shared = Arc::clone(&caller.shared);
    move |py, answer| Ok(shared.values.decode_result(py, &answer?)?.unbind())
}

/// Converts a numeric response of the host, such as an index or a term, to a Python `int`.
fn integer(py: Python<'_>, answer: PyResult<u64>) -> Returned {
    answer?.into_py_any(py)
}

/// Converts an empty response to `None`.
fn none(py: Python<'_>, answer: PyResult<()>) -> Returned {
    answer.map(|()| py.None())
}

#[pymethods]
impl Group {
    /// The id of the group.
    #[getter]
    const fn id(&self) -> u64 {
        self.group.id()
    }

    /// Replicates a command, and returns the result of `apply` on this member. On return, the
    /// command is durable on a quorum.
    #[pyo3(signature = (command, *, timeout=None))]
    fn propose(&self, command: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        let data = self.caller.shared.values.encode_command(command)?;
        let start = |callback| group.propose_with(data, callback);
        self.caller.call(command.py(), start, result(&self.caller))
    }

    /// Replicates a command exactly once for a client-chosen request id of 1 to 128 bytes. Within
    /// the time set by the option `request_window`, a retry on any member returns the first result.
    /// A paused process can propose an attempt after that time, so give the command a deadline: see
    /// "Request ids" in the guide. Raises UsageError, with `is_request_id_reused` set, if the id
    /// was used for a different command. Raises NotAccepted while the group's table of request ids
    /// is full.
    #[pyo3(signature = (request_id, command, *, timeout=None))]
    fn propose_once(
        &self,
        request_id: &Bound<'_, PyAny>,
        command: &Bound<'_, PyAny>,
        timeout: Timeout<'_, '_>,
    ) -> Returned {
        let (group, id) = (self.handle(timeout)?, arguments::request_id(request_id)?);
        let data = self.caller.shared.values.encode_request(command)?;
        let start = |callback| group.propose_once_with(&id, &data, callback);
        self.caller.call(command.py(), start, result(&self.caller))
    }

    /// Calls `function` with this member's state machine, and returns a copy of its result. The
    /// read is linearizable: it sees every command that any member acknowledged before this call.
    /// The function runs in a host thread, possibly after the timeout, and must not change the
    /// state.
    #[pyo3(signature = (function, *, timeout=None))]
    fn read(&self, function: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let (py, group) = (function.py(), self.handle(timeout)?);
        let function = ForkSafe::new(arguments::callable("function", function)?);
        // The closure `read` holds Python references, and the host thread that runs Raft may drop
        // it without running it. Dropping it does not wait for the GIL: PyO3 defers releasing the
        // references until some thread next takes the GIL.
        let shared = Arc::clone(&self.caller.shared);
        let read = move || shared.read(&function);
        let shared = Arc::clone(&self.caller.shared);
        let finish = move |py: Python<'_>, answer: PyResult<ForkSafe<PyResult<Vec<u8>>>>| {
            Ok(shared.values.decode(py, &answer?.into_inner(py)?)?.unbind())
        };
        let start = |callback| group.read_fn_with(read, callback);
        self.caller.call_cancellable((py, &group), start, finish)
    }

    /// Returns a group handle whose `read` needs no quorum, and may return stale data. Its reads
    /// wait until this member has applied `min_index`, which is a value that `index()` returned on
    /// any member.
    #[pyo3(signature = (min_index=None))]
    fn local(&self, py: Python<'_>, min_index: Option<&Bound<'_, PyAny>>) -> PyResult<Self> {
        let min_index = min_index.map_or(Ok(0), |index| arguments::number("min_index", index))?;
        Ok(Self::new(self.group.local(min_index), self.caller.clone_ref(py)))
    }

    /// Returns the sequence number (`at.index`) of the last command that this member has applied.
    /// No command whose result this member has returned has a higher number. This method never
    /// blocks.
    fn index(&self) -> PyResult<u64> {
        self.caller.check_process()?;
        Ok(self.group.index())
    }

    /// Waits until this member has caught up, and returns its applied index. This member has then
    /// applied every command that was acknowledged to a client before this call. It does not matter
    /// which member acknowledged the command.
    #[pyo3(signature = (*, timeout=None))]
    fn barrier(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        let start = |callback| group.barrier_with(callback);
        self.caller.call_cancellable((py, &group), start, integer)
    }

    /// Waits until this member has applied a command after `index`, and returns the new index.
    /// Raises NotAccepted on timeout.
    #[pyo3(signature = (index, *, timeout=None))]
    fn wait_for_newer(&self, index: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, known) = (self.handle(timeout)?, arguments::number("index", index)?);
        let start = |callback| group.wait_for_newer_with(known, callback);
        self.caller.call_cancellable((index.py(), &group), start, integer)
    }

    /// Waits until this member's leadership term differs from `known_term`, and returns the new
    /// value. The leadership term is the current term while this member is the leader and its state
    /// is up to date, and 0 at other times. Raises NotAccepted on timeout. `lead` is built on this
    /// method.
    #[pyo3(signature = (known_term, *, timeout=None))]
    fn watch_leadership(
        &self,
        known_term: &Bound<'_, PyAny>,
        timeout: Timeout<'_, '_>,
    ) -> Returned {
        let (group, term) = (self.handle(timeout)?, arguments::number("known_term", known_term)?);
        let start = |callback| group.watch_leadership_with(term, callback);
        self.caller.call_cancellable((known_term.py(), &group), start, integer)
    }

    /// Runs `work(term, stop)` in a new thread whenever this member becomes the leader and its
    /// state is up to date. The `threading.Event` `stop` is set when the leadership ends. Close the
    /// returned object to stop the work.
    fn lead(this: &Bound<'_, Self>, work: &Bound<'_, PyAny>) -> Returned {
        this.get().caller.check_process()?;
        let work = arguments::callable("work", work)?;
        Ok(this
            .py()
            .import("raftcore._host.lead")?
            .call_method1("LeaderWork", (this, work))?
            .unbind())
    }

    /// Opens a session, whose commands are applied once even if they are retried.
    #[pyo3(signature = (*, timeout=None))]
    fn session(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, caller) = (self.handle(timeout)?, self.caller.clone_ref(py));
        let finish = move |py: Python<'_>, session: PyResult<_>| {
            Session { session: session?, caller }.into_py_any(py)
        };
        self.caller.call(py, |callback| group.session_with(callback), finish)
    }

    /// Adds a host to the group, and returns its member number (its Raft id in this group). The
    /// host receives the state, and becomes a voter once it has caught up: see `wait_until_voter`.
    /// The application must be running on that host, or be started there later. If the host is
    /// already a member, the call updates its address, and adds it again if it has lost its disk.
    #[pyo3(signature = (host, address, *, timeout=None))]
    fn add_member(
        &self,
        host: &Bound<'_, PyAny>,
        address: &Bound<'_, PyAny>,
        timeout: Timeout<'_, '_>,
    ) -> Returned {
        let (group, id) = (self.handle(timeout)?, arguments::number("host", host)?);
        let address = arguments::address("address", address)?;
        let start = |callback| group.add_member_with(id, &address, callback);
        self.caller.call(host.py(), start, integer)
    }

    /// Adds a host as a learner, which receives the state but does not vote. Returns its member
    /// number (its Raft id in this group). The learner is promoted only by a call to `add_member`.
    #[pyo3(signature = (host, address, *, timeout=None))]
    fn add_learner(
        &self,
        host: &Bound<'_, PyAny>,
        address: &Bound<'_, PyAny>,
        timeout: Timeout<'_, '_>,
    ) -> Returned {
        let (group, id) = (self.handle(timeout)?, arguments::number("host", host)?);
        let address = arguments::address("address", address)?;
        let start = |callback| group.add_learner_with(id, &address, callback);
        self.caller.call(host.py(), start, integer)
    }

    /// Removes a host from the group, even one that is permanently down. Afterwards the host may be
    /// shut down. Raises Rejected if it is not a member, or if the live voters would no longer be a
    /// majority.
    #[pyo3(signature = (host, *, timeout=None))]
    fn remove_member(&self, host: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, id) = (self.handle(timeout)?, arguments::number("host", host)?);
        self.caller.call(host.py(), |callback| group.remove_member_with(id, callback), none)
    }

    /// Waits until an added host has become a voter. Raises OutcomeUnknown on timeout; the call can
    /// be repeated.
    #[pyo3(signature = (host, *, timeout=None))]
    fn wait_until_voter(&self, host: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, id) = (self.handle(timeout)?, arguments::number("host", host)?);
        let start = |callback| group.wait_until_voter_with(id, callback);
        self.caller.call_cancellable((host.py(), &group), start, none)
    }

    /// Replaces the member `old` with the host `new`: adds `new`, waits until it is a voter, and
    /// removes `old`. If `new` takes over the address of `old`, the removal comes first. `old` and
    /// `new` may be the same host, after its disk was lost. `timeout` covers all steps. After
    /// OutcomeUnknown the call can be repeated, and resumes at the unfinished step.
    #[pyo3(signature = (old, new, address, *, timeout=None))]
    fn replace_member(
        &self,
        old: &Bound<'_, PyAny>,
        new: &Bound<'_, PyAny>,
        address: &Bound<'_, PyAny>,
        timeout: Timeout<'_, '_>,
    ) -> Returned {
        let (py, group) = (old.py(), self.handle(timeout)?);
        let (old, new) = (arguments::number("old", old)?, arguments::number("new", new)?);
        let address = arguments::address("address", address)?;
        let start = |callback| group.replace_member_with(old, new, &address, callback);
        self.caller.call(py, start, none)
    }

    /// Transfers leadership to a host, and returns when that host is the leader.
    #[pyo3(signature = (host, *, timeout=None))]
    fn transfer_leadership(&self, host: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, id) = (self.handle(timeout)?, arguments::number("host", host)?);
        self.caller.call(host.py(), |callback| group.transfer_leadership_with(id, callback), none)
    }

    /// Transfers leadership away from this member, and returns when another member is the leader.
    #[pyo3(signature = (*, timeout=None))]
    fn hand_over(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        self.caller.call(py, |callback| group.hand_over_with(callback), none)
    }

    /// Takes a snapshot, and returns the last index that the stored snapshot covers.
    #[pyo3(signature = (*, timeout=None))]
    fn snapshot(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        self.caller.call(py, |callback| group.snapshot_with(callback), integer)
    }

    /// Writes a backup to a path or a binary file object, and returns the last index in the backup.
    /// The backup contains every command that was acknowledged before this call. `timeout` limits
    /// only the wait for those commands, not the writing. On a handle returned by `local`, the call
    /// needs no quorum, and the backup may be stale.
    ///
    /// If the destination is a path, the file is replaced atomically. If it is a file object, only
    /// the calling thread uses it, and it is not closed. After an exception, discard whatever was
    /// written to the file object.
    #[pyo3(signature = (file, *, timeout=None))]
    fn backup(
        this: &Bound<'_, Self>,
        file: &Bound<'_, PyAny>,
        timeout: Timeout<'_, '_>,
    ) -> Returned {
        let module = this.py().import("raftcore._host.backups")?;
        Ok(module.call_method1("backup", (this, file, timeout))?.unbind())
    }

    /// The native part of `backup`.
    fn _backup(&self, file: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> PyResult<u64> {
        self.caller.check_process()?;
        backups::backup(self.handle(timeout)?, file, &self.caller.shared)
    }

    /// Raises the group's state machine version to this application's `machine_version`, and
    /// returns the active version. Raises NotAccepted if a member supports only an older version,
    /// or does not respond. After the upgrade, no member can be downgraded to an application that
    /// supports only an older version.
    ///
    /// A `raftcore.sqlite.Database` first tries its pending migrations on this member's rows. If
    /// they fail, the call raises SQLite's error, and changes nothing. `timeout` does not
    /// limit that trial, and applies separately to each step before and after it. If the trial
    /// cannot be completed, as at a function that is not `deterministic`, the call logs a warning
    /// and goes ahead.
    #[pyo3(signature = (*, timeout=None))]
    fn upgrade(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        upgrade::upgrade(py, self.handle(timeout)?, &self.caller)
    }

    /// Compares the members' states at the same log index. Commands wait while a member computes
    /// the digest of its state: see `StateMachine.state_digest` and `StateMachine.freeze_digest`.
    #[pyo3(signature = (*, timeout=None))]
    fn verify(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        let start = |callback| group.verify_with(callback);
        self.caller.call(py, start, |py, found| Verification::from(found?).into_py_any(py))
    }

    /// Returns the command whose failure stopped this member, in the form that was passed to
    /// `propose`. Returns the command's raw bytes if the codec cannot decode it, and `b""` if the
    /// failure was in `on_deadline`. `status` reports the command's index. Raises NotAccepted if no
    /// command has failed.
    #[pyo3(signature = (*, timeout=None))]
    fn failed_command(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, shared) = (self.handle(timeout)?, Arc::clone(&self.caller.shared));
        let finish = move |py: Python<'_>, data: PyResult<Vec<u8>>| {
            let data = data?;
            match shared.values.decode_command(py, &data, shared.format_version()) {
                Err(error) if error.is_instance_of::<PyException>(py) => {
                    PyBytes::new(py, &data).into_py_any(py)
                }
                command => Ok(command?.unbind()),
            }
        };
        self.caller.call(py, |callback| group.failed_command_with(callback), finish)
    }

    /// Skips the command whose failure stopped this member, permanently and on all members. The
    /// command keeps its index, and counts as rejected. Afterwards restart the stopped members, or
    /// close and reopen their groups. Raises Rejected if another member has applied the command,
    /// and NotAccepted if this member has not stopped at that command.
    #[pyo3(signature = (index, *, timeout=None))]
    fn skip_command(&self, index: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, command) = (self.handle(timeout)?, arguments::number("index", index)?);
        self.caller.call(index.py(), |callback| group.skip_command_with(command, callback), none)
    }

    /// Waits until the other voters form a live, up-to-date majority, so that this host can stop
    /// safely.
    #[pyo3(signature = (*, timeout=None))]
    fn wait_until_safe_to_stop(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        let start = |callback| group.wait_until_safe_to_stop_with(callback);
        self.caller.call_cancellable((py, &group), start, none)
    }

    /// Closes the group on this host: transfers leadership away, lets a durable state machine
    /// persist its state, and releases the state machine. The host can open the group again later.
    #[pyo3(signature = (*, timeout=None))]
    fn close(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        self.caller.call(py, |callback| group.close_with(callback), none)
    }

    /// Closes the group, and permanently deletes its data on this host.
    #[pyo3(signature = (*, timeout=None))]
    fn delete(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        self.caller.call(py, |callback| group.delete_with(callback), none)
    }

    /// Returns this host's view of the group. It never blocks.
    fn status(&self, py: Python<'_>) -> PyResult<GroupStatus> {
        self.caller.check_process()?;
        Ok(py.detach(|| self.group.status()).into())
    }

    /// Cancels the host call that returned `future`, so that the call stops counting towards the
    /// host's limit of pending calls.
    fn _cancel(&self, future: &Bound<'_, PyAny>) -> PyResult<()> {
        binding::cancel(&self.group, future.getattr("_call")?.extract()?);
        Ok(())
    }

    /// Reports that the application's leader-only task failed in `term`. The host logs a warning,
    /// and this member transfers leadership or starts a new term.
    fn _report_failed_task(&self, term: u64) {
        binding::report_failed_task(&self.group, term);
    }

    /// Returns a group handle whose methods return futures instead of blocking. Sessions opened
    /// through the handle return futures too. `mailbox` completes the futures.
    fn _with_futures(&self, mailbox: &Bound<'_, _Mailbox>, create_future: Py<PyAny>) -> Self {
        Self::new(self.group.clone(), self.caller.with_futures(mailbox, create_future))
    }

    fn __repr__(&self) -> String {
        format!("<Group {}>", self.group.id())
    }
}

/// A session from `Group.session`, whose commands are applied once even if they are retried.
///
/// The host retries a session's command until it has the result or the timeout expires. On timeout,
/// `propose` raises OutcomeUnknown, whose attribute `number` identifies the command. To retry the
/// command, pass that number to `repeat`.
#[pyclass(frozen, generic, module = "raftcore", weakref)]
pub(crate) struct Session {
    session: raftcore_host::Session,
    caller: Caller,
}

impl Session {
    /// Sends a new command, or retries the command with the number `repeated`.
    fn send(&self, command: &Bound<'_, PyAny>, repeated: Option<u64>) -> Returned {
        let (py, data) = (command.py(), self.caller.shared.values.encode_command(command)?);
        // `start` stores the command's number in `number`, and `finish` reads it. Both closures run
        // on the same thread, so the store happens before the read.
        let number = Arc::new(AtomicU64::new(repeated.unwrap_or_default()));
        let start = |callback| match repeated {
            Some(repeated) => self.session.repeat_with(repeated, &data, callback),
            None => number.store(self.session.propose_with(&data, callback), Ordering::Relaxed),
        };
        let (sent, result) = (Arc::clone(&number), result(&self.caller));
        let finish = move |py: Python<'_>, answer| with_number(py, result(py, answer), &sent);
        // Also attach the command's number to an exception that interrupts the wait, such as
        // `KeyboardInterrupt`, so that the caller can retry the command.
        with_number(py, self.caller.call(py, start, finish), &number)
    }
}

/// Sets the attribute `number` of an exception to the command's number.
fn with_number(py: Python<'_>, returned: Returned, number: &AtomicU64) -> Returned {
    returned.inspect_err(|error| {
        // Some exception classes do not allow setting attributes.
        let _ = error.value(py).setattr("number", number.load(Ordering::Relaxed));
    })
}

#[pymethods]
impl Session {
    /// Replicates a command, as `Group.propose` does.
    fn propose(&self, command: &Bound<'_, PyAny>) -> Returned {
        self.send(command, None)
    }

    /// Retries a command whose outcome was unknown; it is still applied only once. Pass the same
    /// command as before.
    fn repeat(&self, number: &Bound<'_, PyAny>, command: &Bound<'_, PyAny>) -> Returned {
        self.send(command, Some(arguments::number("number", number)?))
    }
}
