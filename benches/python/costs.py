"""Measures the CPU time of Python's typed values and of `raftcore.sqlite`, each beside a baseline:
`costs.py FOLDER ROUNDS COUNT`. It prints the rounds of each row as JSON. `benches/pages.py`
describes the method."""

import asyncio
import contextlib
import json
import pickle
import sqlite3
import sys
import time
from collections.abc import Awaitable, Callable
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, NamedTuple

import raftcore
from raftcore import aio
from raftcore.codecs import MsgspecCodec
from raftcore.sqlite import Database

FLIGHT = 256
READ_RECORDS = 1000
SCHEMA = "CREATE TABLE orders (id INTEGER PRIMARY KEY, customer TEXT, amount REAL)"

type Action = Callable[[], Awaitable[object]]


@dataclass
class Order:
    id: int
    customer: str
    amount: float
    is_paid: bool = False


class Echo(raftcore.StateMachine, codec=MsgspecCodec(Order)):
    """Keeps the records that it is made with, and returns each command."""

    def __init__(self, records: list[Any]) -> None:
        self.records = records

    def apply(self, command: object, at: raftcore.At) -> object:
        return command

    def save(self) -> list[Any]:
        return self.records

    def restore(self, snapshot: list[Any]) -> None:
        self.records = snapshot


class Orders(Database):
    migrations = (SCHEMA,)

    def apply(self, command: str, at: raftcore.At) -> None:
        insert(self.db, command)


def insert(db: sqlite3.Connection, customer: str) -> None:
    db.execute("INSERT INTO orders (customer, amount) VALUES (?, ?)", (customer, 2.5))


def select(db: sqlite3.Connection, count: int) -> None:
    for number in range(count):
        db.execute("SELECT customer, amount FROM orders WHERE id = ?", (number + 1,)).fetchone()


class Row(NamedTuple):
    label: str
    calls: int
    ours: Action
    baseline: Action


def plain(function: Callable[[], object]) -> Action:
    async def action() -> object:
        return function()

    return action


def commands(group: aio.Group[Any], values: list[Any]) -> Action:
    async def propose(part: list[Any]) -> None:
        for value in part:
            await group.propose(value)

    return lambda: asyncio.gather(*(propose(values[at::FLIGHT]) for at in range(FLIGHT)))


async def typed_rows(host: aio.Host, count: int) -> list[Row]:
    orders = [Order(at, f"customer {at}", at / 4, at % 2 == 0) for at in range(count)]
    dicts = [asdict(order) for order in orders]
    of_orders = await host.group(Echo(orders), id=1)
    of_dicts = await host.group(Echo(dicts), id=2)

    async def snapshot() -> None:
        # A group that has applied nothing since its last snapshot may keep that one.
        await of_orders.propose(None)
        await of_orders.snapshot()

    def read(group: aio.Group[Echo]) -> Action:
        return lambda: group.read(lambda echo: echo.records[:READ_RECORDS])

    return [
        Row("saving a dataclass; pickle", count, snapshot, plain(lambda: pickle.dumps(orders))),
        Row("a read of 1,000 dataclasses; of dicts", 1, read(of_orders), read(of_dicts)),
        Row(
            "a typed command with its result; dicts",
            count,
            commands(of_orders, orders),
            commands(of_dicts, dicts),
        ),
    ]


def sqlite_rows(group: aio.Group[Orders], db: sqlite3.Connection, count: int) -> list[Row]:
    customers = [f"customer {at}" for at in range(count)]
    db.executescript(f"PRAGMA journal_mode = WAL; {SCHEMA}; BEGIN")

    def inserts() -> None:
        for customer in customers:
            insert(db, customer)

    return [
        Row(
            "a command with one insert; sqlite3", count, commands(group, customers), plain(inserts)
        ),
        Row(
            "a select; sqlite3",
            count,
            lambda: group.read(lambda orders: select(orders.db, count)),
            plain(lambda: select(db, count)),
        ),
    ]


async def microseconds(action: Action, calls: int) -> float:
    began = time.process_time()
    await action()
    return (time.process_time() - began) * 1e6 / calls


async def main(folder: Path, rounds: int, count: int) -> None:
    async with contextlib.AsyncExitStack() as stack:
        database = stack.enter_context(Orders(folder / "orders.db"))
        db = stack.enter_context(contextlib.closing(sqlite3.connect(folder / "plain.db")))
        host = aio.Host(folder / "host", id=1, members={1: "127.0.0.1:0"}, timeout=60)
        await stack.enter_async_context(host)
        rows = await typed_rows(host, count)
        rows += sqlite_rows(await host.group(database, id=3), db, count)
        found: dict[str, list[dict[str, float]]] = {}
        for row in rows:
            for _ in range(1 + rounds):
                ours = await microseconds(row.ours, row.calls)
                baseline = await microseconds(row.baseline, row.calls)
                figures = {"cpu": ours, "baseline": baseline, "of baseline": ours / baseline}
                found.setdefault(row.label, []).append(figures)
    # The first round is the warm-up.
    print(json.dumps({label: figures[1:] for label, figures in found.items()}))


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3])))
