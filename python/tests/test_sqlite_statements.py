"""The guide's commands that are lists of statements: which errors reject, and which stop."""

import sqlite3

import pytest
from sqlite_support import query, started
from test_examples_in_kit import ROOT, definitions_of

import raftcore as raft
from raftcore.testing import Simulation, SimulationFailure

TEA = ("INSERT INTO stock VALUES (?, ?)", ["tea", 1])


@pytest.fixture
def kind(monkeypatch):
    return definitions_of(ROOT / "docs/snippets/sqlite_statements.py", monkeypatch).Statements


@pytest.mark.parametrize(
    "mistake",
    [
        ("SELEC 1", []),
        ("SELECT 'tea", []),
        ("SELECT * FROM modules", []),
        ("SELECT function FROM stock", []),
        ("SELECT tokenizer FROM stock", []),
        ("SELECT 1 FROM stock WHERE max(count)", []),
        ("SELECT 1; SELECT 2", []),
        ("INSERT INTO stock VALUES (1)", []),
        ("CREATE TABLE stock (n)", []),
        ("COMMIT", []),
        ("SELECT sqlite_version()", []),
        ("SELECT ?", "tea"),
        ("SELECT ?", 5),
        ("SELECT ?", [[]]),
        ("SELECT ?", [2**64]),
        ("SELECT :item", {"name": "tea"}),
        ("SELECT 1",),
        "SELECT 1",
        (None, []),
        TEA,
    ],
    ids=str,
)
def test_a_mistake_rejects_the_whole_command(kind, tmp_path, mistake):
    with started(tmp_path, kind) as group:
        with pytest.raises(raft.Rejected):
            group.propose([TEA, mistake])
        assert query(group, "SELECT * FROM stock") == []
        assert group.propose([TEA, ("SELECT count FROM stock", [])]) == [[], [(1,)]]


@pytest.mark.parametrize(
    ("statement", "reason"),
    [
        ("SELECT mine(1)", "no such function"),
        ("SELECT lower(1, 2)", "wrong number of arguments"),
        ("SELECT item FROM stock ORDER BY item COLLATE mine", "no such collation"),
        ("CREATE VIRTUAL TABLE v USING mine", "no such module"),
        ("CREATE VIRTUAL TABLE v USING fts5(text, tokenize = mine)", "tokenizer"),
        ("CREATE VIRTUAL TABLE v USING fts5(text, mine = 1)", "unrecognized option"),
    ],
)
def test_what_another_member_may_have_stops_this_one(kind, tmp_path, statement, reason):
    with started(tmp_path, kind) as group, pytest.raises(raft.OutcomeUnknown, match=reason):
        group.propose([(statement, [])])


def test_the_one_member_without_a_function_stops_instead_of_diverging(kind, tmp_path):
    def make(member):
        machine = kind(tmp_path / str(member))
        if member != 3:
            machine.db.create_function("mine", 0, lambda: 1)
        return machine

    with (
        Simulation(make, pass_member=True) as simulation,
        pytest.raises(SimulationFailure, match=r"stopped.*no such function"),
    ):
        simulation.group(1).propose([("INSERT INTO stock VALUES ('tea', mine())", [])])
        simulation.check()


def test_a_failing_function_stops_the_member(kind, tmp_path):
    class Failing(kind):
        def __init__(self, path):
            super().__init__(path)
            self.db.create_function("mine", 0, lambda: 1 / 0)

    with (
        started(tmp_path, Failing) as group,
        pytest.raises(raft.OutcomeUnknown, match="user-defined"),
    ):
        group.propose([("SELECT mine()", [])])


@pytest.mark.parametrize("name", ["IOERR", "FULL", "CORRUPT", "NOMEM", "BUSY", "LOCKED"])
def test_an_error_of_this_machine_stops_the_member(kind, tmp_path, name):
    def fail(cursor, row):
        error = sqlite3.OperationalError("on purpose")
        error.sqlite_errorcode = getattr(sqlite3, f"SQLITE_{name}")
        raise error

    class Failing(kind):
        def apply(self, command, at):
            self.db.row_factory = fail
            return super().apply(command, at)

    with (
        started(tmp_path, Failing) as group,
        pytest.raises(raft.OutcomeUnknown, match="on purpose"),
    ):
        group.propose([("SELECT 1", [])])
