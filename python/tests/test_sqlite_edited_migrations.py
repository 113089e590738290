"""Tests that a member refuses to start with a script that was edited after it ran."""

import io
import sqlite3
from contextlib import closing

import pytest
from processes import wait_until
from sqlite_support import (
    Trio,
    committed,
    copy_as_after_a_crash,
    forget_scripts,
    move_aside,
    query,
    restored,
    sql,
    started,
    with_scripts,
)

import raftcore as raft
from raftcore.sqlite import import_file

FIRST = "-- users\nCREATE TABLE t (n)"
SECOND = "ALTER TABLE t ADD note"
EDITED = FIRST.replace("(n)", "(n UNIQUE)")
INSERT = sql("INSERT INTO t (n) VALUES (1), (1)")
COUNT = "SELECT count(*) FROM t"


def assert_refused(folder, number, *scripts):
    reason = f"migration {number} was changed .* version control"
    with (
        pytest.raises(raft.StoppedError, match=reason) as it,
        started(folder, with_scripts(*scripts)),
    ):
        pass
    assert "TABLE" not in str(it.value)


def count(folder, *scripts):
    with started(folder, with_scripts(*scripts)) as group:
        return query(group, COUNT)[0][0]


@pytest.mark.parametrize("edited", [EDITED, FIRST.replace("\n", " "), FIRST.replace("\n", "\n ")])
@pytest.mark.parametrize("has_mark", [False, True])
def test_an_edit_is_refused_until_the_text_is_restored(tmp_path, edited, has_mark):
    with started(tmp_path / "running", with_scripts(FIRST)) as group:
        group.propose(INSERT)
        if has_mark:
            group.snapshot()
        copy_as_after_a_crash(tmp_path / "running", killed := tmp_path / "killed")
    assert committed(killed / "db", "SELECT count(bytes) FROM raft_mark") == [(has_mark,)]
    for _ in range(2):
        assert_refused(killed, 1, edited)
    with started(killed, with_scripts(FIRST, SECOND)) as group:
        assert group.upgrade() == 2
        assert query(group, COUNT) == [(2,)]


def test_a_script_can_be_edited_only_until_it_has_run(tmp_path):
    assert count(tmp_path, FIRST, "CREATE TABLE u (n)") == 0
    with started(tmp_path, with_scripts(FIRST, "CREATE UNIQUE INDEX i ON t (n)")) as group:
        group.propose(INSERT)
        with pytest.raises(sqlite3.IntegrityError):
            group.upgrade()
    with started(tmp_path, with_scripts(FIRST, SECOND)) as group:
        group.upgrade()
    assert_refused(tmp_path, 2, FIRST, f"{SECOND}s")


@pytest.mark.parametrize("is_restored", [False, True])
def test_the_record_outlives_the_rows_of_a_discarded_or_restored_file(tmp_path, is_restored):
    with with_scripts(FIRST, SECOND)(tmp_path / "db") as machine:
        machine.persisted()
        machine.save_to(snapshot := io.BytesIO())
        machine._raftcore_on_version(2)
    with with_scripts(FIRST, SECOND)(tmp_path / "db") as machine:
        assert machine.persisted() is None
        if is_restored:
            machine.restore_from(io.BytesIO(snapshot.getvalue()))
        assert machine.version_in_force == 1
    with (
        with_scripts(FIRST, f"{SECOND}s")(tmp_path / "db") as machine,
        pytest.raises(ValueError, match="migration 2 was changed"),
    ):
        machine.persisted()


def test_a_rebuild_from_a_snapshot_refuses_an_edit(tmp_path):
    with started(tmp_path, with_scripts(FIRST)) as group:
        group.propose(INSERT)
        group.snapshot()
    move_aside(tmp_path / "db")
    assert_refused(tmp_path, 1, EDITED)
    assert count(tmp_path, FIRST) == 2


def test_a_member_takes_the_snapshot_of_one_with_other_line_ends(tmp_path):
    with with_scripts(FIRST.replace("\n", "\r\n"))(tmp_path / "other") as machine:
        machine.persisted()
        machine.save_to(snapshot := io.BytesIO())
    for _ in range(2):
        with with_scripts(FIRST)(tmp_path / "db") as machine:
            machine.persisted()
            machine.restore_from(io.BytesIO(snapshot.getvalue()))
            assert machine.version_in_force == 1


def test_a_new_member_refuses_an_edit_when_it_gets_a_snapshot(tmp_path):
    with started(tmp_path, with_scripts(FIRST)) as group:
        group.propose(INSERT)
        group.backup(tmp_path / "backup")
    with Trio(tmp_path / "new") as trio:
        raft.restore_backup(
            tmp_path / "backup", trio.folder / "log-1", id=1, members=trio.addresses
        )
        trio.start(with_scripts(FIRST), 1, 2)
        trio.start(with_scripts(EDITED), 3)
        stopped = wait_until("the stop", lambda: trio.groups[3].status().stopped)
        assert "migration 1 was changed" in stopped
        trio.start(with_scripts(FIRST), 3)
        assert trio.query(COUNT) == [[(2,)]] * 3


def test_a_member_that_alone_has_run_another_text_gets_a_new_disk(tmp_path):
    with Trio(tmp_path) as trio:
        trio.start(with_scripts(FIRST), 1, 2)
        trio.start(with_scripts(EDITED), 3)
        trio.groups[1].propose(INSERT)
        with pytest.raises(raft.StoppedError, match="Replace a lost disk"):
            trio.start(with_scripts(FIRST), 3)
        trio.replace_third_disk(with_scripts(FIRST))
        assert trio.query(COUNT) == [[(2,)]] * 3
        assert trio.groups[1].verify().differing == ()


def test_an_edit_before_the_first_record_starts_and_can_be_undone(tmp_path, caplog):
    with started(tmp_path, with_scripts(FIRST)) as group:
        group.propose(INSERT)
        group.snapshot()
    forget_scripts(tmp_path / "db")
    with with_scripts(EDITED)(tmp_path / "db") as machine:
        mark = machine.persisted()
    assert committed(tmp_path / "db", "SELECT max(bytes) FROM raft_mark") == [(mark,)] != [(None,)]
    assert "migration 1 was changed" in caplog.text
    assert_refused(tmp_path, 1, f"{EDITED} -- again")
    assert count(tmp_path, EDITED) == count(tmp_path, FIRST) == 2


def test_the_record_changes_no_digest_and_is_no_mark_for_the_last_release(tmp_path):
    with with_scripts(FIRST)(tmp_path / "db") as machine:
        machine.persisted()
        digest = machine.state_digest()
        with (tmp_path / "snapshot").open("wb") as file:
            machine.save_to(file)
    for path in (tmp_path / "db", tmp_path / "snapshot"):
        assert committed(path, "SELECT max(bytes) FROM raft_mark") == [(None,)]
    forget_scripts(tmp_path / "db")
    with with_scripts(FIRST)(tmp_path / "db") as machine:
        assert machine.state_digest() == digest


def test_a_program_can_start_afresh_with_another_text(tmp_path):
    count(tmp_path, FIRST)
    move_aside(tmp_path / "db")
    move_aside(tmp_path / "log")
    assert count(tmp_path, EDITED) == 0


def test_an_import_of_an_export_records_the_scripts_of_its_class(tmp_path):
    with started(tmp_path, with_scripts(FIRST, SECOND)) as group:
        group.propose(INSERT)
        group.upgrade()
        group.snapshot()
        with (
            closing(sqlite3.connect(tmp_path / "db")) as db,
            closing(sqlite3.connect(tmp_path / "export")) as export,
        ):
            db.backup(export)
    kind = with_scripts(f" {FIRST}", f" {SECOND}")
    import_file(tmp_path / "export", kind, tmp_path / "backup")
    with restored(tmp_path / "backup", kind) as [group]:
        assert query(group, COUNT) == [(2,)]
