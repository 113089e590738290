"""Takes the RocksDB store through the phases of large_state.py, at one size of the state."""

import shutil
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from large_meters import SAMPLE_SECONDS, SYNC_PAUSE_SECONDS, Peaks, Usage, repeating, timed_sync
from large_store import FIRST, JOINER, TRANSFER, VALUE_BYTES, Build, Store
from members import MemberError
from processes import PATIENCE_SECONDS, Cluster, Process

MB, GB = 10**6, 10**9
DESCRIPTOR_BOUND = 64
"""The most descriptors that a member may have in its host's folder, at any size."""
AIM_SECONDS = 0.5
"""No write should take this long. That depends on the disk, so a longer one fails no run."""
MOST_DISK_BYTES = 49 * GB
"""A gigabyte below the promised 50, for what is written until the next sample."""
CHECKED_AFTER_KILL = slice(-1, -1000, -10)
"""Every tenth of the last writes. A longer check would let the snapshot run without writes."""
WRITES_PER_POLL = 10

interrupted = threading.Event()
"""Set by a signal. The run stops before its next call, so no signal cuts its clean-up short."""


@dataclass
class Phase:
    name: str
    seconds: float = 0
    writes: list[float] = field(default_factory=list)
    """The seconds that each write took."""
    longest_sync: float = 0
    host_folder: int = 0
    """The peak of the first member's host folder, in bytes."""


@dataclass
class Result:
    size: int
    phases: list[Phase]
    open_seconds: float
    join_seconds: float
    first: Usage
    joiner: Usage
    disk: int
    steady_folder: int = 0
    """The peak of the first member's host folder between the filling and the join."""
    transfers: int = 0
    is_on_demand: bool = False
    backup_seconds: float | None = None
    restore_seconds: float | None = None

    @property
    def name(self) -> str:
        return name_of(self.size, is_on_demand=self.is_on_demand)

    @property
    def host_descriptors(self) -> int:
        return max(self.first.host_descriptors, self.joiner.host_descriptors)


def name_of(size: int, *, is_on_demand: bool) -> str:
    return f"{size / GB:g} GB" + (" on demand" if is_on_demand else "")


def disk_budget(size: int) -> int:
    """The space that must be free for a state of `size` bytes. A run that takes more is stopped."""
    return min(12 * size + 2 * GB, MOST_DISK_BYTES)


def check_free_disk(folder: Path, size: int) -> None:
    free, needed = shutil.disk_usage(folder).free, disk_budget(size)
    if free < needed:
        raise SystemExit(
            f"a state of {size / GB:g} GB needs {needed / GB:.1f} GB of free space in {folder}, "
            f"which has {free / GB:.1f} GB"
        )


class Trial:
    """The run at one size, with whole snapshots. `rate` is that of the writes, in bytes a
    second."""

    is_on_demand = False

    def __init__(self, cluster: Cluster, build: Build, size: int, rate: float) -> None:
        self.size, self.rate = size, rate
        self.store = Store(cluster, build, size // VALUE_BYTES, is_on_demand=self.is_on_demand)
        # The phases write the state up to five times, and a gigabyte at most for the stubs.
        self.deadline = time.monotonic() + PATIENCE_SECONDS + (10 * size + 2 * GB) / rate
        self.phases: dict[str, Phase] = {}
        self.current: Phase | None = None
        self.peaks = Peaks()
        self.sync_file = cluster.enter_context((cluster.folder / "syncs").open("wb")).fileno()
        timed_sync(self.sync_file)  # allocates the block
        self.meters = [
            cluster.enter_context(repeating(self.sample, SAMPLE_SECONDS)),
            cluster.enter_context(repeating(self.sync, SYNC_PAUSE_SECONDS)),
        ]

    def run(self) -> Result:
        store = self.store
        self.start(FIRST)
        store.remove_other_founders()
        with self.phase("filling"):
            self.write(store.keys)
        open_seconds = self.overwrite_and_kill()
        _, *overwrites = self.phases.values()
        with self.phase("join"):
            join_seconds = self.join()
        self.after_join()
        self.check(store.latest_writes())
        return Result(
            size=self.size,
            phases=list(self.phases.values()),
            open_seconds=open_seconds,
            join_seconds=join_seconds,
            first=self.peaks.of_member[store.folder(FIRST)],
            joiner=self.peaks.of_member[store.folder(JOINER)],
            disk=self.peaks.disk,
            steady_folder=max(phase.host_folder for phase in overwrites),
            transfers=store.count(JOINER, TRANSFER),
            is_on_demand=self.is_on_demand,
        )

    def overwrite_and_kill(self) -> float:
        """Returns the seconds to open after the kill."""
        store = self.store
        with self.phase("first snapshot"):
            # A snapshot that has already begun lacks a part of the state.
            first = self.write_until_snapshot_after(max(store.snapshots(), default=0))
        with self.phase("until the kill"):
            self.write_until(lambda: store.bytes_of_snapshot_after(first) > self.size / 2)
        open_seconds = self.kill_and_open()
        with self.phase("second snapshot"):
            self.write_until_snapshot_after(first)
        return open_seconds

    def add_joiner(self) -> None:
        self.write_until_exit(self.store.start_adding_joiner())

    def after_join(self) -> None:
        """A subclass adds its phases with two members here."""

    def start(self, id: int) -> None:
        self.peaks.pids[self.store.folder(id)] = self.store.start(id).pid

    def write_until_snapshot_after(self, older: int) -> int:
        """Returns the number of the stored snapshot."""
        self.write_until(lambda: min(self.store.snapshots(), default=0) > older)
        stored = min(self.store.snapshots())
        self.write_during_deletions()
        return stored

    def kill_and_open(self) -> float:
        """Returns the seconds from the new process's start to its first answer."""
        self.store.cluster.kill(FIRST)
        began = time.monotonic()
        self.start(FIRST)
        self.store.wait_until_open(FIRST)
        seconds = time.monotonic() - began
        # Later writes may overwrite these before the final check.
        self.check(self.store.latest_writes()[CHECKED_AFTER_KILL])
        return seconds

    def join(self) -> float:
        """Returns the seconds until the new member has caught up."""
        began = time.monotonic()
        self.start(JOINER)
        self.add_joiner()
        seconds = time.monotonic() - began
        self.write_during_deletions()
        return seconds

    @contextmanager
    def phase(self, name: str) -> Iterator[None]:
        """Starts a phase, or continues the one with this name."""
        self.current = phase = self.phases.setdefault(name, Phase(name))
        began = time.monotonic()
        try:
            yield
        finally:
            self.current = None
            phase.seconds += time.monotonic() - began
            # After a failure, these lines are the only figures.
            descriptors = self.peaks.of_member[self.store.folder(FIRST)].host_descriptors
            run = name_of(self.size, is_on_demand=self.is_on_demand)
            print(
                f"{run}, {name}: {phase.seconds:.0f} s, longest write "
                f"{max(phase.writes, default=0):.2f} s; peaks so far: {self.peaks.disk / GB:.1f} "
                f"GB of disk, {descriptors} descriptors in the host's folder",
                flush=True,
            )

    def write(self, count: int) -> None:
        """Makes `count` writes at the rate. No burst makes up for a slow write."""
        assert self.current
        for _ in range(count):
            due = time.monotonic() + VALUE_BYTES / self.rate
            self.check_limits()
            command = self.store.next_command()
            began = time.monotonic()
            self.store.write(command)
            self.current.writes.append(time.monotonic() - began)
            time.sleep(max(due - time.monotonic(), 0))

    def write_until(self, is_done: Callable[[], bool]) -> None:
        """Makes some writes even if `is_done` is true already, so that no phase is empty."""
        self.write(WRITES_PER_POLL)
        while not is_done():
            self.write(WRITES_PER_POLL)

    def write_until_exit(self, tool: Process) -> None:
        self.write_until(lambda: tool.poll() is not None)
        self.wait_for_exit(tool)

    def wait_for_exit(self, tool: Process) -> None:
        """Fails unless the tool succeeds."""
        while tool.poll() is None:
            self.check_limits()
            time.sleep(SAMPLE_SECONDS)
        if tool.returncode:
            raise MemberError(f"{tool.args!r} exited with {tool.returncode}")

    def write_during_deletions(self) -> None:
        """Writes a tenth of the state, so that a phase includes the deletions that it causes."""
        self.write(self.store.keys // 10)

    def check(self, writes: range) -> None:
        for write in writes:
            self.check_limits()
            self.store.check(write)

    def sample(self) -> None:
        phase = self.current
        first = self.peaks.sample().get(self.store.folder(FIRST))
        if phase and first:
            phase.host_folder = max(phase.host_folder, first.host_folder)

    def sync(self) -> None:
        phase = self.current
        seconds = timed_sync(self.sync_file)
        if phase:
            phase.longest_sync = max(phase.longest_sync, seconds)

    def check_limits(self) -> None:
        if interrupted.is_set():
            raise MemberError("interrupted")
        if time.monotonic() > self.deadline:
            raise MemberError("the run has taken too long")
        if self.peaks.disk > disk_budget(self.size):
            raise MemberError(f"the members have taken {self.peaks.disk / GB:.1f} GB of disk")
        for meter in self.meters:
            if meter.done():
                meter.result()


def measure(kind: type[Trial], build: Build, parent: Path, size: int, rate: float) -> Result:
    """Runs all phases in a new folder in `parent`. Ends the processes and deletes that folder,
    whatever happens."""
    check_free_disk(parent, size)
    with Cluster(str(parent)) as cluster:
        return kind(cluster, build, size, rate).run()
