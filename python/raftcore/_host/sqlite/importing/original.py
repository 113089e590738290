"""Copies the file that is to be imported. No other module opens that file."""

import os
import sqlite3
from contextlib import closing
from pathlib import Path

from .checks import Unsuitable, damaged

_NO_ACCESS = (
    "SQLite cannot open it or its WAL: copy it, with its -wal file if it has one, to a folder in "
    "which you can read and write"
)
_REASONS = {
    sqlite3.SQLITE_NOTADB: "it is not an SQLite file, or it is encrypted or damaged",
    sqlite3.SQLITE_BUSY: "another connection has locked it: stop that program",
    sqlite3.SQLITE_READONLY_ROLLBACK: (
        "its -journal file has an interrupted transaction: run `sqlite3 FILE .tables`, so that "
        "SQLite rolls that back"
    ),
    sqlite3.SQLITE_READONLY_DIRECTORY: _NO_ACCESS,
    sqlite3.SQLITE_CANTOPEN: _NO_ACCESS,
}


def copy(source: Path, target: Path) -> None:
    """Copy what is committed in `source`, which is a resolved path."""
    has_wal = Path(f"{source}-wal").exists()
    has_journal = Path(f"{source}-journal").exists()
    if has_wal or has_journal:
        # A connection that can write would merge these files into the database.
        _copy(source, "mode=ro", target, has_wal=has_wal)
    elif os.access(source, os.W_OK) and os.access(source.parent, os.W_OK):
        # Only a connection that can write removes the -wal and -shm files that it creates.
        _copy(source, "mode=rw", target)
    else:
        # Such files of ours would lock the database's owner out, so read without files or locks.
        modified = source.stat().st_mtime_ns
        _copy(source, "mode=ro&immutable=1", target)
        if source.stat().st_mtime_ns != modified or Path(f"{source}-journal").exists():
            raise Unsuitable("it changed during the import: stop the program that writes to it")


def _copy(source: Path, options: str, target: Path, *, has_wal: bool = False) -> None:
    # SQLite accepts the server of a Windows network path only as a part of the URI's path.
    path = source.as_uri().removeprefix("file://")
    uri = f"file://{path}" if path.startswith("/") else f"file:////{path}"
    try:
        with closing(sqlite3.connect(f"{uri}?{options}", uri=True)) as db:
            # Without a read transaction, `backup` would wait forever for a locked file.
            db.execute("BEGIN")
            _check(db, source, has_wal=has_wal)
            with closing(sqlite3.connect(target)) as copied:
                copied.execute("PRAGMA synchronous = OFF")
                db.backup(copied)
    except UnicodeDecodeError as error:  # SQLite's error quotes the schema that it cannot parse.
        raise damaged("its schema is malformed") from error
    except sqlite3.Error as error:
        if reason := _REASONS.get(getattr(error, "sqlite_errorcode", 0)):
            raise Unsuitable(reason) from error
        raise


def _check(db: sqlite3.Connection, source: Path, *, has_wal: bool) -> None:
    has_mark = db.execute("SELECT 1 FROM sqlite_master WHERE name = 'raft_mark'").fetchall()
    if has_mark and has_wal:
        raise Unsuitable(
            "it has a -wal file, like the database of a running or killed member, which lacks the "
            "latest commands: import an export. If this is one, close its connections, and run "
            "`sqlite3 FILE .tables`, which removes the -wal file"
        )
    [(encoding,)] = db.execute("PRAGMA encoding")
    if encoding != "UTF-8":
        raise Unsuitable(
            f"its encoding is {encoding}: convert it with "
            "`sqlite3 OLD '.dump --preserve-rowids' | sqlite3 NEW`, which drops `user_version` and "
            "`application_id`, and can cut a text at a NUL"
        )
    # SQLite reads the missing end of a page as zeros.
    [(page_size,)] = db.execute("PRAGMA page_size")
    if not has_wal and source.stat().st_size % page_size:
        raise damaged("it ends within a page")
