"""Reads a test script, and sends its steps to a driver: a program that makes the API calls in one
language. README.md has the script format."""

import re
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from string import Template

from processes import PATIENCE_SECONDS, Cluster, free_port, wait_until

CALL_MS = 1000 * PATIENCE_SECONDS // 2
"""The timeout of an API call. It is shorter than the time after which the test kills an
unresponsive driver."""
ATTEMPT_MS = 5000
"""The timeout of one attempt at an API call that the script repeats."""
QUICK_AND_SMALL = ["election_timeout_ms=300", "segment_bytes=1048576", "reserve_bytes=1048576"]
"""The default options of every host. A test script can override them."""
SCRATCH = "/dev/shm" if Path("/dev/shm").is_dir() else None
"""Use a memory file system, so that a busy disk does not slow the tests."""


class Mismatch(Exception):
    """A driver's response differs from the response that the test script expects."""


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
            raise ValueError(
                f"{file}:{number}: a step must have the form `CALL -> ANSWER` or `CALL ~> ANSWER`"
            )
        expected = [word.strip('"') for word in re.findall(r'"[^"]*"|\S+', found[3])]
        steps.append(Step(f"{file.name}:{number}", found[1].split(), found[2] == "~", expected))
    return steps


def matches(expected: list[str], got: str) -> bool:
    kind, _, rest = got.partition(" ")
    words = (re.search(rf"(?<!\S)(?:{word})(?!\S)", rest) for word in expected[1:])
    return re.fullmatch(expected[0], kind) is not None and all(words)


def request(step: Step, names: dict[str, str]) -> str:
    """Formats one step of a test script as an input line for the program under test."""
    call, slot, *arguments = (Template(word).substitute(names) for word in step.call)
    timeout = str(ATTEMPT_MS if step.is_repeated else CALL_MS)
    if arguments and arguments[-1].startswith("within="):
        timeout = arguments.pop().removeprefix("within=")
    if call == "open":
        arguments[1:1] = QUICK_AND_SMALL
    return " ".join([call, slot, timeout, *arguments])


def answer_of(step: Step, cluster: Cluster, names: dict[str, str]) -> str:
    match step.call:
        case ["stderr"]:
            return f"ok {cluster.log()}"
        case ["exists", path]:
            return f"ok {int(Path(Template(path).substitute(names)).exists())}"
        case _:
            return cluster.running["driver"].ask(request(step, names))


def play_step(step: Step, cluster: Cluster, names: dict[str, str]) -> None:
    literal = {name: re.escape(value) for name, value in names.items()}
    expected = [Template(word).substitute(literal) for word in step.expected]
    got = "none"

    def is_answered() -> bool:
        nonlocal got
        got = answer_of(step, cluster, names)
        return matches(expected, got) or not step.is_repeated

    with suppress(EOFError, TimeoutError):
        wait_until(step.place, is_answered)
        if matches(expected, got):
            return
    raise Mismatch(
        f"  {step.place}: {' '.join(step.call)}\n  expected: {' '.join(step.expected)}\n"
        f"  answer:   {got}\n  standard error:\n{cluster.log()}"
    )


def play(steps: list[Step], command: list[str], tls: Path) -> None:
    """Runs a test script in a new driver process. Raises Mismatch at the first wrong response."""
    with Cluster(SCRATCH) as cluster:
        first_port = free_port()
        cluster.start("driver", *command)
        names = {"DIR": str(cluster.folder), "TLS": str(tls), "LARGE": "x" * 10_000}
        for number, port in enumerate(range(first_port, first_port + 4), 1):
            names |= {f"P{number}": str(port), f"A{number}": f"127.0.0.1:{port}"}
        for step in steps:
            play_step(step, cluster, names)
