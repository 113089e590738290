"""Keeps the callbacks of an `aio.Node` from overlapping the calls of the program's own storage.

The two may share a database, or even a connection. The library's own storages need no turns, and
neither does one that declares `shares_nothing`.
"""

import asyncio
import time


class Turns:
    """One lock for `persist`, which takes it with `async with`, and for the callbacks.

    Consecutive callbacks keep the lock for `turn_seconds`. If each gave it up, a steady stream of
    writes would let only one entry be applied for each sync.
    """

    def __init__(self, turn_seconds: float) -> None:
        self._lock = asyncio.Lock()
        self._turn_seconds = turn_seconds
        # When the turn of the callbacks ends, or None if they do not have the lock.
        self._turn_end: float | None = None
        # The ticks for which `persist` has been waiting, or None if it does not wait.
        self._waited_ticks: int | None = None

    async def __aenter__(self) -> None:
        self._waited_ticks = 0
        await self._lock.acquire()
        self._waited_ticks = None

    async def __aexit__(self, *error: object) -> None:
        self._lock.release()

    def tick(self) -> int:
        """Count a tick, and return for how many ticks `persist` has been waiting."""
        if self._waited_ticks is not None:
            self._waited_ticks += 1
        return self._waited_ticks or 0

    async def before_callback(self) -> None:
        """Wait until no `persist` runs, and keep the next one waiting."""
        if self._turn_end is None or time.monotonic() > self._turn_end:
            self.after_callbacks()
            await self._lock.acquire()
            self._turn_end = time.monotonic() + self._turn_seconds

    def after_callbacks(self) -> None:
        """End the turn of the callbacks."""
        if self._turn_end is not None:
            self._turn_end = None
            self._lock.release()
