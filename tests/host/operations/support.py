"""What all these tests use: waiting, a folder, processes with logs, and the tool."""

import json
import shlex
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

ROOT = Path(__file__).resolve().parents[3]
PATIENCE_SECONDS = 120
# The exit codes of the tool.
REFUSED, NOT_RUNNING, UNKNOWN, NOT_CONFIRMED = 1, 3, 4, 5

T = TypeVar("T")
Process = subprocess.Popen[bytes]


def wait_for(what: str, attempt: Callable[[], T | None]) -> T:
    """The first result that is true."""
    end, pause = time.monotonic() + PATIENCE_SECONDS, 0.02
    while not (result := attempt()):
        if time.monotonic() > end:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(pause)
        pause = min(pause * 1.5, 0.5)
    return result


class Case(unittest.TestCase):
    """A test that prints its commands and logs. `main.py` shows them if it has failed."""

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="operations-")))
        self.commands: list[list[str]] = []
        self.printed = ""
        self.addCleanup(self.print_logs)

    def print_logs(self) -> None:
        for log in sorted(self.folder.glob("*.log")):
            print(f"---- {log.name}", *log.read_text().splitlines()[-60:], sep="\n")

    def spawn(self, name: str, command: Sequence[object], env: Mapping[str, str]) -> Process:
        """Starts a process that writes to NAME.log. It is killed at the end of the test."""
        with (self.folder / f"{name}.log").open("a") as log:
            words = [str(word) for word in command]
            process = subprocess.Popen(
                words, env=env, stdin=subprocess.PIPE, stdout=log, stderr=log
            )
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def execute(self, *command: object, stdin: str = "") -> subprocess.CompletedProcess[str]:
        words = [str(word) for word in command]
        done = subprocess.run(
            words, input=stdin, text=True, capture_output=True, timeout=900, check=False
        )
        self.commands.append(words)
        self.printed += done.stdout + done.stderr
        print(f"$ {shlex.join(words)}\n{done.stdout}{done.stderr}exit {done.returncode}")
        return done

    def must(self, *command: object, code: int = 0, stdin: str = "") -> str:
        """Runs a command once, and returns its standard output."""
        done = self.execute(*command, stdin=stdin)
        self.assertEqual(done.returncode, code, done)
        return done.stdout

    def tool(self, *arguments: object, code: int = 0) -> str:
        """Runs the tool until it ends with this code: a host may still start, or elect a leader."""

        def attempt() -> subprocess.CompletedProcess[str] | None:
            done = self.execute("raftcore", *arguments)
            self.assertIn(done.returncode, (code, 0, REFUSED, NOT_RUNNING, UNKNOWN), done)
            return done if done.returncode == code else None

        return wait_for(f"exit code {code} of raftcore {arguments}", attempt).stdout

    def json(self, *arguments: object, code: int = 0) -> Any:
        return json.loads(self.tool(*arguments, "--json", code=code))
