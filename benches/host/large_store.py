"""Starts, writes to and inspects the members of examples/host/store-rocksdb, for large_state.py."""

import io
import random
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from members import MemberError
from processes import PATIENCE_SECONDS, Cluster, Process

DESCRIPTOR_LIMIT = 1024
VALUE_BYTES = 100_000
FIRST, JOINER, RESTORED = 1, 4, 5
OTHER_FOUNDERS = (2, 3)
BACKUP = "store.backup"
# Words of the events about snapshots, which the store writes to standard error.
WHOLE, STUB, TRANSFER = ": made, ", ": made as a stub, ", ": received, "
# The store's commands and answers are lines, and `Process` strips the answers.
WITHOUT_SPACES = bytes(ord("_") if chr(byte).isspace() else byte for byte in range(256))


class Build(NamedTuple):
    prefix: Path
    """Where the library and the tool are installed."""
    store: Path


def value_of(write: int) -> str:
    """Returns the random value of the write with this number, one character for each byte."""
    return random.Random(write).randbytes(VALUE_BYTES).translate(WITHOUT_SPACES).decode("latin-1")


def use_latin_1(member: Process) -> None:
    """Lets the pipes of a member carry the values."""
    for pipe in (member.stdin, member.stdout):
        assert isinstance(pipe, io.TextIOWrapper)
        pipe.reconfigure(encoding="latin-1")


def address_of(id: int) -> str:
    return f"127.0.0.1:{7100 + id}"


class Store:
    """The members of one store. Write number N goes to key N modulo `keys`, so the state grows
    until it has that many values, and is then overwritten."""

    def __init__(
        self, cluster: Cluster, build: Build, keys: int, *, is_on_demand: bool = False
    ) -> None:
        self.cluster, self.build, self.keys = cluster, build, keys
        self.flags = ["--snapshots-on-demand"] if is_on_demand else []
        self.acknowledged = 0

    def folder(self, id: int) -> Path:
        return self.cluster.folder / f"store-{id}"

    def start(self, id: int) -> Process:
        command = ["prlimit", f"--nofile={DESCRIPTOR_LIMIT}", self.build.store, id, *self.flags]
        # The caller's LD_LIBRARY_PATH could name another build, as it does for Go's tests.
        env = {"LD_LIBRARY_PATH": str(self.build.prefix / "lib")}
        member = self.cluster.start(id, *command, env=env)
        use_latin_1(member)
        return member

    def start_tool(self, command: str, id: int, *arguments: object) -> Process:
        """Starts a command of the tool `raftcore` on a member's folder."""
        tool = self.build.prefix / "bin/raftcore"
        host = self.folder(id) / "log"
        return self.cluster.start("tool", tool, *command.split(), host, *arguments)

    def remove_other_founders(self) -> None:
        """Leaves the first member alone in the group. The example always has three founders."""
        for id in OTHER_FOUNDERS:
            self.start(id)
        for id in (FIRST, *OTHER_FOUNDERS):
            self.wait_until_open(id)
        for id in OTHER_FOUNDERS:
            if self.start_tool("members remove", FIRST, id, "--yes").wait(PATIENCE_SECONDS):
                raise MemberError(f"founder {id} could not be removed")
        self.cluster.kill(*OTHER_FOUNDERS)

    def start_adding_joiner(self, *flags: str) -> Process:
        """Returns the tool's process, which exits when the new member has its role."""
        return self.start_tool("members add", FIRST, JOINER, address_of(JOINER), "--wait", *flags)

    def start_awaiting_joiner(self) -> Process:
        """Returns the tool's process, which exits when the new member has caught up."""
        return self.start_tool("ready", JOINER, "--wait", "--timeout", 600)

    def start_backup(self) -> Process:
        return self.start_tool("backup", FIRST, "--to", BACKUP)

    def start_restore(self) -> Process:
        """Starts to restore the backup, as the only member of a new cluster."""
        member = ["--id", RESTORED, "--member", f"{RESTORED}={address_of(RESTORED)}"]
        return self.start_tool("restore", RESTORED, "--from", BACKUP, *member, "--yes")

    def wait_until_open(self, id: int) -> None:
        """Waits until a member has applied all committed writes, and answers a read."""
        if "no such key" not in (answer := self.cluster[id].call("get absent")):
            raise MemberError(f"member {id} does not answer a read: {answer}")

    def key_of(self, write: int) -> str:
        return f"{write % self.keys:08}"

    def next_command(self) -> str:
        return f"put {self.key_of(self.acknowledged)} {value_of(self.acknowledged)}"

    def write(self, command: str) -> None:
        """Sends the result of `next_command` to the first member, and waits for the answer."""
        if (answer := self.cluster[FIRST].ask(command)) != "ok":
            raise MemberError(f"write {self.acknowledged} failed: {answer}")
        self.acknowledged += 1

    def latest_writes(self) -> range:
        """The numbers of the acknowledged writes that no later one has overwritten."""
        return range(self.acknowledged)[-self.keys :]

    def check(self, write: int) -> None:
        """Fails unless each running member has the value of this write."""
        ids = (FIRST, JOINER, RESTORED)
        members = {id: self.cluster[id] for id in ids if id in self.cluster.running}
        for member in members.values():
            member.tell(f"get {self.key_of(write)}")
        value = value_of(write)
        for id, member in members.items():
            if (answer := member.read_line()) != value:
                raise MemberError(f"member {id} lacks write {write}, and answers {answer[:200]!a}")

    def count(self, id: int, event: str) -> int:
        """How often a member has reported an event, in all of its starts."""
        return self.cluster.log(id).count(event)

    def stubs_in_a_row(self) -> int:
        """How many stubs the first member has stored since its last whole snapshot."""
        return self.cluster.log(FIRST).rpartition(WHOLE)[2].count(STUB)

    def snapshots(self) -> dict[int, Path]:
        """The first member's snapshot files, by number. A snapshot has its file from its start, and
        the older file is deleted once it is stored."""
        return {int(file.stem): file for file in (self.folder(FIRST) / "log").glob("*.snapshot")}

    def bytes_of_snapshot_after(self, older: int) -> int:
        """How much the first member has written of a later snapshot than `older`."""
        for number, file in self.snapshots().items():
            if number > older:
                with suppress(FileNotFoundError):
                    return file.stat().st_size
        return 0
