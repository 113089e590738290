"""Decodes the annotated form of a value that has become invalid. It passed the application's
validators when it was stored but fails them today, for example because a date in it has expired.

Decoding such a value skips the validators, but still checks the types. Skipping them is justified
because they accepted the value when it was stored, and members have already applied the value.
"""

import typing
from collections import Counter
from collections.abc import Callable, Generator
from contextlib import contextmanager
from datetime import date, datetime
from types import UnionType
from typing import Any

import msgspec

from .annotated import from_plain, paths, to_plain
from .hooks import Unmade, assigned_by, run_again
from .records import Record, adapter, record_of

_Convert = Callable[[Any, Any], Any]

_WITHOUT_CLOCK = {
    **dict.fromkeys(("FutureDatetime", "PastDatetime"), datetime),
    **dict.fromkeys(("FutureDate", "PastDate"), date),
}


def accepted(kind: type, plain: Any) -> Any:
    """Decode a stored value, bypassing the validators if they reject it. The value was valid when
    it was stored, so it must stay readable."""
    try:
        return from_plain(kind, plain)
    except Exception:
        with _attempt():
            return _unvalidated(kind, plain)
        raise


@contextmanager
def _attempt() -> Generator[None]:
    """Suppress the exceptions of a fallback decoding attempt, so that the caller can
    raise the original error instead. Only `Unmade` (an attribute could not be recreated)
    propagates, because it is more informative than the original error."""
    try:
        yield
    except Exception as error:
        if isinstance(error, Unmade):
            raise


def _unvalidated(kind: type, plain: Any) -> Any:
    """Rebuild an instance of `kind` from `plain`, its stored form in built-in types. Skip any
    application validator that now rejects the stored data. Raise ValueError if the instance no
    longer encodes to the stored values."""
    value = _value(kind, plain, from_plain)
    # Check that re-encoding reproduces the stored data. A custom serializer may transform a value
    # and rely on a validator to undo that transformation. In that case, decoding without the
    # validator gives a wrong value.
    if _leaves(plain) - _leaves(to_plain(value)):
        raise ValueError("only the validators can decode this value")
    return value


def _leaves(plain: Any) -> Counter[tuple[str, str]]:
    found = paths(plain)
    return Counter(
        (path, repr(it)) for path, it in found if it.__class__ not in (dict, list, tuple)
    )


def _value(annotation: Any, plain: Any, convert: _Convert) -> Any:
    """Decode `plain` with `convert`. If that fails, decode its fields or items one by one,
    bypassing the validators."""
    try:
        return convert(annotation, plain)
    except Exception:
        origin: Any = typing.get_origin(annotation) or annotation
        arguments = typing.get_args(annotation)
        if origin is typing.Annotated:
            return _value(arguments[0], plain, convert)
        if origin in (typing.Union, UnionType):
            for option in arguments:
                with _attempt():
                    return _value(option, plain, convert)
            raise
        if not isinstance(origin, type):
            raise
        if origin.__name__ in _WITHOUT_CLOCK:
            return convert(_WITHOUT_CLOCK[origin.__name__], plain)
        if (record := record_of(origin)) is not None:
            return _record(record, plain, _from_json if record.is_model else convert)
        if not arguments:
            raise
        return _container(origin, arguments, plain, convert)


def _container(kind: Any, arguments: tuple[Any, ...], plain: Any, convert: _Convert) -> Any:
    if plain.__class__ is dict:
        keys = convert(dict[arguments[0], Any], plain)  # type: ignore[valid-type]
        pairs = {key: _value(arguments[1], item, convert) for key, item in keys.items()}
        return pairs if kind.__module__ == "collections.abc" else kind(pairs)
    if plain.__class__ not in (list, tuple):
        raise TypeError("an array is expected")
    if kind.__name__ != "tuple" or arguments[-1] is ...:
        arguments = arguments[:1] * len(plain)
    items = [_value(*pair, convert) for pair in zip(arguments, plain, strict=True)]
    return items if kind.__module__ == "collections.abc" else kind(items)


def _record(record: Record, plain: Any, convert: _Convert) -> Any:
    kind, fields = record.kind, record.fields.values()
    if record.is_model:
        types = {name: it.annotation for name, it in kind.model_fields.items()}
        plain = {"root": plain} if kind.__pydantic_root_model__ else plain
    else:
        types = typing.get_type_hints(kind)
    config = kind.__struct_config__ if record.is_struct else None
    if plain.__class__ is not dict:
        keys = [config.tag_field] if config and config.tag is not None else []
        plain = dict(zip([*keys, *(it.key for it in fields)], plain, strict=False))
    if config and config.tag is not None and plain.get(config.tag_field) != config.tag:
        raise TypeError("the value has the tag of another class")
    stored = {
        it.name: _value(types[it.name], plain[it.key], convert) for it in fields if it.key in plain
    }
    if record.is_tuple:
        return record.new_tuple(stored)
    value = record.blank()
    record.assign(value, record.completed(stored))
    record.run_hook(value, record.fields)
    if record.is_model:
        value.model_fields_set.update(stored)
        # Run pydantic's `mode="after"` validators, because they may set private attributes.
        for validator in kind.__pydantic_decorators__.model_validators.values():
            if validator.info.mode == "after":
                needed = assigned_by(validator.func, kind).difference(record.fields)
                run_again(validator.func, value, needed=needed)
    return value


def _from_json(annotation: Any, plain: Any) -> Any:
    return adapter(annotation).validate_json(
        msgspec.json.encode(plain), by_alias=False, by_name=True
    )
