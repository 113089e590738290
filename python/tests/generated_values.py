"""Seeded random classes and values for the tests of the codec."""

import enum
import pickle
import random
from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import make_dataclass
from datetime import UTC, date, datetime, time, timedelta, timezone, tzinfo
from decimal import Decimal
from fractions import Fraction
from functools import partial
from ipaddress import IPv4Address, IPv6Network
from pathlib import Path
from typing import Annotated, Any, NamedTuple
from uuid import UUID

import attrs
import msgspec
import pydantic
from pydantic_core import core_schema


def observed(value, seen=None, has_zone_classes=True):
    """Describe a value through pickle's protocol, so that tests can compare values without relying
    on the codec.

    If `seen` is given, each list or dict is described only once. A second occurrence of the same
    object becomes a numbered back-reference, so that the description shows which containers are
    shared. Without `has_zone_classes`, only a time zone's offset counts.
    """
    kind, inner = type(value), partial(observed, seen=seen, has_zone_classes=has_zone_classes)
    if kind in (type(None), bool, int, float, str, bytes):
        return pickle.dumps(value)
    if isinstance(value, type | enum.Enum) or callable(value):
        return value
    if isinstance(value, tzinfo) and not has_zone_classes:
        return value.utcoffset(None)
    if seen is not None and kind in (list, dict, deque):
        if id(value) in seen:
            return "again", list(seen).index(id(value))
        seen[id(value)] = value
    if kind in (set, frozenset):
        return kind, sorted(repr(observed(item)) for item in value)
    if kind in (list, tuple):
        return kind, list(map(inner, value))
    if kind in (dict, defaultdict):
        factory = getattr(value, "default_factory", None)
        return kind, observed(factory and factory()), inner(list(value.items()))
    _, *state = value.__reduce_ex__(4)
    return kind, inner([list(it) if hasattr(it, "__next__") else it for it in state])


class Color(enum.Enum):
    RED = "red"
    BLUE = "blue"


class Text(str):
    pass


ZONES = [None, UTC, timezone(timedelta(hours=2)), timezone(timedelta(hours=-3), "home")]
LEAVES = {
    int: [0, -1, 2**70, 7, 3],
    float: [0.0, -0.0, 1.5, 2, 0, float("inf"), float("nan"), 1e300],
    str: ["", "a", "ä", "1"],
    bytes: [b"", b"abc"],
    bool: [False, True],
    Decimal: [Decimal(it) for it in ("1", "1.0", "1.00", "1E+2", "-0", "Infinity")],
    date: [date(2030, 1, 2), date.min],
    time: [time(1, 2, tzinfo=zone, fold=fold) for zone in ZONES for fold in (0, 1)],
    datetime: [datetime(2030, 1, 2, 3, 4, 5, 6, zone, fold=it) for zone in ZONES for it in (0, 1)],
    timedelta: [timedelta(0), timedelta(-1, 2, 3)],
    UUID: [UUID(int=5)],
    Color: list(Color),
    Any: [None, 1, 1.0, True, "a", -0.0],
}
# Values to put into fields whose type annotation they do not match.
ODD = [True, Text("a"), datetime(2030, 1, 2), OrderedDict(a=1), Counter("aab"), (1,), 1.0, None]


class Generator:
    """Generates random classes, each with a function that creates a random value."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.classes = []

    def type(self, depth, in_model):
        shape = self.random.choice(["leaf", "leaf", "container", "record"] if depth else ["leaf"])
        if shape == "record":
            return self.record(depth - 1, "model" if in_model else None)
        if shape == "container":
            return self.container(depth - 1, in_model)
        kind = self.random.choice(list(LEAVES))
        return kind, lambda: self.random.choice(
            ODD if self.random.random() < 0.02 else LEAVES[kind]
        )

    def container(self, depth, in_model):
        kind, make = self.type(depth, in_model)
        pick, made = self.random.choice, []

        def items():
            return [make() for _ in range(self.random.randrange(3))]

        def pairs():
            return dict(zip(self.random.sample("abc", 3), items(), strict=False))

        def new_or_shared():
            made.append(items())
            return pick(made)

        choices = [
            (list[kind], new_or_shared),
            (tuple[kind, ...], lambda: tuple(items())),
            (dict[str, kind], pairs),
            (kind | None, lambda: pick([None, make()])),
            (frozenset[float], lambda: frozenset([pick([1, 1.0, -0.0]), 2.5])),
        ]
        only_in_models = [
            (deque[kind], lambda: deque(items(), pick([None, 2]))),
            (OrderedDict[str, kind], lambda: OrderedDict(pairs())),
            (Counter[str], lambda: Counter(pick(["", "bba"]))),
            (defaultdict[str, int], lambda: defaultdict(pick([int, list, lambda: 9]), a=1)),
        ]
        return pick(choices + only_in_models * in_model)

    def last_default(self):
        return 0.0

    def record(self, depth, style=None):
        style = style or self.random.choice(["dataclass", "struct", "tuple", "model"])
        count = self.random.randint(1, 3)
        types = {f"f{at}": self.type(depth, style == "model") for at in range(count)}
        name, fields = f"C{len(self.classes)}", [(key, it[0]) for key, it in types.items()]
        default = self.last_default()
        if style == "tuple":
            kind = NamedTuple(name, fields)
        elif style == "model":
            kind = pydantic.create_model(
                name, last=(float, default if default is None else 0), **dict(fields)
            )
        else:
            define = make_dataclass if style == "dataclass" else msgspec.defstruct
            kind = define(name, [*fields, ("last", float, default)])
        self.classes.append(kind)

        def make():
            values = {key: it[1]() for key, it in types.items()}
            if style != "tuple" and self.random.random() < 0.5:
                values["last"] = self.random.choice([0, 0.0, -0.0, 1.0])
            # Build pydantic models without validation, because a state machine also modifies its
            # models without validation.
            return kind.model_construct(**values) if style == "model" else kind(**values)

        return kind, make


class OtherUtc(tzinfo):
    """UTC as another library defines it."""

    def utcoffset(self, _):
        return timedelta(0)

    def dst(self, _):
        return timedelta(0)

    def tzname(self, _):
        return "GMT"


class Email(str):
    """A class that tells pydantic how to store it."""

    @classmethod
    def __get_pydantic_core_schema__(cls, *_):
        return core_schema.no_info_after_validator_function(cls, core_schema.str_schema())


@attrs.frozen
class Plot:
    """A class that msgspec can store, but that is no class of the codec."""

    number: int


class Access(enum.Flag):
    READ = 1
    WRITE = 2


#: Annotations whose values only pydantic or msgspec can store, with such values.
UNKNOWN_LEAVES = {
    pydantic.IPvAnyAddress: [IPv4Address("192.0.2.1")],
    pydantic.IPvAnyNetwork: [IPv6Network("2001:db8::/126")],
    Email: [Email("ann@example.org")],
    Annotated[str, pydantic.AfterValidator(Text)]: [Text("a")],
    Plot: [Plot(1)],
}
RARE_LEAVES = {
    datetime: [datetime(2030, 1, 2, tzinfo=OtherUtc())],
    Access: [Access(0), Access.READ, Access.READ | Access.WRITE],
}
MODEL_LEAVES = {
    **{kind: values for kind, values in UNKNOWN_LEAVES.items() if kind is not Plot},
    Annotated[datetime, pydantic.PlainSerializer(lambda it: it.isoformat())]: LEAVES[datetime],
    pydantic.HttpUrl: [pydantic.HttpUrl("https://example.org/a")],
    Path: [Path("/a")],
    Fraction: [Fraction(1, 3)],
}


class WideGenerator(Generator):
    """Also generates other libraries' types, and defaults that do not fit their annotation."""

    def type(self, depth, in_model):
        if self.random.random() < 0.7:
            return super().type(depth, in_model)
        leaves = RARE_LEAVES | (MODEL_LEAVES if in_model else {Plot: UNKNOWN_LEAVES[Plot]})
        kind = self.random.choice(list(leaves))
        return kind, lambda: self.random.choice(leaves[kind])

    def last_default(self):
        return self.random.choice([0.0, 0.0, None])
