"""A member for `python_services.py`: `migrating.py FOLDER ID VERSION ADDRESS...`.

Each line of standard input is a Python expression, and is answered with its value.
"""

import sys
from pathlib import Path

import raftcore
from raftcore.sqlite import Database

FOLDER, ID, VERSION, *ADDRESSES = sys.argv[1:]
MIGRATIONS = (
    "CREATE TABLE weights (name PRIMARY KEY, amount)",
    "ALTER TABLE weights ADD COLUMN unit DEFAULT 'g'; UPDATE weights SET amount = amount * 1000",
    "UPDATE weights SET amount = amount + 1",
)


class Weights(Database):
    """Every row weighs 5 in version 1, and 5001 in version 3."""

    migrations = MIGRATIONS[: int(VERSION)]

    def apply(self, command: int, at: raftcore.At) -> None:
        amount = 5 if self.version_in_force == 1 else 5001
        self.db.execute(
            "INSERT OR IGNORE INTO weights (name, amount) VALUES (?, ?)", (command, amount)
        )

    def rows(self) -> dict[int, int]:
        return dict(self.db.execute("SELECT name, amount FROM weights"))


members = dict(enumerate(ADDRESSES, 1))
with (
    Weights(Path(FOLDER, "db")) as weights,
    raftcore.Host(Path(FOLDER, "log"), id=int(ID), members=members, snapshot_entries=25) as host,
):
    group = host.group(weights)
    for line in sys.stdin:
        try:
            print(eval(line), flush=True)
        except raftcore.RaftError as error:
            print(error, flush=True)
