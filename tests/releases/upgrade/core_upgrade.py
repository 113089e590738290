"""Checks that groups built on the core keep working when the current library starts on logs that a
release wrote.

usage: core_upgrade.py FOLDER_OF_THE_RELEASED_PACKAGE [OPTION OF UNITTEST...]

The initial members take their membership from storage, and are not bootstrapped. The test is
deterministic: messages and ticks come in a fixed order, without a real clock.
"""

import itertools
import json
import sys
import tempfile
import unittest
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

import core_members
from core_members import Report
from processes import Process

FOUNDERS, JOINERS = [1, 2, 3], [4, 5, 6]
# More ticks than any election timeout.
TIMEOUT_TICKS = 20
# The ways in which a new member of the release can learn the initial members.
WAYS = ("list given", "recorded by the leader")
# Both values are bytes in hex. `ADD_4` is the membership change that adds member 4, as a released
# version encodes it. `FIELD_15` is the protobuf key of field 15, in which a change entry records
# the membership from before the change.
ADD_4, FIELD_15 = "1804", "7a"


class Group:
    """Simulates the network and the clock for a group whose members run either a released library
    or the current one."""

    def __init__(self, folder: str, *, keeps_state: bool) -> None:
        self.folder, self.keeps_state = folder, keeps_state
        self.processes: dict[int, Process] = {}
        self.first_voters: dict[int, list[int]] = {}
        self.reports: dict[int, Report] = {}
        self.network: deque[tuple[int, str]] = deque()
        self.written: list[str] = []
        self.errors: list[tuple[int, str]] = []

    def ask(self, id: int, order: str, *arguments: object) -> None:
        report = json.loads(self.processes[id].ask(json.dumps([id, order, *arguments])))
        if report is not None:
            self.reports[id] = report
            self.network.extend(report["sent"])
            self.errors.extend((id, line) for line in report["errors"])

    def order(self, id: int, order: str, *arguments: object) -> None:
        """Sends a command to a member, and delivers all resulting messages."""
        self.ask(id, order, *arguments)
        for _ in range(10_000):
            if not self.network:
                return
            to, message = self.network.popleft()
            if to in self.processes:
                self.ask(to, "step", message)
        raise AssertionError("the members did not stop sending messages")

    def start(self, id: int, process: Process, voters: Iterable[int] = ()) -> None:
        self.processes[id] = process
        voters = self.first_voters.setdefault(id, list(voters))
        self.order(id, "start", f"{self.folder}/{id}", voters, self.keeps_state)

    def stop(self, id: int) -> None:
        self.ask(id, "stop")
        del self.processes[id], self.reports[id]

    def restart(self, id: int, process: Process) -> None:
        self.stop(id)
        self.start(id, process)

    def restart_all(self, process: Process) -> None:
        ids = list(self.processes)
        for id in ids:
            self.stop(id)
        for id in ids:
            self.start(id, process)

    def tick(self, count: int) -> None:
        for _, id in itertools.product(range(count), self.processes):
            self.order(id, "tick")

    def leaders(self) -> list[int]:
        return [id for id, report in self.reports.items() if report["leads"]]

    def leader(self) -> int:
        for _ in range(10 * TIMEOUT_TICKS):
            if leaders := self.leaders():
                return leaders[0]
            self.tick(1)
        raise AssertionError(f"no leader was elected in time: {self.reports}")

    def lead(self, id: int) -> None:
        self.order(self.leader(), "transfer", id)
        if self.leaders() != [id]:
            raise AssertionError(f"expected leader {id}, got {self.leaders()}: {self.reports}")

    def write(self) -> None:
        self.written.append(str(len(self.written)))
        self.order(self.leader(), "write", self.written[-1])
        self.tick(2)

    def change(self, kind: str, id: int) -> None:
        self.order(self.leader(), "change", kind, id)
        self.write()

    def add(self, id: int, process: Process, voters: Iterable[int] = ()) -> None:
        self.change("ADD_VOTER", id)
        # A leader that has compacted its log needs a snapshot whose membership includes the new
        # member.
        self.order(self.leader(), "snapshot")
        self.start(id, process, voters)
        self.tick(2)

    def remove_founders(self) -> None:
        """Removes and stops the initial members one by one. The last member in `FOUNDERS` is made
        leader and proposes every removal, ending with its own."""
        self.lead(FOUNDERS[-1])
        for id in FOUNDERS:
            self.order(FOUNDERS[-1], "change", "REMOVE", id)
            self.stop(id)


class Upgrade(unittest.TestCase):
    package: str
    released: Process
    today: Process

    @classmethod
    def setUpClass(cls) -> None:
        def start(path: str) -> Process:
            command, env = (sys.executable, core_members.__file__), {"PYTHONPATH": path}
            process = cls.enterClassContext(Process(*command, folder=Path.cwd(), env=env))
            if (process.read_line() == cls.package) != bool(path):
                sys.exit("the member process imported the wrong version of the raftcore package")
            return process

        cls.released, cls.today = start(cls.package), start("")

    @contextmanager
    def founded(self, *, keeps_state: bool = False, **case: object) -> Iterator[Group]:
        """Starts a subtest with a group of three initial members that run the released library."""
        with self.subTest(keeps_state=keeps_state, **case), tempfile.TemporaryDirectory() as folder:
            group = Group(folder, keeps_state=keeps_state)
            for id in FOUNDERS:
                group.start(id, self.released, FOUNDERS)
            group.write()
            yield group
            for id in list(group.processes):
                group.stop(id)

    def grow_safely(self, group: Group, way: str) -> None:
        """Adds members that run the old release, and makes sure that they learn the initial
        members. With the `way` "list given", each new member gets the list directly. "recorded
        by the leader" needs no step of the program."""
        for id in JOINERS:
            group.add(id, self.released, FOUNDERS if way == "list given" else ())

    def upgrade(self, group: Group) -> None:
        """Restarts all members with the current library, and waits until they elect a leader."""
        group.restart_all(self.today)
        group.leader()

    def assert_works(self, group: Group, voters: list[int]) -> None:
        """Asserts that each member can lead and commit, and that every member reports `voters` and
        has every write."""
        group.write()
        for id in voters:
            group.lead(id)
            group.write()
        states = {id: (it["voters"], it["items"]) for id, it in group.reports.items()}
        self.assertEqual(states, dict.fromkeys(voters, (voters, group.written)))

    def test_members_are_replaced_one_by_one_and_each_can_lead_meanwhile(self) -> None:
        for way, keeps_state in itertools.product(WAYS, (False, True)):
            with self.founded(way=way, keeps_state=keeps_state) as group:
                self.grow_safely(group, way)
                for id in FOUNDERS + JOINERS:
                    group.lead(id)
                    group.stop(id)
                    group.write()
                    # Every second member has to catch up from a snapshot.
                    if id % 2 == 0:
                        group.order(group.leader(), "compact")
                    group.start(id, self.today)
                    self.assert_works(group, FOUNDERS + JOINERS)
                self.assertEqual(group.errors, [])

    def test_added_members_can_lead_before_and_after_the_initial_members_leave(self) -> None:
        for way, keeps_state in itertools.product(WAYS, (False, True)):
            with self.founded(way=way, keeps_state=keeps_state) as group:
                self.grow_safely(group, way)
                self.upgrade(group)
                self.assert_works(group, FOUNDERS + JOINERS)
                group.remove_founders()
                self.assert_works(group, JOINERS)
                group.restart_all(self.today)
                self.assert_works(group, JOINERS)
                self.assertEqual(group.errors, [])

    def test_added_members_elect_a_leader_if_initial_members_left_before_upgrade(self) -> None:
        for way, keeps_state in itertools.product(WAYS, (False, True)):
            with self.founded(way=way, keeps_state=keeps_state) as group:
                self.grow_safely(group, way)
                group.remove_founders()
                group.restart_all(self.today)
                self.assert_works(group, JOINERS)
                group.add(7, self.today)
                self.assert_works(group, [*JOINERS, 7])
                self.assertEqual(group.errors, [])

    def test_upgraded_members_elect_a_leader_when_the_last_initial_member_dies(self) -> None:
        for way in WAYS:
            with self.founded(way=way) as group:
                group.lead(1)
                self.grow_safely(group, way)
                for id in (2, 3):
                    group.change("REMOVE", id)
                    group.stop(id)
                for id in JOINERS:
                    group.restart(id, self.today)
                    group.write()
                group.stop(1)
                group.restart_all(self.today)
                group.change("REMOVE", 1)
                self.assert_works(group, JOINERS)
                self.assertEqual(group.errors, [])

    def test_new_members_get_the_right_membership_however_the_leader_compacted(self) -> None:
        for way in WAYS:
            with self.founded(way=way) as group:
                # Compact the logs differently: member 1 keeps its whole log, member 2 keeps all
                # membership changes, and member 3 keeps none.
                group.order(2, "compact")
                group.lead(1)
                self.grow_safely(group, way)
                group.write()
                group.order(3, "compact")
                self.upgrade(group)
                for leader, id in zip(FOUNDERS, (7, 8, 9), strict=True):
                    group.lead(leader)
                    group.add(id, self.today)
                    self.assertEqual(group.reports[id]["voters"], list(range(1, id + 1)))
                group.remove_founders()
                group.restart_all(self.today)
                self.assert_works(group, [*JOINERS, 7, 8, 9])
                self.assertEqual(group.errors, [])

    def test_released_members_replicate_the_prior_membership_field(self) -> None:
        with self.founded() as group:
            group.restart(1, self.today)
            group.write()
            group.lead(1)
            group.change("ADD_VOTER", 4)
            (change,) = group.reports[1]["changes"]
            self.assertRegex(change, f"^{ADD_4}{FIELD_15}")

            # Stop member 1, the only one that was upgraded. The new member 4 then gets its log from
            # members that run the old release. Member 4 must still learn the initial membership,
            # which is recorded in the entry that adds member 4.
            group.stop(1)
            group.start(4, self.today)
            group.restart(2, self.released)
            group.restart(3, self.released)
            self.assertIn(group.leader(), (2, 3))
            group.write()
            for id in (2, 3, 4):
                report = group.reports[id]
                self.assertEqual((report["changes"], report["voters"]), ([change], [1, 2, 3, 4]))
            group.start(1, self.today)
            self.assert_works(group, [*FOUNDERS, 4])
            self.assertEqual(group.errors, [])

    def test_new_member_of_either_version_learns_the_membership_from_the_other(self) -> None:
        with self.founded() as group:
            group.lead(1)
            group.add(4, self.today)
            group.lead(4)
            group.add(5, self.released)
            self.assert_works(group, [*FOUNDERS, 4, 5])
            self.assertEqual(group.errors, [])


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    Upgrade.package = str(Path(sys.argv.pop(1)).resolve())
    unittest.main()
