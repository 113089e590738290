"""Tests that `raftcore.sqlite` keeps prepared statements, and that no program can notice it."""

import os
import sqlite3
import time
from contextlib import closing, suppress

import pytest
import sqlite_random_programs as programs
from sqlite_support import SWITCH, Scripted, sql, started, with_scripts

import raftcore as raft
from raftcore._host.sqlite import cursors, rules, statement_cache

# To run more: RAFTCORE_SQLITE_SEEDS=2000 pytest tests/test_sqlite_statement_cache.py
SEEDS = int(os.environ.get("RAFTCORE_SQLITE_SEEDS", 4 * len(programs.TOPICS)))
SELECT = "SELECT n FROM t WHERE id = ?"
INSERT = "INSERT INTO t (n) VALUES (?)"


def set_writable(db, is_writable):
    sqlite3.Cursor(db).execute(f"PRAGMA query_only = {not is_writable}")


COUNT = "SELECT count(*) FROM five"
# The seeds meet these only rarely.
RARE = {
    "a rollback reloads the schema": [
        ("command", [COUNT, "UPDATE five_config SET v = 99", "CREATE TABLE w (a)"]),
        ("rejection", [COUNT] * 3),
        ("read", [COUNT]),
    ],
    "an old error": [
        ("command", ["", "", "-- none", "-- none", *programs.after_error(it)])
        for it in ("", "-- none", (programs.PAIR, (2**63, 1)), (programs.PAIR, ("\ud800", 1)))
    ],
    "no sequence of parameters": [("command", [(SELECT, None), (SELECT, 1), (SELECT, {1})])],
}


@pytest.mark.parametrize("seed", [*RARE, *range(SEEDS)])
def test_a_random_program_sees_the_same_without_the_cache(tmp_path, monkeypatch, seed):
    steps = RARE.get(seed) or programs.generate(seed)
    cached = programs.run(steps, tmp_path / "cached")
    # Each statement is then prepared anew, and each of its actions is judged by all rules.
    monkeypatch.setattr(statement_cache, "_sets_query_only_in_prepare", lambda: False)
    monkeypatch.setattr(statement_cache.CachingConnection, "_set_writable", set_writable)
    monkeypatch.setattr(rules, "is_ordinary", lambda *_, **__: False)
    monkeypatch.setattr(cursors, "is_cacheable", lambda *_: False)
    uncached = programs.run(steps, tmp_path / "uncached")
    for number, (actual, expected) in enumerate(zip(cached, uncached, strict=True)):
        assert actual == expected, f"step {number}, after {steps[max(number - 5, 0) : number + 1]}"


@pytest.fixture
def group(tmp_path):
    with started(tmp_path, persist_interval=3600) as group:
        group.propose(sql("INSERT INTO t (n, note) VALUES (1, x'00')"))
        yield group


def kept(group):
    return group.read(lambda it: [text for text, kept in it.db._statements.items() if kept])


def run(group, statement, *parameters, times=2):
    def read(machine):
        return [machine.db.execute(statement, parameters).fetchall() for _ in range(times)][-1]

    return group.read(read)


def test_commands_reads_and_rejections_in_turn_prepare_nothing_again(tmp_path):
    actions, counts = [(INSERT, (1,)), "SELECT count(*) FROM five"], []
    with closing(programs.Member(tmp_path / "db")) as member:
        for _ in range(4):
            member.step("command", actions)
            member.step("read", [(SELECT, (1,))])
            member.step("rejection", actions)
            counts.append(member.db._ordinary_count)
    assert counts[1] == counts[3]


def test_a_host_keeps_the_statements_of_commands_and_reads(group):
    for _ in range(3):
        group.propose(f"db.execute({INSERT!r}, (1,))")
        run(group, SELECT, 1, times=1)
    assert kept(group) == [INSERT, SELECT]


@pytest.mark.parametrize(
    "write",
    [
        lambda db: db.execute(INSERT, (1,)),
        lambda db: db.kept.execute(INSERT, (1,)),
        lambda db: sqlite3.Cursor(db).execute(INSERT, (1,)),
        lambda db: sqlite3.Connection.blobopen(db, "t", "note", 1),
    ],
)
def test_a_read_cannot_write_after_a_command_from_the_cache(group, write):
    for _ in range(3):
        group.propose(f"db.kept = db.cursor().execute({INSERT!r}, (1,))")
    assert INSERT in kept(group)
    with pytest.raises(sqlite3.OperationalError, match="readonly"):
        group.read(lambda it: write(it.db))


def test_the_pragma_runs_each_time_if_preparing_it_would_not_forbid_writes(tmp_path, monkeypatch):
    monkeypatch.setattr(statement_cache, "_sets_query_only_in_prepare", lambda: False)
    with closing(programs.Member(tmp_path / "db")) as member:
        statements = []
        member.db.set_trace_callback(statements.append)
        monkeypatch.setattr(rules, "is_ordinary", lambda *_, **__: True)
        for _ in range(3):
            member.step("command", [])
    assert statements.count("PRAGMA query_only = ON") == 3


def test_what_only_a_read_may_do_is_not_kept(group):
    run(group, "SELECT sqlite_version()")
    assert kept(group) == []


def test_a_cached_read_gets_the_current_time(tmp_path):
    now = "SELECT strftime('%Y-%m-%d %H:%M:%f')"
    with started(tmp_path, with_scripts(SWITCH), persist_interval=3600) as group:
        first = run(group, now)
        time.sleep(0.002)
        assert run(group, now) != first


def test_many_statements_neither_fill_the_cache_nor_displace_a_frequent_one(group):
    def read(machine):
        misses = 0
        for number in range(1000):
            misses += machine.db._statements.get(SELECT) is None
            machine.db.execute(SELECT, (1,)).fetchall()
            for _ in range(2):
                machine.db.execute(f"SELECT {number}").fetchall()
        return misses

    assert group.read(read) == 2
    assert len(kept(group)) <= statement_cache._MAX_STATEMENTS
    assert "SELECT 999" in kept(group)


DOUBLINGS = "".join(
    f", c{n + 1} AS NOT MATERIALIZED (SELECT * FROM c{n} UNION ALL SELECT * FROM c{n})"
    for n in range(9)
)


@pytest.mark.parametrize(
    ("statement", "parameters"),
    [
        pytest.param("SELECT length(?)", [bytes(100_000)], id="value"),
        pytest.param("SELECT ?1000", [1] * 1000, id="many values"),
        pytest.param("SELECT ?1000", [], id="missing values"),
        pytest.param(f"SELECT '{'x' * 100_000}'", [], id="text"),
        pytest.param(f"WITH c0 AS (SELECT n FROM t){DOUBLINGS} SELECT * FROM c9", [], id="program"),
    ],
)
def test_a_large_statement_is_not_kept(group, statement, parameters):
    for _ in range(3):
        with suppress(sqlite3.ProgrammingError):
            run(group, statement, *parameters)
    assert kept(group) == []


def test_close_releases_the_file_in_spite_of_cached_statements(tmp_path):
    with Scripted(tmp_path / "db") as machine:
        machine.persisted()
        for _ in range(3):
            machine._raftcore_apply(sql("INSERT INTO t (n) VALUES (1)"), raft.At(1, 0.0))
    assert not (tmp_path / "db-wal").exists()
