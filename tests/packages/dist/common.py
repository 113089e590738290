"""Helpers for the tests of released packages. The tests act as users do, in their own folders."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import Cluster, Process, free_addresses, request, with_free_ports

ROOT = Path(__file__).resolve().parents[3]
PAGE = ROOT / "examples/core/kv-go/page.html"
# Test projects reuse this repository's builds of third-party crates. Our crates come from a
# different folder each time, so cargo rebuilds them.
CARGO = {"CARGO_TARGET_DIR": str(ROOT / "target/dist-crates"),
         "CARGO_BUILD_BUILD_DIR": str(ROOT / "target"), "CARGO_PROFILE_DEV_DEBUG": "false",
         "CARGO_INCREMENTAL": "0"}
# The `CARGO` settings, adapted for unoptimised builds by pip. pip builds a copy of this workspace,
# which cargo's cache would confuse with the original. Setting a rustc wrapper (`env`, which changes
# nothing) makes cargo cache the copy's builds separately.
PIP = {**CARGO, "MATURIN_PEP517_ARGS": "--profile=dev", "RUSTC_WORKSPACE_WRAPPER": "env",
       "CARGO_TARGET_DIR": str(ROOT / "target/sdist")}


class Failed(Exception):
    """A check failed, or a command had an unexpected exit status."""


def run(*command: str | Path, folder: Path, fails: bool = False,
        variables: Mapping[str, str] | None = None, **more: str) -> str:
    """Runs a command that must succeed, or must fail if `fails` is set, and returns its output.
    `variables` and `more` are added to its environment."""
    words = [str(word) for word in command]
    done = subprocess.run(words, cwd=folder, env={**os.environ, **(variables or {}), **more},
                          text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=900,
                          check=False)
    if (done.returncode != 0) != fails:
        raise Failed(f"{' '.join(words)}: exit code {done.returncode}\n{done.stdout}")
    return done.stdout


def expect(wanted: str, got: str) -> None:
    if wanted not in got:
        raise Failed(f"expected {wanted!r}, got {got!r}")


def try_tool(tool: Path, folder: Path) -> None:
    """Checks that the `raftcore` tool creates certificates, and that `status` fails on a folder
    that no host has used."""
    expect("host-1.pem", run(tool, "certs", "init", "authority", "1=db1", folder=folder))
    expect("no host has used", run(tool, "status", "authority", folder=folder, fails=True))


def code_of_page(page: str, language: str, number: int = 0) -> str:
    """Returns a code block of a guide page, as a reader would copy it."""
    blocks: list[str] = re.findall(rf"^```{language}\n(.*?)^```$", (ROOT / page).read_text(),
                                   re.DOTALL | re.MULTILINE)
    return blocks[number]


def repository(folder: Path) -> Path:
    """Copies the working tree at ROOT into a new Git repository with one commit.

    The tests cannot clone ROOT directly, because ROOT may be a shallow clone. pip fetches Git
    objects on demand, and doing so from a shallow clone makes git 2.39 start processes endlessly.
    """
    files = run("git", "ls-files", "--cached", "--others", "--exclude-standard", folder=ROOT)
    run("git", "init", "--quiet", "--initial-branch", "main", folder, folder=ROOT)
    git = ("git", f"--git-dir={folder}/.git", f"--work-tree={ROOT}")
    (folder / ".git/files").write_text(files)
    run(*git, "add", f"--pathspec-from-file={folder}/.git/files", folder=ROOT)
    run(*git, "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "--quiet",
        "--no-gpg-sign", "--message=All", folder=ROOT)
    return folder


def try_greeting(program: Path) -> None:
    with Cluster() as cluster:
        expect("hello", cluster.start(1, program).read_line())


def try_service(*command: str | Path, folder: Path) -> None:
    """Checks that an example key-value service starts in its source folder and serves its web
    page. If the folder lacks the page, the service must name the file to copy."""
    page = folder / "page.html"
    wanted = page.read_text() if page.exists() else f"Copy {PAGE.relative_to(ROOT).as_posix()}"
    clients, peer = free_addresses([1, 2]).values()
    with Process(*command, "--id", 1, "--cluster", f"1=http://{peer}", "--listen",
                 f"http://{clients}", "--data", "data", folder=folder):
        expect(wanted, request([clients], "GET", "/_/")[1])
    shutil.rmtree(folder / "data")


def try_job_queue(program: Path) -> None:
    """Runs the job queue of examples/host in three processes, and checks that a job added in one
    process is visible in another."""
    with Cluster() as cluster:
        first, second, _ = (cluster.start(id, program, id) for id in (1, 2, 3))
        number = first.ask("push coffee")
        expect(f"{number} coffee", second.call("list"))


def copy_script(name: str, python: Path, folder: Path) -> Path:
    """Copies a script of examples/host into a folder, with `python` as its interpreter."""
    copy = folder / name
    copy.write_text(f"#!{python}\n{(ROOT / 'examples/host' / name).read_text()}")
    copy.chmod(0o755)
    move_ports(copy)
    return copy


def try_first_python_program(python: Path) -> None:
    with Cluster() as cluster:
        program = copy_script("first.py", python, cluster.folder)
        first, *_ = (cluster.start(id, program, id) for id in (1, 2, 3))
        expect("1 ['hello']", first.ask("hello"))


def move_ports(source: Path) -> None:
    """Puts free ports into the source of a job queue example, as its default ports may be taken."""
    source.write_text(with_free_ports(source.read_text()))


def main(suite: Callable[[Path], object]) -> int:
    """Runs the suite's methods whose names begin with test_, one after another."""
    passed = failed = 0
    with tempfile.TemporaryDirectory(prefix="raftcore-dist-") as folder:
        tests = suite(Path(folder).resolve())
        for name in [name for name in vars(type(tests)) if name.startswith("test_")]:
            started = time.monotonic()
            try:
                getattr(tests, name)()
            except (Failed, EOFError, TimeoutError) as problem:
                failed += 1
                print(f"FAILED  {name[5:]}\n{problem}", flush=True)
            else:
                passed += 1
                took = time.monotonic() - started
                print(f"ok      {name[5:].replace('_', ' ')} ({took:.0f} s)", flush=True)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


def commands_only(folder: Path, *names: str) -> Path:
    """Creates a folder for PATH that contains only these commands."""
    folder.mkdir()
    for name in names:
        if found := shutil.which(name):
            (folder / name).symlink_to(Path(found).resolve())
    return folder
