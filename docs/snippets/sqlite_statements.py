"""A replicated database whose commands are lists of SQL statements with their parameters."""

# ANCHOR: statements
import re
import sqlite3
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import raftcore
from raftcore.sqlite import Database

Command = list[tuple[str, Any]]


class Statements(Database):
    migrations = (
        "PRAGMA raftcore_rules = 2; CREATE TABLE stock (item TEXT UNIQUE, count INT);",
        """CREATE TRIGGER enough BEFORE UPDATE ON stock WHEN new.count < 0
        BEGIN SELECT RAISE(ABORT, 'not enough in stock'); END;""",
    )
    # These errors depend on a member's functions, extensions or version of Python.
    may_differ = re.compile(
        "(no such|unknown) (function|collation|module|tokenizer)|arguments to function|user-defined"
        "|(tokenizer|vtable) constructor|unrecognized option|no query solution|named parameter"
    )
    # After these errors of a read, another attempt or another member can succeed.
    retryable = re.compile("IOERR|FULL|CANTOPEN|CORRUPT|NOTADB|BUSY|LOCKED|PROTOCOL|INTERRUPT")

    def apply(self, command: Command, at: raftcore.At) -> list[list[Any]]:
        try:
            return [self.db.execute(sql, parameters).fetchall() for sql, parameters in command]
        except (sqlite3.Error, TypeError, ValueError) as error:
            if self.may_differ.search(str(error)):
                raise
            # After an error of the disk, the memory or a lock, raftcore still stops the member.
            raise raftcore.Rejected(str(error)) from error

    def check(self, command: Command) -> None:
        with self._blaming_the_caller():
            for sql, parameters in command:
                self.db.execute(f"EXPLAIN {sql}", parameters).close()

    def select(self, sql: str, parameters: Any = ()) -> list[Any]:
        end = time.monotonic() + 0.2
        self.db.set_progress_handler(lambda: time.monotonic() > end, 10_000)
        try:
            with self._blaming_the_caller():
                return self.db.execute(sql, parameters).fetchall()
        finally:
            self.db.set_progress_handler(None, 0)

    @contextmanager
    def _blaming_the_caller(self) -> Iterator[None]:
        try:
            yield
        except (sqlite3.Error, TypeError, ValueError, OverflowError) as error:
            name = getattr(error, "sqlite_errorname", "")
            # Without a transaction, this member needs a restart.
            if self.retryable.search(name) or not self.db.in_transaction:
                raise
            raise raftcore.UsageError(str(error)) from error


def run(
    group: raftcore.Group[Statements], statements: Command, request_id: str | None = None
) -> list[list[Any]]:
    group.read(lambda it: it.check(statements))
    if request_id is None:
        return group.propose(statements)
    return group.propose_once(request_id, statements)


def add(group: raftcore.Group[Statements], item: str, count: int) -> None:
    insert = "INSERT OR IGNORE INTO stock VALUES (?, 0)"
    update = "UPDATE stock SET count = count + ? WHERE item = ?"
    run(group, [(insert, [item]), (update, [count, item])])
    # ANCHOR_END: statements


# ANCHOR: main
with (
    Statements("stock.sqlite") as machine,
    raftcore.Host("log", id=1, members={1: "127.0.0.1:0"}, persist_interval=1) as host,
):
    group = host.group(machine)
    group.upgrade()  # Runs the second migration. Fails until all members have it.
    add(group, "tea", 5)
    try:
        add(group, "rice", -2)
    except raftcore.Rejected as error:
        print(error)  # not enough in stock
    print(group.read(lambda it: it.select("SELECT * FROM stock")))  # [('tea', 5)]
    # ANCHOR_END: main
