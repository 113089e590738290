"""Loads the file into a temporary instance of the program's class, and backs that up.

Only that instance's connection has the program's functions and collations, and the members' rules.
"""

import errno
import os
import sqlite3
from collections.abc import Callable, Generator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, BinaryIO, Protocol

from ...._errors import NotAccepted, OutcomeUnknown, Rejected, StoppedError
from ...backups import _replacing
from ...blocking import Host
from ...native import At
from ...state_machine import StateMachine
from .. import errors, rules
from ..connection import GuardedConnection
from ..full_text import quoted
from . import checks, original
from .checks import Unsuitable
from .schema import Schema

_OWN_COLUMNS = {"raft_mark": ["id", "bytes"], "raft_migrations": ["number", "script"]}
# The temporary host logs no commands, so its files can be small.
_LOG_BYTES = 1 << 20
# The indexes with a WHERE, an expression or a virtual column.
_COMPUTED_INDEXES = """
    SELECT DISTINCT list.name
    FROM copy.sqlite_master AS object, pragma_index_list(object.name, 'copy') AS list,
        pragma_index_xinfo(list.name, 'copy') AS part
    WHERE object.type = 'table' AND object.rootpage > 0 AND (list.partial OR part.cid = -2
        OR part.cid IN (SELECT cid FROM pragma_table_xinfo(object.name, 'copy') WHERE hidden = 2))
"""


class Database(Protocol):
    """What an import needs of `raftcore.sqlite.Database`, whose module imports this one."""

    migrations: Sequence[str]
    _raftcore_path: Path
    _raftcore_db: GuardedConnection

    @property
    def version_in_force(self) -> int: ...
    def persisted(self) -> bytes | None: ...
    def save_to(self, file: BinaryIO) -> None: ...
    def close(self) -> None: ...
    def _raftcore_load(self, replacement: Path) -> None: ...
    def _raftcore_migrate(self, version: int) -> None: ...


def run(source: Path, create: Callable[[Path], Database], backup: Path, group: int) -> None:
    """Implement `import_file`."""
    source = source.resolve(strict=True)
    backup = backup.parent.resolve(strict=True) / backup.name
    if not source.is_file():
        raise ValueError(f"cannot import {source}: it is not a file")
    if os.path.lexists(backup):
        raise FileExistsError(errno.EEXIST, "the backup must be a new file", str(backup))
    # The system's temporary folder may be in memory.
    with (
        _explaining(source, backup),
        _replacing(backup) as output,
        TemporaryDirectory(prefix="raftcore-import-", dir=backup.parent) as folder,
        closing(create(Path(folder, "member"))) as machine,
    ):
        # The next steps replace the contents of the instance's file.
        if not machine._raftcore_path.is_relative_to(folder):
            raise TypeError("argument 'database' must open the path that it is called with")
        copy = Path(folder, "copy")
        original.copy(source, copy)
        _load(machine, copy)
        _write_backup(machine, Path(folder, "log"), group, output)
        _try_later_migrations(machine)


@contextmanager
def _explaining(source: Path, backup: Path) -> Generator[None]:
    """Raise ValueError if the file is at fault, and OSError if this machine is."""
    failed = f"cannot import {source}"
    cure = f"check the disks, and that {backup.parent} has room for four copies of the file"
    try:
        yield
    except Unsuitable as error:
        raise ValueError(f"{failed}: {error}") from error.__cause__
    except sqlite3.Error as error:
        if errors.code(error) == sqlite3.SQLITE_CORRUPT:
            raise ValueError(f"{failed}: {checks.damaged(error)}") from error
        if errors.is_fault_of_machine(error):
            raise OSError(f"{failed}: {error}: {cure}") from error
        raise ValueError(f"{failed}: {error}") from error
    except ValueError as error:  # A migration reports the errors of the disk in this way too.
        if error.__cause__ and errors.is_fault_of_machine(error.__cause__):
            raise OSError(f"{failed}: {error}: {cure}") from error
        if error.__cause__ and (special := checks.special_cure(error.__cause__)):
            finding = getattr(error, "_raftcore_finding", error)
            raise ValueError(f"{failed}: {finding}; {special}") from error
        raise
    except (NotAccepted, OutcomeUnknown, StoppedError) as error:
        raise OSError(f"{failed}: {error}: {cure}") from error


def _load(machine: Database, copy: Path) -> None:
    """Check the copy, make it the machine's committed state, and delete it."""
    db = machine._raftcore_db
    machine.persisted()  # This runs the first migration.
    with closing(sqlite3.connect(copy, isolation_level=None)) as file:
        file.execute("PRAGMA journal_mode = OFF")
        objects = file.execute(checks.OBJECTS).fetchall()
        exported_version = _exported_version(file, len(machine.migrations))
        if exported_version is None:
            _record_first_migration(file, db)
        file.execute("DROP TABLE IF EXISTS raft_mark")

    machine._raftcore_migrate(exported_version or 1)
    is_export = exported_version is not None
    expected = Schema(db, with_views=not is_export)
    db._replace_by(":memory:")
    checks.check_definitions(db, objects)
    with _interruptible(db):
        _check_and_convert_pages(db, copy)
    machine._raftcore_load(copy)
    copy.unlink()

    found = Schema(db, with_views=not is_export)
    found.check_has_columns(expected)
    # A group has already run on an export's schema, and its commands may have changed it.
    if not is_export:
        found.check_matches(expected)
        checks.check_triggers(db)
    with _interruptible(db):
        checks.check_foreign_keys(db)
        checks.check_full_text(db, is_export=is_export)
    db._commit(None)


@contextmanager
def _interruptible(db: GuardedConnection) -> Generator[None]:
    """Remove the authorizer, in which `sqlite3` would turn Ctrl-C into "not authorized"."""
    db.set_authorizer(None)
    try:
        yield
    finally:
        db.set_authorizer(db._authorize)


def _exported_version(file: sqlite3.Connection, supported: int) -> int | None:
    """Return the number of migrations that have run, or None if the file is no export."""
    columns: dict[str, list[str]] = {}
    for table, own in _OWN_COLUMNS.items():
        rows = file.execute("SELECT name FROM pragma_table_info(?)", (table,))
        columns[table] = [name for (name,) in rows]
        if columns[table] not in ([], own):
            raise Unsuitable(f"{rules.OWN_TABLES}: rename its table {table}")
    if not columns["raft_migrations"]:
        if columns["raft_mark"]:
            raise Unsuitable("it is an export without its table raft_migrations: export it again")
        return None
    rows = file.execute("SELECT number FROM raft_migrations WHERE number != 0 ORDER BY number")
    numbers = [number for (number,) in rows]
    version = len(numbers)
    if not numbers or numbers != list(range(1, version + 1)):
        raise Unsuitable("rows of its table raft_migrations are missing: export it again")
    if version > supported:
        raise Unsuitable(
            f"it has run {version} migrations, but the class has only {supported}: use the "
            "program that exported it, or a later one"
        )
    return version


def _record_first_migration(file: sqlite3.Connection, db: GuardedConnection) -> None:
    """Copy `raft_migrations` from `db`, which has just run that migration."""
    [(sql,)] = checks.texts(db, "SELECT sql FROM sqlite_master WHERE name = 'raft_migrations'")
    file.execute(sql)
    for number, script in db._query("SELECT number, script FROM raft_migrations"):
        file.execute("INSERT INTO raft_migrations VALUES (?, ?)", (number, script.decode()))


def _check_and_convert_pages(db: GuardedConnection, copy: Path) -> None:
    """Check the copy's integrity, and write it anew: without the remains of deleted rows, and with
    the page size of `db`, which a WAL cannot change."""
    db._abandon()
    db._query("ATTACH CAST(? AS TEXT) AS copy", os.fsencode(copy))
    # A violated CHECK is no damage: it may depend on the time.
    db._run("PRAGMA query_only = OFF", "PRAGMA ignore_check_constraints = ON")
    _rebuild_computed_indexes(db)
    for (verdict,) in checks.texts(db, "PRAGMA copy.integrity_check"):
        # Newer versions of SQLite include full-text indexes, which `check_full_text` judges.
        if verdict != "ok" and "inverted index" not in verdict:
            raise checks.damaged(verdict.splitlines()[-1])
    [(page_size,)] = db._query("PRAGMA main.page_size")
    converted = copy.with_name("converted")
    db._run(f"PRAGMA copy.page_size = {page_size}")
    # Without INTO, VACUUM renumbers rowids, to which a full-text index may refer.
    db._query("VACUUM copy INTO CAST(? AS TEXT)", os.fsencode(converted))
    db._run("DETACH copy", "PRAGMA ignore_check_constraints = OFF")
    converted.replace(copy)
    db._begin()


def _rebuild_computed_indexes(db: GuardedConnection) -> None:
    """Replace the keys that another version of SQLite, or of a function, may have computed. The
    check of integrity would call some of them damage, and overlook others."""
    for (name,) in checks.texts(db, _COMPUTED_INDEXES):
        try:
            db._query(f"REINDEX copy.{quoted(name)}")
        except sqlite3.IntegrityError as error:
            raise Unsuitable(
                f"its unique index {name} has duplicates with this version of SQLite and your "
                "functions: in a copy of the file, drop the index, delete them, and create it again"
            ) from error


class _Snapshot(StateMachine):
    """Gives a host the database's snapshot and version, but not its timers or later migrations."""

    def __init__(self, machine: Database) -> None:
        self._machine = machine

    def machine_version(self) -> int:
        return self._machine.version_in_force

    def freeze(self) -> Callable[[BinaryIO], None]:
        return self.save_to

    def save_to(self, file: BinaryIO) -> None:
        self._machine.save_to(file)

    def apply(self, command: Any, at: At) -> None:
        raise Rejected("an import takes no commands")

    def restore_from(self, file: BinaryIO) -> None:
        raise NotImplementedError


def _write_backup(machine: Database, folder: Path, id: int, output: BinaryIO) -> None:
    # Free the WAL's space, which is as large as the file.
    machine._raftcore_db._abandon()
    machine._raftcore_db._query("PRAGMA wal_checkpoint(TRUNCATE)")
    machine._raftcore_db._begin()
    with Host(
        folder,
        id=1,
        members={1: "127.0.0.1:0"},
        first_start="found",
        control=False,
        timeout=120,
        segment_bytes=_LOG_BYTES,
        reserve_bytes=_LOG_BYTES,
    ) as host:
        group = host.group(_Snapshot(machine), id=id)
        group.upgrade()
        group.backup(output)


def _try_later_migrations(machine: Database) -> None:
    try:
        machine._raftcore_migrate(len(machine.migrations))
    except ValueError as error:
        cause = error.__cause__ or error
        if errors.is_fault_of_machine(cause):
            raise
        done = machine.version_in_force
        cure = checks.special_cure(cause) or "correct that script, or a copy of the file"
        raise Unsuitable(
            f"it stands for the result of migration {done}, but migration {done + 1} fails on it "
            f"({cause}): {cure}"
        ) from cause
