"""Runs the example key-value services for tests, with their data in a `Cluster`'s temporary folder.
Uses the node classes of examples/core/demo/cluster.py."""

# The imported module examples/core/demo/cluster.py has no type annotations.
# mypy: allow-untyped-calls

import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[3] / "examples/core/demo"))

import cluster as demo
from processes import PATIENCE_SECONDS, Cluster, wait_until

Client, NoAnswer = demo.Client, demo.NoAnswer
STEADY = ("--tick-ms", "200")
"""An election timeout of two seconds, so that a busy machine causes no election."""


class Service(demo.Cluster):
    """A cluster of key-value nodes, started from the given commands round-robin. The nodes are
    killed when `cluster` is closed."""

    def __init__(
        self, cluster: Cluster, commands: list[list[str]], size: int, arguments: Sequence[str] = ()
    ) -> None:
        self.cluster = cluster
        super().__init__(commands, size, arguments, cluster.folder)

    def new_node(self, number: int) -> Any:
        node = super().new_node(number)
        self.cluster.log_files[number] = Path(node.log_path)
        self.cluster.callback(node.kill)
        return node

    def start_all(self) -> Any:
        """Starts all nodes, and returns the leader once all follow it."""
        for node in self.nodes.values():
            self.start(node)

        def agreed() -> Any:
            for node in self.nodes.values():
                assert node.running, f"node {node.id} exited unexpectedly"
            leader, *others = {(node.status() or {}).get("leader") for node in self.nodes.values()}
            return not others and self.nodes.get(leader)

        return wait_until("a leader", agreed)

    def wait_for_leader(self, seconds: float = PATIENCE_SECONDS, other_than: Any = None) -> Any:
        return super().wait_for_leader(seconds, other_than)

    def wait_caught_up(self, node: Any, index: int, seconds: float = PATIENCE_SECONDS) -> Any:
        return super().wait_caught_up(node, index, seconds)
