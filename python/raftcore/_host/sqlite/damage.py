"""Recognises SQLite's reports of a damaged file, and names the cure."""

import sqlite3
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from . import errors

_CURE = (
    "if all members say so since a function of an index has changed, start the previous program. "
    "Otherwise stop this member, move that file and its -wal and -shm files aside, and follow "
    '"Rebuild a damaged file" in the guide (docs/src/host-sqlite-operating.md)'
)
# SQLite does not say why it cannot open a file. The host advises no skip if it finds these words.
_NOT_OPENED = "there are too many open files, or its folder is missing or cannot be written"
_HAS_CURE = "_raftcore_has_cure"


def is_reported_by(error: sqlite3.Error) -> bool:
    return errors.code(error) in (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB)


def with_cure(path: Path | str, finding: object) -> str:
    return f"{path} is damaged ({finding}): {_CURE}"


def append_cure(error: BaseException, path: Path | str) -> None:
    """Append the cure to the text of an error that keeps a member from running. A skip would lose a
    command that may have been acknowledged. The host omits its own advice if it finds that
    warning."""
    if hasattr(error, _HAS_CURE):
        return
    is_damage = isinstance(error, sqlite3.Error) and is_reported_by(error)
    if is_damage and errors.is_fault_of_machine(error):
        _explain(error, f"{error}: {path} is damaged. Do not skip a command: {_CURE}")
    elif errors.code(error) == sqlite3.SQLITE_CANTOPEN:
        _explain(error, f"{error}: {_NOT_OPENED}")


def _explain(error: BaseException, text: str) -> None:
    error.args = (text,)
    setattr(error, _HAS_CURE, True)


@contextmanager
def naming_cure(path: Path | str) -> Generator[None]:
    """Add the cure to the text of an error that reports damage."""
    try:
        yield
    except sqlite3.DatabaseError as error:
        if is_reported_by(error):
            _explain(error, with_cure(path, error))
        raise
