"""A replicated SQLite database: subclass `Database`, and write the schema and `apply`."""

import logging
import shutil
import sqlite3
from collections.abc import Callable, Sequence
from contextlib import closing
from os import PathLike
from pathlib import Path
from typing import Any, BinaryIO, Self

from ._errors import Rejected, UsageError
from ._host.digest import encoded
from ._host.native import At, _is_in_callback
from ._host.sqlite import bad_values, damage, digests, files, migrations
from ._host.sqlite.connection import GuardedConnection
from ._host.sqlite.importing import steps
from ._host.sqlite.snapshots import Snapshots
from ._host.state_machine import StateMachine, overrides

__all__ = ["Database", "import_file"]

# A larger file is verified only with the option `verify_interval`, because of the CPU time.
_MAX_VERIFIED_BYTES = 32 << 20
_MISSING = ("no such table", "no such column", "table ")


class Database(StateMachine):
    """A state machine in the SQLite file `path`. Each member needs its own file.

    Set `migrations` to a list of SQL scripts. The first creates the schema; `Group.upgrade` runs
    the later ones, once and in order. Implement `apply` with the connection `db`. After a migration
    with the line `PRAGMA raftcore_rules = 2;`, writes can use the date and random functions.

    A command that raises Rejected, violates a constraint, gives SQLite a bad value or uses SQL that
    raftcore refuses is rejected, and leaves no change. Any other exception stops this member. Only
    commands and `on_deadline` can write, and they cannot commit. `on_version` cannot write: put its
    changes into the migration. Close the database after its host, with `close` or `with`.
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
        migrations.try_on_empty_database(self.migrations)
        self._raftcore_path = Path(path).absolute()
        files.create(self._raftcore_path)
        try:
            _check_is_ours(self._raftcore_path)
            self._raftcore_db = GuardedConnection(self._raftcore_path)
        except sqlite3.DatabaseError as error:
            damage.append_cure(error, self._raftcore_path)
            raise
        self._raftcore_reader_check = digests.ReaderCheck()
        self._raftcore_warnings = bad_values.BindingWarnings()
        self._raftcore_snapshots = Snapshots(self._raftcore_path)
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
        """Close the connection. If the host is running a statement on it, wait for that first."""
        self._raftcore_db._close()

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
        logging.getLogger("raftcore").info(
            "%s uses SQLite %s", self._raftcore_path, sqlite3.sqlite_version
        )
        try:
            db._begin()
        except sqlite3.OperationalError as error:
            raise OSError(
                f"{self._raftcore_path}: {error}; each member needs its own file"
            ) from error
        files.remove_scratch(self._raftcore_path)
        mark: bytes | None = db._query("SELECT max(bytes) FROM raft_mark")[0][0]
        if db._rebuild_flag.exists():
            mark = None
        # Without a mark the file is new, another connection has written to it, or its process ended
        # during a restore or a migration.
        self._raftcore_load(None if mark else ":memory:")
        db._rebuild_flag.unlink(missing_ok=True)
        return mark

    def persist(self, mark: bytes) -> bool:
        """Commit, together with the mark."""
        self._raftcore_db._commit(mark)
        return True

    def freeze(self) -> Callable[[BinaryIO], None]:
        """Return a function that writes the committed state, as an SQLite file without the mark."""
        return self._raftcore_snapshots.freeze()

    def save_to(self, file: BinaryIO) -> None:
        """Write what `freeze` would."""
        self.freeze()(file)

    def restore_from(self, file: BinaryIO) -> None:
        """Replace the database. Until `persist` adds a mark, a restart discards it."""
        with files.scratch(f"{self._raftcore_path}{files.RESTORING}") as path:
            with path.open("wb") as pages:
                shutil.copyfileobj(file, pages)
            self._raftcore_load(path)

    def state_digest(self) -> dict[str, str]:
        """Return a hash of the schema, and one of each table's rows."""
        return digests.of(self._raftcore_db)

    def _raftcore_freeze_digest(self) -> Callable[[], bytes] | None:
        """Return a function with which another thread computes the digest, or None if only
        `state_digest` can. `persist` has just committed."""
        if not self._raftcore_can_freeze_digest():
            return None
        compute, codec = digests.freeze(self._raftcore_db), self._raftcore_codec
        return lambda: encoded(compute(), codec)

    def _raftcore_flush_for_digest(self) -> bool:
        """Prepare `state_digest` without a commit. Return False if only `persist` can."""
        if self._raftcore_has_own_digest_or_commit():
            return False
        self._raftcore_db._check_transaction()  # Raises if a read has ended the transaction.
        return True

    def _raftcore_has_own_digest_or_commit(self) -> bool:
        """Whether the program's code may rely on `persist` and then `state_digest` being called."""
        return any(overrides(self, name, Database) for name in ("state_digest", "persist"))

    def _raftcore_can_freeze_digest(self) -> bool:
        if self._raftcore_has_own_digest_or_commit():
            return False
        return self._raftcore_reader_check.passes(self._raftcore_db)

    def _raftcore_verifies_by_default(self) -> bool:
        """Whether checks would delay no command, and be cheap. The transaction has just begun."""
        size = "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size"
        is_small: bool = self._raftcore_db._query(size)[0][0] < _MAX_VERIFIED_BYTES
        return is_small and self._raftcore_can_freeze_digest()

    def _raftcore_apply(self, command: Any, at: At) -> Any:
        db = self._raftcore_db
        with db._change(at, is_command=True):
            try:
                return self.apply(command, at)
            except Rejected as rejection:
                bad_values.mark_for_persist(rejection, rejection.__context__, db)
                raise
            except Exception as error:
                if (reason := db._rejection_reason(error)) is not None:
                    self._raftcore_warnings.note(error)
                    # In a variable, the rejection would form a cycle that keeps the file locked.
                    raise bad_values.mark_for_persist(Rejected(reason), error, db) from error
                if self.version_in_force < len(self.migrations) and str(error).startswith(_MISSING):
                    hint = (
                        f"until `upgrade`, only {self.version_in_force} of the migrations have run"
                    )
                    raise RuntimeError(f"{error}: {hint}") from error
                raise

    def _raftcore_use_seed(self, seed: bytes) -> None:
        """The group has reached format 3."""
        self._raftcore_db._functions.seed = seed
        logging.getLogger("raftcore").info("%s uses format 3", self._raftcore_path)

    def _raftcore_check_transaction(self) -> None:
        """Raise if a read has ended the transaction."""
        if not self._raftcore_db.in_transaction:
            self._raftcore_db._check_transaction()

    def _raftcore_on_deadline(self, at: At) -> None:
        with self._raftcore_db._change(at):
            self.on_deadline(at)

    def _raftcore_on_version(self, version: int) -> None:
        self._raftcore_migrate(version)
        self.on_version(version)

    def _raftcore_before_restore(self, version: int) -> None:
        """Do not migrate a state that is about to be replaced: old rows could make that fail."""

    def _raftcore_upgrade_trial(self) -> Callable[[Any], None] | None:
        return _try_upgrade if self._raftcore_version < len(self.migrations) else None

    def _raftcore_migrate(self, version: int) -> None:
        for number in range(self._raftcore_version + 1, version + 1):
            migrations.run(self._raftcore_db, number, self.migrations[number - 1])
            self._raftcore_version = number

    def _raftcore_load(self, replacement: Path | str | None) -> None:
        """Take over the stored state, or that of another SQLite file."""
        self._raftcore_version = migrations.load(self._raftcore_db, self.migrations, replacement)
        if replacement:
            self._raftcore_snapshots = Snapshots(self._raftcore_path)
        self._raftcore_migrate(1)


def import_file(
    source: str | PathLike[str],
    database: Callable[[Path], Database],
    backup: str | PathLike[str],
    *,
    group: int = 1,
) -> None:
    """Write the SQLite file `source` as the new file `backup`, for `restore_backup`.

    `database` is your subclass of Database, or a function that creates one for a given path. Its
    first migration must create the file's schema, and the file stands for that migration's result.
    An export of a Database keeps its version instead. `group` is the `id` of `Host.group`.

    `source` stays unchanged. The backup has all that was committed before the call, also in a WAL.
    The backup's folder needs room for four copies of the file during the call.

    Raises ValueError with the cause if members could not use the file, FileExistsError if `backup`
    exists, and OSError if a disk fails or is full. A call that fails leaves no backup.
    """
    if not callable(database):
        raise TypeError(
            "argument 'database' must be your subclass of Database, not an instance of "
            f"{type(database).__name__}"
        )
    steps.run(Path(source), database, Path(backup), group)


def _try_upgrade(database: Database) -> None:
    migrations.try_on_rows(database._raftcore_db, database.migrations, database._raftcore_version)


def _check_is_ours(path: Path) -> None:
    with closing(sqlite3.connect(path)) as db:
        names = db.execute("SELECT name FROM sqlite_master").fetchall()
    if names and ("raft_mark",) not in names:
        raise ValueError(
            f"{path} has data that is not replicated: use a new file, and load the data by "
            "commands or with raftcore.sqlite.import_file"
        )
