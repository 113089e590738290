"""Follows advice whose simplest form would lose results, or stop the other members."""

import dataclasses
import enum
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from processes import wait_until
from sqlite_support import (
    Scripted,
    Trio,
    move_aside,
    query,
    restored,
    sql,
    started,
    with_scripts,
)

import raftcore as raft
from raftcore.codecs import MsgspecCodec
from raftcore.sqlite import Database, import_file

PAGE = Path(__file__).parents[2] / "docs/src/host-sqlite-operating.md"
OPERATING = " ".join(PAGE.read_text(encoding="utf-8").split())


def stop_reason(group):
    wait_until("the stop", lambda: group.status().stopped)
    return group.status().stopped


def with_function(function, *scripts):
    class Machine(Scripted):
        migrations = scripts

        def __init__(self, path):
            super().__init__(path)
            if function:
                self.db.create_function("norm", 1, function, deterministic=True)

    return Machine


def test_restore_joins_the_copies_of_a_shared_container(tmp_path):
    class Jobs(raft.ReplicatedObject):
        def __init__(self):
            self.queue = self.same_queue = []

        @raft.replicated
        def add(self, job, reference):
            getattr(self, reference).append(job)

        def save(self):
            """Store copies, as a group of format 1 does."""
            return {"queue": list(self.queue), "same_queue": list(self.same_queue)}

    class Joining(Jobs):
        def restore(self, snapshot):
            super().restore(snapshot)
            self.queue = self.same_queue = sorted({*self.queue, *self.same_queue})

    with raft.Host(tmp_path, id=1, members={1: "127.0.0.1:0"}) as host:
        group = host.group(jobs := Jobs())
        jobs.add(1, "queue")
        group.snapshot()
        group.close()
        group = host.group(jobs := Jobs())
        jobs.add(2, "queue")
        jobs.add(3, "same_queue")
        assert group.read(lambda it: (it.queue, it.same_queue)) == ([1, 2], [1, 3])
        group.snapshot()
        group.close()
        group = host.group(jobs := Joining())
        jobs.add(4, "queue")
        assert group.read(lambda it: it.same_queue) == [1, 2, 3, 4]


def test_new_enum_values_are_kept_once_members_have_applied_them(tmp_path):
    def program(names):
        kind = enum.Enum("Kind", names)
        order = dataclasses.make_dataclass("Order", [("kind", kind)])

        class Orders(Database, codec=MsgspecCodec(order)):
            migrations = ("CREATE TABLE t (name)",)

            def apply(self, command, at):
                self.db.execute("INSERT INTO t VALUES (?)", (command.kind.name,))

        return Orders, order(kind.SELL)

    old, old_command = program("BUY SELL")
    new, new_command = program("BUY HOLD SELL")
    with Trio(tmp_path) as trio:
        trio.start(old, 1, 2, 3)
        trio.groups[3].barrier()
        trio.stop(3)
        trio.groups[1].propose(old_command)
        trio.groups[2].barrier()
        trio.start(new, 1, 2)
        trio.groups[1].propose(new_command)
        trio.start(new, 3)
        assert '"An enum member with another value"' in stop_reason(trio.groups[3])
        for id in (1, 2):
            trio.groups[id].snapshot()
            trio.groups[id].verify(timeout=5)
            trio.groups[id].snapshot()
        trio.replace_third_disk(new)
        assert trio.query("SELECT name FROM t") == [[("SELL",), ("SELL",)]] * 3


def test_a_migration_that_another_member_has_run_is_kept(tmp_path):
    scripts = ("CREATE TABLE t (n); INSERT INTO t VALUES ('A')", "UPDATE t SET n = norm(n)")
    complete = with_function(str.lower, *scripts)
    with Trio(tmp_path) as trio:
        trio.start(complete, 1, 2)
        trio.start(with_function(None, *scripts), 3)
        trio.groups[3].barrier()
        assert trio.groups[1].upgrade() == 2
        assert "if another member has run it, keep the script" in stop_reason(trio.groups[3])
        trio.start(complete, 3)
        assert trio.query("SELECT n FROM t") == [[("a",)]] * 3
        assert trio.groups[1].verify().differing == ()


# Since 3.53, SQLite reports no stale key of an index on an expression.
REPORTED_INDEXES = ["(n) WHERE norm(n) = upper(n)"]
if sqlite3.sqlite_version_info < (3, 53):
    REPORTED_INDEXES.append("(norm(n))")


@pytest.mark.parametrize("index", REPORTED_INDEXES)
def test_the_previous_program_cures_a_changed_function_of_an_index(tmp_path, index):
    schema = f"CREATE TABLE t (n); CREATE INDEX i ON t {index}"
    with started(tmp_path, with_function(str.lower, schema)) as group:
        group.propose(sql("INSERT INTO t VALUES ('Tea'), ('Milk')"))
    with (
        started(tmp_path, with_function(str.upper, schema)) as group,
        pytest.raises(raft.OutcomeUnknown, match="start the previous program"),
    ):
        group.propose(sql("UPDATE t SET n = 'Rum' WHERE rowid = 1"))
    with started(tmp_path, with_function(str.lower, schema)) as group:
        assert query(group, "SELECT n FROM t ORDER BY norm(n)") == [("Milk",), ("Rum",)]
        assert query(group, "PRAGMA integrity_check") == [("ok",)]


@pytest.mark.parametrize("stops_earlier", [False, True])
@pytest.mark.parametrize("index", ["(n) WHERE norm(n) = n", *REPORTED_INDEXES[1:]])
def test_the_later_command_is_skipped_if_both_functions_of_an_index_stop(
    tmp_path, index, stops_earlier
):
    schema = f"CREATE TABLE t (n); CREATE INDEX i ON t {index}"
    previous, changed = with_function(str.lower, schema), with_function(str.upper, schema)
    update = sql("UPDATE t SET n = n || '!'")
    with started(tmp_path, previous) as group:
        group.propose(sql("INSERT INTO t VALUES ('TEA')"))
    with started(tmp_path, changed) as group:
        group.propose(sql("INSERT INTO t VALUES ('milk')"))
        group.snapshot()
        if stops_earlier:
            group.propose(sql("UPDATE t SET n = 'rum' WHERE rowid = 2"))
        with pytest.raises(raft.OutcomeUnknown, match="start the previous program"):
            group.propose(update)
        failed = group.status().failed_command
    with started(tmp_path, previous) as group:
        assert "is damaged" in stop_reason(group)
        assert group.status().failed_command == failed - stops_earlier
    assert "start the one with the higher `failed_command`" in OPERATING
    with started(tmp_path, changed) as group:
        stop_reason(group)
        group.skip_command(failed)
    with started(tmp_path, changed) as group:
        group.propose(sql("REINDEX i"))
        group.propose(update)
        second = "rum!" if stops_earlier else "milk!"
        assert query(group, "SELECT n FROM t") == [("TEA!",), (second,)]
        assert query(group, "PRAGMA integrity_check") == [("ok",)]


def test_an_acknowledged_command_that_is_skipped_after_a_rebuild_is_proposed_again(tmp_path):
    schema = "CREATE TABLE t (n); CREATE INDEX i ON t (n) WHERE norm(n) = n"
    previous, changed = with_function(str.lower, schema), with_function(str.upper, schema)
    with started(tmp_path, previous) as group:
        group.propose(sql("INSERT INTO t VALUES ('TEA')"))
    with started(tmp_path, changed) as group:
        group.propose(sql("INSERT INTO t VALUES ('milk')"))
        group.snapshot()
        group.propose(sql("UPDATE t SET n = 'rum' WHERE rowid = 2"))
    with started(tmp_path, previous) as group:
        group.propose(sql("UPDATE t SET n = 42 || n WHERE rowid = 1"))
    move_aside(tmp_path / "db")
    with started(tmp_path, previous) as group:
        assert "is damaged" in stop_reason(group)
        earlier = group.status().failed_command
    with started(tmp_path, changed) as group:
        assert "is damaged" in stop_reason(group)
        assert group.status().failed_command > earlier
        assert "before the skip, save what `group.failed_command()` returns" in OPERATING
        saved = group.failed_command()
        group.skip_command(group.status().failed_command)
    with started(tmp_path, changed) as group:
        group.propose(sql("REINDEX i"))
        assert query(group, "SELECT n FROM t") == [("TEA",), ("rum",)]
        group.propose(saved)
        assert query(group, "SELECT n FROM t") == [("42TEA",), ("rum",)]
        assert query(group, "PRAGMA integrity_check") == [("ok",)]


@pytest.mark.parametrize("kept", [str.lower, str.upper])
def test_reindex_cures_an_index_that_was_written_with_a_changed_function(tmp_path, kept):
    schema = "CREATE TABLE t (n); CREATE INDEX i ON t (norm(n))"
    search = "SELECT n FROM t WHERE norm(n) IN (norm('Milk'), norm('Rum')) ORDER BY n"
    with started(tmp_path, with_function(str.lower, schema)) as group:
        group.propose(sql("INSERT INTO t VALUES ('Tea'), ('Milk')"))
    with started(tmp_path, with_function(str.upper, schema)) as group:
        group.propose(sql("INSERT INTO t VALUES ('Rum')"))
        if sqlite3.sqlite_version_info >= (3, 53):
            group.propose(sql("UPDATE t SET n = 'Gin' WHERE rowid = 1"))
    with started(tmp_path, with_function(kept, schema)) as group:
        assert len(query(group, search)) == 1
        assert "missing from index i" in query(group, "PRAGMA integrity_check")[0][0]
        group.propose(sql("REINDEX i"))
        assert query(group, search) == [("Milk",), ("Rum",)]
        assert query(group, "PRAGMA integrity_check") == [("ok",)]


def test_a_cluster_without_logs_starts_from_the_newest_export(tmp_path):
    kind = with_scripts("CREATE TABLE t (n)")
    with Trio(tmp_path) as trio:
        trio.start(kind, 1, 2, 3)
        trio.groups[1].propose(sql("INSERT INTO t VALUES (1)"))
        trio.groups[3].barrier()
        trio.stop(1)
        trio.groups[2].propose(sql("INSERT INTO t VALUES (2)"))
    counts = {}
    for id in (1, 2, 3):
        with (
            closing(sqlite3.connect(tmp_path / f"db-{id}")) as db,
            closing(sqlite3.connect(tmp_path / f"export-{id}")) as export,
        ):
            db.backup(export)
            counts[id] = len(export.execute("SELECT n FROM t").fetchall())
    assert counts[1] == 1
    import_file(tmp_path / f"export-{max(counts, key=counts.get)}", kind, tmp_path / "backup")
    with restored(tmp_path / "backup", kind, count=3) as groups:
        assert [query(group, "SELECT n FROM t") for group in groups] == [[(1,), (2,)]] * 3


def test_an_export_with_a_damaged_index_is_imported_after_a_reindex(tmp_path):
    kind = with_scripts("CREATE TABLE t (n); CREATE INDEX i ON t (n)")
    with started(tmp_path, kind) as group:
        group.propose(sql("INSERT INTO t VALUES ('needle')"))
    # The index has the file's last copy of the value.
    before, _, after = (tmp_path / "db").read_bytes().rpartition(b"needle")
    (tmp_path / "export").write_bytes(before + b"Needle" + after)
    with pytest.raises(ValueError, match="damaged"):
        import_file(tmp_path / "export", kind, tmp_path / "backup")
    with closing(sqlite3.connect(tmp_path / "export")) as export:
        export.execute("REINDEX")
    import_file(tmp_path / "export", kind, tmp_path / "backup")
    with restored(tmp_path / "backup", kind, count=1) as [group]:
        assert query(group, "SELECT n FROM t") == [("needle",)]


def test_a_damaged_value_that_a_reindex_hides_is_found_through_the_index(tmp_path):
    kind = with_scripts("CREATE TABLE t (id INTEGER PRIMARY KEY, n); CREATE INDEX i ON t (n)")
    table = "SELECT id, n FROM t NOT INDEXED"
    with started(tmp_path, kind) as group:
        group.propose(sql("INSERT INTO t VALUES (10, 'hay'), (20, 'needle')"))
    # The table has the file's first copy of the value.
    damaged = (tmp_path / "db").read_bytes().replace(b"needle", b"Needle", 1)
    (tmp_path / "export").write_bytes(damaged)
    with closing(sqlite3.connect(tmp_path / "export")) as export:
        assert "missing from index i" in export.execute("PRAGMA integrity_check").fetchone()[0]
        indexed = set(export.execute("SELECT id, n FROM t INDEXED BY i"))
        export.execute("REINDEX")
        assert export.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        [(id, value)] = indexed - set(export.execute(table))
        export.execute("UPDATE t SET n = ? WHERE id = ?", (value, id))
        export.commit()
    import_file(tmp_path / "export", kind, tmp_path / "backup")
    with restored(tmp_path / "backup", kind, count=1) as [group]:
        assert query(group, table) == [(10, "hay"), (20, "needle")]
