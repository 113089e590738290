"""Calls the state machine of an `aio.Node`: `apply`, `restore` and `snapshot`.

The calls run one at a time, in a task of their own, so that Raft goes on while one of them waits.
The core limits the entries that it hands out and that are not applied yet to
`Config.max_committed_bytes_per_ready`. The others stay in the log.
"""

import asyncio
import logging
import time
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from dataclasses import dataclass
from inspect import isawaitable
from typing import Any

from .._errors import StoppedError
from .._functions import check_not_coroutine
from .._raftcore import (
    ConfChange,
    ConfChangeV2,
    Config,
    ConfState,
    Entries,
    Entry,
    RawNode,
    Snapshot,
    StorageApply,
)
from .._worker import WorkerStoppedError
from .compactor import Compactor
from .turns import Turns

_log = logging.getLogger("raftcore")

# The applier whose task runs the current code, or has started the task that runs it.
_RUNNING = ContextVar["Applier | None"]("running_applier", default=None)

# An `apply` that never awaits keeps the event loop from running. So after each `_SLICE_TICKS` of
# applying, the task sleeps for `_PAUSE_SECONDS`. A sleep of zero would run the loop only once, and
# a round of messages needs several runs.
_SLICE_TICKS = 0.25
_PAUSE_SECONDS = 0.001

# A callback counts as hung after this many election timeouts.
_HUNG_ELECTIONS = 20

_SHARING_ADVICE = (
    ". If the storage shares no database or other data with the callbacks, give it the attribute "
    "`shares_nothing = True`"
)


@dataclass(frozen=True, slots=True)
class Callbacks:
    """The functions of the application's state machine."""

    apply: Callable[[Entry], Any] | None
    restore: Callable[[Snapshot], Any] | None
    snapshot: Callable[[], Any] | None


@dataclass(frozen=True, slots=True)
class Owner:
    """The functions of the node that the applier works for."""

    raw: Callable[[], RawNode]
    on_change: Callable[[ConfState, ConfChange | ConfChangeV2, int], None]
    on_applied: Callable[[Entries, Mapping[int, object]], None]
    on_restored: Callable[[Snapshot], None]
    # Set if the storage may share something with the callbacks.
    turns: Turns | None


class Applier:
    """Applies committed entries and received snapshots in order, and takes snapshots."""

    def __init__(
        self,
        config: Config,
        tick_seconds: float,
        callbacks: Callbacks,
        owner: Owner,
        compactor: Compactor,
    ) -> None:
        self._id = config.id
        self._slice_seconds = _SLICE_TICKS * tick_seconds
        self._election_seconds = config.election_timeout_ticks * tick_seconds
        self._election_ticks = config.election_timeout_ticks
        self._callbacks = callbacks
        self._owner = owner
        self._compactor = compactor
        # None stands for a request to check whether a snapshot is due.
        self._queue: asyncio.Queue[StorageApply | Snapshot | None] = asyncio.Queue()
        self._skips = False
        self._slice_end = 0.0
        self._warns_of_blocking = False
        # The callbacks that were reported for holding up the storage.
        self._reported: set[str] = set()
        self._now = 0
        # The name of the suspended callback, if any, and the tick at which it began.
        self._suspended: tuple[str, int] | None = None
        # The index of the last entry that the state contains, and of the last one that is queued.
        self.applied = self.queued = config.applied
        # Whether `apply` is running or suspended. The state may then be ahead of `applied`.
        self.is_in_apply = False

    async def start(self, snapshot: Snapshot) -> None:
        """Restore the stored snapshot, unless the application's state is newer."""
        is_behind = snapshot.index > self.applied
        self.applied = self.queued = self._owner.raw().status().applied
        if is_behind and self._callbacks.restore is not None:
            await self._call("restore", self._callbacks.restore, snapshot)

    def add_entries(self, work: StorageApply) -> None:
        """Queue committed entries."""
        self.queued = work.entries[-1].index
        self._queue.put_nowait(work)

    def add_snapshot(self, snapshot: Snapshot) -> None:
        """Queue a snapshot from the leader, which is already stored."""
        self.queued = snapshot.index
        self._queue.put_nowait(snapshot)

    def tick(self) -> None:
        """Count a tick. Report a callback that hangs, and check now and then whether a snapshot is
        due, because a disk can fill up while no entry is committed."""
        was_hung = self.is_hung
        self._now += 1
        if self._suspended is not None and self.is_hung and not was_hung:
            text = "node %d: `%s` has not returned for %d election timeouts, and calls wait for it"
            _log.warning(text, self._id, self._suspended[0], _HUNG_ELECTIONS)
        if self._owner.turns is not None and self._owner.turns.tick() >= self._election_ticks:
            self._warn_of_waiting_storage()
        is_check_due = self._now % self._election_ticks == 0 and self._queue.empty()
        if is_check_due and self._callbacks.snapshot is not None:
            self._queue.put_nowait(None)

    def _warn_of_waiting_storage(self) -> None:
        if self._suspended is not None and (name := self._suspended[0]) not in self._reported:
            self._reported.add(name)
            text = "node %d: `%s` has held up the storage and the messages for an election timeout"
            _log.warning(text + _SHARING_ADVICE, self._id, name)

    @property
    def is_hung(self) -> bool:
        """Whether a callback has been waiting for a very long time."""
        limit_ticks = _HUNG_ELECTIONS * self._election_ticks
        return self._suspended is not None and self._now - self._suspended[1] >= limit_ticks

    @property
    def is_calling(self) -> bool:
        """Whether the current code is one of the callbacks, or was started by one."""
        return _RUNNING.get() is self

    async def skip_queued(self) -> None:
        """Drop the queued entries, which a snapshot from the leader contains, and wait for the
        running callback. That callback may use the log that the snapshot is about to replace."""
        self._skips = True
        await self._queue.join()
        self._skips = False

    async def run(self) -> None:
        """Work through the queue, forever."""
        # A slow `restore` at the start has done no harm, because the node was not running yet.
        self._warns_of_blocking = True
        _RUNNING.set(self)
        while True:
            is_idle = self._queue.empty()
            if is_idle and self._owner.turns is not None:
                self._owner.turns.after_callbacks()
            work = await self._queue.get()
            if is_idle:
                self._slice_end = time.monotonic() + self._slice_seconds
            if isinstance(work, StorageApply):
                await self._apply(work)
            elif isinstance(work, Snapshot):
                await self._restore(work)
            # Take snapshots only here, where the core knows that `applied` is applied. Until then
            # it may still read the entries that the compaction drops.
            if (snapshot := self._callbacks.snapshot) is not None:
                await self._snapshot_if_due(snapshot)
            self._queue.task_done()
            if not self._queue.empty():
                # Let the callers of this batch go on while no `apply` is suspended.
                await asyncio.sleep(0)

    async def _apply(self, work: StorageApply) -> None:
        entries = work.entries
        results: dict[int, object] = {}
        count = 0
        for entry in entries:
            if time.monotonic() > self._slice_end:
                await asyncio.sleep(_PAUSE_SECONDS)
                self._slice_end = time.monotonic() + self._slice_seconds
            if self._skips:
                break
            if (change := entry.conf_change()) is not None:
                if (result := self._apply_change(entry, change)) is None:
                    break
                results[entry.index] = result
            elif (data := entry.data) and self._callbacks.apply is not None:
                self._compactor.note_payload(len(data))
                results[entry.index] = await self._call("apply", self._callbacks.apply, entry)
                self.is_in_apply = False
            self.applied = entry.index
            count += 1
        # Tell the core before the callers: it refuses a membership change until it knows that the
        # previous one is applied.
        self._owner.raw().storage_response(work.reply)
        self._owner.on_applied(entries[:count], results)

    def _apply_change(self, entry: Entry, change: ConfChange | ConfChangeV2) -> object | None:
        """Apply a membership change. Return None if a snapshot from the leader has overtaken it."""
        raw = self._owner.raw()
        self._compactor.note_change(entry.index, raw.status().conf_state)
        applied = raw.apply_conf_change(entry)
        if applied.overtaken and raw.status().first_index > entry.index:
            # The core already has the snapshot's membership, and `skip_queued` is about to follow.
            self._skips = True
            return None
        self._owner.on_change(applied.conf_state, change, entry.index)
        return applied

    async def _restore(self, snapshot: Snapshot) -> None:
        if self._callbacks.restore is None:
            raise StoppedError("a snapshot was received, but the node has no restore function")
        await self._call("restore", self._callbacks.restore, snapshot)
        self.applied = snapshot.index
        self._owner.on_restored(snapshot)

    async def _snapshot_if_due(self, snapshot: Callable[[], Any]) -> None:
        members = self._compactor.members_if_due(self._owner.raw(), self.applied)
        if members is None:
            return
        try:
            data = await self._call("snapshot", snapshot)
            await self._compactor.store(self.applied, data, members)
        except WorkerStoppedError:
            raise
        except Exception:
            # Do not stop the node. The log still has the entries, and a fault of the callback would
            # stop all members at the same time.
            _log.exception("node %d: `snapshot` failed, so the log keeps growing", self._id)
            self._compactor.pause()

    async def _call(self, name: str, callback: Callable[..., Any], *arguments: object) -> Any:
        if self._owner.turns is not None:
            await self._owner.turns.before_callback()
        self.is_in_apply = name == "apply"
        began = time.monotonic()
        result = callback(*arguments)
        seconds = time.monotonic() - began
        if seconds > self._election_seconds and self._warns_of_blocking:
            self._warns_of_blocking = False
            _log.warning(
                "node %d: `%s` blocked the node for %.1f s, longer than an election timeout: make "
                "it `async def`, and pass the slow work to `asyncio.to_thread`%s",
                self._id,
                name,
                seconds,
                "" if self._owner.turns is None else _SHARING_ADVICE,
            )
        if not isawaitable(result):
            return result
        self._suspended = name, self._now
        try:
            result = await result
        finally:
            self._suspended = None
        check_not_coroutine(name, result, "add the missing `await`")
        return result
