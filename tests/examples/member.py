#!/usr/bin/env python3
"""Runs the programs of examples/core/member as real processes, through the whole life of a group.

    tests/examples/member.py         all tests
    tests/examples/member.py -k Go   options go to unittest

Expects what `make member` and tools/python-env build.
"""

import itertools
import random
import re
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools"))

from processes import Process, answer, free_addresses, running, tell

ROOT = Path(__file__).resolve().parents[2]
Command = tuple[Path, ...]
C: Command = (ROOT / "target/member/member-c",)
GO: Command = (ROOT / "target/member/member-go",)
PYTHON: Command = (ROOT / "target/python-env/bin/python", ROOT / "examples/core/member/member.py")
FOUNDERS = (1, 2, 3)
SEED = 1
PATIENCE_SECONDS = 60
# More than the programs' SNAPSHOT_EVERY and KEPT_ENTRIES together.
PAST_COMPACTION = 125
STATUS = re.compile(r"ok leader (\d+) applied (\d+) snapshot (\d+) voters(.*) learners(.*)")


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
        self.peers = {id: f"{id}={at}" for id, at in free_addresses(range(1, 6)).items()}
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

    def kill(self, *ids: int) -> None:
        for id in ids:
            self.assertIsNone(self.members[id].poll(), f"{id} ended by itself: {self.printed()}")
            self.members[id].kill()
        for id in ids:
            self.members.pop(id).wait()

    def run_to_end(self, *command: str | Path) -> tuple[int, str]:
        """The exit code and the errors of a program without input."""
        ended = subprocess.run(
            command,
            cwd=self.folder,
            input="",
            text=True,
            capture_output=True,
            timeout=PATIENCE_SECONDS,
            check=False,
        )
        return ended.returncode, ended.stderr

    def printed(self) -> str:
        return (self.folder / "errors").read_text()[-4000:]

    def ask(self, id: int, line: str) -> str:
        try:
            return answer(self.members[id], line)
        except (EOFError, BrokenPipeError):
            self.fail(f"member {id} ended at {line!r}:\n{self.printed()}")

    def status(self, id: int) -> Status:
        line = self.ask(id, "status")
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
        """Writes new words, at random members, until so many more are acknowledged."""

        def put() -> bool:
            word = next(self.words)
            is_done = self.ask(self.random.choice(sorted(self.members)), f"put {word}") == "ok"
            if is_done:
                self.acknowledged.append(word)
            return is_done

        self.leader()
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

    def change(self, at: int, line: str, is_done: Callable[[Status], bool]) -> None:
        """Gives a command until it has its effect: an election may drop it."""

        def attempt() -> bool:
            if not is_done(self.status(at)):
                self.ask(at, line)
            return is_done(self.status(at))

        self.wait_until(f"{line!r} takes effect", attempt)

    def join(self, id: int) -> None:
        at = self.leader()
        self.change(at, f"learner {self.peers[id]}", lambda status: id in status.learners)
        self.start(id)
        self.check_nothing_is_lost()
        self.change(id, f"voter {id}", lambda status: id in status.voters)

    def remove(self, id: int, *, at: int) -> None:
        self.change(at, f"remove {id}", lambda status: id not in status.voters)

    def make_leader(self, id: int) -> None:
        self.change(id, "lead", lambda status: status.leader == id)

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
        tell(self.members[4], f"put {next(self.words)}")
        self.kill(4)
        self.write(PAST_COMPACTION)
        self.start(4)
        self.check_nothing_is_lost()

        # Member 5 can only get a snapshot. Founder 1 is down, and misses its address.
        self.kill(1)
        self.assertNotIn(0, [self.status(id).snapshot for id in self.members])
        self.join(5)
        self.make_leader(5)
        self.start(1)
        self.check_voters(1, 2, 3, 4, 5)

        for _ in range(2):
            self.write(self.random.randrange(1, 20))
            victims = self.random.sample(sorted(self.members), self.random.randrange(1, 5))
            for id in victims:
                tell(self.members[id], f"put {next(self.words)}")
            self.kill(*victims)
            self.start(*victims)
        self.check_nothing_is_lost()

        # Founder 3 is removed while it leads. It must step down: it is killed only after that.
        for id in (1, 2):
            self.remove(id, at=5)
            self.kill(id)
        self.make_leader(3)
        self.remove(3, at=4)
        self.wait_until("a joiner leads", lambda: self.status(4).leader in (4, 5))
        self.kill(3)
        self.write(5)

        # Only their snapshots tell the joiners the membership and each other's address.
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

    def test_torn_first_write_bootstraps_again(self) -> None:
        self.assertEqual(self.run_to_end(*self.command(1))[0], 0)
        created, bootstrap = self.log(1).read_bytes().splitlines(keepends=True)[:2]
        self.log(1).write_bytes(created + bootstrap[: len(bootstrap) // 2])
        self.start(1)
        self.assertEqual(self.status(1).voters, set(FOUNDERS))

    def test_torn_last_line_is_dropped(self) -> None:
        self.start_alone()
        for tail in (b"e0800", bytes(4096)):
            self.write(2)
            self.kill(1)
            self.log(1).write_bytes(self.log(1).read_bytes() + tail)
            self.start(1)
        self.check_nothing_is_lost()

    def test_damaged_line_stops_the_start(self) -> None:
        self.assertEqual(self.run_to_end(*self.command(1))[0], 0)
        created, bootstrap = self.log(1).read_bytes().splitlines(keepends=True)[:2]
        for lines in ([b"0" + created], [created, b"0" + bootstrap, bootstrap]):
            self.log(1).write_bytes(b"".join(lines))
            code, errors = self.run_to_end(*self.command(1))
            self.assertEqual(code, 1, errors)
            self.assertIn("is damaged", errors)
            self.assertEqual(self.log(1).read_bytes(), b"".join(lines))

    def test_write_without_a_quorum_is_not_acknowledged(self) -> None:
        self.start(1, 2)
        leader = self.leader()
        self.kill(3 - leader)
        self.assertRegex(self.ask(leader, "put alone"), "^(unknown|error): ")

    def test_bad_commands_are_refused_and_change_nothing(self) -> None:
        self.start_alone()
        self.write(1)
        typos = ("", "lsit", "put", "put a b", "list x", "remove 0", "remove -1", "voter x")
        peers = ("2", "2=", "2=host:1", "2=127.0.0.1", "2=127.0.0.1:99999", "0=127.0.0.1:1")
        for line in (*typos, "voter 2", *(f"learner {peer}" for peer in peers)):
            self.assertRegex(self.ask(1, line), "^error: ", line)
        self.ask(1, "remove 1")  # The last voter stays.
        self.write(1)
        status = self.status(1)
        self.assertEqual((status.voters, status.learners), ({1}, set()))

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
