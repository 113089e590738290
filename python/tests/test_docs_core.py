"""Tests the guide's example transport, storage and Ready loops in situations that the examples
themselves do not exercise."""

import asyncio
import contextlib
import re
import sqlite3
import textwrap

import pytest
from conftest import free_addresses
from test_aio import TICK, Counter, run
from test_docs import SNIPPETS
from test_transport_errors import until

import raftcore as raft
from raftcore import aio
from raftcore import threading as raft_threading


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def snippet(name):
    return (SNIPPETS / name).read_text()


def execute(code):
    names = {"__name__": "snippet"}
    exec(code, names)
    return names


class TcpGroup:
    """A group whose members use the example tcp_transport.py. A restarted member is given only its
    own address."""

    def __init__(self, *, compacts=False):
        self.snapshot_entries = 1 if compacts else 10_000
        self.guide = execute(snippet("tcp_transport.py"))
        self.addresses = {i: self.guide["address"](text) for i, text in free_addresses(6).items()}
        self.members, self.stacks = {}, {}

    async def __aenter__(self):
        founders = {i: self.addresses[i] for i in (1, 2, 3)}
        for i in founders:
            await self.start(i, founders)
        return self

    async def __aexit__(self, *error):
        await self.stop(*self.members)

    async def start(self, i, founders=None):
        member = self.guide["Member"](i, self.addresses[i], founders, self.snapshot_entries)
        self.stacks[i] = contextlib.AsyncExitStack()
        self.members[i] = await self.stacks[i].enter_async_context(member.running())

    async def stop(self, *ids):
        for i in ids:
            del self.members[i]
            await self.stacks.pop(i).aclose()

    async def on_leader(self, call):
        """Repeat a call until it succeeds on a leader."""
        again = (raft.NotLeader, raft.OutcomeUnknown, raft.ProposalDropped, raft.TransferFailed)
        while True:
            for member in self.members.values():
                with contextlib.suppress(*again, raft.ConfChangeRefused):
                    if member.node.is_leader:
                        return await call(member.node)
            await asyncio.sleep(TICK)

    async def add(self, i):
        context = self.guide["context"](i, self.addresses[i])
        await self.on_leader(lambda node: node.add_learner(i, context))
        await self.start(i)
        await self.members[i].node.read_index()
        await self.on_leader(lambda node: node.add_voter(i))

    async def all_get(self, word):
        await self.on_leader(lambda node: node.propose(word.encode()))
        await until(lambda: all(word in member.words for member in self.members.values()))


@pytest.mark.parametrize("compacts", [False, True], ids=["log", "snapshot"])
def test_members_that_replaced_all_initial_members_reconnect_after_a_restart(compacts):
    @run
    async def main():
        async with TcpGroup(compacts=compacts) as group:
            await group.all_get("founded")
            for i in (4, 5):
                await group.add(i)
            await group.on_leader(lambda node: node.transfer_leader(4))
            for i in (1, 2, 3):
                await group.on_leader(lambda node, i=i: node.remove(i))
                await group.stop(i)
            await group.all_get("replaced")
            assert all((it.storage.first_index() > 1) == compacts for it in group.members.values())
            await group.stop(4, 5)
            for i in (4, 5):
                await group.start(i)
            await group.all_get("restarted")
            for member in group.members.values():
                assert set(member.words) == {"founded", "replaced", "restarted"}
                assert member.node.status().conf_state.voters == (4, 5)

    main()


@run
async def test_restarted_member_catches_up_from_a_leader_added_during_its_downtime():
    async with TcpGroup() as group:
        await group.all_get("founded")
        await group.stop(3)
        await group.add(4)
        await group.on_leader(lambda node: node.transfer_leader(4))
        await group.start(3)
        await group.all_get("returned")


@run
async def test_connections_to_a_removed_member_are_closed():
    async with TcpGroup() as group:
        group.guide["IDLE_SECONDS"] = 0.5
        await group.on_leader(lambda node: node.transfer_leader(1))
        await group.on_leader(lambda node: node.remove(3))
        await group.stop(3)
        await until(lambda: all(3 not in one.transport.queues for one in group.members.values()))
        await group.all_get("removed")


@pytest.mark.parametrize("context", [b"", b"\xff", b"[]", b'{"4": 1}', b'{"x": [1, 2]}'])
def test_membership_change_without_an_address_does_not_stop_the_group(context, caplog):
    @run
    async def main():
        async with TcpGroup() as group:
            await group.on_leader(lambda node: node.add_learner(4, context))
            await group.all_get("added")
            await until(lambda: "messages to 4 are lost" in caplog.text)

    main()


@run
async def test_the_example_transport_refuses_a_frame_above_its_limit():
    async with TcpGroup() as group:
        await group.all_get("founded")
        group.guide["MAX_FRAME_BYTES"] = 1000
        with pytest.raises(ValueError, match="exceeds MAX_FRAME_BYTES"):
            group.members[1].transport.send(2, [bytes(1001)])
        reader, writer = await asyncio.open_connection(*group.addresses[1])
        with contextlib.closing(writer):
            writer.write((1001).to_bytes(4, "big"))
            assert await reader.read() == b""


def test_example_loop_for_many_groups_keeps_working_after_ticks():
    code = snippet("many_groups.py")
    loop = re.search(r"^    while .*?(?=^    assert)", code, re.DOTALL | re.MULTILINE).group()
    tick = textwrap.indent("for node, _ in nodes:\n    node.tick()\n", "    ")
    execute(code + (tick + loop) * 3)


@contextlib.asynccontextmanager
async def on_sqlite(machine, i=1, founders=(1,), network=None, **options):
    """Run a node on the guide's example storage, sqlite_log.py."""
    log = execute(snippet("sqlite_log.py"))["SqliteLog"](f"{i}.sqlite", None)
    node = aio.Node(
        raft.Config(id=i, election_timeout_ticks=100 if network else 10),
        storage=log,
        transport=network and network.transport(i),
        apply=machine.apply,
        restore=machine.restore,
        tick_seconds=TICK,
        **options,
    )
    with contextlib.closing(log.db):
        async with node:
            if node.status().last_index == 0:
                node.raw().bootstrap(raft.Peer(founder) for founder in founders)
            if network:
                network.join(node)
            yield node


def stored_indexes(i):
    with contextlib.closing(sqlite3.connect(f"{i}.sqlite")) as db:
        return [index for (index,) in db.execute("SELECT idx FROM log ORDER BY idx")]


@pytest.mark.parametrize("keep", [0, 2])
def test_compacted_sqlite_log_restarts_from_the_snapshot(keep):
    @run
    async def main():
        async with on_sqlite(Counter()) as node:
            await node.wait_for_leader()
            await node.propose_many([b"a", b"b", b"c"])
            snapshot = node.compact(node.applied, b"A,B,C", keep)
            await node.propose(b"d")
        assert stored_indexes(1) == [snapshot.index + 1]
        async with on_sqlite(machine := Counter()) as node:
            await node.wait_for_leader()
            await node.propose(b"e")
        assert machine.log == [b"A", b"B", b"C", b"d", b"e"]

    main()


@run
async def test_the_snapshot_callback_keeps_the_sqlite_log_short():
    words, machine = [b"%d" % n for n in range(30)], Counter()
    async with on_sqlite(machine, snapshot=machine.snapshot, snapshot_entries=4) as node:
        await node.wait_for_leader()
        for word in words:
            await node.propose(word)
    assert len(stored_indexes(1)) <= 4
    async with on_sqlite(machine := Counter()) as node:
        await node.read_index()
    assert machine.log == words


@run
async def test_a_restart_right_after_a_compaction_loses_no_entries():
    async with on_sqlite(Counter()) as node:
        await node.wait_for_leader()
        await node.propose_many([b"a", b"b"])
        node.compact(node.applied, b"a,b")
    async with on_sqlite(machine := Counter()) as node:
        await node.wait_for_leader()
        await node.propose(b"c")
    assert machine.log == [b"a", b"b", b"c"]


@run
async def test_the_leaders_snapshot_replaces_an_older_one_waiting_to_be_stored():
    network, ids = aio.LocalNetwork(), (1, 2, 3)
    machines = {i: Counter() for i in ids}
    async with contextlib.AsyncExitStack() as stack:
        enter = stack.enter_async_context
        nodes = {i: await enter(on_sqlite(machines[i], i, ids, network)) for i in ids}
        leader = nodes[await nodes[1].wait_for_leader()]
        behind = next(node for node in nodes.values() if node is not leader)
        await leader.propose(b"a")
        await behind.read_index()
        network.isolate(behind.id)
        behind.compact(behind.applied, b"a")
        await leader.propose(b"b")
        leader.compact(leader.applied, b"A,B")
        network.isolate()
        await until(lambda: machines[behind.id].log == [b"A", b"B"])
    async with on_sqlite(machine := Counter(), behind.id):
        assert machine.log == [b"A", b"B"]


def test_the_guides_cluster_of_thread_based_nodes_survives_a_restart():
    ids, nodes = (1, 2, 3), {}

    class Direct:
        def send(self, to, messages):
            for data in messages:
                nodes[to].step(data)

    for start in (1, 2):
        with contextlib.ExitStack() as stack:
            for i in ids:
                config = raft.Config(id=i)
                storage = stack.enter_context(raft.DurableStorage(str(i)))
                if storage.last_index() == 0:
                    with raft.RawNode(config, storage) as founder:
                        founder.bootstrap(raft.Peer(member) for member in ids)
                        storage.persist(founder.ready())
                node = raft_threading.Node(
                    config, storage=storage, transport=Direct(), apply=Counter().apply
                )
                nodes[i] = stack.enter_context(node)
            leader = nodes[nodes[1].wait_for_leader(timeout=60)]
            assert leader.propose(b"once after each start").result(60) == start
            assert leader.status().conf_state.voters == ids
