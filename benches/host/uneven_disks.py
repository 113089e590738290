"""Measures random calls on disks with tails, and with only the leader's disk slow.
`benches/pages.py` describes the method."""

import contextlib
from collections.abc import Collection, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from builds import PROGRAMS, SLOW_SYNCS
from loads import ON_FOLLOWER, ON_LEADER, ONE_SLOW_DISK, TAILS
from members import Cluster, Member, add_up
from slow_disk import check_delayed
from tables import Figures, Results

TITLE = "uneven disks"
# The program of each contender.
CONTENDERS = {"raftcore": "raftcore-groups"} | {
    name: name for name in ("raftcore-go", "libraft", "libraft-0.22", "dragonboat", "hashicorp")
}
FORWARDING = ("raftcore", "raftcore-go", "dragonboat")
"""The contenders that take calls on a follower."""
RATE = 100
"""The writes per second, and the reads."""
SHOWN = {f"{call}_{key}" for call in ("read", "write") for key in ("n", "p50", "p99", "p999")}


class Disk(NamedTuple):
    """A delay of each sync, and the tail that replaces it in `tail_percent` of the syncs."""

    delay_ms: int
    tail_percent: int = 0
    tail_from_ms: int = 0
    tail_to_ms: int = 0


USUAL, WITH_TAILS, SLOW = Disk(2), Disk(2, 1, 50, 200), Disk(80)


class Load(NamedTuple):
    table: str
    caller: str
    leaders_disk: Disk
    followers_disk: Disk
    length: int
    """The time of the measurement, as a multiple of a round's time in the other tables."""
    runs: int = 1


# A 99.9th percentile needs thousands of calls, and with tails about a hundred slow syncs.
TAILS_LENGTH, SLOW_LENGTH = 100, 50
# Even the 99th percentile of one run with tails can be twice that of the next.
TAILS_RUNS = 3
LOADS = [
    Load(TAILS, ON_LEADER, WITH_TAILS, WITH_TAILS, TAILS_LENGTH, TAILS_RUNS),
    Load(TAILS, ON_FOLLOWER, WITH_TAILS, WITH_TAILS, TAILS_LENGTH, TAILS_RUNS),
    Load(ONE_SLOW_DISK, ON_LEADER, SLOW, USUAL, SLOW_LENGTH),
]


def programs(names: Collection[str]) -> list[str]:
    """The programs that must be built to measure the contenders `names`."""
    return ["slow-syncs", *(program for name, program in CONTENDERS.items() if name in names)]


def settings(rounds: int, seconds: float) -> Figures:
    """The numbers that the description of the method names."""
    return {
        **WITH_TAILS._asdict(),
        "slow_ms": SLOW.delay_ms,
        "uneven_rate": RATE,
        "tails_seconds": TAILS_LENGTH * seconds,
        "tails_runs": min(TAILS_RUNS, rounds),
        "one_slow_seconds": SLOW_LENGTH * seconds,
    }


def set_disk(member: Member, disk: Disk, disks: Path) -> None:
    """Writes the file that the member's `slow-syncs` reads at each sync."""
    draft = disks / f"{member.process.pid}.new"
    draft.write_text(" ".join(map(str, disk)))
    draft.replace(draft.with_suffix(""))


def measure_one(
    name: str, cluster: Cluster, load: Load, disks: Path, seconds: float, seed: int = 1
) -> Figures:
    caller = leader = cluster.leader()
    for member in cluster.members:
        set_disk(member, load.leaders_disk if member is leader else load.followers_disk, disks)
    if load.caller == ON_FOLLOWER:
        caller = next(member for member in cluster.members if member is not leader)
    found = cluster.measure({caller: f"random read {RATE} {RATE} {seed} {load.length * seconds}"})
    check_delayed(name, found, USUAL.delay_ms)
    shown = {key: value for key, value in (found | add_up([found])).items() if key in SHOWN}
    return shown | {"fails": found["fails"], "moved": int(cluster.leader() is not leader)}


def measure_load(
    load: Load, clusters: Mapping[str, Cluster], disks: Path, seconds: float, seed: int
) -> dict[str, Figures]:
    """Measures all contenders at the same time: in turns they would get too few calls."""
    with ThreadPoolExecutor(len(CONTENDERS)) as pool:
        found = {
            name: pool.submit(measure_one, name, cluster, load, disks, seconds, seed)
            for name, cluster in clusters.items()
            if load.caller == ON_LEADER or name in FORWARDING
        }
    return {name: figures.result() for name, figures in found.items()}


def measure(
    results: Results, names: Collection[str], folder: Path, rounds: int, seconds: float
) -> None:
    results.settings |= settings(rounds, seconds)
    disks = folder / "disks"
    disks.mkdir(parents=True)
    delayer = [str(SLOW_SYNCS), "-d", str(disks), str(USUAL.delay_ms)]
    with contextlib.ExitStack() as stack:
        clusters = {}
        for number, name in enumerate(name for name in CONTENDERS if name in names):
            program = [*delayer, *PROGRAMS[CONTENDERS[name]]]
            clusters[name] = stack.enter_context(Cluster(name, folder, 7650 + 5 * number, program))
            if name == "raftcore":
                clusters[name].ask("open 1")
        for cluster in clusters.values():
            cluster.leader()
        for load in LOADS:
            seeds = range(1, 1 + min(load.runs, rounds))
            runs = [measure_load(load, clusters, disks, seconds, seed) for seed in seeds]
            for name in runs[0]:
                results.add(load.table, f"{name}, {load.caller}", [run[name] for run in runs])
    for table in (TAILS, ONE_SLOW_DISK):
        if table in results.tables:
            results.show(table)
