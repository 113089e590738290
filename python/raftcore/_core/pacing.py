"""Keeps the log of a follower from outrunning a slow `apply`.

The backlog is the committed entries that do not fit into the applier's queue. While it is larger
than its smallest size since the start, the node acknowledges no new entries. The leader then sends
at most `Config.max_inflight_messages` further appends. So a node that replays a long log still
takes entries, as fast as it applies old ones. Heartbeats and votes are answered as usual.
"""

from .._enums import MessageKind
from .._raftcore import Message, Ready


class Pacing:
    """Holds back the append responses of one node. The latest one stands for all earlier ones."""

    def __init__(self, commit: int = 0) -> None:
        self._commit = commit
        self._least_backlog = commit
        self._held: Message | None = None

    def select(self, messages: list[Message], ready: Ready, queued: int) -> list[Message]:
        """Return what to send in place of `messages`, which have waited for the write of `ready`.
        `queued` is the last index that the applier has received."""
        # Compare with the previous commit index, because the core hands out only stored entries.
        backlog = max(self._commit - queued, 0)
        self._least_backlog = min(self._least_backlog, backlog)
        if (hard_state := ready.hard_state) is not None:
            self._commit = hard_state.commit
        if backlog == self._least_backlog:
            held, self._held = self._held, None
            return messages if held is None else [held, *messages]
        others: list[Message] = []
        for message in messages:
            if message.kind is MessageKind.APPEND_RESPONSE:
                self._held = message
            else:
                others.append(message)
        return others
