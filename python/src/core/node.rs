//! `RawNode`: one member of a group, without I/O. Every call on the Raft core goes through
//! `RawNode::with`, which locks the node.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, TryLockError};

use bytes::Bytes;
use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::sync::MutexExt;
use pyo3::types::PyDict;
use pyo3::{PyTraverseError, PyVisit};
use raft_sim::Input;
use raftcore::{
    AppliedConfChange, Body, ConfChangeOutcome, Error, Fault, Node, Proposed, RoleKind,
    StorageError,
};

use super::conf_change::{self, change};
use super::config::Config;
use super::durable::GroupReader;
use super::entry::Entry;
use super::log::Lines;
use super::message::message as decoded;
use super::ready::{Contents, Ready, StorageResponse};
use super::status::{Status, metrics};
use super::storage::{Backend, Callbacks};
use super::values::{Peer, Position, SoftState, Span, node_id};
use super::watch::Watch;
use crate::common::buffer::{Blob, payload};
use crate::common::enums::SnapshotStatus;
use crate::common::errors::{guarded, not_leader, panic_text, plain, raise, replaced};
use crate::common::fork::this_process;
use crate::common::value::Many;

/// One member of a Raft group, without I/O. Feed it inputs (`tick`, `step`, `propose`), and while
/// `ready()` returns a Ready, process that and call `advance`. `storage` is a DurableStorage, a
/// MemoryStorage, or your own object with the methods of `raftcore.Storage`.
///
/// A call that raises an exception leaves the node unchanged, except that FaultedError means the
/// node has stopped permanently. The node is thread-safe.
#[pyclass(frozen, module = "raftcore", weakref)]
pub(crate) struct RawNode {
    id: u64,
    /// A number that identifies this node within the process. It lets `advance` detect a Ready that
    /// came from another node.
    serial: u64,
    /// The value of `this_process`, a fork counter, when the node was created. A different value
    /// later means that the node is being used in a forked child.
    process: u32,
    state: Mutex<Option<State>>,
    /// The id of the thread that is inside a call on this node, or zero. It is used to detect
    /// reentrant calls.
    inside: AtomicUsize,
    lines: Arc<Lines>,
    callbacks: Option<Arc<Callbacks>>,
    /// The reader of the node's storage, if that is a `DurableStorage`.
    disk: Option<Arc<GroupReader>>,
    /// Whether `async_storage_writes` is set.
    is_async: bool,
    pub(crate) watch: Watch,
}

struct State {
    node: Node<Backend>,
    /// The core's `Ready` that was handed to the application and not yet advanced. `advance` passes
    /// it back to the core.
    outstanding: Option<raftcore::Ready>,
}

/// A dummy payload that stands in for each proposal in the invariant checks. The checks need to
/// know that a proposal was made, but not its contents.
static PAYLOAD: Bytes = Bytes::new();

static SERIAL: AtomicU64 = AtomicU64::new(1);

/// Returns an id that is unique among the running threads.
fn this_thread() -> usize {
    thread_local!(static HERE: u8 = const { 0 });
    HERE.with(|here| std::ptr::from_ref(here).addr())
}

impl RawNode {
    /// Runs a call with the node locked, then flushes the queued log lines.
    fn with<T>(&self, py: Python<'_>, act: impl FnOnce(&mut State) -> PyResult<T>) -> PyResult<T> {
        let mut state = self.enter(py)?;
        let result = match &mut *state {
            Some(state) => catch_unwind(AssertUnwindSafe(|| act(state))).unwrap_or_else(|panic| {
                let fault = Fault::Panic(panic_text(&*panic));
                state.node.fault_with(fault.clone());
                Err(raise(Error::Faulted(fault)))
            }),
            None => Err(plain("ClosedError", "this node is closed")),
        };
        self.leave(state);
        self.lines.forward(py, self.id);
        result
    }

    /// Runs `act` on the core's `Node` with the lock held, and converts its error to a Python
    /// exception.
    fn call<T>(
        &self,
        py: Python<'_>,
        act: impl FnOnce(&mut Node<Backend>) -> Result<T, Error>,
    ) -> PyResult<T> {
        self.with(py, |state| act(&mut state.node).map_err(raise))
    }

    /// Like `call`, followed by the invariant checks if a test has enabled them.
    fn checked_call<T>(
        &self,
        py: Python<'_>,
        input: Input<'_>,
        act: impl FnOnce(&mut Node<Backend>) -> Result<T, Error>,
    ) -> PyResult<T> {
        self.with(py, |state| {
            let result = act(&mut state.node);
            self.watch.check(&state.node, &input, result.as_ref().err())?;
            result.map_err(raise)
        })
    }

    /// Runs `act`, a node call that may scan the log for membership changes. If the log is on disk,
    /// `act` runs with the GIL released, and its log reads may wait for the disk.
    fn wait_for<T: Send>(&self, py: Python<'_>, act: impl Send + FnOnce() -> T) -> T {
        match &self.disk {
            Some(disk) => disk.wait_during(py, act),
            None => act(),
        }
    }

    fn lacks_entries(&self) -> bool {
        self.disk.as_ref().is_some_and(|disk| disk.needs_fetch())
    }

    /// Returns the next Ready, without waiting for the disk.
    fn next_ready(&self, py: Python<'_>) -> PyResult<Option<Ready>> {
        self.with(py, |state| {
            let ready = match state.node.ready() {
                Err(Error::Storage(StorageError::TemporarilyUnavailable)) => None,
                ready => ready.map_err(raise)?,
            };
            self.watch.check_ready(&state.node, ready.as_ref())?;
            let Some(mut ready) = ready else { return Ok(None) };
            let contents = Contents::take(&mut ready);
            if !self.is_async {
                state.outstanding = Some(ready);
            }
            Ok(Some(Ready::new(contents, self.serial)))
        })
    }

    /// Passes a peer's message to the node's `step`, whose result is the inner `Result`. The outer
    /// error reports a failed invariant check.
    fn take(
        &self,
        py: Python<'_>,
        node: &mut Node<Backend>,
        message: raftcore::Message,
    ) -> PyResult<Result<(), Error>> {
        let copy = self.watch.is_on().then(|| message.clone());
        let result = match message.body {
            Body::TimeoutNow => self.wait_for(py, || node.step(message)),
            _ => node.step(message),
        };
        if let Some(message) = copy {
            self.watch.check(node, &Input::Step(&message), result.as_ref().err())?;
        }
        Ok(result)
    }

    /// Reads the state of the node.
    pub(crate) fn inspect<T>(
        &self,
        py: Python<'_>,
        act: impl FnOnce(&Node<Backend>) -> PyResult<T>,
    ) -> PyResult<T> {
        self.with(py, |state| act(&state.node))
    }

    fn enter(&self, py: Python<'_>) -> PyResult<MutexGuard<'_, Option<State>>> {
        if self.process != this_process() {
            let text = "this node was created before a fork and belongs to the parent process: \
                        two copies would vote twice";
            return Err(plain("ForkedError", text));
        }
        let me = this_thread();
        if self.inside.load(Ordering::Relaxed) == me {
            return Err(plain(
                "ReentryError",
                "reentrant call: this node is already inside a call",
            ));
        }
        let state = match self.state.try_lock() {
            Ok(state) => state,
            Err(TryLockError::Poisoned(state)) => state.into_inner(),
            Err(TryLockError::WouldBlock) => {
                self.state.lock_py_attached(py).unwrap_or_else(|state| state.into_inner())
            }
        };
        self.inside.store(me, Ordering::Relaxed);
        Ok(state)
    }

    fn leave(&self, state: MutexGuard<'_, Option<State>>) {
        self.inside.store(0, Ordering::Relaxed);
        drop(state);
    }

    /// Fails unless this node is the leader. The `propose` methods call this first, because they
    /// return the log index and term of the new entry. A follower could only forward the proposal,
    /// and would know neither.
    fn lead(py: Python<'_>, node: &Node<Backend>) -> PyResult<()> {
        if let Some(fault) = node.fault() {
            return Err(raise(Error::Faulted(fault.clone())));
        }
        let soft_state = node.soft_state();
        if soft_state.role != RoleKind::Leader {
            return Err(not_leader(py, soft_state.leader));
        }
        Ok(())
    }
}

#[pymethods]
impl RawNode {
    #[new]
    fn new(
        py: Python<'_>,
        config: &Bound<'_, Config>,
        storage: &Bound<'_, PyAny>,
    ) -> PyResult<Self> {
        let config = &config.get().inner;
        let serial = SERIAL.fetch_add(1, Ordering::Relaxed);
        let backend = Backend::take(storage, serial)?;
        let (callbacks, disk) = (backend.callbacks(), backend.durable().cloned());
        let lines = Arc::new(Lines::default());
        let node = guarded(|| {
            let make = || Node::new(config, backend);
            let node = match &disk {
                Some(disk) => disk.wait_during(py, make),
                None => make(),
            };
            let mut node = node.map_err(raise)?;
            node.set_observer(Some(lines.observer()));
            Ok(node)
        })?;
        lines.forward(py, config.id);
        Ok(Self {
            id: config.id,
            serial,
            process: this_process(),
            state: Mutex::new(Some(State { node, outstanding: None })),
            inside: AtomicUsize::new(0),
            lines,
            callbacks,
            disk,
            is_async: config.async_storage_writes,
            watch: Watch::default(),
        })
    }

    /// This node's id.
    #[getter]
    const fn id(&self) -> u64 {
        self.id
    }

    /// Creates a new group on an empty storage: the log begins with an entry for each member.
    /// Call it with the same list on every member. Raises UsageError.
    fn bootstrap(&self, py: Python<'_>, peers: Many<Peer>) -> PyResult<()> {
        let peers = peers
            .0
            .into_iter()
            .map(|peer| Ok(raftcore::Peer { id: node_id(peer.id)?, context: peer.context.0 }));
        let peers = peers.collect::<PyResult<Vec<_>>>()?;
        self.call(py, |node| node.bootstrap(&peers))
    }

    /// Makes this node the only member of its group, after the quorum was lost permanently. This
    /// must be the first call on a node that was just created from its stored state. The next
    /// Readies contain the membership changes: persist and apply them as usual. The node then
    /// elects itself. Acknowledged entries that this node does not have are lost, and the removed
    /// members must never run again. Raises UsageError.
    fn recover_lost_quorum(&self, py: Python<'_>) -> PyResult<()> {
        self.with(py, |state| self.wait_for(py, || state.node.recover_lost_quorum()).map_err(raise))
    }

    /// Advances the node's logical clock by one tick. All timeouts are counted in ticks.
    fn tick(&self, py: Python<'_>) -> PyResult<()> {
        self.checked_call(py, Input::Tick, |node| match node.tick() {
            // The tick needs entries that are only on disk. The error is temporary, so do not raise
            // it. Ticks take effect again once `ready` or `fetch` has read those entries.
            Err(Error::Storage(StorageError::TemporarilyUnavailable)) => Ok(()),
            result => result,
        })
    }

    /// Processes a message from a peer, given as bytes or as a Message. Raises DecodeError or
    /// InvalidMessage for a bad message. If the message is a forwarded proposal that is not
    /// accepted, raises ProposalDropped or NotLeader.
    fn step(&self, py: Python<'_>, message: &Bound<'_, PyAny>) -> PyResult<()> {
        let message = guarded(|| decoded(message))?;
        self.with(py, |state| self.take(py, &mut state.node, message)?.map_err(raise))
    }

    /// Processes many messages in order. Returns the exceptions of the refused messages, usually an
    /// empty list. After a refused message, the remaining messages are still processed.
    fn step_many(&self, py: Python<'_>, messages: &Bound<'_, PyAny>) -> PyResult<Vec<PyErr>> {
        let messages = messages.try_iter()?.collect::<PyResult<Vec<_>>>()?;
        let mut refused = Vec::new();
        let mut taken = Vec::with_capacity(messages.len());
        for one in &messages {
            match guarded(|| decoded(one)) {
                Ok(message) => taken.push(message),
                Err(error) if error.is_instance_of::<PyTypeError>(py) => return Err(error),
                Err(error) => refused.push(error),
            }
        }
        self.with(py, |state| {
            for message in taken {
                match self.take(py, &mut state.node, message)? {
                    Ok(()) => {}
                    Err(error @ Error::Faulted(_)) => return Err(raise(error)),
                    Err(error) => refused.push(raise(error)),
                }
            }
            Ok(refused)
        })
    }

    /// Starts an election now. Does nothing on a leader, or on a node that may not campaign.
    fn campaign(&self, py: Python<'_>) -> PyResult<()> {
        self.checked_call(py, Input::Campaign, |node| self.wait_for(py, || node.campaign()))
    }

    /// Proposes a payload on the leader and returns its position in the leader's log. The payload
    /// is committed when an entry with that index and that term is applied; if the entry at that
    /// index has another term, the payload is lost. Raises NotLeader, ProposalDropped.
    fn propose(&self, py: Python<'_>, data: &Bound<'_, PyAny>) -> PyResult<Position> {
        let data = payload(data)?;
        self.with(py, |state| {
            Self::lead(py, &state.node)?;
            let result = state.node.propose(data);
            self.watch.check(&state.node, &Input::Propose(&PAYLOAD), result.as_ref().err())?;
            match result.map_err(raise)? {
                Proposed::Appended { term, last, .. } => {
                    Ok(Position { term: term.0, index: last.0 })
                }
                Proposed::Forwarded { leader } => Err(not_leader(py, Some(leader))),
            }
        })
    }

    /// Proposes payloads atomically, as consecutive entries.
    fn propose_many(&self, py: Python<'_>, payloads: &Bound<'_, PyAny>) -> PyResult<Span> {
        let payloads = payloads.try_iter()?.map(|data| payload(&data?));
        let payloads = payloads.collect::<PyResult<Vec<_>>>()?;
        self.with(py, |state| {
            Self::lead(py, &state.node)?;
            let result = state.node.propose_many(payloads);
            self.watch.check(&state.node, &Input::Propose(&PAYLOAD), result.as_ref().err())?;
            match result.map_err(raise)? {
                Proposed::Appended { term, first, last } => {
                    Ok(Span { term: term.0, first: first.0, last: last.0 })
                }
                Proposed::Forwarded { leader } => Err(not_leader(py, Some(leader))),
            }
        })
    }

    /// Proposes a payload on any node; a follower forwards it to the leader. The outcome is not
    /// reported: if the payload commits, it appears among the committed entries. Returns the
    /// leader's id. May raise ProposalDropped. On a follower, raises NotLeader if
    /// `forward_proposals` is off.
    fn forward(&self, py: Python<'_>, data: &Bound<'_, PyAny>) -> PyResult<u64> {
        let data = payload(data)?;
        self.checked_call(py, Input::Propose(&PAYLOAD), |node| {
            Ok(match node.propose(data)? {
                Proposed::Appended { .. } => node.id().get(),
                Proposed::Forwarded { leader } => leader.get(),
            })
        })
    }

    /// Proposes a membership change on the leader. May raise NotLeader or ProposalDropped. Raises
    /// ConfChangeRefused if the current configuration does not allow the change. In that case the
    /// leader has appended an empty entry instead of the change.
    fn propose_conf_change(
        &self,
        py: Python<'_>,
        conf_change: &Bound<'_, PyAny>,
    ) -> PyResult<Position> {
        let change = change(conf_change)?;
        self.with(py, |state| {
            Self::lead(py, &state.node)?;
            let result = state.node.propose_conf_change(&change);
            let input = Input::ProposeConfChange(&change);
            self.watch.check(&state.node, &input, result.as_ref().err())?;
            match result.map_err(raise)? {
                ConfChangeOutcome::Appended(position) => Ok(position.into()),
                ConfChangeOutcome::Replaced { reason, .. } => Err(replaced(py, &reason)),
                ConfChangeOutcome::Forwarded { leader } => Err(not_leader(py, Some(leader))),
            }
        })
    }

    /// Like `propose_conf_change`, but a follower forwards the change to the leader. Returns the
    /// leader's id.
    fn forward_conf_change(&self, py: Python<'_>, conf_change: &Bound<'_, PyAny>) -> PyResult<u64> {
        let change = change(conf_change)?;
        let input = Input::ProposeConfChange(&change);
        match self.checked_call(py, input, |node| node.propose_conf_change(&change))? {
            ConfChangeOutcome::Appended(_) => Ok(self.id),
            ConfChangeOutcome::Replaced { reason, .. } => Err(replaced(py, &reason)),
            ConfChangeOutcome::Forwarded { leader } => Ok(leader.get()),
        }
    }

    /// Applies a committed membership change. Pass a ConfChange, a ConfChangeV2, or the Entry that
    /// contains the change. The Entry is preferred, because it also has the log index. Call this
    /// method for each change before `advance`. To veto a change, omit the call on every node. A
    /// change that a snapshot has overtaken is skipped.
    fn apply_conf_change(
        &self,
        py: Python<'_>,
        conf_change: &Bound<'_, PyAny>,
    ) -> PyResult<conf_change::AppliedConfChange> {
        let applied: AppliedConfChange = if let Ok(entry) = conf_change.cast::<Entry>() {
            let entry = &entry.get().inner;
            let input = Input::ApplyConfChange(entry);
            self.checked_call(py, input, |node| node.apply_conf_change_entry(entry))?
        } else {
            let change = change(conf_change)?.into();
            let unknown = raftcore::Entry::default();
            let input = Input::ApplyConfChange(&unknown);
            self.checked_call(py, input, |node| node.apply_conf_change(&change))?
        };
        Ok(applied.into())
    }

    /// Requests the index at which a read is linearizable. The response is a ReadState with the
    /// same context; it may never arrive if leadership changes. Never use a context twice, not even
    /// after a restart: the response to the first request may still arrive. Raises ProposalDropped.
    fn read_index(&self, py: Python<'_>, context: Blob) -> PyResult<()> {
        let input = Input::ReadIndex(&context.0);
        self.checked_call(py, input, |node| node.read_index(context.0.clone()))
    }

    /// Transfers leadership to a voter, or asks the leader to do so. Raises UsageError if `to` is
    /// not a voter, and ProposalDropped if no leader is known.
    fn transfer_leader(&self, py: Python<'_>, to: u64) -> PyResult<()> {
        let to = node_id(to)?;
        self.checked_call(py, Input::Transfer(to), |node| node.transfer_leader(to))
    }

    /// Makes a follower forget its leader, so that it can grant votes before the leader's lease
    /// expires.
    fn forget_leader(&self, py: Python<'_>) -> PyResult<()> {
        self.checked_call(py, Input::ForgetLeader, Node::forget_leader)
    }

    /// Reports that a message to this member was not delivered.
    fn report_unreachable(&self, py: Python<'_>, member: u64) -> PyResult<()> {
        let member = node_id(member)?;
        self.checked_call(py, Input::Unreachable(member), |node| node.report_unreachable(member))
    }

    /// Reports whether a snapshot was delivered. Call it after both success and failure.
    fn report_snapshot(&self, py: Python<'_>, member: u64, status: SnapshotStatus) -> PyResult<()> {
        let member = node_id(member)?;
        let status = match status.0 {
            1 => raftcore::SnapshotStatus::Failed,
            2 => return self.call(py, |node| node.report_snapshot_sending(member)),
            _ => raftcore::SnapshotStatus::Finished,
        };
        let arrived = status == raftcore::SnapshotStatus::Finished;
        let input = Input::SnapshotStatus(member, arrived);
        self.checked_call(py, input, |node| node.report_snapshot(member, status))
    }

    /// Whether a Ready may be available. Even after True, `ready` can return None. This is cheap
    /// enough to call after each call on the node.
    fn has_ready(&self, py: Python<'_>) -> PyResult<bool> {
        Ok(self.with(py, |state| Ok(state.node.has_ready()))? || self.lacks_entries())
    }

    /// Returns the pending work, or None if there is none. Raises ReadyOrderError if the previous
    /// Ready was not advanced.
    ///
    /// With a DurableStorage, `ready` may first have to read entries from the disk. It holds no
    /// lock while it reads. With `wait=False`, it returns None instead of reading; call `fetch` in
    /// another thread to read the entries.
    #[pyo3(signature = (*, wait=true))]
    fn ready(&self, py: Python<'_>, wait: bool) -> PyResult<Option<Ready>> {
        loop {
            if wait && self.lacks_entries() {
                self.fetch(py)?;
            }
            let ready = self.next_ready(py)?;
            if ready.is_some() || !wait || !self.lacks_entries() {
                return Ok(ready);
            }
        }
    }

    /// Whether the node needs entries or a snapshot that a DurableStorage must first read from the
    /// disk.
    fn needs_fetch(&self) -> bool {
        self.lacks_entries()
    }

    /// Reads the data that the node needs from the disk: see `needs_fetch`. The call blocks, but
    /// other threads can use the node meanwhile.
    fn fetch(&self, py: Python<'_>) -> PyResult<()> {
        let Some(disk) = &self.disk else { return Ok(()) };
        disk.fetch(py)?;
        self.call(py, Node::retry_appends)
    }

    /// Reports that this Ready is fully processed. Raises ReadyOrderError if it is not the
    /// outstanding Ready. It also raises that if the Ready's entries are not in the storage, or if
    /// a DurableStorage still has to sync it: then persist or sync it, and call again.
    fn advance(&self, py: Python<'_>, ready: &Bound<'_, Ready>) -> PyResult<()> {
        let ready = ready.get();
        self.with(py, |state| {
            let ours = ready.node == self.serial;
            let number = ready.contents.number;
            let Some(core) = state.outstanding.take_if(|one| ours && one.number() == number) else {
                // The given Ready is not the outstanding one, so the call must fail. Let the core
                // choose the error, by passing it a dummy Ready. The error depends on the node's
                // state, for example on whether the node has faulted.
                let answer = state.node.advance(raftcore::Ready::default());
                return answer.map_err(raise);
            };
            let result = state.node.advance(core);
            self.watch.check(&state.node, &Input::Advance, result.as_ref().err())?;
            if result.is_err() {
                // A failed `advance` leaves the Ready outstanding. Get it back from the core, which
                // returns the same Ready again.
                state.outstanding = state.node.ready().ok().flatten();
            }
            result.map_err(raise)
        })
    }

    /// With `async_storage_writes`, reports that a storage thread has finished its work. Raises
    /// ReadyOrderError if the node does not expect this response.
    fn storage_response(
        &self,
        py: Python<'_>,
        response: &Bound<'_, StorageResponse>,
    ) -> PyResult<()> {
        let StorageResponse { inner, node: serial } = response.get();
        self.checked_call(py, Input::Appended, |node| {
            if *serial != self.serial && self.is_async {
                return Err(raftcore::Misuse::UnknownStorageResponse.into());
            }
            node.storage_response(inner.clone())
        })
    }

    /// The state of this node, and on a leader also the progress of each member.
    fn status(&self, py: Python<'_>) -> PyResult<Status> {
        self.with(py, |state| Ok(state.node.status().into()))
    }

    /// Returns the role and the leader. It is cheaper than `status`.
    fn soft_state(&self, py: Python<'_>) -> PyResult<SoftState> {
        self.with(py, |state| Ok(state.node.soft_state().into()))
    }

    /// Returns the node's counters.
    fn metrics<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        self.with(py, |state| metrics(py, state.node.metrics()))
    }

    /// Returns why this node has stopped permanently, or None if it has not.
    fn fault(&self, py: Python<'_>) -> PyResult<Option<String>> {
        self.with(py, |state| Ok(state.node.fault().map(ToString::to_string)))
    }

    /// Frees the node and releases its storage. Closing twice is harmless; every other call then
    /// raises ClosedError.
    fn close(&self, py: Python<'_>) -> PyResult<()> {
        let mut state = self.enter(py)?;
        let closed = state.take();
        self.leave(state);
        drop(closed);
        Ok(())
    }

    fn __enter__(this: Bound<'_, Self>) -> Bound<'_, Self> {
        this
    }

    #[pyo3(signature = (_kind=None, _error=None, _traceback=None, /))]
    fn __exit__(
        &self,
        py: Python<'_>,
        _kind: Option<&Bound<'_, PyAny>>,
        _error: Option<&Bound<'_, PyAny>>,
        _traceback: Option<&Bound<'_, PyAny>>,
    ) -> PyResult<()> {
        self.close(py)
    }

    fn __repr__(&self, py: Python<'_>) -> String {
        let state = self.with(py, |state| Ok(state.node.soft_state()));
        let role = state.map_or_else(
            |_| "closed".to_owned(),
            |state| format!("{:?}", state.role).to_lowercase(),
        );
        format!("<RawNode {}: {role}>", self.id)
    }

    fn __reduce__(&self) -> PyResult<()> {
        Err(PyTypeError::new_err("a RawNode cannot be copied or pickled: both copies could vote"))
    }

    /// Stops the warnings that ask for a snapshot, because the caller makes those by itself.
    fn _expect_snapshots(&self) {
        self.lines.expects_snapshots.store(true, Ordering::Relaxed);
    }

    /// Panics inside a call, so that a test can check the resulting exception.
    fn _panic(&self, py: Python<'_>) -> PyResult<()> {
        self.with(py, |_| panic!("deliberate test panic"))
    }

    fn __traverse__(&self, visit: PyVisit<'_>) -> Result<(), PyTraverseError> {
        self.callbacks.as_ref().map_or(Ok(()), |callbacks| callbacks.traverse(&visit))
    }

    fn __clear__(&self) {
        // Python calls `__clear__` only when the node is unreachable, so no thread holds its lock.
        if let Ok(mut state) = self.state.try_lock() {
            let closed = state.take();
            drop(state);
            drop(closed);
        }
    }
}
