"""Tests the date and random functions of `raftcore.sqlite`, and the migration that allows them."""

import random
import sqlite3
import time
from contextlib import closing
from datetime import UTC, datetime

import pytest
from sqlite_support import (
    SWITCH,
    InFormat2,
    Scripted,
    forget_scripts,
    query,
    simulate,
    sql,
    started,
    with_scripts,
)

import raftcore as raft

EVENTS = """
    CREATE TABLE event (
        id INTEGER PRIMARY KEY,
        due CHECK (due >= date('now', '-1 day')),
        created DEFAULT CURRENT_TIMESTAMP,
        changed,
        token DEFAULT (hex(randomblob(8)))
    );
    CREATE VIEW overdue AS SELECT id FROM event WHERE due < datetime();
    CREATE TRIGGER stamp AFTER UPDATE OF due ON event BEGIN
        UPDATE event SET changed = DATETIME('NOW') WHERE id = new.id;
    END;
"""
Events = with_scripts(EVENTS + SWITCH)

# The test's `at.time`, and the same time as SQLite reads it.
TIME, TIME_TEXT = 1_706_745_599.25, "2024-01-31 23:59:59.250"
NOWS = ["now", "NOW", "nOw", b"now", b"Now\0later", "now\0"]
OTHER_TIMES = [
    *("2023-02-28", "2020-02-29 12:30:01.5", "1999-12-31T23:59:59Z", "2001-01-01 01:00+02:00"),
    *("12:30", b"2010-10-10", 2460000.5, 1700000000, "1700000000.5", -1, None),
    *("", "nonsense", " now", "now ", "localtime"),
]
MODIFIERS = [
    *("+1 month", "-13 months", "+1.5 days", "-90 seconds", "+02:00", "weekday 0", b"+1 year"),
    *("start of month", "START OF DAY", "unixepoch", "julianday", "auto", "subsec", "floor"),
    *("now", "nonsense", 7, None),
]
FORMATS = ["%Y-%m-%d %H:%M:%f", "%s %j %w %W %J", "now", "utc", "%", None]


@pytest.fixture
def machine(tmp_path):
    """A database without a host, so that the test chooses each command's time and position."""
    with Events(tmp_path / "db") as machine:
        machine.persisted()
        yield machine


def select(machine, expression, values=(), index=1, term=1):
    command = f"result = db.execute('SELECT ' + {expression!r}, {values!r}).fetchone()[0]"
    return machine._raftcore_apply(command, raft.At(index, TIME, term))


@pytest.mark.parametrize("seed", range(3))
def test_date_expressions_give_the_results_of_plain_sqlite(machine, seed):
    dice = random.Random(seed)
    names = ["date", "time", "datetime", "julianday", "unixepoch", "strftime"]
    names += ["timediff"] * (sqlite3.sqlite_version_info >= (3, 43))
    not_null = 0
    with closing(sqlite3.connect(":memory:")) as plain:
        for _ in range(1000):
            name = dice.choice(names)
            before = [dice.choice(FORMATS)] if name == "strftime" else []
            times = dice.choices(NOWS + OTHER_TIMES, k=2 if name == "timediff" else 1)
            after = dice.choices(MODIFIERS, k=0 if name == "timediff" else dice.randrange(3))
            fixed = [TIME_TEXT if it in NOWS else it for it in times]
            call = f"{name}({','.join('?' * len(before + times + after))})"
            expected = plain.execute(f"SELECT {call}", before + fixed + after).fetchone()[0]
            got = select(machine, call, before + times + after)
            assert repr(got) == repr(expected), (name, before, times, after)
            not_null += expected is not None
    assert not_null > 300


def test_each_spelling_of_now_is_the_time_of_the_command(machine):
    has_subsec = sqlite3.sqlite_version_info >= (3, 42)
    for expression, expected in {
        "CURRENT_TIMESTAMP": "2024-01-31 23:59:59",
        "CURRENT_DATE || ' ' || CURRENT_TIME": "2024-01-31 23:59:59",
        "date() || ' ' || time()": "2024-01-31 23:59:59",
        "datetime(julianday())": "2024-01-31 23:59:59",
        "unixepoch()": int(TIME),
        "strftime('%Y %f')": "2024 59.250",
        "datetime('subsec')": TIME_TEXT if has_subsec else None,
        "unixepoch('SubSecond', '+1 second')": TIME + 1 if has_subsec else None,
    }.items():
        assert select(machine, expression) == expected, expression


def test_random_values_depend_only_on_the_position(machine):
    values = "random() || ' ' || random() || ' ' || hex(randomblob(3))"
    # Replays and mixed releases need exactly these values.
    expected = "5148677125719096504 3641345361337373255 4CDDD3"
    assert select(machine, values, index=7, term=2) == expected
    machine.db.execute("SELECT random()").fetchall()
    assert select(machine, values, index=7, term=2) == expected
    others = {select(machine, values, index=i, term=t) for i, t in ((7, 2), (8, 2), (7, 3))}
    assert len(others) == 3
    for size, length in {
        "0": 1,
        "-5": 1,
        "NULL": 1,
        "'4 bytes'": 4,
        "2.9": 2,
        "1000": 1000,
    }.items():
        assert select(machine, f"length(randomblob({size}))") == length
    with pytest.raises(raft.Rejected, match="too big"):
        select(machine, "randomblob(1e12)")


def test_defaults_checks_views_and_triggers_use_the_time_of_the_command(tmp_path):
    with started(tmp_path, Events) as group:
        insert = sql("INSERT INTO event (due) VALUES (date())", "UPDATE event SET due = due")
        now = datetime.fromtimestamp(group.propose(insert + "\nresult = at.time"), UTC)
        assert query(group, "SELECT created, changed FROM event") == [(f"{now:%F %T}",) * 2]
        assert group.propose(sql("SELECT * FROM overdue")) == [(1,)]
        with pytest.raises(raft.Rejected, match="CHECK"):
            group.propose(sql("INSERT INTO event (due) VALUES ('2001-01-01')"))


def test_a_read_has_the_real_clock_and_zone(machine):
    select(machine, "date()")
    before = int(time.time())
    row = machine.db.execute("SELECT unixepoch(), datetime(0, 'unixepoch', 'localtime')").fetchone()
    assert before <= row[0] <= time.time()
    assert row[1] == time.strftime("%F %T", time.localtime(0))
    assert len(set(machine.db.execute("VALUES (random()), (random())"))) == 2
    machine.db.create_function("pause", 0, lambda: time.sleep(0.01))
    twice = "SELECT julianday(), pause(), julianday()"
    first, second = (sqlite3.Cursor(machine.db).execute(twice).fetchone() for _ in range(2))
    assert first[0] == first[2] != second[0]


def test_invalid_text_rejects_a_command_but_a_failing_function_does_not(machine):
    with pytest.raises(raft.Rejected, match="not UTF-8"):
        select(machine, "date(json_extract(?, '$.day'))", ['{"day": "2024-01-01\\ud83d"}'])
    machine.db.create_function("fail", 0, lambda: 1 / 0)
    with pytest.raises(sqlite3.OperationalError, match="raised exception ZeroDivisionError"):
        select(machine, "fail()")


def test_the_local_zone_rejects_a_command(machine):
    for modifier in ("localtime", "UTC", b"LocalTime\0"):
        with pytest.raises(raft.Rejected, match="depend on the machine"):
            select(machine, "strftime('%H', '12:00', '+1 day', ?)", [modifier])
    # This fails only at the second row, which `execute` has not reached yet.
    later = "SELECT time('12:00', column1) FROM (VALUES ('+1 hour'), ('+1 hour'), ('utc'))"
    with pytest.raises(raft.Rejected, match="depend on the machine"):
        machine._raftcore_apply(sql(later), raft.At(2, TIME))


@pytest.mark.parametrize(
    ("script", "reason"),
    [
        ("CREATE INDEX i ON event (date(due))", "non-deterministic functions prohibited"),
        ("CREATE TABLE u (a, b AS (date(a)))", "non-deterministic functions prohibited"),
        ("ALTER TABLE event ADD COLUMN b AS (date(due))", "non-deterministic functions prohibited"),
        ("INSERT INTO event (due) VALUES (NULL)", "a migration has no time"),
        ("SELECT sqlite_version()", "can differ between members"),
        ("PRAGMA raftcore_rules = 3", "with the line `PRAGMA raftcore_rules = 2;`"),
    ],
)
def test_what_stays_refused_in_a_migration(tmp_path, script, reason):
    with pytest.raises(ValueError, match=f"migration 2 failed: .*{reason}"):
        with_scripts(EVENTS + SWITCH, script)(tmp_path / "db")


def test_the_rules_change_only_with_the_upgrade_and_then_stay(tmp_path):
    class Switching(InFormat2):
        migrations = ("CREATE TABLE t (n)", f"-- Allow dates.\n{SWITCH.lower()}")

    attempts = """
result = []
for statement in ("SELECT date('2020-01-31', '+1 day')", "PRAGMA foreign_keys = OFF"):
    try: result.append(db.execute(statement).fetchall())
    except sqlite3.Error as error: result.append(str(error))
db.execute("PRAGMA foreign_keys = ON")
"""
    with started(tmp_path, Switching) as group:
        refusal, ignored = group.propose(attempts)
        assert SWITCH in refusal
        assert ignored == []
        group.upgrade()
        group.snapshot()
    for is_restored in (False, True):
        if is_restored:
            (tmp_path / "db").unlink()
        with started(tmp_path, Switching) as group:
            rows, refusal = group.propose(attempts)
            assert rows == [("2020-02-01",)]
            assert "cannot switch foreign keys off" in refusal


def test_a_line_that_is_added_to_an_earlier_migration_switches_nothing(tmp_path, caplog):
    with started(tmp_path, with_scripts("CREATE TABLE t (n);")) as group:
        group.snapshot()
    forget_scripts(tmp_path / "db")
    with started(tmp_path, with_scripts("CREATE TABLE t (n);" + SWITCH)) as group:
        with pytest.raises(raft.RaftError, match="append that migration"):
            group.propose(sql("SELECT date()"))
        assert "migration 1 was changed" in caplog.text


class Ticking(Scripted):
    migrations = (
        SWITCH + "CREATE TABLE t (at DEFAULT (unixepoch()), n DEFAULT (random()) UNIQUE)",
        "ALTER TABLE t ADD COLUMN token; UPDATE t SET token = randomblob(4)",
    )

    def next_deadline(self):
        return self.db.execute("SELECT max(at) + 2 FROM t").fetchone()[0]

    def on_deadline(self, at):
        self.db.execute("INSERT INTO t DEFAULT VALUES")


@pytest.mark.parametrize("seed", range(2))
def test_commands_timers_and_migrations_agree_under_faults(tmp_path, seed):
    def client(group, _):
        query(group, "SELECT random(), datetime()")
        group.propose(sql("INSERT INTO t DEFAULT VALUES"))

    with simulate(tmp_path, dict.fromkeys((1, 2, 3), Ticking), seed=seed) as simulation:
        simulation.run(20, client)
        before = query(simulation.group(1), "SELECT count(*) FROM t")
        simulation.advance(10)
        assert query(simulation.group(1), "SELECT count(*) FROM t") > before
        assert simulation.group(2).upgrade() == 2
        simulation.run(20, client)
