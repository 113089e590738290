"""What the test scripts share to run programs: free ports, and processes that answer lines."""

import random
import re
import socket
import subprocess
import threading
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

PATIENCE_SECONDS = 300
# The system gives ports from 32768 on to outgoing connections, also while a member is down.
PORTS = range(10000, 30000)
BLOCK = 4
RESERVED = 100

Process = subprocess.Popen[str]


def _own_blocks() -> Iterator[int]:
    """Ports that no other test process uses, also while their members are down.

    A hundred belong to the process that holds the first of them for UDP, until it ends.
    """
    starts = PORTS[::RESERVED]
    for start in random.sample(starts, len(starts)):
        with socket.socket(type=socket.SOCK_DGRAM) as reservation:
            try:
                reservation.bind(("127.0.0.1", start))
            except OSError:
                continue
            reservation.detach()
        yield from range(start, start + RESERVED, BLOCK)


_blocks, _blocks_lock = _own_blocks(), threading.Lock()


def free_port() -> int:
    """A free port on the loopback, with three more behind it. Each call returns other ones."""
    with _blocks_lock:
        for first in _blocks:
            with suppress(OSError), ExitStack() as probes:
                for port in range(first, first + BLOCK):
                    probes.enter_context(socket.socket()).bind(("127.0.0.1", port))
                return first
    raise OSError(f"no port from {PORTS.start} to {PORTS.stop} is free on 127.0.0.1")


def free_addresses(ids: Iterable[int]) -> dict[int, str]:
    return {id: f"127.0.0.1:{free_port()}" for id in ids}


def with_free_ports(source: str) -> str:
    """The source of an example with free ports for 7100 to 7103, which may be in use here."""
    first = free_port()
    return re.sub(r"\b710([0-3])\b", lambda found: str(first + int(found[1])), source)


@contextmanager
def running(
    *command: str | Path, folder: Path, stderr: int | None = subprocess.DEVNULL
) -> Iterator[Process]:
    """A process that reads lines and prints lines. It is killed at the end."""
    process = subprocess.Popen(
        command, cwd=folder, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=stderr
    )
    try:
        yield process
    finally:
        process.kill()
        with suppress(BrokenPipeError), process:  # Closes the pipes, and waits.
            pass


def tell(process: Process, line: str) -> None:
    assert process.stdin
    print(line, file=process.stdin, flush=True)


def answer(process: Process, line: str | None = None) -> str:
    """Types a line, if there is one, and returns the next line that the program prints.

    Raises `EOFError` if the program ends first. A program that stays silent is killed.
    """
    assert process.stdout
    if line is not None:
        tell(process, line)
    watchdog = threading.Timer(PATIENCE_SECONDS, process.kill)
    watchdog.start()
    try:
        printed: str = process.stdout.readline()
    finally:
        watchdog.cancel()
    if not printed:
        raise EOFError(f"{process.args!r} ended, or was silent for {PATIENCE_SECONDS} s")
    return printed.strip()
