"""Checks that a database gets the host's format 3 once no member runs the release, and not before.

usage: host_sql_upgrade.py FOLDER_OF_THE_RELEASED_PACKAGE [TEST...]
"""

import hashlib
import sys
import unittest
from ast import literal_eval
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from host_sql_member import (
    DEFAULT_RULES,
    FOREIGN_KEYS_OFF,
    GROUPS,
    SECOND_RULES,
    TOKEN,
    MembersTest,
    Row,
    note,
)
from processes import wait_until

import raftcore

SNAPSHOT_ENTRIES = 20
NOTES = "SELECT * FROM note ORDER BY id"


def is_computable(row: Row) -> bool:
    """Whether a note has the token that follows from its command's position alone."""
    _, _, token, position = row
    return bytes.fromhex(token) == hashlib.shake_256(f"command {position} 1".encode()).digest(16)


class UpgradeTest(MembersTest):
    def assert_rules(self, id: int, *, are_new: bool) -> None:
        answer = self.propose(id, DEFAULT_RULES, FOREIGN_KEYS_OFF, note("without keys"))
        self.assertEqual(isinstance(answer, str), are_new, answer)
        [row] = self.propose(id, SECOND_RULES, note("token", TOKEN))
        self.assertEqual(is_computable(row), not are_new, row)

    def assert_rules_under_each_leader(self, *, are_new: bool) -> None:
        for id in self.cluster.running:
            self.ask(id, "lead")
            self.assert_rules(id, are_new=are_new)
        self.assert_no_member_differs(id)


class Rolling(UpgradeTest):
    """Every member writes all the time, and takes many snapshots."""

    def setUp(self) -> None:
        super().setUp()
        self.options = {"snapshot_entries": SNAPSHOT_ENTRIES, "persist_interval": 0.2}
        (self.cluster.folder / "answers").touch()

    def start(self, *ids: int, is_released: bool = False) -> None:
        super().start(*ids, is_released=is_released)
        for id in ids:
            self.ask(id, "keep_writing")

    def answers(self) -> list[tuple[int, str, Row | None]]:
        *lines, _unfinished = (self.cluster.folder / "answers").read_text().split("\n")
        return [literal_eval(line) for line in lines]

    def wait_for_writes(self, count: int = 10) -> None:
        before = len(self.answers())

        def has_written() -> bool:
            groups = [group for group, _, _ in self.answers()[before:]]
            return all(groups.count(group) >= count for group in GROUPS)

        wait_until("writes to each group", has_written)

    def assert_answers_hold(self) -> None:
        """Every member must have each acknowledged row once, and no rejected one."""
        answers = self.answers()
        for group in GROUPS:
            first, *later = (self.ask(id, "select", group, NOTES) for id in self.cluster.running)
            for rows in later:
                self.assertEqual(rows[: len(first)], first)
            stored: dict[str, list[Row]] = {}
            for row in first:
                stored.setdefault(row[1], []).append(row)
            for _, name, row in (it for it in answers if it[0] == group):
                self.assertEqual(stored.get(name), row and [row])

    def assert_tokens_change_at_one_row(self) -> None:
        are_computable = [is_computable(it) for it in self.ask(1, "select", SECOND_RULES, NOTES)]
        self.assertEqual(are_computable, sorted(are_computable, reverse=True))

    def test_upgrade_with_kills_loses_no_row(self) -> None:
        self.start(1, 2, 3, is_released=True)
        self.wait_for_writes()
        self.ask(1, "lead")
        for id in (1, 2):
            self.start(id)
            self.wait_for_writes()
        self.assert_rules_under_each_leader(are_new=False)

        # An absent member may come back with the release, so the old rules stay.
        self.cluster.kill(3)
        self.wait_for_writes()
        self.assert_rules(1, are_new=False)
        self.start(3, is_released=True)
        self.assert_rules(3, are_new=False)
        self.assertTrue(all(row for _, _, row in self.answers()), "a write was rejected")

        # The leader raises the format once host 3 has connected. The kills come around that time.
        self.ask(1, "lead")
        self.start(3)
        self.start(1)
        self.start(2)
        self.wait_for_new_rules(3)
        self.start(1, 2, 3)
        self.assert_rules(1, are_new=True)

        # Host 2 misses so much that it gets the seed of the tokens with a snapshot.
        self.delete_sqlite_files(2)
        self.wait_for_writes(4 * SNAPSHOT_ENTRIES)
        self.start(2)
        self.assert_rules_under_each_leader(are_new=True)
        self.assert_answers_hold()
        self.assert_tokens_change_at_one_row()
        self.assertNotIn("states differ", self.cluster.log())


class Founding(UpgradeTest):
    def test_group_beside_a_released_founder_has_format_2_until_its_upgrade(self) -> None:
        # Host 1 campaigns first in group 1, and host 2 in group 2. So each version founds a group.
        self.start(1, is_released=True)
        self.start(2, 3)
        # Request ids and `upgrade` need format 2.
        request = ("once", [note("once")])
        results = {group: self.ask(2, "propose", group, *request) for group in GROUPS}
        for group in GROUPS:
            self.assertEqual(self.ask(1, "propose", group, *request), results[group])
            self.assertEqual(self.ask(group, "call", group, "upgrade"), 2)
            self.assertEqual(self.propose(3, group, "INSERT INTO later VALUES (1)"), [])
        self.assert_rules_under_each_leader(are_new=False)

        self.start(1)
        self.wait_for_new_rules(2)
        self.assert_rules_under_each_leader(are_new=True)
        for group in GROUPS:
            self.assertEqual(self.ask(1, "propose", group, *request), results[group])


class Joining(UpgradeTest):
    def back_up(self) -> list[Row]:
        """Backs up the groups of a single host. Returns the rows with tokens."""
        self.founders = (4,)
        self.start(4)
        self.assert_rules(4, are_new=True)
        for group in GROUPS:
            self.ask(4, "call", group, "backup", f"{group}.backup")
        rows: list[Row] = self.ask(4, "select", SECOND_RULES, NOTES)
        self.cluster.kill(4)
        return rows

    def restore_beside_released_host_3(self) -> None:
        self.founders = (1, 2, 3)
        for group in GROUPS:
            backup, folder = self.cluster.folder / f"{group}.backup", self.cluster.folder / "data-1"
            raftcore.restore_backup(backup, folder, id=1, members=self.members())
        self.start(3, is_released=True)
        self.start(1, 2)

    def wait_until_voter(self, id: int) -> None:
        for group in GROUPS:
            self.ask(1, "call", group, "wait_until_voter", id)

    def assert_host_3_joins_only_after_its_upgrade(self, voters: list[int]) -> None:
        def has_warned() -> bool:
            lines = self.cluster.log(*voters).splitlines()
            return any("host 3 cannot join" in it and "upgrade" in it.lower() for it in lines)

        wait_until("the leader's warning", has_warned)
        self.assert_rules(1, are_new=True)
        for group in GROUPS:
            self.assertEqual(self.ask(1, "voters", group), voters)

        self.start(3)
        self.wait_until_voter(3)
        self.assert_rules(3, are_new=True)
        self.assert_no_member_differs(3)

    def test_added_released_host_joins_after_its_upgrade(self) -> None:
        self.founders = (1,)
        self.start(1)
        self.start(3, is_released=True)
        self.assert_rules(1, are_new=True)
        for group in GROUPS:
            self.ask(1, "call", group, "add_member", 3, self.addresses[3])
        self.assert_host_3_joins_only_after_its_upgrade(voters=[1])

    def test_released_host_joins_a_restored_group_after_its_upgrade(self) -> None:
        rows = self.back_up()
        self.restore_beside_released_host_3()
        self.wait_until_voter(2)
        self.assert_host_3_joins_only_after_its_upgrade(voters=[1, 2])
        self.assertEqual(self.ask(3, "select", SECOND_RULES, NOTES)[: len(rows)], rows)


if __name__ == "__main__":
    MembersTest.released = str(Path(sys.argv.pop(1)).resolve())
    unittest.main()
