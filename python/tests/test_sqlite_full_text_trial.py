"""The trial of `upgrade` refuses a new full-text index that its migrations leave empty."""

import re
import sqlite3
import subprocess
import sys
from pathlib import Path

import pytest
from sqlite_support import query, sql, started, with_scripts

NOTES = "CREATE TABLE note (text);"
ROWS = sql("INSERT INTO note VALUES ('tea'), ('milk')")
WORDS = "CREATE VIRTUAL TABLE words USING fts5 (text, content=note);"
OTHER = WORDS.replace("words", "other")
REBUILD = "INSERT INTO words (words) VALUES ('rebuild');"
FILLED = f"{NOTES} INSERT INTO note VALUES ('rice'); {WORDS} {REBUILD}"


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (NOTES, WORDS),
        (NOTES, WORDS.replace("fts5", "FTS4")),
        (NOTES, WORDS.replace("content=note", "-- the source\n CONTENT = 'note'")),
        (NOTES, WORDS.replace("note", '"note", content_rowid=[rowid]')),
        (NOTES, WORDS.replace("note", "note, columnsize = 0")),
        (NOTES, f"{WORDS} {REBUILD} INSERT INTO words (words) VALUES ('delete-all')"),
        (NOTES, 'ALTER TABLE note RENAME TO "order";' + WORDS.replace("note", "order")),
        (NOTES, WORDS.replace("USING", "USING /* a comment */")),
        (FILLED, f"ALTER TABLE words RENAME TO other; DROP TABLE other; {WORDS}"),
        (FILLED, f"DROP TABLE words; {WORDS}"),
        (FILLED, f"{OTHER} DROP TABLE words; ALTER TABLE other RENAME TO words"),
        (FILLED, f"ALTER TABLE words RENAME TO other; {WORDS}"),
    ],
)
def test_an_unfilled_index_is_refused_until_the_advised_migration(tmp_path, first, second):
    with started(tmp_path, with_scripts(first, second)) as group:
        group.propose(ROWS)
        with pytest.raises(sqlite3.IntegrityError, match='index "words" empty') as caught:
            group.upgrade()
        assert group.status().machine_version == 1
        group.propose(ROWS)
    advised = re.findall("`(.*?)`", str(caught.value))[0]
    with started(tmp_path, with_scripts(first, second, advised)) as group:
        assert group.upgrade() == 3
        assert query(group, "SELECT text FROM words WHERE words MATCH 'tea'") == [("tea",)] * 2


def test_an_unfilled_index_with_a_wrong_column_is_refused(tmp_path):
    with started(tmp_path, with_scripts(NOTES, WORDS.replace("text", "body"))) as group:
        group.propose(ROWS)
        with pytest.raises(sqlite3.IntegrityError, match='index "words" empty'):
            group.upgrade()


def test_a_quoted_name_is_found(tmp_path):
    script = WORDS.replace("words", '"wö ""rds"')
    with started(tmp_path, with_scripts(NOTES, script)) as group:
        group.propose(ROWS)
        with pytest.raises(sqlite3.IntegrityError, match='index "wö ""rds" empty'):
            group.upgrade()


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (NOTES, WORDS + REBUILD),
        (NOTES, WORDS.replace("fts5", "fts4") + REBUILD),
        (NOTES, WORDS + "INSERT INTO words (rowid, text) VALUES (2, 'milk')"),
        (NOTES, "DELETE FROM note;" + WORDS),
        (NOTES, "UPDATE note SET text = NULL;" + WORDS + REBUILD),
        (NOTES, "CREATE VIRTUAL TABLE words USING fts3 (text)"),
        (NOTES, "CREATE VIRTUAL TABLE words USING fts4 (text)"),
        (NOTES, "CREATE VIRTUAL TABLE words USING fts5 (text); INSERT INTO words VALUES ('tea')"),
        (NOTES, "CREATE VIRTUAL TABLE words USING fts4 (text, content='')"),
        (NOTES, "CREATE VIRTUAL TABLE words USING fts5 (text, content = '', columnsize = 0)"),
        (NOTES, WORDS.replace("content=note", "/* content=note, */ content=''")),
        (NOTES, "DELETE FROM note;" + WORDS.replace("text", "body")),
        (NOTES, "CREATE VIRTUAL TABLE words USING fts4 (text, /* content=note, */ content='')"),
        (NOTES, "CREATE VIRTUAL TABLE words /* was: USING fts4 */ USING fts5 (text)"),
        (NOTES + WORDS, "ALTER TABLE words RENAME TO other"),
        (NOTES + WORDS, f"ALTER TABLE words RENAME TO other; {WORDS} {REBUILD}"),
        (NOTES + WORDS, "ALTER TABLE words RENAME TO other; CREATE VIRTUAL TABLE v USING fts3"),
        (NOTES + WORDS, OTHER + REBUILD.replace("words", "other")),
        (NOTES + WORDS, WORDS.replace("words", "IF NOT EXISTS words")),
    ],
)
def test_filled_partial_contentless_and_older_indexes_pass(tmp_path, first, second):
    with started(tmp_path, with_scripts(first, second)) as group:
        group.propose(ROWS)
        assert group.upgrade() == 2


def test_the_tool_upgrades_an_index_that_is_empty_on_purpose(tmp_path):
    with started(tmp_path, with_scripts(NOTES, WORDS)) as group:
        group.propose(ROWS)
        with pytest.raises(sqlite3.IntegrityError, match="run `raftcore upgrade`"):
            group.upgrade()
        tool = Path(sys.executable).with_name("raftcore")
        subprocess.run([tool, "upgrade", tmp_path / "log", "--yes"], check=True, timeout=120)
        assert group.upgrade() == 2
