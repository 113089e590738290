"""The callers of an `aio.Node` that wait for their entries to be applied."""

import asyncio
from collections.abc import Buffer, Callable, Mapping
from typing import Any

from .._errors import OutcomeUnknown
from .._raftcore import Entries, Position
from .futures import fail


def not_empty(data: Buffer) -> Buffer:
    """Return a payload for `apply`. Raise ValueError if it is empty: in the log, it would look like
    a new leader's first entry, which `apply` does not get."""
    if not memoryview(data).nbytes:
        text = "a payload is empty, so `apply` would never get it: nothing was proposed"
        raise ValueError(f"{text}. In its place, send bytes that no other payload has")
    return data


class Proposals:
    """The pending proposals of one node."""

    def __init__(self) -> None:
        # The term of each proposal and its caller's future, by the index of its entry.
        self._pending: dict[int, tuple[int, asyncio.Future[Any]]] = {}

    def add(self, position: Position) -> asyncio.Future[Any]:
        """Return a future for the result of the entry at `position`."""
        future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        self._pending[position.index] = position.term, future
        return future

    def applied(self, entries: Entries, results: Mapping[int, object]) -> None:
        """Complete the proposals at the indexes of `entries`. `results` are by index."""
        if not self._pending:
            return
        for index, term, _, _ in entries.rows():
            if index not in self._pending:
                continue
            proposed_in, future = self._pending.pop(index)
            if proposed_in != term:
                fail(future, OutcomeUnknown("another leader's entry replaced the proposal"))
            elif not future.done():
                future.set_result(results.get(index))

    def fail_if(self, is_lost: Callable[[int, int], bool], reason: str) -> None:
        """Fail each proposal for which `is_lost(term, index)` is true with OutcomeUnknown."""
        lost = [index for index, (term, _) in self._pending.items() if is_lost(term, index)]
        for index in lost:
            fail(self._pending.pop(index)[1], OutcomeUnknown(reason))

    def fail_all(self, error: Callable[[], Exception]) -> None:
        """Fail every pending proposal."""
        for _, future in self._pending.values():
            fail(future, error())
        self._pending.clear()
