"""A TCP transport for `raftcore.aio.Node`, and a group in which one member joins and one leaves.

The transport learns the addresses of other members from three sources:

- the context of each membership change in the log. The transport reads the log itself, because the
  node may call `send` for a new member before the application has seen `MembersChanged`;
- the application's snapshot, because compaction removes old membership changes from the log;
- the first frame of each connection, because a new or lagging member must be able to answer a
  leader that is not in its log yet.

The transport connects on demand and closes idle connections, so a removed member needs no cleanup.
It trusts every peer: outside a trusted network, add TLS with client certificates.
"""

import asyncio
import contextlib
import json
import struct

import raftcore
from raftcore.aio import Node

IDLE_SECONDS = 10
MAX_FRAME_BYTES = 1 << 30  # A snapshot is one frame. The length prefix allows less than 4 GiB.
REFUSED = (
    raftcore.DecodeError, raftcore.InvalidMessage, raftcore.NotLeader, raftcore.ProposalDropped
)


def context(member, address):
    """Encode a member's address as the context of a membership change."""
    return json.dumps({member: address}).encode()


async def read_frame(reader):
    (length,) = struct.unpack(">I", await reader.readexactly(4))
    if length > MAX_FRAME_BYTES:
        raise ConnectionError(f"a frame of {length} bytes is too large")
    return await reader.readexactly(length)


class TcpTransport:
    """Keeps one outgoing connection for each recipient. Frames have a length prefix."""

    def __init__(self, addresses, limit=1024):
        """`addresses` maps member ids to (host, port). Only this member's entry is required."""
        self.addresses = dict(addresses)
        self.limit = limit
        self.node = self.server = self.greeting = None
        self.scanned = 0  # The last log index that was searched for addresses.
        self.queues = {}
        self.senders = set()
        self.receivers = {}

    def learn(self, text):
        """Remember the addresses listed in `text`. Do nothing if it is not a JSON address map."""
        with contextlib.suppress(ValueError, TypeError, AttributeError):
            for member, (host, port) in json.loads(text).items():
                self.addresses[int(member)] = (host, port)

    def known_addresses(self):
        """Return all addresses known as of the applied index. Store them in each snapshot."""
        log, applied = self.node.storage, self.node.applied
        first = max(self.scanned + 1, log.first_index())
        for entry in log.entries(first, applied + 1) if first <= applied else ():
            if (change := entry.conf_change()) is not None:
                self.learn(change.context)
        self.scanned = applied
        return self.addresses

    def send(self, to, messages):
        if self.node is None:
            return
        if to not in self.queues:
            # An unknown member raises KeyError. The node catches it and logs a warning.
            address = self.known_addresses()[to]
            self.queues[to] = asyncio.Queue(self.limit)
            sender = asyncio.create_task(self.deliver(to, address))
            self.senders.add(sender)
            sender.add_done_callback(self.senders.discard)
        queue = self.queues[to]
        for data in messages:
            if len(data) > MAX_FRAME_BYTES:
                raise ValueError(f"a message of {len(data)} bytes exceeds MAX_FRAME_BYTES")
            if queue.full():
                queue.get_nowait()
            queue.put_nowait(data)

    async def deliver(self, to, address):
        try:
            async with asyncio.timeout(IDLE_SECONDS):
                _, writer = await asyncio.open_connection(*address)
            with contextlib.closing(writer):
                data = self.greeting
                while True:
                    writer.write(struct.pack(">I", len(data)) + data)
                    await writer.drain()
                    async with asyncio.timeout(IDLE_SECONDS):
                        data = await self.queues[to].get()
        except OSError:
            pass  # The connection failed or timed out. The next message reconnects.
        finally:
            del self.queues[to]

    async def receive(self, reader, writer):
        self.receivers[asyncio.current_task()] = writer
        ends = (asyncio.IncompleteReadError, OSError, raftcore.StoppedError)
        with contextlib.closing(writer), contextlib.suppress(*ends):
            self.learn(await read_frame(reader))
            while (node := self.node) is not None:
                with contextlib.suppress(*REFUSED):
                    node.step(await read_frame(reader))
        del self.receivers[asyncio.current_task()]

    async def start(self, node):
        address = self.addresses[node.id]
        self.node, self.greeting = node, context(node.id, address)
        self.server = await asyncio.start_server(self.receive, *address)

    async def stop(self):
        self.node = None
        self.server.close()
        for task in self.senders:
            task.cancel()
        for writer in self.receivers.values():
            writer.close()  # The receiving task then reads EOF and exits.
        await asyncio.gather(*self.senders, *self.receivers, return_exceptions=True)


class Member:
    """A node with its data folder, its transport and its state, which is a list of words."""

    def __init__(self, id, address, founders=None, snapshot_entries=10_000):
        self.founders = founders
        self.words = []
        self.storage = raftcore.DurableStorage(f"data/{id}")
        self.transport = TcpTransport({id: address})
        self.node = Node(
            raftcore.Config(id=id),
            storage=self.storage,
            transport=self.transport,
            apply=lambda entry: self.words.append(entry.data.decode()),
            snapshot=self.snapshot,
            restore=self.restore,
            snapshot_entries=snapshot_entries,
        )

    def snapshot(self):
        state = {"words": self.words, "addresses": json.dumps(self.transport.known_addresses())}
        return json.dumps(state).encode()

    def restore(self, snapshot):
        state = json.loads(snapshot.data)
        self.words = state["words"]
        self.transport.learn(state["addresses"])

    @contextlib.asynccontextmanager
    async def running(self):
        with self.storage:
            async with self.node as node:
                if self.founders and node.status().last_index == 0:
                    founders = sorted(self.founders.items())
                    node.raw().bootstrap(raftcore.Peer(i, context(i, at)) for i, at in founders)
                await self.transport.start(node)
                try:
                    yield self
                finally:
                    await self.transport.stop()


def address(text):
    host, port = text.split(":")
    return host, int(port)


async def main():
    founders = {
        1: address("127.0.0.1:7001"), 2: address("127.0.0.1:7002"), 3: address("127.0.0.1:7003")
    }
    fourth = address("127.0.0.1:7004")
    async with asyncio.timeout(60), contextlib.AsyncExitStack() as stack:
        members = {}
        for id, at in founders.items():
            # Compact the log at once, so that the fourth member has to join from a snapshot.
            member = Member(id, at, founders, snapshot_entries=1)
            members[id] = await stack.enter_async_context(member.running())
        leader = members[await members[1].node.wait_for_leader()]
        await leader.node.propose(b"over TCP")

        await leader.node.add_learner(4, context(4, fourth))
        joiner = await stack.enter_async_context(Member(4, fourth).running())
        await joiner.node.read_index()  # Wait until the learner has caught up.
        await leader.node.add_voter(4)

        await joiner.node.read_index()  # Wait until the learner knows that it is a voter.
        await leader.node.transfer_leader(4)
        await joiner.node.propose(b"from the joiner")
        voters = (await joiner.node.remove(leader.node.id)).voters
        assert len(voters) == 3
        assert joiner.words == ["over TCP", "from the joiner"]


if __name__ == "__main__":
    asyncio.run(main())
