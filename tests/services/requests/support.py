"""Shared test fixtures: the key-value service that KV_BINARY selects, and clients that put load on
it."""

# The next line lets mypy accept calls into examples/core/demo/cluster.py, which has no type
# annotations.
# mypy: allow-untyped-calls

import os
import shlex
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import PATIENCE_SECONDS, Cluster, ClusterTest, free_port, wait_until
from services import STEADY, Client, NoAnswer, Service

# The tests import these names from this module too.
__all__ = ["PATIENCE_SECONDS", "STEADY", "Client", "Cluster", "NoAnswer", "free_port", "wait_until"]

COMMAND = shlex.split(os.environ.get("KV_BINARY", "kv-c"))


class ServiceTest(ClusterTest):
    def plan(self, size: int, *arguments: str) -> None:
        """Creates the nodes without starting them."""
        ticks = STEADY if size > 1 else ()
        self.service = Service(self.cluster, [COMMAND], size, [*ticks, *arguments])

    def start(self, size: int, *arguments: str) -> Any:
        """Starts a cluster and returns its leader."""
        self.plan(size, *arguments)
        return self.service.start_all()


def role(node: Any) -> str | None:
    return (node.status() or {}).get("role")


def exit_code(node: Any) -> int:
    """Waits until a node exits by itself, and returns its exit code."""
    code: int = node.process.wait(PATIENCE_SECONDS)
    return code


@contextmanager
def writing(node: Any, value: bytes) -> Iterator[None]:
    """Keeps four clients writing `value` to `node` while the `with` block runs."""
    done = threading.Event()

    def write() -> None:
        with closing(Client(node.client_port, timeout=PATIENCE_SECONDS)) as client:
            while not done.is_set():
                client.request("PUT", "/busy", value)

    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(write) for _ in range(4)]
        try:
            yield
        finally:
            done.set()
    for writer in writers:
        writer.result()
