"""A process that runs Raft members built on the core and the durable log. core_upgrade.py drives
it, and acts as the members' network and clock.

The process runs with either a released Python package or the current one, so it uses only the API
that both have. It first prints the package's folder. Each input line is then a JSON command: a
member id, a method of `Member` and its arguments. The member handles all resulting Readies, and
responds with a `Report`.
"""

import json
import logging
import sys
from pathlib import Path
from typing import Any, TypedDict

import raftcore


class Report(TypedDict):
    leads: bool
    voters: list[int]
    items: list[str]
    changes: list[str]
    """The data of the membership changes in the stored log, in hex."""
    sent: list[tuple[int, str]]
    """The messages sent since the last report, each as its receiver's id and its bytes in hex."""
    errors: list[str]
    """The errors that the library has logged since the last report."""


class Errors(logging.Handler):
    def __init__(self) -> None:
        super().__init__(logging.ERROR)
        self.lines: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        self.lines.append(record.getMessage())


class Member:
    """A member whose state is a list of items. At startup it reads the snapshot and replays the
    log."""

    def __init__(self, id: int, folder: str, voters: list[int], keeps_state: bool) -> None:
        """With `keeps_state`, the member saves its state and membership when it stops, and does not
        replay the log at restart."""
        first: dict[str, Any] = {"voters": voters} if voters else {}
        self.storage = raftcore.DurableStorage(folder, reserve_bytes=0, **first)
        self.checkpoint = Path(f"{folder}.json") if keeps_state else None
        self.items: list[str] = []
        self.applied, self.members = 0, self.storage.initial_state()[1]
        if self.checkpoint and self.checkpoint.exists():
            self.applied, self.items = json.loads(self.checkpoint.read_text())
        else:
            self.restore(self.storage.snapshot())
        config = raftcore.Config(id=id, seed=id, applied=self.applied)
        self.node = raftcore.RawNode(config, self.storage)

    def stop(self) -> None:
        if self.checkpoint:
            self.storage.set_conf_state(self.members, self.applied)
            self.checkpoint.write_text(json.dumps([self.applied, self.items]))
        self.node.close()
        self.storage.close()

    def tick(self) -> None:
        self.node.tick()

    def step(self, message: str) -> None:
        self.node.step(bytes.fromhex(message))

    def write(self, item: str) -> None:
        self.node.propose(item.encode())

    def change(self, kind: str, id: int) -> None:
        self.node.propose_conf_change(
            raftcore.ConfChange(getattr(raftcore.ConfChangeKind, kind), id)
        )

    def transfer(self, to: int) -> None:
        self.node.transfer_leader(to)

    def snapshot(self) -> None:
        self.storage.create_snapshot(self.applied, json.dumps(self.items).encode(), self.members)

    def compact(self) -> None:
        self.snapshot()
        self.storage.compact(self.applied)

    def restore(self, snapshot: raftcore.Snapshot | None) -> None:
        if snapshot is not None and snapshot.index:
            self.items = json.loads(bytes(snapshot.data))
            self.applied, self.members = snapshot.index, snapshot.conf_state

    def work(self) -> list[raftcore.Message]:
        sent: list[raftcore.Message] = []
        while (ready := self.node.ready()) is not None:
            self.storage.persist(ready)
            sent += [*ready.messages, *ready.messages_after_sync]
            self.restore(ready.snapshot)
            for entry in ready.committed:
                if entry.kind != raftcore.EntryKind.NORMAL:
                    self.members = self.node.apply_conf_change(entry).conf_state
                elif entry.data:
                    self.items.append(bytes(entry.data).decode())
                self.applied = entry.index
            self.node.advance(ready)
        return sent

    def report(self, errors: list[str]) -> Report:
        sent, status = self.work(), self.node.status()
        first, last = self.storage.first_index(), self.storage.last_index()
        log = self.storage.entries(first, last + 1) if first <= last else ()
        return Report(
            leads=status.role == raftcore.Role.LEADER,
            voters=sorted(status.conf_state.voters),
            items=self.items,
            changes=[bytes(it.data).hex() for it in log if it.kind != raftcore.EntryKind.NORMAL],
            sent=[(message.to, bytes(message).hex()) for message in sent],
            errors=errors,
        )


def serve() -> None:
    errors = Errors()
    logging.getLogger("raftcore").addHandler(errors)
    members: dict[int, Member] = {}
    print(Path(raftcore.__file__).parent.parent, flush=True)
    for line in sys.stdin:
        id, order, *arguments = json.loads(line)
        if order == "start":
            members[id] = Member(id, *arguments)
        else:
            getattr(members[id], order)(*arguments)
        report = None if order == "stop" else members[id].report(errors.lines)
        print(json.dumps(report), flush=True)
        errors.lines.clear()


if __name__ == "__main__":
    serve()
