"""What the host's benchmark programs in Python share: how they answer, and their loads."""

import asyncio
import json
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any


def say(what: object) -> None:
    print("@" + json.dumps(what), flush=True)


def report(took: list[float], seconds: float, fails: int = 0) -> None:
    """Prints the result of a measurement. `took` has the seconds of each successful call."""
    ordered = sorted(took) or [0]
    p50, p99 = (round(ordered[len(ordered) * rank // 100] * 1e6) for rank in (50, 99))
    say({"n": len(took), "secs": seconds, "fails": fails, "p50": p50, "p99": p99})


def blocking(propose: Callable[[bytes], object], threads: int, size: int, seconds: float) -> None:
    """Measures threads that each write one command at a time, after a warm-up of half of `seconds`.
    A failed write ends the program."""
    is_counting, has_ended = threading.Event(), threading.Event()

    def keep_writing() -> list[float]:
        command = bytes([7]) * size
        took: list[float] = []
        while True:
            start = time.perf_counter()
            propose(command)
            if has_ended.is_set():
                return took
            if is_counting.is_set():
                took.append(time.perf_counter() - start)

    with ThreadPoolExecutor(threads) as pool:
        writers = [pool.submit(keep_writing) for _ in range(threads)]
        time.sleep(seconds / 2)
        say({"begin": True})
        began = time.perf_counter()
        is_counting.set()
        time.sleep(seconds)
        has_ended.set()
        elapsed = time.perf_counter() - began
        say({"end": True})
    report([one for writer in writers for one in writer.result()], elapsed)


class Clock:
    """Counts the calls that complete between the end of the warm-up and the end of the
    measurement."""

    def __init__(self, seconds: float) -> None:
        self.begin = time.perf_counter() + seconds / 2
        self.end = self.begin + seconds
        self.took: list[float] = []
        self.is_counting = False

    def count(self, start: float) -> bool:
        """Record a call that began at `start`. Returns whether to continue."""
        now = time.perf_counter()
        if start >= self.begin and not self.is_counting:
            self.is_counting = True
            say({"begin": True})
        if now >= self.end:
            return False
        if self.is_counting:
            self.took.append(now - start)
        return True

    def report(self) -> None:
        # In a very short measurement, a single call can outlast all of it.
        if not self.is_counting:
            say({"begin": True})
        say({"end": True})
        report(self.took, self.end - self.begin)


async def many(group: Any, flight: int, command: bytes | None, seconds: float) -> None:
    """Measures tasks that each make one call at a time. Without a command, they read."""
    clock = Clock(seconds)

    async def call() -> None:
        start = time.perf_counter()
        while clock.count(start):
            start = time.perf_counter()
            await (
                group.read(lambda counter: counter.value)
                if command is None
                else group.propose(command)
            )

    await asyncio.gather(*(call() for _ in range(flight)))
    clock.report()
