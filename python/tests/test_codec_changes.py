"""Tests that values stored through a codec stay readable later, and after their class or the
raftcore release changes."""

import contextlib
import dataclasses
import enum
import inspect
import itertools
import os
import threading
import time
from collections import deque, namedtuple
from datetime import UTC, datetime
from decimal import Decimal
from functools import cached_property, partial, wraps
from typing import Annotated, Generic, Literal, TypeVar
from uuid import uuid4

import msgspec
import pydantic
import pytest

from raftcore.codecs import MsgspecCodec

STYLES = ["dataclass", "struct", "model", "hook", "strict struct", "array", "strict model"]


def job(style, **defaults):
    """Create a class Job with the field `name`, plus one field for each item of `defaults`. A
    callable default is used as a default factory."""
    make = {"struct": msgspec.field, "array": msgspec.field, "model": pydantic.Field}
    make = make.get(style.split()[-1], dataclasses.field)
    fields = [("name", str)] + [
        (name, kind, make(**{"default_factory" if callable(default) else "default": default}))
        for name, (kind, default) in defaults.items()
    ]
    if style.endswith("model"):
        config = {"extra": "forbid" if style == "strict model" else "ignore"}
        others = {name: tuple(rest) for name, *rest in fields[1:]}
        return pydantic.create_model("Job", __config__=config, name=str, **others)
    if style in ("dataclass", "hook"):
        hook = {"__post_init__": lambda self: None} if style == "hook" else {}
        return dataclasses.make_dataclass("Job", fields, namespace=hook)
    options = {"array_like": style == "array", "forbid_unknown_fields": style == "strict struct"}
    return msgspec.defstruct("Job", fields, **options)


def read_by(reader, value):
    return MsgspecCodec(reader).decode(MsgspecCodec(type(value)).encode(value))


def read_as_stored_by_0_1_2(reader, value):
    """Decode `value` from the two items that raftcore 0.1.2 has stored."""
    name, fields, *_ = MsgspecCodec(type(value)).encode(value)
    if name != reader.__name__:
        raise TypeError(name)
    return MsgspecCodec(reader).decode([name, fields])


class Priority(enum.Enum):
    LOW = 1
    HIGH = 2


NEW_FIELDS = {
    "priority": (Priority, Priority.LOW),
    "tags": (list[str], lambda: ["new"]),
    "price": (Decimal | None, None),
    "retries": (int, 3),
}


@pytest.mark.parametrize("style", STYLES)
def test_old_class_reads_a_new_value_only_if_the_added_field_has_its_default(style):
    old, new = job(style), job(style, **NEW_FIELDS)
    assert read_by(old, new(name="a")) == old(name="a")
    assert (
        read_by(new, old(name="a")) == read_as_stored_by_0_1_2(new, old(name="a")) == new(name="a")
    )
    with pytest.raises(TypeError, match="no field `retries`"):
        read_by(old, new(name="a", retries=4))
    with pytest.raises((TypeError, ValueError), match=r"priority|\[\.\.\.\]"):
        read_as_stored_by_0_1_2(old, new(name="a"))


def test_an_old_class_reads_values_with_new_fields_in_nested_classes_or_tuples():
    def batch(kind):
        return dataclasses.make_dataclass("Batch", [("jobs", dict[int, tuple[kind, ...]])])

    tuples = [namedtuple("Job", "name"), namedtuple("Job", "name size", defaults=[1])]
    for old, new in (tuples, *([job(it), job(it, **NEW_FIELDS)] for it in STYLES)):
        value = batch(new)({1: (new(name="a"),)})
        assert read_by(batch(old), value).jobs == {1: (old(name="a"),)}


@pytest.mark.parametrize("style", STYLES)
def test_changing_a_field_default_does_not_change_stored_values(style):
    old, new = (job(style, retries=(int, default)) for default in (3, 5))
    assert read_by(new, old(name="a")).retries == 3


def test_a_stored_struct_field_is_unaffected_by_a_new_default():
    old, new = (msgspec.defstruct("Job", [("size", int, it)], omit_defaults=True) for it in (3, 5))
    assert read_by(new, old()).size == 3


@dataclasses.dataclass
class Report:
    process: int = os.getpid()
    size: int = 1


class Cat(pydantic.BaseModel):
    kind: Literal["cat"] = "cat"
    lives: int = 9


def test_encoding_includes_default_values_that_an_old_release_could_get_wrong():
    assert MsgspecCodec(Report).encode(Report())[1] == {"process": os.getpid(), "size": 1}
    assert MsgspecCodec(Cat).encode(Cat())[1] == {"kind": "cat", "lives": 9}


@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize("read", [read_by, read_as_stored_by_0_1_2])
@pytest.mark.parametrize(
    "factory", [uuid4, time.time, itertools.count().__next__, partial(datetime.now, UTC)]
)
def test_decoding_refuses_to_fill_in_a_nondeterministic_default(style, read, factory):
    new = job(style, id=(type(factory()), factory))
    with pytest.raises(TypeError, match=r"lacks the field `.*id`, whose default varies: give it"):
        read(new, job(style)(name="a"))
    assert read_by(new, value := new(name="a")) == value


@pytest.mark.parametrize("style", STYLES)
def test_a_missing_field_with_a_constant_factory_gets_its_default(style):
    new = job(style, tags=(list[str], lambda: sorted(msgspec.json.decode('["b", "a"]'))))
    assert read_by(new, job(style)(name="a")).tags == ["a", "b"]


def test_the_codec_does_not_call_a_default_factory_with_side_effects():
    numbers = itertools.count()
    kind = job("dataclass", id=(int, lambda: next(numbers)))
    assert [read_by(kind, kind("a")).id for _ in range(2)] == [0, 1]


class Office:
    """A validator that starts to fail once a test clears `is_open`. It imitates a validator that
    depends on the current time."""

    is_open = True

    @classmethod
    def check(cls, value):
        if not cls.is_open:
            raise ValueError("too late")
        return value


class Booking(pydantic.BaseModel):
    seat: Annotated[int, pydantic.AfterValidator(Office.check)]


@dataclasses.dataclass
class Visit:
    seat: int

    def __post_init__(self):
        self.row = self.seat // 10
        Office.check(self)


class Call(msgspec.Struct, frozen=True):
    seat: int

    def __post_init__(self):
        Office.check(self)


@pytest.mark.parametrize("kind", [Booking, Visit, Call])
def test_a_stored_value_that_now_fails_validation_is_still_read_and_saved(kind, monkeypatch):
    plan = dataclasses.make_dataclass("Plan", [("all", dict[int, list[kind | None]])])
    codec, value = MsgspecCodec(plan), plan({1: [None, kind(seat=12)]})
    stored = [codec.encode(value), ["Plan", {"all": {1: [None, {"seat": 12}]}}]]
    monkeypatch.setattr(Office, "is_open", False)
    for plain in (*stored, codec.encode(value)):
        assert codec.decode(plain) == value
        assert kind is not Visit or codec.decode(plain).all[1][1].row == 1
    with pytest.raises(TypeError, match="too late"):
        codec._encode_checked(value, True)
    with pytest.raises(TypeError, match="later release"):
        read_as_stored_by_0_1_2(plan, value)


def test_an_expired_date_stored_by_an_old_release_still_decodes():
    kind = pydantic.create_model("Book", when=deque[pydantic.FutureDatetime], seats=(int, 1))
    plain = ["Book", {"when": ["2001-02-03T00:00:00Z"], "seats": 1}, {"": ["seats"]}]
    book = MsgspecCodec(kind).decode(plain)
    assert (book.when[0], book.model_fields_set) == (datetime(2001, 2, 3, tzinfo=UTC), {"when"})


def test_no_validator_runs_when_a_value_is_read():
    calls = []
    check = pydantic.AfterValidator(lambda it: calls.append(it) or it)
    kind = pydantic.create_model("Seat", number=Annotated[int, check])
    plain = MsgspecCodec(kind).encode(kind(number=1))
    calls.clear()
    assert (MsgspecCodec(kind).decode(plain).number, calls) == (1, [])


@dataclasses.dataclass
class Late:
    seat: int

    def __post_init__(self):
        Office.check(self)
        self.row = self.seat // 10


@dataclasses.dataclass(frozen=True)
class LateLock:
    seat: int

    def __post_init__(self):
        Office.check(self)
        self.prepare()

    def prepare(self):
        object.__setattr__(self, "row", threading.Lock())


class LateModel(pydantic.BaseModel):
    seat: int
    _row: int = 0

    @pydantic.model_validator(mode="after")
    def check(self):
        Office.check(self)
        self._row = self.seat // 10
        return self


@pytest.mark.parametrize("kind", [Late, LateLock, LateModel])
def test_decoding_never_returns_an_incomplete_value_if_post_init_fails(kind, monkeypatch):
    plan = dataclasses.make_dataclass("Plan", [("visit", kind | None)])
    codec, value = MsgspecCodec(plan), plan(kind(seat=12))
    exact, released = codec.encode(value), ["Plan", {"visit": {"seat": 12}}]
    monkeypatch.setattr(Office, "is_open", False)
    for plain in (exact, released):
        if plain is exact and kind is not LateLock:
            assert (codec.decode(plain), vars(codec.decode(plain).visit)) == (
                value,
                vars(value.visit),
            )
            continue
        with pytest.raises(TypeError, match=r"before setting `_?row`: too late. Set the"):
            codec.decode(plain)


@pytest.mark.parametrize("style", ["model", "strict model"])
@pytest.mark.parametrize(("kind", "default"), [(float, 0), (Decimal, "0.5"), (Priority, 1)])
def test_a_default_converted_by_pydantic_still_counts_as_the_default(style, kind, default):
    old, new = job(style), job(style, fee=(kind, default))
    value = new(name="a", fee=default)
    assert read_by(old, value) == old(name="a")
    assert repr(read_by(new, value)) == repr(value)


class Indexed:
    def __post_init__(self):
        self.row = self.seat // 10


class Frozen:
    def __post_init__(self):
        object.__setattr__(self, "row", self.seat // 10)


class Inheriting(Indexed):
    def __post_init__(self):
        super().__post_init__()


class Delegating:
    def __post_init__(self):
        self.index()

    def index(self):
        self.row = self.seat // 10


@pytest.mark.parametrize("base", [Indexed, Frozen, Inheriting, Delegating])
def test_a_newly_added_derived_attribute_is_computed_for_old_values(base):
    define = partial(dataclasses.make_dataclass, "Seat", [("seat", int)], frozen=base is Frozen)
    old = define(namespace={"__post_init__": lambda self: None})
    assert read_by(define(bases=(base,)), old(12)).row == 1


def test_post_init_does_not_run_when_everything_was_stored():
    calls = []
    hook = {"__post_init__": lambda self: calls.append(setattr(self, "row", 1))}
    codec = MsgspecCodec(
        kind := dataclasses.make_dataclass("Seat", [("seat", int)], namespace=hook)
    )
    plain = codec.encode(kind(1))
    calls.clear()
    assert (codec.decode(plain).row, calls) == (1, [])


def test_a_missing_field_gets_the_default_that_pydantic_reports():
    @pydantic.dataclasses.dataclass
    class Job:
        name: str
        tags: list[str] = pydantic.Field(default_factory=lambda: ["new"])

    assert read_by(Job, job("dataclass")("a")).tags == ["new"]
    new = pydantic.create_model(
        "Job",
        name=str,
        fee=(Decimal, pydantic.Field("0.5", validate_default=True)),
        title=(str, pydantic.Field(default_factory=lambda data: data["name"].upper())),
        tags=(list[str], []),
    )
    first, second = (read_by(new, job("model")(name="a")) for _ in range(2))
    assert (first.fee, first.title, first.model_fields_set) == (Decimal("0.5"), "A", {"name"})
    assert first.tags is not second.tags


@pytest.mark.parametrize("base", [enum.Enum, enum.IntEnum, enum.Flag])
def test_an_enum_member_keeps_its_meaning(base):
    def read(names, value):
        old, new = (
            dataclasses.make_dataclass("Job", [("state", it)])
            for it in (type(value), base("S", names))
        )
        return read_by(new, old(value)).state

    old = base("S", "OPEN PAID")
    assert read("OPEN PAID SENT", old.PAID).name == "PAID"
    assert read("OPEN SETTLED", old.PAID).name == "SETTLED"
    for value in (old.PAID, *([old.OPEN | old.PAID] if base is enum.Flag else [])):
        with pytest.raises(TypeError, match=r"S.PAID has another value than when it was stored"):
            read("OPEN HELD PAID", value)


def test_the_codec_reads_no_source(monkeypatch):
    value = job("hook", **NEW_FIELDS)("a")
    monkeypatch.setattr(inspect, "findsource", lambda *_: pytest.fail("the source was read"))
    assert read_by(type(value), value) == value


def test_a_hook_that_0_1_3_ran_is_not_run_again():
    @dataclasses.dataclass
    class Cart:
        prices: list[int]

        def __post_init__(self):
            if sum(self.prices) > 100:
                self.discount = 5

    nodes = [["record", "Cart", {"prices": [1]}, {}, {}, ["discount"]], ["list", None, 200]]
    assert vars(MsgspecCodec(Cart).decode(["Cart", None, {}, None, nodes])) == {"prices": [200]}


def test_an_old_strict_model_with_a_serializer_ignores_a_new_field_that_has_its_default():
    name = Annotated[str, pydantic.PlainSerializer(str.upper), pydantic.AfterValidator(str.lower)]
    define = partial(pydantic.create_model, "Job", __config__={"extra": "forbid"}, name=name)
    assert read_by(old := define(), define(retries=(int, 3))(name="a")) == old(name="a")


def test_a_default_from_a_factory_need_not_pass_the_validators():
    name = Annotated[str, pydantic.AfterValidator(str.upper)]
    kind = pydantic.create_model("Job", name=(name, pydantic.Field(default_factory=lambda: "anon")))
    codec = MsgspecCodec(kind)
    assert codec.decode(codec._encode_checked(kind(), True)).name == "anon"


def test_a_validated_default_follows_the_models_options():
    config = {"use_enum_values": True, "validate_default": True, "frozen": True}
    new = pydantic.create_model("Job", __config__=config, name=str, rank=(Priority, Priority.LOW))
    assert read_by(new, job("model")(name="a")).rank == new(name="a").rank == 1


def test_a_generic_model_is_found_after_its_argument_is_renamed():
    class Page(pydantic.BaseModel, Generic[TypeVar("T")]):
        size: int

    old, new = (dataclasses.make_dataclass(name, []) for name in ("Job", "Task"))
    plain = MsgspecCodec(Page[old]).encode(Page[old](size=1))
    assert type(MsgspecCodec(Page[new], Job=new).decode(plain)) is Page[new]
    with pytest.raises(TypeError, match=r"Job\] is not among"):
        MsgspecCodec(Page[new], Page[int]).decode(plain)


def check_open(seat):
    if os.environ.get("SOLD_OUT"):
        error = ValueError("sold out")
        error.seat_number = seat.seat
        raise error


def test_a_helper_that_assigns_to_another_object_does_not_run_the_hook_again(monkeypatch):
    define = partial(dataclasses.make_dataclass, "Seat", [("seat", int)])
    checked = define(namespace={"__post_init__": lambda self: check_open(self)})  # noqa: PLW0108
    monkeypatch.setenv("SOLD_OUT", "yes")
    assert read_by(checked, define()(12)).seat == 12


@dataclasses.dataclass
class Place:
    row: int


HOOK_RUNS = []


def tidy(place):
    place.row = abs(place.row)


def adopt(owner, place):
    place.row = abs(place.row)


@dataclasses.dataclass
class WithTidyPart:
    place: Place

    def __post_init__(self):
        HOOK_RUNS.append(tidy(self.place))


@dataclasses.dataclass
class WithAdoptedPart:
    place: Place

    def __post_init__(self):
        adopt(self, self.place)
        if os.environ.get("SOLD_OUT"):
            raise ValueError("sold out")


def test_a_helper_that_gets_only_a_part_does_not_run_the_hook_again():
    codec = MsgspecCodec(WithTidyPart)
    plain = codec.encode(WithTidyPart(Place(1)))
    HOOK_RUNS.clear()
    assert (codec.decode(plain).place, HOOK_RUNS) == (Place(1), [])


def test_what_a_helper_assigns_is_neither_stored_nor_required(monkeypatch):
    codec = MsgspecCodec(WithAdoptedPart)
    plain = codec.encode(WithAdoptedPart(Place(1)))
    # The bytes of a command must be those of 0.1.4, or `propose_once` would refuse a retry.
    assert plain[4][0] == ["record", "WithAdoptedPart", {"place": [1]}, {}, {}, []]
    monkeypatch.setenv("SOLD_OUT", "yes")
    assert codec.decode(plain).place == Place(1)


def flag_if_large(place):
    if place.row > 100:
        place.is_large = True


def flag(place):
    place.is_large = True


def flag_unless_small(place):
    if place.row <= 100:
        return
    place.is_large = True


def flag_if_known(place):
    with contextlib.suppress(KeyError):
        place.is_large = {505: True}[place.row]


@wraps(flag)
def decorated_flag(place):
    if place.row > 100:
        flag(place)


@pytest.mark.parametrize(
    "hook",
    [
        lambda self: flag_if_known(self),  # noqa: PLW0108
        lambda self: decorated_flag(self),  # noqa: PLW0108
        lambda self: flag_if_large(self),  # noqa: PLW0108
        lambda self: flag_unless_small(self),  # noqa: PLW0108
        lambda self: flag(self) if self.row > 100 else None,
    ],
)
def test_decoding_adds_no_attribute_that_a_helper_assigns_only_sometimes(hook):
    kind = dataclasses.make_dataclass("Seat", [("row", int)], namespace={"__post_init__": hook})
    value = kind(5)
    value.row = 505
    assert vars(read_by(kind, value)) == {"row": 505}


def test_an_attribute_of_a_helper_that_was_deleted_does_not_come_back():
    namespace = {"__post_init__": lambda self: flag(self)}  # noqa: PLW0108
    kind = dataclasses.make_dataclass("Seat", [("row", int)], namespace=namespace)
    value = kind(5)
    del value.is_large
    codec = MsgspecCodec(kind)
    plain = codec.encode(value)
    # 0.1.4 has stored the same, and also for a class without the hook.
    assert plain[4] == [["record", "Seat", {"row": 5}, {}, {}, []]]
    assert vars(codec.decode(plain)) == {"row": 5}


def test_a_property_that_a_helper_sets_is_not_taken_for_a_new_attribute():
    namespace = {
        "__post_init__": lambda self: flag(self),  # noqa: PLW0108
        "is_large": property(lambda _: True, lambda *_: HOOK_RUNS.append("set")),
    }
    kind = dataclasses.make_dataclass("Seat", [("row", int)], namespace=namespace)
    codec = MsgspecCodec(kind)
    plain = codec.encode(kind(5))
    HOOK_RUNS.clear()
    assert (codec.decode(plain).row, HOOK_RUNS) == (5, [])
    assert plain[4] == [["record", "Seat", {"row": 5}, {}, {}, []]]


def clear_total(cart):
    cart.total = 0


@dataclasses.dataclass
class Cart:
    prices: list[int]

    def __post_init__(self):
        clear_total(self)

    @cached_property
    def total(self):
        return sum(self.prices)


def test_a_cache_that_a_helper_fills_is_computed_again_after_decoding():
    codec, cart = MsgspecCodec(Cart), Cart([])
    cart.prices.append(12)
    del cart.total
    plain = codec.encode(cart)
    # 0.1.4 has stored the same, so its values decode correctly too.
    assert plain[4][0] == ["record", "Cart", {"prices": [1]}, {}, {}, []]
    assert codec.decode(plain).total == 12


def test_a_struct_field_can_be_renamed_with_its_old_name():
    old = msgspec.defstruct("Order", [("amount", float), ("note", str, "")])
    fields = [("total", float, msgspec.field(name="amount"))]
    new = msgspec.defstruct(
        "Order", [*fields, ("text", str, msgspec.field(name="note", default="x"))]
    )
    assert read_by(new, old(1.5)) == new(1.5, "") == read_by(new, new(1.5, ""))


def test_a_field_whose_type_has_changed_keeps_its_stored_values():
    old, new = (dataclasses.make_dataclass("Order", [("amount", it)]) for it in (float, Decimal))
    assert repr(read_by(new, old(1.5)).amount) == "1.5"
