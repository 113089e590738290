"""Tests that each operation of the package scales linearly: ten times the work takes about ten
times the CPU time.

With ten times the work, a linear operation takes 10 times as long and a quadratic one 100 times.
`LIMIT` lies between those ratios, which leaves a margin for fixed costs.
"""

import asyncio
import gc
import tempfile
import time

import pytest
from test_aio import Cluster

import raftcore as raft
from raftcore import aio
from raftcore import threading as raft_threading

LIMIT = 25


@pytest.fixture(autouse=True)
def without_the_collector():
    """Disable the garbage collector, which would distort the timings. Only the large inputs trigger
    full collections, and those take as long as the measured work."""
    gc.disable()
    yield
    gc.enable()
    gc.collect()


def single(kind=aio.Node, storage=None, **options):
    storage = storage or raft.MemoryStorage(voters=[1])
    return kind(raft.Config(id=1), storage=storage, apply=lambda entry: None, **options)


async def proposals(count):
    async with single() as node:
        await node.wait_for_leader()
        started = time.process_time()
        await asyncio.gather(*(node.propose(b"x") for _ in range(count)))
        return time.process_time() - started


async def replicated_proposals(count):
    async with Cluster() as cluster:
        leader = await cluster.leader()
        started = time.process_time()
        await asyncio.gather(*(leader.propose(b"x") for _ in range(count)))
        return time.process_time() - started


async def batch(count):
    async with single() as node:
        await node.wait_for_leader()
        started = time.process_time()
        await node.propose_many([b"x"] * count)
        return time.process_time() - started


async def reads(count):
    async with Cluster() as cluster:
        leader = await cluster.leader()
        started = time.process_time()
        await asyncio.gather(*(leader.read_index() for _ in range(count)))
        return time.process_time() - started


async def member_changes(count):
    async with single() as node:
        await node.wait_for_leader()
        started = time.process_time()
        for _ in range(count):
            await node.add_learner(2)
            await node.remove(2)
        return time.process_time() - started


async def restart(count):
    entries = [raft.Entry(1, i, b"x" * 20) for i in range(1, count + 1)]
    state = raft.HardState(1, 1, count)
    started = time.process_time()
    storage = raft.MemoryStorage(voters=[1], hard_state=state, entries=entries)
    async with single(storage=storage) as node:
        await node.wait_for_leader()
        await node.propose(b"x")
        return time.process_time() - started


async def durable_restart(count):
    with tempfile.TemporaryDirectory() as path:
        with raft.DurableStorage(path, voters=[1]) as storage:
            for first in range(1, count, 1000):
                storage.append(raft.Entry(1, i, b"x" * 20) for i in range(first, first + 1000))
            storage.set_hard_state(raft.HardState(1, 1, count))
        started = time.process_time()
        with raft.DurableStorage(path, memory_bytes=1) as storage:
            async with single(storage=storage) as node:
                await node.wait_for_leader()
                await node.propose(b"x")
                return time.process_time() - started


async def catching_up(count):
    async with Cluster() as cluster:
        leader = await cluster.leader()
        behind = next(node for node in cluster.nodes.values() if node is not leader)
        cluster.network.isolate(behind.id)
        await leader.propose_many([b"x"] * count)
        started = time.process_time()
        cluster.network.isolate()
        while behind.applied < leader.applied:  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        return time.process_time() - started


async def compaction(count):
    async with single() as node:
        await node.wait_for_leader()
        await node.propose_many([b"x"] * count)
        started = time.process_time()
        for index in range(2, count, 10):
            node.compact(index, b"")
        return time.process_time() - started


async def threads(count):
    with single(raft_threading.Node) as node:
        node.wait_for_leader(20)
        started = time.process_time()
        for future in [node.propose(b"x") for _ in range(count)]:
            future.result(60)
        return time.process_time() - started


@pytest.mark.parametrize(
    ("operation", "count"),
    [
        (proposals, 2_000),
        (replicated_proposals, 1_000),
        (batch, 10_000),
        (reads, 2_000),
        (member_changes, 200),
        (restart, 20_000),
        (durable_restart, 20_000),
        (catching_up, 20_000),
        (compaction, 10_000),
        (threads, 1_000),
    ],
    ids=lambda value: getattr(value, "__name__", None),
)
def test_cpu_time_grows_linearly_with_the_work(operation, count):
    # Take the fastest of three runs, which is the one least disturbed by other load.
    small, large = (
        min(asyncio.run(operation(size)) for _ in range(3)) for size in (count, 10 * count)
    )
    print(f"{operation.__name__}: {small:.3f} s for {count}, {large / small:.1f}x for 10x the work")
    assert large / small < LIMIT
