"""Runs each test in its own network and mount namespaces. Several tests run at a time, because they
spend most of their time waiting.

Because a test has its own namespaces, it may use any address and port, and can reach only the
processes that it has started.
"""

import os
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from processes import OWN_NETWORK
from support import MEASURED

AT_A_TIME = int(os.environ.get("JOBS", "4"))
MODULES = (
    "scaling",
    "sites",
    "lifetime",
    "founders",
    "variables",
    "deployment",
    "by_hand",
    "faults",
    "advice",
    "last_copy",
    "differing",
    "unversioned",
)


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
    figures = "".join(f"\n{it}" for it in done.stdout.splitlines() if it.startswith(MEASURED))
    print(f"{verdict} {name} ({time.monotonic() - began:.0f} s){figures}", flush=True)
    return done.returncode == 0


def main() -> int:
    loader = unittest.TestLoader()
    tests = [name for it in MODULES for name in names(loader.loadTestsFromModule(__import__(it)))]
    chosen = [name for name in tests if any(word in name for word in sys.argv[1:] or [""])]
    if not chosen:
        sys.exit("no test matches the given names; the available tests are:\n" + "\n".join(tests))
    with ThreadPoolExecutor(AT_A_TIME) as pool:
        return 0 if all(list(pool.map(passes, chosen))) else 1


if __name__ == "__main__":
    sys.exit(main())
