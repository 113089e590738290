"""Decodes the exact form of a value."""

from collections import deque
from collections.abc import Callable, Collection, Iterable
from enum import Flag
from functools import partial
from typing import Any

from ..classes import Classes
from ..compare import Constant
from ..parts import _IMMUTABLE, _SIMPLE, per_type
from ..records import Record, adapter, record_of
from ..unvalidated import accepted
from .nodes import FACTORIES, LEAVES, MAPPINGS, SEQUENCES

# Decoding hashes set items and dict keys. Hashing visits a shared object once for each path to it,
# so even small data can be costly to hash. The decoder therefore allows only `_MAX_VISITS` times as
# many visits as the encoded data has items.
_MAX_VISITS = 256
# Objects of these types are never part of a reference cycle.
_FINISHED = (*_SIMPLE, *_IMMUTABLE)


def read(nodes: list[Any], classes: Classes) -> Any:
    """Rebuild a value from `nodes`, the list of encoded objects that `write` returned."""
    return _Reader(nodes, classes).whole()


class _Reader:
    def __init__(self, nodes: list[Any], classes: Classes) -> None:
        self._nodes, self._classes = nodes, classes
        # The objects decoded so far, by position in `nodes`. A mutable object is added before its
        # items are decoded, because they may refer to it.
        self._made: dict[int, Any] = {}
        # Hashing a tuple also hashes everything nested in it, so one key can be expensive. `_sizes`
        # maps an object's position in `nodes` to its hashing cost: the number of nested items.
        # `_size` is a running total, to which each decoded item adds its cost.
        self._sizes: dict[int, int] = {}
        self._size = 0
        self._visits_left = _MAX_VISITS * sum(map(len, nodes))
        # The indexes in `nodes` of the objects whose fields are still being decoded. Such an object
        # cannot be hashed yet. If the decoder meets a reference to such an object, the value has a
        # reference cycle.
        self._unfinished: set[int] = set()
        self._has_cycle = False
        self._has_run_hook = False
        # The steps that give each object its stored contents. Each can be repeated.
        self._steps: list[Callable[[], object]] = []

    def whole(self) -> Any:
        value = self.item([0])
        # A `__post_init__` may have changed any object that it can reach, but stored contents win.
        for step in self._steps if self._has_cycle or self._has_run_hook else ():
            step()
        return value

    def _fill(self, container: Any, items: Iterable[Any], keys: Iterable[Any] = ()) -> Any:
        """Give a container its items. In a value with a reference cycle, the `keys` may still be
        incomplete. The container is then filled only when they can be hashed."""
        self._steps.append(step := partial(_refill, container, items))
        if not self._has_cycle or all(isinstance(key, _FINISHED) for key in keys):
            step()
        return container

    def item(self, item: Any) -> Any:
        self._size += 1
        if item.__class__ is not list:
            return item
        number, start = item[0], self._size
        if number in self._made:
            self._has_cycle |= number in self._unfinished
            self._size += self._sizes.get(number, 0)
            return self._made[number]
        made = self._made[number] = self._node(number, self._nodes[number])
        self._unfinished.discard(number)
        if _hashes_parts(made.__class__):
            self._sizes[number] = self._size - start
        else:
            self._size = start
        return made

    def _key(self, item: Any) -> Any:
        """Decode an item that will be hashed, such as a dict key. Raise TypeError if hashing all
        keys decoded so far would visit too many objects."""
        start = self._size
        value = self.item(item)
        self._visits_left -= self._size - start
        if self._visits_left < 0:
            raise TypeError("hashing set and dict keys visits too many objects: use smaller keys")
        return value

    def _node(self, number: int, node: list[Any]) -> Any:
        kind, items = node[0], node[1:]
        if kind == "record":
            return self._record(number, items)
        if kind in LEAVES:
            return LEAVES[kind][1](*map(self._key, items))
        if kind == "enum":
            return enum_member(self._classes.named(items[0]), self._key(items[1]), *items[2:])
        if kind == "pydantic" and items[0] in self._classes.leaves:
            return adapter(self._classes.leaves[items[0]]).validate_json(items[1])
        return self._container(number, kind, items)

    def _container(self, number: int, kind: str, items: list[Any]) -> Any:
        parts = map(self._key if kind in ("set", "frozenset") else self.item, items[1:])
        if kind in ("tuple", "frozenset"):
            made: Any = SEQUENCES[kind](parts)
            if kind == "frozenset" and self._has_cycle:
                self._steps.append(partial(_check_hashes, made))
            return made
        if kind in SEQUENCES:
            made = deque[Any](maxlen=items[0]) if kind == "deque" else SEQUENCES[kind]()
            self._made[number] = made
            contents = list(parts)
            return self._fill(made, contents, contents if kind == "set" else ())
        if kind == "frozendict":
            # The stub of `frozendict.__init__` lacks its parameters.
            made = frozendict(self._pairs(items[1:]))  # pyright: ignore[reportCallIssue]
            if self._has_cycle:
                self._steps.append(partial(_check_hashes, made))
            return made
        if kind not in MAPPINGS:
            raise TypeError(f"this program does not know the type {kind} {items[:1]}")
        made = self._made[number] = MAPPINGS[kind]()
        if items[0] is not None:
            made.default_factory = self._factory(*items[0])
        pairs = self._pairs(items[1:])
        return self._fill(made, pairs, (key for key, _ in pairs))

    def _pairs(self, items: list[Any]) -> list[tuple[Any, Any]]:
        stored = zip(items[::2], items[1::2], strict=True)
        return [(self._key(key), self.item(item)) for key, item in stored]

    def _factory(self, kind: str, item: Any) -> Any:
        if kind == "constant":
            return Constant(self.item(item))
        return FACTORIES[item] if kind == "builtin" else self._classes.named(item)

    def _record(self, number: int, items: list[Any]) -> Any:
        name, fields, defaults, others, assigned = items[:5]
        plain: Any
        hidden, plain = items[7:] or ((), None)
        record = record_of(self._classes.named(name))
        if record is None:
            raise TypeError(f"the class {name} of this program has no fields")
        if record.renamed:
            fields, defaults = (_by_new_name(it, record.renamed) for it in (fields, defaults))
        stored = fields | defaults
        if hidden or not stored.keys() <= record.fields.keys():
            if unknown := {*fields, *hidden} - record.fields.keys():
                raise TypeError(f"the class {name} of this program has no field `{min(unknown)}`")
            ignored = defaults.keys() - record.fields.keys()
            stored = _without(stored, ignored)
            plain = _without(plain, ignored) if plain.__class__ is dict else plain
        value = accepted(record.kind, plain) if hidden else None
        if not record.is_tuple:
            value = self._made[number] = value if hidden else record.blank()
            self._unfinished.add(number)
        for key, item in stored.items():
            # Most items are simple, and are spared a call.
            if item.__class__ is list:
                stored[key] = self.item(item)
            else:
                self._size += 1
        for key in hidden:
            stored[key] = getattr(value, key)
        if record.is_tuple:
            return record.new_tuple(stored)
        record.assign(value, record.completed(stored))
        fill = partial(record.assign, value, stored)
        # A field's descriptor may have changed another field, but stored values win.
        if (made := record.others(value)) or others or not record.is_always_readable:
            stored |= made | {key: self.item(it) for key, it in others.items()}
            fill()
        self._steps.append(fill)
        if record.is_model:
            self._complete_model(value, record, stored, *items[5:7])
        if assigned is None or not record.assigned_by_hook.issubset(assigned):
            self._has_run_hook = True
            record.run_hook(value, {*record.fields, *stored, *(assigned or ())})
            fill()
        return value

    def _complete_model(
        self, value: Any, record: Record, stored: dict[str, Any], *items: Any
    ) -> None:
        names, extra = (*items, None, None)[:2]
        if extra is not None:
            object.__setattr__(value, "__pydantic_extra__", self.item(extra))
        known = {*record.fields, *(value.__pydantic_extra__ or ())}
        names = known.intersection(record.fields if names is None else names)
        self._fill(value.model_fields_set, names)
        for name, private in record.private.items():
            if private.has_default and name not in stored:
                record.assign(value, {name: private.default(stored)})


def _by_new_name(stored: dict[str, Any], renamed: dict[str, str]) -> dict[str, Any]:
    return {renamed.get(name, name): item for name, item in stored.items()}


def _without(stored: dict[str, Any], names: set[str]) -> dict[str, Any]:
    return {name: item for name, item in stored.items() if name not in names}


@per_type
def _hashes_parts(kind: Any) -> bool:
    return kind.__hash__ not in (None, object.__hash__)


def _refill(container: Any, items: Iterable[Any]) -> None:
    """Replace the contents of a container. The items of a mapping are pairs."""
    container.clear()
    if isinstance(container, dict):
        for key, item in items:
            container[key] = item
    else:
        (container.update if container.__class__ is set else container.extend)(items)


def enum_member(kind: Any, value: Any, name: str | None = None) -> Any:
    """Return the enum member with this value, unless its stored name has another value now."""
    member = kind(value)
    # The name of a combination of flags lists them all.
    for meant in filter(kind.__members__.__contains__, (name or "").split("|")):
        if kind[meant] is not member and not (isinstance(member, Flag) and kind[meant] in member):
            raise TypeError(
                f"{kind.__name__}.{meant} has another value than when it was stored: keep the "
                'other members running, and follow "An enum member with another value" in the '
                "guide (docs/src/python/typed-values.md)"
            )
    return member


def _check_hashes(made: Collection[object]) -> None:
    if not all(item in made for item in made):
        kind = type(made).__name__
        cure = kind.removeprefix("frozen")
        raise TypeError(f"an item of a {kind} refers to that {kind}: use a {cure}")
