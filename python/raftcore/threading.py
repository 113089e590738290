"""`raftcore.aio.Node` for threaded programs. Its event loop runs in a dedicated thread.

Proposals, reads, membership changes and leadership transfers return a `concurrent.futures.Future`
instead of a coroutine. `apply`, `restore`, `snapshot` and the futures' callbacks are called in the
node's thread, and must not wait for the node.
"""

import asyncio
import contextlib
import os
import threading
from collections.abc import Awaitable, Buffer, Callable, Coroutine, Iterable, Iterator
from concurrent.futures import Future
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue
from types import TracebackType
from typing import Any, Concatenate, ParamSpec, Self, TypeVar
from weakref import WeakSet

from . import (
    ConfChange,
    ConfChangeV2,
    Config,
    ConfState,
    DropReason,
    DurableStorage,
    ForkedError,
    MemoryStorage,
    Message,
    ProposalDropped,
    RawNode,
    ReentryError,
    Snapshot,
    SnapshotStatus,
    Status,
    StoppedError,
    aio,
)
from ._core.proposals import not_empty
from ._raftcore import _open_standard_streams
from ._worker import is_executor_stopped, is_thread_refused, run_in_new_worker

__all__ = ["Node"]

_Arguments = ParamSpec("_Arguments")
_Result = TypeVar("_Result")

_FORKED = "this node was started before a fork and runs in the parent process"

# How long `close` waits for the node's thread to end. That thread first waits up to
# `aio._CLOSE_SECONDS` in `aio.Node.close`, so this timeout is longer.
_JOIN_SECONDS = 90.0


# These calls change nothing, so they can be cancelled while they wait.
_ONLY_WAIT = (aio.Node.read_index, aio.Node.wait_for_leader)


class _Future(Future[_Result]):
    """The future of a call on the node. If waiting for it would deadlock, `result` raises an
    exception."""

    def __init__(self, node: Node, *, only_waits: bool) -> None:
        super().__init__()
        self._node = node
        self._only_waits = only_waits
        self._is_claimed = threading.Lock()
        self.task: asyncio.Task[None] | None = None
        # The task gets its own caller's context, which tells whether that caller is a callback.
        self._context = copy_context()

    def result(self, timeout: float | None = None) -> _Result:
        if not self.done():
            self._node._check_caller()
        return super().result(timeout)

    def exception(self, timeout: float | None = None) -> BaseException | None:
        if not self.done():
            self._node._check_caller()
        return super().exception(timeout)

    def cancel(self) -> bool:
        if not super().cancel():
            return False
        self._claim()
        if self.task is not None:
            self._node._call_soon(self.task.cancel)
        return True

    def _claim(self) -> bool:
        """Mark the future as running and return True. If it is cancelled, wake the callers of
        `concurrent.futures.wait` and `as_completed` instead."""
        # `set_running_or_notify_cancel` may be called only once, and two threads can get here.
        if self._is_claimed.acquire(blocking=False):
            self.set_running_or_notify_cancel()
        return self.running()

    async def run(self, call: Callable[[], Coroutine[Any, Any, _Result]]) -> None:
        """Run the call in the node's loop, unless the caller has cancelled the future."""
        try:
            if self._only_waits or self._claim():
                self.finish(await call())
        except asyncio.CancelledError:
            self.finish(error=StoppedError("the node stopped during the call"))
        except BaseException as error:
            self.finish(error=error)

    def finish(self, result: Any = None, error: BaseException | None = None) -> None:
        """Set the future's result or exception, unless the caller has cancelled the future."""
        if not self._claim():
            return
        if error is None:
            self.set_result(result)
        else:
            self.set_exception(error)


def _is_held_here(condition: Any) -> bool:
    """Whether this thread holds the lock of a `threading.Condition`, which has no public test."""
    return bool(condition._is_owned())


def _keep_default_executor(loop: asyncio.AbstractEventLoop) -> None:
    """Let the callbacks use `asyncio.to_thread` after the main thread has returned. Python then
    stops the loop's executor, and `set_default_executor` accepts no other kind."""
    run, shut_down = loop.run_in_executor, loop.shutdown_default_executor

    def run_in_executor(executor: Any, func: Callable[..., Any], *args: object) -> Any:
        try:
            return run(executor, func, *args)
        except RuntimeError as error:
            if executor is not None or not is_executor_stopped(error):
                raise
        return asyncio.wrap_future(run_in_new_worker(func, *args), loop=loop)

    async def shutdown_default_executor(*arguments: Any, **keywords: Any) -> None:
        try:
            await shut_down(*arguments, **keywords)
        except RuntimeError as error:
            if not is_thread_refused(error):
                raise

    # A loop of another library may have read-only methods.
    with contextlib.suppress(AttributeError):
        for method in (run_in_executor, shutdown_default_executor):
            setattr(loop, method.__name__, method)


class Node:
    """One member of a group, driven by a dedicated thread: see `raftcore.aio.Node`.

    `transport.send` is called in the node's thread and must not block; if it raises, the messages
    are lost and a warning is logged. `step` may be called in any thread. While `max_pending` calls
    are pending, a new call blocks until one completes. If none completes within ten election
    timeouts, the new call's future raises ProposalDropped.

    If a future's `cancel` returns True, the call has no effect. So a proposal, a membership change
    or a transfer cannot be cancelled once the node has begun it. A read can always be cancelled.
    """

    def __init__(
        self,
        config: Config,
        *,
        storage: aio.Storage | MemoryStorage | DurableStorage,
        transport: aio.Transport | None = None,
        apply: aio.Apply,
        restore: aio.Restore | None = None,
        snapshot: Callable[[], Buffer | Awaitable[Buffer]] | None = None,
        snapshot_entries: int = 10_000,
        tick_seconds: float = 0.1,
        max_pending: int = 10_000,
        recover_lost_quorum: bool = False,
    ) -> None:
        if max_pending < 1:
            raise ValueError("max_pending must be above zero")
        self._make: Callable[[], aio.Node] = lambda: aio.Node(
            config,
            storage=storage,
            transport=transport,
            apply=apply,
            restore=restore,
            snapshot=snapshot,
            snapshot_entries=snapshot_entries,
            tick_seconds=tick_seconds,
            recover_lost_quorum=recover_lost_quorum,
        )
        self.id: int = config.id
        self._max_pending = max_pending
        self._patience_seconds = 10 * config.election_timeout_ticks * tick_seconds
        self._process = os.getpid()
        self._node: aio.Node | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._stop: asyncio.Event | None = None
        self._thread: threading.Thread | None = None
        self._end: Future[None] = Future()
        # Guards the fields below, and is notified when a call completes.
        self._calls = threading.Condition()
        self._is_closed = False
        self._pending: set[_Future[Any]] = set()
        # The queues of the iterators from `events` that are still in use.
        self._subscribers: WeakSet[SimpleQueue[aio.Event | None]] = WeakSet()
        self._has_last_event = False
        # The calls that are waiting for the node's thread to start them.
        self._queue: list[tuple[_Future[Any], Callable[[], Coroutine[Any, Any, Any]]]] = []

    def start(self) -> Self:
        """Start the node's thread and wait until the node runs."""
        if self._thread is not None:
            raise StoppedError("a node can be started only once")
        self._process = os.getpid()
        started: Future[None] = Future()
        self._thread = threading.Thread(
            target=self._run, args=(started,), name=f"raftcore-{self.id}", daemon=True
        )
        self._thread.start()
        started.result()
        return self

    def close(self) -> None:
        """Stop the node and wait for its thread. Raises StoppedError if the node had failed.

        Pending calls raise StoppedError. In a forked child, `close` does nothing, because the node
        runs in the parent process. If a signal handler has interrupted a call on the node or its
        futures, `close` may return before the node has stopped: call it again afterwards.
        """
        if self._process != os.getpid():
            return
        if self._thread is None:
            self._emit(None)
            return
        self._check_caller()
        holds_lock = _is_held_here(self._calls)
        with self._calls:
            self._is_closed = True
            self._calls.notify_all()
            holds_lock |= any(_is_held_here(future._condition) for future in self._pending)
        self._call_soon(self._set_stop)
        if holds_lock:
            # This is a signal handler, and the node's thread needs that lock before it can end.
            return
        self._thread.join(_JOIN_SECONDS)
        if self._thread.is_alive():
            text = "a storage call, `apply`, `restore` or `snapshot` did not return"
            raise StoppedError(
                f"{text} within {_JOIN_SECONDS:g} seconds, or this is a signal handler that has "
                "interrupted `cancel` or `concurrent.futures.wait`: then close the node outside it"
            )
        self._end.result()

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(
        self,
        kind: type[BaseException] | None = None,
        error: BaseException | None = None,
        traceback: TracebackType | None = None,
    ) -> None:
        self.close()

    def raw(self) -> RawNode:
        """Return the underlying RawNode, for methods that `Node` does not wrap, such as
        `bootstrap`. Call `wake` after using it."""
        return self._running().raw()

    def wake(self) -> None:
        """Make the node check for a new Ready. Call this after using `raw()` directly."""
        self._call_soon(self._running().wake)

    def step(self, message: Buffer | Message) -> None:
        """Process a message from a peer. Raises the same exceptions as `RawNode.step`."""
        self.raw().step(message)
        self.wake()

    def report_snapshot(self, member: int, status: SnapshotStatus) -> None:
        """Report whether a snapshot was delivered. An `aio.SnapshotTransport` must call this when a
        transfer ends."""
        self.raw().report_snapshot(member, status)
        self.wake()

    def propose(self, data: Buffer) -> Future[Any]:
        """Propose a payload on the leader. The future resolves to the result of `apply`. Raises
        ValueError for an empty payload."""
        return self._submit(aio.Node.propose, bytes(memoryview(not_empty(data))))

    def propose_many(self, payloads: Iterable[Buffer]) -> Future[list[Any]]:
        """Propose payloads as one batch. The future resolves to the list of results of `apply`."""
        copies = [bytes(memoryview(not_empty(data))) for data in payloads]
        return self._submit(aio.Node.propose_many, copies)

    def read_index(self) -> Future[int]:
        """Return a future that resolves to the read index once a read of the local state is
        linearizable.

        The read waits indefinitely for a leader, so cancel the future if you stop waiting for it.
        """
        return self._submit(aio.Node.read_index)

    def change_members(self, change: ConfChange | ConfChangeV2) -> Future[ConfState]:
        """Propose a membership change on the leader."""
        return self._submit(aio.Node.change_members, change)

    def add_voter(self, member: int, context: Buffer = b"") -> Future[ConfState]:
        """Make `member` a voter."""
        return self._submit(aio.Node.add_voter, member, context)

    def add_learner(self, member: int, context: Buffer = b"") -> Future[ConfState]:
        """Make `member` a learner."""
        return self._submit(aio.Node.add_learner, member, context)

    def remove(self, member: int) -> Future[ConfState]:
        """Remove `member` from the group."""
        return self._submit(aio.Node.remove, member)

    def transfer_leader(self, to: int) -> Future[None]:
        """Transfer leadership; the future raises TransferFailed when `to` does not take over."""
        return self._submit(aio.Node.transfer_leader, to)

    def wait_for_leader(self, timeout: float | None = None) -> int:
        """Wait until this node knows a leader and return it."""
        if (leader := self.leader) is not None:
            return leader
        future = self._submit(aio.Node.wait_for_leader)
        try:
            return future.result(timeout)
        finally:
            # Cancel the call in case it timed out, so that it does not keep counting against
            # `max_pending`.
            future.cancel()

    def events(self) -> Iterator[aio.Event]:
        """Return an iterator over the events from now on, until the node stops. It blocks, so use
        it in a thread of your own. Call `events` before `start` to miss none."""
        queue: SimpleQueue[aio.Event | None] = SimpleQueue()
        with self._calls:
            if self._has_last_event:
                raise StoppedError("the node is stopped")
            self._subscribers.add(queue)
        return self._iterate(queue)

    def _iterate(self, queue: SimpleQueue[aio.Event | None]) -> Iterator[aio.Event]:
        self._check_caller()
        while (event := queue.get()) is not None:
            yield event

    def compact(self, index: int, data: Buffer, keep: int = 0) -> Snapshot:
        """Store a snapshot of the state at `index`, and drop the log up to `index - keep`.

        Prefer the `snapshot` callback. `data` must contain exactly the entries up to `index`, and
        the node goes on applying while another thread reads `applied` and the state.
        """
        if threading.current_thread() is self._thread:
            return self._running().compact(index, data, keep)

        async def compact(node: aio.Node) -> Snapshot:
            snapshot = node.compact(index, data, keep)
            if index < node.applied:
                node._compactor.warn_of_later_state(index)
            return snapshot

        return self._submit(compact).result()

    @property
    def storage(self) -> MemoryStorage | DurableStorage:
        """The log that the node reads."""
        return self._running().storage

    @property
    def applied(self) -> int:
        """The index of the last entry that this node applied."""
        return self._running().applied

    @property
    def leader(self) -> int | None:
        """The current leader, or None if it is unknown."""
        return self._running().leader

    @property
    def is_leader(self) -> bool:
        """Whether this node is the leader."""
        return self._running().is_leader

    def status(self) -> Status:
        """Return the state of the node."""
        return self._running().status()

    def _running(self) -> aio.Node:
        if self._node is None:
            raise StoppedError("the node is not started")
        return self._node

    def _check_caller(self) -> None:
        """Raise an exception if waiting for the node would deadlock."""
        if self._process != os.getpid():
            raise ForkedError(_FORKED)
        if threading.current_thread() is self._thread:
            raise ReentryError("a callback cannot wait for the node: that would deadlock")

    def _call_soon(self, call: Callable[[], object]) -> None:
        # If the node has stopped, its loop is closed and there is nothing to do.
        if self._loop is not None:
            with contextlib.suppress(RuntimeError):
                self._loop.call_soon_threadsafe(call)

    def _set_stop(self) -> None:
        if self._stop is not None:
            self._stop.set()

    def _submit(
        self,
        call: Callable[Concatenate[aio.Node, _Arguments], Coroutine[Any, Any, _Result]],
        *arguments: _Arguments.args,
        **keywords: _Arguments.kwargs,
    ) -> Future[_Result]:
        """Run a coroutine method of the node in the node's thread."""
        node = self._running()
        if self._process != os.getpid():
            raise ForkedError(_FORKED)
        future: _Future[_Result] = _Future(self, only_waits=call in _ONLY_WAIT)
        with self._calls:
            # Do not enforce `max_pending` in the node's own thread. That thread would wait for
            # calls that only it can complete.
            is_own = threading.current_thread() is self._thread
            if not is_own and not self._calls.wait_for(self._has_room, self._patience_seconds):
                text = f"{self._max_pending} calls are pending already, and none completed in time"
                future.set_exception(ProposalDropped(DropReason.TOO_MUCH_UNCOMMITTED, text))
                return future
            if self._is_closed:
                raise StoppedError("the node is stopped")
            self._pending.add(future)
            self._queue.append((future, partial(call, node, *arguments, **keywords)))
            if len(self._queue) == 1:
                self._call_soon(self._begin_queued)
        future.add_done_callback(self._forget)
        return future

    def _has_room(self) -> bool:
        return self._is_closed or len(self._pending) < self._max_pending

    def _forget(self, future: Future[Any]) -> None:
        with self._calls:
            self._pending.discard(future)
            self._calls.notify()

    def _begin_queued(self) -> None:
        with self._calls:
            queue, self._queue = self._queue, []
        for future, call in queue:
            future.task = asyncio.create_task(future.run(call), context=future._context)
            if future.cancelled():
                future.task.cancel()

    # These methods run in the node's thread.

    def _run(self, started: Future[None]) -> None:
        try:
            _open_standard_streams()  # The event loop opens a poller and two sockets.
            asyncio.run(self._main(started))
        except BaseException as error:
            self._end.set_exception(error)
            if not started.done():
                started.set_exception(error)
        else:
            self._end.set_result(None)
        with self._calls:
            self._is_closed = True
            self._calls.notify_all()
            pending = list(self._pending)
        for future in pending:
            future.finish(error=StoppedError("the node stopped during the call"))
        self._emit(None)

    def _emit(self, event: aio.Event | None) -> None:
        with self._calls:
            self._has_last_event |= event is None
            for queue in self._subscribers:
                queue.put(event)

    async def _main(self, started: Future[None]) -> None:
        self._loop, self._stop = asyncio.get_running_loop(), asyncio.Event()
        _keep_default_executor(self._loop)
        self._node = node = self._make()
        node._subscribers.add(self._emit)
        async with node:
            started.set_result(None)
            await self._stop.wait()
