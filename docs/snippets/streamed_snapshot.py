"""A node whose snapshots are files, so that they need not fit into memory."""

import asyncio

import raftcore
from raftcore.aio import Node


class Lines:
    def __init__(self, storage):
        self.storage, self.lines = storage, []
        self.node = Node(
            raftcore.Config(id=1),
            storage=storage,
            apply=self.apply,
            # These two take long, so they run in another thread. No entry is applied meanwhile.
            snapshot=lambda: asyncio.to_thread(self.write_file),
            restore=lambda snapshot: asyncio.to_thread(self.read_file, snapshot),
            snapshot_entries=2,  # Use thousands in production.
        )

    def apply(self, entry):
        # The file separates the lines by their ends, so each must have exactly one.
        self.lines += [line + b"\n" for line in entry.data.removesuffix(b"\n").split(b"\n")]

    def write_file(self):
        with self.storage.write_snapshot(self.node.applied) as file:
            file.writelines(self.lines)
        return file.snapshot.data  # A reference to the closed file.

    def read_file(self, snapshot):
        with self.storage.open_snapshot(snapshot) as file:
            self.lines = list(file)


async def add(*lines):
    with raftcore.DurableStorage("data") as storage:
        state = Lines(storage)
        async with state.node as node:
            if node.status().last_index == 0:
                node.raw().bootstrap([raftcore.Peer(1)])
            await node.wait_for_leader()
            for line in lines:
                await node.propose(line)
        assert storage.first_index() > 1
        return state.lines


before = asyncio.run(add(b"one", b"two\r\n\nth\xc3\xa9 vert", b"three\n"))
assert asyncio.run(add(b"four\n")) == [*before, b"four\n"]
assert before == [b"one\n", b"two\r\n", b"\n", b"th\xc3\xa9 vert\n", b"three\n"]
