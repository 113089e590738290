"""A replicated database whose commands are lists of SQL statements with their parameters."""

import re
import sqlite3
from typing import Any

import raftcore
from raftcore.sqlite import Database


# ANCHOR: statements
class Statements(Database):
    migrations = ("PRAGMA raftcore_rules = 2; CREATE TABLE stock (item TEXT UNIQUE, count INT);",)
    # These errors depend on a member's functions, extensions or version of Python.
    may_differ = re.compile(
        "(no such|unknown) (function|collation|module|tokenizer)|arguments to function|user-defined"
        "|(tokenizer|vtable) constructor|unrecognized option|no query solution|named parameter"
    )

    def apply(self, command: list[tuple[str, Any]], at: raftcore.At) -> list[list[Any]]:
        try:
            return [self.db.execute(sql, parameters).fetchall() for sql, parameters in command]
        except (sqlite3.Error, TypeError, ValueError) as error:
            if self.may_differ.search(str(error)):
                raise
            # After an error of the disk, the memory or a lock, raftcore still stops the member.
            raise raftcore.Rejected(str(error)) from error


def add(group: raftcore.Group[Statements], item: str, count: int) -> None:
    insert = "INSERT OR IGNORE INTO stock VALUES (?, 0)"
    update = "UPDATE stock SET count = count + ? WHERE item = ?"
    group.propose([(insert, [item]), (update, [count, item])])
    # ANCHOR_END: statements


members = {1: "127.0.0.1:0"}
with Statements("stock.sqlite") as machine, raftcore.Host("log", id=1, members=members) as host:
    group = host.group(machine)
    add(group, "tea", 5)
    add(group, "tea", -2)
    assert group.propose([("SELECT * FROM stock", [])]) == [[("tea", 3)]]
