"""Rolls out a change of `apply` without a version, and follows both cures of "Correct a mistake" on
the guide's page about SQLite. Each test must keep every acknowledged row."""

import shutil
import sqlite3
from contextlib import closing
from functools import partial
from pathlib import Path

import differing
from differing import HOSTS
from processes import wait_until

BUG = "short"


class Sqlite(differing.Orders):
    program = differing.Sqlite.program

    def rows_in(self, folder: Path) -> dict[str, str]:
        with closing(sqlite3.connect(folder / "orders.sqlite")) as db:
            return dict(db.execute("SELECT * FROM orders"))

    def acknowledge_long_keys(self) -> None:
        """No member commits these rows, so each replays them after a kill."""
        self.start(*HOSTS, NO_CHECKS="1")
        self.order(at=1, count=20)
        for host in HOSTS:
            self.assertEqual(self.state(host), self.acknowledged)

    def stop_and_copy(self) -> None:
        """Step 1."""
        self.assertEqual(self.cluster.stop(*HOSTS), [0, 0, 0])
        for host in HOSTS:
            shutil.copytree(self.disk(host), self.folder / f"copy-{host}")

    def move_files_aside(self) -> None:
        for host in HOSTS:
            for file in list(self.disk(host).glob("orders.sqlite*")):
                file.rename(file.with_name(f"aside-{file.name}"))

    def rebuild(self) -> None:
        """Step 2."""
        self.move_files_aside()
        self.start(*HOSTS)

    def test_rows_that_all_members_lost_unnoticed_return_with_a_rebuild(self) -> None:
        self.acknowledge_long_keys()
        self.cluster.kill(*HOSTS)
        self.start(*HOSTS, bug=BUG)
        # The default check commits the faulty replay, and the members agree.
        for host in HOSTS:
            wait_until("the commit", partial(self.rows_in, self.disk(host)))
            self.assertEqual(len(self.state(host)), 10)
        self.assertEqual(self.verify()["differing"], [])
        self.stop_and_copy()
        self.rebuild()
        self.expect_cure()

    def test_rows_that_a_rebuild_displaces_or_rejects_are_written_back_from_a_copy(self) -> None:
        self.acknowledge_long_keys()
        self.cluster.kill(*HOSTS)
        self.start(*HOSTS, bug=BUG)
        self.assertEqual(self.cluster[1].call("claim tea too-long"), "too long")
        self.acknowledged["tea"] = self.cluster[1].call("claim tea ann")
        self.acknowledged["rice"] = self.cluster[1].call("newer rice bob")
        self.stop_and_copy()
        self.rebuild()

        # Step 4.
        rebuilt, copy = self.state(1), self.rows_in(self.folder / "copy-1")
        missing = dict(copy.items() - rebuilt.items())
        self.assertEqual((rebuilt["tea"], missing), ("too-long", {"tea": "ann", "rice": "bob"}))
        self.cluster[1].call("delete tea")
        for key, id in missing.items():
            self.assertEqual(self.cluster[1].call(f"claim {key} {id}"), id)
        self.expect_cure()

    def test_a_command_at_which_a_rebuild_stops_is_skipped_and_its_row_written_back(self) -> None:
        self.acknowledge_long_keys()
        self.cluster.kill(*HOSTS)
        self.start(*HOSTS, bug=BUG)
        self.acknowledged["rice"] = self.cluster[1].call("newest rice bob")
        self.stop_and_copy()
        self.move_files_aside()
        for host in HOSTS:
            self.launch(host)
        for host in HOSTS:
            wait_until("the stop", partial(self.has_stopped, host))
        self.tool("log", "skip", self.data(1), 21, "--yes")
        self.cluster.stop(*HOSTS)
        self.start(*HOSTS)
        self.cluster[1].call(f"set rice {self.rows_in(self.folder / 'copy-1')['rice']}")
        self.expect_cure()

    def has_stopped(self, host: int) -> bool:
        return "unknown verb" in self.execute("raftcore", "status", self.data(host)).stdout

    def test_members_that_differ_without_a_faulty_replay_are_restored(self) -> None:
        self.acknowledge_long_keys()
        self.roll(3, bug=BUG)
        self.order(at=1)
        self.expect_advice([3])
        self.stop_and_copy()
        self.launch(3, bug=BUG)
        self.start(1, 2)
        self.tool("ready", self.data(3), "--wait")
        self.back_up(*HOSTS)
        self.restore(right=1)
        self.expect_cure()

    def test_a_member_whose_snapshot_has_the_faulty_replay_is_restored(self) -> None:
        self.acknowledge_long_keys()
        self.cluster.kill(3)
        self.start(3, bug=BUG)
        self.assertEqual(len(self.state(3)), 10)
        self.tool("snapshot", self.data(3))
        self.stop_and_copy()
        self.rebuild()
        self.expect_advice([3])
        self.back_up(*HOSTS)
        self.restore(right=1)
        self.expect_cure()
