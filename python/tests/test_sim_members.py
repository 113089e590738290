"""Members join and leave a SimCluster."""

import json
import random
from pathlib import Path

import pytest

import raftcore as raft
from raftcore.testing import SimCluster

ADD_VOTER = raft.ConfChangeKind.ADD_VOTER
ADD_LEARNER = raft.ConfChangeKind.ADD_LEARNER
REMOVE = raft.ConfChangeKind.REMOVE

# With these seeds, a member's slow disk delays applying a membership change. A later snapshot
# reaches the member before that change is applied.
OVERTAKEN = (88, 164)

by_log_and_snapshot = pytest.mark.parametrize("snapshot_entries", [0, 8], ids=["log", "snapshot"])


def founded(snapshot_entries=0, size=3):
    cluster = SimCluster(size, seed=1, snapshot_entries=snapshot_entries)
    cluster.run_until(SimCluster.leader)
    for n in range(8):
        cluster.propose(b"%d" % n)
    return cluster.run_until(SimCluster.converged)


def change(cluster, kind, member):
    cluster.change(kind, member)
    cluster.run_until(SimCluster.converged)


def members(cluster, member):
    return cluster.node(member).status().conf_state


@by_log_and_snapshot
def test_a_learner_joins_an_idle_group_is_promoted_and_leads(snapshot_entries):
    cluster = founded(snapshot_entries)
    change(cluster, ADD_LEARNER, 4)
    assert members(cluster, 4) == raft.ConfState([1, 2, 3], learners=[4])
    change(cluster, ADD_VOTER, 4)
    cluster.transfer(4)
    cluster.run_until(lambda c: c.leader() == 4)
    cluster.propose(b"from the joiner")
    cluster.run_until(SimCluster.converged)
    assert {members(cluster, i).voters for i in cluster.members} == {(1, 2, 3, 4)}
    assert {cluster.machine(i).log[-1] for i in cluster.members} == {b"from the joiner"}


@by_log_and_snapshot
def test_added_members_restart_and_work_after_all_initial_members_are_removed(snapshot_entries):
    cluster = founded(snapshot_entries)
    for joiner in (4, 5):
        change(cluster, ADD_VOTER, joiner)
    for founder in (1, 2, 3):
        change(cluster, REMOVE, founder)
    for joiner in (4, 5):
        cluster.crash(joiner)
        cluster.restart(joiner)
    cluster.run_until(lambda c: c.leader() in (4, 5))
    cluster.propose(b"after")
    cluster.run_until(SimCluster.converged)
    assert members(cluster, 4).voters == members(cluster, 5).voters == (4, 5)
    assert len(cluster.machine(4).log) == len(cluster.machine(5).log) == 9


def test_the_group_converges_despite_late_responses_from_a_removed_member():
    cluster = founded()
    cluster.delay(1, 4)
    removed = next(i for i in cluster.members if i != cluster.leader())
    change(cluster, REMOVE, removed)
    cluster.propose(b"after")
    cluster.run_until(SimCluster.converged)
    assert removed in cluster.alive()
    assert b"after" not in cluster.machine(removed).log


def random_run(seed):
    """Change the membership under random faults, then remove the faults."""
    dice = random.Random(seed)
    cluster = SimCluster(
        dice.choice([1, 3]),
        seed=seed,
        snapshot_entries=dice.choice([0, 2, 5, 20]),
        max_message_bytes=dice.choice([30, 1_000_000]),
    )
    removed = set()

    def add():
        if (member := dice.randint(1, 7)) not in removed:
            cluster.change(dice.choice([ADD_VOTER, ADD_LEARNER]), member)

    def remove():
        removed.add(member := dice.choice(cluster.members))
        cluster.change(REMOVE, member)

    def cut():
        part = dice.sample(cluster.members, len(cluster.members) // 2)
        cluster.partition(part, set(cluster.members) - set(part))

    steps = {
        add: 4,
        remove: 1,
        cut: 1,
        cluster.heal: 3,
        lambda: cluster.propose(b"x"): 6,
        lambda: cluster.transfer(dice.choice(cluster.members)): 2,
        lambda: cluster.crash(dice.choice(cluster.members), dice.random() < 0.5): 2,
        lambda: cluster.restart(dice.choice(cluster.members)): 6,
        lambda: cluster.drop(0.2): 1,
        lambda: cluster.delay(1, 4): 1,
        lambda: cluster.slow_disks(0, dice.choice([0, 3])): 1,
    }
    for step in dice.choices(list(steps), list(steps.values()), k=80):
        step()
        cluster.tick(dice.choice([0, 1, 3, 12]))
    cluster.heal()
    cluster.slow_disks(0, 0)
    for member in cluster.members:
        cluster.restart(member)
    return cluster.run_until(SimCluster.converged)


@pytest.mark.parametrize("seed", [*range(30), *OVERTAKEN])
def test_members_agree_on_the_membership_after_random_changes_and_faults(seed):
    cluster = random_run(seed)
    state = members(cluster, cluster.leader())
    assert {members(cluster, i) for i in (*state.voters, *state.learners)} == {state}
    SimCluster.replay(cluster.to_json())


@pytest.mark.parametrize("release", ["0.1.2", "0.1.3"])
def test_a_simulation_recorded_by_a_release_replays_with_the_same_trace(release):
    """In each recorded simulation, a member joins through a snapshot, and the leader is removed.
    In that of 0.1.2, the snapshot is delayed."""
    text = Path(__file__).with_name(f"sim_run_{release}.json").read_text()
    cluster = SimCluster.replay(text)
    assert SimCluster.replay(cluster.to_json()).trace == json.loads(text)["trace"]
