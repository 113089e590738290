"""Runs a released program of examples/core/member through a group's life cycle: joins, kills,
snapshots and removals.

usage: core_example.py TEST COMMAND...

TEST is the release's tests/services/member/run, which knows the program's commands. COMMAND starts
the program.
"""

import runpy
import sys
import unittest


def main() -> int:
    test, *command = sys.argv[1:]
    group = runpy.run_path(test)["Group"]
    group.programs = (tuple(command),)
    return 0 if unittest.TextTestRunner().run(group("live")).wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
