"""Writes and checks a replicated SQLite database whose commands use `'now'` and `random()`: later
versions must replay them to the same rows.

    host_dated_database.py write FOLDER    creates it; a release packs it as dated-VERSION.tar.xz
    host_dated_database.py read FOLDER     deletes the SQLite file, and compares the replayed rows

The folder has one member, with commands before and after a snapshot, and its rows as JSON. The
archives were written with the migration below, so that must not change.
"""

import json
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from host_data import expect
from processes import PATIENCE_SECONDS, free_addresses

import raftcore
from raftcore.sqlite import Database

INSERT = """INSERT INTO event (name, number, token, due)
    VALUES (?, random(), hex(randomblob(9)), datetime('now', '+1 month'))"""


class Events(Database):
    migrations = (
        """
        PRAGMA raftcore_rules = 2;
        CREATE TABLE event (id INTEGER PRIMARY KEY, name, number, token, due, \
made DEFAULT CURRENT_TIMESTAMP);
        CREATE TABLE audit (event, exact, number);
        CREATE TRIGGER noted AFTER INSERT ON event BEGIN
            INSERT INTO audit VALUES (new.id, strftime('%Y-%m-%d %H:%M:%f'), random());
        END;
        """,
    )

    def apply(self, names: list[str], at: raftcore.At) -> None:
        for name in names:
            self.db.execute(INSERT, (name,))

    def rows(self) -> list[list[Any]]:
        rows = self.db.execute("SELECT * FROM event JOIN audit ON id = event ORDER BY id")
        return [list(row) for row in rows]


@contextmanager
def running(folder: Path) -> Iterator[raftcore.Group[Events]]:
    members = free_addresses([1])
    with (
        Events(folder / "events.sqlite") as events,
        raftcore.Host(folder / "host", id=1, members=members, timeout=PATIENCE_SECONDS) as host,
    ):
        yield host.group(events)


def write(folder: Path) -> None:
    with running(folder) as group:
        for round in range(4):
            if round == 1:
                group.snapshot()
            group.propose([f"a {round}", f"b {round}"])
            group.propose_once(f"once {round}", [f"c {round}"])
            with ThreadPoolExecutor(5) as callers:  # so that commands share an entry
                list(callers.map(group.propose, [[f"d {round} {n}"] for n in range(5)]))
        (folder / "rows.json").write_text(json.dumps(group.read(Events.rows)))


def read(folder: Path) -> None:
    for file in folder.glob("events.sqlite*"):
        file.unlink()
    written = json.loads((folder / "rows.json").read_text())
    expect("the number of written rows", len(written), 32)
    with running(folder) as group:
        expect("the replayed rows", group.read(Events.rows), written)
    print("the replay gives the same rows")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["write", path]:
            write(Path(path))
        case ["read", path]:
            read(Path(path))
        case _:
            sys.exit(__doc__)
