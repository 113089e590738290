"""Lists the commit of each release, and unpacks its sources. The tests read the stored data of
every release, and run the last one beside the current code."""

import fcntl
import io
import re
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
RELEASES = {
    "0.1.0": "9301902c98be1cd2a1c523644a4c95d4feceeef0",
    "0.1.1": "d8f9060203db258ce666b6cb703d52d0943c325a",
    "0.1.2": "a6b41e673015e4c4e1483816c12a914b853254f0",
    "0.1.3": "47edd2bec21f2eb83357f807534120a1456866e2",
    "0.1.4": "7b9ec2166234d2268fa8470e8ccc9300694a7e65",
    "0.1.5": "d68ac98ae97cc50de9db50fb4a45541e140f7e6d",
    "0.1.6": "01e238ece7f4ba8555f4ccc317028e73602ca03b",
    "0.1.7": "74aba6967ada4786fb4daa47e6cbf8006d883a69",
    "0.1.8": "2bd01ef4361a48016ea22f2eb8b5eafb5cd9f7b5",
    "0.1.9": "23dac32d4ee5b6a33fc22f7a7584003b4a380a5c",
}
"""The version and the commit of each release. The oldest comes first."""
LAST = list(RELEASES)[-1]
FOLDER = ROOT / "target/releases"

NO_HISTORY = """\
The released commit {release} is not in this repository, and this check needs its sources.
  In a shallow clone, run: git fetch --unshallow
  In GitHub Actions, give actions/checkout the option: fetch-depth: 0
  An unpacked archive has no history: use git clone.
git said: {said}"""


def since(first: str) -> list[str]:
    """Returns `first` and all later releases, oldest first."""
    names = list(RELEASES)
    return names[names.index(first) :]


def sources(release: str) -> Path:
    """Returns the folder with a release's sources. It is unpacked once, and must not be
    modified."""
    tree = FOLDER / release
    FOLDER.mkdir(parents=True, exist_ok=True)
    # Take a lock, because several test suites may unpack releases at the same time.
    with (FOLDER / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not tree.exists():
            unfinished = FOLDER / "unfinished"
            shutil.rmtree(unfinished, ignore_errors=True)
            unpack(release, unfinished)
            mark_version(unfinished, release)
            unfinished.rename(tree)
    return tree


def unpack(release: str, folder: Path) -> None:
    done = subprocess.run(
        ["git", "archive", RELEASES[release]], cwd=ROOT, capture_output=True, check=False
    )
    if done.returncode != 0:
        sys.exit(NO_HISTORY.format(release=release, said=done.stderr.decode().strip()))
    with tarfile.open(fileobj=io.BytesIO(done.stdout)) as archive:
        archive.extractall(folder)


def mark_version(tree: Path, mark: str) -> None:
    """Appends "+" and `mark` to the version of the workspace in `tree`, in both Cargo.toml and
    Cargo.lock.

    `tree` is a copy of this repository. cargo identifies a crate only by its name, its version and
    its path within the workspace. Without the version suffix, cargo would confuse the build
    artifacts of the copy with those of this repository.
    """
    manifest, lock = tree / "Cargo.toml", tree / "Cargo.lock"
    marked = rf'\1+{mark}"'
    manifest.write_text(re.sub(r'(?m)^(version = "[^"]*)"', marked, manifest.read_text(), count=1))
    # In Cargo.lock, the workspace's own packages are those without a `source` line.
    lock.write_text(re.sub(r'(?m)^(version = "[^"]*)"(?!\nsource)', marked, lock.read_text()))
