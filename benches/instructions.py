#!/usr/bin/env python3
"""Counts the CPU instructions that the core, the Go module and the host execute per unit of work,
and compares the counts with a baseline.

    benches/instructions.py            compare; fails if a count rose by more than 3 %
    benches/instructions.py --write    write benches/baseline.json

Instruction counts do not depend on the machine's load. For the core and for Go, each count is the
difference between a long and a short run under callgrind, so that startup and shutdown cancel out.
For the host, each count is the sum over three hosts that run one at a time (c/host_calls.c).

Instruction counts depend on the compilers, glibc and valgrind, so the baseline records their
versions. With the same versions the tolerance is 3 %. With other versions it is 15 %, and a notice
is printed. An improvement beyond the tolerance passes, but prints a request to update the baseline,
because the old baseline would hide the next regression.
"""

import json
import os
import platform
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from contenders import CORE, GO, HERE, OUT, ROOT, compile_c, static_library

sys.path.append(str(ROOT / "tests/support/python"))
from processes import free_port

BASELINE = HERE / "baseline.json"
HOST_CALLS = OUT / "c" / "host-calls"
TOLERANCE = 0.03
TOLERANCE_OTHER_TOOLS = 0.15
# Make glibc ignore the CPU's newer extensions. Valgrind exposes them, so glibc would otherwise
# choose a different memcpy on different machines.
PLAIN_CPU = "glibc.cpu.hwcaps=-AVX2,-AVX512F,-AVX512VL,-AVX512BW,-ERMS,-FSRM"
# Turn off the parts of Go's runtime whose work depends on timing.
STEADY_GO = {"GOMAXPROCS": "1", "GOGC": "off", "GODEBUG": "asyncpreemptoff=1,cpu.all=off"}

# Each value in FIGURES below is a tuple: (command line, size of the short run, size of the long
# run). The last word of the command line is the unit of both sizes, such as "entries". COMMIT is
# the ending that several of these command lines share.
COMMIT = "commit compact=512 entries"
FIGURES = {
    "W1 batch=1, an entry": (f"batch=1 {COMMIT}", 1024, 3072),
    "W1 batch=16, an entry": (f"batch=16 {COMMIT}", 1024, 3072),
    "W1 batch=16 mode=each, an entry": (f"batch=16 mode=each {COMMIT}", 1024, 3072),
    "W1 batch=256, an entry": (f"batch=256 {COMMIT}", 1024, 5120),
    "W2 batch=1, an entry": (f"batch=1 encoded=1 {COMMIT}", 1024, 3072),
    "W2 batch=16, an entry": (f"batch=16 encoded=1 {COMMIT}", 1024, 3072),
    "W4, an entry": (f"batch=1 voters=1 {COMMIT}", 1024, 3072),
    "W3, a tick": ("ticks ticks", 1_000, 11_000),
    "W3, a round of heartbeats and 10 ticks": ("ticks beats", 100, 600),
    "W8 batch=1, a read": ("batch=1 reads reads", 1024, 3072),
    "W8 batch=16, a read": ("batch=16 reads reads", 1024, 3072),
}
GO_FIGURES = {
    "Go with bytes, W2 batch=1, an entry": (f"batch=1 encoded=1 form=bytes {COMMIT}", 1024, 3072),
}
# Maps each name to: the kind of call, the number of groups, the number of calls in flight, and the
# number of calls to count.
HOST_FIGURES = {
    "host, a write alone": ("write", 1, 1, 200),
    "host, a write of 256": ("write", 1, 256, 10_240),
    "host, a read alone": ("read", 1, 1, 200),
    "host, a read of 256": ("read", 1, 256, 10_240),
    "host, a write in one of 1,000 groups": ("write", 1000, 256, 2000),
}


def count(*words):
    """Counts the instructions of one run. `words` are appended to callgrind's command line."""
    command = ["valgrind", "--tool=callgrind", "--callgrind-out-file=/dev/null", *map(str, words)]
    environment = {"PATH": os.environ["PATH"], "GLIBC_TUNABLES": PLAIN_CPU, **STEADY_GO}
    done = subprocess.run(command, capture_output=True, text=True, env=environment, timeout=900,
                          check=False)
    found = re.search(r"Collected : (\d+)", done.stderr)
    if done.returncode != 0 or not found:
        raise SystemExit(f"{' '.join(command)}: exit code {done.returncode}\n{done.stderr}")
    return int(found[1])


def figure(definition, program=CORE.path):
    arguments, low, high = definition

    def count_of(number):
        # Sort the workload name, the only word without "=", to the front of the command line.
        return count(program, *sorted(f"{arguments}={number}".split(), key=lambda w: "=" in w))
    return (count_of(high) - count_of(low)) / (high - low)


def host_figure(definition: tuple[str, int, int, int]) -> float:
    with tempfile.TemporaryDirectory(dir=OUT) as folder:
        total = count("--instr-atstart=no", HOST_CALLS, folder, free_port(), *definition)
    return total / definition[-1]


def measure() -> dict[str, float]:
    with ThreadPoolExecutor(max_workers=os.cpu_count()) as pool:
        core = pool.map(figure, FIGURES.values())
        go = pool.map(partial(figure, program=GO.path), GO_FIGURES.values())
        host = pool.map(host_figure, HOST_FIGURES.values())
        values = zip([*FIGURES, *GO_FIGURES, *HOST_FIGURES], [*core, *go, *host], strict=True)
    return {name: round(value, 1) for name, value in values}


def tools():
    def first_line(*command):
        return subprocess.run(command, capture_output=True, text=True,
                              check=True).stdout.splitlines()[0]
    return {"rustc": first_line("rustc", "--version"), "libc": " ".join(platform.libc_ver()),
            "valgrind": first_line("valgrind", "--version"), "machine": platform.machine(),
            "go": first_line("go", "env", "GOVERSION")}


def compare(now, baseline):
    """Prints each figure beside the baseline. Returns how many exceed the tolerance."""
    here, there = tools(), baseline["tools"]
    tolerance = TOLERANCE
    if here != there:
        tolerance = TOLERANCE_OTHER_TOOLS
        print(f"TOOL VERSIONS DIFFER from the baseline's, so the tolerance is {tolerance:.0%}, "
              f"not {TOLERANCE:.0%}:")
        for name in there:
            if here[name] != there[name]:
                print(f"  {name}: {here[name]}; the baseline's: {there[name]}")
    dearer = cheaper = 0
    for name, value in now.items():
        before = baseline["instructions"].get(name)
        if before is None:
            raise SystemExit(f"{name}: not in {BASELINE.name}; run `make bench-baseline`")
        change = value / before - 1
        verdict = "DEARER" if change > tolerance else "cheaper" if change < -tolerance else ""
        dearer += verdict == "DEARER"
        cheaper += verdict == "cheaper"
        print(f"  {name:<40} {before:10.1f} {value:10.1f} {change:+7.1%} {verdict}")
    if dearer or cheaper:
        print("if the change is intended, run `make bench-baseline` and commit with the reason")
    print(f"{len(now) - dearer} instruction counts are within {tolerance:.0%} of the baseline or "
          f"lower, {dearer} are higher")
    return dearer


def main():
    CORE.make_timed()
    GO.make()
    compile_c(HOST_CALLS, "benches/c/host_calls.c", "benches/c/lockstep.c", *static_library())
    now = measure()
    if sys.argv[1:] == ["--write"]:
        BASELINE.write_text(json.dumps({"tools": tools(), "instructions": now}, indent=2) + "\n")
        for name, value in now.items():
            print(f"  {name:<40} {value:10.1f}")
        print(f"wrote {BASELINE.relative_to(ROOT)}")
        return 0
    return 1 if compare(now, json.loads(BASELINE.read_text())) else 0


if __name__ == "__main__":
    sys.exit(main())
