"""Tests of restarting a node on state that the application has stored itself, and of recovery from
a lost quorum."""

import asyncio

import pytest
from conftest import Group

import raftcore as raft
from raftcore import aio
from raftcore import threading as raft_threading


def survivor_storage():
    """Return the storage of one member of a three-member group. The member has applied an entry."""
    group = Group()
    group.elect().propose(b"before")
    group.settle()
    storage = group.storages[2]
    group.nodes[2].close()
    return storage


def test_recover_lost_quorum_makes_the_node_the_only_member():
    survivor = Group([2], survivor_storage)
    node = survivor.nodes[2]
    node.recover_lost_quorum()
    survivor.settle()
    for _ in range(2 * raft.Config(id=1).election_timeout_ticks):
        node.tick()
        survivor.settle()
    assert node.soft_state().role is raft.Role.LEADER
    assert node.status().conf_state == raft.ConfState([2])
    node.propose(b"after")
    survivor.settle()
    assert survivor.applied[2] == [b"before", b"after"]
    with pytest.raises(raft.UsageError, match="first call"):
        node.recover_lost_quorum()


def test_an_empty_storage_has_no_group_to_recover():
    node = raft.RawNode(raft.Config(id=1), raft.MemoryStorage())
    with pytest.raises(raft.UsageError, match="no members"):
        node.recover_lost_quorum()


def test_the_asyncio_and_threading_nodes_recover_a_lost_quorum_at_start():
    options = {"apply": lambda entry: entry.data, "tick_seconds": 0.01, "recover_lost_quorum": True}

    async def main():
        async with aio.Node(raft.Config(id=2), storage=survivor_storage(), **options) as node:
            assert await node.wait_for_leader() == 2
            return await node.propose(b"after")

    assert asyncio.run(main()) == b"after"
    storage = survivor_storage()
    with raft_threading.Node(raft.Config(id=2), storage=storage, **options) as node:
        assert node.wait_for_leader(20) == 2
        assert node.propose(b"after").result(20) == b"after"


def founder_storage():
    """Return a storage whose stored membership has only member 1, and whose log has a committed
    change that adds member 2."""
    change = raft.ConfChange(raft.ConfChangeKind.ADD_VOTER, 2)
    kind = raft.EntryKind.CONF_CHANGE
    entries = [raft.Entry(1, 1), raft.Entry(1, 2, change.encode(), kind)]
    state = raft.HardState(1, 1, 2)
    return raft.MemoryStorage(voters=[1], hard_state=state, entries=entries)


def test_a_restart_takes_later_membership_changes_from_the_log():
    with pytest.raises(raft.ConfigError, match="store the membership after that entry"):
        raft.RawNode(raft.Config(id=1, applied=2), founder_storage())
    config = raft.Config(id=1, applied=2, membership_index=0)
    node = raft.RawNode(config, founder_storage())
    assert node.status().conf_state.voters == (1, 2)
    assert config.replace(seed=1).membership_index == 0
    with pytest.raises(raft.ConfigError, match="outside"):
        raft.RawNode(config.replace(membership_index=9), founder_storage())


def test_asyncio_and_threading_nodes_restart_with_all_members():
    config = raft.Config(id=1, applied=2, membership_index=0)

    async def main():
        async with aio.Node(config, storage=founder_storage(), apply=len) as node:
            return node.status().conf_state.voters

    assert asyncio.run(main()) == (1, 2)
    with raft_threading.Node(config, storage=founder_storage(), apply=len) as node:
        assert node.status().conf_state.voters == (1, 2)


def test_a_node_warns_if_it_must_rebuild_its_membership_from_the_log(caplog):
    raft.RawNode(raft.Config(id=1, applied=2, membership_index=0), founder_storage())
    assert "took the membership changes at index 2 from the log" in caplog.text


@pytest.fixture(params=["memory", "durable"])
def before_change(request, tmp_path):
    """A storage whose stored membership has only member 1. Its log has a committed entry at index 2
    that adds member 2."""
    if request.param == "memory":
        yield founder_storage()
        return
    with raft.DurableStorage(tmp_path / "log", voters=[1]) as storage:
        node = raft.RawNode(raft.Config(id=1), storage)
        change = raft.ConfChange(raft.ConfChangeKind.ADD_VOTER, 2)
        for call in (node.campaign, lambda: node.propose_conf_change(change)):
            call()
            while ready := node.ready():
                storage.persist(ready)
                node.advance(ready)
        node.close()
        yield storage


def test_taking_a_snapshot_warns_of_an_unapplied_membership_change(before_change, caplog):
    is_durable = isinstance(before_change, raft.DurableStorage)
    voters, verb = ((1,), "leaves out") if is_durable else ((1, 2), "took")
    assert before_change.create_snapshot(2, b"state").conf_state.voters == voters
    assert f"the snapshot at index 2 {verb} membership changes" in caplog.text


def add_learners(storage, *, stores):
    """Add the learners 2 and 3 at log indexes 2 and 3. Also commit the addition of learner 4, but
    do not apply it."""
    node = raft.RawNode(raft.Config(id=1), storage)
    node.campaign()
    for learner in (None, 2, 3, 4):
        if learner is not None:
            node.propose_conf_change(raft.ConfChange(raft.ConfChangeKind.ADD_LEARNER, learner))
        while ready := node.ready():
            storage.persist(ready)
            for entry in ready.committed:
                if learner in (2, 3):
                    node.apply_conf_change(entry)
            node.advance(ready)
    if stores:
        index = [4] if isinstance(storage, raft.DurableStorage) else []
        storage.set_conf_state(node.status().conf_state, *index)
    node.close()


@pytest.mark.parametrize("stores", [False, True])
def test_a_durable_snapshot_has_the_nodes_membership_at_its_index(tmp_path, caplog, stores):
    with raft.DurableStorage(tmp_path / "log", voters=[1]) as storage:
        add_learners(storage, stores=stores)
        made = [storage.create_snapshot(index, b"").conf_state.learners for index in (1, 2, 3)]
        assert (made, "the snapshot" in caplog.text) == ([(), (2,), (2, 3)], False)
        assert storage.create_snapshot(4, b"").conf_state.learners == (2, 3)
        assert ("leaves out" in caplog.text) is not stores


def test_creating_a_snapshot_warns_if_the_membership_changed_after_its_index(tmp_path, caplog):
    with raft.DurableStorage(tmp_path / "log", voters=[1]) as storage:
        add_learners(storage, stores=True)
    memory = raft.MemoryStorage(voters=[1])
    add_learners(memory, stores=True)
    with raft.DurableStorage(tmp_path / "log") as reopened:
        for storage in (memory, reopened):
            caplog.clear()
            storage.create_snapshot(2, b"")
            assert "may contain the later change" in caplog.text


def test_an_older_snapshot_does_not_roll_back_the_membership_on_restart():
    storage = raft.MemoryStorage(voters=[1])
    add_learners(storage, stores=True)
    storage.create_snapshot(1, b"", raft.ConfState([1]))
    node = raft.RawNode(raft.Config(id=1, applied=4, membership_index=4), storage)
    assert node.status().conf_state.learners == (2, 3)


def test_compact_stores_the_membership_as_of_the_given_index(caplog):
    storage = raft.MemoryStorage(voters=[1])
    add_learners(storage, stores=True)
    config = raft.Config(id=1, applied=4, membership_index=4)

    async def main():
        async with aio.Node(config, storage=storage, apply=len, tick_seconds=0.01) as node:
            await node.wait_for_leader()
            await node.add_learner(5)
            node.compact(1, b"")
            assert "may contain a later membership change" in caplog.text
            return [node.compact(i, b"").conf_state.learners for i in (4, node.applied)]

    assert asyncio.run(main()) == [(2, 3), (2, 3, 5)]


def test_a_snapshot_omits_a_membership_change_that_the_application_declined(before_change, caplog):
    index = [2] if isinstance(before_change, raft.DurableStorage) else []
    node = raft.RawNode(raft.Config(id=1), before_change)
    node.advance(node.ready())
    before_change.set_conf_state(node.status().conf_state, *index)
    node.close()
    assert before_change.create_snapshot(2, b"state").conf_state.voters == (1,)
    assert "from the log" not in caplog.text


def test_a_snapshot_includes_a_membership_change_that_was_applied_but_not_stored(caplog):
    storage = founder_storage()
    node = raft.RawNode(raft.Config(id=1), storage)
    ready = node.ready()
    storage.set_conf_state(node.status().conf_state)
    node.apply_conf_change(ready.committed[1])
    assert storage.create_snapshot(2, b"state").conf_state.voters == (1, 2)
    assert "from the log" in caplog.text
