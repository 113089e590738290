"""The timeouts of calls on a node, and their error messages."""

import asyncio
import os
import signal
import subprocess
import sys
import threading
import time

import pytest
from conftest import watched
from test_aio import TICK, Cluster, SlowDisk, run

import raftcore as raft
from raftcore import aio
from raftcore import threading as raft_threading


def single(apply=lambda entry: entry.data, storage=None, kind=aio.Node, **options):
    storage = storage or raft.MemoryStorage(voters=[1])
    return kind(raft.Config(id=1), storage=storage, apply=apply, tick_seconds=TICK, **options)


async def ticks(node, count):
    end = node._ticks + count
    while node._ticks < end:  # noqa: ASYNC110 (a tick sets no event)
        await asyncio.sleep(TICK)


# Transfers.


@run
async def test_a_leadership_transfer_to_a_dead_member_fails():
    async with Cluster() as cluster:
        leader = await cluster.leader()
        dead, other = (node for node in cluster.nodes.values() if node is not leader)
        await other.wait_for_leader()
        cluster.network.isolate(dead.id)
        with pytest.raises(raft.TransferFailed, match="still leads") as caught:
            await leader.transfer_leader(dead.id)
        assert caught.value.to == dead.id
        assert await leader.propose(b"x") == 1
        # The leader does not tell a follower that a transfer has failed. So the follower keeps
        # waiting for the dead member to become leader, until it times out.
        with pytest.raises(raft.TransferFailed, match="does not lead after 30 ticks"):
            await other.transfer_leader(dead.id)


# Reads.


@run
async def test_a_read_waits_indefinitely_for_a_leader():
    async with Cluster() as cluster:
        node = await cluster.leader()
        cluster.network.isolate(*cluster.nodes)
        read = asyncio.ensure_future(node.read_index())
        await ticks(node, 300)
        assert not read.done()
        cluster.network.isolate()
        assert await read >= 1


@run
async def test_cancelled_reads_are_removed_from_the_pending_reads():
    async with single(storage=raft.MemoryStorage(voters=[1, 2])) as node:
        for _ in range(3):
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(node.read_index(), TICK)
        await ticks(node, 25)
        requests = node._reads._last_request
        await ticks(node, 25)
        assert (node._reads._last_request, len(node._reads._requested)) == (requests, 0)


def test_100_000_concurrent_reads_are_batched_into_few_read_index_requests():
    async def main():
        async with Cluster() as cluster, asyncio.timeout(120):
            leader = await cluster.leader()
            follower = next(node for node in cluster.nodes.values() if node is not leader)
            await follower.wait_for_leader()
            for node, count in ((leader, 100_000), (follower, 10_000)):
                before = node._reads._last_request
                await asyncio.gather(*(node.read_index() for _ in range(count)))
                assert node._reads._last_request - before < 100

    # Avoid asyncio's debug mode, which takes minutes for this many tasks.
    asyncio.run(main())


@run
async def test_a_pending_read_is_retried_as_soon_as_a_leader_is_elected():
    async with Cluster() as cluster:
        leader = await cluster.leader()
        follower = next(node for node in cluster.nodes.values() if node is not leader)
        await follower.wait_for_leader()
        follower._reads._retry_ticks = 1_000_000
        leader.raw()  # the leader keeps running, and is only isolated from the network
        cluster.network.isolate(leader.id)
        read = asyncio.ensure_future(follower.read_index())
        async with asyncio.timeout(20):
            assert await read >= 1


# Tests of failures and hangs in the storage and in the `apply` callback.


@run
async def test_a_cancelled_error_inside_apply_stops_the_node():
    async def apply(entry):
        work = asyncio.ensure_future(asyncio.sleep(60))
        work.cancel()
        await work

    with pytest.raises(raft.StoppedError, match="CancelledError"):
        async with single(apply) as node:
            await node.wait_for_leader()
            with pytest.raises(raft.StoppedError):
                await node.propose(b"first")
            with pytest.raises(raft.StoppedError):
                await node.propose(b"second")


@run
async def test_a_node_whose_task_is_cancelled_from_outside_stops():
    node = single()
    await node.__aenter__()
    await node.wait_for_leader()
    node._runner.cancel()
    with pytest.raises(raft.StoppedError):
        await node.propose(b"x")
    with pytest.raises(raft.StoppedError):
        await node.__aexit__()


@run
async def test_apply_cannot_wait_for_a_call_on_its_own_node():
    async def apply(entry):
        if entry.data == b"waits":
            await node.read_index()
        return entry.data

    with pytest.raises(raft.StoppedError, match="cannot wait for the node: that would deadlock"):
        async with single(apply) as node:
            await node.wait_for_leader()
            assert await node.propose(b"ends") == b"ends"
            with pytest.raises(raft.StoppedError):
                await node.propose(b"waits")


@run
async def test_node_calls_that_need_no_waiting_are_allowed_inside_apply():
    async def apply(entry):
        await node.transfer_leader(1)
        return await node.wait_for_leader()

    async with single(apply) as node:
        await node.wait_for_leader()
        assert await node.propose(b"x") == 1


def test_a_thread_based_node_allows_waiting_for_a_known_leader_inside_apply():
    with single(lambda entry: node.wait_for_leader(), kind=raft_threading.Node) as node:
        node.wait_for_leader(20)
        assert node.propose(b"x").result(20) == 1


def test_a_timed_out_wait_for_leader_call_frees_its_slot_in_the_pending_call_limit():
    storage = raft.MemoryStorage(voters=[1, 2])
    with single(storage=storage, kind=raft_threading.Node, max_pending=1) as node:
        for _ in range(2):
            with pytest.raises(TimeoutError):
                node.wait_for_leader(TICK)


class HungDisk(SlowDisk):
    def __init__(self):
        super().__init__()
        self.works = threading.Event()
        self.works.set()
        self.hangs = threading.Event()

    def persist(self, ready):
        if not self.works.is_set():
            self.hangs.set()
        self.works.wait(60)


@run
async def test_pending_calls_time_out_while_the_storage_hangs():
    disk = HungDisk()
    async with single(storage=disk) as node:
        await node.wait_for_leader()
        await node.propose(b"works")
        disk.works.clear()
        calls = [node.propose(b"hangs"), node.read_index(), node.propose(b"waits behind it")]
        calls = [asyncio.ensure_future(call) for call in calls]
        try:
            results = await asyncio.gather(*calls, return_exceptions=True)
            assert all("did not finish a write" in str(result) for result in results[::2]), results
            assert isinstance(results[0], raft.OutcomeUnknown)
            with pytest.raises(raft.OutcomeUnknown):
                await node.propose(b"later")
        finally:
            disk.works.set()


@run
async def test_close_raises_when_the_storage_hangs():
    disk = HungDisk()
    node = single(storage=disk)
    await node.__aenter__()
    await node.wait_for_leader()
    disk.works.clear()
    proposal = asyncio.ensure_future(node.propose(b"x"))
    await asyncio.to_thread(disk.hangs.wait, 60)
    patience, aio._CLOSE_SECONDS = aio._CLOSE_SECONDS, 0.1
    try:
        with pytest.raises(raft.StoppedError, match="did not return within"):
            await node.close()
        with pytest.raises(raft.StoppedError):
            await proposal
    finally:
        aio._CLOSE_SECONDS = patience
        disk.works.set()


@run
async def test_a_node_that_fails_to_start_releases_its_storage():
    storage = raft.MemoryStorage(snapshot=raft.Snapshot(1, 1, raft.ConfState([1])))

    def restore(snapshot):
        raise ValueError("cannot restore this")

    with pytest.raises(ValueError, match="cannot restore"):
        async with single(storage=storage, restore=restore):
            pass
    async with single(storage=storage, restore=lambda snapshot: None) as node:
        await node.wait_for_leader()


def test_a_call_from_another_event_loop_is_refused():
    node = single(kind=raft_threading.Node)
    with node:
        node.wait_for_leader(20)
        with pytest.raises(raft.UsageError, match="another event loop"):
            asyncio.run(node._node.propose(b"x"))


# Threads.


def test_close_returns_while_threads_propose():
    node = single(kind=raft_threading.Node).start()
    node.wait_for_leader(20)
    ends = []

    def produce():
        try:
            while True:
                node.propose(b"a measurement")
        except raft.StoppedError as error:
            ends.append(error)

    producers = [threading.Thread(target=produce) for _ in range(3)]
    for producer in producers:
        producer.start()
    time.sleep(0.5)
    assert len(node._pending) <= 10_000
    watched(node.close)
    for producer in producers:
        producer.join(120)
    assert len(ends) == 3


def test_the_number_of_pending_calls_is_limited():
    ready = threading.Event()
    node = single(lambda entry: ready.wait(20), kind=raft_threading.Node, max_pending=3)
    with node:
        node.wait_for_leader(20)
        calls = [node.propose(b"x") for _ in range(3)]
        dropped = node.propose(b"x")
        with pytest.raises(raft.ProposalDropped, match="3 calls are pending already"):
            dropped.result()
        ready.set()
        assert all(call.result(20) for call in calls)
        assert node.propose(b"x").result(20)


def test_a_cancelled_call_frees_its_slot_in_the_pending_call_limit():
    ready = threading.Event()
    node = single(lambda entry: ready.wait(20), kind=raft_threading.Node, max_pending=1)
    with node:
        node.wait_for_leader(20)
        assert node.propose(b"x").cancel()
        second = node.propose(b"y")
        ready.set()
        assert second.result(20)


def test_waiting_for_a_proposal_inside_apply_stops_a_thread_based_node():
    def apply(entry):
        return node.propose(b"nested").result() if entry.data == b"outer" else None

    node = single(apply, kind=raft_threading.Node).start()
    node.wait_for_leader(20)
    with pytest.raises(raft.StoppedError) as caught:
        node.propose(b"outer").result(20)
    assert isinstance(caught.value.__cause__, raft.ReentryError)
    with pytest.raises(raft.StoppedError):
        node.close()


# Forks.


@pytest.mark.skipif(not hasattr(os, "fork"), reason="this system has no fork")
@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_calls_in_a_forked_child_raise_instead_of_hanging():
    ready = threading.Event()
    node = single(lambda entry: ready.wait(60), kind=raft_threading.Node).start()
    node.wait_for_leader(20)
    pending = node.propose(b"pending")
    calls = {
        "status": node.status,
        "propose": lambda: node.propose(b"x").result(),
        "pending": pending.result,
        "wait_for_leader": node.wait_for_leader,
        "read_index": lambda: node.read_index().result(),
        "asyncio": lambda: asyncio.run(node._node.wait_for_leader()),
        "close": node.close,
        "asyncio close": lambda: asyncio.run(node._node.close()),
    }
    outcomes = {}
    for name, call in calls.items():
        child = os.fork()
        if child == 0:
            signal.alarm(10)
            try:
                call()
            except raft.ForkedError:
                os._exit(1)
            except BaseException:
                os._exit(2)
            os._exit(0)
        outcomes[name] = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    ready.set()
    node.close()
    # In a forked child, `close` does nothing, so the child exits with 0. Every other call raises
    # ForkedError, so the child exits with 1.
    assert outcomes == {name: int("close" not in name) for name in calls}


# Interpreters.


def test_a_python_subinterpreter_gets_its_own_enum_classes():
    program = """
import raftcore

raftcore.SoftState(None, raftcore.Role.LEADER).role  # the first interpreter needs them, too
try:
    import _interpreters as interpreters
    second = interpreters.create("legacy")
except ImportError:
    import _xxsubinterpreters as interpreters
    second = interpreters.create(isolated=False)
error = interpreters.run_string(second, '''
import raftcore
from raftcore.threading import Node

storage = raftcore.MemoryStorage(voters=[1])
with Node(raftcore.Config(id=1), storage=storage, apply=len, tick_seconds=0.01) as node:
    node.wait_for_leader(20)
    assert node.is_leader
    assert node.status().role is raftcore.Role.LEADER
assert raftcore.Entry(1, 1).kind is raftcore.EntryKind.NORMAL
''')
assert error is None, error
"""
    command = [sys.executable, "-P", "-c", program]
    result = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert result.returncode == 0, result.stderr
