"""Writes and checks a replicated SQLite database: later versions must open what a release stored.

    host_database.py write FOLDER    creates it; a release packs it as database-VERSION.tar.xz
    host_database.py read FOLDER     checks every row, and writes one more row

The folder has three members. Each has run two migrations, and has a snapshot and later commands.
The archives were written with the migrations below, so those must not change.
"""

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from host_data import expect
from processes import PATIENCE_SECONDS, free_addresses

import raftcore
from raftcore.sqlite import Database

Row = tuple[int, str, object]

FIRST_WITH_NOTE = 21
FIRST_AFTER_SNAPSHOT = 41
NOTES = [None, 1.5, "grüße 世界", b"\x00\xff", -(2**63)]
ROWS: list[Row] = [
    (n + 1, f"item {n}", NOTES[n % 5] if n + 1 >= FIRST_WITH_NOTE else None) for n in range(60)
]


class Shop(Database):
    migrations = (
        "CREATE TABLE item (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE)",
        "ALTER TABLE item ADD COLUMN note; CREATE INDEX by_note ON item (note)",
    )

    def apply(self, command: tuple[str, list[Any]], at: raftcore.At) -> int | None:
        return self.db.execute(*command).lastrowid

    def rows(self) -> list[Row]:
        return self.db.execute("SELECT * FROM item ORDER BY id").fetchall()


@contextmanager
def running(folder: Path) -> Iterator[dict[int, raftcore.Group[Shop]]]:
    members = free_addresses([1, 2, 3])
    with ExitStack() as stack:
        groups = {}
        for id in members:
            shop = stack.enter_context(Shop(folder / f"shop-{id}.sqlite"))
            host = raftcore.Host(
                folder / f"host-{id}", id=id, members=members, timeout=PATIENCE_SECONDS
            )
            groups[id] = stack.enter_context(host).group(shop)
        yield groups


def add(group: raftcore.Group[Shop], row: Row) -> None:
    id, name, note = row
    command: tuple[str, list[object]] = ("INSERT INTO item (name) VALUES (?)", [name])
    if id >= FIRST_WITH_NOTE:
        command = ("INSERT INTO item (name, note) VALUES (?, ?)", [name, note])
    expect(f"the id of {name}", group.propose_once(name, command), id)


def write(folder: Path) -> None:
    with running(folder) as groups:
        for row in ROWS:
            if row[0] == FIRST_WITH_NOTE:
                groups[1].upgrade()
            if row[0] == FIRST_AFTER_SNAPSHOT:
                for group in groups.values():
                    group.barrier()
                    group.snapshot()
            add(groups[1], row)
        for group in groups.values():
            group.barrier()


def read(folder: Path) -> None:
    # Without its SQLite file, member 3 must rebuild the rows from its snapshot and its log.
    for file in folder.glob("shop-3.sqlite*"):
        file.unlink()
    with running(folder) as groups:
        for id, group in groups.items():
            expect(f"the rows of member {id}", group.read(Shop.rows), ROWS)
        new_row = (len(ROWS) + 1, "one more", None)
        add(groups[2], new_row)
        for id, group in groups.items():
            expect(f"the rows of member {id}", group.read(Shop.rows), [*ROWS, new_row])
    print("all rows were read back")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["write", path]:
            write(Path(path))
        case ["read", path]:
            read(Path(path))
        case _:
            sys.exit(__doc__)
