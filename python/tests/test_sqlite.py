"""Tests `raftcore.sqlite`, on one real host and in the test kit."""

import io
import sqlite3
import threading
import tracemalloc
from contextlib import ExitStack, closing

import pytest
from sqlite_support import (
    SCHEMA,
    SWITCH,
    InFormat2,
    Scripted,
    committed,
    forget_scripts,
    members,
    query,
    simulate,
    sql,
    started,
    with_scripts,
)

import raftcore as raft
from raftcore.testing import SimulationFailure

in_format_2 = pytest.mark.parametrize("group", [InFormat2], indirect=True)


@pytest.fixture
def group(tmp_path, request):
    with started(tmp_path, getattr(request, "param", Scripted)) as group:
        group.propose(sql("INSERT INTO t (n) VALUES (1)"))
        group.snapshot()
        group.propose(sql("INSERT INTO t (n) VALUES (2)"))
        yield group


REJECTS_WITH_OPEN_CURSOR = """
def delete():
    rows = db.execute("DELETE FROM t RETURNING n")
    raise raft.Rejected("no")
delete()
"""
REFUSED = {
    "db.commit()": "owns the transaction",
    "db.close()": "owns the connection",
    "db.rollback()": "owns the transaction",
    "db.executescript('DELETE FROM t')": "owns the transaction",
    "with db: pass": "owns the transaction",
    "db.isolation_level = None": "owns the transaction",
    sql("COMMIT"): "owns the transaction",
    sql("END"): "owns the transaction",
    sql("RELEASE Raft_Mark"): "owns the transaction",
    sql("DELETE FROM RAFT_MARK"): "belong to raftcore",
    sql("ALTER TABLE raft_mark RENAME TO x"): "belong to raftcore",
    sql("ANALYZE"): "belong to raftcore: with ANALYZE, name a table",
    sql("PRAGMA user_version = 9"): "not replicated",
    sql("PRAGMA defer_foreign_keys = ON"): "not replicated",
    sql("CREATE TEMP TABLE u (n)"): "not replicated",
    sql("ATTACH ':memory:' AS other"): "not replicated",
    sql("SELECT RANDOM()"): "pass `at.time`",
    sql("SELECT * FROM dice"): "pass `at.time`",
    sql("SELECT datetime('now')"): "pass `at.time`",
    sql("SELECT CURRENT_TIMESTAMP"): "pass `at.time`",
}
REJECTED = {
    sql("CREATE TABLE u (n REFERENCES t DEFERRABLE INITIALLY DEFERRED)"): (
        # The text is a replicated result, so all releases must give the same.
        "^many commands share a transaction: remove INITIALLY DEFERRED$"
    ),
    sql("CREATE TABLE u (n UNIQUE ON CONFLICT ROLLBACK)"): "remove CONFLICT ROLLBACK",
    sql("INSERT OR FAIL INTO t (n) VALUES (5), (-1)"): "CHECK constraint failed",
    sql("INSERT INTO child VALUES (99)"): "FOREIGN KEY constraint failed",
    "db.execute('DROP TABLE child'); raise raft.Rejected('no')": "no",
    REJECTS_WITH_OPEN_CURSOR: "no",
    "try: db.execute('ANALYZE')\nexcept sqlite3.Error as e: raise raft.Rejected(str(e))": (
        "^the tables raft_mark and raft_migrations belong to raftcore$"
    ),
}
BAD_VALUES = {
    sql("SELECT json('{')"): "malformed JSON",
    sql("INSERT INTO t (id) VALUES ('text')"): "datatype mismatch",
    "db.execute('INSERT INTO t (n) VALUES (?)', (2**63,))": "too large",
}


@in_format_2
def test_a_rejected_command_changes_nothing_and_commits_nothing(group, tmp_path):
    before = group.read(Scripted.state_digest)
    for command, reason in REJECTED.items():
        with pytest.raises(raft.Rejected, match=reason):
            group.propose(sql("INSERT INTO t (n) VALUES (3)") + "\n" + command)
        assert group.read(Scripted.state_digest) == before, command
        assert committed(tmp_path / "db", "SELECT n FROM t") == [(1,)], command
    group.snapshot()
    assert committed(tmp_path / "db", "SELECT n FROM t") == [(1,), (2,)]


def sqlite_authorizes_defaults():
    actions = []
    with closing(sqlite3.connect(":memory:")) as db:
        db.set_authorizer(lambda action, *_: actions.append(action) or sqlite3.SQLITE_OK)
        db.execute("CREATE TABLE u (n DEFAULT (random()))")
    return sqlite3.SQLITE_FUNCTION in actions


@pytest.mark.parametrize("default", ["CURRENT_TIMESTAMP", "(1 + random())"])
def test_a_refused_default_is_rejected_or_else_skipped(tmp_path, default):
    stops = sqlite_authorizes_defaults()
    with started(tmp_path, InFormat2) as group:
        group.propose(sql("INSERT INTO t (n) VALUES (1)"))
        before = group.read(Scripted.state_digest)
        command = sql("INSERT INTO t (n) VALUES (3)", f"CREATE TABLE u (n DEFAULT {default})")
        with pytest.raises(raft.OutcomeUnknown if stops else raft.Rejected, match="can differ"):
            group.propose(command)
        if stops:
            group.skip_command(group.status().failed_command)
    with started(tmp_path, InFormat2) as group:
        assert group.read(Scripted.state_digest) == before


@pytest.mark.parametrize(("rules", "differing"), [("", (1, 2)), (SWITCH, ())])
def test_a_check_of_an_added_column_needs_rules_2_for_random(tmp_path, rules, differing):
    """Reproduces a known fault, and its cure."""
    schema = f"{rules} CREATE TABLE t (n); ALTER TABLE t ADD c CHECK (random() > 0)"
    with members(tmp_path, with_scripts(schema)) as [(_, group), _]:
        group.propose(
            "for n in range(64): db.execute('INSERT OR IGNORE INTO t (n) VALUES (?)', [n])"
        )
        assert group.verify().differing == differing


@pytest.mark.parametrize(("command", "reason"), BAD_VALUES.items())
def test_a_bad_value_changes_nothing_and_commits_earlier_commands(group, tmp_path, command, reason):
    before = group.read(Scripted.state_digest)
    with pytest.raises(raft.Rejected, match=reason):
        group.propose(sql("INSERT INTO t (n) VALUES (3)") + "\n" + command)
    assert group.read(Scripted.state_digest) == before
    assert committed(tmp_path / "db", "SELECT n FROM t") == [(1,), (2,)]


@pytest.mark.parametrize(("command", "reason"), REFUSED.items())
def test_a_refused_statement_rejects_its_command(group, command, reason):
    before = group.read(Scripted.state_digest)
    with pytest.raises(raft.Rejected, match=reason):
        group.propose(sql("INSERT INTO t (n) VALUES (3)") + "\n" + command)
    assert group.read(Scripted.state_digest) == before
    assert group.propose(sql("SELECT count(*) FROM t")) == [(2,)]


def test_what_format_2_rejects_is_rejected_in_format_3(group):
    before = group.read(Scripted.state_digest)
    defaults = [sql(f"CREATE TABLE u (n DEFAULT {it})") for it in ("CURRENT_DATE", "(random())")]
    for command in (*REJECTED, *defaults):
        with pytest.raises(raft.Rejected):
            group.propose(sql("INSERT INTO t (n) VALUES (3)") + "\n" + command)
        assert group.read(Scripted.state_digest) == before, command


@in_format_2
@pytest.mark.parametrize(("command", "reason"), REFUSED.items())
def test_a_refused_statement_stops_the_member_and_commits_nothing(group, tmp_path, command, reason):
    with pytest.raises(raft.OutcomeUnknown) as caught:
        group.propose(command)
    assert reason in str(caught.value.__cause__)
    assert committed(tmp_path / "db", "SELECT n FROM t") == [(1,)]


def test_the_last_rowid_does_not_depend_on_earlier_calls(group):
    ignored = "result = db.execute('INSERT OR IGNORE INTO t (id) VALUES (1)').lastrowid"
    assert group.propose(ignored) == 0


def test_an_unfinished_read_blocks_no_later_command(group):
    kept = []
    group.read(lambda machine: kept.append(machine.db.execute("SELECT * FROM t")))
    group.propose(sql("DROP TABLE child"))
    with pytest.raises(sqlite3.ProgrammingError, match="closed cursor"):
        kept[0].fetchall()


def test_another_thread_gets_the_version_but_not_the_connection(group):
    machines = []
    group.read(machines.append)
    (machine,) = machines
    assert machine.version_in_force == 1
    with pytest.raises(raft.UsageError, match=r"Group\.read"):
        machine.db.execute("SELECT 1")


def test_ordinary_sql_works_and_is_committed_only_with_the_mark(group, tmp_path):
    group.propose(
        sql("ALTER TABLE t ADD COLUMN kind DEFAULT date", "ALTER TABLE child RENAME TO c")
    )
    group.propose(sql("ALTER TABLE c ADD COLUMN size CHECK (size > 0)"))
    group.propose(sql("SAVEPOINT mine", "DELETE FROM t", "ROLLBACK TO mine"))
    assert group.propose(sql("SELECT value FROM json_each('[7]')")) == [(7,)]
    assert len(group.propose(sql("PRAGMA table_info(t)"))) == 4
    assert query(group, "SELECT note, kind FROM t") == [("a;b", "date")] * 2
    assert committed(tmp_path / "db", "SELECT * FROM t") == [(1, 1, "a;b")]


def test_a_read_cannot_write_but_may_use_any_function(group):
    for statement in ("INSERT INTO t (n) VALUES (2)", "DROP TABLE t", "COMMIT", "SAVEPOINT s"):
        with pytest.raises(sqlite3.DatabaseError, match=r"readonly|owns the transaction"):
            query(group, statement)
    with pytest.raises(sqlite3.DatabaseError, match="readonly"):
        group.read(lambda machine: machine.db.blobopen("t", "note", 1))
    assert query(group, "SELECT date(n, 'unixepoch') FROM t") == [("1970-01-01",)] * 2


SWALLOWS_ROLLBACK = """
for statement in ("INSERT OR ROLLBACK INTO t (n) VALUES (-1)", "INSERT INTO t (n) VALUES (9)"):
    try: db.execute(statement)
    except sqlite3.Error: pass
"""
REJECTS_FULL_DISK = """
try: db.execute("INSERT INTO t (n) SELECT zeroblob(100000) FROM t")
except sqlite3.Error: raise raft.Rejected("failed") from None
"""


@pytest.mark.parametrize(
    ("kind", "command", "reason"),
    [
        (InFormat2, sql("INSERT OR ROLLBACK INTO t (n) VALUES (-1)"), "has ended it"),
        (InFormat2, SWALLOWS_ROLLBACK, "has ended it"),
        (Scripted, sql("INSERT INTO t (n) VALUES (zeroblob(100000))"), "disk is full"),
        (Scripted, REJECTS_FULL_DISK, "disk is full"),
        (Scripted, sql("DELETE FROM t", "SELECT unknown FROM t"), "no such column"),
    ],
)
def test_a_failure_stops_the_member_and_nothing_more_is_written(tmp_path, kind, command, reason):
    with started(tmp_path, kind) as group:
        group.propose(sql("INSERT INTO t (n) VALUES (1)"))
        group.snapshot()
        group.propose(sql("INSERT INTO t (n) VALUES (2)"))
        group.read(lambda machine: machine.db._run("PRAGMA max_page_count = 10"))
        with pytest.raises(raft.RaftError, match=reason):
            group.propose(command)
        with pytest.raises(raft.StoppedError):
            group.propose(sql("SELECT 1"))
    assert committed(tmp_path / "db", "SELECT n FROM t") == [(1,)]


class Migrated(Scripted):
    migrations = (
        SCHEMA,
        "ALTER TABLE t ADD COLUMN unit; UPDATE t SET n = n * 1000, unit = 'g'",
        "UPDATE t SET n = n + 1; CREATE UNIQUE INDEX one ON t (n)",
    )
    told = 1

    def on_version(self, version):
        self.told = version


def test_an_upgrade_that_skips_a_version_runs_each_migration_once(tmp_path):
    kinds = dict.fromkeys((1, 2, 3), Scripted)
    with simulate(tmp_path, kinds) as simulation:
        simulation.group(1).propose(sql("INSERT INTO t (n) VALUES (5), (5)"))
        for id in kinds:
            kinds[id] = Migrated
            simulation.restart(id)
        simulation.check()
        assert query(simulation.group(1), "SELECT n FROM t") == [(5,), (5,)]
        # Member 3 keeps two equal rows, on which the last migration would fail.
        simulation.crash(3)
        simulation.advance(5)
        simulation.group(1).propose(sql("DELETE FROM t WHERE id = 2"))
        stale = (tmp_path / "3").read_bytes()
        simulation.restart(3)
        assert simulation.group(1).upgrade() == 3
        simulation.restart(2)
        simulation.check()
        simulation.machine(3).close()
        (tmp_path / "3").write_bytes(stale)
        assert committed(tmp_path / "3", "SELECT n FROM t") == [(5,), (5,)]
        simulation.restart(3)
        for id in kinds:
            assert query(simulation.group(id), "SELECT n, unit FROM t") == [(5001, "g")]
            assert simulation.group(id).read(lambda it: (it.version_in_force, it.told)) == (3, 3)


class Families(Scripted):
    migrations = (
        """CREATE TABLE parent (id INTEGER PRIMARY KEY);
        CREATE TABLE child (id REFERENCES parent ON DELETE CASCADE)""",
        """CREATE TABLE new (id INTEGER PRIMARY KEY CHECK (id > 0));
        INSERT INTO new SELECT * FROM parent;
        DROP TABLE parent; ALTER TABLE new RENAME TO parent""",
    )


def test_a_migration_rebuilds_a_table_without_a_cascade(tmp_path):
    with started(tmp_path, Families) as group:
        group.propose(sql("INSERT INTO parent VALUES (1)", "INSERT INTO child VALUES (1)"))
        group.upgrade()
        assert query(group, "SELECT * FROM child") == [(1,)]
        assert group.propose(sql("DELETE FROM parent", "SELECT * FROM child")) == []


def test_a_migration_that_fails_on_the_rows_can_be_corrected(tmp_path):
    class Orphans(Families):
        migrations = (Families.migrations[0], "DELETE FROM parent")

        def _raftcore_upgrade_trial(self):
            """Make no trial, like the tool's `upgrade`."""

    with started(tmp_path, Orphans) as group:
        group.propose(sql("INSERT INTO parent VALUES (1)", "INSERT INTO child VALUES (1)"))
        with pytest.raises(raft.RaftError, match=r"foreign key of the table child; correct that"):
            group.upgrade()
    with started(tmp_path, Families) as group:
        assert query(group, "SELECT * FROM parent, child") == [(1, 1)]
        assert group.read(lambda it: it.version_in_force) == 2


def test_a_migration_that_was_edited_before_its_record_gets_a_warning(tmp_path, caplog):
    class Edited(Scripted):
        migrations = (SCHEMA.replace("n >= 0", "n >= 1"),)

    for kind in (Scripted, Migrated, Edited):
        assert "was changed" not in caplog.text
        with started(tmp_path, kind) as group:
            group.snapshot()
        forget_scripts(tmp_path / "db")
    assert "migration 1 was changed" in caplog.text


def test_a_command_that_needs_a_later_migration_says_so(tmp_path):
    with started(tmp_path, Migrated) as group, pytest.raises(raft.RaftError, match="only 1 of the"):
        group.propose(sql("SELECT unit FROM t"))


@pytest.mark.parametrize(
    ("script", "reason"),
    [
        ("ALTER TABLE missing ADD COLUMN n", "no such table"),
        ("BEGIN; DELETE FROM t; ROLLBACK", "owns the transaction"),
        ("UPDATE t SET n = unixepoch()", "at.time"),
        ("CREATE TABLE u (n DEFAULT CURRENT_DATE)", "at.time"),
        ("UPDATE t SET n = 'open", "unrecognized token"),
    ],
)
def test_a_faulty_migration_is_refused_before_the_host_starts(tmp_path, script, reason):
    class Faulty(Scripted):
        migrations = (SCHEMA, script)

    with pytest.raises(ValueError, match=f"migration 2 failed: .*{reason}"):
        Faulty(tmp_path / "db")


def test_a_version_without_a_migration_is_refused_before_the_host_starts(tmp_path):
    class Versioned(Scripted):
        def machine_version(self):
            return 2

    with pytest.raises(TypeError, match="append to migrations"):
        Versioned(tmp_path / "db")


def test_a_subclass_may_set_up_the_connection(tmp_path):
    class Custom(Scripted):
        migrations = ("CREATE TABLE t (n); INSERT INTO t VALUES (seven()), (CAST(x'ff' AS TEXT))",)

        def __init__(self, path):
            super().__init__(path)
            self.db.create_function("seven", 0, lambda: 7)
            self.db.row_factory = lambda cursor, row: {cursor.description[0][0]: row[0]}

    for _ in range(2):
        with started(tmp_path, Custom) as group:
            assert query(group, "SELECT n FROM t LIMIT 1") == [{"n": 7}]
            assert not group.verify().silent


def test_a_file_with_other_data_is_refused_and_kept(tmp_path):
    committed(tmp_path / "db", "CREATE TABLE mine (n)")
    with pytest.raises(ValueError, match="not replicated"):
        Scripted(tmp_path / "db")
    assert committed(tmp_path / "db", "SELECT name FROM sqlite_master") == [("mine",)]


def test_a_restore_that_was_not_persisted_is_discarded(group, tmp_path):
    group.snapshot()
    snapshot = io.BytesIO()
    group.read(lambda machine: machine.save_to(snapshot))
    snapshot.seek(0)
    with Scripted(tmp_path / "other/db") as other:
        other.persisted()
        other.restore_from(snapshot)
        assert other.state_digest() == group.read(Scripted.state_digest)
    with started(tmp_path / "other") as new:
        assert query(new, "SELECT n FROM t") == []


def test_a_snapshot_is_of_one_moment_and_does_not_stop_commands(tmp_path):
    is_frozen, may_write, snapshot = threading.Event(), threading.Event(), io.BytesIO()

    class Slow(Scripted):
        def freeze(self):
            write = super().freeze()
            is_frozen.set()

            def write_later(file):
                assert may_write.wait(60)
                write(snapshot)
                file.write(snapshot.getvalue())

            return write_later

    with started(tmp_path, Slow) as group, ExitStack() as stack:
        group.propose(sql("INSERT INTO t (n) VALUES (1)"))
        saving = threading.Thread(target=group.snapshot)
        saving.start()
        stack.callback(saving.join)
        stack.callback(may_write.set)
        assert is_frozen.wait(60)
        group.propose(sql("INSERT INTO t (n) VALUES (2)"))
        group.verify()
    (tmp_path / "copy").write_bytes(snapshot.getvalue())
    assert committed(tmp_path / "copy", "SELECT n FROM t") == [(1,)]
    assert sorted(path.name for path in tmp_path.iterdir()) == ["copy", "db", "log"]


def test_a_snapshot_and_its_restore_are_streamed(tmp_path):
    with started(tmp_path) as group:
        for _ in range(200):
            group.propose(sql("INSERT INTO t (n) VALUES (zeroblob(100000))"))
        tracemalloc.start()
        group.snapshot()
    (tmp_path / "db").unlink()
    with started(tmp_path) as group:
        group.verify()
        peak = tracemalloc.get_traced_memory()[1]
        tracemalloc.stop()
        assert query(group, "SELECT sum(length(n)) FROM t") == [(20_000_000,)]
    assert peak < 4_000_000


def test_the_digest_compares_contents_and_not_pages(tmp_path):
    def digest(name, *statements):
        with started(tmp_path / name) as group:
            group.propose(sql(*statements))
            return group.read(Scripted.state_digest)

    plain = digest("a", "INSERT INTO t (n) VALUES (1)")
    assert plain == digest("b", "INSERT INTO t (n) VALUES (zeroblob(99999))", "UPDATE t SET n = 1")
    assert plain != digest("c", "INSERT INTO t (n) VALUES ('1')")
    assert plain != digest("d", "INSERT INTO t (n) VALUES (1)", "CREATE INDEX i ON t (n)")


class Indexed(Scripted):
    migrations = (
        """CREATE VIRTUAL TABLE words USING fts5(text);
        CREATE VIRTUAL TABLE places USING rtree(id, low, high);
        CREATE TABLE pairs (a, b, PRIMARY KEY (a, b)) WITHOUT ROWID""",
    )


@pytest.mark.parametrize("seed", range(2))
def test_virtual_tables_agree_under_faults(tmp_path, seed):
    def client(group, random):
        n = random.randrange(20)
        query(group, f"SELECT * FROM words('w{n}'), places WHERE low > 3")
        group.propose(
            sql(
                f"INSERT INTO words VALUES ('w{n}')",
                f"INSERT INTO places VALUES (NULL, {n}, 50)",
                f"INSERT INTO pairs VALUES ({n}, 0)",
            )
        )

    with simulate(tmp_path, dict.fromkeys((1, 2, 3), Indexed), seed=seed) as simulation:
        simulation.run(40, client)


@pytest.mark.parametrize("module", ["fts4", "fts5"])
@pytest.mark.parametrize("before", [(), ("ANALYZE t",)], ids=str)
def test_a_command_leaves_no_terms_in_memory(tmp_path, module, before):
    schema = f"{SWITCH} {SCHEMA}\nCREATE VIRTUAL TABLE words USING {module}(text)"
    search = "SELECT text FROM words WHERE words MATCH 'tea'"
    with started(tmp_path, with_scripts(schema)) as group:
        group.propose(sql(*before, "INSERT INTO words VALUES ('tea')"))
        digest = group.read(Scripted.state_digest)
        assert query(group, search) == [("tea",)]
        assert group.propose(sql(search)) == [("tea",)]
        group.snapshot()
        assert group.read(Scripted.state_digest) == digest


def test_the_kit_finds_the_command_that_differs(tmp_path):
    with simulate(tmp_path, dict.fromkeys((1, 2, 3), Scripted)) as simulation:
        simulation.group(1).propose(sql("INSERT INTO t (n) VALUES (1)"))
        simulation.group(1).propose("db.execute('UPDATE t SET n = ?', (id(db),))")
        with pytest.raises(SimulationFailure) as caught:
            simulation.check()
    assert caught.value.index == 2
