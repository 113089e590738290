"""Checks that the release's log replays with its old verdicts, although the host's format 3 gives
its commands another meaning.

usage: host_sql_replay.py FOLDER_OF_THE_RELEASED_PACKAGE
"""

import math
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from host_sql_member import (
    CAUGHT,
    DEFAULT_RULES,
    FOREIGN_KEYS_OFF,
    GROUPS,
    SECOND_RULES,
    TOKEN,
    MembersTest,
    Row,
    note,
)

TABLES = ("note", "parent", "child", "checked", "sqlite_master")
FAMILY = [
    "CREATE TABLE parent (id INTEGER PRIMARY KEY)",
    "CREATE TABLE child (parent REFERENCES parent ON DELETE CASCADE)",
    "CREATE TABLE checked (x)",
    "INSERT INTO parent VALUES (1), (2)",
    "INSERT INTO child VALUES (1), (2)",
]
# The values of most pragmas can differ between members, so the notes have only their signs.
IN_BOTH_GROUPS = [
    FAMILY,
    [note("cache", "SELECT * FROM pragma_cache_size")],
    [note("pages", "SELECT page_count > 0 FROM pragma_page_count")],
    [note("version", "SELECT data_version > 0 FROM pragma_data_version")],
    ["ALTER TABLE checked ADD y CHECK (total_changes() >= 0)", "INSERT INTO checked VALUES (1, 2)"],
    ["INSERT OR ROLLBACK INTO parent VALUES (3)"],
    [f"SELECT sqlite_version() {CAUGHT}", note("after a refused function")],
    [f"PRAGMA user_version = 1 {CAUGHT}", note("after a refused pragma")],
    [f"COMMIT {CAUGHT}", note("after a refused commit")],
    [f"SELECT ?, ? {CAUGHT}", note("after bad arguments")],
]
ACCEPTED = {
    DEFAULT_RULES: [
        *IN_BOTH_GROUPS,
        [FOREIGN_KEYS_OFF, "DELETE FROM parent WHERE id = 1", note("without keys")],
        [f"SELECT random() {CAUGHT}", note("after a refused random value")],
    ],
    SECOND_RULES: [
        *IN_BOTH_GROUPS,
        [f"{FOREIGN_KEYS_OFF} {CAUGHT}", "DELETE FROM parent WHERE id = 1", note("without keys")],
        [note("token", TOKEN), note("number", "random()"), note("time", "datetime('now')")],
    ],
}
"""The commands of each group that the release accepts."""


class Replay(MembersTest):
    def rows(self, id: int) -> dict[tuple[int, str], list[Row]]:
        return {
            (group, table): self.ask(id, "select", group, f"SELECT * FROM {table}")
            for group in GROUPS
            for table in TABLES
        }

    def assert_has_replayed(self, id: int, written: dict[tuple[int, str], list[Row]]) -> None:
        self.assertEqual(self.rows(id), written)
        for group, commands in ACCEPTED.items():
            self.assertGreaterEqual(self.ask(id, "applied", group), len(commands), f"host {id}")

    def test_released_log_gives_the_same_rows(self) -> None:
        self.maxDiff = None
        # A check after a start would commit, and leave nothing to replay.
        self.options = {"verify_interval": math.inf}
        self.start(1, 2, 3, is_released=True)
        for group in GROUPS:
            self.propose(3, group, note("first"))
        self.assert_no_member_differs(1)  # Each file now has a commit, at which a replay begins.
        self.cluster.kill(3)
        for group, commands in ACCEPTED.items():
            for command in commands:
                self.assertIsInstance(self.propose(1, group, *command), list, command)
        written = self.rows(2)

        # Host 1 has its files, host 2 rebuilds them, and host 3 has yet to receive the commands.
        self.cluster.kill(1)
        self.delete_sqlite_files(2)
        self.start(1, 2, 3)
        for id in (1, 2, 3):
            self.assert_has_replayed(id, written)

        # Now the log also has the entry that raises the format.
        self.wait_for_new_rules(1)
        self.delete_sqlite_files(1)
        self.start(1, 2)
        self.assert_has_replayed(1, written)
        self.assertEqual(self.rows(2), written)

        self.start(4)
        for group in GROUPS:
            self.ask(1, "call", group, "add_member", 4, self.addresses[4])
            self.ask(1, "call", group, "wait_until_voter", 4)
        self.assert_has_replayed(4, written)

        # The old CHECK, which format 3 would refuse, hinders no later command.
        for group in GROUPS:
            later = ("CREATE TABLE other (x)", "INSERT INTO checked VALUES (3, 4)")
            self.assertEqual(self.propose(4, group, *later), [])
        self.assert_no_member_differs(4)


if __name__ == "__main__":
    MembersTest.released = str(Path(sys.argv.pop(1)).resolve())
    unittest.main()
