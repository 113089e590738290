"""Encodes values in the "annotated form": a value's fields as msgspec and pydantic serialize them,
without type information.

The encoded data does not say which class each nested object has. The decoder learns that from the
type annotations of the application's classes, which gives the form its name. Every raftcore release
that has codecs can decode this form.

An encoded value keeps its fields in two parts. Fields that equal their constant defaults
normally go in `Defaults`, and all others go in the main part. The decoder rejects an unknown field
in the main part, but ignores one in `Defaults`. So an older application can read a newer one's
value, as long as the added fields keep their defaults. Default values are still stored, because a
later version of the application may change a default.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, get_args, get_origin

import msgspec

from .parts import _CONTAINERS, _SIMPLE, is_model, path_to, walk
from .records import Record, record_of, varying_default

#: The fields that were omitted from an encoded object because they equal their defaults. Either
#: None or a pair of dicts. The first dict holds the object's own omitted fields. The second holds
#: the `Defaults` of the nested values, by key or position.
Defaults = Any

_NO_DEFAULTS: Defaults = ({}, {})
_SEQUENCES = (list, tuple, set, frozenset, deque)


def to_plain(value: object) -> Any:
    """Convert a value to builtin types, including all fields."""

    def convert(part: Any) -> Any:
        if is_model(part.__class__):
            try:
                # Silence pydantic's serialization warnings. They are redundant: the codec finds the
                # same problems when it decodes the encoded value and compares it with the original.
                return part.model_dump(mode="json", round_trip=True, by_alias=False, warnings=False)
            except UnicodeDecodeError as error:
                found = (it for _, it in walk(part) if it.__class__ is bytes and it == error.object)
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
    from pydantic_core import to_jsonable_python  # noqa: PLC0415

    def is_visible(name: str, part: Any) -> bool:
        # Return whether `plain` holds this field in pydantic's standard form. A pydantic dataclass
        # inside the field may have custom serializers of its own. The comparison below cannot
        # detect their effect, so assume that they alter the field.
        kinds = {it.__class__ for _, it in walk(part)}
        if any(hasattr(it, "__pydantic_serializer__") and not is_model(it) for it in kinds):
            return False
        usual = to_jsonable_python(part, by_alias=False, round_trip=True, fallback=list)
        return bool(usual == (plain if record.kind.__pydantic_root_model__ else plain[name]))

    names: list[str] = []
    for name, field in record.fields.items():
        with suppress(Exception):
            if field.is_default(part := getattr(model, name)) or is_visible(name, part):
                continue
        names.append(name)
    return names


def unset_fields(value: object) -> dict[str, list[str]]:
    """For each pydantic model in a value, return the fields that were not set explicitly. The
    result is keyed by the model's path within the value."""
    return {
        path: sorted(names)
        for path, part in walk(value)
        if is_model(part.__class__)
        and (names := part.__class__.model_fields.keys() - part.model_fields_set)
    }


def mark_unset(value: object, unset: dict[str, list[str]]) -> None:
    """Mark fields of the pydantic models in a decoded value as unset, by removing them from
    `model_fields_set`. `unset` is the result of `unset_fields` for the original value."""
    for path, part in walk(value) if unset else ():
        if path in unset and is_model(part.__class__):
            part.model_fields_set.difference_update(unset[path])


def _pairs(value: Any, plain: Any, record: Record | None) -> list[tuple[Any, Any]]:
    """Return the children of `value`, each with its key or position in `plain`, the serialized form
    of `value`."""
    kind = value.__class__
    if plain.__class__ not in _CONTAINERS:
        return []
    if record is not None and record.is_model and record.kind.__pydantic_root_model__:
        return _pairs(value.root, plain, record_of(value.root.__class__))
    items: list[Any]
    if record is not None and plain.__class__ is dict:
        fields = record.fields.values()
        return [(it.key, getattr(value, it.name)) for it in fields if it.key in plain]
    if record is not None and plain.__class__ in (list, tuple):
        items = [getattr(value, name) for name in record.fields]
        # A tagged msgspec Struct stores its class tag at position 0, before the fields.
        first = int(record.is_struct and record.kind.__struct_config__.tag is not None)
        return list(zip(range(first, len(plain)), items, strict=False))
    if issubclass(kind, dict) and plain.__class__ is dict:
        return list(zip(plain, value.values(), strict=False))
    if issubclass(kind, _SEQUENCES) and plain.__class__ in (list, tuple):
        return list(zip(range(len(plain)), value, strict=False))
    return []


def split(value: Any, plain: Any, found: set[Record]) -> tuple[Any, Defaults]:
    """Split `plain`, the serialized form of `value`, into two results: the fields that differ from
    their defaults, and a `Defaults` with the remaining fields. Add the `Record` (class metadata) of
    each visited object to `found`."""
    record = record_of(value.__class__)
    own: dict[Any, Any] = {}
    inner: dict[Any, Defaults] = {}
    rest: Any = plain.copy() if plain.__class__ is dict else plain
    if record is not None:
        found.add(record)
        if record.constants:
            own, rest = _split_own(value, rest, record)
    for key, part in _pairs(value, plain, record):
        if part.__class__ in _SIMPLE or (plain.__class__ is not dict and key >= len(rest)):
            continue
        if not plain[key] and part.__class__ in _CONTAINERS:
            continue
        kept, defaults = split(part, plain[key], found)
        if key not in own and (defaults is not None or kept is not plain[key]):
            rest = list(plain) if rest is plain else rest
            rest[key] = kept
            if defaults is not None:
                inner[key] = defaults
    return rest, [own, inner] if own or inner else None


def _split_own(value: Any, plain: Any, record: Record) -> tuple[dict[Any, Any], Any]:
    defaults = [it for it in record.constants if it.is_default(getattr(value, it.name))]
    # pydantic remembers which fields were set explicitly. Keep those fields in the main part of the
    # encoding, even if they equal their defaults. Older raftcore releases read only the main part,
    # and would treat a field missing there as unset.
    omitted = record.literals - value.model_fields_set if record.is_model else record.literals
    if plain.__class__ is dict:
        own = {it.key: plain[it.key] for it in defaults if it.key in plain}
        for field in defaults:
            if field.name in omitted:
                plain.pop(field.key, None)
        return own, plain
    if plain.__class__ not in (list, tuple) or record.is_model:
        return {}, plain
    # This object is encoded as an array, so only trailing fields can be dropped. Their values need
    # not be saved in `Defaults`. The codec always stores a second, complete copy of such an object,
    # using `exact.py`.
    rest = list(plain)
    for field in reversed([*record.fields.values()] if len(plain) >= len(record.fields) else []):
        if field not in defaults or field.name not in omitted:
            break
        rest.pop()
    return {}, rest


def merged(plain: Any, defaults: Defaults) -> Any:
    """Merge the omitted default fields back into `plain`. This reverses `split`."""
    if defaults is None:
        return plain
    own, inner = defaults
    whole = plain | own if plain.__class__ is dict else list(plain)
    for key, part in inner.items():
        whole[key] = merged(whole[key], part)
    return whole


def paths(plain: Any, defaults: Defaults = None, path: str = "") -> Iterator[tuple[str, Any]]:
    """Yield each value nested in `plain`, with its path. Skip fields that equal their defaults. A
    path has `[...]` in place of an item's position, because the items of a set have no fixed
    order."""
    yield path, plain
    own, inner = defaults or _NO_DEFAULTS
    if plain.__class__ is dict:
        for key, item in plain.items():
            if key not in own:
                yield from paths(item, inner.get(key), f"{path}.{key}")
    elif plain.__class__ in (list, tuple):
        for at, item in enumerate(plain):
            yield from paths(item, inner.get(at), f"{path}[...]")


def count_paths(plain: Any, defaults: Defaults = None) -> Counter[str]:
    """Count how often each field path occurs in the encoded value `plain`. Fields that equal their
    defaults are not counted."""
    return Counter(path for path, _ in paths(plain, defaults))


def check_missing(value: Any, plain: Any, missing: Counter[str], path: str = "") -> None:
    """Raise TypeError if decoding filled in a missing field from a default such as `uuid4` or the
    current time. Each member would get a different value for that field. `missing` holds the paths
    of the fields that the stored value lacked."""
    record, is_dict = record_of(value.__class__), plain.__class__ is dict
    for field in record.fields.values() if record else ():
        if field.is_varying and (f"{path}.{field.key}" if is_dict else f"{path}[...]") in missing:
            raise varying_default(value.__class__, field.name)
    for key, part in _pairs(value, plain, record):
        step = f"{path}.{key}" if is_dict else f"{path}[...]"
        check_missing(part, plain[key], missing, step)
