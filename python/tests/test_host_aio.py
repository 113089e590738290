"""Tests of the asyncio version of the host, `aio.Host`."""

import asyncio
import functools
import gc
import threading
import time
import weakref
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import Gated, Jobs, free_addresses

import raftcore as raft
from raftcore import aio


def run(test):
    """Run a test in an event loop, for a minute at most."""

    @functools.wraps(test)
    def runner(**arguments):
        async def bounded():
            async with asyncio.timeout(60):
                await test(**arguments)

        asyncio.run(bounded(), debug=False)

    return runner


def host(path, id=1, members=None, **options):
    members = members or {1: "127.0.0.1:0"}
    options.setdefault("timeout", 50)
    return aio.Host(path / str(id), id=id, members=members, election_timeout=0.5, **options)


@run
async def test_three_hosts_in_one_event_loop_serve_calls(tmp_path):
    addresses = free_addresses(3)
    hosts = [host(tmp_path, i, addresses, timeout=30) for i in addresses]
    async with hosts[0], hosts[1], hosts[2]:
        groups = await asyncio.gather(*(host.group(Jobs()) for host in hosts))
        answers = await asyncio.gather(*(groups[i % 3].propose(i) for i in range(300)))
        assert sorted(answers) == list(range(1, 301))
        for group in groups:
            assert await group.read(lambda jobs: len(jobs.jobs)) == 300
        await groups[0].transfer_leadership(2)
        # Repeat the transfer until host 2's status shows it as the leader. The status can be one
        # tick out of date, and on a busy machine another election can undo the transfer.
        while not groups[1].status().is_leader:
            await asyncio.sleep(0.01)
            await groups[0].transfer_leadership(2)


@run
async def test_errors_and_rejections_are_raised(tmp_path):
    async with host(tmp_path) as alone:
        group = await alone.group(Jobs())
        with pytest.raises(raft.Rejected, match="no space"):
            await group.propose("refuse")
        with pytest.raises(TypeError):
            await group.propose(object())
        with pytest.raises(IndexError):
            await group.read(lambda jobs: jobs.jobs[0])
        with pytest.raises(raft.OutcomeUnknown) as caught:
            await group.propose("fail")
        assert isinstance(caught.value.__cause__, ZeroDivisionError)
    with pytest.raises(raft.StoppedError):
        await group.propose("late")


@pytest.mark.parametrize("kind", [StopIteration, type("Derived", (StopIteration,), {})])
@run
async def test_stop_iteration_raised_in_a_read_does_not_affect_other_calls(tmp_path, kind):
    def stop(jobs):
        raise kind

    async with host(tmp_path) as alone:
        group = await alone.group(Jobs())
        await group.propose("there is a leader")
        was_read = threading.Event()
        functions = [stop, *[lambda jobs: len(jobs.jobs)] * 5, lambda jobs: was_read.set()]
        calls = [asyncio.ensure_future(group.read(function)) for function in functions]
        await asyncio.sleep(0)
        # Block the event loop, so that the results of all calls are delivered in one batch.
        assert was_read.wait(30)
        failed, *others = await asyncio.gather(*calls, return_exceptions=True)
        assert type(failed) is RuntimeError
        assert type(failed.__cause__) is kind
        assert others == [1, 1, 1, 1, 1, None]


@run
async def test_pending_calls_do_not_block_close(tmp_path):
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
    async with host(tmp_path, members=free_addresses(2), timeout=300) as lonely:
        group = await lonely.group(Jobs())
        calls = [group.session(), group.add_member(3, "127.0.0.1:1"), group.remove_member(2)]
        waiting = asyncio.gather(*calls, return_exceptions=True)
        await asyncio.sleep(0)
    assert all("the host is closed" in str(error) for error in await waiting)


@run
async def test_a_cancelled_call_does_not_affect_other_calls(tmp_path):
    async with host(tmp_path) as alone:
        group = await alone.group(gated := Gated())
        await group.propose("there is a leader")
        calls = [asyncio.ensure_future(group.propose("held"))]
        calls += [asyncio.ensure_future(group.propose(i)) for i in range(20)]
        await asyncio.sleep(0.05)
        for call in calls[::2]:
            call.cancel()
        gated.may_return.set()
        results = await asyncio.gather(*calls, return_exceptions=True)
        assert all(isinstance(result, asyncio.CancelledError) for result in results[::2])
        # The cancelled commands were still applied: cancelling only stops the wait.
        assert results[1::2] == list(range(3, 23, 2))
        gated.may_return.clear()
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0.1):
                await group.propose("held")
        gated.may_return.set()
        assert await group.propose("next") == 24


@run
async def test_a_cancelled_start_leaves_the_folder_unlocked(tmp_path):
    async def start():
        async with host(tmp_path):
            await asyncio.sleep(60)

    for delay in (0, 0.001, 0.01, 0.1):
        task = asyncio.ensure_future(start())
        await asyncio.sleep(delay)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        async with host(tmp_path) as alone:
            assert await (await alone.group(Jobs())).propose("a") > 0


@pytest.mark.parametrize("name", ["open", "failing open", "backup", "restore_backup", "close"])
@run
async def test_a_cancelled_call_raises_the_first_cancellation_that_it_got(tmp_path, name):
    """A cancel scope of anyio recognises its own cancellation by the message."""
    async with host(tmp_path / "first") as alone:
        group = await alone.group(Jobs())
        calls = {
            "open": host(tmp_path / "second").__aenter__,
            "failing open": host(tmp_path / "first").__aenter__,
            "backup": lambda: group.backup(tmp_path / "backup"),
            "restore_backup": lambda: aio.restore_backup(
                tmp_path / "missing", tmp_path / "new", id=1, members={1: "127.0.0.1:0"}
            ),
            "close": alone.close,
        }
        task = asyncio.ensure_future(calls[name]())
        for message in ("first", "second"):
            await asyncio.sleep(0)
            task.cancel(message)
        with pytest.raises(asyncio.CancelledError, match="first"):
            await task


@run
async def test_a_command_in_a_session_is_applied_once(tmp_path):
    async with host(tmp_path) as alone:
        group = await alone.group(gated := Gated())
        await group.propose("there is a leader")
        session = await group.session(timeout=4)
        with pytest.raises(raft.OutcomeUnknown) as caught:
            await session.propose("held")
        gated.may_return.set()
        await group.barrier()
        assert await session.repeat(caught.value.number, "held") == 2
        assert await session.propose("next") == 3


@run
async def test_pending_calls_do_not_block_the_event_loop(tmp_path):
    async with host(tmp_path, members={1: "127.0.0.1:0", 2: "127.0.0.1:1"}) as lonely:
        group = await lonely.group(Jobs())
        call = asyncio.ensure_future(group.propose("never"))
        with pytest.raises(raft.NotAccepted):
            await group.propose("nor this", timeout=1)
        # The first proposal must still be pending. That shows that it does not block the event
        # loop: a blocking call would have finished before the second proposal started.
        assert not call.done()
        call.cancel()


class Unwatching(asyncio.SelectorEventLoop):
    """An event loop without `add_reader`, like the default loop on Windows."""

    def add_reader(self, fd, callback, *args):
        raise NotImplementedError

    def remove_reader(self, fd):
        raise NotImplementedError


def test_calls_complete_on_an_event_loop_that_does_not_support_add_reader(tmp_path):
    async def call():
        async with host(tmp_path) as alone:
            group = await alone.group(Jobs())
            return [await group.propose(i) for i in range(10)]

    with asyncio.Runner(loop_factory=Unwatching) as runner:
        assert runner.run(asyncio.wait_for(call(), 30)) == list(range(1, 11))


def test_a_closed_host_keeps_neither_its_loop_nor_its_sockets(tmp_path):
    async def use():
        async with host(tmp_path):
            # The sockets belong to the host's result queue (`_Mailbox`), which also keeps the event
            # loop alive. If the loop is freed, the queue must be gone, and its sockets with it. So
            # it is enough to watch the loop.
            return weakref.ref(asyncio.get_running_loop())

    loop, deadline = asyncio.run(use()), time.monotonic() + 60
    while loop() is not None:
        assert time.monotonic() < deadline
        gc.collect()


def test_a_host_reopened_in_another_loop_serves_calls(tmp_path):
    alone = host(tmp_path, timeout=30)

    async def call():
        async with alone:
            return await (await alone.group(Jobs())).propose("job")

    assert [asyncio.run(asyncio.wait_for(call(), 60)) for _ in range(2)] == [1, 2]


@run
async def test_a_group_whose_opening_was_cancelled_is_returned_by_the_next_call(tmp_path):
    saved, inside, may_return = threading.Event(), threading.Event(), threading.Event()

    class Slow(Jobs):
        def restore(self, state):
            inside.set()
            assert may_return.wait(60)
            super().restore(state)

    def on_event(event):
        if event.kind == "snapshot":
            saved.set()

    async with host(tmp_path, snapshot_entries=1, on_event=on_event) as one:
        await one.group(Jobs())
        assert await asyncio.to_thread(saved.wait, 30)
    async with host(tmp_path, timeout=30) as one:
        opening = asyncio.create_task(one.group(slow := Slow()))
        assert await asyncio.to_thread(inside.wait, 30)
        opening.cancel()
        with pytest.raises(asyncio.CancelledError):
            await opening
        may_return.set()
        with pytest.raises(raft.UsageError, match="pass that same object"):
            await one.group(Jobs())
        group = await one.group(slow)
        assert await group.propose("a") == 1
        with pytest.raises(raft.UsageError, match="already used to open"):
            await one.group(slow)
