"""Measures the loads of `loads.py` on disks with slow syncs, and without a delay for comparison.
`benches/pages.py` describes the method."""

import contextlib
import itertools
from collections.abc import Collection
from pathlib import Path

from builds import PROGRAMS, RELEASE, RELEASE_GROUPS, SLOW_SYNCS
from loads import DISKS, LOADS, READ_RATE, WAITING, WRITE_RATE, Load, beside_release
from members import Cluster, MemberError, Turn, take_turns
from tables import Figures, Results, grid

TITLE = "slow disk"
IN_RUST = {"raftcore": "raftcore-groups", RELEASE: RELEASE_GROUPS}
# The program of each contender.
CONTENDERS = IN_RUST | {name: name for load in LOADS for name in load.others}
RANDOM_FIGURES = {"cpu", "read_p50", "read_p99", "write_p50", "write_p99", "fails"}
WAITING_FIGURES = {"rate", "write_rate", "cpu", "fails"}
# How often the contenders alternate in a round without a delay, where the disk's own drift counts.
FAST_TURNS = 5


def programs(names: Collection[str]) -> list[str]:
    """The programs that must be built to measure the contenders `names`."""
    return ["slow-syncs", *(program for name, program in CONTENDERS.items() if name in names)]


def contenders(load: Load) -> list[str]:
    return ["raftcore", *([RELEASE] if load.compared else []), *load.others]


def check_delayed(name: str, found: Figures, delay_ms: int) -> None:
    """Refuses a measurement in which a write escaped the delay."""
    if found.get("write_n") and (fastest := found["write_min"] / 1000) < delay_ms:
        raise MemberError(f"the syncs of {name} are not delayed: a write took {fastest:g} ms")


def turn_of(name: str, cluster: Cluster, load: Load) -> Turn:
    seeds = itertools.count(1)

    def turn(seconds: float) -> Figures:
        caller = leader = cluster.leader()
        if load.is_on_follower:
            caller = next(member for member in cluster.members if member is not leader)
        found = cluster.measure({caller: f"{load.order.format(seed=next(seeds))} {seconds}"})
        check_delayed(name, found, load.delay_ms)
        return found

    return turn


def measure_load(
    results: Results, load: Load, clusters: dict[str, Cluster], rounds: int, seconds: float
) -> None:
    turns = {it: turn_of(it, clusters[it], load) for it in contenders(load) if it in clusters}
    shown = WAITING_FIGURES if load.table == WAITING else RANDOM_FIGURES
    if load.table == WAITING and load.delay_ms:
        seconds /= 2  # the delay sets these rates, so they vary little
    found = take_turns(turns, rounds, seconds, 1 if load.delay_ms else FAST_TURNS)
    for name, figures in found.items():
        kept = [{key: one[key] for key in one if key in shown} for one in figures]
        results.add(load.table, load.label(name), kept)


def measure(
    results: Results, names: Collection[str], folder: Path, rounds: int, seconds: float
) -> None:
    results.settings |= {"write_rate": WRITE_RATE, "read_rate": READ_RATE}
    ports = itertools.count(7900, 5)
    for delay_ms in DISKS:
        loads = [load for load in LOADS if load.delay_ms == delay_ms]
        delayer = [str(SLOW_SYNCS), str(delay_ms)] if delay_ms else []
        with contextlib.ExitStack() as stack:
            clusters = {}
            for name in sorted({name for load in loads for name in contenders(load)} & set(names)):
                program = [*delayer, *PROGRAMS[CONTENDERS[name]]]
                clusters[name] = stack.enter_context(Cluster(name, folder, next(ports), program))
                if name in IN_RUST:
                    clusters[name].ask("open 2")
            for load in loads:
                measure_load(results, load, clusters, rounds, seconds)
    for table in dict.fromkeys(load.table for load in LOADS if load.table in results.tables):
        results.show(table)
    if set(IN_RUST) <= set(names):
        rows = beside_release(results.tables, RELEASE)
        print(f"\n{grid(['', 'median of the rounds (range)'], rows)}", flush=True)
