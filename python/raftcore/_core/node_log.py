"""The log of an `aio.Node`, and the worker thread that does its disk I/O."""

from __future__ import annotations

import asyncio
import errno
import logging
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TYPE_CHECKING, Any, Protocol, runtime_checkable

from .._enums import FolderErrorReason
from .._errors import FolderError, StoppedError
from .._raftcore import (
    Config,
    ConfState,
    DurableStorage,
    MemoryStorage,
    Message,
    RawNode,
    Ready,
    Snapshot,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from typing_extensions import Buffer

_log = logging.getLogger("raftcore")

_FULL_DISK_SECONDS = 1.0


@runtime_checkable
class Storage(Protocol):
    """Your own log for `aio.Node`. One worker thread calls its methods, one at a time.

    Most programs do not need this: a DurableStorage keeps the log on disk, a MemoryStorage in
    memory.
    """

    def load(self) -> MemoryStorage:
        """Return the stored log as a MemoryStorage. Called once, before the node starts.

        `Node.compact` changes only the returned MemoryStorage. Keep it, and in `persist` store its
        snapshot when that is newer than yours: otherwise your log grows without a limit.
        """
        ...

    def persist(self, ready: Ready) -> None:
        """Write `ready.snapshot`, `ready.entries` and `ready.hard_state`, atomically.

        If `ready.must_sync` is set, sync before returning. An exception stops the node.
        """
        ...


def _is_retryable(error: FolderError) -> bool:
    """Whether the disk is full, or the process is out of file descriptors or memory."""
    cause = error.__cause__
    return error.reason is FolderErrorReason.FULL or (
        error.reason is FolderErrorReason.IO
        and isinstance(cause, OSError)
        and cause.errno in (errno.EMFILE, errno.ENFILE, errno.ENOMEM)
    )


class NodeLog:
    """The log of one node: in memory, on disk, or in memory and in the program's `Storage`.

    All calls that may wait for a disk run sequentially in one worker thread.
    """

    def __init__(self, config: Config, storage: Storage | MemoryStorage | DurableStorage) -> None:
        self._config = config
        self._own: Storage | None = None
        self._read: MemoryStorage | DurableStorage | None = None
        if isinstance(storage, MemoryStorage | DurableStorage):
            self._read = storage
        else:
            self._own = storage
        self._folder = storage.folder if isinstance(storage, DurableStorage) else None
        self._thread = ThreadPoolExecutor(1, f"raftcore-{config.id}")
        # The worker thread's current storage call, and the tick at which it began. A write that
        # waits for disk space counts as one call across its retries.
        self._call: Future[Any] | None = None
        self._waits_for_space = False
        self._began = 0
        self._now = 0
        # The applied index at startup; and for each later membership change, its index and the
        # membership before that change.
        self._started_at = 0
        self._changes: list[tuple[int, ConfState]] = []

    @property
    def read(self) -> MemoryStorage | DurableStorage:
        """The storage that the node reads from."""
        if self._read is None:
            raise StoppedError("the node is not started")
        return self._read

    async def open(self, *, restores: bool, recover_lost_quorum: bool) -> tuple[RawNode, Snapshot]:
        """Create a node from the stored state, and return it with the stored snapshot.

        With `restores`, the application is restored from that snapshot, and gets only later
        entries.
        """
        if self._own is not None:
            self._read = await self._in_thread(self._own.load)

        def make() -> tuple[RawNode, Snapshot]:
            snapshot, config = self.read.snapshot(), self._config
            if restores and snapshot.index > config.applied:
                config = config.replace(applied=snapshot.index)
            raw = RawNode(config, self.read)
            self._started_at = config.applied
            if recover_lost_quorum:
                raw.recover_lost_quorum()
            return raw, snapshot

        return await self._in_thread(make) if self._folder is not None else make()

    async def next_ready(self, raw: RawNode) -> Ready | None:
        """Return the node's next Ready, after reading any entries that it needs from the disk."""
        while True:
            if raw.needs_fetch():
                await self._in_thread(raw.fetch)
            ready = raw.ready(wait=False)
            if ready is not None or not raw.needs_fetch():
                return ready

    async def persist(self, ready: Ready) -> None:
        """Persist a Ready. Wait and retry while disk space or file descriptors are exhausted."""
        if self._own is not None:
            await self._in_thread(self._own.persist, ready)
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

    def note_change(self, index: int, before: ConfState) -> None:
        """Remember the membership before a change, for a snapshot of an earlier state."""
        self._changes.append((index, before))

    def create_snapshot(self, index: int, data: Buffer, present: ConfState) -> Snapshot:
        """Store a snapshot with the membership at `index`, not necessarily the current one."""
        later = [change for change in self._changes if change[0] > index]
        snapshot = self.read.create_snapshot(index, data, later[0][1] if later else present)
        self._changes = later
        if index < self._started_at:
            unseen = self.read.entries(index + 1, self._started_at + 1)
            if any(entry.conf_change() is not None for entry in unseen):
                _log.warning(
                    "node %d: the snapshot at index %d may contain a later membership change: "
                    "make one at the applied index",
                    self._config.id,
                    index,
                )
        return snapshot

    async def encode_snapshot(self, message: Message) -> bytes:
        """Encode a message with the contents of its snapshot, not with a reference to them."""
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
        """Count a tick, and return whether the current storage call exceeds `limit_ticks`."""
        self._now += 1
        if self._waits_for_space or self.pending_call is not None:
            return self._now - self._began >= limit_ticks
        is_due = self._now % self._config.election_timeout_ticks == 0
        if is_due and self._folder is not None and self.is_space_short:
            # A sync rechecks the free disk space.
            self._submit(self._folder.sync)
        return False

    @property
    def pending_call(self) -> Future[Any] | None:
        """The worker thread's unfinished call, if any."""
        return None if self._call is None or self._call.done() else self._call

    def stop_thread(self) -> None:
        """Let the worker thread exit after its current call."""
        self._thread.shutdown(wait=False)

    def _submit(self, call: Callable[..., Any], *arguments: object) -> Future[Any]:
        if not self._waits_for_space:
            self._began = self._now
        self._call = self._thread.submit(call, *arguments)
        return self._call

    async def _in_thread(self, call: Callable[..., Any], *arguments: object) -> Any:
        """Run `call` in the worker thread. Cancelling the task stops the wait, not `call`."""
        return await asyncio.wrap_future(self._submit(call, *arguments))
