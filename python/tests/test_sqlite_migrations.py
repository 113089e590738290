"""Tests schemas from elsewhere as migrations, and the trial before an upgrade."""

import asyncio
import sqlite3
import time

import pytest
from sqlite_support import (
    SWITCH,
    Scripted,
    Trio,
    committed,
    forget_scripts,
    query,
    restored,
    simulate,
    sql,
    started,
    with_scripts,
)

import raftcore as raft
from raftcore import aio

# In the style of `sqlite3 .dump`, with the lines that only newer shells write.
DUMP = """PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE [order] (id INTEGER PRIMARY KEY AUTOINCREMENT, buyer REFERENCES "a;b",
    placed DATETIME DEFAULT (CURRENT_TIMESTAMP) NOT NULL);
INSERT INTO "order" VALUES(1,1,'2020-01-01 00:00:00');
CREATE TABLE IF NOT EXISTS "a;b" (id INTEGER PRIMARY KEY, `note;`); -- it's a table; really
INSERT INTO "a;b" VALUES(1,'it''s; COMMIT; PRAGMA raftcore_rules = 2;'); /* ; */
ANALYZE sqlite_schema;
INSERT INTO sqlite_stat1 VALUES('order','by_buyer','1000000 1000000');
PRAGMA writable_schema=ON;
CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('order',41);
CREATE TRIGGER touch AFTER UPDATE OF buyer ON [order] BEGIN
    UPDATE [order] SET placed = DATETIME('NOW') WHERE id = new.id;
END;
CREATE INDEX by_buyer ON [order] (buyer);
PRAGMA writable_schema=OFF;
COMMIT;
"""


@pytest.mark.parametrize(
    "script",
    [
        SWITCH + DUMP,
        DUMP + SWITCH[:-1] + " -- dates",
        f"\ufeff{SWITCH}\ufeff/* é */{DUMP}".replace("\n", "\r\n"),
    ],
    ids=["first", "last", "windows"],
)
def test_a_dump_is_a_first_migration(tmp_path, script):
    plans = []
    for id in (42, 43):
        with started(tmp_path, with_scripts(script)) as group:
            insert = sql("INSERT INTO [order] (buyer) VALUES (1) RETURNING id")
            assert group.propose(insert) == [(id,)]
            assert query(group, "SELECT * FROM `a;b`") == [(1, f"it's; COMMIT; {SWITCH}")]
            plans.append(query(group, "EXPLAIN QUERY PLAN SELECT * FROM [order] WHERE buyer = 1"))
            group.snapshot()
    assert plans[0] == plans[1]


def test_a_text_with_many_semicolons_is_read_once(tmp_path, monkeypatch):
    lengths, is_complete = [], sqlite3.complete_statement
    monkeypatch.setattr(
        sqlite3, "complete_statement", lambda text: lengths.append(len(text)) or is_complete(text)
    )
    script = f"CREATE TABLE t (n); INSERT INTO t VALUES ('{'&amp;' * 1000}')"
    with_scripts(script)(tmp_path / "db").close()
    assert 0 < sum(lengths) < 2 * len(script)


FAMILY = """
    CREATE TABLE parent (id INTEGER PRIMARY KEY, name);
    CREATE TABLE child (parent NOT NULL REFERENCES parent ON DELETE CASCADE);
    CREATE TABLE pet (owner NOT NULL REFERENCES parent ON DELETE SET NULL);
"""
ROWS = sql(
    "INSERT INTO parent VALUES (1, 'ann'), (2, 'ann')",
    "INSERT INTO child VALUES (1)",
    "INSERT INTO pet VALUES (2)",
)
UNIQUE = "CREATE UNIQUE INDEX one ON parent (name)"
REBUILD = """CREATE TABLE new (id INTEGER PRIMARY KEY, name NOT NULL);
    INSERT INTO new SELECT * FROM parent; DROP TABLE parent; ALTER TABLE new RENAME TO parent;"""


@pytest.mark.parametrize(
    ("scripts", "reason"),
    [
        ([UNIQUE], "migration 2 .* UNIQUE constraint failed"),
        (["ALTER TABLE parent ADD COLUMN age", UNIQUE], "migration 3 .* UNIQUE constraint failed"),
        ([REBUILD + UNIQUE], "UNIQUE constraint failed"),
        (["DELETE FROM parent WHERE id = 1"], "foreign key of the table child"),
        (["UPDATE OR ROLLBACK parent SET id = 1"], "UNIQUE constraint failed"),
        ([SWITCH + "UPDATE parent SET name = date('now')"], "a migration has no time"),
    ],
)
def test_a_migration_that_fails_on_the_rows_is_not_proposed(tmp_path, scripts, reason):
    with started(tmp_path, with_scripts(FAMILY, *scripts)) as group:
        group.propose(ROWS)
        before = group.read(Scripted.state_digest)
        with pytest.raises(sqlite3.Error, match=reason):
            group.upgrade()
        assert group.read(Scripted.state_digest) == before
        assert committed(tmp_path / "db", "SELECT count(bytes) FROM raft_mark") == [(1,)]
        with pytest.raises(raft.Rejected, match="FOREIGN KEY"):
            group.propose(sql("INSERT INTO child VALUES (9)"))
        refused = "try: db.execute('SELECT date()')\nexcept sqlite3.Error as e: result = str(e)"
        assert SWITCH in group.propose(refused)
    # The previous program still runs, and the upgrade succeeds on corrected rows.
    with started(tmp_path, with_scripts(FAMILY)) as group:
        assert group.read(Scripted.state_digest) == before
        group.propose(sql("DELETE FROM pet", "DELETE FROM parent"))
    with started(tmp_path, with_scripts(FAMILY, *scripts)) as group:
        assert group.upgrade() == 1 + len(scripts)


def test_the_trial_does_not_call_a_function_that_may_keep_state(tmp_path, caplog):
    class Numbering(with_scripts(FAMILY, "UPDATE parent SET name = next_number()")):
        def __init__(self, path):
            super().__init__(path)
            self.db.create_function("next_number", 0, iter(range(9)).__next__)

    with started(tmp_path, Numbering) as group:
        group.propose(ROWS)
        assert group.upgrade() == 2
        assert query(group, "SELECT name FROM parent") == [(0,), (1,)]
    assert "trial ends at next_number()" in caplog.text


@pytest.mark.parametrize(
    "script",
    [
        REBUILD,
        "ALTER TABLE pet ADD COLUMN vet DEFAULT 1 REFERENCES parent",
        "UPDATE parent SET id = id + 9; UPDATE child SET parent = 10; UPDATE pet SET owner = 11",
    ],
)
def test_the_trial_refuses_no_script_that_would_succeed(tmp_path, script):
    with started(tmp_path, with_scripts(FAMILY, script)) as group:
        group.propose(ROWS)
        assert group.upgrade() == 2
        assert query(group, "SELECT count(*) FROM parent, child, pet") == [(2,)]


def test_a_full_disk_in_the_trial_stops_nobody(tmp_path):
    script = "UPDATE parent SET name = zeroblob(100000)"
    with started(tmp_path, with_scripts(FAMILY, script)) as group:
        group.propose(ROWS)
        group.read(lambda machine: machine.db._run("PRAGMA max_page_count = 10"))
        with pytest.raises(sqlite3.OperationalError, match="disk is full"):
            group.upgrade()
        assert group.propose(sql("SELECT name FROM parent")) == [("ann",), ("ann",)]


def test_a_trial_of_the_switch_keeps_a_column_that_the_first_rules_allow(tmp_path):
    day = "ALTER TABLE parent ADD COLUMN day AS (date(name))"
    with started(tmp_path, with_scripts(FAMILY, SWITCH)) as group:
        group.propose(sql(day))
        with pytest.raises(sqlite3.DatabaseError, match="non-deterministic functions"):
            group.upgrade()
        insert = sql("INSERT INTO parent VALUES (1, '2020-01-01 12:00') RETURNING day")
        assert group.propose(insert) == [("2020-01-01",)]
        now = "try: db.execute('UPDATE parent SET name = ?', ['now'])\nexcept Exception: result = 0"
        assert group.propose(now) == 0


INDEXED = "CREATE TABLE t (a, b); CREATE INDEX b ON t (b); CREATE INDEX a ON t (a); ANALYZE t;"
PLAN = sql("EXPLAIN QUERY PLAN SELECT * FROM t WHERE a = 1 AND b = 1")


def test_a_failed_trial_or_a_rejected_command_leaves_no_statistics(tmp_path):
    failing = "ANALYZE t; SELECT json('{') FROM t"
    with started(tmp_path, with_scripts(SWITCH + INDEXED, failing)) as group:
        group.propose("db.executemany('INSERT INTO t VALUES (1, ?)', zip(range(99)))")
        before = group.propose(PLAN)
        with pytest.raises(sqlite3.OperationalError, match="malformed JSON"):
            group.upgrade()
        assert group.propose(PLAN) == before
        with pytest.raises(raft.Rejected, match="malformed JSON"):
            group.propose(sql(*failing.split(";")))
        assert group.propose(PLAN) == before
        assert group.propose(sql("ANALYZE t") + "\n" + PLAN) != before


@pytest.mark.parametrize(("start", "index"), [("", "a"), ("BEGIN;", "b"), (SWITCH, "b")])
def test_inserted_statistics_count_at_once_unless_0_1_4_accepts_the_script(tmp_path, start, index):
    statistics = "INSERT INTO sqlite_stat1 VALUES ('t', 'a', '999 999'), ('t', 'b', '999 1')"
    with started(tmp_path, with_scripts(start + INDEXED + statistics)) as group:
        assert f"USING INDEX {index}" in group.propose(PLAN)[0][-1]


@pytest.mark.parametrize("start", ["", SWITCH])
@pytest.mark.parametrize(
    "statements",
    [
        ("SAVEPOINT s", "ANALYZE t", "ROLLBACK TO s"),
        ("INSERT INTO sqlite_stat1 VALUES ('t', 'a', '999 999'), ('t', 'b', '999 1')",),
    ],
)
def test_a_trial_changes_no_query_plan_of_its_member(tmp_path, start, statements):
    kinds = dict.fromkeys((1, 2, 3), with_scripts(start + INDEXED, ""))
    with simulate(tmp_path, kinds) as simulation:
        for id in kinds:
            simulation.group(id).snapshot()
            simulation.restart(id)
        group = simulation.group(1)
        group.propose("db.executemany('INSERT INTO t VALUES (1, ?)', zip(range(99)))")
        group.propose(sql(*statements))
        assert group.upgrade() == 2
        assert len({simulation.group(id).propose(PLAN)[0][-1] for id in kinds}) == 1


def test_a_trial_undoes_no_command_that_persist_has_left_uncommitted(tmp_path, caplog):
    class Deferring(with_scripts(FAMILY, "")):
        def persist(self, mark):
            return False

    with started(tmp_path, Deferring) as group:
        group.propose(ROWS)
        assert group.upgrade() == 2
        assert query(group, "SELECT count(*) FROM parent") == [(2,)]
    assert "your `persist` has not committed" in caplog.text


def test_an_upgrade_that_is_refused_makes_no_trial(tmp_path):
    kinds = {1: with_scripts(FAMILY, UNIQUE), 2: with_scripts(FAMILY), 3: with_scripts(FAMILY)}
    with simulate(tmp_path, kinds) as simulation:
        simulation.group(1).propose(ROWS)
        with pytest.raises(raft.NotAccepted, match="supports only version 1"):
            simulation.group(1).upgrade()


def test_the_timeout_does_not_cut_off_a_trial(tmp_path):
    class Slow(Scripted):
        migrations = (FAMILY, "SELECT pause()")

        def __init__(self, path):
            super().__init__(path)
            pauses = [0, 4]
            self.db.create_function(
                "pause", 0, lambda: time.sleep(pauses.pop()), deterministic=True
            )

    with started(tmp_path, Slow) as group:
        group.propose(ROWS)
        assert group.upgrade(timeout=3) == 2


@pytest.mark.parametrize("single_thread", [False, True])
def test_the_asyncio_upgrade_makes_the_trial_too(tmp_path, single_thread):
    async def run(machine):
        options = {"members": {1: "127.0.0.1:0"}, "single_thread": single_thread}
        async with aio.Host(tmp_path / "log", id=1, **options) as host:
            group = await host.group(machine)
            await group.propose(ROWS)
            with pytest.raises(sqlite3.IntegrityError, match="was not proposed"):
                await group.upgrade()
            await group.propose(sql("UPDATE parent SET name = id"))
            assert await group.upgrade() == 2

    with with_scripts(FAMILY, UNIQUE)(tmp_path / "db") as machine:
        asyncio.run(run(machine))


def test_a_write_in_on_version_names_the_cure(tmp_path):
    class Writing(Scripted):
        migrations = (FAMILY, "")

        def on_version(self, version):
            self.db.execute("DELETE FROM pet")

    with (
        started(tmp_path, Writing) as group,
        pytest.raises(raft.RaftError, match="`on_version` cannot write"),
    ):
        group.upgrade()


@pytest.mark.parametrize("is_change_right", [False, True])
def test_the_cure_for_a_changed_script_keeps_the_rows(tmp_path, caplog, is_change_right):
    original, changed = "CREATE TABLE t (n CHECK (n < 2))", "CREATE TABLE t (n)"
    with Trio(tmp_path) as trio:
        trio.start(with_scripts(original), 1, 2)
        trio.start(with_scripts(changed), 3)
        # Only member 3, which has run the changed script, accepts a 2.
        rows = [(1,), (2,)] if is_change_right else [(1,)]
        for (n,) in rows:
            trio.groups[3].propose(sql(f"INSERT INTO t VALUES ({n})"))
        trio.groups[1].barrier()
        trio.stop(1)
        forget_scripts(tmp_path / "db-1")
        trio.start(with_scripts(changed), 1)
        assert "may diverge: restart nothing, and call `verify`" in caplog.text
        assert trio.groups[3].verify().differing == (3,)
        trio.groups[3].backup(tmp_path / "backup")
        if not is_change_right:
            trio.replace_third_disk(with_scripts(original))
            trio.start(with_scripts(original, "ALTER TABLE t ADD note"), 1, 2, 3)
            assert trio.groups[1].upgrade() == 2
            assert trio.query("SELECT n FROM t") == [rows] * 3
            assert trio.groups[1].verify().differing == ()
            return
    appended = with_scripts(changed, "ALTER TABLE t ADD note")
    with restored(tmp_path / "backup", appended, count=3) as groups:
        assert groups[0].upgrade() == 2
        assert [query(group, "SELECT n FROM t") for group in groups] == [rows] * 3
        assert groups[0].verify().differing == ()
