"""Runs a TLS cluster of the test service `ledger.rs` with clients, and checks for lost writes."""

import itertools
import shutil
import socket
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from processes import PATIENCE_SECONDS, wait_until
from support import ROOT, Case

LEDGER = ROOT / "target/debug/examples/ledger"
WRITERS = 3


@dataclass(frozen=True)
class Write:
    """A write that was acknowledged."""

    result: str
    """The string that the state machine stores for this write, in the form INDEX:KEY."""
    entry: int
    """The index of the write's log entry, or a later index."""

    @property
    def index(self) -> int:
        return int(self.result.partition(":")[0])


def ask(host: int, line: str) -> list[str]:
    """Sends a line to a host, and returns the words of its response. The first word is "ok" or an
    error kind."""
    try:
        client = socket.create_connection(("127.0.0.1", 8100 + host), PATIENCE_SECONDS)
    except OSError:
        return ["NotAccepted"]
    with client, client.makefile() as answers:
        try:
            client.sendall(f"{line}\n".encode())
            answer = answers.readline()
        except OSError:
            answer = ""
    return answer.split() if answer.endswith("\n") else ["OutcomeUnknown"]


class Ledger(Case):
    def setUp(self) -> None:
        super().setUp()
        self.certificates = self.folder / "certificates"
        self.addresses: dict[int, str] = {}
        self.founders: tuple[int, ...] = ()
        # The command under which a host runs, if it has one.
        self.prefixes: dict[int, tuple[str, ...]] = {}
        self.running = self.cluster.running
        self.keys = itertools.count()
        self.acknowledged: list[Write] = []
        self.refused: set[str] = set()
        self.skipped: set[int] = set()

    # ---- hosts

    def data(self, host: int) -> Path:
        return self.folder / f"data-{host}"

    def plan(self, *hosts: int, network: str = "127.0.1") -> None:
        """Chooses these hosts as the initial members, and gives them addresses and certificates."""
        self.founders = hosts
        self.addresses |= {host: f"{network}.{host}:7100" for host in hosts}
        verb = "add" if self.certificates.exists() else "init"
        names = (f"{host}={network}.{host}" for host in hosts)
        self.must("raftcore", "certs", verb, self.certificates, *names)
        self.copy_certificates(*hosts)

    def found(self, *hosts: int, program: str = "old") -> None:
        self.plan(*hosts)
        self.start(*hosts, program=program, first_start="found")
        self.ready(*hosts)
        self.write(5)

    def copy_certificates(self, *hosts: int) -> None:
        for host in hosts:
            folder = self.folder / f"tls-{host}"
            folder.mkdir(exist_ok=True)
            for name in ("authority.pem", f"host-{host}.pem", f"host-{host}.key"):
                Path(shutil.copy(self.certificates / name, folder / "new")).replace(folder / name)

    def members(self) -> list[str]:
        return [f"{host}={self.addresses[host]}" for host in self.founders]

    def start(
        self, *hosts: int, program: str = "old", first_start: str = "auto", **settings: str
    ) -> None:
        """Starts hosts. A setting such as `cluster` becomes the variable `LEDGER_CLUSTER`."""
        settings["first_start"] = first_start
        env = {f"LEDGER_{name.upper()}": value for name, value in settings.items()}
        for host in hosts:
            members = ",".join(self.members())
            tls, clients = self.folder / f"tls-{host}", f"127.0.0.1:{8100 + host}"
            command = (LEDGER, host, self.data(host), tls, clients, members, program)
            self.cluster.start(host, *self.prefixes.get(host, ()), *command, env=env)

    def destroy(self, *hosts: int) -> None:
        """Kills hosts, and removes their data folders."""
        for host in hosts:
            self.running[host].kill()
        self.cluster.stop(*hosts)
        for host in hosts:
            shutil.rmtree(self.data(host))

    def ready(self, *hosts: int) -> None:
        for host in hosts:
            self.tool("ready", self.data(host), "--wait")

    def roll(self, *hosts: int, program: str) -> None:
        """Restarts these hosts one after the other, each with the given version of the program."""
        for host in hosts:
            self.tool("wait-safe-to-stop", self.data(host))
            self.cluster.stop(host)
            self.start(host, program=program)
            self.ready(host)

    def add(self, host: int, at: int) -> None:
        def attempt() -> bool:
            self.tool("members", "add", self.data(at), host, self.addresses[host], "--wait")
            return self.execute("raftcore", "ready", self.data(host), "--wait").returncode == 0

        # The host may have lost its data and still be listed as a member. `members add` has no
        # effect while the leader considers that old member alive, so retry.
        wait_until(f"host {host} to join", attempt)

    def replace_disk(self, host: int, at: int, program: str = "old") -> None:
        self.destroy(host)
        self.start(host, program=program)
        self.add(host, at)

    def status(self, host: int) -> Any:
        [group] = self.json("status", self.data(host))["groups"]
        return group

    def wait_for_log(self, text: str, *hosts: int) -> int:
        """Returns one of the hosts that has logged this text."""
        return wait_until(text, lambda: [it for it in hosts if text in self.cluster.log(it)])[0]

    def fail_a_command(self) -> int:
        """Sends the command "fail", which makes the state machine's `apply` fail. Returns a host
        that has stopped at that command."""

        def attempt() -> list[int]:
            failed = [it for it in self.running if "planted bug" in self.cluster.log(it)]
            if not failed:
                ask(min(self.running), "fail")
            return failed

        return wait_until("a host to stop at the failing command", attempt)[0]

    def skip(self, host: int) -> None:
        """Uses the `raftcore` tool to inspect and skip the failing command at which a host has
        stopped."""
        index = self.json("log", "show", self.data(host))["index"]
        self.assertEqual(self.tool("log", "show", self.data(host), "--raw"), "fail")
        self.tool("log", "skip", self.data(host), index, "--yes")
        self.skipped.add(index)

    # ---- clients

    def write_once(self, padding: int = 0) -> list[str]:
        number, hosts = next(self.keys), list(self.running) or [1]
        key = f"key-{number}" + "x" * padding
        answer = ask(hosts[number % len(hosts)], f"add {key}")
        if answer[0] == "ok":
            self.acknowledged.append(Write(answer[2], int(answer[1])))
        elif answer[0] != "OutcomeUnknown":
            self.refused.add(key)
        return answer

    def write(self, count: int) -> list[Write]:
        """Writes until `count` writes are acknowledged. Returns these writes, plus any background
        writes acknowledged meanwhile."""
        before = len(self.acknowledged)
        for _ in range(count):
            wait_until("a write", lambda: self.write_once()[0] == "ok")
        return self.acknowledged[before:]

    @contextmanager
    def load(self) -> Iterator[None]:
        """Runs background clients that write to all running hosts during a `with` block. After the
        block, no write is in flight."""
        ends = threading.Event()

        def keep_writing() -> None:
            while not ends.wait(0.05):
                self.write_once()

        with ThreadPoolExecutor(WRITERS) as pool:
            writers = [pool.submit(keep_writing) for _ in range(WRITERS)]
            try:
                yield
            finally:
                ends.set()
            for writer in writers:
                writer.result()

    def state(self, host: int) -> list[str]:
        def attempt() -> list[str] | None:
            answer = ask(host, "list")
            return answer if answer[0] == "ok" else None

        return wait_until(f"a read on host {host}", attempt)[2:]

    def check(self) -> None:
        """Checks each running host's state: every acknowledged write must appear once, at its
        index, and no refused write may appear."""
        self.write(3 * len(self.running))
        expected = {write.result for write in list(self.acknowledged)}
        states = [self.state(host) for host in self.running]
        for state in states:
            self.assertEqual(expected - set(state), set(), "acknowledged writes are lost")
            indexes, keys = zip(*(entry.lower().split(":") for entry in state), strict=True)
            self.assertEqual(len(set(keys)), len(keys), "a write was applied twice")
            self.assertEqual(self.refused & set(keys), set(), "refused writes were applied")
            numbers = range(1, len(state) + len(self.skipped) + 1)
            self.assertEqual(list(map(int, indexes)), [n for n in numbers if n not in self.skipped])
            self.assertEqual(state[: len(states[0])], states[0], "the members differ")

    def accept_loss(self, host: int, was_announced: Callable[[Write], bool]) -> list[Write]:
        """Returns the acknowledged writes that are missing on `host`, and removes them from
        `self.acknowledged`. `was_announced` reports whether the `raftcore` tool warned that a write
        would be lost. Fails if a write is missing without such a warning."""
        state = set(self.state(host))
        lost = [write for write in self.acknowledged if write.result not in state]
        self.assertEqual([it for it in lost if not was_announced(it)], [], "lost without notice")
        self.acknowledged = [write for write in self.acknowledged if write.result in state]
        return lost
