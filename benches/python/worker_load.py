"""A worker that writes to a group of another process: `worker_load.py SOCKET ID FOLDER`. It ignores
ID and FOLDER, and reads commands from standard input: `blocking THREADS BYTES SECONDS` writes from
threads, and `write FLIGHT BYTES SECONDS` from asyncio tasks."""

import asyncio
import sys

from load import blocking, many, say

import raftcore
from raftcore import aio


async def write(flight: int, size: int, seconds: float) -> None:
    async with aio.connect(sys.argv[1]) as group:
        await many(group, flight, bytes([7]) * size, seconds)


def main() -> None:
    group = raftcore.connect(sys.argv[1])
    say({"up": True})
    for line in sys.stdin:
        match line.split():
            case ["blocking", threads, size, seconds]:
                blocking(group.propose, int(threads), int(size), float(seconds))
            case ["write", flight, size, seconds]:
                asyncio.run(write(int(flight), int(size), float(seconds)))
            case _:
                break


main()
