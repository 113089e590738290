"""Tests of host callbacks: their `contextvars` context, their snapshot files, and snapshots that
are empty by mistake."""

import contextvars
import decimal
import functools
import io
import runpy
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import Jobs

import raftcore as raft
from raftcore.testing import Simulation, SimulationFailure

MEMBERS = {1: "127.0.0.1:0"}
LOCK = threading.Lock()
VARIABLE = contextvars.ContextVar("variable", default="unset")


def open_host(folder):
    return raft.Host(folder, id=1, members=MEMBERS, election_timeout=0.1, timeout=60)


@pytest.fixture
def host(tmp_path):
    with open_host(tmp_path) as host:
        yield host


# Contexts.

UNTOUCHED = ("unset", 28)


def look_and_change(*arguments):
    found = (VARIABLE.get(), decimal.getcontext().prec)
    VARIABLE.set("set")
    decimal.getcontext().prec = 3
    return found


class Changer(Jobs):
    def apply(self, command, at):
        self.jobs.append(look_and_change())

    def next_deadline(self):
        assert look_and_change() == UNTOUCHED

    def on_deadline(self, at):
        pass


def test_context_variables_of_a_read_or_another_group_do_not_leak_into_a_command(host):
    groups = host.groups({1: Changer(), 2: Changer()})
    for group in [*groups.values()] * 5:
        assert group.read(look_and_change) == UNTOUCHED
        group.propose("job")
    assert [it.read(Jobs.save) for it in groups.values()] == [[UNTOUCHED] * 5] * 2


def test_context_variables_do_not_leak_between_commands_of_one_batch(tmp_path):
    with open_host(tmp_path) as host:
        group = host.group(Jobs())
        for _ in range(5):
            group.propose("job")
    with open_host(tmp_path) as host:
        assert host.group(Changer()).read(Jobs.save) == [UNTOUCHED] * 5


def test_a_simulation_gives_each_callback_its_own_contextvars_context():
    with Simulation(Changer) as simulation:
        simulation.run(5, lambda group, _: group.propose("job"))
        assert set(simulation.group(1).read(Jobs.save)) == {UNTOUCHED}


# Tests of how long a snapshot file object stays usable.


class Keeper(Jobs):
    fails = False

    def save_to(self, file):
        self.file = file
        with ThreadPoolExecutor(1) as pool:
            pool.submit(file.write, b"first and second").result()
        if self.fails:
            raise OSError("it fails")

    def restore_from(self, file):
        self.file = file
        assert file.read(5) == b"first"


@pytest.mark.parametrize("fails", [False, True])
def test_the_snapshot_file_is_closed_after_saving_even_if_still_referenced(host, fails):
    machine = Keeper()
    machine.fails = fails
    group = host.group(machine)
    group.propose("job")
    if fails:
        with pytest.raises(raft.RaftError, match="it fails"):
            group.snapshot()
    else:
        group.snapshot()
    with pytest.raises(ValueError, match="closed file"):
        machine.file.write(b"late")


def test_a_snapshot_file_kept_by_the_application_is_closed_after_restoring(host):
    group = host.group(Keeper())
    group.propose("job")
    group.snapshot()
    group.close()
    host.group(machine := Keeper()).barrier()
    with pytest.raises(ValueError, match="closed file"):
        machine.file.read(1)


@pytest.mark.parametrize("size", [1, 10_000])
def test_a_text_wrapper_of_the_snapshot_file_is_flushed_even_if_still_referenced(host, size):
    class Text(Jobs):
        def save_to(self, file):
            self.text = io.TextIOWrapper(file)
            self.text.writelines(self.jobs[0])

        def restore_from(self, file):
            self.jobs = [file.read().decode()]

    group = host.group(Text())
    group.propose("a" * size)
    group.snapshot()
    group.close()
    assert host.group(Text()).read(lambda it: len(it.jobs[0])) == size


def test_a_simulation_closes_the_snapshot_file_after_the_callback():
    with Simulation(Keeper, replay=False) as simulation:
        simulation.group(1).propose("job")
        with pytest.raises(ValueError, match="closed file"):
            simulation.machine(1).file.write(b"late")


# The following tests use state machines that lose their state when they save it. For example,
# `save` forgets to return the state. The classes below each have one such bug, and `decorated` is a
# helper for defining them.


def decorated(method):
    @functools.wraps(method)
    def call(*arguments):
        return method(*arguments)

    return call


class NoReturn(Jobs):
    def save(self):
        list(self.jobs)


class NoReturnUnderLock(Jobs):
    @decorated
    def save(self):
        with LOCK:
            state = []
            for job in self.jobs:
                state.append(job)


class NoReturnInTry(Jobs):
    def save(self):
        try:
            list(self.jobs)
        finally:
            print("saved")


class NoReturnAfterIdleStatements(Jobs):
    def save(self):
        def copy():
            return list(self.jobs)

        while True:
            if copy():
                break
        try:  # noqa: SIM105
            copy()
        except ValueError:
            pass


class Stub(Jobs):
    def save(self):
        pass


class NoReturnOnOnePath(Jobs):
    def save(self):
        if not self.jobs:
            return None
        list(self.jobs)


class NoReturnInElse(Jobs):
    @decorated
    def save(self):
        with LOCK:
            if not self.jobs:
                return []
            else:
                list(self.jobs)

    def restore(self, snapshot):
        self.jobs[:] = snapshot or []


class Sorted(Jobs):
    def save(self):
        return self.jobs.sort()


class Reads(Jobs):
    def restore_from(self, file):
        raise NotImplementedError


class ReturnsInsteadOfWriting(Reads):
    def save_to(self, file):
        return repr(self.jobs).encode()


class WritesElsewhere(Reads):
    def save_to(self, file):
        io.BytesIO().write(repr(self.jobs).encode())


class YieldsInsteadOfWriting(Reads):
    def save_to(self, file):
        yield file.write(b"state")


class FrozenReturns(Jobs):
    def freeze(self):
        copy = list(self.jobs)
        return lambda file: copy


class FrozenIsAsync(Jobs):
    def freeze(self):
        async def write(file):
            file.write(b"state")

        return write


MISTAKES = {
    NoReturn: "NoReturn.save returned None because it has no `return`",
    Stub: "Stub.save returned None because it has no `return`",
    NoReturnUnderLock: "has no `return`",
    NoReturnInTry: "has no `return`",
    NoReturnAfterIdleStatements: "has no `return`",
    NoReturnOnOnePath: "save returned None although `jobs` is not empty",
    NoReturnInElse: "save returned None although `jobs` is not empty",
    Sorted: "Sorted.save returned None although `jobs` is not empty",
    ReturnsInsteadOfWriting: "save_to wrote nothing",
    WritesElsewhere: "save_to wrote nothing",
    YieldsInsteadOfWriting: "save_to returned a generator",
    FrozenReturns: "<lambda> wrote nothing",
    FrozenIsAsync: "write returned a coroutine",
}


@pytest.mark.parametrize("machine", MISTAKES)
def test_taking_a_snapshot_fails_if_a_buggy_state_machine_saves_nothing(host, machine):
    group = host.group(machine())
    group.propose("job")
    with pytest.raises(raft.RaftError, match=MISTAKES[machine]):
        group.snapshot()
    group.close()
    assert host.group(Jobs()).read(Jobs.save) == ["job"]


@pytest.mark.parametrize(
    "machine", [NoReturn, NoReturnInElse, ReturnsInsteadOfWriting, FrozenReturns]
)
def test_a_simulation_detects_an_accidentally_empty_snapshot(machine):
    with (
        Simulation(machine, replay=False) as simulation,
        pytest.raises(SimulationFailure, match=MISTAKES[machine]),
    ):
        simulation.run(5, lambda group, _: group.propose("job"))


class Register(raft.StateMachine):
    def __init__(self):
        self.value = None

    def apply(self, command, at):
        self.value = command

    def save(self):
        return self.value

    def restore(self, snapshot):
        self.value = snapshot


class ReturnsNone(Register):
    def save(self):
        print(self.value)
        return None


class ReturnsUnderLock(Register):
    def save(self):
        with LOCK:
            print(self.value)
            return


class ReturnsInLoop(Register):
    def save(self):
        for value in [self.value]:
            if not value:
                return


class Passes(Register):
    def save(self):
        pass


class NeedsNoSnapshot(Register):
    def save(self):
        print(self.value)

    def restore(self, snapshot):
        if snapshot is not None:
            raise ValueError("there is no state")


class WritesNoLines(Register):
    def save_to(self, file):
        file.writelines(self.value or [])

    def restore_from(self, file):
        self.value = file.readlines() or None


@pytest.mark.parametrize(
    "machine",
    [
        Register,
        ReturnsNone,
        ReturnsUnderLock,
        ReturnsInLoop,
        Passes,
        NeedsNoSnapshot,
        WritesNoLines,
    ],
)
def test_a_state_that_is_none_or_empty_is_saved_without_a_warning(host, machine, caplog):
    group = host.group(machine())
    group.propose(None)
    assert group.snapshot() == 1
    group.close()
    assert host.group(machine()).read(lambda it: it.value) is None
    assert "None" not in caplog.text


def test_an_explicit_return_none_in_save_is_accepted(host):
    class Forgets(Jobs):
        def save(self):
            return None

    group = host.group(Forgets())
    group.propose("job")
    assert group.snapshot() == 1


def machine_from_file(file, body):
    """Return a state machine whose `save` has this body, and is defined in `file`."""
    file.write_text(f"def save(self):\n{body}\n")
    return type("Machine", (Jobs,), {"save": runpy.run_path(file)["save"]})()


@pytest.mark.parametrize("source", ["", "not Python (", "def save(self):\n pass"])
def test_a_replaced_source_file_neither_hides_a_return_nor_supplies_one(host, tmp_path, source):
    # Each case gets different code, because the answer for a function's code is kept.
    line = f" print({len(source)})"
    right, wrong = tmp_path / "right.py", tmp_path / "wrong.py"
    good = host.group(machine_from_file(right, f"{line}\n return None"), id=1)
    bad = host.group(machine_from_file(wrong, line), id=2)
    right.write_text(source)
    wrong.write_text("def save(self):\n return self.jobs")
    good.propose("job")
    bad.propose("job")
    assert good.snapshot() == 1
    with pytest.raises(raft.RaftError, match="has no `return`"):
        bad.snapshot()


@pytest.mark.parametrize(
    ("body", "answer"),
    [
        (" print(1)\n return None", True),
        (" with self.lock:\n  return None", None),
        (" try:\n  print(2)\n finally:\n  print()", None),
        (" while True:\n  print(3)", False),
    ],
)
def test_without_source_a_nop_is_taken_neither_for_a_return_nor_for_its_absence(body, answer):
    from raftcore._host.bytecode import has_return

    names = {}
    exec(f"def save(self):\n{body}\n", names)
    assert has_return(names["save"]) is answer


@pytest.mark.parametrize(
    ("body", "answer"),
    [
        ("self.jobs = state", True),
        ("self.load(state, [] if self is None else self.jobs)", True),
        ("if state is not None: raise ValueError", False),
        ("self.is_new = state is None", False),
        ("state = []; self.clear()", False),
    ],
)
def test_only_a_load_that_is_no_check_for_none_uses_an_argument(body, answer):
    from raftcore._host.bytecode import uses_argument

    names = {}
    exec(f"def restore(state, self):\n {body}\n", names)
    assert uses_argument(names["restore"]) is answer


def test_snapshots_keep_failing_after_only_the_source_file_was_corrected(host, tmp_path):
    file = tmp_path / "program.py"
    group = host.group(machine_from_file(file, " try:\n  list(self.jobs)\n finally:\n  print()"))
    for _ in range(2):
        group.propose("job")
        with pytest.raises(raft.RaftError, match="has no `return`"):
            group.snapshot()
        file.write_text("def save(self):\n return self.jobs")


class Mode(raft.StateMachine):
    """None is the snapshot of its first state, although no attribute is None."""

    def __init__(self):
        self.mode, self.changes, self.settings = "idle", [], {"owner": None, "limit": 3}

    def apply(self, command, at):
        pass

    def restore(self, snapshot):
        self.mode, self.changes = snapshot or ("idle", [])
        self.settings["owner"] = snapshot


class EndsWithNone(Mode):
    def save(self):
        if self.mode != "idle":
            return self.mode, self.changes
        return None


class ReturnsOnEveryPath(Mode):
    def save(self):
        with LOCK:
            try:
                return None if self.mode == "idle" else (self.mode, self.changes)
            except KeyError as error:
                raise ValueError from error


class ReturnsAnItem(Mode):
    def save(self):
        return self.settings.get("owner")


class SkipsAnEmptyState(Mode):
    def save(self):
        if self.changes:
            return "busy", self.changes


@pytest.mark.parametrize(
    "machine", [EndsWithNone, ReturnsOnEveryPath, ReturnsAnItem, SkipsAnEmptyState]
)
def test_an_intended_none_is_stored_beside_attributes_that_are_not_none(host, machine):
    group = host.group(machine())
    group.propose("nothing")
    assert group.snapshot() == 1
    group.close()
    assert host.group(machine()).read(vars) == vars(machine())


@pytest.mark.parametrize("name", ["apply", "restore", "restore_from", "persist"])
def test_the_host_refuses_state_machine_methods_that_contain_yield(host, name):
    def method(*arguments):
        yield

    durable = {"persist": lambda *_: False, "persisted": lambda _: None}
    with pytest.raises(TypeError, match=f"Lazy.{name} contains `yield`"):
        host.group(type("Lazy", (Jobs,), {**durable, name: method})())


def test_a_restore_that_returns_a_coroutine_stops_the_member(host):
    class Lazy(Jobs):
        @decorated
        async def restore(self, snapshot):
            self.jobs = snapshot

    group = host.group(Jobs())
    group.propose("job")
    group.snapshot()
    group.close()
    with pytest.raises(raft.StoppedError, match="restore returned a coroutine"):
        host.group(Lazy()).barrier()
