"""Runs a release's examples/host/workers on the current package, under that release's own test.

usage: workers_example.py TEST

TEST is the release's workers.py or clients.py in tests/host/examples, which finds the example in
its own tree. The servers come from the environment of the Python that runs this script.
"""

import importlib
import signal
import sys
import unittest
from pathlib import Path


def main() -> None:
    test = Path(sys.argv[1])
    sys.path.insert(0, str(test.parent))
    module = importlib.import_module(test.stem)
    for user in (module, sys.modules["guestbook_servers"]):
        vars(user)["BIN"] = Path(sys.executable).parent
    # Stop the servers also after SIGTERM, which does not reach their process groups.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    unittest.main(module, argv=sys.argv[:1])


if __name__ == "__main__":
    main()
