"""What the tests of released packages share: they act as users do, in folders of their own."""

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
# A user's project takes the crates of others as this repository has compiled them. Ours come from
# another folder each time, so cargo compiles them again.
CARGO = {"CARGO_TARGET_DIR": str(ROOT / "target/dist-crates"),
         "CARGO_BUILD_BUILD_DIR": str(ROOT / "target"), "CARGO_PROFILE_DEV_DEBUG": "none"}
# The same for pip, without the optimiser. cargo would take a copy of this workspace for the
# original, but it keeps apart what it compiles through a wrapper.
PIP = {**CARGO, "MATURIN_PEP517_ARGS": "--profile=dev", "RUSTC_WORKSPACE_WRAPPER": "env",
       "CARGO_TARGET_DIR": str(ROOT / "target/sdist")}


class Failed(Exception):
    """What a command said that should have succeeded, or the other way round."""


def run(*command: str | Path, folder: Path, fails: bool = False,
        variables: Mapping[str, str] | None = None, **more: str) -> str:
    """Runs a command, which is to succeed, or to fail. Returns what it printed. `variables` and
    `more` are variables of its environment."""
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
    """The tool makes certificates, and fails for a folder without a host."""
    expect("host-1.pem", run(tool, "certs", "init", "authority", "1=db1", folder=folder))
    expect("no host has used", run(tool, "status", "authority", folder=folder, fails=True))


def code_of_page(page: str, language: str, number: int = 0) -> str:
    """A code block of the guide, as a reader copies it."""
    blocks: list[str] = re.findall(rf"^```{language}\n(.*?)^```$", (ROOT / page).read_text(),
                                   re.DOTALL | re.MULTILINE)
    return blocks[number]


def repository(folder: Path) -> Path:
    """This tree as a Git repository with one commit.

    ROOT may be a shallow clone. pip fetches objects when they are needed, and from a shallow clone
    git 2.39 then starts processes without end.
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
    """A key-value service starts in the folder of its sources, and serves its page."""
    clients, peer = free_addresses([1, 2]).values()
    with Process(*command, "--id", 1, "--cluster", f"1=http://{peer}", "--listen",
                 f"http://{clients}", "--data", "data", folder=folder):
        expect((folder / "page.html").read_text(), request([clients], "GET", "/_/")[1])


def try_job_queue(program: Path) -> None:
    """The job queue of examples/host in three processes: what one takes, another one has."""
    with Cluster() as cluster:
        first, second, _ = (cluster.start(id, program, id) for id in (1, 2, 3))
        number = first.ask("push coffee")
        expect(f"{number} coffee", second.call("list"))


def copy_script(name: str, python: Path, folder: Path) -> Path:
    """Copies a program of examples/host into a folder. This interpreter runs the copy."""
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
    """Gives the members of a job queue other ports: its own may be in use on this machine."""
    source.write_text(with_free_ports(source.read_text()))


def main(suite: Callable[[Path], object]) -> int:
    """Runs the methods whose names begin with test_, in their order."""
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
    """A folder for PATH with these commands and no others."""
    folder.mkdir()
    for name in names:
        if found := shutil.which(name):
            (folder / name).symlink_to(Path(found).resolve())
    return folder
