"""Writes and checks typed Python values: later versions must read the values that a release stored.

    host_typed_values.py write FOLDER    creates it; a release packs it as typed-VERSION.tar.xz
    host_typed_values.py read FOLDER     checks every value, and stores the values again

The folder has each value twice: in a snapshot, and as a command after that snapshot. The archives
were written with the classes below, so their names, fields and defaults must not change.
"""

import enum
import subprocess
import sys
import uuid
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any, Literal, NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

import msgspec
import pydantic
from host_data import expect
from processes import PATIENCE_SECONDS

import raftcore
from raftcore.codecs import MsgspecCodec

TOOL = Path(sys.executable).with_name("raftcore")
NOON = datetime(2026, 1, 2, 12, 0, 0, 345, tzinfo=UTC)


class Status(enum.Enum):
    OPEN = enum.auto()
    PAID = enum.auto()


class Point(NamedTuple):
    x: int
    y: float


@dataclass
class Line:
    item: str
    price: Decimal
    count: int = 1
    tags: list[str] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Order:
    id: uuid.UUID
    status: Status
    lines: tuple[Line, ...]
    due: date | None = None


class Deposit(msgspec.Struct, tag=True):
    cents: int


class Withdraw(msgspec.Struct, tag=True):
    cents: int
    note: bytes = b""


class Transfer(msgspec.Struct):
    steps: list[Deposit | Withdraw]


class Cat(pydantic.BaseModel):
    kind: Literal["cat"] = "cat"
    lives: int = 9


class Dog(pydantic.BaseModel):
    kind: Literal["dog"] = "dog"
    walk: timedelta


class Owner(pydantic.BaseModel):
    name: str = pydantic.Field(alias="fullName")
    since: datetime
    pets: list[Cat | Dog]
    scores: dict[str, float] = {}


CHEESE = Line("Käse", Decimal("-0.10"), 3, ["a", "b"])
PETS: list[Cat | Dog] = [Cat(), Dog(walk=timedelta(minutes=90))]
IDS = [uuid.UUID(int=1), Decimal("1E+3")]
VALUES: list[Any] = [
    Line("tea", Decimal("2.50")),
    Order(uuid.UUID(int=7), Status.PAID, (CHEESE,), date(2026, 2, 28)),
    Transfer([Deposit(5), Withdraw(3, b"\x00\xff")]),
    Owner(fullName="名前", since=NOON, pets=PETS, scores={"x": 0.5}),
    {"status": Status.OPEN, "where": Point(1, 2.5), "when": NOON, "ids": IDS},
]


class Items(raftcore.StateMachine, codec=MsgspecCodec(Order, Transfer, Owner, Point)):
    def __init__(self) -> None:
        self.items: list[Any] = []
        self.restored = 0
        """How many of the items came from a snapshot."""

    def apply(self, item: Any, at: raftcore.At) -> int:
        self.items.append(item)
        return len(self.items)

    def save(self) -> list[Any]:
        return self.items

    def restore(self, items: list[Any]) -> None:
        self.items, self.restored = items, len(items)


def open_host(folder: Path) -> raftcore.Host:
    return raftcore.Host(
        folder,
        id=1,
        members={1: "127.0.0.1:0"},
        segment_bytes=1 << 20,
        reserve_bytes=1 << 20,
        timeout=PATIENCE_SECONDS,
    )


def snapshot_and_propose(folder: Path, group: raftcore.Group[Items]) -> None:
    subprocess.run([TOOL, "snapshot", folder], check=True)
    for value in VALUES:
        group.propose(value)


def write(folder: Path) -> None:
    with open_host(folder) as host:
        group = host.group(Items())
        for value in VALUES:
            group.propose(value)
        snapshot_and_propose(folder, group)


def describe(value: object) -> str:
    """Returns the repr, which shows the type of every part. For a pydantic model, adds the fields
    that were set explicitly."""
    text = repr(value)
    if isinstance(value, Owner):
        text += repr([sorted(model.model_fields_set) for model in (value, *value.pets)])
    # pydantic has a class of its own for UTC.
    return text.replace("TzInfo(0)", repr(UTC)).replace("TzInfo(UTC)", repr(UTC))


def check(group: raftcore.Group[Items], *, copies: int) -> None:
    """Checks that the group has `copies` times the values, all but the last from its snapshot."""
    restored, found = group.read(lambda it: (it.restored, list(map(describe, it.items))))
    expect("the number of values", len(found), copies * len(VALUES))
    expect("the number of values in the snapshot", restored, (copies - 1) * len(VALUES))
    for place, value in enumerate(VALUES * copies):
        expect(f"value {place}", found[place], describe(value))


def read(folder: Path) -> None:
    with open_host(folder) as host:
        group = host.group(Items())
        check(group, copies=2)
        snapshot_and_propose(folder, group)
    # Check again, after the current version has put the values that it read into a snapshot.
    with open_host(folder) as host:
        check(host.group(Items()), copies=3)
    print("all typed values were read back")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["write", path]:
            write(Path(path))
        case ["read", path]:
            read(Path(path))
        case _:
            sys.exit(__doc__)
