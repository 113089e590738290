"""Tests of host features that tests/host/languages does not cover: state machine timers,
leader-only tasks (`Group.lead`), opening groups, and threads."""

import asyncio
import gc
import inspect
import json
import queue
import shutil
import signal
import threading
import time
import typing
import uuid
import weakref
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial

import pytest
from conftest import Jobs, free_addresses

import raftcore as raft
from raftcore import aio
from raftcore._host.aio import _Options
from raftcore._host.lead import LeaderWork

ALONE = {"id": 1, "members": {1: "127.0.0.1:0"}, "timeout": 30}


@pytest.fixture
def host(tmp_path):
    with raft.Host(tmp_path, **ALONE) as host:
        yield host


def test_blocking_and_asyncio_hosts_declare_the_same_options():
    blocking = inspect.signature(raft.Host).parameters
    assert {"path", *typing.get_type_hints(_Options)} == set(blocking)


def test_blocking_and_asyncio_groups_have_the_same_methods_and_parameters():
    def calls(kind):
        methods = inspect.getmembers(kind, callable)
        return {
            name: list(inspect.signature(it).parameters) for name, it in methods if name[0] != "_"
        }

    assert calls(aio.Group) == calls(raft.Group)
    assert typing.get_origin(raft.Group[Jobs]) is raft.Group


def test_a_status_as_json_has_the_values_of_its_fields(tmp_path):
    with raft.Host(tmp_path, metadata="http://é", **ALONE) as host:
        group = host.group(Jobs())
        group.propose("a")
        status = group.status()
    shown = json.loads(status.to_json())
    assert (shown["term"], shown["is_ready"]) == (status.term, status.is_ready)
    assert [member["address"] for member in shown["members"]] == [status.members[0].address]


def test_a_retried_command_is_recognised_even_if_a_set_in_it_has_another_order(host):
    group, one, other = host.group(Jobs()), {0, 8}, {8, 0} - {0} | {0}
    assert list(one) != list(other)
    assert group.propose_once("id", one) == group.propose_once(b"id", other) == 1


def test_reusing_a_request_id_raises_an_error_marked_as_reuse(host):
    group = host.group(Jobs())
    group.propose_once("id", "a")
    with pytest.raises(raft.UsageError) as reused:
        group.propose_once("id", "b")
    with pytest.raises(raft.UsageError) as empty:
        group.propose_once("", "b")
    assert reused.type is empty.type is raft.UsageError
    assert reused.value.is_request_id_reused and not empty.value.is_request_id_reused


class Alarm(raft.ReplicatedObject):
    def __init__(self, due=None):
        self.due, self.rung = due, []

    @raft.replicated
    def set(self, due):
        self.due = due

    def next_deadline(self):
        return self.due

    def on_deadline(self, at):
        self.rung.append((self.at.index, at.time >= self.due))
        self.set(None)


def test_a_timer_set_in_the_initial_state_fires_without_a_command(host):
    group = host.group(Alarm(-1))
    assert group.wait_for_newer(0) == 1
    assert group.read(lambda alarm: alarm.rung) == [(1, True)]


def test_a_state_machine_timer_fires_once_and_not_early(host):
    group = host.group(alarm := Alarm())
    alarm.set(float("inf"))
    alarm.set(time.time() + 0.0501234)
    group.wait_for_newer(2)
    assert group.read(lambda alarm: alarm.rung) == [(3, True)]


@pytest.mark.parametrize("single_thread", [False, True])
def test_a_replay_calls_next_deadline_after_the_same_commands(tmp_path, single_thread):
    class Recording(Alarm):
        def __init__(self):
            super().__init__(0)
            self.seen = set()

        def next_deadline(self):
            self.seen.add(self.due)

    for commands in range(1, 20), []:
        with raft.Host(tmp_path, single_thread=single_thread, **ALONE) as host:
            group = host.group(alarm := Recording())
            for number in commands:
                alarm.set(number)
            assert group.read(lambda alarm: set(alarm.seen)) == set(range(20))


def test_a_replay_after_a_crash_calls_next_deadline_after_the_same_commands(tmp_path):
    class Recording(Jobs):
        def __init__(self):
            super().__init__()
            self.seen = []

        def next_deadline(self):
            self.seen.append(len(self.jobs))

        def on_deadline(self, at):
            pass

    async def run(folder, *, writes):
        async with aio.Host(tmp_path / folder, **ALONE) as host:
            group = await host.group(machine := Recording())
            session = await group.session()
            once = partial(group.propose_once, "id")
            calls = [group.propose] * 3
            for others in ([session.propose], [once], [once], []) if writes else ():
                await asyncio.gather(*(call("job") for call in calls + others + calls))
            await group.barrier()
            if writes:  # The copy of a running host's folder looks like one after a crash.
                ignored = shutil.ignore_patterns("*.sock")
                shutil.copytree(tmp_path / folder, tmp_path / "crashed", ignore=ignored)
            return machine.seen

    running = asyncio.run(run("running", writes=True))
    assert len(running) < running[-1] == 26
    assert asyncio.run(run("crashed", writes=False)) == running


def test_a_replay_with_timers_is_one_batch_that_fails_as_a_whole(tmp_path):
    class Failing(Alarm):
        def next_deadline(self):
            assert self.due != 1e12 + 5, "on purpose"

    with raft.Host(tmp_path, **ALONE) as host:
        host.group(alarm := Alarm())
        for number in range(20):
            alarm.set(1e12 + number)
    with (
        raft.Host(tmp_path, **ALONE) as host,
        pytest.raises(raft.RaftError, match="on purpose") as failure,
    ):
        host.group(Failing()).barrier()
    assert "command 6" not in str(failure.value)


@pytest.mark.parametrize("due", ["soon", float("nan")])
def test_an_invalid_next_deadline_result_stops_the_member(host, due):
    host.group(alarm := Alarm())
    with pytest.raises(raft.OutcomeUnknown, match="next_deadline must return seconds"):
        alarm.set(due)


def test_a_hung_read_times_out_and_blocks_no_other_group(host):
    groups, inside, may_return = host.groups({1: Jobs(), 2: Jobs()}), *events(2)
    groups[1].propose("there is a leader")
    try:
        while not inside.is_set():
            with pytest.raises(raft.NotAccepted):
                groups[1].read(lambda jobs: inside.set() or may_return.wait(), timeout=0.2)
        assert groups[2].propose("a") == 1
    finally:
        may_return.set()


def store_group(host, id):
    """Create a group on disk, and close it. A call to `host.group()` runs methods of the state
    machine only if the group already exists. Tests use this helper to trigger those methods."""
    group = host.group(Jobs(), id=id)
    group.barrier()
    group.close()


def events(count):
    return [threading.Event() for _ in range(count)]


def test_a_read_function_cannot_wait_for_its_host(host):
    group = host.group(Jobs())
    with pytest.raises(raft.ReentryError):
        group.read(lambda jobs: group.propose("inner"))


def test_a_timed_out_read_function_and_a_closed_state_machine_are_freed(host):
    class Function:
        def __call__(self, jobs):
            raise AssertionError

    group = host.group(machine := Jobs())
    machine.group, function = group, Function()
    left = weakref.WeakSet([machine, function])
    with pytest.raises(raft.NotAccepted):
        group.local(5).read(function, timeout=0.01)
    group.close()
    del machine, function
    end = time.monotonic() + 60
    while left:
        assert time.monotonic() < end
        # PyO3 defers releasing the Python references that other threads have dropped. Any call into
        # the native module releases them, so make one.
        host.metrics()
        gc.collect()


def test_a_host_pool_thread_releases_its_thread_locals_when_it_exits(tmp_path):
    local, left = threading.local(), weakref.WeakSet()

    class Machine(Jobs):
        def apply(self, command, at):
            local.value = Jobs()
            left.add(local.value)

    with raft.Host(tmp_path, **ALONE) as host:
        host.group(Machine()).propose("a")
    end = time.monotonic() + 60
    while left:
        assert time.monotonic() < end
        time.sleep(0.01)


def test_retrying_an_interrupted_group_open_requires_the_same_state_machine(host):
    main, may_return = threading.get_ident(), threading.Event()

    class Slow(Jobs):
        def persist(self, mark):
            return False

        def persisted(self):
            if not may_return.is_set():
                signal.pthread_kill(main, signal.SIGINT)
                may_return.wait()

    store_group(host, 1)
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            host.group(slow := Slow())
    finally:
        may_return.set()
        signal.signal(signal.SIGINT, before)
    with pytest.raises(raft.UsageError, match="pass that same object"):
        host.group(Jobs())
    assert host.group(slow).propose("a") == 1


def test_a_failure_to_open_several_groups_names_the_cause_and_leaves_none_open(host):
    class Broken(Jobs):
        def persist(self, mark):
            return False

        def persisted(self):
            raise ZeroDivisionError

    store_group(host, 2)
    with pytest.raises(raft.StoppedError) as caught:
        host.groups({1: Jobs(), 2: Broken()})
    assert isinstance(caught.value.__cause__, ZeroDivisionError)
    with pytest.raises(raft.UsageError, match=r"names the groups \[3\]"):
        host.groups({1: Jobs()}, members={3: {}})
    assert list(host.groups({2: Jobs(), 1: Jobs()})) == [2, 1]


def test_groups_that_wait_for_the_same_host_share_a_warning(tmp_path, caplog):
    waiting = queue.SimpleQueue()

    def on_event(event):
        if event.kind == "waits":
            waiting.put(event.group)

    with raft.Host(tmp_path, id=1, members=free_addresses(2), on_event=on_event) as host:
        left = set(host.groups({id: Jobs() for id in range(1, 51)}))
        while left:
            left.discard(waiting.get(timeout=60))
    assert 1 <= caplog.text.count("waits for hosts [2]") < 25


def test_asyncio_opens_groups_while_its_executor_is_busy(tmp_path):
    async def main():
        loop, free = asyncio.get_running_loop(), threading.Event()
        loop.set_default_executor(ThreadPoolExecutor(1))
        async with aio.Host(tmp_path, **ALONE) as host:
            loop.run_in_executor(None, free.wait)
            try:
                groups = await asyncio.wait_for(host.groups({1: Jobs(), 2: Jobs()}), 60)
                return [await group.propose("a") for group in groups.values()]
            finally:
                free.set()

    assert asyncio.run(main()) == [1, 1]


def test_closing_a_leader_only_task_sets_its_stop_event_and_waits_for_its_thread(host):
    group, seen = host.group(Jobs()), queue.SimpleQueue()

    def work(term, stop):
        seen.put(term)
        stop.wait()
        seen.put(group.propose("the work may call the group"))

    with group.lead(work):
        assert seen.get(timeout=60) == group.watch_leadership(0)
    assert seen.get_nowait() == 1


def test_a_failed_leader_only_task_starts_again_in_the_next_term(tmp_path, caplog):
    terms = queue.SimpleQueue()

    def work(term, stop):
        terms.put(term)
        raise ZeroDivisionError

    options = {"members": free_addresses(2), "first_start": "found", "timeout": 60}
    # Use an election timeout longer than any pause of a busy machine, so that leadership changes
    # only when the test transfers it.
    options["election_timeout"] = 5
    with (
        raft.Host(tmp_path / "1", id=1, **options) as one,
        raft.Host(tmp_path / "2", id=2, **options) as two,
    ):
        group = one.group(Jobs())
        two.group(Jobs())
        group.barrier()
        group.transfer_leadership(1)
        with group.lead(work):
            first = terms.get(timeout=60)
            for leader in (2, 1):
                group.transfer_leadership(leader)
            assert terms.get(timeout=60) > first
    assert "ZeroDivisionError" in caplog.text


@pytest.mark.parametrize("end", ["cancel", "close"])
def test_the_lead_method_returns_only_after_its_leader_only_task_has_finished(tmp_path, end):
    async def main():
        started, steps = asyncio.Event(), []

        async def work(term):
            started.set()
            try:
                await asyncio.Future()
            finally:
                await asyncio.sleep(0.01)
                steps.append("cleaned up")

        async with aio.Host(tmp_path, **ALONE) as host:
            leading = asyncio.create_task((await host.group(Jobs())).lead(work))
            await started.wait()
            if end == "cancel":
                leading.cancel()
            else:
                await host.close()
            await asyncio.wait([leading])
            assert steps == ["cleaned up"]
            assert leading.cancelled() if end == "cancel" else leading.result() is None

    asyncio.run(asyncio.wait_for(main(), 60))


@pytest.mark.parametrize("failure", [ZeroDivisionError, SystemExit])
@pytest.mark.filterwarnings("ignore::pytest.PytestUnhandledThreadExceptionWarning")
def test_a_sole_voter_restarts_a_failed_leader_only_task_in_a_later_term(host, failure):
    terms = queue.SimpleQueue()

    def work(term, stop):
        terms.put(term)
        raise failure

    with host.group(Jobs()).lead(work):
        assert terms.get(timeout=60) < terms.get(timeout=60)


@pytest.mark.parametrize("failure", [ZeroDivisionError, asyncio.CancelledError])
def test_a_sole_voter_restarts_a_failed_asyncio_leader_only_task_in_a_later_term(tmp_path, failure):
    async def main():
        terms = asyncio.Queue()

        async def work(term):
            terms.put_nowait(term)
            raise failure

        async with aio.Host(tmp_path, **ALONE) as host:
            leading = asyncio.create_task((await host.group(Jobs())).lead(work))
            assert await terms.get() < await terms.get()
        await leading

    asyncio.run(asyncio.wait_for(main(), 60))


def test_cancelled_reads_free_their_queue_slots(tmp_path):
    async def main():
        async with aio.Host(tmp_path, max_waiting_bytes=1000, **ALONE) as host:
            group = await host.group(Jobs())
            reads = [asyncio.create_task(group.local(9).read(id, timeout=600)) for _ in range(99)]
            with pytest.raises(raft.NotAccepted, match="too many calls"):
                await reads[-1]
            for read in reads:
                read.cancel()
            await asyncio.gather(*reads, return_exceptions=True)
            assert await group.propose("a") == 1

    asyncio.run(asyncio.wait_for(main(), 60))


class Stalling:
    """A fake group whose `watch_leadership` times out twice: once before the member becomes leader,
    and once while it is leader."""

    def __init__(self):
        overdue = raft.OutcomeUnknown("the host does not answer")
        self.answers = [overdue, 3, overdue, 4, 0, raft.StoppedError("closed")]

    def _with_futures(self, mailbox, create_future):
        return self

    def watch_leadership(self, known_term, timeout):
        future, answer = Future(), self.answers.pop(0)
        (future.set_exception if isinstance(answer, Exception) else future.set_result)(answer)
        return future


def test_a_leader_only_task_survives_timeouts_while_watching_leadership():
    terms = queue.SimpleQueue()
    with LeaderWork(Stalling(), lambda term, stop: terms.put(term)):
        assert [terms.get(timeout=60), terms.get(timeout=60)] == [3, 4]


def test_an_asyncio_leader_only_task_survives_a_stalled_host():
    stalling, terms = Stalling(), []

    class Group(aio.Group):
        async def watch_leadership(self, known_term, **options):
            await asyncio.sleep(0)
            return stalling.watch_leadership(known_term, **options).result()

    async def work(term):
        terms.append(term)

    async def main():
        await Group(stalling, None, asyncio.get_running_loop()).lead(work)

    asyncio.run(main())
    assert terms == [3, 4]


def test_reusing_a_state_machine_object_is_refused(host):
    stored = host.group(Jobs(), id=4)
    stored.propose("b")
    stored.snapshot()
    stored.close()
    group = host.group(used := Jobs())
    group.propose("a")
    with pytest.raises(raft.UsageError, match="open already"):
        host.groups({1: (unused := Jobs()), 4: (restored := Jobs())})
    group.close()
    for machines in ({1: used}, {2: unused, 4: restored}, {2: unused, 3: unused}):
        with pytest.raises(raft.UsageError, match="make a new state machine"):
            host.groups(machines)
    assert host.group(unused).read(lambda it: it.jobs) == used.jobs == ["a"]


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_async_callbacks_are_refused_but_an_async_event_callback_only_warns(host, tmp_path, caplog):
    async def never(*arguments):
        pass

    timer = {"next_deadline": lambda _: None, "on_deadline": lambda *_: None}
    for name in ("apply", "save", "on_deadline"):
        kind = type("Wrong", (Jobs,), {**timer, name: never})
        with pytest.raises(TypeError, match=f"Wrong.{name} .* `async def`"):
            host.group(kind())
    with pytest.raises(TypeError, match=r"'work' .* `async def`"):
        host.group(Jobs()).lead(never)
    # An `async def` function as `on_event` causes only a warning.
    raft.Host(tmp_path / "other", on_event=never, **ALONE).close()
    assert "'on_event' runs in a thread" in caplog.text


def test_opening_groups_with_a_wrong_type_says_what_is_wrong(host):
    with pytest.raises(TypeError, match="'machines' must be a mapping"):
        host.groups([Jobs()])
    with pytest.raises(TypeError, match="'members' must be a mapping"):
        host.groups({1: Jobs()}, members=[1])
    with pytest.raises(TypeError, match=r"pass Jobs\(\), not Jobs"):
        host.groups({1: Jobs})


def test_an_exception_in_a_leader_only_task_is_logged_with_the_group_id(host, caplog):
    began = threading.Event()

    def work(term, stop):
        began.set()
        raise ZeroDivisionError

    with host.group(Jobs(), id=7).lead(work):
        assert began.wait(30)
    assert "group 7: the leader's work failed" in caplog.text


def test_an_event_callback_that_keeps_failing_is_logged_once(tmp_path, caplog):
    events = []

    def fail(event):
        events.append(event)
        raise ZeroDivisionError

    with raft.Host(tmp_path, on_event=fail, **ALONE) as host:
        for group in host.groups({id: Jobs() for id in (1, 2, 3)}).values():
            group.propose("a")
    assert len(events) > 1
    assert caplog.text.count("on_event failed") == 1


def test_a_uuid_is_the_same_request_id_as_its_string_form(host):
    group, id = host.group(Jobs()), uuid.uuid4()
    assert group.propose_once(id, "a") == group.propose_once(str(id), "a") == 1
    with pytest.raises(TypeError, match="bytes, a str or a UUID, not int"):
        group.propose_once(1, "a")


def test_a_failure_of_a_state_machine_names_its_group(host, caplog):
    with pytest.raises(raft.RaftError):
        host.group(Jobs(), id=7).propose("fail")
    assert "group 7: the state machine failed" in caplog.text
