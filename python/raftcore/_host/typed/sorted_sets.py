"""Orders the sets of a command. `propose_once` compares a repetition by its bytes, but a set's own
order differs between processes. A set that cannot be ordered keeps its own order."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any

from .compare import check_equal
from .parts import _CONTAINERS, parts
from .records import Record, record_of


def sorted_items(items: Iterable[Any]) -> Iterable[Any]:
    """Return the items of a set, for the exact form."""
    with suppress(Exception):
        return sorted(items, key=_sort_key)
    return items


def _sort_key(value: Any) -> tuple[Any, ...]:
    kind = value.__class__
    inner = [_sort_key(it) for _, _, it in parts(value)]
    if issubclass(kind, set | frozenset):
        inner.sort()
    # Unlike `repr`, `ascii` does not depend on Python's version of Unicode.
    return kind.__name__, "" if inner else ascii(value), inner


def with_sorted_sets(value: object, plain: Any, decode: Callable[[Any], object]) -> Any:
    """Return `plain`, the annotated form of `value`, with the lists that stand for sets sorted."""
    with suppress(Exception):
        if (ordered := _sorted(value, plain)) != plain:
            # A custom serializer may have made a list whose order has a meaning.
            check_equal(value, decode(ordered))
            return ordered
    return plain


def _sorted(value: Any, plain: Any) -> Any:
    if plain.__class__ not in (dict, list, tuple):
        return plain
    if getattr(value, "__pydantic_root_model__", False):
        return _sorted(value.root, plain)
    record = record_of(value.__class__)
    if plain.__class__ is dict:
        return _sorted_dict(value, plain, record)
    if record is not None:
        value = _as_array(value, record)[: len(plain)]
    if not issubclass(value.__class__, (*_CONTAINERS, deque)) or len(value) != len(plain):
        return plain
    items = map(_sorted, value, plain)
    ordered = sorted(items, key=ascii) if isinstance(value, set | frozenset) else list(items)
    return tuple(ordered) if plain.__class__ is tuple else ordered


def _sorted_dict(value: Any, plain: dict[Any, Any], record: Record | None) -> dict[Any, Any]:
    if issubclass(value.__class__, dict):
        if len(value) != len(plain):
            return plain
        keys, items = map(_sorted, value, plain), map(_sorted, value.values(), plain.values())
        return dict(zip(keys, items, strict=True))
    names = {it.key: it.name for it in record.fields.values()} if record else {}
    return {
        key: _sorted(getattr(value, names.get(key, str(key)), None), item)
        for key, item in plain.items()
    }


def _as_array(value: object, record: Record) -> list[Any]:
    fields = [getattr(value, name) for name in record.fields]
    # The array of a tagged Struct begins with the tag.
    is_tagged = record.is_struct and record.kind.__struct_config__.tag is not None
    return [None, *fields] if is_tagged else fields
