"""Starts a cluster from an SQLite file, and then shrinks its database."""

import sqlite3
from contextlib import closing

import raftcore
from raftcore.sqlite import Database, import_file


class Notes(Database):
    migrations = ("CREATE TABLE note (text TEXT, parent REFERENCES note, id INTEGER PRIMARY KEY)",)

    def apply(self, text: str, at: raftcore.At) -> int:
        return self.db.execute("DELETE FROM note WHERE text = ?", (text,)).rowcount


with closing(sqlite3.connect("old.sqlite")) as db, db:
    db.execute("""CREATE TABLE note (
        text TEXT, parent REFERENCES note DEFERRABLE INITIALLY DEFERRED, id INTEGER PRIMARY KEY)""")
    db.executemany("INSERT INTO note (text) VALUES (?)", [("done",)] * 1000 + [("open",)])

# ANCHOR: django
with closing(sqlite3.connect("old.sqlite")) as db:
    db.executescript("""
        PRAGMA writable_schema = ON;
        UPDATE sqlite_master SET sql = replace(sql, ' DEFERRABLE INITIALLY DEFERRED', '');
    """)
# ANCHOR_END: django

members = {1: "127.0.0.1:7101"}
# ANCHOR: import
import_file("old.sqlite", Notes, "notes.backup", group=1)
raftcore.restore_backup("notes.backup", "data/log", id=1, members=members)
# ANCHOR_END: import

with Notes("data/notes.sqlite") as notes, raftcore.Host("data/log", id=1, members=members) as host:
    group = host.group(notes)
    assert group.propose("done") == 1000
    # ANCHOR: shrink
    group.barrier()
    group.snapshot()
    with (
        closing(sqlite3.connect("data/notes.sqlite")) as db,
        closing(sqlite3.connect("export.sqlite")) as export,
    ):
        db.backup(export)
    import_file("export.sqlite", Notes, "small.backup", group=1)
    # ANCHOR_END: shrink

raftcore.restore_backup("small.backup", "new/log", id=1, members=members)
with Notes("new/notes.sqlite") as notes, raftcore.Host("new/log", id=1, members=members) as host:
    group = host.group(notes)
    assert group.propose("open") == 1
