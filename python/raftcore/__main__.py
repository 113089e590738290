"""Lists and checks the data folder of a DurableStorage. No other process may have the folder
open."""

import argparse
import sys

from . import FolderError
from ._raftcore import _inspect_folder


def main() -> int:
    """Run the command-line tool, and return its exit status."""
    parser = argparse.ArgumentParser(prog="python -m raftcore", description=__doc__)
    parser.add_argument(
        "command",
        choices=["list", "check"],
        help="list verifies the log and prints its groups; check verifies the snapshots, too",
    )
    parser.add_argument("folder")
    arguments = parser.parse_args()
    try:
        sys.stdout.write(_inspect_folder(arguments.folder, arguments.command == "check"))
    except FolderError as error:
        sys.stderr.write(f"raftcore: {error}\n")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
