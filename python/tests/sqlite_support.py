"""Shared by the tests of `raftcore.sqlite`."""

import shutil
import sqlite3
import subprocess
import sys
import tempfile
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

import raftcore as raft
from raftcore.sqlite import Database
from raftcore.testing import Simulation

SWITCH = "PRAGMA raftcore_rules = 2;"
SCHEMA = """
    CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, n CHECK (n >= 0), note DEFAULT 'a;b');
    CREATE TABLE child (parent REFERENCES t);
    CREATE VIEW dice AS SELECT random();
    CREATE TRIGGER copy AFTER INSERT ON child BEGIN UPDATE t SET n = n + 1; END; -- done
"""


class Scripted(Database):
    """A command is Python code."""

    migrations = (SCHEMA,)

    def apply(self, command, at):
        names = {"db": self.db, "raft": raft, "sqlite3": sqlite3, "at": at, "result": None}
        exec(command, names)
        return names["result"]


class InFormat2(Scripted):
    """Judges its commands as a group does that still has a member of 0.1.9."""

    def _raftcore_use_seed(self, seed):
        pass


def exhaust_memory(machine):
    """A read in which SQLite itself runs out of memory, and so rolls back."""

    def allocate():
        raise MemoryError

    sqlite3.Connection.create_function(machine.db, "allocate", 0, allocate)
    machine.db.execute("SELECT allocate() FROM sqlite_master").fetchall()


def sql(*statements):
    return "\n".join(f"result = db.execute({it!r}).fetchall()" for it in statements)


def query(group, statement):
    return group.read(lambda machine: machine.db.execute(statement).fetchall())


def committed(path, statement):
    with closing(sqlite3.connect(path)) as other:
        return other.execute(statement).fetchall()


def copy_as_after_a_crash(folder, copy):
    shutil.copytree(folder, copy, ignore=shutil.ignore_patterns("*.sock", "*-shm"))


def accept_replay(folder):
    """Run `raftcore log accept`. A member then replays its log as it does the last batch before a
    kill: without a record of its verdicts."""
    tool = [sys.executable, "-c", "from raftcore._tool import main; raise SystemExit(main())"]
    subprocess.run([*tool, "log", "accept", "log", "--yes"], cwd=folder, check=True)


def move_aside(path):
    aside = Path(tempfile.mkdtemp(prefix="aside-", dir=path.parent))
    for file in list(path.parent.glob(f"{path.name}*")):
        file.rename(aside / file.name)


@contextmanager
def started(folder, kind=Scripted, **options):
    with (
        kind(folder / "db") as machine,
        raft.Host(folder / "log", id=1, members={1: "127.0.0.1:0"}, **options) as host,
    ):
        yield host.group(machine)


@contextmanager
def members(folder, kind=Scripted, count=2, **options):
    """Yield a list of each member's host and group."""
    from conftest import free_addresses

    addresses = free_addresses(count)
    with ExitStack() as stack:
        opened = []
        for id in addresses:
            machine = stack.enter_context(kind(folder / f"db-{id}"))
            host = raft.Host(folder / f"log-{id}", id=id, members=addresses, timeout=120, **options)
            opened.append((stack.enter_context(host), host.group(machine)))
        yield opened


class Trio(ExitStack):
    """Three members that stop and start one by one."""

    def __init__(self, folder):
        from conftest import free_addresses

        super().__init__()
        self.folder, self.addresses = folder, free_addresses(3)
        self.groups, self._stacks = {}, {}

    def start(self, kind, *ids):
        """Start these members, or restart them."""
        for id in ids:
            self.stop(id)
            stack = self._stacks[id] = self.enter_context(ExitStack())
            machine = stack.enter_context(kind(self.folder / f"db-{id}"))
            host = raft.Host(self.folder / f"log-{id}", id=id, members=self.addresses, timeout=120)
            self.groups[id] = stack.enter_context(host).group(machine)

    def stop(self, id):
        if id in self._stacks:
            self._stacks.pop(id).close()

    def replace_third_disk(self, kind):
        """Follow "Replace a lost disk" in the guide."""
        self.stop(3)
        self.groups[1].barrier()  # The other members have a leader.
        move_aside(self.folder / "db-3")
        move_aside(self.folder / "log-3")
        self.start(kind, 3)
        self.groups[1].add_member(3, self.addresses[3])
        self.groups[1].wait_until_voter(3)

    def query(self, statement):
        return [query(group, statement) for group in self.groups.values()]


@contextmanager
def restored(backup, kind, count=1, id=1):
    """Start a cluster beside the backup, and yield each member's group."""
    # Child processes import this module too, and need no pytest.
    from conftest import free_addresses

    folder, members = backup.with_name("cluster"), free_addresses(count)
    raft.restore_backup(backup, folder / "log-1", id=1, members=members)
    with ExitStack() as stack:
        groups = []
        for member in members:
            machine = stack.enter_context(kind(folder / f"db-{member}"))
            host = raft.Host(folder / f"log-{member}", id=member, members=members, timeout=120)
            groups.append(stack.enter_context(host).group(machine, id=id))
        for member in members:
            groups[0].wait_until_voter(member)
        yield groups


def write_file(path, script):
    with closing(sqlite3.connect(path)) as db:
        db.executescript(f"PRAGMA synchronous = OFF; {script}")
    return path


def forget_scripts(path):
    """Make a stopped member's file one of release 0.1.9, which has no hashes of its scripts."""
    write_file(path, "DELETE FROM raft_mark WHERE id > 1")


def simulate(folder, kinds, **options):
    return Simulation(lambda id: kinds[id](folder / str(id)), pass_member=True, **options)


def with_scripts(*scripts):
    class Custom(Scripted):
        migrations = scripts

    return Custom
