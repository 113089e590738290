"""Tests when a migration is followed by a `persist`, and so what a later kill keeps or undoes."""

import pytest
from processes import wait_until
from sqlite_support import (
    accept_replay,
    committed,
    copy_as_after_a_crash,
    query,
    started,
    with_scripts,
)

import raftcore as raft

INSERT = "db.execute('INSERT INTO t (note) VALUES (?)', ('tea',))"
SCRIPTS = ("CREATE TABLE t (note)", "ALTER TABLE t ADD COLUMN size")
Correct = with_scripts(*SCRIPTS)


class Forgetful(Correct):
    """Has a mistake that raftcore cannot notice."""

    def apply(self, command, at):
        return None


class Mistaken(Correct):
    """Has a mistake that counts as a bad value, and so puts a replay in doubt."""

    def apply(self, command, at):
        return super().apply(command.replace("('tea',)", "('tea')"), at)


def has_mark(folder):
    return committed(folder / "db", "SELECT count(bytes) FROM raft_mark") == [(1,)]


def settle(group):
    """Wait for a `persist` that the commands so far have requested, which precedes any read."""
    query(group, "SELECT 1")


def test_a_kill_after_an_upgrade_keeps_the_file(tmp_path):
    class NotReplaying(Correct):
        def apply(self, command, at):
            raise AssertionError("the file was rebuilt")

    with started(tmp_path / "running", Correct) as group:
        group.propose(INSERT)
        group.upgrade()
        settle(group)
        copy_as_after_a_crash(tmp_path / "running", tmp_path / "killed")
    with started(tmp_path / "killed", NotReplaying) as group:
        assert query(group, "SELECT * FROM t") == [("tea", None)]


def test_the_first_script_and_a_restart_cause_no_persist(tmp_path):
    class Counting(Correct):
        count = 0

        def persist(self, mark):
            self.count += 1
            return super().persist(mark)

    for _ in range(2):
        with started(tmp_path, Counting) as group:
            group.propose(INSERT)
            assert group.read(lambda it: it.count) == 0
            group.upgrade()


def acknowledge_rows_around_a_migration_and_lose_the_file(tmp_path):
    with started(tmp_path / "good", Correct) as group:
        group.propose(INSERT)
        group.upgrade()
        group.propose(INSERT)
        copy_as_after_a_crash(tmp_path / "good/log", tmp_path / "replaying/log")


@pytest.mark.parametrize("faulty", [Forgetful, Mistaken])
def test_a_kill_undoes_a_faulty_replay_across_a_migration(tmp_path, faulty):
    acknowledge_rows_around_a_migration_and_lose_the_file(tmp_path)
    accept_replay(tmp_path / "replaying")
    with started(tmp_path / "replaying", faulty) as group:
        assert query(group, "SELECT * FROM t") == []
        group.propose("pass")
        settle(group)
        copy_as_after_a_crash(tmp_path / "replaying", tmp_path / "killed")
    accept_replay(tmp_path / "killed")
    with started(tmp_path / "killed", Correct) as group:
        assert query(group, "SELECT note FROM t") == [("tea",), ("tea",)]


def test_a_replay_across_a_migration_that_rejects_a_recorded_row_stops_the_member(tmp_path):
    acknowledge_rows_around_a_migration_and_lose_the_file(tmp_path)
    with started(tmp_path / "replaying", Mistaken) as group:
        assert "start the program that ran last" in wait_until(
            "the stop", lambda: group.status().stopped
        )
    with started(tmp_path / "replaying", Correct) as group:
        assert query(group, "SELECT note FROM t") == [("tea",), ("tea",)]


def test_a_replayed_migration_puts_no_replay_in_doubt(tmp_path):
    acknowledge_rows_around_a_migration_and_lose_the_file(tmp_path)
    with started(tmp_path / "replaying", Correct) as group:
        settle(group)
        with pytest.raises(raft.Rejected):
            group.propose(INSERT.replace("'tea'", "['list']"))
        wait_until("the commit", lambda: has_mark(tmp_path / "replaying"))


def test_a_kill_undoes_a_replay_in_doubt_after_another_members_upgrade(tmp_path):
    class WithoutTrial(Mistaken):
        """Only the member that calls `upgrade` makes the trial, which persists."""

        def _raftcore_upgrade_trial(self):
            return None

    with started(tmp_path / "good", Correct) as group:
        group.propose(INSERT)
        copy_as_after_a_crash(tmp_path / "good", tmp_path / "replaying")
    accept_replay(tmp_path / "replaying")
    with started(tmp_path / "replaying", WithoutTrial) as group:
        assert query(group, "SELECT * FROM t") == []
        assert group.upgrade() == 2
        settle(group)
        copy_as_after_a_crash(tmp_path / "replaying", tmp_path / "killed")
    accept_replay(tmp_path / "killed")
    with started(tmp_path / "killed", Correct) as group:
        assert query(group, "SELECT * FROM t") == [("tea", None)]
