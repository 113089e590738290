"""A transport between the `aio.Node`s of one event loop."""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Sequence
from typing import Protocol

from .._errors import RaftError
from .sender import Transport

_log = logging.getLogger("raftcore")


class Node(Protocol):
    """Stands for `aio.Node`, whose import would form a cycle."""

    @property
    def id(self) -> int: ...

    def step(self, message: bytes) -> None: ...


class LocalNetwork:
    """An in-process network between nodes, for tests and experiments."""

    def __init__(self) -> None:
        self._nodes: dict[int, Node] = {}
        self._cut: set[int] = set()
        self._queue: deque[tuple[int, int, bytes]] = deque()
        self._scheduled = False

    def join(self, node: Node) -> None:
        """Deliver messages to this node from now on."""
        self._nodes[node.id] = node

    def transport(self, sender: int) -> Transport:
        """Return the transport of this member."""
        return _LocalTransport(self, sender)

    def isolate(self, *members: int) -> None:
        """Isolate these members from all others. Without arguments, reconnect all members."""
        self._cut = set(members)

    def _post(self, sender: int, to: int, messages: Sequence[bytes]) -> None:
        if sender in self._cut or to in self._cut:
            return
        self._queue.extend((sender, to, data) for data in messages)
        if not self._scheduled:
            self._scheduled = True
            asyncio.get_running_loop().call_soon(self._deliver)

    def _deliver(self) -> None:
        self._scheduled = False
        queue, self._queue = self._queue, deque()
        for _, to, data in queue:
            node = self._nodes.get(to)
            if node is not None:
                try:
                    node.step(data)
                except RaftError as error:
                    _log.debug("node %d: %s", to, error)


class _LocalTransport:
    def __init__(self, network: LocalNetwork, sender: int) -> None:
        self._network = network
        self._sender = sender

    def send(self, to: int, messages: Sequence[bytes]) -> None:
        self._network._post(self._sender, to, messages)
