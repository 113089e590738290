"""The record of a run of `make bench`: origin, raw figures, and whether it may be published.

A run is one JSON file. It has the origin (commit, machine and tools) at its start, and for each
finished part the results and the origin at that part's end.
"""

import json
import os
import platform
import re
import subprocess
from fnmatch import fnmatch
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
RUNS = ROOT / "target" / "bench-runs"
PARTS = ["core", "services", "host", "groups", "log"]
# A change of these files changes no figure.
WORDING = ["*.md", "docs/src/plots/*", "benches/pages.py", "benches/publish.py"]

Run = dict[str, Any]


def output(*command: object) -> str:
    words = [str(word) for word in command]
    return subprocess.run(words, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout


def sources_among(paths: list[str]) -> list[str]:
    return [path for path in paths if not any(fnmatch(path, pattern) for pattern in WORDING)]


def uncommitted_sources() -> list[str]:
    status = output("git", "status", "--porcelain", "--no-renames", "--untracked-files=all", "-z")
    return sources_among([line[3:] for line in status.split("\0") if line])


def origin() -> dict[str, Any]:
    """The commit, machine and tool versions, which must be the same for all parts of a run."""
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    disk = output("findmnt", "--noheadings", "--output", "FSTYPE", "--target", RUNS.parent)
    return {
        "commit": output("git", "rev-parse", "HEAD").strip(),
        "changes": uncommitted_sources(),
        "machine": f"{model[1] if model else platform.machine()}, "
        f"{len(os.sched_getaffinity(0))} cores, Linux {platform.release()}, {disk.split()[-1]}",
        # The boot id tells apart virtual machines that have the same description.
        "boot": Path("/proc/sys/kernel/random/boot_id").read_text().strip(),
        "tools": [
            output("rustc", "--version").partition(" (")[0],
            f"cc {output('cc', '-dumpversion').strip()}",
            output("go", "env", "GOVERSION").strip(),
            output("python3", "--version").strip(),
        ],
    }


def differences(one: dict[str, Any], other: dict[str, Any]) -> str:
    return "; ".join(f"{key} {other[key]}, not {one[key]}" for key in one if one[key] != other[key])


def latest(folder: Path = RUNS) -> Path:
    if not (paths := sorted(folder.glob("*.json"))):
        raise SystemExit(f"there is no run in {folder}: make bench")
    return paths[-1]


def load(path: Path) -> Run:
    try:
        run: Run = json.loads(path.read_text())
    except (OSError, ValueError) as error:
        raise SystemExit(f"{path} is no run of make bench: {error}") from None
    return run


def save(run: Run, path: Path) -> None:
    """Saves the run atomically, so that an interruption leaves the previous file."""
    path.with_suffix(".new").write_text(json.dumps(run, indent=1) + "\n")
    path.with_suffix(".new").replace(path)


def unfinished(run: Run) -> dict[str, str]:
    """The parts that must still be measured, each with the reason."""
    reasons = {}
    for name in PARTS:
        if name not in run["parts"]:
            reasons[name] = "has failed" if name in run["failures"] else "was not measured"
        elif other := differences(run["origin"], run["parts"][name]["origin"]):
            reasons[name] = f"has another origin than the run: {other}"
    return reasons


def objections(run: Run) -> list[str]:
    """The reasons why the run must not be published."""
    found = [f"the part {name} {reason}" for name, reason in unfinished(run).items()]
    if run["smoke"]:
        found.append("it is a smoke run")
    if run["built"]:
        found.append("it built nothing, so its programs may be of another commit")
    if changes := run["origin"]["changes"]:
        found.append(f"it measured uncommitted changes: {', '.join(changes)}")
    return found
