"""Seeded random programs for a `Database`, which they call as the host does.

A program takes its actions from few topics, so that the same statements meet again and again.
"""

import io
import random
import sqlite3
from contextlib import closing, suppress

import raftcore as raft
from raftcore.sqlite import Database

INSERT = "INSERT INTO t (n, note) VALUES (?, ?)"
SELECT = "SELECT n FROM t WHERE n >= ? ORDER BY n LIMIT 3"
FROM_U = "SELECT * FROM u"
PAIR = "SELECT ?, ?"
# Only a write sees the same here with and without a cache.
STATEMENTS = "SELECT count(*) FROM sqlite_stmt WHERE sql GLOB 'SELECT n *'"
SCHEMA = """
    CREATE TABLE t (id INTEGER PRIMARY KEY, n CHECK (n >= 0), note);
    INSERT INTO t (n, note) VALUES (1, x'00'), (2, 'Tea'), (3, 'rice');
    CREATE VIEW local AS SELECT id, typeof(sqlite_version()) AS x FROM t;
    CREATE VIEW lowered AS SELECT id, lower('Tea') AS x FROM t;
    CREATE VIRTUAL TABLE of_local USING fts5 (x, content = local, content_rowid = id);
    CREATE VIRTUAL TABLE of_lower USING fts5 (x, content = lowered, content_rowid = id);
    CREATE VIRTUAL TABLE five USING fts5 (x);
    CREATE VIRTUAL TABLE four USING fts4 (x);
"""


def two_cursors(db):
    first, second = db.execute(SELECT, (0,)), db.execute(SELECT, (2,))
    return first.fetchone(), second.fetchall(), first.fetchall()


def kept_cursor(sql, *parameters):
    def run(db):
        db.kept = getattr(db, "kept", None) or db.cursor()
        return db.kept.execute(sql, parameters).fetchone()

    return run


def closed_cursor(db):
    cursor = db.cursor()
    cursor.close()
    with suppress(sqlite3.ProgrammingError):
        cursor.execute("SELECT 1")
    return sqlite3.Cursor(db).execute(PAIR, (1, Nested(db))).fetchall()


def write_blob(db):
    with db.blobopen("t", "note", 1) as blob:
        blob[0] = (blob[0] + 1) % 256


class Nested:
    """A parameter that executes the statement to which it is being bound."""

    def __init__(self, db):
        self.db = db

    def __conform__(self, protocol):
        return self.db.execute(PAIR, (8, 9)).fetchall()[0][1]


class Constant:
    def step(self, *_):
        pass

    inverse = step

    def value(self):
        return 7

    finalize = value


def with_budget(db):
    """Each run needs fewer steps than the budget, but all runs together need more."""
    db.set_progress_handler(lambda: True, 400)
    try:
        return [db.execute("SELECT n FROM t WHERE id = ?", (1,)).fetchall() for _ in range(60)]
    finally:
        db.set_progress_handler(None, 0)


def with_own_authorizer(sql):
    def run(db):
        actions = []
        db.set_authorizer(lambda action, *_: actions.append(action) or sqlite3.SQLITE_OK)
        try:
            return [db.execute(sql).fetchall() for _ in range(3)], actions
        finally:
            db.set_authorizer(db._authorize)

    return run


def after_error(action):
    """SQLite remembers its last error until it prepares a statement."""
    return [(PAIR, (1, 2)), (INSERT, (1, "a"))] * 2 + ["UPDATE t SET n = -1", action]


def trigger(body):
    return f"CREATE TRIGGER r AFTER INSERT ON t BEGIN {body}; END"


# An action is a statement, a statement with its parameters, or a function of the connection. The
# first list of a topic has the frequent ones.
TOPICS = {
    "schema": (
        [FROM_U, "INSERT INTO u VALUES (1)", f"EXPLAIN QUERY PLAN {FROM_U}"],
        [
            *["CREATE TABLE u (a)"] * 3,
            "DROP TABLE u",
            "ALTER TABLE u ADD b",
            [*[FROM_U] * 2, with_own_authorizer("DROP TABLE IF EXISTS u"), FROM_U],
            with_own_authorizer(FROM_U),
        ],
    ),
    "savepoints": (
        [FROM_U],
        [
            ["SAVEPOINT s", "CREATE TABLE u (a)", FROM_U, FROM_U, "ROLLBACK TO s", FROM_U],
            "SAVEPOINT s",
            "RELEASE s",
            "SAVEPOINT raft_mark",
            "RELEASE raft_mark",
            "SAVEPOINT raft_flush",
            "REPLACE INTO raft_mark VALUES (0, NULL)",
        ],
    ),
    "triggers": (
        [(INSERT, (1, "a")), (f"EXPLAIN QUERY PLAN {INSERT}", (1, "a")), "SELECT * FROM v"],
        [
            trigger("SELECT sqlite_version()"),
            trigger("UPDATE t SET note = random() WHERE id = new.id"),
            trigger("SELECT RAISE(ABORT, 'no')"),
            trigger("DELETE FROM raft_mark"),
            "DROP TRIGGER r",
            "CREATE VIEW v AS SELECT typeof(total_changes())",
            "CREATE VIEW v AS SELECT 1",
            "DROP VIEW v",
        ],
    ),
    "rules": (
        [
            "SELECT typeof(sqlite_version())",
            "SELECT typeof(random()), typeof(date())",
            "SELECT count(*) > 0 FROM dbstat",
            "SELECT typeof(page_count) FROM pragma_page_count",
            "SELECT count(*) FROM raft_migrations",
            "INSERT OR ROLLBACK INTO t (n) VALUES (1)",
            "PRAGMA data_version",
            "PRAGMA foreign_keys = OFF",
        ],
        [STATEMENTS, "PRAGMA query_only = OFF", "PRAGMA table_info(t)", "CREATE TEMP TABLE w (a)"],
    ),
    "lost transaction": (
        [(SELECT, (1,))],
        [["INSERT OR ROLLBACK INTO t (id) VALUES (1)", (SELECT, (1,))]],
    ),
    "full text": (
        [
            "SELECT x FROM of_local LIMIT 2",
            ("INSERT INTO five VALUES (?)", ("green tea",)),
            "SELECT count(*) FROM five ('tea')",
            "INSERT INTO four VALUES ('rice')",
            "SELECT optimize(four) FROM four LIMIT 1",
        ],
        ["INSERT INTO five (five) VALUES ('optimize')"],
    ),
    # SQLite connects a virtual table again after any rollback in a transaction with a definition.
    "broken table": (
        ["SELECT count(*) FROM five"],
        [
            "UPDATE five_config SET v = 99",
            "UPDATE five_config SET v = 4",
            ["CREATE TABLE w (a)", "DROP TABLE w"],
        ],
    ),
    "statistics": (
        [
            "EXPLAIN QUERY PLAN SELECT id FROM t WHERE n = 1 AND note = 'a'",
            "UPDATE sqlite_stat1 SET stat = iif(stat = '900 1', '900 900', '900 1')",
            ("SELECT id FROM t WHERE note GLOB ?", ("a*",)),
            ("SELECT id FROM t WHERE note GLOB ?", ("*e*",)),
        ],
        [["CREATE INDEX i ON t (n)", "CREATE INDEX j ON t (note)", "ANALYZE t"], "DROP INDEX i"],
    ),
    "functions": (
        [
            "SELECT lower('A'), sum(1), total(1) OVER ()",
            "SELECT 'a' < 'b' COLLATE own",
            "SELECT x FROM of_lower LIMIT 1",
        ],
        [
            lambda db: db.create_function("lower", -1, str.upper),
            lambda db: db.create_aggregate("sum", -1, Constant),
            lambda db: db.create_window_function("total", -1, Constant),
            lambda db: db.create_collation("own", lambda a, b: 1),
            lambda db: db.create_collation("own", None),
        ],
    ),
    "settings": (
        ['SELECT "text"', "SELECT 1 UNION SELECT 2 UNION SELECT 3"],
        [
            lambda db: db.setconfig(sqlite3.SQLITE_DBCONFIG_DQS_DML, False),
            lambda db: db.setconfig(sqlite3.SQLITE_DBCONFIG_DQS_DML, True),
            lambda db: db.setlimit(sqlite3.SQLITE_LIMIT_COMPOUND_SELECT, 2),
            lambda db: db.setlimit(sqlite3.SQLITE_LIMIT_COMPOUND_SELECT, 500),
            with_budget,
        ],
    ),
    "values": (
        [(PAIR, (1, "é")), (INSERT, (-1, None)), ("SELECT :a", {"a": 1.5}), (INSERT, [1, b"a"])],
        [
            *(after_error((PAIR, (it, 1))) for it in (2**63, -(2**63) - 1, "\ud800", [])),
            after_error(("SELECT :a", {"a": 2**63})),
            after_error((PAIR, None)),
            *(["", "-- none"] * 2 + after_error(it) for it in ("", "-- none")),
            after_error((PAIR, (1,))),
            after_error(lambda db: db.execute(PAIR, (1, Nested(db))).fetchall()),
            after_error(lambda db: db.executemany(INSERT, [(2**63, 1)]).rowcount),
            after_error(closed_cursor),
        ],
    ),
    "cursors": (
        [two_cursors, kept_cursor(SELECT, 0), kept_cursor(f"{INSERT} RETURNING id", 1, "a")],
        [
            write_blob,
            lambda db: db.kept.fetchall(),
            lambda db: sqlite3.Cursor(db).execute(INSERT, (1, "a")).rowcount,
            lambda db: db.executemany(INSERT, [(1, "a"), (2, "b")]).rowcount,
        ],
    ),
}
COMMON = [(INSERT, (1, "a")), (SELECT, (1,)), "SELECT changes()"]
WEIGHTS = {
    "command": 40,
    "read": 30,
    "rejection": 10,
    "strict_command": 3,
    "timer": 6,
    "persist": 2,
    "digest": 2,
    "raise_format": 1,
    "trial": 1,
    "upgrade": 1,
    "snapshot": 1,
    "restore": 1,
    "restart": 0.5,
}


def generate(seed, length=120):
    """Return steps, each of which is the name of a method of `Member`, and its actions."""
    draw = random.Random(seed)
    topics = [list(TOPICS.values())[seed % len(TOPICS)]]
    topics += draw.sample(list(TOPICS.values()), draw.choice((0, 0, 1, 2)))

    def actions():
        frequent, rare = draw.choice(topics)
        action = draw.choice(draw.choices((frequent, rare, COMMON), (6, 2, 1))[0])
        return action if isinstance(action, list) else [action] * draw.choice((1, 1, 2))

    kinds = draw.choices(list(WEIGHTS), list(WEIGHTS.values()), k=length)
    return [(kind, [it for _ in range(draw.randint(1, 3)) for it in actions()]) for kind in kinds]


class Machine(Database):
    migrations = (SCHEMA, "DROP TABLE IF EXISTS u; PRAGMA raftcore_rules = 2;", "DROP TABLE four")

    def apply(self, command, at):
        return command()

    def on_deadline(self, at):
        self.timer()


class Member:
    """Records all that a program can see. It restarts where the host would stop."""

    def __init__(self, path):
        self.path, self.seen, self.saved, self.seed = path, [], None, None
        self.at = raft.At(1, 1e9, 1)
        self.start()

    def start(self):
        self.machine = Machine(self.path)
        self.db = self.machine.db
        self.db._run("PRAGMA synchronous = OFF")
        self.machine.persisted()
        self.persist(())
        if self.seed:
            self.machine._raftcore_use_seed(self.seed)

    def step(self, kind, actions):
        self.seen = []
        self.at = raft.At(self.at.index + 1, self.at.time + 1, 1)
        try:
            getattr(self, kind)(actions)
        except raft.Rejected as rejection:
            self.seen.append(("rejected", str(rejection)))
        except Exception as error:
            self.seen.append(("stopped", repr(error)))
            self.restart(())
        return self.seen

    def act(self, actions, *, is_read=False, catches=True):
        for action in actions:
            if is_read and action == STATEMENTS:
                continue
            try:
                self.seen.append(action(self.db) if callable(action) else self.execute(action))
            except Exception as error:
                if not catches:
                    raise
                name = getattr(error, "sqlite_errorname", None)
                self.seen.append((repr(error), name, self.db._rejection_reason(error)))

    def execute(self, action):
        cursor = self.db.execute(*action) if isinstance(action, tuple) else self.db.execute(action)
        return cursor.fetchall(), cursor.description, cursor.rowcount, cursor.lastrowid

    def command(self, actions):
        self.machine._raftcore_apply(lambda: self.act(actions), self.at)

    def strict_command(self, actions):
        self.machine._raftcore_apply(lambda: self.act(actions, catches=False), self.at)

    def rejection(self, actions):
        def reject():
            self.act(actions)
            raise raft.Rejected("no")

        self.machine._raftcore_apply(reject, self.at)

    def timer(self, actions):
        self.machine.timer = lambda: self.act(actions)
        self.machine._raftcore_on_deadline(self.at)

    def read(self, actions):
        before = self.db.total_changes
        self.act(actions, is_read=True)
        self.seen.append(("written by a read", self.db.total_changes - before))

    def persist(self, _):
        self.machine.persist(b"mark")

    def digest(self, _):
        self.seen.append(self.machine.state_digest())

    def raise_format(self, _):
        self.seed = bytes(32)
        self.machine._raftcore_use_seed(self.seed)

    def trial(self, _):
        self.persist(())
        if trial := self.machine._raftcore_upgrade_trial():
            trial(self.machine)

    def upgrade(self, _):
        self.machine._raftcore_on_version(min(self.machine.version_in_force + 1, 3))
        self.persist(())

    def snapshot(self, _):
        self.persist(())
        file = io.BytesIO()
        self.machine.save_to(file)
        self.saved = file.getvalue()

    def restore(self, _):
        if self.saved:
            self.machine.restore_from(io.BytesIO(self.saved))
            self.persist(())

    def restart(self, _):
        self.close()
        self.start()

    def close(self):
        self.db.kept = None  # An unfinished statement would keep the file locked.
        self.machine.close()


def run(steps, path):
    """Return what each step has seen, and at last the digest."""
    with closing(Member(path)) as member:
        return [member.step(*step) for step in (*steps, ("digest", ()))]
