"""Runs the statements of SQLAlchemy Core on a replicated database."""

import sqlite3
from contextlib import closing

import sqlalchemy as sa
from sqlalchemy.dialects import sqlite

import raftcore
from raftcore.sqlite import Database


# ANCHOR: core
def execute(db: sqlite3.Connection, statement: sa.ClauseElement) -> sqlite3.Cursor:
    compiled = statement.compile(dialect=sqlite.dialect())
    assert isinstance(compiled, sa.sql.compiler.SQLCompiler)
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

# Without an engine, only the database's own defaults work, and types convert nothing.
event = sa.Table(
    "event",
    sa.MetaData(),
    sa.Column("lost", sa.Integer, default=1, onupdate=2),
    sa.Column("made", sa.DateTime, server_default="2000-01-01"),
)
with closing(sqlite3.connect(":memory:")) as plain:
    plain.execute(str(sa.schema.CreateTable(event).compile(dialect=sqlite.dialect())))
    execute(plain, sa.insert(event).values(made="2001-01-01"))
    assert execute(plain, sa.select(event)).fetchall() == [(None, "2001-01-01")]
