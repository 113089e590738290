"""The log of an `aio.Node`, and the worker thread that does its disk I/O."""

import asyncio
import contextlib
import errno
import logging
from collections.abc import Callable
from concurrent.futures import Future
from types import MethodType
from typing import Any, Protocol, cast, runtime_checkable

from .._enums import FolderErrorReason
from .._errors import ConfigError, FolderError, StoppedError
from .._functions import check_finished, check_not_async, check_not_generator
from .._raftcore import (
    Config,
    DurableStorage,
    MemoryStorage,
    Message,
    RawNode,
    Ready,
    Snapshot,
)
from .._worker import Worker
from .turns import Turns

_log = logging.getLogger("raftcore")

_FULL_DISK_SECONDS = 1.0

_BLOCKING_CURE = (
    "use `def`, and finish the work before you return, for example with "
    "`asyncio.run_coroutine_threadsafe(coroutine, loop).result()`"
)


@runtime_checkable
class Storage(Protocol):
    """The interface for implementing your own log storage for `aio.Node`. One worker thread calls
    its methods, one at a time, and never while a callback of the node runs or is suspended.

    The methods must finish their work before they return. The node refuses `async def`, `yield`,
    and a result that is an awaitable or a pending future, with TypeError.

    If the storage shares no connection, database or other data with the callbacks, give it the
    attribute `shares_nothing = True`. `persist` and the callbacks then do not wait for each other.

    Most applications need not implement this protocol: DurableStorage keeps the log on disk, and
    MemoryStorage keeps it in memory.
    """

    def load(self) -> MemoryStorage:
        """Return the stored log as a MemoryStorage. Called once, before the node starts.

        Your storage must compact its own log, or that log grows without limit. The node puts its
        own snapshots only in the returned MemoryStorage, and drops old entries there. So keep a
        reference to that object, and look at its snapshot in `persist`. If that snapshot is newer
        than yours, store it and delete the entries that it covers.
        """
        ...

    def persist(self, ready: Ready) -> None:
        """Write `ready.snapshot`, `ready.entries` and `ready.hard_state`, atomically.

        If `ready.must_sync` is set, sync before returning. An exception stops the node.
        """
        ...


def _outcome(result: object) -> object:
    """Return the result of a finished future, or raise its exception. Return other values as they
    are."""
    future = cast("Future[object]", result)
    is_done = isinstance(result, Future | asyncio.Future) and future.done()
    return _outcome(future.result()) if is_done else future


def _shares_nothing(storage: Any) -> bool:
    # The attribute is no member of the protocol, because every storage would then need it.
    try:
        return storage.shares_nothing is True
    except Exception:  # A storage's `__getattr__` may raise anything, such as KeyError.
        return False


def _is_retryable(error: FolderError) -> bool:
    """Whether the error is worth a retry: the disk is full, or the process is out of file
    descriptors or memory."""
    cause = error.__cause__
    return error.reason is FolderErrorReason.FULL or (
        error.reason is FolderErrorReason.IO
        and isinstance(cause, OSError)
        and cause.errno in (errno.EMFILE, errno.ENFILE, errno.ENOMEM)
    )


class NodeLog:
    """The log of one node. It is kept in a MemoryStorage, in a DurableStorage, or in both memory
    and the application's own `Storage`.

    Its calls that may wait for a disk run sequentially in one worker thread.
    """

    def __init__(
        self, config: Config, storage: Storage | MemoryStorage | DurableStorage, tick_seconds: float
    ) -> None:
        self._config = config
        self._own: Storage | None = None
        self._read: MemoryStorage | DurableStorage | None = None
        if isinstance(storage, MemoryStorage | DurableStorage):
            self._read = storage
        else:
            self._own = storage
            # Other callables, such as adapters and mocks, are judged by their result.
            if isinstance(storage.persist, MethodType):
                check_not_async("the storage's `persist`", storage.persist, _BLOCKING_CURE)
                check_not_generator("the storage's `persist`", storage.persist)
        may_share = self._own is not None and not _shares_nothing(storage)
        self.turns = Turns(tick_seconds) if may_share else None
        self._folder = storage.folder if isinstance(storage, DurableStorage) else None
        self._thread = Worker(f"{config.id}-log", self)
        # The worker thread's current storage call, and the tick at which it began. A write that
        # waits for disk space counts as one call across its retries.
        self._call: Future[Any] | None = None
        self._waits_for_space = False
        self._has_fetch_failed = False
        self._began = 0
        self._now = 0

    @property
    def read(self) -> MemoryStorage | DurableStorage:
        """The storage that the node reads from."""
        if self._read is None:
            raise StoppedError("the node is not started")
        return self._read

    async def open(self, *, restores: bool, recover_lost_quorum: bool) -> tuple[RawNode, Snapshot]:
        """Create a node from the stored state, and return it with the stored snapshot.

        If `restores` is true, the caller restores the application from the stored snapshot, so the
        node delivers only the entries after that snapshot. A snapshot without data that ends where
        the log begins needs no restoring: that is how a first start can give the membership.
        """
        if not isinstance(self._read, MemoryStorage):
            self._thread.start()
        if self._own is not None:
            loaded = await self._in_thread(self._own.load)
            check_finished("the storage's `load`", loaded, _BLOCKING_CURE)
            self._read = loaded

        def make() -> tuple[RawNode, Snapshot]:
            snapshot, config = self.read.snapshot(), self._config
            is_initial = not snapshot.data and snapshot.index == self.read.first_index() - 1
            is_restored = restores or (is_initial and config.applied == 0)
            if is_restored and snapshot.index > config.applied:
                config = config.replace(applied=snapshot.index)
            try:
                raw = RawNode(config, self.read)
            except ConfigError as error:
                if config.applied == 0 and snapshot.index > 0:
                    error.add_note("With a `restore` callback, the node restores the snapshot.")
                raise
            if recover_lost_quorum:
                raw.recover_lost_quorum()
            return raw, snapshot

        return await self._in_thread(make) if self._folder is not None else make()

    async def next_ready(self, raw: RawNode) -> Ready | None:
        """Return the node's next Ready, after reading any entries that it needs from the disk."""
        while True:
            has_failed = raw.needs_fetch() and not await self._fetch(raw)
            ready = raw.ready(wait=False)
            if ready is not None or has_failed or not raw.needs_fetch():
                return ready

    async def _fetch(self, raw: RawNode) -> bool:
        """Read the entries that the node needs. Return False if no file descriptor is left for
        that. The node then asks again after its next tick."""
        try:
            await self._in_thread(raw.fetch)
        except FolderError as error:
            if not _is_retryable(error):
                raise
            if not self._has_fetch_failed:
                _log.error("node %d: waits until it can open files: %s", self._config.id, error)
            self._has_fetch_failed = True
        else:
            self._has_fetch_failed = False
        return not self._has_fetch_failed

    async def persist(self, ready: Ready) -> None:
        """Persist a Ready. Wait and retry while disk space or file descriptors are exhausted."""
        if not ready.entries and ready.hard_state is None and ready.snapshot is None:
            return
        if self._own is not None:
            async with self.turns or contextlib.nullcontext():
                result = await self._in_thread(self._own.persist, ready)
            check_finished("the storage's `persist`", _outcome(result), _BLOCKING_CURE)
        log, folder = self.read, self._folder
        if not isinstance(log, DurableStorage) or folder is None or not ready.must_sync:
            log.persist(ready)
            return
        is_written = False

        def write_and_sync() -> None:
            nonlocal is_written
            if not is_written:
                log.write(ready)
                is_written = True
            folder.sync()

        while True:
            try:
                await self._in_thread(write_and_sync)
            except FolderError as error:
                if not _is_retryable(error):
                    raise
                if not self._waits_for_space:
                    is_full = error.reason is FolderErrorReason.FULL
                    what = "the disk has space" if is_full else "it can create files"
                    _log.error("node %d: waits until %s: %s", self._config.id, what, error)
                self._waits_for_space = True
                await asyncio.sleep(_FULL_DISK_SECONDS)
            else:
                self._waits_for_space = False
                return

    async def encode_snapshot(self, message: Message) -> bytes:
        """Encode a snapshot message, replacing its reference to a snapshot file with the contents
        of that file."""
        log, snapshot = self.read, message.snapshot
        if not isinstance(log, DurableStorage) or snapshot is None:
            return message.encode()

        def read() -> bytes:
            with log.open_snapshot(snapshot) as file:
                data = file.read()
            whole = Snapshot(snapshot.index, snapshot.term, snapshot.conf_state, data)
            return message.with_snapshot(whole).encode()

        result: bytes = await self._in_thread(read)
        return result

    @property
    def is_space_short(self) -> bool:
        """Whether the log must not grow, because the disk is almost full."""
        return self._folder is not None and self._folder.is_space_short

    def tick(self, limit_ticks: int) -> bool:
        """Count a tick, and return whether the current storage call has taken `limit_ticks` or
        longer."""
        self._now += 1
        if self._waits_for_space or self.pending_call is not None:
            return self._now - self._began >= limit_ticks
        is_due = self._now % self._config.election_timeout_ticks == 0
        if is_due and self._folder is not None and self.is_space_short:
            # Disk space was low at the last sync. Only a sync measures the free space, so start
            # one to find out whether space has been freed.
            self._submit(self._folder.sync)
        return False

    @property
    def pending_call(self) -> Future[Any] | None:
        """The worker thread's unfinished call, if any."""
        return None if self._call is None or self._call.done() else self._call

    def stop_thread(self) -> None:
        """Let the worker thread exit after its current call."""
        self._thread.stop()

    def _submit(self, call: Callable[..., Any], *arguments: object) -> Future[Any]:
        if not self._waits_for_space:
            self._began = self._now
        self._call = self._thread.submit(call, *arguments)
        return self._call

    async def _in_thread(self, call: Callable[..., Any], *arguments: object) -> Any:
        """Run `call` in the worker thread and await its result. Cancelling the awaiting task does
        not interrupt `call`."""
        return await asyncio.wrap_future(self._submit(call, *arguments))
