"""A copy of the workspace, in which sources are changed, compiled and tested."""

import json
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# Each injected bug needs a build, so compile time matters more than run time.
QUICK_BUILDS = {
    "CARGO_INCREMENTAL": "1",
    "CARGO_PROFILE_DEV_DEBUG": "0",
    "CARGO_PROFILE_RELEASE_CODEGEN_UNITS": "64",
    "CARGO_PROFILE_RELEASE_LTO": "off",
    "CARGO_PROFILE_RELEASE_OPT_LEVEL": "1",
}


class BuildFailed(Exception):
    """The workspace copy does not compile. The exception's message contains the compiler's
    errors."""


@dataclass(frozen=True)
class Program:
    """A test program: its name in reports, and the arguments with which cargo builds it."""

    name: str
    cargo: str
    folder: str
    """The working directory of the program, relative to the workspace."""


@dataclass(frozen=True)
class Trial:
    """One run of a test program."""

    program: Program
    arguments: tuple[str, ...] = ()
    variables: Mapping[str, str | None] = field(default_factory=dict)
    """Changes to the environment. `None` removes a variable."""
    seconds: int = 60
    """Timeout in seconds. A program that runs longer counts as hung."""


@dataclass(frozen=True)
class Outcome:
    code: int | None
    """The exit code, or `None` if the program hung."""
    output: str
    seconds: float


class Workspace:
    """A copy of the workspace and its build folder, below target/NAME."""

    def __init__(self, name: str) -> None:
        self.folder = ROOT / "target" / name
        self.tree = self.folder / "tree"
        self.environment = {
            **os.environ,
            **QUICK_BUILDS,
            "CARGO_TARGET_DIR": str(self.folder / "target"),
        }

    def update(self) -> None:
        """Syncs the workspace copy with the repository. Unchanged files keep their mtime, to avoid
        rebuilds."""
        command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
        listing = subprocess.check_output(command, cwd=ROOT, text=True)
        names = {name for name in listing.split("\0") if (ROOT / name).is_file()}
        for old in [path for path in self.tree.rglob("*") if path.is_file()]:
            if old.relative_to(self.tree).as_posix() not in names:
                old.unlink()
        for name in names:
            source, copy = ROOT / name, self.tree / name
            if not copy.exists() or copy.read_bytes() != source.read_bytes():
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(source, copy)

    def build(self, program: Program) -> Path:
        """Compiles a test program, and returns the path of its executable."""
        done = subprocess.run(
            ["cargo", *program.cargo.split(), "--locked", "--message-format=json"],
            cwd=self.tree,
            env=self.environment,
            capture_output=True,
            text=True,
            check=False,
        )
        records = [json.loads(line) for line in done.stdout.splitlines()]
        if done.returncode:
            messages = [record["message"] for record in records if "message" in record]
            errors = [message["rendered"] for message in messages if message["level"] == "error"]
            raise BuildFailed("".join(errors) or done.stderr)
        # Pick the right executable: cargo also builds a package's binaries when it builds the
        # package's integration tests.
        is_test = program.cargo.startswith("test ")
        (file,) = (
            record["executable"]
            for record in records
            if record.get("executable") and record["profile"]["test"] == is_test
        )
        return Path(file)

    def run(self, trial: Trial, file: Path | None = None) -> Outcome:
        """Builds and runs the trial's test program. If `file` is given, runs that existing
        executable without building."""
        command = [str(file or self.build(trial.program)), *trial.arguments]
        variables = {**os.environ, "RUST_BACKTRACE": "0", **trial.variables}
        began = time.monotonic()
        with subprocess.Popen(
            command,
            cwd=self.tree / trial.program.folder,
            env={name: value for name, value in variables.items() if value is not None},
            text=True,
            errors="replace",
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        ) as process:
            try:
                output, _ = process.communicate(timeout=trial.seconds)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
                return Outcome(None, process.communicate()[0], time.monotonic() - began)
            except KeyboardInterrupt:
                os.killpg(process.pid, signal.SIGKILL)
                raise
        return Outcome(process.returncode, output, time.monotonic() - began)
