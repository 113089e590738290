"""Recognises full-text indexes, and those that a migration has not filled."""

from __future__ import annotations

import re
import sqlite3

from . import errors
from .connection import GuardedConnection

DEFINITION = re.compile(r"CREATE VIRTUAL TABLE.*?\bUSING\W+fts([345])\b", re.IGNORECASE | re.DOTALL)

# The shadow table's blob whose first varint counts the indexed rows. FTS3 has no content table.
_TOTALS = {"4": ("value", "_stat", 0), "5": ("block", "_data", 1)}


def quoted(name: str) -> str:
    return '"{}"'.format(name.replace('"', '""'))


def indexes(db: GuardedConnection) -> dict[str, str]:
    """Return the name of each index that can have a content table, with its version of FTS."""
    rows = db._query("SELECT name, sql FROM sqlite_master WHERE sql GLOB 'CREATE VIRTUAL TABLE*'")
    matches = ((name, DEFINITION.match(sql.decode(errors="replace"))) for name, sql in rows)
    return {name.decode(errors="replace"): it[1] for name, it in matches if it and it[1] in _TOTALS}


def is_unfilled(db: GuardedConnection, name: str, version: str) -> bool:
    """Whether an index is empty, although its content table has rows."""
    column, suffix, row = _TOTALS[version]
    try:
        totals = db._query(f"SELECT {column} FROM {quoted(name + suffix)} WHERE id = ?", row)
        if totals and totals[0][0] and totals[0][0][0]:
            return False
        # Without MATCH, an index reads its content table.
        return bool(db._query(f"SELECT 1 FROM {quoted(name)} LIMIT 1"))
    except sqlite3.Error as error:
        if errors.is_bad_statement(error):  # An index without content may refuse that.
            return False
        raise
