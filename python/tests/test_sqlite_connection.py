"""Tests the connection of `raftcore.sqlite`: its cursors, failures, exports, and `close`."""

import logging
import os
import sqlite3
import subprocess
import sys
import threading
from contextlib import closing, suppress
from pathlib import Path

import pytest
from conftest import require_program
from sqlite_support import Scripted, committed, query, sql, started

import raftcore as raft


@pytest.fixture
def group(tmp_path):
    with started(tmp_path) as group:
        group.propose(sql("INSERT INTO t (n) VALUES (1), (2), (3)"))
        yield group


def fill_disk(group):
    group.read(lambda machine: machine.db._run("PRAGMA max_page_count = 10"))


# This statement fails alone, and leaves the transaction open.
LARGE = "INSERT INTO t (n) SELECT zeroblob(100000) FROM t"
OWN_CLASS = "type('Own', (sqlite3.Cursor,), {})"
WRAPPED = """
try:
    try: {}
    except sqlite3.Error as error: raise KeyError from error
except KeyError: raise raft.Rejected("failed") from None
"""
SWALLOWED = "try: {}\nexcept Exception: pass"


@pytest.mark.parametrize(
    "command",
    [
        WRAPPED.format(f"db.execute({LARGE!r})"),
        WRAPPED.format(f"sqlite3.Cursor(db).execute({LARGE!r})"),
        SWALLOWED.format(f"db.execute({LARGE!r})"),
        SWALLOWED.format(f"db.execute({LARGE!r})") + "\nraise raft.Rejected('failed')",
        SWALLOWED.format(f"db.executemany({LARGE!r}, [()])"),
        SWALLOWED.format(f"db.cursor().execute({LARGE!r})"),
        SWALLOWED.format(f"db.cursor(sqlite3.Cursor).executemany({LARGE!r}, [()])"),
        SWALLOWED.format(f"db.cursor(factory={OWN_CLASS}).execute({LARGE!r})"),
    ],
)
def test_a_hidden_failure_of_the_disk_stops_the_member(group, command):
    fill_disk(group)
    with pytest.raises(raft.OutcomeUnknown, match="disk is full"):
        group.propose(command)


@pytest.mark.parametrize(
    "fetch",
    ["list(rows)", "rows.fetchall()", "rows.fetchmany(size=3)", "[*iter(rows.fetchone, None)]"],
)
def test_a_failure_during_a_fetch_stops_the_member(group, fetch):
    command = f"""
def grow(n):
    if n == 3: raise MemoryError
db.create_function("grow", 1, grow)
rows = db.cursor().execute("SELECT grow(n) FROM t")
{SWALLOWED.format(fetch)}
"""
    with pytest.raises(raft.OutcomeUnknown, match="out of memory"):
        group.propose(command)


@pytest.mark.parametrize(
    "handling",
    [
        "db.execute(select).fetchall()",
        SWALLOWED.format("db.execute(select).fetchall()"),
        SWALLOWED.format("list(db.execute(select))"),
        WRAPPED.replace("sqlite3.Error", "Exception").format("list(db.execute(select))"),
        WRAPPED.replace("sqlite3.Error", "Exception").format(
            "list(sqlite3.Cursor(db).execute(select))"
        ),
    ],
)
def test_a_lack_of_memory_in_a_fetch_stops_the_member_without_a_rollback(group, handling):
    # SQLite keeps the transaction, because the statement reads no table. raftcore does not watch
    # this function, so its error looks like one of SQLite itself.
    command = f"""
def grow(n):
    if n == 3: raise MemoryError
sqlite3.Connection.create_function(db, "grow", 1, grow)
select = "SELECT grow(column1) FROM (VALUES (1), (2), (3))"
{handling}
"""
    with pytest.raises(raft.OutcomeUnknown, match=r"MemoryError|SQLite failed"):
        group.propose(command)


def test_a_read_gets_a_memory_error_from_a_fetch(group):
    def grow(n):
        if n == 2:
            raise MemoryError

    def read(machine):
        machine.db.create_function("grow", 1, grow)
        return machine.db.execute("SELECT grow(column1) FROM (VALUES (1), (2))").fetchall()

    with pytest.raises(MemoryError):
        group.read(read)


EXHAUST = sql(f"INSERT INTO t (id) VALUES ({2**63 - 1})")
OVERFLOW = "db.execute('INSERT INTO t (n) VALUES (1), (2)')"


def test_a_caught_overflow_of_autoincrement_stops_nobody(group):
    group.propose(EXHAUST)
    group.propose(SWALLOWED.format(OVERFLOW))
    wrapped = WRAPPED.format(OVERFLOW)
    resetting = wrapped.replace("raise Key", "db.execute('DELETE FROM sqlite_sequence'); raise Key")
    for command in (wrapped, resetting):
        with pytest.raises(raft.Rejected, match="failed"):
            group.propose(command)
    assert query(group, "SELECT count(*) FROM t") == [(4,)]


@pytest.mark.parametrize(
    "command", [OVERFLOW, SWALLOWED.format("db.execute('INSERT OR IGNORE INTO t (n) VALUES (1)')")]
)
def test_an_overflow_that_is_not_caught_or_ends_the_transaction_stops_the_member(group, command):
    group.propose(EXHAUST)
    with pytest.raises(raft.OutcomeUnknown, match="disk is full"):
        group.propose(command)


def test_a_hidden_failure_in_a_timer_stops_the_member(tmp_path):
    class Timed(Scripted):
        def next_deadline(self):
            return self.db.execute("SELECT min(n) FROM t WHERE note = 'due'").fetchone()[0]

        def on_deadline(self, at):
            self.db.execute("UPDATE t SET note = 'done'")
            with suppress(sqlite3.Error):
                self.db.execute(LARGE)

    with started(tmp_path, Timed) as group:
        fill_disk(group)
        group.propose(sql("INSERT INTO t (n, note) VALUES (1, 'due')"))
        with pytest.raises(raft.RaftError, match="disk is full"):
            group.wait_for_newer(1)


def test_a_replay_does_not_ask_for_the_deadline_after_each_entry(tmp_path):
    calls = []

    class Timed(Scripted):
        def next_deadline(self):
            calls.append(None)

        def on_deadline(self, at):
            raise AssertionError

    with started(tmp_path, Timed) as group:
        for _ in range(100):
            group.propose(sql("INSERT INTO t (n) VALUES (1)"))
    (tmp_path / "db").unlink()
    calls.clear()
    with started(tmp_path, Timed) as group:
        assert query(group, "SELECT count(*) FROM t") == [(100,)]
    assert len(calls) < 20


def test_a_hidden_failure_in_a_migration_is_noticed(tmp_path):
    class Hiding(Scripted):
        migrations = (*Scripted.migrations, "INSERT INTO t (n) VALUES (1); SELECT hide()")

        def hide(self):
            with suppress(sqlite3.Error):
                self.db.execute(LARGE)

    with Hiding(tmp_path / "db") as machine:
        machine.db.create_function("hide", 0, machine.hide)
        machine.persisted()
        machine.db._run("PRAGMA max_page_count = 10")
        with pytest.raises(RuntimeError, match="disk is full"):
            machine._raftcore_on_version(2)


def test_a_swallowed_mistake_or_a_failed_read_stops_nobody(group):
    for mistake in (
        "db.cursor().execute('nonsense')",
        "db.execute('INSERT INTO t (n) VALUES (-1)')",
        "rows = db.execute('SELECT * FROM t'); db.execute('DROP TABLE child')",
        "rows = db.execute('UPDATE t SET n = n RETURNING n'); db.execute('SAVEPOINT s')",
        "db.set_progress_handler(lambda: True, 1); db.execute('SELECT * FROM t')",
    ):
        command = f"try: {mistake}\nexcept sqlite3.Error: result = 'swallowed'"
        assert group.propose(command + "\ndb.set_progress_handler(None, 0)") == "swallowed"
    with pytest.raises(sqlite3.OperationalError, match="readonly"):
        query(group, "DELETE FROM t")
    assert group.propose(sql("SELECT count(*) FROM t")) == [(3,)]


def test_a_rejection_for_a_lock_that_only_this_member_has_stops_it(group):
    group.read(lambda it: setattr(it, "kept", it.db.blobopen("t", "note", 1, readonly=True)))
    command = "try: db.execute('DROP TABLE child')\nexcept sqlite3.Error: raise raft.Rejected('no')"
    with pytest.raises(raft.OutcomeUnknown, match="table is locked"):
        group.propose(command)


def test_a_kept_cursor_blocks_nothing_and_can_execute_again(group):
    def begin(machine):
        machine.kept = machine.db.cursor().execute("SELECT n FROM t")

    group.read(begin)
    group.propose(sql("DROP TABLE child"))
    with pytest.raises(sqlite3.ProgrammingError, match="closed cursor"):
        group.read(lambda machine: machine.kept.fetchall())
    assert group.read(lambda it: it.kept.execute("SELECT min(n) FROM t").fetchall()) == [(1,)]
    group.propose("rows = db.cursor().execute('DELETE FROM t RETURNING n'); db.kept = rows")
    assert query(group, "SELECT * FROM t") == []


def test_the_cursor_of_execute_keeps_its_description_after_the_next_command(group):
    group.read(lambda it: setattr(it, "kept", it.db.execute("SELECT n FROM t")))
    group.propose(sql("DROP TABLE child"))
    assert group.read(lambda it: [column[0] for column in it.kept.description]) == ["n"]


def test_the_cursor_of_executemany_can_execute_in_later_commands(group):
    group.propose("db.kept = db.executemany('INSERT INTO t (n) VALUES (?)', [(7,)])")
    for _ in range(2):
        assert group.propose("result = db.kept.execute('SELECT max(n) FROM t').fetchone()") == (7,)


def test_every_cursor_explains_a_refusal(group):
    with pytest.raises(sqlite3.DatabaseError, match="belong to raftcore"):
        group.read(lambda machine: machine.db.cursor().execute("SELECT * FROM raft_mark"))


def test_close_waits_for_a_running_statement(group):
    machines, order = [], []
    group.read(machines.append)
    closer = threading.Thread(target=lambda: (machines[0].close(), order.append("closed")))

    def pause(n):
        if n == 1:
            closer.start()
            closer.join(0.3)
        order.append(n)

    def read(machine):
        machine.db.create_function("pause", 1, pause)
        machine.db.execute("SELECT count(pause(n)) FROM t")

    group.read(read)
    closer.join()
    assert order == [1, 2, 3, "closed"]


def test_close_is_refused_in_callbacks_and_works_after_the_host(tmp_path):
    kept = []
    with started(tmp_path) as group:
        group.read(lambda machine: kept.append(machine.db))
        with pytest.raises(sqlite3.DatabaseError, match="owns the connection"):
            group.read(lambda machine: machine.db.close())
        group.propose(SWALLOWED.format("db.close()"))
    kept[0].close()


def test_a_statement_cannot_close_its_connection(group):
    def read(machine):
        machine.db.create_function("quit", 0, machine.close)
        machine.db.execute("SELECT quit() FROM t")

    with pytest.raises(sqlite3.OperationalError, match="raised exception"):
        group.read(read)
    assert group.propose(sql("SELECT count(*) FROM t")) == [(3,)]


def test_the_guide_s_export_works_and_the_other_ways_name_it(group, tmp_path):
    target = tmp_path / "copy.sqlite"

    def backup(machine):
        with closing(sqlite3.connect(target)) as copy:
            machine.db.backup(copy)

    for export in (
        backup,
        lambda machine: list(machine.db.iterdump()),
        lambda machine: machine.db.execute("VACUUM INTO ?", [str(target)]),
        lambda machine: machine.db.execute("ATTACH ? AS copy", [str(target)]),
    ):
        with pytest.raises(sqlite3.Error, match="`backup` on a second connection"):
            group.read(export)
    group.barrier()
    group.snapshot()
    with (
        closing(sqlite3.connect(tmp_path / "db")) as source,
        closing(sqlite3.connect(target)) as to,
    ):
        source.backup(to)
    assert committed(target, "SELECT n FROM t") == [(1,), (2,), (3,)]


def test_a_member_logs_its_version_of_sqlite(tmp_path, caplog):
    caplog.set_level(logging.INFO, "raftcore")
    with started(tmp_path):
        assert f"uses SQLite {sqlite3.sqlite_version}" in caplog.text


def test_temporary_data_stays_on_disk_if_it_can(group):
    assert group.read(lambda machine: machine.db._query("PRAGMA temp_store")) == [(0,)]


# A mount namespace in which only the folder $1 is writable among those that SQLite tries.
READ_ONLY = """set -e; mount --bind "$1" "$1"; shift; cd /proc
    for it in /tmp /var/tmp /usr/tmp; do
        if [ -d $it ]; then mount --rbind $it $it; mount -o remount,bind,ro $it; fi
    done
    cd /tmp; exec env -u TMPDIR -u SQLITE_TMPDIR "$@"
"""
LARGE_UPDATE = """
import sys, pathlib
from sqlite_support import sql, started
with started(pathlib.Path(sys.argv[1])) as group:
    group.propose(sql("INSERT INTO t (n) VALUES (zeroblob(1000000))"))
    group.propose(sql("UPDATE t SET n = 'x' || hex(n)"))
"""


def test_a_large_command_needs_no_temporary_folder(tmp_path):
    require_program("unshare")
    unshare = ["unshare", "--map-root-user", "--mount"]
    program = [sys.executable, "-B", "-c", LARGE_UPDATE, tmp_path]
    environment = {**os.environ, "PYTHONPATH": str(Path(__file__).parent)}
    command = [*unshare, "sh", "-c", READ_ONLY, "-", tmp_path, *program]
    subprocess.run(command, env=environment, check=True, timeout=60)
