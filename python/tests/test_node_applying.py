"""Tests that Raft goes on while the callbacks of a node wait, and that their backlog is bounded."""

import asyncio
import contextlib
import contextvars
import queue
import threading
import time

import pytest
from test_aio import TICK, Counter, run
from test_bounded import single, ticks
from test_transport_errors import until

import raftcore as raft
from raftcore import Message, aio
from raftcore._core import applier
from raftcore._core.node_log import NodeLog
from raftcore.threading import Node as ThreadedNode

# Long enough for a busy test machine.
ELECTION_TICKS = 50


class Gated(Counter):
    """A state machine whose `apply` waits while `gate` is clear."""

    def __init__(self):
        super().__init__()
        self.gate = asyncio.Event()
        self.gate.set()

    async def apply(self, entry):
        await self.gate.wait()
        return super().apply(entry)


class Members:
    """Three founders on a local network. Member 1 leads."""

    def __init__(self, machine=Gated, config=None, storage=None, **options):
        self.network, self.stack = aio.LocalNetwork(), contextlib.AsyncExitStack()
        self.machine, self.config, self.options = machine, config or {}, options
        self.storage = storage or (lambda i: raft.MemoryStorage())
        self.machines, self.nodes = {}, {}

    async def start(self, i):
        machine = self.machines[i] = self.machine()
        node = self.nodes[i] = aio.Node(
            raft.Config(id=i, election_timeout_ticks=ELECTION_TICKS, **self.config),
            storage=self.storage(i),
            transport=self.network.transport(i),
            apply=machine.apply,
            snapshot=machine.snapshot,
            restore=machine.restore,
            tick_seconds=TICK,
            **self.options,
        )
        self.network.join(await self.stack.enter_async_context(node))
        return node

    async def __aenter__(self):
        self.network.isolate(1, 2, 3)
        for i in (1, 2, 3):
            (await self.start(i)).raw().bootstrap(raft.Peer(n) for n in (1, 2, 3))
        self.network.isolate()
        self.leader = self.nodes[1]
        await until(lambda: self.leader.applied >= 3)
        self.leader.raw().campaign()
        await self.leader.read_index()
        await self.nodes[self.leader.leader].transfer_leader(1)
        await self.leader.read_index()
        return self

    async def __aexit__(self, *error):
        await self.stack.__aexit__(*error)

    def terms(self):
        return {node.status().term for node in self.nodes.values()}


@run
async def test_the_leader_stays_and_entries_commit_while_apply_waits_on_every_member():
    async with Members() as group:
        leader, term = group.leader, group.leader.status().term
        for machine in group.machines.values():
            machine.gate.clear()
        first = asyncio.ensure_future(leader.propose(b"first"))
        await ticks(leader, 3 * ELECTION_TICKS)
        second = asyncio.ensure_future(leader.propose(b"second"))
        await until(lambda: leader.status().commit == leader.applied + 2)
        assert group.terms() == {term}
        for machine in group.machines.values():
            machine.gate.set()
        assert [await first, await second] == [1, 2]


@run
async def test_the_leader_stays_during_many_calls_of_a_blocking_apply():
    class Blocking(Counter):
        def apply(self, entry):
            time.sleep(TICK / 2)
            return super().apply(entry)

    async with Members(Blocking) as group:
        term, before = group.leader.status().term, group.leader._ticks
        await group.leader.propose_many([b"x"] * 100)
        assert group.leader._ticks - before > 20
        assert group.terms() == {term}


@run
async def test_one_call_that_blocks_for_an_election_timeout_is_reported_once(caplog):
    async with single(lambda entry: time.sleep(12 * TICK)) as node:
        await node.wait_for_leader()
        await node.propose_many([b"x", b"y"])
    assert caplog.text.count("`apply` blocked the node") == 1


@run
async def test_a_member_whose_apply_waits_stops_taking_entries_and_delays_nobody():
    config = {"max_committed_bytes_per_ready": 1000, "max_inflight_messages": 4}
    async with Members(config=config) as group:
        slow = group.nodes[3]
        group.machines[3].gate.clear()
        for _ in range(60):
            await group.leader.propose(bytes(100))
        assert slow.status().last_index - slow.applied < 30
        group.machines[3].gate.set()
        await slow.read_index()
        assert len(group.machines[3].log) == 60


@run
async def test_writes_do_not_wait_for_the_whole_replay_of_a_member_that_the_majority_needs():
    class Slow(Counter):
        async def apply(self, entry):
            await asyncio.sleep(TICK)
            return super().apply(entry)

    storages = {i: raft.MemoryStorage() for i in (1, 2, 3)}
    config = {"max_committed_bytes_per_ready": 1000}
    async with Members(config=config, storage=storages.get) as group:
        await group.leader.propose_many([bytes(100)] * 1000)
        await group.nodes[2].read_index()
        await group.nodes[2].close()
        group.machine = Slow
        await group.start(2)
        group.network.isolate(3)
        for _ in range(3):
            await group.leader.propose(b"x")
        assert len(group.machines[2].log) < 500


@run
async def test_a_committed_proposal_gets_its_result_after_the_leadership_has_moved():
    async with Members() as group:
        leader = group.leader
        group.machines[1].gate.clear()
        proposal = asyncio.ensure_future(leader.propose(b"x"))
        await until(lambda: leader.status().commit > leader.applied)
        await leader.transfer_leader(2)
        await group.nodes[2].propose(b"y")
        group.machines[1].gate.set()
        assert await proposal == 1


@run
async def test_a_snapshot_from_the_leader_replaces_the_entries_that_wait_to_be_applied():
    async with Members(snapshot_entries=4) as group:
        old, machine = group.leader, group.machines[1]
        machine.gate.clear()
        words = [b"%d" % n for n in range(20)]
        proposals = [asyncio.ensure_future(old.propose(word)) for word in words[:3]]
        await until(lambda: old.status().commit == old.applied + 3)
        await old.transfer_leader(2)
        group.network.isolate(1)
        await group.nodes[2].propose_many(words[3:])
        await until(lambda: group.nodes[2].storage.first_index() > old.status().last_index + 1)
        group.network.isolate()
        await until(lambda: old.status().commit == group.nodes[2].applied)
        await ticks(old, 3)
        # The log is replaced only after the running call, which may still use it.
        assert (old.storage.snapshot().index <= old.applied, machine.log) == (True, [])
        machine.gate.set()
        results = await asyncio.gather(*proposals, return_exceptions=True)
        assert [type(it) for it in results] == [int, raft.OutcomeUnknown, raft.OutcomeUnknown]
        await old.read_index()
        assert machine.log == words


def restarted(entries, apply, **config):
    """Return the only voter of a group, with these committed entries in its log."""
    state = raft.HardState(1, 1, len(entries))
    storage = raft.MemoryStorage(voters=[1], hard_state=state, entries=entries)
    return aio.Node(raft.Config(id=1, **config), storage=storage, apply=apply, tick_seconds=TICK)


@run
async def test_waiting_for_a_leader_after_a_restart_includes_the_replay():
    machine = Gated()
    machine.gate.clear()
    async with restarted([raft.Entry(1, 1, b"stored")], machine.apply) as node:
        waiting = asyncio.ensure_future(node.wait_for_leader())
        await until(lambda: node.raw().soft_state().role is raft.Role.LEADER)
        await ticks(node, 2)
        assert not waiting.done()
        machine.gate.set()
        assert (await waiting, machine.log) == (1, [b"stored"])


@run
async def test_a_node_reports_that_it_leads_only_after_the_replay():
    async def state_at_the_event():
        async for event in node.events():
            if isinstance(event, aio.RoleChanged) and event.role is raft.Role.LEADER:
                return list(machine.log)
        return None

    machine = Gated()
    machine.gate.clear()
    async with restarted([raft.Entry(1, 1, b"stored")], machine.apply) as node:
        told = asyncio.ensure_future(state_at_the_event())
        await until(lambda: node.raw().soft_state().role is raft.Role.LEADER)
        late = asyncio.ensure_future(node.wait_for_leader())
        await ticks(node, 2)
        assert (node.is_leader, node.leader, late.done()) == (False, None, False)
        assert (node.status().role, node.status().leader) == (raft.Role.CANDIDATE, None)
        machine.gate.set()
        assert (await told, await late, node.is_leader) == ([b"stored"], 1, True)
        await node.add_learner(2)


@run
async def test_a_node_leads_only_after_it_has_applied_the_entries_beyond_its_stored_commit_index():
    machine = Gated()
    machine.gate.clear()
    entries = [raft.Entry(1, 1, b"acknowledged")]
    storage = raft.MemoryStorage(voters=[1], hard_state=raft.HardState(1, 1, 0), entries=entries)
    node = aio.Node(raft.Config(id=1), storage=storage, apply=machine.apply, tick_seconds=TICK)
    async with node:
        await until(lambda: node.status().commit > 1)
        transfer = asyncio.ensure_future(node.transfer_leader(1))
        await ticks(node, 2)
        assert (node.is_leader, transfer.done()) == (False, False)
        machine.gate.set()
        await transfer
        assert (node.is_leader, machine.log) == (True, [b"acknowledged"])


@run
async def test_apply_sees_that_its_node_leads_during_the_replay():
    async def apply(_):
        in_a_task = await asyncio.ensure_future(node.wait_for_leader())
        seen.append((node.is_leader, node.status().role, await node.wait_for_leader(), in_a_task))

    seen, entries = [], [raft.Entry(1, 1, b"committed by the next leader")]
    storage = raft.MemoryStorage(voters=[1], hard_state=raft.HardState(1, 1, 0), entries=entries)
    async with aio.Node(raft.Config(id=1), storage=storage, apply=apply, tick_seconds=TICK) as node:
        await until(lambda: node.is_leader)
        assert seen == [(True, raft.Role.LEADER, 1, 1)]


def test_a_thread_waits_for_the_replay_although_apply_has_made_a_call_before_it():
    def apply(entry):
        if entry.index == 1:
            node.read_index()
            has_begun.set()
        time.sleep(0.02)

    has_begun, entries = threading.Event(), [raft.Entry(1, i, b"x") for i in range(1, 21)]
    storage = raft.MemoryStorage(voters=[1], hard_state=raft.HardState(1, 1, 0), entries=entries)
    with ThreadedNode(raft.Config(id=1), storage=storage, apply=apply, tick_seconds=TICK) as node:
        assert has_begun.wait(10)
        assert node.wait_for_leader(10) == 1
        assert node.applied >= 20


def test_the_callback_of_a_future_sees_the_context_variables_of_its_caller():
    def apply(_):
        has_callback.wait(10)

    request = contextvars.ContextVar("request", default=None)
    has_callback, seen = threading.Event(), queue.SimpleQueue()
    storage = raft.MemoryStorage(voters=[1])
    with ThreadedNode(raft.Config(id=1), storage=storage, apply=apply, tick_seconds=TICK) as node:
        node.wait_for_leader(10)
        request.set("the caller's")
        node.propose(b"x").add_done_callback(lambda _: seen.put(request.get()))
        has_callback.set()
        assert seen.get(timeout=10) == "the caller's"


@run
async def test_a_node_without_apply_returns_the_members_after_a_change():
    async def drive():
        async for ready in node:
            node.storage.persist(ready)
            for entry in ready.committed:
                if entry.conf_change() is not None:
                    node.raw().apply_conf_change(entry)

    storage = raft.MemoryStorage(voters=[1])
    async with aio.Node(raft.Config(id=1), storage=storage, tick_seconds=TICK) as node:
        driver = asyncio.ensure_future(drive())
        await node.read_index()
        assert (await node.add_learner(2)).learners == (2,)
        driver.cancel()


@run
async def test_leadership_moves_to_a_new_voter_that_applies_the_change_late():
    async with Members() as group:
        joiner = await group.start(4)
        group.machines[4].gate.clear()
        await group.leader.propose(b"x")
        await group.leader.add_voter(4)
        transfer = asyncio.ensure_future(group.leader.transfer_leader(4))
        await until(lambda: joiner.status().commit == group.leader.applied)
        await ticks(joiner, 3)
        group.machines[4].gate.set()
        await transfer


@run
async def test_a_node_that_takes_snapshots_does_not_ask_for_one(caplog):
    class Slow(Counter):
        async def snapshot(self):
            await asyncio.sleep(5 * TICK)
            return super().snapshot()

    async with Members(Slow, snapshot_entries=10) as group:
        await group.leader.propose_many([b"x"] * 30)
        await until(lambda: group.leader.storage.first_index() > 1)
        joiner = await group.start(4)
        await group.leader.add_learner(4)
        await joiner.read_index()
    assert "create a new snapshot" not in caplog.text


class SharedDatabase(Counter):
    """A storage and a state machine that notice when their calls overlap."""

    def __init__(self):
        super().__init__()
        self.is_busy, self.overlaps, self.writes = False, 0, 0

    @contextlib.contextmanager
    def transaction(self):
        self.overlaps += self.is_busy
        self.is_busy = True
        yield
        self.is_busy = False

    def load(self):
        return raft.MemoryStorage(voters=[1])

    def persist(self, ready):
        with self.transaction():
            self.writes += 1
            time.sleep(0.002)

    async def apply(self, entry):
        with self.transaction():
            await asyncio.sleep(0.001 if entry.data == b"slow" else 0)
            return super().apply(entry)

    async def snapshot(self):
        with self.transaction():
            await asyncio.sleep(0.005)
            return super().snapshot()

    def node(self, **options):
        callbacks = {"apply": self.apply, "snapshot": self.snapshot, "restore": self.restore}
        return aio.Node(raft.Config(id=1), storage=self, **callbacks, **options)


@run
async def test_callbacks_never_overlap_the_calls_of_an_own_storage():
    async def client(pause):
        for _ in range(20):
            await asyncio.sleep(pause)
            await node.propose(b"slow")

    database = SharedDatabase()
    async with database.node(tick_seconds=TICK, snapshot_entries=10) as node:
        await node.wait_for_leader()
        await asyncio.gather(*(client(number / 1000) for number in range(4)))
    assert (database.overlaps, len(database.log)) == (0, 80)


@pytest.mark.parametrize("name", ["apply", "snapshot"])
@pytest.mark.parametrize("shares_nothing", [False, True])
@run
async def test_a_callback_holds_up_only_a_sharing_storage_and_warns(caplog, name, shares_nothing):
    async def held(*entry):
        began.set()
        await may_end.wait()
        return b""

    began, may_end, database = asyncio.Event(), asyncio.Event(), SharedDatabase()
    assert isinstance(database, aio.Storage)
    database.shares_nothing = shares_nothing
    setattr(database, name, held)
    async with database.node(tick_seconds=TICK, snapshot_entries=2) as node:
        await node.wait_for_leader()
        node.raw().propose(b"first")
        await began.wait()
        await ticks(node, 30)
        assert "held up" not in caplog.text
        index = node.raw().propose(b"second").index
        await ticks(node, 30)
        if shares_nothing:
            await until(lambda: node.status().commit == index)
        else:
            assert node.status().commit < index
            assert "shares_nothing = True" in caplog.text
        assert caplog.text.count(f"`{name}` has held up") == (0 if shares_nothing else 1)
        may_end.set()
        await until(lambda: node.applied == index)


@run
async def test_a_storage_may_raise_any_error_for_an_unknown_attribute():
    class WithSettings:
        __slots__ = ()

        def load(self):
            return raft.MemoryStorage(voters=[1])

        def persist(self, ready):
            pass

        def __getattr__(self, name):
            raise KeyError(name)

    async with single(lambda entry: entry.data, WithSettings()) as node:
        await node.wait_for_leader()
        assert await node.propose(b"x") == b"x"


@run
async def test_the_warning_of_a_blocking_callback_names_the_cure_for_an_own_storage(caplog):
    async with single(lambda entry: time.sleep(11 * TICK), SharedDatabase()) as node:
        await node.wait_for_leader()
        await node.propose(b"x")
    assert "`apply` blocked" in caplog.text
    assert "shares_nothing = True" in caplog.text


@run
async def test_a_node_without_apply_says_that_it_leads_with_the_ready_that_says_so():
    # After a crash, the last stored entry is not known to be committed.
    entries, state = [raft.Entry(1, 1, b"stored")], raft.HardState(1, 1, 0)
    storage = raft.MemoryStorage(voters=[1], hard_state=state, entries=entries)
    async with aio.Node(raft.Config(id=1), storage=storage, tick_seconds=TICK) as node:
        async for ready in node:
            storage.persist(ready)
            if ready.soft_state is not None and ready.soft_state.role is raft.Role.LEADER:
                break
        assert (node.is_leader, node.leader) == (True, 1)


@run
async def test_steady_writes_to_an_own_storage_let_many_entries_be_applied_between_them():
    database = SharedDatabase()
    async with database.node(tick_seconds=1) as node:
        node.raw().campaign()
        node.wake()
        await node.wait_for_leader()
        batch = asyncio.ensure_future(node.propose_many([b"x"] * 200))
        while not batch.done():
            node.raw().propose(b"y")
            node.wake()
            await asyncio.sleep(0)
    assert database.writes < 50


@run
async def test_ticks_do_not_fail_after_apply_has_compacted_entries_of_its_batch(caplog):
    async def apply(entry):
        node.compact(entry.index, b"")
        await ticks(node, 25)

    async with restarted([raft.Entry(1, 1, b"stored")], apply) as node:
        await node.wait_for_leader()
    assert "a tick failed" not in caplog.text


@run
async def test_a_change_that_a_received_snapshot_has_overtaken_causes_no_event(monkeypatch):
    monkeypatch.setattr(applier, "_SLICE_TICKS", 1e6)
    async with Members() as group:
        leader, node, machine = group.leader, group.nodes[3], group.machines[3]
        machine.gate.clear()
        # Member 3 gets an entry and a change in one batch, and then misses what follows.
        group.network.isolate(3)
        await leader.propose(b"waits")
        await leader.add_learner(4)
        group.network.isolate()
        await until(lambda: node.status().commit == leader.applied)
        group.network.isolate(3)
        await leader.remove(4)
        leader.compact(leader.applied, b"waits")
        step, snapshots, events = node.step, [], node.events()
        event = asyncio.ensure_future(anext(events))
        node.step = lambda data: (snapshots.append if Message.decode(data).snapshot else step)(data)
        group.network.isolate()
        await until(lambda: snapshots)
        # `apply` returns after the core has taken the snapshot, but before the node's next Ready.
        group.network.isolate(3)
        await ticks(node, 2)
        machine.gate.set()
        step(snapshots[0])
        assert isinstance(await event, aio.SnapshotRestored)
        await events.aclose()


@run
async def test_the_status_has_the_applied_index_of_the_state_within_a_batch():
    async with single(lambda entry: (entry.index - 1, node.status().applied)) as node:
        await node.wait_for_leader()
        assert all(before == shown for before, shown in await node.propose_many([b"x"] * 3))


@run
async def test_a_failed_write_ends_a_waiting_apply(monkeypatch):
    persist = NodeLog.persist

    async def failing(log, ready):
        if b"fails" in ready.entries.payloads():
            raise OSError("the disk is gone")
        await persist(log, ready)

    monkeypatch.setattr(NodeLog, "persist", failing)
    began, ended = asyncio.Event(), asyncio.Event()

    async def apply(entry):
        began.set()
        try:
            await asyncio.Future()
        finally:
            ended.set()

    with pytest.raises(raft.StoppedError, match="the disk is gone"):
        async with single(apply) as node:
            await node.wait_for_leader()
            waiting = asyncio.ensure_future(node.propose(b"waits"))
            await began.wait()
            await asyncio.gather(waiting, node.propose(b"fails"), return_exceptions=True)
            await ended.wait()
