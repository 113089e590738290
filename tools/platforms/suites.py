"""The kinds of tests that run on a platform."""

import os
import re
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

from commands import Failed, Skipped, check, run, script
from consumers import QUICKSTART, Consumers
from interpreters import Interpreter
from platforms import HERE, ROOT, TARGET, Platform

LOGS = ROOT / "target/platforms/logs"
DIST = ROOT / "dist"
C_TESTS = ROOT / "raft-ffi/tests"
# Debian's cross compilers are GCC 12, whose name for C23 is c2x.
C_FLAGS = ["-std=c2x", "-D_POSIX_C_SOURCE=200809L", "-D_DARWIN_C_SOURCE", "-DRAFTCORE_DEBUG_BUILD"]
STRICT = ["-Wall", "-Wextra", "-Werror", f"-I{ROOT / 'include'}"]
CPP_FLAGS = ["-std=c++23"]
SIM = ["cargo", "run", "--release", "--locked", "--quiet", "-p", "raft-sim", "--bin", "sim", "--"]
# The Python tests, except those of timing, forks, signals and the example service.
PYTHON_TESTS = ["aio", "durable", "durable_nodes", "host", "host_aio", "misuse", "raw_node",
                "recovery", "replicated", "testing", "values"]
PYTEST = ["attrs", "hypothesis", "iniconfig", "packaging", "pluggy", "pygments", "pytest",
          "sortedcontainers"]


@dataclass
class Result:
    """The result of one kind of test on one platform."""

    passed: int = 0
    failed: list[str] = field(default_factory=list)
    skipped: int = 0
    note: str = ""
    """If set, the result table shows this text instead of the test counts. It describes what was
    run, or why the tests were skipped."""

    def describe(self, explained: set[str]) -> str:
        if self.note:
            return self.note
        known = sum(name in explained for name in self.failed)
        words = [f"{self.passed} passed"]
        if self.skipped:
            words.append(f"{self.skipped} skipped")
        if known:
            words.append(f"{known} failed as explained")
        if len(self.failed) > known:
            words.append(f"{len(self.failed) - known} FAILED")
        return ", ".join(words)


class Tests:
    """The tests on one platform. `Platform.tests` names the methods that are run."""

    def __init__(self, platform: Platform) -> None:
        self.platform = platform
        self.logs = LOGS / platform.name
        self.interpreter = Interpreter(platform, self.logs / "interpreter.log")

    def build(self, package: str, *arguments: str, command: str = "build") -> None:
        line = self.platform.cargo(command, "-p", package, *arguments)
        log = self.logs / f"{command}-{package}.log"
        check(line, log, 40, variables=self.platform.profile)

    def rust(self) -> Result:
        """Runs the Rust tests of the core, the log and the host."""
        # raftcore-interop-host has no tests. It is listed only so that cargo builds the
        # dependencies with the same features as for the C library. The tests and the C library can
        # then share the compiled dependencies.
        crates = [f"--package=raftcore{name}" for name in ("", "-log", "-host", "-interop-host")]
        log = self.logs / "rust.log"
        command = self.platform.cargo("test", "--no-fail-fast", *crates, "--lib", "--test", "it")
        code = run(command, log, 30, variables=self.platform.profile)
        text = log.read_text(errors="replace")
        passed = sum(map(int, re.findall(r"^test result: .*?(\d+) passed", text, re.MULTILINE)))
        failed = re.findall(r"^test (\S+) (?:- .* )?\.\.\. FAILED$", text, re.MULTILINE)
        # A test binary that crashed prints no "test result" line.
        is_whole = text.count("\ntest result: ") == text.count("     Running ")
        if not is_whole or (code != 0 and not failed):
            raise Failed(log)
        return Result(passed, failed)

    def c(self) -> Result:
        sources = [*C_TESTS.glob("c/*.c"), QUICKSTART]
        return self.programs("cc", sources, C_FLAGS)

    def cpp(self) -> Result:
        sources = [*C_TESTS.glob("cpp/*.cpp"), ROOT / "examples/core/kv-cpp/main.cpp"]
        return self.programs("c++", sources, CPP_FLAGS)

    def programs(self, language: str, sources: list[Path], flags: list[str]) -> Result:
        """Compiles each of the sources with the static library, and runs it."""
        self.build("raftcore-ffi")
        folder = TARGET / "platforms/programs" / self.platform.name
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        check([sys.executable, C_TESTS / "c/certificates.py", folder / "certificates"],
              self.logs / "certificates.log")
        arguments = {
            "host_tls": [self.platform.path(folder / "certificates")],
            "schedules": [self.platform.path(path) for path in self.short_schedules()],
        }

        def play(source: Path) -> bool:
            program = folder / f"{source.stem}.exe"
            log = self.logs / f"{source.stem}.{source.suffix[1:]}.log"
            compile_it = [*self.platform.compiler(language), *flags, *STRICT, str(source),
                          str(self.platform.built / "libraftcore.a"),
                          *self.platform.libraries(), "-o", str(program)]
            try:
                if run(compile_it, log, 10) != 0:
                    return False
                command = self.platform.program(program, *arguments.get(source.stem, []))
                return run(command, log, 5, folder) == 0
            except Failed:
                return False

        with ThreadPoolExecutor(os.cpu_count()) as pool:
            went_well = dict(zip(sources, pool.map(play, sources), strict=True))
        failed = sorted(source.name for source in sources if not went_well[source])
        return Result(len(sources) - len(failed), failed)

    def short_schedules(self) -> list[Path]:
        """Records the inputs of short simulator runs on this machine. Replaying them on the target
        platform must give the same output hashes."""
        folder = os.environ.get("RAFTCORE_SCHEDULES")
        if not folder:
            folder = str(ROOT / "target/schedules")
            check([*SIM, "--schedules", folder], self.logs / "schedules.log", 20)
        return sorted(Path(folder).glob("short-*.txt"))

    def python(self) -> Result:
        """Tests the Python package with its native module, laid out as in a wheel."""
        self.build("raftcore-python")
        folder = TARGET / "platforms/python" / self.platform.name
        shutil.rmtree(folder / "raftcore", ignore_errors=True)
        shutil.copytree(ROOT / "python/raftcore", folder / "raftcore",
                        ignore=shutil.ignore_patterns("*.so", "*.pyd", "__pycache__"))
        module = next(path for path in self.platform.built.glob("*_raftcore.*")
                      if path.suffix in {".dll", ".so", ".dylib"})
        name = "_raftcore.pyd" if self.platform.is_windows else "_raftcore.abi3.so"
        shutil.copy(module, folder / "raftcore" / name)
        return self.pytest(folder, PYTHON_TESTS)

    def pytest(self, folder: Path, names: list[str]) -> Result:
        """Runs the pytest files `names` against the raftcore package in `folder`."""
        self.install_pytest(folder)
        if self.platform.emulator.startswith("qemu"):
            # Some tests start sys.executable, so point it at a wrapper that runs Python under the
            # emulator.
            python = script(folder / "python", self.platform.program(self.interpreter.path()))
            (folder / "sitecustomize.py").write_text(f"import sys\nsys.executable = {python!r}\n")
        tests = [self.platform.path(ROOT / f"python/tests/test_{name}.py") for name in names]
        log = self.logs / "python.log"
        command = self.platform.program(
            self.interpreter.path(), "-m", "pytest",
            "--rootdir", self.platform.path(ROOT / "python"),
            "-c", self.platform.path(ROOT / "python/pyproject.toml"), "--tb=short", *tests)
        # PYTHONSAFEPATH keeps Python from importing the package in the source folder, which has no
        # native module.
        code = run(command, log, 40, variables={"PYTHONPATH": self.platform.path(folder),
                                                "PYTHONSAFEPATH": "1"})
        text = log.read_text(errors="replace")
        failed = re.findall(r"^(?:FAILED|ERROR) \S*\b(test_\w+)", text, re.MULTILINE)
        passed = re.search(r"(\d+) passed", text)
        if not passed or (code != 0 and not failed):
            raise Failed(log)
        skipped = re.search(r"(\d+) skipped", text)
        return Result(int(passed[1]), failed, int(skipped[1]) if skipped else 0)

    def install_pytest(self, folder: Path) -> None:
        """Installs pytest and its dependencies, in the versions that python/requirements.txt
        pins."""
        if (folder / "pytest").exists():
            return
        pinned = (ROOT / "python/requirements.txt").read_text()
        versions = re.findall(rf"^(?:{'|'.join(PYTEST)})==[^ ]+", pinned, re.MULTILINE)
        # colorama is needed only on Windows.
        check([*self.interpreter.pip(folder), *versions, "colorama==0.4.6"],
              self.logs / "pytest.log")

    def install(self) -> Result:
        """Builds (without optimisation) and installs the library as a user would, and then builds
        programs against the installation."""
        platform = self.platform
        variables = {"CARGO_TARGET_DIR": str(TARGET / "platforms/install"),
                     "CARGO_PROFILE_RELEASE_OPT_LEVEL": "0", "CARGO_PROFILE_RELEASE_LTO": "off"}
        with self.consumers("install") as user:
            folder = user.folder("build")

            def call(*command: str | Path, **more: str) -> str:
                return user.call(folder, *command, variables={**variables, **more})

            def wheel() -> None:
                call(HERE / "wheel", platform.target, "--out", folder)

            if platform.is_windows:
                cargo = script(folder / "cross-cargo", [HERE / "cargo", platform.target])
                cross = [f"-DRAFTCORE_RUST_TARGET={platform.target}", f"-DRAFTCORE_CARGO={cargo}"]
                call("cmake", ROOT, *platform.cmake_options, *([] if platform.is_here else cross))
                call("cmake", "--build", ".")
                call("cmake", "--install", ".", "--prefix", user.prefix)
                return self.attempt(user.header_and_dll_alone, user.cmake)
            tests = [user.pkg_config_shared, user.pkg_config_static, user.cmake, user.go]
            if platform.is_here:
                # Bypass the local helper above, which changes Cargo's target folder and
                # optimisation settings. This step builds in the repository's own target folder, and
                # must leave a normal build there.
                user.call(folder, "make", "-C", ROOT, "install", f"PREFIX={user.prefix}")
                return self.attempt(*tests)
            built = call(ROOT / "tools/build", platform.target).splitlines()[-1]
            call(ROOT / "tools/install", BUILD=built, PREFIX=str(user.prefix))
            return self.attempt(*tests, wheel)

    def packages(self) -> Result:
        """Tests the packages that `make dist` has written for this platform."""
        if self.platform.is_macos:  # Only the Go module has a library for it.
            with self.consumers("packages") as user:

                def go_module() -> None:
                    user.go(DIST / "go")

                return self.attempt(go_module)
        name = re.sub("-(unknown|pc)-", "-", self.platform.target)
        archives = list(DIST.glob(f"c/raftcore-*-{name}.tar.xz"))
        if len(archives) != 1:
            raise Failed(f"{DIST} has no archive for {name}: run `make dist`")
        with self.consumers("packages") as user:
            user.call(user.folder("prefix"), "tar", "-xf", archives[0], "--strip-components=1")

            def go() -> None:
                user.go(DIST / "go")

            def wheel() -> None:
                folder = user.wheel(DIST / "python", self.interpreter)
                # Skip pytest on musl, whose Python has only a part of the standard library.
                if self.platform.conda and (failed := self.pytest(folder, ["host"]).failed):
                    raise Failed(", ".join(failed))

            def free_threaded_wheel() -> None:
                user.wheel(DIST / "python", replace(self.interpreter, is_free_threaded=True))

            tests = [user.pkg_config_static, user.pkg_config_shared, user.cmake, go, wheel]
            if self.platform.is_windows:
                tests.append(user.header_and_dll_alone)
            if not self.platform.is_musl:
                tests.append(free_threaded_wheel)
            return self.attempt(*tests)

    @contextmanager
    def consumers(self, kind: str) -> Iterator[Consumers]:
        with tempfile.TemporaryDirectory(prefix="raftcore-platform-") as scratch:
            yield Consumers(self.platform, Path(scratch), self.logs / kind)

    def attempt(self, *tests: Callable[[], None]) -> Result:
        failed, skipped = [], 0
        for test in tests:
            try:
                test()
            except Skipped as why:
                skipped += 1
                print(f"{self.platform.name:<14} {test.__name__} skipped: {why}", flush=True)
            except Failed as why:
                failed.append(f"{test.__name__}: {why}")
        is_only_linked = not failed and not self.platform.runs_programs
        note = f"{len(tests)} linked, not run" if is_only_linked else ""
        return Result(len(tests) - len(failed) - skipped, failed, skipped, note)

    def check(self) -> Result:
        """Type-checks the library and its tests, for a platform whose tests only a real machine can
        run."""
        self.build("raftcore-ffi", "-p", "raftcore-log", "-p", "raftcore-host", "-p",
                   "raftcore-cli", "--all-targets", command="check")
        for language, folder, flags in (("cc", "c", C_FLAGS), ("c++", "cpp", CPP_FLAGS)):
            for source in C_TESTS.glob(f"{folder}/*.{folder}"):
                check([*self.platform.compiler(language), *flags, *STRICT, "-c", source, "-o",
                       self.platform.built / "checked.o"], self.logs / f"{source.name}.log")
        return Result(note="types checked")

    def check_core(self) -> Result:
        self.build("raftcore", command="check")
        return Result(note="core's types checked")
