"""Detects corrupted data on the disk.

SQLite detects damage to its own structure, but not to the data in it. So each row has a CRC over
its other columns, as a constraint: `PRAGMA integrity_check` reads them all at the start.

SQLite treats the first invalid frame of its write-ahead log as the end of that log. After a power
loss that is right: the later frames were never synced. But a flipped bit drops synced transactions
in the same way. So a separate file, the sync mark, records what the database must contain.
"""

import os
import sqlite3
import struct
import zlib
from typing import NamedTuple

MARK_FORMAT = ">QQQQ"


def crc32(*columns: int | str | bytes) -> int:
    """The SQL function crc32: an integer as eight bytes, anything else as its length and bytes."""
    crc = 0
    for column in columns:
        if isinstance(column, int):
            crc = zlib.crc32(struct.pack(">Q", column & (1 << 64) - 1), crc)
        else:
            data = column.encode() if isinstance(column, str) else column
            crc = zlib.crc32(data, zlib.crc32(struct.pack(">Q", len(data)), crc))
    return crc


def check_rows(db: sqlite3.Connection) -> None:
    """Check the CRC of every row. Later writes need no check, so checking is then turned off."""
    (verdict,) = db.execute("PRAGMA integrity_check(1)").fetchone()
    if verdict != "ok":
        raise sqlite3.DatabaseError(f"the database is damaged: {verdict}")
    db.execute("PRAGMA ignore_check_constraints = ON")


class Mark(NamedTuple):
    """The sync mark: what the last sync made durable, in a file beside the database.

    It is written after the sync and not synced itself: after a power loss it may be older than the
    database, but not newer.
    """

    term: int = 0
    vote: int = 0
    last_index: int = 0  # of the last log entry; 0: unknown
    last_term: int = 0

    @classmethod
    def read(cls, file: int) -> "Mark":
        size = struct.calcsize(MARK_FORMAT)
        data = os.pread(file, size + 4, 0)
        if data[size:] != struct.pack(">I", zlib.crc32(data[:size])):
            return cls()  # older releases have none
        return cls(*struct.unpack(MARK_FORMAT, data[:size]))

    def write(self, file: int) -> None:
        data = struct.pack(MARK_FORMAT, *self)
        os.pwrite(file, data + struct.pack(">I", zlib.crc32(data)), 0)
