"""Measures reads during writes on a disk with slow syncs. `benches/pages.py` describes the
method."""

from collections.abc import Collection
from pathlib import Path

from builds import PROGRAMS, SLOW_SYNCS
from members import Cluster, MemberError
from tables import Figures, Results

TABLE = "reads on a slow disk"
SYNC_MS = 10
LOCAL, LINEARIZABLE = ("local", "local"), ("linearizable", "read")
# For each contender: its program, and its kinds of reads, each as a label and a word of the order.
CONTENDERS = {
    "raftcore": ("raftcore-groups", [LOCAL, LINEARIZABLE]),
    "dragonboat": ("dragonboat", [LOCAL, LINEARIZABLE]),
    "hashicorp": ("hashicorp", [LINEARIZABLE]),
}


def programs(names: Collection[str]) -> list[str]:
    """The programs that must be built to measure the contenders `names`."""
    return ["slow-syncs", *(program for name, (program, _) in CONTENDERS.items() if name in names)]


def figures(name: str, found: Figures) -> Figures:
    """Converts a member's answer to milliseconds. Refuses it if a write escaped the delay."""
    if (fastest := found["write_min"] / 1000) < SYNC_MS:
        raise MemberError(f"the syncs of {name} are not delayed: a write took {fastest:g} ms")
    times = {key: found[key] / 1000 for key in ("p50", "p99", "write_p50")}
    return times | {"fails": found["fails"]}


def measure(
    results: Results, names: Collection[str], folder: Path, rounds: int, seconds: float
) -> None:
    results.settings["sync_ms"] = SYNC_MS
    for name, (program, kinds) in CONTENDERS.items():
        if name not in names:
            continue
        with Cluster(name, folder, 7900, [SLOW_SYNCS, str(SYNC_MS), *PROGRAMS[program]]) as cluster:
            if program == "raftcore-groups":
                cluster.ask("open 1")
            cluster.leader().ask(f"mixed read {seconds / 2}")  # the warm-up
            for label, word in kinds:
                found = [cluster.leader().ask(f"mixed {word} {seconds}") for _ in range(rounds)]
                results.add(TABLE, f"{name}, {label}", [figures(name, one) for one in found])
    if TABLE in results.tables:
        results.show(TABLE)
