"""Shared by the tests of `raftcore.sqlite`."""

import sqlite3
from contextlib import closing, contextmanager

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


def sql(*statements):
    return "\n".join(f"result = db.execute({it!r}).fetchall()" for it in statements)


def query(group, statement):
    return group.read(lambda machine: machine.db.execute(statement).fetchall())


def committed(path, statement):
    with closing(sqlite3.connect(path)) as other:
        return other.execute(statement).fetchall()


@contextmanager
def started(folder, kind=Scripted):
    with (
        kind(folder / "db") as machine,
        raft.Host(folder / "log", id=1, members={1: "127.0.0.1:0"}) as host,
    ):
        yield host.group(machine)


def simulate(folder, kinds, **options):
    return Simulation(lambda id: kinds[id](folder / str(id)), pass_member=True, **options)


def with_scripts(*scripts):
    class Custom(Scripted):
        migrations = scripts

    return Custom
