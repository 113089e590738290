#!/usr/bin/env python3
"""Does with the snippets of README and guide what a reader would do: compiles and runs them.

README's Python program runs in three processes. README's C program is compiled and run by the
commands printed below it, and those of `loop.md` are compiled by that page's commands. The durable
state machine is killed and restarted.
The C files in docs/snippets and examples/core/c are compiled as C99 with all warnings as errors,
linked with the library that `cargo build` makes, and run. The Rust snippets are files of
raft-core/examples, which the tests build and run anyway.
"""

import re
import sqlite3
import subprocess
import sys
import tempfile
from contextlib import ExitStack, closing
from pathlib import Path

from processes import PATIENCE_SECONDS, answer, running, with_free_ports

ROOT = Path(__file__).resolve().parent.parent
FLAGS = ["-std=c99", "-Wall", "-Wextra", "-Wpedantic", "-Werror", "-Iinclude"]
PYTHON = ROOT / "target/python-env/bin/python"
LIBRARY = "target/debug/libraftcore.a"
SYSTEM = ["-lpthread", "-ldl", "-lm"]


def run(command, **options):
    print("$", command if isinstance(command, str) else " ".join(command), flush=True)
    return subprocess.run(command, cwd=ROOT, check=True, timeout=900, **options)


def find(page, pattern):
    """The code blocks of a page that the pattern has as groups."""
    found = re.search(pattern, (ROOT / page).read_text(), re.DOTALL)
    if not found:
        raise SystemExit(f"{page}: the program, or the commands that run it, are missing")
    return found


def play_readme(folder):
    """README's program: what one member acknowledged, another one has."""
    program = Path(folder) / "first.py"
    code = find("README.md", r"```python\n(.*?)```\n\n```sh\n")[1]
    program.write_text(with_free_ports(code))
    print("$ first.py 1, 2 and 3", flush=True)
    with ExitStack() as stack:
        members = [stack.enter_context(running(PYTHON, program, number, folder=folder, stderr=None))
                   for number in "123"]
        answers = [answer(members[0], "coffee"), answer(members[1], "tea")]
    if answers != ["1 ['coffee']", "2 ['coffee', 'tea']"]:
        raise SystemExit(f"README.md: its program answers {answers}")


def play_quickstart(page):
    """The whole C program of a page, with the commands that are printed below it."""
    commands = find(page, r"int main.*?```\n.*?```sh\n(.*?)```")[1]
    output = run(["bash", "-ec", commands], stdout=subprocess.PIPE, text=True).stdout
    print(output, end="")
    for member in (1, 2, 3):
        if f"member {member} applies: hello" not in output:
            raise SystemExit(f"{page}: member {member} of its program applied nothing")


def build_queues() -> None:
    """Runs the compilers of first-programs.md. Other parts build the library and run the queues."""
    page = (ROOT / "docs/src/first-programs.md").read_text().replace("\\\n", "")
    commands = re.findall(r"^(?:go build|c\+\+|cc) .*", page, re.MULTILINE)
    if len(commands) != 3:
        raise SystemExit(f"first-programs.md: expected three compilers, found {commands}")
    for command in commands:
        run(["bash", "-ec", command])


def build_members() -> None:
    """Runs the compilers of loop.md. The part `member` runs the programs."""
    run(["bash", "-ec", find("docs/src/loop.md", r"```sh\nmake lib\n(.*?)```")[1]])


def add_tea(data: Path, times: int, *, is_killed: bool) -> str:
    """Runs the durable state machine for some commands, and returns the last answer."""
    program = ROOT / "docs/snippets/stock.py"
    with running(PYTHON, program, data, folder=ROOT, stderr=None) as member:
        answers = [answer(member, "tea 1") for _ in range(times)]
        if not is_killed:
            member.communicate(timeout=PATIENCE_SECONDS)
    return answers[-1]


def play_durable(data: Path) -> None:
    """The guide's durable state machine neither loses nor repeats a command."""
    def expect(what: str, got: object, wanted: object) -> None:
        if got != wanted:
            raise SystemExit(f"docs/snippets/stock.py, {what}: expected {wanted}, got {got}")

    print("$ stock.py", flush=True)
    expect("first run", add_tea(data, 150, is_killed=True), "150")
    with closing(sqlite3.connect(data / "stock.sqlite")) as database:
        expect("rows after a kill", database.execute("SELECT item FROM stock").fetchall(),
               [("tea",)])
    expect("after a kill between two snapshots", add_tea(data, 150, is_killed=False), "300")
    expect("after a close", add_tea(data, 1, is_killed=False), "301")
    for file in data.glob("stock.sqlite*"):
        file.unlink()
    expect("without its database", add_tea(data, 1, is_killed=False), "302")


def play_file(source, folder):
    program = Path(folder) / source.stem
    run(["cc", *FLAGS, str(source.relative_to(ROOT)), LIBRARY, *SYSTEM, "-o", str(program)])
    # For a program that wants a folder.
    run([str(program), f"{program}-data"])


def main():
    try:
        play_quickstart("README.md")
        build_members()
        build_queues()
        run(["cargo", "build", "--locked", "--quiet", "-p", "raftcore-ffi"])
        sources = [*ROOT.glob("docs/snippets/*.c"), *ROOT.glob("examples/core/c/*.c")]
        with tempfile.TemporaryDirectory() as folder:
            play_readme(folder)
            play_durable(Path(folder) / "stock")
            for source in sorted(sources):
                play_file(source, folder)
    except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as problem:
        print(problem, file=sys.stderr)
        return 1
    print(f"README's programs and {len(sources)} files compile and run")
    return 0


if __name__ == "__main__":
    sys.exit(main())
