"""A Hypothesis stateful test for your replicated state machine. It finds and shrinks sequences of
calls that make your state machine fail.

class TestMine(ClusterStateMachine):
    machine = MyMachine

TestMyCluster = TestMine.TestCase
"""

from typing import Any, ClassVar

from hypothesis import strategies
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from . import Machine, RegisterMachine, SimCluster

_MEMBERS = strategies.integers(1, 3)


class ClusterStateMachine(RuleBasedStateMachine):
    """Three nodes under random faults. Subclass it, and set `machine` and optionally `payloads`."""

    machine: ClassVar[type[Machine]] = RegisterMachine
    payloads: ClassVar[strategies.SearchStrategy[bytes]] = strategies.binary(min_size=1, max_size=8)
    options: ClassVar[dict[str, Any]] = {"snapshot_entries": 5}

    cluster: SimCluster

    @initialize(seed=strategies.integers(0, 2**32))
    def start(self, seed: int) -> None:
        """Create the cluster."""
        self.cluster = SimCluster(3, seed=seed, machine=self.machine, **self.options)

    @rule(count=strategies.integers(1, 30))
    def tick(self, count: int) -> None:
        """Advance virtual time."""
        self.cluster.tick(count)

    @rule(data=strategies.data())
    def propose(self, data: strategies.DataObject) -> None:
        """Propose a random payload on the leader."""
        self.cluster.propose(data.draw(self.payloads))

    @rule(member=_MEMBERS, lose=strategies.booleans())
    def crash(self, member: int, lose: bool) -> None:
        """Kill a node."""
        self.cluster.crash(member, lose_unsynced=lose)

    @precondition(lambda self: len(self.cluster.alive()) < 3)
    @rule(member=_MEMBERS)
    def restart(self, member: int) -> None:
        """Restart a node."""
        self.cluster.restart(member)

    @rule(member=_MEMBERS)
    def cut(self, member: int) -> None:
        """Isolate a node from all other nodes."""
        rest = [other for other in self.cluster.members if other != member]
        self.cluster.partition([member], rest)

    @rule()
    def heal(self) -> None:
        """Remove all network faults."""
        self.cluster.heal()

    @rule(share=strategies.sampled_from([0.1, 0.5]))
    def drop(self, share: float) -> None:
        """Drop a fraction of the messages."""
        self.cluster.drop(share)

    @rule(least=strategies.integers(1, 3), more=strategies.integers(0, 5))
    def delay(self, least: int, more: int) -> None:
        """Delay and reorder messages."""
        self.cluster.delay(least, least + more)

    @rule(most=strategies.integers(0, 5))
    def slow_disks(self, most: int) -> None:
        """Slow down disk writes."""
        self.cluster.slow_disks(0, most)

    @rule(to=_MEMBERS)
    def transfer(self, to: int) -> None:
        """Transfer leadership."""
        self.cluster.transfer(to)

    def teardown(self) -> None:
        """Remove all faults, and check that the members converge."""
        if not hasattr(self, "cluster"):
            return
        self.cluster.heal()
        self.cluster.slow_disks(0, 0)
        for member in self.cluster.members:
            self.cluster.restart(member)
        self.cluster.run_until(SimCluster.converged)
