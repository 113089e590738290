"""Checks the requests of other processes, and runs them on the owner's group without blocking."""

import time
from collections.abc import Callable, Generator
from typing import Any, Protocol

from ..._errors import DecodeError, Rejected, UsageError
from ..native import Group, _decode, _Mailbox
from ..replicated import ReplicatedObject, _Replicated
from ..state_machine import StateMachine
from ..typed.codec import Codec
from . import wire

type Reply = tuple[Any, bytes]
# A generator that yields the future of each call of the host, and is resumed with its outcome.
type Steps[Result] = Generator[_Future, Any, Result]


class Caller(Protocol):
    def check_caller(self, job: Job) -> None: ...
    def answer(self, job: Job, reply: Reply) -> None: ...


class Job:
    """A request in the owner."""

    __slots__ = (
        "_future",
        "_requests",
        "_steps",
        "caller",
        "deadline",
        "index",
        "number",
        "weight",
    )

    def __init__(
        self, caller: Caller, requests: Requests, number: int | None, request: Any, sent_at: float
    ) -> None:
        """Raise DecodeError for a malformed request. `sent_at` is a `time.monotonic`."""
        call, key, data, timeout, index = wire.checked_request(request)
        self.caller: Caller = caller
        self.number: int | None = number
        #: The request's index, if it has one.
        self.index: tuple[int, ...] = index
        self.deadline: float = sent_at + timeout
        self.weight: int = wire.HEAVY if number is None else wire.weight(call, key, data)
        self._requests = requests
        self._steps = requests.run(self, call, key, data)
        self._future: _Future | None = None

    def timeout(self) -> float:
        return max(0.0, self.deadline - time.monotonic())

    def resume(self, result: object, error: BaseException | None = None) -> None:
        try:
            self._future = self._steps.send(result) if error is None else self._steps.throw(error)
        except StopIteration as end:
            reply = end.value
        except BaseException as failure:  # A method that is read can raise even SystemExit.
            reply = wire.describe_error(failure), b""
        else:
            self._future.job = self
            return
        self._future = None
        self.caller.answer(self, reply)

    def abandon(self) -> None:
        """Give no answer. A command that the host has taken goes on."""
        self._steps.close()
        if self._future is not None:
            self._future.job = None
            self._requests.cancel(self._future)


class _Future:
    """The mailbox completes this in the server's thread. A read or a wait has a `_call`."""

    __slots__ = ("_call", "job")
    job: Job | None

    def set_result(self, result: object) -> None:
        if self.job is not None:
            self.job.resume(result)

    def set_exception(self, error: BaseException) -> None:
        if self.job is not None:
            self.job.resume(None, error)


class Requests:
    def __init__(
        self, group: Group[Any], metrics: Callable[[], str] | None, mailbox: _Mailbox
    ) -> None:
        self._group = group._with_futures(mailbox, _Future)
        self._metrics = metrics
        self._kind: type[StateMachine] | None = None
        # The methods that have passed `_check_read`.
        self._readable: set[str] = set()
        # Whether this member is known to have applied all that earlier owners have acknowledged.
        self._has_caught_up = False

    def run(self, job: Job, call: str, key: Any, data: bytes) -> Steps[Reply]:
        if job.index and call != "read":
            return None, wire.encode_value((yield from self._run_without_state(job, call)), None)
        group = self._group.local(*job.index) if job.index else self._group
        kind = self._kind or (yield from self._find_machine_class(job, group))
        codec = kind._raftcore_codec
        value = _decode(data, codec=codec)
        try:
            if call == "read":
                if key not in self._readable:
                    _check_read(kind, key)
                    self._readable.add(key)
                result = yield from _read(group, key, value, codec, job.timeout())
            else:
                _check_command(kind, value)
                result = yield self._propose(job, call, key, value)
        except Rejected as error:
            return wire.describe_error(error), wire.encode_value(error.reason, codec)
        if not job.index:
            self._has_caught_up = True
        try:
            return None, result if call == "read" else wire.encode_value(result, codec)
        except (TypeError, ValueError) as error:
            raise TypeError(f"the command was applied, but {error}") from error

    def cancel(self, future: _Future) -> None:
        if hasattr(future, "_call"):
            self._group._cancel(future)

    def _propose(self, job: Job, call: str, key: Any, value: Any) -> Any:
        job.caller.check_caller(job)
        if call == "propose":
            return self._group.propose(value, timeout=job.timeout())
        if call == "propose_once":
            return self._group.propose_once(key, value, timeout=job.timeout())
        raise DecodeError(f"a shared group has no call {call!r}")

    def _run_without_state(self, job: Job, call: str) -> Steps[object]:
        """These calls work even while the state machine is busy, except for `upgrade`, and unless a
        new owner must catch up for `index`."""
        match call:
            case "upgrade":
                job.caller.check_caller(job)
                return (yield self._group.upgrade(timeout=job.timeout()))
            case "index":
                if job.index == (wire.HAS_WRITTEN,) and not self._has_caught_up:
                    yield self._group.barrier(timeout=job.timeout())
                    self._has_caught_up = True
                return self._group.index()
            case "wait_for_newer":
                return (yield self._group.wait_for_newer(*job.index, timeout=job.timeout()))
            case "status":
                return wire.describe_status(self._group.status())
            case "clock":
                return time.monotonic()
            case "metrics" if self._metrics is not None:
                return self._metrics()
            case "metrics":
                text = "the owner shares no metrics: let it call share(group, path, host)"
                raise UsageError(text)
            case _:
                raise DecodeError(f"a shared group has no call {call!r}")

    def _find_machine_class(self, job: Job, group: Any) -> Steps[type[StateMachine]]:
        """Only a read reveals the class. `share` cannot do it: there may be no state yet."""
        found: list[StateMachine] = []
        yield group.read(found.append, timeout=job.timeout())
        self._kind = type(found[0])
        return self._kind


def _read(group: Any, name: str, value: Any, codec: Codec | None, timeout: float) -> Steps[bytes]:
    """Encode the result once, in the state machine's thread, where it holds up no socket."""
    arguments, named = value
    encoded: list[bytes] = []

    def read(machine: object) -> None:
        result = getattr(machine, name)(*arguments, **named)
        encoded.append(wire.encode_read_result(result, codec))

    yield group.read(read, timeout=timeout)
    return encoded.pop()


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
