#!/usr/bin/env python3
"""Measures how long writes wait during `verify` in `raftcore.sqlite`.

usage: sqlite_verify.py [PERSIST_INTERVAL]

Run it with target/python-env/bin/python. Three processes fill a table with 500,000 rows. One caller
on the leader then inserts rows, and afterwards updates random ones, which gives a commit the most
pages to write. Rounds with and without a `verify` take turns, and are equally long. With PYTHONPATH
set to a release's package, it measures that release.
"""

import random
import sys
import time
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests/support/python"))

from processes import Cluster, free_addresses

import raftcore
from raftcore.sqlite import Database

ROUNDS = 5
ROWS = 500_000
ROWS_PER_FILL = 1000


class Table(Database):
    migrations = ("CREATE TABLE t (id INTEGER PRIMARY KEY, version DEFAULT 0, text)",)

    def apply(self, command: tuple[str, int], at: raftcore.At) -> None:
        match command:
            case "insert", count:
                self.db.executemany("INSERT INTO t (text) VALUES (?)", [["x" * 80]] * count)
            case "update", id:
                self.db.execute("UPDATE t SET version = version + 1 WHERE id = ?", (id,))


def write_during(work: Future[Any], group: raftcore.Group[Table], kind: str) -> list[float]:
    """Returns the time of each write."""
    times = []
    while not work.done():
        began = time.monotonic()
        group.propose((kind, 1 if kind == "insert" else random.randint(1, ROWS)))
        times.append(time.monotonic() - began)
    return times


def describe(times: list[float]) -> str:
    median = sorted(times)[len(times) // 2]
    return f"{len(times)} writes, median {median * 1000:.2f} ms, longest {max(times) * 1000:.0f} ms"


def measure(group: raftcore.Group[Table], kind: str) -> str:
    # This commits the earlier rows on all members.
    group.verify()
    during: list[float] = []
    without: list[float] = []
    with ThreadPoolExecutor(1) as pool:
        for _ in range(ROUNDS):
            verifying = pool.submit(group.verify)
            during += (times := write_during(verifying, group, kind))
            found = verifying.result()
            assert not found.differing and not found.silent, found
            without += write_during(pool.submit(time.sleep, sum(times)), group, kind)
    seconds = sum(during) / ROUNDS
    return f"verify takes {seconds:.1f} s; during: {describe(during)}; without: {describe(without)}"


def member(id: int, interval: float | None, addresses: list[str]) -> None:
    members = dict(enumerate(addresses, 1))
    with (
        Table(f"{id}.sqlite") as table,
        raftcore.Host(
            str(id), id=id, members=members, timeout=300, persist_interval=interval
        ) as host,
    ):
        group = host.group(table)
        for kind in map(str.strip, sys.stdin):
            group.barrier()
            group.transfer_leadership(id)
            if kind == "fill":
                for _ in range(ROWS // ROWS_PER_FILL):
                    group.propose(("insert", ROWS_PER_FILL))
            print("filled" if kind == "fill" else measure(group, kind), flush=True)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--member"]:
        member(int(sys.argv[2]), float(sys.argv[3]) or None, sys.argv[4:])
    else:
        interval = float(sys.argv[1]) if sys.argv[1:] else 0
        addresses = free_addresses((1, 2, 3))
        with Cluster() as cluster:
            for id in addresses:
                command = (sys.executable, Path(__file__).resolve(), "--member", id)
                cluster.start(id, *command, interval, *addresses.values())
            cluster[1].ask("fill")
            for kind in ("insert", "update"):
                print(f"{kind}: {cluster[1].ask(kind)}")
