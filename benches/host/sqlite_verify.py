#!/usr/bin/env python3
"""Measures how long writes wait during `verify` in `raftcore.sqlite`: `sqlite_verify.py [ROWS]`.

Run it with target/python-env/bin/python. Three processes fill a table, by default with 500,000
rows. One caller on the leader then updates random rows. Rounds with and without a `verify` take
turns, and are equally long. With PYTHONPATH set to a release's package, it measures that release.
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
ROWS_PER_FILL = 1000


class Table(Database):
    migrations = ("CREATE TABLE t (id INTEGER PRIMARY KEY, version DEFAULT 0, text)",)

    def apply(self, command: int | None, at: raftcore.At) -> None:
        if command is None:
            self.db.executemany("INSERT INTO t (text) VALUES (?)", [["x" * 80]] * ROWS_PER_FILL)
        else:
            self.db.execute("UPDATE t SET version = version + 1 WHERE id = ?", (command,))


def write_during(work: Future[Any], group: raftcore.Group[Table], rows: int) -> list[float]:
    """Returns the time of each write."""
    times = []
    while not work.done():
        began = time.monotonic()
        group.propose(random.randint(1, rows))
        times.append(time.monotonic() - began)
    return times


def describe(times: list[float]) -> str:
    median = sorted(times)[len(times) // 2]
    return f"{len(times)} writes, median {median * 1000:.2f} ms, longest {max(times) * 1000:.0f} ms"


def measure(group: raftcore.Group[Table], rows: int) -> str:
    for _ in range(rows // ROWS_PER_FILL):
        group.propose(None)
    # This commits the rows on all members.
    group.verify()
    during: list[float] = []
    without: list[float] = []
    with ThreadPoolExecutor(1) as pool:
        for _ in range(ROUNDS):
            verifying = pool.submit(group.verify)
            during += (times := write_during(verifying, group, rows))
            found = verifying.result()
            assert not found.differing and not found.silent, found
            without += write_during(pool.submit(time.sleep, sum(times)), group, rows)
    seconds = sum(during) / ROUNDS
    return f"verify takes {seconds:.1f} s; during: {describe(during)}; without: {describe(without)}"


def member(id: int, addresses: list[str]) -> None:
    members = dict(enumerate(addresses, 1))
    with (
        Table(f"{id}.sqlite") as table,
        raftcore.Host(str(id), id=id, members=members, timeout=300) as host,
    ):
        group = host.group(table)
        for line in sys.stdin:
            group.barrier()
            group.transfer_leadership(id)
            print(measure(group, int(line)), flush=True)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--member"]:
        member(int(sys.argv[2]), sys.argv[3:])
    else:
        addresses = free_addresses((1, 2, 3))
        with Cluster() as cluster:
            for id in addresses:
                command = (sys.executable, Path(__file__).resolve(), "--member", id)
                cluster.start(id, *command, *addresses.values())
            print(cluster[1].ask(sys.argv[1] if sys.argv[1:] else "500000"))
