"""Checks the requests of other processes, and runs them on the owner's group."""

import socket
import time
from collections.abc import Callable
from operator import methodcaller
from typing import Any

from ..._errors import DecodeError, Rejected, UsageError
from ..native import Group, _decode
from ..replicated import ReplicatedObject, _Replicated
from ..state_machine import StateMachine
from . import sockets, wire


class Requests:
    def __init__(self, group: Group[Any], metrics: Callable[[], str] | None) -> None:
        self._group = group
        self._metrics = metrics
        self._kind: type[StateMachine] | None = None
        # Whether this member is known to have applied all that earlier owners have acknowledged.
        self._has_caught_up = False

    def reply_to(self, request: tuple[Any, ...], link: socket.socket) -> tuple[Any, ...]:
        try:
            reply = self._run(request, link)
        except BaseException as error:  # A method that is read can raise even SystemExit.
            reply = wire.describe_error(error), b""
        return *reply, *request[4:]

    def _run(self, request: tuple[Any, ...], link: socket.socket) -> tuple[Any, bytes]:
        call, key, data, timeout, *index = request
        if call == "upgrade":
            link.send(b"", sockets.NO_SIGNAL)  # This raises if the client has hung up.
            return None, wire.encode_value(self._group.upgrade(timeout=timeout), None)
        if index and call != "read":
            return None, wire.encode_value(self._observe(call, index[0], timeout), None)
        deadline = time.monotonic() + timeout
        group = self._group.local(index[0]) if index else self._group
        kind = self._machine_class(group, timeout)
        codec = kind._raftcore_codec
        value = _decode(data, codec=codec)
        timeout = max(0, deadline - time.monotonic())
        try:
            if call == "read":
                _check_read(kind, key)
                arguments, named = value
                result = group.read(methodcaller(key, *arguments, **named), timeout=timeout)
            else:
                _check_command(kind, value)
                # This raises if the client has hung up. After a pause of this process, the command
                # could be so old that the group has forgotten a repetition of it.
                link.send(b"", sockets.NO_SIGNAL)
                result = self._propose(call, key, value, timeout)
        except Rejected as error:
            return wire.describe_error(error), wire.encode_value(error.reason, codec)
        if not index:
            self._has_caught_up = True
        try:
            return None, wire.encode_value(result, codec)
        except (TypeError, ValueError) as error:
            if call == "read":
                raise
            raise TypeError(f"the command was applied, but {error}") from error

    def _propose(self, call: str, key: Any, value: Any, timeout: float) -> Any:
        if call == "propose":
            return self._group.propose(value, timeout=timeout)
        if call == "propose_once":
            return self._group.propose_once(key, value, timeout=timeout)
        raise DecodeError(f"a shared group has no call {call!r}")

    def _observe(self, call: str, index: int, timeout: float) -> object:
        """Answer a call that reads no state, and so works even while the state machine is busy,
        unless a new owner must catch up for `index`."""
        if call == "index":
            if index == wire.HAS_WRITTEN and not self._has_caught_up:
                self._group.barrier(timeout=timeout)
                self._has_caught_up = True
            return self._group.index()
        if call == "wait_for_newer":
            return self._group.wait_for_newer(index, timeout=timeout)
        if call == "status":
            return wire.describe_status(self._group.status())
        if call != "metrics":
            raise DecodeError(f"a shared group has no call {call!r}")
        if self._metrics is None:
            raise UsageError("the owner shares no metrics: let it call share(group, path, host)")
        return self._metrics()

    def _machine_class(self, group: Group[Any], timeout: float) -> type[StateMachine]:
        """Only a read reveals the class. `share` cannot do it: there may be no state yet."""
        if self._kind is None:
            found: list[StateMachine] = []
            group.read(found.append, timeout=timeout)
            self._kind = type(found[0])
        return self._kind


def _check_read(kind: type, name: str) -> None:
    ours = (base for base in kind.__mro__ if base.__module__.partition(".")[0] == "raftcore")
    if name.startswith("_") or any(name in vars(base) for base in ours):
        raise UsageError(
            f"{name!r} is private or belongs to a base class of raftcore, so it cannot be read: "
            f"give {kind.__qualname__} a public method that returns the value"
        )
    method = getattr(kind, name, None)
    if isinstance(method, _Replicated):
        raise UsageError(f"{name!r} is replicated: call propose(({name!r}, args, kwargs))")
    if not callable(method):
        raise UsageError(
            f"{kind.__qualname__} has no method {name!r}: correct the name, or restart an owner "
            "that runs an older program"
        )


def _check_command(kind: Any, command: Any) -> None:
    """Check a call of a replicated method as its decorator does. A typo would stop all members."""
    if kind.apply is not ReplicatedObject.apply:
        return
    try:
        name, arguments, named = command
        method = getattr(kind, name, None)
    except TypeError, ValueError:
        raise TypeError("a command of a ReplicatedObject must be (name, args, kwargs)") from None
    if not isinstance(method, _Replicated):
        raise UsageError(f"{kind.__qualname__} has no replicated method {name!r}")
    method._check(None, arguments, named)
