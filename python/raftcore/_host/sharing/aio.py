"""`aio.connect`: the client of a shared group for asyncio."""

from __future__ import annotations

import asyncio
import os
import threading
import time
from contextlib import closing
from typing import Any, Self
from uuid import UUID

from ..._errors import NotAccepted
from ..typed.codec import Codec
from .calls import Call, Client, Wait

# Each call in progress takes a thread and a file descriptor of the owner.
MAX_CALLS = 32


def connect(
    path: str | os.PathLike[str], *, codec: Codec | None = None, timeout: float | None = None
) -> Connection:
    """The asyncio version of `raftcore.connect`. It is not awaited, and needs no running loop."""
    return Connection(Client(path, codec, timeout))


class Connection:
    """The asyncio version of `raftcore.Connection`. A cancelled call may still take effect.

    Up to 32 calls of an event loop are in progress at once, and the others wait for their turn.
    """

    def __init__(self, client: Client) -> None:
        self._client = client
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
        return await self._run(Call(self._client, "read", method, (args, kwargs), timeout))

    async def close(self) -> None:
        """Close the connection in this process. Later calls raise ClosedError."""
        self._client.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    async def _run(self, call: Call) -> Any:
        turns = await self._take_turn(call.deadline)
        try:
            with closing(call.run()) as steps:
                while True:
                    await _wait(next(steps))
        except StopIteration as end:
            return end.value
        finally:
            turns.release()

    async def _take_turn(self, deadline: float) -> asyncio.Semaphore:
        # A semaphore belongs to one event loop, but the connection does not.
        loop = asyncio.get_running_loop()
        if getattr(self._thread, "loop", None) is not loop:
            self._thread.loop = loop
            self._thread.turns = asyncio.Semaphore(MAX_CALLS)
        turns: asyncio.Semaphore = self._thread.turns
        try:
            async with asyncio.timeout(deadline - time.monotonic()):
                await turns.acquire()
        except TimeoutError:
            text = f"not accepted: earlier calls still wait for the owner of {self._client.path}"
            raise NotAccepted(text) from None
        return turns


async def _wait(wait: Wait) -> None:
    if wait.link is None:
        await asyncio.sleep(wait.seconds)
        return
    loop = asyncio.get_running_loop()
    watch = loop.add_writer if wait.to_write else loop.add_reader
    unwatch = loop.remove_writer if wait.to_write else loop.remove_reader
    is_over = asyncio.Event()
    watch(wait.link.fileno(), is_over.set)
    timer = loop.call_later(wait.seconds, is_over.set)
    try:
        await is_over.wait()
    finally:
        timer.cancel()
        unwatch(wait.link.fileno())
