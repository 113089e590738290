"""Encodes values in the "annotated form": a value's fields as msgspec and pydantic serialize them,
without type information.

The encoded data does not say which class each nested object has. The decoder learns that from the
type annotations of the application's classes, which gives the form its name, and runs their
validators. The exact form uses it only for the fields that nothing but their library can store.
"""

from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, get_args, get_origin

import msgspec

from .parts import is_model, path_to, walk
from .records import Record
from .sorted_sets import differ_only_in_order


def to_plain(value: object) -> Any:
    """Convert a value to builtin types, including all fields."""

    def convert(part: Any) -> Any:
        if is_model(part.__class__):
            try:
                # Silence pydantic's serialization warnings. They are redundant: the codec finds the
                # same problems when it decodes the encoded value and compares it with the original.
                return part.model_dump(mode="json", round_trip=True, by_alias=False, warnings=False)
            except UnicodeDecodeError as error:
                found = (it for it in walk(part) if it.__class__ is bytes and it == error.object)
                raise TypeError(
                    "a pydantic model stores bytes as UTF-8, unless its config sets ser_json_bytes "
                    f'and val_json_bytes to "base64" - at `${path_to(next(found, part), value)}`'
                ) from error
        if part.__class__ is deque:
            return list(part)
        path = path_to(part, value) or ""
        raise TypeError(f"{part.__class__.__qualname__} is not supported - at `${path}`")

    return msgspec.to_builtins(value, builtin_types=[bytes], enc_hook=convert)


def from_plain(kind: Any, plain: Any) -> Any:
    """Build a value of type `kind` from `plain`, its fields as builtin types. This runs validators
    and `__post_init__`."""
    return msgspec.convert(plain, kind, builtin_types=[bytes], dec_hook=decode_model)


def decode_model(kind: Any, plain: Any) -> Any:
    """Decode a deque or pydantic model. This is msgspec's `dec_hook` for unknown classes."""
    if (get_origin(kind) or kind) is deque:
        items: Any = list
        return deque[Any](from_plain(items[get_args(kind) or Any], plain))
    if not is_model(kind):
        # Return the value unchanged: msgspec itself checks the type of this hook's result.
        return plain
    # Convert the data to JSON before validating it, because strict pydantic models accept a string
    # for a datetime only in JSON input.
    return kind.model_validate_json(msgspec.json.encode(plain), by_alias=False, by_name=True)


def rewritten_fields(model: Any, plain: Any, record: Record) -> list[str]:
    """Return the names of the fields that the application's custom serializers alter or leave out.
    `plain` is the output for `model` with those serializers. Each field in it is compared with
    pydantic's standard output. `record` lists the model's fields."""
    from pydantic_core import to_jsonable_python  # noqa: PLC0415 - it is optional

    def is_visible(name: str, part: Any) -> bool:
        # Return whether `plain` holds this field in pydantic's standard form. A pydantic dataclass
        # inside the field may have custom serializers of its own. The comparison below cannot
        # detect their effect, so assume that they alter the field.
        kinds = {it.__class__ for it in walk(part)}
        if any(hasattr(it, "__pydantic_serializer__") and not is_model(it) for it in kinds):
            return False
        # The fallback is for a deque. It must not list another iterable, such as an IP network.
        fallback = deque[Any].__iter__
        usual = to_jsonable_python(part, by_alias=False, round_trip=True, fallback=fallback)
        made = plain if record.kind.__pydantic_root_model__ else plain[name]
        return usual == made or differ_only_in_order(part, usual, made)

    names: list[str] = []
    for name, field in record.fields.items():
        with suppress(Exception):
            part = getattr(model, name)
            # A default is no secret, unless a factory has fetched it.
            if (not (field.factory and part) and field.is_default(part)) or is_visible(name, part):
                continue
        names.append(name)
    return names


def paths(plain: Any, defaults: Any = None, path: str = "") -> Iterator[tuple[str, Any]]:
    """Yield each value nested in `plain`, with its path. Skip the fields in `defaults` (see
    `released.py`). A path has `[...]` in place of an item's position, because the items of a set
    have no fixed order."""
    yield path, plain
    pair: Any = defaults or ({}, {})
    own, inner = pair
    if plain.__class__ is dict:
        for key, item in plain.items():
            if key not in own:
                # A tuple is no field's name, and may stand for a frozenset.
                step = "[...]" if key.__class__ is tuple else f".{key}"
                yield from paths(item, inner.get(key), path + step)
    elif plain.__class__ in (list, tuple):
        for at, item in enumerate(plain):
            yield from paths(item, inner.get(at), f"{path}[...]")
