"""Tests `StateMachine.freeze_digest`, on hosts and in the test kit."""

import asyncio
import threading
import time
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from copy import copy
from dataclasses import dataclass
from functools import partial

import pytest
from conftest import Jobs, free_addresses, watched
from sqlite_support import Scripted

import raftcore as raft
from raftcore import aio
from raftcore.codecs import MsgspecCodec
from raftcore.testing import Simulation, SimulationFailure


class Streamed(Jobs):
    def save_to(self, file):
        self.freeze()(file)

    def restore_from(self, file):
        self.jobs = file.read().decode().split()

    def freeze(self):
        copy = list(self.jobs)
        return lambda file: file.write(" ".join(copy).encode())


class Digested(Jobs):
    def state_digest(self):
        return repr(self.jobs).encode()


@dataclass
class Job:
    name: str


class Typed(Digested, codec=MsgspecCodec(Job)):
    def apply(self, command, at):
        return super().apply(Job(command), at)


class Replicated(raft.ReplicatedObject):
    def __init__(self):
        self.jobs = []

    @raft.replicated
    def add(self, job):
        self.jobs.append(job)

    def state_digest(self):
        return repr(self.jobs).encode()


def copy_of(machine):
    data = machine.state_digest()
    return machine.freeze() if data is None else lambda file: file.write(data)


def freezing(base, freeze_digest=copy_of):
    return type("Freezing", (base,), {"freeze_digest": freeze_digest})


@contextmanager
def groups_of(folder, *machines):
    members = free_addresses(len(machines))
    with ExitStack() as stack:
        hosts = [
            stack.enter_context(raft.Host(folder / str(id), id=id, members=members))
            for id in members
        ]
        yield [host.group(machine) for host, machine in zip(hosts, machines, strict=True)]


def fail(_):
    raise ZeroDivisionError("on purpose")


@pytest.mark.parametrize("base", [Streamed, Digested, Typed, Replicated])
def test_commands_pass_a_frozen_digest_that_equals_the_direct_one(tmp_path, base):
    began, may_write = threading.Event(), threading.Event()

    def freeze_digest(self):
        write = copy_of(self)
        return lambda file: began.set() or (may_write.wait(120) and write(file))

    command = ("add", ("a",), {}) if base is Replicated else "a"
    machines = freezing(base, freeze_digest)(), base()
    with groups_of(tmp_path, *machines) as (group, _), ThreadPoolExecutor() as pool:
        group.propose(command, timeout=120)
        verification = pool.submit(group.verify, timeout=120)
        assert began.wait(60)
        group.propose(command, timeout=60)
        may_write.set()
        assert (verification.result().differing, verification.result().silent) == ((), ())


def test_frozen_digest_with_other_bytes_differs_with_asyncio(tmp_path):
    wrong = freezing(Digested, lambda _: lambda file: file.write(b"other"))
    members = free_addresses(2)

    async def verify():
        async with (
            aio.Host(tmp_path / "1", id=1, members=members) as first,
            aio.Host(tmp_path / "2", id=2, members=members) as second,
        ):
            group, _ = await first.group(wrong()), await second.group(Digested())
            return await group.verify(timeout=120)

    assert asyncio.run(verify()).differing == (1, 2)


def test_copy_whose_file_cannot_be_created_is_freed_without_a_call(tmp_path):
    steps = []

    class Closing(Jobs):
        def freeze(self):
            def write(file):
                steps.append("written")

            weakref.finalize(write, steps.append, "closed")
            return write

    with raft.Host(tmp_path, id=1, members={1: "127.0.0.1:0"}, timeout=120) as host:
        group = host.group(Closing())
        group.propose("a")
        (tmp_path / "0000000001.snapshot").mkdir()
        with pytest.raises(raft.NotAccepted, match="no snapshot was made"):
            group.snapshot()
        group.propose("b")
        assert steps[:1] == ["closed"]


def test_freeze_is_not_used_for_a_digest(tmp_path, caplog):
    kind = type("Kind", (Digested,), {"freeze": fail})
    with groups_of(tmp_path, kind()) as (group,):
        assert not group.verify(timeout=120).silent
    assert "on purpose" not in caplog.text


@pytest.mark.parametrize("method", [fail, lambda _: None], ids=["raises", "returns None"])
def test_member_without_a_copy_reports_the_direct_digest(tmp_path, caplog, method):
    with groups_of(tmp_path, freezing(Digested, method)(), Digested()) as (group, _):
        found = group.verify(timeout=120)
    assert (found.differing, found.silent) == ((), ())
    assert ("on purpose" in caplog.text) == (method is fail)


@pytest.mark.parametrize(
    ("write", "logged"), [(fail, "on purpose"), (lambda _: b"returned", "wrote nothing")]
)
def test_failing_function_does_not_stop_the_member(tmp_path, caplog, write, logged):
    with groups_of(tmp_path, freezing(Digested, lambda _: write)()) as (group,):
        assert group.verify(timeout=120).silent == (1,)
        assert group.propose("a", timeout=120) == 1
    assert logged in caplog.text


def test_close_ends_a_function_that_writes_little(tmp_path, caplog):
    began, may_end, errors = threading.Event(), threading.Event(), []

    def write(file):
        began.set()
        try:
            while not may_end.is_set():
                file.write(b"x")
                time.sleep(0.01)
        except OSError as error:
            errors.append(error)
            raise

    options = {"members": free_addresses(2), "verify_interval": 60}
    with (
        raft.Host(tmp_path / "1", id=1, **options) as first,
        raft.Host(tmp_path / "2", id=2, **options) as second,
    ):
        try:
            first.group(Digested())
            second.group(freezing(Digested, lambda _: write)())
            assert began.wait(120)
            watched(second.close)
        finally:
            may_end.set()
    assert errors and "failed" not in caplog.text


async def awaited(_):
    pass


def generated(_):
    yield


@pytest.mark.parametrize(
    ("kind", "message"),
    [
        (freezing(Digested, awaited), "cannot be `async def`"),
        (freezing(Digested, generated), "contains `yield`"),
    ],
)
def test_method_that_cannot_work_is_ignored_with_a_warning(tmp_path, caplog, kind, message):
    with groups_of(tmp_path, kind(), kind.__base__()) as (group, _):
        found = group.verify(timeout=120)
    assert (found.differing, found.silent) == ((), ())
    assert caplog.text.count("freeze_digest is never called") == 1
    assert message in caplog.text and "on purpose" not in caplog.text


class TypedJobs(Jobs, codec=MsgspecCodec(Job)):
    def apply(self, command, at):
        return super().apply(Job(command), at)


class PlainReplicated(raft.ReplicatedObject):
    def __init__(self):
        self.jobs = []

    def apply(self, command, at):
        self.jobs.append(command)


def save_to_of_copy(machine, kind=None):
    copy = (kind or type(machine))()
    copy.jobs = list(machine.jobs)
    return copy.save_to


@pytest.mark.parametrize("base", [Jobs, TypedJobs, PlainReplicated])
def test_class_with_save_keeps_its_digest_while_commands_pass(tmp_path, caplog, base):
    began, may_save = threading.Event(), threading.Event()

    class Slow(base):
        def save(self):
            began.set()
            assert may_save.wait(120)
            return super().save()

    machines = freezing(base, lambda self: save_to_of_copy(self, Slow))(), base()
    with groups_of(tmp_path, *machines) as (group, _), ThreadPoolExecutor() as pool:
        group.propose("a", timeout=120)
        verification = pool.submit(group.verify, timeout=120)
        assert began.wait(60)
        group.propose("b", timeout=60)
        may_save.set()
        assert (verification.result().differing, verification.result().silent) == ((), ())
    assert "freeze_digest" not in caplog.text


NO_COPIES = {
    "own save_to": lambda self: self.save_to,
    "function": lambda self: partial(save_to_of_copy(self)),
    "other method": lambda self: Jobs().restore_from,
    "copy with save_to": lambda self: save_to_of_copy(self, Streamed),
    "copy with state_digest": lambda self: save_to_of_copy(self, Digested),
    "no function": lambda self: "a report",
}


@pytest.mark.parametrize("method", NO_COPIES.values(), ids=NO_COPIES)
def test_class_with_save_ignores_another_result_and_warns_once(tmp_path, caplog, method):
    calls = []
    kind = freezing(Jobs, lambda self: calls.append(self) or method(self))
    with groups_of(tmp_path, kind(), Jobs()) as (group, _):
        for job in "ab":
            group.propose(job, timeout=120)
            found = group.verify(timeout=120)
            assert (found.differing, found.silent) == ((), ())
    assert caplog.text.count("freeze_digest is ignored") == len(calls) == 1
    assert "return `copy.save_to`" in caplog.text


def test_class_with_state_digest_still_hashes_the_bytes_of_a_copy(tmp_path):
    """Members of 0.1.8 hash what the function writes, whatever it is."""

    def as_function(self):
        return partial(save_to_of_copy(self))

    machines = freezing(Digested, save_to_of_copy)(), freezing(Digested, as_function)()
    with groups_of(tmp_path, *machines) as (group, _):
        group.propose("a", timeout=120)
        found = group.verify(timeout=120)
    assert (found.differing, found.silent) == ((), ())


def test_advised_copy_keeps_the_stored_snapshot_readable(tmp_path, caplog):
    def start():
        return raft.Host(tmp_path, id=1, members={1: "127.0.0.1:0"})

    class Advised(Jobs):
        freeze = freeze_digest = save_to_of_copy

    with start() as host:
        group = host.group(Jobs())
        group.propose("a")
        group.snapshot()
        group.propose("b")
    jobs = ["a", "b"]
    for kind in (Advised, Advised, Jobs):
        with start() as host:
            group = host.group(kind())
            group.propose("c")
            jobs.append("c")
            assert not group.verify(timeout=120).silent
            assert group.read(lambda it: it.jobs) == jobs
            group.snapshot()
    assert "freeze" not in caplog.text


@pytest.mark.parametrize(
    "kind",
    [
        freezing(Jobs, True),
        freezing(Jobs, property(fail)),
        freezing(Jobs, lambda self, user: None),
        freezing(raft.ReplicatedObject, raft.replicated(fail)),
    ],
    ids=["data", "property", "arguments", "replicated"],
)
def test_older_program_may_use_the_name_for_something_else(tmp_path, caplog, kind):
    with groups_of(tmp_path, kind()) as (group,):
        assert not group.verify(timeout=120).silent
    assert "failed" not in caplog.text


def test_database_warns_and_keeps_its_own_copies(tmp_path, caplog):
    with (
        freezing(Scripted, fail)(tmp_path / "db") as machine,
        groups_of(tmp_path, machine) as (group,),
    ):
        assert not group.verify(timeout=120).silent
    assert "freeze_digest is never called" in caplog.text and "on purpose" not in caplog.text


def run_in_kit(kind):
    with Simulation(kind, replay=False) as simulation:
        simulation.run(20, lambda group, draw: group.propose(draw.choice("abc")))


@pytest.mark.parametrize("base", [Streamed, Digested, Typed])
def test_kit_runs_a_correct_copy_after_later_commands(base):
    later = []

    def freeze_digest(self):
        write, before = copy_of(self), len(self.jobs)
        return lambda file: later.append(len(self.jobs) - before) or write(file)

    run_in_kit(freezing(base, freeze_digest))
    assert max(later) > 0


class WithList(Jobs):
    def state_digest(self):
        return self.jobs


MISTAKES = {
    "lazy save_to": freezing(Streamed, lambda self: self.save_to),
    "lazy digest": freezing(Digested, lambda self: lambda file: file.write(self.state_digest())),
    "other bytes": freezing(Digested, Streamed.freeze),
    "digest is not bytes": freezing(WithList, Streamed.freeze),
    "copy that shares its list": freezing(Jobs, lambda self: copy(self).save_to),
    "function raises": freezing(Digested, lambda _: fail),
}


@pytest.mark.parametrize("kind", MISTAKES.values(), ids=MISTAKES)
def test_kit_reports_a_wrong_copy(kind):
    with pytest.raises(SimulationFailure, match="the frozen digest of member"):
        run_in_kit(kind)
