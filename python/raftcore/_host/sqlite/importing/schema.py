"""Compares an imported file's schema with the one that the migrations create."""

from ..connection import GuardedConnection
from .checks import OBJECTS, Unsuitable, blaming, texts

_COLUMNS = "SELECT lower(name) FROM pragma_table_xinfo(?)"
_UNIQUE_INDEXES = 'SELECT name FROM pragma_index_list(?) WHERE "unique" AND NOT partial'
_PARTIAL_UNIQUE_INDEXES = 'SELECT lower(name) FROM pragma_index_list(?) WHERE "unique" AND partial'
_INDEXED = "SELECT ifnull(lower(name), 'an expression') FROM pragma_index_info(?) ORDER BY 1"
_CURE = "the migrations must create the file's schema, so change them or a copy of the file"


class Schema:
    """The names and keys on which a program's statements rely."""

    def __init__(self, db: GuardedConnection, *, with_views: bool) -> None:
        # Each part is worded as an error names it.
        self._parts: list[str] = []
        self._columns: dict[str, list[str]] = {}
        for kind, name, _ in texts(db, OBJECTS):
            self._parts.append(f"the {kind} {name.lower()}")
            with blaming(f"its {kind} {name}"):
                if kind == "table":
                    self._add_table(db, name)
                elif kind == "view" and with_views:
                    self._add_view(db, name)

    def _add_view(self, db: GuardedConnection, name: str) -> None:
        # An expression without AS is named by its text, including spaces and comments.
        columns = filter(str.isidentifier, _names(db, _COLUMNS, name))
        self._parts += [f"the column {name.lower()}.{column}" for column in columns]

    def _add_table(self, db: GuardedConnection, name: str) -> None:
        table = name.lower()
        self._columns[table] = _names(db, _COLUMNS, name)
        writable = _names(db, f"{_COLUMNS} WHERE NOT hidden", name)
        self._parts += [f"the writable column {table}.{column}" for column in writable]
        # A statement with ON CONFLICT cannot be prepared without its key.
        keys = [_names(db, f"{_COLUMNS} WHERE pk ORDER BY 1", name)]
        keys += [_names(db, _INDEXED, index) for index in _names(db, _UNIQUE_INDEXES, name)]
        self._parts += [f"the unique key {table} ({', '.join(key)})" for key in keys if key]
        for index in _names(db, _PARTIAL_UNIQUE_INDEXES, name):
            columns = ", ".join(_names(db, _INDEXED, index))
            self._parts.append(f"the partial unique index {index} on {table} ({columns})")

    def check_has_columns(self, expected: Schema) -> None:
        for table, columns in expected._columns.items():
            if table not in self._columns:
                raise Unsuitable(f"it lacks the table {table}: {_CURE}")
            for column in columns:
                if column not in self._columns[table]:
                    raise Unsuitable(f"it lacks the column {table}.{column}: {_CURE}")

    def check_matches(self, expected: Schema) -> None:
        """Also refuse extra columns and another order, which break `SELECT *` and `INSERT`."""
        present = set(self._parts)
        for part in expected._parts:
            if part not in present:
                raise Unsuitable(f"it lacks {part}: {_CURE}")
        for table, columns in expected._columns.items():
            if self._columns[table] != columns:
                raise Unsuitable(
                    f"{table} has the columns ({', '.join(self._columns[table])}) instead of "
                    f"({', '.join(columns)}): {_CURE}"
                )


def _names(db: GuardedConnection, sql: str, argument: str) -> list[str]:
    return [name for (name,) in texts(db, sql, argument)]
