"""Writes and checks data folders of the host and of the durable log: later versions must read the
folders that a release wrote.

    host_data.py write FOLDER    creates the data; each release packs it as host-VERSION.tar.xz
    host_data.py read FOLDER     checks every value on every member, and writes a new value

The data comes from four hosts that run three groups. Host 4 was added after the start, and host 3
was removed.
"""

import contextlib
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from host_member import Items
from processes import PATIENCE_SECONDS, free_addresses, wait_until

import raftcore

PLAIN_VALUES: list[Any] = [
    *(None, True, -1, 2**64 - 1, 1.5, "", "grüße 世界", b"\x00\xff", b"x" * 300_000),
    *([1, [2]], (1, (2,)), {"a": {1: b"b"}}, {1, 2}),
]
WITH_SNAPSHOTS, WITH_SESSION, WITH_LOG_ONLY = 1, 2, 2**40
ITEMS: dict[int, list[Any]] = {
    WITH_SNAPSHOTS: PLAIN_VALUES + list(range(300)),
    WITH_SESSION: ["once"] * 40,
    WITH_LOG_ONLY: ["alone"],
}
MEMBERS = [1, 2, 4]
ENTRIES = [b"%d" % index for index in range(1, 101)]


def expect(what: str, got: object, expected: object) -> None:
    # Compare the repr, which also tells apart equal values of different types, such as 1 and True.
    if repr(got) != repr(expected):
        sys.exit(f"{what}: got {got!r:.600}, expected {expected!r:.600}")


def voters(group: raftcore.Group) -> list[int]:
    return sorted(member.host for member in group.status().members if member.is_voter)


def wait_for_voters(group: raftcore.Group, expected: list[int]) -> None:
    wait_until(f"the voters {expected}", lambda: voters(group) == expected)


def write(folder: Path) -> None:
    addresses = free_addresses([1, 2, 3, 4])
    founders = {id: addresses[id] for id in (1, 2, 3)}
    with contextlib.ExitStack() as stack:
        groups = {}
        for id, address in addresses.items():
            host = raftcore.Host(
                folder / f"host-{id}", id=id, members=founders, listen=address, snapshot_entries=25
            )
            stack.enter_context(host)
            groups[id] = {number: host.group(Items(), id=number) for number in ITEMS}
        for number in (WITH_SNAPSHOTS, WITH_LOG_ONLY):
            for item in ITEMS[number]:
                groups[1][number].propose(item)
        session = groups[2][WITH_SESSION].session()
        for item in ITEMS[WITH_SESSION]:
            session.propose(item)
        for number, group in groups[1].items():
            group.add_member(4, addresses[4])
            wait_for_voters(group, [1, 2, 3, 4])
            group.remove_member(3)
            wait_for_voters(group, MEMBERS)
            expect(f"group {number}", groups[4][number].read(Items.save), ITEMS[number])
    with raftcore.DurableStorage(folder / "log", voters=[1]) as storage:
        storage.append([raftcore.Entry(1, index, data) for index, data in enumerate(ENTRIES, 1)])


def read_hosts(folder: Path, *, written_since: list[str]) -> None:
    addresses = free_addresses(MEMBERS)
    with contextlib.ExitStack() as stack:
        groups = {}
        for id in MEMBERS:
            host = raftcore.Host(
                folder / f"host-{id}", id=id, members=addresses, timeout=PATIENCE_SECONDS
            )
            stack.enter_context(host)
            groups[id] = {number: host.group(Items(), id=number) for number in ITEMS}
        for number, stored in ITEMS.items():
            items = stored + written_since
            for id in MEMBERS:
                group, name = groups[id][number], f"group {number} on host {id}"
                expect(name, group.read(Items.save), items)
                hosts = sorted(member.host for member in group.status().members)
                expect(f"members of {name}", hosts, MEMBERS)
            index = groups[4][number].propose("one more")
            expect(f"the next index of group {number}", index, len(items) + 1)


def read(folder: Path) -> None:
    read_hosts(folder, written_since=[])
    # Check again, after the current version has written to the data folders.
    read_hosts(folder, written_since=["one more"])
    with raftcore.DurableStorage(folder / "log") as storage:
        expect("the log", [entry.data for entry in storage.entries(1, 101)], ENTRIES)
    print("all values were read back")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["write", path]:
            write(Path(path))
        case ["read", path]:
            read(Path(path))
        case _:
            sys.exit(__doc__)
