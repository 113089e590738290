"""Exempts the functions of column defaults from the authorizer.

Only newer versions of SQLite ask it about them, but all members must decide a command alike. So the
statement runs on each version, and the check of the schema rejects the command afterwards.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from itertools import chain, repeat
from sqlite3 import SQLITE_DENY, SQLITE_IGNORE, SQLITE_OK


def is_refused_function(error: sqlite3.Error) -> bool:
    return str(error).startswith("not authorized to use function")


class Defaults:
    """Gives the authorizer's answers for the functions that the rules refuse."""

    def __init__(self) -> None:
        self._answers: Iterator[int] = iter(())

    def next_answer(self) -> int:
        return next(self._answers, SQLITE_DENY)

    @contextmanager
    def allowed(self, prepare: Callable[[], object]) -> Generator[None]:
        """Allow one statement's refused functions, up to the first that is not in a default."""
        try:
            count = 0
            while self._is_in_default(prepare, count):
                count += 1
            self._answers = repeat(SQLITE_OK, count)
            yield
        finally:
            self._answers = iter(())

    def _is_in_default(self, prepare: Callable[[], object], place: int) -> bool:
        """SQLite does not say where a function stands. But SQLITE_IGNORE fails in a default, and
        elsewhere replaces the call by NULL."""
        unused = iter([*repeat(SQLITE_OK, place), SQLITE_IGNORE])
        self._answers = chain(unused, repeat(SQLITE_OK))
        try:
            prepare()
        except sqlite3.Error as error:
            # An answer is left if the application has set an authorizer of its own.
            return is_refused_function(error) and not list(unused)
        return False
