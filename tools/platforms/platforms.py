"""The platforms that raftcore is tested on, and how to compile and run a program for each."""

import os
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
TOOLS = Path(os.environ.get("PLATFORM_TOOLS") or ROOT / "target/platforms")
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")


@dataclass(frozen=True)
class Platform:
    name: str
    target: str
    """Rust's target triple."""
    tests: tuple[str, ...]
    """The kinds of test to run on this platform. Each is a method name in `suites.Tests`."""
    emulator: str = ""
    """The emulator that runs this platform's programs on Linux x86-64."""
    conda: str = ""
    """The platform's name on conda-forge, from which its Python is installed. Empty if no
    conda-forge Python runs under the emulator."""
    wheels: str = ""
    """pip's platform tag, if wheels are built for the platform."""
    is_here: bool = False
    """Whether this machine runs the platform natively, so that no emulator is needed."""

    @property
    def is_windows(self) -> bool:
        return "windows" in self.target

    @property
    def is_macos(self) -> bool:
        return "darwin" in self.target

    @property
    def is_musl(self) -> bool:
        return "musl" in self.target

    @property
    def processor(self) -> str:
        return self.target.split("-")[0]

    @property
    def runs_programs(self) -> bool:
        return self.is_here or not self.is_macos

    @property
    def system(self) -> str:
        """CMake's name for the operating system."""
        return "Windows" if self.is_windows else "Darwin" if self.is_macos else "Linux"

    @property
    def go(self) -> tuple[str, str]:
        """GOOS and GOARCH."""
        return self.system.lower(), {"x86_64": "amd64", "aarch64": "arm64"}[self.processor]

    @property
    def cmake_options(self) -> list[str]:
        if self.is_here:
            return ["-GMinGW Makefiles"] if self.is_windows else []
        options = [f"-DCMAKE_SYSTEM_NAME={self.system}"]
        if self.is_windows:  # no resource compiler is needed: no test project has resource files
            options.append("-DCMAKE_RC_COMPILER=false")
        return options

    @property
    def built(self) -> Path:
        """The output folder of a debug build."""
        return TARGET / self.target / "debug"

    @property
    def profile(self) -> dict[str, str]:
        """Environment variables for cargo's build profile. Under qemu the Rust tests are optimised,
        which saves more run time than it adds build time."""
        is_slow = self.emulator.startswith("qemu") and "rust" in self.tests
        return {"CARGO_INCREMENTAL": "0", "CARGO_PROFILE_DEV_DEBUG": "none",
                "CARGO_PROFILE_DEV_OPT_LEVEL": "1" if is_slow else "0",
                "CARGO_PROFILE_DEV_LTO": "off" if is_slow else "false"}

    def cargo(self, command: str, *arguments: str) -> list[str]:
        if self.is_here:
            return ["cargo", command, "--locked", "--target", self.target, *arguments]
        return [str(HERE / "cargo"), self.target, command, "--locked", *arguments]

    def compiler(self, language: str) -> list[str]:
        """The compiler command. `language` is `cc` or `c++`."""
        if not self.is_here:
            return [str(HERE / language), self.target]
        if self.is_windows:  # MinGW's
            return [{"cc": "gcc", "c++": "g++"}[language]]
        return [language]

    def libraries(self) -> list[str]:
        """The system libraries that a program must link along with the static library."""
        if self.is_windows:
            return ["-static", "-lpthread", "-lws2_32", "-luserenv", "-lntdll", "-lbcrypt"]
        return ["-lpthread", "-ldl", "-lm"]

    def program(self, *arguments: str | Path) -> list[str]:
        words = [str(argument) for argument in arguments]
        return words if self.is_here else [str(HERE / "emulate"), self.target, *words]

    def path(self, path: Path) -> str:
        """Converts a path to the form that programs on this platform expect."""
        return f"Z:{path}" if self.is_windows and not self.is_here else str(path)

    def missing(self) -> str:
        """An error message if the platform's emulator is needed but not installed, or else an empty
        string."""
        if self.is_here or not self.emulator or shutil.which(self.emulator):
            return ""
        return f"{self.emulator} is missing"


ALL = ("rust", "c", "cpp", "python")
PLATFORMS = [
    Platform("windows", "x86_64-pc-windows-gnu", (*ALL, "install"), "wine", "win-64",
             "win_amd64"),
    Platform("linux-arm64", "aarch64-unknown-linux-gnu", ALL, "qemu-aarch64", "linux-aarch64",
             "manylinux2014_aarch64"),
    Platform("musl", "x86_64-unknown-linux-musl", ("rust", "c", "cpp"),
             wheels="musllinux_1_2_x86_64"),
    Platform("musl-arm64", "aarch64-unknown-linux-musl", ("c", "cpp"), "qemu-aarch64",
             wheels="musllinux_1_2_aarch64"),
    # A 32-bit platform and a big-endian platform.
    Platform("linux-i386", "i686-unknown-linux-gnu", ("rust", "c")),
    Platform("linux-armv7", "armv7-unknown-linux-gnueabihf", ("c",), "qemu-arm"),
    Platform("linux-s390x", "s390x-unknown-linux-gnu", ("rust", "c"), "qemu-s390x"),
    # No emulator runs macOS programs, so they are only compiled.
    Platform("macos-arm64", "aarch64-apple-darwin", ("install",)),
    Platform("macos-x86-64", "x86_64-apple-darwin", ("check",)),
    Platform("wasm32", "wasm32-unknown-unknown", ("check_core",)),
]
# The platforms for which `make dist` writes packages.
PACKAGED = ["windows", "linux-arm64", "musl", "musl-arm64", "macos-arm64", "macos-x86-64"]


def this_machine() -> Platform:
    about = subprocess.run(["rustc", "-vV"], check=True, capture_output=True, text=True).stdout
    host = next(line.split()[1] for line in about.splitlines() if line.startswith("host: "))
    # On Windows use the MinGW target, because the tests need POSIX threads.
    host = host.replace("-windows-msvc", "-windows-gnu")
    name = next((platform.name for platform in PLATFORMS if platform.target == host), sys.platform)
    return Platform(name, host, (*ALL, "install"), is_here=True)
