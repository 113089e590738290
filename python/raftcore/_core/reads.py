"""Linearizable reads that wait for an answer, in batches.

Asking the leader costs a round of messages. One read request therefore serves all reads that
began before it, and while it is under way the reads that begin wait for the next one.
"""

from __future__ import annotations

import asyncio
import secrets
from collections import deque
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable

Batch = list[asyncio.Future[int]]


class Reads:
    """The pending reads of one node. Times are counted in the node's ticks.

    `send(context)` sends a read request; it may get lost. A request without an answer is repeated
    after `retry_ticks`. An answer that comes late still counts for every read before its request.
    """

    def __init__(self, send: Callable[[bytes], None], retry_ticks: int) -> None:
        self._send = send
        self._retry_ticks = retry_ticks
        # Answers to an earlier run of this node may still arrive, so its contexts must differ.
        self._prefix = secrets.token_bytes(16)
        self._last_request = 0
        self._last_request_tick = 0
        self._now = 0
        self._new: Batch = []
        # (number of the request, reads), by rising number.
        self._requested: deque[tuple[int, Batch]] = deque()
        # (index to apply first, reads)
        self._confirmed: list[tuple[int, Batch]] = []

    def add(self, read: asyncio.Future[int]) -> None:
        """Begin a read. Its result is the index at which the local state answers it."""
        self._new.append(read)
        if not self._requested:
            self.request()

    def request(self) -> None:
        """Send a read request for all reads that have no answer."""
        self._last_request += 1
        self._last_request_tick = self._now
        if self._new:
            self._requested.append((self._last_request, self._new))
            self._new = []
        self._send(self._prefix + self._last_request.to_bytes(8, "big"))

    def retry(self) -> None:
        """Send a new read request if one is pending: a change of leader loses requests."""
        if self._requested:
            self.request()

    def confirm(self, context: bytes, index: int) -> None:
        """Take the leader's answer to a read request."""
        number = int.from_bytes(context[16:], "big")
        if context[:16] != self._prefix or number > self._last_request:
            return
        while self._requested and self._requested[0][0] <= number:
            self._confirmed.append((index, self._requested.popleft()[1]))
        if self._new and not self._requested:
            self.request()

    def applied(self, index: int) -> None:
        """Finish the reads for which the local state is new enough."""
        pending: list[tuple[int, Batch]] = []
        for needed, reads in self._confirmed:
            if needed > index:
                pending.append((needed, reads))
                continue
            for read in reads:
                if not read.done():
                    read.set_result(needed)
        self._confirmed = pending

    def tick(self) -> None:
        """Repeat a lost request, as long as a caller waits for its answer."""
        self._now += 1
        if not self._requested or self._now - self._last_request_tick < self._retry_ticks:
            return
        # Reads wait without a limit, so those that were cancelled must not pile up.
        batches = ((number, _waiting(reads)) for number, reads in self._requested)
        self._requested = deque(batch for batch in batches if batch[1])
        self._new = _waiting(self._new)
        if self._requested or self._new:
            self.request()

    def fail_all(self, error: Callable[[], Exception]) -> None:
        """Fail every pending read."""
        for _, reads in self._requested:
            _fail(reads, error)
        for _, reads in self._confirmed:
            _fail(reads, error)
        _fail(self._new, error)
        self._requested.clear()
        self._confirmed.clear()
        self._new = []


def _waiting(reads: Batch) -> Batch:
    return [read for read in reads if not read.done()]


def _fail(reads: Batch, error: Callable[[], Exception]) -> None:
    for read in reads:
        if not read.done():
            read.set_exception(error())
            # A caller that stopped waiting is not reported by the event loop.
            read.exception()
