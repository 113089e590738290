"""What happens to the hosts that are open when the program exits."""

from __future__ import annotations

import atexit
import sys

from ._errors import RaftError
from ._host_native import _before_exit, _Host

open_hosts: set[_Host] = set()
_immortal: list[object] = []


def _close_all() -> None:
    """Close the hosts. One that hangs, or Ctrl-C, leaves its threads as daemon threads."""
    try:
        for native in tuple(open_hosts):
            try:
                native.close()
                open_hosts.discard(native)
            except RaftError as error:
                sys.stderr.write(f"raftcore: {error}. The program exits without waiting for it\n")
    finally:
        if open_hosts:
            _let_python_clear_globals()


def _let_python_clear_globals() -> None:
    """See to it that files in global variables are closed, and so flushed.

    A state machine that still runs keeps the globals of its module alive. Python clears them only
    if the module object is alive, too, and begins with the last module.
    """
    if (main := sys.modules.pop("__main__", None)) is not None:
        sys.modules["__main__"] = main
    _immortal.extend(sys.modules.values())


# The last one runs first. Ctrl-C cannot interrupt the native one.
atexit.register(_before_exit, _immortal)
atexit.register(_close_all)
