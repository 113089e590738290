"""Simulated clusters in virtual time, to test a state machine or a storage.

`Simulation` tests a StateMachine on simulated hosts, and `SimCluster` tests an application built
directly on the Raft core. The same seed and the same calls repeat a simulation exactly.
`check_storage` tests your own storage. `raftcore.testing.plugin` has pytest fixtures, and
`raftcore.testing.stateful` has a Hypothesis state machine.
"""

from ._cluster import Machine, RegisterMachine, SimCluster
from ._simulation import Simulation, SimulationFailure
from ._storage import check_storage
from ._svg import timeline
from ._violation import Violation

__all__ = [
    "Machine",
    "RegisterMachine",
    "SimCluster",
    "Simulation",
    "SimulationFailure",
    "Violation",
    "check_storage",
    "timeline",
]
