"""Detects corrupted data on the disk.

SQLite detects damage to its own structure, but not to the stored values. Each row therefore has a
CRC over its other columns, declared as a constraint. At startup, `PRAGMA integrity_check` verifies
every row's CRC.

SQLite treats the first invalid frame of its write-ahead log as the end of that log. This is correct
after a power loss, because the later frames were never synced. But after a flipped bit, SQLite
would silently drop synced transactions. A separate file, the sync mark, therefore records what the
database must contain.
"""

import os
import sqlite3
import struct
import zlib
from typing import NamedTuple

MARK_FORMAT = ">QQQQ"


def crc32(*columns: int | str | bytes) -> int:
    """Implements the SQL function crc32. An integer column is hashed as eight bytes, and any other
    column as its length followed by its bytes."""
    crc = 0
    for column in columns:
        if isinstance(column, int):
            crc = zlib.crc32(struct.pack(">Q", column & (1 << 64) - 1), crc)
        else:
            data = column.encode() if isinstance(column, str) else column
            crc = zlib.crc32(data, zlib.crc32(struct.pack(">Q", len(data)), crc))
    return crc


def check_rows(db: sqlite3.Connection) -> None:
    """Verify the CRC of every stored row, once at startup. Each table declares its CRC as a CHECK
    constraint, so SQLite's integrity check verifies it. Then turn the constraints off. Every write
    computes a fresh CRC, so checking it would only repeat that work."""
    (verdict,) = db.execute("PRAGMA integrity_check(1)").fetchone()
    if verdict != "ok":
        raise sqlite3.DatabaseError(f"the database is damaged: {verdict}")
    db.execute("PRAGMA ignore_check_constraints = ON")


class Mark(NamedTuple):
    """The sync mark: a file beside the database that records the term, vote and last entry as of
    the last database sync.

    The sync mark file is written after each database sync, but is not synced itself. After a power
    loss it may therefore be older than the database, but never newer.
    """

    term: int = 0
    vote: int = 0
    last_index: int = 0  # index of the last log entry; 0 if unknown
    last_term: int = 0

    @classmethod
    def read(cls, file: int) -> Mark:
        size = struct.calcsize(MARK_FORMAT)
        data = os.pread(file, size + 4, 0)
        if data[size:] != struct.pack(">I", zlib.crc32(data[:size])):
            return cls()  # the file is damaged or empty (older releases did not write it)
        return cls(*struct.unpack(MARK_FORMAT, data[:size]))

    def write(self, file: int) -> None:
        data = struct.pack(MARK_FORMAT, *self)
        os.pwrite(file, data + struct.pack(">I", zlib.crc32(data)), 0)
