"""Tests the overhead of importing raftcore and of idle nodes. They measure CPU time, because wall
time depends on other load."""

import asyncio
import os
import statistics
import subprocess
import sys
import time

import raftcore as raft
from raftcore import aio


def cpu_seconds(code):
    """Return the CPU time of running `code` in a new interpreter."""
    process = subprocess.Popen([sys.executable, "-I", "-c", code])
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    assert process.returncode == 0
    return usage.ru_utime + usage.ru_stime


def test_importing_takes_little_more_than_starting_python():
    # Compare neighbouring measurements, because the speed of a shared processor varies.
    rounds = [(cpu_seconds("pass"), cpu_seconds("import raftcore")) for _ in range(10)]
    assert statistics.median((with_raftcore - bare) / bare for bare, with_raftcore in rounds) < 1.5


def test_idle_nodes_take_less_than_a_hundredth_of_a_core():
    """The test subtracts the CPU time of a bare asyncio loop, because on some machines that loop
    alone uses 1% of a core."""
    tick_seconds, ticks = 0.1, 40  # the default tick interval, for four seconds in total

    async def bare():
        before = time.process_time()
        for _ in range(ticks):
            await asyncio.sleep(tick_seconds)
        return (time.process_time() - before) / (ticks * tick_seconds)

    async def idle():
        storage = raft.MemoryStorage(voters=[1])
        config = raft.Config(id=1)
        async with aio.Node(
            config, storage=storage, apply=print, tick_seconds=tick_seconds
        ) as node:
            await node.wait_for_leader()
            before = time.process_time()
            await asyncio.sleep(ticks * tick_seconds)
            return (time.process_time() - before) / (ticks * tick_seconds)

    assert asyncio.run(idle()) - asyncio.run(bare()) < 0.01
