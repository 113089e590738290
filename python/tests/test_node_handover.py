"""Tests that a leader whose disk is full, or whose callback hangs, transfers its leadership."""

import asyncio

import pytest
from test_aio import run
from test_bounded import ticks
from test_durable import run_on_small_disk
from test_node_applying import ELECTION_TICKS, Members
from test_transport_errors import until

from raftcore._core import applier
from raftcore._core.node_log import NodeLog

FULL_LEADER = """
import asyncio, contextlib, sys
import raftcore
from raftcore.aio import LocalNetwork, Node

async def main():
    network, nodes, ids = LocalNetwork(), {}, (1, 2, 3)
    sizes = {"segment_bytes": 32_768, "reserve_bytes": 65_536}
    small = raftcore.DurableStorage(sys.argv[1] + "/log", voters=ids, **sizes)
    async with contextlib.AsyncExitStack() as stack, asyncio.timeout(60):
        for i in ids:
            nodes[i] = await stack.enter_async_context(Node(
                raftcore.Config(id=i, election_timeout_ticks=50),
                storage=small if i == 1 else raftcore.MemoryStorage(voters=ids),
                transport=network.transport(i),
                apply=lambda entry: None,
                tick_seconds=0.01,
            ))
            network.join(nodes[i])
        await nodes[1].read_index()
        await nodes[nodes[1].leader].transfer_leader(1)
        with contextlib.suppress(raftcore.RaftError):
            while True:
                await nodes[1].propose(bytes(4000))
        assert small.folder.is_space_short
        while not (nodes[2].is_leader or nodes[3].is_leader):
            await asyncio.sleep(0.01)
        # The others go on, also when the full member has used up its reserve.
        for _ in range(100):
            await nodes[2 if nodes[2].is_leader else 3].propose(bytes(4000))

asyncio.run(main())
"""


def test_the_healthy_members_take_over_from_a_leader_whose_disk_is_full(tmp_path):
    assert "the disk is almost full: asking node" in run_on_small_disk(FULL_LEADER, tmp_path)


@pytest.fixture
def full(monkeypatch):
    """The set of the members whose disks count as full."""
    members = set()
    monkeypatch.setattr(NodeLog, "is_space_short", property(lambda log: log._config.id in members))
    return members


@pytest.mark.parametrize("healthy", [2, 3])
@run
async def test_the_leadership_reaches_the_only_member_with_space(healthy, full):
    async with Members() as group:
        full.update({1, 2, 3} - {healthy})
        await until(lambda: group.nodes[healthy].is_leader)
        assert await group.nodes[healthy].propose(b"x") == 1


@run
async def test_the_leadership_comes_to_rest_if_all_disks_are_full(full, caplog):
    async with Members() as group:
        full.update({1, 2, 3})
        await ticks(group.leader, 5 * ELECTION_TICKS)
        assert 2 <= caplog.text.count("the disk is almost full") <= 6


@run
async def test_a_leader_whose_apply_hangs_says_so_and_hands_over(monkeypatch, caplog):
    monkeypatch.setattr(applier, "_HUNG_ELECTIONS", 1)
    async with Members() as group:
        group.machines[1].gate.clear()
        hung = asyncio.ensure_future(group.leader.propose(b"x"))
        await until(lambda: group.leader.leader in (2, 3))
        assert await group.nodes[group.leader.leader].propose(b"y") == 2
        assert caplog.text.count("node 1: `apply` has not returned") == 1
        group.machines[1].gate.set()
        assert await hung == 1
