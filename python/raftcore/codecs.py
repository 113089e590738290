"""A codec for dataclasses, enums, datetime, Decimal, UUID and pydantic models.

It needs msgspec, which the extra `raftcore[msgspec]` installs.
"""

from __future__ import annotations

import dataclasses
import inspect
import typing
from collections import Counter
from collections.abc import Iterator
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

import msgspec

from ._codec import Codec
from ._parts import path_to, walk

__all__ = ["MsgspecCodec"]

_STANDARD = (date, datetime, time, timedelta, Decimal, UUID)


class MsgspecCodec(Codec):
    """Stores a value as the name of its class and its fields, and checks their annotations.

    It knows datetime, date, time, timedelta, Decimal and UUID, the given classes, and the classes
    in their fields: dataclasses, enums, named tuples, msgspec Structs and pydantic models. It never
    makes an object of another class.

    A class is stored under its `__name__`. Pass it by keyword to choose the name, for example the
    one that it had before it was renamed.
    """

    def __init__(self, *classes: type, **named: type) -> None:
        self._classes: dict[str, type] = {}
        self._names: dict[type, str] = {}
        for name, kind in named.items():
            self._add(name, kind)
        pending = [*_STANDARD, *classes, *named.values()]
        seen: set[type] = set()
        while pending:
            kind = pending.pop()
            if kind in seen:
                continue
            seen.add(kind)
            # This raises TypeError for annotations that msgspec does not support.
            msgspec.msgpack.Decoder(kind, dec_hook=_from_plain)
            if kind not in self._names:
                self._add(kind.__name__, kind)
            pending += (part for field in _annotations(kind) for part in _classes_in(field))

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
        self._names.setdefault(kind, name)

    def encode(self, value: Any) -> Any:
        """Return the name of the value's class, its fields, and those that a model has not set."""
        name = self._names.get(value.__class__)
        if name is None:
            raise TypeError("its class is not among those given to MsgspecCodec")
        fields = _to_plain(value)
        # Unset fields are stored too: a default factory gives each member another value.
        unset = {
            path: sorted(names)
            for path, part in walk(value)
            if _is_model(part.__class__)
            and (names := part.__class__.model_fields.keys() - part.model_fields_set)
        }
        return [name, fields, unset] if unset else [name, fields]

    def decode(self, plain: Any) -> Any:
        """Return the value. An unknown class or field is an error."""
        name, fields = plain[:2]
        unset: dict[str, list[str]] = plain[2] if plain[2:] else {}
        if name not in self._classes:
            raise TypeError(f"the class {name} is not among those given to MsgspecCodec")
        kind: Any = self._classes[name]
        value: Any = msgspec.convert(fields, kind, builtin_types=[bytes], dec_hook=_from_plain)
        # msgspec ignores unknown fields. A member that did so would diverge from newer ones.
        kept = _to_plain(value)
        if kept != fields and (lost := Counter(_paths(fields)) - Counter(_paths(kept))):
            raise TypeError(f"the class {name} of this program has no field `${next(iter(lost))}`")
        for path, part in walk(value) if unset else ():
            if path in unset and _is_model(part.__class__):
                part.model_fields_set.difference_update(unset[path])
        return value


def _is_model(kind: Any) -> bool:
    return hasattr(kind, "model_validate_json")


def _is_supported(kind: Any) -> bool:
    if not inspect.isclass(kind):
        return False
    is_record = dataclasses.is_dataclass(kind) or _is_model(kind) or hasattr(kind, "_fields")
    return is_record or issubclass(kind, Enum | msgspec.Struct)


def _annotations(kind: Any) -> list[Any]:
    if _is_model(kind):
        return [field.annotation for field in kind.model_fields.values()]
    return [] if issubclass(kind, Enum) else list(typing.get_type_hints(kind).values())


def _classes_in(annotation: Any) -> Iterator[type]:
    if _is_supported(annotation):
        yield annotation
    for argument in typing.get_args(annotation):
        yield from _classes_in(argument)


def _to_plain(value: object) -> Any:
    def convert(part: Any) -> Any:
        if _is_model(part.__class__):
            try:
                # Decoding finds what the warnings are about.
                return part.model_dump(mode="json", round_trip=True, by_alias=False, warnings=False)
            except UnicodeDecodeError as error:
                found = (it for _, it in walk(part) if it.__class__ is bytes and it == error.object)
                raise TypeError(
                    "a pydantic model stores bytes as UTF-8, unless its config sets ser_json_bytes "
                    f'and val_json_bytes to "base64" - at `${path_to(next(found, part), value)}`'
                ) from error
        path = path_to(part, value) or ""
        raise TypeError(f"{part.__class__.__qualname__} is not supported - at `${path}`")

    return msgspec.to_builtins(value, builtin_types=[bytes], enc_hook=convert)


def _from_plain(kind: Any, plain: Any) -> Any:
    if not _is_model(kind):
        # msgspec checks the type of the result.
        return plain
    # Strict models take text for a datetime only from JSON.
    return kind.model_validate_json(msgspec.json.encode(plain), by_alias=False, by_name=True)


def _paths(plain: Any, path: str = "") -> Iterator[str]:
    """Yield the path to each part. It has no positions, because a set has no fixed order."""
    yield path
    if plain.__class__ is dict:
        for key, item in plain.items():
            yield from _paths(item, f"{path}.{key}")
    elif plain.__class__ in (list, tuple):
        for item in plain:
            yield from _paths(item, f"{path}[...]")
