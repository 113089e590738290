"""Replicated SQLite. Start `sql.py ID ADDRESS...` once for each address.

Each line of standard input is one SQL statement, and is answered with the resulting rows. All
members must have the same version of SQLite. In a statement that writes, `datetime('now')` is the
group's time, and `now()` is that time in seconds since 1970. Do not use the largest rowid,
2**63 - 1: SQLite then picks random rowids, and the members diverge.
"""

import argparse
import re
import sqlite3
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any

import raftcore
from raftcore.sqlite import Database

Rows = list[tuple[Any, ...]]


class Sql(Database):
    """A database without a fixed schema, whose commands are the clients' statements."""

    migrations = ("", "PRAGMA raftcore_rules = 2;")

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        self.time = 0.0
        self.db.create_function("now", 0, lambda: self.time)

    def run(self, sql: str) -> Rows:
        try:
            return self.db.execute(sql).fetchall()
        except sqlite3.Error as error:
            # Reject a statement that SQLite cannot run. If the cause is a failing disk, raftcore
            # still stops this member.
            raise raftcore.Rejected(str(error)) from error

    def apply(self, command: str, at: raftcore.At) -> Rows:
        if re.search(r"\brollback\b", command, re.IGNORECASE):
            raise raftcore.Rejected("ROLLBACK and ON CONFLICT ROLLBACK would stop all members")
        self.time = at.time
        return self.run(command)


def answer(group: raftcore.Group[Sql], sql: str) -> Rows:
    if sql.lower().startswith("select"):
        return group.read(lambda database: database.run(sql))
    return group.propose(sql)


def main(id: int, addresses: list[str], snapshot_entries: int | None) -> None:
    folder, members = Path(f"sql-{id}"), dict(enumerate(addresses, 1))
    database = Sql(folder / "data.sqlite")
    host = raftcore.Host(
        folder / "log",
        id=id,
        members=members,
        persist_interval=1,
        verify_interval=60,
        snapshot_entries=snapshot_entries,
    )
    with database, host:
        group = host.group(database)
        if database.version_in_force < len(database.migrations):
            # This needs all members, so it succeeds on the last one that starts.
            with suppress(raftcore.NotAccepted, raftcore.OutcomeUnknown):
                group.upgrade()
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
