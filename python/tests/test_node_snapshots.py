"""Tests of the `snapshot` callback, and of the warnings about snapshots that a program takes."""

import asyncio
import contextlib

import pytest
from test_aio import TICK, Counter, run
from test_bounded import single
from test_durable import run_on_small_disk
from test_node_applying import Members
from test_transport_errors import until

import raftcore as raft
from raftcore import aio
from raftcore import threading as raft_threading
from raftcore._core.node_log import NodeLog

WORDS = [b"%d" % n for n in range(25)]


class Suspending(Counter):
    """A state machine whose callbacks let other tasks run after they have used the state."""

    async def apply(self, entry):
        result = super().apply(entry)
        await asyncio.sleep(0)
        return result

    async def snapshot(self):
        await asyncio.sleep(TICK)
        return super().snapshot()


def with_snapshots(machine, storage=None, **options):
    options = {"snapshot": machine.snapshot, "restore": machine.restore, **options}
    return single(machine.apply, storage, **options)


@pytest.mark.parametrize("machine", [Counter, Suspending])
@pytest.mark.parametrize("is_durable", [False, True])
@run
async def test_late_new_and_restarted_members_apply_each_entry_once(machine, is_durable, tmp_path):
    with contextlib.ExitStack() as stack:
        storages = {
            i: stack.enter_context(raft.DurableStorage(tmp_path / str(i), reserve_bytes=0))
            if is_durable
            else raft.MemoryStorage()
            for i in (1, 2, 3, 4)
        }
        async with Members(machine, storage=storages.get, snapshot_entries=10) as group:
            group.network.isolate(3)
            for word in WORDS:
                await group.leader.propose(word)
            assert storages[1].first_index() > storages[3].last_index() + 1
            group.network.isolate()
            await group.leader.add_learner(4)
            await group.start(4)
            await group.nodes[2].close()
            await group.start(2)
            for i, node in group.nodes.items():
                await node.read_index()
                assert group.machines[i].log == WORDS


@run
async def test_the_log_keeps_half_of_snapshot_entries():
    async with with_snapshots(Counter(), snapshot_entries=10) as node:
        await node.wait_for_leader()
        for word in WORDS:
            await node.propose(word)
        snapshot = node.storage.snapshot()
        assert (snapshot.index, node.storage.first_index()) == (20, 16)
        assert snapshot.data == b",".join(WORDS[:19])


@run
async def test_a_new_member_causes_a_snapshot_only_if_the_log_is_compacted():
    async with with_snapshots(Counter(), snapshot_entries=10) as node:
        await node.wait_for_leader()
        await node.add_learner(2)
        assert node.storage.snapshot().index == 0
        await node.propose_many(WORDS)
        await node.add_learner(3)
        assert node.storage.snapshot().conf_state.learners == (2, 3)


@run
async def test_no_snapshot_gets_a_membership_that_is_ahead_of_the_state():
    change = raft.ConfChange(raft.ConfChangeKind.ADD_LEARNER, 2).encode()
    entries = [raft.Entry(1, i, b"x") for i in (1, 2, 3)]
    entries.append(raft.Entry(1, 4, change, raft.EntryKind.CONF_CHANGE))
    storage = raft.MemoryStorage(
        conf_state=raft.ConfState([1], [2]), hard_state=raft.HardState(1, 1, 4), entries=entries
    )
    config = raft.Config(id=1, membership_index=4, max_committed_bytes_per_ready=1)
    taken = []

    def snapshot():
        taken.append(node.applied)
        return b""

    options = {"snapshot": snapshot, "restore": print, "snapshot_entries": 1}
    async with aio.Node(config, storage=storage, apply=len_of_data, **options) as node:
        await until(lambda: node.applied >= 4)
    assert taken[0] == 4


def len_of_data(entry):
    return len(entry.data)


@pytest.mark.parametrize("fault", [lambda: 1 / 0, lambda: "text", lambda: None])
@run
async def test_a_failed_snapshot_is_logged_and_taken_again_later(fault, caplog):
    machine = Counter()
    calls = iter([fault, machine.snapshot])

    def snapshot():
        return next(calls)()

    async with with_snapshots(machine, snapshot=snapshot, snapshot_entries=20) as node:
        await node.wait_for_leader()
        await node.propose_many(WORDS)
        assert await node.propose(b"goes on") == 26
        assert (caplog.text.count("`snapshot` failed"), node.storage.first_index()) == (1, 1)
        await until(lambda: node.storage.first_index() > 1)


@run
async def test_large_entries_cause_a_snapshot_sooner():
    async with with_snapshots(Counter(), snapshot_entries=100) as node:
        await node.wait_for_leader()
        for _ in range(40):
            await node.propose(bytes(40_000))
        assert node.storage.last_index() - node.storage.first_index() < 20


@run
async def test_the_pause_after_a_failed_snapshot_ends_when_the_disk_has_space(monkeypatch):
    def snapshot():
        if NodeLog.is_space_short:
            failed.set()
            raise OSError("no space")
        return b""

    failed = asyncio.Event()
    async with with_snapshots(Counter(), snapshot=snapshot, snapshot_entries=10) as node:
        await node.wait_for_leader()
        await node.propose(b"x")
        monkeypatch.setattr(NodeLog, "is_space_short", True)
        await failed.wait()
        monkeypatch.setattr(NodeLog, "is_space_short", False)
        await node.propose_many(WORDS)
        assert node.storage.snapshot().index == node.applied


def test_a_thread_based_node_takes_snapshots():
    storage, options = raft.MemoryStorage(voters=[1]), {"kind": raft_threading.Node}
    for start in (1, 2):
        with with_snapshots(machine := Counter(), storage, snapshot_entries=4, **options) as node:
            node.wait_for_leader(20)
            for word in WORDS:
                node.propose(word).result(20)
        assert machine.log == WORDS * start
        assert storage.last_index() - storage.first_index() < 6


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ({"restore": None}, "also needs `apply` and `restore`"),
        ({"snapshot_entries": 0}, "must be above zero"),
        ({"snapshot": b"state"}, "must be a function"),
    ],
)
def test_impossible_snapshot_options_are_refused(options, error):
    with pytest.raises((ValueError, TypeError), match=error):
        with_snapshots(Counter(), **options)


# Snapshots that the program takes itself.


@pytest.mark.parametrize("is_exact", [False, True])
@run
async def test_compact_inside_apply_warns_once_unless_its_index_is_exact(is_exact, caplog):
    def apply(entry):
        node.compact(entry.index if is_exact else node.applied, b"state")

    async with single(apply) as node:
        await node.wait_for_leader()
        await node.propose_many([b"a", b"b"])
    assert caplog.text.count("a `snapshot` callback instead of calling `compact`") == (not is_exact)


@run
async def test_the_state_matches_the_applied_index_when_a_proposal_returns():
    async def write(delay):
        for _ in range(delay):
            await asyncio.sleep(0)
        await node.propose(b"x")
        return node.applied - len(machine.log)

    machine = Suspending()
    async with single(machine.apply) as node:
        await node.wait_for_leader()
        assert set(await asyncio.gather(*(write(n // 3) for n in range(30)))) == {1}


def test_compact_refuses_an_entry_that_apply_has_not_got():
    def apply(entry):
        if entry.data == b"first":
            with pytest.raises(raft.UsageError, match=r"entry 3 is not applied.*which is 1"):
                node.compact(node.storage.last_index(), b"first")
            return node.compact(entry.index, b"first").index

    with single(apply, kind=raft_threading.Node) as node:
        node.wait_for_leader(20)
        assert node.propose_many([b"first", b"second"]).result(20) == [2, None]


def test_compact_ahead_of_the_replay_is_refused_until_the_state_names_its_index():
    def apply(entry):
        if entry.index == 1:
            with pytest.raises(raft.UsageError, match=r"entry 3 is not applied.*`Config.applied`"):
                node.compact(3, b"x,x,x")
        return entry.index

    storage = compacted_storage(0)
    node = raft_threading.Node(raft.Config(id=1), storage=storage, apply=apply)
    with node:
        node.wait_for_leader(60)
        assert node.propose(b"x").result(60) == 5
    assert storage.snapshot().index == 2
    with raft_threading.Node(raft.Config(id=1, applied=3), storage=storage, apply=apply) as node:
        assert node.compact(3, b"x,x,x").index == 3


def test_compact_from_another_thread_warns_if_the_node_has_moved_on(caplog):
    with single(kind=raft_threading.Node) as node:
        node.wait_for_leader(20)
        node.propose(b"a").result(20)
        assert node.compact(node.applied, b"a").index == node.storage.first_index() - 1
        assert "`compact`" not in caplog.text
        node.propose_many([b"b", b"c"]).result(20)
        node.compact(node.applied - 1, b"a,b")
        assert "`compact` got index 3" in caplog.text


def compacted_storage(compacted, data=b"x,x"):
    """Return a log of three entries with a snapshot at index 2."""
    entries = [raft.Entry(1, i, b"x") for i in (1, 2, 3)]
    storage = raft.MemoryStorage(voters=[1], hard_state=raft.HardState(1, 1, 3), entries=entries)
    storage.create_snapshot(2, data)
    if compacted:
        storage.compact(compacted)
    return storage


@pytest.mark.parametrize(("compacted", "data"), [(2, b"x,x"), (1, b"x,x"), (1, b"")])
def test_a_start_is_refused_if_the_state_lacks_compacted_entries(compacted, data):
    storage = compacted_storage(compacted, data)
    with pytest.raises(raft.ConfigError, match=r"(?s)its index, 2, as applied.*`restore` callback"):
        raft_threading.Node(raft.Config(id=1), storage=storage, apply=len_of_data).start()


@pytest.mark.parametrize(
    ("compacted", "applied", "restores"), [(0, 0, False), (2, 2, False), (2, 0, True), (1, 0, True)]
)
def test_a_start_with_the_whole_log_or_a_restored_state_applies_each_entry_once(
    compacted, applied, restores
):
    config, machine = raft.Config(id=1, applied=applied), Counter()
    machine.log = [b"x"] * applied
    options = {"apply": machine.apply, "restore": machine.restore if restores else None}
    storage = compacted_storage(compacted)
    with raft_threading.Node(config, storage=storage, tick_seconds=TICK, **options) as node:
        node.wait_for_leader(60)
        assert node.propose(b"x").result(60) == 4


@pytest.mark.parametrize("is_durable", [False, True])
def test_a_first_start_from_a_snapshot_without_data_needs_no_restore(is_durable, tmp_path):
    snapshot = raft.Snapshot(1, 1, raft.ConfState([1]), b"")
    with raft.DurableStorage(tmp_path, reserve_bytes=0) as durable:
        storage = durable if is_durable else raft.MemoryStorage()
        storage.apply_snapshot(snapshot)
        for count in (1, 2):
            options = {"storage": storage, "apply": Counter().apply, "tick_seconds": TICK}
            with raft_threading.Node(raft.Config(id=1), **options) as node:
                node.wait_for_leader(60)
                assert node.propose(b"x").result(60) == count


# A full disk.

FULL = """
import asyncio, contextlib, sys
import raftcore
from raftcore.aio import Node

async def main():
    sizes = {"segment_bytes": 32_768, "reserve_bytes": 65_536}
    storage = raftcore.DurableStorage(sys.argv[1] + "/log", voters=[1], **sizes)
    callbacks = {"apply": lambda entry: None, "snapshot": lambda: b"", "restore": print}
    node = Node(raftcore.Config(id=1), storage=storage, tick_seconds=0.002, **callbacks)
    async with node, asyncio.timeout(60):
        await node.wait_for_leader()
        written = 0
        while written < 1_000_000:
            try:
                await node.propose(bytes(4000))
                written += 4000
            except raftcore.FolderError:
                await asyncio.sleep(0.01)

asyncio.run(main())
"""


def test_a_full_disk_causes_a_snapshot_that_frees_space(tmp_path):
    run_on_small_disk(FULL, tmp_path)
