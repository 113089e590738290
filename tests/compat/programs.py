"""Builds the unchanged example programs of a release on the library of this tree, and runs them."""

import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from functools import cache, partial
from pathlib import Path

from releases import RELEASES, ROOT, sources

HERE = Path(__file__).resolve().parent
WORK = ROOT / "target/compat"
PYTHON = str(ROOT / "target/python-env/bin/python")
LIBRARY = [str(ROOT / "target/release/libraftcore.a"), "-lpthread", "-ldl", "-lm"]
# The programs of the host have fixed ports, so they get a network of their own.
ALONE = ["unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "-"]
# The other parts of the tests have compiled the dependencies there.
SHARED_BUILD = {"CARGO_BUILD_BUILD_DIR": str(ROOT / "target")}

MANIFEST = f"""
[package]
name = "released-programs"
edition = "2024"
[workspace]
[dependencies]
bytes = "1"
raftcore = {{ path = "{ROOT}/raft-core" }}
raftcore-host = {{ path = "{ROOT}/raft-host" }}
raftcore-log = {{ path = "{ROOT}/raft-log" }}
[profile.dev]
debug = "line-tables-only"
[profile.dev.package.crc32c]
opt-level = 3
"""


def run(*command: str | Path, folder: Path = ROOT, **environment: str) -> None:
    subprocess.run(command, cwd=folder, env={**os.environ, **environment}, check=True, timeout=900)


def is_new_in(release: str, path: str) -> bool:
    """Whether a release has this file, and no earlier one has it with the same content."""
    names = list(RELEASES)
    files = [sources(name) / path for name in names[: names.index(release) + 1]]
    *earlier, content = [file.read_bytes() if file.exists() else None for file in files]
    return content is not None and content not in earlier


# ---- Building


def output(release: str, path: str) -> Path:
    return WORK / f"{path}-{release}".replace("/", "-").replace(".", "-")


def build(release: str, path: str) -> list[str]:
    """Builds a program, and returns the command that starts it."""
    source, program = sources(release) / path, output(release, path)
    match source.suffix:
        case ".py":
            return [PYTHON, str(source)]
        case ".c":
            run("cc", "-std=c99", "-Iinclude", source, *LIBRARY, "-o", program)
        case ".cpp":
            run("c++", "-std=c++17", "-Iinclude", source, *LIBRARY, "-o", program)
        case ".go":
            build_go(source.parent, program)
        case ".rs":
            build_rust(source, program)
    return [str(program)]


def build_go(module: Path, program: Path) -> None:
    workspace = WORK / "go.work"
    workspace.write_text(
        f'go 1.26\nuse "{module}"\n'
        f'replace github.com/raftcore/raftcore/bindings/go => "{ROOT}/bindings/go"\n'
    )
    script = 'eval "$("$0" env)" && go build -buildvcs=false -tags raftcore_static -o "$1" .'
    run("sh", "-c", script, ROOT / "bindings/go/run", program, folder=module, GOWORK=str(workspace))


def build_rust(source: Path, program: Path) -> None:
    crate = WORK / "crate"
    crate.mkdir(exist_ok=True)
    binary = f'[[bin]]\nname = "{program.name}"\npath = "{source}"\n'
    (crate / "Cargo.toml").write_text(MANIFEST + binary)
    shutil.copy(ROOT / "Cargo.lock", crate)
    run("cargo", "build", "--quiet", "--target-dir", "built", folder=crate, **SHARED_BUILD)
    shutil.copy(crate / "built/debug" / program.name, program)


@cache
def services(release: str) -> list[list[str]]:
    """The commands of kv-c, kv-go and kv-python."""
    folder = output(release, "kv-c")
    variables = [f"RAFTCORE_CFLAGS=-I{ROOT}/include", f"RAFTCORE_LIBS={shlex.join(LIBRARY)}"]
    source = sources(release) / "examples/kv-c"
    run("make", "--silent", f"BUILD={folder}", "CFLAGS=-O0", *variables, folder=source)
    others = ("examples/kv-go/main.go", "examples/kv-python/main.py")
    return [[str(folder / "kv-c")], *(build(release, path) for path in others)]


def python_package(release: str) -> Path:
    """Builds the release's own Python package, with its own library. Returns its PYTHONPATH."""
    tree, folder = sources(release), output(release, "python")
    built = ROOT / "target/releases/built" / release
    cargo = ["cargo", "build", "--locked", "--quiet", "-p", "raftcore-python"]
    run(*cargo, "--target-dir", str(built), folder=tree, **SHARED_BUILD)
    shutil.copytree(tree / "python/raftcore", folder / "raftcore")
    shutil.copy(built / "debug/lib_raftcore.so", folder / "raftcore/_raftcore.abi3.so")
    return folder


# ---- Running


def play_to_its_end(release: str, path: str) -> None:
    run(*build(release, path))


def play_journal(release: str, path: str) -> None:
    command = build(release, path)
    if release == "9301902":  # It has no durable log.
        run(*command)
        return
    with tempfile.TemporaryDirectory() as folder:
        for _ in ("first start", "restart"):
            run(*command, folder)


def play_dialogue(
    release: str, path: str, *, members: int, line: str, answer: str, arguments: str = ""
) -> None:
    command = [*build(release, path), *arguments.split()]
    run(*ALONE, sys.executable, HERE / "dialogue.py", str(members), line, answer, *command)


def play_job_queue(release: str, path: str) -> None:
    """The release's own test of its job queue, which kills members and looks for lost jobs."""
    kills = sources(release) / "examples/host/kills.py"
    run(*ALONE, sys.executable, kills, "--rounds", "1", *build(release, path))


PROGRAMS: dict[str, Callable[[str, str], None]] = {
    "examples/c/quickstart.c": play_to_its_end,
    "examples/c/journal.c": play_journal,
    "examples/kv-cpp/main.cpp": play_to_its_end,
    "examples/go/main.go": partial(play_dialogue, members=1, line="", answer="hello"),
    "raft-core/examples/cluster.rs": play_to_its_end,
    "raft-core/examples/durable.rs": play_to_its_end,
    "raft-core/examples/membership.rs": play_to_its_end,
    "raft-log/examples/durable.rs": play_to_its_end,
    "examples/host/first.py": partial(
        play_dialogue, members=3, arguments="{id}", line="tea", answer="1 ['tea']"
    ),
    "examples/host/load.rs": partial(
        play_dialogue, members=3, arguments="{id} load-{id}", line="fill 50", answer='"n": 50,'
    ),
    "examples/host/queue.c": play_job_queue,
    "examples/host/queue.cpp": play_job_queue,
    "examples/host/queue-go/main.go": play_job_queue,
    "examples/host/queue.py": play_job_queue,
    "examples/host/queue.rs": play_job_queue,
}
"""How each program is run, in the releases that have it. `services` builds the other three."""
