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

# A stored value is a list with these items. Empty trailing items are omitted.
#
#   0. the name of its class
#   1. its annotated form, without the fields that equal their defaults
#   2. the unset fields of its pydantic models
#   3. the omitted defaults
#   4. its exact form, if the annotated form would lose data or run the program's code
#
# Release 0.1.2 reads only the first three items. If those would decode to a different value, this
# string replaces the class name, so that 0.1.2 stops with "the class ... is not among those given".
# The string is stored data, and must not change.
_ONLY_EXACT = "that only a later release of raftcore reads"


class MsgspecCodec(Codec):
    """Stores a value as the name of its class and its fields.

    It supports datetime, date, time, timedelta, Decimal and UUID, the given classes, and the
    classes in their fields: dataclasses, enums, named tuples, msgspec Structs and pydantic models.
    It never instantiates any other class.

    A value either decodes to an identical one, or raises TypeError when it is encoded. Annotations
    and validators check a command once, when it is proposed.

    A class is stored under its `__name__`. Pass it by keyword to choose the stored name, for
    example to keep the old name after a rename.
    """

    def __init__(self, *classes: type, **named: type) -> None:
        self._classes = Classes(classes, named)

    def encode(self, value: Any) -> Any:
        """Return a plain value that `decode` converts back to an identical value."""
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
                # For a union of pydantic models, decoding may choose another class when default
                # fields are omitted.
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
            # A state must be saved even if it no longer passes the validators.
            if is_command:
                raise
            start = [_ONLY_EXACT, None, {}]
        try:
            nodes = exact.write(value, self._classes, keeps_sharing=not is_command)
            return [*start, None, nodes]
        except Exception:
            # The program's validators may be able to rebuild parts that the exact form cannot
            # store.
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
            # msgspec ignores unknown fields, which would make this member diverge from newer ones.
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
        # State digests must be equal across raftcore releases, so they ignore the exact form of a
        # value, which old releases lack.
        if self._checks_itself():
            if value.__class__ in self._classes.names:
                with suppress(Exception):
                    return annotated.from_plain(value.__class__, annotated.to_plain(value))
            return value
        return super()._as_digested(value)
