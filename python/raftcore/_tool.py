"""The entry point of the command `raftcore`, which the native module implements."""

import signal
import sys

from ._raftcore import _run_tool


def main() -> int:
    """Run the command-line tool, and return its exit status."""
    # Restore the default action for Ctrl-C, because Python's own handler would not run until the
    # native code returns.
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    return _run_tool(["raftcore", *sys.argv[1:]])
