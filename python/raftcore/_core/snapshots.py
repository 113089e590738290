"""File objects for snapshots that need not fit into memory."""

import io
import threading
from collections.abc import Buffer
from types import TracebackType

from .._pieces import PIECE_BYTES, read_all, write_all
from .._raftcore import Snapshot, _SnapshotReader, _SnapshotWriter


class SnapshotWriter(io.BufferedIOBase):
    """A file object for writing a snapshot, returned by `DurableStorage.write_snapshot`.

    Closing the writer makes the snapshot file durable, and `snapshot` then refers to that file. An
    exception in a `with` statement deletes the file instead. A restart also deletes the file,
    unless the snapshot was stored or installed.
    """

    name = "<snapshot>"  # io.TextIOWrapper shows this name in its repr.

    def __init__(self, native: _SnapshotWriter) -> None:
        super().__init__()
        self._native = native
        self._snapshot: Snapshot | None = None
        # Keeps the pieces of one write together if several threads write.
        self._lock = threading.RLock()

    @property
    def snapshot(self) -> Snapshot:
        """The finished snapshot, whose data is a reference to the file. Available after `close`."""
        if self._snapshot is None:
            raise ValueError("the snapshot is not finished: close its file first")
        return self._snapshot

    def writable(self) -> bool:
        """Return True: the file is writable."""
        return True

    def write(self, data: Buffer, /) -> int:
        """Write all of these bytes. Raises FolderError."""
        if self.closed:
            raise ValueError("write to a closed file")
        with self._lock:
            return write_all(self._native.write, data)

    def close(self) -> None:
        """Make the file durable. Raises FolderError."""
        if not self.closed:
            super().close()
            self._snapshot = self._native.finish()

    def abandon(self) -> None:
        """Remove the unfinished snapshot file."""
        if not self.closed:
            super().close()
            self._native.abandon()

    def __exit__(
        self,
        kind: type[BaseException] | None = None,
        error: BaseException | None = None,
        traceback: TracebackType | None = None,
    ) -> None:
        if kind is None:
            self.close()
        else:
            self.abandon()

    def __del__(self) -> None:
        # Delete the unfinished file. The inherited `IOBase.__del__` would call `close`, which would
        # treat the incomplete snapshot as finished.
        self.abandon()


class SnapshotContents(io.RawIOBase):
    """The raw stream of a stored snapshot, for an `io.BufferedReader`."""

    def __init__(self, native: _SnapshotReader) -> None:
        super().__init__()
        self._native = native
        self._offset = 0

    def readable(self) -> bool:
        """Return True: the file is readable."""
        return True

    def seekable(self) -> bool:
        """Return True: the file is seekable."""
        return True

    def readinto(self, buffer: Buffer, /) -> int:
        """Read into the buffer, and return the byte count: 0 at the end. Raises FolderError."""
        if self.closed:
            raise ValueError("read of a closed file")
        out = memoryview(buffer).cast("B")
        data = self._native.read(self._offset, min(len(out), PIECE_BYTES))
        out[: len(data)] = data
        self._offset += len(data)
        return len(data)

    def readall(self) -> bytes:
        """Read up to the end. Raises FolderError."""
        return read_all(self)

    def seek(self, offset: int, whence: int = io.SEEK_SET, /) -> int:
        """Move to this offset, for example to resume a broken transfer."""
        if self.closed:
            raise ValueError("seek of a closed file")
        start = {io.SEEK_SET: 0, io.SEEK_CUR: self._offset, io.SEEK_END: self._native.bytes}
        if whence not in start:
            raise ValueError(f"invalid whence: {whence}")
        if start[whence] + offset < 0:
            raise ValueError("negative seek position")
        self._offset = start[whence] + offset
        return self._offset

    def close(self) -> None:
        """Close the file. The disk space of a superseded snapshot is freed only when all its
        readers are closed."""
        if not self.closed:
            super().close()
            del self._native


def open_reader(native: _SnapshotReader) -> io.BufferedReader:
    """Return a file object with the contents of a stored snapshot."""
    return io.BufferedReader(SnapshotContents(native), 1 << 16)
