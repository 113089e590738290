"""The owner's side of one socket: its frames, its calls in progress, and their replies."""

import selectors
import socket
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from ..._errors import DecodeError
from ..native import _receive_into, _send
from . import sockets, wire
from .requests import Job, Requests

# The weight of the calls in progress on all sockets. Beyond it, each socket runs one at a time.
MAX_WEIGHT = 32 * wire.WINDOW


@dataclass
class Peers:
    """What all sockets of the process have in common."""

    selector: selectors.BaseSelector
    all: set[Peer] = field(default_factory=set["Peer"])
    #: The sockets that need a call of `advance`.
    changed: set[Peer] = field(default_factory=set["Peer"])
    #: The weight of the calls in progress.
    weight: int = 0


class Peer:
    """Never blocks. An exception of a method means that the socket must be closed."""

    def __init__(
        self, link: socket.socket, requests: Requests, peers: Peers, on_close: Callable[[], None]
    ) -> None:
        self.socket: socket.socket = link
        self.requests: Requests = requests
        #: The number of the server's checks since a byte was last sent or received.
        self.silent_checks: int = 0
        self._peers = peers
        self._on_close = on_close
        self._received = bytearray()
        self._is_reading = True
        self._events = 0
        # A call is first in `_queued`, then in `_running`. None is the number of a single request.
        self._queued: dict[int | None, Job] = {}
        self._running: dict[int | None, Job] = {}
        self._weight = 0
        # The replies that wait for their frame, and the part of a frame that is not yet sent.
        self._replies: deque[tuple[int | None, tuple[Any, ...]]] = deque()
        self._unsent: bytes | memoryview = wire.frame(wire.GREETING)
        peers.all.add(self)
        peers.changed.add(self)

    def held_bytes(self) -> int:
        """Return the size of the incomplete request and of the replies that wait for the client."""
        return len(self._received) + len(self._unsent) + sum(len(it[1][1]) for it in self._replies)

    def receive(self, buffer: memoryview) -> None:
        """Queue all calls that have arrived, without those that the client has since abandoned."""
        self._peers.changed.add(self)
        try:
            count = _receive_into(self.socket.fileno(), buffer)
        except BlockingIOError:
            return
        self.silent_checks = 0
        if not count:
            self._check_client()
            self._is_reading = False
        self._received += buffer[:count]
        while self._received:
            if (message := wire.take(self._received, wire.MAX_REQUEST_BYTES)) is None:
                break
            if (batch := wire.checked_batch(message)) is None:
                self._queue(None, message, time.monotonic())
                continue
            sent_at, requests, abandoned = batch
            for number in abandoned:
                self._abandon(number)
            for number, request in requests.items():
                self._queue(number, request, sent_at)

    def advance(self) -> None:
        """Send the replies, start the calls that have room, and wait for what is needed next."""
        if self._unsent or self._replies:
            self._send()
        # A client that does not read its replies gets no further ones.
        if self._queued and not self._unsent:
            self._start()
        if self._is_reading or self._unsent or self._replies or self._queued or self._running:
            reading = selectors.EVENT_READ if self._is_reading else 0
            if (events := reading | (selectors.EVENT_WRITE if self._unsent else 0)) != self._events:
                self._watch(events)
        else:
            self.close()

    def stop_reading(self) -> None:
        """A request that has arrived is still answered. A later one fails in the client."""
        with suppress(OSError):
            self.socket.shutdown(socket.SHUT_RD)

    def close(self) -> None:
        for number in [*self._queued, *self._running]:
            self._abandon(number)
        self._watch(0)
        with suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()
        self._peers.all.remove(self)
        self._peers.changed.discard(self)
        self._on_close()

    def check_caller(self, job: Job) -> None:
        """Raise if the caller has given up. After a pause of this process, a command could be so
        old that the group has forgotten a repetition of it."""
        if job.number is None:
            self._check_client()
        if time.monotonic() >= job.deadline + wire.GRACE_SECONDS:
            raise wire.not_accepted(
                "the timeout had passed before the owner could propose the call: choose a longer "
                "one, or check that the owner is not paused or too busy"
            )

    def answer(self, job: Job, reply: tuple[Any, bytes]) -> None:
        self._finish(job)
        self._peers.changed.add(self)
        self._replies.append((job.number, reply if job.number is not None else reply + job.index))

    def _check_client(self) -> None:
        """Raise if the client has hung up."""
        try:  # noqa: SIM105 - `suppress` is slow
            _send(self.socket.fileno(), b"", sockets.NO_SIGNAL)
        except BlockingIOError:
            pass

    def _queue(self, number: int | None, request: Any, sent_at: float) -> None:
        job = Job(self, self.requests, number, request, sent_at)
        self._weight += job.weight
        is_over_window = number is not None and self._weight > wire.WINDOW
        if is_over_window or number in self._queued or number in self._running:
            raise DecodeError("a client has sent more calls than it may")
        self._queued[number] = job

    def _start(self) -> None:
        if None not in self._queued:
            self._check_client()  # Once for a batch, whose calls also have exact deadlines.
        peers = self._peers
        for job in list(self._queued.values()):
            if self._running and peers.weight >= MAX_WEIGHT:
                return
            self._running[job.number] = self._queued.pop(job.number)
            peers.weight += job.weight
            job.resume(None)

    def _abandon(self, number: int | None) -> None:
        if job := self._queued.pop(number, None):
            self._weight -= job.weight
            job.abandon()
        elif job := self._running.get(number):
            self._finish(job)
            job.abandon()

    def _finish(self, job: Job) -> None:
        del self._running[job.number]
        self._weight -= job.weight
        self._peers.weight -= job.weight

    def _send(self) -> None:
        while self._unsent or self._replies:
            self._unsent = self._unsent or wire.frame(self._next_message())
            try:
                count = _send(self.socket.fileno(), self._unsent, sockets.NO_SIGNAL)
            except BlockingIOError:
                return
            self.silent_checks = 0
            if count < len(self._unsent):
                self._unsent = memoryview(self._unsent)[count:]
                return
            self._unsent = b""

    def _next_message(self) -> tuple[Any, ...]:
        batch: list[object] = []
        size = 0
        while self._replies and self._replies[0][0] is not None and size < sockets.RECEIVE_BYTES:
            batch.append(numbered := self._replies.popleft())
            size += len(numbered[1][1])
        return tuple(batch) or self._replies.popleft()[1]

    def _watch(self, events: int) -> None:
        if self._events:
            self._peers.selector.unregister(self.socket)
            self._events = 0
        if events:
            self._peers.selector.register(self.socket, events, self)
            self._events = events
