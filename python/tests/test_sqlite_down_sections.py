"""Tests scripts from goose, sql-migrate and dbmate, whose second section undoes the first."""

import sqlite3

import pytest
from sqlite_support import query, sql, started, with_scripts

TABLE = "CREATE TABLE t (n);"
UP = "ALTER TABLE t ADD note;\n"


@pytest.mark.parametrize(
    "marker",
    [
        "-- +goose Down",
        "    --+goose down \r",
        "-- +goose Down\n-- +goose StatementBegin",
        "-- +migrate Down notransaction",
        "-- migrate:down",
        "--migrate:down transaction:false",
    ],
)
def test_a_down_section_is_not_proposed_until_it_is_deleted(tmp_path, marker):
    with started(tmp_path, with_scripts(TABLE, "", f"{UP}{marker}\nDROP TABLE t;")) as group:
        group.propose(sql("INSERT INTO t VALUES (1)"))
        with pytest.raises(sqlite3.Error, match=r"migration 3 .* delete that section"):
            group.upgrade()
        assert group.status().machine_version == 1
    with started(tmp_path, with_scripts(TABLE, "", UP)) as group:
        assert group.upgrade() == 3
        assert query(group, "SELECT * FROM t") == [(1, None)]


@pytest.mark.parametrize(
    "script",
    [
        f"INSERT INTO t VALUES ('\n-- +goose Down\n'); {UP}",
        f"/*\n-- migrate:down\n*/ {UP}",
        f"-- +goose Up\n-- without its -- +goose Down\n-- migrate:downloads\n{UP}",
        f"-- migrate:up\n{UP}-- migrate:down\n-- nothing to undo\n",
    ],
)
def test_a_script_that_undoes_nothing_is_proposed(tmp_path, script):
    with started(tmp_path, with_scripts(TABLE, script)) as group:
        assert group.upgrade() == 2


def test_a_first_migration_runs_whole_and_prevents_no_upgrade(tmp_path):
    first = f"{TABLE}\n-- +goose Down\nINSERT INTO t VALUES (1);"
    with started(tmp_path, with_scripts(first, UP)) as group:
        assert group.upgrade() == 2
        assert query(group, "SELECT * FROM t") == [(1, None)]


def test_a_member_that_cannot_run_a_trial_still_refuses_the_section(tmp_path):
    with started(tmp_path, with_scripts(TABLE, "-- migrate:down\nDROP TABLE t;")) as group:
        group.propose(sql("ANALYZE t"))
        with pytest.raises(sqlite3.Error, match="delete that section"):
            group.upgrade()
