"""One member of a Raft group that replicates a list of words. It does its own disk and network I/O.

    member.py ID=PORT [ID=PORT ...]     this member, then the initial members (omit them to join)

Messages and commands are UDP datagrams on 127.0.0.1. docs/src/loop.md explains the program.
"""

import os
import random
import select
import socket
import struct
import sys
import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import raftcore
from raftcore import ConfChangeKind, Entry, HardState, MemoryStorage, Snapshot, SnapshotStatus

TICK_SECONDS = 0.05
SNAPSHOT_EVERY = 100  # entries between snapshots; use many thousands in production
MAX_ID = 255
MAX_WORD_BYTES = 64
# Size limit for the word list and for the entries of a message. It decides which words are refused,
# so it must stay the same on all members for the life of the group.
MAX_PAYLOAD_BYTES = 4096
DATAGRAM_BYTES = 65507  # the most that UDP carries; a record of the file can hold as much
# An id travels in one byte. Half a datagram is kept for headers, ports and the membership.
if MAX_ID != 255 or not MAX_WORD_BYTES <= MAX_PAYLOAD_BYTES <= DATAGRAM_BYTES / 2 <= 65507 / 2:
    sys.exit("the limits do not fit the datagrams and the file")
# A snapshot holds the port of each member id, followed by the word list.
PORTS = struct.Struct(f"!{MAX_ID + 1}H")
USAGE = "error: try put WORD, list, learner ID=PORT, voter ID, remove ID, lead ID or status"


def parse_number(text: bytes, limit: int) -> int:
    if not text.isdigit() or not 0 < int(text) <= limit:
        raise ValueError(f"{text!r} is not a number from 1 to {limit}")
    return int(text)


def parse_peer(text: bytes) -> raftcore.Peer:
    id, port = text.split(b"=")
    return raftcore.Peer(parse_number(id, MAX_ID), parse_number(port, 65535).to_bytes(2))


# ---- The storage: a file of records. Each has a type letter, a two-byte length, and the data.


def save(path: Path, storage: MemoryStorage) -> None:
    """Atomically rewrites the member's file with the snapshot, the entries after it and the hard
    state."""
    snapshot, last = storage.snapshot(), storage.last_index()
    records = [(b"s", snapshot.encode())] if snapshot.index > 0 else []
    if last > snapshot.index:
        records += [(b"e", e.encode()) for e in storage.entries(snapshot.index + 1, last + 1)]
    records.append((b"h", storage.initial_state()[0].encode()))
    new = path.with_suffix(".log.new")
    with new.open("wb") as file:
        file.writelines(kind + len(data).to_bytes(2) + data for kind, data in records)
        file.flush()
        os.fsync(file.fileno())
    new.replace(path)
    folder = os.open(path.parent, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def load(path: Path, storage: MemoryStorage) -> None:
    with path.open("rb") as file, suppress(struct.error, raftcore.RaftError):
        while True:
            kind, size = struct.unpack("!cH", file.read(3))
            (data,) = struct.unpack(f"{size}s", file.read(size))
            if kind == b"s":
                storage.apply_snapshot(Snapshot.decode(data))
            elif kind == b"e":
                storage.append([Entry.decode(data)])
            elif kind == b"h":  # Every save ends with the hard state, so the file is whole.
                storage.set_hard_state(HardState.decode(data))
                return
            else:
                break
    sys.exit(f"{path} is damaged: replace this member")


# ---- The member.


class Member:
    # ANCHOR: start
    def __init__(self, me: raftcore.Peer, founders: list[raftcore.Peer]) -> None:
        # Bind the port first, so that a duplicate process for this member fails before it touches
        # the log file.
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", int.from_bytes(me.context)))
        self.path, self.storage = Path(f"member-{me.id}.log"), MemoryStorage()
        if self.path.exists():
            load(self.path, self.storage)
        self.restore(self.storage.snapshot())
        config = raftcore.Config(
            id=me.id, applied=self.applied, max_message_bytes=MAX_PAYLOAD_BYTES
        )
        self.node = raftcore.RawNode(config, self.storage)
        # Bootstrap only while the log is empty. A member that joins an existing group is given no
        # founders and never bootstraps.
        if founders and self.storage.last_index() == 0:
            self.node.bootstrap(founders)
        # ANCHOR_END: start
        # The number of the latest client command. Entries and reads carry this number, which shows
        # the command that they belong to. It starts at a random value, so that it does not collide
        # with the numbers of other members or of earlier runs of this process.
        self.request = random.getrandbits(63)
        self.client = 0  # the port from which the latest command came
        self.read_at: int | None = None  # the read index, if the latest command is a read

    # ANCHOR: snapshot
    def restore(self, snapshot: Snapshot) -> None:
        data = snapshot.data or bytes(PORTS.size)
        self.ports, self.words = list(PORTS.unpack_from(data)), data[PORTS.size :]
        self.members, self.members_changed = snapshot.conf_state, False
        self.applied = self.snapshot_index = snapshot.index

    def compact(self) -> None:
        # Take a new snapshot after a membership change, because a new member ignores a snapshot
        # that does not list it as a member.
        is_outdated = self.members_changed and self.snapshot_index > 0
        if is_outdated or self.applied >= self.snapshot_index + SNAPSHOT_EVERY:
            data = PORTS.pack(*self.ports) + self.words
            self.storage.create_snapshot(self.applied, data, self.members)
            self.storage.compact(self.applied)
            self.snapshot_index, self.members_changed = self.applied, False
        # ANCHOR_END: snapshot

    def send_datagram(self, port: int, data: bytes) -> bool:
        try:
            return port != 0 and self.socket.sendto(data, ("127.0.0.1", port)) > 0
        except OSError as error:
            print(f"dropped a datagram: {error}", file=sys.stderr)
            return False

    def answer(self, line: str) -> None:
        self.send_datagram(self.client, f"{line}\n".encode())

    def answer_status(self) -> None:
        leader = self.node.soft_state().leader or 0
        voters = " ".join(map(str, self.members.voters))
        learners = " ".join(map(str, self.members.learners))
        indexes = f"applied {self.applied} snapshot {self.snapshot_index}"
        self.answer(f"ok leader {leader} {indexes} voters [{voters}] learners [{learners}]")

    # ANCHOR: send
    def send(self, messages: Iterable[raftcore.Message]) -> None:
        for message in messages:
            data = bytes([0, self.node.id]) + message.encode()
            is_sent = message.to <= MAX_ID and self.send_datagram(self.ports[message.to], data)
            if not is_sent:
                self.node.report_unreachable(message.to)
            if message.kind == raftcore.MessageKind.SNAPSHOT:
                status = SnapshotStatus.FINISHED if is_sent else SnapshotStatus.FAILED
                self.node.report_snapshot(message.to, status)
        # ANCHOR_END: send

    # ANCHOR: apply
    def apply(self, entry: Entry) -> None:
        self.applied = entry.index
        change = entry.conf_change()
        if change is not None:  # a change of either form, even an empty one
            self.members = self.node.apply_conf_change(entry).conf_state
            self.members_changed = True
            if isinstance(change, raftcore.ConfChangeV2):  # It has no port or request.
                return
            if len(change.context) == 2 and change.node <= MAX_ID:
                self.ports[change.node] = int.from_bytes(change.context)
            if change.id == self.request:
                self.answer_status()
        elif entry.data:  # A new leader's first entry is empty.
            request, _, word = entry.data.partition(b" ")
            fits = len(self.words) + 1 + len(word) <= MAX_PAYLOAD_BYTES
            if fits:
                self.words += b" " + word
            if request == b"%d" % self.request:
                self.answer("ok" if fits else "error: the list is full")
        # ANCHOR_END: apply

    # ANCHOR: ready
    def handle_ready(self, ready: raftcore.Ready) -> None:
        # 1. Send the messages that need not wait for the disk.
        self.send(ready.messages)
        # 2. Write snapshot, entries and hard state, and sync. An exception ends the process.
        if ready.snapshot is not None or ready.entries or ready.hard_state is not None:
            self.storage.persist(ready)
            save(self.path, self.storage)
        # 3. Send the messages that had to wait for the disk write.
        self.send(ready.messages_after_sync)
        # 4. Apply the snapshot, then the committed entries.
        if ready.snapshot is not None:
            self.restore(ready.snapshot)
        for entry in ready.committed:
            self.apply(entry)
        # 5. Answer the pending read once its read index is applied.
        for read in ready.read_states:
            if read.context == b"%d" % self.request:
                self.read_at = read.index
        if self.read_at is not None and self.read_at <= self.applied:
            self.answer(f"ok{self.words.decode()}")
            self.read_at = None
        # 6. Advance.
        self.node.advance(ready)
        # ANCHOR_END: ready

    def propose_change(self, kind: ConfChangeKind, id: int, port: bytes = b"") -> None:
        self.node.propose_conf_change(raftcore.ConfChange(kind, id, context=port, id=self.request))

    def execute(self, command: bytes) -> None:
        leader = self.node.soft_state().leader
        match command.split():
            case [b"status"]:
                self.answer_status()
            case [b"list"] if leader is not None:
                self.node.read_index(b"%d" % self.request)
            case _ if leader != self.node.id:
                self.answer(f"error: the leader is {leader or 0}")
            case [b"put", word] if word.isalnum() and len(word) <= MAX_WORD_BYTES:
                self.node.propose(b"%d %s" % (self.request, word))
            case [b"learner", text]:
                peer = parse_peer(text)
                self.propose_change(ConfChangeKind.ADD_LEARNER, peer.id, peer.context)
            case [b"voter", id] if parse_number(id, MAX_ID) in self.members.learners:
                self.propose_change(ConfChangeKind.ADD_VOTER, int(id))
            case [b"remove", id]:
                self.propose_change(ConfChangeKind.REMOVE, parse_number(id, MAX_ID))
            case [b"lead", id] if parse_number(id, MAX_ID) in self.members.voters:
                self.node.transfer_leader(int(id))
                self.answer("ok")  # The transfer has only begun; `status` shows the result.
            case _:
                self.answer(USAGE)

    def on_command(self, command: bytes, port: int) -> None:
        self.request, self.client, self.read_at = self.request + 1, port, None
        try:
            self.execute(command)
        except ValueError:
            self.answer(USAGE)
        except (raftcore.ProposalDropped, raftcore.ConfChangeRefused) as error:
            self.answer(f"error: {error}")

    def on_message(self, sender: int, message: bytes, port: int) -> None:
        try:
            self.node.step(message)
            # Remember the sender's port: a joining member must reply before it has learned any
            # ports from its log.
            self.ports[sender] = port
        except (raftcore.DecodeError, raftcore.InvalidMessage, raftcore.ProposalDropped) as error:
            print(f"dropped a message: {error}", file=sys.stderr)

    # ANCHOR: run
    def run(self) -> None:
        next_tick = time.monotonic()
        while True:
            if time.monotonic() >= next_tick:
                next_tick = time.monotonic() + TICK_SECONDS
                self.node.tick()
            elif select.select([self.socket], [], [], max(0, next_tick - time.monotonic()))[0]:
                data, (_, port) = self.socket.recvfrom(DATAGRAM_BYTES)
                # A Raft datagram is a zero byte, the sender's id, and then the message.
                if len(data) > 2 and data[0] == 0:
                    self.on_message(data[1], data[2:], port)
                else:
                    self.on_command(data, port)
            while (ready := self.node.ready()) is not None:
                self.handle_ready(ready)
                self.compact()
        # ANCHOR_END: run


if __name__ == "__main__":
    try:
        me, *founders = (parse_peer(os.fsencode(word)) for word in sys.argv[1:])
    except ValueError:
        sys.exit("usage: member.py ID=PORT [ID=PORT ...]")
    with suppress(KeyboardInterrupt):
        Member(me, founders).run()
