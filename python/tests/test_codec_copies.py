"""Tests the one form of typed values in snapshots and in the results of reads, and that a value
which could not be decoded is still refused when it is written."""

import copy
import enum
import io
import struct
import sys
import traceback
from dataclasses import dataclass, field
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any, NamedTuple
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import msgspec
import pydantic
import pytest
from conftest import Jobs
from generated_values import Color, Plot, WideGenerator

import raftcore as raft
from raftcore._host.native import _decode, _encode
from raftcore._host.saving import write_snapshot
from raftcore._host.typed import exact
from raftcore.codecs import MsgspecCodec

CHECKS = []


@dataclass
class Checked:
    number: int

    def __post_init__(self):
        CHECKS.append(self.number)


@dataclass
class Garden:
    plot: Plot


@dataclass
class Box:
    content: Any


class Keeper(Jobs, codec=MsgspecCodec(Checked, Garden, Box)):
    pass


class Freezing(Keeper):
    def freeze(self):
        return copy.copy(self).save_to


def open_host(folder):
    return raft.Host(folder, id=1, members={1: "127.0.0.1:0"}, timeout=60)


@pytest.mark.parametrize("kind", [Keeper, Freezing])
def test_snapshots_and_reads_validate_nothing_and_keep_values_without_an_exact_form(tmp_path, kind):
    state = [Checked(1), Garden(Plot(2))]
    with open_host(tmp_path) as host:
        group = host.group(kind())
        for value in state:
            group.propose(value)
        CHECKS.clear()
        assert group.read(lambda keeper: keeper.jobs) == state
        group.snapshot()
    with open_host(tmp_path) as host:
        assert host.group(kind()).read(lambda keeper: keeper.jobs) == state
    assert not CHECKS


def test_a_read_refuses_what_a_command_cannot_return(tmp_path):
    with open_host(tmp_path) as host:
        group = host.group(Keeper())
        with pytest.raises(TypeError, match="not among those given to MsgspecCodec"):
            group.read(lambda _: 1j)
        with pytest.raises(TypeError, match=r"object is not supported - at `\$.content`"):
            group.read(lambda _: Box(object()))


class Reversing(MsgspecCodec):
    def encode(self, value):
        return super().encode(value)[::-1]

    def decode(self, plain):
        return super().decode(plain[::-1])


def patched(codec):
    encode, decode = codec.encode, codec.decode
    codec.encode, codec.decode = lambda it: encode(it)[::-1], lambda it: decode(it[::-1])
    return codec


@pytest.mark.parametrize("codec", [Reversing(Box), patched(MsgspecCodec(Box))])
def test_the_applications_own_encode_gets_every_value(codec):
    class Machine(Jobs, codec=codec):
        pass

    before, after = Machine(), Machine()
    before.jobs = [Box(1)]
    write_snapshot(before.save_to, file := io.BytesIO())
    after.restore_from(io.BytesIO(file.getvalue()))
    assert after.jobs == [Box(1)]


class Positive:
    def __get__(self, value, kind):
        return 1 if value is None else vars(value)["number"]

    def __set__(self, value, number):
        if number is not None and number < 0:
            raise ValueError("it is negative")
        vars(value)["number"] = number


@dataclass
class Guarded:
    number: int = Positive()


@dataclass
class Computed:
    total = property(lambda _: 0)


@dataclass
class Failure(Exception):
    number: int


@dataclass(eq=False)
class Key:
    part: Any

    def __hash__(self):
        return hash(self.part)


class Span(NamedTuple):
    start: int
    end: int

    def __len__(self):
        return self.end - self.start


class Shown(enum.Enum):
    ONE = 1

    @property
    def value(self):
        return "one"


class Session(pydantic.BaseModel):
    _token: UUID = pydantic.PrivateAttr(default_factory=uuid4)


def changed(value, **attributes):
    vars(value).update(attributes)
    return value


def unhashable_key(container):
    made = container([(key := Key(1), 2)] if container is dict else [key := Key(1)])
    key.part = []
    return made


def zone_without_key():
    header = b"TZif" + bytes(16) + struct.pack(">6l", 0, 0, 0, 0, 1, 4)
    return ZoneInfo.from_file(io.BytesIO(header + bytes(6) + b"UTC\0"))


def session_without_token():
    del (session := Session())._token
    return session


@pytest.mark.parametrize(
    "make",
    [
        lambda: changed(Guarded(), number=-1),
        lambda: changed(Computed(), total=1),
        lambda: Failure(1),
        lambda: unhashable_key(dict),
        lambda: unhashable_key(set),
        lambda: Span(0, 10),
        lambda: Shown.ONE,
        zone_without_key,
        session_without_token,
    ],
)
def test_a_value_that_cannot_be_decoded_is_refused(make):
    codec = MsgspecCodec(Box, Guarded, Computed, Failure, Key, Span, Shown, Session)
    with pytest.raises((TypeError, ValueError, AttributeError)):
        exact.write(Box([make()]), codec._classes, keeps_sharing=True)


def test_a_value_that_is_too_deep_to_decode_is_refused():
    content, limit = 0, sys.getrecursionlimit()
    for _ in range(140):
        content = {"a": content}
    classes = MsgspecCodec(Box)._classes
    sys.setrecursionlimit(len(traceback.extract_stack()) + 500)
    try:
        with pytest.raises(RecursionError):
            exact.write(Box(content), classes, keeps_sharing=True)
    finally:
        sys.setrecursionlimit(limit)


class Marking:
    def __get__(self, value, kind):
        return "" if value is None else vars(value)["text"]

    def __set__(self, value, text):
        vars(value).update(text=text, is_changed=True)


@dataclass
class Page:
    is_changed: bool = False
    text: str = Marking()


class Point(msgspec.Struct, frozen=True):
    x: int

    def __copy__(self):
        return self


@pytest.mark.parametrize(
    "values", [[changed(Page(text="a"), is_changed=False)], [Point(1), Point(2)]]
)
def test_a_descriptor_or_a_copy_method_changes_no_stored_value(values):
    codec = MsgspecCodec(Page, Point)
    stored = [codec._raftcore_for_copies()._encode_checked(it, False) for it in values]
    assert list(map(codec.decode, stored)) == values


def test_every_generated_value_that_is_written_can_be_decoded():
    written = 0
    for seed in range(200):
        generator = WideGenerator(seed)
        value = generator.record(2)[1]()
        codec = MsgspecCodec(*generator.classes)
        try:
            plain = codec._raftcore_for_copies()._encode_checked(value, False)
        except TypeError:
            continue
        codec.decode(_decode(_encode(plain)))
        written += 1
    assert written > 150


class Model(pydantic.BaseModel):
    names: list[str]


class Row(msgspec.Struct, frozen=True):
    number: int


@dataclass(slots=True)
class Order:
    amount: Decimal
    when: datetime
    color: Color
    models: dict[UUID, Model]
    rows: tuple[Row, ...]
    tags: set[str] = field(default_factory=set)


def test_an_ordinary_value_is_written_without_being_decoded(monkeypatch):
    models, when = {UUID(int=1): Model(names=["a"])}, datetime(2030, 1, 2, tzinfo=UTC)
    order = Order(Decimal(1), when, Color.RED, models, (Row(1),), {"b"})
    codec = MsgspecCodec(Order)
    monkeypatch.delattr("raftcore._host.typed.exact.writer.read")
    nodes = exact.write(order, codec._classes, keeps_sharing=True)
    assert exact.read(nodes, codec._classes) == order
