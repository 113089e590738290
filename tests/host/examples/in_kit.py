#!/usr/bin/env python3
"""Runs the state machines of the examples in Rust, C and C++ through the test kit.

Each example is compiled with another `main`, so that it needs no test code of its own. Run
`make demo` first. Python's examples are in python/tests/test_examples_in_kit.py; Go's have tests.
"""

import re
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from built import LIBRARY, ROOT, rust_libraries

HERE = Path(__file__).resolve().parent

RUST_TEST = """
#[test]
fn the_members_agree_under_faults() {{
    use raftcore_host::testing::{{Setup, Simulation}};
    let mut simulation = Simulation::{new}(&Setup::new(1), |_| {machine}::default()).unwrap();
    simulation.run(60, |group, n| drop(group.propose({command}))).unwrap();
}}
"""
JOB = 'if n % 3 == 0 { "pop" } else { "push tea" }'
PUT = "key: (n % 3).to_string(), value: n.to_string()"
EXPIRING = f"&Command::Put {{ {PUT}, time_to_live: Some(Duration::from_secs(n % 4)) }}"
# For each file: the state machine, the simulation's constructor, and the command for a number n.
RUST = {
    "examples/host/queue.rs": ("Queue", "new", JOB),
    "examples/host/load.rs": ("Counter", "new", JOB),
    "raft-host/README.md": ("List", "new", JOB),
    "examples/host/shards.rs": ("Shard", "typed", f"&Command::Put {{ {PUT} }}"),
    "examples/host/store-axum/src/store.rs": ("Store", "typed", EXPIRING),
}


def run(*command: object) -> str:
    words = list(map(str, command))
    print("$", *words, flush=True)
    done = subprocess.run(
        words, cwd=ROOT, text=True, stdout=subprocess.PIPE, timeout=900, check=False
    )
    if done.returncode != 0:
        raise SystemExit(f"{done.stdout}\nthat command failed")
    return done.stdout


def test_rust(folder: Path) -> None:
    found = {
        str(path.relative_to(ROOT))
        for path in ROOT.glob("examples/host/**/*.rs")
        if "StateMachine for" in path.read_text()
    }
    if missing := found - set(RUST):
        raise SystemExit(f"add a command for {missing}")
    modules = []
    for number, (file, (machine, new, command)) in enumerate(RUST.items()):
        code = (ROOT / file).read_text()
        if file.endswith(".md"):
            code = re.findall(r"```rust[^\n]*\n(.*?)```", code, re.DOTALL)[0]
        test = RUST_TEST.format(machine=machine, new=new, command=command)
        modules.append(f"mod example_{number} {{\n{code}{test}}}\n")
    source, program = folder / "examples.rs", folder / "examples"
    source.write_text("".join(modules))
    crates = rust_libraries("raftcore_host", "serde", "crc32c")
    run("rustc", "--edition=2024", "--test", "-Adead_code", *crates, source, "-o", program)
    print(run(program))


def main() -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        for file, *compiler in (
            ("queue_in_kit.c", "cc"),
            ("queue_in_kit.cpp", "c++", "-std=c++23"),
        ):
            includes = ("-Iinclude", "-Iexamples/host")
            run(*compiler, *includes, HERE / file, *LIBRARY, "-o", folder / "it")
            run(folder / "it")
        test_rust(folder)


if __name__ == "__main__":
    main()
