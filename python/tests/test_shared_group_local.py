"""The calls of a connection that need no quorum, with a real host."""

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import timedelta
from decimal import Decimal

import pytest
from conftest import free_addresses, processes
from test_shared_group import (
    CODEC,
    Awaited,
    Machine,
    Pay,
    count_calls,
    host_at,
    sharing,
    wait_for_calls,
)

import raftcore as raft
from raftcore import aio
from raftcore._host.native import _decode, _encode
from raftcore._host.sharing import owner, wire


@pytest.fixture(params=["blocking", "asyncio"])
def client(request, socket_path):
    options = {"codec": CODEC, "timeout": 120}
    if request.param == "blocking":
        connection = raft.connect(socket_path, **options)
    else:
        connection = Awaited(aio.connect(socket_path, **options))
    yield connection
    connection.close()


def test_client_reads_its_own_writes(socket_path, client):
    with sharing(Machine(), socket_path) as group:
        value = client.local().propose(Pay(Decimal(1)))
        index = client.index()
        assert index == group.index() == client.wait_for_newer(index - 1) > 0
        assert client.local(index).read("since") == [value]
        with pytest.raises(raft.NotAccepted, match=f"not applied command {index + 1}"):
            client.local(index + 1).read("since", timeout=0.1)
        with pytest.raises(raft.UsageError, match="base class"):
            client.local().read("save")


def test_wait_lasts_until_its_own_timeout(socket_path, client):
    with sharing(Machine(), socket_path):
        began = time.monotonic()
        with pytest.raises(raft.NotAccepted):
            client.wait_for_newer(99, timeout=1.2)
        assert time.monotonic() - began >= 1.2


def test_wait_does_not_keep_its_owner_and_continues_with_the_next(socket_path, client, monkeypatch):
    monkeypatch.setattr(owner, "CLOSE_SECONDS", 999)
    with host_at(socket_path) as host, ThreadPoolExecutor() as pool:
        group = host.group(Machine())
        with raft.share(group, socket_path) as first:
            waiting = pool.submit(client.wait_for_newer, group.barrier())
            wait_for_calls(first, 1)
        assert not waiting.done()
        group.propose("between the owners")
        with raft.share(group, socket_path):
            assert waiting.result() == group.index()


def test_new_owner_without_a_quorum_serves_local_reads_status_and_metrics(socket_path, client):
    members = free_addresses(2)

    def open_host(id):
        return raft.Host(socket_path.parent / str(id), id=id, members=members, timeout=120)

    with open_host(1) as one, open_host(2) as two:
        group, _ = one.group(Machine()), two.group(Machine())
        group.propose("kept")
        index = group.snapshot()
    with open_host(1) as host, raft.share(host.group(Machine()), socket_path, host):
        assert client.local(index).read("since") == client.local().read("since") == ["kept"]
        assert client.index() == index
        status = client.status()
        assert (status.leader, status.is_ready, len(status.members)) == (None, False, 2)
        assert "raftcore_host_term" in client.metrics()
        with pytest.raises(raft.NotAccepted):
            client.read("since", timeout=0.1)


@pytest.mark.parametrize("call", [("propose",), ("propose_once", "id")])
def test_index_covers_own_write_or_fails_until_the_next_owner_has_caught_up(
    socket_path, client, call
):
    members = free_addresses(3)

    def open_group(stack, id):
        host = raft.Host(socket_path.parent / str(id), id=id, members=members, timeout=120)
        return stack.enter_context(host).group(Machine())

    with ExitStack() as stack, ExitStack() as third:
        group, _, lagging = open_group(stack, 1), open_group(stack, 2), open_group(third, 3)
        lagging.barrier()
        third.close()
        with raft.share(group, socket_path):
            getattr(client, call[0])(*call[1:], "mine")
    with ExitStack() as stack, raft.share(open_group(stack, 3), socket_path):
        assert client.local().read("since") == []
        with pytest.raises(raft.NotAccepted):
            client.index(timeout=0.2)
        with ExitStack() as others:
            open_group(others, 1), open_group(others, 2)
            assert client.local(index := client.index()).read("since") == ["mine"]
        assert client.index(timeout=5) == index


def test_index_needs_no_quorum_from_the_owner_that_took_the_write(socket_path, client):
    members = free_addresses(2)
    one, two = (raft.Host(socket_path.parent / str(id), id=id, members=members) for id in members)
    with one, two, raft.share(one.group(Machine()), socket_path):
        two.group(Machine())
        client.propose("mine")
        two.close()
        assert client.local(client.index(timeout=5)).read("since") == ["mine"]


def test_status_and_metrics_need_no_state_machine(socket_path, client):
    with host_at(socket_path) as host, ThreadPoolExecutor() as pool:
        group = host.group(machine := Machine())
        pool.submit(group.propose, "held")
        assert machine.has_begun.wait(120)
        with raft.share(group, socket_path, host=host):
            assert (client.status().host, client.index()) == (1, group.index())
            assert "raftcore_host_term" in client.metrics()
        machine.may_return.set()


def test_status_keeps_every_field_and_ignores_later_ones():
    contact = timedelta(seconds=3, microseconds=7)
    members = [
        raft.MemberStatus(1, 2, "a:1", True, 3, contact, True, True, b"\xc1", "down"),
        raft.MemberStatus(4, 5, "b:1", False),
    ]
    status = raft.GroupStatus(*range(1, 10), members, [4], "why", True, True, 2, 2**64 - 1, [6])
    fields = _decode(_encode(wire.describe_status(status)))
    assert wire.rebuild_status(fields | {"later": 1}) == status


def test_metrics_without_a_host_name_the_cure(socket_path, client):
    with sharing(Machine(), socket_path) as group:
        with pytest.raises(raft.UsageError, match=r"share\(group, path, host\)"):
            client.metrics()
        with pytest.raises(TypeError, match="'host' must be the group's Host, not Group"):
            raft.share(group, socket_path, group)


@pytest.mark.parametrize("name", ["local", "wait_for_newer"])
def test_wrong_indexes_fail_as_in_the_owner(socket_path, client, name):
    with sharing(Machine(), socket_path) as group:
        for index in ("1", 1.0, -1, 2**64):
            with pytest.raises((TypeError, OverflowError)) as direct:
                getattr(group, name)(index)
            with pytest.raises(direct.type) as remote:
                getattr(client, name)(index)
            assert remote.value.args == direct.value.args


def test_waiting_tasks_take_no_turn_from_a_write(socket_path):
    async def main():
        async with host_at(socket_path, aio.Host) as host:
            group = await host.group(Machine())
            index, client = await group.barrier(), aio.connect(socket_path, timeout=120)
            with raft.share(group, socket_path, host) as handle:
                waits = asyncio.gather(*(client.wait_for_newer(index) for _ in range(99)))
                await asyncio.to_thread(wait_for_calls, handle, 99)
                assert "raftcore_host_term" in await client.metrics()
                await client.propose(1)
                assert await waits == [group.index()] * 99
            await client.close()

    asyncio.run(main())


def test_tasks_that_wait_for_a_quorum_take_no_turn_from_a_health_check(socket_path):
    async def main(handle):
        async with aio.connect(socket_path, timeout=120) as client:
            writes = [asyncio.create_task(client.propose(1)) for _ in range(2 * 256)]
            await asyncio.to_thread(wait_for_calls, handle, 256)
            assert (await client.status(timeout=60)).waits_for == (2,)
            assert (handle._site.links, count_calls(handle)) == (2, 256)
            assert not any(write.done() for write in writes)

    with ExitStack() as stack:
        host = raft.Host(socket_path.parent / "data", id=1, members=free_addresses(2))
        group = stack.enter_context(host).group(Machine())
        processes.wait_until("the wait for host 2", lambda: group.status().waits_for)
        handle = stack.enter_context(raft.share(group, socket_path))
        stack.callback(host.close)
        asyncio.run(main(handle))
