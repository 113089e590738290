"""Encodes values in the "exact form", which stores the type of every nested object, so that it can
be decoded without type annotations.

An encoded value is a list of nodes, one for each object, and the first node is the value itself. A
node is a list: its kind, then its items. An item is None, a bool, number, str or bytes, or a
reference: a list with the index of another node. References allow shared objects, and the decoder
builds only the nodes that it needs.

A pydantic model's custom serializer may mask or encrypt a field, such as a secret. The raw value
must not be stored, so this form keeps only the serializer's output. The decoder then needs the
model's validators to turn that output back into the field. `write` raises if they do not recover
the original value. All other models are rebuilt without running their validators.
"""

from __future__ import annotations

import copy
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from functools import cached_property
from typing import Any
from uuid import UUID, SafeUUID

import msgspec

from .annotated import rewritten_fields, to_plain
from .classes import Classes
from .compare import Constant, check_identical, is_identical
from .defaults import PURE_CLASSES, is_constant
from .parts import _SIMPLE, path_to
from .records import Record, adapter, record_of
from .unvalidated import accepted

_SEQUENCES: dict[str, Any] = {it.__name__: it for it in (list, tuple, set, frozenset, deque)}
_MAPPINGS: dict[str, Any] = {it.__name__: it for it in (dict, OrderedDict, Counter, defaultdict)}
_FACTORIES: dict[str, Any] = {it.__name__: it for it in PURE_CLASSES}
# The maximum nesting depth of a value. Decoding is recursive, and must stay below Python's default
# recursion limit.
_MAX_DEPTH = 150
# Decoding hashes set items and dict keys. Hashing visits a shared object once for each path to it,
# so even small data can be costly to hash. The decoder therefore allows only `_MAX_VISITS` times as
# many visits as the encoded data has items.
_MAX_VISITS = 256


def _clock(it: datetime | time) -> tuple[Any, ...]:
    return it.fold, it.hour, it.minute, it.second, it.microsecond, it.tzinfo


def _time(fold: int, *rest: Any) -> time:
    return time(*rest, fold=fold)


def _datetime(year: int, month: int, day: int, *clock: Any) -> datetime:
    return datetime.combine(date(year, month, day), _time(*clock))


def _uuid(data: bytes, safety: int | None) -> UUID:
    return UUID(bytes=data, is_safe=SafeUUID(safety))


def _zone(key: str) -> Any:
    from zoneinfo import ZoneInfo  # noqa: PLC0415

    return ZoneInfo(key)


def _pydantic_zone(seconds: int) -> Any:
    from pydantic_core import TzInfo  # noqa: PLC0415

    return TzInfo(seconds)


# Library classes such as `date` and `UUID`, by name. Each has a function that splits a value into
# items, and one that rebuilds the value from them.
_LEAVES: dict[str, tuple[Callable[[Any], tuple[Any, ...]], Callable[..., Any]]] = {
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


class NoExactForm(TypeError):
    """Raised when a value contains an object that this module cannot encode."""


def write(value: object, classes: Classes, *, keeps_sharing: bool) -> list[Any]:
    """Encode `value` as a list that describes each object in it, including the object's type. On
    failure, the error gives the path to the offending object and suggests a fix."""
    writer = _Writer(value, classes, keeps_sharing)
    writer.item(value)
    # Verify that the result can be decoded. A snapshot (`keeps_sharing` is true) is always
    # verified: the log is compacted afterwards, so an undecodable snapshot would lose the state.
    if writer.needs_check or keeps_sharing:
        again = read(writer.nodes, classes)
        if not writer.needs_check:
            return writer.nodes
        try:
            check_identical(value, again, keeps_sharing=keeps_sharing)
        except ValueError as error:
            if not writer.has_unstored:
                raise
            raise NoExactForm(
                f"{error}. Keep state in fields: an attribute that cannot be stored must stay as "
                "`__post_init__` makes it"
            ) from None
    return writer.nodes


def read(nodes: list[Any], classes: Classes) -> Any:
    """Rebuild a value from `nodes`, the list of encoded objects that `write` returned."""
    reader = _Reader(nodes, classes)
    value = reader.whole()
    if reader.has_defaults:
        check_repeatable(value, _Reader(nodes, classes).whole())
    return value


def check_repeatable(first: object, second: object) -> None:
    """Raise TypeError if `first` and `second`, two decodings of the same data, differ. That happens
    if the data omits a field whose default value is not constant."""
    try:
        check_identical(first, second, has_only_fields=True)
    except ValueError as error:
        path = str(error).rpartition(" - at ")[2]
        raise TypeError(
            f"the stored value lacks the field {path}, whose default varies: give it a constant "
            "default, and pass the value where the object is made"
        ) from None


class _Writer:
    def __init__(self, whole: object, classes: Classes, keeps_sharing: bool) -> None:
        self.nodes: list[Any] = []
        #: Whether `write` must decode its result and compare it with the original, because decoding
        #: runs code that may produce a different value.
        self.needs_check = False
        self.has_unstored = False
        self._depth = 0
        self._whole, self._classes, self._keeps_sharing = whole, classes, keeps_sharing
        # The position in `nodes` of each encoded object, keyed by `id()`. The dict also holds the
        # object, so that Python does not reuse its id.
        self._numbers: dict[int, tuple[int, object]] = {}

    def item(self, value: Any) -> Any:
        if value.__class__ in _SIMPLE:
            return value
        if (known := self._numbers.get(id(value))) is not None:
            # This object already has a place in `nodes`, so refer to that place. Without
            # `keeps_sharing`, the writer forgets each object once it is written. Meeting an object
            # again then means that it contains itself. Some such cycles cannot be decoded, so ask
            # `write` to try decoding the output. With `keeps_sharing`, `write` always tries that.
            self.needs_check |= not self._keeps_sharing
            return [known[0]]
        if self._depth == _MAX_DEPTH:
            text = f"objects nest more than {_MAX_DEPTH} deep: refer to them by a key"
            raise self._refusal(text, value)
        number = len(self.nodes)
        self.nodes.append(None)
        self._numbers[id(value)] = (number, value)
        self._depth += 1
        try:
            self.nodes[number] = self._node(value)
        finally:
            self._depth -= 1
        if not self._keeps_sharing:
            del self._numbers[id(value)]
        return [number]

    def _node(self, value: Any) -> list[Any]:
        kind: Any = value.__class__
        name = kind.__name__
        if _SEQUENCES.get(name) is kind:
            return [name, getattr(value, "maxlen", None), *map(self.item, value)]
        if _MAPPINGS.get(name) is kind:
            factory = self._factory(value) if kind is defaultdict else None
            return [name, factory, *(self.item(it) for pair in value.items() for it in pair)]
        if name in _LEAVES and kind.__module__.partition(".")[0] in _LEAF_MODULES:
            return [name, *map(self.item, _LEAVES[name][0](value))]
        if (stored := self._classes.names.get(kind)) is not None:
            if (record := record_of(kind)) is not None:
                return ["record", stored, *self._record(value, record)]
            return ["enum", stored, self.item(value.value)]
        for stored, leaf in self._classes.leaves.items():
            if isinstance(value, leaf):
                self.needs_check = True
                return ["pydantic", stored, adapter(leaf).dump_json(value)]
        raise self._refusal(f"{kind.__qualname__} is not supported", value)

    def _refusal(self, text: str, part: object) -> NoExactForm:
        return NoExactForm(f"{text} - at `${path_to(part, self._whole) or ''}`")

    def _factory(self, mapping: Any) -> Any:
        factory = mapping.default_factory
        if factory is None:
            return None
        if _FACTORIES.get(name := getattr(factory, "__name__", "")) is factory:
            return ["builtin", name]
        if isinstance(factory, type) and factory in self._classes.names:
            return ["class", self._classes.names[factory]]
        if isinstance(factory, Constant):
            return ["constant", self.item(factory.value)]
        if is_constant(factory) and is_identical([factory(), factory()], _copies(factory())):
            return ["constant", self.item(factory())]
        raise self._refusal(
            "the factory of a defaultdict must be a class of the codec, or return a new constant: "
            "use a dict, and `setdefault`",
            mapping,
        )

    def _record(self, value: Any, record: Record) -> list[Any]:
        fields: dict[str, Any] = {}
        defaults: dict[str, Any] = {}
        plain = to_plain(value) if record.has_serializer else None
        hidden = rewritten_fields(value, plain, record) if record.has_serializer else []
        for name, field in record.fields.items():
            if name not in hidden:
                part = getattr(value, name)
                (defaults if field.is_default(part) else fields)[name] = self.item(part)
        # `hidden` names the fields that a custom serializer alters or omits, such as a password. A
        # validator may derive another attribute from such a field. Storing that attribute would put
        # the secret in the log or snapshot. So find the attributes that decoding recomputes anyway,
        # and leave them out below.
        remade = record.others(accepted(record.kind, plain)) if hidden else {}
        others: dict[str, Any] = {}
        # `derived` names the attributes that `__post_init__` sets. If an attribute cannot be
        # stored, the loop below sets `derived` to None, which tells the decoder to call
        # `__post_init__`.
        derived: list[str] | None = sorted(record.assigned_by_hook)
        for name, part in record.others(value).items():
            is_cache = hidden and isinstance(getattr(record.kind, name, None), cached_property)
            if is_cache or (name in remade and is_identical(part, remade[name])):
                continue
            count = len(self.nodes)
            try:
                others[name] = self.item(part)
            except NoExactForm:
                del self.nodes[count:]
                self._numbers = {key: it for key, it in self._numbers.items() if it[0] < count}
                derived, self.needs_check, self.has_unstored = None, True, True
        if not record.is_model:
            return [fields, defaults, others, derived]
        node = [fields, defaults, others, derived, sorted(value.model_fields_set)]
        if not hidden:
            return [*node, self.item(value.__pydantic_extra__)]
        self.needs_check = True
        return [*node, None, hidden, plain]


def _hashes_parts(value: object) -> bool:
    return value.__class__.__hash__ not in (None, object.__hash__)


def _copies(value: object) -> list[object]:
    return [copy.deepcopy(value), copy.deepcopy(value)]


def _insert(mapping: Any, keys_and_values: list[Any]) -> None:
    for key, value in zip(keys_and_values[::2], keys_and_values[1::2], strict=True):
        mapping[key] = value


def _check_hashes(made: frozenset[object]) -> None:
    if not all(item in made for item in made):
        raise TypeError("an item of a frozenset refers to that frozenset: use a set")


class _Reader:
    def __init__(self, nodes: list[Any], classes: Classes) -> None:
        #: Whether any field was filled in from its default.
        self.has_defaults = False
        self._nodes, self._classes = nodes, classes
        # The objects decoded so far, by position in `nodes`. A mutable object is added before its
        # items are decoded, because they may refer to it.
        self._made: dict[int, Any] = {}
        # Hashing a tuple also hashes everything nested in it, so one key can be expensive. `_sizes`
        # maps an object's position in `nodes` to its hashing cost: the number of nested items.
        # `_size` is a running total, to which each decoded item adds its cost.
        self._sizes: dict[int, int] = {}
        self._size = 0
        self._visits_left = _MAX_VISITS * sum(map(len, nodes))
        # The indexes in `nodes` of the objects whose fields are still being decoded. Such an object
        # cannot be hashed yet. If the decoder meets a reference to such an object, the value has a
        # reference cycle.
        self._unfinished: set[int] = set()
        self._has_cycle = False
        self._postponed: list[Callable[[], object]] = []

    def whole(self) -> Any:
        value = self.item([0])
        for step in self._postponed:
            step()
        return value

    def _fill(self, keys: list[Any], step: Callable[[], object]) -> None:
        """Run `step`, a function that hashes the objects in `keys`. If the value being decoded has
        a reference cycle, the keys may still be incomplete. In that case, postpone `step` until
        they are fully decoded."""
        if self._has_cycle and any(key.__class__ not in _SIMPLE for key in keys):
            self._postponed.append(step)
        else:
            step()

    def item(self, item: Any) -> Any:
        self._size += 1
        if item.__class__ is not list:
            return item
        number, start = item[0], self._size
        if number not in self._made:
            self._made[number] = self._node(number, *self._nodes[number])
            self._unfinished.discard(number)
            if _hashes_parts(self._made[number]):
                self._sizes[number] = self._size - start
        elif number in self._unfinished:
            self._has_cycle = True
        self._size = start + self._sizes.get(number, 0)
        return self._made[number]

    def _key(self, item: Any) -> Any:
        """Decode an item that will be hashed, such as a dict key. Raise TypeError if hashing all
        keys decoded so far would visit too many objects."""
        start = self._size
        value = self.item(item)
        self._visits_left -= self._size - start
        if self._visits_left < 0:
            raise TypeError("hashing set and dict keys visits too many objects: use smaller keys")
        return value

    def _node(self, number: int, kind: str, *items: Any) -> Any:
        if kind == "record":
            return self._record(number, *items)
        if kind in _LEAVES:
            return _LEAVES[kind][1](*map(self._key, items))
        if kind == "enum":
            return self._classes.named(items[0])(self._key(items[1]))
        if kind == "pydantic" and items[0] in self._classes.leaves:
            return adapter(self._classes.leaves[items[0]]).validate_json(items[1])
        return self._container(number, kind, items)

    def _container(self, number: int, kind: str, items: tuple[Any, ...]) -> Any:
        parts = map(self._key if kind in ("set", "frozenset") else self.item, items[1:])
        if kind in ("tuple", "frozenset"):
            made: Any = _SEQUENCES[kind](parts)
            if kind == "frozenset" and self._has_cycle:
                self._postponed.append(lambda: _check_hashes(made))
            return made
        if kind == "set":
            made = self._made[number] = set[Any]()
            keys = list(parts)
            self._fill(keys, lambda: made.update(keys))
            return made
        if kind in _SEQUENCES:
            made = deque[Any](maxlen=items[0]) if kind == "deque" else list[Any]()
            self._made[number] = made
            made.extend(parts)
            return made
        if kind not in _MAPPINGS:
            raise TypeError(f"this program does not know the type {kind} {items[:1]}")
        made = self._made[number] = _MAPPINGS[kind]()
        if items[0] is not None:
            made.default_factory = self._factory(*items[0])
        flat: list[Any] = []
        for key, item in zip(items[1::2], items[2::2], strict=True):
            flat += (self._key(key), self.item(item))
        self._fill(flat[::2], lambda: _insert(made, flat))
        return made

    def _factory(self, kind: str, item: Any) -> Any:
        if kind == "constant":
            return Constant(self.item(item))
        return _FACTORIES[item] if kind == "builtin" else self._classes.named(item)

    def _record(self, number: int, name: str, *items: Any) -> Any:
        fields, defaults, others, derived = items[:4]
        hidden, plain = items[6:] or ((), None)
        record = record_of(self._classes.named(name))
        if record is None:
            raise TypeError(f"the class {name} of this program has no fields")
        if unknown := {*fields, *hidden} - record.fields.keys():
            raise TypeError(f"the class {name} of this program has no field `{min(unknown)}`")
        value: Any = None
        if hidden:
            value = self._made[number] = accepted(record.kind, plain)
            value.model_fields_set.clear()
        elif not record.is_tuple:
            value = self._made[number] = record.blank()
            self._unfinished.add(number)
        known = fields | {key: it for key, it in defaults.items() if key in record.fields}
        stored = {key: self.item(it) for key, it in known.items()}
        stored |= {key: getattr(value, key) for key in hidden}
        self.has_defaults |= len(stored) < len(record.fields)
        if value is None:
            return record.new_tuple(stored)
        record.assign(value, record.completed(stored))
        attributes = record.others(value) | {key: self.item(it) for key, it in others.items()}
        if record.is_model:
            self._complete_model(value, record, attributes, *items[4:6])
        record.assign(value, attributes)
        if derived is None or not record.assigned_by_hook.issubset(derived):
            record.run_hook(value, {*record.fields, *attributes, *(derived or ())})
            record.assign(value, stored | attributes)
        return value

    def _complete_model(
        self, value: Any, record: Record, attributes: dict[str, Any], *items: Any
    ) -> None:
        names, extra = (*items, None, None)[:2]
        if extra is not None:
            object.__setattr__(value, "__pydantic_extra__", self.item(extra))
        known = {*record.fields, *(value.__pydantic_extra__ or ())}
        value.model_fields_set.update(known.intersection(record.fields if names is None else names))
        for name, private in record.kind.__private_attributes__.items():
            if name in attributes:
                continue
            default = private.default_factory() if private.default_factory else private.default
            if default.__class__.__name__ != "PydanticUndefinedType":
                attributes[name] = default if private.default_factory else copy.deepcopy(default)
                self.has_defaults = True
