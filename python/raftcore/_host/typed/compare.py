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
    """A factory for a decoded defaultdict. A function such as `lambda: 0` cannot be stored. If
    `is_constant` can prove that it always returns the same value, `exact.py` stores that value
    instead. This class turns the value back into a factory."""

    def __init__(self, value: object) -> None:
        self.value = value

    def __call__(self) -> object:
        """Return a copy of the stored value, so that keys do not share one mutable default."""
        return copy.deepcopy(self.value)


class _Missing:
    def __repr__(self) -> str:
        return "nothing"


_MISSING = _Missing()


def check_identical(
    before: object, after: object, *, keeps_sharing: bool = False, has_only_fields: bool = False
) -> None:
    """Raise ValueError if `before` and `after` differ in type or behaviour at any depth. The error
    gives the path to the first difference."""
    _check(_Identity(keeps_sharing, has_only_fields).difference(before, after))


def check_same_behaviour(before: object, after: object) -> None:
    """Like `check_identical`, but time zones with the same fixed UTC offset count as identical even
    if their classes differ."""
    _check(_Behaviour(False, False).difference(before, after))


def is_identical(before: object, after: object, *, keeps_sharing: bool = True) -> bool:
    """Return whether `before` and `after`, and all values nested in them, have the same types and
    behaviour."""
    return _Identity(keeps_sharing, False).difference(before, after) is None


def check_equal(before: object, after: object) -> None:
    """Raise ValueError unless the fields of `before` and `after` have equal values of the same
    types. An int may become an equal float."""
    _check(_Equality().difference(before, after))


def _check(found: _Difference) -> None:
    if found:
        path, old, new = found
        # Two different values can have the same repr, for example secrets that hide their contents.
        # Do not print that repr twice.
        other = "another value" if _show(old) == _show(new) else _show(new)
        raise ValueError(f"{_show(old)} comes back as {other} - at `${path}`")


def _show(value: object) -> str:
    short = reprlib.Repr()
    short.maxother = 120
    return "nothing" if value is _MISSING else f"{type(value).__qualname__} {short.repr(value)}"


def _below(step: str, found: _Difference) -> _Difference:
    return found and (step + found[0], found[1], found[2])


class _Equality:
    """Compares two values part by part, checking the type and `==` equality of each part."""

    _keeps_sharing = False

    def __init__(self) -> None:
        # The pairs of objects already compared, keyed by their `id()`s. The dict holds both
        # objects, so that Python does not reuse their ids.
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
            # A pydantic model stores a computed `cached_property` among its fields. If `before` has
            # such a value, compute it in `after` as well, so that both objects have the same
            # fields.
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
        # Equal sets can hold items of different types, like 1 and 1.0. So compare each item of
        # `before` with the equal item of `after`.
        equal = {item: item for item in after}
        for item in before:
            if found := self.difference(item, equal[item]):
                return _below(f"{{{item!r}}}", found)
        return None

    def _may_become(self, before: Any, after: Any) -> bool:
        return before.__class__ is int and after.__class__ is float and before == after

    def _is_same_leaf(self, before: Any, after: Any) -> bool:
        if isinstance(before, datetime | time) and before.tzinfo and after.tzinfo:
            # Equal times can still have different kinds of time zone. If a named zone is decoded as
            # a fixed UTC offset, date arithmetic gives different results. To detect that, also
            # compare `utcoffset(None)`, which returns None for a named zone.
            offsets = (before.tzinfo.utcoffset(None), after.tzinfo.utcoffset(None))
            return bool(before == after) and offsets[0] == offsets[1]
        # Also compare the reprs, because NaN is not equal to itself.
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
    """Compares two values in every way that an application can observe, except the iteration order
    of sets."""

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
        # These objects do not expose their state, so only `==` can compare them. Skip that test if
        # `has_only_fields` is set. The caller (`check_repeatable`) then compares two decodings of
        # the same data, only to find fields whose defaults are not constant.
        return self._has_only_fields or (before == after) is True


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


class _Behaviour(_Identity):
    """Compares a value with its copy after a round trip through an application's own codec. A
    difference found here makes the snapshot fail, so harmless differences must not count. Unlike
    `_Identity`, this class accepts another time zone class with the same fixed offset. It also
    computes cached properties that the decoded object lacks before comparing."""

    def difference(self, before: Any, after: Any) -> _Difference:
        if isinstance(before, tzinfo) and isinstance(after, tzinfo):
            offset = before.utcoffset(None)
            # Two time zones with the same fixed offset count as equal. Their names need no check
            # here, because `_is_same_leaf` already checks them for each datetime.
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
    # A defaultdict's factory may be a function that returns a constant. `exact.py` then stores only
    # the constant, and the decoded defaultdict gets a `Constant` object as its factory. So treat a
    # `Constant` as equal to the original factory.
    return isinstance(new, Constant) or is_identical(old, new)
