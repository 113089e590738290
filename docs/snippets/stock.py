"""A replicated stock list in SQLite: `stock.py FOLDER` takes lines such as `tea 5` or `tea -2`."""

import json
import sqlite3
import sys
from collections.abc import Callable, Iterable
from contextlib import closing, suppress
from pathlib import Path
from typing import BinaryIO

import raftcore

ALL_ROWS = "SELECT item, count FROM stock"


def write_rows(rows: Iterable[tuple[str, int]], file: BinaryIO) -> None:
    file.writelines(json.dumps(row).encode() + b"\n" for row in rows)


class Stock(raftcore.StateMachine):
    def __init__(self, path: Path) -> None:
        self.path = path
        # The host calls one method at a time, but from several threads. sqlite3 begins a
        # transaction at the first write, and only persist commits it.
        self.db = sqlite3.connect(path, check_same_thread=False)
        self.db.executescript("""
            PRAGMA journal_mode = WAL;
            PRAGMA synchronous = FULL;
            CREATE TABLE IF NOT EXISTS stock (item TEXT PRIMARY KEY, count INTEGER);
            CREATE TABLE IF NOT EXISTS mark (id INTEGER PRIMARY KEY, bytes BLOB);
        """)

    def apply(self, command: tuple[str, int], at: raftcore.At) -> int:
        item, change = command
        row = self.db.execute("SELECT count FROM stock WHERE item = ?", (item,)).fetchone()
        count: int = (row[0] if row else 0) + change
        if not 0 <= count < 2**63:
            raise raftcore.Rejected(f"the count of {item} cannot be {count}")
        self.db.execute("REPLACE INTO stock VALUES (?, ?)", (item, count))
        return count

    def persist(self, mark: bytes) -> bool:
        self.db.execute("REPLACE INTO mark VALUES (1, ?)", (mark,))
        self.db.commit()
        return True

    def persisted(self) -> bytes | None:
        row = self.db.execute("SELECT bytes FROM mark").fetchone()
        return row[0] if row else None

    def freeze(self) -> Callable[[BinaryIO], None]:
        # The host has just called `persist`, which commits the transaction. So a second SQLite
        # connection sees the whole state. Start the query here, not in `write`, so that later
        # commits do not change its result.
        reader = sqlite3.connect(self.path, check_same_thread=False)
        reader.execute("BEGIN")
        rows = reader.execute(ALL_ROWS)

        def write(file: BinaryIO) -> None:
            with closing(reader):
                write_rows(rows, file)

        return write

    def save_to(self, file: BinaryIO) -> None:
        write_rows(self.db.execute(ALL_ROWS), file)

    def restore_from(self, file: BinaryIO) -> None:
        # Do not commit here: the host calls `persist` next, which commits.
        self.db.execute("DELETE FROM stock")
        self.db.executemany("INSERT INTO stock VALUES (?, ?)", map(json.loads, file))


if len(sys.argv) != 2:
    sys.exit("usage: stock.py FOLDER")
folder = Path(sys.argv[1])
folder.mkdir(exist_ok=True)
stock = Stock(folder / "stock.sqlite")
# For demonstration, run one member on any free port, with frequent snapshots. On exit, the host is
# closed before the database.
with (
    suppress(KeyboardInterrupt),
    closing(stock.db),
    raftcore.Host(folder / "log", id=1, members={1: "127.0.0.1:0"}, snapshot_entries=100) as host,
):
    group = host.group(stock)
    for line in sys.stdin:
        try:
            item, change = line.split()
            print(group.propose((item, int(change))), flush=True)
        except (ValueError, raftcore.RaftError) as error:
            print(error, flush=True)
