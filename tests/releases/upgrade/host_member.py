"""The state machine of the host's upgrade tests, and a member process for host_upgrade.py.

usage: host_member.py FOLDER ID ADDRESS...

The member runs with either a released Python package or the current one, so it uses only the API
that both have. It prints the package's folder, and then responds to each command with one line:

    write ITEM    proposes the item in a session, and prints all items
    lead          becomes the leader, and prints "leads"
"""

import sys
from contextlib import suppress
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import PATIENCE_SECONDS, wait_until

import raftcore


class Items(raftcore.StateMachine):
    """A state machine that keeps a list of all applied commands."""

    def __init__(self) -> None:
        self.items: list[Any] = []

    def apply(self, item: Any, at: raftcore.At) -> int:
        self.items.append(item)
        return at.index

    def save(self) -> list[Any]:
        return self.items

    def restore(self, items: list[Any]) -> None:
        self.items = items


def lead(group: raftcore.Group, id: int) -> None:
    def leads() -> bool:
        if group.status().leader != id:
            # The transfer can fail, because the leader aborts it after one election timeout. Ignore
            # the error: `wait_until` tries again.
            with suppress(raftcore.RaftError):
                group.transfer_leadership(id, timeout=5)
        return group.status().leader == id

    wait_until(f"member {id} to lead", leads)


def serve(folder: str, id: int, addresses: list[str]) -> None:
    members = dict(enumerate(addresses, 1))
    with raftcore.Host(
        folder, id=id, members=members, snapshot_entries=10, timeout=PATIENCE_SECONDS
    ) as host:
        group = host.group(Items())
        print(Path(raftcore.__file__).parent.parent, flush=True)
        for line in sys.stdin:
            match line.split():
                case ["write", item]:
                    group.session().propose(item)
                    print(*group.read(Items.save), flush=True)
                case ["lead"]:
                    lead(group, id)
                    print("leads", flush=True)
                case _:
                    sys.exit(f"no such order: {line}")


if __name__ == "__main__":
    serve(sys.argv[1], int(sys.argv[2]), sys.argv[3:])
