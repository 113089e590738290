"""Batches the linearizable reads of an `aio.Node`.

Each ReadIndex request costs a round of messages. One request therefore serves all reads that began
before it. Reads that begin while a request is in flight wait for the next request.
"""

import asyncio
import secrets
from collections import deque
from collections.abc import Callable

from .futures import fail

Batch = list[asyncio.Future[int]]


class Reads:
    """The pending reads of one node. Times are counted in the node's ticks.

    `send(context)` sends a read request, which may get lost. A request without a response is
    retried after `retry_ticks`. The response to the original request may still arrive after the
    retry. Such a response confirms only the reads that began before the original request was sent.
    """

    def __init__(self, send: Callable[[bytes], None], retry_ticks: int) -> None:
        self._send = send
        self._retry_ticks = retry_ticks
        # Each read request is identified by its context bytes. Start them with a random prefix, so
        # that a late response from before a restart cannot match a new request.
        self._prefix = secrets.token_bytes(16)
        self._last_request = 0
        self._last_request_tick = 0
        self._now = 0
        self._new: Batch = []
        # Reads that wait for a response, as (request number, reads), in ascending order.
        self._requested: deque[tuple[int, Batch]] = deque()
        # Confirmed reads that wait for their index to be applied, as (index, reads).
        self._confirmed: list[tuple[int, Batch]] = []

    def add(self, read: asyncio.Future[int]) -> None:
        """Add a read. Its future resolves to the read index once that index is applied."""
        self._new.append(read)
        if not self._requested:
            self.request()

    def request(self) -> None:
        """Send a read request for all unconfirmed reads."""
        self._last_request += 1
        self._last_request_tick = self._now
        if self._new:
            self._requested.append((self._last_request, self._new))
            self._new = []
        self._send(self._prefix + self._last_request.to_bytes(8, "big"))

    def retry(self) -> None:
        """Resend the read request if any read is still unconfirmed, because a leader change loses
        requests."""
        if self._requested:
            self.request()

    def confirm(self, context: bytes, index: int) -> None:
        """Handle the leader's response to a read request."""
        number = int.from_bytes(context[16:], "big")
        if context[:16] != self._prefix or number > self._last_request:
            return
        while self._requested and self._requested[0][0] <= number:
            self._confirmed.append((index, self._requested.popleft()[1]))
        if self._new and not self._requested:
            self.request()

    def applied(self, index: int) -> None:
        """Complete the reads whose read index is now applied."""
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
        """Count a tick. If the read request has timed out and a caller is still waiting, resend the
        request."""
        self._now += 1
        if not self._requested or self._now - self._last_request_tick < self._retry_ticks:
            return
        # Reads have no timeout, so drop the cancelled ones to keep them from piling up.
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
        fail(read, error())
