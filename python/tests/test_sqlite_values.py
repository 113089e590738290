"""Tests which errors of `raftcore.sqlite` reject a command, and which stop the member."""

import sqlite3

import pytest
from sqlite_support import SCHEMA, SWITCH, sql, with_scripts

import raftcore as raft

WORDS = "CREATE VIRTUAL TABLE words USING fts5(text);"
INSERT = "INSERT INTO t (n) VALUES (?)"
PRELUDE = """
db.execute("INSERT INTO t (n) VALUES (1), (2), (3)")
def fail(*_): raise sqlite3.OperationalError("only here")
class Failing: step = inverse = value = finalize = __conform__ = fail
"""
WRAPPED = """
try: {}
except Exception as error:
    wrapper = LookupError("wrapper")
    wrapper.{} = error
    raise wrapper
"""


@pytest.fixture(params=["", SWITCH], ids=["first rules", "second rules"])
def machine(tmp_path, request):
    with with_scripts(request.param + WORDS + SCHEMA)(tmp_path / "db") as machine:
        machine.persisted()
        yield machine


def apply(machine, command):
    return machine._raftcore_apply(PRELUDE + command, raft.At(2, 0.0))


@pytest.mark.parametrize(
    "command",
    [
        f"db.execute({INSERT!r}, [['list']])",
        f"db.execute({INSERT!r}, [-1])",
        f"db.execute({INSERT!r}, [2**63])",
        f"db.execute({INSERT!r}, [chr(0xd800)])",
        f"db.execute({INSERT!r}, [1, 2])",
        f"db.execute({INSERT!r}, None)",
        f"db.cursor().executemany({INSERT!r}, [[1], [{{}}]])",
        f"db.executemany({INSERT!r}, ([[]] for _ in db.execute('SELECT * FROM t')))",
        "db.execute('SELECT :missing', {})",
        "db.execute('SELECT * FROM words(?)', ['a AND'])",
        "db.execute('SELECT * FROM words(?)', ['unknown: a'])",
        "db.execute('SELECT json_extract(1, ?)', ['user-defined is a named parameter'])",
        "db.execute('SELECT 1 LIKE 1 ESCAPE ?', ['long'])",
        "db.execute('INSERT INTO words VALUES (1)'); "
        "db.execute('SELECT snippet(words, ?, 1, 1, 1, 1) FROM words(1)', [9])",
        "db.execute('SELECT ntile(?) OVER ()', [0])",
        "db.execute('SELECT CAST(? AS TEXT)', [bytes([255])]).fetchone()",
        "list(db.execute('SELECT 1 LIKE 1 ESCAPE n * 4 FROM t'))",
    ],
)
def test_a_bad_value_rejects_its_command(machine, command):
    for variant in (command, WRAPPED.format(command, "orig")):
        with pytest.raises(raft.Rejected) as caught:
            apply(machine, variant)
        assert "wrapper" not in str(caught.value)
    swallowed = f"try: {command}\nexcept Exception: pass\n"
    assert apply(machine, swallowed + sql("SELECT count(*) FROM t WHERE n = 3")) == [(1,)]
    with pytest.raises(LookupError):
        apply(machine, WRAPPED.format(command, "__cause__"))


@pytest.mark.parametrize("template", ["{}", WRAPPED], ids=["plain", "wrapped"])
@pytest.mark.parametrize(
    "command",
    [
        "fail()",
        "db.execute('SELECT unknown(?)', [[]])",
        "db.execute('SELECT 1; SELECT 2')",
        "db.execute('CREATE VIRTUAL TABLE v USING missing')",
        "db.execute('CREATE VIRTUAL TABLE v USING fts5(a, missing = 1)')",
        "db.execute('CREATE VIRTUAL TABLE v USING fts5(a, tokenize = [porter missing])')",
        "db.execute('CREATE VIRTUAL TABLE v USING fts5(a, tokenize = missing)')",
        "db.execute('SELECT * FROM pragma_user_version')",
        "db.create_function('f', 0, fail); db.execute('SELECT f()')",
        "db.create_aggregate('f', 0, Failing); db.execute('SELECT f()')",
        "db.create_window_function('f', 0, Failing); db.execute('SELECT f() OVER ()')",
        "db.execute('SELECT ?', [Failing()])",
        f"db.executemany({INSERT!r}, map(fail, [1]))",
        f"db.executemany({INSERT!r}, map(db.execute, ['nonsense']))",
        "db.row_factory = fail; db.execute('SELECT 1').fetchall()",
        "rows = db.execute('SELECT 1'); rows.close(); rows.fetchall()",
        "rows = db.execute('SELECT 1'); rows.close(); rows.execute('SELECT 1')",
        "rows = db.execute('SELECT * FROM t'); db.execute('DROP TABLE child')",
    ],
)
def test_an_error_that_one_member_could_have_alone_is_no_rejection(machine, template, command):
    with pytest.raises((sqlite3.Error, LookupError)):
        apply(machine, template.format(command, "orig"))


def test_what_only_a_newer_python_refuses_is_no_rejection(machine):
    command = "result = db.execute('SELECT :name', [7]).fetchone()"
    with pytest.raises(sqlite3.ProgrammingError):
        apply(machine, command)


@pytest.mark.parametrize(
    "command",
    [
        "sqlite3.Cursor(db).execute('SELECT json(?)', ['{'])",
        "raise OverflowError('Python int too large to convert to C int')",
    ],
)
def test_what_a_release_rejected_outside_our_cursors_stays_rejected(machine, command):
    with pytest.raises(raft.Rejected):
        apply(machine, command)
