#!/usr/bin/env python3
"""Tests how the cost of a service's operations grows when the load is ten times as large.

    KV_BINARY=path/to/kv-c python3 tests/services/requests/growth.py

Cost is measured as the CPU time of the node's process, so the results hardly depend on the machine
or its load. Each test compares the cost of the same work at two sizes.
"""

import itertools
import os
import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from statistics import mean

from support import PATIENCE_SECONDS, Client, ServiceTest, free_port, wait_until, writing

CLIENTS = 64


def cpu_seconds(node):
    """The CPU time that a node's process has used so far, in all of its threads."""
    return time.clock_gettime(~node.process.pid << 3 | 2)  # as clock_getcpuclockid(3) computes it


class Growth(ServiceTest):
    """Tests on a single node."""

    def start(self, size, *arguments):
        return super().start(size, "--timeout-ms", str(1000 * PATIENCE_SECONDS), *arguments)

    def send(self, node, requests, clients=CLIENTS):
        """Sends `requests`, each a tuple (method, path, body), from several clients at once. Each
        request must succeed."""

        def work(share):
            with closing(Client(node.client_port, timeout=PATIENCE_SECONDS)) as client:
                for method, path, body in share:
                    answer = client.request(method, path, body)
                    self.assertLess(answer.status, 300, f"{method} {path}: {answer.reason}")

        with ThreadPoolExecutor(clients) as pool:
            list(pool.map(work, (requests[i::clients] for i in range(clients))))

    def cost(self, node, requests, clients=CLIENTS):
        """Sends `requests`, and returns the node's average CPU time per request."""
        before = cpu_seconds(node)
        self.send(node, requests, clients)
        return (cpu_seconds(node) - before) / len(requests)

    def expect_ratio(self, what, small, large, most):
        ratio = large / max(small, 1e-6)
        print(f"\n    {what}: {small * 1e6:.0f} us, then {large * 1e6:.0f} us: {ratio:.2f} times")
        self.assertLess(ratio, most, what)

    def test_request_cost_stays_flat_with_ten_times_the_keys(self):
        """Writes (including snapshots), reads and status requests cost nearly the same with ten
        times as many keys."""
        one = self.start(1, "--snapshot-entries", "50", "--catch-up-entries", "10")

        def costs(keys):
            self.send(one, [("PUT", f"/{i}", b"x" * 1000) for i in range(keys)])
            there = [f"/{i * keys // 1000}" for i in range(1000)]
            return {
                "a write": self.cost(one, [("PUT", path, b"y" * 1000) for path in there]),
                "a read": self.cost(one, [("GET", path, None) for path in there]),
                "a status": self.cost(one, [("GET", "/_/status", None)] * 1000),
            }

        small, large = costs(1000), costs(10_000)
        for what, cost in small.items():
            self.expect_ratio(what, cost, large[what], 2.5)

    def burst(self, node, count, head, body=b""):
        """The CPU time per request when `count` requests are pending at once."""
        streams = [socket.create_connection(("127.0.0.1", node.client_port)) for _ in range(count)]
        before = cpu_seconds(node)
        for i, stream in enumerate(streams):
            line = f"{head} HTTP/1.1\r\nHost: x\r\nContent-Length: {len(body)}\r\n\r\n"
            stream.sendall(line.replace("*", str(i)).encode() + body)
        for stream in streams:
            stream.settimeout(PATIENCE_SECONDS)
            self.assertIn(stream.recv(65536).split()[1], (b"200", b"204"))
            stream.close()
        return (cpu_seconds(node) - before) / count

    def test_request_cost_stays_flat_with_ten_times_the_concurrent_requests(self):
        one = self.start(1)
        for what, head, body in (("a write", "PUT /*", b"x"), ("a read", "GET /*", b"")):
            small = sum(self.burst(one, 90, head, body) for _ in range(10)) / 10
            large = sum(self.burst(one, 900, head, body) for _ in range(3)) / 3
            self.expect_ratio(f"{what} among others", small, large, 2.5)

    def test_write_cost_grows_at_most_linearly_with_the_value_size(self):
        """The sizes take turns, so that both meet the same snapshots, the same amount of stored
        data, and the same load on the machine."""
        one = self.start(1, "--snapshot-entries", "20", "--catch-up-entries", "5")

        def cost(count, size):
            return self.cost(one, [("PUT", f"/{size}-{i}", b"x" * size) for i in range(count)], 4)

        turns = [(cost(40, 100_000), cost(8, 1_000_000)) for _ in range(7)]
        small, large = map(mean, zip(*turns, strict=True))
        self.expect_ratio("a write of a value", small, large, 15)

    def test_adding_a_member_costs_at_most_linearly_more_in_a_larger_cluster(self):
        """The added members are never started, so they stay learners and the first node alone
        remains a quorum."""
        one = self.start(1)

        def add(first, count):
            urls = [(i, f"http://127.0.0.1:{free_port()}") for i in range(first, first + count)]
            return self.cost(one, [("POST", f"/{i}", url.encode()) for i, url in urls], 1)

        small = add(2, 5)
        add(7, 45)
        self.expect_ratio("adding a member", small, add(52, 5), 10)

    def test_restart_cpu_time_grows_at_most_linearly_with_the_number_of_keys(self):
        one = self.start(1, "--snapshot-entries", "100", "--catch-up-entries", "10")

        def restart(keys):
            self.send(one, [("PUT", f"/{i}", b"x" * 1000) for i in range(keys)])
            one.stop(PATIENCE_SECONDS)
            self.service.start(one)
            wait_until("the node to answer", one.status)
            used = cpu_seconds(one)
            self.service.wait_for_leader()
            return used

        small, large = restart(1000), restart(10_000)
        self.expect_ratio("a restart", small, large, 15)

    def test_disk_usage_is_a_small_multiple_of_the_stored_data(self):
        """Disk usage stays proportional to the data, however often the keys are overwritten."""
        one = self.start(1, "--snapshot-entries", "50", "--catch-up-entries", "10")
        self.send(one, [("PUT", f"/{i % 10}", b"x" * 100_000) for i in range(1000)], 4)
        size = sum(
            os.stat(os.path.join(where, name)).st_blocks * 512
            for where, _, names in os.walk(one.data)
            for name in names
        )
        print(f"\n    {size / 1e6:.0f} MB after 100 MB of writes")
        self.assertLess(size, 50_000_000)

    def test_writes_continue_during_a_large_snapshot(self):
        one = self.start(1, "--snapshot-entries", "10", "--catch-up-entries", "5")
        self.send(one, [("PUT", f"/{i}", b"x" * 1_000_000) for i in range(80)], 4)
        wait_until("a first snapshot", lambda: one.status()["snapshot_index"] > 0)
        members = itertools.count(2)

        def writes_during_a_snapshot():
            # A new member needs a snapshot whose membership includes it.
            url = f"http://127.0.0.1:{free_port()}".encode()
            added = int(one.ask("POST", f"/{next(members)}", url).headers["Raft-Index"])
            applied = 0

            def new_snapshot():
                nonlocal applied
                if (status := one.status())["snapshot_index"] >= added:
                    return status["snapshot_index"]
                applied = status["applied"]
                return None

            index = wait_until("a new snapshot", new_snapshot)
            return applied - index

        # On a busy disk, a snapshot can end before the next write is synced. A service whose
        # snapshots stop the writes applies none, however many snapshots it makes.
        with writing(one, b"x"):
            wait_until("writes during a snapshot", lambda: writes_during_a_snapshot() > 5)


if __name__ == "__main__":
    unittest.main(verbosity=2)
