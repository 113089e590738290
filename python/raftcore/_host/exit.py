"""Closes the hosts that are still open when the program exits."""

import sys

from .._errors import RaftError
from .._exit import unbuffer
from .native import _Host

open_hosts: set[_Host] = set()


def close_all() -> None:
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
