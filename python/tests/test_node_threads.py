"""Tests of what `threading.Node` adds to `aio.Node`: its futures and its iterator of events."""

import threading
from concurrent import futures

import pytest
from conftest import watched
from test_bounded import single

import raftcore as raft
from raftcore import aio
from raftcore.threading import Node


class Held:
    """A state machine that blocks the node's thread while it applies the payload "hold"."""

    def __init__(self):
        self.began, self.may_end, self.log = threading.Event(), threading.Event(), []

    def apply(self, entry):
        if entry.data == b"hold":
            self.began.set()
            assert self.may_end.wait(60)
        self.log.append(entry.data)


def test_a_proposal_can_be_cancelled_only_before_it_begins_and_then_has_no_effect():
    machine = Held()
    with single(machine.apply, kind=Node) as node:
        node.wait_for_leader(20)
        begun = node.propose(b"hold")
        assert machine.began.wait(20)
        queued = node.propose(b"cancelled")
        assert (begun.running(), begun.cancel()) == (True, False)
        assert (queued.running(), queued.cancel(), queued.cancel()) == (False, True, True)
        assert futures.wait([begun, queued], 20, futures.FIRST_COMPLETED).done == {queued}
        machine.may_end.set()
        node.propose(b"last").result(20)
    assert machine.log == [b"hold", b"last"]


def test_cancelling_a_waiting_read_wakes_those_who_wait_for_it():
    with single(storage=raft.MemoryStorage(voters=[1, 2]), kind=Node) as node:
        read = node.read_index()
        threading.Timer(0.05, read.cancel).start()
        assert list(futures.as_completed([read], 20)) == [read]
        with pytest.raises(futures.CancelledError):
            read.result()


@pytest.mark.parametrize("lock_of", [lambda node, _: node._calls, lambda _, read: read._condition])
def test_close_returns_if_a_signal_handler_has_interrupted_a_lock_holder(lock_of):
    with single(storage=raft.MemoryStorage(voters=[1, 2]), kind=Node) as node:
        read = node.read_index()
        with lock_of(node, read):
            node.close()
        assert isinstance(read.exception(60), raft.StoppedError)
    assert not node._thread.is_alive()


def test_close_that_gives_up_names_a_signal_handler_as_a_cause(monkeypatch):
    machine = Held()
    with single(machine.apply, kind=Node) as node:
        node.wait_for_leader(20)
        node.propose(b"hold")
        assert machine.began.wait(20)
        with monkeypatch.context() as patch, pytest.raises(raft.StoppedError, match="signal"):
            patch.setattr("raftcore.threading._JOIN_SECONDS", 0)
            node.close()
        machine.may_end.set()


def test_closing_completes_every_future():
    with single(storage=raft.MemoryStorage(voters=[1, 2]), kind=Node) as node:
        reads = [node.read_index() for _ in range(100)]
        assert all(read.cancel() for read in reads[::2])
    assert not futures.wait(reads, 20).not_done
    assert all(isinstance(read.exception(), raft.StoppedError) for read in reads[1::2])


def test_a_founder_sees_every_member_also_after_a_restart():
    storage = raft.MemoryStorage()
    for is_first in (True, False):
        node = single(storage=storage, kind=Node)
        events = node.events()
        with node:
            if is_first:
                node.raw().bootstrap([raft.Peer(1, b"first")])
                node.wake()
            node.read_index().result(20)
            if is_first:
                node.add_learner(2, b"second").result(20)
        changes = [it for it in events if isinstance(it, aio.MembersChanged)]
        assert [it.change.context for it in changes] == [b"first", b"second"]
        with pytest.raises(raft.StoppedError):
            node.events()


def test_the_events_end_when_the_node_fails():
    node = single(lambda entry: 1 / 0, kind=Node)
    events = node.events()
    with pytest.raises(raft.StoppedError, match="ZeroDivisionError"), node:
        node.wait_for_leader(20)
        node.propose(b"x")
        assert aio.LeaderChanged(1, 1) in watched(lambda: list(events))
