"""Decides when an `aio.Node` takes a snapshot, stores the snapshot, and shortens the log."""

import asyncio
import contextlib
import logging
from collections.abc import Buffer
from concurrent.futures import Future

from .._errors import SnapshotOutOfDate
from .._raftcore import (
    AppliedConfChange,
    Config,
    ConfState,
    DurableStorage,
    Entry,
    RawNode,
    Snapshot,
)
from .._worker import Worker
from .node_log import NodeLog

_log = logging.getLogger("raftcore")

# After a snapshot that failed, or that left the disk full, the next one waits for this many
# election timeouts, or until the disk's state changes.
_PAUSE_ELECTIONS = 10

# For `snapshot_entries`, an entry counts once more for each time that it has this size.
_ENTRY_BYTES = 4096


class Compactor:
    """The snapshots that one node takes of its own state."""

    def __init__(self, config: Config, log: NodeLog, snapshot_entries: int) -> None:
        self._config = config
        self._log = log
        self._snapshot_entries = snapshot_entries
        # Snapshots have their own thread, so that a large one does not delay the log's writes.
        self._thread = Worker(f"{config.id}-snapshots", self)
        self._call: Future[None] | None = None
        self._paused_ticks = 0
        self._was_space_short = False
        self._has_warned = False
        # The index and the members of the stored snapshot.
        self._index = 0
        self._members: set[int] = set()
        # What the large entries since that snapshot count in addition to their number.
        self._extra_entries = 0
        # `_started_at` is the applied index at startup. `_changes` holds a pair for each later
        # membership change: (its log index, the previous membership).
        self._started_at = 0
        self._changes: list[tuple[int, ConfState]] = []

    def start(self, snapshot: Snapshot, applied: int) -> None:
        """Record the stored snapshot and the applied index at startup."""
        self._started_at = applied
        self.note_snapshot(snapshot.index, snapshot.conf_state)

    def note_snapshot(self, index: int, members: ConfState) -> None:
        """Record that a snapshot was stored."""
        self._index = index
        self._members = _ids(members)
        self._extra_entries = 0
        self._changes = [change for change in self._changes if change[0] > index]

    def note_payload(self, size: int) -> None:
        """Record the size of an applied payload."""
        self._extra_entries += size // _ENTRY_BYTES

    def note_change(self, index: int, before: ConfState) -> None:
        """Record `before`, the membership in effect before the change at `index`. It is needed if a
        snapshot is later created at an index before that change."""
        self._changes.append((index, before))

    # Snapshots from the `snapshot` callback.

    def members_if_due(self, raw: RawNode, applied: int) -> ConfState | None:
        """Return the membership for a snapshot at `applied`, or None if no snapshot is due."""
        is_space_short = self._log.is_space_short
        if is_space_short != self._was_space_short:
            self._paused_ticks = 0
        if self._paused_ticks > 0 or applied <= self._index:
            return None
        present = _membership(raw, applied)
        if present.overtaken or not present.conf_state.voters:
            # The node does not know the membership at `applied`.
            return None
        has_grown = applied - self._index + self._extra_entries >= self._snapshot_entries
        # A new member needs a snapshot once the log is compacted, and ignores one that does not
        # list it. Every member takes that snapshot, because any of them can become the leader.
        lacks_member = not _ids(present.conf_state) <= self._members
        is_needed = lacks_member and self._log.read.first_index() > 1
        return present.conf_state if has_grown or is_needed or is_space_short else None

    async def store(self, index: int, data: Buffer, members: ConfState) -> None:
        """Store a snapshot, and drop the entries that it covers, except for the latest ones. Those
        save a member that lags slightly from needing the snapshot."""
        storage = self._log.read

        def write() -> None:
            # The application may have stored a snapshot at this index itself.
            with contextlib.suppress(SnapshotOutOfDate):
                storage.create_snapshot(index, data, members)
            kept = min(self._snapshot_entries, index + 1 - storage.first_index()) // 2
            self._drop_entries(index if self._log.is_space_short else index - kept)
            if isinstance(storage, DurableStorage):
                storage.folder.sync()

        if isinstance(storage, DurableStorage):
            self._call = self._thread.submit(write)
            await asyncio.wrap_future(self._call)
        else:
            write()
        self.note_snapshot(index, members)
        if self._log.is_space_short:
            self.pause()

    def pause(self) -> None:
        """Take no snapshot for a while."""
        self._was_space_short = self._log.is_space_short
        self._paused_ticks = _PAUSE_ELECTIONS * self._config.election_timeout_ticks

    def tick(self) -> None:
        """Count a tick."""
        self._paused_ticks = max(self._paused_ticks - 1, 0)

    @property
    def pending_call(self) -> Future[None] | None:
        """The unfinished write of a snapshot, if any."""
        return None if self._call is None or self._call.done() else self._call

    def start_thread(self) -> None:
        """Start the thread, if `store` needs it. By the first snapshot, Python may refuse that."""
        if isinstance(self._log.read, DurableStorage):
            self._thread.start()

    def stop_thread(self) -> None:
        """Let the thread exit after its current call."""
        self._thread.stop()

    # Snapshots from `Node.compact`.

    def compact(self, raw: RawNode, index: int, data: Buffer, keep: int) -> Snapshot:
        """Store a snapshot at `index`, with the membership as of that index, and drop the log up to
        `index - keep`."""
        present = _membership(raw, index)
        later = (before for at, before in self._changes if at > index)
        snapshot = self._log.read.create_snapshot(index, data, next(later, present.conf_state))
        self.note_snapshot(index, snapshot.conf_state)
        is_unsure = present.overtaken
        if index < self._started_at:
            unseen = self._log.read.entries(index + 1, self._started_at + 1)
            is_unsure = any(entry.conf_change() is not None for entry in unseen)
        if is_unsure:
            _log.warning(
                "node %d: the snapshot at index %d may contain a later membership change: "
                "take a new snapshot at the applied index",
                self._config.id,
                index,
            )
        self._drop_entries(index - keep)
        return snapshot

    def warn_of_later_state(self, index: int) -> None:
        """Warn once that `compact` was called when the state may have been ahead of `index`."""
        if not self._has_warned:
            self._has_warned = True
            _log.warning(
                "node %d: `compact` got index %d after `apply` had begun a later entry. If the "
                "data contains that entry, a member that restores it applies the entry twice: "
                "give the node a `snapshot` callback instead of calling `compact`",
                self._config.id,
                index,
            )

    def _drop_entries(self, last: int) -> None:
        if last >= self._log.read.first_index():
            self._log.read.compact(last)


def _membership(raw: RawNode, index: int) -> AppliedConfChange:
    """Return the node's membership, and as `overtaken` whether it came from a snapshot or a storage
    that is ahead of `index`. Applying a normal entry as a change only reports these two."""
    return raw.apply_conf_change(Entry(0, index + 1))


def _ids(members: ConfState) -> set[int]:
    return {*members.voters, *members.voters_outgoing, *members.learners}
