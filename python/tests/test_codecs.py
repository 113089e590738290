"""Tests of values that a codec encodes: round trips, refused values, and decoding errors that stop
a member."""

import dataclasses
import enum
import io
import pickle
import sys
from dataclasses import dataclass, field, make_dataclass
from datetime import UTC, date, datetime, time, timedelta, timezone, tzinfo
from decimal import Decimal
from typing import Any, NamedTuple
from uuid import UUID, uuid4

import attrs
import msgspec
import pydantic
import pytest
from conftest import Jobs

import raftcore as raft
from raftcore._host.native import _decode, _encode_state
from raftcore.codecs import MsgspecCodec

NOON = datetime(2030, 1, 2, 12, 0, 0, 5, timezone(timedelta(hours=2)))


class Color(enum.Enum):
    RED = "red"


class Level(enum.IntEnum):
    HIGH = 2


@dataclass
class Item:
    count: int
    price: Decimal = Decimal("1.10")
    weight: float = 0.5


class Person(pydantic.BaseModel, strict=True):
    name: str = pydantic.Field(alias="Name")
    born: datetime = datetime(2000, 1, 2)
    color: Color = Color.RED


@dataclass
class Order:
    items: list[Item] = field(default_factory=list)
    buyer: Person | None = None
    by_id: dict[UUID, bytes] = field(default_factory=dict)
    tags: frozenset[str] = frozenset()
    note: Any = None


class Point(NamedTuple):
    x: int


class Pair(msgspec.Struct, frozen=True):
    left: Point


class NamedZone(tzinfo):
    def utcoffset(self, when):
        return when and timedelta(hours=1)


CODEC = MsgspecCodec(Order, Level, Pair)


class Orders(Jobs, codec=CODEC):
    pass


def host(path):
    return raft.Host(path, id=1, members={1: "127.0.0.1:0"}, timeout=30)


@pytest.fixture
def orders(tmp_path):
    with host(tmp_path) as alone:
        yield alone.group(Orders())


VALUES = [
    Order([Item(2**70)], Person(Name="ann"), {UUID(int=1): b"\xff"}, frozenset("a"), [1]),
    *(Color.RED, Level.HIGH, Point(1), Pair(Point(2)), Person(Name="ben"), UUID(int=7)),
    *(NOON, NOON.replace(tzinfo=None), NOON.astimezone(UTC), date(2030, 1, 2), time(3, 4)),
    *(timedelta(days=-1, microseconds=3), Decimal("1.500"), Decimal("NaN")),
    {Color.RED: (Item(1), {date(2030, 1, 2)})},
]


def test_codec_encoded_values_are_restored_from_the_log_and_from_a_snapshot(tmp_path):
    for start in ("new", "from the log", "from the snapshot"):
        with host(tmp_path) as alone:
            group = alone.group(Orders())
            for value in VALUES if start == "new" else ():
                group.propose(value)
            assert repr(group.read(lambda orders: orders.jobs)) == repr(VALUES)
            if start == "from the log":
                assert group.snapshot() == len(VALUES)


def test_a_codec_encoded_rejection_reason_keeps_its_type(orders):
    with pytest.raises(raft.Rejected) as caught:
        orders.propose(["refuse", Item(3)])
    assert caught.value.reason == Item(3)


def test_neither_a_command_nor_a_result_aliases_the_state(orders):
    orders.propose(order := Order([Item(1)]))
    order.items.clear()
    orders.read(lambda it: it.jobs[0]).items[0].count = 5
    assert orders.read(lambda it: it.jobs[0].items[0]) == Item(1)


def test_an_int_in_a_float_field_stays_an_int(orders):
    orders.propose(Item(1, weight=2))
    assert repr(orders.read(lambda it: it.jobs[0].weight)) == "2"


@pytest.mark.parametrize(
    ("command", "message"),
    [
        (Order([Item(1), Item("2")]), r"Expected `int`, got `str` - at `\$.items\[1\].count`"),
        (Order([Item(object())]), r"object is not supported - at `\$.items\[0\].count`"),
        (Order(note={"a": Decimal(1)}), r"Decimal .* comes back as str .*`\$.note\['a'\]`"),
        (Order(note=Item(1)), r"Item .* comes back as dict .*`\$.note`"),
        (Order(buyer=Person.model_construct(name=5)), r"(?s)name.*`\$.buyer`"),
        ({"a": [1, sys]}, r"^value\['a'\]\[1\]: this module .* not among those given"),
        ([NOON.replace(tzinfo=NamedZone())], r"^value\[0\]: this datetime .* comes back as"),
    ],
)
def test_round_trip_error_names_the_bad_part_of_a_command(orders, command, message):
    with pytest.raises(TypeError, match=message):
        orders.propose(command)
    assert orders.propose("next") == 1


def test_without_a_codec_the_error_names_the_path_of_an_unsupported_value(tmp_path):
    with host(tmp_path) as alone, pytest.raises(TypeError, match=r"^value\[1\]\['k'\]: .*codec"):
        alone.group(Jobs()).propose((0, {"k": Item(1)}))


@pytest.mark.parametrize(
    ("codec", "message"),
    [
        (None, "has no codec"),
        (MsgspecCodec(), "class Item is not among"),
        (MsgspecCodec(make_dataclass("Item", [("count", int)])), "no field `price`"),
        (
            MsgspecCodec(
                make_dataclass("Item", dict.fromkeys(("count", "price", "unit"), Any).items())
            ),
            "lacks the field `unit`",
        ),
    ],
)
def test_a_committed_command_that_cannot_be_decoded_stops_the_member(tmp_path, codec, message):
    class Older(Jobs, codec=codec):
        pass

    with host(tmp_path) as alone:
        alone.group(Orders()).propose(Item(1, Decimal(2)))
    with host(tmp_path) as alone, pytest.raises(raft.RaftError) as caught:
        alone.group(Older()).propose("next")
    assert caught.type in (raft.StoppedError, raft.OutcomeUnknown, raft.NotAccepted)
    assert isinstance(caught.value.__cause__, TypeError)
    caught.match(message)
    with host(tmp_path) as alone:
        assert alone.group(Orders()).read(lambda it: it.jobs[0]) == Item(1, Decimal(2))


def test_data_stored_without_a_codec_is_readable_after_a_codec_is_added(tmp_path):
    with host(tmp_path) as alone:
        group = alone.group(Jobs())
        group.propose(("in the snapshot", {1}))
        group.snapshot()
        group.propose(b"in the log")
    with host(tmp_path) as alone:
        jobs = alone.group(Orders()).read(lambda it: it.jobs)
    assert jobs == [("in the snapshot", {1}), b"in the log"]


def test_old_values_decode_after_their_class_is_renamed_and_gains_a_field():
    fields = [(it.name, it.type) for it in dataclasses.fields(Item)]
    article = make_dataclass("Article", [*fields, ("unit", str, "kg")])
    data = _encode_state(Item(1), codec=CODEC)
    assert _decode(data, codec=MsgspecCodec(Item=article)) == article(1, Decimal("1.10"), 0.5)


def test_the_order_of_a_set_in_a_field_does_not_matter():
    kind = make_dataclass("Routes", [("all", frozenset[tuple[int, ...]])])
    for routes in ([[1], [2, 3]], [[2, 3], [1]]):
        assert MsgspecCodec(kind).decode(["Routes", {"all": routes}]).all == {(1,), (2, 3)}


def test_an_object_referenced_twice_is_still_one_object_after_restoring(caplog):
    before, after, file = Orders(), Orders(), io.BytesIO()
    before.jobs = [Color.RED, item := Item(1), shared := [], {"same": item}, shared]
    before.save_to(file)
    after.restore_from(io.BytesIO(file.getvalue()))
    assert after.jobs[3]["same"] is after.jobs[1]
    assert after.jobs[4] is after.jobs[2]
    assert not caplog.text


def test_an_object_shared_by_codec_encoded_values_is_one_object_after_restore(caplog):
    before, after, file = Orders(), Orders(), io.BytesIO()
    before.jobs = [item := Item(1), Order(items := [item]), {"items": items}]
    before.save_to(file)
    after.restore_from(io.BytesIO(file.getvalue()))
    assert after.jobs[1].items[0] is after.jobs[0]
    assert after.jobs[1].items is after.jobs[2]["items"]
    assert not caplog.text


@pytest.mark.parametrize("index", range(5))
def test_a_plain_state_keeps_its_bytes_and_is_not_searched(monkeypatch, index):
    shared, cycle = [1], []
    cycle.append(cycle)
    state = [{"a": shared, "b": (shared, {2**70, "é"})}, cycle, b"raw", None, [1.5] * 300][index]

    class Plain(Jobs, codec=MsgspecCodec(Order)):
        def save(self):
            return state

    monkeypatch.delattr("raftcore._host.typed.parts._stored_parts")
    Plain().save_to(file := io.BytesIO())
    assert file.getvalue() == _encode_state(state, Plain._raftcore_codec)


def test_a_custom_codec_that_would_split_a_shared_object_writes_no_snapshot():
    class Wrapping(raft.Codec):
        encode, decode = CODEC.encode, CODEC.decode

    class Wrapped(Jobs, codec=Wrapping()):
        pass

    machine = Wrapped()
    machine.jobs = [item := Item(1), Order([item])]
    with pytest.raises(TypeError, match="one Item inside a typed value"):
        machine.save_to(file := io.BytesIO())
    assert not file.getvalue()
    machine.jobs = [item, Order([dataclasses.replace(item)])]
    machine.save_to(file)


def test_a_custom_codec_that_keeps_a_shared_object_writes_its_snapshot():
    class Pickling(raft.Codec):
        encode, decode = staticmethod(pickle.dumps), staticmethod(pickle.loads)

    class Pickled(Jobs, codec=Pickling()):
        pass

    before, after = Pickled(), Pickled()
    before.jobs = [Order([item := Item(1), item])]
    before.save_to(file := io.BytesIO())
    after.restore_from(io.BytesIO(file.getvalue()))
    assert after.jobs[0].items[0] is after.jobs[0].items[1]


def test_an_object_that_would_be_copied_within_an_attrs_object_fails_the_snapshot():
    wrapper = attrs.make_class("Wrapper", {"item": attrs.field(type=Item)}, slots=True)
    holder = make_dataclass("Holder", [("wrapper", wrapper)])

    class Holding(Jobs, codec=MsgspecCodec(Item, holder)):
        pass

    machine = Holding()
    machine.jobs = [item := Item(1), holder(wrapper(item))]
    with pytest.raises(TypeError, match="one Item inside a typed value"):
        machine.save_to(io.BytesIO())
    machine.jobs.remove(item)
    machine.save_to(io.BytesIO())


def test_a_custom_codec_is_used_and_its_round_trip_is_checked(tmp_path):
    class Complex(raft.Codec):
        def encode(self, value):
            return [value.real, value.imag]

        def decode(self, plain):
            return complex(*plain)

    class Sum(raft.ReplicatedObject, codec=Complex()):
        def __init__(self):
            self.total = 0j
            self.codec = "an attribute of the program"

        @raft.replicated
        def add(self, number):
            self.total += number
            return self.total

    with host(tmp_path) as alone:
        alone.group(total := Sum())
        assert total.add(1 + 2j) == 1 + 2j
        with pytest.raises(TypeError, match=r"Decimal .* comes back as complex"):
            total.add(Decimal(1))


def test_unsupported_classes_and_invalid_codecs_raise_type_error():
    with pytest.raises(TypeError, match="is not a dataclass"):
        MsgspecCodec(Jobs)
    with pytest.raises(TypeError, match="have the same name"):
        MsgspecCodec(Order, make_dataclass("Item", []))
    with pytest.raises(TypeError, match=r"instance of raftcore\.Codec"):
        type("Wrong", (Jobs,), {}, codec=MsgspecCodec)


class Login(pydantic.BaseModel):
    secret: pydantic.SecretStr | None = None
    data: bytes = b""


class Patch(pydantic.BaseModel):
    a: int = 1
    id: UUID = pydantic.Field(default_factory=uuid4)
    logins: dict[str, Login] = {}


def round_trip(value, codec):
    return _decode(_encode_state(value, codec=codec), codec=codec)


@pytest.mark.parametrize(
    ("login", "message"),
    [
        (Login(secret="hidden"), r"as another value - at `\$.logins\['a'\].secret`"),
        (Login(data=b"\xff"), r"base64.* - at `\$.logins\['a'\].data`"),
    ],
)
def test_a_command_that_pydantic_cannot_store_is_refused_with_its_path(login, message):
    with pytest.raises(TypeError, match=message) as caught:
        MsgspecCodec(Patch)._encode_checked(Patch(logins={"a": login}), True)
    assert "hidden" not in str(caught.value)


def test_a_state_keeps_a_models_binary_data_but_refuses_its_secret():
    assert round_trip(Login(data=b"\xff"), MsgspecCodec(Login)).data == b"\xff"
    with pytest.raises(TypeError, match=r"another value - at `\$.logins\['a'\].secret`") as caught:
        round_trip(Patch(logins={"a": Login(secret="hidden")}), MsgspecCodec(Patch))
    assert "hidden" not in str(caught.value)


def test_a_pydantic_model_round_trips_with_its_defaults_and_its_unset_fields():
    before = Patch(logins={"a": Login(data=b"x")})
    after = round_trip(before, MsgspecCodec(Patch))
    assert after.model_dump(exclude_unset=True) == {"logins": {"a": {"data": b"x"}}}
    assert after.id == before.id


def test_an_ordinary_object_is_refused_if_its_codec_loses_data():
    class Box:
        def __init__(self, content):
            self.content = content

    class Rounding(raft.Codec):
        def encode(self, value):
            return round(value.content, 1)

        def decode(self, plain):
            return Box(plain)

    assert round_trip(Box(0.5), Rounding()).content == 0.5
    with pytest.raises(TypeError, match=r"Box .* comes back as"):
        round_trip(Box(0.55), Rounding())


@dataclass
class Cell:
    text: str


@dataclass
class Upload:
    data: bytes = b""
    cells: list[Cell] = field(default_factory=list)


class Files(raft.StateMachine, codec=MsgspecCodec(Upload)):
    def apply(self, command, at):
        uploads = command if isinstance(command, list) else [command]
        return sum(len(it.data) + sum(len(cell.text) for cell in it.cells) for it in uploads)

    def save(self):
        return 0

    def restore(self, snapshot):
        pass


def test_a_command_is_taken_if_one_of_its_forms_fits(tmp_path):
    with raft.Host(tmp_path, id=1, members={1: "127.0.0.1:0"}, timeout=120) as host:
        group = host.group(Files())
        assert group.propose(Upload(bytes(3_000_000))) == 3_000_000
        assert group.propose([Upload(bytes(1_000_000)) for _ in range(4)]) == 4_000_000
        # Only the form without types fits.
        cells = [Cell(str(number % 10)) for number in range(2000)]
        assert group.propose(Upload(bytes((4 << 20) - 20_000), cells)) == (4 << 20) - 18_000
        with pytest.raises(raft.UsageError, match="is the limit"):
            group.propose(Upload(bytes(4 << 20)))
