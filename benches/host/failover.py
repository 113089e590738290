"""Measures the time from `kill -9` of a leader, or from the loss of its machine, to the next
acknowledged write. `benches/pages.py` describes the method."""

import contextlib
import itertools
import math
import random
import select
import signal
import statistics
import time
from collections.abc import Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from builds import RELEASE
from members import Cluster, Member, MemberError
from tables import Figures, Results

UNDER_WRITES, AT_REST = "failover under writes", "failover at rest"
LOST_MACHINE = "failover after the loss of a machine"
OTHERS = [RELEASE, "libraft", "dragonboat", "hashicorp"]
CONTENDERS = {
    UNDER_WRITES: ["raftcore", "raftcore-c", "raftcore-go", "raftcore-python", *OTHERS],
    AT_REST: ["raftcore", *OTHERS],
    LOST_MACHINE: ["raftcore", *OTHERS],
}
# After a kill, raftcore's outage is near one of two values that are about equally likely. The
# median can be either after any number of kills, so the tables lead with the mean. That needs this
# many times the kills of a peer.
MORE_KILLS = 5
# The time between the starts of the clusters that lose a machine.
STAGGER_SECONDS = 1
# The ranges of the random time for which a group writes, or is idle, before the kill. Both span
# several heartbeats. raftcore's groups rest before the idle time is over.
WRITING_SECONDS = (0.2, 0.6)
IDLE_SECONDS = (3, 4)
LIMIT_SECONDS = 60
ONE_WRITE = "fill 1"

Row = tuple[str, str]
"""A table and a contender."""


def kill(cluster: Cluster, leader: Member, how: signal.Signals = signal.SIGKILL) -> Figures:
    """Sends the leader a signal, lets both survivors write, and waits for the first
    acknowledgement. `cluster.stop` ends a leader that was only stopped."""
    others = (one for one in cluster.members if one is not leader)
    survivors = {one.process.stdout: one for one in others if one.process.stdout}
    began, fails = time.monotonic(), 0
    leader.process.send_signal(how)
    for survivor in survivors.values():
        survivor.tell(ONE_WRITE)
    while (left := began + LIMIT_SECONDS - time.monotonic()) > 0:
        for output in select.select(list(survivors), [], [], left)[0]:
            seconds = time.monotonic() - began
            if not survivors[output].hear()["fails"]:
                return {"seconds": seconds, "fails": fails}
            fails += 1
            survivors[output].tell(ONE_WRITE)
    raise MemberError(f"no write within {LIMIT_SECONDS} s after {how.name} to {leader.folder.name}")


def kill_under_writes(cluster: Cluster, how: signal.Signals = signal.SIGKILL) -> Figures:
    leader = cluster.leader()
    leader.tell(f"write 256 16 {LIMIT_SECONDS}")
    time.sleep(random.uniform(*WRITING_SECONDS))
    found = kill(cluster, leader, how)
    cluster.stop()
    return found


def kill_at_rest(cluster: Cluster, idle_since: float) -> Figures:
    shortest, longest = IDLE_SECONDS
    time.sleep(max(idle_since + shortest - time.monotonic(), 0))
    time.sleep(random.uniform(0, longest - shortest))
    found = kill(cluster, cluster.leader())
    cluster.stop()
    return found


def kill_each(rows: Sequence[Row], folder: Path, ports: Iterator[int]) -> dict[Row, Figures]:
    """Returns one kill for each row. The clusters start together, because they spend the start
    waiting. Only idle clusters are killed at the same time."""
    with contextlib.ExitStack() as stack:
        clusters = {key: stack.enter_context(Cluster(key[1], folder, next(ports))) for key in rows}
        for cluster in clusters.values():
            cluster.leader().ask(ONE_WRITE)
        idle_since = time.monotonic()
        found = {key: kill_under_writes(it) for key, it in clusters.items() if key[0] != AT_REST}
        idle = {key: it for key, it in clusters.items() if key[0] == AT_REST}
        with ThreadPoolExecutor(len(CONTENDERS[AT_REST])) as pool:
            kills = {key: pool.submit(kill_at_rest, it, idle_since) for key, it in idle.items()}
        return found | {key: future.result() for key, future in kills.items()}


def lose_machine(name: str, folder: Path, port: int) -> Figures:
    """Stops the leader of a new cluster, which closes and refuses no connection. The cluster must
    not be idle first: a raftcore group that has rested may keep a fixed, short election timeout."""
    with Cluster(name, folder, port) as cluster:
        cluster.leader().ask(ONE_WRITE)
        return kill_under_writes(cluster, signal.SIGSTOP)


def lose_each(rows: Sequence[Row], folder: Path, ports: Iterator[int]) -> dict[Row, Figures]:
    """Returns one loss for each row. The clusters overlap, because they mostly wait for timers.
    raftcore's take longest to start, so they start last, which keeps the writes apart."""
    losses = {}
    with ThreadPoolExecutor(len(CONTENDERS[LOST_MACHINE])) as pool:
        for row in reversed(rows):
            losses[row] = pool.submit(lose_machine, row[1], folder, next(ports))
            time.sleep(STAGGER_SECONDS)
    return {row: future.result() for row, future in losses.items()}


def one_round(rows: Sequence[Row], folder: Path) -> dict[Row, Figures]:
    ports = itertools.count(7700, 10)
    found = kill_each([row for row in rows if row[0] != LOST_MACHINE], folder, ports)
    return found | lose_each([row for row in rows if row[0] == LOST_MACHINE], folder, ports)


def summarise(kills: Sequence[Figures]) -> Figures:
    seconds = sorted(one["seconds"] for one in kills)
    return {
        "kills": len(seconds),
        "failover": statistics.mean(seconds),
        "failover p50": statistics.median(seconds),
        "failover p90": seconds[math.ceil(len(seconds) * 9 / 10) - 1],
        "failover min": seconds[0],
        "failover max": seconds[-1],
        "fails": sum(one["fails"] for one in kills),
    }


def rows_of(workload: str, names: Collection[str]) -> list[Row]:
    """The rows of the contenders `names` in the tables whose title contains `workload`."""
    tables = (table for table in CONTENDERS if workload in table)
    return [(table, name) for table in tables for name in CONTENDERS[table] if name in names]


def kills_of(row: Row, kills: int) -> int:
    """How often the leader of a row is killed, if a peer's is killed `kills` times."""
    table, name = row
    is_ours = name == RELEASE or name.startswith("raftcore")
    return kills * MORE_KILLS if is_ours and table != LOST_MACHINE else kills


def measure(results: Results, rows: Sequence[Row], folder: Path, kills: int) -> None:
    results.settings |= {"idle_seconds": IDLE_SECONDS[0]}
    found: dict[Row, list[Figures]] = {row: [] for row in rows}
    while unfinished := [row for row in rows if len(found[row]) < kills_of(row, kills)]:
        for row, figures in one_round(unfinished, folder).items():
            found[row].append(figures)
    for (table, name), rounds in found.items():
        label = f"release {name}" if name == RELEASE else name
        results.add(table, label, [summarise(rounds)])
    for table in CONTENDERS:
        if table in results.tables:
            results.show(table)
