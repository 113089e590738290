"""The applied state (members, remembered request ids and keys), and snapshots of that state."""

import sqlite3

from codec import REQUEST_ID_WINDOW, Member, Snapshot

SET_MEMBER = "INSERT OR REPLACE INTO members VALUES (?1, ?2, ?3, crc32(?1, ?2, ?3))"
PUT = "INSERT OR REPLACE INTO kv VALUES (?1, ?2, crc32(?1, ?2))"
REMEMBER = "INSERT INTO seen VALUES (?1, ?2, crc32(?1, ?2))"


class State:
    """The tables of the applied state. They are changed only in a transaction of the store."""

    def __init__(
        self, db: sqlite3.Connection, reader: sqlite3.Connection, dumper: sqlite3.Connection
    ) -> None:
        # Three connections: `reader` serves the event loop, and sees the last SQLite commit.
        # `dumper` reads a point-in-time state for a snapshot. `db` is used in the disk thread.
        self.db, self.reader, self.dumper = db, reader, dumper
        self.keys = int(db.execute("SELECT count(*) FROM kv").fetchone()[0])

    def read_members(self) -> dict[int, Member]:
        rows = self.db.execute("SELECT id, removed, url FROM members ORDER BY id")
        return {id_: Member(id_, bool(removed), url) for id_, removed, url in rows}

    def get(self, key: bytes) -> bytes | None:
        row = self.reader.execute("SELECT value FROM kv WHERE key = ?", (key,)).fetchone()
        return None if row is None else bytes(row[0])

    def has(self, key: bytes) -> bool:
        return self.db.execute("SELECT 1 FROM kv WHERE key = ?", (key,)).fetchone() is not None

    def begin_dump(self) -> None:
        """Pin the current state, so that the next `dump` returns it regardless of later writes."""
        self.dumper.execute("BEGIN")
        self.dumper.execute("SELECT count(*) FROM members").fetchone()

    def dump(self) -> bytes:
        """The applied state as the data of a snapshot."""
        try:
            rows = self.dumper.execute("SELECT id, removed, url FROM members ORDER BY id")
            members = [Member(id_, bool(removed), url) for id_, removed, url in rows]
            requests = self.dumper.execute("SELECT idx, request_id FROM seen ORDER BY idx")
            pairs = self.dumper.execute("SELECT key, value FROM kv ORDER BY key")
            return Snapshot(members, list(requests), list(pairs)).encode()
        finally:
            self.dumper.execute("COMMIT")

    def set_member(self, member: Member) -> None:
        self.db.execute(SET_MEMBER, member)

    def put(self, key: bytes, value: bytes) -> None:
        self.keys += not self.has(key)
        self.db.execute(PUT, (key, value))

    def delete(self, key: bytes) -> None:
        self.keys -= self.db.execute("DELETE FROM kv WHERE key = ?", (key,)).rowcount

    def forget(self, index: int) -> None:
        """Drop expired request ids. Which ids expire must depend only on the log, so that all nodes
        agree."""
        self.db.execute("DELETE FROM seen WHERE idx <= ?", (index - REQUEST_ID_WINDOW,))

    def seen_before(self, request_id: bytes, index: int) -> int | None:
        """Return the index at which this request id was applied. If the id is new, record it and
        return None."""
        if not request_id:
            return None
        self.forget(index)
        row = self.db.execute("SELECT idx FROM seen WHERE request_id = ?", (request_id,)).fetchone()
        if row is not None:
            return int(row[0])
        self.db.execute(REMEMBER, (request_id, index))
        return None

    def restore(self, data: bytes) -> None:
        snapshot = Snapshot.decode(data)
        for table in ("members", "seen", "kv"):
            self.db.execute(f"DELETE FROM {table}")
        self.db.executemany(SET_MEMBER, snapshot.members)
        self.db.executemany(REMEMBER, [(id_, index) for index, id_ in snapshot.requests])
        self.db.executemany(PUT, snapshot.pairs)
        self.keys = len(snapshot.pairs)
