"""A client's call: its attempts, and the error that is true after them.

A call is a coroutine that leaves its waits to a `Carrier`, so the blocking client and that for
asyncio have the same rules.
"""

import math
import os
import time
from collections.abc import Awaitable
from typing import Any, Protocol
from uuid import UUID

from ..._errors import (
    ClosedError,
    NotAccepted,
    OutcomeUnknown,
    RaftError,
    Rejected,
    UsageError,
)
from ..native import _decode, _encode_call
from ..typed.codec import Codec
from . import sockets, wire
from .links import NO_OWNER, Link, Links
from .wire import GRACE_SECONDS

DEFAULT_TIMEOUT_SECONDS = 10
PAUSE_SECONDS = 0.02
_COMMANDS = ("propose", "propose_once")


class Carrier(Protocol):
    def attempt(self, call: Call, /) -> Awaitable[Any]:
        """Send the call once, and return the reply."""
        ...

    def wait(self, seconds: float, link: Link, to_write: bool, /) -> Awaitable[None]:
        """Resume the call after `seconds`, or as soon as `link` is ready."""
        ...

    def pause(self, seconds_left: float, /) -> Awaitable[None]:
        """Resume the call for another attempt, after `seconds_left` at the latest."""
        ...


class Client:
    """The settings and the idle sockets of a connection."""

    def __init__(self, path: str | os.PathLike[str], codec: object, timeout: float | None) -> None:
        self.path: str = sockets.socket_path(path)
        if codec is not None and not isinstance(codec, Codec):
            raise TypeError(f"codec must be an instance of raftcore.Codec, not {codec!r}")
        self.codec: Codec | None = codec
        self.timeout: float = _seconds(timeout, DEFAULT_TIMEOUT_SECONDS)
        #: Whether an owner may have told this connection that its command was applied.
        self.has_written: bool = False
        self.links: Links = Links(self.path)


class Call:
    def __init__(
        self, client: Client, name: str, key: object, value: object, timeout: float | None
    ) -> None:
        self.deadline = time.monotonic() + _seconds(timeout, client.timeout)
        self.name = name
        self._client = client
        self._key = _checked_key(name, key)
        self._data = _encode_call(value, client.codec, wire.MAX_REQUEST_BYTES)
        #: The number of attempts that were sent completely, and that the owner has not refused.
        self.in_doubt = 0

    async def run(self, carrier: Carrier) -> Any:
        while True:
            next_attempt = time.monotonic() + PAUSE_SECONDS
            try:
                if self._client.links.is_closed:
                    raise ClosedError("this connection is closed: call `connect` again")
                reply = await carrier.attempt(self)
            except NO_OWNER as lost:
                error: Exception = self._without_owner(lost)
            except TimeoutError:
                raise  # Our sockets never block, so this comes from a signal handler.
            except (OSError, UsageError, NotAccepted) as refusal:
                raise self._true_error(refusal)  # noqa: B904 - it has its cause
            else:
                description, data = reply[:2]
                if description is None:
                    if self.name in _COMMANDS:
                        self._client.has_written = True
                    return self._decode(data, "applied")
                error = wire.rebuild_error(description)
                # A TypeError can say that the command was applied.
                if self.name in _COMMANDS and not isinstance(error, RaftError):
                    self._client.has_written = True
                if isinstance(error, Rejected):
                    raise Rejected(self._decode(data, "rejected"))
                if not isinstance(error, OutcomeUnknown):
                    self.in_doubt -= 1
                    if hasattr(error, "_is_host_closed"):
                        error = self._without_owner(error)
                    elif not (isinstance(error, NotAccepted) and self.name == "wait_for_newer"):
                        raise self._true_error(error)
            now = time.monotonic()
            if now >= self.deadline or (self.in_doubt and self.name in ("propose", "upgrade")):
                raise self._true_error(error)
            if now < next_attempt:
                await carrier.pause(self.deadline - now)

    async def attempt_alone(self, carrier: Carrier) -> Any:
        """Make an attempt on a socket that no other call uses. Hanging up abandons it."""
        link = self._client.links.take()
        try:
            while not (link.is_greeted or link.receive_greeting()):
                await self._wait_for(link, carrier, to_write=False)
            rest = memoryview(wire.frame(self.request(time.monotonic())))
            if len(rest) > wire.MAX_REQUEST_BYTES:
                text = f"the call has {len(rest)} bytes, which is over the limit: split it"
                raise UsageError(text)
            while rest := link.send(rest):
                await self._wait_for(link, carrier, to_write=True)
            self.in_doubt += 1
            reply = None
            while reply is None:
                await self._wait_for(link, carrier, to_write=False)
                reply = link.receive()
        except BaseException:
            link.close()
            raise
        self._client.links.give_back(link)
        return reply

    def request(self, now: float) -> tuple[Any, ...]:
        return self.name, self._key, self._data, max(0.0, self.deadline - now)

    def weight(self) -> int:
        return wire.weight(self.name, self._key, self._data)

    def seconds_left(self, *, grace: bool) -> float:
        return self.deadline + (GRACE_SECONDS if grace else 0) - time.monotonic()

    def without_turn(self) -> NotAccepted:
        return wire.not_accepted(f"earlier calls still wait for the owner of {self._client.path}")

    def _without_owner(self, reason: Exception) -> NotAccepted:
        return wire.not_accepted(
            f"no answer at {self._client.path} ({reason}): check that a process has opened the "
            "host, shares the group at this path, and is not too busy"
        )

    def _true_error(self, error: Exception) -> Exception:
        """Turn the error of the last attempt into that of the whole call."""
        if not self.in_doubt or self.name == "read" or isinstance(error, OutcomeUnknown):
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

    def _wait_for(self, link: Link, carrier: Carrier, *, to_write: bool) -> Awaitable[None]:
        if (left := self.seconds_left(grace=True)) <= 0:
            raise ConnectionError("timed out")
        # Wake up regularly: `poll` misses a Ctrl-C that another thread has received.
        return carrier.wait(min(left, 0.2), link, to_write)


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


def _checked_key(call: str, key: object) -> str | bytes | None:
    """Convert a request id or the name of a method to a plain value."""
    if isinstance(key, str):
        return key.encode().decode()  # The encoder refuses subclasses, such as a StrEnum.
    if call == "read":
        raise TypeError(
            "a lambda or function cannot be sent to another process: give the state machine a "
            f'method, and pass its name as in read("balance", "ann"), not {key!r}'
        )
    if call != "propose_once":
        return None
    if not isinstance(key, bytes | UUID):
        kind = type(key).__name__
        raise TypeError(f"argument 'request_id' must be bytes, a str or a UUID, not {kind}")
    return str(key) if isinstance(key, UUID) else bytes(memoryview(key))
