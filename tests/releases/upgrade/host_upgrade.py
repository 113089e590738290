"""Upgrades three hosts from a release to the current version, one by one, while clients write.

usage: host_upgrade.py FOLDER_OF_THE_RELEASED_PACKAGE

After each write, the member that accepted it must have every earlier write exactly once. While the
versions are mixed, each member leads once, and a member of each version catches up from a leader of
the other version. At the end, all hosts go back to the release.
"""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

import host_member
from processes import Cluster, free_addresses

IDS = (1, 2, 3)
# A member makes a snapshot after ten entries, so a member that misses this many writes needs a
# snapshot to catch up.
WRITES_WHILE_AWAY = 30


class Group:
    """A group of three members, and the writes that they have acknowledged."""

    def __init__(self, cluster: Cluster, released: str) -> None:
        self.cluster, self.released = cluster, released
        self.addresses = free_addresses(IDS).values()
        self.written: list[str] = []

    def start(self, id: int, *, is_released: bool) -> None:
        print(f"member {id} runs {'the release' if is_released else 'the new code'}", flush=True)
        command = (sys.executable, host_member.__file__, f"data-{id}", id, *self.addresses)
        env = {"PYTHONPATH": self.released if is_released else ""}
        package = self.cluster.start(id, *command, env=env).read_line()
        if (package == self.released) != is_released:
            sys.exit(f"member {id} imported the wrong version of the package: {package}")

    def stop(self, id: int) -> None:
        if (codes := self.cluster.stop(id)) != [0]:
            sys.exit(f"member {id} ended with exit code {codes[0]}")

    def write(self, count: int) -> None:
        """Makes `count` writes, sending them to the running members round-robin."""
        ids = sorted(self.cluster.running)
        for number in range(count):
            id, item = ids[number % len(ids)], str(len(self.written))
            items = self.cluster[id].ask(f"write {item}").split()
            self.written.append(item)
            if items != self.written:
                sys.exit(f"member {id} has {items}, expected 0 to {item}")

    def write_under_each_leader(self) -> None:
        for id in IDS:
            self.write(3)
            self.cluster[id].ask("lead")
            print(f"member {id} leads", flush=True)
            self.write(6)

    def restart(self, id: int, *, is_released: bool) -> None:
        self.stop(id)
        self.write(WRITES_WHILE_AWAY)
        self.start(id, is_released=is_released)
        self.write(3)


def upgrade(group: Group) -> None:
    for id in IDS:
        group.start(id, is_released=True)
    group.write(30)
    group.cluster[1].ask("lead")
    # Upgrade the leader first. After its restart, it catches up from a new leader that still runs
    # the old release.
    group.restart(1, is_released=False)
    group.write_under_each_leader()
    group.restart(2, is_released=False)
    group.write_under_each_leader()
    # The last member that runs the old release catches up from an upgraded leader.
    group.restart(3, is_released=True)
    group.restart(3, is_released=False)
    group.write_under_each_leader()


def go_back(group: Group) -> None:
    """Only a database gets a format that the release cannot read. Each folder now has snapshots and
    entries of the current version, from a time when no member ran the release."""
    for id in IDS:
        group.restart(id, is_released=True)
    group.write_under_each_leader()
    for id in IDS:
        group.stop(id)


def main() -> None:
    with Cluster() as cluster:
        upgrade(group := Group(cluster, str(Path(sys.argv[1]).resolve())))
        go_back(group)
    print(f"{len(group.written)} writes during the upgrade and back, none lost or repeated")


if __name__ == "__main__":
    main()
