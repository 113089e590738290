"""Makes the members' states differ, and follows "Repair the group" in the guide, with the commands
that the page gives. Each test must keep every acknowledged result.

The service gives each order an id. It exists in Go, where it saves a map with `gob`, and on SQLite.
Its arguments are `FOLDER HOST MEMBERS BUG`. With the bug `random` or `region`, an id is random, or
depends on the environment. With `omission`, Go's `Save` omits the count from which ids are made.
With the variable NO_DIGEST, Go has no `StateDigest`.

The service answers the lines `order KEY`, whose key is also the request id, `set KEY ID` and
`list`. On SQLite, `close ID` stops a member that lacks the id. Go also has `count`,
`set-count N`, and the read `spoil`, which empties the state.
"""

import itertools
import json
import re
import shutil
import sqlite3
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import patch

from processes import wait_until
from support import REFUSED, ROOT, Case

PAGE = (ROOT / "docs/src/host-repairs.md").read_text()
STEPS = PAGE.partition("### Repair the group")[2].partition("\n#")[0]
STOP = "A member stops at a command"
STOP_STEPS = PAGE.partition(f"## {STOP}")[2].partition("\n#")[0]
HOSTS = (1, 2, 3)
ADDRESSES = {host: f"127.0.0.1:{7100 + host}" for host in HOSTS}


def from_guide(verb: str, steps: str = STEPS, **values: object) -> list[object]:
    """Returns the guide's command that has this verb, with values for its words in capitals."""
    [command] = re.findall(rf"`(raftcore {verb} [^`]+)`", steps)
    members = " ".join(f"--member {host}={address}" for host, address in ADDRESSES.items())
    words = command.replace("--member HOST=ADDRESS...", members).split()
    return [values[word] if word.isupper() else word for word in words]


class Orders(Case):
    program: tuple[Path, ...]

    def setUp(self) -> None:
        super().setUp()
        self.acknowledged: dict[str, str] = {}
        self.backups: dict[int, Path] = {}
        self.numbers = itertools.count()

    # ---- hosts and clients

    def disk(self, host: int) -> Path:
        """The folder that holds a host's folder and its database."""
        return self.folder / f"disk-{host}"

    def data(self, host: int) -> Path:
        return self.disk(host) / "log"

    def launch(self, host: int, bug: str = "none", **env: str) -> None:
        self.disk(host).mkdir(exist_ok=True)
        arguments = (self.disk(host), host, json.dumps(ADDRESSES), bug)
        env["REGION"] = "west" if host == 3 else "east"
        self.cluster.start(host, *self.program, *arguments, env=env)

    def start(self, *hosts: int, bug: str = "none", **env: str) -> None:
        for host in hosts:
            self.launch(host, bug, **env)
        for host in hosts:
            self.tool("ready", self.data(host), "--wait")

    def roll(self, *hosts: int, bug: str = "none", **env: str) -> None:
        for host in hosts:
            self.tool("wait-safe-to-stop", self.data(host))
            self.cluster.stop(host)
            self.start(host, bug=bug, **env)

    def make_leader(self, host: int) -> None:
        self.tool("leader", "transfer", self.data(host), host)

    def order(self, at: int, count: int = 30) -> None:
        for number in itertools.islice(self.numbers, count):
            self.acknowledged[f"key-{number}"] = self.cluster[at].call(f"order key-{number}")

    def state(self, host: int) -> Any:
        return json.loads(self.cluster[host].call("list"))

    def wait_for_stop(self, *hosts: int) -> int:
        """Returns the index of the command at which these hosts stop."""

        def has_stopped(host: int) -> bool:
            done = self.execute("raftcore", "alive", self.data(host))
            return STOP in done.stdout + done.stderr

        wait_until("the stops", lambda: all(map(has_stopped, hosts)))
        index: int = self.json("log", "show", self.data(hosts[0]))["index"]
        return index

    def verify(self) -> Any:
        """Returns the first comparison in which all running hosts take part."""
        running = self.cluster.running

        def comparison() -> list[Any]:
            done = self.execute("raftcore", "verify", self.data(min(running)), "--json")
            groups = json.loads(done.stdout).get("groups", [])
            return [it for it in groups if running.keys().isdisjoint(it["silent"])]

        return wait_until("a digest of each running host", comparison)[0]

    def expect_advice(self, differing: list[int], *texts: str) -> None:
        """Checks whom `verify` names, and that it leaves the backup's command to the guide."""
        self.assertEqual(self.verify()["differing"], differing)
        done = self.execute("raftcore", "verify", self.data(min(self.cluster.running)))
        self.assertEqual(done.returncode, REFUSED)
        for text in ("back up", "state_digest", "States that differ", *texts):
            self.assertIn(text, done.stderr)
        self.assertNotIn("raftcore backup", done.stderr)

    def expect_cure(self) -> None:
        """Checks that all hosts have every acknowledged result, and stay equal after new orders."""
        for host in HOSTS:
            self.order(at=host, count=1)
        self.assertEqual(len(set(self.acknowledged.values())), len(self.acknowledged))
        for host in HOSTS:
            self.assertEqual(self.state(host), self.acknowledged)
        self.assertEqual(self.verify()["differing"], [])

    # ---- the guide's steps

    def back_up_locally(self, host: int, steps: str = STEPS) -> int:
        """Returns the backup's index."""
        path = self.backups[host] = self.folder / f"backup-{next(self.numbers)}"
        printed = self.must(*from_guide("backup", steps, FOLDER=self.data(host), BACKUP=path))
        header, row = (line.split() for line in printed.lower().splitlines())
        return int(row[header.index("index")])

    def back_up(self, *hosts: int) -> None:
        """Step 1. Repeats a backup that is behind."""
        index: int = self.verify()["index"]

        def is_complete(host: int) -> bool:
            return self.back_up_locally(host) >= index

        for host in hosts:
            wait_until(f"a backup of host {host} at {index}", partial(is_complete, host))

    def copy_and_start(self, host: int, bug: str) -> Path:
        """Step 1 for a stopped member, before any backup. Returns the copy."""
        copy = Path(shutil.copytree(self.disk(host), self.folder / f"copy-{host}"))
        self.launch(host, bug)
        self.must(*from_guide("ready", FOLDER=self.data(host)))
        return copy

    def move_aside(self, *hosts: int) -> None:
        self.cluster.stop(*hosts)
        for host in hosts:
            self.disk(host).rename(self.folder / f"aside-{host}")

    def restore(self, right: int) -> None:
        """Step 3."""
        self.move_aside(*HOSTS)
        restore = from_guide("restore", FOLDER=self.data(1), BACKUP=self.backups[right], HOST=1)
        self.must(*restore, "--yes")
        self.start(*HOSTS)

    def replace_leader(self, host: int, successor: int) -> None:
        """Step 4."""
        self.must(*from_guide("leader transfer", FOLDER=self.data(host), HOST=successor))
        self.move_aside(host)
        self.launch(host)
        add = ("members", "add", self.data(successor), host, ADDRESSES[host], "--wait")
        status = ("status", self.data(successor))
        wait_until("the advice to add the host", lambda: "members add" in self.tool(*status))
        self.must("raftcore", *add)

    # ---- cases for both programs

    def right_member_in_minority_and_one_stopped(self) -> None:
        self.start(*HOSTS, bug="region")
        self.make_leader(1)
        self.order(at=3)
        self.cluster.kill(2)
        self.order(at=3)
        self.expect_advice([1, 3], "replace nothing yet", "before you start it")
        self.copy_and_start(2, bug="region")
        self.back_up(*HOSTS)
        self.expect_advice([3])
        self.restore(right=3)
        self.expect_cure()

    def right_member_is_stopped(self) -> None:
        self.start(*HOSTS, bug="region")
        self.make_leader(1)
        self.order(at=3)
        self.cluster.stop(3)
        # After one more snapshot, such as a backup's, the leader would send host 3 its own state.
        self.cluster[1].call("set other 0")
        self.acknowledged["other"] = "0"
        self.tool("snapshot", self.data(1))
        self.cluster[1].call("set other 0")
        self.assertLess(STEPS.index("Copy a stopped member"), STEPS.index("raftcore backup"))
        self.copy_and_start(3, bug="region")
        self.back_up(*HOSTS)
        self.restore(right=3)
        self.expect_cure()

    def clients_of_several_members(self) -> None:
        self.start(*HOSTS, bug="random")
        self.order(at=1, count=5)
        of_other = dict(self.acknowledged)
        self.order(at=2)
        self.expect_advice([1, 2, 3], "replace nothing yet")
        self.back_up(*HOSTS)
        read_out, chosen = self.state(1), self.state(2)
        self.restore(right=2)
        for key, id in of_other.items():
            self.assertNotEqual(chosen[key], id)
            self.assertEqual(self.cluster[1].call(f"order {key}"), chosen[key])
            self.cluster[1].call(f"set {key} {read_out[key]}")
        self.expect_cure()


class Go(Orders):
    program = (ROOT / "target/operations/orders-go",)

    def test_false_alarm_ends_with_the_rollout_of_a_digest(self) -> None:
        self.start(*HOSTS, NO_DIGEST="1")
        self.order(at=1)
        self.roll(3)
        self.expect_advice([1, 2, 3])
        self.back_up(*HOSTS)
        self.roll(2, 1)
        self.expect_cure()

    def test_random_ids_behind_a_false_alarm_survive_the_rollout_and_the_restore(self) -> None:
        self.start(*HOSTS, bug="random", NO_DIGEST="1")
        self.order(at=2)
        self.expect_advice([1, 2, 3])
        self.back_up(*HOSTS)
        self.roll(*HOSTS, bug="random")
        self.expect_advice([1, 2, 3])
        self.restore(right=2)
        self.expect_cure()

    def test_right_member_in_the_minority_is_restored(self) -> None:
        self.right_member_in_minority_and_one_stopped()

    def test_stopped_right_member_is_started_before_the_backups(self) -> None:
        self.right_member_is_stopped()

    def test_results_of_another_member_are_written_back(self) -> None:
        self.clients_of_several_members()

    def test_leader_whose_read_changed_the_state_gets_a_new_disk(self) -> None:
        self.start(*HOSTS)
        self.make_leader(3)
        self.order(at=1)
        self.cluster[3].call("spoil")
        self.expect_advice([3])
        self.back_up(*HOSTS)
        self.replace_leader(3, successor=1)
        self.expect_cure()

    def test_field_that_save_omits_is_read_out_and_written_back(self) -> None:
        self.start(*HOSTS, bug="omission")
        self.order(at=3)
        self.tool("snapshot", self.data(3))
        self.roll(3, bug="omission")
        self.order(at=1)
        self.expect_advice([3], "read that field out")
        count = self.cluster[1].call("count")
        self.back_up(*HOSTS)
        self.restore(right=1)
        self.assertEqual(self.cluster[1].call("count"), "0")
        self.cluster[1].call(f"set-count {count}")
        self.expect_cure()


class Sqlite(Orders):
    program = (ROOT / "target/python-env/bin/python", Path(__file__).with_name("orders_sqlite.py"))

    def test_right_member_in_the_minority_is_restored(self) -> None:
        self.right_member_in_minority_and_one_stopped()

    def test_stopped_right_member_is_started_before_the_backups(self) -> None:
        self.right_member_is_stopped()

    def test_results_of_another_member_are_written_back(self) -> None:
        self.clients_of_several_members()

    def test_stopped_member_that_gets_a_snapshot_keeps_its_results_in_the_copy(self) -> None:
        self.start(*HOSTS, bug="random")
        self.order(at=3, count=5)
        self.cluster.stop(3)
        # After two snapshots, a member no longer has the entries that host 3 lacks.
        for _ in range(2):
            self.order(at=1)
            for host in (1, 2):
                self.state(host)
                self.tool("snapshot", self.data(host))
        self.expect_advice([1, 2], "before you start it")
        copy = self.copy_and_start(3, bug="random")
        self.back_up(*HOSTS)
        self.assertNotEqual(self.state(3)["key-0"], self.acknowledged["key-0"])
        self.restore(right=1)
        with closing(sqlite3.connect(copy / "orders.sqlite")) as db:
            for key, id in db.execute("SELECT * FROM orders"):
                self.cluster[1].call(f"set {key} {id}")
        self.expect_cure()

    def test_random_ids_that_stop_the_majority_survive(self) -> None:
        self.start(*HOSTS, bug="random", NO_CHECKS="1")
        self.make_leader(2)
        self.order(at=2)
        self.cluster[2].call(f"close {self.acknowledged.pop('key-0')}")
        index = self.wait_for_stop(1, 3)
        skip = self.execute("raftcore", "log", "skip", self.data(1), index, "--yes")
        self.assertRegex(skip.stderr, f"not skipped, .*states may differ.*{STOP}")

        self.assertGreaterEqual(self.back_up_locally(2, STOP_STEPS), index - 1)
        self.restore(right=2)
        self.expect_cure()

    def test_backup_of_a_member_that_was_behind_at_a_stop_is_not_restored(self) -> None:
        self.start(*HOSTS)
        self.make_leader(1)
        self.order(at=1)
        self.cluster.stop(3)
        self.order(at=1)
        self.cluster[1].tell("close absent")
        index = self.wait_for_stop(1, 2)
        self.launch(3)
        self.tool("alive", self.data(3))
        self.assertLess(self.back_up_locally(3, STOP_STEPS), index - 1)
        self.assertIn("`failed_command` minus 1", STOP_STEPS)
        self.cluster.kill(1, 2)
        for host in (1, 2):
            self.tool("log", "skip", self.data(host), index, "--yes")
        self.start(1, 2)
        self.expect_cure()

    @patch.dict(ADDRESSES, {4: "127.0.0.1:7104", 5: "127.0.0.1:7105"})
    def test_backup_from_between_two_stops_is_not_restored(self) -> None:
        self.start(*ADDRESSES, bug="region", NO_CHECKS="1")
        self.make_leader(1)
        self.cluster[1].call(f"close {self.cluster[1].call('order closed')}")
        first = self.wait_for_stop(3)
        self.order(at=2, count=5)
        self.cluster.stop(2)
        self.order(at=1, count=5)
        self.cluster[1].tell("close absent")
        second = self.wait_for_stop(1, 4, 5)
        self.launch(2, bug="region")
        self.tool("alive", self.data(2))
        self.assertIn(self.back_up_locally(2, STOP_STEPS), range(first - 1, second - 1))
        self.assertIn("every member's `failed_command`", STOP_STEPS)
        self.cluster.kill(1, 4, 5)
        for host in (1, 4, 5):
            self.tool("log", "skip", self.data(host), second, "--yes")
        self.start(1, 4, 5, bug="region")
        self.assertEqual(self.state(2), self.acknowledged)

    def test_backup_of_a_wrong_member_that_passed_a_stop_is_not_restored(self) -> None:
        self.start(*HOSTS, bug="region", NO_CHECKS="1")
        self.make_leader(3)
        self.order(at=1)
        self.cluster[3].call(f"close {self.cluster[3].call('order stray')}")
        index = self.wait_for_stop(1, 2)
        # The only backup is recent enough, but host 3 never had the ids that the clients got.
        self.assertGreaterEqual(self.back_up_locally(3, STOP_STEPS), index - 1)
        self.assertIn("Restore only the right member's backup", STOP_STEPS)
        self.cluster.kill(1, 2)
        for host in (1, 2):
            self.tool("log", "skip", self.data(host), index, "--yes")
        self.start(1, 2, bug="region")
        self.assertGreaterEqual(self.back_up_locally(1), index)
        self.restore(right=1)
        self.cluster[1].call("delete stray")
        self.expect_cure()

    def test_results_of_the_only_stopped_member_are_kept_in_its_copy(self) -> None:
        self.start(*HOSTS, bug="region", NO_CHECKS="1")
        self.make_leader(1)
        self.order(at=3, count=5)
        # This commits the database. A stop rolls back what is not committed.
        self.tool("snapshot", self.data(3))
        self.cluster[1].call(f"close {self.cluster[1].call('order closed')}")
        self.wait_for_stop(3)
        self.assertIn("copy the stopped host's folder and database", STOP_STEPS)
        copy = shutil.copytree(self.disk(3), self.folder / "copy")
        self.cluster.stop(3)
        self.launch(3)
        self.wait_for_stop(3)
        self.back_up_locally(1)
        self.restore(right=1)
        self.assertNotEqual(self.state(3)["key-0"], self.acknowledged["key-0"])
        with closing(sqlite3.connect(copy / "orders.sqlite")) as db:
            for key, id in db.execute("SELECT * FROM orders WHERE key != 'closed'"):
                self.cluster[1].call(f"set {key} {id}")
        self.expect_cure()

    def test_leader_whose_file_was_edited_gets_a_new_disk(self) -> None:
        self.start(*HOSTS)
        self.order(at=3)
        self.cluster.stop(3)
        with closing(sqlite3.connect(self.disk(3) / "orders.sqlite")) as db, db:
            db.execute("DELETE FROM orders")
        self.start(3)
        self.make_leader(3)
        self.expect_advice([3])
        self.back_up(*HOSTS)
        self.replace_leader(3, successor=1)
        self.expect_cure()
