"""The annotated form of a value: its fields as msgspec and pydantic serialize them, without types.

The type annotations of the decoding program supply the types. Every raftcore release that has
codecs can decode this form.

Fields that equal their constant defaults are omitted, so that an older program without those fields
can read the rest. They are stored separately as `Defaults`, because a later program may have
different defaults.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, get_args, get_origin

import msgspec

from .parts import _CONTAINERS, _SIMPLE, is_model, path_to, walk
from .records import Record, record_of, varying_default

#: None, or two dicts: the fields of an object that equal their defaults, and the `Defaults` of its
#: nested values by key or position.
Defaults = Any

_NO_DEFAULTS: Defaults = ({}, {})
_SEQUENCES = (list, tuple, set, frozenset, deque)


def to_plain(value: object) -> Any:
    """Convert a value to builtin types, including all fields."""

    def convert(part: Any) -> Any:
        if is_model(part.__class__):
            try:
                # Silence pydantic's warnings: the round-trip check reports the same problems.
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
    """Build a value of this type from its annotated form. Runs validators and `__post_init__`."""
    return msgspec.convert(plain, kind, builtin_types=[bytes], dec_hook=decode_model)


def decode_model(kind: Any, plain: Any) -> Any:
    """Decode a deque or pydantic model. This is msgspec's `dec_hook` for unknown classes."""
    if (get_origin(kind) or kind) is deque:
        items: Any = list
        return deque[Any](from_plain(items[get_args(kind) or Any], plain))
    if not is_model(kind):
        # Return the value unchanged: msgspec itself checks the type of this hook's result.
        return plain
    # Validate from JSON: only then do strict models accept a string for a datetime.
    return kind.model_validate_json(msgspec.json.encode(plain), by_alias=False, by_name=True)


def rewritten_fields(model: Any, plain: Any, record: Record) -> list[str]:
    """Return the fields that the program's serializers have changed or left out in `plain`."""
    from pydantic_core import to_jsonable_python  # noqa: PLC0415

    def is_visible(name: str, part: Any) -> bool:
        # The serializers of a pydantic dataclass run only when the enclosing model is dumped.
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
    """Return the unset fields of each pydantic model in a value, keyed by the model's path."""
    return {
        path: sorted(names)
        for path, part in walk(value)
        if is_model(part.__class__)
        and (names := part.__class__.model_fields.keys() - part.model_fields_set)
    }


def mark_unset(value: object, unset: dict[str, list[str]]) -> None:
    """Mark the fields that `unset_fields` returned as unset again."""
    for path, part in walk(value) if unset else ():
        if path in unset and is_model(part.__class__):
            part.model_fields_set.difference_update(unset[path])


def _pairs(value: Any, plain: Any, record: Record | None) -> list[tuple[Any, Any]]:
    """Return the children of a value, each with its key or position in `plain`."""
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
        # A tagged Struct has its tag at position 0.
        first = int(record.is_struct and record.kind.__struct_config__.tag is not None)
        return list(zip(range(first, len(plain)), items, strict=False))
    if issubclass(kind, dict) and plain.__class__ is dict:
        return list(zip(plain, value.values(), strict=False))
    if issubclass(kind, _SEQUENCES) and plain.__class__ in (list, tuple):
        return list(zip(range(len(plain)), value, strict=False))
    return []


def split(value: Any, plain: Any, found: set[Record]) -> tuple[Any, Defaults]:
    """Split `plain` into non-default fields and `Defaults`. Add the visited records to `found`."""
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
    # Keep fields that were set explicitly: a reader without `Defaults` support would treat them as
    # unset.
    omitted = record.literals - value.model_fields_set if record.is_model else record.literals
    if plain.__class__ is dict:
        own = {it.key: plain[it.key] for it in defaults if it.key in plain}
        for field in defaults:
            if field.name in omitted:
                plain.pop(field.key, None)
        return own, plain
    if plain.__class__ not in (list, tuple) or record.is_model:
        return {}, plain
    # An object that is encoded as an array can omit only trailing fields. Such objects are also
    # stored in the exact form (`exact.py`), with all fields.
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
    """Yield each non-default part and its path. Paths omit item positions: sets are unordered."""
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
    """Count the non-default values at each field path in `plain`."""
    return Counter(path for path, _ in paths(plain, defaults))


def check_missing(value: Any, plain: Any, missing: Counter[str], path: str = "") -> None:
    """Raise TypeError if a field at one of the `missing` paths has a non-constant default."""
    record, is_dict = record_of(value.__class__), plain.__class__ is dict
    for field in record.fields.values() if record else ():
        if field.is_varying and (f"{path}.{field.key}" if is_dict else f"{path}[...]") in missing:
            raise varying_default(value.__class__, field.name)
    for key, part in _pairs(value, plain, record):
        step = f"{path}.{key}" if is_dict else f"{path}[...]"
        check_missing(part, plain[key], missing, step)
