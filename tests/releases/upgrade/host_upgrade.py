"""Replaces three hosts of a release by today's, one by one, under writes.

usage: host_upgrade.py FOLDER_OF_THE_RELEASED_PACKAGE

After each write, the member that took it must have every earlier one exactly once. While the group
is mixed, each member leads once, and a member of each age catches up from a leader of the other.
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

import host_member
from processes import answer, free_addresses

IDS = (1, 2, 3)
# A member makes a snapshot after ten entries, so one that misses these writes falls behind it.
WRITES_WHILE_AWAY = 30


class Cluster:
    """Three processes, and what they have acknowledged."""

    def __init__(self, folder: str, released: str) -> None:
        self.folder, self.released = folder, released
        self.addresses = list(free_addresses(IDS).values())
        self.members: dict[int, subprocess.Popen[str]] = {}
        self.written: list[str] = []

    def start(self, id: int, *, is_released: bool) -> None:
        print(f"member {id} starts {'as released' if is_released else 'on this tree'}", flush=True)
        self.members[id] = subprocess.Popen(
            [sys.executable, host_member.__file__, f"{self.folder}/{id}", str(id), *self.addresses],
            env={**os.environ, "PYTHONPATH": self.released if is_released else ""},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        package = self.ask(id)
        if (package == self.released) != is_released:
            sys.exit(f"member {id} runs on the wrong package: {package}")

    def stop(self, id: int) -> None:
        self.members[id].communicate(timeout=host_member.PATIENCE_SECONDS)
        if code := self.members.pop(id).returncode:
            sys.exit(f"member {id} ended with exit code {code}")

    def kill_all(self) -> None:
        for member in self.members.values():
            member.kill()
            member.wait()

    def ask(self, id: int, order: str | None = None) -> str:
        try:
            return answer(self.members[id], order)
        except EOFError:
            sys.exit(f"member {id} did not answer, after {len(self.written)} writes")

    def write(self, count: int) -> None:
        """Writes through the running members in turn."""
        ids = sorted(self.members)
        for number in range(count):
            id, item = ids[number % len(ids)], str(len(self.written))
            items = self.ask(id, f"write {item}").split()
            self.written.append(item)
            if items != self.written:
                sys.exit(f"member {id} has {items}, expected 0 to {item}")

    def write_under_each_leader(self) -> None:
        for id in IDS:
            self.write(3)
            self.ask(id, "lead")
            print(f"member {id} leads", flush=True)
            self.write(6)

    def restart(self, id: int, *, is_released: bool) -> None:
        self.stop(id)
        self.write(WRITES_WHILE_AWAY)
        self.start(id, is_released=is_released)
        self.write(3)


def upgrade(cluster: Cluster) -> None:
    for id in IDS:
        cluster.start(id, is_released=True)
    cluster.write(30)
    cluster.ask(1, "lead")
    # The leader goes first, and catches up from a released one.
    cluster.restart(1, is_released=False)
    cluster.write_under_each_leader()
    cluster.restart(2, is_released=False)
    cluster.write_under_each_leader()
    # The last released member catches up from one of today's.
    cluster.restart(3, is_released=True)
    cluster.restart(3, is_released=False)
    cluster.write_under_each_leader()
    for id in IDS:
        cluster.stop(id)


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(folder, str(Path(sys.argv[1]).resolve()))
        try:
            upgrade(cluster)
        finally:
            cluster.kill_all()
    print(f"{len(cluster.written)} writes during the upgrade, none lost or repeated")


if __name__ == "__main__":
    main()
