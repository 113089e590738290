"""One member of a group that replicates a list of words, with its own log file and network.

    member.py ID=ADDRESS [ID=ADDRESS ...]     this member, then the founders; none to join

It answers each line of standard input with one line. docs/src/loop.md explains the program.
"""

import os
import random
import socket
import sys
import time
import zlib
from collections.abc import Iterable
from contextlib import suppress
from ipaddress import IPv4Address
from pathlib import Path
from queue import Empty, Queue
from threading import Semaphore, Thread
from typing import BinaryIO

import raftcore
from raftcore import ConfChangeKind, Entry, HardState, Message, Snapshot, SnapshotStatus

TICK_SECONDS = 0.05
SEND_TIMEOUT_SECONDS = 0.25
COMMAND_TIMEOUT_TICKS = 40
SNAPSHOT_EVERY = 100  # entries; a real program takes many thousands
KEPT_ENTRIES = 20  # before a snapshot, for members that are a little behind
MAX_FRAME_BYTES = 64 << 20
USAGE = "error: try put WORD, list, learner ID=ADDRESS, voter ID, remove ID, lead or status"

Address = tuple[str, int]


def parse_id(text: bytes) -> int:
    if not text.isdigit() or not 0 < int(text) < 1 << 32:
        raise ValueError(f"{text!r} is no id")
    return int(text)


def parse_address(text: bytes) -> Address:
    host, port = text.decode().split(":")
    if not port.isdecimal() or not 0 < int(port) < 1 << 16:
        raise ValueError(f"{port!r} is no port")
    return str(IPv4Address(host)), int(port)


def parse_peer(text: bytes) -> tuple[int, bytes]:
    id, address = text.split(b"=")
    parse_address(address)
    return parse_id(id), address


# ---- The storage: a file with one line for each write, and a copy in memory that the node reads.


def write_record(
    file: BinaryIO, snapshot: Snapshot | None, entries: Iterable[Entry], hard: HardState | None
) -> None:
    """Writes and syncs one line: parts of a letter and hexadecimal digits, then their checksum."""
    parts = [("s", snapshot.encode())] if snapshot is not None and snapshot.index > 0 else []
    parts += [("e", entry.encode()) for entry in entries]
    parts += [("h", hard.encode())] if hard is not None else []
    body = "".join(f"{kind}{data.hex()} " for kind, data in parts).encode()
    file.write(b"%s%08x\n" % (body, zlib.crc32(body)))
    file.flush()
    os.fsync(file.fileno())


class Log:
    def __init__(self, path: Path) -> None:
        self.path, self.memory = path, raftcore.MemoryStorage()
        if path.exists():
            self.load()
        self.rewrite()  # Creates the file, or drops a torn write.

    # ANCHOR: storage
    def load(self) -> None:
        with self.path.open("rb") as file:
            lines = file.readlines()
        for number, line in enumerate(lines, 1):
            body, checksum = line[:-9], line[-9:]
            if checksum != b"%08x\n" % zlib.crc32(body):
                # A crash can tear only the last line, and never the one that `rewrite` wrote.
                if number == len(lines) and number > 1:
                    return
                sys.exit(f"{self.path}: line {number} is damaged: replace this member")
            for part in body.decode().split():
                kind, data = part[0], bytes.fromhex(part[1:])
                if kind == "s":
                    self.memory.apply_snapshot(Snapshot.decode(data))
                elif kind == "e":
                    self.memory.append([Entry.decode(data)])
                else:
                    self.memory.set_hard_state(HardState.decode(data))

    def save(self, ready: raftcore.Ready) -> None:
        """Syncs also without `must_sync`, so that no line but the last can be torn."""
        if ready.snapshot is not None or ready.entries or ready.hard_state is not None:
            with self.path.open("ab") as file:
                write_record(file, ready.snapshot, ready.entries, ready.hard_state)
        self.memory.persist(ready)

    def rewrite(self) -> None:
        """Replaces the file, atomically, by the snapshot and what follows it."""
        snapshot, last = self.memory.snapshot(), self.memory.last_index()
        entries = self.memory.entries(snapshot.index + 1, last + 1) if last > snapshot.index else ()
        new = self.path.with_suffix(".log.new")
        with new.open("wb") as file:
            write_record(file, snapshot, entries, self.memory.initial_state()[0])
        new.replace(self.path)
        folder = os.open(self.path.parent, os.O_RDONLY)
        os.fsync(folder)
        os.close(folder)
        # ANCHOR_END: storage


# ---- The network: frames over TCP. The first on a connection is a greeting, ID=ADDRESS.


def frame(data: bytes) -> bytes:
    return len(data).to_bytes(4) + data


class Network:
    def __init__(self, id: int, address: bytes, events: Queue[tuple[str, bytes]]) -> None:
        self.greeting, self.events = b"%d=%s" % (id, address), events
        self.addresses: dict[int, bytes] = {}
        self.connections: dict[int, socket.socket] = {}
        listener = socket.create_server(parse_address(address))
        Thread(target=self.accept_peers, args=[listener], daemon=True).start()

    def accept_peers(self, listener: socket.socket) -> None:
        while True:
            with suppress(ConnectionError):
                Thread(target=self.read_frames, args=[listener.accept()[0]], daemon=True).start()

    def read_frames(self, connection: socket.socket) -> None:
        kind = "greeting"
        with suppress(OSError), connection, connection.makefile("rb") as stream:
            while 0 < (size := int.from_bytes(stream.read(4))) <= MAX_FRAME_BYTES:
                if len(data := stream.read(size)) < size:
                    return
                self.events.put((kind, data))
                kind = "message"

    def deliver(self, to: int, data: bytes) -> bool:
        if to not in self.addresses:
            return False
        try:
            if to not in self.connections:
                address = parse_address(self.addresses[to])
                self.connections[to] = socket.create_connection(address, SEND_TIMEOUT_SECONDS)
                self.connections[to].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.connections[to].sendall(frame(self.greeting))
            self.connections[to].sendall(frame(data))
        except OSError:
            if to in self.connections:
                self.connections.pop(to).close()
            return False
        return True


# ---- The member. Only the thread of `run` touches it.


class Member:
    # ANCHOR: start
    def __init__(self, id: int, address: bytes, founders: list[tuple[int, bytes]]) -> None:
        self.events: Queue[tuple[str, bytes]] = Queue(1024)
        self.network = Network(id, address, self.events)
        self.log = Log(Path(f"member-{id}.log"))
        self.restore(self.log.memory.snapshot())
        self.node = raftcore.RawNode(raftcore.Config(id=id, applied=self.applied), self.log.memory)
        # A founder's log is empty until its first write is complete. A joiner has no list.
        if founders and self.log.memory.last_index() == 0:
            self.node.bootstrap(raftcore.Peer(id, address) for id, address in founders)
        # ANCHOR_END: start
        # The number of the latest command. It starts at random, so that no entry or read of
        # another member, or from before a restart, is taken for this command.
        self.request = random.getrandbits(63)
        self.ticks_left = 0  # until that command times out; 0 when it is answered
        self.read_at: int | None = None
        self.answered = Semaphore(0)

    # ANCHOR: snapshot
    def restore(self, snapshot: Snapshot) -> None:
        peers, _, self.words = snapshot.data.partition(b"\n")
        self.network.addresses.update(map(parse_peer, peers.split()))
        self.members = snapshot.conf_state
        self.applied = self.snapshot_index = snapshot.index
        self.members_changed = False

    def compact(self) -> None:
        # A joiner ignores a snapshot that does not name it, so a change needs a new one.
        is_outdated = self.members_changed and self.snapshot_index > 0
        if not is_outdated and self.applied < self.snapshot_index + SNAPSHOT_EVERY:
            return
        ids = self.members.voters + self.members.learners
        peers = b"".join(b"%d=%s " % (id, self.network.addresses[id]) for id in ids)
        self.log.memory.create_snapshot(self.applied, peers + b"\n" + self.words, self.members)
        self.log.rewrite()
        if self.applied >= self.log.memory.first_index() + KEPT_ENTRIES:
            self.log.memory.compact(self.applied - KEPT_ENTRIES)
        self.snapshot_index, self.members_changed = self.applied, False
        # ANCHOR_END: snapshot

    # ANCHOR: apply
    def apply(self, entry: Entry) -> None:
        change = entry.conf_change()
        if isinstance(change, raftcore.ConfChange):
            self.members = self.node.apply_conf_change(entry).conf_state
            self.members_changed = True
            if change.context:
                self.network.addresses[change.node] = change.context
            if change.id == self.request:
                self.answer(f"ok {self.describe_members()}")
        elif entry.data:  # A new leader's first entry is empty.
            request, word = entry.data.split(b" ")
            self.words += b" " + word
            if int(request) == self.request:
                self.answer("ok")
        self.applied = entry.index
        # ANCHOR_END: apply

    # ANCHOR: send
    def send(self, messages: Iterable[Message]) -> None:
        for message in messages:
            is_sent = self.network.deliver(message.to, message.encode())
            if not is_sent:
                self.node.report_unreachable(message.to)
            if message.kind == raftcore.MessageKind.SNAPSHOT:
                status = SnapshotStatus.FINISHED if is_sent else SnapshotStatus.FAILED
                self.node.report_snapshot(message.to, status)
        # ANCHOR_END: send

    # ANCHOR: ready
    def handle_ready(self, ready: raftcore.Ready) -> None:
        # 1. Send what need not wait for the disk.
        self.send(ready.messages)
        # 2. Write snapshot, entries and hard state, and sync. An exception ends the process.
        self.log.save(ready)
        # 3. Send what depends on step 2.
        self.send(ready.messages_after_sync)
        # 4. Apply the snapshot, then the committed entries.
        if ready.snapshot is not None:
            self.restore(ready.snapshot)
        for entry in ready.committed:
            self.apply(entry)
        # 5. Answer the read when its index is applied.
        for read in ready.read_states:
            if read.context == b"%d" % self.request:
                self.read_at = read.index
        if self.read_at is not None and self.read_at <= self.applied:
            self.answer("ok" + self.words.decode(errors="replace"))
        # 6. Advance.
        self.node.advance(ready)
        # ANCHOR_END: ready

    def describe_members(self) -> str:
        words = ["voters", *self.members.voters, "learners", *self.members.learners]
        return " ".join(map(str, words))

    def answer(self, line: str) -> None:
        if self.ticks_left > 0:  # Otherwise the command has timed out.
            print(line, flush=True)
            self.ticks_left, self.read_at = 0, None
            self.answered.release()

    # ANCHOR: change
    def propose_change(self, kind: ConfChangeKind, id: int, address: bytes = b"") -> None:
        change = raftcore.ConfChange(kind, id, context=address, id=self.request)
        try:
            self.node.propose_conf_change(change)
        except raftcore.NotLeader:
            self.node.forward_conf_change(change)
        # ANCHOR_END: change

    def on_command(self, line: bytes) -> None:
        self.request += 1
        self.ticks_left, self.read_at = COMMAND_TIMEOUT_TICKS, None
        try:
            match line.split():
                case [b"put", word]:
                    try:
                        self.node.propose(b"%d %s" % (self.request, word))
                    except raftcore.NotLeader:
                        self.node.forward(b"%d %s" % (self.request, word))
                case [b"list"]:
                    self.node.read_index(b"%d" % self.request)
                case [b"learner", peer]:
                    self.propose_change(ConfChangeKind.ADD_LEARNER, *parse_peer(peer))
                case [b"voter", id] if parse_id(id) not in self.members.learners:
                    self.answer("error: add it as a learner first")
                case [b"voter", id]:
                    address = self.network.addresses[parse_id(id)]
                    self.propose_change(ConfChangeKind.ADD_VOTER, parse_id(id), address)
                case [b"remove", id]:
                    self.propose_change(ConfChangeKind.REMOVE, parse_id(id))
                case [b"lead"]:
                    self.node.transfer_leader(self.node.id)
                    self.answer("ok")  # It was asked for: `status` shows the result.
                case [b"status"]:
                    leader = self.node.soft_state().leader or 0
                    indexes = f"applied {self.applied} snapshot {self.snapshot_index}"
                    self.answer(f"ok leader {leader} {indexes} {self.describe_members()}")
                case _:
                    self.answer(USAGE)
        except ValueError:
            self.answer(USAGE)
        except (raftcore.NotLeader, raftcore.ProposalDropped, raftcore.ConfChangeRefused) as error:
            self.answer(f"error: {error}")

    def on_frame(self, kind: str, data: bytes) -> None:
        try:
            if kind == "greeting":  # A joiner must answer before the log tells it any address.
                self.network.addresses.update([parse_peer(data)])
            else:
                self.node.step(data)
        except (ValueError, raftcore.InvalidMessage, raftcore.ProposalDropped) as error:
            print(f"dropped a {kind}: {error}", file=sys.stderr)

    def on_tick(self) -> None:
        self.node.tick()
        if self.ticks_left == 1:
            self.answer("unknown: no result in time; a write or a change may still take effect")
        elif self.ticks_left > 1:
            self.ticks_left -= 1

    def read_commands(self) -> None:
        with open(sys.stdin.fileno(), "rb", closefd=False) as lines:
            for line in lines:
                self.events.put(("command", line))
                self.answered.acquire()
        self.events.put(("end", b""))

    # ANCHOR: run
    def run(self) -> None:
        Thread(target=self.read_commands, daemon=True).start()
        next_tick = time.monotonic()
        while True:
            if time.monotonic() >= next_tick:
                next_tick = time.monotonic() + TICK_SECONDS
                self.on_tick()
            while (ready := self.node.ready()) is not None:
                self.handle_ready(ready)
                self.compact()
            try:
                kind, data = self.events.get(timeout=max(0, next_tick - time.monotonic()))
            except Empty:
                continue
            if kind == "end":
                return
            if kind == "command":
                self.on_command(data)
            else:
                self.on_frame(kind, data)
        # ANCHOR_END: run


if __name__ == "__main__":
    try:
        (id, address), *founders = (parse_peer(os.fsencode(word)) for word in sys.argv[1:])
    except ValueError:
        sys.exit("usage: member.py ID=ADDRESS [ID=ADDRESS ...]")
    with suppress(KeyboardInterrupt):
        Member(id, address, founders).run()
