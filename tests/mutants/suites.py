"""The known bugs of the core, log and host: how each is injected, and which tests catch it."""

import re
import runpy
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cache, partial
from pathlib import Path

from workspace import ROOT, Program, Trial

Changes = dict[Path, str]
"""The new content of each file that a bug changes. Paths are relative to the workspace."""


class DoesNotApply(Exception):
    """The text that a bug replaces, or its test, does not occur exactly once in the sources."""


@dataclass(frozen=True)
class Mistake:
    number: str
    title: str
    changes: Callable[[], Changes]
    trials: tuple[Trial, ...]
    """The tests that should catch the bug. They run in this order, until one fails."""


@dataclass(frozen=True)
class Suite:
    mistakes: Callable[[], Iterator[Mistake]]
    baseline: tuple[Trial, ...]
    """The tests that must pass without any injected bug."""
    fallback: tuple[Trial, ...] = ()
    """The tests that run if a bug's own trials do not catch it."""
    hang_is_failure: bool = False


def table(path: str) -> Iterator[tuple[int, tuple[str, ...]]]:
    """The numbered rows of a data module."""
    return enumerate(runpy.run_path(str(ROOT / path))["MISTAKES"], 1)


def replace_once(path: Path, find: str, plant: str) -> Changes:
    text = (ROOT / path).read_text() if (ROOT / path).exists() else ""
    if text.count(find) != 1:
        raise DoesNotApply(f"found {text.count(find)} times in {path}: {find}")
    return {path: text.replace(find, plant)}


# ---- The core

CORE_SOURCES = ROOT / "raft-core/src"
CORE_MISTAKES = 58
CORE_IT = Program("it", "test -p raftcore --test it --no-run", "raft-core")
CORE_UNIT = Program("unit", "test -p raftcore --lib --no-run", "raft-core")
CONFORMANCE = Program("conformance", "build -p raft-sim --bin conformance", "raft-core")
CORE_SIM = Trial(
    Program("sim", "build -p raft-sim --bin sim --release", "raft-core"),
    ("--seconds", "40", "--from", "1"),
)
CORE_TESTS = (Trial(CORE_IT), Trial(CORE_UNIT), Trial(CONFORMANCE))


def core_mistakes() -> Iterator[Mistake]:
    paths = sorted(Path(__file__).parent.glob("*.mutant"))
    missing = set(range(1, CORE_MISTAKES + 1)) - {int(path.name[:2]) for path in paths}
    if missing:
        raise SystemExit(f"there is no .mutant file for these mistakes: {sorted(missing)}")
    return map(parse_mutant, paths)


def parse_mutant(path: Path) -> Mistake:
    head, *parts = re.split(r"^--- find\n", path.read_text(), flags=re.MULTILINE)
    edits = []
    for part in parts:
        find, mark, plant = part.partition("--- plant\n")
        if not mark or not find.strip():
            raise SystemExit(f"{path.name}: `--- find` without text or without `--- plant`")
        edits.append((find, plant))
    killer = re.search(r"^killer: (unit )?(\S.*)$", head, re.MULTILINE)
    if not killer or not edits:
        raise SystemExit(f"{path.name}: no killer or nothing to find")
    trial = Trial(CORE_UNIT if killer[1] else CORE_IT, (killer[2], "--exact"))

    def changes() -> Changes:
        require_core_test(trial)
        return edit_core(edits)

    return Mistake(path.name.split("-")[0].lstrip("0"), head.splitlines()[0], changes, (trial,))


def require_core_test(trial: Trial) -> None:
    module, _, test = trial.arguments[0].rpartition("::")
    files = [ROOT / f"raft-core/tests/it/{module}.rs"]
    if trial.program is CORE_UNIT:
        files = list(CORE_SOURCES.rglob("*.rs"))
    if not any(f"fn {test}()" in path.read_text() for path in files if path.exists()):
        raise DoesNotApply(f"there is no test {trial.arguments[0]}")


@cache
def core_texts() -> Changes:
    """The files of the core, without those that hold only tests."""
    return {
        path.relative_to(ROOT): path.read_text()
        for path in sorted(CORE_SOURCES.rglob("*.rs"))
        if path.name not in ("tests.rs", "walk.rs", "reference.rs")
    }


def edit_core(edits: list[tuple[str, str]]) -> Changes:
    """Applies each edit to the core's non-test sources, ignoring differences in whitespace."""
    changed: Changes = {}
    for find, plant in edits:
        pattern = re.compile(r"\s+".join(re.escape(word) for word in find.split()))
        places = [
            (path, hit)
            for path, text in (core_texts() | changed).items()
            for hit in pattern.finditer(text.split("#[cfg(test)]\nmod tests {")[0])
        ]
        if len(places) != 1:
            where = ", ".join(sorted({path.name for path, _ in places})) or "nowhere"
            raise DoesNotApply(f"found {len(places)} times ({where}): {find.strip()}")
        path, hit = places[0]
        text = changed.get(path, core_texts()[path])
        changed[path] = text[: hit.start()] + plant.rstrip("\n") + text[hit.end() :]
    return changed


# ---- The log

LOG_TESTS = tuple(
    Trial(Program(name, f"test -p raftcore-log {target} --no-run", "raft-log"), seconds=600)
    for name, target in (("it", "--test it"), ("unit", "--lib"))
)


def log_mistakes() -> Iterator[Mistake]:
    for number, (title, killer, file, find, plant) in table("raft-log/tests/log_mistakes.py"):
        changes = partial(replace_once, Path("raft-log/src", file), find, plant)
        trials = tuple(replace(trial, arguments=(killer,), seconds=120) for trial in LOG_TESTS)
        yield Mistake(str(number), title, changes, trials)


# ---- The host

HOST_SIM = Program("sim", "test -p raftcore-host --test sim --release --no-run", "raft-host")
HOST_TESTS = Trial(
    Program("it", "test -p raftcore-host --test it --no-run", "raft-host"), seconds=600
)
HOST_MEMORY = replace(
    HOST_TESTS,
    program=Program("memory", "test -p raftcore-host --test memory --no-run", "raft-host"),
)


def host_search(features: str, seconds: int) -> Trial:
    """A trial that runs the host's simulator with these features, until the first seed fails."""
    variables: dict[str, str | None] = {
        "HOST_SIM_OPERATOR": features,
        "HOST_SIM_SECONDS": str(seconds),
        "HOST_SIM_KEEP_GOING": None,
    }
    return Trial(HOST_SIM, ("hosts_keep",), variables, seconds + 600)


def host_mistakes() -> Iterator[Mistake]:
    for number, (title, features, file, find, plant) in table("raft-host/tests/host_mistakes.py"):
        changes = partial(replace_once, Path("raft-host/src/engine", file), find, plant)
        tests = tuple(replace(it, arguments=(features,)) for it in (HOST_TESTS, HOST_MEMORY))
        trials = tests if "::" in features else (host_search(features, 180),)
        yield Mistake(str(number), title, changes, trials)


SUITES = {
    "core": Suite(core_mistakes, CORE_TESTS, fallback=(*CORE_TESTS, CORE_SIM)),
    # Some of the log's bugs cause deadlocks, so a hang counts as caught.
    "log": Suite(log_mistakes, LOG_TESTS, hang_is_failure=True),
    "host": Suite(host_mistakes, (host_search("all", 0),)),
}
