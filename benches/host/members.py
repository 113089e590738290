"""Starts and measures three processes of one benchmark program. Each process reads commands from
standard input."""

import contextlib
import ctypes
import json
import os
import shutil
import statistics
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Self

from builds import PROGRAMS
from processes import Process, wait_until
from tables import Figures

GOMAXPROCS = os.environ.get("GOMAXPROCS") or str(len(os.sched_getaffinity(0)))
# The latencies of a load of both writes and reads.
LATENCIES_APART = ["read_p50", "read_p99", "read_p999"]
LATENCIES_APART += ["write_min", "write_p50", "write_p99", "write_p999"]
COUNTS_APART = ["read_n", "write_n"]

Program = Sequence[Path | str]
Turn = Callable[[float], Figures]
"""A function that runs one benchmark measurement for a given number of seconds, and returns its
results."""


class MemberError(Exception):
    """Raised when a member's process has exited, has not responded in time, or has reported
    figures that cannot be right."""


def kernel_workers() -> dict[str, float]:
    """The CPU time of each kernel worker thread, in seconds. Inside a container, no such threads
    are visible."""
    seconds = {}
    for thread in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # the thread may have exited
            if (thread / "comm").read_bytes().startswith(b"kworker/"):
                seconds[thread.name] = int((thread / "schedstat").read_bytes().split()[0]) / 1e9
    return seconds


class Member:
    """A member's process, which reads commands from standard input. It responds with lines that
    consist of `@` followed by JSON."""

    def __init__(self, program: Program, number: int, folder: Path, port: int | None) -> None:
        self.number, self.folder, self.log = number, folder, folder.with_suffix(".txt")
        folder.mkdir(parents=True)
        self.log.write_text("")
        command = (*program, number, folder, *([port] if port else []))
        env = {"GOMAXPROCS": GOMAXPROCS}
        self.process = Process(*command, folder=Path.cwd(), log=self.log, env=env)
        self.tell = self.process.tell

    def hear(self) -> Any:
        try:
            while not (line := self.process.read_line()).startswith("@"):
                pass
        except EOFError as error:
            raise MemberError(f"{error}: see {self.log.name}") from None
        return json.loads(line[1:])

    def ask(self, order: str) -> Any:
        self.tell(order)
        return self.hear()

    def cpu(self) -> float:
        """The process's user and system CPU time, in seconds."""
        clock = ctypes.c_int()
        if ctypes.CDLL(None).clock_getcpuclockid(self.process.pid, ctypes.byref(clock)):
            raise MemberError(f"a member's process exited: see {self.log.name}")
        return time.clock_gettime(clock.value)

    def memory(self) -> int:
        """The process's resident memory, in bytes."""
        pages = Path(f"/proc/{self.process.pid}/statm").read_text().split()[1]
        return int(pages) * os.sysconf("SC_PAGE_SIZE")

    def stop(self) -> None:
        """Kills the process and deletes its data folder. The file with its output is kept."""
        with self.process:
            self.process.kill()
        shutil.rmtree(self.folder, ignore_errors=True)


class Cluster:
    """Three member processes of one benchmark program. If `port` is given, member N listens at
    `port` + N. `program` replaces the usual command of the contender `name`."""

    def __init__(
        self, name: str, folder: Path, port: int | None = None, program: Program = ()
    ) -> None:
        program = program or PROGRAMS[name]
        self.began, self.port = time.monotonic(), port
        prefix = f"{name}-{port}" if port else name
        with contextlib.ExitStack() as started:
            self.members = []
            for number in (1, 2, 3):
                self.members.append(Member(program, number, folder / f"{prefix}-{number}", port))
                started.callback(self.members[-1].stop)
            for member in self.members:
                member.hear()
            self.stop = started.pop_all().close

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def ask(self, order: str) -> list[Any]:
        """Sends the same command to all members at once."""
        for member in self.members:
            member.tell(order)
        return [member.hear() for member in self.members]

    def cpu(self) -> float:
        return sum(member.cpu() for member in self.members)

    def leader(self) -> Member:
        try:
            return wait_until("a leader", lambda: [m for m in self.members if m.ask("leader")])[0]
        except TimeoutError as error:
            raise MemberError(f"{error}: see {self.members[0].log.name}") from None

    def turn(self, order: str) -> Turn:
        """Returns a function `f(seconds)` that runs the benchmark command `order` on the leader for
        that many seconds, and returns the measurements."""
        return lambda seconds: self.measure({self.leader(): f"{order} {seconds}"})

    def measure(self, orders: Mapping[Member, str]) -> Figures:
        """Sends each member in `orders` its command, and returns the combined measurements. Each
        member responds three times: when measuring starts, when it ends, and with the results."""
        for member, order in orders.items():
            member.tell(order)
        for member in orders:
            member.hear()
        before, workers_before = self.cpu(), kernel_workers()
        for member in orders:
            member.hear()
        cpu = self.cpu() - before
        workers = sum(
            seconds - workers_before.get(thread, 0) for thread, seconds in kernel_workers().items()
        )
        found = [member.hear() for member in orders]
        for member, one in zip(orders, found, strict=True):
            check_applied(one, member.log)
            if one["fails"]:
                print(f"{one['fails']} calls failed: see {member.log}", flush=True)
        return {
            "calls": sum(one["n"] for one in found),
            "fails": sum(one["fails"] for one in found),
            "seconds": statistics.mean(one["secs"] for one in found),
            "cpu": cpu,
            "workers": workers,
            # If several members report latencies, take the highest value of each percentile.
            **{key: max(one.get(key, 0) for one in found) for key in ("p50", "p99")},
            # A load of both writes and reads runs on one member only.
            **{key: found[0][key] for key in COUNTS_APART + LATENCIES_APART if key in found[0]},
        }


def check_applied(found: Figures, log: Path) -> None:
    """Refuses a measurement in which more writes were acknowledged than applied. The programs in Go
    report both numbers, because their batcher and their asynchronous calls could get that wrong."""
    if "applied" in found and found["applied"] < found["acknowledged"]:
        counts = f"{found['acknowledged']} writes were acknowledged, {found['applied']} applied"
        raise MemberError(f"{counts}: see {log.name}")


def turns_of(order: str) -> int:
    """Returns how many times the benchmarked programs alternate within one round. The speed of a
    shared machine varies from second to second. In the single-writer workload, this noise is larger
    than the difference between the programs, so they alternate more often to even it out."""
    return 10 if order.startswith("write 1 ") else 1


def take_turns(
    contenders: Mapping[str, Turn], rounds: int, seconds: float, turns: int = 1
) -> dict[str, list[Figures]]:
    """Returns each contender's results, one per round. In each round, every contender is measured
    for `seconds` in total."""
    results: dict[str, list[Figures]] = {name: [] for name in contenders}
    order = list(contenders)
    for _ in range(rounds):
        found = [{name: contenders[name](seconds / turns) for name in order} for _ in range(turns)]
        # Reverse the order of the contenders after each round, because a measurement can leave disk
        # writes pending that affect the next contender.
        order.reverse()
        for name in contenders:
            results[name].append(add_up([one[name] for one in found]))
    return results


def add_up(turns: list[Figures]) -> Figures:
    """Combines the figures of several measurements. Returns calls per second, the number of
    failures, microseconds of CPU time per call, and latencies in milliseconds."""
    total = {key: sum(turn[key] for turn in turns) for key in turns[0]}
    calls = max(total["calls"], 1)
    latencies = [key for key in ("p50", "p99", *LATENCIES_APART) if key in total]
    return {
        "rate": calls / total["seconds"],
        **({"write_rate": total["write_n"] / total["seconds"]} if "write_n" in total else {}),
        "fails": total["fails"],
        **{key: total[key] * 1e6 / calls for key in ("cpu", "workers")},
        **{key: statistics.median(turn[key] for turn in turns) / 1000 for key in latencies},
    }
