"""Makes a leader transfer its leadership if its disk is full or a callback hangs.

Such a leader completes no proposal, while its heartbeats keep the others from electing a new one.
It cannot know which member is healthy, so it tries each voter once. If none is, the leadership
therefore comes to rest.
"""

import logging

from .._enums import Role
from .._raftcore import Config, RawNode
from .node_log import NodeLog

_log = logging.getLogger("raftcore")

# The number of election timeouts after its last attempt at which a node forgets whom it has tried:
# if another member leads, and if the node still does.
_FOLLOWER_ELECTIONS = 3
_LEADER_ELECTIONS = 60


class Handover:
    """The attempts of one node to transfer its leadership."""

    def __init__(self, config: Config, log: NodeLog) -> None:
        self._config = config
        self._log = log
        self._tried: set[int] = set()
        self._ticks_since_attempt = 0

    def tick(self, raw: RawNode, *, is_hung: bool) -> None:
        """Count a tick, and begin a transfer if one is due."""
        is_leader = raw.soft_state().role is Role.LEADER
        self._ticks_since_attempt += 1
        elections = _LEADER_ELECTIONS if is_leader else _FOLLOWER_ELECTIONS
        if self._ticks_since_attempt >= elections * self._config.election_timeout_ticks:
            self._tried.clear()
        if not is_leader or not (is_hung or self._log.is_space_short):
            return
        status = raw.status()
        untried = set(status.conf_state.voters) - self._tried - {status.id}
        peers = [peer for peer in status.progress if peer.id in untried]
        if status.transferring_to is not None or not peers:
            return
        to = max(peers, key=lambda peer: (peer.match_index, peer.recent_active)).id
        reason = "a callback hangs" if is_hung else "the disk is almost full"
        _log.warning("node %d: %s: asking node %d to lead", status.id, reason, to)
        self._tried.add(to)
        self._ticks_since_attempt = 0
        raw.transfer_leader(to)
