#!/usr/bin/env python3
"""Runs examples/host/workers on three hosts under gunicorn and uvicorn. While clients write, it
kills owners, other workers and leaders, and reloads the servers. It does the same under long polls.

Run tools/python-env first. Options such as `-k uvicorn` are passed to unittest.
"""

import http.client
import itertools
import json
import os
import re
import signal
import sys
import threading
import unittest
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from guestbook_servers import BIN, GUNICORN, IDS, UVICORN, Servers
from processes import PATIENCE_SECONDS, request, wait_until


class Workers(Servers):
    def setUp(self) -> None:
        super().setUp()
        self.is_over = threading.Event()
        # Each acknowledged name, with the place in the guestbook that the answer gave it.
        self.places: dict[str, int] = {}
        self.refused: set[str] = set()

    def test_gunicorn_under_faults_keeps_each_write_once(self) -> None:
        self.check_under_faults(GUNICORN)

    def test_gunicorn_with_preload_and_max_requests_keeps_each_write_once(self) -> None:
        self.check_under_faults(f"{GUNICORN} --preload --max-requests 15")
        self.assertIn("Autorestarting worker", self.cluster.log())

    def test_uvicorn_under_faults_keeps_each_write_once(self) -> None:
        self.check_under_faults(UVICORN)

    def test_host_in_its_own_process_restarts_under_running_workers(self) -> None:
        (self.cluster.folder / "gunicorn.conf.py").unlink()
        self.members = self.members.split(",")[0]
        self.start(1, GUNICORN)
        for place in ("1", "2"):
            self.cluster.start("host", BIN / "python", "owner.py", env=self.variables(1))
            answer = request([self.servers[1]], "POST", "/ann", Idempotency_Key=place)
            self.assertEqual(answer, (200, place))
            self.assertEqual(self.cluster.stop("host", signal=signal.SIGTERM), [0])

    def test_gunicorn_serves_long_polls_from_all_workers_through_takeovers(self) -> None:
        self.start(1, f"{GUNICORN} --access-logfile polls --access-logformat %(p)s%(U)s:%(s)s")
        for id in IDS[1:]:
            self.start(id, f"{GUNICORN} --workers 1")
        self.names: list[str] = []
        # Each watcher occupies one of the four workers, and has the names that it has last seen.
        self.watchers: list[list[str]] = [[] for _ in range(4)]
        with ThreadPoolExecutor(len(self.watchers)) as pool:
            self.clients = [pool.submit(self.watch, names) for names in self.watchers]
            try:
                self.change_under_takeovers()
            finally:
                self.is_over.set()
                self.kill_server(1)
        for client in self.clients:
            client.result()

    def test_workers_serve_health_and_local_reads_on_a_new_owner_without_a_quorum(self) -> None:
        self.members = self.members.rpartition(",")[0]
        self.start(1, GUNICORN)
        self.start(2, UVICORN)
        self.assertEqual(request([self.servers[1]], "POST", "/ann", Idempotency_Key=1), (200, "1"))
        for id in (1, 2):
            self.assertEqual(request([self.servers[id]], "GET", "/readyz")[0], 200)
            self.assertEqual(request([self.servers[id]], "GET", "/"), (200, '["ann"]'))
        for id in (1, 2):
            self.cluster.stop(id, signal=signal.SIGTERM)
        for id, command in ((1, GUNICORN), (2, UVICORN)):
            self.start(id, command)
            self.assertIn("raftcore_host_term", request([self.servers[id]], "GET", "/metrics")[1])
            status, body = self.get(id, "/readyz")
            self.assertEqual((status, json.loads(body)["is_ready"]), (503, False))
            _, body = request([self.servers[id]], "GET", "/after/0")
            self.assertEqual(json.loads(body)["names"], ["ann"])
            self.kill_server(id)

    def test_400_long_polls_on_the_owner_fit_into_1024_files(self) -> None:
        self.members = self.members.split(",")[0]
        # With one worker, all polls reach the owner.
        self.start(1, f"{UVICORN} --workers 1", before=("prlimit", "--nofile=1024"))
        self.assertEqual(request([self.servers[1]], "POST", "/ann", Idempotency_Key=1), (200, "1"))
        with ExitStack() as stack:
            polls = [
                stack.enter_context(
                    closing(http.client.HTTPConnection(self.servers[1], timeout=PATIENCE_SECONDS))
                )
                for _ in range(400)
            ]
            # Half of the polls wait for indexes that never come, each for another one.
            for number, poll in enumerate(polls):
                poll.request("GET", f"/after/{1 if number < 200 else number}")
            for _ in range(20):
                self.assertEqual(self.get(1, "/readyz")[0], 200)
                self.assertLess(len(os.listdir(f"/proc/{self.cluster[1].pid}/fd")), 600)
            self.assertEqual(request([self.servers[1]], "POST", "/bob"), (200, "2"))
            for poll in polls[:200]:
                response = poll.getresponse()
                answer = (response.status, response.read().decode())
                if response.status == 503:  # On a busy machine, a poll can end before the write.
                    answer = self.get(1, "/after/1")
                self.assertEqual(answer, (200, '{"index":2,"names":["ann","bob"]}'))
            self.assertEqual({poll.getresponse().status for poll in polls[200:]}, {503})
        self.assertNotIn("Too many open files", self.cluster.log())

    def test_a_long_poll_under_uvicorn_continues_with_the_next_owner(self) -> None:
        self.members = self.members.split(",")[0]
        self.start(1, UVICORN)
        self.names, self.watchers = [], [[] for _ in range(8)]
        self.servers[2] = self.servers[1]
        with ThreadPoolExecutor(len(self.watchers)) as pool:
            self.clients = [pool.submit(self.watch, names) for names in self.watchers]
            try:
                for _ in range(2):
                    self.change()
                    os.kill(self.workers(1, "has the host")[-1], signal.SIGKILL)
                    self.change()
            finally:
                self.is_over.set()
                self.kill_server(1)
        for client in self.clients:
            client.result()

    def change_under_takeovers(self) -> None:
        for _ in range(3):
            self.change_until_all_workers_have_answered()
            owner = wait_until("an owner", lambda: self.workers(1, "has the host"))[-1]
            os.kill(owner, signal.SIGKILL)
            self.change()
        old = set(self.workers(1, "stands by"))
        self.cluster[1].send_signal(signal.SIGHUP)
        wait_until(
            "the reload", lambda: self.change() and old.isdisjoint(self.workers(1, "stands"))
        )
        self.change_until_all_workers_have_answered()
        self.assertGreaterEqual(self.cluster.log(1).count("has the host"), 5)

    def check_under_faults(self, command: str) -> None:
        for id in IDS:
            self.start(id, command)
        with ThreadPoolExecutor(2 * len(IDS)) as pool:
            writes = (self.write_with_id, self.write_without_id)
            self.clients = [pool.submit(self.keep_writing, id, it) for id in IDS for it in writes]
            try:
                self.cause_faults(command)
            finally:
                self.is_over.set()
        for client in self.clients:
            client.result()
        for server in self.servers.values():
            names = json.loads(request([server], "GET", "/")[1])
            self.assertEqual([name for name, count in Counter(names).items() if count > 1], [])
            self.assertEqual(self.places.items() - set(zip(names, itertools.count(1))), set())
            self.assertEqual(self.refused.intersection(names), set())
        terms = [term for id in IDS for term in self.terms(id)]
        self.assertEqual(sorted(terms), sorted(set(terms)))
        self.assertGreaterEqual(len(terms), 3)

    def cause_faults(self, command: str) -> None:
        self.wait_for_writes()
        self.kill_worker(self.leader() % 3 + 1, is_owner=True)
        self.kill_worker(self.leader(), is_owner=False)
        self.kill_worker(self.leader(), is_owner=True)

        id = self.leader()
        old = set(self.workers(id, "stands by"))
        self.cluster[id].send_signal(signal.SIGHUP)
        wait_until("the reload", lambda: old.isdisjoint(self.workers(id, "stands by")))
        self.wait_for_writes()

        id = self.leader()
        self.kill_server(id)
        wait_until("the job on another host", lambda: self.leader() != id)
        self.start(id, command)
        self.wait_for_writes()

    # ---- Servers

    def kill_worker(self, id: int, *, is_owner: bool) -> None:
        def kill() -> int | None:
            owners = self.workers(id, "has the host")
            others = [it for it in self.workers(id, "stands by") if it not in owners]
            for worker in reversed(owners if is_owner else others):
                with suppress(ProcessLookupError):
                    os.kill(worker, signal.SIGKILL)
                    return worker
            return None

        wait_until("a worker to kill", kill)
        self.wait_for_writes()

    # ---- Clients

    def keep_writing(self, id: int, write: Callable[[int, str], None]) -> None:
        for number in itertools.count():
            if self.is_over.wait(0.01):
                return
            write(id, f"{id}-{write.__name__}-{number}")

    def write_with_id(self, id: int, name: str) -> None:
        status, body = request([self.servers[id]], "POST", f"/{name}", Idempotency_Key=name)
        self.assertEqual(status, 200, body)
        self.places[name] = int(body)

    def write_without_id(self, id: int, name: str) -> None:
        link = http.client.HTTPConnection(self.servers[id], timeout=PATIENCE_SECONDS)
        with suppress(OSError, http.client.HTTPException), closing(link):
            link.request("POST", f"/{name}")
            response = link.getresponse()
            self.assertIn(response.status, (200, 503, 504))
            if response.status == 200:
                self.places[name] = int(response.read())
            elif response.status == 503:
                self.refused.add(name)

    def watch(self, names: list[str]) -> None:
        index = 0
        while not self.is_over.wait(0.01):
            with suppress(OSError, http.client.HTTPException):
                status, body = self.get(1, f"/after/{index}")
                self.assertIn(status, (200, 503))
                if status == 200:
                    answer = json.loads(body)
                    self.assertGreater(answer["index"], index)
                    self.assertEqual(answer["names"][: len(names)], names)
                    index = answer["index"]
                    names[:] = answer["names"]

    def change(self) -> bool:
        """Writes a name on another host. No later write helps a watcher that misses it."""
        name = f"guest-{len(self.names)}"
        status, body = request([self.servers[2]], "POST", f"/{name}", Idempotency_Key=name)
        self.assertEqual(status, 200, body)
        self.names.append(name)

        def have_all_seen_it() -> bool:
            self.check_clients()
            return all(names == self.names for names in self.watchers)

        return wait_until(f"{name} at all watchers", have_all_seen_it)

    def change_until_all_workers_have_answered(self) -> None:
        def have_all_answered() -> bool:
            self.change()
            polls = (self.cluster.folder / "polls").read_text()
            answered = set(map(int, re.findall(r"<(\d+)>/after/\d+:200", polls)))
            return len(answered.intersection(self.workers(1, "stands by"))) == len(self.watchers)

        wait_until("long polls from all workers", have_all_answered)

    def check_clients(self) -> None:
        for client in self.clients:
            if client.done():
                client.result()

    def wait_for_writes(self) -> None:
        """Waits until each client has ten more acknowledged writes."""
        before = len(self.places)

        def have_all_written() -> bool:
            self.check_clients()
            counts = Counter(name.rpartition("-")[0] for name in list(self.places)[before:])
            return len(counts) == len(self.clients) and min(counts.values()) >= 10

        wait_until("writes on all hosts", have_all_written)


if __name__ == "__main__":
    # Stop the servers also after SIGTERM, which does not reach their process groups.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    unittest.main()
