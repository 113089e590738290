"""Lists the API breaks of the current code against a release, with each language's usual API
checker."""

import os
import re
import shutil
import subprocess
import sys
from functools import cache
from pathlib import Path

from releases import ROOT, sources

# The versions of the API checkers for Go and Rust. The checker for Python, griffe, is pinned in
# python/requirements.txt.
APIDIFF = "golang.org/x/exp/cmd/apidiff@v0.0.0-20261121134650-e1094eeca1b5"
SEMVER_CHECKS_VERSION = "0.51.0"

WORK = ROOT / "target/api"
PLANTED = "planted"
"""The name of a dummy function that the test adds to its copy of each release. The current code
does not have the function, so the API checker must report it as removed."""
GO_MODULE = "github.com/raftcore/raftcore/bindings/go"
CRATES = {
    "raftcore-blocks": "raft-blocks",
    "raftcore": "raft-core",
    "raftcore-log": "raft-log",
    "raftcore-host": "raft-host",
}


def run(*command: str | Path, folder: Path = ROOT, **environment: str) -> str:
    """Runs a command that must succeed, and returns its standard output."""
    done = subprocess.run(
        command,
        cwd=folder,
        env={**os.environ, **environment},
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode != 0:
        sys.exit(f"FAILED  {' '.join(map(str, command))}\n{done.stdout}{done.stderr}")
    return done.stdout


def copy_of(release: str, language: str) -> Path:
    copy = WORK / f"{language}-{release}"
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(sources(release), copy, symlinks=True)
    return copy


def in_python(release: str) -> list[str]:
    """Lists the Python API breaks. griffe reads only sources and stubs; stubtest checks separately
    that the stubs match the native module."""
    copy = copy_of(release, "python")
    stubs = copy / "python/raftcore/_raftcore.pyi"
    method = f"\\g<0>    def {PLANTED}(self) -> None: ...\n"
    stubs.write_text(re.sub(r"(?m)^class RawNode\b.*:\n", method, stubs.read_text()))
    run(ROOT / "tools/python-env", "tools")
    python, script = ROOT / "target/python-env/bin/python", Path(__file__).parent / "with_griffe.py"
    return run(python, script, copy / "python", ROOT / "python").splitlines()


@cache
def apidiff() -> Path:
    run("go", "install", APIDIFF, GOBIN=str(WORK), GOFLAGS="")
    return WORK / "apidiff"


@cache
def go_api(tree: Path) -> Path:
    """Writes the API of a source tree's Go module into a file. This needs the C headers, but no
    compiled library."""
    file = WORK / ("today.api" if tree == ROOT else f"{tree.name}.api")
    environment = {
        "CPATH": str(tree / "include"),
        "PKG_CONFIG": "true",
        # These builds are never linked. RAFTCORE_API_ONLY is defined only to keep them apart from
        # normal builds in Go's build cache.
        "CGO_CPPFLAGS": "-DRAFTCORE_INSTALLED -DRAFTCORE_API_ONLY",
        "GOFLAGS": "-mod=readonly -tags=raftcore_shared",
    }
    run(apidiff(), "-m", "-w", file, GO_MODULE, folder=tree / "bindings/go", **environment)
    return file


def in_go(release: str) -> list[str]:
    copy = copy_of(release, "go")
    (copy / "bindings/go/planted.go").write_text(f"package raft\n\nfunc {PLANTED.title()}() {{}}\n")
    report = run(apidiff(), "-m", "-incompatible", go_api(copy), go_api(ROOT))
    return [line.removeprefix("- ") for line in report.splitlines()]


@cache
def semver_checks() -> str:
    """Returns the path of the pinned version of cargo-semver-checks. Compiles that version if it is
    not installed."""
    name, own = "cargo-semver-checks", WORK / "bin/cargo-semver-checks"
    for program in filter(None, (shutil.which(name), shutil.which(own))):
        if run(program, "--version").split() == [name, SEMVER_CHECKS_VERSION]:
            return program
    print(f"compiling {name} {SEMVER_CHECKS_VERSION}: some minutes", flush=True)
    # Without optimisation, cargo-semver-checks compiles in a third of the time and still runs fast
    # enough.
    quick = {"CARGO_PROFILE_RELEASE_OPT_LEVEL": "0", "CARGO_PROFILE_RELEASE_LTO": "off"}
    install = ["cargo", "install", "--locked", "--force", f"{name}@{SEMVER_CHECKS_VERSION}"]
    run(*install, "--root", WORK, folder=ROOT, **quick)
    return str(own)


def in_rust(release: str) -> list[str]:
    copy, found = copy_of(release, "rust"), list[str]()
    with (copy / "raft-core/src/lib.rs").open("a") as source:
        source.write(f"\n/// Removed since.\npub fn {PLANTED}() {{}}\n")
    for crate, folder in CRATES.items():
        if (copy / folder).exists():
            found += (f"{crate}: {line}" for line in in_crate(crate, copy / folder))
    return found


@cache
def tree_with_visible_engine() -> Path:
    """Returns a copy of the current source tree in which `raftcore_host::engine` is not hidden from
    the documentation.

    `engine` was a documented module in an earlier release, but is hidden now. cargo-semver-checks
    would report only that fact, and skip the items inside. The copy makes it compare those items
    too.
    """
    copy = WORK / "rust-current"
    shutil.rmtree(copy, ignore_errors=True)
    for name in run("git", "ls-files", "-co", "--exclude-standard").splitlines():
        if (ROOT / name).is_file():
            (copy / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, copy / name)
    root = copy / "raft-host/src/lib.rs"
    root.write_text(root.read_text().replace("#[doc(hidden)]\npub mod engine;", "pub mod engine;"))
    return copy


def in_crate(crate: str, released: Path) -> list[str]:
    # Make cargo-semver-checks report every API break. By default it goes by the version numbers,
    # and allows breaks from 0.1 to 0.2. `--release-type minor` applies the stricter rule for a step
    # such as 1.1 to 1.2.
    options = ["--package", crate, "--baseline-root", str(released), "--release-type", "minor"]
    command = [semver_checks(), "semver-checks", "--color", "never", *options]
    tree = tree_with_visible_engine()
    done = subprocess.run(command, cwd=tree, capture_output=True, text=True, check=False)
    sections = re.findall(r"(?s)--- failure (\w+):.*?\nFailed in:\n(.*?)(?:\n\n|\Z)", done.stdout)
    if (done.returncode != 0) != bool(sections):
        sys.exit(f"FAILED  {' '.join(command)}\n{done.stdout}{done.stderr}")
    # Remove file and line from the report, because they change with every edit.
    place = re.compile(r",? (?:previously )?(?:in|at) (?:file )?\S+:\d+")
    lines = ((lint, line.strip()) for lint, text in sections for line in text.splitlines())
    return sorted({f"{lint}: {place.sub('', line)}" for lint, line in lines})
