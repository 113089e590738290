"""A replicated counter on PySyncObj. Start three processes, each as
`pysyncobj_load.py ID FOLDER PORT`.

The program reads the commands `leader` and `write FLIGHT BYTES SECONDS` from standard input. One
thread drives the member and makes the calls, each from the callback of another. PySyncObj writes
its journal into a mapped file, and does not sync it. It has no linearizable read.
"""

import select
import sys
import time
from functools import partial

from load import report, say
from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, replicated

IDLE_TICK_SECONDS = 0.02
BATCH_SECONDS = 0.003
"""How long the leader collects commands for one message, while many writes are in flight."""
DRAIN_SECONDS = 10
"""How long the last writes may take. A leader that was replaced may never answer them."""
NEVER = 1 << 31


class Counter(SyncObj):
    def __init__(self, own: str, others: list[str], conf: SyncObjConf) -> None:
        super().__init__(own, others, conf)
        self.value = 0

    @replicated
    def add(self, command: bytes) -> int:
        self.value += 1
        return self.value


class Writes:
    """One measurement."""

    def __init__(self, counter: Counter, size: int) -> None:
        self.counter, self.command = counter, bytes([7]) * size
        self.took: list[float] = []
        self.in_flight = self.fails = 0
        self.has_ended = False

    def start(self) -> None:
        self.in_flight += 1
        self.counter.add(self.command, callback=partial(self.on_answer, time.perf_counter()))

    def on_answer(self, began: float, _: object, error: int) -> None:
        self.in_flight -= 1
        if error != FAIL_REASON.SUCCESS:
            self.fails += 1
        elif not self.has_ended:
            self.took.append(time.perf_counter() - began)
            self.start()

    def drive(self, seconds: float) -> None:
        end = time.perf_counter() + seconds
        while self.in_flight and time.perf_counter() < end:
            self.counter.doTick(BATCH_SECONDS)

    def measure(self, flight: int, seconds: float) -> None:
        for _ in range(flight):
            self.start()
        self.drive(seconds / 2)
        say({"begin": True})
        began = time.perf_counter()
        self.took.clear()
        self.drive(seconds)
        self.has_ended = True
        elapsed = time.perf_counter() - began
        say({"end": True})
        self.drive(DRAIN_SECONDS)
        report(self.took, elapsed, self.fails + self.in_flight)


def write(counter: Counter, conf: SyncObjConf, flight: int, size: int, seconds: float) -> None:
    """A single write is fastest if it is sent at once. Many are fastest in one message, for which
    the leader waits for its timer. That timer also sends the heartbeats, so it is short only during
    the measurement."""
    usual = conf.appendEntriesPeriod
    conf.appendEntriesUseBatch = flight > 1
    conf.appendEntriesPeriod = BATCH_SECONDS if flight > 1 else usual
    Writes(counter, size).measure(flight, seconds)
    conf.appendEntriesPeriod = usual


def main() -> None:
    id, folder, port = int(sys.argv[1]), sys.argv[2], int(sys.argv[3])
    addresses = {number: f"127.0.0.1:{port + number}" for number in (1, 2, 3)}
    conf = SyncObjConf(
        autoTick=False,
        appendEntriesUseBatch=False,
        journalFile=f"{folder}/journal",
        logCompactionMinEntries=NEVER,
        logCompactionMinTime=NEVER,
        connectionRetryTime=0.1,  # the members start at the same time
    )
    counter = Counter(addresses.pop(id), list(addresses.values()), conf)
    say({"up": True})
    while True:
        while not select.select([sys.stdin], [], [], 0)[0]:
            counter.doTick(IDLE_TICK_SECONDS)
        match sys.stdin.readline().split():
            case ["leader"]:
                say(counter._isLeader())
            case ["write", flight, size, seconds]:
                write(counter, conf, int(flight), int(size), float(seconds))
            case _:
                break


main()
