"""Compares a value with the result of encoding and decoding it."""

import copy
import reprlib
from collections import defaultdict, deque
from collections.abc import Callable
from datetime import datetime, time, timezone, tzinfo
from decimal import Decimal
from types import FunctionType
from typing import Any

from .parts import (
    _COLLECTIONS,
    _CONTAINERS,
    _SIMPLE,
    _attributes,
    caches_of,
    has_fields,
    is_atom,
    is_model,
    is_mutable,
    other_attributes,
    parts,
)

# Classes whose objects cannot be compared through `__reduce_ex__`, keyed by module and name. Each
# maps to a function that returns the state to compare.
_STATES: dict[str, Callable[[Any], object]] = {
    **dict.fromkeys(("_thread.lock", "_thread.RLock", "_thread._local"), lambda _: None),
    **{f"multiprocessing.synchronize.{it}": lambda _: None for it in ("Lock", "RLock")},
    **dict.fromkeys(("_hashlib.HASH", "_hashlib.HMAC"), lambda it: (it.name, it.digest())),
    "_queue.SimpleQueue": lambda it: it.empty() or id(it),
    "_struct.Struct": lambda it: it.format,
    "itertools.count": repr,
    "functools._lru_cache_wrapper": lambda it: it.__wrapped__,
    "logging.Logger": lambda it: it.name,
    "weakref.ReferenceType": lambda it: it(),
}

#: A difference between a value and its decoded copy, as (path, original, decoded). The path locates
#: the nested value that differs. None if nothing differs.
_Difference = tuple[str, object, object] | None


class Constant:
    """A factory for a decoded defaultdict. A function such as `lambda: 0` cannot be stored, so
    the exact form stores its result instead. This class turns the result back into a factory."""

    def __init__(self, value: object) -> None:
        self.value = value

    def __call__(self) -> object:
        """Return a copy of the stored value, so that keys do not share one mutable default."""
        return copy.deepcopy(self.value)


_MISSING = object()
# Stands in a `_Difference` for a decoded object that is not shared as the original was.
_UNSHARED = object()


def check_identical(before: object, after: object, *, keeps_sharing: bool = False) -> None:
    """Raise ValueError if `before` and `after` differ in type or behaviour at any depth. The error
    gives the path to the first difference."""
    _check(_Comparison(is_exact=True, keeps_sharing=keeps_sharing).difference(before, after))


def is_identical(before: object, after: object, *, keeps_sharing: bool = True) -> bool:
    """Return whether `before` and `after`, and all values nested in them, have the same types and
    behaviour."""
    return not _Comparison(is_exact=True, keeps_sharing=keeps_sharing).difference(before, after)


def check_equal(before: object, after: object) -> None:
    """Raise ValueError unless the fields of `before` and `after` have equal values of the same
    types. An int may become an equal float."""
    _check(_Comparison(is_exact=False).difference(before, after))


def _check(found: _Difference) -> None:
    if found:
        path, old, new = found
        # Two different values can have the same repr, for example secrets that hide their contents.
        # Do not print that repr twice.
        other = "another value" if _show(old) == _show(new) else _show(new)
        raise ValueError(f"{_show(old)} comes back as {other} - at `${path}`")


def _show(value: object) -> str:
    if value is _MISSING or value is _UNSHARED:
        return "nothing" if value is _MISSING else "an object that is no longer shared as before"
    short = reprlib.Repr()
    short.maxother = 120
    return f"{type(value).__qualname__} {short.repr(value)}"


def _below(step: str, found: _Difference) -> _Difference:
    return found and (step + found[0], found[1], found[2])


class _Comparison:
    """Compares two values part by part. With `is_exact`, it compares all that an application can
    observe, except the order of sets and the class and name of a time zone with a fixed offset.
    Otherwise it compares the types and `==` equality of the fields."""

    def __init__(self, *, is_exact: bool, keeps_sharing: bool = False) -> None:
        self._is_exact, self._keeps_sharing = is_exact, keeps_sharing
        # The pairs of objects already compared, keyed by their `id()`s. The dict holds both
        # objects, so that Python does not reuse their ids.
        self._pairs: dict[tuple[int, int], tuple[object, object]] = {}
        self._copies: dict[int, int] = {}
        self._originals: dict[int, int] = {}

    def difference(self, before: Any, after: Any) -> _Difference:
        kind = before.__class__
        if before is after and kind in _SIMPLE:
            return None
        here = ("", before, after)
        if kind is not after.__class__:
            may_become = not self._is_exact and kind is int and after.__class__ is float
            return None if may_become and before == after else here
        if is_atom(kind):
            return None if self._is_same_leaf(before, after) else here
        if (pair := (id(before), id(after))) in self._pairs:
            return None
        self._pairs[pair] = (before, after)
        if self._keeps_sharing and is_mutable(kind):
            made = self._copies.setdefault(id(before), id(after))
            if made != id(after) or self._originals.setdefault(made, id(before)) != id(before):
                return "", before, _UNSHARED
        return self._of_compound(before, after)

    def _of_compound(self, before: Any, after: Any) -> _Difference:
        kind = before.__class__
        if issubclass(kind, (set, frozenset)):
            return self._of_sets(before, after)
        if is_model(kind) and before.model_fields_set != after.model_fields_set:
            return ".model_fields_set", before.model_fields_set, after.model_fields_set
        if has_fields(kind):
            return self._of_attributes(before, after)
        if kind in _CONTAINERS:
            return self._of_items(before, after)
        if issubclass(kind, _COLLECTIONS):
            return self._of_items(before, after) or self._of_attributes(before, after)
        return None if self._is_same_object(before, after) else ("", before, after)

    def _of_items(self, before: Any, after: Any) -> _Difference:
        for (step, argument, one), (_, _, other) in zip(parts(before), parts(after), strict=False):
            if found := self.difference(one, other):
                return _below(step.format(argument), found)
        return None if len(before) == len(after) else ("", before, after)

    def _of_attributes(self, before: Any, after: Any) -> _Difference:
        if caches := caches_of(before.__class__):
            _fill_caches(before, after)
        old, new = self._attributes(before), self._attributes(after)
        for name in old | new:
            one, other = old.get(name, _MISSING), new.get(name, _MISSING)
            # A defaultdict whose factory returns a constant is decoded with a `Constant`.
            if other.__class__ is Constant or (one is _MISSING and name in caches):
                continue
            if found := self.difference(one, other):
                return _below(f".{name}", found)
        return None

    def _attributes(self, value: Any) -> dict[str, Any]:
        found = _attributes(value) or {}
        if not self._is_exact:
            return found
        kind = value.__class__
        if issubclass(kind, deque):
            found["maxlen"] = value.maxlen
        if issubclass(kind, defaultdict):
            found["default_factory"] = value.default_factory
        return found | other_attributes(value, found)

    def _of_sets(self, before: Any, after: Any) -> _Difference:
        if before != after:
            return "", before, after
        # Equal sets can hold items of different types, like 1 and 1.0. So compare each item of
        # `before` with the equal item of `after`.
        equal = {item: item for item in after}
        for item in before:
            if found := self.difference(item, equal[item]):
                return _below(f"{{{item!r}}}", found)
        return None

    def _is_same_leaf(self, before: Any, after: Any) -> bool:
        if isinstance(before, (float, Decimal)):
            # Only the text shows the sign of zero and the exponent, and is the same for NaN.
            return repr(before) == repr(after) or (not self._is_exact and before == after)
        if isinstance(before, (datetime, time)):
            return not self.difference(self._clock(before), self._clock(after))
        return bool(before == after)

    def _clock(self, value: datetime | time) -> tuple[object, ...]:
        """Return what distinguishes a time. Date arithmetic differs between a named time zone and
        the fixed offset that it has at that time."""
        zone = value.tzinfo
        if not self._is_exact:
            return value.isoformat(), fixed_zone(zone)
        return value.isoformat(), fixed_zone(zone) or zone, value.fold

    def _is_same_object(self, before: Any, after: Any) -> bool:
        if before is after or (not self._is_exact and (before == after) is True):
            return True
        _fill_caches(before, after)
        try:
            old, new = _state(before), _state(after)
        except TypeError:
            # Only `==` can compare objects that do not expose their state.
            return (before == after) is True
        return not self.difference(old, new)


def fixed_zone(zone: object) -> timezone | None:
    """Return the standard library's equivalent of a time zone, if it has a fixed offset."""
    offset = zone.utcoffset(None) if isinstance(zone, tzinfo) else None
    return None if offset is None else timezone(offset)


def _fill_caches(before: object, after: object) -> None:
    """Compute in `after` each `cached_property` that is computed in `before`."""
    for name in caches_of(before.__class__).intersection(getattr(before, "__dict__", ())):
        getattr(after, name)


def _state(value: Any) -> object:
    """Return an object's internal state, or raise TypeError if it is not accessible."""
    kind = value.__class__
    if known := _STATES.get(f"{kind.__module__}.{kind.__name__}"):
        return known(value)
    if kind is FunctionType:
        cells = [cell.cell_contents for cell in value.__closure__ or ()]
        return id(value.__code__), cells, value.__defaults__, value.__kwdefaults__, value.__dict__
    # `__reduce_ex__` returns the state that `copy.copy` would copy. It gives the items of a
    # container as iterators.
    copied = value.__reduce_ex__(4)
    if isinstance(copied, str):
        return copied
    return copied[:3], [list(it or ()) for it in copied[3:5]]
