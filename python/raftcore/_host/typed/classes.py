"""The classes that a codec may instantiate, and the names under which it stores them."""

import copy
import dataclasses
import inspect
import threading
import typing
from collections.abc import Iterator
from contextlib import suppress
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from functools import cached_property
from typing import Any
from uuid import UUID

import msgspec

from .annotated import decode_model
from .parts import is_model

_STANDARD = (date, datetime, time, timedelta, Decimal, UUID)
# Modules whose classes pydantic serializes natively.
_LEAF_MODULES = ("pydantic", "pydantic_core", "pathlib", "ipaddress", "fractions", "re")
# pydantic's `model_rebuild` is not thread-safe.
_REBUILDING = threading.Lock()


class Classes:
    """The classes passed to the codec, and the classes in their field annotations. They decide
    the bytes of a command, so more classes may be added only to `extended`."""

    def __init__(self, classes: tuple[type, ...], named: dict[str, type]) -> None:
        self.is_extended = False
        self.names: dict[type, str] = {}
        #: Types such as URLs, which only pydantic can serialize. They are collected from the fields
        #: of the registered models.
        self.leaves: dict[str, type] = {}
        self._classes: dict[str, type] = {}
        for name, kind in named.items():
            self._add(name, kind)
        self._seen: set[type] = set()
        behind_names = self._add_all([*_STANDARD, *classes, *named.values()])
        # A field's annotation may hide further classes behind a type alias or a TypedDict. Add
        # those classes to `names` too, where possible. Their names need not be unique, so a class
        # that causes a name clash or another error is simply left out.
        while behind_names:
            with suppress(TypeError, NameError):
                behind_names += self._add_all([behind_names.pop()])
        #: Whether any registered pydantic model has a default factory for an attribute that is not
        #: serialized (a private or excluded one).
        self.has_hidden_defaults = any(map(_has_hidden_default, filter(is_model, self.names)))
        # Sort subclasses first, so that a value matches its most specific class.
        self.leaves = dict(sorted(self.leaves.items(), key=lambda it: (-len(it[1].__mro__), it[0])))

    @cached_property
    def extended(self) -> Classes:
        """These classes and those that can be found only later, such as a model that is defined
        below the model that uses it."""
        more = copy.copy(self)
        more.names, more.leaves = dict(self.names), dict(self.leaves)
        more._classes = dict(self._classes)
        more.is_extended = True
        pending: list[Any] = list(self.names)
        # `pending` grows during this iteration.
        for kind in pending:
            with _REBUILDING, suppress(Exception):
                if is_model(kind):
                    kind.model_rebuild(raise_errors=False)
                for part in (it for field in _annotations(kind) for it in _classes_in(field, [])):
                    if part in pending:
                        continue
                    if _is_supported(part):
                        pending.append(part)
                    elif is_leaf(part) or hasattr(part, "__get_pydantic_core_schema__"):
                        more.leaves.setdefault(part.__name__, part)
            # Nested classes often have the same `__name__`.
            if more._classes.setdefault(kind.__qualname__, kind) is kind:
                more.names.setdefault(kind, kind.__qualname__)
        return more

    def _add_all(self, pending: list[type]) -> list[type]:
        """Register the `pending` classes and, recursively, the classes that their field annotations
        name directly. Return the classes found by also expanding type aliases and TypedDicts. The
        caller registers those separately, because it must ignore their errors."""
        behind_names: list[type] = []
        while pending:
            kind = pending.pop()
            if kind in self._seen:
                continue
            self._seen.add(kind)
            # Create a decoder only as a check: it raises TypeError for annotations that msgspec
            # does not support.
            msgspec.msgpack.Decoder(kind, dec_hook=decode_model)
            if kind not in self.names:
                self._add(kind.__name__, kind)
            for field in _annotations(kind):
                pending += filter(_is_supported, _classes_in(field, None))
                for part in _classes_in(field, []):
                    if _is_supported(part):
                        behind_names.append(part)
                    elif is_model(kind) and is_leaf(part):
                        self.leaves[part.__name__] = part
        return behind_names

    def named(self, name: str) -> Any:
        """Return the class that is stored under a name."""
        if name in self._classes:
            return self._classes[name]
        # A generic model's name spells out its arguments, as in `Page[List[int]]`. If they were
        # renamed or spelled differently since, take the only such model.
        found = [it for it in self.names if name.startswith(f"{self._origin_name(it)}[")]
        if len(found) != 1:
            raise TypeError(f"the class {name} is not among those given to MsgspecCodec")
        return found[0]

    def _origin_name(self, kind: type) -> str | None:
        origin = getattr(kind, "__pydantic_generic_metadata__", {}).get("origin")
        return origin and self.names.get(origin, origin.__name__)

    def _add(self, name: str, kind: type) -> None:
        if kind not in _STANDARD and not _is_supported(kind):
            raise TypeError(
                f"{kind!r} is not a dataclass, enum, named tuple, Struct or pydantic model"
            )
        if self._classes.setdefault(name, kind) is not kind:
            raise TypeError(
                f"{kind!r} and {self._classes[name]!r} have the same name: "
                "pass one of them by keyword, under another name"
            )
        self.names.setdefault(kind, name)


def is_leaf(kind: type) -> bool:
    """Return whether pydantic serializes a class natively, such as a path or a URL."""
    return kind.__module__.partition(".")[0] in _LEAF_MODULES


def _is_supported(kind: Any) -> bool:
    known: Any = kind
    if not inspect.isclass(kind):
        return False
    is_record = is_model(known) or dataclasses.is_dataclass(kind) or hasattr(kind, "_fields")
    return is_record or issubclass(kind, Enum | msgspec.Struct)


def _has_hidden_default(model: Any) -> bool:
    excluded = (field for field in model.model_fields.values() if field.exclude)
    return any(it.default_factory for it in (*excluded, *model.__private_attributes__.values()))


def _annotations(kind: Any) -> list[Any]:
    if is_model(kind):
        return [field.annotation for field in kind.model_fields.values()]
    return [] if issubclass(kind, Enum) else list(typing.get_type_hints(kind).values())


def _classes_in(annotation: Any, followed: list[object] | None) -> Iterator[type]:
    """Yield the classes in a type annotation. If `followed` (the annotations already visited) is
    not None, also resolve type aliases and TypedDicts."""
    inner = list(typing.get_args(annotation))
    if followed is not None and not any(annotation is it for it in followed):
        followed.append(annotation)
        with suppress(NameError):
            inner += _meaning_of(annotation)
    if inspect.isclass(annotation):
        yield annotation
    for part in inner:
        yield from _classes_in(part, followed)


def _meaning_of(annotation: Any) -> list[Any]:
    if hasattr(annotation, "__required_keys__"):
        return list(typing.get_type_hints(typing.get_origin(annotation) or annotation).values())
    if isinstance(annotation, Enum):
        # The annotation is an enum member, as in `Literal[Colour.RED]`: use its class.
        return [annotation.__class__]
    # Unwrap a NewType, an alias, a type variable or a generic class.
    names = ("__supertype__", "__value__", "__bound__", "__origin__")
    return [getattr(annotation, name) for name in names if hasattr(annotation, name)]
