"""Builds programs against an installed raftcore, as a user would, and runs them if this machine can
run or emulate them.

Each method of `Consumers` raises `Failed` if its check fails.
"""

import os
import shlex
import shutil
import sys
from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests/support/python"))

from commands import Failed, check, running, script, wait_for_text
from interpreters import Interpreter
from platforms import ROOT, Platform
from processes import with_free_ports

QUICKSTART = ROOT / "examples/core/c/quickstart.c"
GREETING = "member 3 applies: hello"
GO_MODULE = "github.com/raftcore/raftcore/bindings/go"


def empty_apple_libraries(folder: Path) -> str:
    """Creates empty stubs of the macOS libraries that Go's packages link but Zig does not provide.
    Returns the linker options that find the stubs."""
    for name in ("libresolv", "CoreFoundation.framework/CoreFoundation",
                 "Security.framework/Security"):
        stub = folder / f"{name}.tbd"
        stub.parent.mkdir(exist_ok=True)
        stub.write_text("--- !tapi-tbd\ntbd-version: 4\ntargets: [ arm64-macos, x86_64-macos ]\n"
                        f"install-name: '/{name}'\n...\n")
    return f"-L{folder} -F{folder}"


@dataclass(frozen=True)
class Consumers:
    platform: Platform
    scratch: Path
    """A folder outside the repository in which the programs are built. The library is installed in
    its subfolder `prefix`."""
    logs: Path

    @property
    def prefix(self) -> Path:
        return self.scratch / "prefix"

    def folder(self, name: str) -> Path:
        folder = self.scratch / name
        folder.mkdir()
        return folder

    def call(self, folder: Path, *command: str | Path,
             variables: Mapping[str, str] | None = None) -> str:
        installed = {"PKG_CONFIG_LIBDIR": str(self.prefix / "lib/pkgconfig"),
                     "CC": shlex.join(self.platform.compiler("cc"))}
        return check(command, self.logs / f"{folder.name}.log", 20, folder,
                     {**installed, **(variables or {})})

    def expect(self, wanted: str, program: Path) -> None:
        """Runs a program and checks its output, if this machine can run or emulate it."""
        if not self.platform.runs_programs:
            return
        if self.platform.is_windows:
            shutil.copy(self.prefix / "bin/raftcore.dll", program.parent)
        said = self.call(program.parent, *self.platform.program(program),
                         variables={"LD_LIBRARY_PATH": str(self.prefix / "lib")})
        if wanted not in said:
            raise Failed(f"expected {wanted!r}, got {said!r}")

    def header_and_dll_alone(self) -> None:
        folder = self.folder("alone")
        for file in (QUICKSTART, self.prefix / "include/raftcore.h",
                     self.prefix / "bin/raftcore.dll"):
            shutil.copy(file, folder)
        self.call(folder, *self.platform.compiler("cc"), "-I.", "quickstart.c", "raftcore.dll",
                  "-o", "quickstart.exe")
        self.expect(GREETING, folder / "quickstart.exe")

    def pkg_config(self, package: str) -> None:
        folder = self.folder(package)
        flags = shlex.split(self.call(folder, "pkg-config", "--cflags", "--libs", package))
        self.call(folder, *self.platform.compiler("cc"), QUICKSTART, *flags, "-o", "main.exe")
        self.expect(GREETING, folder / "main.exe")

    def pkg_config_shared(self) -> None:
        self.pkg_config("raftcore")

    def pkg_config_static(self) -> None:
        self.pkg_config("raftcore-static")

    def cmake(self) -> None:
        folder = self.folder("cmake")
        if self.platform.is_macos and not self.platform.is_here:
            # CMake supports rpaths only after it has checked the macOS version by running sw_vers.
            # Provide a fake sw_vers, because this is a cross-build.
            script(folder / "sw_vers", ["sh", "-c", "echo 11.0", "sh"])
        self.call(folder, "cmake", ROOT / "tests/packages/install/consumer",
                  *self.platform.cmake_options,
                  f"-DCMAKE_PREFIX_PATH={self.prefix}",
                  variables={"PATH": f"{os.environ['PATH']}{os.pathsep}{folder}"})
        self.call(folder, "cmake", "--build", ".")
        for name in ("shared", "static"):
            self.expect(": applied", folder / (f"{name}.exe" if self.platform.is_windows else name))

    def go(self, proxy: Path | None = None) -> None:
        """Builds a Go program. Without `proxy`, it uses this repository's Go module and pkg-config.
        With `proxy`, it uses the released module from that module proxy."""
        folder = self.folder("go")
        shutil.copy(ROOT / "tests/packages/install/consumer/go/main.go", folder)
        (folder / "host.go").write_text(f'package main\n\nimport _ "{GO_MODULE}/host"\n')
        system, processor = self.platform.go
        variables = {"GOOS": system, "GOARCH": processor, "CGO_ENABLED": "1", "GOSUMDB": "off",
                     "GOFLAGS": "-modcacherw -trimpath -mod=mod"}
        self.call(folder, "go", "mod", "init", "example.com/consumer")
        if proxy:
            cache, others = self.call(folder, "go", "env", "GOMODCACHE", "GOPROXY").split()
            variables |= {"GOPROXY": f"{proxy.as_uri()},file://{cache}/cache/download,{others}",
                          "GOMODCACHE": str(self.scratch / "modules"), "PKG_CONFIG": os.devnull}
            tag = "musl" if self.platform.is_musl else ""
        else:
            self.call(folder, "go", "mod", "edit", "-replace", f"{GO_MODULE}={ROOT}/bindings/go")
            # Put the include folder into CGO_CPPFLAGS, because Go's build cache does not notice
            # when pkg-config's output changes.
            variables["CGO_CPPFLAGS"] = f"-I{self.prefix}/include"
            tag = "raftcore_static"
        if self.platform.is_macos and not self.platform.is_here:
            variables["CGO_LDFLAGS"] = empty_apple_libraries(folder)
        self.call(folder, "go", "build", f"-tags={tag}", "-ldflags=-s -w", "-o", "main.exe",
                  variables=variables)
        self.expect("StateLeader", folder / "main.exe")

    def wheel(self, wheels: Path, python: Interpreter) -> Path:
        """Installs a wheel, and runs the guide's first program. Returns the package's folder."""
        folder = self.folder(f"wheel-{python.abi}")
        self.call(folder, *python.pip(folder), "--no-index", f"-f{wheels}", "raftcore",
                  variables={"PATH": str(folder)})
        program = (ROOT / "examples/host/first.py").read_text()
        (folder / "first.py").write_text(with_free_ports(program))
        # Turn warnings into errors: a free-threaded Python only warns if a module needs the GIL.
        command = self.platform.program(python.path(), "-Werror::RuntimeWarning", "first.py")
        with ExitStack() as members:
            for member in ("3", "2", "1"):  # member 1 starts last, proposes, and prints the result
                log = self.logs / f"{folder.name}-{member}.log"
                process = members.enter_context(
                    running([*command, member], log, folder, typed="hello\n" * (member == "1")))
            wait_for_text("1 ['hello']", process, log)
        return folder
