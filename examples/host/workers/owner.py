"""Runs the guestbook's host and its job in one process of this machine.

Each worker uses `standing_by`. As a program, this file runs the host in a process of its own.
"""

import fcntl
import logging
import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial

from guestbook import FOLDER, ID, MEMBERS, SOCKET, Guestbook

import raftcore

logging.basicConfig(format="process %(process)d: %(message)s")
log = logging.getLogger("guestbook")
log.setLevel(logging.INFO)


# ANCHOR: host
@contextmanager
def hosting() -> Iterator[None]:
    # A takeover replays the log since the last snapshot, so keep that short.
    with raftcore.Host(
        FOLDER, id=ID, members=MEMBERS, verify_interval=60, snapshot_entries=10_000
    ) as host:
        group = host.group(Guestbook())
        with raftcore.share(group, SOCKET, host), group.lead(partial(report, group)):
            log.info("has the host")
            yield


def report(group: raftcore.Group[Guestbook], term: int, stop: threading.Event) -> None:
    """The job, which runs only on the machine that leads."""
    log.info("starts the job in term %d", term)
    while not stop.wait(10):
        log.info("%d guests", group.read(lambda book: len(book.names)))
        # ANCHOR_END: host


@contextmanager
def standing_by() -> Iterator[None]:
    """Within this block, open the host as soon as no other worker has it."""
    leaving = threading.Event()
    thread = threading.Thread(target=take_over, args=[leaving], daemon=True)
    thread.start()
    log.info("stands by")
    try:
        yield
    finally:
        leaving.set()
        thread.join()


def take_over(leaving: threading.Event) -> None:
    while not leaving.wait(0.1):
        # The system releases the lock when its process ends. A forked child does not inherit it.
        with open(f"{FOLDER}.owner", "w") as lock:
            try:
                fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except (BlockingIOError, PermissionError):
                continue
            try:
                with hosting():
                    leaving.wait()
            except Exception:
                log.exception("cannot run the host, and will try again")
                leaving.wait(1)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with suppress(KeyboardInterrupt), hosting():
        threading.Event().wait()
