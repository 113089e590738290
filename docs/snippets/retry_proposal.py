"""Retries a proposal on `raftcore.aio.Node`. An id in the payload keeps the example's bank deposit
from being applied twice."""

import asyncio

import raftcore
from raftcore.aio import Node


class Bank:
    def __init__(self):
        self.balance, self.seen = 0, {}

    def apply(self, entry):
        request, amount = entry.data.rsplit(b":", 1)
        if request not in self.seen:
            self.balance += int(amount)
            self.seen[request] = self.balance
        return self.seen[request]


async def deposit(node, request, amount):
    """After NotLeader, an earlier attempt may still commit: give the leader the same `request`."""
    while True:
        try:
            async with asyncio.timeout(5):
                return await node.propose(b"%b:%d" % (request, amount))
        except (raftcore.OutcomeUnknown, raftcore.ProposalDropped, TimeoutError):
            await asyncio.sleep(0.1)  # Retry with the same id, which `apply` deduplicates.


async def main():
    bank = Bank()
    storage = raftcore.MemoryStorage()
    async with Node(raftcore.Config(id=1), storage=storage, apply=bank.apply) as node:
        node.raw().bootstrap([raftcore.Peer(1)])
        await node.wait_for_leader()
        assert await deposit(node, b"first", 10) == 10
        assert await deposit(node, b"first", 10) == 10
        assert await deposit(node, b"second", 5) == 15


asyncio.run(main())
