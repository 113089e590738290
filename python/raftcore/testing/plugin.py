"""Pytest fixtures: put `pytest_plugins = ["raftcore.testing.plugin"]` into your conftest.py."""

import contextlib
import socket
import tempfile
from collections.abc import Callable, Generator
from pathlib import Path
from typing import Any

import pytest

from .. import Group, Host, StateMachine
from . import SimCluster, Simulation

_MADE = pytest.StashKey[list[SimCluster]]()


@pytest.fixture
def sim_cluster(request: pytest.FixtureRequest) -> Callable[..., SimCluster]:
    """Create SimClusters. If the test fails, their traces are added to its report."""
    made: list[SimCluster] = request.node.stash.setdefault(_MADE, [])

    def make(size: int = 3, **options: Any) -> SimCluster:
        cluster = SimCluster(size, **options)
        made.append(cluster)
        return cluster

    return make


@pytest.fixture
def simulate() -> Generator[Callable[..., Simulation[Any]]]:
    """Run a state machine on simulated hosts: `simulation = simulate(Queue, seed=7)`.

    The `simulate` fixture takes the options of Simulation. After the test, it calls `check` on each
    simulation unless the test already did, and then closes the simulation.
    """
    made: list[Simulation[Any]] = []
    with contextlib.ExitStack() as simulations:

        def make(machine: Callable[..., StateMachine], **options: Any) -> Simulation[Any]:
            made.append(simulations.enter_context(Simulation(machine, **options)))
            return made[-1]

        yield make
        for simulation in made:
            if simulation._needs_check:
                simulation.check()


@pytest.fixture
def replicate(tmp_path: Path) -> Generator[Callable[..., list[Group]]]:
    """Run a state machine on real hosts: `first, *others = replicate(Queue, size=3)`.

    The hosts run in this process on free ports, and are closed after the test. The `replicate`
    fixture takes the options of Host.
    """
    with contextlib.ExitStack() as hosts:

        def make(machine: Callable[[], StateMachine], size: int = 1, **options: Any) -> list[Group]:
            folder = Path(tempfile.mkdtemp(prefix="hosts-", dir=tmp_path))
            members = dict(enumerate(_free_addresses(size), 1))
            options = {"election_timeout": 0.3, **options}
            opened = [
                hosts.enter_context(Host(folder / str(id), id=id, members=members, **options))
                for id in members
            ]
            return [host.group(machine()) for host in opened]

        yield make


def _free_addresses(count: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        listeners = [
            stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)
        ]
        return [f"127.0.0.1:{listener.getsockname()[1]}" for listener in listeners]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Add the traces of the SimClusters to the report of a failed test."""
    report = yield
    if report.when == "call" and report.failed:
        for cluster in item.stash.get(_MADE, None) or ():
            run = (f"raftcore seed={cluster.seed}", cluster.to_json())
            report.sections.append(run)
    return report
