"""Work on a read transaction, which another thread of the host does later or never."""

import sqlite3
from collections.abc import Callable
from contextlib import closing
from typing import Concatenate, Generic, ParamSpec, TypeVar

_Parameters = ParamSpec("_Parameters")
_Result = TypeVar("_Result")


class PendingRead(Generic[_Parameters, _Result]):
    """A function that passes `reader` to `work`. It closes `reader` when it returns or is freed."""

    def __init__(
        self,
        reader: sqlite3.Connection,
        work: Callable[Concatenate[sqlite3.Connection, _Parameters], _Result],
    ) -> None:
        self._reader = reader
        self._work = work

    def __call__(self, *arguments: _Parameters.args, **named: _Parameters.kwargs) -> _Result:
        with closing(self._reader) as reader:
            return self._work(reader, *arguments, **named)

    def __del__(self) -> None:
        # A closing host may drop this without a call. Only the garbage collector frees a
        # connection, and until then the database's `close` would leave commits in the -wal file.
        self._reader.close()
