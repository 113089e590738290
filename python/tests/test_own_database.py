"""Tests how the test kit and the host call a state machine that manages its own database."""

import sqlite3
import time

import pytest

import raftcore as raft
from raftcore.testing import Simulation, SimulationFailure


class Counter(raft.StateMachine):
    """Relies on the promised order of calls: `save` needs a committed database."""

    def __init__(self, path):
        self.db = sqlite3.connect(path, check_same_thread=False, timeout=0)
        self.db.executescript("""
            CREATE TABLE IF NOT EXISTS state (count, mark);
            INSERT INTO state SELECT 0, NULL WHERE NOT EXISTS (SELECT 1 FROM state);
        """)

    def apply(self, command, at):
        self.db.execute("UPDATE state SET count = count + 1")

    def persist(self, mark):
        self.db.execute("UPDATE state SET mark = ?", (mark,))
        self.db.commit()
        return True

    def persisted(self):
        return self.db.execute("SELECT mark FROM state").fetchone()[0]

    def count(self):
        return self.db.execute("SELECT count FROM state").fetchone()[0]

    def save(self):
        assert not self.db.in_transaction
        return self.count()

    def restore(self, count):
        self.db.execute("UPDATE state SET count = ?", (count,))


class CommitsEarly(Counter):
    def apply(self, command, at):
        super().apply(command, at)
        self.db.commit()


class ReadsTheClock(Counter):
    def apply(self, command, at):
        self.db.execute("UPDATE state SET count = ?", (command and time.time_ns(),))


def simulate(kind, folder, **options):
    return Simulation(lambda id: kind(folder / str(id)), pass_member=True, **options)


@pytest.mark.filterwarnings("ignore:.*(unclosed database|sqlite3.Connection)")
class TestTheKit:
    def test_saves_only_after_persist_and_ends_a_crashed_state_machine(self, tmp_path):
        with simulate(Counter, tmp_path) as simulation:
            simulation.run(60, lambda group, random: group.propose(None))

    def test_finds_a_difference_that_a_later_command_hides(self, tmp_path):
        with simulate(ReadsTheClock, tmp_path) as simulation:
            for command in (0, 1, 0):
                simulation.group(1).propose(command)
            with pytest.raises(SimulationFailure, match="the members differ") as caught:
                simulation.check()
        assert caught.value.index == 2

    @pytest.mark.parametrize("digest", [None, Counter.count])
    def test_finds_a_commit_without_the_mark(self, tmp_path, digest):
        with simulate(CommitsEarly, tmp_path, digest=digest) as simulation:
            simulation.group(1).propose(None)
            simulation.advance(1)
            simulation.restart(3)
            with pytest.raises(SimulationFailure, match="the members differ") as caught:
                simulation.check()
        assert caught.value.index == 1
