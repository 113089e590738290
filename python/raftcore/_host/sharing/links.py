"""A client's sockets, and the pool of the idle ones."""

import os
import socket
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from ..._errors import DecodeError, UsageError
from . import sockets, wire

#: The errors of a socket whose owner is absent, has ended, or has a full backlog.
NO_OWNER = (ConnectionError, FileNotFoundError, BlockingIOError)


class Link:
    """A client's socket. It never blocks, and raises ConnectionError if the owner has gone."""

    def __init__(self, path: str) -> None:
        self.socket: socket.socket = sockets.new_socket()
        self.process: int = os.getpid()
        #: No call is sent before the greeting, so no command is in doubt in the listener's backlog.
        self.is_greeted: bool = False
        #: Whether the owner takes batches on this socket, or None if it was not asked.
        self.takes_batches: bool | None = None
        self.poll: Callable[[float], object] = sockets.poller(self.socket)
        self._path = path
        self._received = bytearray()
        try:
            self.socket.connect(path)
        except BaseException as error:
            self.socket.close()
            if isinstance(error, PermissionError):
                text = "only the user who shares a group can connect: run as that user"
                raise PermissionError(error.errno, text, path) from None
            raise

    def send(self, data: memoryview) -> memoryview:
        """Send what fits, and return the rest."""
        try:
            return data[self.socket.send(data, sockets.NO_SIGNAL) :]
        except BlockingIOError:
            return data

    def receive(self, limit: int | None = None) -> Any:
        """Return the next message, or None if it has not arrived."""
        while not self._received or (message := wire.take(self._received, limit)) is None:
            try:
                data = self.socket.recv(sockets.RECEIVE_BYTES)
            except BlockingIOError:
                return None
            if not data:
                raise ConnectionError("the owner has ended")
            self._received += data
        return message

    def has_half_frame(self) -> bool:
        return bool(self._received)

    def receive_greeting(self) -> bool:
        """Return whether the greeting has arrived."""
        with suppress(DecodeError):
            if (message := self.receive(sockets.RECEIVE_BYTES)) in (None, wire.GREETING):
                self.is_greeted = message is not None
                return self.is_greeted
        raise UsageError(f"{self._path} is another program's socket: check the path")

    def close(self) -> None:
        # The owner must see us hang up, even if a forked child has a copy of the socket.
        if self.process == os.getpid():
            with suppress(OSError):
                self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()


class Links:
    """The idle sockets of a connection. The class has no lock that a fork could copy."""

    def __init__(self, path: str) -> None:
        self.is_closed: bool = False
        self._path = path
        self._idle: list[Link] = []

    def take(self) -> Link:
        return self._take_idle() or Link(self._path)

    def is_owner_absent(self) -> bool:
        """Return whether a call would have to wait for an owner. If not, it finds a socket."""
        try:
            self.give_back(self.take())
        except OSError as error:
            return isinstance(error, NO_OWNER) and not self.is_closed
        return False

    def give_back(self, link: Link) -> None:
        """Keep a socket on which no reply is due."""
        self._idle.append(link)
        if self.is_closed:
            self.close()

    def close(self) -> None:
        self.is_closed = True
        while link := self._take_idle():
            link.close()

    def _take_idle(self) -> Link | None:
        while True:
            try:
                link = self._idle.pop()
            except IndexError:
                return None
            if link.process == os.getpid() and not (link.is_greeted and link.poll(0)):
                return link
            # The socket is the parent's, or is readable because its owner has gone.
            link.close()
