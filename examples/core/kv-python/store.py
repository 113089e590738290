"""Persistent storage: the log, Raft's hard state, and the applied state.

The log, the hard state and the applied state share one SQLite file. A single COMMIT with one sync
therefore makes a whole Ready durable. The tables of the applied state always match the stored
applied index exactly, so the file holds no separate snapshot.

Only one thread writes: see `Node.in_disk_thread`.
"""

import contextlib
import errno
import fcntl
import os
import sqlite3
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import raftcore
from integrity import Mark, check_rows, crc32
from state import State

SCHEMA = """
CREATE TABLE IF NOT EXISTS meta (name TEXT PRIMARY KEY, value,
  crc INTEGER, CHECK (crc = crc32(name, value))) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS log (idx INTEGER PRIMARY KEY, term INTEGER, kind INTEGER, data BLOB,
  crc INTEGER, CHECK (crc = crc32(idx, term, kind, data)));
CREATE TABLE IF NOT EXISTS members (id INTEGER PRIMARY KEY, removed INTEGER, url TEXT,
  crc INTEGER, CHECK (crc = crc32(id, removed, url)));
CREATE TABLE IF NOT EXISTS seen (request_id BLOB PRIMARY KEY, idx INTEGER,
  crc INTEGER, CHECK (crc = crc32(request_id, idx))) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS seen_by_index ON seen (idx);
CREATE TABLE IF NOT EXISTS kv (key BLOB PRIMARY KEY, value BLOB,
  crc INTEGER, CHECK (crc = crc32(key, value))) WITHOUT ROWID;
"""
SET = "INSERT OR REPLACE INTO meta VALUES (?1, ?2, crc32(?1, ?2))"
APPEND = "INSERT INTO log VALUES (?1, ?2, ?3, ?4, crc32(?1, ?2, ?3, ?4))"
# SQLite errors after which the same transaction may succeed later. A failed sync is not among them,
# because it leaves the disk contents unknown. Neither is file corruption, which is permanent.
TEMPORARY = {
    sqlite3.SQLITE_FULL,
    sqlite3.SQLITE_READONLY,
    sqlite3.SQLITE_BUSY,
    sqlite3.SQLITE_CANTOPEN,
    sqlite3.SQLITE_IOERR_WRITE,
    sqlite3.SQLITE_IOERR_TRUNCATE,
    sqlite3.SQLITE_IOERR_SHMSIZE,
}


class NotOurs(Exception):
    """Raised when this node must not use the given data directory."""


@dataclass(frozen=True, slots=True)
class StoredState:
    """The node's stored metadata. The log entries and the applied state are stored separately."""

    hard_state: raftcore.HardState
    applied: int
    compacted_index: int  # index of the entry just before the first one in the log
    compacted_term: int
    conf_state: raftcore.ConfState  # the membership as of the index `applied`
    joined: bool  # the node was started to join a cluster, and must never bootstrap one


def make_directory(path: str) -> None:
    """Create the directory if needed. Sync its parent, so that the new directory survives a power
    loss."""
    parent = os.path.dirname(path)
    if not os.path.isdir(parent):
        make_directory(parent)
    is_new = not os.path.isdir(path)
    if is_new:
        os.mkdir(path)
    try:
        file = os.open(parent, os.O_RDONLY)
        try:
            os.fsync(file)
        finally:
            os.close(file)
    except OSError:
        # A failed sync of the parent is tolerated if the directory already existed: this process
        # may not have permission to read the parent.
        if is_new:
            raise


class Store:
    """The persistent storage in one node's data directory, which it locks for exclusive use."""

    def __init__(self, directory: str, node: int, cluster_id: str, joins: bool) -> None:
        make_directory(os.path.abspath(directory))
        # The lock file stays locked until it is closed. It also holds the sync mark (the record of
        # the last database sync).
        self.lock = os.open(os.path.join(directory, "lock"), os.O_RDWR | os.O_CREAT, 0o666)
        try:
            fcntl.flock(self.lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            raise NotOurs("the data directory is in use by another process") from error
        self.mark = Mark.read(self.lock)
        path = os.path.join(directory, "kv.sqlite")
        self.db = sqlite3.connect(path, isolation_level=None, check_same_thread=False)
        self.db.create_function("crc32", -1, crc32, deterministic=True)
        self.db.execute("PRAGMA journal_mode = WAL")
        self.db.execute("PRAGMA synchronous = FULL")
        self.relaxed = False
        self.db.executescript(SCHEMA)
        check_rows(self.db)
        if not self.has_marked_state():
            raise OSError("the database is damaged: synced data is missing")
        self.reader = sqlite3.connect(path, isolation_level=None)
        self.dumper = sqlite3.connect(path, isolation_level=None, check_same_thread=False)
        self.state = State(self.db, self.reader, self.dumper)
        if self.get("node", 0) == 0:
            self.create(node, cluster_id, joins)
        self.belongs_to(node, cluster_id)

    def has_marked_state(self) -> bool:
        """Whether the database still holds all data that was synced. After each sync, the term,
        vote and last entry are noted in a separate file, the sync mark. A database that is behind
        this mark has lost data."""
        hard, mark = raftcore.HardState.decode(self.get("hard_state", b"")), self.mark
        has_vote = hard.term == mark.term and mark.vote in (0, hard.vote)
        row = self.db.execute("SELECT term FROM log WHERE idx = ?", (mark.last_index,)).fetchone()
        has_entry = mark.last_index <= self.get("cut", 0) or row == (mark.last_term,)
        return (hard.term > mark.term or has_vote) and has_entry

    def create(self, node: int, cluster_id: str, joins: bool) -> None:
        """Store the node and cluster ids in one transaction, so a crash leaves all or nothing."""
        with self.transaction():
            self.set("node", node)
            self.set("cluster", cluster_id)
            self.set("joined", joins)

    def belongs_to(self, node: int, cluster_id: str) -> None:
        owner, cluster = self.get("node", 0), self.get("cluster", "")
        if owner != node:
            raise NotOurs(f"the data directory belongs to node {owner}, this is node {node}")
        if cluster != cluster_id:
            raise NotOurs(
                f"the data directory belongs to cluster '{cluster}', this is cluster '{cluster_id}'"
            )

    def close(self) -> None:
        self.reader.close()
        self.dumper.close()
        self.db.close()
        os.close(self.lock)

    # Reading.

    def get(self, name: str, default: Any) -> Any:
        row = self.db.execute("SELECT value FROM meta WHERE name = ?", (name,)).fetchone()
        return default if row is None else row[0]

    def read_state(self) -> StoredState:
        found = StoredState(
            hard_state=raftcore.HardState.decode(self.get("hard_state", b"")),
            applied=self.get("applied", 0),
            compacted_index=self.get("cut", 0),
            compacted_term=self.get("cut_term", 0),
            conf_state=raftcore.ConfState.decode(self.get("conf_state", b"")),
            joined=bool(self.get("joined", False)),
        )
        if not found.compacted_index <= found.applied <= found.hard_state.commit:
            why = "compacted, applied and commit index in the database are out of order"
            raise sqlite3.DatabaseError(why)
        return found

    def read_log(self, state: StoredState) -> list[raftcore.Entry]:
        entries = []
        last, last_term = state.compacted_index, state.compacted_term
        for index, term, kind, data in self.db.execute(
            "SELECT idx, term, kind, data FROM log ORDER BY idx"
        ):
            if index != last + 1 or term < last_term:
                why = "the log in the database has a gap or a decreasing term"
                raise sqlite3.DatabaseError(why)
            entries.append(raftcore.Entry(term, index, data, raftcore.EntryKind(kind)))
            last, last_term = index, term
        if last < state.hard_state.commit:
            raise sqlite3.DatabaseError("the log in the database ends before the commit index")
        return entries

    # Writing.

    @contextlib.contextmanager
    def transaction(self, sync: bool = True) -> Iterator[None]:
        """Run one transaction. If `sync` is false, it becomes durable only when a later transaction
        is synced."""
        if self.relaxed == sync:
            self.db.execute(f"PRAGMA synchronous = {'FULL' if sync else 'NORMAL'}")
            self.relaxed = not sync
        self.db.execute("BEGIN IMMEDIATE")
        keys, mark = self.state.keys, self.mark
        try:
            yield
            self.db.execute("COMMIT")
        except BaseException:
            if self.db.in_transaction:
                self.db.execute("ROLLBACK")
            self.state.keys, self.mark = keys, mark
            raise
        if sync:
            # Update the sync mark, a file that records the last synced entry. Ignore a failed
            # write: an outdated mark is still valid.
            with contextlib.suppress(OSError):
                self.mark.write(self.lock)

    def append(self, rows: Sequence[tuple[int, int, int, bytes]]) -> None:
        """Append entries, given as (index, term, kind, data)."""
        self.db.executemany(APPEND, rows)
        self.mark = self.mark._replace(last_index=rows[-1][0], last_term=rows[-1][1])

    def truncate(self, from_index: int) -> None:
        # The sync mark is a file that records the index and term of the last synced entry. It must
        # not refer to a deleted entry, so reset both fields before deleting.
        if from_index <= self.mark.last_index:
            self.mark = self.mark._replace(last_index=0, last_term=0)
            self.mark.write(self.lock)
            os.fdatasync(self.lock)
        self.db.execute("DELETE FROM log WHERE idx >= ?", (from_index,))

    def set(self, name: str, value: int | str | bytes) -> None:
        self.db.execute(SET, (name, value))

    def set_hard_state(self, hard_state: raftcore.HardState) -> None:
        self.set("hard_state", hard_state.encode())
        self.mark = self.mark._replace(term=hard_state.term, vote=hard_state.vote or 0)

    def set_applied(self, index: int) -> None:
        self.set("applied", index)
        self.state.forget(index)

    def set_conf_state(self, conf_state: raftcore.ConfState) -> None:
        self.set("conf_state", conf_state.encode())

    def cut_log(self, index: int, term: int) -> None:
        """Drop the log entries up to `index`, unless a snapshot has already replaced them."""
        with self.transaction():
            if index > self.get("cut", 0):
                self.compact(index, term)

    def compact(self, index: int, term: int) -> None:
        self.db.execute("DELETE FROM log WHERE idx <= ?", (index,))
        self.set("cut", index)
        self.set("cut_term", term)
        if index > self.mark.last_index:  # a snapshot moved the end of the log forward to `index`
            self.mark = self.mark._replace(last_index=index, last_term=term)


def is_temporary(error: sqlite3.Error | OSError) -> bool:
    """Whether a transaction that failed with this error may succeed if it is retried later."""
    if isinstance(error, OSError):
        return error.errno in (errno.ENOSPC, errno.EDQUOT)
    code = getattr(error, "sqlite_errorcode", sqlite3.SQLITE_ERROR)
    return code in TEMPORARY or code & 0xFF in TEMPORARY
