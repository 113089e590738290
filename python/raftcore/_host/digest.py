"""Computes the digest of a state machine's state. Equal states give equal digests, in any process.

A value is serialized to a string, with sets and dicts sorted. Long parts are replaced by their
hashes. Members with different releases compare these digests, so the format must not change.
For speed, `src/host/digest.rs` writes the same format for plain values without cycles.
"""

import hashlib
from collections.abc import Callable
from contextlib import suppress
from enum import Enum
from pathlib import PurePath
from typing import Any, BinaryIO
from weakref import WeakSet

from .native import _check_digest_is_wanted, _plain_text
from .saving import saved_state
from .state_machine import StateMachine, log_warning, overrides
from .typed.codec import Codec
from .typed.parts import (
    _CONTAINERS,
    _IMMUTABLE,
    Attributes,
    _attributes,
    compared_attributes,
    is_mutable,
)

_LONGEST_TEXT = 100
# A nested native walk takes more of the thread's stack than Python's, so deeper ones are not begun.
_MAX_NATIVE_WALKS = 8

# The classes whose `freeze_digest` has returned no copy. It is not called again, because
# commands would wait for it too.
_ignored: WeakSet[type] = WeakSet()


def digest_of(machine: StateMachine) -> bytes | None:
    """Return the state digest for `Group.verify`, or None if the host should hash the output of
    `save_to`."""
    value = machine.state_digest()
    if value is None:
        if type(machine).save_to is not StateMachine.save_to:
            return None
        value = saved_state(machine)
    return encoded(value, machine._raftcore_codec)


def frozen_digest(machine: StateMachine) -> Callable[[BinaryIO], object] | None:
    """Call `freeze_digest`. Return a function that writes the digest of its copy, or None."""
    if not _is_compared_by_save(machine):
        return machine.freeze_digest()
    if type(machine) in _ignored or (write := machine.freeze_digest()) is None:
        return None
    # No program can write the digest of what `save` returns, so it hands over a whole copy.
    copy = getattr(write, "__self__", None)
    if (
        isinstance(copy, StateMachine)
        and copy is not machine
        and write == copy.save_to
        and _is_compared_by_save(copy)
    ):
        return lambda file: file.write(encoded(saved_state(copy), copy._raftcore_codec))
    _ignored.add(type(machine))
    log_warning(
        f"{type(machine).__qualname__}.freeze_digest is ignored from now on, so commands wait for "
        "each digest: let it make a copy of the state machine, and return `copy.save_to`"
    )
    return None


def _is_compared_by_save(machine: StateMachine) -> bool:
    return type(machine).save_to is StateMachine.save_to and not overrides(machine, "state_digest")


def encoded(value: object, codec: Codec | None) -> bytes:
    """Return the bytes that the host hashes for the result of `state_digest` or `save`."""
    if type(value) is bytes:
        # Other values are converted below to a text format that only this Python package produces.
        # Bytes skip that conversion, so a member written in another language can return the same
        # digest.
        return value
    try:
        text = _Tree(codec).text(value)
    except _Cycle:
        text = _Graph(codec).whole(value)
    return text.encode()


class _Cycle(ValueError):
    """Raised when a value contains a reference to itself."""


def _shortened(text: str) -> str:
    return text if len(text) <= _LONGEST_TEXT else "#" + hashlib.sha256(text.encode()).hexdigest()


class _Tree:
    """Serializes values that have no reference cycles. Object identity is ignored: the string is
    the same whether a value refers to one container twice or holds two equal containers."""

    def __init__(self, codec: Codec | None, attributes: Attributes = _attributes) -> None:
        self._codec, self._attributes = codec, attributes
        # Maps the `id()` of each value to its serialized string. The string is None while the value
        # is being serialized.
        self._known: dict[int, str | None] = {}
        # Holding the values keeps Python from reusing their ids.
        self._kept: list[object] = []
        self._native_walks = 0

    def text(self, value: Any) -> str:
        _check_digest_is_wanted()
        kind = value.__class__
        # Avoid `repr`: it depends on Python's Unicode version, and fails for very large ints.
        if kind is str or kind is bytes or kind is bool or value is None:
            return ascii(value)
        if kind is int:
            return hex(value)
        if kind is float:
            # Serialize a float that is a whole number like an int, because a codec may restore 1 as
            # 1.0.
            return hex(int(value)) if value.is_integer() else repr(value)
        return self._compound(value)

    def _compound(self, value: Any) -> str:
        if id(value) in self._known:
            if (known := self._known[id(value)]) is None:
                raise _Cycle(f"a {type(value).__qualname__} contains itself")
            return known
        self._known[id(value)] = None
        self._kept.append(value)
        if type(value) in _CONTAINERS and self._native_walks < _MAX_NATIVE_WALKS:
            self._native_walks += 1
            text = _plain_text(value, self.text, self._known, self._kept)
            self._native_walks -= 1
        else:
            text = self._contents(value)
        self._known[id(value)] = text
        return text

    def _contents(self, value: Any) -> str:
        kind = value.__class__
        if self._codec is not None and kind not in _CONTAINERS:
            return _typed(value, self._codec)
        if issubclass(kind, dict):
            pairs = (f"{self.text(key)}:{self.text(item)}" for key, item in value.items())
            label, items = "dict", sorted(pairs)
        elif issubclass(kind, set | frozenset):
            label, items = "set", sorted(map(self.text, value))
        elif issubclass(kind, list | tuple):
            label, items = kind.__qualname__, list(map(self.text, value))
        else:
            label, items = kind.__qualname__, [self.text(_state_of(value, self._attributes))]
        return _shortened(f"{label}({','.join(items)})")


class _Graph(_Tree):
    """Serializes a value that has reference cycles. Each list and dict gets a number, in order of
    discovery, and references are written as that number."""

    def __init__(self, codec: Codec | None, attributes: Attributes = _attributes) -> None:
        super().__init__(codec, attributes)
        self._found: list[object] = []
        self._numbers: dict[int, int] = {}

    def whole(self, value: object) -> str:
        texts = [self.text(value)]
        # Serializing a container appends newly seen nested containers to `_found`, so this loop
        # visits them too.
        texts += (self._contents(self._in_order(container)) for container in self._found)
        return _shortened(";".join(texts))

    def _in_order(self, container: Any) -> object:
        """Return a dict sorted by key, and any other container unchanged. Nested containers are
        numbered in the order in which they are visited, and those numbers must not depend on the
        dict's insertion order."""
        if container.__class__ is not dict:
            return container
        return {key: container[key] for key in sorted(container, key=self.text)}

    def _is_numbered(self, value: object) -> bool:
        return value.__class__ in (list, dict)

    def _compound(self, value: Any) -> str:
        if not self._is_numbered(value):
            return self._contents(value)
        number = self._numbers.setdefault(id(value), len(self._found))
        if number == len(self._found):
            self._found.append(value)
        return f"@{number}"


class _TypedGraph(_Graph):
    """Serializes instances of the application's classes that form reference cycles, such as a tree
    with parent pointers."""

    def _is_numbered(self, value: object) -> bool:
        return is_mutable(value.__class__)


def _typed(value: object, codec: Codec) -> str:
    """Serialize a value for the state digest, as its codec stores it. The codec's output is not
    used directly, because the codec may write the items of a set in any order."""
    with suppress(TypeError, _Cycle):
        if not codec._checks_itself():
            return _Tree(None).text(codec.decode(codec.encode(value)))
        with suppress(_Cycle):
            return _Tree(None, compared_attributes).text(value)
        return _TypedGraph(None, compared_attributes).whole(value)
    # The value cannot be inspected, so use the codec's output.
    return _Tree(None).text(codec.encode(value))


def _state_of(value: Any, attributes: Attributes) -> object:
    """Return the data that distinguishes an object from others of its class."""
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, (*_IMMUTABLE, PurePath)):
        return str(value)
    if callable(value) and hasattr(value, "__qualname__"):
        return value.__qualname__
    if (fields := attributes(value)) is not None:
        return fields
    # Fall back to `__reduce_ex__`, which returns the state that `copy.copy` would copy.
    parts: list[Any] = list(value.__reduce_ex__(4))
    return [list(part) if hasattr(part, "__next__") else part for part in parts]
