"""Keeps the callbacks of an `aio.Node` from overlapping the calls of the program's own storage.

The two may share a database, or even a connection. The library's own storages need no turns.
"""

from __future__ import annotations

import asyncio
import time


class Turns:
    """One lock for `persist` and the callbacks.

    Consecutive callbacks keep the lock for `turn_seconds`. If each gave it up, a steady stream of
    writes would let only one entry be applied for each sync.
    """

    def __init__(self, turn_seconds: float) -> None:
        self.lock = asyncio.Lock()
        self._turn_seconds = turn_seconds
        # When the turn of the callbacks ends, or None if they do not have the lock.
        self._turn_end: float | None = None

    async def before_callback(self) -> None:
        """Wait until no `persist` runs, and keep the next one waiting."""
        if self._turn_end is None or time.monotonic() > self._turn_end:
            self.after_callbacks()
            await self.lock.acquire()
            self._turn_end = time.monotonic() + self._turn_seconds

    def after_callbacks(self) -> None:
        """End the turn of the callbacks."""
        if self._turn_end is not None:
            self._turn_end = None
            self.lock.release()
