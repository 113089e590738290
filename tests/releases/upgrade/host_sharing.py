"""Checks that today's workers and owners work with those of a release, as during a reload.

usage: host_sharing.py FOLDER_OF_THE_RELEASED_PACKAGE
"""

import asyncio
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import PATIENCE_SECONDS, ClusterTest, free_addresses

import raftcore
from raftcore import aio

PACKAGE = Path(raftcore.__file__).parent.parent


class Total(raftcore.ReplicatedObject):
    total = 0

    @raftcore.replicated
    def add(self, number: int) -> int:
        if number < 0:
            raise raftcore.Rejected("negative")
        self.total += number
        return self.total

    def times(self, factor: int) -> int:
        return factor * self.total


def own(addresses: list[str]) -> None:
    with (
        raftcore.Host("data", id=1, members=dict(enumerate(addresses, 1))) as host,
        raftcore.share(host.group(Total()), "socket"),
    ):
        print(PACKAGE, flush=True)
        sys.stdin.read()


def work() -> None:
    """Answers each line with the result of that call on a connection."""
    with raftcore.connect("socket", timeout=PATIENCE_SECONDS) as connection:
        print(PACKAGE, flush=True)
        for line in sys.stdin:
            try:
                print(eval(f"connection.{line}", {"connection": connection}), flush=True)
            except raftcore.RaftError as error:
                print(repr(error), flush=True)


async def add_at_once(connection: aio.Connection, count: int) -> list[int]:
    """Returns the totals. The wait must not hold up the commands that end it."""
    waiting = asyncio.create_task(connection.wait_for_newer(await connection.index()))
    totals = await asyncio.gather(*(connection.propose(("add", [1], {})) for _ in range(count)))
    await waiting
    assert await connection.read("times", 1) == max(totals)
    return sorted(totals)


def work_with_tasks() -> None:
    """Answers each line with the totals after that many concurrent additions of 1."""
    connection = aio.connect("socket", timeout=PATIENCE_SECONDS)
    print(PACKAGE, flush=True)
    for line in sys.stdin:
        print(asyncio.run(add_at_once(connection, int(line))), flush=True)


class Reload(ClusterTest):
    released: str

    def start(self, name: str, *arguments: str, is_released: bool) -> None:
        variables = {"PYTHONPATH": self.released if is_released else ""}
        command = (sys.executable, Path(__file__).resolve(), *arguments)
        package = self.cluster.start(name, *command, env=variables).read_line()
        self.assertEqual(package == self.released, is_released)

    def test_workers_of_both_releases_use_owners_of_both(self) -> None:
        addresses = free_addresses([1]).values()
        self.start("old", "--worker", is_released=True)
        self.start("new", "--worker", is_released=False)
        self.start("old tasks", "--tasks", is_released=True)
        self.start("new tasks", "--tasks", is_released=False)
        total = 0
        for is_released in (True, False, True):
            self.start("owner", "--owner", *addresses, is_released=is_released)
            for worker in (self.cluster["old"], self.cluster["new"]):
                self.assertEqual(worker.ask("propose_once('id', ('add', [0], {}))"), "0")
                total += 1
                self.assertEqual(worker.ask("propose(('add', [1], {}))"), str(total))
                self.assertEqual(worker.ask("propose(('add', [-1], {}))"), "Rejected('negative')")
                self.assertEqual(worker.ask("read('times', factor=2)"), str(2 * total))
                self.assertEqual(worker.ask("local().read('times', 3)"), str(3 * total))
                self.assertEqual(worker.ask("upgrade()"), "1")
            for worker in (self.cluster["old tasks"], self.cluster["new tasks"]):
                self.assertEqual(worker.ask("300"), str([*range(total + 1, total + 301)]))
                total += 300
            self.cluster.stop("owner")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["--owner", *addresses]:
            own(addresses)
        case ["--worker"]:
            work()
        case ["--tasks"]:
            work_with_tasks()
        case [released]:
            Reload.released = released
            unittest.main(argv=sys.argv[:1])
        case _:
            sys.exit(__doc__)
