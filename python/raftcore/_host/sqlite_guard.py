"""The connection of a `raftcore.sqlite.Database`, and the rules for the application's SQL on it."""

from __future__ import annotations

import re
import sqlite3
from collections.abc import Generator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any
from weakref import WeakSet

from .._errors import Rejected

_TIME_FUNCTIONS = """date time datetime julianday unixepoch strftime timediff current_date
    current_time current_timestamp"""
_LOCAL_FUNCTIONS = """random randomblob total_changes sqlite_version sqlite_source_id
    sqlite_compileoption_get sqlite_compileoption_used sqlite_offset"""
_UNREPEATABLE = frozenset(f"{_TIME_FUNCTIONS} {_LOCAL_FUNCTIONS}".split())

_READING_PRAGMAS = """table_info table_xinfo table_list index_list index_info foreign_key_list
    foreign_key_check integrity_check quick_check data_version page_size page_count"""
# `foreign_keys` has no effect inside a transaction.
_PRAGMAS = frozenset(f"{_READING_PRAGMAS} cache_size mmap_size foreign_keys".split())

# With these codes or texts, a command's values are at fault, on every member alike.
_BAD_VALUE = (sqlite3.SQLITE_CONSTRAINT, sqlite3.SQLITE_MISMATCH, sqlite3.SQLITE_TOOBIG)
_BAD_VALUE_TEXTS = ("malformed JSON", "integer overflow", "Python int too large")
_BAD_STATEMENT = (sqlite3.SQLITE_ERROR, sqlite3.SQLITE_AUTH, sqlite3.SQLITE_SCHEMA)

_DEFINITIONS = (
    sqlite3.SQLITE_CREATE_TABLE,
    sqlite3.SQLITE_ALTER_TABLE,
    sqlite3.SQLITE_CREATE_TRIGGER,
)
_NEEDS_OWN_TRANSACTION = re.compile(
    rb"\b(INITIALLY\s+DEFERRED|(CONFLICT\s+|OR\s+|RAISE\s*\(\s*)ROLLBACK)\b", re.IGNORECASE
)
_NO_TRANSACTION = (
    "the database has no open transaction: its group has not opened, or a statement such as "
    "INSERT OR ROLLBACK has ended it"
)


def _code(error: BaseException | None) -> int:
    """SQLite's primary result code. Errors from elsewhere count as SQLITE_ERROR."""
    return getattr(error, "sqlite_errorcode", sqlite3.SQLITE_ERROR) & 0xFF


def is_bad_value(error: Exception) -> bool:
    is_database_error = isinstance(error, sqlite3.Error | OverflowError)
    return _code(error) in _BAD_VALUE or (
        is_database_error and str(error).startswith(_BAD_VALUE_TEXTS)
    )


def is_fault_of_machine(error: BaseException | None) -> bool:
    """Whether SQLite has failed for a reason that other members may not have, as a full disk."""
    return _code(error) not in _BAD_VALUE + _BAD_STATEMENT


class GuardedConnection(sqlite3.Connection):
    """Keeps one transaction open between commits, which is read-only outside `_change`."""

    def __init__(self, path: Path | str) -> None:
        # The host calls one method at a time, but from several threads. SQLite asks the authorizer
        # only when it prepares a statement, so a cached statement would escape the rules.
        super().__init__(path, isolation_level=None, check_same_thread=False, cached_statements=0)
        self.executescript("""
            PRAGMA page_size = 4096;
            PRAGMA journal_mode = WAL;
            PRAGMA journal_size_limit = 67108864;
            PRAGMA synchronous = FULL;
        """)
        self._is_trusted = self._is_changing = self._has_new_schema = False
        self._refusal: str | None = None
        self._cursors: WeakSet[sqlite3.Cursor] = WeakSet()
        self.set_authorizer(self._authorize)

    def execute(self, sql: str, parameters: Any = (), /) -> sqlite3.Cursor:
        self._refusal = None
        cursor = self.cursor()
        self._cursors.add(cursor)
        try:
            return cursor.execute(sql, parameters)
        except sqlite3.Error as error:
            self._explain(error)
            raise

    @contextmanager
    def _rows(self, sql: str, *values: object) -> Generator[sqlite3.Cursor]:
        """Run one of raftcore's own statements, to which neither the rules nor the application's
        factories apply. Texts are returned as `bytearray`, because they may be invalid UTF-8."""
        text_factory, self.text_factory = self.text_factory, bytearray
        self._is_trusted = True
        try:
            with closing(sqlite3.Cursor(self)) as cursor:
                yield cursor.execute(sql, values)
        finally:
            self._is_trusted, self.text_factory = False, text_factory

    def _query(self, sql: str, *values: object) -> list[Any]:
        with self._rows(sql, *values) as rows:
            return rows.fetchall()

    def _run(self, *statements: str) -> None:
        """Run own statements. An unfinished cursor would block them, or keep the WAL growing."""
        while self._cursors:
            self._cursors.pop().close()
        self._is_trusted = True
        try:
            for statement in statements:
                sqlite3.Cursor(self).execute(statement)
        finally:
            self._is_trusted = False

    def _begin(self, *, has_foreign_keys: bool = True) -> None:
        """Open the transaction. It holds the write lock, so that no other program can write."""
        self._run(
            f"PRAGMA foreign_keys = {has_foreign_keys}",
            "PRAGMA query_only = OFF",
            "BEGIN IMMEDIATE",
            "CREATE TABLE IF NOT EXISTS raft_mark (id INTEGER PRIMARY KEY, bytes BLOB)",
            "CREATE TABLE IF NOT EXISTS raft_migrations (number INTEGER PRIMARY KEY, script)",
            "PRAGMA query_only = ON",
        )

    def _commit(self, mark: bytes | None, *, has_foreign_keys: bool = True) -> None:
        """Commit, and open the next transaction. Without a mark, a restart discards the file."""
        with self._change():
            self._query("REPLACE INTO raft_mark VALUES (1, ?)", mark)
        self._run("COMMIT")
        self._begin(has_foreign_keys=has_foreign_keys)

    def _abandon(self) -> None:
        """Undo all since the last commit. Nothing more can be written until `_begin`."""
        if self.in_transaction:
            self._run("ROLLBACK")

    @contextmanager
    def _change(self) -> Generator[None]:
        """Allow writes. Rejected undoes them, and any other exception abandons the transaction."""
        # The write gives `lastrowid` and `changes()` the same value on all members.
        reset = "REPLACE INTO raft_mark VALUES (0, NULL)"
        self._in_transaction("PRAGMA query_only = OFF", reset, "SAVEPOINT raft_mark")
        self._is_changing, self._has_new_schema, self._refusal = True, False, None
        try:
            yield
            if self._has_new_schema:
                self._check_schema()
            self._in_transaction("RELEASE raft_mark")
        except Rejected:
            self._in_transaction("ROLLBACK TO raft_mark", "RELEASE raft_mark")
            raise
        except BaseException as error:
            self._explain(error)
            self._abandon()
            raise
        finally:
            self._is_changing = False
            self._run("PRAGMA query_only = ON")

    def _in_transaction(self, *statements: str) -> None:
        if not self.in_transaction:
            raise RuntimeError(_NO_TRANSACTION)
        self._run(*statements)

    def _migrate(self, number: int, script: str) -> None:
        """Run a migration without foreign keys, so that it can rebuild a table. SQLite changes that
        setting only between transactions."""
        self._commit(None, has_foreign_keys=False)
        with self._change():
            # `executescript` would commit.
            statement = ""
            for part in script.split(";"):
                statement += part + ";"
                if sqlite3.complete_statement(statement):
                    self.execute(statement).fetchall()
                    statement = ""
            self.execute(statement)
            if broken := self._query('SELECT "table" FROM pragma_foreign_key_check LIMIT 1'):
                raise Rejected(f"it violates a foreign key of the table {broken[0][0].decode()}")
            self._query(
                "INSERT INTO raft_migrations VALUES (?, ?)", number, " ".join(script.split())
            )
        self._commit(None)

    def _check_schema(self) -> None:
        """Raise Rejected for the parts of a definition that the authorizer is not asked about."""
        for name, sql in self._query("SELECT name, sql FROM sqlite_master WHERE sql NOT NULL"):
            if found := _NEEDS_OWN_TRANSACTION.search(sql):
                raise Rejected(f"many commands share a transaction: remove {found[0].decode()}")
            defaults = "SELECT dflt_value FROM pragma_table_xinfo(?) WHERE dflt_value NOT NULL"
            is_table = sql.startswith(b"CREATE TABLE")
            for (default,) in self._query(defaults, name.decode()) if is_table else ():
                # A default may also be a bare word, which is no valid expression.
                with suppress(sqlite3.DatabaseError):
                    self.execute(f"EXPLAIN SELECT {default.decode()}")
                if self._refusal:
                    raise Rejected(self._refusal)

    def _explain(self, error: BaseException) -> None:
        """Replace SQLite's "not authorized" by the reason."""
        if self._refusal and isinstance(error, sqlite3.Error) and _code(error) in _BAD_STATEMENT:
            error.args = (self._refusal,)

    def _authorize(
        self, action: int, first: str | None, second: str | None, schema: str | None, _: object
    ) -> int:
        if self._is_trusted:
            return sqlite3.SQLITE_OK
        self._has_new_schema |= action in _DEFINITIONS
        refusal = self._why_refused(action, (first or "").lower(), (second or "").lower(), schema)
        if refusal:
            self._refusal = refusal
            return sqlite3.SQLITE_DENY
        return sqlite3.SQLITE_OK

    def _why_refused(self, action: int, first: str, second: str, schema: str | None) -> str | None:
        match action:
            case sqlite3.SQLITE_PRAGMA:
                return None if first in _PRAGMAS else f"PRAGMA {first} is not replicated"
            case _ if not self.in_transaction:
                return _NO_TRANSACTION
            case sqlite3.SQLITE_FUNCTION if self._is_changing and second in _UNREPEATABLE:
                return (
                    f"{second}() can differ between members: pass `at.time`, or a value from Python"
                )
            case sqlite3.SQLITE_SAVEPOINT if self._is_changing and second != "raft_mark":
                return None
            case sqlite3.SQLITE_TRANSACTION | sqlite3.SQLITE_SAVEPOINT:
                return (
                    "raftcore owns the transaction: remove BEGIN, commit, executescript, `with db`"
                )
            case sqlite3.SQLITE_ATTACH | sqlite3.SQLITE_INSERT if schema != "main":
                return "temporary and attached databases are not replicated"
            case _ if "raft_mark" in (first, second) or "raft_migrations" in (first, second):
                return "the tables raft_mark and raft_migrations belong to raftcore"
            case _:
                return None
