#!/usr/bin/env python3
"""Runs the programs of examples/core/member as real processes, through the whole life of a group.

    tests/examples/member.py         all tests
    tests/examples/member.py -k Go   options go to unittest

Expects what `make member` and tools/python-env build.
"""

import itertools
import random
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools"))

from processes import Process, free_port, running

ROOT = Path(__file__).resolve().parents[2]
Command = tuple[Path, ...]
C: Command = (ROOT / "target/member/member-c",)
GO: Command = (ROOT / "target/member/member-go",)
PYTHON: Command = (ROOT / "target/python-env/bin/python", ROOT / "examples/core/member/member.py")
FOUNDERS = (1, 2, 3)
SEED = 1
PATIENCE_SECONDS = 60
ANSWER_SECONDS = 2
PAST_COMPACTION = 105  # more than the programs' SNAPSHOT_EVERY
LONGEST_WORD = 64
LONGEST_LIST = 4096
SILENCE = "(no answer)"
STATUS = re.compile(r"ok leader (\d+) applied (\d+) snapshot (\d+) voters \[(.*)] learners \[(.*)]")


@dataclass(frozen=True)
class Status:
    leader: int
    applied: int
    snapshot: int
    voters: set[int]
    learners: set[int]


class Group(unittest.TestCase):
    """The processes of one group, and the writes that they have acknowledged."""

    programs: tuple[Command, ...]
    """The members take turns with them."""

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="member-")))
        self.errors = self.enterContext((self.folder / "errors").open("ab"))
        # The first port of a block may be the one that reserves it, for UDP.
        self.ports = {id: free_port() + 1 for id in range(1, 6)}
        self.peers = {id: f"{id}={port}" for id, port in self.ports.items()}
        self.founders: tuple[int, ...] = FOUNDERS
        self.members: dict[int, Process] = {}
        self.acknowledged: list[str] = []
        self.words = (f"w{number}" for number in itertools.count())
        self.random = random.Random(SEED)

    def command(self, id: int) -> list[str | Path]:
        founders = [self.peers[founder] for founder in self.founders if id in self.founders]
        return [*self.programs[id % len(self.programs)], self.peers[id], *founders]

    def log(self, id: int) -> Path:
        return self.folder / f"member-{id}.log"

    def start(self, *ids: int) -> None:
        for id in ids:
            member = running(*self.command(id), folder=self.folder, stderr=self.errors.fileno())
            self.members[id] = self.enterContext(member)
        for id in ids:
            self.status(id)

    def kill(self, *ids: int) -> None:
        for id in ids:
            self.assertIsNone(self.members[id].poll(), f"{id} ended by itself: {self.printed()}")
            self.members[id].kill()
        for id in ids:
            self.members.pop(id).wait()

    def run_to_end(self, *command: str | Path) -> tuple[int, str]:
        """The exit code and the errors of a program that must not start."""
        ended = subprocess.run(
            command,
            cwd=self.folder,
            text=True,
            capture_output=True,
            timeout=PATIENCE_SECONDS,
            check=False,
        )
        return ended.returncode, ended.stderr

    def printed(self) -> str:
        return (self.folder / "errors").read_text()[-4000:]

    def tell(self, id: int, line: str) -> socket.socket:
        """Sends a command from a new socket, which therefore gets no answer to another one."""
        client = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        client.settimeout(ANSWER_SECONDS)
        client.connect(("127.0.0.1", self.ports[id]))
        client.send(line.encode())
        return client

    def receive(self, client: socket.socket) -> str:
        with client:
            try:
                return client.recv(1 << 16).decode().strip()
            except (TimeoutError, ConnectionRefusedError):
                return SILENCE

    def ask(self, id: int, line: str) -> str:
        self.assertIsNone(self.members[id].poll(), f"{id} ended by itself: {self.printed()}")
        return self.receive(self.tell(id, line))

    def status(self, id: int) -> Status:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while (line := self.ask(id, "status")) == SILENCE and time.monotonic() < deadline:
            time.sleep(0.02)
        found = STATUS.fullmatch(line)
        assert found, line
        voters, learners = (set(map(int, found[group].split())) for group in (4, 5))
        return Status(int(found[1]), int(found[2]), int(found[3]), voters, learners)

    def wait_until(self, what: str, condition: Callable[[], object]) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not condition():
            if time.monotonic() > deadline:
                states = {id: self.status(id) for id in self.members}
                self.fail(f"waited in vain until {what}: {states}\n{self.printed()}")
            time.sleep(0.02)

    def leader(self) -> int:
        """Waits until all running members follow one of them."""
        leaders: set[int] = set()

        def agree() -> bool:
            leaders.clear()
            leaders.update(self.status(id).leader for id in self.members)
            return len(leaders) == 1 and leaders <= self.members.keys()

        self.wait_until("there is a leader", agree)
        return leaders.pop()

    def write(self, count: int) -> None:
        """Writes new words until so many more are acknowledged."""

        def put() -> bool:
            word = next(self.words)
            is_done = self.ask(self.leader(), f"put {word}") == "ok"
            if is_done:
                self.acknowledged.append(word)
            return is_done

        for _ in range(count):
            self.wait_until("a write is acknowledged", put)

    def read(self, id: int) -> list[str]:
        words: list[str] = []

        def is_answered() -> bool:
            words[:] = self.ask(id, "list").split()
            return words[0] == "ok"

        self.wait_until(f"member {id} reads", is_answered)
        return words[1:]

    def check_nothing_is_lost(self) -> None:
        """Each member has each acknowledged word, once and in order."""
        self.leader()
        for id in self.members:
            words = [word for word in self.read(id) if word in self.acknowledged]
            self.assertEqual(words, self.acknowledged, f"member {id}")

    def change(self, line: str, is_done: Callable[[Status], bool], *, seen_by: int) -> None:
        """Gives the leader a command until it has its effect: an election may drop it."""

        def attempt() -> bool:
            status = self.status(seen_by)
            if not is_done(status) and status.leader in self.members:
                self.ask(status.leader, line)
            return is_done(status)

        self.wait_until(f"{line!r} takes effect", attempt)

    def join(self, id: int) -> None:
        learner = f"learner {self.peers[id]}"
        self.change(learner, lambda status: id in status.learners, seen_by=self.leader())
        self.start(id)
        self.check_nothing_is_lost()
        self.change(f"voter {id}", lambda status: id in status.voters, seen_by=id)

    def remove(self, id: int, *, seen_by: int) -> None:
        self.change(f"remove {id}", lambda status: id not in status.voters, seen_by=seen_by)

    def make_leader(self, id: int) -> None:
        self.change(f"lead {id}", lambda status: status.leader == id, seen_by=id)

    def check_voters(self, *voters: int) -> None:
        self.wait_until(
            f"all know the voters {voters}",
            lambda: all(self.status(id).voters == set(voters) for id in self.members),
        )

    def live(self) -> None:
        """The whole life of a group."""
        self.start(*FOUNDERS)
        self.write(5)

        # The log is whole, so member 4 gets it from its first entry on.
        self.join(4)
        self.assertEqual(self.status(4).snapshot, 0)
        self.make_leader(4)
        self.check_voters(1, 2, 3, 4)
        self.write(5)

        # The leader dies with a write under way, and the others compact what it lacks.
        self.tell(4, f"put {next(self.words)}")
        self.kill(4)
        self.write(PAST_COMPACTION)
        self.start(4)
        self.check_nothing_is_lost()

        # Member 5 can only get a snapshot. Founder 1 is down, and misses its port.
        self.kill(1)
        self.assertNotIn(0, [self.status(id).snapshot for id in self.members])
        self.join(5)
        self.make_leader(5)
        self.start(1)
        self.check_voters(1, 2, 3, 4, 5)

        for _ in range(2):
            self.write(self.random.randrange(1, 20))
            victims = self.random.sample(sorted(self.members), self.random.randrange(1, 5))
            self.tell(self.leader(), f"put {next(self.words)}")
            self.kill(*victims)
            self.start(*victims)
        self.check_nothing_is_lost()

        # Founder 3 is removed while it leads. It must step down: it is killed only after that.
        for id in (1, 2):
            self.remove(id, seen_by=5)
            self.kill(id)
        self.make_leader(3)
        self.remove(3, seen_by=4)
        self.wait_until("a joiner leads", lambda: self.status(4).leader in (4, 5))
        self.kill(3)
        self.write(5)

        # Only their snapshots tell the joiners the membership and each other's port.
        self.kill(4, 5)
        self.start(4, 5)
        self.write(5)
        self.check_voters(4, 5)
        self.check_nothing_is_lost()


class OneLanguage(Group):
    def start_alone(self) -> None:
        self.founders = (1,)
        self.start(1)

    def test_whole_life_loses_no_acknowledged_write(self) -> None:
        self.live()

    def test_crash_during_the_first_write_bootstraps_again(self) -> None:
        self.start(1)
        self.kill(1)
        written = self.log(1).read_bytes()
        self.log(1).rename(f"{self.log(1)}.new").write_bytes(written[: len(written) // 2])
        self.start(1)
        self.assertEqual(self.status(1).voters, set(FOUNDERS))

    def test_damaged_file_stops_the_start(self) -> None:
        self.start(1)
        self.kill(1)
        whole = self.log(1).read_bytes()
        first_record = whole[: 3 + int.from_bytes(whole[1:3])]
        undecodable = (kind + b"\0\1\xff" + whole for kind in (b"s", b"e", b"h", b"x"))
        for damaged in (b"", whole[:2], first_record, whole[:-1], *undecodable):
            self.log(1).write_bytes(damaged)
            code, errors = self.run_to_end(*self.command(1))
            self.assertEqual(code, 1, errors)
            self.assertIn("member-1.log is damaged", errors)
            self.assertEqual(self.log(1).read_bytes(), damaged)

    def test_write_without_a_quorum_is_not_acknowledged(self) -> None:
        self.start(1, 2)
        leader = self.leader()
        self.kill(3 - leader)
        self.assertNotEqual(self.ask(leader, "put alone"), "ok")

    def test_write_that_another_leader_replaces_is_not_acknowledged(self) -> None:
        self.start(*FOUNDERS)
        old = self.leader()
        others = [id for id in FOUNDERS if id != old]
        self.kill(*others)
        client = self.tell(old, "put replaced")
        time.sleep(0.1)
        paused = self.members.pop(old)
        paused.send_signal(signal.SIGSTOP)
        self.start(*others)
        self.write(3)
        paused.send_signal(signal.SIGCONT)
        self.members[old] = paused
        self.assertNotEqual(self.receive(client), "ok")
        self.assertNotIn("replaced", self.read(old))

    def test_write_at_a_follower_names_the_leader(self) -> None:
        self.start(1, 2)

        def is_refused() -> bool:
            leader = self.leader()
            return self.ask(3 - leader, "put word") == f"error: the leader is {leader}"

        self.wait_until("the follower names the leader", is_refused)

    def test_bad_input_is_refused_and_changes_nothing(self) -> None:
        self.start_alone()
        self.write(1)
        typos = ("", "lsit", "list x", "remove 0", "remove -1", "voter x", "voter 2", "lead 2")
        words = ("", "a b", "a%s", "ä", "a" * (LONGEST_WORD + 1), "a" * 9000)
        peers = (
            "2",
            "2=",
            "2=host",
            "2=0",
            "2=99999",
            f"0={self.ports[2]}",
            f"256={self.ports[2]}",
        )
        for line in (*typos, *(f"put {w}" for w in words), *(f"learner {p}" for p in peers)):
            self.assertRegex(self.ask(1, line), "^error: ", line)
        self.tell(1, "\0\2no message")
        self.ask(1, "remove 1")  # The last voter stays.
        self.write(1)
        status = self.status(1)
        self.assertEqual((status.voters, status.learners), ({1}, set()))
        self.assertEqual(self.read(1), self.acknowledged)
        self.assertIn("dropped a message", self.printed())

    def test_full_list_refuses_words_and_reaches_joiners(self) -> None:
        self.start_alone()
        self.words = (f"{number:0{LONGEST_WORD}}" for number in itertools.count())
        self.write(LONGEST_LIST // (LONGEST_WORD + 1))
        self.join(2)  # by a log that needs more than one append
        self.wait_until(
            "the list refuses words until there is a snapshot",
            lambda: (
                self.ask(self.leader(), "put more") == "error: the list is full"
                and all(self.status(id).snapshot > 0 for id in self.members)
            ),
        )
        self.join(3)
        self.assertEqual(self.read(3), self.acknowledged)

    def test_bad_arguments_print_the_usage(self) -> None:
        for arguments in ((), ("1",), (self.peers[1], "2=nowhere")):
            code, errors = self.run_to_end(*self.programs[0], *arguments)
            self.assertEqual(code, 1, errors)
            self.assertIn("usage: ", errors)


class InC(OneLanguage):
    programs = (C,)


class InGo(OneLanguage):
    programs = (GO,)


class InPython(OneLanguage):
    programs = (PYTHON,)


class Mixed(Group):
    programs = (C, GO, PYTHON)

    def test_whole_life_loses_no_acknowledged_write(self) -> None:
        self.live()


del OneLanguage  # It has no program: only the classes that derive from it run.

if __name__ == "__main__":
    unittest.main()
