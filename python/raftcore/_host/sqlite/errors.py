"""Sorts SQLite's errors by their cause: a command's values, its statements, or this machine."""

from __future__ import annotations

import sqlite3

from .functions import INVALID_TEXT, LOCAL_TIME

# With these codes or texts, a command's values are at fault, on every member alike.
_BAD_VALUE = (sqlite3.SQLITE_CONSTRAINT, sqlite3.SQLITE_MISMATCH, sqlite3.SQLITE_TOOBIG)
_BAD_VALUE_TEXTS = (
    "malformed JSON",
    "integer overflow",
    "Python int too large",
    LOCAL_TIME,
    INVALID_TEXT,
)
_BAD_STATEMENT = (sqlite3.SQLITE_ERROR, sqlite3.SQLITE_AUTH, sqlite3.SQLITE_SCHEMA)
_FAULT_OF_MACHINE = (
    sqlite3.SQLITE_IOERR,
    sqlite3.SQLITE_FULL,
    sqlite3.SQLITE_CANTOPEN,
    sqlite3.SQLITE_PERM,
    sqlite3.SQLITE_NOLFS,
    sqlite3.SQLITE_PROTOCOL,
    sqlite3.SQLITE_CORRUPT,
    sqlite3.SQLITE_NOTADB,
)


def _extended_code(error: BaseException) -> int:
    """SQLite's extended result code. Errors from elsewhere count as SQLITE_ERROR."""
    return getattr(error, "sqlite_errorcode", sqlite3.SQLITE_ERROR)


def code(error: BaseException) -> int:
    """SQLite's primary result code."""
    return _extended_code(error) & 0xFF


def is_bad_value(error: Exception) -> bool:
    is_database_error = isinstance(error, sqlite3.Error | OverflowError)
    return code(error) in _BAD_VALUE or (
        is_database_error and str(error).startswith(_BAD_VALUE_TEXTS)
    )


def is_bad_statement(error: BaseException) -> bool:
    return isinstance(error, sqlite3.Error) and code(error) in _BAD_STATEMENT


def may_differ_between_members(error: BaseException) -> bool:
    """Whether other members may not have this error, as a table that an old cursor has locked."""
    return code(error) not in _BAD_VALUE + _BAD_STATEMENT


def is_fault_of_machine(error: BaseException) -> bool:
    """Whether this machine's disk or memory has failed."""
    # A full-text index that the program has let differ from its content fails on all members.
    if _extended_code(error) == sqlite3.SQLITE_CORRUPT_VTAB:
        return False
    return isinstance(error, MemoryError) or code(error) in _FAULT_OF_MACHINE
