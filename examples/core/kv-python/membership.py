"""Membership changes: validates requests and applies committed changes.

Each membership change is applied to the Raft node once, before the SQLite transaction that stores
the new membership.
"""

import contextlib
from collections.abc import Sequence

from codec import NODE_ID_MAX, Change, Malformed, Member, Snapshot
from raftcore import (
    ConfChange,
    ConfChangeKind,
    ConfChangeRefused,
    ConfChangeSingle,
    ConfChangeV2,
    ConfState,
    DecodeError,
    Entry,
    EntryKind,
    NotLeader,
    PeerStatus,
    ProgressState,
    ProposalDropped,
    Ready,
    Role,
)
from requests import Refused

lazy from node import Node

Step = ConfChange | ConfChangeSingle

PROMOTION_TICKS = 10


def is_member(members: dict[int, Member], id_: int) -> bool:
    return id_ in members and not members[id_].removed


def is_removed(members: dict[int, Member], id_: int) -> bool:
    return id_ in members and members[id_].removed


def check_change(
    members: dict[int, Member], conf_state: ConfState, id_: int, url: str | None
) -> None:
    """Check a requested membership change. This node's membership may be stale, so the change is
    checked again by the leader and when its entry is applied."""
    left = [member for member in members.values() if not member.removed]
    if is_removed(members, id_):
        why = f"node {id_} was removed; an id is never used again"
        raise Refused(404 if url is None else 409, why)
    if url is None and id_ not in members:
        raise Refused(404, f"no member has the id {id_}")
    for member in left:
        if url is not None and (member.id == id_) != (member.url == url):
            raise Refused(409, f"node {member.id} is a member already, at {member.url}")
    if url is None and conf_state.voters == (id_,):
        raise Refused(409, "the last voter cannot be removed")


def in_conf_state(conf_state: ConfState, id_: int) -> bool:
    return id_ in (*conf_state.voters, *conf_state.learners, *conf_state.voters_outgoing)


def steps_of(entry: Entry) -> Sequence[Step]:
    """Return the steps (single-member changes) of a membership change. A change that cannot be
    decoded has no steps, so all nodes treat it alike."""
    try:
        change = entry.conf_change()
    except DecodeError:
        return ()
    if change is None:
        return ()
    return change.changes if isinstance(change, ConfChangeV2) else (change,)


def follow_change(node: Node, steps: Sequence[Step], context: Change) -> None:
    """Update `node.members` for each node that `steps` names, according to the new membership in
    `node.conf_state`."""
    for step in steps:
        id_ = step.node
        if not 0 < id_ <= NODE_ID_MAX:
            continue
        if in_conf_state(node.conf_state, id_):
            known = node.members[id_].url if id_ in node.members else ""
            node.members[id_] = Member(id_, False, context.url or known)
        elif id_ in node.members:
            node.members[id_] = Member(id_, True, "")


def apply_change(node: Node, entry: Entry) -> None:
    steps = steps_of(entry)
    if not steps:
        # `steps_of` returns no steps in two cases, and the library handles both. It skips an entry
        # that cannot be decoded. It treats an empty change as a request to leave the joint
        # configuration.
        node.conf_state = node.raft.apply_conf_change(entry).conf_state
        return
    change = entry.conf_change()
    assert change is not None
    # A removed member's id must not be reused. Cancel each step of this change that would add such
    # an id, by setting the step's node id to 0. Every node cancels the same steps when it applies
    # this entry.
    allowed = [
        ConfChangeSingle(step.kind, 0)
        if step.kind is not ConfChangeKind.REMOVE and is_removed(node.members, step.node)
        else ConfChangeSingle(step.kind, step.node)
        for step in steps
    ]
    if isinstance(change, ConfChangeV2):
        vetoed = ConfChangeV2(allowed, change.transition, change.context)
    else:
        vetoed = ConfChangeV2(allowed, context=change.context)
    node.conf_state = node.raft.apply_conf_change(vetoed).conf_state
    try:
        context = Change.decode(change.context)
    except Malformed:
        context = Change()
    follow_change(node, steps, context)
    if context.origin == node.options.id:
        node.answers.append((context.serial, entry.index))


def apply_membership(node: Node, ready: Ready) -> None:
    """Apply the membership changes of a Ready to the Raft node and to the service's own member
    table, `node.members`."""
    node.membership_changed = False
    node.answers = []
    if ready.snapshot is not None:
        members = Snapshot.decode_members(ready.snapshot.data)
        node.members = {member.id: member for member in members}
        node.conf_state = ready.snapshot.conf_state
        node.membership_changed = True
    for entry in ready.committed:
        if entry.kind is not EntryKind.NORMAL:
            apply_change(node, entry)
            node.membership_changed = True


def replace_removed_leader(node: Node) -> None:
    """Replace a removed leader without waiting for the election timeout. Each member calls
    `forget_leader`, so that it can grant votes again. The voter with the lowest id campaigns at
    once."""
    if node.leader == node.options.id or not is_removed(node.members, node.leader):
        return
    node.raft.forget_leader()
    if min(node.conf_state.voters, default=0) == node.options.id:
        node.raft.campaign()


class Promotion:
    """On a leader: makes a learner a voter when it has caught up (PROTOCOL.md, "New members")."""

    def __init__(self) -> None:
        # A learner has caught up when it reaches `index`, a recent commit index. `index` is updated
        # only when `ticks_left` runs out, because under load a learner would never reach the very
        # latest commit index.
        self.index, self.ticks_left = 0, 0
        self.is_proposed = False

    def tick(self, node: Node) -> None:
        if node.role is not Role.LEADER or not node.conf_state.learners:
            self.ticks_left = 0
            return
        if not self.ticks_left:
            self.index, self.ticks_left = node.commit, PROMOTION_TICKS
            self.is_proposed = False
        self.ticks_left -= 1
        if self.is_proposed:
            return
        for peer in node.raft.status().progress:
            if peer.id in node.members and self.has_caught_up(peer):
                self.propose(node, peer.id)
                return

    def has_caught_up(self, peer: PeerStatus) -> bool:
        is_replicating = peer.recent_active and peer.state is ProgressState.REPLICATE
        return peer.is_learner and is_replicating and peer.match_index >= self.index

    def propose(self, node: Node, id_: int) -> None:
        self.is_proposed = True
        serial, url = node.requests.next_serial(), node.members[id_].url
        # Ignore a refusal: `tick` tries the promotion again once `self.ticks_left` has run out.
        with contextlib.suppress(ProposalDropped, NotLeader, ConfChangeRefused):
            node.propose_step(ConfChangeKind.ADD_VOTER, id_, url, serial)
