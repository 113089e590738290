"""Timers for a state machine that has many. Copy this file into your program."""

from collections.abc import Callable
from heapq import heappop, heappush


class Timers[Value]:
    """Named values, each due at `deadline(value)`. Never change a value: `set` a new one.

    The heap is only a cache. No result depends on its history, so snapshots leave it out.
    """

    def __init__(self, saved: dict[str, Value], deadline: Callable[[Value], float]) -> None:
        self._values, self._deadline = dict(saved), deadline
        self._heap = self._entries()

    def save(self) -> dict[str, Value]:
        return dict(self._values)

    def get(self, name: str) -> Value | None:
        return self._values.get(name)

    def set(self, name: str, value: Value) -> None:
        self._values[name] = value
        heappush(self._heap, (self._deadline(value), name))
        self._prune()

    def pop(self, name: str) -> Value | None:
        value = self._values.pop(name, None)
        self._prune()
        return value

    def earliest(self) -> float | None:
        return self._heap[0][0] if self._heap else None

    def pop_due(self, now: float) -> dict[str, Value]:
        """Remove and return the values that are due, ordered by deadline and then by name."""
        due = {}
        while self._heap and self._heap[0][0] <= now:
            name = self._heap[0][1]
            due[name] = self._values.pop(name)
            self._prune()
        return due

    def _entries(self) -> list[tuple[float, str]]:
        # A sorted list is a heap.
        return sorted((self._deadline(value), name) for name, value in self._values.items())

    def _prune(self) -> None:
        """Drop outdated entries from the top of the heap, or all if they are the majority."""
        if len(self._heap) > 2 * len(self._values):
            self._heap = self._entries()
        while self._heap:
            time, name = self._heap[0]
            if name in self._values and self._deadline(self._values[name]) == time:
                return
            heappop(self._heap)
