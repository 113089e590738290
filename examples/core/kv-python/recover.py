"""--force-new-cluster: after a permanently lost quorum, one node continues alone with its data.

The library appends membership changes that remove the other members. These changes are stored and
applied like any others.
"""

import logging

import raftcore
from membership import steps_of
from raftcore import ConfChangeKind
from store import NotOurs

lazy from node import Node

log = logging.getLogger("kv-python")


def check_log(node: Node) -> None:
    """Refuse the recovery if a log entry removes this node, because a removed id cannot be used
    again."""
    memory, this = node.memory, node.options.id
    for entry in memory.entries(node.applied + 1, memory.last_index() + 1):
        for step in steps_of(entry):
            if step.kind is ConfChangeKind.REMOVE and step.node == this:
                raise NotOurs("--force-new-cluster: this node was removed; use another node")


def force_new_cluster(node: Node) -> None:
    """Make this node, which has just started, the only member of its cluster."""
    if not node.memory.last_index():
        raise NotOurs("--force-new-cluster: nothing is stored here")
    check_log(node)
    try:
        node.raft.recover_lost_quorum()
    except raftcore.UsageError as error:
        raise NotOurs(f"--force-new-cluster: {error}") from error
    members = [member.id for member in node.members.values() if not member.removed]
    log.warning("of the members %s, only this node remains", members)
