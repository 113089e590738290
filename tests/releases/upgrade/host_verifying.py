"""Checks that healthy members are never accused, also beside those of a release. Their groups have
an SQLite database, plain values, and frozen digests.

usage: host_verifying.py FOLDER_OF_THE_RELEASED_PACKAGE

Every member writes all the time, and takes many snapshots. The members check twice a second.
Members are upgraded, killed, added and removed. After each step, every member calls `verify`, and
must find nobody differing and nobody silent. No member may ever warn of a difference.
"""

import json
import re
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any, BinaryIO

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import PATIENCE_SECONDS, Cluster, free_addresses

import raftcore
from raftcore.sqlite import Database

FOUNDERS = (1, 2, 3)


class Notes(Database):
    # The rows make a digest last for several writes.
    migrations = (
        """
        PRAGMA raftcore_rules = 2;
        CREATE TABLE notes (id INTEGER PRIMARY KEY, text, number, data);
        CREATE VIRTUAL TABLE words USING fts5(text);
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000)
        INSERT INTO notes SELECT i, 'é' || i, i / 7.0, zeroblob(i % 9) FROM n;
        """,
    )

    def apply(self, text: str, at: raftcore.At) -> None:
        self.db.execute("INSERT INTO notes (text, data) VALUES (?, randomblob(4))", (text,))
        self.db.execute("INSERT INTO words VALUES (?)", (text,))


class Records(raftcore.StateMachine):
    def __init__(self) -> None:
        self.records: dict[int, object] = {}

    def apply(self, text: str, at: raftcore.At) -> None:
        self.records[at.index % 50] = {"é": (text, at.time, None), "tags": {at.index, b"'\xff"}}

    def save(self) -> dict[int, object]:
        return self.records

    def restore(self, records: dict[int, object]) -> None:
        self.records = records


class Copied(Records):
    def freeze_digest(self) -> Callable[[BinaryIO], object]:
        copy = Records()
        copy.restore(dict(self.records))
        return copy.save_to


class Uncopied(Records):
    def freeze_digest(self) -> Callable[[BinaryIO], object]:
        return self.save_to


class Wrapped(Copied):
    def freeze_digest(self) -> Callable[[BinaryIO], object]:
        return partial(super().freeze_digest())


class Streamed(Copied):
    """The copy's bytes are this class's digest."""

    def apply(self, text: str, at: raftcore.At) -> None:
        self.records[at.index % 50] = text

    def save_to(self, file: BinaryIO) -> None:
        super().save_to(file)

    def restore_from(self, file: BinaryIO) -> None:
        super().restore_from(file)


class Latest(raftcore.StateMachine):
    text = ""

    def apply(self, text: str, at: raftcore.At) -> None:
        self.text = text

    def save_to(self, file: BinaryIO) -> None:
        self.freeze_digest()(file)

    def restore_from(self, file: BinaryIO) -> None:
        self.text = json.load(file)

    def freeze_digest(self) -> Callable[[BinaryIO], object]:
        copy = json.dumps(self.text).encode()
        return lambda file: file.write(copy)


def write(groups: list[raftcore.Group[Any]]) -> None:
    for number in count():
        for group in groups:
            with suppress(raftcore.RaftError):
                group.propose(f"note {number}")
        time.sleep(0.02)


def serve(id: int, addresses: list[str]) -> None:
    """Runs a member, which answers `ready`, `verify`, `add ID` and `remove ID`."""
    everybody = dict(enumerate(addresses, 1))
    members = {founder: everybody[founder] for founder in FOUNDERS}
    with (
        Notes(f"{id}.sqlite") as notes,
        raftcore.Host(
            f"data-{id}",
            id=id,
            members=members,
            listen=everybody[id],
            snapshot_entries=100,
            # During an election, a caller may find a member silent.
            balance_leaders=False,
            timeout=PATIENCE_SECONDS,
            verify_interval=0.01,
        ) as host,
    ):
        machines = (notes, Records(), Latest(), Copied(), Uncopied(), Wrapped(), Streamed())
        groups = [host.group(machine, id=number) for number, machine in enumerate(machines, 1)]
        threading.Thread(target=write, args=(groups,), daemon=True).start()
        for line in sys.stdin:
            match line.split():
                case ["ready"]:
                    for group in groups:
                        group.barrier()
                    print(Path(raftcore.__file__).parent.parent, flush=True)
                case ["verify"]:
                    found = [group.verify() for group in groups]
                    print(*{f"{it.differing} {it.silent}" for it in found}, flush=True)
                case ["add", other]:
                    for group in groups:
                        group.add_member(int(other), everybody[int(other)])
                        group.wait_until_voter(int(other))
                    print("added", flush=True)
                case ["remove", other]:
                    for group in groups:
                        group.remove_member(int(other))
                    print("removed", flush=True)


class Group:
    def __init__(self, cluster: Cluster, released: str) -> None:
        self.cluster, self.released = cluster, released
        self.addresses = free_addresses((*FOUNDERS, 4)).values()
        self.is_released: dict[int, bool] = {}

    def start(self, id: int, *, is_released: bool) -> None:
        command = (sys.executable, Path(__file__).resolve(), "--member", id, *self.addresses)
        env = {"PYTHONPATH": self.released if is_released else ""}
        self.cluster.start(id, *command, env=env)
        self.is_released[id] = is_released

    def check(self, step: str) -> None:
        for id, member in self.cluster.running.items():
            if (member.ask("ready") == self.released) != self.is_released[id]:
                sys.exit(f"member {id} imported the wrong version of the package")
        for id, member in self.cluster.running.items():
            if (found := member.ask("verify")) != "() ()":
                sys.exit(f"after {step}, member {id} finds these differing and silent: {found}")
        print(f"all members are equal after {step}", flush=True)


def main(released: str) -> None:
    with Cluster() as cluster:
        group = Group(cluster, released)
        for id in FOUNDERS:
            group.start(id, is_released=True)
        group.check("the start")
        for id in (1, 2):
            cluster.stop(id)
            group.start(id, is_released=False)
            group.check(f"the upgrade of {id}")
        for id in FOUNDERS:
            cluster.kill(id)
            group.start(id, is_released=False)
            group.check(f"the kill of {id}")
        group.start(4, is_released=False)
        cluster[1].ask("add 4")
        group.check("adding 4")
        cluster[4].ask("remove 1")
        cluster.stop(1)
        group.check("removing 1")
        # A member warns of a `freeze_digest` that it cannot use.
        unused = r".*(Uncopied|Wrapped)\.freeze_digest is.*\n"
        if "states differ" in (log := re.sub(unused, "", cluster.log())) or "digest" in log:
            sys.exit(f"a healthy member has warned:\n{log}")


if __name__ == "__main__":
    if sys.argv[1] == "--member":
        serve(int(sys.argv[2]), sys.argv[3:])
    else:
        main(str(Path(sys.argv[1]).resolve()))
