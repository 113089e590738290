"""`share`: a group's socket file, and the lifetime of the thread that serves it."""

import atexit
import os
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any, Self

from ..blocking import Host
from ..native import Group
from . import sockets
from .requests import Requests
from .server import Server, Site
lazy from .. import aio

CLOSE_SECONDS = 5

# The handles that use the process's server, also while they close. The lock guards changes of the
# set, and is reentrant for a signal handler that closes a handle.
_served: set[Sharing] = set()
_lock = threading.RLock()
# The handles whose `close` has not begun.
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
    return Sharing(blocking, host.metrics if host else None, path)


class Sharing:
    """The handle that `share` returns. Use it in a `with` statement, or call `close`."""

    __module__ = "raftcore"

    def __init__(self, group: Group[Any], metrics: Callable[[], str] | None, path: str) -> None:
        with _lock, ExitStack() as on_failure:
            listener = on_failure.enter_context(sockets.listen(path))
            self._file = os.stat(path)
            self._server: Server = next((it._server for it in _served), None) or Server()
            self._site = Site(path, listener, Requests(group, metrics, self._server.mailbox))
            on_failure.pop_all()
            _served.add(self)
            self._server.open(self._site)
            _open.add(self)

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
            if os.path.samestat(self._file, os.stat(self._site.path)):
                os.unlink(self._site.path)
        try:
            self._server.close(self._site, CLOSE_SECONDS)
        finally:
            with _lock:
                _served.discard(self)
                if not _served:
                    self._server.stop()
                del self._server, self._site  # They hold file descriptors.

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


def _close_all() -> None:
    for sharing in _open.copy():
        sharing.close()


def _forget_in_child() -> None:
    """Close the inherited sockets, which would make a dead owner look alive."""
    global _lock  # noqa: PLW0603 - another thread of the parent may hold it
    _lock = threading.RLock()
    for sharing in _served:
        sharing._site.listener.close()
        sharing._server.forget_in_child()
    _served.clear()
    _open.clear()


# `atexit` runs this before the handler that closes the hosts, which was registered earlier.
atexit.register(_close_all)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_in_child)
