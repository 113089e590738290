"""The cursors of a `GuardedConnection`."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Self

if TYPE_CHECKING:
    from .connection import GuardedConnection

_ENDED = "Cannot operate on a closed cursor: fetch rows in the command or read that selects them"


class GuardedCursor(sqlite3.Cursor):
    """Calls SQLite only through its connection's `_call`, which sees each failure."""

    if TYPE_CHECKING:

        @property
        def connection(self) -> GuardedConnection: ...

    # The prefix avoids collisions with the attributes of the application's cursor classes.
    _raftcore_is_ended = False

    def execute(self, sql: str, parameters: Any = (), /) -> Self:
        return self._raftcore_start(super().execute, sql, parameters)

    def executemany(self, sql: str, parameters: Any, /) -> Self:
        return self._raftcore_start(super().executemany, sql, parameters)

    def executescript(self, script: str, /) -> Self:
        return self._raftcore_start(super().executescript, script)

    def fetchone(self) -> Any:
        return self._raftcore_fetch(super().fetchone)

    def fetchmany(self, size: int | None = None) -> list[Any]:
        rows: list[Any] = self._raftcore_fetch(
            super().fetchmany, self.arraysize if size is None else size
        )
        return rows

    def fetchall(self) -> list[Any]:
        rows: list[Any] = self._raftcore_fetch(super().fetchall)
        return rows

    def __next__(self) -> Any:
        return self._raftcore_fetch(super().__next__)

    def _raftcore_start(self, method: Callable[..., object], *arguments: object) -> Self:
        db = self.connection
        db._refusal = None
        self._raftcore_is_ended = False
        db._call(method, arguments)
        if self.description:
            db._cursors.add(self)
        return self

    def _raftcore_fetch(self, method: Callable[..., Any], *arguments: object) -> Any:
        if self._raftcore_is_ended:
            raise sqlite3.ProgrammingError(_ENDED)
        return self.connection._call(method, arguments)

    def _raftcore_end(self) -> None:
        """End the statement. Unlike after `close`, the application can execute another one."""
        self._raftcore_is_ended = True
        with suppress(sqlite3.ProgrammingError):  # The application has closed it.
            super().execute("")


def guarded(kind: type[sqlite3.Cursor]) -> type[sqlite3.Cursor]:
    """Return a subclass of the application's cursor class whose `super()` calls are guarded."""
    if issubclass(GuardedCursor, kind):
        return GuardedCursor
    return kind if issubclass(kind, GuardedCursor) else _combined(kind)


@lru_cache
def _combined(kind: type[sqlite3.Cursor]) -> type[sqlite3.Cursor]:
    return type(kind.__name__, (kind, GuardedCursor), {})
