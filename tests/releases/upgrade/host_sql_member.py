"""A member process with two SQLite databases, and the base class of the tests that start it.

usage: host_sql_member.py ID OPTIONS_AS_JSON

The member runs with either a released Python package or the current one, so it uses only the API
that both have. It prints the package's folder. Then it responds to each line, which is a call of a
method of `Member`, with the result. The process ends if one of its groups stops.
"""

import json
import os
import sqlite3
import sys
import threading
import time
import uuid
from ast import literal_eval
from contextlib import suppress
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from host_member import lead
from processes import PATIENCE_SECONDS, ClusterTest, free_addresses, wait_until

import raftcore
from raftcore.sqlite import Database

DEFAULT_RULES, SECOND_RULES = GROUPS = (1, 2)
"""The ids of the groups."""

SCHEMA = "CREATE TABLE note (id INTEGER PRIMARY KEY, name, value, position);"
CAUGHT = "-- caught"
"""Ends a statement whose error `apply` catches, and stores as a note."""

FOREIGN_KEYS_OFF = "PRAGMA foreign_keys = OFF"
TOKEN = "hex(randomblob(16))"

Row = tuple[Any, ...]


def note(name: str, value: str = "NULL") -> str:
    """Returns a statement that stores the value of an expression, and returns the new row."""
    return f"INSERT INTO note VALUES (NULL, '{name}', ({value}), :position) RETURNING *"


class Notes(Database):
    """A command is a list of statements. Its result has the rows of the last one."""

    migrations: tuple[str, ...] = (SCHEMA, "CREATE TABLE later (x)")
    applied = 0
    """The number of commands that this process has run."""

    def apply(self, statements: list[str], at: raftcore.At) -> list[Row]:
        self.applied += 1
        for statement in statements:
            try:
                rows = self.db.execute(statement, {"position": f"{at.term} {at.index}"}).fetchall()
            except sqlite3.Error as error:
                if not statement.endswith(CAUGHT):
                    raise
                caught = "INSERT INTO note (name, value) VALUES ('caught', ?) RETURNING *"
                rows = self.db.execute(caught, [str(error)]).fetchall()
        return rows


class RandomNotes(Notes):
    migrations = (f"PRAGMA raftcore_rules = 2; {SCHEMA}", *Notes.migrations[1:])


class Member:
    def __init__(self, id: int, groups: dict[int, raftcore.Group[Notes]]) -> None:
        self.id, self.groups = id, groups

    def answer(self, line: str) -> str:
        """Calls a method. An election can interrupt any of them, and each is safe to repeat."""
        method, arguments = literal_eval(line)

        def result() -> str | None:
            with suppress(raftcore.NotAccepted, raftcore.OutcomeUnknown):
                return repr(getattr(self, method)(*arguments))
            return None

        return wait_until(line, result)

    def propose(self, group: int, request: str, statements: list[str]) -> list[Row] | str:
        """Returns the command's result, or the reason for its rejection."""
        try:
            return self.groups[group].propose_once(request, statements)
        except raftcore.Rejected as rejection:
            return str(rejection)

    def select(self, group: int, query: str) -> list[Row]:
        return self.groups[group].read(lambda it: it.db.execute(query).fetchall())

    def applied(self, group: int) -> int:
        return self.groups[group].read(lambda it: it.applied)

    def verify(self, group: int) -> tuple[int, ...]:
        """Returns the members that differ. During an election, a member can be silent."""

        def verdict() -> raftcore.Verification | None:
            found = self.groups[group].verify()
            return found if found.differing or not found.silent else None

        return wait_until("the digests of all members", verdict).differing

    def lead(self) -> None:
        for group in self.groups.values():
            lead(group, self.id)

    def voters(self, group: int) -> list[int]:
        self.groups[group].barrier()
        return sorted(it.host for it in self.groups[group].status().members if it.is_voter)

    def call(self, group: int, method: str, *arguments: object) -> object:
        return getattr(self.groups[group], method)(*arguments)

    def keep_writing(self) -> None:
        """Writes to each group until the process ends. Appends each answer to the file `answers`,
        as the group, the note's name, and its row or None for a rejection."""

        def write(group: int) -> None:
            while True:
                name = uuid.uuid4().hex
                command = [note(name, TOKEN if group == SECOND_RULES else "NULL")]
                if group == DEFAULT_RULES and name < "8":
                    command.insert(0, FOREIGN_KEYS_OFF)
                with suppress(raftcore.NotAccepted, raftcore.OutcomeUnknown):
                    try:
                        [row] = self.groups[group].propose(command)
                    except raftcore.Rejected:
                        row = None
                    os.write(answers, f"{(group, name, row)!r}\n".encode())
                time.sleep(0.02)

        answers = os.open("answers", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
        for group in self.groups:
            threading.Thread(target=write, args=(group,), daemon=True).start()


def end_if_stopped(event: raftcore.HostEvent) -> None:
    if event.kind == "stopped":
        os._exit(1)


def serve(id: int, options: dict[str, Any]) -> None:
    options["members"] = {int(host): address for host, address in options["members"].items()}
    with (
        Notes(f"{id}-{DEFAULT_RULES}.sqlite") as notes,
        RandomNotes(f"{id}-{SECOND_RULES}.sqlite") as random_notes,
        raftcore.Host(
            f"data-{id}",
            id=id,
            timeout=PATIENCE_SECONDS,
            election_timeout=0.3,
            on_event=end_if_stopped,
            **options,
        ) as host,
    ):
        member = Member(id, host.groups({DEFAULT_RULES: notes, SECOND_RULES: random_notes}))
        print(Path(raftcore.__file__).parent.parent, flush=True)
        for line in sys.stdin:
            print(member.answer(line), flush=True)


class MembersTest(ClusterTest):
    """Runs hosts with the ids 1 to 4."""

    released: str
    """The folder of the released package."""

    def setUp(self) -> None:
        super().setUp()
        self.addresses = free_addresses((1, 2, 3, 4))
        self.founders: tuple[int, ...] = (1, 2, 3)
        self.options: dict[str, object] = {}

    def members(self) -> dict[int, str]:
        return {id: self.addresses[id] for id in self.founders}

    def start(self, *ids: int, is_released: bool = False) -> None:
        """Starts these hosts. Kills those first that are running."""
        self.cluster.kill(*(id for id in ids if id in self.cluster.running))
        env = {"PYTHONPATH": self.released if is_released else ""}
        for id in ids:
            options = {"members": self.members(), "listen": self.addresses[id], **self.options}
            self.cluster.start(id, sys.executable, __file__, id, json.dumps(options), env=env)
        for id in ids:
            package = self.cluster[id].read_line()
            self.assertEqual(package == self.released, is_released, f"host {id} has {package}")

    def delete_sqlite_files(self, id: int) -> None:
        self.cluster.kill(id)
        for file in self.cluster.folder.glob(f"{id}-*.sqlite*"):
            file.unlink()

    def ask(self, id: int, method: str, *arguments: object) -> Any:
        """Calls a method of `Member` on host `id`."""
        return literal_eval(self.cluster[id].ask(repr((method, arguments))))

    def propose(self, id: int, group: int, *statements: str) -> Any:
        return self.ask(id, "propose", group, uuid.uuid4().hex, list(statements))

    def has_new_rules(self, id: int, group: int) -> bool:
        """No call shows a group's format, so this tries a command that only format 3 rejects."""
        return isinstance(self.propose(id, group, "SELECT * FROM pragma_page_count"), str)

    def wait_for_new_rules(self, id: int) -> None:
        wait_until("format 3", lambda: all(self.has_new_rules(id, group) for group in GROUPS))

    def assert_no_member_differs(self, id: int) -> None:
        for group in GROUPS:
            self.assertEqual(self.ask(id, "verify", group), ())


if __name__ == "__main__":
    serve(int(sys.argv[1]), json.loads(sys.argv[2]))
