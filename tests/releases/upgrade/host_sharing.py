"""Checks that today's workers and owners work with those of a release, as during a reload.

usage: host_sharing.py RELEASE FOLDER_OF_THE_RELEASED_PACKAGE
"""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import PATIENCE_SECONDS, ClusterTest, free_addresses

import raftcore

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


class Reload(ClusterTest):
    release: str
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
        total = 0
        for is_released in (True, False, True):
            self.start("owner", "--owner", *addresses, is_released=is_released)
            for worker in (self.cluster["old"], self.cluster["new"]):
                self.assertEqual(worker.ask("propose_once('id', ('add', [0], {}))"), "0")
                total += 1
                self.assertEqual(worker.ask("propose(('add', [1], {}))"), str(total))
                self.assertEqual(worker.ask("propose(('add', [-1], {}))"), "Rejected('negative')")
                self.assertEqual(worker.ask("read('times', factor=2)"), str(2 * total))
            self.cluster.stop("owner")

    def test_new_call_to_an_old_owner_says_why_even_without_a_quorum(self) -> None:
        self.start("owner", "--owner", *free_addresses([1, 2]).values(), is_released=True)
        self.start("new", "--worker", is_released=False)
        expected = "^UsageError.*0.1.8 or earlier, which does not share `upgrade`: restart"
        self.assertRegex(self.cluster["new"].ask("upgrade()"), expected)
        if self.release != "0.1.6":
            return
        calls = (
            "index()",
            "wait_for_newer(0)",
            "local().read('times', 1)",
            "status()",
            "metrics()",
        )
        for call in calls:
            name = call.partition("(")[0]
            expected = f"^UsageError.*0.1.6, which does not share `{name}`: restart"
            self.assertRegex(self.cluster["new"].ask(call), expected)


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["--owner", *addresses]:
            own(addresses)
        case ["--worker"]:
            work()
        case [release, released]:
            Reload.release, Reload.released = release, released
            unittest.main(argv=sys.argv[:1])
        case _:
            sys.exit(__doc__)
