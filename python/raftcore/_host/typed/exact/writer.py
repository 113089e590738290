"""Encodes a value in the exact form."""

import copy
from collections import defaultdict, deque
from collections.abc import Iterable, Sequence
from contextlib import suppress
from datetime import timezone
from enum import Enum
from functools import partial
from itertools import chain
from types import BuiltinFunctionType, FunctionType
from typing import Any, get_origin

from ... import bytecode
from ..annotated import rewritten_fields, to_plain
from ..classes import Classes, is_leaf
from ..compare import Constant, check_equal, check_identical, is_identical
from ..parts import _CONTAINERS, _IMMUTABLE, _SIMPLE, caches_of, path_to, per_type
from ..records import Record, adapter, record_of
from ..sorted_sets import sorted_items, with_sorted_sets
from ..unvalidated import accepted
from .nodes import FACTORIES, LEAVES, SEQUENCES, node_name
from .reader import enum_member, read

# The maximum nesting depth of a value. Decoding is recursive, and must stay below Python's default
# recursion limit.
_MAX_DEPTH = 150
# Decoding takes more frames than encoding, so a deeper value may exceed a low recursion limit.
_USUAL_DEPTH = 10


class _Refusal(TypeError):
    """Raised with a text and the object that cannot be stored."""


class _Unknown(_Refusal):
    """Raised for an object of a class that the codec does not know."""


def write(
    value: object, classes: Classes, *, keeps_sharing: bool, takes_frozendicts: bool = False
) -> list[Any]:
    """Encode `value` as a list that describes each object in it, including the object's type. On
    failure, the error gives the path to the offending object and suggests a fix."""
    writer = _Writer(classes, keeps_sharing, takes_frozendicts)
    try:
        writer.item(value)
    except _Refusal as refusal:
        text, part = refusal.args
        raise TypeError(f"{text} - at `${path_to(part, value) or ''}`") from None
    if not (writer.may_be_unreadable or writer.needs_check):
        return writer.nodes
    # Data that cannot be decoded would stop every member, or lose a snapshot's state.
    again = read(writer.nodes, classes)
    if writer.needs_check:
        try:
            check_identical(value, again, keeps_sharing=keeps_sharing)
        except ValueError as error:
            if not writer.has_unstored:
                raise
            raise TypeError(
                f"{error}. Keep state in fields: an attribute that cannot be stored must stay as "
                "`__post_init__` makes it"
            ) from None
    return writer.nodes


class _Writer:
    def __init__(self, classes: Classes, keeps_sharing: bool, takes_frozendicts: bool) -> None:
        self.nodes: list[Any] = []
        #: Whether `write` must try to decode the nodes, because that runs code which can fail for
        #: some values, such as a key's `__hash__` or a field's descriptor.
        self.may_be_unreadable = False
        #: Whether `write` must compare the decoded value with the original, because decoding runs
        #: code that may produce a different value.
        self.needs_check = False
        self.has_unstored = False
        self._depth = 0
        self._classes = classes
        # Otherwise a field with a frozendict is hidden.
        self._takes_frozendicts = takes_frozendicts
        self._is_command = not keeps_sharing
        # In a command, this is true only while an attribute that is not a field is written.
        self._keeps_sharing = keeps_sharing
        # The position in `nodes` of each encoded object, keyed by `id()`. The dict also holds the
        # object, so that Python does not reuse its id.
        self._numbers: dict[int, tuple[int, object]] = {}

    def item(self, value: Any) -> Any:
        if value.__class__ in _SIMPLE:
            return value
        nodes, key = self.nodes, id(value)
        if (known := self._numbers.get(key)) is not None:
            is_cycle = nodes[known[0]] is None
            if is_cycle or self._keeps_sharing:
                # Some cycles are not decoded correctly.
                self.may_be_unreadable |= is_cycle
                self.needs_check |= is_cycle and self._is_command
                return [known[0]]
            del self._numbers[key]
        if self._depth >= _USUAL_DEPTH:
            self.may_be_unreadable = True
            if self._depth == _MAX_DEPTH:
                text = f"objects nest more than {_MAX_DEPTH} deep: refer to them by a key"
                raise _Refusal(text, value)
        number = len(nodes)
        nodes.append(None)
        self._numbers[key] = (number, value)
        self._depth += 1
        try:
            nodes[number] = self._node(value)
        finally:
            self._depth -= 1
        return [number]

    def _items(self, node: list[Any], parts: Iterable[Any]) -> list[Any]:
        """Add the items for `parts` to `node`. Most are simple, and are spared a call."""
        for part in parts:
            node.append(part if part.__class__ in _SIMPLE else self.item(part))
        return node

    def _node(self, value: Any) -> list[Any]:
        kind: Any = value.__class__
        if (name := node_name(kind)) is None:
            if (stored := self._classes.names.get(kind)) is None:
                return self._pydantic_leaf(value, kind)
            if not _is_enum(kind):
                return self._record(value, stored, record_of(kind))
            self.may_be_unreadable |= id(value) not in _readable_members(kind)
            return ["enum", stored, self.item(value.value), value.name]
        if kind is list or kind is tuple:
            return self._items([name, None], value)
        if name in LEAVES:
            self.may_be_unreadable |= not _is_readable_leaf(kind)
            return self._items([name], LEAVES[name][0](value))
        if kind is deque:
            return self._items([name, value.maxlen], value)
        if kind is frozendict and not self._takes_frozendicts:
            return self._pydantic_leaf(value, kind)
        self._note_keys(value)
        if name in SEQUENCES:
            return self._items([name, None], sorted_items(value))
        factory = self._factory(value) if kind is defaultdict else None
        return self._items([name, factory], chain.from_iterable(value.items()))

    def _note_keys(self, keys: Iterable[Any]) -> None:
        """Decoding hashes the keys of a mapping and the items of a set."""
        for key in keys:
            if key.__class__ not in _SIMPLE and not _is_readable_leaf(key.__class__):
                self.may_be_unreadable = True
                return

    def _pydantic_leaf(self, value: Any, kind: Any) -> list[Any]:
        self.may_be_unreadable = True
        for stored, leaf in self._classes.leaves.items():
            # An annotation such as `IPvAnyAddress` stands for classes that do not derive from it.
            with suppress(Exception):
                if isinstance(value, leaf) or is_leaf(kind):
                    data = adapter(leaf).dump_json(value, warnings=False)
                    if is_identical(value, adapter(leaf).validate_json(data)):
                        return ["pydantic", stored, data]
        raise _Unknown(f"{kind.__qualname__} is not supported", value)

    def _factory(self, mapping: Any) -> Any:
        self.may_be_unreadable = True
        factory = mapping.default_factory
        if factory is None:
            return None
        if FACTORIES.get(name := getattr(factory, "__name__", "")) is factory:
            return ["builtin", name]
        if isinstance(factory, type) and factory in self._classes.names:
            return ["class", self._classes.names[factory]]
        if isinstance(factory, Constant):
            return ["constant", self.item(factory.value)]
        if _holds_only_data(factory) and is_identical([factory(), factory()], _copies(factory())):
            return ["constant", self.item(factory())]
        text = "the factory of a defaultdict must be a class of the codec, or return a new constant"
        raise _Refusal(f"{text}: use a dict, and `setdefault`", mapping)

    def _record(self, value: Any, stored: str, record: Any) -> list[Any]:
        self.may_be_unreadable |= not record.is_always_readable
        fields: dict[str, Any] = {}
        defaults: dict[str, Any] = {}
        plain = to_plain(value) if record.has_serializer else None
        hidden = rewritten_fields(value, plain, record) if record.has_serializer else []
        unknown: _Unknown | None = None
        for name, field in record.fields.items():
            if name in hidden:
                continue
            item = part = getattr(value, name)
            if part.__class__ not in _SIMPLE:
                count = len(self.nodes)
                try:
                    item = self.item(part)
                except _Unknown as error:
                    if not self._classes.is_extended:
                        raise
                    self._forget(count)
                    hidden.append(name)
                    unknown = error
                    continue
            (defaults if field.has_default and field.is_default(part) else fields)[name] = item
        try:
            plain = to_plain(value) if hidden and not record.has_serializer else plain
            remade = record.others(accepted(record.kind, plain)) if hidden else None
        except Exception:
            if unknown is None:
                raise
            # The record's library cannot store that object either.
            raise _Refusal(*unknown.args) from None
        node = ["record", stored, fields, defaults, *self._others(value, record, remade)]
        names = sorted(value.model_fields_set) if record.is_model else None
        if hidden:
            self.needs_check = True
            plain = with_sorted_sets(value, plain, partial(_check_same, record.kind, plain))
            return [*node, names, None, hidden, plain]
        return [*node, names, self.item(value.__pydantic_extra__)] if record.is_model else node

    def _others(self, value: Any, record: Record, remade: Any) -> list[Any]:
        """Return items 3 and 4 of a record. If it has hidden fields, `remade` has the attributes
        that decoding them gives. Those are left out, because they may reveal a secret."""
        others: dict[str, Any] = {}
        assigned: list[str] | None = sorted(record.assigned_by_hook)
        for name, part in record.others(value).items():
            self.may_be_unreadable = True
            if name in caches_of(record.kind) and (
                remade is not None or self._is_fresh(value, name)
            ):
                continue
            if remade and name in remade and is_identical(part, remade[name]):
                continue
            # Even in a command, an attribute such as an index refers to the fields' own objects.
            count, kept_sharing = len(self.nodes), self._keeps_sharing
            self._keeps_sharing = True
            try:
                others[name] = self.item(part)
            except TypeError:
                self._forget(count)
                assigned, self.needs_check, self.has_unstored = None, True, True
            self._keeps_sharing = kept_sharing
        return [others, assigned]

    def _is_fresh(self, value: Any, name: str) -> bool:
        """Whether a command's cached property can be computed again. It is then left out, so that
        the command has the same bytes before and after the property is read."""
        compute = getattr(value.__class__, name).func
        return self._is_command and is_identical(getattr(value, name), compute(value))

    def _forget(self, count: int) -> None:
        """Remove all nodes but the first `count`."""
        del self.nodes[count:]
        while self._numbers and next(reversed(self._numbers.values()))[0] >= count:
            self._numbers.popitem()


@per_type
def _is_enum(kind: type) -> bool:
    return issubclass(kind, Enum)


@per_type
def _is_readable_leaf(kind: type) -> bool:
    """Whether decoding can rebuild and hash each object of a library's class."""
    return node_name(kind) in LEAVES and issubclass(kind, (*_IMMUTABLE, timezone))


@per_type
def _readable_members(kind: Any) -> set[int]:
    """Return the `id()` of each member of an enum that decoding finds by a simple value."""
    found: set[int] = set()
    for member in kind.__members__.values():
        with suppress(Exception):
            is_found = enum_member(kind, member.value, member.name) is member
            # NaN is found only by identity.
            if is_found and member.value.__class__ in (bool, int, str, bytes):
                found.add(id(member))
    return found


def _check_same(kind: type, plain: Any, other: Any) -> None:
    check_equal(accepted(kind, plain), accepted(kind, other))


def _holds_only_data(factory: Any) -> bool:
    """Whether a factory holds no object, such as a counter or the state machine, that a call could
    change or depend on. It may hold containers only to copy them."""
    held: Sequence[Any]
    names: Sequence[str]
    if factory.__class__ is partial:
        held, names = factory.args, [factory.func.__name__]
    elif factory.__class__ is BuiltinFunctionType:
        held, names = [factory.__self__], [factory.__name__]
    elif factory.__class__ is FunctionType:
        held = [it.cell_contents for it in factory.__closure__ or ()]
        names = bytecode.names(factory)
    else:
        return isinstance(get_origin(factory) or factory, type)
    data = (*_SIMPLE, *_CONTAINERS) if {"copy", *FACTORIES}.issuperset(names) else (*_SIMPLE, tuple)
    return all(type(it) in data or isinstance(it, (type, FunctionType, *_IMMUTABLE)) for it in held)


def _copies(value: object) -> list[object]:
    return [copy.deepcopy(value), copy.deepcopy(value)]
