"""Walks through the parts of typed values, to find what a codec has lost."""

from __future__ import annotations

import dataclasses
import reprlib
from collections.abc import Iterator
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

_SIMPLE = frozenset({type(None), bool, int, float, str, bytes})
_IMMUTABLE = (Enum, Decimal, UUID, date, time, timedelta)
_CONTAINERS = (list, tuple, dict, set, frozenset)


def _attributes(value: Any) -> dict[str, Any] | None:
    """Return the fields of a dataclass, a msgspec Struct or a pydantic model."""
    kind: Any = value.__class__
    if dataclasses.is_dataclass(kind):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(kind)}
    if hasattr(kind, "__struct_fields__"):
        return {name: getattr(value, name) for name in kind.__struct_fields__}
    if hasattr(kind, "model_fields"):
        return dict(value) | (value.__pydantic_private__ or {})
    return None


def parts(value: Any) -> Iterator[tuple[str, Any, Any]]:
    """Yield the direct parts of a value: a format for the step there, its argument, the part."""
    kind = value.__class__
    if issubclass(kind, dict):
        for key, item in value.items():
            yield ".keys()", None, key
            yield "[{!r}]", key, item
    elif issubclass(kind, list | tuple):
        yield from (("[{}]", at, item) for at, item in enumerate(value))
    elif issubclass(kind, set | frozenset):
        yield from (("{{{!r}}}", item, item) for item in value)
    else:
        yield from ((".{}", name, item) for name, item in (_attributes(value) or {}).items())


def path_to(part: object, value: object) -> str | None:
    """Return the path from a value to one of its parts."""
    if part is value:
        return ""
    for step, argument, item in parts(value):
        if (rest := path_to(part, item)) is not None:
            return step.format(argument) + rest
    return None


def walk(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    """Yield a value and its parts outside of sets, with paths that are equal in all processes."""
    yield path, value
    if value.__class__ in _SIMPLE or issubclass(value.__class__, set | frozenset):
        return
    for at, (step, name, item) in enumerate(parts(value)):
        yield from walk(item, f"{path}.{name if step == '.{}' else at}")


def check_same(before: object, after: object) -> None:
    """Raise ValueError with the path to the first part that differs in type or value."""
    if found := _difference(before, after):
        path, old, new = found
        # The text of a secret does not show its value.
        other = "another value" if _show(old) == _show(new) else _show(new)
        raise ValueError(f"{_show(old)} comes back as {other} - at `${path}`")


def _show(value: object) -> str:
    short = reprlib.Repr()
    short.maxother = 120
    return f"{type(value).__qualname__} {short.repr(value)}"


def _difference(before: Any, after: Any) -> tuple[str, object, object] | None:
    kind, here = before.__class__, ("", before, after)
    if kind is not after.__class__:
        # An int is a valid value of a field of type float.
        return None if kind is int and after.__class__ is float and before == after else here
    if kind in _SIMPLE or issubclass(kind, _IMMUTABLE):
        return None if _is_equal(before, after) else here
    if issubclass(kind, set | frozenset):
        if before != after:
            return here
        # Equal items can differ in type.
        equal = {item: item for item in after}
        ordered: Any = [equal[item] for item in before]
        after = ordered
    elif not issubclass(kind, _CONTAINERS) and _attributes(before) is None:
        return None if _is_same_object(before, after) else here
    old, new = list(parts(before)), list(parts(after))
    for (step, argument, one), (_, _, other) in zip(old, new, strict=False):
        if found := _difference(one, other):
            return step.format(argument) + found[0], found[1], found[2]
    if (
        hasattr(before.__class__, "model_fields")
        and before.model_fields_set != after.model_fields_set
    ):
        return ".model_fields_set", before.model_fields_set, after.model_fields_set
    return None if len(old) == len(new) else here


def _is_same_object(before: Any, after: Any) -> bool:
    """Compare two objects of a class whose fields are unknown."""
    if before is after or (before == after) is True:
        return True
    # The class may lack `==`, or hold NaN. Compare the state that `copy.copy` would copy.
    try:
        old, new = (
            [list(part) if hasattr(part, "__next__") else part for part in it.__reduce_ex__(4)]
            for it in (before, after)
        )
    except TypeError:
        return False
    return _difference(old, new) is None


def _is_equal(before: Any, after: Any) -> bool:
    if isinstance(before, datetime | time) and before.tzinfo and after.tzinfo:
        # A named zone has no fixed offset. With only an offset, arithmetic gives other results.
        offsets = (before.tzinfo.utcoffset(None), after.tzinfo.utcoffset(None))
        return bool(before == after) and offsets[0] == offsets[1]
    # NaN differs from itself.
    return bool(before == after) or repr(before) == repr(after)


def copied_part(state: object) -> object | None:
    """Return a mutable object that occurs inside a typed value and somewhere else, too."""
    seen: dict[int, bool] = {}
    pending: list[tuple[Any, bool]] = [(state, False)]
    while pending:
        value, is_inside = pending.pop()
        if value.__class__ in _SIMPLE or isinstance(value, _IMMUTABLE):
            continue
        if _is_mutable(value):
            if id(value) in seen:
                if is_inside or seen[id(value)]:
                    found: object = value
                    return found
                continue
            seen[id(value)] = is_inside
        is_inside = is_inside or value.__class__ not in _CONTAINERS
        pending += ((item, is_inside) for _, _, item in parts(value))
    return None


def _is_mutable(value: Any) -> bool:
    kind = value.__class__
    if issubclass(kind, tuple | frozenset):
        return False
    # Frozen dataclasses, Structs and models have a hash of their own.
    return kind.__hash__ is None or kind.__hash__ is object.__hash__
