"""A replicated SQLite database: subclass `Database`, and write the schema and `apply`."""

from __future__ import annotations

import hashlib
import shutil
import sqlite3
from collections.abc import Callable, Generator, Sequence
from contextlib import closing, contextmanager
from os import PathLike
from pathlib import Path
from typing import Any, BinaryIO, Self

from ._errors import Rejected, UsageError
from ._host.native import At, _is_in_callback
from ._host.sqlite_guard import GuardedConnection, is_bad_value, is_fault_of_machine
from ._host.state_machine import StateMachine, log_warning

__all__ = ["Database"]

_MISSING = ("no such table", "no such column", "table ")
_ADDED_BY_SUBCLASS = ("no such function", "no such collation", "no such module")


class Database(StateMachine):
    """A state machine in the SQLite file `path`. Each member needs its own file.

    Set `migrations` to a list of SQL scripts. The first creates the schema; `Group.upgrade` runs
    the later ones, once and in order. Implement `apply` with the connection `db`.

    A command that raises Rejected or violates a constraint is rejected, and leaves no change. Any
    other exception stops this member. Only commands and `on_deadline` can write, and they cannot
    commit. Close the database after its host, with `close` or a `with` statement.
    """

    migrations: Sequence[str]

    _raftcore_is_sqlite = True

    def __init__(self, path: str | PathLike[str]) -> None:
        if isinstance(self.migrations, str) or not self.migrations:
            raise TypeError("migrations must be a list of one or more SQL scripts")
        if type(self).machine_version is not Database.machine_version:
            raise TypeError("remove machine_version: for a new version, append to migrations")
        if str(path) in ("", ":memory:"):
            raise ValueError("a Database needs a file: in a test, use a temporary folder")
        _try_out(self.migrations)
        self._raftcore_path = Path(path).absolute()
        self._raftcore_path.parent.mkdir(parents=True, exist_ok=True)
        _check_is_ours(self._raftcore_path)
        self._raftcore_db = GuardedConnection(self._raftcore_path)
        self._raftcore_version = 0
        self._raftcore_is_hosted = False

    @property
    def db(self) -> sqlite3.Connection:
        """The connection, for `__init__`, the state machine's methods and `Group.read`."""
        if self._raftcore_is_hosted and not _is_in_callback():
            raise UsageError("the host uses this connection in its own threads: call Group.read")
        return self._raftcore_db

    @property
    def version_in_force(self) -> int:
        """The number of migrations that have run."""
        return self._raftcore_version

    def close(self) -> None:
        """Close the connection."""
        self._raftcore_db.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *raised: object) -> None:
        self.close()

    def machine_version(self) -> int:
        """Return the number of migrations."""
        return len(self.migrations)

    def persisted(self) -> bytes | None:
        """Begin the transaction, and return the mark in the table `raft_mark`."""
        self._raftcore_is_hosted = _is_in_callback()
        db = self._raftcore_db
        try:
            db._begin()
        except sqlite3.OperationalError as error:
            raise OSError(
                f"{self._raftcore_path}: {error}; each member needs its own file"
            ) from error
        mark: bytes | None = db._query("SELECT max(bytes) FROM raft_mark")[0][0]
        # Without a mark the file is new, or its process ended during a restore or a migration.
        self._raftcore_load(None if mark else ":memory:")
        return mark

    def persist(self, mark: bytes) -> bool:
        """Commit, together with the mark."""
        self._raftcore_db._commit(mark)
        return True

    def freeze(self) -> Callable[[BinaryIO], None]:
        """Return a function that writes the committed state, as an SQLite file without the mark."""
        # `persist` has just committed. A read transaction keeps seeing that state.
        reader = sqlite3.connect(self._raftcore_path, check_same_thread=False)
        reader.execute("BEGIN")
        reader.execute("SELECT count(*) FROM raft_mark").fetchall()

        def write(file: BinaryIO) -> None:
            with closing(reader), _scratch_file(f"{self._raftcore_path}-saving") as path:
                with closing(sqlite3.connect(path, isolation_level=None)) as copy:
                    copy.execute("PRAGMA synchronous = OFF")
                    reader.backup(copy)
                    reader.close()
                    copy.execute("DELETE FROM raft_mark")
                with path.open("rb") as pages:
                    shutil.copyfileobj(pages, file)

        return write

    def save_to(self, file: BinaryIO) -> None:
        """Write what `freeze` would."""
        self.freeze()(file)

    def restore_from(self, file: BinaryIO) -> None:
        """Replace the database. Until `persist` adds a mark, a restart discards it."""
        with _scratch_file(f"{self._raftcore_path}-restoring") as path:
            with path.open("wb") as pages:
                shutil.copyfileobj(file, pages)
            self._raftcore_load(path)

    def state_digest(self) -> dict[str, str]:
        """Return a hash of the schema, and one of each table's rows."""
        schema = "SELECT type, name, sql FROM sqlite_master ORDER BY type, name"
        queries = {"sqlite_master": schema}
        # A virtual table has no root page. It keeps its rows in ordinary tables.
        tables = "SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0"
        names = {name.decode() for (name,) in self._raftcore_db._query(tables)}
        for table in names - {"raft_mark"}:
            queries[table] = 'SELECT * FROM "{}" NOT INDEXED'.format(table.replace('"', '""'))
        digests: dict[str, str] = {}
        for name, query in sorted(queries.items()):
            digest = hashlib.sha256()
            with self._raftcore_db._rows(query) as rows:
                for row in rows:
                    digest.update(repr(row).encode())
            digests[name] = digest.hexdigest()[:32]
        return digests

    def _raftcore_apply(self, command: Any, at: At) -> Any:
        with self._raftcore_db._change():
            try:
                return self.apply(command, at)
            except Rejected as rejection:
                if is_fault_of_machine(rejection.__context__):
                    raise RuntimeError(f"SQLite failed: {rejection.__context__}") from rejection
                raise
            except Exception as error:
                if is_bad_value(error):
                    raise Rejected(str(error)) from error
                if self.version_in_force < len(self.migrations) and str(error).startswith(_MISSING):
                    hint = (
                        f"until `upgrade`, only {self.version_in_force} of the migrations have run"
                    )
                    raise RuntimeError(f"{error}: {hint}") from error
                raise

    def _raftcore_on_deadline(self, at: At) -> None:
        with self._raftcore_db._change():
            self.on_deadline(at)

    def _raftcore_on_version(self, version: int) -> None:
        self._raftcore_migrate(version)
        self.on_version(version)

    def _raftcore_before_restore(self, version: int) -> None:
        """Do not migrate a state that is about to be replaced: old rows could make that fail."""

    def _raftcore_migrate(self, version: int) -> None:
        for number in range(self._raftcore_version + 1, version + 1):
            _run_migration(self._raftcore_db, number, self.migrations[number - 1])
            self._raftcore_version = number

    def _raftcore_load(self, replacement: Path | str | None) -> None:
        """Take over the stored state, or that of another SQLite file."""
        db = self._raftcore_db
        if replacement:
            db._abandon()
            with closing(sqlite3.connect(replacement)) as source:
                source.backup(db)
            db._begin()
        done = db._query("SELECT number, script FROM raft_migrations ORDER BY number")
        for (number, script), own in zip(done, self.migrations, strict=False):
            if script.decode().split() != own.split():
                log_warning(
                    f"migration {number} was changed after it ran, so the members may diverge: "
                    "change it back, and append a script"
                )
        self._raftcore_version = len(done)
        self._raftcore_migrate(1)


@contextmanager
def _scratch_file(folder: str) -> Generator[Path]:
    """A path in a new folder. That is beside the database, because the system's temporary folder
    may be in memory. Its name is fixed, so kills leave at most one copy behind."""
    shutil.rmtree(folder, ignore_errors=True)
    Path(folder).mkdir()
    try:
        yield Path(folder, "copy")
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def _check_is_ours(path: Path) -> None:
    with closing(sqlite3.connect(path)) as db:
        names = db.execute("SELECT name FROM sqlite_master").fetchall()
    if names and ("raft_mark",) not in names:
        raise ValueError(
            f"{path} has data that is not replicated: use a new file, and load the data by commands"
        )


def _run_migration(db: GuardedConnection, number: int, script: str) -> None:
    try:
        db._migrate(number, script)
    except (sqlite3.Error, Rejected) as error:
        cure = "" if is_fault_of_machine(error) else "; correct that script, and restart"
        raise ValueError(f"migration {number} failed: {error}{cure}") from error


def _try_out(migrations: Sequence[str]) -> None:
    """Run the migrations on an empty database. In an upgrade, a mistake would stop all members."""
    with closing(GuardedConnection(":memory:")) as db:
        db._begin()
        try:
            for number, script in enumerate(migrations, 1):
                _run_migration(db, number, script)
        except ValueError as error:
            if not str(error.__cause__).startswith(_ADDED_BY_SUBCLASS):
                raise
