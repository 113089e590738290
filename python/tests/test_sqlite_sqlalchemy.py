"""Tests the guide's `execute` for SQLAlchemy, which has no engine to fill in defaults."""

import sqlite3
from contextlib import closing
from functools import partial

import pytest
import sqlalchemy as sa
from sqlalchemy.dialects import sqlite
from test_examples_in_kit import ROOT, definitions_of

EVENT = sa.Table(
    "event",
    sa.MetaData(),
    sa.Column("id", sa.Integer, primary_key=True),
    sa.Column("step", sa.Integer, default=1, onupdate=lambda: 2),
    sa.Column("size", sa.Integer, default=sa.func.abs(-3)),
    sa.Column("made", sa.DateTime, server_default="2000-01-01"),
)


@pytest.fixture
def execute(monkeypatch):
    guide = definitions_of(ROOT / "docs/snippets/sqlite_sqlalchemy.py", monkeypatch)
    with closing(sqlite3.connect(":memory:")) as db:
        db.execute(str(sa.schema.CreateTable(EVENT).compile(dialect=sqlite.dialect())))
        yield partial(guide.execute, db)


@pytest.mark.parametrize(
    "statement",
    [
        sa.insert(EVENT).values(id=1),
        sa.insert(EVENT).values([{"id": 1, "step": 5}, {"id": 2}]),
        sa.insert(EVENT).from_select(["id"], sa.select(sa.literal(1))),
        sa.update(EVENT).values(size=1),
    ],
)
def test_a_default_in_python_is_refused(execute, statement):
    with pytest.raises(TypeError, match=r"step.*: pass values"):
        execute(statement)


def test_passed_values_and_defaults_in_sql_are_written_unconverted(execute):
    execute(sa.insert(EVENT).values(step=5))
    execute(sa.update(EVENT).values(step=6))
    assert execute(sa.select(EVENT)).fetchall() == [(1, 6, 3, "2000-01-01")]
