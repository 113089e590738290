#!/usr/bin/env python3
"""Runs parts of the tests, as many at a time as keep two cores busy, and says how each went.

    tools/test.py              what `make test` runs
    tools/test.py --all        every part
    tools/test.py --rest       what `make test` leaves out, except the long parts
    tools/test.py --long       the long parts
    tools/test.py c-api demo   these parts, and those that build what they need
    tools/test.py --jobs 1 …   on one core
    tools/test.py --setup …    first installs what these parts need, with tools/setup

What a part prints goes to target/test-logs/<part>.log; the end of it is shown when the part fails.
A part that fails stops no other, except those that need it. The last lines say again which parts
failed, and why, and end with `N passed, N failed`.
"""

import argparse
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from parts import LONG, PARTS, ROOT, Load, Part

LOGS = ROOT / "target" / "test-logs"
TAIL_LINES = 60
QUICK_BUILDS = {"CARGO_INCREMENTAL": "0", "CARGO_PROFILE_DEV_DEBUG": "none"}
"""A third less to compile: each crate is compiled once, and a panic names its line by itself."""
REASON = re.compile(r"FAILED|panicked|^error|Error:|^FAIL|(?<!\b0 )\bfailed\b")
"""What the line that says why a part failed has in it, with most tools."""


@dataclass
class Running:
    """A part that runs, in a process group of its own, so that nothing it starts outlives it."""

    part: Part
    process: subprocess.Popen[bytes]
    started: float

    @property
    def log(self) -> Path:
        return LOGS / f"{self.part.name}.log"

    def is_late(self) -> bool:
        return time.monotonic() - self.started > 60 * self.part.minutes

    def kill(self) -> None:
        os.killpg(self.process.pid, signal.SIGKILL)


def start(part: Part) -> Running:
    environment = dict(os.environ, CARGO_TERM_COLOR="never", NO_COLOR="1",
                       PYTHONDONTWRITEBYTECODE="1", MAKEFLAGS="--no-print-directory",
                       **QUICK_BUILDS)
    environment.pop("KEEP", None)
    script = "\n".join(f"cat <<'EOT'\n$ {command}\nEOT\n{command}" for command in part.commands)
    # Not in a session of its own: Linux may share the processor equally among sessions.
    nice = ["nice", "-n", "5"] if part.load is Load.BUSY else []
    with (LOGS / f"{part.name}.log").open("wb") as log:
        process = subprocess.Popen(
            [*nice, "bash", "-ec", script], cwd=ROOT, env=environment, stdin=subprocess.DEVNULL,
            stdout=log, stderr=subprocess.STDOUT, process_group=0)
    return Running(part, process, time.monotonic())


def wait_for_one(running: list[Running]) -> tuple[Running, int, float]:
    """Waits until a part ends, or is late and is stopped. Returns its exit code and CPU time."""
    while True:
        for one in running:
            pid, status, usage = os.wait4(one.process.pid, os.WNOHANG)
            if pid:
                code = one.process.returncode = os.waitstatus_to_exitcode(status)
                return one, code, usage.ru_utime + usage.ru_stime
            if one.is_late():
                one.kill()
        time.sleep(0.1)


def report(one: Running, code: int, cpu_seconds: float) -> None:
    seconds = time.monotonic() - one.started
    lines = [line for line in one.log.read_text(errors="replace").splitlines() if line.strip()]
    figures = f"{seconds:6.1f} s  {cpu_seconds:6.1f} s CPU"
    if code == 0:
        # Many tools end with the line that matters.
        print(f"  {one.part.name:<16} passed  {figures}  {lines[-1].strip()[:60] if lines else ''}")
    else:
        why = "it took too long" if one.is_late() else f"exit code {code}"
        print(f"  {one.part.name:<16} FAILED  {figures}  {why}")
        print("".join(f"    | {line}\n" for line in lines[-TAIL_LINES:]), end="")
        print(f"    the whole log: {one.log.relative_to(ROOT)}")
    sys.stdout.flush()


def reasons(part: Part) -> list[str]:
    """The first and last few lines of a part's log that seem to say why it failed."""
    log = LOGS / f"{part.name}.log"
    lines = log.read_text(errors="replace").splitlines() if log.exists() else []
    printed = (line.strip()[:200] for line in lines if not line.startswith("$ "))
    found = [line for line in printed if REASON.search(line)]
    return found[:6] + found[6:][-4:]


def has_room(part: Part, running: list[Running], jobs: int) -> bool:
    """A part runs on each core, and a waiting one beside them unless one of them is timed. Two
    waiting ones share a core."""
    loads = [part.load, *(one.part.load for one in running)]
    waiting = loads.count(Load.WAITING)
    if part.load is Load.WAITING and Load.TIMED in loads:
        return len(loads) - waiting / 2 <= jobs
    return len(loads) - waiting + waiting // 2 <= jobs


def run(parts: list[Part], jobs: int) -> Iterator[tuple[Part, bool]]:
    """Runs the parts, each after those that it needs. Yields how each went."""
    # Parts that wait get a core only when no other part wants it.
    waiting = sorted(parts, key=lambda part: part.load is Load.WAITING)
    running, failed = list[Running](), set[str]()
    try:
        while waiting or running:
            for part in list(waiting):
                if failed & set(part.after):
                    print(f"  {part.name:<16} FAILED  it needs {' '.join(part.after)}", flush=True)
                    waiting.remove(part)
                    failed.add(part.name)
                    yield part, False
                unfinished = {other.name for other in [*waiting, *(r.part for r in running)]}
                is_ready = part in waiting and not unfinished & set(part.after)
                if is_ready and has_room(part, running, jobs):
                    waiting.remove(part)
                    running.append(start(part))
            if running:
                one, code, cpu_seconds = wait_for_one(running)
                running.remove(one)
                report(one, code, cpu_seconds)
                if code != 0:
                    failed.add(one.part.name)
                yield one.part, code == 0
    finally:
        for one in running:
            one.kill()
            one.process.wait()


def select(options: argparse.Namespace) -> list[Part]:
    """The parts that are asked for, and those that they need."""
    if options.names or options.long:
        wanted = set(options.names or LONG)
        for part in reversed(PARTS):
            if part.name in wanted:
                wanted |= set(part.after)
        return [part for part in PARTS if part.name in wanted]
    quick = [part for part in PARTS if part.is_quick]
    if options.rest:
        rest = [part for part in PARTS if not part.is_quick and part.name not in LONG]
        needed = {name for part in rest for name in part.after}
        return [part for part in quick if part.name in needed] + rest
    return PARTS if options.all else quick


def setup_purpose(parts: list[Part]) -> str:
    """The smallest purpose of tools/setup that covers these parts."""
    if any(part.name == "page" for part in parts):
        return "test-all"
    return "test" if all(part.is_quick for part in parts) else "parts"


def main() -> int:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("names", nargs="*")
    parser.add_argument("--all", action="store_true")
    parser.add_argument("--rest", action="store_true")
    parser.add_argument("--long", action="store_true")
    parser.add_argument("--setup", action="store_true")
    parser.add_argument("--jobs", type=int, default=2)
    options = parser.parse_args()
    unknown = set(options.names) - {part.name for part in PARTS}
    if unknown:
        print(f"no such part: {', '.join(sorted(unknown))}; the parts are "
              f"{', '.join(part.name for part in PARTS)}", file=sys.stderr)
        return 2
    parts = select(options)
    if options.setup and subprocess.call([ROOT / "tools/setup", setup_purpose(parts)]):
        return 1
    LOGS.mkdir(parents=True, exist_ok=True)
    started = time.monotonic()
    results = list(run(parts, max(1, options.jobs)))
    failed = [part for part, passed in results if not passed]
    print(f"  {'':<16} {'':<6} {time.monotonic() - started:8.1f} s in all")
    names = {part.name for part in failed}
    for part in failed:
        needed = sorted(names & set(part.after))
        why = [f"it needs {' '.join(needed)}"] if needed else reasons(part)
        print("\n    ".join([f"failed: {part.name}", *why]))
    print(f"{len(results) - len(failed)} passed, {len(failed)} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
