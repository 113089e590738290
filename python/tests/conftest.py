"""Shared test helpers: single-threaded Raft groups, a Python storage, and state machines."""

import os
import shutil
import sys
import tempfile
import threading
from collections.abc import Callable
from concurrent.futures import Future
from pathlib import Path

import hypothesis
import pytest

import raftcore as raft

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests/support/python"))

import processes

# Make Hypothesis try the same examples in every test run, and never fail a test because the machine
# is slow.
hypothesis.settings.register_profile(
    "repeatable", derandomize=True, suppress_health_check=[hypothesis.HealthCheck.too_slow]
)
hypothesis.settings.load_profile("repeatable")


class Group:
    """A group of nodes on MemoryStorage that exchange encoded messages."""

    def __init__(self, ids=(1, 2, 3), storage=None, **config):
        self.ids = list(ids)
        make = storage or (lambda: raft.MemoryStorage(voters=self.ids))
        self.storages = {i: make() for i in self.ids}
        self.nodes = {
            i: raft.RawNode(raft.Config(id=i, seed=i, **config), self.storages[i]) for i in self.ids
        }
        self.inbox = {i: [] for i in self.ids}
        self.applied = {i: [] for i in self.ids}
        self.readies = {i: [] for i in self.ids}

    def send(self, outgoing):
        for to, data in outgoing:
            if to in self.inbox:
                self.inbox[to].append(data)

    def handle(self, i):
        node, storage = self.nodes[i], self.storages[i]
        ready = node.ready()
        if ready is None:
            return False
        self.send(ready.outgoing)
        storage.persist(ready)
        self.send(ready.outgoing_after_sync)
        for entry in ready.committed:
            if entry.conf_change() is not None:
                node.apply_conf_change(entry)
            elif entry.data:
                self.applied[i].append(entry.data)
        self.readies[i].append(ready)
        node.advance(ready)
        return True

    def settle(self):
        for _ in range(10_000):
            busy = False
            for i, node in self.nodes.items():
                messages, self.inbox[i] = self.inbox[i], []
                for data in messages:
                    node.step(data)
                busy |= bool(messages) | self.handle(i)
            if not busy:
                return
        raise AssertionError("the group keeps producing Readies")

    def elect(self, leader=1):
        self.nodes[leader].campaign()
        self.settle()
        assert self.nodes[leader].soft_state() == raft.SoftState(leader, raft.Role.LEADER)
        return self.nodes[leader]


class PythonStorage:
    """A custom storage that keeps everything in lists."""

    def __init__(self, voters=(1,)):
        self.hard_state = raft.HardState()
        self.conf_state = raft.ConfState(voters)
        self.log: list[raft.Entry] = []
        self.calls: list[str] = []
        self.hook = None

    def _called(self, name):
        self.calls.append(name)
        if self.hook is not None:
            self.hook(name)

    def initial_state(self):
        self._called("initial_state")
        return self.hard_state, self.conf_state

    def entries(self, low, high, max_bytes):
        self._called("entries")
        found, size = [], 0
        for entry in self.log[low - 1 : high - 1]:
            size += len(entry.encode())
            if found and size > max_bytes:
                break
            found.append(entry)
        return found

    def term(self, index):
        self._called("term")
        if index == 0:
            return 0
        if index > len(self.log):
            raise raft.Unavailable
        return self.log[index - 1].term

    def first_index(self):
        self._called("first_index")
        return 1

    def last_index(self):
        self._called("last_index")
        return len(self.log)

    def snapshot(self):
        self._called("snapshot")
        raise raft.SnapshotTemporarilyUnavailable

    def persist(self, ready):
        if ready.entries:
            del self.log[ready.entries[0].index - 1 :]
            self.log.extend(ready.entries)
        if ready.hard_state is not None:
            self.hard_state = ready.hard_state


class Jobs(raft.StateMachine):
    """A state machine that records the commands it applies. Some special commands trigger behaviour
    that tests need."""

    def __init__(self):
        self.jobs = []
        self.group = None

    def apply(self, command, at):
        match command:
            case "refuse":
                raise raft.Rejected("no space")
            case ["refuse", reason]:
                raise raft.Rejected(reason)
            case "fail":
                raise ZeroDivisionError("on purpose")
            case "odd":
                return object()
            case "wait":
                return self.group.propose("inner")
            case "at":
                return (at.index, at.time)
        self.jobs.append(command)
        return len(self.jobs)

    def save(self):
        return self.jobs

    def restore(self, snapshot):
        self.jobs = snapshot


class Gated(Jobs):
    """A state machine that blocks while applying the command "held", until `may_return` is set."""

    def __init__(self):
        super().__init__()
        self.may_return = threading.Event()

    def apply(self, command, at):
        if command == "held":
            assert self.may_return.wait(120)
        return super().apply(command, at)


def watched(call: Callable[[], object]) -> object:
    """Run `call` and return its result, or raise its exception. Fail the test if the call hangs for
    two minutes."""
    outcome: Future[object] = Future()

    def run() -> None:
        try:
            outcome.set_result(call())
        except Exception as error:
            outcome.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return outcome.result(120)


def require_program(name):
    """Skip the test if the executable `name` is not installed. Fail instead if
    RAFTCORE_TEST_NO_SKIP is set."""
    if shutil.which(name) is None:
        stop = pytest.fail if "RAFTCORE_TEST_NO_SKIP" in os.environ else pytest.skip
        stop(f"skipped: this test needs {name}")


@pytest.fixture
def strace():
    require_program("strace")


@pytest.fixture
def socket_path():
    """A path in a new folder. `tmp_path` can be too long for a Unix socket."""
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        yield Path(folder, "sock")


def free_addresses(count):
    return processes.free_addresses(range(1, count + 1))


@pytest.fixture
def group():
    return Group()


@pytest.fixture
def leader():
    """A single-member group with an elected leader and no pending Ready."""
    group = Group([1])
    group.elect()
    group.node, group.storage = group.nodes[1], group.storages[1]
    return group
