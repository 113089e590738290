"""Builds the last release's unchanged example programs on the current library, and runs them."""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from functools import cache, partial
from pathlib import Path

from built import INSTALLED, LIBRARY, rust_libraries
from processes import OWN_NETWORK
from releases import LAST, ROOT, sources

HERE = Path(__file__).resolve().parent
WORK = ROOT / "target/compat"
PYTHON = str(ROOT / "target/python-env/bin/python")
# Build a release with today's profile, to reuse the dependencies that are compiled in target/.
SHARED_BUILD = {
    "CARGO_BUILD_BUILD_DIR": str(ROOT / "target"),
    "CARGO_INCREMENTAL": "0",
    "CARGO_PROFILE_DEV_DEBUG": "false",
}

SOURCES = {".c", ".cpp", ".go", ".h", ".hpp", ".html", ".py", ".rs"}
C_COMMENT = r"(?ms)^/\*.*?\*/"
COMMENTS = {".c": C_COMMENT, ".h": C_COMMENT, ".rs": r"(?m)^//.*\n"}

CRATES = ("axum", "bytes", "crc32c", "raftcore", "raftcore_host", "raftcore_log", "serde", "tokio")
"""The crates that the example programs in Rust use."""


def run(*command: str | Path, folder: Path = ROOT, **environment: str) -> None:
    subprocess.run(command, cwd=folder, env={**os.environ, **environment}, check=True, timeout=900)


# ---- Finding


def code(tree: Path, path: str) -> dict[str, str]:
    """Returns the source files of an example program, without the C and Rust comments that start at
    the beginning of a line."""
    program = tree / path
    if program.suffix and program.stem != "main":
        files = [program]
    else:
        files = list((program.parent if program.suffix else program).glob("*"))
    return {
        file.name: re.sub(COMMENTS.get(file.suffix, ""), "", file.read_text())
        for file in files
        if file.exists() and file.suffix in SOURCES and not file.name.endswith("_test.go")
    }


def other_part(path: str) -> str | None:
    """Returns another test suite that already runs the example program at `path`. Returns None if
    there is no such suite, or if the program has changed since the release."""
    return IN_OTHER_PARTS.get(path) if code(sources(LAST), path) == code(ROOT, path) else None


# ---- Building


def output(path: str) -> Path:
    return WORK / f"{path}-{LAST}".replace("/", "-").replace(".", "-")


def build(path: str) -> list[str]:
    """Builds a program, and returns the command that starts it."""
    source, program = sources(LAST) / path, output(path)
    match source.suffix:
        case ".py":
            return [PYTHON, str(source)]
        case ".c":
            run("cc", "-std=c99", "-Iinclude", source, *LIBRARY, "-o", program)
        case ".cpp":
            run("c++", "-std=c++23", "-Iinclude", source, *LIBRARY, "-o", program)
        case ".go":
            build_go(source.parent, program)
        case ".rs":
            crates = rust_libraries(*CRATES)
            run("rustc", "--edition=2024", "--cap-lints=allow", *crates, source, "-o", program)
    return [str(program)]


def build_go(module: Path, program: Path) -> None:
    workspace = WORK / "go.work"
    workspace.write_text(
        f'go 1.27.0\nuse "{module}"\n'
        f'replace github.com/raftcore/raftcore/bindings/go => "{ROOT}/bindings/go"\n'
    )
    script = 'eval "$("$0" env)" && go build -buildvcs=false -tags raftcore_static -o "$1" .'
    run("sh", "-c", script, ROOT / "bindings/go/run", program, folder=module, GOWORK=str(workspace))


@cache
def services() -> list[list[str]]:
    """Builds the release's kv-c, kv-go and kv-python, and returns the commands that start them."""
    folder = output("kv-c")
    variables = [f"RAFTCORE_CFLAGS=-I{ROOT}/include", f"RAFTCORE_LIBS={shlex.join(LIBRARY)}"]
    source = sources(LAST) / "examples/core/kv-c"
    run("make", "--silent", f"BUILD={folder}", "CFLAGS=-O0", *variables, folder=source)
    return [[str(folder / "kv-c")], *(build(path) for path in SERVICES[1:])]


def native_module() -> Path:
    """Returns the native extension module of the release's Python package, and builds it on first
    use.

    cargo gives the extension module the same file name as today's, so the modules would
    overwrite each other in the shared build folder. The module is therefore linked into a new
    temporary folder. The new output path also forces cargo to link the module again.
    """
    built = ROOT / "target/releases/built" / LAST
    module = built / "_raftcore.so"
    if not module.exists():
        built.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=built) as folder:
            linked = Path(folder, module.name)
            cargo = ["cargo", "rustc", "--locked", "--quiet", "-p", "raftcore-python", "--lib"]
            options = ["--target-dir", str(built), "--", f"--emit=link={linked}"]
            run(*cargo, *options, folder=sources(LAST), **SHARED_BUILD)
            linked.rename(module)
    return module


@cache
def python_package() -> Path:
    """Builds the release's own Python package, with its own library. Returns its PYTHONPATH."""
    tree, folder = sources(LAST), output("python")
    shutil.copytree(tree / "python/raftcore", folder / "raftcore")
    shutil.copy(native_module(), folder / "raftcore/_raftcore.abi3.so")
    return folder


# ---- Running


def play_to_its_end(path: str) -> None:
    run(*build(path))


def play_with_restart(path: str) -> None:
    command = build(path)
    with tempfile.TemporaryDirectory() as folder:
        for _ in ("first start", "restart"):
            run(*command, folder)


def play_dialogue(path: str, *, members: int, line: str, answer: str, arguments: str = "") -> None:
    command = [*build(path), *arguments.split()]
    run(*OWN_NETWORK, sys.executable, HERE / "dialogue.py", str(members), line, answer, *command)


def play_tally(path: str) -> None:
    play_dialogue(path, members=1, arguments="{id}", line="POST /tea", answer='{"tea": ')


def play_job_queue(path: str) -> None:
    """Runs the release's own test of its job queue example. That test kills members and checks that
    no job is lost."""
    kills = sources(LAST) / "examples/host/kills.py"
    run(*OWN_NETWORK, sys.executable, kills, "--rounds", "1", "--seed", "1", *build(path))


def play_member(path: str) -> None:
    """Runs the life cycle of a group from the release's own test of its members on the core."""
    test = sources(LAST) / "tests/services/member/run"
    run(sys.executable, HERE / "core_example.py", test, *build(path))


def play_workers(path: str) -> None:
    """Runs the release's own test of its web application under gunicorn and uvicorn."""
    run(PYTHON, HERE / "workers_example.py", sources(LAST) / "tests/host/examples/workers.py")


def play_client(path: str) -> None:
    """Runs the release's own test of that application's client."""
    run(PYTHON, HERE / "workers_example.py", sources(LAST) / "tests/host/examples/clients.py")


def play_with_cmake(path: str) -> None:
    """Builds a CMake project against the installed library, and runs the project's own tests."""
    source, folder = sources(LAST) / path, output(path)
    run("cmake", "-S", source, "-B", folder, f"-DCMAKE_PREFIX_PATH={INSTALLED}")
    run("cmake", "--build", folder)
    run("ctest", "--output-on-failure", "--no-tests=error", folder=folder)


ADDRESSES = "127.0.0.1:7101 127.0.0.1:7102 127.0.0.1:7103"
DEMO = "examples/core/demo"
SERVICES = ("examples/core/kv-c", "examples/core/kv-go/main.go", "examples/core/kv-python/main.py")

PROGRAMS: dict[str, Callable[[str], None]] = {
    "examples/core/c/quickstart.c": play_to_its_end,
    "examples/core/c/callbacks.c": play_with_restart,
    "examples/core/kv-cpp/main.cpp": play_to_its_end,
    "examples/core/go/main.go": partial(play_dialogue, members=1, line="", answer="hello"),
    "examples/core/member/member.c": play_member,
    "examples/core/member/go/main.go": play_member,
    "examples/core/member/member.py": play_member,
    "raft-core/examples/cluster.rs": play_to_its_end,
    "raft-core/examples/membership.rs": play_to_its_end,
    "raft-log/examples/durable.rs": play_to_its_end,
    "examples/host/first.cpp": partial(
        play_dialogue, members=3, arguments="{id}", line="tea\ntea", answer="2"
    ),
    "examples/host/first.py": partial(
        play_dialogue, members=3, arguments="{id}", line="tea", answer="1 ['tea']"
    ),
    "examples/host/load.rs": partial(
        play_dialogue, members=3, arguments="{id} load-{id}", line="fill 50", answer='"n": 50,'
    ),
    "examples/host/queue.c": play_job_queue,
    "examples/host/queue.cpp": play_job_queue,
    "examples/host/queue-go/main.go": play_job_queue,
    "examples/host/queue.rs": play_job_queue,
    "examples/host/job_queue.py": play_job_queue,
    "examples/host/shards.rs": partial(
        play_dialogue, members=3, arguments="{id}", line="put tea green", answer="ok"
    ),
    "examples/host/sql.py": partial(
        play_dialogue,
        members=3,
        arguments=f"{{id}} {ADDRESSES}",
        line="create table teas as select 'green'\nselect * from teas",
        answer="green",
    ),
    "examples/host/locks.py": partial(
        play_dialogue,
        members=3,
        arguments=f"{{id}} 810{{id}} {ADDRESSES}",
        line="PUT /locks/door?owner=ann&seconds=60",
        answer='"owner":"ann"',
    ),
    "examples/host/store-axum/src/main.rs": partial(
        play_dialogue, members=3, arguments="{id}", line="PUT /keys/tea", answer="green"
    ),
    "examples/host/store-go/main.go": partial(
        play_dialogue,
        members=1,
        arguments="-id 1 -raft 127.0.0.1:7101 -http 127.0.0.1:8101",
        line="PUT /keys/tea",
        answer="green",
    ),
    "examples/host/store-rocksdb": play_with_cmake,
    "examples/host/tutorial/tally.py": play_tally,
    "examples/host/tutorial/tally2.py": play_tally,
    "examples/host/workers": play_workers,
    "examples/host/workers/client.py": play_client,
}
"""Maps each example program to the function that runs it. The three key-value services are not
listed: `services` builds them.

examples/core/etcd needs etcd's server, which only `make test-etcd` compiles.
"""

IN_OTHER_PARTS = {
    DEMO: "examples/core/demo",
    "examples/core/member/go/main.go": "tests/services/member",
    "examples/core/member/member.c": "tests/services/member",
    "examples/core/member/member.py": "tests/services/member",
    "examples/host/first.py": "tests/host/examples",
    "examples/host/job_queue.py": "tests/host/examples",
    "examples/host/locks.py": "tests/host/examples",
    "examples/host/queue-go/main.go": "tests/host/examples",
    "examples/host/queue.c": "tests/host/examples",
    "examples/host/queue.rs": "tests/host/examples",
    "examples/host/shards.rs": "tests/host/examples",
    "examples/host/sql.py": "tests/host/examples",
    "examples/host/store-axum/src/main.rs": "tests/host/examples",
    "examples/host/store-go/main.go": "tests/host/examples",
    "examples/host/store-rocksdb": "tests/host/examples",
    "examples/host/tutorial/tally.py": "tests/guide",
    "examples/host/tutorial/tally2.py": "tests/guide",
    "examples/host/workers": "tests/host/examples",
    "examples/host/workers/client.py": "tests/host/examples",
    "raft-core/examples/cluster.rs": "rust",
    "raft-core/examples/membership.rs": "rust",
    "raft-log/examples/durable.rs": "rust",
}
"""The example programs whose current code another test suite (see tools/parts.py) already builds
and runs."""
