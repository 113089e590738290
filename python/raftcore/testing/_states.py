"""Helpers that detect divergence between members: they turn a state machine's state into comparable
text, and vary the iteration order of its sets."""

import hashlib
import io
from collections import deque
from collections.abc import Callable
from datetime import datetime, time
from typing import Any, BinaryIO

from .._host.saving import check_written, saved_state, write_and_flush
from .._host.state_machine import StateMachine
from .._host.typed.compare import fixed_zone
from .._host.typed.parts import _SIMPLE, compared_attributes, parts

_COLLECTIONS: tuple[type[Any], ...] = (list, tuple, deque)


def describe(value: Any, outer: tuple[int, ...] = ()) -> str:
    """Describe `value` as a string. Equal values give equal strings, even if sets within them
    iterate in different orders."""
    kind = value.__class__
    if kind in _SIMPLE:
        return repr(value)
    if id(value) in outer:
        return "..."
    outer = (*outer, id(value))
    if issubclass(kind, set | frozenset):
        return "{" + ", ".join(sorted(describe(item, outer) for item in value)) + "}"
    if issubclass(kind, dict):
        pairs = (f"{describe(key, outer)}: {describe(it, outer)}" for key, it in value.items())
        return "{" + ", ".join(pairs) + "}"
    if issubclass(kind, _COLLECTIONS):
        items = ", ".join(describe(item, outer) for item in value)
        return f"({items})" if issubclass(kind, tuple) else f"[{items}]"
    if zone := issubclass(kind, datetime | time) and fixed_zone(value.tzinfo):
        return repr(value.replace(tzinfo=zone))
    fields = compared_attributes(value)
    if fields is None and kind.__repr__ is object.__repr__:
        # The default repr contains the object's address, so describe its attributes instead.
        fields = getattr(value, "__dict__", {})
    if fields is None:
        return repr(value)
    shown = ", ".join(f"{name}={describe(item, outer)}" for name, item in fields.items())
    return f"{kind.__qualname__}({shown})"


class _File(io.BytesIO):
    """A BytesIO that keeps its contents when closed, because `save_to` may close the file."""

    data = b""

    def close(self) -> None:
        if not self.closed:
            self.data = self.getvalue()
        super().close()


def describe_state(machine: StateMachine, digest: Callable[[Any], object] | None) -> str:
    """Return a text that represents the state of `machine`. It is based on `digest(machine)` if
    `digest` is given, and otherwise on the machine's saved state or its own `state_digest`."""
    if digest is not None:
        return describe(digest(machine))
    if type(machine).save_to is StateMachine.save_to:
        return describe(saved_state(machine))
    if (own := machine.state_digest()) is not None:
        return describe(own)
    write: Callable[[BinaryIO], object] = machine.save_to
    with _File() as file:
        result = write_and_flush(write, file)
    data = file.data
    check_written(write, result, is_empty=not data)
    return repr(data) if len(data) <= 1000 else f"SHA-256 {hashlib.sha256(data).hexdigest()}"


def reorder_sets(machine: StateMachine, member: int) -> None:
    """Give the sets in a state a different iteration order on each member, as they would have in
    separate processes.

    The iteration order of a set depends on the size of its hash table, and on the order of
    insertion.
    """
    fillers = [(0.5772156649, number) for number in range(20 * member)]
    package = type(machine).__module__.partition(".")[0]
    seen: dict[int, object] = {}
    pending: list[Any] = [machine]
    while pending:
        value = pending.pop()
        kind = value.__class__
        if kind in _SIMPLE or id(value) in seen:
            continue
        seen[id(value)] = value
        if kind is set:
            items = list(value)
            value.clear()
            value.update(fillers, reversed(items))
            # The dummy items in `fillers` were added only to enlarge the set's hash table. Remove
            # them one by one with `discard`, because `difference_update` would shrink the table
            # again.
            for filler in fillers:
                value.discard(filler)
        pending += (item for _, _, item in parts(value))
        # Follow an object's attributes only if its class is from the application's own package.
        # Library objects such as loggers may contain sets that other threads are using.
        if kind.__module__.partition(".")[0] == package:
            pending += getattr(value, "__dict__", {}).values()


def describe_function(function: object) -> str:
    """Return the name of a function, and its source location if it has one."""
    function = getattr(function, "func", function)  # Unwrap a functools.partial.
    name: str = getattr(function, "__qualname__", type(function).__qualname__)
    code = getattr(function, "__code__", None)
    return name if code is None else f"{name} ({code.co_filename}:{code.co_firstlineno})"
