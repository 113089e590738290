#!/usr/bin/env python3
"""Tests the client of examples/host/workers, and the commands of docs/src/host-clients.md. Servers
are killed and paused while several clients write, some of them with a wrong clock.

Run tools/python-env first. Options such as `-k tls` are passed to unittest.
"""

import importlib.util
import itertools
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import sys
import threading
import time
import unittest
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from http.client import InvalidURL
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from guestbook_servers import BIN, GUNICORN, IDS, ROOT, UVICORN, Servers
from processes import PATIENCE_SECONDS, free_addresses, request, wait_until

PAGE = (ROOT / "docs/src/host-clients.md").read_text().replace("\\\n", "")
# The tests' `request_window` and MAX_LIFETIME, in seconds.
WINDOW = 10


def load_client(clock_error: float = 0) -> Any:
    """Returns a copy of the client's module, whose clock is wrong by these seconds."""
    spec = importlib.util.spec_from_file_location(
        "client", ROOT / "examples/host/workers/client.py"
    )
    assert spec and spec.loader
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    clock = vars(time) | {"time": lambda: time.time() + clock_error}
    vars(module)["time"] = SimpleNamespace(**clock)
    return module


def from_guide(start: str) -> str:
    """Returns the page's first command that begins with these words."""
    return " ".join(re.findall(rf"^{start}.*", PAGE, re.MULTILINE)[0].split())


class Rules(unittest.TestCase):
    """Runs the client against a server that gives a list of answers."""

    def outcome(self, *answers: int | str) -> str:
        script = list(answers)
        self.requests: list[tuple[str, str, str]] = []
        requests, is_over = self.requests, threading.Event()

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                headers = self.headers
                requests.append((self.path, headers["Idempotency-Key"], headers["Deadline"]))
                answer = script.pop(0)
                # The client's time is up when the script is.
                client.time.monotonic = lambda: 0 if script else PATIENCE_SECONDS
                if answer == "hang":
                    is_over.wait(PATIENCE_SECONDS)
                elif answer == "cut":
                    self.wfile.write(b"HTTP/1.1 200 OK\r\n")
                elif answer != "close":
                    self.wfile.write(f"HTTP/1.1 {answer} -\r\nContent-Length: 1\r\n\r\n7".encode())

        client = load_client()
        client.time.monotonic = lambda: 0
        with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
            threading.Thread(target=server.serve_forever, args=[0.01]).start()
            members = [*free_addresses([1]).values(), f"127.0.0.1:{server.server_port}"]
            patience = 3 if "hang" in answers else PATIENCE_SECONDS
            try:
                return str(client.Client(members, attempt_timeout=patience).sign("a/b é"))
            except client.Failed as error:
                return type(error).__name__
            finally:
                is_over.set()
                server.shutdown()

    def test_only_a_result_or_a_rejection_settles_an_attempt_in_doubt(self) -> None:
        for doubt in (504, 500, "close", "cut"):
            with self.subTest(doubt):
                self.assertEqual(self.outcome(doubt, 200), "7")
                self.assertEqual(self.outcome(doubt, 409), "Rejected")
                for last in (503, 412, 422):
                    self.assertEqual(self.outcome(doubt, last), "Unknown")

    def test_a_command_without_doubt_was_not_applied(self) -> None:
        self.assertEqual(self.outcome(503, 503), "NotApplied")
        for refusal in (412, 422):
            self.assertEqual(self.outcome(503, refusal, 200), "NotApplied")

    def test_a_malformed_address_is_refused_before_any_call(self) -> None:
        for address in (" 127.0.0.1:1", "127.0.0.1:port", "a..b:1"):
            with self.assertRaises((ValueError, InvalidURL)):
                load_client().Client(["127.0.0.1:1", address])

    def test_all_attempts_have_one_id_and_one_deadline(self) -> None:
        self.assertEqual(self.outcome("hang", 503, 504, 200), "7")
        self.assertEqual(Counter(self.requests).most_common()[0][1], 4)
        self.assertEqual(self.requests[0][0], "/a%2Fb%20%C3%A9")


class Guestbook(Servers):
    def edit(self, file: str, old: str, new: str) -> None:
        path = self.cluster.folder / file
        self.assertEqual(path.read_text().count(old), 1)
        path.write_text(path.read_text().replace(old, new))

    def execute(self, command: str) -> subprocess.CompletedProcess[str]:
        program, *arguments = command.split()
        return subprocess.run(
            [BIN / program, *arguments],
            cwd=self.cluster.folder,
            text=True,
            capture_output=True,
            timeout=PATIENCE_SECONDS,
            check=False,
        )

    def upgrade(self) -> None:
        command = from_guide("raftcore upgrade")
        wait_until("the upgrade", lambda: self.execute(command).returncode == 0)

    def names(self, id: int = 1) -> list[str]:
        names: list[str] = json.loads(request([self.servers[id]], "GET", "/")[1])
        return names


class Requests(Guestbook):
    def post(self, id: int, name: str, **headers: object) -> tuple[int, str]:
        return request([self.servers[id]], "POST", f"/{name}", "", **headers)

    def test_both_servers_give_the_statuses_of_the_page(self) -> None:
        # A program that copies the example has rejections of its own.
        append = "        self.names.append(name)\n"
        rule = "        if name == 'nobody':\n            raise raftcore.Rejected('no name')\n"
        self.edit("guestbook.py", append, rule + append)
        self.members = self.members.rpartition(",")[0]
        self.start(1, f"{GUNICORN} --workers 1")
        self.start(2, f"{UVICORN} --workers 1")
        self.assertEqual(self.post(1, "ann", Idempotency_Key="old"), (200, "1"))

        client = load_client()
        for id in (1, 2):
            self.names(id)
            with self.assertRaisesRegex(client.NotApplied, f"raftcore upgrade guestbook-{id}"):
                server = [self.servers[id]]
                client.Client(server, timeout=0, attempt_timeout=PATIENCE_SECONDS).sign("early")
        self.upgrade()

        now = int(time.time())
        for id in (1, 2):
            self.assertEqual(self.post(id, "ann", Idempotency_Key="old"), (200, "1"))
            for name, deadline, expected in (
                ("bob", now + 290, 200),
                ("nobody", now + 290, 409),
                ("nobody", now - 60, 412),
                ("eve", now + 3600, 412),
                ("eve", "nan", 422),
                ("eve", "9" * 30, 422),
            ):
                key = f"{name}{deadline}"
                status, body = self.post(id, name, Idempotency_Key=key, Deadline=deadline)
                self.assertEqual(status, expected, body)
            self.assertEqual(self.post(id, "eve", Deadline=now + 290)[0], 422)
            self.assertEqual(self.post(id, "nobody")[0], 409)
        self.assertEqual(self.names(), ["ann", "bob"])

        # A released server would propose the bare name for the same request.
        script = self.cluster.folder / "released.py"
        call = "raftcore.connect('guestbook-1.sock', timeout=300).propose_once('old', 'ann')"
        script.write_text(f"import raftcore; print({call})")
        self.assertEqual(self.execute("python released.py").stdout, "1\n")

    def test_mutual_tls_admits_only_clients_of_its_own_authority(self) -> None:
        certificates = re.sub(r"db\d", "127.0.0.1", from_guide("raftcore certs"))
        for command in (certificates, certificates.replace(" web ", " hosts ")):
            self.assertEqual(self.execute(command).returncode, 0)
        self.members = self.members.rpartition(",")[0]
        for id, server, command in ((1, "uvicorn", UVICORN), (2, "gunicorn", GUNICORN)):
            options = re.findall(r"--\S*cert.*", from_guide(server))[0]
            self.start(id, f"{command} --workers 1 {options.replace('host-1', f'host-{id}')}")
        self.upgrade()

        client, web = load_client(), self.cluster.folder / "web"
        stranger = [web / "authority.pem", *sorted(web.with_name("hosts").glob("host-1.*"))[::-1]]
        for id in (1, 2):
            command = from_guide("python client.py db1")
            command = re.sub(r"db1\S*", self.servers[id], command)
            done = self.execute(command)
            self.assertEqual(done.stdout, f"{id}\n", done.stderr)
            anonymous = ssl.create_default_context(cafile=web / "authority.pem")
            for tls in (None, anonymous, client.mutual_tls(*stranger)):
                with self.assertRaisesRegex(client.Failed, "no answer|no connection"):
                    client.Client([self.servers[id]], tls, timeout=0).sign("eve")
        self.assertEqual(self.execute(command.replace(" ann ", " ")).stdout, '["ann", "ann"]\n')


class Faults(Guestbook):
    def setUp(self) -> None:
        super().setUp()
        self.edit("guestbook.py", "MAX_LIFETIME = 300", f"MAX_LIFETIME = {WINDOW}")
        self.edit("owner.py", "verify_interval=60", f"request_window={WINDOW}")
        shutil.copy(Path(__file__).with_name("pausing.py"), self.cluster.folder)
        self.commands = {
            1: GUNICORN.replace("wsgi:", "pausing:") + " --workers 2 --timeout 0",
            2: f"{UVICORN} --workers 1",
            3: f"{GUNICORN} --workers 2 --timeout 0",
        }
        for id in IDS:
            self.start(id, self.commands[id])
        self.upgrade()
        # Each name's place in the guestbook, or the name of its error.
        self.outcomes: dict[str, int | str] = {}
        self.numbers = itertools.count()

    def signer(self, prefix: str, ids: list[int], clock_error: float = 0) -> Callable[[], str]:
        module = load_client(clock_error)
        members = [self.servers[id] for id in ids]
        client = module.Client(members, timeout=WINDOW / 2, attempt_timeout=1)

        def sign() -> str:
            name = f"{prefix}-{next(self.numbers)}"
            try:
                self.outcomes[name] = client.sign(name)
            except module.Failed as error:
                self.outcomes[name] = type(error).__name__
            return name

        return sign

    def signal_server(self, id: int, number: int) -> None:
        os.killpg(self.cluster[id].pid, number)

    def check_outcomes(self) -> None:
        for id in IDS:
            names = self.names(id)
            self.assertEqual([name for name, count in Counter(names).items() if count > 1], [])
            places = dict(zip(names, itertools.count(1)))
            for name, outcome in self.outcomes.items():
                if outcome != "Unknown":
                    self.assertEqual(places.get(name, "NotApplied"), outcome, name)

    def sign_while_server_1_pauses(self, clock_error: float = 0) -> int | str | None:
        """Lets server 1 propose a command after the group has forgotten its id. Returns the outcome
        that the client had by then, or None if it has not reached that server."""
        ended = self.cluster.log(1).count("paused proposal")
        (flag := self.cluster.folder / "pause").touch()
        name = self.signer("paused", [1, 2, 3], clock_error)()
        with suppress(FileNotFoundError):
            flag.unlink()
            return None
        time.sleep(WINDOW + 1)
        self.signal_server(1, signal.SIGCONT)
        wait_until("its end", lambda: self.cluster.log(1).count("paused proposal") > ended)
        return self.outcomes[name]

    def test_a_proposal_that_was_paused_beyond_the_window_is_not_applied_again(self) -> None:
        wait_until("a success", lambda: isinstance(self.sign_while_server_1_pauses(), int))
        self.check_outcomes()
        self.assertIn("has ended: the deadline has passed", self.cluster.log(1))

    def test_a_deadline_beyond_the_window_does_not_double_a_paused_proposal(self) -> None:
        outcome = wait_until("a pause", lambda: self.sign_while_server_1_pauses(clock_error=3600))
        self.check_outcomes()
        self.assertEqual((outcome, self.names()), ("Unknown", []))

    def test_no_write_is_lost_or_doubled_under_kills_pauses_and_wrong_clocks(self) -> None:
        errors = {"right": 0, "behind": -2, "ahead": 3, "long-ago": -3600, "far-ahead": 3600}
        is_over = threading.Event()

        def keep_signing(number: int, prefix: str) -> None:
            ids = [IDS[(number + step) % 3] for step in range(3)]
            sign = self.signer(prefix, ids, errors[prefix])
            while not is_over.wait(0.02):
                sign()

        with ThreadPoolExecutor(len(errors)) as pool:
            clients = [pool.submit(keep_signing, *it) for it in enumerate(errors)]
            try:
                self.cause_faults()
            finally:
                is_over.set()
        for client in clients:
            client.result()
        self.check_outcomes()
        self.assertEqual({it.split("-")[0] for it in self.names()}, {"right", "behind", "ahead"})

    def cause_faults(self) -> None:
        self.wait_for_writes()
        id = self.leader()
        self.kill_server(id)
        self.wait_for_writes()
        self.start(id, self.commands[id])
        self.names(id)

        id = self.leader()
        self.signal_server(id, signal.SIGSTOP)
        self.wait_for_writes()
        time.sleep(WINDOW)
        self.signal_server(id, signal.SIGCONT)
        self.wait_for_writes()

        # Without a quorum, each client's calls end as unknown or as not applied.
        before = len(self.outcomes)
        self.signal_server(2, signal.SIGSTOP)
        self.kill_server(3)
        wait_until("failures", lambda: list(self.outcomes.values())[before:].count("Unknown") >= 3)
        self.signal_server(2, signal.SIGCONT)
        self.start(3, self.commands[3])
        self.wait_for_writes()

    def wait_for_writes(self) -> None:
        """Waits until each client with a usable clock has five more acknowledged writes."""
        before = len(self.outcomes)

        def have_all_written() -> bool:
            recent = list(self.outcomes.items())[before:]
            counts = Counter(name.split("-")[0] for name, it in recent if isinstance(it, int))
            return min(counts[it] for it in ("right", "behind", "ahead")) >= 5

        wait_until("writes of all clients", have_all_written)


if __name__ == "__main__":
    # Stop the servers also after SIGTERM, which does not reach their process groups.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    unittest.main()
