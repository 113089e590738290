"""Tests of `raftcore.testing.Simulation`: the bugs that it finds in state machines, and the correct
code that it accepts."""

import ast
import dataclasses
import gc
import subprocess
import sys
import time
from time import time as now

import pytest

import raftcore
from raftcore.codecs import MsgspecCodec
from raftcore.testing import Simulation, SimulationFailure

pytest_plugins = ["raftcore.testing.plugin", "pytester"]


# ANCHOR: machine
class Workers(raftcore.StateMachine):
    """A state machine in which workers queue up for jobs. The queue is cleared 30 seconds after the
    last worker joined it."""

    def __init__(self):
        self.waiting, self.expiry = set(), None

    def apply(self, command, at):
        if command != "job":
            self.waiting.add(command)
            self.expiry = at.time + 30
            return None
        if not self.waiting:
            raise raftcore.Rejected("nobody waits")
        return self.take()

    def take(self):
        self.waiting.remove(worker := min(self.waiting))
        return worker

    def next_deadline(self):
        return self.expiry

    def on_deadline(self, at):
        self.waiting, self.expiry = set(), None

    def save(self):
        return self.waiting, self.expiry

    def restore(self, snapshot):
        self.waiting, self.expiry = snapshot
        # ANCHOR_END: machine


# ANCHOR: run
def client(group, random):
    group.propose(random.choice(["job", "ada", "bob", "cy", "dee"]))


@pytest.mark.parametrize("seed", range(2))
def test_the_members_agree_under_faults(simulate, seed):
    simulate(Workers, seed=seed).run(100, client)
    # ANCHOR_END: run


# ANCHOR: timer
def test_waiting_workers_expire_on_time_even_if_the_leader_crashes(simulate):
    simulation = simulate(Workers)
    leader = simulation.leader()
    group = simulation.group(leader % 3 + 1)
    group.propose("ada")
    simulation.crash(leader)
    simulation.advance(29)
    assert group.read(lambda workers: workers.waiting) == {"ada"}
    simulation.advance(2)
    assert group.read(lambda workers: workers.waiting) == set()
    # ANCHOR_END: timer


class ReadsTheClock(Workers):
    def apply(self, command, at):
        return time.time_ns()


class ReadsWholeSeconds(Workers):
    def apply(self, command, at):
        return now() > at.time


class PopsFromItsSet(Workers):
    def take(self):
        return self.waiting.pop()


class UsesATemporarySet(Workers):
    def apply(self, command, at):
        return list({f"{command}{number}" for number in range(9)})


class ForgetsAField(Workers):
    def restore(self, snapshot):
        self.waiting, _ = snapshot


class SavesAList(Workers):
    def save(self):
        return list(self.waiting), self.expiry

    def restore(self, snapshot):
        self.waiting, self.expiry = set(snapshot[0]), snapshot[1]


class SavesATemporarySet(SavesAList):
    """Simulated members save equal lists under any hash seed, so only the replay differs."""

    def save(self):
        return list({*sorted(self.waiting)}), self.expiry


class Raises(Workers):
    def take(self):
        raise KeyError("on purpose")


@pytest.mark.parametrize(
    ("machine", "report"),
    [
        (ReadsTheClock, "the members differ after command 1\n"),
        (ReadsWholeSeconds, "two processes differ after command 1\n"),
        (PopsFromItsSet, "command: 'job'\n  result on member"),
        (UsesATemporarySet, "two processes differ after command 1\n"),
        (ForgetsAField, "differs after it has restored the snapshot"),
        (SavesAList, "give the simulation a digest"),
        (SavesATemporarySet, "(?s)two processes differ.*give the simulation a digest"),
        (Raises, r"has stopped: .*on purpose.*\n  command \d+: 'job'"),
    ],
)
def test_the_simulation_detects_a_buggy_state_machine(simulate, machine, report):
    with pytest.raises(SimulationFailure, match=report) as raised:
        simulate(machine, seed=3).run(100, client)
    assert raised.value.seed == 3
    assert (raised.value.index is None) == (machine is Raises)


def test_a_digest_function_lets_the_simulation_accept_equal_states_saved_differently(simulate):
    simulate(SavesAList, digest=vars).run(100, client)


def test_the_simulation_works_while_other_code_parses_python(simulate):
    # In early releases of Python 3.11, `ast.parse` raises SystemError if a second call overlaps it
    # (CPython issue 106905). A garbage collection during the first call allows that overlap.
    def parse(phase, info):
        ast.parse("0")

    thresholds = gc.get_threshold()
    gc.set_threshold(50)
    gc.callbacks.append(parse)
    try:
        with pytest.raises(SimulationFailure, match="two processes differ"):
            simulate(ReadsWholeSeconds, seed=3).run(100, client)
    finally:
        gc.callbacks.remove(parse)
        gc.set_threshold(*thresholds)


def test_the_same_seed_gives_the_same_simulation(simulate):
    def trace(seed):
        lines = []

        def traced(group, random):
            lines.append(repr(group.status()))
            lines.append(group.propose(random.choice(["job", "ada", "bob"])))

        simulate(Workers, seed=seed, replay=False).run(40, traced)
        return lines

    assert trace(5) == trace(5) != trace(6)


def test_a_member_that_is_cut_off_or_down_cannot_write(simulate):
    simulation = simulate(Workers, replay=False)
    old = simulation.leader()
    simulation.cut(old)
    with pytest.raises(raftcore.OutcomeUnknown):
        simulation.group(old).propose("ada")
    assert simulation.leader() not in (old, None)
    simulation.heal()
    simulation.crash(old)
    with pytest.raises(raftcore.StoppedError, match="has crashed"):
        simulation.group(old).propose("bob")
    simulation.restart(old)
    simulation.group(old).propose("cy")
    assert simulation.group(old).propose("job") == "cy"


@dataclasses.dataclass
class Order:
    item: str
    tags: set[str]


class Orders(raftcore.ReplicatedObject, codec=MsgspecCodec(Order)):
    def __init__(self):
        self.orders = []

    @raftcore.replicated
    def add(self, order):
        self.orders.append(order)
        return order


def test_the_simulation_supports_codecs_and_replicated_methods(simulate):
    simulation, order = simulate(Orders), Order("tea", {"green", "loose", "new"})

    def add(group, random):
        assert simulation.machine(group.status().host).add(order) == order

    simulation.run(20, add)
    assert simulation.group(1).read(lambda it: it.orders[0]) == order


def test_the_simulation_refuses_invalid_arguments_and_calls_after_close():
    with pytest.raises(TypeError, match="not derived from"):
        Simulation(dict)
    with pytest.raises(raftcore.UsageError, match="1 to 9 members"):
        Simulation(Workers, members=0)
    started = []
    with Simulation(lambda id: started.append(id) or Workers(), pass_member=True) as simulation:
        with pytest.raises(raftcore.UsageError, match="no member 4"):
            simulation.restart(4)
        assert started == [1, 2, 3]
    with pytest.raises(raftcore.ClosedError):
        simulation.heal()


def test_the_pytest_fixture_checks_the_simulation_if_the_test_did_not(pytester):
    pytester.makepyfile("""
        import time, raftcore

        class Clock(raftcore.ReplicatedObject):
            @raftcore.replicated
            def now(self):
                return time.time_ns()

        def test_it(simulate):
            simulate(Clock).machine(1).now()
    """)
    result = pytester.runpytest_inprocess("-p", "raftcore.testing.plugin", "-W", "ignore")
    result.stdout.fnmatch_lines(["*the members differ after command 1*"])


def test_a_program_ends_cleanly_with_an_open_simulation(tmp_path):
    program = (
        "import raftcore.testing; it = raftcore.testing.Simulation(raftcore.ReplicatedObject); "
        "print(it.group(1).barrier())"
    )
    done = subprocess.run(
        [sys.executable, "-X", "dev", "-c", program],
        capture_output=True,
        timeout=120,
        check=False,
        cwd=tmp_path,
    )
    assert (done.returncode, done.stdout.strip(), done.stderr) == (0, b"0", b"")


def test_a_read_that_changes_the_state_is_reported(simulate):
    def next_worker(workers):
        return workers.take()

    simulation = simulate(Workers)
    simulation.group(1).propose("ada")
    simulation.group(2).read(next_worker)
    simulation.group(2).propose("bob")
    with pytest.raises(SimulationFailure, match="a read has changed the state of member 2") as it:
        simulation.check()
    assert "next_worker" in it.value.reason
    assert "`apply`" not in it.value.reason
