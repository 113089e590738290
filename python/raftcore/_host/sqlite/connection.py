"""The connection of a `raftcore.sqlite.Database`. It owns the transaction, and keeps the rules."""

import sqlite3
from collections.abc import Generator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any

from ..._errors import Rejected
from ..native import At, _is_in_callback
from ..state_machine import log_warning
from . import damage, errors, files, rules
from .cursors import CursorOwner
from .functions import CALLBACK_FAILED, FAILED, INVALID_TEXT, Functions

_DEFINITIONS = (
    sqlite3.SQLITE_CREATE_TABLE,
    sqlite3.SQLITE_ALTER_TABLE,
    sqlite3.SQLITE_CREATE_TRIGGER,
)
_ALTERATIONS = (
    sqlite3.SQLITE_ALTER_TABLE,
    sqlite3.SQLITE_DROP_INDEX,
    sqlite3.SQLITE_DROP_TABLE,
    sqlite3.SQLITE_DROP_TRIGGER,
    sqlite3.SQLITE_DROP_VIEW,
    sqlite3.SQLITE_DROP_VTABLE,
)
# The write gives `lastrowid` and `changes()` the same value on all members.
_BEGIN_CHANGE = ("REPLACE INTO raft_mark VALUES (0, NULL)", "SAVEPOINT raft_mark")
# Full-text tables keep new terms in memory until a savepoint begins. A digest would miss those, and
# so would a search after a reload of the schema.
_END_CHANGE = ("SAVEPOINT raft_flush", "RELEASE raft_mark")
_UNDO_CHANGE = ("ROLLBACK TO raft_mark", "RELEASE raft_mark")
_NAME_A_TABLE = "with ANALYZE, name a table, as in `ANALYZE stock`"
_SECOND_WRITER = (
    "another connection has written to the SQLite file, checkpointed it or locked it: end that "
    "program, and restart this member, which then rebuilds the file"
)
# The host omits its own advice if it finds the words "Do not skip a command".
_ENDED_BY_READ = (
    "after this error of a read, SQLite has rolled back the uncommitted commands. Do not skip a "
    'command: restart this member, which applies them again. See "Reads that need space" in the '
    "guide (docs/src/host-sqlite-operating.md)"
)


class GuardedConnection(CursorOwner):
    """Keeps one transaction open between commits, which is read-only outside `_change`."""

    # The attributes that each statement or command uses.
    __slots__ = (
        "__dict__",
        "__weakref__",
        "_failure",
        "_functions",
        "_has_changes",
        "_has_new_schema",
        "_has_new_statistics",
        "_has_second_rules",
        "_is_command",
        "_is_trusted",
        "_refusal",
    )

    def __init__(self, path: Path | str) -> None:
        # The host calls one method at a time, but from several threads.
        super().__init__(path, isolation_level=None, check_same_thread=False)
        sqlite3.Cursor(self).executescript(f"""
            PRAGMA page_size = 4096;
            PRAGMA journal_mode = WAL;
            PRAGMA journal_size_limit = 67108864;
            PRAGMA synchronous = FULL;
            PRAGMA secure_delete = ON;
            PRAGMA temp_store = {"DEFAULT" if _has_temporary_folder() else "MEMORY"};
        """)
        self._is_trusted = self._has_new_schema = self._has_second_rules = False
        self._has_changes = self._is_command = False
        # How often the authorizer was asked about an ALTER or a DROP.
        self._alterations = 0
        # In a trial: the schema's rowids of the virtual tables that are older than its migrations.
        self._older_tables: set[int] = set()
        # The error's text for each statement and command while no transaction is open.
        self._no_transaction = rules.NO_TRANSACTION
        # Whether the query planner's statistics in memory may differ from the stored ones.
        self._has_new_statistics = False
        self._functions = Functions()
        # Why the authorizer has refused a statement. SQLite says only "not authorized".
        self._refusal: str | None = None
        # A fault of this machine in a write. The transaction may then differ from other members'.
        self._failure: BaseException | None = None
        # `PRAGMA data_version` in the first transaction. Our own commits do not change it.
        self._data_version: int | None = None
        self._path = path
        # While this file exists, the mark counts as deleted.
        self._rebuild_flag = Path(f"{path}-rebuild")
        self.set_authorizer(self._authorize)

    def create_function(self, name: str, narg: int, func: Any, **options: Any) -> None:
        watched = self._functions.watched(name, func, is_pure=options.get("deterministic", False))
        super().create_function(name, narg, watched, **options)

    def create_aggregate(self, name: str, n_arg: int, aggregate_class: Any, /) -> None:
        super().create_aggregate(name, n_arg, self._functions.watched_aggregate(aggregate_class))

    def create_window_function(self, name: str, n_arg: int, aggregate_class: Any, /) -> None:
        watched = aggregate_class and self._functions.watched_aggregate(aggregate_class)
        super().create_window_function(name, n_arg, watched)

    def backup(self, target: sqlite3.Connection, **options: Any) -> None:
        # `sqlite3` would wait forever for the end of the transaction.
        if self.in_transaction:
            reason = f"this connection is in a transaction: {rules.EXPORT}"
            raise errors.tag_fault_of_command(sqlite3.NotSupportedError(reason))
        super().backup(target, **options)

    def close(self) -> None:
        # A program that has kept the connection may still close it after its host.
        if _is_in_callback() or self._functions.position is not None:
            raise errors.tag_fault_of_command(errors.not_authorized(rules.OWN_CONNECTION))
        self._close()

    def _close(self) -> None:
        super().close()
        self._functions.close()

    @property
    def _has_format_3(self) -> bool:
        return self._functions.seed is not None

    @property
    def _is_command_in_format_3(self) -> bool:
        """That format refuses no more in a timer or a migration: it would stop all members."""
        return self._is_command and self._has_format_3

    def _on_statement(self) -> None:
        self._refusal = self._functions.failure = None
        self._functions.is_failure_of_program = self._functions.has_hidden_memory_error = False

    def _on_prepare(self, sql: str) -> None:
        if self._is_trusted:
            return
        self._functions.time_of_read = None
        if not ((self._is_command or self._functions.is_trial) and self._has_format_3):
            return
        self._on_statement()
        try:
            sql.encode()
        except UnicodeEncodeError as error:
            errors.tag_fault_of_command(error)
            raise
        refusal_of = rules.refusal_of_command if self._is_command else rules.refusal_of_trial
        self._refusal = refusal_of(sql, has_second_rules=self._has_second_rules)
        if self._refusal:
            raise errors.not_authorized(self._refusal)

    def _on_error(self, error: BaseException, statement: str | None, *, is_prepared: bool) -> None:
        if self._functions.has_hidden_memory_error and str(error).startswith(CALLBACK_FAILED):
            raise MemoryError from error
        # A virtual table runs statements of its own, and may hide why they have failed.
        is_program = self._refusal or self._functions.is_failure_of_program
        self._note(error)
        self._note_end_by_read(error)
        self._explain(error)
        if not is_program:
            errors.tag_if_bad_value(error, statement, is_prepared=is_prepared)

    def _note(self, error: BaseException) -> None:
        if self._functions.position is None or not errors.is_fault_of_machine(error):
            return
        # An error is judged only once, because the program may reset the sequence afterwards.
        if not vars(error).setdefault("_raftcore_is_overflow", self._is_overflow(error)):
            self._failure = self._failure or error

    def _note_end_by_read(self, error: BaseException) -> None:
        """SQLite rolls back after an error of the disk or the memory, even in a SELECT."""
        is_read = self._functions.position is None and self._data_version is not None
        if is_read and errors.is_fault_of_machine(error) and not self.in_transaction:
            self._no_transaction = f"{str(error) or 'out of memory'}: {_ENDED_BY_READ}"
            error.args = (self._no_transaction,)
            log_warning(f"{self._path}: {error}")

    def _is_overflow(self, error: BaseException) -> bool:
        """Whether an exhausted AUTOINCREMENT explains the error. SQLite calls that a full disk."""
        if errors.code(error) == sqlite3.SQLITE_FULL and self.in_transaction:
            with suppress(sqlite3.Error, MemoryError):  # The table may not exist.
                return bool(self._query("SELECT 1 FROM sqlite_sequence WHERE seq = ?", 2**63 - 1))
        return False

    def _note_context(self, rejection: Rejected) -> None:
        """Note the errors that have led to a rejection. A cursor has noted the faults of the
        machine, but a blob and `sqlite3.Cursor(db)` cannot."""
        error = rejection.__context__
        if error is not None and errors.may_differ_between_members(error):
            self._failure = self._failure or error
        while error is not None:
            self._note(error)
            error = error.__context__

    def _explain(self, error: BaseException) -> None:
        """Replace SQLite's text if it does not give the reason, or add the cure."""
        refusal, self._refusal = self._refusal, None
        if errors.is_bad_statement(error) and (refusal := self._why_failed(error) or refusal):
            # A full-text table says only this, for a refused function and for a failed one.
            is_hidden = str(error) == "SQL logic error" and not self._functions.has_callback_failed
            # The refusal may be of an earlier call, whose error the program has caught.
            if (errors.is_not_authorized(error) or is_hidden) and self.in_transaction:
                errors.tag_fault_of_command(error)
            error.args = (refusal,)
            errors.tag_refusal(error, refusal)
        if isinstance(self._functions.position, At):
            damage.append_cure(error, self._path)
        if self._functions.position is not None:
            return
        is_export = errors.refusal_of(error) in (rules.NOT_MAIN, rules.OWN_TABLES)
        if is_export or str(error).startswith("cannot VACUUM"):
            error.args = (f"{error}: {rules.EXPORT}",)
        elif errors.code(error) == sqlite3.SQLITE_READONLY:
            error.args = (
                f"{error}: a read or `on_version` cannot write; use a command or migration",
            )

    def _why_failed(self, error: BaseException) -> str | None:
        """Why a function has failed, if the error says only that it has."""
        functions, text = self._functions, str(error)
        if self._is_command_in_format_3 and text.startswith(CALLBACK_FAILED):
            failure = functions.failure if text == FAILED else None
            return failure or (None if functions.has_callback_failed else INVALID_TEXT)
        if self._has_second_rules and text == FAILED:
            return functions.failure or INVALID_TEXT
        return None

    def _rejection_reason(self, error: Exception) -> str | None:
        """Judge an exception that has left `apply`. None means that it stops the member."""
        original = errors.unwrapped(error)
        if self._has_format_3 and errors.is_not_authorized(original):
            self._explain(original)  # No cursor of ours sees a refused `commit`.
        # A program that cleans up after an error means to pass that error on.
        is_cleanup = str(original) in (rules.OWN_TRANSACTION, rules.OWN_CONNECTION)
        if is_cleanup and errors.hides_failure(original):
            return None
        reason = errors.rejection_reason(error, has_format_3=self._has_format_3)
        is_own_table = errors.refusal_of(original) == rules.OWN_TABLES
        return f"{reason}: {_NAME_A_TABLE}" if reason and is_own_table else reason

    @contextmanager
    def _rows(self, sql: str, *values: object) -> Generator[sqlite3.Cursor]:
        """Run one of raftcore's own statements, to which neither the rules nor the application's
        factories apply. Texts are returned as `bytearray`, because they may be invalid UTF-8."""
        with self._lock:
            text_factory, self.text_factory = self.text_factory, bytearray
            self._is_trusted = True
            try:
                self._invalidate()
                with closing(sqlite3.Cursor(self)) as cursor:
                    yield cursor.execute(sql, values)
            finally:
                self._is_trusted, self.text_factory = False, text_factory

    def _query(self, sql: str, *values: object) -> list[Any]:
        with self._rows(sql, *values) as rows:
            return rows.fetchall()

    def _run(self, *statements: str) -> None:
        """Run own statements. An unfinished cursor would block them, or keep the WAL growing."""
        with self._lock:
            self._end_cursors()
            self._is_trusted = True
            try:
                self._invalidate()
                cursor = sqlite3.Cursor(self)
                for statement in statements:
                    cursor.execute(statement)
            finally:
                self._is_trusted = False

    def _run_in_change(self, statements: tuple[str, ...], *, writes: bool | None = None) -> None:
        """Like `_run`, for the statements that surround a change, and without emptying the cache.
        `writes` first allows or forbids writing."""
        with self._lock:
            if self._cursors:
                self._end_cursors()
            self._is_trusted = True
            try:
                if writes is not None:
                    self._set_writable(writes)
                if statements:
                    self._run_routine(statements)
            finally:
                self._is_trusted = False

    def _begin(self, *, has_foreign_keys: bool = True, observer: Observer | None = None) -> None:
        """Open the transaction. It holds the write lock, so that no other program can write."""
        self._run(f"PRAGMA foreign_keys = {has_foreign_keys}", "PRAGMA query_only = OFF")
        try:
            self._query("BEGIN IMMEDIATE")
        except sqlite3.OperationalError as error:
            if self._data_version is None or errors.code(error) != sqlite3.SQLITE_BUSY:
                raise
            # The other connection may still commit, and its lock prevents deleting the mark.
            files.create(self._rebuild_flag)
            self._failure = RuntimeError(_SECOND_WRITER)
            raise self._failure from error
        self._run(
            "CREATE TABLE IF NOT EXISTS raft_mark (id INTEGER PRIMARY KEY, bytes BLOB)",
            "CREATE TABLE IF NOT EXISTS raft_migrations (number INTEGER PRIMARY KEY, script)",
        )
        # The lock was free since the last transaction.
        [(version,)] = self._query("PRAGMA data_version")
        if self._data_version not in (None, version) and (not observer or observer.has_changed()):
            self._failure = RuntimeError(_SECOND_WRITER)
            self._run("DELETE FROM raft_mark WHERE id = 1", "COMMIT")
            raise self._failure
        self._run("PRAGMA query_only = ON")
        self._data_version, self._has_changes, self._failure = version, False, None
        self._no_transaction = rules.NO_TRANSACTION

    def _commit(self, mark: bytes | None, *, has_foreign_keys: bool = True) -> None:
        """Commit, and open the next transaction. Without a mark, a restart discards the file."""
        with self._change(0):
            self._query("REPLACE INTO raft_mark VALUES (1, ?)", mark)
        # An FTS4 table with `automerge` can write during the commit.
        self._run("PRAGMA query_only = OFF", "COMMIT")
        self._begin(has_foreign_keys=has_foreign_keys)

    def _abandon(self) -> None:
        """Undo all since the last commit. Nothing more can be written until `_begin`."""
        if self.in_transaction:
            self._run("ROLLBACK")

    def _replace_by(self, path: Path | str) -> None:
        """Replace the contents by those of another SQLite file."""
        self._abandon()
        with self._lock, closing(sqlite3.connect(path)) as source:
            source.backup(self)
        self._begin()

    def _use_rules(self, *, are_second: bool) -> None:
        if are_second == self._has_second_rules:
            return
        self._reload_schema()
        # SQLite's own functions cannot be brought back. So after a trial of the switch, the
        # replacements stay, and must behave as those did.
        with self._lock:
            self._functions.install(self, has_time=are_second)
        self._has_second_rules = are_second

    def _reload_schema(self) -> None:
        """Have the next statement read the schema and its statistics, as a new connection would. A
        rollback alone keeps the statistics of ANALYZE in memory."""
        self._run("PRAGMA writable_schema = RESET")
        self._has_new_statistics = False

    @contextmanager
    def _change(self, position: At | int, *, is_command: bool = False) -> Generator[None]:
        """Allow writes, for a command, a timer, or the migration with this number. Rejected undoes
        them, and any other exception abandons the transaction."""
        self._check_transaction()
        self._run_in_change(_BEGIN_CHANGE, writes=True)
        self._has_changes, self._has_new_schema, self._is_command = True, False, is_command
        self._on_statement()
        self._functions.position, self._functions.draws = position, 0
        self._functions.has_callback_failed = False
        try:
            yield
            if self._has_new_schema and not self._failure:
                self._check_schema()
            self._check_transaction()
            self._run_in_change(_END_CHANGE)
        except Rejected as rejection:
            self._note_context(rejection)
            self._check_transaction()
            self._run_in_change(_UNDO_CHANGE)
            raise
        except BaseException as error:
            self._explain(error)
            # The hint comes only here, because `apply` may put the text into a replicated result.
            if errors.refusal_of(error) == rules.OWN_TABLES:
                error.args = (f"{error}: {_NAME_A_TABLE}",)
            self._abandon()
            raise
        finally:
            self._functions.position, self._is_command = None, False
            self._run_in_change((), writes=False)
            # Otherwise a member that restarts would choose other query plans than the rest.
            if self._has_new_statistics and self._has_second_rules:
                self._reload_schema()

    def _check_transaction(self) -> None:
        if self._failure:
            self._abandon()
            reason = str(self._failure) or "out of memory"
            raise RuntimeError(f"SQLite failed: {reason}") from self._failure
        if not self.in_transaction:
            raise RuntimeError(self._no_transaction)

    def _check_schema(self) -> None:
        """Raise Rejected for the parts of a definition that the authorizer is not asked about."""
        for name, sql in self._query("SELECT name, sql FROM sqlite_master WHERE sql NOT NULL"):
            if found := rules.NEEDS_OWN_TRANSACTION.search(sql):
                rejection = Rejected(f"{rules.SHARED_TRANSACTION}: remove {found[0].decode()}")
                errors.tag_refusal(rejection, rules.SHARED_TRANSACTION)
                raise rejection
            defaults = "SELECT dflt_value FROM pragma_table_xinfo(?) WHERE dflt_value NOT NULL"
            is_table = sql.startswith(b"CREATE TABLE")
            for (default,) in self._query(defaults, name.decode()) if is_table else ():
                self._refusal = None
                # A default may also be a bare word, which is no valid expression.
                with self._lock, suppress(sqlite3.DatabaseError):
                    sqlite3.Cursor(self).execute(f"EXPLAIN SELECT {default.decode()}")
                if self._refusal:
                    raise Rejected(self._refusal)

    def _authorize(
        self, action: int, first: str | None, second: str | None, schema: str | None, _: object
    ) -> int:
        if self._is_trusted and self._unusual_count:  # The cache needs no second notice.
            return sqlite3.SQLITE_OK
        first, second = (first or "").lower(), (second or "").lower()
        is_ordinary = rules.is_ordinary(
            action, first, second, schema, has_second_rules=self._has_second_rules
        )
        if is_ordinary and self.in_transaction:
            self._ordinary_count += 1
            return sqlite3.SQLITE_OK
        self._unusual_count += 1
        if self._is_trusted:
            return sqlite3.SQLITE_OK
        self._has_new_schema |= action in _DEFINITIONS
        self._alterations += action in _ALTERATIONS
        if action == sqlite3.SQLITE_ANALYZE or (
            action in rules.WRITES and first in rules.STATISTICS
        ):
            # A read can prepare such a statement, as with EXPLAIN, but cannot run it.
            self._has_new_statistics |= self._functions.position is not None
        if refusal := self._why_refused(action, first, second, schema):
            self._refusal = refusal
            return sqlite3.SQLITE_DENY
        return sqlite3.SQLITE_OK

    def _why_refused(self, action: int, first: str, second: str, schema: str | None) -> str | None:
        position = self._functions.position
        if action == sqlite3.SQLITE_PRAGMA:
            is_strict = self._has_second_rules or self._is_command_in_format_3
            needs_foreign_keys = is_strict and isinstance(position, At)
            return rules.refusal_of_pragma(first, second, needs_foreign_keys=needs_foreign_keys)
        if not self.in_transaction:
            return self._no_transaction
        is_changing = position is not None
        if action == sqlite3.SQLITE_FUNCTION and is_changing:
            return rules.refusal_of_function(second, has_second_rules=self._has_second_rules)
        refusal = rules.refusal_of_action(action, first, second, schema, is_changing=is_changing)
        if self._is_command_in_format_3:
            return refusal or rules.refusal_of_table(action, first, second)
        return refusal


class Observer:
    """A second connection that sees commits. A disk error changes the writer's `data_version` too,
    because SQLite then drops its cache."""

    def __init__(self, path: Path | str) -> None:
        self._db = sqlite3.connect(path)
        self._version = self._db.execute("PRAGMA data_version").fetchall()

    def has_changed(self) -> bool:
        return self._db.execute("PRAGMA data_version").fetchall() != self._version

    def close(self) -> None:
        self._db.close()


def _has_temporary_folder() -> bool:
    """Whether SQLite can write temporary files. Each large command needs one for its savepoint."""
    # The empty name is a temporary database, which gets a file once it outgrows its cache.
    with closing(sqlite3.connect("")) as db:
        try:
            db.executescript("PRAGMA cache_size = 1; CREATE TABLE t AS SELECT zeroblob(100000)")
        except sqlite3.OperationalError:
            return False
    return True
