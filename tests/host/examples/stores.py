#!/usr/bin/env python3
"""Runs the two stores in Rust as three processes each, and kills members while clients write.

    tests/host/examples/stores.py           all tests
    tests/host/examples/stores.py -k axum   options go to unittest

Expects what `cargo build --workspace --example shards --bin store-axum` builds. The programs listen
on the ports 7101 to 7103 and 8101 to 8103 of the loopback, which must be free.
"""

import http.client
import itertools
import json
import signal
import sys
import tempfile
import threading
import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import PATIENCE_SECONDS, Process, answer, running

ROOT = Path(__file__).resolve().parents[3]
MEMBERS = (1, 2, 3)


def wait_for(what: str, is_so: Callable[[], object]) -> None:
    end = time.monotonic() + PATIENCE_SECONDS
    while not is_so():
        if time.monotonic() > end:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.02)


class Cluster(unittest.TestCase):
    program: Path

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="stores-")))
        self.members: dict[int, Process] = {}
        for id in MEMBERS:
            self.start(id)

    def start(self, id: int) -> None:
        self.members[id] = self.enterContext(running(self.program, str(id), folder=self.folder))

    def kill(self, *ids: int) -> None:
        for id in ids:
            self.assertIsNone(self.members[id].poll(), f"member {id} ended by itself")
            self.members[id].kill()
            self.members[id].wait()


def request(
    id: int, method: str, path: str, body: str = "", **headers: str | int
) -> tuple[int, str]:
    """Repeats a request, on one member after the other, until one gives a final answer."""
    named = {name.replace("_", "-"): str(value) for name, value in headers.items()}
    end = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < end:
        connection = http.client.HTTPConnection("127.0.0.1", 8100 + id, timeout=PATIENCE_SECONDS)
        try:
            connection.request(method, path, body, named)
            response = connection.getresponse()
            if response.status < http.HTTPStatus.INTERNAL_SERVER_ERROR:
                return response.status, response.read().decode()
        except (OSError, http.client.HTTPException):
            pass  # The member is down.
        finally:
            connection.close()
        id = id % len(MEMBERS) + 1
        time.sleep(0.02)
    raise TimeoutError(f"no answer to {method} {path}")


class Axum(Cluster):
    program = ROOT / "target/debug/store-axum"

    def test_each_write_is_applied_once_under_kills(self) -> None:
        indexes: dict[str, int] = {}
        stop = threading.Event()

        def write(id: int) -> None:
            for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
                key = f"{id}-{number}"
                _, index = request(id, "PUT", f"/keys/{key}", key, Idempotency_Key=key)
                indexes[key] = int(index)
                time.sleep(0.01)

        def wait_for_writes() -> None:
            enough = len(indexes) + 10
            wait_for("writes", lambda: len(indexes) >= enough)

        with ThreadPoolExecutor() as pool:
            clients = [pool.submit(write, id) for id in MEMBERS]
            try:
                wait_for_writes()
                leader = json.loads(request(1, "GET", "/readyz")[1])["leader"]
                for killed in ([leader], MEMBERS):
                    self.kill(*killed)
                    for id in killed:
                        self.start(id)
                    wait_for_writes()
            finally:
                stop.set()
            for client in clients:
                client.result()
        # A write that was applied twice would leave a gap.
        self.assertEqual(sorted(indexes.values()), list(range(1, len(indexes) + 1)))
        for id, (key, index) in zip(itertools.cycle(MEMBERS), indexes.items()):
            self.assertEqual(request(id, "GET", f"/keys/{key}", Min_Index=index), (200, key))

    def test_expiry_errors_metrics_and_ctrl_c(self) -> None:
        self.assertEqual(request(1, "PUT", "/keys/a", "tea", Idempotency_Key="a"), (200, "1"))
        self.assertEqual(request(2, "PUT", "/keys/a", "rum", Idempotency_Key="a")[0], 400)
        self.assertEqual(request(3, "GET", "/keys/a"), (200, "tea"))
        self.assertEqual(request(3, "GET", "/keys/a", Min_Index="soon")[0], 400)
        self.assertEqual(request(2, "DELETE", "/keys/b"), (404, "no such key"))
        self.assertEqual(request(2, "DELETE", "/keys/a", Idempotency_Key="b")[0], 200)
        self.assertEqual(request(1, "GET", "/keys/a")[0], 404)
        self.assertEqual(request(2, "PUT", "/keys/b", "milk", Time_To_Live=1)[0], 200)
        wait_for("the key to expire", lambda: request(3, "GET", "/keys/b") == (404, "no such key"))
        self.assertIn("raftcore_host_commit_index", request(1, "GET", "/metrics")[1])
        self.members[1].send_signal(signal.SIGINT)
        self.assertEqual(self.members[1].wait(PATIENCE_SECONDS), 0)


class Shards(Cluster):
    program = ROOT / "target/debug/examples/shards"

    def expect(self, id: int, line: str, expected: str) -> None:
        """Repeats a command until it has this answer. On a slow machine, calls can time out."""
        wait_for(f"{expected!r} after {line!r}", lambda: answer(self.members[id], line) == expected)

    def test_keys_survive_a_kill_and_leaders_spread(self) -> None:
        keys = range(40)
        for key in keys:
            self.expect(1, f"put key-{key} value-{key}", "ok")
        self.kill(1)
        for key in keys:
            self.expect(2, f"get key-{key}", f"value-{key}")
        self.start(1)
        self.expect(1, "count", str(len(keys)))
        self.expect(1, "get other", "no such key")
        wait_for(
            "leaders on all hosts",
            lambda: set(json.loads(answer(self.members[1], "leaders"))) == set(MEMBERS),
        )


if __name__ == "__main__":
    unittest.main()
