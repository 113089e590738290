"""Locates the build that the tests use. That is the unoptimised build of `make demo`, unless
RAFTCORE_PROFILE is `release`, as in `make test-long`."""

import json
import os
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
# Set the variable too: without it, the make targets that a test calls would optimise.
IS_OPTIMISED = os.environ.setdefault("RAFTCORE_PROFILE", "dev") == "release"
FOLDER = ROOT / "target" / ("release" if IS_OPTIMISED else "debug")
LIBRARY = [str(FOLDER / "libraftcore.a"), "-lpthread", "-ldl", "-lm"]
"""The linker's arguments for the static C library."""
INSTALLED = ROOT / "target/go/prefix"
"""The prefix into which the part `build` installs the C library and the tool."""


def rust_libraries(*names: str) -> list[str]:
    """Returns the arguments with which rustc finds these crates in the workspace's unoptimised
    build. A cargo package outside the workspace would compile our crates again."""
    build = ["cargo", "build", "--locked", "--quiet", "--workspace", "--message-format=json"]
    targets = ["--example", "shards", "--bin", "store-axum"]
    records = subprocess.check_output([*build, *targets], cwd=ROOT, text=True).splitlines()
    built = [it for it in map(json.loads, records) if it["reason"] == "compiler-artifact"]
    files = {it["target"]["name"]: it["filenames"] for it in built if "lib" in it["target"]["kind"]}
    # cargo gives each crate a folder of its own.
    folders = {Path(file).parent for it in built for file in it["filenames"]}
    crates = [f"--extern={name}={file}" for name in names for file in files[name]]
    return [*crates, *(f"-Ldependency={folder}" for folder in sorted(folders))]
