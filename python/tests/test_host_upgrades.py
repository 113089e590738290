"""Tests of state machine versions, on real hosts and in `raftcore.testing.Simulation`."""

import random

import pytest

import raftcore as raft
from raftcore.testing import Simulation, SimulationFailure

ALONE = {"id": 1, "members": {1: "127.0.0.1:0"}, "timeout": 60}


class Euros(raft.ReplicatedObject):
    def __init__(self):
        self.euros = 0

    @raft.replicated
    def pay(self, euros):
        self.euros += euros


class Cents(Euros):
    def machine_version(self):
        return 2

    def on_version(self, version):
        if "euros" in vars(self):
            self.convert()

    @raft.replicated
    def convert(self):
        self.cents = 100 * vars(self).pop("euros")

    @raft.replicated
    def pay(self, euros):
        if self.version_in_force < 2:
            self.euros += euros
        else:
            self.cents += 100 * euros


class ConvertsTwice(Cents):
    def convert(self):
        pass

    def on_version(self, version):
        self.cents = 100 * vars(self).pop("euros", 1)


class ConvertsAtRandom(Cents):
    def on_version(self, version):
        self.cents = random.random()


def state(group):
    return group.read(lambda it: (it.version_in_force, vars(it)))


def test_a_state_machine_keeps_its_version_if_restore_replaces_its_attributes(tmp_path):
    with raft.Host(tmp_path, **ALONE) as host:
        group = host.group(old := Euros())
        old.pay(1)
        assert group.upgrade() == 1
        group.snapshot()
        group.close()

        group = host.group(new := Cents())
        new.pay(2)
        assert state(group) == (1, {"euros": 3})
        assert group.upgrade() == 2
        new.pay(3)
        group.snapshot()
        group.close()

        group = host.group(new := Cents())
        new.pay(4)
        assert state(group) == (2, {"cents": 1000})
        group.close()

        with pytest.raises(raft.StoppedError, match="too old"):
            host.group(Euros())


def test_a_state_machine_knows_its_version_while_saving_and_restoring(tmp_path):
    seen = []

    class Watched(Cents):
        def save(self):
            seen.append(("save", self.version_in_force))
            return super().save()

        def restore(self, snapshot):
            super().restore(snapshot)
            seen.append(("restore", self.version_in_force))

    with raft.Host(tmp_path, **ALONE) as host:
        group = host.group(Watched())
        group.upgrade()
        group.snapshot()
        group.close()
        host.group(Watched())
    assert seen == [("save", 2), ("restore", 2)]


def test_a_failed_upgrade_chains_the_exception_from_the_state_machine(tmp_path):
    class Broken(Cents):
        def on_version(self, version):
            raise KeyError("cents")

    with raft.Host(tmp_path, **ALONE) as host:
        group = host.group(Broken())
        with pytest.raises(raft.OutcomeUnknown, match=r"on_version\(2\)") as caught:
            group.upgrade()
        assert isinstance(caught.value.__cause__, KeyError)


def test_a_timer_set_during_a_version_upgrade_fires_without_a_command(tmp_path):
    class Ringing(Cents):
        has_rung = False

        def next_deadline(self):
            return 1 if self.version_in_force == 2 and not self.has_rung else None

        def on_deadline(self, at):
            self.has_rung = True

    with raft.Host(tmp_path, **ALONE) as host:
        group = host.group(Ringing())
        group.upgrade()
        assert group.wait_for_newer(0) == 1


def test_the_callback_for_version_changes_must_not_be_async(tmp_path):
    class Wrong(Cents):
        async def on_version(self, version):
            pass

    with raft.Host(tmp_path, **ALONE) as host, pytest.raises(TypeError, match="async def"):
        host.group(Wrong())


def pay(group, random):
    group.propose(("pay", (random.randrange(9),), {}))


# ANCHOR: rolling
def test_members_are_upgraded_one_by_one():
    programs = {1: Euros, 2: Euros, 3: Euros}
    with Simulation(lambda member: programs[member](), pass_member=True) as simulation:
        simulation.machine(1).pay(5)
        for member in programs:
            programs[member] = Cents
            simulation.restart(member)
            simulation.run(10, pay)
        assert simulation.group(1).upgrade() == 2
        simulation.run(10, pay)
        # ANCHOR_END: rolling
        assert simulation.group(2).read(lambda it: it.cents) >= 500
        found = simulation.group(3).verify()
        assert (found.differing, found.silent) == ((), ())


def test_the_simulation_replays_each_command_with_its_machine_version():
    with Simulation(HashesInVersionTwo) as simulation:
        simulation.machine(1).pay(1)
        simulation.group(1).upgrade()
        simulation.check()
        simulation.machine(1).pay(1)
        with pytest.raises(SimulationFailure, match="two processes differ after command 2"):
            simulation.check()


class HashesInVersionTwo(Cents):
    @raft.replicated
    def pay(self, euros):
        return hash("text") if self.version_in_force == 2 else None


@pytest.mark.parametrize("machine", [ConvertsTwice, ConvertsAtRandom])
def test_the_simulation_detects_a_faulty_version_conversion(machine):
    with Simulation(machine, replay=False) as simulation:
        simulation.machine(1).pay(5)
        simulation.group(1).upgrade()
        with pytest.raises(SimulationFailure, match="differ in version 2 after command 1"):
            simulation.check()
