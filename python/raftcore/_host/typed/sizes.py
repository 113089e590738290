"""Finds a lower bound for the bytes of an encoded value.

msgspec and pydantic copy a shared part for each reference to it, and cannot be stopped at a limit.
The search here visits each object once. It must never count too much, or it would refuse a command
that fits. So it leaves out what a form may omit, and what the application's serializers write.
"""

from collections import deque
from collections.abc import Iterable
from itertools import chain
from typing import Any

from .parts import other_attributes, per_type
from .records import Field, record_of

#: A node of the exact form has at least a header and the name of its kind, and a reference to it.
NODE_BYTES = 8
# No form nests this deep, and encoding says so.
_MAX_DEPTH = 200
_MAX_BYTES = 2**31


def min_bytes(value: object, object_bytes: int) -> int:
    """Return the bound for a form in which each container or record takes `object_bytes`."""
    return min(_total([value], object_bytes, {}, 0), _MAX_BYTES)


def _total(
    items: Iterable[Any], object_bytes: int, known: dict[int, tuple[int, object]], depth: int
) -> int:
    """`known` has the sizes by `id()`. It holds each object, so that its id is not reused."""
    total = 0
    for item in items:
        kind = item.__class__
        if kind is str or kind is bytes or kind is bytearray:
            total += 1 + len(item)
        elif kind is int:
            total += 1 + item.bit_length() // 8
        elif kind is float or kind is bool or item is None:
            total += 1
        elif (key := id(item)) in known:
            total += known[key][0]
        elif depth < _MAX_DEPTH:
            # A cycle ends here. Encoding refuses it with its own error.
            known[key] = 0, item
            parts = item if kind is list else _stored_parts(item)
            size = object_bytes + _total(parts, object_bytes, known, depth + 1)
            known[key] = size, item
            total += size
    return total


def _stored_parts(value: Any) -> Iterable[Any]:
    kind = value.__class__
    if (fields := _stored_fields(kind)) is None:
        if issubclass(kind, (dict, frozendict)):
            return chain(value, value.values())
        if hasattr(kind, "__attrs_attrs__"):
            # msgspec leaves out the private attributes.
            attributes = other_attributes(value, {})
            return [it for name, it in attributes.items() if not name.startswith("_")]
        return value if issubclass(kind, (list, tuple, set, frozenset, deque)) else ()
    stored: list[Any] = []
    for field in fields:
        part = getattr(value, field.name, None)
        if not (field.has_default and field.is_default(part)):
            stored.append(part)
    if fields and (extra := getattr(value, "__pydantic_extra__", None)):
        stored += extra.values()
    return stored


@per_type
def _stored_fields(kind: type) -> list[Field] | None:
    if (record := record_of(kind)) is None:
        return None
    if record.has_serializer:
        return []
    return [field for field in record.fields.values() if not field.may_be_excluded]
