"""Tests that backups and snapshots lack the pages of deleted rows."""

import io

import pytest
from sqlite_support import query, restored, sql, started, with_scripts, write_file

from raftcore.sqlite import import_file

TABLE = "CREATE TABLE t (token);"
FILL = """WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s LIMIT 500)
    INSERT INTO t SELECT printf('secret%032d', n) FROM s"""


@pytest.mark.parametrize(
    "statement", ["DELETE FROM t", "DELETE FROM t WHERE token LIKE 's%'", "DROP TABLE t"]
)
@pytest.mark.parametrize("is_restored", [False, True])
def test_a_backup_lacks_deleted_rows(tmp_path, statement, is_restored):
    kind = with_scripts(f"{TABLE} CREATE INDEX i ON t (token)")
    with started(tmp_path, kind) as group:
        group.propose(sql(FILL))
        group.backup(tmp_path / "full")
    if is_restored:
        (tmp_path / "db").unlink()
    with started(tmp_path, kind) as group:
        group.propose(sql(statement))
        group.backup(tmp_path / "emptied")
    assert b"secret" in (tmp_path / "full").read_bytes()
    assert (tmp_path / "emptied").read_bytes().count(b"secret") == 0


def test_a_backup_lacks_the_words_of_deleted_rows_after_optimize(tmp_path):
    with started(tmp_path, with_scripts("CREATE VIRTUAL TABLE t USING fts5 (token)")) as group:
        group.propose(sql("INSERT INTO t VALUES ('secret'), ('tea')"))
        group.propose(sql("DELETE FROM t WHERE rowid = 1"))
        group.propose(sql("INSERT INTO t (t) VALUES ('optimize')"))
        group.backup(tmp_path / "backup")
    assert (tmp_path / "backup").read_bytes().count(b"secret") == 0


def test_a_snapshot_lacks_the_mark_with_its_results(tmp_path):
    with with_scripts(TABLE)(tmp_path / "db") as machine:
        machine.persisted()
        machine.persist(b"secret" * 5000)
        machine.save_to(snapshot := io.BytesIO())
    assert snapshot.getvalue().count(b"secret") == 0


def test_an_import_drops_deleted_rows_and_keeps_the_rowids(tmp_path):
    script = f"""PRAGMA secure_delete = OFF; {TABLE} {FILL};
        INSERT INTO t VALUES ('tea'); DELETE FROM t WHERE token != 'tea'"""
    source, kind = write_file(tmp_path / "source", script), with_scripts(TABLE)
    import_file(source, kind, tmp_path / "backup")
    assert b"secret" in source.read_bytes()
    assert (tmp_path / "backup").read_bytes().count(b"secret") == 0
    with restored(tmp_path / "backup", kind) as [group]:
        assert query(group, "SELECT rowid, token FROM t") == [(501, "tea")]
