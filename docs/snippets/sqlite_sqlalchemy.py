"""Runs the statements of SQLAlchemy Core on a replicated database."""

import sqlite3

import sqlalchemy as sa
from sqlalchemy.dialects import sqlite

import raftcore
from raftcore.sqlite import Database


# ANCHOR: core
def execute(db: sqlite3.Connection, statement: sa.ClauseElement) -> sqlite3.Cursor:
    compiled = statement.compile(dialect=sqlite.dialect())
    assert isinstance(compiled, sa.sql.compiler.SQLCompiler)
    if unset := [column.key for column in (*compiled.insert_prefetch, *compiled.update_prefetch)]:
        raise TypeError(f"only an engine fills in {unset}: pass values, or use server_default")
    # Each value of an IN gets its own placeholder.
    expanded = compiled.construct_expanded_state(escape_names=False)
    return db.execute(expanded.statement, expanded.positional_parameters)


class Stock(Database):
    migrations = ("CREATE TABLE stock (item TEXT PRIMARY KEY, amount INTEGER)",)
    table = sa.table("stock", sa.column("item"), sa.column("amount"))

    def apply(self, command: tuple[str, int], at: raftcore.At) -> None:
        item, amount = command
        execute(self.db, sa.insert(self.table).values(item=item, amount=amount))

    def amounts(self, items: list[str]) -> dict[str, int]:
        return dict(execute(self.db, sa.select(self.table).where(self.table.c.item.in_(items))))
        # ANCHOR_END: core


members = {1: "127.0.0.1:0"}
with Stock("stock.sqlite") as machine, raftcore.Host("log", id=1, members=members) as host:
    group = host.group(machine)
    for command in [("tea", 5), ("rice", 2), ("salt", 1)]:
        group.propose(command)
    assert group.read(lambda it: it.amounts(["tea", "salt"])) == {"tea": 5, "salt": 1}
