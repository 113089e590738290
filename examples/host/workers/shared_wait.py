"""Lets all long polls of a worker share one wait for a change.

A connection runs a limited number of waits at once, and each of them costs the owner some work.
"""

import asyncio

import raftcore
from raftcore import aio

POLL_SECONDS = 10


class SharedWait:
    def __init__(self, connection: aio.Connection) -> None:
        self._connection = connection
        # The key is the owner's index at the start of the wait. So all but one are about to end.
        self._waits: dict[int, asyncio.Task[int]] = {}

    async def wait_for_newer(self, known: int) -> int:
        """Return the owner's index as soon as it is above `known`, or raise NotAccepted."""
        try:
            async with asyncio.timeout(POLL_SECONDS):
                index = await self._connection.index()
                while index <= known:
                    if index not in self._waits:
                        self._waits[index] = asyncio.create_task(self._wait(index))
                    # Without the shield, one poll's timeout would cancel the wait of all.
                    index = await asyncio.shield(self._waits[index])
        except TimeoutError:
            raise raftcore.NotAccepted("not accepted: no change in time, so ask again") from None
        return index

    async def _wait(self, index: int) -> int:
        try:
            return await self._connection.wait_for_newer(index)
        except raftcore.NotAccepted:
            return index
        finally:
            del self._waits[index]
