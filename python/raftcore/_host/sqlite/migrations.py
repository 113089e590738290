"""Runs and tries a database's migrations. The table `raft_migrations` has those that have run."""

import re
import sqlite3
from collections.abc import Iterator, Sequence
from contextlib import closing
from pathlib import Path

from ..._errors import Rejected
from ..state_machine import log_warning
from . import errors, full_text, provenance, rules
from .connection import GuardedConnection, Observer
from .sql_text import COMMENT, QUOTED

# The row of `raft_migrations` with this number says that the second rules are in force.
_SWITCH_ROW = 0

_CURE = (
    "; correct that script, and restart. But if another member has run it, keep the script, and "
    "give this member the same functions and SQLite"
)

_ADDED_BY_SUBCLASS = ("no such function", "no such collation", "no such module")

_SEMICOLON_OR_TEXT = re.compile(f";|{QUOTED}|{COMMENT}", re.DOTALL)
# The comments after which goose, sql-migrate and dbmate keep the statements that undo a script.
_DOWN = re.compile(r"--\s*(\+goose\s*down\s*|(\+migrate\s+|migrate:)down(\s.*)?)", re.IGNORECASE)


def _statement(pattern: str) -> re.Pattern[str]:
    """A space in `pattern` stands for any white space, comments and byte order marks."""
    gap = rf"(?:[\s\ufeff]|{COMMENT})*+"
    return re.compile(f" (?:{pattern}) ;?".replace(" ", gap), re.IGNORECASE | re.DOTALL)


_SWITCH = _statement("PRAGMA raftcore_rules = 2")
_NEW_VIRTUAL = _statement("CREATE VIRTUAL TABLE")
# What dumps and tools write around a schema. Newer shells write the last two for AUTOINCREMENT.
_NEEDLESS = _statement(
    "BEGIN (DEFERRED|IMMEDIATE|EXCLUSIVE)? (TRANSACTION)?"
    "|(COMMIT|END) (TRANSACTION)?"
    "|PRAGMA writable_schema = (ON|OFF)"
    r"|CREATE TABLE IF NOT EXISTS sqlite_sequence \( name , seq \)"
)


def load(db: GuardedConnection, scripts: Sequence[str], replacement: Path | str | None) -> int:
    """Take over the stored state, or that of another SQLite file: check the scripts, put the stored
    rules in force, and return the number of migrations that have run."""
    own = dict(enumerate(scripts, 1))
    record = provenance.check(db, own)
    if replacement:
        db._replace_by(replacement)
    done = dict(db._query("SELECT number, script FROM raft_migrations"))
    db._use_rules(are_second=done.pop(_SWITCH_ROW, None) is not None)
    stored = {number: done[number].decode() for number in own if number in done}
    changed = {it: own[it] for it in stored if stored[it].split() != own[it].split()}
    if replacement:
        # This member does not run the scripts of a snapshot, so their white space cannot matter.
        record |= provenance.check(db, changed)
    record |= {provenance.of_script(number, own[number]) for number in stored}
    for number in changed:
        # A file without a record may have run another text. The program can go back to that.
        record.add(provenance.of_words(number, stored[number]))
        log_warning(
            f"migration {number} was changed after it ran, so the members may diverge: "
            'restart nothing, and call `verify`. If they differ, follow "States that differ" '
            "in the guide (docs/src/host-repairs.md). Start every member, also a replaced or "
            "restored one, with the script that the right state has run. Then append a script"
        )
    provenance.store(db, record)
    return len(done)


def run(db: GuardedConnection, number: int, script: str) -> None:
    """Run a migration without foreign keys, so that it can rebuild a table. SQLite changes that
    setting only between transactions."""
    try:
        db._commit(None, has_foreign_keys=False)
        _execute(db, number, script)
        db._commit(None)
    except (sqlite3.Error, Rejected) as error:
        is_machine = db._failure or errors.is_fault_of_machine(error)
        finding = f"migration {number} failed: {error}"
        failure = ValueError(finding if is_machine else finding + _CURE)
        # An import gives another cure.
        vars(failure)["_raftcore_finding"] = finding
        raise failure from error


def try_on_empty_database(scripts: Sequence[str]) -> None:
    """Raise ValueError for a mistake that does not depend on the rows."""
    db = GuardedConnection(":memory:")
    try:
        db._begin()
        for number, script in enumerate(scripts, 1):
            run(db, number, script)
    except ValueError as error:
        if not str(error.__cause__).startswith(_ADDED_BY_SUBCLASS):
            raise
    finally:
        db._close()


def try_on_rows(db: GuardedConnection, scripts: Sequence[str], done: int) -> None:
    """Run the scripts after the first `done`, and roll them back. A failure raises SQLite's error.

    The host has just called `persist`, so the trial can have a transaction of its own. A savepoint
    in the commands' transaction would not do: foreign keys would stay on and cascade, and OR
    ROLLBACK or a full disk would undo those commands too.
    """
    for number, script in enumerate(scripts[done:], done + 1):
        _check_has_no_down_section(number, script)
    if db._has_changes:
        log_warning("the upgrade makes no trial, because your `persist` has not committed")
        return
    if db._has_new_statistics:  # Only this member would load them, and then plan differently.
        log_warning("the upgrade makes no trial, because SQLite's statistics have changed")
        return
    had_second_rules = db._has_second_rules
    db._check_transaction()  # The observer must start while this member has the write lock.
    observer = Observer(db._path)
    db._functions.is_trial = True
    try:
        db._abandon()
        db._begin(has_foreign_keys=False)
        db._older_tables = {rowid for rowid, _, _ in full_text.virtual_tables(db)}
        for number in range(done + 1, len(scripts) + 1):
            _try(db, number, scripts[number - 1])
        _check_new_indexes(db)
    except sqlite3.Error:
        if db._functions.untried is None:
            raise
        log_warning(
            f"the upgrade's trial ends at {db._functions.untried}(), which may keep state: if it "
            "does not, create it with `deterministic=True`"
        )
    finally:
        db._functions.is_trial, db._functions.untried = False, None
        db._older_tables.clear()
        with closing(observer):
            db._abandon()
            db._use_rules(are_second=had_second_rules)
            db._reload_schema()
            db._begin(observer=observer)


def _try(db: GuardedConnection, number: int, script: str) -> None:
    failed = f"migration {number} fails on this member's rows, so the upgrade was not proposed"
    try:
        _execute(db, number, script)
    except Rejected as rejection:
        raise sqlite3.IntegrityError(f"{failed}: {rejection}") from None
    except sqlite3.Error as error:
        error.args = (f"{failed}: {error}",)
        raise


def _check_has_no_down_section(number: int, script: str) -> None:
    """Refuse the statements after such a marker. To SQLite it is a comment, so they would run."""
    for token in _SEMICOLON_OR_TEXT.finditer(script):
        if _DOWN.fullmatch(token[0]) and _without_comments(script[token.end() :]).strip():
            raise sqlite3.IntegrityError(
                f"migration {number} would also run its section `{token[0].strip()}`, so the "
                f"upgrade was not proposed: delete that section on all members. {rules.IF_FINAL}"
            )


def _check_new_indexes(db: GuardedConnection) -> None:
    """Refuse an unfilled full-text index. Deleting one of its rows can stop every member."""
    for rowid, name, definition in full_text.virtual_tables(db):
        if rowid in db._older_tables:
            continue
        if full_text.is_unfilled(db, name, _without_comments(definition)):
            index = full_text.quoted(name)
            raise sqlite3.IntegrityError(
                f"the migrations leave the new full-text index {index} empty, although its content "
                "table has rows, so the upgrade was not proposed: append the migration `INSERT "
                f"INTO {index} ({index}) VALUES ('rebuild')`. If the index is empty on purpose, "
                "run `raftcore upgrade`, which makes no trial"
            )


def _without_comments(sql: str) -> str:
    return _SEMICOLON_OR_TEXT.sub(lambda it: " " if it[0].startswith(("--", "/*")) else it[0], sql)


def _execute(db: GuardedConnection, number: int, script: str) -> None:
    statements = list(_split(script))
    needed = [it for it in statements if not _NEEDLESS.fullmatch(it)]
    others = [it for it in needed if not _SWITCH.fullmatch(it)]
    with db._change(number):
        # The switch holds for the whole script, wherever it stands.
        if len(others) < len(needed):
            db._use_rules(are_second=True)
            db._query("REPLACE INTO raft_migrations VALUES (?, ?)", _SWITCH_ROW, rules.SWITCH)
        may_have_orphans = False
        for statement in others:
            may_have_orphans |= _execute_statement(db, statement)
        if not may_have_orphans:
            # Read no row. SQLite finds a foreign key without a fitting parent key already when it
            # prepares the check.
            db._query("EXPLAIN PRAGMA foreign_key_check")
        elif broken := db._query('SELECT "table" FROM pragma_foreign_key_check LIMIT 1'):
            raise Rejected(f"it violates a foreign key of the table {broken[0][0].decode()}")
        db._query("INSERT INTO raft_migrations VALUES (?, ?)", number, " ".join(script.split()))
        provenance.add(db, provenance.of_script(number, script))
    # Load a dump's statistics under the first rules too. Other scripts must replay without that.
    if len(needed) < len(statements):
        db._reload_schema()


def _execute_statement(db: GuardedConnection, statement: str) -> bool:
    """Return whether the statement has changed a row, or altered or dropped something."""
    before = db.total_changes, db._alterations
    db.execute(statement).fetchall()
    if db._older_tables and db._alterations != before[1]:
        # A renamed table keeps its rowid, but a new one can get that of a dropped one.
        db._older_tables &= {rowid for rowid, _, _ in full_text.virtual_tables(db)}
    # A new virtual table writes only to its own new tables, and SQLite counts those rows.
    return (db.total_changes, db._alterations) != before and not _NEW_VIRTUAL.match(statement)


def _split(script: str) -> Iterator[str]:
    """Split a script into statements. `executescript` would commit."""
    script += ";"
    start = 0
    for token in _SEMICOLON_OR_TEXT.finditer(script):
        if token[0] == ";" and sqlite3.complete_statement(script[start : token.end()]):
            yield script[start : token.end()]
            start = token.end()
    yield script[start:]
