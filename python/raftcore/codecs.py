"""A codec for dataclasses, enums, datetime, Decimal, UUID and pydantic models.

It needs msgspec, which the extra `raftcore[msgspec]` installs.
"""

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from ._host.typed import exact, released, sizes
from ._host.typed.classes import Classes
from ._host.typed.codec import IS_COMMAND, ONLY_FORM, SORTS_SETS, Codec, WholeState
from ._host.typed.compare import is_identical
from ._host.typed.parts import path_to_cycle
from ._host.typed.sorted_sets import Sorting

__all__ = ["MsgspecCodec"]

# `MsgspecCodec` stores a value as a list of up to six items, numbered from 0 below.
#
#   0. the name of the value's class
#   1. the value's fields without types (see `annotated.py`)
#   2. the names of the unset fields of the pydantic models in the value
#   3. None; release 0.1.3 put the fields that have their default here
#   4. the value with all its types (see `exact`), or None
#   5. the same, if it needs the classes of `Classes.extended`
#
# If item 4 or 5 is present, decoding uses nothing else. For items 0 to 3, see `released.py`. A
# command that is too large with both forms has only the exact one. If it is still too large, it has
# only items 0 to 2 where those are exact too. In a snapshot or the result of a read, items 0 to 2
# are None if the value has the exact form.
_NO_START = (None, None, None)


class MsgspecCodec(Codec):
    """Stores a value as its class name and its field values.

    MsgspecCodec supports datetime, date, time, timedelta, Decimal and UUID, the classes passed to
    it, and the classes of their fields. These can be dataclasses, enums, named tuples, msgspec
    Structs and pydantic models. The codec never instantiates any other class.

    The codec refuses to encode a value unless decoding would reproduce it exactly. A command must
    also satisfy its type annotations and validators when it is proposed. Decoding does not
    validate it again. For example, a stored command stays readable after a date in it has expired.

    A class is stored under its `__name__`. To choose another stored name, pass the class as a
    keyword argument with that name. This lets a renamed class keep its old stored name, for
    example.
    """

    def __init__(self, *classes: type, **named: type) -> None:
        self._classes = Classes(classes, named)

    def encode(self, value: Any) -> Any:
        """Encode a value as built-in types that `decode` converts back to an identical value."""
        if not SORTS_SETS.get():
            return self._raftcore_items(value)
        # If `__post_init__` derives something from a set's order, a sorted command can fail its
        # checks, or miss the form that is wanted. It then keeps its own order.
        sorting = Sorting(is_on=True)
        try:
            with sorting:
                items = self._raftcore_items(value)
        except Exception:
            if not sorting.has_met_set:
                raise
            with Sorting(is_on=False):
                return self._raftcore_items(value)
        if sorting.has_met_set and not _has_wanted_form(items):
            with suppress(Exception), Sorting(is_on=False):
                if _has_wanted_form(unsorted := self._raftcore_items(value)):
                    return unsorted
        return items

    # The prefix `_raftcore_` avoids collisions with the methods of subclasses.
    def _raftcore_items(self, value: Any) -> Any:
        kind, is_command = value.__class__, IS_COMMAND.get()
        if kind in (WholeState, deque, defaultdict, OrderedDict, Counter, frozendict):
            if is_command:
                raise TypeError("in a command, convert it to a list or a dict")
            return self._raftcore_only_exact(value.state if kind is WholeState else value)
        name = self._classes.extended.names.get(kind)
        if name is None:
            raise TypeError("its class is not among those given to MsgspecCodec")
        try:
            start = released.write(name, value)
        except Exception:
            # A command must be valid, but even an invalid state must be saved.
            if not is_command:
                return self._raftcore_only_exact(value)
            if (path := path_to_cycle(value)) is None:
                raise
            raise TypeError(
                f"a command cannot contain itself: refer to that object by a key - at `${path}`"
            ) from None
        form = ONLY_FORM.get()
        if form == "annotated" and _gives_back(start, value):
            return start if start[2] else start[:2]
        try:
            return self._with_exact_form(value, released.UNREADABLE if form else start)
        except Exception:
            # Only the class's own library can build this value.
            if _gives_back(start, value):
                return start
            if is_command:
                raise
        return self._raftcore_with_frozendicts(value)

    def _raftcore_only_exact(self, value: Any) -> list[Any]:
        with suppress(Exception):
            return self._with_exact_form(value)
        return self._raftcore_with_frozendicts(value)

    def _raftcore_with_frozendicts(self, value: Any) -> list[Any]:
        """The last resort, for a frozendict that shares an object: 0.1.9 cannot read its node."""
        classes = self._classes.extended
        nodes = exact.write(value, classes, keeps_sharing=True, takes_frozendicts=True)
        return [*released.UNREADABLE, None, None, nodes]

    def _with_exact_form(self, value: Any, start: Sequence[Any] = released.UNREADABLE) -> list[Any]:
        return _with_exact_form(start, value, self._classes, keeps_sharing=not IS_COMMAND.get())

    def decode(self, plain: Any) -> Any:
        """Reverse `encode`. Raises for an unknown class, or an unknown non-default field."""
        items: list[Any] = [*plain, None, None, None, None]
        if nodes := items[4] or items[5]:
            return exact.read(nodes, self._classes.extended)
        return released.read(self._classes.extended, *items[:4])

    def _raftcore_min_bytes(self, value: object, form: str | None) -> int:
        if not self._checks_itself():
            return 0  # A subclass may shorten the value.
        try:
            return sizes.min_bytes(value, 1 if form == "annotated" else sizes.NODE_BYTES)
        except Exception:
            return 0  # `encode` explains a class that cannot be inspected.

    def _raftcore_for_copies(self) -> Codec:
        is_replaced = "encode" in vars(self) or not self._checks_itself()
        return self if is_replaced else _ExactOnly(self)

    def _checks_itself(self) -> bool:
        kind = type(self)
        return kind.encode is MsgspecCodec.encode and kind.decode is MsgspecCodec.decode


class _ExactOnly(Codec):
    """Encodes for a `MsgspecCodec`, but leaves out items 0 to 2 if a value has the exact form."""

    def __init__(self, codec: MsgspecCodec) -> None:
        self._codec, self._classes = codec, codec._classes

    def _encode_checked(
        self, value: object, is_command: bool, form: str | None = None, sorts_sets: bool = False
    ) -> object:
        if value.__class__ in self._classes.extended.names:
            try:
                return _with_exact_form(_NO_START, value, self._classes, keeps_sharing=True)
            except Exception:
                pass  # The codec has other forms, or explains the refusal.
        return self._codec._encode_checked(value, is_command, form, sorts_sets)


def _with_exact_form(
    start: Sequence[Any], value: Any, classes: Classes, *, keeps_sharing: bool
) -> list[Any]:
    try:
        return [*start, None, exact.write(value, classes, keeps_sharing=keeps_sharing)]
    except Exception:
        pass  # The value may need more classes.
    return [*start, None, None, exact.write(value, classes.extended, keeps_sharing=keeps_sharing)]


def _has_wanted_form(items: Sequence[Any]) -> bool:
    has_exact_form = len(items) > 4
    return not has_exact_form if ONLY_FORM.get() == "annotated" else has_exact_form


def _gives_back(start: Sequence[Any], value: Any) -> bool:
    """Whether items 0 to 2 alone decode to a value that is identical to `value`."""
    with suppress(Exception):
        again = released.validated(value.__class__, *start[1:])
        return is_identical(value, again, keeps_sharing=not IS_COMMAND.get())
    return False
