"""Passes the outgoing messages of an `aio.Node` to the application's transport."""

import asyncio
import logging
from collections.abc import Callable, Iterable, Sequence
from typing import Any, Protocol, runtime_checkable

from .._enums import MessageKind, SnapshotStatus
from .._errors import FolderError
from .._functions import check_not_coroutine, check_not_generator
from .._raftcore import Message, RawNode
from .node_log import NodeLog

_log = logging.getLogger("raftcore")

_SENDING_CURE = "use `def`, and queue the messages or start a task with `asyncio.create_task`"


@runtime_checkable
class Transport(Protocol):
    """Sends messages to the other members. Pass received messages to `Node.step`."""

    def send(self, to: int, messages: Sequence[bytes]) -> None:
        """Send messages to a member, in order, without waiting. They may get lost.

        If `send` raises, the messages count as lost, and the node logs a warning and continues.
        `send` can be called for a new member before the application has seen the `MembersChanged`
        event.

        The node never awaits the result. A Task or a Future is ignored. A coroutine, as from
        `async def`, stops the node.
        """
        ...


@runtime_checkable
class SnapshotTransport(Transport, Protocol):
    """A transport that sends snapshots in its own way, for example as a stream.

    If a transport has no `send_snapshot`, a snapshot is read into memory and sent like any other
    message.
    """

    def send_snapshot(self, to: int, message: Message) -> None:
        """Begin to send a snapshot to a member, without waiting.

        `DurableStorage.open_snapshot(message.snapshot)` returns the contents. Call
        `Node.report_snapshot` when the transfer has finished or failed. If this method raises, the
        node reports the failure itself, and logs a warning. As with `send`, a coroutine stops the
        node.
        """
        ...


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
        for name in ("send", "send_snapshot"):
            check_not_generator(f"the transport's `{name}`", getattr(transport, name, None))
        self._log = log
        self._report = report
        # The members for which a failed send was logged recently.
        self._warned: set[int] = set()
        # The message that tells the target of the current leadership transfer to campaign.
        self._timeout_now: Message | None = None

    async def send(self, messages: Iterable[Message]) -> None:
        """Send the messages, in one batch for each member."""
        if self._transport is None:
            return
        batches: dict[int, list[bytes]] = {}
        with_snapshot: set[int] = set()
        for message in messages:
            to, kind = message.to, message.kind
            if kind is MessageKind.TIMEOUT_NOW:
                self._timeout_now = message
            if kind is not MessageKind.SNAPSHOT:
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

    def tick(self, raw: RawNode) -> None:
        """Repeat the request to campaign while a leadership transfer lasts. The core sends it only
        once, and its target ignores it until it has applied the last membership change."""
        if (message := self._timeout_now) is None or self._transport is None:
            return
        status = raw.status()
        if (status.transferring_to, status.term) == (message.to, message.term):
            self._try_send(self._transport.send, message.to, [message.encode()])
        else:
            self._timeout_now = None

    def warn_again(self) -> None:
        """Log the next failure to send to each member, even if an earlier one was logged."""
        self._warned.clear()

    def _try_send(self, send: Callable[[int, Any], object], to: int, what: object) -> bool:
        """Call the transport, and return False if it raises. Raft resends lost messages."""
        try:
            result = send(to, what)
        # `send` is synchronous, so a CancelledError comes from the transport, not from this task.
        except (Exception, asyncio.CancelledError) as error:
            if to not in self._warned:
                self._warned.add(to)
                text = "node %d: messages to %d are lost, because the transport raised %r"
                _log.warning(text, self._id, to, error, exc_info=error)
            return False
        if result is not None:
            name = "send_snapshot" if isinstance(what, Message) else "send"
            check_not_coroutine(f"the transport's `{name}`", result, _SENDING_CURE)
        return True
