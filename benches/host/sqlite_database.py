#!/usr/bin/env python3
"""Measures `raftcore.sqlite` on three processes: `sqlite_database.py MEGABYTES...`.

Run it with target/python-env/bin/python. For each size it fills a table with rows of 1,000 bytes,
and updates random rows with 1 and with 64 commands in flight. Then each member takes a snapshot,
one restores it, and `verify` runs. The peak memory covers all of that.
"""

import asyncio
import random
import resource
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests/support/python"))

from processes import Cluster, free_addresses

import raftcore
from raftcore import aio
from raftcore.sqlite import Database

SECONDS = 10
ROWS_PER_FILL = 1000


class Table(Database):
    migrations = ("CREATE TABLE t (id INTEGER PRIMARY KEY, version DEFAULT 0, data)",)

    def apply(self, command: int | None, at: raftcore.At) -> None:
        if command is None:
            self.db.executemany("INSERT INTO t (data) VALUES (?)", [[bytes(1000)]] * ROWS_PER_FILL)
        else:
            self.db.execute("UPDATE t SET version = version + 1 WHERE id = ?", (command,))


async def writes_per_second(group: aio.Group[Table], rows: int, flight: int) -> int:
    end = time.monotonic() + SECONDS

    async def write() -> int:
        count = 0
        while time.monotonic() < end:
            await group.propose(random.randint(1, rows))
            count += 1
        return count

    return sum(await asyncio.gather(*(write() for _ in range(flight)))) // SECONDS


async def answer(group: aio.Group[Table], line: str) -> object:
    match line.split():
        case ["fill", megabytes]:
            for _ in range(int(megabytes)):
                await group.propose(None)
        case ["write", megabytes, flight]:
            return await writes_per_second(group, int(megabytes) * ROWS_PER_FILL, int(flight))
        case ["snapshot"]:
            await group.barrier()
            await group.snapshot()
        case ["verify"]:
            await group.verify()
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024


async def member(id: int, addresses: list[str]) -> None:
    members = dict(enumerate(addresses, 1))
    with Table(f"{id}.sqlite") as table:
        async with aio.Host(str(id), id=id, members=members, timeout=300) as host:
            group = await host.group(table)
            while line := await asyncio.to_thread(sys.stdin.readline):
                print(await answer(group, line), flush=True)


def measure(megabytes: int) -> None:
    ids = (1, 2, 3)
    command = (sys.executable, Path(__file__).resolve(), "--member")
    addresses = free_addresses(ids).values()
    with Cluster() as cluster:
        for id in ids:
            cluster.start(id, *command, id, *addresses)
        cluster[1].ask(f"fill {megabytes}")
        rates = [cluster[1].ask(f"write {megabytes} {flight}") for flight in (1, 64)]
        peaks = [cluster[id].ask("snapshot") for id in ids]
        cluster.stop(3)
        (cluster.folder / "3.sqlite").unlink()
        cluster.start(3, *command, 3, *addresses)
        peaks += [cluster[id].ask("verify" if id == 3 else "memory") for id in reversed(ids)]
    print(f"{megabytes} MB: {rates[0]} and {rates[1]} writes/s, peak {max(map(int, peaks))} MiB")


if __name__ == "__main__":
    if sys.argv[1:2] == ["--member"]:
        asyncio.run(member(int(sys.argv[2]), sys.argv[3:]))
    else:
        for size in sys.argv[1:] or sys.exit(__doc__):
            measure(int(size))
