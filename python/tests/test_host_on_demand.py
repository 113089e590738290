"""Tests the option `snapshots_on_demand` with durable state machines, and its refusal of SQLite."""

import asyncio
import queue

import pytest

import raftcore as raft
from raftcore import aio
from raftcore.sqlite import Database

pytest_plugins = ["raftcore.testing.plugin"]

ALONE = {"id": 1, "members": {1: "127.0.0.1:0"}, "snapshot_entries": 10}
REFUSAL = r"group \d: a raftcore.sqlite.Database cannot .* from a snapshot, .* without that option"


class Counter(raft.StateMachine):
    """`disk` stands for a database."""

    def __init__(self, disk):
        self.disk, self.count = disk, disk.get("count", 0)
        self.saves = self.recalls = 0

    def apply(self, command, at):
        self.count += 1
        return self.count

    def save(self):
        self.saves += 1
        return self.count

    def restore(self, count):
        self.count = count

    def persist(self, mark):
        self.disk.update(count=self.count, mark=mark)
        return True

    def persisted(self):
        self.recalls += 1
        return self.disk.get("mark")


class Notes(Database):
    migrations = ("CREATE TABLE notes (text)",)

    def apply(self, command, at):
        return self.db.execute("INSERT INTO notes VALUES ('tea')").lastrowid


class OwnPersist(Notes):
    def persist(self, mark):
        return super().persist(mark)


def run_blocking(folder, machine, commands, finish, options):
    with raft.Host(folder, **options) as host:
        group = host.group(machine)
        return [group.propose(None) for _ in range(commands)][-1], finish()


async def run_in_asyncio(folder, machine, commands, finish, options):
    async with aio.Host(folder, **options) as host:
        group = await host.group(machine)
        return [await group.propose(None) for _ in range(commands)][-1], finish()


@pytest.fixture(params=["blocking", "asyncio"])
def run(request, tmp_path):
    """Opens a host, proposes 30 commands, and returns the last result and a snapshot's event."""

    def run_host(machine, **options):
        events = queue.SimpleQueue()
        options |= ALONE | {"on_event": lambda it: it.kind == "snapshot" and events.put(str(it))}
        arguments = (tmp_path / "host", machine, 30, lambda: events.get(timeout=300), options)
        if request.param == "blocking":
            return run_blocking(*arguments)
        return asyncio.run(run_in_asyncio(*arguments))

    return run_host


def test_the_option_is_off_by_default(run):
    assert "made, " in run(Counter({}))[1]


def test_a_durable_state_machine_gets_stubs_and_resumes(run):
    disk = {}
    for total in (30, 60):
        machine = Counter(disk)
        count, event = run(machine, snapshots_on_demand=True)
        assert (count, machine.saves, machine.recalls) == (total, 0, 1)
        assert "made as a stub" in event


def test_a_lost_database_stops_the_member(run):
    run(Counter({}), snapshots_on_demand=True)
    with pytest.raises(raft.StoppedError, match="database is empty or too old"):
        run(Counter({}), snapshots_on_demand=True)


def test_the_option_must_be_a_bool(run):
    with pytest.raises(TypeError, match="snapshots_on_demand"):
        run(Counter({}), snapshots_on_demand="no")


@pytest.mark.parametrize("kind", [Notes, OwnPersist])
def test_sqlite_is_refused_and_its_files_stay_unchanged(run, tmp_path, kind):
    def files():
        return {it.name: it.read_bytes() for it in tmp_path.glob("notes*") if "-shm" not in it.name}

    for total in (30, 60):  # a new file, and then one with rows
        with kind(tmp_path / "notes") as notes:
            before = files()
            with pytest.raises(raft.UsageError, match=REFUSAL):
                run(notes, snapshots_on_demand=True)
            assert files() == before
            assert run(notes)[0] == total


def test_sqlite_among_many_groups_opens_none(tmp_path):
    counter = Counter({})
    with (
        Notes(tmp_path / "notes") as notes,
        raft.Host(tmp_path / "host", snapshots_on_demand=True, **ALONE) as host,
    ):
        with pytest.raises(raft.UsageError, match=REFUSAL):
            host.groups({1: counter, 2: notes})
        assert counter.recalls == 0
        assert host.group(counter).propose(None) == 1


def test_the_kit_refuses_sqlite_too(replicate, tmp_path):
    with Notes(tmp_path / "notes") as notes, pytest.raises(raft.UsageError, match=REFUSAL):
        replicate(lambda: notes, snapshots_on_demand=True)
