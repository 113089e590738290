"""Finds what in an imported file would stop the members later, or make them diverge."""

import re
import sqlite3
from collections.abc import Generator
from contextlib import contextmanager

from ...._errors import Rejected
from .. import errors, rules
from ..connection import GuardedConnection
from ..full_text import DEFINITION, quoted

# The program's own tables, indexes, views and triggers. Each kind comes after those that it needs.
OBJECTS = """
    SELECT CAST(type AS TEXT), CAST(name AS TEXT), CAST(sql AS TEXT) FROM sqlite_master
    WHERE name NOT GLOB 'sqlite_*' AND name NOT IN ('raft_mark', 'raft_migrations')
    ORDER BY type != 'table', type = 'trigger', name
"""
_VIRTUAL = "CREATE VIRTUAL TABLE"
_CONTENTLESS = re.compile(r"""\bcontent\s*=['"`\[\]\s]*[,)]""", re.IGNORECASE)
_ADDED_BY_SUBCLASS = re.compile("(no such|unknown) (function|collation|module|tokenizer)")


class Unsuitable(Exception):
    """Why the file cannot be imported, and what to do about it."""


def damaged(detail: object) -> Unsuitable:
    return Unsuitable(
        f"it is damaged ({detail}): use an intact copy. `sqlite3 FILE .recover` can lose rows, and "
        "needs a shell with `sqlite_dbpage`"
    )


def texts(db: GuardedConnection, sql: str, *values: object) -> list[tuple[str, ...]]:
    """Run a query whose columns are all texts."""
    return [tuple(it.decode(errors="replace") for it in row) for row in db._query(sql, *values)]


def special_cure(error: BaseException) -> str | None:
    """Return the cure for an error that correct SQL can cause too."""
    if _ADDED_BY_SUBCLASS.search(str(error)):
        return "add it to `db` in your class's `__init__`"
    if errors.refusal_of(error) == rules.SHARED_TRANSACTION:
        return "change those words, even in a comment or a string"
    return None


@contextmanager
def blaming(subject: str) -> Generator[None]:
    """Report an error of SQLite or of our rules as the fault of this part of the file."""
    try:
        yield
    except (sqlite3.Error, Rejected) as error:
        if errors.is_fault_of_machine(error):
            raise
        cure = "or drop that from a copy of the file"
        cure = f"{special}, {cure}" if (special := special_cure(error)) else f"correct {cure}"
        raise Unsuitable(f"members cannot use {subject} ({error}): {cure}") from error


def check_definitions(empty: GuardedConnection, objects: list[tuple[str, ...]]) -> None:
    """Create the file's objects as a migration would. The rules see a definition only then."""
    with blaming("a definition in its schema"), empty._change(1):
        for kind, name, sql in objects:
            # A virtual table would create its shadow tables, which are among the objects too.
            if not sql.startswith(_VIRTUAL):
                with blaming(f"its {kind} {name}"):
                    empty.execute(sql)
                    # The end of the change would refuse this too, but without the object's name.
                    if empty._has_new_schema and rules.NEEDS_OWN_TRANSACTION.search(sql.encode()):
                        empty._check_schema()


def check_triggers(db: GuardedConnection) -> None:
    """Prepare each kind of write. SQLite resolves triggers and foreign keys only then."""
    with db._change(1):
        for kind, name, sql in texts(db, OBJECTS):
            if kind in ("table", "view") and not sql.startswith(_VIRTUAL):
                with blaming(f"a trigger or key of its {kind} {name}"):
                    _prepare_writes(db, name)


def _prepare_writes(db: GuardedConnection, table: str) -> None:
    columns = texts(db, "SELECT name FROM pragma_table_info(?)", table)
    changes = ", ".join(f"{quoted(column)} = NULL" for (column,) in columns)
    for write in (
        f"INSERT INTO {quoted(table)} DEFAULT VALUES",
        f"UPDATE {quoted(table)} SET {changes}",
        f"DELETE FROM {quoted(table)}",
    ):
        try:
            db.execute(f"EXPLAIN {write}").close()
        except sqlite3.OperationalError as error:
            # Shadow tables can be read-only, and so is a view without a trigger for this write.
            if not str(error).endswith(("may not be modified", "because it is a view")):
                raise


def check_foreign_keys(db: GuardedConnection) -> None:
    """Refuse a row without its parent, which would make every later migration fail."""
    with blaming("one of its foreign keys"):
        broken = texts(db, 'SELECT "table", parent FROM pragma_foreign_key_check LIMIT 1')
    if broken:
        [(table, parent)] = broken
        raise Unsuitable(
            f"a row of {table} violates its foreign key to {parent}: correct or delete the rows "
            "that `PRAGMA foreign_key_check` lists"
        )


def check_full_text(db: GuardedConnection, *, is_export: bool) -> None:
    """Refuse an index that differs from its content, because changing a row can then fail."""
    with db._change(1):
        for _, name, sql in texts(db, OBJECTS):
            found = DEFINITION.match(sql)
            # FTS4 cannot check an index whose content is not stored anywhere.
            if found and (found[1] == "5" or not _CONTENTLESS.search(sql)):
                # A group has already run on an export's index, which may omit rows on purpose.
                with_rank = found[1] == "5" and not is_export
                with blaming(f"its full-text index {name}"):
                    _check_full_text_index(db, quoted(name), with_rank=with_rank)


def _check_full_text_index(db: GuardedConnection, table: str, *, with_rank: bool) -> None:
    try:
        if with_rank:  # The rank includes an external content table in the check of FTS5.
            db._query(f"INSERT INTO {table} ({table}, rank) VALUES ('integrity-check', 1)")
        else:
            db._query(f"INSERT INTO {table} ({table}) VALUES ('integrity-check')")
    except sqlite3.Error as error:
        if errors.code(error) != sqlite3.SQLITE_CORRUPT:
            raise
        raise Unsuitable(
            f"its full-text index {table} is damaged, or differs from its content: run "
            f"`INSERT INTO {table} ({table}) VALUES ('rebuild')` on a copy. If the index omits "
            "rows on purpose, delete those from it again in a second migration. If it is "
            "contentless, create and fill it again instead"
        ) from error
