#!/usr/bin/env python3
"""Runs the test suites ("parts") in parallel on two CPU cores, and reports the result of each.

    tools/test.py                  what `make test` runs
    tools/test.py --rest           what `.ci/run` runs after that
    tools/test.py python host      both, but only these folders; `tests/` may be left out
    tools/test.py --long …         what `.ci/run` leaves out
    tools/test.py --soak 60 …      new seeds and fuzzing, for about 60 minutes
    tools/test.py --jobs 1 …       on one core
    tools/test.py --setup …        first runs tools/setup to install what the suites need

With --long and --soak, the tests use the optimised library and Python package that users install.
All other runs use the unoptimised build of `make demo`.

The output of each part (test suite) goes to a file in target/test-logs. If a part fails, the end of
its file is shown. The remaining parts still run, except those that depend on the failed part. The
report ends with the skipped checks, the failed parts, and `N passed, N failed`.
"""

import argparse
import os
import platform
import random
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from parts import PARTS, ROOT, Level, Part

LOGS = ROOT / "target" / "test-logs"
TAIL_LINES = 60
LIMIT_SECONDS = 40 * 60
"""A test suite that runs for longer than this is assumed to hang, and is stopped."""
GRACE_SECONDS = 5
NAME_WIDTH = max(len(part.name) for part in PARTS)
REASON = re.compile(r"FAILED|panicked|^error|Error:|^FAIL|(?<!\b0 )\bfailed\b")
"""Matches the line with the reason for a failure, in the output of most tools."""
SKIPPED = re.compile(r"\bskipped: .*")
"""Matches the line that a test prints when the machine lacks a tool that it needs."""


@dataclass(frozen=True)
class Job:
    """A test suite (`Part`), with those of its commands that were selected to run."""

    part: Part
    commands: list[str]
    limit_seconds: float = LIMIT_SECONDS

    @property
    def log(self) -> Path:
        return LOGS / f"{self.part.name.replace('/', '-')}.log"

    def printed(self) -> list[str]:
        text = self.log.read_text(errors="replace") if self.log.exists() else ""
        return [line for line in text.splitlines() if line.strip()]


@dataclass
class Running:
    """A running test suite. It has its own process group, so that all of its child processes can be
    stopped with it."""

    job: Job
    process: subprocess.Popen[bytes]
    started: float

    def is_late(self) -> bool:
        return time.monotonic() - self.started > self.job.limit_seconds

    def send(self, number: int) -> bool:
        """Sends a signal to the job's processes. Returns whether there were any."""
        try:
            os.killpg(self.process.pid, number)
        except ProcessLookupError:
            return False
        return True

    def stop(self) -> None:
        """Ends the job's processes. SIGINT comes first, so that tests stop their own servers."""
        end = time.monotonic() + GRACE_SECONDS
        self.send(signal.SIGINT)
        while self.send(0) and time.monotonic() < end:
            self.process.poll()
            time.sleep(0.1)
        self.send(signal.SIGKILL)
        self.process.wait()


def start(job: Job) -> Running:
    environment = dict(os.environ, CARGO_TERM_COLOR="never", NO_COLOR="1",
                       PYTHONDONTWRITEBYTECODE="1", MAKEFLAGS="--no-print-directory")
    # These variables would change the tests' behaviour.
    for name in ("KEEP", "SEED", "CARGO_TARGET_DIR"):
        environment.pop(name, None)
    script = "\n".join(f"cat <<'EOT'\n$ {command}\nEOT\n{command}" for command in job.commands)
    # Give the job its own process group, but not its own session (`setsid`). Linux may share the
    # CPU equally among sessions, which would defeat `nice`.
    nice = [] if job.part.waits else ["nice", "-n", "5"]
    with job.log.open("wb") as log:
        process = subprocess.Popen(
            [*nice, "bash", "-ec", script], cwd=ROOT, env=environment, stdin=subprocess.DEVNULL,
            stdout=log, stderr=subprocess.STDOUT, process_group=0)
    return Running(job, process, time.monotonic())


def wait_for_one(running: list[Running]) -> tuple[Running, int, float]:
    """Waits until a test suite ends, or stops one that exceeds its time limit. Returns that suite,
    its exit code and its CPU time."""
    while True:
        for one in running:
            pid, status, usage = os.wait4(one.process.pid, os.WNOHANG)
            if pid:
                code = one.process.returncode = os.waitstatus_to_exitcode(status)
                one.stop()
                return one, code, usage.ru_utime + usage.ru_stime
            if one.is_late():
                one.stop()
                return one, 1, 0
        time.sleep(0.1)


def report(one: Running, code: int, cpu_seconds: float) -> None:
    name, lines = f"{one.job.part.name:<{NAME_WIDTH}}", one.job.printed()
    figures = f"{time.monotonic() - one.started:6.1f} s  {cpu_seconds:6.1f} s CPU"
    if code == 0:
        # Show the last line of the output, which is the summary for many tools.
        print(f"  {name} passed  {figures}  {lines[-1].strip()[:60]}")
    else:
        why = "time limit exceeded" if one.is_late() else f"exit code {code}"
        print(f"  {name} FAILED  {figures}  {why}")
        print("".join(f"    | {line}\n" for line in lines[-TAIL_LINES:]), end="")
        print(f"    the whole log: {one.job.log.relative_to(ROOT)}")
    sys.stdout.flush()


def has_room(job: Job, running: list[Running], cores: int) -> bool:
    """Whether there is enough free CPU to start `job`, a test suite. A CPU-bound job counts as one
    core, and a job that mostly waits as half a core. The total is rounded down, so one waiting job
    fits even if all cores are taken."""
    waits = [job.part.waits, *(one.job.part.waits for one in running)]
    return waits.count(False) + waits.count(True) // 2 <= cores


def run(jobs: list[Job], cores: int) -> Iterator[tuple[Job, bool]]:
    """Runs the jobs (test suites), each after the jobs that it depends on. Yields each job and
    whether it passed."""
    # Sort the CPU-bound jobs first, so that they get free cores before the jobs that mostly wait.
    queued = sorted(jobs, key=lambda job: job.part.waits)
    running, failed = list[Running](), set[str]()
    try:
        while queued or running:
            for job in list(queued):
                needed = set(job.part.after)
                unfinished = {other.part.name for other in [*queued, *(r.job for r in running)]}
                if failed & needed:
                    job.log.write_text(f"FAILED: it needs {' '.join(sorted(failed & needed))}\n")
                    queued.remove(job)
                    failed.add(job.part.name)
                    yield job, False
                elif not unfinished & needed and has_room(job, running, cores):
                    queued.remove(job)
                    running.append(start(job))
            if running:
                one, code, cpu_seconds = wait_for_one(running)
                running.remove(one)
                report(one, code, cpu_seconds)
                if code != 0:
                    failed.add(one.job.part.name)
                yield one.job, code == 0
    finally:
        for one in running:
            one.stop()


def processor() -> str:
    """Returns the processor's name, because the duration of a run depends mostly on it."""
    info = Path("/proc/cpuinfo")
    found = re.search(r"^model name\s*: (.*)", info.read_text() if info.exists() else "", re.M)
    return found[1] if found else platform.machine()


def summarize(results: list[tuple[Job, bool]]) -> None:
    for job, _ in results:
        skipped = (found[0] for line in job.printed() if (found := SKIPPED.search(line)))
        for line in dict.fromkeys(skipped):
            print(f"{job.part.name}: {line}")
    failed = [job for job, passed in results if not passed]
    for job in failed:
        lines = (line.strip()[:200] for line in job.printed() if not line.startswith("$ "))
        reasons = [line for line in lines if REASON.search(line)]
        print("\n    ".join([f"failed: {job.part.name}", *reasons[:6], *reasons[6:][-4:]]))
    print(f"{len(results) - len(failed)} passed, {len(failed)} failed")


def parts_in(folder: str) -> list[Part]:
    """Returns the test suites in a folder or its subfolders."""
    relative = os.path.relpath(ROOT / folder, ROOT)
    prefixes = (f"{relative}/", f"tests/{relative}/")
    return [part for part in PARTS if f"{part.name}/".startswith(prefixes)]


def select(folders: list[str], levels: set[Level]) -> list[Job]:
    """Returns a job for each test suite in `folders` (all suites if empty), with the suite's
    commands of the given `levels`."""
    named = [part for folder in folders for part in parts_in(folder)] or PARTS
    jobs = (Job(part, part.commands(levels)) for part in PARTS if part in named)
    return [job for job in jobs if job.commands]


def prerequisites(jobs: list[Job]) -> list[Job]:
    """Returns the test suites that `jobs` depend on, except those already in `jobs`."""
    missing = {name for job in jobs for name in job.part.after} - {job.part.name for job in jobs}
    return [Job(part, part.commands({Level.QUICK})) for part in PARTS if part.name in missing]


def with_new_seed(jobs: list[Job], minutes: float, cores: int) -> list[Job]:
    """Gives the soak test's jobs a seed, and divides the total time among them. Set $SEED to repeat
    an earlier soak test."""
    seed = os.environ.get("SEED") or random.randrange(1 << 32)
    seconds = max(1, round(60 * minutes * min(cores, len(jobs)) / len(jobs)))
    variables = f"SEED={seed} DURATION={seconds}"
    print(f"  {variables}", flush=True)
    return [Job(job.part, [variables, *job.commands], seconds + LIMIT_SECONDS) for job in jobs]


def setup_purpose(jobs: list[Job]) -> str:
    """Returns the argument for tools/setup that installs just enough for these test suites."""
    if any(job.part.name == "tests/services/page" for job in jobs):
        return "test-all"
    is_quick = all(job.commands == job.part.commands({Level.QUICK}) for job in jobs)
    return "test" if is_quick else "parts"


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("folders", nargs="*")
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--rest", action="store_true")
    which.add_argument("--long", action="store_true")
    which.add_argument("--soak", type=float, metavar="MINUTES")
    parser.add_argument("--setup", action="store_true")
    parser.add_argument("--jobs", type=int, default=2)
    options = parser.parse_args()
    if options.soak is not None and not options.soak > 0:
        parser.error("--soak needs a duration of more than 0 minutes")
    return options


def levels_of(options: argparse.Namespace) -> set[Level]:
    if options.soak is not None:
        return {Level.SOAK}
    if options.rest or options.long:
        return {Level.CI if options.rest else Level.LONG}
    return {Level.DEMO, Level.QUICK, Level.CI} if options.folders else {Level.QUICK}


def main() -> int:
    options = parse_arguments()
    levels, cores = levels_of(options), max(1, options.jobs)
    for folder in options.folders:
        if not parts_in(folder) or not select([folder], levels):
            names = sorted(job.part.name for job in select([], levels))
            problem = "has no tests at this level" if parts_in(folder) else "is not a test suite"
            print(f"{folder} {problem}; choose from:", *names, sep="\n  ", file=sys.stderr)
            print("The tests of all Rust crates are in the suite `rust`. tests/README.md lists "
                  "all suites, and says which of them only `make test-long` runs.",
                  file=sys.stderr)
            return 2
    jobs = select(options.folders, levels)
    if options.soak is not None:
        jobs = with_new_seed(jobs, options.soak, cores)
    jobs = prerequisites(jobs) + jobs
    os.environ["RAFTCORE_PROFILE"] = "release" if levels & {Level.LONG, Level.SOAK} else "dev"
    if options.setup and subprocess.call([ROOT / "tools/setup", setup_purpose(jobs)]):
        return 1
    LOGS.mkdir(parents=True, exist_ok=True)
    print(f"Running {len(jobs)} test suites. Each prints a line when it ends, which can take "
          f"minutes. The logs are in {LOGS.relative_to(ROOT)}.", flush=True)
    started = time.monotonic()
    results = list(run(jobs, cores))
    seconds, times = time.monotonic() - started, os.times()
    cpu_seconds = times.children_user + times.children_system
    print(f"  {'in all':<{NAME_WIDTH}} {seconds:14.1f} s  {cpu_seconds:6.1f} s CPU  {processor()}")
    summarize(results)
    return 0 if all(passed for _, passed in results) else 1


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("interrupted")
