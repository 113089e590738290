"""`connect`: the blocking client of a shared group."""

import os
import time
import types
from collections.abc import Awaitable, Generator
from typing import Any, Self
from uuid import UUID

from ..._errors import ForkedError, ReentryError
from ..native import GroupStatus, _is_in_callback
from ..typed.codec import Codec
from . import sockets, wire
from .calls import PAUSE_SECONDS, Call, Client
from .links import Link
from .local_calls import LocalCall, checked_index, index_call, read_call
from .upgrade_call import UpgradeCall


def connect(
    path: str | os.PathLike[str], *, codec: Codec | None = None, timeout: float | None = None
) -> Connection:
    """Use the group that a process of this machine, its owner, has passed to `share` with `path`.

    `codec` is that of the state machine. `timeout` is the time limit for each call (default 10
    seconds). `connect` returns at once, even without an owner. Windows is not supported.
    """
    return Connection(Client(path, codec, timeout))


class Connection:
    """The handle that `connect` returns. Any thread may use it, and so may a forked child.

    Values and errors are those of `Group`. A call waits for an absent owner until its timeout, and
    then raises NotAccepted. Once a command may have arrived, it raises OutcomeUnknown instead. If
    the owner hangs, a call ends one second after its timeout.
    """

    __module__ = "raftcore"

    def __init__(self, client: Client, min_index: int | None = None) -> None:
        self._client = client
        self._min_index = min_index

    def propose(self, command: Any, *, timeout: float | None = None) -> Any:
        """Replicate a command, and return the result of `apply`."""
        return _run(Call(self._client, "propose", None, command, timeout))

    def propose_once(
        self, request_id: bytes | str | UUID, command: Any, *, timeout: float | None = None
    ) -> Any:
        """Replicate a command exactly once for a request id. If the owner ends, the call is
        repeated with the next one, so keep `timeout` below the host's `request_window`."""
        return _run(Call(self._client, "propose_once", request_id, command, timeout))

    def read(self, method: str, /, *args: Any, timeout: float | None = None, **kwargs: Any) -> Any:
        """Call the state machine's public method of this name, and return a copy of its result.

        The read is linearizable. The method must not change the state. Its exceptions arrive as the
        text of a RuntimeError, except for those of raftcore, TypeError and ValueError.
        """
        return _run(read_call(self._client, self._min_index, method, (args, kwargs), timeout))

    def local(self, min_index: int | None = None) -> Connection:
        """Return a handle of this connection whose `read` needs no quorum, and may return stale
        data. It waits until the owner has applied `min_index`. Closing one handle closes both."""
        index = 0 if min_index is None else checked_index("min_index", min_index)
        return Connection(self._client, index)

    def index(self, *, timeout: float | None = None) -> int:
        """Return the `at.index` of the last command that the owner has applied. It covers the
        commands of this connection: after one, a new owner first catches up, which needs a quorum.
        """
        return int(_run(index_call(self._client, timeout)))

    def wait_for_newer(self, index: int, *, timeout: float | None = None) -> int:
        """Wait until the owner has applied a command after `index`, and return the new index. The
        wait continues with the next owner. Raises NotAccepted on timeout."""
        return int(_run(LocalCall(self._client, "wait_for_newer", timeout, index)))

    def status(self, *, timeout: float | None = None) -> GroupStatus:
        """Return the owner's view of the group."""
        return wire.rebuild_status(_run(LocalCall(self._client, "status", timeout)))

    def metrics(self, *, timeout: float | None = None) -> str:
        """Return the owner's `Host.metrics`. Raises UsageError unless `share` was given `host`."""
        return str(_run(LocalCall(self._client, "metrics", timeout)))

    def upgrade(self, *, timeout: float | None = None) -> int:
        """Call `Group.upgrade` in the owner, with the trial of an SQLite database's migrations.

        It runs the owner's migrations, so check the returned version. A failed trial arrives as a
        RuntimeError. If the call was sent and the owner has not answered in time, it raises
        OutcomeUnknown, and may be repeated.
        """
        return int(_run(UpgradeCall(self._client, timeout)))

    def close(self) -> None:
        """Close the connection in this process. Later calls raise ClosedError."""
        self._client.links.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


type _Wait = tuple[float, Link | None, bool]


class _Blocking:
    """Gives each call its own socket, which needs no lock, and yields the waits to `_run`."""

    def attempt(self, call: Call) -> Awaitable[Any]:
        return call.attempt_alone(self)

    @types.coroutine
    def wait(self, seconds: float, link: Link, to_write: bool) -> Generator[_Wait]:
        yield seconds, link, to_write

    @types.coroutine
    def pause(self, seconds_left: float) -> Generator[_Wait]:
        yield min(PAUSE_SECONDS, seconds_left), None, False


_BLOCKING = _Blocking()


def _run(call: Call) -> Any:
    if _is_in_callback():
        raise ReentryError("a state machine or event callback cannot wait for a shared group")
    process, steps = os.getpid(), call.run(_BLOCKING)
    try:
        while True:
            try:
                seconds, link, to_write = steps.send(None)
            except StopIteration as end:
                return end.value
            if link is None:
                time.sleep(seconds)
            elif to_write:
                sockets.poller(link.socket, to_write=True)(seconds * 1000)
            else:
                link.poll(seconds * 1000)
            if process != os.getpid():
                text = "a signal handler forked during this call, which continues in the parent"
                raise ForkedError(text)
    finally:
        steps.close()
