#!/usr/bin/env python3
"""Kills members of the lock service and of replicated SQLite, and checks the clients' results.

Run tools/python-env first. Options such as `-k sql` are passed to unittest.
"""

import ast
import json
import shutil
import subprocess
import sys
import unittest
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import PATIENCE_SECONDS, ClusterTest, free_addresses, free_port, request, wait_until

ROOT = Path(__file__).resolve().parents[3]
PYTHON = ROOT / "target/python-env/bin/python"
LOCKS, SQL = ROOT / "examples/host/locks.py", ROOT / "examples/host/sql.py"
IDS = (1, 2, 3)


class Locks(ClusterTest):
    def setUp(self) -> None:
        self.addresses = free_addresses(IDS).values()
        self.ports = {id: free_port() for id in IDS}

    def start(self, *ids: int) -> None:
        for id in ids:
            self.cluster.start(id, PYTHON, LOCKS, id, self.ports[id], *self.addresses)

    def ask(self, id: int, method: str, path: str, key: str = "") -> tuple[int, Any]:
        headers = {"Idempotency_Key": key} if key else {}
        code, text = request([f"127.0.0.1:{self.ports[id]}"], method, path, **headers)
        return code, text if path == "/metrics" else json.loads(text)

    def test_leases_and_request_ids_survive_kills(self) -> None:
        self.start(*IDS)
        take = ("PUT", "/locks/door?owner=ann&seconds=3600", "ann-1")
        code, first = self.ask(1, *take)
        self.assertEqual((code, first["owner"]), (200, "ann"))
        self.assertEqual(self.ask(2, "PUT", "/locks/door?owner=ben&seconds=9", "ben-1")[0], 409)
        self.assertEqual(self.ask(2, "PUT", "/locks/door?owner=ben&seconds=9", "ann-1")[0], 422)
        self.assertEqual(self.ask(2, "PUT", "/locks/door?owner=ben&seconds=nan", "ben-2")[0], 422)
        self.assertIn("raftcore_", self.ask(3, "GET", "/metrics")[1])

        # Kill the leader while a client holds a lock with a short lease. A client that watches the
        # lock on another member must still see the lease expire.
        leader = self.ask(1, "GET", "/readyz")[1]["leader"]
        other = leader % 3 + 1
        self.assertEqual(self.ask(leader, "PUT", "/locks/gate?owner=ben&seconds=1", "b")[0], 200)
        self.cluster.kill(leader)
        seen = self.ask(other, "GET", "/locks/gate")[1]
        while seen["lease"]:
            index = seen["index"]
            seen = self.ask(other, "GET", f"/locks/gate?after={index}")[1]
            self.assertGreater(seen["index"], index)

        self.cluster.kill(*(id for id in IDS if id != leader))
        self.start(leader, other)
        self.assertEqual(self.ask(leader, "GET", "/locks/door")[1]["lease"], first)
        self.assertEqual(self.ask(other, "DELETE", "/locks/door?owner=ann", "ann-2"), (200, first))
        # A late retry of the first lock request returns the original result, and does not take the
        # lock again.
        self.assertEqual(self.ask(leader, *take), (200, first))
        code, second = self.ask(other, "PUT", "/locks/door?owner=ben&seconds=9", "ben-3")
        self.assertEqual(code, 200)
        self.assertGreater(second["token"], first["token"])

    def test_the_lock_service_source_has_at_most_130_lines(self) -> None:
        self.assertLessEqual(len(LOCKS.read_text().splitlines()), 130)


class Sql(ClusterTest):
    def setUp(self) -> None:
        self.addresses = free_addresses(IDS).values()

    def start(self, *ids: int) -> None:
        for id in ids:
            self.cluster.start(id, PYTHON, SQL, id, "--snapshot-entries=10", *self.addresses)

    def test_every_acknowledged_row_exists_once_after_kills(self) -> None:
        self.start(*IDS)
        create = "CREATE TABLE IF NOT EXISTS t (n CHECK (n >= 0), at)"
        self.assertEqual(self.cluster[1].call(create), "[]")
        for wrong in (
            "INSERT INTO t VALUES (0, sqlite_version())",
            "INSERT INTO t VALUES (0, datetime('now', 'localtime'))",
            "PRAGMA foreign_keys = OFF",
            "INSERT OR FAIL INTO t VALUES (0, 0), (-1, 0)",
            "INSERT OR ROLLBACK INTO t VALUES (-1, 0)",
            "CREATE TEMP TABLE u (n)",
            "DELETE FROM raft_mark",
            "DELETE FROM t; DELETE FROM t",
            "COMMIT",
            "nonsense",
        ):
            self.assertRegex(self.cluster[2].call(wrong), "^Rejected", wrong)
        dated = "INSERT INTO t VALUES (10e6, CURRENT_TIMESTAMP || random())"
        self.assertEqual(self.cluster[2].call(dated), "[]")
        acknowledged: set[int] = set()
        numbers = iter(range(1, 10**6))

        def insert_one(id: int) -> bool:
            n = next(numbers)
            if is_done := self.cluster[id].ask(f"INSERT INTO t VALUES ({n}, now())") == "[]":
                acknowledged.add(n)
            return is_done

        def insert(id: int, count: int) -> None:
            for _ in range(count):
                wait_until("a new row", lambda: insert_one(id))

        for killed in ((1,), IDS):
            insert(1, 15)
            for _ in range(20):
                self.cluster[1].tell(f"INSERT INTO t VALUES ({next(numbers)}, now())")
            self.cluster.kill(*killed)
            if killed != IDS:
                # The running members compact their logs, so member 1 needs a snapshot to catch up.
                insert(2, 60)
            self.start(*killed)
        insert(3, 5)
        select = "SELECT n, at, rowid FROM t"
        tables = [ast.literal_eval(self.cluster[id].call(select)) for id in IDS]
        self.assertEqual(tables, [tables[0]] * 3)
        stored = [row[0] for row in tables[0]]
        self.assertEqual(len(stored), len(set(stored)))
        self.assertLessEqual(acknowledged, set(stored))
        self.assertNotIn(0, stored)

    def test_members_with_different_zones_and_clocks_agree(self) -> None:
        shim = self.cluster.folder / "other_day.so"
        source = Path(__file__).with_name("other_day.c")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", shim, source], check=True)

        def start(zones: tuple[str, ...], days: tuple[int, ...]) -> None:
            for id, zone, ahead in zip(IDS, zones, days, strict=True):
                env = {"TZ": zone, "DAYS_AHEAD": str(ahead), "LD_PRELOAD": str(shim)}
                self.cluster.start(id, PYTHON, SQL, id, *self.addresses, env=env)

        def ask_all(sql: str) -> set[str]:
            return {self.cluster[id].call(sql) for id in IDS}

        def check_agreement() -> set[str]:
            self.assertEqual(len(ask_all("SELECT date('now')")), 3)
            self.assertEqual(len(ask_all("SELECT time(0, 'unixepoch', 'localtime')")), 3)
            rows = ask_all("SELECT * FROM t")
            self.assertEqual(len(rows), 1)
            verify = (PYTHON.with_name("raftcore"), "verify", self.cluster.folder / "sql-1/log")
            subprocess.run(verify, check=True, capture_output=True, timeout=PATIENCE_SECONDS)
            return rows

        start(("UTC0", "EAST-9", "WEST+7"), (0, 400, -30))
        create = "CREATE TABLE IF NOT EXISTS t (due, n, at DEFAULT CURRENT_TIMESTAMP)"
        self.assertEqual(ask_all(create), {"[]"})
        insert = "INSERT INTO t (due, n) VALUES (date('now', '+1 month'), random())"
        self.assertEqual(ask_all(insert), {"[]"})
        rows = check_agreement()
        # No member has a snapshot. So without its database, each replays the whole log.
        self.cluster.kill(*IDS)
        for file in self.cluster.folder.glob("sql-*/data.sqlite*"):
            file.unlink()
        start(("WEST+3", "UTC0", "EAST-5"), (9, -9, 90))
        self.assertEqual(check_agreement(), rows)


class Migrations(ClusterTest):
    def start(self, version: int, *ids: int) -> None:
        program = Path(__file__).with_name("migrating.py")
        for id in ids:
            self.cluster.start(id, PYTHON, program, f"m{id}", id, version, *self.addresses.values())

    def insert(self, id: int, count: int) -> None:
        for _ in range(count):
            self.assertEqual(self.cluster[id].call(f"group.propose({self.count})"), "None")
            self.count += 1

    def expect_rows(self, count: int, amount: int) -> None:
        for id in IDS:
            rows = ast.literal_eval(self.cluster[id].call("group.read(Weights.rows)"))
            self.assertEqual(rows, dict.fromkeys(range(count), amount))
        verify = "(lambda it: (it.differing, it.silent))(group.verify())"
        self.assertEqual(self.cluster[1].call(verify), "((), ())")

    def test_a_database_survives_kills_a_lost_disk_and_a_restore(self) -> None:
        folder = self.cluster.folder
        self.addresses, self.count = free_addresses(IDS), 0
        self.start(1, *IDS)
        for id in IDS:
            self.insert(id, 10)
            self.cluster.kill(id)
            self.start(3, id)
        self.expect_rows(30, 5)

        # Kill one member while the upgrade skips version 2, and all before they persist it.
        self.cluster[1].tell("group.upgrade()")
        self.cluster.kill(1)
        self.start(3, 1)
        wait_until("the upgrade", lambda: self.cluster[2].ask("group.upgrade()") == "3")
        self.insert(3, 2)
        self.cluster.kill(*IDS)
        self.start(3, *IDS)
        self.expect_rows(32, 5001)

        self.cluster.kill(3)
        shutil.rmtree(folder / "m3")
        self.insert(1, 30)
        self.start(3, 3)
        self.cluster[1].call(f"group.add_member(3, {self.addresses[3]!r})")
        self.assertEqual(self.cluster[1].call("group.wait_until_voter(3)"), "None")
        self.expect_rows(62, 5001)

        self.cluster[3].call("group.backup('weights.backup')")
        self.insert(2, 5)
        self.cluster.kill(*IDS)
        for id in IDS:
            shutil.rmtree(folder / f"m{id}")
        restore = f"restore_backup('weights.backup', 'm1/log', id=1, members={self.addresses})"
        self.cluster.start("restore", PYTHON, "-c", f"import raftcore; raftcore.{restore}")
        self.assertEqual(self.cluster.stop("restore"), [0])
        self.start(3, *IDS)
        for id in (2, 3):
            self.assertEqual(self.cluster[1].call(f"group.wait_until_voter({id})"), "None")
        self.expect_rows(62, 5001)


if __name__ == "__main__":
    unittest.main()
