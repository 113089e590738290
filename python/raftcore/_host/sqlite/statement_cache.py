"""Keeps prepared statements, in a way that no command or read can notice.

Each member's cache holds other statements, and SQLite asks the authorizer only while it prepares.
So the cache takes only statements whose actions are all ordinary: allowed in every read and write,
and without an effect on the schema or on us. The authorizer counts all other actions as unusual,
also those of the statements that a virtual table prepares and keeps for itself.

A statement with an unusual action empties the cache. A write then does without it, whereas a read,
which cannot change the schema, fills it again. And all prepared statements expire when a write next
begins or ends. So a verdict that is not the same everywhere never outlives its read or write.
"""

import sqlite3
from collections import OrderedDict
from collections.abc import Callable
from contextlib import closing
from functools import wraps
from pathlib import Path
from typing import Any

_MAX_STATEMENTS = 128
_MAX_TEXT_LENGTH = 4096
# Views and triggers can make a long program of a short text.
_MAX_ACTIONS = 1024
# A statement keeps a copy of its last parameters.
_MAX_PARAMETERS_LENGTH = 16384
_LENGTH_OF_PARAMETER = 64

_prepare = sqlite3.Connection.__call__


def is_cacheable(sql: object, parameters: Any) -> bool:
    """Whether the program's statement may use the cache with these parameters.

    They must be small, and of built-in types: an object's adapter could execute the same statement
    while that is half bound.
    """
    kind = type(parameters)  # pyright: ignore[reportUnknownVariableType]
    if kind is dict:
        parameters = parameters.values()
    elif kind is not tuple and kind is not list:
        return False
    if type(sql) is not str or len(sql) > _MAX_TEXT_LENGTH:
        return False
    room = _MAX_PARAMETERS_LENGTH - _LENGTH_OF_PARAMETER * len(parameters)
    for value in parameters:
        kind = type(value)  # pyright: ignore[reportUnknownVariableType]
        if kind is str or kind is bytes:
            room -= len(value)
        elif kind is not int and value is not None and kind is not float and kind is not bool:
            return False
    return room >= 0


def _invalidating(method: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a method that changes how SQLite prepares statements."""

    @wraps(method)
    def call(self: CachingConnection, /, *arguments: Any, **named: Any) -> Any:
        # This also expires the statements of virtual tables, and lets running ones finish.
        self.set_authorizer(self._authorizer)
        return method(self, *arguments, **named)

    return call


class CachingConnection(sqlite3.Connection):
    """A connection with a cache. Its subclass implements `_authorize`, and sets that."""

    # Each statement reads these. Python is slow to find them in the dict of a C type's subclass.
    __slots__ = (
        "_is_writable",
        "_next_cache",
        "_obstacles",
        "_ordinary_count",
        "_prepared_count",
        "_routine",
        "_statements",
        "_unusual_count",
    )

    def __init__(self, path: Path | str, **options: Any) -> None:
        super().__init__(path, cached_statements=0, **options)
        # The most recently used one is last. One that has run only once is None: keeping it would
        # slow down a program that puts its values into the text.
        self._statements: OrderedDict[str, Any] = OrderedDict()
        # Those of `_run_routine`.
        self._routine: dict[str, Any] = {}
        # The cache that the next statement may use. It is set directly before `execute`.
        self._next_cache: dict[str, Any] | None = None
        self._ordinary_count = 0
        # The unusual actions and the invalidations since all statements have expired.
        self._unusual_count = 0
        self._prepared_count = 0
        self._is_writable = False
        self._authorizer: Any = None
        # While there is one, nothing is cached, and statements expire as after an unusual action.
        self._obstacles: set[str] = set() if _sets_query_only_in_prepare() else {"this SQLite"}

    def __call__(self, sql: str, /) -> Any:
        """Return a prepared statement. `sqlite3` calls this for each `execute`, and prepares
        another one itself if a cursor is still running this one."""
        cache, self._next_cache = self._next_cache, None
        self._on_prepare(sql)
        statement: Any
        unusual = self._unusual_count
        is_spoiled = unusual and self._is_writable
        if cache is None or is_spoiled or self._obstacles or not self.in_transaction:
            statement = _prepare(self, sql)
        elif (statement := cache.get(sql)) is None:
            statement = self._prepare_and_keep(sql, cache)
        elif cache is self._statements:
            self._statements.move_to_end(sql)
            # `sqlite3` reports some failures as SQLite's last error, which only preparing clears.
            _prepare(self, "")
        if is_spoiled or self._unusual_count != unusual:
            self._clear()
        self._prepared_count += 1
        return statement

    create_function = _invalidating(sqlite3.Connection.create_function)
    create_aggregate = _invalidating(sqlite3.Connection.create_aggregate)
    create_window_function = _invalidating(sqlite3.Connection.create_window_function)
    create_collation = _invalidating(sqlite3.Connection.create_collation)
    setconfig = _invalidating(sqlite3.Connection.setconfig)
    setlimit = _invalidating(sqlite3.Connection.setlimit)
    if hasattr(sqlite3.Connection, "load_extension"):
        load_extension = _invalidating(sqlite3.Connection.load_extension)

    def set_authorizer(self, authorizer: Any, /) -> None:
        self._invalidate()
        super().set_authorizer(authorizer)
        self._authorizer = authorizer
        self._set_obstacle("another authorizer", is_present=authorizer != self._authorize)

    def set_progress_handler(self, handler: Callable[[], int | None] | None, /, n: int) -> None:
        super().set_progress_handler(handler, n)
        # SQLite counts the steps of all runs of a statement together.
        self._set_obstacle("a progress handler", is_present=handler is not None)

    def close(self) -> None:
        self._clear()  # SQLite keeps the file open for as long as one exists.
        super().close()

    def _prepare_and_keep(self, sql: str, cache: dict[str, Any]) -> Any:
        ordinary, unusual = self._ordinary_count, self._unusual_count
        statement = _prepare(self, sql)
        if cache is self._routine:
            cache[sql], self._unusual_count = statement, unusual
        elif self._unusual_count == unusual and self._ordinary_count - ordinary <= _MAX_ACTIONS:
            cache[sql] = statement if sql in cache else None
            if len(cache) > _MAX_STATEMENTS:
                self._statements.popitem(last=False)
        return statement

    def _run_routine(self, statements: tuple[str, ...]) -> None:
        """Run some of the few statements that surround each write. The program cannot get these."""
        # A rollback can reload the schema. SQLite then prepares the last statement again, and the
        # authorizer counts that as unusual. So it must exist before the others run.
        if not self._unusual_count and statements[-1] not in self._routine:
            self._prepare_and_keep(statements[-1], self._routine)
        cursor = sqlite3.Cursor(self)
        for statement in statements:
            self._next_cache = self._routine
            cursor.execute(statement)

    def _forget(self, sql: str) -> None:
        """Call this when `execute` has failed. Its statement may want any number of parameters."""
        self._next_cache = None
        self._statements.pop(sql, None)

    def _invalidate(self) -> None:
        """Call this for a change of the schema or of a setting that the authorizer does not see."""
        self._clear()
        self._next_cache = None
        self._unusual_count += 1

    def _clear(self) -> None:
        self._statements.clear()
        self._routine.clear()

    def _set_obstacle(self, name: str, *, is_present: bool) -> None:
        (self._obstacles.add if is_present else self._obstacles.discard)(name)

    def _set_writable(self, is_writable: bool) -> None:
        """Begin or end a write. SQLite checks this setting each time that a statement runs."""
        pragma = "PRAGMA query_only = OFF" if is_writable else "PRAGMA query_only = ON"
        if self._unusual_count or self._obstacles:
            self._clear()
            sqlite3.Cursor(self).execute(pragma)
        else:
            # Preparing it changes the setting, and running it only expires all statements.
            self._unusual_count = 1  # The authorizer then has nothing to find out.
            _prepare(self, pragma)
        self._is_writable, self._unusual_count = is_writable, 0

    def _authorize(
        self, action: int, first: str | None, second: str | None, schema: str | None, _: object
    ) -> int:
        """Judge an action, and add it to `_ordinary_count` or to `_unusual_count`."""
        raise NotImplementedError

    def _on_prepare(self, sql: str) -> None:
        """Called before any cursor gets a statement, cached or not, also `sqlite3.Cursor(db)`."""


def _sets_query_only_in_prepare() -> bool:
    """SQLite's manual leaves it to each release whether a pragma acts before it runs."""
    with closing(sqlite3.connect(":memory:")) as db:
        _prepare(db, "PRAGMA query_only = ON")
        return db.execute("PRAGMA query_only").fetchall() == [(1,)]
