"""Records which scripts and which SQLite have written a database, and notices a change of either.

The record is in `raft_mark`, the only table outside the digest, and snapshots carry it. It uses
only the ids of rows, because release 0.1.9 takes any value in the other column for a mark. The ids
0 and 1 are the connection's. An id below 2**40 is a version of SQLite. Any other has a migration's
number in its upper bits, and below them the hash of a text that is accepted for that migration.
"""

import hashlib
import sqlite3
from collections.abc import Mapping

from ..state_machine import log_warning
from .connection import GuardedConnection

_HASH_BITS = 40


def check(db: GuardedConnection, scripts: Mapping[int, str]) -> set[int]:
    """Raise ValueError for an edited script, and warn of another SQLite. Return the scripts' part
    of the record, which a replacement of the file must keep."""
    accepted: dict[int, set[int]] = {}
    for id in _read(db):
        accepted.setdefault(id >> _HASH_BITS, set()).add(id)
    versions = accepted.pop(0, set())
    for number, script in scripts.items():
        ids = accepted.get(number)
        if ids and of_script(number, script) not in ids and of_words(number, script) not in ids:
            raise ValueError(
                f"migration {number} was changed after it ran in {db._path} or its snapshot, so "
                "members could diverge: restore its exact text, with its white space, from version "
                "control, and append a migration for the change. If the script is generated, take "
                "the text that the previous build generates. If only this member has run another "
                'text, follow "Replace a lost disk" in the guide (docs/src/host-members.md). Only '
                "if the group has no data to keep, delete that file and the host's folder instead"
            )
    for version in versions - {_of_sqlite()}:
        log_warning(
            f"{db._path} was written by SQLite {version // 10**6}.{version // 1000 % 1000}."
            f"{version % 1000}, and this is {sqlite3.sqlite_version}, so an index over an "
            'expression can miss rows. Follow "Upgrade SQLite" in the guide '
            "(docs/src/host-sqlite-operating.md): when all members have the same SQLite, let the "
            "group run REINDEX before writes resume. Never reindex one member's file"
        )
    return {id for ids in accepted.values() for id in ids}


def store(db: GuardedConnection, scripts: set[int]) -> None:
    """Commit the scripts' ids and this SQLite's version, unless the file has them. Call this at the
    start of a transaction, whose mark then stays valid."""
    record = scripts | {_of_sqlite()}
    if record == _read(db):
        return
    with db._change(0):
        db._query("DELETE FROM raft_mark WHERE id > 1")
        for id in record:
            add(db, id)
    db._commit(db._query("SELECT max(bytes) FROM raft_mark")[0][0])


def add(db: GuardedConnection, id: int) -> None:
    """Add an id as a part of the running change."""
    db._query("REPLACE INTO raft_mark VALUES (?, NULL)", id)


def of_script(number: int, script: str) -> int:
    """The id that accepts exactly this text."""
    return _id(number, f"text {script}")


def of_words(number: int, script: str) -> int:
    """The id that accepts this text with any white space."""
    return _id(number, f"words {' '.join(script.split())}")


def _id(number: int, text: str) -> int:
    digest = hashlib.sha256(text.encode(errors="surrogatepass")).digest()
    return number << _HASH_BITS | int.from_bytes(digest[: _HASH_BITS // 8])


def _of_sqlite() -> int:
    major, minor, patch = sqlite3.sqlite_version_info
    return major * 10**6 + minor * 1000 + patch


def _read(db: GuardedConnection) -> set[int]:
    return {id for (id,) in db._query("SELECT id FROM raft_mark WHERE id > 1")}
