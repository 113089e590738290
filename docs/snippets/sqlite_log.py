"""A storage in SQLite for `raftcore.aio.Node`, and its test with `check_storage`.

The node puts its own snapshots only in the `MemoryStorage` that `load` returned. So `persist`
checks that storage for a newer snapshot, writes the snapshot to SQLite, and deletes the entries
that it covers. A restart before that write loses nothing: the node starts from the previous
snapshot and the longer log.
"""

import sqlite3

import raftcore
from raftcore.testing import check_storage


class SqliteLog:
    """A Raft log in SQLite. Each Ready is one transaction, which COMMIT syncs to disk."""

    def __init__(self, path, members=None):
        self.members = members  # Initial members, if `bootstrap` is not used.
        self.db = sqlite3.connect(path, isolation_level=None, check_same_thread=False)
        self.db.execute("PRAGMA journal_mode=WAL")
        self.db.execute("PRAGMA synchronous=FULL")
        self.db.execute(
            "CREATE TABLE IF NOT EXISTS log (idx INTEGER PRIMARY KEY, term, kind, data)"
        )
        self.db.execute("CREATE TABLE IF NOT EXISTS meta (name PRIMARY KEY, value)")

    def load(self):
        meta = dict(self.db.execute("SELECT name, value FROM meta"))
        if "snapshot" in meta:
            snapshot = raftcore.Snapshot.decode(meta["snapshot"])
            memory = raftcore.MemoryStorage(snapshot=snapshot)
        else:
            memory = raftcore.MemoryStorage(conf_state=self.members)
        rows = self.db.execute("SELECT term, idx, data, kind FROM log ORDER BY idx")
        kinds = raftcore.EntryKind
        memory.append(raftcore.Entry(term, i, data, kinds(kind)) for term, i, data, kind in rows)
        memory.set_hard_state(raftcore.HardState.decode(meta.get("hard_state", b"")))
        self.memory, self.snapshot_index = memory, memory.snapshot().index
        return memory

    def persist(self, ready):
        # A snapshot to store has two possible sources: the leader, through the Ready, or this
        # node, which puts it in the memory storage.
        snapshot = ready.snapshot or self.memory.snapshot()
        with self.db:
            self.db.execute("BEGIN IMMEDIATE")
            if ready.snapshot is not None:
                self.db.execute("DELETE FROM log")
            if snapshot.index > self.snapshot_index:
                self.db.execute("DELETE FROM log WHERE idx <= ?", (snapshot.index,))
                self.put("snapshot", snapshot.encode())
            if ready.entries:
                self.db.execute("DELETE FROM log WHERE idx >= ?", (ready.entries[0].index,))
                self.db.executemany("INSERT INTO log VALUES (?, ?, ?, ?)", ready.entries.rows())
            if ready.hard_state is not None:
                self.put("hard_state", ready.hard_state.encode())
        self.snapshot_index = snapshot.index

    def put(self, name, value):
        self.db.execute("INSERT OR REPLACE INTO meta VALUES (?, ?)", (name, value))


class Tested:
    """Adapts a SqliteLog and its MemoryStorage to `check_storage`."""

    def __init__(self, members):
        self.log = SqliteLog("log.sqlite", members)
        self.memory = self.log.load()

    def __getattr__(self, name):
        return getattr(self.memory, name)

    def write(self, ready):
        self.log.persist(ready)
        self.memory.persist(ready)

    def reopen(self):
        self.log.db.close()
        return Tested(self.log.members)


if __name__ == "__main__":
    check_storage(Tested, Tested.write, reopen=Tested.reopen)
