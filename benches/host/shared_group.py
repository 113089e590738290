#!/usr/bin/env python3
"""Measures writes through `raftcore.connect`: `shared_group.py [SECONDS]`.

Run it with target/python-env/bin/python. Three members run in three processes, and the leader
shares its group. The leader's own process and the workers take turns to write for SECONDS (default
1). Each thread has one write of 16 bytes in flight. The figures are medians.
"""

import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from itertools import chain
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests/support/python"))

from processes import Cluster, Process, free_addresses, wait_until

import raftcore

ROUNDS = 5


class Counter(raftcore.ReplicatedObject):
    count = 0

    def apply(self, command: bytes, at: raftcore.At) -> int:
        self.count += 1
        return self.count


def write_on_request(propose: Callable[[bytes], object]) -> None:
    def write_until(end: float) -> list[float]:
        times = []
        while (before := time.perf_counter()) < end:
            propose(bytes(16))
            times.append(time.perf_counter() - before)
        return times

    for threads, seconds in map(str.split, sys.stdin):
        start = time.perf_counter()
        with ThreadPoolExecutor(int(threads)) as pool:
            times = list(chain(*pool.map(write_until, [start + float(seconds)] * int(threads))))
        rate = len(times) / (time.perf_counter() - start)
        print(median(times) * 1000, rate, flush=True)


def member(id: int, addresses: list[str]) -> None:
    with raftcore.Host(str(id), id=id, members=dict(enumerate(addresses, 1))) as host:
        group = host.group(Counter())
        with raftcore.share(group, f"{id}.sock"):
            group.barrier()
            print(wait_until("a leader", lambda: group.status().leader), flush=True)
            write_on_request(group.propose)


def load(writers: list[Process], threads: int, seconds: float) -> tuple[float, float]:
    """Returns the milliseconds of a write, and the writes per second of all writers."""
    for writer in writers:
        writer.tell(f"{threads} {seconds}")
    answers = [writer.read_line().split() for writer in writers]
    return median(float(it[0]) for it in answers), sum(float(it[1]) for it in answers)


def measure(seconds: float) -> None:
    program = (sys.executable, Path(__file__).resolve())
    addresses = free_addresses((1, 2, 3))
    with Cluster() as cluster:
        for id in addresses:
            cluster.start(id, *program, "--member", id, *addresses.values())
        *_, leader = (int(cluster[id].read_line()) for id in addresses)
        workers = [cluster.start(name, *program, "--worker", f"{leader}.sock") for name in "abcd"]
        load(workers, 4, seconds)  # warm-up
        rows = {
            "the owner": ([cluster[leader]], 1),
            "the owner, with four threads": ([cluster[leader]], 4),
            "one worker": (workers[:1], 1),
            "four workers": (workers, 1),
            "four workers, with four threads each": (workers, 4),
        }
        rounds = [{name: load(*rows[name], seconds) for name in rows} for _ in range(ROUNDS)]
    for name in rows:
        times, rates = zip(*(it[name] for it in rounds), strict=True)
        print(f"{name}: {median(times):.3f} ms, {median(rates):,.0f} writes/s")
    extra = median(it["one worker"][0] - it["the owner"][0] for it in rounds)
    print(f"a worker's write takes {extra:.3f} ms more than the owner's")
    print("goals: at most 0.2 ms more, and 5,000 writes/s from four workers")


if __name__ == "__main__":
    match sys.argv[1:] or ["1"]:
        case ["--member", id, *addresses]:
            member(int(id), addresses)
        case ["--worker", path]:
            write_on_request(raftcore.connect(path).propose)
        case [seconds] if seconds[:1].isdecimal():
            measure(float(seconds))
        case _:
            sys.exit(__doc__)
