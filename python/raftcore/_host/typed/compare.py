"""Compares a value with the result of encoding and decoding it."""

from __future__ import annotations

import copy
import reprlib
import struct
from collections import defaultdict, deque
from collections.abc import Callable
from datetime import datetime, time, tzinfo
from decimal import Decimal
from enum import Enum
from functools import cached_property
from types import FunctionType
from typing import Any

from .parts import (
    _CONTAINERS,
    _IMMUTABLE,
    _SIMPLE,
    _attributes,
    is_model,
    is_mutable,
    other_attributes,
    parts,
)

_COLLECTIONS = (*_CONTAINERS, deque)

# Functions that extract the comparable state of classes without `__reduce_ex__` support, by class
# name.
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

#: The path to a part that differs, and that part's value before and after encoding and decoding.
_Difference = tuple[str, object, object] | None


class Constant:
    """The factory of a restored defaultdict. It replaces a function that returned a constant."""

    def __init__(self, value: object) -> None:
        self.value = value

    def __call__(self) -> object:
        """Return a new copy of the constant."""
        return copy.deepcopy(self.value)


class _Missing:
    def __repr__(self) -> str:
        return "nothing"


_MISSING = _Missing()


def check_identical(
    before: object, after: object, *, keeps_sharing: bool = False, has_only_fields: bool = False
) -> None:
    """Raise ValueError with the path to the first part that differs in type or behaviour."""
    _check(_Identity(keeps_sharing, has_only_fields).difference(before, after))


def check_same_behaviour(before: object, after: object) -> None:
    """Like `check_identical`, but a fixed-offset time zone may change its class."""
    _check(_Behaviour(False, False).difference(before, after))


def is_identical(before: object, after: object, *, keeps_sharing: bool = True) -> bool:
    """Return whether no part differs in type or behaviour."""
    return _Identity(keeps_sharing, False).difference(before, after) is None


def check_equal(before: object, after: object) -> None:
    """Raise ValueError unless the fields have equal values of the same types, or 1.0 for 1."""
    _check(_Equality().difference(before, after))


def _check(found: _Difference) -> None:
    if found:
        path, old, new = found
        # Both reprs can be equal, for example for a secret that hides its value.
        other = "another value" if _show(old) == _show(new) else _show(new)
        raise ValueError(f"{_show(old)} comes back as {other} - at `${path}`")


def _show(value: object) -> str:
    short = reprlib.Repr()
    short.maxother = 120
    return "nothing" if value is _MISSING else f"{type(value).__qualname__} {short.repr(value)}"


def _below(step: str, found: _Difference) -> _Difference:
    return found and (step + found[0], found[1], found[2])


class _Equality:
    """Compares fields by their types and `==`."""

    _keeps_sharing = False

    def __init__(self) -> None:
        # The pairs already compared, by `id`. Both objects are kept, so that their ids are not
        # reused.
        self._pairs: dict[tuple[int, int], tuple[object, object]] = {}

    def difference(self, before: Any, after: Any) -> _Difference:
        kind = before.__class__
        if before is after and kind in _SIMPLE:
            return None
        here = ("", before, after)
        if kind is not after.__class__:
            return None if self._may_become(before, after) else here
        if kind in _SIMPLE or issubclass(kind, _IMMUTABLE):
            return None if self._is_same_leaf(before, after) else here
        if kind in _CONTAINERS and not (before or after or self._keeps_sharing):
            return None
        if (id(before), id(after)) in self._pairs:
            return None
        self._pairs[id(before), id(after)] = (before, after)
        return self._of_compound(before, after)

    def _of_compound(self, before: Any, after: Any) -> _Difference:
        kind, here = before.__class__, ("", before, after)
        if issubclass(kind, (set, frozenset)):
            return self._of_sets(before, after)
        if (fields := _attributes(before)) is not None:
            return self._of_records(before, after, fields)
        if not issubclass(kind, _COLLECTIONS):
            return None if self._is_same_object(before, after) else here
        for (step, argument, one), (_, _, other) in zip(parts(before), parts(after), strict=False):
            if found := self.difference(one, other):
                return _below(step.format(argument), found)
        return None if len(before) == len(after) else here

    def _of_records(self, before: Any, after: Any, fields: dict[str, Any]) -> _Difference:
        kind = before.__class__
        for name in fields.keys() - kind.model_fields.keys() if is_model(kind) else ():
            # A pydantic model lists computed `cached_property` values among its fields, so compute
            # them in `after` too.
            if isinstance(getattr(kind, name, None), cached_property):
                getattr(after, name)
        others = _attributes(after) or {}
        for name, one in fields.items():
            if found := self.difference(one, others.get(name, _MISSING)):
                return _below(f".{name}", found)
        if is_model(before.__class__) and before.model_fields_set != after.model_fields_set:
            return ".model_fields_set", before.model_fields_set, after.model_fields_set
        return None if len(fields) == len(others) else ("", before, after)

    def _of_sets(self, before: Any, after: Any) -> _Difference:
        if before != after:
            return "", before, after
        # Set items that are equal can still differ in type, like 1 and 1.0.
        equal = {item: item for item in after}
        for item in before:
            if found := self.difference(item, equal[item]):
                return _below(f"{{{item!r}}}", found)
        return None

    def _may_become(self, before: Any, after: Any) -> bool:
        return before.__class__ is int and after.__class__ is float and before == after

    def _is_same_leaf(self, before: Any, after: Any) -> bool:
        if isinstance(before, datetime | time) and before.tzinfo and after.tzinfo:
            # A named time zone has no fixed UTC offset. If it is decoded as a fixed offset, date
            # arithmetic gives different results.
            offsets = (before.tzinfo.utcoffset(None), after.tzinfo.utcoffset(None))
            return bool(before == after) and offsets[0] == offsets[1]
        # NaN differs from itself.
        return bool(before == after) or repr(before) == repr(after)

    def _is_same_object(self, before: Any, after: Any) -> bool:
        return before is after or (before == after) is True or bool(self._same_state(before, after))

    def _same_state(self, before: Any, after: Any) -> bool | None:
        """Compare the internal states of two objects. Return None if they are not accessible."""
        try:
            old, new = _state(before), _state(after)
        except TypeError:
            return None
        return self.difference(old, new) is None


class _Identity(_Equality):
    """Compares everything that a program can observe, except the iteration order of a set."""

    def __init__(self, keeps_sharing: bool, has_only_fields: bool) -> None:
        super().__init__()
        self._keeps_sharing, self._has_only_fields = keeps_sharing, has_only_fields
        self._copies: dict[int, int] = {}
        self._originals: dict[int, int] = {}

    def _of_compound(self, before: Any, after: Any) -> _Difference:
        kind, here = before.__class__, ("", before, after)
        if self._keeps_sharing and is_mutable(before):
            made = self._copies.setdefault(id(before), id(after))
            if made != id(after) or self._originals.setdefault(made, id(before)) != id(before):
                return "", before, _Copy()
        if issubclass(kind, deque) and before.maxlen != after.maxlen:
            return ".maxlen", before.maxlen, after.maxlen
        if issubclass(kind, defaultdict) and not _is_same_factory(before, after):
            return ".default_factory", before.default_factory, after.default_factory
        if found := super()._of_compound(before, after):
            return found
        if kind not in _CONTAINERS and issubclass(kind, _COLLECTIONS):
            return self._of_other_attributes(before, after, {}) and here
        return None

    def _of_records(self, before: Any, after: Any, fields: dict[str, Any]) -> _Difference:
        found = super()._of_records(before, after, fields)
        return found or self._of_other_attributes(before, after, fields)

    def _of_other_attributes(self, before: Any, after: Any, fields: dict[str, Any]) -> _Difference:
        old, new = other_attributes(before, fields), other_attributes(after, fields)
        if self._has_only_fields or not (old or new):
            return None
        for name in old | new:
            is_cache = isinstance(getattr(before.__class__, name, None), cached_property)
            if is_cache and name not in old:
                continue
            other = getattr(after, name) if is_cache else new.get(name, _MISSING)
            if found := self.difference(old.get(name, _MISSING), other):
                return _below(f".{name}", found)
        return None

    def _may_become(self, before: Any, after: Any) -> bool:
        return False

    def _is_same_leaf(self, before: Any, after: Any) -> bool:
        kind = before.__class__
        if kind is float:
            return struct.pack("d", before) == struct.pack("d", after)
        if kind in _SIMPLE or issubclass(kind, Enum):
            return before is after or bool(before == after)
        if issubclass(kind, Decimal):
            return str(before) == str(after)
        if issubclass(kind, datetime | time):
            if before.fold != after.fold or before.tzname() != after.tzname():
                return False
            if self.difference(before.tzinfo, after.tzinfo):
                return False
            return bool(before.replace(tzinfo=None) == after.replace(tzinfo=None))
        return bool(before == after)

    def _is_same_object(self, before: Any, after: Any) -> bool:
        if before is after:
            return True
        if (is_same := self._same_state(before, after)) is not None:
            return is_same
        # With `has_only_fields`, both objects were just decoded, so their hidden state is equal.
        return self._has_only_fields or (before == after) is True


def _state(value: Any) -> object:
    """Return an object's internal state, or raise TypeError if it is not accessible."""
    kind = value.__class__
    if known := _STATES.get(f"{kind.__module__}.{kind.__name__}"):
        return known(value)
    if kind is FunctionType:
        cells = [cell.cell_contents for cell in value.__closure__ or ()]
        return id(value.__code__), cells, value.__defaults__, value.__kwdefaults__, value.__dict__
    # This is what `copy.copy` would copy. The items of a container come as iterators.
    copied = value.__reduce_ex__(4)
    if isinstance(copied, str):
        return copied
    return copied[:3], [list(it or ()) for it in copied[3:5]]


class _Behaviour(_Identity):
    """The more lenient comparison for custom codecs, where a difference fails a snapshot."""

    def difference(self, before: Any, after: Any) -> _Difference:
        if isinstance(before, tzinfo) and isinstance(after, tzinfo):
            offset = before.utcoffset(None)
            # Zone names are compared separately, in `_is_same_leaf` for the datetimes that use
            # them.
            if offset is not None and offset == after.utcoffset(None):
                return None
        return super().difference(before, after)

    def _is_same_object(self, before: Any, after: Any) -> bool:
        for name in getattr(before, "__dict__", ()):
            if isinstance(getattr(before.__class__, name, None), cached_property):
                getattr(after, name)
        return super()._is_same_object(before, after)


class _Copy:
    def __repr__(self) -> str:
        return "that is no longer shared as before"


def _is_same_factory(before: Any, after: Any) -> bool:
    old, new = before.default_factory, after.default_factory
    # When writing the exact form, the original factory's result was stored as a Constant.
    return isinstance(new, Constant) or is_identical(old, new)
