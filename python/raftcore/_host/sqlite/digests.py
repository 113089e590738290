"""The digest of a database for `verify`, from its own connection or from a reader.

Members with different releases compare these digests, so their value must not change.
"""

from __future__ import annotations

import hashlib
import sqlite3
from collections.abc import Callable
from contextlib import AbstractContextManager, closing
from pathlib import Path

from ..native import _check_digest_is_wanted
from .connection import GuardedConnection

_SCHEMA = "SELECT type, name, sql FROM sqlite_master ORDER BY type, name"
# A virtual table has no root page. It keeps its rows in ordinary tables.
_TABLES = "SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0"
_VIRTUAL_COLUMNS = "SELECT name FROM pragma_table_xinfo(?) WHERE hidden = 2"

_Rows = Callable[[str], AbstractContextManager[sqlite3.Cursor]]


def of(db: GuardedConnection) -> dict[str, str]:
    """Return a hash of the schema, and one of each table's rows."""
    return _hash_rows(db._rows, _queries(db))


def freeze(db: GuardedConnection) -> Callable[[], dict[str, str]]:
    """Return a function that another thread calls later, for what `of` would return now. Call this
    directly after a commit."""
    queries = _queries(db)
    reader = _open_reader(db._path)

    def compute() -> dict[str, str]:
        with closing(reader):
            return _hash_rows(lambda query: closing(reader.execute(query)), queries)

    return compute


class ReaderCheck:
    """Finds out whether a reader gets the same rows as the database's own connection. A reader
    lacks the program's functions and collations."""

    def __init__(self) -> None:
        self._schema_version: int | None = None
        self._passes = False

    def passes(self, db: GuardedConnection) -> bool:
        """Call this directly after a commit. It is quick unless the schema has changed."""
        [(version,)] = db._query("PRAGMA schema_version")
        if version != self._schema_version:
            self._passes = _reads_alike(db)
            self._schema_version = version
        return self._passes


def _reads_alike(db: GuardedConnection) -> bool:
    with closing(_open_reader(db._path)) as reader:
        try:
            return all(
                not reader.execute(_VIRTUAL_COLUMNS, (name,)).fetchall()
                and _has_same_plan(db, reader, query)
                for name, query in _queries(db).items()
            )
        except sqlite3.OperationalError:
            return False


def _has_same_plan(db: GuardedConnection, reader: sqlite3.Connection, query: str) -> bool:
    """A table WITHOUT ROWID is read through any index that covers it, in spite of NOT INDEXED. So
    a reader that lacks a collation fails, or gets the rows in another order."""
    explain = f"EXPLAIN QUERY PLAN {query}"
    return reader.execute(explain).fetchall() == db._query(explain)


def _open_reader(path: Path | str) -> sqlite3.Connection:
    """Open a connection whose read transaction keeps seeing the last commit."""
    reader = sqlite3.connect(path, check_same_thread=False)
    try:
        reader.text_factory = bytearray
        reader.execute("BEGIN")
        reader.execute("SELECT count(*) FROM raft_mark").fetchall()
    except BaseException:
        reader.close()
        raise
    return reader


def _queries(db: GuardedConnection) -> dict[str, str]:
    queries = {"sqlite_master": _SCHEMA}
    for table in {name.decode() for (name,) in db._query(_TABLES)} - {"raft_mark"}:
        queries[table] = 'SELECT * FROM "{}" NOT INDEXED'.format(table.replace('"', '""'))
    return queries


def _hash_rows(select: _Rows, queries: dict[str, str]) -> dict[str, str]:
    digests: dict[str, str] = {}
    for name, query in sorted(queries.items()):
        digest = hashlib.sha256()
        with select(query) as rows:
            for row in rows:
                _check_digest_is_wanted()
                digest.update(repr(row).encode())
        digests[name] = digest.hexdigest()[:32]
    return digests
