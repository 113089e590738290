"""Measures writes of Python's workers, which reach the leader's group through `raftcore.connect`,
beside those of the leader's own process. `benches/pages.py` describes the method."""

import contextlib
import tempfile
from pathlib import Path

from builds import WORKER
from members import Cluster, Member, Turn, take_turns
from tables import Results
from variants import (
    FOUR_WORKERS,
    ONE_WORKER,
    OWNERS_TASKS,
    OWNERS_THREAD,
    WORKERS,
    WORKERS_TASKS,
    WORKERS_THREADS,
)

CONTENDER = "raftcore-python"
PORT = 7690


class SharedGroup(Cluster):
    """A cluster whose leader, the owner, shares its group with four workers."""

    def __init__(self, folder: Path) -> None:
        super().__init__(CONTENDER, folder, PORT)
        with contextlib.ExitStack() as started:
            started.callback(self.stop)
            # The path of a socket must be short.
            socket = Path(started.enter_context(tempfile.TemporaryDirectory())) / "socket"
            self.owner = self.leader()
            self.owner.ask(f"share {socket}")
            self.workers: list[Member] = []
            for number in range(1, 5):
                worker = Member([*WORKER, socket], number, folder / f"worker-{number}", None)
                started.callback(worker.stop)
                self.workers.append(worker)
            for worker in self.workers:
                worker.hear()
            self.stop = started.pop_all().close

    def cpu(self) -> float:
        return super().cpu() + sum(worker.cpu() for worker in self.workers)

    def turns(self) -> dict[str, Turn]:
        def turn(writers: list[Member], order: str) -> Turn:
            return lambda seconds: self.measure(dict.fromkeys(writers, f"{order} {seconds}"))

        return {
            OWNERS_THREAD: turn([self.owner], "blocking 1 16"),
            "the owner, four threads": turn([self.owner], "blocking 4 16"),
            OWNERS_TASKS: turn([self.owner], "write 256 16"),
            ONE_WORKER: turn(self.workers[:1], "blocking 1 16"),
            FOUR_WORKERS: turn(self.workers, "blocking 1 16"),
            WORKERS_THREADS: turn(self.workers, "blocking 4 16"),
            WORKERS_TASKS: turn(self.workers[:1], "write 256 16"),
        }


def measure(results: Results, folder: Path, rounds: int, seconds: float) -> None:
    with SharedGroup(folder) as group:
        for label, found in take_turns(group.turns(), rounds, seconds).items():
            results.add(WORKERS, label, found)
    results.show(WORKERS)
