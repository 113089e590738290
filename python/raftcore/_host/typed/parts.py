"""Traverses the objects nested in a value, to find data or shared references that a codec would
lose."""

import dataclasses
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from datetime import date, time, timedelta
from decimal import Decimal
from enum import Enum
from functools import cached_property
from itertools import chain
from types import MemberDescriptorType
from typing import Any
from uuid import UUID

_SIMPLE = frozenset({type(None), bool, int, float, str, bytes})
_IMMUTABLE = (Enum, Decimal, UUID, date, time, timedelta)
_CONTAINERS = (list, tuple, dict, set, frozenset)
_COLLECTIONS = (*_CONTAINERS, deque)

#: A function that returns the attributes of a dataclass, Struct or model, and otherwise None.
Attributes = Callable[[Any], dict[str, Any] | None]


class _Results(dict[Any, Any]):
    def __init__(self, function: Callable[[Any], Any]) -> None:
        super().__init__()
        self._function = function

    def __missing__(self, kind: Any) -> Any:
        return self.setdefault(kind, self._function(kind))


def per_type[Result](function: Callable[[Any], Result]) -> Callable[[Any], Result]:
    """Cache a function's result for each type. `functools.cache` is not used, because mypy's
    stubtest would fail on it."""
    return _Results(function).__getitem__


def _attributes(value: Any) -> dict[str, Any] | None:
    """Return the fields of a dataclass, a msgspec Struct or a pydantic model."""
    kind: Any = value.__class__
    if (names := _field_names(kind)) is not None:
        return {name: getattr(value, name) for name in names}
    if is_model(kind):
        own: dict[str, Any] = value.__dict__
        public = {name: it for name, it in own.items() if name[0] != "_"}
        for more in (value.__pydantic_extra__, value.__pydantic_private__):
            public.update(more or ())
        return public
    return None


def compared_attributes(value: Any) -> dict[str, Any] | None:
    """Like `_attributes`, with all that `MsgspecCodec` stores, for comparing states. Of the other
    attributes and excluded fields, only plain data counts: an object there is usually a helper or
    a pointer to the parent. A read computes a cached property on only one member."""
    if (fields := _attributes(value)) is None:
        return None
    kind = value.__class__
    declared = getattr(kind, "model_fields", {}).items()
    shown = _field_names(kind) or [name for name, it in declared if not it.exclude]
    return {
        name: part
        for name, part in (fields | other_attributes(value, fields)).items()
        if name in shown or (name not in caches_of(kind) and all(map(_is_data, walk(part))))
    }


def _is_data(value: object) -> bool:
    return isinstance(value, (*_SIMPLE, *_IMMUTABLE, *_CONTAINERS, deque))


def has_fields(kind: type) -> bool:
    """Return whether a class is a dataclass, a msgspec Struct or a pydantic model."""
    return is_model(kind) or _field_names(kind) is not None


@per_type
def _field_names(kind: Any) -> tuple[str, ...] | None:
    if dataclasses.is_dataclass(kind):
        return tuple(field.name for field in dataclasses.fields(kind))
    return getattr(kind, "__struct_fields__", None)


@per_type
def is_model(kind: Any) -> bool:
    """Return whether a class is a pydantic model, without importing pydantic."""
    return hasattr(kind, "model_validate_json")


@per_type
def caches_of(kind: type) -> set[str]:
    """Return the names of a class's cached properties."""
    members = (pair for base in kind.__mro__ for pair in vars(base).items())
    return {name for name, it in members if isinstance(it, cached_property)}


def other_attributes(value: Any, fields: dict[str, Any]) -> dict[str, Any]:
    """Return the attributes of an object that are not among its fields."""
    found: dict[str, Any] = getattr(value, "__dict__", {})
    if slots := _slots(value.__class__):
        found = found | {name: getattr(value, name) for name in slots if hasattr(value, name)}
    if is_model(value.__class__) and value.__pydantic_private__:
        found = found | value.__pydantic_private__
    if found.keys() <= fields.keys():
        return {}
    # Ignore `__orig_class__`, which a call like `Box[int](1)` sets.
    return {key: it for key, it in found.items() if key not in fields and key != "__orig_class__"}


@per_type
def _slots(kind: type) -> list[str]:
    bases = (it for it in kind.__mro__ if "__slots__" in vars(it))
    members = (pair for base in bases for pair in vars(base).items())
    return [name for name, it in members if type(it) is MemberDescriptorType and name[:2] != "__"]


def parts(value: Any) -> Iterator[tuple[str, Any, Any]]:
    """Yield a tuple for each direct child of a value: a format string for the child's path segment
    (such as `.{}`), the argument for that string, and the child."""
    kind = value.__class__
    if issubclass(kind, (dict, frozendict)):
        for key, item in value.items():
            yield ".keys()", None, key
            yield "[{!r}]", key, item
    elif issubclass(kind, (list, tuple, deque)):
        for at, item in enumerate(value):
            yield "[{}]", at, item
    elif issubclass(kind, (set, frozenset)):
        for item in value:
            yield "{{{!r}}}", item, item
    else:
        for name, item in (_attributes(value) or {}).items():
            yield ".{}", name, item


def path_to(part: object, value: object) -> str | None:
    """Return the path at which the object `part` is nested in `value`, or None if it is not
    found."""
    return next((path for path, it, _ in _search(value, "", {}) if it is part), None)


def path_to_cycle(value: object) -> str | None:
    """Return the path to a reference cycle in `value`, or None if there is no cycle."""
    return next((path for path, _, is_open in _search(value, "", {}) if is_open), None)


def _search(value: Any, path: str, is_open: dict[int, bool]) -> Iterator[tuple[str, Any, bool]]:
    """Yield each object nested in `value` as (path, object, whether it closes a reference cycle).
    Each object's children are visited only once."""
    yield path, value, is_open.get(id(value), False)
    if id(value) not in is_open:
        is_open[id(value)] = True
        for step, argument, item in parts(value):
            yield from _search(item, path + step.format(argument), is_open)
        is_open[id(value)] = False


def walk(value: object) -> Iterator[Any]:
    """Yield a value and every object nested in it."""
    return (part for _, part, _ in _search(value, "", {}))


def copied_part(state: object, *, is_kept_within: bool) -> object | None:
    """Return a shared mutable object that a snapshot would split into copies, or None. The codec
    encodes each instance of an application class in `state` separately. For example, if two
    instances share one list, each gets its own list after a restore. The same happens if an
    instance shares the list with any other part of `state`.

    A single instance may also refer to the same list twice. Set `is_kept_within` if the codec
    restores that as one list. Such a list is then not reported.
    """
    # An object's owner is the outermost instance of an application class that contains it, or None.
    # The codec encodes each owner separately. An object found under two owners would thus be
    # copied. This dict maps the `id()` of each mutable object seen so far to its owner.
    owners: dict[int, object] = {}
    # Keeps the loop from following a reference cycle forever. `owners` does that only for mutable
    # objects, so this set covers immutable ones. Each item holds the `id()` of an object and of its
    # owner.
    visited: set[tuple[int, int]] = set()
    pending: list[tuple[Any, object]] = [(state, None)]
    while pending:
        value, owner = pending.pop()
        kind = value.__class__
        if is_atom(kind):
            continue
        if is_mutable(kind):
            if id(value) in owners:
                is_own = owners[id(value)] is owner or (
                    owners[id(value)] is None and value is owner
                )
                if is_own and (owner is None or is_kept_within):
                    continue
                found: object = value
                return found
            owners[id(value)] = owner
        elif is_kept_within and kind not in _CONTAINERS:
            if (id(value), id(owner)) in visited:
                continue
            visited.add((id(value), id(owner)))
        if owner is None and kind not in _CONTAINERS:
            owner = value
        for item in _stored_parts(value, is_kept_within):
            if item.__class__ not in _SIMPLE:
                pending.append((item, owner))
    return None


def _stored_parts(value: Any, has_other_attributes: bool) -> Iterable[Any]:
    """Return the children that `parts` yields, and the other attributes that a codec stores."""
    kind = value.__class__
    if kind is list:
        children: Iterable[Any] = value
        return children
    fields = _attributes(value)
    if issubclass(kind, (dict, frozendict)):
        children = chain.from_iterable(value.items())
    else:
        children = value if issubclass(kind, _COLLECTIONS) else (fields or {}).values()
    if has_other_attributes and fields is not None:
        others = other_attributes(value, fields)
        return chain(children, filter(_has_parts, others.values())) if others else children
    if hasattr(value.__class__, "__attrs_attrs__"):
        # msgspec stores the objects of the library attrs too.
        return chain(children, other_attributes(value, {}).values())
    return children


@per_type
def is_atom(kind: type) -> bool:
    """Return whether a class's objects are immutable, and have no parts."""
    return kind in _SIMPLE or issubclass(kind, _IMMUTABLE)


def count_mutable(value: object) -> int:
    """Return the number of distinct mutable objects in a value."""
    return len({id(it) for it in walk(value) if is_mutable(it.__class__)})


def _has_parts(value: object) -> bool:
    return isinstance(value, (*_CONTAINERS, deque, frozendict)) or has_fields(value.__class__)


@per_type
def is_mutable(kind: Any) -> bool:
    """Return whether a class's objects are mutable, so that sharing differs from copying."""
    if issubclass(kind, tuple | frozenset):
        return False
    if (options := getattr(kind, "__dataclass_params__", None)) is not None:
        return not options.frozen
    if kind.__hash__ is None or kind.__hash__ is object.__hash__:
        return True
    # A `__hash__` method does not prove that a class is immutable, so check its `frozen` setting.
    if (config := getattr(kind, "__struct_config__", None)) is not None:
        return not config.frozen
    return is_model(kind) and not kind.model_config.get("frozen")
