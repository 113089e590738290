"""Measures the time from `kill -9` of a leader to the next acknowledged write. `benches/pages.py`
describes the method."""

import contextlib
import itertools
import math
import random
import select
import statistics
import time
from collections.abc import Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from builds import RELEASE
from members import Cluster, Member, MemberError
from tables import Figures, Results

UNDER_WRITES, AT_REST = "failover under writes", "failover at rest"
OTHERS = [RELEASE, "libraft", "dragonboat", "hashicorp"]
CONTENDERS = {
    UNDER_WRITES: ["raftcore", "raftcore-c", "raftcore-go", "raftcore-python", *OTHERS],
    AT_REST: ["raftcore", *OTHERS],
}
# The ranges of the random time for which a group writes, or is idle, before the kill. Both span
# several heartbeats. raftcore's groups rest before the idle time is over.
WRITING_SECONDS = (0.2, 0.6)
IDLE_SECONDS = (3, 4)
LIMIT_SECONDS = 60
ONE_WRITE = "fill 1"


def kill(cluster: Cluster, leader: Member) -> Figures:
    """Kills the leader, lets both survivors write, and waits for the first acknowledgement."""
    others = (one for one in cluster.members if one is not leader)
    survivors = {one.process.stdout: one for one in others if one.process.stdout}
    began, fails = time.monotonic(), 0
    leader.process.kill()
    for survivor in survivors.values():
        survivor.tell(ONE_WRITE)
    while (left := began + LIMIT_SECONDS - time.monotonic()) > 0:
        for output in select.select(list(survivors), [], [], left)[0]:
            seconds = time.monotonic() - began
            if not survivors[output].hear()["fails"]:
                return {"seconds": seconds, "fails": fails}
            fails += 1
            survivors[output].tell(ONE_WRITE)
    raise MemberError(f"no write within {LIMIT_SECONDS} s after the kill of {leader.folder.name}")


def kill_under_writes(cluster: Cluster) -> Figures:
    leader = cluster.leader()
    leader.tell(f"write 256 16 {LIMIT_SECONDS}")
    time.sleep(random.uniform(*WRITING_SECONDS))
    found = kill(cluster, leader)
    cluster.stop()
    return found


def kill_at_rest(cluster: Cluster, idle_since: float) -> Figures:
    shortest, longest = IDLE_SECONDS
    time.sleep(max(idle_since + shortest - time.monotonic(), 0))
    time.sleep(random.uniform(0, longest - shortest))
    found = kill(cluster, cluster.leader())
    cluster.stop()
    return found


def one_round(names: Collection[str], folder: Path) -> dict[tuple[str, str], Figures]:
    """Returns one kill for each table and contender. The clusters start together, because they
    spend the start waiting. Only idle clusters are killed at the same time."""
    ports = itertools.count(7700, 10)
    with contextlib.ExitStack() as stack:
        clusters = {
            (table, name): stack.enter_context(Cluster(name, folder, next(ports)))
            for table, able in CONTENDERS.items()
            for name in able
            if name in names
        }
        for cluster in clusters.values():
            cluster.leader().ask(ONE_WRITE)
        idle_since = time.monotonic()
        found = {key: kill_under_writes(it) for key, it in clusters.items() if key[0] != AT_REST}
        idle = {key: it for key, it in clusters.items() if key[0] == AT_REST}
        with ThreadPoolExecutor(len(CONTENDERS[AT_REST])) as pool:
            kills = {key: pool.submit(kill_at_rest, it, idle_since) for key, it in idle.items()}
        return found | {key: future.result() for key, future in kills.items()}


def summarise(kills: Sequence[Figures]) -> Figures:
    seconds = sorted(one["seconds"] for one in kills)
    return {
        "failover": statistics.median(seconds),
        "failover p90": seconds[math.ceil(len(seconds) * 9 / 10) - 1],
        "failover min": seconds[0],
        "failover max": seconds[-1],
        "fails": sum(one["fails"] for one in kills),
    }


def measure(results: Results, names: Collection[str], folder: Path, kills: int) -> None:
    results.settings |= {"kills": kills, "idle_seconds": IDLE_SECONDS[0]}
    rounds = [one_round(names, folder) for _ in range(kills)]
    for table, name in rounds[0]:
        label = f"release {name}" if name == RELEASE else name
        results.add(table, label, [summarise([found[table, name] for found in rounds])])
    for table in CONTENDERS:
        if table in results.tables:
            results.show(table)
