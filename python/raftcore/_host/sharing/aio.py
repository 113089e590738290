"""`aio.connect`: the client of a shared group for asyncio."""

import asyncio
import os
import threading
from collections.abc import Awaitable
from typing import Any, Self
from uuid import UUID

from ..native import GroupStatus
from ..typed.codec import Codec
from . import wire
from .calls import Call, Client
from .local_calls import LocalCall, checked_index, index_call, read_call
from .loop_carrier import LoopCarrier
from .upgrade_call import UpgradeCall


def connect(
    path: str | os.PathLike[str], *, codec: Codec | None = None, timeout: float | None = None
) -> Connection:
    """The asyncio version of `raftcore.connect`. It is not awaited, and needs no running loop."""
    return Connection(Client(path, codec, timeout))


class Connection:
    """The asyncio version of `raftcore.Connection`. A cancelled call may still take effect.

    Up to 256 small commands and 32 reads of an event loop are in progress at once, and the others
    wait for their turn. Each other method has its own turns. Concurrent commands have no order:
    await one before you start another that depends on it.
    """

    def __init__(self, client: Client) -> None:
        self._client = client
        self._min_index: int | None = None
        self._thread = threading.local()

    async def propose(self, command: Any, *, timeout: float | None = None) -> Any:
        """Replicate a command, and return the result of `apply`."""
        return await self._run(Call(self._client, "propose", None, command, timeout))

    async def propose_once(
        self, request_id: bytes | str | UUID, command: Any, *, timeout: float | None = None
    ) -> Any:
        """Replicate a command exactly once for a request id, even if the owner changes."""
        return await self._run(Call(self._client, "propose_once", request_id, command, timeout))

    async def read(
        self, method: str, /, *args: Any, timeout: float | None = None, **kwargs: Any
    ) -> Any:
        """Call the state machine's public method of this name, and return a copy of its result."""
        call = read_call(self._client, self._min_index, method, (args, kwargs), timeout)
        return await self._run(call)

    def local(self, min_index: int | None = None) -> Connection:
        """Return a handle of this connection whose `read` needs no quorum. It is not awaited."""
        handle = Connection(self._client)
        handle._min_index = 0 if min_index is None else checked_index("min_index", min_index)
        handle._thread = self._thread
        return handle

    async def index(self, *, timeout: float | None = None) -> int:
        """Return the `at.index` of the last command that the owner has applied. It covers the
        commands of this connection: after one, a new owner first catches up, which needs a quorum.
        """
        return int(await self._run(index_call(self._client, timeout)))

    async def wait_for_newer(self, index: int, *, timeout: float | None = None) -> int:
        """Wait until the owner has applied a command after `index`, and return the new index."""
        return int(await self._run(LocalCall(self._client, "wait_for_newer", timeout, index)))

    async def status(self, *, timeout: float | None = None) -> GroupStatus:
        """Return the owner's view of the group."""
        return wire.rebuild_status(await self._run(LocalCall(self._client, "status", timeout)))

    async def metrics(self, *, timeout: float | None = None) -> str:
        """Return the owner's `Host.metrics`. Raises UsageError unless `share` was given `host`."""
        return str(await self._run(LocalCall(self._client, "metrics", timeout)))

    async def upgrade(self, *, timeout: float | None = None) -> int:
        """Call `Group.upgrade` in the owner. It runs the owner's migrations, so check the returned
        version."""
        return int(await self._run(UpgradeCall(self._client, timeout)))

    async def close(self) -> None:
        """Close the connection in this process. Later calls raise ClosedError."""
        self._client.links.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    def _run(self, call: Call) -> Awaitable[Any]:
        # Futures and semaphores belong to one event loop, but the connection does not.
        loop = asyncio.get_running_loop()
        carrier: LoopCarrier | None = getattr(self._thread, "carrier", None)
        if carrier is None or carrier.loop is not loop:
            carrier = self._thread.carrier = LoopCarrier(self._client, loop)
        return call.run(carrier)
