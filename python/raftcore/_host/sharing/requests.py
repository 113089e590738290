"""Checks the requests of other processes, and runs them on the owner's group."""

import time
from operator import methodcaller
from typing import Any

from ..._errors import DecodeError, Rejected, UsageError
from ..native import Group, _decode
from ..replicated import ReplicatedObject, _Replicated
from ..state_machine import StateMachine
from . import wire


class Requests:
    def __init__(self, group: Group[Any]) -> None:
        self._group = group
        self._kind: type[StateMachine] | None = None

    def reply_to(self, request: Any) -> tuple[Any, bytes]:
        try:
            return self._run(*request)
        except BaseException as error:  # A method that is read can raise even SystemExit.
            return wire.describe_error(error), b""

    def _run(self, call: str, key: Any, data: bytes, timeout: float) -> tuple[Any, bytes]:
        deadline = time.monotonic() + timeout
        kind = self._machine_class(timeout)
        codec = kind._raftcore_codec
        value = _decode(data, codec=codec)
        timeout = max(0, deadline - time.monotonic())
        try:
            result = self._call(kind, call, key, value, timeout)
        except Rejected as error:
            return wire.describe_error(error), wire.encode_value(error.reason, codec)
        try:
            return None, wire.encode_value(result, codec)
        except (TypeError, ValueError) as error:
            if call == "read":
                raise
            raise TypeError(f"the command was applied, but {error}") from error

    def _call(self, kind: type, call: str, key: Any, value: Any, timeout: float) -> Any:
        if call == "read":
            _check_read(kind, key)
            arguments, named = value
            return self._group.read(methodcaller(key, *arguments, **named), timeout=timeout)
        _check_command(kind, value)
        if call == "propose":
            return self._group.propose(value, timeout=timeout)
        if call == "propose_once":
            return self._group.propose_once(key, value, timeout=timeout)
        raise DecodeError(f"a shared group has no call {call!r}")

    def _machine_class(self, timeout: float) -> type[StateMachine]:
        """Only a read reveals the class. `share` cannot do it: there may be no quorum yet."""
        if self._kind is None:
            found: list[StateMachine] = []
            self._group.read(found.append, timeout=timeout)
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
    except (TypeError, ValueError):
        raise TypeError("a command of a ReplicatedObject must be (name, args, kwargs)") from None
    if not isinstance(method, _Replicated):
        raise UsageError(f"{kind.__qualname__} has no replicated method {name!r}")
    method._check(None, arguments, named)
