"""Mistakes in how a program writes its Readies and snapshots, which would lose data."""

import contextlib
import logging

import pytest
from conftest import Group

import raftcore as raft


@pytest.fixture(params=["memory", "durable"])
def new_storage(request, tmp_path):
    with raft.StorageFolder(tmp_path, reserve_bytes=0) as folder:
        if request.param == "memory":
            yield lambda: raft.MemoryStorage(voters=[1])
        else:
            yield lambda: folder.create_group(len(folder.groups()), voters=[1])


@pytest.fixture
def durable(tmp_path):
    with raft.DurableStorage(tmp_path, voters=[1], reserve_bytes=0) as storage:
        yield storage


def with_entry(make):
    group = Group([1], make)
    group.elect().propose(b"entry")
    group.settle()
    return group.nodes[1], group.storages[1], group.readies[1]


@contextlib.contextmanager
def refused(storage, error, text):
    def contents():
        return storage.initial_state(), storage.last_index(), storage.snapshot()

    before = contents()
    with pytest.raises(error, match=text):
        yield
    assert contents() == before


def test_old_ready_is_refused_and_the_last_one_can_be_repeated(new_storage):
    node, storage, readies = with_entry(new_storage)
    for ready in readies[:-1]:
        with refused(storage, raft.ReadyOrderError, "is old"):
            storage.persist(ready)
    storage.persist(readies[-1])
    node.close()
    with refused(storage, raft.ReadyOrderError, "is old"):
        storage.persist(readies[1])


def test_old_ready_is_refused_by_write_and_by_another_handle(durable):
    _, _, readies = with_entry(lambda: durable)
    with refused(durable, raft.ReadyOrderError, "is old"):
        durable.folder.group(durable.id).write(readies[1])


def test_parts_of_an_old_ready_are_refused(durable):
    _node, _, readies = with_entry(lambda: durable)
    with refused(durable, raft.ReadyOrderError, "would take back"):
        durable.append(next(ready.entries for ready in readies if ready.entries))
    with refused(durable, raft.ReadyOrderError, "would take back"):
        durable.set_hard_state(raft.HardState())


def test_refused_start_leaves_the_last_ready_valid(new_storage):
    node, storage, readies = with_entry(new_storage)
    node.close()
    with pytest.raises(raft.ConfigError):
        raft.RawNode(raft.Config(id=1, applied=100), storage)
    storage.persist(readies[-1])


def test_storage_response_of_an_earlier_node_is_refused(new_storage):
    storage, config = new_storage(), raft.Config(id=1, async_storage_writes=True)
    with raft.RawNode(config, storage) as node:
        node.campaign()
        (old,) = node.ready().append.replies
    with raft.RawNode(config, storage) as node:
        node.campaign()
        (new,) = node.ready().append.replies
        with pytest.raises(raft.ReadyOrderError, match="not from this node"):
            node.storage_response(old)
        node.storage_response(new)


def test_ready_of_an_earlier_node_or_another_group_is_refused(new_storage):
    node, storage, readies = with_entry(new_storage)
    node.close()
    with raft.RawNode(raft.Config(id=1), storage):
        for ready in (readies[-1], with_entry(new_storage)[2][-1]):
            with refused(storage, raft.ReadyOrderError, "not from the node"):
                storage.persist(ready)


def test_old_storage_append_is_refused_but_a_queued_one_is_not(new_storage):
    storage = new_storage()
    node = raft.RawNode(raft.Config(id=1, async_storage_writes=True, pre_vote=False), storage)
    node.campaign()
    vote = node.ready().append
    storage.persist(vote)
    for reply in vote.replies:
        node.storage_response(reply)
    queued = [node.ready().append]
    node.propose(b"entry")
    queued.append(node.ready().append)
    node.close()
    for append in queued:
        storage.persist(append)
    assert storage.last_index() == 2
    with refused(storage, raft.ReadyOrderError, "is old"):
        storage.persist(queued[0])


def test_wrapped_storage_accepts_the_readies_of_each_new_node(new_storage):
    class Wrapper:
        def __init__(self, inner):
            self.inner = inner

        def __getattr__(self, name):
            return getattr(self.inner, name)

    wrapper = Wrapper(new_storage())
    first, second = with_entry(lambda: wrapper), with_entry(lambda: wrapper)
    assert second[0].status().commit == 4
    with refused(wrapper, raft.ReadyOrderError, "is old"):
        wrapper.persist(first[2][-1])


def test_advance_needs_the_sync_after_write(durable):
    node, _, _ = with_entry(lambda: durable)
    node.propose(b"next")
    durable.write(ready := node.ready())
    with pytest.raises(raft.ReadyOrderError, match="sync the folder"):
        node.advance(ready)
    assert node.status().commit == 2
    durable.folder.sync()
    node.advance(ready)
    assert node.status().commit == 3


def test_snapshot_at_the_last_index_is_refused_until_it_is_applied(durable):
    node, _, _ = with_entry(lambda: durable)
    node.propose(b"next")
    durable.persist(ready := node.ready())
    with refused(durable, raft.UsageError, "not applied.*last applied entry"):
        durable.create_snapshot(durable.last_index(), b"state")
    node.advance(ready)
    assert node.ready().committed[-1].index == durable.last_index()
    durable.create_snapshot(durable.last_index(), b"state")


def test_restart_on_a_compacted_log_needs_applied(new_storage):
    node, storage, _ = with_entry(new_storage)
    storage.create_snapshot(2, b"state")
    storage.compact(1)
    node.close()
    with pytest.raises(raft.ConfigError, match="pass its index, 2, as applied"):
        raft.RawNode(raft.Config(id=1), storage)
    with raft.RawNode(raft.Config(id=1, applied=2), storage) as node:
        assert node.ready() is None


def test_forgotten_hard_state_is_logged(caplog):
    storage = raft.MemoryStorage(entries=[raft.Entry(1, 1, b"entry")])
    with caplog.at_level(logging.WARNING, "raftcore"):
        raft.RawNode(raft.Config(id=1), storage)
    assert "but no hard state" in caplog.text
