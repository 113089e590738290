"""The measurements that go on beside the writes of large_state.py: the peaks of the members'
memory, disk space and descriptors, and a plain loop of syncs."""

import os
import re
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

SAMPLE_SECONDS = 0.1
SYNC_PAUSE_SECONDS = 0.01
SYNC_BYTES = 4096


class Usage(NamedTuple):
    """What one member uses. Sizes are in bytes."""

    memory: int = 0
    host_folder: int = 0
    database: int = 0
    host_descriptors: int = 0
    all_descriptors: int = 0


class OpenFile(NamedTuple):
    path: str
    status: os.stat_result

    def is_in(self, folder: Path) -> bool:
        """Whether this is `folder` or a file in it. Linux appends " (deleted)" to the name of a
        deleted file, so those count too."""
        return f"{self.path}/".startswith(f"{folder}/")


def open_files(pid: int) -> list[OpenFile]:
    """Returns one item for each descriptor of a process, and none if it has exited."""
    found = []
    with suppress(OSError):
        for descriptor in Path(f"/proc/{pid}/fd").iterdir():
            with suppress(OSError):  # it may have been closed
                found.append(OpenFile(os.readlink(descriptor), descriptor.stat()))
    return found


def peak_memory(pid: int) -> int:
    """Returns the most resident memory that a process has had, or zero if it has exited."""
    with suppress(OSError):
        if found := re.search(r"VmHWM:\s*(\d+) kB", Path(f"/proc/{pid}/status").read_text()):
            return int(found[1]) * 1024
    return 0


def disk_space(folder: Path, opened: list[OpenFile]) -> int:
    """Returns the space of a folder's files. A deleted file keeps its space while it is open."""
    files = [file.status for file in opened if file.is_in(folder)]
    with suppress(FileNotFoundError), os.scandir(folder) as entries:
        for entry in entries:
            with suppress(FileNotFoundError):
                files.append(entry.stat())
    return sum({file.st_ino: file.st_blocks * 512 for file in files}.values())


def usage_of(pid: int, folder: Path) -> Usage:
    """Measures the store's process `pid`, whose data is in `folder`."""
    opened = open_files(pid)
    return Usage(
        memory=peak_memory(pid),
        host_folder=disk_space(folder / "log", opened),
        database=disk_space(folder / "rocksdb", opened),
        host_descriptors=sum(file.is_in(folder / "log") for file in opened),
        all_descriptors=len(opened),
    )


class Peaks:
    """The highest usage that the samples have found."""

    def __init__(self) -> None:
        self.pids: dict[Path, int] = {}
        """The latest process of each member, by the member's folder."""
        self.of_member: dict[Path, Usage] = defaultdict(Usage)
        self.disk = 0
        """The most space that all members had at the same time."""

    def sample(self) -> dict[Path, Usage]:
        """Returns the current usage of each member."""
        now = {folder: usage_of(pid, folder) for folder, pid in self.pids.copy().items()}
        for folder, usage in now.items():
            self.of_member[folder] = Usage(*map(max, self.of_member[folder], usage, strict=True))
        self.disk = max(self.disk, sum(one.host_folder + one.database for one in now.values()))
        return now


def timed_sync(file: int) -> float:
    """Overwrites the first block of a file and syncs it. Returns the seconds that this took. Like a
    write of the log, it allocates no space."""
    block = os.urandom(SYNC_BYTES)
    began = time.monotonic()
    os.pwrite(file, block, 0)
    os.fdatasync(file)
    return time.monotonic() - began


@contextmanager
def repeating(action: Callable[[], None], pause_seconds: float) -> Iterator[Future[None]]:
    """Repeats `action` in a thread, until the end of the `with` block. The future ends before that
    only if `action` has raised an exception."""
    ended = threading.Event()

    def repeat() -> None:
        while not ended.wait(pause_seconds):
            action()

    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(repeat)
        try:
            yield future
        finally:
            ended.set()
    future.result()
