"""A worker that writes to a group of another process: `worker_load.py SOCKET ID FOLDER`. It ignores
ID and FOLDER, and reads the command `blocking THREADS BYTES SECONDS` from standard input."""

import sys

from load import blocking, say

import raftcore


def main() -> None:
    group = raftcore.connect(sys.argv[1])
    say({"up": True})
    for line in sys.stdin:
        match line.split():
            case ["blocking", threads, size, seconds]:
                blocking(group.propose, int(threads), int(size), float(seconds))
            case _:
                break


main()
