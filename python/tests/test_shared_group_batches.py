"""Many calls of `aio.connect` on one socket: each has its own outcome, and that outcome is true."""

import asyncio
import os
import random
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import make_dataclass
from decimal import Decimal
from types import SimpleNamespace

import pytest
from conftest import free_addresses, processes
from test_shared_group import (
    CODEC,
    PAUSED_OWNER,
    Machine,
    Pay,
    count_calls,
    host_at,
    sharing,
    wait_for_calls,
)

import raftcore as raft
from raftcore import NotAccepted, OutcomeUnknown, aio
from raftcore._host.sharing import calls, channel, links, owner, sockets, wire
from raftcore.codecs import MsgspecCodec


def run(path, main, codec=CODEC):
    async def connected():
        async with aio.connect(path, codec=codec, timeout=120) as client:
            return await main(client)

    return asyncio.run(connected())


async def outcomes(awaitables):
    """Each result, or the class of its exception."""
    ended = await asyncio.gather(*awaitables, return_exceptions=True)
    return [type(it) if isinstance(it, BaseException) else it for it in ended]


def test_many_calls_take_one_socket_and_no_thread(socket_path):
    async def main(client):
        await client.propose("first")
        threads = set(threading.enumerate())
        writes = outcomes(map(client.propose, ["held", *range(999)]))
        writes = asyncio.create_task(writes)
        while count_calls(handle) < 256:  # noqa: ASYNC110 - the owner has no event for it
            await asyncio.sleep(0.01)
        assert (handle._site.links, count_calls(handle)) == (1, 256)
        assert set(threading.enumerate()) <= threads
        machine.may_return.set()
        assert await writes == ["held", *range(999)]

    machine = Machine()
    with host_at(socket_path) as host, raft.share(host.group(machine), socket_path) as handle:
        run(socket_path, main)


def test_error_of_one_call_fails_only_that_call(socket_path):
    class Unprintable(Exception):
        def __str__(self):
            raise SystemExit

    class Failing(Machine):
        def unprintable(self):
            raise Unprintable

        def unsendable(self):
            raise NotAccepted("no", (object(),))

        def odd(self):
            return object()

    class Id(bytes):
        pass

    unknown, pay = make_dataclass("Unknown", []), Pay(Decimal(1))

    async def main(client):
        writes = map(client.propose, [1, "odd", unknown(), object(), ["refuse", 1], pay])
        reads = map(client.read, ["unprintable", "unsendable", "odd", "absent"])
        others = client.read("since", 99), client.propose_once(Id(b"id"), 2)
        assert await outcomes([*writes, *reads, *others]) == [
            *(1, TypeError, TypeError, TypeError, raft.Rejected, pay),
            *(RuntimeError, RuntimeError, TypeError, raft.UsageError),
            *([], 2),
        ]

    with sharing(Failing(), socket_path):
        run(socket_path, main, MsgspecCodec(Pay, unknown))


def test_typed_result_of_a_read_is_sent_in_the_short_form(socket_path):
    with sharing(Machine(), socket_path) as group:
        pay = group.propose(Pay(Decimal(1)))
        short = wire.encode_read_result([pay], CODEC)
        assert len(short) < len(wire.encode_value([pay], CODEC))
        assert run(socket_path, lambda it: it.read("since"), CODEC) == [pay]


def test_large_result_needs_no_round_of_the_loop_for_each_buffer(socket_path, monkeypatch):
    class Zeros(Machine):
        def zeros(self, count):
            return bytes(count)

    def on_readable(self, may_wait=True):
        plain(self, may_wait=may_wait)
        half_frames.append(may_wait and self._link.has_half_frame())

    half_frames, plain = [], channel.Channel._on_readable
    monkeypatch.setattr(channel.Channel, "_on_readable", on_readable)
    monkeypatch.setattr(channel, "_FOLLOW_SECONDS", 120)
    with sharing(Zeros(), socket_path):
        assert run(socket_path, lambda it: it.read("zeros", 20 << 20)) == bytes(20 << 20)
    assert not any(half_frames)


def test_command_that_is_sent_late_gets_no_further_time(socket_path, monkeypatch):
    monkeypatch.setattr(calls, "GRACE_SECONDS", 120)

    async def main(client):
        await client.propose("first")
        kept = asyncio.create_task(client.propose("kept"))
        late = asyncio.create_task(client.propose("late", timeout=0.01))
        await asyncio.sleep(0)  # Only the first is sent at once.
        time.sleep(0.01 + wire.GRACE_SECONDS)  # noqa: ASYNC251
        assert await outcomes([kept, late]) == ["kept", NotAccepted]

    with sharing(machine := Machine(), socket_path):
        run(socket_path, main)
    assert machine.jobs == ["first", "kept"]


def test_calls_that_wait_for_an_owner_look_for_it_together(socket_path, monkeypatch):
    async def main(client):
        writes = asyncio.create_task(outcomes(map(client.propose, range(100))))
        with pytest.raises(NotAccepted, match="no answer at"):
            await client.propose("late", timeout=0.4)
        assert len(made) < 150
        with sharing(Machine(), socket_path):
            assert await writes == [*range(100)]

    made, make = [], sockets.new_socket
    monkeypatch.setattr(sockets, "new_socket", lambda: made.append(1) or make())
    run(socket_path, main)


def test_new_socket_needs_one_round_trip_before_its_first_batch(socket_path):
    async def main(client):
        write = asyncio.create_task(client.propose(1))
        await asyncio.sleep(0)
        with listener.accept()[0] as link:
            sent = bytearray(link.recv(999, socket.MSG_DONTWAIT))
        assert wire.take(sent, None) == wire.CLOCK_REQUEST
        assert not sent
        write.cancel()
        await outcomes([write])

    with socket.create_server(str(socket_path), family=socket.AF_UNIX) as listener:
        run(socket_path, main)


def test_large_commands_are_paced_below_the_hosts_limit(socket_path):
    class Sizes(Machine):
        def apply(self, command, at):
            return len(command)

    sizes = [1 << 20, 15_000, 10] * 100
    with sharing(Sizes(), socket_path):
        assert run(socket_path, lambda it: outcomes(it.propose(bytes(n)) for n in sizes)) == sizes


def test_event_loops_of_several_threads_share_a_connection(socket_path):
    def work(start):
        for first in range(start, start + 500, 100):
            values = list(range(first, first + 100))
            assert asyncio.run(outcomes(map(client.propose, values))) == values

    client = aio.connect(socket_path, timeout=120)
    with sharing(Machine(), socket_path), ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(0, 2000, 500)))
        assert len(client._client.links._idle) <= 4
        asyncio.run(client.close())


def test_owner_with_another_clock_gets_single_requests(socket_path, monkeypatch):
    clock = SimpleNamespace(monotonic=lambda: time.monotonic() + 1000)
    for module in ("requests", "peers"):
        monkeypatch.setattr(f"raftcore._host.sharing.{module}.time", clock)
    with sharing(Machine(), socket_path):
        assert run(socket_path, lambda it: outcomes(map(it.propose, range(99)))) == [*range(99)]


def test_call_without_a_turn_is_not_accepted_and_never_applied(socket_path):
    async def main(client):
        writes = asyncio.create_task(outcomes(map(client.propose, ["held", *range(255)])))
        await asyncio.to_thread(wait_for_calls, handle, 256)
        with pytest.raises(NotAccepted, match="earlier calls still wait"):
            await client.propose("late", timeout=0.05)
        machine.may_return.set()
        assert await writes == ["held", *range(255)]
        assert "late" not in await client.read("since")

    machine = Machine()
    with host_at(socket_path) as host, raft.share(host.group(machine), socket_path) as handle:
        run(socket_path, main)


@contextmanager
def pausable_owner(socket_path):
    def pause():
        process.send_signal(signal.SIGSTOP)
        os.waitpid(process.pid, os.WUNTRACED)

    command = (sys.executable, "-c", PAUSED_OWNER, socket_path, free_addresses(1)[1])
    with processes.Process(*command, folder=socket_path.parent) as process:
        yield process, pause


@pytest.mark.parametrize("ending", [OutcomeUnknown, asyncio.CancelledError])
def test_paused_owner_drops_only_the_call_that_was_given_up(socket_path, ending):
    async def main(client):
        await client.propose("first")
        pause()
        kept = asyncio.create_task(client.propose("kept"))
        timeout = 0.1 if ending is OutcomeUnknown else 120
        given_up = asyncio.create_task(client.propose_once("id", "given up", timeout=timeout))
        if ending is asyncio.CancelledError:
            await asyncio.sleep(0.05)
            given_up.cancel()
        assert await outcomes([given_up]) == [ending]
        process.send_signal(signal.SIGCONT)
        await kept

    with pausable_owner(socket_path) as (process, pause):
        run(socket_path, main)
        assert process.ask("close") == "('first', 'kept')"


def test_paused_owner_drops_the_calls_of_a_client_that_has_hung_up(socket_path):
    async def main(client):
        await client.propose("first")
        pause()
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(client.propose("cancelled"), 0.05)

    with pausable_owner(socket_path) as (process, pause):
        run(socket_path, main)
        process.send_signal(signal.SIGCONT)
        assert process.ask("close") == "('first',)"


FORKING_WORKER = """
import asyncio, os, sys, raftcore.aio
client = raftcore.aio.connect(sys.argv[1], timeout=120)
async def main():
    index = await client.propose(0) or await client.index()
    waits = [asyncio.create_task(client.wait_for_newer(index)) for _ in range(9)]
    write, other = (asyncio.create_task(client.propose("held")) for _ in range(2))
    await asyncio.sleep(0.05)
    if (child := os.fork()) == 0:
        write.get_coro().close()  # as when the child collects the parent's tasks
        os._exit(asyncio.run(client.status()).host)
    print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), flush=True)
    print(await write, await other, min(await asyncio.gather(*waits)) > index, flush=True)
asyncio.run(main())
"""


def test_forked_child_leaves_the_calls_in_progress_to_its_parent(socket_path):
    command = (sys.executable, "-c", FORKING_WORKER, socket_path)
    with (
        sharing(machine := Machine(), socket_path),
        processes.Process(*command, folder=socket_path.parent) as worker,
    ):
        assert worker.read_line() == "1"
        machine.may_return.set()
        assert worker.read_line() == "held held True"


WORKER_THAT_KEEPS_ITS_LOOP = """
import asyncio, os, sys, raftcore.aio
client, loop = raftcore.aio.connect(sys.argv[1], timeout=120), asyncio.new_event_loop()
loop.run_until_complete(client.propose(0))
held = loop.create_task(client.propose("held"))
loop.run_until_complete(asyncio.sleep(0))
(inherited,) = client._thread.carrier._channels.values()
if (child := os.fork()) == 0:
    inherited._link.send = inherited._link.receive = lambda *_: os._exit(1)
    loop.create_task(client.propose("of the child"))
    loop.run_until_complete(asyncio.sleep(0.3))
    os._exit(0)
print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), flush=True)
print(loop.run_until_complete(held), flush=True)
"""


def test_forked_child_that_keeps_the_event_loop_leaves_its_socket_alone(socket_path):
    command = (sys.executable, "-c", WORKER_THAT_KEEPS_ITS_LOOP, socket_path)
    with (
        sharing(machine := Machine(), socket_path),
        processes.Process(*command, folder=socket_path.parent) as worker,
    ):
        exit_code = worker.read_line()
        machine.may_return.set()
        assert (exit_code, worker.read_line()) == ("0", "held")


DAEMON = """
import asyncio, os, sys, raftcore.aio
client, loop = raftcore.aio.connect(sys.argv[1], timeout=120), asyncio.new_event_loop()
loop.run_until_complete(client.propose(0))
write = loop.create_task(client.propose(1))
loop.call_soon(loop.stop)
loop.run_forever()
if os.fork():
    os._exit(0)
loop.run_until_complete(asyncio.wait([write], timeout=60))
print(write.done() and type(write.exception()).__name__, flush=True)
"""


def test_forked_child_ends_the_calls_of_a_parent_that_has_exited(socket_path):
    command = (sys.executable, "-c", DAEMON, socket_path)
    with sharing(Machine(), socket_path):
        output = subprocess.check_output(command, cwd=socket_path.parent, text=True, timeout=120)
    assert output == "OutcomeUnknown\n"


def test_paused_owner_drops_an_expired_call_without_news_of_its_client(socket_path, monkeypatch):
    monkeypatch.setattr(calls, "GRACE_SECONDS", 120)

    async def main(client):
        await client.propose("first")
        pause()
        kept = asyncio.create_task(client.propose("kept"))
        expired = asyncio.create_task(client.propose("expired", timeout=0.1))
        await asyncio.sleep(0.05)
        # The client is paused too, until the owner has worked again.
        time.sleep(0.1 + wire.GRACE_SECONDS)  # noqa: ASYNC251
        process.send_signal(signal.SIGCONT)
        assert process.ask("close") == "('first', 'kept')"
        assert await outcomes([kept, expired]) == [None, NotAccepted]

    with pausable_owner(socket_path) as (process, pause):
        run(socket_path, main)


def test_owner_that_dies_leaves_only_the_sent_calls_unknown(socket_path):
    async def main(client):
        await client.propose("first")
        pause()
        # The first is sent at once. The batch of the others does not fit into the socket.
        client._client.links._idle[0].socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4096)
        writes = asyncio.create_task(outcomes(map(client.propose, values)))
        await asyncio.sleep(0.05)
        process.kill()
        process.wait()
        with sharing(machine := Machine(), socket_path):
            assert await writes == [OutcomeUnknown, *values[1:]]
        assert sorted(machine.jobs) == values[1:]

    values = [bytes([number]) * 8000 for number in range(99)]
    with pausable_owner(socket_path) as (process, pause):
        run(socket_path, main)


def test_closing_owners_and_cancellations_fail_no_other_call(socket_path, monkeypatch):
    monkeypatch.setattr(owner, "CLOSE_SECONDS", 120)
    monkeypatch.setattr(calls, "GRACE_SECONDS", 120)
    chance, answered, cancelled = random.Random(1), [], set()

    async def write(client, start):
        for number in range(start, start + 10):
            task = asyncio.create_task(client.propose((number, bytes(chance.randrange(9000)))))
            if chance.random() < 0.2:
                await asyncio.sleep(chance.random() / 100)
                task.cancel()
                cancelled.add(number)
                await outcomes([task])
            else:
                assert (await task)[0] == number
                answered.append(number)

    async def main(client):
        await asyncio.gather(*(write(client, start) for start in range(0, 1000, 10)))

    with host_at(socket_path) as host, ThreadPoolExecutor(1) as pool:
        group = host.group(machine := Machine())
        writes = pool.submit(run, socket_path, main)
        while not writes.done():
            with raft.share(group, socket_path):
                goal = len(answered) + 50
                processes.wait_until("answers", lambda n=goal: writes.done() or len(answered) > n)
        writes.result()
    applied = [number for number, _ in machine.jobs]
    assert len(applied) == len(set(applied))
    assert set(applied) - cancelled == set(answered) == set(range(1000)) - cancelled


def test_exception_of_a_signal_handler_after_a_send_repeats_no_command(socket_path, monkeypatch):
    def send_and_raise(link, data):
        monkeypatch.undo()
        link.send(data)
        processes.wait_until("the command", lambda: "twice" in machine.jobs)
        raise TimeoutError

    async def main(client):
        await client.propose("first")
        monkeypatch.setattr(links.Link, "send", send_and_raise)
        assert await outcomes(map(client.propose, ["twice", "next"])) == [TimeoutError, "next"]

    with sharing(machine := Machine(), socket_path):
        run(socket_path, main)
    assert machine.jobs == ["first", "twice", "next"]


def test_blocked_event_loop_finds_the_replies_that_came_in_time(socket_path, monkeypatch):
    async def main(client):
        await client.propose("first")
        write = asyncio.create_task(client.propose(1))
        await asyncio.sleep(0)
        (only,) = client._thread.carrier._channels.values()
        assert only._link.poll(120_000)
        monkeypatch.setattr(calls, "GRACE_SECONDS", -999)
        only._timer.cancel()
        only._on_tick()
        assert await write == 1

    with sharing(Machine(), socket_path):
        run(socket_path, main)
