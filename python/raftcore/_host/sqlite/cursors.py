"""Cursors that report their errors, and a connection that creates and ends them."""

import sqlite3
import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self
from weakref import ref

from .errors import hides_memory_error
from .statement_cache import CachingConnection, is_cacheable

_ENDED = "Cannot operate on a closed cursor: fetch rows in the command or read that selects them"
_ERRORS = (sqlite3.Error, MemoryError, OverflowError, ValueError, TypeError, BufferError)
_SCRIPT = object()  # In place of the parameters.
_execute = sqlite3.Cursor.execute
_fetchone = sqlite3.Cursor.fetchone
_fetchall = sqlite3.Cursor.fetchall
_next_row = sqlite3.Cursor.__next__


class GuardedCursor(sqlite3.Cursor):
    """Holds its connection's lock during each call of SQLite, and reports each error to it."""

    if TYPE_CHECKING:

        @property
        def connection(self) -> CursorOwner: ...

    # The prefix avoids collisions with the attributes of the application's cursor classes.
    _raftcore_is_ended = False

    def execute(self, sql: str, parameters: Any = (), /) -> Self:
        return self._raftcore_start(_execute, sql, parameters, is_cacheable(sql, parameters))

    def executemany(self, sql: str, parameters: Any, /) -> Self:
        return self._raftcore_start(sqlite3.Cursor.executemany, sql, parameters, False)

    def executescript(self, script: str, /) -> Self:
        return self._raftcore_start(sqlite3.Cursor.executescript, script, _SCRIPT, False)

    def fetchone(self) -> Any:
        return self._raftcore_fetch(_fetchone)

    def fetchmany(self, size: int | None = None) -> list[Any]:
        size = self.arraysize if size is None else size
        rows: list[Any] = self._raftcore_fetch(sqlite3.Cursor.fetchmany, size)
        return rows

    def fetchall(self) -> list[Any]:
        rows: list[Any] = self._raftcore_fetch(_fetchall)
        return rows

    def __next__(self) -> Any:
        # This repeats `_raftcore_fetch`, because one more call for each row would be noticed.
        if self._raftcore_is_ended:
            raise sqlite3.ProgrammingError(_ENDED)
        with self.connection._lock:
            try:
                return _next_row(self)
            except _ERRORS as error:
                self._raftcore_on_fetch_error(error)
                raise

    def _raftcore_start(
        self, method: Callable[..., object], sql: str, values: Any, may_cache: bool
    ) -> Self:
        db = self.connection
        db._on_statement()
        if self._raftcore_is_ended:  # Most cursors so never need a dict.
            self._raftcore_is_ended = False
        with db._lock:
            count = db._prepared_count
            db._next_cache = db._statements if may_cache else None
            try:
                if values is _SCRIPT:
                    method(self, sql)
                else:
                    method(self, sql, values)
            except _ERRORS as error:
                if may_cache:
                    db._forget(sql)
                db._on_error(error, sql, is_prepared=db._prepared_count > count)
                raise
        if super().description:
            db._cursors.add(ref(self, db._cursors.discard))
        return self

    def _raftcore_fetch(self, method: Callable[..., Any], *arguments: object) -> Any:
        if self._raftcore_is_ended:
            raise sqlite3.ProgrammingError(_ENDED)
        with self.connection._lock:
            try:
                return method(self, *arguments) if arguments else method(self)
            except _ERRORS as error:
                self._raftcore_on_fetch_error(error)
                raise

    def _raftcore_on_fetch_error(self, error: BaseException) -> None:
        if hides_memory_error(error):
            # The application must not take this for a mistake of its statement.
            hidden = MemoryError()
            self.connection._on_error(hidden, None, is_prepared=True)
            raise hidden from error
        is_closed = isinstance(error, sqlite3.ProgrammingError)
        self.connection._on_error(error, None, is_prepared=not is_closed)

    def _raftcore_end(self) -> None:
        """End the statement. Unlike after `close`, the application can execute another one."""
        self._raftcore_is_ended = True
        with suppress(sqlite3.ProgrammingError):  # The application has closed it.
            super().execute("")


class _OneOffCursor(GuardedCursor):
    """The cursor of the connection's `execute`. Ending its statement closes it."""

    def _raftcore_end(self) -> None:
        """Close the cursor, which keeps its `description` and `rowcount`."""
        self._raftcore_is_ended = True
        self.close()


class CursorOwner(CachingConnection):
    """A connection whose cursors are all GuardedCursors."""

    __slots__ = ("_cursors", "_lock")

    def __init__(self, path: Path | str, **options: Any) -> None:
        super().__init__(path, **options)
        # The cursors whose statements may be unfinished. A WeakSet would slow each query down.
        self._cursors: set[ref[GuardedCursor]] = set()
        # Held during each call of SQLite. `sqlite3` crashes if the connection closes meanwhile.
        self._lock = threading.RLock()

    def cursor(self, factory: Any = GuardedCursor) -> Any:
        return super().cursor(_guarded(factory))

    def execute(self, sql: str, parameters: Any = (), /) -> sqlite3.Cursor:
        return super().cursor(_OneOffCursor).execute(sql, parameters)

    def executemany(self, sql: str, parameters: Any, /) -> sqlite3.Cursor:
        return super().cursor(GuardedCursor).executemany(sql, parameters)

    def executescript(self, script: str, /) -> sqlite3.Cursor:
        return super().cursor(GuardedCursor).executescript(script)

    def close(self) -> None:
        """Close the connection, after a statement that another thread is running."""
        if self._lock._is_owned():  # type: ignore[attr-defined]
            raise sqlite3.ProgrammingError("a running statement cannot close its connection")
        with self._lock:
            super().close()

    def _end_cursors(self) -> None:
        while self._cursors:
            if (cursor := self._cursors.pop()()) is not None:
                cursor._raftcore_end()

    def _on_statement(self) -> None:
        """Called before a cursor executes a statement."""

    def _on_error(self, error: BaseException, statement: str | None, *, is_prepared: bool) -> None:
        """Called with a cursor's error, before the application can hide it. `statement` is None
        for an error in fetching rows."""


def _guarded(factory: Callable[..., sqlite3.Cursor]) -> Callable[..., sqlite3.Cursor]:
    """Return a subclass of the application's cursor class whose `super()` calls are guarded."""
    if factory is sqlite3.Cursor:
        return GuardedCursor
    ancestors: list[type] = list(getattr(factory, "__mro__", []))
    if GuardedCursor in ancestors or sqlite3.Cursor not in ancestors:
        return factory
    kind = ancestors[0]
    bases = (kind, GuardedCursor)
    earlier: list[type] = kind.__subclasses__()
    found = next((it for it in earlier if it.__bases__ == bases), None)
    return found or type(kind.__name__, bases, {})
