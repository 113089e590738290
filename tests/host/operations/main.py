"""Runs each test in its own network and mount namespaces, several at a time: they mostly wait.

With its own namespaces, a test may use any address and port, and reaches nothing but what it has
started.
"""

import os
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from processes import OWN_NETWORK

AT_A_TIME = int(os.environ.get("JOBS", "4"))
MODULES = ("lifetime", "deployment", "faults")


def names(test: unittest.TestSuite | unittest.TestCase) -> list[str]:
    if isinstance(test, unittest.TestCase):
        return [test.id()]
    return [name for part in test for name in names(part)]


def passes(name: str) -> bool:
    began = time.monotonic()
    command = [*OWN_NETWORK, sys.executable, "-B", "-m", "unittest", name]
    done = subprocess.run(
        command, cwd=Path(__file__).parent, text=True, capture_output=True, check=False
    )
    verdict = f"{done.stdout}{done.stderr}FAILED" if done.returncode else "ok"
    print(f"{verdict} {name} ({time.monotonic() - began:.0f} s)", flush=True)
    return done.returncode == 0


def main() -> int:
    loader = unittest.TestLoader()
    tests = [name for it in MODULES for name in names(loader.loadTestsFromModule(__import__(it)))]
    chosen = [name for name in tests if any(word in name for word in sys.argv[1:] or [""])]
    if not chosen:
        sys.exit("no test has such a name; there are:\n" + "\n".join(tests))
    with ThreadPoolExecutor(AT_A_TIME) as pool:
        return 0 if all(list(pool.map(passes, chosen))) else 1


if __name__ == "__main__":
    sys.exit(main())
