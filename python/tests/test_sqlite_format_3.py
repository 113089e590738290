"""Tests the rules of `raftcore.sqlite` that begin with the host's format 3."""

import hashlib
import logging
import sqlite3
import subprocess
import sys

import pytest
from sqlite_support import (
    SCHEMA,
    SWITCH,
    Scripted,
    query,
    restored,
    simulate,
    sql,
    started,
    with_scripts,
)

import raftcore as raft

TOOL = [sys.executable, "-c", "from raftcore._tool import main; raise SystemExit(main())"]
SEED = bytes(range(16))
TABLES = """
    CREATE VIRTUAL TABLE words USING fts5(text);
    CREATE VIRTUAL TABLE boxes USING rtree(id, low, high);
    CREATE VIEW size AS SELECT * FROM pragma_page_count;
    CREATE TABLE odd ("rollback", "check", data);
    INSERT INTO odd VALUES (1, 2, zeroblob(4));
"""
PRELUDE = """
db.execute("INSERT INTO t (n) VALUES (1)")
def fail(*_): raise ValueError("only here")
class Last:
    last = None
    def step(self, value): self.last = value
    def inverse(self, value): pass
    def finalize(self): return self.last
    value = finalize
db.create_function("same", 1, lambda it: it)
db.create_aggregate("last", 1, Last)
db.create_window_function("moving", 1, Last)
"""
STALE_FAILURE = """
Last.step = lambda _, value: value == 3 and fail()
for _ in db.execute("SELECT last(column1) FROM (VALUES (1), (2), (3), (4)) GROUP BY column1"):
    try: db.execute("SELECT date('now', 'localtime')")
    except sqlite3.Error: pass
"""
FAILING_REBUILD = """
db.create_function("f", 1, fail)
db.execute("CREATE VIEW v AS SELECT id AS rowid, f(n) AS a FROM t")
db.execute("CREATE VIRTUAL TABLE found USING fts4(a, content=v)")
try: db.execute("INSERT INTO found (found) VALUES ('rebuild')")
except sqlite3.Error: """
INVALID = "CAST(x'ff' AS TEXT)"
BLOB = "with db.blobopen('odd', 'data', 1) as blob: "


@pytest.fixture(params=["", SWITCH], ids=["first rules", "second rules"])
def machine(tmp_path, request):
    """A database in format 2."""
    with with_scripts(request.param + TABLES + SCHEMA)(tmp_path / "db") as machine:
        machine.persisted()
        yield machine


def apply(machine, command):
    return machine._raftcore_apply(PRELUDE + command, raft.At(2, 0.0))


def assert_rejected_in_format_3(machine, command, reason=None):
    machine._raftcore_use_seed(SEED)
    before = machine.state_digest()
    with pytest.raises(raft.Rejected, match=reason):
        apply(machine, command)
    assert machine.state_digest() == before
    assert apply(machine, sql("SELECT 1")) == [(1,)]


@pytest.mark.parametrize(
    ("statement", "reason"),
    [
        ("SELECT * FROM pragma_cache_size", "pragma_cache_size can differ"),
        ("SELECT count(*) FROM main.PRAGMA_PAGE_COUNT()", "pragma_page_count can differ"),
        ("INSERT INTO t (n) SELECT * FROM pragma_data_version", "pragma_data_version can differ"),
        ("SELECT * FROM size", "pragma_page_count can differ"),
        ("SELECT 1 FROM dbstat", "dbstat can differ"),
        ("CREATE VIRTUAL TABLE pages USING DBSTAT", "dbstat can differ"),
        ("SELECT count(*) FROM sqlite_stmt", "sqlite_stmt can differ"),
        ("PRAGMA page_count", "page_count can differ"),
        ("; /* first */ pragma main . [data_version];", "data_version can differ"),
        ("PRAGMA 'cache_size'; -- = 5", "cache_size can differ"),
        ("ALTER TABLE t ADD c CHECK (total_changes() >= 0)", "total_changes.. can differ"),
        ('alter table odd add c check /**/ ((c) < "Sqlite_Version" ())', "sqlite_version.. can"),
        ("INSERT OR ROLLBACK INTO t (n) VALUES (1)", "write ABORT"),
        ("WITH x AS (SELECT 1) UPDATE/**/or -- '\nRollback t SET n = 2", "write ABORT"),
        ("CREATE TABLE u (n UNIQUE ON CONFLICT /**/ ROLLBACK)", "write ABORT"),
    ],
)
def test_what_format_2_accepts_is_rejected_in_format_3(machine, statement, reason):
    apply(machine, sql("SAVEPOINT s", statement, "ROLLBACK TO s"))
    assert_rejected_in_format_3(machine, sql(statement), reason)
    assert_rejected_in_format_3(machine, f"sqlite3.Cursor(db).execute({statement!r})", reason)


@pytest.mark.parametrize(
    "command",
    [
        "db.executemany('INSERT INTO t (n) VALUES (?)', 5)",
        "db.execute('SELECT :name', [7])",
        "db.execute('SELECT ?', [memoryview(b'abcd')[::2]])",
        "db.execute(5)",
        "db.execute('SELECT 1; SELECT 2')",
        "db.execute('SELECT 1' + chr(0))",
        "db.execute('SELECT ' + chr(0xd800))",
        "db.execute('SELECT 1').fetchmany('all')",
        "db.execute('SELECT 1 IN (' + '?,' * 300_000 + '?)', [0] * 300_001)",
        "db.execute('SELECT ?99999999')",
        "sqlite3.Cursor(db).execute('SELECT ?', [[]])",
        "sqlite3.Cursor(db).execute('SELECT ?', [])",
        "db.blobopen('odd', 'data', 9)",
        BLOB + "blob.write(b'too long')",
        BLOB + "blob.seek(9)",
        sql(f"SELECT last(column1) FROM (VALUES ({INVALID}), ('next'))"),
        sql(f"SELECT moving({INVALID}) OVER ()"),
        sql("SELECT * FROM pragma_user_version"),
        sql("CREATE VIEW v AS SELECT * FROM dbstat", "SELECT * FROM v"),
        sql(
            "CREATE VIEW v AS SELECT id AS rowid, total_changes() AS a FROM t",
            "CREATE VIRTUAL TABLE f USING fts4(a, content=v)",
            "INSERT INTO f (f) VALUES ('rebuild')",
        ),
        "db.backup(None)",
        "try: db.execute('INSERT INTO t (n) VALUES (-1)')\nexcept sqlite3.Error: db.rollback()",
        "with db: raise raft.Rejected('no')",
        "try: {}['key']\nexcept KeyError: db.executemany('INSERT INTO t (n) VALUES (?)', 5)",
        "try:\n  try: db.execute('SELECT :name', [7])\n  except Exception as error:\n"
        "    wrapper = LookupError(); wrapper.orig = error; raise wrapper\n"
        "except LookupError as wrapper: raise wrapper.orig",
    ],
)
def test_what_stops_a_member_in_format_2_is_rejected_in_format_3(machine, command):
    with pytest.raises((sqlite3.Error, TypeError, ValueError, BufferError)):
        apply(machine, command)
    machine.persisted()
    assert_rejected_in_format_3(machine, command)


@pytest.mark.parametrize(
    "command",
    [
        "Last.finalize = fail\n"
        + sql("SELECT last(json_extract('{}', column1)) FROM (VALUES ('$'), ('no path'))"),
        "class Count(list): step, finalize = list.append, list.__len__\n"
        "db.create_aggregate('last', 1, Count)\n"
        + sql(f"SELECT last(column1) FROM (VALUES ({INVALID}), ('next'))"),
    ],
)
def test_a_bad_value_beside_an_aggregate_is_rejected_in_both_formats(machine, command):
    with pytest.raises(raft.Rejected):
        apply(machine, command)
    assert_rejected_in_format_3(machine, command)


def test_invalid_text_for_a_function_is_rejected_under_both_rules(machine):
    assert_rejected_in_format_3(machine, sql(f"SELECT same({INVALID})"), "not UTF-8")


@pytest.mark.parametrize(
    "command",
    [
        "fail()",
        "try: db.execute('SELECT unknown()')\nexcept sqlite3.Error: db.rollback(); raise",
        "try: fail()\nexcept ValueError: db.execute('ROLLBACK')",
        "try: fail()\nfinally: db.close()",
        "with db: fail()",
        STALE_FAILURE,
        FAILING_REBUILD + "db.rollback()",
        FAILING_REBUILD + "\n    try: db.rollback()\n    except sqlite3.Error: pass\n    raise",
        STALE_FAILURE.replace("db.execute(\"SELECT date('now', 'localtime')\")", "db.commit()"),
        "try: db.execute('SELECT unknown()')\nfinally:\n  try: db.rollback()\n  except: pass",
        "rows = db.execute('SELECT * FROM t')\nwith db:\n  try: db.execute('DROP TABLE child')\n"
        "  except sqlite3.Error: raise raft.Rejected('locked')",
        "raise ValueError('Binding port 80 has failed')",
        "Last.step = fail; Last.finalize = lambda _: db.execute('SELECT 1').fetchone()[0]\n"
        "db.execute('SELECT last(1)')",
        sql("SELECT unknown()"),
        sql("SELECT * FROM missing"),
        sql("nonsense"),
        sql("CREATE VIRTUAL TABLE v USING missing"),
        "db.create_function('f', 0, fail); db.execute('SELECT f()')",
        "db.create_function('f', 0, db.commit); db.execute('SELECT f()')",
        "Last.step = fail; db.execute('SELECT last(1)')",
        "del Last.finalize; db.execute('SELECT last(1)')",
        "Last.__init__ = fail; db.execute('SELECT last(1)')",
        "Last.value = fail; db.execute('SELECT moving(1) OVER ()')",
        "Last.step = fail\ntry: db.execute('SELECT last(1)')\nfinally: db.execute('SELECT 1')",
        "db.executemany('INSERT INTO t (n) VALUES (?)', map(fail, [1]))",
        "db.row_factory = fail; db.execute('SELECT 1').fetchall()",
        "rows = db.execute('SELECT 1'); rows.close(); rows.fetchall()",
        "try: db.commit()\nexcept sqlite3.Error: sqlite3.Cursor(db).execute('SELECT unknown()')",
    ],
)
def test_an_error_that_can_depend_on_the_member_still_stops_it(machine, command):
    machine._raftcore_use_seed(SEED)
    with pytest.raises((sqlite3.Error, ValueError)):
        apply(machine, command)


def test_sql_that_only_looks_refused_is_accepted(machine):
    machine._raftcore_use_seed(SEED)
    statements = [
        "INSERT INTO t (n, note) VALUES (1, 'it''s INSERT OR ROLLBACK') -- UPDATE OR ROLLBACK",
        "UPDATE odd SET data = 1 WHERE 0 OR rollback",
        'SELECT 1 AS "insert or rollback", 2 AS [update or rollback], 3 AS `on conflict rollback`',
        "ALTER TABLE t ADD c date(10) CHECK (c != 'random()' AND abs(c)) REFERENCES time (id)",
        "PRAGMA cache_size = -4000",
        "PRAGMA foreign_keys = ON",
        "SELECT * FROM pragma_table_info('t'), pragma_page_size",
        "INSERT INTO words VALUES ('tea')",
        "CREATE VIRTUAL TABLE more USING rtree(id, low, high)",
        "INSERT INTO boxes VALUES (1, 2, 3)",
        "SELECT id, last(text) FROM boxes, words('tea') WHERE low < 5",
    ]
    assert apply(machine, sql(*statements)) == [(1, "tea")]
    assert machine.db.execute("SELECT count(*) FROM size, dbstat").fetchone()[0] > 0


def test_the_steps_to_rebuild_a_table_are_rejected_and_keep_the_child_rows(tmp_path):
    kind = with_scripts("""CREATE TABLE users (id INTEGER PRIMARY KEY);
        CREATE TABLE orders (user REFERENCES users ON DELETE CASCADE);
        INSERT INTO users VALUES (1); INSERT INTO orders VALUES (1);""")
    with started(tmp_path, kind) as group:
        with pytest.raises(raft.Rejected, match="rebuild a table in a migration"):
            group.propose(sql("PRAGMA foreign_keys = OFF", "DROP TABLE users"))
        assert query(group, "SELECT * FROM orders") == [(1,)]


def test_a_check_from_before_the_raise_does_not_block_later_changes(machine):
    apply(machine, sql("ALTER TABLE t ADD old CHECK (total_changes() >= 0)"))
    machine._raftcore_use_seed(SEED)
    assert apply(machine, sql("ALTER TABLE t ADD new CHECK (new > 0)")) == []


def test_the_trial_passes_what_is_harmless_and_refuses_a_check_that_can_differ(tmp_path):
    harmless = """PRAGMA foreign_keys = OFF; INSERT OR ROLLBACK INTO t VALUES (1);
        PRAGMA page_count; CREATE VIRTUAL TABLE pages USING dbstat;
        ALTER TABLE t ADD due CHECK (due IS date(due))"""
    with started(tmp_path, with_scripts("CREATE TABLE t (n)", harmless)) as group:
        assert group.upgrade() == 2
    harmful = "ALTER TABLE t ADD c CHECK (c <= CURRENT_DATE)"
    advice = r"migration 3 .* current_date\(\) can differ.* run `raftcore upgrade`"
    with started(tmp_path, with_scripts("CREATE TABLE t (n)", harmless, harmful)) as group:
        with pytest.raises(sqlite3.DatabaseError, match=advice):
            group.upgrade()
        assert group.status().machine_version == 2
        subprocess.run([*TOOL, "upgrade", "log", "--yes"], cwd=tmp_path, check=True)
        assert query(group, "SELECT n, c FROM t") == [(1, None)]


def test_format_3_stops_no_timer_and_no_migration(tmp_path):
    statements = (
        "PRAGMA foreign_keys = OFF",
        "PRAGMA page_count",
        "SELECT * FROM dbstat",
        "INSERT OR ROLLBACK INTO t (n) VALUES (1)",
    )
    script = "; ".join((*statements, "ALTER TABLE t ADD c CHECK (c <= CURRENT_DATE)"))
    with with_scripts("CREATE TABLE t (n)", script)(tmp_path / "db") as machine:
        machine.persisted()
        machine._raftcore_use_seed(SEED)
        machine.on_deadline = lambda _: [machine.db.execute(it) for it in statements]
        machine._raftcore_on_deadline(raft.At(2, 0.0))
        machine._raftcore_on_version(2)
        assert machine.db.execute("SELECT n FROM t").fetchall() == [(1,), (1,)]


Tokens = with_scripts(
    f"{SWITCH} CREATE TABLE t (token DEFAULT (hex(randomblob(16)))); INSERT INTO t DEFAULT VALUES",
    "INSERT INTO t DEFAULT VALUES",
)
NEW_TOKEN = sql("INSERT INTO t DEFAULT VALUES RETURNING token")


def seed_of(group):
    return group.read(lambda machine: machine._raftcore_db._functions.seed)


def test_two_clusters_share_only_the_values_of_the_first_migration(tmp_path):
    clusters = []
    for name in ("one", "two"):
        with started(tmp_path / name, Tokens) as group:
            group.propose(NEW_TOKEN)
            group.upgrade()
            clusters.append(query(group, "SELECT token FROM t"))
    assert [a == b for a, b in zip(*clusters, strict=True)] == [True, False, False]


def test_the_rule_for_seeded_values_never_changes(tmp_path):
    with Tokens(tmp_path / "db") as machine:
        machine.persisted()
        machine._raftcore_use_seed(SEED)
        [(token,)] = machine._raftcore_apply(NEW_TOKEN, raft.At(7, 0.0, 3))
    assert token == hashlib.shake_256(SEED + b"command 3 7 1").hexdigest(16).upper()


def test_a_replay_a_snapshot_and_a_backup_keep_the_seed(tmp_path):
    with started(tmp_path, Tokens) as group:
        group.propose(NEW_TOKEN)
        group.upgrade()
        seed, tokens = seed_of(group), query(group, "SELECT token FROM t")
    assert len(seed) == 16
    for is_rebuilt in (False, True, True):
        if is_rebuilt:
            (tmp_path / "db").unlink()
        with started(tmp_path, Tokens) as group:
            assert (seed_of(group), query(group, "SELECT token FROM t")) == (seed, tokens)
            if is_rebuilt and not (tmp_path / "backup").exists():
                group.backup(tmp_path / "backup")
    with restored(tmp_path / "backup", Tokens, count=2) as groups:
        assert [seed_of(group) for group in groups] == [seed, seed]


def test_no_status_or_log_line_shows_the_seed(tmp_path, caplog):
    caplog.set_level(logging.DEBUG)
    with started(tmp_path, Tokens) as group:
        group.propose(NEW_TOKEN)
        group.snapshot()
        seed, shown = seed_of(group), repr(group.status()) + caplog.text
        shown += subprocess.check_output([*TOOL, "status", "log", "--json"], cwd=tmp_path).decode()
    assert f"{tmp_path / 'db'} uses format 3" in shown
    for form in (seed.hex(), seed[::-1].hex(), int.from_bytes(seed, "little"), list(seed), seed):
        assert str(form) not in shown


def test_the_test_kit_takes_the_seed_from_its_own(tmp_path):
    def first_token(name, seed):
        with simulate(tmp_path / name, dict.fromkeys((1, 2, 3), Tokens), seed=seed) as simulation:
            return simulation.group(1).propose(NEW_TOKEN)

    assert first_token("a", 1) == first_token("b", 1) != first_token("c", 2)


def test_a_read_may_use_what_a_command_may_not(tmp_path):
    with started(tmp_path, Scripted) as group:
        assert query(group, "SELECT * FROM pragma_page_count") == query(group, "PRAGMA page_count")
