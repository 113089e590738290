"""Many calls of one event loop on one socket. `calls.py` decides what follows a failed attempt."""

import asyncio
import copy
import itertools
import os
import time
from collections import OrderedDict
from typing import Any

from ..._errors import RaftError
from . import wire
from .calls import Call, Client
from .links import Link

# One timer serves all calls, because a timer for each would cost as much as the call.
TICK_SECONDS = 0.1
# How long a round of the loop may wait for the rest of large frames, on each socket.
_FOLLOW_SECONDS = 0.05

type Reply = asyncio.Future[Any]
# A call, its future and its weight.
type Entry = tuple[Call, Reply, int]


class Channel:
    """Borrows a socket of the client for as long as it has calls.

    A call is first queued, and is sent in the next batch that has room for it. Its future gets the
    reply, the exception that ended the attempt, or None if the owner takes no batches.
    """

    def __init__(self, client: Client, loop: asyncio.AbstractEventLoop) -> None:
        self._is_open = True
        self._client = client
        self._loop = loop
        self._link: Link = client.links.take()
        self._numbers = itertools.count()
        self._queued: OrderedDict[int, Entry] = OrderedDict()
        self._sent: dict[int, Entry] = {}
        # The weight of `_sent`. The owner ends a socket on which that exceeds `wire.WINDOW`.
        self._weight = 0
        # The numbers of abandoned calls that the owner has not been told of.
        self._abandoned: list[int] = []
        # The part of a frame that the socket has not taken, and the numbers of the frame's calls.
        self._rest = memoryview(b"")
        self._in_rest: list[int] = []
        self._asked_clock_at: float | None = None
        self._is_flush_due = False
        self._is_reusable = True
        self._has_ended = False
        self._timer = loop.call_later(TICK_SECONDS, self._on_tick)
        loop.add_reader(self._link.socket.fileno(), self._on_readable)

    def takes_calls(self) -> bool:
        return self._is_open and not self._is_inherited()

    def add(self, call: Call, weight: int) -> tuple[int, Reply]:
        """Return the call's number and its future."""
        number, reply = next(self._numbers), self._loop.create_future()
        self._queued[number] = call, reply, weight
        if number == 0:
            self._flush()
        elif not self._is_flush_due:
            self._is_flush_due = True
            self._loop.call_soon(self._flush)
        return number, reply

    def abandon(self, number: int) -> None:
        """Forget a call, and tell the owner at once, which drops it unless it has begun."""
        if self._is_inherited():
            return
        self._queued.pop(number, None)
        if sent := self._sent.pop(number, None):
            self._weight -= sent[2]
            self._abandoned.append(number)
            self._is_reusable = False  # Its reply may be on the way.
        self._flush()

    def _is_inherited(self) -> bool:
        """A forked child that goes on with the parent's event loop must leave its socket alone."""
        return self._link.process != os.getpid()

    def _on_readable(self, *, may_wait: bool = True) -> None:
        if self._is_inherited():
            # Both loops share their selector, so the socket stays in it while the parent lives.
            if os.getppid() != self._link.process:
                self._end(ConnectionError("the call belongs to a parent process that has ended"))
            return
        until = time.monotonic() + (_FOLLOW_SECONDS if may_wait else 0)
        try:
            if self._link.takes_batches:
                while (self._sent or self._queued) and (replies := self._receive(until)):
                    self._deliver(replies)
            elif self._link.is_greeted or self._link.receive_greeting():
                self._compare_clocks()
        except (OSError, RaftError) as error:
            self._end(error)
        except BaseException:
            self._end_interrupted()
            raise
        else:
            self._flush()

    def _receive(self, until: float) -> Any:
        """Follow a large frame until this time. With one buffer of the socket for each round of a
        busy loop, the calls behind that frame would time out."""
        while (message := self._link.receive()) is None and self._link.has_half_frame():
            if (left := until - time.monotonic()) <= 0:
                break
            self._link.poll(left * 1000)
        return message

    def _deliver(self, replies: tuple[Any, ...]) -> None:
        for number, outcome in replies:
            if sent := self._sent.pop(number, None):
                _, reply, weight = sent
                self._weight -= weight
                if not reply.done():
                    reply.set_result(outcome)

    def _compare_clocks(self) -> None:
        """Batches need an owner that can tell their age. One of 0.1.9 answers with an error."""
        if (reply := self._link.receive()) is not None and self._asked_clock_at is not None:
            self._link.takes_batches = wire.is_same_clock(reply, self._asked_clock_at)

    def _on_tick(self) -> None:
        self._timer = self._loop.call_later(TICK_SECONDS, self._on_tick)
        # The loop may have been blocked while the replies arrived.
        self._on_readable(may_wait=False)
        # A call that waits for its turn has no reply to wait for.
        grace = not self._sent
        late = [
            *(it for it in self._queued.items() if it[1][0].seconds_left(grace=grace) <= 0),
            *(it for it in self._sent.items() if it[1][0].seconds_left(grace=True) <= 0),
        ]
        for number, (call, reply, _) in late:
            has_no_turn = number in self._queued and not grace
            _settle(reply, call.without_turn() if has_no_turn else ConnectionError("timed out"))
        for number, _ in late:
            self.abandon(number)

    def _flush(self) -> None:
        """Send what the socket takes, and end the channel if no call is left."""
        self._is_flush_due = False
        if self._is_inherited():
            return
        if self._link.takes_batches is False or self._loop.is_closed():
            self._end(None)
        elif self._is_open and (self._queued or self._sent):
            try:
                self._write()
            except ConnectionError as error:
                self._stop_writing(error)
            except BaseException:
                self._end_interrupted()
                raise
        if not self._queued and not self._sent:
            self._end(None)

    def _write(self) -> None:
        was_waiting = bool(self._rest)
        while rest := self._rest or self._next_frame():
            self._rest = rest
            self._rest = self._link.send(rest)
            if self._rest:
                break
        if self._rest and not was_waiting:
            self._loop.add_writer(self._link.socket.fileno(), self._flush)
        elif was_waiting and not self._rest:
            self._loop.remove_writer(self._link.socket.fileno())

    def _next_frame(self) -> memoryview | None:
        now = time.monotonic()
        if not self._link.takes_batches:
            # This does not wait for the greeting: a full owner leaves time for one round trip.
            if self._asked_clock_at is not None:
                return None
            self._asked_clock_at = now
            return memoryview(wire.frame(wire.CLOCK_REQUEST))
        requests: dict[int, object] = {}
        while self._queued:
            number, queued = self._queued.popitem(last=False)
            call, reply, weight = queued
            if self._weight + weight > wire.WINDOW:
                self._queued[number] = queued
                self._queued.move_to_end(number, last=False)
                break
            if not reply.done():
                self._sent[number] = queued
                self._weight += weight
                call.in_doubt += 1
                # A late call has a negative timeout, which tells when its caller gives up.
                name, key, data, timeout, *index = call.request(now)
                requests[number] = name, key, data, min(timeout, call.deadline - now), *index
        if not requests and not self._abandoned:
            return None
        batch = now, requests, self._abandoned
        self._in_rest, self._abandoned = list(requests), []
        return memoryview(wire.frame(batch))

    def _stop_writing(self, error: OSError) -> None:
        """Fail the calls that cannot have arrived. A closing owner still answers the others."""
        self._is_open = self._is_reusable = False
        self._loop.remove_writer(self._link.socket.fileno())
        self._take_back_rest()
        self._fail(self._queued, error)

    def _take_back_rest(self) -> None:
        """The owner runs no call of a frame whose last byte was not sent."""
        for number in self._in_rest if self._rest else ():
            if sent := self._sent.pop(number, None):
                sent[0].in_doubt -= 1
                self._queued[number] = sent
        self._in_rest = []

    def _end_interrupted(self) -> None:
        """After an exception of a signal handler, it is unknown which bytes have moved."""
        self._in_rest = []
        self._end(ConnectionError("the worker was interrupted"))

    def _end(self, error: Exception | None) -> None:
        if self._has_ended:
            return
        self._has_ended, self._is_open = True, False
        self._timer.cancel()
        self._loop.remove_reader(self._link.socket.fileno())
        if self._rest:
            self._loop.remove_writer(self._link.socket.fileno())
        is_idle = self._is_reusable and not self._sent and self._link.takes_batches is not None
        if is_idle and error is None:
            self._client.links.give_back(self._link)
        else:
            self._link.close()
        self._take_back_rest()
        self._fail(self._queued, error)
        self._fail(self._sent, error)

    def _fail(self, calls: dict[int, Entry], error: Exception | None) -> None:
        if not self._loop.is_closed():
            for _, reply, _ in calls.values():
                _settle(reply, copy.copy(error))
        calls.clear()


def _settle(reply: Reply, outcome: object) -> None:
    if not reply.done():
        reply.set_result(outcome)
