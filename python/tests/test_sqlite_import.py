"""Tests `raftcore.sqlite.import_file`: what it keeps, and what it refuses."""

import os
import runpy
import shutil
import sqlite3
import subprocess
import sys
import tarfile
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest
from sqlite_support import (
    SCHEMA,
    SWITCH,
    Scripted,
    committed,
    query,
    restored,
    sql,
    started,
    with_scripts,
    write_file,
)

from raftcore.sqlite import import_file

RELEASED = Path(__file__).resolve().parents[2] / "tests/releases/upgrade"
TABLE = "CREATE TABLE t (a UNIQUE, b);"
FILLED = f"{TABLE} INSERT INTO t VALUES (1, 'one');"
WAL = "PRAGMA journal_mode = WAL;"
Plain = with_scripts(TABLE)
only_linux = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")


@pytest.fixture
def source(tmp_path):
    return tmp_path / "source"


@pytest.fixture
def backup(tmp_path):
    return tmp_path / "backup"


def contents(folder):
    """Leave out the bytes of -shm files, to which every reader writes."""
    return {
        path.name: path.read_bytes() if path.is_file() and "-shm" not in path.name else None
        for path in folder.iterdir()
    }


def imported(source, kind=Plain, count=1):
    before, backup = contents(source.parent), source.with_name("backup")
    import_file(source, kind, backup)
    assert contents(source.parent) == {**before, "backup": backup.read_bytes()}
    return restored(backup, kind, count)


def assert_refused(source, reason, kind=Plain):
    before = contents(source.parent)
    with pytest.raises(ValueError, match=f"^cannot import .*?source: .*{reason}"):
        import_file(source, kind, source.with_name("backup"))
    assert contents(source.parent) == before


def write_and_crash(path, script):
    program = "db = sqlite3.connect(sys.argv[1]); db.executescript(sys.argv[2]); os._exit(0)"
    command = [sys.executable, "-c", f"import os, sqlite3, sys; {program}", path, script]
    subprocess.run(command, check=True, timeout=120)


def test_a_file_stands_for_the_first_migration_and_upgrade_runs_the_rest(source, backup, caplog):
    kind = with_scripts(f"{SWITCH} {SCHEMA} INSERT INTO t (n) VALUES (9)", "UPDATE t SET n = n + 1")
    write_file(source, f"{SCHEMA} INSERT INTO t (n) VALUES (1), (2); DELETE FROM t WHERE n = 2")
    import_file(str(source), kind, str(backup), group=7)
    assert not caplog.records
    with restored(backup, kind, count=3, id=7) as groups:
        groups[1].propose(sql("INSERT INTO t (n, note) VALUES (5, random())"))
        assert query(groups[2], "SELECT id, n FROM t") == [(1, 1), (3, 5)]
        assert groups[0].upgrade() == 2
        assert query(groups[2], "SELECT id, n FROM t") == [(1, 2), (3, 6)]
        found = groups[0].verify()
        assert found.differing == found.silent == ()


@pytest.mark.parametrize(
    "settings",
    [
        WAL,
        "PRAGMA auto_vacuum = FULL; PRAGMA journal_mode = PERSIST;",
        "PRAGMA page_size = 512; PRAGMA auto_vacuum = INCREMENTAL;",
        f"PRAGMA page_size = 65536; {WAL}",
    ],
)
def test_a_file_with_other_settings_keeps_its_rowids_and_header(source, settings):
    schema = """
        CREATE TABLE "a ""b" (text, size AS (length(text)));
        CREATE VIRTUAL TABLE words USING fts5 (text, content='t');
        CREATE VIRTUAL TABLE contentless USING fts4 (text, content='');
        CREATE VIRTUAL TABLE boxes USING rtree (id, low, high);
        CREATE TABLE t (text);
    """
    rows = """
        INSERT INTO t (rowid, text) VALUES (70, 'tea');
        INSERT INTO words (words) VALUES ('rebuild');
        PRAGMA user_version = 5; PRAGMA application_id = 6; CREATE TABLE extra (n); ANALYZE;
    """
    with imported(write_file(source, settings + schema + rows), with_scripts(schema)) as [group]:
        group.propose(sql("DROP TABLE extra"))
        group.snapshot()
        assert query(group, "SELECT rowid, text FROM words('tea')") == [(70, "tea")]
    header = "SELECT * FROM pragma_page_size, pragma_user_version, pragma_application_id"
    assert committed(source.parent / "cluster/db-1", header) == [(4096, 5, 6)]


def test_the_wal_of_a_killed_writer_is_included(source):
    write_and_crash(source, WAL + FILLED)
    with imported(source) as [group]:
        assert query(group, "SELECT a FROM t") == [(1,)]


def test_only_the_commits_of_a_live_writer_are_included(source):
    with closing(sqlite3.connect(source)) as writer:
        writer.executescript(f"{WAL} {FILLED} BEGIN; DELETE FROM t")
        with imported(source) as [group]:
            assert query(group, "SELECT a FROM t") == [(1,)]
        writer.commit()


def test_a_read_only_file_in_wal_mode_gets_no_wal(source, monkeypatch):
    write_file(source, WAL + FILLED).chmod(0o444)
    monkeypatch.setattr(os, "access", lambda *_: False)  # The mode does not bind root.
    with imported(source) as [group]:
        assert query(group, "SELECT a FROM t") == [(1,)]


def test_a_read_only_file_that_changes_meanwhile_is_refused(source, monkeypatch):
    class Disturbed(sqlite3.Connection):
        def backup(self, target):
            os.utime(source, (0, 0))
            super().backup(target)

    monkeypatch.setattr(os, "access", lambda *_: False)
    monkeypatch.setattr(sqlite3, "connect", partial(sqlite3.connect, factory=Disturbed))
    assert_refused(write_file(source, FILLED), "changed during the import")


def test_the_migration_may_differ_in_case_spaces_and_comments(source, backup):
    write_file(source, f"{TABLE} CREATE VIEW v AS SELECT a, b+1 FROM t")
    kind = with_scripts(f"{TABLE.upper()} CREATE VIEW V AS SELECT A, b + 1 /* next */ FROM t")
    import_file(source, kind, backup)
    assert backup.exists()


@only_linux
def test_odd_characters_in_paths_work(tmp_path):
    folder = tmp_path / "a ?#%41'\"ü"
    folder.mkdir()
    with imported(write_file(folder / "file:x?", f"PRAGMA page_size = 1024; {FILLED}")) as [group]:
        assert query(group, "SELECT a FROM t") == [(1,)]


@only_linux
def test_only_the_owner_can_read_the_copies_and_the_backup(source, backup):
    def create(path):
        assert path.parent.stat().st_mode & 0o077 == 0
        return Plain(path)

    import_file(write_file(source, FILLED), create, backup)
    assert backup.stat().st_mode & 0o077 == 0


def test_functions_and_collations_come_from_the_class(source):
    def extend(db):
        db.create_collation("backwards", lambda a, b: (a < b) - (a > b))
        db.create_function("twice", 1, lambda it: it * 2, deterministic=True)

    class Extended(Plain):
        def __init__(self, path):
            super().__init__(path)
            extend(self.db)
            self.db.row_factory = lambda _, row: row[0]

    with closing(sqlite3.connect(source)) as db:
        extend(db)
        db.executescript(f"""PRAGMA page_size = 1024; {FILLED} INSERT INTO t VALUES (2, 'two');
            CREATE INDEX i ON t (b COLLATE backwards, twice(a))""")
    assert_refused(source, "index i .*no such .*`__init__`")
    with imported(source, Extended) as [group]:
        assert query(group, "SELECT b FROM t ORDER BY b COLLATE backwards") == ["two", "one"]


def test_a_due_timer_runs_in_the_cluster_and_not_in_the_import(source):
    class Timed(Plain):
        def next_deadline(self):
            return self.db.execute("SELECT min(a) FROM t").fetchone()[0]

        def on_deadline(self, at):
            self.db.execute("UPDATE t SET a = NULL, b = ?", (at.term,))

    with imported(write_file(source, FILLED), Timed) as [group]:
        group.wait_for_newer(0)
        # A restore raises the term by at least this much.
        assert query(group, "SELECT b > 1 << 20 FROM t") == [(1,)]


def test_a_vacuumed_export_shrinks_and_keeps_its_version_and_rules(source, tmp_path):
    scripts = (FILLED, f"{SWITCH} UPDATE t SET a = a + 10", "UPDATE t SET a = a + 100")
    with started(tmp_path / "old", with_scripts(*scripts[:2])) as group:
        group.upgrade()
        group.propose(sql("UPDATE t SET b = zeroblob(1000000)", "UPDATE t SET b = 0"))
        group.propose(sql("ALTER TABLE t ADD c"))
        group.snapshot()
        with (
            closing(sqlite3.connect(tmp_path / "old/db")) as db,
            closing(sqlite3.connect(source)) as export,
        ):
            db.backup(export)
            export.execute("VACUUM")
    assert_refused(source, "has run 2 migrations, but the class has only 1")
    with imported(source, with_scripts(*scripts)) as [group]:
        assert group.propose(sql("SELECT a FROM t ORDER BY random()")) == [(11,)]
        assert group.status().machine_version == 2
        assert group.upgrade() == 3
        assert query(group, "SELECT a FROM t") == [(111,)]
    [(mark,)] = committed(source, "SELECT max(bytes) FROM raft_mark")
    assert mark not in (tmp_path / "backup").read_bytes()
    assert (tmp_path / "cluster/db-1").stat().st_size < (tmp_path / "old/db").stat().st_size / 10


@pytest.mark.parametrize(
    ("archive", "file", "program", "name", "table"),
    [
        ("database-0.1.4", "shop-1.sqlite", "host_database.py", "Shop", "item"),
        ("database-0.1.5", "shop-1.sqlite", "host_database.py", "Shop", "item"),
        ("dated-0.1.5", "events.sqlite", "host_dated_database.py", "Events", "event"),
    ],
)
def test_the_file_of_a_release_is_imported(
    source, monkeypatch, archive, file, program, name, table
):
    with tarfile.open(RELEASED / f"{archive}.tar.xz") as packed, source.open("wb") as copy:
        member = next(it for it in packed if it.name.endswith(file))
        shutil.copyfileobj(packed.extractfile(member), copy)
    monkeypatch.syspath_prepend(RELEASED)
    kind = runpy.run_path(str(RELEASED / program))[name]
    with imported(source, kind) as [group]:
        rows = f"SELECT * FROM {table}"
        assert query(group, rows) == committed(source, rows) != []
        assert group.status().machine_version == len(kind.migrations)


UNSUITABLE = {
    "": "lacks the table t",
    "CREATE TABLE t (a UNIQUE)": r"lacks the column t\.b",
    "CREATE TABLE t (a, b)": r"lacks the unique key t \(a\)",
    "CREATE TABLE t (a, b); CREATE UNIQUE INDEX i ON t (a) WHERE b": "lacks the unique key",
    "CREATE TABLE t (a UNIQUE, b AS (a))": r"lacks the writable column t\.b",
    "CREATE TABLE t (b, a UNIQUE)": r"columns \(b, a\) instead of \(a, b\)",
    "CREATE TABLE t (a UNIQUE, b, c)": r"columns \(a, b, c\) instead of \(a, b\)",
    f"PRAGMA encoding = 'UTF-16'; {TABLE}": r"UTF-16.* '\.dump --preserve-rowids' ",
    "CREATE TABLE t (a UNIQUE ON CONFLICT ROLLBACK, b)": "remove CONFLICT ROLLBACK",
    "CREATE TABLE t (a UNIQUE, b DEFAULT CURRENT_TIMESTAMP)": "raftcore_rules",
    "CREATE TABLE t (a UNIQUE, b CHECK (b < date(a)))": "table t .*raftcore_rules",
}
UNSUITABLE_ADDITIONS = {
    "CREATE TABLE u (n REFERENCES t (a) DEFERRABLE INITIALLY DEFERRED)": "remove INITIALLY",
    "CREATE TABLE u (n REFERENCES t (a)); INSERT INTO u VALUES (2)": "row of u violates",
    "CREATE TABLE u (n REFERENCES t (b))": "foreign key mismatch",
    "CREATE TABLE u (n REFERENCES gone)": "no such table",
    "CREATE TRIGGER g AFTER UPDATE OF b ON t BEGIN SELECT random(); END": "raftcore_rules",
    "CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT mine(); END": "no such function: mine",
    "CREATE TRIGGER g AFTER INSERT ON t BEGIN DELETE FROM gone; END": "no such table",
    "CREATE VIEW v AS SELECT * FROM gone": "view v .*no such table",
    """CREATE VIRTUAL TABLE f USING fts5 (b); INSERT INTO f VALUES ('tea');
        UPDATE f_content SET c0 = 'milk'""": "damaged",
    "CREATE VIRTUAL TABLE f USING fts5 (b, content='gone')": "cannot use its full-text index f",
    "CREATE VIRTUAL TABLE f USING fts5 (b, content='t')": "differs from its content",
    "CREATE TABLE raft_mark (id, bytes)": "export without its table raft_migrations",
    """CREATE VIEW v AS SELECT 1;
        CREATE TRIGGER g INSTEAD OF DELETE ON v BEGIN SELECT mine(); END""": "no such function",
    "CREATE VIRTUAL TABLE f USING fts4 (b, content='t')": "differs from its content",
    "CREATE TABLE Raft_Mark (mine)": "rename its table raft_mark",
    "CREATE TABLE raft_migrations (number, script)": "raft_migrations are missing",
    """PRAGMA writable_schema = ON; INSERT INTO sqlite_master
        VALUES ('table', 'v', 'v', 0, 'CREATE VIRTUAL TABLE v USING mine')""": "no such module",
}


@pytest.mark.parametrize(("script", "reason"), UNSUITABLE.items())
def test_an_unsuitable_table_is_refused(source, script, reason):
    assert_refused(write_file(source, script), reason)


@pytest.mark.parametrize(("script", "reason"), UNSUITABLE_ADDITIONS.items())
def test_an_unsuitable_object_that_only_the_file_has_is_refused(source, script, reason):
    assert_refused(write_file(source, FILLED + script), reason)


@pytest.mark.parametrize(
    ("migration", "part"),
    [
        (f"{TABLE} CREATE INDEX i ON t (b)", "index i"),
        (f"{TABLE} CREATE VIEW v AS SELECT 1", "view v"),
        (f"{TABLE} CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT 1; END", "trigger g"),
        ("CREATE TABLE t (a UNIQUE, b INTEGER PRIMARY KEY)", "unique key t"),
        (f"{TABLE} CREATE UNIQUE INDEX j ON t (b) WHERE b", "partial unique index j"),
        (f"{TABLE} CREATE VIEW w AS SELECT a, b FROM t", "column w.b"),
    ],
)
def test_a_file_that_lacks_a_part_of_the_migration_is_refused(source, migration, part):
    write_file(source, f"{TABLE} CREATE INDEX j ON t (b) WHERE b; CREATE VIEW w AS SELECT a FROM t")
    assert_refused(source, f"lacks the {part}", with_scripts(migration))


def test_a_partial_unique_index_on_another_column_is_refused(source):
    write_file(source, f"{TABLE} CREATE UNIQUE INDEX j ON t (a) WHERE b")
    kind = with_scripts(f"{TABLE} CREATE UNIQUE INDEX j ON t (b) WHERE b")
    assert_refused(source, r"lacks the partial unique index j on t \(b\)", kind)


def test_an_export_needs_only_the_tables_and_columns_of_its_migrations(source, tmp_path):
    kind = with_scripts(f"{FILLED} CREATE INDEX i ON t (b); CREATE VIEW v AS SELECT * FROM gone")
    with started(tmp_path / "old", kind) as group:
        group.propose(sql("DROP INDEX i", "CREATE VIRTUAL TABLE f USING fts5 (b, content='t')"))
        group.snapshot()
    shutil.copy(tmp_path / "old/db", source)
    assert_refused(source, "lacks the table other", with_scripts("CREATE TABLE other (n)"))
    with imported(source, kind) as [group]:
        assert query(group, "SELECT a FROM t") == [(1,)]


def schema_by_the_guide(source):
    page = (RELEASED.parents[2] / "docs/src/host-sqlite-import.md").read_text()
    return "".join(text for (text,) in committed(source, page.split("```sql")[1].split("```")[0]))


def test_the_guides_query_gives_the_migration(source):
    write_file(source, f"{FILLED} CREATE VIRTUAL TABLE f USING fts5 (b); VACUUM")
    write_file(source, "CREATE VIEW v AS SELECT 1 -- a comment")
    with imported(source, with_scripts(schema_by_the_guide(source))) as [group]:
        assert query(group, "SELECT b FROM f('one')") == []


VECTORS = "CREATE VIRTUAL TABLE v USING vec0(e float[2])"
ADD_VECTORS = f"""PRAGMA writable_schema = ON;
    INSERT INTO sqlite_master VALUES ('table', 'v', 'v', 0, '{VECTORS}')"""


def test_the_guides_query_leaves_out_the_tables_of_sqlite_vec(source):
    shadows = "info chunks rowids auxiliary vector_chunks00 metadatachunks01 metadatatext00"
    script = "".join(f"CREATE TABLE v_{name} (n);" for name in shadows.split())
    own = "CREATE TABLE v_history (n)\n;CREATE TABLE t_info (n)\n;"
    write_file(source, script + own + ADD_VECTORS)
    assert schema_by_the_guide(source) == f"{own}{VECTORS}\n;"


@pytest.mark.parametrize("scripts", [[TABLE + VECTORS], [TABLE, VECTORS]])
def test_a_module_that_the_class_lacks_is_not_blamed_on_the_migration(source, scripts):
    write_file(source, TABLE + (ADD_VECTORS if len(scripts) == 1 else ""))
    reason = f"migration {len(scripts)} .*no such module: vec0.* add it to `db` .*`__init__`$"
    assert_refused(source, reason, with_scripts(*scripts))


def test_or_rollback_in_a_comment_is_refused_with_its_place(source):
    commented = "CREATE TABLE t (a UNIQUE, b /* commit or rollback */)"
    write_file(source, commented)
    assert_refused(source, "its table t .*remove or rollback.* in a comment")
    assert_refused(source, "migration 1 .*or rollback.* in a comment", with_scripts(commented))


def test_replace_cascades_after_an_import(source):
    schema = f"{TABLE} CREATE TABLE child (a REFERENCES t (a) ON DELETE CASCADE);"
    write_file(source, f"{schema} INSERT INTO t VALUES (1, 1); INSERT INTO child VALUES (1)")
    with imported(source, with_scripts(schema)) as [group]:
        group.propose(sql("INSERT INTO t VALUES (1, 2) ON CONFLICT DO UPDATE SET b = 2"))
        assert query(group, "SELECT a FROM child") == [(1,)]
        group.propose(sql("REPLACE INTO t VALUES (1, 3)"))
        assert query(group, "SELECT a FROM child") == []


def test_a_violated_check_is_no_damage(source, backup):
    rows = "CREATE TABLE u (n CHECK (n > 0)); INSERT INTO u VALUES (0)"
    write_file(source, f"PRAGMA ignore_check_constraints = ON; {TABLE} {rows}")
    import_file(source, Plain, backup)
    assert backup.exists()


def test_an_index_on_a_date_function_is_refused(source):
    write_file(source, f"{TABLE} CREATE INDEX days ON t (date(b))")
    assert_refused(source, "index days .*non-deterministic", with_scripts(SWITCH + TABLE))


def test_a_file_on_which_a_later_migration_fails_is_refused(source):
    write_file(source, f"{FILLED} INSERT INTO t VALUES (2, 'one')")
    kind = with_scripts(TABLE, "CREATE UNIQUE INDEX i ON t (b)")
    assert_refused(source, "migration 2 fails .*UNIQUE", kind)


@pytest.mark.parametrize("page_size", [1024, 4096])
@pytest.mark.parametrize(
    "damage",
    [
        lambda data: b"x" + data[1:],
        lambda data: data[:-1],
        lambda data: data[:-4096],
        lambda data: data[:-8192] + bytes(8192),
        lambda data: data.replace(b"indexed", b"changed", 1),
        lambda data: data.replace(b"CREATE TABLE", b"CREATE T\xffBLE"),
    ],
)
def test_a_damaged_file_is_refused(source, damage, page_size):
    row = "INSERT INTO t VALUES ('indexed', zeroblob(30000))"
    write_file(source, f"PRAGMA page_size = {page_size}; {TABLE} {row}")
    source.write_bytes(damage(source.read_bytes()))
    assert_refused(source, "damaged")


def test_a_hot_journal_is_refused_until_a_query_rolls_it_back(source):
    change = "PRAGMA cache_size = 1; BEGIN; UPDATE t SET b = zeroblob(1000000)"
    write_and_crash(source, FILLED + change)
    assert_refused(source, "interrupted transaction: run `sqlite3 FILE .tables`")
    committed(source, "SELECT name FROM sqlite_master")
    with imported(source) as [group]:
        assert query(group, "SELECT b FROM t") == [("one",)]


def test_a_locked_file_is_refused(source, monkeypatch):
    monkeypatch.setattr(sqlite3, "connect", partial(sqlite3.connect, timeout=0.1))
    with closing(sqlite3.connect(source)) as writer:
        writer.executescript(f"{FILLED} BEGIN EXCLUSIVE")
        assert_refused(source, "locked")


def test_the_file_of_a_running_member_is_refused_and_the_member_goes_on(tmp_path, backup):
    with started(tmp_path) as group:
        group.propose(sql("INSERT INTO t (n) VALUES (1)"))
        with pytest.raises(ValueError, match="lacks the latest commands"):
            import_file(tmp_path / "db", Scripted, backup)
        group.snapshot()
        assert query(group, "SELECT n FROM t") == [(1,)]


def test_wrong_arguments_change_nothing(source, backup, tmp_path):
    write_file(source, FILLED)
    with Plain(tmp_path / "other") as instance:
        pass
    before = contents(tmp_path)
    for error, reason, *arguments in [
        (FileExistsError, "new file", source, Plain, source),
        (FileNotFoundError, "typo", tmp_path / "typo", Plain, backup),
        (FileNotFoundError, "typo", source, Plain, tmp_path / "typo/backup"),
        (ValueError, "not a file", tmp_path, Plain, backup),
        (TypeError, "not an instance", source, instance, backup),
        (TypeError, "must open the path", source, lambda _: Plain(tmp_path / "other"), backup),
    ]:
        with pytest.raises(error, match=reason):
            import_file(*arguments)
        assert contents(tmp_path) == before


def test_a_full_disk_leaves_nothing_behind(source, backup, tmp_path):
    class Full(Plain):
        def save_to(self, file):
            raise OSError("No space left on device")

    with pytest.raises(OSError, match=r"No space left.*room for four copies"):
        import_file(write_file(source, FILLED), Full, backup)
    assert os.listdir(tmp_path) == ["source"]
