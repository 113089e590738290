"""Deliberate bugs to inject into the core, log and host, and the tests that should catch them."""

import re
import runpy
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cache, partial
from pathlib import Path

from workspace import ROOT, Program, Trial

Changes = dict[Path, str]
"""The edits that inject one bug. Each key is a file's path, relative to the workspace. The value is
the new content of that file."""


class DoesNotApply(Exception):
    """Raised if the source text that an injected bug replaces does not occur exactly once, or if
    the test that should catch the bug does not exist."""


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
    """The fallback tests, which run if the tests listed for an injected bug do not catch it."""
    hang_is_failure: bool = False


def table(path: str) -> Iterator[tuple[int, tuple[str, ...]]]:
    """Yields the numbered rows of a Python module that holds a table of injectable bugs."""
    return enumerate(runpy.run_path(str(ROOT / path))["MISTAKES"], 1)


def replace_once(path: Path, find: str, plant: str) -> Changes:
    text = (ROOT / path).read_text() if (ROOT / path).exists() else ""
    if text.count(find) != 1:
        raise DoesNotApply(f"expected once in {path}, found {text.count(find)} times: {find}")
    return {path: text.replace(find, plant)}


@cache
def tests_in(folder: str) -> list[str]:
    """Returns the full names (`module::test`) of the Rust tests in a folder."""
    names = []
    for path in (ROOT / folder).rglob("*.rs"):
        parts = path.relative_to(ROOT / folder).with_suffix("").parts
        modules = [part for part in parts if part not in ("main", "mod")]
        text = path.read_text()
        if "\nmod tests {" in text:
            modules.append("tests")
        tests = re.findall(r"#\[test\].*?\bfn (\w+)", text, re.DOTALL)
        names += ["::".join([*modules, test]) for test in tests]
    return names


def if_test_exists(
    name_filter: str, folders: tuple[str, ...], changes: Callable[[], Changes]
) -> Changes:
    """Returns `changes()`, or raises DoesNotApply if no test name contains `name_filter`. Without
    this check a renamed test would go unnoticed, because `cargo test` succeeds when its filter
    selects no test."""
    if not any(name_filter in name for folder in folders for name in tests_in(folder)):
        raise DoesNotApply(f"no test name contains {name_filter}")
    return changes()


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
        raise SystemExit(f"there is no .mutant file for these injectable bugs: {sorted(missing)}")
    return map(parse_mutant, paths)


def parse_mutant(path: Path) -> Mistake:
    head, *parts = re.split(r"^--- find\n", path.read_text(), flags=re.MULTILINE)
    edits = []
    for part in parts:
        find, mark, plant = part.partition("--- plant\n")
        if not mark or not find.strip():
            raise SystemExit(
                f"{path.name}: each `--- find` must be followed by text and then by `--- plant`"
            )
        edits.append((find, plant))
    killer = re.search(r"^killer: (unit )?(\S.*)$", head, re.MULTILINE)
    if not killer or not edits:
        raise SystemExit(f"{path.name}: the `killer:` line or the `--- find` section is missing")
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
    """Returns the contents of the core's source files, except for files that contain only tests."""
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
        changes = partial(if_test_exists, killer, ("raft-log/tests/it", "raft-log/src"), changes)
        trials = tuple(replace(trial, arguments=(killer,), seconds=120) for trial in LOG_TESTS)
        yield Mistake(str(number), title, changes, trials)


# ---- The host

HOST_SIM = Program("sim", "test -p raftcore-host --test sim --release --no-run", "raft-host")
HOST_SIM_TEST = "hosts_keep"
HOST_SIM_FOLDERS: tuple[str, ...] = ("raft-host/tests/sim",)
HOST_EXPLORE_FOLDERS: tuple[str, ...] = ("raft-host/tests/explore",)
HOST_TEST_FOLDERS: tuple[str, ...] = ("raft-host/tests/it", "raft-host/tests/memory")
HOST_TESTS = Trial(
    Program("it", "test -p raftcore-host --test it --no-run", "raft-host"), seconds=600
)
HOST_MEMORY = replace(
    HOST_TESTS,
    program=Program("memory", "test -p raftcore-host --test memory --no-run", "raft-host"),
)
HOST_EXPLORE = Trial(
    Program("explore", "test -p raftcore-host --test explore --release --no-run", "raft-host"),
    variables={"HOST_EXPLORE_ORDER": None, "HOST_EXPLORE_SECONDS": None},
    seconds=600,
)


def host_search(features: str, seconds: int) -> Trial:
    """Returns a `Trial` that runs the host's simulator for `seconds`, or until a seed fails.
    `features` selects the actions of the simulated operator."""
    variables: dict[str, str | None] = {
        "HOST_SIM_OPERATOR": features,
        "HOST_SIM_SECONDS": str(seconds),
        "HOST_SIM_KEEP_GOING": None,
    }
    return Trial(HOST_SIM, (HOST_SIM_TEST,), variables, seconds + 600)


def host_mistakes() -> Iterator[Mistake]:
    for number, (title, features, file, find, plant) in table("raft-host/tests/host_mistakes.py"):
        changes = partial(replace_once, Path("raft-host/src/engine", file), find, plant)
        trials: tuple[Trial, ...]
        if features.startswith("explore "):
            name_filter, folders = features.removeprefix("explore "), HOST_EXPLORE_FOLDERS
            trials = (replace(HOST_EXPLORE, arguments=(name_filter,)),)
        elif "::" in features:
            name_filter, folders = features, HOST_TEST_FOLDERS
            trials = tuple(replace(it, arguments=(features,)) for it in (HOST_TESTS, HOST_MEMORY))
        else:
            name_filter, folders = HOST_SIM_TEST, HOST_SIM_FOLDERS
            trials = (host_search(features, 180),)
        changes = partial(if_test_exists, name_filter, folders, changes)
        yield Mistake(str(number), title, changes, trials)


SUITES = {
    "core": Suite(core_mistakes, CORE_TESTS, fallback=(*CORE_TESTS, CORE_SIM)),
    # Some bugs injected into the log crate cause deadlocks, so a hanging test counts as catching
    # the bug.
    "log": Suite(log_mistakes, LOG_TESTS, hang_is_failure=True),
    "host": Suite(host_mistakes, (host_search("all", 0),)),
}
