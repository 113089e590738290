#!/usr/bin/env python3
"""Benchmarks raftcore's core and example services against other implementations (the contenders),
and prints the results as tables.

    benches/bench.py                all workloads
    benches/bench.py W1 W4          only these
    benches/bench.py --rounds 9     more rounds, for a busy machine
    benches/bench.py --only raftcore,raft-rs

The contenders alternate (A B A B ...), so that a slowdown of the machine affects all of them. On a
shared machine, compare CPU time.
"""

import json
import subprocess
import sys
from statistics import median

import report
from contenders import CONTENDERS
from options import parser_of
from workloads import WORKLOADS, unit

# The figure that must be identical in every round: a checksum of the applied entries.
CHECKED = "check_sum"
SMOKE = ["entries=1000", "reads=1000", "groups=50", "seconds=0.2"]
SMOKE_OF_LARGE_ENTRIES = ["entries=20"]


def figures_of(command):
    """Runs a benchmark program and returns the measurements that it prints, by name."""
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                          timeout=600, check=False)
    if done.returncode != 0:
        raise SystemExit(f"bench: {' '.join(map(str, command))}: exit code {done.returncode}\n"
                         f"{done.stderr[-2000:]}")
    pairs = (line.split() for line in done.stdout.splitlines())
    return {name: float(value) for name, value in pairs}


def call(program, workload, variant, contender, smoke):
    # The benchmark programs use the first value of a repeated argument. So the smoke test's small
    # sizes come first, to override the workload's sizes.
    small = SMOKE_OF_LARGE_ENTRIES if workload.command == "large" else SMOKE
    return [*program[:1], workload.command, *(small if smoke else []), *variant.split(),
            *workload.fixed.split(), *contender.args, *program[1:]]


def play(workload, variant, contenders, rounds, smoke):
    """Runs one variant of a workload. In each round, every contender runs once. A contender that
    can count allocations then runs once more to count them, except in the scaling workloads
    (W9)."""
    seen = {contender.name: [] for contender in contenders}
    for _ in range(rounds):
        for contender in contenders:
            figures = figures_of(call([contender.build.path], workload, variant, contender,
                                      smoke))
            seen[contender.name].append(figures)
    for contender in contenders:
        runs = seen[contender.name]
        if len({figures.get(CHECKED) for figures in runs}) != 1:
            raise SystemExit(f"bench: the checksum of the entries that {contender.name} applied "
                             "differs between rounds")
        values = {name: [figures[name] for figures in runs] for name in runs[0]}
        by_round = {name: times_ours(runs, seen.get(workload.base), name) for name in values}
        if contender.build.counted and not workload.name.startswith("W9"):
            counted = figures_of(call(contender.build.counted, workload, variant, contender,
                                      smoke))
            values.update({name: [value] for name, value in counted.items()
                           if not name.startswith(("cpu_", "wall_", "rss_"))})
        for metric, found in values.items():
            if metric != CHECKED:
                yield {"workload": workload.name, "variant": variant,
                       "contender": contender.name, "metric": metric, "unit": unit(metric),
                       "median": median(found), "min": min(found), "max": max(found),
                       "rounds": found, "by_round": by_round.get(metric)}


def times_ours(runs, ours, metric):
    """Divides a contender's result by the base's in each round, and returns the median of these
    ratios. A temporary slowdown affects both contenders of a round, so this is more stable than the
    ratio of the medians."""
    pairs = [(one[metric], our[metric]) for one, our in zip(runs, ours or []) if metric in our]
    if not pairs or not all(our for _, our in pairs):
        return None
    return median(one / our for one, our in pairs)


def chosen(names, only, needs_all):
    """Returns the requested workloads and contenders that this machine can run."""
    known = {workload.name for workload in WORKLOADS} | {"W9"}
    for name in set(names) - known:
        raise SystemExit(f"bench: unknown workload {name}; the workloads are "
                         f"{', '.join(sorted(known))}")
    for name in set(only) - {contender.name for contender in CONTENDERS}:
        raise SystemExit(f"bench: no contender {name}")
    workloads = [workload for workload in WORKLOADS if not names or workload.name in names
                 or workload.name.partition("-")[0] in names]
    families = {workload.name.partition("-")[0] for workload in workloads}
    contenders = []
    for contender in CONTENDERS:
        if only and contender.name not in only or not families & contender.workloads:
            continue
        reason = contender.available()
        if reason and needs_all:
            raise SystemExit(f"bench: {contender.name}: {reason}")
        if reason:
            print(f"bench: NOT RUN: {contender.name}: {reason}", flush=True)
        else:
            contenders.append(contender)
    return workloads, contenders


def main():
    parser = parser_of(__doc__)
    parser.add_argument("workloads", nargs="*")
    parser.add_argument("--rounds", type=int, help="number of rounds; overrides workloads.py")
    parser.add_argument("--only", default="")
    options = parser.parse_args()
    only = [name for name in options.only.split(",") if name]
    workloads, contenders = chosen(options.workloads, only, needs_all=bool(options.json))
    builds = [] if options.built else [contender.build for contender in contenders]
    for build in dict.fromkeys(builds):
        print(f"building {build.path.name}", flush=True)
        build.make()
    if options.build:
        return 0
    rows, settings = [], {}
    for workload in workloads:
        family = workload.name.partition("-")[0]
        taking_part = [c for c in contenders if family in c.workloads]
        rounds = 1 if options.smoke else options.rounds or workload.rounds
        settings[workload.name] = {"rounds": rounds, "arguments": workload.fixed}
        for variant in workload.variants:
            rows += play(workload, variant, taking_part, rounds, options.smoke)
        if not options.smoke:
            print(f"\n{report.heading(workload)}\n\n{report.table(workload, rows)}", flush=True)
    if options.smoke:
        print(f"smoke test passed: {len(contenders)} contenders ran {len(workloads)} workloads")
    if options.json:
        options.json.write_text(json.dumps({"settings": settings, "rows": rows}))
    return 0


if __name__ == "__main__":
    sys.exit(main())
