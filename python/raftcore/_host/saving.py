"""Saves and restores a state machine, and detects snapshots that are empty because of a bug.

The log is compacted after a snapshot, so the state is lost if a bug leaves the snapshot empty. But
None and empty bytes can be valid states. An empty snapshot is therefore refused only if the
application's code is clearly wrong, for example if `save` has no `return`.
"""

import contextlib
import gc
import io
import sys
from collections.abc import Buffer, Callable, Sized
from types import AsyncGeneratorType, CoroutineType, GeneratorType
lazy from typing import Any, BinaryIO

from .._pieces import read_all, write_all
from .native import _check_digest_is_wanted, _SnapshotInput, _SnapshotOutput
lazy from .bytecode import (
    assigned_by,
    does_nothing,
    has_return,
    may_lack_return,
    names,
    uses_argument,
)
lazy from .protocols import _Machine

_BUFFER_BYTES = 1 << 18


def saved_state(machine: _Machine) -> Any:
    """Call `save` and return its result. Raise TypeError if `save` is evidently missing its
    `return` statement."""
    state = machine.save()
    if state is not None:
        return state
    name = type(machine).__qualname__
    if uses_argument(machine.restore) is False:
        return None
    if has_return(machine.save) is False and not _is_stub_without_state(machine):
        raise TypeError(
            f"{name}.save returned None because it has no `return`, and `restore` needs the "
            "state: return the state, or write `return None` if there is none"
        )
    if (lost := _lost_attribute(machine)) and may_lack_return(machine.save):
        raise TypeError(
            f"{name}.save returned None although `{lost}` is not empty: return the state on every "
            "path. If None is the state, end `save` with the line `return None`"
        )
    return None


def _lost_attribute(machine: _Machine) -> str | None:
    """Return the name of an attribute that a snapshot of None would lose: `save` reads it,
    `restore` assigns or refills it, and it is not empty. If `save` also reads an attribute that is
    None, that one may be the state."""
    read = {name: it for name, it in vars(machine).items() if name in names(machine.save)}
    if any(it is None for it in read.values()):
        return None
    assigned, used = assigned_by(machine.restore), names(machine.restore)
    for name, value in read.items():
        is_refilled = name in used and type(value) in (list, dict, set)
        if (name in assigned or is_refilled) and not _is_empty_or_zero(value):
            return name
    return None


def _is_empty_or_zero(value: object) -> bool:
    if isinstance(value, Sized):
        return not len(value)
    return isinstance(value, int | float) and not value


def _is_stub_without_state(machine: _Machine) -> bool:
    """Whether `save` does nothing, and every attribute that `restore` assigns is None or empty."""
    values = (getattr(machine, name, None) for name in assigned_by(machine.restore))
    is_empty = all(it is None or (hasattr(it, "__len__") and not len(it)) for it in values)
    return is_empty and does_nothing(machine.save)


def write_saved(machine: _Machine, native: _SnapshotOutput | io.BytesIO) -> None:
    """Call the state machine's `save_to` with a file for the snapshot, then close the file."""
    _write(machine.save_to, _Output(native, type(machine).save_to), io.BufferedWriter)


def write_snapshot(
    write: Callable[[BinaryIO], object], native: _SnapshotOutput | io.BytesIO
) -> None:
    """Like `write_saved`, for the function that `freeze` returned."""
    _write(write, _Output(native, getattr(write, "__func__", None)), io.BufferedWriter)


def snapshot_method(file: BinaryIO) -> object:
    """Return the unbound method that the host has called to write `file`, or None."""
    raw = file.raw if type(file) is io.BufferedWriter else None
    return raw.method if isinstance(raw, _Output) else None


def write_digest(write: Callable[[BinaryIO], object], native: _SnapshotOutput) -> None:
    """Like `write_snapshot`, for the function that `freeze_digest` returned."""
    _write(write, _Output(native), _DigestFile)


def _write(
    write: Callable[[BinaryIO], object], raw: _Output, kind: Callable[[_Output, int], BinaryIO]
) -> None:
    file = kind(raw, _BUFFER_BYTES)
    try:
        result = write_and_flush(write, file)
        # Closing the file flushes its buffer.
        file.close()
    finally:
        raw.close()
    check_written(write, result, is_empty=raw.is_empty)


def write_and_flush(write: Callable[[BinaryIO], object], file: BinaryIO) -> object:
    """Call `write(file)`, then flush any wrapper around the file that is still open, such as a
    TextIOWrapper."""
    references = sys.getrefcount(file)
    result = write(file)
    # `write` may have wrapped the file, for example in a TextIOWrapper, and left data in that
    # wrapper's buffer. `gc.get_referrers` finds such wrappers, but it is slow. A live wrapper
    # raises the file's reference count, so search only if the count has grown.
    if sys.getrefcount(file) > references and not file.closed:
        for holder in gc.get_referrers(file):
            if isinstance(holder, io.IOBase) and not holder.closed:
                holder.flush()
    return result


def check_written(write: object, result: object, *, is_empty: bool) -> None:
    """Raise TypeError if `write`, which returned `result`, clearly failed to write the state."""
    name = getattr(write, "__qualname__", "the function that `freeze` returned")
    check_has_run(name, result)
    if not is_empty:
        return
    is_state = isinstance(result, bytes | bytearray | str | list | tuple | dict | set)
    if (is_state and result) or (uses_argument(write) is False and not does_nothing(write)):
        raise TypeError(
            f"{name} wrote nothing, and what it returns is not stored: write the state to the "
            'file that it gets, or call `file.write(b"")` if there is none'
        )


def read_snapshot(machine: _Machine, native: _SnapshotInput) -> None:
    """Call `restore_from` with a file that is closed afterwards."""
    file = io.BufferedReader(_Input(native), _BUFFER_BYTES)
    restore: Callable[[BinaryIO], object] = machine.restore_from
    try:
        check_has_run(f"{type(machine).__qualname__}.restore_from", restore(file))
    finally:
        # `close` raises ValueError if the program has called `detach` on the file.
        with contextlib.suppress(ValueError):
            file.close()


def call_restore(machine: _Machine, state: object) -> None:
    """Call `restore`, and raise TypeError if its body has not run."""
    restore: Callable[[Any], object] = machine.restore
    check_has_run(f"{type(machine).__qualname__}.restore", restore(state))


def check_has_run(name: str, result: object) -> None:
    """Raise TypeError if a function returned a coroutine or generator instead of running."""
    kind = type(result)
    if kind in (CoroutineType, GeneratorType, AsyncGeneratorType):
        if isinstance(result, CoroutineType):
            result.close()
        raise TypeError(
            f"{name} returned a {kind.__name__}, so its body never ran: "
            "use `def` without `async` and `yield`"
        )


class _Input(io.RawIOBase):
    """The raw stream from which a state machine reads a snapshot."""

    def __init__(self, native: _SnapshotInput) -> None:
        super().__init__()
        self._native = native
        self._rest = memoryview(b"")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Buffer, /) -> int:
        if not self._rest:
            self._rest = memoryview(self._native.read())
        out = memoryview(buffer).cast("B")
        part, self._rest = self._rest[: len(out)], self._rest[len(out) :]
        out[: len(part)] = part
        return len(part)

    def readall(self) -> bytes:
        return read_all(self)


class _Output(io.RawIOBase):
    """The raw stream to which a state machine writes a snapshot."""

    def __init__(self, native: _SnapshotOutput | io.BytesIO, method: object = None) -> None:
        super().__init__()
        self._native, self.method = native, method
        self.is_empty = True

    def writable(self) -> bool:
        return True

    def write(self, data: Buffer, /) -> int:
        self.is_empty = False
        return write_all(self._native.write, data)


class _DigestFile(io.BufferedWriter):
    """Fails the first write after the host has abandoned the digest. A slow function could take
    long to fill the buffer, and `close` waits for it."""

    def write(self, data: Buffer, /) -> int:
        _check_digest_is_wanted()
        return super().write(data)
