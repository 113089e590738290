"""Writes and reads items 0 to 3 of an encoded value (see `codecs.py`). 0.1.2 and 0.1.3 stored
values with nothing else. They are still written, because the bytes of a command must not change.

These items have the value in the annotated form, so reading them runs validators. Writing them
checks that they give an equal value, which is also the check of a command in `propose`.
"""

from collections import Counter, deque
from typing import Any

from .annotated import from_plain, paths, to_plain
from .classes import Classes
from .compare import check_equal
from .parts import _CONTAINERS, _SIMPLE, is_model, parts
from .records import record_of, varying_default
from .sorted_sets import with_sorted_sets
from .unvalidated import accepted

#: Stands in for items 0 to 2 if they would not give the value back. It names no class.
UNREADABLE: tuple[Any, ...] = ("that only a later release of raftcore reads", None, {})


def write(name: str, value: object) -> list[Any]:
    """Return items 0 to 2. Raise if annotations or validators reject or change the value."""
    fields, unset = to_plain(value), _unset_fields(value)

    def check(plain: Any) -> None:
        check_equal(value, validated(value.__class__, plain, unset))

    try:
        check(fields)
    except Exception:
        # A default need not fit its field's annotation, as in `due: date = None`.
        fields = _without_defaults(value, fields)
        check(fields)
    return [name, with_sorted_sets(value, fields, check), unset]


def validated(kind: type, fields: Any, unset: dict[str, list[str]]) -> Any:
    """Decode items 1 and 2, and run the validators."""
    return _with_unset(from_plain(kind, fields), unset)


def read(classes: Classes, name: str, fields: Any, unset: Any, defaults: Any) -> Any:
    """Decode a value that has no exact form."""
    kind, whole = classes.named(name), _merged(fields, defaults)
    value = accepted(kind, whole)
    kept = to_plain(value)
    may_lack_fields = classes.has_hidden_defaults
    if kept != whole:
        counts = _count_paths(kept)
        # msgspec ignores an unknown field. This member would diverge from those that know it.
        if lost := _count_paths(whole, defaults) - counts:
            raise TypeError(f"the class {name} of this program has no field `${next(iter(lost))}`")
        may_lack_fields |= bool(counts - _count_paths(whole))
    if may_lack_fields:
        again = accepted(kind, whole)
        try:
            check_equal(value, again)
        except ValueError as error:
            raise varying_default(kind, str(error).rpartition(" - at ")[2]) from None
    return _with_unset(value, unset)


def _models(value: Any, path: str, found: dict[str, Any]) -> dict[str, Any]:
    """Add the pydantic models in `value` to `found`, by path. Sets are skipped, so that the paths
    are the same in all processes. So are frozendicts, in which 0.1.9 finds no path."""
    if is_model(value.__class__):
        found[path] = value
    if not isinstance(value, (set, frozenset, frozendict)):
        for at, (step, name, item) in enumerate(parts(value)):
            if item.__class__ not in _SIMPLE:
                _models(item, f"{path}.{name if step == '.{}' else at}", found)
    return found


def _unset_fields(value: object) -> dict[str, list[str]]:
    return {
        path: sorted(names)
        for path, model in _models(value, "", {}).items()
        if (names := model.__pydantic_fields__.keys() - model.model_fields_set)
    }


def _with_unset(value: object, unset: dict[str, list[str]] | None) -> Any:
    if unset:
        for path, model in _models(value, "", {}).items():
            model.model_fields_set.difference_update(unset.get(path, ()))
    return value


def _without_defaults(value: Any, plain: Any) -> Any:
    """Return `plain`, the annotated form of `value`, without the fields that have their default."""
    kind = value.__class__
    record, is_dict = record_of(kind), plain.__class__ is dict
    if not is_dict and plain.__class__ not in (list, tuple):
        return plain
    if record is None:
        if is_dict and issubclass(kind, dict):
            pairs = zip(plain, value.values(), strict=False)
            return {key: _without_defaults(part, plain[key]) for key, part in pairs}
        is_sequence = not is_dict and issubclass(kind, (*_CONTAINERS, deque))
        return list(map(_without_defaults, value, plain, strict=False)) if is_sequence else plain
    if getattr(value, "__pydantic_root_model__", False):
        return _without_defaults(value.root, plain)
    # The array of a tagged Struct begins with the tag.
    first = int(record.is_struct and record.kind.__struct_config__.tag is not None)
    rest: Any = dict(plain) if is_dict else list(plain)
    for at, field in reversed(list(enumerate(record.fields.values(), first))):
        key, part = field.key if is_dict else at, getattr(value, field.name)
        if key not in (rest if is_dict else range(len(rest))):
            continue
        # An array can lose only its last item.
        can_go = (is_dict or at == len(rest) - 1) and not field.is_tag
        is_set = field.name in getattr(value, "__pydantic_fields_set__", ())
        if can_go and not is_set and field.is_default(part, may_call=record.is_model):
            del rest[key]
        else:
            rest[key] = _without_defaults(part, rest[key])
    return rest


def _merged(plain: Any, defaults: Any) -> Any:
    """Put item 3 back into item 1. Item 3 is None or a pair of dicts: the object's own fields that
    have their default, and the same pair for each nested value, by key or position."""
    if defaults is None:
        return plain
    own, inner = defaults
    whole = plain | own if plain.__class__ is dict else list(plain)
    for key, part in inner.items():
        whole[key] = _merged(whole[key], part)
    return whole


def _count_paths(plain: Any, defaults: Any = None) -> Counter[str]:
    return Counter(path for path, _ in paths(plain, defaults))
