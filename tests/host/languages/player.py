"""Reads a script, and plays it through a driver. README.md has the format."""

import re
import tempfile
import threading
import time
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from string import Template

from processes import Process, answer, free_port, running

PATIENCE_SECONDS = 120
"""How long a step may take on a slow machine."""
ATTEMPT_MS = 5000
"""The timeout of a call that is repeated."""
QUICK_AND_SMALL = ["election_timeout_ms=300", "segment_bytes=1048576", "reserve_bytes=1048576"]
"""The options of every host, unless the script sets them."""
SCRATCH = "/dev/shm" if Path("/dev/shm").is_dir() else None
"""Folders in memory do not wait for a busy disk."""
STARTING = threading.Lock()
"""A child that is being started would inherit the sockets with which another play probes ports."""


class Mismatch(Exception):
    """A driver did not answer as the script says."""


@dataclass(frozen=True)
class Step:
    place: str
    call: list[str]
    is_repeated: bool
    expected: list[str]


def parse(file: Path) -> list[Step]:
    steps = []
    for number, line in enumerate(file.read_text().splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        found = re.fullmatch(r"(.+) ([-~])> (.+)", line)
        if not found:
            raise ValueError(f"{file}:{number}: a step is `CALL -> ANSWER` or `CALL ~> ANSWER`")
        expected = [word.strip('"') for word in re.findall(r'"[^"]*"|\S+', found[3])]
        steps.append(Step(f"{file.name}:{number}", found[1].split(), found[2] == "~", expected))
    return steps


def matches(expected: list[str], got: str) -> bool:
    kind, _, rest = got.partition(" ")
    words = (re.search(rf"(?<!\S)(?:{word})(?!\S)", rest) for word in expected[1:])
    return re.fullmatch(expected[0], kind) is not None and all(words)


def request(step: Step, names: dict[str, str]) -> str:
    """The line for the driver."""
    call, slot, *arguments = (Template(word).substitute(names) for word in step.call)
    timeout = str(ATTEMPT_MS if step.is_repeated else 1000 * PATIENCE_SECONDS)
    if arguments and arguments[-1].startswith("within="):
        timeout = arguments.pop().removeprefix("within=")
    if call == "open":
        arguments[1:1] = QUICK_AND_SMALL
    return " ".join([call, slot, timeout, *arguments])


def ask(driver: Process, line: str) -> str:
    """Returns the answer. It is empty if the driver has ended or hangs."""
    try:
        return answer(driver, line)
    except (EOFError, BrokenPipeError):
        return ""


def answer_of(step: Step, driver: Process, log: Path, names: dict[str, str]) -> str:
    match step.call:
        case ["stderr"]:
            return f"ok {log.read_text()}"
        case ["exists", path]:
            return f"ok {int(Path(Template(path).substitute(names)).exists())}"
        case _:
            return ask(driver, request(step, names))


def play_step(step: Step, driver: Process, log: Path, names: dict[str, str]) -> None:
    literal = {name: re.escape(value) for name, value in names.items()}
    expected = [Template(word).substitute(literal) for word in step.expected]
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        got = answer_of(step, driver, log, names)
        if matches(expected, got):
            return
        if not got or not step.is_repeated or time.monotonic() > deadline:
            raise Mismatch(
                f"  {step.place}: {' '.join(step.call)}\n  expected: {' '.join(step.expected)}\n"
                f"  answer:   {got or 'none'}\n  standard error:\n{log.read_text()}"
            )
        time.sleep(0.02)


def play(steps: list[Step], command: list[str], tls: Path) -> None:
    """Plays a script in a new process. Raises Mismatch at the first wrong answer."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=SCRATCH)))
        log = folder / "stderr"
        stderr = stack.enter_context(log.open("w")).fileno()
        with STARTING:
            first_port = free_port()
            driver = stack.enter_context(running(*command, folder=folder, stderr=stderr))
        names = {"DIR": str(folder), "TLS": str(tls), "LARGE": "x" * 10_000}
        for number, port in enumerate(range(first_port, first_port + 4), 1):
            names |= {f"P{number}": str(port), f"A{number}": f"127.0.0.1:{port}"}
        for step in steps:
            play_step(step, driver, log, names)
