#!/usr/bin/env python3
"""Runs all benchmarks, for `make bench`. It builds everything, runs the benchmark suites (called
parts) one after the other, and saves the raw results in target/bench-runs for publish.py.

    benches/measure.py             a new run
    benches/measure.py --resume    finish the last run; needs the same commit and machine
    benches/measure.py --smoke     one small run, saved in target/bench-smoke
"""

import argparse
import json
import os
import subprocess
import sys
import time
from pathlib import Path

import record
import summary
from record import ROOT, Run

SMOKE_RUNS = ROOT / "target" / "bench-smoke"
COMMANDS = {
    "core": "bench.py W1 W2 W3 W4 W5 W8 W9 W10 W11",
    "services": "bench.py W7",
    "host": "host/run",
    "groups": "host/groups",
    "log": "log/run",
}


def call(run: Run, part: str, step: str, results: Path) -> bool:
    program, *words = COMMANDS[part].split()
    words += [step, "--json", str(results), *(["--smoke"] if run["smoke"] else [])]
    words += ["--without", run["without"]] if run["without"] else []
    return subprocess.run([ROOT / "benches" / program, *words], check=False).returncode == 0


def measure(run: Run, part: str, results: Path) -> None:
    """Runs the benchmark suite `part`, and records its results or its failure in `run`."""
    print(f"\n== measuring {part}", flush=True)
    # Flush the dirty pages left by builds and earlier benchmarks, so that the kernel does not write
    # them during the measurement.
    os.sync()
    began, others = time.monotonic(), record.cpu_of_others()
    if not call(run, part, "--built", results):
        print(f"== {part} FAILED", flush=True)
        run["failures"].append(part)
        return
    seconds, others = time.monotonic() - began, max(record.cpu_of_others() - others, 0)
    run["parts"][part] = {
        "origin": record.origin(),
        "seconds": seconds,
        "others": others,
        "results": json.loads(results.read_text()),
    }
    results.unlink()
    print(f"== {part} took {seconds:.0f} s; other programs used {others:.0f} s of CPU", flush=True)


def begin(options: argparse.Namespace) -> tuple[Run, Path]:
    folder = SMOKE_RUNS if options.smoke else record.RUNS
    folder.mkdir(parents=True, exist_ok=True)
    if not options.resume:
        run = {
            "origin": record.origin(),
            "date": time.strftime("%Y-%m-%d"),
            "smoke": options.smoke,
            "built": options.built,
            "without": options.without,
            "failures": [],
            "parts": {},
        }
        return run, folder / time.strftime("%Y%m%d-%H%M%S.json", time.gmtime())
    path = record.latest(folder)
    run = record.load(path)
    if other := record.differences(run["origin"], record.origin()):
        raise SystemExit(f"bench: {path.name} cannot be resumed with {other}")
    run["built"] |= options.built
    return run, path


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--resume", action="store_true")
    parser.add_argument("--smoke", action="store_true")
    parser.add_argument("--built", action="store_true",
                        help="skip the build; the results cannot be published")
    parser.add_argument(
        "--without", choices=["dragonboat"], help="leave out this library; the result pages say so"
    )
    options = parser.parse_args()
    run, path = begin(options)
    if changes := run["origin"]["changes"]:
        print(f"bench: THIS RUN CANNOT BE PUBLISHED: uncommitted {', '.join(changes)}", flush=True)
    parts, results = list(record.unfinished(run)), path.with_suffix(".part")
    for part in [] if options.built else parts:
        print(f"== building {part}", flush=True)
        if not call(run, part, "--build", results):
            raise SystemExit(
                f"bench: building the {part} benchmark failed, so nothing was measured. If "
                "dragonboat caused the failure, set WITHOUT=dragonboat to leave it out."
            )
    for part in parts:
        measure(run, part, results)
        record.save(run, path)
    print(f"\nThe raw figures: {path}")
    if missing := record.unfinished(run):
        for part, reason in missing.items():
            print(f"bench: the part {part} {reason}", file=sys.stderr)
        raise SystemExit("bench: run `make bench RESUME=1` to repeat only the parts listed above")
    text = summary.text(run)
    path.with_suffix(".md").write_text(text)
    print(f"\n{text}\nThis table: {path.with_suffix('.md')}. To publish: make bench-publish")
    return 0


if __name__ == "__main__":
    sys.exit(main())
