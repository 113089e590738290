//! The handles of a group and of a session.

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
use super::{arguments, backups};
use crate::common::fork::ForkSafe;
use crate::common::parking::ParkAtExit;

/// The `timeout` of a call, as the program gave it.
type Timeout<'a, 'py> = Option<&'a Bound<'py, PyAny>>;

/// A replicated state machine, as `Host.group` returns it. Any thread may use it.
///
/// Commands, results and what `read` returns are plain values: None, bool, int, float, str, bytes,
/// and lists, tuples, dicts and sets of them. The state machine's codec adds other types. The
/// caller gets a copy.
///
/// An error says what is known about the command. NotAccepted: it was not and will not be applied.
/// OutcomeUnknown: it may be applied, or not. Rejected: the state machine refused it. StoppedError:
/// this process cannot continue in the group. Every call is answered within its `timeout`, in
/// seconds, which is that of the host by default.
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

/// Makes what a command returns from its answer.
fn result(caller: &Caller) -> impl FnOnce(Python<'_>, PyResult<Vec<u8>>) -> Returned + use<> {
    let shared = Arc::clone(&caller.shared);
    move |py, answer| Ok(shared.values.decode_result(py, &answer?)?.unbind())
}

/// What a call returns whose result is an index, a term or the number of a member.
fn integer(py: Python<'_>, answer: PyResult<u64>) -> Returned {
    answer?.into_py_any(py)
}

/// What a call without a result returns.
fn none(py: Python<'_>, answer: PyResult<()>) -> Returned {
    answer.map(|()| py.None())
}

#[pymethods]
impl Group {
    /// The number of the group.
    #[getter]
    const fn id(&self) -> u64 {
        self.group.id()
    }

    /// Replicates a command, and returns what `apply` returned for it on this member. It is durable
    /// on a quorum then.
    #[pyo3(signature = (command, *, timeout=None))]
    fn propose(&self, command: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        let data = self.caller.shared.values.encode_command(command)?;
        let start = |callback| group.propose_with(data, callback);
        self.caller.call(command.py(), start, result(&self.caller))
    }

    /// Replicates a command exactly once for an id of 1 to 128 bytes that the client chose. A
    /// repetition on any member within `request_window` returns the first result. Raises UsageError
    /// with `is_request_id_reused` for the same id with another command, and NotAccepted while the
    /// table of ids is full.
    #[pyo3(signature = (request_id, command, *, timeout=None))]
    fn propose_once(
        &self,
        request_id: &Bound<'_, PyAny>,
        command: &Bound<'_, PyAny>,
        timeout: Timeout<'_, '_>,
    ) -> Returned {
        let (group, id) = (self.handle(timeout)?, arguments::request_id(request_id)?);
        let data = self.caller.shared.values.encode_command(command)?;
        let start = |callback| group.propose_once_with(&id, &data, callback);
        self.caller.call(command.py(), start, result(&self.caller))
    }

    /// Calls a function with the state machine of this member, and returns a copy of what it
    /// returned. It sees everything that was acknowledged anywhere before this call. It runs in a
    /// thread of the host, possibly after the timeout, and must change nothing.
    #[pyo3(signature = (function, *, timeout=None))]
    fn read(&self, function: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let (py, group) = (function.py(), self.handle(timeout)?);
        let function = ForkSafe::new(arguments::callable("function", function)?);
        // The engine's thread may drop this unrun. PyO3 then leaves the references to the next
        // thread that attaches, and does not wait for the interpreter.
        let shared = Arc::clone(&self.caller.shared);
        let read = move || shared.read(&function);
        let shared = Arc::clone(&self.caller.shared);
        let finish = move |py: Python<'_>, answer: PyResult<ForkSafe<PyResult<Vec<u8>>>>| {
            Ok(shared.values.decode(py, &answer?.into_inner(py)?)?.unbind())
        };
        let start = |callback| group.read_fn_with(read, callback);
        self.caller.call_cancellable((py, &group), start, finish)
    }

    /// Returns a handle whose `read` needs no quorum, and may be stale. It waits until this member
    /// has applied `min_index`, which an earlier `index` on any member gave.
    #[pyo3(signature = (min_index=None))]
    fn local(&self, py: Python<'_>, min_index: Option<&Bound<'_, PyAny>>) -> PyResult<Self> {
        let min_index = min_index.map_or(Ok(0), |index| arguments::number("min_index", index))?;
        Ok(Self::new(self.group.local(min_index), self.caller.clone_ref(py)))
    }

    /// The `at.index` of the last command that this member has applied. It is never below that of
    /// an answer which this member has given. It never waits.
    fn index(&self) -> PyResult<u64> {
        self.caller.check_process()?;
        Ok(self.group.index())
    }

    /// Waits until this member has applied everything that was acknowledged anywhere before this
    /// call, and returns the index.
    #[pyo3(signature = (*, timeout=None))]
    fn barrier(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        let start = |callback| group.barrier_with(callback);
        self.caller.call_cancellable((py, &group), start, integer)
    }

    /// Waits until this member has applied a command after `index`, and returns the new index.
    /// Raises NotAccepted if there is none in time.
    #[pyo3(signature = (index, *, timeout=None))]
    fn wait_for_newer(&self, index: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, known) = (self.handle(timeout)?, arguments::number("index", index)?);
        let start = |callback| group.wait_for_newer_with(known, callback);
        self.caller.call_cancellable((index.py(), &group), start, integer)
    }

    /// Returns the term in which this member leads with a current state, or 0, as soon as that
    /// differs from `known_term`. Raises NotAccepted if it does not in time. `lead` is built on it.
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

    /// Runs `work(term, stop)` in a new thread whenever this member begins to lead with a current
    /// state. The threading.Event `stop` is set when that ends. Close the result to end the work.
    fn lead(this: &Bound<'_, Self>, work: &Bound<'_, PyAny>) -> Returned {
        this.get().caller.check_process()?;
        let work = arguments::callable("work", work)?;
        Ok(this
            .py()
            .import("raftcore._host.lead")?
            .call_method1("LeaderWork", (this, work))?
            .unbind())
    }

    /// Opens a session: commands that are applied once, however often they are sent.
    #[pyo3(signature = (*, timeout=None))]
    fn session(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, caller) = (self.handle(timeout)?, self.caller.clone_ref(py));
        let finish = move |py: Python<'_>, session: PyResult<_>| {
            Session { session: session?, caller }.into_py_any(py)
        };
        self.caller.call(py, |callback| group.session_with(callback), finish)
    }

    /// Adds a host to the group, and returns its member number. It receives the state and votes as
    /// soon as it has caught up: see `wait_until_voter`. Its program must be running, or be
    /// started. For a host that is a member, the call corrects the address, and brings the host
    /// back if it has lost its disk.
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

    /// Adds a host that receives the state and never votes, and returns its member number.
    /// `add_member` promotes it.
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

    /// Removes a host from the group, also one that is gone for good. Afterwards it may be switched
    /// off. Raises Rejected if it is no member, or if the live voters would be no majority.
    #[pyo3(signature = (host, *, timeout=None))]
    fn remove_member(&self, host: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, id) = (self.handle(timeout)?, arguments::number("host", host)?);
        self.caller.call(host.py(), |callback| group.remove_member_with(id, callback), none)
    }

    /// Waits until a host that was added votes. Raises OutcomeUnknown if it does not in time; the
    /// call can be repeated.
    #[pyo3(signature = (host, *, timeout=None))]
    fn wait_until_voter(&self, host: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, id) = (self.handle(timeout)?, arguments::number("host", host)?);
        let start = |callback| group.wait_until_voter_with(id, callback);
        self.caller.call_cancellable((host.py(), &group), start, none)
    }

    /// Replaces the member `old` by the host `new`: adds it, waits until it votes, and removes
    /// `old`. If `new` takes over the address of `old`, the removal comes first. Both may be the
    /// same host, after its disk was lost. `timeout` covers all steps. After OutcomeUnknown the
    /// call can be repeated; it continues where it was.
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

    /// Lets a host lead the group, and returns when it does.
    #[pyo3(signature = (host, *, timeout=None))]
    fn transfer_leadership(&self, host: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, id) = (self.handle(timeout)?, arguments::number("host", host)?);
        self.caller.call(host.py(), |callback| group.transfer_leadership_with(id, callback), none)
    }

    /// Gives up leadership, and returns when another member leads.
    #[pyo3(signature = (*, timeout=None))]
    fn hand_over(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        self.caller.call(py, |callback| group.hand_over_with(callback), none)
    }

    /// Makes a snapshot, and returns the index that the stored snapshot contains.
    #[pyo3(signature = (*, timeout=None))]
    fn snapshot(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        self.caller.call(py, |callback| group.snapshot_with(callback), integer)
    }

    /// Writes a backup to a path or a binary file object, and returns the index that it contains:
    /// all that was acknowledged before this call. On a `local` handle it needs no quorum.
    /// `timeout` limits only the wait for that.
    ///
    /// A path gets the complete backup or stays as it was. Only this thread uses a file object, and
    /// does not close it; after an exception, discard what was written.
    #[pyo3(signature = (file, *, timeout=None))]
    fn backup(
        this: &Bound<'_, Self>,
        file: &Bound<'_, PyAny>,
        timeout: Timeout<'_, '_>,
    ) -> Returned {
        let _parking = ParkAtExit::new();
        let module = this.py().import("raftcore._host.backups")?;
        Ok(module.call_method1("backup", (this, file, timeout))?.unbind())
    }

    /// The native part of `backup`.
    fn _backup(&self, file: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> PyResult<u64> {
        self.caller.check_process()?;
        backups::backup(self.handle(timeout)?, file, &self.caller.shared)
    }

    /// Raises the group's version to this program's `machine_version`, and returns the version in
    /// force. Raises NotAccepted if a member supports only an older one, or does not answer. No
    /// member can go back to an older program afterwards.
    #[pyo3(signature = (*, timeout=None))]
    fn upgrade(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        self.caller.call(py, |callback| group.upgrade_with(callback), |py, it| it?.into_py_any(py))
    }

    /// Compares the members' states at one place in the log. Commands wait while a member makes its
    /// digest: see `StateMachine.state_digest`.
    #[pyo3(signature = (*, timeout=None))]
    fn verify(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        let start = |callback| group.verify_with(callback);
        self.caller.call(py, start, |py, found| Verification::from(found?).into_py_any(py))
    }

    /// Returns the command at which this member has stopped, as `propose` was given it; its bytes
    /// if the codec cannot decode it, and b"" if `on_deadline` has failed. `status` has its index.
    /// Raises NotAccepted if there is none.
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

    /// Skips the command at which this member has stopped, for good and on all members. It keeps
    /// its index, and counts as rejected. Then restart the members that have stopped, or close and
    /// open their groups. Raises Rejected if another member has applied it, and NotAccepted if this
    /// one has not stopped at it.
    #[pyo3(signature = (index, *, timeout=None))]
    fn skip_command(&self, index: &Bound<'_, PyAny>, timeout: Timeout<'_, '_>) -> Returned {
        let (group, command) = (self.handle(timeout)?, arguments::number("index", index)?);
        self.caller.call(index.py(), |callback| group.skip_command_with(command, callback), none)
    }

    /// Waits until the other voters are a live, current majority.
    #[pyo3(signature = (*, timeout=None))]
    fn wait_until_safe_to_stop(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        let start = |callback| group.wait_until_safe_to_stop_with(callback);
        self.caller.call_cancellable((py, &group), start, none)
    }

    /// Hands leadership over, persists, and releases the state machine. The host can open the
    /// group again.
    #[pyo3(signature = (*, timeout=None))]
    fn close(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        self.caller.call(py, |callback| group.close_with(callback), none)
    }

    /// Closes the group, and deletes this host's data of it for good.
    #[pyo3(signature = (*, timeout=None))]
    fn delete(&self, py: Python<'_>, timeout: Timeout<'_, '_>) -> Returned {
        let group = self.handle(timeout)?;
        self.caller.call(py, |callback| group.delete_with(callback), none)
    }

    /// The state of the group as this host sees it. It never waits.
    fn status(&self, py: Python<'_>) -> PyResult<GroupStatus> {
        self.caller.check_process()?;
        Ok(py.detach(|| self.group.status()).into())
    }

    /// Gives back the place of the call of a future whose result nobody wants.
    fn _cancel(&self, future: &Bound<'_, PyAny>) -> PyResult<()> {
        binding::cancel(&self.group, future.getattr("_call")?.extract()?);
        Ok(())
    }

    /// Lets the host warn, and end the term whose leader task has failed.
    fn _report_failed_task(&self, term: u64) {
        binding::report_failed_task(&self.group, term);
    }

    /// A handle whose calls, and those of its sessions, return futures that the mailbox completes.
    fn _with_futures(&self, mailbox: &Bound<'_, _Mailbox>, create_future: Py<PyAny>) -> Self {
        Self::new(self.group.clone(), self.caller.with_futures(mailbox, create_future))
    }

    fn __repr__(&self) -> String {
        format!("<Group {}>", self.group.id())
    }
}

/// Commands that are applied once, however often they are sent: `Group.session` opens it.
///
/// The host sends a command again until it has the answer or the time is over. Then `propose`
/// raises OutcomeUnknown with the `number` of the command, and `repeat` sends it once more.
#[pyclass(frozen, generic, module = "raftcore", weakref)]
pub(crate) struct Session {
    session: raftcore_host::Session,
    caller: Caller,
}

impl Session {
    /// Sends a command: a new one, or again the one with this number.
    fn send(&self, command: &Bound<'_, PyAny>, repeated: Option<u64>) -> Returned {
        let (py, data) = (command.py(), self.caller.shared.values.encode_command(command)?);
        // The thread that starts the call also finishes it, so the number is set by then.
        let number = Arc::new(AtomicU64::new(repeated.unwrap_or_default()));
        let start = |callback| match repeated {
            Some(repeated) => self.session.repeat_with(repeated, &data, callback),
            None => number.store(self.session.propose_with(&data, callback), Ordering::Relaxed),
        };
        let (sent, result) = (Arc::clone(&number), result(&self.caller));
        let finish = move |py: Python<'_>, answer| with_number(py, result(py, answer), &sent);
        // An interrupted caller needs the number, too.
        with_number(py, self.caller.call(py, start, finish), &number)
    }
}

/// Gives an exception the number of its command.
fn with_number(py: Python<'_>, returned: Returned, number: &AtomicU64) -> Returned {
    returned.inspect_err(|error| {
        // Some exceptions refuse attributes.
        let _ = error.value(py).setattr("number", number.load(Ordering::Relaxed));
    })
}

#[pymethods]
impl Session {
    /// Replicates a command, as `Group.propose` does.
    fn propose(&self, command: &Bound<'_, PyAny>) -> Returned {
        self.send(command, None)
    }

    /// Sends a command again whose outcome was unknown, with the same effect as if it had been sent
    /// once. It must be the same command.
    fn repeat(&self, number: &Bound<'_, PyAny>, command: &Bound<'_, PyAny>) -> Returned {
        self.send(command, Some(arguments::number("number", number)?))
    }
}
