"""`share`: accepts the connections of other processes, and serves each in a thread."""

import atexit
import os
import socket
import threading
import time
from contextlib import suppress
from typing import Any, Self

from ..._errors import DecodeError
from ..blocking import Host
from ..native import Group
from ..state_machine import log_warning
from . import sockets, wire
from .requests import Requests
lazy from .. import aio

CLOSE_SECONDS = 5
MAX_LINKS = 1000

_open: set[Sharing] = set()


def share(
    group: Group[Any] | aio.Group[Any],
    path: str | os.PathLike[str],
    host: Host | aio.Host | None = None,
) -> Sharing:
    """Let this user's other processes `connect` to a group, through a Unix socket at `path`.

    The call returns at once, and also takes a group of `aio.Host`. It replaces the socket of a dead
    process, and raises StoppedError for that of a live one. With the group's `host`, connections
    can also get its `metrics`. Windows is not supported.
    """
    path = sockets.socket_path(path)
    blocking: Any = getattr(group, "_waiting", group)
    if blocking.__class__ is not Group:
        raise TypeError(f"share takes the result of Host.group, not {type(group).__name__}")
    if host is not None and not hasattr(host, "metrics"):
        raise TypeError(f"argument 'host' must be the group's Host, not {type(host).__name__}")
    group.index()  # This raises ForkedError for the group of a parent process.
    return Sharing(Requests(blocking, host.metrics if host else None), path)


class Sharing:
    """The handle that `share` returns. Use it in a `with` statement, or call `close`."""

    __module__ = "raftcore"

    def __init__(self, requests: Requests, path: str) -> None:
        self._requests = requests
        self._path = path
        self._listener = sockets.listen(path)
        self._file = os.stat(path)
        self._links: dict[socket.socket, threading.Thread] = {}
        # The lock keeps a socket from being closed while another thread shuts it down.
        self._lock = threading.Lock()
        self._acceptor = threading.Thread(target=self._accept, name="raftcore-share", daemon=True)
        _open.add(self)
        self._acceptor.start()

    def close(self) -> None:
        """Remove the socket, and wait up to five seconds for the calls in progress.

        Later calls wait for the next owner. Close the host afterwards. In a forked child, `close`
        does nothing.
        """
        try:
            _open.remove(self)
        except KeyError:
            return
        # Remove the file while still listening: afterwards it could be that of a successor.
        with suppress(OSError):
            if os.path.samestat(self._file, os.stat(self._path)):
                os.unlink(self._path)
        with suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)
        self._acceptor.join()
        self._listener.close()
        # A request that has arrived is still answered. A later one fails in the client's `send`.
        self._shut_down_links(socket.SHUT_RD)
        deadline = time.monotonic() + CLOSE_SECONDS
        for thread in self._links.copy().values():
            thread.join(deadline - time.monotonic())
        self._shut_down_links(socket.SHUT_RDWR)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _accept(self) -> None:
        while self in _open:
            try:
                # The wait has a limit, because only Linux ends it when the listener is shut down.
                if sockets.wait(self._listener, 1) and _make_room():
                    self._start_serving(sockets.accept(self._listener))
            except BlockingIOError:
                pass
            except (OSError, RuntimeError) as error:
                log_warning(f"{self._path} cannot take a connection, and tries again: {error}")
                time.sleep(1)

    def _start_serving(self, link: socket.socket) -> None:
        thread = threading.Thread(target=self._serve, args=[link], daemon=True)
        self._links[link] = thread
        try:
            thread.start()
        except RuntimeError:
            self._drop(link)
            raise

    def _serve(self, link: socket.socket) -> None:
        try:
            link.setblocking(True)
            link.sendall(wire.frame(wire.GREETING), sockets.NO_SIGNAL)
            received = bytearray()
            while data := link.recv(sockets.RECEIVE_BYTES):
                received += data
                if (request := wire.parse(received, wire.MAX_REQUEST_BYTES)) is not None:
                    received.clear()
                    reply = self._requests.reply_to(request, link)
                    link.sendall(wire.frame(reply), sockets.NO_SIGNAL)
        except OSError, DecodeError:
            pass  # The client has vanished, or has sent garbage.
        finally:
            self._drop(link)

    def _drop(self, link: socket.socket) -> None:
        with self._lock:
            link.close()
            del self._links[link]

    def _shut_down_links(self, how: int) -> None:
        with self._lock:
            for link in self._links.copy():
                with suppress(OSError):
                    link.shutdown(how)


def _make_room() -> bool:
    """Return whether another link fits. Half of the file descriptors are left to the host.

    Otherwise end each link after its call in progress. Clients connect again for their next call.
    """
    limit = min(MAX_LINKS, os.sysconf("SC_OPEN_MAX") // 2)
    if sum(len(sharing._links) for sharing in _open.copy()) < limit:
        return True
    time.sleep(0.05)  # The newest clients must have time to send their requests.
    for sharing in _open.copy():
        sharing._shut_down_links(socket.SHUT_RD)
    return False


def _close_all() -> None:
    for sharing in _open.copy():
        sharing.close()


def _forget_in_child() -> None:
    """Close the inherited sockets, which would make a dead owner look alive."""
    for sharing in _open:
        for link in (sharing._listener, *sharing._links):
            link.close()
    _open.clear()


# `atexit` runs this before the handler that closes the hosts, which was registered earlier.
atexit.register(_close_all)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_in_child)
