"""Which of the application's SQL is refused, and why.

All releases must decide each command alike. So the first rules never change, and a migration
switches a database to the second ones: they allow the date and random functions, and refuse to
switch foreign keys off. The host's format 3 adds refusals to both, from the entry that raises it.
"""

import re
import sqlite3

from . import sql_text
from .functions import DATE_FUNCTIONS, REPLACED

SWITCH = "PRAGMA raftcore_rules = 2;"
EXPORT = "to export a file, call `Group.snapshot`, and then `backup` on a second connection"
NO_TRANSACTION = (
    "the database has no open transaction: its group has not opened, or a statement such as "
    "INSERT OR ROLLBACK has ended it"
)
NOT_MAIN = "temporary and attached databases are not replicated"
OWN_TABLES = "the tables raft_mark and raft_migrations belong to raftcore"
OWN_TRANSACTION = "raftcore owns the transaction: remove BEGIN, commit, executescript, `with db`"
OWN_CONNECTION = "raftcore owns the connection: remove `close`"
SHARED_TRANSACTION = "many commands share a transaction"
IF_FINAL = (
    "But if the script has run in another group of this program, keep it, and run `raftcore "
    "upgrade`, which makes no trial"
)

NEEDS_OWN_TRANSACTION = re.compile(
    rb"\b(INITIALLY\s+DEFERRED|(CONFLICT\s+|OR\s+|RAISE\s*\(\s*)ROLLBACK)\b", re.IGNORECASE
)

_LOCAL_NAMES = """total_changes sqlite_version sqlite_source_id sqlite_compileoption_get
    sqlite_compileoption_used sqlite_offset"""
_LOCAL_FUNCTIONS = frozenset(_LOCAL_NAMES.split())

STATISTICS = ("sqlite_stat1", "sqlite_stat4")
WRITES = (sqlite3.SQLITE_INSERT, sqlite3.SQLITE_UPDATE, sqlite3.SQLITE_DELETE)
_ON_ROWS = (sqlite3.SQLITE_READ, sqlite3.SQLITE_SELECT, sqlite3.SQLITE_RECURSIVE, *WRITES)

_READING_PRAGMAS = """table_info table_xinfo table_list index_list index_info foreign_key_list
    foreign_key_check integrity_check quick_check data_version page_size page_count"""
# `foreign_keys` has no effect inside a transaction.
_PRAGMAS = frozenset(f"{_READING_PRAGMAS} cache_size mmap_size foreign_keys".split())
_ON = ("on", "1", "true", "yes")

# What these report depends on a member's connection, or on the pages of its file.
_LOCAL_TABLE_NAMES = """pragma_cache_size pragma_page_count pragma_data_version dbstat sqlite_stmt
    sqlite_dbpage sqlite_memstat"""
_LOCAL_TABLES = frozenset(_LOCAL_TABLE_NAMES.split())
_OWN_TABLES = ("raft_mark", "raft_migrations")
_SPECIAL_TABLES = _LOCAL_TABLES.union(_OWN_TABLES, STATISTICS)
_LOCAL_PRAGMAS = ("data_version", "page_count")
_LOCAL_SETTINGS = ("cache_size", "mmap_size")
_ONLY_IN_READS = "can differ between members: use it in a read, and pass the value in the command"
_ANY_WORD = re.compile(r"\b(rollback|pragma|alter)\b", re.ASCII)
_ROLLBACK = f"{SHARED_TRANSACTION}: write ABORT instead of ROLLBACK"


def is_ordinary(
    action: int, first: str, second: str, schema: str | None, *, has_second_rules: bool
) -> bool:
    """Whether all reads and writes may do this in every format, and it changes nothing but rows.
    The authorizer allows such an action without a further check."""
    if first in _SPECIAL_TABLES or second in _OWN_TABLES:
        return False
    if action in _ON_ROWS:
        return schema == "main" or action != sqlite3.SQLITE_INSERT
    if action == sqlite3.SQLITE_FUNCTION:
        return refusal_of_function(second, has_second_rules=has_second_rules) is None
    # Each full-text table runs this one.
    return action == sqlite3.SQLITE_PRAGMA and first == "data_version"


def refusal_of_pragma(name: str, value: str, *, needs_foreign_keys: bool) -> str | None:
    if name == "raftcore_rules":
        return f"only a migration can switch the rules, with the line `{SWITCH}`"
    if name == "foreign_keys" and needs_foreign_keys and value and value not in _ON:
        return "a command cannot switch foreign keys off: rebuild a table in a migration"
    return None if name in _PRAGMAS else f"PRAGMA {name} is not replicated"


def refusal_of_function(name: str, *, has_second_rules: bool) -> str | None:
    """Return why a write must not call this function, or None."""
    if name in _LOCAL_FUNCTIONS:
        return f"{name}() can differ between members: pass `at.time`, or a value from Python"
    if name in REPLACED and not has_second_rules:
        return (
            f"{name}() can differ between members: pass `at.time`, or have a migration run "
            f"`{SWITCH}` (for a group that exists, append that migration and call `upgrade`)"
        )
    return None


def refusal_of_table(action: int, first: str, second: str) -> str | None:
    """Return why a command in format 3 must not use this table or module, or None."""
    name = {sqlite3.SQLITE_READ: first, sqlite3.SQLITE_CREATE_VTABLE: second}.get(action)
    return f"{name} {_ONLY_IN_READS}" if name in _LOCAL_TABLES else None


def refusal_of_command(sql: str, *, has_second_rules: bool) -> str | None:
    """Return why a command in format 3 must not prepare this statement, or None."""
    # Most statements have none of these words, and splitting them would take long.
    lower = sql.lower()
    has_word = "rollback" in lower or "pragma" in lower or "alter" in lower
    if not has_word or not _ANY_WORD.search(lower):
        return None
    tokens = sql_text.tokens(sql)
    if sql_text.has_rollback_clause(tokens):
        return _ROLLBACK
    # The authorizer cannot tell these from the pragmas that a full-text table runs.
    name, has_value = sql_text.pragma(tokens) or ("", False)
    if name in _LOCAL_PRAGMAS or (name in _LOCAL_SETTINGS and not has_value):
        return f"PRAGMA {name} {_ONLY_IN_READS}"
    for function in sql_text.functions_in_added_checks(tokens):
        if refusal := refusal_of_function(function, has_second_rules=has_second_rules):
            return refusal
    return None


def refusal_of_trial(sql: str, *, has_second_rules: bool) -> str | None:
    """Return why the trial of a migration in format 3 refuses this statement, or None."""
    for function in sql_text.functions_in_added_checks(sql_text.tokens(sql)):
        # The date functions are harmless: SQLite gives a CHECK neither 'now' nor the time zone.
        is_refused = refusal_of_function(function, has_second_rules=has_second_rules)
        if is_refused and function not in DATE_FUNCTIONS:
            return f"{function}() can differ between members: remove it from the CHECK. {IF_FINAL}"
    return None


def refusal_of_action(
    action: int, first: str, second: str, schema: str | None, *, is_changing: bool
) -> str | None:
    """Judge the authorizer's other actions. `first` and `second` are in lower case."""
    match action:
        case sqlite3.SQLITE_SAVEPOINT if is_changing and second != "raft_mark":
            return None
        case sqlite3.SQLITE_TRANSACTION | sqlite3.SQLITE_SAVEPOINT:
            return OWN_TRANSACTION
        case sqlite3.SQLITE_ATTACH | sqlite3.SQLITE_INSERT if schema != "main":
            return NOT_MAIN
        case _ if first in _OWN_TABLES or second in _OWN_TABLES:
            return OWN_TABLES
        case _:
            return None
