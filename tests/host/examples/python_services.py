#!/usr/bin/env python3
"""Kills members of the lock service and of replicated SQLite, and checks what clients were told.

Expects tools/python-env. Options go to unittest, such as `-k sql`.
"""

import ast
import http.client
import json
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import PATIENCE_SECONDS, Process, answer, free_addresses, free_port, running, tell

ROOT = Path(__file__).resolve().parents[3]
PYTHON = ROOT / "target/python-env/bin/python"
IDS = (1, 2, 3)


class Cluster(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="services-")))
        self.addresses = list(free_addresses(IDS).values())
        self.errors = self.enterContext((self.folder / "errors").open("ab"))
        self.members: dict[int, Process] = {}

    def launch(self, example: str, id: int, *arguments: str) -> None:
        program, words = ROOT / "examples/host" / example, (str(id), *arguments, *self.addresses)
        member = running(PYTHON, program, *words, folder=self.folder, stderr=self.errors.fileno())
        self.members[id] = self.enterContext(member)

    def kill(self, *ids: int) -> None:
        for id in ids:
            self.assertIsNone(self.members[id].poll(), (self.folder / "errors").read_text())
            self.members[id].kill()
            self.members[id].wait()

    def until(self, attempt: Callable[[], Any]) -> Any:
        """Repeats an attempt until its result is not None."""
        end = time.monotonic() + 2 * PATIENCE_SECONDS
        while (result := attempt()) is None:
            if time.monotonic() > end:
                self.fail(f"no answer:\n{(self.folder / 'errors').read_text()[-4000:]}")
            time.sleep(0.05)
        return result


class Locks(Cluster):
    def start(self, *ids: int) -> None:
        for id in ids:
            self.launch("locks.py", id, str(self.ports[id]))

    def ask(self, id: int, method: str, path: str, key: str = "") -> tuple[int, Any]:
        """Repeats a request, as a client does, while the member is down or answers with 503."""

        def attempt() -> tuple[int, Any] | None:
            link = http.client.HTTPConnection("127.0.0.1", self.ports[id], timeout=60)
            with suppress(OSError, http.client.HTTPException), closing(link):
                link.request(method, path, headers={"Idempotency-Key": key} if key else {})
                response = link.getresponse()
                text = response.read().decode()
                if response.status != 503:
                    return response.status, text if path == "/metrics" else json.loads(text)
            return None

        result: tuple[int, Any] = self.until(attempt)
        return result

    def test_leases_and_request_ids_survive_kills(self) -> None:
        self.ports = {id: free_port() for id in IDS}
        self.start(*IDS)
        take = ("PUT", "/locks/door?owner=ann&seconds=3600", "ann-1")
        code, first = self.ask(1, *take)
        self.assertEqual((code, first["owner"]), (200, "ann"))
        self.assertEqual(self.ask(2, "PUT", "/locks/door?owner=ben&seconds=9", "ben-1")[0], 409)
        self.assertEqual(self.ask(2, "PUT", "/locks/door?owner=ben&seconds=9", "ann-1")[0], 422)
        self.assertEqual(self.ask(2, "PUT", "/locks/door?owner=ben&seconds=nan", "ben-2")[0], 422)
        self.assertIn("raftcore_", self.ask(3, "GET", "/metrics")[1])

        # The leader dies with a lease running. A watcher on another member sees it expire.
        leader = self.ask(1, "GET", "/readyz")[1]["leader"]
        other = leader % 3 + 1
        self.assertEqual(self.ask(leader, "PUT", "/locks/gate?owner=ben&seconds=1", "b")[0], 200)
        self.kill(leader)
        seen = self.ask(other, "GET", "/locks/gate")[1]
        while seen["lease"]:
            index = seen["index"]
            seen = self.ask(other, "GET", f"/locks/gate?after={index}")[1]
            self.assertGreater(seen["index"], index)

        self.kill(*(id for id in IDS if id != leader))
        self.start(leader, other)
        self.assertEqual(self.ask(leader, "GET", "/locks/door")[1]["lease"], first)
        self.assertEqual(self.ask(other, "DELETE", "/locks/door?owner=ann", "ann-2"), (200, first))
        # A late repetition has its first answer, and does not take the lock again.
        self.assertEqual(self.ask(leader, *take), (200, first))
        code, second = self.ask(other, "PUT", "/locks/door?owner=ben&seconds=9", "ben-3")
        self.assertEqual(code, 200)
        self.assertGreater(second["token"], first["token"])

    def test_the_service_has_at_most_120_lines(self) -> None:
        lines = (ROOT / "examples/host/locks.py").read_text().splitlines()
        self.assertLessEqual(len(lines), 120)


class Sql(Cluster):
    def start(self, *ids: int) -> None:
        for id in ids:
            self.launch("sql.py", id, "--snapshot-entries=10")

    def ask(self, id: int, sql: str) -> str:
        """Repeats a statement until it has rows or is rejected."""

        def attempt() -> str | None:
            text = answer(self.members[id], sql)
            return text if text.startswith(("[", "Rejected")) else None

        return str(self.until(attempt))

    def test_every_acknowledged_row_exists_once_after_kills(self) -> None:
        self.start(*IDS)
        self.assertEqual(self.ask(1, "CREATE TABLE IF NOT EXISTS t (n CHECK (n >= 0), at)"), "[]")
        for wrong in (
            "INSERT INTO t VALUES (random(), 0)",
            "INSERT INTO t VALUES (0, CURRENT_TIMESTAMP)",
            "INSERT OR FAIL INTO t VALUES (0, 0), (-1, 0)",
            "INSERT OR ROLLBACK INTO t VALUES (-1, 0)",
            "CREATE TEMP TABLE u (n)",
            "DELETE FROM raft_mark",
            "DELETE FROM t; DELETE FROM t",
            "COMMIT",
            "nonsense",
        ):
            self.assertRegex(self.ask(2, wrong), "^Rejected", wrong)
        acknowledged: set[int] = set()
        numbers = iter(range(1, 10**6))

        def insert(id: int, count: int) -> None:
            goal = len(acknowledged) + count

            def attempt() -> bool | None:
                while len(acknowledged) < goal:
                    n = next(numbers)
                    if answer(self.members[id], f"INSERT INTO t VALUES ({n}, now())") != "[]":
                        return None
                    acknowledged.add(n)
                return True

            self.until(attempt)

        for killed in ((1,), IDS):
            insert(1, 15)
            for _ in range(20):
                tell(self.members[1], f"INSERT INTO t VALUES ({next(numbers)}, now())")
            self.kill(*killed)
            if killed != IDS:
                # The others compact their logs, so member 1 needs a snapshot.
                insert(2, 60)
            self.start(*killed)
        insert(3, 5)
        tables = [ast.literal_eval(self.ask(id, "SELECT n, at, rowid FROM t")) for id in IDS]
        self.assertEqual(tables, [tables[0]] * 3)
        stored = [row[0] for row in tables[0]]
        self.assertEqual(len(stored), len(set(stored)))
        self.assertLessEqual(acknowledged, set(stored))
        self.assertNotIn(0, stored)


if __name__ == "__main__":
    unittest.main()
