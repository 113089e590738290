"""Code that a type checker must accept or reject. Each `type: ignore` marks a line that must be
rejected."""

from io import BytesIO, StringIO, TextIOWrapper
from pathlib import Path
from typing import assert_type

import raftcore as raft
from raftcore import aio
from raftcore.aio import Node


def accepted(node: raft.RawNode, storage: raft.MemoryStorage) -> None:
    """Show the types of the common calls."""
    assert_type(node.propose(b"x"), raft.Position)
    assert_type(node.propose_many([b"x", bytearray(b"y")]), raft.Span)
    ready = node.ready()
    if ready is None:
        return
    for to, data in ready.outgoing:
        assert_type(to, int)
        assert_type(data, bytes)
    for entry in ready.committed:
        assert_type(entry.kind, raft.EntryKind)
        match entry:
            case raft.Entry(term, index, payload):
                assert_type((term, index, payload), tuple[int, int, bytes])
    reading: raft.Storage = storage
    raft.RawNode(raft.Config(id=1), reading)


def durable(path: Path, ready: raft.Ready) -> None:
    """Show that DurableStorage is accepted wherever MemoryStorage is."""
    with raft.DurableStorage(path, voters=[1]) as storage:
        storage.persist(ready, records={1: b"one", 2: bytearray(b"two")})
        reading: raft.Storage = storage
        raft.RawNode(raft.Config(id=1), reading)
        Node(raft.Config(id=1), storage=storage)
        with storage.write_snapshot(1) as file, TextIOWrapper(file) as text:
            text.write("state")
        assert_type(file.snapshot, raft.Snapshot)
        with storage.open_snapshot(file.snapshot) as contents:
            assert_type(contents.read(), bytes)


class Total(raft.StateMachine):
    """Show a state machine whose methods have narrower types than the base class."""

    def __init__(self) -> None:
        self.total = 0

    def apply(self, command: int, at: raft.At) -> int:
        assert_type(at.index, int)
        self.total += command
        return self.total

    def save(self) -> int:
        return self.total

    def restore(self, snapshot: int) -> None:
        self.total = snapshot


class Counter(raft.ReplicatedObject):
    """Show that replicated methods keep their types."""

    def __init__(self) -> None:
        self.value = 0

    @raft.replicated
    def add(self, by: int) -> int:
        self.value += by
        return self.value

    @aio.replicated
    def subtract(self, by: int) -> int:
        self.value -= by
        return self.value


def hosted(path: Path) -> None:
    """Show the types of calls on the blocking `Host`."""
    with raft.Host(path, id=1, members={1: "127.0.0.1:0"}, on_event=print) as host:
        group = host.group(Total())
        assert_type(group, raft.Group[Total])
        assert_type(group.propose(1), int)
        assert_type(group.session().propose(1), int)
        assert_type(group.local().read(lambda it: [it.total]), list[int])
        assert_type(host.groups({2: Total()})[2], raft.Group[Total])
        group.propose_once("id", "1")  # type: ignore[arg-type]
        group.read(lambda it: it.totl)  # type: ignore[attr-defined]
        of_any_machine(group)
        assert_type(group.status().members, tuple[raft.MemberStatus, ...])
        assert_type(group.verify().differing, tuple[int, ...])
        assert_type(group.backup(BytesIO()), int)
        group.backup(StringIO())  # type: ignore[arg-type]
        with path.open("rb") as file:
            assert_type(raft.restore_backup(file, path, id=1, members={}), raft.Restored)
        assert_type(Counter().add(2), int)
        Counter().add("2")  # type: ignore[arg-type]
        host.group(print)  # type: ignore[type-var]


def of_any_machine(group: raft.Group, other: aio.Group | None = None) -> None:
    """Show that `Group` can be used in annotations without a type argument."""
    group.propose(group.read(lambda it: it.anything))


async def hosted_with_asyncio(path: Path) -> None:
    """Show the types of calls on the asyncio `Host`."""
    async with aio.Host(path, id=1, members={1: "127.0.0.1:0"}) as host:
        group = await host.group(Total())
        assert_type(group, aio.Group[Total])
        assert_type(await group.propose(1), int)
        assert_type(await group.read(lambda it: it.total), int)
        await group.propose("1")  # type: ignore[arg-type]
        await group.read(lambda it: it.totl)  # type: ignore[attr-defined]
        aio.Host(path, id=1, members={}, election_timout=1)  # type: ignore[call-arg]
        aio.Host(path, id=1, members={}, timeout="1")  # type: ignore[arg-type]
        assert_type(await group.backup(path), int)
        assert_type(await Counter().subtract(2), int)


def refused(node: raft.RawNode) -> None:
    """Show calls that the type checker must reject."""
    node.propose("text")  # type: ignore[arg-type]
    node.propose([1, 2, 3])  # type: ignore[arg-type]
    raft.Config(1)  # type: ignore[call-arg]
    raft.Config(id=1, election_tick=10)  # type: ignore[call-arg]
    raft.Position(1, 2).term = 3  # type: ignore[misc]
    node.advance(None)  # type: ignore[arg-type]


async def shared(group: raft.Group, awaited: aio.Group, path: Path) -> None:
    """Show that both kinds of group can be shared, and that a connection reads by name."""
    with raft.share(group, path), raft.share(awaited, "sock"), raft.connect(path) as connection:
        connection.read("balance", "ann", timeout=1)
        connection.read(len)  # type: ignore[arg-type]
    async with aio.connect(path) as other:
        await other.propose_once("id", 1)


class WatchedNetwork(aio.LocalNetwork):
    """A subclass overrides `join` with the public type of its argument."""

    def join(self, node: aio.Node) -> None:
        super().join(node)
