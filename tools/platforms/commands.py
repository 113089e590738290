"""Runs commands with a log and a time limit."""

import os
import shlex
import signal
import subprocess
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from platforms import ROOT

STOPPED = threading.Event()


class Failed(Exception):
    """A command has failed. The message gives the reason, or the path of its log file."""


class Skipped(Exception):
    """This machine cannot get what a test needs. The message says what that is."""


@contextmanager
def stopping_at_exit() -> Iterator[None]:
    """Stops the child processes of all threads on exit, because Ctrl-C reaches only the main
    thread."""
    try:
        yield
    finally:
        STOPPED.set()


@contextmanager
def running(command: Sequence[str | Path], log: Path, folder: Path = ROOT,
            variables: Mapping[str, str] | None = None,
            typed: str | None = None) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a command with its output in `log`, and kills it when the `with` block ends. `typed` is
    written to its standard input, which then stays open."""
    log.parent.mkdir(parents=True, exist_ok=True)
    with log.open("wb") as output:
        try:
            process = subprocess.Popen(
                command, bufsize=0, cwd=folder, env={**os.environ, **(variables or {})},
                stdin=subprocess.DEVNULL if typed is None else subprocess.PIPE, stdout=output,
                stderr=subprocess.STDOUT, start_new_session=True)
        except FileNotFoundError:
            raise Failed(f"{command[0]} is missing") from None
    with process:
        try:
            if process.stdin and typed:
                process.stdin.write(typed.encode())
            yield process
        finally:
            if process.returncode is None:
                if os.name == "posix":
                    os.killpg(process.pid, signal.SIGKILL)
                process.kill()


def wait_for_text(wanted: str, process: subprocess.Popen[bytes], log: Path) -> None:
    deadline = time.monotonic() + 120
    while wanted not in log.read_text(errors="replace"):
        if process.poll() is not None or time.monotonic() > deadline or STOPPED.wait(0.2):
            raise Failed(f"expected {wanted!r} in {log}")


def run(command: Sequence[str | Path], log: Path, minutes: float = 10, folder: Path = ROOT,
        variables: Mapping[str, str] | None = None) -> int:
    """Runs a command in a folder, and returns its exit code. What it prints goes to the log."""
    with running(command, log, folder, variables) as process:
        deadline = time.monotonic() + minutes * 60
        while not STOPPED.is_set() and time.monotonic() < deadline:
            with suppress(subprocess.TimeoutExpired):
                return process.wait(1)
        raise Failed("stopped" if STOPPED.is_set() else f"timeout after {minutes:g} min: {log}")


def check(command: Sequence[str | Path], log: Path, minutes: float = 10, folder: Path = ROOT,
          variables: Mapping[str, str] | None = None) -> str:
    """Runs a command that must succeed, and returns its output."""
    if run(command, log, minutes, folder, variables) != 0:
        raise Failed(log)
    return log.read_text(errors="replace")


def script(path: Path, command: Sequence[str | Path]) -> str:
    """Writes a wrapper script that runs a command, for tools that accept an executable but no
    command line. Returns the script's path."""
    path.write_text(f'#!/bin/sh\nexec {shlex.join(map(str, command))} "$@"\n')
    path.chmod(0o755)
    return str(path)
