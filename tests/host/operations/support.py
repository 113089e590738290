"""Helpers that run the `raftcore` tool and other commands for the operations tests."""

import json
import shlex
import subprocess
from pathlib import Path
from typing import Any

from processes import ClusterTest, wait_until

ROOT = Path(__file__).resolve().parents[3]
# The exit codes of the `raftcore` tool.
REFUSED, NOT_RUNNING, UNKNOWN, NOT_CONFIRMED = 1, 3, 4, 5
# The `raftcore` subcommands that may keep succeeding for a while after a fault. A test that expects
# one of these to fail tolerates successful attempts while it waits. If a test expects any other
# subcommand to fail, one successful attempt fails the test.
PROBES = ("ready", "alive", "verify")
# `main.py` shows the lines that begin with this even if their test has passed.
MEASURED = "  measured: "


class Case(ClusterTest):
    """A test that prints the commands it runs. `main.py` shows them if the test has failed."""

    def setUp(self) -> None:
        self.folder = self.cluster.folder
        self.commands: list[list[str]] = []
        self.printed = ""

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
        """Retries a `raftcore` command until it exits with `code`, because a host may still be
        starting or electing a leader."""

        def attempt() -> subprocess.CompletedProcess[str] | None:
            done = self.execute("raftcore", *arguments)
            early = (0,) if arguments[0] in PROBES else ()
            self.assertIn(done.returncode, (code, *early, REFUSED, NOT_RUNNING, UNKNOWN), done)
            return done if done.returncode == code else None

        return wait_until(f"exit code {code} of raftcore {arguments}", attempt).stdout

    def json(self, *arguments: object, code: int = 0) -> Any:
        return json.loads(self.tool(*arguments, "--json", code=code))
