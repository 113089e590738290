"""A codec for dataclasses, enums, datetime, Decimal, UUID and pydantic models.

It needs msgspec, which the extra `raftcore[msgspec]` installs.
"""

from __future__ import annotations

from collections import Counter, OrderedDict, defaultdict, deque
from contextlib import suppress
from typing import Any

from ._host.typed import annotated, exact
from ._host.typed.classes import Classes
from ._host.typed.codec import IS_COMMAND, Codec, WholeState
from ._host.typed.compare import check_equal, check_identical, is_identical
from ._host.typed.parts import path_to_cycle
from ._host.typed.records import Record
from ._host.typed.unvalidated import accepted

__all__ = ["MsgspecCodec"]

# `MsgspecCodec` stores a value as a list of up to five items, numbered from 0 below. Empty items at
# the end are left out. If item 4 is present, decoding uses only that item.
#
#   0. the name of the value's class
#   1. the value's fields without types (see `annotated.py`), except those that equal their defaults
#   2. the names of the unset fields of the pydantic models in the value
#   3. the fields that were omitted from item 1 because they equal their defaults
#   4. the value with all its types (see `exact.py`), if decoding item 1 would lose data or run
#      application code
#
# Release 0.1.2 reads only items 0 to 2 of this list. Some values can be decoded correctly only from
# item 4, so that release must refuse them. The codec therefore stores `_ONLY_EXACT` as their class
# name. Release 0.1.2 knows no such class, and puts the name into its error message. The message
# then says "the class that only a later release of raftcore reads is not among those given".
# `_ONLY_EXACT` is stored data, so its text must not change.
_ONLY_EXACT = "that only a later release of raftcore reads"


class MsgspecCodec(Codec):
    """Stores a value as its class name and its field values.

    MsgspecCodec supports datetime, date, time, timedelta, Decimal and UUID, the classes passed to
    it, and the classes of their fields. These can be dataclasses, enums, named tuples, msgspec
    Structs and pydantic models. The codec never instantiates any other class.

    The codec refuses to encode a value unless decoding would reproduce it exactly. A command must
    also satisfy its type annotations and validators when it is proposed. If a validator later
    rejects a stored value, the codec tries to decode the value without that validator. For example,
    a stored command stays readable after a date in it has expired.

    A class is stored under its `__name__`. To choose another stored name, pass the class as a
    keyword argument with that name. This lets a renamed class keep its old stored name, for
    example.
    """

    def __init__(self, *classes: type, **named: type) -> None:
        self._classes = Classes(classes, named)

    def encode(self, value: Any) -> Any:
        """Encode a value as built-in types that `decode` converts back to an identical value."""
        if value.__class__ is WholeState:
            return self._only_exact(value.state)
        name = self._classes.names.get(value.__class__)
        if value.__class__ in (deque, defaultdict, OrderedDict, Counter):
            if IS_COMMAND.get():
                raise TypeError("in a command, convert it to a list or a dict")
            return self._only_exact(value)
        if name is None:
            raise TypeError("its class is not among those given to MsgspecCodec")
        records: set[Record] = set()
        try:
            whole = annotated.to_plain(value)
            fields, defaults = annotated.split(value, whole, records)
            has_models = any(record.is_model for record in records)
            unset = annotated.unset_fields(value) if has_models else {}
        except (RecursionError, ValueError):
            if not IS_COMMAND.get():
                return self._only_exact(value)
            if (path := path_to_cycle(value)) is None:
                raise
            raise TypeError(
                f"a command cannot contain itself: refer to that object by a key - at `${path}`"
            ) from None
        keeps_sharing = not IS_COMMAND.get()
        if not any(record.needs_exact_form for record in records):
            with suppress(Exception):
                again = self._validated(name, annotated.merged(fields, defaults), unset)
                check_identical(value, again, keeps_sharing=keeps_sharing)
                # `fields` omits the fields that have their default value; those are in `defaults`.
                # Check that `fields` alone also decodes to the original value. In a union of
                # pydantic models, omitting fields may make the decoder choose a different class.
                if has_models and defaults:
                    check_equal(value, self._validated(name, fields, unset))
                return [name, fields, unset, defaults][: 4 if defaults else 3 if unset else 2]
        return self._with_exact_form(value, [name, fields, unset], whole)

    def _only_exact(self, value: object) -> list[Any]:
        return [_ONLY_EXACT, None, {}, None, exact.write(value, self._classes, keeps_sharing=True)]

    def _with_exact_form(self, value: Any, start: list[Any], whole: Any) -> list[Any]:
        name, fields, unset = start
        is_command = IS_COMMAND.get()
        try:
            try:
                check_equal(value, self._validated(name, fields, unset))
            except Exception:
                check_equal(value, self._validated(name, whole, unset))
                start = [name, whole, unset]
        except Exception:
            # The type annotations or the application's validators rejected or changed the value. If
            # the value is a command, raise the error. If it is a state machine's state, continue,
            # because even an invalid state must be saved.
            if is_command:
                raise
            start = [_ONLY_EXACT, None, {}]
        try:
            nodes = exact.write(value, self._classes, keeps_sharing=not is_command)
            return [*start, None, nodes]
        except Exception:
            # `exact.write` failed, so try to store the fields without their types. Decoding must
            # then rebuild the value from its class's annotations and validators (pydantic's, for
            # example). Accept this form only if a trial decoding gives an identical value.
            with suppress(Exception):
                again = self._validated(name, whole, unset)
                if is_identical(value, again, keeps_sharing=not is_command):
                    return [name, whole, unset]
            raise

    def _validated(self, name: str, fields: Any, unset: dict[str, list[str]]) -> Any:
        value = annotated.from_plain(self._classes.named(name), fields)
        annotated.mark_unset(value, unset)
        return value

    def decode(self, plain: Any) -> Any:
        """Reverse `encode`. Raises for an unknown class, or an unknown non-default field."""
        items: list[Any] = [*plain, None, None, None]
        name, fields, unset, defaults, nodes = items[:5]
        if nodes is not None:
            return exact.read(nodes, self._classes)
        kind, whole = self._classes.named(name), annotated.merged(fields, defaults)
        value = accepted(kind, whole)
        kept = annotated.to_plain(value)
        if kept != whole:
            counts = annotated.count_paths(kept)
            # Raise if the stored value has a field that this class does not know. msgspec would
            # ignore the field, and this member would diverge from members that run newer code.
            if lost := annotated.count_paths(whole, defaults) - counts:
                path = next(iter(lost))
                raise TypeError(f"the class {name} of this program has no field `${path}`")
            if missing := counts - annotated.count_paths(whole):
                annotated.check_missing(value, kept, missing)
                exact.check_repeatable(value, accepted(kind, whole))
        elif self._classes.has_hidden_defaults:
            exact.check_repeatable(value, accepted(kind, whole))
        annotated.mark_unset(value, unset or {})
        return value

    def _checks_itself(self) -> bool:
        kind = type(self)
        return kind.encode is MsgspecCodec.encode and kind.decode is MsgspecCodec.decode

    def _as_digested(self, value: object) -> object:
        # A state must have the same digest in every raftcore release. The base class digests the
        # result of `encode` followed by `decode`. That round trip may use the format of `exact.py`,
        # which old releases lack. So convert the value through its plain fields instead. If a
        # subclass overrides `encode` or `decode`, `_checks_itself` is false and the base class does
        # the work.
        if self._checks_itself():
            if value.__class__ in self._classes.names:
                with suppress(Exception):
                    return annotated.from_plain(value.__class__, annotated.to_plain(value))
            return value
        return super()._as_digested(value)
