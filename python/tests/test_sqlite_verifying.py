"""Tests how `raftcore.sqlite` computes its digest, and when it verifies by itself."""

import hashlib
import math
import random
import threading
from contextlib import ExitStack, nullcontext

import pytest
from conftest import Jobs
from processes import wait_until
from sqlite_support import (
    SCHEMA,
    Scripted,
    committed,
    forget_scripts,
    members,
    query,
    sql,
    started,
    with_scripts,
)

import raftcore as raft
from raftcore._host.digest import digest_of
from raftcore._host.sqlite import digests
from raftcore._host.sqlite.connection import GuardedConnection

ROWS = sql("INSERT INTO t (n) VALUES (1), (2.5), (x'ff'), (CAST(x'ff' AS TEXT)), (NULL)")
# The command inserts another row on each member.
MISTAKE = "import uuid; db.execute('INSERT INTO t (note) VALUES (?)', [str(uuid.uuid4())])"
DIFFER = "the members' states differ"


def extended(script):
    """A database with a function and a collation of the program."""

    class Extended(with_scripts(SCHEMA + script)):
        def __init__(self, path):
            super().__init__(path)
            self.db.create_function("twice", 1, lambda n: 2 * n, deterministic=True)
            self.db.create_function("abs", 1, lambda n: 7, deterministic=True)
            self.db.create_collation("reverse", lambda a, b: (a < b) - (a > b))

    return Extended


class OwnDigest(Scripted):
    def state_digest(self):
        return "own"


class OwnPersist(Scripted):
    def persist(self, mark):
        return super().persist(mark)


FOR_READERS = {
    "plain": Scripted,
    "full text": extended("CREATE VIRTUAL TABLE u USING fts5(a); INSERT INTO u VALUES ('x');"),
    "stored": extended("CREATE TABLE u (a, b AS (twice(a)) STORED); INSERT INTO u VALUES (1);"),
    "no rowid": extended("CREATE TABLE u (a COLLATE nocase PRIMARY KEY, b UNIQUE) WITHOUT ROWID;"),
    "collation": extended("CREATE TABLE u (a COLLATE reverse UNIQUE); INSERT INTO u VALUES ('x');"),
}
NOT_FOR_READERS = {
    "virtual": extended("CREATE TABLE u (a, b AS (abs(a))); INSERT INTO u VALUES (1);"),
    "unreadable": extended("CREATE TABLE u (a COLLATE reverse PRIMARY KEY) WITHOUT ROWID;"),
    "other order": extended(
        "CREATE TABLE u (a PRIMARY KEY, b) WITHOUT ROWID; CREATE INDEX i ON u (b COLLATE reverse);"
    ),
    "own digest": OwnDigest,
    "own persist": OwnPersist,
}


@pytest.fixture
def endless(monkeypatch):
    """Make digests go on until `may_end` is set. The result has that event, and `began`."""
    check = digests._check_digest_is_wanted

    def slowly():
        slowly.began.set()
        while not slowly.may_end.wait(0.01):
            check()

    slowly.began, slowly.may_end = threading.Event(), threading.Event()
    monkeypatch.setattr(digests, "_check_digest_is_wanted", slowly)
    yield slowly
    slowly.may_end.set()


@pytest.mark.parametrize("kind", FOR_READERS.values(), ids=FOR_READERS)
def test_a_reader_computes_the_digest_of_the_state_at_its_start(tmp_path, kind):
    with kind(tmp_path / "db") as machine:
        machine.persisted()
        machine._raftcore_apply(ROWS, raft.At(1, 0))
        machine.persist(b"1")
        expected, compute = digest_of(machine), machine._raftcore_freeze_digest()
        machine._raftcore_apply(ROWS, raft.At(2, 0))
        machine.persist(b"2")
        assert compute() == expected != digest_of(machine)
        assert machine._raftcore_verifies_by_default()


@pytest.mark.parametrize("kind", NOT_FOR_READERS.values(), ids=NOT_FOR_READERS)
def test_a_database_that_a_reader_could_misread_computes_its_own_digest(tmp_path, kind):
    with started(tmp_path, kind) as group:
        assert group.verify().silent == ()
        assert group.read(kind._raftcore_freeze_digest) is None
        assert not group.read(kind._raftcore_verifies_by_default)


def test_after_a_digest_that_never_began_the_closed_file_has_all_commits(tmp_path, monkeypatch):
    # This reference does what a garbage collection that comes later would.
    open_reader, readers = digests._open_reader, []
    monkeypatch.setattr(
        digests, "_open_reader", lambda *it: readers.append(open_reader(*it)) or readers[-1]
    )
    with Scripted(tmp_path / "db") as machine:
        machine.persisted()
        machine.persist(b"1")
        assert machine._raftcore_freeze_digest() is not None
    assert [path.name for path in tmp_path.iterdir()] == ["db"]


def test_a_member_that_is_rebuilt_with_a_reformatted_migration_is_named(tmp_path):
    with members(tmp_path, with_scripts("CREATE TABLE t (\n  n)")) as opened:
        assert opened[0][1].verify().differing == ()
    for script, differing in (("(\n    n)", (1, 2)), ("(\n  n)", ())):
        for path in tmp_path.glob("db-2*"):
            path.unlink()
        forget_scripts(tmp_path / "db-1")
        with members(tmp_path, with_scripts(f"CREATE TABLE t {script}")) as opened:
            opened[1][1].barrier()
            assert opened[0][1].verify().differing == differing


class NewerBytearray(bytearray):
    """Has the `repr` of Python 3.15."""

    def __repr__(self):
        return f"bytearray({bytes(self)!r})"


@pytest.mark.parametrize("text", [bytearray, NewerBytearray])
def test_a_row_is_hashed_as_python_3_14_writes_it(text, monkeypatch):
    if text is NewerBytearray:
        monkeypatch.setattr(digests, "_ESCAPES_APOSTROPHES", False)
    rows = {
        r"""(bytearray(b"O\'Brien"),)""": (text(b"O'Brien"),),
        r"""(bytearray(b"\\\'\xff"), b"'", 1.5, None)""": (text(b"\\'\xff"), b"'", 1.5, None),
        r"""(bytearray(b'(b"\''), bytearray(b''))""": (text(b"(b\"'"), text()),
    }
    for written, row in rows.items():
        found = digests._hash_rows(lambda _, row=row: nullcontext([row]), {"t": ""})
        assert found == {"t": hashlib.sha256(written.encode()).hexdigest()[:32]}


def test_a_database_without_checks_opens_no_reader(tmp_path, monkeypatch):
    monkeypatch.setattr(digests, "_open_reader", lambda *arguments: opened.append(arguments))
    opened = []
    with started(tmp_path) as group:
        assert group.read(Scripted._raftcore_verifies_by_default)
    assert not opened


def test_the_commit_of_a_check_lets_a_full_text_index_merge(tmp_path):
    schema = "CREATE VIRTUAL TABLE u USING fts4(a); INSERT INTO u (u) VALUES ('automerge=2');"
    chance = random.Random(1)
    with started(tmp_path, with_scripts(schema)) as group:
        for _ in range(40):
            text = " ".join(f"w{chance.randrange(9000)}" for _ in range(5000))
            group.propose(sql(f"INSERT INTO u VALUES ('{text}')"))
            assert group.verify().silent == ()


def test_a_command_that_adds_a_virtual_column_ends_the_use_of_readers(tmp_path):
    with started(tmp_path) as group:
        group.propose(sql("ALTER TABLE t ADD COLUMN double AS (2 * n)"))
        group.verify()
        assert group.read(Scripted._raftcore_freeze_digest) is None


@pytest.mark.parametrize("single_thread", [False, True])
def test_writes_and_snapshots_go_on_during_verify(tmp_path, endless, single_thread):
    options = {"verify_interval": math.inf, "single_thread": single_thread}
    with members(tmp_path, **options) as [(_, group), _]:
        found = []
        verifying = threading.Thread(target=lambda: found.append(group.verify()))
        verifying.start()
        assert endless.began.wait(120)
        group.propose(MISTAKE)
        group.snapshot()
        endless.may_end.set()
        verifying.join()
        assert [(it.index, it.differing, it.silent) for it in found] == [(0, (), ())]


@pytest.mark.parametrize("kind", [Scripted, OwnPersist])
def test_close_abandons_a_check_and_its_reader(tmp_path, endless, caplog, kind):
    with members(tmp_path, kind, verify_interval=60):
        assert endless.began.wait(120)
    # SQLite deletes the WAL when its last connection closes.
    assert not list(tmp_path.glob("*-wal"))
    assert "could not be computed" not in caplog.text and "failed" not in caplog.text


def warning_of_a_long_digest(group, caplog, may_end):
    """Let a `verify` go on until the host warns of it, and return the warning."""
    verifying = threading.Thread(target=group.verify)
    verifying.start()
    try:
        wait_until("the warning", lambda: "state_digest has been running" in caplog.text)
    finally:
        may_end.set()
        verifying.join()
    assert "freeze_digest" not in caplog.text
    return caplog.text


def assert_writes_go_on_during_a_digest(group, endless):
    endless.began.clear()
    endless.may_end.clear()
    verifying = threading.Thread(target=group.verify)
    verifying.start()
    assert endless.began.wait(120)
    group.propose(ROWS)
    endless.may_end.set()
    verifying.join()


@pytest.mark.parametrize("single_thread", [False, True])
def test_the_warning_of_a_digest_without_a_reader_has_a_cure(
    tmp_path, endless, caplog, single_thread
):
    options = {"count": 1, "verify_interval": math.inf, "single_thread": single_thread}
    with members(tmp_path, NOT_FOR_READERS["virtual"], **options) as [(_, group)]:
        warning = warning_of_a_long_digest(group, caplog, endless.may_end)
        assert "a virtual generated column" in warning
        group.propose(sql("ALTER TABLE u DROP COLUMN b"))
        assert_writes_go_on_during_a_digest(group, endless)


def test_the_warning_of_a_digest_after_a_doubtful_replay_has_a_cure(tmp_path, endless, caplog):
    options = {"count": 1, "verify_interval": math.inf}
    with members(tmp_path, **options) as [(_, group)], pytest.raises(raft.Rejected):
        group.propose("db.execute('SELECT ?')")
    for path in tmp_path.glob("db-*"):
        path.unlink()
    with members(tmp_path, **options) as [(_, group)]:
        group.barrier()
        assert "Take a snapshot" in warning_of_a_long_digest(group, caplog, endless.may_end)
        group.snapshot()
        assert_writes_go_on_during_a_digest(group, endless)


def test_the_warning_of_a_long_commit_before_a_digest_has_a_cure(tmp_path, monkeypatch, caplog):
    def slow_commit(db, mark):
        may_end.wait(120)
        commit(db, mark)

    commit, may_end = GuardedConnection._commit, threading.Event()
    options = {"count": 1, "verify_interval": math.inf}
    with members(tmp_path, **options) as [(_, group)]:
        group.propose(ROWS)
        monkeypatch.setattr(GuardedConnection, "_commit", slow_commit)
        warning = warning_of_a_long_digest(group, caplog, may_end)
        assert "`persist_interval`" in warning and "`request_window`" in warning
        monkeypatch.undo()
    with members(tmp_path, persist_interval=0.01, **options) as [(_, group)]:
        group.propose(ROWS)
        count = "SELECT count(*) FROM t"
        rows = query(group, count)
        wait_until("no row to commit", lambda: committed(tmp_path / "db-1", count) == rows)


def restart_after(folder, command, **options):
    """Apply a command without checks, and return a context that starts the members again."""
    with members(folder, verify_interval=math.inf) as opened:
        opened[0][1].propose(command)
        opened[1][1].barrier()
    return members(folder, **options)


def test_a_small_database_warns_of_a_difference_by_default(tmp_path, caplog):
    with restart_after(tmp_path, MISTAKE) as [(host, group), _]:
        wait_until("the metric", lambda: 'differing_members{group="1"} 2' in host.metrics())
        wait_until("the warning", lambda: f"{DIFFER}, on hosts [1, 2]" in caplog.text)
        assert len(query(group, "SELECT * FROM t")) == 1


def test_a_large_file_and_another_group_are_not_checked_by_default(tmp_path, caplog):
    large = MISTAKE + "\n" + sql("INSERT INTO t (n) VALUES (zeroblob(32 << 20))")
    with ExitStack() as stack, restart_after(tmp_path, large) as opened:
        others = [host.group(machine := Jobs(), id=2) for host, _ in opened]
        machine.jobs.append("only here")
        others[0].barrier()
        opened[0][1].barrier()
        # Groups are checked in turn, so this one's warning would come last.
        for number, (host, _) in enumerate(opened):
            database = stack.enter_context(Scripted(tmp_path / f"small-{number}"))
            database.migrations = (f"CREATE TABLE t{number} (n)",)
            host.group(database, id=3)
        wait_until("the warning", lambda: caplog.text.count(f"group 3: {DIFFER}") == 2)
    assert caplog.text.count(DIFFER) == 2


def test_the_option_checks_a_database_that_the_default_leaves_out(tmp_path, caplog):
    with members(tmp_path, OwnPersist, verify_interval=0.01) as [(_, group), _]:
        group.propose(MISTAKE)
        wait_until("the warning", lambda: DIFFER in caplog.text)


def test_an_infinite_interval_turns_the_checks_off(tmp_path, endless):
    with members(tmp_path, verify_interval=math.inf) as [(_, group), _]:
        group.propose(ROWS)
        wait_until("the group to rest", lambda: group.status().is_resting)
        # A host looks for due checks twice a second.
        assert not endless.began.wait(2)


def test_members_that_all_replay_a_bad_value_are_checked_without_a_commit(tmp_path, caplog):
    with members(tmp_path / "running", verify_interval=math.inf) as [(_, group), (_, other)]:
        with pytest.raises(raft.Rejected):
            group.propose("db.execute('SELECT ?')")
        group.propose(MISTAKE)
        other.barrier()
    for path in (tmp_path / "running").glob("db-*"):
        path.unlink()
    with members(tmp_path / "running"):
        wait_until("the warning", lambda: DIFFER in caplog.text)
        for id in (1, 2):
            assert not committed(tmp_path / f"running/db-{id}", "SELECT * FROM t")


@pytest.mark.parametrize("table", ["TABLE u", *(f"VIRTUAL TABLE u USING fts{n}" for n in "345")])
def test_a_digest_without_a_commit_equals_that_of_a_member_that_commits(tmp_path, table):
    kind = with_scripts(f"{SCHEMA}\nCREATE {table} (a);")
    with members(tmp_path / "both", kind, verify_interval=math.inf) as [(_, group), (_, other)]:
        with pytest.raises(raft.Rejected):
            group.propose("db.execute('SELECT ?')")
        other.barrier()
    # Only this member replays the bad value.
    for path in (tmp_path / "both").glob("db-1*"):
        path.unlink()
    with members(tmp_path / "both", kind, verify_interval=math.inf) as [(_, group), _]:
        group.propose(sql("INSERT INTO u VALUES ('green tea')"))
        result = group.verify()
        assert (result.differing, result.silent) == ((), ())
        assert committed(tmp_path / "both/db-2", "SELECT * FROM u")
        assert not committed(tmp_path / "both/db-1", "SELECT * FROM u")


@pytest.mark.parametrize("interval", [0, -1, -math.inf, math.nan, "60"])
def test_an_invalid_interval_is_refused(tmp_path, interval):
    with pytest.raises((ValueError, TypeError, raft.UsageError), match="verify_interval"):
        raft.Host(tmp_path, id=1, members={1: "127.0.0.1:0"}, verify_interval=interval)
