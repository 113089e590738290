"""Follows the steps of the guide's page on adding, removing and replacing hosts, with the commands
that the page prints. Clients keep writing, and no acknowledged write may be lost."""

import re

from cluster import Ledger
from support import ROOT

PAGE = ROOT / "docs/src/host-members.md"


def command_of(heading: str) -> str:
    """Returns the command in the code block under a heading of the page."""
    section = PAGE.read_text().split(f"# {heading}\n")[1].split("\n#")[0]
    [command] = re.findall(r"```sh\n\s*(.*)\n\s*```", section)
    return str(command)


class ByHand(Ledger):
    def follow(self, heading: str, *more: str) -> None:
        """Runs a section's command on host 1, once."""
        command = command_of(heading).replace("/var/lib/queue", str(self.data(1)))
        self.must(*re.sub(r"db(\d)\.example\.com", r"127.0.1.\1", command).split(), *more)

    def start_host_4(self) -> None:
        self.must("raftcore", "certs", "add", self.certificates, "4=127.0.1.4")
        self.copy_certificates(4)
        self.start(4, listen="127.0.1.4:7100")

    def voters(self) -> dict[int, str]:
        return {it["host"]: it["address"] for it in self.status(1)["members"] if it["is_voter"]}

    def test_a_host_is_added_and_removed(self) -> None:
        self.found(1, 2, 3)
        with self.load():
            self.start_host_4()
            self.follow("Add a host")
        self.assertEqual(set(self.voters()), {1, 2, 3, 4})
        self.check()
        self.follow("Remove a host", "--yes")
        self.cluster.stop(4)
        self.assertEqual(set(self.voters()), {1, 2, 3})
        self.check()

    def test_after_a_disk_is_replaced_another_host_can_fail(self) -> None:
        self.found(1, 2, 3)
        self.destroy(3)
        self.write(3)
        self.start(3)
        with self.load():
            self.follow("Replace a lost disk")
            self.ready(3)
        self.destroy(2)
        self.check()

    def test_a_machine_is_replaced(self) -> None:
        self.found(1, 2, 3)
        with self.load():
            self.start_host_4()
            self.follow("Replace a machine", "--yes")
        self.cluster.stop(3)
        self.assertEqual(set(self.voters()), {1, 2, 4})
        self.check()

    def test_a_new_machine_takes_over_an_id(self) -> None:
        self.found(1, 2, 3)
        self.destroy(3)
        self.write(3)
        self.must("raftcore", "certs", "renew", self.certificates, "3=127.0.1.4")
        self.copy_certificates(3)
        self.addresses[3] = "127.0.1.4:7100"
        self.start(3)
        self.must("raftcore", "members", "add", self.data(1), 3, self.addresses[3], "--wait")
        self.ready(3)
        self.destroy(2)
        self.check()
        self.assertEqual(self.voters()[3], self.addresses[3])
