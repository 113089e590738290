"""Writes and restores backups, using paths or file objects.

Only the thread that calls the backup or restore function uses the file, so the file is never
touched after that call returns or raises.
"""

import contextlib
import errno
import io
import os
from collections.abc import Generator, Mapping
lazy from threading import Event
lazy from typing import Any

from .._raftcore import _open_standard_streams
from .native import Group, Restored, _restore_backup
lazy from .protocols import _Readable, _Writable

type _Path = str | os.PathLike[str]


class _Stream:
    """Wraps a file object for the native module. Another thread sets `stop` to cancel the call."""

    def __init__(self, file: Any, stop: Event | None) -> None:
        self._file, self._stop = file, stop

    def check(self) -> None:
        if self._stop is not None and self._stop.is_set():
            raise InterruptedError("the call was cancelled")

    def write(self, data: bytes) -> None:
        while data:
            self.check()
            count = self._file.write(data)
            # The `write` method of many file objects writes all the data and returns None, not a
            # count.
            if count is None and not isinstance(self._file, io.RawIOBase):
                return
            if count is None or count == 0:
                raise BlockingIOError(errno.EAGAIN, "`write` wrote no bytes: use a blocking file")
            if not isinstance(count, int) or not 0 < count <= len(data):
                raise TypeError(f"`write` must return how many bytes it wrote, not {count!r}")
            data = data[count:]

    def read(self, size: int) -> bytes:
        data = self._file.read(size)
        if data is None:
            raise BlockingIOError(errno.EAGAIN, "`read` returned None: use a blocking file")
        if not isinstance(data, bytes | bytearray):
            raise TypeError(f"`read` must return bytes, not {type(data).__name__}")
        if len(data) > size:
            raise ValueError(f"`read({size})` returned {len(data)} bytes")
        return bytes(data)


def _check_file(file: object, method: str) -> None:
    if isinstance(file, io.TextIOBase) or not callable(getattr(file, method, None)):
        raise TypeError(
            f"argument 'file' must be a path, or a file object in binary mode with `{method}`, "
            f"not {type(file).__name__}"
        )


@contextlib.contextmanager
def _replacing(path: _Path) -> Generator[io.BufferedWriter]:
    """Write to a temporary file, and rename it to `path` once it is complete and durable."""
    _open_standard_streams()
    if os.path.exists(path) and not os.path.isfile(path):
        # The path is a pipe or a device, so write to it directly. A rename would replace the pipe
        # or device with a regular file.
        with open(path, "wb") as file:
            yield file
        return
    target = os.path.realpath(path)
    folder = os.path.dirname(target)
    partial = os.path.join(folder, f"raftcore-{os.urandom(8).hex()}.partial")
    try:
        with open(partial, "xb", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
            yield file
            file.flush()
            os.fsync(file.fileno())
        os.replace(partial, target)
    except BaseException:
        with contextlib.suppress(OSError):
            os.unlink(partial)
        raise
    if os.name == "posix":
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)


def backup(
    group: Group[Any], file: _Path | _Writable, timeout: float | None, stop: Event | None = None
) -> int:
    """Implement `Group.backup`."""
    if isinstance(file, str | os.PathLike):
        with _replacing(file) as opened:
            return backup(group, opened, timeout, stop)
    _check_file(file, "write")
    index = group._backup(_Stream(file, stop), timeout)
    if flush := getattr(file, "flush", None):
        flush()
    return index


def restore(
    file: _Path | _Readable, folder: _Path, id: int, members: Mapping[int, str], stop: Event | None
) -> Restored:
    """Implement `restore_backup`."""
    if isinstance(file, str | os.PathLike):
        _open_standard_streams()
        with open(file, "rb") as opened:
            return restore(opened, folder, id, members, stop)
    _check_file(file, "read")
    return _restore_backup(_Stream(file, stop), folder, id, members)


def restore_backup(
    file: _Path | _Readable, folder: _Path, *, id: int, members: Mapping[int, str]
) -> Restored:
    """Create the first member of a new cluster from a backup: a path or a binary file object.

    Call `restore_backup` on the host with the lowest id in `members`, once for each group, before
    that host opens `folder`. The other hosts start with empty data folders, and join automatically.
    The restored group has a new identity, so it never mixes with the old group.

    The group serves no commands and no linearizable reads until a majority of `members` has
    accepted its invitation. Give up a host that will not start with `Group.remove_member`.

    If the process crashes during `restore_backup`, call it again. The second call succeeds even if
    the first one completed, provided that the group has not run yet. When restoring several groups,
    open the host only after the last one is restored.

    Raises UsageError if the backup is damaged or truncated, if `id` or `members` are invalid, or if
    the folder already has the group. Raises StoppedError if the folder is in use or its disk fails.
    The folder stays unchanged if the call raises UsageError, if reading `file` raises an exception,
    or if Ctrl-C arrives before `file` has been read to its end.
    """
    return restore(file, folder, id, members, None)
