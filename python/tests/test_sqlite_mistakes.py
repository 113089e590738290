"""Tests what `raftcore.sqlite` does about a program's mistake that counts as a bad value."""

import sqlite3

import pytest
from conftest import free_addresses
from processes import wait_until
from sqlite_support import (
    Scripted,
    accept_replay,
    committed,
    copy_as_after_a_crash,
    query,
    sql,
    started,
)

import raftcore as raft

INSERT = "INSERT INTO t (note) VALUES (?)"
NO_COMMA = f"db.execute({INSERT!r}, ('tea'))"
WRAPPED = """
try: {}
except Exception as error:
    wrapper = LookupError()
    wrapper.orig = error
    raise wrapper
"""
BINDING_MISTAKES = [
    NO_COMMA,
    WRAPPED.format(NO_COMMA),
    f"db.execute({INSERT!r}, (5))",
    f"db.execute({INSERT!r}, {{'note': 5}})",
    f"db.cursor().executemany({INSERT!r}, ['tea'])",
    "db.execute('INSERT INTO t (note) VALUES (:note)', {'notes': 5})",
]
OTHER_BAD_VALUES = [
    f"db.execute({INSERT!r}, [['list']])",
    "db.execute('SELECT json(?)', ['{'])",
    f"try: {NO_COMMA}\nexcept sqlite3.Error: raise raft.Rejected('own')",
]


@pytest.fixture
def machine(tmp_path):
    with Scripted(tmp_path / "db") as machine:
        machine.persisted()
        yield machine


def requests_persist(machine, command):
    with pytest.raises(raft.Rejected) as caught:
        machine._raftcore_apply(command, raft.At(1, 0))
    return hasattr(caught.value, "_raftcore_needs_persist")


@pytest.mark.parametrize("command", BINDING_MISTAKES)
def test_a_binding_mistake_persists_and_warns_once(machine, caplog, command):
    assert requests_persist(machine, command) and requests_persist(machine, command)
    [warning] = caplog.messages
    assert "INSERT INTO t (note)" in warning and "needs a version" in warning


@pytest.mark.parametrize("command", OTHER_BAD_VALUES)
def test_another_bad_value_persists_without_a_warning(machine, caplog, command):
    assert requests_persist(machine, command)
    assert not caplog.messages


@pytest.mark.parametrize("command", ["raise raft.Rejected", sql("INSERT INTO t (n) VALUES (-1)")])
def test_an_ordinary_rejection_does_not_persist(machine, command):
    assert not requests_persist(machine, command)


def test_each_statement_warns_up_to_a_limit(machine, caplog):
    for number in range(200):
        requests_persist(machine, f"db.execute('SELECT {number}, ?')")
    assert len(caplog.messages) == 100


def test_a_crash_and_a_corrected_program_do_not_judge_the_command_again(tmp_path):
    class Corrected(Scripted):
        def apply(self, command, at):
            return super().apply(command.replace("('tea')", "('tea',)"), at)

    with started(tmp_path / "running") as group:
        group.propose(sql("INSERT INTO t (note) VALUES ('before')"))
        with pytest.raises(raft.Rejected):
            group.propose(NO_COMMA)
        wait_until("the commit", lambda: committed(tmp_path / "running/db", "SELECT * FROM t"))
        group.propose(sql("INSERT INTO t (note) VALUES ('after')"))
        copy_as_after_a_crash(tmp_path / "running", tmp_path / "crashed")
    with started(tmp_path / "crashed", Corrected) as group:
        assert query(group, "SELECT id, note FROM t") == [(1, "before"), (2, "after")]


class Mistaken(Scripted):
    def apply(self, command, at):
        return super().apply(command.replace("('tea',)", "('tea')"), at)


def acknowledge_a_row_and_crash(tmp_path):
    with started(tmp_path / "good") as group:
        group.propose(f"db.execute({INSERT!r}, ('tea',))")
        copy_as_after_a_crash(tmp_path / "good", tmp_path / "bad")
    # On a slow machine, the record of this last batch may have got its sync.
    accept_replay(tmp_path / "bad")


def test_rows_that_a_mistaken_program_rejects_in_its_replay_return_after_a_crash(tmp_path):
    acknowledge_a_row_and_crash(tmp_path)
    with started(tmp_path / "bad", Mistaken) as group:
        assert query(group, "SELECT note FROM t") == []
        with pytest.raises(raft.Rejected):
            group.propose(f"db.execute({INSERT!r}, [['list']])")
        group.barrier()
        copy_as_after_a_crash(tmp_path / "bad", tmp_path / "corrected")
    accept_replay(tmp_path / "corrected")
    with started(tmp_path / "corrected") as group:
        assert query(group, "SELECT note FROM t") == [("tea",)]


def test_after_the_steps_for_a_new_sqlite_not_even_a_new_member_replays_a_command(tmp_path):
    with started(tmp_path) as group:
        group.propose(f"db.execute({INSERT!r}, ('tea',))")
        group.snapshot()
        group.verify()
        group.snapshot()
    # The mistake stands for an SQLite that judges the command differently.
    addresses = free_addresses(2)
    members = {1: addresses[1]}
    with (
        Mistaken(tmp_path / "db") as one,
        Mistaken(tmp_path / "db-2") as two,
        raft.Host(tmp_path / "log", id=1, members=members, timeout=120) as first,
        raft.Host(tmp_path / "log-2", id=2, members=members, listen=addresses[2]) as second,
    ):
        group, added = first.group(one), second.group(two)
        group.add_member(2, addresses[2])
        group.wait_until_voter(2)
        assert query(added, "SELECT note FROM t") == [("tea",)]


def test_those_rows_also_return_after_a_verify(tmp_path):
    acknowledge_a_row_and_crash(tmp_path)
    with started(tmp_path / "bad", Mistaken) as group:
        assert group.verify().silent == ()
        copy_as_after_a_crash(tmp_path / "bad", tmp_path / "corrected")
    accept_replay(tmp_path / "corrected")
    with started(tmp_path / "corrected") as group:
        assert query(group, "SELECT note FROM t") == [("tea",)]


def test_a_programs_own_digest_still_follows_a_commit(tmp_path):
    class OwnDigest(Mistaken):
        def state_digest(self):
            digested.extend(committed(tmp_path / "bad/db", "SELECT note FROM t"))
            return digested

    digested = []
    acknowledge_a_row_and_crash(tmp_path)
    with started(tmp_path / "bad", OwnDigest) as group:
        group.propose(sql("INSERT INTO t (note) VALUES ('after')"))
        group.verify()
    assert digested == [("after",)]


def test_after_the_next_regular_commit_a_bad_value_commits_again(tmp_path):
    acknowledge_a_row_and_crash(tmp_path)
    with started(tmp_path / "bad", Mistaken) as group:
        group.barrier()
        group.snapshot()
        group.propose(sql("INSERT INTO t (note) VALUES ('before')"))
        with pytest.raises(raft.Rejected):
            group.propose(NO_COMMA)
        wait_until("the commit", lambda: committed(tmp_path / "bad/db", "SELECT * FROM t"))


def test_after_a_commit_those_rows_return_if_the_file_is_rebuilt(tmp_path):
    acknowledge_a_row_and_crash(tmp_path)
    with started(tmp_path / "bad", Mistaken) as group:
        group.verify()
    with started(tmp_path / "bad") as group:
        assert query(group, "SELECT note FROM t") == []
    for path in (tmp_path / "bad").glob("db*"):
        path.unlink()
    accept_replay(tmp_path / "bad")
    with started(tmp_path / "bad") as group:
        assert query(group, "SELECT note FROM t") == [("tea",)]


def test_an_exception_with_the_words_of_a_refusal_keeps_its_text(machine):
    text = "the tables raft_mark and raft_migrations belong to raftcore"
    with pytest.raises(sqlite3.Error) as caught:
        machine._raftcore_apply(f"raise sqlite3.Error({text!r})", raft.At(1, 0))
    assert str(caught.value) == text
