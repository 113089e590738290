"""`upgrade` on the connections of `connect` and `aio.connect`."""

import threading
from contextlib import suppress

import pytest
from sqlite_support import Trio, query, sql, started, with_scripts
from test_shared_group_outcomes import awaited, blocking

import raftcore as raft

TABLE = "PRAGMA raftcore_rules = 2; CREATE TABLE t (n)"
ROW = sql("INSERT INTO t (n) VALUES (1)")

pytestmark = pytest.mark.parametrize("call", [blocking, awaited])


def test_a_failed_trial_stops_nobody_and_the_upgrade_can_be_repeated(tmp_path, socket_path, call):
    kind = with_scripts(TABLE, "ALTER TABLE t ADD changed TEXT DEFAULT CURRENT_TIMESTAMP")
    with started(tmp_path, kind) as group, raft.share(group, socket_path):
        group.propose(ROW)
        with pytest.raises(RuntimeError, match=r"not proposed.*non-constant default"):
            call(socket_path, "upgrade")
        group.propose(sql("DELETE FROM t"))
        assert call(socket_path, "upgrade") == call(socket_path, "upgrade") == 2
        assert query(group, "SELECT changed FROM t") == []


def test_the_owners_program_decides_the_version(tmp_path, socket_path, call):
    old, new = with_scripts(TABLE), with_scripts(TABLE, "-- nothing")
    with Trio(tmp_path) as trio:
        trio.start(old, 1)
        trio.start(new, 2, 3)
        with raft.share(trio.groups[1], socket_path):
            assert call(socket_path, "upgrade") == 1
        with raft.share(trio.groups[2], socket_path), pytest.raises(raft.NotAccepted):
            call(socket_path, "upgrade")


def test_a_trial_that_outlasts_the_timeout_has_an_unknown_outcome(tmp_path, socket_path, call):
    may_end = threading.Event()

    def slow():
        return may_end.wait(120)

    class Slow(with_scripts(TABLE, "UPDATE t SET n = slow()")):
        def __init__(self, path):
            super().__init__(path)
            self.db.create_function("slow", 0, slow, deterministic=True)

    with started(tmp_path, Slow) as group, raft.share(group, socket_path):
        group.propose(ROW)
        try:
            with pytest.raises(raft.OutcomeUnknown, match="the upgrade was sent"):
                for _ in range(60):
                    # The owner refuses the call if the commit before the trial takes too long.
                    with suppress(raft.NotAccepted):
                        call(socket_path, "upgrade", timeout=1)
        finally:
            may_end.set()
        assert call(socket_path, "upgrade") == 2


def test_without_an_owner_nothing_is_sent(socket_path, call):
    with pytest.raises(raft.NotAccepted):
        call(socket_path, "upgrade", timeout=0.1)
