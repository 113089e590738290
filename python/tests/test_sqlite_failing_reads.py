"""A read after whose error SQLite rolls back the uncommitted commands."""

import os
import re
import sqlite3
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest
from conftest import require_program
from processes import wait_until
from sqlite_support import exhaust_memory, query, sql, started

import raftcore as raft

COUNT = "SELECT count(*) FROM t"
FILL = """WITH RECURSIVE x(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM x WHERE n < 100)
    INSERT INTO t (n, note) SELECT n, zeroblob(1000) FROM x"""


def follow_the_advice(folder, read, cause):
    advice = f"{cause}: after this error of a read, .* Do not skip a command: restart this member"
    with started(folder) as group:
        for _ in range(100):
            group.propose(sql(FILL))
        with pytest.raises((sqlite3.OperationalError, MemoryError), match=advice):
            group.read(read)
        wait_until("the stop", lambda: group.status().stopped)
        assert not group.status().is_ready
        assert re.search(advice, group.status().stopped)
        with pytest.raises(raft.StoppedError, match=advice):
            query(group, COUNT)
    with started(folder) as group:
        assert query(group, COUNT) == [(10_000,)]


def allocate():
    raise MemoryError


def test_a_function_without_memory_fails_only_its_read(tmp_path):
    def read(machine):
        machine.db.create_function("allocate", 0, allocate)
        machine.db.execute("SELECT allocate() FROM t").fetchall()

    with started(tmp_path) as group:
        group.propose(sql(FILL))
        with pytest.raises(MemoryError):
            group.read(read)
        group.propose(sql(FILL))
        assert query(group, COUNT) == [(200,)]


def test_a_read_that_hides_the_loss_of_the_transaction_stops_its_member_too(tmp_path):
    def read(machine):
        with suppress(MemoryError):
            exhaust_memory(machine)

    with started(tmp_path) as group:
        group.read(read)
        wait_until("the stop", lambda: group.status().stopped)


def test_a_read_without_memory_is_named_and_cured_by_a_restart(tmp_path, caplog):
    follow_the_advice(tmp_path, exhaust_memory, "out of memory")
    assert f"{tmp_path / 'db'}: out of memory" in caplog.text


def sort_all(folder):
    def read(machine):
        machine.db.execute("SELECT * FROM t ORDER BY length(note)").fetchall()

    follow_the_advice(Path(folder), read, "database or disk is full")


def test_a_read_that_fills_the_temporary_folder_is_named_and_cured_by_a_restart(tmp_path):
    require_program("unshare")
    unshare = ["unshare", "--map-root-user", "--mount"]
    (small := tmp_path / "small").mkdir()
    mount = 'mount -t tmpfs -o size=2m none "$SQLITE_TMPDIR" && exec "$@"'
    code = f"import {__name__}; {__name__}.sort_all({str(tmp_path)!r})"
    subprocess.run(
        [*unshare, "sh", "-c", mount, "-", sys.executable, "-c", code],
        cwd=Path(__file__).parent,
        env=os.environ | {"SQLITE_TMPDIR": str(small)},
        timeout=300,
        check=True,
    )
