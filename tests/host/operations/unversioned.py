"""Rolls out a change of `apply` without a version, and follows "A changed `apply`" in the guide,
with the commands that the page gives. Each test must keep every acknowledged row."""

import shutil
import sqlite3
import time
from contextlib import closing
from functools import partial

import differing
from differing import ADDRESSES, HOSTS, PAGE, from_guide
from processes import wait_until

BUG = "short"
STEPS = PAGE.partition("## A changed `apply`")[2].partition("\n#")[0]
# A record gets its own sync after an election timeout.
RECORD_SECONDS = 2


class Sqlite(differing.Orders):
    program = differing.Sqlite.program

    def acknowledge_long_keys(self) -> None:
        """No member commits these rows, so each replays them after a kill. The new program accepts
        ten of them, and the last commands, whose record the kill may lose."""
        self.start(*HOSTS, NO_CHECKS="1")
        self.order(at=1, count=20)
        for host in HOSTS:
            self.assertEqual(self.state(host), self.acknowledged)
        for key in ("tea", "rice"):
            self.acknowledged[key] = self.cluster[1].call(f"order {key}")
            for host in HOSTS:
                self.assertEqual(self.state(host), self.acknowledged)

    def expect_stop(self, *hosts: int, bug: str, change: str) -> None:
        for host in hosts:
            self.launch(host, bug)
        for host in hosts:
            wait_until("the stop", partial(self.has_stopped, host, change))
        self.cluster.stop(*hosts)

    def has_stopped(self, host: int, change: str) -> bool:
        return f"program {change}" in self.execute("raftcore", "status", self.data(host)).stdout

    def accept(self, *hosts: int) -> None:
        for host in hosts:
            self.must(*from_guide("log accept", STEPS, FOLDER=self.data(host)), "--yes")

    def take_snapshots(self, *hosts: int) -> None:
        """Step 2."""
        for _ in range(2):
            self.verify()
            for host in hosts:
                self.must(*from_guide("snapshot", STEPS, FOLDER=self.data(host)))

    def move_database_aside(self, host: int) -> None:
        for file in list(self.disk(host).glob("orders.sqlite*")):
            file.rename(file.with_name(f"aside-{file.name}"))

    def replace_disk(self, host: int) -> None:
        """Replaces the disk of a stopped host."""
        self.disk(host).rename(self.folder / f"aside-{host}")
        self.launch(host, BUG)
        wait_until("the lost disk", lambda: "members add" in self.tool("status", self.data(1)))
        self.tool("members", "add", self.data(1), host, ADDRESSES[host], "--wait")

    def expect_rows(self, rows: dict[str, str]) -> None:
        for host in HOSTS:
            self.assertEqual(self.state(host), rows)
        self.assertEqual(self.verify()["differing"], [])

    def short_rows(self) -> dict[str, str]:
        return {key: id for key, id in self.acknowledged.items() if len(key) <= 5}

    def test_all_members_stop_and_the_previous_program_has_every_row(self) -> None:
        self.acknowledge_long_keys()
        self.cluster.kill(*HOSTS)
        self.expect_stop(*HOSTS, bug=BUG, change="rejects 10 more")
        self.start(*HOSTS)
        self.expect_cure()

    def test_after_the_snapshots_old_and_new_members_keep_every_row(self) -> None:
        self.acknowledge_long_keys()
        self.cluster.kill(3)
        self.expect_stop(3, bug=BUG, change="rejects 10 more")
        self.start(3)
        self.take_snapshots(*HOSTS)
        self.cluster.kill(*HOSTS)
        self.start(*HOSTS, bug=BUG)
        self.cluster.stop(3)
        self.replace_disk(3)
        self.expect_rows(self.acknowledged)

    def test_accepted_verdicts_replace_the_acknowledged_ones(self) -> None:
        self.acknowledge_long_keys()
        self.cluster.kill(*HOSTS)
        self.expect_stop(*HOSTS, bug=BUG, change="rejects 10 more")
        self.accept(*HOSTS)
        self.start(*HOSTS, bug=BUG)
        self.expect_rows(self.short_rows())

    def replay_without_record(self, **env: str) -> None:
        """Deletes the records, as if all commands had been in the last batch before a kill."""
        self.acknowledge_long_keys()
        self.cluster.kill(*HOSTS)
        self.accept(*HOSTS)
        self.start(*HOSTS, bug=BUG, **env)
        for host in HOSTS:
            self.assertEqual(self.state(host), self.short_rows())

    def test_the_previous_program_stops_too_after_a_faulty_replay_of_the_last_batch(self) -> None:
        self.replay_without_record(NO_CHECKS="1")
        time.sleep(RECORD_SECONDS)
        self.cluster.kill(*HOSTS)
        self.expect_stop(*HOSTS, bug="none", change="accepts 10 more")
        self.accept(*HOSTS)
        self.start(*HOSTS)
        self.expect_cure()

    def test_a_database_that_has_stored_such_a_replay_is_rebuilt(self) -> None:
        self.replay_without_record()
        self.cluster.stop(*HOSTS)
        for host in HOSTS:
            with closing(sqlite3.connect(self.disk(host) / "orders.sqlite")) as db:
                self.assertEqual(dict(db.execute("SELECT * FROM orders")), self.short_rows())
            self.move_database_aside(host)
        self.accept(*HOSTS)
        self.start(*HOSTS)
        self.expect_cure()

    def test_going_back_after_snapshots_keeps_what_the_faulty_release_has_answered(self) -> None:
        self.start(*HOSTS, bug=BUG, NO_CHECKS="1")
        self.acknowledged["tea"] = self.cluster[1].call("set tea 1")
        self.assertEqual(self.cluster[1].call("set tea too-long"), "too long")
        time.sleep(RECORD_SECONDS)
        self.cluster.kill(*HOSTS)
        self.expect_stop(1, bug="none", change="accepts 1 more")
        self.start(*HOSTS, bug=BUG)
        self.take_snapshots(*HOSTS)
        self.cluster.kill(*HOSTS)
        self.start(*HOSTS)
        self.expect_cure()

    def test_a_row_that_going_back_displaces_is_written_again_from_a_copy(self) -> None:
        self.replay_without_record()
        self.acknowledged["tea"] = self.cluster[1].call("set tea ann")
        self.assertEqual(self.cluster[1].call("set tea too-long"), "too long")
        self.cluster.stop(*HOSTS)
        copy = shutil.copytree(self.disk(1), self.folder / "copy")
        for host in HOSTS:
            self.move_database_aside(host)
        self.accept(*HOSTS)
        self.start(*HOSTS)
        self.assertEqual(self.state(1), self.acknowledged | {"tea": "too-long"})
        with closing(sqlite3.connect(copy / "orders.sqlite")) as db:
            for key, id in db.execute("SELECT * FROM orders"):
                self.cluster[1].call(f"set {key} {id}")
        self.expect_cure()

    def test_a_member_whose_snapshot_has_the_faulty_replay_is_restored(self) -> None:
        self.acknowledge_long_keys()
        self.cluster.kill(3)
        self.accept(3)
        self.start(3, bug=BUG)
        self.assertEqual(self.state(3), self.short_rows())
        self.tool("snapshot", self.data(3))
        self.roll(3)
        self.expect_advice([3])
        self.back_up(*HOSTS)
        self.restore(right=1)
        self.expect_cure()

    def test_a_member_that_cannot_rebuild_its_database_gets_a_new_disk(self) -> None:
        self.acknowledge_long_keys()
        self.roll(*HOSTS, bug=BUG)
        self.cluster.stop(3)
        self.move_database_aside(3)
        self.expect_stop(3, bug=BUG, change="rejects 10 more")
        self.take_snapshots(1, 2)
        self.replace_disk(3)
        self.expect_rows(self.acknowledged)

    def test_members_that_judge_new_commands_with_both_programs_are_restored(self) -> None:
        self.acknowledge_long_keys()
        self.roll(3, bug=BUG)
        self.order(at=1)
        self.expect_advice([3])
        self.back_up(*HOSTS)
        self.restore(right=1)
        self.expect_cure()
