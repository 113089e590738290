"""Writes and checks the host's backups: later versions must restore the backups that a release
wrote.

    host_backups.py write FOLDER    creates them; a release packs them as backups-VERSION.tar.xz
    host_backups.py read FOLDER     restores them, and checks every value and every request id

The backups contain the three groups that host_data.py defines, each with a list of items. Each item
is proposed as one command, whose request id is the item's position in its list.
"""

import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from host_data import ITEMS, expect
from host_member import Items
from processes import PATIENCE_SECONDS, free_addresses

import raftcore

TOOL = Path(sys.executable).with_name("raftcore")
# The request ids must not expire while the backups are in use.
WINDOW_SECONDS = 20 * 365 * 24 * 3600


def open_host(folder: str, members: dict[int, str]) -> raftcore.Host:
    (id,) = members
    return raftcore.Host(
        folder, id=id, members=members, request_window=WINDOW_SECONDS, timeout=PATIENCE_SECONDS
    )


def write(backups: Path) -> None:
    with tempfile.TemporaryDirectory() as folder, open_host(folder, free_addresses([1])) as host:
        for number, items in ITEMS.items():
            group = host.group(Items(), id=number)
            for place, item in enumerate(items):
                group.propose_once(str(place), item)
        subprocess.run([TOOL, "backup", folder, "--to-folder", backups], check=True)


def read(backups: Path) -> None:
    members = free_addresses([7])
    with tempfile.TemporaryDirectory() as folder:
        cluster = ["--id", "7", "--member", f"7={members[7]}"]
        subprocess.run([TOOL, "restore", folder, "--from", backups, *cluster, "--yes"], check=True)
        with open_host(folder, members) as host:
            for number, items in ITEMS.items():
                group = host.group(Items(), id=number)
                for place, item in enumerate(items):
                    index = group.propose_once(str(place), item)
                    expect(f"the answer to request {place} of group {number}", index, place + 1)
                expect(f"group {number}", group.read(Items.save), items)
                group.propose("one more")
                expect(f"group {number}", group.read(Items.save), [*items, "one more"])
    print("all values and request ids were restored")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["write", path]:
            write(Path(path))
        case ["read", path]:
            read(Path(path))
        case _:
            sys.exit(__doc__)
