"""Passes the outgoing messages of an `aio.Node` to the application's transport."""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING, Any

from .._enums import MessageKind, SnapshotStatus
from .._errors import FolderError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from .._raftcore import Message
    from ..aio import Transport
    from .node_log import NodeLog

_log = logging.getLogger("raftcore")


class Sender:
    """Sends the messages of one node. `report(member, status)` is told whether a snapshot was sent,
    unless the transport reports that itself."""

    def __init__(
        self,
        id: int,
        transport: Transport | None,
        log: NodeLog,
        report: Callable[[int, SnapshotStatus], None],
    ) -> None:
        self._id = id
        self._transport = transport
        self._send_snapshot: Callable[[int, Message], None] | None = getattr(
            transport, "send_snapshot", None
        )
        self._log = log
        self._report = report
        # The members for which a failed send was logged recently.
        self._warned: set[int] = set()

    async def send(self, messages: Iterable[Message]) -> None:
        """Send the messages, in one batch for each member."""
        if self._transport is None:
            return
        batches: dict[int, list[bytes]] = {}
        with_snapshot: set[int] = set()
        for message in messages:
            to = message.to
            if message.kind is not MessageKind.SNAPSHOT:
                batches.setdefault(to, []).append(message.encode())
            elif self._send_snapshot is not None:
                if not self._try_send(self._send_snapshot, to, message):
                    self._report(to, SnapshotStatus.FAILED)
            else:
                try:
                    whole = await self._log.encode_snapshot(message)
                except FolderError as error:
                    _log.warning("node %d: cannot send a snapshot to %d: %s", self._id, to, error)
                    self._report(to, SnapshotStatus.FAILED)
                else:
                    batches.setdefault(to, []).append(whole)
                    with_snapshot.add(to)
        for to, batch in batches.items():
            is_sent = self._try_send(self._transport.send, to, batch)
            if to in with_snapshot:
                # Report a snapshot as delivered once it is sent, because the transport does not
                # confirm its arrival. The next heartbeat response shows the leader the actual state
                # of the member's log.
                self._report(to, SnapshotStatus.FINISHED if is_sent else SnapshotStatus.FAILED)

    def warn_again(self) -> None:
        """Log the next failure to send to each member, even if an earlier one was logged."""
        self._warned.clear()

    def _try_send(self, send: Callable[[int, Any], None], to: int, what: object) -> bool:
        """Call the transport, and return False if it raises. Raft resends lost messages."""
        try:
            send(to, what)
        # `send` is synchronous, so a CancelledError comes from the transport, not from this task.
        except (Exception, asyncio.CancelledError) as error:
            if to not in self._warned:
                self._warned.add(to)
                text = "node %d: messages to %d are lost, because the transport raised %r"
                _log.warning(text, self._id, to, error, exc_info=error)
            return False
        return True
