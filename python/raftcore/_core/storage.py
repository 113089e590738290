"""The `Storage` protocol, for applications that implement their own storage for a RawNode."""

from collections.abc import Iterable
from typing import Protocol, runtime_checkable

from .._raftcore import ConfState, Entry, HardState, Snapshot


@runtime_checkable
class Storage(Protocol):
    """The interface through which a node reads its stored log. The node never writes to it.

    The methods must return durable data, which may change only when the application persists a
    Ready or compacts the log. An exception from a method leaves the node unchanged, and reaches the
    node's caller as the `__cause__` of a StorageError. The node itself handles Compacted,
    Unavailable and SnapshotTemporarilyUnavailable. A method must not call back into the node.

    `raftcore.testing.check_storage` tests your implementation.
    """

    def initial_state(self) -> tuple[HardState, ConfState]:
        """Return the last stored hard state and membership."""
        ...

    def entries(self, low: int, high: int, max_bytes: int) -> Iterable[Entry]:
        """Return the entries in [low, high). Limit their total encoded size to `max_bytes`, but
        always return at least one entry.

        Raise Compacted when low is below the first index, Unavailable when high is beyond the
        last index plus one.
        """
        ...

    def term(self, index: int) -> int:
        """Return the term of the entry at an index in [first_index() - 1, last_index()]."""
        ...

    def first_index(self) -> int:
        """Return the first entry's index, or the snapshot's index + 1 if the log is empty."""
        ...

    def last_index(self) -> int:
        """Return the index of the last entry, or the snapshot's index if the log is empty."""
        ...

    def snapshot(self) -> Snapshot:
        """Return the latest snapshot. The leader sends it to a member that needs entries which were
        already compacted.

        Raise SnapshotTemporarilyUnavailable while the snapshot is being created.
        """
        ...


Storage.__module__ = "raftcore"
