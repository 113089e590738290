"""Follows "Upgrade SQLite" in the guide, and imports a file that another SQLite has written.

A `round` that always rounds up stands for the old SQLite.
"""

import sqlite3
from contextlib import closing, contextmanager

import pytest
from sqlite_support import Trio, move_aside, query, restored, sql, started, with_scripts
from test_examples_in_kit import ROOT, definitions_of

import raftcore as raft
from raftcore.sqlite import import_file

TABLE = "CREATE TABLE offers (price REAL);"
INDEX = "CREATE UNIQUE INDEX cents ON offers (round(price, 2));"
DEDUPLICATE = f"""DROP INDEX cents;
    DELETE FROM offers WHERE rowid NOT IN (SELECT min(rowid) FROM offers GROUP BY round(price, 2));
    {INDEX} REINDEX;"""
INSERT = "INSERT INTO offers VALUES (?)"
FIND = "SELECT price FROM offers WHERE round(price, 2) = round(2.674, 2)"
WARNING = "was written by SQLite 3.7.17"


def round_up(db):
    db.create_function("round", 2, lambda it, _: -(-it * 100 // 1) / 100, deterministic=True)


@contextmanager
def old_sqlite(kind):
    class Old(kind):
        def __init__(self, path):
            super().__init__(path)
            round_up(self.db)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sqlite3, "sqlite_version_info", (3, 7, 17))
        yield Old


@pytest.mark.parametrize("has_duplicates", [False, True])
@pytest.mark.parametrize("has_own_apply", [False, True])
def test_the_steps_repair_an_index(tmp_path, monkeypatch, caplog, has_own_apply, has_duplicates):
    guide = definitions_of(ROOT / "docs/snippets/sqlite_statements.py", monkeypatch)

    def program(*later):
        class Offers(guide.Statements):
            migrations = (TABLE + INDEX, *later)

            def apply(self, command, at):
                return super().apply([(INSERT, [command])] if has_own_apply else command, at)

        return Offers

    def insert(price):
        trio.groups[1].propose(price if has_own_apply else [(INSERT, [price])])

    def reindex():
        if has_own_apply:
            trio.start(program("REINDEX"), 1, 2, 3)
            trio.groups[1].upgrade()
        else:
            guide.run(trio.groups[1], [("REINDEX", [])])

    with Trio(tmp_path) as trio:
        with old_sqlite(program()) as old:
            trio.start(old, 1, 2, 3)
            for price in (2.674, 2.666)[: 1 + has_duplicates]:
                insert(price)
            for _ in range(2):
                for group in trio.groups.values():
                    group.barrier()
                    group.snapshot()
                assert trio.groups[1].verify().differing == ()
        assert WARNING not in caplog.text
        trio.start(program(), 1, 2, 3)
        assert all((2.674,) not in rows for rows in trio.query(FIND))
        if has_duplicates:
            with pytest.raises((raft.Rejected, sqlite3.IntegrityError), match="index 'cents'"):
                reindex()
            trio.start(program(DEDUPLICATE), 1, 2, 3)
            trio.groups[1].upgrade()
        else:
            reindex()
        assert trio.query(FIND) == [[(2.674,)]] * 3
        with pytest.raises(raft.Rejected, match="UNIQUE"):
            insert(2.674)
        assert trio.groups[1].verify().differing == ()
    assert caplog.text.count(WARNING) == caplog.text.count('"Upgrade SQLite"') == 3


def test_a_snapshot_of_another_sqlite_gets_the_warning_once(tmp_path, caplog):
    kind = with_scripts(TABLE)
    with old_sqlite(kind) as old, started(tmp_path, old) as group:
        group.propose(sql("INSERT INTO offers VALUES (1)"))
        group.snapshot()
    move_aside(tmp_path / "db")
    for _ in range(2):
        with started(tmp_path, kind) as group:
            group.propose(sql("DELETE FROM offers"))
            group.snapshot()
        assert caplog.text.count(WARNING) == 1


def write_with_old_sqlite(path, schema, *prices):
    with closing(sqlite3.connect(path)) as db, db:
        round_up(db)
        db.executescript(schema)
        db.executemany("INSERT INTO offers (price) VALUES (?)", zip(prices))
    return path


@pytest.mark.parametrize(
    "schema",
    [
        TABLE + INDEX,
        f"{TABLE} CREATE INDEX cents ON offers (price) WHERE round(price, 2) > 2.675",
        f"{TABLE} CREATE INDEX cents ON offers (price) WHERE round(price, 2) < 2.675",
        "CREATE TABLE offers (price, r AS (round(price, 2))); CREATE INDEX cents ON offers (r)",
    ],
)
def test_an_import_rebuilds_a_stale_index(tmp_path, schema):
    source, kind = write_with_old_sqlite(tmp_path / "old", schema, 2.674), with_scripts(schema)
    import_file(source, kind, tmp_path / "backup")
    with restored(tmp_path / "backup", kind) as [group]:
        assert query(group, FIND) == [(2.674,)]
        assert query(group, "SELECT price FROM offers WHERE round(price, 2) > 2.675") == []
        assert query(group, "PRAGMA integrity_check") == [("ok",)]


def test_a_file_with_a_stale_index_is_imported_without_its_duplicates(tmp_path):
    source = write_with_old_sqlite(tmp_path / "old", TABLE + INDEX, 2.674, 2.666)
    with pytest.raises(ValueError, match="drop the index, delete them, and create it again"):
        import_file(source, kind := with_scripts(TABLE + INDEX), tmp_path / "backup")
    with closing(sqlite3.connect(source)) as db:
        db.executescript(DEDUPLICATE)
    import_file(source, kind, tmp_path / "backup")


def test_a_stale_index_hides_no_damage(tmp_path):
    schema = f"{TABLE} {INDEX} CREATE TABLE t (n UNIQUE); INSERT INTO t VALUES ('needle')"
    source = write_with_old_sqlite(tmp_path / "old", schema, 2.674)
    source.write_bytes(source.read_bytes().replace(b"needle", b"Needle", 1))
    with pytest.raises(ValueError, match="it is damaged"):
        import_file(source, with_scripts(schema), tmp_path / "backup")
