"""The ratios of benchmark results that matter most for tuning. `make bench` prints them at the end;
they are not published."""

from collections.abc import Iterator
from itertools import zip_longest

import report
from host.builds import RELEASE
from host.loads import beside_release
from host.variants import FOUR_WORKERS, ONE_WORKER, OWNERS_THREAD, WORKERS
from record import Run
from tables import grid, number, ratios, with_range
from workloads import WORKLOADS

SMALL, LARGE = "256 writes in flight, 16 bytes", "256 writes in flight, 1 KiB"
READS = "256 reads in flight"
# Each item names a result table, a metric, and the two contenders whose values are the numerator
# and the denominator.
OF_HOST = [
    (LARGE, "p99", "raftcore", "floor"),
    (LARGE, "rate", "raftcore", "floor"),
    (SMALL, "rate", "raftcore-c", "raftcore"),
    (SMALL, "rate", "raftcore-c, with callbacks", "libraft"),
    (SMALL, "rate", "raftcore-go", "raftcore"),
    (SMALL, "rate", "raftcore-go, asynchronous", "raftcore"),
    (READS, "rate", "raftcore-go", "raftcore"),
]
# The workloads in which a Go contender is compared with a version of etcd's raft. A list has the
# goal for the ratio in each variant of the workload, or None.
OF_GO: dict[tuple[str, str], dict[str, list[float | None]]] = {
    ("raftcore-go", "etcd-raft-3.6"): {"W1": [], "W2": []},
    ("raftcore-go-coalesce", "etcd-raft-3.6"): {"W1": [], "W2": []},
    ("raftcore-replace-3.6", "etcd-raft-3.6"): {"W1": [], "W2": []},
    ("raftcore-go-bytes", "etcd-raft-3.6"): {"W2": [None, 0.75, 0.75], "W5": [1, 1, 1]},
    ("raftcore-go-own", "etcd-raft"): {"W10": [0.9, 0.5, 1.1, 0.6, 1, 1], "W11": [0.8, 0.5, 0.7]},
}
# The figures in which this tree is compared with the last release, in each table that has them.
OF_RELEASE = ["rate", "cpu", "p50", "failover"]


def of_go(rows: list[dict]) -> Iterator[list[str]]:
    for (name, peer), goals in OF_GO.items():
        for workload in (workload for workload in WORKLOADS if workload.name in goals):
            for variant, goal in zip_longest(workload.variants, goals[workload.name]):
                found = report.pick(rows, workload.name, variant, workload.metric)
                pairs = zip(found[name]["rounds"], found[peer]["rounds"])
                yield [
                    f"{workload.name} {variant}: CPU of {name} / {peer}",
                    with_range([ours / theirs for ours, theirs in pairs])
                    + (f"; goal {goal:g}" if goal else ""),
                ]


def of_host(tables: dict) -> Iterator[list[str]]:
    for title, figure, above, below in OF_HOST:
        values = ratios(figure, tables[title][above], tables[title][below])
        yield [f"{title}: {figure} of {above} / {below}", with_range(values)]


def of_release(tables: dict) -> Iterator[list[str]]:
    for title, lines in tables.items():
        released = lines.get(RELEASE) or lines.get(f"release {RELEASE}")
        for figure in OF_RELEASE:
            if released and figure in released[0]:
                values = ratios(figure, lines["raftcore"], released)
                yield [f"{title}: {figure} of raftcore / {RELEASE}", with_range(values)]


def of_workers(lines: dict) -> Iterator[list[str]]:
    pairs = zip(lines[ONE_WORKER], lines[OWNERS_THREAD], strict=True)
    more = with_range([worker["p50"] - owner["p50"] for worker, owner in pairs])
    yield [f"{WORKERS}: p50 of one minus the owner's, ms", f"{more}; goal at most 0.2"]
    rate = with_range([one["rate"] for one in lines[FOUR_WORKERS]])
    yield [f"{WORKERS}: rate of four", f"{rate}; goal at least 5,000"]


def of_groups(results: dict) -> Iterator[list[str]]:
    tables, many = results["tables"], results["settings"]["groups"]
    [most] = tables["groups"][f"raftcore, {many * 10:,} groups"]
    yield [
        f"{many * 10:,} groups at rest: % of a core",
        f"{number(most['rest cpu'])} (after a wait of {number(most['rested'])} s; "
        f"{most['awake']} still awake)",
    ]


def text(run: Run) -> str:
    results = {name: part["results"] for name, part in run["parts"].items()}
    rows = [
        *of_go(results["core"]["rows"]),
        *of_host(results["host"]["tables"]),
        *of_release(results["host"]["tables"]),
        *beside_release(results["host"]["tables"], RELEASE),
        *of_workers(results["host"]["tables"][WORKERS]),
        *of_groups(results["groups"]),
    ]
    return (
        grid([f"commit {run['origin']['commit'][:7]}", "median of the rounds (range)"], rows) + "\n"
    )
