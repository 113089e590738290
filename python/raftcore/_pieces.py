"""Passes a snapshot's bytes in pieces. The native streams copy what they get, because they work
without the GIL, and one buffer can be as large as the state."""

import io
from collections.abc import Buffer, Callable

PIECE_BYTES = 1 << 18


def write_all(write: Callable[[Buffer], int], data: Buffer) -> int:
    """Pass all of `data` to `write`, which takes all that it gets. Return the number of bytes."""
    with memoryview(data) as view:
        if view.nbytes <= PIECE_BYTES or not view.c_contiguous:
            return write(data)
        with view.cast("B") as flat:
            starts = range(0, len(flat), PIECE_BYTES)
            return sum(write(flat[start : start + PIECE_BYTES]) for start in starts)


def read_all(file: io.RawIOBase) -> bytes:
    """Return the rest of `file`. The inherited `readall` joins its pieces, which copies them all,
    while a BytesIO hands its buffer over."""
    whole = io.BytesIO()
    while piece := file.read(PIECE_BYTES):
        whole.write(piece)
    return whole.getvalue()
