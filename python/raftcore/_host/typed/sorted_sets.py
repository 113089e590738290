"""Orders the sets of a command. `propose_once` compares a repetition by its bytes, but a set's own
order differs between processes. A set that cannot be ordered keeps its own order."""

from collections import deque
from collections.abc import Callable, Collection
from contextlib import suppress
from contextvars import ContextVar
from typing import Any

from .parts import _CONTAINERS, _SIMPLE, parts
from .records import Record, record_of


class Sorting:
    """The functions below sort only within the `with` block of a `Sorting` that is on."""

    def __init__(self, *, is_on: bool) -> None:
        # A validator that encodes a value must get the same result as outside of a command.
        self.is_on: bool = is_on and _SORTING.get() is None
        self.has_met_set = False

    def __enter__(self) -> None:
        self._token = _SORTING.set(self)

    def __exit__(self, *exception: object) -> None:
        _SORTING.reset(self._token)


_SORTING = ContextVar[Sorting | None]("sorting", default=None)


def _active() -> Sorting | None:
    sorting = _SORTING.get()
    return sorting if sorting and sorting.is_on else None


def sorted_items(items: Collection[Any]) -> Collection[Any]:
    """Return the items of a set, or of the list that stands for one, in a fixed order."""
    if sorting := _active():
        sorting.has_met_set = True
        with suppress(Exception):
            # The key would make large sets of ids or names several times slower.
            needs_key = {it.__class__ for it in items} not in ({int}, {str}, {bytes})
            return sorted(items, key=_sort_key if needs_key else None)
    return items


def _sort_key(value: Any) -> tuple[Any, ...]:
    kind: Any = value.__class__
    # A frozendict is ordered by its text, because the bytes of a command must not change.
    is_leaf = type(value) in _SIMPLE or issubclass(kind, frozendict)
    inner = [] if is_leaf else [_sort_key(it) for _, _, it in parts(value)]
    if issubclass(kind, set | frozenset):
        inner.sort()
    # Unlike `repr`, `ascii` does not depend on Python's version of Unicode.
    return kind.__name__, "" if inner else ascii(value), inner


def with_sorted_sets(value: object, plain: Any, check: Callable[[Any], None]) -> Any:
    """Return `plain`, the annotated form of `value`, with the lists that stand for sets sorted.
    `check` raises if that changes the meaning, as it can for the list of a custom serializer."""
    if not _active():
        return plain
    with suppress(Exception):
        if (ordered := _sorted(value, plain)) != plain:
            check(ordered)
            return ordered
    return plain


def differ_only_in_order(value: object, plain: Any, other: Any) -> bool:
    """Return whether two annotated forms of `value` are equal once their sets are sorted."""
    return bool(_active() and _sorted(value, plain) == _sorted(value, other))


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
    items = list(map(_sorted, value, plain, strict=False))
    ordered = sorted_items(items) if isinstance(value, set | frozenset) else items
    return tuple(ordered) if plain.__class__ is tuple else ordered


def _sorted_dict(value: Any, plain: dict[Any, Any], record: Record | None) -> dict[Any, Any]:
    if issubclass(value.__class__, dict):
        if len(value) != len(plain):
            return plain
        # Keys keep their order of items, because the bytes of a command must not change.
        return dict(
            zip(plain, map(_sorted, value.values(), plain.values(), strict=False), strict=True)
        )
    names = {it.key: it.name for it in record.fields.values()} if record else {}
    return plain | {
        key: _sorted(getattr(value, names.get(key, str(key)), None), item)
        for key, item in plain.items()
        if item.__class__ not in _SIMPLE
    }


def _as_array(value: object, record: Record) -> list[Any]:
    fields = [getattr(value, name) for name in record.fields]
    # The array of a tagged Struct begins with the tag.
    is_tagged = record.is_struct and record.kind.__struct_config__.tag is not None
    return [None, *fields] if is_tagged else fields
