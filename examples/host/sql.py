"""Replicated SQLite. Start `sql.py ID ADDRESS...` once for each address.

Each line of standard input is one SQL statement, and is answered with the resulting rows. All
members must have the same version of SQLite. In a statement that writes, `now()` is the group's
time in seconds since 1970. Do not use the largest rowid, 2**63 - 1: SQLite then picks random
rowids, and the members diverge.
"""

import argparse
import re
import shutil
import sqlite3
import sys
import tempfile
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, BinaryIO

import raftcore

Rows = list[tuple[Any, ...]]

# These functions can return different results on different members.
UNREPEATABLE = """random randomblob changes total_changes last_insert_rowid date time datetime
    julianday unixepoch strftime timediff current_date current_time current_timestamp"""
READS = {
    sqlite3.SQLITE_SELECT,
    sqlite3.SQLITE_READ,
    sqlite3.SQLITE_FUNCTION,
    sqlite3.SQLITE_RECURSIVE,
}
# These SQL actions are forbidden because they change the state of the SQLite connection, which is
# not replicated.
FORBIDDEN = {
    sqlite3.SQLITE_TRANSACTION,
    sqlite3.SQLITE_SAVEPOINT,
    sqlite3.SQLITE_ATTACH,
    sqlite3.SQLITE_PRAGMA,
}
# These errors are the statement's fault. Any other, such as a full disk, stops this member.
BAD_STATEMENT = {
    sqlite3.SQLITE_ERROR,
    sqlite3.SQLITE_AUTH,
    sqlite3.SQLITE_CONSTRAINT,
    sqlite3.SQLITE_MISMATCH,
    sqlite3.SQLITE_TOOBIG,
}


def refuse(*arguments: object) -> None:
    raise ValueError


def connect(path: Path) -> sqlite3.Connection:
    # Turn off the thread check: the host calls the state machine from several threads, but only one
    # method at a time.
    return sqlite3.connect(path, isolation_level=None, check_same_thread=False)


class Database(raftcore.StateMachine):
    """A SQLite state machine. It applies commands in an open transaction that `persist` commits."""

    def __init__(self, path: Path) -> None:
        self.path, self.time = path, 0.0
        self.db = connect(path)
        self.db.executescript("""
            PRAGMA journal_mode = WAL;
            PRAGMA synchronous = FULL;
            CREATE TABLE IF NOT EXISTS raft_mark (id INTEGER PRIMARY KEY, bytes BLOB);
            BEGIN;
        """)
        self.db.create_function("now", 0, lambda: self.time)
        for name in UNREPEATABLE.split():
            self.db.create_function(name, -1, refuse)

    def run(self, sql: str, *, may_write: bool = False) -> Rows:
        """Run a client's SQL statement. Raises Rejected if the statement is invalid."""

        def authorize(action: int, *names: str | None) -> int:
            is_temporary = action == sqlite3.SQLITE_INSERT and names[2] == "temp"
            is_private = is_temporary or "raft_mark" in names
            is_allowed = action not in FORBIDDEN if may_write else action in READS
            return sqlite3.SQLITE_OK if is_allowed and not is_private else sqlite3.SQLITE_DENY

        self.db.set_authorizer(authorize)
        try:
            return self.db.execute(sql).fetchall()
        except sqlite3.Error as error:
            # Errors raised by Python's sqlite3 module itself, such as two statements in one line,
            # have no SQLite error code.
            if getattr(error, "sqlite_errorcode", sqlite3.SQLITE_ERROR) & 0xFF in BAD_STATEMENT:
                raise raftcore.Rejected(str(error)) from None
            raise
        finally:
            self.db.set_authorizer(None)

    def apply(self, command: str, at: raftcore.At) -> Rows:
        if re.search(r"\brollback\b", command, re.IGNORECASE):
            raise raftcore.Rejected("ROLLBACK and ON CONFLICT ROLLBACK would undo earlier commands")
        self.time = at.time
        self.db.execute("SAVEPOINT command")
        try:
            rows = self.run(command, may_write=True)
        except raftcore.Rejected:
            self.db.execute("ROLLBACK TO command")
            self.db.execute("RELEASE command")
            raise
        self.db.execute("RELEASE command")
        return rows

    def persist(self, mark: bytes) -> bool:
        self.db.execute("REPLACE INTO raft_mark VALUES (1, ?)", (mark,))
        self.db.execute("COMMIT")
        self.db.execute("BEGIN")
        return True

    def persisted(self) -> bytes | None:
        row = self.db.execute("SELECT bytes FROM raft_mark").fetchone()
        return row[0] if row else None

    def freeze(self) -> Callable[[BinaryIO], None]:
        # The host has just called `persist`, which committed the transaction. Start a read
        # transaction on a second connection: it keeps seeing this committed state while later
        # commands are applied.
        reader = connect(self.path)
        reader.execute("BEGIN")
        reader.execute("SELECT count(*) FROM raft_mark").fetchall()

        def write(file: BinaryIO) -> None:
            with closing(reader), tempfile.TemporaryDirectory() as folder:
                with closing(connect(path := Path(folder, "copy"))) as copy:
                    reader.backup(copy)
                    # The table raft_mark records how far this member has applied, so it does not
                    # belong in a snapshot.
                    copy.execute("DELETE FROM raft_mark")
                with path.open("rb") as pages:
                    shutil.copyfileobj(pages, file)

        return write

    def save_to(self, file: BinaryIO) -> None:
        self.freeze()(file)

    def restore_from(self, file: BinaryIO) -> None:
        # The table raft_mark records how far this member has applied. Snapshots leave that table
        # empty, so `persisted` returns None until the next `persist`. A crash in between is
        # harmless: the host finds no applied position and restores the snapshot again.
        with tempfile.TemporaryDirectory() as folder:
            with (path := Path(folder, "copy")).open("wb") as pages:
                shutil.copyfileobj(file, pages)
            self.db.execute("ROLLBACK")
            with closing(connect(path)) as copy:
                copy.backup(self.db)
            self.db.execute("BEGIN")


def answer(group: raftcore.Group[Database], sql: str) -> Rows:
    if sql.lower().startswith("select"):
        return group.read(lambda database: database.run(sql))
    return group.propose(sql)


def main(id: int, addresses: list[str], snapshot_entries: int | None) -> None:
    folder, members = Path(f"sql-{id}"), dict(enumerate(addresses, 1))
    folder.mkdir(exist_ok=True)
    database = Database(folder / "data.sqlite")
    host = raftcore.Host(
        folder / "log",
        id=id,
        members=members,
        persist_interval=1,
        snapshot_entries=snapshot_entries,
    )
    with closing(database.db), host:
        group = host.group(database)
        for sql in filter(None, map(str.strip, sys.stdin)):
            try:
                print(answer(group, sql), flush=True)
            except raftcore.RaftError as error:
                print(f"{type(error).__name__}: {error}", flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("id", type=int)
    parser.add_argument("addresses", nargs="+")
    parser.add_argument("--snapshot-entries", type=int)
    with suppress(KeyboardInterrupt):
        main(**vars(parser.parse_args()))
