"""Closes the hosts that are still open when the program exits."""

from __future__ import annotations

import atexit
import contextlib
import io
import sys

from .._errors import RaftError
from .native import _before_exit, _Host

open_hosts: set[_Host] = set()


def _close_all() -> None:
    """Close all open hosts. If closing a host hangs or is interrupted by Ctrl-C, that host's
    threads keep running as daemon threads."""
    try:
        for native in tuple(open_hosts):
            try:
                native.close()
                open_hosts.discard(native)
            except RaftError as error:
                sys.stderr.write(f"raftcore: {error}. The program exits without waiting for it\n")
    finally:
        if open_hosts:
            _unbuffer("stdout")
            _unbuffer("stderr")


def _unbuffer(name: str) -> None:
    """Replace a standard stream with an unbuffered one, which has no lock.

    Python flushes the standard streams at exit. With a buffered stream, Python would abort the
    process if a daemon thread held the buffer's lock at that moment.
    """
    stream = getattr(sys, name)
    if stream is None or stream is not getattr(sys, f"__{name}__"):
        return
    with contextlib.suppress(OSError, ValueError):
        raw = open(stream.fileno(), "wb", buffering=0, closefd=False)  # noqa: SIM115
        unbuffered = io.TextIOWrapper(raw, stream.encoding, stream.errors, write_through=True)
        stream.flush()
        setattr(sys, name, unbuffered)
        setattr(sys, f"__{name}__", unbuffered)


# `atexit` runs handlers in reverse order, so `_close_all` runs first. `_before_exit` still runs if
# Ctrl-C interrupts `_close_all`. It cannot itself be interrupted, because it is native code.
atexit.register(_before_exit)
atexit.register(_close_all)
