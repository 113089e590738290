"""A pytest plugin that makes the tests use a package built from the current sources in this
repository.

The tests import the installed raftcore wheel, as a user does. If the wheel is missing or out of
date, this plugin installs a new one into target/python-env, and restarts pytest from that
environment.
"""

import importlib.util
import os
import subprocess
import sys
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[1]
ROOT = PROJECT.parent
ENVIRONMENT = ROOT / "target/python-env"
RESTARTED = "RAFTCORE_PYTEST_RESTARTED"


def python_files(package: Path) -> dict[Path, bytes]:
    paths = [*package.rglob("*.py"), *package.rglob("*.pyi")]
    return {path.relative_to(package): path.read_bytes() for path in paths}


def has_rust_changed() -> bool:
    """Whether a source of the native module is newer than the last run of tools/python-env."""
    stamp = ROOT / "target/wheels/contents"
    sources = [*PROJECT.glob("src/**/*.rs"), *ROOT.glob("raft-*/src/**/*.rs")]
    sources += [*ROOT.glob("Cargo.*"), *ROOT.glob("*/Cargo.toml")]
    return not stamp.exists() or any(
        source.stat().st_mtime > stamp.stat().st_mtime for source in sources
    )


def is_current() -> bool:
    spec = importlib.util.find_spec("raftcore")
    if spec is None or spec.origin is None:
        return False
    if Path(sys.prefix).resolve() == ENVIRONMENT.resolve() and has_rust_changed():
        return False
    return python_files(Path(spec.origin).parent) == python_files(PROJECT / "raftcore")


# Remove the project folder from `sys.path`. With `python -m pytest`, Python would import raftcore
# from the source folder, which has no compiled native module.
sys.path[:] = [folder for folder in sys.path if Path(folder).resolve() != PROJECT]

if RESTARTED not in os.environ and "PYTEST_XDIST_WORKER" not in os.environ and not is_current():
    profile = os.environ.setdefault("RAFTCORE_PROFILE", "dev")
    kind = "unoptimised" if profile == "dev" else "optimised"
    print(
        f"Building this checkout, {kind}, and installing it into target/python-env. "
        "A first build takes some minutes.",
        file=sys.stderr,
        flush=True,
    )
    if subprocess.call([ROOT / "tools/python-env"], stdout=sys.stderr):
        sys.exit("tools/python-env failed, so the tests have no package to run on")
    pytest = ENVIRONMENT / "bin/pytest"
    os.execve(pytest, [pytest, *sys.argv[1:]], {**os.environ, RESTARTED: "1"})
