"""Tests that the core's nodes refuse a storage, transport or callback whose call leaves its work
undone, and that the cures in those refusals work."""

import asyncio
from concurrent.futures import Future

import pytest
from test_aio import TICK, Counter, run
from test_transport_errors import Failing, FailingCluster, until

import raftcore as raft
from raftcore import aio
from raftcore import threading as raft_threading
from raftcore.testing import SimCluster


async def coroutine(*arguments):
    pass


def generator(*arguments):
    yield


async def async_generator(*arguments):
    yield


class Awaitable:
    def __await__(self):
        yield


class Lists:
    """A storage that outlives its node."""

    def __init__(self):
        self.entries, self.hard_state = [], None

    def load(self):
        return raft.MemoryStorage(voters=[1], entries=self.entries, hard_state=self.hard_state)

    def persist(self, ready):
        self.entries += ready.entries
        self.hard_state = ready.hard_state or self.hard_state


def single(kind, **options):
    options = {"storage": Lists(), "apply": Counter().apply, "tick_seconds": TICK, **options}
    return kind(raft.Config(id=1), **options)


async def propose_in_loop(**options):
    async with asyncio.timeout(60), single(aio.Node, **options) as node:
        await node.wait_for_leader()
        return await node.propose(b"x")


def propose_with_asyncio(**options):
    return asyncio.run(propose_in_loop(**options))


def propose_with_threads(**options):
    with single(raft_threading.Node, **options) as node:
        node.wait_for_leader(60)
        return node.propose(b"x").result(60)


both_nodes = pytest.mark.parametrize("propose", [propose_with_asyncio, propose_with_threads])


@both_nodes
@pytest.mark.parametrize("name", ["load", "persist"])
@pytest.mark.parametrize("method", [coroutine, generator, async_generator])
def test_a_storage_method_that_a_call_does_not_run_is_refused_at_the_start(propose, name, method):
    storage = type("Lazy", (Lists,), {name: method})()
    with pytest.raises(TypeError, match=f"the storage's `{name}`"):
        propose(storage=storage)


def submitted_coroutine():
    done = Future()
    done.set_result(coroutine())
    return done


@both_nodes
@pytest.mark.parametrize(
    "work", [coroutine, generator, async_generator, Awaitable, Future, submitted_coroutine]
)
def test_a_persist_that_returns_unfinished_work_stops_the_node_before_it_applies(propose, work):
    storage, machine = Lists(), Counter()
    storage.persist = lambda ready: work()
    with pytest.raises(raft.StoppedError) as caught:
        propose(storage=storage, apply=machine.apply)
    assert "the storage's `persist` returned" in str(caught.value.__cause__)
    assert machine.log == []


@both_nodes
def test_a_persist_that_only_looks_asynchronous_is_accepted(propose):
    class Blocking:
        func = staticmethod(coroutine)

        def __call__(self, ready):
            done = Future()
            done.set_result(asyncio.run(self.func(ready)))
            return done

    storage = Lists()
    storage.persist = Blocking()
    assert propose(storage=storage) == 1


@both_nodes
def test_a_persist_that_returns_a_failed_future_stops_the_node(propose):
    storage, failed = Lists(), Future()
    failed.set_exception(OSError("the disk has failed"))
    storage.persist = lambda ready: failed
    with pytest.raises(raft.StoppedError) as caught:
        propose(storage=storage)
    assert caught.value.__cause__ is failed.exception()


@run
async def test_a_storage_that_waits_for_its_coroutines_keeps_its_writes():
    loop, lists = asyncio.get_running_loop(), Lists()

    async def driver(call, *arguments):
        await asyncio.sleep(0)
        return call(*arguments)

    class Waiting:
        def load(self):
            return asyncio.run_coroutine_threadsafe(driver(lists.load), loop).result()

        def persist(self, ready):
            asyncio.run_coroutine_threadsafe(driver(lists.persist, ready), loop).result()
            return "any other result is ignored"

    assert [await propose_in_loop(storage=Waiting()) for _ in range(2)] == [1, 2]


@both_nodes
def test_a_send_that_returns_a_coroutine_stops_the_node(propose):
    storage = raft.MemoryStorage(voters=[1, 2])
    with pytest.raises(raft.StoppedError) as caught:
        propose(storage=storage, transport=type("Lazy", (), {"send": coroutine})())
    assert "the transport's `send` returned a coroutine" in str(caught.value.__cause__)


@run
async def test_a_send_snapshot_that_returns_a_coroutine_stops_the_node():
    async with FailingCluster(type("Lazy", (Failing,), {"send_snapshot": coroutine})) as cluster:
        leader, _, follower = await cluster.roles()
        cluster.network.isolate(follower)
        await leader.propose(b"second")
        leader.compact(leader.applied, b"state")
        cluster.network.isolate()
        with pytest.raises(raft.StoppedError) as caught:
            await until(lambda: not leader.status())
    assert "the transport's `send_snapshot` returned a coroutine" in str(caught.value.__cause__)


@pytest.mark.parametrize("name", ["send", "send_snapshot"])
@pytest.mark.parametrize("method", [generator, async_generator])
def test_a_transport_method_that_is_a_generator_is_refused(name, method):
    transport = type("Lazy", (), {"send": print, name: method})()
    with pytest.raises(TypeError, match=f"`{name}` contains `yield`"):
        single(aio.Node, transport=transport)


class StartsTasks(Failing):
    def send(self, to, messages):
        async def deliver():
            self.inner.send(to, messages)

        return asyncio.create_task(deliver())


class ReturnsPendingFutures(Failing):
    def send(self, to, messages):
        self.inner.send(to, messages)
        return asyncio.Future() if to == 2 else Future()


@pytest.mark.parametrize("transport", [StartsTasks, ReturnsPendingFutures])
@run
async def test_a_task_or_future_from_send_is_accepted_and_not_awaited(transport):
    async with FailingCluster(transport) as cluster:
        leader, _, _ = await cluster.roles()
        assert await leader.propose(b"second") == 2


@both_nodes
def test_a_callback_that_forgets_an_await_stops_the_node(propose):
    async def apply(entry):
        return coroutine(entry)

    with pytest.raises(raft.StoppedError) as caught:
        propose(apply=apply)
    assert "apply returned a coroutine" in str(caught.value.__cause__)


@pytest.mark.parametrize("name", ["apply", "restore"])
@pytest.mark.parametrize("method", [coroutine, generator])
def test_a_simulated_machine_whose_method_does_not_run_is_refused(name, method):
    methods = {"apply": lambda *_: None, "restore": lambda *_: None, "snapshot": lambda _: b""}
    machine = type("Lazy", (), {**methods, name: method})

    def simulate():
        cluster = SimCluster(1, machine=machine, snapshot_entries=1).run_until(SimCluster.leader)
        cluster.propose(b"x")
        cluster.crash(1)
        cluster.restart(1)

    with pytest.raises(TypeError, match=f"the machine's `{name}`"):
        simulate()
