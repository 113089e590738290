"""The owner's one thread: no client holds up another, and what it keeps for them is bounded."""

import os
import select
import socket
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import pytest
from conftest import processes
from test_shared_group import Machine, count_calls, host_at, wait_for_calls

import raftcore as raft
from raftcore._host.sharing import peers, server, sockets, wire

PROPOSE = ("propose", None, b"command", 120.0)
WAIT = ("wait_for_newer", None, b"", 120.0, 2**60)


def read(name, *arguments):
    return "read", name, wire.encode_value((arguments, {}), None), 120.0


def batch(requests, start=0, abandoned=()):
    return wire.frame((time.monotonic(), dict(enumerate(requests, start)), list(abandoned)))


class Reading(Machine):
    reads = 0

    def zeros(self, count):
        self.reads += 1
        return bytes(count)

    def slow(self):
        self.has_begun.set()
        return self.may_return.wait(120)


class Owner:
    """A shared group with a healthy client, and the means to connect others."""

    def __init__(self, stack, path):
        self._stack, self._path = stack, path
        self.machine = Reading()
        self.group = stack.enter_context(host_at(path)).group(self.machine)
        self.handle = stack.enter_context(raft.share(self.group, path))
        self.client = stack.enter_context(raft.connect(path, timeout=120))
        stack.callback(self.machine.may_return.set)
        self.client.read("since")

    def link(self, data=b""):
        link = self._stack.enter_context(socket.socket(socket.AF_UNIX))
        link.settimeout(120)
        link.connect(str(self._path))
        link.recv(99)
        link.sendall(data)
        return link


@pytest.fixture
def owner(socket_path):
    with ExitStack() as stack:
        yield Owner(stack, socket_path)


def has_ended(link):
    with suppress(ConnectionError):
        link.send(b"")
        return False
    return True


def wait_for_end(link):
    processes.wait_until("the socket's end", lambda: has_ended(link))


def test_one_thread_serves_all_groups_and_blocking_clients(socket_path):
    paths = [socket_path.with_name(name) for name in "ab"]
    with host_at(socket_path) as host, ThreadPoolExecutor(8, "client") as pool:
        group = host.group(machine := Machine())
        before = set(threading.enumerate())
        with ExitStack() as stack:
            handles = [stack.enter_context(raft.share(group, path)) for path in paths]
            clients = [stack.enter_context(raft.connect(path, timeout=120)) for path in paths]
            assert clients[0].read("since") == clients[1].read("since") == []
            writes = [pool.submit(client.propose, "held") for client in clients * 4]
            wait_for_calls(handles[0], 8)
            names = [it.name for it in set(threading.enumerate()) - before]
            machine.may_return.set()
            assert [it for it in names if not it.startswith(("client", "Dummy"))] == [
                "raftcore-share"
            ]
            assert [write.result() for write in writes] == ["held"] * 8
            handles[0].close()
            assert clients[1].propose(1) == 1


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_last_close_frees_the_thread_and_its_descriptors(socket_path):
    def count():
        threads = [it for it in threading.enumerate() if it.name == "raftcore-share"]
        return len(threads), len(os.listdir("/proc/self/fd"))

    with host_at(socket_path) as host:
        group = host.group(Machine())
        group.propose(0)
        handles, before = [], count()[1]
        for _ in range(20):
            with raft.share(group, socket_path) as handle, raft.connect(socket_path) as client:
                client.propose(1, timeout=120)
            handles.append(handle)
        processes.wait_until("the release", lambda: count()[0] == 0 and count()[1] < before + 10)


def test_owner_keeps_the_gil_while_it_sends_and_receives(owner, socket_path, monkeypatch):
    """Beside a busy thread, each call of Python's own methods would hold up all sockets."""

    class Accepted(socket.socket):
        send = recv = recv_into = None

    accept = sockets.accept

    def without_methods(listener):
        link = Accepted(fileno=accept(listener).detach())
        link.setblocking(False)
        return link

    monkeypatch.setattr(sockets, "accept", without_methods)
    with raft.connect(socket_path, timeout=30) as client:
        assert client.propose(1) == 1
        assert client.read("zeros", 1 << 20) == bytes(1 << 20)


def test_slow_read_holds_up_no_other_socket(owner):
    owner.link(wire.frame(read("slow")))
    assert owner.machine.has_begun.wait(120)
    assert owner.client.status().host == 1
    assert count_calls(owner.handle) == 1


def test_stuck_clients_hold_up_no_other_and_get_no_further_calls(owner):
    large = read("zeros", 1 << 20)
    stuck = owner.link(batch([large] * 32))
    owner.link(batch([PROPOSE])[:-1])
    processes.wait_until("the reads", lambda: owner.machine.reads == 32)
    assert select.select([stuck], [], [], 120)[0]
    processes.wait_until("the replies", lambda: count_calls(owner.handle) == 0)
    stuck.sendall(batch([large] * 32, 32))
    assert [owner.client.propose(number) for number in range(3)] == [0, 1, 2]
    assert owner.client.read("since") == [0, 1, 2]
    assert (owner.machine.reads, has_ended(stuck)) == (32, False)
    stuck.sendall(batch([large], 64))
    wait_for_end(stuck)


@pytest.mark.parametrize(("lack", "limit"), [("MAX_HELD_BYTES", 1 << 20), ("MAX_LINKS", 3)])
@pytest.mark.parametrize("is_half_frame", [False, True])
def test_stuck_client_ends_only_if_room_is_short(
    socket_path, monkeypatch, caplog, lack, limit, is_half_frame
):
    monkeypatch.setattr(server, "CHECK_SECONDS", 0.01)
    half = wire.frame(("propose", None, bytes(4 << 20), 120.0))[:-1]
    with ExitStack() as stack:
        owner = Owner(stack, socket_path)
        idle = owner.link()
        stuck = owner.link(half if is_half_frame else wire.frame(read("zeros", 4 << 20)))
        all = owner.handle._server._peers.all
        processes.wait_until("checks", lambda: any(it.silent_checks > 9 for it in all.copy()))
        assert not has_ended(stuck)
        monkeypatch.setattr(server, lack, limit)
        wait_for_end(stuck)
        assert (has_ended(idle), owner.client.propose(1)) == (False, 1)
    assert "neither reads nor writes" in caplog.text


def test_full_owner_still_runs_one_call_of_each_socket(owner, monkeypatch):
    monkeypatch.setattr(peers, "MAX_WEIGHT", 100)
    first = owner.link(batch([WAIT] * 200))
    wait_for_calls(owner.handle, 100)
    second = owner.link(batch([WAIT] * 200))
    wait_for_calls(owner.handle, 101)
    assert owner.client.propose(1) == 1
    assert count_calls(owner.handle) == 101
    first.close(), second.close()
    processes.wait_until("the release", lambda: owner.handle._server._peers.weight == 0)


def test_abandoned_waits_are_cancelled_in_the_host(owner):
    link = owner.link()
    # The host has room for 65,536 waits.
    for start in range(0, 70_000, 1000):
        link.sendall(batch([WAIT] * 1000, start))
        wait_for_calls(owner.handle, 1000)
        link.sendall(batch([], abandoned=range(start, start + 1000)))
        while count_calls(owner.handle):
            owner.client.index()


@pytest.mark.parametrize(
    "data",
    [
        batch([PROPOSE] * 257),
        batch([read("since")] * 33),
        batch([("propose", None, bytes(1 << 20), 120.0)]),
        batch([("propose_once", bytes(1 << 20), b"", 120.0)]),
        batch([WAIT]) * 2,
        wire.frame(WAIT) * 2,
        batch([PROPOSE, ()]),
        batch([PROPOSE, [*PROPOSE]]),
        batch([(*PROPOSE, "index")]),
        batch([(*PROPOSE[:3], "timeout")]),
        batch([(*PROPOSE[:3], 10**400)]),
        batch([], abandoned=[[]]),
        wire.frame((0.0, {None: PROPOSE}, [])),
        wire.frame((0.0, {"number": PROPOSE}, [])),
        (wire.MAX_REQUEST_BYTES + 1).to_bytes(8),
    ],
    ids=range(15),
)
def test_malformed_frame_ends_only_its_own_socket(owner, data, caplog):
    waiting = owner.link(batch([WAIT]))
    wait_for_end(owner.link(data))
    assert (owner.client.read("since"), has_ended(waiting)) == ([], False)
    assert not caplog.text
