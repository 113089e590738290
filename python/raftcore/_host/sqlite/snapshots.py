"""Writes a database's snapshots, and refuses to write one of a file with damaged pages."""

import re
import shutil
import sqlite3
from collections.abc import Callable, Generator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import BinaryIO, NoReturn

from . import damage, errors, files
from .pending import PendingRead

# Only these findings count: the heading of those about pages, and the one about an unreadable row.
# Others, such as those about constraints, can be the same on all members.
_PAGES = b"*** in database main ***\n"
_ROW = b"database disk image is malformed"
_MISSING = re.compile(r"no such collation sequence: (.+)|unknown function: (.+)\(\)", re.DOTALL)


class Snapshots:
    """The snapshots of one file. A restore replaces its pages, and so needs a new instance."""

    def __init__(self, path: Path) -> None:
        self._path = path
        # The host retries a failed snapshot every few seconds, which must not copy the file again.
        self._damage: str | None = None

    def freeze(self) -> Callable[[BinaryIO], None]:
        """Return a function that writes the committed state. It raises OSError for damage."""
        # `persist` has just committed. A read transaction keeps seeing that state.
        reader = sqlite3.connect(self._path, check_same_thread=False)
        with self._noting_damage():
            reader.execute("BEGIN")
            reader.execute("SELECT count(*) FROM raft_mark").fetchall()
        if self._damage:
            reader.close()
            return self._refuse
        return PendingRead(reader, self._write)

    def _write(self, reader: sqlite3.Connection, file: BinaryIO) -> None:
        with files.scratch(f"{self._path}{files.SAVING}") as path:
            with (
                self._noting_damage(),
                closing(sqlite3.connect(path, isolation_level=None)) as copy,
            ):
                copy.execute("PRAGMA synchronous = OFF")
                copy.execute("PRAGMA secure_delete = ON")  # The mark has the commands' results.
                reader.backup(copy)
                reader.close()
                self._damage = _find_damage(copy)
                copy.execute("DELETE FROM raft_mark WHERE id = 1")
            if self._damage:
                self._refuse(file)
            with path.open("rb") as pages:
                shutil.copyfileobj(pages, file)

    def _refuse(self, _: BinaryIO) -> NoReturn:
        raise OSError(damage.with_cure(self._path, self._damage))

    @contextmanager
    def _noting_damage(self) -> Generator[None]:
        """Catch the errors with which SQLite reports damage."""
        try:
            yield
        except UnicodeDecodeError:  # SQLite's error quotes the schema that it cannot parse.
            self._damage = "its schema is malformed"
        except sqlite3.DatabaseError as error:
            if not damage.is_reported_by(error):
                raise
            self._damage = str(error)


def _find_damage(copy: sqlite3.Connection) -> str | None:
    """Describe the first damaged page, if there is one."""
    copy.text_factory = bytes
    copy.execute("PRAGMA ignore_check_constraints = ON")
    copy.execute("BEGIN")
    try:
        _hide_virtual_tables(copy)
        finding = _quick_check(copy)
    finally:
        copy.rollback()
    if not finding.startswith((_PAGES, _ROW)):
        return None
    return finding.removeprefix(_PAGES).decode(errors="replace")


def _hide_virtual_tables(copy: sqlite3.Connection) -> None:
    """Remove them from the schema until the rollback. Since 3.44, SQLite checks their contents too,
    which is slow and needs the program's tokenizers. Their pages belong to ordinary tables."""
    copy.execute("PRAGMA writable_schema = ON")
    try:
        copy.execute("DELETE FROM sqlite_master WHERE type = 'table' AND rootpage = 0")
    except sqlite3.OperationalError as error:  # A defensive build of SQLite protects its schema.
        if not errors.is_bad_statement(error):
            raise
    copy.execute("PRAGMA writable_schema = RESET")


def _quick_check(copy: sqlite3.Connection) -> bytes:
    """Return the first finding. SQLite checks the structure of all pages first, and then the rows.

    It prepares the check only with the schema's collations and functions, so they get stand-ins.
    """
    seen: set[str] = set()
    while True:
        try:
            finding: bytes = copy.execute("PRAGMA quick_check(1)").fetchone()[0]
            return finding
        except sqlite3.Error as error:
            if errors.is_fault_of_machine(error):
                raise
            missing = _MISSING.fullmatch(str(error))
            if not missing or missing[0] in seen:
                return b"ok"  # A generated column has failed, after the check of the pages.
            seen.add(missing[0])
            if collation := missing[1]:
                copy.create_collation(collation, lambda _a, _b: 0)
            else:
                copy.create_function(missing[2], -1, _fail, deterministic=True)


def _fail(*_: object) -> NoReturn:
    """Stand in for a function. Its failure ends the check, which would call Python for each row."""
    raise NotImplementedError
