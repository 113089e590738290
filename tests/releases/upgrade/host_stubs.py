"""Writes and checks folders with stubs, and their databases: later versions must open what a
release stored with `snapshots_on_demand`.

    host_stubs.py write FOLDER    creates them; a release packs it as stubs-VERSION.tar.xz
    host_stubs.py read FOLDER     checks every row, adds a member, and writes one more row

The folder has three members. Each has a stub, an SQLite database with its mark, and later commands.
"""

import sqlite3
import sys
from collections.abc import Mapping
from contextlib import ExitStack, closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from host_data import expect
from processes import PATIENCE_SECONDS, free_addresses

import raftcore

FOUNDERS = (1, 2, 3)
NAMES = [f"item {number}" for number in range(110)]


class Names(raftcore.StateMachine):
    """A durable state machine, which commits its rows together with the host's mark."""

    def __init__(self, db: sqlite3.Connection) -> None:
        self.db = db
        db.executescript(
            "CREATE TABLE IF NOT EXISTS names (name TEXT); CREATE TABLE IF NOT EXISTS mark (bytes)"
        )

    def apply(self, name: str, at: raftcore.At) -> int | None:
        return self.db.execute("INSERT INTO names VALUES (?)", (name,)).lastrowid

    def save(self) -> list[str]:
        return [name for (name,) in self.db.execute("SELECT name FROM names ORDER BY rowid")]

    def restore(self, names: list[str]) -> None:
        self.db.execute("DELETE FROM names")
        self.db.executemany("INSERT INTO names VALUES (?)", zip(names))

    def persist(self, mark: bytes) -> bool:
        self.db.execute("REPLACE INTO mark (rowid, bytes) VALUES (1, ?)", (mark,))
        self.db.commit()
        return True

    def persisted(self) -> bytes | None:
        row = self.db.execute("SELECT bytes FROM mark").fetchone()
        return bytes(row[0]) if row else None


def start(
    stack: ExitStack, folder: Path, id: int, addresses: Mapping[int, str], database: str = ""
) -> raftcore.Group[Names]:
    file = folder / (database or f"names-{id}.sqlite")
    db = stack.enter_context(closing(sqlite3.connect(file, check_same_thread=False)))
    host = raftcore.Host(
        folder / f"host-{id}",
        id=id,
        members={founder: addresses[founder] for founder in FOUNDERS},
        listen=addresses[id],
        snapshot_entries=25,
        snapshots_on_demand=True,
        timeout=PATIENCE_SECONDS,
    )
    return stack.enter_context(host).group(Names(db))


def write(folder: Path) -> None:
    folder.mkdir()
    addresses = free_addresses(FOUNDERS)
    with ExitStack() as stack:
        groups = [start(stack, folder, id, addresses) for id in FOUNDERS]
        for name in NAMES:
            groups[0].propose_once(name, name)
            # No member may fall behind, or the leader would make a whole snapshot for it.
            for group in groups:
                group.barrier()


def expect_stub(folder: Path, id: int, addresses: Mapping[int, str]) -> None:
    """A whole snapshot would fill an empty database. A stub must refuse it."""
    try:
        with ExitStack() as stack:
            start(stack, folder, id, addresses, database="empty.sqlite")
    except raftcore.RaftError as error:
        if "database is empty or too old" not in str(error):
            raise
    else:
        sys.exit(f"member {id} has opened without its database")


def read(folder: Path) -> None:
    addresses = free_addresses([*FOUNDERS, 4])
    for id in FOUNDERS:
        expect_stub(folder, id, addresses)
    with ExitStack() as stack:
        groups = {id: start(stack, folder, id, addresses) for id in addresses}
        groups[1].add_member(4, addresses[4])
        groups[1].wait_until_voter(4)
        expect("the id of a new row", groups[3].propose("one more"), len(NAMES) + 1)
        for id, group in groups.items():
            expect(f"the rows of member {id}", group.read(Names.save), [*NAMES, "one more"])
    print("all rows were read back")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["write", path]:
            write(Path(path))
        case ["read", path]:
            read(Path(path))
        case _:
            sys.exit(__doc__)
