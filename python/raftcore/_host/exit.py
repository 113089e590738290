"""Closes the hosts that are still open when the program exits."""

from __future__ import annotations

import atexit
import sys

from .._errors import RaftError
from .._exit import unbuffer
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
            unbuffer("stdout")
            unbuffer("stderr")


# `atexit` runs handlers in reverse order, so `_close_all` runs first. `_before_exit` still runs if
# Ctrl-C interrupts `_close_all`. It cannot itself be interrupted, because it is native code.
atexit.register(_before_exit)
atexit.register(_close_all)
