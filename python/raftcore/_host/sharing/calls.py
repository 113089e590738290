"""A client's call: its attempts, and the error that is true after them.

A call is a generator that yields whenever it must wait, so the blocking client and that for asyncio
have the same rules. A socket carries one call at a time, and is reused only after a whole reply.
"""

import math
import os
import socket
import time
from collections.abc import Generator
from contextlib import suppress
from typing import Any, NamedTuple
from uuid import UUID

from ..._errors import (
    ClosedError,
    DecodeError,
    NotAccepted,
    OutcomeUnknown,
    RaftError,
    Rejected,
    UsageError,
)
from ..native import _decode, _encode_call
from ..typed.codec import Codec
from . import sockets, wire

DEFAULT_TIMEOUT_SECONDS = 10
PAUSE_SECONDS = 0.02
# The owner reports a timeout itself, and knows more about it. Its reply may take this much longer.
GRACE_SECONDS = 1
_COMMANDS = ("propose", "propose_once")


class Wait(NamedTuple):
    """Resume the call after `seconds`, or as soon as `link` is ready."""

    seconds: float
    link: socket.socket | None = None
    to_write: bool = False


Steps = Generator[Wait, None, Any]


class Client:
    """The settings and the idle sockets of a connection. It has no lock that a fork could copy."""

    def __init__(self, path: str | os.PathLike[str], codec: object, timeout: float | None) -> None:
        self.path: str = sockets.socket_path(path)
        if codec is not None and not isinstance(codec, Codec):
            raise TypeError(f"codec must be an instance of raftcore.Codec, not {codec!r}")
        self.codec: Codec | None = codec
        self.timeout: float = _seconds(timeout, DEFAULT_TIMEOUT_SECONDS)
        self.is_closed: bool = False
        #: Whether an owner may have told this connection that its command was applied.
        self.has_written: bool = False
        # Each socket is stored with the id of the process that may use it.
        self._idle: list[tuple[int, socket.socket]] = []

    def take(self) -> socket.socket | None:
        with suppress(IndexError):
            while True:
                process, link = self._idle.pop()
                if process == os.getpid() and not sockets.wait(link, 0):
                    return link
                # The socket is the parent's, or is readable because its owner has gone.
                link.close()
        return None

    def give_back(self, link: socket.socket) -> None:
        self._idle.append((os.getpid(), link))
        if self.is_closed:
            self.close()

    def close(self) -> None:
        self.is_closed = True
        while link := self.take():
            link.close()


class Call:
    def __init__(
        self, client: Client, name: str, key: object, value: object, timeout: float | None
    ) -> None:
        self.deadline = time.monotonic() + _seconds(timeout, client.timeout)
        self.name = name
        self._client = client
        self._key = _checked_key(name, key)
        self._data = _encode_call(value, client.codec, wire.MAX_REQUEST_BYTES)
        # The number of attempts that were sent completely, and that the owner has not refused.
        self._in_doubt = 0

    def run(self) -> Steps:
        while True:
            next_attempt = time.monotonic() + PAUSE_SECONDS
            try:
                error, data = yield from self._attempt()
            except (ConnectionError, FileNotFoundError, BlockingIOError) as lost:
                error = self._without_owner(lost)
            except TimeoutError:
                raise  # Our sockets never block, so this comes from a signal handler.
            except (OSError, UsageError) as refusal:
                raise self._true_error(refusal)  # noqa: B904 - it has its cause
            else:
                # A TypeError can say that the command was applied.
                if self.name in _COMMANDS and not isinstance(error, RaftError):
                    self._client.has_written = True
                if error is None:
                    return self._decode(data, "applied")
                if isinstance(error, Rejected):
                    raise Rejected(self._decode(data, "rejected"))
                if not isinstance(error, OutcomeUnknown):
                    self._in_doubt -= 1
                    if hasattr(error, "_is_host_closed"):
                        error = self._without_owner(error)
                    elif not (isinstance(error, NotAccepted) and self.name == "wait_for_newer"):
                        raise self._true_error(error)
            now = time.monotonic()
            if now >= self.deadline or (self._in_doubt and self.name in ("propose", "upgrade")):
                raise self._true_error(error)
            yield Wait(max(0, min(self.deadline, next_attempt) - now))

    def _without_owner(self, reason: Exception) -> NotAccepted:
        return wire.not_accepted(
            f"no answer at {self._client.path} ({reason}): check that a process has opened the "
            "host, shares the group at this path, and is not too busy"
        )

    def _true_error(self, error: Exception) -> Exception:
        """Turn the error of the last attempt into that of the whole call."""
        if not self._in_doubt or self.name == "read" or isinstance(error, OutcomeUnknown):
            return error
        unknown = OutcomeUnknown(
            "the outcome is unknown: the command was sent, so repeat it only if it has a request "
            f"id: {wire.explanation_of(error)}",
            getattr(error, "silent", ()),
        )
        unknown.__cause__ = error.__cause__
        return unknown

    def _decode(self, data: bytes, outcome: str) -> Any:
        try:
            return _decode(data, codec=self._client.codec)
        except TypeError as error:
            start = "" if self.name == "read" else f"the command was {outcome}, but "
            cure = "pass the state machine's codec to `connect`"
            if self._client.codec is not None:
                cure = f"{error}: restart this process with the same classes as the owner"
            raise TypeError(f"{start}the answer cannot be decoded: {cure}") from error

    def _attempt(self) -> Steps:
        if self._client.is_closed:
            raise ClosedError("this connection is closed: call `connect` again")
        idle = self._client.take()
        link = idle or sockets.new_socket()
        try:
            if idle is None:
                yield from self._connect(link)
            yield from self._send(link)
            self._in_doubt += 1
            description, data, *_ = yield from self._receive(link, None)
        except BaseException:
            link.close()
            raise
        self._client.give_back(link)
        return wire.rebuild_error(description) if description else None, data

    def _request(self, timeout: float) -> tuple[Any, ...]:
        return self.name, self._key, self._data, timeout

    def _connect(self, link: socket.socket) -> Steps:
        try:
            link.connect(self._client.path)
        except PermissionError as error:
            text = "only the user who shares a group can connect: run as that user"
            raise PermissionError(error.errno, text, self._client.path) from None
        # Wait for the greeting, so that no command is left in doubt in the listener's backlog.
        with suppress(DecodeError):
            if (yield from self._receive(link, sockets.RECEIVE_BYTES)) == wire.GREETING:
                return
        raise UsageError(f"{self._client.path} is another program's socket: check the path")

    def _send(self, link: socket.socket) -> Steps:
        timeout = max(0, self.deadline - time.monotonic())
        rest = memoryview(wire.frame(self._request(timeout)))
        if len(rest) > wire.MAX_REQUEST_BYTES:
            raise UsageError(f"the call has {len(rest)} bytes, which is over the limit: split it")
        while rest:
            with suppress(BlockingIOError):
                rest = rest[link.send(rest, sockets.NO_SIGNAL) :]
            if rest:
                yield self._wait_for(link, to_write=True)

    def _receive(self, link: socket.socket, limit: int | None) -> Steps:
        received = bytearray()
        while (message := wire.parse(received, limit)) is None:
            try:
                data = link.recv(sockets.RECEIVE_BYTES)
            except BlockingIOError:
                yield self._wait_for(link, to_write=False)
                continue
            if not data:
                raise ConnectionError("the owner has ended")
            received += data
        return message

    def _wait_for(self, link: socket.socket, *, to_write: bool) -> Wait:
        left = self.deadline + GRACE_SECONDS - time.monotonic()
        if left <= 0:
            # The owner must see us hang up, even if a forked child has a copy of the socket.
            with suppress(OSError):
                link.shutdown(socket.SHUT_RDWR)
            raise ConnectionError("timed out")
        # Wake up regularly: `poll` misses a Ctrl-C that another thread has received.
        return Wait(min(left, 0.2), link, to_write)


def _seconds(timeout: object, default: float) -> float:
    if timeout is None:
        return default
    if not isinstance(timeout, int | float):
        kind = type(timeout).__name__
        raise TypeError(f"argument 'timeout' must be a number of seconds, not {kind}")
    if not 0 <= timeout < math.inf:
        text = f"argument 'timeout' must be finite and not negative, got {timeout} seconds"
        raise ValueError(text)
    return float(timeout)


def _checked_key(call: str, key: object) -> object:
    """Convert a request id or the name of a method to a plain value."""
    if isinstance(key, str):
        return key.encode().decode()  # The encoder refuses subclasses, such as a StrEnum.
    if call == "read":
        raise TypeError(
            "a lambda or function cannot be sent to another process: give the state machine a "
            f'method, and pass its name as in read("balance", "ann"), not {key!r}'
        )
    if call == "propose_once" and not isinstance(key, bytes | UUID):
        kind = type(key).__name__
        raise TypeError(f"argument 'request_id' must be bytes, a str or a UUID, not {kind}")
    return str(key) if isinstance(key, UUID) else key
