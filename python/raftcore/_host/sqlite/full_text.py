"""Recognises full-text indexes, and those that a migration has not filled."""

import re
import sqlite3

from . import errors
from .connection import GuardedConnection

DEFINITION = re.compile(r"CREATE VIRTUAL TABLE.*?\bUSING\W+fts([345])\b", re.IGNORECASE | re.DOTALL)
_CONTENT_TABLE = re.compile(
    r"""\bcontent \s* = \s* ((?:'[^']*')+ | (?:"[^"]*")+ | (?:`[^`]*`)+ | \[[^\]]*\] | \w+)""",
    re.IGNORECASE | re.VERBOSE,
)

# The shadow table's blob whose first varint counts the indexed rows. FTS3 has no content table.
_TOTALS = {"4": ("value", "_stat", 0), "5": ("block", "_data", 1)}


def quoted(name: str) -> str:
    return '"{}"'.format(name.replace('"', '""'))


def virtual_tables(db: GuardedConnection) -> list[tuple[int, str, str]]:
    """Return each virtual table's rowid in the schema, its name and its definition."""
    query = "SELECT rowid, name, sql FROM sqlite_master WHERE sql GLOB 'CREATE VIRTUAL TABLE*'"
    return [
        (rowid, name.decode(errors="replace"), sql.decode(errors="replace"))
        for rowid, name, sql in db._query(query)
    ]


def is_unfilled(db: GuardedConnection, name: str, definition: str) -> bool:
    """Whether a virtual table is an empty index, although its content table has rows."""
    index = DEFINITION.match(definition)
    if not index or index[1] not in _TOTALS:
        return False
    column, suffix, row = _TOTALS[index[1]]
    totals = db._query(f"SELECT {column} FROM {quoted(name + suffix)} WHERE id = ?", row)
    if totals and totals[0][0] and totals[0][0][0]:
        return False
    # Without MATCH, an index reads its content table. That fails if it has none, or if it names a
    # wrong column. Only then ask the table itself, because the pattern misses some odd names.
    for table in (quoted(name), *_CONTENT_TABLE.findall(definition)):
        try:
            return bool(db._query(f"SELECT 1 FROM {table} LIMIT 1"))
        except sqlite3.Error as error:
            if not errors.is_bad_statement(error):
                raise
    return False
