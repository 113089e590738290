"""The threads that run a state machine: the option `single_thread`, and their stacks."""

import asyncio
import sqlite3
import subprocess
import sys
import threading

import pytest

import raftcore as raft
from raftcore import aio

ALONE = {"id": 1, "members": {1: "127.0.0.1:0"}, "timeout": 30}


class Noting(raft.StateMachine):
    """Records the thread of each method call, and a thread-local value."""

    local = threading.local()

    def __init__(self, seen):
        self.seen, self.due = seen, None

    def note(self, method):
        token = vars(self.local).setdefault("token", object())
        self.seen.append((method, (threading.get_ident(), token)))

    def apply(self, command, at):
        self.note("apply")
        self.due = at.time

    def next_deadline(self):
        return self.due

    def on_deadline(self, at):
        self.note("on_deadline")
        self.due = None

    def save(self):
        self.note("save")
        return 0

    def restore(self, snapshot):
        self.note("restore")

    def persist(self, mark):
        return False

    def persisted(self):
        self.note("persisted")

    def __del__(self):
        self.note("__del__")


METHODS = {"persisted", "apply", "on_deadline", "read", "save", "restore", "__del__"}


def test_single_thread_runs_all_methods_on_one_thread_and_keeps_its_thread_locals(tmp_path):
    seen = []
    with raft.Host(tmp_path, single_thread=True, **ALONE) as host:
        for id in (1, 2, 1):
            group = host.group(Noting(seen), id=id)
            group.propose("a")
            while group.read(lambda machine: machine.note("read") or machine.due):
                pass
            group.snapshot()
            group.close()
    assert {method for method, _ in seen} == METHODS
    assert len({thread for _, thread in seen}) == 1


def test_an_asyncio_host_can_run_all_state_machines_on_one_thread(tmp_path):
    seen = []

    async def main():
        async with aio.Host(tmp_path, single_thread=True, **ALONE) as host:
            for id in (1, 2):
                group = await host.group(Noting(seen), id=id)
                await group.propose("a")
                await group.snapshot()

    asyncio.run(main())
    assert {"apply", "save"} <= {method for method, _ in seen}
    assert len({thread for _, thread in seen}) == 1


def test_a_call_times_out_while_the_only_callback_thread_hangs(tmp_path):
    released = threading.Event()
    with raft.Host(tmp_path, single_thread=True, **ALONE) as host:
        group = host.group(Noting([]))
        group.propose("a")
        try:
            with pytest.raises((raft.NotAccepted, raft.OutcomeUnknown)):
                group.read(lambda _: released.wait(), timeout=0.2)
        finally:
            released.set()


class Database(raft.StateMachine):
    def __init__(self):
        self.db = sqlite3.connect(":memory:")

    def apply(self, command, at):
        if command == "query":
            self.db.execute("select 1")

    def save(self):
        return self.db.execute("select 1").fetchall()

    def restore(self, snapshot):
        pass


@pytest.mark.parametrize(
    "call",
    [
        lambda group: group.propose("query"),
        lambda group: group.read(lambda machine: machine.save()),
        lambda group: group.snapshot(),
    ],
    ids=["apply", "read", "save"],
)
def test_error_for_an_object_used_in_the_wrong_thread_names_the_cause(tmp_path, call):
    machine = Database()
    with raft.Host(tmp_path, **ALONE) as host:
        group = host.group(machine)
        group.propose("a")
        with pytest.raises(Exception, match="can only be used in that same thread"):
            call(group)
    machine.db.close()


def test_an_exception_that_speaks_of_threads_arrives_unchanged(tmp_path):
    class Forum(Noting):
        def apply(self, command, at):
            raise KeyError("both posts are in the same thread")

    with raft.Host(tmp_path, **ALONE) as host, pytest.raises(raft.OutcomeUnknown) as caught:
        host.group(Forum([])).propose(1)
    assert "single_thread" not in str(caught.value)
    assert not hasattr(caught.value.__cause__, "__notes__")


DEEP = """
import sys, threading
import raftcore
from raftcore.testing import Simulation

def nested(levels):
    return sorted([levels - 1], key=nested)[0] if levels else 0

class Deep(raftcore.StateMachine):
    def __init__(self):
        nested(LEVELS)
    def apply(self, command, at):
        return nested(LEVELS)
    def save(self):
        return nested(LEVELS)
    def restore(self, snapshot):
        nested(LEVELS)

def main():
    for single_thread in (False, True):
        options = {"id": 1, "members": {1: "127.0.0.1:0"}, "single_thread": single_thread}
        with raftcore.Host(sys.argv[1], timeout=60, **options) as host:
            group = host.group(Deep())
            group.propose("a")
            group.snapshot()
    with Simulation(Deep, members=1, replay=False) as simulation:
        simulation.group(1).propose("a")
    print(threading.stack_size())

LEVELS, STACK = map(int, sys.argv[2:])
sys.setrecursionlimit(3 * LEVELS)
threading.stack_size(STACK)
thread = threading.Thread(target=main)
thread.start()
thread.join()
"""


@pytest.mark.parametrize(("levels", "stack"), [(450, 0), (4000, 64 << 20)])
def test_a_state_machine_gets_the_stack_size_of_a_python_thread(tmp_path, levels, stack):
    command = [sys.executable, "-P", "-c", DEEP, tmp_path, str(levels), str(stack)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=100, check=False)
    assert (done.returncode, done.stdout) == (0, f"{stack}\n"), done.stderr
