"""Shared code of the release scripts: the version, the timestamp, the output folder, and
archives."""

import os
import subprocess
import tarfile
import tomllib
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent.parent
PACKAGE: dict[str, str] = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]
VERSION = PACKAGE["version"]


def run(*command: str | Path, folder: Path = ROOT, **variables: str) -> str:
    """Runs a command that must succeed, and returns its standard output. Its standard error is
    shown."""
    return subprocess.run([str(word) for word in command], cwd=folder, check=True, text=True,
                          env={**os.environ, **variables}, stdout=subprocess.PIPE).stdout


@dataclass(frozen=True)
class Release:
    """Writes reproducible release files into a folder."""

    folder: Path
    scratch: Path
    """A temporary folder for files that are not packed yet."""
    licences: Path
    """The licence notices of the linked crates, which every binary package must contain."""
    time: int
    """The time of the released commit, in seconds since 1970."""
    level: int
    """The compression level. Tests use a low level to save time."""

    def install(self, root: Path, *options: str, **variables: str) -> None:
        run("tools/install", *options, folder=ROOT, DESTDIR=str(root), **variables)

    def archive(self, tree: Path, level: int | None = None) -> None:
        """Packs a folder into a tar archive, with fixed file owners and modification times."""
        def plain(member: tarfile.TarInfo) -> tarfile.TarInfo:
            member.uid = member.gid = 0
            member.uname = member.gname = "root"
            member.mtime = self.time
            return member

        path = self.folder / f"{tree.name}.tar.xz"
        preset: Any = level or self.level
        with tarfile.open(path, "w:xz", preset=preset) as archive:
            archive.add(tree, tree.name, filter=plain)  # adds the files sorted by name
