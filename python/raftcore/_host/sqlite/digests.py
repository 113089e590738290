"""The digest of a database for `verify`, from its own connection or from a reader.

Members with different releases compare these digests, so their value must not change.
"""

import hashlib
import sqlite3
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, closing
from pathlib import Path

from ..native import _check_digest_is_wanted
from . import damage
from .connection import GuardedConnection
from .pending import PendingRead

_SCHEMA = "SELECT type, name, sql FROM sqlite_master ORDER BY type, name"
# A virtual table has no root page. It keeps its rows in ordinary tables.
_TABLES = "SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0"
_VIRTUAL_COLUMNS = "SELECT name FROM pragma_table_xinfo(?) WHERE hidden = 2"
_OWN_COLLATIONS = """SELECT coll FROM pragma_index_list(?) AS list, pragma_index_xinfo(list.name)
    WHERE upper(coll) NOT IN ('BINARY', 'NOCASE', 'RTRIM')"""

# Before 3.15, Python escapes every apostrophe in a `bytearray`, even between double quotes.
_ESCAPES_APOSTROPHES = "\\" in repr(bytearray(b"'"))

_Rows = Callable[[str], AbstractContextManager[sqlite3.Cursor]]


def of(db: GuardedConnection) -> dict[str, str]:
    """Return a hash of the schema, and one of each table's rows."""
    with damage.naming_cure(db._path):
        return _hash_rows(db._rows, _queries(db))


def freeze(db: GuardedConnection) -> Callable[[], dict[str, str]]:
    """Return a function that another thread calls later, for what `of` would return now. Call this
    directly after a commit."""
    path = db._path

    def digest(reader: sqlite3.Connection) -> dict[str, str]:
        with damage.naming_cure(path):
            return _hash_rows(lambda query: closing(reader.execute(query)), queries)

    with damage.naming_cure(path):
        queries = _queries(db)
        return PendingRead(_open_reader(path, queries.values()), digest)


class ReaderCheck:
    """Finds out whether a reader gets the same rows as the database's own connection. A reader
    lacks the program's functions and collations.

    This opens no reader, because SQLite would keep its file descriptor while the database is open.
    """

    def __init__(self) -> None:
        self._schema_version: int | None = None
        self._passes = False

    def passes(self, db: GuardedConnection) -> bool:
        """This is quick unless the schema has changed."""
        [(version,)] = db._query("PRAGMA schema_version")
        if version != self._schema_version:
            self._passes = not any(_needs_program(db, table) for table in _queries(db))
            self._schema_version = version
        return self._passes


def _needs_program(db: GuardedConnection, table: str) -> bool:
    if db._query(_VIRTUAL_COLUMNS, table):
        return True
    # Only a table WITHOUT ROWID is an index itself. In spite of NOT INDEXED, it is read through any
    # index that covers it. Without that index's collation, a reader fails or gets another order.
    is_index = db._query("SELECT 1 FROM pragma_index_xinfo(?)", table)
    return bool(is_index and db._query(_OWN_COLLATIONS, table))


def _open_reader(path: Path | str, queries: Iterable[str]) -> sqlite3.Connection:
    """Open a connection whose read transaction keeps seeing the last commit. Raises if it cannot
    prepare one of the queries."""
    reader = sqlite3.connect(path, check_same_thread=False)
    try:
        reader.text_factory = bytearray
        reader.execute("BEGIN")
        reader.execute("SELECT count(*) FROM raft_mark").fetchall()
        for query in queries:
            reader.execute(f"EXPLAIN QUERY PLAN {query}").fetchall()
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
    text_of = repr if _ESCAPES_APOSTROPHES else _row_text
    for name, query in sorted(queries.items()):
        digest = hashlib.sha256()
        with select(query) as rows:
            for row in rows:
                _check_digest_is_wanted()
                digest.update(text_of(row).encode())
        digests[name] = digest.hexdigest()[:32]
    return digests


def _row_text(row: tuple[object, ...]) -> str:
    """Return what `repr` gives before Python 3.15."""
    text = repr(row)
    if '(b"' not in text:
        return text
    values = ", ".join(map(_value_text, row))
    return f"({values},)" if len(row) == 1 else f"({values})"


def _value_text(value: object) -> str:
    if not isinstance(value, bytearray):
        return repr(value)
    text = repr(bytes(value))
    if text.startswith('b"'):
        text = text.replace("'", "\\'")
    return f"bytearray({text})"
