"""The Unix socket of a shared group: its path, who may listen on it, and waiting for it."""

import os
import select
import socket
import sys
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from ..._errors import StoppedError, UsageError
from ..._raftcore import _open_standard_streams

RECEIVE_BYTES = 1 << 16
# A script may have restored the default action of SIGPIPE, which ends the process.
NO_SIGNAL: int = getattr(socket, "MSG_NOSIGNAL", 0)
MAX_PATH_BYTES = 107 if sys.platform == "linux" else 103


def socket_path(path: str | os.PathLike[str]) -> str:
    """Check the path, and make it independent of the working directory."""
    if sys.platform == "win32":
        raise UsageError("sharing a group is not supported on Windows: use it in one process")
    absolute = str(Path(path).absolute())
    if len(os.fsencode(absolute)) > MAX_PATH_BYTES:
        raise UsageError(
            f"{absolute} is too long for a Unix socket: use at most {MAX_PATH_BYTES} bytes"
        )
    return absolute


def new_socket() -> socket.socket:
    _open_standard_streams()
    link = socket.socket(socket.AF_UNIX)
    link.setblocking(False)
    return link


def accept(listener: socket.socket) -> socket.socket:
    _open_standard_streams()
    link = listener.accept()[0]
    link.setblocking(False)
    return link


def poller(link: socket.socket, *, to_write: bool = False) -> Callable[[float], object]:
    """Return a function that waits up to so many milliseconds, and is true if `link` is ready."""
    if not hasattr(select, "poll"):  # eventlet removes it, and its `select` takes any descriptor.
        readers, writers = ([], [link]) if to_write else ([link], [])
        return lambda limit_ms: any(select.select(readers, writers, [], limit_ms / 1000))
    poll = select.poll()
    poll.register(link, select.POLLOUT if to_write else select.POLLIN)
    return poll.poll


def listen(path: str) -> socket.socket:
    """Listen on the path, unless another process does."""
    import fcntl  # noqa: PLC0415 - Windows lacks it

    _open_standard_streams()
    with ExitStack() as always, ExitStack() as on_failure:
        # Without the lock, two new owners could find the same dead socket, and the second would
        # remove the socket of the first. Unlock explicitly, because a fork copies the descriptor.
        lock = os.open(f"{path}.lock", os.O_CREAT | os.O_RDWR | os.O_NOFOLLOW, 0o600)
        always.callback(os.close, lock)
        always.callback(fcntl.flock, lock, fcntl.LOCK_UN)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            _remove_dead_socket(path)
        except BlockingIOError, FileExistsError:
            raise StoppedError(f"{path} is in use: stop its owner, or use another path") from None
        listener = on_failure.enter_context(new_socket())
        listener.bind(path)
        # Nobody can connect before `listen`, so the mode is set in time.
        os.chmod(path, 0o600)
        listener.listen(socket.SOMAXCONN)
        on_failure.pop_all()
    return listener


def _remove_dead_socket(path: str) -> None:
    """Raise FileExistsError if a process listens, or BlockingIOError if its backlog is full."""
    if not Path(path).is_socket() and os.path.lexists(path):
        raise UsageError(f"{path} exists and is not a socket: use another path")
    with new_socket() as probe:
        try:
            probe.connect(path)
        except ConnectionRefusedError, FileNotFoundError:
            Path(path).unlink(missing_ok=True)
        else:
            raise FileExistsError(path)
