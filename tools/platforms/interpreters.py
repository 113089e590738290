"""Python interpreters for other platforms, and how pip installs packages for them."""

import shutil
import sys
from dataclasses import dataclass
from pathlib import Path

from commands import Failed, Skipped, check, run
from platforms import HERE, TOOLS, Platform

VERSION = "3.15"
"""The oldest Python that the package supports."""


@dataclass(frozen=True)
class Interpreter:
    platform: Platform
    log: Path
    is_free_threaded: bool = False

    @property
    def abi(self) -> str:
        """The ABI tag in the file names of wheels."""
        return "cp" + VERSION.replace(".", "") + ("t" if self.is_free_threaded else "")

    def pip(self, folder: Path) -> list[str]:
        """The pip command that installs packages for this interpreter into a folder."""
        command = [sys.executable, "-m", "pip", "install", "--no-deps", "--target", str(folder)]
        if not self.platform.is_here:
            command += ["--only-binary=:all:", "--python-version", VERSION, "--abi", self.abi,
                        "--platform", self.platform.wheels]
        return command

    def path(self) -> Path:
        """The path of the interpreter. The first call installs it."""
        platform = self.platform
        if platform.is_here:
            return Path(sys.executable)
        if platform.is_musl:
            said = check([HERE / "musl", platform.processor, "python"], self.log, 20)
            return Path(said.splitlines()[-1])
        folder = TOOLS / f"{self.abi}-{platform.conda}"
        python = folder / ("python.exe" if platform.is_windows else "bin/python3")
        if not python.exists():
            if not shutil.which("micromamba"):
                raise Failed("micromamba is missing; it is needed to install Python")
            package = "python-freethreading" if self.is_free_threaded else "python"
            wanted = f"{package}={VERSION}"
            if run(["micromamba", "create", "--yes", "--platform", platform.conda,
                    "--prefix", folder, "--channel", "conda-forge", wanted], self.log, 20):
                if "does not exist" in self.log.read_text(errors="replace"):
                    raise Skipped(f"conda-forge has no {wanted} for {platform.conda}")
                raise Failed(self.log)
        return python
