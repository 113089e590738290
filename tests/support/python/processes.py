"""Test helpers for clusters of processes: start, query and kill them, wait for conditions, and find
free ports.

    class Queue(ClusterTest):
        def test_a_job_survives_a_kill(self) -> None:
            for id in (1, 2, 3):
                self.cluster.start(id, PROGRAM, id)
            self.cluster[1].call("push tea")
            self.cluster.kill(1)
            self.assertIn("tea", self.cluster[2].call("list"))

`Process` is a child process that answers each input line with an output line. `Cluster` runs
several processes in a temporary folder, and shows their logs after a failure. `ClusterTest` gives
each test a cluster. `wait_until` waits for a condition, and `request` waits for an HTTP response.
`free_port` finds free ports. Programs with fixed ports run in their own network namespace, through
`OWN_NETWORK`.
"""

import http.client
import itertools
import os
import random
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Any

PATIENCE_SECONDS = 300
"""How long a test waits before it assumes a hang. No test has a shorter deadline."""
OWN_NETWORK = ["unshare", "--map-root-user", "--net", "--mount"]
OWN_NETWORK += ["sh", "-c", 'ip link set lo up && exec "$@"', "-"]
RETRYABLE = re.compile("not accepted|the outcome is unknown")
"""Matches the host's error messages after which a client should retry."""

Name = int | str

# Held while `free_port` probes ports: a child process that started meanwhile would inherit the
# probing sockets.
_probing = threading.Lock()


def wait_until[T](what: str, condition: Callable[[], T | None]) -> T:
    """Calls `condition` repeatedly, and returns its first truthy result."""
    began = time.monotonic()
    while not (result := condition()):
        waited = time.monotonic() - began
        if waited > PATIENCE_SECONDS:
            raise TimeoutError(f"timed out waiting for {what}")
        time.sleep(min(waited / 5, 0.5))
    return result


class Process(subprocess.Popen[str]):
    """A program that reads lines and prints lines. It is killed at the end of a `with` block.

    The process's standard error is appended to the file `log`, if given. The variables in `env` are
    added to its environment.
    """

    def __init__(
        self, *command: object, folder: Path, log: Path | None = None, env: Mapping[str, str] = {}
    ) -> None:
        with _probing, ExitStack() as files:
            super().__init__(
                [str(word) for word in command],
                cwd=folder,
                env={**os.environ, **env},
                text=True,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=files.enter_context(log.open("a")) if log else None,
            )

    def __exit__(self, *exception: Any) -> None:
        self.kill()
        with suppress(BrokenPipeError):
            super().__exit__(*exception)

    def tell(self, line: str) -> None:
        assert self.stdin
        with suppress(BrokenPipeError):  # The next `read_line` reports the exit.
            print(line, file=self.stdin, flush=True)

    def read_line(self) -> str:
        """Returns the program's next output line. Raises `EOFError` if the program exits first.
        Kills the program if it prints nothing before the timeout."""
        assert self.stdout
        watchdog = threading.Timer(PATIENCE_SECONDS, self.kill)
        watchdog.start()
        try:
            line: str = self.stdout.readline()
        finally:
            watchdog.cancel()
        if not line:
            raise EOFError(f"{self.args!r} ended, or was silent for {PATIENCE_SECONDS} s")
        return line.strip()

    def ask(self, line: str) -> str:
        self.tell(line)
        return self.read_line()

    def call(self, line: str) -> str:
        """Sends a line and returns the answer. Retries after retryable errors, as a client of the
        host would."""

        def final_answer() -> list[str]:
            answer = self.ask(line)
            return [] if RETRYABLE.search(answer) else [answer]

        return wait_until(f"an answer to {line!r}", final_answer)[0]


class Cluster(ExitStack):
    """Named processes in a temporary folder. Leaving the `with` block kills the processes and
    deletes the folder."""

    def __init__(self, parent: str | None = None) -> None:
        super().__init__()
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(dir=parent)))
        self.running: dict[Any, Process] = {}
        """The processes by name. A process is added when it is started, and removed when it is
        killed or stopped."""
        self.log_files: dict[Name, Path] = {}
        self.push(lambda failure, *_: self.print_logs() if failure else None)

    def __getitem__(self, name: Name) -> Process:
        """Returns a process, which must still be running."""
        process = self.running[name]
        assert process.poll() is None, f"{name} ended by itself, with code {process.returncode}"
        return process

    def start(self, name: Name, *command: object, env: Mapping[str, str] = {}) -> Process:
        log = self.log_files[name] = self.folder / f"{name}.stderr"
        process = self.enter_context(Process(*command, folder=self.folder, log=log, env=env))
        self.running[name] = process
        return process

    def kill(self, *names: Name) -> None:
        for name in names:
            self[name].kill()
        self.stop(*names)

    def stop(self, *names: Name, signal: int | None = None) -> list[int]:
        """Stops the named processes with `signal`, or by closing their standard input if no signal
        is given. Waits for them, and returns their exit codes."""
        processes = [self.running.pop(name) for name in names]
        for process in processes:
            if signal:
                process.send_signal(signal)
            elif process.stdin:
                with suppress(BrokenPipeError):
                    process.stdin.close()
        return [process.wait(PATIENCE_SECONDS) for process in processes]

    def log(self, *names: Name) -> str:
        """The standard error output of the named processes (default: all), including the output
        from before restarts."""
        files = (self.log_files[name] for name in names or self.log_files)
        return "".join(file.read_text(errors="replace") for file in files if file.exists())

    def print_logs(self) -> None:
        for name in self.log_files:
            print(f"---- {name}", *self.log(name).splitlines()[-60:], sep="\n", file=sys.stderr)


class ClusterTest(unittest.TestCase):
    """Base class that gives each test a new, empty `Cluster`."""

    cluster: Cluster

    def run(self, result: unittest.TestResult | None = None) -> unittest.TestResult:
        result = result or self.defaultTestResult()
        before = len(result.errors + result.failures)
        with Cluster() as self.cluster:
            super().run(result)
            if len(result.errors + result.failures) > before:
                self.cluster.print_logs()
        return result


def request(
    servers: Iterable[str], method: str, path: str, body: str = "", **headers: object
) -> tuple[int, str]:
    """Sends an HTTP request, and returns the response's status and body. Tries the next server
    whenever one is down or responds with 503 or 504.

    Underscores in header names are sent as hyphens.
    """
    named = {name.replace("_", "-"): str(value) for name, value in headers.items()}
    turns = itertools.cycle(servers)

    def final_answer() -> tuple[int, str] | None:
        link = http.client.HTTPConnection(next(turns), timeout=PATIENCE_SECONDS)
        with suppress(OSError, http.client.HTTPException), closing(link):
            link.request(method, path, body or None, named)
            response = link.getresponse()
            if response.status not in (503, 504):
                return response.status, response.read().decode()
        return None

    return wait_until(f"an answer to {method} {path}", final_answer)


# ---- Ports

# Avoid the ephemeral ports from 32768 on, which can be taken while a member is down.
PORTS = range(10000, 30000)
BLOCK = 4
RESERVED = 100


def _own_blocks() -> Iterator[int]:
    """Yields ports that are reserved for this test process. No other test process takes such a
    port, even while the member that listens on it is down.

    A process reserves a block of 100 ports by binding a UDP socket to the block's first port. Other
    test processes then fail to bind that port, and skip the block.
    """
    starts = PORTS[::RESERVED]
    for start in random.sample(starts, len(starts)):
        with socket.socket(type=socket.SOCK_DGRAM) as reservation:
            try:
                reservation.bind(("127.0.0.1", start))
            except OSError:
                continue
            reservation.detach()
        yield from range(start, start + RESERVED, BLOCK)


_blocks = _own_blocks()


def free_port() -> int:
    """Finds four consecutive free loopback ports, and returns the first. Each call returns
    different ports."""
    with _probing:
        for first in _blocks:
            with suppress(OSError), ExitStack() as probes:
                for port in range(first, first + BLOCK):
                    probes.enter_context(socket.socket()).bind(("127.0.0.1", port))
                return first
    raise OSError(f"no port from {PORTS.start} to {PORTS.stop} is free on 127.0.0.1")


def free_addresses(ids: Iterable[int]) -> dict[int, str]:
    return {id: f"127.0.0.1:{free_port()}" for id in ids}


def with_free_ports(source: str) -> str:
    """Replaces the fixed ports 7100 to 7103 in an example's source code with free ports."""
    first = free_port()
    return re.sub(r"\b710([0-3])\b", lambda found: str(first + int(found[1])), source)
