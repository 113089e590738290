"""The guide's commands that are lists of statements: which errors reject, and which stop."""

import runpy
import sqlite3
import time

import pytest
from sqlite_support import copy_as_after_a_crash, exhaust_memory, query, started
from test_examples_in_kit import ROOT, definitions_of

import raftcore as raft
from raftcore.testing import Simulation, SimulationFailure

TEA = ("INSERT INTO stock VALUES (?, ?)", ["tea", 1])
FAIL_ONLY_WHEN_RUN = [
    ("SELECT sqlite_version()", []),
    ("SELECT json_extract('{}', ?)", ["no such function"]),
    TEA,
]


@pytest.fixture
def guide(monkeypatch):
    return definitions_of(ROOT / "docs/snippets/sqlite_statements.py", monkeypatch)


@pytest.fixture
def kind(guide):
    return guide.Statements


@pytest.mark.parametrize(
    "mistake",
    [
        ("SELEC 1", []),
        ("SELECT 'tea", []),
        ("SELECT * FROM modules", []),
        ("SELECT function FROM stock", []),
        ("SELECT tokenizer FROM stock", []),
        ("SELECT 1 FROM stock WHERE max(count)", []),
        ("SELECT 1; SELECT 2", []),
        ("INSERT INTO stock VALUES (1)", []),
        ("CREATE TABLE stock (n)", []),
        ("COMMIT", []),
        ("SELECT ?", "tea"),
        ("SELECT ?", 5),
        ("SELECT ?", [[]]),
        ("SELECT ?", [2**64]),
        ("SELECT :item", {"name": "tea"}),
        ("SELECT 1",),
        "SELECT 1",
        (None, []),
        *FAIL_ONLY_WHEN_RUN,
    ],
    ids=str,
)
def test_a_mistake_rejects_the_whole_command(guide, kind, tmp_path, mistake):
    with started(tmp_path, kind) as group:
        with pytest.raises(raft.Rejected):
            group.propose([TEA, mistake])
        with pytest.raises(raft.Rejected if mistake in FAIL_ONLY_WHEN_RUN else raft.UsageError):
            guide.run(group, [TEA, mistake])
        assert query(group, "SELECT * FROM stock") == []
        assert group.propose([TEA, ("SELECT count FROM stock", [])]) == [[], [(1,)]]


@pytest.mark.parametrize(
    ("statement", "reason"),
    [
        ("SELECT mine(1)", "no such function"),
        ("SELECT lower(1, 2)", "wrong number of arguments"),
        ("SELECT item FROM stock ORDER BY item COLLATE mine", "no such collation"),
        ("CREATE VIRTUAL TABLE v USING mine", "no such module"),
        ("CREATE VIRTUAL TABLE v USING fts5(text, tokenize = mine)", "tokenizer"),
        ("CREATE VIRTUAL TABLE v USING fts5(text, mine = 1)", "unrecognized option"),
    ],
)
def test_what_another_member_may_have_stops_this_one(kind, tmp_path, statement, reason):
    with started(tmp_path, kind) as group, pytest.raises(raft.OutcomeUnknown, match=reason):
        group.propose([(statement, [])])


@pytest.mark.parametrize(
    "statement",
    [
        "UPDATE stock SET item = now()",
        "-- a comment\nINSERT INTO stock VALUES (lower(1, 2), 1)",
        "DELETE FROM stock WHERE item = 'tea' COLLATE mine",
    ],
)
def test_run_raises_instead_of_stopping_the_member(guide, kind, tmp_path, statement):
    with started(tmp_path, kind) as group:
        with pytest.raises(raft.UsageError, match=kind.may_differ):
            guide.run(group, [TEA, (statement, [])])
        assert group.index() == 0
        assert guide.run(group, [TEA, ("SELECT * FROM stock", [])]) == [[], [("tea", 1)]]


@pytest.mark.parametrize(
    "statements",
    [
        ["CREATE TABLE other (n)", "INSERT INTO other VALUES (now())"],
        ["INSERT INTO stock (item, of_next_migration) VALUES ('rice', now())"],
        ["EXPLAIN SELECT now()"],
        ["; SELECT now()"],
        ["SAVEPOINT mine", "RELEASE mine"],
    ],
    ids=str,
)
def test_run_refuses_what_it_cannot_check(guide, kind, tmp_path, statements):
    with started(tmp_path, kind) as group:
        with pytest.raises(raft.UsageError):
            guide.run(group, [(it, []) for it in statements])
        assert group.index() == 0


def test_or_rollback_rejects_only_its_command(guide, kind, tmp_path):
    with started(tmp_path, kind) as group:
        guide.add(group, "rice", 1)
        with pytest.raises(raft.Rejected, match="write ABORT"):
            guide.run(group, [("INSERT OR ROLLBACK INTO stock VALUES ('rice', 2)", [])])
        assert query(group, "SELECT * FROM stock") == [("rice", 1)]


def test_what_run_cannot_catch_is_cured_by_a_skip(guide, kind, tmp_path):
    with started(tmp_path, kind) as group:
        guide.add(group, "rice", 1)
        with pytest.raises(raft.OutcomeUnknown):
            guide.run(group, [("CREATE VIRTUAL TABLE other USING mine", [])])
        group.skip_command(group.status().failed_command)
    with started(tmp_path, kind) as group:
        assert query(group, "SELECT * FROM stock") == [("rice", 1)]


def test_a_stale_full_text_index_is_cured_by_a_skip_and_a_rebuild(guide, kind, tmp_path):
    class Indexed(kind):
        migrations = (
            """CREATE TABLE note (text); INSERT INTO note VALUES ('tea');
            CREATE VIRTUAL TABLE words USING fts5 (text, content = note);
            CREATE TRIGGER forget AFTER DELETE ON note BEGIN
                INSERT INTO words (words, rowid, text) VALUES ('delete', old.rowid, old.text);
            END""",
        )

    delete = [("DELETE FROM note", [])]
    with started(tmp_path, Indexed) as group:
        with pytest.raises(raft.OutcomeUnknown, match="malformed"):
            guide.run(group, delete)
        group.skip_command(group.status().failed_command)
    with started(tmp_path, Indexed) as group:
        guide.run(group, [("INSERT INTO words (words) VALUES ('rebuild')", [])])
        guide.run(group, delete)
        assert query(group, "SELECT * FROM note") == []


def test_an_upsert_keeps_a_full_text_index_that_replace_leaves_stale(guide, kind, tmp_path):
    class Indexed(kind):
        migrations = (
            """CREATE TABLE note (id INTEGER PRIMARY KEY, text);
            CREATE VIRTUAL TABLE words USING fts5 (text, content = note);
            CREATE TRIGGER added AFTER INSERT ON note BEGIN
                INSERT INTO words (rowid, text) VALUES (new.id, new.text);
            END;
            CREATE TRIGGER removed AFTER DELETE ON note BEGIN
                INSERT INTO words (words, rowid, text) VALUES ('delete', old.id, old.text);
            END;
            CREATE TRIGGER changed AFTER UPDATE ON note BEGIN
                INSERT INTO words (words, rowid, text) VALUES ('delete', old.id, old.text);
                INSERT INTO words (rowid, text) VALUES (new.id, new.text);
            END""",
        )

    def search(text):
        quoted = " ".join('"{}"'.format(it.replace('"', '""')) for it in text.split(" "))
        return group.read(lambda it: it.select("SELECT rowid FROM words(?)", [quoted]))

    upsert = "INSERT INTO note VALUES (1, ?) ON CONFLICT DO UPDATE SET text = excluded.text"
    with started(tmp_path, Indexed) as group:
        guide.run(group, [(upsert, ["tea"]), (upsert, ['a dog\'s "milk"'])])
        assert search("tea") == search("") == []
        assert search("dog's \"milk") == [(1,)]
        guide.run(group, [("REPLACE INTO note VALUES (1, 'rice')", [])])
        assert search("milk") == [(1,)]


def test_run_changes_nothing_on_the_member_that_checks(kind, tmp_path):
    with started(tmp_path, kind) as group:
        group.read(lambda it: it.check([("ANALYZE stock", [])]))
        # Only this member would reload its schema, which makes an FTS4 table write other segments.
        assert not group.read(lambda it: it.db._has_new_statistics)


def test_a_worker_can_check_by_name(kind, tmp_path, socket_path):
    with (
        started(tmp_path, kind) as group,
        raft.share(group, socket_path),
        raft.connect(socket_path, timeout=120) as worker,
    ):
        worker.read("check", [TEA])
        with pytest.raises(raft.UsageError, match="no such function"):
            worker.read("check", [("SELECT now()", [])])


@pytest.mark.parametrize(
    "arguments",
    [
        ("SELECT * FROM words WHERE words MATCH ?", ["dog's"]),
        ("SELECT ?", [2**64]),
        ("SELECT ?", ["a\0b", 2]),
        ("DELETE FROM words",),
        (None,),
    ],
    ids=str,
)
def test_a_worker_does_not_retry_a_wrong_query(kind, tmp_path, socket_path, arguments):
    class Searching(kind):
        migrations = ("CREATE VIRTUAL TABLE words USING fts5 (text)",)

    with (
        started(tmp_path, Searching) as group,
        raft.share(group, socket_path),
        raft.connect(socket_path, timeout=120) as worker,
        pytest.raises(raft.UsageError),
    ):
        worker.read("select", *arguments)


@pytest.mark.parametrize("name", ["IOERR_READ", "FULL", "CANTOPEN", "CORRUPT", "BUSY", "LOCKED"])
def test_an_error_of_this_machine_in_a_read_stays_retryable(kind, tmp_path, name):
    def fail(*_):
        error = sqlite3.OperationalError("on purpose")
        error.sqlite_errorname = f"SQLITE_{name}"
        raise error

    with started(tmp_path, kind) as group:
        group.read(lambda it: setattr(it.db, "execute", fail))
        for read in (lambda it: it.select("SELECT 1"), lambda it: it.check([TEA])):
            with pytest.raises(sqlite3.OperationalError, match="on purpose"):
                group.read(read)


def test_run_passes_a_statement_whose_plan_has_bytes_that_are_no_text(guide, kind, tmp_path):
    blob = ("INSERT INTO stock VALUES (x'89504e47', 1)", [])
    prefix = ("SELECT count FROM stock WHERE item GLOB ?", ["th\u00ff*"])
    with started(tmp_path, kind) as group:
        assert guide.run(group, [blob, prefix]) == [[], []]


def test_a_member_that_needs_a_restart_stops_without_an_unchecked_command(guide, kind, tmp_path):
    with started(tmp_path, kind) as group:
        guide.add(group, "tea", 1)
        with pytest.raises((MemoryError, raft.StoppedError), match="restart this member"):
            group.read(exhaust_memory)
        with pytest.raises(raft.StoppedError, match="restart this member"):
            guide.run(group, [("UPDATE stock SET item = now()", [])])
        assert not group.status().is_ready
    with started(tmp_path, kind) as group:
        assert query(group, "SELECT * FROM stock") == [("tea", 1)]


def test_a_first_statement_checks_the_deadline(guide, kind, tmp_path):
    script = (ROOT / "docs/snippets/sqlite_deadline.sql").read_text()
    guestbook = runpy.run_path(ROOT / "examples/host/workers/guestbook.py")

    class WithDeadline(kind):
        migrations = (*kind.migrations, script)

        def apply(self, command, at):
            self.time = at.time
            return super().apply(command, at)

    def is_accepted(deadline):
        insert = ("INSERT INTO stock VALUES (random(), 1)", [])
        try:
            guide.run(group, [("INSERT INTO deadline VALUES (?)", [deadline]), insert])
        except raft.Rejected as error:
            assert error.reason == guestbook["BAD_TIME"]
            return False
        return True

    with started(tmp_path, WithDeadline) as group:
        group.upgrade()
        accepted = 0
        for lifetime in (-1, 0, 1, 2, 30, 299, 300, 301, 302, 9999):
            deadline = int(time.time()) + lifetime
            accepted += (is_in_time := is_accepted(deadline))
            now = group.read(lambda it: it.time)
            # SQLite rounds the time to milliseconds.
            assert is_in_time in {deadline - 300 <= now + it < deadline for it in (0, 0.001)}
        assert not any(map(is_accepted, (None, "soon", 2**63 - 1, -(2**63))))
        assert query(group, "SELECT count(*) FROM stock") == [(accepted,)] != [(0,)]


def test_only_a_constraint_or_a_trigger_is_a_condition(guide, kind, tmp_path):
    with started(tmp_path, kind) as group:
        group.upgrade()
        with pytest.raises(raft.Rejected, match="not enough"):
            guide.add(group, "rice", -2)
        with pytest.raises(raft.Rejected, match="UNIQUE"):
            guide.run(group, [TEA, TEA])
        guide.run(group, [TEA, ("DELETE FROM stock WHERE count = 0", [])])
        assert query(group, "SELECT * FROM stock") == [("tea", 1)]


def test_the_released_programs_log_is_replayed_alike(guide, kind, tmp_path, caplog):
    class Released(kind):
        migrations = (
            "PRAGMA raftcore_rules = 2; CREATE TABLE stock (item TEXT UNIQUE, count INT);",
        )

    with started(tmp_path / "old", Released) as group:
        guide.add(group, "rice", -2)
        copy_as_after_a_crash(tmp_path / "old", tmp_path / "new")
    with started(tmp_path / "new", kind) as group:
        group.upgrade()
        assert query(group, "SELECT * FROM stock") == [("rice", -2)]
    assert "was changed" not in caplog.text


def test_a_repetition_with_corrected_statements_is_refused(guide, kind, tmp_path):
    with started(tmp_path, kind) as group:
        with pytest.raises(raft.Rejected):
            guide.run(group, [TEA, TEA], "first")
        with pytest.raises(raft.UsageError) as caught:
            guide.run(group, [TEA], "first")
        assert caught.value.is_request_id_reused
        with pytest.raises(raft.Rejected):
            group.propose_once("first", [TEA, TEA])
        assert guide.run(group, [TEA], "second") == guide.run(group, [TEA], "second") == [[]]


NUMBERS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n {}) SELECT max(i) FROM n"
LONG = (NUMBERS.format("WHERE i < 100000"), [])


def test_an_endless_read_ends_and_keeps_the_uncommitted_rows(guide, kind, tmp_path):
    with started(tmp_path, kind) as group:
        guide.add(group, "tea", 1)
        with pytest.raises(sqlite3.OperationalError, match="interrupted"):
            group.read(lambda it: it.select(NUMBERS.format("")))
        assert guide.run(group, [LONG]) == [[(100000,)]]
        assert group.read(lambda it: it.select("SELECT * FROM stock")) == [("tea", 1)]


def test_a_progress_handler_that_stays_stops_the_member(kind, tmp_path):
    with started(tmp_path, kind) as group:
        group.read(lambda it: it.db.set_progress_handler(lambda: True, 10_000))
        with pytest.raises(raft.OutcomeUnknown, match="interrupted"):
            group.propose([LONG])


@pytest.mark.parametrize("name", ["stock.py", "sqlite_statements.py"])
def test_the_programs_to_copy_keep_their_replays_short(name):
    assert "persist_interval=1" in (ROOT / "docs/snippets" / name).read_text()


def test_the_one_member_without_a_function_stops_instead_of_diverging(kind, tmp_path):
    def make(member):
        machine = kind(tmp_path / str(member))
        if member != 3:
            machine.db.create_function("mine", 0, lambda: 1)
        return machine

    with (
        Simulation(make, pass_member=True) as simulation,
        pytest.raises(SimulationFailure, match=r"stopped.*no such function"),
    ):
        simulation.group(1).propose([("INSERT INTO stock VALUES ('tea', mine())", [])])
        simulation.check()


def test_a_failing_function_stops_the_member(kind, tmp_path):
    class Failing(kind):
        def __init__(self, path):
            super().__init__(path)
            self.db.create_function("mine", 0, lambda: 1 / 0)

    with (
        started(tmp_path, Failing) as group,
        pytest.raises(raft.OutcomeUnknown, match="user-defined"),
    ):
        group.propose([("SELECT mine()", [])])


@pytest.mark.parametrize("name", ["IOERR", "FULL", "CORRUPT", "NOMEM", "BUSY", "LOCKED"])
def test_an_error_of_this_machine_stops_the_member(kind, tmp_path, name):
    def fail(cursor, row):
        error = sqlite3.OperationalError("on purpose")
        error.sqlite_errorcode = getattr(sqlite3, f"SQLITE_{name}")
        raise error

    class Failing(kind):
        def apply(self, command, at):
            self.db.row_factory = fail
            return super().apply(command, at)

    with (
        started(tmp_path, Failing) as group,
        pytest.raises(raft.OutcomeUnknown, match="on purpose"),
    ):
        group.propose([("SELECT 1", [])])
