"""The clients' requests that wait for an answer.

A write waits until the log entry with its serial number is applied on this node. A read waits until
the leader confirms a read index and this node has applied that index. Reads that arrive while a
read index request is in flight share the next request. A thousand reads thus cost one round of
heartbeats.
"""

import asyncio
import random
from collections import deque
from dataclasses import dataclass

from aiohttp import web

lazy from node import Node

ASK_AGAIN_TICKS = 3
BODY_SECONDS = 120.0  # time limit for receiving a request body; snapshots take the longest


async def read_body(request: web.Request) -> bytes:
    """Read a body, but not for longer than BODY_SECONDS."""
    try:
        async with asyncio.timeout(BODY_SECONDS):
            return await request.read()
    except TimeoutError:
        raise web.HTTPRequestTimeout from None


class Refused(Exception):
    """A failed request: its HTTP status, the reason, and extra headers."""

    def __init__(self, status: int, why: str, headers: dict[str, str] | None = None) -> None:
        super().__init__(why)
        self.status = status
        self.headers = headers or {}


def not_now(why: str, outcome: str = "") -> Refused:
    """Build a 503 response. For a write, `outcome` is "refused" or "unknown"."""
    return Refused(503, why, {"Raft-Outcome": outcome} if outcome else {})


def unknown(why: str) -> Refused:
    return not_now(f"outcome unknown: {why}", "unknown")


@dataclass(slots=True)
class WaitingWrite:
    """A write or membership change that is waiting for its log entry to be applied."""

    answer: asyncio.Future[int]
    term: int  # the term in which the write was proposed
    entry: bytes  # the entry to propose again, or empty if the write must not be retried


@dataclass(slots=True, eq=False)
class WaitingRead:
    """A read that waits for its read index, and then for that index to be applied."""

    answer: asyncio.Future[None]
    request: int
    index: int | None = None


class Requests:
    """The pending requests, in order of arrival."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.writes: dict[int, WaitingWrite] = {}
        self.reads: deque[WaitingRead] = deque()
        # Start both counters at random values, so that numbers from before a restart are not
        # reused: see PROTOCOL.md. Read request numbers are compared with < and >, so they must not
        # wrap.
        chance = random.SystemRandom()
        self.serial = chance.getrandbits(64)
        self.next_request = chance.getrandbits(63)
        self.asked = 0  # the number of the last read index request sent
        self.asking = False  # the last read request has no response yet
        self.asked_ticks_ago = 0

    def full(self) -> bool:
        return len(self.writes) + len(self.reads) >= self.node.options.max_pending

    def next_serial(self) -> int:
        self.serial = (self.serial + 1) % 2**64
        return self.serial

    # Writes.

    async def await_write(self, serial: int, entry: bytes = b"") -> int:
        """Wait until this node applies the entry with this serial number, and return its index.

        If `entry` is given, it is proposed again after a leader change. Pass it only for a write
        with a request id, because any other write could then be applied twice.
        """
        answer: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        self.writes[serial] = WaitingWrite(answer, self.node.term, entry)
        timeout = self.node.options.timeout_ms
        try:
            async with asyncio.timeout(timeout / 1000):
                return await answer
        except TimeoutError as error:
            reason = self.node.unavailable()
            why = f"not applied within {timeout} ms"
            raise unknown(f"{why}: {reason}" if reason else why) from error
        finally:
            self.writes.pop(serial, None)

    def write_applied(self, serial: int, index: int) -> None:
        write = self.writes.pop(serial, None)
        if write is not None and not write.answer.done():
            write.answer.set_result(index)

    def new_leader(self) -> None:
        """Propose again each pending write that has a request id, because the previous leader may
        have lost it."""
        for write in self.writes.values():
            if write.entry and self.node.forward(write.entry):
                write.term = self.node.term

    def term_applied(self, term: int) -> None:
        """Fail the pending writes from terms before `term`. Call this when an entry of `term` is
        applied. By then, all committed entries of earlier terms have been applied. A write from
        such a term that is still pending may have been lost, so its outcome is reported as
        unknown."""
        for write in self.writes.values():
            if write.term < term and not write.answer.done():
                why = "the leader changed, the write may be lost with the old one"
                write.answer.set_exception(unknown(why))

    # Reads.

    def ask(self) -> None:
        """Send a read index request. The request may be lost in a leader change, so a new one is
        sent after a while. The response to the new request confirms all earlier reads."""
        self.asked = self.next_request
        self.next_request += 1
        self.asked_ticks_ago = 0
        self.asking = True
        self.node.read_index(self.asked.to_bytes(8, "big"))

    async def await_read(self) -> None:
        """Wait until the leader has confirmed an index, and that index is applied here."""
        read = WaitingRead(asyncio.get_running_loop().create_future(), self.next_request)
        self.reads.append(read)
        if not self.asking:
            self.ask()
        timeout = self.node.options.timeout_ms
        try:
            async with asyncio.timeout(timeout / 1000):
                await read.answer
        except TimeoutError as error:
            self.reads.remove(read)
            raise not_now(f"no leader confirmed the read within {timeout} ms") from error

    def read_confirmed(self, context: bytes, index: int) -> None:
        number = int.from_bytes(context, "big")
        if number > self.asked:
            # This response is for a request from before this node's restart.
            return
        for read in self.reads:
            if read.index is None and read.request <= number:
                read.index = index
        if number == self.asked:
            self.asking = False
        if not self.asking and any(read.index is None for read in self.reads):
            self.ask()

    def applied(self, index: int) -> None:
        """Answer the reads that wait for this index or a lower one, which is now applied."""
        while self.reads and (seen := self.reads[0].index) is not None and seen <= index:
            answer = self.reads.popleft().answer
            if not answer.done():
                answer.set_result(None)

    # The methods below retry read index requests, and answer pending requests at shutdown.

    def tick(self) -> None:
        self.asked_ticks_ago += 1
        if self.asking and self.asked_ticks_ago >= ASK_AGAIN_TICKS:
            self.asking = False
            if any(read.index is None for read in self.reads):
                self.ask()

    def answer_all(self, why: str) -> None:
        """Answer all pending requests, because the process stops."""
        for write in self.writes.values():
            if not write.answer.done():
                write.answer.set_exception(unknown(why))
        while self.reads:
            answer = self.reads.popleft().answer
            if not answer.done():
                answer.set_exception(not_now(why))
