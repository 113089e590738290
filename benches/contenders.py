"""The table of contenders (the implementations that are benchmarked). To add a contender, add a
line to the table and its build steps to `Build`.

A contender is a benchmark program that is run as `program WORKLOAD name=value...` and prints each
result as a line `name value`. README.md lists the workloads and their results.
"""

import os
import shutil
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
HERE = ROOT / "benches"
OUT = ROOT / "target" / "bench"
COUNTED = ROOT / "target" / "bench-count"


def run(*command, cwd=ROOT, **environment):
    subprocess.run(command, cwd=cwd, check=True, env=dict(os.environ, **environment))


def static_library() -> list[str]:
    """Builds the C library, and returns the linker arguments for it."""
    run("cargo", "build", "--release", "--locked", "--quiet", "-p", "raftcore-ffi",
        "--target-dir", str(ROOT / "target"))
    return [str(ROOT / "target/release/libraftcore.a"), "-lpthread", "-ldl", "-lm"]


def compile_c(path: Path, *arguments: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    run("cc", "-O2", "-std=c23", "-Wall", "-Wextra", "-Werror", "-pedantic", "-Iinclude",
        "-o", str(path), *arguments)


@dataclass(frozen=True)
class Build:
    """Builds a library's two benchmark programs: the one at `path` measures time, and the command
    `counted` counts allocations."""
    path: Path
    counted: list = field(hash=False)  # the command that counts allocations; empty if there is none

    def make(self):
        raise NotImplementedError(self)  # each language's subclass implements this method


class Cargo(Build):
    @classmethod
    def of(cls, package):
        return cls(OUT / "release" / package, [COUNTED / "release" / package])

    def make(self):
        self.make_timed()
        self.build(COUNTED, "--features", f"{self.path.name}/count")

    def make_timed(self):
        self.build(OUT)

    def build(self, target, *features):
        run("cargo", "build", "--release", "--locked", "--quiet", "--manifest-path",
            str(HERE / "Cargo.toml"), "-p", self.path.name, "--target-dir", str(target), *features,
            CARGO_BUILD_BUILD_DIR=str(OUT))


class Gcc(Build):
    @classmethod
    def of(cls, name):
        return cls(OUT / "c" / name, [COUNTED / "c" / name])

    def make(self):
        source = HERE / "c" / f"{self.path.name.replace('-', '_')}.c"
        libraries = static_library() if self.path.name == "raftcore-c" else ["-lraft"]
        for path, flags in ((self.path, []), (self.counted[0], ["-DCOUNT"])):
            compile_c(path, *flags, str(source), "benches/c/bench.c", *libraries)


class NewLibraft(Gcc):
    """Builds the program for libraft 0.22 together with the library's sources, without its older
    interface and its I/O."""

    def make(self):
        from host.builds import new_libraft_sources
        tree, folder = new_libraft_sources(), OUT / "libraft"
        folder.mkdir(parents=True, exist_ok=True)
        # The sources include the header by a relative path, so they are copied with it.
        for part in ("src", "include"):
            shutil.copytree(tree / part, folder / part, dirs_exist_ok=True)
        header = (tree / "include" / "raft.h.in").read_text()
        (folder / "include" / "raft.h").write_text(header.replace("@enable_v0@", "no"))
        unused = ("uv", "fixture", "legacy", "log", "snapshot", "syscall")
        sources = [p for p in sorted(folder.glob("src/*.c")) if not p.stem.startswith(unused)]
        run("cc", "-O2", "-DNDEBUG", "-D_GNU_SOURCE", "-r", "-o", "raft.o", *sources, cwd=folder)
        for path, flags in ((self.path, []), (self.counted[0], ["-DCOUNT"])):
            compile_c(path, *flags, "-isystem", str(folder / "include"), "benches/c/c_raft_step.c",
                      "benches/c/bench.c", str(folder / "raft.o"))


class Go(Build):
    @classmethod
    def of(cls, module):
        path = OUT / "go" / module
        return cls(path, [path, "count=1"])

    def make(self):
        tags, environment = [], {}
        if self.path.name == "raftcore":
            # Describe this checkout's C library to pkg-config. The copy under target/go may be
            # unoptimised, and tests may be using it.
            self.path.parent.mkdir(parents=True, exist_ok=True)
            (self.path.parent / "raftcore-static.pc").write_text(
                "Name: raftcore-static\nDescription: for the benchmarks\nVersion: 0\n"
                f"Libs: {' '.join(static_library())}\n")
            # force a relink: Go does not notice a changed C library
            self.path.unlink(missing_ok=True)
            tags = ["-tags", "raftcore_static"]
            # Go's build cache keys on CGO_CPPFLAGS, but not on what pkg-config prints.
            environment = {"PKG_CONFIG_PATH": str(self.path.parent),
                           "CGO_CPPFLAGS": f"-I{ROOT / 'include'}"}
        run("go", "build", *tags, "-o", str(self.path), ".", cwd=HERE / "go" / self.path.name,
            **environment)


class ReplacedGo(Go):
    """Builds a copy of the program for etcd's raft 3.6 on raftcore, as a user of
    `raftcore-replace` would."""

    def make(self) -> None:
        folder = OUT / "replaced"
        shutil.rmtree(folder, ignore_errors=True)
        for module in ("etcd36", "harness"):
            shutil.copytree(HERE / "go" / module, folder / module)
        run("make", "--silent", "lib")
        run(str(ROOT / "bindings" / "go" / "replace"), cwd=folder / "etcd36")
        run("go", "build", "-o", str(self.path), ".", cwd=folder / "etcd36")


class Python(Build):
    """A benchmark program in `python/`. Its environment has the raftcore package from this checkout
    and the other Python Raft libraries."""

    @classmethod
    def of(cls, name):
        return cls(OUT / "python" / name, [])

    def make(self):
        python = ROOT / "target" / "python-env" / "bin" / "python"
        script = HERE / "python" / f"{self.path.name.replace('-', '_')}.py"
        run(str(ROOT / "tools" / "python-env"))
        run(str(python), "-m", "pip", "install", "--quiet", "--disable-pip-version-check",
            "--require-hashes", "-r", str(HERE / "python" / "requirements.txt"))
        self.path.parent.mkdir(parents=True, exist_ok=True)
        self.path.write_text(f'#!/bin/sh\nexec "{python}" "{script}" "$@"\n')
        self.path.chmod(0o755)


class Services(Build):
    """Builds our example services, etcd's raftexample, and the program that runs clusters of
    them."""

    @classmethod
    def all(cls):
        return cls(OUT / "services" / "services", [])

    def make(self):
        run("make", "--silent", "kv-c", "kv-go")
        run(str(ROOT / "tools" / "python-env"))
        folder = HERE / "go" / "services"
        for program, package in (("services", "."), ("etcd", "go.etcd.io/etcd/server/v3"),
                                 ("raftexample", "go.etcd.io/etcd/v3/contrib/raftexample")):
            run("go", "build", "-o", str(self.path.parent / program), package, cwd=folder)


@dataclass(frozen=True)
class Contender:
    """A contender: its name in the report, its program, extra arguments, and the workloads it
    supports."""
    name: str
    about: str
    build: Build
    args: tuple = ()
    workloads: frozenset = frozenset(["W1", "W2", "W3", "W4", "W5", "W8"])

    def available(self):
        """Returns the reason why the contender cannot run on this machine, if there is one."""
        if isinstance(self.build, (Go, Services)) and not shutil.which("go"):
            return "Go is not installed"
        if self.build.path.name == "c-raft" and not Path("/usr/include/raft.h").exists():
            return "libraft-dev is not installed"
        if isinstance(self.build, NewLibraft) and not shutil.which("apt-get"):
            return "apt-get, which fetches libraft's sources, is not installed"
        return None


CORE = Cargo.of("bench-raftcore")
GO = Go.of("raftcore")
RAFT_RS = Cargo.of("bench-raft-rs")
C_RAFT = Gcc.of("c-raft")
NEW_C_RAFT = NewLibraft.of("c-raft-step")
WITH_GROWTH = frozenset(["W1", "W2", "W3", "W4", "W5", "W8", "W9"])
OF_GO = frozenset(["W1", "W2", "W3", "W4", "W5", "W8", "W10", "W11"])

CONTENDERS = [
    Contender("raftcore", "raft-core, its MemoryStorage", CORE, workloads=WITH_GROWTH),
    Contender("raftcore-c", "libraftcore through raftcore.h", Gcc.of("raftcore-c"),
              workloads=frozenset(["W1", "W2", "W3", "W4", "W8"])),
    Contender("raftcore-go", "libraftcore through its Go module, with its MemoryStorage", GO,
              workloads=OF_GO),
    Contender("raftcore-go-own", "the same, with the storage that etcd-raft has", GO,
              ("storage=own",), frozenset(["W10", "W11"])),
    Contender("raftcore-go-coalesce", "raftcore-go with CoalesceAppends", GO, ("coalesce=1",),
              frozenset(["W1", "W2"])),
    Contender("raftcore-go-bytes", "the same, with CoalesceAppends and messages as bytes", GO,
              ("coalesce=1", "form=bytes"), frozenset(["W2", "W5"])),
    Contender("raftcore-replace-3.6", "the program of etcd-raft-3.6, after raftcore-replace",
              ReplacedGo.of("etcd36-replaced"), workloads=frozenset(["W1", "W2"])),
    Contender("raft-rs", "raft 0.7.0, its MemStorage", RAFT_RS, workloads=WITH_GROWTH),
    Contender("raft-rs-best", "raft 0.7.0, a storage without lock or clone, and batch_append",
              RAFT_RS, ("storage=best", "batch_append=1"), frozenset(["W1", "W2", "W4"])),
    Contender("openraft", "openraft 0.10.2, with its tasks and channels: its engine is private",
              Cargo.of("bench-openraft"), workloads=frozenset(["W1", "W4"])),
    Contender("etcd-raft", "go.etcd.io/raft/v3 3.7.0", Go.of("etcd37"), workloads=OF_GO),
    Contender("etcd-raft-3.6", "go.etcd.io/raft/v3 3.6.0", Go.of("etcd36")),
    Contender("c-raft", "libraft 0.15, a heartbeat after each batch: like for like", C_RAFT,
              ("flush=1",), frozenset(["W1", "W4"])),
    Contender("c-raft-0.22", "libraft 0.22.1 through raft_step, a heartbeat after each batch",
              NEW_C_RAFT, ("flush=1",), frozenset(["W1", "W4"])),
    Contender("raftcore-python", "the package raftcore on CPython, messages as bytes",
              Python.of("raftcore-python"), workloads=frozenset(["W2", "W4"])),
    Contender("pysyncobj", "PySyncObj 0.3.17 on CPython, over the loopback",
              Python.of("pysyncobj-bench"), workloads=frozenset(["W2"])),
    Contender("c-raft-late", "libraft 0.15, followers hear of a commit with the next append",
              C_RAFT, (), frozenset(["W1", "W3"])),
    Contender("c-raft-0.22-late", "the same for libraft 0.22.1, through raft_step", NEW_C_RAFT,
              (), frozenset(["W1"])),
    Contender("floor", "the driver loop and a log that is passed on: no Raft",
              Cargo.of("bench-floor"), workloads=frozenset(["W1", "W4"])),
    *(Contender(name, about, Services.all(), (f"system={name}", f"root={ROOT}"),
                frozenset(["W7"]))
      for name, about in (
          ("kv-c", "three nodes of examples/core/kv-c"),
          ("kv-go", "three nodes of examples/core/kv-go"),
          ("kv-python", "three nodes of examples/core/kv-python"),
          ("etcd", "etcd 3.7.5 itself, over gRPC"),
          ("raftexample", "etcd's contrib/raftexample 3.7.5; a write counts when it can be read"),
      )),
]
