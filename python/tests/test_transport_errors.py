"""Tests that an exception from a transport drops the message and logs a warning, but does not stop
the node."""

import asyncio
import queue

import pytest
from test_aio import TICK, Cluster, Counter, run

import raftcore as raft
from raftcore import aio
from raftcore import threading as raft_threading


async def until(condition):
    while not condition():  # noqa: ASYNC110
        await asyncio.sleep(TICK)


def warnings(caplog):
    return [record for record in caplog.records if "the transport raised" in record.getMessage()]


class Failing:
    """A transport that raises an exception when it sends to a member listed in `broken`."""

    def __init__(self, inner, error):
        self.inner, self.error = inner, error
        self.broken, self.failures = set(), 0

    def send(self, to, messages):
        if to in self.broken:
            self.failures += 1
            raise self.error(to)
        self.inner.send(to, messages)


class FailsForFirstSnapshot(Failing):
    def send(self, to, messages):
        if any(raft.Message.decode(data).snapshot for data in messages):
            self.fail_once(to)
        self.inner.send(to, messages)

    def fail_once(self, to):
        if self.failures == 0:
            self.failures += 1
            raise self.error(to)


class FailsForFirstStream(FailsForFirstSnapshot):
    def send_snapshot(self, to, message):
        self.fail_once(to)
        self.inner.send(to, [message.encode()])


class FailingCluster(Cluster):
    """A cluster with timeouts so long that no new election or timed snapshot retry happens during a
    test."""

    def __init__(self, transport=Failing, error=KeyError):
        self.transports = {}
        self.wrap = lambda inner: transport(inner, error)
        super().__init__()

    def make(self, i):
        self.transports[i] = self.wrap(self.network.transport(i))
        node = aio.Node(
            raft.Config(id=i, election_timeout_ticks=10_000, snapshot_timeout_ticks=1_000_000),
            storage=self.storages[i],
            transport=self.transports[i],
            apply=self.machines[i].apply,
            restore=self.machines[i].restore,
            tick_seconds=TICK,
        )
        self.network.join(node)
        return node

    async def roles(self):
        """Return the leader, its transport, and the follower that it sends to first."""
        self.nodes[1].raw().campaign()
        leader = await self.leader()
        await leader.propose(b"first")
        return leader, self.transports[1], 2


@pytest.mark.parametrize("error", [KeyError, OSError, raft.StoppedError, asyncio.CancelledError])
def test_a_member_whose_sends_fail_does_not_block_commits_and_catches_up_later(error):
    @run
    async def main():
        async with FailingCluster(error=error) as cluster:
            leader, transport, follower = await cluster.roles()
            transport.broken = {follower}
            assert await leader.propose(b"second") == 2
            assert transport.failures > 0
            transport.broken = set()
            await until(lambda: cluster.machines[follower].log == [b"first", b"second"])

    main()


def test_warnings_about_repeated_send_errors_are_rate_limited_per_member(caplog):
    @run
    async def main():
        transport = Failing(None, KeyError)
        transport.broken = {2, 3}
        storage = raft.MemoryStorage(conf_state=raft.ConfState([1], learners=[2, 3]))
        config = raft.Config(id=1, election_timeout_ticks=3)
        async with aio.Node(
            config, storage=storage, transport=transport, apply=print, tick_seconds=0.001
        ) as node:
            # `status` raises if the node has stopped.
            await until(lambda: node.status() and len(warnings(caplog)) >= 4)
        assert transport.failures > 100

    main()
    assert [record.args[1] for record in warnings(caplog)[:4]] == [2, 3, 2, 3]
    assert {(r.levelname, r.exc_info[0]) for r in warnings(caplog)} == {("WARNING", KeyError)}


@pytest.mark.parametrize("transport", [FailsForFirstSnapshot, FailsForFirstStream])
def test_the_leader_retries_a_snapshot_whose_send_raised(transport, caplog):
    @run
    async def main():
        async with FailingCluster(transport, OSError) as cluster:
            leader, _, follower = await cluster.roles()
            cluster.network.isolate(follower)
            await leader.propose(b"second")
            leader.compact(leader.applied, b"from,snapshot")
            cluster.network.isolate()
            log = [b"from", b"snapshot"]
            await until(lambda: leader.status() and cluster.machines[follower].log == log)

    main()
    assert len(warnings(caplog)) == 1


def test_the_threading_node_keeps_running_when_send_raises(caplog):
    class Unknown:
        asked = queue.SimpleQueue()

        def send(self, to, messages):
            self.asked.put(to)
            raise KeyError(to)

    storage = raft.MemoryStorage(voters=[1])
    with raft_threading.Node(
        raft.Config(id=1),
        storage=storage,
        transport=Unknown(),
        apply=Counter().apply,
        tick_seconds=TICK,
    ) as node:
        node.wait_for_leader(timeout=20)
        node.add_learner(2).result(20)
        assert Unknown.asked.get(timeout=20) == 2
        assert node.propose(b"after").result(20) == 1
    assert warnings(caplog)
