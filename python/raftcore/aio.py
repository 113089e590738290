"""The asyncio API: the host, and `Node`, which drives the Raft core.

`Host` is the asyncio version of `raftcore.Host`. `Node` drives a `RawNode`: it ticks, persists,
sends and applies, and returns results to callers. Use `Node` like this:

    async with Node(config, storage=..., transport=..., apply=...) as node:
        result = await node.propose(b"...")

Alternatively, create the `Node` without `apply`, and drive it yourself with
`async for ready in node`.
"""

import asyncio
import contextlib
import logging
import os
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Buffer, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from types import TracebackType
from typing import Any, Self

from . import (
    AppliedConfChange,
    Compacted,
    ConfChange,
    ConfChangeKind,
    ConfChangeRefusal,
    ConfChangeRefused,
    ConfChangeV2,
    Config,
    ConfState,
    DurableStorage,
    Entries,
    Entry,
    FolderError,
    FolderErrorReason,
    ForkedError,
    MemoryStorage,
    Message,
    OutcomeUnknown,
    Position,
    ProposalDropped,
    RaftError,
    RawNode,
    Ready,
    ReentryError,
    Role,
    Snapshot,
    SnapshotStatus,
    SoftState,
    Status,
    StoppedError,
    StorageError,
    StorageResponse,
    TransferFailed,
    UsageError,
)
from ._core.applier import Applier, Callbacks, Owner
from ._core.compactor import Compactor
from ._core.events import Event, LeaderChanged, MembersChanged, RoleChanged, SnapshotRestored
from ._core.handover import Handover
from ._core.node_log import NodeLog, Storage
from ._core.pacing import Pacing
from ._core.proposals import Proposals, not_empty
from ._core.reads import Reads
from ._core.sender import Sender, SnapshotTransport, Transport
from ._functions import check_not_generator
from ._host.aio import Group, Host, Session, replicated, restore_backup
from ._host.sharing.aio import Connection, connect
from ._worker import WorkerStoppedError

__all__ = [
    "Connection",
    "Event",
    "Group",
    "Host",
    "LeaderChanged",
    "LocalNetwork",
    "MembersChanged",
    "Node",
    "RoleChanged",
    "Session",
    "SnapshotRestored",
    "SnapshotTransport",
    "Storage",
    "Transport",
    "connect",
    "replicated",
    "restore_backup",
]

# Set `__module__`, so that tracebacks and pickles name this public module.
for _public in (
    *(Connection, Group, Host, Session, SnapshotTransport, Storage, Transport),
    *(LeaderChanged, MembersChanged, RoleChanged, SnapshotRestored),
):
    _public.__module__ = __name__

# `typing.get_type_hints` looks in this module for the events' `Position`. Programs could always
# import the other names from it.
_KEPT_IMPORTS = (Position, dataclass, field)

_log = logging.getLogger("raftcore")

# `_RETRY_ELECTIONS` is the delay before a read is retried. `_TRANSFER_ELECTIONS` is the timeout of
# a leadership transfer, and `_LIMIT_ELECTIONS` is the timeout of a storage call. All three are
# measured in election timeouts. `_CLOSE_SECONDS` is the timeout of `close`.
_RETRY_ELECTIONS = 2
_TRANSFER_ELECTIONS = 3
_LIMIT_ELECTIONS = 10
_CLOSE_SECONDS = 60.0

# A failure to send to a member is logged at most once within this many election timeouts.
_WARNING_ELECTIONS = 60

Apply = Callable[[Entry], Any]
Restore = Callable[[Snapshot], Any]


class Node:
    """One member of a group, driven by the running event loop.

    `storage` holds the log. A DurableStorage keeps it on disk, and a MemoryStorage keeps it only
    until the process exits. `transport` sends messages. `apply(entry)` is called for each committed
    payload in order; `propose` returns its result. Without `apply`, your program drives the node
    with `async for ready in node`.

    `snapshot()` returns the application's state as bytes, and `restore(snapshot)` replaces the
    state with `snapshot.data`. `snapshot` needs the other two callbacks. The node calls it between
    entries: after `snapshot_entries` new entries, when a new member needs a snapshot, and when the
    disk is almost full. An entry counts once more for each 4 KiB of its size. The node then
    compacts the log, but keeps up to half of `snapshot_entries` for members that lag. If `snapshot`
    fails, the node logs the error and tries again after ten election timeouts.

    The three callbacks run one at a time, and may be coroutine functions. Raft goes on while one
    awaits, unless a snapshot from the leader waits for it, but not while one blocks the event loop.
    A call that waits for this node would deadlock there, so it raises ReentryError. Calling
    `wait_for_leader` is allowed if a leader is known. With your own `Storage`, a callback and
    `persist` never overlap, so a long callback also delays messages, unless the storage declares
    `shares_nothing`.

    With `apply`, a node reports that it leads only when it has replayed its stored log. But in
    `apply` and `snapshot`, and in tasks that they start, `is_leader` is true once it is elected.

    `recover_lost_quorum` makes this node the only member of its group when it starts, after the
    quorum was lost permanently: see `RawNode.recover_lost_quorum`.
    """

    def __init__(
        self,
        config: Config,
        *,
        storage: Storage | MemoryStorage | DurableStorage,
        transport: Transport | None = None,
        apply: Apply | None = None,
        restore: Restore | None = None,
        snapshot: Callable[[], Buffer | Awaitable[Buffer]] | None = None,
        snapshot_entries: int = 10_000,
        tick_seconds: float = 0.1,
        recover_lost_quorum: bool = False,
    ) -> None:
        if tick_seconds <= 0:
            raise ValueError("tick_seconds must be above zero")
        if config.async_storage_writes:
            raise ValueError("aio.Node does not support async_storage_writes")
        if snapshot_entries < 1:
            raise ValueError("snapshot_entries must be above zero")
        if snapshot is not None and (apply is None or restore is None):
            raise ValueError("a node with `snapshot` also needs `apply` and `restore`")
        if snapshot is not None and not callable(snapshot):
            raise TypeError("argument 'snapshot' must be a function that returns the state")
        check_not_generator("argument 'apply'", apply)
        check_not_generator("argument 'restore'", restore)
        check_not_generator("argument 'snapshot'", snapshot)
        if apply is not None:
            # In this mode the core goes on while entries are being applied, and limits their size.
            config = config.replace(async_storage_writes=True, votes_wait_for_sync=True)
        self._config = config
        self._log = NodeLog(config, storage, tick_seconds)
        self._sender = Sender(config.id, transport, self._log, self.report_snapshot)
        self._handover = Handover(config, self._log)
        self._compactor = Compactor(config, self._log, snapshot_entries)
        self._callbacks = Callbacks(apply, restore, snapshot)
        owner = Owner(
            self._open, self._on_change, self._on_applied, self._on_restored, self._log.turns
        )
        self._applier = Applier(config, tick_seconds, self._callbacks, owner, self._compactor)
        self._tick_seconds = tick_seconds
        self._recover_lost_quorum = recover_lost_quorum
        self._raw: RawNode | None = None
        self._outstanding: Ready | None = None
        self._wake = asyncio.Event()
        self._changed = asyncio.Event()
        # Set once the entries that were committed before the start are applied.
        self._replayed = asyncio.Event()
        self._replay_until = 0
        # The last index at the start, until it is applied. After a crash the stored commit index
        # lags, so any stored entry may have been acknowledged.
        self._stored_until: int | None = None
        # The role and the leader that the subscribers have yet to be told, with their term.
        self._unreported: tuple[SoftState, int] | None = None
        self._proposals = Proposals()
        election_ticks = config.election_timeout_ticks
        self._limit_ticks = _LIMIT_ELECTIONS * election_ticks
        self._reads = Reads(self._request_read, _RETRY_ELECTIONS * election_ticks)
        # Each subscriber gets every event, and None when the node stops.
        self._subscribers: set[Callable[[Event | None], None]] = set()
        self._pacing = Pacing()
        self._ticks = 0
        # The node's role and term at the last check in `_check_leadership`, the method that decides
        # whether the pending proposals must fail.
        self._checked: tuple[Role, int] | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._process = os.getpid()
        # The task that handles the Readies, and the task that calls the callbacks.
        self._runner: asyncio.Task[None] | None = None
        self._applying: asyncio.Task[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._failure: BaseException | None = None
        self._is_closed = False

    # Methods that start and stop the node.

    async def __aenter__(self) -> Self:
        if self._raw is not None or self._is_closed:
            raise StoppedError("a node can be started only once")
        self._loop = asyncio.get_running_loop()
        self._process = os.getpid()
        try:
            await self._start()
        except BaseException:
            await self.close()
            raise
        return self

    async def _start(self) -> None:
        self._raw, snapshot = await self._log.open(
            restores=self._callbacks.restore is not None,
            recover_lost_quorum=self._recover_lost_quorum,
        )
        if self._callbacks.snapshot is not None:
            self._raw._expect_snapshots()
            self._compactor.start_thread()
        status = self._raw.status()
        self._compactor.start(snapshot, status.applied)
        self._replay_until = status.commit
        self._stored_until = None if self._callbacks.apply is None else status.last_index
        self._pacing = Pacing(status.commit)
        await self._applier.start(snapshot)
        self._on_progress()
        self._schedule_tick()
        if self._callbacks.apply is not None:
            self._runner = asyncio.create_task(self._stop_on_error(self._run))
            self._applying = asyncio.create_task(self._stop_on_error(self._applier.run))

    async def __aexit__(
        self,
        kind: type[BaseException] | None = None,
        error: BaseException | None = None,
        traceback: TracebackType | None = None,
    ) -> None:
        await self.close()
        if self._failure is not None and error is None:
            raise StoppedError(f"the node failed: {self._failure!r}") from self._failure

    async def close(self) -> None:
        """Stop the node. Pending calls raise StoppedError. Closing twice is harmless.

        Raises StoppedError if a storage call or a callback does not return within a minute. In a
        forked child, `close` does nothing, because the node runs in the parent process.
        """
        self._is_closed = True
        if self._process != os.getpid():
            return
        pending: set[asyncio.Future[Any]] = set(self._stop())
        # Wait for the pending writes, so that the storage can be reopened.
        writes = (self._log.pending_call, self._compactor.pending_call)
        pending.update(asyncio.wrap_future(write) for write in writes if write is not None)
        if pending:
            done, pending = await asyncio.wait(pending, timeout=_CLOSE_SECONDS)
            for future in done:
                # Retrieve any exception and ignore it. That is safe because a storage write that
                # fails during `close` was never acknowledged.
                _ = future.cancelled() or future.exception()
        self._log.stop_thread()
        self._compactor.stop_thread()
        if self._raw is not None:
            self._raw.close()
        if pending:
            text = "a storage call, `apply`, `restore` or `snapshot` did not return"
            raise StoppedError(f"{text} within {_CLOSE_SECONDS:g} seconds")

    # The public API.

    @property
    def id(self) -> int:
        """This node's id."""
        return self._config.id

    @property
    def storage(self) -> MemoryStorage | DurableStorage:
        """The log that the node reads."""
        return self._log.read

    @property
    def applied(self) -> int:
        """The index of the last entry that this node applied."""
        return self._applier.applied

    @property
    def leader(self) -> int | None:
        """The current leader, or None if it is unknown."""
        state = self._open().soft_state()
        return None if self._is_withheld(state.role) else state.leader

    @property
    def is_leader(self) -> bool:
        """Whether this node is the leader."""
        role = self._open().soft_state().role
        return role is Role.LEADER and not self._is_withheld(role)

    def status(self) -> Status:
        """Return the state of the node."""
        status = self._open().status()
        is_withheld = self._is_withheld(status.role)
        if status.applied == self.applied and not is_withheld:
            return status
        # The core learns of applied entries only in batches.
        fields: dict[str, Any] = {name: getattr(status, name) for name in Status.__match_args__}
        fields["applied"] = self.applied
        if is_withheld:
            fields.update(role=Role.CANDIDATE, leader=None)
        return Status(**fields)

    def raw(self) -> RawNode:
        """Return the underlying RawNode, for methods that `Node` does not wrap. Call `wake` after
        using it."""
        return self._open()

    def wake(self) -> None:
        """Make the node check for a new Ready. Call this after using `raw()` directly."""
        self._wake.set()

    def step(self, message: Buffer | Message) -> None:
        """Process a message from a peer. Raises the same exceptions as `RawNode.step`."""
        self._open().step(message)
        self._wake.set()

    def report_snapshot(self, member: int, status: SnapshotStatus) -> None:
        """Report whether a snapshot was delivered. A SnapshotTransport must call this when a
        transfer ends."""
        self._open().report_snapshot(member, status)
        self._wake.set()

    async def propose(self, data: Buffer) -> Any:
        """Propose a payload on the leader, wait until this node has applied it, and return the
        result of `apply`.

        Raises NotLeader if this node is not the leader, and ProposalDropped if the proposal was not
        accepted. Raises OutcomeUnknown if leadership was lost before the entry was committed, or if
        the storage hangs; the node never retries a proposal. Cancelling the call does not withdraw
        the proposal. With `check_quorum` off, a leader waits for a majority indefinitely. Raises
        FolderError, and proposes nothing, while the disk of a DurableStorage is full except for its
        reserved space. Such a leader transfers its leadership. With `apply`, raises ValueError for
        an empty payload.
        """
        if self._callbacks.apply is not None:
            not_empty(data)
        return await self._expect(self._open_to_propose().propose(data))

    async def propose_many(self, payloads: Iterable[Buffer]) -> list[Any]:
        """Propose payloads as one batch, and return the results of `apply`. See `propose`."""
        if self._callbacks.apply is not None:
            payloads = map(not_empty, payloads)
        span = self._open_to_propose().propose_many(payloads)
        # Register all waiters before yielding to the loop: the entries may be applied immediately.
        return await asyncio.gather(*[self._expect(position) for position in span])

    async def change_members(self, change: ConfChange | ConfChangeV2) -> ConfState:
        """Propose a membership change on the leader, and wait until this node has applied it.

        Raises the same exceptions as `propose`, and ConfChangeRefused.
        """
        position = self._open_to_wait().propose_conf_change(change)
        applied: AppliedConfChange | None = await self._expect(position)
        if applied is None:
            # The program handles the Readies, and has applied the change itself.
            return self.status().conf_state
        if applied.skipped is not None:
            raise ConfChangeRefused(ConfChangeRefusal.INVALID, applied.skipped)
        return applied.conf_state

    async def add_voter(self, member: int, context: Buffer = b"") -> ConfState:
        """Make `member` a voter."""
        return await self.change_members(ConfChange(ConfChangeKind.ADD_VOTER, member, context))

    async def add_learner(self, member: int, context: Buffer = b"") -> ConfState:
        """Make `member` a learner."""
        return await self.change_members(ConfChange(ConfChangeKind.ADD_LEARNER, member, context))

    async def remove(self, member: int) -> ConfState:
        """Remove `member` from the group. Stop that member only after a remaining one has applied a
        later proposal, because the others may need its vote until then."""
        return await self.change_members(ConfChange(ConfChangeKind.REMOVE, member))

    async def transfer_leader(self, to: int) -> None:
        """Transfer leadership and wait until this node follows the new leader.

        Raises TransferFailed if the leader aborts the transfer, which it does after an election
        timeout, or if `to` is not the leader within three election timeouts.
        """
        raw = self._open() if self.leader == to else self._open_to_wait()
        raw.transfer_leader(to)
        self._wake.set()
        limit_ticks = _TRANSFER_ELECTIONS * self._config.election_timeout_ticks
        end = self._ticks + limit_ticks
        while (status := self._open().status()).leader != to:
            if status.role == Role.LEADER and status.transferring_to != to:
                raise TransferFailed(to, f"node {to} did not take over; node {self.id} still leads")
            if self._ticks >= end:
                raise TransferFailed(to, f"node {to} does not lead after {limit_ticks} ticks")
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(self._tick_seconds):
                    await self._changed.wait()
        if to == self.id:
            await self.wait_for_leader()

    async def read_index(self) -> int:
        """Wait until a read of the local state is linearizable, and return the read index.

        `read_index` retries indefinitely while there is no leader or no response. Use
        `asyncio.timeout` to limit the wait. If `apply` is a coroutine function, it may be suspended
        in a later entry when this call returns.
        """
        self._open_to_wait()
        read: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        self._reads.add(read)
        return await read

    async def wait_for_leader(self) -> int:
        """Wait until this node knows a leader and return it. Use asyncio.timeout for a limit.

        A call that has to wait also waits until the node has replayed the entries that it knew to
        be committed at its start. If the node itself leads, that is its whole stored log.
        """
        while (leader := self.leader) is None:
            self._open_to_wait()
            await self._changed.wait()
            await self._replayed.wait()
        return leader

    async def events(self) -> AsyncIterator[Event]:
        """Iterate over the events from now on, until the node stops."""
        queue: asyncio.Queue[Event | None] = asyncio.Queue()
        self._open_to_wait()
        self._subscribers.add(queue.put_nowait)
        try:
            while (event := await queue.get()) is not None:
                yield event
        finally:
            self._subscribers.discard(queue.put_nowait)

    def compact(self, index: int, data: Buffer, keep: int = 0) -> Snapshot:
        """Store a snapshot of the state at `index`, and drop the log up to `index - keep`.

        Prefer the `snapshot` callback. `data` must contain exactly the entries up to `index`, and
        while `apply` runs or is suspended, the state can be one entry ahead of `applied`. With a
        DurableStorage, `compact` blocks while it writes the snapshot. With `apply`, raises
        UsageError if `index` is beyond `applied` and the entry that `apply` is working on.
        """
        raw, begun = self._open(), self.applied + self._applier.is_in_apply
        # A state that a received snapshot is restoring can be ahead of `applied`.
        highest = max(begun, self._log.read.first_index() - 1)
        if self._callbacks.apply is not None and index > highest:
            cure = f"pass the index of the last applied entry, which is {self.applied}"
            own = "If your state is on disk, start the node with its index as `Config.applied`"
            raise UsageError(f"entry {index} is not applied: {cure}. {own}")
        snapshot = self._compactor.compact(raw, index, data, keep)
        if self._applier.is_in_apply and index == self.applied:
            self._compactor.warn_of_later_state(index)
        return snapshot

    async def __aiter__(self) -> AsyncIterator[Ready]:
        """Iterate over the Readies. Requesting the next Ready advances the previous one."""
        while True:
            ready = self._outstanding = self._outstanding or await self._next_ready()
            yield ready
            self._open().advance(ready)
            self._outstanding = None
            if ready.snapshot is not None:
                self._applier.applied = ready.snapshot.index
                self._on_restored(ready.snapshot)
            if (last := ready.committed.last) is not None:
                self._applier.applied = last.index
                self._on_applied(ready.committed, {})
            self._on_ready(ready)

    # The driver loop.

    async def _next_ready(self) -> Ready:
        while (ready := await self._log.next_ready(self._open())) is None:
            self._wake.clear()
            await self._wake.wait()
        return ready

    async def _run(self) -> None:
        while True:
            ready = await self._next_ready()
            await self._sender.send(ready.messages)
            if ready.snapshot is not None:
                await self._applier.skip_queued()
            await self._log.persist(ready)
            if ready.snapshot is not None:
                self._applier.add_snapshot(ready.snapshot)
            if (committed := ready.apply) is not None:
                self._applier.add_entries(committed)
            messages: list[Message] = []
            append = ready.append
            replies = append.replies if append is not None else ()
            for reply in replies:
                if isinstance(reply, StorageResponse):
                    self._open().storage_response(reply)
                else:
                    messages.append(reply)
            await self._sender.send(self._pacing.select(messages, ready, self._applier.queued))
            self._on_ready(ready)

    async def _stop_on_error(self, work: Callable[[], Awaitable[None]]) -> None:
        try:
            await work()
        except WorkerStoppedError:
            # The program exits, which is no failure.
            self._stop()
        except BaseException as error:
            is_end = isinstance(error, asyncio.CancelledError | StoppedError)
            if not (self._is_closed and is_end):
                _log.error("node %d: stopping after an error", self.id, exc_info=error)
                self._failure = self._failure or error
                self._stop()
            task = asyncio.current_task()
            # `apply` may raise CancelledError merely because some other task that it awaited was
            # cancelled. Treat that as an ordinary failure. Re-raise CancelledError only if the
            # current task itself is being cancelled.
            is_cancelled = isinstance(error, asyncio.CancelledError) and task and task.cancelling()
            if is_cancelled or isinstance(error, KeyboardInterrupt | SystemExit):
                raise

    def _stop(self) -> list[asyncio.Task[None]]:
        """Fail the pending calls, and cancel the node's other tasks. Return those tasks."""
        self._is_closed = True
        if self._timer is not None:
            self._timer.cancel()
        self._fail_pending_calls()
        current = asyncio.current_task()
        tasks = [it for it in (self._runner, self._applying) if it and it is not current]
        for task in tasks:
            if not task.cancelling():
                task.cancel()
        return tasks

    # Methods that tell callers and subscribers what has happened.

    def _on_change(self, members: ConfState, change: ConfChange | ConfChangeV2, index: int) -> None:
        self._emit(MembersChanged(members, change, index))
        self._wake.set()

    def _on_applied(self, entries: Entries, results: Mapping[int, object]) -> None:
        self._proposals.applied(entries, results)
        self._on_progress()
        self._wake.set()

    def _on_restored(self, snapshot: Snapshot) -> None:
        self._compactor.note_snapshot(snapshot.index, snapshot.conf_state)
        self._proposals.fail_if(
            lambda _, index: index <= snapshot.index, "a snapshot replaced the proposal's entry"
        )
        self._on_progress()
        self._emit(SnapshotRestored(snapshot.position, snapshot.conf_state))

    def _on_progress(self) -> None:
        self._reads.applied(self.applied)
        if self.applied >= self._replay_until:
            self._replayed.set()
        if self._stored_until is not None:
            # Another leader may have cut the log.
            last = min(self._stored_until, self._open().status().last_index)
            self._stored_until = last if self.applied < last else None
            self._report_leadership()

    def _on_ready(self, ready: Ready) -> None:
        if states := ready.read_states:
            for state in states:
                self._reads.confirm(state.context, state.index)
            self._reads.applied(self.applied)
        if ready.soft_state is not None or ready.hard_state is not None:
            self._check_leadership(ready)

    def _check_leadership(self, ready: Ready) -> None:
        """After a change of role or term, fail the uncommitted proposals with OutcomeUnknown."""
        status = self._open().status()
        if (status.role, status.term) != self._checked:
            self._checked = status.role, status.term
            leads_in = status.term if status.role == Role.LEADER else None
            self._proposals.fail_if(
                lambda term, index: term != leads_in and index > status.commit,
                "leadership was lost before the entry was applied",
            )
        if ready.soft_state is not None:
            self._unreported = ready.soft_state, status.term
            self._report_leadership()
            self._reads.retry()

    def _report_leadership(self) -> None:
        if self._unreported is None or self._leads_in_replay(self._unreported[0].role):
            return
        (state, term), self._unreported = self._unreported, None
        self._emit(RoleChanged(state.role, term))
        self._emit(LeaderChanged(state.leader, term))
        self._changed.set()
        self._changed = asyncio.Event()

    # Helpers.

    def _is_withheld(self, role: Role) -> bool:
        """A callback is a part of the replay, so it cannot wait for the end of it."""
        return self._leads_in_replay(role) and not self._applier.is_calling

    def _leads_in_replay(self, role: Role) -> bool:
        """Whether the node leads but must not say so yet. A program that hears it expects the state
        to have the acknowledged writes, and the core refuses membership changes until then."""
        return role is Role.LEADER and self._stored_until is not None

    def _open(self) -> RawNode:
        if self._process != os.getpid():
            raise ForkedError("this node was started before a fork and runs in the parent process")
        if self._raw is None or self._is_closed:
            text = "the node is stopped" if self._is_closed else "the node is not started"
            raise StoppedError(text) from self._failure
        return self._raw

    def _open_to_wait(self) -> RawNode:
        """Return the RawNode for a call that will wait for the node. Raise if the node is not
        running, or if waiting would deadlock."""
        raw = self._open()
        if asyncio.get_running_loop() is not self._loop:
            raise UsageError("this node runs in another event loop")
        if asyncio.current_task() is self._applying:
            raise ReentryError("a callback cannot wait for the node: that would deadlock")
        return raw

    def _open_to_propose(self) -> RawNode:
        """Return the RawNode for a proposal. In addition to the checks of `_open_to_wait`, raise if
        the disk is almost full."""
        raw = self._open_to_wait()
        if self._log.is_space_short and raw.soft_state().role is Role.LEADER:
            text = f"{self._log.read!r}: the disk is almost full: nothing was proposed"
            raise FolderError(FolderErrorReason.FULL, text)
        return raw

    def _expect(self, position: Position) -> asyncio.Future[Any]:
        self._wake.set()
        return self._proposals.add(position)

    def _request_read(self, context: bytes) -> None:
        # Without a leader, the read request is dropped. It is sent again once a leader is known.
        with contextlib.suppress(ProposalDropped):
            self._open().read_index(context)
        self._wake.set()

    def _schedule_tick(self) -> None:
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(self._tick_seconds, self._tick)

    def _tick(self) -> None:
        if self._raw is None or self._is_closed or self._process != os.getpid():
            return
        self._ticks += 1
        if self._ticks % (_WARNING_ELECTIONS * self._config.election_timeout_ticks) == 0:
            self._sender.warn_again()
        try:
            # `apply` may compact entries of its own batch. The core wants to read those before a
            # campaign, which therefore waits for the end of the batch.
            with contextlib.suppress(Compacted):
                self._raw.tick()
            self._sender.tick(self._raw)
            self._applier.tick()
            self._handover.tick(self._raw, is_hung=self._applier.is_hung)
            self._compactor.tick()
            self._reads.tick()
            self._expire_calls()
            is_idle = not self._raw.has_ready()
        except Exception:
            # Only log the error. The driver loop will hit the same error and stop the node.
            _log.exception("node %d: a tick failed", self.id)
            is_idle = False
        if not is_idle:
            self._wake.set()
        self._schedule_tick()

    def _expire_calls(self) -> None:
        """Fail all pending proposals and reads if a storage call has been hanging for too long."""
        if self._log.tick(self._limit_ticks):
            text = f"the storage did not finish a write within {self._limit_ticks} ticks"
            self._proposals.fail_all(lambda: OutcomeUnknown(text))
            self._reads.fail_all(lambda: StorageError(text))

    def _emit(self, event: Event | None) -> None:
        for subscriber in self._subscribers:
            subscriber(event)

    def _fail_pending_calls(self) -> None:
        def stopped() -> StoppedError:
            error = StoppedError("the node stopped during the call")
            error.__cause__ = self._failure
            return error

        self._proposals.fail_all(stopped)
        self._reads.fail_all(stopped)
        self._emit(None)
        self._changed.set()
        self._replayed.set()
        self._wake.set()


class LocalNetwork:
    """An in-process network between nodes, for tests and experiments."""

    def __init__(self) -> None:
        self._nodes: dict[int, Node] = {}
        self._cut: set[int] = set()
        self._queue: deque[tuple[int, int, bytes]] = deque()
        self._scheduled = False

    def join(self, node: Node) -> None:
        """Deliver messages to this node from now on."""
        self._nodes[node.id] = node

    def transport(self, sender: int) -> Transport:
        """Return the transport of this member."""
        return _LocalTransport(self, sender)

    def isolate(self, *members: int) -> None:
        """Isolate these members from all others. Without arguments, reconnect all members."""
        self._cut = set(members)

    def _post(self, sender: int, to: int, messages: Sequence[bytes]) -> None:
        if sender in self._cut or to in self._cut:
            return
        self._queue.extend((sender, to, data) for data in messages)
        if not self._scheduled:
            self._scheduled = True
            asyncio.get_running_loop().call_soon(self._deliver)

    def _deliver(self) -> None:
        self._scheduled = False
        queue, self._queue = self._queue, deque()
        for _, to, data in queue:
            node = self._nodes.get(to)
            if node is not None:
                try:
                    node.step(data)
                except RaftError as error:
                    _log.debug("node %d: %s", to, error)


class _LocalTransport:
    def __init__(self, network: LocalNetwork, sender: int) -> None:
        self._network = network
        self._sender = sender

    def send(self, to: int, messages: Sequence[bytes]) -> None:
        self._network._post(self._sender, to, messages)
