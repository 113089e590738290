"""A replicated stock list in SQLite: `stock.py FOLDER` takes lines such as `tea 5` or `tea -2`."""

import sys
from contextlib import suppress
from pathlib import Path

import raftcore
from raftcore.sqlite import Database


# ANCHOR: stock
class Stock(Database):
    migrations = (
        """
        PRAGMA raftcore_rules = 2;
        CREATE TABLE stock (
            item TEXT PRIMARY KEY,
            count INTEGER CHECK (count >= 0),
            changed TEXT DEFAULT CURRENT_TIMESTAMP
        );
        """,
    )

    def apply(self, command: tuple[str, int], at: raftcore.At) -> int:
        item, change = command
        row = self.db.execute("SELECT count FROM stock WHERE item = ?", (item,)).fetchone()
        count: int = (row[0] if row else 0) + change
        self.db.execute("REPLACE INTO stock (item, count) VALUES (?, ?)", (item, count))
        return count
        # ANCHOR_END: stock


if len(sys.argv) != 2:
    sys.exit("usage: stock.py FOLDER")
folder = Path(sys.argv[1])
# For demonstration, run one member on any free port, with frequent snapshots.
members = {1: "127.0.0.1:0"}
with (
    suppress(KeyboardInterrupt),
    Stock(folder / "stock.sqlite") as stock,
    raftcore.Host(
        folder / "log", id=1, members=members, persist_interval=1, snapshot_entries=100
    ) as host,
):
    group = host.group(stock)
    for line in sys.stdin:
        try:
            item, change = line.split()
            print(group.propose((item, int(change))), flush=True)
        except (ValueError, raftcore.RaftError) as error:
            print(error, flush=True)
