"""Benchmarks a group of three hosts. Start three processes, each as `host_load.py ID FOLDER PORT`.

Like `examples/host/load.rs`, this program reads commands from standard input: `leader`,
`write FLIGHT BYTES SECONDS`, `read FLIGHT SECONDS`, `fill 1` and `quit`. FLIGHT is the number of
tasks that call the group from one event loop. If FLIGHT is 1, the blocking API is used.
`blocking THREADS BYTES SECONDS` writes from threads, and `share SOCKET` lets workers connect.
"""

import asyncio
import sys
import time
from contextlib import AsyncExitStack

from load import Clock, blocking, many, say

import raftcore
from raftcore import aio


class Counter(raftcore.StateMachine):
    """A state machine that counts the commands applied to it."""

    def __init__(self):
        self.value = 0

    def apply(self, command, at):
        self.value += 1
        return self.value

    def save(self):
        return self.value

    def restore(self, snapshot):
        self.value = snapshot


def one(group, command, seconds):
    clock = Clock(seconds)
    start = time.perf_counter()
    while clock.count(start):
        start = time.perf_counter()
        if command is None:
            group.read(lambda counter: counter.value)
        else:
            group.propose(command)
    clock.report()


async def main():
    id, folder, port = int(sys.argv[1]), sys.argv[2], int(sys.argv[3])
    members = {number: f"127.0.0.1:{port + number}" for number in (1, 2, 3)}
    async with aio.Host(folder, id=id, members=members) as host, AsyncExitStack() as stack:
        group = await host.group(Counter())
        say({"up": True})
        while True:
            line = await asyncio.to_thread(sys.stdin.readline)
            match line.split():
                case ["leader"]:
                    say(group.status().is_leader)
                case [("write" | "read"), flight, *rest]:
                    command = bytes([7]) * int(rest[0]) if len(rest) == 2 else None
                    if flight == "1":
                        one(group._waiting, command, float(rest[-1]))
                    else:
                        await many(group, int(flight), command, float(rest[-1]))
                case ["blocking", threads, size, seconds]:
                    blocking(group._waiting.propose, int(threads), int(size), float(seconds))
                case ["share", path]:
                    stack.enter_context(raftcore.share(group, path))
                    say(True)
                case ["fill", "1"]:
                    await group.propose(bytes(16))
                    say({"fails": 0})
                case _:
                    break


asyncio.run(main())
