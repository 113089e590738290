"""Imports a file that is larger than the memory allowed for that, and starts a cluster from it."""

import re
import subprocess
import sys

import pytest
from sqlite_support import query, restored, sql, with_scripts, write_file

import raftcore as raft

MAX_MEMORY_BYTES = 100_000_000
TABLES = """
    CREATE TABLE author (id INTEGER PRIMARY KEY, posts);
    CREATE TABLE post (id INTEGER PRIMARY KEY, author REFERENCES author, title, body);
    CREATE INDEX by_author ON post (author);
    CREATE VIRTUAL TABLE search USING fts5 (title, content='post', content_rowid='id');
"""
ROWS = """
    WITH n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT 1000000)
    INSERT INTO post SELECT i, i / 1000, 'post ' || i, printf('%080d', i) FROM n;
    INSERT INTO author SELECT author, count(*) FROM post GROUP BY author;
    INSERT INTO search (search) VALUES ('rebuild');
"""
TRIGGERS = """
    CREATE TRIGGER indexes AFTER INSERT ON post BEGIN
        INSERT INTO search (rowid, title) VALUES (new.id, new.title);
    END;
    CREATE TRIGGER counts AFTER INSERT ON post BEGIN
        UPDATE author SET posts = posts + 1 WHERE id = new.author;
    END;
"""
# `ru_maxrss` would include the memory of the parent process.
PROGRAM = f"""
from raftcore.sqlite import Database, import_file

class Blog(Database):
    migrations = [{TABLES + TRIGGERS!r}]

import_file("source", Blog, "backup")
print(open("/proc/self/status").read())
"""


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_a_million_rows_need_little_memory_and_three_members_take_writes(tmp_path):
    source = write_file(tmp_path / "source", f"PRAGMA page_size = 8192; {TABLES} {ROWS} {TRIGGERS}")
    assert source.stat().st_size > MAX_MEMORY_BYTES
    command = [sys.executable, "-c", PROGRAM]
    status = subprocess.check_output(command, cwd=tmp_path, text=True, timeout=600)
    assert int(re.search(r"VmHWM:\s*(\d+) kB", status)[1]) * 1024 < MAX_MEMORY_BYTES

    with restored(tmp_path / "backup", with_scripts(TABLES + TRIGGERS), count=3) as groups:
        for group in groups:
            group.propose(sql("INSERT INTO post (author, title) VALUES (7, 'fresh')"))
        with pytest.raises(raft.Rejected, match="FOREIGN KEY"):
            groups[0].propose(sql("INSERT INTO post (author) VALUES (-1)"))
        for group in groups:
            assert query(group, "SELECT count(*) FROM post") == [(1_000_003,)]
            assert query(group, "SELECT count(*) FROM search('fresh OR 999999')") == [(4,)]
            assert query(group, "SELECT posts FROM author WHERE id = 7") == [(1003,)]
        found = groups[0].verify(timeout=600)
        assert found.differing == found.silent == ()
