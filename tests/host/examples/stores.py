#!/usr/bin/env python3
"""Runs the two Rust key-value store examples as three processes each, and kills members while
clients write.

    tests/host/examples/stores.py           all tests
    tests/host/examples/stores.py -k axum   options go to unittest

Run `cargo build --workspace --example shards --bin store-axum` first. The example programs listen
on loopback ports 7101 to 7103 and 8101 to 8103, which must be free.
"""

import itertools
import json
import signal
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import ClusterTest, request, wait_until

ROOT = Path(__file__).resolve().parents[3]
MEMBERS = (1, 2, 3)


class Store(ClusterTest):
    program: Path

    def setUp(self) -> None:
        self.start(*MEMBERS)

    def start(self, *ids: int) -> None:
        for id in ids:
            self.cluster.start(id, self.program, id)


def ask(id: int, method: str, path: str, body: str = "", **headers: object) -> tuple[int, str]:
    """Sends a request to member `id`, and retries on the other members until it gets a final
    response."""
    servers = [f"127.0.0.1:{8100 + it}" for it in MEMBERS[id - 1 :] + MEMBERS[: id - 1]]
    return request(servers, method, path, body, **headers)


class Axum(Store):
    program = ROOT / "target/debug/store-axum"

    def test_each_write_is_applied_once_under_kills(self) -> None:
        indexes: dict[str, int] = {}
        stop = threading.Event()

        def write(id: int) -> None:
            for number in itertools.takewhile(lambda _: not stop.wait(0.01), itertools.count()):
                key = f"{id}-{number}"
                _, index = ask(id, "PUT", f"/keys/{key}", key, Idempotency_Key=key)
                indexes[key] = int(index)

        def wait_for_writes() -> None:
            enough = len(indexes) + 10
            wait_until("writes", lambda: len(indexes) >= enough)

        with ThreadPoolExecutor() as pool:
            clients = [pool.submit(write, id) for id in MEMBERS]
            try:
                wait_for_writes()
                leader = json.loads(ask(1, "GET", "/readyz")[1])["leader"]
                for killed in ([leader], MEMBERS):
                    self.cluster.kill(*killed)
                    self.start(*killed)
                    wait_for_writes()
            finally:
                stop.set()
            for client in clients:
                client.result()
        # The store numbers the writes that it applies, and returns that index to the client. If a
        # write were applied twice, its client would see only one of the two indexes, leaving a gap.
        self.assertEqual(sorted(indexes.values()), list(range(1, len(indexes) + 1)))
        for id, (key, index) in zip(itertools.cycle(MEMBERS), indexes.items()):
            self.assertEqual(ask(id, "GET", f"/keys/{key}", Min_Index=index), (200, key))

    def test_the_store_answers_each_kind_of_request_correctly(self) -> None:
        self.assertEqual(ask(1, "PUT", "/keys/a", "tea", Idempotency_Key="a"), (200, "1"))
        self.assertEqual(ask(2, "PUT", "/keys/a", "rum", Idempotency_Key="a")[0], 400)
        self.assertEqual(ask(3, "GET", "/keys/a"), (200, "tea"))
        self.assertEqual(ask(3, "GET", "/keys/a", Min_Index="soon")[0], 400)
        self.assertEqual(ask(2, "DELETE", "/keys/b"), (404, "no such key"))
        self.assertEqual(ask(2, "DELETE", "/keys/a", Idempotency_Key="b")[0], 200)
        self.assertEqual(ask(1, "GET", "/keys/a")[0], 404)
        self.assertEqual(ask(2, "PUT", "/keys/b", "milk", Time_To_Live=1)[0], 200)
        wait_until("the key to expire", lambda: ask(3, "GET", "/keys/b") == (404, "no such key"))
        self.assertIn("raftcore_host_commit_index", ask(1, "GET", "/metrics")[1])
        self.assertEqual(self.cluster.stop(1, signal=signal.SIGINT), [0])


class Shards(Store):
    program = ROOT / "target/debug/examples/shards"

    def test_no_key_is_lost_when_a_host_is_killed(self) -> None:
        keys = range(40)
        for key in keys:
            self.assertEqual(self.cluster[1].call(f"put key-{key} value-{key}"), "ok")
        self.cluster.kill(1)
        for key in keys:
            self.assertEqual(self.cluster[2].call(f"get key-{key}"), f"value-{key}")
        self.start(1)
        self.assertEqual(self.cluster[1].call("count"), str(len(keys)))
        self.assertEqual(self.cluster[1].call("get other"), "no such key")
        wait_until(
            "every host to lead at least one group",
            lambda: set(json.loads(self.cluster[1].ask("leaders"))) == set(MEMBERS),
        )


if __name__ == "__main__":
    unittest.main()
