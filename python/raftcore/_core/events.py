"""The events that an `aio.Node` reports to its subscribers."""

from dataclasses import dataclass, field

from .._enums import Role
from .._raftcore import ConfChange, ConfChangeV2, ConfState, Position


@dataclass(frozen=True, slots=True)
class LeaderChanged:
    """The leader has changed. `leader` is None if no leader is known."""

    leader: int | None
    term: int


@dataclass(frozen=True, slots=True)
class RoleChanged:
    """This node's role has changed."""

    role: Role
    term: int


@dataclass(frozen=True, slots=True)
class MembersChanged:
    """A membership change was applied. `change.context` has the proposer's context.

    Persist `members` and `index` together. When the node next starts, pass `index` as
    `Config.membership_index`. The handler can run during `Storage.persist`, so it needs its own
    connection to a shared database.
    """

    members: ConfState
    change: ConfChange | ConfChangeV2
    index: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class SnapshotRestored:
    """The state was replaced by a snapshot from the leader."""

    position: Position
    members: ConfState


Event = LeaderChanged | RoleChanged | MembersChanged | SnapshotRestored
