"""The kinds of nodes for the types of the standard library. Their names are stored data."""

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import Any
from uuid import UUID, SafeUUID
lazy from zoneinfo import ZoneInfo

import msgspec

from ..compare import fixed_zone
from ..parts import per_type

SEQUENCES: dict[str, Any] = {it.__name__: it for it in (list, tuple, set, frozenset, deque)}
MAPPINGS: dict[str, Any] = {it.__name__: it for it in (dict, OrderedDict, Counter, defaultdict)}
_SCALARS = (bool, int, float, str, bytes, date, datetime, time, timedelta, timezone, Decimal, UUID)
FACTORIES: dict[str, Any] = SEQUENCES | MAPPINGS | {it.__name__: it for it in _SCALARS}


def _clock(it: datetime | time) -> tuple[Any, ...]:
    zone = it.tzinfo
    if type(zone).__name__ not in LEAVES and (fixed := fixed_zone(zone)):
        # Some zones with daylight saving time claim their standard offset as fixed.
        zone = fixed if fixed.utcoffset(None) == it.utcoffset() else zone
    return it.fold, it.hour, it.minute, it.second, it.microsecond, zone


def _time(fold: int, *rest: Any) -> time:
    return time(*rest, fold=fold)


def _datetime(year: int, month: int, day: int, *clock: Any) -> datetime:
    return datetime.combine(date(year, month, day), _time(*clock))


def _uuid(data: bytes, safety: int | None) -> UUID:
    return UUID(bytes=data, is_safe=SafeUUID(safety))


def _zone(key: str) -> Any:
    return ZoneInfo(key)


def _pydantic_zone(seconds: int) -> Any:
    from pydantic_core import TzInfo  # noqa: PLC0415 - it is optional

    return TzInfo(seconds)


# Library classes such as `date` and `UUID`, by name. Each has a function that splits a value into
# items, and one that rebuilds the value from them.
LEAVES: dict[str, tuple[Callable[[Any], tuple[Any, ...]], Callable[..., Any]]] = {
    "complex": (lambda it: (it.real, it.imag), complex),
    "bytearray": (lambda it: (bytes(it),), bytearray),
    "Decimal": (lambda it: (str(it),), Decimal),
    "UUID": (lambda it: (it.bytes, it.is_safe.value), _uuid),
    "date": (lambda it: (it.year, it.month, it.day), date),
    "time": (_clock, _time),
    "datetime": (lambda it: (it.year, it.month, it.day, *_clock(it)), _datetime),
    "timedelta": (lambda it: (it.days, it.seconds, it.microseconds), timedelta),
    "timezone": (lambda it: it.__getinitargs__(), timezone),
    "ZoneInfo": (lambda it: (it.key,), _zone),
    "TzInfo": (lambda it: (int(it.utcoffset(None).total_seconds()),), _pydantic_zone),
    "UnsetType": (lambda _: (), lambda: msgspec.UNSET),
}
_LEAF_MODULES = ("builtins", "decimal", "uuid", "datetime", "zoneinfo", "pydantic_core", "msgspec")


@per_type
def node_name(kind: type) -> str | None:
    """Return the kind of node for a container or a leaf, and None for any other class."""
    name = kind.__name__
    is_container = kind in (SEQUENCES.get(name), MAPPINGS.get(name), frozendict)
    is_leaf = name in LEAVES and kind.__module__.partition(".")[0] in _LEAF_MODULES
    return name if is_container or is_leaf else None
